//! Reads keys together with their *ends*: the times at which they expire.
//!
//! A range has values and versions, but no ends, and it cannot share a request with the commands that read them. So a
//! second request reads the end and the version of each key. Every write changes the version, also one that only sets
//! the end. If the range gave `a` at version 7, and the second request finds version 7 too, value and end belong
//! together. If it finds 9, `a` is read again.
//!
//! Invariant: a key had its value, its version and its end at one moment.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ringraft_client::internal::owning_token_key;
use ringraft_client::tokio::Client;
use ringraft_client::{ClientError, KeyValue};
use ringraft_net::keys::LEASE_SUFFIX;
use ringraft_net::redis::Value;
use ringraft_net::slots::group_of_key;
use ringraft_net::wire::{Consistency, Operation, OperationResult, Position};
use tokio::task::JoinSet;

/// The most keys whose ends one request reads. A shard answers a request in one turn, while its other clients wait.
const REQUEST_KEYS_MAX: usize = 256;
/// The most such requests in flight.
const REQUESTS_MAX: usize = 64;
/// How often a collection is read before it counts as unreadable. An attempt fails only if a write falls between two
/// requests that are sent together.
const ATTEMPTS_MAX: u32 = 100;

/// A key with all that an export keeps of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct StoredKey {
    pub(super) item: KeyValue,
    /// Its end in milliseconds since 1970, if it expires.
    pub(super) expires_at_ms: Option<u64>,
}

/// The end of a key, and the version that has this end.
#[derive(Clone, Copy, Debug)]
struct VersionedEnd {
    version: u64,
    expires_at_ms: Option<u64>,
}

/// Reads keys with one consistency.
#[derive(Clone)]
pub(super) struct StoredKeys {
    client: Client,
    consistency: Consistency,
    max_staleness_ms: u32,
    /// A node has refused `EXPIRIES`, so it is not sent again.
    lacks_expiries: Arc<AtomicBool>,
}

impl StoredKeys {
    /// `max_staleness_ms` bounds the age of a stale read; 0 is unbounded.
    pub(super) fn new(client: &Client, consistency: Consistency, max_staleness_ms: u32) -> Self {
        Self { client: client.clone(), consistency, max_staleness_ms, lacks_expiries: Arc::default() }
    }

    /// Reads one key. Also returns the position in the log at which it was read.
    pub(super) async fn get(&self, key: &[u8]) -> Result<(Option<StoredKey>, Position), ClientError> {
        let query = EndsQuery::new(&[key], true);
        let mut operations = query.as_redis_commands();
        operations.push(Operation::command(&[b"GET", key]));

        // One request reads all of a string. But `GET` refuses a collection, and a cluster may allow fewer operations.
        let (mut replies, position) = match self.ask(operations).await {
            Err(ClientError::BadRequest { .. }) => return self.get_by_range(key).await,
            answer => answer?,
        };
        let value = match replies.pop() {
            Some(Value::Bytes(value)) => value,
            Some(Value::Null) => return Ok((None, position)),
            other => return Err(unexpected(&other)),
        };

        let VersionedEnd { version, expires_at_ms } = query.ends_from_redis_commands(&replies)?[0];
        Ok((Some(StoredKey { item: KeyValue { key: key.to_vec(), value, version }, expires_at_ms }), position))
    }

    /// Reads a key of any type by two requests, until both find the same version.
    async fn get_by_range(&self, key: &[u8]) -> Result<(Option<StoredKey>, Position), ClientError> {
        let keys = [key];
        for _ in 0..ATTEMPTS_MAX {
            // Requests that arrive together are answered from the same state, however often the key is written.
            let range = self.client.get_versioned(key, self.consistency, self.max_staleness_ms);
            let (answer, ends) = tokio::join!(range, self.ends(&keys));
            let answer = answer?;
            let VersionedEnd { version, expires_at_ms } = ends?[0];

            match answer.value {
                None => return Ok((None, answer.position)),
                Some(item) if item.version == version => {
                    return Ok((Some(StoredKey { item, expires_at_ms }), answer.position));
                }
                Some(_) => {}
            }
        }
        let message = format!(
            "the key \"{}\" has changed during each of {ATTEMPTS_MAX} reads: pause its writers, or make a backup instead",
            key.escape_ascii()
        );
        Err(ClientError::BadRequest { message })
    }

