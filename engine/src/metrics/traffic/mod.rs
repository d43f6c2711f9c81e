//! Samples the requests of a shard, to name its hot keys, its busy clients and its slow requests.
//!
//! # The problem
//!
//! A shard answers a million requests in a second, so it cannot afford to copy each key or to time each request. But a
//! key that matters is frequent, and so shows in a sample. A request that runs long may be rare, but its cost is known
//! from the sizes of its values before it runs. Only that of a script is not, and scripts are timed anyway.
//!
//! So the shard *follows* two kinds of requests from their admission to their reply: a random sample, and all costly
//! ones. It describes and times only those.
//!
//! # An example
//!
//! At 100,000 requests a second, about one in 256 is sampled, and so has the *weight* 256. If 1,000 samples of the last
//! five seconds have the key `a`, its rate is 1,000 * 256 / 5, about 51,000 a second. Below some hundred requests a
//! second, every one is sampled.
//!
//! # Invariants
//!
//! - Recording does not affect behaviour. The clock and the random numbers serve only the reports.
//! - The memory is fixed, and no value is ever kept.
//! - A request that is not followed costs one random number, and a comparison at each further step.

mod commands;
mod rates;
mod request;
mod slow;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use ringraft_net::protocols::{RequestProtocol, RequestTime};
use ringraft_net::traffic::TrafficReport;
use ringraft_net::wire::OperationRef;

pub(crate) use self::commands::CommandStats;
use self::rates::{Sample, SamplePicker};
pub(crate) use self::request::{KeyStart, MayRead, Sender, TrafficRequest, as_meant};
use self::slow::RAN_LONG_US;
pub(crate) use self::slow::SlowLog;

/// A request is followed if it may scan, write or return this many bytes. No command needs a millisecond for fewer.
pub(crate) const COSTLY_BYTES: usize = 32 << 10;
/// The most requests that are followed at once. It is a power of two.
const FOLLOWED_MAX: usize = 256;
/// The most samples that are kept.
const SAMPLES_MAX: usize = 2_048;
/// A followed request without a reply is given up after this time. Its connection may have closed.
const FOLLOWED_US_MAX: u64 = 5_000_000;

/// Tells a request from all others that the shard has not answered: its connection, and its correlation number.
pub(crate) type RequestId = [u32; 3];

/// Why a request is followed, and since when.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pick {
    /// The number of requests that it stands for; 0 if it is not sampled.
    weight: u32,
    /// The bytes that it may scan, write or return.
    cost_bytes: usize,
    at_us: u64,
}

impl Pick {
    /// For a request whose cost shows only when it has run: a script. `None` unless it ran long.
    pub(crate) fn after_run(ran_us: u64, arrived_us: u64) -> Option<Self> {
        (ran_us >= RAN_LONG_US).then_some(Self { weight: 0, cost_bytes: usize::MAX, at_us: arrived_us })
    }

    fn is_costly(self) -> bool {
        self.cost_bytes >= COSTLY_BYTES
    }
}

/// A request on its way from admission to reply.
#[derive(Clone, Debug)]
struct Followed {
    request: TrafficRequest,
    pick: Pick,
    /// The CPU clock when it began to run, while it runs.
    running_since_us: Option<u64>,
    ran_us: u64,
}

/// What a shard knows of its recent requests.
#[derive(Clone, Debug)]
pub(crate) struct Traffic {
    /// Reads the CPU time of the shard's thread, in microseconds. Unlike the wall clock, it does not blame a request for
    /// a time in which the thread had no core. A simulated host gives none.
    pub(crate) cpu_clock: Option<fn() -> u64>,
    picker: SamplePicker,
    /// The latest samples, the oldest first.
    samples: VecDeque<Sample>,
    /// The id of each request in `followed`, at the place that [`place_of`] gives. The ids stand apart, so that all of
    /// them stay in the CPU's cache.
    ids: Box<[Option<RequestId>; FOLLOWED_MAX]>,
    followed: Vec<Option<Followed>>,
    pub(crate) slow: SlowLog,
    pub(crate) commands: CommandStats,
}

impl Default for Traffic {
    fn default() -> Self {
        Self {
            cpu_clock: None,
            picker: SamplePicker::default(),
            samples: VecDeque::with_capacity(SAMPLES_MAX),
            ids: Box::new([None; FOLLOWED_MAX]),
            followed: vec![None; FOLLOWED_MAX],
            slow: SlowLog::default(),
            commands: CommandStats::default(),
        }
    }
}

#[inline]
fn place_of([slot, _, correlation]: RequestId) -> usize {
    // Fibonacci hashing: the upper bits of the product depend on all bits of both numbers.
    let mixed = (u64::from(slot) << 32 | u64::from(correlation)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed >> (u64::BITS - FOLLOWED_MAX.ilog2())) as usize
}

