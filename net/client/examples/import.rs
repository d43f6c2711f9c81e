//! Imports `KEY<tab>VALUE` lines: `cargo run -p ringraft-client --example import -- 127.0.0.1:7100 < data.tsv`.
//!
//! Many puts are in flight at once, so the cluster commits them in few flushes. If a key occurs twice, its last line wins.
//! After an error, a part of the input may have been imported.

use std::collections::BTreeMap;
use std::env;
use std::error::Error;
use std::io::{self, BufRead};

use ringraft_client::Options;
use ringraft_client::tokio::Client;
use tokio::task::JoinSet;

/// A batch stays well below the client's `in_flight_max` and `pending_bytes_max`.
const BATCH_KEYS: usize = 512;
const BATCH_BYTES: usize = 4 << 20;

/// Imports all lines, and returns their number.
pub(crate) async fn run(endpoints: &[String], input: impl BufRead) -> Result<usize, Box<dyn Error>> {
    let client = Client::connect(endpoints, Options::default()).await?;
    // Reading blocks the thread. That is harmless here, because no put is in flight meanwhile.
    let (mut lines, mut count) = (input.lines().fuse(), 0);
    loop {
        // Puts that are in flight together take effect in any order, so a batch holds each key once.
        let (mut batch, mut bytes) = (BTreeMap::new(), 0);
        while batch.len() < BATCH_KEYS
            && bytes < BATCH_BYTES
            && let Some(line) = lines.next().transpose()?
        {
            count += 1;
            bytes += line.len();
            let (key, value) = line.split_once('\t').ok_or_else(|| format!("line {count} has no tab"))?;
            batch.insert(key.to_owned(), value.to_owned());
        }
        if batch.is_empty() {
            return Ok(count);
        }
        let mut puts = JoinSet::new();
        for (key, value) in batch {
            let client = client.clone();
            puts.spawn(async move { client.put(key, value).await });
        }
        for result in puts.join_all().await {
            result?;
        }
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let count = run(&env::args().skip(1).collect::<Vec<_>>(), io::stdin().lock()).await?;
    println!("imported {count} lines");
    Ok(())
}
