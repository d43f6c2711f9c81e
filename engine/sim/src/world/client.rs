//! The simulated clients: the production client core over virtual sockets, with a record of every call.
//!
//! Invariants: a call enters the history when it is handed to the core. A call ends once. When a client restarts, its
//! pending calls never end, so their outcome is unknown.
//! `load.rs` generates the requests.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use ringraft_client::internal::Reply;
use ringraft_client::{Action, Address, ClientError, ConnectionId, Core, Limits, Options, Submission};
use ringraft_net::wire::{self, Operation, OperationRef};

use super::commands::COMMAND;
use super::load::{Freshness, RequestGenerator};
use super::users::GUEST;
use super::{Stage, World};
use crate::checkers::{Checked, Violation, shortage};
use crate::events::Event;
use crate::history::{CallOutcome, ClientCall, Ended};
use crate::network::{Delivery, LinkId, Party, Side};
use crate::plan::{self, RunPlan};

/// The tag of the request of a client's locker or listing. It is in no history.
const OF_PART: u64 = 1 << 61;

/// One client.
pub(crate) struct SimClient {
    pub(crate) core: Core,
    pub(crate) generation: u32,
    links: BTreeMap<ConnectionId, LinkId>,
    connections: BTreeMap<LinkId, ConnectionId>,
    /// The moment for which a tick is scheduled.
    tick_at_us: u64,
    /// The history index of each pending call, by tag.
    pub(crate) open: BTreeMap<u64, usize>,
    /// By tag: the deadlines of the pending calls that were given one of their own, as probes are.
    pub(crate) deadlines_us: BTreeMap<u64, u64>,
    pub(crate) generator: RequestGenerator,
}

impl SimClient {
    /// The pending calls, without those whose own deadline is still to come.
    pub(crate) fn overdue(&self, now_us: u64) -> impl Iterator<Item = usize> {
        let is_overdue = move |tag| self.deadlines_us.get(tag).is_none_or(|deadline_us| *deadline_us < now_us);
        self.open.iter().filter(move |(tag, _)| is_overdue(*tag)).map(|(_, call)| *call)
    }

    pub(crate) fn new(plan: &RunPlan, client: usize) -> Self {
        Self {
            core: new_core(plan, client, 0),
            generation: 0,
            links: BTreeMap::new(),
            connections: BTreeMap::new(),
            tick_at_us: u64::MAX,
            open: BTreeMap::new(),
            deadlines_us: BTreeMap::new(),
            generator: RequestGenerator::new(plan, client),
        }
    }
}

fn new_core(plan: &RunPlan, client: usize, generation: u32) -> Core {
    let address = |node| plan::address(node, 0).parse::<SocketAddr>().expect("an address of the plan");
    let mut endpoints: Vec<SocketAddr> = (0..plan.nodes).map(address).collect();
    endpoints.rotate_left(client % plan.nodes);
    let options = Options {
        endpoints,
        cluster: Some(plan.cluster()),
        connections: plan.load.connections,
        sessions: plan.load.sessions,
        session_window_max: plan.limits.session_window_max as usize,
        request_timeout: Duration::from_micros(plan.load.request_timeout_us),
        seed: plan.seed ^ (client as u64 + 1) << 8 ^ u64::from(generation),
        // A page of a listing may be larger than a request.
        limits: Limits { frame_bytes_max: 2 * plan.limits.client().frame_bytes_max, ..plan.limits.client() },
        ..Options::default()
    };
    Core::new(options).expect("the plan keeps the bounds of the client's options")
}

impl World {
    /// Executes the core's actions until none is left.
    pub(crate) fn pump(&mut self, client: usize) -> Checked {
        loop {
            let mut quiet = true;
            while let Some(action) = self.clients[client].core.poll_action() {
                quiet = false;
                self.client_action(client, action)?;
            }
            while let Some(connection) = self.clients[client].core.next_writable() {
                quiet = false;
                self.client_send(client, connection);
            }
            if quiet {
                break;
            }
        }
        self.completed(client)?;
        self.schedule_tick(client);
        Ok(())
    }

    fn client_action(&mut self, client: usize, action: Action) -> Checked {
        let now_us = self.now_us();
        match action {
            Action::Connect { connection, address } => {
                let found = if let Address::Socket(socket) = &address { plan::shard_at(*socket) } else { None };
                let Some((node, shard)) = found else {
                    return Err(Violation::new("the plan", format!("a client dials {address}")));
                };
                let sim_client = &mut self.clients[client];
                let dialer = Party::Client { client, generation: sim_client.generation };
                let acceptor = Party::Shard { node, incarnation: 0, shard };
                let (link, due) = self.network.dial(dialer, acceptor, now_us);
                sim_client.links.insert(connection, link);
                sim_client.connections.insert(link, connection);
                self.due(due);
            }
            Action::Close { connection } => {
                let sim_client = &mut self.clients[client];
                if let Some(link) = sim_client.links.remove(&connection) {
                    sim_client.connections.remove(&link);
                    let due = self.network.leave(link, Side::Dialer, now_us);
                    self.due(due);
                }
            }
        }
        Ok(())
    }

