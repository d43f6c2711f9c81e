//! One HTTP/2 connection to one server, and the task that replaces it when it ends or takes no more calls.
//!
//! Invariant: a connection is withdrawn in the same turn of its task in which its `GOAWAY` is read, so the calls that
//! are then repeated do not find it again.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Poll;
use std::time::Duration;
use std::{fmt, io};

use h2::client::{Builder, Connection, SendRequest};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::{sleep, timeout};
use tonic::codegen::Bytes;
use tonic::codegen::http::Uri;
use tonic::codegen::http::uri::{Authority, Parts, PathAndQuery, Scheme};

use super::batched::Batched;
use crate::targets::tls::TlsClient;

/// Longest answer, as in other gRPC clients. It bounds the headers too.
pub(super) const ANSWER_BYTES_MAX: usize = 4 << 20;
/// The window of the connection and of each stream. It exceeds any answer, so a stream needs no updates.
const WINDOW_BYTES: u32 = 8 << 20;
/// `h2` ends a connection on which more small answers wait than this budget covers. Each call of a load may have one.
const SMALL_FRAMES_BYTES: usize = 256 << 20;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause after an attempt that has failed, or a connection that has answered nothing.
const RECONNECT_PAUSE: Duration = Duration::from_millis(20);

/// Where a server listens, and how it is reached.
pub(crate) struct Origin {
    authority: Authority,
    tls: Option<TlsClient>,
}

impl Origin {
    /// Reads `HOST:PORT` or `http://HOST:PORT`.
    pub(crate) fn parse(address: &str, tls: Option<TlsClient>) -> Result<Self, String> {
        let url = if address.contains("://") { address.to_owned() } else { format!("http://{address}") };
        let parts = url.parse::<Uri>().map_err(|error| error.to_string())?.into_parts();
        match parts.authority {
            Some(authority) if parts.scheme == Some(Scheme::HTTP) => Ok(Self { authority, tls }),
            _ => Err("only http:// is possible".to_owned()),
        }
    }

    pub(super) fn uri(&self, path: &'static str) -> Uri {
        let mut parts = Parts::default();
        parts.scheme = Some(if self.tls.is_some() { Scheme::HTTPS } else { Scheme::HTTP });
        parts.authority = Some(self.authority.clone());
        parts.path_and_query = Some(PathAndQuery::from_static(path));
        Uri::from_parts(parts).expect("no part is missing")
    }

    async fn open(&self) -> io::Result<Box<dyn Stream>> {
        let host = self.authority.host().trim_matches(['[', ']']);
        let stream = TcpStream::connect((host, self.authority.port_u16().unwrap_or(80))).await?;
        stream.set_nodelay(true)?;
        Ok(match &self.tls {
            Some(tls) => Box::new(tls.connect_http2(host, stream).await?),
            None => Box::new(stream),
        })
    }

    async fn dial(&self) -> io::Result<Dialed> {
        let stream = timeout(CONNECT_TIMEOUT, self.open()).await??;

        let mut builder = Builder::new();
        builder.enable_push(false).max_header_list_size(ANSWER_BYTES_MAX as u32);
        builder.initial_window_size(WINDOW_BYTES).initial_connection_window_size(WINDOW_BYTES);
        builder.data_frame_budget(SMALL_FRAMES_BYTES);

        // No call begins before the server has said how many it takes at once.
        builder.initial_max_send_streams(0);

        // After a stall, thousands of answers come for calls that have timed out. They are no reason to hang up.
        builder.max_local_error_reset_streams(None);

        builder.handshake(Batched::new(stream)).await.map_err(io::Error::other)
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.authority.fmt(formatter)
    }
}

/// A socket, with or without TLS.
trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// The handle that begins calls, and the future that moves their bytes.
type Dialed = (SendRequest<Bytes>, Connection<Batched<Box<dyn Stream>>, Bytes>);

/// The successive connections to one server.
pub(super) struct Link {
    origin: Origin,
    /// `None` while no connection takes calls.
    sender: Mutex<Option<SendRequest<Bytes>>>,
    /// Whether an answer has come since the latest connection was made.
    has_answered: AtomicBool,
    /// One permit for each further byte of requests that the link may hold.
    room: Arc<Semaphore>,
    /// No call lasts longer.
    call_timeout: Duration,
    connected: Arc<Notify>,
}

impl Link {
    /// Connects, and spawns the task that keeps the link connected. It notifies `connected` of each connection.
    pub(super) async fn connect(
        origin: Origin,
        bytes_max: usize,
        call_timeout: Duration,
        connected: Arc<Notify>,
    ) -> io::Result<Arc<Self>> {
        let first = origin.dial().await?;
        let link = Arc::new(Self {
            origin,
            sender: Mutex::new(Some(first.0.clone())),
            has_answered: AtomicBool::new(false),
            room: Arc::new(Semaphore::new(bytes_max)),
            call_timeout,
            connected,
        });
        tokio::spawn(Arc::clone(&link).keep(first));
        Ok(link)
    }

    pub(super) fn origin(&self) -> &Origin {
        &self.origin
    }

    pub(super) fn is_connected(&self) -> bool {
        self.current().is_some()
    }

    /// A handle for one call. `h2` queues any number of calls, but only one for each handle.
    pub(super) fn sender(&self) -> Option<SendRequest<Bytes>> {
        self.current().clone()
    }

    /// Sets `bytes` of the link's bound aside, if so many are free.
    pub(super) fn reserve(&self, bytes: usize) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.room).try_acquire_many_owned(u32::try_from(bytes).ok()?).ok()
    }

    pub(super) fn note_answer(&self) {
        self.has_answered.store(true, Ordering::Relaxed);
    }

    fn current(&self) -> MutexGuard<'_, Option<SendRequest<Bytes>>> {
        self.sender.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn keep(self: Arc<Self>, first: Dialed) {
        let mut dialed = Ok(first);
        loop {
            if let Ok(connection) = dialed {
                self.serve(connection).await;
            }

            // A pause after a connection that has worked would count as latency of the system.
            if !self.has_answered.swap(false, Ordering::Relaxed) {
                sleep(RECONNECT_PAUSE).await;
            }
            dialed = self.origin.dial().await;
        }
    }

    /// Offers a connection to the calls, and moves its bytes for as long as it takes new ones.
    async fn serve(&self, (mut sender, mut connection): Dialed) {
        *self.current() = Some(sender.clone());
        self.connected.notify_waiters();

        let has_ended = poll_fn(|context| {
            if Pin::new(&mut connection).poll(context).is_ready() {
                return Poll::Ready(true);
            }

            // This fails after a GOAWAY, and when the ids of streams are used up.
            match sender.poll_ready(context) {
                Poll::Ready(Err(_)) => Poll::Ready(false),
                _ => Poll::Pending,
            }
        })
        .await;
        *self.current() = None;

        // The calls that the server has accepted still get their answers.
        if !has_ended {
            tokio::spawn(timeout(self.call_timeout, connection));
        }
    }
}
