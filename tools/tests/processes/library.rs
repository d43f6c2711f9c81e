//! The client library against real nodes: its examples, and the blocking client with TLS and a dying leader.

#[path = "../../../net/client/examples"]
#[allow(dead_code, reason = "the tests call `run`, not `main`")]
mod examples {
    pub(super) mod configuration;
    pub(super) mod counter;
    pub(super) mod import;
    pub(super) mod lock;
}

use ringraft_client::Options;
use ringraft_client::blocking::{BlockingClient, ShardConnection};
use ringraft_client::tls::Tls;
use ringraft_client::tokio::Client;
use ringraft_client::watch::{WatchFrom, WatchMessage};
use ringraft_client::wire::{AdminReply, AdminRequest};
use ringraft_tools::credentials::Credentials;
use ringraft_tools::local_cluster::Shape;

use crate::harness::{START_TIMEOUT, TestCluster, eventually, shape, temp_dir};
use crate::users::Secured;

fn start() -> (TestCluster, Vec<String>) {
    let cluster = TestCluster::start(&Shape { groups: 3, ..shape(3) });
    let endpoints = cluster.file().endpoints();
    (cluster, endpoints)
}

#[test]
fn the_lock_example_fences_a_holder_whose_lock_expired() {
    let ((_cluster, endpoints), mut out) = (start(), Vec::new());
    examples::lock::run(&endpoints, &mut out).unwrap();
    let expected = "first writes: true\nsecond writes: true\nfirst writes again: false\n\
                    first releases: false\nsecond releases: true\n";
    assert_eq!(String::from_utf8_lossy(&out), expected);
}

#[test]
fn the_counter_example_counts_every_increment_once() {
    let (_cluster, endpoints) = start();
    assert_eq!(examples::counter::run(&endpoints).unwrap(), 100);
    assert_eq!(examples::counter::run(&endpoints).unwrap(), 200);
}

#[tokio::test]
async fn the_configuration_example_sees_every_value_in_order() {
    let ((_cluster, endpoints), key) = (start(), "example/configuration");
    let client = Client::connect(&endpoints, Options::default()).await.unwrap();
    client.put(key, "1").await.unwrap();
    let (sender, mut applied) = tokio::sync::mpsc::unbounded_channel();
    let change = async {
        assert_eq!(applied.recv().await, Some(Some(b"1".to_vec())));
        client.put(key, "2").await.unwrap();
        client.put(format!("{key}.old"), "another key").await.unwrap();
        client.delete(key).await.unwrap();
        client.put(key, "3").await.unwrap();
        for value in [Some(b"2".to_vec()), None, Some(b"3".to_vec())] {
            assert_eq!(applied.recv().await, Some(value));
        }
    };
    tokio::select! {
        ended = examples::configuration::run(&endpoints, |value| sender.send(value).unwrap()) => panic!("{ended:?}"),
        checked = tokio::time::timeout(START_TIMEOUT, change) => checked.expect("a value was not applied"),
    }
}

#[tokio::test]
async fn the_import_example_stores_the_last_value_of_every_key() {
    let (_cluster, endpoints) = start();
    let input: String = (0..700).map(|number| format!("k{number}\told\nk{number}\tk{number}\n")).collect();
    assert_eq!(examples::import::run(&endpoints, input.as_bytes()).await.unwrap(), 1_400);
    let client = Client::connect(&endpoints, Options::default()).await.unwrap();
    let items = client.prefix("k", 1_000).await.unwrap().items;
    assert_eq!(items.iter().filter(|item| item.key == item.value).count(), 700);
    let error = examples::import::run(&endpoints, &b"a\t1\nb 2\n"[..]).await.unwrap_err();
    assert_eq!(error.to_string(), "line 2 has no tab");
}

#[test]
fn a_blocking_client_logs_in_with_a_token_and_survives_its_leader() {
    let (mut secured, own) = (Secured::start(), temp_dir());
    secured.allows("admin", "access user admin --role admin");
    secured.allows("admin", "access user app --role admin");
    secured.allows("admin", &format!("access token app --to {}", own.path().display()));
    secured.allows("admin", "access on");
    let tls = Tls::of_client(Credentials::read(&own.path().join("app.json")).unwrap().dialing().unwrap());
    let endpoints = secured.cluster.file().endpoints();
    for address in &endpoints {
        eventually(START_TIMEOUT, || ShardConnection::open(address, &tls, START_TIMEOUT).ok()).expect("a login");
        assert!(ShardConnection::open(address, &Tls::default(), START_TIMEOUT).is_err());
    }
    let options = Options { tls, request_timeout: START_TIMEOUT, ..Options::default() };
    let client = BlockingClient::connect(&endpoints, options).unwrap();
    let mut watch = client.watch("n", WatchFrom::Now).unwrap();
    assert!(matches!(watch.next_within(START_TIMEOUT), Ok(Some(WatchMessage::Started { .. }))));

    assert_eq!(client.increment("n", 1).unwrap().value, 1);
    let leader = secured.cluster.leader(0);
    secured.cluster.kill(leader).unwrap();
    assert_eq!(client.increment("n", 1).unwrap().value, 2);

    for value in [b"1", b"2"] {
        let Ok(Some(WatchMessage::Change(change))) = watch.next_within(START_TIMEOUT) else { panic!("no change") };
        assert_eq!(change.value.unwrap(), value);
    }
    assert!(matches!(client.administrate(0, &AdminRequest::Topology), Ok(AdminReply::Topology { .. })));
    assert!(client.status(leader % 3 + 1, 0).unwrap().contains("last_applied"));
}
