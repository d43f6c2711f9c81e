//! Watches: a client requests a group's changes from an index on, and receives them as the replica applies them.
//!
//! Invariants:
//! - The correlation id of the `Watch` frame identifies the watch within its connection.
//! - Each `Changes` begins where the previous one ended, so a client can resume at `next` on another replica.
//! - The last frame of a watch is `Ended`, unless the connection closes first.
//! - Lists and texts are checked against their limits before they are copied out of a frame.
//!
//! The client decides how to react when a watch ends.

use super::archive::{self, AsString, AsVec, WireError};
use crate::frame::{self, FrameKind};
use crate::limits::{KEY_BYTES_MAX, TEXT_BYTES_MAX};
use rkyv::{Archive, Deserialize, Serialize};

/// A request to watch a group.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
pub struct WatchRequest {
    /// The group.
    pub group: u32,
    /// The first entry whose changes are sent; 0 means the next entry applied.
    pub from: u64,
    /// The key prefix to watch.
    pub prefix: Vec<u8>,
}

impl WatchRequest {
    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>, correlation: u32) -> usize {
        let mut frame = frame::begin(out, FrameKind::Watch, correlation);
        archive::append(frame.bytes(), self, 0);
        frame.finish()
    }
}

/// Why a watch ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
#[rkyv(derive(Clone, Copy, Debug))]
#[repr(u8)]
pub enum WatchEnd {
    /// This replica has the changes only from `index` on. If no other has more, the client should read the keys again
    /// and watch from there.
    Compacted = 1,
    /// The client read too slowly, and the next changes are no longer available.
    TooSlow = 2,
    /// This shard has no replica of the group.
    NotHere = 3,
    /// This shard has reached its limit of watches.
    Overloaded = 4,
    /// The replica does not yet know how current it is, or is going away.
    Unavailable = 5,
    /// The request can never be answered.
    BadRequest = 6,
}

/// A watch event, in the borrowed form used for encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Archive, Serialize)]
#[rkyv(as = ArchivedWatchEvent)]
pub enum WatchEventRef<'a> {
    /// Changes in the order they were made; the first frame of a watch may have none.
    Changes {
        /// The group.
        group: u32,
        /// All changes before this index have been sent. The frame may also hold some changes of this entry.
        next: u64,
        /// The changes, see [`super::items`].
        #[rkyv(with = AsVec)]
        items: &'a [u8],
    },
    /// The watch is over.
    Ended {
        /// The group.
        group: u32,
        /// Machine-readable reason.
        end: WatchEnd,
        /// See [`WatchEnd::Compacted`]; else 0.
        index: u64,
        /// Human-readable reason.
        #[rkyv(with = AsString)]
        message: &'a str,
    },
}

impl WatchEventRef<'_> {
    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>, correlation: u32) -> usize {
        let mut frame = frame::begin(out, FrameKind::WatchEvent, correlation);
        archive::append(frame.bytes(), self, 0);
        frame.finish()
    }
}

/// A watch event, owned.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Archive, Deserialize)]
#[cfg_attr(test, derive(Serialize))]
#[allow(missing_docs, reason = "the same fields as `WatchEventRef`")]
pub enum WatchEvent {
    /// See [`WatchEventRef::Changes`].
    Changes { group: u32, next: u64, items: Vec<u8> },
    /// See [`WatchEventRef::Ended`].
    Ended { group: u32, end: WatchEnd, index: u64, message: String },
}

impl WatchEvent {
    /// The borrowed form.
    #[must_use]
    pub fn as_event_ref(&self) -> WatchEventRef<'_> {
        match self {
            Self::Changes { group, next, items } => WatchEventRef::Changes { group: *group, next: *next, items },
            Self::Ended { group, end, index, message } => {
                WatchEventRef::Ended { group: *group, end: *end, index: *index, message }
            }
        }
    }
}

/// Reads the head of a `Watch` frame.
///
/// # Errors
/// The bytes are malformed, or the prefix exceeds the key size limit.
pub fn view_watch_request(bytes: &[u8]) -> Result<WatchRequest, WireError> {
    let archived: &ArchivedWatchRequest = archive::access(bytes, "watch")?;
    archive::check_bounds(archived.prefix.len() <= KEY_BYTES_MAX, bytes, "watch")?;
    archive::to_native::<WatchRequest>(archived, "watch")
}

/// Reads the head of a `WatchEvent` frame.
///
/// # Errors
/// The bytes are malformed, or the message is too long.
pub fn view_watch_event(bytes: &[u8]) -> Result<WatchEvent, WireError> {
    let archived: &ArchivedWatchEvent = archive::access(bytes, "watch event")?;
    let is_bounded = match archived {
        ArchivedWatchEvent::Changes { .. } => true,
        ArchivedWatchEvent::Ended { message, .. } => message.len() <= TEXT_BYTES_MAX,
    };
    archive::check_bounds(is_bounded, bytes, "watch event")?;
    archive::to_native::<WatchEvent>(archived, "watch event")
}

/// Appends the frame that cancels the watch with this correlation id. Returns its size.
pub fn append_unwatch(out: &mut Vec<u8>, correlation: u32) -> usize {
    frame::begin(out, FrameKind::Unwatch, correlation).finish()
}
