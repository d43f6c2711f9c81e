//! A program for the crates of release 8499e9b7. It never changes. Its argument is the address of a node.

#[cfg(feature = "signatures")]
mod signatures;

use std::error::Error;
use std::time::Duration;

use ringraft_client::Options;
use ringraft_client::blocking::BlockingClient;

const PATIENCE: Duration = Duration::from_secs(30);

fn main() -> Result<(), Box<dyn Error>> {
    let address = std::env::args().nth(1).ok_or("name the address of a node")?;
    let client = BlockingClient::connect(&[address], Options { request_timeout: PATIENCE, ..Options::default() })?;
    let take = |patience| client.lock("fourth/lock", "holder", PATIENCE, patience);
    let first = take(PATIENCE)?.ok_or("the lock is free")?;
    let token = first.token();
    assert!(first.is_held() && first.check().1 == token && take(Duration::ZERO)?.is_none());
    assert!(first.release()?);
    assert!(take(PATIENCE)?.is_some_and(|second| second.token() > token));
    assert!(client.list_and_watch("fourth/", PATIENCE)?.next().transpose()?.is_some());
    Ok(())
}
