//! Tests with clients that read slowly or never, using real sockets and hand-built HTTP/2 frames.

use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use axum::Router;
use axum::extract::Path;
use axum::middleware::from_fn_with_state;
use axum::routing::{get, post};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::sleep;

use super::*;
use crate::fake::{run, serve, until};
use crate::http2::frames::{ask, ask_behind, connect, frame, read};

/// Bytes of a long answer here.
const LONG: usize = 100 << 10;

/// Tracks the response bytes in memory.
#[derive(Clone, Debug, Default)]
struct Memory {
    held: Arc<AtomicUsize>,
    highest: Arc<AtomicUsize>,
    /// Number of responses created.
    made: Arc<AtomicUsize>,
}

struct Counted(Vec<u8>, Memory);

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.1.held.fetch_sub(self.0.len(), Ordering::Relaxed);
    }
}

impl Memory {
    fn answer(&self, bytes: usize) -> Bytes {
        let held = self.held.fetch_add(bytes, Ordering::Relaxed) + bytes;
        self.highest.fetch_max(held, Ordering::Relaxed);
        self.made.fetch_add(1, Ordering::Relaxed);
        Bytes::from_owner(Counted(vec![b'x'; bytes], self.clone()))
    }

    fn held(&self) -> usize {
        self.held.load(Ordering::Relaxed)
    }
}

/// `GET` and `POST` of `/{bytes}` return a body of that size.
fn routes(settings: &Settings, memory: &Memory) -> Router {
    let made = memory.clone();
    let answer = async move |Path(bytes): Path<usize>| made.answer(bytes);
    let lane = Lane::of_clients(settings);
    Router::new()
        .route("/{bytes}", get(answer.clone()))
        .route("/{bytes}", post(answer))
        .route_layer(from_fn_with_state(lane, bounded))
}

fn settings() -> Settings {
    let request_timeout = Duration::from_secs(40);
    Settings { answers_bytes_max: 8 * 2 * LONG, request_timeout, ..Settings::default() }
}

async fn get_one(address: &str, path: &str) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    answer
}

#[test]
fn answers_that_nobody_takes_are_bounded_on_a_connection_and_in_all() {
    run(async {
        let (settings, memory) = (settings(), Memory::default());
        let (address, _stop) = serve(&settings, routes(&settings, &memory)).await;
        let mut deaf = Vec::new();
        for number in 1..=12 {
            let mut stream = connect(&address, 0).await;
            ask(&mut stream, 50, &format!("/{LONG}")).await;
            // Each response is created once, and dropped if there is no budget. Eight connections use up the global
            // budget. On any further connection the first read waits for budget, and the others wait for that read.
            let made = number + number.min(CONNECTIONS_FULL);
            until(|| memory.made.load(Ordering::Relaxed) >= made && memory.held() % LONG == 0).await;
            sleep(Duration::from_millis(30)).await;
            assert!(memory.held() <= (number * 2).min(16) * LONG, "{number}: {} bytes", memory.held());
            deaf.push(stream);
        }
        assert_eq!(memory.held(), 16 * LONG, "all space is taken");
        assert!(memory.highest.load(Ordering::Relaxed) <= 18 * LONG, "{memory:?}");
        assert!(get_one(&address, "/100").await.starts_with("HTTP/1.1 200"), "short answers need no space");
        drop(deaf);
        until(|| memory.held() == 0).await;
        assert!(get_one(&address, &format!("/{LONG}")).await.ends_with("xxx"));
    });
}

#[test]
fn answers_of_http1_that_nobody_takes_are_bounded() {
    run(async {
        let (settings, memory) = (settings(), Memory::default());
        let (address, _stop) = serve(&settings, routes(&settings, &memory)).await;
        let mut deaf = Vec::new();
        for _ in 0..4 {
            let mut stream = TcpStream::connect(&address).await.unwrap();
            // Far more than the buffers of the sockets hold.
            let requests = format!("GET /{} HTTP/1.1\r\nHost: x\r\n\r\n", 64 * LONG).repeat(20);
            stream.write_all(requests.as_bytes()).await.unwrap();
            deaf.push(stream);
        }
        until(|| memory.made.load(Ordering::Relaxed) >= 4).await;
        sleep(Duration::from_millis(100)).await;
        assert!(memory.highest.load(Ordering::Relaxed) <= 5 * 64 * LONG, "one of each connection: {memory:?}");
        drop(deaf);
        until(|| memory.held() == 0).await;
    });
}

#[test]
fn whoever_reads_gets_all_however_little_space_there_is() {
    run(async {
        let (settings, memory) = (settings(), Memory::default());
        let (address, _stop) = serve(&settings, routes(&settings, &memory)).await;
        let mut streams = Vec::new();
        for _ in 0..10 {
            let mut stream = connect(&address, 0x7fff_ffff).await;
            ask(&mut stream, 30, &format!("/{LONG}")).await;
            streams.push(stream);
        }
        for mut stream in streams {
            assert_eq!(read(&mut stream, 30).await, 30 * LONG);
        }
        assert!(memory.highest.load(Ordering::Relaxed) <= 18 * LONG, "{memory:?}");
        until(|| memory.held() == 0).await;
    });
}

