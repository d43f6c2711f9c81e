//! Bounds of key ranges. Keys are ordered byte by byte.

/// The suffix that turns a lock's token key into its lease key. When the lease key expires, the leader deletes the
/// token key, unless the token key was written later. The token key has no time to live of its own, because renewing
/// one would change its version, which is the fencing token.
pub const LEASE_SUFFIX: &[u8] = b":ringraft-lease";

/// A reserved key that never exists, and the key after it. Every user may read this range, to find out whether a node leads.
pub const LEADER_CHECK: (&[u8], &[u8]) = (b"\0ringraft/leader", b"\0ringraft/leader\0");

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
