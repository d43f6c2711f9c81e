//! The backup format: the snapshots of all groups of a cluster, one after the other.
//!
//! ```text
//!  | head, one block | snapshot of group 0 | snapshot of group 1 | ... | end, one block |
//!
//!  head, end:   0       4        8         10     12       16
//!               | RBAK | crc32c | version | kind | length | JSON, or the checksum of all before | zeros |
//! ```
//! Invariants: truncation, or a changed, missing or misplaced byte, causes an error that names the location. A reader
//! buffers one chunk and one record. There is no I/O here.
//! `SNAPSHOT.md` specifies the snapshots and the head.

use ringraft_raft::{EntryId, GroupId};
use serde::{Deserialize, Serialize};

use super::chunk::{BLOCK_BYTES, ChunkError, ChunkProblem, HEADER_BYTES, chunk_length};
use super::read_u32;
use super::reader::{Chunk, ChunkReader, Expected};
use crate::state_machine::{KeyReader, KeyRecord, RecordError};

const MAGIC: [u8; 4] = *b"RBAK";
pub(super) const VERSION: u16 = 1;
/// Bytes of a block before its content.
const FIXED_BYTES: usize = 16;
/// The checksum of a block covers its bytes from this offset to the end of the content.
const CHECKED_FROM: usize = 8;

/// Which of the two blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BlockKind {
    Head = 0,
    End = 1,
}

fn encode(kind: BlockKind, content: &[u8]) -> Vec<u8> {
    assert!(FIXED_BYTES + content.len() <= BLOCK_BYTES, "texts are short");
    let mut block = vec![0; FIXED_BYTES];
    block[0..4].copy_from_slice(&MAGIC);
    block[8..10].copy_from_slice(&VERSION.to_le_bytes());
    block[10] = kind as u8;
    block[12..16].copy_from_slice(&(content.len() as u32).to_le_bytes());
    block.extend_from_slice(content);
    let checksum = crc32c::crc32c(&block[CHECKED_FROM..]);
    block[4..8].copy_from_slice(&checksum.to_le_bytes());
    block.resize(BLOCK_BYTES, 0);
    block
}

fn decode(kind: BlockKind, block: &[u8]) -> Result<&[u8], BackupError> {
    let damaged = BackupError::Block { is_end: kind == BlockKind::End };
    if block[0..4] != MAGIC {
        return Err(if kind == BlockKind::Head { BackupError::Other } else { damaged });
    }
    let length = FIXED_BYTES + read_u32(block, 12) as usize;
    let (content, zeros) = block.split_at_checked(length).ok_or_else(|| damaged.clone())?;
    if crc32c::crc32c(&content[CHECKED_FROM..]) != read_u32(block, 4) || zeros.iter().any(|byte| *byte != 0) {
        return Err(damaged);
    }
    let version = u16::from_le_bytes([block[8], block[9]]);
    if version != VERSION {
        return Err(BackupError::Version(version));
    }
    if block[10] == kind as u8 { Ok(&content[FIXED_BYTES..]) } else { Err(damaged) }
}

/// The metadata of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupHead {
    /// The cluster, 32 hexadecimal digits.
    pub cluster_id: String,
    /// Groups, each with a snapshot.
    pub groups: u32,
    /// The start time, in seconds since 1970. The backup contains every write acknowledged before then.
    pub begun_s: u64,
    /// The release that made it.
    pub release: String,
    /// The replication factor of the cluster at that time. Absent up to release 0.1.4, or if no node has told it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replication_factor: Option<u32>,
    /// Whether the cluster required TLS. It protects against a restore that opens secured data to everybody. Absent up
    /// to release 0.1.4, or if it is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_required: Option<bool>,
    /// Present if this is a partial backup from a recovery.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub part: Option<BackupPart>,
}

