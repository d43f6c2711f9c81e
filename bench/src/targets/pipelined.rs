//! Targets that answer each connection's requests in order: one loop over their connections.
//!
//! Invariant: answers arrive in request order, so each connection keeps its requests in a queue. A broken connection
//! fails its requests in flight and reconnects while the others continue.
//!
//! A [`Wire`] implements the protocol, and `routing.rs` chooses the connection. A *link* is a connection with its queue
//! of requests; it persists across reconnects.

mod routing;

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use self::routing::Routing;
use super::resp::{self, RespReply};
use super::socket::{BufferedSocket, Poller};
use super::{Busy, Completion, LoadTarget, Observation, TargetError, TargetFacts};
use crate::clock::{Clock, MonotonicClock};
use crate::targets::operation::{ErrorKind, Operation, OperationKind};

/// Timeout for the first connection and for the initial queries about the system.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const RECONNECT_PAUSE: Duration = Duration::from_millis(100);
const RECONNECT_TIMEOUT: Duration = Duration::from_millis(200);

/// A parsed answer and its size in bytes.
pub type Parsed = (Result<Observation, ErrorKind>, usize);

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
    /// The reply to a `WAITAOF`, which confirms the writes before it.
    Replicas,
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
}

impl SentRequest {
    fn is_write(&self) -> bool {
        matches!(self.awaited, Awaited::Answer(OperationKind::Put | OperationKind::Delete))
    }
}

struct Pipeline {
    address: SocketAddr,
    /// `None` while broken. During a reconnect, the pending connection.
    connection: Option<BufferedSocket>,
    /// The link broke and its requests have been failed. It accepts nothing until it has reconnected.
    mending: bool,
    /// Whether it has ever broken, or failed to connect.
    has_failed: bool,
    /// Requests sent and not answered, oldest first.
    waiting: VecDeque<SentRequest>,
    /// The bytes of those requests, if they may be redirected.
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
    /// If set, a write to Redis succeeds only once this many replicas have flushed it.
    pub(super) replicas: Option<u16>,
    pub(super) facts: TargetFacts,
}

