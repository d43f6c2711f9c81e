//! Frames: how bytes of a connection become messages and back.
//!
//! Step 1 of a write: receiving. This is the first code that reads a client's bytes, and the last that writes them.
//!
//! ```text
//!  0       2         3      4             8             12            16              20                24
//!  +-------+---------+------+-------------+-------------+-------------+---------------+-----------------+------+------+
//!  | magic | version | kind | head_length | tail_length | correlation | head_checksum | header_checksum | head | tail |
//!  |  u16  |   u8    |  u8  |     u32     |     u32     |     u32     |      u32      |       u32       |      |      |
//!  +-------+---------+------+-------------+-------------+-------------+---------------+-----------------+------+------+
//! ```
//!
//! All integers are little endian. `header_checksum` is the CRC32C of bytes 0..20, `head_checksum` that of the head. The
//! header has its own so that a flipped bit in a length is found at once, and not after waiting for bytes that will never
//! come. Data in a tail carries its own checksums (WAL records).
//!
//! Invariants: what [`parse`] returns has a correct header and head, lies within the limits, and `total_bytes` is exactly
//! the header, the head and the tail; a frame is parsed the same however the stream was split.
//!
//! It does not look into heads or tails, and copies nothing.

use crate::checksum::checksum;
use crate::limits::Limits;
use crate::rules;

/// First two bytes of every frame.
pub const MAGIC: u16 = 0x5252;
/// Version of the frame header.
pub const VERSION: u8 = 1;
/// Bytes of the header.
pub const HEADER_BYTES: usize = 24;

const HEADER_CHECKSUM_OFFSET: usize = 20;
const HEAD_CHECKSUM_OFFSET: usize = 16;
const _: () = assert!(HEADER_CHECKSUM_OFFSET + 4 == HEADER_BYTES && HEAD_CHECKSUM_OFFSET + 4 == HEADER_CHECKSUM_OFFSET);

/// The type of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u8)]
pub enum FrameKind {
    /// The dialing side identifies itself and the node it expects.
    Hello = 1,
    /// The accepting side identifies itself and sends the topology.
    Welcome = 2,
    /// The accepting side gives its reason for refusing; nothing follows.
    Refused = 3,
    /// A client's request.
    Request = 4,
    /// The reply to a request, with the same correlation id.
    Reply = 5,
    /// One message of a group's consensus, without entries.
    Raft = 6,
    /// An `AppendEntries` head with entry records as its tail.
    Append = 7,
    /// Hash of a group's state at an index.
    Digest = 8,
    /// A client asks for the state of a shard.
    Status = 9,
    /// The answer: JSON text as the head.
    StatusReply = 10,
    /// The sender is about to close on purpose.
    Goodbye = 11,
    /// An administrative request.
    Admin = 12,
    /// The answer, with its correlation.
    AdminReply = 13,
    /// A chunk of a snapshot as its tail.
    Snapshot = 14,
    /// The progress of a snapshot's receiver.
    SnapshotAnswer = 15,
    /// The status of a node and of the groups it leads.
    Report = 16,
    /// A request to transfer a group's leadership to another node.
    TransferWish = 17,
    /// Heartbeats of many groups.
    Heartbeats = 18,
    /// Responses to heartbeats.
    HeartbeatAnswers = 19,
    /// A client subscribes to the changes of a group.
    Watch = 20,
    /// Changes, or the end of a watch, with its correlation.
    WatchEvent = 21,
    /// The client cancels the watch with this correlation id.
    Unwatch = 22,
    /// A dialing node identifies its data directory, right after its `Hello`.
    Introduction = 23,
    /// A client without a certificate authenticates. This must be its first frame.
    Token = 24,
}

