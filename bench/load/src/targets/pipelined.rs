//! Targets that answer each connection's requests in order: one loop over their connections.
//!
//! Invariant: answers arrive in request order, so each connection keeps its requests in a queue. A broken connection
//! fails its requests in flight and reconnects while the others continue. Only if the server has announced the close
//! is it known to have processed none of them, and they are sent again.
//!
//! A [`Wire`] implements the protocol, and `routing.rs` chooses the connection. A *link* is a connection with its queue
//! of requests; it persists across reconnects.

mod routing;

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use self::routing::Routing;
use super::error_texts::ErrorTexts;
use super::greeting::Greeting;
use super::resp::{self, RespReply};
use super::socket::{BufferedSocket, Poller};
use super::{Busy, Completion, LoadTarget, Observation, TargetError, TargetFacts};
use crate::clock::{Clock, MonotonicClock};
use crate::targets::operation::{ErrorKind, FilledCommand, Operation, OperationKind};

/// Timeout for the first connection and for the initial queries about the system.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const RECONNECT_PAUSE: Duration = Duration::from_millis(100);
const RECONNECT_TIMEOUT: Duration = Duration::from_millis(200);
/// A link takes no further request while the copies of its unanswered ones have this size.
const COPIES_BYTES_MAX: usize = 64 << 20;

/// A parsed answer.
#[derive(Debug, PartialEq, Eq)]
pub struct Parsed {
    pub(super) result: Result<Observation, ErrorKind>,
    /// Its size.
    pub(super) bytes: usize,
    /// Whether it says that the server closes the connection after it.
    pub(super) is_last: bool,
}

impl Parsed {
    /// An answer after which the connection stays open.
    pub(super) fn new(result: Result<Observation, ErrorKind>, bytes: usize) -> Self {
        Self { result, bytes, is_last: false }
    }
}

/// The answer could not be parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Malformed;

/// A protocol.
pub trait Wire {
    /// Appends a put.
    fn put(&self, output: &mut Vec<u8>, key: &[u8], value: &[u8]);

    /// Appends a get.
    fn get(&self, output: &mut Vec<u8>, key: &[u8]);

    /// Appends a delete.
    fn delete(&self, output: &mut Vec<u8>, key: &[u8]);

    /// Reads the first answer, to a request of this kind; `None`: more bytes are needed.
    fn answer(&self, kind: OperationKind, input: &[u8]) -> Result<Option<Parsed>, Malformed>;

    /// What the server says in a whole answer that is an error.
    fn error_text(&self, answer: &[u8]) -> Option<String>;

    /// Like [`answer`](Self::answer) for a [`LoadTarget::command`], whose reply may have any shape.
    fn command_answer(&self, _input: &[u8]) -> Result<Option<Parsed>, Malformed> {
        Err(Malformed)
    }

    /// Appends a [`LoadTarget::compare_and_set`]. Its answer is read as that to a put. By default it is never accepted.
    fn compare_and_set(&self, _output: &mut Vec<u8>, _put: &Operation<'_>, _expected: &[u8]) -> Result<(), Busy> {
        Err(Busy)
    }

    /// Appends a [`LoadTarget::scan`]. By default it is never accepted.
    fn scan(&self, _output: &mut Vec<u8>, _get: &Operation<'_>, _keys: u32) -> Result<(), Busy> {
        Err(Busy)
    }

    /// Like [`answer`](Self::answer) for a scan.
    fn scan_answer(&self, _input: &[u8]) -> Result<Option<Parsed>, Malformed> {
        Err(Malformed)
    }
}

/// How an answer is to be read.
#[derive(Clone, Copy)]
enum Awaited {
    Answer(OperationKind),
    Scan,
    Command {
        may_write: bool,
    },
    /// The reply to a `WAITAOF`, which confirms the writes before it.
    Replicas,
    /// The reply to an `ASKING`. If that is refused, the reply to the next command shows it.
    Asking,
}

/// A request that has no answer yet.
#[derive(Clone, Copy)]
struct SentRequest {
    tag: u64,
    awaited: Awaited,
    /// The length of its copy in [`Pipeline::copies`].
    copy_bytes: usize,
    /// How often it was redirected.
    redirects: u8,
    /// The slot of its key, if it goes to a cluster.
    slot: u16,
}

