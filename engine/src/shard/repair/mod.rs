//! The repair of a shard that has discarded its damaged log. It runs on a new, empty one.
//!
//! ```text
//!   Asking ----------> Writing ------------------> Filling ----------------> done
//!   no replicas        the bounds go to the log    leaders fill the replicas
//!   (`inquiry.rs`)     host: `ReplaceLog`          host: `DiscardDamaged`
//! ```
//! The *bounds* are the highest term in which the shard may have voted, and the highest entry that it may have
//! acknowledged, for each group.
//!
//! A change of the number of shards can put groups of a damaged log beside intact ones (`data_dir/carry.rs`). Such a
//! shard keeps its log and its intact replicas, and the following applies only to the lost groups.
//!
//! An *older copy* of a log (`witness/`) is whole, but lacks promises. The shard keeps that log too, and its replicas,
//! which take no part until the bounds of all groups are durable. So it still answers the questions of others, and a
//! cluster whose nodes were all put back, each to another moment, goes on with the newest entries that any of them has.
//!
//! Invariants:
//! - The shard has no replica, so it neither votes nor acknowledges, until the new log has replaced the damaged one.
//!   Until then a restart discards the new log, and the shard asks again.
//! - The log is replaced only when the bounds are durable. Each replica then counts as having voted in the highest
//!   term, and neither campaigns nor votes for a log below the highest entry (`raft/src/loss.rs`).

mod answers;
mod inquiry;

use ringraft_net::status_report::RepairProgress;
use ringraft_net::wire;
use ringraft_raft::{GroupId, HardState, NodeId};
use ringraft_wal::{LOST, WalError};

use self::answers::Answers;
use self::inquiry::{Bound, Inquiry, NoBound};
use super::groups::Groups;
use super::lifecycle::replicas;
use super::port::ShardPort;
use super::rules;
use super::witness::Conflicts;
use crate::data_dir::Task;
use crate::ports::protocol_error::PeerError;
use crate::ports::storage::Storage;
use crate::topology::CONTROL_GROUP;

/// What the host must do for a repair to go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RepairStep {
    /// Set the damaged log aside and make this one the log of the shard, durably. Then call `Shard::advance_repair`.
    ReplaceLog,
    /// The replicas have caught up: remove the damaged log. Then call `Shard::advance_repair`.
    DiscardDamaged,
    /// Stop, and keep the damaged log: no other node has all of this group.
    GiveUp(u32),
    /// Remove the files of the damaged log: the new log needs their space, and the other nodes have everything that
    /// they held. The shard repeats this step until it has space, so the host need not confirm it.
    FreeSpace,
}

impl RepairStep {
    /// The file operation that carries out this step for shard number `shard`.
    #[must_use]
    pub fn task(self, shard: u16) -> Task {
        match self {
            Self::ReplaceLog => Task::ReplaceLog(shard),
            Self::DiscardDamaged => Task::EndRepair(shard),
            Self::GiveUp(_) => Task::AbandonRepair(shard),
            Self::FreeSpace => Task::FreeSpace(shard),
        }
    }
}

#[derive(Debug)]
enum Stage {
    Asking {
        inquiry: Inquiry,
        missing: Vec<NodeId>,
        /// The group for which the last round gave no bound.
        uncovered: Option<GroupId>,
    },
    /// The bounds that are not in the log yet.
    Writing(Vec<Bound>),
    Filling,
    Failed(GroupId),
}

/// A shard's own repair, and its part in those of others.
#[derive(Debug, Default)]
pub(super) struct Repair {
    stage: Option<Stage>,
    /// The groups that may have no replica yet, in order.
    lost: Vec<GroupId>,
    /// The shard runs on a log that the next start would discard.
    is_log_new: bool,
    /// The log is an older copy. This stays set until the replicas have caught up.
    is_of_older_copy: bool,
    /// The batch of the log that holds the newest bound.
    bounds_sequence: u64,
    answers: Answers,
    /// The topic of the latest warning.
    topic: &'static str,
}

impl Repair {
    /// The repair of these groups, if there are any.
    pub(super) fn begin(lost: Vec<GroupId>, is_log_new: bool, incarnation: u64) -> Self {
        let stage = Stage::Asking { inquiry: Inquiry::new(incarnation), missing: Vec::new(), uncovered: None };
        Self { stage: (is_log_new || !lost.is_empty()).then_some(stage), lost, is_log_new, ..Self::default() }
    }

