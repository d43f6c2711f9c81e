//! Bounds of key ranges. Keys are ordered byte by byte.

/// When a key with this suffix expires, the leader deletes the key without it, unless that was written later. So a key can
/// end with a time that is renewed, and yet keep its version.
#[doc(hidden)]
pub const LEASE_SUFFIX: &[u8] = b":ringraft-lease";

/// The smallest key after all keys that begin with `prefix`; empty if there is none.
#[must_use]
pub fn prefix_end(prefix: &[u8]) -> Vec<u8> {
    let mut end = prefix.to_vec();
    while let Some(last) = end.pop() {
        if last < u8::MAX {
            end.push(last + 1);
            return end;
        }
    }
    end
}

/// The smallest key after `key`.
#[must_use]
pub fn key_behind(key: &[u8]) -> Vec<u8> {
    [key, &[0]].concat()
}
