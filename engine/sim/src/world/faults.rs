//! Applies faults to the world and ends them.
//!
//! Invariants: only a minority of the nodes is ever lost for good (damaged, wiped, dead or permanently stalled disks),
//! so that an intact majority preserves every acknowledged write. After [`World::heal`] no fault begins or recurs, but
//! lost nodes stay lost, unless the plan lets them repair themselves (`damage.rs`).

use ringraft_engine::shard::Shard;
use ringraft_engine::topology::NodeState;
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::slots;
use ringraft_net::wire::AdminRequest;
use ringraft_raft::Role;

use super::World;
use crate::checkers::Checked;
use crate::checkers::chronicle::Cause;
use crate::disk::{BlockDamage, ProcessEnding};
use crate::events::Event;
use crate::nemesis::{self, Cut, FaultAction, FaultTarget, Undo};
use crate::network::{LinkId, Party, Side};
use crate::node::{Lost, Process, SetTrap, SimNodeState};
use crate::plan::Fault;

/// The maximum delay between a leader's proposal of a membership change and the fault aimed at it.
const AMBUSH_US: u64 = 150_000;

impl World {
    /// The nemesis draws its next fault, if it is still allowed to.
    pub(crate) fn nemesis(&mut self) -> Checked {
        if self.are_faults_over() || self.now_us() >= self.plan.faults_until_us {
            return Ok(());
        }
        let random = &mut self.streams.nemesis;
        let pause_us = 1 + random.waiting_us(self.plan.fault_pause_us);
        self.events.after(pause_us, Event::Nemesis);
        let Some(class) = random.weighted(&self.plan.faults) else { return Ok(()) };
        let fault = Fault::ALL[class];
        let action = nemesis::draw(fault, &self.plan, random);
        *self.statistics.faults.entry(fault).or_default() += 1;
        self.act(action)
    }

    /// May schedule a fault for a leader that has just proposed a membership change.
    pub(crate) fn ambush(&mut self, node: usize) {
        let per_million = self.plan.members.as_ref().map_or(0, |members| members.ambush_per_million);
        let is_over = self.are_faults_over();
        let random = &mut self.streams.nemesis;
        if is_over || !random.chance(per_million) {
            return;
        }
        let action = nemesis::draw_inside_change(FaultTarget::Node(node), &self.plan, random);
        let delay_us = random.magnitude(100, AMBUSH_US);
        *self.statistics.faults.entry(Fault::InsideChange).or_default() += 1;
        self.events.after(delay_us, Event::Act(action));
    }

    /// The node an action is meant for.
    pub(crate) fn aim(&mut self, target: FaultTarget) -> usize {
        let leads = |world: &Self, node: usize, group: u32| {
            let mut views = world.nodes[node].process.iter().flat_map(Process::shards).flat_map(Shard::group_views);
            views.any(|view| view.group == group && view.role == Role::Leader)
        };
        let any = self.streams.nemesis.below(self.plan.nodes as u64) as usize;
        let (group, leader) = match target {
            FaultTarget::Node(node) => return node,
            FaultTarget::Changing => return self.whom_a_change_needs().unwrap_or(any),
            FaultTarget::Leader(group) => (group, true),
            FaultTarget::Follower(group) => (group, false),
        };
        let order = (0..self.plan.nodes).map(|step| (any + step) % self.plan.nodes);
        let up: Vec<usize> = order.filter(|node| self.nodes[*node].process.is_some()).collect();
        up.into_iter().find(|node| leads(self, *node, group) == leader).unwrap_or(any)
    }

    /// The leader of a group whose configuration is joint or not committed; else a node that joins or leaves; else the
    /// leader of group 0.
    fn whom_a_change_needs(&mut self) -> Option<usize> {
        let mut changing = Vec::new();
        let mut control = None;
        for (node_index, node) in self.nodes.iter().enumerate() {
            let shards = node.process.iter().flat_map(Process::shards);
            let views = shards.flat_map(|shard| shard.replicas().filter_map(|group| shard.membership(group)));
            for view in views.filter(|view| view.leads) {
                if view.members.is_joint() || !view.is_committed() {
                    changing.push(node_index);
                }
                control = if view.group == 0 { Some(node_index) } else { control };
            }
        }
        if let Some(newest) = self.newest_topology() {
            let moving = newest.nodes().iter().filter(|node| node.state != NodeState::Active);
            changing.extend(moving.map(|node| node.id.0 as usize - 1));
        }
        if changing.is_empty() { control } else { Some(*self.streams.nemesis.pick(&changing)) }
    }

