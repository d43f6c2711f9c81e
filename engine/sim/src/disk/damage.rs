//! Silent corruption: flipped bits, zeroed and misdirected blocks, lost metadata, truncated files.
//!
//! Invariant: a batch is damaged only if a later batch or `wal.reach` declares it durable. Recovery promises to detect
//! such damage (`wal/FORMAT.md`, rows 09 to 29 and 41).
//! Row 27, damage to a last batch that nothing declares durable, is left out because
//! it cannot be distinguished from a torn write.

use ringraft_wal::Reach;
use ringraft_wal::batch::BatchHeader;

use super::{Block, BlockDamage, Medium, MetaFile, Random};

impl Medium {
    /// Damages one location and describes it. Returns `None` if there is nothing to damage yet.
    pub(crate) fn damage(&mut self, damage: BlockDamage, random: &mut Random) -> Option<String> {
        self.was_damaged = true;
        // The scrub reads neither `wal.meta` nor free files, where a misdirected block may look like a second log.
        self.needs_start |=
            !matches!(damage, BlockDamage::BitFlip | BlockDamage::Zeroed | BlockDamage::SnapshotBitFlip);
        match damage {
            BlockDamage::MetaLost => {
                self.meta = MetaFile::Damaged;
                Some(String::from("wal.meta, both copies"))
            }
            BlockDamage::MetaOld => {
                let count = self.file_count();
                self.meta = MetaFile::Counts(count.checked_sub(1).filter(|left| *left > 0)?);
                Some(format!("wal.meta counts {} files instead of {count}", count - 1))
            }
            BlockDamage::FileCut => {
                let number = random.below(u64::from(self.file_count().max(1))) as usize;
                let file = self.files.get_mut(number)?;
                file.length /= 2;
                Some(format!("{number:04}.segment is cut to {} bytes", file.length))
            }
            BlockDamage::EndZeroed => self.zero_end(random),
            BlockDamage::SnapshotBitFlip => self.damage_snapshot(random),
            BlockDamage::BitFlip | BlockDamage::Zeroed | BlockDamage::Misdirected => self.damage_block(damage, random),
        }
    }

    /// Whether damage was done that a running shard does not find.
    pub(crate) fn needs_start(&self) -> bool {
        self.needs_start
    }

    /// Whether no damage is left that matters.
    pub(crate) fn is_whole(&mut self) -> bool {
        let has_damaged = self.damaged_snapshots.iter().any(|name| self.snapshots.contains_key(name));
        !self.needs_start && !has_damaged && self.recover().is_ok()
    }

    /// Zeroes every batch from one on that the note outside the segments calls durable, even the older note.
    fn zero_end(&mut self, random: &mut Random) -> Option<String> {
        let reached = Reach::decode(&self.reach[1], &self.config).sequence;
        let first = reached.checked_sub(random.magnitude(1, 1_000) - 1).filter(|first| *first > 0)?;
        for file in &mut self.files {
            let is_lost = |block: &Block| {
                block
                    .as_ref()
                    .is_some_and(|block| BatchHeader::decode(block).is_ok_and(|header| header.sequence >= first))
            };
            if let Some(start) = file.blocks.iter().position(is_lost) {
                file.blocks[start..].fill(None);
            }
        }
        Some(format!("the log is zeroed from batch {first} on"))
    }

    fn damage_block(&mut self, damage: BlockDamage, random: &mut Random) -> Option<String> {
        let targets = self.called_durable();
        if targets.is_empty() {
            return None;
        }
        let (number, block_index) = *random.pick(&targets);
        let (other_number, other_block_index) = *random.pick(&targets);
        let other: Block = self.files[other_number].blocks[other_block_index].clone();
        let target = &mut self.files[number].blocks[block_index];
        match damage {
            BlockDamage::Zeroed => *target = None,
            BlockDamage::Misdirected => *target = other,
            _ => {
                let bytes = target.as_mut()?;
                let bit = random.below(bytes.len() as u64 * 8) as usize;
                bytes[bit / 8] ^= 1 << (bit % 8);
            }
        }
        Some(format!("{damage:?} in block {block_index} of {number:04}.segment"))
    }

    /// Blocks (file, block) of batches that a later batch declares durable.
    fn called_durable(&self) -> Vec<(usize, usize)> {
        let mut batches = Vec::new();
        let mut called = 0;
        for (number, file) in self.files.iter().enumerate() {
            let mut block_index = 0;
            while let Some(Some(block)) = file.blocks.get(block_index)
                && let Ok(header) = BatchHeader::decode(block)
            {
                called = called.max(header.durable_sequence);
                let blocks = header.blocks(self.config.block_bytes) as usize;
                batches.push((header.sequence, number, block_index..block_index + blocks));
                block_index += blocks;
            }
        }
        let durable = batches.into_iter().filter(|(sequence, ..)| *sequence <= called);
        durable.flat_map(|(_, number, blocks)| blocks.map(move |block| (number, block))).collect()
    }
}
