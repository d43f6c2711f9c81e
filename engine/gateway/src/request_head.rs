//! The head of a request, and what it shows before routing: whether it is gRPC, a read or a stream, and its body length.

use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderName, Method, Request};

/// Maximum size of a request head: the read buffer, or the decoded headers.
pub(crate) const HEAD_BYTES_MAX: usize = 64 << 10;

/// The batch route, whose operations may include reads.
pub(crate) const BATCH: &str = "/batch";

/// The read-only gRPC methods.
const READS: [&str; 3] = ["/kv.v1.KVService/Get", "/kv.v1.KVService/GetBatch", "/kv.v1.KVService/Range"];
/// The streaming gRPC method.
const WATCH: &str = "/kv.v1.KVService/Watch";

/// The headers of a request: in a map, or still in the buffer that has received them.
pub(crate) trait Headers {
    /// The values of all headers with this name, in their order.
    fn all(&self, name: HeaderName) -> impl Iterator<Item = &[u8]>;

    fn first(&self, name: HeaderName) -> Option<&[u8]> {
        self.all(name).next()
    }

    fn has(&self, name: HeaderName) -> bool {
        self.first(name).is_some()
    }

    /// Like `all`, as text. A value that is not ASCII is `None`.
    fn texts(&self, name: HeaderName) -> impl Iterator<Item = Option<&str>> {
        self.all(name).map(|value| std::str::from_utf8(value).ok().filter(|text| text.is_ascii()))
    }
}

impl Headers for HeaderMap {
    fn all(&self, name: HeaderName) -> impl Iterator<Item = &[u8]> {
        self.get_all(name).into_iter().map(|value| value.as_bytes())
    }

    fn first(&self, name: HeaderName) -> Option<&[u8]> {
        self.get(name).map(|value| value.as_bytes())
    }
}

impl Headers for &[httparse::Header<'_>] {
    #[inline]
    fn all(&self, name: HeaderName) -> impl Iterator<Item = &[u8]> {
        self.iter().filter(move |header| header.name.eq_ignore_ascii_case(name.as_str())).map(|header| header.value)
    }
}

/// The head of a request, borrowed from wherever it was parsed.
pub(crate) struct Head<'a, H> {
    pub(crate) method: &'a Method,
    /// The host, if the request's address names it.
    pub(crate) authority: Option<&'a str>,
    /// Still percent-encoded, like the query.
    pub(crate) path: &'a str,
    pub(crate) query: Option<&'a str>,
    pub(crate) headers: &'a H,
}

impl<'a> Head<'a, HeaderMap> {
    pub(crate) fn of<B>(request: &'a Request<B>) -> Self {
        let uri = request.uri();
        let authority = uri.authority().map(Authority::as_str);
        Self { method: request.method(), authority, path: uri.path(), query: uri.query(), headers: request.headers() }
    }
}

/// Whether a request is a gRPC call.
pub(crate) fn is_grpc(headers: &impl Headers) -> bool {
    headers.first(CONTENT_TYPE).is_some_and(|kind| kind.starts_with(b"application/grpc"))
}

/// The status in the trailers of a gRPC response, or in the head of one that has no message.
pub(crate) fn grpc_code(headers: &HeaderMap) -> Option<tonic::Code> {
    headers.get(tonic::Status::GRPC_STATUS).map(|code| tonic::Code::from_bytes(code.as_bytes()))
}

/// Whether a call of this path changes nothing.
pub(crate) fn is_read(path: &str) -> bool {
    READS.contains(&path)
}

/// Whether a call of this path is answered by a stream.
pub(crate) fn is_stream(path: &str) -> bool {
    path == WATCH
}

/// The request's declared `Content-Length`.
pub(crate) fn declared_length(headers: &HeaderMap) -> Option<usize> {
    headers.get(CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grpc::proto::kv::kv_service_server::SERVICE_NAME;

    #[test]
    fn paths_are_those_of_the_services() {
        for path in READS.iter().chain([&WATCH]) {
            assert_eq!(path.rsplit_once('/').map(|(name, _)| &name[1..]), Some(SERVICE_NAME), "{path}");
        }
    }
}
