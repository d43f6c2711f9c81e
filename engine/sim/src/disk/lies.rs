//! A disk that reports cached writes as flushed: a power loss removes the tail of the log without a trace.
//!
//! Invariant: only entries are lost, and nothing that a vote, a snapshot, a membership change or another segment
//! depends on. A replica that lost a vote could elect two leaders in one term, and could not detect the loss.

use ringraft_wal::FileNumber;
use ringraft_wal::batch::{BatchHeader, HEADER_BYTES};
use ringraft_wal::record::{self, FLAG_MEMBERSHIP, RecordKind};

use super::{Medium, Random};

/// The maximum number of batches lost.
const BATCHES_MAX: u64 = 12;

impl Medium {
    /// Call after a power loss. Drops trailing batches that hold only entries, and returns their number: 0 if the last
    /// batch holds other records.
    pub(crate) fn lose_tail(&mut self, random: &mut Random) -> usize {
        let Some((file, batches)) = self.newest_segment() else { return 0 };
        let wanted = random.between(1, BATCHES_MAX) as usize;
        let lost: Vec<usize> =
            batches.into_iter().rev().map_while(|(block, is_lost)| is_lost.then_some(block)).collect();
        let count = lost.len().min(wanted);
        if let Some(first) = lost[..count].last() {
            self.files[file].blocks[*first..].fill(None); // including the remains of an unfinished write
            self.reach = Default::default(); // with a newer note the loss is damage, like any other
        }
        count
    }

    /// The file of the newest segment, with the start of each batch and whether it may be lost. Returns `None` if a
    /// later segment was started and lacks its first batch: its other batches would reveal the loss.
    fn newest_segment(&self) -> Option<(usize, Vec<(usize, bool)>)> {
        let header = |file: usize, block: usize| {
            let bytes = self.files[file].blocks.get(block)?.as_ref()?;
            BatchHeader::decode(bytes).ok()
        };
        let newest = (0..self.files.len()).filter_map(|file| Some((header(file, 0)?.segment_id, file))).max();
        let (segment_id, file) = newest?;
        let is_later = |found: BatchHeader| found.segment_id > segment_id;
        let has_later =
            |file: usize| (0..self.files[file].blocks.len()).any(|block| header(file, block).is_some_and(is_later));
        if (0..self.files.len()).any(has_later) {
            return None;
        }
        let (mut batches, mut block) = (Vec::new(), 0);
        let is_there =
            |id| (0..self.files.len()).any(|file| header(file, 0).is_some_and(|first| first.segment_id == id));
        // The log may end only with a batch whose live segments are all still there; freed files are reused in any
        // order. Any other loss is visible damage.
        let mut may_end_before = false;
        while let Some(found) = header(file, block).filter(|found| found.segment_id == segment_id) {
            let blocks = found.blocks(self.config.block_bytes) as usize;
            let offset = (block * self.config.block_bytes) as u64;
            let bytes = self.read(FileNumber(file as u32), offset, blocks * self.config.block_bytes);
            let end = HEADER_BYTES + found.body_length as usize;
            batches.push((block, may_end_before && bytes.get(HEADER_BYTES..end).is_some_and(holds_only_entries)));
            may_end_before = (segment_id - u64::from(found.live_segments)..=segment_id).all(is_there);
            block += blocks;
        }
        Some((file, batches))
    }
}

fn holds_only_entries(mut records: &[u8]) -> bool {
    while !records.is_empty() {
        match record::parse(records) {
            Ok(Some((view, consumed))) if view.kind == RecordKind::Entry && view.flags & FLAG_MEMBERSHIP == 0 => {
                records = &records[consumed.min(records.len())..];
            }
            Ok(None) | Err(_) => return true, // an unfinished write, never acknowledged
            Ok(Some(_)) => return false,
        }
    }
    true
}
