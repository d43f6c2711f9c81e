//! The order in which the parts of a replica run: after an event, in a turn, in a tick, and at the end.
//!
//! Steps 4 to 9 of a write: from batching to the reply.
//!
//! # The problem
//!
//! The *core*, the Raft state machine, does no I/O. After an event it only says what must be persisted, sent and
//! applied, and Raft is safe only if that happens in the right order. Many kinds of event step the core. So that none
//! of them gets the order wrong, only [`Group::advance`] takes the core's output. It is the one function that orders
//! persist, send, apply and reply.
//!
//! # An example
//!
//! A group has three replicas, and a put is queued at its leader. Each line is one call of `advance`.
//!
//! | replica | event | [`Input`] | what happens |
//! |---|---|---|---|
//! | leader | a commit round begins | `Proposals` | The put becomes entry 7, which is appended and sent. |
//! | follower | entry 7 arrives | `Records` | The entry is appended. Its acknowledgement waits for the flush. |
//! | leader | its flush ends | `Nothing` | The core counts one durable copy. |
//! | follower | its flush ends | `Nothing` | The acknowledgement leaves, just before this call. |
//! | leader | the acknowledgement arrives | `Nothing` | Entry 7 is committed and applied; the client gets its reply. |
//!
//! # The ways in
//!
//! | function | when it runs | what it does |
//! |---|---|---|
//! | [`Group::advance`] | after an event | carries out the output of the core |
//! | [`Group::turn`] | in a *turn*, one pass of the shard's event loop | does the work that events share |
//! | [`Group::run_slice`] | when the shard's scheduler says so | runs a *slice*, a bounded piece of a long task |
//! | [`Group::tick`] | every `tick_ms` | counts timeouts, and retries what had to wait |
//! | [`Group::close`] | when the node drops the replica | answers everyone who still waits |
//!
//! # Invariants
//!
//! - The hard state is in the WAL before any record of its term, and before any message that depends on it.
//! - A message of `Ready::after_flush` leaves only when all earlier records of the replica are durable.
//! - An entry is applied only when it is committed, and its replies leave only after that.

use ringraft_net::wire::OperationRef;
use ringraft_raft::{EntryId, Index, Membership, NodeId, Ready, Role};
use ringraft_wal::SnapshotMark;

use super::Group;
use super::apply::AppliedState;
use super::command_rules;
use super::log_time::{new_offsets, voter_clocks};
use super::membership::driver::{MembershipAction, epoch_write};
use super::membership::proof::probe_write;
use super::replication::EntrySize;
use super::rules::{self, WriteStage};
use super::snapshots::receive::Installed;
use super::writes::{LogFull, Proposal};
use crate::background::{Pace, Task};
use crate::ports::clients::Requester;
use crate::ports::io::Io;
use crate::ports::peer_table::VoterClocks;
use crate::rounds::TurnPlan;
use crate::state_machine::REMOVAL_BYTES;
use crate::topology::CONTROL_GROUP;
use crate::verdict::Cause;

