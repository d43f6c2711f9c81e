//! A lock that expires, with fencing tokens: `cargo run -p ringraft-client --example lock -- 127.0.0.1:7100`.
//!
//! The lock expires so that a crashed holder cannot keep it. But a holder that was only paused still believes it has the lock.
//! So each holder gets a higher token than all before it, and the protected resource rejects older tokens.

use std::error::Error;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::time::Duration;
use std::{env, thread};

use ringraft_client::blocking::BlockingClient;
use ringraft_client::wire::Position;
use ringraft_client::{ClientError, Options, Value};

const KEY: &str = "example/lock";

struct HeldLock {
    /// A random value that identifies this holder.
    owner: String,
    /// The fencing token: the log position of the write that took the lock.
    token: Position,
}

impl HeldLock {
    /// Waits until the lock is free, and takes it for `time`. If an error hides a success, the lock simply expires.
    fn acquire(client: &BlockingClient, time: Duration) -> Result<Self, ClientError> {
        let owner = RandomState::new().hash_one(()).to_string();
        loop {
            let answer = client.put_if_absent_for(KEY, &owner, time)?;
            if answer.value {
                return Ok(Self { owner, token: answer.position });
            }
            thread::sleep(Duration::from_millis(50));
        }
    }

    /// Returns whether the lock was still held. A plain delete could remove the lock of the next holder.
    fn release(self, client: &BlockingClient) -> Result<bool, ClientError> {
        Ok(client.command(&[b"DELIFEQ", KEY.as_bytes(), self.owner.as_bytes()])?.value == Value::Integer(1))
    }
}

/// Stands for what the lock protects, such as a file server. It must check the token and write in one atomic step.
#[derive(Default)]
struct FencedResource {
    highest: Position,
}

impl FencedResource {
    fn accepts(&mut self, token: Position) -> bool {
        self.highest = self.highest.max(token);
        token == self.highest
    }
}

/// Plays two workers. The first one stalls until its lock has expired.
pub(crate) fn run(endpoints: &[String], out: &mut impl Write) -> Result<(), Box<dyn Error>> {
    let client = BlockingClient::connect(endpoints, Options::default())?;
    let mut resource = FencedResource::default();

    let first = HeldLock::acquire(&client, Duration::from_millis(500))?;
    writeln!(out, "first writes: {}", resource.accepts(first.token))?;

    let second = HeldLock::acquire(&client, Duration::from_secs(60))?;
    writeln!(out, "second writes: {}", resource.accepts(second.token))?;

    writeln!(out, "first writes again: {}", resource.accepts(first.token))?;
    writeln!(out, "first releases: {}", first.release(&client)?)?;
    writeln!(out, "second releases: {}", second.release(&client)?)?;
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    run(&env::args().skip(1).collect::<Vec<_>>(), &mut io::stdout())
}
