//! Key expiry, driven only by the time of the log.
//!
//! Invariants: the time never goes back; an expired key is absent for all readers at once; expired items are removed in
//! order of (time, key), a bounded number per time update, so all replicas remove the same ones.
//!
//! ```text
//!   now_ms of the log ──▶|
//!   due   (time, key) (time, key) | (time, key) ...       the first ones are absent, and go first
//! ```

use std::collections::{BTreeSet, VecDeque};

use ringraft_net::keys::LEASE_SUFFIX;

use super::{MOVE_BYTES, Store};
use crate::state_machine::AHEAD_KEY;
use crate::state_machine::offsets::Offsets;

/// Maximum number of items that one time update removes.
/// Each batch of Redis commands that write also removes up to this many, which delays it by about a millisecond.
pub(in super::super) const REMOVED_MAX: usize = 1_024;
/// The work of removing that maximum number of items, in bytes.
pub(crate) const REMOVAL_BYTES: u64 = REMOVED_MAX as u64 * MOVE_BYTES;
/// A time update also stops after removing this many bytes, because a running snapshot copies each item first.
pub(in super::super) const REMOVED_BYTES_MAX: u64 = 4 << 20;
/// The most keys in `Due::unleased`. A leader of protocol 8 never deletes a key whose lease has ended, so the queue of
/// its followers would otherwise grow forever.
const UNLEASED_MAX: usize = 1 << 14;

/// The keys that expire, in the order of their times.
#[derive(Debug, Default)]
pub(super) struct Due {
    pub(super) keys: BTreeSet<(u64, Box<[u8]>)>,
    /// The keys whose leases have expired, with their versions. This queue is not part of the replicated state: a
    /// leader deletes the keys by ordinary writes.
    unleased: VecDeque<(Box<[u8]>, u64)>,
}

impl Due {
    /// Updates the index when a key's expiry time is set, changed or cleared.
    #[inline]
    pub(super) fn replace(&mut self, key: &[u8], before: Option<u64>, after: Option<u64>) {
        if before == after {
            return;
        }
        if let Some(expires_ms) = before {
            self.keys.remove(&(expires_ms, key.into()));
        }
        if let Some(expires_ms) = after {
            self.keys.insert((expires_ms, key.into()));
        }
    }
}

impl Store {
    /// The time of the log, in milliseconds since 1970; 0 if none was set.
    #[inline]
    pub(in super::super) fn now_ms(&self) -> u64 {
        self.now_ms
    }

    /// How the time of the log is known to differ from the clocks.
    #[inline]
    pub(in super::super) fn offsets(&self) -> Offsets {
        Offsets::decode(self.get(AHEAD_KEY).unwrap_or_default())
    }

    /// Advances the time of the log. An earlier time is ignored.
    pub(in super::super) fn advance_time(&mut self, unix_ms: u64) {
        self.now_ms = self.now_ms.max(unix_ms);
    }

    /// The earliest expiry time of any item. It may be in the past.
    #[inline]
    pub(in super::super) fn next_due_ms(&self) -> Option<u64> {
        self.due.keys.first().map(|(expires_ms, _)| *expires_ms)
    }

    /// Keys that expire.
    pub(in super::super) fn expiring(&self) -> usize {
        self.due.keys.len()
    }

    /// Fetches the next expired items into the CPU caches.
    pub(in super::super) fn prefetch_due(&self) {
        self.prefetch(
            self.due.keys.iter().take_while(|(expires_ms, _)| *expires_ms <= self.now_ms).map(|(_, key)| &**key),
        );
    }

    /// Removes the next expired item and returns its key.
    pub(in super::super) fn remove_due(&mut self) -> Option<Box<[u8]>> {
        self.next_due_ms().filter(|expires_ms| *expires_ms <= self.now_ms)?;
        let (_, key) = self.due.keys.pop_first()?;
        let lease = self.take_undated(&key);
        // If the expired key was the lease of a `:token` key that was not written after the lease, queue that key for
        // deletion.
        if let Some((leased, lease)) = key.strip_suffix(LEASE_SUFFIX).zip(lease)
            && leased.windows(6).any(|word| word == b":token")
            && (1..=lease.version()).contains(&self.version(leased))
            && self.due.unleased.len() < UNLEASED_MAX
        {
            self.due.unleased.push_back((leased.into(), self.version(leased)));
        }
        Some(key)
    }

