//! Measures the memory and the disk of a shard once per tick, sets its capacity, and reports to its peers and its operator.
//!
//! `capacity/memory.rs` and `capacity/disk.rs` do the arithmetic. This file adds what depends on time: a write waits
//! for memory or space that is being freed, but only until a timeout. A log that has had no space for that long is
//! *stuck*, whatever the cause.
//! Invariant: nothing else sets `Io::capacity`.

use ringraft_net::wire::HealthReport;
use ringraft_raft::NodeId;

use super::sizes::{ENTRY_BYTES, GroupSizes};
use crate::capacity::disk::{DiskLimits, DiskMeasurement, VolumeShare};
use crate::capacity::memory::{MemoryLimits, MemoryMeasurement, MemoryUse};
use crate::capacity::{self, Capacity, TickLimits};
use crate::ports::warnings::OUTGROWN;
use crate::shard::board::NodeBoard;
use crate::shard::port::{HealthPort, ShardPort};
use crate::shard::settings::ShardSettings;
use crate::shard::speed::Speed;

/// The report intervals (seconds) for which writes wait for a shard to free space or memory. After that its disk counts
/// as full, or its peers stop waiting for its memory.
const TIMEOUT_REPORTS: u64 = 2;

/// The limits that a measurement has found. Their credits are not computed yet.
pub(in crate::shard) struct Pressure {
    limits: TickLimits,
    /// Writes have waited for memory for more than [`TIMEOUT_REPORTS`].
    has_waited_long: bool,
}

impl Pressure {
    /// Whether the disk is full, or writes have waited too long for memory.
    pub(in crate::shard) fn is_full(&self) -> bool {
        self.limits.health.free_space_bytes <= 0 || self.has_waited_long
    }
}

/// The measurements of a shard, and the health report that it sends to its peers.
#[derive(Debug)]
pub(super) struct HealthMonitor {
    pub(super) sizes: GroupSizes,
    /// The memory of all shards of the node.
    pub(super) node: MemoryUse,
    /// The memory of the client connections, and the part of it in which requests and replies wait.
    pub(super) connection_bytes: (u64, u64),

    /// The part of the volume that this shard has or may take; `None` until it is known.
    volume: Option<VolumeShare>,
    /// Whether a disk quota limits `volume`.
    is_under_quota: bool,
    /// The number of applied entries and the number of responsive peers when the groups were last measured. `None`
    /// forces a new measurement.
    measured_at: Option<(u64, usize)>,
    /// The last tick at which writes did not wait for the log to shrink.
    log_fitted_at: u64,
    /// The last tick at which writes did not wait for memory.
    memory_fitted_at: u64,
    /// The current report for the peers.
    report: HealthReport,
    /// The report that was last sent to all peers.
    last_sent: HealthReport,
}

impl Default for HealthMonitor {
    fn default() -> Self {
        Self {
            sizes: GroupSizes::default(),
            node: MemoryUse::default(),
            connection_bytes: (0, 0),
            volume: None,
            is_under_quota: false,
            measured_at: None,
            log_fitted_at: 0,
            memory_fitted_at: 0,
            report: capacity::UNBOUNDED,
            last_sent: capacity::UNBOUNDED,
        }
    }
}

/// Whether the health report has changed so much that the peers should get it at once.
fn has_changed_much(last_sent: &HealthReport, now: &HealthReport) -> bool {
    let has_crossed_zero = |bytes: fn(&HealthReport) -> i64| (bytes(last_sent) > 0) != (bytes(now) > 0);
    has_crossed_zero(|report| report.free_memory_bytes)
        || has_crossed_zero(|report| report.free_space_bytes)
        || last_sent.credit_bytes.abs_diff(now.credit_bytes) > now.credit_bytes / 8
}

/// Whether writes have waited for more than [`TIMEOUT_REPORTS`] since the tick `fitted_at`.
fn has_timed_out(fitted_at: u64, ticks: u64, settings: &ShardSettings) -> bool {
    ticks > fitted_at + settings.reports(TIMEOUT_REPORTS)
}

impl HealthMonitor {
    /// Makes the next tick measure the groups, although no entry was applied.
    pub(super) fn forget_sizes(&mut self) {
        self.measured_at = None;
    }

    /// Measures this shard's memory, posts it on the board, and reads the total of the node.
    pub(super) fn share_memory(
        &mut self,
        board: &mut NodeBoard,
        request_bytes: usize,
        is_defragmenting: bool,
        shard: &ShardPort<'_>,
    ) {
        self.measure_groups(shard);
        let own = MemoryUse { is_defragmenting, ..self.measure_memory(request_bytes, shard) };
        self.node = board.share_memory(shard.settings.shard, own);
    }

