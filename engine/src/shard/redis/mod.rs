//! The Redis front end of a shard: commands become requests like those of any other client.
//!
//! ```text
//!   command ──▶ table ──▶ about keys ──▶ `Connection::ask` ──▶ admission ──▶ its group ──▶ reply queue, in order
//!                    │                            └──▶ a pipelined read: its reply at once (`early.rs`) ──▶ reply queue
//!                    └──▶ about the server or the cluster ──▶ reply
//! ```
//! Where a `SET` can wait, in this order:
//!
//! | where | while |
//! |---|---|
//! | in the socket | the load is a steady stream, and the next commit round is not due (`rounds/mod.rs`) |
//! | in the receive buffer (`connection.rs`) | its connection is full, or awaits a read, a script or a blocking command; its group has no leader |
//! | before admission (`requests/waiting.rs`) | its group is overloaded, a script guards its slot, or its user has reached a rate limit |
//! | in the queue of its group (`group/writes.rs`) | the next commit round has not begun (`rounds/`), then until it is applied |
//! | in the reply queue (`ports/clients/reply_queue.rs`) | an earlier command of its connection has no reply |
//!
//! The front end sees the shard only through a [`RedisPort`], and returns the requests that it makes.
//! Invariants: a command is consumed whole or left in the buffer. A client receives `MOVED` only if another address is
//! known to lead the keys, and never with the address that it is connected to.

mod blocking;
mod cluster;
mod connection;
mod data;
mod diagnosis;
mod early;
mod groups;
mod lookahead;
mod masters;
mod port;
mod redirects;
mod script_runs;
mod script_time;
mod scripts;
mod server;
mod session;
mod table;
mod time;
mod transaction;

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::redis::collection::NOT_A_STRING;
use ringraft_net::redis::{self, Arguments, CommandError, Read, Words, read_inline, respell};

use self::blocking::BlockedClients;
use self::connection::{Connection, Next};
use self::masters::MasterHistory;
pub(super) use self::port::{RedisAction, RedisPort};
use self::redirects::Redirects;
use self::script_runs::ScriptRunner;
use self::scripts::ScriptCache;
use self::server::Server;
use self::session::Sessions;
use self::table::{CommandAction, CommandSpec, Here, TransactionCommand};
use super::requests::batch::RequestBatch;
use super::requests::lanes::Lanes;
use super::requests::waiting::WaitingRequests;
use crate::ports::clients::{Awaits, ConnectionId, Resume, Then};
use crate::ports::protocol_error::ClientError;

/// Commands processed for one connection before it yields to others. A long local reply counts as several commands.
const WORK_MAX: usize = 1_024;
/// This many bytes of a reply count as one command.
const WORK_BYTES: usize = 64;

/// Everything that a shard keeps for its Redis clients, apart from their replies.
#[derive(Debug, Default)]
pub(super) struct Redis {
    /// The arguments of the command that is being parsed.
    arguments: Arguments,
    sessions: Sessions,
    commands: Commands,
    scripts: ScriptRunner,
    redirects: Redirects,
}

/// What the commands of all connections share.
#[derive(Debug, Default)]
struct Commands {
    server: Server,
    cache: ScriptCache,
    blocked: BlockedClients,
    masters: MasterHistory,
}

impl Redis {
    /// Processes a client's commands. Incomplete and deferred commands stay in `received`. The caller must submit the
    /// returned requests even if the connection has to close.
    pub(super) fn client_bytes(
        &mut self,
        id: ConnectionId,
        received: &mut ReceiveBuffer,
        shard: RedisPort<'_>,
        waiting: &WaitingRequests,
    ) -> (RequestBatch, Result<(), ClientError>) {
        let Some(mut queue) = shard.clients.take_queue(id) else { return (RequestBatch::default(), Ok(())) };
        queue.end_failure(shard.ticks);
        queue.note_unread(received.filled().len());
        let session = self.sessions.of(id, || masters::recent_tick(&shard));
        let scripts = &mut self.scripts;
        let mut client = Connection { id, session, queue, shard, scripts, waiting, batch: RequestBatch::default() };
        let resume = self.commands.run_all(&mut client, received, &mut self.arguments);
        client.queue.resume = *resume.as_ref().unwrap_or(&Resume::AtOnce);
        client.shard.clients.put_queue(id, client.queue);
        (client.batch, resume.map(|_| ()))
    }

