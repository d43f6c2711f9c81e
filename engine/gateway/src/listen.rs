//! Accepts connections and serves HTTP/1.1 or HTTP/2, depending on their first bytes.
//!
//! Invariants:
//! - A connection is served only while it has a slot (`slots`). One per listener waits for a slot here, further ones
//!   in the kernel.
//! - A connection is closed if a request head or the HTTP/2 preface does not arrive in time, even if it sent nothing.
//! - Each connection costs two tasks: one serves it, and one watches its limits. Both run on one thread (`threads`).
//! - On shutdown nothing more is accepted, and each connection closes after its current request.
//! - A client that stops reading its responses is disconnected (`answers`).

use std::convert::Infallible;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::AsFd;
use std::sync::Arc;
use std::time::Duration;

use ringraft_net::protocols::{HTTP2_BEGIN, Opening};
use ringraft_net::socket::{self, SocketOptions};
use ringraft_net::tls::{FIRST_BYTE, Mode, Tls, explained};
use ringraft_net::wire::RefusalCode;
use rustix::net::{RecvFlags, SendFlags, recv, send};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_rustls::server::TlsStream;
use tracing::{debug, warn};

use crate::auth::callers::{ClientIdentity, RequestSource};
use crate::auth::unverified::UnverifiedClient;
use crate::entrance::{ClientEntrance, Entrance};
use crate::limits::answers::ClientOutbox;
use crate::limits::slots::{ConnectionSlot, ConnectionSlots, SlotTicket};
use crate::settings::{OwnNode, Settings};
use crate::state::ClientNames;
use crate::threads::Threads;
use crate::{http1, http2};

/// Pause after an accept that failed: usually file descriptors have run out.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// Pause between peeks at a connection that has not yet sent enough to identify its protocol.
const PEEK_PAUSE: Duration = Duration::from_millis(10);
/// The start of every HTTP/2 connection. We wait for all of it, because keep-alive pings only start after it.
const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// How long a client has to read a refusal or a TLS alert.
const LAST_WORDS: Duration = Duration::from_millis(200);
/// How many bytes of a refused client's input are read and dropped.
const LAST_BYTES: u64 = 64 << 10;

/// Where connections come from.
pub(crate) enum Listener {
    Own(TcpListener),
    /// A shard listens at this address, and passes the connections that speak HTTP through this channel.
    OfShard(Option<SocketAddr>, mpsc::Receiver<std::net::TcpStream>),
}

impl Listener {
    pub(crate) fn address(&self) -> Option<SocketAddr> {
        match self {
            Self::Own(listener) => listener.local_addr().ok(),
            Self::OfShard(address, _) => *address,
        }
    }

    async fn accept(&mut self) -> io::Result<(TcpStream, SocketAddr)> {
        match self {
            Self::Own(listener) => listener.accept().await,
            Self::OfShard(_, handed) => loop {
                let Some(stream) = handed.recv().await else { return std::future::pending().await };
                let Ok(from) = stream.peer_addr() else { continue }; // already closed
                stream.set_nonblocking(true)?;
                return Ok((TcpStream::from_std(stream)?, from));
            },
        }
    }
}

/// Each connection holds a clone. Nothing is sent, so the receiver returns when all of them have ended.
type OpenConnection = mpsc::Sender<Infallible>;

/// The listeners of a gateway and their connections.
pub(crate) struct Listeners {
    threads: Arc<Threads>,
    node: Arc<OwnNode>,
    slots: Arc<ConnectionSlots>,
    settings: Arc<Settings>,
    stopped: watch::Receiver<bool>,
    open: OpenConnection,
    all_closed: mpsc::Receiver<Infallible>,
    accepting: JoinSet<()>,
}

impl Listeners {
    pub(crate) fn new(
        settings: &Settings,
        threads: Arc<Threads>,
        node: Arc<OwnNode>,
        slots: Arc<ConnectionSlots>,
        stopped: watch::Receiver<bool>,
    ) -> Self {
        let (open, all_closed) = mpsc::channel(1);
        Self {
            threads,
            node,
            slots,
            settings: Arc::new(settings.clone()),
            stopped,
            open,
            all_closed,
            accepting: JoinSet::new(),
        }
    }

