//! Decides which groups of the new cluster get a key of the backup.

use std::collections::BTreeSet;

use ringraft_access::Access;
use ringraft_net::slots;
use ringraft_net::tls::Mode;
use xxhash_rust::xxh3::xxh3_64;

use crate::config::ValidNodeConfig;
use crate::state_machine::{ACCESS_KEY, KeyRecord, ONCE_PREFIX};
use crate::topology::CONTROL_GROUP;

/// The placement of the keys of one pass over the backups.
pub(super) struct Placing<'a> {
    config: &'a ValidNodeConfig,
    old_groups: u32,
    /// The new group and the hash of each idempotency key so far. It stays empty if the groups are the same.
    names: BTreeSet<(u32, u64)>,
}

impl<'a> Placing<'a> {
    pub(super) fn new(config: &'a ValidNodeConfig, old_groups: u32) -> Self {
        Self { config, old_groups, names: BTreeSet::new() }
    }

    /// Calls `place` with each new group of a key that was in `old_group`. Permissions that the new node could not
    /// enforce get none.
    pub(super) fn for_each_group<E>(
        &mut self,
        old_group: u32,
        key: &KeyRecord<'_>,
        mut place: impl FnMut(usize) -> Result<(), E>,
    ) -> Result<(), E> {
        let config = self.config;
        if key.key == ACCESS_KEY {
            let is_kept = config.tls == Mode::Require || !Access::read(key.value, config.cluster_id.0).is_enforced();
            return if is_kept { place(CONTROL_GROUP.0 as usize) } else { Ok(()) };
        }
        if !key.key.starts_with(ONCE_PREFIX) {
            return place(slots::group_of_key(key.key, config.groups) as usize);
        }
        if config.groups == self.old_groups {
            return place(old_group as usize);
        }

        // A kept reply does not say which key its write was for. So each group gets it that has a slot of the old one.
        let (first_slot, last_slot) = slots::slots_of_group(old_group, self.old_groups);
        let [first, last] = [first_slot, last_slot].map(|slot| slots::group_of_slot(slot, config.groups));
        for group in first..=last {
            // Two old groups may have the same name for different writes. A repeat of the second is then refused.
            if self.names.insert((group, xxh3_64(key.key))) {
                place(group as usize)?;
            }
        }
        Ok(())
    }
}