    fn client_send(&mut self, client: usize, connection: ConnectionId) {
        let now_us = self.now_us();
        let sim_client = &mut self.clients[client];
        let Some(link) = sim_client.links.get(&connection).copied() else { return };
        let Some(outgoing) = sim_client.core.outgoing(connection) else { return };
        if self.network.takes(link, Side::Dialer, 1) == 0 {
            return; // sent when the server has read something, or lost with the connection
        }
        let bytes = outgoing.pending().to_vec();
        outgoing.sent(bytes.len());
        let due = self.network.send(link, Side::Dialer, bytes, now_us);
        self.due(due);
    }

    /// Handles network input for a client.
    pub(crate) fn client_part(&mut self, client: usize, generation: u32, link: LinkId, part: Delivery) -> Checked {
        let now_us = self.now_us();
        let sim_client = &mut self.clients[client];
        if sim_client.generation != generation {
            return Ok(());
        }
        let Some(connection) = sim_client.connections.get(&link).copied() else { return Ok(()) };
        match part {
            Delivery::Open => {}
            Delivery::Opened => sim_client.core.connected(connection, now_us),
            Delivery::Bytes(bytes) => {
                sim_client.core.receive(connection, &bytes, now_us);
                self.space_again(link, Side::Acceptor)?;
            }
            Delivery::End => {
                sim_client.links.remove(&connection);
                sim_client.connections.remove(&link);
                sim_client.core.disconnected(connection, now_us);
                let due = self.network.leave(link, Side::Dialer, now_us);
                self.due(due);
            }
        }
        self.client_send(client, connection);
        self.pump(client)
    }

    pub(crate) fn client_tick(&mut self, client: usize, generation: u32) -> Checked {
        let now_us = self.now_us();
        let sim_client = &mut self.clients[client];
        if sim_client.generation != generation || sim_client.tick_at_us > now_us {
            return Ok(());
        }
        sim_client.tick_at_us = u64::MAX;
        sim_client.core.tick(now_us);
        self.pump(client)
    }

    fn schedule_tick(&mut self, client: usize) {
        let now_us = self.now_us();
        let sim_client = &mut self.clients[client];
        let Some(at_us) = sim_client.core.next_deadline_us() else { return };
        let at_us = at_us.max(now_us + 1);
        if at_us < sim_client.tick_at_us {
            sim_client.tick_at_us = at_us;
            let generation = sim_client.generation;
            self.events.at(at_us, Event::ClientTick { client, generation });
        }
    }

    /// Submits a call to the core. Its tag is its index in the history.
    pub(crate) fn submit(
        &mut self,
        client: usize,
        operations: Vec<Operation>,
        freshness: Freshness,
        deadline_us: Option<u64>,
    ) -> Checked {
        let tag = self.history.calls.len() as u64;
        self.hand_over(client, tag, operations, freshness, deadline_us)
    }

    /// Submits a call and records it, depending on its tag, in the history or in the list of commands.
    pub(crate) fn hand_over(
        &mut self,
        client: usize,
        tag: u64,
        operations: Vec<Operation>,
        freshness: Freshness,
        deadline_us: Option<u64>,
    ) -> Checked {
        let now_us = self.now_us();
        let Freshness { consistency, max_staleness_ms } = freshness;
        let borrowed: Vec<OperationRef<'_>> = operations.iter().map(Operation::as_operation_ref).collect();
        let submission = Submission { tag, operations: &borrowed, consistency, max_staleness_ms, deadline_us };
        match self.clients[client].core.submit(&submission, now_us) {
            Ok(()) => {
                let sim_client = &mut self.clients[client];
                sim_client.open.insert(tag, (tag & !COMMAND) as usize);
                sim_client.deadlines_us.extend(deadline_us.map(|deadline_us| (tag, deadline_us)));
                if max_staleness_ms > 0 {
                    self.bounded.push((tag as usize, max_staleness_ms));
                }
                let (client_number, ended) = (client as u32, None);
                let call = ClientCall { client: client_number, invoked: now_us, operations, consistency, ended };
                let calls = if tag & COMMAND == 0 { &mut self.history.calls } else { &mut self.commands.calls };
                calls.push(call);
                self.statistics.calls += 1;
            }
            Err(ClientError::Overloaded { .. }) => self.statistics.refused_by_client += 1,
            Err(error) => return Err(Violation::new("clients ask what is allowed", error.to_string())),
        }
        self.pump(client)
    }

    /// Submits the request of the client's locker or listing.
    pub(crate) fn ask_for_part(&mut self, client: usize, operations: &[Operation]) -> Checked {
        let now_us = self.now_us();
        let Freshness { consistency, max_staleness_ms } = Freshness::LINEARIZABLE;
        let operations = &operations.iter().map(Operation::as_operation_ref).collect::<Vec<_>>();
        let submission = Submission { tag: OF_PART, operations, consistency, max_staleness_ms, deadline_us: None };
        match self.clients[client].core.submit(&submission, now_us) {
            Ok(()) => self.pump(client),
            Err(error) => self.reply_to_part(client, Err(error)),
        }
    }

