//! Writes the keys of an import: many in one request, and many requests at a time.
//!
//! A request is for one group, so each group has a batch that fills. A dry run sends `EXISTS` in place of each `SET`.
//!
//! Invariants:
//! - What waits in batches and what is in flight is bounded, whatever the number of groups.
//! - This machine's wall clock never keeps a key from being written. If it were a day ahead, a mirror would delete
//!   every key of a backup that has less than a day left.

use std::mem::take;
use std::time::Instant;

use anyhow::{Context, Result, bail};
use ringraft_client::Value;
use ringraft_client::tokio::Client;
use ringraft_net::slots::group_of_key;
use ringraft_net::wire::items::version_at;
use ringraft_net::wire::{Consistency, Operation, OperationResult, Position};
use tokio::task::JoinSet;

use super::clock::{ClusterClock, milliseconds};
use super::found::{End, Entry};
use super::limits::{OPERATION_BYTES, TargetLimits};
use super::report::{Report, memory_bytes};
use crate::command::shared::client::explained;

/// With values of 1 MiB, these are a quarter of what a client may have in flight.
const IN_FLIGHT_MAX: usize = 16;
/// When all batches together have this size, they are sent, full or not.
const WAITING_BYTES_MAX: usize = 8 << 20;

/// What the flags say about the writes.
#[derive(Clone, Copy, Debug)]
pub(super) struct WriteMode {
    pub(super) overwrites: bool,
    pub(super) is_dry_run: bool,
}

/// The next request for one group.
#[derive(Default)]
struct Batch {
    entries: Vec<Entry>,
    bytes: usize,
}

/// What is needed to count a key, once its value is on its way.
struct SentKey {
    key: Vec<u8>,
    end: Option<End>,
    /// What it needs in a node.
    memory_bytes: u64,
    /// Whether it was over when the cluster answered.
    has_ended: bool,
}

impl SentKey {
    fn of(entry: Entry) -> Self {
        let memory_bytes = memory_bytes(&entry);
        Self { key: entry.key, end: entry.end, memory_bytes, has_ended: false }
    }
}

/// Each key of a request with its reply.
type Replies = Vec<(SentKey, Value)>;

pub(super) struct Writer {
    client: Client,
    limits: TargetLimits,
    mode: WriteMode,
    clock: ClusterClock,
    batches: Vec<Batch>,
    waiting_bytes: usize,
    in_flight: JoinSet<Result<Replies>>,
}

impl Writer {
    pub(super) fn new(client: &Client, groups: u32, limits: TargetLimits, mode: WriteMode) -> Self {
        Self {
            client: client.clone(),
            limits,
            mode,
            clock: ClusterClock::of_this_machine(),
            batches: (0..groups).map(|_| Batch::default()).collect(),
            waiting_bytes: 0,
            in_flight: JoinSet::new(),
        }
    }

    /// Takes a key. It waits while too many requests are in flight.
    pub(super) async fn add(&mut self, entry: Entry, report: &mut Report) -> Result<()> {
        if let Some(reason) = self.limits.obstacle(&entry) {
            report.leave_out(&entry.key, &reason);
            return Ok(());
        }

        let group = group_of_key(&entry.key, self.batches.len() as u32) as usize;
        let bytes = entry.key.len() + entry.value.len() + OPERATION_BYTES;
        let batch = &self.batches[group];
        if batch.entries.len() == self.limits.request_keys || batch.bytes + bytes > self.limits.request_bytes() {
            self.send(group, report).await?;
        }

        let batch = &mut self.batches[group];
        batch.entries.push(entry);
        batch.bytes += bytes;

        self.waiting_bytes += bytes;
        if self.waiting_bytes >= WAITING_BYTES_MAX {
            self.send_all(report).await?;
        }
        Ok(())
    }

    /// Sends what is left, and waits for all replies.
    pub(super) async fn finish(mut self, report: &mut Report) -> Result<()> {
        self.send_all(report).await?;
        while !self.in_flight.is_empty() {
            self.count_next_replies(report).await?;
        }
        Ok(())
    }

    /// `expiry` is an option of `SET` with its number.
    fn operation(&self, entry: &Entry, expiry: Option<(&str, u64)>) -> Operation {
        if self.mode.is_dry_run {
            return exists(&entry.key);
        }

        // Also a cluster that was empty gets `NX`: a client may write meanwhile, and `SCAN` may name a key twice.
        let mut words: Vec<&[u8]> = vec![b"SET", &entry.key, &entry.value];
        if !self.mode.overwrites {
            words.push(b"NX");
        }

        let expiry = expiry.map(|(option, number)| (option, number.to_string()));
        if let Some((option, number)) = &expiry {
            words.extend([option.as_bytes(), number.as_bytes()]);
        }
        Operation::command(&words)
    }

