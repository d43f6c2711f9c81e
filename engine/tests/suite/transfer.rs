//! Leadership transfer: when a node stops, when its disk is full or stalled, and when an operator requests it.

use std::sync::Arc;

use crate::cluster::{Cluster, GROUPS, get, group_of, put, value};
use ringraft_engine::shard::board::NodeBoard;
use ringraft_net::wire::{
    AdminCommand, AdminRefusal, AdminReply, AdminRequest, Operation, Outcome, PROTOCOL_VERSION, Request, TransferWish,
};
use ringraft_raft::NodeId;
use ringraft_wal::mem::MemDisk;

/// A cluster where "a" is written, its group, and that group's leader.
fn written() -> (Cluster, u32, u64) {
    let mut cluster = Cluster::new(3);
    let group = group_of("a");
    let leader = cluster.leader(group);
    cluster.ask(leader, &put("a", "1")).expect("acknowledged");
    (cluster, group, leader)
}

/// Requests a transfer. Returns the reply if it arrives without a tick.
fn transfer(cluster: &mut Cluster, node: u64, group: u32, to: u64) -> Option<AdminReply> {
    let correlation = cluster.administrate(node, &AdminRequest::Transfer { group, to });
    cluster.settle();
    cluster.answers.admin_replies.remove(&correlation)
}

fn refusal(reply: Option<AdminReply>) -> AdminRefusal {
    match reply {
        Some(AdminReply::Refused { code, message }) => {
            assert!(message.contains("group") || message.contains("node"), "{message}");
            code
        }
        other => panic!("not refused: {other:?}"),
    }
}

#[test]
fn a_leader_that_is_stopped_hands_over_at_once() {
    let (mut cluster, group, leader) = written();
    let term = cluster.status(leader, group).term;
    cluster.nodes[leader as usize - 1].shard.begin_stop();
    cluster.settle();
    assert_eq!(cluster.status(leader, group).role, "follower", "without a single tick");
    assert!(cluster.nodes[leader as usize - 1].shard.is_drained());
    let next = cluster.status(leader, group).leader.expect("it knows who leads now");
    assert_ne!(next, leader);
    assert_eq!(cluster.status(next, group).term, term + 1);
    assert_eq!(cluster.ask(next, &get("a")), value("1"));
    let answered = cluster.ask(leader, &put("a", "2"));
    assert_eq!(answered, Some(Outcome::NotLeader { group, leader: Some(next) }), "the client goes on there");
}

#[test]
fn a_leader_that_reaches_nobody_stops_as_before() {
    let (mut cluster, group, leader) = written();
    for other in (1..=3).filter(|other| *other != leader) {
        cluster.nodes[leader as usize - 1].shard.peer_disconnected(NodeId(other));
    }
    cluster.nodes[leader as usize - 1].shard.begin_stop();
    assert!(cluster.nodes[leader as usize - 1].shard.is_drained(), "it waits for nothing");
    assert_eq!(cluster.status(leader, group).role, "leader");
    assert!(matches!(cluster.ask(leader, &put("a", "2")), Some(Outcome::Unavailable { .. })));
}

#[test]
fn nodes_that_stop_together_do_not_hand_leadership_around() {
    let (mut cluster, group, leader) = written();
    let term = cluster.status(leader, group).term;
    (0..3).for_each(|slot| cluster.nodes[slot].shard.begin_stop());
    cluster.settle();
    assert_eq!(cluster.status(leader, group).term, term, "nobody took over");
    assert!(cluster.nodes[leader as usize - 1].shard.is_drained(), "its successor has declined");
}

#[test]
fn writes_do_not_wait_for_a_successor_that_is_stopping() {
    let (mut cluster, group, leader) = written();
    let stopping = leader % 3 + 1;
    cluster.nodes[stopping as usize - 1].shard.begin_stop();
    cluster.settle();
    assert_eq!(refusal(transfer(&mut cluster, leader, group, stopping)), AdminRefusal::TimedOut);
    assert!(matches!(cluster.ask(leader, &put("a", "2")), Some(Outcome::Done(_))), "without a single tick");
}

