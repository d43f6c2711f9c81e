//! Unary gRPC calls over a few HTTP/2 connections, which are replaced when they end.
//!
//! # The problem
//!
//! A healthy server ends connections too: nginx does after 1,000 calls. Its `GOAWAY` names the last call that it will
//! answer, and by then further calls are on their way. gRPC clients repeat those, so they are not errors of the system.
//!
//! # Invariants
//!
//! - A call is repeated only if it was not sent, or the server says that it has not processed it (RFC 9113, 8.7). Any
//!   other call fails with [`Code::Cancelled`] when its connection breaks.
//! - Calls wait while there is no connection, and are repeated without a limit. Callers must apply their own timeout.
//! - A request counts against the bound of its link for as long as its bytes exist. That may be longer than its call
//!   lasts: `h2` keeps the bytes of an abandoned call until the socket takes data again.

mod batched;
mod link;

use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;
use std::time::Duration;

use h2::client::{ResponseFuture, SendRequest};
use h2::{Reason, RecvStream};
use prost::Message;
use tokio::sync::{Notify, OwnedSemaphorePermit, RwLock};
use tonic::codegen::Bytes;
use tonic::codegen::http::header::{AUTHORIZATION, CONTENT_TYPE, TE};
use tonic::codegen::http::{HeaderName, HeaderValue, Method, Request, Response};
use tonic::{Code, Status};

pub(super) use self::link::Origin;
use self::link::{ANSWER_BYTES_MAX, Link};
use super::TargetError;
use super::access::{Access, Login};

/// The bytes of requests that all links together hold, unless that leaves each less than [`LINK_BYTES_MIN`].
const HELD_BYTES_MAX: usize = 128 << 20;
/// It exceeds the largest request, a compare-and-set with two values of 1 MiB.
const LINK_BYTES_MIN: usize = 4 << 20;
/// What a call counts beside its key and values, for its task, headers and stream.
const CALL_BYTES: usize = 1 << 10;
/// The pause before a refused call is repeated. It doubles with each refusal, up to the second bound.
const REFUSAL_PAUSE_MIN: Duration = Duration::from_millis(1);
const REFUSAL_PAUSE_MAX: Duration = Duration::from_millis(100);

/// How the error for an answer that exceeds the bound begins.
pub(super) const TOO_LONG: &str = "the answer is longer than";

const TOKEN: HeaderName = HeaderName::from_static("token");
const GRPC_STATUS: HeaderName = HeaderName::from_static("grpc-status");
const GRPC_MESSAGE: HeaderName = HeaderName::from_static("grpc-message");

/// The connections to a system; clones share them.
#[derive(Clone)]
pub struct Channel {
    shared: Arc<SharedLinks>,
    /// The link that calls use while it is connected.
    own: usize,
    /// The part of that link's bound that is set aside for one call.
    reserved: Option<Arc<OwnedSemaphorePermit>>,
}

// Each change of the shared state is one assignment, so a panic cannot leave it half done.
impl UnwindSafe for Channel {}
impl RefUnwindSafe for Channel {}

struct SharedLinks {
    links: Vec<Arc<Link>>,
    /// Wakes the calls that wait for any connection.
    connected: Arc<Notify>,
    login: Option<Login>,
    token: RwLock<Option<HeaderValue>>,
    authorization: Option<HeaderValue>,
}

/// The body of a request, which gives its part of the bound back when it is dropped.
struct HeldBody {
    bytes: Vec<u8>,
    _reserved: Option<Arc<OwnedSemaphorePermit>>,
}

impl AsRef<[u8]> for HeldBody {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Channel {
    /// Makes one link to each origin, and keeps them connected while the runtime runs. No call outlasts `timeout`.
    pub(super) async fn connect(origins: Vec<Origin>, access: &Access, timeout: Duration) -> Result<Self, TargetError> {
        let bytes_max = (HELD_BYTES_MAX / origins.len().max(1)).max(LINK_BYTES_MIN);
        let connected = Arc::new(Notify::new());

        let mut links = Vec::with_capacity(origins.len());
        for origin in origins {
            let address = origin.to_string();
            let link = Link::connect(origin, bytes_max, timeout, Arc::clone(&connected)).await;
            links.push(link.map_err(|error| TargetError::Connect { address, reason: access.explained(&error) })?);
        }

        let authorization = access.authorization.as_ref().and_then(|it| HeaderValue::from_bytes(it.exposed()).ok());
        let login = access.login.clone();
        let shared = SharedLinks { links, connected, login, token: RwLock::default(), authorization };
        Ok(Self { shared: Arc::new(shared), own: 0, reserved: None })
    }

    /// A channel for one call of `client`, whose key and values have `bytes`. `None` if its link holds too much.
    pub(super) fn reserve(&self, client: usize, bytes: usize) -> Option<Self> {
        let links = &self.shared.links;

        // Like a real client, it uses another connection while its own is broken.
        let usual = client % links.len();
        let own = self.numbers_from(usual).find(|number| links[*number].is_connected()).unwrap_or(usual);

        let reserved = links[own].reserve((CALL_BYTES + bytes).min(LINK_BYTES_MIN))?;
        Some(Self { shared: Arc::clone(&self.shared), own, reserved: Some(Arc::new(reserved)) })
    }

    /// The user of the calls, if there is one, and the place for the token that proves it.
    pub(super) fn login(&self) -> Option<(&Login, &RwLock<Option<HeaderValue>>)> {
        self.shared.login.as_ref().map(|login| (login, &self.shared.token))
    }

