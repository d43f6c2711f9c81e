//! The limits of a node's memory, as a pure function of what it holds.
//!
//! ```text
//!   0                       data limit          budget   33/32      34/32       35/32        36/32     40/32
//!   | data | free memory ... | working memory ... |        |          |           |            |         |
//!                            writes that add      refused too, if    writes      replicas     never     the limit of the
//!                            bytes are refused    waste fills it     wait        stay behind  exceeded  machine, by default
//! ```
//! Only a replica without any other way forward exceeds 35/32 (`shard/resources/starved.rs`).
//!
//! Three sizes of the data count, each against its own limit:
//! - The *present data* decides what is refused. A replica that is behind counts with the size that others report.
//!   A replica that is out of touch with its leader can only make writes wait.
//! - The *footprint* is what the process holds or has promised. The footprint decides which writes wait.
//! - The *replay peak* is what a start would pass through: for each group the largest size since its newest snapshot.
//!   The peak has the same limits as the footprint, and a snapshot lowers it.
//!
//! Example: a budget of 320 MiB has 80 MiB of working memory. With 200 MiB of data, 40 MiB are free. If that data moves to
//! another group, the replay peak grows towards 400 MiB. At 270 MiB, half way to 340, the shrinking group takes a snapshot.

/// The size of the data, caches and lasting waste at which writes that add bytes are refused, in 32nds of the budget.
const REFUSING_32NDS: u64 = 33;
/// The footprint at which writes that add bytes wait, in 32nds of the budget.
const WAITING_32NDS: u64 = 34;
/// The footprint at which replicas stop growing and stay behind, in 32nds of the budget.
const CEILING_32NDS: u64 = 35;
// Each step leaves space for what arrives before the next measurement.
const _: () = assert!(REFUSING_32NDS < WAITING_32NDS && WAITING_32NDS < CEILING_32NDS && CEILING_32NDS * 8 < 9 * 32);

/// The footprint that even a node with an overdraft never exceeds, in 32nds of the machine's memory limit.
const OOM_32NDS: u64 = 30;

/// The fixed bytes of a large node's working memory, to which 1/32 of its budget is added.
const WORKING_BYTES_BASE: u64 = 256 << 20;

/// The memory of a shard or a node, by what it is used for.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MemoryUse {
    /// The size of the present data, for the groups in which that size is known.
    pub(crate) data_bytes: u64,
    /// The bytes that may also be present data: proposed entries, and the states of groups whose present size is
    /// unknown.
    pub(crate) uncertain_bytes: u64,
    /// The bytes that the states hold now, including the overwritten values that snapshots keep.
    pub(crate) held_bytes: u64,
    /// The further bytes that the states will hold once proposed entries are applied and snapshots are loaded.
    pub(crate) promised_bytes: u64,
    /// The bytes by which the replay peak exceeds `held_bytes` and `promised_bytes` together.
    pub(crate) replay_excess_bytes: u64,
    /// The memory of the log's index, the log's cache and the connections.
    pub(crate) cache_bytes: u64,
    /// The memory of waiting requests, replies, messages and log batches. This use is temporary, so it never makes the
    /// node refuse a write.
    pub(crate) queued_bytes: u64,
    /// The bytes by which replicas have grown through entries that they had not applied before this start.
    pub(crate) new_bytes: u64,
    /// A snapshot or a replay is under way, which may free memory.
    pub(crate) is_freeing: bool,
    /// A shard is moving its states to new memory.
    pub(crate) is_defragmenting: bool,
    /// A replica has not yet rebuilt the state that it held before this start.
    pub(crate) is_reloading: bool,
}

impl std::ops::Add for MemoryUse {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            data_bytes: self.data_bytes + other.data_bytes,
            uncertain_bytes: self.uncertain_bytes + other.uncertain_bytes,
            held_bytes: self.held_bytes + other.held_bytes,
            promised_bytes: self.promised_bytes + other.promised_bytes,
            replay_excess_bytes: self.replay_excess_bytes + other.replay_excess_bytes,
            cache_bytes: self.cache_bytes + other.cache_bytes,
            queued_bytes: self.queued_bytes + other.queued_bytes,
            new_bytes: self.new_bytes + other.new_bytes,
            is_freeing: self.is_freeing || other.is_freeing,
            is_defragmenting: self.is_defragmenting || other.is_defragmenting,
            is_reloading: self.is_reloading || other.is_reloading,
        }
    }
}

impl MemoryUse {
    /// The resident memory that no part accounts for: the allocator's waste, the gateway, stacks and the kernel.
    pub(crate) fn waste_bytes(&self, resident_bytes: u64) -> u64 {
        resident_bytes.saturating_sub(self.held_bytes + self.cache_bytes + self.queued_bytes)
    }
}

