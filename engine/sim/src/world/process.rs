//! The life of a node's process: start, recovery, pause, graceful stop.
//!
//! This file is the counterpart of `engine/src/host/startup/start.rs` and `open.rs`. Invariants:
//! - A shard serves nothing before the production recovery has accepted its disk.
//! - Shards open one by one, so one may serve while another recovers or fails. The shards of a new node start together.
//! - A node that refuses its disk stays down. That is a violation unless the disk was damaged.
//! - The recovered state is compared with the state that the node had reported durable.

use std::collections::BTreeMap;
use std::sync::Arc;

use ringraft_access::Access;
use ringraft_engine::capacity::ShardFiles;
use ringraft_engine::data_dir::{Files, Task};
use ringraft_engine::identity::creation_goes_on;
use ringraft_engine::ports::settings::LiveSettings;
use ringraft_engine::server::{Local, ShardServer};
use ringraft_engine::shard::board::NodeBoard;
use ringraft_engine::shard::shutdown::End;
use ringraft_engine::shard::{Shard, ShardSettings, WatchSettings};
use ringraft_engine::snapshot::{FileLoader, load_within};
use ringraft_engine::topology::Topology;
use ringraft_raft::{Config, NodeId};

use super::World;
use crate::checkers::turns::WorkBefore;
use crate::checkers::{Checked, Violation};
use crate::disk::{OpenError, SimDisk};
use crate::events::Event;
use crate::nemesis::Trap;
use crate::network::{Delivery, LinkId, Side};
use crate::node::{Deferred, Housekeeping, LAYOUT, Lost, Process, SimHost, SimNodeState};

/// Segments a disk has space for while it is not full.
pub(super) const SPACE_SEGMENTS: u32 = 1 << 16;
/// Pause between two tries to lock the files of a log (as in the production disk).
pub(super) const LOCK_PAUSE_US: u64 = 10_000;
/// How long a graceful stop may take (as in the production host).
const STOP_TIMEOUT_US: u64 = 3_000_000;
/// The delay before a start that hit a full disk is retried.
const FULL_RETRY_US: u64 = 1_000_000;
/// Time between two comparisons of the replicas' state hashes.
const DIGEST_US: u64 = 1_000_000;
/// Time between two passes of the scrub.
const SCRUB_US: u64 = 2_000_000;
/// A new member may lag by this many bytes when it becomes a voter.
const CATCH_UP_BYTES: u64 = 64 << 10;
/// Connections of clients at one address; more than any client makes.
const CONNECTIONS_PER_ADDRESS_MAX: usize = 1_024;

impl World {
    /// Starts the process of a node that is down.
    pub(crate) fn start(&mut self, node: usize, attempt: u32) -> Checked {
        let sim_node = &mut self.nodes[node];
        if sim_node.state != SimNodeState::Down
            || sim_node.starts != attempt
            || sim_node.refused.is_some()
            || !sim_node.may_start()
        {
            return Ok(());
        }
        if sim_node.lost == Some(Lost::Wiped) && !sim_node.newcomer {
            // `identity.rs`: a directory that holds no node is not used without --init.
            sim_node.refused = Some(String::from("its directory holds no node"));
            self.statistics.refused_starts += 1;
            self.note(format_args!("n{} refuses to start over an empty directory", node + 1));
            return Ok(());
        }
        sim_node.state = SimNodeState::Opening;
        sim_node.incarnation += 1;
        sim_node.powered = true;
        sim_node.may_fail = false;
        sim_node.has_kept_shards = false;
        let incarnation = sim_node.incarnation;
        let stalled_until_us = sim_node.trouble.stalled_until_us;
        let due = self.network.reboot(node, self.events.now_us());
        self.due(due);
        if stalled_until_us == u64::MAX {
            return Ok(()); // the start hangs on the stalled disk
        }
        if self.task_at_start(node).is_some() {
            let wanted_us = self.now_us() + self.streams.host.magnitude(2_000, self.plan.open_us);
            self.events.at(wanted_us.max(stalled_until_us), Event::Maintain { node, incarnation });
        } else {
            self.open_shards(node);
        }
        Ok(())
    }

