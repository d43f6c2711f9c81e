//! A program for the crates of release 6c98fd1a. It never changes. Its argument is the address of a node.

#[cfg(feature = "signatures")]
mod signatures;

use std::error::Error;
use std::time::Duration;

use ringraft_client::tokio::{Client, token_key};
use ringraft_client::{Options, Value};

const TIMEOUT: Duration = Duration::from_secs(30);

/// Waiters get a lock in the order of their arrival.
#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let address = std::env::args().nth(1).ok_or("name the address of a node")?;
    let client = Client::connect(&[address], Options { request_timeout: TIMEOUT, ..Options::default() }).await?;
    let queue = [&token_key(b"fifth/lock")?[..], b":waiters"].concat();
    let mut held = client.lock("fifth/lock", "holder", TIMEOUT, TIMEOUT).await?.ok_or("the lock is taken")?;
    let mut waiters = Vec::new();
    for length in 1..=3 {
        let own = client.clone();
        waiters.push(tokio::spawn(async move { own.lock("fifth/lock", "waiter", TIMEOUT, TIMEOUT).await }));
        while client.command(&[b"LLEN", &queue]).await?.value != Value::Integer(length) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
    for waiter in waiters {
        let token = held.token();
        assert!(held.release().await?);
        held = waiter.await??.ok_or("a later waiter has got the lock")?;
        assert!(held.token() > token);
    }
    assert!(held.release().await?);
    Ok(())
}
