//! A snapshot chunk: its header, its length, its position in a file, and its errors.
//!
//! ```text
//!  0       4        8         10     11  12               16      20         24           32          40         48
//!  | magic | crc32c | version | kind | 0 | payload_length | group | head_crc | last_index | last_term | sequence | payload | zeros
//! ```
//! Invariants: the checksum covers all bytes after it up to the end of the payload, and each padding byte is checked. A
//! chunk takes the smallest whole number of blocks that holds it.
//! The order of chunks is checked in `reader`.

use std::ops::Range;

use ringraft_raft::EntryId;

use super::members::MembersError;
use super::{read_u32, read_u64};

/// The unit of direct I/O. A chunk's length is a multiple of it.
pub const BLOCK_BYTES: usize = 4_096;
/// Bytes before the payload.
pub(super) const HEADER_BYTES: usize = 48;
/// First bytes of every chunk.
pub(super) const MAGIC: [u8; 4] = *b"RSNP";
/// Version of the format, the records in the stream included.
pub(super) const VERSION: u16 = 1;
/// Payload bytes of the end chunk.
pub(super) const END_BYTES: usize = 24;
/// The checksum covers the bytes from this offset on.
const CHECKED_FROM: usize = 8;

/// Bytes of a full data chunk, header included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChunkBytes(u32);

impl ChunkBytes {
    /// The largest chunk size. It fits in a peer frame.
    pub const MAX: Self = Self(4 << 20);

    /// Accepts only a positive whole number of blocks, up to [`ChunkBytes::MAX`].
    #[must_use]
    pub fn new(bytes: u32) -> Option<Self> {
        let blocks = bytes / BLOCK_BYTES as u32;
        (blocks > 0 && blocks * BLOCK_BYTES as u32 == bytes && bytes <= Self::MAX.0).then_some(Self(bytes))
    }

    /// The number of bytes.
    #[must_use]
    pub fn get(self) -> usize {
        self.0 as usize
    }

    /// Bytes of the stream in a full data chunk.
    #[must_use]
    pub fn payload_bytes(self) -> usize {
        self.get() - HEADER_BYTES
    }
}

impl Default for ChunkBytes {
    fn default() -> Self {
        Self(256 << 10)
    }
}

/// The type of a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ChunkKind {
    Head = 1,
    Data = 2,
    End = 3,
}

/// The header, without its constant fields and the checksum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) kind: ChunkKind,
    pub(super) group: u32,
    /// Checksum of the snapshot's head; 0 in the head itself.
    pub(super) head_crc: u32,
    pub(super) last: EntryId,
    pub(super) sequence: u64,
}

impl Header {
    /// Writes the header into the space reserved before the payload in `chunk`, and appends the padding. Returns the
    /// checksum.
    pub(super) fn seal(&self, chunk: &mut Vec<u8>) -> u32 {
        let payload_bytes = (chunk.len() - HEADER_BYTES) as u32;
        chunk[0..4].copy_from_slice(&MAGIC);
        chunk[8..10].copy_from_slice(&VERSION.to_le_bytes());
        chunk[10..12].copy_from_slice(&[self.kind as u8, 0]);
        for (position, word) in [payload_bytes, self.group, self.head_crc].into_iter().enumerate() {
            chunk[12 + 4 * position..16 + 4 * position].copy_from_slice(&word.to_le_bytes());
        }
        for (position, word) in [self.last.index, self.last.term, self.sequence].into_iter().enumerate() {
            chunk[24 + 8 * position..32 + 8 * position].copy_from_slice(&word.to_le_bytes());
        }
        let crc = crc32c::crc32c(&chunk[CHECKED_FROM..]);
        chunk[4..8].copy_from_slice(&crc.to_le_bytes());
        chunk.resize(chunk.len().next_multiple_of(BLOCK_BYTES), 0);
        crc
    }

    /// Reads and checks one whole chunk: its header, its checksum, its payload.
    pub(super) fn open(chunk: &[u8]) -> Result<(Self, u32, &[u8]), ChunkProblem> {
        let expected = chunk_length(chunk)?;
        if chunk.len() != expected {
            return Err(ChunkProblem::Size { bytes: chunk.len(), expected });
        }
        let (content, zeros) = chunk.split_at(HEADER_BYTES + read_u32(chunk, 12) as usize);
        let (found, computed) = (read_u32(chunk, 4), crc32c::crc32c(&content[CHECKED_FROM..]));
        if found != computed {
            return Err(ChunkProblem::Checksum { found, computed });
        }
        if zeros.iter().any(|byte| *byte != 0) {
            return Err(ChunkProblem::Padding);
        }
        let version = u16::from_le_bytes([chunk[8], chunk[9]]);
        if version != VERSION {
            return Err(ChunkProblem::Version(version));
        }
        let kind = match [chunk[10], chunk[11]] {
            [1, 0] => ChunkKind::Head,
            [2, 0] => ChunkKind::Data,
            [3, 0] => ChunkKind::End,
            _ => return Err(ChunkProblem::Kind(chunk[10])),
        };
        let last = EntryId { index: read_u64(chunk, 24), term: read_u64(chunk, 32) };
        let (group, head_crc, sequence) = (read_u32(chunk, 16), read_u32(chunk, 20), read_u64(chunk, 40));
        Ok((Self { kind, group, head_crc, last, sequence }, found, &content[HEADER_BYTES..]))
    }
}

