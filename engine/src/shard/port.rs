//! What a part of a shard may use: the settings, the replicas and their resources, but no other part.

use ringraft_net::status_report::Counters;

use super::groups::Groups;
use super::settings::ShardSettings;
use crate::capacity::Capacity;
use crate::ports::clients::Clients;
use crate::ports::io::Io;
use crate::ports::peers::Peers;
use crate::ports::storage::Storage;
use crate::ports::warnings::Warnings;

/// The widest port, with all of `Io`, which running a replica needs. A shared reference to it is read-only.
pub(super) struct ShardPort<'a> {
    pub(super) settings: &'a ShardSettings,
    pub(super) groups: &'a mut Groups,
    pub(super) io: &'a mut Io,
    /// Ticks since the shard was made.
    pub(super) ticks: u64,
    /// The shard refuses new requests, and hands its groups over.
    pub(super) stopping: bool,
}

/// For the parts that only warn.
pub(super) struct ObserverPort<'a> {
    pub(super) settings: &'a ShardSettings,
    pub(super) groups: &'a Groups,
    pub(super) warnings: &'a mut Warnings,
    pub(super) peers: &'a Peers,
}

/// What the check of a shard's speed may use. It has neither replicas nor clients, and cannot write to the log.
pub(super) struct SpeedPort<'a> {
    pub(super) settings: &'a ShardSettings,
    pub(super) ticks: u64,
    pub(super) now_us: u64,
    pub(super) warnings: &'a mut Warnings,
    pub(super) peers: &'a mut Peers,
    pub(super) storage: &'a Storage,
}

/// What the scrub may use. It has neither clients nor peers.
pub(super) struct ScrubPort<'a> {
    pub(super) settings: &'a ShardSettings,
    pub(super) groups: &'a mut Groups,
    pub(super) ticks: u64,
    pub(super) now_us: u64,
    pub(super) warnings: &'a mut Warnings,
    pub(super) counters: &'a mut Counters,
    pub(super) storage: &'a mut Storage,
}

/// What the requests of watches may use. It has no log, and cannot send to peers.
pub(super) struct WatchPort<'a> {
    pub(super) settings: &'a ShardSettings,
    pub(super) groups: &'a mut Groups,
    pub(super) stopping: bool,
    pub(super) now_us: u64,
    pub(super) peers: &'a Peers,
    pub(super) clients: &'a mut Clients,
}

/// What a reload of the settings may use. It has neither log nor peers.
pub(super) struct ReloadPort<'a> {
    pub(super) settings: &'a ShardSettings,
    pub(super) warnings: &'a mut Warnings,
    pub(super) counters: &'a mut Counters,
    pub(super) clients: &'a mut Clients,
}

/// What the management of users may use. It can change neither the log nor the limits.
pub(super) struct UsersPort<'a> {
    pub(super) settings: &'a ShardSettings,
    pub(super) groups: &'a mut Groups,
    pub(super) ticks: u64,
    pub(super) stopping: bool,
    pub(super) now_us: u64,
    pub(super) counters: &'a mut Counters,
    pub(super) clients: &'a mut Clients,
    pub(super) peers: &'a mut Peers,
}

/// What the health monitor may use. It has neither replicas nor clients, and cannot write to the log.
pub(super) struct HealthPort<'a> {
    pub(super) settings: &'a ShardSettings,
    pub(super) ticks: u64,
    pub(super) now_us: u64,
    pub(super) warnings: &'a mut Warnings,
    pub(super) peers: &'a mut Peers,
    pub(super) capacity: &'a mut Capacity,
    pub(super) storage: &'a Storage,
}

impl<'a> ShardPort<'a> {
    pub(super) fn for_reloads(self) -> ReloadPort<'a> {
        let Io { warnings, counters, clients, .. } = self.io;
        ReloadPort { settings: self.settings, warnings, counters, clients }
    }

    pub(super) fn for_users(&mut self) -> UsersPort<'_> {
        let Self { settings, ticks, stopping, ref mut groups, ref mut io } = *self;
        let Io { now_us, counters, clients, peers, .. } = io;
        UsersPort { settings, groups, ticks, stopping, now_us: *now_us, counters, clients, peers }
    }

    pub(super) fn for_health(&mut self) -> HealthPort<'_> {
        let Io { now_us, warnings, peers, capacity, storage, .. } = &mut *self.io;
        HealthPort { settings: self.settings, ticks: self.ticks, now_us: *now_us, warnings, peers, capacity, storage }
    }

    pub(super) fn observing(self) -> ObserverPort<'a> {
        let Self { settings, groups, io, .. } = self;
        ObserverPort { settings, groups, warnings: &mut io.warnings, peers: &io.peers }
    }

    pub(super) fn for_speed(self) -> SpeedPort<'a> {
        let Self { settings, ticks, io, .. } = self;
        SpeedPort {
            settings,
            ticks,
            now_us: io.now_us,
            warnings: &mut io.warnings,
            peers: &mut io.peers,
            storage: &io.storage,
        }
    }

    pub(super) fn for_scrub(self) -> ScrubPort<'a> {
        let Self { settings, groups, ticks, io, .. } = self;
        ScrubPort {
            settings,
            groups,
            ticks,
            now_us: io.now_us,
            warnings: &mut io.warnings,
            counters: &mut io.counters,
            storage: &mut io.storage,
        }
    }

    pub(super) fn for_watches(self) -> WatchPort<'a> {
        let Self { settings, groups, stopping, io, .. } = self;
        WatchPort { settings, groups, stopping, now_us: io.now_us, peers: &io.peers, clients: &mut io.clients }
    }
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
