//! One shard: all groups of one core, their WAL, their clients and peers, as a state machine without I/O.
//!
//! Data path 2/9 (router), 3/9 (admission) and 6a/9 (a turn's records go to the disk).
//! The host (glommio or the simulator) delivers events: ticks, bytes from clients or peers, and disk completions. After
//! the available events it calls [`Shard::turn`], and then sends the outgoing bytes.
//! Invariants: a shard never waits or blocks, and reads no clock: the host passes the time in. Its limits bound its
//! memory. It accesses no other shard.

pub mod admission;
pub mod board;
mod buffers;
pub mod changes;
pub mod control;
mod fitness;
mod founding;
mod groups;
mod heartbeats;
pub mod inspect;
pub mod introductions;
pub mod life;
pub mod live;
mod metrics;
mod redis;
pub mod replicas;
pub mod restore;
mod room;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
mod settings;
pub mod status;
mod stop;
pub(crate) mod unpin;
mod watches;

use ringraft_net::frame::{self, Frame, FrameKind};
use ringraft_net::limits::Limits;
use ringraft_net::redis::Arguments;
use ringraft_net::wire::{self, PeerBody, PeerMessage};
use ringraft_raft::{GroupId, Message, NodeId};
use ringraft_wal::{Completed, Disk, DiskCompletion, Durable, Wal};

use self::buffers::RequestBuffers;
use self::changes::Changes;
use self::control::Control;
use self::fitness::Fitness;
use self::founding::Founding;
use self::groups::Groups;
use self::live::Reloads;
use self::replicas::Dropped;
use self::room::Gauges;
use self::unpin::Shrinking;
use crate::group::Group;
use crate::group::leadership::LeaderChange;
use crate::group::ordering::TurnPlan;
use crate::group::reads::ReadIndexId;
use crate::metrics::counters::Counters;
use crate::metrics::record::Recorder;
use crate::ports::clients::Clients;
use crate::ports::convert::{self, Append};
use crate::ports::fatal::Fatal;
use crate::ports::io::{Budget, Io, Now};
use crate::ports::losses::Losses;
use crate::ports::peers::Peers;
use crate::ports::room::Room;
use crate::ports::rounds::Rounds;
use crate::ports::storage::Storage;
use crate::ports::warnings::Warnings;

pub use crate::group::membership::encode::ConfigurationError;
pub use crate::group::membership::plan::{TARGET_NODES_MAX, Target, TargetError};
pub use settings::{FIRST_ELECTION_TICKS, SecuritySettings, ShardSettings, WatchSettings};

/// One shard of a node.
pub struct Shard<D: Disk> {
    settings: ShardSettings,
    groups: Groups,
    dropped: Vec<Dropped>,
    control: Control,
    reloads: Reloads,
    /// Bounds on the frames of clients.
    frame_limits: Limits,
    io: Io<D>,
    durables: Vec<Durable>,
    /// The arguments of the Redis command that is being parsed.
    arguments: Arguments,
    /// Scripts of Redis clients.
    scripts: redis::Scripts,
    told_time: redis::ToldTime,
    buffers: RequestBuffers,
    gauges: Gauges,
    shrinking: Shrinking,
    fitness: Fitness,
    ticks: u64,
    /// Tick at which the WAL last made progress while something was in flight.
    flush_progress_tick: u64,
    /// The last tick at which a disk read completed, or none was in flight.
    read_progress_tick: u64,
    stalled: bool,
    stopping: bool,
    founding: Founding,
    changes: Changes,
    /// Reads the CPU time of the process, only for the status. A simulated host gives none.
    pub(crate) cpu_clock: Option<fn() -> u64>,
}

