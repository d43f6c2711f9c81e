//! A watched configuration: `cargo run -p ringraft-client --example configuration -- 127.0.0.1:7100`.
//!
//! It prints the key `example/configuration`, and prints it again after each change. The whole configuration is one value,
//! so a reader never sees half of an update.

use std::env;
use std::error::Error;
use std::time::Duration;

use ringraft_client::Options;
use ringraft_client::tokio::Client;
use ringraft_client::watch::ListWatchMessage;

const KEY: &str = "example/configuration";

/// Calls `apply` with the current value and then with each new one. It returns only after an error.
pub(crate) async fn run(endpoints: &[String], mut apply: impl FnMut(Option<Vec<u8>>)) -> Result<(), Box<dyn Error>> {
    let client = Client::connect(endpoints, Options::default()).await?;
    let mut watch = client.list_and_watch(KEY, Duration::MAX).await?;
    let (mut value, mut is_complete) = (None, false);
    while let Some(message) = watch.next().await {
        match message? {
            // The present keys follow: at the start, and whenever changes were missed.
            ListWatchMessage::Reset => (value, is_complete) = (None, false),
            ListWatchMessage::Complete => is_complete = true,
            // A watch takes a prefix, so it also reports longer keys.
            ListWatchMessage::Change(change) if change.key == KEY.as_bytes() => value = change.value,
            _ => continue,
        }
        if is_complete {
            apply(value.clone());
        }
    }
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let print =
        |value: Option<Vec<u8>>| println!("{}", String::from_utf8_lossy(value.as_deref().unwrap_or(b"(not set)")));
    run(&env::args().skip(1).collect::<Vec<_>>(), print).await
}
