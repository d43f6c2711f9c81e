//! `ringraft lock`: runs a command while it holds a lock.
//!
//! ```text
//!   ringraft lock ── "held until ...", signals ──▶ lock-supervisor ──▶ the command ──▶ its processes
//!         └── "have you got this signal too?" ──▶ lock-witness
//! ```
//! Invariant: the command and its processes have ended before anybody else can have the lock. The lock counts as lost a
//! fifth of its time to live before it expires, and the command gets half of that margin to stop. If either this
//! process or the supervisor dies or hangs, the other ends the command.

mod child;
mod job;
mod relay;
mod supervisor;

use std::ffi::OsString;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use clap::{Arg, Args, ValueEnum, value_parser};
use ringraft_client::Value;
use ringraft_client::tokio::{Client, ConnectError, Lock, token_key};
use serde_json::json;
use tokio::sync::watch;
use tokio::time::sleep;

use self::child::Child;
use self::job::Job;
use self::relay::LockStage;
use self::supervisor::{Ending, Order};
use super::ttl::parse_ms;
use crate::command::shared::client::{self, ClusterArgs, TIMEOUT_MS_DEFAULT};
use crate::command::shared::outcome::{COMPARE_FAILED, CommandOutcome, LOCK_LOST, Usage};
use crate::command::shared::signals;
use crate::command::shared::variables::LOCK_NAME;

const EXAMPLES: &str = "\
Examples:
  ringraft lock --dir ./cluster nightly -- ./report.sh
  ringraft lock --dir ./cluster nightly --wait-ms 0 -- ./report.sh          only if nobody has the lock
  ringraft lock --dir ./cluster leader --value 10.0.0.7:80 -- ./server      an election: `ringraft get leader` names the winner

The command gets the lock's name in RINGRAFT_LOCK_NAME, and its fencing token in RINGRAFT_LOCK_TOKEN. The token is higher than \
that of every earlier holder. `put`, `cas` and `delete` with --lock and --token write only while it is the newest.

Waiters get the lock in the order of their arrival, and also wait while the cluster is down. Give a cron job --wait-ms, so that \
its runs do not pile up. Waiters need permission to read, write and watch the keys that begin with NAME.

The lock is given back when the command and all processes that it has started have ended. If the command fails, those that are \
left get SIGTERM. Every signal reaches the command once; see --signals.

If the lock is lost, or this process is stopped for too long, the command and the processes that it has started get SIGTERM, and \
SIGKILL after a tenth of --ttl. If this process is killed, so are they. Its child `lock-supervisor` sees to both.

Work can still outlast the lock, and then only the token protects you: if this user may not kill it (sudo); if another program \
runs it (docker, ssh); if /proc does not show it; if the supervisor is killed or stopped together with this process; for a moment \
after the machine was suspended; and after a virtual machine was paused with its clock.

The exit code is that of the command, or 128 plus the signal that ended it. Else it is 4 if somebody else still has the lock \
after --wait-ms, 6 if the lock was lost, 126 or 127 if the command cannot be run or is not found, and 1 for other failures.";

/// The pause between two attempts to reach the cluster.
const CONNECT_PAUSE: Duration = Duration::from_millis(200);

/// The allowed times to live of a lock, in milliseconds.
const TTL_RANGE_MS: RangeInclusive<u64> = 500..=86_400_000;

fn parse_lock_ttl_ms(text: &str) -> Result<u64, String> {
    let ms = parse_ms(text)?;
    if TTL_RANGE_MS.contains(&ms) { Ok(ms) } else { Err(String::from("out of range: expected 500ms to 1d")) }
}

/// Who gets SIGTERM, SIGINT and SIGHUP.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum SignalScope {
    /// The command and all processes that it has started: for a script.
    All,
    /// Only the command: for a server that signals its workers itself. If a signal ends it, this process dies of that too.
    Command,
}

/// Removes the default of `--timeout-ms`, because a given value also bounds the first contact.
fn timeout_flag(flag: Arg) -> Arg {
    flag.default_value(None).help(format!(
        "Timeout for each request to the cluster, in milliseconds. If you give it without --wait-ms, `lock` also exits with 1 \
         when it reaches no node within this time of its start [default: {TIMEOUT_MS_DEFAULT}]"
    ))
}

