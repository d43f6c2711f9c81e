//! ringraft-engine: groups, shards, the state machine and the host of a node.
//!
//! A node runs one *shard* on each of its cores: a thread with its own log, its own clients, and a link to the same
//! shard of every other node. A shard holds a replica of some of the Raft *groups*, among which the keys are divided.
//!
//! # The layers
//!
//! Each layer uses only those below it. Only the host does I/O or reads a clock, so the simulator can take its place.
//!
//! | layer | what it does |
//! |---|---|
//! | [`host`] | runs a glommio executor for each shard: sockets, disk, timers, signals |
//! | [`server`] | gives a shard its connections: handshakes, links to peers, send buffers |
//! | [`shard`] | routes requests to the groups of one core, and runs them in ticks and turns |
//! | `group` | is one replica: it orders persist, send, apply and reply |
//! | [`ports`] | holds what the groups of a shard share: the log, the peers, the clients |
//! | [`state_machine`] | keeps the keys and the sessions |
//!
//! Below them are three crates: [`ringraft_raft`] is the protocol, [`ringraft_wal`] the write-ahead log, and
//! [`ringraft_net`] the wire format.
//!
//! # The path of a write
//!
//! To follow a put from its client to its reply, read these in order. Paths begin in `engine/src`.
//!
//! | step | begins at | then read |
//! |---|---|---|
//! | 1 receiving | [`Shard::client_bytes`](shard::Shard::client_bytes), called by `server/accepted.rs` | [`ringraft_net::frame`] |
//! | 2 routing | [`ringraft_net::slots`] | `shard/requests/admission.rs` |
//! | 3 admission | `shard/requests/admission.rs` | `group/writes.rs`, where the request is queued |
//! | 4 batching | [`Shard::turn`](shard::Shard::turn) | `rounds/mod.rs` for when, `group/ordering.rs` for how |
//! | 5 the Raft core | [`RaftCore`](ringraft_raft::RaftCore) | its `replication.rs` at the leader, `append.rs` at a follower |
//! | 6a group commit | [`Wal::submit`](ringraft_wal::Wal::submit) | [`Shard::disk_done`](shard::Shard::disk_done) |
//! | 6b replication | [`ports::peers`] | [`Shard::peer_bytes`](shard::Shard::peer_bytes) |
//! | 7 the commit | `group/replication/mod.rs` | the core's `replication.rs` |
//! | 8 applying | `group/apply.rs` | [`StateMachine`](state_machine::StateMachine) |
//! | 9 the reply | [`ports::clients`] | `server/send_buffers.rs` |
//!
//! `ARCHITECTURE.md` beside this crate defines the words, and explains the other mechanisms.

pub mod address;
pub mod background;
pub mod backup;
pub mod capacity;
pub mod cluster_health;
pub mod config;
pub mod data_dir;
pub mod exit;
pub(crate) mod group;
pub mod host;
pub mod identity;
pub mod limits;
pub mod metrics;
mod opening;
pub mod payload;
pub mod ports;
pub mod recover;
pub mod repair;
mod rounds;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
pub mod server;
pub mod shard;
pub mod snapshot;
pub mod state_machine;
pub mod topology;
pub mod verdict;
