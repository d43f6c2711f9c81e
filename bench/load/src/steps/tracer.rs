//! Joins writes with the nodes' timestamps of their log entries.
//!
//! A leader's clock may have any offset from the generator's. An entry begins after its writes were sent, and is
//! applied before their answers arrive, which bounds the offset from both sides. The offset of this machine's clock is
//! used if it lies between the bounds, and otherwise their midpoint. The error is at most half of the fastest round
//! trip.

use std::collections::{BTreeMap, HashMap, VecDeque};

use ringraft_net::wire::EntryTimes;

use super::breakdown::WriteStep;
use super::sums::{StepSums, StepTime};

/// How long a write waits for its entry's timestamps before it is traced. The nodes are polled at least once a second.
const NEWS_NS: u64 = 2_000_000_000;
/// Timestamps are kept for this time at least, and twice as long at most.
const KEPT_NS: u64 = 2 * NEWS_NS;
/// Writes are grouped as equally slow if their latencies agree in this many leading bits.
const LATENCY_BITS: u32 = 6;

/// One acknowledged write. Times are nanoseconds of the run's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AcknowledgedWrite {
    /// When it was meant to start.
    pub intended_ns: u64,
    /// When it was sent.
    pub sent_ns: u64,
    /// When its answer arrived.
    pub ended_ns: u64,
    /// Group and index of its log entry.
    pub entry: (u32, u64),
}

/// The timestamps of log entries, by group and index.
#[derive(Debug, Default)]
pub(super) struct EntryBook {
    /// Each entry's timestamps at its leader, with the leader's id.
    led: HashMap<(u32, u64), (u64, EntryTimes)>,
    /// The entries' timestamps at followers, by the follower's id and the entry.
    followed: HashMap<(u64, (u32, u64)), EntryTimes>,
}

/// An entry at its leader, and at the follower that completed its majority.
#[derive(Clone, Copy, Debug)]
pub(super) struct EntryPath {
    leader: u64,
    led: EntryTimes,
    followed: Option<EntryTimes>,
}

impl EntryBook {
    pub(super) fn add(&mut self, node: u64, entries: &[EntryTimes]) {
        // The steps of an entry that its leader applied behind a backlog are not known.
        for entry in entries.iter().filter(|entry| entry.decided_by != node) {
            // An entry that followers committed may not be durable on its leader's disk yet.
            if entry.applied_us > 0 && (entry.submitted_us > 0 || entry.decided_by != 0) {
                self.led.insert((entry.group, entry.index), (node, *entry));
            } else if entry.durable_us > 0 {
                self.followed.insert((node, (entry.group, entry.index)), *entry);
            }
        }
    }
}

/// Looks an entry up in the first book that has it.
pub(super) fn path_of(books: &[EntryBook], entry: (u32, u64)) -> Option<EntryPath> {
    let (leader, led) = *books.iter().find_map(|book| book.led.get(&entry))?;
    let followed = books.iter().find_map(|book| book.followed.get(&(led.decided_by, entry)).copied());
    Some(EntryPath { leader, led, followed })
}

/// Converts a node's microseconds, capped so that sums of a few such times cannot overflow.
fn nanoseconds(us: u64) -> i64 {
    i64::try_from(us).unwrap_or(i64::MAX).min(i64::MAX / 8_000) * 1_000
}

impl EntryPath {
    /// Puts the steps of a write into `steps`. `offset_ns` is the leader's time when the run's clock began.
    pub(super) fn steps(&self, write: &AcknowledgedWrite, offset_ns: i64, steps: &mut Vec<StepTime>) {
        let Self { leader, led, followed } = *self;
        let between = |from_us: u64, to_us: u64| nanoseconds(to_us) - nanoseconds(from_us);
        let disk = |node, times: EntryTimes| {
            [
                (WriteStep::BusyDisk, Some(node), between(times.begun_us, times.submitted_us)),
                (WriteStep::Disk, Some(node), between(times.submitted_us, times.durable_us)),
            ]
        };
        steps.clear();
        steps.push((WriteStep::Generator, None, write.sent_ns as i64 - write.intended_ns as i64));
        steps.push((WriteStep::Round, Some(leader), nanoseconds(led.begun_us) - offset_ns - write.sent_ns as i64));
        if led.decided_by == 0 {
            steps.extend(disk(leader, EntryTimes { durable_us: led.applied_us, ..led }));
        } else {
            // Without the follower's timestamps, its disk counts as part of the messages.
            let disk_ns = followed.map_or(0, |times| between(times.begun_us, times.durable_us));
            steps.push((WriteStep::Messages, Some(led.decided_by), between(led.begun_us, led.applied_us) - disk_ns));
            steps.extend(followed.into_iter().flat_map(|times| disk(led.decided_by, times)));
        }
        steps.push((WriteStep::Answer, None, write.ended_ns as i64 - nanoseconds(led.applied_us) + offset_ns));
    }