    /// Whether one of these keys has an end that cannot be converted yet.
    fn must_check_clock(&self, entries: &[Entry]) -> bool {
        // The check needs requests of two operations.
        let can_check = !self.mode.is_dry_run && self.limits.request_keys > 1;
        can_check && !self.clock.is_checked && entries.iter().any(|entry| counted_end(entry).is_some())
    }

    /// Writes keys of one group singly, until one of them has told the time. Returns those that are still to be sent.
    async fn check_clock(&mut self, mut entries: Vec<Entry>, report: &mut Report) -> Result<Vec<Entry>> {
        // A key that is kept may have no end, and then tells no time. One request finds all of these.
        if !self.mode.overwrites {
            entries = self.without_existing(entries, report).await?;
        }

        let mut unsent = Vec::new();
        for entry in entries {
            match counted_end(&entry) {
                Some(end) if !self.clock.is_checked && end > Instant::now() => {
                    self.write_and_check_clock(entry, end, report).await?;
                }
                _ => unsent.push(entry),
            }
        }
        Ok(unsent)
    }

    /// Counts the keys that the cluster has as kept, and returns the others.
    async fn without_existing(&self, entries: Vec<Entry>, report: &mut Report) -> Result<Vec<Entry>> {
        let questions = entries.iter().map(|entry| exists(&entry.key)).collect();
        let (replies, _) = execute(&self.client, questions).await?;

        let mut absent = Vec::new();
        for (entry, reply) in entries.into_iter().zip(replies) {
            if reply == Value::Integer(0) {
                absent.push(entry);
            } else {
                report.counts.kept += 1;
            }
        }
        Ok(absent)
    }

    /// Writes one key with the time that it has left. No command tells the time of a cluster, but the end of a key
    /// minus its time to live does. If the key is gone by then, the clock stays unchecked.
    async fn write_and_check_clock(&mut self, entry: Entry, end: Instant, report: &mut Report) -> Result<()> {
        let left_ms = milliseconds(end.saturating_duration_since(Instant::now())).max(1);
        report.may_have_changed = true;
        let (replies, position) = execute(&self.client, vec![self.operation(&entry, Some(("PX", left_ms)))]).await?;

        let written = SentKey { has_ended: end <= Instant::now(), ..SentKey::of(entry) };
        self.count(&written, &replies[0], report)?;

        let sent = Instant::now();
        let questions = [&b"PEXPIRETIME"[..], b"PTTL"].map(|name| Operation::command(&[name, &written.key]));
        let (times, _) = execute(&self.client, questions.into()).await?;
        let [Value::Integer(end_ms @ 0..), Value::Integer(left_ms @ 0..)] = times[..] else { return Ok(()) };
        self.clock.check(end_ms.saturating_sub(left_ms).max(0).cast_unsigned(), sent, Instant::now());

        // The write has made this key late by the time that it took. The check of the version fails, and nothing is
        // changed, if the value is a client's: because `NX` has kept it, or because it was written since.
        let version = version_at(position.index, position.position);
        let end_ms = self.clock.end_ms(End::Counted(end)).to_string();
        let correction = vec![
            Operation::Check { key: written.key.clone(), version },
            Operation::command(&[b"PEXPIREAT", &written.key, end_ms.as_bytes()]),
        ];
        explained(&self.client, self.client.request(correction, Consistency::Linearizable).await).await?;
        Ok(())
    }

    async fn send_all(&mut self, report: &mut Report) -> Result<()> {
        for group in 0..self.batches.len() {
            self.send(group, report).await?;
        }
        Ok(())
    }

