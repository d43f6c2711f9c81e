//! One Redis connection while its commands run: it answers them, or turns them into requests to a group.

use ringraft_access::ClusterRight;
use ringraft_net::protocols::RequestEnd;
use ringraft_net::redis::commands::Class;
use ringraft_net::redis::{Answer, reply};
use ringraft_net::wire::{OperationRef, Outcome};
use ringraft_raft::GroupId;

use super::data::{BEHIND_FAILURE, DataRequest, Destination, SlotError};
use super::port::{RedisPort, Responder};
use super::script_runs::ScriptRunner;
use super::session::RedisSession;
use crate::group::Group;
use crate::ports::clients::{Awaits, ConnectionId, OpenRequest, Path, ReplyQueue, Requester, SHARE_MAX, Then};
use crate::shard::requests::batch::{RequestBatch, reply_size};
use crate::shard::requests::waiting::WaitingRequests;

/// What has become of a command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Next {
    /// The command is answered, or will be.
    Taken,
    /// The command is retried after some replies have been sent.
    Waits,
    /// The command is retried at the next tick.
    WaitsForTick,
    /// The command is answered, and the connection ends.
    Ends,
}

/// How a request keeps its position in the order of its pipeline.
///
/// `ports/clients/reply_queue.rs` explains the terms. In short: a *fence* makes a group's later reads wait for its earlier
/// writes. *Shares* are the units of a connection's budget for replies to requests that go through the log.
#[derive(Clone, Copy)]
enum Order {
    /// An ordinary read, which its group keeps in order.
    Direct,
    /// The request goes into the log, and reserves `share` shares for its reply. With `is_fenced`, fences follow it.
    Logged { share: usize, is_fenced: bool },
}

/// A connection with its state, looked up once for all the commands in its receive buffer.
pub(super) struct Connection<'a> {
    pub(super) id: ConnectionId,
    pub(super) session: &'a mut RedisSession,
    pub(super) queue: Box<ReplyQueue>,
    pub(super) shard: RedisPort<'a>,
    pub(super) scripts: &'a mut ScriptRunner,
    pub(super) waiting: &'a WaitingRequests,
    /// The requests that these commands have produced so far.
    pub(super) batch: RequestBatch,
}