    /// Serves a socket from now on. `routes` has the routes of each thread.
    pub(crate) fn serve(&mut self, listener: Listener, routes: Vec<Entrance>) {
        self.serve_with(listener, routes, self.settings.tls.clone(), false);
    }

    /// Serves without TLS, whatever the TLS mode. For probes and monitoring, which see no stored data.
    pub(crate) fn serve_plain(&mut self, listener: Listener, routes: Vec<Entrance>) {
        self.serve_with(listener, routes, Tls::default(), true);
    }

    fn serve_with(&mut self, mut listener: Listener, routes: Vec<Entrance>, tls: Tls, for_watchers: bool) {
        let acceptor = Acceptor {
            threads: Arc::clone(&self.threads),
            node: Arc::clone(&self.node),
            for_watchers,
            slots: Arc::clone(&self.slots),
            settings: Arc::clone(&self.settings),
            open: self.open.clone(),
            stopped: self.stopped.clone(),
            routes: routes.into_iter().map(Arc::new).collect(),
            tls,
        };
        let mut stopped = self.stopped.clone();
        self.accepting.spawn(async move {
            tokio::select! {
                () = acceptor.accept(&mut listener) => {}
                _ = stopped.wait_for(|stopped| *stopped) => {}
            }
        });
    }

    /// Runs until asked to stop, then waits at most `drain` for requests in flight.
    pub(crate) async fn run(mut self, drain: Duration) {
        while self.accepting.join_next().await.is_some() {}
        // Even without listeners, wait for the stop signal.
        let _ = self.stopped.wait_for(|stopped| *stopped).await;
        drop(self.open);
        if timeout(drain, self.all_closed.recv()).await.is_err() {
            warn!(?drain, "requests are still under way; the gateway ends without them");
        }
    }
}

struct Acceptor {
    threads: Arc<Threads>,
    node: Arc<OwnNode>,
    /// This listener needs no authentication, because it exposes no stored data.
    for_watchers: bool,
    slots: Arc<ConnectionSlots>,
    settings: Arc<Settings>,
    open: OpenConnection,
    stopped: watch::Receiver<bool>,
    /// By thread.
    routes: Vec<Arc<Entrance>>,
    tls: Tls,
}

impl Acceptor {
    async fn accept(&self, listener: &mut Listener) {
        loop {
            let (stream, from, port) = match listener.accept().await {
                Ok((stream, from)) => (stream, from.ip().to_canonical(), from.port()),
                Err(error) => {
                    warn!(%error, "cannot accept a connection");
                    sleep(ACCEPT_PAUSE).await;
                    continue;
                }
            };
            let Some(slot) = self.slots.take(from).await else {
                refuse_surplus(&stream);
                continue;
            };
            // If input has already arrived, record that now. The connection's task may wait for its thread while more
            // connections are accepted, and the connection must not be evicted as silent in the meantime.
            if recv(&stream, &mut [0], RecvFlags::PEEK | RecvFlags::DONTWAIT).is_ok_and(|(count, _)| count > 0) {
                slot.ticket().begin();
            }

            // Take the socket from this thread's runtime, or this thread would wake for each of its requests.
            let stream = match stream.into_std() {
                Ok(stream) => stream,
                Err(error) => {
                    warn!(%error, "cannot pass a connection to its thread");
                    continue;
                }
            };
            let (stopped, open) = (self.stopped.clone(), self.open.clone());
            self.threads.spawn_connection(|thread| {
                let admission = Admission { routes: Arc::clone(&self.routes[thread]), stopped, slot, open };
                self.serve(stream, from, port, admission)
            });
        }
    }

