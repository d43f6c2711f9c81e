//! One shard: all groups of one core, their WAL, their clients and peers, as a state machine without I/O.
//!
//! Data path 6a/9 (a turn's records go to the disk).
//! The host (glommio or the simulator) delivers events: ticks, bytes from clients or peers, and disk completions. After
//! the available events it calls [`Shard::turn`], and then sends the outgoing bytes.
//! Invariants: a shard never waits or blocks, and reads no clock: the host passes the time in. Its limits bound its
//! memory. It accesses no other shard.
//!
//! `Shard` routes events to its parts, and decides in which order they run. A part owns its state, sees the shard
//! only through a port (`port.rs`), and never calls `Shard`.

pub mod board;
mod cluster;
pub mod control;
mod fitness;
mod groups;
pub(crate) mod lifecycle;
mod links;
mod long_tasks;
pub(crate) mod observe;
mod peer_input;
mod port;
mod redis;
mod repair;
mod requests;
mod resources;

#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
mod scrub;
mod settings;

use ringraft_raft::{GroupId, NodeId, Role};
use ringraft_wal::{Completed, Disk, DiskCompletion, Durable, ReadDone, ReadError, Wal};

use self::control::Control;
use self::fitness::Fitness;
use self::groups::Groups;
use self::lifecycle::founding::Founding;
use self::lifecycle::reload::Reloads;
use self::lifecycle::replicas::Replicas;
use self::links::LinkWatch;
use self::observe::changes::{Changes, GroupChange};
use self::observe::clocks::ClockWatch;
use self::observe::stragglers::Stragglers;
use self::port::port;
use self::redis::Redis;
use self::repair::Repair;
use self::requests::buffers::RequestBuffers;
use self::requests::waiting::WaitingRequests;
use self::requests::watches;
use self::resources::ShardResources;
use self::scrub::Scrub;
use crate::background::Background;
use crate::capacity::Capacity;
use crate::group::leadership::LeaderChange;
use crate::metrics::readings::ShardCounters;
use crate::metrics::record::Recorder;
use crate::ports::clients::Clients;
use crate::ports::fatal::Fatal;
use crate::ports::io::{Budget, Io, Now};
use crate::ports::losses::Losses;
use crate::ports::peers::Peers;
use crate::ports::settings::Tuning;
use crate::ports::storage::{FileOwner, ReadOwner, Storage};
use crate::ports::warnings::Warnings;
use crate::rounds::{RoundEvent, Rounds, flush_starts};

pub use self::lifecycle::{introductions, reload, replicas, shutdown, startup};
pub use self::observe::{changes, inspect, status};
pub use self::requests::admission;
pub use crate::compat::{life, live};
pub use crate::group::membership::encode::ConfigurationError;
pub use crate::group::membership::plan::{TARGET_NODES_MAX, Target, TargetError};
/// Another name of [`startup`].
pub use lifecycle::startup as restore;
pub use repair::{RepairStatus, RepairStep};
pub use settings::{FIRST_ELECTION_TICKS, SecuritySettings, ShardSettings, WatchSettings};

/// One shard of a node.
pub struct Shard<D: Disk> {
    settings: ShardSettings,
    groups: Groups,
    replicas: Replicas,
    control: Control,
    reloads: Reloads,
    io: Io<D>,
    durables: Vec<Durable>,
    redis: Redis,
    buffers: RequestBuffers,
    waiting: WaitingRequests,
    resources: ShardResources,
    clocks: ClockWatch,
    fitness: Fitness,
    links: LinkWatch,
    stragglers: Stragglers,
    repair: Repair,
    scrub: Scrub,
    ticks: u64,
    /// Tick at which the WAL last made progress while something was in flight.
    flush_progress_tick: u64,
    /// The last tick at which a disk read completed, or none was in flight.
    read_progress_tick: u64,
    stalled: bool,
    stopping: bool,
    /// The shard is about to stop, and takes no more entries.
    is_closed: bool,
    founding: Founding,
    changes: Changes,
    /// Reads the CPU time of the process, only for the status. A simulated host gives none.
    pub(crate) cpu_clock: Option<fn() -> u64>,
    /// Only for the status: how the host does its I/O, and what its machine withholds.
    pub(crate) io_backend: &'static str,
    pub(crate) caveats: Vec<String>,
    /// Only for the texts of refusals: the address on which the node's first shard listens.
    pub(crate) listen_address: String,
    /// Only for the status: the connections whose clients do not follow a change of the number of shards.
    pub(crate) old_clients: u64,
}

