//! Checks chunks in order and yields their content.
//!
//! Invariants: a rejected chunk does not change the reader, so the correct one may follow. No input causes a panic. The
//! reader buffers none of the stream.
//! Chunks may come from a file or from frames. An interrupted transfer resumes at `next_sequence`.
//!
//! ```text
//!  head ---> data (full) ---> ... ---> data (perhaps shorter) ---> end
//! ```

use ringraft_raft::GroupId;

use super::chunk::{ChunkError, ChunkKind, ChunkProblem, END_BYTES, Header};
use super::head::FileHead;
use super::{read_u32, read_u64};

/// The group, cluster and limits that the snapshot must match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Expected {
    /// The group.
    pub group: GroupId,
    /// Checksum of the cluster's identity.
    pub identity: u32,
    /// Digest of the limits that affect the result of applying a log.
    pub limits_digest: u64,
}

impl Expected {
    /// Takes the expected values from the snapshot's own first chunk, to read snapshots of any cluster.
    pub(super) fn from_first_chunk(group: GroupId, chunk: &[u8]) -> Result<Self, ChunkProblem> {
        let (header, _, payload) = Header::open(chunk)?;
        if header.kind != ChunkKind::Head {
            return Err(ChunkProblem::Kind(header.kind as u8));
        }
        let head = FileHead::read(payload, header.last).map_err(ChunkProblem::Head)?;
        Ok(Self { group, identity: head.identity, limits_digest: head.limits_digest })
    }
}

/// The content of a chunk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Chunk<'a> {
    /// The snapshot's metadata.
    Head(FileHead),
    /// The next bytes of the stream.
    Data(&'a [u8]),
    /// The snapshot is complete.
    End,
}

/// A snapshot being read.
#[derive(Clone, Debug)]
pub struct ChunkReader {
    expected: Expected,
    sequence: u64,
    offset: u64,
    /// The expected header of data chunks, apart from the sequence, and the payload length of a full chunk.
    stream: Option<(Header, usize)>,
    chain_crc: u32,
    payload_bytes: u64,
    last_data: bool,
    ended: bool,
}

impl ChunkReader {
    /// A reader before the first chunk.
    #[must_use]
    pub fn new(expected: Expected) -> Self {
        let (sequence, offset, chain_crc, payload_bytes) = (0, 0, 0, 0);
        let (stream, last_data, ended) = (None, false, false);
        Self { expected, sequence, offset, stream, chain_crc, payload_bytes, last_data, ended }
    }

    /// Number of the chunk that must come next.
    #[must_use]
    pub fn next_sequence(&self) -> u64 {
        self.sequence
    }

    /// The file offset of the next chunk.
    #[must_use]
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Whether all chunks have been read, including the end.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.ended
    }

    /// Consumes the next complete chunk.
    ///
    /// # Errors
    /// The bytes are not the next chunk of this snapshot. The reader is unchanged.
    pub fn take<'a>(&mut self, chunk: &'a [u8]) -> Result<Chunk<'a>, ChunkError> {
        let (sequence, offset) = (self.sequence, self.offset);
        self.check(chunk).map_err(|problem| ChunkError { sequence, offset, problem })
    }

    fn check<'a>(&mut self, chunk: &'a [u8]) -> Result<Chunk<'a>, ChunkProblem> {
        if self.ended {
            return Err(ChunkProblem::BehindEnd);
        }
        let (header, crc, payload) = Header::open(chunk)?;
        if header.group != self.expected.group.0 {
            return other("the group", header.group, self.expected.group.0);
        }
        let taken = match self.stream {
            None => Chunk::Head(self.head(header, crc, payload)?),
            Some((stream, full)) => {
                // A repeated head has no `head_crc` to compare.
                if header.kind != ChunkKind::Head {
                    same_stream(&header, &stream)?;
                }
                if header.sequence != self.sequence {
                    return Err(ChunkProblem::Sequence { found: header.sequence });
                }
                self.behind_head(header.kind, payload, full)?
            }
        };
        self.chain_crc = crc32c::crc32c_append(self.chain_crc, &crc.to_le_bytes());
        self.sequence += 1;
        self.offset += chunk.len() as u64;
        Ok(taken)
    }

    fn head(&mut self, header: Header, crc: u32, payload: &[u8]) -> Result<FileHead, ChunkProblem> {
        if header.sequence != 0 {
            return Err(ChunkProblem::Sequence { found: header.sequence });
        }
        if header.kind != ChunkKind::Head {
            return Err(ChunkProblem::Kind(header.kind as u8));
        }
        same_stream(&header, &Header { head_crc: 0, ..header })?;
        let head = FileHead::read(payload, header.last).map_err(ChunkProblem::Head)?;
        if head.identity != self.expected.identity {
            return other("the identity of the cluster", head.identity, self.expected.identity);
        }
        if head.limits_digest != self.expected.limits_digest {
            return other("the digest of the limits", head.limits_digest, self.expected.limits_digest);
        }
        self.stream = Some((Header { head_crc: crc, ..header }, head.chunk_bytes.payload_bytes()));
        Ok(head)
    }

    fn behind_head<'a>(&mut self, kind: ChunkKind, payload: &'a [u8], full: usize) -> Result<Chunk<'a>, ChunkProblem> {
        match kind {
            ChunkKind::Head => Err(ChunkProblem::Kind(kind as u8)),
            ChunkKind::Data if self.last_data => Err(ChunkProblem::BehindLast),
            ChunkKind::Data if payload.is_empty() || payload.len() > full => {
                Err(ChunkProblem::Payload { payload_bytes: payload.len(), expected: full })
            }
            ChunkKind::Data => {
                self.last_data = payload.len() < full;
                self.payload_bytes += payload.len() as u64;
                Ok(Chunk::Data(payload))
            }
            ChunkKind::End => {
                self.end(payload)?;
                self.ended = true;
                Ok(Chunk::End)
            }
        }
    }

    fn end(&self, payload: &[u8]) -> Result<(), ChunkProblem> {
        if payload.len() != END_BYTES {
            return Err(ChunkProblem::Payload { payload_bytes: payload.len(), expected: END_BYTES });
        }
        let totals = [
            ("number of chunks", read_u64(payload, 0), self.sequence + 1),
            ("number of bytes", read_u64(payload, 8), self.payload_bytes),
            ("checksum of checksums", read_u32(payload, 16).into(), self.chain_crc.into()),
            ("last word", read_u32(payload, 20).into(), 0),
        ];
        match totals.into_iter().find(|(_, found, expected)| found != expected) {
            Some((what, found, expected)) => Err(ChunkProblem::End { what, found, expected }),
            None => Ok(()),
        }
    }
}

fn other<T>(what: &'static str, found: impl Into<u64>, expected: impl Into<u64>) -> Result<T, ChunkProblem> {
    Err(ChunkProblem::Other { what, found: found.into(), expected: expected.into() })
}

fn same_stream(header: &Header, stream: &Header) -> Result<(), ChunkProblem> {
    if header.last.index != stream.last.index {
        return other("the last index", header.last.index, stream.last.index);
    }
    if header.last.term != stream.last.term {
        return other("the last term", header.last.term, stream.last.term);
    }
    if header.head_crc != stream.head_crc {
        return other("the checksum of the head", header.head_crc, stream.head_crc);
    }
    Ok(())
}