impl<D: Disk> Shard<D> {
    /// A shard over a recovered WAL and its restored groups.
    #[must_use]
    pub(crate) fn new(settings: ShardSettings, groups: Groups, wal: Wal<D>, disk: D) -> Self {
        let (live, frame_limits) = (&settings.live, settings.limits.client());
        let clients = Clients::new(live.connections_max, live.reply_bytes_max, settings.watches.watches_max);
        let others = settings.topology.nodes().iter().map(|node| node.id).filter(|node| *node != settings.node);
        let peers = Peers::new(others, settings.peer_queue_bytes_max);
        let (counters, rounds) = (Counters::default(), Rounds::new(live.commit_delay_max_us, live.large_round));
        let founding = Founding::new(&settings);
        Self {
            settings,
            groups,
            dropped: Vec::new(),
            control: Control::default(),
            reloads: Reloads::default(),
            frame_limits,
            io: Io {
                storage: Storage::new(wal, disk),
                clients,
                peers,
                counters,
                metrics: Recorder::default(),
                rounds,
                snapshots: Budget::default(),
                room: Room::default(),
                losses: Losses::default(),
                warnings: Warnings::default(),
                now_us: 0,
                unix_ms: 0,
                more_work: false,
            },
            durables: Vec::new(),
            arguments: Arguments::default(),
            scripts: redis::Scripts::default(),
            told_time: redis::ToldTime::default(),
            buffers: RequestBuffers::default(),
            gauges: Gauges::default(),
            shrinking: Shrinking::default(),
            fitness: Fitness::default(),
            ticks: 0,
            flush_progress_tick: 0,
            read_progress_tick: 0,
            stalled: false,
            cpu_clock: None,
            stopping: false,
            founding,
            changes: Changes::default(),
        }
    }

    /// Why the node must stop, once something fatal has happened.
    #[must_use]
    pub fn fatal(&self) -> Option<&Fatal> {
        self.io.storage.fatal()
    }

    /// Ticks since it was made.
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

    /// Sets the time. Call it before every event, with a time taken after the event's data arrived. Leases and read
    /// staleness use the monotonic clock, and key expiry the wall clock. None of them works without this call.
    pub fn observe_time(&mut self, now: Now) {
        self.io.now_us = self.io.now_us.max(now.clock_us);
        self.io.unix_ms = self.io.peers.conditions.observe(self.io.now_us, now.unix_ms);
        self.gauges.clock_off_ms = now.unix_ms.cast_signed().saturating_sub_unsigned(self.io.unix_ms);
    }

    /// Advances logical time by one tick. Missed ticks are not made up: ticks must never come too fast, because
    /// followers use them to measure how long they withhold their votes.
    pub fn tick(&mut self) {
        self.ticks += 1;
        if self.settings.shard == 0 {
            self.read_access();
        }
        self.io.clients.forget_usages(self.io.now_us);
        self.io.clients.send_late();
        self.tick_blocked();
        self.io.storage.wal.tick(&mut self.io.storage.disk);
        self.watch_disk();
        self.io.warnings.tick(self.io.now_us);
        if self.is_report_due() {
            self.judge_fitness();
            self.warn_of_room_and_time();
            self.tell_condition();
        }
        let io = &mut self.io;
        if self.stalled || self.founding.is_newcomer() {
            // No heartbeats and no candidacy while the local disk is stalled, or before this node participates.
            return self.groups.for_each(|group| group.read_server(io).tick_follower_reads());
        }
        self.io.snapshots.refill(&self.settings.live.snapshots);
        self.unpin_log();
        self.remove_dropped();
        let io = &mut self.io;
        self.groups.tick(io);
        self.io.room.is_crowded = self.is_crowded(); // a snapshot may have begun
        self.first_elections();
        self.hand_over_to_stop();
        if self.ticks.is_multiple_of(u64::from(self.settings.live.digest_ticks.max(1))) {
            for group in self.groups.iter().filter(|group| group.is_leader()) {
                if let Some((index, hash)) = group.state.digests().newest() {
                    self.io.peers.send_digest(group.id(), index, hash);
                }
            }
        }
    }

