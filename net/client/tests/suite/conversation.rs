//! A conversation with one shard and the search for a leader, without sockets.

use crate::fake::{Accepting, Cluster};
use proptest::prelude::*;
use ringraft_client::core::{Conversation, Destination, LeaderSearch, NoCandidate, ProtocolError};
use ringraft_net::frame::{self, FrameKind};
use ringraft_net::wire::{self, AdminRequest, Topology};

fn cluster(nodes: u8) -> Cluster {
    let shards = |node| vec![([10, 0, 0, node], 7000).into(), ([10, 0, 0, node], 7001).into()];
    Cluster::new(2, &(1..=nodes).map(shards).collect::<Vec<_>>())
}

/// Returns what shard 0 of node 1 answers on a new connection.
fn answer_to(conversation: &mut Conversation) -> Vec<u8> {
    let mut answer = Vec::new();
    Accepting::default().receive(&mut cluster(3), 1, 0, &conversation.take_outgoing(), &mut answer);
    answer
}

fn greeted(to: Destination) -> Result<Conversation, ProtocolError> {
    let mut conversation = Conversation::new(to);
    let answer = answer_to(&mut conversation);
    conversation.incoming().extend(&answer);
    conversation.poll_welcome()?.unwrap();
    Ok(conversation)
}

fn status_frame(correlation: u32, json: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    wire::append_status_reply(&mut bytes, correlation, json);
    bytes
}

#[test]
fn frames_may_be_split_at_any_byte() {
    let start = || {
        let mut conversation = Conversation::new(Destination::any_shard(None));
        conversation.status();
        conversation
    };
    let answer = answer_to(&mut start());
    for split in 0..answer.len() {
        let mut conversation = start();
        conversation.incoming().extend(&answer[..split]);
        let early = conversation.poll_welcome().unwrap();
        assert_eq!(conversation.poll_status(), Ok(None));
        conversation.incoming().extend(&answer[split..]);
        assert_eq!(early.or_else(|| conversation.poll_welcome().unwrap()).unwrap().node, 1);
        assert_eq!(conversation.poll_status().unwrap().unwrap(), r#"{"node":1,"shard":0}"#);
    }
}

#[test]
fn the_wrong_cluster_is_a_lasting_refusal_and_the_wrong_node_is_not() {
    assert!(greeted(Destination::shard(Some([7; 16]), 1, 0)).is_ok());
    assert!(greeted(Destination::any_shard(Some([8; 16]))).unwrap_err().lasting_refusal().is_some());
    assert!(greeted(Destination::shard(None, 2, 0)).unwrap_err().lasting_refusal().is_none());
}

#[test]
fn a_late_answer_is_not_taken_for_that_of_the_next_call() {
    let mut conversation = greeted(Destination::any_shard(None)).unwrap();
    conversation.status();
    conversation.status();
    conversation.incoming().extend(&[status_frame(1, "old"), status_frame(2, "new")].concat());
    assert_eq!(conversation.poll_status().unwrap().unwrap(), "new");
}

#[test]
fn an_answer_of_the_wrong_kind_is_an_error() {
    let mut conversation = greeted(Destination::any_shard(None)).unwrap();
    conversation.administrate(&AdminRequest::Topology);
    conversation.incoming().extend(&status_frame(1, "{}"));
    assert_eq!(conversation.poll_admin_reply().unwrap_err().to_string(), "answered an admin request with StatusReply");
}

proptest! {
    #[test]
    fn garbage_in_a_valid_frame_is_an_error(mut head: Vec<u8>, which in 0..5_usize) {
        use FrameKind::{AdminReply, Reply, StatusReply, WatchEvent, Welcome};
        head.insert(0, 0xff); // No text begins with this byte.
        let mut bytes = Vec::new();
        let mut writer = frame::begin(&mut bytes, [AdminReply, Reply, StatusReply, WatchEvent, Welcome][which], 1);
        writer.bytes().extend(head);
        writer.finish();
        let mut conversation = greeted(Destination::any_shard(None)).unwrap();
        conversation.status();
        conversation.incoming().extend(&bytes);
        prop_assert!(conversation.poll_status().is_err());
    }
}

fn topology(nodes: u8, epoch: u64) -> Topology {
    Topology { epoch, leaders: vec![None, Some(3)], ..cluster(nodes).topology }
}

#[test]
fn a_search_begins_at_the_known_leader_and_then_tries_every_node() {
    let mut search = LeaderSearch::new(topology(3, 1), 1);
    assert_eq!(search.candidate(), Ok((3, String::from("10.0.0.3:7001"))));
    for node in [2, 3, 1] {
        assert!(!search.skip().is_zero());
        assert_eq!(search.candidate().unwrap().0, node);
    }
}

#[test]
fn a_search_follows_a_hint_to_a_new_node_and_ignores_older_topologies() {
    let mut search = LeaderSearch::new(topology(3, 1), 0);
    for shown in [topology(4, 2), topology(3, 1)] {
        assert!(search.redirected(1, Some(4), shown).is_zero());
        assert_eq!(search.candidate().unwrap().0, 4);
    }
}

#[test]
fn a_search_pauses_and_moves_on_after_a_useless_hint() {
    for hint in [None, Some(1), Some(9)] {
        let mut search = LeaderSearch::new(topology(3, 1), 0);
        assert!(!search.redirected(1, hint, topology(3, 1)).is_zero());
        assert_eq!(search.candidate().unwrap().0, 2);
    }
}

#[test]
fn a_search_reports_a_topology_without_the_address() {
    let mut broken = topology(1, 1);
    broken.nodes[0].addresses.clear();
    assert_eq!(LeaderSearch::new(broken.clone(), 1).candidate(), Err(NoCandidate::NoShard { node: 1, shard: 0 }));
    broken.nodes.clear();
    assert_eq!(LeaderSearch::new(broken, 1).candidate(), Err(NoCandidate::NoNodes));
}
