//! ringraft-client: the Rust client of a ringraft cluster.
//!
//! Applications use [`tokio::Client`] or [`blocking::BlockingClient`].
//! The code is [`ringraft_net::client_library`], whose page says what is retried and what is guaranteed.

pub use ringraft_net::client_library::*;

/// Compiles the example in the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
