//! The snapshots of one replica: when one is taken, what the disk holds, and who is sent or receives one.
//!
//! ```text
//!   take:     due -> slices of the state -> chunks -> part file -> finished -> mark in the log -> durable
//!                                                   then: compact up to the snapshot before, remove older files
//!   send:     Ready::snapshots -> newest finished file, chunk by chunk, each answered
//!   read:     a finished file, piece by piece, to an operator who makes a backup
//!   receive:  chunks -> part file and a state machine in the making -> finished -> installed
//! ```
//! Invariants: of a replica one snapshot is taken at a time, one received; writes go on meanwhile; the log is compacted
//! only up to what the second newest durable snapshot covers, so that a damaged newest one leaves a way back, and behind
//! what members need who go on from it; a failed snapshot costs only itself and is tried again after a pause.
//! How much goes to disk and network is bounded per tick for all groups of a shard, by [`Budget`].

mod ask;
mod compact;
mod read;
mod receive;
mod send;
mod take;

use ringraft_raft::mutants::{Mutant, is_active};
use ringraft_raft::{EntryId, GroupId};
use ringraft_wal::{Disk, SnapshotDone, SnapshotName};

use self::ask::Waiting;
use self::read::Reader;
use self::receive::Receiving;
use self::send::Sending;
use self::take::Taking;
use super::Group;
use crate::metrics::counters::Counters;
use crate::ports::io::Io;
use crate::ports::settings::SnapshotSettings;
use crate::snapshot::Expected;

/// The snapshots of a group.
#[derive(Debug)]
pub(crate) struct Snapshots {
    settings: SnapshotSettings,
    limits_digest: u64,
    taking: Option<Taking>,
    sending: Vec<Sending>,
    receiving: Option<Receiving>,
    installing: Option<Installing>,
    /// Indexes of the finished files, oldest first.
    files: Vec<u64>,
    /// Marked ones that could not be sent.
    damaged: Vec<u64>,
    /// Entries and their bytes applied since the last snapshot.
    log_entries: u64,
    log_bytes: u64,
    /// Somebody asked for one.
    wanted: bool,
    /// Operators who did.
    waiting: Vec<Waiting>,
    readers: Vec<Reader>,
    /// Ticks until the next attempt, after a failed one.
    pause_ticks: u32,
    /// More of the log is covered than was compacted: members go on from it.
    kept_for_members: Option<u64>,
}

/// A snapshot took the place of the log; the mark that says so is on its way to the disk.
#[derive(Clone, Copy, Debug)]
struct Installing {
    /// The last entry of the snapshot.
    index: u64,
    /// The last entry of the old log that is durable.
    durable_index: u64,
}

/// Ticks between two attempts.
const PAUSE_TICKS: u32 = 40;

impl Snapshots {
    /// Other settings from now on; what is under way goes on as it began.
    pub(crate) fn set_settings(&mut self, settings: SnapshotSettings) {
        self.settings = settings;
    }

    pub(crate) fn new(settings: SnapshotSettings, limits_digest: u64, mut files: Vec<u64>) -> Self {
        files.sort_unstable();
        Self {
            settings,
            limits_digest,
            taking: None,
            sending: Vec::new(),
            receiving: None,
            installing: None,
            files,
            damaged: Vec::new(),
            log_entries: 0,
            log_bytes: 0,
            wanted: false,
            waiting: Vec::new(),
            readers: Vec::new(),
            pause_ticks: 0,
            kept_for_members: None,
        }
    }

    /// An entry was applied.
    pub(crate) fn note_applied(&mut self, bytes: usize) {
        self.log_entries += 1;
        self.log_bytes += bytes as u64;
    }

    /// What is under way, as metrics show it: 0 nothing, 1 takes one, 2 sends, 3 receives, 4 installs.
    pub(crate) fn state(&self) -> u64 {
        let under_way =
            [self.taking.is_some(), !self.sending.is_empty(), self.receiving.is_some(), self.installing.is_some()];
        under_way.iter().rposition(|state| *state).map_or(0, |place| place as u64 + 1)
    }

    /// Whether a turn may have something to do.
    pub(crate) fn want_turn(&self) -> bool {
        self.taking.is_some() || !self.sending.is_empty() || self.readers.iter().any(Reader::waits)
    }

    fn is_due(&self, state_bytes: u64) -> bool {
        let settings = &self.settings;
        let worth = settings.log_bytes.max(state_bytes.saturating_mul(u64::from(settings.state_percent)) / 100);
        self.wanted || self.log_bytes >= worth || self.log_entries >= settings.log_entries
    }

    /// What is applied from here on counts for the next one.
    fn begin_count(&mut self) {
        (self.log_entries, self.log_bytes, self.wanted) = (0, 0, false);
    }

    fn note_failure(&mut self, counters: &mut Counters) {
        counters.snapshots_failed += 1;
        self.pause_ticks = PAUSE_TICKS;
    }

    fn expected(&self, group: GroupId) -> Expected {
        Expected { group, identity: self.settings.identity, limits_digest: self.limits_digest }
    }
}

impl Group {
    /// Highest entry known to be on this disk: of the old log, while the mark of a snapshot that took its place is on its
    /// way.
    pub(super) fn durable_index(&self) -> u64 {
        self.snapshots.installing.map_or_else(|| self.core.durable_index(), |installing| installing.durable_index)
    }

    /// An entry is durable, or a snapshot up to it; the core knows nothing of those of an old log any more.
    pub(super) fn note_durable(&mut self, index: u64) {
        if let Some(installing) = &mut self.snapshots.installing {
            installing.durable_index = installing.durable_index.max(index.min(installing.index - 1));
        }
    }