impl FrameKind {
    /// All kinds, in the order of their numbers.
    pub const ALL: [Self; 24] = [
        Self::Hello,
        Self::Welcome,
        Self::Refused,
        Self::Request,
        Self::Reply,
        Self::Raft,
        Self::Append,
        Self::Digest,
        Self::Status,
        Self::StatusReply,
        Self::Goodbye,
        Self::Admin,
        Self::AdminReply,
        Self::Snapshot,
        Self::SnapshotAnswer,
        Self::Report,
        Self::TransferWish,
        Self::Heartbeats,
        Self::HeartbeatAnswers,
        Self::Watch,
        Self::WatchEvent,
        Self::Unwatch,
        Self::Introduction,
        Self::Token,
    ];

    #[inline]
    fn from_number(number: u8) -> Option<Self> {
        Self::ALL.get(usize::from(number).wrapping_sub(1)).copied()
    }
}

/// One frame, borrowed from the received bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Frame<'a> {
    /// The frame type.
    pub kind: FrameKind,
    /// An id chosen by the requester and repeated in the reply.
    pub correlation: u32,
    /// The archive. Its checksum has been verified.
    pub head: &'a [u8],
    /// Bytes with checksums of their own.
    pub tail: &'a [u8],
    /// Size of the whole frame, including the header.
    pub total_bytes: usize,
}

/// Why bytes are not a valid frame. Every such error ends the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    /// The bytes do not start like a frame.
    #[error(
        "not a ringraft frame: starts with {found:#06x}, not {MAGIC:#06x}; is the address that of a ringraft shard?"
    )]
    Magic {
        /// The magic number received.
        found: u16,
    },
    /// A frame header of another version.
    #[error("frame version {found}, but this side speaks {VERSION}; run the same release on both sides")]
    Version {
        /// The version received.
        found: u8,
    },
    /// The header was damaged.
    #[error("frame header checksum {stored:#010x}, but its bytes give {computed:#010x}")]
    HeaderChecksum {
        /// The checksum in the frame.
        stored: u32,
        /// The checksum of the received bytes.
        computed: u32,
    },
    /// An intact header with a kind this release does not know.
    #[error("unknown frame kind {found}; run the same release on both sides")]
    Kind {
        /// The kind received.
        found: u8,
    },
    /// The frame announces more bytes than the connection allows.
    #[error("frame of {bytes} bytes, but at most {bytes_max} are allowed here")]
    TooLarge {
        /// Header, head and tail.
        bytes: u64,
        /// The limit.
        bytes_max: usize,
    },
    /// The head was damaged.
    #[error("frame head checksum {stored:#010x}, but its bytes give {computed:#010x}")]
    HeadChecksum {
        /// The checksum in the frame.
        stored: u32,
        /// The checksum of the received bytes.
        computed: u32,
    },
}

impl FrameError {
    /// Whether the bytes were corrupted in transit, so that a new connection may succeed.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::HeaderChecksum { .. } | Self::HeadChecksum { .. })
    }
}

/// Reads the first frame of `bytes`.
///
/// `Ok(None)` means that more bytes are needed; see [`bytes_needed`] for how many.
///
/// # Errors
/// [`FrameError`] when the bytes cannot be, or become, a frame of this release within `limits`.
#[inline]
pub fn parse<'a>(bytes: &'a [u8], limits: &Limits) -> Result<Option<Frame<'a>>, FrameError> {
    let Some((header, body)) = bytes.split_first_chunk::<HEADER_BYTES>() else {
        check_prefix(bytes)?;
        return Ok(None);
    };
    let header = Header::read(header, limits)?;
    if body.len() < header.head_length + header.tail_length {
        return Ok(None);
    }
    let (head, body) = body.split_at(header.head_length);
    let computed = checksum(head);
    if rules::is_damaged(header.head_checksum, computed) {
        return Err(FrameError::HeadChecksum { stored: header.head_checksum, computed });
    }
    let tail = &body[..header.tail_length];
    let total_bytes = HEADER_BYTES + head.len() + tail.len();
    Ok(Some(Frame { kind: header.kind, correlation: header.correlation, head, tail, total_bytes }))
}

