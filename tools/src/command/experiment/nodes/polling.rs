//! The threads that ask the shards, each over one connection that stays open, and how often they ask.
//!
//! | request | when |
//! |---|---|
//! | the status | every 100 ms; less often if it is large |
//! | the times of entries | before the shard forgets one, and at least once a second |
//!
//! The answers are also the signs of life. A read would not do: it makes a leader wake up for every request for a while.
//!
//! Invariant: every wait for a shard has a time limit, and a thread ends when its handle is dropped.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender, SyncSender};
use std::thread;
use std::time::Duration;

use anyhow::{Result, ensure};
use ringraft_bench::clock::{Clock, MonotonicClock};
use ringraft_client::blocking::ShardConnection;
use ringraft_net::limits::ENTRY_TIMES_MAX;
use ringraft_net::tls::Tls;
use ringraft_net::wire::{AdminReply, AdminRequest, EntryTimes, Topology, Welcome};
use ringraft_tools::admin::PATIENCE;

use super::status::PolledStatus;

/// How often a thread looks what is due.
const STEP_NS: u64 = 25_000_000;
/// The pause after a failed attempt to connect.
const RETRY: Duration = Duration::from_millis(50);
const STATUS_EVERY_NS: u64 = 100_000_000;
/// The pause for each byte of a status. It allows 250 kB per second: a shard serves no request while it writes them.
const STATUS_NS_PER_BYTE: u64 = 4_000;
const TIMES_EVERY_NS: u64 = 1_000_000_000;
/// The time between entries at the highest rate that is followed without a gap: 20,000 per second.
const ENTRY_NS: u64 = 50_000;
/// The times are due at this many new entries. The rest leaves time to ask, and for open entries to be finished.
const UNSEEN_MAX: u64 = ENTRY_TIMES_MAX as u64 * 2 / 3;

