//! Calls against servers of `h2`, and against one that writes its frames by hand to end connections as nginx does.

use std::sync::Mutex;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tonic::codegen::http::HeaderMap;

use super::*;

const TIMEOUT: Duration = Duration::from_secs(60);

async fn listen() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").await.unwrap()
}

/// A channel with one link to each listener.
async fn channel_to(listeners: &[&TcpListener]) -> Channel {
    let origin = |listener: &&TcpListener| Origin::parse(&listener.local_addr().unwrap().to_string(), None).unwrap();
    Channel::connect(listeners.iter().map(origin).collect(), &Access::default(), TIMEOUT).await.unwrap()
}

#[test]
fn only_one_whole_message_is_a_success() {
    let code = |bytes: &[u8]| decoded::<u32>(bytes).map_err(|status| status.code());
    let seven = [0, 0, 0, 0, 2, 8, 7];
    assert_eq!(code(&seven), Ok(7));
    for wrong in [&[][..], &seven[..6], &seven.repeat(2), &[1, 0, 0, 0, 0]] {
        assert_eq!(code(wrong), Err(Code::Internal), "{wrong:?}");
    }
}

/// Echoes each call, and ends it with the status that its path names.
async fn echo(listener: TcpListener, builder: h2::server::Builder) {
    let socket = listener.accept().await.unwrap().0;
    socket.set_nodelay(true).unwrap();
    let mut connection = builder.handshake::<_, Bytes>(socket).await.unwrap();
    while let Some(Ok((mut request, mut answer))) = connection.accept().await {
        tokio::spawn(async move {
            assert_eq!(request.headers()["content-type"], "application/grpc");
            let mut stream = answer.send_response(Response::new(()), false).unwrap();
            while let Some(Ok(data)) = request.body_mut().data().await {
                request.body_mut().flow_control().release_capacity(data.len()).unwrap();
                _ = stream.send_data(data, false);
            }
            let headers = match &request.uri().path()[1..] {
                "reset" => return,
                "never" => std::future::pending().await,
                "none" => [("other", "1"), ("grpc-message", "")],
                "damaged" => [("grpc-status", "3"), ("grpc-status-details-bin", "!")],
                // So long a message needs a CONTINUATION frame.
                "14" => [("grpc-status", "14"), ("grpc-message", &*"X".repeat(20_000).leak())],
                code => [("grpc-status", code), ("other", "1")],
            };
            let headers = headers.map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
            _ = stream.send_trailers(HeaderMap::from_iter(headers));
        });
    }
}

#[tokio::test]
async fn calls_keep_to_the_limits_of_the_server_and_end_with_its_status() {
    for (streams_max, window_bytes, table_bytes) in [(100, 1 << 20, 4_096), (1, 10_000, 0)] {
        let listener = listen().await;
        let channel = channel_to(&[&listener]).await;
        let mut builder = h2::server::Builder::new();
        builder.max_concurrent_streams(streams_max).initial_window_size(window_bytes).header_table_size(table_bytes);
        tokio::spawn(echo(listener, builder));
        assert!(timeout(Duration::from_millis(50), unary::<u32>(channel.clone(), "/never", 1)).await.is_err());

        // Together they exceed the windows in both directions.
        let values = [0, 1, 16_384, 3 << 20, 3 << 20, 3 << 20, 9].map(|length| vec![7_u8; length]);
        let calls = values.clone().map(|value| tokio::spawn(unary::<Vec<u8>>(channel.clone(), "/0", value)));
        for (call, value) in calls.into_iter().zip(values) {
            assert!(call.await.unwrap().unwrap() == value);
        }

        let too_long = unary::<Vec<u8>>(channel.clone(), "/0", vec![7; ANSWER_BYTES_MAX]).await;
        assert_eq!(too_long.unwrap_err().code(), Code::OutOfRange);
        for (path, code) in [
            ("/14", Code::Unavailable),
            ("/none", Code::Unknown),
            ("/damaged", Code::InvalidArgument),
            ("/reset", Code::Cancelled),
        ] {
            assert_eq!(unary::<u32>(channel.clone(), path, 1).await.unwrap_err().code(), code);
        }
    }
}

