//! The commands of a pipeline share one round, whichever groups hold their keys, and take effect in order.

use ringraft_net::wire::AdminRequest;

use super::{Client, clients_of_leader, command, key};
use crate::cluster::{Cluster, settings, with};

/// A client of the node that leads both groups, each of which has one key with this value.
fn at_leader(value: &str) -> (Cluster, Client) {
    let mut cluster =
        Cluster::of((1..=3).map(|node| with(settings(node, 3), |settings| settings.live.reply_bytes_max = 64 << 20)));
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

/// Offers 100 times the commands of `line`, for each group in turn. `_` is its key, and `~` that of the other one.
/// Returns whether the shard took them all, without any turn.
fn takes_all(cluster: &mut Cluster, client: &mut Client, line: &str) -> bool {
    for (number, line) in (0..100).flat_map(|number| line.split("; ").map(move |line| (number, line))) {
        client.received.extend(&command(&line.replace('_', &key(number % 2, 0)).replace('~', &key(1 - number % 2, 0))));
    }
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
    // 2 MiB of replies may wait for one round, and a hundred of these are more.
    let value = "v".repeat(25_000);
    let (mut cluster, mut client) = at_leader(&value);
    assert!(!takes_all(&mut cluster, &mut client, "GET _"));
    client.send(&mut cluster, b"").unwrap();
    assert_eq!(client.replied(), format!("$25000\r\n{value}\r\n").repeat(100));
    assert!(!takes_all(&mut cluster, &mut client, "SRANDMEMBER _s -1000"));
}

#[test]
fn a_megabyte_of_values_from_several_groups_shares_one_round() {
    let value = "v".repeat(10_000);
    let (mut cluster, mut client) = at_leader(&value);
    assert!(takes_all(&mut cluster, &mut client, "GET _"));
    client.send(&mut cluster, b"").unwrap();
    assert_eq!(client.replied(), format!("$10000\r\n{value}\r\n").repeat(100));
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

#[test]
fn reads_behind_writes_share_their_round_and_see_exactly_those_before_them() {
    let counted = |count: u32| format!("${}\r\n{count}\r\n", count.to_string().len());
    for (line, head) in [("INCR _; GET ~", ""), ("INCR _; MULTI; GET ~; EXEC", "+OK\r\n+QUEUED\r\n*1\r\n")] {
        let (mut cluster, mut client) = at_leader("0");
        assert!(takes_all(&mut cluster, &mut client, line) || !head.is_empty());
        assert!(client.received.filled().len() < 4_000, "most transactions have gone in");
        client.send(&mut cluster, b"").unwrap();
        let replies =
            (0..100_u32).map(|number| format!(":{}\r\n{head}{}", number / 2 + 1, counted(number.div_ceil(2))));
        assert_eq!(client.replied(), replies.collect::<String>());
    }
}

/// Otherwise the other client could miss that write after it has overwritten, unseen, what the pipeline reads.
#[test]
fn once_a_pipeline_has_read_in_another_group_nobody_misses_its_write() {
    for (at_follower, is_proposed) in [(false, false), (false, true), (true, false), (true, true)] {
        let ((mut cluster, mut client), written) = (at_leader("old"), key(0, 0));
        let mut other = Client::new(&mut cluster, if at_follower { client.node % 3 + 1 } else { client.node });
        assert_eq!(other.answer(&mut cluster, &["READONLY"]), "+OK");
        cluster.nodes.iter_mut().for_each(|node| node.flushing = false);
        client.queue(&mut cluster, &["SET", &written, "new"]);
        if is_proposed {
            assert_eq!(other.answer(&mut cluster, &["GET", &written]), "$3 old");
        }
        client.queue(&mut cluster, &["GET", &key(1, 0)]);
        other.queue(&mut cluster, &["GET", &written]);
        assert!(!other.takes(&mut cluster));
        cluster.nodes.iter_mut().for_each(|node| node.flushing = true);
        assert!(other.takes(&mut cluster), "it waits for no heartbeat");
        assert_eq!(other.await_reply(&mut cluster), "$3 new");
        assert_eq!(client.await_reply(&mut cluster), "+OK $3 old");
    }
}

#[test]
fn reads_of_a_value_that_an_open_write_makes_long_do_not_pile_up() {
    for by_other in [false, true] {
        let (mut cluster, mut client) = at_leader("old");
        let mut other = Client::new(&mut cluster, client.node);
        let writer = if by_other { &mut other } else { &mut client };
        writer.queue(&mut cluster, &["SETRANGE", &key(0, 0), "1000000", "v"]);
        assert!(!takes_all(&mut cluster, &mut client, "SET _x 1; GET _"));
    }
}

#[test]
fn a_pipeline_of_reads_shares_the_round_of_a_mixed_one_and_then_leaves_the_log() {
    let (mut cluster, mut reader) = at_leader("old");
    let mut mixer = Client::new(&mut cluster, reader.node);
    assert!(takes_all(&mut cluster, &mut mixer, "SET _ new; GET _"));
    for is_logged in [true, false] {
        let before = cluster.status(reader.node, 1).commit_index;
        assert!(takes_all(&mut cluster, &mut reader, "GET _"));
        assert_eq!(reader.await_reply(&mut cluster), ["$3 new"; 100].join(" "));
        assert_eq!(cluster.status(reader.node, 1).commit_index > before, is_logged);
        cluster.tick(2);
    }
}

#[test]
fn a_read_does_not_see_what_another_client_does_after_a_later_write_of_its_pipeline() {
    let (mut cluster, [mut holder, mut next]) = clients_of_leader(|_| {});
    let [long, data, lock] = [key(0, 0), key(0, 1), key(1, 0)];
    holder.answer(&mut cluster, &["MSET", &long, &"v".repeat(600_000), &data, "first"]);
    holder.answer(&mut cluster, &["SET", &lock, "first"]);
    // The long replies hold the last read back until the client takes them.
    holder.offer(
        &mut cluster,
        &[format!("GET {long}"), format!("GET {long}"), format!("GET {data}"), format!("DEL {lock}")],
    );
    if next.answer(&mut cluster, &["SET", &lock, "second", "NX"]) == "+OK" {
        next.answer(&mut cluster, &["SET", &data, "second"]);
    }
    assert_eq!(holder.await_lines(&mut cluster, 4)[2..], ["first", ":1"]);
}
