//! Chooses the pace of copies: of backups, and of snapshots for other nodes.
//!
//! # The problem
//!
//! A pace that is safe beside 10,000 puts per second on a small machine wastes a large or lightly loaded one: 200 GB
//! would take an hour. But a node does not know how fast its disk and its network are, and a copy that fills either of
//! them makes every write wait.
//!
//! So two things bound a copy. The load of the busiest shard says how much time the clients leave. And the *allowance*
//! finds the speed of the machine as TCP does: it rises slowly while writes stay quick, and halves when one is slow.
//!
//! # An example
//!
//! The busiest shard takes 1,000 requests per second, an eighth of a full load, so a copy may run at 8 x 64 MiB/s. The
//! disk is full at 300 MiB/s.
//!
//! ```text
//!   MiB/s   300         /|     /|     /|     a write is slow
//!           150      /   |  /   |  /   |
//!            64   /
//!                0      6      10     14 s
//! ```
//!
//! # Invariants
//!
//! - The allowance stays between the two [`CopyLimits`], and every copy begins at the lower one.
//! - Under a full load, a copy runs at the lower limit, whatever the allowance is.
//! - Each shard has its own allowance. They agree, because all shards see the writes and the copies of the whole node.

use super::Pace;

/// The requests per second on one shard that leave a copy no more than its lowest pace.
const FULL_LOAD: u64 = 8_000;
/// A flush or a commit is slow from this time on. It is half of the latency that clients should stay below.
pub(super) const SLOW_WRITE_US: u64 = 5_000;
/// The allowance rises by this many bytes per second in each second. A steeper rise would find the limit of the machine
/// more often, and each time a few writes are slow.
const RISE_BYTES: u64 = 40 << 20;

/// The settings `copy_bytes_per_second_min` and `copy_bytes_per_second_max`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopyLimits {
    /// The pace of a node's copies under a full load, in bytes per second.
    pub bytes_per_second_min: u64,
    /// The highest pace of a node's copies, in bytes per second.
    pub bytes_per_second_max: u64,
}

impl Default for CopyLimits {
    /// The defaults of the node configuration.
    fn default() -> Self {
        Self { bytes_per_second_min: Pace::BRISK.0, bytes_per_second_max: 1 << 30 }
    }
}

/// What a tick shows of the whole node.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct NodeLoad {
    /// The requests per second of its busiest shard.
    pub(super) requests_per_second: u64,
    pub(super) has_slow_write: bool,
    pub(super) is_copying: bool,
}

/// The pace of copies, as of the last tick.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CopyPace {
    limits: CopyLimits,
    /// The pace that the disk and the network have borne so far, in bytes per second.
    allowance: u64,
    requests_per_second: u64,
}

impl CopyPace {
    pub(super) fn tick(&mut self, node: NodeLoad, limits: CopyLimits, tick_us: u64) {
        self.limits = limits;
        self.requests_per_second = node.requests_per_second;

        let allowance = if !node.is_copying {
            0 // quick writes say nothing about a pace that no copy uses
        } else if node.has_slow_write {
            self.allowance / 2
        } else {
            self.allowance + RISE_BYTES * tick_us / 1_000_000
        };

        // For the same reason the allowance stays within what the load lets a copy use.
        self.allowance = allowance.min(self.room_for(limits.bytes_per_second_min)).min(limits.bytes_per_second_max);
        self.allowance = self.allowance.max(limits.bytes_per_second_min);
    }

    /// The node's pace for one step of a copy. `under_full_load` is the pace of that step with the default settings, at
    /// most [`Pace::BRISK`].
    pub(super) fn of_step(&self, under_full_load: Pace) -> Pace {
        let lowest = self.limits.bytes_per_second_min / (Pace::BRISK.0 / under_full_load.0);
        Pace(self.room_for(lowest).min(self.allowance).max(lowest))
    }

    /// The node's pace without load.
    pub(super) fn highest(&self) -> Pace {
        Pace(self.limits.bytes_per_second_max)
    }

    /// The pace that the clients leave time for: `lowest` under a full load, and twice as much at half the load.
    fn room_for(&self, lowest: u64) -> u64 {
        lowest.saturating_mul(FULL_LOAD) / self.requests_per_second.max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;
    const LIGHT: NodeLoad = NodeLoad { requests_per_second: 400, has_slow_write: false, is_copying: true };

    fn after(seconds: u64, node: NodeLoad, limits: CopyLimits) -> CopyPace {
        let mut pace = CopyPace::default();
        for _ in 0..seconds * 40 {
            pace.tick(node, limits, 25_000);
        }
        pace
    }

    /// The MiB/s at which a backup's snapshot is written, and at which it is sent.
    fn mib(pace: &CopyPace) -> [u64; 2] {
        [Pace::RELAXED, Pace::BRISK].map(|step| pace.of_step(step).0 / MIB)
    }

    #[test]
    fn a_light_load_throttles_lightly() {
        let beside =
            |requests_per_second| mib(&after(60, NodeLoad { requests_per_second, ..LIGHT }, CopyLimits::default()));

        assert_eq!(beside(1_000_000), [16, 64]);
        assert_eq!(beside(10_000), [16, 64]);
        assert_eq!(beside(2_000), [64, 256]);
        assert_eq!(beside(400), [320, 1_024]);
    }

    #[test]
    fn the_settings_bound_the_pace_from_both_sides() {
        let limits = CopyLimits { bytes_per_second_min: 200 * MIB, bytes_per_second_max: 300 * MIB };
        assert_eq!(mib(&after(60, LIGHT, limits)), [300, 300]);
        assert_eq!(mib(&after(60, NodeLoad { requests_per_second: 10_000, ..LIGHT }, limits)), [50, 200]);

        let low = CopyLimits { bytes_per_second_min: 16 * MIB, bytes_per_second_max: 16 * MIB };
        assert_eq!(mib(&after(60, LIGHT, low)), [16, 16]);
    }

    #[test]
    fn a_slow_write_halves_the_pace_down_to_the_lower_limit() {
        let mut pace = after(60, LIGHT, CopyLimits::default());
        let paces = [(); 5].map(|()| {
            pace.tick(NodeLoad { has_slow_write: true, ..LIGHT }, CopyLimits::default(), 25_000);
            mib(&pace)[1]
        });
        assert_eq!(paces, [512, 256, 128, 64, 64]);
    }

    #[test]
    fn a_pace_that_no_copy_has_used_is_not_trusted() {
        for before in [NodeLoad { is_copying: false, ..LIGHT }, NodeLoad { requests_per_second: 10_000, ..LIGHT }] {
            let mut pace = after(60, before, CopyLimits::default());
            pace.tick(LIGHT, CopyLimits::default(), 25_000);
            assert_eq!(mib(&pace)[1], 65, "{before:?}");
        }
    }
}
