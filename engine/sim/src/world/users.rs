//! Users: a client whose rights are taken and given back while everything else goes on.
//!
//! ```text
//!   document with the next epoch ── SetAccess ──> group 0 ──> every node goes by it, or has it in its folder: in force
//!   in force without the guest's rights ──> whatever the guest asks from then on fails ──> a change that gives them back
//! ```
//! Invariants: the guest is an ordinary client with an ordinary load; all others may do everything, always; when the faults are
//! over the guest has rights again.
//! It does not know the rules: only who may do everything and who may do nothing.

use std::collections::BTreeSet;
use std::sync::Arc;

use ringraft_access::{ADMIN, Access, Caller, Document, User};
use ringraft_engine::node::Proof;
use ringraft_engine::ports::clients::ConnectionId;
use ringraft_engine::shard::{SecuritySettings, Shard};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::tls::{self, Mode, Proven};
use ringraft_net::wire::AdminRequest;

use super::World;
use crate::checkers::{Checked, Violation};
use crate::events::Event;
use crate::history::ClientCall;
use crate::network::Party;
use crate::node::{Process, SimNode};
use crate::plan::RunPlan;
use crate::random::Random;

/// The client whose rights change.
pub(crate) const GUEST: usize = 0;
/// Group 0 lives in this shard.
const CONTROL_SHARD: usize = 0;
/// Between two looks, on average.
const STEP_US: u64 = 150_000;

/// Who changes the rights, and what is known of them.
#[derive(Debug)]
pub(crate) struct AccessAdmin {
    random: Random,
    /// The last change that was asked for, on a connection that is closed at the next look.
    pending: Option<(usize, u32, ConnectionId)>,
    correlation: u32,
    /// The newest document when rights were last given back: that change may still come.
    given_on: u64,
    /// Since when the guest can do nothing, at any node.
    barred_since_us: Option<u64>,
}

impl AccessAdmin {
    pub(crate) fn new(plan: &RunPlan) -> Self {
        let random = Random::stream(plan.seed, "changes of users");
        Self { random, pending: None, correlation: 0, given_on: 0, barred_since_us: None }
    }

    /// Nothing that the guest asks is done while he can do nothing.
    pub(crate) fn check(&self, call: &ClientCall) -> Checked {
        let Some(since_us) = self.barred_since_us.filter(|since_us| call.invoked > *since_us) else { return Ok(()) };
        let text = format!("since {since_us} us the client {GUEST} can do nothing, and this was done: {call:?}");
        Err(Violation::new("nobody does what the users' rights deny", text))
    }
}

fn user(client: usize) -> String {
    format!("c{client}")
}

/// Everybody may do everything, but for the guest if he is barred.
fn document(epoch: u64, clients: usize, is_barred: bool) -> Document {
    let users = (0..clients).map(|client| {
        let roles = if is_barred && client == GUEST { BTreeSet::new() } else { BTreeSet::from([String::from(ADMIN)]) };
        (user(client), User { roles, ..User::default() })
    });
    Document { epoch, enforced: true, users: users.collect(), ..Document::default() }
}

/// Whether the guest may do nothing by this.
fn bars(access: &Access) -> bool {
    let document = access.text().and_then(|text| Document::decode(text).ok());
    document.is_some_and(|document| document.users.get(&user(GUEST)).is_some_and(|guest| guest.roles.is_empty()))
}

/// A number that differs from session to session by the place it is used at.
fn salt() -> u64 {
    0x5eed
}

impl RunPlan {
    /// What a shard is told of certificates.
    pub(crate) fn security(&self) -> SecuritySettings {
        let cluster = self.cluster();
        if self.users {
            SecuritySettings { cluster, tls: Mode::Require, random: Some(salt) }
        } else {
            SecuritySettings::default()
        }
    }

    /// What the certificate of somebody proves.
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
    /// Somebody looks at the users, and changes them now and then.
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
        let wants_change = if self.active_faults.over { is_barred } else { self.users.random.chance(250_000) };
        if wants_change {
            self.ask_for_users(epoch, !is_barred);
        }
    }

    /// Asks whoever may lead group 0 for the next document.
    fn ask_for_users(&mut self, epoch: u64, bars_guest: bool) {
        if !bars_guest {
            (self.users.given_on, self.users.barred_since_us) = (epoch, None);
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

/// Whether a node goes by this document or a newer one, and will when it is started again.
fn goes_by(node: &SimNode, epoch: u64) -> bool {
    let has_kept = node.access.as_ref().is_none_or(|(kept, _)| *kept >= epoch);
    let runs_by = |process: &Process| {
        let is_up_to_date = |shard: &Shard<_>| shard.access().epoch() >= epoch || shard.access().text().is_none();
        process.hosts.iter().all(Option::is_some) && process.shards().all(is_up_to_date)
    };
    !node.may_start() && node.process.is_none() || has_kept && node.process.as_ref().is_none_or(runs_by)
}
