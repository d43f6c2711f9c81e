//! A cluster's own certificate authority: issues certificates for nodes and users, and credentials files for commands.
//!
//! ```text
//! D/authority.json   the cluster id         D/authority.pem, .key    the signer
//! D/node-3.pem, .key, .json                 D/ada.pem, .key, .json   a user's, with the file for --credentials
//! ```
//! Invariants: a key file is readable only by its owner from the moment it is created. Existing files are overwritten
//! only to renew a certificate. In a prepared cluster, a certificate that is deployed exists once: in the directory of its
//! owner, with a link here.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::os::unix::fs::{OpenOptionsExt, symlink};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, bail, ensure};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
};
use ringraft_access::{NAME_RULE, is_name};
use ringraft_net::tls::is_of_other_authority;
use ringraft_net::{text, tls};
use serde::{Deserialize, Serialize};

use crate::credentials::Credentials;

const DAY: Duration = Duration::from_secs(86_400);
/// The validity of an authority, in days.
const AUTHORITY_DAYS: u32 = 3_650;

/// The usual validity of a node's certificate, in days.
pub const NODE_DAYS: u32 = 730;
/// The usual validity of a user's certificate, in days.
pub const USER_DAYS: u32 = 365;

/// The user whose certificate the Prometheus of a prepared cluster shows.
pub const SCRAPER: &str = "prometheus";

/// `authority.json`.
#[derive(Debug, Serialize, Deserialize)]
struct AuthorityFile {
    cluster_id: String,
    /// The ids of the clusters that this authority signed for before a restore, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    former_cluster_ids: Vec<String>,
}

/// `node-3.json`: a file for `--credentials`, plus the default hosts for a renewed certificate.
#[derive(Serialize, Deserialize)]
struct NodeFile {
    #[serde(flatten)]
    credentials: Credentials,
    hosts: Vec<String>,
}

/// The certificate authority of a cluster.
pub struct Authority {
    dir: PathBuf,
    cluster_id: String,
    former_cluster_ids: Vec<String>,
    issuer: Issuer<'static, KeyPair>,
    renews: bool,
}

impl Authority {
    /// Creates an authority in a directory.
    ///
    /// # Errors
    /// When the directory already has one, the id is invalid, or the files cannot be written.
    pub fn create(dir: &Path, cluster_id: &str) -> Result<Self> {
        let key = new_key()?.serialize_pem();
        let issuer = CertifiedIssuer::self_signed(parameters_of_authority(cluster_id), KeyPair::from_pem(&key)?)?;
        let file = AuthorityFile { cluster_id: cluster_id.to_owned(), former_cluster_ids: Vec::new() };
        Self::store(dir, &key, &issuer.pem(), &file)
    }

    /// Copies this authority to a directory, for a cluster that is restored from a backup of the present one. The nodes
    /// that the copy signs serve the present cluster's users, and refuse its nodes.
    ///
    /// # Errors
    /// See [`Authority::create`].
    pub fn succeeded_by(&self, dir: &Path, cluster_id: &str) -> Result<Self> {
        let path = self.dir.join("authority.pem");
        let certificate =
            text::read(&path, text::FILE_BYTES_MAX).with_context(|| format!("cannot read {}", path.display()))?;
        let former_cluster_ids = self.cluster_ids().map(str::to_owned).collect();
        let file = AuthorityFile { cluster_id: cluster_id.to_owned(), former_cluster_ids };
        Self::store(dir, &self.issuer.key().serialize_pem(), &certificate, &file)
    }

    /// The ids of all clusters that this authority has signed for, the present cluster last.
    pub fn cluster_ids(&self) -> impl Iterator<Item = &str> {
        self.former_cluster_ids.iter().chain([&self.cluster_id]).map(String::as_str)
    }

    fn store(dir: &Path, key: &str, certificate: &str, file: &AuthorityFile) -> Result<Self> {
        cluster(&file.cluster_id)?;
        fs::create_dir_all(dir).with_context(|| format!("cannot make {}", dir.display()))?;
        let is_taken = ["authority.key", "authority.pem", "authority.json"].iter().any(|name| dir.join(name).exists());
        ensure!(!is_taken, "there is an authority in {} already: choose another directory", dir.display());
        write(&dir.join("authority.key"), key, false)?;
        write(&dir.join("authority.pem"), certificate, false)?;
        write(&dir.join("authority.json"), &serde_json::to_string_pretty(file)?, false)?;
        Self::open(dir)
    }

