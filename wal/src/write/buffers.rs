//! Batch buffers: their sizing, and a small pool for reuse.
//!
//! Invariants: a pooled buffer is not shared; the pool is bounded. A buffer returns to the pool when its batch is
//! durable and was copied to the cache, so few exist at a time. A trimmed buffer stays short, so only flushes of
//! similar size reuse it. Others allocate a power of two, which lets the allocator reuse recently freed memory.

use std::rc::Rc;

use crate::buffer::Buffer;
use crate::disk::Disk;
use crate::read::packed::PACKED_BYTES_MAX;

/// Maximum number of pooled buffers: enough for the flushes in flight, plus a few.
const POOLED_MAX: usize = 8;

/// The pool, and a guess of how large the next batch gets.
#[derive(Debug)]
pub(crate) struct Buffers {
    free: Vec<Rc<Buffer>>,
    block_bytes: usize,
    /// Decaying maximum of recent batch lengths.
    expected_bytes: usize,
}

impl Buffers {
    pub(crate) fn new(block_bytes: usize) -> Self {
        Self { free: Vec::with_capacity(POOLED_MAX), block_bytes, expected_bytes: block_bytes }
    }

    /// Returns a buffer for the expected batch size, capped at `bytes_max` but at least `bytes_min`.
    pub(crate) fn take(&mut self, bytes_min: usize, bytes_max: usize, disk: &mut dyn Disk) -> Rc<Buffer> {
        let bytes = self.expected_bytes.min(bytes_max).max(bytes_min).next_multiple_of(self.block_bytes);
        let sizes = self.free.iter().map(|buffer| (**buffer).as_ref().len()).enumerate();
        if let Some((position, _)) = sizes.filter(|(_, size)| *size >= bytes).min_by_key(|(_, size)| *size) {
            let buffer = self.free.swap_remove(position);
            assert!(Rc::strong_count(&buffer) == 1, "a pooled buffer is not shared");
            return buffer;
        }
        // A batch too large to pack stays cached in its buffer, so that buffer is not rounded up.
        Rc::new(disk.allocate(if bytes <= PACKED_BYTES_MAX { bytes.next_power_of_two() } else { bytes }))
    }

    /// Takes back a buffer nobody else holds; a full pool keeps the larger ones.
    pub(crate) fn give(&mut self, mut buffer: Rc<Buffer>) {
        if Rc::get_mut(&mut buffer).is_none() {
            return;
        }
        if self.free.len() == POOLED_MAX {
            let length = (*buffer).as_ref().len();
            let sizes = self.free.iter().map(|buffer| (**buffer).as_ref().len()).enumerate();
            let Some((position, _)) = sizes.min_by_key(|(_, size)| *size).filter(|(_, size)| *size < length) else {
                return;
            };
            self.free.swap_remove(position);
        }
        self.free.push(buffer);
        assert!(self.free.len() <= POOLED_MAX);
    }

    /// Frees the pooled buffers, and forgets how large batches were.
    pub(crate) fn clear(&mut self) {
        self.free.clear();
        self.expected_bytes = self.block_bytes;
    }

    /// Updates the expected size with the length of a closed batch.
    pub(crate) fn note_length(&mut self, bytes: usize) {
        if bytes >= self.expected_bytes {
            self.expected_bytes = bytes;
        } else {
            self.expected_bytes -= (self.expected_bytes - bytes).div_ceil(16);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disks::mem::MemDisk;

    const BLOCK: usize = 512;

    fn length(buffer: &Rc<Buffer>) -> usize {
        (**buffer).as_ref().len()
    }

    /// A pool with buffers of the given sizes in blocks.
    fn pool(disk: &mut MemDisk, blocks: &[usize]) -> Buffers {
        let mut buffers = Buffers::new(BLOCK);
        blocks.iter().for_each(|blocks| buffers.give(Rc::new(disk.allocate(blocks * BLOCK))));
        buffers
    }

    #[test]
    fn the_smallest_buffer_that_is_large_enough_is_filled_again() {
        let mut disk = MemDisk::default();
        let mut buffers = pool(&mut disk, &[8, 2, 4]);
        let sizes = [3, 3, 3, 1].map(|blocks| length(&buffers.take(blocks * BLOCK, 16 * BLOCK, &mut disk)) / BLOCK);
        assert_eq!(sizes, [4, 8, 4, 2], "the third one is new, of a power of two");
    }

    #[test]
    fn a_full_pool_keeps_the_larger_buffers() {
        let mut disk = MemDisk::default();
        let mut buffers = pool(&mut disk, &[5, 1, 2, 9, 3, 4, 8, 6, 7, 1]);
        assert_eq!(disk.buffers_alive(), POOLED_MAX);
        let mut sizes: Vec<usize> = buffers.free.drain(..).map(|buffer| length(&buffer) / BLOCK).collect();
        sizes.sort_unstable();
        assert_eq!(sizes, [2, 3, 4, 5, 6, 7, 8, 9]);
    }

    #[test]
    fn a_buffer_that_is_still_being_written_is_not_pooled() {
        let mut disk = MemDisk::default();
        let mut buffers = pool(&mut disk, &[]);
        let buffer = buffers.take(BLOCK, BLOCK, &mut disk);
        buffers.give(Rc::clone(&buffer));
        assert!(buffers.free.is_empty());
        buffers.give(buffer);
        assert_eq!(buffers.free.len(), 1);
    }

    #[test]
    fn a_buffer_has_space_for_what_recent_batches_took_but_not_for_more_than_may_be() {
        let mut disk = MemDisk::default();
        let mut buffers = pool(&mut disk, &[]);
        buffers.note_length(16 * BLOCK);
        let sizes = [(1, 64), (1, 4), (32, 64)]
            .map(|(least, most)| length(&buffers.take(least * BLOCK, most * BLOCK, &mut disk)) / BLOCK);
        assert_eq!(sizes, [16, 4, 32]);
        (0..200).for_each(|_| buffers.note_length(BLOCK));
        assert_eq!(length(&buffers.take(BLOCK, 64 * BLOCK, &mut disk)), BLOCK, "large ones were long ago");
    }
}
