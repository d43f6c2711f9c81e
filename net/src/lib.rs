//! ringraft-net: frames, messages, the handshake, and links between nodes.
//!
//! ```text
//! slots ── key -> slot -> group -> shard          limits ── bounds of everything received
//! frame ── bytes <-> frames                       wire ──── frames <-> messages, read in place
//! handshake ── who talks to whom                  link ──── outgoing queue and backoff of a peer
//! buffer ─── bytes of a connection                socket, connection ── options, sockets
//! redis ──── Redis commands and replies           keys ──── bounds of key ranges
//! pending ── connections in their handshake       text ──── files that people save, as text
//! status_report ── the status of a shard          address ── the rule for `host:port`
//! protocols ── which one a client speaks, and refusals in each
//! ```
//!
//! Invariants: `frame`, `wire`, `handshake` and `link` use no I/O, clock or ambient randomness. Bytes from a socket
//! are checked against their bounds before they are used.
//!
//! This crate knows neither the log nor the Raft core. The client is the crate `ringraft-client`, on top of it.

pub mod address;
pub mod buffer;
mod checksum;
pub mod condition;
pub mod connection;
pub mod excerpt;
pub mod frame;
pub mod handshake;
pub mod keys;
pub mod limits;
pub mod link;
pub mod pending;
pub mod protocols;
pub mod range_groups;
pub mod redis;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
pub mod shared_settings;
pub mod slots;
pub mod socket;
pub mod status_report;
pub mod text;
pub mod tls;
pub mod traffic;
pub mod wire;