    /// Opens the authority in a directory.
    ///
    /// # Errors
    /// When there is none.
    pub fn open(dir: &Path) -> Result<Self> {
        let path = dir.join("authority.json");
        let text = text::read(&path, text::FILE_BYTES_MAX).with_context(|| {
            format!(
                "no authority at {}: cannot read {}; `ringraft tls authority` makes one, and a prepared cluster has it in `operator`",
                dir.display(),
                path.display()
            )
        })?;
        let AuthorityFile { cluster_id, former_cluster_ids } =
            serde_json::from_str(&text).context("authority.json is damaged")?;
        let key = KeyPair::try_from(&tls::read_key(&dir.join("authority.key"))?).context("authority.key is damaged")?;
        let issuer = Issuer::new(parameters_of_authority(former_cluster_ids.first().unwrap_or(&cluster_id)), key);
        Ok(Self { dir: dir.to_owned(), cluster_id, former_cluster_ids, issuer, renews: false })
    }

    /// Sets whether existing certificates may be replaced.
    #[must_use]
    pub fn renewing(self, renews: bool) -> Self {
        Self { renews, ..self }
    }

    /// Issues a node's certificate. `hosts` are the names and addresses by which HTTP clients reach it. If there are
    /// none, a renewed certificate keeps the old hosts.
    ///
    /// # Errors
    /// When the node has a certificate and renewal is off, a name is invalid, or the files cannot be written.
    pub fn node(&self, id: u64, hosts: &[String], days: u32) -> Result<PathBuf> {
        let cluster = cluster(&self.cluster_id)?;
        if let Some(wrong) = hosts.iter().find(|host| !tls::is_host(host)) {
            bail!("{wrong:?} is neither a host name nor an IP address");
        }
        let file = self.dir.join(format!("node-{id}.json"));
        let hosts =
            if hosts.is_empty() && self.renews && self.dir.join(format!("node-{id}.pem")).symlink_metadata().is_ok() {
                let text = text::read(&file, text::FILE_BYTES_MAX).with_context(|| {
                    format!("cannot read {}, which names the hosts of the old certificate: give --host", file.display())
                })?;
                serde_json::from_str::<NodeFile>(&text).with_context(|| format!("{} is damaged", file.display()))?.hosts
            } else {
                hosts.to_vec()
            };
        let mut names = vec![tls::name(cluster, Some(id)), tls::name(cluster, None)];
        for former in &self.former_cluster_ids {
            names.extend(ringraft_net::tls::successor_names(cluster, self::cluster(former)?));
        }
        let path = self.sign(&format!("node-{id}"), names.into_iter().chain(hosts.iter().cloned()).collect(), days)?;
        let credentials = self.credentials(&format!("node-{id}"));
        write(&file, &serde_json::to_string_pretty(&NodeFile { credentials, hosts })?, self.renews)?;
        Ok(path)
    }

    /// Issues a user's certificate, writes the file for `--credentials`, and returns that file's path.
    ///
    /// # Errors
    /// When the user has a certificate and renewal is off, the name is invalid, or the files cannot be written.
    pub fn user(&self, name: &str, days: u32) -> Result<PathBuf> {
        ensure!(is_name(name), "invalid user name {name:?}: {NAME_RULE}");
        ensure!(
            !name.starts_with("node-") && name != "authority",
            "{name:?} is reserved for the cluster: choose another name"
        );
        let cluster = cluster(&self.cluster_id)?;
        self.sign(name, vec![format!("user-{name}.{}", tls::name(cluster, None))], days)?;
        let path = self.dir.join(format!("{name}.json"));
        write(&path, &serde_json::to_string_pretty(&self.credentials(name))?, self.renews)?;
        Ok(path)
    }

    fn credentials(&self, owner: &str) -> Credentials {
        let file = |end: &str| PathBuf::from(format!("{owner}.{end}"));
        Credentials {
            cluster_id: self.cluster_id.clone(),
            certificate: Some(file("pem")),
            key: Some(file("key")),
            token: None,
            authorities: PathBuf::from("authority.pem"),
        }
    }