impl<D: Disk> Shard<D> {
    /// A shard over a recovered WAL and its loaded groups.
    #[must_use]
    pub(crate) fn new(settings: ShardSettings, groups: Groups, mut wal: Wal<D>, disk: D) -> Self {
        wal.repeat_refused_writes();
        let live = &settings.live;
        // A client's watch is registered in each group separately, so the limit is multiplied by the number of groups.
        let groups_here = (u32::from(settings.shard)..settings.groups).step_by(settings.shards.max(1).into()).count();
        let watches_max = settings.watches.watches_max * groups_here;
        let clients = Clients::new(live.connections_max, live.reply_bytes_max, watches_max);
        let mut peers = Peers::new(settings.others(), settings.peer_queue_bytes_max);
        // A node without peers has seen all members already.
        peers.cluster_protocol.observe(peers.sighting(settings.topology.epoch()));
        let (counters, rounds) = (ShardCounters::default(), Rounds::new(live.commit_delay_max_us, live.large_round));
        let founding = Founding::new(&settings);
        Self {
            settings,
            groups,
            replicas: Replicas::default(),
            control: Control::default(),
            reloads: Reloads::default(),
            io: Io {
                storage: Storage::new(wal, disk),
                clients,
                peers,
                counters,
                metrics: Recorder::default(),
                tuning: Tuning::default(),
                rounds,
                background: Background::default(),
                snapshots: Budget::default(),
                capacity: Capacity::default(),
                losses: Losses::default(),
                warnings: Warnings::default(),
                now_us: 0,
                unix_ms: 0,
                read_deadline_us: None,
                more_work: false,
            },
            durables: Vec::new(),
            redis: Redis::default(),
            buffers: RequestBuffers::default(),
            waiting: WaitingRequests::default(),
            resources: ShardResources::default(),
            clocks: ClockWatch::default(),
            fitness: Fitness::default(),
            links: LinkWatch::default(),
            stragglers: Stragglers::default(),
            repair: Repair::default(),
            scrub: Scrub::default(),
            ticks: 0,
            flush_progress_tick: 0,
            read_progress_tick: 0,
            stalled: false,
            cpu_clock: None,
            io_backend: "simulated",
            caveats: Vec::new(),
            listen_address: String::new(),
            old_clients: 0,
            stopping: false,
            is_closed: false,
            founding,
            changes: Changes::default(),
        }
    }

    /// Sets the tuning, before the first event.
    #[doc(hidden)]
    pub fn tune(&mut self, tuning: Tuning) {
        self.io.tuning = tuning;
    }

    /// Why the node must stop, once something fatal has happened.
    #[must_use]
    pub fn fatal(&self) -> Option<&Fatal> {
        self.io.storage.fatal()
    }

    /// Ticks since the shard was created.
    #[must_use]
    pub fn ticks(&self) -> u64 {
        self.ticks
    }

    /// The client connections, for the host.
    pub fn clients(&mut self) -> &mut Clients {
        &mut self.io.clients
    }

    /// The links to peers, for the host.
    pub fn peers(&mut self) -> &mut Peers {
        &mut self.io.peers
    }

    /// The disk, for the host.
    pub fn disk(&mut self) -> &mut D {
        &mut self.io.storage.disk
    }

    /// The memory that the client connections of this shard may have together.
    pub(crate) fn connection_bytes_max(&self) -> u64 {
        self.io.capacity.buffer_bytes_max()
    }

    /// Whether the node should keep no unused memory for later.
    #[inline]
    pub(crate) fn is_short_of_memory(&self) -> bool {
        self.io.capacity.limits().memory.is_short
    }

    /// The memory of the buffers in which writes wait. Between two turns it only grows.
    #[inline]
    pub(crate) fn write_buffer_bytes(&self) -> u64 {
        self.buffers.held_bytes()
    }

    /// Records the memory that the client connections use, and the bytes that wait in them.
    pub(crate) fn set_connection_bytes(&mut self, held_bytes: u64, waiting_bytes: u64) {
        self.resources.set_connection_bytes(held_bytes, waiting_bytes);
    }

    /// This tick's share of the changes in the groups, for the node's log.
    pub(crate) fn changes(&mut self) -> Vec<GroupChange> {
        self.changes.take(&port!(self))
    }