    /// Begins to ask about all groups, because a witness remembers more of the log than it has. Returns `false` if the
    /// shard asks about all of them already.
    pub(super) fn begin_for_older_copy(&mut self, shard: &ShardPort<'_>) -> bool {
        if self.is_log_new || self.is_older_copy() {
            return false;
        }

        // An earlier inquiry of this process has had at most one round for each tick, so no old answer counts.
        let kept = shard.groups.ids().filter(|group| shard.io.storage.wal.beginning(group.0) != Some(LOST));
        let kept = kept.map(|group| (group, answers::witness(group, shard.settings.node, shard))).collect();
        let inquiry = Inquiry::new(shard.settings.incarnation).of_older_copy(shard.ticks + 1, kept);

        self.stage = Some(Stage::Asking { inquiry, missing: Vec::new(), uncovered: None });
        self.lost = shard.groups.ids().filter(|group| shard.groups.get(*group).is_none()).collect();
        self.is_of_older_copy = true;
        true
    }

    /// Whether the log is an older copy, and lacks the bounds.
    #[inline]
    pub(super) fn is_older_copy(&self) -> bool {
        self.is_of_older_copy && !matches!(self.stage, Some(Stage::Filling))
    }

    /// Whether the shard runs on a log that the next start would discard.
    pub(super) fn is_log_new(&self) -> bool {
        self.is_log_new
    }

    /// Whether the shard does not know yet what it may have promised in `group`.
    pub(super) fn asks_about(&self, group: GroupId) -> bool {
        self.is_older_copy() || self.lacks(group)
    }

    /// Goes on with a repair that began before this start.
    pub(super) fn resume(&mut self, is_of_older_copy: bool) {
        // A shard that asks again comes to the filling by itself.
        if !matches!(self.stage, Some(Stage::Asking { .. })) {
            self.stage = Some(Stage::Filling);
            self.is_of_older_copy = is_of_older_copy;
        }
    }

    /// Whether no group is lost, so that the shard knows all votes and acknowledgements that it may have given.
    pub(super) fn has_log(&self) -> bool {
        self.lost.is_empty()
    }

    pub(super) fn is_under_way(&self) -> bool {
        self.stage.is_some()
    }

    /// Whether `group` is lost: the shard does not know which votes and acknowledgements it has given there.
    pub(super) fn lacks(&self, group: GroupId) -> bool {
        self.lost.binary_search(&group).is_ok()
    }

    pub(super) fn on_question(
        &mut self,
        from: NodeId,
        question: wire::RepairQuestion,
        conflicts: &Conflicts,
        shard: &mut ShardPort<'_>,
    ) {
        self.answers.on_question(from, question, !self.is_log_new, conflicts, shard);
    }

    pub(super) fn on_answer(
        &mut self,
        from: NodeId,
        mut answer: wire::RepairAnswer,
        shard: &ShardPort<'_>,
    ) -> Result<(), PeerError> {
        if ![0, shard.groups.ids().count()].contains(&answer.groups.len()) {
            return Err(PeerError::RepairAnswer { from, groups: answer.groups.len() });
        }
        let mut groups = shard.groups.ids();
        answer.groups.retain(|_| groups.next().is_some_and(|group| self.asks_about(group)));
        if answer.groups.iter().any(|witness| witness.floor_term == LOST.term) {
            answer.groups.clear(); // that node has lost one of the same groups
        }
        if let Some(Stage::Asking { inquiry, .. }) = &mut self.stage {
            inquiry.on_answer(from, answer);
        }
        Ok(())
    }

