//! Loads the certificates of a node, and says what they lack.
//!
//! Invariant: only files with which no release could serve are refused. Every other flaw is a warning.

use std::path::Path;

use ringraft_net::tls::{self, Files, Keys, Mode};

use super::ValidNodeConfig;

impl ValidNodeConfig {
    /// Loads the certificates of this node; `None` if TLS is off.
    ///
    /// # Errors
    /// The certificates are unusable, belong to another node, or do not allow it to accept connections.
    pub fn tls_keys(&self) -> Result<Option<Keys>, String> {
        let files = (&self.tls_certificate, &self.tls_key, &self.tls_authorities);
        let (Some(certificate), Some(key), Some(authorities)) = files else { return Ok(None) };
        if self.tls == Mode::Off {
            return Ok(None);
        }
        let files = Files { certificate: certificate.clone(), key: key.clone(), authorities: authorities.clone() };
        let keys = Keys::read(self.cluster_id.0, &files).map_err(|error| error.to_string())?;
        let path = certificate.display();
        if !keys.is_of_node(self.id) {
            let (id, name) = (self.id, tls::name(self.cluster_id.0, Some(self.id)));
            return Err(format!(
                "{path} is not the certificate of node {id}: it lacks the name {name}; make one with `ringraft tls node`"
            ));
        }
        keys.check_serving().map_err(|problem| format!("{path}: {problem}"))?;
        Ok(Some(keys))
    }

    /// What is wrong with the files that [`Self::tls_keys`] has loaded, although a node starts with them.
    #[must_use]
    pub fn tls_warnings(&self, keys: &Keys) -> Vec<String> {
        let path = self.tls_certificate.as_deref().unwrap_or(Path::new("")).display();
        let lacks = self.tls_lacks(keys).into_iter().map(|lack| format!("{path}: {lack}"));
        keys.left_out().iter().cloned().chain(lacks).collect()
    }

    /// What the certificate lacks for the connections that this configuration needs.
    pub(crate) fn tls_lacks(&self, keys: &Keys) -> Vec<String> {
        let mut lacks = Vec::new();
        if self.tls == Mode::Require && !keys.is_of_cluster() {
            let name = tls::name(self.cluster_id.0, None);
            lacks.push(format!(
                "it lacks the name {name}, so ringraft's own clients refuse this node: get one with that name, or make one with `ringraft tls node`"
            ));
        }
        let dials = self.peers.0.len() > 1 || self.http_address.is_some() || self.grpc_address.is_some();
        if dials && self.tls != Mode::Accept {
            lacks.extend(keys.check_dialing().err().map(String::from));
        }
        lacks
    }
}
