//! The threads that ask the shards, each over one connection that stays open, and how often they ask.
//!
//! | request | when |
//! |---|---|
//! | the topology, as a sign of life | every 100 ms |
//! | the status | every 500 ms; less often if it is large |
//! | the times of entries | once a second; more often if the shard would forget one |
//!
//! A large answer delays the load's requests on that shard. Ten such answers a second would delay 1% of the requests of
//! a closed loop, and thus set its p99. A read is not used as the liveness probe, because it makes a leader wake up for
//! every request for a while.
//!
//! Invariant: every wait for a shard has a time limit, and a thread ends when its handle is dropped.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender, SyncSender};
use std::thread;
use std::time::Duration;

use ringraft_client::blocking::ShardConnection;
use ringraft_load::clock::{Clock, MonotonicClock};
use ringraft_net::limits::ENTRY_TIMES_MAX;
use ringraft_net::status_report::ShardReport;
use ringraft_net::tls::Tls;
use ringraft_net::wire::{AdminReply, AdminRequest, EntryTimes, Topology, Welcome};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// How long a shard may take to answer.
pub(super) const TIMEOUT: Duration = Duration::from_secs(2);

/// How often a thread probes its shard for liveness, and checks which other requests are due.
const STEP_NS: u64 = 100_000_000;
/// The pause after a failed attempt to connect.
const RETRY: Duration = Duration::from_millis(50);
const STATUS_EVERY_NS: u64 = 500_000_000;
/// The minimum pause after a status, per byte of its size. This limits statuses to 250 kB per second, because a shard
/// serves no request while it writes one.
const STATUS_NS_PER_BYTE: u64 = 4_000;
/// The longest pause between two requests for the timestamps of log entries.
const TIMES_EVERY_NS: u64 = 1_000_000_000;
/// The rate of log entries is measured over this many consecutive entries, since fewer may be a burst.
const RATE_ENTRIES: usize = 512;

/// What a thread has received. Times are nanoseconds of the run's clock.
pub(super) enum Received {
    Topology {
        at_ns: u64,
        topology: Topology,
    },
    /// The node has answered something.
    Answer {
        node: u64,
        shard: u16,
        asked_ns: u64,
        at_ns: u64,
    },
    Status {
        at_ns: u64,
        status: Box<ShardReport>,
    },
    /// The entries that are new or have changed.
    Times {
        node: u64,
        shard: u16,
        at_ns: u64,
        entries: Vec<EntryTimes>,
    },
}

/// A shard, and where it listens.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ShardAddress {
    pub(super) node: u64,
    pub(super) shard: u16,
    pub(super) address: String,
}

/// What all threads have in common.
#[derive(Clone)]
pub(super) struct ShardPoller {
    pub(super) tls: Tls,
    pub(super) clock: MonotonicClock,
    pub(super) received: SyncSender<Received>,
}

impl ShardPoller {
    /// Starts a thread that connects to an address until it has got the topology.
    pub(super) fn find_cluster(&self, address: String) -> Sender<()> {
        self.spawn(move |poller, handle| {
            while poller.open(&address).is_err() && handle.recv_timeout(RETRY) == Err(RecvTimeoutError::Timeout) {}
        })
    }

    /// Starts a thread that keeps asking a shard. A message to its handle makes it ask everything once more and end.
    pub(super) fn ask_shard(&self, target: ShardAddress) -> Sender<()> {
        self.spawn(move |poller, handle| {
            let (pace, times) = (Pace::default(), Vec::new());
            let mut shard = PolledShard { poller, target, link: None, asked_ns: None, pace, times };
            let mut is_last = false;
            loop {
                let step = shard.step(is_last);
                if is_last {
                    return;
                }
                // Steps begin at multiples of their length, so that the time of an answer does not shift the next.
                let rest = Duration::from_nanos(STEP_NS - shard.poller.clock.now() % STEP_NS);
                match handle.recv_timeout(if step.is_ok() { rest } else { RETRY }) {
                    Ok(()) => is_last = true,
                    Err(RecvTimeoutError::Timeout) => {}
                    Err(RecvTimeoutError::Disconnected) => return,
                }
            }
        })
    }

    fn spawn(&self, work: impl FnOnce(Self, Receiver<()>) + Send + 'static) -> Sender<()> {
        let (poller, (handle, receiver)) = (self.clone(), mpsc::channel());
        // If the thread cannot start, the run continues without its news.
        let _ = thread::Builder::new().name(String::from("watch")).spawn(move || work(poller, receiver));
        handle
    }

