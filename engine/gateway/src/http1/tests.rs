//! The short way behaves like hyper, and hands over to it without losing a byte.

use std::sync::Arc;
use std::time::Duration;

use proptest::prelude::*;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, DuplexStream, duplex};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::text::{Parsed, REQUEST_BYTES_MAX, parse};
use super::*;
use crate::auth::callers::RequestSource;
use crate::entrance::{Entrance, Guards};
use crate::fake::{Fake, OTHER, run, until};
use crate::limits::answers::ClientOutbox;
use crate::state::GatewayState;

const GET: &str = "GET /kv/k HTTP/1.1\r\nHost: x\r\n\r\n";
const PUT: &str = "PUT /kv/k HTTP/1.1\r\nHost: x\r\nContent-Type: text/plain\r\nContent-Length: 5\r\n\r\nvalue";
/// It is not for a key, so it moves its connection to hyper.
const PROBE: &str = "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n";

/// One connection in memory.
struct Visitor {
    socket: BufReader<DuplexStream>,
    stop: watch::Sender<bool>,
    served: JoinHandle<io::Result<()>>,
}

#[derive(Debug, PartialEq, Eq)]
struct Received {
    status: String,
    /// Sorted, and without the value of the date.
    headers: Vec<String>,
    body: Vec<u8>,
}

impl Visitor {
    fn of(state: &GatewayState) -> Self {
        Self::served_by(state, true)
    }

    /// Without hyper, the connection ends where it would leave the short way.
    fn served_by(state: &GatewayState, has_hyper: bool) -> Self {
        let settings = state.settings().clone();
        let guards = Arc::new(Guards { state: state.clone(), node: Arc::default(), spans: None });
        let routes = Arc::new(Entrance::of_clients(&guards, true, true));
        let outbox = Arc::new(ClientOutbox::new(&settings));
        let mut entrance = ClientEntrance::new(routes, RequestSource::default(), outbox, None);

        let (near, mut far) = duplex(16 << 10);
        let (stop, stopped) = watch::channel(false);
        let served = tokio::spawn(async move {
            if has_hyper {
                return serve(far, entrance, stopped, &settings).await;
            }
            whole::serve(&mut far, &mut entrance, &stopped, &settings).await.map(drop)
        });
        Self { socket: BufReader::new(near), stop, served }
    }

    async fn send(&mut self, text: &str) {
        self.socket.write_all(text.as_bytes()).await.unwrap();
    }

    async fn line(&mut self) -> String {
        let mut line = String::new();
        self.socket.read_line(&mut line).await.unwrap();
        line.strip_suffix("\r\n").expect("a whole line").to_owned()
    }

    async fn receive(&mut self) -> Received {
        let status = self.line().await;
        let mut headers = Vec::new();
        loop {
            match self.line().await {
                line if line.is_empty() => break,
                line if line.starts_with("date: ") => {
                    httpdate::parse_http_date(&line["date: ".len()..]).unwrap();
                    headers.push(String::from("date"));
                }
                line => headers.push(line),
            }
        }
        headers.sort();

        let length = headers.iter().find_map(|header| header.strip_prefix("content-length: "));
        let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
        self.socket.read_exact(&mut body).await.unwrap();
        Received { status, headers, body }
    }

    async fn ask(&mut self, text: &str) -> Received {
        self.send(text).await;
        self.receive().await
    }
}

async fn fake_with(value: &[u8]) -> Fake {
    let fake = Fake::start().await;
    fake.script().value = Some(value.to_vec());
    fake
}

fn request(line: &str, headers: &str, body: &str) -> String {
    format!("{line} HTTP/1.1\r\nHost: x\r\n{headers}Content-Length: {}\r\n\r\n{body}", body.len())
}

fn shape(input: &[u8]) -> Parsed<()> {
    parse(input, |_, _| Some(()))
}

