//! A lock with a fencing token, made of two ordinary keys.
//!
//! ```text
//!   NAME             the holder's value, with a time to live     every renewal writes it, and so changes its version
//!   its token key    written once, when the lock is taken        its version is the token
//! ```
//! Invariants:
//! - The two keys are written together, and only if `NAME` is absent. So the token rises with each holder.
//! - A holder renews and releases only while the token key has its version, so it never touches a later holder's lock.
//! - A holder counts its time from before it sent a request, and gives up a fifth earlier. So it learns of a loss before
//!   anybody else can have the lock, unless it is paused. Against that only the token helps.

use std::time::Duration;

use crate::redis::Value;
use crate::slots::hash_tag;
use crate::wire::Position;
use crate::wire::items::version_at;
use ::tokio::sync::{oneshot, watch};
use ::tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::commands::failed;
use super::{Client, WatchStream};
use crate::client_library::ClientError;
use crate::client_library::watch::{WatchFrom, WatchMessage};

const TTL_MIN: Duration = Duration::from_millis(100);
/// A longer time could overflow the clock.
const TIME_MAX: Duration = Duration::from_secs(100 * 365 * 86_400);
/// The pause after a request that has failed.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// The key whose version is the token of the lock `name`: `name:token{name}`, or `name:token` if the name has a `{tag}`.
/// It is in the lock's group, and whoever has rights to the prefix `name` has them to both.
///
/// # Errors
/// The name is empty, or has braces that are no tag.
pub fn token_key(name: &[u8]) -> Result<Vec<u8>, ClientError> {
    let key = if hash_tag(name) == name { [name, b":token{", name, b"}"].concat() } else { [name, b":token"].concat() };
    if hash_tag(&key) == hash_tag(name) {
        return Ok(key);
    }
    let message =
        format!("\"{}\" cannot name a lock: it is empty, or has braces that are no {{tag}}", name.escape_ascii());
    Err(ClientError::BadRequest { message })
}

/// The requests of one holder.
#[derive(Debug)]
struct Holder {
    client: Client,
    name: Vec<u8>,
    token_key: Vec<u8>,
    value: Vec<u8>,
    ttl: Duration,
    token: u64,
}

type Released = oneshot::Sender<Result<bool, ClientError>>;

/// A lock that was taken. It renews itself until it is released, dropped or lost.
#[derive(Debug)]
#[must_use = "a lock that is dropped is released"]
pub struct Lock {
    token_key: Vec<u8>,
    token: u64,
    /// Once this time has passed, it never moves again.
    held_until: watch::Receiver<Instant>,
    release: oneshot::Sender<Released>,
}

impl Lock {
    /// The fencing token. It stays the same while the lock is held, and is higher than that of every earlier holder.
    #[must_use]
    pub fn token(&self) -> u64 {
        self.token
    }

    /// The check for [`Client::commands`] that holds until the lock is released or somebody else takes it.
    /// The other keys of that request need the lock's `{tag}`, which is its name if it has none.
    #[must_use]
    pub fn check(&self) -> (&[u8], u64) {
        (&self.token_key, self.token)
    }

    /// Whether the lock is not lost yet. That may change at any moment, so let [`Self::check`] guard a write.
    #[must_use]
    pub fn is_held(&self) -> bool {
        let held_until = self.held_until.borrow();
        Instant::now() < *held_until
    }

    /// Returns when the lock is lost: it could not be renewed for four fifths of its time to live, or its key was changed.
    pub async fn lost(&self) {
        let mut held_until = self.held_until.clone();
        while self.is_held() {
            let until = *held_until.borrow_and_update();
            ::tokio::select! {
                () = sleep_until(until) => {}
                Ok(()) = held_until.changed() => {}
            }
        }
    }

    /// Gives the lock back. Returns whether this holder still had it.
    ///
    /// # Errors
    /// [`ClientError`]. The lock then ends with its time to live.
    pub async fn release(self) -> Result<bool, ClientError> {
        let (released, answer) = oneshot::channel();
        _ = self.release.send(released); // if the task is gone, so is `released`
        answer.await.map_err(|_| ClientError::Closed { outcome_unknown: true })?
    }
}