    pub(super) fn open_shards(&mut self, node: usize) {
        let sim_node = &self.nodes[node];
        let (incarnation, stalled_until_us) = (sim_node.incarnation, sim_node.trouble.stalled_until_us);
        let mut delay_us = 0;
        for shard in 0..sim_node.media.len() {
            if shard == 0 || !sim_node.being_made {
                delay_us = self.streams.host.magnitude(2_000, self.plan.open_us);
            }
            let wanted_us = self.now_us() + delay_us;
            self.events.at(wanted_us.max(stalled_until_us), Event::Opened { node, incarnation, shard });
        }
    }

    /// A shard of the process has read its log.
    pub(crate) fn opened(&mut self, node: usize, incarnation: u32, shard: usize) -> Checked {
        let sim_node = &mut self.nodes[node];
        if sim_node.incarnation != incarnation || sim_node.state != SimNodeState::Opening {
            return Ok(());
        }
        let is_ending = sim_node.process.as_ref().is_some_and(|process| process.board.life().end().is_some());
        if sim_node.trouble.stalled_until_us == u64::MAX || is_ending {
            return Ok(());
        }
        if sim_node.media.iter().any(|medium| medium.is_written_to()) && sim_node.process.is_none()
            || sim_node.media[shard].is_written_to()
        {
            self.events.after(LOCK_PAUSE_US, Event::Opened { node, incarnation, shard });
            return Ok(());
        }
        if sim_node.process.is_none() {
            self.begin_process(node)?;
        }
        if self.nodes[node].state != SimNodeState::Opening {
            return Ok(()); // a trap killed the process
        }
        let failing_reads = &mut self.nodes[node].trouble.failing_reads;
        if *failing_reads > 0 {
            if *failing_reads != u32::MAX {
                *failing_reads -= 1;
            }
            return self.cannot_start(node, shard, "a read failed");
        }
        let dirs = LAYOUT.shard(shard as u16, &self.nodes[node].directory);
        if !self.carry_out(node, Task::Open(shard as u16))? {
            return Ok(());
        } else if dirs.is_discarded(&self.nodes[node].directory) {
            return self.begin_repair(node, shard);
        }
        self.use_log(node, shard, &dirs.log);
        if !self.nodes[node].makes_logs && self.nodes[node].media[shard].is_empty() {
            return self.refused(node, shard, "the write-ahead log is missing");
        }
        match self.open_shard(node, shard, false)? {
            Err(error @ (OpenError::Refused(_) | OpenError::NoBeginning(_)))
                if self.plan.repairs && self.nodes[node].lost == Some(Lost::Damaged) =>
            {
                self.note(format_args!("n{} shard {shard} discards its log: {error:?}", node + 1));
                // As after `ringraft repair`, or with the setting `repair = auto`.
                let has_crashed =
                    self.streams.crash.chance(300_000) && !self.carry_out(node, Task::Discard(shard as u16))?;
                if has_crashed { Ok(()) } else { self.begin_repair(node, shard) }
            }
            Ok(_) if !self.carry_out(node, Task::AbandonRepair(shard as u16))? => Ok(()),
            Ok(host) => self.serve(node, shard, host),
            Err(OpenError::NoSpace) => self.cannot_start(node, shard, "no space"),
            Err(OpenError::Refused(error)) => self.refused(node, shard, &error.to_string()),
            Err(OpenError::NoBeginning(error)) => self.refused(node, shard, &error.to_string()),
        }
    }

    fn begin_repair(&mut self, node: usize, shard: usize) -> Checked {
        if !self.carry_out(node, Task::BeginRepair(shard as u16))? {
            return Ok(());
        }
        self.use_log(node, shard, &LAYOUT.shard(shard as u16, &self.nodes[node].directory).new);
        let host = self.open_shard(node, shard, true)?.expect("an empty log opens, also without space");
        self.serve(node, shard, host)
    }

    /// Whether the disk has no space for another file of a shard.
    pub(super) fn is_full(&self, node: usize, shard: usize) -> bool {
        let sim_node = &self.nodes[node];
        sim_node.trouble.full || self.plan.resources.has_one_log && sim_node.repairs.get(&shard) == Some(&true)
    }

