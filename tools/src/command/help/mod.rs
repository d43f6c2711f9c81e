//! What describes the command line itself: help texts, tips after a mistake, the version, completions and manual pages.

pub(super) mod completions;
pub(super) mod man;
pub(super) mod overview;
pub(super) mod tips;