    /// Adds the ends to a page of a listing in a cluster of `groups` groups. A key that has changed since gets its new
    /// value, and one that is gone is left out.
    pub(super) async fn complete(&self, page: Vec<KeyValue>, groups: u32) -> Result<Vec<StoredKey>, ClientError> {
        let mut completed: Vec<Option<StoredKey>> = vec![None; page.len()];

        // A request reads keys of one group only. Each key remembers its place in the page.
        let mut by_group = BTreeMap::<u32, Vec<(usize, KeyValue)>>::new();
        for (place, item) in page.into_iter().enumerate() {
            by_group.entry(group_of_key(&item.key, groups)).or_default().push((place, item));
        }
        let mut waiting: Vec<_> = by_group.into_values().collect();

        let mut running = JoinSet::new();
        loop {
            while running.len() < REQUESTS_MAX
                && let Some(mut items) = waiting.pop()
            {
                if items.len() > REQUEST_KEYS_MAX {
                    let last = items.split_off(items.len() - REQUEST_KEYS_MAX);
                    waiting.push(std::mem::replace(&mut items, last));
                }
                running.spawn(self.clone().complete_in_group(items));
            }

            let Some(done) = running.join_next().await else { return Ok(completed.into_iter().flatten().collect()) };
            for (place, stored) in done.expect("nothing cancels the task, and no reply makes it panic")? {
                completed[place] = stored;
            }
        }
    }

    async fn complete_in_group(
        self,
        items: Vec<(usize, KeyValue)>,
    ) -> Result<Vec<(usize, Option<StoredKey>)>, ClientError> {
        let keys: Vec<&[u8]> = items.iter().map(|(_, item)| &item.key[..]).collect();
        let ends = self.ends(&keys).await?;

        let mut completed = Vec::with_capacity(items.len());
        for ((place, item), VersionedEnd { version, expires_at_ms }) in items.into_iter().zip(ends) {
            if item.version == version {
                completed.push((place, Some(StoredKey { item, expires_at_ms })));
            } else {
                completed.push((place, self.get(&item.key).await?.0));
            }
        }
        Ok(completed)
    }

    /// The ends of keys of one group, in their order.
    async fn ends(&self, keys: &[&[u8]]) -> Result<Vec<VersionedEnd>, ClientError> {
        if !self.lacks_expiries.load(Ordering::Relaxed) {
            let query = EndsQuery::new(keys, true);
            match self.ask(vec![query.as_expiries()]).await {
                Err(ClientError::BadRequest { .. }) => self.lacks_expiries.store(true, Ordering::Relaxed),
                answer => return query.ends_from_expiries(&answer?.0),
            }
        }
        self.ends_by_redis_commands(keys).await
    }

    /// Like [`Self::ends`], with a command for each key. That costs a node more, but works with protocol 11 and
    /// within low limits.
    async fn ends_by_redis_commands(&self, keys: &[&[u8]]) -> Result<Vec<VersionedEnd>, ClientError> {
        let mut ends = Vec::with_capacity(keys.len());
        let mut request_keys = keys.len();
        let mut asks_leases = true;
        while ends.len() < keys.len() {
            let rest = &keys[ends.len()..];
            let query = EndsQuery::new(&rest[..request_keys.min(rest.len())], asks_leases);
            match self.ask(query.as_redis_commands()).await {
                // Only a refusal tells a client that `operations_max` or `request_bytes_max` is low.
                Err(ClientError::BadRequest { .. }) if request_keys > 1 => request_keys /= 2,
                // A lock has no lease if the key of that would be too long.
                Err(ClientError::BadRequest { .. }) if asks_leases => asks_leases = false,
                answer => {
                    ends.extend(query.ends_from_redis_commands(&answer?.0)?);
                    asks_leases = true;
                }
            }
        }
        Ok(ends)
    }

    /// Sends commands that read, and returns their replies. A command that fails is a `BadRequest`.
    async fn ask(&self, operations: Vec<Operation>) -> Result<(Vec<Value>, Position), ClientError> {
        let answer = self.client.request_with(operations, self.consistency, self.max_staleness_ms, None).await?;

        let mut replies = Vec::with_capacity(answer.value.len());
        for result in &answer.value {
            let OperationResult::Reply(reply) = result else { return Err(unexpected(result)) };
            match Value::parse(reply).ok_or_else(|| unexpected(result))? {
                Value::Error(message) => return Err(ClientError::BadRequest { message }),
                reply => replies.push(reply),
            }
        }
        Ok((replies, answer.position))
    }
}

/// The commands that read the versions and the ends of some keys.
///
/// The token key of a lock has no end of its own: the cluster deletes it when the lock's lease expires. An export hides
/// the lease, so the token key gets the lease's end.
struct EndsQuery<'a> {
    /// Each key, and the key of its lease if it is a token key.
    keys: Vec<(&'a [u8], Option<Vec<u8>>)>,
}

