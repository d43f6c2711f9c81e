//! Decides when a shard works on its long tasks. Clients come first.
//!
//! ```text
//!   a turn ──> the clients' work ──> groups offer slices, each at the pace that it needs ──> the slices that are due
//! ```
//! Work is measured in the bytes that a snapshot would copy in the same time, so no decision depends on the processor's
//! speed. Under load, a slice of `b` bytes at a pace of `p` bytes per second delays the next slice of its kind by `b /
//! p`. So slices are spread evenly, and they prefer the gaps between commit rounds. An idle shard paces only its
//! copies. Work that frees memory or space which the shard lacks is never paced.
//!
//! The shards of a node share its disk and its network. So shards that run the same disk or network task divide its
//! pace among them, and one shard with clients slows that task on all shards. A pace that a deadline or a growing log
//! requires is not divided. Copies, such as backups, run faster where clients leave room (`copies.rs`).
//!
//! Invariants:
//! - A turn begins no slice after `TURN_BYTES`, however many groups and keys there are.
//! - Nothing starves: kinds take turns, and so do the groups within a kind. Each kind is due at least once per tick,
//!   or per as many ticks as shards share it.

mod copies;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
pub(crate) mod stagger;
#[cfg(test)]
mod tests;

use ringraft_raft::GroupId;

pub use self::copies::CopyLimits;
use self::copies::{CopyPace, NodeLoad, SLOW_WRITE_US};
use crate::state_machine::{Leftovers, SLICE_BYTES};

/// The bytes of work after which a turn begins no further slice. They take about a millisecond.
const TURN_BYTES: u64 = 4 * SLICE_BYTES;
/// The microseconds by which a slice may be late without slowing its task. This lets most slices run in turns that
/// clients cause anyway, and after those clients' commit round.
const SLACK_US: u64 = 2_000;
/// The ticks over which load is measured. A shard with less than one request per tick counts as idle.
const LOAD_TICKS: u64 = 8;
/// The microseconds for which a read may wait for a sort before the sort runs at full speed. This is two thirds of the
/// clients' default timeout.
const READ_WAIT_US: u64 = 3_300_000;
/// The pace of snapshots as a multiple of the log's growth, so that three replicas can take theirs one after the other.
const LOG_FACTOR: u64 = 3;
/// The most shards among which a pace is divided. With a smaller share, the receiver of a snapshot would time out.
const SHARERS_MAX: u64 = 64;

/// The kinds of long tasks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Task {
    Snapshot,
    Send,
    Load,
    Backup,
    Sort,
    Expire,
    Free,
    Defragment,
    Scrub,
    /// Zeroing new log files. The log sets this pace itself (`wal/src/space/zeros.rs`), because it also creates files
    /// while no shard runs.
    Zero,
}

impl Task {
    /// All tasks, with their names in the status and the metrics.
    pub(crate) const ALL: [(Self, &str); 10] = [
        (Self::Snapshot, "writing_snapshots"),
        (Self::Send, "sending_snapshots"),
        (Self::Load, "loading_snapshots"),
        (Self::Backup, "sending_backups"),
        (Self::Sort, "sorting_keys"),
        (Self::Expire, "removing_expired_keys"),
        (Self::Free, "freeing_memory"),
        (Self::Defragment, "defragmenting"),
        (Self::Scrub, "scrubbing"),
        (Self::Zero, "zeroing_log_files"),
    ];

    /// Whether the task uses the node's disk or network, and not just the core of its shard.
    fn is_shared(self) -> bool {
        matches!(self, Self::Snapshot | Self::Send | Self::Backup | Self::Scrub)
    }
}

/// The recent background work and load of a set of shards.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Activity {
    /// By kind of task: the number of shards that run it.
    running: [u16; Task::ALL.len()],
    is_loaded: bool,
    /// The requests per second of the busiest shard.
    requests_per_second: u64,
    /// A flush or a commit was slow in the last tick.
    has_slow_write: bool,
    /// A snapshot that somebody waits for is being written. The other steps of a copy are tasks of their own.
    writes_copy: bool,
    /// A backup has pinned a snapshot.
    pub(crate) keeps_backup: bool,
}

