//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};

pub(crate) use self::sound::ReplicaState;
use crate::disk::{DiskError, Done, OpenStep};
use crate::format::batch::BatchHeader;
use crate::format::record::{Beginning, HardState, RecordKind, SnapshotMark};

pub(crate) fn finish_flush(write: Result<Done, DiskError>, flushed: &mut bool, poison: &mut Option<DiskError>) {
    if is_active(Mutant::FlushErrorIgnored) {
        *flushed = true;
    } else {
        sound::finish_flush(write, flushed, poison);
    }
}

pub(crate) fn may_write_again(error: &DiskError) -> bool {
    !is_active(Mutant::FullWriteStops) && sound::may_write_again(error)
}

pub(crate) fn oldest_is_durable(mut flushed: impl Iterator<Item = bool>) -> bool {
    if is_active(Mutant::DurableOutOfOrder) { flushed.any(|done| done) } else { sound::oldest_is_durable(flushed) }
}

pub(crate) fn locks_before_reading(file_count: u32) -> impl Iterator<Item = OpenStep> {
    sound::locks_before_reading(file_count).filter(|_| !is_active(Mutant::LateWritesIgnored))
}

pub(crate) fn flushes_before_reading(file_count: u32) -> impl Iterator<Item = OpenStep> {
    sound::flushes_before_reading(file_count).filter(|_| !is_active(Mutant::ReadTakenForFlushed))
}

pub(crate) fn is_in_same_segment(batch: &BatchHeader, previous: &BatchHeader) -> bool {
    is_active(Mutant::StaleBatchAccepted) || sound::is_in_same_segment(batch, previous)
}

pub(crate) fn continues_chain(batch: &BatchHeader, previous: &BatchHeader) -> bool {
    is_active(Mutant::StaleBatchAccepted) || sound::continues_chain(batch, previous)
}

pub(crate) fn is_corruption(last_intact_sequence: u64, durable_sequence: u64) -> bool {
    !is_active(Mutant::CorruptionTakenForTorn) && sound::is_corruption(last_intact_sequence, durable_sequence)
}

pub(crate) fn known_durable(by_headers: u64, by_note: u64) -> u64 {
    sound::known_durable(by_headers, if is_active(Mutant::ReachIgnored) { 0 } else { by_note })
}

pub(crate) fn is_replayed(kind: RecordKind) -> bool {
    !(is_active(Mutant::HardStateDropped) && kind == RecordKind::HardState) && sound::is_replayed(kind)
}

pub(crate) fn snapshot_is_needed(index: u64, marks: &[SnapshotMark], marks_are_durable: bool) -> bool {
    if is_active(Mutant::OlderSnapshotRemovedEarly) {
        return marks.last().is_some_and(|mark| mark.index == index);
    }
    sound::snapshot_is_needed(index, marks, marks_are_durable)
}

pub(crate) fn carried_state(
    mut beginning: Option<Beginning>,
    mut hard_state: Option<HardState>,
) -> impl Iterator<Item = ReplicaState> {
    if is_active(Mutant::ReshardingLosesFloor) {
        beginning = beginning.map(|beginning| Beginning { term: 0, index: 0, ..beginning });
    }
    if is_active(Mutant::ReshardingLosesVote) {
        hard_state = hard_state.map(|state| HardState { voted_for: None, ..state });
    }
    sound::carried_state(beginning, hard_state)
}

pub(crate) fn is_entry_carried(index: u64, covered_index: u64, first_uncommitted: u64) -> bool {
    !(is_active(Mutant::ReshardingLosesTail) && index >= first_uncommitted)
        && sound::is_entry_carried(index, covered_index, first_uncommitted)
}
