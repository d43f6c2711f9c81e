//! The rules of requests and of snapshots, one function each. `planted.rs` breaks them for the simulator.

use std::collections::BTreeMap;

use ringraft_net::redis::commands::Verb;
use ringraft_net::wire::{ArchivedRequest, Operation};

use crate::state_machine::commands::{CommandRules, Keyspace, Once};
use crate::state_machine::session::Sessions;
use crate::state_machine::store::Store;
use crate::state_machine::{LoadProblem, SnapshotHead, StateMachine};

/// A request that names a session is looked up there, so that a retry takes effect only once (thesis 6.3).
#[inline]
pub(super) fn session_of(request: &ArchivedRequest) -> Option<u64> {
    let client = request.client.to_native();
    (client != 0).then_some(client)
}

/// A repeated write that is named with `ONCE` gets its first answer and has no effect.
#[inline]
pub(super) fn answer_of_repeated_write(once: Option<&Once<'_>>, keys: &Keyspace<'_>) -> Option<Vec<u8>> {
    keys.store.get(&once?.key).map(<[u8]>::to_vec)
}

/// If one of several commands reaches a limit, the commands before it are undone and those after it are skipped.
#[inline]
pub(super) fn is_refused_whole(rules: CommandRules, command_count: usize) -> bool {
    rules >= CommandRules::Whole && command_count > 1
}

/// The `writes` of scripts take effect only if every key that they have `seen` still has that version. Another write may
/// come between the run of a script and its entry.
pub(super) fn request_of_scripts(seen: BTreeMap<Vec<u8>, u64>, writes: Vec<Operation>) -> Vec<Operation> {
    let checks = seen.into_iter().map(|(key, version)| Operation::Check { key, version });
    checks.chain(writes).collect()
}

/// Whether a command removes members by chance. A script logs which ones it has drawn, because the same command would
/// draw others when it is applied.
pub(super) fn draws_members(verb: Verb) -> bool {
    verb == Verb::SPop
}

/// A snapshot copies sessions and keys as of one entry, and its head claims exactly that entry (etcd #13766).
#[inline]
pub(super) fn begin_snapshot(machine: &mut StateMachine) -> SnapshotHead {
    machine.sessions.begin_copy();
    machine.store.begin_copy();
    machine.snapshot_head()
}

/// A snapshot brings back the sessions as well as the keys (thesis 6.3). The state must then have the counts and the hash
/// that the head names.
#[inline]
pub(super) fn load_state(
    empty: StateMachine,
    head: &SnapshotHead,
    store: Store,
    sessions: Sessions,
) -> Result<StateMachine, LoadProblem> {
    let machine = StateMachine { last_applied: head.last, store, sessions, ..empty };
    let found = machine.snapshot_head();
    let counts = [("keys", found.key_count, head.key_count), ("sessions", found.session_count, head.session_count)];
    if let Some(&(what, found, expected)) = counts.iter().find(|(_, found, expected)| found != expected) {
        return Err(LoadProblem::Count { what, found, expected });
    }
    if found.state_hash != head.state_hash {
        return Err(LoadProblem::Hash { found: found.state_hash, expected: head.state_hash });
    }
    Ok(machine)
}
