//! Builds one replica from what the WAL holds of it.

use ringraft_raft::{
    ConfigError, EntryId, EntryMeta, GroupId, HardState, Index, LogTerms, Membership, Memberships, NodeId, RaftCore,
    Role, Term,
};
use ringraft_wal::{Beginning, RecoveredGroup, record};

use crate::group::membership::encode::{self, ConfigurationError, membership_of};
use crate::group::{Group, GroupSettings};
use crate::shard::rules;
use crate::shard::settings::ShardSettings;
use crate::snapshot::Loaded;
use crate::state_machine::StateMachine;

/// Why a shard cannot be built from the recovered state.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    /// The consensus settings are out of their bounds.
    #[error(transparent)]
    Settings(#[from] ConfigError),
    /// An entry's configuration cannot be decoded.
    #[error("entry {index} of group {group} holds a configuration that cannot be read: {error}; replace this replica")]
    Configuration {
        /// The group.
        group: u32,
        /// The entry.
        index: Index,
        /// What is wrong with it.
        error: ConfigurationError,
    },
}

/// Whether a node holds a replica of a group, according to the log, or else to the group's `initial` members.
pub(crate) fn is_held(initial: Option<&Membership>, node: NodeId, found: &RecoveredGroup) -> bool {
    let is_founder = initial.is_some_and(|members| members.contains(node));
    let is_there = is_founder || !found.entries.is_empty() || !found.marks.is_empty();
    found.beginning.map_or(is_there, |beginning| beginning.held)
}

/// Builds a replica from its recovered state.
pub(in crate::shard) fn make_group(
    settings: &ShardSettings,
    group: GroupId,
    found: &RecoveredGroup,
    loaded: Option<Loaded>,
    snapshot_files: Vec<Index>,
) -> Result<Group, RestoreError> {
    let is_own_snapshot = loaded.as_ref().is_some_and(|loaded| loaded.head.source == settings.node);
    let (machine, base_members) = match loaded {
        Some(loaded) => (loaded.machine, membership_of(&loaded.head.members)),
        None => {
            let initial = settings.initial.get(group.0 as usize);
            (StateMachine::new(group, settings.limits), first_members(initial, found))
        }
    };
    let base = machine.last_applied_id();
    let mut log = LogTerms::after(base);
    for entry in found.entries.iter().filter(|entry| entry.index > base.index) {
        let length = record::padded_length(entry.length as usize - record::HEADER_BYTES) as u32;
        log.push(EntryMeta { term: entry.term, length });
    }
    let mut memberships = Memberships::new(base_members);
    for (index, payload) in found.memberships.iter().filter(|(index, _)| *index > base.index) {
        let failed = |error| RestoreError::Configuration { group: group.0, index: *index, error };
        memberships.push(*index, encode::decode(payload).map_err(failed)?);
    }
    let hard_state = hard_state(found, log.last().term);
    let mut core = RaftCore::new(settings.core(group).validate()?, memberships, hard_state, log);
    rules::load_vote_floor(&mut core, floor(found.beginning));
    core.order_succession(settings.shard % 2 == 1); // so that two nodes share the shards of a dead one
    if hard_state.current_term > 0 {
        core.restarted();
    }
    debug_assert!(core.role() == Role::Follower, "a replica restarts as a follower");
    // `held` is the index up to which the state is known to have fitted into memory before this start. It is unknown
    // for a leader's snapshot, which may never have been loaded, and for an older snapshot, which was not in memory
    // together with the current states of the other groups.
    let is_newest = found.continued_marks().next().is_none_or(|mark| mark.index == base.index);
    let was_held = is_newest && (is_own_snapshot || found.committed_index() > base.index);
    let held = if was_held { found.committed_index().max(base.index) } else { 0 };
    let settings = GroupSettings {
        incarnation: settings.incarnation,
        limits: settings.limits,
        entry_bytes_max: settings.entry_bytes_max,
        recent_bytes: settings.watches.bytes_of_group(settings.groups, settings.shards),
        live: &settings.live,
        held_before: held,
    };
    let mut replica = Group::new(group, core, machine, snapshot_files, &settings);
    replica.replication.committed_before = found.committed_index();
    Ok(replica)
}

/// The members at the start of a log: the group's initial members, or none if this replica was created later.
pub(crate) fn first_members(initial: Option<&Membership>, found: &RecoveredGroup) -> Membership {
    let is_first = found.beginning.is_none_or(|beginning| beginning.is_first);
    initial.filter(|_| is_first).cloned().unwrap_or_else(|| Membership::new(Vec::new()))
}

/// The recovered hard state. The log can have a newer term if the crash came between two records of one turn. That term
/// then applies, and no vote was granted in it.
fn hard_state(found: &RecoveredGroup, last_term: Term) -> HardState {
    let stored = found.hard_state.map_or_else(HardState::default, rules::load_hard_state);
    if last_term > stored.current_term {
        return HardState { current_term: last_term, voted_for: None };
    }
    stored
}

/// The last entry that earlier logs of this replica may have acknowledged.
pub(crate) fn floor(beginning: Option<Beginning>) -> EntryId {
    beginning.map_or(EntryId::ZERO, |before| EntryId { term: before.term, index: before.index })
}