impl Client {
    /// Takes the lock `name`. If somebody else has it, waits for up to `patience`, and then returns `None`: zero tries
    /// once, and [`Duration::MAX`] waits for good. Waiters get the lock in no particular order.
    ///
    /// While the lock is held, the key `name` has `value`. So an election is a lock whose value names the leader.
    /// If the holder dies, or this call is cancelled or loses its answer just as it wins, the lock is free again after `ttl`.
    /// It needs the rights to read, write and watch the keys that begin with `name`.
    ///
    /// # Errors
    /// [`ClientError`]; `BadRequest` if `ttl` is below 100 ms. An error that may pass is returned only after `patience`.
    pub async fn lock(
        &self,
        name: impl Into<Vec<u8>>,
        value: impl Into<Vec<u8>>,
        ttl: Duration,
        patience: Duration,
    ) -> Result<Option<Lock>, ClientError> {
        if !(TTL_MIN..=TIME_MAX).contains(&ttl) {
            let message = format!("the time to live of a lock is {ttl:?}: it must be from {TTL_MIN:?} to 100 years");
            return Err(ClientError::BadRequest { message });
        }
        let (name, deadline) = (name.into(), Instant::now() + patience.min(TIME_MAX));
        let token_key = token_key(&name)?;
        let mut holder = Holder { client: self.clone(), name, token_key, value: value.into(), ttl, token: 0 };
        let mut changes = None;
        loop {
            let waited = match holder.take().await {
                Ok(Ok(sent)) => return Ok(Some(holder.into_lock(sent))),
                Ok(Err(_)) if Instant::now() >= deadline => return Ok(None),
                // A last attempt at the deadline tells a lock that is taken from a cluster that is down.
                Ok(Err(refused_at)) => {
                    timeout_at(deadline, holder.freed(refused_at, &mut changes)).await.unwrap_or(Ok(()))
                }
                Err(error) => Err(error),
            };
            match waited {
                Err(error) if may_pass(&error) && Instant::now() < deadline => {
                    changes = None;
                    sleep(RETRY_PAUSE).await;
                }
                waited => waited?,
            }
        }
    }
}

fn may_pass(error: &ClientError) -> bool {
    !error.is_fatal() && (error.is_retryable() || error.is_outcome_unknown())
}

impl Holder {
    fn ttl_ms(&self) -> Vec<u8> {
        self.ttl.as_millis().to_string().into_bytes()
    }

    /// Tries once. Returns the time from which the lock counts, or the position at which somebody else had it.
    async fn take(&mut self) -> Result<Result<Instant, Position>, ClientError> {
        let (Self { client, name, token_key, value, .. }, mut sent) = (&*self, Instant::now());
        let commands: [&[&[u8]]; 2] = [&[b"SET", name, value, b"PX", &self.ttl_ms()], &[b"SET", token_key, value]];
        let answer = client.commands(&[(name, 0)], &commands).await?;
        let Some(replies) = answer.value else { return Ok(Err(answer.position)) };
        if let Some(error) = replies.iter().find(|reply| matches!(reply, Value::Error(_))) {
            return Err(failed(error));
        }
        self.token = version_at(answer.position.index, answer.position.position);
        // After a late answer, as in an election, little of the time may be left.
        if sent.elapsed() > self.ttl / 3 {
            sent = Instant::now();
            if !matches!(self.renew().await, Ok(true)) || sent.elapsed() > self.ttl / 2 {
                _ = self.release().await; // else the next attempt waits until the time is over
                return Err(ClientError::DeadlineExceeded { outcome_unknown: true });
            }
        }
        Ok(Ok(sent))
    }