    /// Makes leaders step down if a flush, or a read that a follower waits for, takes too long, even if the disk
    /// reports no error (etcd #15247).
    fn watch_disk(&mut self) {
        // A full log that waits for a new segment also counts as waiting for the disk.
        let full = || self.io.storage.wal.is_making_segment() && !self.io.storage.has_room_to_lead();
        if self.io.storage.wal.in_flight() == 0 && !full() {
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

    /// Processes bytes from the peer `from`. Returns how many were consumed; the rest is an incomplete frame.
    ///
    /// # Errors
    /// The link must close: a frame or its records are damaged or do not belong here, or `from` was removed from the
    /// cluster, which it learns when it dials again.
    pub fn peer_bytes(&mut self, from: NodeId, bytes: &[u8]) -> Result<usize, String> {
        if self.settings.topology.removed().binary_search(&from.0).is_ok() {
            return Err(format!("node {from} was removed from the cluster"));
        }
        let mut start = 0;
        while let Some(parsed) =
            frame::parse(&bytes[start..], &self.peer_limits()).map_err(|error| error.to_string())?
        {
            self.peer_frame(from, &parsed)?;
            start += parsed.total_bytes;
        }
        Ok(start)
    }

    fn peer_limits(&self) -> Limits {
        Limits { frame_bytes_max: Limits::PEER.frame_bytes_max, ..self.frame_limits }
    }

    fn peer_frame(&mut self, from: NodeId, parsed: &Frame<'_>) -> Result<(), String> {
        if self.founding.is_newcomer() && !matches!(parsed.kind, FrameKind::Report | FrameKind::TransferWish) {
            return Ok(()); // to the other nodes' groups, this node appears to be down
        }
        self.io.metrics.timeline.caused_by(from.0);
        match parsed.kind {
            FrameKind::Raft => {
                let message = wire::view_peer_message(parsed.head).map_err(|error| error.to_string())?;
                if self.on_read_index_message(from, &message)? {
                    return Ok(());
                }
                let (group, message) = convert::from_wire(&message)?;
                if self.stopping && matches!(message, Message::TimeoutNow { .. }) {
                    return Ok(()); // keep leading, or pick a successor that is staying
                }
                self.with_replica(group, |replica, io| replica.on_message(from, message, io))
            }
            FrameKind::Append => {
                self.scripts.note_others(self.io.now_us);
                let message = wire::view_peer_message(parsed.head).map_err(|error| error.to_string())?;
                let (group, append): (GroupId, Append) = convert::append_from_wire(&message)?;
                let taken = |replica: &mut Group, io: &mut Io<D>| replica.on_append(from, &append, parsed.tail, io);
                match self.replica(group)? {
                    Some((replica, io)) => taken(replica, io),
                    None => Ok(()),
                }
            }
            FrameKind::Digest => {
                let digest = wire::view_digest(parsed.head).map_err(|error| error.to_string())?;
                self.with_replica(GroupId(digest.group), |replica, io| {
                    match replica.state.digests().compare(replica.id(), digest.index, digest.hash) {
                        Ok(is_compared) => io.counters.digests_compared += u64::from(is_compared),
                        Err(fatal) => io.storage.fail(fatal),
                    }
                })
            }
            FrameKind::Snapshot => {
                let piece = wire::view_snapshot_piece(parsed.head).map_err(|error| error.to_string())?;
                let tail = parsed.tail;
                self.with_replica(GroupId(piece.group), |replica, io| replica.on_snapshot_piece(from, &piece, tail, io))
            }
            FrameKind::SnapshotAnswer => {
                let answer = wire::view_snapshot_answer(parsed.head).map_err(|error| error.to_string())?;
                self.with_replica(GroupId(answer.group), |replica, io| replica.on_snapshot_answer(from, &answer, io))
            }
            FrameKind::Heartbeats => self.on_heartbeats(from, parsed.head),
            FrameKind::HeartbeatAnswers => self.on_heartbeat_answers(from, parsed.head),
            FrameKind::Report if parsed.correlation == wire::CONDITION => self.on_condition(from, parsed.head),
            FrameKind::Report => self.on_report(from, parsed.head),
            FrameKind::TransferWish => self.on_transfer_request(parsed.head),
            other => Err(format!("a peer may not send a frame of kind {other:?}")),
        }
    }

    /// The replica that a peer's frame is for. A missing one is counted but is not an error: members change.
    fn replica(&mut self, group: GroupId) -> Result<Option<(&mut Group, &mut Io<D>)>, String> {
        if !self.groups.lives_here(group) {
            return Err(format!("group {group} does not live here"));
        }
        let replica = self.groups.get_mut(group);
        self.io.counters.frames_without_replica += u64::from(replica.is_none());
        Ok(replica.map(|replica| (replica, &mut self.io)))
    }

    fn with_replica(&mut self, group: GroupId, take: impl FnOnce(&mut Group, &mut Io<D>)) -> Result<(), String> {
        if let Some((replica, io)) = self.replica(group)? {
            take(replica, io);
        }
        Ok(())
    }

    /// Handles the read-index requests and responses of follower reads. Returns `false` for any other message.
    fn on_read_index_message(&mut self, from: NodeId, message: &PeerMessage) -> Result<bool, String> {
        let group = GroupId(message.group);
        match message.body {
            PeerBody::ReadIndex { incarnation, question } => {
                let id = ReadIndexId { incarnation, number: question };
                self.with_replica(group, |replica, io| replica.on_read_index(from, id, io))?;
            }
            PeerBody::ReadIndexResponse { incarnation, question, index, confirmed } => {
                let (id, index) = (ReadIndexId { incarnation, number: question }, confirmed.then_some(index));
                self.with_replica(group, |replica, io| replica.on_read_index_response(from, id, index, io))?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// The link to `node` is up, with this protocol version.
    pub fn peer_connected(&mut self, node: NodeId, protocol: u16) {
        self.await_report_of(node);
        self.io.peers.connected(node, protocol);
        self.taken_by(node);
        self.tell_condition_to(node);
    }

    /// The link to `node` broke.
    pub fn peer_disconnected(&mut self, node: NodeId) {
        self.io.peers.disconnected(node);
        self.groups.for_each(|group| group.on_unreachable(node, &mut self.io));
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
                if let (Some(group), Some(owner)) = (self.groups.get_mut(GroupId(done.snapshot.group)), owner) {
                    group.on_file_done(owner, &done, &mut self.io);
                }
            }
            Ok(None) => {}
            Err(error) => self.io.storage.fail(Fatal::Wal(error.to_string())),
        }
        if !durables.is_empty() {
            self.flush_progress_tick = self.ticks;
        }
        self.io.metrics.durable(self.io.storage.wal.durable_sequence(), self.io.now_us);
        self.fitness.on_durable(self.io.storage.wal.durable_sequence(), self.io.now_us);
        for durable in &durables {
            if let Some(group) = self.groups.get_mut(GroupId(durable.group)) {
                group.on_durable(durable, &mut self.io);
            }
        }
        self.durables = durables;
    }

    fn read_done(&mut self, read: &ringraft_wal::ReadDone) {
        let owner = self.io.storage.take_read_owner(read.ticket);
        match &read.result {
            Ok(records) => {
                if let (Some(group), Some(owner)) = (self.groups.get_mut(GroupId(read.group)), owner) {
                    group.on_log_read(owner, read.ticket, records, &mut self.io);
                }
            }
            Err(error) => self.io.storage.fail(Fatal::Wal(error.to_string())),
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
        self.run_scripts();
        // Hold requests while no further flush may start, and a little longer if more requests are expected.
        let (open, can_flush) = (self.groups.open_writes(), self.io.storage.wal.can_submit());
        let is_late = self.io.rounds.is_late(self.io.now_us);
        let may_propose = self.io.rounds.begins(self.io.now_us, open, can_flush);
        let keeps_quorum = self.io.rounds.keeps_quorum();
        let flushes_first = self.io.rounds.flushes_first(can_flush);
        self.io.more_work |= flushes_first;
        let plan = TurnPlan { may_propose, is_late, keeps_quorum, flushes_first };
        self.groups.turn(|group| group.turn(plan, &mut self.io));
        self.wake_blocked(false);
        self.end_script_turn();
        self.io.peers.end_turn();
        if !self.io.rounds.holds_flush(self.io.now_us, self.io.storage.wal.backlog_bytes()) {
            self.submit();
        }
        self.buffers.reclaim(self.io.room.buffer_bytes_max / 2);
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
        let rounds = &self.io.rounds;
        let next_look_us = rounds.next_look_us().filter(|_| unread);
        [rounds.held_until_us(), rounds.flush_held_until_us(), rounds.late_us(), next_look_us, self.script_alarm_us()]
            .into_iter()
            .flatten()
            .min()
    }

    /// The time until which requests are held for batching.
    #[must_use]
    pub fn held_until_us(&self) -> Option<u64> {
        self.io.rounds.held_until_us()
    }

    /// The time until which the next flush waits for the entries of other leaders.
    #[must_use]
    pub fn flush_held_until_us(&self) -> Option<u64> {
        self.io.rounds.flush_held_until_us()
    }

    /// The time until which the host may leave client input in the sockets. It must then read that input and run a
    /// turn. `None` if it must read at once.
    #[must_use]
    pub fn next_look_us(&self) -> Option<u64> {
        self.io.rounds.next_look_us()
    }

    /// Whether the host should run another turn soon even without an event. The host must also check this after taking
    /// outgoing bytes, because held replies may now have room.
    #[must_use]
    pub fn wants_turn(&self) -> bool {
        self.io.more_work || self.io.clients.has_relieved()
    }
}
