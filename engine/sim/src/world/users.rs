//! Users: the permissions of one client, the guest, are revoked and restored during load and faults.
//!
//! ```text
//!   document with the next epoch ── SetAccess ──> group 0 ──> every node uses it, or has it in its directory: in force
//!   in force without the guest's permissions ──> all later requests of the guest fail ──> a change restores the permissions
//! ```
//! Invariants: the guest is an ordinary client with an ordinary load. All other clients always have full permissions. The
//! guest's permissions are restored when all nodes are healed.
//! Individual rules are not modelled: a client has either all permissions or none.

use std::collections::BTreeSet;
use std::sync::Arc;

use ringraft_access::{ADMIN, Access, AccessRole, Caller, Document, User};
use ringraft_engine::ports::clients::ConnectionId;
use ringraft_engine::server::Proof;
use ringraft_engine::shard::{SecuritySettings, Shard};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::tls::{self, Mode, Proven};
use ringraft_net::wire::{AdminRequest, Operation};

use super::load::Freshness;
use super::{Stage, World, probes};
use crate::checkers::service::GRACE_US;
use crate::checkers::users::LAG_S;
use crate::checkers::{Checked, Violation};
use crate::events::Event;
use crate::history::{CallOutcome, ClientCall};
use crate::network::Party;
use crate::node::{Process, SimNode};
use crate::plan::RunPlan;
use crate::random::Random;

/// The client whose permissions change.
pub(crate) const GUEST: usize = 0;
/// Group 0 lives in this shard.
const CONTROL_SHARD: usize = 0;
/// The mean interval between steps.
const STEP_US: u64 = 150_000;

/// The administrator who changes the permissions, and the known state of those permissions.
#[derive(Debug)]
pub(crate) struct AccessAdmin {
    random: Random,
    /// The connection of the last change request. The next step closes it.
    pending: Option<(usize, u32, ConnectionId)>,
    correlation: u32,
    /// The newest epoch at the last request to restore the permissions. That request may still take effect.
    given_on: u64,
    /// The time since which all nodes bar the guest.
    barred_since_us: Option<u64>,
    /// The last time at which the newest document did not bar the guest.
    allowed_at_us: u64,
}

impl AccessAdmin {
    pub(crate) fn new(plan: &RunPlan) -> Self {
        let random = Random::stream(plan.seed, "changes of users");
        Self { random, pending: None, correlation: 0, given_on: 0, barred_since_us: None, allowed_at_us: 0 }
    }

    /// Checks that a successful call of the guest did not start while the guest was barred.
    pub(crate) fn check(&self, call: &ClientCall) -> Checked {
        let Some(since_us) = self.barred_since_us.filter(|since_us| call.invoked > *since_us) else { return Ok(()) };
        let text = format!("since {since_us} us the client {GUEST} can do nothing, and this was done: {call:?}");
        Err(Violation::new("nobody does what the users' permissions deny", text))
    }
}

/// The role that allows nothing.
const IDLE: &str = "idle";

fn user(client: usize) -> String {
    format!("c{client}")
}

/// A document that gives every client full permissions, except a barred guest. That is removed, or has a role that
/// allows nothing.
fn document(epoch: u64, clients: usize, is_barred: bool) -> Document {
    let is_removed = |client| is_barred && client == GUEST && epoch % 4 < 2;
    let users = (0..clients).filter(|client| !is_removed(*client)).map(|client| {
        let role = if is_barred && client == GUEST { IDLE } else { ADMIN };
        (user(client), User { roles: BTreeSet::from([String::from(role)]), ..User::default() })
    });
    let roles = [(String::from(IDLE), AccessRole::default())].into();
    Document { epoch, enforced: true, users: users.collect(), roles, ..Document::default() }
}

/// Whether this document bars the guest.
fn bars(access: &Access) -> bool {
    let document = access.text().and_then(|text| Document::decode(text).ok());
    document.is_some_and(|document| {
        document.enforced && document.users.get(&user(GUEST)).is_none_or(|guest| !guest.roles.contains(ADMIN))
    })
}

/// A fixed stand-in for randomness. Sessions still differ, by the position at which it is used.
fn salt() -> u64 {
    0x5eed
}

impl RunPlan {
    /// The TLS settings of a shard.
    pub(crate) fn security(&self) -> SecuritySettings {
        let cluster = self.cluster();
        if self.users {
            SecuritySettings { cluster, tls: Mode::Require, first_users: None, random: Some(salt) }
        } else {
            SecuritySettings::default()
        }
    }

    /// The identity that a party's certificate proves.
    pub(crate) fn proof(&self, party: Party) -> Proof {
        if !self.users {
            return Proof::NotAsked;
        }
        let all = tls::name(self.cluster(), None);
        Proof::Given(match party {
            Party::Shard { node, .. } => Proven::named([tls::name(self.cluster(), Some(node as u64 + 1)), all]),
            Party::Client { client, .. } => Proven::named([format!("user-{}.{all}", user(client))]),
        })
    }
}

