//! The client load: reads, writes, compare-and-sets and deletes on a few hot keys. Each call is recorded with its
//! times.
//!
//! Invariants: no value is written twice, so a read identifies the write that it saw. If the client library does not
//! know a call's outcome, it stays unknown. All times come from one monotonic clock.
//! Calls have short, medium and long deadlines, so that some time out during a fault and others outlast it. Every third
//! client has no session. `verdict` checks the history.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use ringraft_client::tokio::Client;
use ringraft_client::{ClientError, Options};
use ringraft_net::wire::{Consistency, Operation, OperationResult};
use ringraft_sim::history::{CallOutcome, ClientCall, Ended, History};
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;

use super::history::is_write;

use crate::credentials;

const HOT_KEYS: u32 = 6;
/// The number of hash tags among the hot keys. Keys with the same tag live in one group, so a request can name two of
/// them.
const TAGS: u32 = 3;
/// Deadlines of calls.
const TIMEOUTS: [Duration; 3] = [Duration::from_millis(300), Duration::from_secs(1), Duration::from_secs(5)];
/// One in this many values is long, so that entries, batches and log files come in all sizes.
const LONG_VALUE_ODDS: u32 = 20;
const LONG_VALUE_BYTES_MAX: usize = 64 << 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const READ_BACK_TIMEOUT: Duration = Duration::from_secs(20);
/// The number of concurrent reads during the final read-back.
const READERS: usize = 16;

/// The settings of the load.
#[derive(Clone, Copy, Debug)]
pub struct LoadOptions {
    /// The number of clients.
    pub clients: u32,
    /// A client's mean pause between two calls.
    pub pause_us: u64,
    /// The seed of the clients' random choices.
    pub seed: u64,
}

/// What the clients and the scenario share.
#[derive(Debug)]
struct LoadState {
    epoch: Instant,
    stop: AtomicBool,
    /// Writes acknowledged.
    acknowledged: AtomicU64,
    /// Writes invoked from this time on count for `first_after_mark`.
    mark: AtomicU64,
    /// When the first such write was acknowledged; `u64::MAX` if none was yet.
    first_after_mark: AtomicU64,
}

