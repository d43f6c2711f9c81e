//! The authenticated identity of a remote side: the names in its certificate, or the name of its token.

use std::{
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use rustls::pki_types::{CertificateDer, ServerName};
use webpki::EndEntityCert;

/// The certificate name of a node, or with `None` the name shared by all nodes of the cluster.
#[must_use]
pub fn name(cluster: [u8; 16], node: Option<u64>) -> String {
    let cluster = hex::encode(cluster);
    match node {
        Some(node) => format!("node-{node}.{cluster}.ringraft.internal"),
        None => format!("{cluster}.ringraft.internal"),
    }
}

/// Whether this host name or IP address is valid in a certificate.
#[must_use]
pub fn is_host(name: &str) -> bool {
    ServerName::try_from(name).is_ok()
}

pub(super) fn name_of(cluster: [u8; 16], node: Option<u64>) -> ServerName<'static> {
    ServerName::try_from(name(cluster, node)).expect("digits and letters make a name")
}

/// A token is accepted for this long after it expires, to allow for clock skew.
const SLACK: Duration = Duration::from_secs(60);

/// An authenticated identity: the lower-case DNS names in the remote certificate, or the name of a token.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proven {
    names: Arc<[String]>,
    /// A token's expiry in Unix seconds. Certificates are checked only during the handshake.
    ends: Option<u64>,
}

impl Proven {
    /// The identity in a certificate, which must already be verified.
    pub(super) fn of(certificate: &CertificateDer<'_>) -> Self {
        let parsed = EndEntityCert::try_from(certificate);
        let names = parsed.iter().flat_map(|parsed| parsed.valid_dns_names().map(str::to_ascii_lowercase));
        Self { names: names.collect(), ends: None }
    }

    /// An identity with these certificate names.
    #[must_use]
    pub fn named(names: impl IntoIterator<Item = String>) -> Self {
        Self { names: names.into_iter().collect(), ends: None }
    }

    /// Sets the expiry time, in Unix seconds.
    pub(super) fn until(self, ends: u64) -> Self {
        Self { ends: Some(ends), ..self }
    }

    /// The remaining validity; `None` if the identity is valid as long as the connection lasts.
    #[must_use]
    pub fn time_left(&self, now: SystemTime) -> Option<Duration> {
        let ends = Duration::from_secs(self.ends?).saturating_add(SLACK);
        Some(ends.saturating_sub(now.duration_since(UNIX_EPOCH).unwrap_or_default()))
    }

    /// Whether the identity has expired.
    #[must_use]
    pub fn has_ended(&self, now: SystemTime) -> bool {
        self.time_left(now).is_some_and(|left| left.is_zero())
    }

    /// The names.
    #[must_use]
    pub fn names(&self) -> &Arc<[String]> {
        &self.names
    }

    /// Whether it is this node.
    #[must_use]
    pub fn is_node(&self, cluster: [u8; 16], node: u64) -> bool {
        self.names.contains(&name(cluster, Some(node)))
    }
}
