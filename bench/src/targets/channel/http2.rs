//! The client's side of an HTTP/2 connection (RFC 9113), as much as unary gRPC calls need. It does no I/O.
//!
//! ```text
//!   queued ── a stream is free ──▶ HEADERS ── as the windows allow ──▶ DATA ── the server ends the stream ──▶ reply
//! ```
//! Invariants: it keeps to the server's settings and windows; it never panics on the server's bytes; each call gets one reply.

use std::collections::{BTreeMap, VecDeque};

use loona_hpack::Decoder;
use loona_hpack::encoder::encode_integer_into;
use ringraft_net::buffer::SendBuffer;
use tokio::sync::oneshot;
use tonic::{Code, Status};

// The kinds of frames (section 6).
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;
const CONTINUATION: u8 = 9;

// Their flags.
const END_STREAM: u8 = 0x01;
const ACK: u8 = 0x01;
const END_HEADERS: u8 = 0x04;
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;

// The settings (section 6.5.2).
const HEADER_TABLE_SIZE: u8 = 1;
const ENABLE_PUSH: u8 = 2;
const MAX_CONCURRENT_STREAMS: u8 = 3;
const INITIAL_WINDOW_SIZE: u8 = 4;

/// The error code of a stream that is no longer needed.
const CANCEL: u32 = 8;
const FRAME_HEAD_BYTES: usize = 9;
/// The default limit on a frame's payload. This client neither raises nor exceeds it.
const PAYLOAD_BYTES_MAX: usize = 16 << 10;
const DEFAULT_WINDOW_BYTES: i64 = 65_535;
const DEFAULT_TABLE_BYTES: u32 = 4_096;
const STREAM_ID_MAX: u32 = (1 << 31) - 1;
/// Longest answer, as in other gRPC clients. It bounds a block of headers too.
const ANSWER_BYTES_MAX: usize = 4 << 20;
/// The window of the connection and of each stream. It exceeds any answer, so a stream needs no updates.
const WINDOW_BYTES: u32 = 8 << 20;
/// No further data is framed while this many bytes of output wait for the socket.
const OUTPUT_BYTES_MAX: usize = 256 << 10;

const MALFORMED: &str = "the server's answer is not valid HTTP/2";

/// A call that has not begun.
pub(super) struct UnaryCall {
    pub(super) path: &'static str,
    /// The body. It is not empty.
    pub(super) request: Vec<u8>,
    /// Gets the body of the answer.
    pub(super) reply: oneshot::Sender<Result<Vec<u8>, Status>>,
}

struct OpenStream {
    call: UnaryCall,
    sent_bytes: usize,
    /// The sum of the server's updates of this stream's window.
    granted_bytes: i64,
    answer: Vec<u8>,
}

/// Where the server finds the headers that all calls have in common.
#[derive(Clone, Copy, PartialEq)]
enum CommonHeaders {
    NotSent,
    InTable,
    /// The server's HPACK table is too small, so each call sends the headers.
    InEachCall,
}

/// The calls of one connection.
pub(super) struct Http2Calls {
    pub(super) output: SendBuffer,
    pub(super) queued: VecDeque<UnaryCall>,
    streams: BTreeMap<u32, OpenStream>,
    /// The streams whose request is not yet completely sent.
    sending: Vec<u32>,
    /// The id of the next stream. It is above [`STREAM_ID_MAX`] once no further stream may begin.
    next_id: u32,
    /// The server's limit on concurrent streams; `None` until its settings have arrived.
    streams_max: Option<u32>,
    connection_window_bytes: i64,
    stream_window_bytes: i64,
    /// The data that has come since the last update of this side's window.
    received_bytes: u32,
    authority: String,
    common_headers: CommonHeaders,
    decoder: Decoder<'static>,
    /// The block of headers that is arriving, and whether it ends its stream.
    header_block: Vec<u8>,
    headers_end_stream: bool,
}

fn append_frame(output: &mut SendBuffer, kind: u8, flags: u8, id: u32, payload: &[u8]) {
    let output = output.tail();
    output.extend_from_slice(&(payload.len() as u32).to_be_bytes()[1..]);
    output.extend_from_slice(&[kind, flags]);
    output.extend_from_slice(&id.to_be_bytes());
    output.extend_from_slice(payload);
}

/// Appends a header with a literal value (RFC 7541, 6.2). `name` is already encoded.
fn append_header(block: &mut Vec<u8>, name: &[u8], value: &str) {
    block.extend_from_slice(name);
    encode_integer_into(value.len(), 7, 0, block).expect("a vector grows");
    block.extend_from_slice(value.as_bytes());
}

