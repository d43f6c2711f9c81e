//! What only the other crates of this repository use. It is no part of the promise.

#[cfg(feature = "mutants")]
pub use ringraft_mutants::internal::Mutant;

pub use crate::checkers::excused::Excused;
#[cfg(feature = "mutants")]
pub use crate::mutation::search_for;