    /// Records in the chronicle for how long an action hinders the nodes.
    fn note_hindrance(&mut self, action: FaultAction) {
        if let Some(for_us) = action.hinders_for_us() {
            let is_of_disk = matches!(
                action,
                FaultAction::Stall { .. }
                    | FaultAction::SlowDisk { .. }
                    | FaultAction::Full { .. }
                    | FaultAction::FullEverywhere { .. }
            );
            let cause = match action {
                FaultAction::Pause { .. } | FaultAction::PauseFollowers { .. } => Cause::Pause,
                _ if is_of_disk => Cause::Resources,
                _ => Cause::Network,
            };
            self.checkers.chronicle.hinder(cause, self.events.now_us(), for_us);
        }
    }

    /// Does one action.
    pub(crate) fn act(&mut self, action: FaultAction) -> Checked {
        self.note(format_args!("fault: {action:?}"));
        self.trace.event(self.events.now_us(), 8, 0, 0);
        self.note_hindrance(action);
        match action {
            FaultAction::Crash { target, ending, down_us } => {
                let node = self.aim(target);
                self.crash(node, ending, down_us)?;
            }
            FaultAction::CrashAll { ending, down_us } => {
                for node in 0..self.plan.nodes {
                    let later_us = self.streams.nemesis.below(down_us + 1);
                    self.crash(node, ending, down_us + later_us)?;
                }
            }
            FaultAction::KillFollowers { group, down_us } => self.kill_followers(group, down_us)?,
            FaultAction::Trap { target, trap, ending, down_us } => {
                let node = self.aim(target);
                self.nodes[node].trap = Some(SetTrap { trap, ending, down_us, tripped: false });
            }
            FaultAction::Pause { target, for_us } => {
                let node = self.aim(target);
                self.pause(node, for_us);
            }
            FaultAction::PauseFollowers { group, for_us } => {
                let leader = self.aim(FaultTarget::Leader(group));
                (0..self.plan.nodes).filter(|node| *node != leader).for_each(|node| self.pause(node, for_us));
            }
            FaultAction::Stop { target, down_us } => {
                let node = self.aim(target);
                self.stop_gracefully(node, down_us);
            }
            FaultAction::Rolling { ending, gap_us } => {
                for node in 0..self.plan.nodes {
                    let at_us = self.now_us() + gap_us * node as u64 * 2;
                    let crash = FaultAction::Crash { target: FaultTarget::Node(node), ending, down_us: gap_us };
                    self.events.at(at_us, Event::Act(crash));
                }
            }
            FaultAction::Overload { for_us } => {
                self.active_faults.overload = true;
                self.undo_after(for_us, Undo::Overload);
            }
            FaultAction::RestartClient { client } => self.restart_client(client)?,
            FaultAction::Transfer { group, to } => self.ask_for_transfer(group, to),
            FaultAction::Mislead { for_us } => self.mislead(for_us),
            FaultAction::LeadAll { node } => {
                (1..self.plan.groups).for_each(|group| self.ask_for_transfer(group, node as u64 + 1));
            }
            FaultAction::Change(task) => self.operator.task(task),
            FaultAction::Handicap => self.apply_handicap()?,
            FaultAction::Lie { target, aside_us, down_us } => self.lie(target, aside_us, down_us)?,
            FaultAction::Copy { target, age_us, stops_first, stops_another } => {
                self.copy(target, age_us, stops_first, stops_another)?;
            }
            FaultAction::PutBack { node, down_us } => self.put_back(node, down_us)?,
            FaultAction::LoseTail { node, down_us } => self.lose_tail(node, down_us)?,
            _ => self.act_on_network(action)?,
        }
        Ok(())
    }

    /// An operator connects to the group's leader, asks it to hand over, and does not wait for the answer.
    fn ask_for_transfer(&mut self, group: u32, to: u64) {
        let node = self.aim(FaultTarget::Leader(group));
        let shard = slots::shard_of_group(group, self.nodes[node].shards()).into();
        self.ask_as_operator(node, shard, &AdminRequest::Transfer { group, to });
    }

    /// Sends a request to a shard, if it runs, and does not wait for the answer.
    pub(super) fn ask_as_operator(&mut self, node: usize, shard: usize, request: &AdminRequest) {
        let (mut bytes, mut received) = (Vec::new(), ReceiveBuffer::new());
        request.append_frame(&mut bytes, 1);
        received.extend(&bytes);
        let sim_node = &mut self.nodes[node];
        let incarnation = sim_node.incarnation;
        if sim_node.state != SimNodeState::Running {
            return;
        }
        let Some(host) = sim_node.host(incarnation, shard) else { return };
        let machine = host.server.shard_mut();
        let Some(operator) = machine.clients().open() else { return };
        machine.client_bytes(operator, &mut received).expect("a good frame is taken");
        machine.clients().close(operator);
        self.statistics.transfers += 1;
        self.raise(node, shard);
    }