    /// Encodes a request after its gRPC prefix: a zero for "not compressed", and the length.
    #[allow(clippy::needless_pass_by_value, reason = "a call must not hold its request twice")]
    pub(super) fn body(&self, request: impl Message) -> Bytes {
        let length = request.encoded_len();
        let mut bytes = Vec::with_capacity(5 + length);
        bytes.push(0);
        bytes.extend((length as u32).to_be_bytes());
        request.encode(&mut bytes).expect("a vector grows");
        Bytes::from_owner(HeldBody { bytes, _reserved: self.reserved.clone() })
    }

    /// One call with one message each way ("gRPC over HTTP2", doc/PROTOCOL-HTTP2.md of grpc).
    pub(super) async fn call<A: Message + Default>(
        &self,
        path: &'static str,
        body: &Bytes,
        token: Option<&HeaderValue>,
    ) -> Result<A, Status> {
        let mut pause = REFUSAL_PAUSE_MIN;
        loop {
            let (link, sender) = self.connection().await;
            if let Some(response) =
                send(sender, head(link.origin(), path, token, self.shared.authorization.as_ref()), body)
            {
                match response.await {
                    Ok(response) => {
                        link.note_answer();
                        return decoded(&answer_of(response).await?);
                    }

                    // `h2` gives the server's GOAWAY only to the calls behind the last one that it names. The link has
                    // given that connection up, so the next attempt needs no pause.
                    Err(error) if error.is_remote() && error.is_go_away() => continue,
                    Err(error) if error.is_remote() && error.reason() == Some(Reason::REFUSED_STREAM) => {}
                    Err(error) => return Err(broken(&error)),
                }
            }

            // The box keeps the timer out of the tasks of all calls that need none.
            Box::pin(tokio::time::sleep(pause)).await;
            pause = (2 * pause).min(REFUSAL_PAUSE_MAX);
        }
    }

    /// The numbers of all links, round robin.
    fn numbers_from(&self, first: usize) -> impl Iterator<Item = usize> {
        (first..self.shared.links.len()).chain(0..first)
    }

    /// Waits until a link is connected. Another link must do too: a server that is going away may not come back.
    async fn connection(&self) -> (&Link, SendRequest<Bytes>) {
        loop {
            let connected = self.shared.connected.notified();
            for number in self.numbers_from(self.own) {
                let link = &self.shared.links[number];
                if let Some(sender) = link.sender() {
                    return (link, sender);
                }
            }
            connected.await;
        }
    }
}

/// A call without a token.
pub(super) async fn unary<A: Message + Default>(
    channel: Channel,
    path: &'static str,
    request: impl Message,
) -> Result<A, Status> {
    let body = channel.body(request);
    channel.call(path, &body, None).await
}

fn head(
    origin: &Origin,
    path: &'static str,
    token: Option<&HeaderValue>,
    authorization: Option<&HeaderValue>,
) -> Request<()> {
    let mut request = Request::new(());
    *request.method_mut() = Method::POST;
    *request.uri_mut() = origin.uri(path);

    let headers = request.headers_mut();
    headers.insert(CONTENT_TYPE, const { HeaderValue::from_static("application/grpc") });
    headers.insert(TE, const { HeaderValue::from_static("trailers") });
    if let Some(token) = token {
        headers.insert(TOKEN, token.clone());
    }
    if let Some(authorization) = authorization {
        headers.insert(AUTHORIZATION, authorization.clone());
    }
    request
}

/// Queues a request. `None` if the connection takes no further call, so that nothing was sent.
fn send(mut sender: SendRequest<Bytes>, head: Request<()>, body: &Bytes) -> Option<ResponseFuture> {
    let (response, mut stream) = sender.send_request(head, false).ok()?;

    // This fails only if the stream has ended, and then the response says why.
    _ = stream.send_data(body.clone(), true);
    Some(response)
}

fn broken(error: &h2::Error) -> Status {
    Status::cancelled(error.to_string())
}

/// Reads a response to its end. Returns its body, if its status is a success.
async fn answer_of(response: Response<RecvStream>) -> Result<Vec<u8>, Status> {
    let (head, mut stream) = response.into_parts();

    let mut answer = Vec::new();
    while let Some(data) = stream.data().await {
        let data = data.map_err(|error| broken(&error))?;
        if answer.len() + data.len() > ANSWER_BYTES_MAX {
            return Err(Status::out_of_range(format!("{TOO_LONG} {ANSWER_BYTES_MAX} bytes")));
        }
        answer.extend_from_slice(&data);
        stream.flow_control().release_capacity(data.len()).map_err(|error| broken(&error))?;
    }

    // A response without a body has its status in its head. `Status::from_header_map` would panic on damaged details.
    let trailers = stream.trailers().await.map_err(|error| broken(&error))?;
    let fields = trailers.as_ref().unwrap_or(&head.headers);
    let Some(code) = fields.get(GRPC_STATUS) else {
        return Err(Status::unknown(format!("the answer has no gRPC status; its HTTP status is {}", head.status)));
    };
    match Code::from_bytes(code.as_bytes()) {
        Code::Ok => Ok(answer),
        code => {
            let message = fields.get(GRPC_MESSAGE).map_or(&[][..], HeaderValue::as_bytes);
            Err(Status::new(code, percent_encoding::percent_decode(message).decode_utf8_lossy()))
        }
    }
}

/// The message in the body of an answer.
fn decoded<A: Message + Default>(bytes: &[u8]) -> Result<A, Status> {
    match bytes.split_first_chunk::<5>() {
        Some(([0, length @ ..], message)) if u32::from_be_bytes(*length) as usize == message.len() => {
            A::decode(message).map_err(|error| Status::internal(error.to_string()))
        }
        _ => Err(Status::internal("the answer is not one uncompressed message")),
    }
}

#[cfg(test)]
mod tests;