    /// Sets the time. Call it before every event, with a time taken after the event's data arrived. Leases, read
    /// staleness and times to live use the monotonic clock, and absolute times the wall clock. None of them works without this call.
    pub fn observe_time(&mut self, now: Now) {
        self.io.now_us = self.io.now_us.max(now.clock_us);
        self.io.unix_ms = self.io.peers.table.observe_time(self.io.now_us, now.unix_ms);
    }

    /// Advances logical time by one tick. Missed ticks are not made up: ticks must never come too fast, because
    /// followers use them to measure how long they withhold their votes.
    pub fn tick(&mut self) {
        self.ticks += 1;
        if self.settings.shard == 0 {
            self.control.read_users(&mut port!(self));
        }
        self.io.clients.forget_usages(self.io.now_us);
        self.io.clients.send_late();
        self.run_redis(Redis::tick);
        self.io.storage.wal.tick(&mut self.io.storage.disk);
        // Record in `wal.reach` only applied entries as committed. The next start then knows that they have fitted into
        // memory.
        let unapplied = self.groups.iter().map(|group| (group.id().0, group.state.last_applied() + 1));
        self.io.storage.wal.note_reach(self.stopping, unapplied, &mut self.io.storage.disk);
        self.watch_disk();
        self.io.warnings.tick(self.io.now_us);
        if self.settings.is_report_due(self.ticks) {
            self.fitness.update(self.stalled, self.io.capacity.limits().is_log_stuck, &mut port!(self).for_fitness());
            self.step_down_if_blocked();
            self.resources.report(&self.fitness, &mut port!(self));
            self.clocks.warn(self.io.clock_off_ms(), &mut port!(self).observing());
            self.stragglers.observe(&mut port!(self).observing());
            watches::check_progress(self.stalled, &mut port!(self).for_watches());
            self.groups.iter().for_each(|group| group.repeat_log_time(&mut self.io.peers, self.io.now_us));
        }
        self.fitness.ask_peers(self.repair.has_log(), &mut port!(self).for_fitness());
        self.repair.tick(&mut port!(self));
        debug_assert!(self.groups.iter().all(|group| !self.repair.lacks(group.id())), "a lost group has no replica");
        debug_assert!(
            !self.founding.is_newcomer() || self.groups.iter().all(|group| group.core().role() == Role::Follower),
            "a newcomer does not campaign"
        );
        let io = &mut self.io;
        if self.stalled || self.founding.is_newcomer() {
            // No heartbeats and no candidacy while the local disk is stalled, or before this node participates.
            return self.groups.for_each(|group| group.read_server(io).tick_follower_reads());
        }
        self.io.snapshots.refill(&self.settings.live.snapshots);
        self.scrub.tick(&mut port!(self).for_scrub());
        self.resources.reclaim(&mut port!(self));
        self.replicas.tick(&mut self.io.storage);
        self.links.tick(&mut port!(self));
        self.groups.tick(self.settings.live.proposals_max, &mut self.io);
        self.tick_long_tasks();
        self.resources.end_tick(&mut port!(self));
        self.founding.first_elections(&mut port!(self));
        self.hand_over_to_stop();
        let digest_ticks = u64::from(self.settings.live.digest_ticks.max(1));
        if self.ticks.is_multiple_of(digest_ticks) {
            for group in self.groups.iter().filter(|group| group.is_leader()) {
                if let Some((index, hash)) = group.state.digests().of_round(self.ticks / digest_ticks) {
                    self.io.peers.send_digest(group.id(), index, hash);
                }
            }
        }
    }

    /// Makes leaders step down that cannot commit with the voters that they reach (`fitness.rs`). A normal handover is
    /// not possible, because it waits for the leader's entries to be committed.
    fn step_down_if_blocked(&mut self) {
        for group in self.fitness.blocked_groups(&port!(self).for_fitness()) {
            if let Some(group) = self.groups.get_mut(group) {
                group.change_leader(LeaderChange::StepDown, &mut self.io);
            }
        }
    }

