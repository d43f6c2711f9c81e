//! Keeps a node whose disk was lost or wiped from coming back under its old id.
//!
//! Such a node has forgotten its acknowledgements and votes, and looks like a node that never ran. Only its *instance*
//! differs: the random number that identifies a data directory. Two rules keep it out. They are checked once per link
//! between nodes:
//! 1. A node that accepts its first link from a peer stores the instance of the peer's data directory. From then on it
//!    refuses every other instance of that peer. It answers a new founder only when the instance is durable.
//! 2. A new founder does not vote, campaign or acknowledge until enough of the other founders have admitted it: two of
//!    two, two of three, three of four, four of five, five of six.
//!
//! As a result, that many nodes know the instance of every founder that ever participated. With an empty disk, the
//! founder needs the same number of admissions again. At least one of the nodes that it asks knows its old instance,
//! even if the cluster loses as many disks at once as it can tolerate.
//!
//! The instance of a node that joined is in the topology. A node whose directory was created under protocol 3, without these
//! rules, admits no new founder, because that founder may have run before.
//!
//! A sole founder has no peer to ask. Before it participates, it waits longer than other nodes pause between reconnect
//! attempts. A node that knows its old instance then reports it (`net/PROTOCOL.md`, `expects`).
//!
//! One case is not covered: a sole founder while all nodes that know it are down. It exits when one of them returns, but
//! the writes it acknowledged until then are lost.

#[cfg_attr(feature = "mutants", path = "introductions/planted.rs")]
mod rules;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ringraft_net::wire::Introduction;

use crate::topology::Topology;

/// A node's durable record of the other nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Kept {
    /// The instance of each node that was met, by node.
    pub instances: BTreeMap<u64, u64>,
    /// The node has recorded instances since its creation, so a node that it does not know has never participated.
    pub knows_all: bool,
    /// The other founders that have admitted this node. Needed only until it participates.
    pub let_in_by: BTreeSet<u64>,
}

/// The known instances of the other nodes, and the progress of this node's own admission.
#[derive(Clone, Debug, Default)]
pub struct Introductions {
    met: Arc<BTreeMap<u64, Met>>,
    knows_all: bool,
    /// This node is not a founder.
    joined: bool,
    /// Present only for a founder that does not participate yet.
    newcomer: Option<Newcomer>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Met {
    instance: u64,
    /// Whether the instance is stored durably.
    kept: bool,
}

#[derive(Clone, Debug)]
struct Newcomer {
    other_founders: BTreeSet<u64>,
    let_in_by: BTreeSet<u64>,
    /// How many elements of `let_in_by` are durable.
    kept: usize,
}

impl Introductions {
    /// Starts from the stored record. `other_founders` is given only for a new founder.
    #[must_use]
    pub fn new(kept: Kept, other_founders: Option<BTreeSet<u64>>) -> Self {
        let met = kept.instances.into_iter().map(|(node, instance)| (node, Met { instance, kept: true }));
        let let_in_by = kept.let_in_by;
        let newcomer =
            other_founders.map(|other_founders| Newcomer { other_founders, kept: let_in_by.len(), let_in_by });
        Self { met: Arc::new(met.collect()), knows_all: kept.knows_all, joined: false, newcomer }
    }

    /// Sets whether this node joined an existing cluster. Such a node cannot distinguish a new founder from a wiped
    /// one, and no founder needs its admission. So it stores a founder's instance only once that founder participates.
    #[must_use]
    pub fn of_joined(self, joined: bool) -> Self {
        Self { joined, ..self }
    }

    /// All known (node, instance) pairs. An introduction overrides the instance that an operator put in the topology.
    #[must_use]
    pub fn instances(&self, topology: &Topology) -> Vec<(u64, u64)> {
        rules::expected_instances(self, topology)
    }

    /// See [`Kept::knows_all`].
    #[must_use]
    pub fn knows_all(&self) -> bool {
        rules::unknown_nodes_are_new(self)
    }

