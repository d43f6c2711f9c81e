//! From a shard's files to its running tasks: `start` uses `open`, and that uses `load`.

pub(super) mod load;
pub(super) mod open;
pub(super) mod start;