    /// Makes leaders step down if a flush, or a read that a follower waits for, takes too long, even if the disk
    /// reports no error (etcd #15247).
    fn watch_disk(&mut self) {
        // A full log that waits for a new segment also counts as waiting for the disk.
        let full = || self.io.storage.wal.is_making_segment() && !self.io.storage.has_space_to_lead();
        if (self.io.storage.wal.in_flight() == 0 && !full()) || self.io.storage.wal.waits_for_space() {
            self.flush_progress_tick = self.ticks;
        }
        if self.io.storage.wal.reads_in_flight() == 0 {
            self.read_progress_tick = self.ticks;
        }
        let waited = self.ticks - self.flush_progress_tick.min(self.read_progress_tick);
        let stalled = rules::disk_is_stalled(waited, self.settings.live.disk_stall_ticks);
        if stalled && !self.stalled {
            self.io.counters.disk_stalls += 1;
            let io = &mut self.io;
            self.groups.for_each(|group| {
                if group.is_leader() {
                    group.change_leader(LeaderChange::StepDown, io);
                }
            });
        }
        self.stalled = stalled;
    }

    /// The link to `node` is up, with this protocol version.
    pub fn peer_connected(&mut self, node: NodeId, protocol: u16) {
        self.control.on_link(node, &port!(self));
        self.io.peers.connected(node, protocol);
        links::observe_protocols(None, &mut port!(self));
        links::introduce(node, &mut port!(self));
        self.resources.on_link(node, &mut port!(self));
        for group in self.groups.iter().filter(|group| group.core().membership().contains(node)) {
            group.send_log_time(node, &mut self.io.peers, self.io.now_us);
        }
    }

    /// The link to `node` broke.
    pub fn peer_disconnected(&mut self, node: NodeId) {
        self.io.peers.disconnected(node);
        self.groups.for_each(|group| group.on_unreachable(node, &mut self.io));
    }

    /// The process of `node` seems to have ended: its links have closed, and its port refuses connections.
    #[doc(hidden)]
    pub fn peer_ended(&mut self, node: NodeId) {
        links::on_ended(node, &mut port!(self));
    }

    /// Handles a disk completion.
    pub fn disk_done(&mut self, completion: DiskCompletion<D::Buffer>) {
        self.io.metrics.timeline.caused_by(0);
        let mut durables = std::mem::take(&mut self.durables);
        durables.clear();
        match self.io.storage.wal.complete(completion, &mut durables, &mut self.io.storage.disk) {
            Ok(Some(Completed::Reads(reads))) => {
                self.read_progress_tick = self.ticks;
                reads.iter().for_each(|read| self.read_done(read));
            }
            Ok(Some(Completed::Snapshot(done))) => {
                self.read_progress_tick = self.ticks;
                self.io.storage.on_file_done(done.snapshot);
                let owner = self.io.storage.take_file_owner(done.ticket);
                if let (None, Err(error)) = (owner, &done.result) {
                    let text = format!("{} takes space until the node restarts: {error}", done.snapshot);
                    self.io.warnings.error("removing snapshots", text);
                }
                if owner == Some(FileOwner::Scrub) {
                    self.scrub.on_read(&done, &mut port!(self).for_scrub());
                } else if let (Some(group), Some(owner)) = (self.groups.get_mut(GroupId(done.snapshot.group)), owner) {
                    group.on_file_done(owner, &done, &mut self.io);
                }
            }
            Ok(None) => {}
            Err(error) => self.io.storage.fail(Fatal::Wal(error.to_string())),
        }
        self.scrub.on_completion(&self.io.storage, self.io.now_us);
        if !durables.is_empty() {
            self.flush_progress_tick = self.ticks;
        }
        self.io.metrics.durable(self.io.storage.wal.durable_sequence(), self.io.now_us);
        if let Some(took_us) = self.fitness.on_durable(self.io.storage.wal.durable_sequence(), self.io.now_us) {
            self.io.rounds.note(RoundEvent::Flushed(took_us), self.io.now_us);
        }
        for durable in &durables {
            if let Some(group) = self.groups.get_mut(GroupId(durable.group)) {
                group.on_durable(durable, &mut self.io);
            }
        }
        self.durables = durables;
    }

