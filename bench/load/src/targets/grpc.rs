//! gRPC targets: operations as unary calls, on a current-thread tokio runtime.
//!
//! The HTTP/2 connections are spread round robin over the endpoints, so followers forward calls as they would for
//! clients that know only one address. An [`Api`] defines the calls.
//! The runtime runs on the loop's thread, and only while the loop polls. Sub-millisecond timeouts use a timerfd,
//! because tokio's timer counts milliseconds.
//!
//! Invariant: calls are spawned from inside the runtime. It would pick up calls spawned from outside one at a time, and
//! each would cost a wake-up and a socket write.

use std::future::Future;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use rustix::time::{Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec};
use tokio::net::unix::pipe::Receiver;
use tokio::runtime::Runtime;
use tokio::sync::Notify;
use tonic::{Code, Status};

use super::access::Access;
use super::channel::{Channel, Origin};
use super::error_texts::ErrorTexts;
use super::{Busy, Completion, LoadTarget, Observation, TargetError, TargetFacts};
use crate::clock::{Clock, MonotonicClock};
use crate::targets::operation::{ErrorKind, Operation, OperationKind};

/// The runtime polls at most so many tasks before it looks at its sockets again, and returns to the loop.
const TASKS_PER_TURN: u32 = 256;
/// The least time that a system gets to describe itself.
const ASK_TIMEOUT: Duration = Duration::from_secs(10);

/// A message whose fields are all ignored.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Empty {}

/// The calls of one system.
pub trait Api: Copy + Send + 'static {
    /// Sets a key.
    fn put(
        self,
        channel: Channel,
        key: Vec<u8>,
        value: Vec<u8>,
    ) -> impl Future<Output = Result<Observation, CallError>> + Send;

    /// Reads a key.
    fn get(self, channel: Channel, key: Vec<u8>) -> impl Future<Output = Result<Observation, CallError>> + Send;

    /// Deletes a key.
    fn delete(self, channel: Channel, key: Vec<u8>) -> impl Future<Output = Result<Observation, CallError>> + Send;

    /// Does a [`LoadTarget::compare_and_set`]. By default it fails as a bad request.
    fn compare_and_set(
        self,
        _channel: Channel,
        _key: Vec<u8>,
        _expected: Vec<u8>,
        _value: Vec<u8>,
    ) -> impl Future<Output = Result<Observation, CallError>> + Send {
        async { Err(ErrorKind::BadRequest.into()) }
    }

    /// Does a [`LoadTarget::scan`]. By default it fails as a bad request.
    fn scan(
        self,
        _channel: Channel,
        _start: Vec<u8>,
        _keys: u32,
    ) -> impl Future<Output = Result<Observation, CallError>> + Send {
        async { Err(ErrorKind::BadRequest.into()) }
    }

    /// Queries the system for the facts shown in the report.
    fn ask(self, channel: Channel, facts: &mut TargetFacts) -> impl Future<Output = Result<(), Status>> + Send;
}

/// Completions that request tasks pass to the loop. Everything runs on one thread, so the lock is never contended.
struct TaskResults {
    completions: Mutex<Vec<Completion>>,
    error_texts: Mutex<ErrorTexts>,
    arrived: Notify,
    clock: MonotonicClock,
}

impl TaskResults {
    fn complete(&self, tag: u64, result: Result<Observation, CallError>) {
        if let Err(CallError { text: Some(text), .. }) = &result {
            self.error_texts.lock().unwrap_or_else(PoisonError::into_inner).note(text);
        }

        let result = result.map_err(|error| error.kind);
        let completion = Completion { tag, at_ns: self.clock.now(), result, entry: None };
        self.completions.lock().unwrap_or_else(PoisonError::into_inner).push(completion);
        self.arrived.notify_waiters();
    }

    fn take(&self, into: &mut Vec<Completion>) {
        into.append(&mut self.completions.lock().unwrap_or_else(PoisonError::into_inner));
    }
}

/// An operation that has not begun.
struct QueuedCall {
    kind: CallKind,
    channel: Channel,
    key: Vec<u8>,
    value: Vec<u8>,
    tag: u64,
}

enum CallKind {
    Plain(OperationKind),
    CompareAndSet { expected: Vec<u8> },
    Scan { keys: u32 },
}

