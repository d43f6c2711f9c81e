//! `ringraft lock`: runs a command while it holds a lock.
//!
//! Invariant: unless this process is paused, the command has ended before anybody else can have the lock. The lock is lost
//! a fifth of its time before it expires, and the command gets half of that to stop.

mod job;

use std::ffi::OsString;
use std::io::{self, ErrorKind, IsTerminal};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::{Args, value_parser};
use ringraft_client::Value;
use ringraft_client::tokio::{Client, Lock, token_key};
use rustix::process::Signal;
use serde_json::json;
use tokio::time::{sleep, timeout};

use self::job::Job;
use crate::command::shared::client::{self, ClusterArgs};
use crate::command::shared::outcome::{COMPARE_FAILED, CommandOutcome, LOCK_LOST, Usage};
use crate::command::shared::variables::{LOCK_NAME, LOCK_TOKEN};

const EXAMPLES: &str = "\
Examples:
  ringraft lock --dir ./cluster nightly -- ./report.sh
  ringraft lock --dir ./cluster nightly --wait-ms 0 -- ./report.sh          only if nobody has the lock
  ringraft lock --dir ./cluster leader --value 10.0.0.7:80 -- ./server      an election: `ringraft get leader` names the winner

The command gets the lock's name in RINGRAFT_LOCK_NAME, and its fencing token in RINGRAFT_LOCK_TOKEN. The token is higher than \
that of every earlier holder. `put`, `cas` and `delete` with --lock and --token write only while it is the newest.

The lock is given back when the command ends, so the command must wait for its own background processes.

If the lock is lost, the command and the processes that it has started get SIGTERM, and SIGKILL after a tenth of --ttl-ms. \
SIGTERM, SIGINT and SIGHUP are passed on to them, and the lock is held until they have ended; on a terminal, SIGINT is left to Ctrl-C, which reaches them all. If this process is killed, so \
is the command, but not the processes that it has started.

The exit code is that of the command, or 128 plus the signal that ended it. Else it is 4 if somebody else still has the lock \
after --wait-ms, 6 if the lock was lost, 126 or 127 if the command cannot be run or is not found, and 1 for other failures.";

/// How often the processes of the command are looked at.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);
const FORWARDED: [Signal; 3] = [Signal::TERM, Signal::INT, Signal::HUP];

/// Waits for a lock, runs a command while it holds it, and gives it back.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
#[command(mut_arg("timeout_ms", |flag| flag.help("Time limit for each request to the cluster, in milliseconds")))]
#[command(mut_arg("json", |flag| flag.help("Print the name and the token as one JSON object before the command runs")))]
pub(crate) struct RunLocked {
    #[command(flatten)]
    target: ClusterArgs,
    /// The key of the lock.
    name: String,
    /// The lock ends this many milliseconds after its last renewal, from 500 to a day. Keep it well above the time of an
    /// election.
    #[arg(long, value_name = "MS", default_value_t = 10_000, value_parser = value_parser!(u64).range(500..=86_400_000))]
    ttl_ms: u64,
    /// Give up if somebody else has the lock for this many milliseconds [default: wait for good].
    #[arg(long, value_name = "MS")]
    wait_ms: Option<u64>,
    /// The value of the key while the lock is held [default: the host's name and this process's id].
    #[arg(long, allow_hyphen_values = true)]
    value: Option<String>,
    /// The command and its arguments.
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

pub(crate) fn run(arguments: &RunLocked) -> Result<CommandOutcome> {
    let RunLocked { target, name, .. } = arguments;
    token_key(name.as_bytes()).map_err(Usage::of)?;
    client::with_client(target, async |client| {
        let Some(lock) = take(&client, arguments).await? else {
            eprintln!("ringraft: somebody else has the lock {name:?}");
            return Ok(COMPARE_FAILED);
        };
        if target.json {
            println!("{}", json!({ "lock": name, "token": lock.token() }));
        }
        let outcome = run_command(arguments, &lock).await;
        match lock.release().await {
            Ok(false) if outcome.as_ref().is_ok_and(|outcome| *outcome != LOCK_LOST) => {
                eprintln!("ringraft: the lock {name:?} was lost before the command ended");
                return Ok(LOCK_LOST);
            }
            Ok(_) => {}
            Err(error) => {
                eprintln!("ringraft: warning: cannot give the lock {name:?} back, so it will expire: {error}");
            }
        }
        outcome
    })
}

async fn take(client: &Client, arguments: &RunLocked) -> Result<Option<Lock>> {
    let own = || format!("{}:{}", rustix::system::uname().nodename().to_string_lossy(), std::process::id());
    let (value, ttl) = (arguments.value.clone().unwrap_or_else(own), Duration::from_millis(arguments.ttl_ms));
    let patience = arguments.wait_ms.map_or(Duration::MAX, Duration::from_millis);
    let ttl_of_key = client.command(&[b"PTTL", arguments.name.as_bytes()]).await;
    if ttl_of_key.is_ok_and(|answer| answer.value == Value::Integer(-1)) {
        eprintln!(
            "ringraft: warning: the key {:?} exists and has no time to live, so the lock is free only when it is deleted",
            arguments.name
        );
    }
    let lock = client.explained(client.lock(arguments.name.clone(), value, ttl, patience).await).await;
    // The command has not run, whatever became of the request.
    lock.map_err(|error| anyhow::anyhow!("cannot take the lock {:?}: {error}", arguments.name))
}

async fn run_command(arguments: &RunLocked, lock: &Lock) -> Result<CommandOutcome> {
    let signal = Arc::new(AtomicUsize::new(0));
    // What `nohup` or a shell has set to be ignored stays so, also for the command.
    for (number, forwarded) in (1..).zip(FORWARDED).filter(|(_, signal)| !job::is_ignored(*signal)) {
        let handler = signal_hook::flag::register_usize(forwarded.as_raw(), Arc::clone(&signal), number);
        handler.context("cannot set up a signal handler")?;
    }
    let variables = [(LOCK_NAME, arguments.name.clone()), (LOCK_TOKEN, lock.token().to_string())];
    let mut job = match Job::start(&arguments.command, variables) {
        Ok(job) => job,
        Err(error) => {
            eprintln!("ringraft: cannot run {:?}: {error}", arguments.command[0]);
            return Ok(CommandOutcome::passed_on(if error.kind() == ErrorKind::NotFound { 127 } else { 126 }));
        }
    };
    let mut is_stopping = false;
    while timeout(CHECK_INTERVAL, lock.lost()).await.is_err() {
        if let Some(forwarded) = signal.swap(0, Ordering::Relaxed).checked_sub(1).map(|place| FORWARDED[place]) {
            is_stopping = true;
            // A terminal sends its ^C to the command too.
            if forwarded != Signal::INT || !io::stdin().is_terminal() {
                job.signal(forwarded);
            }
        }
        let is_any_left = job.reap();
        if let Some(code) = job.exit_code().filter(|_| !(is_stopping && is_any_left)) {
            return Ok(CommandOutcome::passed_on(code));
        }
    }
    job.signal(Signal::TERM);
    let deadline = Instant::now() + Duration::from_millis(arguments.ttl_ms / 10);
    while job.reap() && Instant::now() < deadline {
        sleep(CHECK_INTERVAL).await;
    }
    job.kill();
    eprintln!("ringraft: the lock {:?} was lost, so the command was ended", arguments.name);
    Ok(LOCK_LOST)
}
