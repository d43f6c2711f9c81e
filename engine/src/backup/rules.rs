//! The safety rule of a backup. `planted.rs` breaks it for the simulator.

/// A cut is one moment only if a linearizable read finds each group still at its index. A hold proves nothing: it may
/// have ended, and another node may lead by now.
pub(super) fn has_stood_still(cut_index: u64, read_index: Option<u64>) -> bool {
    read_index == Some(cut_index)
}
