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
//! The short way of HTTP/1.1 has one request at a time, and so takes no turns.
//!
//! Responses are opaque here. Streams are exempt: watches have their own limit.

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::task::{Context, Poll};

use axum::body::{Body, Bytes, HttpBody, to_bytes};
use axum::extract::{Request, State as Shared};
use axum::http::{HeaderMap, Method, StatusCode, Version, request};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http_body_util::BodyExt;
use hyper::body::{Frame, SizeHint};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};

use super::bodies::{Bodies, BodyShare, NoMemory};
use super::progress::{Progress, ProgressMark};
use crate::errors::{Code, Failure};
use crate::grpc::status;
use crate::request_head::{BATCH, is_grpc, is_read, is_stream};
use crate::settings::Settings;

/// Responses up to this size do not count against the budget.
const SHORT_BYTES: usize = 4 << 10;
/// Responses are written in pieces of this size. Each written piece shows that the client is still reading.
pub(crate) const PIECE_BYTES: usize = 64 << 10;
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
    pub(crate) progress: Progress,
}

impl ClientOutbox {
    pub(crate) fn new(settings: &Settings) -> Self {
        let space_max = units(settings.answers_bytes_max / CONNECTIONS_FULL);
        let [turns, space] = [(); 2].map(|()| Arc::new(Semaphore::new(space_max as usize)));
        let turn = AtomicU32::new(units(FIRST_BYTES).min(space_max));
        Self { turns, turn, space, space_max, progress: Progress::default() }
    }

    /// Whether unsent responses take all of the connection's space.
    pub(crate) fn is_full(&self) -> bool {
        self.space.available_permits() == 0
    }

    /// A turn for another read, if that needs no waiting.
    fn turn_now(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.turns).try_acquire_many_owned(self.turn.load(Ordering::Relaxed)).ok()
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
}

fn units(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(UNIT_BYTES)).unwrap_or(u32::MAX).max(1)
}

/// The permits for a response of up to `bytes`: from the connection's budget, and from the global budget.
#[derive(Debug)]
struct Space {
    bytes: usize,
    _permits: [OwnedSemaphorePermit; 2],
}

/// The future of a running request handler.
pub(crate) type Handling = Pin<Box<dyn Future<Output = Response> + Send>>;

/// A handler that has its response already.
pub(crate) fn answered(response: Response) -> Handling {
    Box::pin(std::future::ready(response))
}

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

    /// Counts a request of this connection among those in progress.
    pub(crate) fn admit(
        self: Arc<Self>,
        connection: Arc<ClientOutbox>,
        is_grpc: bool,
    ) -> Result<Admitted, Box<Response>> {
        let Ok(slot) = self.slots.clone().map(Semaphore::try_acquire_owned).transpose() else {
            let failure = Failure::new(Code::Overloaded, "this node has reached its limit of concurrent requests");
            return Err(Box::new(refusal(failure, is_grpc)));
        };
        Ok(Admitted { lane: self, connection, slot, share: None, turn: None, space: None, is_grpc, until: None })
    }

    fn units_of(&self, connection: &ClientOutbox, bytes: usize) -> u32 {
        units(bytes).min(connection.space_max).min(self.space_max)
    }

    /// Reserves budget for a response, if that is possible without waiting.
    fn space_now(&self, connection: &ClientOutbox, bytes: usize) -> Option<Box<Space>> {
        let units = self.units_of(connection, bytes);
        let own = Arc::clone(&connection.space).try_acquire_many_owned(units).ok()?;
        let shared = Arc::clone(&self.space).try_acquire_many_owned(units).ok()?;
        Some(Box::new(Space { bytes, _permits: [own, shared] }))
    }

    /// Waits for space.
    async fn space(&self, connection: &ClientOutbox, bytes: usize) -> Option<Box<Space>> {
        let units = self.units_of(connection, bytes);
        let own = Arc::clone(&connection.space).acquire_many_owned(units).await.ok()?;
        let shared = Arc::clone(&self.space).acquire_many_owned(units).await.ok()?;
        Some(Box::new(Space { bytes, _permits: [own, shared] }))
    }
}