    /// A key that has outlived its lease, and its version.
    pub(in super::super) fn next_unleased(&mut self) -> Option<(&[u8], u64)> {
        while self.due.unleased.front().is_some_and(|(key, version)| self.version(key) != *version) {
            self.due.unleased.pop_front();
        }
        self.due.unleased.front().map(|(key, version)| (&**key, *version))
    }

    /// Whether a key is live now but will have expired at `unix_ms`.
    pub(in super::super) fn is_due_by(&self, key: &[u8], unix_ms: u64) -> bool {
        self.find(key).is_some_and(|item| item.is_due(unix_ms))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::super::Content;
    use super::*;

    fn expiring(value: &[u8], expires_ms: u64) -> Content<'_> {
        Content { value, expires_ms: Some(expires_ms) }
    }

    #[test]
    fn a_key_is_absent_from_its_time_on_whether_its_item_is_removed_or_not() {
        let mut store = Store::new();
        store.set(b"a", expiring(b"1", 100), 1);
        store.advance_time(99);
        assert_eq!((store.remove_due(), store.get(b"a")), (None, Some(&b"1"[..])));
        assert!(!store.is_due_by(b"a", 99) && store.is_due_by(b"a", 100));
        store.advance_time(100);
        store.advance_time(50);
        assert_eq!((store.get(b"a"), store.version(b"a"), store.len()), (None, 0, 1));
        assert!(!store.set(b"a", expiring(b"2", 200), 2), "it had no value");
        assert_eq!((store.remove_due(), store.get(b"a")), (None, Some(&b"2"[..])));
        store.advance_time(200);
        assert!(!store.delete(b"a") && store.len() == 1, "it stays, so that its removal is reported once");
        assert_eq!((store.remove_due().as_deref(), store.len(), store.next_due_ms()), (Some(&b"a"[..]), 0, None));
    }

    #[test]
    fn who_sets_a_key_anew_decides_anew_whether_it_expires() {
        let mut store = Store::new();
        store.set(b"a", expiring(b"1", 100), 1);
        store.put(b"a", b"1", 2);
        store.advance_time(1_000);
        assert_eq!((store.get(b"a"), store.expiring()), (Some(&b"1"[..]), 0));
        assert_eq!(store.hash(), store.recompute_hash());
    }

    #[test]
    fn a_key_outlives_its_lease_only_if_it_was_written_later() {
        let mut store = Store::new();
        for (key, version) in [(b"a:token", 6), (b"b:token", 5), (b"c:token", 4), (b"d:other", 4)] {
            store.put(key, b"", version);
            store.set(&[key, LEASE_SUFFIX].concat(), expiring(b"", 100), 5);
        }
        store.advance_time(100);
        assert_eq!(std::iter::from_fn(|| store.remove_due()).count(), 4);
        assert_eq!(store.next_unleased(), Some((&b"b:token"[..], 5)));
        store.put(b"b:token", b"", 7);
        assert_eq!(store.next_unleased(), Some((&b"c:token"[..], 4)));
        store.delete(b"c:token");
        assert_eq!(store.next_unleased(), None);
    }

    proptest! {
        #[test]
        fn items_go_in_the_order_of_their_times_on_every_replica(
            steps in prop::collection::vec((0..20_u8, prop::option::of(0..50_u64), 0..3_u64), 0..200),
        ) {
            let (mut store, mut model, mut now) = (Store::new(), BTreeMap::new(), 0);
            for (version, (key, expires_ms, passes)) in (1..).zip(steps) {
                let key = [key];
                let expires_ms = expires_ms.map(|wait| now + wait);
                store.set(&key, Content { value: b"value", expires_ms }, version);
                model.insert(key.to_vec(), expires_ms);
                now += passes;
                store.advance_time(now);
                let mut removed: Vec<_> = std::iter::from_fn(|| store.remove_due()).take(2).collect();
                let mut due: Vec<_> = model.iter().filter(|(_, time)| time.is_some_and(|time| time <= now)).collect();
                due.sort_by_key(|(key, time)| (**time, key.to_vec()));
                let expected: Vec<_> = due.iter().take(2).map(|(key, _)| Box::from(key.as_slice())).collect();
                prop_assert_eq!(&removed, &expected);
                removed.drain(..).for_each(|key| _ = model.remove(&*key));
                for (key, time) in &model {
                    prop_assert_eq!(store.get(key).is_some(), time.is_none_or(|time| time > now));
                }
                prop_assert_eq!((store.len(), store.hash()), (model.len(), store.recompute_hash()));
            }
        }
    }
}
