//! Witnesses: a node that has forgotten what it promised does not vote or acknowledge, if any node that it can reach
//! knows of that promise.
//!
//! The checker does not ask the nodes what they know. A node is a *sure witness* of the durable state that a peer has
//! reached, if both then ran for a second with a link between them, and nothing hindered them. It is surely within
//! reach if it has run since before the forgetful shard started, and nothing has hindered the nodes since.
//!
//! Property: a shard that lacks what a sure witness within reach knows neither votes nor follows a leader, until it has
//! made up for that (`repairs`). With fewer witnesses `losses` applies.

use std::collections::BTreeMap;

use ringraft_engine::ports::views::GroupView;
use ringraft_engine::shard::Shard;
use ringraft_raft::{EntryId, HardState, NodeId, Term};

use super::chronicle::Chronicle;
use super::{Checked, ReplicaKey, Violation};
use crate::node::SimNode;

/// By group: the durable term, and the last durable entry.
type Promised = BTreeMap<u32, (Term, EntryId)>;

/// A shard at one of the checks of each second.
#[derive(Clone, Debug)]
struct Sighting {
    at_us: u64,
    incarnation: u32,
    promised: Promised,
    /// The same process had promised less a second before. A shard tells its position only once it has written.
    has_written: bool,
    /// The nodes to which its links stand.
    linked: Vec<usize>,
}

/// A shard that has started without something that these nodes know of.
#[derive(Debug)]
struct Forgetful {
    started_us: u64,
    witnesses: Vec<usize>,
    hard_states: BTreeMap<u32, HardState>,
}

/// What the nodes surely know of each other.
#[derive(Debug, Default)]
pub(crate) struct Witnesses {
    /// By node and shard.
    sightings: BTreeMap<(usize, usize), Sighting>,
    /// By node, shard and witness.
    known: BTreeMap<(usize, usize, usize), Sighting>,
    /// By node and shard.
    forgetful: BTreeMap<(usize, usize), Forgetful>,
}

impl Witnesses {
    /// Once a second: notes what each shard has promised, and who knows what it had promised a second ago.
    pub(super) fn observe(
        &mut self,
        nodes: &[SimNode],
        is_short: impl Fn(usize) -> bool,
        chronicle: &Chronicle,
        now_us: u64,
    ) {
        let earlier = std::mem::take(&mut self.sightings);
        for (node, sim_node) in nodes.iter().enumerate() {
            let Some(process) = sim_node.process.as_ref().filter(|_| sim_node.is_well() && !is_short(node)) else {
                continue;
            };
            for (shard, host) in process.hosts.iter().enumerate() {
                let Some(host) = host else { continue };
                let promised = promised(host.server.shard());
                let before = earlier.get(&(node, shard)).filter(|before| before.incarnation == sim_node.incarnation);
                let standing = host.dialed.values().filter(|dialed| dialed.stands);
                let sighting = Sighting {
                    at_us: now_us,
                    incarnation: sim_node.incarnation,
                    has_written: before.is_some_and(|before| before.has_written || before.promised != promised),
                    promised,
                    linked: standing.map(|dialed| dialed.sender.node.0 as usize - 1).collect(),
                };

                if let Some(before) = before.filter(|before| before.has_written)
                    && chronicle.hindered_until_us(before.at_us, now_us).is_none()
                {
                    for witness in before.linked.iter().filter(|witness| sighting.linked.contains(witness)) {
                        let has_run = earlier.contains_key(&(*witness, shard)) && nodes[*witness].is_well();
                        if has_run && !chronicle.has_ended(*witness, before.at_us, now_us) {
                            self.known.insert((node, shard, *witness), before.clone());
                        }
                    }
                }
                self.sightings.insert((node, shard), sighting);
            }
        }
    }

    /// `node` is put back to its files of `taken_us`. What it had promised before that time proves no loss.
    pub(super) fn on_put_back(&mut self, node: usize, taken_us: u64) {
        self.known.retain(|(of, ..), known| *of != node || known.at_us > taken_us);
    }

    /// `witness` has lost power. What it knew is in a file that is never flushed, so that is not sure any more.
    pub(crate) fn on_power_loss(&mut self, witness: usize) {
        self.known.retain(|(.., holder), _| *holder != witness);
    }

    /// A shard of a node that was put back has recovered, while the `running` nodes serve.
    pub(super) fn shard_starts(&mut self, node: usize, shard: usize, machine: &Shard, running: &[usize], now_us: u64) {
        let has = promised(machine);
        let lacks = |(group, (term, last)): (&u32, &(Term, EntryId))| {
            has.get(group).is_some_and(|(own_term, own_last)| own_term < term || own_last < last)
        };
        let known = self.known.range((node, shard, 0)..=(node, shard, usize::MAX));
        let witnesses = known.filter(|(_, known)| known.promised.iter().any(lacks)).map(|((.., witness), _)| *witness);
        let is_member = |witness: &usize| machine.topology().node(NodeId(*witness as u64 + 1)).is_some();
        let witnesses = witnesses.filter(|witness| running.contains(witness) && is_member(witness));

        let hard_states = machine.group_views().map(|view| (view.group, view.hard_state)).collect();
        let forgetful = Forgetful { started_us: now_us, witnesses: witnesses.collect(), hard_states };
        self.forgetful.insert((node, shard), forgetful);
    }

    /// The shard has made up for what it had forgotten, or its process has ended.
    pub(super) fn release(&mut self, node: usize, shard: usize) {
        self.forgetful.remove(&(node, shard));
    }

    /// Checks a replica after an event.
    pub(super) fn check(
        &self,
        replica: ReplicaKey,
        shard: usize,
        view: &GroupView,
        (nodes, chronicle): (&[SimNode], &Chronicle),
        now_us: u64,
    ) -> Checked {
        let Some(forgetful) = self.forgetful.get(&(replica.node, shard)) else { return Ok(()) };

        // A repair makes the replica count as having voted for itself, which elects nobody.
        let has_new_state = forgetful.hard_states.get(&replica.group).is_some_and(|state| *state != view.hard_state);
        let has_voted =
            has_new_state && view.hard_state.voted_for.is_some_and(|node| node.0 != replica.node as u64 + 1);
        if !has_voted && view.leader.is_none() || chronicle.hindered_until_us(forgetful.started_us, now_us).is_some() {
            return Ok(());
        }

        let is_within_reach = |witness: &&usize| {
            nodes[**witness].is_well() && !chronicle.has_ended(**witness, forgetful.started_us, now_us)
        };
        let Some(witness) = forgetful.witnesses.iter().find(is_within_reach) else { return Ok(()) };
        let seen =
            format!("{replica} takes part with {view:?}, and node {} knows that it had promised more", witness + 1);
        Err(Violation::new("an older copy takes no part while a witness is within reach", seen))
    }
}

fn promised(machine: &Shard) -> Promised {
    let of_replica = |view: GroupView| {
        let term = machine.term_at(view.group, view.durable_index).unwrap_or(0);
        (view.group, (view.durable_hard_state.current_term, EntryId { term, index: view.durable_index }))
    };
    machine.group_views().map(of_replica).collect()
}