/// Waits for a lock, runs a command while it holds it, and gives it back.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
#[command(mut_arg("timeout_ms", timeout_flag))]
#[command(mut_arg("json", |flag| flag.help("Print the name and the token as one JSON object before the command runs")))]
pub(crate) struct RunLocked {
    #[command(flatten)]
    target: ClusterArgs,
    /// The key of the lock.
    name: String,
    /// The lock expires this long after its last renewal, from 500ms to 1d. Keep it well above the time of an election
    /// [default: 10s].
    #[arg(long = "ttl", value_name = "TIME", value_parser = parse_lock_ttl_ms, conflicts_with = "ttl_ms")]
    parsed_ttl_ms: Option<u64>,
    /// The same as --ttl, in milliseconds.
    #[arg(long, value_name = "MS", default_value_t = 10_000, value_parser = value_parser!(u64).range(TTL_RANGE_MS))]
    ttl_ms: u64,
    /// Give up if somebody else has the lock, or the cluster is down, for this many milliseconds. A request that is
    /// under way then still gets its --timeout-ms [default: wait for good].
    #[arg(long, value_name = "MS")]
    wait_ms: Option<u64>,
    /// The value of the key while the lock is held [default: the host's name and this process's id].
    #[arg(long, allow_hyphen_values = true)]
    value: Option<String>,
    /// Who gets a SIGTERM, SIGINT or SIGHUP that is sent to this process. Other signals go only to the command.
    #[arg(long, value_name = "WHO", value_enum, default_value_t = SignalScope::All)]
    signals: SignalScope,
    /// The command and its arguments.
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

impl RunLocked {
    /// The time to live of the lock in milliseconds, from whichever flag gives it.
    fn chosen_ttl_ms(&self) -> u64 {
        self.parsed_ttl_ms.unwrap_or(self.ttl_ms)
    }