#[test]
fn a_link_that_breaks_does_not_spoil_a_transfer() {
    let (mut cluster, group, leader) = written();
    let next = leader % 3 + 1;
    cluster.nodes[next as usize - 1].paused = true; // `TimeoutNow` is on its way
    assert_eq!(transfer(&mut cluster, leader, group, next), None);
    cluster.send(leader, &put("a", "2"));
    cluster.nodes[leader as usize - 1].shard.peer_disconnected(NodeId(next));
    cluster.settle();
    cluster.resume(next);
    cluster.settle();
    assert_eq!(cluster.status(next, group).role, "leader");
}

#[test]
fn an_operator_moves_leadership_where_it_is_wanted() {
    let (mut cluster, group, leader) = written();
    let term = cluster.status(leader, group).term;
    let to = leader % 3 + 1;
    let done = transfer(&mut cluster, leader, group, to);
    assert_eq!(done, Some(AdminReply::Transferred { group, leader: to, term: term + 1 }));
    assert_eq!(cluster.ask(to, &get("a")), value("1"));
    let again = transfer(&mut cluster, to, group, to);
    assert_eq!(again, Some(AdminReply::Transferred { group, leader: to, term: term + 1 }), "it leads already");
    let elsewhere = transfer(&mut cluster, leader, group, leader);
    assert_eq!(elsewhere, Some(AdminReply::NotLeader { group, leader: Some(to) }));
    let Some(AdminReply::Transferred { leader: next, .. }) = transfer(&mut cluster, to, group, 0) else {
        panic!("no target was needed")
    };
    assert_ne!(next, to);
    assert_eq!(cluster.ask(next, &get("a")), value("1"));
}

#[test]
fn what_cannot_be_done_is_refused_and_changes_nothing() {
    let (mut cluster, group, leader) = written();
    let (to, other) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    assert_eq!(refusal(transfer(&mut cluster, leader, GROUPS, 0)), AdminRefusal::UnknownGroup);
    assert_eq!(refusal(transfer(&mut cluster, leader, group, 9)), AdminRefusal::UnknownNode);
    cluster.nodes[leader as usize - 1].shard.peer_disconnected(NodeId(to));
    assert_eq!(refusal(transfer(&mut cluster, leader, group, to)), AdminRefusal::Unreachable);
    cluster.nodes[leader as usize - 1].shard.peer_connected(NodeId(to), PROTOCOL_VERSION);
    // Messages to the target are lost. The leader stays and executes the requests that arrived meanwhile.
    cluster.cut = vec![(leader, to)];
    let first = cluster.administrate(leader, &AdminRequest::Transfer { group, to });
    cluster.settle();
    assert_eq!(refusal(transfer(&mut cluster, leader, group, other)), AdminRefusal::Pending);
    let write = cluster.send(leader, &put("a", "2"));
    cluster.settle();
    assert!(cluster.answers.replies.is_empty() && cluster.answers.admin_replies.is_empty(), "both wait");
    cluster.tick(21);
    assert_eq!(refusal(cluster.answers.admin_replies.remove(&first)), AdminRefusal::TimedOut);
    assert!(matches!(cluster.answers.replies.remove(&write).map(|reply| reply.outcome), Some(Outcome::Done(_))));
    assert_eq!(cluster.status(leader, group).role, "leader");
}

