//! Who may speak as which node: a node whose disk was lost or wiped must not come back under its id.
//!
//! Once per link between nodes.
//! Such a node has forgotten what it acknowledged and whom it voted for, and looks like one that never ran. Two rules keep
//! it out, of a cluster of *n* founders:
//! 1. Whoever accepts a link of a node for the first time keeps the instance of its data directory, and refuses every other
//!    instance of that node from then on. A new founder is answered when that is durable.
//! 2. A new founder takes no part (no vote, no candidacy, no acknowledgement) before enough of the others have let it in:
//!    two of two, two of three, three of four, four of five, five of six.
//!
//! So as many others know the instance of each founder that ever took part. The same founder with an empty disk needs as
//! many again, and one of them knows it, even if all the disks are lost at once that the cluster can do without.
//! A node that joined is known by the topology. A node whose directory was made by a release without these rules lets no
//! new founder in: it may have run before.
//! A node that is told to found a cluster alone has nobody to ask. It takes no part for longer than the others pause between
//! two attempts to reach a lost node: one that knows it with another directory says so (`net/PROTOCOL.md`, `expects`).
//! Not covered: such a node while nobody who knows it runs (it ends when one of them comes back, but what it
//! acknowledged until then is lost), and nodes that speak version 3 of the protocol.

#[cfg_attr(feature = "mutants", path = "introductions/planted.rs")]
mod rules;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ringraft_net::wire::Introduction;

use crate::topology::Topology;

/// What a node remembers of the others, durably.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Kept {
    /// The instance of each node that was met, by node.
    pub instances: BTreeMap<u64, u64>,
    /// It has remembered them since its own beginning: whom it does not know has never taken part.
    pub knows_all: bool,
    /// The other founders that have let this one in, until it takes part.
    pub let_in_by: BTreeSet<u64>,
}

/// What a node knows of the data directories of the others, and how far it is known itself.
#[derive(Clone, Debug, Default)]
pub struct Introductions {
    met: Arc<BTreeMap<u64, Met>>,
    knows_all: bool,
    /// This node is none of the founders.
    joined: bool,
    /// Only of a founder that does not take part yet.
    newcomer: Option<Newcomer>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Met {
    instance: u64,
    /// It is durable.
    kept: bool,
}

#[derive(Clone, Debug)]
struct Newcomer {
    other_founders: BTreeSet<u64>,
    let_in_by: BTreeSet<u64>,
    /// So many of them are durable.
    kept: usize,
}

impl Introductions {
    /// With what this node has kept; for a new founder also with all the others.
    #[must_use]
    pub fn new(kept: Kept, other_founders: Option<BTreeSet<u64>>) -> Self {
        let met = kept.instances.into_iter().map(|(node, instance)| (node, Met { instance, kept: true }));
        let let_in_by = kept.let_in_by;
        let newcomer =
            other_founders.map(|other_founders| Newcomer { other_founders, kept: let_in_by.len(), let_in_by });
        Self { met: Arc::new(met.collect()), knows_all: kept.knows_all, joined: false, newcomer }
    }

    /// Of a node that joined a cluster that was there: it cannot tell a new founder from a wiped one, and no founder needs
    /// it to begin. So it keeps the instance of a founder only when that takes part.
    #[must_use]
    pub fn of_joined(self, joined: bool) -> Self {
        Self { joined, ..self }
    }

    /// Node and instance of everybody who is known. Who was met counts more than what an operator told the topology.
    #[must_use]
    pub fn instances(&self, topology: &Topology) -> Vec<(u64, u64)> {
        rules::expected_instances(self, topology)
    }

    /// See [`Kept::knows_all`].
    #[must_use]
    pub fn knows_all(&self) -> bool {
        rules::unknown_nodes_are_new(self)
    }

    /// A member introduced itself. `true`: it may be answered; `false`: not before its instance is durable, or not at all.
    pub fn meet(&mut self, node: u64, said: Introduction) -> bool {
        let instance = said.instance;
        let met = match self.met.get(&node) {
            Some(met) => *met,
            None if self.joined && said.newcomer => return true,
            None => *Arc::make_mut(&mut self.met).entry(node).or_insert(Met { instance, kept: false }),
        };
        rules::may_answer(met, said)
    }

    /// The instance that a node was met with, if it is not this one.
    #[must_use]
    pub fn contradicts(&self, node: u64, instance: u64) -> Option<u64> {
        self.met.get(&node).map(|met| met.instance).filter(|known| *known != instance)
    }

    /// What is to be made durable now, if anything: the instances of all members that were met, and who let this one in.
    pub fn to_keep(&mut self, topology: &Topology) -> Option<Kept> {
        let let_in_by = self.newcomer.as_ref().map(|newcomer| newcomer.let_in_by.clone()).unwrap_or_default();
        if self.met.values().all(|met| met.kept)
            && self.newcomer.as_ref().is_none_or(|newcomer| newcomer.kept == let_in_by.len())
        {
            return None;
        }
        let is_member = |node: &u64| topology.nodes().iter().any(|member| member.id.0 == *node);
        let met = Arc::make_mut(&mut self.met);
        met.retain(|node, _| is_member(node)); // who was removed is refused for that
        let instances = met.iter().map(|(node, met)| (*node, met.instance)).collect();
        Some(Kept { instances, knows_all: self.knows_all, let_in_by })
    }

    /// These are durable.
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

    /// Whether this node takes no part yet.
    #[must_use]
    pub fn is_newcomer(&self) -> bool {
        self.newcomer.is_some()
    }

    /// Whether it is to found a cluster alone.
    #[must_use]
    pub fn is_alone(&self) -> bool {
        self.newcomer.as_ref().is_some_and(|newcomer| newcomer.other_founders.is_empty())
    }

    /// Another node has accepted an introduction of this one.
    pub fn let_in_by(&mut self, node: u64) {
        if let Some(newcomer) = &mut self.newcomer
            && newcomer.other_founders.contains(&node)
        {
            newcomer.let_in_by.insert(node);
        }
    }

    /// The founders that have not let this newcomer in; none if it may take part as soon as that is durable.
    #[must_use]
    pub fn missing(&self) -> Vec<u64> {
        let Some(Newcomer { other_founders, let_in_by, .. }) = &self.newcomer else { return Vec::new() };
        let others = other_founders.len();
        if 2 * let_in_by.len() >= others + others / 2 {
            return Vec::new();
        }
        other_founders.difference(let_in_by).copied().collect()
    }

    /// It is durable that this node is no newcomer any more.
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
            // Those that remember it, less the others that may be lost with it.
            let (others, lost) = (founders as usize - 1, (founders as usize - 1) / 2);
            assert!(founders == 1 || 2 * count - others > lost - lost.min(1), "of {founders}");
            assert!(here.is_newcomer() && here.missing().is_empty());
            here.take_part();
            assert!(!here.is_newcomer());
        }
    }
}