/// Reads a stream id or the increment of a window.
fn first_31_bits(bytes: &[u8]) -> Result<u32, &'static str> {
    Ok(u32::from_be_bytes(*bytes.first_chunk().ok_or(MALFORMED)?) & STREAM_ID_MAX)
}

fn without_padding(flags: u8, payload: &[u8]) -> Result<&[u8], &'static str> {
    if flags & PADDED == 0 {
        return Ok(payload);
    }
    let (padding, rest) = payload.split_first().ok_or(MALFORMED)?;
    Ok(&rest[..rest.len().checked_sub((*padding).into()).ok_or(MALFORMED)?])
}

impl Http2Calls {
    pub(super) fn new(authority: &str) -> Self {
        let mut output = SendBuffer::new();
        output.tail().extend_from_slice(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
        let settings =
            [&[0, ENABLE_PUSH, 0, 0, 0, 0, 0, INITIAL_WINDOW_SIZE][..], &WINDOW_BYTES.to_be_bytes()].concat();
        append_frame(&mut output, SETTINGS, 0, 0, &settings);
        append_frame(&mut output, WINDOW_UPDATE, 0, 0, &WINDOW_BYTES.to_be_bytes());
        let mut decoder = Decoder::new();
        decoder.set_max_allowed_table_size(DEFAULT_TABLE_BYTES as usize);
        Self {
            output,
            queued: VecDeque::new(),
            streams: BTreeMap::new(),
            sending: Vec::new(),
            next_id: 1,
            streams_max: None,
            connection_window_bytes: DEFAULT_WINDOW_BYTES,
            stream_window_bytes: DEFAULT_WINDOW_BYTES,
            received_bytes: 0,
            authority: authority.to_owned(),
            common_headers: CommonHeaders::NotSent,
            decoder,
            header_block: Vec::new(),
            headers_end_stream: false,
        }
    }

    /// `false` once the server is going away, or the stream ids are used up.
    pub(super) fn takes_calls(&self) -> bool {
        self.next_id <= STREAM_ID_MAX
    }

    /// Whether all streams have ended, and no further one may begin.
    pub(super) fn is_over(&self) -> bool {
        !self.takes_calls() && self.streams.is_empty()
    }

    /// Frames as much of the calls as the server allows.
    pub(super) fn send_more(&mut self) {
        let mut sending = std::mem::take(&mut self.sending);
        sending.retain(|id| self.send_data(*id));
        while self.streams.len() < self.streams_max.unwrap_or(0) as usize
            && self.takes_calls()
            && self.output.pending().len() < OUTPUT_BYTES_MAX
            && let Some(call) = self.queued.pop_front()
        {
            if call.reply.is_closed() {
                continue;
            }
            let id = self.next_id;
            self.next_id += 2;
            self.send_headers(id, call.path);
            self.streams.insert(id, OpenStream { call, sent_bytes: 0, granted_bytes: 0, answer: Vec::new() });
            if self.send_data(id) {
                sending.push(id);
            }
        }
        self.sending = sending;
    }

    /// Frames the headers of a call. Header names are indexes into HPACK's static table (RFC 7541, appendix A).
    fn send_headers(&mut self, id: u32, path: &str) {
        let mut block = Vec::with_capacity(64);
        if self.common_headers == CommonHeaders::InEachCall {
            block.push(0x20); // the table has size 0, so it keeps none of the headers below
        }
        block.extend_from_slice(b"\x83\x86"); // :method POST, :scheme http
        append_header(&mut block, b"\x04", path); // :path
        if self.common_headers == CommonHeaders::InTable {
            block.extend_from_slice(b"\xc0\xbf\xbe"); // entries 64, 63 and 62
        } else {
            append_header(&mut block, b"\x41", &self.authority); // :authority
            append_header(&mut block, b"\x5f", "application/grpc"); // content-type
            append_header(&mut block, b"\x40\x02te", "trailers");
        }
        if self.common_headers == CommonHeaders::NotSent {
            self.common_headers = CommonHeaders::InTable;
        }
        append_frame(&mut self.output, HEADERS, END_HEADERS, id, &block);
    }

    /// Frames as much of a stream's request as the flow-control windows allow. Returns whether a part is left.
    fn send_data(&mut self, id: u32) -> bool {
        let Some(stream) = self.streams.get_mut(&id) else { return false };
        while let rest @ [_, ..] = &stream.call.request[stream.sent_bytes..] {
            let stream_window_bytes = self.stream_window_bytes + stream.granted_bytes - stream.sent_bytes as i64;
            let window_bytes = stream_window_bytes.min(self.connection_window_bytes);
            if window_bytes <= 0 || self.output.pending().len() >= OUTPUT_BYTES_MAX {
                return true;
            }
            let count = rest.len().min(PAYLOAD_BYTES_MAX).min(window_bytes as usize);
            append_frame(&mut self.output, DATA, if count == rest.len() { END_STREAM } else { 0 }, id, &rest[..count]);
            stream.sent_bytes += count;
            self.connection_window_bytes -= count as i64;
        }
        false
    }

    /// Handles the whole frames of `input`, and returns their length. An error ends the connection.
    pub(super) fn receive(&mut self, input: &[u8]) -> Result<usize, String> {
        let mut rest = input;
        while let Some((head, behind)) = rest.split_first_chunk::<FRAME_HEAD_BYTES>() {
            let length = u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize;
            if length > PAYLOAD_BYTES_MAX {
                return Err(MALFORMED.into());
            }
            let Some((payload, next)) = behind.split_at_checked(length) else { break };
            self.on_frame(head[3], head[4], first_31_bits(&head[5..])?, payload)?;
            rest = next;
        }
        Ok(input.len() - rest.len())
    }

    fn on_frame(&mut self, kind: u8, flags: u8, id: u32, payload: &[u8]) -> Result<(), String> {
        match kind {
            DATA => self.on_data(flags, id, payload)?,
            HEADERS => {
                self.headers_end_stream = flags & END_STREAM != 0;
                let priority_bytes = if flags & PRIORITY == 0 { 0 } else { 5 };
                self.on_headers(flags, id, without_padding(flags, payload)?.get(priority_bytes..).ok_or(MALFORMED)?)?;
            }
            CONTINUATION => self.on_headers(flags, id, payload)?,
            RST_STREAM => {
                if let Some(stream) = self.streams.remove(&id) {
                    _ = stream.call.reply.send(Err(Status::cancelled("the server has reset the stream")));
                }
            }
            SETTINGS if flags & ACK == 0 => self.on_settings(payload),
            PING if flags & ACK == 0 => append_frame(&mut self.output, PING, ACK, 0, payload),
            GOAWAY => {
                let (numbers, reason) = payload.split_at_checked(8).ok_or(MALFORMED)?;
                if numbers[4..] != [0; 4] {
                    return Err(format!("the server has ended the connection: {}", reason.escape_ascii()));
                }
                self.next_id = u32::MAX;
                for stream in self.streams.split_off(&(first_31_bits(numbers)? + 1)).into_values() {
                    _ = stream.call.reply.send(Err(Status::cancelled("the server is going away")));
                }
            }
            WINDOW_UPDATE if id == 0 => self.connection_window_bytes += i64::from(first_31_bits(payload)?),
            WINDOW_UPDATE => {
                if let Some(stream) = self.streams.get_mut(&id) {
                    stream.granted_bytes += i64::from(first_31_bits(payload)?);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn on_settings(&mut self, payload: &[u8]) {
        self.streams_max.get_or_insert(u32::MAX);
        for [high, low, value @ ..] in payload.as_chunks::<6>().0 {
            match ([*high, *low], u32::from_be_bytes(*value)) {
                ([0, HEADER_TABLE_SIZE], ..DEFAULT_TABLE_BYTES) => self.common_headers = CommonHeaders::InEachCall,
                ([0, MAX_CONCURRENT_STREAMS], count) => self.streams_max = Some(count),
                ([0, INITIAL_WINDOW_SIZE], bytes) => self.stream_window_bytes = bytes.into(),
                _ => {}
            }
        }
        append_frame(&mut self.output, SETTINGS, ACK, 0, &[]);
    }

    fn on_data(&mut self, flags: u8, id: u32, payload: &[u8]) -> Result<(), &'static str> {
        self.received_bytes += payload.len() as u32;
        if self.received_bytes >= WINDOW_BYTES / 2 {
            append_frame(
                &mut self.output,
                WINDOW_UPDATE,
                0,
                0,
                &std::mem::take(&mut self.received_bytes).to_be_bytes(),
            );
        }
        let Some(stream) = self.streams.get_mut(&id) else { return Ok(()) };
        stream.answer.extend_from_slice(without_padding(flags, payload)?);
        if stream.answer.len() > ANSWER_BYTES_MAX {
            self.end(id, Code::OutOfRange, &format!("the answer is longer than {ANSWER_BYTES_MAX} bytes"));
        } else if flags & END_STREAM != 0 {
            self.end(id, Code::Unknown, "the answer has no status");
        }
        Ok(())
    }

    /// Handles a fragment of a header block. Blocks of cancelled streams are decoded too, because any block may change
    /// the decoder's table.
    fn on_headers(&mut self, flags: u8, id: u32, fragment: &[u8]) -> Result<(), &'static str> {
        self.header_block.extend_from_slice(fragment);
        if flags & END_HEADERS == 0 {
            return if self.header_block.len() > ANSWER_BYTES_MAX { Err(MALFORMED) } else { Ok(()) };
        }
        let mut code = Code::Unknown;
        let mut message = String::new();
        let decoded = self.decoder.decode_with_cb(&self.header_block, |name, value| match &*name {
            b"grpc-status" => code = Code::from_bytes(&value),
            b"grpc-message" => message = percent_encoding::percent_decode(&value).decode_utf8_lossy().into_owned(),
            _ => {}
        });
        decoded.map_err(|_| MALFORMED)?;
        self.header_block.clear();
        if self.headers_end_stream {
            self.end(id, code, &message);
        }
        Ok(())
    }

    /// Gives a call its reply, and closes its stream if either side has not finished.
    fn end(&mut self, id: u32, code: Code, message: &str) {
        let Some(OpenStream { call, sent_bytes, answer, .. }) = self.streams.remove(&id) else { return };
        if sent_bytes < call.request.len() || answer.len() > ANSWER_BYTES_MAX {
            append_frame(&mut self.output, RST_STREAM, 0, id, &CANCEL.to_be_bytes());
        }
        _ = call.reply.send(if code == Code::Ok { Ok(answer) } else { Err(Status::new(code, message)) });
    }

    /// Drops the calls that nobody awaits any more.
    pub(super) fn cancel_abandoned(&mut self) {
        self.queued.retain(|call| !call.reply.is_closed());
        for (id, _) in self.streams.extract_if(.., |_, stream| stream.call.reply.is_closed()) {
            append_frame(&mut self.output, RST_STREAM, 0, id, &CANCEL.to_be_bytes());
        }
    }

    /// Ends all calls, because the connection has ended.
    pub(super) fn fail_all(self, reason: &str) {
        for call in self.streams.into_values().map(|stream| stream.call).chain(self.queued) {
            _ = call.reply.send(Err(Status::cancelled(reason)));
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::{Rng as _, SeedableRng as _};
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    /// What a call gets if the server sends `input` in pieces of `piece_bytes`, and then hangs up.
    fn reply_to(input: &[u8], piece_bytes: usize) -> Result<Vec<u8>, Code> {
        let mut calls = Http2Calls::new("host");
        let (reply, mut answer) = oneshot::channel();
        calls.queued.push_back(UnaryCall { path: "/", request: vec![0; 5], reply });
        calls.on_settings(&[]);
        calls.send_more();
        let mut received = Vec::new();
        for piece in input.chunks(piece_bytes) {
            received.extend_from_slice(piece);
            let Ok(consumed) = calls.receive(&received) else { break };
            received.drain(..consumed);
        }
        calls.fail_all("");
        answer.try_recv().unwrap().map_err(|status| status.code())
    }

    #[test]
    fn a_call_gets_one_reply_however_the_frames_are_split_or_damaged() {
        let mut frames = SendBuffer::new();
        append_frame(&mut frames, HEADERS, END_HEADERS | PADDED | PRIORITY, 1, b"\x01\0\0\0\0\x10\x88\0");
        append_frame(&mut frames, DATA, PADDED, 1, b"\x02body\0\0");
        append_frame(&mut frames, HEADERS, END_STREAM, 1, b"\x40\x0bgrpc-");
        append_frame(&mut frames, CONTINUATION, END_HEADERS, 1, b"status\x01\x30");
        assert_eq!(reply_to(frames.pending(), 1), Ok(b"body".to_vec()));
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for _ in 0..5_000 {
            let mut input = frames.pending().to_vec();
            input[random.random_range(0..frames.pending().len())] = random.random::<u8>() >> random.random_range(0..8);
            assert_eq!(reply_to(&input, random.random_range(1..20)), reply_to(&input, input.len()));
        }
    }
}
