//! Older changes, kept by range of keys, so that the writes to busy keys do not displace those to quiet ones.
//!
//! A watch that moves to this replica needs these changes, and the replica cannot know in advance which keys will be
//! watched. The *ring* is the buffer of the latest changes in `recent.rs`.
//!
//! ```text
//!   blob/1 ..= blob/9999     lost up to entry 8,150      config/a ..= config/b     | entry 7 | entry 310 |
//! ```
//! When a change leaves the ring, it costs one search among the ranges and one copy.
//! Invariants: the ranges are sorted and do not overlap. Every absorbed change is kept in the range of its key, or that
//! range's `lost` is at least its index. Which keys share a range decides only how much is kept.

use std::cmp::Reverse;
use std::ops::Range;

use ringraft_net::wire::items::{self, index_of_version};
use ringraft_raft::Index;

use super::super::RESERVED;

/// The most ranges. Beyond that, two ranges are merged under the prefix that has the most ranges.
const RANGES_MAX: usize = 32;
/// Only this many leading bytes of a key decide its range.
const KEY_BYTES_MAX: usize = 128;

/// A change of a user's key.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EncodedChange<'a> {
    /// The entry that made it.
    pub(crate) index: Index,
    pub(crate) key: &'a [u8],
    /// The whole item, as a watch receives it.
    pub(crate) bytes: &'a [u8],
}

/// The changes in a list of items, without those of the cluster's internal keys.
pub(crate) fn changes(bytes: &[u8]) -> impl Iterator<Item = EncodedChange<'_>> {
    let mut all = items::items(bytes);
    let next = move || {
        let (start, item) = (all.offset(), all.next()?.ok()?);
        Some(EncodedChange { index: index_of_version(item.version), key: item.key, bytes: &bytes[start..all.offset()] })
    };
    std::iter::from_fn(next).filter(|change| !change.key.starts_with(RESERVED))
}

#[derive(Debug, Default)]
struct KeyRange {
    first: Vec<u8>,
    last: Vec<u8>,
    /// The last entry of which a change is no longer kept.
    lost: Index,
    /// The entry of the latest change.
    newest: Index,
    /// The number of changes that have ever fallen into this range.
    taken: u64,
    kept: Vec<u8>,
    /// The number of each kept change. It gives the order of changes in different ranges.
    numbers: Vec<u64>,
}

impl KeyRange {
    /// The length of the prefix that all its keys have.
    fn depth(&self) -> usize {
        shared_bytes(&self.first, &self.last)
    }

    /// Forgets what is kept, unless `bytes` more fit. Returns whether they fit now.
    fn make_space(&mut self, bytes: usize, bytes_max: usize) -> bool {
        if self.kept.len() + bytes > bytes_max {
            self.lost = self.lost.max(self.newest);
            self.kept.clear();
            self.numbers.clear();
        }
        bytes <= bytes_max
    }

    /// Extends the range over the next one.
    fn join(&mut self, next: &mut Self, bytes_max: usize) {
        self.last = std::mem::take(&mut next.last);
        self.lost = self.lost.max(next.lost);
        self.newest = self.newest.max(next.newest);
        self.taken += next.taken;
        if self.kept.len() + next.kept.len() <= bytes_max {
            self.kept.append(&mut next.kept);
            self.numbers.append(&mut next.numbers);
        } else {
            self.make_space(usize::MAX / 2, bytes_max);
        }
    }
}

/// The changes that have left the ring.
#[derive(Debug)]
pub(super) struct Older {
    /// The first entry of the history.
    pub(super) floor: Index,
    ranges: Vec<KeyRange>,
    range_bytes_max: usize,
    absorbed: u64,
}

impl Older {
    /// Keeps at most `bytes_max` of changes, from entry `floor` on.
    pub(super) fn new(bytes_max: usize, floor: Index) -> Self {
        Self { floor, ranges: Vec::new(), range_bytes_max: bytes_max / RANGES_MAX, absorbed: 0 }
    }

    /// Takes the changes that end within the first `limit` bytes of a list. Returns where the others begin.
    pub(super) fn absorb(&mut self, list: &[u8], limit: usize) -> usize {
        let bytes_max = self.range_bytes_max;
        for change in changes(list) {
            let start = change.bytes.as_ptr().addr() - list.as_ptr().addr();
            if start + change.bytes.len() > limit {
                return start;
            }
            let at = self.range_for(shortened(change.key));
            let range = &mut self.ranges[at];
            if range.make_space(change.bytes.len(), bytes_max) {
                range.kept.extend_from_slice(change.bytes);
                range.numbers.push(self.absorbed);
            } else {
                range.lost = range.lost.max(change.index);
            }
            range.newest = change.index;
            range.taken += 1;
            self.absorbed += 1;
            if self.ranges.len() > RANGES_MAX {
                self.join_in_crowd();
            }
        }
        list.len()
    }

    /// Notes that a change of `key` in entry `index` is not kept.
    pub(super) fn lose(&mut self, key: &[u8], index: Index) {
        let at = self.range_for(shortened(key));
        let range = &mut self.ranges[at];
        range.lost = range.lost.max(index);
        range.taken += 1;
        if self.ranges.len() > RANGES_MAX {
            self.join_in_crowd();
        }
    }

