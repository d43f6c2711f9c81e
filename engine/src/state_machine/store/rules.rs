//! The rules of what a snapshot copies from the store, one function each. `planted.rs` breaks them for the simulator.

use crate::state_machine::store::Item;
use crate::state_machine::stream::copy_on_write::Copying;
use crate::state_machine::stream::records;

/// A key that changes or is removed while a snapshot is taken goes into the snapshot as it was before, unless the snapshot
/// has it already (thesis 5.1.1).
#[cold]
pub(super) fn keep_pre_image(copying: &mut Copying, item: &mut Item) {
    if item.copied_in() != copying.epoch {
        item.set_copied_in(copying.epoch);
        copying.left -= 1;
        copying.has_overflowed |= copying.pending.len() > copying.pending_bytes_max;
        if !copying.has_overflowed {
            records::append_key(&mut copying.pending, item.key(), item.value(), item.expires_ms(), item.version());
        }
    }
}

/// A snapshot holds the time of the log, if the log has one. Without it, expired keys would come back.
#[inline]
pub(super) fn record_time(copying: &mut Copying, now_ms: u64) {
    if now_ms > 0 {
        records::append_clock(&mut copying.pending, now_ms);
    }
}
