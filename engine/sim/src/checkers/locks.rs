//! A lock lasts its length in true time, whatever the wall clocks do, and ends soon afterwards.
//!
//! | between its request and its end | it may end early by | it may end late by |
//! |---|---|---|
//! | always | the drift of the fastest monotonic clock | that of the slowest |
//! | an election | nothing more | [`ELECTION_MS`] |
//! | an election, and the new leader reaches no replica that has run all the time | what a majority of the wall clocks has gained | what the clocks differ by |
//! | an election while nodes are hindered from hearing each other | the same | its length, counted from the end of that |

use std::collections::BTreeMap;

use ringraft_net::redis::Value;
use ringraft_net::slots;
use ringraft_net::wire::Operation;

use super::chronicle::{Chronicle, Election};
use super::command_model::{number, words};
use super::commands::answered;
use super::log_replay::Replayed;
use super::{Checked, Violation};
use crate::history::ClientCall;
use crate::plan::{Calendar, RunPlan};

const OFFSETS_KEY: &[u8] = b"\0ringraft/ahead";
/// A new leader may lose this much time without noticing.
const ELECTION_MS: u64 = 600;
/// With right clocks, it loses no more than this and two round trips.
const LOST_MS: u64 = 50;
/// Replicas have sent each other their log's time within this many microseconds.
const SYNC_US: u64 = 3_000_000;
/// A node uses the reading of another node's wall clock for this long at most.
const READING_US: u64 = 25_000_000;

/// A lock that was granted.
#[derive(Clone, Copy, Debug)]
pub(super) struct Grant {
    pub(super) group: u32,
    pub(super) asked_us: u64,
    pub(super) answered_us: u64,
    pub(super) length_ms: u64,
}

/// Checks every answer that shows whether a lock was free.
pub(crate) fn check(calls: &[ClientCall], logs: &BTreeMap<u32, Replayed>, judge: &Judge<'_>) -> Checked {
    let mut grants = BTreeMap::new(); // by key and value
    for (call, answered_us, position, found) in answered(calls) {
        if let [b"SET", key, value, .., length_ms] = words(&call.operations[0])[..]
            && found == Some(Value::Text(String::from("OK")))
        {
            let length_ms = number(length_ms).unsigned_abs();
            grants
                .insert((key, value), Grant { group: position.group, asked_us: call.invoked, answered_us, length_ms });
        }
    }
    for (call, returned_us, position, found) in answered(calls) {
        let words = words(&call.operations[0]);
        let Some(log) = logs.get(&slots::group_of_key(words[1], judge.plan.groups)) else { continue };
        let mut writes = log.command_model.writes.get(words[1]).into_iter().flatten();
        // A read sees its whole entry, and a write the requests before it.
        let seen = (position.index, if words[0] == b"GET" { u32::MAX } else { position.position });
        let before = writes.rfind(|write| (write.index, write.position) < seen);
        let Some(grant) = before.and_then(|write| grants.get(&(words[1], &write.value[..]))) else { continue };
        let property = match (words[0], &found) {
            (b"SET", Some(Value::Text(_))) | (b"GET", Some(Value::Null)) if judge.is_early(grant, returned_us) => {
                "a lock never ends early"
            }
            (b"GET", Some(Value::Bytes(_))) if judge.is_late(grant, call.invoked, returned_us) => {
                "a lock is free when its time has passed"
            }
            _ => continue,
        };
        return Err(Violation::new(property, format!("{call:?}; the lock before it was {grant:?}")));
    }
    Ok(())
}

/// With right clocks, the offset by which a log translates absolute times stays within what its elections may have lost.
pub(crate) fn check_absolute_times(logs: &BTreeMap<u32, Replayed>, Judge { plan, chronicle }: &Judge<'_>) -> Checked {
    let loss_ms = LOST_MS + 4 * (plan.latency.min_us + plan.latency.jitter_us) / 1_000;
    for (group, log) in logs.iter().filter(|_| plan.has_right_clocks()) {
        // The last offset, and when it was written at the earliest.
        let (mut before_ms, mut from_us) = (0, 0);
        for (&(index, _), (operations, _)) in log.effects() {
            let offset_ms = match &operations[..] {
                [Operation::Put { key, value }] if key == OFFSETS_KEY => {
                    value.as_chunks().0.iter().take(2).copied().map(u64::from_le_bytes).sum::<u64>()
                }
                [Operation::Delete { key }] if key == OFFSETS_KEY => 0,
                _ => continue,
            };
            let times = &log.command_model.times;
            let (earlier, later) = times.split_at(times.partition_point(|(at, _)| *at < index));
            let until_us = later.first().map_or(u64::MAX, |(_, ms)| Calendar::true_us(ms + offset_ms) + SYNC_US / 10);
            let is_between =
                |election: &&Election| election.group == *group && (from_us..=until_us).contains(&election.at_us);
            let elections = chronicle.elections.iter().filter(is_between);
            let is_excused = offset_ms > before_ms
                && elections.clone().any(|election| {
                    let logged_us = earlier
                        .iter()
                        .map(|(_, ms)| Calendar::true_us(ms + offset_ms))
                        .rfind(|at_us| *at_us + SYNC_US / 10 < election.at_us);
                    chronicle.may_lose_time(
                        election,
                        logged_us.unwrap_or(0).saturating_sub(offset_ms.abs_diff(before_ms) * 1_000),
                    )
                });
            if !is_excused && offset_ms > before_ms + elections.count() as u64 * loss_ms {
                let seen = format!(
                    "group {group} moves them from {before_ms} to {offset_ms} ms in entry {index}, before {until_us} us"
                );
                return Err(Violation::new("with right clocks, absolute times stay", seen));
            }
            if offset_ms != before_ms {
                from_us = earlier.last().map_or(0, |(_, ms)| Calendar::true_us(ms + before_ms));
                before_ms = offset_ms;
            }
        }
    }
    Ok(())
}

