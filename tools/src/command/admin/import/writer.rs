//! Writes the keys of an import: many in one request, and many requests at a time.
//!
//! A request is for one group, so each group has a batch that fills. A dry run sends `EXISTS` in place of each `SET`.
//!
//! Invariant: what waits in batches and what is in flight is bounded, whatever the number of groups.

use std::mem::take;
use std::time::Instant;

use anyhow::{Context, Result, bail};
use ringraft_client::Value;
use ringraft_client::tokio::Client;
use ringraft_net::slots::group_of_key;
use ringraft_net::wire::{Consistency, Operation, OperationResult};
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
    operations: Vec<Operation>,
    /// The memory that the key of each operation needs in a node.
    memory_bytes: Vec<u64>,
    bytes: usize,
}

/// For each key of a request, its memory and the reply.
type Replies = Vec<(u64, Value)>;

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

        let end_ms = entry.end.and_then(|end| self.clock.future_end_ms(end, Instant::now()));
        if entry.end.is_some() && end_ms.is_none() {
            report.counts.expired += 1;
            return Ok(());
        }

        // The check of the clock needs a request of two operations.
        let can_check_clock = !self.mode.is_dry_run && self.limits.request_keys > 1;
        if let Some(End::Counted(end)) = entry.end
            && can_check_clock
            && !self.clock.is_checked
        {
            return self.write_and_check_clock(&entry, end, report).await;
        }

        let group = group_of_key(&entry.key, self.batches.len() as u32) as usize;
        let bytes = entry.key.len() + entry.value.len() + OPERATION_BYTES;
        let batch = &self.batches[group];
        if batch.operations.len() == self.limits.request_keys || batch.bytes + bytes > self.limits.request_bytes() {
            self.send(group, report).await?;
        }

        let operation = self.operation(&entry, end_ms.map(|end_ms| ("PXAT", end_ms)));
        let batch = &mut self.batches[group];
        batch.operations.push(operation);
        batch.memory_bytes.push(memory_bytes(&entry));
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
            return Operation::command(&[b"EXISTS", &entry.key]);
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

    /// Writes one key with the time that it has left. No command tells the time of a cluster, but the end of a key
    /// minus its time to live does. If the key is gone by then, the next one is tried.
    async fn write_and_check_clock(&mut self, entry: &Entry, end: Instant, report: &mut Report) -> Result<()> {
        let left_ms = milliseconds(end.saturating_duration_since(Instant::now())).max(1);
        report.may_have_changed = true;
        let replies = execute(&self.client, vec![self.operation(entry, Some(("PX", left_ms)))]).await?;
        let is_written = self.count(memory_bytes(entry), &replies[0], report)?;

        let sent = Instant::now();
        let questions = [&b"PEXPIRETIME"[..], b"PTTL"].map(|name| Operation::command(&[name, &entry.key]));
        let times = execute(&self.client, questions.into()).await?;
        let [Value::Integer(end_ms @ 0..), Value::Integer(left_ms @ 0..)] = times[..] else { return Ok(()) };
        self.clock.check(end_ms.saturating_sub(left_ms).max(0).cast_unsigned(), sent, Instant::now());

        // The write has made this key late by the time that it took.
        if is_written {
            let end_ms = self.clock.future_end_ms(End::Counted(end), Instant::now()).unwrap_or(1).to_string();
            let correction = Operation::command(&[b"PEXPIREAT", &entry.key, end_ms.as_bytes()]);
            execute(&self.client, vec![correction]).await?;
        }
        Ok(())
    }

    async fn send_all(&mut self, report: &mut Report) -> Result<()> {
        for group in 0..self.batches.len() {
            self.send(group, report).await?;
        }
        Ok(())
    }

    async fn send(&mut self, group: usize, report: &mut Report) -> Result<()> {
        let Batch { operations, memory_bytes, bytes } = take(&mut self.batches[group]);
        if operations.is_empty() {
            return Ok(());
        }
        self.waiting_bytes -= bytes;

        if self.in_flight.len() == IN_FLIGHT_MAX {
            self.count_next_replies(report).await?;
        }

        report.may_have_changed |= !self.mode.is_dry_run;
        let client = self.client.clone();
        self.in_flight.spawn(async move {
            let replies = execute(&client, operations).await?;
            Ok(memory_bytes.into_iter().zip(replies).collect())
        });
        Ok(())
    }

    async fn count_next_replies(&mut self, report: &mut Report) -> Result<()> {
        let Some(ended) = self.in_flight.join_next().await else { return Ok(()) };
        for (memory_bytes, reply) in ended?? {
            self.count(memory_bytes, &reply, report)?;
        }
        Ok(())
    }

    /// Counts the reply for one key. Returns whether the key was written, or would be.
    fn count(&self, memory_bytes: u64, reply: &Value, report: &mut Report) -> Result<bool> {
        let is_written = match reply {
            Value::Text(_) | Value::Integer(0) => true,
            Value::Null => false,
            Value::Integer(_) => {
                report.keys_to_overwrite += u64::from(self.mode.overwrites);
                self.mode.overwrites
            }
            other => bail!("unexpected result from the node: {other:?}"),
        };

        if is_written {
            report.counts.written += 1;
            report.counts.memory_bytes += memory_bytes;
        } else {
            report.counts.kept += 1;
        }
        Ok(is_written)
    }
}

/// Sends commands in one request, and returns one reply for each.
async fn execute(client: &Client, commands: Vec<Operation>) -> Result<Vec<Value>> {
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
    Ok(replies)
}
