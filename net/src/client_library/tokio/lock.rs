//! Drives a [`Waiter`] and a [`Holder`] with tokio.
//!
//! Invariant: their clock goes on while the machine is suspended. Tokio's does not, so no sleep is long.

use std::pin::pin;
use std::time::Duration;

use crate::wire::{Consistency, Operation};
use ::tokio::sync::{oneshot, watch};
use ::tokio::time::sleep;
use rand::{Rng, SeedableRng, rngs::SmallRng};
use rustix::time::{ClockId, clock_gettime};

use super::{Client, WatchStream};
use crate::client_library::ClientError;
use crate::client_library::core::lock::{Holder, KeyWatch, Reply, Waiter, WaiterStep};
use crate::client_library::core::micros;
use crate::client_library::watch::{WatchFrom, WatchMessage};

const TTL_MIN: Duration = Duration::from_millis(100);
/// A longer time could overflow the clock.
const TIME_MAX: Duration = Duration::from_secs(100 * 365 * 86_400);
/// The end of a suspend is noticed within this time.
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

/// A lock that was taken. It renews itself until it is released, dropped or lost.
#[derive(Debug)]
#[must_use = "a lock that is dropped is released"]
pub struct Lock {
    token_key: Vec<u8>,
    token: u64,
    /// Once this time has passed, it never moves again.
    held_until: watch::Receiver<u64>,
    release: oneshot::Sender<Released>,
}

impl Lock {
    /// The fencing token. It stays the same while the lock is held, and is higher than that of every earlier holder.
    #[must_use]
    pub fn token(&self) -> u64 {
        self.token
    }

    /// The check for [`Client::commands`] that holds until the lock is released, somebody else takes it, or it was not
    /// renewed for twice its time to live.
    /// The other keys of that request need the lock's `{tag}`, which is its name if it has none.
    #[must_use]
    pub fn check(&self) -> (&[u8], u64) {
        (&self.token_key, self.token)
    }

    /// Whether the lock is not lost yet. That may change at any moment, so let [`Self::check`] guard a write.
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
    /// Takes the lock `name`. If somebody else has it, waits for up to `timeout`, and then returns `None`: zero tries
    /// once, and [`Duration::MAX`] waits for good. Waiters get the lock in the order of their arrival. One that dies holds up
    /// the others for its `ttl`: at least 3 s and at most 10 s.
    ///
    /// While the lock is held, the key `name` has `value`. So an election is a lock whose value names the leader.
    /// If the holder dies, or this call loses its answer just as it wins, the lock is free again after `ttl`.
    /// It needs the permissions to read, write and watch the keys that begin with `name`.
    ///
    /// # Errors
    /// [`ClientError`]; `BadRequest` if `ttl` is below 100 ms. An error that may pass is returned only after `timeout`.
    pub async fn lock(
        &self,
        name: impl Into<Vec<u8>>,
        value: impl Into<Vec<u8>>,
        ttl: Duration,
        timeout: Duration,
    ) -> Result<Option<Lock>, ClientError> {
        let (client, name, value) = (self.clone(), name.into(), value.into());
        let (mut reply, answer) = oneshot::channel();
        // The task outlives a call that is cancelled, to leave the queue or to release what it has just won.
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

    /// The next message of the `wanted` watch, which replaces the `open` one.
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
                // A lost lock is not released at once: its holder needs the rest of the time to stop.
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
