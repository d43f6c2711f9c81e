//! `SCAN` and `KEYS` with a pattern that begins with a whole tag search only the group of that tag.

use super::{Client, key};
use crate::cluster::{Cluster, GROUPS};

/// The end of a scan that has found nothing in its last step.
const NOTHING_MORE: &str = "*2\r\n$1\r\n0\r\n*0\r\n";

/// A node with one key in each group, and a client of it.
fn one_key_in_each_group() -> (Cluster, Client) {
    let mut cluster = Cluster::new(1);
    (0..GROUPS).for_each(|group| _ = cluster.leader(group));
    let mut client = Client::new(&mut cluster, 1);
    for group in 0..GROUPS {
        assert_eq!(client.ask(&mut cluster, &format!("SET {} v", key(group, 0))), "+OK\r\n");
    }
    (cluster, client)
}

/// The reply to `KEYS` that names only this key.
fn only(key: &str) -> String {
    format!("*1\r\n${}\r\n{key}\r\n", key.len())
}

#[test]
fn one_step_finds_the_key_and_ends_the_scan() {
    let (mut cluster, mut client) = one_key_in_each_group();
    for key in (0..GROUPS).map(|group| key(group, 0)) {
        let scanned = client.ask(&mut cluster, &format!("SCAN 0 MATCH {key}* COUNT 1000"));
        assert_eq!(scanned, format!("*2\r\n$1\r\n0\r\n{}", only(&key)));
        assert_eq!(client.ask(&mut cluster, &format!("KEYS {key}*")), only(&key));
    }

    // A wildcard in the tag may stand for any group.
    assert!(client.ask(&mut cluster, "KEYS {*}0").starts_with(&format!("*{GROUPS}\r\n")));
}

#[test]
fn a_cursor_that_leads_through_all_groups_goes_on_in_the_group_of_the_tag() {
    let (mut cluster, mut client) = one_key_in_each_group();
    let first_step = client.ask(&mut cluster, "SCAN 0 COUNT 1000");
    let in_group_1 = first_step.lines().nth(2).expect("a cursor");

    for group in 0..GROUPS {
        let key = key(group, 0);
        let scanned = client.ask(&mut cluster, &format!("SCAN {in_group_1} MATCH {key}* COUNT 1000"));
        match group {
            0 => assert_eq!(scanned, NOTHING_MORE, "the cursor has passed that group"),
            _ => assert_eq!(scanned, format!("*2\r\n$1\r\n0\r\n{}", only(&key))),
        }
    }
}

#[test]
fn a_scan_that_needs_no_group_still_needs_the_permission() {
    let (mut cluster, mut client) = one_key_in_each_group();
    let first_step = client.ask(&mut cluster, "SCAN 0 COUNT 1000");
    let in_group_1 = first_step.lines().nth(2).expect("a cursor");
    let clients = cluster.nodes[0].shard.clients();
    client.id = clients.open_for([].into(), ringraft_access::Caller::nobody()).expect("space");
    clients.speak_redis(client.id);

    let refused = client.ask(&mut cluster, &format!("SCAN {in_group_1} MATCH {}*", key(0, 0)));
    assert!(refused.starts_with('-'), "{refused}");
}
