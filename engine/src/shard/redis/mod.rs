//! Serves the Redis protocol: commands become requests like those of any other client.
//!
//! ```text
//!   command ──▶ table ──▶ about keys ──▶ operations ──▶ Shard::request ──▶ its group ──▶ reply, in order
//!                    └──▶ about the server or the cluster ──▶ reply
//! ```
//! Invariants: a command is consumed whole or left in the buffer. A client receives `MOVED` only if another address is
//! known to lead the keys, and never with the address that it is connected to.

mod blocking;
mod cluster;
mod data;
mod groups;
mod lanes;
mod script_runs;
mod script_time;
mod scripts;
mod server;
mod table;
mod time;
mod transaction;

use std::rc::Rc;

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::{Frame, FrameKind};
use ringraft_net::redis::commands::Class;
use ringraft_net::redis::{Arguments, ProtocolError, Read, Words, reply, respell};
use ringraft_net::slots;
use ringraft_net::wire::{Consistency, RequestRef};
use ringraft_raft::{GroupId, NodeId};
use ringraft_wal::Disk;

use self::data::DataRequest;
pub(super) use self::scripts::Scripts;
use self::table::CommandAction;
pub(super) use self::time::ToldTime;
use self::transaction::TransactionCommand;
use super::Shard;
use crate::group::Group;
use crate::group::writes::COSTLY_BYTES;
use crate::ports::clients::{ConnectionId, OpenRequest, Path, RedisClient, Then};

/// The result of trying to process a command.
enum Next {
    /// It is answered, or will be.
    Taken,
    /// It has not arrived completely.
    Incomplete,
    /// It is retried after some replies have been sent.
    Waits,
    /// It is retried at the next tick.
    WaitsForTick,
    /// The connection ends after it, for this reason.
    Ends(String),
}

/// The requests built from the commands of one read, stored back to back.
#[derive(Default)]
struct RequestBatch {
    bytes: Vec<u8>,
    /// Each request's end offset, reply number and path.
    requests: Vec<(usize, u32, Path)>,
    /// Bytes of values that these commands scan.
    cost_bytes: u64,
}

/// The group that a request goes to, and the slot that a redirection would name.
#[derive(Clone, Copy)]
struct Destination {
    group: GroupId,
    slot: u16,
}

/// Where a group's requests are served.
enum Responder {
    Here,
    At(String),
    Unknown,
}

/// Commands processed for one connection before it yields to others. A long local reply counts as several commands.
const WORK_MAX: usize = 1_024;
/// This many bytes of a reply count as one command.
const WORK_BYTES: usize = 64;

impl<D: Disk> Shard<D> {
    /// Processes a client's commands. Incomplete and deferred commands stay in `received`.
    pub(super) fn redis_bytes(&mut self, connection: ConnectionId, received: &mut ReceiveBuffer) -> Result<(), String> {
        let Some(client) = self.io.clients.redis(connection) else { return Ok(()) };
        (client.waits, client.waits_for_tick) = (false, false);
        client.unread_bytes = received.filled().len();
        if client.unread_bytes < client.needed_bytes {
            return Ok(());
        }
        client.needed_bytes = 0;
        let (mut arguments, mut batch, mut work) = (std::mem::take(&mut self.arguments), RequestBatch::default(), 0);
        let result = loop {
            if work >= WORK_MAX || self.io.clients.is_full(connection) {
                self.put_off(connection);
                break Ok(());
            }
            let unsent_bytes = self.io.clients.unsent_redis_bytes(connection);
            match self.next_command(connection, received, &mut arguments, &mut batch) {
                Next::Taken => {
                    let bytes = self.io.clients.unsent_redis_bytes(connection).saturating_sub(unsent_bytes);
                    work += 1 + bytes / WORK_BYTES;
                }
                Next::Incomplete => break Ok(()),
                Next::Waits => {
                    self.put_off(connection);
                    break Ok(());
                }
                Next::WaitsForTick => {
                    self.io.clients.redis(connection).into_iter().for_each(|client| client.waits_for_tick = true);
                    break Ok(());
                }
                Next::Ends(reason) => break Err(reason),
            }
        };
        self.arguments = arguments;
        self.request_all(connection, batch);
        result
    }

    fn next_command(
        &mut self,
        connection: ConnectionId,
        received: &mut ReceiveBuffer,
        arguments: &mut Arguments,
        batch: &mut RequestBatch,
    ) -> Next {
        match arguments.read(received.filled(), self.frame_limits.frame_bytes_max) {
            Ok(Read::Part(needed_bytes)) => {
                self.io.clients.redis(connection).into_iter().for_each(|client| client.needed_bytes = needed_bytes);
                Next::Incomplete
            }
            Ok(Read::Whole(taken)) => {
                let next = self.command(connection, &arguments.words(received.filled()), batch);
                if let Next::Taken = next {
                    received.consume(taken);
                }
                next
            }
            Err(error) => self.end_commands(connection, error),
        }
    }

