//! Passes the calls of `KVService` to their handlers, without the router.
//!
//! A `Put` or `Get` whose message arrives with its head, in one frame, also skips tonic's streams and buffers.
//! Invariant: any other input goes to tonic with all of its bytes, so the errors for malformed calls are tonic's.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, HeaderName, HeaderValue};
use axum::response::{IntoResponse, Response};
use futures_lite::stream::{StreamExt, iter};
use http_body_util::StreamBody;
use hyper::body::Frame;
use prost::Message;
use tonic::Status;
use tonic::metadata::{GRPC_CONTENT_TYPE, MetadataMap};
use tower::Service;

use super::call::CallContext;
use super::kv::{self, KvApi};
use super::proto::kv::GetRequest;
use super::proto::kv::kv_service_server::KvServiceServer;
use super::{ANSWER_BYTES_MAX, status};
use crate::auth::callers::RequestSource;
use crate::limits::answers::{Admitted, Handling};
use crate::limits::bodies::arrived;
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
    state: GatewayState,
    pub(super) service: KvServiceServer<KvApi>,
}

impl KeyCalls {
    pub(crate) fn new(state: &GatewayState) -> Self {
        let service = KvServiceServer::new(KvApi::new(state.clone()))
            .max_decoding_message_size(state.settings().body_bytes_max)
            .max_encoding_message_size(ANSWER_BYTES_MAX);
        Self { state: state.clone(), service }
    }

    pub(crate) fn answer(&self, source: &Arc<RequestSource>, mut admitted: Admitted, mut request: Request) -> Handling {
        let is_plain = request.headers().get(ENCODING).is_none_or(|encoding| encoding == "identity");
        let method = request.uri().path().strip_prefix(PREFIX).filter(|_| is_plain);
        let (is_put, is_get) = (method == Some("Put"), method == Some("Get"));

        if is_put && let Some(mut message) = self.message(&mut admitted, &mut request) {
            return match self.context(source, request) {
                Ok(call) => Box::pin(async move {
                    let mut response = response(kv::put(&call, &mut message).await);
                    admitted.respond_once(&mut response).await
                }),
                Err(status) => admitted.refuse(status.into_http()),
            };
        }
        if is_get && let Some(message) = self.message::<GetRequest>(&mut admitted, &mut request) {
            return match self.context(source, request) {
                Ok(call) => admitted.serve_read(move || {
                    let (call, mut message) = (call.clone(), message.clone());
                    Box::pin(async move { response(kv::get(&call, &mut message).await) })
                }),
                Err(status) => admitted.refuse(status.into_http()),
            };
        }

        request.extensions_mut().insert(Arc::clone(source));
        let mut service = self.service.clone();
        Box::pin(admitted.serve(request, move |request| {
            let answer = service.call(request);
            Box::pin(async move { answer.await.into_response() })
        }))
    }

    /// The message of a call, if it is valid and has arrived in one frame. Otherwise the body is left as it was.
    fn message<M: Message + Default>(&self, admitted: &mut Admitted, request: &mut Request) -> Option<M> {
        let data = arrived(request.body_mut(), FRAME_BYTES_MAX)?;
        let message = decoded(&data, self.state.settings().body_bytes_max);
        if message.is_some() && admitted.count_arrived(data.len()).is_ok() {
            return message;
        }
        *request.body_mut() = Body::from(data);
        None
    }

    /// Takes what a call needs of its request, which is freed before the call waits.
    fn context(&self, source: &RequestSource, request: Request) -> Result<CallContext, Status> {
        let state = source.authorize(&self.state, request.extensions()).map_err(status::of)?;
        CallContext::of(state, &MetadataMap::from_headers(request.into_parts().0.headers))
    }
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

/// The response of a call.
fn response(answer: Result<impl Message, Status>) -> Response {
    let message = match answer {
        Ok(message) => message,
        Err(status) => return status.into_http(),
    };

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