    /// Handles a member's introduction. Returns `false` if it must not be answered: its instance is wrong, or it is a
    /// new founder whose instance is not durable yet.
    pub fn meet(&mut self, node: u64, said: Introduction) -> bool {
        let instance = said.instance;
        let met = match self.met.get(&node) {
            Some(met) => *met,
            None if self.joined && said.newcomer => return true,
            None => *Arc::make_mut(&mut self.met).entry(node).or_insert(Met { instance, kept: false }),
        };
        rules::may_answer(met, said)
    }

    /// The instance that a node introduced itself with, if it differs from `instance`.
    #[must_use]
    pub fn contradicts(&self, node: u64, instance: u64) -> Option<u64> {
        self.met.get(&node).map(|met| met.instance).filter(|known| *known != instance)
    }

    /// The record to persist, if it has changed: the members' instances, and the founders that admitted this node.
    pub fn to_keep(&mut self, topology: &Topology) -> Option<Kept> {
        let let_in_by = self.newcomer.as_ref().map(|newcomer| newcomer.let_in_by.clone()).unwrap_or_default();
        if self.met.values().all(|met| met.kept)
            && self.newcomer.as_ref().is_none_or(|newcomer| newcomer.kept == let_in_by.len())
        {
            return None;
        }
        let is_member = |node: &u64| topology.nodes().iter().any(|member| member.id.0 == *node);
        let met = Arc::make_mut(&mut self.met);
        met.retain(|node, _| is_member(node)); // removed nodes are refused anyway
        let instances = met.iter().map(|(node, met)| (*node, met.instance)).collect();
        Some(Kept { instances, knows_all: self.knows_all, let_in_by })
    }

    /// Marks the contents of `kept` as durable.
    pub fn kept(&mut self, kept: &Kept) {
        let all = Arc::make_mut(&mut self.met);
        for (node, instance) in &kept.instances {
            if let Some(met) = all.get_mut(node) {
                met.kept |= met.instance == *instance;
            }
        }
        if let Some(newcomer) = &mut self.newcomer {
            newcomer.kept = kept.let_in_by.len();
        }
    }

    /// Whether this node does not participate yet.
    #[must_use]
    pub fn is_newcomer(&self) -> bool {
        self.newcomer.is_some()
    }

    /// Whether this node is a newcomer and the only founder.
    #[must_use]
    pub fn is_alone(&self) -> bool {
        self.newcomer.as_ref().is_some_and(|newcomer| newcomer.other_founders.is_empty())
    }

    /// Records that another node has accepted this node's introduction.
    pub fn let_in_by(&mut self, node: u64) {
        if let Some(newcomer) = &mut self.newcomer
            && newcomer.other_founders.contains(&node)
        {
            newcomer.let_in_by.insert(node);
        }
    }

    /// The founders that have not admitted this newcomer. Empty if enough have: it may participate once that is
    /// durable.
    #[must_use]
    pub fn missing(&self) -> Vec<u64> {
        let Some(Newcomer { other_founders, let_in_by, .. }) = &self.newcomer else { return Vec::new() };
        let others = other_founders.len();
        // About three quarters of the other founders must admit this node; the top of this file lists the numbers.
        if 2 * let_in_by.len() >= others + others / 2 {
            return Vec::new();
        }
        other_founders.difference(let_in_by).copied().collect()
    }

    /// The founders that this newcomer waits for, for the status: the missing ones, or all others while its admission
    /// is not durable yet. Empty once it participates.
    pub(crate) fn awaited(&self) -> Vec<u64> {
        match (&self.newcomer, self.missing()) {
            (Some(newcomer), missing) if missing.is_empty() => newcomer.other_founders.iter().copied().collect(),
            (_, missing) => missing,
        }
    }

