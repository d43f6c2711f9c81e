//! The decisions of a watch, without sockets or a clock.

use ringraft_client::core::WatchAction::{Advance, Close, Connect, Deliver, RefreshTopology, Send};
use ringraft_client::core::{Destination, WatchAction, WatchLinkId, Watcher};
use ringraft_client::internal::{ListStep, Listing};
use ringraft_client::watch::{ListWatchMessage, WatchFrom, WatchMessage};
use ringraft_client::{ClientError, ClusterInfo};
use ringraft_net::wire::items::{ItemRef, push, version_at};
use ringraft_net::wire::{Operation, RefusalCode, WatchEnd, WatchEvent};

/// Three nodes. Node 2 leads every group.
fn info(groups: u32) -> ClusterInfo {
    let addresses = (1..=3).map(|node| ((node, 0), format!("node{node}:7000"))).collect();
    let leaders = vec![Some(2); groups as usize];
    ClusterInfo { groups, shards: 1, nodes: vec![1, 2, 3], addresses, leaders, ..ClusterInfo::default() }
}

fn watcher(groups: u32) -> Watcher {
    Watcher::new(info(groups), Vec::new(), &WatchFrom::Index(5), 0)
}

fn tick(watcher: &mut Watcher, now_us: u64) -> Vec<WatchAction> {
    watcher.tick(now_us);
    std::iter::from_fn(|| watcher.poll_action()).collect()
}

/// Expects a new link to `node`, with one request that starts at index `from`.
#[track_caller]
fn connects(watcher: &mut Watcher, node: u64, from: u64) -> WatchLinkId {
    let actions = tick(watcher, 0);
    let [Connect(link, _, to), Send(on, request)] = &actions[..] else { panic!("{actions:?}") };
    assert_eq!((*to, on, request.from), (Destination::shard(Some([0; 16]), node, 0), link, from));
    *link
}

/// One change for each of `indexes`.
fn changes(next: u64, indexes: &[u64]) -> WatchEvent {
    let mut items = Vec::new();
    for (position, index) in (0..).zip(indexes) {
        push(&mut items, &ItemRef { key: b"k", value: None, version: version_at(*index, position) });
    }
    WatchEvent::Changes { group: 0, next, items }
}

fn ended(end: WatchEnd, index: u64) -> WatchEvent {
    WatchEvent::Ended { group: 0, end, index, message: String::new() }
}

#[test]
fn groups_on_one_shard_share_a_link() {
    assert!(matches!(tick(&mut watcher(2), 0)[..], [Connect(a, ..), Send(b, _), Send(c, _)] if a == b && b == c));
}

#[test]
fn a_prefix_with_a_whole_tag_is_watched_in_one_group_and_starts_in_all() {
    let own = ringraft_net::slots::group_of_key(b"{user:7}", 168);
    let other = (own + 1) % 168;
    let from = WatchFrom::Positions([(own, 5), (other, 9)].into());
    let mut watcher = Watcher::new(info(168), b"{user:7}/".to_vec(), &from, 0);
    let actions = tick(&mut watcher, 0);
    let [Connect(link, ..), Send(_, request)] = &actions[..] else { panic!("{actions:?}") };
    assert_eq!((request.group, request.from), (own, 5));

    watcher.receive(*link, WatchEvent::Changes { group: own, next: 5, items: Vec::new() }, 0).unwrap();
    let actions = tick(&mut watcher, 0);
    let started = |group, index| Deliver(WatchMessage::Started { group, index }, index);
    assert_eq!((actions.len(), actions.last()), (168, Some(&started(own, 5))));
    assert!(actions.contains(&started(other, 9)) && actions.contains(&started((own + 2) % 168, 0)));
}

#[test]
fn a_listing_with_a_whole_tag_reads_one_group() {
    let group = ringraft_net::slots::group_of_key(b"{user:7}", 168);
    let mut listing = Listing::new(b"{user:7}/".to_vec(), 168);
    assert_eq!(listing.on_message(WatchMessage::Started { group, index: 5 }), Some(ListWatchMessage::Reset));
    assert!(matches!(listing.step(), ListStep::Read(Operation::Range { group: read, .. }) if read == group));
    assert!(listing.on_page(4, &[], false).unwrap().is_empty());
    assert!(matches!(listing.step(), ListStep::Complete));
}

