//! Notices that this shard runs on an older copy of its log, and is a witness of that for its peers.
//!
//! # The problem
//!
//! A machine that is put back to a snapshot has whole files, but has forgotten votes and acknowledgements. Nothing on
//! its own disk shows that. So each shard tells its peers how far its log is durable, its *position*. They remember
//! that, and say it back whenever the shard dials them: their *testimony*.
//!
//! # An example
//!
//! Node 1 is copied at batch 100, and goes on to batch 250 with node 2. Then it is put back, and starts with node 3.
//!
//! | node 1 dials | the testimony | so node 1 |
//! |---|---|---|
//! | node 3 | batch 90 | still waits, for node 2 or for one election timeout |
//! | node 2 | batch 250 | has forgotten something, and asks all nodes what that may be (`repair/`) |
//!
//! If node 2 is down, node 1 goes on without it, and may reach batch 300. So it records that node 2 was told nothing
//! beyond batch 100, and compares a late testimony with that (`ports/promise_record.rs`). `conflicts.rs` has what node 2 does then.
//!
//! # Invariants
//!
//! - A promise leaves only on a link that this shard has dialed, so its receiver has testified before.
//! - After a start, no replica hears a peer until all peers have testified, or one election timeout after the first has.
//! - No peer is told a position that a crash could make look forgotten: the batch is durable, and so is the record by
//!   which the next start would judge it.

mod conflicts;
mod held_snapshots;
mod memory;

use std::collections::BTreeSet;

use ringraft_net::wire::{LogPosition, Testimony};
use ringraft_raft::{HardState, NodeId};
use ringraft_wal::Wal;

pub(super) use self::conflicts::Conflicts;
use self::held_snapshots::HeldSnapshots;
use self::memory::Memory;
use super::groups::Groups;
use super::port::ShardPort;
use super::rules;
use super::settings::ShardSettings;
use crate::group::Group;
use crate::ports::promise_record::{Absence, LogRecord, PromiseRecord};

/// A shard's own position, and what it remembers of those of its peers.
#[derive(Debug)]
pub(super) struct Witness {
    memory: Memory,
    pub(super) snapshots: HeldSnapshots,
    pub(super) conflicts: Conflicts,
    /// What the node's record on the disk says of them.
    saved_conflicts: Conflicts,

    log: LogRecord,
    /// The node's record on the disk has the generation of `log`.
    is_log_saved: bool,
    /// The peers that are back, while the record on the disk may still say that they were told no higher position.
    returned: BTreeSet<NodeId>,
    /// This shard's part of the node's record, as it was last put on the board.
    published: Option<(LogRecord, Conflicts)>,

    /// The position at the start, or when the latest generation began.
    start: LogPosition,
    /// The term and the vote of each replica at that time.
    start_votes: Vec<(u32, HardState)>,
    /// The groups in which a leader has committed entries that a replica has voted for since, while a peer was absent.
    /// It is not stored: after a restart it could be from before a copy was made, and would prove nothing.
    elected_in: BTreeSet<u32>,
    /// The newest batch with records that this process has made durable.
    written: Option<u64>,
    written_tick: u64,
    /// The highest generation in any testimony.
    testified_generation: u64,

    /// The peers that have testified since the start.
    testified: BTreeSet<NodeId>,
    /// The ticks since the first testimony; `None` once the wait for the others is over.
    waited_ticks: Option<u32>,
}

impl Witness {
    pub(super) fn new(settings: &ShardSettings, groups: &Groups, wal: &Wal) -> Self {
        // The batches of a new log count from 1 again. Each start derives the same generation until that is stored.
        let mut log = settings.promises.logs.get(&settings.shard).cloned().unwrap_or_default();
        let is_log_saved = log.generation > 0 && log.log_id == settings.log_id;
        if !is_log_saved {
            log.log_id = settings.log_id;
            log.generation = log.generation.saturating_add(1);
        }

        let conflicts = Conflicts::from_record(&settings.promises, settings);
        Self {
            memory: Memory::from_remark(wal.remark()),
            saved_conflicts: conflicts.clone(),
            conflicts,
            start: LogPosition { generation: log.generation, sequence: wal.durable_sequence() },
            start_votes: votes(groups),
            log,
            is_log_saved,
            returned: BTreeSet::new(),
            published: None,
            elected_in: BTreeSet::new(),
            written: None,
            written_tick: 0,
            testified_generation: 0,
            testified: BTreeSet::new(),
            snapshots: HeldSnapshots::default(),
            waited_ticks: settings.others().next().map(|_| 0),
        }
    }

