//! Marks of absence, which prove that an absent key has not existed since a client began to watch it.
//!
//! Every absent key has the version 0, so that version cannot show that the key came and went. `WATCHKEYS` therefore
//! leaves a mark, which is an internal key, and whoever creates the watched key removes it:
//!
//! ```text
//!   entry 7   WATCHKEYS lock     a mark is set; the reply is its version, with the bit `ABSENT`
//!   entry 8   SET lock me        the mark is removed
//!   entry 9   DEL lock
//!   entry 10  check lock         fails: the key is absent, but its mark is gone, or is a later one
//! ```
//! Keys share [`MARKS_MAX`] marks by their checksums, so marks take little memory and need not expire. The price is that
//! one new key in 16,384 fails a check needlessly, and so does `FLUSHALL`.
//!
//! Invariants: a mark is older than no creation of any of its keys. Marks are part of the replicated state, and their
//! names are part of the log's format. A log without `WATCHKEYS` has none, and pays one comparison for each new key.

use super::Store;
use crate::state_machine::RESERVED;

/// The names of all marks begin with this. Their number follows, as a `u16`.
const PREFIX: &[u8] = b"\0ringraft/absent/";
/// The most marks of a group.
const MARKS_MAX: u32 = 1 << 14;
/// Set in the version of an absent key. No log position gets this high.
const ABSENT: u64 = 1 << 62;

#[inline]
pub(super) fn is_mark(key: &[u8]) -> bool {
    key.starts_with(PREFIX)
}

/// The name of the mark that stands for a key.
fn mark_of(key: &[u8]) -> [u8; PREFIX.len() + 2] {
    let number = (crc32c::crc32c(key) % MARKS_MAX) as u16;

    let mut name = [0; PREFIX.len() + 2];
    name[..PREFIX.len()].copy_from_slice(PREFIX);
    name[PREFIX.len()..].copy_from_slice(&number.to_le_bytes());
    name
}

impl Store {
    /// Returns a version that a key keeps until it is written, even if it is absent. `version` is that of the request.
    pub(in super::super) fn watch(&mut self, key: &[u8], version: u64) -> u64 {
        if let Some(item) = self.item(key) {
            return item.version();
        }

        // A mark that is there stays as it is, because other clients rely on its version.
        let mark = mark_of(key);
        if self.get(&mark).is_none() {
            self.put(&mark, b"", version);
        }
        ABSENT | self.version(&mark)
    }

    /// Whether a key has the `expected` version, which may come from [`Self::watch`], and the version that it has.
    #[inline]
    pub(in super::super) fn check(&self, key: &[u8], expected: u64) -> (bool, u64) {
        let version = self.version(key);
        if version != 0 || expected & ABSENT == 0 {
            return (version == expected, version);
        }

        let mark = self.item(&mark_of(key));
        (mark.is_some_and(|mark| ABSENT | mark.version() == expected), version)
    }

    /// Notes that a key which was absent has been written.
    #[inline]
    pub(in super::super) fn end_absence(&mut self, key: &[u8]) {
        if self.marks > 0 && !key.starts_with(RESERVED) {
            self.take(&mark_of(key));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_mark_is_golden() {
        // The CRC-32C of these bytes is 0xe306_9283.
        assert_eq!(&mark_of(b"123456789"), b"\0ringraft/absent/\x83\x12");
    }

    #[test]
    fn marks_are_bounded_and_are_no_keys_of_users() {
        let mut store = Store::new();
        for number in 0..100_000 {
            store.watch(format!("key {number}").as_bytes(), 1);
        }
        assert!(store.len() <= MARKS_MAX as usize);
        assert_eq!((store.marks, store.user_keys()), (store.len(), 0));

        store.clear();
        assert_eq!((store.marks, store.len()), (0, 0));
    }

    #[test]
    fn other_keys_seldom_fail_a_check() {
        let mut store = Store::new();
        let mut failed = 0;
        for round in 1..=1_000 {
            let key = format!("lock {round}").into_bytes();
            let version = store.watch(&key, round);
            for number in 0..100 {
                store.put(format!("other {round} {number}").as_bytes(), b"", round);
            }
            failed += usize::from(!store.check(&key, version).0);
        }
        assert!(failed < 20, "{failed} of 1,000 checks failed, each after 100 new keys");
    }
}