    /// Merges neighbouring busy ranges whose prefixes differ only in their last byte, after `generation` was absorbed.
    /// A range is busy if it has lost changes of that generation. Under a usual load, the search for a range then takes
    /// a single step.
    pub(super) fn join_busy(&mut self, generation: &[u8]) {
        let (bytes_max, Some(first)) = (self.range_bytes_max, changes(generation).next()) else { return };
        self.ranges.dedup_by(|next, range| {
            let shared = shared_bytes(&range.last, &next.first);
            let joins =
                range.lost.min(next.lost) >= first.index && shared > 0 && shared + 1 >= range.depth().min(next.depth());
            if joins {
                range.join(next, bytes_max);
            }
            joins
        });
    }

    /// The index of the range that holds `key`. If there is none, a neighbouring range with similar keys is extended,
    /// or a new range is created.
    fn range_for(&mut self, key: &[u8]) -> usize {
        let at = self.ranges.partition_point(|range| range.last.as_slice() < key);
        let is_similar = |range: &KeyRange, end: &[u8]| {
            range.first != range.last && nearness(end, key) >= (range.depth(), Reverse(1))
        };
        match (at.checked_sub(1).map(|before| &self.ranges[before]), self.ranges.get(at)) {
            (_, Some(range)) if range.first.as_slice() <= key => {}
            (Some(before), _) if is_similar(before, &before.last) => {
                key.clone_into(&mut self.ranges[at - 1].last);
                return at - 1;
            }
            (_, Some(range)) if is_similar(range, &range.first) => key.clone_into(&mut self.ranges[at].first),
            _ => self.ranges.insert(at, KeyRange { first: key.to_vec(), last: key.to_vec(), ..KeyRange::default() }),
        }
        at
    }

    /// The indexes of the ranges under the most crowded prefix. The search starts at the empty prefix, and descends
    /// into the longer prefix with the most ranges as long as that prefix has several. So a prefix with few ranges
    /// keeps them, however many another prefix needs.
    fn crowd(&self) -> Range<usize> {
        let mut crowd = 0..self.ranges.len();
        loop {
            let (ranges, mut end) = (&self.ranges[crowd.clone()], crowd.start);
            let depth = shared_bytes(&ranges[0].first, &ranges[ranges.len() - 1].last);
            let parts = ranges.chunk_by(|one, next| shared_bytes(&one.first, &next.last) > depth).map(|part| {
                end += part.len();
                end - part.len()..end
            });
            match parts.max_by_key(Range::len) {
                Some(part) if part.len() > 1 => crowd = part,
                _ => return crowd,
            }
        }
    }

    /// Merges the two busiest neighbouring ranges under the most crowded prefix. Among equally busy pairs, it takes the
    /// pair with the closest keys.
    fn join_in_crowd(&mut self) {
        let fitness = |at: &usize| {
            let (one, next) = (&self.ranges[*at - 1], &self.ranges[*at]);
            (one.taken.min(next.taken), nearness(&one.last, &next.first))
        };
        if let Some(at) = self.crowd().skip(1).max_by_key(fitness) {
            let mut next = self.ranges.remove(at);
            self.ranges[at - 1].join(&mut next, self.range_bytes_max);
        }
    }

    /// The ranges that may hold keys with this prefix.
    fn ranges_near(&self, prefix: &[u8]) -> impl Iterator<Item = &KeyRange> {
        let prefix = shortened(prefix);
        let from_prefix = self.ranges.iter().filter(move |range| range.last.as_slice() >= prefix);
        from_prefix.take_while(move |range| range.first.as_slice() < prefix || range.first.starts_with(prefix))
    }

    /// The first entry from which on no change of a key with this prefix is lost.
    pub(super) fn first_index(&self, prefix: &[u8]) -> Index {
        self.ranges_near(prefix).map(|range| range.lost + 1).fold(self.floor, Index::max)
    }

    /// The kept changes of keys with this prefix and of some others, in the order they were made.
    pub(super) fn changes_near(&self, prefix: &[u8]) -> std::vec::IntoIter<EncodedChange<'_>> {
        let numbered = self.ranges_near(prefix).flat_map(|range| range.numbers.iter().zip(changes(&range.kept)));
        let mut numbered: Vec<_> = numbered.collect();
        numbered.sort_unstable_by_key(|(number, _)| **number);
        numbered.into_iter().map(|(_, change)| change).collect::<Vec<_>>().into_iter()
    }
}

fn shortened(key: &[u8]) -> &[u8] {
    &key[..key.len().min(KEY_BYTES_MAX)]
}

/// Greater for keys that are closer: the length of their common prefix, and the distance of the bytes behind it.
fn nearness(one: &[u8], other: &[u8]) -> (usize, Reverse<u8>) {
    let shared = shared_bytes(one, other);
    (shared, Reverse(one.get(shared).zip(other.get(shared)).map_or(0, |(one, other)| one.abs_diff(*other))))
}

/// The length of the common prefix.
pub(crate) fn shared_bytes(one: &[u8], other: &[u8]) -> usize {
    one.iter().zip(other).take_while(|(one, other)| one == other).count()
}