    /// Connects, and passes on the topology of the greeting.
    fn open(&self, address: &str) -> Result<(ShardConnection, Welcome)> {
        let (connection, welcome) = ShardConnection::open(address, &self.tls, TIMEOUT)?;
        self.send(Received::Topology { at_ns: self.clock.now(), topology: welcome.topology.clone() });
        Ok((connection, welcome))
    }

    fn send(&self, received: Received) {
        // Nobody listens after the end of the watch.
        let _ = self.received.send(received);
    }
}

struct PolledShard {
    poller: ShardPoller,
    target: ShardAddress,
    /// The connection, and the epoch of the topology that it was greeted with.
    link: Option<(ShardConnection, u64)>,
    /// When the oldest unanswered request was sent. Failed attempts do not reset it.
    asked_ns: Option<u64>,
    pace: Pace,
    /// The entry timestamps in the shard's last answer.
    times: Vec<EntryTimes>,
}

impl PolledShard {
    /// Asks what is due. After an error the next step connects again.
    fn step(&mut self, is_last: bool) -> Result<()> {
        let (node, now_ns) = (self.target.node, self.poller.clock.now());
        let step_ns = now_ns - now_ns % STEP_NS;
        self.asked_ns.get_or_insert(now_ns);
        let (mut connection, epoch) = match self.link.take() {
            Some(link) => link,
            None => {
                let (connection, welcome) = self.poller.open(&self.target.address)?;
                if welcome.node != node {
                    return Err("another node has this address now".into());
                }
                (connection, welcome.topology.epoch)
            }
        };
        let mut is_outdated = false;
        // A node that refuses this user is not probed, but still counts as answering, so that it is not reported as
        // silent.
        if !self.pace.is_refused {
            connection.administrate(&AdminRequest::Topology)?;
        }
        self.answered();
        if !self.pace.is_refused && (is_last || step_ns >= self.pace.times_due_ns) {
            if let AdminReply::Times { entries, .. } = connection.administrate(&AdminRequest::Times)? {
                self.take_times(entries, step_ns);
            }
            self.answered();
        }
        if !self.pace.is_refused && (is_last || step_ns >= self.pace.status_due_ns) {
            let text = connection.status()?;
            self.answered();
            is_outdated = self.take_status(&text, step_ns).is_some_and(|newest| newest > epoch);
        }
        self.asked_ns = None;
        // If the topology is outdated, the thread of shard 0 reconnects, because the handshake brings the new topology.
        self.link = (!is_outdated || self.target.shard != 0).then_some((connection, epoch));
        Ok(())
    }

    fn answered(&mut self) {
        let at_ns = self.poller.clock.now();
        let asked_ns = self.asked_ns.replace(at_ns).unwrap_or(at_ns);
        self.poller.send(Received::Answer { node: self.target.node, shard: self.target.shard, asked_ns, at_ns });
    }

    /// Passes a status on, and returns the epoch of its topology.
    fn take_status(&mut self, text: &str, step_ns: u64) -> Option<u64> {
        let at_ns = self.poller.clock.now();
        let Ok(status) = ShardReport::parse(text).map(Box::new) else {
            // The user lacks the permission that all three requests need. Stop asking, or the node's audit log would
            // fill up.
            self.pace.is_refused = true;
            return None;
        };
        self.pace.status_seen(step_ns, text.len() as u64);
        let epoch = status.topology_epoch;
        self.poller.send(Received::Status { at_ns, status });
        Some(epoch)
    }

    fn take_times(&mut self, times: Vec<EntryTimes>, step_ns: u64) {
        let entries = changed(&self.times, &times);
        // The first answer holds entries from before the watch, so it does not count for the rate.
        self.pace.times_seen(step_ns, if self.pace.times_pause_ns == 0 { &[] } else { &entries });
        self.times = times;
        if !entries.is_empty() {
            let ShardAddress { node, shard, .. } = self.target;
            self.poller.send(Received::Times { node, shard, at_ns: self.poller.clock.now(), entries });
        }
    }
}

