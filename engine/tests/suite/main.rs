//! The tests of the engine through its public items. They are one binary, so the generic shard is compiled once.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod allocations;
mod background;
mod cluster;
mod failover;
mod foreign;
mod full_link;
mod links;
mod losses;
mod many_groups;
mod membership;
mod membership_random;
mod metrics;
mod nodes;
mod oldest_protocol;
mod overload;
mod own_disk;
mod parked;
mod quiet;
mod ranges;
mod reads;
mod redis;
mod scrub;
mod slow_clients;
mod snapshots;
mod starts;
mod starved;
mod status;
mod steady_stream;
mod three_shards;
mod timeline;
mod transfer;
mod verdicts;
mod watches;
mod witnesses;
