//! The steps of `background`. Each gives the nodes one kind of background work while the load runs.
//!
//! Invariant: a step uses only what the newest release offers, so that `--binary` can name it.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, Result, ensure};
use ringraft_bench::{Arguments, PreloadWhen};
use ringraft_client::Options;
use ringraft_client::tokio::Client;
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_load::figures::count;
use ringraft_tools::{credentials, status};
use rustix::process::Signal;
use tokio::task::JoinSet;

use crate::command::experiment::testbed::{TIMEOUT, Testbed};
use crate::command::shared::client::runtime;

/// The length of the baseline step, which has no background work.
const CALM: Duration = Duration::from_secs(10);
/// Snapshots that fall due are measured for this long at most.
const DUE: Duration = Duration::from_secs(60);
/// The minimum time for which a follower is stopped. It exceeds the 10 s for which a leader keeps its log for a silent
/// follower.
const AWAY: Duration = Duration::from_secs(12);
/// The interval between status requests. It is long because a status delays other requests.
const POLL: Duration = Duration::from_millis(500);
/// The expiry step writes one expiring key for every this many keys of the load.
const EXPIRING_PART: u64 = 5;
/// The number of expiring keys per request.
const BATCH_KEYS: u64 = 100;
/// The maximum number of requests for expiring keys that are in flight at once.
const BATCHES_OPEN: usize = 32;
/// The maximum number of attempts at the first list.
const LISTS_MAX: usize = 20;

/// What happens during a step.
#[derive(Clone, Copy, Debug)]
pub(super) enum Work {
    Nothing,
    DueSnapshots,
    Snapshots,
    Backup,
    Expiry,
    Return,
    FirstList,
    Restarts,
}

impl Work {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Nothing => "steady",
            Self::DueSnapshots => "due-snapshots",
            Self::Snapshots => "snapshots",
            Self::Backup => "backup",
            Self::Expiry => "expiry",
            Self::Return => "return",
            Self::FirstList => "first-list",
            Self::Restarts => "restarts",
        }
    }

    /// Prepares the cluster before the step's load begins.
    pub(super) fn prepare(self, load: &Arguments, testbed: &mut Testbed<'_>) -> Result<()> {
        let mut full = load.clone();
        full.bench.closed = true;
        full.set_clients(1_024);
        full.bench.pipeline = 1;
        full.bench.warmup = Duration::ZERO;
        full.bench.read_percent = 0;
        full.bench.timeout = TIMEOUT;
        full.bench.verify = false;
        match self {
            Self::Nothing => {
                eprintln!("writing {} keys", count(load.keys as f64));
                (full.bench.preload, full.bench.duration) = (PreloadWhen::Always, POLL);
                testbed.measure(&full)?;
                run(testbed, &["wait", "--healthy"])
            }
            Self::DueSnapshots => {
                eprintln!("writing until a snapshot falls due");
                let (before, cluster) = (snapshot_indexes(&look(testbed)), testbed.described(load.protocol));
                let is_due =
                    |testbed: &mut Testbed<'_>| until(testbed, "a snapshot", |now| snapshot_indexes(now) != before);
                testbed.measure_during(&full, &cluster, is_due).map(drop)
            }
            // Snapshots from the previous step may still be running; this request lets them finish first.
            Self::Snapshots => run(testbed, &["snapshot", "--all"]),
            Self::Expiry => write_expiring_keys(load, testbed),
            Self::Return => {
                let leaders = look(testbed).leaders();
                let led = |id: &u64| leaders.values().filter(|(node, _)| node == id).count();
                stop(testbed, ids(testbed).into_iter().min_by_key(led).context("the cluster has no nodes")?)?;
                let left = Instant::now();
                // The log is kept back to the second newest snapshot, so two snapshots remove the entries that the
                // follower lacks.
                full.bench.duration = POLL;
                for _ in 0..2 {
                    testbed.measure(&full)?;
                    _ = run(testbed, &["snapshot", "--all"]); // it fails for the node that is away
                }
                testbed.sleep(AWAY.saturating_sub(left.elapsed()))
            }
            Self::Backup | Self::FirstList | Self::Restarts => Ok(()),
        }
    }

    /// Takes the step, and returns its name.
    pub(super) fn take(self, load: &Arguments, testbed: &mut Testbed<'_>) -> Result<String> {
        let (before, began) = (look(testbed), Instant::now());
        let name = match self {
            Self::Nothing => testbed.sleep(CALM).map(|()| "nothing"),
            Self::DueSnapshots => {
                let old = snapshot_indexes(&before);
                let are_new = |now: &ClusterReport| snapshot_indexes(now).iter().zip(&old).all(|(new, old)| new > old);
                let (mut last, mut changed) = (old.clone(), began);
                let have_ended = |now: &ClusterReport| {
                    if std::mem::replace(&mut last, snapshot_indexes(now)) != last {
                        changed = Instant::now();
                    }
                    are_new(now) || changed.elapsed() >= DUE / 4 || began.elapsed() >= DUE
                };
                until(testbed, "snapshots", have_ended).map(|()| "snapshots that fall due")
            }
            Self::Snapshots => run(testbed, &["snapshot", "--all"]).map(|()| "snapshots on request"),
            Self::Backup => run(testbed, &["backup", "--to", "-"]).map(|()| "a backup"),
            Self::Expiry => {
                let are_gone = |now: &ClusterReport| keys(now) <= load.keys;
                until(testbed, "keys to expire", are_gone).map(|()| "a mass expiry")
            }
            Self::Return => start(testbed).map(|()| "a follower returns"),
            Self::FirstList => {
                let failed = (0..LISTS_MAX).position(|_| run(testbed, &["list", "--prefix", "config/"]).is_ok());
                let failed = failed.context("no list was answered")?;
                let timeouts = if failed > 0 { format!(", after {failed} timeouts") } else { String::new() };
                let changes = if look(testbed).leaders() == before.leaders() { "" } else { "; leaders changed" };
                return Ok(format!("the first list of a prefix{timeouts}{changes}"));
            }
            Self::Restarts => {
                let restarted =
                    ids(testbed).into_iter().try_for_each(|id| stop(testbed, id).and_then(|()| start(testbed)));
                restarted.map(|()| "a rolling restart")
            }
        };
        name.map(str::to_owned)
    }
}

