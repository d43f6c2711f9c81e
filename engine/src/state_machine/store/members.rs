//! Finds the members of a collection by rank or by name, without reading all of it.
//!
//! ```text
//!   value    | head | member, score | member, score | member, score |      one run of bytes, like any value
//!   starts          ^               ^               ^               ^      4 bytes per member
//!   tags            | 16 bits of the hash of each member            |      2 bytes per member
//! ```
//! A store builds the index of a collection at its first use, and keeps it up to date when the value is spliced.
//! A value that is changed in place is hashed once per log entry, not once per command.
//! Invariant: an index is a function of its value, and no part of the state. So it may be dropped at any time.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use ringraft_net::redis::collection::{Kind, Parts};

use super::{Splice, Store, TREE_KEY_BYTES, allocated};

/// The size of a collection without members.
pub(in super::super) const EMPTY_BYTES: usize = b"\0ringraft/h".len();
/// The index of a value with fewer bytes than this is built for each use, and has no tags.
pub(in super::super) const INDEXED_BYTES_MIN: usize = 1 << 10;
/// Tags are compared in runs of this many, which the compiler turns into vector instructions.
const RUN_TAGS: usize = 128;
/// Up to this many names are searched one by one. More share a single, slower pass.
const SEPARATE_NAMES_MAX: usize = 8;

#[derive(Clone, Debug, PartialEq, Eq)]
struct MemberIndex {
    kind: Kind,
    /// The offset of each member, and the end of the last one.
    starts: Vec<u32>,
    tags: Vec<u16>,
    /// See [`Members::is_regular`].
    is_regular: bool,
}

/// The tag of a member's name. Tags decide what a search is charged, so this function is part of the log's format.
fn tag_of(name: &[u8]) -> u16 {
    xxhash_rust::xxh3::xxh3_64(name) as u16
}

/// The bytes that a part takes in a collection, with the shortest encoding of its length.
#[inline]
fn stored_bytes(part: &[u8]) -> usize {
    part.len() + if part.len() < 0x80 { 1 } else { part.len().ilog2() as usize / 7 + 1 }
}

impl MemberIndex {
    fn of(value: &[u8], kind: Kind, has_tags: bool) -> Self {
        let mut index =
            Self { kind, starts: Vec::with_capacity(1 + value.len() / 16), tags: Vec::new(), is_regular: true };
        index.starts.push(EMPTY_BYTES as u32);
        let mut parts = Parts::of(value);
        let mut shortest_bytes = EMPTY_BYTES;
        let mut previous = (f64::NEG_INFINITY, &[][..]);
        while let Some(name) = parts.next() {
            let mut last = name;
            if matches!(kind, Kind::Hash | Kind::Sorted) {
                let Some(second) = parts.next() else { break };
                shortest_bytes += stored_bytes(second);
                last = second;
            }
            shortest_bytes += stored_bytes(name);
            if kind == Kind::Sorted {
                let member = (last.try_into().map_or(f64::NAN, f64::from_le_bytes), name);
                index.is_regular &= previous <= member;
                previous = member;
            }
            index.starts.push((last.as_ptr_range().end.addr() - value.as_ptr().addr()) as u32);
            if has_tags {
                index.tags.push(tag_of(name));
            }
        }
        index.is_regular &= shortest_bytes == value.len();
        index
    }

    /// Updates the index after splices that replace whole members of a regular collection and leave it regular.
    fn follow(&mut self, splices: &[Splice]) {
        let rank_at = |offset: usize| self.starts.partition_point(|start| (*start as usize) < offset);
        let all_ranks: Vec<_> =
            splices.iter().map(|splice| rank_at(splice.span.start)..rank_at(splice.span.end)).collect();
        let mut start_splices = Vec::with_capacity(splices.len());
        let mut tag_splices = Vec::with_capacity(splices.len());
        let mut shift = 0;
        for (number, (splice, ranks)) in splices.iter().zip(&all_ranks).enumerate() {
            let mut added = Self::of(&[&[0; EMPTY_BYTES][..], &splice.content].concat(), self.kind, true);
            added.starts.pop();
            move_starts(&mut added.starts, (splice.span.start - EMPTY_BYTES).cast_signed() + shift);
            start_splices.push(Splice { span: ranks.clone(), content: added.starts });
            tag_splices.push(Splice { span: ranks.clone(), content: added.tags });

            shift += splice.shift();
            let next_rank = all_ranks.get(number + 1).map_or(self.starts.len(), |next| next.start);
            move_starts(&mut self.starts[ranks.end..next_rank], shift);
        }
        Splice::apply(&start_splices, &mut self.starts);
        Splice::apply(&tag_splices, &mut self.tags);
    }

