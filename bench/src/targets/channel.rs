//! Unary gRPC calls on one HTTP/2 connection, which reconnects when it breaks.
//!
//! This needs much less CPU than the clients of tonic and h2. On the
//! cluster's machine, the generator's CPU time is taken from the servers.
//!
//! Invariants: calls that begin in one turn of the runtime share writes; calls wait while there is no connection, and
//! fail with [`Code::Cancelled`](tonic::Code::Cancelled) when their connection breaks. Callers must apply their own
//! timeout.

mod http2;

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use prost::Message;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{interval, sleep, timeout};
use tonic::Status;
use tonic::codegen::http::Uri;

use self::http2::{Http2Calls, UnaryCall};

/// How often the calls that nobody awaits any more are cancelled.
const CANCEL_INTERVAL: Duration = Duration::from_secs(1);
const READ_BYTES: usize = 64 << 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause between reconnect attempts.
const RECONNECT_PAUSE: Duration = Duration::from_millis(20);

/// A connection; clones share it.
#[derive(Clone)]
pub struct Channel {
    /// The callers bound the number of calls.
    calls: mpsc::UnboundedSender<UnaryCall>,
    is_connected: Arc<AtomicBool>,
}

impl Channel {
    /// Connects to `http://HOST:PORT`, and reconnects as needed while the runtime runs.
    pub(super) async fn connect(origin: Uri) -> io::Result<Self> {
        let stream = dial(&origin).await?;
        let (calls, new_calls) = mpsc::unbounded_channel();
        let is_connected = Arc::new(AtomicBool::new(true));
        tokio::spawn(keep(origin, stream, new_calls, Arc::clone(&is_connected)));
        Ok(Self { calls, is_connected })
    }

    pub(super) fn is_connected(&self) -> bool {
        self.is_connected.load(Ordering::Relaxed)
    }
}

async fn keep(
    origin: Uri,
    stream: TcpStream,
    mut new_calls: mpsc::UnboundedReceiver<UnaryCall>,
    is_connected: Arc<AtomicBool>,
) {
    let authority = origin.authority().map_or("", |authority| authority.as_str());
    let mut calls = Http2Calls::new(authority);
    let mut dialed = Ok(stream);
    while !new_calls.is_closed() {
        if let Ok(stream) = dialed {
            let ended = serve(stream, &mut calls, &mut new_calls, &is_connected).await;
            is_connected.store(false, Ordering::Relaxed);
            let reason = ended.map_or_else(|error| error.to_string(), |()| "the connection was closed".to_owned());
            std::mem::replace(&mut calls, Http2Calls::new(authority)).fail_all(&reason);
        }
        sleep(RECONNECT_PAUSE).await;
        dialed = dial(&origin).await;
        calls.queued.extend(std::iter::from_fn(|| new_calls.try_recv().ok()));
        calls.cancel_abandoned();
    }
}

/// Moves bytes between the socket and `calls` until the connection ends.
async fn serve(
    mut stream: TcpStream,
    calls: &mut Http2Calls,
    new_calls: &mut mpsc::UnboundedReceiver<UnaryCall>,
    is_connected: &AtomicBool,
) -> io::Result<()> {
    let (mut reader, mut writer) = stream.split();
    let mut input = Vec::with_capacity(READ_BYTES);
    let mut cancels = interval(CANCEL_INTERVAL);
    while !calls.is_over() {
        calls.queued.extend(std::iter::from_fn(|| new_calls.try_recv().ok()));
        calls.send_more();
        is_connected.store(calls.takes_calls(), Ordering::Relaxed);
        tokio::select! {
            biased;
            count = writer.write(calls.output.pending()), if !calls.output.is_empty() => calls.output.sent(count?),
            count = reader.read_buf(&mut input) => {
                if count? == 0 {
                    break;
                }
                let consumed = calls.receive(&input).map_err(io::Error::other)?;
                input.drain(..consumed);
            }
            call = new_calls.recv() => match call {
                Some(call) => calls.queued.push_back(call),
                None => break,
            },
            _ = cancels.tick() => calls.cancel_abandoned(),
        }
    }
    Ok(())
}

