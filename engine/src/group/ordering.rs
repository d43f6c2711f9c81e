//! The order in which the parts of a replica run: after an event, in a turn, in a tick, and at the end.
//!
//! Data path 4/9 to 9/9.
//! [`Group::advance`] is the one function that orders persist, send, apply and reply.
//! A *turn* is one pass of the shard's event loop. A *slice* is a bounded piece of a long task. A snapshot's *mark* is
//! the WAL record that names its file.
//!
//! Invariants:
//! - The hard state is in the WAL before any record of its term, and before any message that depends on it.
//! - A message of `Ready::after_flush` leaves only when all earlier records of the replica are durable.
//! - An entry is applied only when it is committed, and its replies leave only after that.

use ringraft_net::internal::STANDING_SINCE;
use ringraft_net::wire::OperationRef;
use ringraft_raft::{Index, Membership, Ready, Role};
use ringraft_wal::{Disk, SnapshotMark};

use super::Group;
use super::apply::AppliedState;
use super::command_rules::RulesChange;
use super::leadership::LeaderChange;
use super::log_time::{new_offsets, voter_clocks};
use super::membership::driver::{MembershipAction, epoch_write};
use super::replication::EntrySize;
use super::rules::{self, WriteStage};
use super::snapshots::receive::Installed;
use super::writes::{LogFull, Proposal};
use crate::background::{Pace, Task};
use crate::ports::clients::Requester;
use crate::ports::io::Io;
use crate::rounds::TurnPlan;
use crate::state_machine::REMOVAL_BYTES;
use crate::topology::CONTROL_GROUP;

