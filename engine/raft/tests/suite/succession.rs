//! The order in which the followers of a lost leader campaign.

use crate::common::solo::Solo;
use ringraft_raft::{EntryId, Message, NodeId, Role};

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
