//! Locks with tokens, as the client library takes them.
//!
//! Invariants checked:
//! - No two clients believe at one moment that they have a lock, unless `locks.rs` excuses its early end or it was flushed.
//! - A token is the version at which the log gave the lock to its holder, and only the newest one writes.
//! - Before its deadline, nobody takes a lock ahead of a waiter that came earlier and has not left or died.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::slots::{group_of_key, hash_tag};
use ringraft_net::wire::items::version_at;
use ringraft_net::wire::{Operation, OperationResult};

use super::command_model::{number, words};
use super::locks::{Grant, Judge};
use super::log_replay::{LOCK_PREFIX, Replayed};
use super::{Checked, Violation};

/// By a request that it sent at `asked_us`, a client believed for this period that it had the lock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Belief {
    pub(crate) asked_us: u64,
    pub(crate) from_us: u64,
    pub(crate) until_us: u64,
}

/// One call for a lock.
#[derive(Debug, Default)]
pub(crate) struct Attempt {
    pub(crate) name: Vec<u8>,
    /// Also its id in the queue.
    pub(crate) value: Vec<u8>,
    pub(crate) ttl_us: u64,
    pub(crate) deadline_us: u64,
    /// When it sent its last request as a waiter.
    pub(crate) asked_us: u64,
    /// 0 if it never had the lock.
    pub(crate) token: u64,
    pub(crate) beliefs: Vec<Belief>,
}

/// Checks the attempts of all clients.
pub(crate) fn check(attempts: &[&Attempt], logs: &BTreeMap<u32, Replayed>, judge: &Judge<'_>) -> Checked {
    let mut grants = BTreeMap::new();
    for (group, log) in logs {
        grants.insert(*group, follow(attempts, log)?);
    }
    for earlier in attempts.iter().filter(|attempt| attempt.token > 0) {
        let group = group_of_key(&earlier.name, judge.plan.groups);
        if grants[&group].get(&earlier.token) != Some(&&earlier.value[..]) {
            return Err(Violation::new("a token is the version of its grant", format!("{earlier:?}")));
        }
        let flushed = logs[&group].flush.as_ref().map(|(at, _)| version_at(at.index, at.position));
        let tokens = earlier.token + 1..flushed.filter(|version| *version > earlier.token).unwrap_or(u64::MAX);
        for later in attempts.iter().filter(|later| later.name == earlier.name && tokens.contains(&later.token)) {
            let taken_us = later.beliefs[0].from_us;
            let overlaps = |&Belief { asked_us, from_us, until_us }: &Belief| {
                let grant = Grant { group, asked_us, answered_us: from_us, length_ms: earlier.ttl_us / 1_000 };
                taken_us < until_us && (taken_us < asked_us || !judge.excuses(&grant, taken_us))
            };
            if earlier.beliefs.iter().any(overlaps) {
                return Err(Violation::new("a lock has one holder", format!("{earlier:?} and {later:?}")));
            }
        }
    }
    Ok(())
}

/// What the log says of one lock.
#[derive(Default)]
struct LockModel<'a> {
    token: u64,
    /// Whoever has joined and was not removed, dead or alive.
    listed: BTreeSet<&'a [u8]>,
    /// The waiters in the order of their arrival, each with the time of the log at which it counts as dead.
    waiters: Vec<(&'a [u8], u64)>,
}

/// Checks the order of grants and the writes of one log. Returns the value of each grant by its version.
fn follow<'a>(attempts: &[&Attempt], log: &'a Replayed) -> Result<BTreeMap<u64, &'a [u8]>, Violation> {
    let (mut grants, mut locks, mut now_ms) = (BTreeMap::new(), BTreeMap::<&[u8], LockModel<'a>>::new(), 0);
    for (&(index, position), (operations, results)) in log.effects() {
        match operations[..] {
            [Operation::Clock { unix_ms }] => now_ms = now_ms.max(unix_ms),
            [Operation::Command { group: Some(_), .. }] => locks.clear(),
            _ => {}
        }
        let commands: Vec<_> = operations.iter().map(words).filter(|words| words.len() > 1).collect();
        let Some(first) = commands.first().filter(|words| words[1].starts_with(LOCK_PREFIX.as_bytes())) else {
            continue;
        };
        if results.contains(&OperationResult::NotApplied) {
            continue;
        }
        let lock = locks.entry(hash_tag(first[1])).or_default();
        lock.waiters.retain(|(_, dead_ms)| *dead_ms > now_ms);
        for words in &commands {
            match words[..] {
                [b"SET", _, value, b"GET", ..] => {
                    let may_pass = attempts.iter().any(|own| own.value == value && own.asked_us >= own.deadline_us);
                    // A waiter that was taken for dead, or that was refused a position, does not know the queue.
                    let is_new = commands.len() == 3;
                    let is_listed = commands.len() > 3 && lock.waiters.iter().any(|(id, _)| *id == value);
                    if (is_new || is_listed) && !may_pass && lock.waiters.first().is_some_and(|(id, _)| *id != value) {
                        let seen = format!(
                            "{} passes {} in entry {index}",
                            value.escape_ascii(),
                            lock.waiters[0].0.escape_ascii()
                        );
                        return Err(Violation::new("waiters get a lock in the order of their arrival", seen));
                    }
                    lock.token = version_at(index, position);
                    grants.insert(lock.token, value);
                }
                [b"INCR", _] if !matches!(operations[0], Operation::Check { version, .. } if version == lock.token) => {
                    return Err(Violation::new(
                        "only the newest token writes",
                        format!("{operations:?} in entry {index}"),
                    ));
                }
                [b"LREM", _, _, id] => _ = lock.listed.remove(id),
                [b"RPUSH", _, own] if lock.listed.insert(own) => {
                    lock.waiters.push((own, now_ms + number(first[4]).unsigned_abs()));
                }
                [b"SET", key, b"", b"PX", ms] => {
                    let own = lock.waiters.iter_mut().filter(|(id, _)| key.ends_with(id));
                    own.for_each(|(_, dead_ms)| *dead_ms = now_ms + number(ms).unsigned_abs());
                }
                [b"DEL", key] => lock.waiters.retain(|(id, _)| !key.ends_with(id)),
                _ => {}
            }
        }
    }
    Ok(grants)
}