    /// Ends the newcomer state. Call it only after the change is durable.
    pub fn take_part(&mut self) {
        self.newcomer = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ringraft_raft::NodeId;

    fn topology(nodes: u64) -> Topology {
        let nodes = (1..=nodes).map(|node| (NodeId(node), vec![format!("h{node}:1")]));
        Topology::initial(nodes, 4, 1, 3).unwrap()
    }

    fn said(instance: u64) -> Introduction {
        Introduction { instance, newcomer: true, expects: 0 }
    }

    fn kept<const N: usize>(instances: [(u64, u64); N]) -> Kept {
        Kept { instances: BTreeMap::from(instances), ..Kept::default() }
    }

    #[test]
    fn a_node_that_took_part_is_answered_at_once() {
        let mut here = Introductions::default();
        let established = |instance| Introduction { instance, newcomer: false, expects: 0 };
        assert!(here.meet(2, established(22)) && !here.meet(2, established(23)));
        assert_eq!(here.to_keep(&topology(3)), Some(kept([(2, 22)])), "it is remembered all the same");
        assert_eq!((here.contradicts(2, 22), here.contradicts(2, 23), here.contradicts(3, 1)), (None, Some(22), None));
    }

    #[test]
    fn a_node_is_answered_when_its_instance_is_durable_and_another_instance_never() {
        let mut here = Introductions::new(Kept { knows_all: true, ..Kept::default() }, None);
        assert!(!here.meet(2, said(22)));
        let written = here.to_keep(&topology(3)).unwrap();
        assert!(!here.meet(3, said(33)), "met while the file is written");
        here.kept(&written);
        assert!(here.meet(2, said(22)) && !here.meet(3, said(33)) && !here.meet(2, said(23)));
        assert_eq!(here.instances(&topology(3)), [(2, 22), (3, 33)]);
        let written = here.to_keep(&topology(3)).unwrap();
        here.kept(&written);
        assert!(here.meet(3, said(33)) && here.to_keep(&topology(3)).is_none());
        let again = Introductions::new(written, None);
        assert_eq!(again.instances(&topology(3)), [(2, 22), (3, 33)]);
    }

    #[test]
    fn who_was_removed_is_forgotten_and_the_topology_knows_who_joined() {
        let mut here = Introductions::new(kept([(3, 33)]), None);
        let joined = topology(2).add(NodeId(9), &[String::from("h9:1")], 99).unwrap().unwrap();
        assert_eq!(here.instances(&joined), [(3, 33), (9, 99)]);
        here.meet(2, said(22));
        assert_eq!(here.to_keep(&joined), Some(kept([(2, 22)])));
    }

    #[test]
    fn a_node_that_joined_keeps_no_founder_that_has_not_begun() {
        let mut here = Introductions::new(Kept::default(), None).of_joined(true);
        assert!(here.meet(2, said(22)) && here.to_keep(&topology(3)).is_none());
        assert!(here.meet(2, Introduction { newcomer: false, ..said(23) }));
        assert_eq!(here.instances(&topology(3)), [(2, 23)]);
    }

    #[test]
    fn a_newcomer_that_starts_again_goes_on_with_those_that_let_it_in() {
        let others = || Some(BTreeSet::from([2, 3]));
        let mut here = Introductions::new(Kept::default(), others());
        here.let_in_by(2);
        let written = here.to_keep(&topology(3)).unwrap();
        here.kept(&written);
        assert_eq!(here.to_keep(&topology(3)), None);
        let mut again = Introductions::new(written, others());
        assert_eq!((again.missing(), again.to_keep(&topology(3))), (vec![3], None));
        again.let_in_by(3);
        assert!(again.missing().is_empty());
        assert_eq!(again.awaited(), [2, 3], "the last admission is not durable");
    }

    #[test]
    fn a_newcomer_needs_so_many_that_one_remembers_it_behind_the_worst_loss() {
        for (founders, needed) in [(1, 0), (2, 1), (3, 2), (4, 2), (5, 3), (6, 4), (7, 5), (9, 6)] {
            let others: BTreeSet<u64> = (2..=founders).collect();
            let mut here = Introductions::new(Kept::default(), Some(others.clone()));
            here.let_in_by(77);
            let mut count = 0;
            for other in others {
                if here.missing().is_empty() {
                    break;
                }
                here.let_in_by(other);
                count += 1;
            }
            assert_eq!(count, needed, "of {founders}");
            // The nodes that remember the founder must outnumber the others whose disks may be lost along with its own.
            let (others, lost) = (founders as usize - 1, (founders as usize - 1) / 2);
            assert!(founders == 1 || 2 * count - others > lost - lost.min(1), "of {founders}");
            assert!(here.is_newcomer() && here.missing().is_empty());
            here.take_part();
            assert!(!here.is_newcomer());
        }
    }
}