/// What a thread has received. Times are nanoseconds of the run's clock.
pub(super) enum Received {
    Topology {
        at_ns: u64,
        topology: Topology,
    },
    /// The node has answered something.
    Answer {
        node: u64,
        asked_ns: u64,
        at_ns: u64,
    },
    Status {
        at_ns: u64,
        status: PolledStatus,
    },
    /// The entries that are new or have changed.
    Times {
        node: u64,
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
    pub(super) fn ask_shard(&self, place: ShardAddress) -> Sender<()> {
        self.spawn(move |poller, handle| {
            let (pace, times) = (Pace::default(), Vec::new());
            let mut shard = PolledShard { poller, place, link: None, asked_ns: None, pace, times };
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
        // Without this thread the run goes on, with less news.
        let _ = thread::Builder::new().name(String::from("watch")).spawn(move || work(poller, receiver));
        handle
    }

    /// Connects, and passes on the topology of the greeting.
    fn open(&self, address: &str) -> Result<(ShardConnection, Welcome)> {
        let (connection, welcome) = ShardConnection::open(address, &self.tls, PATIENCE)?;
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
    place: ShardAddress,
    /// The connection, and the epoch of the topology that it was greeted with.
    link: Option<(ShardConnection, u64)>,
    /// Since when the shard owes an answer, also over attempts that failed.
    asked_ns: Option<u64>,
    pace: Pace,
    /// The last answer about times.
    times: Vec<EntryTimes>,
}

impl PolledShard {
    /// Asks what is due. After an error the next step connects again.
    fn step(&mut self, is_last: bool) -> Result<()> {
        let (node, now_ns) = (self.place.node, self.poller.clock.now());
        let step_ns = now_ns - now_ns % STEP_NS;
        self.asked_ns.get_or_insert(now_ns);
        let (mut connection, epoch) = match self.link.take() {
            Some(link) => link,
            None => {
                let (connection, welcome) = self.poller.open(&self.place.address)?;
                ensure!(welcome.node == node, "another node has this address now");
                (connection, welcome.topology.epoch)
            }
        };
        let asks_times = !self.pace.is_refused && (is_last || self.pace.are_times_due(step_ns));
        let asks_status = !self.pace.is_refused && (is_last || step_ns >= self.pace.status_due_ns);
        let mut is_outdated = false;
        if asks_times {
            if let AdminReply::Times { entries, .. } = connection.administrate(&AdminRequest::Times)? {
                self.take_times(entries);
            }
            self.pace.times_asked(step_ns);
            self.answered();
        }
        if asks_status {
            let text = connection.status()?;
            self.answered();
            is_outdated = self.take_status(&text, step_ns).is_some_and(|newest| newest > epoch);
        }
        // A node that is asked nothing is not silent.
        if self.pace.is_refused {
            self.answered();
        }
        self.asked_ns = None;
        // The greeting of a new connection brings the new topology.
        self.link = (!is_outdated || self.place.shard != 0).then_some((connection, epoch));
        Ok(())
    }

    fn answered(&mut self) {
        let at_ns = self.poller.clock.now();
        let asked_ns = self.asked_ns.replace(at_ns).unwrap_or(at_ns);
        self.poller.send(Received::Answer { node: self.place.node, asked_ns, at_ns });
    }

    /// Passes a status on, and returns the epoch of its topology.
    fn take_status(&mut self, text: &str, step_ns: u64) -> Option<u64> {
        let at_ns = self.poller.clock.now();
        let Ok(status) = serde_json::from_str::<PolledStatus>(text) else {
            // The user lacks the right, which the times need too. Asking again would fill the node's audit log.
            self.pace.is_refused = true;
            return None;
        };
        let entries = status.groups.iter().fold(0, |sum: u64, replica| sum.saturating_add(replica.last_index));
        self.pace.status_seen(step_ns, text.len() as u64, entries);
        let epoch = status.topology_epoch;
        self.poller.send(Received::Status { at_ns, status });
        Some(epoch)
    }

    fn take_times(&mut self, times: Vec<EntryTimes>) {
        let entries = changed(&self.times, &times);
        self.times = times;
        if !entries.is_empty() {
            self.poller.send(Received::Times { node: self.place.node, entries });
        }
    }
}

/// The entries of an answer that the one before did not have like this. Both are in the order of the shard's log.
fn changed(before: &[EntryTimes], now: &[EntryTimes]) -> Vec<EntryTimes> {
    let name = |entry: &EntryTimes| (entry.group, entry.index, entry.begun_us);
    let mut common = before.iter().skip_while(|entry| Some(name(entry)) != now.first().map(name));
    now.iter().filter(|entry| common.next() != Some(entry)).copied().collect()
}

/// Decides when a shard is asked.
#[derive(Default)]
struct Pace {
    is_refused: bool,
    status_due_ns: u64,
    times_due_ns: u64,
    /// The sum of the last indexes of the shard's replicas, in the last status.
    entries: u64,
    /// At most this many entries began between the last request for times and `counted_ns`.
    unseen: u64,
    counted_ns: u64,
}

impl Pace {
    /// What no status has counted yet may have come at the highest rate.
    fn unseen_at(&self, now_ns: u64) -> u64 {
        self.unseen + now_ns.saturating_sub(self.counted_ns) / ENTRY_NS
    }

    fn are_times_due(&self, now_ns: u64) -> bool {
        now_ns >= self.times_due_ns || self.unseen_at(now_ns) >= UNSEEN_MAX
    }

    fn times_asked(&mut self, now_ns: u64) {
        (self.unseen, self.counted_ns, self.times_due_ns) = (0, now_ns, now_ns + TIMES_EVERY_NS);
    }

    fn status_seen(&mut self, now_ns: u64, bytes: u64, entries: u64) {
        let added = entries.saturating_sub(std::mem::replace(&mut self.entries, entries));
        self.unseen = self.unseen.saturating_add(added).min(self.unseen_at(now_ns));
        self.counted_ns = now_ns;
        self.status_due_ns = now_ns + STATUS_EVERY_NS.max(bytes * STATUS_NS_PER_BYTE);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Follows a shard for 10 s whose entries begin after 2.5 s. Returns how often the status and the times were asked
    /// for, and the most entries between two requests for times.
    fn followed(per_second: u64, status_bytes: u64) -> (u64, u64, u64) {
        let (mut pace, mut seen) = (Pace::default(), 0);
        let (mut statuses, mut times, mut most) = (0, 0, 0);
        for now_ns in (0..400).map(|step| step * STEP_NS) {
            let entries = now_ns.saturating_sub(2_500_000_000) * per_second / 1_000_000_000;
            if pace.are_times_due(now_ns) {
                pace.times_asked(now_ns);
                (times, most, seen) = (times + 1, most.max(entries - seen), entries);
            }
            if now_ns >= pace.status_due_ns {
                pace.status_seen(now_ns, status_bytes, entries);
                statuses += 1;
            }
        }
        (statuses, times, most)
    }

    #[test]
    fn times_are_asked_for_before_an_entry_is_forgotten() {
        for (per_second, bytes) in [3_000, 9_000, 14_000, 20_000].into_iter().flat_map(|r| [(r, 2_000), (r, 500_000)]) {
            let (.., most) = followed(per_second, bytes);
            assert!(most <= UNSEEN_MAX + STEP_NS / ENTRY_NS, "{most} at {per_second} per second, {bytes} bytes");
        }
    }

    #[test]
    fn few_entries_and_large_answers_mean_few_requests() {
        assert_eq!(followed(500, 2_000), (100, 10, 500));
        assert_eq!(followed(500, 500_000).0, 5);
    }

    #[test]
    fn only_new_and_changed_entries_are_passed_on() {
        let entry = |index, applied_us| EntryTimes {
            group: 0,
            index,
            begun_us: 1,
            submitted_us: 2,
            durable_us: 3,
            applied_us,
            decided_by: 0,
        };
        let before = [entry(1, 9), entry(2, 9), entry(3, 0)];
        assert_eq!(changed(&before, &before), []);
        assert_eq!(changed(&before, &[entry(2, 9), entry(3, 9), entry(4, 0)]), [entry(3, 9), entry(4, 0)]);
        assert_eq!(changed(&before, &[entry(7, 9)]), [entry(7, 9)]);
        assert_eq!(changed(&[], &before), before);
    }
}