    /// Hides new topologies from a node, then makes it leader. It first hands over the groups that it leads, because a
    /// membership change cannot proceed under a leader that does not know of it.
    fn mislead(&mut self, for_us: u64) {
        if self.are_faults_over() {
            return;
        }
        let (teller, node) = (self.aim(FaultTarget::Leader(0)), self.aim(FaultTarget::Follower(0)));
        for group in 1..self.plan.groups {
            if self.aim(FaultTarget::Leader(group)) != node {
                continue;
            }
            self.ask_for_transfer(group, 0);
        }
        let number = self.cut(Cut::OneWay(teller, node));
        self.undo_after(for_us, Undo::Cut(number));
        for tenths in [4, 6, 8, 9] {
            self.events.after(for_us * tenths / 10, Event::Act(FaultAction::LeadAll { node }));
        }
    }

    pub(super) fn crash(&mut self, node: usize, ending: ProcessEnding, down_us: u64) -> Checked {
        if self.are_faults_over() || self.nodes[node].state == SimNodeState::Down {
            return Ok(());
        }
        self.statistics.crashes += 1;
        self.note(format_args!("n{} crashes: {ending:?}", node + 1));
        self.end_process(node, ending, Some(down_us))
    }

    fn kill_followers(&mut self, group: u32, down_us: u64) -> Checked {
        let leader = self.aim(FaultTarget::Leader(group));
        let members = self.checkers.committed_members(group).members().into_iter().map(|member| member.0 as usize - 1);
        members.filter(|node| *node != leader).try_for_each(|node| self.crash(node, ProcessEnding::Killed, down_us))
    }

    fn undo_after(&mut self, for_us: u64, undo: Undo) {
        let epoch = self.active_faults.epoch;
        self.events.after(for_us, Event::Undo { undo, epoch });
    }

    fn act_on_network(&mut self, action: FaultAction) -> Checked {
        let now_us = self.now_us();
        match action {
            FaultAction::Cut { cut, for_us } => {
                let number = self.cut(cut);
                self.undo_after(for_us, Undo::Cut(number));
            }
            FaultAction::Narrow { bytes_per_second } => self.network.bytes_per_second = Some(bytes_per_second),
            FaultAction::Flap { target, period_us, times } => {
                let node = self.aim(target);
                self.flap(node, period_us, times);
            }
            FaultAction::Slow { target, slow_us, for_us } => {
                let node = self.aim(target);
                for other in 0..self.plan.nodes {
                    self.network.slow(node, other, slow_us, now_us + for_us);
                    self.network.slow(other, node, slow_us, now_us + for_us);
                }
            }
            FaultAction::SlowEverything { slow_us, for_us } => {
                let hosts = self.plan.nodes + self.clients.len();
                for pair in 0..hosts * hosts {
                    self.network.slow(pair / hosts, pair % hosts, slow_us, now_us + for_us);
                }
            }
            FaultAction::LateAnswers { group, for_us } => {
                let leader = self.aim(FaultTarget::Leader(group));
                for other in (0..self.plan.nodes).filter(|other| *other != leader) {
                    self.network.congest(other, leader, now_us, now_us + for_us);
                }
                let cut = FaultAction::Cut { cut: Cut::Mute(FaultTarget::Node(leader)), for_us: 2 * for_us };
                self.events.after(for_us, Event::Act(cut));
            }
            FaultAction::Sever { target } => {
                let node = self.aim(target);
                let mine = |party| matches!(party, Party::Shard { node: of, .. } if of == node);
                for (link, side) in self.network.links_of(mine) {
                    if side == Side::Dialer || self.streams.nemesis.chance(500_000) {
                        let due = self.network.sever(link, now_us);
                        self.due(due);
                    }
                }
            }
            FaultAction::Refuse { target, for_us } => {
                let node = self.aim(target);
                self.active_faults.refusing_until_us.insert(node, now_us + for_us);
                for (link, _) in
                    self.network.links_of(|party| matches!(party, Party::Shard { node: of, .. } if of == node))
                {
                    if self.is_refused(link) {
                        let due = self.network.sever(link, now_us);
                        self.due(due);
                    }
                }
            }
            FaultAction::CorruptBytes { per_million, for_us } => {
                self.active_faults.corrupt_per_million = per_million;
                self.undo_after(for_us, Undo::CorruptBytes);
            }
            FaultAction::Datagrams { hazard, for_us } => {
                self.active_faults.hazard = Some(hazard);
                self.undo_after(for_us, Undo::Datagrams);
            }
            _ => return self.act_on_disk(action),
        }
        Ok(())
    }