    /// Notes that the shard has discarded its log, and runs on a new one.
    pub(super) fn on_log_discarded(&mut self) {
        self.conflicts.on_log_discarded();
    }

    /// Whether a witness has shown, also to an earlier process, that the log lacks promises.
    pub(super) fn is_older_copy(&self) -> bool {
        self.log.is_older_copy
    }

    /// Whether the shard still waits for the testimonies of its peers.
    pub(super) fn is_waiting(&self) -> bool {
        self.waited_ticks.is_some()
    }

    /// Whether the next start would know the conflicts and doubts that the shard has now.
    pub(super) fn are_conflicts_saved(&self) -> bool {
        self.conflicts == self.saved_conflicts
    }

    /// What `node` is told when it dials this shard.
    pub(super) fn testimony_for(&self, node: NodeId) -> Testimony {
        let absence = self.log.absent.get(&node.0).filter(|absence| absence.has_voted);
        Testimony {
            remembered: self.memory.of(node),
            voted_from: absence.map(|absence| absence.since),
            elected_in: absence.map_or_else(Vec::new, |_| self.elected_in.iter().copied().collect()),
        }
    }

    /// Remembers a position of `node`.
    pub(super) fn on_position(&mut self, node: NodeId, position: LogPosition) {
        self.memory.note(node, position);
    }

    /// Takes the testimony of `node`, before its link counts as up. Returns whether this shard has forgotten something.
    pub(super) fn on_testimony(&mut self, node: NodeId, testimony: &Testimony, shard: &ShardPort<'_>) -> bool {
        // The log may have grown past the testimony since, so compare it with the most that this peer can have been told.
        let told_at_most = match self.log.absent.get(&node.0) {
            Some(absence) => absence.since,
            None if self.testified.contains(&node) => self.position(shard.io.storage.wal.durable_sequence()),
            None => self.start,
        };
        let remembered = testimony.remembered;
        self.testified_generation = self.testified_generation.max(remembered.unwrap_or_default().generation);
        let has_forgotten = rules::has_forgotten(told_at_most, remembered);
        self.log.is_older_copy |= has_forgotten;
        has_forgotten
    }

    /// Notes that the link to `node` is up. While the shard `is_asking`, it still needs to know who was absent.
    pub(super) fn on_link(&mut self, node: NodeId, is_asking: bool, shard: &mut ShardPort<'_>) {
        self.testified.insert(node);
        if !is_asking && self.log.absent.remove(&node.0).is_some() {
            self.returned.insert(node);
        }
        shard.io.peers.withhold_position(node, self.returned.contains(&node));
        self.end_wait_if_over(shard);
    }

    /// Notes that the batch `sequence`, which has records, is durable. Returns whether to tell the peers at once.
    ///
    /// A leader sends nothing after its own flush. Under load the next message or tick tells its position, because a
    /// send for each flush would wake every follower twice in a round.
    pub(super) fn on_durable(&mut self, sequence: u64, tick: u64) -> bool {
        self.written = Some(sequence);
        std::mem::replace(&mut self.written_tick, tick) + 1 < tick
    }

    /// Begins a generation above all that the peers remember, because the log again holds all that the shard has promised.
    pub(super) fn on_promises_renewed(&mut self, shard: &ShardPort<'_>) {
        self.log.generation = self.log.generation.max(self.testified_generation).saturating_add(1);
        self.log.is_older_copy = false;
        self.log.absent.clear();
        self.is_log_saved = false;

        self.start = self.position(shard.io.storage.wal.durable_sequence());
        self.start_votes = votes(shard.groups);
        self.elected_in.clear();
    }