impl Activity {
    /// The activity of both sets of shards.
    pub(crate) fn with(self, other: Self) -> Self {
        Self {
            running: std::array::from_fn(|task| self.running[task] + other.running[task]),
            is_loaded: self.is_loaded || other.is_loaded,
            requests_per_second: self.requests_per_second.max(other.requests_per_second),
            has_slow_write: self.has_slow_write || other.has_slow_write,
            writes_copy: self.writes_copy || other.writes_copy,
            keeps_backup: self.keeps_backup || other.keeps_backup,
        }
    }

    /// What the pace of copies follows, if this is the activity of a whole node.
    fn node_load(self) -> NodeLoad {
        let is_running = |task: Task| self.running[task as usize] > 0;
        let is_copying = self.writes_copy || [Task::Send, Task::Load, Task::Backup].into_iter().any(is_running);
        NodeLoad { requests_per_second: self.requests_per_second, has_slow_write: self.has_slow_write, is_copying }
    }
}

/// For how long each kind of task has been under way, in microseconds.
pub(crate) type TaskTimes = [u64; Task::ALL.len()];

/// Bytes of work per second. A core does about 300 MiB.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Pace(u64);

impl Pace {
    /// 16 MiB/s, for work that nobody waits for.
    /// Under load it writes the snapshots that fall due, or removes about 65,000 expired keys per second.
    pub(crate) const RELAXED: Self = Self(16 << 20);
    /// 32 MiB/s, for work that an operator waits for without a close deadline.
    pub(crate) const STEADY: Self = Self(32 << 20);
    /// 64 MiB/s, for work that frees memory, and for copies under a full load.
    pub(crate) const BRISK: Self = Self(64 << 20);
    /// 96 MiB/s, for work that a client's read waits for.
    /// The first listing of a prefix then searches about 1.8 million keys per second, or sorts about 300,000.
    pub(crate) const AWAITED: Self = Self(96 << 20);
    /// No limit.
    pub(crate) const FULL: Self = Self(u64::MAX);

    /// The pace of work that is overdue by `late_ms`. It starts at [`Self::RELAXED`], and rises by as much again every
    /// ten seconds, up to [`Self::AWAITED`].
    pub(crate) fn rising(late_ms: u64) -> Self {
        Self((Self::RELAXED.0 / 10_000).saturating_mul(late_ms.saturating_add(10_000))).min(Self::AWAITED)
    }

    /// The pace that completes `bytes` of work within `time_ms`.
    pub(crate) fn within(bytes: u64, time_ms: u64) -> Self {
        Self((bytes.saturating_mul(1_000) / time_ms.max(1)).max(1))
    }
}

/// The state of one kind of task.
#[derive(Clone, Copy, Debug, Default)]
struct Lane {
    /// Among the groups that offer a slice in this turn: the one to serve next, and the highest pace that any needs.
    offer: Option<(GroupId, Pace)>,
    /// The group after the one that was served last.
    next_group: u32,
    /// The earliest time for the next slice.
    due_us: u64,
    /// The task has been under way at some time since the last tick.
    is_active: bool,
    /// The number of further ticks for which the task counts as running, although it may wait for the disk or a peer.
    running_ticks: u64,
}

/// A slice that may run now.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Slice {
    pub(crate) task: Task,
    pub(crate) group: GroupId,
    pace: Pace,
}

/// What a shard has done for clients. The counts run since its start.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Served {
    pub(crate) requests: u64,
    pub(crate) log_bytes: u64,
    /// The longest flush, commit or round trip to a majority since the last tick, in microseconds.
    pub(crate) slowest_write_us: u64,
}

