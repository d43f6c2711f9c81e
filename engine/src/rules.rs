//! The rule of a first start. `planted.rs` breaks it for the simulator.

/// A first start that was interrupted goes on with the next start, and creates the missing logs. `being_made` is the mark
/// that it left in the data directory. Without the mark, a missing log is a lost log.
#[inline]
#[must_use]
pub fn creation_goes_on(being_made: bool) -> bool {
    being_made
}
