//! The latest changes of a group: the news for running watches, and the history for those that begin in the past.
//!
//! A change costs one copy of its key and value, except for large collections (`large`).
//! Invariants: changes are kept in the order they were made; every replica records the same changes of an entry, since
//! they follow from the log alone; news stay until they are taken; the two generations take at most `bytes_max`, plus
//! what two turns apply.
//!
//! ```text
//!   older             previous, full                         current
//!   | by key |  <──   | entry 7 | entry 8 | entry 10 |       | entry 11 | entry 12 |  <- the next one is appended here
//!                                                            while its second half fills, `previous` goes to `older`
//! ```
//! A change is an item of `ringraft_net::wire::items`. This module knows nothing of watchers.
//! The *news* are the changes that running watches have not taken yet. The *ring* is the two buffers `previous` and
//! `current`, and each of them is one *generation*.

mod large;
mod older;

use std::collections::VecDeque;
use std::ops::Range;

use ringraft_net::wire::items::{self, ItemRef};
use ringraft_raft::Index;

pub(crate) use self::large::History;
use self::large::LargeChange;
use self::older::Older;
pub(crate) use self::older::{EncodedChange, changes, shared_bytes};

/// The fewest bytes that are moved from `previous` to `older` in one step.
const ABSORBED_BYTES_MIN: usize = 2 << 10;

/// The latest changes.
#[derive(Debug)]
pub(crate) struct Recent {
    /// Bytes that make a generation full.
    generation_bytes: usize,
    older: Older,
    previous: Vec<u8>,
    /// The bytes of `previous` that have gone to `older`.
    absorbed_bytes: usize,
    current: Vec<u8>,
    /// Where the news begin in `current`; `None` if nobody takes them.
    news_at: Option<usize>,
    large: VecDeque<LargeChange>,
    /// The size of all changes so far, large ones included.
    noted_bytes: usize,
    /// `noted_bytes` when the news were last taken.
    taken_bytes: usize,
}

impl Recent {
    /// Creates an empty history that starts with entry `next`.
    pub(super) fn new(bytes_max: usize, next: Index) -> Self {
        let generation_bytes = (bytes_max / 2).max(1);
        let older = Older::new(generation_bytes / 2, next);
        Self {
            generation_bytes,
            older,
            previous: Vec::new(),
            absorbed_bytes: 0,
            current: Vec::new(),
            news_at: None,
            large: VecDeque::new(),
            noted_bytes: 0,
            taken_bytes: 0,
        }
    }

    /// The history always has at least this many bytes of the latest changes.
    pub(crate) fn generation_bytes(&self) -> usize {
        self.generation_bytes
    }

    /// Starts recording the changes of another entry.
    #[inline]
    pub(super) fn begin(&mut self) {
        // Move `previous` to `older` bit by bit while the second half of `current` fills. Moving a whole generation at
        // once would stall all replicas at the same entry.
        let due_bytes = (2 * self.current.len()).saturating_sub(self.generation_bytes);
        if due_bytes >= self.absorbed_bytes + ABSORBED_BYTES_MIN {
            let rest = &self.previous[self.absorbed_bytes..];
            self.absorbed_bytes += self.older.absorb(rest, due_bytes - self.absorbed_bytes);
        }
        if self.current.len() >= self.generation_bytes && self.news_at.is_none_or(|at| at == self.current.len()) {
            self.older.absorb(&self.previous[std::mem::take(&mut self.absorbed_bytes)..], usize::MAX);
            self.older.join_busy(&self.previous);
            std::mem::swap(&mut self.previous, &mut self.current);
            self.current.clear();
            self.current.shrink_to(2 * self.generation_bytes);
            self.news_at = self.news_at.and(Some(0));
        }
    }

    /// Drops the history and the news, because entry `index` removed all keys. Watchers must list the keys again.
    pub(super) fn forget(&mut self, index: Index) {
        *self = Self { news_at: self.news_at.and(Some(0)), ..Self::new(2 * self.generation_bytes, index + 1) };
    }

    /// The entry with which the history began, or began anew.
    pub(crate) fn floor(&self) -> Index {
        self.older.floor
    }

    /// A key was set or removed.
    #[inline]
    pub(super) fn note(&mut self, item: &ItemRef<'_>) {
        let before = self.current.len();
        items::push(&mut self.current, item);
        self.noted_bytes += self.current.len() - before;
    }

    /// The end of the changes so far, for [`Self::roll_back`] within the same request.
    pub(super) fn mark(&self) -> usize {
        self.current.len()
    }

    /// Takes back the changes that were noted after `mark`.
    pub(super) fn roll_back(&mut self, mark: usize) {
        self.noted_bytes -= self.current.len() - mark;
        self.current.truncate(mark);
    }

    /// Starts or stops to keep later changes for [`History::take_news`].
    pub(crate) fn keep_news(&mut self, keeps: bool) {
        self.news_at = keeps.then_some(self.current.len());
        self.taken_bytes = self.noted_bytes;
    }

    /// The span of `current` that is new since the last call.
    fn take_ring_news(&mut self) -> Range<usize> {
        let end = self.current.len();
        self.news_at.replace(end).unwrap_or(end)..end
    }