/// One survivor's share of a cluster that lost its majority. A restore needs the parts of all surviving nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupPart {
    /// Digest of the plan.
    pub plan: String,
    /// The node that supplied this part.
    pub node: u64,
    /// All nodes of the plan.
    pub nodes: Vec<u64>,
}

impl BackupHead {
    /// Encodes the first block of a backup.
    ///
    /// # Panics
    /// Never: the metadata is far shorter than a block.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(BlockKind::Head, &serde_json::to_vec(self).expect("texts and numbers"))
    }

    fn decode(block: &[u8]) -> Result<Self, BackupError> {
        serde_json::from_slice(decode(BlockKind::Head, block)?).map_err(|_| BackupError::Block { is_end: false })
    }
}

/// What is wrong with a backup.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BackupError {
    /// The file is not a backup.
    #[error("not a ringraft backup")]
    Other,
    /// Another release wrote it.
    #[error("this backup has format {0}, and this release reads format {VERSION} only: use a newer release")]
    Version(u16),
    /// Its first or last block is damaged.
    #[error("the {} block of this backup is damaged", if *is_end { "last" } else { "first" })]
    Block {
        /// Whether the damaged block is the last one.
        is_end: bool,
    },
    /// The file mixes parts of several backups.
    #[error("this backup is made of parts that do not belong together")]
    Mixed,
    /// The file ends too early.
    #[error("this backup is not complete: it is cut off, and only {group} group(s) and {bytes} bytes are whole")]
    Short {
        /// Bytes of the complete chunks read.
        bytes: u64,
        /// The incomplete group, or the number of groups if only the last block is incomplete.
        group: u32,
    },
    /// Bytes follow the last block.
    #[error("this backup has extra bytes after its end")]
    Long,
    /// A chunk is damaged.
    #[error("the backup is damaged in group {group}: {error}")]
    Chunk {
        /// The group.
        group: u32,
        /// The error. Its offset is relative to the start of the group.
        error: ChunkError,
    },
    /// The chunks contain an invalid record.
    #[error("the backup is damaged in group {group}: {error}")]
    Record {
        /// The group.
        group: u32,
        /// What is wrong.
        error: RecordError,
    },
    /// Keys are missing.
    #[error("the backup is damaged in group {group}: it has {found} keys instead of {expected}")]
    Keys {
        /// The group.
        group: u32,
        /// How many there are.
        found: u64,
        /// How many there should be.
        expected: u64,
    },
}

/// A group in a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BackupGroup {
    /// The last entry that the snapshot includes.
    pub last: EntryId,
    /// Live keys.
    pub keys: u64,
    /// Bytes of its snapshot.
    pub bytes: u64,
}

impl BackupGroup {
    /// Whether the backup contains the group. In a partial backup, the groups of other survivors are empty.
    #[must_use]
    pub fn is_there(&self) -> bool {
        self.last != EntryId::ZERO
    }
}

/// A backup being read, or copied.
#[derive(Clone, Debug, Default)]
pub struct BackupReader {
    head: Option<BackupHead>,
    under_way: Option<GroupReader>,
    groups: Vec<BackupGroup>,
    /// The bytes of an incomplete chunk.
    partial: Vec<u8>,
    bytes: u64,
    /// Checksum of all bytes consumed so far.
    checksum: u32,
    is_ended: bool,
}

#[derive(Clone, Debug)]
struct GroupReader {
    chunks: ChunkReader,
    keys: KeyReader,
    last: EntryId,
    found: u64,
    expected: u64,
}

impl BackupReader {
    /// The backup's metadata, once its first block has been read.
    #[must_use]
    pub fn head(&self) -> Option<&BackupHead> {
        self.head.as_ref()
    }

    /// The groups that have been read completely.
    #[must_use]
    pub fn groups(&self) -> &[BackupGroup] {
        &self.groups
    }

    /// The last block. The writer of a backup appends it after pushing all groups through this reader.
    #[must_use]
    pub fn end(&self) -> Vec<u8> {
        encode(BlockKind::End, &self.checksum.to_le_bytes())
    }

