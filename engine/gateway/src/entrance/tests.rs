//! The guards hold on every route, with and without the router.

use std::future::{pending, ready};
use std::sync::mpsc;

use ringraft_access::Access;
use ringraft_client::Options;
use ringraft_client::tokio::Client;
use ringraft_net::protocols::RequestEnd;
use ringraft_net::tls::Proven;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::*;
use crate::auth::callers::ClientIdentity;
use crate::auth::unverified::UnverifiedClient;
use crate::fake::{Fake, OTHER, run, serve_clients, until};
use crate::settings::{Settings, Sources};
use crate::state::ClientNames;
use crate::telemetry::tests::spans;

/// Writes a whole request before it looks at the answer, as most clients do.
async fn exchange(address: &str, head: &str, length: usize) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(format!("{head}\r\nHost: x\r\nConnection: close\r\n").as_bytes()).await.unwrap();
    stream.write_all(format!("Content-Length: {length}\r\n\r\n").as_bytes()).await.unwrap();
    for piece in vec![b'v'; length].chunks(16 << 10) {
        stream.write_all(piece).await.unwrap_or_else(|error| panic!("{head}: {error}"));
        tokio::task::yield_now().await;
    }
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap_or_else(|error| panic!("{head}: {error}"));
    answer
}

#[test]
fn whoever_is_answered_early_can_write_to_the_end() {
    run(async {
        let fake = Fake::start().await;
        fake.script().leader = OTHER;
        let state = fake.state(|settings| {
            settings.body_bytes_max = 1 << 20;
            settings.forwarding = crate::Forwarding::Never;
        });
        assert!(state.view_now().await.is_some());
        let (address, _stop) = serve_clients(&state).await;
        let raw = "Content-Type: text/plain";
        for (head, length, status) in [
            (format!("PUT /kv/k HTTP/1.1\r\n{raw}"), 1 << 20, 307),
            (format!("PUT /kv/k?x=1 HTTP/1.1\r\n{raw}"), 1 << 20, 400),
            (format!("PUT /kv/k HTTP/1.1\r\n{raw}\r\nContent-Encoding: gzip"), 1 << 20, 415),
            (String::from("PUT /kv/k HTTP/1.1\r\nContent-Type: image/png"), 1 << 20, 415),
            (String::from("DELETE /kv/k HTTP/1.1"), 1 << 20, 307),
            (String::from("POST /batch?x=1 HTTP/1.1"), 1 << 20, 400),
            (String::from("POST /batch HTTP/1.1"), 3 << 20, 413),
            (String::from("POST /admin/transfer?x=1 HTTP/1.1"), 1 << 20, 400),
            (String::from("PATCH /kv/k HTTP/1.1"), 1 << 20, 405),
            (String::from("PUT /nowhere HTTP/1.1"), 1 << 20, 404),
        ] {
            let answer = exchange(&address, &head, length).await;
            assert!(answer.starts_with(&format!("HTTP/1.1 {status}")), "{head}: {answer}");
        }
    });
}

#[test]
fn whoever_asks_first_is_not_made_to_send_a_body() {
    run(async {
        let fake = Fake::start().await;
        let state = fake.state(|_| {});
        let (address, _stop) = serve_clients(&state).await;
        let mut stream = TcpStream::connect(&address).await.unwrap();
        let head = "PUT /nowhere HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 9\r\n\r\n";
        stream.write_all(head.as_bytes()).await.unwrap();
        let mut begin = [0; 12];
        stream.read_exact(&mut begin).await.unwrap();
        assert_eq!(&begin, b"HTTP/1.1 404");
    });
}

