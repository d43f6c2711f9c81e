//! Commands that run nodes or work directly on their data directories.

pub(super) mod cluster;
mod first_start;
pub(super) mod format;
pub(super) mod join;
pub(super) mod node;
mod prepare;
mod prepared;
pub(super) mod recover;
pub(super) mod repair;
pub(super) mod restore;
mod services;
pub(super) mod wal;
