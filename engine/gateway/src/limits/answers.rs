//! Back-pressure for responses: limits how many bytes may wait for clients, and for how long.
//!
//! ```text
//!   request ─▶ one of requests_max ─▶ a turn of its connection ─▶ routes ─▶ answer ─▶ space for its bytes ─▶ pieces ─▶ socket
//!                     │                    └───────── until there is space ──────────────────┘                       │
//!                     └────────────────────── permit and space are held until the last piece is written ─────────────┘
//! ```
//! "Space" is the byte budget for unsent responses. Invariants:
//! - Client responses use at most `answers_bytes_max` in total, and an eighth of that per connection. Operators have an
//!   additional eighth.
//! - Short responses need no space; the number of requests bounds them.
//! - A response without space is dropped at once. If it was a read, it is repeated when there is space.
//! - A connection that makes no progress on a response for `write_timeout` is closed.
//!
//! All connections share one cluster client, so one connection's reads delay the others. A connection may therefore
//! have only as many reads in flight or waiting for space as would fit its space, assuming each is as large as its last
//! one. Further reads wait for a turn. A read whose client has left keeps its turn until the cluster replies.
//!
//! Responses are opaque here. Streams are exempt: watches have their own limit.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::future::pending;
use std::pin::Pin;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody, to_bytes};
use axum::extract::{Request, State as Shared};
use axum::http::{HeaderMap, Method, StatusCode, Version, request};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http_body_util::BodyExt;
use hyper::body::{Frame, SizeHint};
use tokio::runtime::Handle;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::bodies::{Bodies, BodyShare};
use crate::errors::{Code, Failure};
use crate::grpc::status;
use crate::request_head::{BATCH, is_grpc, is_read, is_stream};
use crate::settings::Settings;

/// Responses up to this size do not count against the budget.
const SHORT_BYTES: usize = 4 << 10;
/// Responses are written in pieces of this size. Each written piece shows that the client is still reading.
const PIECE_BYTES: usize = 64 << 10;
/// The number of connections that it takes to use up the global budget.
const CONNECTIONS_FULL: usize = 8;
/// Assumed size of a connection's first read. It may be large, and others may arrive with it.
const FIRST_BYTES: usize = 1 << 20;
/// Minimum assumed size of a read.
const READ_BYTES_MIN: usize = 128 << 10;
/// Space is counted in KiB.
const UNIT_BYTES: usize = 1 << 10;

/// The response budget and the unsent responses of one connection.
#[derive(Debug)]
pub(crate) struct ClientOutbox {
    /// A budget as large as `space`, for reads that have no response yet.
    turns: Arc<Semaphore>,
    /// The units of `turns` that the next read takes.
    turn: AtomicU32,
    space: Arc<Semaphore>,
    space_max: u32,
    leaving: Mutex<Leaving>,
    begun: Notify,
}

/// The time of the last progress on each unsent response.
#[derive(Debug, Default)]
struct Leaving {
    next: u64,
    taken_at: BTreeMap<u64, Instant>,
    /// The stall check has a timer running.
    is_watched: bool,
}

impl ClientOutbox {
    pub(crate) fn new(settings: &Settings) -> Self {
        let space_max = units(settings.answers_bytes_max / CONNECTIONS_FULL);
        let [turns, space] = [(); 2].map(|()| Arc::new(Semaphore::new(space_max as usize)));
        let turn = AtomicU32::new(units(FIRST_BYTES).min(space_max));
        Self { turns, turn, space, space_max, leaving: Mutex::default(), begun: Notify::new() }
    }

    /// Waits until the connection may start another read.
    async fn turn(&self) -> Option<OwnedSemaphorePermit> {
        let units = self.turn.load(Ordering::Relaxed);
        Arc::clone(&self.turns).acquire_many_owned(units).await.ok()
    }

    /// Uses the size of a read's response as the estimate for the next read.
    fn has_read(&self, bytes: usize) {
        self.turn.store(units(bytes.max(READ_BYTES_MIN)).min(self.space_max), Ordering::Relaxed);
    }

    fn leaving(&self) -> MutexGuard<'_, Leaving> {
        self.leaving.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns once a response has made no progress for `timeout`.
    pub(crate) async fn is_stalled(&self, timeout: Duration) {
        loop {
            let oldest = {
                let mut leaving = self.leaving();
                let oldest = leaving.taken_at.values().min().copied();
                leaving.is_watched = oldest.is_some();
                oldest
            };
            match oldest.map(|taken_at| taken_at.checked_add(timeout)) {
                Some(Some(until)) if until <= Instant::now() => return,
                Some(Some(until)) => sleep_until(until).await,
                Some(None) => pending().await,
                None => {
                    // Sleep after the notification. Most responses have been sent by the time this runs, and without
                    // the sleep each new response would wake this task again.
                    self.begun.notified().await;
                    sleep(timeout).await;
                }
            }
        }
    }
}