#[test]
fn both_ways_give_the_same_response() {
    let (raw, json) = ("content-TYPE: text/plain\r\n", "Accept: application/json\r\n");
    let requests = [
        request("GET /kv/k", "Connection: Keep-Alive\r\n", ""),
        request("GET /kv/a%2Fb?consistency=stale", json, ""),
        request("GET /kv/k", "If-None-Match: \"7\"\r\nIf-None-Match: \"1\"\r\n", ""),
        request("GET /kv/get?key=a+b?c", "", ""),
        request("GET /kv/%zz", "", ""),
        request("GET /kv/k?", "", ""),
        request("GET /kv/k?unknown=1", "", ""),
        request("PUT /kv/k", raw, "value"),
        request("PUT /kv/k", raw, ""),
        request("PUT /kv/k", raw, &"v".repeat(50 << 10)),
        request("POST /kv/put?timeout_ms=9000", json, r#"{"key":"k","value":"v"}"#),
        request("PUT /kv/k", "", "no JSON"),
        request("PUT /kv/k", "Content-Type: image/png\r\n", "value"),
        request("PUT /kv/k", "Content-Encoding: gzip\r\n", "value"),
        request("PUT /kv/k", "If-Match: \"1\"\r\nIf-Match: \"2\"\r\n", "{}"),
        request("PUT /kv/k", "If-Match: é\r\n", "{}"),
        request("DELETE /kv/k", "", "ignored"),
    ];

    for (value, leader) in [(vec![], 1), (b"text".to_vec(), 1), (vec![0xff; 200 << 10], 1), (vec![], OTHER)] {
        run(async {
            let fake = fake_with(&value).await;
            fake.script().leader = leader;
            let state = fake.state(|settings| settings.forwarding = crate::Forwarding::Never);
            let (mut short, mut general) = (Visitor::served_by(&state, false), Visitor::of(&state));
            general.ask(PROBE).await;

            for request in &requests {
                assert_eq!(short.ask(request).await, general.ask(request).await, "{request}");
            }
        });
    }
}

#[test]
fn requests_are_answered_in_order_wherever_their_bytes_are_divided() {
    run(async {
        let fake = fake_with(b"stored").await;
        let state = fake.state(|_| {});
        let all = [PUT, GET, PROBE, PUT].concat();

        for at in 1..all.len() {
            let mut visitor = Visitor::of(&state);
            visitor.send(&all[..at]).await;
            tokio::task::yield_now().await;
            visitor.send(&all[at..]).await;

            for begin in ["✓ Committed SET k = value", "stored", "{\"status\"", "✓ Committed SET k = value"] {
                let received = visitor.receive().await;
                assert!(received.body.starts_with(begin.as_bytes()), "{at}: {received:?}");
            }
        }
    });
}

#[test]
fn a_body_that_is_late_or_too_long_gets_its_error() {
    run(async {
        let fake = fake_with(b"").await;
        let state = fake.state(|settings| settings.body_timeout = Duration::from_millis(50));
        assert_eq!(Visitor::of(&state).ask(&PUT[..PUT.len() - 1]).await.status, "HTTP/1.1 408 Request Timeout");

        let state = fake.state(|settings| settings.body_bytes_max = 4);
        assert!(Visitor::of(&state).ask(PUT).await.status.starts_with("HTTP/1.1 413"));
        assert_eq!(fake.script().requests, 0);
    });
}

#[test]
fn a_connection_without_a_next_request_is_closed() {
    run(async {
        let fake = fake_with(b"").await;
        let state = fake.state(|settings| settings.head_timeout = Duration::from_millis(200));
        for next in ["", "\r\n", &GET[..9]] {
            // Under hyper, the time would begin anew.
            let mut visitor = Visitor::served_by(&state, false);
            assert_eq!(visitor.ask(&[GET, next].concat()).await.status, "HTTP/1.1 200 OK");
            assert!(visitor.served.await.unwrap().is_err());
        }
    });
}

#[test]
fn a_stop_closes_a_connection_after_its_current_request() {
    run(async {
        let fake = Fake::start().await;
        let state = fake.state(|_| {});
        let (mut idle, mut busy) = (Visitor::of(&state), Visitor::of(&state));
        idle.ask("GET /kv/%zz HTTP/1.1\r\nHost: x\r\n\r\nGE").await;
        busy.send("GET /kv/k?timeout_ms=500 HTTP/1.1\r\nHost: x\r\n\r\n").await;
        until(|| fake.script().requests > 0).await;

        idle.stop.send_replace(true);
        busy.stop.send_replace(true);
        assert!(busy.receive().await.headers.contains(&String::from("connection: close")));
        assert!(idle.served.await.unwrap().is_ok() && busy.served.await.unwrap().is_ok());
    });
}

#[test]
fn a_request_counts_until_its_client_leaves() {
    run(async {
        let fake = Fake::start().await;
        let state = fake.state(|settings| settings.requests_max = 1);
        let mut leaving = Visitor::of(&state);
        leaving.send(GET).await;
        until(|| fake.script().requests > 0).await;

        let wrong = "GET /kv/%zz HTTP/1.1\r\nHost: x\r\n\r\n";
        assert!(Visitor::of(&state).ask(wrong).await.status.starts_with("HTTP/1.1 429"));
        drop(leaving.socket);
        assert!(leaving.served.await.unwrap().is_err());
        assert!(Visitor::of(&state).ask(wrong).await.status.starts_with("HTTP/1.1 400"));
    });
}

#[test]
fn a_client_that_takes_nothing_of_a_response_is_disconnected() {
    run(async {
        let fake = fake_with(&vec![b'v'; 100 << 10]).await;
        let mut deaf = Visitor::of(&fake.state(|settings| settings.write_timeout = Duration::from_millis(50)));
        deaf.send(GET).await;
        assert!(deaf.served.await.unwrap().unwrap_err().to_string().contains("has read nothing"));
    });
}

#[test]
fn a_read_without_space_is_repeated_when_there_is_some() {
    run(async {
        // Eight of these responses take all space.
        let value = vec![b'v'; 100 << 10];
        let fake = fake_with(&value).await;
        let state = fake.state(|settings| settings.answers_bytes_max = 8 * value.len());
        let mut deaf: Vec<_> = (0..8).map(|_| Visitor::of(&state)).collect();
        for visitor in &mut deaf {
            visitor.send(GET).await;
            visitor.socket.fill_buf().await.unwrap();
        }

        let before = fake.script().requests;
        let mut waiting = Visitor::of(&state);
        waiting.send(GET).await;
        until(|| fake.script().requests == before + 1).await;
        tokio::select! {
            received = waiting.receive() => panic!("{}", received.status),
            () = sleep(Duration::from_millis(50)) => {}
        }

        deaf[0].receive().await;
        assert_eq!(waiting.receive().await.body, value);
        assert_eq!(fake.script().requests, before + 2);
    });
}

#[test]
fn a_request_whose_end_is_in_any_doubt_is_left_to_hyper() {
    let long = format!("Long: {}", "x".repeat(REQUEST_BYTES_MAX));
    for header in [
        "Transfer-Encoding: chunked",
        "Content-Length: 1\r\ntransfer-encoding: identity",
        "Content-Length: 1\r\nContent-Length: 1",
        "Content-Length: +1",
        "Content-Length: 1, 1",
        "Content-Length:",
        "Content-Length : 1",
        "Content-Length: 18446744073709551615",
        "Content-Length: 99999999999999999999",
        "Folded: a\r\n Content-Length: 1",
        "Connection: close",
        "Connection: keep-alive, close",
        "Expect: 100-continue",
        "Upgrade: h2c",
        &long,
    ] {
        assert_eq!(shape(format!("PUT /kv/k HTTP/1.1\r\n{header}\r\n\r\nv").as_bytes()), Parsed::Other, "{header}");
    }
    for line in ["GET /kv/k HTTP/1.0", "HEAD /kv/k HTTP/1.1", "GET http://x/kv/k HTTP/1.1", "GET /kv/k#x HTTP/1.1"] {
        assert_eq!(shape(format!("{line}\r\n\r\n").as_bytes()), Parsed::Other, "{line}");
    }
}

proptest! {
    #[test]
    fn a_whole_request_has_the_address_that_hyper_would_find(target in "/[a-z/?%#<\"`{é ]{0,8}|/[!-~]{0,4}") {
        let input = format!("GET {target} HTTP/1.1\r\n\r\n");
        let address = |head: &crate::request_head::Head<'_, &[httparse::Header<'_>]>, _| {
            Some((head.path.to_owned(), head.query.map(str::to_owned)))
        };
        if let Parsed::Whole((path, query), _) = parse(input.as_bytes(), address) {
            let uri: axum::http::Uri = target.trim_end().parse().unwrap();
            prop_assert_eq!((uri.path(), uri.query()), (path.as_str(), query.as_deref()));
        }
    }

    #[test]
    fn a_damaged_request_ends_within_its_bytes(at in 0..PUT.len(), byte: u8, length in 0..=PUT.len()) {
        let mut input = PUT.as_bytes().to_vec();
        input[at] = byte;
        input.truncate(length);
        if let Parsed::Whole((), body) = shape(&input) {
            prop_assert!(body.start <= body.end && body.end <= input.len());
        } else {
            prop_assert!(input != PUT.as_bytes());
        }
    }
}
