//! Targets that answer each connection's requests in order: one loop over a few pipelined connections.
//!
//! Invariant: answers arrive in request order, so the only state is a queue of tags per connection. A broken connection
//! fails its requests in flight and reconnects while the others continue.
//!
//! A [`Wire`] implements the protocol.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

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
}

struct Pipeline {
    address: SocketAddr,
    /// `None` while broken. During a reconnect, the pending connection.
    connection: Option<BufferedSocket>,
    /// The link broke and its requests have been failed. It accepts nothing until it has reconnected.
    mending: bool,
    /// Requests sent and not answered, oldest first.
    waiting: VecDeque<(u64, Awaited)>,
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
            let (waiting, next_at) = (VecDeque::with_capacity(1024), Instant::now());
            let connection = Some(connection);
            links.push(Pipeline { address, connection, mending: false, waiting, dirty: false, next_at });
        }
        let facts = TargetFacts { nodes: 1, connections, ..TargetFacts::default() };
        let (ready, dirty, broken) = (Vec::new(), Vec::new(), Vec::new());
        Ok(Self { wire, clock, poller, ready, links, dirty, broken, facts })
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

    /// Lets `encode` append a request to the link of this tag, if that has space.
    fn queue(
        &mut self,
        tag: u64,
        awaited: Awaited,
        encode: impl FnOnce(&W, &mut Vec<u8>) -> Result<(), Busy>,
    ) -> Result<(), Busy> {
        let number = (tag as u32) as usize % self.links.len();
        let link = &mut self.links[number];
        let is_made = !link.mending;
        let Some(connection) = link.connection.as_mut().filter(|connection| is_made && connection.has_room()) else {
            return Err(Busy);
        };
        encode(&self.wire, connection.output())?;
        link.waiting.push_back((tag, awaited));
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
            let Some(&(tag, awaited)) = link.waiting.front() else { return self.broken.push(number) };
            let parsed = match awaited {
                Awaited::Answer(kind) => self.wire.answer(kind, connection.input()),
                Awaited::Scan => self.wire.scan_answer(connection.input()),
            };
            let (result, consumed) = match parsed {
                Ok(None) => return,
                Ok(Some(parsed)) => parsed,
                Err(Malformed) => return self.broken.push(number),
            };
            connection.consume(consumed);
            link.waiting.pop_front();
            completions.push(Completion { tag, at_ns, result, entry: None });
        }
    }

    /// Handles an event of a pending connection, which has either connected or failed.
    fn receive_mending(&mut self, number: usize) {
        let link = &mut self.links[number];
        match link.connection.as_ref().map(BufferedSocket::established) {
            Some(Ok(true)) => {
                link.mending = false;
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
                let failed = link.waiting.drain(..);
                completions.extend(failed.map(|(tag, _)| Completion {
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

impl Pipeline {
    /// Sends what is queued, if the connection is in order.
    fn flush(&mut self, poller: &Poller, token: u64) -> std::io::Result<()> {
        self.connection.as_mut().filter(|_| !self.mending).map_or(Ok(()), |connection| connection.flush(poller, token))
    }

    /// Drops the connection and schedules another attempt.
    fn retry(&mut self) {
        self.connection = None;
        self.next_at = Instant::now() + RECONNECT_PAUSE;
    }
}

impl<W: Wire> LoadTarget for PipelinedTarget<W> {
    fn submit(&mut self, operation: &Operation<'_>, tag: u64, _now_ns: u64) -> Result<(), Busy> {
        self.queue(tag, Awaited::Answer(operation.kind), |wire, output| {
            match operation.kind {
                OperationKind::Put => wire.put(output, operation.key, operation.value),
                OperationKind::Get => wire.get(output, operation.key),
                OperationKind::Delete => wire.delete(output, operation.key),
            }
            Ok(())
        })
    }

    fn compare_and_set(&mut self, put: &Operation<'_>, expected: &[u8], tag: u64, _now_ns: u64) -> Result<(), Busy> {
        self.queue(tag, Awaited::Answer(OperationKind::Put), |wire, output| wire.compare_and_set(output, put, expected))
    }

    fn scan(&mut self, get: &Operation<'_>, keys: u32, tag: u64, _now_ns: u64) -> Result<(), Busy> {
        self.queue(tag, Awaited::Scan, |wire, output| wire.scan(output, get, keys))
    }

    fn poll(&mut self, timeout: Duration, completions: &mut Vec<Completion>) -> Result<(), TargetError> {
        for number in self.dirty.drain(..) {
            let link = &mut self.links[number];
            link.dirty = false;
            if link.flush(&self.poller, number as u64).is_err() {
                self.broken.push(number);
            }
        }
        if !self.broken.is_empty() {
            self.mend(completions);
        }
        let timeout = if completions.is_empty() { timeout } else { Duration::ZERO };
        let mut ready = std::mem::take(&mut self.ready);
        ready.clear();
        self.poller.wait(timeout, &mut ready)?;
        for &token in &ready {
            let number = token as usize;
            self.receive(number, completions);
            if self.links[number].flush(&self.poller, token).is_err() {
                self.broken.push(number);
            }
        }
        self.ready = ready;
        Ok(())
    }

    fn facts(&self) -> TargetFacts {
        self.facts.clone()
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::{TcpListener, TcpStream};

    use socket2::SockRef;

    use super::super::redis::RedisWire;
    use super::*;

    const PATIENCE: Duration = Duration::from_secs(60);

    /// Replies `+OK` to every read. Assumes one command in flight at a time.
    fn answer_all(listener: TcpListener) {
        std::thread::spawn(move || {
            for mut stream in listener.incoming().map_while(Result::ok) {
                std::thread::spawn(move || {
                    let mut bytes = [0; 4096];
                    while stream.read(&mut bytes).is_ok_and(|count| count > 0) && stream.write_all(b"+OK\r\n").is_ok() {
                    }
                });
            }
        });
    }

    /// Runs one put over the link; `None` if the link is busy.
    fn put(target: &mut PipelinedTarget<RedisWire>, link: u64) -> Option<Result<Observation, ErrorKind>> {
        let operation = Operation { kind: OperationKind::Put, key: b"key-000000000001", value: b"value" };
        target.submit(&operation, link, 0).ok()?;
        let (deadline, mut ends) = (Instant::now() + PATIENCE, Vec::new());
        while !ends.iter().any(|end: &Completion| end.tag == link) {
            assert!(Instant::now() < deadline, "no answer over link {link}");
            target.poll(Duration::from_millis(1), &mut ends).unwrap();
        }
        ends.iter().find(|end| end.tag == link).map(|end| end.result)
    }

    #[test]
    fn other_links_go_on_while_one_is_mended() {
        let [good, bad] = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let addresses = [&good, &bad].map(|listener| listener.local_addr().unwrap());
        let mut target = PipelinedTarget::open(RedisWire, &addresses, 2, MonotonicClock::start()).unwrap();
        answer_all(good);
        // The second server hangs up and stops accepting, so new connections to it stay pending.
        SockRef::from(&bad).listen(0).unwrap();
        drop(bad.accept().unwrap());
        let waiting: Vec<BufferedSocket> = (0..4).map(|_| BufferedSocket::begin(addresses[1]).unwrap()).collect();
        assert!(TcpStream::connect_timeout(&addresses[1], Duration::from_millis(50)).is_err(), "its queue is not full");
        let deadline = Instant::now() + PATIENCE;
        while !(target.links[1].mending && target.links[1].connection.is_some()) {
            assert!(Instant::now() < deadline, "it is not mended");
            assert_eq!(put(&mut target, 0), Some(Ok(Observation::Written)));
        }
        assert!(put(&mut target, 1).is_none());
        assert_eq!(put(&mut target, 0), Some(Ok(Observation::Written)));
        drop(waiting);
        answer_all(bad);
        let deadline = Instant::now() + PATIENCE;
        while put(&mut target, 1) != Some(Ok(Observation::Written)) {
            assert!(Instant::now() < deadline, "not connected again");
            target.poll(Duration::from_millis(1), &mut Vec::new()).unwrap();
        }
        assert!(target.broken.is_empty() && !target.links[1].mending);
    }
}
