//! Commands that generate shell completions and manual pages from the definition of the command line.

pub(super) mod completions;
pub(super) mod man;
pub(super) mod overview;