impl SentRequest {
    fn new(tag: u64, awaited: Awaited) -> Self {
        Self { tag, awaited, copy_bytes: 0, redirects: 0, slot: 0 }
    }

    /// Whether it is an operation of the load, and so must end in a completion.
    fn is_operation(&self) -> bool {
        matches!(self.awaited, Awaited::Answer(_) | Awaited::Scan | Awaited::Command { .. })
    }

    fn is_write(&self) -> bool {
        matches!(
            self.awaited,
            Awaited::Answer(OperationKind::Put | OperationKind::Delete) | Awaited::Command { may_write: true }
        )
    }
}

/// What a read has shown about a connection.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LinkState {
    Open,
    /// The server has announced that it answers nothing more.
    Closed,
    Broken,
}

struct Pipeline {
    address: SocketAddr,
    /// `None` while broken. During a reconnect, the pending connection.
    connection: Option<BufferedSocket>,
    /// The link accepts nothing until it has reconnected. Its requests have been failed, or wait to be sent again.
    mending: bool,
    /// Whether it has ever broken, or failed to connect.
    has_failed: bool,
    /// Requests sent and not answered, oldest first.
    waiting: VecDeque<SentRequest>,
    /// The bytes of those requests, if they may have to be sent again.
    copies: VecDeque<u8>,
    /// Whether a write was queued since the last `WAITAOF`.
    has_new_writes: bool,
    /// Whether that `WAITAOF` has no reply yet.
    awaits_replicas: bool,
    /// Writes that are answered, and wait for their `WAITAOF`.
    unconfirmed: Vec<Completion>,
    dirty: bool,
    /// During a reconnect: when to start the next attempt, or when the current one times out.
    next_at: Instant,
}

/// A system under load.
pub struct PipelinedTarget<W> {
    wire: W,
    clock: MonotonicClock,
    poller: Poller,
    ready: Vec<u64>,
    links: Vec<Pipeline>,
    /// Links with output to send in this turn.
    dirty: Vec<usize>,
    /// Broken links that have not yet reconnected, including those that broke outside `poll`.
    broken: Vec<usize>,
    routing: Routing,
    pub(super) greeting: Greeting,
    /// Tells whether the reply to an [`ask`](Self::ask) is the last one of its connection, if the protocol can say so.
    pub(super) announces_close: Option<fn(&[u8]) -> bool>,
    /// If set, a write to Redis succeeds only once this many replicas have flushed it.
    pub(super) replicas: Option<u16>,
    pub(super) facts: TargetFacts,
    error_texts: ErrorTexts,
}

impl<W: Wire> PipelinedTarget<W> {
    /// Connects to the addresses round robin. Each connection begins with `greeting`.
    pub(super) fn open(
        wire: W,
        addresses: &[SocketAddr],
        greeting: Greeting,
        connections: usize,
        clock: MonotonicClock,
    ) -> Result<Self, TargetError> {
        let poller = Poller::new()?;
        let mut links = Vec::with_capacity(connections);
        for token in 0..connections as u64 {
            let address = addresses[token as usize % addresses.len()];
            let connection = greeting.connect(address, CONNECT_TIMEOUT)?;
            poller.add(&connection, token)?;
            links.push(Pipeline::new(address, Some(connection)));
        }
        let facts = TargetFacts { nodes: 1, connections, ..TargetFacts::default() };
        let (ready, dirty, broken) = (Vec::new(), Vec::new(), Vec::new());
        Ok(Self {
            wire,
            clock,
            poller,
            ready,
            links,
            dirty,
            broken,
            routing: Routing::default(),
            greeting,
            announces_close: None,
            replicas: None,
            facts,
            error_texts: ErrorTexts::default(),
        })
    }

