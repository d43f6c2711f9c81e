//! The single queue of all future events.
//!
//! Invariants: events come out ordered by (time, order of scheduling). Virtual time never goes back. An event scheduled
//! for the past happens now.
//! The queue does not interpret events.

use std::cmp::Ordering;
use std::collections::BinaryHeap;

use ringraft_engine::server::SenderId;

use crate::nemesis::{FaultAction, Undo};
use crate::network::{LinkId, Side};

/// Something that happens at a moment.
#[derive(Clone, Debug)]
pub(crate) enum Event {
    /// A node's clock ticks for one shard.
    Tick { node: usize, incarnation: u32, shard: usize },
    /// A shard's turn task runs.
    Turn { node: usize, incarnation: u32, shard: usize },
    /// A shard asked for a turn at this time of its node's clock.
    Alarm { node: usize, incarnation: u32, shard: usize, alarm_us: u64 },
    /// A disk operation completes. The disk outlives the process, so this event has no incarnation.
    DiskDone { node: usize, shard: usize, operation: u64 },
    /// A shard of a process has read its log.
    Opened { node: usize, incarnation: u32, shard: usize },
    /// A process that starts does the maintenance that comes before its shards open.
    Maintain { node: usize, incarnation: u32 },
    /// The process starts.
    Start { node: usize, attempt: u32 },
    /// A paused process resumes.
    Resume { node: usize, incarnation: u32 },
    /// The front of a stream is due.
    Arrive { link: LinkId, side: Side },
    /// A whole frame between peers arrives outside of any connection (the datagram hazard).
    Frame { to: usize, shard: usize, datagram: u64 },
    /// A sender takes its next steps.
    Link { node: usize, incarnation: u32, shard: usize, sender: SenderId },
    /// A new connection's handshake is polled again.
    Greet { node: usize, incarnation: u32, shard: usize, link: LinkId },
    /// The timeout for connecting and for the handshake expires.
    LinkTimeout { node: usize, incarnation: u32, shard: usize, link: LinkId },
    /// The time for sending a client connection's last replies expires.
    Close { node: usize, incarnation: u32, shard: usize, link: LinkId },
    /// A node's housekeeping thread checks whether it has something to write.
    Housekeeping { node: usize, incarnation: u32, round: u32 },
    /// The housekeeping thread's write completes.
    Kept { node: usize, incarnation: u32 },
    /// A client's timer.
    ClientTick { client: usize, generation: u32 },
    /// A client generates a request.
    ClientAsk { client: usize, generation: u32 },
    /// The nemesis draws its next action.
    Nemesis,
    /// The operator checks for work.
    Operator,
    /// The administrator of users and permissions takes a step.
    Users,
    /// The prober looks at its probes, and begins the next ones.
    Probes,
    /// The tenant puts or deletes a value.
    Tenant,
    /// The watchers and lockers look at their timers.
    Watchers,
    /// The Redis client begins another pipeline.
    Pipelines,
    /// The client of scripts begins another call.
    Scripts,
    /// A pause or a timeout of the backups ends.
    Backups { timer: u64 },
    /// An action of a scenario.
    Act(FaultAction),
    /// The end of a fault.
    Undo { undo: Undo, epoch: u32 },
    /// The periodic comparison of all replicas.
    Check,
}

#[derive(Debug)]
struct Scheduled {
    at_us: u64,
    order: u64,
    event: Event,
}

impl PartialEq for Scheduled {
    fn eq(&self, other: &Self) -> bool {
        self.order == other.order
    }
}

impl Eq for Scheduled {}

impl PartialOrd for Scheduled {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Scheduled {
    /// Reversed, so that the max-heap returns the earliest event first.
    fn cmp(&self, other: &Self) -> Ordering {
        (other.at_us, other.order).cmp(&(self.at_us, self.order))
    }
}

/// The queue and the time.
#[derive(Debug, Default)]
pub(crate) struct EventQueue {
    now_us: u64,
    order: u64,
    heap: BinaryHeap<Scheduled>,
}

impl EventQueue {
    /// The current virtual time.
    pub(crate) fn now_us(&self) -> u64 {
        self.now_us
    }

    /// Schedules `event` for `at_us`, or for now if that is in the past.
    pub(crate) fn at(&mut self, at_us: u64, event: Event) {
        self.order += 1;
        self.heap.push(Scheduled { at_us: at_us.max(self.now_us), order: self.order, event });
    }

    /// Schedules `event` after a delay.
    pub(crate) fn after(&mut self, delay_us: u64, event: Event) {
        self.at(self.now_us.saturating_add(delay_us), event);
    }

    /// The next event, if it is due before `until_us`; time moves to it.
    pub(crate) fn next_before(&mut self, until_us: u64) -> Option<Event> {
        if self.heap.peek()?.at_us >= until_us {
            return None;
        }
        let next = self.heap.pop()?;
        self.now_us = next.at_us;
        Some(next.event)
    }

    /// Advances the clock: no further event happens before `at_us`.
    pub(crate) fn advance_to(&mut self, at_us: u64) {
        self.now_us = self.now_us.max(at_us);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_come_by_time_and_then_in_the_order_they_were_scheduled() {
        let mut events = EventQueue::default();
        for (at_us, client) in [(30, 0), (10, 1), (30, 2), (20, 3), (10, 4)] {
            events.at(at_us, Event::ClientAsk { client, generation: 0 });
        }
        let mut seen = Vec::new();
        while let Some(event) = events.next_before(31) {
            let Event::ClientAsk { client, .. } = event else { panic!("only these") };
            seen.push((events.now_us(), client));
            if client == 4 {
                events.at(5, Event::ClientAsk { client: 9, generation: 0 });
            }
        }
        assert_eq!(seen, [(10, 1), (10, 4), (10, 9), (20, 3), (30, 0), (30, 2)]);
    }
}
