//! A leader's timeline names the follower or the disk that has committed an entry only if it knows which one did.

use ringraft_net::wire::{AdminReply, AdminRequest, EntryTimes, Outcome};

use crate::cluster::{Cluster, group_of, put};

/// Sends puts with values of these lengths at once, and returns whom the timeline names for each of their entries.
fn deciders(lengths: &[usize], is_leader_flushing: bool) -> Vec<&'static str> {
    let mut cluster = Cluster::new(3);
    let group = group_of("a");
    let leader = cluster.leader(group);
    cluster.tick(10);
    assert!(matches!(cluster.ask(leader, &put("a", "0")), Some(Outcome::Done(_))));
    let before = cluster.status(leader, group).last_index;

    // The followers flush only when they have all entries, so one answer commits them together.
    for (id, node) in (1..).zip(&mut cluster.nodes) {
        node.flushing = id == leader && is_leader_flushing;
    }
    for length in lengths {
        cluster.send(leader, &put("a", &"v".repeat(*length)));
    }
    cluster.tick(1);
    for (id, node) in (1..).zip(&mut cluster.nodes) {
        node.flushing |= id != leader;
    }
    cluster.settle();
    assert_eq!(cluster.answers.replies.len(), lengths.len());
    named(&mut cluster, leader, group, before)
}

/// Whom the timeline of `leader` names for each entry of `group` after the index `before`.
fn named(cluster: &mut Cluster, leader: u64, group: u32, before: u64) -> Vec<&'static str> {
    let asked = cluster.administrate(leader, &AdminRequest::Times);
    cluster.settle();
    let AdminReply::Times { entries, .. } = &cluster.answers.admin_replies[&asked] else { panic!("no times") };
    let name = |entry: &EntryTimes| match entry.decided_by {
        0 => "disk",
        node if node == leader => "backlog",
        _ => "follower",
    };
    entries.iter().filter(|entry| entry.group == group && entry.index > before).map(name).collect()
}

#[test]
fn an_entry_that_is_applied_at_once_names_its_follower() {
    assert_eq!(deciders(&[100], true), ["follower"]);
}

#[test]
fn entries_of_a_later_slice_name_no_follower() {
    // Entries stay in memory until they are durable.
    let deciders = deciders(&[60_000; 8], false);
    assert_eq!((deciders[0], deciders[7]), ("follower", "backlog"), "{deciders:?}");
}

#[test]
fn entries_that_are_read_back_name_no_disk() {
    // The cache holds only the last of them.
    assert_eq!(deciders(&[60_000; 3], true), ["backlog"; 3]);
}

#[test]
fn the_backlog_of_one_group_does_not_hide_the_disk_from_another() {
    let other = ["b", "c", "d", "e"].into_iter().find(|key| group_of(key) != group_of("a")).unwrap();
    for (busy, calm) in [("a", other), (other, "a")] {
        let mut cluster = Cluster::new(1);
        cluster.tick(30);
        let before = [busy, calm].map(|key| cluster.status(1, group_of(key)).last_index);

        // The entries of the first flush must be read back, and are still waiting when the second one ends.
        cluster.nodes[0].flushing = false;
        for _ in 0..3 {
            cluster.send(1, &put(busy, &"v".repeat(60_000)));
        }
        cluster.tick(1);
        for key in [busy, calm] {
            cluster.send(1, &put(key, "v"));
        }
        cluster.tick(1);
        cluster.nodes[0].flushing = true;
        cluster.settle();

        assert_eq!(named(&mut cluster, 1, group_of(busy), before[0]), ["backlog"; 4]);
        assert_eq!(named(&mut cluster, 1, group_of(calm), before[1]), ["disk"]);
    }
}
