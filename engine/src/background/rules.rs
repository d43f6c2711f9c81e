//! The rules of background work, one function each. `planted.rs` breaks them for the simulator.

use crate::state_machine::Leftovers;

/// Queues keys that are no longer needed. They are freed in slices, so that no turn takes long (Redis: `lazyfree`).
pub(crate) fn free_later(leftovers: Leftovers, queue: &mut Leftovers) {
    queue.append(leftovers);
}
