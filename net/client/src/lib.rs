//! ringraft-client: the Rust client of a ringraft cluster.
//!
//! Use [`tokio::Client`] in async code, and [`blocking::BlockingClient`] elsewhere. Both find the leaders and retry
//! requests by themselves.
//!
//! ```no_run
//! use ringraft_client::Options;
//! use ringraft_client::blocking::BlockingClient;
//!
//! fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let client = BlockingClient::connect(&["127.0.0.1:7100"], Options::default())?;
//!     client.put("greeting", "hello")?;
//!     assert_eq!(client.get("greeting")?.value, Some(b"hello".to_vec()));
//!     Ok(())
//! }
//! ```
//!
//! [`tokio::Client`], [`tokio::Client::lock`] and [`tokio::Client::list_and_watch`] have more examples.
//! This crate re-exports [`ringraft_net::client_library`], whose page says what is retried and what is guaranteed.

pub use ringraft_net::client_library::*;

/// Compiles the example in the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
