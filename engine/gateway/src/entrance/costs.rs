//! Tests how much memory a request for one key allocates, from the entrance to the cluster and back.
//!
//! Hundreds of requests wait at a time, so what each allocates has left the CPU's cache when it is used again. The counts
//! include the client of the cluster, and on the general way the futures, which are boxed there, and the buffers
//! of tonic. They leave out hyper and h2.

use axum::body::Body;
use http_body_util::BodyExt;
use tokio::runtime::Builder;

use super::*;
use crate::fake::Fake;

const VALUE: [u8; 100] = [b'v'; 100];
/// Requests before the count, by which connections, sessions and buffers come to exist.
const WARM_REQUESTS: usize = 200;
const COUNTED_REQUESTS: usize = 200;

fn grpc_message(fields: &[u8]) -> Vec<u8> {
    [&[0][..], &(fields.len() as u32).to_be_bytes(), fields].concat()
}

async fn read_to_end(mut response: Response<impl HttpBody + Unpin>) {
    assert!(response.status() == 200 && !response.headers().contains_key("grpc-status"), "{:?}", response.headers());
    while response.frame().await.is_some() {}
}

/// The allocations of one such request and their bytes, rounded down.
fn cost(is_whole: bool, method: &str, path: &str, kind: &str, body: &[u8]) -> (u64, u64) {
    // Only this thread's allocations count, so the node runs on another one.
    let elsewhere = Builder::new_current_thread().enable_all().build().unwrap();
    let fake = elsewhere.block_on(Fake::start());
    fake.script().value = Some(VALUE.to_vec());
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let node = std::thread::spawn(move || elsewhere.block_on(stopped));

    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    let state = runtime.block_on(async { fake.state(|_| {}) });
    let outbox = Arc::new(ClientOutbox::new(state.settings()));
    let entrance = Entrance::of_clients(&Arc::new(Guards { state, node: Arc::default(), spans: None }), true, true);
    let entrance = ClientEntrance::new(Arc::new(entrance), RequestSource::default(), outbox, None);

    let requests = |count| -> Vec<Request> {
        let head = || Request::builder().method(method).uri(path).header("content-type", kind);
        (0..count).map(|_| head().body(Body::from(body.to_vec())).unwrap()).collect()
    };
    let answer = |requests: Vec<Request>| {
        runtime.block_on(async {
            for mut request in requests {
                if !is_whole {
                    read_to_end(entrance.answer(request).await.unwrap()).await;
                } else if let Some(mut call) = entrance.begin_call(&mut request) {
                    read_to_end(call.answer(&mut std::future::pending::<()>()).await.unwrap()).await;
                } else {
                    let mut whole = entrance.begin_request(&Head::of(&request), body.len()).unwrap();
                    assert_eq!(whole.answer(body).await.status, 200);
                }
            }
        });
    };

    answer(requests(WARM_REQUESTS));
    let counted = requests(COUNTED_REQUESTS);
    let all = allocation_counter::measure(|| answer(counted));

    drop(stop);
    _ = node.join().unwrap();
    (all.count_total / COUNTED_REQUESTS as u64, all.bytes_total / COUNTED_REQUESTS as u64)
}

#[test]
fn a_request_for_one_key_allocates_little() {
    let get = grpc_message(b"\x0a\x03key");
    let put = grpc_message(&[&b"\x0a\x03key\x12\x64"[..], &VALUE].concat());

    // The bytes have a tenth to spare, because the size of a future depends on the compiler.
    let cases = [
        (true, "GET", "/kv/key?consistency=linearizable", "text/plain", &[][..], 9, 600),
        (true, "PUT", "/kv/key", "text/plain", &VALUE, 8, 680),
        (true, "POST", "/kv.v1.KVService/Get", "application/grpc", &get, 14, 1_130),
        (true, "POST", "/kv.v1.KVService/Put", "application/grpc", &put, 12, 730),
        (false, "GET", "/kv/key?consistency=linearizable", "text/plain", &[][..], 22, 2_500),
        (false, "PUT", "/kv/key", "text/plain", &VALUE, 22, 2_500),
        (false, "POST", "/kv.v1.KVService/Get", "application/grpc", &get, 39, 9_900),
        (false, "POST", "/kv.v1.KVService/Put", "application/grpc", &put, 28, 9_000),
    ];

    let mut excesses = Vec::new();
    for (is_whole, method, path, kind, body, count_max, bytes_max) in cases {
        let (count, bytes) = cost(is_whole, method, path, kind, body);
        if count > count_max || bytes > bytes_max {
            excesses.push(format!("{method} {path}, whole {is_whole}: {count} allocations of {bytes} bytes"));
        }
    }
    assert!(excesses.is_empty(), "{excesses:#?}");
}