#[test]
fn an_operator_learns_of_another_leader_than_the_one_asked_for() {
    let (mut cluster, group, leader) = written();
    let (to, other) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    // The leader's messages are lost, so the target never learns of the transfer and the third node wins an election.
    cluster.cut = vec![(leader, to), (leader, other)];
    let asked = cluster.administrate(leader, &AdminRequest::Transfer { group, to });
    cluster.settle();
    (0..10).for_each(|_| cluster.nodes[to as usize - 1].shard.tick());
    for _ in 0..20 {
        cluster.nodes[other as usize - 1].shard.tick();
        cluster.settle();
    }
    assert_eq!(cluster.status(other, group).role, "leader");
    assert_eq!(refusal(cluster.answers.admin_replies.remove(&asked)), AdminRefusal::OtherLeader);
}

#[test]
fn a_leader_whose_disk_stands_still_asks_another_to_campaign() {
    let (mut cluster, group, leader) = written();
    let term = cluster.status(leader, group).term;
    let slot = leader as usize - 1;
    cluster.nodes[slot].flushing = false;
    cluster.send(leader, &put("a", "2"));
    cluster.settle();
    while cluster.status(leader, group).role == "leader" {
        cluster.tick(1);
        assert!(cluster.status(leader, group).term <= term + 1);
    }
    let next = (1..=3).find(|node| cluster.status(*node, group).role == "leader").expect("in the very same tick");
    assert_ne!(next, leader);
    assert_eq!(cluster.status(next, group).term, term + 1, "one election");
    assert_eq!(cluster.ask(next, &get("a")), value("2"), "the others held it");
}

#[test]
fn a_transfer_to_a_node_whose_disk_stands_still_is_not_followed() {
    let (mut cluster, group, leader) = written();
    let (slot, still) = (leader as usize - 1, leader % 3 + 1);
    cluster.nodes[still as usize - 1].flushing = false;
    cluster.ask(leader, &put("a", "2")).expect("acknowledged by the others");
    cluster.tick(100);
    let mut board = NodeBoard::new(Arc::clone(cluster.nodes[slot].shard.topology()));
    let mut request = Vec::new();
    TransferWish { group, to: still }.append_frame(&mut request);
    for round in 0..40 {
        let shard = &mut cluster.nodes[slot].shard;
        shard.peer_bytes(NodeId(still), &request).expect("a good frame");
        (0..2).for_each(|_| shard.exchange(&mut board));
        let answered = cluster.ask(leader, &put("a", &round.to_string()));
        assert!(matches!(answered, Some(Outcome::Done(_))), "round {round}: {answered:?}");
        cluster.tick(1);
    }
}

#[test]
fn a_write_gets_through_between_two_failed_handovers_to_a_preferred_node() {
    let (mut cluster, group, leader) = written();
    cluster.tick(25); // all have reported that they are fit
    let (slot, deaf) = (leader as usize - 1, leader % 3 + 1);
    cluster.cut.push((leader, deaf)); // it has every entry, so it seems to keep up
    let mut board = NodeBoard::new(Arc::clone(cluster.nodes[slot].shard.topology()));
    let mut request = Vec::new();
    TransferWish { group, to: deaf }.append_frame(&mut request);
    let mut tick_and_prefer = |cluster: &mut Cluster| {
        let shard = &mut cluster.nodes[slot].shard;
        shard.tick();
        shard.peer_bytes(NodeId(deaf), &request).expect("a good frame");
        (0..2).for_each(|_| shard.exchange(&mut board));
        cluster.settle();
    };
    tick_and_prefer(&mut cluster);
    let write = cluster.send(leader, &put("a", "2"));
    tick_and_prefer(&mut cluster);
    assert!(!cluster.answers.replies.contains_key(&write), "the handover holds it up");
    (0..25).for_each(|_| tick_and_prefer(&mut cluster));
    let answered = cluster.answers.replies.remove(&write).map(|reply| reply.outcome);
    assert!(matches!(answered, Some(Outcome::Done(_))), "{answered:?}");
}

