//! The snapshot files of a replica, and the decision when the next one is due.

use ringraft_raft::{GroupId, Index, RaftCore};
use ringraft_wal::SnapshotName;

use crate::group::apply::AppliedState;
use crate::group::rules;
use crate::limits::Limits;
use crate::ports::io::SnapshotPort;
use crate::ports::settings::SnapshotSettings;
use crate::ports::storage::Storage;
use crate::state_machine::StateMachine;

/// The ticks between a failed attempt to take a snapshot and the next one.
const PAUSE_TICKS: u32 = 40;

/// The work of commands makes a snapshot due at `log_bytes` divided by this factor, because a command handles a byte
/// several times more slowly than a put. The work must also reach `state_percent` of the state times this factor, or
/// snapshots would cost more than they save.
const WORK_FACTOR: u64 = 4;

/// The state of a snapshot that is due but not urgent, and so may wait for the snapshots of other replicas.
#[derive(Debug, Default)]
pub(super) struct Postponed {
    /// The shard's log has more files than its settings allow.
    pub(super) is_log_long: bool,
    ticks: u32,
    quiet_ticks: u64,
}

/// The state that all snapshot activities of a replica share.
#[derive(Debug)]
pub(super) struct Catalog {
    pub(super) group: GroupId,
    pub(super) settings: SnapshotSettings,
    pub(super) limits: Limits,
    /// The indexes of the finished files, oldest first.
    pub(super) files: Vec<Index>,
    /// A snapshot is due however little the log has grown.
    pub(super) wanted: bool,
    /// The latest snapshot began because `wanted` was set.
    pub(super) was_wanted: bool,
    pub(super) postponed: Postponed,
    /// The ticks until the next attempt, after a failed one.
    pub(super) pause_ticks: u32,
    /// Why the disk has refused a snapshot since the last tick. Waiting operators get this as their reply.
    pub(super) failure: Option<String>,
    /// The log is to be cut up to this entry or further, even if no older snapshot is left to fall back to.
    pub(super) releases: Option<Index>,
}

impl Catalog {
    pub(super) fn name(&self, index: Index) -> SnapshotName {
        SnapshotName { group: self.group.0, index }
    }

    pub(super) fn is_due(&self, state: &AppliedState) -> bool {
        self.wanted || self.postponed.is_log_long || self.has_grown(1, state)
    }

    /// Whether the log has grown by `snapshots` times the threshold for a snapshot: in bytes, in entries, or in the
    /// work of a replay.
    fn has_grown(&self, snapshots: u64, state: &AppliedState) -> bool {
        let (settings, growth) = (&self.settings, state.since_snapshot);
        let share_of_state = state.machine().bytes().saturating_mul(u64::from(settings.state_percent)) / 100;
        let work_bytes = (settings.log_bytes / WORK_FACTOR).max(share_of_state.saturating_mul(WORK_FACTOR));
        growth.work_bytes / snapshots >= work_bytes
            || growth.bytes / snapshots >= settings.log_bytes.max(share_of_state)
            || growth.entries / snapshots >= settings.log_entries
    }

    /// Whether a snapshot that is due waits for the snapshots of other replicas. Called on each tick.
    /// It waits at most for the operator's timeout, and not at all if the log has grown far beyond its limit.
    pub(super) fn postpones(&mut self, core: &RaftCore, state: &AppliedState, port: &SnapshotPort<'_>) -> bool {
        let (me, voters) = (core.config().id, core.membership().voters());
        self.postponed.ticks = self.postponed.ticks.saturating_add(1);
        let is_overdue =
            self.wanted || self.has_grown(2, state) || self.postponed.ticks > self.settings.operator_timeout_ticks();
        port.background.spares_clients()
            && !is_overdue
            && !port.budget.stagger.is_turn_of(me, voters, &mut self.postponed.quiet_ticks)
    }

    /// Notes that a snapshot has begun, or that a leader's snapshot was installed and none is needed now.
    pub(super) fn on_begun(&mut self) {
        self.was_wanted = std::mem::take(&mut self.wanted);
        self.postponed = Postponed::default();
    }

    /// The sentence for an operator about a snapshot that has failed.
    pub(super) fn cannot_take(&self, why: &str, machine: &StateMachine) -> String {
        let (group, mib) = (self.group.0, machine.snapshot_bytes().div_ceil(1 << 20));
        format!(
            "this node cannot take a snapshot of group {group}, of about {mib} MiB, so its log cannot shrink: {why}"
        )
    }

    /// Delays the next attempt to take a snapshot.
    pub(super) fn pause(&mut self) {
        self.pause_ticks = PAUSE_TICKS;
    }

    /// Whether a snapshot file is obsolete, because the log can no longer be replayed from it.
    pub(super) fn has_obsolete(&self, storage: &Storage) -> bool {
        let marks = storage.wal.continued_marks(self.group.0);
        self.files.iter().any(|index| !rules::is_snapshot_needed(*index, marks))
    }

    /// Removes one obsolete file that is not in use.
    pub(super) fn remove_obsolete(&mut self, is_in_use: impl Fn(Index) -> bool, storage: &mut Storage) {
        let marks = storage.wal.continued_marks(self.group.0);
        let is_free = |index: &Index| !rules::is_snapshot_needed(*index, marks) && !is_in_use(*index);
        let Some(at) = self.files.iter().position(is_free) else { return };
        // The WAL refuses while an operation on the file or a mark is in flight. A later tick then tries again.
        if storage.wal.remove_snapshot(self.name(self.files[at]), false, &mut *storage.disk).is_ok() {
            self.files.remove(at);
        }
    }
}