/// The measurements from which [`MemoryLimits`] are computed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MemoryMeasurement {
    /// The budget; 0 if there is none.
    pub(crate) budget_bytes: u64,
    /// The memory use at which the kernel kills the process; 0 if that is not known.
    pub(crate) limit_bytes: u64,
    /// The resident memory of the process, with the kernel's memory for it.
    pub(crate) resident_bytes: u64,
    /// The part of the waste that defragmenting has not freed.
    pub(crate) lasting_waste_bytes: u64,
    pub(crate) node: MemoryUse,
}

/// The memory limits of a node. A signed field is negative when its limit is exceeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MemoryLimits {
    /// The memory use that operators see.
    pub(crate) used_bytes: u64,
    /// How much the data may grow until writes that add bytes are refused.
    pub(crate) until_refusal_bytes: i64,
    /// How much the data may grow until writes that add bytes wait.
    pub(crate) until_wait_bytes: i64,
    /// How much a replica may grow by entries that others have committed.
    pub(crate) until_starving_bytes: i64,
    /// How much the footprint may grow by memory that a restart would not need again. The replay peak does not count.
    pub(crate) until_ceiling_bytes: i64,
    /// How much a replica may grow if it has no other way forward.
    pub(crate) until_oom_bytes: i64,
    /// The most bytes of waiting requests. Waiting replies have a separate limit of the same size.
    pub(crate) buffer_bytes_max: u64,
    /// Groups that have shrunk must take snapshots, to lower the replay peak.
    pub(crate) wants_snapshots: bool,
    /// The waste has grown so much that the allocator's pages should be defragmented.
    pub(crate) wants_defragmenting: bool,
    /// The footprint has reached the working memory. Neither the shards nor the allocator keep unused memory for later.
    pub(crate) is_short: bool,
}

/// The part of a budget that is kept for caches, connections and requests in progress.
pub(crate) fn working_bytes(budget_bytes: u64) -> u64 {
    (budget_bytes / 4).min(WORKING_BYTES_BASE + budget_bytes / 32)
}

/// The memory that a start may fill with snapshots, before the shards measure and share.
pub(crate) fn loadable_bytes(budget_bytes: u64) -> u64 {
    budget_bytes - working_bytes(budget_bytes)
}

/// The bytes by which the data may exceed its limit, because leaders learn of a full node only after a few ticks.
pub(super) fn slack_bytes(budget_bytes: u64) -> i64 {
    (working_bytes(budget_bytes) / 4).cast_signed()
}

/// The bytes that are left below a limit; negative if it is exceeded.
fn left(limit_bytes: u64, used_bytes: u64) -> i64 {
    limit_bytes.cast_signed().saturating_sub_unsigned(used_bytes)
}

impl MemoryLimits {
    pub(crate) const NONE: Self = Self {
        used_bytes: 0,
        until_refusal_bytes: i64::MAX,
        until_wait_bytes: i64::MAX,
        until_starving_bytes: i64::MAX,
        until_ceiling_bytes: i64::MAX,
        until_oom_bytes: i64::MAX,
        buffer_bytes_max: u64::MAX,
        wants_snapshots: false,
        wants_defragmenting: false,
        is_short: false,
    };