    /// Computes the memory and disk limits for the next tick.
    pub(super) fn find_limits(
        &mut self,
        board: &mut NodeBoard,
        lasting_waste_bytes: u64,
        shard: &ShardPort<'_>,
    ) -> Pressure {
        let resources = board.resources();
        let memory = MemoryLimits::of(&MemoryMeasurement {
            budget_bytes: resources.memory_budget_bytes,
            limit_bytes: resources.memory_limit_bytes,
            resident_bytes: resources.resident_bytes + resources.kernel_bytes,
            lasting_waste_bytes,
            node: self.node,
        });
        let mut limits = self.limit_disk(memory, board, shard);
        limits.lent_bytes = board.take_share(shard.settings.shard, memory.until_starving_bytes);
        if memory.until_wait_bytes > 0 || memory.until_refusal_bytes <= 0 {
            self.memory_fitted_at = shard.ticks;
        }
        let has_waited_long = has_timed_out(self.memory_fitted_at, shard.ticks, shard.settings);
        Pressure { limits, has_waited_long }
    }

    /// Sets the capacity for the next tick. Sends the health report at once if it has changed much.
    pub(super) fn set_capacity(&mut self, pressure: &Pressure, speed: &Speed, shard: &mut HealthPort<'_>) {
        let Pressure { mut limits, has_waited_long } = *pressure;
        let memory = limits.memory;
        speed.describe(&mut limits.health);
        limits.health.is_fit = self.report.is_fit;

        let credit_with = |until_wait_bytes| match limits.disk.log_must_shrink {
            true => 0,
            false => capacity::credit_bytes(&limits.health, until_wait_bytes, limits.shards),
        };
        // A node that is behind, or has made the others wait for long, falls behind rather than hold up their writes.
        let for_peers_bytes = if self.sizes.is_behind || has_waited_long { i64::MAX } else { memory.until_wait_bytes };
        self.report = HealthReport { credit_bytes: credit_with(for_peers_bytes), ..limits.health };
        // A replica that moves here can also have what the other shards do not need.
        if let Some(part) = self.volume
            && self.report.free_space_bytes > 0
        {
            self.report.free_space_bytes += (part.lent_bytes / 2).cast_signed();
        }
        limits.health.credit_bytes = credit_with(memory.until_wait_bytes);
        let credits = shard.peers.table.health_of_all().chain([&limits.health]).map(|report| report.credit_bytes);
        limits.credit_bytes = credits.fold(limits.log_bytes.max(0).unsigned_abs(), u64::min);
        *shard.capacity = Capacity::new(limits);
        if has_changed_much(&self.last_sent, &self.report) {
            self.broadcast_report(speed, shard);
        }
    }

    /// Adds up the sizes of the replicas again, if they may have changed.
    fn measure_groups(&mut self, shard: &ShardPort<'_>) {
        let now = (shard.io.metrics.tally.applied, shard.io.peers.table.in_touch().count());
        let may_have_changed = self.measured_at.replace(now) != Some(now)
            || shard.settings.is_report_due(shard.ticks)
            || shard.io.capacity.claimed_bytes() > 0
            || shard.io.snapshots.taking.is_some()
            || self.sizes.memory.is_freeing
            || !self.sizes.starved.is_empty();
        if may_have_changed {
            self.sizes = GroupSizes::measure(shard);
        }
    }

    /// The shard's whole memory use: its groups, its log and its connections.
    fn measure_memory(&self, request_bytes: usize, shard: &ShardPort<'_>) -> MemoryUse {
        let wal = &shard.io.storage.wal;
        let batch_bytes = wal.stats().cache_bytes as u64;
        // The cache exceeds its limit only by batches that wait for the disk.
        let unwritten_bytes = batch_bytes.saturating_sub(wal.config().cache_bytes_max as u64);
        let (connection_bytes, unsent_bytes) = self.connection_bytes;
        let waiting_bytes = unwritten_bytes + unsent_bytes.min(connection_bytes);
        MemoryUse {
            cache_bytes: self.sizes.entries * ENTRY_BYTES + batch_bytes + connection_bytes - waiting_bytes,
            queued_bytes: (request_bytes + shard.io.peers.queued_bytes()) as u64 + waiting_bytes,
            ..self.sizes.memory
        }
    }

    /// Measures the disk, and returns the limits of the next tick. Their credits are not computed yet.
    fn limit_disk(&mut self, memory: MemoryLimits, board: &mut NodeBoard, shard: &ShardPort<'_>) -> TickLimits {
        let (storage, log) = (&shard.io.storage, shard.io.storage.wal.stats());
        let config = storage.wal.config();
        let measured = DiskMeasurement {
            volume_bytes: None,
            snapshot_bytes: self.sizes.newest_bytes,
            largest_snapshot_bytes: self.sizes.largest_bytes,
            segment_bytes: config.segment_bytes,
            files_ready: config.segments_ready,
            files: log.files,
        };
        self.volume = board.share_volume(shard.settings.shard, measured.needed_bytes());
        self.is_under_quota = board.resources().is_under_quota;
        let disk =
            DiskLimits::of(&DiskMeasurement { volume_bytes: self.volume.map(|part| part.own_bytes), ..measured });
        let spare_bytes = if storage.reservation.is_none() { storage.wal.spare_bytes() } else { 0 };
        let log_bytes = spare_bytes.cast_signed() - disk.log_reserve_bytes;
        let is_writing = storage.wal.in_flight() > 0 || storage.wal.is_making_segment();
        let is_log_full = disk.log_must_shrink || log_bytes <= 0 || !is_writing && !storage.has_space_to_lead();
        if !is_log_full {
            self.log_fitted_at = shard.ticks;
        }
        let is_held_by_backup = shard.io.snapshots.is_crowded
            && shard.groups.iter().any(|group| group.snapshots.are_held_by_backup(&shard.io.snapshots.pins, storage));
        let is_log_stuck =
            is_log_full && (log.disk_full || has_timed_out(self.log_fitted_at, shard.ticks, shard.settings));
        let free_space_bytes = if is_log_stuck { disk.free_bytes.min(log_bytes).min(0) } else { disk.free_bytes };
        let health = HealthReport {
            memory_bytes: memory.used_bytes,
            memory_budget_bytes: board.resources().memory_budget_bytes,
            free_memory_bytes: memory.until_refusal_bytes,
            free_space_bytes,
            largest_snapshot_bytes: self.sizes.largest_bytes,
            ..capacity::UNBOUNDED
        };
        let shards = shard.settings.shards;
        TickLimits {
            memory,
            shards,
            lent_bytes: 0,
            disk,
            log_bytes,
            is_log_stuck,
            is_held_by_backup,
            health,
            credit_bytes: 0,
        }
    }

