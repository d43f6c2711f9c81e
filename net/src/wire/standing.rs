//! What shards report to each other so that good nodes lead, and so that the time of a log outlives its leaders.
//!
//! Both messages are heads of `Report` frames. They are soft state: losing one makes no log wrong.

use rkyv::{Archive, Deserialize, Serialize};

use super::archive::{self, WireError};
use crate::frame::{self, FrameKind};

/// The correlation of a `Report` frame that holds a `Standing`.
pub(super) const STANDING: u32 = 4;
/// The correlation of a `Report` frame that holds a `LogTimeReading`.
pub(super) const LOG_TIME: u32 = 5;

/// The bytes of snapshot chunks that a receiver of this version keeps while it writes an earlier one.
pub const SNAPSHOT_WINDOW_BYTES: u64 = 4 << 20;

/// How well a shard could lead. The receiver replies at once with its own standing, so that the sender can measure the
/// round trip.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub struct Standing {
    /// The monotonic clock of the shard that asked.
    pub asked_us: u64,
    /// How long the sender takes to hear from a majority of the nodes; 0 if it cannot tell.
    pub quorum_us: u64,
    /// Whether this message is the reply to a standing that the receiver sent.
    pub is_answer: bool,
    /// The sender would serve clients far worse than others.
    pub is_slow: bool,
    /// Whether the sender has just lost a group, other than to the balance of leaders.
    pub has_lost_group: bool,
    /// Whether the sender has discarded its log, and waits for the answers of other nodes.
    pub lacks_log: bool,
}

/// A replica's reading of a group's log time: the clock by which keys expire, which `Clock` entries set and which runs
/// on between them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub struct LogTimeReading {
    /// The time that the newest committed `Clock` has set, as far as the sender knows.
    pub log_ms: u64,
    /// `log_ms`, plus at most the time since that entry was made.
    pub now_ms: u64,
    /// The group.
    pub group: u32,
    /// Some replica has been running at every moment since a leader last counted this time.
    pub has_run: bool,
    /// The sender leads, and counts the time.
    pub is_counting: bool,
    /// The sender is a new leader, and waits for the receiver's reading.
    pub is_question: bool,
}

impl Standing {
    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, STANDING);
        archive::append(frame.bytes(), self, 0);
        frame.finish()
    }
}

impl LogTimeReading {
    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, LOG_TIME);
        archive::append(frame.bytes(), self, 0);
        frame.finish()
    }
}

pub(super) fn view_standing(bytes: &[u8]) -> Result<Standing, WireError> {
    const NAME: &str = "standing";
    archive::check_bounds(bytes.len() == size_of::<ArchivedStanding>(), bytes, NAME)?;
    archive::to_native(archive::access::<ArchivedStanding>(bytes, NAME)?, NAME)
}

pub(super) fn view_log_time(bytes: &[u8]) -> Result<LogTimeReading, WireError> {
    const NAME: &str = "time of a log";
    archive::check_bounds(bytes.len() == size_of::<ArchivedLogTimeReading>(), bytes, NAME)?;
    archive::to_native(archive::access::<ArchivedLogTimeReading>(bytes, NAME)?, NAME)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const STANDING_BYTES: &[u8] = b"\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x01\0\x01\0";
    const LOG_TIME_BYTES: &[u8] = b"\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\0\0\0\x01\0\x01";

    #[test]
    fn both_messages_keep_their_bytes() {
        let standing =
            Standing { asked_us: 1, quorum_us: 2, is_answer: true, has_lost_group: true, ..Standing::default() };
        let reading =
            LogTimeReading { log_ms: 1, now_ms: 2, group: 3, has_run: true, is_counting: false, is_question: true };
        assert_eq!((view_standing(STANDING_BYTES), view_log_time(LOG_TIME_BYTES)), (Ok(standing), Ok(reading)));
        let mut bytes = Vec::new();
        standing.append_frame(&mut bytes);
        reading.append_frame(&mut bytes);
        for head in [STANDING_BYTES, LOG_TIME_BYTES] {
            assert!(bytes.windows(head.len()).any(|window| window == head));
        }
    }

    proptest! {
        #[test]
        fn only_bytes_of_the_right_length_with_real_flags_are_read(bytes in prop::collection::vec(0..3_u8, 18..26)) {
            let fits = |length: usize, flags: usize| bytes.len() == length && bytes[length - flags..].iter().all(|flag| *flag < 2);
            prop_assert_eq!(view_standing(&bytes).is_ok(), fits(STANDING_BYTES.len(), 4));
            prop_assert_eq!(view_log_time(&bytes).is_ok(), fits(LOG_TIME_BYTES.len(), 3));
        }
    }
}