    fn reply_to_part(&mut self, client: usize, reply: Reply) -> Checked {
        if let Err(ClientError::BadRequest { message }) = reply {
            return Err(Violation::new("clients ask what is allowed", message));
        }
        if let Some(locker) = self.lockers.get_mut(&client) {
            locker.on_reply(reply, self.events.now_us());
        } else if let Some(listing) = self.watchers.get_mut(&client).and_then(|own| own.listing.as_mut()) {
            // Under load the next page waits for the watchers' step, so that changes meet a listing that is under way.
            let goes_on = reply.is_ok() && !self.clients_active;
            listing.on_reply(reply)?;
            if goes_on {
                return self.drive_listing(client);
            }
        }
        Ok(())
    }

    /// Records the outcomes of completed calls.
    fn completed(&mut self, client: usize) -> Checked {
        let now_us = self.now_us();
        let sim_client = &mut self.clients[client];
        let mut of_part = None;
        while let Some(completion) = sim_client.core.next_completion() {
            let (tag, position) = (completion.tag, completion.position);
            if tag == OF_PART {
                of_part = Some(completion.result.map(|results| (position, results.into_owned())));
                continue;
            }
            let error = completion.result.as_ref().err().map(ToString::to_string).unwrap_or_default();
            let lacks_space = error.contains(wire::OUT_OF_MEMORY) || error.contains(wire::DISK_FULL);
            let outcome = match completion.result {
                Ok(results) => CallOutcome::Done { position, results: results.into_owned() },
                Err(error) if error.is_outcome_unknown() => CallOutcome::Unknown,
                Err(ClientError::BadRequest { .. }) if self.plan.users && client == GUEST => CallOutcome::Failed,
                Err(ClientError::BadRequest { message }) => {
                    return Err(Violation::new("clients ask what is allowed", message));
                }
                Err(_) => CallOutcome::Failed,
            };
            let Some(call) = sim_client.open.remove(&tag) else {
                let text = format!("client {client}: a call ended twice or was never made: tag {tag}, {outcome:?}");
                return Err(Violation::new("every call ends once", text));
            };
            sim_client.deadlines_us.remove(&tag);
            let is_command = tag & COMMAND != 0;
            let calls = if is_command { &mut self.commands.calls } else { &mut self.history.calls };
            let call = &mut calls[call];
            if lacks_space {
                self.statistics.refused_for_room += 1;
                self.checkers.weigh_data(now_us)?;
                shortage::refused(&self.plan, &call.operations, &error, self.checkers.memory.newest().1)?;
                self.checkers.memory.refused(&self.plan, &error, call.invoked)?;
            }
            match &outcome {
                CallOutcome::Done { results, .. } => {
                    self.statistics.done += 1;
                    sim_client.generator.learn(&call.operations, results);
                    self.tenant.on_done(&call.operations);
                }
                CallOutcome::Failed => self.statistics.failed += 1,
                CallOutcome::Unknown => self.statistics.unknown += 1,
            }
            let is_done = matches!(outcome, CallOutcome::Done { .. });
            if outcome == CallOutcome::Failed && self.stage > Stage::Faults {
                self.trace.line(now_us, format_args!("a call of client {client} fails: {error}"));
            }
            self.trace.event(now_us, 7, tag, position.index << 2 | outcome_code(&outcome));
            call.ended = Some(Ended { returned: now_us, outcome });
            if client == self.plan.prober() {
                self.prober.note_error(tag as usize, error);
            }
            if is_done && client == GUEST && !is_command {
                self.users.check(call)?;
            }
        }
        of_part.map_or(Ok(()), |reply| self.reply_to_part(client, reply))
    }

    /// Restarts the client's process. The outcomes of its pending calls stay unknown.
    pub(crate) fn restart_client(&mut self, client: usize) -> Checked {
        let now_us = self.now_us();
        let sim_client = &mut self.clients[client];
        sim_client.generation += 1;
        sim_client.core = new_core(&self.plan, client, sim_client.generation);
        sim_client.open.clear();
        sim_client.deadlines_us.clear();
        sim_client.tick_at_us = u64::MAX;
        sim_client.links.clear();
        let links: Vec<LinkId> = std::mem::take(&mut sim_client.connections).into_keys().collect();
        for link in links {
            let due = self.network.leave(link, Side::Dialer, now_us);
            self.due(due);
        }
        let generation = self.clients[client].generation;
        self.events.after(1_000, Event::ClientAsk { client, generation });
        self.lockers.get_mut(&client).into_iter().for_each(|locker| locker.end(now_us));
        self.reply_to_part(client, Err(ClientError::Closed { outcome_unknown: true }))
    }
}

fn outcome_code(outcome: &CallOutcome) -> u64 {
    match outcome {
        CallOutcome::Done { .. } => 0,
        CallOutcome::Failed => 1,
        CallOutcome::Unknown => 2,
    }
}