    /// The least and the greatest offset of the leader's clock that this write allows.
    fn offsets(&self, write: &AcknowledgedWrite) -> (i64, i64) {
        // Timestamps are rounded down to microseconds.
        let greatest = nanoseconds(self.led.begun_us) + 1_000 - write.sent_ns as i64;
        (nanoseconds(self.led.applied_us) - write.ended_ns as i64, greatest)
    }

    /// Whether these can be the times of this write. A leader that was frozen applies its entries when it goes on, long
    /// after its successor has answered them.
    fn fits(&self, write: &AcknowledgedWrite) -> bool {
        let (least, greatest) = self.offsets(write);
        least <= greatest
    }
}

/// Breaks the latency of every write in a window down into steps, a few seconds after the write has ended.
#[derive(Debug, Default)]
pub struct Tracer {
    /// This machine's time since boot when the run's clock began.
    local_offset_ns: i64,
    /// The writes that wait for their timestamps, each with a repeat count.
    waiting: VecDeque<(AcknowledgedWrite, u32)>,
    /// Two generations of timestamps, the newer first. The older is dropped when a new one begins.
    books: [EntryBook; 2],
    books_turned_ns: u64,
    /// The bounds of each leader's offset.
    offsets: BTreeMap<u64, (i64, i64)>,
    sums: StepSums,
}

impl Tracer {
    /// `local_offset_ns` is when the run's clock began, by the clock of the nodes on this machine.
    pub fn new(local_offset_ns: i64) -> Self {
        Self { local_offset_ns, ..Self::default() }
    }

    pub(crate) fn add_write(&mut self, write: AcknowledgedWrite, count: u32) {
        self.waiting.push_back((write, count));
    }

    pub(crate) fn add_times(&mut self, node: u64, entries: &[EntryTimes]) {
        self.books[0].add(node, entries);
    }

    /// Traces the writes whose timestamps must have arrived by now.
    pub(crate) fn advance(&mut self, now_ns: u64) {
        self.trace(self.waiting.iter().take_while(|waiting| waiting.0.ended_ns + NEWS_NS <= now_ns).count());
        if now_ns >= self.books_turned_ns + KEPT_NS {
            self.books_turned_ns = now_ns;
            self.books[1] = std::mem::take(&mut self.books[0]);
        }
    }

    pub(crate) fn finish(mut self) -> StepSums {
        self.trace(self.waiting.len());
        self.sums
    }

    fn trace(&mut self, count: usize) {
        let due: Vec<(AcknowledgedWrite, u32)> = self.waiting.drain(..count).collect();
        let by_entry = due.chunk_by(|one, other| one.0.entry == other.0.entry);
        let by_entry: Vec<_> = by_entry.map(|writes| (writes, path_of(&self.books, writes[0].0.entry))).collect();
        for (writes, path) in by_entry.iter().filter_map(|(writes, path)| Some((*writes, path.as_ref()?))) {
            for new in writes.iter().filter(|write| path.fits(&write.0)).map(|write| path.offsets(&write.0)) {
                let bounds = self.offsets.entry(path.leader).or_insert(new);
                let narrowed = (bounds.0.max(new.0), bounds.1.min(new.1));
                // Clocks drift, so old bounds may no longer hold.
                *bounds = if narrowed.0 <= narrowed.1 { narrowed } else { new };
            }
        }
        let mut steps = Vec::new();
        for (writes, path) in by_entry {
            let path = path.map(|path| (path, self.offset_ns(path.leader)));
            for (write, count) in writes {
                let latency_ns = write.ended_ns.saturating_sub(write.intended_ns) as i64;
                match path.filter(|(path, _)| path.fits(write)) {
                    Some((path, offset_ns)) => path.steps(write, offset_ns, &mut steps),
                    None => steps = vec![(WriteStep::Round, None, latency_ns)],
                }
                // Round the latency down to its leading bits, which bounds the number of groups.
                let dropped = (i64::BITS - latency_ns.leading_zeros()).saturating_sub(LATENCY_BITS);
                self.sums.add(latency_ns >> dropped << dropped, &steps, *count);
            }
        }
    }

    fn offset_ns(&self, leader: u64) -> i64 {
        let bounds = self.offsets.get(&leader).filter(|bounds| !(bounds.0..=bounds.1).contains(&self.local_offset_ns));
        bounds.map_or(self.local_offset_ns, |bounds| i64::midpoint(bounds.0, bounds.1))
    }
}
