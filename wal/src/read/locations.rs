//! Record locations: one compact location per live entry, in lists that grow and shrink without pauses.
//!
//! Invariants: a location names segment, offset and batch, so that a stale one can be distinguished from a current one;
//! in the list of a group segment ids never decrease, since entries are appended; a full chunk is never moved; dropping
//! locations from the front costs one step for each chunk.
//!
//! ```text
//!   chunks  [ . . 3 4 ][ 5 6 7 8 ][ 9 10 . . ]      the first two of the first chunk are gone: skipped
//! ```

use std::collections::VecDeque;

/// Where one record is. 16 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Location {
    /// Low 32 bits of the segment id.
    segment: u32,
    /// Offset in the file, in units of eight bytes.
    offset_words: u32,
    length: u32,
    /// Low 32 bits of the batch sequence.
    batch: u32,
}

const _: () = assert!(size_of::<Location>() == 16);

impl Location {
    pub(crate) fn new(segment_id: u64, offset: u64, length: u32, sequence: u64) -> Self {
        assert!(offset.is_multiple_of(8) && offset / 8 <= u64::from(u32::MAX), "the offset does not fit a location");
        Self { segment: segment_id as u32, offset_words: (offset / 8) as u32, length, batch: sequence as u32 }
    }

    /// Byte offset in the segment's file.
    pub(crate) fn offset(&self) -> u64 {
        u64::from(self.offset_words) * 8
    }

    /// Record bytes without padding.
    pub(crate) fn length(&self) -> u32 {
        self.length
    }

    /// Record bytes with padding.
    pub(crate) fn padded(&self) -> usize {
        (self.length as usize).next_multiple_of(8)
    }

    pub(crate) fn is_in(&self, segment_id: u64) -> bool {
        self.segment == segment_id as u32
    }

    /// Whether it is in the same segment as `other`.
    pub(crate) fn is_in_segment_of(&self, other: &Self) -> bool {
        self.segment == other.segment
    }

    /// The full segment id, given one that is less than 2^31 away.
    pub(crate) fn segment_id(&self, near: u64) -> u64 {
        let distance = self.segment.wrapping_sub(near as u32) as i32;
        near.wrapping_add_signed(i64::from(distance))
    }

    /// How many batches after `sequence` this record's batch is.
    pub(crate) fn batches_after(&self, sequence: u64) -> usize {
        self.batch.wrapping_sub(sequence as u32) as usize
    }

    /// The sequence of its batch, which is `newest` or an earlier one.
    pub(crate) fn sequence(&self, newest: u64) -> u64 {
        newest - u64::from((newest as u32).wrapping_sub(self.batch))
    }

    /// Whether its batch is at or before `durable_sequence` (less than 2^31 batches away).
    pub(crate) fn is_durable(&self, durable_sequence: u64) -> bool {
        self.batch.wrapping_sub(durable_sequence as u32) as i32 <= 0
    }

    pub(crate) fn is_of_batch(&self, sequence: u64) -> bool {
        self.batch == sequence as u32
    }
}

/// Locations of a chunk: 8 KiB.
const CHUNK: usize = 512;

/// Locations in chunks.
#[derive(Debug, Default)]
pub(crate) struct Locations {
    chunks: VecDeque<Vec<Location>>,
    /// How many locations at the front of the first chunk have been dropped.
    skipped: usize,
    /// The number of locations, including the `skipped` ones.
    count: usize,
}

