//! HTTP/1.1, as much as puts and gets of a gateway need: an encoder of requests and a parser of responses.
//!
//! Invariant: the parser never allocates, never panics, and gives the same answers however the bytes were split; `None`
//! means that more bytes are needed.
//! A response must state its length (`content-length`): a chunked one is an error here, gateways send none.

use std::io::Write as _;
use std::mem::MaybeUninit;

use httparse::{Header, ParserConfig, Status};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};
use thiserror::Error;

/// Longest head of a response.
const HEAD_BYTES_MAX: usize = 16 * 1024;
/// The most header fields of a response.
const FIELDS_MAX: usize = 100;
/// Longest body of a response.
const BODY_BYTES_MAX: usize = 64 * 1024 * 1024;
/// The bytes of a key that are escaped in a path: all but the unreserved ones of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// One response, borrowed from the input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Response<'a> {
    /// The status code.
    pub(super) status: u16,
    /// The body.
    pub(super) body: &'a [u8],
    /// Whether it says `connection: close`. The server then processes no later request of that connection (RFC 9112, 9.6).
    pub(super) announces_close: bool,
}

/// The bytes are not a valid response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the answer is not a valid HTTP response")]
pub(super) struct HttpError;

/// The status line and the header fields of a response.
struct Head<'f, 'a> {
    status: u16,
    fields: &'f [Header<'a>],
    /// Its length, with the empty line.
    bytes: usize,
}

impl<'f, 'a> Head<'f, 'a> {
    /// The caller's stack has the `room` for the fields, so that no reply allocates.
    fn parse(input: &'a [u8], room: &'f mut [MaybeUninit<Header<'a>>]) -> Result<Option<Self>, HttpError> {
        let window = &input[..input.len().min(HEAD_BYTES_MAX)];
        let mut head = httparse::Response::new(&mut []);
        match ParserConfig::default().parse_response_with_uninit_headers(&mut head, window, room) {
            Ok(Status::Complete(bytes)) if head.version == Some(1) => {
                Ok(Some(Self { status: head.code.ok_or(HttpError)?, fields: head.headers, bytes }))
            }
            Ok(Status::Partial) if window.len() < HEAD_BYTES_MAX => Ok(None),
            _ => Err(HttpError),
        }
    }

    fn values(&self, name: &str) -> impl Iterator<Item = &'a [u8]> {
        self.fields.iter().filter(|field| field.name.eq_ignore_ascii_case(name)).map(|field| field.value)
    }

    fn announces_close(&self) -> bool {
        let mut options = self.values("connection").flat_map(|value| value.split(|&byte| byte == b','));
        options.any(|option| option.trim_ascii().eq_ignore_ascii_case(b"close"))
    }

    /// `None` if the head does not state it.
    fn body_bytes(&self) -> Option<usize> {
        if self.values("transfer-encoding").next().is_some() {
            return None;
        }

        match self.values("content-length").last() {
            Some(digits) => str::from_utf8(digits).ok()?.parse().ok(),
            None => matches!(self.status, 204 | 304).then_some(0),
        }
    }
}

/// Parses the first response and says how many bytes it took.
pub(super) fn parse(input: &[u8]) -> Result<Option<(Response<'_>, usize)>, HttpError> {
    let mut room = [MaybeUninit::uninit(); FIELDS_MAX];
    let Some(head) = Head::parse(input, &mut room)? else { return Ok(None) };

    let end = head.bytes + head.body_bytes().filter(|bytes| *bytes <= BODY_BYTES_MAX).ok_or(HttpError)?;
    let Some(body) = input.get(head.bytes..end) else { return Ok(None) };
    Ok(Some((Response { status: head.status, body, announces_close: head.announces_close() }, end)))
}

/// [`Response::announces_close`], for the bytes of a whole response.
pub(super) fn announces_close(response: &[u8]) -> bool {
    let mut room = [MaybeUninit::uninit(); FIELDS_MAX];
    matches!(Head::parse(response, &mut room), Ok(Some(head)) if head.announces_close())
}

