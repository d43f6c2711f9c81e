//! Remembers the keys that an import has left out, so that a mirror does not delete them.

use std::collections::BTreeSet;

use ringraft_net::limits::KEY_BYTES_MAX;

/// The bounds of the memory for the names of left-out keys.
pub(super) const SPARED_KEYS_MAX: usize = 100_000;
pub(super) const SPARED_BYTES_MAX: usize = 16 << 20;

/// The names of the keys that were left out. By their versions, they look like keys that the source lacks.
#[derive(Default)]
pub(super) struct SparedKeys {
    names: BTreeSet<Vec<u8>>,
    bytes: usize,
    /// Whether a name was beyond the bounds.
    pub(super) is_incomplete: bool,
}

impl SparedKeys {
    pub(super) fn contains(&self, key: &[u8]) -> bool {
        self.names.contains(key)
    }

    pub(super) fn insert(&mut self, key: &[u8]) {
        // No cluster has a key with a longer name.
        if key.len() > KEY_BYTES_MAX || self.names.contains(key) {
            return;
        }

        if self.names.len() == SPARED_KEYS_MAX || self.bytes + key.len() > SPARED_BYTES_MAX {
            self.is_incomplete = true;
            return;
        }
        self.bytes += key.len();
        self.names.insert(key.to_vec());
    }
}