impl World {
    /// Checks which permissions are in force, and occasionally changes them.
    pub(crate) fn change_users(&mut self) {
        let pause_us = STEP_US / 2 + self.users.random.below(STEP_US);
        self.events.after(pause_us, Event::Users);
        if let Some((node, incarnation, connection)) = self.users.pending.take()
            && let Some(host) = self.nodes[node].host(incarnation, CONTROL_SHARD)
        {
            host.server.shard_mut().clients().close(connection); // nobody reads the answer: it may be lost
        }
        let shards = self.nodes.iter().filter_map(|node| node.process.as_ref()).flat_map(Process::shards);
        let Some(newest) = shards.map(Shard::access).max_by_key(|access| access.epoch()).cloned() else { return };
        let (epoch, is_barred) = (newest.epoch(), bars(&newest));
        let is_in_force =
            is_barred && epoch > self.users.given_on && self.nodes.iter().all(|node| goes_by(node, epoch));
        if is_in_force && self.users.barred_since_us.is_none() {
            self.users.barred_since_us = Some(self.now_us());
            self.note(format_args!("users: the guest can do nothing, by document {epoch}"));
        }
        if !is_barred {
            self.users.allowed_at_us = self.now_us();
        }
        let wants_change = match self.stage {
            Stage::Majority if self.now_us() > self.plan.faults_until_us + GRACE_US => !is_barred,
            Stage::Faults | Stage::Majority => self.users.random.chance(250_000),
            Stage::Healed | Stage::Unlimited => is_barred,
        };
        if wants_change {
            self.ask_for_users(epoch, !is_barred);
        }
    }

    /// Checks that the healthy majority of group 0 has removed the guest, and that no group with one serves it.
    pub(super) fn judge_removal(&mut self) -> Checked {
        const PROPERTY: &str = "a removed user is refused";
        let lag_us = LAG_S as u64 * 1_000_000;
        let until_us = self.now_us() + GRACE_US;
        while self.now_us() < self.users.allowed_at_us + lag_us && self.checkers.service.must_serve(0) {
            if self.now_us() > until_us {
                return Err(Violation::new(PROPERTY, "group 0 serves, but takes no change of the users"));
            }
            self.run_until(self.now_us() + STEP_US)?;
        }
        if !self.checkers.service.must_serve(0) {
            return Ok(());
        }
        for node in self.member_nodes().into_iter().filter(|node| self.is_healthy(*node)) {
            if self.nodes[node].process.iter().flat_map(Process::shards).any(|shard| !bars(shard.access())) {
                return Err(Violation::new(PROPERTY, format!("node {} still knows the guest", node + 1)));
            }
        }
        let first = self.history.calls.len();
        let deadline_us = self.now_us() + 1_000_000;
        for group in self.checkers.service.groups().collect::<Vec<_>>() {
            let read = Operation::Get { key: probes::key_of(group, &self.plan) };
            self.submit(GUEST, vec![read], Freshness::LINEARIZABLE, Some(deadline_us))?;
        }
        let calls = first..self.history.calls.len();
        self.run_until(deadline_us)?;
        self.checkers.excused.set_judged("users", true);
        let is_done = |call: &&ClientCall| {
            call.ended.as_ref().is_some_and(|ended| matches!(ended.outcome, CallOutcome::Done { .. }))
        };
        let served = self.history.calls[calls].iter().find(is_done);
        served.map_or(Ok(()), |call| Err(Violation::new(PROPERTY, format!("this was done: {call:?}"))))
    }

    /// Sends the next document to a node, usually the leader of group 0.
    fn ask_for_users(&mut self, epoch: u64, bars_guest: bool) {
        if !bars_guest {
            self.users.given_on = epoch;
            self.users.barred_since_us = None;
        }
        let text = document(epoch + 1, self.clients.len(), bars_guest).encode();
        let any = self.users.random.below(self.nodes.len() as u64) as usize;
        let node = self.control_leader().filter(|_| self.users.random.chance(900_000)).unwrap_or(any);
        self.users.correlation += 1;
        let (mut bytes, mut received) = (Vec::new(), ReceiveBuffer::new());
        AdminRequest::SetAccess { text }.append_frame(&mut bytes, self.users.correlation);
        received.extend(&bytes);
        let incarnation = self.nodes[node].incarnation;
        let names = Arc::from([tls::name(self.plan.cluster(), None)]);
        let Some(host) = self.nodes[node].host(incarnation, CONTROL_SHARD) else { return };
        let shard = host.server.shard_mut();
        let Some(connection) = shard.clients().open_for(names, Caller::UNBOUND) else { return };
        shard.client_bytes(connection, &mut received).expect("a good frame is taken");
        self.users.pending = Some((node, incarnation, connection));
        self.statistics.users_changed += 1;
        self.raise(node, CONTROL_SHARD);
    }
}

/// Whether a node enforces this epoch or a newer one, and still will after a restart.
fn goes_by(node: &SimNode, epoch: u64) -> bool {
    let has_kept = node.access.as_ref().is_none_or(|(kept, _)| *kept >= epoch);
    let runs_by = |process: &Process| {
        let is_up_to_date = |shard: &Shard| shard.access().epoch() >= epoch || shard.access().text().is_none();
        process.hosts.iter().all(Option::is_some) && process.shards().all(is_up_to_date)
    };
    !node.may_start() && node.process.is_none() || has_kept && node.process.as_ref().is_none_or(runs_by)
}
