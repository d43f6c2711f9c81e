//! The clusters that a restored cluster has succeeded, as the certificate of one of its nodes names them.
//!
//! ```text
//!   former-OLD.NEW.ringraft.internal    the users of OLD are users of NEW, and each refuses the other's nodes
//!   OLD.ringraft.internal               the name that a client with credentials of OLD verifies
//! ```
//! Invariant: without a name of the first kind, no certificate is reinterpreted.

use super::names::{Proven, name};

const FORMER: &str = "former-";
const DOMAIN: &str = ".ringraft.internal";

/// The additional names in the certificate of a node whose cluster is the successor of the cluster `former`.
#[must_use]
pub fn successor_names(cluster: [u8; 16], former: [u8; 16]) -> [String; 2] {
    [format!("{FORMER}{}.{}", hex::encode(former), name(cluster, None)), name(former, None)]
}

/// The former cluster and its successor, if this name encodes them.
fn succession(name: &str) -> Option<(String, &str)> {
    let (former, successor) = name.strip_prefix(FORMER)?.split_once('.')?;
    Some((format!("{former}{DOMAIN}"), successor))
}

/// A cluster and its predecessors. Each is identified by the certificate name that all its nodes share.
#[derive(Debug)]
pub(super) struct Lineage {
    own: String,
    former: Vec<String>,
}

impl Lineage {
    /// Reads the predecessors from the names in this node's own certificate.
    pub(super) fn of(cluster: [u8; 16], certificate: &Proven) -> Self {
        let own = name(cluster, None);
        let successions = certificate.names().iter().filter_map(|name| succession(name));
        let former = successions.filter(|(_, successor)| *successor == own).map(|(former, _)| former);
        Self { former: former.collect(), own }
    }

    /// Whether `other` is a node of a predecessor or of a successor of this cluster. A successor's certificate has this
    /// cluster's name too, but only so that this cluster's clients accept it.
    pub(super) fn is_foreign_node(&self, other: &Proven) -> bool {
        let names = other.names();
        let is_own = |former: String| former == self.own;
        let is_successor = names.iter().filter_map(|name| succession(name)).any(|(former, _)| is_own(former));
        is_successor || !names.contains(&self.own) && names.iter().any(|name| self.former.contains(name))
    }

    /// Maps a user of a predecessor cluster to the user with the same name in this cluster.
    pub(super) fn adopt(&self, other: &Proven) -> Proven {
        Proven::named(other.names().iter().map(|name| match name.split_once('.') {
            Some((user, cluster)) if user.starts_with("user-") && self.former.iter().any(|one| one == cluster) => {
                format!("{user}.{}", self.own)
            }
            _ => name.clone(),
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEW: [u8; 16] = [1; 16];
    const OLD: [u8; 16] = [2; 16];
    const OTHER: [u8; 16] = [3; 16];

    fn node(cluster: [u8; 16], more: &[String]) -> Proven {
        Proven::named([name(cluster, Some(1)), name(cluster, None)].into_iter().chain(more.iter().cloned()))
    }

    fn ada(cluster: [u8; 16]) -> Proven {
        Proven::named([format!("user-ada.{}", name(cluster, None))])
    }

    #[test]
    fn the_users_of_a_former_cluster_are_adopted_and_its_nodes_are_not() {
        let successor = node(NEW, &successor_names(NEW, OLD));
        let lineage = Lineage::of(NEW, &successor);
        assert!(Lineage::of(OLD, &node(OLD, &[])).is_foreign_node(&successor));
        assert_eq!([OLD, NEW, OTHER].map(|cluster| lineage.adopt(&ada(cluster))), [NEW, NEW, OTHER].map(ada));
        assert_eq!(lineage.adopt(&node(OLD, &[])), node(OLD, &[]));
        assert_eq!(
            [node(OLD, &[]), successor, ada(OLD)].map(|one| lineage.is_foreign_node(&one)),
            [true, false, false]
        );
    }

    #[test]
    fn a_certificate_that_serves_two_clusters_joins_nothing() {
        let lineage = Lineage::of(NEW, &node(NEW, &successor_names(OTHER, OLD)));
        assert_eq!(lineage.adopt(&ada(OLD)), ada(OLD));
        assert!(!lineage.is_foreign_node(&node(OLD, &[])));
    }
}
