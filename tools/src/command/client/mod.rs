//! Commands that read and write keys.

pub(super) mod batch;
pub(super) mod cas;
pub(super) mod delete;
pub(super) mod get;
pub(super) mod list;
pub(super) mod lock;
pub(super) mod put;
pub(super) mod shell;
mod stored;
mod ttl;
pub(super) mod watch;
mod write;
