//! A lock with a fencing token: `cargo run -p ringraft-client --example lock -- 127.0.0.1:7100`.
//!
//! A holder can lose its lock without noticing in time, for example while it is paused. So its writes carry the check of
//! its token, which fails once somebody else has had the lock.

use std::env;
use std::error::Error;
use std::io::{self, Write};
use std::time::Duration;

use ringraft_client::blocking::{BlockingClient, BlockingLock};
use ringraft_client::{ClientError, Options};

const NAME: &str = "example/lock";
const TTL: Duration = Duration::from_secs(10);

/// Writes a key that has the lock's name as its tag. Returns whether the token was accepted.
fn write(client: &BlockingClient, lock: &BlockingLock) -> Result<bool, ClientError> {
    Ok(client.commands(&[lock.check()], &[&[b"SET", b"{example/lock}result", b"done"]])?.value.is_some())
}

/// Plays two workers. The first one loses its lock.
pub(crate) fn run(endpoints: &[String], out: &mut impl Write) -> Result<(), Box<dyn Error>> {
    let client = BlockingClient::connect(endpoints, Options::default())?;

    let first = client.lock(NAME, "first", TTL, Duration::from_secs(60))?.ok_or("somebody else has the lock")?;
    writeln!(out, "first writes: {}", write(&client, &first)?)?;

    client.delete(NAME)?; // as if its time were over
    let second = client.lock(NAME, "second", TTL, Duration::from_secs(60))?.ok_or("somebody else has the lock")?;
    writeln!(out, "second writes: {}", write(&client, &second)?)?;

    writeln!(out, "first writes again: {}", write(&client, &first)?)?;
    writeln!(out, "first releases: {}", first.release()?)?;
    writeln!(out, "second releases: {}", second.release()?)?;
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    run(&env::args().skip(1).collect::<Vec<_>>(), &mut io::stdout())
}