/// The number of bytes that [`parse`] needs for the first frame: the header size until the header is complete, then the
/// frame size. Never exceeds the limits.
///
/// # Errors
/// The header errors of [`parse`].
pub fn bytes_needed(bytes: &[u8], limits: &Limits) -> Result<usize, FrameError> {
    let Some((header, _)) = bytes.split_first_chunk::<HEADER_BYTES>() else {
        check_prefix(bytes)?;
        return Ok(HEADER_BYTES);
    };
    let header = Header::read(header, limits)?;
    Ok(HEADER_BYTES + header.head_length + header.tail_length)
}

/// Checks the magic number and version of an incomplete header, so that garbage is refused at its first bytes.
#[inline]
fn check_prefix(bytes: &[u8]) -> Result<(), FrameError> {
    if let Some(&[low, high]) = bytes.first_chunk::<2>() {
        let found = u16::from_le_bytes([low, high]);
        if found != MAGIC {
            return Err(FrameError::Magic { found });
        }
    }
    match bytes.get(2) {
        Some(&found) if found != VERSION => Err(FrameError::Version { found }),
        _ => Ok(()),
    }
}

struct Header {
    kind: FrameKind,
    correlation: u32,
    head_length: usize,
    tail_length: usize,
    head_checksum: u32,
}

impl Header {
    #[inline]
    fn read(bytes: &[u8; HEADER_BYTES], limits: &Limits) -> Result<Self, FrameError> {
        let magic = u16::from_le_bytes([bytes[0], bytes[1]]);
        if magic != MAGIC {
            return Err(FrameError::Magic { found: magic });
        }
        if bytes[2] != VERSION {
            return Err(FrameError::Version { found: bytes[2] });
        }
        let stored = read_u32(bytes, HEADER_CHECKSUM_OFFSET);
        let computed = checksum(&bytes[..HEADER_CHECKSUM_OFFSET]);
        if rules::is_damaged(stored, computed) {
            return Err(FrameError::HeaderChecksum { stored, computed });
        }
        let kind = FrameKind::from_number(bytes[3]).ok_or(FrameError::Kind { found: bytes[3] })?;
        let (head_length, tail_length) = (read_u32(bytes, 4), read_u32(bytes, 8));
        let total = HEADER_BYTES as u64 + u64::from(head_length) + u64::from(tail_length);
        if total > limits.frame_bytes_max as u64 {
            return Err(FrameError::TooLarge { bytes: total, bytes_max: limits.frame_bytes_max });
        }
        Ok(Self {
            kind,
            correlation: read_u32(bytes, 12),
            head_length: head_length as usize,
            tail_length: tail_length as usize,
            head_checksum: read_u32(bytes, HEAD_CHECKSUM_OFFSET),
        })
    }
}

#[inline]
fn read_u32(bytes: &[u8; HEADER_BYTES], offset: usize) -> u32 {
    u32::from_le_bytes([bytes[offset], bytes[offset + 1], bytes[offset + 2], bytes[offset + 3]])
}

/// A frame being written at the end of an outgoing buffer. Append the head, call [`FrameWriter::end_head`], append the
/// tail if any, then call [`FrameWriter::finish`]. Dropping an unfinished writer removes its bytes.
#[derive(Debug)]
#[must_use = "a frame that is not finished is removed again"]
pub struct FrameWriter<'a> {
    out: &'a mut Vec<u8>,
    start: usize,
    /// 0 until `end_head`; a frame's head never ends at offset 0.
    head_end: usize,
    finished: bool,
}

/// Starts a frame at the end of `out`.
#[inline]
pub fn begin(out: &mut Vec<u8>, kind: FrameKind, correlation: u32) -> FrameWriter<'_> {
    let start = out.len();
    let mut header = [0u8; HEADER_BYTES];
    header[0..2].copy_from_slice(&MAGIC.to_le_bytes());
    header[2] = VERSION;
    header[3] = kind as u8;
    header[12..16].copy_from_slice(&correlation.to_le_bytes());
    out.extend_from_slice(&header);
    FrameWriter { out, start, head_end: 0, finished: false }
}

