//! Watches over real sockets, in a cluster whose nodes come and go.

use crate::fake::Cluster;
use crate::served::{Shared, accept, addresses, listeners, run};
use ringraft_client::Options;
use ringraft_client::tokio::Client;
use ringraft_client::tokio::WatchStream;
use ringraft_client::watch::{WatchFrom, WatchMessage};
use ringraft_net::wire::NodeInfo;
use ringraft_net::wire::items::{ItemRef, push, version_at};
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;
use tokio::sync::Notify;

/// Nodes 1 to 3, and a switch that breaks their connections.
async fn begin() -> (Shared, Vec<SocketAddr>, Rc<Notify>) {
    let (sockets, cut) = (listeners(3).await, Rc::new(Notify::new()));
    let addresses = addresses(&sockets);
    let shards: Vec<_> = addresses.iter().map(|&address| vec![address]).collect();
    let cluster = Rc::new(Cluster::new(1, &shards).into());
    accept(&cluster, 1, sockets, &cut, Duration::ZERO);
    (cluster, addresses, cut)
}

/// Nodes 4 to 6 join and become the group's only replicas.
async fn join(cluster: &Shared) {
    let sockets = listeners(3).await;
    let mut state = cluster.borrow_mut();
    for (node, address) in (4..).zip(addresses(&sockets)) {
        state.topology.nodes.push(NodeInfo { node, addresses: vec![address.to_string()] });
    }
    state.topology.epoch += 1;
    state.leaders = vec![5];
    state.watched_at = Some(BTreeSet::from([4, 5, 6]));
    accept(cluster, 4, sockets, &Rc::new(Notify::new()), Duration::ZERO);
}

async fn next(watch: &mut WatchStream) -> WatchMessage {
    watch.next().await.unwrap().unwrap()
}

#[test]
fn a_group_that_only_new_nodes_have_is_found_there() {
    run(async {
        let (cluster, addresses, _cut) = begin().await;
        let client = Client::connect(&addresses, Options::default()).await.unwrap();
        join(&cluster).await;
        // The old nodes answer, and their links stay.
        let mut watch = client.watch("", WatchFrom::Now).await.unwrap();
        assert_eq!(next(&mut watch).await, WatchMessage::Started { group: 0, index: 1 });
        assert_eq!(client.info().await.unwrap().nodes, [1, 2, 3, 4, 5, 6]);
    });
}

#[test]
fn a_client_that_only_watches_follows_when_all_nodes_are_replaced() {
    run(async {
        let (cluster, addresses, cut) = begin().await;
        let client = Client::connect(&addresses, Options::default()).await.unwrap();
        let mut watch = client.watch("", WatchFrom::Now).await.unwrap();
        assert_eq!(next(&mut watch).await, WatchMessage::Started { group: 0, index: 1 });
        join(&cluster).await;
        let version = version_at(5, 0);
        {
            let mut cluster = cluster.borrow_mut();
            cluster.topology.nodes.retain(|info| info.node > 3);
            let mut items = Vec::new();
            push(&mut items, &ItemRef { key: b"k", value: Some(b"v"), version });
            cluster.watch_answer = (6, items);
        }
        cut.notify_waiters();
        let WatchMessage::Change(change) = next(&mut watch).await else { panic!("it had started") };
        assert_eq!((change.index, change.version), (5, version));
        assert_eq!(client.info().await.unwrap().nodes, [4, 5, 6]);
    });
}

#[test]
fn positions_never_pass_a_change_that_was_not_read() {
    run(async {
        let (cluster, addresses, _cut) = begin().await;
        let mut items = Vec::new();
        for key in [b"a", b"b"] {
            push(&mut items, &ItemRef { key, value: None, version: version_at(5, 0) });
        }
        cluster.borrow_mut().watch_answer = (6, items);
        let client = Client::connect(&addresses, Options::default()).await.unwrap();
        let mut watch = client.watch("", WatchFrom::Positions([(0, 3)].into())).await.unwrap();
        assert_eq!(watch.positions().get(&0), Some(&3), "a group keeps its start before its first message");
        for (read, position) in [("the start", 5), ("half of the entry", 5), ("all of the entry", 6)] {
            next(&mut watch).await;
            assert_eq!(watch.positions()[&0], position, "{read}");
        }
    });
}

#[test]
fn a_watch_leaves_a_slow_node_once_another_one_leads() {
    run(async {
        let mut sockets = listeners(3).await;
        let addresses = addresses(&sockets);
        let shards: Vec<_> = addresses.iter().map(|&address| vec![address]).collect();
        let cluster: Shared = Rc::new(Cluster::new(1, &shards).into());
        let cut = Rc::new(Notify::new());
        accept(&cluster, 2, sockets.split_off(1), &cut, Duration::ZERO);
        // Node 1 answers every probe late but before its timeout, so that only the change of leader can end the link.
        accept(&cluster, 1, sockets, &cut, Duration::from_millis(1_200));
        let client = Client::connect(&addresses[1..], Options::default()).await.unwrap();
        let mut watch = client.watch("", WatchFrom::Now).await.unwrap();
        assert_eq!(next(&mut watch).await, WatchMessage::Started { group: 0, index: 1 });

        let mut items = Vec::new();
        push(&mut items, &ItemRef { key: b"k", value: Some(b"v"), version: version_at(5, 0) });
        cluster.borrow_mut().watch_answer = (6, items);
        cluster.borrow_mut().leaders = vec![2];
        assert!(matches!(next(&mut watch).await, WatchMessage::Change(change) if change.index == 5));
    });
}
