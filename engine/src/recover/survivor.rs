//! Loads the replicas from a stopped node's directory, and applies their whole logs.
//!
//! Invariants: the log is read as at startup, so anything that a node would refuse counts as damage here too. Entries
//! are applied whether committed or not, because no quorum is left to decide. Opening a directory does not modify it. An
//! unreadable group does not affect the other groups.
//! This needs as much memory as the node did.

use std::collections::BTreeMap;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use ringraft_raft::{EntryId, GroupId, Membership, NodeId};
use ringraft_wal::inspect::{InspectError, Log};
use ringraft_wal::{LOST, Recovered, RecoveredGroup, SnapshotName, record};

use super::{DirectoryReport, MemberReport, RecoverError, RecoveryPlan, ReplicaReport, io_error};
use crate::config::NodeConfig;
use crate::data_dir::disk::OnDisk;
use crate::data_dir::layout::SECURED;
use crate::data_dir::{Carry, Layout};
use crate::group::membership::encode::{self, membership_of};
use crate::identity::{NodeIdentity, give_away, is_of_one_node};
use crate::repair::read_file;
use crate::shard::lifecycle::startup::{first_members, floor, is_held};
use crate::snapshot::{
    BackupHead, BackupPart, ChunkBytes, ChunkWriter, FileHead, FileLoader, SnapshotMembers, load_group,
};
use crate::state_machine::StateMachine;
use crate::topology::Topology;

/// Bytes per snapshot slice.
const SLICE_BYTES: usize = 1 << 20;

/// A surviving directory, locked until this value is dropped.
#[derive(Debug)]
pub struct Survivor {
    /// The report on the directory's content.
    pub report: DirectoryReport,
    directory: PathBuf,
    config: NodeConfig,
    states: BTreeMap<u32, StateMachine>,
    /// When its logs were last written, in seconds since 1970.
    written_s: Option<u64>,
    /// The factor of the newest topology that the node knew.
    replication_factor: u32,
    _identity: NodeIdentity,
}

impl Survivor {
    /// Reads the whole directory. `wal_directory` is needed if the log is outside the data directory.
    ///
    /// # Errors
    /// The directory holds no node, or an I/O error occurs. Damage to a shard's log goes into the report instead.
    pub fn open(data_directory: &Path, wal_directory: Option<&Path>) -> Result<Self, RecoverError> {
        let identity = NodeIdentity::of_survivor(data_directory)?;
        let identity = identity.ok_or_else(|| RecoverError::NoNode { path: data_directory.to_owned() })?;
        if let Some(path) = wal_directory
            && !is_of_one_node(data_directory, path)?
        {
            return Err(RecoverError::NoLog { path: path.to_owned() });
        }
        let layout = Layout::new(data_directory, wal_directory);
        if !layout.log(0).is_dir() {
            return Err(RecoverError::NoLog { path: layout.wal });
        }
        let shared = identity.shared();
        let damaged = |problem: String| RecoverError::File { path: data_directory.to_owned(), problem };
        let config = NodeConfig::of_shared(&shared).map_err(|error| damaged(error.to_string()))?;
        let founders = founders(&config, &shared).map_err(damaged)?;
        let topology = Topology::read_file(data_directory).map_err(|error| damaged(error.to_string()))?;
        let mut report = DirectoryReport {
            cluster_id: config.cluster_id.to_string(),
            groups: config.groups,
            node: identity.node(),
            instance: identity.instance().to_string(),
            ..DirectoryReport::default()
        };
        let known = topology.as_ref().unwrap_or(&founders);
        let addresses = |addresses: &[String]| if topology.is_some() { addresses.to_vec() } else { Vec::new() };
        let nodes = known.nodes().iter();
        report.members =
            nodes.map(|node| MemberReport { node: node.id.0, addresses: addresses(&node.addresses) }).collect();
        report.epoch = known.epoch();
        report.removed = known.removed().to_vec();
        let mut states = BTreeMap::new();
        let initial = if identity.joined() { Vec::new() } else { founders.memberships() };
        let mut written_s = None;
        for (shard, dir, groups) in logs(&layout, &config) {
            written_s = written_s.max(last_write_s(&dir));
            match Shard::read(&dir, &groups, &config, identity.node(), shard, &initial) {
                Ok(found) => {
                    report.damage.extend(found.damage);
                    report.replicas.extend(found.replicas);
                    states.extend(found.states);
                }
                Err(Problem::Refused(path, error)) => return Err(RecoverError::Io { path, error }),
                Err(Problem::Damage(problem)) => report.damage.push(format!("shard {shard}: {problem}")),
            }
        }
        report.replicas.sort_by_key(|replica| replica.group);
        let replication_factor = known.replication_factor();
        Ok(Self {
            report,
            directory: data_directory.to_owned(),
            config,
            states,
            written_s,
            replication_factor,
            _identity: identity,
        })
    }