async fn dial(origin: &Uri) -> io::Result<TcpStream> {
    let address = (origin.host().unwrap_or_default(), origin.port_u16().unwrap_or(80));
    let stream = timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await??;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// One call with one message each way ("gRPC over HTTP2", doc/PROTOCOL-HTTP2.md of grpc).
pub(super) async fn unary<A: Message + Default>(
    channel: Channel,
    path: &'static str,
    request: impl Message,
) -> Result<A, Status> {
    let (reply, answer) = oneshot::channel();
    _ = channel.calls.send(UnaryCall { path, request: framed(&request), reply }); // a failure drops `reply`
    decoded(&answer.await.map_err(|_| Status::cancelled("the connection is given up"))??)
}

/// Encodes a message after its gRPC prefix: a zero for "not compressed", and the length.
fn framed(message: &impl Message) -> Vec<u8> {
    let length = message.encoded_len();
    let mut bytes = Vec::with_capacity(5 + length);
    bytes.push(0);
    bytes.extend((length as u32).to_be_bytes());
    message.encode(&mut bytes).expect("a vector grows");
    bytes
}

/// The message in the body of an answer.
fn decoded<A: Message + Default>(bytes: &[u8]) -> Result<A, Status> {
    match bytes.split_first_chunk::<5>() {
        Some(([0, length @ ..], message)) if u32::from_be_bytes(*length) as usize == message.len() => {
            A::decode(message).map_err(|error| Status::internal(error.to_string()))
        }
        _ => Err(Status::internal("the answer is not one uncompressed message")),
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;
    use tonic::codegen::Bytes;
    use tonic::codegen::http::{HeaderMap, Response};

    use super::super::grpc::Empty;
    use super::*;

    /// Answers one call of a connection with an empty message, and hangs up.
    async fn answer_one(listener: &TcpListener) {
        let mut connection = h2::server::handshake(listener.accept().await.unwrap().0).await.unwrap();
        let (_, mut answer) = connection.accept().await.unwrap().unwrap();
        let mut stream = answer.send_response(Response::new(()), false).unwrap();
        stream.send_data(Bytes::from_static(&[0; 5]), false).unwrap();
        let ended = HeaderMap::from_iter([("grpc-status".parse().unwrap(), "0".parse().unwrap())]);
        stream.send_trailers(ended).unwrap();
        connection.graceful_shutdown();
        while connection.accept().await.is_some() {}
    }

    #[test]
    fn only_one_whole_message_is_a_success() {
        let code = |bytes: &[u8]| decoded::<u32>(bytes).map_err(|status| status.code());
        let seven = framed(&7_u32);
        assert_eq!(*seven, [0, 0, 0, 0, 2, 8, 7]);
        assert_eq!(code(&seven), Ok(7));
        for wrong in [&[][..], &seven[..6], &seven.repeat(2), &[1, 0, 0, 0, 0]] {
            assert_eq!(code(wrong), Err(tonic::Code::Internal), "{wrong:?}");
        }
    }

    /// Echoes each call, and ends it with the status that its path names.
    async fn echo(listener: TcpListener, builder: h2::server::Builder) {
        let mut connection = builder.handshake::<_, Bytes>(listener.accept().await.unwrap().0).await.unwrap();
        while let Some(Ok((mut request, mut answer))) = connection.accept().await {
            tokio::spawn(async move {
                assert_eq!(request.headers()["content-type"], "application/grpc");
                let mut stream = answer.send_response(Response::new(()), false).unwrap();
                while let Some(Ok(data)) = request.body_mut().data().await {
                    request.body_mut().flow_control().release_capacity(data.len()).unwrap();
                    stream.send_data(data, false).unwrap();
                }
                let headers = match &request.uri().path()[1..] {
                    "reset" => return,
                    "never" => std::future::pending().await,
                    "none" => [("other", "1"), ("grpc-message", "")],
                    // So long a message needs a CONTINUATION frame.
                    "14" => [("grpc-status", "14"), ("grpc-message", &*"X".repeat(20_000).leak())],
                    code => [("grpc-status", code), ("other", "1")],
                };
                let headers = headers.map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
                stream.send_trailers(HeaderMap::from_iter(headers)).unwrap();
            });
        }
    }

    #[tokio::test]
    async fn calls_keep_to_the_limits_of_the_server_and_end_with_its_status() {
        for (streams_max, window_bytes, table_bytes) in [(100, 1 << 20, 4_096), (1, 10_000, 0)] {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let origin = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
            let mut builder = h2::server::Builder::new();
            builder
                .max_concurrent_streams(streams_max)
                .initial_window_size(window_bytes)
                .header_table_size(table_bytes);
            tokio::spawn(echo(listener, builder));
            let channel = Channel::connect(origin).await.unwrap();
            assert!(timeout(Duration::from_millis(50), unary::<u32>(channel.clone(), "/never", 1)).await.is_err());
            // Together they exceed the windows in both directions.
            let values = [0, 1, 16_384, 3 << 20, 3 << 20, 3 << 20, 9].map(|length| vec![7_u8; length]);
            let calls = values.clone().map(|value| tokio::spawn(unary::<Vec<u8>>(channel.clone(), "/0", value)));
            for (call, value) in calls.into_iter().zip(values) {
                assert!(call.await.unwrap().unwrap() == value);
            }
            for (path, code) in
                [("/14", tonic::Code::Unavailable), ("/none", tonic::Code::Unknown), ("/reset", tonic::Code::Cancelled)]
            {
                assert_eq!(unary::<u32>(channel.clone(), path, 1).await.unwrap_err().code(), code);
            }
        }
    }

    #[test]
    fn a_connection_that_broke_is_made_again() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let origin = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
            let server = tokio::spawn(async move {
                for _ in 0..3 {
                    answer_one(&listener).await;
                }
            });
            let channel = Channel::connect(origin).await.unwrap();
            let mut answered = 0;
            while answered < 3 {
                // A call that starts while the connection is closing is cancelled.
                match unary::<Empty>(channel.clone(), "/service/Method", Empty {}).await {
                    Ok(Empty {}) => answered += 1,
                    Err(status) => assert_eq!(status.code(), tonic::Code::Cancelled, "{status}"),
                }
            }
            server.await.unwrap();
        });
    }
}
