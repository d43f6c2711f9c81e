//! From what recovery found in the WAL to a shard that can take events.
//!
//! Invariants: everything in the recovered log is durable, so a core starts with all of it; a replica comes back as a
//! follower; nothing is applied before a leader says what is committed, the entries are then read back from the WAL.

use std::collections::BTreeMap;

use ringraft_raft::{
    ConfigError, EntryId, EntryMeta, GroupId, HardState, Index, LogTerms, Membership, Memberships, NodeId, RaftCore,
    Term,
};
use ringraft_wal::{Beginning, Disk, Recovered, RecoveredGroup, ValidConfig as ValidWalConfig, Wal, record};

use super::groups::Groups;
use super::rules;
use super::{ConfigurationError, Shard, ShardSettings};
use crate::group::membership::encode::{self, membership_of};
use crate::group::{Group, GroupSettings};
use crate::snapshot::Loaded;
use crate::state_machine::StateMachine;

impl<D: Disk> Shard<D> {
    /// A shard over what recovery found.
    ///
    /// `loaded` holds what was loaded from the snapshots of groups that have one, see [`Loaded`].
    ///
    /// # Errors
    /// The consensus settings are out of their bounds, or an entry brings no configuration that can be read.
    pub fn restore(
        settings: ShardSettings,
        wal_config: ValidWalConfig,
        recovered: Recovered,
        mut loaded: BTreeMap<u32, Loaded>,
        mut disk: D,
    ) -> Result<Self, RestoreError> {
        let mut groups = Groups::new(settings.shard, settings.shards, settings.groups);
        let empty = RecoveredGroup::default();
        for group in groups.ids() {
            let found = recovered.groups.get(&group.0).unwrap_or(&empty);
            if !is_held(settings.initial.get(group.0 as usize), settings.node, found) {
                continue;
            }
            let files = recovered.snapshots.iter().filter(|file| file.name.group == group.0);
            let files = files.map(|file| file.name.index).collect();
            groups.insert(make_group(&settings, group, found, loaded.remove(&group.0), files)?);
        }
        let files: Vec<_> = recovered.snapshots.iter().map(|file| file.name).collect();
        let wal = Wal::new(wal_config, recovered, &mut disk);
        let mut shard = Self::new(settings, groups, wal, disk);
        shard.note_leftovers(files.into_iter());
        Ok(shard)
    }
}

/// Why what recovery found makes no shard.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    /// The consensus settings are out of their bounds.
    #[error(transparent)]
    Settings(#[from] ConfigError),
    /// An entry brings what this program does not know as a configuration.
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

/// Whether a node holds a replica of a group: the log says, or `initial`, the members when the cluster was made.
pub(crate) fn is_held(initial: Option<&Membership>, node: NodeId, found: &RecoveredGroup) -> bool {
    let is_founder = initial.is_some_and(|members| members.contains(node));
    let is_there = is_founder || !found.entries.is_empty() || !found.marks.is_empty();
    found.beginning.map_or(is_there, |beginning| beginning.held)
}

/// A replica over what recovery found of it.
pub(super) fn make_group(
    settings: &ShardSettings,
    group: GroupId,
    found: &RecoveredGroup,
    loaded: Option<Loaded>,
    snapshot_files: Vec<Index>,
) -> Result<Group, RestoreError> {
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
    rules::restore_vote_floor(&mut core, floor(found.beginning));
    if hard_state.current_term > 0 {
        core.restarted();
    }
    let settings = GroupSettings {
        incarnation: settings.incarnation,
        limits: settings.limits,
        entry_bytes_max: settings.entry_bytes_max,
        recent_bytes: settings.watches.bytes_of_group(settings.groups, settings.shards),
        live: &settings.live,
    };
    Ok(Group::new(group, core, machine, snapshot_files, &settings))
}

/// The members at the very beginning of a log: those of the brand-new group, unless this replica was made later.
pub(crate) fn first_members(initial: Option<&Membership>, found: &RecoveredGroup) -> Membership {
    let is_first = found.beginning.is_none_or(|beginning| beginning.is_first);
    initial.filter(|_| is_first).cloned().unwrap_or_else(|| Membership::new(Vec::new()))
}

/// The recovered hard state; a log may reach into a newer term than it when the crash came between the two records of
/// one turn, the term then counts and no vote of it was given away.
fn hard_state(found: &RecoveredGroup, last_term: Term) -> HardState {
    let stored = found.hard_state.map_or_else(HardState::default, rules::restore_hard_state);
    if last_term > stored.current_term {
        return HardState { current_term: last_term, voted_for: None };
    }
    stored
}

/// Up to where the earlier logs of a replica may have been acknowledged.
pub(crate) fn floor(beginning: Option<Beginning>) -> EntryId {
    beginning.map_or(EntryId::ZERO, |before| EntryId { term: before.term, index: before.index })
}
