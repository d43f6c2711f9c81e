//! Tests what a turn reads and writes.

use axum::Router;
use tokio::io::{AsyncWriteExt, duplex};

use super::frames::{connect, frame, get, read};
use super::*;
use crate::fake::{run, serve};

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

#[test]
fn output_leaves_when_the_turn_ends_and_is_not_lost_if_the_socket_is_full() {
    run(async {
        let (near, mut far) = duplex(1_000);
        let socket = TurnSocket::new(near);
        let mut of_library = socket.share();
        for _ in 0..8 {
            of_library.write_all(&[7; 1_000]).await.unwrap();
            of_library.flush().await.unwrap();
        }
        assert!(futures_lite::future::poll_once(far.read(&mut [0])).await.is_none());

        let mut received = [0; 8_000];
        let (ended, read) = tokio::join!(poll_fn(|context| socket.end_turn(context)), far.read_exact(&mut received));
        assert!(ended.is_ok() && read.is_ok() && received == [7; 8_000]);
        assert_eq!(socket.lock().unsent.capacity(), 0);
    });
}
