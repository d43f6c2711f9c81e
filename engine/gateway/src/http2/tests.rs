//! Tests connections with hand-built frames.

use std::convert::Infallible;
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE, DATE};
use futures_lite::stream::{self, StreamExt};
use h2::Reason;
use h2::client::SendRequest;
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
use tokio::net::TcpStream;
use tokio::sync::Notify;

use super::frames::{connect, frame, get, read};
use super::*;
use crate::auth::callers::RequestSource;
use crate::entrance::Entrance;
use crate::fake::{Fake, guards, run, serve, serve_clients, until};
use crate::limits::answers::ClientOutbox;

#[test]
fn calls_that_are_reset_during_a_pause_cost_no_other_call() {
    run(async {
        let routes = Router::new().route("/", axum::routing::get(async || "an answer"));
        let (address, _stop) = serve(&Settings::default(), routes).await;

        // The server runs on this thread, so it stands still while the socket takes these calls.
        for calls in [30, 5 * STREAMS_MAX] {
            let mut stream = connect(&address, 1 << 20).await;
            let cancel = |number| [get(2 * number + 1, "/"), frame(3, 0, 2 * number + 1, &[0, 0, 0, 8])].concat();
            let cancelled: Vec<u8> = (0..calls).flat_map(cancel).collect();
            stream.write_all(&[cancelled, get(2 * calls + 1, "/")].concat()).await.unwrap();

            // Reading fails if the connection is closed.
            while last_stream_answered(&mut stream).await != 2 * calls + 1 {}
            stream.write_all(&get(2 * calls + 3, "/")).await.unwrap();
            assert!(read(&mut stream, 1).await > 0);
        }
    });
}

/// Reads up to the next frame that ends a response, and returns its stream.
async fn last_stream_answered(stream: &mut (impl AsyncRead + Unpin)) -> u32 {
    loop {
        let mut head = [0; 9];
        stream.read_exact(&mut head).await.unwrap();
        let length = u32::from_be_bytes([0, head[0], head[1], head[2]]);
        stream.read_exact(&mut vec![0; length as usize]).await.unwrap();

        let is_last_data = head[3] == 0 && head[4] & 1 == 1;
        if is_last_data {
            return u32::from_be_bytes([head[5], head[6], head[7], head[8]]);
        }
    }
}

/// A client on h2, whose streams each have a window of 64 KiB.
async fn client(address: &str) -> SendRequest<Bytes> {
    let (client, connection) = h2::client::handshake(TcpStream::connect(address).await.unwrap()).await.unwrap();
    tokio::spawn(connection);
    client
}

fn head(method: &str, path: &str) -> axum::http::request::Builder {
    Request::builder().method(method).uri(format!("http://localhost{path}"))
}

#[test]
fn the_body_of_a_call_that_is_reset_is_never_taken_for_whole() {
    run(async {
        let fake = Fake::start().await;
        fake.script().value = Some(Vec::new());
        let (address, _stop) = serve_clients(&fake.state(|_| {})).await;
        let mut client = client(&address).await;
        let mut put = |is_whole| {
            let request = head("PUT", "/kv/key").header(CONTENT_TYPE, "text/plain").body(()).unwrap();
            let (response, mut body) = client.send_request(request, false).unwrap();
            body.send_data(Bytes::from_static(b"the first half"), is_whole).unwrap();
            (response, body)
        };
        assert_eq!(put(true).0.await.unwrap().status(), 200);

        for reason in [Reason::NO_ERROR, Reason::CANCEL, Reason::INTERNAL_ERROR] {
            // The whole put after it shows that the gateway has read the half one.
            let (_response, mut body) = put(false);
            assert_eq!(put(true).0.await.unwrap().status(), 200);

            let before = fake.script().requests;
            body.send_reset(reason);
            for _ in 0..2 {
                assert_eq!(put(true).0.await.unwrap().status(), 200);
            }
            assert_eq!(fake.script().requests, before + 2, "{reason:?}");
        }
    });
}

#[test]
fn a_route_gets_an_error_for_the_rest_of_a_body_that_was_reset() {
    run(async {
        // The reader outlives its call, as one that drains a body would if nothing dropped it.
        let (results, mut read) = tokio::sync::mpsc::unbounded_channel();
        let route = async move |body: Body| {
            results.send(tokio::spawn(axum::body::to_bytes(body, 100))).unwrap();
            pending::<()>().await;
        };
        let (address, _stop) = serve(&Settings::default(), Router::new().route("/", axum::routing::put(route))).await;

        let (_response, mut body) =
            client(&address).await.send_request(head("PUT", "/").body(()).unwrap(), false).unwrap();
        body.send_data(Bytes::from_static(b"half"), false).unwrap();
        let reading = read.recv().await.unwrap();
        body.send_reset(Reason::NO_ERROR);
        assert!(reading.await.unwrap().is_err());
    });
}

