//! The latest slow requests of a shard.
//!
//! One request that runs long makes hundreds of others wait. So the two causes have a list each, and the victims cannot
//! push the culprit out.

use std::collections::VecDeque;

use ringraft_net::traffic::{SlowCause, SlowRequest};

use super::request::{MayRead, TrafficRequest};

/// A request *ran long* if it took this much CPU time, in which its shard served nobody else.
pub(super) const RAN_LONG_US: u64 = 1_000;
/// Any other request is slow if it takes this long in all.
const SLOW_US: u64 = 10_000;
/// The most requests that are kept for each cause.
const KEPT_MAX: usize = 64;

#[derive(Clone, Debug)]
struct Entry {
    id: u64,
    at_us: u64,
    ran_us: u64,
    waited_us: u64,
    request: TrafficRequest,
}

/// The slow requests, the oldest first.
#[derive(Clone, Debug)]
pub(crate) struct SlowLog {
    ran_long: VecDeque<Entry>,
    waited: VecDeque<Entry>,
    next_id: u64,
}

impl Default for SlowLog {
    fn default() -> Self {
        Self { ran_long: VecDeque::with_capacity(KEPT_MAX), waited: VecDeque::with_capacity(KEPT_MAX), next_id: 0 }
    }
}

impl SlowLog {
    /// Keeps an answered request, if it was slow.
    pub(super) fn note(&mut self, request: &TrafficRequest, ran_us: u64, waited_us: u64, now_us: u64) {
        let entries = if ran_us >= RAN_LONG_US {
            &mut self.ran_long
        } else if ran_us + waited_us >= SLOW_US {
            &mut self.waited
        } else {
            return;
        };

        if entries.len() == KEPT_MAX {
            entries.pop_front();
        }
        entries.push_back(Entry { id: self.next_id, at_us: now_us, ran_us, waited_us, request: request.clone() });
        self.next_id += 1;
    }

    pub(crate) fn clear(&mut self) {
        self.ran_long.clear();
        self.waited.clear();
    }

    /// All requests, the newest first.
    pub(crate) fn report(&self, may_read: MayRead<'_>, now_us: u64) -> Vec<SlowRequest> {
        let mut all = Vec::new();
        for (cause, entries) in [(SlowCause::RanLong, &self.ran_long), (SlowCause::Waited, &self.waited)] {
            all.extend(entries.iter().map(|Entry { id, at_us, ran_us, waited_us, request }| SlowRequest {
                id: *id,
                age_ms: now_us.saturating_sub(*at_us) / 1_000,
                cause,
                ran_us: *ran_us,
                waited_us: *waited_us,
                command: request.command.to_owned(),
                key: request.key.shown(may_read),
                client: request.sender.client_name(),
                port: request.sender.origin.port,
            }));
        }

        all.sort_by_key(|request| std::cmp::Reverse(request.id));
        all
    }
}
