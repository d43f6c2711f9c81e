//! Drives a [`Waiter`] and a [`Holder`] with tokio.
//!
//! Invariant: the clock of locks keeps running while the machine is suspended. Tokio's clock stops then, so every sleep
//! is split into short ones.

use std::pin::pin;
use std::time::Duration;

use ::tokio::sync::{oneshot, watch};
use ::tokio::time::sleep;
use rand::{Rng, SeedableRng, rngs::SmallRng};
use ringraft_net::wire::{Consistency, Operation};
use rustix::time::{ClockId, clock_gettime};

use super::{Client, WatchStream};
use crate::ClientError;
use crate::core::lock::{Holder, KeyWatch, Reply, Waiter, WaiterStep};
use crate::core::micros;
use crate::watch::{WatchFrom, WatchMessage};

/// The shortest time to live of a lock.
const TTL_MIN: Duration = Duration::from_millis(100);
/// The longest time to live or timeout of a lock. A longer one could overflow the clock.
const TIME_MAX: Duration = Duration::from_secs(100 * 365 * 86_400);
/// The longest single sleep, in microseconds. The end of a suspend is noticed within this time.
const SLEEP_MAX_US: u64 = 250_000;

#[cfg(target_os = "linux")]
const CLOCK: ClockId = ClockId::Boottime;
#[cfg(not(target_os = "linux"))]
const CLOCK: ClockId = ClockId::Monotonic;

/// The clock of locks, in microseconds. All processes of a machine share it.
#[must_use]
pub fn lock_clock_us() -> u64 {
    let now = clock_gettime(CLOCK);
    now.tv_sec.unsigned_abs() * 1_000_000 + now.tv_nsec as u64 / 1_000
}

async fn sleep_until(until_us: u64) {
    while let left_us @ 1.. = until_us.saturating_sub(lock_clock_us()) {
        sleep(Duration::from_micros(left_us.min(SLEEP_MAX_US))).await;
    }
}

type Released = oneshot::Sender<Result<bool, ClientError>>;

/// A lock that is held, from [`Client::lock`]. It renews itself until it is released, dropped or lost.
#[derive(Debug)]
#[must_use = "a lock that is dropped is released"]
pub struct Lock {
    token_key: Vec<u8>,
    token: u64,
    /// When the lock counts as lost, by [`lock_clock_us`]. A time that has passed is never extended.
    held_until: watch::Receiver<u64>,
    release: oneshot::Sender<Released>,
}

impl Lock {
    /// The fencing token. It stays the same while the lock is held, and is higher than that of every earlier holder.
    #[must_use]
    pub fn token(&self) -> u64 {
        self.token
    }

    /// A check for [`Client::commands`] that fences a write. The check fails once the lock is released, is taken by
    /// another client, or has not been renewed for twice its time to live.
    ///
    /// The other keys of that request must have the lock's `{tag}`. If the lock's name has no tag, the whole name is
    /// the tag.
    #[must_use]
    pub fn check(&self) -> (&[u8], u64) {
        (&self.token_key, self.token)
    }

    /// Whether the lock is still held. That may change at any moment, so guard writes with [`Self::check`].
    #[must_use]
    pub fn is_held(&self) -> bool {
        let held_until = self.held_until.borrow();
        lock_clock_us() < *held_until
    }

    /// When the lock counts as lost, by `lock_clock_us`.
    #[doc(hidden)]
    #[must_use]
    pub fn held_until_us(&self) -> watch::Receiver<u64> {
        self.held_until.clone()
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

    /// Releases the lock. Returns whether it was still held.
    ///
    /// # Errors
    /// [`ClientError`]. The lock then expires after its time to live.
    pub async fn release(self) -> Result<bool, ClientError> {
        let (released, answer) = oneshot::channel();
        _ = self.release.send(released); // if the task is gone, so is `released`
        answer.await.map_err(|_| ClientError::Closed { outcome_unknown: true })?
    }
}

impl Client {
    /// Takes the lock `name`, and waits up to `timeout` if another client holds it. Returns `None` if the timeout
    /// passes. A timeout of zero tries once, and [`Duration::MAX`] waits forever.
    ///
    /// Waiters get the lock in the order of their arrival. A waiter that dies delays the others for its `ttl`, but for
    /// at least 3 s and at most 10 s.
    ///
    /// The returned [`Lock`] renews itself in the background. If the holder dies, or if this call wins the lock but the
    /// answer is lost, the lock becomes free again after `ttl`.
    ///
    /// While the lock is held, the key `name` has `value`. So a leader election is a lock whose value names the leader.
    /// The user needs permission to read, write and watch the keys that begin with `name`.
    ///
    /// # Examples
    /// A holder can lose its lock without noticing in time, for example while its process is paused. [`Lock::check`]
    /// makes sure that such a holder's write is refused after another client has taken the lock.
    ///
    /// ```no_run
    /// use std::time::Duration;
    ///
    /// use ringraft_client::ClientError;
    /// use ringraft_client::tokio::Client;
    ///
    /// async fn run_job(client: &Client) -> Result<(), ClientError> {
    ///     let ttl = Duration::from_secs(10);
    ///     let timeout = Duration::from_secs(60);
    ///     let Some(lock) = client.lock("job", "worker-1", ttl, timeout).await? else {
    ///         println!("another worker holds the lock");
    ///         return Ok(());
    ///     };
    ///
    ///     // The tag {job} puts the key into the same group as the lock.
    ///     let answer = client.commands(&[lock.check()], &[&[b"SET", b"{job}result", b"done"]]).await?;
    ///     if answer.value.is_none() {
    ///         println!("the lock was lost, and nothing was written");
    ///     }
    ///
    ///     lock.release().await?;
    ///     Ok(())
    /// }
    /// ```
    ///
    /// # Errors
    /// [`ClientError`]; `BadRequest` if `ttl` is below 100 ms. Transient errors are retried until `timeout` has passed.
    pub async fn lock(
        &self,
        name: impl Into<Vec<u8>>,
        value: impl Into<Vec<u8>>,
        ttl: Duration,
        timeout: Duration,
    ) -> Result<Option<Lock>, ClientError> {
        let client = self.clone();
        let name = name.into();
        let value = value.into();
        let (mut reply, answer) = oneshot::channel();
        // Use a separate task, which outlives a cancelled call. It can then still leave the queue, or release a lock
        // that it has just won.
        ::tokio::spawn(async move {
            let lock = client.lock_unless(name, value, (ttl, timeout), reply.closed()).await;
            _ = reply.send(lock);
        });
        answer.await.map_err(|_| ClientError::Closed { outcome_unknown: true })?
    }