    fn sign(&self, owner: &str, names: Vec<String>, days: u32) -> Result<PathBuf> {
        let [path, key_path] = ["pem", "key"].map(|end| self.dir.join(format!("{owner}.{end}")));
        let is_taken = [&path, &key_path, &path.with_extension("json")].into_iter().any(|path| path.exists());
        ensure!(
            self.renews || !is_taken,
            "there are files of {owner} in {} already: --renew replaces them",
            self.dir.display()
        );
        let mut parameters = CertificateParams::new(names)?;
        parameters.distinguished_name = DistinguishedName::new();
        parameters.distinguished_name.push(DnType::CommonName, owner);
        parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        // An old and a new authority have the same name; this extension distinguishes them.
        parameters.use_authority_key_identifier_extension = true;
        valid_for(&mut parameters, days);
        let key = new_key()?;
        let certificate = parameters.signed_by(&key, &self.issuer)?;
        self.write_for(owner, "key", &key.serialize_pem())?;
        self.write_for(owner, "pem", &certificate.pem())?;
        Ok(path)
    }

    /// The deployed certificate of `owner`, if another authority has issued it.
    fn foreign(&self, owner: &str) -> Option<PathBuf> {
        let identifier = CertificateParams::default().key_identifier(self.issuer.key());
        Some(self.dir.join(format!("../{owner}/{owner}.pem"))).filter(|path| is_of_other_authority(path, &identifier))
    }

    fn write_for(&self, owner: &str, extension: &str, text: &str) -> Result<()> {
        let (name, home) = (format!("{owner}.{extension}"), Path::new("..").join(owner));
        let (here, there) = (self.dir.join(&name), home.join(&name));
        let is_deployed = (owner.starts_with("node-") || owner == SCRAPER) && self.dir.join("plan.json").exists();
        if !is_deployed || !self.dir.join(home).is_dir() || self.foreign(owner).is_some() {
            return write(&here, text, self.renews);
        }
        write(&self.dir.join(&there), text, self.renews)?;
        _ = fs::remove_file(&here); // old format: 0.1.1 kept a second copy
        symlink(there, &here).with_context(|| format!("cannot make the link {}", here.display()))
    }

    /// Renews every certificate in its directory, and passes the path of each to `on_renewed`. Without `days`, each gets the usual time.
    ///
    /// # Errors
    /// When a file cannot be read or written. The certificates before it are renewed.
    pub fn renew_all(self, days: Option<u32>, on_renewed: impl Fn(&Path)) -> Result<()> {
        let mut paths = fs::read_dir(&self.dir)?.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
        paths.retain(|path| path.extension().is_some_and(|end| end == "pem") && path.with_extension("json").exists());
        paths.sort();
        let this = self.renewing(true);
        for path in paths {
            let owner = path.file_stem().unwrap_or_default().to_string_lossy();
            if let Some(foreign) = this.foreign(&owner) {
                bail!("another authority has issued {}: renew it with that one", foreign.display());
            }
            match owner.strip_prefix("node-").map(str::parse) {
                Some(Ok(id)) => this.node(id, &[], days.unwrap_or(NODE_DAYS))?,
                None if owner != "authority" && is_name(&owner) => this.user(&owner, days.unwrap_or(USER_DAYS))?,
                _ => continue,
            };
            on_renewed(&path);
        }
        Ok(())
    }
}

/// Generates a P-256 key. A shard serves no requests while it signs and verifies for a TLS handshake, and P-256 does
/// that several times as fast as P-384.
fn new_key() -> Result<KeyPair> {
    Ok(KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?)
}

/// The fields of the authority's certificate.
///
/// They must stay the same for a cluster and its successors: signing rebuilds them instead of reading the authority's certificate.
fn parameters_of_authority(cluster_id: &str) -> CertificateParams {
    let mut parameters = CertificateParams::default();
    parameters.distinguished_name = DistinguishedName::new();
    parameters.distinguished_name.push(DnType::CommonName, format!("ringraft {cluster_id}"));
    parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    valid_for(&mut parameters, AUTHORITY_DAYS);
    parameters
}