    /// Writes a backup with the groups that the plan assigns to this node, and all other groups empty. No node can
    /// start from this directory afterwards. The export can be repeated.
    ///
    /// # Errors
    /// The plan is for other directories, or `write` fails.
    pub fn give(
        mut self,
        plan: &RecoveryPlan,
        begun_s: u64,
        mut write: impl FnMut(&[u8]) -> io::Result<()>,
    ) -> Result<(), RecoverError> {
        let node = self.report.node;
        let planned = plan.survivors.get(&node).filter(|_| plan.cluster_id == self.report.cluster_id);
        if *planned.ok_or(RecoverError::NotPlanned { node })? != self.report.state() {
            return Err(RecoverError::Changed { node });
        }
        give_away(&self.directory)?;
        let mut write = |bytes: &[u8]| write(bytes).map_err(io_error(Path::new("the backup")));
        let release = env!("CARGO_PKG_VERSION").to_owned();
        let (cluster_id, groups) = (plan.cluster_id.clone(), self.config.groups);
        let nodes = plan.survivors.keys().copied().collect();
        let part = Some(BackupPart { plan: plan.own_digest(), node, nodes });
        // Date the backup no later than the last write to the logs. A restore chooses its versions by the backup's age,
        // which a repeated export must not reset.
        let begun_s = begun_s.min(self.written_s.unwrap_or(begun_s));
        let replication_factor = Some(self.replication_factor);
        // Releases up to 0.1.4 leave no such file, so its absence proves nothing.
        let tls_required = self.directory.join(SECURED).exists().then_some(true);
        write(&BackupHead { cluster_id, groups, begun_s, release, replication_factor, tls_required, part }.encode())?;
        for (group, source) in (0..).zip(&plan.groups) {
            let id = GroupId(group);
            let empty = || StateMachine::new(id, self.config.limits());
            let machine = match self.states.remove(&group).filter(|_| source.node == node) {
                Some(machine) => machine,
                None if source.node == node => {
                    let mut machine = empty();
                    machine.apply_entry(1, 1, &[], |_, _| {}).expect("an empty entry is always valid");
                    machine
                }
                None => empty(),
            };
            self.copy(id, machine, &mut write)?;
        }
        Ok(())
    }

    fn copy(
        &self,
        group: GroupId,
        mut machine: StateMachine,
        write: &mut impl FnMut(&[u8]) -> Result<(), RecoverError>,
    ) -> Result<(), RecoverError> {
        let members = SnapshotMembers::new(vec![NodeId(self.report.node)], Vec::new(), Vec::new());
        let head = FileHead {
            identity: crc32c::crc32c(&self.config.cluster_id.0),
            limits_digest: self.config.limits().digest(),
            source: NodeId(self.report.node),
            chunk_bytes: ChunkBytes::default(),
            state: machine.begin_snapshot().expect("it is the first one"),
            members: members.expect("one node"),
        };
        let (mut chunks, mut slice, mut is_more) = (Vec::new(), Vec::new(), true);
        let mut writer = ChunkWriter::new(group, &head, &mut |chunk| chunks.extend_from_slice(chunk));
        while is_more {
            is_more = machine.snapshot_slice(&mut slice, SLICE_BYTES);
            writer.push(&slice, &mut |chunk| chunks.extend_from_slice(chunk));
            write(&chunks)?;
            slice.clear();
            chunks.clear();
        }
        writer.finish(&mut |chunk| chunks.extend_from_slice(chunk));
        write(&chunks)
    }
}