/// The end of a request line, and the header fields that every request has.
pub(super) fn common_head(authorization: Option<&[u8]>) -> Vec<u8> {
    let mut head = b" HTTP/1.1\r\nhost: ringraft\r\n".to_vec();
    if let Some(authorization) = authorization {
        head.extend([b"authorization: ", authorization, b"\r\n"].concat());
    }
    head
}

/// Appends `PUT /kv/{key}` with the value as raw body.
pub(super) fn encode_put(output: &mut Vec<u8>, common_head: &[u8], key: &[u8], value: &[u8]) {
    output.extend_from_slice(b"PUT /kv/");
    append_key(output, key);
    output.extend_from_slice(common_head);
    output.extend_from_slice(b"content-type: application/octet-stream\r\n");
    // Writing to a vector does not fail.
    let _ = write!(output, "content-length: {}\r\n\r\n", value.len());
    output.extend_from_slice(value);
}

/// Appends `GET /kv/{key}` that wants the value as raw body.
pub(super) fn encode_get(output: &mut Vec<u8>, common_head: &[u8], key: &[u8], consistency: &str) {
    output.extend_from_slice(b"GET /kv/");
    append_key(output, key);
    output.extend_from_slice(b"?consistency=");
    output.extend_from_slice(consistency.as_bytes());
    output.extend_from_slice(common_head);
    output.extend_from_slice(b"accept: application/octet-stream\r\n\r\n");
}

/// Appends `DELETE /kv/{key}` that wants a JSON answer.
pub(super) fn encode_delete(output: &mut Vec<u8>, common_head: &[u8], key: &[u8]) {
    output.extend_from_slice(b"DELETE /kv/");
    append_key(output, key);
    output.extend_from_slice(common_head);
    output.extend_from_slice(b"accept: application/json\r\n\r\n");
}

fn append_key(output: &mut Vec<u8>, key: &[u8]) {
    for part in percent_encode(key, ESCAPED) {
        output.extend_from_slice(part.as_bytes());
    }
}

#[cfg(test)]
mod tests {
    use rand::{Rng as _, SeedableRng as _};
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    const STREAM: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 6\r\nx: y\r\n\r\nva\r\n\r\nHTTP/1.1 404 Not Found\r\n\
        content-length:0\r\n\r\nHTTP/1.1 204 No Content\r\ndate: now\r\n\r\nHTTP/1.1 307 \r\ncontent-length: 2\r\n\r\n{}";

    fn expected() -> Vec<(u16, Vec<u8>)> {
        vec![(200, b"va\r\n\r\n".to_vec()), (404, Vec::new()), (204, Vec::new()), (307, b"{}".to_vec())]
    }

    fn parse_split(ends: &[usize]) -> Vec<(u16, Vec<u8>)> {
        let (mut buffer, mut responses, mut begin) = (Vec::new(), Vec::new(), 0);
        for &end in ends.iter().chain([&STREAM.len()]) {
            buffer.extend_from_slice(&STREAM[begin..end]);
            begin = end;
            while let Some((response, consumed)) = parse(&buffer).unwrap() {
                responses.push((response.status, response.body.to_vec()));
                buffer.drain(..consumed);
            }
        }
        assert!(buffer.is_empty());
        responses
    }

    #[test]
    fn any_split_gives_the_same_responses() {
        for first in 0..STREAM.len() {
            for second in first..STREAM.len() {
                assert_eq!(parse_split(&[first, second]), expected(), "split at {first} and {second}");
            }
        }
        let every_byte: Vec<usize> = (0..STREAM.len()).collect();
        assert_eq!(parse_split(&every_byte), expected());
    }

