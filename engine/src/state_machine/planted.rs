//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};
use ringraft_net::wire::ArchivedRequest;
use ringraft_raft::EntryId;

use crate::state_machine::commands::{Keyspace, Once};
use crate::state_machine::session::Sessions;
use crate::state_machine::store::Store;
use crate::state_machine::{LoadProblem, SnapshotHead, StateMachine};

pub(super) fn session_of(request: &ArchivedRequest) -> Option<u64> {
    if is_active(Mutant::RetryAppliedTwice) { None } else { sound::session_of(request) }
}

pub(super) fn answer_of_repeated_write(once: Option<&Once<'_>>, keys: &Keyspace<'_>) -> Option<Vec<u8>> {
    if is_active(Mutant::NamedDoneAgain) { None } else { sound::answer_of_repeated_write(once, keys) }
}

pub(super) fn head_of_new_snapshot(machine: &StateMachine) -> SnapshotHead {
    let mut head = sound::head_of_new_snapshot(machine);
    if is_active(Mutant::SnapshotOneAhead) {
        head.last.index += 1;
    }
    head
}

pub(super) fn restore_state(
    empty: StateMachine,
    last_applied: EntryId,
    store: Store,
    sessions: Sessions,
) -> StateMachine {
    if is_active(Mutant::SessionsNotInSnapshot) {
        StateMachine { last_applied, store, ..empty }
    } else {
        sound::restore_state(empty, last_applied, store, sessions)
    }
}

pub(super) fn check_loaded_state(machine: &StateMachine, head: &SnapshotHead) -> Result<(), LoadProblem> {
    // This check would find these two bugs before a checker can.
    if is_active(Mutant::SessionsNotInSnapshot) || is_active(Mutant::SnapshotWithoutPreImages) {
        return Ok(());
    }
    sound::check_loaded_state(machine, head)
}

impl StateMachine {
    /// Moves past an entry without applying it. `group/planted.rs` needs it for a bug.
    pub(crate) fn pass_over(&mut self, index: u64) {
        self.last_applied.index = index;
    }
}