/// The entries that are new or changed since the previous answer. Both lists are in the order of the shard's log.
fn changed(before: &[EntryTimes], now: &[EntryTimes]) -> Vec<EntryTimes> {
    let name = |entry: &EntryTimes| (entry.group, entry.index, entry.begun_us);
    let mut common = before.iter().skip_while(|entry| Some(name(entry)) != now.first().map(name));
    now.iter().filter(|entry| common.next() != Some(entry)).copied().collect()
}

/// Decides when a shard is asked.
#[derive(Default)]
struct Pace {
    /// Whether the shard has refused a status request. It then gets no further requests.
    is_refused: bool,
    status_due_ns: u64,
    times_due_ns: u64,
    times_pause_ns: u64,
    /// The most entries per second so far. A load that has stalled comes back at this rate.
    rate_max: u64,
}

impl Pace {
    fn status_seen(&mut self, now_ns: u64, bytes: u64) {
        self.status_due_ns = now_ns + STATUS_EVERY_NS.max(bytes * STATUS_NS_PER_BYTE);
    }

    /// Schedules the next request for timestamps: for when, at the highest rate so far, half of the shard's buffer of
    /// timestamps has been overwritten. The pause grows at most fourfold each time, because the first answers show
    /// little of a load that begins with the watch.
    fn times_seen(&mut self, now_ns: u64, entries: &[EntryTimes]) {
        for row in entries.chunks_exact(RATE_ENTRIES) {
            let took_us = row[RATE_ENTRIES - 1].begun_us.saturating_sub(row[0].begun_us);
            self.rate_max = self.rate_max.max(RATE_ENTRIES as u64 * 1_000_000 / took_us.max(1));
        }
        let half_ns = ENTRY_TIMES_MAX as u64 / 2 * 1_000_000_000 / self.rate_max.max(1);
        self.times_pause_ns = (half_ns - half_ns % STEP_NS).min(4 * self.times_pause_ns).clamp(STEP_NS, TIMES_EVERY_NS);
        self.times_due_ns = now_ns + self.times_pause_ns;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(index: u64, applied_us: u64) -> EntryTimes {
        EntryTimes { group: 0, index, begun_us: 1, submitted_us: 2, durable_us: 3, applied_us, decided_by: 0 }
    }

    /// Follows a shard for 10 s. Returns how many entries were new in each answer.
    fn followed(per_second_at: impl Fn(u64) -> u64) -> Vec<usize> {
        let (mut pace, mut new, mut counts) = (Pace::default(), Vec::new(), Vec::new());
        for now_ns in (0..100).map(|step| step * STEP_NS) {
            if now_ns >= pace.times_due_ns {
                pace.times_seen(now_ns, &new);
                counts.push(std::mem::take(&mut new).len());
            }
            let count = per_second_at(now_ns) * STEP_NS / 1_000_000_000;
            let begun_us = |nth| (now_ns + nth * STEP_NS / count) / 1_000;
            new.extend((0..count).map(|nth| EntryTimes { begun_us: begun_us(nth), ..entry(nth, 9) }));
        }
        counts
    }

    #[test]
    fn times_are_asked_for_before_an_entry_is_forgotten_even_if_a_load_stalls_and_doubles() {
        for (per_second, stalled_ms) in (1_000..=20_000).step_by(500).flat_map(|rate| [(rate, 0), (rate, 1_500)]) {
            let factor = |now_ms| if now_ms < 3_000 { 1 } else { 2 * u64::from(now_ms >= 3_000 + stalled_ms) };
            let counts = followed(|now_ns| per_second * factor(now_ns / 1_000_000));
            assert!(counts.iter().all(|count| *count <= ENTRY_TIMES_MAX), "{counts:?} at {per_second} per second");
        }
    }

    #[test]
    fn few_entries_and_large_answers_mean_few_requests() {
        assert_eq!([0, 500, 2_000].map(|per_second| followed(|_| per_second).len()), [12; 3]);
        let mut pace = Pace::default();
        pace.status_seen(0, 500_000);
        assert_eq!(pace.status_due_ns, 2_000_000_000);
    }

    #[test]
    fn only_new_and_changed_entries_are_passed_on() {
        let before = [entry(1, 9), entry(2, 9), entry(3, 0)];
        assert_eq!(changed(&before, &before), []);
        assert_eq!(changed(&before, &[entry(2, 9), entry(3, 9), entry(4, 0)]), [entry(3, 9), entry(4, 0)]);
        assert_eq!(changed(&before, &[entry(7, 9)]), [entry(7, 9)]);
        assert_eq!(changed(&[], &before), before);
    }
}