    /// Creates the process when its first shard opens. A trap may instead kill it while the shards create their logs.
    fn begin_process(&mut self, node: usize) -> Checked {
        let sim_node = &mut self.nodes[node];
        sim_node.makes_logs =
            !std::mem::replace(&mut sim_node.has_identity, true) || creation_goes_on(sim_node.being_made);
        sim_node.trip(Trap::Opening);
        sim_node.has_lowered_budget = self.plan.lowers_budget(node, self.events.now_us());
        if sim_node.is_tripped() {
            let steps = self.streams.crash.below(4) as u32;
            for medium in &mut self.nodes[node].media {
                if self.streams.crash.chance(700_000) {
                    let _: Result<(), OpenError> = medium.open(SPACE_SEGMENTS, Some(steps));
                }
            }
            return self.spring(node);
        }
        let (shards, kept) = (sim_node.shards(), Topology::clone(&sim_node.kept));
        sim_node.kept = Arc::new(kept.with_shards(shards).expect("every node has a host of its own"));
        let mut board = NodeBoard::new(Arc::clone(&sim_node.kept)).with_introductions(self.introductions(node));
        if self.plan.users {
            let kept = self.nodes[node].access.as_ref().map(|(_, text)| Access::read(text, self.plan.cluster()));
            board = board.with_users(self.plan.cluster(), kept);
        }
        let first_protocol = ringraft_engine::identity::protocol::of_new_node(!self.nodes[node].founder);
        board.recall_protocol(self.nodes[node].protocol.or(Some(first_protocol)));
        board.recall_promises(self.nodes[node].promises.clone());
        board.zone = self.plan.zone(node);
        board.start_as(self.nodes[node].is_drained, self.nodes[node].budget_before, true);
        self.checkers.process_starts(node, shards);
        let hosts = (0..shards).map(|_| None).collect();
        self.nodes[node].process =
            Some(Process { hosts, board, restart_us: None, housekeeping: Housekeeping::default() });
        self.wake_housekeeping(node);
        Ok(())
    }

    /// A shard begins to serve.
    fn serve(&mut self, node: usize, shard: usize, host: SimHost) -> Checked {
        let running: Vec<usize> = (0..self.plan.nodes).filter(|other| self.nodes[*other].is_well()).collect();
        let sim_node = &mut self.nodes[node];
        let Some(process) = &mut sim_node.process else { return Ok(()) };
        if sim_node.lost == Some(Lost::Damaged) {
            self.checkers.logs_are_discarded(node, host.server.shard());
        }
        self.checkers.shard_starts(node, shard, host.server.shard(), &running, self.events.now_us())?;
        process.hosts[shard] = Some(host);
        if process.hosts.iter().all(Option::is_some) {
            sim_node.state = SimNodeState::Running;
            sim_node.being_made = false;
            self.checkers.losses.on_opened(node);
            self.statistics.starts += 1;
            let incarnation = sim_node.incarnation;
            self.note(format_args!("n{} runs (incarnation {incarnation})", node + 1));
        }
        let (incarnation, tick_us) = (self.nodes[node].incarnation, self.nodes[node].tick_us);
        let first_us = 1 + self.streams.host.below(tick_us);
        self.events.after(first_us, Event::Tick { node, incarnation, shard });
        self.exchange(node, shard)?;
        self.hand_to_disk(node, shard);
        self.raise(node, shard);
        self.observe(node, shard)
    }

    fn open_shard(&mut self, node: usize, shard: usize, is_new: bool) -> Result<Result<SimHost, OpenError>, Violation> {
        let settings = self.settings(node, shard);
        let share_bytes = self.allowance(node).unwrap_or_default().budget_bytes / u64::from(self.nodes[node].shards());
        let is_full = self.is_full(node, shard);
        let sim_node = &mut self.nodes[node];
        let space = if is_full { sim_node.media[shard].file_count() } else { SPACE_SEGMENTS };
        let medium = &mut sim_node.media[shard];
        let opened = medium
            .open_with(sim_node.being_made, space, None)
            .and_then(|()| medium.recover().map_err(OpenError::Refused));
        let recovered = match opened {
            Ok(recovered) => recovered,
            Err(error) => return Ok(Err(error)),
        };
        let (config, limits) = (medium.config().clone(), self.plan.limits);
        let read =
            |name, loader: &mut FileLoader| loader.push(medium.snapshot(name)).map_err(|error| error.to_string());
        let loaded =
            match load_within(share_bytes, &recovered, settings.live.snapshots.identity, limits, read, |_, _| {}) {
                Ok(loaded) => loaded,
                Err(error) => return Ok(Err(OpenError::NoBeginning(error))),
            };
        let started = match is_new {
            true => Ok(Shard::repairing(settings, config, recovered, Box::new(SimDisk::default()))),
            false => Shard::from_log(settings, config, recovered, loaded, Box::new(SimDisk::default())),
        };
        let mut machine = started.map_err(|error| {
            Violation::new("the plan", format!("the consensus settings are out of bounds: {error}"))
        })?;
        if sim_node.directory.has(&LAYOUT.shard(shard as u16, &sim_node.directory).damaged) {
            machine.resume_repair();
        }
        machine.scrub_every(if self.plan.repairs { u64::from(self.plan.ticks(SCRUB_US)) } else { 0 });
        let local = Local {
            cluster: self.plan.cluster(),
            node: node as u64 + 1,
            shard: shard as u16,
            config_digest: self.plan.seed ^ u64::from(self.nodes[node].shards()),
            instance: self.nodes[node].instance,
            connections_per_address_max: CONNECTIONS_PER_ADDRESS_MAX,
            stop_ticks_max: self.plan.ticks(STOP_TIMEOUT_US),
        };
        Ok(Ok(SimHost::new(ShardServer::new(machine, local))))
    }

