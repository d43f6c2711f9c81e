//! Work that replaces a node's logs. `data_dir` decides its steps.

pub(crate) mod checked_backup;
pub(super) mod new_log;
pub(super) mod repair;
pub(crate) mod reshard;
pub mod restore;