    /// Sends one request on the link `number`, before any load. `read` gets the bytes received so far. It returns how
    /// many of them it consumed, and whether the reply is complete.
    pub(super) fn ask(
        &mut self,
        number: usize,
        write_request: impl FnOnce(&mut Vec<u8>),
        mut read: impl FnMut(&[u8]) -> Result<(usize, bool), String>,
    ) -> Result<(), String> {
        let Some(connection) = self.links.get_mut(number).and_then(|link| link.connection.as_mut()) else {
            return Err("no connection".to_owned());
        };
        write_request(connection.output());

        let is_last = connection.block_on(CONNECT_TIMEOUT, |connection, poller, token| {
            connection.exchange(poller, token)?;
            let (consumed, is_complete) = read(connection.input()).map_err(std::io::Error::other)?;
            let is_last = self.announces_close.is_some_and(|announces| announces(&connection.input()[..consumed]));
            connection.consume(consumed);
            Ok(is_complete.then_some(is_last))
        });
        if is_last.map_err(|error| self.greeting.access.explained(&error))? {
            self.reopen(number);
        }
        Ok(())
    }

    /// Lets `encode` append a request to the link `number`, which must have room for it.
    fn queue_on(
        &mut self,
        number: usize,
        mut request: SentRequest,
        encode: impl FnOnce(&W, &mut Vec<u8>) -> Result<(), Busy>,
    ) -> Result<(), Busy> {
        let link = &mut self.links[number];
        let output = link.connection.as_mut().ok_or(Busy)?.output();
        let start = output.len();
        encode(&self.wire, output)?;
        if self.routing.needs_copies(self.announces_close.is_some()) {
            request.copy_bytes = output.len() - start;
            link.copies.extend(&output[start..]);
        }
        link.has_new_writes |= request.is_write();
        link.waiting.push_back(request);
        if !link.dirty {
            link.dirty = true;
            self.dirty.push(number);
        }
        Ok(())
    }

    /// Sends the output of a link.
    fn flush(&mut self, number: usize, completions: &mut Vec<Completion>) {
        if self.links[number].flush(&self.poller, number as u64, self.replicas).is_ok() {
            return;
        }

        // The last answers can still be read, and one of them may announce the close that has made the write fail.
        while self.receive(number, completions) {}
        self.broken.push(number);
    }

    /// Reads once from a link, and handles its answers. Returns whether another read may bring more.
    fn receive(&mut self, number: usize, completions: &mut Vec<Completion>) -> bool {
        let link = &mut self.links[number];
        let Some(connection) = &mut link.connection else { return false };
        if link.mending {
            self.receive_mending(number, completions);
            return false;
        }

        let next = match connection.fill() {
            Ok(true) => self.take_answers(number, completions),
            Ok(false) => return false,
            Err(_) => LinkState::Broken,
        };
        match next {
            LinkState::Open => {}
            LinkState::Closed => self.reopen(number),
            LinkState::Broken => self.broken.push(number),
        }
        next == LinkState::Open
    }

    /// Handles the whole answers in the input of a link.
    fn take_answers(&mut self, number: usize, completions: &mut Vec<Completion>) -> LinkState {
        let link = &mut self.links[number];
        let Some(connection) = &mut link.connection else { return LinkState::Broken };

        let at_ns = self.clock.now();
        while !connection.input().is_empty() {
            let Some(&request) = link.waiting.front() else { return LinkState::Broken };
            let parsed = match request.awaited {
                Awaited::Answer(kind) => self.wire.answer(kind, connection.input()),
                Awaited::Scan => self.wire.scan_answer(connection.input()),
                Awaited::Command { .. } => self.wire.command_answer(connection.input()),
                Awaited::Replicas => confirmation(connection.input()),
                Awaited::Asking => self.wire.answer(OperationKind::Put, connection.input()),
            };
            let Parsed { result, bytes: consumed, is_last } = match parsed {
                Ok(None) => break,
                Ok(Some(parsed)) => parsed,
                Err(Malformed) => return LinkState::Broken,
            };

            link.waiting.pop_front();
            let answer = &connection.input()[..consumed];
            let copy = link.copies.drain(..request.copy_bytes);
            let is_redirected = self.routing.answered(number, link.address, request, copy, answer);
            if result.is_err()
                && !is_redirected
                && let Some(text) = self.wire.error_text(answer)
            {
                self.error_texts.note(&text);
            }
            connection.consume(consumed);

            let completion = Completion { tag: request.tag, at_ns, result, entry: None };
            match request.awaited {
                _ if is_redirected => {}
                Awaited::Asking => {}
                Awaited::Replicas => {
                    link.awaits_replicas = false;
                    let confirmed = |write: Completion| Completion { at_ns, result: result.and(write.result), ..write };
                    completions.extend(link.unconfirmed.drain(..).map(confirmed));
                }
                _ if self.replicas.is_some() && request.is_write() && result.is_ok() => {
                    link.unconfirmed.push(completion);
                }
                _ => completions.push(completion),
            }

            if is_last {
                return LinkState::Closed;
            }
        }
        LinkState::Open
    }