/// The scheduler of a shard.
#[derive(Debug, Default)]
pub(crate) struct Background {
    lanes: [Lane; Task::ALL.len()],
    next_lane: usize,
    /// The work of this turn so far.
    spent_bytes: u64,
    has_offers: bool,
    /// A commit round is under way in this turn.
    is_in_round: bool,
    /// A commit round was under way in the previous turn, so its replies may not have left yet.
    was_in_round: bool,
    alarm_us: Option<u64>,
    /// The totals at each of the latest ticks, oldest first.
    served: [Served; LOAD_TICKS as usize],
    /// The requests that arrived in the entries of other leaders. They count as load.
    pub(crate) followed_requests: u64,
    /// The requests that this shard made itself to remove expired keys. They do not count as load.
    own_requests: u64,
    /// The shard has had at least one request per tick, on average over the last [`LOAD_TICKS`] ticks.
    is_loaded: bool,
    /// The load over those ticks.
    requests_per_second: u64,
    /// The host tells the time. Otherwise no slice could ever fall due, so nothing is paced.
    has_clock: bool,
    /// A flush or a commit was slow in the last tick.
    has_slow_write: bool,
    /// The activity of the node's other shards.
    pub(crate) others: Activity,
    copies: CopyPace,
    /// The number of further ticks for which the shard counts as writing the snapshot of a copy.
    copy_snapshot_ticks: u64,
    /// The same for a snapshot that only a backup needs.
    backup_snapshot_ticks: u64,
    /// A backup has pinned a snapshot of this shard.
    pub(crate) keeps_backup: bool,
    /// A read has waited for a sort since the last tick.
    is_read_waiting: bool,
    /// For how long reads have waited for sorts without a break.
    read_waited_us: u64,
    /// Memory or disk space is short, so the tasks that free some run at full speed.
    pub(crate) is_pressed: bool,
    /// The log is far longer than it should be, so snapshots run at full speed.
    pub(crate) is_log_overdue: bool,
    /// The pace that snapshots need to keep ahead of the log's growth.
    log_pace: Pace,
    /// The keys that wait to be freed.
    pub(crate) leftovers: Leftovers,
    pub(crate) times_us: TaskTimes,
    pub(crate) slices: u64,
}

impl Background {
    /// Counts one tick, and measures the load.
    pub(crate) fn tick(&mut self, served: Served, limits: CopyLimits, tick_us: u64, now_us: u64) {
        self.measure_load(served, tick_us, now_us);
        self.read_waited_us = if std::mem::take(&mut self.is_read_waiting) { self.read_waited_us + tick_us } else { 0 };

        for (task, _) in Task::ALL {
            let latest_us = now_us + (self.sharers(task) - 1) * tick_us;
            let lane = &mut self.lanes[task as usize];
            lane.due_us = lane.due_us.min(latest_us);
            lane.running_ticks = lane.running_ticks.saturating_sub(1);
            if std::mem::take(&mut lane.is_active) {
                self.times_us[task as usize] += tick_us;
                lane.running_ticks = LOAD_TICKS;
            }
        }

        self.copy_snapshot_ticks = self.copy_snapshot_ticks.saturating_sub(1);
        self.backup_snapshot_ticks = self.backup_snapshot_ticks.saturating_sub(1);
        self.copies.tick(self.activity().with(self.others).node_load(), limits, tick_us);
    }

    /// Compares the totals with those of [`LOAD_TICKS`] ticks ago.
    fn measure_load(&mut self, mut served: Served, tick_us: u64, now_us: u64) {
        served.requests = (served.requests + self.followed_requests).saturating_sub(self.own_requests);
        let before = std::mem::replace(&mut self.served[0], served);
        self.served.rotate_left(1);

        let requests = served.requests.saturating_sub(before.requests);
        self.has_clock = now_us > 0;
        self.is_loaded = requests >= LOAD_TICKS && self.has_clock;
        self.requests_per_second = requests * 1_000_000 / (LOAD_TICKS * tick_us).max(1);
        self.has_slow_write = served.slowest_write_us >= SLOW_WRITE_US;

        let log_bytes = served.log_bytes.saturating_sub(before.log_bytes);
        self.log_pace = Pace::within(LOG_FACTOR * log_bytes, LOAD_TICKS * tick_us / 1_000);
    }

