//! What comes before a log is read: its lock, its file system and the list of its files.

pub(crate) mod checks;
pub(crate) mod lock;
pub(crate) mod mounts;
pub mod opening;
