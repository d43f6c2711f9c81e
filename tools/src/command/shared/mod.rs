//! Helpers that commands in several directories use. This directory contains no command.

pub(super) mod bytes;
pub(super) mod client;
pub(super) mod outcome;
pub(super) mod own_addresses;
pub(super) mod passwords;
pub(super) mod permissions;
pub(super) mod removal;
pub(super) mod settings;
pub(super) mod shard_list;
pub(super) mod signals;
pub(super) mod table;
pub(crate) mod variables;
