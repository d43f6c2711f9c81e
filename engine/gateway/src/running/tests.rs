//! Tests of a gateway with several threads, against a fake node.

use std::num::NonZero;
use std::sync::Mutex;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::Notify;
use tokio::task::spawn_blocking;

use super::*;
use crate::fake::{Fake, NODE, run, until};

const THREADS: usize = 3;

async fn gateway(fake: &Fake, sources: Sources, requests_max: usize) -> Running {
    let settings = Settings {
        node: NODE,
        endpoints: vec![fake.address],
        http_address: String::from("127.0.0.1:0"),
        request_timeout: Duration::from_secs(60),
        requests_max,
        threads: NonZero::new(THREADS).unwrap(),
        ..Settings::default()
    };
    spawn_blocking(move || start(settings, sources)).await.unwrap().unwrap()
}

/// Opens a connection for each thread, in the order of the threads.
async fn connections(gateway: &Running) -> Vec<TcpStream> {
    let mut streams = Vec::new();
    for _ in 0..THREADS {
        let mut stream = TcpStream::connect(gateway.addresses().http.unwrap()).await.unwrap();
        send(&mut stream, "HEAD /nothing").await;
        assert_eq!(status(&mut stream).await, "404");
        streams.push(stream);
    }
    streams
}

async fn send(stream: &mut TcpStream, line: &str) {
    stream.write_all(format!("{line} HTTP/1.1\r\nHost: localhost\r\n\r\n").as_bytes()).await.unwrap();
}

/// Reads the head of a response, and returns its status code.
async fn status(stream: &mut TcpStream) -> String {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(char::from(stream.read_u8().await.unwrap()));
    }
    head.split(' ').nth(1).unwrap().to_owned()
}

#[test]
fn each_thread_reaches_the_cluster_while_all_others_are_stuck() {
    for free_thread in 0..THREADS {
        run(async {
            let fake = Fake::start().await;

            // A request for the metrics stops its thread until `release` is dropped.
            let (release, released) = mpsc::channel::<()>();
            let released = Mutex::new(released);
            let is_stuck = Arc::new(Notify::new());
            let gets_stuck = Arc::clone(&is_stuck);
            let metrics = move || {
                gets_stuck.notify_one();
                _ = released.lock().unwrap().recv_timeout(Duration::from_secs(60));
                String::new()
            };
            let gateway = gateway(&fake, Sources { metrics: Arc::new(metrics), ..Sources::default() }, 64).await;
            let mut streams = connections(&gateway).await;
            let mut free = streams.remove(free_thread);
            for stream in &mut streams {
                send(stream, "GET /metrics").await;
                is_stuck.notified().await;
            }

            send(&mut free, "GET /kv/k").await;
            until(|| fake.script().requests > 0).await;

            drop((release, free, streams));
        });
    }
}

#[test]
fn the_limit_of_requests_holds_for_all_threads_together() {
    run(async {
        let fake = Fake::start().await;
        let gateway = gateway(&fake, Sources::default(), THREADS - 1).await;
        let mut streams = connections(&gateway).await;
        let mut last = streams.pop().unwrap();
        for (sent, stream) in streams.iter_mut().enumerate() {
            send(stream, "GET /kv/k").await;
            until(|| fake.script().requests > sent).await;
        }

        send(&mut last, "GET /kv/k").await;
        assert_eq!(status(&mut last).await, "429");
    });
}

#[test]
fn a_gateway_that_stops_answers_the_requests_of_all_threads() {
    run(async {
        let fake = Fake::start().await;
        let gateway = gateway(&fake, Sources::default(), 64).await;
        let mut streams = connections(&gateway).await;
        for (sent, stream) in streams.iter_mut().enumerate() {
            send(stream, "GET /kv/k?timeout_ms=1000").await;
            until(|| fake.script().requests > sent).await;
        }

        spawn_blocking(|| gateway.stop()).await.unwrap();
        for stream in &mut streams {
            assert!(status(stream).await.starts_with("50"), "the fake lets every request time out");
        }
    });
}
