//! The write path: `append` fills the `open_batch`, and `group_commit` makes it durable.

pub(crate) mod append;
pub(crate) mod buffers;
pub(crate) mod group_commit;
pub(crate) mod idle;
pub(crate) mod note_reach;
pub(crate) mod open_batch;
