//! Measures the room of a shard once per tick, and tells its peers (`ports/room.rs` decides with it).
//!
//! ```text
//!   the volume  | log files | the newest snapshot of each group | the next one | room, twice | margin |
//! ```
//! The data needs its size on the disk once for its snapshots, and the largest group once more while it takes the next.
//! The log may have what is left. Older snapshots stay only while there is space (`unpin.rs`).
//! Invariant: the data never grows into the space that a snapshot needs, because only a snapshot frees the log.

use ringraft_net::wire::Condition;
use ringraft_raft::NodeId;
use ringraft_wal::Disk;

use super::board::{MemoryUse, NodeBoard};
use super::fitness::Fitness;
use super::port::ShardPort;
use super::rules;
use crate::ports::room::{self, Room};
use crate::ports::warnings::SNAPSHOTS;

/// Snapshots of a group that are kept: the log goes back to the older one.
pub(super) const SNAPSHOTS_KEPT: u64 = 2;
/// The memory of an entry in the indexes of the log and of the core.
const ENTRY_BYTES: u64 = 32;
/// Report intervals for which writes wait until the log gives back a file. Then the disk counts as full.
const SHRINK_PATIENCE_REPORTS: u64 = 2;
/// A clock that is off by more than this is reported.
const CLOCK_OFF_MS: u64 = 1_000;
/// A time of the log that has left the clocks is reported for this long.
const AHEAD_REPORTED_US: u64 = 3_600_000_000;

/// The sizes of a shard's groups.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct GroupSizes {
    pub(super) memory_bytes: u64,
    entries: u64,
    /// The snapshots of the present states.
    pub(super) state_bytes: u64,
    /// The same, but each is at least as large as its newest file.
    pub(super) newest_bytes: u64,
    largest_bytes: u64,
}

/// The limits of a log on its volume.
#[derive(Clone, Copy, Debug)]
pub(super) struct LogLimits {
    pub(super) files_kept: u32,
    pub(super) files_max: u32,
    /// The space for finished snapshots, beside the log and the next snapshot.
    pub(super) snapshot_bytes_max: u64,
}

/// What a shard has measured, and what it has told.
#[derive(Debug)]
pub(super) struct Gauges {
    pub(super) sizes: GroupSizes,
    pub(super) log: LogLimits,
    /// The bytes of the volume that this shard has or may take; `None` if the host has not said.
    volume_bytes: Option<u64>,
    /// The memory of the client connections.
    pub(super) connection_bytes: u64,
    /// The tick until which the log keeps only the files that its data justifies.
    pub(super) trims_until: u64,
    /// How far this node's wall clock is ahead of the agreed time.
    pub(super) clock_off_ms: i64,
    /// How far the time of a log is ahead of the clocks, and behind them, at most.
    pub(super) ahead_ms: u64,
    pub(super) behind_ms: u64,
    /// The number of applied entries when the groups were measured.
    measured_at: u64,
    /// The last tick at which the log left the data its space.
    log_fitted_at: u64,
    told: Condition,
}

impl Default for Gauges {
    fn default() -> Self {
        let log = LogLimits { files_kept: u32::MAX, files_max: u32::MAX, snapshot_bytes_max: u64::MAX };
        let (sizes, told) = (GroupSizes::default(), Condition::UNBOUNDED);
        Self {
            sizes,
            trims_until: 0,
            log,
            volume_bytes: None,
            connection_bytes: 0,
            clock_off_ms: 0,
            ahead_ms: 0,
            behind_ms: 0,
            measured_at: 0,
            log_fitted_at: 0,
            told,
        }
    }
}

/// Whether a room has changed so much that the peers should not wait for the next report.
fn is_news(told: i64, now: i64) -> bool {
    (told > 0) != (now > 0) || (now > 0 && told.abs_diff(now) > now.unsigned_abs() / 8)
}

impl Gauges {
    /// Measures the room with the node's other shards, and begins a new credit.
    pub(super) fn exchange<D: Disk>(
        &mut self,
        board: &mut NodeBoard,
        request_bytes: usize,
        fitness: &mut Fitness,
        shard: &mut ShardPort<'_, D>,
    ) {
        let applied = shard.io.metrics.tally.applied + shard.io.counters.snapshots_installed;
        if std::mem::replace(&mut self.measured_at, applied) != applied
            || shard.settings.is_report_due(shard.ticks)
            || shard.ticks == 0
        {
            self.sizes = measure_groups(shard);
        }
        let log_bytes = self.sizes.entries * ENTRY_BYTES + shard.io.storage.wal.stats().cache_bytes as u64;
        let buffer_bytes = self.connection_bytes + (request_bytes + shard.io.peers.queued_bytes()) as u64;
        let own = MemoryUse { data_bytes: self.sizes.memory_bytes, working_bytes: log_bytes + buffer_bytes };
        let (node, supply) = (board.share_memory(shard.settings.shard, own), board.supply());
        self.volume_bytes = supply.volume_bytes.get(usize::from(shard.settings.shard)).copied();
        measure_memory(node, supply.memory_budget_bytes, supply.resident_bytes, shard);
        self.measure_disk(shard);
        if shard.io.room.own.disk_room_bytes <= 0 {
            shard.io.room.own.is_fit = false;
            fitness.on_full();
        }
        shard.io.room.refill(&shard.io.peers.conditions, shard.settings.shards);
        let (told, own) = (&self.told, &shard.io.room.own);
        if is_news(told.memory_room_bytes, own.memory_room_bytes) || is_news(told.disk_room_bytes, own.disk_room_bytes)
        {
            self.tell_condition(shard);
        }
    }