    /// Like [`Self::lock`], but it stops waiting when `cancelled` returns.
    #[doc(hidden)]
    pub async fn lock_unless(
        &self,
        name: Vec<u8>,
        value: Vec<u8>,
        (ttl, timeout): (Duration, Duration),
        cancelled: impl Future<Output = ()>,
    ) -> Result<Option<Lock>, ClientError> {
        if !(TTL_MIN..=TIME_MAX).contains(&ttl) {
            let message = format!("the time to live of a lock is {ttl:?}: it must be from {TTL_MIN:?} to 100 years");
            return Err(ClientError::BadRequest { message });
        }
        let deadline_us = lock_clock_us() + micros(timeout.min(TIME_MAX));
        let mut waiter = Waiter::new(name, value, micros(ttl), deadline_us, SmallRng::from_os_rng().random())?;
        let mut cancelled = pin!(cancelled);
        let mut open: Option<(KeyWatch, WatchStream)> = None;
        loop {
            match waiter.step(lock_clock_us()) {
                WaiterStep::Request(request) => waiter.on_reply(self.reply_to(request).await, lock_clock_us()),
                WaiterStep::Wait(until_us, wanted) => ::tokio::select! {
                    biased;
                    () = &mut cancelled => waiter.cancel(),
                    () = sleep_until(until_us) => {}
                    message = self.next_message(wanted, &mut open) => waiter.on_message(message, lock_clock_us()),
                },
                WaiterStep::End(holder) => return Ok(holder?.map(|holder| self.clone().hold(holder))),
            }
        }
    }

    async fn reply_to(&self, request: Vec<Operation>) -> Reply {
        self.request(request, Consistency::Linearizable).await.map(|answer| (answer.position, answer.value))
    }

    /// Waits for the next message of the `wanted` watch. Reuses the `open` watch if it is the same, and otherwise
    /// replaces it. Never returns if no watch is wanted.
    async fn next_message(
        &self,
        wanted: Option<KeyWatch>,
        open: &mut Option<(KeyWatch, WatchStream)>,
    ) -> Result<WatchMessage, ClientError> {
        let (_, stream) = match (wanted, open.take()) {
            (None, _) => return std::future::pending().await,
            (Some(wanted), Some(same)) if same.0 == wanted => open.insert(same),
            (Some(wanted), _) => {
                let from = WatchFrom::Index(wanted.index);
                let stream = self.watch_groups(wanted.key.clone(), &from, Duration::MAX, Some(wanted.group)).await?;
                open.insert((wanted, stream))
            }
        };
        stream.next().await.ok_or(ClientError::Closed { outcome_unknown: false })?
    }

    /// Starts the task that renews the lock, and releases it on request or when the lock is dropped.
    fn hold(self, mut holder: Holder) -> Lock {
        let (held, held_until) = watch::channel(holder.until_us());
        let (release, mut asked) = oneshot::channel::<Released>();
        let (token_key, token) = holder.check();
        let lock = Lock { token_key: token_key.to_vec(), token, held_until, release };
        ::tokio::spawn(async move {
            let released = ::tokio::select! {
                released = &mut asked => released,
                // A lost lock is not released at once, because its holder needs the rest of the time to live to stop
                // its work.
                () = self.keep(&mut holder, &held) => asked.await,
            };
            let result = Holder::had_it(self.reply_to(holder.release()).await);
            _ = released.map(|released| released.send(result));
        });
        lock
    }

    /// Renews the lock until it is lost.
    async fn keep(&self, holder: &mut Holder, held: &watch::Sender<u64>) {
        loop {
            sleep_until(holder.due_us()).await;
            let sent_us = lock_clock_us();
            let reply = ::tokio::select! {
                biased;
                () = sleep_until(holder.until_us()) => return,
                reply = self.reply_to(holder.renewal()) => reply,
            };
            held.send_modify(|until_us| {
                holder.on_renewal(sent_us, reply, lock_clock_us());
                *until_us = holder.until_us();
            });
        }
    }
}