    /// Once per tick.
    pub(super) fn tick(&mut self, shard: &mut ShardPort<'_>) {
        self.answers.send(shard);
        let asked = if self.stage.is_some() { self.asked(shard.groups) } else { Vec::new() };
        match &mut self.stage {
            Some(Stage::Asking { inquiry, missing, uncovered }) => {
                let (topology, me) = (&shard.settings.topology, shard.settings.node);
                let ended = inquiry.end_round(asked.into_iter(), topology, me);
                *missing = inquiry.missing(topology, me);
                match ended {
                    Some(Ok(bounds)) => self.stage = Some(Stage::Writing(bounds)),
                    Some(Err(NoBound::OnlyCopy(group))) => self.stage = Some(Stage::Failed(group)),
                    Some(Err(NoBound::Uncovered(group))) => *uncovered = Some(group),
                    None if shard.groups.ticks_since(shard.settings.consensus.heartbeat_ticks) > 0 => {}
                    None => {
                        for node in missing {
                            shard.io.peers.send_frame(*node, |out| inquiry.question.append_frame(out));
                        }
                    }
                }
            }
            Some(Stage::Writing(bounds)) => {
                // A full log has space at a later tick, and a poisoned one stops the shard.
                while bounds.last().is_some_and(|bound| write(bound, shard)) {
                    bounds.pop();
                    self.bounds_sequence = shard.io.storage.wal.accepted_sequence();
                }
            }
            Some(Stage::Filling | Stage::Failed(_)) | None => {}
        }
        if shard.settings.is_report_due(shard.ticks) {
            self.warn(shard);
        }
    }

    /// The groups whose bounds the shard lacks.
    fn asked(&self, groups: &Groups) -> Vec<GroupId> {
        groups.ids().filter(|group| self.asks_about(*group)).collect()
    }

    pub(super) fn step(&self, shard: &ShardPort<'_>) -> Option<RepairStep> {
        let lacks_space = || rules::frees_damaged_log(shard.io.storage.wal.stats().disk_full, &shard.io.capacity);
        match self.stage.as_ref()? {
            Stage::Asking { .. } => None,
            Stage::Writing(left) if !left.is_empty() && lacks_space() => Some(RepairStep::FreeSpace),
            Stage::Writing(left) => {
                let is_complete = left.is_empty() && (!self.is_log_new || is_settled(&shard.io.storage));
                rules::may_replace_log(is_complete, shard.io.storage.wal.durable_sequence(), self.bounds_sequence)
                    .then_some(RepairStep::ReplaceLog)
            }
            Stage::Filling if shard.groups.iter().all(|group| group.is_whole()) => Some(RepairStep::DiscardDamaged),
            Stage::Filling => lacks_space().then_some(RepairStep::FreeSpace),
            Stage::Failed(group) => Some(RepairStep::GiveUp(group.0)),
        }
    }

    /// The host has done the step. Returns whether the log now holds the bounds, which it lacked before.
    pub(super) fn advance(&mut self, shard: &mut ShardPort<'_>) -> bool {
        if let Some(Stage::Writing(_)) = self.stage.take() {
            debug_assert!(
                rules::may_replace_log(true, shard.io.storage.wal.durable_sequence(), self.bounds_sequence),
                "the bounds are durable"
            );
            self.stage = Some(Stage::Filling);
            self.is_log_new = false;
            for group in std::mem::take(&mut self.lost) {
                if shard.io.storage.wal.beginning(group.0).is_some_and(|beginning| beginning.held) {
                    replicas::start_empty(group, shard.io.storage.wal.accepted_sequence(), Vec::new(), shard);
                }
            }
            true
        } else {
            self.is_of_older_copy = false;
            shard.io.counters.repairs += 1;
            shard.io.warnings.end(self.topic);
            false
        }
    }

    pub(super) fn status(&self, groups: &Groups) -> Option<RepairProgress> {
        let waits_for = match self.stage.as_ref()? {
            Stage::Asking { missing, .. } => missing.iter().map(|node| node.0).collect(),
            Stage::Writing(_) | Stage::Failed(_) => Vec::new(),
            Stage::Filling => {
                let groups_left = groups.iter().filter(|group| !group.is_whole()).map(|group| group.id().0).collect();
                return Some(RepairProgress { stage: String::from("filling"), waits_for: Vec::new(), groups_left });
            }
        };
        Some(RepairProgress {
            stage: String::from("asking"),
            waits_for,
            groups_left: self.asked(groups).iter().map(|group| group.0).collect(),
        })
    }