    fn measure_disk<D: Disk>(&mut self, shard: &mut ShardPort<'_, D>) {
        let (wal, sizes) = (&shard.io.storage.wal, &self.sizes);
        let (log, segment_bytes, ready) = (wal.stats(), wal.config().segment_bytes, wal.config().segments_ready);
        let usable = rules::usable_bytes(self.volume_bytes);
        let for_log = usable.saturating_sub_unsigned(sizes.newest_bytes + sizes.largest_bytes);
        let files = |count: u32| (u64::from(count) * segment_bytes).cast_signed();
        // The log stays two files short, so that it can give back a file before the data has grown into it.
        let files_max = u32::try_from((for_log / files(1) - 2).max(0)).unwrap_or(u32::MAX).max(ready + 1);
        let snapshot_bytes_max =
            (usable - files(log.files + 1)).max(0).unsigned_abs().saturating_sub(sizes.largest_bytes);
        self.log =
            LogLimits { files_kept: (files_max / 2).max(ready + 4).min(files_max), files_max, snapshot_bytes_max };
        if shard.ticks < self.trims_until {
            let for_data = u32::try_from(SNAPSHOTS_KEPT * sizes.state_bytes / segment_bytes).unwrap_or(u32::MAX);
            self.log.files_kept = self.log.files_kept.min(for_data.saturating_add(ready + 1));
        }
        shard.io.storage.wal.limit_files(self.log.files_kept, self.log.files_max);

        let (wal, room) = (&shard.io.storage.wal, &mut shard.io.room);
        room.log_reserve_bytes = files(1) / 4;
        room.log_bytes = wal.spare_bytes().cast_signed() - room.log_reserve_bytes;
        let is_at_limit = log.files >= wal.config().segments_max && log.segments <= 1;
        room.is_log_stuck = log.disk_full || is_at_limit || shard.io.warnings.has(SNAPSHOTS);
        let mut data_room_bytes = ((for_log - files(ready + 1)) / 2) & !0xfff;
        if log.files > ready + 1 && for_log < files(log.files + 1) {
            // The log must give back a file first. Room for one byte makes writes wait, without refusing them.
            let is_late =
                shard.ticks > self.log_fitted_at + SHRINK_PATIENCE_REPORTS * u64::from(shard.settings.report_ticks);
            data_room_bytes = data_room_bytes.min(i64::from(!room.is_log_stuck && !is_late));
        } else {
            self.log_fitted_at = shard.ticks;
        }
        room.own.disk_room_bytes = match self.volume_bytes {
            _ if room.is_log_stuck && room.log_bytes <= 0 => data_room_bytes.min(room.log_bytes),
            Some(_) => data_room_bytes,
            None => i64::MAX,
        };
    }

    /// Sends this shard's condition to all peers.
    pub(super) fn tell_condition<D: Disk>(&mut self, shard: &mut ShardPort<'_, D>) {
        self.told = shard.io.room.own;
        for node in shard.io.peers.nodes().collect::<Vec<_>>() {
            self.tell_condition_to(node, shard);
        }
    }

    pub(super) fn tell_condition_to<D: Disk>(&self, node: NodeId, shard: &mut ShardPort<'_, D>) {
        let unix_ms = shard.io.unix_ms.saturating_add_signed(self.clock_off_ms);
        shard.io.peers.send_condition(node, Condition { sent_us: shard.io.now_us, unix_ms, ..shard.io.room.own });
    }

    /// Takes a peer's condition. One without an echo is answered at once, so that the peer can trust this clock.
    pub(super) fn on_condition<D: Disk>(&self, from: NodeId, condition: Condition, shard: &mut ShardPort<'_, D>) {
        shard.io.peers.conditions.record(from, condition);
        if condition.echo_us == 0 && condition.sent_us > 0 {
            self.tell_condition_to(from, shard);
        }
        if condition.memory_room_bytes <= 0 || condition.disk_room_bytes <= 0 {
            shard.io.room.credit_bytes = 0;
        }
    }

