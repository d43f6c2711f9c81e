//! The executor of one shard: does the work of the production tasks with a virtual disk and ticker.
//!
//! It is the counterpart of `engine/src/host/executor.rs`: it calls the same `ShardServer` and decides only the timing.
//! Invariants: nothing is sent after a fatal error, and a late tick fires only once. Connections are in `sockets.rs`
//! and `peers.rs`.

use ringraft_engine::ports::fatal::Fatal;
use ringraft_engine::ports::io::Now;
use ringraft_engine::shard::shutdown::End;
use ringraft_wal::{DiskCompletion, Done};

use super::{Stage, World};
use crate::checkers::turns::WorkBefore;
use crate::checkers::{Checked, Violation, full_links, memory, shortage};
use crate::disk::{DiskVerdict, OperationKind, ProcessEnding};
use crate::events::Event;
use crate::nemesis::Trap;
use crate::network::Party;
use crate::node::{Lost, Process, SetTrap, SimNodeState};

/// A slice of work ended: the next turn comes after the reactor was polled.
const NEXT_SLICE_US: u64 = 20;
/// A write of a killed process lands within this.
const LATE_US_MAX: u64 = 2_000_000;

impl World {
    /// Schedules a turn for a shard that has work.
    pub(crate) fn raise(&mut self, node: usize, shard: usize) {
        let sim_node = &mut self.nodes[node];
        let (incarnation, paused) = (sim_node.incarnation, sim_node.state == SimNodeState::Paused);
        let Some(host) = sim_node.host(incarnation, shard) else { return };
        if host.turn_scheduled || paused {
            return;
        }
        host.turn_scheduled = true;
        let delay_us = 1 + self.streams.host.waiting_us(self.plan.turn_us);
        self.events.after(delay_us, Event::Turn { node, incarnation, shard });
    }

    /// Fires a shard's alarm, unless the shard has set another one since.
    pub(crate) fn alarm(&mut self, node: usize, incarnation: u32, shard: usize, alarm_us: u64) {
        if self.nodes[node].host(incarnation, shard).is_some_and(|host| host.alarm_us == Some(alarm_us)) {
            self.raise(node, shard);
        }
    }

    /// Reads the clocks of a machine.
    pub(crate) fn clocks(&self, node: usize) -> Now {
        let now_us = self.now_us();
        Now { clock_us: self.nodes[node].clock_us(now_us), unix_ms: self.plan.calendar.unix_ms(node, now_us) }
    }