    /// The time between SIGTERM and SIGKILL, in microseconds: a tenth of the time to live.
    fn grace_us(&self) -> u64 {
        self.chosen_ttl_ms() * 100
    }
}

/// The helper processes of one run, and how far the run has got. The supervisor runs the command. The witness shows
/// whether a signal was sent to the whole process group.
struct Family {
    witness: Child,
    supervisor: Child,
    stage: watch::Sender<LockStage>,
}

pub(crate) fn run(arguments: &RunLocked) -> Result<CommandOutcome> {
    token_key(arguments.name.as_bytes()).map_err(Usage::of)?;
    if std::env::var_os(LOCK_NAME).is_some_and(|outer| outer == *arguments.name) {
        eprintln!("ringraft: warning: this already runs under a lock {:?}, so it may wait for itself", arguments.name);
    }
    relay::taken().block();
    let mut orphans = Job::new().context("cannot adopt processes")?;
    let witness = Child::fork("lock-witness", relay::witness).context("cannot start a process")?;
    let supervisor = Child::fork("lock-supervisor", |parent| supervisor::run(arguments, parent));
    let supervisor = supervisor.context("cannot start a process")?;
    let family = Arc::new(Family { witness, supervisor, stage: watch::Sender::new(LockStage::Waiting) });
    let shared = Arc::clone(&family);
    thread::Builder::new().spawn(move || relay::run(&shared)).context("cannot start a thread")?;
    let ending = client::runtime()?.block_on(async {
        let Some(lock) = take(arguments, &family).await? else { return Ok(None) };
        let ending = hold(arguments, &lock, &family, &mut orphans).await;
        anyhow::Ok(Some(give_back(&arguments.name, lock, ending).await))
    });
    family.witness.end();
    family.supervisor.end();
    if let LockStage::Cancelled(signal) = *family.stage.borrow() {
        signals::die_of(signal);
    }
    Ok(match ending? {
        Some(Ending::Code(code)) => CommandOutcome::passed_on(code),
        Some(Ending::Signal(signal)) => signals::die_of(signal),
        Some(Ending::Lost | Ending::StillRunning) => LOCK_LOST,
        None => {
            eprintln!("ringraft: somebody else has the lock {:?}", arguments.name);
            COMPARE_FAILED
        }
    })
}

/// Waits for the cluster and for the lock, until `--wait-ms` or a signal ends that.
async fn take(arguments: &RunLocked, family: &Family) -> Result<Option<Lock>> {
    let began = Instant::now();
    let timeout = || arguments.wait_ms.map_or(Duration::MAX, Duration::from_millis).saturating_sub(began.elapsed());
    let cancelled = async || _ = family.stage.subscribe().wait_for(|stage| *stage != LockStage::Waiting).await;
    let client = tokio::select! {
        client = connect(arguments, timeout) => client?,
        () = cancelled() => return Ok(None),
    };
    let own = || format!("{}:{}", rustix::system::uname().nodename().to_string_lossy(), std::process::id());
    let value = arguments.value.clone().unwrap_or_else(own);
    let times = (Duration::from_millis(arguments.chosen_ttl_ms()), timeout());
    let lock = client.lock_unless(arguments.name.clone().into(), value.into(), times, cancelled()).await;
    // Report a plain failure even if the request's outcome is unknown: the command has not run in any case.
    client.explained(lock).await.map_err(|error| anyhow!("cannot take the lock {:?}: {error}", arguments.name))
}

async fn connect(
    RunLocked { target, name, wait_ms, .. }: &RunLocked,
    timeout: impl Fn() -> Duration,
) -> Result<Client> {
    let may_retry = wait_ms.is_some() || !target.has_timeout();
    let mut has_warned = false;
    let client = loop {
        match client::connect(target).await {
            Err(error)
                if matches!(error.downcast_ref(), Some(ConnectError::NoAnswer { .. } | ConnectError::Resolve(_)))
                    && may_retry
                    && !timeout().is_zero() =>
            {
                if !std::mem::replace(&mut has_warned, true) {
                    let cause = error.chain().nth(1).unwrap_or(&*error);
                    eprintln!("ringraft: warning: still waiting for the lock {name:?}: {cause}");
                }
                sleep(CONNECT_PAUSE).await;
            }
            client => break client?,
        }
    };
    if client.command(&[b"PTTL", name.as_bytes()]).await.is_ok_and(|answer| answer.value == Value::Integer(-1)) {
        eprintln!(
            "ringraft: warning: the key {name:?} exists and has no time to live, so the lock is free only when it is deleted"
        );
    }
    Ok(client)
}

/// Lets the supervisor run the command, and reports each renewal to it.
async fn hold(arguments: &RunLocked, lock: &Lock, family: &Arc<Family>, orphans: &mut Job) -> Ending {
    if arguments.target.json {
        println!("{}", json!({ "lock": arguments.name, "token": lock.token() }));
    }
    let channel = &family.supervisor.channel;
    let mut held_until = lock.held_until_us();
    family.stage.send_modify(|stage| {
        if *stage == LockStage::Waiting {
            channel.send(&Order::Start { token: lock.token(), until_us: *held_until.borrow() });
            *stage = LockStage::Running;
        }
    });
    if let LockStage::Cancelled(signal) = *family.stage.borrow() {
        return Ending::Signal(signal);
    }
    let shared = Arc::clone(family);
    let report = tokio::task::spawn_blocking(move || shared.supervisor.channel.next());
    let renewals = async {
        while held_until.changed().await.is_ok() && lock.is_held() {
            channel.send(&Order::HeldUntil(*held_until.borrow()));
        }
    };
    let overdue = async {
        tokio::select! {
            () = renewals => {}
            () = lock.lost() => {}
        }
        channel.send(&Order::HeldUntil(*lock.held_until_us().borrow()));
        sleep(Duration::from_micros(arguments.grace_us() * 3 / 2)).await;
    };
    let ending = tokio::select! {
        biased;
        report = report => match report {
            Ok(Ok(ending)) => return ending,
            _ => Ending::Code(128 + libc::SIGKILL as u8),
        },
        () = overdue => Ending::Lost,
    };
    // The supervisor is dead or overdue, so this process ends the command's processes. If this user may not signal some
    // of them, keep the lock until they have ended.
    family.witness.end();
    if !orphans.signal(0) {
        orphans.signal(libc::SIGTERM);
        while orphans.reap() && lock.is_held() {
            sleep(job::CHECK_INTERVAL).await;
        }
    }
    let has_ended = orphans.kill();
    if let Ending::Code(_) = ending {
        eprintln!("ringraft: the supervisor of the command was killed");
    }
    if has_ended { ending } else { Ending::StillRunning }
}

async fn give_back(name: &str, lock: Lock, ending: Ending) -> Ending {
    match ending {
        Ending::Lost => eprintln!("ringraft: the lock {name:?} was lost, so the command was ended"),
        Ending::StillRunning => {
            eprintln!("ringraft: the lock {name:?} is lost");
            std::mem::forget(lock); // a release would let the next holder begin even sooner
            return ending;
        }
        Ending::Code(_) | Ending::Signal(_) => {}
    }
    match (lock.release().await, ending) {
        (Ok(false), Ending::Code(_) | Ending::Signal(_)) => {
            eprintln!("ringraft: the lock {name:?} was lost before the command ended");
            return Ending::Lost;
        }
        (Ok(_), _) => {}
        (Err(error), _) => {
            eprintln!("ringraft: warning: cannot give the lock {name:?} back, so it will expire: {error}");
        }
    }
    ending
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches;

    use super::*;

    fn ttl_ms(flags: &str) -> Option<u64> {
        let command = RunLocked::augment_args(clap::Command::new("lock")).no_binary_name(true);
        let matches = command.try_get_matches_from(format!("--dir d job {flags} -- true").split_whitespace()).ok()?;
        Some(RunLocked::from_arg_matches(&matches).unwrap().chosen_ttl_ms())
    }

    #[test]
    fn both_flags_give_the_time_to_live_within_the_same_bounds() {
        assert_eq!(
            ["", "--ttl 30s", "--ttl-ms 500", "--ttl 1d"].map(ttl_ms),
            [10_000, 30_000, 500, 86_400_000].map(Some)
        );
        assert_eq!(["--ttl 499ms", "--ttl-ms 499", "--ttl 25h", "--ttl 1s --ttl-ms 1000"].map(ttl_ms), [None; 4]);
    }
}