    /// Consumes the next bytes, and calls `each` with every key and its group.
    ///
    /// # Errors
    /// [`BackupError`]. The reader is unusable afterwards.
    pub fn push(&mut self, bytes: &[u8], mut each: impl FnMut(u32, KeyRecord<'_>)) -> Result<(), BackupError> {
        self.partial.extend_from_slice(bytes);
        let held = std::mem::take(&mut self.partial);
        let mut start = 0;
        while let Some(length) = self.next_length(&held[start..])? {
            let Some(chunk) = held.get(start..start + length) else { break };
            self.take(chunk, &mut each)?;
            self.checksum = crc32c::crc32c_append(self.checksum, chunk);
            start += length;
            self.bytes += length as u64;
        }
        self.partial = held;
        self.partial.drain(..start);
        Ok(())
    }

    /// The length of the next block or chunk; `None` if more bytes are needed to know it.
    fn next_length(&self, bytes: &[u8]) -> Result<Option<usize>, BackupError> {
        let Some(head) = &self.head else { return Ok(Some(BLOCK_BYTES)) };
        if self.is_ended {
            return if bytes.is_empty() { Ok(None) } else { Err(BackupError::Long) };
        }
        if self.groups.len() == head.groups as usize {
            return Ok(Some(BLOCK_BYTES));
        }
        if bytes.len() < HEADER_BYTES {
            return Ok(None);
        }
        chunk_length(bytes).map(Some).map_err(|problem| self.wrong(problem))
    }

    fn group(&self) -> u32 {
        self.groups.len() as u32
    }

    fn wrong(&self, problem: ChunkProblem) -> BackupError {
        let at = self.under_way.as_ref().map_or((0, 0), |group| (group.chunks.next_sequence(), group.chunks.offset()));
        BackupError::Chunk { group: self.group(), error: ChunkError { sequence: at.0, offset: at.1, problem } }
    }

    fn take(&mut self, chunk: &[u8], each: &mut impl FnMut(u32, KeyRecord<'_>)) -> Result<(), BackupError> {
        let number = self.group();
        let Some(head) = &self.head else {
            self.head = Some(BackupHead::decode(chunk)?);
            return Ok(());
        };
        if self.groups.len() == head.groups as usize {
            if decode(BlockKind::End, chunk)? != self.checksum.to_le_bytes() {
                return Err(BackupError::Mixed);
            }
            self.is_ended = true;
            return Ok(());
        }
        let Some(group) = &mut self.under_way else {
            let expected = Expected::from_first_chunk(GroupId(number), chunk).map_err(|problem| self.wrong(problem))?;
            let mut chunks = ChunkReader::new(expected);
            let taken = chunks.take(chunk).map_err(|error| BackupError::Chunk { group: number, error })?;
            let Chunk::Head(head) = taken else { return Err(self.wrong(ChunkProblem::Kind(0))) };
            let (last, expected) = (head.state.last, head.state.key_count);
            self.under_way = Some(GroupReader { chunks, keys: KeyReader::default(), last, found: 0, expected });
            return Ok(());
        };
        match group.chunks.take(chunk).map_err(|error| BackupError::Chunk { group: number, error })? {
            Chunk::Head(_) => {}
            Chunk::Data(bytes) => {
                let found = &mut group.found;
                let taken = group.keys.push(bytes, |key| {
                    *found += 1;
                    each(number, key);
                });
                taken.map_err(|error| BackupError::Record { group: number, error })?;
            }
            Chunk::End => {
                let GroupReader { last, found, expected, .. } = *group;
                if found != expected || !group.keys.is_whole() {
                    return Err(BackupError::Keys { group: number, found, expected });
                }
                self.groups.push(BackupGroup { last, keys: found, bytes: group.chunks.offset() });
                self.under_way = None;
            }
        }
        Ok(())
    }

    /// Returns the metadata and the groups at the end of the input.
    ///
    /// # Errors
    /// The input is incomplete or is not a backup.
    pub fn finish(self) -> Result<(BackupHead, Vec<BackupGroup>), BackupError> {
        let short = BackupError::Short { bytes: self.bytes, group: self.group() };
        match self.head {
            Some(head) if self.partial.is_empty() && self.is_ended => Ok((head, self.groups)),
            None if !self.partial.starts_with(&MAGIC) => Err(BackupError::Other),
            _ => Err(short),
        }
    }
}

#[cfg(test)]
mod tests {
    use ringraft_raft::NodeId;

    use super::super::{ChunkBytes, ChunkWriter, FileHead, SnapshotMembers};
    use super::*;
    use crate::limits::Limits;
    use crate::state_machine::StateMachine;

    fn backup(groups: u32) -> Vec<u8> {
        let head = BackupHead {
            cluster_id: "07".repeat(16),
            groups,
            begun_s: 9,
            release: String::from("0.1.0"),
            replication_factor: None,
            tls_required: None,
            part: None,
        };
        let mut bytes = head.encode();
        let mut reader = BackupReader::default();
        for group in (0..groups).map(GroupId) {
            let mut machine = StateMachine::new(group, Limits::default());
            let state = machine.begin_snapshot().unwrap();
            let head = FileHead {
                identity: 5,
                limits_digest: 6,
                source: NodeId(1),
                chunk_bytes: ChunkBytes::default(),
                state,
                members: SnapshotMembers::new(vec![NodeId(1)], Vec::new(), Vec::new()).unwrap(),
            };
            let mut emit = |chunk: &[u8]| bytes.extend_from_slice(chunk);
            ChunkWriter::new(group, &head, &mut emit).finish(&mut emit);
        }
        reader.push(&bytes, |_, _| {}).unwrap();
        bytes.extend(reader.end());
        bytes
    }

    fn read(bytes: &[u8], piece: usize) -> Result<(BackupHead, Vec<BackupGroup>), BackupError> {
        let mut reader = BackupReader::default();
        bytes.chunks(piece).try_for_each(|piece| reader.push(piece, |_, _| {}))?;
        reader.finish()
    }

    #[test]
    fn whatever_is_missing_or_changed_is_found() {
        let bytes = backup(3);
        for piece in [1, 4_095, 4_096, 10_000, bytes.len()] {
            let (head, groups) = read(&bytes, piece).unwrap();
            assert_eq!((head.groups, groups.len()), (3, 3));
        }
        for length in (0..bytes.len()).step_by(4_096).chain([1, 5_000]) {
            assert!(read(&bytes[..length], 1_000).is_err(), "{length} bytes");
        }
        for offset in (0..bytes.len()).step_by(211) {
            let mut changed = bytes.clone();
            changed[offset] ^= 0x10;
            assert!(read(&changed, 10_000).is_err(), "byte {offset}");
        }
        assert_eq!(read(&[&bytes[..], b"x"].concat(), 10_000), Err(BackupError::Long));
        let (begin, mut later) = (bytes.len() - BLOCK_BYTES, bytes.clone());
        later[..BLOCK_BYTES].copy_from_slice(&BackupHead { begun_s: 10, ..read(&bytes, 4_096).unwrap().0 }.encode());
        assert_eq!(read(&later, 10_000), Err(BackupError::Mixed), "the head of another backup");
        assert_eq!(read(&bytes[..begin], 10_000), Err(BackupError::Short { bytes: begin as u64, group: 3 }));
        let cut_in_head = read(&bytes[..100], 10_000).unwrap_err().to_string();
        assert!(cut_in_head.ends_with("only 0 group(s) and 0 bytes are whole"), "{cut_in_head}");
        assert_eq!(read(b"something else", 100), Err(BackupError::Other));
    }
}
