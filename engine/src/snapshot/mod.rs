//! The file and wire format of snapshots: a stream cut into checksummed chunks.
//!
//! Invariants: the reader yields exactly the stream that was written. A changed, missing, repeated or misplaced byte
//! causes an error that names the chunk, and so does a chunk of another snapshot. Every chunk is a whole number of
//! blocks, so that direct I/O can write it as it is.
//!
//! ```text
//!  state_machine::snapshot_slice -> bytes -> ChunkWriter -> chunks -> file, frames -> ChunkReader -> bytes -> StateLoader
//!
//!  | head | data | data | ... | data | end |          one block, chunk_bytes each (the last may be shorter), one block
//! ```
//! `engine/SNAPSHOT.md` specifies every byte. There is no I/O here, and chunking treats the stream as opaque.

mod backup;
mod chunk;
mod head;
mod load;
mod members;
mod reader;
mod writer;

pub use backup::{BackupError, BackupGroup, BackupHead, BackupPart, BackupReader};
pub use chunk::{BLOCK_BYTES, ChunkBytes, ChunkError, ChunkProblem, HeadProblem, Layout, chunk_length};
pub use head::FileHead;
pub use load::load_within;
pub use load::{FileLoader, LoadFailure, Loaded, NoBeginning, load_group, load_newest};
pub use members::{MEMBERS_MAX, MembersError, MembersProblem, SnapshotMembers};
pub use reader::{Chunk, ChunkReader, Expected};
pub use writer::{ChunkWriter, Written};

/// The format versions of snapshots and of backups.
pub const VERSIONS: [u16; 2] = [chunk::VERSION, backup::VERSION];

fn read_u32(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes([bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]])
}

fn read_u64(bytes: &[u8], at: usize) -> u64 {
    u64::from(read_u32(bytes, at)) | u64::from(read_u32(bytes, at + 4)) << 32
}

#[cfg(test)]
mod tests;