    /// The task of a connection.
    fn serve(
        &self,
        stream: std::net::TcpStream,
        from: IpAddr,
        port: u16,
        mut admission: Admission,
    ) -> impl Future<Output = ()> + use<> {
        let (settings, node, tls) = (Arc::clone(&self.settings), Arc::clone(&self.node), self.tls.clone());
        let (mut stopped, for_watchers) = (self.stopped.clone(), self.for_watchers);
        async move {
            let ticket = admission.slot.ticket();
            let begin = tokio::select! {
                begin = timeout(settings.head_timeout, begin(stream, &tls, &settings, &node, &ticket)) => begin,
                () = admission.slot.is_displaced() => return,
                _ = stopped.wait_for(|stopped| *stopped) => return,
            };

            let served = match begin {
                Ok(Ok(Begun::Plain(stream, is_http2))) => {
                    let _plain = tls.count_plain();
                    let names = ClientNames { from: Some(from), port, ..ClientNames::default() };
                    let client = if for_watchers { ClientIdentity::Watching } else { ClientIdentity::Named(names) };
                    connection(stream, client, is_http2, admission, &settings).await
                }
                Ok(Ok(Begun::Secured(stream, is_http2))) => {
                    let client = match tls.proven(stream.get_ref().1) {
                        Some(proven) => ClientIdentity::Named(ClientNames {
                            proven,
                            from: Some(from),
                            port,
                            ..ClientNames::default()
                        }),
                        None => ClientIdentity::Unnamed(UnverifiedClient::new(from, port)),
                    };
                    connection(*stream, client, is_http2, admission, &settings).await
                }
                Ok(Err(error)) => Err(error),
                Err(_) => return,
            };
            if let Err(error) = served {
                debug!(%error, "a connection ended");
            }
        }
    }
}

/// Sends a client the error that its address has too many connections, if its request has already arrived. Waiting for
/// the request would take a slot.
fn refuse_surplus(stream: &TcpStream) {
    const MESSAGE: &str = "half of http_connections_max are from this address: close some, or raise it";
    let mut request = vec![0; LAST_BYTES as usize];
    let Ok((count @ 1.., _)) = recv(stream, &mut request[..], RecvFlags::DONTWAIT) else { return };
    let opening = Opening::of(&request[..count]);
    if opening.is_http() {
        let mut refusal = Vec::new();
        opening.append_refusal(RefusalCode::TooManyConnections, MESSAGE, &mut refusal);
        _ = send(stream, &refusal, SendFlags::DONTWAIT | SendFlags::NOSIGNAL);
    }
}

/// The limit on unsent bytes that the kernel buffers for one connection, in addition to the bytes in flight.
///
/// The limit is 1/32,768 of the memory budget (`bodies_bytes_max` is 1/32 of that budget). The buffers of all
/// connections together then take less than a third of the budget.
fn unsent_bytes_max(settings: &Settings) -> u32 {
    u32::try_from(settings.bodies_bytes_max / 1_024).unwrap_or(u32::MAX).clamp(32 << 10, 4 << 20)
}

type AnyError = Box<dyn std::error::Error + Send + Sync>;

/// A connection whose protocol is known. The flag is true for HTTP/2.
enum Begun {
    Plain(TcpStream, bool),
    Secured(Box<TlsStream<TcpStream>>, bool),
}