/// The logs to read. For each: the number of its shard, its directory, and the groups to take from it. After an
/// incomplete change of shards by release 0.1.1, some groups are still in the old logs.
fn logs(layout: &Layout, config: &NodeConfig) -> Vec<(u16, PathBuf, Vec<u32>)> {
    let groups_of = |shard: u16| (u32::from(shard)..config.groups).step_by(config.shards.into());
    let mut logs: Vec<_> =
        (0..config.shards).map(|shard| (shard, layout.log(shard), groups_of(shard).collect())).collect();
    if let Some(carry) = Carry::left_undone(config.shards, layout, &OnDisk) {
        let groups: Vec<u32> = carry.targets.iter().flat_map(|(shard, _)| groups_of(*shard)).collect();
        logs.extend((0..).zip(carry.sources).filter_map(|(shard, dir)| Some((shard, dir?, groups.clone()))));
    }
    logs
}

/// When a segment in this directory was last written, in seconds since 1970.
fn last_write_s(dir: &Path) -> Option<u64> {
    let files = dir.read_dir().ok()?.flatten().map(|entry| entry.path());
    let segments = files.filter(|path| path.extension().is_some_and(|extension| extension == "segment"));
    segments.filter_map(|path| u64::try_from(path.metadata().ok()?.mtime()).ok()).max()
}

/// The cluster's initial topology, with placeholder addresses. It gives the first members of each group, so it takes
/// the founding replication factor from the settings, whatever the factor is now.
fn founders(config: &NodeConfig, shared: &[(String, String)]) -> Result<Topology, String> {
    let nodes = shared.iter().find(|(key, _)| key == "nodes").map_or("", |(_, nodes)| nodes);
    let nodes = nodes.split(',').map(|node| node.parse().map_err(|_| format!("it names a node `{node}`")));
    let nodes = nodes.collect::<Result<Vec<u64>, _>>()?;
    let addresses = |node: u64| (0..config.shards).map(|shard| format!("node-{node}:{}", shard + 1)).collect();
    let records = nodes.into_iter().map(|node| (NodeId(node), addresses(node)));
    let founders = Topology::initial(records, config.groups, config.shards, config.replication_factor);
    founders.map_err(|error| error.to_string())
}

/// Why a shard cannot be read.
enum Problem {
    Refused(PathBuf, io::Error),
    Damage(String),
}

fn damage_of(error: &impl ToString) -> Problem {
    Problem::Damage(error.to_string())
}

/// The replicas of one shard.
#[derive(Default)]
struct Shard {
    /// The errors of the groups that were skipped.
    damage: Vec<String>,
    replicas: Vec<ReplicaReport>,
    states: BTreeMap<u32, StateMachine>,
}