    fn memory_bytes(&self, key: &[u8]) -> u64 {
        let arc_bytes = 2 * size_of::<usize>() + size_of::<Self>();
        let blocks =
            [key.len(), arc_bytes, size_of::<u32>() * self.starts.capacity(), size_of::<u16>() * self.tags.capacity()];
        TREE_KEY_BYTES + blocks.into_iter().map(allocated).sum::<u64>()
    }
}

fn move_starts(starts: &mut [u32], shift: isize) {
    if shift != 0 {
        starts.iter_mut().for_each(|start| *start = start.wrapping_add_signed(shift as i32));
    }
}

/// A collection with its index. The rank of a member is its position, counted from 0.
pub(in super::super) struct Members<'a> {
    /// Empty if the key is absent.
    pub(in super::super) value: &'a [u8],
    index: Arc<MemberIndex>,
    /// Counts the members that searches had to read, because they have a wanted tag. That can be all of them.
    compared: &'a Cell<usize>,
}

impl<'a> Members<'a> {
    pub(in super::super) fn kind(&self) -> Kind {
        self.index.kind
    }

    pub(in super::super) fn len(&self) -> usize {
        self.index.starts.len() - 1
    }

    /// Whether the value has the form that commands give it: whole members, shortest lengths, and valid scores in order.
    /// A client can set any other bytes. Even a regular collection may have a name twice.
    pub(in super::super) fn is_regular(&self) -> bool {
        self.index.is_regular
    }

    /// The bytes of the value that hold the members with these ranks.
    pub(in super::super) fn span(&self, ranks: Range<usize>) -> Range<usize> {
        self.index.starts[ranks.start] as usize..self.index.starts[ranks.end] as usize
    }

    /// The name of a member, and its value or score if it has one.
    pub(in super::super) fn pair(&self, rank: usize) -> (&'a [u8], &'a [u8]) {
        let span = self.span(rank..rank + 1);
        // `Parts::of` skips the head of a collection.
        let mut parts = Parts::of(&self.value[span.start - EMPTY_BYTES..span.end]);
        (parts.next().unwrap_or_default(), parts.next().unwrap_or_default())
    }

    pub(in super::super) fn name(&self, rank: usize) -> &'a [u8] {
        self.pair(rank).0
    }

    #[inline]
    fn is_candidate(&self, rank: usize, is_wanted: impl Fn(u16) -> bool) -> bool {
        match self.index.tags.get(rank) {
            Some(tag) if !is_wanted(*tag) => return false,
            Some(_) => self.compared.update(|count| count + 1),
            None => {}
        }
        true
    }

    /// The ranks of the members with this name, in ascending order.
    pub(in super::super) fn ranks_of(&self, name: &[u8]) -> impl DoubleEndedIterator<Item = usize> {
        let tag = tag_of(name);
        let tags = &self.index.tags;
        let may_hold = move |ranks: &Range<usize>| {
            tags.get(ranks.clone()).is_none_or(|run| run.iter().fold(false, |found, other| found | (*other == tag)))
        };
        let runs = (0..self.len()).step_by(RUN_TAGS).map(|first| first..self.len().min(first + RUN_TAGS));
        let is_match = move |rank: &usize| self.is_candidate(*rank, |other| other == tag) && self.name(*rank) == name;
        runs.filter(may_hold).flatten().filter(is_match)
    }

    /// The ranks of the members with any of these names, in ascending order.
    pub(in super::super) fn ranks_of_all<'n>(&self, names: impl Iterator<Item = &'n [u8]>) -> Vec<usize> {
        let names: BTreeSet<&[u8]> = names.collect();
        if names.len() <= SEPARATE_NAMES_MAX {
            let mut ranks: Vec<_> = names.into_iter().flat_map(|name| self.ranks_of(name)).collect();
            ranks.sort_unstable();
            return ranks;
        }
        // One bit for each of the 65,536 possible tags.
        let mut wanted_bits = [0_u8; 1 << 13];
        for tag in names.iter().copied().map(tag_of) {
            wanted_bits[usize::from(tag / 8)] |= 1 << (tag % 8);
        }
        let is_wanted = |tag: u16| wanted_bits[usize::from(tag / 8)] & 1 << (tag % 8) != 0;
        let may_match = |rank: &usize| self.is_candidate(*rank, is_wanted);
        (0..self.len()).filter(may_match).filter(|rank| names.contains(self.name(*rank))).collect()
    }

    /// The value or score of each of these names that the collection has. Of equal names, the last one counts.
    pub(in super::super) fn look_up<'n>(&self, names: impl Iterator<Item = &'n [u8]>) -> BTreeMap<&'a [u8], &'a [u8]> {
        self.ranks_of_all(names).into_iter().map(|rank| self.pair(rank)).collect()
    }
}

