//! The safety rules of the log, one function each. `planted.rs` breaks them for the simulator.

use crate::disk::{DiskError, Done, FileNumber, OpenStep};
use crate::format::batch::BatchHeader;
use crate::format::record::{Beginning, HardState, RecordKind, SnapshotMark};

/// Marks a batch as flushed if its write succeeded, and otherwise poisons the WAL. No error is ignored: after a failed
/// flush nobody knows what the file holds (Rebello 2020).
#[inline]
pub(crate) fn finish_flush(write: Result<Done, DiskError>, flushed: &mut bool, poison: &mut Option<DiskError>) {
    match write {
        Ok(_) => *flushed = true,
        Err(error) => _ = poison.get_or_insert(error),
    }
}

/// Whether a failed write may be repeated, which is so only if the disk was full.
///
/// Even an overwrite can need space: on XFS and btrfs, a file may share its blocks with a copy. A direct write that
/// found no space has dropped nothing from a cache, so it is safe to repeat as a whole.
#[inline]
pub(crate) fn may_write_again(error: &DiskError) -> bool {
    *error == DiskError::NoSpace
}

/// Batches become durable in sequence order, each by its own flush. `flushed` says for the pending batches, oldest
/// first, whether their flush has finished.
#[inline]
pub(crate) fn oldest_is_durable(mut flushed: impl Iterator<Item = bool>) -> bool {
    flushed.next() == Some(true)
}

/// Every segment file is locked before it is read: a write of a killed process may still be in flight (tigerbeetle #2578).
#[inline]
pub(crate) fn locks_before_reading(file_count: u32) -> impl Iterator<Item = OpenStep> {
    (0..file_count).map(FileNumber).map(OpenStep::Lock)
}

/// Every segment file and the directory are flushed before they are read, because recovery treats what it reads as durable.
#[inline]
pub(crate) fn flushes_before_reading(file_count: u32) -> impl Iterator<Item = OpenStep> {
    (0..file_count).map(FileNumber).map(OpenStep::Flush).chain([OpenStep::FlushDirectory])
}

/// All batches of a segment carry its id. A batch with another id is left over from an earlier use of the file.
#[inline]
pub(crate) fn is_in_same_segment(batch: &BatchHeader, previous: &BatchHeader) -> bool {
    batch.segment_id == previous.segment_id
}

/// A batch continues the log only if it has the next sequence and names the checksum of the header before it.
#[inline]
pub(crate) fn continues_chain(batch: &BatchHeader, previous: &BatchHeader) -> bool {
    batch.sequence == previous.sequence + 1 && batch.previous_crc == previous.header_crc
}

/// A log that ends before a batch that some header calls durable is corrupt, not torn (Alagappan 2018).
#[inline]
pub(crate) fn is_corruption(last_intact_sequence: u64, durable_sequence: u64) -> bool {
    durable_sequence > last_intact_sequence
}

/// The highest batch that is known to have been durable, from the batch headers or from `wal.reach` (the note). Damage
/// that erases the end of a log also erases the headers that would reveal it, but the note is outside the segments.
#[inline]
pub(crate) fn known_durable(by_headers: u64, by_note: u64) -> u64 {
    by_headers.max(by_note)
}

/// Recovery replays every record that holds state of a group. Terms and votes are such state just as entries are (Raft
/// figure 2). Seals and padding only shape the log.
#[inline]
pub(crate) fn is_replayed(kind: RecordKind) -> bool {
    !matches!(kind, RecordKind::Seal | RecordKind::Pad)
}

/// A snapshot file stays while a mark names it. Until the newest mark is durable all files stay: a crash could bring back
/// an older mark.
#[inline]
pub(crate) fn snapshot_is_needed(index: u64, marks: &[SnapshotMark], marks_are_durable: bool) -> bool {
    !marks_are_durable || marks.iter().any(|mark| mark.index == index)
}

/// The state that a replica has in a log besides its entries and snapshot marks.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ReplicaState {
    Beginning(Beginning),
    HardState(HardState),
}

/// The state that is carried from a replica's old log into its new one, in the order of writing. The new log keeps the
/// beginning with its term and index (the *floor*), because earlier logs of the replica may have acknowledged entries
/// up to there (thesis 4.2.1). The new log also keeps the vote, or the replica could vote twice in a term (Raft figure
/// 2).
#[inline]
pub(crate) fn carried_state(
    beginning: Option<Beginning>,
    hard_state: Option<HardState>,
) -> impl Iterator<Item = ReplicaState> {
    beginning.map(ReplicaState::Beginning).into_iter().chain(hard_state.map(ReplicaState::HardState))
}

/// A new log gets every entry after the snapshot that it begins with, which ends at `covered_index`. That includes the
/// entries from `_first_uncommitted` on: they may be committed, with this replica in the majority (Raft 5.4).
#[inline]
pub(crate) fn is_entry_carried(index: u64, covered_index: u64, _first_uncommitted: u64) -> bool {
    index > covered_index
}
