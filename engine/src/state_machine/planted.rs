//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use std::collections::BTreeMap;

use ringraft_mutants::{Mutant, is_active};
use ringraft_net::redis::commands::Verb;
use ringraft_net::wire::{ArchivedRequest, Operation};

use crate::state_machine::commands::{CommandRules, Keyspace, Once};
use crate::state_machine::session::Sessions;
use crate::state_machine::store::Store;
use crate::state_machine::{LoadProblem, SnapshotHead, StateMachine};

pub(super) fn session_of(request: &ArchivedRequest) -> Option<u64> {
    if is_active(Mutant::RetryAppliedTwice) { None } else { sound::session_of(request) }
}

pub(super) fn answer_of_repeated_write(once: Option<&Once<'_>>, keys: &Keyspace<'_>) -> Option<Vec<u8>> {
    if is_active(Mutant::NamedDoneAgain) { None } else { sound::answer_of_repeated_write(once, keys) }
}

pub(super) fn is_refused_whole(rules: CommandRules, command_count: usize) -> bool {
    !is_active(Mutant::HalfTransaction) && sound::is_refused_whole(rules, command_count)
}

pub(super) fn request_of_scripts(seen: BTreeMap<Vec<u8>, u64>, writes: Vec<Operation>) -> Vec<Operation> {
    sound::request_of_scripts(if is_active(Mutant::ScriptUnchecked) { BTreeMap::new() } else { seen }, writes)
}

pub(super) fn draws_members(verb: Verb) -> bool {
    !is_active(Mutant::ScriptDrawsAgain) && sound::draws_members(verb)
}

pub(super) fn begin_snapshot(machine: &mut StateMachine) -> SnapshotHead {
    let mut head = sound::begin_snapshot(machine);
    if is_active(Mutant::SnapshotOneAhead) {
        head.last.index += 1;
    }
    head
}

pub(super) fn load_state(
    empty: StateMachine,
    head: &SnapshotHead,
    store: Store,
    sessions: Sessions,
) -> Result<StateMachine, LoadProblem> {
    // Both bugs skip the comparison with the head, which would find them before a checker can.
    if is_active(Mutant::SessionsNotInSnapshot) {
        return Ok(StateMachine { last_applied: head.last, store, ..empty });
    }
    if is_active(Mutant::SnapshotWithoutPreImages) {
        return Ok(StateMachine { last_applied: head.last, store, sessions, ..empty });
    }
    sound::load_state(empty, head, store, sessions)
}

impl StateMachine {
    /// Moves past an entry without applying it. `group/planted.rs` needs it for a bug.
    pub(crate) fn pass_over(&mut self, index: u64) {
        self.last_applied.index = index;
    }
}
