//! Timers: checks all deadlines, backoffs and timeouts in one pass.
//!
//! `timer_us` is a lower bound on the next time anything is due; setting a deadline lowers it. An earlier tick does
//! nothing. A later tick scans everything and recomputes the bound. Timeouts are much longer than response times, so a
//! scan happens about once per timeout, not once per request.
//!
//! Invariant: a tick handles everything that is due, except work that the tick itself created.
//!
//! The caller supplies the time.

use super::{
    Core,
    connection::ConnectionState,
    slab::{RequestKind, SlotLocation},
};
use crate::ClientError;

/// Ticks do their work at most this often.
const TICK_US_MIN: u64 = 1_000;
/// A request above this size counts as long: on a slow link, sending it may take longer than the stall timeout.
pub(super) const LONG_REQUEST_BYTES: usize = 64 << 10;
/// The stall timeout for long requests doubles after each stall, at most this many times.
const LONG_STALLS_MAX: u32 = 8;

impl Core {
    /// Handles all timers that are due at `now_us`.
    pub fn tick(&mut self, now_us: u64) {
        if now_us < self.timer_us {
            return;
        }
        self.timer_us = u64::MAX;
        self.tick_connections(now_us);
        self.tick_requests(now_us);
        self.pump_all(now_us);
        self.tick_overdue(now_us);
        self.tick_cluster(now_us);
        self.timer_us = self.timer_us.max(now_us + TICK_US_MIN);
    }

    fn tick_connections(&mut self, now_us: u64) {
        for connection_index in 0..self.connections.len() as u32 {
            let connection = &self.connections[connection_index as usize];
            let (due_us, problem) = match connection.state {
                ConnectionState::Free => continue,
                ConnectionState::Connecting => {
                    (connection.last_activity_us + self.times.connect_us, "it did not connect in time")
                }
                ConnectionState::Greeting => {
                    (connection.last_activity_us + self.times.connect_us, "it did not answer Hello in time")
                }
                ConnectionState::Ready => {
                    let Some(oldest) = connection.sent.front() else { continue };
                    let oldest = self.slab.get(oldest);
                    let is_long = oldest.frame.len() > LONG_REQUEST_BYTES;
                    let timeout_us = self.times.stall_us << if is_long { self.long_stalls } else { 0 };
                    let due_us = connection.last_activity_us.max(oldest.sent_us) + timeout_us;
                    self.long_stalls = (self.long_stalls + u32::from(is_long && now_us >= due_us)).min(LONG_STALLS_MAX);
                    (due_us, "it did not answer in time")
                }
            };
            if now_us >= due_us {
                self.give_up(connection_index, problem, now_us);
            } else {
                self.note_timer(due_us);
            }
        }
    }

    fn tick_requests(&mut self, now_us: u64) {
        for index in 0..self.slab.len() as u32 {
            let slot = self.slab.get(index);
            let location = slot.location;
            if matches!(location, SlotLocation::Free | SlotLocation::Abandoned { .. }) {
                continue;
            }
            if now_us < slot.deadline_us {
                let deadline_us = slot.deadline_us;
                self.note_timer(deadline_us);
                continue;
            }
            let sent = matches!(location, SlotLocation::Sent { .. });
            let outcome_unknown = slot.kind == RequestKind::Write && (slot.maybe_applied || sent);
            let no_space = slot.no_space.as_ref().filter(|_| !outcome_unknown).map(|no_space| no_space.error.clone());
            if let SlotLocation::Sent { connection } = location {
                // Keep the slot until the reply arrives or the connection closes, so that no other request gets the
                // reply.
                self.slab.get_mut(index).location = SlotLocation::Abandoned { connection };
            } else {
                self.unlist(index);
            }
            self.fail(index, no_space.unwrap_or(ClientError::DeadlineExceeded { outcome_unknown }));
        }
    }

    fn tick_cluster(&mut self, now_us: u64) {
        if self.bootstrap.wanted {
            self.refresh_topology(now_us);
        }
        for endpoint in &self.routing.endpoints {
            if endpoint.attempts > 0 && endpoint.retry_at_us > now_us {
                self.timer_us = self.timer_us.min(endpoint.retry_at_us);
            }
        }
    }
}