#[test]
fn a_response_has_its_date_and_length_unless_it_is_of_grpc() {
    run(async {
        let routes = Router::new().route("/", axum::routing::get(async || "an answer"));
        let (address, _stop) = serve(&Settings::default(), routes).await;
        let mut client = client(&address).await;

        for method in ["GET", "HEAD"] {
            let response = client.send_request(head(method, "/").body(()).unwrap(), true).unwrap().0.await.unwrap();
            assert!(httpdate::parse_http_date(response.headers()[DATE].to_str().unwrap()).is_ok());
            assert_eq!(response.headers()[CONTENT_LENGTH], "9");
            assert_eq!(response.body().is_end_stream(), method == "HEAD");
        }

        let request = head("GET", "/").header(CONTENT_TYPE, "application/grpc").body(()).unwrap();
        assert!(!client.send_request(request, true).unwrap().0.await.unwrap().headers().contains_key(DATE));
    });
}

#[test]
fn a_stream_is_taken_only_as_far_as_the_window_allows_and_is_dropped_at_a_reset() {
    run(async {
        const PIECE: &[u8] = &[7; 10_000];
        let taken = Arc::new(AtomicUsize::new(0));
        let of_route = Arc::downgrade(&taken);
        let endless = async move || {
            let taken = of_route.upgrade().unwrap();
            let pieces = stream::repeat(PIECE).inspect(move |_| _ = taken.fetch_add(1, Relaxed));
            Body::from_stream(pieces.map(Ok::<_, Infallible>))
        };
        let routes = Router::new().route("/", axum::routing::get(endless));
        let (address, _stop) = serve(&Settings::default(), routes).await;

        let mut client = client(&address).await;
        let (response, mut request) = client.send_request(head("GET", "/").body(()).unwrap(), true).unwrap();
        let mut body = response.await.unwrap().into_body();
        let mut bytes = 0;
        while bytes < 65_535 {
            bytes += body.data().await.unwrap().unwrap().len();
        }
        assert_eq!(taken.load(Relaxed), 8, "seven pieces fill the window, and one waits");

        request.send_reset(Reason::CANCEL);
        until(|| Arc::strong_count(&taken) == 1).await;
    });
}

/// Serves one connection in memory.
async fn serve_one(
    socket: tokio::io::DuplexStream,
    routes: Router,
    stopped: impl Future<Output = ()>,
) -> io::Result<()> {
    let settings = Settings::default();
    let entrance = Entrance::of_routes(&guards(&settings, None), routes);
    let outbox = Arc::new(ClientOutbox::new(&settings));
    let entrance = ClientEntrance::new(Arc::new(entrance), RequestSource::default(), outbox, None);
    super::serve(socket, entrance, stopped, &settings).await
}

#[test]
fn a_stop_lets_the_open_calls_finish() {
    run(async {
        // The route begins the stop, and answers well after it.
        let stop = Arc::new(Notify::new());
        let of_route = Arc::clone(&stop);
        let route = async move || {
            of_route.notify_one();
            sleep(Duration::from_millis(50)).await;
        };

        let (near, far) = duplex(1 << 16);
        let ask = async {
            let (mut client, connection) = h2::client::handshake(far).await.unwrap();
            tokio::spawn(connection);
            let response = client.send_request(head("GET", "/").body(()).unwrap(), true).unwrap().0.await;
            (response, client)
        };
        let routes = Router::new().route("/", axum::routing::get(route));
        let (served, (response, _client)) = tokio::join!(serve_one(near, routes, stop.notified()), ask);
        assert!(served.is_ok() && response.unwrap().status() == 200);
    });
}

#[test]
fn an_idle_connection_stays_while_its_client_answers_pings() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let (near, far) = duplex(1 << 16);
        let (_client, mut connection) = h2::client::handshake(far).await.unwrap();
        let mut serving = pin!(serve_one(near, Router::new(), pending()));

        let answering = timeout(5 * PING_INTERVAL + PING_TIMEOUT, &mut connection);
        tokio::select! {
            served = &mut serving => panic!("{served:?}"),
            ended = answering => assert!(ended.is_err(), "{ended:?}"),
        }

        // From here on the client is not polled. This clock is simulated.
        let served = timeout(PING_INTERVAL + PING_TIMEOUT, serving).await.unwrap();
        assert_eq!(served.unwrap_err().kind(), io::ErrorKind::TimedOut);
    });
}
