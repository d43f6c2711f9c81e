//! What only the other crates of this repository use. It is no part of the promise.

pub use crate::run::{Run, measure};