fn units(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(UNIT_BYTES)).unwrap_or(u32::MAX).max(1)
}

/// A response's permits from the connection's budget and from the global budget.
type Space = Option<(OwnedSemaphorePermit, OwnedSemaphorePermit)>;

/// The future of a running request handler.
pub(crate) type Handling = Pin<Box<dyn Future<Output = Response> + Send>>;

/// The limits for one class of requests.
#[derive(Clone, Debug)]
pub(crate) struct Lane {
    /// Limits concurrent requests; `None` means unlimited.
    slots: Option<Arc<Semaphore>>,
    space: Arc<Semaphore>,
    space_max: u32,
    bodies: Arc<Bodies>,
    settings: Arc<Settings>,
}

impl Lane {
    /// The lane for clients: at most `requests_max` concurrent requests each for HTTP and gRPC.
    pub(crate) fn of_clients(settings: &Settings) -> Arc<Self> {
        Self::new(settings, settings.answers_bytes_max).beside()
    }

    /// The lane for operators: unlimited concurrency, and never blocked by clients.
    pub(crate) fn of_operators(settings: &Settings) -> Arc<Self> {
        Arc::new(Self::new(settings, settings.answers_bytes_max / CONNECTIONS_FULL))
    }

    fn new(settings: &Settings, bytes_max: usize) -> Self {
        let space_max = units(bytes_max);
        let space = Arc::new(Semaphore::new(space_max as usize));
        Self { slots: None, space, space_max, bodies: Bodies::new(settings), settings: Arc::new(settings.clone()) }
    }

    /// A lane that shares this byte budget but has its own concurrency limit.
    pub(crate) fn beside(&self) -> Arc<Self> {
        Arc::new(Self { slots: Some(Arc::new(Semaphore::new(self.settings.requests_max))), ..self.clone() })
    }

    /// Lets `handle` answer a request, within the limits.
    pub(crate) async fn serve(
        self: Arc<Self>,
        connection: Arc<ClientOutbox>,
        mut request: Request,
        mut handle: impl FnMut(Request) -> Handling,
    ) -> Response {
        let is_grpc = is_grpc(request.headers());
        let share = self.bodies.count(&mut request);
        let answer = match self.slots.clone().map(Semaphore::try_acquire_owned).transpose() {
            Err(_) => Err(Failure::new(Code::Overloaded, "this node has reached its limit of concurrent requests")),
            Ok(_slot) if is_grpc && is_stream(request.uri().path()) => Ok(handle(request).await),
            // Boxed, so that the future of a plain write stays small.
            Ok(slot) if may_be_long(&request) || connection.space.available_permits() == 0 => {
                Box::pin(deliver(&self, connection, request, handle, slot)).await
            }
            Ok(slot) => {
                let mut response = handle(request).await;
                whole(response.body_mut()).await.and_then(|(bytes, trailers)| {
                    let space = self.space_now(&connection, bytes.len()).ok_or_else(|| dropped(response.status()))?;
                    *response.body_mut() =
                        Body::new(Outgoing { bytes, trailers, hold: Hold::new(connection, slot, space) });
                    Ok(response)
                })
            }
        };
        match BodyShare::check(share.as_deref()).and(answer) {
            Ok(response) => response,
            Err(failure) if is_grpc => status::of(failure).into_http(),
            Err(failure) => failure.into_response(),
        }
    }

    fn units_of(&self, connection: &ClientOutbox, bytes: usize) -> u32 {
        units(bytes).min(connection.space_max).min(self.space_max)
    }

    /// Reserves budget for a response, if that is possible without waiting.
    fn space_now(&self, connection: &ClientOutbox, bytes: usize) -> Option<Space> {
        if bytes <= SHORT_BYTES {
            return Some(None);
        }
        let units = self.units_of(connection, bytes);
        let own = Arc::clone(&connection.space).try_acquire_many_owned(units).ok()?;
        Some(Some((own, Arc::clone(&self.space).try_acquire_many_owned(units).ok()?)))
    }