/// The validity starts an hour ago, to allow for clock skew.
fn valid_for(parameters: &mut CertificateParams, days: u32) {
    let now = SystemTime::now();
    parameters.not_before = (now - Duration::from_secs(3_600)).into();
    parameters.not_after = (now + days * DAY).into();
}

fn cluster(id: &str) -> Result<[u8; 16]> {
    hex::FromHex::from_hex(id)
        .ok()
        .with_context(|| format!("invalid cluster id {id:?}: expected 32 hexadecimal digits"))
}

/// Atomically writes a file that only its owner can read. Overwrites an existing file only if `replaces` is set.
///
/// # Errors
/// When the file exists and may not be replaced, or cannot be written.
pub fn write(path: &Path, text: &str, replaces: bool) -> Result<()> {
    let mut next = path.as_os_str().to_owned();
    next.push(".next");
    let next = PathBuf::from(next);
    let write = || {
        let _ = fs::remove_file(&next); // a leftover may have the wrong permissions
        let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&next)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        if replaces {
            return fs::rename(&next, path);
        }
        fs::hard_link(&next, path)?;
        fs::remove_file(&next)
    };
    write().with_context(|| format!("cannot write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use ringraft_net::tls::{Files, Keys};

    use super::*;

    const ID: &str = "000102030405060708090a0b0c0d0e0f";

    #[test]
    fn what_it_signs_can_be_used_and_is_never_written_over() {
        let dir = tempfile::tempdir().expect("a directory");
        let made = Authority::create(dir.path(), ID).expect("an authority");
        let certificate = made.node(3, &[String::from("db3.example"), String::from("10.0.0.3")], 30).expect("a node's");
        let credentials = Authority::open(dir.path()).expect("it is there").user("ada", 30).expect("a user's");
        let file = |name: &str| dir.path().join(name);
        let files = Files { certificate, key: file("node-3.key"), authorities: file("authority.pem") };
        let keys = Keys::read(cluster(ID).expect("an id"), &files).expect("they belong together");
        assert!(keys.is_of_node(3) && !keys.is_of_node(4));
        Credentials::read(&credentials).and_then(|credentials| credentials.dialing()).expect("they can be used");
        let again = made.node(3, &[], 30).expect_err("it exists").to_string();
        assert!(again.contains("--renew replaces them"), "{again}");
        Authority::open(dir.path()).expect("it is there").renewing(true).node(3, &[], 60).expect("a new one");
        let kept = fs::read_to_string(file("node-3.json")).expect("it is there");
        assert!(kept.contains("db3.example"), "{kept}");
        assert!(made.node(4, &[String::from("bad host/")], 30).is_err());
        assert!(
            Keys::read(cluster(ID).expect("an id"), &files).expect("they belong together").expires() > keys.expires()
        );
        for name in ["", "a/b", "Ada", "node-3", "authority"] {
            assert!(made.user(name, 30).is_err(), "{name:?}");
        }
        assert!(Authority::create(dir.path(), ID).is_err() && Authority::create(&file("x"), "12").is_err());
    }

    #[test]
    fn its_files_and_credentials_can_be_used_after_windows_has_saved_them() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = |name: &str| dir.path().join(name);
        Authority::create(dir.path(), ID).and_then(|made| made.user("ada", 30)).expect("a user's");
        let token = tls::Token::create(u64::MAX).expect("a token");
        let json = serde_json::json!({
            "cluster_id": format!("{ID} "), "token": format!(" {}\r\n", token.secret()), "authorities": "authority.pem",
        });
        write(&file("SHOP.JSON"), &json.to_string(), false).expect("a file");
        for entry in fs::read_dir(dir.path()).expect("a directory").flatten() {
            let text = format!("\u{feff}{}", fs::read_to_string(entry.path()).expect("a text").replace('\n', "\r\n"));
            fs::write(entry.path(), text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>())
                .expect("a file");
        }
        let signed = Authority::open(dir.path()).and_then(|opened| opened.user("bob", 30)).expect("a user's");
        for path in [file("ada.json"), signed, file("SHOP.JSON")] {
            let read = Credentials::read(&path).expect("credentials");
            read.dialing().expect("they can be used");
            assert_eq!(read.cluster_id, ID);
        }
        assert_eq!(Credentials::read(&file("SHOP.JSON")).expect("as above").token.as_deref(), Some(token.secret()));
    }
}