    /// The newest durable snapshot's index, 0 without one.
    pub(crate) fn snapshot_index<D: Disk>(&self, io: &Io<D>) -> u64 {
        io.wal.snapshot_marks(self.id.0).last().map_or(0, |mark| mark.index)
    }

    /// A tick: what is due begins, what waits for too long ends, old files go.
    pub(super) fn tick_snapshots<D: Disk>(&mut self, io: &mut Io<D>) {
        self.snapshots.pause_ticks = self.snapshots.pause_ticks.saturating_sub(1);
        self.give_up_streams(io);
        self.install_received(io);
        self.tick_requesters(io);
        self.tick_readers(io);
        self.remove_old_snapshots(io);
        self.compact_kept(io);
        if self.snapshots.pause_ticks == 0 && self.snapshots.is_due(self.machine.bytes()) {
            self.begin_taking(io);
        }
    }

    /// Whether the next tick would find nothing to do, if nothing happens until then.
    pub(super) fn are_snapshots_at_rest<D: Disk>(&self, io: &Io<D>) -> bool {
        let snapshots = &self.snapshots;
        let under_way = snapshots.want_turn() || snapshots.receiving.is_some() || snapshots.installing.is_some();
        let counted = snapshots.pause_ticks > 0
            || !snapshots.waiting.is_empty()
            || !snapshots.readers.is_empty()
            || snapshots.kept_for_members.is_some();
        !under_way && !counted && !snapshots.is_due(self.machine.bytes()) && self.old_snapshots(io).next().is_none()
    }

    /// Goes on with what the budget of this tick admits.
    pub(crate) fn continue_snapshots<D: Disk>(&mut self, io: &mut Io<D>) {
        self.continue_taking(io);
        self.continue_sending(io);
        self.continue_reading(io);
    }

    /// An operation on a snapshot file ended.
    pub(crate) fn on_snapshot_done<D: Disk>(&mut self, done: &SnapshotDone<D::Buffer>, io: &mut Io<D>) {
        self.taken_step(done, io);
        self.sent_step(done, io);
        self.read_step(done, io);
        self.received_step(done, io);
    }

    /// The log's front goes as far as the second newest durable snapshot covers it.
    pub(super) fn on_snapshot_durable<D: Disk>(&mut self, index: u64, io: &mut Io<D>) {
        self.snapshots.installing.take_if(|installing| installing.index <= index);
        self.note_durable(index); // of a snapshot that another one has overtaken
        if self.snapshots.taking.take_if(|taking| taking.is_marked(index)).is_some() {
            io.counters.snapshots_taken += 1;
            io.snapshots.taking = None;
        }
        self.compact_covered(io);
    }

    /// The places of files that no mark names any more.
    fn old_snapshots<'a, D: Disk>(&'a self, io: &'a Io<D>) -> impl Iterator<Item = usize> + 'a {
        let marks = io.wal.snapshot_marks(self.id.0);
        let kept =
            if is_active(Mutant::OlderSnapshotRemovedEarly) { &marks[marks.len().saturating_sub(1)..] } else { marks };
        let is_old = |index: u64| kept.iter().all(|mark| mark.index != index);
        self.snapshots.files.iter().enumerate().filter(move |(_, index)| is_old(**index)).map(|(place, _)| place)
    }

    /// Removes files that no mark names any more.
    fn remove_old_snapshots<D: Disk>(&mut self, io: &mut Io<D>) {
        let is_in_use = |index: u64| {
            self.snapshots.sending.iter().any(|sending| sending.index() == index)
                || self.snapshots.readers.iter().any(|reader| reader.index() == index)
                || self.snapshots.taking.as_ref().is_some_and(|taking| taking.name().index == index)
                || self.snapshots.receiving.as_ref().is_some_and(|receiving| receiving.name().index == index)
        };
        let free = self.old_snapshots(io).find(|place| !is_in_use(self.snapshots.files[*place]));
        let Some(place) = free else { return };
        let name = SnapshotName { group: self.id.0, index: self.snapshots.files[place] };
        // What cannot go now, for another operation on it or a mark under way, goes at a later tick.
        if io.wal.remove_snapshot(name, false, &mut io.disk).is_ok() {
            self.snapshots.files.remove(place);
        }
    }

    /// What is not a member any more is sent nothing.
    pub(super) fn stop_sending_to_strangers<D: Disk>(&mut self, io: &mut Io<D>) {
        let (membership, before) = (self.core.membership(), self.snapshots.sending.len());
        self.snapshots.sending.retain(|sending| membership.contains(sending.to));
        io.snapshots.streams -= before - self.snapshots.sending.len();
    }

    /// The replica is given up: nothing of its snapshots goes on. Returns the indexes of the finished ones.
    pub(super) fn close_snapshots<D: Disk>(&mut self, io: &mut Io<D>) -> Vec<u64> {
        self.stop_sending(None, io);
        self.close_requesters(io);
        self.close_readers(io);
        self.give_up_taking(io);
        self.drop_received(io);
        std::mem::take(&mut self.snapshots.files)
    }

    /// Leadership or a link is gone: nothing is sent any more, to anybody or to `peer`.
    pub(super) fn stop_sending<D: Disk>(&mut self, peer: Option<ringraft_raft::NodeId>, io: &mut Io<D>) {
        let before = self.snapshots.sending.len();
        self.snapshots.sending.retain(|sending| peer.is_some_and(|peer| sending.to != peer));
        io.snapshots.streams -= before - self.snapshots.sending.len();
    }
}

/// Where a log begins that a snapshot precedes.
pub(crate) fn base_of(mark: &ringraft_wal::record::SnapshotMark) -> EntryId {
    EntryId { term: mark.term, index: mark.index }
}
