//! ringraft over its native protocol: the product's own client core, driven by this generator's event loop.
//!
//! There are `--connections` clients. Like a separate client process, each has one connection per leader and one
//! session per group. Writes are exactly-once, and reads use the requested consistency. An operation's tag selects its
//! client.
//!
//! Invariant: the client core completes every accepted operation exactly once. It also handles retries, redirects and
//! deadlines, whose time is part of the latency.
//!
//! Requests go from the core's send buffer to the socket without another copy.
//! A scan is one request to every group, all under its tag, because keys are spread over the groups by their hash.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::{Duration, Instant};

use ringraft_client::{Action, Address, ClientError, ConnectionId, Core, Options, Results, Submission};
use ringraft_net::limits::RANGE_KEYS_MAX;
use ringraft_net::tls::{Mode, Tls};
use ringraft_net::wire::{Consistency, OperationRef, OperationResultRef, items};

use super::error_texts::ErrorTexts;
use super::socket::{BufferedSocket, Poller, in_turn, resolve};
use super::{Busy, Completion, KEYS_END, LoadTarget, Observation, TargetError, TargetFacts};
use crate::clock::{Clock, MonotonicClock};
use crate::targets::operation::{ErrorKind, Operation, OperationKind};

/// Timeout for discovering the cluster at startup.
const START_TIMEOUT: Duration = Duration::from_secs(10);
/// The time allowed for each TLS handshake, enough for a generator that is short of CPU.
const HANDSHAKE: Duration = Duration::from_millis(50);
/// Maximum interval between checks of the cores' timers.
const TICK: Duration = Duration::from_millis(5);
/// The maximum number of requests in flight per client.
pub const IN_FLIGHT_MAX: usize = 16_384;

struct ShardSocket {
    id: ConnectionId,
    connection: BufferedSocket,
    connecting: bool,
}

/// One client and its sockets, indexed by the table index of their connection ids.
struct NativeClient {
    core: Core,
    sockets: Vec<Option<ShardSocket>>,
    tls: Tls,
    /// How often each address of the topology was dialed.
    attempts: BTreeMap<Address, usize>,
    /// The scans in flight, by tag.
    scans: BTreeMap<u64, Scan>,
    /// Whether it is in [`RingraftTarget::touched`].
    is_touched: bool,
    error_texts: ErrorTexts,
}

/// What the groups have answered to one scan so far.
#[derive(Default)]
struct Scan {
    /// Groups that have yet to answer.
    missing: u32,
    smallest: Option<(Vec<u8>, Observation)>,
    error: Option<ErrorKind>,
}

impl Scan {
    /// Takes the answer of one group.
    fn take(&mut self, result: &Result<Results<'_>, ClientError>) {
        self.missing -= 1;
        match result {
            Ok(Results::One(OperationResultRef::Items { items, .. })) => match items::items(items).next() {
                Some(Ok(item)) if self.smallest.as_ref().is_none_or(|(key, _)| item.key < key.as_slice()) => {
                    self.smallest = Some((item.key.to_vec(), Observation::of_read(item.value)));
                }
                Some(Ok(_)) | None => {}
                Some(Err(_)) => self.error = Some(ErrorKind::Protocol),
            },
            Ok(_) => self.error = Some(ErrorKind::Protocol),
            Err(error) => self.error = Some(kind_of(error)),
        }
    }

    fn result(self) -> Result<Observation, ErrorKind> {
        self.error.map_or(Ok(self.smallest.map_or(Observation::Missing, |(_, found)| found)), Err)
    }
}

/// A ringraft cluster under load.
pub struct RingraftTarget {
    clock: MonotonicClock,
    poller: Poller,
    ready: Vec<u64>,
    clients: Vec<NativeClient>,
    /// The clients that got an operation, or an event of a socket, since the last poll. Most polls look only at these.
    touched: Vec<usize>,
    /// When a poll next looks at all clients: at the earliest of their timers, and after [`TICK`] at the latest.
    due_us: u64,
    /// How fresh reads are.
    consistency: Consistency,
    /// Operations which the core refused as malformed.
    refused: Vec<Completion>,
}

