//! The list of mutants: known bugs of consensus systems that the simulator puts back, to test that its checkers find them.
//!
//! Other crates depend on this one only under their feature `mutants`, so a product build does not contain it.
//! Each bug lives in a `planted.rs`, which that feature compiles in place of the `rules.rs` beside it.

#![no_std]
#![forbid(unsafe_code)]

mod compat;
#[doc(hidden)]
pub mod internal;

pub use compat::{Mutant, activate, is_active};
