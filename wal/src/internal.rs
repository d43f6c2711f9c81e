//! What only the other crates of this repository use. It is no part of the promise.

pub use crate::carry::Carried;
pub use crate::reach::{FILE_NAME as REACH_FILE_NAME, Reach};