impl<'a> EndsQuery<'a> {
    fn new(keys: &[&'a [u8]], asks_leases: bool) -> Self {
        Self { keys: keys.iter().map(|key| (*key, lease_of(key).filter(|_| asks_leases))).collect() }
    }

    /// The keys to ask for: each key, followed by its lease if it has one.
    fn asked(&self) -> impl Iterator<Item = &[u8]> {
        self.keys.iter().flat_map(|(key, lease)| [*key].into_iter().chain(lease.as_deref()))
    }

    /// The command `name` with all keys to ask for.
    fn command(&self, name: &[u8]) -> Operation {
        Operation::command(&[name].into_iter().chain(self.asked()).collect::<Vec<_>>())
    }

    fn as_expiries(&self) -> Operation {
        self.command(b"EXPIRIES")
    }

    fn ends_from_expiries(&self, replies: &[Value]) -> Result<Vec<VersionedEnd>, ClientError> {
        let [Value::List(numbers)] = replies else { return Err(unexpected(&replies.first())) };
        self.ends(numbers.chunks_exact(2).map(|pair| (&pair[0], &pair[1])))
    }

    fn as_redis_commands(&self) -> Vec<Operation> {
        // As a read of the native protocol, `WATCH` only returns the versions.
        let times = self.asked().map(|key| Operation::command(&[b"PEXPIRETIME", key]));
        [self.command(b"WATCH")].into_iter().chain(times).collect()
    }

    fn ends_from_redis_commands(&self, replies: &[Value]) -> Result<Vec<VersionedEnd>, ClientError> {
        let [Value::List(versions), times @ ..] = replies else { return Err(unexpected(&replies.first())) };
        self.ends(versions.iter().zip(times))
    }

    /// One end for each key, from the version and the time of each key that was asked for.
    fn ends<'v>(
        &self,
        mut answers: impl Iterator<Item = (&'v Value, &'v Value)>,
    ) -> Result<Vec<VersionedEnd>, ClientError> {
        let mut next_end = || match answers.next() {
            // The time is -1 for a key that stays, and -2 for one that is absent.
            Some((Value::Integer(version), Value::Integer(time))) => {
                Ok(VersionedEnd { version: version.cast_unsigned(), expires_at_ms: u64::try_from(*time).ok() })
            }
            other => Err(unexpected(&other)),
        };

        let mut ends = Vec::with_capacity(self.keys.len());
        for (_, lease) in &self.keys {
            let mut end = next_end()?;
            if lease.is_some() {
                end.expires_at_ms = end.expires_at_ms.into_iter().chain(next_end()?.expires_at_ms).min();
            }
            ends.push(end);
        }
        Ok(ends)
    }
}

/// The key of the lease, if `key` is the token key of a lock.
fn lease_of(key: &[u8]) -> Option<Vec<u8>> {
    // Most keys are ruled out without a copy.
    if !key.ends_with(b"}") && !key.ends_with(b":token") {
        return None;
    }
    let lease = [key, LEASE_SUFFIX].concat();
    owning_token_key(&lease).is_some().then_some(lease)
}

fn unexpected(reply: &impl std::fmt::Debug) -> ClientError {
    ClientError::BadRequest { message: format!("unexpected result from the node: {reply:?}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_key_ends_with_its_lease_or_earlier() {
        let query = EndsQuery::new(&[b"job:token{job}", b"{a}b:token", b"user:{7}"], true);
        assert_eq!(query.asked().count(), 5, "only token keys have a lease");

        let versions = [7, 7, 8, 8, 9].map(Value::Integer);
        let times = [-1, 500, 300, 500, -1].map(Value::Integer);
        let of_expiries = [Value::List(versions.iter().zip(&times).flat_map(<[_; 2]>::from).cloned().collect())];
        let of_redis_commands = [&[Value::List(versions.to_vec())][..], &times].concat();

        for ends in [query.ends_from_expiries(&of_expiries), query.ends_from_redis_commands(&of_redis_commands)] {
            let ends: Vec<_> = ends.unwrap().iter().map(|end| (end.version, end.expires_at_ms)).collect();
            assert_eq!(ends, [(7, Some(500)), (8, Some(300)), (9, None)]);
        }
        for count in 0..of_redis_commands.len() {
            let ends = query.ends_from_redis_commands(&of_redis_commands[..count]);
            assert!(ends.is_err(), "a missing reply does not make a key eternal");
        }
    }
}
