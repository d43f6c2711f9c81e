//! The safety rules of the wire, one function each. `planted.rs` breaks them for the simulator.

/// Bytes are damaged if their checksum differs from the one that the sender stored. The checksum of TCP misses too many
/// errors to rely on it (Stone and Partridge 2000).
#[inline]
pub(crate) fn is_damaged(stored_checksum: u32, computed_checksum: u32) -> bool {
    stored_checksum != computed_checksum
}