impl Traffic {
    /// Adapts the share of the samples to the load.
    pub(crate) fn tick(&mut self) {
        self.picker.tick();
    }

    /// Decides whether to follow an admitted request, which may scan, write or return `cost_bytes`.
    #[inline]
    pub(crate) fn pick(&mut self, cost_bytes: usize, now_us: u64) -> Option<Pick> {
        let pick = Pick { weight: self.picker.draw_weight(), cost_bytes, at_us: now_us };
        (pick.weight > 0 || pick.is_costly()).then_some(pick)
    }

    /// Begins to follow a request that was picked. `operations` must name all its keys.
    pub(crate) fn follow<'a>(
        &mut self,
        id: RequestId,
        pick: Pick,
        request: TrafficRequest,
        operations: impl Iterator<Item = OperationRef<'a>> + Clone,
    ) {
        if pick.weight > 0 {
            if self.samples.len() == SAMPLES_MAX {
                self.samples.pop_front();
            }
            self.samples.push_back(Sample::new(&request, operations, pick.weight, &mut self.picker, pick.at_us));
        }

        // Two requests may have the same place. A sample is one of many, but a costly request may be the only one of its
        // kind, so only one that costs at least as much takes its place.
        let place = place_of(id);
        let stays = |other: Pick| {
            other.is_costly() && other.cost_bytes > pick.cost_bytes && pick.at_us < other.at_us + FOLLOWED_US_MAX
        };
        if self.followed[place].as_ref().is_some_and(|other| stays(other.pick)) {
            return;
        }

        self.ids[place] = Some(id);
        self.followed[place] = Some(Followed { request, pick, running_since_us: None, ran_us: 0 });
    }

    #[inline]
    fn find(&mut self, id: RequestId) -> Option<&mut Followed> {
        let place = place_of(id);
        if self.ids[place] == Some(id) { self.followed[place].as_mut() } else { None }
    }

    /// Notes that a request is the next to run.
    #[inline]
    pub(crate) fn begin_run(&mut self, id: RequestId) {
        let cpu_clock = self.cpu_clock;
        if let Some(followed) = self.find(id) {
            followed.running_since_us = cpu_clock.map(|read| read());
        }
    }

    /// Notes that a request has run. [`Self::answered`] does that too.
    #[inline]
    pub(crate) fn end_run(&mut self, id: RequestId) {
        let cpu_clock = self.cpu_clock;
        if let Some(followed) = self.find(id)
            && let (Some(since_us), Some(read)) = (followed.running_since_us.take(), cpu_clock)
        {
            followed.ran_us += read().saturating_sub(since_us);
        }
    }

    /// Adds CPU time that the caller has measured itself.
    pub(crate) fn add_run(&mut self, id: RequestId, ran_us: u64) {
        if let Some(followed) = self.find(id) {
            followed.ran_us += ran_us;
        }
    }

    /// Notes that a request gets its reply. `time` is how long it has waited, if the caller knows that.
    #[inline]
    pub(crate) fn answered(&mut self, id: RequestId, time: Option<RequestTime>, now_us: u64) {
        if self.ids[place_of(id)] == Some(id) {
            self.end(id, time, now_us);
        }
    }

    #[cold]
    fn end(&mut self, id: RequestId, time: Option<RequestTime>, now_us: u64) {
        let ran_earlier_us = self.find(id).map_or(0, |followed| followed.ran_us);
        self.end_run(id);
        let place = place_of(id);
        self.ids[place] = None;
        let Some(Followed { request, pick, ran_us, .. }) = self.followed[place].take() else { return };

        // Every costly request is timed, so it stands only for itself.
        if request.sender.origin.protocol == RequestProtocol::Redis {
            let weight = if pick.is_costly() { 1 } else { pick.weight };
            self.commands.add_time(request.command, ran_us * u64::from(weight));
        }

        // The shard's time stands still during a turn. So it leaves out a run that ends now, but not one of an earlier turn.
        let took_us = match time {
            Some(RequestTime::Read(took_us) | RequestTime::Write(took_us)) => took_us,
            None => now_us.saturating_sub(pick.at_us),
        };
        let waited_us = took_us.saturating_sub(ran_earlier_us);
        self.slow.note(&request, ran_us, waited_us, now_us);
    }

    /// The hot keys, the busy clients and the slow requests, in a cluster with this many `groups`.
    pub(crate) fn report(&self, groups: u32, may_read: MayRead<'_>, now_us: u64) -> TrafficReport {
        let is_full = self.samples.len() == SAMPLES_MAX;
        let rates = rates::report(&self.samples, is_full, groups, may_read, now_us);
        TrafficReport { slow_requests: self.slow.report(may_read, now_us), ..rates }
    }
}