    /// Replaces a connection whose close the server has announced. The link keeps its requests for the next one, which
    /// is made without a pause: nothing has failed.
    fn reopen(&mut self, number: usize) {
        let link = &mut self.links[number];
        link.connection = None;
        link.mending = true;
        link.next_at = Instant::now();
        self.broken.push(number);
    }

    /// Handles an event of a pending connection, which has connected, gone on with its greeting, or failed.
    fn receive_mending(&mut self, number: usize, completions: &mut Vec<Completion>) {
        let link = &mut self.links[number];
        let Some(connection) = &mut link.connection else { return };

        let is_ready = match connection.established() {
            Ok(true) => self.greeting.advance(connection, &self.poller, number as u64),
            other => other,
        };
        match is_ready {
            Ok(true) => {
                connection.output().extend(&link.copies);
                link.mending = false;
                self.routing.connected(number);
                self.broken.retain(|&broken| broken != number);
            }
            Ok(false) => {}
            Err(_) => link.give_up(self.clock.now(), completions),
        }
    }

    /// Fails the in-flight requests of broken links and reconnects them without blocking, pausing between attempts.
    fn mend(&mut self, completions: &mut Vec<Completion>) {
        let now = Instant::now();

        // A link may have been found broken more than once.
        self.broken.sort_unstable();
        self.broken.dedup();

        for &number in &self.broken {
            let link = &mut self.links[number];
            let is_due = now >= link.next_at;
            let has_timed_out = is_due && link.connection.is_some();
            if !link.mending || has_timed_out {
                link.give_up(self.clock.now(), completions);
                continue;
            }
            if !is_due {
                continue;
            }

            let begun = BufferedSocket::begin(link.address).and_then(|mut connection| {
                self.greeting.begin(&mut connection, link.address)?;
                self.poller.add_connecting(&mut connection, number as u64)?;
                Ok(connection)
            });
            match begun {
                Ok(connection) => {
                    // A greeting takes further round trips, and requests that wait would fail with the attempt.
                    let is_cheap = self.greeting.is_empty() && link.waiting.is_empty();
                    link.next_at = now + if is_cheap { RECONNECT_TIMEOUT } else { CONNECT_TIMEOUT };
                    link.connection = Some(connection);
                }
                Err(_) => link.give_up(self.clock.now(), completions),
            }
        }
    }
}

/// Reads the reply to a `WAITAOF` without a timeout: two counts, or an error.
fn confirmation(input: &[u8]) -> Result<Option<Parsed>, Malformed> {
    let mut consumed = 0;
    for part in 0..3 {
        let Some((reply, bytes)) = resp::parse(&input[consumed..]).map_err(|_| Malformed)? else { return Ok(None) };
        consumed += bytes;
        match (part, reply) {
            (0, RespReply::Error(_)) => return Ok(Some(Parsed::new(Err(ErrorKind::OutcomeUnknown), consumed))),
            (0, RespReply::Array(2)) | (1.., RespReply::Integer(_)) => {}
            _ => return Err(Malformed),
        }
    }
    Ok(Some(Parsed::new(Ok(Observation::Written), consumed)))
}

impl Pipeline {
    /// Without a connection, the link counts as broken.
    fn new(address: SocketAddr, connection: Option<BufferedSocket>) -> Self {
        Self {
            address,
            mending: connection.is_none(),
            has_failed: false,
            connection,
            waiting: VecDeque::new(),
            copies: VecDeque::new(),
            has_new_writes: false,
            awaits_replicas: false,
            unconfirmed: Vec::new(),
            dirty: false,
            next_at: Instant::now(),
        }
    }

    fn takes_more(&self) -> bool {
        let has_room = self.connection.as_ref().is_some_and(BufferedSocket::has_room);
        !self.mending && has_room && self.copies.len() < COPIES_BYTES_MAX
    }