#[test]
fn a_watch_resumes_within_an_entry_on_the_next_node_and_ignores_the_old_link() {
    let mut watcher = watcher(1);
    let old = connects(&mut watcher, 2, 5);
    watcher.receive(old, changes(7, &[7]), 0).unwrap();
    assert!(matches!(tick(&mut watcher, 0)[..], [Deliver(WatchMessage::Started { index: 5, .. }, 7), Deliver(_, 7)]));
    watcher.closed(old, None, 0).unwrap();
    let new = connects(&mut watcher, 3, 7);
    watcher.receive(old, changes(10, &[9]), 0).unwrap();
    watcher.receive(new, changes(8, &[7, 7]), 0).unwrap();
    let actions = tick(&mut watcher, 0);
    assert!(matches!(&actions[..], [Deliver(WatchMessage::Change(change), 8)] if change.version == version_at(7, 1)));
    watcher.receive(new, changes(20, &[]), 0).unwrap();
    assert_eq!(tick(&mut watcher, 0), [Advance { group: 0, index: 20 }]);
}

#[test]
fn pauses_begin_after_every_node_was_tried() {
    let not_here = |watcher: &mut Watcher, link| {
        watcher.receive(link, ended(WatchEnd::NotHere, 0), 0).unwrap();
        assert_eq!(watcher.poll_action(), Some(Advance { group: 0, index: 5 }));
    };
    let mut watcher = watcher(1);
    let links = [2, 3, 1].map(|node| {
        assert!(!watcher.needs_cluster_info(0));
        let link = connects(&mut watcher, node, 5);
        not_here(&mut watcher, link);
        link
    });
    assert!(watcher.needs_cluster_info(0));
    assert!(matches!(tick(&mut watcher, 0)[..], [Send(link, _)] if link == links[0]));
    not_here(&mut watcher, links[0]);
    assert_eq!(watcher.next_deadline_us(), 20_000);
    assert_eq!(tick(&mut watcher, 19_999), []);
    assert!(matches!(tick(&mut watcher, 20_000)[..], [Send(link, _)] if link == links[1]));
}

/// Answers that a node has the changes only from `first` on, and expects that the application hears nothing of it.
#[track_caller]
fn lacks(watcher: &mut Watcher, link: WatchLinkId, first: u64) {
    watcher.receive(link, ended(WatchEnd::Compacted, first), 0).unwrap();
    assert_eq!(watcher.poll_action(), Some(Advance { group: 0, index: 5 }));
}

#[test]
fn changes_that_one_node_lacks_come_from_another_also_after_failures() {
    let mut watcher = watcher(1);
    for node in [2, 3] {
        let link = connects(&mut watcher, node, 5);
        watcher.closed(link, None, 0).unwrap();
    }
    let link = connects(&mut watcher, 1, 5);
    lacks(&mut watcher, link, 40);
    let link = connects(&mut watcher, 2, 5);
    watcher.receive(link, changes(8, &[7]), 0).unwrap();
    assert!(matches!(&tick(&mut watcher, 0)[..], [_, Deliver(WatchMessage::Change(change), 8)] if change.index == 7));
    watcher.receive(link, ended(WatchEnd::Compacted, 40), 0).unwrap();
    assert_eq!(watcher.poll_action(), Some(Advance { group: 0, index: 8 }), "a later gap has a search of its own");
}

#[test]
fn the_smallest_gap_is_reported_however_long_a_node_is_silent() {
    let mut watcher = watcher(1).with_patience(1);
    let [_, best] = [(2, 40), (3, 10)].map(|(node, first)| {
        let link = connects(&mut watcher, node, 5);
        lacks(&mut watcher, link, first);
        link
    });
    let frozen = connects(&mut watcher, 1, 5);
    watcher.closed(frozen, None, 6_000_000).unwrap();
    // The node forgets more meanwhile. That starts no new search, which the watch would lose again.
    for (from, first_index) in [(5, 11), (11, 12)] {
        assert!(
            matches!(&tick(&mut watcher, 6_000_000)[..], [Send(on, request)] if *on == best && request.from == from)
        );
        watcher.receive(best, ended(WatchEnd::Compacted, first_index), 6_000_000).unwrap();
        assert_eq!(
            watcher.poll_action(),
            Some(Deliver(WatchMessage::Compacted { group: 0, first_index }, first_index))
        );
    }
}

#[test]
fn a_watch_ends_only_when_most_nodes_refuse_the_client() {
    let refusal = ClientError::Refused { code: RefusalCode::Credentials, message: String::new() };
    let mut watcher = watcher(1);
    for (node, result) in [(2, Ok(())), (3, Err(refusal.clone()))] {
        let link = connects(&mut watcher, node, 5);
        assert_eq!(watcher.closed(link, Some(refusal.clone()), 0), result);
    }
}