/// A request that a lane has admitted, until its response is made.
pub(crate) struct Admitted {
    lane: Arc<Lane>,
    connection: Arc<ClientOutbox>,
    slot: Option<OwnedSemaphorePermit>,
    share: Option<Arc<BodyShare>>,
    /// Only a read takes a turn.
    turn: Option<OwnedSemaphorePermit>,
    /// Boxed, because most responses are short and need none.
    space: Option<Box<Space>>,
    is_grpc: bool,
    /// When its waits for a turn and for space end. It is set by the first of them.
    until: Option<Instant>,
}

impl Admitted {
    /// Counts the request's body while it is read.
    pub(crate) fn count_body(&mut self, request: &mut Request) {
        self.share = self.lane.bodies.count(request);
    }

    /// Counts a body that was read whole.
    pub(crate) fn count_arrived(&mut self, bytes: usize) -> Result<(), NoMemory> {
        self.share = self.lane.bodies.count_arrived(bytes)?;
        Ok(())
    }

    /// Lets other bodies have the memory of this one, once the request is answered.
    pub(crate) fn release_body(&mut self) {
        self.share = None;
    }

    /// Serves any request: `handle` answers it, and answers a read again if its response finds no space.
    pub(crate) async fn serve(mut self, mut request: Request, mut handle: impl FnMut(Request) -> Handling) -> Response {
        self.count_body(&mut request);
        if self.is_grpc && is_stream(request.uri().path()) {
            let response = handle(request).await;
            return self.checked(Ok(response));
        }

        let may_be_long = may_be_long(&request);
        if !may_be_long && !self.connection.is_full() {
            let mut response = handle(request).await;
            return self.respond_once(&mut response).await;
        }

        let answer = match saved(request, &self.lane.settings).await {
            Ok((request, mut again)) => {
                let mut first = Some(request);
                let attempt = |reported: Option<Box<Again>>| {
                    again = again.take().or(reported);
                    first.take().or_else(|| again.as_deref().map(Again::request)).map(&mut handle)
                };
                self.deliver(may_be_long, attempt).await
            }
            Err(failure) => Err(failure),
        };
        self.checked(answer)
    }

    /// Serves a read that needs nothing of its request any more. Each call of `read` begins it anew.
    pub(crate) fn serve_read(mut self, mut read: impl FnMut() -> Handling + Send + 'static) -> Handling {
        Box::pin(async move {
            let answer = self.deliver(true, |_| Some(read())).await;
            self.checked(answer)
        })
    }

    /// Serves a request that its handler has refused at once. The response counts until it is written, like any other.
    pub(crate) fn refuse(mut self, mut response: Response) -> Handling {
        Box::pin(async move { self.respond_once(&mut response).await })
    }

    /// Takes the response to a request that cannot be repeated, such as a write.
    pub(crate) async fn respond_once(&mut self, response: &mut Response) -> Response {
        let answer = whole(response.body_mut()).await.and_then(|body| {
            self.take_space_once(body.bytes.len(), response.status())?;
            Ok(self.hold(std::mem::take(response), body))
        });
        self.checked(answer)
    }

    /// Serves a request that may have to wait: for a turn if it `may_be_long`, or for space.
    ///
    /// `attempt` begins its handler, and gets what the last response has said on how to repeat it. It returns `None` if the
    /// request cannot be repeated.
    async fn deliver(
        &mut self,
        may_be_long: bool,
        mut attempt: impl FnMut(Option<Box<Again>>) -> Option<Handling>,
    ) -> Result<Response, Failure> {
        if may_be_long {
            self.wait_for_turn().await?;
        }
        self.wait_while_full().await?;

        let mut handling = attempt(None);
        loop {
            let mut response = InTurn { handling, turn: &mut self.turn }.await;
            let body = whole(response.body_mut()).await?;
            let bytes = body.bytes.len();
            if self.take_space(bytes) {
                return Ok(self.hold(response, body));
            }

            // Do not keep the response while waiting for space. Drop it, and repeat the request.
            handling = attempt(response.extensions_mut().remove());
            if handling.is_none() {
                return Err(dropped(response.status()));
            }
            drop((response, body));
            self.wait_for_space(bytes).await?;
        }
    }

