//! The snapshot's file and wire format: a stream cut into checked chunks.
//!
//! Invariants: what the writer produced the reader yields unchanged; a byte changed, lost, repeated or out of its place
//! is an error that names the chunk, and so is a chunk of another snapshot; every chunk is a whole number of blocks, so
//! that direct I/O can write it as it is.
//!
//! ```text
//!  state_machine::snapshot_slice -> bytes -> ChunkWriter -> chunks -> file, frames -> ChunkReader -> bytes -> StateLoader
//!
//!  | head | data | data | ... | data | end |          one block, chunk_bytes each (the last may be shorter), one block
//! ```
//! `SNAPSHOT.md` beside this crate draws every byte. There is no I/O here, and what is in the stream is not looked at.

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
pub use load::{FileLoader, LoadFailure, Loaded, NoBeginning, load_group, load_newest};
pub use members::{MEMBERS_MAX, MembersError, MembersProblem, SnapshotMembers};
pub use reader::{Chunk, ChunkReader, Expected};
pub use writer::{ChunkWriter, Written};

/// Versions of the formats: of snapshots, of backups.
pub const VERSIONS: [u16; 2] = [chunk::VERSION, backup::VERSION];

fn read_u32(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes([bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]])
}

fn read_u64(bytes: &[u8], at: usize) -> u64 {
    u64::from(read_u32(bytes, at)) | u64::from(read_u32(bytes, at + 4)) << 32
}

#[cfg(test)]
mod tests;
