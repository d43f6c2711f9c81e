//! The tests of frames, handshakes and messages, in one binary.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod bounds;
mod foreign;
mod frames;
mod golden;
mod handshake;
mod heartbeats;
