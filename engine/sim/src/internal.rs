//! What only the other crates of this repository use. It is no part of the promise.

/// The clients of a lock, for tests that drive them against the shards of [`crate::kit`].
pub use ringraft_client::internal::{Holder, Waiter, WaiterStep};
#[cfg(feature = "mutants")]
pub use ringraft_mutants::internal::Mutant;

pub use crate::checkers::excused::Excused;
#[cfg(feature = "mutants")]
pub use crate::mutation::{search_for, search_until_caught};