impl Locations {
    pub(crate) fn len(&self) -> usize {
        self.count - self.skipped
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(crate) fn get(&self, position: usize) -> Option<&Location> {
        let position = position + self.skipped;
        self.chunks.get(position / CHUNK)?.get(position % CHUNK)
    }

    pub(crate) fn push_back(&mut self, location: Location) {
        let last = self.len().checked_sub(1).and_then(|last| self.get(last));
        debug_assert!(last.is_none_or(|last| location.segment.wrapping_sub(last.segment) < 1 << 31));
        if self.count.is_multiple_of(CHUNK) {
            // The first chunk grows on demand: when there are many groups, most have few entries.
            let space = if self.chunks.is_empty() { 0 } else { CHUNK };
            self.chunks.push_back(Vec::with_capacity(space));
        }
        if let Some(chunk) = self.chunks.back_mut() {
            assert!(chunk.len() == self.count % CHUNK, "the last chunk does not end at the count");
            chunk.push(location);
            self.count += 1;
        }
    }

    pub(crate) fn pop_back(&mut self) -> Option<Location> {
        if self.is_empty() {
            return None;
        }
        let last = self.chunks.back_mut()?.pop();
        self.count -= 1;
        if self.count.is_multiple_of(CHUNK) {
            self.chunks.pop_back();
        }
        if self.is_empty() {
            *self = Self::default();
        }
        last
    }

    /// Drops the first `count` locations. There must be at least that many.
    fn drop_front(&mut self, count: usize) {
        assert!(count <= self.len());
        self.skipped += count;
        let gone = self.skipped / CHUNK;
        self.chunks.drain(..gone);
        self.skipped -= gone * CHUNK;
        self.count -= gone * CHUNK;
        assert!(self.chunks.len() == self.count.div_ceil(CHUNK), "the chunks do not match the count");
    }

    /// Drops the first `count` locations, or all if there are fewer, and returns how many it dropped. Calls `visit`
    /// once per segment with the first location and the number dropped there.
    pub(crate) fn forget(&mut self, count: usize, mut visit: impl FnMut(Location, u64)) -> usize {
        let count = count.min(self.len());
        let mut left = count;
        while left > 0
            && let Some(first) = self.get(0).copied()
        {
            let run = self.in_segment_of(&first).min(left);
            visit(first, run as u64);
            self.drop_front(run);
            left -= run;
        }
        count
    }

    /// How many leading locations are in `segment`.
    pub(crate) fn in_segment(&self, segment: u64) -> usize {
        self.in_front(|location| location.is_in(segment))
    }

    fn in_segment_of(&self, first: &Location) -> usize {
        self.in_front(|location| location.is_in_segment_of(first))
    }

    /// The length of the prefix that satisfies `is_so`. No location after that prefix may satisfy it.
    fn in_front(&self, is_so: impl Fn(&Location) -> bool) -> usize {
        if !self.get(0).is_some_and(&is_so) {
            return 0;
        }
        let (mut low, mut high) = (1, self.len());
        while low < high {
            let middle = low + (high - low) / 2;
            match self.get(middle).is_some_and(&is_so) {
                true => low = middle + 1,
                false => high = middle,
            }
        }
        low
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn location(segment: u64, number: u64) -> Location {
        Location::new(segment, number * 8, 24, number)
    }

    #[test]
    fn a_chunk_that_is_used_up_goes_and_what_is_left_stays_where_it_is() {
        let mut list = Locations::default();
        (0..2_000).for_each(|number| list.push_back(location(number / 700, number)));
        assert_eq!((list.chunks.len(), list.in_segment(0), list.in_segment(1)), (4, 700, 0));
        let address = std::ptr::from_ref(list.get(1_999).unwrap());
        list.drop_front(1_100);
        assert_eq!((list.len(), list.chunks.len(), list.in_segment(1)), (900, 2, 300));
        assert_eq!(list.get(899).map(std::ptr::from_ref), Some(address));
        list.drop_front(900);
        assert_eq!((list.is_empty(), list.get(0)), (true, None));
        assert_eq!(list.pop_back(), None);
    }

    #[test]
    fn a_location_holds_the_last_offset_of_the_largest_segment() {
        let offset = (16 << 30) - 40;
        let location = Location::new(1, offset, 33, 1);
        assert_eq!((location.offset(), location.length(), location.padded()), (offset, 33, 40));
    }

    #[test]
    fn numbers_less_than_2_to_the_31_apart_compare_correctly_across_a_wrap() {
        for number in [(1 << 32) - 1, 1 << 32, (7 << 32) + (1 << 31)] {
            let location = Location::new(number, 0, 32, number);
            for distance in [1, (1 << 31) - 1] {
                let around = [number - distance, number, number + distance];
                assert_eq!(around.map(|near| location.segment_id(near)), [number; 3]);
                assert_eq!(around.map(|durable| location.is_durable(durable)), [false, true, true]);
                assert_eq!(location.batches_after(number - distance), distance as usize);
            }
        }
    }

    #[test]
    fn forgetting_visits_each_segment_once_wherever_the_chunks_end() {
        let mut list = Locations::default();
        (0..2_000).for_each(|number| list.push_back(location(number / 700, number)));
        let mut forget = |count| {
            let mut runs = Vec::new();
            (list.forget(count, |first, run| runs.push((first.segment_id(0), run))), runs)
        };
        assert_eq!(forget(0), (0, vec![]));
        assert_eq!(forget(701), (701, vec![(0, 700), (1, 1)]));
        assert_eq!(forget(usize::MAX), (1_299, vec![(1, 699), (2, 600)]));
    }

    proptest! {
        #[test]
        fn it_is_a_list(steps in prop::collection::vec((0..4_u8, 1..900_u64), 0..60)) {
            let (mut list, mut model) = (Locations::default(), VecDeque::new());
            let mut number = 0;
            for (kind, amount) in steps {
                match kind {
                    0 | 1 => for _ in 0..amount {
                        number += 1;
                        list.push_back(location(number / 1_000, number));
                        model.push_back(location(number / 1_000, number));
                    },
                    2 => for _ in 0..amount {
                        prop_assert_eq!(list.pop_back(), model.pop_back());
                    },
                    _ => {
                        let count = model.len().min(amount as usize);
                        list.drop_front(count);
                        model.drain(..count);
                    }
                }
                prop_assert_eq!((list.len(), list.is_empty()), (model.len(), model.is_empty()));
                for position in [0, 1, 511, 512, 513, model.len().saturating_sub(1), model.len()] {
                    prop_assert_eq!(list.get(position), model.get(position));
                }
                if let Some(first) = model.front() {
                    let segment = first.segment_id(number / 1_000);
                    let count = model.iter().take_while(|location| location.is_in(segment)).count();
                    prop_assert_eq!(list.in_segment(segment), count);
                    prop_assert_eq!(list.in_segment(segment + 1_000), 0);
                }
                prop_assert!(list.chunks.len() <= model.len().div_ceil(CHUNK) + 1, "chunks that hold nothing");
            }
        }
    }
}