// The kinds of frames, and the codes of errors (RFC 9113, sections 6 and 7).
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const GOAWAY: u8 = 7;
const NO_ERROR: u32 = 0;
const INTERNAL_ERROR: u32 = 2;
const REFUSED_STREAM: u32 = 7;

/// The server's side of a connection, frame by frame.
struct Frames(TcpStream);

impl Frames {
    async fn accept(listener: &TcpListener) -> Self {
        let mut frames = Self(listener.accept().await.unwrap().0);
        frames.0.read_exact(&mut [0; b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".len()]).await.unwrap();
        frames.send(SETTINGS, 0, 0, &[]).await;
        frames
    }

    async fn send(&mut self, kind: u8, flags: u8, id: u32, payload: &[u8]) {
        let length = (payload.len() as u32).to_be_bytes();
        self.0.write_all(&[&length[1..], &[kind, flags], &id.to_be_bytes(), payload].concat()).await.unwrap();
    }

    /// The stream and the number of the next call.
    async fn next_call(&mut self) -> (u32, u32) {
        loop {
            let mut head = [0; 9];
            self.0.read_exact(&mut head).await.unwrap();
            let mut payload = vec![0; u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize];
            self.0.read_exact(&mut payload).await.unwrap();
            if head[3] == DATA {
                return (u32::from_be_bytes(head[5..].try_into().unwrap()), decoded(&payload).unwrap());
            }
        }
    }

    /// Answers a call with an empty message.
    async fn answer(&mut self, id: u32) {
        self.send(HEADERS, 0x04, id, b"\x88").await;
        self.send(DATA, 0, id, &[0; 5]).await;
        self.send(HEADERS, 0x05, id, b"\x00\x0bgrpc-status\x010").await;
    }

    async fn go_away(&mut self, last_id: u32, code: u32) {
        self.send(GOAWAY, 0, 0, &[last_id.to_be_bytes(), code.to_be_bytes()].concat()).await;
    }

    /// Closes the connection without a reset, which could overtake the last frames.
    async fn close(mut self) {
        self.0.shutdown().await.unwrap();
        _ = self.0.read_to_end(&mut Vec::new()).await;
    }
}

/// Makes the calls 1 to `count` at once, while `first` serves the first connection of `listeners[0]`. The next
/// connection of the last listener answers everything. Returns the codes of the calls, and which of them came there.
async fn calls_after(listeners: &[&TcpListener], count: u32, first: impl AsyncFnOnce(Frames)) -> (Vec<Code>, Vec<u32>) {
    let channel = channel_to(listeners).await;
    let calls: Vec<_> = (1..=count).map(|number| tokio::spawn(unary::<()>(channel.clone(), "/a/B", number))).collect();

    let repeated = Mutex::new(Vec::new());
    let second = async {
        let mut frames = Frames::accept(listeners[listeners.len() - 1]).await;
        loop {
            let (id, number) = frames.next_call().await;
            repeated.lock().unwrap().push(number);
            frames.answer(id).await;
        }
    };
    let client = async {
        let mut codes = Vec::new();
        for call in calls {
            codes.push(call.await.unwrap().map_or_else(|status| status.code(), |()| Code::Ok));
        }

        // A call that was wrongly repeated would arrive before this one.
        let last = Channel { own: listeners.len() - 1, ..channel };
        unary::<()>(last, "/a/B", count + 1).await.unwrap();
        codes
    };

    let frames = Frames::accept(listeners[0]).await;
    let codes = tokio::select! {
        codes = timeout(TIMEOUT, client) => codes.unwrap(),
        _ = async { tokio::join!(first(frames), second) } => unreachable!("the server never ends"),
    };
    let mut repeated = repeated.into_inner().unwrap();
    assert_eq!(repeated.pop(), Some(count + 1));
    repeated.sort_unstable();
    (codes, repeated)
}

async fn read_calls(frames: &mut Frames, count: u32) {
    for number in 1..=count {
        assert_eq!(frames.next_call().await, (2 * number - 1, number));
    }
}

#[tokio::test]
async fn after_a_goaway_only_the_unprocessed_calls_are_repeated() {
    for code in [NO_ERROR, INTERNAL_ERROR] {
        // The first call is answered behind the GOAWAY. The second was accepted, so it may have taken effect.
        let ended = calls_after(&[&listen().await], 4, async |mut frames| {
            read_calls(&mut frames, 4).await;
            frames.go_away(3, code).await;
            frames.answer(1).await;
            frames.close().await;
        })
        .await;
        assert_eq!(ended, (vec![Code::Ok, Code::Cancelled, Code::Ok, Code::Ok], vec![3, 4]));
    }
}

#[tokio::test]
async fn a_call_goes_to_another_server_if_its_own_does_not_come_back() {
    // The first server accepts no further connection, but its port does until the listener is shut down.
    let (leaving, staying) = (listen().await, listen().await);
    let listeners = [&leaving, &staying];
    let ended = calls_after(&listeners, 2, async |mut frames| {
        read_calls(&mut frames, 2).await;
        socket2::SockRef::from(&leaving).shutdown(std::net::Shutdown::Both).unwrap();
        frames.go_away(0, NO_ERROR).await;
        frames.close().await;
    })
    .await;
    assert_eq!(ended, (vec![Code::Ok; 2], vec![1, 2]));
}

#[tokio::test]
async fn a_broken_connection_fails_its_calls_and_is_made_again() {
    let ended = calls_after(&[&listen().await], 2, async |mut frames| read_calls(&mut frames, 2).await).await;
    assert_eq!(ended, (vec![Code::Cancelled; 2], vec![]));
}

#[tokio::test]
async fn of_the_reset_calls_only_a_refused_one_is_repeated() {
    let ended = calls_after(&[&listen().await], 3, async |mut frames| {
        read_calls(&mut frames, 3).await;
        for (id, code) in [(1, NO_ERROR), (3, INTERNAL_ERROR), (5, REFUSED_STREAM)] {
            frames.send(RST_STREAM, 0, id, &code.to_be_bytes()).await;
        }
        assert_eq!(frames.next_call().await, (7, 3));
        frames.go_away(7, NO_ERROR).await;
        frames.answer(7).await;
        frames.close().await;
    })
    .await;
    assert_eq!(ended, (vec![Code::Cancelled, Code::Cancelled, Code::Ok], vec![]));
}

#[tokio::test]
async fn a_silent_server_holds_no_more_than_the_bound_of_its_link_even_of_abandoned_calls() {
    const VALUE_BYTES: usize = 1 << 20;
    let (silent, other) = (listen().await, listen().await);
    let channel = channel_to(&[&silent, &other]).await;

    let mut taken = 0;
    while let Some(reserved) = channel.reserve(0, VALUE_BYTES) {
        let call = unary::<()>(reserved, "/a/B", vec![0_u8; VALUE_BYTES]);
        assert!(timeout(Duration::ZERO, call).await.is_err());
        taken += 1;
        assert!(taken * VALUE_BYTES <= HELD_BYTES_MAX / 2, "the link takes more than its share");
    }
    assert!(taken > 1 && channel.reserve(1, VALUE_BYTES).is_some());

    // The bytes go with their connection.
    drop(silent.accept().await.unwrap());
    let has_room = async {
        while channel.shared.links[0].reserve(HELD_BYTES_MAX / 2).is_none() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    timeout(TIMEOUT, has_room).await.unwrap();
}
