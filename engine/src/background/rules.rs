//! The rules of background work, one function each. `planted.rs` breaks them for the simulator.

use crate::state_machine::Leftovers;

/// Keys that are no longer needed are freed in slices (Redis: `lazyfree`).
pub(crate) fn free_later(leftovers: Leftovers, queue: &mut Leftovers) {
    queue.append(leftovers);
}