    // Each wait below is boxed, so that the futures of the many requests that never wait stay small.

    /// Waits until the connection may start another read.
    pub(crate) async fn wait_for_turn(&mut self) -> Result<(), Failure> {
        self.turn = self.connection.turn_now();
        if self.turn.is_none() {
            self.turn = Box::pin(timeout_at(self.until(), self.connection.turn())).await.map_err(|_| full())?;
        }
        Ok(())
    }

    /// Waits while the connection has no space at all, because a response would have to wait anyway.
    pub(crate) async fn wait_while_full(&mut self) -> Result<(), Failure> {
        if self.connection.is_full() {
            drop(Box::pin(timeout_at(self.until(), self.connection.space.acquire())).await.map_err(|_| full())?);
        }
        Ok(())
    }

    /// Waits for the space that [`Self::take_space`] has not found, and keeps it for the next attempt.
    pub(crate) async fn wait_for_space(&mut self, bytes: usize) -> Result<(), Failure> {
        let waiting = Box::pin(timeout_at(self.until(), self.lane.space(&self.connection, bytes)));
        self.space = waiting.await.map_err(|_| full())?;
        Ok(())
    }

    /// Takes the space for a response of this length. Returns `false` if it would have to wait.
    pub(crate) fn take_space(&mut self, bytes: usize) -> bool {
        if self.turn.is_some() {
            self.connection.has_read(bytes);
        }
        if bytes <= self.space.as_ref().map_or(SHORT_BYTES, |space| space.bytes) {
            return true;
        }

        // The space of an earlier attempt is too small. It may be just what the larger space lacks.
        self.space = None;
        self.space = self.lane.space_now(&self.connection, bytes);
        self.space.is_some()
    }

    /// Like `take_space`, for a request that cannot be repeated. Its response has this `status`.
    pub(crate) fn take_space_once(&mut self, bytes: usize, status: StatusCode) -> Result<(), Failure> {
        if self.take_space(bytes) { Ok(()) } else { Err(dropped(status)) }
    }

    fn until(&mut self) -> Instant {
        *self.until.get_or_insert_with(|| Instant::now() + self.lane.settings.request_timeout)
    }

    /// The body of the response. It keeps the request's slot and its space until it is written.
    pub(crate) fn outgoing(&mut self, mut body: WholeBody) -> Outgoing {
        let hold = Hold::new(Arc::clone(&self.connection), self.slot.take(), self.space.take());
        if body.bytes.len() > PIECE_BYTES {
            return Outgoing { body, shared_hold: Some(Arc::new(hold)) };
        }

        // Most responses are one piece, which shares its hold with no other.
        body.bytes = Bytes::from_owner(OnlyPiece { bytes: body.bytes, _hold: hold });
        Outgoing { body, shared_hold: None }
    }

    /// Gives a response its body back.
    fn hold(&mut self, mut response: Response, body: WholeBody) -> Response {
        *response.body_mut() = Body::new(self.outgoing(body));

        // It has a copy of the request.
        response.extensions_mut().remove::<Box<Again>>();
        response
    }

    /// The response for this answer. A handler whose body was cut off for lack of memory has named another cause.
    fn checked(&self, answer: Result<Response, Failure>) -> Response {
        BodyShare::check(self.share.as_deref()).and(answer).unwrap_or_else(|failure| refusal(failure, self.is_grpc))
    }
}

