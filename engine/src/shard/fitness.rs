//! Tells whether a shard is fit to lead, by comparing its flushes with those of its peers.
//!
//! ```text
//!   fit ── clearly slower than two peers for three seconds ──> slow: it hands its groups over
//!    ^                                                          │ not slower any more
//!    └──── well for half a minute, longer after each relapse ── on probation: it gets no groups
//! ```
//! Invariant: only a comparison makes a shard slow, with peers that write about as much. So a cluster that is evenly slow
//! or merely busy keeps its leaders.

use ringraft_net::wire::Condition;
use ringraft_wal::Disk;

use super::port::ShardPort;
use super::rules;

/// Report intervals in a row in which a shard must be slower than its peers.
const SLOW_REPORTS: u32 = 3;
/// Report intervals for which a shard must be well after it was slow for the first time, and after many relapses.
const PROBATION_REPORTS: (u32, u32) = (30, 960);

/// Report intervals for which a shard must have room again after its disk was full.
const FULL_REPORTS: u32 = 5;

/// The speed of a shard's disk.
#[derive(Debug, Default)]
pub(super) struct Fitness {
    /// The flush that is being timed, and when it began.
    timed: Option<(u64, u64)>,
    /// The number of flushes that were timed in this interval, and their total time.
    flushes: (u64, u64),
    /// The bytes that the log had written when the interval began.
    written_bytes: u64,
    slow_reports: u32,
    probation_reports: u32,
    /// The length of the latest probation. It shrinks while the shard is well.
    last_probation_reports: u32,
}

impl Fitness {
    /// The batch `sequence` was handed to the disk.
    #[inline]
    pub(super) fn on_submitted(&mut self, sequence: u64, now_us: u64) {
        self.timed.get_or_insert((sequence, now_us));
    }

    /// The batches up to `sequence` are durable.
    #[inline]
    pub(super) fn on_durable(&mut self, sequence: u64, now_us: u64) {
        if let Some((_, began_us)) = self.timed.take_if(|(timed, _)| *timed <= sequence) {
            self.flushes = (self.flushes.0 + 1, self.flushes.1 + (now_us - began_us));
        }
    }

    /// The disk is full. Else disks that are all nearly full would pass the groups around.
    pub(super) fn on_full(&mut self) {
        self.probation_reports = self.probation_reports.max(FULL_REPORTS);
    }

    pub(super) fn is_slow(&self) -> bool {
        self.slow_reports >= SLOW_REPORTS
    }

    /// Ends an interval: writes its figures into `own`, and compares them with those of the peers.
    fn judge<'a>(
        &mut self,
        own: &mut Condition,
        peers: impl Iterator<Item = &'a Condition>,
        written_bytes: u64,
        now_us: u64,
    ) {
        let (count, total_us) = std::mem::take(&mut self.flushes);
        own.flush_us =
            total_us.checked_div(count).unwrap_or_else(|| self.timed.map_or(0, |(_, began_us)| now_us - began_us));
        own.flushed_bytes = written_bytes - std::mem::replace(&mut self.written_bytes, written_bytes);
        let was_slow = self.is_slow();
        let is_slower = peers.filter(|peer| rules::is_clearly_faster(peer, own)).nth(1).is_some();
        self.slow_reports = if is_slower { self.slow_reports.saturating_add(1) } else { 0 };
        if self.is_slow() {
            let (least, most) = PROBATION_REPORTS;
            let is_relapse = !was_slow && self.probation_reports == 0;
            self.last_probation_reports = (self.last_probation_reports << u32::from(is_relapse)).clamp(least, most);
            self.probation_reports = self.last_probation_reports;
        } else if self.probation_reports > 0 {
            self.probation_reports -= 1;
        } else {
            self.last_probation_reports = self.last_probation_reports.saturating_sub(1);
        }
    }

    /// Once a second: finds out whether this shard should lead, and hands its groups over if its disk is slow.
    pub(super) fn update<D: Disk>(&mut self, stalled: bool, shard: &mut ShardPort<'_, D>) {
        let io = &mut *shard.io;
        self.judge(&mut io.room.own, io.peers.conditions.all(), io.storage.wal.stats().bytes_written, io.now_us);
        let is_young = shard.ticks <= u64::from(SLOW_REPORTS * shard.settings.report_ticks);
        let applies =
            shard.groups.iter().any(|group| !group.state.is_serving() && (is_young || group.core().leader().is_some()));
        io.room.own.is_fit = self.probation_reports == 0 && !applies && !stalled;
        if self.is_slow() {
            let text = format!(
                "a flush takes {} ms, far longer than on the other nodes, so this node leads no group that they can lead: check \
                 its disk, and what else uses it",
                io.room.own.flush_us / 1_000
            );
            io.warnings.state("the speed of the disk", text);
            shard.groups.for_each(|group| {
                if group.is_leader() {
                    group.leadership.on_unfit();
                }
            });
        }
    }
}
