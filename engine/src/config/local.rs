//! The settings that were added later. [`NodeConfig`](super::NodeConfig) is frozen, so every new setting is declared
//! here.
//!
//! Invariant: none of them is `shared`. The shared ones are hashed into the handshake, so one more would keep two
//! releases from linking.

use super::declare::{SettingInfo, help_of_text, help_text, is_reloaded, is_shared, settings, shared_note};
use super::values::{SettingText, Zone};
use super::{NodeConfigError, Switch, values};
use crate::topology::Placement;

settings! {
    /// Settings that each node chooses for itself, beside those of `NodeConfig`.
    pub struct LocalSettings {}
    numbers {
        /// The Redis command KEYS is refused if it would have to look at more keys than this. The shard serves no other
        /// request during the scan.
        redis_keys_max: u32 = 100_000, 0..=100_000, "keys", "RINGRAFT_REDIS_KEYS_MAX", own + reload;
        /// After SIGTERM or SIGINT, the node keeps serving for this long while /readyz returns 503. Give a load
        /// balancer the time that it needs to notice.
        stop_delay_ms: u64 = 0, 0..=30_000, "ms", "RINGRAFT_STOP_DELAY_MS", own;
        /// Speed of backups, and of snapshots for other nodes, while clients keep the node busy or its writes are slow.
        /// It is in bytes per second, for the whole node. Under a lighter load these copies speed up by themselves.
        copy_bytes_per_second_min: u64 = 67_108_864, 16_777_216..=1_099_511_627_776, "bytes", "RINGRAFT_COPY_BYTES_PER_SECOND_MIN", own + reload;
        /// Speed up to which those copies rise beside a light load, in bytes per second for the whole node. A node
        /// without clients obeys only snapshot_send_bytes_per_second and snapshot_write_bytes_per_second.
        copy_bytes_per_second_max: u64 = 1_073_741_824, 16_777_216..=1_099_511_627_776, "bytes", "RINGRAFT_COPY_BYTES_PER_SECOND_MAX", own + reload;
    }
    texts {
        /// How leaders are distributed. off: if possible, one node leads all groups of a shard, which needs the least
        /// CPU in total. on: all nodes lead equally many groups, which takes load off a saturated core. Give all nodes
        /// the same value, because the cluster uses the value of the leader of group 0.
        spread_leaders: Switch = "off", "off or on", "RINGRAFT_SPREAD_LEADERS", own + reload;
        /// How groups are spread over the nodes. ring: by a hash ring, or by the zones. even: the groups of each shard
        /// are spread evenly, so that more nodes relieve the busiest core and the fullest node. Groups move for balance
        /// only while all running nodes have the same value.
        placement: Placement = "ring", "ring or even", "RINGRAFT_PLACEMENT", own + reload;
        /// The rack, room or site of this node. No zone gets a majority of the replicas of a group, if the nodes allow
        /// that. Zones take effect once every node has one.
        zone: Zone = "", "up to 63 letters, digits, and the signs - _ . or empty", "RINGRAFT_ZONE", own + reload;
        /// How the shards do network and file I/O. io_uring: the node does not start without it. epoll: a slower
        /// fallback with the same guarantees and files. auto: io_uring, or epoll if the machine does not allow io_uring
        /// or has no direct I/O.
        io_backend: IoBackend = "auto", "auto, io_uring or epoll", "RINGRAFT_IO_BACKEND", own;
    }
}

/// How the shards do network and file I/O.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IoBackend {
    /// io_uring if the machine allows it, else epoll.
    Auto,
    /// io_uring, or no start.
    IoUring,
    /// epoll, and threads for the files.
    Epoll,
}

impl SettingText for IoBackend {
    fn read(text: &str) -> Result<Self, String> {
        let found = [Self::Auto, Self::IoUring, Self::Epoll].into_iter().find(|backend| backend.show() == text);
        found.ok_or_else(|| String::from("unknown backend"))
    }

    fn show(&self) -> String {
        String::from(match self {
            Self::Auto => "auto",
            Self::IoUring => "io_uring",
            Self::Epoll => "epoll",
        })
    }
}

impl SettingText for Placement {
    fn read(text: &str) -> Result<Self, String> {
        let found = [Self::Ring, Self::Even].into_iter().find(|placement| placement.name() == text);
        found.ok_or_else(|| String::from("unknown placement"))
    }

    fn show(&self) -> String {
        String::from(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_local_setting_changes_the_handshake() {
        assert!(LocalSettings::SETTINGS.iter().all(|info| !info.shared));
    }
}
