//! Passes the calls of `KVService` to their handlers, without the router.
//!
//! A `Put` or `Get` whose message arrives with its head, in one frame, is a [`WholeCall`]. It also skips tonic's streams and
//! buffers.
//!
//! Invariant: any other input goes to tonic with all of its bytes, so the errors for malformed calls are tonic's.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Response, StatusCode};
use axum::response::IntoResponse;
use futures_lite::future::poll_once;
use prost::Message;
use tonic::metadata::{GRPC_CONTENT_TYPE, MetadataMap};
use tonic::{Code, Status};
use tower::Service;

use super::call::CallContext;
use super::kv::{self, KvApi};
use super::proto::kv::kv_service_server::KvServiceServer;
use super::proto::kv::{GetRequest, PutRequest};
use super::{ANSWER_BYTES_MAX, status};
use crate::auth::callers::RequestSource;
use crate::errors::Failure;
use crate::limits::answers::{Admitted, Handling, Outgoing, WholeBody};
use crate::limits::bodies::arrived;
use crate::observed::ObservedRequest;
use crate::state::GatewayState;

/// The start of the path of each call.
pub(crate) const PREFIX: &str = "/kv.v1.KVService/";
/// The route pattern that matches every path under `PREFIX`.
pub(crate) const ROUTE: &str = "/kv.v1.KVService/{*method}";

/// The bytes before a message: whether it is compressed, and its length.
const MESSAGE_HEAD_BYTES: usize = 5;
/// The longest frame that a client may send: the default of HTTP/2.
const FRAME_BYTES_MAX: usize = 16 << 10;
const ENCODING: HeaderName = HeaderName::from_static("grpc-encoding");

/// The service for keys and values.
pub(crate) struct KeyCalls {
    pub(super) service: KvServiceServer<KvApi>,
}

impl KeyCalls {
    pub(crate) fn new(state: &GatewayState) -> Self {
        let service = KvServiceServer::new(KvApi::new(state.clone()))
            .max_decoding_message_size(state.settings().body_bytes_max)
            .max_encoding_message_size(ANSWER_BYTES_MAX);
        Self { service }
    }

    pub(crate) fn answer(&self, source: &Arc<RequestSource>, admitted: Admitted, mut request: Request) -> Handling {
        request.extensions_mut().insert(Arc::clone(source));
        let mut service = self.service.clone();
        Box::pin(admitted.serve(request, move |request| {
            let answer = service.call(request);
            Box::pin(async move { answer.await.into_response() })
        }))
    }
}

/// The message of a [`WholeCall`].
pub(crate) enum KeyMessage {
    Put(PutRequest),
    Get(GetRequest),
}

impl KeyMessage {
    /// Whether the head announces such a message: that of a `Put` or `Get`, and not compressed.
    pub(crate) fn is_expected(request: &Request) -> bool {
        let is_for_key = matches!(request.uri().path().strip_prefix(PREFIX), Some("Put" | "Get"));
        is_for_key && request.headers().get(ENCODING).is_none_or(|encoding| encoding == "identity")
    }

    /// Takes an expected message, if it is valid and has arrived in one frame. Otherwise the body is left as it was.
    pub(crate) fn take(request: &mut Request, admitted: &mut Admitted, bytes_max: usize) -> Option<Self> {
        let is_put = request.uri().path().ends_with("Put");
        let data = arrived(request.body_mut(), FRAME_BYTES_MAX)?;
        let message =
            if is_put { decoded(&data, bytes_max).map(Self::Put) } else { decoded(&data, bytes_max).map(Self::Get) };
        if message.is_some() && admitted.count_arrived(data.len()).is_ok() {
            return message;
        }
        *request.body_mut() = Body::from(data);
        None
    }
}

/// A call for one key whose message has arrived whole.
pub(crate) struct WholeCall {
    context: Result<CallContext, Status>,
    message: KeyMessage,
    admitted: Admitted,
    observed: ObservedRequest,
}

/// The message of a response with the bytes before it, or the call's error.
type Encoded = Result<Vec<u8>, Status>;

impl WholeCall {
    /// Takes what a call needs of its request, so that it can be freed before the call waits.
    pub(crate) fn new(
        state: &GatewayState,
        source: &RequestSource,
        request: &mut Request,
        message: KeyMessage,
        admitted: Admitted,
        observed: ObservedRequest,
    ) -> Self {
        let state = source.authorize(state, observed.writes()).map_err(status::of);
        let metadata = MetadataMap::from_headers(std::mem::take(request.headers_mut()));
        Self { context: state.and_then(|state| CallContext::of(state, &metadata)), message, admitted, observed }
    }

