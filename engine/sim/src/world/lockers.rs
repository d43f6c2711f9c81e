//! Clients that queue for locks and write with their tokens: the production [`Waiter`] and [`Holder`] on a simulated client.
//!
//! Invariant: a locker has one request open at most. It dies with its client, and sometimes by itself.
//! `checkers/holders.rs` judges the record.

use std::collections::BTreeMap;

use ringraft_client::internal::{Holder, KeyWatch, Reply, Waiter, WaiterStep};
use ringraft_net::wire::Operation;

use super::World;
use super::users::GUEST;
use super::watchers::SimWatcher;
use crate::checkers::holders::{Attempt, Belief};
use crate::checkers::log_replay::LOCK_PREFIX;
use crate::checkers::{Checked, Violation};
use crate::plan::RunPlan;
use crate::random::Random;

enum LockerStage {
    Idle {
        until_us: u64,
    },
    Waiting(Box<Waiter>),
    /// It writes at the end of its work, also if it has lost the lock, as a holder does that was paused.
    Working {
        holder: Holder,
        until_us: u64,
    },
    Written(Holder),
}

/// One client's use of locks.
pub(crate) struct Locker {
    random: Random,
    stage: LockerStage,
    /// When the open request was sent.
    sent_us: Option<u64>,
    watch: Option<KeyWatch>,
    pub(crate) attempts: Vec<Attempt>,
}

/// The lockers of a run, by client.
pub(crate) fn draw(plan: &RunPlan) -> BTreeMap<usize, Locker> {
    let has_locks = plan.commands_per_million > 0 && !plan.has_watchers() && plan.seed.is_multiple_of(2);
    let clients = (0..plan.load.clients).filter(|client| has_locks && !(plan.users && *client == GUEST));
    let locker = |client| Locker {
        random: Random::stream(plan.seed ^ (client as u64) << 48, "lockers"),
        stage: LockerStage::Idle { until_us: 0 },
        sent_us: None,
        watch: None,
        attempts: Vec::new(),
    };
    clients.take(5).map(|client| (client, locker(client))).collect()
}

impl Locker {
    pub(crate) fn is_idle(&self) -> bool {
        matches!(self.stage, LockerStage::Idle { .. }) && self.sent_us.is_none()
    }

    /// Ends the attempt without a word to the cluster.
    pub(crate) fn end(&mut self, now_us: u64) {
        self.stage = LockerStage::Idle { until_us: now_us + self.random.magnitude(1_000, 2_000_000) };
        self.sent_us = None;
        self.watch = None;
        for belief in self.attempts.last_mut().into_iter().flat_map(|attempt| &mut attempt.beliefs) {
            belief.until_us = belief.until_us.min(now_us);
        }
    }

    fn begin(&mut self, now_us: u64) {
        let name = format!("{LOCK_PREFIX}{}}}", self.random.pick(&["a", "a", "a", "b"])).into_bytes();
        let ttl_us = self.random.magnitude(300, 6_000) * 1_000;
        let deadline_us = now_us.saturating_add(*self.random.pick(&[0, 2_000_000, u64::MAX, u64::MAX]));
        let id = self.random.number();
        let value = format!("{id:016x}").into_bytes();
        let waiter = Waiter::new(name.clone(), value.clone(), ttl_us, deadline_us, id).expect("a valid name");
        self.stage = LockerStage::Waiting(Box::new(waiter));
        self.attempts.push(Attempt { name, value, ttl_us, deadline_us, ..Attempt::default() });
    }