/// Requests for keys on each way: the short one, past the router, and through the router.
const REQUESTS: [(&str, &str, &[u8]); 11] = [
    ("PUT", "/kv/k", br#"{"value":"v"}"#),
    ("POST", "/kv/k", br#"{"value":"v"}"#),
    ("GET", "/kv/k", b""),
    ("DELETE", "/kv/k", b""),
    ("POST", "/kv.v1.KVService/Put", KEY_MESSAGE),
    ("POST", "/kv.v1.KVService/Get", KEY_MESSAGE),
    ("POST", "/kv.v1.KVService/Delete", KEY_MESSAGE),
    ("HEAD", "/kv/k", b""),
    ("GET", "/kv?prefix=k", b""),
    ("POST", "/batch", br#"{"operations":[{"op":"get","key":"k"}]}"#),
    ("POST", "/commands", br#"{"commands":[["GET","k"]]}"#),
];
/// The first so many of them can take the short way.
const WHOLE_REQUESTS: usize = 6;
const KEY_MESSAGE: &[u8] = b"\0\0\0\0\x03\x0a\x01k";
const USERS: &[u8] = br#"{"format":1,"epoch":1,"enforced":true,"roles":{"idle":{}},"users":{
    "ada":{"roles":["admin"],"certificates":["ada.example"]},
    "guest":{"roles":["idle"],"certificates":["guest.example"]},
    "removed":{"roles":[],"certificates":["removed.example"]}}}"#;

fn named(name: &str) -> ClientIdentity {
    ClientIdentity::Named(ClientNames { proven: Proven::named([format!("{name}.example")]), ..ClientNames::default() })
}

/// Like `outcome`, for the short way. Returns `None` if that leaves the request to the general way.
async fn short_outcome(
    requests_max: usize,
    identity: ClientIdentity,
    header: [&str; 2],
    (method, path, body): (&str, &str, &'static [u8]),
) -> Option<String> {
    let fake = Fake::start().await;
    let (guards, counted) = counting_guards(&fake, requests_max, None);
    let outbox = Arc::new(ClientOutbox::new(guards.state.settings()));
    let source = RequestSource { identity, is_loopback: true, scheme: "https" };
    let entrance = ClientEntrance::new(Arc::new(Entrance::of_clients(&guards, true, true)), source, outbox, None);

    let mut request = request_with(header, (method, path, body));
    let answering = async {
        if !path.starts_with(keys::PREFIX) {
            let mut whole = entrance.begin_request(&Head::of(&request), body.len())?;
            return Some(whole.answer(body).await.status.as_str().to_owned());
        }
        let response = entrance.begin_call(&mut request)?.answer(&mut pending::<()>()).await.unwrap();
        Some(response.headers()["grpc-status"].to_str().unwrap().to_owned())
    };
    let outcome = tokio::select! {
        outcome = answering => outcome,
        () = until(|| fake.script().requests > 0) => Some(String::from("passed")),
    };
    assert_eq!(counted.try_iter().count(), usize::from(outcome.is_some()), "{method} {path}");
    outcome
}

/// The guards of a gateway that has `USERS`, and the ends of the requests that it counts.
fn counting_guards(
    fake: &Fake,
    requests_max: usize,
    spans: Option<Spans>,
) -> (Arc<Guards>, mpsc::Receiver<RequestEnd>) {
    let settings = Settings { requests_max, ..fake.state(|_| {}).settings().clone() };
    let options = Options { endpoints: vec![fake.address], ..Options::default() };
    let sources = Sources { access: Arc::new(|| Arc::new(Access::read(USERS, [7; 16]))), ..Sources::default() };
    let state = GatewayState::new(settings, sources, Client::start(options).unwrap());
    let (record, counted) = mpsc::channel();
    let node = Arc::new(OwnNode { address: None, record: Some(Box::new(move |_, end, _| record.send(end).unwrap())) });
    (Arc::new(Guards { state, node, spans }), counted)
}

fn request_with(header: [&str; 2], (method, path, body): (&str, &str, &'static [u8])) -> Request {
    let kind = if path.starts_with(keys::PREFIX) { "application/grpc" } else { "application/json" };
    let request = Request::builder().method(method).uri(path).header("content-type", kind).header(header[0], header[1]);
    request.body(body.into()).unwrap()
}

/// Sends a request, and checks that it is counted once and traced once. Returns its HTTP or gRPC status, or `passed` as soon
/// as it reaches the cluster.
async fn outcome(
    requests_max: usize,
    identity: ClientIdentity,
    header: [&str; 2],
    (method, path, body): (&str, &str, &'static [u8]),
) -> String {
    let fake = Fake::start().await;
    let (spans, traced) = spans(1.0);
    let (guards, counted) = counting_guards(&fake, requests_max, Some(spans));
    let entrance = Entrance::of_clients(&guards, true, true);
    let source = Arc::new(RequestSource { identity, is_loopback: true, scheme: "https" });
    let is_grpc = path.starts_with(keys::PREFIX);
    let outbox = Arc::new(ClientOutbox::new(guards.state.settings()));
    let outcome = tokio::select! {
        Ok(response) = entrance.call(&source, &outbox, request_with(header, (method, path, body))) => {
            let code = response.headers().get("grpc-status").map(|code| code.to_str().unwrap().to_owned());
            code.unwrap_or_else(|| response.status().as_str().to_owned())
        }
        () = until(|| fake.script().requests > 0) => String::from("passed"),
    };
    assert_eq!(counted.try_iter().count(), 1, "{method} {path}");
    let route = if path == "/kv/k" { kv::ROUTE } else { path.split('?').next().unwrap() };
    let name = if is_grpc { path[1..].to_owned() } else { format!("{method} {route}") };
    assert_eq!(traced.take().iter().map(|span| &span.name).collect::<Vec<_>>(), [&name]);
    outcome
}

#[test]
fn every_guard_holds_on_every_route() {
    run(async {
        let own = ["host", "localhost"];
        let without_token = ClientIdentity::Unnamed(UnverifiedClient::new([127, 0, 0, 1].into(), 1));
        for (requests_max, identity, header, expected) in [
            (9, named("ada"), ["host", "evil.example"], ["403", "403"]),
            (9, named("ada"), ["origin", "http://evil.example"], ["403", "403"]),
            (9, without_token, own, ["401", "16"]),
            (9, named("unknown"), own, ["403", "7"]),
            (9, named("guest"), own, ["403", "7"]),
            (9, named("removed"), own, ["403", "7"]),
            (0, named("ada"), own, ["429", "8"]),
            (9, named("ada"), own, ["passed", "passed"]),
        ] {
            for (number, request @ (method, path, _)) in REQUESTS.into_iter().enumerate() {
                let expected = expected[usize::from(path.starts_with(keys::PREFIX))];
                assert_eq!(
                    outcome(requests_max, identity.clone(), header, request).await,
                    expected,
                    "{method} {path} {header:?}"
                );

                let short = short_outcome(requests_max, identity.clone(), header, request).await;
                assert!(short.as_ref().is_none_or(|short| short == expected), "{method} {path} {header:?}: {short:?}");
                assert!(expected != "passed" || short.is_some() == (number < WHOLE_REQUESTS), "{method} {path}");
            }
        }
    });
}

#[test]
fn all_threads_and_listeners_share_one_limit_of_calls() {
    run(async {
        let fake = Fake::start().await;
        let state = fake.state(|settings| settings.requests_max = 1);
        let outbox = Arc::new(ClientOutbox::new(state.settings()));
        let guards = Arc::new(Guards { state, node: Arc::default(), spans: None });
        let call = || {
            let request = Request::post("/kv.v1.KVService/Put").header("content-type", "application/grpc");
            let entrance = Entrance::of_clients(&guards, true, true);
            entrance.call(&Arc::default(), &outbox, request.body(KEY_MESSAGE.into()).unwrap())
        };

        tokio::spawn(call());
        until(|| fake.script().requests > 0).await;
        assert_eq!(call().await.unwrap().headers()["grpc-status"], "8");
    });
}

#[test]
fn a_write_whose_caller_has_left_at_once_does_not_reach_the_cluster() {
    run(async {
        let fake = Fake::start().await;
        fake.script().value = Some(Vec::new());
        let state = fake.state(|_| {});
        let outbox = Arc::new(ClientOutbox::new(state.settings()));
        let entrance = Entrance::of_clients(&Arc::new(Guards { state, node: Arc::default(), spans: None }), true, true);
        let call = || {
            let request = Request::post("/kv.v1.KVService/Put").header("content-type", "application/grpc");
            entrance.call(&Arc::default(), &outbox, request.body(KEY_MESSAGE.into()).unwrap())
        };
        call().await.unwrap();
        let before = fake.script().requests;

        // A call is polled once before its reset is seen.
        assert!(futures_lite::future::poll_once(call()).await.is_none());
        call().await.unwrap();
        assert_eq!(fake.script().requests, before + 1);
    });
}

/// Begins whole calls on one connection.
fn whole_calls(state: GatewayState) -> impl Fn(&str) -> keys::WholeCall {
    let outbox = Arc::new(ClientOutbox::new(state.settings()));
    let entrance = Entrance::of_clients(&Arc::new(Guards { state, node: Arc::default(), spans: None }), true, true);
    let entrance = ClientEntrance::new(Arc::new(entrance), RequestSource::default(), outbox, None);
    move |method| {
        let path = [keys::PREFIX, method].concat();
        entrance.begin_call(&mut request_with(["te", "trailers"], ("POST", &path, KEY_MESSAGE))).unwrap()
    }
}

#[test]
fn a_whole_write_whose_caller_has_left_at_once_does_not_reach_the_cluster() {
    run(async {
        let fake = Fake::start().await;
        fake.script().value = Some(Vec::new());
        let call = whole_calls(fake.state(|_| {}));
        call("Put").answer(&mut pending::<()>()).await.unwrap();
        let before = fake.script().requests;

        assert!(call("Put").answer(&mut ready(())).await.is_none());
        call("Put").answer(&mut pending::<()>()).await.unwrap();
        assert_eq!(fake.script().requests, before + 1);
    });
}

#[test]
fn a_whole_read_keeps_its_turn_when_its_caller_leaves() {
    run(async {
        // The connection has one turn, and the cluster does not reply.
        let fake = Fake::start().await;
        let call = whole_calls(fake.state(|settings| settings.answers_bytes_max = 8 << 20));
        let mut first = call("Get");
        let first = tokio::spawn(async move { first.answer(&mut ready(())).await.is_some() });
        until(|| fake.script().requests == 1).await;

        // A read that still waits for its turn is dropped.
        assert!(call("Get").answer(&mut ready(())).await.is_none());
        assert!(!first.is_finished() && fake.script().requests == 1);
    });
}

#[test]
fn a_whole_read_without_space_is_repeated_when_there_is_some() {
    run(async {
        // The connection has space for one and a half responses.
        let fake = Fake::start().await;
        fake.script().value = Some(vec![b'v'; 100 << 10]);
        let call = whole_calls(fake.state(|settings| settings.answers_bytes_max = 8 * (150 << 10)));
        let unsent = call("Get").answer(&mut pending::<()>()).await.unwrap();

        let mut second = call("Get");
        let second = tokio::spawn(async move { second.answer(&mut pending::<()>()).await.unwrap() });
        until(|| fake.script().requests == 2).await;
        tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        assert!(!second.is_finished());

        drop(unsent);
        assert!(!second.await.unwrap().headers().contains_key("grpc-status"));
        assert_eq!(fake.script().requests, 3);
    });
}