#[test]
fn a_rejected_request_or_malformed_changes_end_the_watch() {
    for event in [ended(WatchEnd::BadRequest, 0), WatchEvent::Changes { group: 0, next: 6, items: vec![1] }] {
        let mut watcher = watcher(1);
        let link = connects(&mut watcher, 2, 5);
        assert!(matches!(watcher.receive(link, event, 0), Err(ClientError::BadRequest { .. })));
    }
}

#[test]
fn the_link_to_a_node_that_moved_is_closed() {
    let (mut watcher, mut moved) = (watcher(1), info(1));
    let link = connects(&mut watcher, 2, 5);
    moved.addresses.insert((2, 0), String::from("elsewhere:7000"));
    watcher.set_cluster_info(moved);
    assert!(tick(&mut watcher, 0).contains(&Close(link)));
}

#[test]
fn an_idle_watch_refreshes_the_topology_every_ten_seconds() {
    let mut watcher = watcher(1);
    connects(&mut watcher, 2, 5);
    for now_us in [10_000_000, 20_000_000] {
        assert_eq!(watcher.next_deadline_us(), now_us);
        assert!(matches!(tick(&mut watcher, now_us)[..], [RefreshTopology { .. }]));
    }
}

#[test]
fn a_watch_ends_when_every_node_was_asked_in_vain_for_its_timeout() {
    let mut watcher = watcher(1).with_patience(5_000_000);
    let fail = |watcher: &mut Watcher, now_us| {
        let Some(&Send(link, _)) = tick(watcher, now_us).last() else { panic!("no request") };
        watcher.closed(link, None, now_us)
    };
    assert_eq!(fail(&mut watcher, 0), Ok(()));
    assert_eq!(fail(&mut watcher, 6_000_000), Ok(()), "one node was not asked yet");
    let Some(&Send(link, _)) = tick(&mut watcher, 6_000_000).last() else { panic!("no request") };
    watcher.receive(link, changes(5, &[]), 6_000_000).unwrap();
    watcher.receive(link, ended(WatchEnd::Unavailable, 0), 7_000_000).unwrap();
    for now_us in [8_000_000, 9_000_000, 11_000_000] {
        assert_eq!(fail(&mut watcher, now_us), Ok(()), "it was served in between");
    }
    let error = fail(&mut watcher, 12_000_000).unwrap_err();
    assert!(error.is_retryable() && error.to_string().contains("group 0 for 5000 ms; last: no connection"), "{error}");
}

#[test]
fn a_watch_that_no_node_takes_ends_with_the_reason() {
    let mut watcher = watcher(1);
    for node in [2, 3] {
        let link = connects(&mut watcher, node, 5);
        watcher.receive(link, ended(WatchEnd::Overloaded, 0), 0).unwrap();
        assert_eq!(watcher.poll_action(), Some(Advance { group: 0, index: 5 }));
    }
    let link = connects(&mut watcher, 1, 5);
    let error = watcher.receive(link, ended(WatchEnd::Overloaded, 0), 0).unwrap_err();
    assert!(error.is_retryable() && error.to_string().contains("no node accepts another watch"), "{error}");
}

#[test]
fn a_watch_does_not_return_to_the_node_that_it_has_left_whoever_leads_now() {
    let mut watcher = watcher(1);
    let old = connects(&mut watcher, 2, 5);
    watcher.closed(old, None, 0).unwrap();
    watcher.set_cluster_info(ClusterInfo { leaders: vec![Some(1)], ..info(1) });
    assert!(matches!(watcher.poll_action(), Some(RefreshTopology { .. })));
    connects(&mut watcher, 3, 5);
}

#[test]
fn a_node_without_a_replica_does_not_send_a_watch_back_to_the_node_that_it_has_left() {
    let mut watcher = watcher(1);
    let old = connects(&mut watcher, 2, 5);
    watcher.closed(old, None, 0).unwrap();
    watcher.set_cluster_info(ClusterInfo { leaders: vec![Some(3)], ..info(1) });
    assert!(matches!(watcher.poll_action(), Some(RefreshTopology { .. })));
    let next = connects(&mut watcher, 1, 5);
    watcher.receive(next, ended(WatchEnd::NotHere, 0), 0).unwrap();
    assert!(matches!(watcher.poll_action(), Some(Advance { .. })));
    connects(&mut watcher, 3, 5);
}
