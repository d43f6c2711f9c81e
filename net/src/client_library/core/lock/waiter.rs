//! Takes a lock, in the order of arrival.
//!
//! ```text
//!   Take ── it is taken, or others wait ──▶ Join ──▶ Look ── the one before has died ──▶ Remove ──▶ Look
//!     ▲                                               ├── the one before waits or holds ──▶ Wait ──▶ Look
//!     └──────────── it is first, and the lock is free ┘
//! ```
//! Invariants:
//! - A waiter watches one key: that of the waiter before it, or the lock if there is none. So a release wakes one.
//! - Nobody moves back in the list, or two could wait for each other. A request to join may arrive twice or late, so an id
//!   can stand there twice: its first place counts.
//! - The queue only decides who tries next. Whatever happens to it, there is one holder.

use super::holder::Holder;
use super::{QUEUE_SUFFIX, RETRY_PAUSE_US, Reply, WAITER_INFIX, check, may_pass, milliseconds, values};
use crate::client_library::ClientError;
use crate::client_library::watch::WatchMessage;
use crate::redis::Value;
use crate::wire::items::version_at;
use crate::wire::{Operation, OperationResult, Position};

/// A waiter's key lives as long as its lock, within these bounds. A dead waiter holds up the others for so long.
const WAITER_TTL_MIN_US: u64 = 3_000_000;
const WAITER_TTL_MAX_US: u64 = 10_000_000;
/// The first waiter renews the list, which must outlast its death.
const LIST_US: u64 = 3 * WAITER_TTL_MAX_US;
/// Whoever finds the lock free at its deadline leaves it to earlier waiters for this long. They may be dead.
const YIELD_US: u64 = 500_000;

/// What the driver of a [`Waiter`] does next.
#[derive(Debug)]
pub enum WaiterStep {
    /// Send this, and call [`Waiter::on_reply`].
    Request(Vec<Operation>),
    /// Wait until this time, or for a message of the watch for [`Waiter::on_message`]. The same watch as before stays open.
    Wait(u64, Option<KeyWatch>),
    /// It has the lock, or has given up.
    End(Result<Option<Holder>, ClientError>),
}

/// A watch in one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyWatch {
    /// The prefix.
    pub key: Vec<u8>,
    /// The group.
    pub group: u32,
    /// The first entry.
    pub index: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum WaiterPhase {
    Take,
    Join,
    Look,
    Remove,
    Wait,
    /// Renews the waiter's own key.
    Stay,
    /// Renews a lock whose answer came late, as in an election: little of its time may be left.
    Confirm,
    /// Releases it if that fails. Else the next attempt would wait until it expires.
    GiveBack,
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
    /// It does without the further keys if they are refused, for example as too long or for want of memory.
    uses_queue: bool,
    /// It may be in the list.
    has_joined: bool,
    /// It need not leave the lock to anybody.
    is_next: bool,
    /// The id before its own in the list.
    before: Option<Vec<u8>>,
    watch: Option<KeyWatch>,
    sent_us: u64,
    paused_until_us: u64,
    stay_us: u64,
    /// Whether it has the lock.
    outcome: Result<bool, ClientError>,
}

impl Waiter {
    /// No other waiter may have the same `id`.
    ///
    /// # Errors
    /// `name` cannot name a lock.
    pub fn new(name: Vec<u8>, value: Vec<u8>, ttl_us: u64, deadline_us: u64, id: u64) -> Result<Self, ClientError> {
        Ok(Self {
            holder: Holder::new(name, value, ttl_us)?,
            id: format!("{id:016x}").into_bytes(),
            deadline_us,
            phase: WaiterPhase::Take,
            uses_queue: true,
            has_joined: false,
            is_next: false,
            before: None,
            watch: None,
            sent_us: 0,
            paused_until_us: 0,
            stay_us: u64::MAX,
            outcome: Ok(false),
        })
    }