    /// Waits until the lock may have become free after `refused_at`.
    async fn freed(&self, refused_at: Position, changes: &mut Option<WatchStream>) -> Result<(), ClientError> {
        let Position { group, index, position } = refused_at;
        let changes = match changes {
            Some(changes) => changes,
            None => {
                let from = WatchFrom::Index(index);
                changes.insert(self.client.watch_groups(self.name.clone(), &from, Duration::MAX, Some(group)).await?)
            }
        };
        loop {
            match changes.next().await.ok_or(ClientError::Closed { outcome_unknown: false })?? {
                WatchMessage::Change(change) if change.key != self.name || change.value.is_some() => {}
                WatchMessage::Change(change) if change.version < version_at(index, position) => {}
                WatchMessage::Started { .. } => {}
                WatchMessage::Change(_) | WatchMessage::Compacted { .. } => return Ok(()),
            }
        }
    }

    /// Returns whether this holder still had the lock.
    async fn renew(&self) -> Result<bool, ClientError> {
        let renewal: &[&[u8]] = &[b"SET", &self.name, &self.value, b"IFEQ", &self.value, b"PX", &self.ttl_ms()];
        let answer = self.client.commands(&[(&self.token_key, self.token)], &[renewal]).await?;
        Ok(matches!(answer.value.as_deref(), Some([Value::Text(_)])))
    }

    async fn release(&self) -> Result<bool, ClientError> {
        let commands: [&[&[u8]]; 2] = [&[b"DELIFEQ", &self.name, &self.value], &[b"DEL", &self.token_key]];
        let answer = self.client.commands(&[(&self.token_key, self.token)], &commands).await?;
        Ok(matches!(answer.value.as_deref(), Some([Value::Integer(1), _])))
    }

    /// Starts the task that renews the lock, and releases it when it is told to or the lock is dropped.
    fn into_lock(self, sent: Instant) -> Lock {
        let (held, held_until) = watch::channel(sent + self.ttl * 4 / 5);
        let (release, mut asked) = oneshot::channel::<Released>();
        let lock = Lock { token_key: self.token_key.clone(), token: self.token, held_until, release };
        ::tokio::spawn(async move {
            let released = ::tokio::select! {
                released = &mut asked => released,
                // A lost lock is not released at once: its holder needs the rest of the time to stop.
                () = self.keep(sent, &held) => asked.await,
            };
            let result = self.release().await;
            _ = released.map(|released| released.send(result));
        });
        lock
    }

    /// Renews the lock after each third of its time. Returns when it is lost.
    async fn keep(&self, sent: Instant, held: &watch::Sender<Instant>) {
        let mut due = sent + self.ttl / 3;
        loop {
            sleep_until(due).await;
            let (sent, until) = (Instant::now(), *held.borrow());
            if sent >= until {
                return;
            }
            match timeout_at(until, self.renew()).await {
                Ok(Ok(true)) => {
                    due = sent + self.ttl / 3;
                    held.send_modify(|until| {
                        if Instant::now() < *until {
                            *until = sent + self.ttl * 4 / 5;
                        }
                    });
                }
                Ok(Err(error)) if may_pass(&error) => due = Instant::now() + RETRY_PAUSE,
                _ => return held.send_modify(|until| *until = sent),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::slots::slot;

    #[test]
    fn token_keys_have_the_form_that_other_clients_rely_on() {
        assert_eq!(token_key(b"app/job").unwrap(), b"app/job:token{app/job}");
        assert_eq!(token_key(b"{jobs}lock").unwrap(), b"{jobs}lock:token");
        for name in ["", "a{", "a}b", "{}a"] {
            assert!(token_key(name.as_bytes()).is_err(), "{name}");
        }
    }

    proptest! {
        #[test]
        fn a_token_key_is_in_the_slot_of_its_lock_and_begins_with_its_name(name in "[ab{}]{0,6}") {
            if let Ok(key) = token_key(name.as_bytes()) {
                prop_assert!(slot(&key) == slot(name.as_bytes()) && key.starts_with(name.as_bytes()));
            }
        }
    }
}
