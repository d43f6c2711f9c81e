//! What a watch reports: every change of the keys with a prefix, across broken connections and leader changes.
//!
//! Invariants: each change is reported once, in the order of its group's log, whichever replica it comes from. There is no
//! order between groups. If the replicas lack changes, the watch reports `Compacted`; it never skips them silently.
//! Of two changes of one key, the later one has the higher version.

use ringraft_net::wire::items::{self, ItemsError, index_of_version};
use std::collections::BTreeMap;

/// Where a watch begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WatchFrom {
    /// At the next entry that is applied when the request reaches a node. To be sure to see a write, wait for the
    /// [`WatchMessage::Started`] of its group before you make it.
    Now,
    /// At this index in every group. The log starts at 1, but a cluster with many writes no longer has those changes.
    Index(u64),
    /// Resumes at the [`positions`](crate::tokio::WatchStream::positions) of an earlier watch. Other groups start now.
    Positions(BTreeMap<u32, u64>),
}

impl WatchFrom {
    /// The start index for a group; 0 means the next entry.
    pub(super) fn of_group(&self, group: u32) -> u64 {
        match self {
            Self::Now => 0,
            Self::Index(index) => (*index).max(1),
            Self::Positions(positions) => positions.get(&group).copied().unwrap_or(0),
        }
    }
}

/// A key was set or removed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Change {
    /// The key's group.
    pub group: u32,
    /// The index of the entry that made the change.
    pub index: u64,
    /// The key.
    pub key: Vec<u8>,
    /// The key's new value, or `None` if the key was removed.
    pub value: Option<Vec<u8>>,
    /// The key's new version. For a removal, the version that a put at that position would have had.
    pub version: u64,
}

/// A message delivered by a watch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WatchMessage {
    /// A key was set or removed.
    Change(Change),
    /// The group's changes before `first_index` are no longer available and were missed, so read its keys again. The
    /// watch continues from `first_index`.
    Compacted {
        /// The group.
        group: u32,
        /// The index at which delivery resumes.
        first_index: u64,
    },
    /// The watch of a group starts at `index`. Sent once per group, before its first change.
    ///
    /// If the prefix has a whole tag, only the group of that tag is watched. The other groups report the index that
    /// [`WatchFrom`] gave them, or 0.
    Started {
        /// The group.
        group: u32,
        /// The index at which delivery starts.
        index: u64,
    },
}

/// A message of [`list_and_watch`](crate::tokio::Client::list_and_watch). Apply all messages in order
/// to a map, and that map mirrors the keys.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ListWatchMessage {
    /// Clear the local copy, because all existing keys follow. This message comes first, and again if changes were
    /// missed.
    Reset,
    /// An existing key before [`Self::Complete`], and a change of a key afterwards.
    Change(Change),
    /// All existing keys have been reported.
    Complete,
}

/// The watch's progress in one group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct WatchProgress {
    /// All changes before this index are delivered. 0 means that the watch starts at the next entry applied.
    next: u64,
    /// Number of changes of entry `next` that are already delivered.
    delivered: u64,
    /// Number of changes of entry `next` that will be received again and must be skipped.
    again: u64,
    started: bool,
}

impl WatchProgress {
    pub(super) fn new(from: u64) -> Self {
        Self { next: from, delivered: 0, again: 0, started: false }
    }

    /// The first index that is not fully delivered.
    pub(super) fn next(&self) -> u64 {
        self.next
    }

    pub(super) fn has_started(&self) -> bool {
        self.started
    }

    /// Prepares to resume on another connection. Returns the index to request.
    pub(super) fn ask(&mut self) -> u64 {
        self.again = self.delivered;
        self.next
    }

    /// Processes one frame and appends its new changes to `out`.
    pub(super) fn changes(
        &mut self,
        group: u32,
        next: u64,
        bytes: &[u8],
        out: &mut Vec<WatchMessage>,
    ) -> Result<(), ItemsError> {
        let all = items::all_items(bytes)?;
        if !std::mem::replace(&mut self.started, true) {
            // For a watch that starts now, `next` is past this frame's changes. Resuming from `index` must include
            // them.
            let first = all.first().map_or(next, |item| index_of_version(item.version));
            let index = if self.next == 0 { first } else { self.next };
            out.push(WatchMessage::Started { group, index });
        }
        for item in all {
            let index = index_of_version(item.version);
            if index < self.next {
                continue;
            }
            if index == self.next && self.again > 0 {
                self.again -= 1;
                continue;
            }
            if index > self.next {
                self.next = index;
                self.delivered = 0;
                self.again = 0;
            }
            self.delivered += 1;
            let (key, value) = (item.key.to_vec(), item.value.map(<[u8]>::to_vec));
            out.push(WatchMessage::Change(Change { group, index, key, value, version: item.version }));
        }
        self.move_to(next);
        Ok(())
    }

