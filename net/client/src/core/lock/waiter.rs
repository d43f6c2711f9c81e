//! The state machine that acquires a lock. Waiters get the lock in the order of their arrival.
//!
//! ```text
//!   Take ── lock held, or others wait ──▶ Join ──▶ Look ── predecessor has died ──▶ Remove ──▶ Look
//!     ▲                                             ├── predecessor waits or holds ──▶ Wait ──▶ Look
//!     └────── first in the queue, and lock is free ─┘
//! ```
//! Invariants:
//! - A waiter watches one key: its predecessor's, or the lock's if it is first in the queue. So a release wakes one
//!   waiter.
//! - No waiter moves back in the queue, or two could wait for each other. A request to join may arrive twice or late,
//!   so an id can be in the queue twice: its first position counts.
//! - The queue only decides who tries next. Whatever happens to the queue, the lock has at most one holder.

use super::holder::Holder;
use super::{QUEUE_SUFFIX, RETRY_PAUSE_US, Reply, WAITER_INFIX, check, is_transient, milliseconds, values};
use crate::ClientError;
use crate::watch::WatchMessage;
use ringraft_net::redis::Value;
use ringraft_net::wire::items::version_at;
use ringraft_net::wire::{Operation, OperationResult, Position};

/// The shortest time to live of a waiter's key, in microseconds. Within its bounds, that time equals the lock's.
const WAITER_TTL_MIN_US: u64 = 3_000_000;
/// The longest time to live of a waiter's key, in microseconds. A dead waiter blocks the queue until its key expires.
const WAITER_TTL_MAX_US: u64 = 10_000_000;
/// The queue's time to live, in microseconds. The first waiter renews the queue, so the queue must outlive that
/// waiter's key.
const QUEUE_TTL_US: u64 = 3 * WAITER_TTL_MAX_US;
/// How long a waiter that finds the lock free at its deadline yields to earlier waiters, in microseconds. Then it tries
/// to take the lock itself, because the earlier waiters may be dead.
const YIELD_US: u64 = 500_000;

/// What the driver of a [`Waiter`] does next.
#[derive(Debug)]
pub enum WaiterStep {
    /// Send this request, and call [`Waiter::on_reply`].
    Request(Vec<Operation>),
    /// Wait until this time in microseconds, or until the watch has a message for [`Waiter::on_message`]. If the watch
    /// equals the previous one, keep that one open.
    Wait(u64, Option<KeyWatch>),
    /// The attempt is over. `None` means that the waiter did not get the lock before its deadline, or was cancelled.
    End(Result<Option<Holder>, ClientError>),
}

/// The watch that a waiter needs: one key in one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyWatch {
    /// The key, which is watched as a prefix.
    pub key: Vec<u8>,
    /// The key's group.
    pub group: u32,
    /// The log index at which the watch starts.
    pub index: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum WaiterPhase {
    /// Tries to take the lock.
    Take,
    /// Appends the waiter to the queue.
    Join,
    /// Reads the queue, and whether the awaited key exists.
    Look,
    /// Removes a dead predecessor from the queue.
    Remove,
    /// Waits until the awaited key is deleted.
    Wait,
    /// Renews the waiter's own key.
    Stay,
    /// Renews a lock that was granted late, for example during an election, because little of its time may be left.
    Confirm,
    /// Releases a lock that `Confirm` could not renew. Otherwise the next attempt would wait until the lock expires.
    GiveBack,
    /// Removes the waiter from the queue, without the lock.
    Leave,
    End,
}

/// One attempt to get a lock.
#[derive(Debug)]
pub struct Waiter {
    holder: Holder,
    id: Vec<u8>,
    deadline_us: u64,
    phase: WaiterPhase,
    /// Whether the waiter uses the queue and the lease. It falls back to a plain lock if the cluster refuses their
    /// keys, for example because they are too long or memory is short.
    uses_queue: bool,
    /// Whether the waiter's id may be in the queue.
    has_joined: bool,
    /// Whether the waiter may take the lock although the queue is not empty.
    is_next: bool,
    /// The id of the waiter directly ahead in the queue.
    predecessor: Option<Vec<u8>>,
    watch: Option<KeyWatch>,
    /// When the latest request was sent.
    sent_us: u64,
    /// No request is sent before this time.
    paused_until_us: u64,
    /// When the waiter's own key must be renewed.
    renew_at_us: u64,
    /// Whether the waiter got the lock, or the error that ended the attempt.
    outcome: Result<bool, ClientError>,
}