    /// The position that the peers may be told now.
    pub(super) fn position_to_tell(&self) -> Option<LogPosition> {
        self.written.filter(|_| self.is_log_saved).map(|sequence| self.position(sequence))
    }

    fn position(&self, sequence: u64) -> LogPosition {
        LogPosition { generation: self.log.generation, sequence }
    }

    /// Once per tick, before the log writes its note.
    pub(super) fn tick(&mut self, shard: &mut ShardPort<'_>) {
        self.memory.store(shard.settings.topology.removed(), &mut shard.io.storage.wal);

        // A machine may boot without its network, so the timeout counts only from the first link.
        if let Some(ticks) = &mut self.waited_ticks
            && !self.testified.is_empty()
        {
            *ticks += 1;
        }
        self.end_wait_if_over(shard);

        // The wait of a start holds snapshots back by itself.
        if !self.is_waiting() {
            self.snapshots.tick(shard);
        }

        self.note_absent_peers(shard);
    }

    fn end_wait_if_over(&mut self, shard: &ShardPort<'_>) {
        let have_all_testified = shard.io.peers.nodes().all(|node| self.testified.contains(&node));

        // A majority must be able to serve without the peers that are away.
        let timeout_ticks = shard.settings.consensus.election_ticks_min;
        self.waited_ticks.take_if(|ticks| have_all_testified || *ticks >= timeout_ticks);
    }

    /// Records the peers that have not testified since the start, once the log has grown.
    fn note_absent_peers(&mut self, shard: &ShardPort<'_>) {
        if shard.io.storage.wal.durable_sequence() == self.start.sequence {
            return;
        }

        let mut absent = shard.io.peers.nodes().filter(|node| !self.testified.contains(node)).peekable();
        if absent.peek().is_none() {
            return;
        }

        let mut has_voted = false;
        for replica in shard.groups.iter().filter(|replica| has_new_vote(replica, &self.start_votes)) {
            has_voted = true;

            let core = replica.core();
            let has_committed = core.term_at(core.commit_index()) == Some(core.term());
            if has_committed && core.leader() == core.hard_state().voted_for {
                self.elected_in.insert(replica.id().0);
            }
        }

        for node in absent {
            let absence = self.log.absent.entry(node.0).or_insert(Absence { since: self.start, has_voted: false });
            absence.has_voted |= has_voted;
        }
        let removed = shard.settings.topology.removed();
        self.log.absent.retain(|node, _| removed.binary_search(node).is_err());
    }

    /// Puts this shard's part into the node's `record`, and learns whether that part is on the disk: `is_saved`
    /// says so of the whole record.
    ///
    /// A new log is left out until it `has_replaced` the damaged one, because a restart would discard it.
    pub(super) fn exchange(
        &mut self,
        record: &mut PromiseRecord,
        is_saved: bool,
        has_replaced: bool,
        shard: &mut ShardPort<'_>,
    ) {
        let settings = shard.settings;
        let is_published =
            self.published.as_ref().is_some_and(|(log, conflicts)| *log == self.log && *conflicts == self.conflicts);
        if is_published {
            if is_saved {
                self.is_log_saved = true;
                self.saved_conflicts.clone_from(&self.conflicts);
                for node in std::mem::take(&mut self.returned) {
                    shard.io.peers.withhold_position(node, false);
                }
            }
            return;
        }

        self.conflicts.write_into(record, settings);
        if has_replaced {
            record.logs.insert(settings.shard, self.log.clone());
            self.published = Some((self.log.clone(), self.conflicts.clone()));
        }
    }
}

/// The term and the vote of each replica, in the order of their groups.
fn votes(groups: &Groups) -> Vec<(u32, HardState)> {
    groups.iter().map(|replica| (replica.id().0, replica.core().hard_state())).collect()
}

fn has_new_vote(replica: &Group, earlier: &[(u32, HardState)]) -> bool {
    let state = replica.core().hard_state();
    let found = earlier.binary_search_by_key(&replica.id().0, |(group, _)| *group);
    state.voted_for.is_some() && !found.is_ok_and(|at| earlier[at].1 == state)
}