    /// The response, or `None` if the client has left. `left` returns when it does.
    pub(crate) async fn answer(&mut self, left: &mut (impl Future + Unpin)) -> Option<Response<Outgoing>> {
        let admitted = &mut self.admitted;
        let answer = match (&self.context, &mut self.message) {
            (Ok(call), KeyMessage::Put(message)) => tokio::select! {
                biased;
                answer = kv::put(call, message) => answer.map(|message| encoded(&message)),
                _ = left => return None,
            },
            // Boxed, so that the future of a put stays small.
            (Ok(call), KeyMessage::Get(message)) => Box::pin(read(call, message, admitted, left)).await?,
            (Err(status), _) => Err(status.clone()),
        };

        let code = answer.as_ref().map_or_else(Status::code, |_| Code::Ok);
        self.observed.answered(Some(code), StatusCode::OK);

        let (response, body) = match answer {
            Ok(bytes) => {
                let trailers = HeaderMap::from_iter([(Status::GRPC_STATUS, HeaderValue::from_static("0"))]);
                let mut response = Response::new(());
                *response.headers_mut() = HeaderMap::from_iter([(CONTENT_TYPE, GRPC_CONTENT_TYPE)]);
                (response, WholeBody { bytes: bytes.into(), trailers: Some(trailers) })
            }
            Err(status) => (status.into_http(), WholeBody::default()),
        };
        Some(response.map(|()| admitted.outgoing(body)))
    }
}

/// Answers a `Get` within the limits of its connection. Returns `None` if the client has `left`.
async fn read(
    call: &CallContext,
    message: &GetRequest,
    admitted: &mut Admitted,
    left: &mut (impl Future + Unpin),
) -> Option<Encoded> {
    let mut lacking_bytes = None;
    loop {
        tokio::select! {
            biased;
            waited = wait_to_read(admitted, lacking_bytes) => if let Err(failure) = waited {
                return Some(Err(status::of(failure)));
            },
            _ = &mut *left => return None,
        }

        // A read keeps its turn until the cluster replies, so that a client gains none by cancelling it. It counts among the
        // requests in progress for as long.
        let answer = kv::get(call, &mut message.clone()).await.map(|message| encoded(&message));
        if poll_once(&mut *left).await.is_some() {
            return None;
        }

        // A response without space must not stay in memory, so the read is repeated when there is some.
        let bytes = answer.as_ref().map_or(0, Vec::len);
        if admitted.take_space(bytes) {
            return Some(answer);
        }
        lacking_bytes = Some(bytes);
    }
}

/// Waits for a turn, or for the space that the last attempt of a read has lacked.
async fn wait_to_read(admitted: &mut Admitted, lacking_bytes: Option<usize>) -> Result<(), Failure> {
    if let Some(bytes) = lacking_bytes {
        return admitted.wait_for_space(bytes).await;
    }
    admitted.wait_for_turn().await?;
    admitted.wait_while_full().await
}

fn decoded<M: Message + Default>(data: &Bytes, bytes_max: usize) -> Option<M> {
    let ([0, length @ ..], message) = data.split_first_chunk::<MESSAGE_HEAD_BYTES>()? else { return None };
    let is_whole = u32::from_be_bytes(*length) as usize == message.len();
    if !is_whole || message.len() > bytes_max {
        return None;
    }

    // From a plain slice, prost would copy each key and value twice.
    M::decode(data.slice(MESSAGE_HEAD_BYTES..)).ok()
}

fn encoded(message: &impl Message) -> Vec<u8> {
    let length = message.encoded_len();
    let mut bytes = Vec::with_capacity(MESSAGE_HEAD_BYTES + length);
    bytes.push(0);
    bytes.extend((length as u32).to_be_bytes());
    message.encode(&mut bytes).expect("a vector grows");
    bytes
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn only_one_whole_and_plain_message_is_decoded(extra in prop::collection::vec(0..9_u8, 0..2), flipped in 0..20_usize) {
            let mut bytes = [&[0, 0, 0, 0, 2, 8, 7][..], &extra].concat();
            let is_valid = extra.is_empty() && flipped >= bytes.len();
            bytes.get_mut(flipped).into_iter().for_each(|byte| *byte ^= 0x80);
            let bytes = Bytes::from(bytes);
            prop_assert_eq!(decoded::<u32>(&bytes, 2), is_valid.then_some(7));
            prop_assert_eq!(decoded::<u32>(&bytes, 1), None);
        }
    }
}
