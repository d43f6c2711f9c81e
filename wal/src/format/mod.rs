//! The bytes on disk, as `FORMAT.md` describes them.

pub mod batch;
pub mod meta;
pub(crate) mod old_formats;
pub(crate) mod reach;
pub mod record;