fn refusal(failure: Failure, is_grpc: bool) -> Response {
    if is_grpc { status::of(failure).into_http() } else { failure.into_response() }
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

/// Prepares a request that may wait, and saves a copy if its head shows that it is read-only. A handler that only finds
/// this out later puts a boxed [`Again`] into its response's extensions.
async fn saved(request: Request, settings: &Settings) -> Result<(Request, Option<Box<Again>>), Failure> {
    let is_read = is_read(request.uri().path());
    let is_get = matches!(*request.method(), Method::GET | Method::HEAD);

    // HTTP/2 buffers an unread body in memory that no limit accounts for. So read the body before the request waits.
    if is_read || request.version() == Version::HTTP_2 && !request.body().is_end_stream() {
        let again = Box::new(with_whole_body(request, settings).await?);
        return Ok((again.request(), (is_read || is_get).then_some(again)));
    }

    let (head, body) = request.into_parts();
    let again = is_get.then(|| Box::new(Again { head: head.clone(), body: Bytes::new() }));
    Ok((Request::from_parts(head, body), again))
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
    match lane.admit(connection, is_grpc(request.headers())) {
        Ok(admitted) => admitted.serve(request, move |request| Box::pin(next.clone().run(request))).await,
        Err(refusal) => *refusal,
    }
}

/// The body of a response, in memory.
#[derive(Default)]
pub(crate) struct WholeBody {
    pub(crate) bytes: Bytes,
    pub(crate) trailers: Option<HeaderMap>,
}

/// Reads a response body to its end, and returns its bytes and trailers. A body that arrives in one frame, as responses
/// normally do, is not copied.
async fn whole(body: &mut Body) -> Result<WholeBody, Failure> {
    let mut whole = WholeBody::default();
    while let Some(frame) = body.frame().await {
        match frame.map_err(|error| Failure::new(Code::Internal, error.to_string()))?.into_data() {
            Ok(data) if whole.bytes.is_empty() => whole.bytes = data,
            Ok(data) => whole.bytes = [whole.bytes, data].concat().into(),
            Err(frame) => whole.trailers = frame.into_trailers().ok(),
        }
    }
    Ok(whole)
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
    mark: ProgressMark,
    _held: (Option<OwnedSemaphorePermit>, Option<Box<Space>>),
}

impl Hold {
    fn new(connection: Arc<ClientOutbox>, slot: Option<OwnedSemaphorePermit>, space: Option<Box<Space>>) -> Self {
        Self { mark: connection.progress.begin(), connection, _held: (slot, space) }
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        self.connection.progress.end(&self.mark);
    }
}

/// A short response, dropped once it is written.
struct OnlyPiece {
    bytes: Bytes,
    _hold: Hold,
}

impl AsRef<[u8]> for OnlyPiece {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// A piece of a long response, dropped once it is written.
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
            self.hold.connection.progress.advance(&self.hold.mark);
        }
    }
}

/// The body of an answer.
pub(crate) struct Outgoing {
    body: WholeBody,
    /// `None` if the bytes are an [`OnlyPiece`].
    shared_hold: Option<Arc<Hold>>,
}

impl HttpBody for Outgoing {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let length = self.body.bytes.len().min(PIECE_BYTES);
        if length == 0 {
            return Poll::Ready(self.body.trailers.take().map(|trailers| Ok(Frame::trailers(trailers))));
        }
        let bytes = self.body.bytes.split_to(length);
        let piece = match &self.shared_hold {
            Some(hold) => Bytes::from_owner(Piece { bytes, hold: Arc::clone(hold) }),
            None => bytes,
        };
        Poll::Ready(Some(Ok(Frame::data(piece))))
    }

    fn is_end_stream(&self) -> bool {
        self.body.bytes.is_empty() && self.body.trailers.is_none()
    }

    fn size_hint(&self) -> SizeHint {
        // gRPC responses have no content length.
        if self.body.trailers.is_some() {
            SizeHint::default()
        } else {
            SizeHint::with_exact(self.body.bytes.len() as u64)
        }
    }
}

#[cfg(test)]
mod tests;
