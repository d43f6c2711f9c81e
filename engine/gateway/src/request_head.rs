//! What the head of a request tells before any route sees it: whether it is a call of gRPC, whether it reads or streams, and
//! how long its body is.

use axum::http::HeaderMap;
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE};

/// The route of several operations, reads among them.
pub(crate) const BATCH: &str = "/batch";

/// Calls that change nothing.
const READS: [&str; 3] = ["/kv.v1.KVService/Get", "/kv.v1.KVService/GetBatch", "/kv.v1.KVService/Range"];
/// The call whose answer goes on.
const WATCH: &str = "/kv.v1.KVService/Watch";

/// Whether a request is a call.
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

/// The length that a request says its body has.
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
