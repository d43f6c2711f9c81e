//! The in-flight writes and unflushed bytes that a killed process leaves on the virtual disk.
//!
//! ```text
//!   killed --> a write is lost | is in the file, not flushed | is late: it lands within two seconds
//!   next start --> waits for the late ones, flushes, reads (`ringraft_wal::opening`)
//!   power lost --> any part of the unflushed data reverts
//! ```
//!
//! Invariant: data that was reported durable to a live process is never reverted here.

use ringraft_wal::opening::{OpenStep, steps};
use ringraft_wal::{DiskOperation, FileNumber};

use super::{Block, Medium, MetaFile, ProcessEnding};
use crate::random::Random;

/// The old contents that unflushed writes replaced.
#[derive(Debug, Default)]
pub(super) struct Unflushed {
    /// File, block, its bytes; the newest write last.
    blocks: Vec<(u32, usize, Block)>,
    meta: Option<MetaFile>,
}

impl Medium {
    /// Decides which unfinished operations of a dead process reach the medium. Returns the ids of the writes that land
    /// later.
    pub(crate) fn crash(&mut self, ending: ProcessEnding, random: &mut Random) -> Vec<u64> {
        if ending == ProcessEnding::PowerLost {
            self.lose_unflushed(random);
            let late = std::mem::take(&mut self.late);
            self.pending.extend(late);
        }
        let mut late = Vec::new();
        for (_, operation) in std::mem::take(&mut self.pending) {
            if ending == ProcessEnding::Killed
                && matches!(operation, DiskOperation::Write { .. })
                && random.chance(250_000)
            {
                // Use a new id, so that the completion event scheduled for the old one is ignored.
                late.push(self.next_operation);
                self.late.push((self.next_operation, operation));
                self.next_operation += 1;
            } else {
                self.survive(&operation, ending, random);
            }
        }
        if ending == ProcessEnding::PowerLost {
            self.unflushed = Unflushed::default();
        }
        late
    }

    /// Applies a late write to the medium. Returns `false` if no late write has this id.
    pub(crate) fn land(&mut self, name: u64) -> bool {
        let Some(position) = self.late.iter().position(|(late, _)| *late == name) else { return false };
        if let (_, DiskOperation::Write { file, offset, buffer, length, .. }) = self.late.remove(position) {
            self.write_unflushed(file, offset, &buffer.as_ref().as_ref()[..length]);
        }
        true
    }

    /// Whether a start has to wait for a late write.
    pub(crate) fn is_written_to(&self) -> bool {
        let goes_to = |operation: &DiskOperation, wanted: FileNumber| matches!(operation, DiskOperation::Write { file, .. } if *file == wanted);
        let is_locked = |file| self.late.iter().any(|(_, operation)| goes_to(operation, file));
        steps(self.file_count()).any(|step| matches!(step, OpenStep::Lock(file) if is_locked(file)))
    }

    /// The steps before the first file is read; [`Medium::is_written_to`] has waited for the locks.
    pub(super) fn flush_before_reading(&mut self) {
        for step in steps(self.file_count()) {
            match step {
                OpenStep::Lock(_) => {}
                OpenStep::Flush(flushed) => self.unflushed.blocks.retain(|(file, ..)| *file != flushed.0),
                OpenStep::FlushDirectory => self.unflushed.meta = None,
            }
        }
    }

    /// Writes bytes that a power loss may revert.
    pub(super) fn write_unflushed(&mut self, file: FileNumber, offset: u64, bytes: &[u8]) {
        let first = (offset / self.config.block_bytes as u64) as usize;
        let block_indexes = first..first + bytes.len() / self.config.block_bytes;
        let blocks = &self.files[file.0 as usize].blocks;
        let before: Vec<_> =
            block_indexes.map(|block_index| (file.0, block_index, blocks[block_index].clone())).collect();
        self.write(file, offset, bytes);
        self.unflushed.blocks.extend(before);
    }

    /// Marks blocks as flushed: a power loss can no longer revert them.
    pub(super) fn is_flushed(&mut self, file: FileNumber, blocks: std::ops::Range<usize>) {
        if !self.unflushed.blocks.is_empty() {
            self.unflushed.blocks.retain(|(other, block_index, _)| *other != file.0 || !blocks.contains(block_index));
        }
    }

    /// Saves the old `wal.meta` before it is replaced without a flush of the directory.
    pub(super) fn replace_meta_unflushed(&mut self) {
        self.unflushed.meta.get_or_insert(self.meta.clone());
    }

    fn lose_unflushed(&mut self, random: &mut Random) {
        let Unflushed { blocks, meta } = std::mem::take(&mut self.unflushed);
        if random.chance(500_000) {
            self.reach[0] = self.reach[1].clone();
        }
        for (file, block_index, before) in blocks.into_iter().rev() {
            if random.chance(500_000)
                && let Some(file) = self.files.get_mut(file as usize)
            {
                file.blocks[block_index] = before;
            }
        }
        if let Some(meta) = meta
            && random.chance(500_000)
        {
            self.meta = meta;
        }
    }
}
