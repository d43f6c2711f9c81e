//! The reads of a pipeline share one round, whichever groups hold their keys, and take effect in order.

use ringraft_net::wire::AdminRequest;

use super::{Client, command, key};
use crate::cluster::Cluster;

/// A client of the node that leads both groups, each of which has one key with this value.
fn at_leader(value: &str) -> (Cluster, Client) {
    let mut cluster = Cluster::new(3);
    let (leader, other) = (cluster.leader(0), cluster.leader(1));
    cluster.tick(4);
    cluster.administrate(other, &AdminRequest::Transfer { group: 1, to: leader });
    cluster.tick(10);
    let mut client = Client::new(&mut cluster, leader);
    for group in [0, 1] {
        assert_eq!(client.answer(&mut cluster, &["SET", &key(group, 0), value]), "+OK");
    }
    // The first pipeline of a connection shows that it spans groups.
    let first = [0, 1].map(|group| command(&format!("EXISTS {}", key(group, 0))));
    client.send(&mut cluster, &first.concat()).expect("good commands");
    assert_eq!(client.replied(), ":1\r\n:1\r\n");
    (cluster, client)
}

/// Offers 100 reads that alternate between the groups. Returns whether the shard took them all, without any turn.
fn takes_all(cluster: &mut Cluster, client: &mut Client, line: &str) -> bool {
    (0..100).for_each(|number| client.received.extend(&command(&line.replace('_', &key(number % 2, 0)))));
    cluster.nodes[client.node as usize - 1].shard.client_bytes(client.id, &mut client.received).expect("good commands");
    client.received.filled().is_empty()
}

#[test]
fn reads_of_several_groups_wait_together_and_see_no_later_write() {
    for (line, reply) in [("GET _", "$3\r\nold\r\n"), ("MGET _", "*1\r\n$3\r\nold\r\n"), ("STRLEN _", ":3\r\n")] {
        let (mut cluster, mut client) = at_leader("old");
        assert!(takes_all(&mut cluster, &mut client, line), "{line}");
        assert_eq!(client.ask(&mut cluster, &format!("SET {} newer", key(0, 0))), reply.repeat(100) + "+OK\r\n");
    }
}

#[test]
fn replies_that_are_long_or_may_be_do_not_pile_up() {
    let value = "v".repeat(1_000);
    let (mut cluster, mut client) = at_leader(&value);
    assert!(!takes_all(&mut cluster, &mut client, "GET _"));
    client.send(&mut cluster, b"").unwrap();
    assert_eq!(client.replied(), format!("$1000\r\n{value}\r\n").repeat(100));
    assert!(!takes_all(&mut cluster, &mut client, "SRANDMEMBER _s -1000"));
}

#[test]
fn a_leader_that_is_cut_off_sends_none_of_the_replies_that_it_has_made() {
    let (mut cluster, mut client) = at_leader("old");
    cluster.cut = (1..=3).flat_map(|other| [(client.node, other), (other, client.node)]).collect();
    assert!(takes_all(&mut cluster, &mut client, "GET _"));
    (0..100).for_each(|_| client.tick(&mut cluster));
    let replied = client.replied();
    assert!(replied.lines().count() == 100 && replied.lines().all(|line| line.starts_with('-')), "{replied}");
}

#[test]
fn no_read_overtakes_one_that_waits_for_its_key_to_expire() {
    let ((mut cluster, mut client), due, other) = (at_leader("old"), key(0, 1), key(0, 0));
    assert_eq!(client.answer(&mut cluster, &["SET", &due, "old", "PX", "2"]), "+OK");
    let (mut writer, leader) = (Client::new(&mut cluster, client.node), client.node as usize - 1);
    cluster.nodes[leader].clock_us += 5_000;
    cluster.nodes[leader].show_clock();
    client.queue(&mut cluster, &["GET", &due]);
    client.queue(&mut cluster, &["GET", &other]);
    cluster.turn(leader);
    writer.queue(&mut cluster, &["MSET", &due, "new", &other, "new"]);
    (1..3).for_each(|follower| _ = cluster.turn((leader + follower) % 3));
    assert_eq!(client.await_reply(&mut cluster), "$3 new $3 new");
}