    pub(crate) fn of(measured: &MemoryMeasurement) -> Self {
        let &MemoryMeasurement { budget_bytes, limit_bytes, resident_bytes, lasting_waste_bytes, node } = measured;
        let states_bytes = node.held_bytes + node.promised_bytes;
        let counted_bytes = states_bytes + node.cache_bytes + node.queued_bytes;
        let used_bytes = counted_bytes.max(resident_bytes.saturating_sub(budget_bytes / 8));
        if budget_bytes == 0 {
            return Self { used_bytes, ..Self::NONE };
        }
        let [refusing, waiting, ceiling] =
            [REFUSING_32NDS, WAITING_32NDS, CEILING_32NDS].map(|parts| budget_bytes / 32 * parts);
        let working_bytes = working_bytes(budget_bytes);
        let overhead_bytes = node.cache_bytes + lasting_waste_bytes;
        let waste_bytes = node.waste_bytes(resident_bytes);
        let footprint_bytes = counted_bytes + waste_bytes;
        let excess_bytes = node.replay_excess_bytes;
        let replay_bytes = states_bytes + excess_bytes + overhead_bytes;

        let free_in_budget = left(budget_bytes, node.data_bytes + working_bytes.max(node.cache_bytes));
        let until_refusal_bytes = free_in_budget.min(left(refusing, node.data_bytes + overhead_bytes));
        let certain_bytes =
            (until_refusal_bytes + slack_bytes(budget_bytes)).saturating_sub_unsigned(node.uncertain_bytes);
        let until_ceiling_bytes = left(ceiling, footprint_bytes);
        let buffer_bytes = (working_bytes + free_in_budget.max(0).unsigned_abs()) / 4;
        // Work that frees memory begins when it would free more than is left, and enough to be worth its cost.
        let is_worth_it = |gain_bytes: u64, used_bytes: u64| {
            gain_bytes > (working_bytes / 16).max(waiting.saturating_sub(used_bytes))
        };
        Self {
            used_bytes,
            until_refusal_bytes,
            until_wait_bytes: certain_bytes.min(left(waiting, footprint_bytes.max(replay_bytes))),
            until_starving_bytes: left(ceiling, footprint_bytes.max(replay_bytes)),
            until_ceiling_bytes,
            until_oom_bytes: match limit_bytes {
                0 => i64::MAX,
                _ => left(limit_bytes / 32 * OOM_32NDS, footprint_bytes),
            },
            buffer_bytes_max: buffer_bytes.min(until_ceiling_bytes.max(0).unsigned_abs() / 3).max(working_bytes / 8),
            wants_snapshots: is_worth_it(excess_bytes, replay_bytes),
            wants_defragmenting: is_worth_it(waste_bytes.saturating_sub(lasting_waste_bytes), footprint_bytes),
            is_short: footprint_bytes + working_bytes > budget_bytes,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// The limits of a node with a budget of 320 MiB on a machine of 400. All figures are in MiB.
    fn limits([data, held, excess, resident, lasting_waste]: [u64; 5]) -> MemoryLimits {
        MemoryLimits::of(&MemoryMeasurement {
            budget_bytes: 320 * MIB,
            limit_bytes: 400 * MIB,
            resident_bytes: resident * MIB,
            lasting_waste_bytes: lasting_waste * MIB,
            node: MemoryUse {
                data_bytes: data * MIB,
                held_bytes: held * MIB,
                replay_excess_bytes: excess * MIB,
                ..MemoryUse::default()
            },
        })
    }

    #[test]
    fn each_size_counts_against_its_own_limit() {
        // The input is data, held, replay excess, resident and lasting waste. The result is the MiB until refusal,
        // waiting, starving, the ceiling and the machine's limit.
        for (case, measured, expected) in [
            ("an empty node", [0, 0, 0, 0, 0], [240, 260, 350, 350, 375]),
            ("the example", [200, 200, 0, 200, 0], [40, 60, 150, 150, 175]),
            ("a full node refuses", [240, 240, 0, 250, 10], [0, 20, 100, 100, 125]),
            ("data that has moved makes writes wait", [200, 200, 140, 200, 0], [40, 0, 10, 150, 175]),
            ("old states refuse nothing", [100, 345, 0, 345, 0], [140, -5, 5, 5, 30]),
            ("a node that the others have outgrown", [500, 100, 0, 100, 0], [-260, -240, 250, 250, 275]),
            ("new waste makes writes wait", [20, 20, 0, 340, 10], [220, 0, 10, 10, 35]),
            ("lasting waste refuses them", [20, 20, 0, 340, 320], [-10, 0, 10, 10, 35]),
        ] {
            let found = limits(measured);
            let found = [
                found.until_refusal_bytes,
                found.until_wait_bytes,
                found.until_starving_bytes,
                found.until_ceiling_bytes,
                found.until_oom_bytes,
            ];
            assert_eq!(found.map(|bytes| bytes >> 20), expected, "{case}");
        }
    }

    #[test]
    fn memory_is_given_back_when_that_gains_as_much_as_is_left() {
        for (measured, snapshots, defragmenting) in [
            ([200, 200, 70, 200, 0], false, false),
            ([200, 200, 71, 200, 0], true, false),
            ([340, 340, 5, 345, 0], false, false),
            ([340, 340, 6, 346, 0], true, true),
            ([100, 100, 0, 230, 20], false, false),
            ([100, 100, 0, 231, 20], false, true),
        ] {
            let found = limits(measured);
            assert_eq!((found.wants_snapshots, found.wants_defragmenting), (snapshots, defragmenting), "{measured:?}");
        }
    }

    #[test]
    fn memory_is_short_long_before_waste_refuses_writes() {
        assert_eq!([240, 241].map(|resident| limits([100, 100, 0, resident, resident - 100]).is_short), [false, true]);
    }

    #[test]
    fn the_working_memory_is_a_quarter_of_a_small_budget_and_little_of_a_large_one() {
        assert_eq!([320, 1_024, 32_768].map(|mib| working_bytes(mib * MIB) / MIB), [80, 256, 1_280]);
        assert_eq!(MemoryLimits::of(&MemoryMeasurement::default()), MemoryLimits::NONE);
    }
}