    /// Waits for space.
    async fn space(&self, connection: &ClientOutbox, bytes: usize) -> Space {
        let units = self.units_of(connection, bytes);
        let own = Arc::clone(&connection.space).acquire_many_owned(units).await.ok()?;
        Some((own, Arc::clone(&self.space).acquire_many_owned(units).await.ok()?))
    }
}

/// A saved read-only request that can be repeated.
#[derive(Clone, Debug)]
pub(crate) struct Again {
    pub(crate) head: request::Parts,
    pub(crate) body: Bytes,
}

impl Again {
    fn request(&self) -> Request {
        Request::from_parts(self.head.clone(), Body::from(self.body.clone()))
    }
}

/// Saves a copy of the request if its head shows that it is read-only. A handler that only finds this out later puts an
/// [`Again`] into its response's extensions.
async fn repeatable(request: Request, settings: &Settings) -> Result<(Request, Option<Again>), Failure> {
    if matches!(*request.method(), Method::GET | Method::HEAD) {
        let (head, body) = request.into_parts();
        let again = Again { head: head.clone(), body: Bytes::new() };
        return Ok((Request::from_parts(head, body), Some(again)));
    }
    if !is_read(request.uri().path()) {
        return Ok((request, None));
    }
    let again = with_whole_body(request, settings).await?;
    Ok((again.request(), Some(again)))
}

async fn with_whole_body(request: Request, settings: &Settings) -> Result<Again, Failure> {
    let (head, body) = request.into_parts();
    let message = || format!("the message is longer than {} bytes, or is incomplete", settings.body_bytes_max);
    let read = timeout_at(Instant::now() + settings.body_timeout, to_bytes(body, settings.body_bytes_max)).await;
    let late = |_| Failure::new(Code::RequestTimeout, "the message did not arrive in time");
    let body = read.map_err(late)?.map_err(|_| Failure::new(Code::TooLarge, message()))?;
    Ok(Again { head, body })
}

/// Middleware that applies a lane's limits to requests and responses.
pub(crate) async fn bounded(Shared(lane): Shared<Arc<Lane>>, request: Request, next: Next) -> Response {
    let connection = request.extensions().get::<Arc<ClientOutbox>>().cloned();
    let connection = connection.unwrap_or_else(|| Arc::new(ClientOutbox::new(&lane.settings)));
    lane.serve(connection, request, move |request| Box::pin(next.clone().run(request))).await
}

/// Serves a request that may have to wait: for a turn, or for space.
async fn deliver(
    lane: &Lane,
    connection: Arc<ClientOutbox>,
    request: Request,
    mut handle: impl FnMut(Request) -> Handling,
    slot: Option<OwnedSemaphorePermit>,
) -> Result<Response, Failure> {
    let settings = &lane.settings;
    let until = Instant::now() + settings.request_timeout;
    let (mut request, mut again) = repeatable(request, settings).await?;
    // HTTP/2 buffers an unread body in memory that no limit accounts for. So read the body before the request waits.
    if request.version() == Version::HTTP_2 && !request.body().is_end_stream() && !is_read(request.uri().path()) {
        request = Box::pin(with_whole_body(request, settings)).await?.request();
    }
    let mut turn =
        if may_be_long(&request) { timeout_at(until, connection.turn()).await.map_err(|_| full())? } else { None };
    if connection.space.available_permits() == 0 {
        // Wait for budget first: the response would have to wait anyway.
        drop(timeout_at(until, connection.space.acquire()).await.map_err(|_| full())?);
    }
    let (mut space, mut covered) = (None, SHORT_BYTES);
    loop {
        let (mut head, mut body) = InTurn { handling: Some(handle(request)), turn: &mut turn }.await.into_parts();
        let reported = head.extensions.remove::<Again>();
        again = again.or(reported);
        let (bytes, trailers) = whole(&mut body).await?;
        if turn.is_some() {
            connection.has_read(bytes.len());
        }
        if bytes.len() > covered {
            drop(space.take());
            space = match lane.space_now(&connection, bytes.len()) {
                Some(space) => space,
                None => {
                    // Do not hold the response while waiting for budget. Drop it and repeat the request.
                    covered = bytes.len();
                    drop(bytes);
                    let Some(again) = &again else {
                        return Err(dropped(head.status));
                    };
                    space = timeout_at(until, lane.space(&connection, covered)).await.map_err(|_| full())?;
                    request = again.request();
                    continue;
                }
            };
        }
        let hold = Hold::new(connection, slot, space);
        return Ok(Response::from_parts(head, Body::new(Outgoing { bytes, trailers, hold })));
    }
}

