//! Unary gRPC calls on one HTTP/2 connection, which reconnects when it breaks.
//!
//! This replaces tonic's client, which passes each call through three queues and tasks. In a closed loop on the
//! cluster's machine, the generator's CPU time is taken from the servers.
//!
//! Invariants: calls that begin in one turn of the runtime share writes; calls wait while there is no connection, and
//! fail with [`Code::Cancelled`](tonic::Code::Cancelled) when their connection breaks. Callers must apply their own
//! timeout.

use std::io;
use std::time::Duration;

use h2::client::{Builder, Connection, SendRequest};
use hyper::body::Bytes;
use hyper::header::{CONTENT_TYPE, HeaderValue, TE};
use hyper::http::uri::PathAndQuery;
use hyper::{HeaderMap, Request, Uri};
use prost::Message;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tonic::Status;

/// Flow-control windows per stream and per connection, the same as in tonic's channel.
const STREAM_WINDOW: u32 = 2 << 20;
const CONNECTION_WINDOW: u32 = 5 << 20;
/// Longest answer, as in other gRPC clients.
const ANSWER_BYTES_MAX: usize = 4 << 20;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause between reconnect attempts.
const RECONNECT_PAUSE: Duration = Duration::from_millis(20);

type Sender = SendRequest<Bytes>;

/// A connection; clones share it.
#[derive(Clone)]
pub struct Channel {
    origin: Uri,
    /// `None` while reconnecting.
    sender: watch::Receiver<Option<Sender>>,
}

impl Channel {
    /// Connects to `http://HOST:PORT`, and reconnects as needed while the runtime runs.
    pub(super) async fn connect(origin: Uri) -> io::Result<Self> {
        let (sender, connection) = dial(&origin).await?;
        let (current, kept) = watch::channel(Some(sender));
        tokio::spawn(keep(origin.clone(), connection, current));
        Ok(Self { origin, sender: kept })
    }

    pub(super) fn is_connected(&self) -> bool {
        self.sender.borrow().is_some()
    }
}

async fn keep(origin: Uri, mut connection: Connection<TcpStream, Bytes>, current: watch::Sender<Option<Sender>>) {
    loop {
        // The calls on this connection receive its error.
        let _ = (&mut connection).await;
        current.send_replace(None);
        loop {
            sleep(RECONNECT_PAUSE).await;
            if let Ok((sender, made)) = dial(&origin).await {
                connection = made;
                current.send_replace(Some(sender));
                break;
            }
        }
    }
}

async fn dial(origin: &Uri) -> io::Result<(Sender, Connection<TcpStream, Bytes>)> {
    let address = (origin.host().unwrap_or_default(), origin.port_u16().unwrap_or(80));
    let dialed = async {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        let mut builder = Builder::new();
        builder.initial_window_size(STREAM_WINDOW).initial_connection_window_size(CONNECTION_WINDOW);
        builder.enable_push(false).handshake(stream).await.map_err(io::Error::other)
    };
    timeout(CONNECT_TIMEOUT, dialed).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

#[expect(clippy::needless_pass_by_value, reason = "map_err gives it away")]
fn broken(error: h2::Error) -> Status {
    Status::cancelled(error.to_string())
}

/// One call with one message each way ("gRPC over HTTP2", doc/PROTOCOL-HTTP2.md of grpc).
pub(super) async fn unary<A: Message + Default>(
    mut channel: Channel,
    path: &'static str,
    request: impl Message,
) -> Result<A, Status> {
    let sender = channel.sender.wait_for(Option::is_some).await.ok().and_then(|sender| sender.clone());
    let mut sender = sender.ok_or_else(|| Status::cancelled("the connection is given up"))?;
    let (answer, mut stream) = sender.send_request(head(channel.origin, path)?, false).map_err(broken)?;
    stream.send_data(framed(&request), true).map_err(broken)?;
    let (head, mut body) = answer.await.map_err(broken)?.into_parts();
    let mut bytes = Vec::new();
    while let Some(data) = body.data().await.transpose().map_err(broken)? {
        body.flow_control().release_capacity(data.len()).map_err(broken)?;
        bytes.extend_from_slice(&data);
        if bytes.len() > ANSWER_BYTES_MAX {
            return Err(Status::out_of_range(format!("the answer is longer than {ANSWER_BYTES_MAX} bytes")));
        }
    }
    // An answer without a message may have its status in the head.
    decoded(&bytes, &body.trailers().await.map_err(broken)?.unwrap_or(head.headers))
}

fn head(origin: Uri, path: &'static str) -> Result<Request<()>, Status> {
    let mut uri = origin.into_parts();
    uri.path_and_query = Some(PathAndQuery::from_static(path));
    let head = Request::post(uri)
        .header(TE, HeaderValue::from_static("trailers"))
        .header(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    head.body(()).map_err(|error| Status::internal(error.to_string()))
}

/// Encodes a message after its gRPC prefix: a zero for "not compressed", and the length.
fn framed(message: &impl Message) -> Bytes {
    let length = message.encoded_len();
    let mut bytes = Vec::with_capacity(5 + length);
    bytes.push(0);
    bytes.extend((length as u32).to_be_bytes());
    message.encode(&mut bytes).expect("a vector grows");
    bytes.into()
}

/// The message of an answer, if the call succeeded.
fn decoded<A: Message + Default>(bytes: &[u8], trailers: &HeaderMap) -> Result<A, Status> {
    if trailers.get("grpc-status").is_none_or(|code| code != "0") {
        return Err(Status::from_header_map(trailers).unwrap_or_else(|| Status::unknown("the answer has no status")));
    }
    match bytes.split_first_chunk::<5>() {
        Some(([0, length @ ..], message)) if u32::from_be_bytes(*length) as usize == message.len() => {
            A::decode(message).map_err(|error| Status::internal(error.to_string()))
        }
        _ => Err(Status::internal("the answer is not one uncompressed message")),
    }
}

#[cfg(test)]
mod tests {
    use hyper::Response;
    use tokio::net::TcpListener;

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
    fn only_one_whole_message_with_status_zero_is_a_success() {
        let status = |code: &str| HeaderMap::from_iter([("grpc-status".parse().unwrap(), code.parse().unwrap())]);
        let code = |bytes: &[u8], trailers| decoded::<u32>(bytes, &trailers).map_err(|status| status.code());
        let seven = framed(&7_u32);
        assert_eq!(*seven, [0, 0, 0, 0, 2, 8, 7]);
        assert_eq!(code(&seven, status("0")), Ok(7));
        assert_eq!(code(&seven, status("14")), Err(tonic::Code::Unavailable));
        assert_eq!(code(&seven, HeaderMap::new()), Err(tonic::Code::Unknown));
        for wrong in [&[][..], &seven[..6], &seven.repeat(2), &[1, 0, 0, 0, 0]] {
            assert_eq!(code(wrong, status("0")), Err(tonic::Code::Internal), "{wrong:?}");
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