    /// Whether a firewall refuses this link.
    pub(super) fn is_refused(&self, link: LinkId) -> bool {
        let ends = self.network.link(link).map(|link| (link.dialer, link.acceptor));
        let Some((Party::Shard { node: dialer, .. }, Party::Shard { node: acceptor, .. })) = ends else { return false };
        let refuses = |node| self.active_faults.refusing_until_us.get(&node) > Some(&self.now_us());
        refuses(dialer) || refuses(acceptor)
    }

    /// Blocks the paths of a partition and returns its number.
    fn cut(&mut self, cut: Cut) -> u64 {
        let nodes = self.plan.nodes;
        let pairs = |from: &dyn Fn(usize) -> bool, to: &dyn Fn(usize) -> bool| {
            let all = (0..nodes * nodes).map(|pair| (pair / nodes, pair % nodes));
            all.filter(|(one, other)| one != other && from(*one) && to(*other)).collect::<Vec<_>>()
        };
        let both = |inside: &dyn Fn(usize) -> bool| {
            let mut ways = pairs(inside, &|node| !inside(node));
            ways.extend(pairs(&|node| !inside(node), inside));
            ways
        };
        let ways = match cut {
            Cut::Halves(target) => {
                let (node, size) = (self.aim(target), (nodes - 1) / 2);
                both(&|other| (other + nodes - node) % nodes < size)
            }
            Cut::Isolate(target) => {
                let node = self.aim(target);
                let mut ways = both(&|other| other == node);
                for client in self.clients_hosts().filter(|client| client % 2 == 0) {
                    ways.extend([(client, node), (node, client)]);
                }
                ways
            }
            Cut::Ring => {
                let apart = |one: usize, other: usize| (one + nodes - other) % nodes;
                let all = (0..nodes * nodes).map(|pair| (pair / nodes, pair % nodes));
                all.filter(|(one, other)| nodes > 3 && (2..=nodes - 2).contains(&apart(*one, *other))).collect()
            }
            Cut::Bridge(target) => {
                let bridge = self.aim(target);
                let left = |node: usize| node != bridge && (node + nodes - bridge) % nodes <= nodes / 2;
                let right = |node: usize| node != bridge && !left(node);
                let mut ways = pairs(&left, &right);
                ways.extend(pairs(&right, &left));
                ways
            }
            Cut::Deaf(target) => {
                let node = self.aim(target);
                pairs(&|other| other != node, &|other| other == node)
            }
            Cut::Mute(target) => {
                let node = self.aim(target);
                pairs(&|other| other == node, &|other| other != node)
            }
            Cut::OneWay(from, to) => vec![(from, to)], // with one node, this is an unused self-link
            Cut::Clients(target) => {
                let node = self.aim(target);
                self.clients_hosts().flat_map(|client| [(client, node), (node, client)]).collect()
            }
        };
        for (from, to) in &ways {
            self.network.block(*from, *to, true);
        }
        let number = self.active_faults.next_cut;
        self.active_faults.next_cut += 1;
        self.active_faults.cuts.insert(number, ways);
        number
    }

    pub(super) fn clients_hosts(&self) -> impl Iterator<Item = usize> + use<> {
        self.plan.nodes..self.plan.nodes + self.clients.len()
    }

    fn flap(&mut self, node: usize, period_us: u64, times: u32) {
        if times == 0 {
            return;
        }
        let number = self.cut(Cut::Isolate(FaultTarget::Node(node)));
        self.undo_after(period_us, Undo::Cut(number));
        self.undo_after(2 * period_us, Undo::Flap { node, period_us, times: times - 1 });
    }