    /// At the start of a turn: runs scripts. Their requests join the turn's commit round.
    pub(super) fn begin_turn(&mut self, shard: &mut RedisPort<'_>) -> Vec<RedisAction> {
        self.scripts.run(&mut self.commands.server.time, shard)
    }

    /// At the end of a turn: retries blocking commands, and answers the scripts that the turn has applied.
    pub(super) fn end_turn(&mut self, shard: &mut RedisPort<'_>) -> Vec<RedisAction> {
        let actions = self.commands.blocked.wake(false, shard);
        self.scripts.end_turn(shard);
        self.redirects.answer(shard);
        actions
    }

    /// Forgets closed connections, notes the masters, and retries or ends blocking commands.
    pub(super) fn tick(&mut self, shard: &mut RedisPort<'_>) -> Vec<RedisAction> {
        self.sessions.forget_closed(shard.clients);
        self.commands.masters.observe(shard);
        self.scripts.tick(shard);
        self.commands.blocked.tick(shard)
    }

    /// Notes that the shard works for a client that runs no script.
    #[inline]
    pub(super) fn note_others(&mut self, now_us: u64) {
        self.scripts.note_others(now_us);
    }

    /// When scripts that have used up their CPU time may continue.
    pub(super) fn alarm_us(&self) -> Option<u64> {
        self.scripts.alarm_us()
    }

    /// The queued scripts, for admission.
    #[inline]
    pub(super) fn lanes(&mut self) -> &mut Lanes {
        &mut self.scripts.lanes
    }

    /// Whether no script waits for its reply, and no command for its redirection.
    pub(super) fn is_drained(&self) -> bool {
        self.scripts.are_answered() && self.redirects.is_empty()
    }
}

impl Commands {
    /// Runs the commands of one connection as far as possible. Returns when the next one is tried.
    fn run_all(
        &mut self,
        client: &mut Connection<'_>,
        received: &mut ReceiveBuffer,
        arguments: &mut Arguments,
    ) -> Result<Resume, ClientError> {
        client.queue.resume = Resume::AtOnce;
        if received.filled().len() < client.session.needed_bytes {
            return Ok(Resume::AtOnce);
        }
        client.session.needed_bytes = 0;
        let mut work = 0;
        let mut prefetched = 0;
        while work < WORK_MAX && !client.is_full() {
            if client.expects_early_reads() && client.queue.awaits == Awaits::Nothing {
                if prefetched == 0 {
                    prefetched = lookahead::prefetch(received.filled(), arguments, &client.shard);
                }
                prefetched -= 1;
            }

            let unsent_bytes = client.unsent_bytes();
            let mut array = None;
            let bytes = match read(received.filled(), client.shard.limits().frame_bytes_max, arguments, &mut array) {
                Ok(Read::Whole(bytes)) => bytes,
                Ok(Read::Part(needed_bytes)) => {
                    client.session.needed_bytes = needed_bytes;
                    return Ok(Resume::AtOnce);
                }
                Err(_) if !client.queue.is_idle() => break, // the error follows the replies to all earlier commands
                Err(error) => {
                    client.shard.counters.bad_frames += 1;
                    client.refuse(&format!("ERR {error}"));
                    return Err(error.into());
                }
            };
            match self.run(client, &arguments.words(array.as_deref().unwrap_or(received.filled()))) {
                Next::Taken => {
                    received.consume(bytes);
                    client.queue.note_unread(received.filled().len());
                }
                Next::Waits => break,
                Next::WaitsForTick => return Ok(Resume::AtTick),
                Next::Ends => return Err(ClientError::Goodbye),
            }
            work += 1 + client.unsent_bytes().saturating_sub(unsent_bytes) / WORK_BYTES;
        }
        // If no reply will be sent, only a tick can wake the connection again.
        let awaits_no_reply = client.queue.is_blocked() || client.unsent_bytes() == 0 && client.queue.is_idle();
        Ok(if awaits_no_reply { Resume::AtTick } else { Resume::AfterReplies })
    }