    fn settings(&self, node: usize, shard: usize) -> ShardSettings {
        let (plan, sim_node) = (&self.plan, &self.nodes[node]);
        let id = NodeId(node as u64 + 1);
        let seed = plan.seed ^ id.0.wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let lease_drift_percent = plan.lease_drift_percent(node, sim_node.incarnation);
        ShardSettings {
            initial: if sim_node.founder { plan.initial_topology().memberships() } else { Vec::new() },
            limits: plan.limits,
            consensus: Config { id, seed, tick_us: plan.tick_us, lease_drift_percent, ..plan.consensus },
            entry_bytes_max: plan.entry_bytes_max,
            peer_queue_bytes_max: plan.peer_queue_bytes_max,
            leader_priority: plan.leader_priority(node),
            report_ticks: plan.ticks(plan.report_us),
            incarnation: u64::from(sim_node.incarnation),
            log_id: sim_node.unwitnessed_losses << 32 | sim_node.media[shard].id,
            promises: sim_node.promises.clone(),
            security: plan.security(),
            watches: if plan.has_watchers() {
                WatchSettings { watches_max: 64, ring_bytes: 0 }
            } else {
                WatchSettings::default()
            },
            live: LiveSettings {
                proposals_max: plan.proposals_max,
                connections_max: plan.connections_max,
                reply_bytes_max: plan.reply_bytes_max,
                commit_delay_max_us: plan.commit_delay_max_us,
                large_round: plan.large_round,
                disk_stall_ticks: plan.disk_stall_ticks(),
                digest_ticks: plan.ticks(DIGEST_US),
                catch_up_bytes: CATCH_UP_BYTES,
                spreads_leaders: plan.spreads_leaders(),
                places_evenly: plan.places_evenly(node, self.events.now_us()),
                rebuild_after_ms: plan.rebuild_after_ms,
                snapshots: plan.snapshots,
                ..LiveSettings::default()
            },
            script_time: Some(std::time::Duration::from_micros(50)),
            ..ShardSettings::new(id, shard as u16, Arc::clone(&sim_node.kept))
        }
    }

    /// Exchanges state between a shard and its node's board, and executes the resulting commands.
    pub(crate) fn exchange(&mut self, node: usize, shard: usize) -> Checked {
        let (volume_bytes, resident_bytes) = (self.volume_bytes(node), self.resident_bytes(node));
        let allowance = self.allowance(node).unwrap_or_default();
        let media = &self.nodes[node].media;
        let measured = volume_bytes.into_iter().flat_map(|bytes| {
            media
                .iter()
                .map(move |medium| (bytes / media.len() as u64, ShardFiles { volume: 0, bytes: medium.bytes() }))
        });
        let measured = measured.unzip();
        let Some((host, board)) = self.nodes[node].host_and_board(shard) else { return Ok(()) };
        let resources = board.resources_mut();
        resources.memory_budget_bytes = allowance.budget_bytes;
        resources.resident_bytes = resident_bytes;
        resources.memory_limit_bytes = allowance.limit_bytes;
        (resources.volume_bytes, resources.files) = measured;
        let before = WorkBefore::of(host.server.shard());
        host.server.exchange(board);
        before.check(host.server.shard())?;
        self.statistics.topologies = self.statistics.topologies.max(board.topology().epoch());
        self.run_commands(node, shard)
    }