    fn act_on_disk(&mut self, action: FaultAction) -> Checked {
        let now_us = self.now_us();
        match action {
            FaultAction::Stall { target, for_us } => {
                let node = self.aim(target);
                let trouble = &mut self.nodes[node].trouble;
                trouble.stalled_until_us = trouble.stalled_until_us.max(now_us + for_us);
            }
            FaultAction::SlowDisk { target, slow_us, for_us } => {
                let node = self.aim(target);
                self.nodes[node].trouble.slow_us = slow_us;
                self.undo_after(for_us, Undo::SlowDisk(node));
            }
            FaultAction::WriteErrors { target, count } => {
                let node = self.aim(target);
                let trouble = &mut self.nodes[node].trouble;
                trouble.failing_writes = trouble.failing_writes.max(count);
            }
            FaultAction::ReadErrors { target, count } => {
                let node = self.aim(target);
                let trouble = &mut self.nodes[node].trouble;
                trouble.failing_reads = trouble.failing_reads.max(count);
            }
            FaultAction::CreateErrors { target, count } => {
                let node = self.aim(target);
                let trouble = &mut self.nodes[node].trouble;
                trouble.failing_creates = trouble.failing_creates.max(count);
            }
            FaultAction::SnapshotErrors { target, count } => {
                let node = self.aim(target);
                let trouble = &mut self.nodes[node].trouble;
                trouble.failing_snapshot_writes = trouble.failing_snapshot_writes.max(count);
            }
            FaultAction::Full { target, for_us } => {
                let node = self.aim(target);
                self.nodes[node].trouble.full = true;
                self.undo_after(for_us, Undo::Full(node));
            }
            FaultAction::FullEverywhere { for_us } => {
                for node in 0..self.plan.nodes {
                    self.nodes[node].trouble.full = true;
                    self.undo_after(for_us, Undo::Full(node));
                }
            }
            _ => return self.lose_for_good(action),
        }
        Ok(())
    }

    /// Applies a permanent fault to a node, provided that a majority remains.
    fn lose_for_good(&mut self, action: FaultAction) -> Checked {
        let (target, lost) = match action {
            FaultAction::StallForEver { target } => (target, Lost::Stalled),
            FaultAction::DeadDisk { target } => (target, Lost::DeadDisk),
            FaultAction::Damage { target, .. } => (target, Lost::Damaged),
            FaultAction::Wipe { target } => (target, Lost::Wiped),
            _ => return Ok(()),
        };
        let node = self.aim(target);
        let is_repaired = self.plan.repairs && lost == Lost::Damaged; // `may_damage` keeps the majorities then
        let others = if is_repaired { 0 } else { self.losers_beside(node) };
        let was = self.nodes[node].lost.clone();
        if !self.has_begun() || others + 1 > (self.plan.nodes - 1) / 2 || was.as_ref().is_some_and(|was| *was != lost) {
            return Ok(());
        }
        let sim_node = &mut self.nodes[node];
        match action {
            FaultAction::StallForEver { .. } => sim_node.trouble.stalled_until_us = u64::MAX,
            FaultAction::DeadDisk { .. } => {
                sim_node.trouble.failing_writes = u32::MAX;
                sim_node.trouble.failing_reads = u32::MAX;
                sim_node.trouble.failing_snapshot_writes = u32::MAX;
            }
            FaultAction::Damage { damage, .. } => {
                let shard = self.streams.crash.below(u64::from(self.nodes[node].shards())) as usize;
                if self.plan.repairs && !self.may_damage(node, shard) {
                    return Ok(());
                }
                let medium = &mut self.nodes[node].media[shard];
                let Some(where_) = medium.damage(damage, &mut self.streams.crash) else { return Ok(()) };
                if self.plan.repairs {
                    self.restart_after_damage(node);
                }
                let groups = (shard as u32..self.plan.groups).step_by(self.nodes[node].media.len());
                self.nodes[node].damaged_groups.extend(groups);
                self.statistics.damages += 1;
                self.note(format_args!("n{} shard {shard}: {where_}", node + 1));
                // Later batches would reveal it.
                if damage == BlockDamage::EndZeroed {
                    self.crash(node, ProcessEnding::Killed, 100_000)?;
                }
            }
            _ => {
                sim_node.lost = Some(lost);
                sim_node.media.iter_mut().for_each(crate::disk::Medium::wipe);
                self.end_process(node, ProcessEnding::PowerLost, Some(100_000))?;
                self.checkers.wiped(node);
                self.found_again(node);
                return Ok(());
            }
        }
        self.nodes[node].lost = Some(lost);
        Ok(())
    }

    /// A fault ends, unless everything was healed meanwhile.
    pub(crate) fn undo(&mut self, undo: Undo, epoch: u32) -> Checked {
        if epoch != self.active_faults.epoch {
            return Ok(());
        }
        match undo {
            Undo::Cut(number) => {
                for (from, to) in self.active_faults.cuts.remove(&number).unwrap_or_default() {
                    self.network.block(from, to, false);
                }
            }
            Undo::CorruptBytes => self.active_faults.corrupt_per_million = 0,
            Undo::Datagrams => self.active_faults.hazard = None,
            Undo::SlowDisk(node) => self.nodes[node].trouble.slow_us = 0,
            Undo::Full(node) => self.nodes[node].trouble.full = false,
            Undo::Overload => self.active_faults.overload = false,
            Undo::Flap { node, period_us, times } => self.flap(node, period_us, times),
        }
        Ok(())
    }
}