impl<W: Wire> PipelinedTarget<W> {
    /// Connects to the addresses round robin.
    pub(super) fn open(
        wire: W,
        addresses: &[SocketAddr],
        connections: usize,
        clock: MonotonicClock,
    ) -> Result<Self, TargetError> {
        let poller = Poller::new()?;
        let mut links = Vec::with_capacity(connections);
        for token in 0..connections as u64 {
            let address = addresses[token as usize % addresses.len()];
            let connection = BufferedSocket::connect(address, CONNECT_TIMEOUT)
                .map_err(|error| TargetError::Connect { address: address.to_string(), reason: error.to_string() })?;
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
            replicas: None,
            facts,
        })
    }

    /// Sends one request on the first connection, before any load. `read` gets the bytes received so far. It returns
    /// how many of them it consumed, and whether the reply is complete.
    pub(super) fn ask(
        &mut self,
        write_request: impl FnOnce(&mut Vec<u8>),
        mut read: impl FnMut(&[u8]) -> Result<(usize, bool), String>,
    ) -> Result<(), String> {
        let Some(connection) = self.links.first_mut().and_then(|link| link.connection.as_mut()) else {
            return Err("no connection".to_owned());
        };
        let deadline = Instant::now() + CONNECT_TIMEOUT;
        write_request(connection.output());
        connection.flush(&self.poller, 0).map_err(|error| error.to_string())?;
        let mut ready = Vec::new();
        loop {
            let (consumed, done) = read(connection.input())?;
            connection.consume(consumed);
            if done {
                return Ok(());
            }
            if Instant::now() > deadline {
                return Err("no answer in time".to_owned());
            }
            ready.clear();
            self.poller.wait(Duration::from_millis(10), &mut ready).map_err(|error| error.to_string())?;
            connection.fill().map_err(|error| error.to_string())?;
        }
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
        if self.routing.needs_copies() {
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

    fn receive(&mut self, number: usize, completions: &mut Vec<Completion>) {
        let link = &mut self.links[number];
        let Some(connection) = &mut link.connection else { return };
        if link.mending {
            return self.receive_mending(number);
        }
        match connection.fill() {
            Ok(true) => {}
            Ok(false) => return,
            Err(_) => return self.broken.push(number),
        }
        let at_ns = self.clock.now();
        while !connection.input().is_empty() {
            let Some(&request) = link.waiting.front() else { return self.broken.push(number) };
            let parsed = match request.awaited {
                Awaited::Answer(kind) => self.wire.answer(kind, connection.input()),
                Awaited::Scan => self.wire.scan_answer(connection.input()),
                Awaited::Replicas => confirmation(connection.input()),
            };
            let (result, consumed) = match parsed {
                Ok(None) => return,
                Ok(Some(parsed)) => parsed,
                Err(Malformed) => return self.broken.push(number),
            };
            link.waiting.pop_front();
            let copy = link.copies.drain(..request.copy_bytes);
            let is_redirected = self.routing.answered(number, request, copy, &connection.input()[..consumed]);
            connection.consume(consumed);
            let completion = Completion { tag: request.tag, at_ns, result, entry: None };
            match request.awaited {
                _ if is_redirected => {}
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
        }
    }

    /// Handles an event of a pending connection, which has either connected or failed.
    fn receive_mending(&mut self, number: usize) {
        let link = &mut self.links[number];
        match link.connection.as_ref().map(BufferedSocket::established) {
            Some(Ok(true)) => {
                link.mending = false;
                self.routing.connected(number);
                self.broken.retain(|&broken| broken != number);
            }
            Some(Err(_)) => link.retry(),
            Some(Ok(false)) | None => {}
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
            if !link.mending {
                link.mending = true;
                link.retry();
                let at_ns = self.clock.now();
                link.copies.clear();
                link.has_new_writes = false;
                link.awaits_replicas = false;
                let unanswered = link.waiting.drain(..).filter(|request| !matches!(request.awaited, Awaited::Replicas));
                let failed =
                    unanswered.map(|request| request.tag).chain(link.unconfirmed.drain(..).map(|write| write.tag));
                completions.extend(failed.map(|tag| Completion {
                    tag,
                    at_ns,
                    result: Err(ErrorKind::Disconnected),
                    entry: None,
                }));
            }
            if now < link.next_at {
                continue;
            }
            if link.connection.is_some() {
                link.retry();
                continue;
            }
            let begun = BufferedSocket::begin(link.address).and_then(|mut connection| {
                self.poller.add_connecting(&mut connection, number as u64)?;
                Ok(connection)
            });
            match begun {
                Ok(connection) => {
                    link.connection = Some(connection);
                    link.next_at = now + RECONNECT_TIMEOUT;
                }
                Err(_) => link.retry(),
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
            (0, RespReply::Error(_)) => return Ok(Some((Err(ErrorKind::OutcomeUnknown), consumed))),
            (0, RespReply::Array(2)) | (1.., RespReply::Integer(_)) => {}
            _ => return Err(Malformed),
        }
    }
    Ok(Some((Ok(Observation::Written), consumed)))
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
        !self.mending && self.connection.as_ref().is_some_and(BufferedSocket::has_room)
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
            self.waiting.push_back(SentRequest { tag: 0, awaited: Awaited::Replicas, copy_bytes: 0, redirects: 0 });
        }
    }

    /// Sends the queued output, unless the link is broken.
    fn flush(&mut self, poller: &Poller, token: u64, replicas: Option<u16>) -> std::io::Result<()> {
        if let Some(replicas) = replicas {
            self.await_replicas(replicas);
        }
        self.connection.as_mut().filter(|_| !self.mending).map_or(Ok(()), |connection| connection.flush(poller, token))
    }

    /// Drops the connection and schedules another attempt.
    fn retry(&mut self) {
        self.connection = None;
        self.has_failed = true;
        self.next_at = Instant::now() + RECONNECT_PAUSE;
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

    fn poll(&mut self, timeout: Duration, completions: &mut Vec<Completion>) -> Result<(), TargetError> {
        self.send_parked(completions);
        for number in self.dirty.drain(..) {
            let link = &mut self.links[number];
            link.dirty = false;
            if link.flush(&self.poller, number as u64, self.replicas).is_err() {
                self.broken.push(number);
            }
        }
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
            if self.links[number].flush(&self.poller, token, self.replicas).is_err() {
                self.broken.push(number);
            }
        }
        self.ready = ready;
        // No request may choose a link that has just been found broken.
        if !self.broken.is_empty() {
            self.mend(completions);
        }
        Ok(())
    }

    fn facts(&self) -> TargetFacts {
        TargetFacts { connections: self.links.len(), ..self.facts.clone() }
    }
}

#[cfg(test)]
mod tests;