#[test]
fn a_leader_whose_disk_is_full_hands_over_to_one_with_space() {
    let (mut cluster, group, leader) = written();
    cluster.tick(25); // all have reported that they are fit
    cluster.nodes[leader as usize - 1].shard.disk::<MemDisk>().files_max = Some(3);
    let large = "x".repeat(50_000);
    let mut number = 0;
    while let Some(Outcome::Done(_)) = cluster.ask(leader, &put("a", &format!("{number}{large}"))) {
        number += 1;
        assert!(number < 1_000, "24 MiB are full some time");
    }
    cluster.tick(2);
    assert_eq!(cluster.status(leader, group).role, "follower");
    let next = cluster.leader(group);
    assert!(matches!(cluster.ask(next, &put("a", "space")), Some(Outcome::Done(_))));
    assert_eq!(cluster.ask(next, &get("a")), value("space"));
}

#[test]
fn a_leader_whose_log_takes_nothing_hands_over_even_to_a_drained_node() {
    let (mut cluster, group, leader) = written();
    for node in (1..=3).filter(|node| *node != leader) {
        cluster.administrate(node, &AdminCommand::Drain.request());
        let shard = &mut cluster.nodes[node as usize - 1].shard;
        shard.exchange(&mut NodeBoard::new(Arc::clone(shard.topology())));
    }
    cluster.tick(25);
    assert_eq!(cluster.leader(group), leader);

    // Writes that add no data go on until the log is used up.
    cluster.nodes[leader as usize - 1].shard.disk::<MemDisk>().files_max = Some(3);
    let delete = Operation::Delete { key: [&b"{a}"[..], &[b'x'; 4_000]].concat() };
    let deletes = Request { operations: vec![delete; 20], ..put("a", "") };
    let mut count = 0;
    while let Some(Outcome::Done(_)) = cluster.ask(leader, &deletes) {
        count += 1;
        assert!(count < 1_000, "24 MiB are full some time");
    }

    cluster.tick(2);
    let next = cluster.leader(group);
    assert_ne!(next, leader);
    assert!(matches!(cluster.ask(next, &deletes), Some(Outcome::Done(_))));
}

#[test]
#[ignore = "a long campaign: bash .ci/run campaigns"]
fn campaign_of_full_leaders_that_do_not_hand_over_to_full_followers() {
    let (mut cluster, group, _) = written();
    for node in &mut cluster.nodes {
        node.shard.disk::<MemDisk>().files_max = Some(3);
    }
    let large = "x".repeat(50_000);
    let mut terms = Vec::new();
    for _ in 0..60 {
        let leader = cluster.leader(group);
        while let Some(Outcome::Done(_)) = cluster.ask(leader, &put("a", &large)) {}
        cluster.tick(20);
        let leader = cluster.leader(group);
        assert!(matches!(cluster.ask(leader, &get("a")), Some(Outcome::Done(_))), "reads go on");
        terms.push(cluster.status(leader, group).term);
    }
    assert_eq!(terms[20], terms[59], "when no space is left leadership stays where it is: {terms:?}");
}

#[test]
fn a_leader_that_is_stopped_asks_the_next_voter_if_one_declines() {
    for offset in [1, 2] {
        let (mut cluster, group, leader) = written();
        let (declines, takes) = ((leader + offset - 1) % 3 + 1, (leader + 2 - offset) % 3 + 1);
        [declines, leader].into_iter().for_each(|node| cluster.nodes[node as usize - 1].shard.begin_stop());
        cluster.settle();
        cluster.tick(3);
        assert_eq!(cluster.status(takes, group).role, "leader", "long before an election timeout");
    }
}

#[test]
fn writes_do_not_wait_an_election_timeout_for_a_successor_that_has_died() {
    let (mut cluster, group, leader) = written();
    let next = leader % 3 + 1;
    cluster.nodes[next as usize - 1].paused = true;
    assert_eq!(transfer(&mut cluster, leader, group, next), None);
    cluster.crash(next);
    cluster.tick(5);
    assert!(matches!(cluster.ask(leader, &put("a", "2")), Some(Outcome::Done(_))));
}