/// Detects a connection's protocol, and refuses one that this listener does not serve.
async fn begin(
    stream: std::net::TcpStream,
    tls: &Tls,
    settings: &Settings,
    node: &OwnNode,
    ticket: &SlotTicket,
) -> Result<Begun, AnyError> {
    let mut stream = TcpStream::from_std(stream)?;

    // Also let the kernel drop a client that stops reading, whatever kind of data is pending.
    let options =
        SocketOptions { keepalive: None, user_timeout: Some(settings.write_timeout), ..SocketOptions::default() };
    socket::configure(&stream.as_fd(), &options)?;
    socket::bound_unsent(&stream.as_fd(), unsent_bytes_max(settings))?;
    let mut first = [0; HTTP2_BEGIN.len()];
    let count = stream.peek(&mut first).await?;
    if count == 0 {
        return Err("it ended at once".into()); // a probe that only connects
    }
    ticket.begin();
    if tls.mode() == Mode::Off || first[0] != FIRST_BYTE {
        let opening = Opening::of(&first[..count]);
        send_to_shard(&mut stream, opening, node).await?;
        if tls.mode() == Mode::Require {
            let opening = if opening == Opening::Http2 { opening } else { Opening::Http1 };
            return Err(refuse(&mut stream, opening, "this node takes HTTPS only: ask for https://").await);
        }
        let is_http2 = begins_http2(&stream).await?;
        return Ok(Begun::Plain(stream, is_http2));
    }
    let acceptor = tls.http_acceptor().ok_or("TLS is off")?;
    let from = stream.peer_addr()?.ip();
    let mut stream = match acceptor.accept(stream).into_fallible().await {
        Ok(stream) => stream,
        Err((error, mut stream)) => {
            let error = explained(error);
            warn!(%from, %error, "refused an HTTPS connection");
            linger(&mut stream).await;
            return Err(error.into());
        }
    };
    if stream.get_ref().1.alpn_protocol().is_none() {
        let opening = Opening::of(stream.fill_buf().await?);
        send_to_shard(&mut stream, opening, node).await?;
    }
    let is_http2 = stream.get_ref().1.alpn_protocol() == Some(b"h2");
    Ok(Begun::Secured(Box::new(stream), is_http2))
}

/// Refuses a client that has mistaken this port for a shard's port.
async fn send_to_shard(stream: &mut impl HttpSocket, opening: Opening, node: &OwnNode) -> Result<(), AnyError> {
    if !matches!(opening, Opening::Native | Opening::Redis) {
        return Ok(());
    }
    let address = node.address.as_deref().unwrap_or("the node's address in `peers`");
    Err(refuse(
        stream,
        opening,
        &format!("this port takes HTTP or gRPC. Clients of ringraft and of Redis connect to {address}"),
    )
    .await)
}

async fn refuse(stream: &mut impl HttpSocket, opening: Opening, message: &str) -> AnyError {
    let mut refusal = Vec::new();
    opening.append_refusal(RefusalCode::NotHello, message, &mut refusal);
    _ = stream.write_all(&refusal).await;
    linger(stream).await;
    message.into()
}

/// Shuts down the sending side, then briefly reads and discards input. Closing with unread input would reset the
/// connection, and the client could lose the last bytes written.
async fn linger(stream: &mut impl HttpSocket) {
    _ = stream.shutdown().await;
    _ = timeout(LAST_WORDS, tokio::io::copy(&mut stream.take(LAST_BYTES), &mut tokio::io::sink())).await;
}

/// The transport below HTTP: plain TCP or TLS.
trait HttpSocket: AsyncRead + AsyncWrite + Unpin + Send + 'static {
    const SCHEME: &'static str;

    fn local_address(&self) -> io::Result<SocketAddr>;
}

impl HttpSocket for TcpStream {
    const SCHEME: &'static str = "http";

    fn local_address(&self) -> io::Result<SocketAddr> {
        self.local_addr()
    }
}

impl HttpSocket for TlsStream<TcpStream> {
    const SCHEME: &'static str = "https";

    fn local_address(&self) -> io::Result<SocketAddr> {
        self.get_ref().0.local_addr()
    }
}

/// What a listener gives to a connection that it serves.
struct Admission {
    routes: Arc<Entrance>,
    stopped: watch::Receiver<bool>,
    slot: ConnectionSlot,
    open: OpenConnection,
}