    fn read_done(&mut self, read: &ReadDone) {
        let owner = self.io.storage.take_read_owner(read.ticket);
        match (&read.result, self.groups.get_mut(GroupId(read.group)), owner) {
            (Ok(records), Some(group), Some(owner)) => group.on_log_read(owner, read.ticket, records, &mut self.io),
            (Err(_), Some(group), Some(owner @ ReadOwner::Tail)) => {
                group.on_log_read(owner, read.ticket, &[], &mut self.io);
            }
            (Ok(_), ..) => {}
            // The unreadable entry is already applied, so the follower can get a snapshot instead.
            (Err(error), Some(group), Some(ReadOwner::Follower(node)))
                if unread_index(read, error) <= group.state.last_applied() =>
            {
                self.io.storage.wal.retire_entry(read.group, read.first_index, error.to_string());
                group.snapshots.release(unread_index(read, error));
                group.on_unreachable(node, &mut self.io);
            }
            (Err(error), ..) => self.io.storage.fail(Fatal::Wal(error.to_string())),
        }
    }

    /// Ends a turn: waiting requests become entries if the WAL can flush them now, reads are confirmed, one flush batch
    /// is handed to the disk.
    pub fn turn(&mut self) {
        self.io.counters.turns += 1;
        self.io.more_work = false;
        while let Some(node) = self.io.peers.next_lost() {
            self.groups.for_each(|group| group.on_unreachable(node, &mut self.io));
        }
        self.io.clients.begin_slice();
        self.answer_held();
        self.admit_waiting();
        self.run_redis(Redis::begin_turn);
        // Hold requests while no further flush may start, and a little longer if more requests are expected.
        let (open, can_flush) = (self.groups.open_writes(), self.io.storage.wal.can_submit());
        let plan = self.io.rounds.plan(self.io.now_us, open, can_flush);
        self.io.more_work |= plan.flushes_first;
        // Keep the read deadline until it has passed or no read round is in flight. Read rounds that fences
        // (`group/writes.rs`) start meanwhile must not postpone it, because other groups wait for it.
        self.io
            .read_deadline_us
            .take_if(|due_us| *due_us <= self.io.now_us || self.groups.read_deadline_us().is_none());
        self.groups.turn(|group| group.turn(plan, &mut self.io));
        self.io.read_deadline_us = self.io.read_deadline_us.or_else(|| self.groups.read_deadline_us());
        self.run_long_tasks(open.proposed > 0);
        self.run_redis(Redis::end_turn);
        self.io.peers.end_turn();
        if flush_starts(self.io.storage.wal.backlog_bytes()) {
            self.submit();
        }
        self.buffers.reclaim(self.io.capacity.buffer_bytes_max() / 2);
        // This turn may have made room, and no event would start the next one.
        self.io.more_work |= self.admit_waiting();
    }

    /// Submits pending records to the disk, and records the time.
    fn submit(&mut self) {
        let before = self.io.storage.wal.submitted_sequence();
        if let Err(error) = self.io.storage.wal.submit(&mut self.io.storage.disk) {
            self.io.storage.fail(Fatal::Wal(error.to_string()));
        }
        for sequence in before + 1..=self.io.storage.wal.submitted_sequence() {
            self.fitness.on_submitted(sequence, self.io.now_us);
            if let Some(size) = self.io.storage.wal.batch_size(sequence) {
                self.io.metrics.submitted(sequence, size, self.io.now_us);
            }
        }
    }

    /// When the next turn is due on the host's clock, unless an event triggers one earlier. `unread` says whether the
    /// host has deferred reading some client sockets.
    #[must_use]
    pub fn alarm_us(&self, unread: bool) -> Option<u64> {
        [
            self.io.rounds.alarm_us(unread),
            self.io.read_deadline_us,
            self.redis.alarm_us(),
            self.io.background.alarm_us(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// The time until which requests are held for batching.
    #[must_use]
    pub fn held_until_us(&self) -> Option<u64> {
        self.io.rounds.held_until_us()
    }

    /// The time until which the host may leave client input in the sockets. It must then read that input and run a
    /// turn. `None` if it must read at once.
    ///
    /// The host does this only for clients whose last input was short, complete and had a write.
    #[must_use]
    pub fn next_poll_us(&self) -> Option<u64> {
        self.io.rounds.next_poll_us()
    }

    /// Whether the host should run another turn soon even without an event. The host must also check this after taking
    /// outgoing bytes, because held replies may now have space.
    #[must_use]
    pub fn wants_turn(&self) -> bool {
        self.io.more_work || self.io.clients.has_relieved()
    }
}

/// The first entry that a failed read is known to have missed.
fn unread_index(read: &ReadDone, error: &ReadError) -> u64 {
    if let ReadError::Damaged { index, .. } = error { *index } else { read.first_index }
}