impl Connection<'_> {
    pub(super) fn is_full(&self) -> bool {
        self.shard.clients.is_full_with(self.id, Some(&self.queue))
    }

    /// Whether a read that came now would be an early one, as far as the earlier commands decide that.
    pub(super) fn expects_early_reads(&self) -> bool {
        self.queue.reads_early && self.queue.are_all_early()
    }

    /// Bytes of unsent replies, including those that wait for earlier replies.
    pub(super) fn unsent_bytes(&self) -> usize {
        self.shard.clients.unsent_bytes(self.id) + self.queue.parked_bytes()
    }

    /// Answers a command with what `encode` appends.
    pub(super) fn reply(&mut self, encode: impl FnOnce(&mut Vec<u8>)) -> Next {
        let mut out = Vec::new();
        encode(&mut out);
        self.queue.reply(out, self.shard.clients.outgoing(self.id));
        Next::Taken
    }

    /// Replies with an error. If a transaction is open, none of its commands will be executed.
    pub(super) fn refuse(&mut self, text: &str) -> Next {
        self.refuse_as(RequestEnd::Refused, text)
    }

    fn refuse_as(&mut self, end: RequestEnd, text: &str) -> Next {
        self.shard.count(end, None);
        if let Some(transaction) = &mut self.session.transaction {
            transaction.is_broken = true;
        }
        self.reply(|out| reply::error(out, text))
    }

    /// Replies to a command that affects all clients of this address. Returns whether the client has the right to it.
    pub(super) fn confirm_operator(&mut self, action: &'static str, out: &mut Vec<u8>) -> bool {
        let is_allowed = self.has_right(ClusterRight::Operate, action, out);
        if is_allowed {
            reply::simple(out, "OK");
        }
        is_allowed
    }

    /// Whether the client has a right in the cluster. If not, this audits the `action`, and appends the error.
    pub(super) fn has_right(&mut self, right: ClusterRight, action: &'static str, out: &mut Vec<u8>) -> bool {
        let Err(denied) = self.shard.clients.caller(self.id).check_cluster(right) else { return true };
        self.shard.clients.note_denied(self.id, action, &denied.to_string(), self.shard.now.clock_us);
        reply::error(out, &format!("NOPERM {denied}"));
        false
    }

    /// Sets the name that the client has given itself.
    pub(super) fn set_name(&mut self, name: &[u8]) {
        if let Some(activity) = self.shard.clients.activity_mut(self.id) {
            activity.name = name.to_vec();
        }
    }

    /// Turns a command into a request, if it may run now.
    pub(super) fn ask(&mut self, asked: &DataRequest<'_>, then: Then) -> Next {
        let slot = match asked.slot() {
            Ok(slot) => slot,
            Err(error) => return self.refuse(&error.to_string()),
        };
        let group = self.shard.group_of(slot);
        let replica = self.shard.groups.get(group);
        let cost_of = |operation| replica.map_or(0, |replica| replica.state.machine().cost_of(operation) as u64);
        let cost_bytes = asked.operations.iter().map(cost_of).sum();
        let Some(order) = self.order(group, asked, cost_bytes) else {
            self.queue.reads_early |= asked.class == Class::Read || self.queue.reads_elsewhere(group.0);
            return Next::Waits;
        };
        // As in Valkey, a missing permission takes precedence over a redirection. Admission reports it.
        let is_denied = !self.shard.leads(group)
            && matches!(
                self.shard.clients.check(self.id, asked.operations.iter().copied()),
                Err(Outcome::BadRequest { .. })
            );
        if !is_denied
            && let Some(next) = self.redirect(group, slot, self.session.reads_here && asked.class == Class::Read)
        {
            return next;
        }
        if let Some(next) = self.follow_failure() {
            return next;
        }
        self.batch.growth_bytes += cost_bytes;
        let (path, share) = match order {
            Order::Direct => (Path::Direct, 0),
            Order::Logged { share, .. } => (Path::Log, share),
        };
        let reads_here = path == Path::Direct && self.reads_here(group, asked.class);
        let to = Destination { group, slot: Some(slot), reads_here, path, share };
        asked.begin(to, then, &mut self.queue, &mut self.batch);
        if let Order::Logged { is_fenced: true, .. } = order {
            self.fence();
        }
        Next::Taken
    }

    /// Asks for a fence in each group that has got a logged request of this connection since its last fence.
    fn fence(&mut self) {
        while let Some(group) = self.queue.next_fence().map(GroupId) {
            if !self.batch.fences.contains(&group) {
                self.batch.fences.push(group);
            }
        }
        if self.queue.has_writes() {
            self.shard.clients.fenced_until_tick = self.shard.ticks + 2;
        }
    }

    /// Whether later commands may start before a script on this slot has its reply. Not for a user with limits: they
    /// are checked only after the script has run, and the script may then have to wait.
    pub(super) fn pipelines_script(&self, slot: Option<u16>) -> bool {
        self.queue.has_pipelined && slot.is_some() && self.shard.clients.caller(self.id).limits().is_none()
    }

    /// Reserves a position for the reply to a script of `bytes` bytes; `None` if the script must wait for earlier
    /// replies.
    pub(super) fn begin_script(&mut self, slot: Option<u16>, bytes: usize) -> Option<Requester> {
        let group = self.shard.group_of(slot.unwrap_or_default());
        let class = Class::Exchange;
        let share = self.queue.script_share(self.shard.clients.outgoing_bytes_max());
        let is_pipelined = self.pipelines_script(slot);
        if !self.queue.is_idle() {
            if !is_pipelined || !self.queue.has_share(share) || self.shard.clients.is_backlogged(self.id) {
                return None;
            }
            if self.queue.path(group.0, Class::Write).is_none() {
                self.queue.reads_early |= self.queue.reads_elsewhere(group.0);
                return None;
            }
            // A script reads keys, so fences must order it after the earlier logged requests. Earlier scripts need no
            // fence, because later requests to their slots wait for them (`requests/lanes.rs`).
            if self.queue.has_unfenced() {
                if !self.may_fence(group, class) {
                    return None;
                }
                self.fence();
            }
        }
        if !is_pipelined {
            self.queue.awaits = Awaits::Script;
        }
        let request = OpenRequest {
            group: group.0,
            class,
            path: Path::Lane,
            bytes,
            share,
            slot,
            answer: Answer::Reply,
            then: Then::Reply,
        };
        Some(Requester { connection: self.id, correlation: self.queue.begin(request) })
    }

    /// Refuses a command on keys if an earlier command of its pipeline was refused after waiting.
    pub(super) fn follow_failure(&mut self) -> Option<Next> {
        self.queue.is_failing().then(|| self.refuse_as(RequestEnd::Failed, BEHIND_FAILURE))
    }

    /// Handles a command whose keys have no common slot, or are not led here. As in Valkey, these errors take
    /// precedence over errors in the arguments. `None` if this shard serves the command.
    pub(super) fn route(&mut self, slot: Result<u16, SlotError>) -> Option<Next> {
        match slot {
            Ok(slot) => self.redirect(self.shard.group_of(slot), slot, false),
            Err(error) => Some(self.refuse(&error.to_string())),
        }
    }

    /// How a request other than an early read is ordered; `None` if it must wait for earlier replies.
    fn order(&self, group: GroupId, asked: &DataRequest<'_>, cost_bytes: u64) -> Option<Order> {
        if asked.class != Class::Read && self.queue.has_script(group.0) {
            return None; // the write would reach the log before the script
        }
        let path = self.queue.path(group.0, asked.class);
        if asked.class == Class::Write {
            return path.map(|_| Order::Logged { share: 0, is_fenced: false });
        }
        let wants_fence = if asked.class == Class::Read && !self.queue.has_writes() {
            // While other connections set fences, no read can be early, and each read of this pipeline would wait for
            // its own commit round. So send the reads through the log, where they share one round.
            self.queue.reads_early && self.shard.ticks < self.shard.clients.fenced_until_tick
        } else {
            path.is_none()
        };
        let is_fenced = wants_fence && self.may_fence(group, asked.class);
        let size = self.shard.groups.get(group).filter(|_| is_fenced || path == Some(Path::Log)).and_then(|replica| {
            let own_bytes: usize = asked.operations.iter().map(OperationRef::payload_bytes).sum();
            let growth_bytes = (replica.open_bytes() + self.batch.open_bytes() + cost_bytes) as usize + own_bytes;
            let clock_ms = replica.state.clock_ms(self.shard.now);
            reply_size(asked.operations.iter().copied(), replica.state.machine(), clock_ms, growth_bytes)
        });
        let (share, is_fenced) = match size.and_then(|size| size.share(self.shard.clients.outgoing_bytes_max())) {
            Some(share) => (share, is_fenced),
            None if path? == Path::Direct => return Some(Order::Direct),
            None => (SHARE_MAX, false),
        };
        self.queue.has_share(share).then_some(Order::Logged { share, is_fenced })
    }

    /// Whether a request can go into the log with fences, instead of waiting for earlier requests to other groups. Not
    /// for a user with limits, because the reply would escape the limit on bytes.
    fn may_fence(&self, group: GroupId, class: Class) -> bool {
        let is_ready = |group: &u32| self.shard.groups.get(GroupId(*group)).is_some_and(Group::may_fence);
        self.queue.needed_fences(group.0, class).is_some_and(|others| others.iter().chain([&group.0]).all(is_ready))
            && self.shard.has_credit
            && !self.shard.clients.is_backlogged(self.id)
            && self.shard.clients.caller(self.id).limits().is_none()
    }

    /// Whether a request is a follower read.
    pub(super) fn reads_here(&self, group: GroupId, class: Class) -> bool {
        class == Class::Read && (self.session.reads_here || !self.shard.leads(group))
    }

    /// Handles a command for a group that is led elsewhere or has no leader. `None` if this shard serves it.
    fn redirect(&mut self, group: GroupId, slot: u16, reads_here: bool) -> Option<Next> {
        let own_wait = self.session.leaderless.take_if(|(of, _)| *of == group);
        Some(match self.shard.responder(group, reads_here) {
            Responder::Here => return None,
            Responder::At(address) => {
                self.shard.counters.moved += 1;
                self.refuse_as(RequestEnd::Redirected, &format!("MOVED {slot} {address}"))
            }
            Responder::Unknown => {
                // The wait continues across consecutive commands for leaderless groups, so that a pipeline waits only
                // once.
                let other_wait = self.session.leaderless.filter(|_| self.shard.ticks < self.session.same_wait_until);
                let since = own_wait.or(other_wait).map_or(self.shard.ticks, |(_, since)| since);
                self.session.leaderless = Some((group, since));
                self.session.same_wait_until = self.shard.ticks + 2;
                if self.shard.ticks < since + self.shard.leader_wait_ticks() {
                    Next::WaitsForTick
                } else if self.shard.health.free_space_bytes <= 0 {
                    self.refuse_as(
                        RequestEnd::Failed,
                        &format!(
                            "CLUSTERDOWN Hash slot not served: {}",
                            crate::capacity::too_full_to_lead(self.shard.settings.node)
                        ),
                    )
                } else {
                    self.refuse_as(RequestEnd::Failed, "CLUSTERDOWN Hash slot not served")
                }
            }
        })
    }
}
