//! Finds entries again, in the cache or on the disk.

pub(crate) mod index;
pub(crate) mod locations;
pub(crate) mod packed;
pub(crate) mod reader;
