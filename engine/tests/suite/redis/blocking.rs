//! Clients that wait for a member with `BLPOP`.

use ringraft_net::redis::reply;

use super::{Client, command, key};
use crate::cluster::Cluster;

/// A client that waits for the list `key`, and has sent `SET`s of so many values of 512 KiB behind that.
fn blocked(cluster: &mut Cluster, leader: u64, key: &str, values: usize) -> Client {
    let mut client = Client::new(cluster, leader);
    assert_eq!(client.ask(cluster, &format!("BLPOP {key} 0")), "");
    let set = reply::command(&[b"SET", format!("{key}-other").as_bytes(), &vec![b'v'; 512 << 10]]);
    client.send(cluster, &set.repeat(values)).expect("it goes on");
    client
}

#[test]
fn a_client_that_has_gone_takes_no_member() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let (gone, mut other) = (blocked(&mut cluster, leader, &key, 2), Client::new(&mut cluster, leader));
    let clients = cluster.nodes[leader as usize - 1].shard.clients();
    assert!(!clients.is_full(gone.id), "the host must go on reading to see the end of the connection");
    clients.close(gone.id);
    assert_eq!(other.ask(&mut cluster, &format!("RPUSH {key} a")), ":1\r\n");
    other.tick(&mut cluster);
    assert_eq!(other.ask(&mut cluster, &format!("LLEN {key}")), ":1\r\n");
}

#[test]
fn a_client_that_is_no_longer_read_stops_waiting() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let (mut client, mut other) = (blocked(&mut cluster, leader, &key, 9), Client::new(&mut cluster, leader));
    assert_eq!(other.ask(&mut cluster, &format!("RPUSH {key} a")), ":1\r\n");
    client.tick(&mut cluster);
    client.send(&mut cluster, &command(&format!("LLEN {key}"))).expect("it goes on");
    (0..20).for_each(|_| client.tick(&mut cluster));
    let replied = client.replied();
    assert!(replied.starts_with("-UNBLOCKED too many commands"), "{replied}");
    assert!(replied.ends_with(&("+OK\r\n".repeat(9) + ":1\r\n")), "{replied}");
}