    /// The next step. Call it only while no request is open.
    pub fn step(&mut self, now_us: u64) -> WaiterStep {
        use WaiterPhase::*;
        if now_us < self.paused_until_us {
            return WaiterStep::Wait(self.paused_until_us, None);
        }
        self.phase = match self.phase {
            // A last attempt at the deadline tells a lock that is taken from a cluster that is down.
            Join | Look | Remove | Wait | Stay if now_us >= self.deadline_us => Take,
            Look | Wait if now_us >= self.stay_us => Stay,
            phase => phase,
        };
        self.sent_us = now_us;
        let command = Operation::command;
        let list = &[&self.holder.token_key[..], QUEUE_SUFFIX].concat();
        let own_key = &self.key_of(&self.id);
        let unlist = |id: &[u8]| command(&[b"LREM", list, b"0", id]);
        let keep_list = || command(&[b"PEXPIRE", list, &milliseconds(LIST_US)]);
        let leave = || [unlist(&self.id), command(&[b"DEL", own_key]), keep_list()];
        let keep_own = || command(&[b"SET", own_key, b"", b"PX", &milliseconds(self.waiter_ttl_us())]);
        let position_of = |id: &[u8]| command(&[b"LPOS", list, id]);
        let exists = || command(&[b"EXISTS", &self.awaited()]);
        WaiterStep::Request(match self.phase {
            Take => {
                let mut request = vec![check(&self.holder.name, 0)];
                request.extend((self.uses_queue && !self.is_next).then(|| check(list, 0)));
                request.extend(self.holder.claim());
                if self.uses_queue && self.has_joined {
                    request.extend(leave());
                }
                request
            }
            Join => vec![keep_own(), command(&[b"RPUSH", list, &self.id]), keep_list()],
            Look if self.uses_queue => vec![exists(), command(&[b"LRANGE", list, b"0", b"-1"])],
            Look => vec![exists()],
            Remove => vec![check(&self.awaited(), 0), unlist(self.before.as_deref().unwrap_or_default()), keep_list()],
            Stay => {
                let request = [
                    exists(),
                    position_of(self.before.as_ref().unwrap_or(&self.id)),
                    position_of(&self.id),
                    keep_own(),
                ];
                request.into_iter().chain(self.is_next.then(keep_list)).collect()
            }
            Confirm => self.holder.renewal(),
            GiveBack => self.holder.release(),
            Leave => leave().into(),
            Wait => return WaiterStep::Wait(self.stay_us.min(self.deadline_us), self.watch.clone()),
            End => return WaiterStep::End(self.outcome.clone().map(|has_it| has_it.then(|| self.holder.clone()))),
        })
    }

    /// Takes the reply to its request.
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
            (_, Err(error)) if self.uses_queue && !may_pass(&error) => {
                self.uses_queue = false;
                self.holder.lease_key = None;
                self.before = None;
                self.stay_us = u64::MAX;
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
                self.stay_us = (self.sent_us + self.waiter_ttl_us() / 2).max(now_us + self.waiter_ttl_us() / 4);
                let is_behind_another = matches!(values[..], [Value::Integer(1), Value::Integer(other), Value::Integer(own), _] if other + 1 == own);
                if is_behind_another && self.watch.is_some() { Wait } else { Look }
            }
            (Look, Ok((at, values, _))) => self.on_look(at, &values),
            (Remove | Wait, Ok(_)) => Look,
        };
    }

    /// Takes a message of the watch that it waits for.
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

    /// Gives up. Call it only while it waits.
    pub fn cancel(&mut self) {
        self.paused_until_us = 0;
        self.phase = self.give_up();
    }

    /// One of the checks of `Take` has failed.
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

    fn on_look(&mut self, at: Position, values: &[Value]) -> WaiterPhase {
        let watch = self.watch.take();
        if let [_, Value::List(ids)] = values {
            let ids: Vec<_> =
                ids.iter().filter_map(|id| if let Value::Bytes(id) = id { Some(id) } else { None }).collect();
            let position = ids.iter().position(|id| **id == self.id);
            self.is_next = position == Some(0);
            let Some(position) = position else { return WaiterPhase::Join };
            let before = ids[..position].last().copied();
            if before != self.before.as_ref() {
                self.before = before.cloned();
                return WaiterPhase::Look;
            }
        }
        if values.first() == Some(&Value::Integer(0)) {
            return if self.before.is_some() { WaiterPhase::Remove } else { WaiterPhase::Take };
        }
        let key = self.awaited();
        self.watch =
            watch.filter(|watch| watch.key == key).or(Some(KeyWatch { key, group: at.group, index: at.index + 1 }));
        WaiterPhase::Wait
    }

    fn hold(&mut self) -> WaiterPhase {
        self.holder.count_from(self.sent_us);
        self.outcome = Ok(true);
        WaiterPhase::End
    }

    /// Goes on with `phase` after a pause, if the error may pass in time.
    fn retry(&mut self, phase: WaiterPhase, error: ClientError, now_us: u64) -> WaiterPhase {
        let is_outage = may_pass(&error);
        self.watch = None;
        if is_outage && now_us < self.deadline_us {
            self.paused_until_us = now_us + RETRY_PAUSE_US;
            return phase;
        }
        self.outcome = Err(error);
        if is_outage { WaiterPhase::End } else { self.give_up() }
    }

    fn give_up(&self) -> WaiterPhase {
        if self.has_joined { WaiterPhase::Leave } else { WaiterPhase::End }
    }

    fn waiter_ttl_us(&self) -> u64 {
        self.holder.ttl_us.clamp(WAITER_TTL_MIN_US, WAITER_TTL_MAX_US)
    }

    fn key_of(&self, id: &[u8]) -> Vec<u8> {
        [&self.holder.token_key[..], WAITER_INFIX, id].concat()
    }

    /// The key that must go before this waiter moves up.
    fn awaited(&self) -> Vec<u8> {
        self.before.as_ref().map_or_else(|| self.holder.name.clone(), |id| self.key_of(id))
    }
}
