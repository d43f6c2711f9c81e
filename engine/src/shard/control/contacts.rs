//! The nodes that a shard links to, and their addresses: those in the topology, and those that other nodes report.
//!
//! The list is recomputed when the topology or the reports change.
//!
//! ```text
//!   topology (committed in group 0) ─┐
//!                                    ├─> contacts: whom to dial, whom to admit
//!   newer topologies from reports ───┘
//! ```
//! A node that was offline may not know the current leader of group 0, and could then neither admit nor answer it. So
//! it trusts any peer's report that a node exists at an address. It trusts nothing more: otherwise a faulty peer or an
//! impostor could make it give up its membership. Only a repair, which takes all data from the peers, takes their topology too.
//! Invariants: reports only add contacts: a node of the topology stays a contact, with its address from the topology.
//! The contacts, their addresses and the state per reporting node are bounded.

use std::collections::BTreeMap;

use ringraft_raft::NodeId;

use crate::topology::{NODES_MAX, Topology};

/// Limit on contacts. It is twice the size of a cluster, because all nodes may have been replaced while this one was
/// away.
const CONTACTS_MAX: usize = 2 * NODES_MAX;

/// Addresses of one node.
const ADDRESSES_MAX: usize = 4;

/// A node to dial and to admit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contact {
    /// The node.
    pub node: NodeId,
    /// At least one address of its shard: first the topology's, if there is one, then those that others reported.
    pub addresses: Vec<String>,
}

/// Newer topologies that other nodes reported, by reporting node, with the tick of receipt.
#[derive(Debug)]
pub(super) struct PeerTopologies {
    topologies: BTreeMap<NodeId, (u64, Topology)>,
    /// Whether anything changed since the last call of `is_news`.
    changed: bool,
}

impl Default for PeerTopologies {
    /// Starts empty but marked as changed, so that the first check computes the contacts.
    fn default() -> Self {
        Self { topologies: BTreeMap::new(), changed: true }
    }
}

impl PeerTopologies {
    /// Records a reported topology. It replaces only the same node's earlier report.
    pub(super) fn record(&mut self, from: NodeId, tick: u64, topology: Topology) {
        let count = self.topologies.len();
        match self.topologies.get_mut(&from) {
            Some((received_tick, known)) if *known == topology => *received_tick = tick,
            None if count >= CONTACTS_MAX => {}
            _ => {
                self.topologies.insert(from, (tick, topology));
                self.changed = true;
            }
        }
    }

    /// The reported topology with the highest epoch.
    pub(super) fn newest(&self) -> Option<&Topology> {
        self.topologies.values().map(|(_, topology)| topology).max_by_key(|topology| topology.epoch())
    }

    /// Forgets the reports that were last repeated before the tick `before`.
    pub(super) fn forget(&mut self, before: u64) {
        self.retain(|tick, _| tick >= before);
    }

    /// Drops the topologies that are not newer than `epoch`. Returns whether anything changed since the last call.
    pub(super) fn is_news(&mut self, epoch: u64) -> bool {
        self.retain(|_, topology| topology.epoch() > epoch);
        std::mem::take(&mut self.changed)
    }

    fn retain(&mut self, stays: impl Fn(u64, &Topology) -> bool) {
        let before = self.topologies.len();
        self.topologies.retain(|_, (tick, topology)| stays(*tick, topology));
        self.changed |= self.topologies.len() < before;
    }