    /// Once a second: tells the operator what is short, and which clock is wrong.
    pub(super) fn warn_of_room_and_time<D: Disk>(&mut self, shard: &mut ShardPort<'_, D>) {
        let (own, is_first) = (shard.io.room.own, shard.settings.shard == 0);
        let warnings = &mut shard.io.warnings;
        if own.memory_room_bytes <= 0 && is_first {
            warnings.state("memory", room::out_of_memory(shard.settings.node, &own));
        }
        if own.disk_room_bytes <= 0 {
            let (data, volume) = (self.sizes.state_bytes >> 20, self.volume_bytes.unwrap_or(0) >> 20);
            let text = format!(
                "the disk is full: a shard has {volume} MiB of it for {data} MiB of data, its next snapshot and its log. It takes \
                 no writes that add data until you free some space or delete keys"
            );
            warnings.state("disk space", text);
        }
        if self.clock_off_ms.unsigned_abs() > CLOCK_OFF_MS && is_first {
            let side = if self.clock_off_ms > 0 { "ahead of" } else { "behind" };
            let seconds = self.clock_off_ms.unsigned_abs() / 1_000;
            let text = format!("the clock of this node is {seconds} s {side} the others, which overrule it: set it");
            warnings.state("the clock", text);
        }
        let offsets = || shard.groups.iter().map(|group| group.state.machine().offsets().absolute_ms);
        let ahead_ms = offsets().max().unwrap_or(0).max(0).unsigned_abs();
        let behind_ms = offsets().min().unwrap_or(0).min(0).unsigned_abs();
        let (before_ms, off_ms) = (self.ahead_ms.max(self.behind_ms), ahead_ms.max(behind_ms));
        (self.ahead_ms, self.behind_ms) = (ahead_ms, behind_ms);
        if before_ms + CLOCK_OFF_MS < off_ms {
            let (side, cause) =
                if ahead_ms > behind_ms { ("ahead of", "were set back") } else { ("behind", "have jumped ahead") };
            let text = format!(
                "the time of the log is {} s {side} the clocks, because they {cause}. Times to live keep their length. Check \
                 the clocks; nothing else is needed",
                off_ms / 1_000
            );
            warnings.raise("the time of the log", text, AHEAD_REPORTED_US);
        } else if off_ms == 0 {
            warnings.end("the time of the log");
        }
    }
}

fn measure_groups<D: Disk>(shard: &ShardPort<'_, D>) -> GroupSizes {
    let mut sizes = GroupSizes::default();
    for group in shard.groups.iter() {
        let (marks, bytes) =
            (shard.io.storage.wal.continued_marks(group.id().0), group.state.machine().snapshot_bytes());
        sizes.memory_bytes += group.memory_bytes();
        sizes.entries +=
            group.core().last().index - marks.first().map_or(0, |mark| mark.index.min(group.core().last().index));
        sizes.state_bytes += bytes;
        sizes.newest_bytes += bytes.max(marks.last().map_or(0, |mark| mark.file_bytes));
        sizes.largest_bytes = sizes.largest_bytes.max(bytes);
    }
    sizes
}

/// The sizes do not show what the allocator wastes or the gateway holds. So the resident memory has a limit too.
fn measure_memory<D: Disk>(node: MemoryUse, budget_bytes: u64, resident_bytes: u64, shard: &mut ShardPort<'_, D>) {
    let Room { own, headroom_bytes, buffer_bytes_max, .. } = &mut shard.io.room;
    let counted_bytes = node.data_bytes + node.working_bytes;
    (own.memory_bytes, own.memory_budget_bytes) =
        (counted_bytes.max(resident_bytes.saturating_sub(budget_bytes / 8)), budget_bytes);
    if budget_bytes == 0 {
        (own.memory_room_bytes, *headroom_bytes, *buffer_bytes_max) = (i64::MAX, i64::MAX, u64::MAX);
        return;
    }
    let left =
        |sixteenths: u64, bytes: u64| (budget_bytes / 16 * sixteenths).cast_signed().saturating_sub_unsigned(bytes);
    let working_bytes = room::working_bytes(budget_bytes);
    own.memory_room_bytes =
        left(16, node.data_bytes + node.working_bytes.max(working_bytes)).min(left(18, resident_bytes));
    *headroom_bytes = left(18, counted_bytes).min(left(19, resident_bytes));
    let free_bytes = left(16, node.data_bytes + working_bytes).max(0).unsigned_abs();
    let bytes_max = ((working_bytes + free_bytes) / 4).min((*headroom_bytes).max(0).unsigned_abs() / 3);
    *buffer_bytes_max = bytes_max.max(working_bytes / 8) / u64::from(shard.settings.shards);
}