    async fn send(&mut self, group: usize, report: &mut Report) -> Result<()> {
        let Batch { mut entries, bytes } = take(&mut self.batches[group]);
        self.waiting_bytes -= bytes;
        if self.must_check_clock(&entries) {
            entries = self.check_clock(entries, report).await?;
        }

        // A counted end depends on no wall clock, so such a key need not be sent once it is over.
        let now = Instant::now();
        let count_before = entries.len();
        entries.retain(|entry| counted_end(entry).is_none_or(|end| end > now));
        report.counts.expired += (count_before - entries.len()) as u64;
        if entries.is_empty() {
            return Ok(());
        }

        if self.in_flight.len() == IN_FLIGHT_MAX {
            self.count_next_replies(report).await?;
        }

        let mut operations = Vec::with_capacity(entries.len());
        let mut keys = Vec::with_capacity(entries.len());
        for entry in entries {
            let expiry = entry.end.map(|end| ("PXAT", self.clock.end_ms(end)));
            operations.push(self.operation(&entry, expiry));
            keys.push(SentKey::of(entry));
        }

        report.may_have_changed |= !self.mode.is_dry_run;
        let client = self.client.clone();
        let guessing_clock = self.mode.is_dry_run.then_some(self.clock);
        self.in_flight.spawn(async move {
            let (replies, _) = execute(&client, operations).await?;
            match guessing_clock {
                Some(clock) => guess_ended(&clock, &mut keys),
                None => find_ended(&client, &mut keys).await?,
            }
            Ok(keys.into_iter().zip(replies).collect())
        });
        Ok(())
    }

    async fn count_next_replies(&mut self, report: &mut Report) -> Result<()> {
        let Some(ended) = self.in_flight.join_next().await else { return Ok(()) };
        for (sent, reply) in ended?? {
            self.count(&sent, &reply, report)?;
        }
        Ok(())
    }

    /// Counts the reply for one key.
    fn count(&self, sent: &SentKey, reply: &Value, report: &mut Report) -> Result<()> {
        let is_written = match reply {
            Value::Text(_) | Value::Integer(0) => true,
            Value::Null => false,
            Value::Integer(_) => {
                report.keys_to_overwrite += u64::from(self.mode.overwrites);
                self.mode.overwrites
            }
            other => bail!("unexpected result from the node: {other:?}"),
        };

        if !is_written {
            report.counts.kept += 1;
        } else if sent.has_ended {
            report.counts.expired += 1;
        } else {
            report.counts.written += 1;
            report.counts.memory_bytes += sent.memory_bytes;
        }
        Ok(())
    }
}

fn counted_end(entry: &Entry) -> Option<Instant> {
    match entry.end {
        Some(End::Counted(end)) => Some(end),
        Some(End::At(_)) | None => None,
    }
}

fn exists(key: &[u8]) -> Operation {
    Operation::command(&[b"EXISTS", key])
}

/// Marks the keys that are over. A dry run writes nothing, so it has only this machine's clock.
fn guess_ended(clock: &ClusterClock, keys: &mut [SentKey]) {
    let now = Instant::now();
    for sent in keys {
        sent.has_ended = sent.end.is_some_and(|end| clock.has_passed(end, now));
    }
}

/// Marks the keys of an answered request that are over. `SET` replies `OK` also if the end has passed.
async fn find_ended(client: &Client, keys: &mut [SentKey]) -> Result<()> {
    let now = Instant::now();
    let mut doubtful = Vec::new();
    for sent in keys {
        match sent.end {
            Some(End::Counted(end)) => sent.has_ended = end <= now,
            Some(End::At(_)) => doubtful.push(sent),
            None => {}
        }
    }
    if doubtful.is_empty() {
        return Ok(());
    }

    // Only the cluster knows whether a time of its clocks has passed.
    let questions = doubtful.iter().map(|sent| exists(&sent.key)).collect();
    let (replies, _) = execute(client, questions).await?;
    for (sent, reply) in doubtful.into_iter().zip(replies) {
        sent.has_ended = reply == Value::Integer(0);
    }
    Ok(())
}

/// Sends commands in one request. Returns one reply for each, and the place of the request in the log.
async fn execute(client: &Client, commands: Vec<Operation>) -> Result<(Vec<Value>, Position)> {
    let count = commands.len();
    let answer = explained(client, client.request(commands, Consistency::Linearizable).await).await?;

    let mut replies = Vec::with_capacity(count);
    for result in answer.value {
        let reply = match result {
            OperationResult::Reply(reply) => Value::parse(&reply).context("the node has sent an invalid reply")?,
            // The request was sent again after it had been executed, and the session has not kept its replies.
            OperationResult::NotApplied => Value::Text("OK".into()),
            other => bail!("unexpected result from the node: {other:?}"),
        };
        if let Value::Error(text) = reply {
            bail!("the cluster has refused a key: {text}");
        }
        replies.push(reply);
    }

    if replies.len() != count {
        bail!("the node has sent {} replies for {count} commands", replies.len());
    }
    Ok((replies, answer.position))
}