    /// The next request, if one is due.
    fn step(&mut self, now_us: u64) -> Option<Vec<Operation>> {
        let attempt = self.attempts.last_mut()?;
        match &mut self.stage {
            LockerStage::Waiting(waiter) => match waiter.step(now_us) {
                WaiterStep::Request(request) => return Some(request),
                WaiterStep::Wait(_, watch) => self.watch = watch,
                WaiterStep::End(Ok(Some(holder))) => {
                    attempt.token = holder.check().1;
                    attempt.beliefs.push(Belief {
                        asked_us: attempt.asked_us,
                        from_us: now_us,
                        until_us: holder.until_us(),
                    });
                    self.stage =
                        LockerStage::Working { holder, until_us: now_us + self.random.magnitude(1_000, 5_000_000) };
                    self.watch = None;
                }
                WaiterStep::End(_) => self.end(now_us),
            },
            LockerStage::Working { holder, until_us } if now_us >= *until_us => {
                let (key, version) = holder.check();
                let write = Operation::command(&[b"INCR", &[&attempt.name[..], b"work"].concat()]);
                let request = vec![Operation::Check { key: key.to_vec(), version }, write];
                self.stage = LockerStage::Written(holder.clone());
                return Some(request);
            }
            LockerStage::Working { holder, .. } => {
                return (holder.due_us()..holder.until_us()).contains(&now_us).then(|| holder.renewal());
            }
            LockerStage::Written(holder) => {
                let release = holder.release();
                self.end(now_us);
                return Some(release);
            }
            LockerStage::Idle { .. } => {}
        }
        None
    }

    pub(crate) fn on_reply(&mut self, reply: Reply, now_us: u64) {
        let (Some(asked_us), Some(attempt)) = (self.sent_us.take(), self.attempts.last_mut()) else { return };
        match &mut self.stage {
            LockerStage::Waiting(waiter) => waiter.on_reply(reply, now_us),
            LockerStage::Working { holder, .. } => {
                let before_us = holder.until_us();
                holder.on_renewal(asked_us, reply, now_us);
                let belief = Belief { asked_us, from_us: now_us, until_us: holder.until_us() };
                attempt.beliefs.extend((belief.until_us > before_us).then_some(belief));
            }
            LockerStage::Written(_) | LockerStage::Idle { .. } => {}
        }
        if self.random.chance(10_000) {
            self.end(now_us);
        }
    }
}

impl World {
    /// Lets a locker act on its watch and its timers.
    pub(crate) fn drive_locker(&mut self, client: usize) -> Checked {
        let now_us = self.now_us();
        let Some(locker) = self.lockers.get_mut(&client).filter(|locker| locker.sent_us.is_none()) else {
            return Ok(());
        };
        let open = self.watchers.get_mut(&client);
        match (&mut locker.stage, open) {
            (LockerStage::Idle { until_us }, _) if *until_us <= now_us && self.clients_active => locker.begin(now_us),
            (LockerStage::Waiting(waiter), Some(open)) => {
                while !open.record.messages.is_empty()
                    && matches!(waiter.step(now_us), WaiterStep::Wait(_, watch) if watch == open.only)
                {
                    waiter.on_message(Ok(open.record.messages.remove(0)), now_us);
                }
            }
            _ => {}
        }
        let request = locker.step(now_us);
        locker.sent_us = request.as_ref().map(|_| now_us);
        if let (LockerStage::Waiting(_), Some(attempt), Some(_)) = (&locker.stage, locker.attempts.last_mut(), &request)
        {
            attempt.asked_us = now_us;
        }
        if locker.watch.as_ref() != self.watchers.get(&client).and_then(|open| open.only.as_ref()) {
            let watcher = locker.watch.clone().map(SimWatcher::of_key);
            self.replace_watcher(client, watcher)?;
        }
        request.map_or(Ok(()), |request| self.ask_for_part(client, &request))
    }

    /// Runs until every waiter has had its turn.
    pub(crate) fn end_of_lockers(&mut self) -> Checked {
        // Each may die, and hold up the others for its work and its time to live.
        let until_us = self.now_us() + 12_000_000 * (self.lockers.len() as u64 + 1);
        while let Some(locker) = self.lockers.values().find(|locker| !locker.is_idle()) {
            if self.now_us() >= until_us {
                return Err(Violation::new("every waiter gets its turn", format!("{:?}", locker.attempts.last())));
            }
            self.run_until(self.now_us() + 100_000)?;
        }
        Ok(())
    }
}
