//! A shard's condition, sent to the same shard of every other node: its clock, its space and its disk's speed.
//!
//! It is the head of a `Report` frame whose correlation is [`CONDITION`].
//! It is soft state: the safety of a log never depends on it.

use rkyv::{Archive, Deserialize, Serialize};

use super::archive::{self, WireError};
use crate::frame::{self, FrameKind};

/// The correlation of a `Report` frame that holds a [`Condition`].
pub const CONDITION: u32 = 1;

/// The condition of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub struct Condition {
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
    pub memory_room_bytes: i64,
    /// How much the data of the shard may grow on its disk. Negative if it is too large.
    pub disk_room_bytes: i64,
    /// The mean time of a flush in the last second.
    pub flush_us: u64,
    /// The bytes that the shard wrote to its log in the last second.
    pub flushed_bytes: u64,
    /// Whether the shard should be given groups to lead.
    pub is_fit: bool,
}

impl Condition {
    /// A shard that knows of no limit.
    pub const UNBOUNDED: Self = Self {
        sent_us: 0,
        echo_us: 0,
        unix_ms: 0,
        memory_bytes: 0,
        memory_budget_bytes: 0,
        memory_room_bytes: i64::MAX,
        disk_room_bytes: i64::MAX,
        flush_us: 0,
        flushed_bytes: 0,
        is_fit: true,
    };

    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, CONDITION);
        archive::append(frame.bytes(), self, 0);
        frame.finish()
    }
}

/// Reads the head of a `Report` frame whose correlation is [`CONDITION`].
///
/// # Errors
/// The bytes are malformed.
pub fn view_condition(bytes: &[u8]) -> Result<Condition, WireError> {
    const NAME: &str = "condition";
    archive::check_bounds(bytes.len() == size_of::<ArchivedCondition>(), bytes, NAME)?;
    archive::to_native(archive::access::<ArchivedCondition>(bytes, NAME)?, NAME)
}