impl FrameWriter<'_> {
    /// The buffer, to append head or tail bytes to. Bytes before the frame must not be touched.
    #[inline]
    pub fn bytes(&mut self) -> &mut Vec<u8> {
        self.out
    }

    /// Everything appended so far is the head; what follows is the tail.
    #[inline]
    pub fn end_head(&mut self) {
        self.head_end = self.out.len();
    }

    /// Fills in lengths and checksums. Returns the frame size.
    ///
    /// # Panics
    /// When head or tail are longer than 4 GiB: the callers bound both far below.
    #[inline]
    pub fn finish(mut self) -> usize {
        let head_end = if self.head_end == 0 { self.out.len() } else { self.head_end };
        let head_start = self.start + HEADER_BYTES;
        let head_length = u32::try_from(head_end - head_start).expect("head below 4 GiB");
        let tail_length = u32::try_from(self.out.len() - head_end).expect("tail below 4 GiB");
        let frame = &mut self.out[self.start..];
        let head_checksum = checksum(&frame[HEADER_BYTES..HEADER_BYTES + head_length as usize]);
        frame[4..8].copy_from_slice(&head_length.to_le_bytes());
        frame[8..12].copy_from_slice(&tail_length.to_le_bytes());
        frame[HEAD_CHECKSUM_OFFSET..HEADER_CHECKSUM_OFFSET].copy_from_slice(&head_checksum.to_le_bytes());
        let header_checksum = checksum(&frame[..HEADER_CHECKSUM_OFFSET]);
        frame[HEADER_CHECKSUM_OFFSET..HEADER_BYTES].copy_from_slice(&header_checksum.to_le_bytes());
        self.finished = true;
        self.out.len() - self.start
    }
}

impl Drop for FrameWriter<'_> {
    #[inline]
    fn drop(&mut self) {
        if !self.finished {
            self.out.truncate(self.start);
        }
    }
}

/// Sets the correlation id of an encoded frame, and updates the header checksum. A retry uses this to send the same
/// request bytes under a new id.
///
/// # Panics
/// When `frame` is shorter than a header.
#[inline]
pub fn set_correlation(frame: &mut [u8], correlation: u32) {
    frame[12..16].copy_from_slice(&correlation.to_le_bytes());
    let checksum = checksum(&frame[..HEADER_CHECKSUM_OFFSET]);
    frame[HEADER_CHECKSUM_OFFSET..HEADER_BYTES].copy_from_slice(&checksum.to_le_bytes());
}

/// The offset at which the head of an encoded frame ends.
#[inline]
pub(crate) fn head_end(frame: &[u8]) -> usize {
    let header = frame.first_chunk().expect("an encoded frame has a header");
    HEADER_BYTES + read_u32(header, 4) as usize
}

/// The head of a frame that this process has encoded.
#[inline]
#[must_use]
pub fn head_of(frame: &[u8]) -> &[u8] {
    &frame[HEADER_BYTES..head_end(frame)]
}

/// Gives a tail to the one frame in `frame`, which has none yet. The caller must then call [`set_correlation`], which
/// updates the header checksum.
#[inline]
pub fn add_tail(frame: &mut Vec<u8>, append: impl FnOnce(&mut Vec<u8>)) {
    append(frame);
    let tail_length = (frame.len() - head_end(frame)) as u32;
    frame[8..12].copy_from_slice(&tail_length.to_le_bytes());
}

/// Recomputes the head checksum of a frame, after its head was changed. The caller must then call
/// [`set_correlation`], which updates the header checksum.
#[inline]
pub(crate) fn set_head_checksum(frame: &mut [u8]) {
    let checksum = checksum(head_of(frame));
    frame[HEAD_CHECKSUM_OFFSET..HEADER_CHECKSUM_OFFSET].copy_from_slice(&checksum.to_le_bytes());
}