fn ids(testbed: &Testbed<'_>) -> Vec<u64> {
    testbed.cluster.file().nodes.iter().map(|node| node.id).collect()
}

fn look(testbed: &Testbed<'_>) -> ClusterReport {
    status::cluster(&testbed.cluster.file().addresses())
}

fn snapshot_indexes(status: &ClusterReport) -> Vec<u64> {
    status.shards.iter().flat_map(|shard| &shard.groups).map(|group| group.snapshot_index).collect()
}

/// The keys of all groups, with those that have expired and are not removed yet.
fn keys(status: &ClusterReport) -> u64 {
    status.leaders().keys().filter_map(|group| status.replicas(*group).map(|(_, replica)| replica.keys).max()).sum()
}

fn until(testbed: &Testbed<'_>, what: &str, mut holds: impl FnMut(&ClusterReport) -> bool) -> Result<()> {
    testbed.wait(what, || testbed.sleep(POLL).ok().filter(|()| holds(&look(testbed))))
}

/// Runs a command of the nodes' binary against the cluster. All commands but `list` get a long timeout.
fn run(testbed: &Testbed<'_>, words: &[&str]) -> Result<()> {
    let mut command = Command::new(&testbed.executable);
    command.args(words).arg("--dir").arg(testbed.dir.path()).env_clear().stdout(Stdio::null());
    if words[0] != "list" {
        command.args(["--timeout-ms", &TIMEOUT.as_millis().to_string()]);
    }
    let output = command.output().with_context(|| format!("cannot run {}", testbed.executable.display()))?;
    ensure!(
        output.status.success(),
        "`{}` failed: {}",
        words.join(" "),
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(())
}

fn stop(testbed: &mut Testbed<'_>, id: u64) -> Result<()> {
    testbed.cluster.signal(id, Signal::TERM)?;
    ensure!(testbed.cluster.wait_gone(id, TIMEOUT), "node {id} does not stop");
    Ok(())
}

/// Starts the node that is down, and waits until it has caught up.
fn start(testbed: &mut Testbed<'_>) -> Result<()> {
    testbed.cluster.start()?;
    run(testbed, &["wait", "--healthy"])
}

/// Writes further keys, gives all of them one deadline, and returns shortly before that.
fn write_expiring_keys(load: &Arguments, testbed: &Testbed<'_>) -> Result<()> {
    /// The time that a step's warm-up and its initial load take before the work begins.
    const LEAD: Duration = Duration::from_secs(2);
    let (endpoints, batches) = (testbed.cluster.file().endpoints(), load.keys.div_ceil(EXPIRING_PART * BATCH_KEYS));
    let options = Options { tls: credentials::tls_of(&endpoints), request_timeout: TIMEOUT, ..Options::default() };
    let deadline = runtime()?.block_on(async {
        let (client, began) = (Client::connect(&endpoints, options).await?, Instant::now());
        for_each_key(&client, batches, "SET", "v".repeat(load.value_size.min(1_024) as usize)).await?;
        let deadline = SystemTime::now() + 3 * began.elapsed() + LEAD;
        let deadline_ms = deadline.duration_since(SystemTime::UNIX_EPOCH)?.as_millis();
        for_each_key(&client, batches, "PEXPIREAT", deadline_ms.to_string()).await.map(|()| deadline)
    })?;
    let left = deadline.duration_since(SystemTime::now()).ok().context("the keys expired while they were written")?;
    testbed.sleep(left.saturating_sub(LEAD))
}

async fn for_each_key(client: &Client, batches: u64, verb: &'static str, argument: String) -> Result<()> {
    let mut open = JoinSet::new();
    for batch in 0..batches {
        let (client, argument) = (client.clone(), argument.clone());
        open.spawn(async move {
            let keys: Vec<String> = (0..BATCH_KEYS).map(|key| format!("{{e{batch}}}{key}")).collect();
            let words: Vec<_> = keys.iter().map(|key| [verb, key, &argument].map(str::as_bytes)).collect();
            client.commands(&[], &words.iter().map(|words| &words[..]).collect::<Vec<_>>()).await
        });
        while (open.len() >= BATCHES_OPEN || batch + 1 == batches)
            && let Some(answer) = open.join_next().await
        {
            answer??;
        }
    }
    Ok(())
}