    pub(crate) fn tick(&mut self, node: usize, incarnation: u32, shard: usize) -> Checked {
        let now = self.clocks(node);
        let sim_node = &mut self.nodes[node];
        let (paused, tick_us) = (sim_node.state == SimNodeState::Paused, sim_node.tick_us);
        let is_stalled = sim_node.trouble.stalled_until_us > self.events.now_us();
        let Some(host) = sim_node.host(incarnation, shard) else { return Ok(()) };
        if paused {
            host.tick_missed = true; // resuming ticks once
            return Ok(());
        }
        // A write of `wal.reach` ends with the first tick at which the disk works.
        let written = host.server.shard_mut().disk::<crate::disk::SimDisk>().reach_ticket.take_if(|_| !is_stalled);
        host.completions.extend(written.map(|ticket| DiskCompletion { ticket, result: Ok(Done::Written) }));

        let before = WorkBefore::of(host.server.shard());
        host.server.tick(now);
        before.check(host.server.shard())?;
        self.follow_repair(node, incarnation, shard)?;
        self.exchange(node, shard)?;
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return Ok(()) };
        self.checkers.tick(node, shard, host.server.shard())?;
        if self.network.bytes_per_second.is_some() && self.statistics.crashes == 0 {
            full_links::tick(node, host.server.shard())?;
        }
        if self.stage < Stage::Unlimited {
            shortage::tick(&self.plan, node, host.server.shard())?;
        }
        self.events.after(tick_us, Event::Tick { node, incarnation, shard });
        self.hand_to_disk(node, shard);
        self.raise(node, shard);
        self.observe(node, shard)?;
        if self.nodes[node].is_tripped() {
            return self.spring(node);
        }
        let may_end = self.nodes[node].host(incarnation, shard).is_some_and(|host| host.server.may_end());
        if may_end { self.end_shard(node, shard) } else { Ok(()) }
    }

    pub(crate) fn turn(&mut self, node: usize, incarnation: u32, shard: usize) -> Checked {
        let paused = self.nodes[node].state == SimNodeState::Paused;
        if !paused {
            self.poll_clients(node, shard)?;
        }
        let now = self.clocks(node);
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return Ok(()) };
        host.turn_scheduled = false;
        if paused {
            return Ok(());
        }
        let before = WorkBefore::of(host.server.shard());
        let turned = host.server.turn(now, std::mem::take(&mut host.completions).into_iter());
        before.check(host.server.shard())?;
        let held_until_us = host.server.shard().held_until_us();
        self.statistics.rounds_held += u64::from(held_until_us.is_some_and(|us| host.alarm_us != Some(us)));
        let alarm_us = turned.as_ref().ok().copied().flatten();
        let is_new = std::mem::replace(&mut host.alarm_us, alarm_us) != alarm_us;
        self.statistics.turns += 1;
        if is_new && let Some(alarm_us) = alarm_us {
            self.events.at(self.nodes[node].true_us(alarm_us), Event::Alarm { node, incarnation, shard, alarm_us });
        }
        self.hand_to_disk(node, shard);
        self.observe(node, shard)?;
        if let Err(fatal) = turned {
            return self.failed(node, shard, &fatal);
        }
        if self.nodes[node].trap.is_some_and(|set| set.trap == Trap::BeforeSend) {
            return self.spring(node);
        }
        self.poll_clients(node, shard)?;
        self.send_all(node, shard)?;
        self.run_commands(node, shard)?;
        if self.nodes[node].is_tripped() {
            return self.spring(node);
        }
        if let Some(host) = self.nodes[node].host(incarnation, shard)
            && host.server.wants_turn()
            && !host.turn_scheduled
        {
            host.turn_scheduled = true;
            self.events.after(NEXT_SLICE_US, Event::Turn { node, incarnation, shard });
        }
        Ok(())
    }

    /// Runs the checkers on a shard.
    pub(crate) fn observe(&mut self, node: usize, shard: usize) -> Checked {
        let seen = self.checkers.observe(node, shard, &self.nodes, self.events.now_us())?;
        self.judge_moves(node)?;
        if let Some(allowance) = self.allowance(node) {
            memory::check(node, &self.nodes[node], allowance)?;
        }
        self.statistics.elections += u64::from(seen.elected);
        if seen.elected {
            self.note(format_args!("n{} shard {shard} leads {}", node + 1, seen.text));
            self.nodes[node].trip(Trap::Elected);
        }
        if seen.changing {
            self.ambush(node);
        }
        if seen.voting {
            self.nodes[node].trip(Trap::Voted);
        }
        self.follow_losses(node, &seen);
        Ok(())
    }

    /// Hands the shard's disk operations to its disk.
    pub(crate) fn hand_to_disk(&mut self, node: usize, shard: usize) {
        let incarnation = self.nodes[node].incarnation;
        let Some(host) = self.nodes[node].host(incarnation, shard) else { return };
        let disk = host.server.shard_mut().disk::<crate::disk::SimDisk>();
        let (operations, reach) = (disk.take(), disk.reach.take());
        reach.into_iter().for_each(|note| self.nodes[node].media[shard].write_reach(note));
        for operation in operations {
            let kind = OperationKind::of(&operation);
            let name = self.nodes[node].media[shard].begin(operation);
            let pace = self.plan.disk;
            let (mean_us, trap) = match kind {
                OperationKind::Write => (pace.write_us, Some(Trap::WriteSubmitted)),
                OperationKind::Read => (pace.read_us, None),
                OperationKind::Create => (pace.create_us, Some(Trap::SegmentStarted)),
                OperationKind::SnapshotWrite | OperationKind::SnapshotChange => {
                    (pace.write_us, Some(Trap::SnapshotSubmitted))
                }
                OperationKind::SnapshotRead => (pace.read_us, None),
            };
            let mean_us = mean_us * self.plan.disk_percent[node] / 100;
            let random = &mut self.streams.disk;
            let extra_us = random.below(self.nodes[node].trouble.slow_us + self.nodes[node].trouble.handicap_us + 1);
            let delay_us = mean_us / 4 + random.waiting_us(mean_us) + extra_us;
            self.statistics.disk_operations += 1;
            self.events.after(delay_us, Event::DiskDone { node, shard, operation: name });
            if let Some(trap) = trap {
                self.nodes[node].trip(trap);
            }
        }
    }

    /// Completes a disk operation, whether or not the process is still alive.
    pub(crate) fn disk_done(&mut self, node: usize, shard: usize, operation: u64) -> Checked {
        let now_us = self.now_us();
        let Some(medium) = self.nodes[node].media.get_mut(shard) else { return Ok(()) }; // it has fewer shards by now
        if medium.land(operation) {
            self.statistics.late_writes += 1;
            self.note(format_args!("n{} shard {shard}: a write of a process that was killed lands", node + 1));
            return Ok(());
        }
        let sim_node = &mut self.nodes[node];
        let Some(kind) = sim_node.media[shard].kind(operation) else { return Ok(()) };
        if sim_node.trouble.stalled_until_us > now_us {
            if sim_node.trouble.stalled_until_us != u64::MAX {
                let extra_us = 1 + self.streams.disk.waiting_us(self.plan.disk.write_us);
                let at_us = self.nodes[node].trouble.stalled_until_us + extra_us;
                self.events.at(at_us, Event::DiskDone { node, shard, operation });
            }
            return Ok(());
        }
        let mut verdict = self.verdict(node, shard, kind);
        let medium = &self.nodes[node].media[shard];
        let own_bytes =
            self.volume_bytes(node).map(|bytes| (bytes + medium.bytes()).saturating_sub(self.nodes[node].used_bytes()));
        if let Some(Err(files)) = own_bytes.map(|bytes| medium.fits(operation, bytes)) {
            self.judge_filled_volume(node, shard, &files)?;
            verdict = DiskVerdict::NoSpace;
        }
        if kind == OperationKind::Write {
            self.checkers.stalled.on_write(node, shard, verdict == DiskVerdict::NoSpace);
        }
        let sim_node = &mut self.nodes[node];
        let Some(completion) = sim_node.media[shard].finish(operation, verdict, &mut self.streams.disk) else {
            return Ok(());
        };
        if verdict == DiskVerdict::Failed {
            // A snapshot error must not stop the node, unless it has no memory for a state beside the one in the file.
            let has_budget = !self.plan.resources.budget_bytes.is_empty();
            sim_node.may_fail |= !kind.is_of_snapshot() || kind == OperationKind::SnapshotRead && has_budget;
            self.note(format_args!("n{} shard {shard}: a disk {kind:?} fails", node + 1));
        }
        match kind {
            OperationKind::Write => self.nodes[node].trip(Trap::WriteDone),
            OperationKind::Create => self.nodes[node].trip(Trap::SegmentDone),
            OperationKind::SnapshotWrite | OperationKind::SnapshotChange => self.nodes[node].trip(Trap::SnapshotDone),
            OperationKind::Read | OperationKind::SnapshotRead => {}
        }
        if self.nodes[node].is_tripped() {
            return self.spring(node);
        }
        let incarnation = self.nodes[node].incarnation;
        if let Some(host) = self.nodes[node].host(incarnation, shard) {
            host.completions.push(completion);
        }
        self.raise(node, shard);
        Ok(())
    }

    /// The size of a node's volume, while it is small.
    pub(crate) fn volume_bytes(&self, node: usize) -> Option<u64> {
        if self.stage < Stage::Unlimited { self.plan.volume_bytes(node) } else { None }
    }

    /// Decides an operation's result from the disk's current faults.
    fn verdict(&mut self, node: usize, shard: usize, kind: OperationKind) -> DiskVerdict {
        let is_full = self.is_full(node, shard);
        let trouble = &mut self.nodes[node].trouble;
        let failing = match kind {
            OperationKind::Write if trouble.full && self.plan.resources.is_copied => return DiskVerdict::NoSpace,
            OperationKind::Write => &mut trouble.failing_writes,
            OperationKind::Read | OperationKind::SnapshotRead => &mut trouble.failing_reads,
            OperationKind::Create | OperationKind::SnapshotWrite if is_full => return DiskVerdict::NoSpace,
            OperationKind::Create => &mut trouble.failing_creates,
            OperationKind::SnapshotWrite | OperationKind::SnapshotChange => &mut trouble.failing_snapshot_writes,
        };
        if *failing == 0 {
            return DiskVerdict::Sound;
        }
        if *failing != u32::MAX {
            *failing -= 1;
        }
        self.statistics.disk_errors += 1;
        DiskVerdict::Failed
    }

    /// Checks a node whose volume has no space for an operation of a shard. The volume holds these `files`.
    fn judge_filled_volume(&mut self, node: usize, shard: usize, files: &str) -> Checked {
        let sim_node = &self.nodes[node];
        let Some(machine) = sim_node.process.as_ref().and_then(|process| process.shard(shard)) else { return Ok(()) };

        // A node that has fallen behind may be sent more than it can hold. Without other faults, a transfer that has
        // neither begun nor ended on its disk is no excuse.
        let has_taken_snapshot =
            sim_node.media.iter().any(crate::disk::Medium::receives_snapshot) || machine.snapshots_installed() > 0;
        if self.checkers.was_sent_snapshot[node] && (has_taken_snapshot || self.plan.resources.shortage.is_none()) {
            return Ok(());
        }

        self.checkers.weigh_data(self.events.now_us())?;
        shortage::filled(&self.plan, node, &self.nodes[node], self.checkers.memory.newest().1, files)
    }

    /// Handles a fatal error of a shard.
    fn failed(&mut self, node: usize, shard: usize, fatal: &Fatal) -> Checked {
        self.note(format_args!("n{} shard {shard} stops: {fatal}", node + 1));
        self.statistics.stops_with_error += 1;
        let sim_node = &self.nodes[node];
        let damaged = sim_node.lost == Some(Lost::Damaged);
        let excused = match fatal {
            Fatal::Wal(_) => sim_node.may_fail || damaged,
            Fatal::Unreadable { .. } => damaged,
            Fatal::Topology(_) => false,
        };
        if !excused {
            let text =
                format!("node {} shard {shard} stopped although nothing was done to its disk: {fatal}", node + 1);
            return Err(Violation::new("no stop without a cause", text));
        }
        let (low, high) = self.plan.away_us;
        let down_us = self.streams.nemesis.magnitude(low, high);
        self.shard_failed(node, shard, Some(down_us))
    }

    /// Ends a failed shard. The other shards of the process stop gracefully, and the process may be restarted.
    pub(crate) fn shard_failed(&mut self, node: usize, shard: usize, restart_us: Option<u64>) -> Checked {
        if let Some(process) = &mut self.nodes[node].process {
            process.board.life_mut().end_as(End::Failed);
            process.restart_us = restart_us;
        }
        self.end_shard(node, shard)
    }

    /// Crashes the node whose trap was triggered.
    pub(crate) fn spring(&mut self, node: usize) -> Checked {
        let Some(SetTrap { trap, ending, down_us, .. }) = self.nodes[node].trap.take() else { return Ok(()) };
        self.note(format_args!("n{} crashes at {trap:?}", node + 1));
        self.statistics.traps_sprung += 1;
        self.end_process(node, ending, Some(down_us))
    }

    /// Ends a shard's executor. The process ends with its last shard.
    fn end_shard(&mut self, node: usize, shard: usize) -> Checked {
        let now_us = self.now_us();
        let Some(process) = &mut self.nodes[node].process else { return Ok(()) };
        if let Some(host) = process.hosts[shard].take() {
            self.checkers.shard_ends(node, host.server.shard());
            self.statistics.count(&host.server.shard().status().counters);
        }
        self.checkers.chronicle.process_ends(node, now_us);
        let is_last = process.hosts.iter().all(Option::is_none);
        let (end, restart_us) =
            (process.board.life().end(), process.restart_us.or(process.board.is_restarting().then_some(1_000)));
        let mine = |party| matches!(party, Party::Shard { node: of, shard: at, .. } if (of, at) == (node, shard));
        for (link, side) in self.network.links_of(mine) {
            let due = self.network.leave(link, side, now_us);
            self.due(due);
        }
        if !is_last {
            return Ok(()); // shards that are still opening end when they notice
        }
        self.note(format_args!("n{} ended: {end:?}", node + 1));
        match end {
            Some(End::Removed) => self.nodes[node].removed = true,
            Some(End::Wiped) => {
                self.statistics.refused_starts += 1;
                self.nodes[node].refused = Some(String::from("it ran before, with other data"));
            }
            _ => {}
        }
        self.end_process(node, ProcessEnding::Killed, restart_us)
    }

    /// Ends the process: its disks crash, and its connections close or go silent. It restarts after `down_us`, if set.
    pub(crate) fn end_process(&mut self, node: usize, ending: ProcessEnding, down_us: Option<u64>) -> Checked {
        self.count_reads(node);
        self.checkers.chronicle.process_ends(node, self.events.now_us());
        let sim_node = &mut self.nodes[node];
        for shard in sim_node.process.iter().flat_map(Process::shards) {
            self.checkers.shard_ends(node, shard);
        }
        for (shard, medium) in sim_node.media.iter_mut().enumerate() {
            for operation in medium.crash(ending, &mut self.streams.crash) {
                let delay_us = self.streams.crash.magnitude(100, LATE_US_MAX);
                self.events.after(delay_us, Event::DiskDone { node, shard, operation });
            }
        }
        sim_node.process = None;
        sim_node.state = SimNodeState::Down;
        sim_node.deferred.clear();
        sim_node.trap = None;
        sim_node.may_fail = false;
        sim_node.powered = ending != ProcessEnding::PowerLost;
        let now_us = self.now_us();
        if ending == ProcessEnding::PowerLost {
            self.nodes[node].booted_us = now_us;
            self.checkers.witnesses.on_power_loss(node);
        }
        let mine = self.network.links_of(|party| matches!(party, Party::Shard { node: of, .. } if of == node));
        for (link, side) in mine {
            let due = match ending {
                ProcessEnding::PowerLost => self.network.fall_silent(link, side, now_us),
                ProcessEnding::Killed => self.network.leave(link, side, now_us),
            };
            self.due(due);
        }
        if let Some(down_us) = down_us {
            self.start_after(node, down_us);
        }
        Ok(())
    }

    /// Adds the counters of a process's shards to the statistics before the shards are dropped.
    pub(crate) fn count_reads(&mut self, node: usize) {
        for shard in self.nodes[node].process.iter().flat_map(Process::shards) {
            self.statistics.count(&shard.status().counters);
        }
    }

    /// Schedules a start of the process.
    pub(crate) fn start_after(&mut self, node: usize, down_us: u64) {
        self.nodes[node].starts += 1;
        let attempt = self.nodes[node].starts;
        self.events.after(down_us, Event::Start { node, attempt });
    }
}
