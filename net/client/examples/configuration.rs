//! A watched configuration: `cargo run -p ringraft-client --example configuration -- 127.0.0.1:7100`.
//!
//! It prints the key `example/configuration`, and prints it again after each change. The whole configuration is one value,
//! so a reader never sees half of an update.

use std::env;
use std::error::Error;

use ringraft_client::Options;
use ringraft_client::tokio::Client;
use ringraft_client::watch::{WatchFrom, WatchMessage};

const KEY: &str = "example/configuration";

/// Calls `apply` with the current value and then with each new one. It returns only after an error.
pub(crate) async fn run(endpoints: &[String], mut apply: impl FnMut(Option<Vec<u8>>)) -> Result<(), Box<dyn Error>> {
    let client = Client::connect(endpoints, Options::default()).await?;
    loop {
        let current = client.get(KEY).await?;
        let read_at = current.position;
        apply(current.value);
        // Start right after the read. `WatchFrom::Now` would miss a change between the read and the watch.
        let from = WatchFrom::Positions([(read_at.group, read_at.index + 1)].into());
        let mut watch = client.watch(KEY, from).await?;
        while let Some(message) = watch.next().await {
            match message? {
                // A watch takes a prefix, so it also reports longer keys.
                WatchMessage::Change(change) if change.key == KEY.as_bytes() => apply(change.value),
                // The cluster has forgotten changes that we did not see. Read the value again.
                WatchMessage::Compacted { group, .. } if group == read_at.group => break,
                _ => {}
            }
        }
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let print =
        |value: Option<Vec<u8>>| println!("{}", String::from_utf8_lossy(value.as_deref().unwrap_or(b"(not set)")));
    run(&env::args().skip(1).collect::<Vec<_>>(), print).await
}