impl Waiter {
    /// Begins an attempt to take the lock `name` before `deadline_us`. No other waiter may have the same `id`.
    ///
    /// # Errors
    /// `name` is not a valid lock name.
    pub fn new(name: Vec<u8>, value: Vec<u8>, ttl_us: u64, deadline_us: u64, id: u64) -> Result<Self, ClientError> {
        Ok(Self {
            holder: Holder::new(name, value, ttl_us)?,
            id: format!("{id:016x}").into_bytes(),
            deadline_us,
            phase: WaiterPhase::Take,
            uses_queue: true,
            has_joined: false,
            is_next: false,
            predecessor: None,
            watch: None,
            sent_us: 0,
            paused_until_us: 0,
            renew_at_us: u64::MAX,
            outcome: Ok(false),
        })
    }

    /// Returns the driver's next step. Call this only while no request is in flight.
    pub fn step(&mut self, now_us: u64) -> WaiterStep {
        use WaiterPhase::*;
        if now_us < self.paused_until_us {
            return WaiterStep::Wait(self.paused_until_us, None);
        }
        self.phase = match self.phase {
            // A last attempt at the deadline shows whether the lock is held or the cluster is down.
            Join | Look | Remove | Wait | Stay if now_us >= self.deadline_us => Take,
            Look | Wait if now_us >= self.renew_at_us => Stay,
            phase => phase,
        };
        self.sent_us = now_us;
        let command = Operation::command;
        let list = &[&self.holder.token_key[..], QUEUE_SUFFIX].concat();
        let own_key = &self.key_of(&self.id);
        let unlist = |id: &[u8]| command(&[b"LREM", list, b"0", id]);
        let keep_list = || command(&[b"PEXPIRE", list, &milliseconds(QUEUE_TTL_US)]);
        let leave = || [unlist(&self.id), command(&[b"DEL", own_key]), keep_list()];
        let keep_own = || command(&[b"SET", own_key, b"", b"PX", &milliseconds(self.waiter_ttl_us())]);
        let position_of = |id: &[u8]| command(&[b"LPOS", list, id]);
        let exists = || command(&[b"EXISTS", &self.awaited()]);
        WaiterStep::Request(match self.phase {
            Take => {
                let mut request = vec![check(&self.holder.name, 0)];
                if self.uses_queue && !self.is_next {
                    request.push(check(list, 0));
                }
                request.extend(self.holder.claim());
                if self.uses_queue && self.has_joined {
                    request.extend(leave());
                }
                request
            }
            Join => vec![keep_own(), command(&[b"RPUSH", list, &self.id]), keep_list()],
            Look if self.uses_queue => vec![exists(), command(&[b"LRANGE", list, b"0", b"-1"])],
            Look => vec![exists()],
            Remove => {
                vec![check(&self.awaited(), 0), unlist(self.predecessor.as_deref().unwrap_or_default()), keep_list()]
            }
            Stay => {
                let request = [
                    exists(),
                    position_of(self.predecessor.as_ref().unwrap_or(&self.id)),
                    position_of(&self.id),
                    keep_own(),
                ];
                request.into_iter().chain(self.is_next.then(keep_list)).collect()
            }
            Confirm => self.holder.renewal(),
            GiveBack => self.holder.release(),
            Leave => leave().into(),
            Wait => return WaiterStep::Wait(self.renew_at_us.min(self.deadline_us), self.watch.clone()),
            End => return WaiterStep::End(self.outcome.clone().map(|has_it| has_it.then(|| self.holder.clone()))),
        })
    }

    /// Handles the reply to the request of the last step.
    pub fn on_reply(&mut self, reply: Reply, now_us: u64) {
        use WaiterPhase::*;
        self.has_joined |= self.phase == Join;
        let read = |(at, results): (Position, Vec<_>)| Ok((at, values(&results)?, results));
        self.phase = match (self.phase, reply.and_then(read)) {
            (Leave | End, _) => End,
            (Confirm, Ok((_, values, _)))
                if matches!(values[..], [Value::Text(_), ..]) && now_us - self.sent_us <= self.holder.ttl_us / 2 =>
            {
                self.hold()
            }
            (Confirm, _) => GiveBack,
            (GiveBack, _) => self.retry(Take, ClientError::DeadlineExceeded { outcome_unknown: true }, now_us),
            (_, Err(error)) if self.uses_queue && !is_transient(&error) => {
                self.uses_queue = false;
                self.holder.lease_key = None;
                self.predecessor = None;
                self.renew_at_us = u64::MAX;
                Take
            }
            (phase, Err(error)) => self.retry(phase, error, now_us),
            (Take, Ok((_, values, results))) if values.is_empty() => self.on_refused(&results, now_us),
            (Take, Ok((at, ..))) => {
                self.holder.token = version_at(at.index, at.position);
                self.has_joined = false;
                self.is_next = false;
                if now_us - self.sent_us > self.holder.ttl_us / 3 { Confirm } else { self.hold() }
            }
            (Join | Stay, Ok((_, values, _))) => {
                self.renew_at_us = (self.sent_us + self.waiter_ttl_us() / 2).max(now_us + self.waiter_ttl_us() / 4);
                let is_behind_another = matches!(values[..], [Value::Integer(1), Value::Integer(other), Value::Integer(own), _] if other + 1 == own);
                if is_behind_another && self.watch.is_some() { Wait } else { Look }
            }
            (Look, Ok((at, values, _))) => self.on_look(at, &values),
            (Remove | Wait, Ok(_)) => Look,
        };
    }

