//! The order in which the followers of a lost leader campaign.

use crate::common::solo::Solo;
use ringraft_raft::{EntryId, Message, NodeId, Reluctance, Role};

/// Node 1 of five, which has given up this leader of term 4.
fn without_leader(leader: u64, is_descending: bool) -> Solo {
    let mut solo = Solo::new(5, 4, &[1]);
    solo.core.order_succession(is_descending);
    solo.core.step(NodeId(leader), Message::Heartbeat { term: 4, leader_commit: 0, read_sequence: 0, sent_us: 0 });
    solo.core.give_up_leader();
    solo
}

fn ticks_until_campaign(solo: &mut Solo) -> u32 {
    let campaigns = |_: &u32| {
        solo.core.tick();
        solo.core.role() == Role::PreCandidate
    };
    (1..100).find(campaigns).expect("a campaign")
}

#[test]
fn the_order_begins_behind_the_lost_leader() {
    let ticks =
        |is_descending| [2, 3, 4, 5].map(|leader| ticks_until_campaign(&mut without_leader(leader, is_descending)));
    assert_eq!(ticks(false), [7, 5, 3, 1]);
    assert_eq!(ticks(true), [1, 3, 5, 7]);
}

#[test]
fn a_node_yields_to_a_better_rival_only_once() {
    let mut solo = without_leader(5, false);
    for expected in [Role::Follower, Role::PreCandidate] {
        ticks_until_campaign(&mut solo);
        solo.core.step(NodeId(2), Message::PreVote { term: 5, last: EntryId { term: 4, index: 9 } });
        assert_eq!(solo.core.role(), expected);
    }
}

/// Node 1 of three, which follows node 3 in term 4. Without `reluctant` it would campaign first.
fn following(reluctant: &[(u64, Reluctance)]) -> Solo {
    let mut solo = Solo::new(3, 4, &[1]);
    solo.core.order_succession(false);
    solo.core.step(NodeId(3), Message::Heartbeat { term: 4, leader_commit: 0, read_sequence: 0, sent_us: 0 });
    let reluctant: Vec<_> = reluctant.iter().map(|(node, reluctance)| (NodeId(*node), *reluctance)).collect();
    solo.core.set_reluctant(&reluctant);
    solo.ready();
    solo
}

#[test]
fn the_more_reluctant_node_campaigns_later() {
    let ticks = |reluctant: &[(u64, Reluctance)]| {
        let mut ended = following(reluctant);
        ended.core.give_up_leader();
        (ticks_until_campaign(&mut ended), ticks_until_campaign(&mut following(reluctant)))
    };
    let (first, second) = (ticks(&[]), ticks(&[(1, Reluctance::Slight)]));
    assert!(first.0 < second.0 && first.1 < second.1, "{first:?} {second:?}");
    assert_eq!(ticks(&[(1, Reluctance::LastResort)]), second);
    assert_eq!(ticks(&[(1, Reluctance::LastResort), (2, Reluctance::Unfit)]), first);
}

#[test]
fn a_reluctant_node_that_notices_the_loss_later_grants_what_it_has_refused() {
    let mut solo = following(&[(1, Reluctance::LastResort)]);
    solo.core.step(NodeId(2), Message::PreVote { term: 5, last: solo.core.last() });
    assert_eq!(solo.ready().messages, [(NodeId(2), Message::PreVoteResponse { term: 4, granted: false })]);

    solo.core.give_up_leader();
    assert_eq!(solo.ready().messages, [(NodeId(2), Message::PreVoteResponse { term: 5, granted: true })]);
    assert!(ticks_until_campaign(&mut solo) > 1);
}

#[test]
fn a_grant_replaces_the_refusal_of_a_pre_vote() {
    let mut solo = following(&[]);
    solo.core.give_up_leader();
    ticks_until_campaign(&mut solo);
    solo.core.step(NodeId(2), Message::PreVoteResponse { term: 4, granted: false });
    solo.core.step(NodeId(2), Message::PreVoteResponse { term: 5, granted: true });
    assert_eq!(solo.core.role(), Role::Candidate);
}

#[test]
fn a_reluctant_node_that_has_campaigned_draws_from_all_timeouts() {
    let mut solo = following(&[(1, Reluctance::LastResort)]);
    ticks_until_campaign(&mut solo);

    let mut ticks_until_retry = || {
        // Node 2 answers, so only a new election asks it again.
        solo.core.step(NodeId(2), Message::PreVoteResponse { term: solo.core.term(), granted: false });
        let is_asking = |solo: &mut Solo| {
            solo.core.tick();
            solo.ready().messages.iter().any(|(to, _)| *to == NodeId(2))
        };
        (1..100).find(|_| is_asking(&mut solo))
    };
    ticks_until_retry();
    let timeouts: std::collections::BTreeSet<_> = (0..30).map(|_| ticks_until_retry()).collect();
    assert!(timeouts.len() > 5, "{timeouts:?}");
}