    /// Reports that the next changes were compacted away, and skips to `first_index`.
    pub(super) fn compacted(&mut self, group: u32, first_index: u64, out: &mut Vec<WatchMessage>) {
        self.started = true;
        self.move_to(first_index);
        out.push(WatchMessage::Compacted { group, first_index });
    }

    fn move_to(&mut self, next: u64) {
        if next > self.next {
            self.next = next;
            self.delivered = 0;
            self.again = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use ringraft_net::wire::items::{ItemRef, push, version_at};

    fn change(message: &WatchMessage) -> Option<u64> {
        match message {
            WatchMessage::Change(change) => Some(change.version),
            _ => None,
        }
    }

    #[test]
    fn starts_are_reported_once_and_gaps_always() {
        let (mut progress, mut out) = (WatchProgress::new(WatchFrom::Now.of_group(3)), Vec::new());
        assert_eq!(progress.ask(), 0);
        progress.changes(3, 8, &[], &mut out).unwrap();
        progress.changes(3, 9, &[], &mut out).unwrap();
        assert_eq!((progress.ask(), out.as_slice()), (9, &[WatchMessage::Started { group: 3, index: 8 }][..]));
        progress.compacted(3, 20, &mut out);
        assert_eq!((progress.next(), out.pop()), (20, Some(WatchMessage::Compacted { group: 3, first_index: 20 })));
        assert!(progress.changes(3, 21, &[1, 2, 3], &mut out).is_err());
        assert_eq!(WatchFrom::Index(0).of_group(1), 1);
        assert_eq!(WatchFrom::Positions(BTreeMap::from([(1, 7)])).of_group(1), 7);
        assert_eq!(WatchFrom::Positions(BTreeMap::from([(1, 7)])).of_group(2), 0);
    }

    #[test]
    fn who_goes_on_from_where_a_watch_started_misses_nothing_of_its_first_frame() {
        let (mut progress, mut out, mut bytes) =
            (WatchProgress::new(WatchFrom::Now.of_group(3)), Vec::new(), Vec::new());
        for index in [8, 9] {
            push(&mut bytes, &ItemRef { key: b"k", value: None, version: version_at(index, 0) });
        }
        progress.changes(3, 10, &bytes, &mut out).unwrap();
        assert_eq!(out[0], WatchMessage::Started { group: 3, index: 8 });
        assert_eq!(out.iter().filter_map(change).collect::<Vec<_>>(), [version_at(8, 0), version_at(9, 0)]);
        assert_eq!(progress.next(), 10);
    }

    proptest! {
        /// Each change is delivered once, wherever frames are split and whenever connections break.
        #[test]
        fn no_gaps_and_no_duplicates(
            entries in prop::collection::vec(0..5_u32, 1..20), from in 1..6_u64, cuts in prop::collection::vec((1..7_usize, any::<bool>()), 1..200)
        ) {
            let log: Vec<u64> = (1..).zip(&entries).flat_map(|(index, count)| (0..*count).map(move |at| version_at(index, at))).collect();
            let (mut progress, mut out) = (WatchProgress::new(from), Vec::new());
            let mut cuts = cuts.iter().copied().chain(std::iter::repeat((100, false)));
            let offset_of = |index: u64| log.iter().position(|version| index_of_version(*version) >= index).unwrap_or(log.len());
            let mut at = offset_of(progress.ask());
            while at < log.len() {
                let (count, breaks) = cuts.next().unwrap();
                let end = (at + count).min(log.len());
                let mut bytes = Vec::new();
                for version in &log[at..end] {
                    push(&mut bytes, &ItemRef { key: b"k", value: None, version: *version });
                }
                let last = index_of_version(log[end - 1]);
                let ends_inside = log.get(end).is_some_and(|version| index_of_version(*version) == last);
                progress.changes(0, if ends_inside { last } else { last + 1 }, &bytes, &mut out).unwrap();
                at = if breaks { offset_of(progress.ask()) } else { end };
            }
            let delivered: Vec<u64> = out.iter().filter_map(change).collect();
            prop_assert_eq!(delivered, log[offset_of(from)..].to_vec());
        }
    }
}
