//! What a node writes for people: its log on standard error, and the audit log.

pub(super) mod audit;
pub(super) mod journal;
pub(super) mod repeats;
pub mod standard_error;