    /// Sends this shard's health report to all peers.
    pub(super) fn broadcast_report(&mut self, speed: &Speed, shard: &mut HealthPort<'_>) {
        speed.describe(&mut self.report);
        self.report.is_fit = shard.peers.table.verdict(shard.settings.node).may_lead();
        self.last_sent = self.report;
        for node in shard.peers.nodes().collect::<Vec<_>>() {
            self.send_report(node, shard);
        }
    }

    /// Sends this shard's health report to one peer.
    pub(super) fn send_report(&self, node: NodeId, shard: &mut HealthPort<'_>) {
        let unix_ms = shard.peers.table.own_ms();
        shard.peers.send_health(node, HealthReport { sent_us: shard.now_us, unix_ms, ..self.report });
    }

    /// Handles a peer's health report. If that report or this shard's last one had no echo, answers at once, so that
    /// the peer can measure the round trip and trust this node's clock.
    pub(super) fn on_report(&self, from: NodeId, report: HealthReport, shard: &mut HealthPort<'_>) {
        let lacks_echo = report.echo_us == 0 || shard.peers.table.echo_us(from) == 0;
        shard.peers.table.record_health(from, report);
        if lacks_echo && report.sent_us > 0 {
            self.send_report(from, shard);
        }
        shard.capacity.lower_credit(report.credit_bytes);
    }

    /// Once a second: warns the operator if memory or disk space is short.
    pub(super) fn warn(&self, shard: &mut HealthPort<'_>) {
        let limits = *shard.capacity.limits();
        if limits.health.free_memory_bytes > 0 {
            shard.warnings.end(OUTGROWN);
        }
        if limits.health.free_memory_bytes <= 0 && shard.settings.shard == 0 {
            shard.warnings.state("memory", capacity::out_of_memory(shard.settings.node, &limits.health));
        } else if has_timed_out(self.memory_fitted_at, shard.ticks, shard.settings) {
            let cause = match limits.memory {
                _ if self.sizes.is_behind => "replicas that are catching up",
                MemoryLimits { wants_snapshots: true, .. } => "snapshots of the groups that have shrunk",
                _ => "requests, connections and the allocator",
            };
            shard.warnings.state(
                "waiting_for_memory",
                format!("writes that add bytes wait at this node, until {cause} have freed memory"),
            );
        }
        if limits.health.free_space_bytes <= 0 {
            shard.warnings.state("disk_space", self.why_full(&limits, shard.storage.wal.stats().disk_full));
        }
    }

    /// The warning for a shard without free disk space. `was_refused` means that the kernel has denied the log more
    /// space.
    fn why_full(&self, limits: &TickLimits, was_refused: bool) -> String {
        const RESULT: &str = "As a leader it takes no writes that add data, until";
        let (data, volume) = (self.sizes.state_bytes >> 20, self.volume.map_or(0, |part| part.own_bytes) >> 20);
        let share =
            format!("a shard may use {volume} MiB, too little for {data} MiB of data with its snapshots and its log");
        let is_too_small = limits.disk.free_bytes <= 0 || limits.disk.log_must_shrink;
        if limits.is_held_by_backup {
            format!(
                "the disk is full: a backup still reads an older snapshot, whose space the next one needs. {RESULT} that backup ends"
            )
        } else if !is_too_small && was_refused {
            format!(
                "the disk is full: the kernel gives the log no more space. {RESULT} you free some space, or raise the disk \
                 quota or the limit of open files"
            )
        } else if !is_too_small {
            format!(
                "the log is full: it has reached segments_max or its share of the volume, and snapshots fail, are slow, or wait \
                 for a group without a majority. {RESULT} a snapshot frees a part of it"
            )
        } else if self.is_under_quota {
            format!(
                "the disk quota of this node's user or group is used up: {share}. {RESULT} you raise the quota or delete keys"
            )
        } else {
            format!("the disk is full: {share}. {RESULT} you free some space or delete keys")
        }
    }
}
