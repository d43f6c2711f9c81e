//! Classifies a request from its head, before routing: whether it is gRPC, a read or a stream, and its body length.

use axum::http::HeaderMap;
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE};

/// Maximum size of a request head: the read buffer, or the decoded headers.
pub(crate) const HEAD_BYTES_MAX: usize = 64 << 10;

/// The batch route, whose operations may include reads.
pub(crate) const BATCH: &str = "/batch";

/// The read-only gRPC methods.
const READS: [&str; 3] = ["/kv.v1.KVService/Get", "/kv.v1.KVService/GetBatch", "/kv.v1.KVService/Range"];
/// The streaming gRPC method.
const WATCH: &str = "/kv.v1.KVService/Watch";

/// Whether a request is a gRPC call.
pub(crate) fn is_grpc(headers: &HeaderMap) -> bool {
    headers.get(CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc"))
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