    #[test]
    fn garbage_is_an_error_and_not_a_wait() {
        for bytes in [
            b"hello".as_slice(),
            b"HTTP/1.0 200 OK\r\n\r\n",
            b"HTTP/1.1 20\r\n\r\n",
            b"HTTP/1.1 abc\r\n\r\n",
            b"HTTP/1.1 200 OK\r\n\r\n",
            b"HTTP/1.1 200 OK\r\nno colon\r\n\r\n",
            b"HTTP/1.1 200 OK\r\ncontent-length: -1\r\n\r\n",
            b"HTTP/1.1 200 OK\r\ncontent-length: 9999999999999\r\n\r\n",
            b"HTTP/1.1 200 OK\r\ncontent-length: 999999999999\r\n\r\n",
            b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n",
        ] {
            assert_eq!(parse(bytes), Err(HttpError), "{:?}", String::from_utf8_lossy(bytes));
        }
        let endless = [b"HTTP/1.1 200 OK\r\nx: ".as_slice(), &[b'y'; HEAD_BYTES_MAX]].concat();
        assert_eq!(parse(&endless), Err(HttpError));
    }

    #[test]
    fn a_head_is_read_only_if_it_is_valid_and_within_the_bound() {
        let with = |head: &str| format!("HTTP/1.1 {head}\r\ncontent-length: 1\r\n\r\nv").into_bytes();
        let with_fields = |fields: usize| format!("200 OK{}", "\r\nx:".repeat(fields - 1));

        for head in ["200", "200 OK\r\nx: \u{e9}", &with_fields(FIELDS_MAX)] {
            let bytes = with(head);
            assert_eq!(
                parse(&bytes),
                Ok(Some((Response { status: 200, body: b"v", announces_close: false }, bytes.len()))),
                "{head}"
            );
        }
        for head in ["200OK", "200 OK\r\nx y: z", "200 OK\r\nx: \x01", &with_fields(FIELDS_MAX + 1)] {
            assert_eq!(parse(&with(head)), Err(HttpError), "{head}");
        }
    }

    #[test]
    fn more_bytes_never_change_the_answer_to_a_damaged_stream() {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for _ in 0..1_000 {
            let mut bytes = STREAM[..80].to_vec();
            for _ in 0..random.random_range(1..4) {
                let byte = if random.random() { random.random() } else { STREAM[random.random_range(0..STREAM.len())] };
                bytes[random.random_range(0..80)] = byte;
            }
            let answer = parse(&bytes);
            for end in 0..bytes.len() {
                let early = parse(&bytes[..end]);
                assert!(early == Ok(None) || early == answer, "{end} bytes of {}", bytes.escape_ascii());
            }
        }
    }

    #[test]
    fn only_the_head_can_announce_a_close() {
        for (rest, expected) in [
            ("Connection: close\r\n\r\n", true),
            ("x: y\r\nconnection:TE , Close \r\n\r\n", true),
            ("Connection: keep-alive\r\n\r\n", false),
            ("proxy-connection: close\r\n\r\n", false),
            ("x: y\r\n\r\nconnection: close\r\n", false),
        ] {
            assert_eq!(announces_close(format!("HTTP/1.1 200 OK\r\n{rest}").as_bytes()), expected, "{rest}");
        }
    }

    #[test]
    fn requests_are_as_the_protocol_says() {
        let mut output = Vec::new();
        encode_put(&mut output, &common_head(None), b"key-1/\xff", b"value");
        let put = "PUT /kv/key-1%2F%FF HTTP/1.1\r\nhost: ringraft\r\ncontent-type: application/octet-stream\r\n\
            content-length: 5\r\n\r\nvalue";
        assert_eq!(String::from_utf8(output.clone()).unwrap(), put);
        output.clear();
        encode_get(&mut output, &common_head(None), b"a", "stale");
        let get = "GET /kv/a?consistency=stale HTTP/1.1\r\nhost: ringraft\r\naccept: application/octet-stream\r\n\r\n";
        assert_eq!(String::from_utf8(output).unwrap(), get);
    }
}