    /// Defers the next command until replies have been sent, or until the next tick if none are pending.
    fn put_off(&mut self, connection: ConnectionId) {
        let is_sent_nothing = self.io.clients.unsent_redis_bytes(connection) == 0;
        if let Some(client) = self.io.clients.redis(connection) {
            client.waits = true;
            client.waits_for_tick = is_sent_nothing && client.is_idle();
        }
    }

    /// Handles a protocol error. The client receives it after the replies to all earlier commands.
    fn end_commands(&mut self, connection: ConnectionId, error: ProtocolError) -> Next {
        if !self.io.clients.redis(connection).is_some_and(|client| client.is_idle()) {
            return Next::Waits;
        }
        self.io.counters.bad_frames += 1;
        self.refuse_command(connection, &format!("ERR {error}"));
        Next::Ends(error.to_string())
    }

    fn command(&mut self, connection: ConnectionId, words: &Words<'_>, batch: &mut RequestBatch) -> Next {
        match self.io.clients.redis(connection) {
            Some(client) if client.blocked.is_some() => return Next::WaitsForTick,
            Some(client) if client.awaits_script => return Next::Waits,
            _ => {}
        }
        let Some(name) = words.get(0) else { return Next::Taken };
        let Some(command) = table::find(name) else {
            self.refuse_command(connection, &unknown(name, words));
            return Next::Taken;
        };
        if !command.takes(words.len()) {
            if let CommandAction::Transaction(TransactionCommand::Execute) = command.action {
                self.io.clients.redis(connection).into_iter().for_each(RedisClient::end_transaction);
            }
            let name = command.name;
            self.refuse_command(connection, &format!("ERR wrong number of arguments for '{name}' command"));
            return Next::Taken;
        }
        let (text, mut arguments);
        let words = match command.action {
            CommandAction::Keys(command) if respell::may_change(command.verb) => {
                (text, arguments) = (respell::command(&words.from(0).collect::<Vec<_>>()), Arguments::default());
                _ = arguments.read(&text, text.len());
                &arguments.words(&text)
            }
            _ => words,
        };
        let is_kept = self.io.clients.redis(connection).is_some_and(|client| client.transaction.is_some());
        match command.action {
            CommandAction::Transaction(step) => self.transact(connection, step, words, batch),
            CommandAction::Keys(command) if is_kept => self.keep_command(connection, command, words),
            CommandAction::Keys(command) if command.blocks() => self.block(connection, command, words, batch),
            CommandAction::Keys(command) if command.is_about_group() => {
                self.ask_groups(connection, command, words, batch)
            }
            CommandAction::Keys(command) => self.ask(connection, &data::ask(command, words), Then::Reply, batch),
            CommandAction::Script(_) if !self.settings.live.runs_scripts => {
                self.refuse_command(connection, "ERR this node runs no scripts: its setting `scripts` is off");
                Next::Taken
            }
            CommandAction::Script(_) if is_kept => {
                self.refuse_command(connection, "ERR a transaction has no scripts: a script is one already");
                Next::Taken
            }
            CommandAction::Script(eval) => {
                let is_read_only = command.name.ends_with("_ro");
                self.eval(connection, eval, is_read_only, words)
            }
            CommandAction::Here(action) if is_kept && !action.ends_transaction() => {
                self.refuse_command(connection, "ERR a transaction has only commands about keys");
                Next::Taken
            }
            CommandAction::Here(action) => self.reply_here(connection, action, words),
        }
    }

    /// Replies with an error. If a transaction is open, none of its commands will be executed.
    fn refuse_command(&mut self, connection: ConnectionId, text: &str) {
        let client = self.io.clients.redis(connection);
        if let Some(transaction) = client.and_then(|client| client.transaction.as_mut()) {
            transaction.is_broken = true;
        }
        self.reply_error(connection, text);
    }

    fn reply_error(&mut self, connection: ConnectionId, text: &str) {
        let mut out = Vec::new();
        reply::error(&mut out, text);
        self.io.clients.reply_redis(connection, out);
    }

    /// Turns a command into a request, if it may run now.
    fn ask(&mut self, connection: ConnectionId, asked: &DataRequest<'_>, then: Then, batch: &mut RequestBatch) -> Next {
        let slot = match asked.slot() {
            Ok(slot) => slot,
            Err(text) => {
                self.refuse_command(connection, &text);
                return Next::Taken;
            }
        };
        let group = GroupId(slots::group_of_slot(slot, self.settings.groups));
        let Some(client) = self.io.clients.redis(connection) else { return Next::Taken };
        let reads_here = client.reads_here && asked.class == Class::Read;
        if client.path(group.0, asked.class).is_none() {
            return Next::Waits;
        }
        if let Some(next) = self.find_leader(connection, group, slot, reads_here) {
            return next;
        }
        let cost_bytes = self.groups.get(group).map_or(0, |replica| replica.state.cost_bytes(&asked.operations));
        let under_way = batch.cost_bytes + self.groups.get(group).map_or(0, |replica| replica.writes.cost_bytes());
        if under_way > 0 && under_way + cost_bytes > COSTLY_BYTES {
            return Next::Waits; // the pipeline resumes when some commands finish
        }
        batch.cost_bytes += cost_bytes;
        self.begin(connection, Destination { group, slot }, asked, then, batch);
        Next::Taken
    }