    fn run(&mut self, client: &mut Connection<'_>, words: &Words<'_>) -> Next {
        match client.queue.awaits {
            Awaits::Pop | Awaits::Members => return Next::WaitsForTick,
            Awaits::Script => return Next::Waits,
            Awaits::Nothing if client.queue.delayed_bytes.is_some() => return Next::Waits,
            Awaits::Nothing => {}
        }
        let Some(name) = words.get(0) else { return Next::Taken };
        let Some((number, command)) = table::find_numbered(name) else { return client.refuse(&unknown(name, words)) };

        // A command that waits is tried again, and must count only once.
        let next = self.run_known(client, command, words);
        if next == Next::Taken {
            client.shard.clients.traffic.commands.count_call(number, command.name);
            client.shard.clients.note_request(client.id, command.name, client.shard.now.clock_us);
        }
        next
    }

    #[inline]
    fn run_known(&mut self, client: &mut Connection<'_>, command: CommandSpec, words: &Words<'_>) -> Next {
        if !command.takes(words.len()) {
            if let CommandAction::Transaction(TransactionCommand::Execute) = command.action {
                client.session.end_transaction();
            }
            return client.refuse(&format!("ERR wrong number of arguments for '{}' command", command.name));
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
        let is_queued = client.session.transaction.is_some();
        match command.action {
            CommandAction::Transaction(step) => transaction::control(client, step, words),
            CommandAction::Keys(command) if command.forges_collection(words.from(0)) => client.refuse(NOT_A_STRING),
            CommandAction::Keys(command) if is_queued => transaction::queue(client, command, words),
            CommandAction::Keys(command) if command.blocks() => self.blocked.block(client, command, words),
            CommandAction::Keys(command) if command.is_about_group() => {
                groups::ask(client, command, words, &mut self.masters)
            }
            CommandAction::Keys(command) => {
                let asked = data::ask(command, words);
                if early::try_answer(client, &asked) { Next::Taken } else { client.ask(&asked, Then::Reply) }
            }
            CommandAction::Script(_) if !client.shard.settings.live.runs_scripts => {
                client.refuse("ERR this node runs no scripts: its setting `scripts` is off")
            }
            CommandAction::Script(eval) => self.cache.eval(client, eval, command.name, words),
            CommandAction::Memory if is_queued => client.refuse("ERR MEMORY cannot be part of a transaction"),
            CommandAction::Memory => match data::ask_memory_usage(words) {
                Ok(asked) => client.ask(&asked, Then::Reply),
                Err(text) => client.refuse(text),
            },
            CommandAction::Here(action) if is_queued && !action.ends_transaction() => {
                client.refuse("ERR a transaction has only commands about keys")
            }
            CommandAction::Here(action) => {
                let next = self.server.answer(client, action, words, &mut self.cache, self.blocked.len());
                if action == Here::Cluster && cluster::names_masters(words) && next == Next::Taken {
                    self.masters.observe(&client.shard);
                    client.session.masters_of_tick = client.shard.ticks;
                }
                if action != Here::Script && matches!(next, Next::Taken | Next::Ends) {
                    client.scripts.note_others(client.shard.now.clock_us);
                }
                next
            }
        }
    }
}

/// Reads the first command of `bytes`. An inline command is stored in `array`, to which `arguments` then refers.
#[inline]
fn read(
    bytes: &[u8],
    bytes_max: usize,
    arguments: &mut Arguments,
    array: &mut Option<Vec<u8>>,
) -> Result<Read, CommandError> {
    if bytes.is_empty() || redis::begins(bytes) {
        return Ok(arguments.read(bytes, bytes_max)?);
    }
    let Some((length, words)) = read_inline(bytes)? else { return Ok(Read::Part(bytes.len() + 1)) };
    arguments.read(array.insert(words), bytes_max)?;
    Ok(Read::Whole(length))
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