/// Reads a response body to its end, and returns its bytes and trailers. A body that arrives in one frame, as responses
/// normally do, is not copied.
async fn whole(body: &mut Body) -> Result<(Bytes, Option<HeaderMap>), Failure> {
    let (mut bytes, mut trailers) = (Bytes::new(), None);
    while let Some(frame) = body.frame().await {
        match frame.map_err(|error| Failure::new(Code::Internal, error.to_string()))?.into_data() {
            Ok(data) if bytes.is_empty() => bytes = data,
            Ok(data) => bytes = [bytes, data].concat().into(),
            Err(frame) => trailers = frame.into_trailers().ok(),
        }
    }
    Ok((bytes, trailers))
}

/// Whether the response may be large. Responses to key writes are short.
fn may_be_long(request: &Request) -> bool {
    let path = request.uri().path();
    matches!(*request.method(), Method::GET | Method::HEAD) || is_read(path) || path == BATCH
}

/// Awaits a handler. If the request holds a turn and its client disconnects, the handler continues in a separate task,
/// and keeps the turn until it finishes.
struct InTurn<'a> {
    /// `None` once the handler has returned its response.
    handling: Option<Handling>,
    turn: &'a mut Option<OwnedSemaphorePermit>,
}

impl Future for InTurn<'_> {
    type Output = Response;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Response> {
        let mut handling = self.handling.take().expect("a future is not polled after its end");
        let polled = handling.as_mut().poll(context);
        self.handling = polled.is_pending().then_some(handling);
        polled
    }
}

impl Drop for InTurn<'_> {
    fn drop(&mut self) {
        if let Some(handling) = self.handling.take()
            && let Some(turn) = self.turn.take()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(async move {
                handling.await;
                drop(turn);
            });
        }
    }
}

fn full() -> Failure {
    Failure::new(Code::Overloaded, "too many responses are waiting to be read: read yours, and try again")
}

/// The error for a write whose response was dropped for lack of budget. The write is not repeated.
fn dropped(status: StatusCode) -> Failure {
    if status.is_client_error() {
        return full();
    }
    let message = "the request may have taken effect: its response was dropped, because too many are unread";
    Failure::new(Code::OutcomeUnknown, message)
}

/// The permits that a response holds until it is written or abandoned.
#[derive(Debug)]
struct Hold {
    connection: Arc<ClientOutbox>,
    number: u64,
    _held: (Option<OwnedSemaphorePermit>, Space),
}

impl Hold {
    fn new(connection: Arc<ClientOutbox>, slot: Option<OwnedSemaphorePermit>, space: Space) -> Arc<Self> {
        let number = {
            let mut leaving = connection.leaving();
            leaving.next += 1;
            let number = leaving.next;
            leaving.taken_at.insert(number, Instant::now());
            if !std::mem::replace(&mut leaving.is_watched, true) {
                connection.begun.notify_one();
            }
            number
        };
        Arc::new(Self { connection, number, _held: (slot, space) })
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        self.connection.leaving().taken_at.remove(&self.number);
    }
}

/// A piece of a response, dropped once it is written.
struct Piece {
    bytes: Bytes,
    hold: Arc<Hold>,
}

impl AsRef<[u8]> for Piece {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Piece {
    fn drop(&mut self) {
        // Record the progress, unless this was the last piece: dropping the `Hold` then removes the record anyway.
        if Arc::strong_count(&self.hold) > 1 {
            self.hold.connection.leaving().taken_at.insert(self.hold.number, Instant::now());
        }
    }
}

/// The body of an answer.
struct Outgoing {
    bytes: Bytes,
    trailers: Option<HeaderMap>,
    hold: Arc<Hold>,
}

impl HttpBody for Outgoing {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let length = self.bytes.len().min(PIECE_BYTES);
        if length == 0 {
            return Poll::Ready(self.trailers.take().map(|trailers| Ok(Frame::trailers(trailers))));
        }
        let piece = Piece { bytes: self.bytes.split_to(length), hold: Arc::clone(&self.hold) };
        Poll::Ready(Some(Ok(Frame::data(Bytes::from_owner(piece)))))
    }

    fn is_end_stream(&self) -> bool {
        self.bytes.is_empty() && self.trailers.is_none()
    }

    fn size_hint(&self) -> SizeHint {
        // gRPC responses have no content length.
        if self.trailers.is_some() { SizeHint::default() } else { SizeHint::with_exact(self.bytes.len() as u64) }
    }
}

#[cfg(test)]
mod tests;
