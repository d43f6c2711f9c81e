//! The blocking adapter over real sockets: leader changes, silent and dead nodes, and garbage.

use std::io::{self, Write};
use std::net::{Shutdown, TcpListener};
use std::thread;
use std::time::{Duration, Instant};

use crate::fake::{Cluster, Verdict};
use ringraft_client::blocking::{BlockingClient, ShardConnection};
use ringraft_client::core::ProtocolError;
use ringraft_client::tls::Tls;
use ringraft_client::tokio::{ConnectError, Connector};
use ringraft_client::watch::{WatchFrom, WatchMessage};
use ringraft_client::wire::{AdminReply, AdminRequest, RefusalCode, Refused};
use ringraft_client::{AdminError, ClientError, ConnectionError, Options};

const SHORT: Duration = Duration::from_millis(200);
const LONG: Duration = Duration::from_secs(10);
/// Nobody listens on this privileged port.
const DEAD: &str = "127.0.0.1:1";
const GARBAGE: &[u8] = b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n";
const TRANSFER: AdminRequest = AdminRequest::Transfer { group: 0, to: 2 };

/// Connects to a fake cluster that node 1 leads, lets `change` alter the cluster, and then runs `test`.
fn with_cluster(change: fn(&mut Cluster), test: fn(BlockingClient)) {
    crate::served::run(async {
        let (cluster, addresses) = crate::served::serve(1).await;
        let options = Options { request_timeout: Duration::from_secs(2), ..Options::default() };
        let connect = move || BlockingClient::connect(&[DEAD, &addresses[0].to_string()], options).unwrap();
        let client = tokio::task::spawn_blocking(connect).await.unwrap();
        change(&mut cluster.borrow_mut());
        tokio::task::spawn_blocking(move || test(client)).await.unwrap();
    });
}

/// Returns the address of a server that accepts one connection, sends `bytes`, and closes it.
fn server_that_sends(bytes: &[u8]) -> String {
    let (listener, bytes) = (TcpListener::bind("127.0.0.1:0").unwrap(), bytes.to_vec());
    let address = listener.local_addr().unwrap().to_string();
    let serve = move || {
        let (mut socket, _) = listener.accept().unwrap();
        socket.write_all(&bytes).unwrap();
        let _ = socket.shutdown(Shutdown::Write);
        let _ = io::copy(&mut socket, &mut io::sink());
    };
    thread::spawn(serve);
    address
}

fn open_error(address: &str, timeout: Duration) -> ConnectionError {
    ShardConnection::open(address, &Tls::default(), timeout).unwrap_err()
}

#[test]
fn requests_and_admin_calls_follow_a_new_leader() {
    with_cluster(
        |cluster| cluster.leaders = vec![3],
        |client| {
            assert!(matches!(client.administrate(0, &TRANSFER), Ok(AdminReply::Transferred { leader: 2, .. })));
            client.put("k", "v").unwrap();
            assert_eq!(client.get("k").unwrap().value.unwrap(), b"v");
            assert_eq!(client.info().unwrap().leaders, [Some(2)]);
        },
    );
}

#[test]
fn a_write_whose_answer_is_lost_is_repeated_and_counts_once() {
    with_cluster(
        |cluster| cluster.script.push_back(Verdict::ApplyAndBreak),
        |client| {
            assert_eq!(client.increment("n", 1).unwrap().value, 1);
            assert_eq!(client.info().unwrap().statistics.breaks, 1);
        },
    );
}

#[test]
fn an_admin_call_whose_answer_is_lost_is_not_repeated() {
    with_cluster(
        |cluster| cluster.script.push_back(Verdict::Break),
        |client| {
            assert!(matches!(client.administrate(0, &TRANSFER), Err(AdminError::AnswerLost(_))));
        },
    );
}

#[test]
fn an_admin_call_is_not_sent_after_its_deadline() {
    crate::served::run(async {
        let topology = crate::served::serve(1).await.0.borrow().topology.clone();
        let connector = Connector { cluster: None, tls: Tls::default(), timeout: LONG };
        let result = connector.ask_leader(topology, 0, &TRANSFER, tokio::time::Instant::now()).await;
        assert!(matches!(result, Err(AdminError::NoLeader { .. })), "{result:?}");
    });
}