#[test]
fn a_request_counts_until_its_answer_is_taken() {
    run(async {
        let (settings, memory) = (Settings { requests_max: 4, ..settings() }, Memory::default());
        let (address, _stop) = serve(&settings, routes(&settings, &memory)).await;
        let mut deaf = connect(&address, 0).await;
        ask(&mut deaf, 4, "/10").await;
        until(|| memory.made.load(Ordering::Relaxed) == 4).await;
        let refused = get_one(&address, "/10").await;
        assert!(refused.starts_with("HTTP/1.1 429") && refused.contains("overloaded"), "{refused}");
        drop(deaf);
        until(|| memory.held() == 0).await;
        assert!(get_one(&address, "/10").await.starts_with("HTTP/1.1 200"));
    });
}

#[test]
fn a_connection_that_takes_nothing_of_an_answer_is_closed() {
    run(async {
        let write_timeout = Duration::from_millis(60);
        let (settings, memory) = (Settings { write_timeout, ..settings() }, Memory::default());
        let (address, _stop) = serve(&settings, routes(&settings, &memory)).await;
        let mut quiet = connect(&address, 0).await;
        let mut deaf = connect(&address, 0).await;
        ask(&mut deaf, 4, "/10").await;
        // The client only sees its connection close.
        let _ = deaf.read_to_end(&mut Vec::new()).await;
        until(|| memory.held() == 0).await;
        sleep(2 * write_timeout).await;
        ask(&mut quiet, 1, "/0").await;
        assert_eq!(read(&mut quiet, 1).await, 0, "who waits for nothing may be quiet");
        let mut deaf = TcpStream::connect(&address).await.unwrap();
        deaf.write_all(format!("GET /{} HTTP/1.1\r\nHost: x\r\n\r\n", 64 * LONG).as_bytes()).await.unwrap();
        until(|| memory.made.load(Ordering::Relaxed) == 6 && memory.held() == 0).await;
    });
}

#[test]
fn the_answer_to_a_write_is_not_asked_for_twice() {
    run(async {
        let (settings, memory) =
            (Settings { request_timeout: Duration::from_millis(50), ..settings() }, Memory::default());
        let lane = Lane::of_clients(&settings);
        let connection = Arc::new(ClientOutbox::new(&settings));
        let all = lane.space_now(&connection, LONG).expect("space");
        let made = memory.clone();
        let answer = async move || made.answer(2 * LONG);
        let routes =
            Router::new().route("/", post(answer.clone()).get(answer)).route_layer(from_fn_with_state(lane, bounded));
        let ask = async |method: Method| {
            let mut request = Request::new(Body::empty());
            *request.method_mut() = method;
            request.extensions_mut().insert(Arc::clone(&connection));
            let service = hyper_util::service::TowerToHyperService::new(routes.clone());
            hyper::service::Service::call(&service, request).await.unwrap().status().as_u16()
        };
        assert_eq!((ask(Method::POST).await, memory.made.load(Ordering::Relaxed)), (504, 1), "it may have been done");
        assert_eq!((ask(Method::GET).await, memory.held()), (429, 0), "nothing was done");
        drop(all);
        assert_eq!((ask(Method::GET).await, ask(Method::POST).await), (200, 200));
    });
}

#[test]
fn a_connection_has_its_turns_and_no_more_whoever_waits() {
    run(async {
        let settings = Settings { request_timeout: Duration::from_secs(40), ..Settings::default() };
        let space = settings.answers_bytes_max / CONNECTIONS_FULL;
        let turns = space / FIRST_BYTES;
        let (asked, answers) = (Arc::new(AtomicUsize::new(0)), Arc::new(Semaphore::new(0)));
        let (count, gate) = (Arc::clone(&asked), Arc::clone(&answers));
        let answer = async move || {
            count.fetch_add(1, Ordering::Relaxed);
            gate.acquire().await.unwrap().forget();
        };
        let lane = Lane::of_clients(&settings);
        let routes = Router::new().route("/", get(answer.clone()).post(answer));
        let (address, _stop) = serve(&settings, routes.route_layer(from_fn_with_state(lane, bounded))).await;
        let mut greedy = connect(&address, 0).await;
        ask(&mut greedy, 400, "/").await;
        until(|| asked.load(Ordering::Relaxed) == turns).await;
        // Cancelling the requests frees no turns: they are already in flight to the cluster.
        let resets: Vec<u8> = (0..turns as u32).flat_map(|number| frame(3, 0, 2 * number + 1, &[0, 0, 0, 8])).collect();
        greedy.write_all(&resets).await.unwrap();
        sleep(Duration::from_millis(50)).await;
        assert_eq!(asked.load(Ordering::Relaxed), turns, "of one connection");
        let other = tokio::spawn(async move { get_one(&address, "/").await });
        until(|| asked.load(Ordering::Relaxed) == turns + 1).await;
        answers.add_permits(401);
        assert!(other.await.unwrap().starts_with("HTTP/1.1 200"), "others have turns of their own");
        until(|| asked.load(Ordering::Relaxed) == 401).await;
        // The responses were short, so the connection now gets more turns.
        ask_behind(&mut greedy, 400, 400, "/").await;
        until(|| asked.load(Ordering::Relaxed) == 401 + space / READ_BYTES_MIN).await;
        sleep(Duration::from_millis(50)).await;
        assert_eq!(asked.load(Ordering::Relaxed), 401 + space / READ_BYTES_MIN);
    });
}