impl LoadState {
    fn now(&self) -> u64 {
        u64::try_from(self.epoch.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    fn acknowledged(&self, invoked: u64, returned: u64) {
        self.acknowledged.fetch_add(1, Ordering::Relaxed);
        if invoked >= self.mark.load(Ordering::Relaxed) {
            self.first_after_mark.fetch_min(returned, Ordering::Relaxed);
        }
    }
}

/// A load that runs on a thread of its own.
#[derive(Debug)]
pub struct BackgroundLoad {
    shared: Arc<LoadState>,
    endpoints: Vec<String>,
    options: LoadOptions,
    thread: Option<JoinHandle<Result<Vec<ClientCall>>>>,
}

impl BackgroundLoad {
    /// Starts clients. They live in the network namespace of the calling thread.
    #[must_use]
    pub fn start(endpoints: &[String], options: LoadOptions) -> Self {
        let shared = Arc::new(LoadState {
            epoch: Instant::now(),
            stop: AtomicBool::new(false),
            acknowledged: AtomicU64::new(0),
            mark: AtomicU64::new(u64::MAX),
            first_after_mark: AtomicU64::new(u64::MAX),
        });
        let (with_clients, of_clients) = (Arc::clone(&shared), endpoints.to_vec());
        let thread = thread::spawn(move || run(&with_clients, &of_clients, options));
        Self { shared, endpoints: endpoints.to_vec(), options, thread: Some(thread) }
    }

    /// Writes acknowledged so far.
    #[must_use]
    pub fn acknowledged(&self) -> u64 {
        self.shared.acknowledged.load(Ordering::Relaxed)
    }

    /// The history's clock.
    #[must_use]
    pub fn now(&self) -> u64 {
        self.shared.now()
    }

    /// Whether the clients ended although nobody stopped them.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.thread.as_ref().is_none_or(JoinHandle::is_finished)
    }

    /// Sets the mark: [`Self::first_after_mark`] considers only writes invoked from now on.
    pub fn mark(&self) -> u64 {
        let now = self.shared.now();
        self.shared.mark.store(u64::MAX, Ordering::Relaxed);
        self.shared.first_after_mark.store(u64::MAX, Ordering::Relaxed);
        self.shared.mark.store(now, Ordering::Relaxed);
        now
    }

    /// When the first write invoked after the mark was acknowledged.
    #[must_use]
    pub fn first_after_mark(&self) -> Option<u64> {
        Some(self.shared.first_after_mark.load(Ordering::Relaxed)).filter(|time| *time != u64::MAX)
    }

    /// Stops the clients and returns their history.
    ///
    /// # Errors
    /// When a client failed.
    pub fn stop(mut self) -> Result<History> {
        self.shared.stop.store(true, Ordering::Relaxed);
        let thread = self.thread.take().context("the clients have already ended")?;
        let calls = thread.join().map_err(|_| anyhow!("a client panicked"))??;
        Ok(History { calls })
    }

    /// Stops the clients, reads back every written key, and appends these reads to the history. If a read fails, none
    /// is appended and the second result holds the error.
    ///
    /// # Errors
    /// When a client failed.
    pub fn finish(self) -> Result<(History, Result<()>)> {
        let (shared, endpoints, clients) = (Arc::clone(&self.shared), self.endpoints.clone(), self.options.clients);
        let mut history = self.stop()?;
        let keys = keys_of(&history.calls);
        let reads = runtime()?.block_on(read_back(&shared, &endpoints, clients, &keys));
        let result = reads.map(|reads| history.calls.extend(reads));
        Ok((history, result))
    }
}

impl Drop for BackgroundLoad {
    fn drop(&mut self) {
        // The thread ends after its last call. The history is not needed, so do not wait for it.
        self.shared.stop.store(true, Ordering::Relaxed);
    }
}

fn runtime() -> Result<Runtime> {
    Builder::new_current_thread().enable_all().build().context("cannot start a runtime")
}

fn run(shared: &Arc<LoadState>, endpoints: &[String], options: LoadOptions) -> Result<Vec<ClientCall>> {
    runtime()?.block_on(async {
        let mut tasks = JoinSet::new();
        for client in 0..options.clients {
            let (shared, endpoints) = (Arc::clone(shared), endpoints.to_vec());
            tasks.spawn(async move { Worker::new(shared, client, options).work(&endpoints).await });
        }
        let mut calls = Vec::new();
        while let Some(worked) = tasks.join_next().await {
            calls.extend(worked.context("a client panicked")??);
        }
        Ok(calls)
    })
}

async fn connect(endpoints: &[String], seed: u64, sessions: bool) -> Result<Client> {
    let options = Options {
        request_timeout: CONNECT_TIMEOUT,
        seed,
        sessions,
        tls: credentials::tls_of(endpoints),
        ..Options::default()
    };
    Client::connect(endpoints, options).await.context("a client cannot connect")
}

/// Does one call and records it.
async fn call(
    shared: &LoadState,
    client: &Client,
    number: u32,
    operations: Vec<Operation>,
    consistency: Consistency,
    timeout: Duration,
) -> Result<ClientCall> {
    let invoked = shared.now();
    let answer = client.request_within(operations.clone(), consistency, Some(timeout)).await;
    let returned = shared.now();
    let outcome = match answer {
        Ok(answer) => {
            if is_write(&operations) {
                shared.acknowledged(invoked, returned);
            }
            CallOutcome::Done { position: answer.position, results: answer.value }
        }
        Err(error) if error.is_outcome_unknown() => CallOutcome::Unknown,
        Err(ClientError::DeadlineExceeded { .. } | ClientError::Overloaded { .. }) => CallOutcome::Failed,
        Err(error) if error.is_out_of_room() => CallOutcome::Failed,
        // No fault may cause any other error.
        Err(error) => {
            return Err(error).with_context(|| format!("client {number} got an unexpected error for {operations:?}"));
        }
    };
    Ok(ClientCall { client: number, invoked, operations, consistency, ended: Some(Ended { returned, outcome }) })
}

/// One client.
struct Worker {
    shared: Arc<LoadState>,
    client: u32,
    options: LoadOptions,
    random: SmallRng,
    seed: u64,
    values: u64,
    fresh: u64,
    /// The last value that this client saw for each key.
    seen: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
}

impl Worker {
    fn new(shared: Arc<LoadState>, client: u32, options: LoadOptions) -> Self {
        // The multiplier (2^64 divided by the golden ratio) spreads the client number over all bits of the seed.
        let seed = options.seed ^ u64::from(client + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let random = SmallRng::seed_from_u64(seed);
        Self { shared, client, options, random, seed, values: 0, fresh: 0, seen: BTreeMap::new() }
    }

    async fn work(mut self, endpoints: &[String]) -> Result<Vec<ClientCall>> {
        // Every third client has no session: if it loses a reply, the outcome stays unknown.
        let client = connect(endpoints, self.seed, self.client % 3 != 2).await?;
        let mut calls = Vec::new();
        while !self.shared.stop.load(Ordering::Relaxed) {
            let (operations, consistency) = self.choose();
            let timeout = TIMEOUTS[self.random.random_range(0..TIMEOUTS.len())];
            let call = call(&self.shared, &client, self.client, operations, consistency, timeout).await?;
            self.learn(&call);
            calls.push(call);
            let pause_us = self.random.random_range(0..=2 * self.options.pause_us);
            if pause_us > 0 {
                tokio::time::sleep(Duration::from_micros(pause_us)).await;
            }
        }
        Ok(calls)
    }

    fn value(&mut self) -> Vec<u8> {
        self.values += 1;
        let mut value = format!("{}.{}.", self.client, self.values).into_bytes();
        if self.random.random_range(0..LONG_VALUE_ODDS) == 0 {
            value.resize(self.random.random_range(value.len()..LONG_VALUE_BYTES_MAX), b'.');
        }
        value
    }

    fn hot_key(&mut self, tag: u32) -> Vec<u8> {
        format!("{{{tag}}}hot-{}", self.random.random_range(0..HOT_KEYS / TAGS)).into_bytes()
    }

    fn choose(&mut self) -> (Vec<Operation>, Consistency) {
        let tag = self.random.random_range(0..TAGS);
        let key = self.hot_key(tag);
        // The ranges are percentages of all calls.
        let operations = match self.random.random_range(0..100) {
            0..30 => vec![Operation::Get { key }],
            30..35 => return (vec![Operation::Get { key }], Consistency::Stale),
            35..55 => vec![Operation::Put { key, value: self.value() }],
            55..60 => vec![Operation::Delete { key }],
            60..80 => {
                let expected = self.seen.get(&key).cloned().flatten();
                vec![Operation::CompareAndSet { key, expected, value: self.value() }]
            }
            80..85 => {
                let other = self.hot_key(tag);
                vec![Operation::Get { key: other }, Operation::Put { key, value: self.value() }]
            }
            // This key is written only once, so no later write can hide its loss.
            _ => {
                self.fresh += 1;
                let key = format!("fresh-{}-{}", self.client, self.fresh).into_bytes();
                vec![Operation::Put { key, value: self.value() }]
            }
        };
        (operations, Consistency::Linearizable)
    }

    /// Remembers what the key holds as far as this client can know, for the next compare-and-set.
    fn learn(&mut self, call: &ClientCall) {
        let Some(Ended { outcome: CallOutcome::Done { results, .. }, .. }) = &call.ended else { return };
        for (operation, result) in call.operations.iter().zip(results) {
            let (key, now) = match (operation, result) {
                (Operation::Get { key }, OperationResult::Value(value)) => (key, value.clone()),
                (Operation::Put { key, value }, OperationResult::Put { .. }) => (key, Some(value.clone())),
                (Operation::Delete { key }, OperationResult::Deleted { .. }) => (key, None),
                (Operation::CompareAndSet { key, value, .. }, OperationResult::Compared { swapped: true, .. }) => {
                    (key, Some(value.clone()))
                }
                (Operation::CompareAndSet { key, .. }, OperationResult::Compared { current, .. }) => {
                    (key, current.clone())
                }
                _ => continue,
            };
            self.seen.insert(key.clone(), now);
        }
    }
}

/// Every key some call wanted to change.
fn keys_of(calls: &[ClientCall]) -> Vec<Vec<u8>> {
    let changes = calls.iter().flat_map(|call| &call.operations).filter_map(|operation| match operation {
        Operation::Put { key, .. }
        | Operation::Delete { key }
        | Operation::CompareAndSet { key, .. }
        | Operation::CompareVersion { key, .. } => Some(key),
        _ => None, // the load has no other writes
    });
    let mut keys: Vec<Vec<u8>> = changes.cloned().collect();
    keys.sort_unstable();
    keys.dedup();
    keys
}

async fn read_back(
    shared: &Arc<LoadState>,
    endpoints: &[String],
    number: u32,
    keys: &[Vec<u8>],
) -> Result<Vec<ClientCall>> {
    let client = connect(endpoints, u64::from(number), true).await?;
    let mut calls = Vec::with_capacity(keys.len());
    for keys in keys.chunks(READERS) {
        let mut tasks = JoinSet::new();
        for key in keys {
            let (shared, client, get) = (Arc::clone(shared), client.clone(), vec![Operation::Get { key: key.clone() }]);
            tasks.spawn(async move {
                call(&shared, &client, number, get, Consistency::Linearizable, READ_BACK_TIMEOUT).await
            });
        }
        while let Some(read) = tasks.join_next().await {
            let read = read.context("a reader panicked")??;
            let done = matches!(read.ended.as_ref().map(|ended| &ended.outcome), Some(CallOutcome::Done { .. }));
            ensure!(done, "a key cannot be read back within {READ_BACK_TIMEOUT:?}: {:?}", read.operations);
            calls.push(read);
        }
    }
    Ok(calls)
}
