//! A node's disk loses data that it reported as flushed. The loss is detected and remembered, and the node receives the
//! entries again.

use crate::cluster::{Cluster, get, group_of, put, value};
use ringraft_net::status_report::LossReport;
use ringraft_net::wire::Outcome;

fn write(cluster: &mut Cluster, numbers: std::ops::Range<u32>) {
    for number in numbers {
        let leader = cluster.leader(group_of("{k}"));
        let answer = cluster.ask(leader, &put(&format!("{{k}}{number}"), "value"));
        assert!(matches!(answer, Some(Outcome::Done(_))), "put {number}: {answer:?}");
    }
}

#[test]
fn a_lost_end_of_the_log_is_noticed_by_both_sides_and_made_good() {
    let group = group_of("{k}");
    let mut cluster = Cluster::new(3);
    write(&mut cluster, 0..10);
    cluster.tick(10);
    let leader = cluster.leader(group);
    let loser = (1..=3).find(|node| *node != leader).expect("a follower");
    let (kept, before) = (cluster.status(loser, group).last_index, cluster.disk_now(loser));
    write(&mut cluster, 10..20);
    cluster.tick(10);
    let last = cluster.status(loser, group).last_index;
    assert!(last >= kept + 10);

    cluster.crash(loser);
    cluster.restart_with(loser, before);
    assert_eq!(cluster.status(loser, group).last_index, kept);
    cluster.tick(20);
    let loss = LossReport { group, node: loser, first_index: kept + 1, last_index: last };
    for node in [leader, loser] {
        let shard = &mut cluster.nodes[node as usize - 1].shard;
        assert_eq!(shard.status().losses, [loss], "node {node}");
        assert_eq!(shard.take_losses().collect::<Vec<_>>(), [loss], "for the log of node {node}");
        assert_eq!(shard.take_losses().count(), 0, "once");
    }
    assert_eq!(cluster.status(loser, group).state_hash, cluster.status(leader, group).state_hash);

    // The vote restriction survives a restart.
    cluster.crash(loser);
    cluster.restart(loser);
    let withheld = cluster.nodes[loser as usize - 1].shard.votes_withheld_until(group).expect("a replica");
    assert_eq!(withheld.index, last);
    cluster.tick(40);
    cluster.crash(leader);
    write(&mut cluster, 20..30);
    let leader = cluster.leader(group);
    let correlation = cluster.send(leader, &get("{k}19"));
    cluster.tick(4);
    assert_eq!(cluster.answers.replies.remove(&correlation).map(|reply| reply.outcome), value("value"));
}