    /// Logs what the repair waits for. Each cause has its own topic, so that the log shows a change at once.
    fn warn(&mut self, shard: &mut ShardPort<'_>) {
        let Some(status) = self.status(shard.groups) else { return };
        let (at, peers) = (shard.settings.shard, &shard.io.peers);
        let (topic, cause) = match &self.stage {
            Some(Stage::Asking { inquiry, missing, uncovered }) => {
                let those = |holds: &dyn Fn(NodeId) -> bool| named(missing.iter().copied().filter(|node| holds(*node)));
                let unlinked = those(&|node| !peers.is_connected(node));
                if let Some(nodes) = unlinked.as_ref().filter(|_| shard.settings.topology.next_shards().is_some()) {
                    (
                        "repair_links",
                        format!("{nodes}. Every node must answer, so finish the change of the number of shards"),
                    )
                } else if let Some(nodes) = unlinked {
                    (
                        "repair_links",
                        format!(
                            "{nodes}. Every node must answer: start one that is down, or remove it if it is lost. {MANUAL}"
                        ),
                    )
                } else if let Some(nodes) = those(&|node| inquiry.repairing.contains(&node)) {
                    ("repair_other_damage", format!("{nodes}, whose log is damaged too. {MANUAL}"))
                } else if let Some(GroupId(group)) = uncovered {
                    ("repair_entries", format!("entries of group {group} that no other node has. {MANUAL}"))
                } else {
                    ("repair_answers", those(&|_| true).unwrap_or_else(|| String::from("the newest list of nodes")))
                }
            }
            Some(Stage::Filling | Stage::Writing(_)) if shard.io.capacity.health().free_space_bytes <= 0 => {
                ("repair_space", String::from("space on its disk: free some, or delete keys"))
            }
            Some(Stage::Filling) if !status.groups_left.is_empty() => {
                let (left, all) = (status.groups_left.len(), shard.groups.iter().count());
                ("repair_filling", format!("the leaders to fill {left} of its {all} replicas"))
            }
            _ => ("repair_writing", String::from("its disk")),
        };
        shard.io.warnings.end(std::mem::replace(&mut self.topic, topic));
        let log = if self.is_of_older_copy { "an older copy of its log" } else { "its damaged log" };
        shard.io.warnings.state(topic, format!("shard {at} repairs {log}, and waits for {cause}"));
        if ["repair_links", "repair_other_damage", "repair_entries", "repair_space"].contains(&topic) {
            shard.io.warnings.call_operator(topic);
        }
    }
}

/// The status reports the lost writes of a group without another replica for a day.
const ONLY_COPY_WARNING_US: u64 = 24 * 3_600 * 1_000_000;

const MANUAL: &str = "See \"The log is damaged\" in recovery.md";

fn named(nodes: impl Iterator<Item = NodeId>) -> Option<String> {
    nodes.map(|NodeId(node)| format!("node {node}")).reduce(|earlier, node| format!("{earlier} and {node}"))
}

/// Whether all records are durable and followed by a durability mark. Without the mark, damage to the last record would
/// look like a torn write.
fn is_settled(Storage { wal, .. }: &Storage) -> bool {
    wal.durable_sequence() == wal.accepted_sequence() && !wal.wants_mark()
}

/// Appends the bounds of a group to the log. Returns `false` if that has no space for them, or has failed.
fn write(bound: &Bound, shard: &mut ShardPort<'_>) -> bool {
    if bound.is_only_copy {
        let text = format!(
            "no other node has group {}, so all that was written to it after the older copy was made is lost",
            bound.group.0
        );
        shard.io.warnings.raise("only_copy", text, ONLY_COPY_WARNING_US);
    }

    let state = rules::hard_state_after_repair(bound.term, shard.settings.node);
    match shard.groups.get_mut(bound.group) {
        Some(replica) => replica.keep_forgotten_promises(state, bound.floor, shard.io),
        None => write_without_replica(bound, state, shard).is_ok(),
    }
}

fn write_without_replica(bound: &Bound, state: Option<HardState>, shard: &mut ShardPort<'_>) -> Result<(), WalError> {
    let Bound { group, floor, is_member, .. } = *bound;
    let me = shard.settings.node;
    let Storage { wal, disk, .. } = &mut shard.io.storage;
    if let Some(state) = state {
        wal.append_hard_state(group.0, state.current_term, state.voted_for.map(|node| node.0), disk.as_mut())?;
    }
    let held = is_member || group == CONTROL_GROUP || shard.settings.topology.replicas(group).contains(&me);
    wal.append_beginning(group.0, rules::beginning_after_repair(floor, held), disk.as_mut()).map(|_| ())
}