/// The indexes that a store keeps. Reads add to them, so they are behind cells.
#[derive(Debug, Default)]
pub(super) struct MemberIndexes {
    by_key: RefCell<BTreeMap<Box<[u8]>, Arc<MemberIndex>>>,
    bytes: Cell<u64>,
}

impl MemberIndexes {
    #[inline]
    pub(super) fn memory_bytes(&self) -> u64 {
        self.bytes.get()
    }

    fn get(&self, key: &[u8]) -> Option<Arc<MemberIndex>> {
        self.by_key.borrow().get(key).cloned()
    }

    fn insert(&self, key: Box<[u8]>, index: Arc<MemberIndex>) {
        self.bytes.update(|bytes| bytes + index.memory_bytes(&key));
        self.by_key.borrow_mut().insert(key, index);
    }

    /// Updates the index of a key whose value has `value_bytes` after these splices.
    pub(super) fn follow(&mut self, key: &[u8], splices: &[Splice], value_bytes: usize) {
        if value_bytes < INDEXED_BYTES_MIN {
            self.remove(key);
        } else if let Some(index) = self.by_key.get_mut().get_mut(key) {
            *self.bytes.get_mut() -= index.memory_bytes(key);
            Arc::make_mut(index).follow(splices);
            *self.bytes.get_mut() += index.memory_bytes(key);
        }
    }

    #[inline]
    pub(super) fn remove(&mut self, key: &[u8]) {
        if let Some(index) = self.by_key.get_mut().remove(key) {
            *self.bytes.get_mut() -= index.memory_bytes(key);
        }
    }

    /// Frees one index. Returns `false` if there was none.
    pub(super) fn drop_one(&self) -> bool {
        let Some((key, index)) = self.by_key.borrow_mut().pop_first() else { return false };
        self.bytes.update(|bytes| bytes - index.memory_bytes(&key));
        true
    }
}

impl Store {
    /// The members of the collection `value`, which is stored at `key`.
    pub(in super::super) fn members<'a>(
        &self,
        key: &[u8],
        value: &'a [u8],
        kind: Kind,
        compared: &'a Cell<usize>,
    ) -> Members<'a> {
        Members { value, index: self.index_of(key, value, kind), compared }
    }

    fn index_of(&self, key: &[u8], value: &[u8], kind: Kind) -> Arc<MemberIndex> {
        if value.len() < INDEXED_BYTES_MIN {
            return Arc::new(MemberIndex::of(value, kind, false));
        }
        self.indexes.get(key).unwrap_or_else(|| {
            self.count_work(value.len());
            let mut index = MemberIndex::of(value, kind, true);
            index.starts.shrink_to_fit();
            index.tags.shrink_to_fit();
            let index = Arc::new(index);
            self.indexes.insert(key.into(), Arc::clone(&index));
            index
        })
    }

    /// Whether the collection at a key is [regular](Members::is_regular); `None` if it has no index now.
    pub(in super::super) fn is_regular(&self, key: &[u8]) -> Option<bool> {
        self.indexes.get(key).map(|index| index.is_regular)
    }

    /// Adds a copy of a key of `other`, which this store must not have. Both stores share the collection's index until
    /// one of them changes the value.
    pub(in super::super) fn copy_key(&mut self, key: &[u8], other: &Self) {
        let Some(item) = other.item(key) else { return };
        self.insert(item.clone());
        if let Some(kind) = Kind::of(item.value())
            && item.value().len() >= INDEXED_BYTES_MIN
        {
            self.indexes.insert(key.into(), other.index_of(key, item.value(), kind));
        }
    }

    /// Frees up to `count_max` indexes, and returns how many.
    pub(in super::super) fn drop_indexes(&self, count_max: usize) -> usize {
        (0..count_max).take_while(|_| self.indexes.drop_one()).count()
    }

    /// Panics unless every kept index is the one that its value would get now.
    pub(super) fn assert_indexes(&self) {
        let mut bytes = 0;
        for (key, index) in self.indexes.by_key.borrow().iter() {
            let value = self.lookup(key).expect("an index has a key").value();
            assert!(**index == MemberIndex::of(value, index.kind, true), "the index of {}", key.escape_ascii());
            bytes += index.memory_bytes(key);
        }
        assert_eq!(bytes, self.indexes.memory_bytes(), "the memory of the indexes");
    }
}