    /// This shard's activity, for the node's other shards.
    pub(crate) fn activity(&self) -> Activity {
        Activity {
            running: self.lanes.map(|lane| u16::from(lane.running_ticks > 0)),
            is_loaded: self.is_loaded,
            requests_per_second: self.requests_per_second,
            has_slow_write: self.has_slow_write,
            writes_copy: self.copy_snapshot_ticks > 0,
            keeps_backup: self.keeps_backup,
        }
    }

    /// The number of shards, this one included, among which the pace of a task is divided.
    fn sharers(&self, task: Task) -> u64 {
        if task.is_shared() { SHARERS_MAX.min(1 + u64::from(self.others.running[task as usize])) } else { 1 }
    }

    /// This shard's share of a pace that applies to the whole node.
    pub(crate) fn share(&self, task: Task, pace: Pace) -> Pace {
        Pace(pace.0 / self.sharers(task))
    }

    /// The node's pace for a step of a copy, given the pace that the step has under a full load.
    pub(crate) fn copy_pace(&self, under_full_load: Pace) -> Pace {
        self.copies.of_step(under_full_load)
    }

    /// This shard's share of [`Self::copy_pace`].
    pub(crate) fn copy_share(&self, task: Task, under_full_load: Pace) -> Pace {
        self.share(task, self.copy_pace(under_full_load))
    }

    /// The name and the total time of each task that has ever been under way.
    pub(crate) fn named_times_us(&self) -> impl Iterator<Item = (&'static str, u64)> {
        Task::ALL.into_iter().map(|(_, name)| name).zip(self.times_us).filter(|(_, time_us)| *time_us > 0)
    }

    /// Whether work that can wait should be put off: the shard has clients, and no shortage forces the work.
    pub(crate) fn spares_clients(&self) -> bool {
        self.is_loaded && !self.is_pressed && !self.is_log_overdue
    }

    /// Queues keys that are no longer needed, to be freed in slices.
    pub(crate) fn free(&mut self, leftovers: Leftovers) {
        rules::free_later(leftovers, &mut self.leftovers);
    }

    /// Records that a task is under way, so that its time is counted. Schedules no slice.
    pub(crate) fn note(&mut self, task: Task) {
        self.lanes[task as usize].is_active = true;
    }

    /// Records that a snapshot is written at the pace of copies. One that merely fell due is too slow to test that pace.
    pub(crate) fn note_copy_snapshot(&mut self) {
        self.copy_snapshot_ticks = LOAD_TICKS;
    }

    /// Records that a snapshot is written for a backup, so that the highest speed of copies holds for it.
    pub(crate) fn note_backup_snapshot(&mut self) {
        self.note_copy_snapshot();
        self.backup_snapshot_ticks = LOAD_TICKS;
    }

    /// Records that a group could run a slice of a task now, and needs `pace`. The offer is valid for this turn.
    pub(crate) fn offer(&mut self, task: Task, group: GroupId, pace: Pace) {
        let lane = &mut self.lanes[task as usize];
        let (other, other_pace) = lane.offer.unwrap_or((group, pace));
        // A sort that nobody waits for would take most of the pace of one that a read waits for.
        let serving_order = |(group, pace): &(GroupId, Pace)| {
            (task == Task::Sort && *pace < Pace::AWAITED, group.0.wrapping_sub(lane.next_group))
        };
        let (group, _) = std::cmp::min_by_key((group, pace), (other, other_pace), serving_order);
        lane.offer = Some((group, pace.max(other_pace)));
        lane.is_active = true;
        self.has_offers = true;
        self.is_read_waiting |= task == Task::Sort && pace >= Pace::AWAITED;
    }

