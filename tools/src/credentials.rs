//! The credentials of this process: a certificate and key, or a token, described by one small file.
//!
//! Invariant: the file is read once, before the first connection, and applies to all connections. Without it,
//! connections are not encrypted.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{OnceLock, PoisonError, RwLock};

use anyhow::{Context, Result, anyhow, bail, ensure};
use ringraft_engine::config::NodeArgs;
use ringraft_net::text;
use ringraft_net::tls::{Dialing, Files, Keys, Tls, Token, check_private};
use serde::{Deserialize, Serialize};

/// The file for `--credentials`. Its paths are relative to its directory. A node's configuration file can supply the same
/// information.
#[derive(Clone, Serialize, Deserialize)]
pub struct Credentials {
    /// The cluster, 32 hexadecimal digits.
    pub cluster_id: String,
    /// See [`Files`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<PathBuf>,
    /// See [`Files`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<PathBuf>,
    /// A token from `ringraft access token`, instead of a certificate and key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// See [`Files`].
    pub authorities: PathBuf,
}

const TOKEN_RULE: &str =
    "invalid `token`: expected `ringraft-`, a number, `-` and 64 hexadecimal digits, without `Bearer`; copy it again";

/// The credentials for local clusters, by address.
static LOCAL: RwLock<BTreeMap<String, Used>> = RwLock::new(BTreeMap::new());
/// The credentials for all other addresses.
static OWN: OnceLock<Used> = OnceLock::new();
static OWN_PATH: OnceLock<PathBuf> = OnceLock::new();

/// The TLS settings for connecting, and the credentials that they come from, if any.
#[derive(Clone, Default)]
struct Used {
    tls: Tls,
    credentials: Option<Credentials>,
}

impl Used {
    fn read(path: &Path) -> Result<Self> {
        let credentials = Credentials::read(path)?;
        Ok(Self { tls: Tls::of_client(credentials.dialing()?), credentials: Some(credentials) })
    }
}

impl Credentials {
    /// Reads the file.
    ///
    /// # Errors
    /// When it cannot be read or is damaged.
    pub fn read(path: &Path) -> Result<Self> {
        let is_pem =
            path.extension().is_some_and(|extension| ["pem", "crt", "key"].iter().any(|pem| extension == *pem));
        ensure!(
            !is_pem,
            "{} is not a credentials file: give the .json that names a certificate and a key",
            path.display()
        );
        if path.extension().is_some_and(|extension| !extension.eq_ignore_ascii_case("json")) {
            return Self::of_node(path);
        }
        let text = text::read(path, text::FILE_BYTES_MAX)
            .with_context(|| format!("cannot read the credentials file {}", path.display()))?;
        let mut read: Self = match serde_json::from_str(&text) {
            Ok(read) => read,
            Err(_) if text.contains("\"tls_authorities\"") => return Self::of_node(path),
            Err(error) => bail!("{} is not a credentials file: {}", path.display(), text::explained(error, &text)),
        };
        read.token.iter_mut().chain([&mut read.cluster_id]).for_each(|text| *text = text.trim().to_owned());
        let dir = path.parent().unwrap_or(Path::new("."));
        read.authorities = dir.join(read.authorities);
        [&mut read.certificate, &mut read.key].into_iter().flatten().for_each(|named| *named = dir.join(&named));
        if read.token.is_some() {
            check_private(path)?;
        }
        Ok(read)
    }

    /// Reads a node's credentials from its configuration file.
    fn of_node(path: &Path) -> Result<Self> {
        let arguments = NodeArgs { config: Some(path.to_owned()), ..NodeArgs::default() };
        let config = arguments.resolve_file()?.config;
        let (certificate, key) = (config.tls_certificate, config.tls_key);
        let Some(authorities) = config.tls_authorities.filter(|_| certificate.is_some() && key.is_some()) else {
            bail!(
                "{} is not a credentials file: it is neither JSON, nor the configuration of a node with tls_certificate, tls_key \
                 and tls_authorities",
                path.display()
            );
        };
        ensure!(config.cluster_id.0 != [0; 16], "{} has no cluster_id", path.display());
        Ok(Self { cluster_id: config.cluster_id.to_string(), certificate, key, token: None, authorities })
    }