impl RingraftTarget {
    /// Discovers the cluster through the endpoints. Reads use `consistency`; `timeout` applies to each operation,
    /// including retries.
    pub fn connect(
        endpoints: &[String],
        connections: usize,
        consistency: Consistency,
        timeout: Duration,
        tls: &Tls,
        clock: MonotonicClock,
    ) -> Result<Self, TargetError> {
        let addresses = endpoints.iter().map(|endpoint| resolve(endpoint)).collect::<Result<Vec<_>, _>>()?;
        let mut clients = Vec::with_capacity(connections);
        // One thread interleaves all handshakes, so the timeout of each must cover all of them.
        let handshakes = if tls.mode() == Mode::Off { Duration::ZERO } else { HANDSHAKE * connections as u32 };
        for number in 0..connections {
            let mut endpoints = addresses.clone();
            endpoints.rotate_left(number % addresses.len().max(1));
            let options = Options {
                endpoints,
                connections: 1,
                in_flight_max: IN_FLIGHT_MAX,
                request_timeout: timeout.max(Duration::from_millis(1)),
                connect_timeout: Options::default().connect_timeout + handshakes,
                seed: u64::from(std::process::id()) << 16 | number as u64,
                ..Options::default()
            };
            let core = Core::new(options).map_err(|error| failed(&addresses, &error.to_string()))?;
            let (sockets, attempts, scans) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
            clients.push(NativeClient {
                core,
                sockets,
                tls: tls.clone(),
                attempts,
                scans,
                is_touched: false,
                error_texts: ErrorTexts::default(),
            });
        }
        let (poller, ready, touched, refused) = (Poller::new()?, Vec::new(), Vec::new(), Vec::new());
        let mut target = Self { clock, poller, ready, clients, touched, due_us: 0, consistency, refused };
        target.find_cluster(START_TIMEOUT + handshakes).map_err(|reason| failed(&addresses, &reason))?;
        Ok(target)
    }