    /// Appends one `WAITAOF` for all new writes. The command blocks its connection, so the next one is sent only after
    /// the reply.
    fn await_replicas(&mut self, replicas: u16) {
        if !self.awaits_replicas
            && std::mem::take(&mut self.has_new_writes)
            && let Some(connection) = &mut self.connection
        {
            self.awaits_replicas = true;
            resp::encode(connection.output(), &[b"WAITAOF", b"1", replicas.to_string().as_bytes(), b"0"]);
            self.waiting.push_back(SentRequest::new(0, Awaited::Replicas));
        }
    }

    /// Sends the queued output, unless the link is broken.
    fn flush(&mut self, poller: &Poller, token: u64, replicas: Option<u16>) -> std::io::Result<()> {
        if let Some(replicas) = replicas {
            self.await_replicas(replicas);
        }
        self.connection.as_mut().filter(|_| !self.mending).map_or(Ok(()), |connection| connection.flush(poller, token))
    }

    /// Drops the connection, fails its requests, and schedules another attempt.
    fn give_up(&mut self, at_ns: u64, completions: &mut Vec<Completion>) {
        self.connection = None;
        self.mending = true;
        self.has_failed = true;
        self.next_at = Instant::now() + RECONNECT_PAUSE;

        self.copies.clear();
        self.has_new_writes = false;
        self.awaits_replicas = false;

        let unanswered = self.waiting.drain(..).filter(SentRequest::is_operation).map(|request| request.tag);
        for tag in unanswered.chain(self.unconfirmed.drain(..).map(|write| write.tag)) {
            completions.push(Completion { tag, at_ns, result: Err(ErrorKind::Disconnected), entry: None });
        }
    }
}

impl<W: Wire> LoadTarget for PipelinedTarget<W> {
    fn submit(&mut self, operation: &Operation<'_>, tag: u64, _now_ns: u64) -> Result<(), Busy> {
        self.queue(operation.key, tag, Awaited::Answer(operation.kind), |wire, output| {
            match operation.kind {
                OperationKind::Put => wire.put(output, operation.key, operation.value),
                OperationKind::Get => wire.get(output, operation.key),
                OperationKind::Delete => wire.delete(output, operation.key),
            }
            Ok(())
        })
    }

    fn compare_and_set(&mut self, put: &Operation<'_>, expected: &[u8], tag: u64, _now_ns: u64) -> Result<(), Busy> {
        self.queue(put.key, tag, Awaited::Answer(OperationKind::Put), |wire, output| {
            wire.compare_and_set(output, put, expected)
        })
    }

    fn scan(&mut self, get: &Operation<'_>, keys: u32, tag: u64, _now_ns: u64) -> Result<(), Busy> {
        self.queue(get.key, tag, Awaited::Scan, |wire, output| wire.scan(output, get, keys))
    }

    fn command(&mut self, command: &FilledCommand, tag: u64) -> Result<(), Busy> {
        self.queue(&command.routing_key, tag, Awaited::Command { may_write: command.may_write }, |_, output| {
            output.extend_from_slice(&command.encoded);
            Ok(())
        })
    }

    fn poll(&mut self, timeout: Duration, completions: &mut Vec<Completion>) -> Result<(), TargetError> {
        self.send_parked(completions);
        for index in 0..self.dirty.len() {
            let number = self.dirty[index];
            self.links[number].dirty = false;
            self.flush(number, completions);
        }
        self.dirty.clear();
        if !self.broken.is_empty() {
            self.mend(completions);
        }
        let timeout = if completions.is_empty() { self.routing.shortened(timeout) } else { Duration::ZERO };
        let mut ready = std::mem::take(&mut self.ready);
        ready.clear();
        self.poller.wait(timeout, &mut ready)?;
        for &token in &ready {
            let number = token as usize;
            self.receive(number, completions);
            self.flush(number, completions);
        }
        self.ready = ready;
        // No request may choose a link that has just been found broken.
        if !self.broken.is_empty() {
            self.mend(completions);
        }
        Ok(())
    }

    fn take_error_texts(&mut self) -> ErrorTexts {
        std::mem::take(&mut self.error_texts)
    }

    fn facts(&self) -> TargetFacts {
        TargetFacts { connections: self.links.len(), ..self.facts.clone() }
    }
}

#[cfg(test)]
mod tests;