    /// Handles a message from the watch of the last step.
    pub fn on_message(&mut self, message: Result<WatchMessage, ClientError>, now_us: u64) {
        self.phase = match message {
            Ok(WatchMessage::Started { .. }) => return,
            Ok(WatchMessage::Change(change)) if change.value.is_some() || change.key != self.awaited() => return,
            Ok(WatchMessage::Change(_)) if self.is_next => WaiterPhase::Take,
            Ok(_) => WaiterPhase::Look,
            Err(error) => self.retry(WaiterPhase::Look, error, now_us),
        };
        self.watch = None;
    }

    /// Stops waiting for the lock. Call this only after a [`WaiterStep::Wait`].
    pub fn cancel(&mut self) {
        self.paused_until_us = 0;
        self.phase = self.give_up();
    }

    /// Chooses the next phase after a check of `Take` has failed: the lock is held, or others wait for it.
    fn on_refused(&mut self, results: &[OperationResult], now_us: u64) -> WaiterPhase {
        let is_free = results.first() == Some(&OperationResult::NotApplied);
        if now_us < self.deadline_us {
            if self.uses_queue && !self.has_joined { WaiterPhase::Join } else { WaiterPhase::Look }
        } else if is_free {
            self.is_next = true;
            self.paused_until_us = now_us + YIELD_US;
            WaiterPhase::Take
        } else {
            self.give_up()
        }
    }

    /// Chooses the next phase from the reply to `Look`, which was read at the log position `at`.
    fn on_look(&mut self, at: Position, values: &[Value]) -> WaiterPhase {
        let watch = self.watch.take();
        if let [_, Value::List(ids)] = values {
            let ids: Vec<_> =
                ids.iter().filter_map(|id| if let Value::Bytes(id) = id { Some(id) } else { None }).collect();
            let position = ids.iter().position(|id| **id == self.id);
            self.is_next = position == Some(0);
            let Some(position) = position else { return WaiterPhase::Join };
            let predecessor = ids[..position].last().copied();
            if predecessor != self.predecessor.as_ref() {
                self.predecessor = predecessor.cloned();
                return WaiterPhase::Look;
            }
        }
        if values.first() == Some(&Value::Integer(0)) {
            return if self.predecessor.is_some() { WaiterPhase::Remove } else { WaiterPhase::Take };
        }
        let key = self.awaited();
        self.watch =
            watch.filter(|watch| watch.key == key).or(Some(KeyWatch { key, group: at.group, index: at.index + 1 }));
        WaiterPhase::Wait
    }

    /// Ends the attempt with the lock held.
    fn hold(&mut self) -> WaiterPhase {
        self.holder.count_from(self.sent_us);
        self.outcome = Ok(true);
        WaiterPhase::End
    }

    /// Returns `phase` for a retry after a pause, if the error is transient and time is left. Otherwise ends the
    /// attempt.
    fn retry(&mut self, phase: WaiterPhase, error: ClientError, now_us: u64) -> WaiterPhase {
        let is_outage = is_transient(&error);
        self.watch = None;
        if is_outage && now_us < self.deadline_us {
            self.paused_until_us = now_us + RETRY_PAUSE_US;
            return phase;
        }
        self.outcome = Err(error);
        if is_outage { WaiterPhase::End } else { self.give_up() }
    }

    /// The next phase of an attempt that ends without the lock.
    fn give_up(&self) -> WaiterPhase {
        if self.has_joined { WaiterPhase::Leave } else { WaiterPhase::End }
    }

    /// The time to live of the waiter's own key.
    fn waiter_ttl_us(&self) -> u64 {
        self.holder.ttl_us.clamp(WAITER_TTL_MIN_US, WAITER_TTL_MAX_US)
    }

    /// The key that exists while the waiter `id` is alive.
    fn key_of(&self, id: &[u8]) -> Vec<u8> {
        [&self.holder.token_key[..], WAITER_INFIX, id].concat()
    }

    /// The key whose deletion this waiter awaits: its predecessor's key, or the lock's if it has no predecessor.
    fn awaited(&self) -> Vec<u8> {
        self.predecessor.as_ref().map_or_else(|| self.holder.name.clone(), |id| self.key_of(id))
    }
}