async fn connection<S: HttpSocket>(
    stream: S,
    client: ClientIdentity,
    is_http2: bool,
    admission: Admission,
    settings: &Arc<Settings>,
) -> Result<(), AnyError> {
    let Admission { routes, mut stopped, mut slot, open: _open } = admission;
    let is_loopback = stream.local_address()?.ip().to_canonical().is_loopback();
    let connection = Arc::new(ClientOutbox::new(settings));
    let unverified =
        if let ClientIdentity::Unnamed(unverified) = &client { Some(Arc::clone(unverified)) } else { None };
    let is_idle = async {
        match unverified {
            Some(unverified) => unverified.is_idle(settings.head_timeout).await,
            None => std::future::pending().await,
        }
    };

    let source = RequestSource { identity: client, is_loopback, scheme: S::SCHEME };
    let entrance = ClientEntrance::new(routes, source, Arc::clone(&connection), Some(slot.ticket()));

    // Serve in a separate task, so that its many wake-ups do not poll the limit checks below. Dropping the `JoinSet`
    // ends that task.
    let mut serving = JoinSet::<Result<(), AnyError>>::new();
    let of_task = Arc::clone(settings);
    if is_http2 {
        let stopped = async move { _ = stopped.wait_for(|stopped| *stopped).await };
        serving.spawn(async move { Ok(http2::serve(stream, entrance, stopped, &of_task).await?) });
    } else {
        serving.spawn(async move { Ok(http1::serve(stream, entrance, stopped, &of_task).await?) });
    }
    tokio::select! {
        Some(served) = serving.join_next() => served?,
        () = slot.is_displaced() => Err("the client has sent no request, and its slot is needed".into()),
        () = is_idle => Err("the client has presented neither a certificate nor a token".into()),
        () = connection.progress.is_stalled(settings.write_timeout) => {
            Err(format!("the client has read nothing of a response for {:?}", settings.write_timeout).into())
        }
    }
}

/// Peeks at a connection's first bytes to see whether it speaks HTTP/2.
async fn begins_http2(stream: &TcpStream) -> io::Result<bool> {
    let mut begin = [0; HTTP2_PREFACE.len()];
    loop {
        let count = stream.peek(&mut begin).await?;
        if count == begin.len() || count == 0 || !HTTP2_PREFACE.starts_with(&begin[..count]) {
            return Ok(begin[..count].starts_with(HTTP2_BEGIN));
        }
        sleep(PEEK_PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tonic::Request;
    use tonic::transport::Endpoint;

    use super::*;
    use crate::fake::{Fake, NODE, run, serve};
    use crate::grpc::proto::admin::GetNodeInfoRequest;
    use crate::grpc::proto::admin::admin_service_client::AdminServiceClient;
    use crate::request_head::HEAD_BYTES_MAX;

    #[test]
    fn a_connection_that_begins_as_http2_and_goes_no_further_is_closed() {
        run(async {
            let settings =
                Settings { head_timeout: Duration::from_millis(50), connections_max: 1, ..Settings::default() };
            let (address, _stop) = serve(&settings, Router::new()).await;
            for begin in [&HTTP2_PREFACE[..2], HTTP2_BEGIN, &HTTP2_PREFACE[..HTTP2_PREFACE.len() - 1]] {
                let mut stream = TcpStream::connect(&address).await.unwrap();
                stream.write_all(begin).await.unwrap();
                // There is one permit, so the next connection is served only after this one closes. Its input is
                // unread, so the close may be a reset.
                let _ = stream.read_to_end(&mut Vec::new()).await;
            }
        });
    }

    #[test]
    fn heads_of_http2_have_the_same_bound() {
        run(async {
            let fake = Fake::start().await;
            let state = fake.state(|_| {});
            let (address, _stop) = serve(state.settings(), crate::grpc::router(&state)).await;
            let channel = Endpoint::from_shared(format!("http://{address}")).unwrap().connect().await.unwrap();
            let mut client = AdminServiceClient::new(channel);
            for (bytes, is_taken) in [(HEAD_BYTES_MAX / 2, true), (HEAD_BYTES_MAX, false)] {
                let mut request = Request::new(GetNodeInfoRequest {});
                request.metadata_mut().insert("long", "x".repeat(bytes).parse().unwrap());
                let reported = client.get_node_info(request).await;
                assert_eq!(reported.is_ok(), is_taken, "{bytes}: {reported:?}");
                assert!(reported.is_err() || reported.unwrap().get_ref().id == NODE);
            }
        });
    }
}