/// A cluster under load.
pub struct GrpcTarget<A> {
    api: A,
    runtime: Runtime,
    channel: Channel,
    shared: Arc<TaskResults>,
    /// Calls that begin with the next poll.
    queued: Vec<QueuedCall>,
    /// Longest time of a call.
    timeout: Duration,
    /// A timerfd, wrapped as a pipe: that is tokio's only safe API for awaiting and reading such a descriptor.
    timer: Receiver,
    facts: TargetFacts,
}

impl<A: Api> GrpcTarget<A> {
    /// Makes `connections` connections to the endpoints (`HOST:PORT` or a URL), round robin. A call ends after `timeout`.
    pub fn connect(
        api: A,
        endpoints: &[String],
        connections: usize,
        timeout: Duration,
        clock: MonotonicClock,
    ) -> Result<Self, TargetError> {
        Self::connect_with(api, endpoints, &Access::default(), connections, timeout, clock)
    }

    /// Like [`connect`](Self::connect), for a system that may demand a login or TLS.
    pub(crate) fn connect_with(
        api: A,
        endpoints: &[String],
        access: &Access,
        connections: usize,
        timeout: Duration,
        clock: MonotonicClock,
    ) -> Result<Self, TargetError> {
        let mut origins = Vec::with_capacity(connections);
        for address in endpoints.iter().cycle().take(connections) {
            let origin = Origin::parse(address, access.tls.clone());
            origins.push(origin.map_err(|reason| TargetError::Address { address: address.clone(), reason })?);
        }

        let runtime =
            tokio::runtime::Builder::new_current_thread().event_interval(TASKS_PER_TURN).enable_all().build()?;
        let ask_timeout = timeout.max(ASK_TIMEOUT);
        let channel = runtime.block_on(Channel::connect(origins, access, ask_timeout))?;

        let mut facts = TargetFacts { connections, ..TargetFacts::default() };
        if access.tls.is_some() {
            facts.settings.insert("tls".to_owned(), "on".to_owned());
        }
        let asked = runtime.block_on(async {
            let asked = tokio::time::timeout(ask_timeout, api.ask(channel.clone(), &mut facts)).await;
            asked.unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer in time")))
        });
        if let Err(status) = asked {
            return Err(TargetError::Handshake { address: endpoints[0].clone(), reason: explained(&status, access) });
        }

        let shared = Arc::new(TaskResults {
            completions: Mutex::default(),
            error_texts: Mutex::default(),
            arrived: Notify::new(),
            clock,
        });
        let flags = TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC;
        let timer = rustix::time::timerfd_create(TimerfdClockId::Monotonic, flags).map_err(std::io::Error::from)?;
        let timer = {
            let _entered = runtime.enter();
            Receiver::from_owned_fd_unchecked(timer)?
        };
        Ok(Self { api, runtime, channel, shared, queued: Vec::new(), timeout, timer, facts })
    }

    fn queue(&mut self, kind: CallKind, operation: &Operation<'_>, tag: u64) -> Result<(), Busy> {
        let expected_bytes = if let CallKind::CompareAndSet { expected } = &kind { expected.len() } else { 0 };
        let bytes = operation.key.len() + operation.value.len() + expected_bytes;
        let channel = self.channel.reserve(tag as u32 as usize, bytes).ok_or(Busy)?;

        let (key, value) = (operation.key.to_vec(), operation.value.to_vec());
        self.queued.push(QueuedCall { kind, channel, key, value, tag });
        Ok(())
    }

    /// Spawns the queued calls from inside the runtime. Returns the emptied list for reuse.
    fn begin(&self, mut queued: Vec<QueuedCall>) -> Vec<QueuedCall> {
        for QueuedCall { kind, channel, key, value, tag } in queued.drain(..) {
            match kind {
                CallKind::Plain(OperationKind::Put) => self.spawn(tag, self.api.put(channel, key, value)),
                CallKind::Plain(OperationKind::Get) => self.spawn(tag, self.api.get(channel, key)),
                CallKind::Plain(OperationKind::Delete) => self.spawn(tag, self.api.delete(channel, key)),
                CallKind::CompareAndSet { expected } => {
                    self.spawn(tag, self.api.compare_and_set(channel, key, expected, value));
                }
                CallKind::Scan { keys } => self.spawn(tag, self.api.scan(channel, key, keys)),
            }
        }
        queued
    }