/// Knows what really happened.
pub(crate) struct Judge<'a> {
    pub(crate) plan: &'a RunPlan,
    pub(crate) chronicle: &'a Chronicle,
}

impl Judge<'_> {
    fn is_early(&self, grant: &Grant, free_us: u64) -> bool {
        let fastest_tick_us = self.plan.node_tick_us.iter().copied().fold(self.plan.tick_us, u64::min);
        let counted_ms = (free_us - grant.asked_us) * self.plan.tick_us / fastest_tick_us / 1_000 + 2;
        counted_ms + self.gained_ms(grant, free_us) < grant.length_ms
    }

    /// Whether wall clocks that jumped may have ended the lock by then.
    pub(super) fn excuses(&self, grant: &Grant, free_us: u64) -> bool {
        self.gained_ms(grant, free_us) > 0 && !self.is_early(grant, free_us)
    }

    fn gained_ms(&self, grant: &Grant, free_us: u64) -> u64 {
        let by_clocks = self.elections(grant, free_us).filter(|election| !self.is_witnessed(grant, election));
        by_clocks.map(|_| self.majority_gains_ms(grant, free_us)).sum()
    }

    fn is_late(&self, grant: &Grant, held_us: u64, returned_us: u64) -> bool {
        let (mut from_us, mut lost_ms) = (grant.answered_us, 2);
        for election in self.elections(grant, returned_us) {
            lost_ms += ELECTION_MS;
            if let Some(until_us) = self.hindered_until_us(grant, election) {
                from_us = from_us.max(until_us).max(election.at_us + SYNC_US);
            } else if !self.is_witnessed(grant, election) {
                let (least, most): (Vec<i64>, Vec<i64>) =
                    self.off_ranges_ms(grant.asked_us.saturating_sub(READING_US), returned_us).unzip();
                let apart_ms =
                    most.iter().max().zip(least.iter().min()).map_or(0, |(most, least)| most.abs_diff(*least));
                lost_ms += apart_ms.min((election.at_us + SYNC_US - grant.asked_us) / 1_000);
            }
        }
        let counted_ms = held_us.saturating_sub(from_us) / 10 / self.plan.slowest_clock_percent();
        counted_ms > grant.length_ms + lost_ms
    }

    fn elections(&self, grant: &Grant, until_us: u64) -> impl Iterator<Item = &Election> {
        let (group, life) = (grant.group, grant.asked_us..=until_us);
        self.chronicle
            .elections
            .iter()
            .filter(move |election| election.group == group && life.contains(&election.at_us))
    }

    fn hindered_until_us(&self, grant: &Grant, election: &Election) -> Option<u64> {
        self.chronicle.hindered_until_us(grant.asked_us.saturating_sub(SYNC_US), election.at_us + SYNC_US)
    }

    /// Whether the new leader reaches a replica that has run since before the lock.
    fn is_witnessed(&self, grant: &Grant, election: &Election) -> bool {
        let is_witness = |&(node, since_us): &(usize, u64)| {
            since_us + SYNC_US / 2 < grant.asked_us
                && !self.chronicle.has_ended(node, election.at_us, election.at_us + SYNC_US)
        };
        election.members.iter().any(is_witness) && self.hindered_until_us(grant, election).is_none()
    }

    fn off_ranges_ms(&self, from_us: u64, until_us: u64) -> impl Iterator<Item = (i64, i64)> {
        (0..self.plan.nodes).map(move |node| self.plan.calendar.off_range_ms(node, from_us, until_us))
    }

    /// The most that the clocks of a majority of any group can have gained.
    fn majority_gains_ms(&self, grant: &Grant, until_us: u64) -> u64 {
        let floor = self.plan.members.as_ref().map_or(usize::MAX, |members| members.floor);
        let voters = self.plan.founders.min(floor).min(self.plan.replication_factor as usize);
        // The log has recorded what the clocks did until shortly before the first trouble.
        let known_us = grant.asked_us.saturating_sub(READING_US);
        let elected_us = self.elections(grant, until_us).map(|election| election.at_us).fold(until_us, u64::min);
        let from_us = self.chronicle.next_trouble_us(known_us).min(elected_us).saturating_sub(SYNC_US).max(known_us);
        let (mut least, mut most): (Vec<i64>, Vec<i64>) = self.off_ranges_ms(from_us, until_us).unzip();
        least.sort_unstable();
        most.sort_unstable();
        (most[most.len() - 1 - voters / 2] - least[voters / 2]).max(0).unsigned_abs()
    }
}
