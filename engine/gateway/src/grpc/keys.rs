//! Passes the calls of `KVService` to their handlers, without the router.
//!
//! A `Put` or `Get` whose message arrives in one frame also skips tonic's streams and buffers.
//! Invariant: any other input goes to tonic with all of its bytes, so the errors for malformed calls are tonic's.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, HeaderName, HeaderValue};
use axum::response::{IntoResponse, Response};
use futures_lite::stream::{StreamExt, iter};
use http_body_util::{BodyExt, BodyStream, StreamBody};
use hyper::body::Frame;
use prost::Message;
use tonic::Status;
use tonic::metadata::{GRPC_CONTENT_TYPE, MetadataMap};
use tower::Service;

use super::call::CallContext;
use super::kv::{self, KvApi};
use super::proto::kv::kv_service_server::KvServiceServer;
use super::{ANSWER_BYTES_MAX, status};
use crate::auth::callers::RequestSource;
use crate::limits::answers::{Handling, Lane};
use crate::state::GatewayState;

/// The start of the path of each call.
pub(crate) const PREFIX: &str = "/kv.v1.KVService/";
/// The route pattern that matches every path under `PREFIX`.
pub(crate) const ROUTE: &str = "/kv.v1.KVService/{*method}";

/// The bytes before a message: whether it is compressed, and its length.
const MESSAGE_HEAD_BYTES: usize = 5;
const ENCODING: HeaderName = HeaderName::from_static("grpc-encoding");

/// The service for keys and values, and its limits.
pub(crate) struct KeyCalls {
    state: GatewayState,
    pub(super) service: KvServiceServer<KvApi>,
    pub(crate) lane: Arc<Lane>,
}

impl KeyCalls {
    pub(crate) fn new(state: &GatewayState) -> Self {
        let service = KvServiceServer::new(KvApi::new(state.clone()))
            .max_decoding_message_size(state.settings().body_bytes_max)
            .max_encoding_message_size(ANSWER_BYTES_MAX);
        Self { state: state.clone(), service, lane: state.clients_lane().beside() }
    }

    pub(crate) fn answer(self: &Arc<Self>, source: &Arc<RequestSource>, request: Request) -> Handling {
        let source = Arc::clone(source);
        let is_plain = request.headers().get(ENCODING).is_none_or(|encoding| encoding == "identity");
        match request.uri().path().strip_prefix(PREFIX) {
            Some("Put") if is_plain => Box::pin(Arc::clone(self).unary(source, request, kv::put)),
            Some("Get") if is_plain => Box::pin(Arc::clone(self).unary(source, request, kv::get)),
            _ => self.by_tonic(source, request),
        }
    }

    fn by_tonic(&self, source: Arc<RequestSource>, mut request: Request) -> Handling {
        request.extensions_mut().insert(source);
        let answer = self.service.clone().call(request);
        Box::pin(async move { answer.await.into_response() })
    }

    async fn unary<M: Message + Default, A: Message, F: Future<Output = Result<A, Status>>>(
        self: Arc<Self>,
        source: Arc<RequestSource>,
        mut request: Request,
        handle: impl FnOnce(CallContext, M) -> F,
    ) -> Response {
        let Some(message) = only_message(request.body_mut(), self.state.settings().body_bytes_max).await else {
            return self.by_tonic(source, request).await;
        };
        let state = source.authorize(&self.state, request.extensions()).map_err(status::of);
        let metadata = MetadataMap::from_headers(request.into_parts().0.headers);
        let call = state.and_then(|state| CallContext::of(state, &metadata));
        drop(metadata);
        match call {
            Ok(call) => handle(call, message).await.map_or_else(Status::into_http, |answer| response(&answer)),
            Err(status) => status.into_http(),
        }
    }
}

/// Reads a body that is one message in one frame. Any other body is left as it was.
async fn only_message<M: Message + Default>(body: &mut Body, bytes_max: usize) -> Option<M> {
    let first = body.frame().await?;
    let message = first.as_ref().ok().and_then(Frame::data_ref).and_then(|data| decoded(data, bytes_max));
    let mut next = None;
    if message.is_some() {
        next = body.frame().await;
        // Many clients end their stream with an empty frame.
        if matches!(&next, Some(Ok(frame)) if frame.data_ref().is_some_and(Bytes::is_empty)) {
            next = body.frame().await;
        }
        if next.is_none() {
            return message;
        }
    }
    let rest = BodyStream::new(std::mem::take(body));
    *body = Body::new(StreamBody::new(iter([first].into_iter().chain(next)).chain(rest)));
    None
}

fn decoded<M: Message + Default>(data: &[u8], bytes_max: usize) -> Option<M> {
    let ([0, length @ ..], message) = data.split_first_chunk::<MESSAGE_HEAD_BYTES>()? else { return None };
    let is_whole = u32::from_be_bytes(*length) as usize == message.len();
    if is_whole && message.len() <= bytes_max { M::decode(message).ok() } else { None }
}

/// The response of a call that has succeeded.
fn response(message: &impl Message) -> Response {
    let length = message.encoded_len();
    let mut bytes = Vec::with_capacity(MESSAGE_HEAD_BYTES + length);
    bytes.push(0);
    bytes.extend((length as u32).to_be_bytes());
    message.encode(&mut bytes).expect("a vector grows");
    let trailers = HeaderMap::from_iter([(Status::GRPC_STATUS, HeaderValue::from_static("0"))]);
    let frames = [Frame::data(Bytes::from(bytes)), Frame::trailers(trailers)];
    let mut response = Response::new(Body::new(StreamBody::new(iter(frames).map(Ok::<_, Infallible>))));
    response.headers_mut().insert(CONTENT_TYPE, GRPC_CONTENT_TYPE);
    response
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_body_is_either_one_message_or_left_whole(extra in prop::collection::vec(0..9_u8, 0..2), cuts in [0..10_usize, 0..10], flipped in 0..20_usize) {
            let mut bytes = [&[0, 0, 0, 0, 2, 8, 7][..], &extra].concat();
            let is_valid = extra.is_empty() && flipped >= bytes.len();
            bytes.get_mut(flipped).into_iter().for_each(|byte| *byte ^= 0x80);
            let mut rest = Bytes::from(bytes.clone());
            let [first, second] = cuts.map(|cut| rest.split_to(cut.min(rest.len())));
            let frames = [first, second].into_iter().chain(Some(rest).filter(|rest| !rest.is_empty()));
            let mut body = Body::from_stream(iter(frames).map(Ok::<_, Infallible>));
            futures_lite::future::block_on(async {
                let message = only_message::<u32>(&mut body, 100).await;
                assert_eq!(message, (is_valid && cuts[0] >= bytes.len()).then_some(7));
                assert!(message.is_some() || body.collect().await.unwrap().to_bytes() == bytes);
            });
        }
    }
}