    /// Adds the request for a command to the batch. The caller has checked that it may run now.
    fn begin(
        &mut self,
        connection: ConnectionId,
        destination: Destination,
        asked: &DataRequest<'_>,
        then: Then,
        batch: &mut RequestBatch,
    ) {
        let Destination { group, slot } = destination;
        let Some(client) = self.io.clients.redis(connection) else { return };
        let default = if asked.class == Class::Read { Path::Direct } else { Path::Log };
        let path = client.path(group.0, asked.class).unwrap_or(default); // several groups are asked at once for their keys
        let is_led_here = self.groups.get(group).is_some_and(Group::is_leader);
        let reads_here = (client.reads_here || !is_led_here) && asked.class == Class::Read;
        let consistency = if reads_here { Consistency::Follower } else { Consistency::Linearizable };
        let request =
            RequestRef { client: 0, sequence: 0, acknowledged: 0, consistency, operations: &asked.operations };
        let start = batch.bytes.len();
        request.append_to(&mut batch.bytes);
        if let Some(client) = self.io.clients.redis(connection) {
            let (bytes, class, answer) = (batch.bytes.len() - start, asked.class, asked.answer);
            let number = client.begin(OpenRequest { group: group.0, class, path, bytes, slot, answer, then });
            batch.requests.push((batch.bytes.len(), number, path));
        }
    }

    /// Handles a command for a group that is led elsewhere or has no leader. `None` if this shard serves it.
    fn find_leader(&mut self, connection: ConnectionId, group: GroupId, slot: u16, reads_here: bool) -> Option<Next> {
        let leader = self.leader_for(group, reads_here);
        let (ticks, patience) = (self.ticks, 2 * u64::from(self.settings.consensus.election_ticks_max));
        let client = self.io.clients.redis(connection)?;
        let since = client.leaderless.filter(|(of, _)| *of == group.0).map(|(_, since)| since);
        match leader {
            Responder::Unknown => {
                let since = since.unwrap_or(ticks);
                client.leaderless = Some((group.0, since));
                if ticks < since + patience {
                    return Some(Next::WaitsForTick);
                }
            }
            _ if since.is_some() => client.leaderless = None,
            _ => {}
        }
        match leader {
            Responder::Here => return None,
            Responder::At(address) => {
                self.io.counters.moved += 1;
                self.refuse_command(connection, &format!("MOVED {slot} {address}"));
            }
            Responder::Unknown => self.refuse_command(connection, "CLUSTERDOWN Hash slot not served"),
        }
        Some(Next::Taken)
    }

    /// Where the requests for a group are served.
    fn leader_for(&self, group: GroupId, reads_here: bool) -> Responder {
        let replica = self.groups.get(group);
        if replica.is_some_and(|replica| replica.is_leader() || reads_here) {
            return Responder::Here;
        }
        let shard = slots::shard_of_group(group.0, self.settings.shards);
        let is_own = |node| node == self.settings.node && shard == self.settings.shard;
        let leader = self.reachable_leader(group).filter(|node| !is_own(*node));
        let node = leader.and_then(|node| self.settings.topology.node(node));
        match node.and_then(|node| node.addresses.get(usize::from(shard))) {
            Some(address) => Responder::At(cluster::plain(address)),
            None => Responder::Unknown,
        }
    }

    /// The group's leader, if it is reachable. A local replica takes precedence over reports.
    fn reachable_leader(&self, group: GroupId) -> Option<NodeId> {
        let leader = match self.groups.get(group) {
            Some(replica) => replica.core().leader(),
            None => self.known_leader(group),
        };
        leader.filter(|node| self.is_reachable(*node))
    }

    fn is_reachable(&self, node: NodeId) -> bool {
        node == self.settings.node || self.io.peers.is_connected(node)
    }

    /// Submits the batch's requests. They share one buffer until they are in the log.
    fn request_all(&mut self, connection: ConnectionId, batch: RequestBatch) {
        if batch.requests.is_empty() {
            return;
        }
        let mut buffer = self.take_buffer();
        Rc::get_mut(&mut buffer).expect("a spare buffer is not shared").extend(&batch.bytes);
        let mut start = 0;
        for (end, number, path) in batch.requests {
            let head = &buffer.filled()[start..end];
            let (kind, total_bytes) = (FrameKind::Request, end - start);
            let parsed = Frame { kind, correlation: number, head, tail: &[], total_bytes };
            self.request(connection, &buffer, &parsed, path);
            start = end;
        }
        self.buffers.hold(buffer);
    }
}

/// The error text that Redis uses for an unknown command.
fn unknown(name: &[u8], words: &Words<'_>) -> String {
    const SHOWN_BYTES_MAX: usize = 128;
    let shown = |word: &[u8]| String::from_utf8_lossy(&word[..word.len().min(SHOWN_BYTES_MAX)]).into_owned();
    let mut text = format!("ERR unknown command '{}', with args beginning with: ", shown(name));
    for word in words.from(1) {
        if text.len() > 2 * SHOWN_BYTES_MAX {
            break;
        }
        text.push_str(&format!("'{}' ", shown(word)));
    }
    text
}
