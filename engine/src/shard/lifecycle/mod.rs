//! How a shard and its replicas start, take new settings, and stop.

pub(super) mod founding;
pub mod introductions;
pub mod reload;
pub(super) mod replica_start;
pub mod replicas;
pub mod shutdown;
pub mod startup;
pub(super) mod stop;
