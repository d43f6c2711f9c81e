//! The protocols of clients: how each begins, how it is refused, and how its requests are counted.

use crate::frame::MAGIC;
use crate::redis;
use crate::redis::inline::is_request_line;
use crate::wire::{OutcomeRef, RefusalCode, Refused};

/// The start of every HTTP/2 connection. No method of HTTP/1.1 starts with it.
pub const HTTP2_BEGIN: &[u8] = b"PRI ";

/// How the usual requests of HTTP begin. Others are recognised when their first line is complete.
const HTTP_METHODS: [&str; 10] =
    ["GET ", "HEAD ", "POST ", "PUT ", "DELETE ", "CONNECT ", "OPTIONS ", "TRACE ", "PATCH ", "PRI "];

/// What the first bytes of a connection look like.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Opening {
    /// A frame of ringraft.
    Native,
    /// A Redis command.
    Redis,
    /// HTTP/1, or too few bytes to rule that out.
    Http1,
    /// HTTP/2, which gRPC uses.
    Http2,
    /// A Redis command as a plain line, or its beginning.
    Inline,
    /// Other text.
    Text,
    /// Anything else, or no bytes yet.
    Unknown,
}

impl Opening {
    /// Judges the first bytes.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Self {
        let line = || bytes.iter().position(|byte| *byte == b'\n').map(|end| &bytes[..end]);
        let may_be_method =
            || HTTP_METHODS.iter().any(|method| method.bytes().zip(bytes).all(|(own, byte)| own == *byte));
        match bytes.first() {
            Some(_) if bytes.iter().zip(MAGIC.to_le_bytes()).all(|(byte, magic)| *byte == magic) => Self::Native,
            _ if redis::begins(bytes) => Self::Redis,
            _ if bytes.starts_with(HTTP2_BEGIN) => Self::Http2,
            Some(first) if first.is_ascii_alphabetic() => {
                if line().map_or_else(may_be_method, is_request_line) {
                    Self::Http1
                } else {
                    Self::Inline
                }
            }
            Some(first) if first.is_ascii_graphic() || first.is_ascii_whitespace() => Self::Text,
            _ => Self::Unknown,
        }
    }

    /// Whether the connection is one for the gateway.
    #[must_use]
    pub fn is_http(self) -> bool {
        matches!(self, Self::Http1 | Self::Http2)
    }

    /// Whether the client sends Redis commands, in either form.
    #[must_use]
    pub fn is_redis(self) -> bool {
        matches!(self, Self::Redis | Self::Inline)
    }

    /// Appends a refusal of the connection that its client can show.
    pub fn append_refusal(self, code: RefusalCode, message: &str, out: &mut Vec<u8>) {
        match self {
            Self::Native | Self::Unknown => _ = Refused { code, message: message.to_owned() }.append_frame(out),
            Self::Redis | Self::Inline | Self::Text => {
                let kind = match code {
                    RefusalCode::Credentials => "NOAUTH",
                    // Redis clients treat `LOADING` as a temporary failure, and reconnect.
                    RefusalCode::Stopping => "LOADING",
                    _ => "ERR",
                };
                redis::reply::error(out, &format!("{kind} {message}"));
            }
            Self::Http1 => {
                let is_brief = matches!(code, RefusalCode::Stopping | RefusalCode::TooManyConnections);
                let status = if is_brief { "503 Service Unavailable" } else { "400 Bad Request" };
                let (headers, length) = ("content-type: text/plain\r\nconnection: close", message.len() + 1);
                out.extend(
                    format!("HTTP/1.1 {status}\r\n{headers}\r\ncontent-length: {length}\r\n\r\n{message}\n").bytes(),
                );
            }
            // An empty SETTINGS frame, and a GOAWAY with PROTOCOL_ERROR and the message as its debug data (RFC 9113, 6.8).
            Self::Http2 => {
                out.extend([0, 0, 0, 4, 0, 0, 0, 0, 0]);
                out.extend(&(message.len() as u32 + 8).to_be_bytes()[1..]);
                out.extend([7, 0, 0, 0, 0, 0].into_iter().chain(1_u64.to_be_bytes()).chain(message.bytes()));
            }
        }
    }
}

/// The label `protocol` of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum RequestProtocol {
    Native,
    Redis,
    Http,
    Grpc,
}

impl RequestProtocol {
    /// All protocols, in the order of their discriminants.
    pub const ALL: [Self; 4] = [Self::Native, Self::Redis, Self::Http, Self::Grpc];

    /// The name in metrics and reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Native => "native",
            Self::Redis => "redis",
            Self::Http => "http",
            Self::Grpc => "grpc",
        }
    }
}

/// The label `outcome` of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestEnd {
    /// The request was executed, even if it found no key or its condition did not hold.
    Done,
    /// The client was sent to another shard or node.
    Redirected,
    /// The request is malformed, or not allowed.
    Refused,
    /// The cluster could not serve the request, or its outcome is unknown.
    Failed,
}

impl RequestEnd {
    /// Judges the reply of a shard.
    #[inline]
    #[must_use]
    pub fn of(outcome: &OutcomeRef<'_>) -> Self {
        match outcome {
            OutcomeRef::Done(_) => Self::Done,
            OutcomeRef::Moved { .. } | OutcomeRef::NotLeader { leader: Some(_), .. } => Self::Redirected,
            OutcomeRef::BadRequest { .. } | OutcomeRef::SessionExpired | OutcomeRef::TooStale => Self::Refused,
            _ => Self::Failed,
        }
    }
}

/// How long a request has taken, in microseconds.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)]
pub enum RequestTime {
    Read(u64),
    Write(u64),
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn http_is_recognised_wherever_its_first_packet_ends(line in "(GET|PUT|DELETE|PRI) [!-~]{1,9} HTTP/1\\.1\r\n.{0,9}", end in 1..40_usize) {
            assert!(Opening::of(&line.as_bytes()[..end.min(line.len())]).is_http());
        }

        #[test]
        fn no_other_protocol_passes_for_it(text in "(RR|\\*|\x16|PING\r\n|GET key\n|AUTH |SET |info).{0,20}") {
            assert!(!Opening::of(text.as_bytes()).is_http());
        }
    }
}