    /// Runs a call with a timeout, so that unanswered calls do not accumulate. Each kind of call has its own kind of
    /// task, so a large one does not make the others larger.
    fn spawn(&self, tag: u64, call: impl Future<Output = Result<Observation, CallError>> + Send + 'static) {
        let shared = Arc::clone(&self.shared);
        let call = tokio::time::timeout(self.timeout, call);
        tokio::spawn(async move { shared.complete(tag, call.await.unwrap_or(Err(ErrorKind::Timeout.into()))) });
    }
}

/// Says why the first calls to a system have failed.
pub(super) fn explained(status: &Status, access: &Access) -> String {
    let is_rival = access.names.is_some();
    match status.code() {
        Code::Unauthenticated if is_rival && access.login.is_some() => access.wrong_login(),
        Code::Unauthenticated if is_rival => access.missing_login(),
        code @ (Code::Cancelled | Code::DeadlineExceeded) => {
            format!("{code}: {}{}", status.message(), access.advice_on_silence())
        }
        code => format!("{code}: {}", status.message()),
    }
}

/// Why a call has failed.
#[derive(Debug)]
pub struct CallError {
    kind: ErrorKind,
    /// What the server or the connection has said.
    text: Option<String>,
}

impl From<ErrorKind> for CallError {
    fn from(kind: ErrorKind) -> Self {
        Self { kind, text: None }
    }
}

impl From<Status> for CallError {
    fn from(status: Status) -> Self {
        let kind = match status.code() {
            Code::ResourceExhausted => ErrorKind::Overloaded,
            Code::Unavailable | Code::Aborted => ErrorKind::Unavailable,
            Code::DeadlineExceeded | Code::Unknown | Code::Internal => ErrorKind::OutcomeUnknown,
            Code::InvalidArgument => ErrorKind::BadRequest,
            Code::Cancelled => ErrorKind::Disconnected,
            _ => ErrorKind::ServerError,
        };
        Self { kind, text: Some(format!("{:?}: {}", status.code(), status.message())) }
    }
}

/// Waits until the timer fires. It need not be read: to arm it resets its count, and each expiry is a new event.
async fn expire(timer: &Receiver) {
    _ = timer.readable().await; // an error also ends the wait
}

fn arm(timer: &Receiver, timeout: Duration) -> std::io::Result<()> {
    let once = Itimerspec {
        it_interval: Timespec { tv_sec: 0, tv_nsec: 0 },
        it_value: Timespec {
            tv_sec: timeout.as_secs() as i64,
            // Zero would disarm it.
            tv_nsec: i64::from(timeout.subsec_nanos().max(1)),
        },
    };
    // Forget an earlier expiry.
    _ = timer.try_io(|| Err::<(), _>(std::io::ErrorKind::WouldBlock.into()));
    rustix::time::timerfd_settime(timer, TimerfdTimerFlags::empty(), &once)?;
    Ok(())
}

impl<A: Api> LoadTarget for GrpcTarget<A> {
    fn submit(&mut self, operation: &Operation<'_>, tag: u64, _now_ns: u64) -> Result<(), Busy> {
        self.queue(CallKind::Plain(operation.kind), operation, tag)
    }

    fn compare_and_set(&mut self, put: &Operation<'_>, expected: &[u8], tag: u64, _now_ns: u64) -> Result<(), Busy> {
        self.queue(CallKind::CompareAndSet { expected: expected.to_vec() }, put, tag)
    }

    fn scan(&mut self, get: &Operation<'_>, keys: u32, tag: u64, _now_ns: u64) -> Result<(), Busy> {
        self.queue(CallKind::Scan { keys }, get, tag)
    }

    fn poll(&mut self, timeout: Duration, completions: &mut Vec<Completion>) -> Result<(), TargetError> {
        if !timeout.is_zero() {
            arm(&self.timer, timeout)?;
        }
        let queued = std::mem::take(&mut self.queued);
        let (shared, timer) = (&self.shared, &self.timer);
        self.queued = self.runtime.block_on(async {
            let queued = self.begin(queued);
            if timeout.is_zero() {
                tokio::task::yield_now().await;
            } else {
                tokio::select! {
                    () = shared.arrived.notified() => {}
                    () = expire(timer) => {}
                }
            }
            queued
        });
        self.shared.take(completions);
        Ok(())
    }

    fn take_error_texts(&mut self) -> ErrorTexts {
        std::mem::take(&mut self.shared.error_texts.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn facts(&self) -> TargetFacts {
        self.facts.clone()
    }
}
