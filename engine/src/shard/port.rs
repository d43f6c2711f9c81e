//! What a part of a shard may use: the settings, the replicas and their resources, but no other part.

use ringraft_wal::Disk;

use super::groups::Groups;
use super::settings::ShardSettings;
use crate::ports::io::Io;

/// The shard, as its parts see it.
pub(super) struct ShardPort<'a, D: Disk> {
    pub(super) settings: &'a ShardSettings,
    pub(super) groups: &'a mut Groups,
    pub(super) io: &'a mut Io<D>,
    /// Ticks since the shard was made.
    pub(super) ticks: u64,
    /// The shard refuses new requests, and hands its groups over.
    pub(super) stopping: bool,
}

/// Borrows the port of a `Shard`. Unlike a method, it leaves the parts free to be borrowed too.
macro_rules! port {
    ($shard:ident) => {
        $crate::shard::port::ShardPort {
            settings: &$shard.settings,
            groups: &mut $shard.groups,
            io: &mut $shard.io,
            ticks: $shard.ticks,
            stopping: $shard.stopping,
        }
    };
}
pub(super) use port;
