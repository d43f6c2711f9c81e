//! The memory and the disk of a shard.

pub(super) mod defragment;
pub(super) mod health;
pub(super) mod shrinking;
pub(super) mod sizes;
pub(super) mod starved;