/// The records that come with a call of [`Group::advance`].
#[derive(Clone, Copy)]
pub(super) enum Input<'a> {
    /// No records. The core was stepped, ticked or notified of a flush.
    Nothing,
    /// A leader's records that the core has just accepted.
    Records(&'a [u8]),
    /// The core has just dropped the entries after this no-op, because they conflict with the leader's log.
    CutAfter(EntryId),
    /// The queued writes, for the commit round of this plan.
    Proposals(TurnPlan),
    /// A leader's snapshot has just replaced the state. This is its *mark*, the WAL record that names its file.
    Installed(&'a SnapshotMark),
    /// A configuration that this leader proposes.
    Membership(&'a Membership),
}

/// Why [`Group::queue_clock`] is called.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ClockPurpose {
    /// A command, a key that falls due, or a read may need a newer log time.
    SetTime,
    /// Keys have expired and are not removed yet. Each clock operation removes some, so one is wanted even if nothing
    /// needs a newer time.
    RemoveKeys,
}

impl Group {
    // After an event.

    /// Carries out the output of the core: persist, send, apply, reply, in this order.
    pub(super) fn advance(&mut self, input: Input<'_>, io: &mut Io) {
        // Give the core everything before asking for its output. The new entries may hold the last writes before a
        // fence (`writes.rs`), and placing that fence lets the reads behind it go on. Only a leader proposes, and its
        // term was persisted before it won, so its entries may precede step 1.
        self.propose(input, io);
        self.writes.place_fence(&mut self.replication.core);
        self.replication.core.observe_time(io.now_us);
        self.replication.core.ready(&mut self.ready);
        self.replication.update_claim(&mut io.tails, io.now_us);

        // An idle replica that only exchanges heartbeats skips the rest. Any other output ends its idleness.
        let only_sends =
            matches!(input, Input::Nothing) && self.ready.has_only_messages() && self.ready.after_flush.is_empty();
        if self.idle && only_sends {
            self.replication.send_ready(&mut self.ready, &mut io.storage, &mut io.peers);
            return;
        }
        self.idle = false;

        let mut ready = std::mem::take(&mut self.ready);
        let Self { replication, state, writes, stats, .. } = self;

        // 1. Persist. The records join the WAL's open batch in this order, and the WAL is flushed in order. So no
        // record is durable without its term. The flush itself starts at the end of the shard's turn.
        if let Some(hard_state) = ready.hard_state {
            replication.append_hard_state(hard_state, &mut io.storage);
        }
        replication.note_losses(&mut ready, &mut io.storage, &mut io.losses, &mut io.counters);
        if let Some(noop) = ready.noop {
            writes.append_entry(noop, EntrySize::default(), replication, &mut io.append_port(&mut stats.tally));
        }
        match input {
            Input::Records(records) => replication.append_records(records, &mut io.append_port(&mut stats.tally)),
            Input::CutAfter(noop) => replication.cut_after(noop, &mut io.storage),
            Input::Installed(mark) => rules::persist_install(*mark, replication, &mut io.storage),
            Input::Nothing | Input::Proposals(_) | Input::Membership(_) => {}
        }

        // 2. Send. A leader's entries leave in parallel with its own flush (thesis 10.2.1). Messages that promise
        // durability wait for the flush of the newest record, which is why the records were appended first.
        replication.send_ready(&mut ready, &mut io.storage, &mut io.peers);

        // Entries that were committed earlier have waited for this node itself. The timeline must not blame the
        // follower or the disk whose news happens to be handled now.
        if replication.core.role() == Role::Leader && state.last_applied() < stats.commit_index {
            io.metrics.timeline.caused_by(replication.core.config().id.0);
        }

        // 3. Apply, and reply to writes. When a leader's records have just arrived, this is left to the turn, which may
        // start their flush first: the leader waits for that flush, not for the apply.
        if let Some(commit_index) = ready.commit_index {
            stats.count_commits(commit_index, state.is_serving(), &mut io.metrics);
        }
        if !matches!(input, Input::Records(_)) {
            match state.apply_committed(&replication.core, &mut writes.waiters, &mut io.apply_port(&mut stats.tally)) {
                Ok(has_more) => io.more_work |= has_more,
                Err(fatal) => io.storage.fail(fatal),
            }
        }

        // The state has reached the entry that a backup needs. Later entries have waited for its snapshot to begin.
        if state.is_stopped() {
            self.snapshots.begin_pinned(&replication.core, state, &mut io.snapshot_port());
            io.more_work = true;
        }

        // A new leader has caught up only when it has applied its own first entry, which is the last of its log.
        let has_role_changed = ready.role.is_some();
        if has_role_changed && replication.core.role() == Role::Leader {
            state.on_elected(replication.core.last().index);
        }
        state.update_serving();

        // 4. Reply to reads. This precedes the change of role, which fails all reads that still wait at a former
        // leader.
        self.serve_reads(&mut ready, io);
        if has_role_changed {
            self.on_role_changed(io);
        }

        // 5. Answer an operator whose transfer has ended, and serve the followers that need a snapshot.
        if let Some((requester, reply)) = self.leadership.take_result(&self.replication.core) {
            io.reply_admin(requester, &reply);
        }
        let applied = self.state.last_applied();
        for node in ready.snapshots.drain(..) {
            self.snapshots.start_sending(node, &mut self.replication.core, applied, &mut io.snapshot_port());
        }

        // 6. A joint configuration that is committed needs its successor. That takes another call, so it comes last,
        // when this output is carried out and its vectors can be reused.
        let membership_due = ready.membership_due.take();
        self.ready = ready;
        if let Some(membership) = membership_due {
            self.advance(Input::Membership(&membership), io); // if the log is full, the core asks again at a tick
        }
    }

    /// Proposes and appends the entries that `input` asks for, so that the next output of the core sends them.
    fn propose(&mut self, input: Input<'_>, io: &mut Io) {
        match input {
            Input::Proposals(plan) if self.is_leader() => self.propose_writes(plan, io),
            Input::Proposals(_) => self.abandon_writes(WriteStage::Queued, io),
            Input::Membership(membership) => {
                let port = &mut io.append_port(&mut self.stats.tally);
                if let Some((id, proposed)) = self.replication.append_membership(membership, port) {
                    self.writes.waiters.open(id, proposed);
                }
            }
            Input::Nothing | Input::Records(_) | Input::CutAfter(_) | Input::Installed(_) => {}
        }
    }

    /// Turns a leader's queued writes into entries.
    fn propose_writes(&mut self, plan: TurnPlan, io: &mut Io) {
        // Commands need their rules and the log time before them. The time is taken at the last moment, because times
        // to live count from it.
        self.queue_rules(io);
        self.queue_clock(ClockPurpose::SetTime, io);

        // Only an entry that is made after a read has arrived can confirm that read, so this precedes the proposals.
        if plan.carries_reads {
            self.replication.core.observe_time(io.now_us);
            self.replication.core.confirm_reads_by_next_entry();
        }

        let Self { replication, writes, leadership, stats, .. } = self;
        if let Err(full) = writes.propose(replication, &mut io.append_port(&mut stats.tally)) {
            // During a handover the writes wait, and their clients then go to the next leader.
            let is_leaving = full == LogFull::DiskFull && leadership.leave_full_log(&mut replication.core, &io.peers);
            if is_leaving {
                writes.back_up();
            } else {
                writes.refuse_full(full, plan.passes_disk, self.state.position(), &mut io.replies(&mut stats.tally));
            }
        }

        // This comes last, because each proposal makes the core send to all followers again.
        if let Some(choice) = plan.quorum {
            replication.core.send_to_quorum(choice);
        }
    }

    /// Queues the write that begins the rules of this term, if a command needs it.
    fn queue_rules(&mut self, io: &Io) {
        let members = io.peers.cluster_protocol;
        command_rules::queue_if_due(self.core().term(), members, self.state.machine(), &mut self.writes, io.now_us);
    }

    /// Answers the reads whose wait is over.
    fn serve_reads(&mut self, ready: &mut Ready, io: &mut Io) {
        // A read that `ready` confirms is valid even if `ready` also ends the leadership. So the confirmed reads whose
        // index is applied are answered first. The rest fails: here the requests of followers, and below the reads of
        // clients.
        let term = self.core().term();
        for read in ready.reads.drain(..) {
            self.reads.confirm(read.context, read.index, term, &mut io.peers);
        }
        if ready.reads_failed {
            self.reads.refuse_followers(term, &mut io.peers);
        }

        // Reads judge by the log time whether a key is due, and the entries that were just applied may have moved it.
        self.follow_log_time(io);

        if self.reads.len() > 0 {
            let mut reads = self.read_server(io);
            reads.serve_leader_reads();
            if ready.reads_failed {
                reads.fail_leader_reads();
            }
            reads.serve_follower_reads();
        }

        // These reads may have just begun to wait for a key to expire, and no other event is sure to come.
        if self.reads.need_expiry() {
            self.follow_log_time(io);
        }
    }

    /// Notifies the parts that the role, the leader or the term has changed.
    fn on_role_changed(&mut self, io: &mut Io) {
        self.stats.count_role(self.id(), &self.replication.core, &mut io.metrics, io.now_us);
        let own_cause = self.leadership.cause().or(self.members.is_handing_over().then_some(Cause::Members));
        self.leader_moves.follow(&self.replication.core, own_cause, &io.peers.table);

        // A request for a read index that is still in flight has gone to the former leader.
        self.read_server(io).fail_unconfirmed_follower_reads();

        if self.is_leader() {
            self.leadership.on_elected();
            self.members.on_elected();
            io.has_new_leader = true;
            return;
        }

        // The peers hold a lost group against this node when they choose leaders, so a planned handover must not count.
        let has_lost_group = self.leadership.on_deposed();
        if has_lost_group && !self.members.is_handing_over() {
            io.peers.table.note_lost_group(io.now_us);
        }
        self.stop_leading(io);
    }

    /// Ends everything that only a leader can finish.
    fn stop_leading(&mut self, io: &mut Io) {
        self.abandon_writes(WriteStage::Proposed, io);
        self.abandon_writes(WriteStage::Queued, io);

        self.replication.drop_backlogs();
        self.snapshots.stop_sending(|_| true, &mut io.snapshots);

        self.reads.refuse_followers(self.core().term(), &mut io.peers);
        self.read_server(io).fail_leader_reads();
    }

    /// Answers all writes of one stage, because this replica does not lead.
    fn abandon_writes(&mut self, stage: WriteStage, io: &mut Io) {
        let position = self.state.position();
        let leader = self.core().leader();
        self.writes.abandon(stage, position, leader, &mut io.replies(&mut self.stats.tally));
    }

    /// Persists the result of a snapshot transfer, and then answers the leader.
    pub(super) fn finish_install(&mut self, installed: Installed, io: &mut Io) {
        // There is a mark only if the snapshot has replaced the state.
        if let Some(mark) = &installed.mark {
            self.watches.end_all("this replica has skipped changes with a snapshot; ask another node", &mut io.clients);
            self.state.log_time.on_snapshot(io.now_us); // before `advance` follows the snapshot's time
            self.advance(Input::Installed(mark), io);
        } else {
            self.advance(Input::Nothing, io);
        }

        installed.end_transfer(self.id(), self.core().term(), &mut io.peers);
    }

    // The log time.
    //
    // Keys expire by the *log time*, which the leader writes into the log as a *clock operation*. So all replicas
    // expire a key at the same index. Between two such entries, each replica estimates that time with its monotonic
    // clock. A leader *counts* once it has fixed its estimate for its term, and only then writes it (`log_time.rs`).

    /// Queues a clock operation if one is needed. Returns whether one is queued; `false` if this replica may write no
    /// time.
    fn queue_clock(&mut self, purpose: ClockPurpose, io: &Io) -> bool {
        // A group with only plain puts and gets never writes the time.
        let has_expiring_keys = self.state.machine.next_due_ms().is_some();
        if !has_expiring_keys && !self.writes.wants_time() {
            return false;
        }

        // Only a leader that counts may write it, and only if the host has a wall clock.
        let core = &self.replication.core;
        if !self.state.log_time.is_counting(core) || io.unix_ms == 0 {
            return false;
        }
        self.state.log_time.on_own_entry(io.now_us);

        // The log time may jump ahead to the wall clocks only if that shortens no time to live. An entry that is not
        // applied yet may begin one.
        let clocks = voter_clocks(core, &io.peers);
        let may_jump = !has_expiring_keys && self.state.last_applied() == core.last().index;
        if may_jump && let Some(clocks) = clocks {
            self.state.log_time.catch_up(clocks, io.now_us);
        }

        // This follows the jump, which changes the offsets.
        self.queue_offsets(clocks, io);

        let machine = self.state.machine();
        let clock_ms = self.state.clock_ms(io.now());
        let is_awaited = || purpose == ClockPurpose::RemoveKeys || self.reads.need_log_time(machine.now_ms(), clock_ms);
        self.writes.queue_clock(clock_ms, is_awaited, machine, io.now_us)
    }

    /// Queues a write of the *offsets*, the differences between the log time and the voters' wall clocks, if they have
    /// changed. Commands translate absolute times by them, and a group resumes by them after all its replicas were
    /// down.
    fn queue_offsets(&mut self, clocks: Option<VoterClocks>, io: &Io) {
        let recorded = self.state.machine.offsets();
        let clock_ms = self.state.clock_ms(io.now());
        let has_commands = self.writes.wants_time(); // also true while a clock operation is queued

        let Some(offsets) = new_offsets(recorded, clock_ms, clocks, has_commands) else { return };

        // Commands need the offsets before them. Without commands the write costs an entry of its own, so
        // `try_record_alone` limits how often that happens. It remembers each call, so it is asked only then.
        if has_commands || self.state.log_time.try_record_alone(recorded, offsets, io.now_us) {
            self.writes.queue_offsets(offsets, io.now_us);
        }
    }

    /// Takes over the log time of the applied state, and resumes what has waited for it.
    fn follow_log_time(&mut self, io: &mut Io) {
        self.state.log_time.follow(self.state.machine.now_ms(), &self.replication.core, &io.peers, io.now_us);

        // Queued commands are blocked until the leader counts.
        self.try_start_counting(io);
        self.writes.set_time_known(self.state.log_time.is_counting(self.core()));

        // A read that has found a due key waits for the entry that expires it.
        if self.reads.len() > 0 {
            self.read_server(io).serve_expiry_reads();
        }

        // While a clock operation is on its way, due keys and reads cause no second one. So look again when it is the
        // last applied entry: more keys may have fallen due meanwhile.
        let is_clock_applied_last = self.writes.clock_index() == self.state.last_applied();
        if is_clock_applied_last && self.is_leader() {
            io.more_work |= self.queue_clock(ClockPurpose::SetTime, io);
        }
    }

    /// Lets a new leader begin to count, unless it must still wait for the estimates of other voters.
    fn try_start_counting(&mut self, io: &mut Io) {
        let group = self.id();
        let core = &self.replication.core;

        // The leader continues from the log's latest time, so it must have applied all earlier entries.
        let may_start = rules::may_decide(core.role(), self.state.has_caught_up());
        if !may_start || self.state.log_time.is_counting(core) {
            return;
        }

        let now = io.now();
        let AppliedState { log_time, machine, .. } = &mut self.state;
        let has_started = log_time.start(group, core, machine, &mut io.peers, now);
        io.more_work |= has_started; // blocked writes can be proposed in the next turn
    }

    // In a turn.

    /// Does the work that the events since the last turn have left, and offers slices of the long tasks.
    pub(crate) fn turn(&mut self, plan: TurnPlan, io: &mut Io) {
        self.replicate(plan, io);
        self.confirm_reads(io);
        self.apply_slice(plan, io);

        // Both depend on what was applied, so they come last.
        io.more_work |= self.watches.send_changes(&mut self.state.machine, &mut io.replies(&mut self.stats.tally));
        self.offer_slices(io);
    }

    /// Proposes the queued writes if a commit round begins. Otherwise it may send the latest entries to the followers
    /// that were left out when those entries went to only a quorum.
    fn replicate(&mut self, plan: TurnPlan, io: &mut Io) {
        // A group whose last entries are not committed may need the late disk, so more entries would gain nothing.
        let waits_for_disk = plan.passes_disk && self.writes.has_proposed();
        if plan.may_propose && !waits_for_disk && self.writes.has_queued() && !self.writes.are_blocked() {
            self.advance(Input::Proposals(plan), io);
            return;
        }

        // If the round is late, one of those followers may commit it sooner. And if the shard begins a round to which
        // this group adds nothing, no new entry will carry the missed ones along.
        if (plan.is_late || plan.may_propose) && self.core().leaves_out_any() {
            self.replication.core.send_to_all();
            self.advance(Input::Nothing, io);
        }
    }

    /// Sends one round of heartbeats, or one ReadIndex request, for all reads that have gathered.
    fn confirm_reads(&mut self, io: &mut Io) {
        // As a leader. The groups of a shard begin their rounds together, so that they share their messages and their
        // replies. So none begins here while the shard's last one is in flight.
        let is_round_in_flight = io.read_deadline_us.is_some();
        if self.reads.need_quorum() && !is_round_in_flight {
            self.replication.core.hold_read_round(false);
            self.advance(Input::Nothing, io);
        }

        // As a follower. The request fails if no leader is known, or its link is down.
        let sent = self.reads.send_request(&self.replication.core, &mut io.peers, io.now_us);
        if sent.is_err() {
            self.read_server(io).fail_unconfirmed_follower_reads();
        }
    }

    /// Applies committed entries that are left over, because they came with a leader's records or did not fit into the
    /// last slice.
    fn apply_slice(&mut self, plan: TurnPlan, io: &mut Io) {
        if !plan.flushes_first && self.state.can_apply(self.core()) {
            self.advance(Input::Nothing, io);
        }
    }

    // Long tasks.

    /// Reports to the scheduler which long tasks could go on, and how fast they must.
    pub(crate) fn offer_slices(&mut self, io: &mut Io) {
        let pace = |is_awaited| if is_awaited { Pace::AWAITED } else { Pace::RELAXED };

        if self.snapshots.want_turn(self.state.machine()) {
            self.snapshots.offer(&mut self.replication, &mut self.state, &mut io.snapshot_port());
        }

        // Freeing many keys at once would hold up the shard, so the scheduler takes them over.
        if self.state.machine.has_leftovers() {
            io.background.free(self.state.machine.take_leftovers());
        }

        // A range needs its keys in order.
        let is_sort_awaited = self.reads.need_key_order();
        if is_sort_awaited || self.state.machine.unsorted_spans() > 0 {
            io.background.offer(Task::Sort, self.id(), pace(is_sort_awaited));
        }

        // Watches and reads on any replica may wait for the removal of expired keys, and the leader sees only its own.
        // So the pace also rises with the time for which the oldest key has waited.
        if self.may_expire() {
            let is_awaited = self.reads.need_removal() || !self.watches.is_empty();
            let late_ms = self.state.machine.now_ms() - self.state.machine.next_due_ms().unwrap_or(0);
            io.background.offer(Task::Expire, self.id(), pace(is_awaited).max(Pace::rising(late_ms)));
        }
    }

    /// Runs a slice that was offered, and returns its work in bytes. 0 means that the task could not go on.
    pub(crate) fn run_slice(&mut self, task: Task, io: &mut Io) -> u64 {
        match task {
            Task::Sort => {
                let spans_before = self.state.machine.unsorted_spans();
                let work_bytes = self.state.machine.sort_slice();
                let spans_left = self.state.machine.unsorted_spans();

                // Retry the waiting ranges when a span of keys is sorted, or when none is left to sort because FLUSHALL
                // or a snapshot has replaced the keys.
                if spans_left < spans_before || spans_left == 0 {
                    self.read_server(io).serve_ranges();
                }
                work_bytes.max(1)
            }
            Task::Expire => {
                // All replicas must remove the same keys, so the slice only asks for an entry, and is charged for the
                // work of applying it. It is not offered again before an entry is applied, or before the next tick.
                self.expired_at = Some(self.state.last_applied());
                io.more_work |= self.queue_clock(ClockPurpose::RemoveKeys, io);
                REMOVAL_BYTES
            }
            _ => self.snapshots.slice(task, &self.replication.core, &mut self.state, &mut io.snapshot_port()),
        }
    }

    // In a tick.

    /// Counts one tick in all parts, or in the core alone if the replica is idle.
    ///
    /// A node may have a thousand groups, so one that has nothing to do must cost almost nothing. It is *idle* from the
    /// tick that finds it [without work](Self::may_become_idle) until the next event that is more than a heartbeat.
    pub(crate) fn tick(&mut self, proposals_max: usize, io: &mut Io) {
        if self.idle {
            self.replication.core.tick();
            self.advance(Input::Nothing, io);
            return;
        }

        // 1. Count the timeouts, and retry what had to wait.
        self.tick_reads_and_log_time(io);
        self.tick_replication(io);
        self.tick_snapshots(io);

        // 2. Carry out what the core has made of the tick. A replica that is *starved*, because it lacks the memory to
        // apply its next entry, looks for memory first, so that it can go on in this very call.
        self.state.memory.reopen(self.state.last_applied() + 1, &io.capacity);
        self.advance(Input::Nothing, io);

        // 3. The rest judges by the role and the applied state that this has left.
        let has_applied_all = self.state.last_applied() == self.core().commit_index();
        if self.state.is_serving() && has_applied_all && !self.is_starved() {
            self.state.memory.on_caught_up();
        }
        self.watches.tick(self.is_current(), &mut io.clients);
        self.tick_members(io);
        let has_unleased = self.delete_unleased(proposals_max, io.now_us);

        // 4. This comes last, because each step above may have begun new work.
        self.idle = self.may_become_idle(has_unleased, io);
    }

    /// Whether no part needs the next tick. The parts of an idle replica get no ticks, so each one that counts a
    /// timeout or retries something must have a condition here.
    fn may_become_idle(&self, has_unleased: bool, io: &Io) -> bool {
        // No event announces that a key is due. In a group without writes, only the leader's ticks find it.
        let keys_will_expire = self.is_leader() && (has_unleased || self.state.machine.next_due_ms().is_some());

        self.replication.is_idle(&io.storage)
            && self.leadership.is_idle(self.core())
            && self.reads.are_idle()
            && self.members.is_idle()
            && self.snapshots.are_idle(&self.state, &io.storage)
            && self.watches.are_idle()
            && self.state.is_serving()
            && !self.is_starved()
            && !keys_will_expire
            && !self.wants_turn()
    }

    fn tick_reads_and_log_time(&mut self, io: &mut Io) {
        self.read_server(io).tick_follower_reads();

        if self.is_leader() {
            // A due key must expire even if no client writes. Commands that wait need their rules before that entry.
            self.queue_rules(io);
            self.queue_clock(ClockPurpose::SetTime, io);
        } else if self.state.lacks_commit_index(self.core()) {
            // This replica serves only when it knows how far to apply, and in a quiet group no append may tell it. If
            // there is no leader to ask, a later tick tries again.
            _ = self.reads.request_index(&self.replication.core, &mut io.peers, io.now_us);
        }

        // Count the tick first, because `follow_log_time` also answers the reads that have waited too long.
        self.reads.tick_expiry();
        self.expired_at = None; // the leader may ask for a removal again, even if nothing was applied since
        self.follow_log_time(io);
    }

    fn tick_replication(&mut self, io: &mut Io) {
        // The log may have gained or lost space since the last tick.
        self.ask_for_refused(io);
        self.replication.append_loss_note(&mut io.storage);
        self.replication.withdraw_if_full(&io.storage);
        self.leadership.tick(&self.replication.core);

        // This ticks the core, which may begin an election or make heartbeats.
        self.replication.tick(&io.storage, io.is_log_set_aside);
        self.replication.resume_backlogs(&mut io.storage, &mut io.peers);
    }

    /// Asks the leader to resend the entries that were refused for lack of space, once the log has space. Otherwise a
    /// leader whose send window is full would wait for an election timeout.
    fn ask_for_refused(&mut self, io: &mut Io) {
        let Some(refused) = self.replication.refused else { return };
        if !io.storage.has_space_to_follow(self.id(), refused.offered) {
            return;
        }
        self.replication.refused = None;

        // The probe is the refused append without its entries. The core handles it as if it had just arrived, and its
        // rejection makes the leader go back to the first entry that is missing.
        if self.core().leader() == Some(refused.from) {
            self.on_message(refused.from, refused.probe, io);
        }
    }

    fn tick_snapshots(&mut self, io: &mut Io) {
        self.snapshots.tick_timeouts(&mut self.replication.core, &mut io.snapshot_port());

        // A received snapshot may have had to wait for space in the log.
        let installed = self.snapshots.install(&mut self.replication, &mut self.state, &mut io.snapshot_port());
        if let Some(installed) = installed {
            self.finish_install(installed, io);
        }

        // An operator's request for a snapshot waits until this replica has learnt the commit index and applied it.
        // Requests that have caught up join the others first, so that their snapshot starts in this tick.
        for query in self.snapshots.commit_queries() {
            *query = self.reads.pursue(*query, &mut self.replication.core, &mut io.peers, io.now_us);
        }
        let core = &self.replication.core;
        let applied = self.state.last_applied();
        for (requester, reply) in self.snapshots.tick_catching_up(core, applied, &io.storage, &io.clients) {
            io.reply_admin(requester, &reply);
        }

        // An operator hears of a snapshot only when its mark is durable, because a power failure could lose it before.
        let durable = io.storage.durable_snapshot_index(self.id());
        self.snapshots.tick_operators(durable, &mut io.replies(&mut self.stats.tally));

        // Operators and starved followers may want a snapshot. `tick_files` starts it, so that comes last.
        self.snapshots.tick_memory(&mut self.replication.core, &self.state, &mut io.snapshot_port());
        self.snapshots.tick_files(&mut self.replication, &mut self.state, &mut io.snapshot_port());
    }

    /// Stops sending to former members, and takes the next step toward the members that the topology wants.
    fn tick_members(&mut self, io: &mut Io) {
        self.replication.forget_former_members();
        let core = &mut self.replication.core;
        self.snapshots.stop_sending(|node| !core.membership().contains(node), &mut io.snapshots);

        let Some(action) = self.members.tick(core, &self.state, &io.peers, io.now_us) else { return };
        match action {
            MembershipAction::LogEpoch(epoch) => self.queue_epoch(epoch, io.now_us),
            MembershipAction::Probe => self.queue_probe(io.now_us),
            MembershipAction::AwaitSpace(node) => self.warn_of_full_target(node, io),
            MembershipAction::HandOver => self.advance(Input::Nothing, io), // sends the messages of the handover
            MembershipAction::Propose(membership) => self.advance(Input::Membership(&membership), io),
        }
    }

    /// Queues the write that records on which *epoch*, or version of the topology, this group acts. A later leader
    /// then acts on no older one.
    fn queue_epoch(&mut self, epoch: u64, now_us: u64) {
        // The control group holds the topology itself, and its epoch with it.
        if self.id() == CONTROL_GROUP {
            return;
        }

        // Every tick asks for the write until it is applied.
        if !self.writes.contains(Requester::EPOCH) {
            self.writes.push(epoch_write(epoch, &self.state, now_us));
        }
    }

    /// Queues an entry that changes nothing, so that the members can show that they flush.
    fn queue_probe(&mut self, now_us: u64) {
        // Every tick asks for the entry until the log has grown.
        if !self.writes.contains(Requester::PROOF) {
            self.writes.push(probe_write(now_us));
        }
    }

    /// Tells the operator that the group cannot move to `node`.
    fn warn_of_full_target(&self, node: NodeId, io: &mut Io) {
        let group = self.id().0;
        let node = node.0;
        let mib = self.state.machine().data_bytes() >> 20;
        let text = format!(
            "group {group} waits to move to node {node}, whose memory or disk has no space for its {mib} MiB: \
             give that node more, delete keys, or remove the node"
        );
        io.warnings.state("moving_groups", text);
        io.warnings.concerns("moving_groups", NodeId(node));
        io.warnings.call_operator("moving_groups");
    }

    /// Lets a leader delete one key that has outlived its lease. Returns whether such a key exists.
    ///
    /// The token key of a lock cannot have a time to live of its own, because renewing that would change its version.
    /// So a second key, its *lease*, expires in its place, and the leader then deletes it by an ordinary write.
    fn delete_unleased(&mut self, proposals_max: usize, now_us: u64) -> bool {
        let may_write = self.has_taken_over();
        let is_full = self.waiting() >= proposals_max;

        // A reservation lasts until the next tick, which renews it if it is still needed.
        self.writes.has_reserved_slot = false;
        let Some((key, version)) = self.state.machine.next_unleased() else { return false };

        // The key remains until its deletion is applied, so one deletion is open at a time.
        if !may_write || self.writes.contains(Requester::LEASES) {
            return true;
        }

        if is_full {
            // The deletion takes a client's slot within `proposals_max`. Admission leaves it the next free one, or
            // clients could starve it.
            self.writes.has_reserved_slot = true;
        } else {
            // The comparison spares a key that is written again before the deletion is applied.
            let deletion = OperationRef::CompareVersion { key, version, value: None };
            self.writes.push(Proposal::own(deletion, Requester::LEASES, now_us));
        }
        true
    }

    // At the end.

    /// Answers all requesters and stops all work, because the node drops this replica. Returns the indexes of its
    /// finished snapshot files.
    pub(crate) fn close(mut self, io: &mut Io) -> Vec<Index> {
        self.stop_leading(io);
        io.tails.release(&mut self.replication.claim);
        self.read_server(io).close();
        if let Some((requester, reply)) = self.leadership.close() {
            io.reply_admin(requester, &reply);
        }
        self.watches.end_all("this node is discarding its replica of the group; ask another node", &mut io.clients);
        self.snapshots.close_operators(&mut io.replies(&mut self.stats.tally));

        // The state may be large, so the scheduler frees it in slices.
        let files = self.snapshots.close_files(&mut self.state, &mut io.snapshot_port());
        io.background.free(self.state.machine.into_leftovers());
        files
    }
}
