//! What only the other crates of this repository use. It is no part of the promise.

pub use crate::config::added::AddedSettings;
pub use crate::ports::settings::Tuning;

/// The key of a warning among the changed settings of a reload, whose reply has no field for it.
pub const RELOAD_WARNING: &str = "warning";
