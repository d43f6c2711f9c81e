//! The certificates of a secured local cluster, in the directory `tls` next to its nodes.
//!
//! Invariants: exactly the users who can read the cluster's directory can use the cluster. The directory `tls` is created
//! atomically.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use ringraft_access::{ADMIN, Document};
use ringraft_net::text;

use crate::authority::{self, Authority};
use crate::credentials::{self, Credentials};

const DIRECTORY: &str = "tls";
/// Certificates are valid for as long as their authority.
const DAYS: u32 = 3_650;

/// The subject of a certificate: a node id, and the addresses at which the node serves.
pub(super) struct CertificateSubject<'a> {
    pub(super) id: u64,
    pub(super) addresses: Vec<&'a String>,
}

/// Creates the authority, the certificates of these nodes, and the user `admin` for commands on this machine.
pub(super) fn create(cluster: &Path, id: &str, nodes: &[CertificateSubject<'_>]) -> Result<()> {
    let (dir, made) = (cluster.join(DIRECTORY), cluster.join("tls.new"));
    ensure!(
        !dir.exists(),
        "{} exists, but there is no cluster beside it: remove it, or choose another directory",
        dir.display()
    );
    if made.exists() {
        fs::remove_dir_all(&made).with_context(|| format!("cannot remove {}", made.display()))?;
    }
    let authority = Authority::create(&made, id)?;
    nodes.iter().try_for_each(|node| sign(&authority, node))?;
    authority.user("admin", DAYS)?;
    fs::rename(&made, &dir).with_context(|| format!("cannot make {}", dir.display()))
}

/// Makes the certificate of one more node, unless an earlier attempt to add it has left one.
pub(super) fn add_node(cluster: &Path, node: &CertificateSubject<'_>) -> Result<()> {
    let dir = cluster.join(DIRECTORY);
    if dir.join(format!("node-{}.pem", node.id)).exists() {
        return Ok(());
    }
    sign(&Authority::open(&dir)?.renewing(true), node) // a key without a certificate was never used
}

fn sign(authority: &Authority, node: &CertificateSubject<'_>) -> Result<()> {
    let hosts = node.addresses.iter().filter_map(|address| ringraft_net::address::split(address));
    let hosts = hosts.map(|(host, _)| host.trim_matches(['[', ']'])).chain(["localhost"]);
    let mut hosts: Vec<String> = hosts.map(String::from).collect();
    hosts.sort_unstable();
    hosts.dedup();
    authority.node(node.id, &hosts, DAYS).map(drop)
}

/// Lets the commands on this machine operate a cluster whose users come from a backup. If the restored user `admin`
/// lacks the role admin, `admin.json` is pointed at the certificate of a user who has that role, or else of the first
/// node. Returns the name of that user or node.
pub(super) fn follow_users(cluster: &Path, document: &Document) -> Result<Option<String>> {
    let admins = || document.users.iter().filter(|(_, user)| user.roles.contains(ADMIN)).map(|(name, _)| name);
    if !document.enforced || admins().any(|name| name == "admin") {
        return Ok(None);
    }
    let authority = Authority::open(&cluster.join(DIRECTORY))?.renewing(true);
    let owner = admins().find(|name| authority.user(name, DAYS).is_ok()).map_or("node-1", String::as_str);
    let path = credentials(cluster);
    let mut own: Credentials = serde_json::from_str(&text::read(&path, text::FILE_BYTES_MAX)?)?;
    own.certificate = Some(format!("{owner}.pem").into());
    own.key = Some(format!("{owner}.key").into());
    authority::write(&path, &serde_json::to_string_pretty(&own)?, true)?;
    Ok(Some(owner.to_owned()))
}

/// The file for `--credentials`.
pub(super) fn credentials(cluster: &Path) -> PathBuf {
    cluster.join(DIRECTORY).join("admin.json")
}

/// Uses the cluster's credentials for these addresses from now on.
pub(super) fn take(cluster: &Path, addresses: Vec<String>, id: &str) -> Result<()> {
    credentials::take_local(addresses, &credentials(cluster), id)
}

/// The TLS flags of a node.
pub(super) fn arguments(cluster: &Path, id: u64) -> [String; 4] {
    let path = |name: String| cluster.join(DIRECTORY).join(name).display().to_string();
    [
        String::from("--tls=require"),
        format!("--tls-certificate={}", path(format!("node-{id}.pem"))),
        format!("--tls-key={}", path(format!("node-{id}.key"))),
        format!("--tls-authorities={}", path(String::from("authority.pem"))),
    ]
}