    /// Loads the certificates and the key or token.
    ///
    /// # Errors
    /// When they are missing or invalid.
    pub fn dialing(&self) -> Result<Dialing> {
        let cluster: [u8; 16] =
            hex::FromHex::from_hex(&self.cluster_id).context("invalid cluster_id: expected 32 hexadecimal digits")?;
        let authorities = self.authorities.clone();
        let dialing: Dialing = match (self.certificate.clone(), self.key.clone(), &self.token) {
            (Some(certificate), Some(key), None) => {
                let files = Files { certificate, key, authorities };
                let keys = Keys::read(cluster, &files)?;
                keys.check_dialing().map_err(|problem| anyhow!("{}: {problem}", files.certificate.display()))?;
                keys.into()
            }
            (None, None, Some(token)) => {
                Dialing::with_token(cluster, &authorities, Token::parse(token).ok().context(TOKEN_RULE)?)?
            }
            _ => bail!("credentials need either `certificate` and `key`, or `token`"),
        };
        dialing.left_out().iter().for_each(|warning| eprintln!("ringraft: warning: {warning}"));
        Ok(dialing)
    }
}

/// Uses this credentials file from now on, except for local clusters that have their own.
///
/// # Errors
/// When the credentials cannot be used.
pub fn take(path: &Path) -> Result<()> {
    if OWN.get().is_none() {
        _ = OWN.set(Used::read(path)?);
        _ = OWN_PATH.set(path.to_owned());
    }
    Ok(())
}

/// The file that was given to [`take`], for child processes that need the same credentials.
#[must_use]
pub fn own_path() -> Option<&'static Path> {
    OWN_PATH.get().map(PathBuf::as_path)
}

/// Uses this credentials file for a local cluster, unless the user gave other credentials for that cluster.
///
/// # Errors
/// When the credentials cannot be used.
pub fn take_local(addresses: impl IntoIterator<Item = String>, path: &Path, cluster_id: &str) -> Result<()> {
    if is_own(cluster_id) { Ok(()) } else { take_for(addresses, path) }
}

fn is_own(cluster_id: &str) -> bool {
    let own = OWN.get().and_then(|own| own.credentials.as_ref());
    own.is_some_and(|own| own.cluster_id == cluster_id)
}

/// Uses this credentials file for the given addresses.
///
/// # Errors
/// When the credentials cannot be used.
pub fn take_for(addresses: impl IntoIterator<Item = String>, path: &Path) -> Result<()> {
    set(addresses, &Used::read(path)?);
    Ok(())
}

/// Uses no credentials for an unsecured local cluster, unless the user gave some for that cluster.
pub fn take_none_for(addresses: impl IntoIterator<Item = String>, cluster_id: &str) {
    if !is_own(cluster_id) {
        set(addresses, &Used::default());
    }
}

fn set(addresses: impl IntoIterator<Item = String>, used: &Used) {
    let mut local = LOCAL.write().unwrap_or_else(PoisonError::into_inner);
    local.extend(addresses.into_iter().map(|address| (address, used.clone())));
}

fn used(address: &str) -> Used {
    let local = LOCAL.read().unwrap_or_else(PoisonError::into_inner).get(address).cloned();
    local.or_else(|| OWN.get().cloned()).unwrap_or_default()
}

/// The TLS settings for connecting to a node.
#[must_use]
pub fn tls(address: &str) -> Tls {
    used(address).tls
}

/// The credentials, if any, for the cluster at these endpoints.
#[must_use]
pub fn of(endpoints: &[String]) -> Option<Credentials> {
    used(endpoints.first()?).credentials
}

/// The TLS settings for connecting to the cluster at these endpoints.
#[must_use]
pub fn tls_of(endpoints: &[String]) -> Tls {
    endpoints.first().map(|first| tls(first)).unwrap_or_default()
}
