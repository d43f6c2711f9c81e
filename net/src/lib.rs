//! ringraft-net: frames, messages, the handshake, links between nodes, and the client.
//!
//! ```text
//! slots ── key -> slot -> group -> shard          limits ── bounds of everything received
//! frame ── bytes <-> frames                       wire ──── frames <-> messages, read in place
//! handshake ── who talks to whom                  link ──── outgoing queue and backoff of a peer
//! buffer ─── bytes of a connection                socket, glommio ── options, connections
//! redis ──── Redis commands and replies           keys ──── bounds of key ranges
//! pending ── connections in their handshake       text ──── files that people save, as text
//! client_library ── the client                    compat ── what only releases need
//! status_report ── the JSON of a shard's status   status ── excerpts of it
//! protocols ── which one a client speaks, and refusals in each
//! ```
//!
//! Invariants: `frame`, `wire`, `handshake` and `link` use no I/O, clock or ambient randomness. Bytes from a socket
//! are checked against their bounds before they are used.
//!
//! This crate knows neither the log nor the Raft core. No other module uses the client, which programs
//! know as the crate `ringraft-client`.
//! Only the feature `glommio` needs io_uring, and only the engine turns it on.

pub mod buffer;
mod checksum;
pub mod client_library;
mod compat;
#[cfg(feature = "glommio")]
mod connection;
mod excerpt;
pub mod frame;
#[cfg(feature = "glommio")]
pub mod glommio;
pub mod handshake;
#[doc(hidden)]
pub mod internal;
pub mod keys;
pub mod limits;
pub mod link;
pub mod pending;
mod protocols;
mod range_groups;
pub mod redis;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
mod shared_settings;
pub mod slots;
pub mod socket;
mod status;
mod status_report;
pub mod text;
pub mod tls;
pub mod wire;

pub use compat::client;
pub use status::{ElsewhereView, FollowerView, NodeView, ReplicaView};

/// Two lower-case hexadecimal digits for each byte.
#[must_use]
pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
