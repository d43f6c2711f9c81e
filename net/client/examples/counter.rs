//! A counter that several threads share: `cargo run -p ringraft-client --example counter -- 127.0.0.1:7100`.
//!
//! The client repeats an increment after a broken connection or a leader change, and the cluster still counts it once.
//! Do not repeat it yourself after an error for which `is_outcome_unknown` is true: that could count it twice.

use std::error::Error;
use std::{env, thread};

use ringraft_client::Options;
use ringraft_client::blocking::BlockingClient;

const KEY: &str = "example/counter";
const THREADS: usize = 4;
const INCREMENTS: usize = 25;

/// Adds 100 to the counter, and returns its value.
pub(crate) fn run(endpoints: &[String]) -> Result<i64, Box<dyn Error>> {
    let client = BlockingClient::connect(endpoints, Options::default())?;
    let count = || (0..INCREMENTS).try_for_each(|_| client.increment(KEY, 1).map(drop));
    thread::scope(|scope| {
        let threads: Vec<_> = (0..THREADS).map(|_| scope.spawn(count)).collect();
        threads.into_iter().try_for_each(|thread| thread.join().expect("counting does not panic"))
    })?;
    let value = client.get(KEY)?.value.ok_or("somebody deleted the counter")?;
    Ok(String::from_utf8(value)?.parse()?)
}

fn main() -> Result<(), Box<dyn Error>> {
    println!("{}", run(&env::args().skip(1).collect::<Vec<_>>())?);
    Ok(())
}