    /// The first entry from which on all changes of keys with this prefix are kept.
    pub(crate) fn first_index(&self, prefix: &[u8]) -> Index {
        self.older.first_index(prefix)
    }

    /// The changes of keys with this prefix from entry `from` on, as far as they are kept, without large ones.
    fn since(&self, from: Index, prefix: &[u8]) -> impl Iterator<Item = EncodedChange<'_>> {
        let previous = changes(&self.previous[self.absorbed_bytes..]);
        let all = self.older.changes_near(prefix).chain(previous).chain(changes(&self.current));
        all.filter(move |change| change.index >= from && change.key.starts_with(prefix))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use ringraft_net::wire::items::version_at;

    use super::*;

    fn note(recent: &mut Recent, index: Index, key: &[u8], value_bytes: usize) {
        recent.note(&ItemRef { key, value: Some(&vec![1; value_bytes]), version: version_at(index, 0) });
    }

    fn take_news(recent: &mut Recent) -> &[u8] {
        let span = recent.take_ring_news();
        &recent.current[span]
    }

    fn since(recent: &Recent, from: Index, prefix: &[u8]) -> Vec<(Index, Vec<u8>)> {
        recent.since(from, prefix).map(|change| (change.index, change.key.to_vec())).collect()
    }

    proptest! {
        #[test]
        fn what_is_said_to_be_kept_is_whole_and_in_order_and_so_are_the_news(
            entries in prop::collection::vec(
                prop::collection::vec((prop::collection::vec(0..4_u8, 1..6), 0..60_usize), 0..6), 1..300),
            bytes_max in 1..12_000_usize, prefix in prop::collection::vec(0..4_u8, 0..4), turn in 1..5_u64,
        ) {
            let mut recent = Recent::new(bytes_max, 1);
            recent.keep_news(true);
            let (mut all, mut news) = (Vec::new(), Vec::new());
            for (index, entry) in (1..).zip(&entries) {
                recent.begin();
                for (key, value_bytes) in entry {
                    note(&mut recent, index, key, *value_bytes);
                    all.push((index, key.clone()));
                }
                if index % turn == 0 || index == entries.len() as Index {
                    news.extend(changes(take_news(&mut recent)).map(|change| (change.index, change.key.to_vec())));
                }
                let turn_bytes = turn as usize * 6 * (items::ITEM_HEADER_BYTES + 66);
                prop_assert!(recent.previous.len() + recent.current.len() <= bytes_max + 2 + 2 * turn_bytes);
            }
            prop_assert_eq!(&news, &all);
            let first = recent.first_index(&prefix);
            all.retain(|(index, key)| *index >= first && key.starts_with(&prefix));
            prop_assert_eq!(since(&recent, first, &prefix), all);
        }
    }

    #[test]
    fn an_import_makes_the_history_forget_only_its_own_keys() {
        let names: [fn(u64) -> String; 3] = [
            |number| format!("app/blob/{number}"),
            |number| format!("{:016x}", number.wrapping_mul(0x9e37_79b9_7f4a_7c15)),
            |number| format!("{}/{}", ["app/a", "app/z", "d"][number as usize % 3], number * 7_919 % 10_007),
        ];
        for (name, value_bytes) in names.into_iter().flat_map(|name| [(name, 10), (name, 40_000)]) {
            let mut recent = Recent::new(64 << 10, 1);
            for index in 1..=6_000 {
                recent.begin();
                note(&mut recent, index, name(index).as_bytes(), value_bytes);
                if index % 2_500 == 100 {
                    note(&mut recent, index, b"app/config/a", 20);
                }
            }
            assert!(recent.first_index(b"") > 3_000);
            assert_eq!((recent.first_index(b"app/config/"), recent.first_index(b"config/")), (1, 1), "{}", name(1));
            let indexes: Vec<_> = since(&recent, 1, b"app/config/").into_iter().map(|(index, _)| index).collect();
            assert_eq!(indexes, [100, 2_600, 5_100]);
        }
    }

    #[test]
    fn an_entry_moves_only_a_few_older_changes() {
        let (mut recent, mut most) = (Recent::new(1 << 20, 1), 0);
        let in_ring = |recent: &Recent| recent.previous.len() - recent.absorbed_bytes + recent.current.len();
        for index in 1..=20_000 {
            let before = in_ring(&recent);
            recent.begin();
            most = most.max(before - in_ring(&recent));
            assert!(in_ring(&recent) >= before.min(recent.generation_bytes));
            note(&mut recent, index, b"key", 100);
        }
        assert!((1..2 * ABSORBED_BYTES_MIN).contains(&most), "{most}");
    }

    #[test]
    fn the_removal_of_all_keys_ends_history_and_news() {
        let mut recent = Recent::new(100, 5);
        recent.keep_news(true);
        note(&mut recent, 5, b"key", 1);
        recent.forget(6);
        note(&mut recent, 6, b"key", 1);
        assert_eq!((recent.first_index(b"other"), since(&recent, 7, b"")), (7, vec![]));
        assert_eq!(changes(take_news(&mut recent)).map(|change| change.index).collect::<Vec<_>>(), [6]);
    }
}
