//! Paths, aliases and entry points that releases export and the product does not use. They only forward.

use std::collections::BTreeMap;
use std::path::PathBuf;

use ringraft_net::wire::PROTOCOL_VERSION;
use ringraft_raft::NodeId;
use ringraft_wal::{Disk, Recovered, ValidConfig};

pub use crate::config::ForeignFlags as DocumentFlags;
use crate::config::{NodeConfig, ValidNodeConfig};
use crate::host::maintenance::restore::first_index::SinceBackup;
use crate::host::maintenance::restore::{RestoreError, Restored, RestoredUsers, restore_above};
use crate::host::{HostError, try_executors};
use crate::metrics::NodeSample;
use crate::metrics::exposition::render_readings;
use crate::metrics::readings::NodeReadings;
use crate::ports::clients::Clients;
use crate::ports::peers::Peers;
/// Another name of [`server`](crate::server).
pub use crate::server as node;
use crate::server::{AcceptedConnection, OutgoingBuffer, ShardServer};
use crate::shard::board::{NodeBoard, Resources};
pub use crate::shard::lifecycle::reload as live;
pub use crate::shard::lifecycle::shutdown as life;
use crate::shard::lifecycle::startup;
use crate::shard::{Shard, ShardSettings};
use crate::snapshot::Loaded;
use crate::state_machine::{DryRun, StateMachine};

/// Another name of [`AcceptedConnection`].
pub type Guest<L> = AcceptedConnection<L>;
/// Another name of [`OutgoingBuffer`].
pub type Parcel<L> = OutgoingBuffer<L>;
/// Another name of [`Resources`].
pub type Supply = Resources;
/// Another name of [`DryRun`].
pub type Trial<'a> = DryRun<'a>;

/// Replicas of a group unless the cluster was made with another number.
pub const REPLICATION_FACTOR_DEFAULT: u32 = 3;

/// Builds the executor of a node with the default settings, and ends it.
///
/// # Errors
/// The reason why io_uring cannot be used, with the remedy.
pub fn try_io_uring() -> Result<(), HostError> {
    try_executors(&NodeConfig::default(), async || Ok(()))
}

/// Creates the first node of a new cluster, and says what became of the users and roles. Together, the backups must contain
/// each group exactly once. `progress` receives the progress in the current file: bytes read and total bytes.
///
/// # Errors
/// [`RestoreError`]
pub fn restore_with_users(
    config: &ValidNodeConfig,
    backups: &[PathBuf],
    progress: impl FnMut(u64, u64),
) -> Result<(Restored, RestoredUsers), RestoreError> {
    restore_above(config, backups, SinceBackup::now(0), progress).map(|(restored, users, _)| (restored, users))
}

/// Like [`restore_with_users`], but does not say what became of the users and roles.
///
/// # Errors
/// [`RestoreError`]
pub fn restore(
    config: &ValidNodeConfig,
    backups: &[PathBuf],
    progress: impl FnMut(u64, u64),
) -> Result<Restored, RestoreError> {
    restore_with_users(config, backups, progress).map(|(restored, _)| restored)
}

/// All metrics of a node as text. Those that a [`NodeSample`] has no field for are 0.
#[must_use]
pub fn render(node: NodeSample) -> String {
    render_readings(NodeReadings { sample: node, ..NodeReadings::default() })
}

impl<D: Disk, L: Clone> ShardServer<D, L> {
    /// Another name of [`ShardServer::next_outgoing`].
    pub fn next_parcel(&mut self) -> Option<OutgoingBuffer<L>> {
        self.next_outgoing()
    }
}

impl<D: Disk> Shard<D> {
    /// Always `None`: no flush waits for the entries of other leaders.
    #[must_use]
    pub fn flush_held_until_us(&self) -> Option<u64> {
        None
    }

    /// Another name of [`Shard::next_poll_us`].
    #[must_use]
    pub fn next_look_us(&self) -> Option<u64> {
        self.next_poll_us()
    }

    /// Another name of [`Shard::from_log`].
    ///
    /// # Errors
    /// As there.
    pub fn restore(
        settings: ShardSettings,
        wal_config: ValidConfig,
        recovered: Recovered,
        loaded: BTreeMap<u32, Loaded>,
        disk: D,
    ) -> Result<Self, startup::RestoreError> {
        Self::from_log(settings, wal_config, recovered, loaded, disk)
    }
}

impl NodeBoard {
    /// Another name of [`NodeBoard::resources_mut`].
    pub fn supply_mut(&mut self) -> &mut Resources {
        self.resources_mut()
    }
}

impl StateMachine {
    /// Another name of [`StateMachine::dry_run`].
    #[must_use]
    pub fn try_out(&self, slot: u16, now_ms: u64) -> DryRun<'_> {
        self.dry_run(slot, now_ms)
    }

    /// Whether the log has a time or a key has an expiry time. If so, all members of the group support both.
    #[must_use]
    pub fn knows_time(&self) -> bool {
        self.now_ms() > 0 || self.next_due_ms().is_some()
    }
}

impl Clients {
    /// Whether any held read can be answered.
    #[must_use]
    pub fn has_relieved(&self) -> bool {
        self.has_answerable_reads()
    }
}

impl Peers {
    /// Whether `node` spoke an older protocol on its latest link.
    #[must_use]
    pub fn speaks_older(&self, node: NodeId) -> bool {
        self.protocol(node).is_some_and(|spoken| spoken < PROTOCOL_VERSION)
    }
}