    fn find_cluster(&mut self, timeout: Duration) -> Result<(), String> {
        let deadline = Instant::now() + timeout;
        let now_us = self.clock.now() / 1_000;
        for client in &mut self.clients {
            client.core.start(now_us);
        }
        let mut none = Vec::new();
        while let Some(waiting) = self.clients.iter().find(|client| !client.core.is_ready()) {
            if Instant::now() > deadline {
                let problem = waiting.core.problem().unwrap_or("no node answered");
                return Err(format!("no node sent the cluster's topology within {timeout:?}: {problem}"));
            }
            self.poll(TICK, &mut none).map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    fn client_of(&mut self, tag: u64) -> &mut NativeClient {
        let number = (tag as u32) as usize % self.clients.len();
        self.touch(number);
        &mut self.clients[number]
    }

    fn touch(&mut self, number: usize) {
        if !std::mem::replace(&mut self.clients[number].is_touched, true) {
            self.touched.push(number);
        }
    }

    fn request(&mut self, operation: OperationRef<'_>, tag: u64, now_ns: u64) -> Result<(), ClientError> {
        let operations = [operation];
        let submission = Submission { consistency: self.consistency, ..Submission::new(tag, &operations) };
        self.client_of(tag).core.submit(&submission, now_ns / 1_000)
    }

    /// Submits an operation that is one request.
    fn submit_one(&mut self, operation: OperationRef<'_>, tag: u64, now_ns: u64) -> Result<(), Busy> {
        self.request(operation, tag, now_ns).or_else(|error| self.refuse(&error, tag, now_ns))
    }

    /// Handles an operation that the core rejected. An overload returns `Busy`; any other error completes the
    /// operation.
    fn refuse(&mut self, error: &ClientError, tag: u64, now_ns: u64) -> Result<(), Busy> {
        if matches!(error, ClientError::Overloaded { .. }) {
            return Err(Busy);
        }
        self.client_of(tag).error_texts.note(&error.to_string());
        self.refused.push(Completion { tag, at_ns: now_ns, result: Err(kind_of(error)), entry: None });
        Ok(())
    }

    fn receive(&mut self, token: u64, completions: &mut Vec<Completion>) {
        let (number, now_ns) = ((token >> 32) as usize, self.clock.now());
        self.touch(number);
        self.clients[number].serve(token, &self.poller, now_ns / 1_000);
        self.clients[number].collect(now_ns, completions);
    }
}

fn failed(addresses: &[std::net::SocketAddr], reason: &str) -> TargetError {
    let addresses: Vec<String> = addresses.iter().map(ToString::to_string).collect();
    TargetError::Connect { address: addresses.join(","), reason: reason.to_owned() }
}

/// The poller's token for a socket: the client's number in the upper 32 bits, and the socket's index in the lower.
fn token_of(number: usize, slot: usize) -> u64 {
    (number as u64) << 32 | slot as u64
}

impl NativeClient {
    /// Performs the core's pending actions and sends its output.
    fn act(&mut self, number: usize, poller: &Poller, now_us: u64) {
        self.perform_actions(number, poller, now_us);
        while let Some(id) = self.core.next_writable() {
            self.send(id, number, poller, now_us);
            self.perform_actions(number, poller, now_us); // after a failed send the core dials another node
        }
    }

    fn perform_actions(&mut self, number: usize, poller: &Poller, now_us: u64) {
        while let Some(action) = self.core.poll_action() {
            match action {
                Action::Connect { connection: id, address } => {
                    let name = address.to_string();
                    let attempt = *self.attempts.entry(address).and_modify(|count| *count += 1).or_default();
                    let begun = in_turn(name, attempt).and_then(BufferedSocket::begin).and_then(|mut connection| {
                        if let Some(session) = self.tls.dialing(None)? {
                            connection.secure(session);
                        }
                        poller.add_connecting(&mut connection, token_of(number, id.place()))?;
                        Ok(connection)
                    });
                    match begun {
                        Ok(connection) => self.insert_socket(id, ShardSocket { id, connection, connecting: true }),
                        Err(_) => self.core.disconnected(id, now_us),
                    }
                }
                Action::Close { connection } => self.drop_socket(connection),
            }
        }
    }

    fn insert_socket(&mut self, id: ConnectionId, socket: ShardSocket) {
        if self.sockets.len() <= id.place() {
            self.sockets.resize_with(id.place() + 1, || None);
        }
        self.sockets[id.place()] = Some(socket);
    }

    fn drop_socket(&mut self, id: ConnectionId) {
        if let Some(slot) = self.sockets.get_mut(id.place()).filter(|slot| slot.as_ref().is_some_and(|s| s.id == id)) {
            *slot = None;
        }
    }

    fn send(&mut self, id: ConnectionId, number: usize, poller: &Poller, now_us: u64) {
        let Some(Some(socket)) = self.sockets.get_mut(id.place()) else { return };
        let Some(outgoing) = self.core.outgoing(id) else { return };
        match socket.connection.write(outgoing.pending(), poller, token_of(number, id.place())) {
            Ok(bytes) => outgoing.sent(bytes),
            Err(_) => self.lose(id, now_us),
        }
    }

    fn lose(&mut self, id: ConnectionId, now_us: u64) {
        self.drop_socket(id);
        self.core.disconnected(id, now_us);
    }

    /// Handles a ready socket: connected, readable or writable.
    fn serve(&mut self, token: u64, poller: &Poller, now_us: u64) {
        let (number, slot) = ((token >> 32) as usize, token as u32 as usize);
        let Some(Some(socket)) = self.sockets.get_mut(slot) else { return };
        let id = socket.id;
        if socket.connecting {
            let token = token_of(number, slot);
            let made = socket.connection.established();
            match made.and_then(|made| Ok(made && socket.connection.greeted(poller, token)?)) {
                Ok(true) => {
                    socket.connecting = false;
                    self.core.connected(id, now_us);
                    self.send(id, number, poller, now_us);
                }
                Ok(false) => {}
                Err(_) => self.lose(id, now_us),
            }
            return;
        }
        match socket.connection.fill() {
            Ok(true) => {
                let input = socket.connection.input();
                let bytes = input.len();
                self.core.receive(id, input, now_us);
                socket.connection.consume(bytes);
            }
            // The socket became writable, or the wake-up was spurious.
            Ok(false) => self.send(id, number, poller, now_us),
            Err(_) => self.lose(id, now_us),
        }
    }

    fn collect(&mut self, at_ns: u64, completions: &mut Vec<Completion>) {
        while let Some(completion) = self.core.next_completion() {
            if let Err(error) = &completion.result {
                self.error_texts.note(&error.to_string());
            }
            if let Entry::Occupied(mut scan) = self.scans.entry(completion.tag) {
                scan.get_mut().take(&completion.result);
                if scan.get().missing == 0 {
                    completions.push(Completion {
                        tag: completion.tag,
                        at_ns,
                        result: scan.remove().result(),
                        entry: None,
                    });
                }
                continue;
            }
            let result = judge(&completion.result);
            let entry = Some((completion.position.group, completion.position.index));
            completions.push(Completion { tag: completion.tag, at_ns, result, entry });
        }
    }
}

fn judge(result: &Result<Results<'_>, ClientError>) -> Result<Observation, ErrorKind> {
    match result {
        Ok(Results::One(OperationResultRef::Put { .. } | OperationResultRef::Compared { swapped: true, .. })) => {
            Ok(Observation::Written)
        }
        Ok(Results::One(OperationResultRef::Deleted { existed: false })) => Ok(Observation::Missing),
        Ok(Results::One(OperationResultRef::Deleted { existed: true })) => Ok(Observation::Deleted),
        Ok(Results::One(OperationResultRef::Value(value) | OperationResultRef::Compared { current: value, .. })) => {
            Ok(Observation::of_read(*value))
        }
        Ok(_) => Err(ErrorKind::Protocol),
        Err(error) => Err(kind_of(error)),
    }
}

fn kind_of(error: &ClientError) -> ErrorKind {
    match error {
        ClientError::DeadlineExceeded { .. } => ErrorKind::Timeout,
        ClientError::Overloaded { .. } => ErrorKind::Overloaded,
        ClientError::BadRequest { .. } => ErrorKind::BadRequest,
        ClientError::SessionExpired => ErrorKind::SessionExpired,
        ClientError::OutcomeUnknown => ErrorKind::OutcomeUnknown,
        ClientError::Refused { .. } | ClientError::DiskFull => ErrorKind::Unavailable,
        ClientError::Closed { .. } => ErrorKind::Disconnected,
    }
}

impl LoadTarget for RingraftTarget {
    fn submit(&mut self, operation: &Operation<'_>, tag: u64, now_ns: u64) -> Result<(), Busy> {
        let operation = match operation.kind {
            OperationKind::Put => OperationRef::Put { key: operation.key, value: operation.value },
            OperationKind::Get => OperationRef::Get { key: operation.key },
            OperationKind::Delete => OperationRef::Delete { key: operation.key },
        };
        self.submit_one(operation, tag, now_ns)
    }

    fn compare_and_set(&mut self, put: &Operation<'_>, expected: &[u8], tag: u64, now_ns: u64) -> Result<(), Busy> {
        let operation = OperationRef::CompareAndSet { key: put.key, expected: Some(expected), value: put.value };
        self.submit_one(operation, tag, now_ns)
    }

    fn scan(&mut self, get: &Operation<'_>, keys: u32, tag: u64, now_ns: u64) -> Result<(), Busy> {
        let core = &self.client_of(tag).core;
        let groups = core.groups().max(1);
        if core.in_flight() + groups as usize > IN_FLIGHT_MAX {
            return Err(Busy);
        }
        // As in a listing of the client library: keys are spread evenly, so a group is asked for its share and a margin.
        let limit = (keys / groups).saturating_add(8).saturating_mul(2).min(keys).min(RANGE_KEYS_MAX as u32);
        let mut scan = Scan::default();
        for group in 0..groups {
            let range =
                OperationRef::Range { group, start: get.key, end: KEYS_END.as_bytes(), limit, keys_only: false };
            match self.request(range, tag, now_ns) {
                Ok(()) => scan.missing += 1,
                Err(error) if scan.missing == 0 => return self.refuse(&error, tag, now_ns),
                Err(error) => scan.error = Some(kind_of(&error)),
            }
        }
        self.client_of(tag).scans.insert(tag, scan);
        Ok(())
    }

    fn poll(&mut self, timeout: Duration, completions: &mut Vec<Completion>) -> Result<(), TargetError> {
        let now_ns = self.clock.now();
        let now_us = now_ns / 1_000;
        if now_us >= self.due_us {
            self.due_us = now_us + TICK.as_micros() as u64;
            (0..self.clients.len()).for_each(|number| self.touch(number));
        }
        for number in self.touched.drain(..) {
            let client = &mut self.clients[number];
            client.is_touched = false;
            client.core.tick(now_us);
            client.act(number, &self.poller, now_us);
            client.collect(now_ns, completions);
            self.due_us = self.due_us.min(client.core.next_deadline_us().unwrap_or(u64::MAX));
        }
        completions.append(&mut self.refused);
        let timeout = if completions.is_empty() { timeout.min(TICK) } else { Duration::ZERO };
        let mut ready = std::mem::take(&mut self.ready);
        ready.clear();
        self.poller.wait(timeout, &mut ready)?;
        for &token in &ready {
            self.receive(token, completions);
        }
        self.ready = ready;
        Ok(())
    }

    fn take_error_texts(&mut self) -> ErrorTexts {
        let mut all = ErrorTexts::default();
        for client in &mut self.clients {
            all.merge(&std::mem::take(&mut client.error_texts));
        }
        all
    }

    fn facts(&self) -> TargetFacts {
        let open = self.clients.iter().flat_map(|client| &client.sockets).filter(|socket| socket.is_some()).count();
        let mut facts = TargetFacts { connections: open, ..TargetFacts::default() };
        if let Some(client) = self.clients.first() {
            facts.nodes = client.core.nodes().len();
            facts.groups = Some(client.core.groups());
            facts.settings.insert("shards".to_owned(), client.core.shards().to_string());
            facts.settings.insert("reads".to_owned(), self.consistency.name().to_owned());
            facts.settings.insert("sessions".to_owned(), format!("on, {} per group", self.clients.len()));
        }
        facts
    }
}