/// The records that come with a call of [`Group::advance`].
#[derive(Clone, Copy)]
pub(super) enum Input<'a> {
    /// No records. The core was stepped, ticked or notified of a flush.
    Nothing,
    /// A leader's records that the core has just accepted.
    Records(&'a [u8]),
    /// The queued writes. With `Some`, their entries go to only a quorum, which the number selects.
    Proposals(Option<usize>),
    /// The mark of a leader's snapshot that has just replaced the state.
    Installed(&'a SnapshotMark),
    /// A configuration that this leader proposes.
    Membership(&'a Membership),
}

impl Group {
    /// Carries out the output of the core: persist, send, apply, reply, in this order.
    pub(super) fn advance<D: Disk>(&mut self, input: Input<'_>, io: &mut Io<D>) {
        self.propose(input, io);
        self.writes.place_fence(&mut self.replication.core);
        self.replication.core.observe_time(io.now_us);
        self.replication.core.ready(&mut self.ready);
        self.idle &=
            matches!(input, Input::Nothing) && self.ready.has_only_messages() && self.ready.after_flush.is_empty();
        if self.idle {
            return self.replication.send_ready(&mut self.ready, &mut io.storage, &mut io.peers);
        }
        let mut ready = std::mem::take(&mut self.ready);
        let Self { replication, state, writes, stats, .. } = self;

        // Persist. The records join the WAL's open batch in this order.
        if let Some(hard_state) = ready.hard_state {
            replication.append_hard_state(hard_state, &mut io.storage);
        }
        replication.note_losses(&mut ready, &mut io.storage, &mut io.losses, &mut io.counters);
        if let Some(noop) = ready.noop {
            writes.append_entry(noop, EntrySize::default(), replication, &mut io.append_port(&mut stats.tally));
        }
        match input {
            Input::Records(records) => replication.append_records(records, &mut io.append_port(&mut stats.tally)),
            Input::Installed(mark) => rules::persist_install(*mark, replication, &mut io.storage),
            Input::Nothing | Input::Proposals(_) | Input::Membership(_) => {}
        }

        // Send. A leader's entries leave in parallel with its own flush (thesis 10.2.1). Messages that promise
        // durability wait for the flush.
        replication.send_ready(&mut ready, &mut io.storage, &mut io.peers);

        // Apply, and reply to writes. When a leader's records have just arrived, this is left to the turn, which may
        // start their flush first.
        if let Some(commit_index) = ready.commit_index {
            stats.count_commits(commit_index, state.is_serving(), &mut io.metrics);
        }
        if !matches!(input, Input::Records(_)) {
            match state.apply_committed(&replication.core, &mut writes.waiters, &mut io.apply_port(&mut stats.tally)) {
                Ok(has_more) => io.more_work |= has_more,
                Err(fatal) => io.storage.fail(fatal),
            }
        }
        if ready.role.is_some() && replication.core.role() == Role::Leader {
            state.on_elected(replication.core.last().index);
        }
        state.update_serving();

        // Reply to reads, and react to the rest of the output.
        self.serve_reads(&mut ready, io);
        if ready.role.is_some() {
            self.on_role_changed(io);
        }
        let (core, applied) = (&mut self.replication.core, self.state.last_applied());
        if let Some((requester, reply)) = self.leadership.take_result(core) {
            io.reply_admin(requester, &reply);
        }
        for node in ready.snapshots.drain(..) {
            self.snapshots.start_sending(node, core, applied, &mut io.snapshot_port());
        }
        let due = ready.membership_due.take();
        self.ready = ready;
        if let Some(membership) = due {
            self.advance(Input::Membership(&membership), io); // if this fails, the core asks again at the next tick
        }
    }

    /// Proposes and appends the entries that `input` asks for, so that the next output of the core sends them.
    fn propose<D: Disk>(&mut self, input: Input<'_>, io: &mut Io<D>) {
        match input {
            Input::Proposals(quorum) if self.is_leader() => {
                if self.writes.has_queued_commands() {
                    self.queue_rules(io);
                }
                self.queue_clock(false, io);
                let Self { replication, writes, stats, .. } = self;
                if let Err(full) = writes.propose(replication, &mut io.append_port(&mut stats.tally)) {
                    writes.refuse_full(full, self.state.position(), &mut io.replies(&mut stats.tally));
                    if full == LogFull::DiskFull {
                        self.leadership.on_unfit();
                    }
                }
                if let Some(turn) = quorum {
                    replication.core.send_to_quorum(turn);
                }
            }
            Input::Proposals(_) => {
                let (position, leader) = (self.state.position(), self.core().leader());
                self.writes.abandon(WriteStage::Queued, position, leader, &mut io.replies(&mut self.stats.tally));
            }
            Input::Membership(membership) => {
                let port = &mut io.append_port(&mut self.stats.tally);
                if let Some((id, proposed)) = self.replication.append_membership(membership, port) {
                    self.writes.waiters.open(id, proposed);
                }
            }
            Input::Nothing | Input::Records(_) | Input::Installed(_) => {}
        }
    }

    /// Queues a change of the rules of commands, if one is due.
    fn queue_rules<D: Disk>(&mut self, io: &Io<D>) {
        if let Some(change) = RulesChange::needed(self.core().term(), self.state.machine(), &io.peers)
            && (change == RulesChange::End || self.writes.has_queued_commands())
        {
            change.queue(&mut self.writes, io.now_us);
        }
    }

    /// Queues a write of the log time if a command, a due key or a read needs one. `removes` asks for one in order to
    /// remove expired keys. Returns whether such a write is queued.
    fn queue_clock<D: Disk>(&mut self, removes: bool, io: &Io<D>) -> bool {
        let (core, has_deadlines) = (&self.replication.core, self.state.machine.next_due_ms().is_some());
        if !(has_deadlines || self.writes.wants_time()) || !self.state.log_time.is_counting(core) || io.unix_ms == 0 {
            return false;
        }
        self.state.log_time.on_own_entry(io.now_us);
        let clocks = voter_clocks(core, &io.peers);
        if let Some(clocks) = clocks.filter(|_| !has_deadlines && self.state.last_applied() == core.last().index) {
            self.state.log_time.catch_up(clocks, io.now_us);
        }
        let may_be_behind = || io.peers.all_understand(STANDING_SINCE);
        let (recorded, has_commands) = (self.state.machine.offsets(), self.writes.wants_time());
        if let Some(offsets) = new_offsets(recorded, self.state.clock_ms(io.now()), clocks, has_commands, may_be_behind)
            && (has_commands || self.state.log_time.records_alone(recorded, offsets, io.now_us))
        {
            self.writes.queue_offsets(offsets, io.now_us);
        }
        let (machine, clock_ms) = (self.state.machine(), self.state.clock_ms(io.now()));
        let is_awaited = || removes || self.reads.need_log_time(machine.now_ms(), clock_ms);
        self.writes.queue_clock(clock_ms, is_awaited, machine, io.now_us)
    }

    /// Answers the reads whose wait is over. A read that `ready` confirms is valid even if `ready` also ends the
    /// leadership.
    fn serve_reads<D: Disk>(&mut self, ready: &mut Ready, io: &mut Io<D>) {
        let term = self.core().term();
        for read in ready.reads.drain(..) {
            self.reads.confirm(read.context, read.index, term, &mut io.peers);
        }
        if ready.reads_failed {
            self.reads.refuse_followers(term, &mut io.peers);
        }
        self.follow_log_time(io);
        if self.reads.len() > 0 {
            let mut reads = self.read_server(io);
            reads.serve_leader_reads();
            if ready.reads_failed {
                reads.fail_leader_reads();
            }
            reads.serve_follower_reads();
        }
        if self.reads.need_expiry() {
            self.follow_log_time(io); // reads may have just begun to wait, and no other event is sure to come
        }
    }

    /// Lets a new leader count the log time, and answers the reads that waited for it. If more keys have fallen due
    /// meanwhile, queues another time.
    fn follow_log_time<D: Disk>(&mut self, io: &mut Io<D>) {
        let (id, core) = (self.id(), &self.replication.core);
        let may_start = rules::may_decide(core.role(), self.state.has_caught_up());
        let AppliedState { log_time, machine, .. } = &mut self.state;
        log_time.follow(machine.now_ms(), core, &io.peers, io.now_us);
        if may_start && !log_time.is_counting(core) {
            let now = io.now();
            io.more_work |= log_time.start(id, core, machine, &mut io.peers, now);
        }
        self.writes.set_time_known(log_time.is_counting(core));
        if self.reads.len() > 0 {
            self.read_server(io).serve_expiry_reads();
        }
        if self.writes.clock_index() == self.state.last_applied() && self.is_leader() {
            io.more_work |= self.queue_clock(false, io);
        }
    }

    /// Notifies the parts that the role, the leader or the term has changed.
    fn on_role_changed<D: Disk>(&mut self, io: &mut Io<D>) {
        self.stats.count_role(self.id(), &self.replication.core, &mut io.metrics, io.now_us);
        self.read_server(io).fail_unconfirmed_follower_reads();
        if self.is_leader() {
            self.leadership.on_elected();
            self.members.on_elected();
        } else {
            if self.leadership.on_deposed() && !self.members.is_handing_over() {
                io.peers.table.note_lost_group(io.now_us);
            }
            self.stop_leading(io);
        }
    }

    /// Ends everything that only a leader can finish.
    fn stop_leading<D: Disk>(&mut self, io: &mut Io<D>) {
        let (position, leader) = (self.state.position(), self.core().leader());
        for stage in [WriteStage::Proposed, WriteStage::Queued] {
            self.writes.abandon(stage, position, leader, &mut io.replies(&mut self.stats.tally));
        }
        self.replication.drop_backlogs();
        self.snapshots.stop_sending(|_| true, &mut io.snapshots);
        self.reads.refuse_followers(self.core().term(), &mut io.peers);
        self.read_server(io).fail_leader_reads();
    }

    /// Persists the result of a snapshot transfer, and then answers the leader.
    pub(super) fn finish_install<D: Disk>(&mut self, installed: Installed, io: &mut Io<D>) {
        if installed.mark.is_some() {
            self.watches.end_all("this replica has skipped changes with a snapshot; ask another node", &mut io.clients);
            self.state.log_time.on_snapshot(io.now_us);
        }
        self.advance(installed.mark.as_ref().map_or(Input::Nothing, Input::Installed), io);
        installed.end_transfer(self.id(), self.core().term(), &mut io.peers);
    }

    /// Does the work that the events since the last turn have left, and offers slices of the long tasks.
    pub(crate) fn turn<D: Disk>(&mut self, plan: TurnPlan, io: &mut Io<D>) {
        self.replicate(plan, io);
        self.confirm_reads(io);
        self.apply_slice(plan, io);
        io.more_work |= self.watches.send_changes(&mut self.state.machine, &mut io.replies(&mut self.stats.tally));
        self.offer_slices(io);
    }

    /// Reports to the scheduler which long tasks could go on, and how fast they must.
    pub(crate) fn offer_slices<D: Disk>(&mut self, io: &mut Io<D>) {
        let pace = |is_awaited| if is_awaited { Pace::AWAITED } else { Pace::RELAXED };
        if self.snapshots.want_turn() {
            self.snapshots.offer(&mut self.replication, &mut self.state, &mut io.snapshot_port());
        }
        if self.state.machine.has_leftovers() {
            io.background.free(self.state.machine.take_leftovers());
        }
        if self.reads.need_key_order() || self.state.machine.unsorted_spans() > 0 {
            io.background.offer(Task::Sort, self.id(), pace(self.reads.need_key_order()));
        }
        if self.may_expire() {
            // Watches and reads on any replica may wait for the removal.
            let late_ms = self.state.machine.now_ms() - self.state.machine.next_due_ms().unwrap_or(0);
            io.background.offer(
                Task::Expire,
                self.id(),
                pace(self.reads.need_removal() || !self.watches.is_empty()).max(Pace::rising(late_ms)),
            );
        }
    }

    /// Runs a slice that was offered, and returns its work.
    pub(crate) fn run_slice<D: Disk>(&mut self, task: Task, io: &mut Io<D>) -> u64 {
        match task {
            Task::Sort => {
                let spans = self.state.machine.unsorted_spans();
                let work_bytes = self.state.machine.sort_slice();
                // Retry the waiting ranges when a span of keys is sorted, or when none is left to sort because FLUSHALL
                // or a snapshot has replaced the keys.
                if self.state.machine.unsorted_spans() < spans.max(1) {
                    self.read_server(io).serve_ranges();
                }
                work_bytes.max(1)
            }
            Task::Expire => {
                self.expired_at = Some(self.state.last_applied());
                io.more_work |= self.queue_clock(true, io);
                REMOVAL_BYTES
            }
            _ => self.snapshots.slice(task, &self.replication.core, &mut self.state, &mut io.snapshot_port()),
        }
    }

    /// Proposes the queued writes if a commit round begins. Otherwise it may send the latest entries to the followers
    /// that were left out when those entries went to only a quorum.
    fn replicate<D: Disk>(&mut self, plan: TurnPlan, io: &mut Io<D>) {
        if plan.may_propose && self.writes.has_queued() && !self.writes.are_blocked() {
            self.advance(Input::Proposals(plan.quorum), io);
        } else if (plan.is_late || plan.may_propose) && self.core().leaves_out_any() {
            self.replication.core.send_to_all();
            self.advance(Input::Nothing, io);
        }
    }

    /// Sends one round of heartbeats, or one ReadIndex request, for all reads that have gathered. The groups of a shard
    /// begin their rounds together, so that they share their messages and their replies.
    fn confirm_reads<D: Disk>(&mut self, io: &mut Io<D>) {
        if self.reads.need_quorum() && io.read_deadline_us.is_none() {
            self.replication.core.hold_read_round(false);
            self.advance(Input::Nothing, io);
        }
        if self.reads.send_request(&self.replication.core, &mut io.peers, io.now_us).is_err() {
            self.read_server(io).fail_unconfirmed_follower_reads();
        }
    }

    /// Applies committed entries that are left over, because they came with a leader's records or did not fit into the
    /// last slice.
    fn apply_slice<D: Disk>(&mut self, plan: TurnPlan, io: &mut Io<D>) {
        if !plan.flushes_first && self.state.can_apply(self.core()) {
            self.advance(Input::Nothing, io);
        }
    }

    /// Counts one tick in all parts, or in the core alone if the replica is idle.
    pub(crate) fn tick<D: Disk>(&mut self, proposals_max: usize, io: &mut Io<D>) {
        if self.idle {
            self.replication.core.tick();
            return self.advance(Input::Nothing, io);
        }
        self.read_server(io).tick_follower_reads();
        if self.is_leader() {
            self.queue_rules(io);
            self.queue_clock(false, io);
        } else if self.state.lacks_commit_index(self.core()) {
            _ = self.reads.request_index(&self.replication.core, &mut io.peers, io.now_us); // or at a later tick
        }
        self.reads.tick_expiry();
        self.expired_at = None;
        self.follow_log_time(io);

        self.ask_for_refused(io);
        self.replication.append_loss_note(&mut io.storage);
        self.replication.withdraw_if_full(&io.storage);
        if self.leadership.tick(&self.replication.core) {
            self.change_leader(LeaderChange::Relieve, io);
        }
        self.replication.tick(&io.storage);
        self.replication.resume_backlogs(&mut io.storage, &mut io.peers);

        self.tick_snapshots(io);
        self.state.memory.reopen(self.state.last_applied() + 1, &io.capacity);
        self.advance(Input::Nothing, io);
        if self.state.is_serving() && self.state.last_applied() == self.core().commit_index() && !self.is_starved() {
            self.state.memory.on_caught_up();
        }
        self.watches.tick(self.is_current(), &mut io.clients);
        self.tick_members(io);

        let has_unleased = self.delete_unleased(proposals_max, io.now_us);
        let keys_will_expire = self.is_leader() && (has_unleased || self.state.machine.next_due_ms().is_some());
        self.idle = self.replication.is_idle(&io.storage)
            && self.leadership.is_idle(self.core())
            && self.reads.are_idle()
            && self.members.is_idle()
            && self.snapshots.are_idle(&self.state, &io.storage)
            && self.watches.are_idle()
            && self.state.is_serving()
            && !self.is_starved()
            && !keys_will_expire
            && !self.wants_turn();
    }

    /// Asks the leader to resend the entries that were refused for lack of space, once the log has space. Otherwise a
    /// leader whose send window is full would wait for an election timeout.
    fn ask_for_refused<D: Disk>(&mut self, io: &mut Io<D>) {
        let group = self.id();
        let refused = self.replication.refused.take_if(|refused| io.storage.has_space_to_follow(group, refused.bytes));
        if let Some(refused) = refused.filter(|refused| self.core().leader() == Some(refused.from)) {
            self.on_message(refused.from, refused.probe, io);
        }
    }

    /// Lets a leader delete one key that has outlived its lease. Returns whether such a key exists.
    fn delete_unleased(&mut self, proposals_max: usize, now_us: u64) -> bool {
        let (may_write, is_full) = (self.has_taken_over(), self.waiting() >= proposals_max);
        let next = self.state.machine.next_unleased();
        self.writes.has_reserved_slot = next.is_some() && may_write && !self.writes.contains(Requester::LEASES);
        let Some((key, version)) = next else { return false };
        if self.writes.has_reserved_slot && !is_full {
            self.writes.has_reserved_slot = false;
            self.writes.push(Proposal::own(
                OperationRef::CompareVersion { key, version, value: None },
                Requester::LEASES,
                now_us,
            ));
        }
        true
    }

    fn tick_snapshots<D: Disk>(&mut self, io: &mut Io<D>) {
        self.snapshots.tick_timeouts(&mut self.replication.core, &mut io.snapshot_port());
        if let Some(installed) = self.snapshots.install(&mut self.replication, &mut self.state, &mut io.snapshot_port())
        {
            self.finish_install(installed, io); // it had to wait for space in the log
        }

        // Requests that have caught up join the others first, so that their snapshot starts in this tick.
        for query in self.snapshots.commit_queries() {
            *query = self.reads.pursue(*query, &mut self.replication.core, &mut io.peers, io.now_us);
        }
        let (core, applied) = (&self.replication.core, self.state.last_applied());
        for (requester, reply) in self.snapshots.tick_catching_up(core, applied, &io.storage, &io.clients) {
            io.reply_admin(requester, &reply);
        }

        let durable = io.storage.durable_snapshot_index(self.id());
        self.snapshots.tick_operators(durable, &mut io.replies(&mut self.stats.tally));
        self.snapshots.tick_memory(&mut self.replication.core, &self.state, &mut io.snapshot_port());
        self.snapshots.tick_files(&mut self.replication, &mut self.state, &mut io.snapshot_port());
    }

    fn tick_members<D: Disk>(&mut self, io: &mut Io<D>) {
        self.replication.forget_former_members();
        let core = &mut self.replication.core;
        self.snapshots.stop_sending(|node| !core.membership().contains(node), &mut io.snapshots);
        match self.members.tick(core, &self.state, &io.peers) {
            // The control group holds the topology itself, and its epoch with it.
            Some(MembershipAction::LogEpoch(_))
                if self.id() == CONTROL_GROUP || self.writes.contains(Requester::EPOCH) => {}
            Some(MembershipAction::LogEpoch(epoch)) => self.writes.push(epoch_write(epoch, &self.state, io.now_us)),
            Some(MembershipAction::AwaitSpace(node)) => {
                let (group, node, mib) = (self.id().0, node.0, self.state.machine().data_bytes() >> 20);
                let text = format!(
                    "group {group} waits to move to node {node}, whose memory or disk has no space for its {mib} MiB: give that \
                     node more, delete keys, or remove the node"
                );
                io.warnings.state("moving groups", text);
                io.warnings.call_operator("moving groups");
            }
            Some(MembershipAction::HandOver) => self.advance(Input::Nothing, io),
            Some(MembershipAction::Propose(membership)) => self.advance(Input::Membership(&membership), io),
            None => {}
        }
    }

    /// Answers all requesters and stops all work, because the node drops this replica. Returns the indexes of its finished
    /// snapshot files.
    pub(crate) fn close<D: Disk>(mut self, io: &mut Io<D>) -> Vec<Index> {
        self.stop_leading(io);
        self.read_server(io).close();
        if let Some((requester, reply)) = self.leadership.close() {
            io.reply_admin(requester, &reply);
        }
        self.watches.end_all("this node is discarding its replica of the group; ask another node", &mut io.clients);
        self.snapshots.close_operators(&mut io.replies(&mut self.stats.tally));
        let files = self.snapshots.close_files(&mut self.state, &mut io.snapshot_port());
        io.background.free(self.state.machine.into_leftovers());
        files
    }
}