/// The length of the chunk at the start of `bytes`, which must include its header. The rest of the chunk is not
/// checked.
///
/// # Errors
/// The bytes do not start with a chunk header.
pub fn chunk_length(bytes: &[u8]) -> Result<usize, ChunkProblem> {
    if bytes.len() < HEADER_BYTES {
        return Err(ChunkProblem::Size { bytes: bytes.len(), expected: BLOCK_BYTES });
    }
    if bytes[..4] != MAGIC {
        return Err(ChunkProblem::Magic { zero: bytes.iter().all(|byte| *byte == 0) });
    }
    let payload_bytes = read_u32(bytes, 12);
    let chunk_bytes = (HEADER_BYTES as u64 + u64::from(payload_bytes)).next_multiple_of(BLOCK_BYTES as u64);
    if chunk_bytes > ChunkBytes::MAX.get() as u64 {
        return Err(ChunkProblem::Length { payload_bytes });
    }
    Ok(chunk_bytes as usize)
}

/// The positions of the chunks in a complete file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Layout {
    chunk_bytes: ChunkBytes,
    data_bytes: u64,
}

impl Layout {
    /// The layout of a file of `file_bytes`; `None` if no snapshot can have this length.
    #[must_use]
    pub fn new(chunk_bytes: ChunkBytes, file_bytes: u64) -> Option<Self> {
        let data_bytes = file_bytes.checked_sub(2 * BLOCK_BYTES as u64)?;
        data_bytes.is_multiple_of(BLOCK_BYTES as u64).then_some(Self { chunk_bytes, data_bytes })
    }

    /// Chunks of the file, head and end included.
    #[must_use]
    pub fn chunks(&self) -> u64 {
        2 + self.data_bytes.div_ceil(self.chunk_bytes.get() as u64)
    }

    /// The byte range of chunk `sequence`, if it exists.
    #[must_use]
    pub fn place(&self, sequence: u64) -> Option<Range<u64>> {
        let (block, chunk) = (BLOCK_BYTES as u64, self.chunk_bytes.get() as u64);
        let data_end = block + self.data_bytes;
        if sequence == 0 {
            return Some(0..block);
        }
        match self.chunks().checked_sub(sequence)? {
            0 => None,
            1 => Some(data_end..data_end + block),
            _ => {
                let start = block + (sequence - 1) * chunk;
                Some(start..data_end.min(start + chunk))
            }
        }
    }
}

/// Why a chunk is not the next one of its snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the snapshot is invalid in chunk {sequence} (at byte {offset}): {problem}")]
pub struct ChunkError {
    /// The expected chunk's sequence number.
    pub sequence: u64,
    /// Where it begins in the file.
    pub offset: u64,
    /// What is wrong.
    pub problem: ChunkProblem,
}

impl ChunkError {
    /// Whether resending can help, because the bytes were damaged or arrived out of order.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        use ChunkProblem::*;
        matches!(self.problem, Size { .. } | Magic { .. } | Length { .. } | Checksum { .. } | Padding | Sequence { .. })
    }
}

/// Why a head is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HeadProblem {
    /// The length does not match the member counts.
    #[error("it has {bytes} bytes")]
    Length {
        /// The actual length.
        bytes: usize,
    },
    /// The chunk size is invalid.
    #[error("chunks of {0} bytes")]
    ChunkBytes(u32),
    /// The member lists are invalid.
    #[error(transparent)]
    Members(#[from] MembersError),
}

/// What is wrong with a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChunkProblem {
    /// The length does not match the header.
    #[error("{bytes} bytes where the chunk has {expected}")]
    Size {
        /// The actual length.
        bytes: usize,
        /// The expected length.
        expected: usize,
    },
    /// The magic number is wrong.
    #[error("no chunk begins here{}", if *zero { ", all is zero" } else { "" })]
    Magic {
        /// Whether all bytes are zero.
        zero: bool,
    },
    /// The payload length exceeds the maximum.
    #[error("its header claims a payload of {payload_bytes} bytes")]
    Length {
        /// The payload length in the header.
        payload_bytes: u32,
    },
    /// The checksum does not match.
    #[error("its checksum is {found:08x} but its bytes give {computed:08x}")]
    Checksum {
        /// The stored checksum.
        found: u32,
        /// The computed checksum.
        computed: u32,
    },
    /// The padding is not zero.
    #[error("the padding after its payload is not zero")]
    Padding,
    /// The chunk is intact but has another format version.
    #[error("it has format version {0}, but this release reads version {VERSION}")]
    Version(u16),
    /// The chunk is intact, but its kind is unknown or not allowed here.
    #[error("a chunk of kind {0} is not allowed here")]
    Kind(u8),
    /// The chunk is intact but out of order.
    #[error("it is chunk {found}")]
    Sequence {
        /// Its sequence number.
        found: u64,
    },
    /// The chunk is intact but belongs to another snapshot.
    #[error("it belongs to another snapshot: {what} is {found}, not {expected}")]
    Other {
        /// The field that differs.
        what: &'static str,
        /// The value in the chunk.
        found: u64,
        /// The expected value.
        expected: u64,
    },
    /// The chunk is intact, but its payload has the wrong length for its position.
    #[error("its payload has {payload_bytes} bytes; a chunk here has {expected}")]
    Payload {
        /// The actual length.
        payload_bytes: usize,
        /// The expected length.
        expected: usize,
    },
    /// A data chunk follows one that is not full.
    #[error("data after the last data chunk")]
    BehindLast,
    /// The head is intact but has invalid values.
    #[error("its head is invalid: {0}")]
    Head(HeadProblem),
    /// The end chunk does not match the preceding chunks.
    #[error("its {what} is {found} but the chunks before give {expected}")]
    End {
        /// The field that differs.
        what: &'static str,
        /// The value in the end chunk.
        found: u64,
        /// The expected value.
        expected: u64,
    },
    /// Nothing may follow the end.
    #[error("it comes after the end of the snapshot")]
    BehindEnd,
}