#[test]
fn a_node_that_describes_a_cluster_without_shards_is_refused() {
    crate::served::run(async {
        let (cluster, addresses) = crate::served::serve(1).await;
        cluster.borrow_mut().topology.shards = 0;
        let error = tokio::task::spawn_blocking(move || open_error(&addresses[0].to_string(), LONG)).await.unwrap();
        assert!(error.to_string().contains("without shards or groups"), "{error}");
    });
}

#[test]
fn calls_to_a_silent_leader_end_at_their_deadline() {
    with_cluster(
        |cluster| cluster.script.extend(vec![Verdict::Ignore; 100]),
        |client| {
            assert_eq!(client.put("k", "v"), Err(ClientError::DeadlineExceeded { outcome_unknown: true }));
            assert_eq!(client.administrate(0, &TRANSFER), Err(AdminError::AnswerLost("no answer in time".into())));
        },
    );
}

#[test]
fn a_watch_outlives_its_client_and_a_wait_that_times_out() {
    with_cluster(
        |cluster| cluster.watched_at = Some([3].into()),
        |client| {
            let mut watch = client.watch("", WatchFrom::Now).unwrap();
            drop(client);
            assert_eq!(watch.next(), Some(Ok(WatchMessage::Started { group: 0, index: 1 })));
            assert_eq!([watch.next_within(SHORT), watch.next_within(SHORT)], [Ok(None), Ok(None)]);
            assert_eq!(watch.positions()[&0], 1);
        },
    );
}

#[test]
fn a_shard_connection_reports_a_redirect_and_survives_a_timeout() {
    with_cluster(
        |cluster| cluster.script.push_back(Verdict::Ignore),
        |client| {
            let address = &client.info().unwrap().addresses[&(3, 0)];
            let (mut connection, _) = ShardConnection::open(address, &Tls::default(), LONG).unwrap();
            connection.set_timeout(SHORT).unwrap();
            assert!(matches!(connection.administrate(&TRANSFER), Err(ConnectionError::TimedOut)));
            connection.set_timeout(LONG).unwrap();
            assert_eq!(
                connection.administrate(&TRANSFER).unwrap(),
                AdminReply::NotLeader { group: 0, leader: Some(1) }
            );
            assert_eq!(connection.status().unwrap(), r#"{"node":3,"shard":0}"#);
        },
    );
}

#[test]
fn a_client_gives_up_on_dead_nodes_and_garbage() {
    let options = Options { request_timeout: Duration::from_secs(1), ..Options::default() };
    let error = BlockingClient::connect(&[&server_that_sends(GARBAGE), DEAD], options).unwrap_err();
    assert!(matches!(error, ConnectError::NoAnswer { problem: Some(_), .. }), "{error}");
}

#[test]
fn a_dropped_client_closes_its_sockets() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let options = Options { request_timeout: Duration::from_secs(1), connect_timeout: 6 * LONG, ..Options::default() };
    BlockingClient::connect(&[listener.local_addr().unwrap().to_string()], options).unwrap_err();
    let (mut socket, _) = listener.accept().unwrap();
    socket.set_read_timeout(Some(LONG)).unwrap();
    io::copy(&mut socket, &mut io::sink()).unwrap();
}

#[test]
fn a_shard_connection_gives_up_on_a_silent_node() {
    let (listener, start) = (TcpListener::bind("127.0.0.1:0").unwrap(), Instant::now());
    assert!(matches!(open_error(&listener.local_addr().unwrap().to_string(), SHORT), ConnectionError::TimedOut));
    assert!((SHORT / 2..LONG).contains(&start.elapsed()));
}

#[test]
fn a_shard_connection_says_why_it_cannot_open() {
    let mut refusal = Vec::new();
    Refused { code: RefusalCode::Stopping, message: String::from("it stops") }.append_frame(&mut refusal);
    for (address, text) in [
        ("nowhere", "cannot resolve \"nowhere\" (expected HOST:PORT)"),
        (DEAD, "cannot connect"),
        (&server_that_sends(&refusal), "refused: it stops"),
        (&server_that_sends(&refusal[..refusal.len() - 1]), "the connection was closed"),
    ] {
        assert_eq!(open_error(address, LONG).to_string(), text);
    }
    assert!(matches!(
        open_error(&server_that_sends(GARBAGE), LONG),
        ConnectionError::Protocol(ProtocolError::Frame(_))
    ));
}