    /// The contacts of shard `shard` of node `me`.
    pub(super) fn contacts(&self, topology: &Topology, me: NodeId, shard: u16) -> Vec<Contact> {
        let mut contacts: BTreeMap<NodeId, Vec<String>> = BTreeMap::new();
        let topologies = self.topologies.values().flat_map(|(_, topology)| topology.nodes());
        let is_other = |id: NodeId| id != me && topology.removed().binary_search(&id.0).is_err();
        for node in topology.nodes().iter().chain(topologies).filter(|node| is_other(node.id)) {
            let Some(address) = node.addresses.get(usize::from(shard)) else { continue };
            if contacts.len() >= CONTACTS_MAX && !contacts.contains_key(&node.id) {
                continue;
            }
            let addresses = contacts.entry(node.id).or_default();
            if addresses.len() < ADDRESSES_MAX && !addresses.contains(address) {
                addresses.push(address.clone());
            }
        }
        debug_assert!(
            topology.nodes().iter().filter(|node| is_other(node.id)).all(|node| {
                let address = node.addresses.get(usize::from(shard));
                address.is_none() || contacts.get(&node.id).and_then(|addresses| addresses.first()) == address
            }),
            "reports only add contacts"
        );
        contacts.into_iter().map(|(node, addresses)| Contact { node, addresses }).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topology(nodes: &[(u64, &str)], changes: u64) -> Topology {
        let nodes = nodes.iter().map(|(node, address)| (NodeId(*node), vec![String::from(*address)]));
        let mut topology = Topology::initial(nodes, 4, 1, 3).unwrap();
        for change in 0..changes {
            topology = topology.add(NodeId(90 + change), &[format!("new{change}:1")], 0).unwrap().unwrap();
        }
        topology
    }

    fn found(topologies: &PeerTopologies, topology: &Topology) -> Vec<(u64, String)> {
        let contacts = topologies.contacts(topology, NodeId(1), 0);
        contacts.into_iter().map(|contact| (contact.node.0, contact.addresses.join(" "))).collect()
    }

    fn expected(contacts: &[(u64, &str)]) -> Vec<(u64, String)> {
        contacts.iter().map(|(node, addresses)| (*node, String::from(*addresses))).collect()
    }

    #[test]
    fn a_report_adds_nodes_and_addresses_and_takes_nothing_away() {
        let own = topology(&[(1, "a:1"), (2, "b:1"), (3, "c:1")], 0);
        let mut topologies = PeerTopologies::default();
        assert_eq!(found(&topologies, &own), expected(&[(2, "b:1"), (3, "c:1")]));
        topologies.record(NodeId(2), 10, topology(&[(3, "moved:1"), (7, "evil:1")], 1));
        topologies.record(NodeId(3), 10, topology(&[(3, "c:1"), (4, "d:1")], 1));
        assert!(topologies.is_news(own.epoch()) && !topologies.is_news(own.epoch()));
        let all = [(2, "b:1"), (3, "c:1 moved:1"), (4, "d:1"), (7, "evil:1"), (90, "new0:1")];
        assert_eq!(found(&topologies, &own), expected(&all));
        // A node's new report replaces only its own earlier one.
        topologies.record(NodeId(2), 12, topology(&[(2, "b:1")], 1));
        assert_eq!(found(&topologies, &own), expected(&[(2, "b:1"), (3, "c:1"), (4, "d:1"), (90, "new0:1")]));
    }

    #[test]
    fn a_report_is_forgotten_when_it_is_old_or_known() {
        let own = topology(&[(1, "a:1"), (2, "b:1")], 0);
        let newer = || topology(&[(1, "a:1"), (2, "b:1")], 2);
        let mut topologies = PeerTopologies::default();
        topologies.record(NodeId(2), 10, newer());
        topologies.forget(10);
        assert!(topologies.is_news(own.epoch()) && found(&topologies, &own).len() == 3);
        topologies.forget(11);
        assert!(topologies.is_news(own.epoch()) && found(&topologies, &own).len() == 1);
        topologies.record(NodeId(2), 12, newer());
        assert!(topologies.is_news(newer().epoch()), "group 0 has brought it");
        assert!(topologies.topologies.is_empty());
    }

    #[test]
    fn whatever_is_reported_contacts_are_bounded() {
        let own = topology(&[(1, "a:1"), (2, "b:1")], 0);
        let mut topologies = PeerTopologies::default();
        for sender in 0..1_000 {
            let nodes: Vec<(u64, String)> =
                (0..60).map(|node| (100 * sender + node, format!("x{sender}:{}", node + 1))).collect();
            let nodes: Vec<(u64, &str)> =
                nodes.iter().map(|(node, address)| (*node + 1_000, address.as_str())).collect();
            topologies.record(NodeId(sender + 2), 10, topology(&nodes, 1));
            topologies.record(NodeId(sender + 2_000), 10, topology(&[(2, &format!("y{sender}:1"))], 1));
        }
        let contacts = topologies.contacts(&own, NodeId(1), 0);
        assert_eq!((contacts.len(), contacts[0].addresses.len()), (CONTACTS_MAX, ADDRESSES_MAX));
        assert_eq!((contacts[0].node, contacts[0].addresses[0].as_str()), (NodeId(2), "b:1"));
    }
}