    /// Records whether clients wait for a commit round of this shard. Call this once per turn, before [`Self::next`].
    #[inline]
    pub(crate) fn set_in_round(&mut self, is_in_round: bool) {
        self.was_in_round = std::mem::replace(&mut self.is_in_round, is_in_round);
    }

    /// Removes and returns the next offer that is due, unless this turn has done enough work.
    #[inline]
    pub(crate) fn next(&mut self, now_us: u64) -> Option<Slice> {
        if !self.has_offers || self.spent_bytes >= TURN_BYTES {
            return None;
        }
        let now_us = if self.is_in_round || self.was_in_round { now_us.saturating_sub(SLACK_US) } else { now_us };
        (self.next_lane..self.next_lane + self.lanes.len()).find_map(|at| {
            let (task, _) = Task::ALL[at % Task::ALL.len()];
            let lane = &mut self.lanes[task as usize];
            let (group, pace) = lane.offer.take_if(|_| lane.due_us <= now_us)?;
            lane.next_group = group.0 + 1;
            self.next_lane = task as usize + 1;
            Some(Slice { task, group, pace: self.pace_of(task, pace) })
        })
    }

    /// The pace of a slice that was offered at the pace `needed`.
    fn pace_of(&self, task: Task, needed: Pace) -> Pace {
        let is_loaded = self.is_loaded || (task.is_shared() && self.others.is_loaded);
        let is_copy =
            matches!(task, Task::Send | Task::Backup) || (task == Task::Snapshot && self.backup_snapshot_ticks > 0);

        match task {
            _ if !is_loaded && (!is_copy || self.is_pressed || !self.has_clock) => Pace::FULL,
            Task::Sort if self.read_waited_us > READ_WAIT_US => Pace::FULL,
            Task::Sort | Task::Scrub | Task::Defragment | Task::Zero => needed,
            _ if self.is_pressed => Pace::FULL,
            Task::Snapshot if self.is_log_overdue => Pace::FULL,

            // A few requests a second do not count as load, but they wait for a disk or a link that a copy fills.
            _ if !is_loaded => needed.max(self.log_pace).max(self.share(task, self.copies.highest())),

            Task::Snapshot | Task::Send | Task::Load | Task::Backup | Task::Free => needed.max(self.log_pace),
            Task::Expire => needed,
        }
    }

    /// Accounts for the work that a slice has done, which delays the next slice of its kind.
    pub(crate) fn charge(&mut self, slice: Slice, work_bytes: u64, now_us: u64) {
        let lane = &mut self.lanes[slice.task as usize];
        lane.due_us =
            lane.due_us.max(now_us.saturating_sub(2 * SLACK_US)) + work_bytes * 1_000_000 / slice.pace.0.max(1);
        self.spent_bytes += work_bytes;
        self.slices += 1;
        self.own_requests += u64::from(slice.task == Task::Expire);
    }

    /// Drops the offers that are left. Returns whether another turn should follow at once: a gap between rounds begins,
    /// or other groups may wait behind those that were served.
    #[inline]
    pub(crate) fn end_turn(&mut self, now_us: u64) -> bool {
        self.alarm_us = None;
        if std::mem::take(&mut self.has_offers) {
            let waiting = self.lanes.iter_mut().filter_map(|lane| lane.offer.take().map(|_| lane.due_us));
            self.alarm_us = waiting.min().map(|due_us| due_us + SLACK_US);
        }
        let spent_bytes = std::mem::take(&mut self.spent_bytes);
        let is_due = self.alarm_us.is_some_and(|alarm_us| alarm_us <= now_us + SLACK_US);
        (is_due && !self.is_in_round) || spent_bytes >= TURN_BYTES || (spent_bytes > 0 && self.alarm_us.is_none())
    }

    /// When the next turn is needed at the latest.
    pub(crate) fn alarm_us(&self) -> Option<u64> {
        self.alarm_us
    }
}