impl Shard {
    fn read(
        dir: &Path,
        groups: &[u32],
        config: &NodeConfig,
        node: u64,
        shard: u16,
        initial: &[Membership],
    ) -> Result<Self, Problem> {
        let log = Log::open(dir).map_err(|error| match error {
            InspectError::Io { error, .. } if error.kind() == io::ErrorKind::PermissionDenied => {
                Problem::Refused(dir.to_owned(), error)
            }
            error => damage_of(&error),
        })?;
        let expected = ringraft_wal::WalIdentity { cluster: config.cluster_id.0, node, shard: u32::from(shard) };
        if log.identity() != expected {
            return Err(Problem::Damage(format!("this is the log of {}", log.identity())));
        }
        let mut read = |name: SnapshotName, loader: &mut FileLoader| {
            read_file(&dir.join(name.to_string()), loader, |_| true).map_err(|unloaded| unloaded.text)
        };
        let (mut states, mut members, mut damage) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
        for (group, found) in log.recovered().groups.iter().filter(|(group, _)| groups.contains(group)) {
            if found.beginning == Some(LOST) {
                damage.push(format!("group {group}: its log was damaged, and is not repaired yet"));
            }
            let initial = initial.get(*group as usize);
            if !is_held(initial, NodeId(node), found) {
                continue;
            }
            match begin(config, *group, found, initial, log.recovered(), &mut read) {
                Ok((machine, last)) => {
                    members.insert(*group, last);
                    states.insert(*group, machine);
                }
                Err(problem) => damage.push(format!("group {group}: {problem}")),
            }
        }
        damage.extend(replay(&log, &mut states)?);
        states.retain(|_, machine| machine.last_applied_id() != EntryId::ZERO);
        let replica = |(group, machine): (&u32, &StateMachine)| {
            replica(*group, machine, &members[group], floor(log.recovered().groups[group].beginning))
        };
        Ok(Self { damage, replicas: states.iter().map(replica).collect(), states })
    }
}

/// The state on which a group's log is replayed, and the group's latest members.
fn begin(
    config: &NodeConfig,
    group: u32,
    found: &RecoveredGroup,
    initial: Option<&Membership>,
    recovered: &Recovered,
    read: &mut impl FnMut(SnapshotName, &mut FileLoader) -> Result<(), String>,
) -> Result<(StateMachine, Membership), String> {
    recovered.check_snapshots(group).map_err(|error| error.to_string())?;
    let (identity, limits) = (crc32c::crc32c(&config.cluster_id.0), config.limits());
    let loaded = load_group(recovered, group, identity, limits, read, &mut |_, _| {});
    let (machine, base) = match loaded.map_err(|error| error.to_string())? {
        Some(loaded) => (loaded.machine, membership_of(&loaded.head.members)),
        None => (StateMachine::new(GroupId(group), limits), first_members(initial, found)),
    };
    let members = match found.memberships.last().filter(|(index, _)| *index > machine.last_applied()) {
        Some((_, payload)) => encode::decode(payload).map_err(|error| error.to_string())?,
        None => base,
    };
    Ok((machine, members))
}

/// Applies the whole log. Removes the groups that fail from `states`, and returns their errors.
fn replay(log: &Log, states: &mut BTreeMap<u32, StateMachine>) -> Result<Vec<String>, Problem> {
    let mut damage = Vec::new();
    let replayed = log.replay(|entry| {
        let Some(machine) = states.get_mut(&entry.group) else { return };
        let next = machine.last_applied() + 1;
        if entry.index < next {
            return; // the snapshot has it
        }
        let applied = match entry.index == next {
            true => machine.apply_entry(entry.index, entry.term, record::requests(entry.bytes), |_, _| {}),
            false => {
                states.remove(&entry.group);
                return damage.push(format!("group {}: entry {next} is missing", entry.group));
            }
        };
        if let Err(error) = applied.map_err(|error| machine.explain(error)) {
            states.remove(&entry.group);
            damage.push(format!("group {}: entry {next}: {error}", entry.group));
        }
    });
    replayed.map_err(|error| damage_of(&error))?;
    Ok(damage)
}

fn replica(group: u32, machine: &StateMachine, members: &Membership, before: EntryId) -> ReplicaReport {
    let list = |nodes: &[NodeId]| nodes.iter().map(|node| node.0).collect();
    let last = machine.last_applied_id();
    ReplicaReport {
        group,
        term: last.term,
        index: last.index,
        before: (before.term, before.index),
        keys: machine.key_count() as u64,
        state_hash: format!("{:016x}", machine.digest().hash),
        voters: list(members.voters()),
        outgoing: list(members.outgoing()),
        learners: list(members.learners()),
    }
}
