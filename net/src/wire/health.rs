//! What a shard reports to the same shard of the other nodes about its clock, its memory, its disk and its replicas.
//!
//! Both messages are heads of `Report` frames. They are soft state: losing one makes no log wrong.

use rkyv::{Archive, Deserialize, Serialize};

use super::archive::{self, WireError};
use crate::frame::{self, FrameKind};
use crate::slots::SLOTS;

/// The correlation of a `Report` frame that holds a `HealthReport`.
pub(super) const HEALTH: u32 = 6;
/// The correlation of a `Report` frame that holds `StateSizes`.
pub(super) const STATE_SIZES: u32 = 7;

/// Upper bound on the size of a replica's state. It ensures that the sizes of all groups add up without overflow.
pub const STATE_BYTES_MAX: u64 = 1 << 48;

/// The health of a shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub struct HealthReport {
    /// The sender's monotonic clock.
    pub sent_us: u64,
    /// The last `sent_us` that the sender got from the receiver, plus the time since it arrived; 0 if none has arrived.
    /// The receiver uses this to bound the delay of this frame.
    pub echo_us: u64,
    /// The sender's wall clock; 0 if it has none.
    pub unix_ms: u64,
    /// The memory that its node uses.
    pub memory_bytes: u64,
    /// The budget of its node; 0 if it has none.
    pub memory_budget_bytes: u64,
    /// How much the data of its node may grow in memory. Negative if it is too large.
    pub free_memory_bytes: i64,
    /// How much the data of the shard may grow on its disk. Negative if it is too large.
    pub free_space_bytes: i64,
    /// The bytes that a leader may add to this shard in one tick. At 0, writes that add bytes wait.
    pub credit_bytes: u64,
    /// The shard keeps this much space for its next snapshot.
    pub largest_snapshot_bytes: u64,
    /// The mean time of a flush in the last second.
    pub flush_us: u64,
    /// The bytes that the shard wrote to its log in the last second.
    pub flushed_bytes: u64,
    /// Whether the shard should be given groups to lead.
    pub is_fit: bool,
}

/// The state of one replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub struct StateSize {
    /// The index of the replica's last applied entry.
    pub applied: u64,
    /// The memory of its keys and sessions as of that entry.
    pub data_bytes: u64,
    /// The group.
    pub group: u32,
    /// Whether the replica has caught up since its start and is not short of memory. If so, `data_bytes` was the size
    /// of the group's state a moment ago.
    pub is_current: bool,
    /// Whether the replica lacks the memory to apply further entries.
    pub is_starved: bool,
    /// Whether the replica could hold the group's present state, and asks the leader for a new snapshot.
    pub wants_snapshot: bool,
}

/// The states of all replicas of a shard, in the order of their groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub struct StateSizes(pub Vec<StateSize>);

impl HealthReport {
    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, HEALTH);
        archive::append(frame.bytes(), self, 0);
        frame.finish()
    }
}

impl StateSizes {
    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, STATE_SIZES);
        archive::append(frame.bytes(), self, self.0.len());
        frame.finish()
    }

    /// The state of the replica of `group`, if the shard has one.
    #[must_use]
    pub fn of(&self, group: u32) -> Option<&StateSize> {
        self.0.binary_search_by_key(&group, |size| size.group).ok().map(|at| &self.0[at])
    }
}

pub(super) fn view_health(bytes: &[u8]) -> Result<HealthReport, WireError> {
    const NAME: &str = "health report";
    archive::check_bounds(bytes.len() == size_of::<ArchivedHealthReport>(), bytes, NAME)?;
    archive::to_native(archive::access::<ArchivedHealthReport>(bytes, NAME)?, NAME)
}

pub(super) fn view_state_sizes(bytes: &[u8]) -> Result<StateSizes, WireError> {
    const NAME: &str = "list of state sizes";
    let archived = archive::access::<ArchivedStateSizes>(bytes, NAME)?;
    let is_bounded = archived.0.len() <= SLOTS as usize
        && archived.0.iter().all(|size| size.data_bytes.to_native() <= STATE_BYTES_MAX);
    archive::check_bounds(is_bounded, bytes, NAME)?;
    archive::to_native(archived, NAME)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn health_bytes() -> Vec<u8> {
        (1..=11_u64).flat_map(u64::to_le_bytes).chain([1]).collect()
    }

    const SIZES_BYTES: &[u8] = b"\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\0\0\0\0\x01\x01\xe9\xff\xff\xff\x01\0\0\0";

    #[test]
    fn both_messages_keep_their_bytes() {
        let health = HealthReport {
            sent_us: 1,
            echo_us: 2,
            unix_ms: 3,
            memory_bytes: 4,
            memory_budget_bytes: 5,
            free_memory_bytes: 6,
            free_space_bytes: 7,
            credit_bytes: 8,
            largest_snapshot_bytes: 9,
            flush_us: 10,
            flushed_bytes: 11,
            is_fit: true,
        };
        let size = StateSize {
            applied: 1,
            data_bytes: 2,
            group: 3,
            is_current: false,
            is_starved: true,
            wants_snapshot: true,
        };
        let (sizes, mut bytes) = (StateSizes(vec![size]), Vec::new());
        health.append_frame(&mut bytes);
        sizes.append_frame(&mut bytes);
        for head in [&health_bytes(), SIZES_BYTES] {
            assert!(bytes.windows(head.len()).any(|window| window == head));
        }
        assert_eq!((sizes.of(3), sizes.of(2)), (Some(&size), None));
        assert_eq!((view_health(&health_bytes()), view_state_sizes(SIZES_BYTES)), (Ok(health), Ok(sizes)));
    }

    proptest! {
        #[test]
        fn damaged_bytes_are_refused_or_read_but_never_panic(at in 0..89_usize, byte in any::<u8>()) {
            let (mut health, mut sizes) = (health_bytes(), SIZES_BYTES.to_vec());
            (health[at], sizes[at % SIZES_BYTES.len()]) = (byte, byte);
            prop_assert_eq!(view_health(&health).is_ok(), at < 88 || byte < 2);
            prop_assert!(view_health(&health[..at]).is_err());
            prop_assert!(view_state_sizes(&sizes).map_or(0, |sizes| sizes.0.len()) <= 1);
        }
    }
}