    /// Handles a start that failed with a transient error.
    fn cannot_start(&mut self, node: usize, shard: usize, reason: &str) -> Checked {
        self.note(format_args!("n{} shard {shard} cannot start: {reason}", node + 1));
        self.statistics.failed_starts += 1;
        self.shard_failed(node, shard, Some(FULL_RETRY_US))
    }

    /// Recovery does not accept the disk.
    fn refused(&mut self, node: usize, shard: usize, reason: &str) -> Checked {
        self.note(format_args!("n{} shard {shard} refuses its disk: {reason}", node + 1));
        self.statistics.refused_starts += 1;
        if self.nodes[node].lost != Some(Lost::Damaged) {
            let text = format!("node {} shard {shard} refuses a disk nobody damaged: {reason}", node + 1);
            return Err(Violation::new("recovery accepts what a crash leaves", text));
        }
        self.nodes[node].refused = Some(reason.to_owned());
        self.shard_failed(node, shard, None)
    }

    /// Pauses the process: it gets no ticks or turns, and its input is queued.
    pub(crate) fn pause(&mut self, node: usize, for_us: u64) {
        let sim_node = &mut self.nodes[node];
        if sim_node.state != SimNodeState::Running {
            return;
        }
        sim_node.state = SimNodeState::Paused;
        let incarnation = sim_node.incarnation;
        self.events.after(for_us, Event::Resume { node, incarnation });
    }

    /// Resumes the process. All queued input arrives at once, and any missed ticks collapse into one.
    pub(crate) fn resume(&mut self, node: usize, incarnation: u32) -> Checked {
        let sim_node = &mut self.nodes[node];
        if sim_node.incarnation != incarnation || sim_node.state != SimNodeState::Paused {
            return Ok(());
        }
        sim_node.state = SimNodeState::Running;
        let deferred = std::mem::take(&mut sim_node.deferred);
        self.note(format_args!("n{} goes on; {} things waited", node + 1, deferred.len()));
        let ticks_first = self.streams.host.chance(500_000);
        let shards = self.nodes[node].media.len();
        for shard in 0..shards {
            let delay_us = if ticks_first { 0 } else { self.streams.host.below(2_000) };
            let host = self.nodes[node].host(incarnation, shard);
            if host.is_some_and(|host| std::mem::take(&mut host.tick_missed)) {
                self.events.after(delay_us, Event::Tick { node, incarnation, shard });
            }
        }
        for shard in 0..shards {
            if let Some(host) = self.nodes[node].host(incarnation, shard) {
                host.turn_scheduled = false;
            }
            self.raise(node, shard);
            self.write_what_waited(node, incarnation, shard)?;
        }
        self.read_what_waited(node, incarnation, deferred)
    }

    /// Resumes blocked writers: their sockets may have drained during the pause.
    fn write_what_waited(&mut self, node: usize, incarnation: u32, shard: usize) -> Checked {
        let host = self.nodes[node].host(incarnation, shard);
        let written: Vec<(LinkId, Side)> = host.into_iter().flat_map(|host| host.written()).collect();
        written.into_iter().try_for_each(|(link, side)| self.space_again(link, side))
    }

    /// Readers wake in any order, connection by connection, and turns run in between.
    fn read_what_waited(&mut self, node: usize, incarnation: u32, deferred: Vec<Deferred>) -> Checked {
        let mut by_link: BTreeMap<LinkId, Vec<(Side, Delivery)>> = BTreeMap::new();
        for waited in deferred {
            match waited {
                Deferred::Part(link, side, part) => by_link.entry(link).or_default().push((side, part)),
                Deferred::Event(event) => self.events.after(0, event),
            }
        }
        let mut links: Vec<_> = by_link.into_iter().collect();
        self.streams.host.shuffle(&mut links);
        for (link, parts) in links {
            self.network.read(link, Side::Acceptor);
            for (side, part) in parts {
                self.deliver(link, side, part)?;
            }
            let shard = self.streams.host.below(u64::from(self.nodes[node].shards())) as usize;
            if self.streams.host.chance(300_000) {
                self.turn(node, incarnation, shard)?;
            }
        }
        Ok(())
    }

    /// SIGTERM: the process refuses new requests, finishes the pending ones, exits and is restarted.
    pub(crate) fn stop_gracefully(&mut self, node: usize, down_us: u64) {
        if let Some(process) = &mut self.nodes[node].process {
            process.board.life_mut().end_as(End::Asked);
            process.restart_us = Some(down_us);
        }
    }
}
