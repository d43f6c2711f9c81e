//! The rounds of a backup on whole nodes, with writes and moves between them.

use ringraft_engine::backup::{Attempts, Copying, Cut, CutProgress, GroupFile, Replies, Round, Setback, ShardId};
use ringraft_engine::limits::Limits;
use ringraft_engine::snapshot::FileLoader;
use ringraft_net::wire::{AdminReply, AdminRequest, HOLD_MS_MAX, Operation, Outcome, Request};
use ringraft_raft::GroupId;

use super::cluster::{GROUPS, SHARDS, TestCluster};
use super::{cluster, grow};

/// The index and the hash of a group's state.
type State = (u64, u64);

fn ask(cluster: &mut TestCluster, round: Round) -> Replies {
    round.into_iter().map(|(to, request)| (to, Ok(cluster.administrate(to.node, to.shard, &request)))).collect()
}

/// Begins a backup of nodes 1 to 3, and takes this many rounds: 2 end with the hold, and 4 with the pause.
fn begin(cluster: &mut TestCluster, rounds: usize) -> Cut {
    let shards = (1..=3).flat_map(|node| (0..SHARDS).map(move |shard| ShardId { node, shard }));
    let mut cut = Attempts::new(0).begin(GROUPS, shards.collect());
    for _ in 0..rounds {
        cut.take(ask(cluster, cut.round()), 0).unwrap();
    }
    cut
}

fn finish(cluster: &mut TestCluster, mut cut: Cut) -> Result<Vec<GroupFile>, Setback> {
    for _ in 0..200 {
        match cut.take(ask(cluster, cut.round()), 0)? {
            CutProgress::Hurries => {}
            CutProgress::Waits { .. } => cluster.tick(1),
            CutProgress::Done(files) => return Ok(files),
        }
    }
    panic!("the snapshots are not finished");
}

/// Fetches and loads the snapshots.
fn states_in(cluster: &mut TestCluster, files: &[GroupFile]) -> Vec<State> {
    let mut copying = Copying::new(files, 1, 0);
    let mut states = Vec::new();
    for group in 0..files.len() {
        let mut loader = FileLoader::new(GroupId(group as u32), 0, Limits::default());
        while copying.groups_within(copying.whole_bytes()) == group {
            let replies = ask(cluster, copying.round(group, 0));
            loader.push(&copying.take(replies).unwrap()[0].bytes).unwrap();
        }
        let machine = loader.finish().unwrap().machine;
        states.push((machine.last_applied(), machine.digest().hash));
    }
    states
}

fn states_of_leaders(cluster: &mut TestCluster) -> Vec<State> {
    let state = |group: u32| {
        let leader = cluster.leader(group);
        let shard = cluster.node(leader).shard(group as usize % usize::from(SHARDS));
        let view = shard.group_views().find(|view| view.group == group).unwrap();
        (view.last_applied, view.state_hash)
    };
    (0..GROUPS).map(state).collect()
}

/// Sets ten keys of 30 KB in each group, far more than a parked snapshot keeps in memory.
fn fill(cluster: &mut TestCluster, byte: u8) {
    for group in 0..GROUPS {
        for number in 0..10 {
            let put = Operation::Put { key: TestCluster::key(group, number), value: vec![byte; 30_000] };
            let leader = cluster.leader(group);
            let outcome = cluster.ask(leader, group, &Request { operations: vec![put], ..Request::default() });
            assert!(matches!(outcome, Some(Outcome::Done(_))), "{outcome:?}");
        }
    }
}

#[test]
fn a_backup_has_the_states_of_its_pause_and_the_writes_go_on_after_it() {
    let mut cluster = cluster(3);
    let before = states_of_leaders(&mut cluster);
    let cut = begin(&mut cluster, 2);
    cluster.write(2);
    assert_eq!(states_of_leaders(&mut cluster), before, "the writes wait");

    let files = finish(&mut cluster, cut).unwrap();
    let after = states_of_leaders(&mut cluster);
    assert!(after.iter().zip(&before).all(|(after, before)| after.0 > before.0), "{after:?}");
    assert_eq!(states_in(&mut cluster, &files), before);
}

#[test]
fn snapshots_that_wait_for_their_turn_keep_the_old_values() {
    let mut cluster = cluster(3);
    fill(&mut cluster, 1);
    let before = states_of_leaders(&mut cluster);

    let cut = begin(&mut cluster, 4);
    fill(&mut cluster, 2);
    let files = finish(&mut cluster, cut).unwrap();
    assert_eq!(states_in(&mut cluster, &files), before);
}

#[test]
fn a_hold_ends_by_itself_and_the_backup_notices_that() {
    // The command stops after the hold, or after the pins.
    for rounds in [2, 3] {
        let mut cluster = cluster(3);
        let cut = begin(&mut cluster, rounds);
        cluster.tick(HOLD_MS_MAX / 25);

        let acknowledged = cluster.acknowledged.len();
        cluster.write(2);
        assert_eq!(cluster.acknowledged.len(), acknowledged + GROUPS as usize);
        let outcome = finish(&mut cluster, cut);
        assert!(matches!(outcome, Err(Setback::Late(_) | Setback::Moved(_))), "after {rounds} rounds: {outcome:?}");
    }
}

#[test]
fn a_pinned_snapshot_outlasts_newer_ones() {
    let mut cluster = cluster(3);
    let before = states_of_leaders(&mut cluster);
    let cut = begin(&mut cluster, 0);
    let files = finish(&mut cluster, cut).unwrap();

    for number in 2..6 {
        cluster.write(number);
        let reply = cluster.administrate(files[3].source.node, 1, &AdminRequest::Snapshot { group: 3 });
        assert!(matches!(reply, AdminReply::SnapshotTaken { .. }), "{reply:?}");
    }
    cluster.tick(10);
    assert_eq!(states_in(&mut cluster, &files), before);
}

#[test]
fn a_pinned_snapshot_outlasts_its_replica() {
    let mut cluster = cluster(3);
    let before = states_of_leaders(&mut cluster);
    let cut = begin(&mut cluster, 0);
    let files = finish(&mut cluster, cut).unwrap();

    grow(&mut cluster, &[4, 5, 6]);
    cluster.rest();
    cluster.tick(10);
    assert!((0..).zip(&files).any(|(group, file)| !cluster.node(file.source.node).held().contains(&group)));
    assert_eq!(states_in(&mut cluster, &files), before);
}

#[test]
fn a_pinned_snapshot_does_not_keep_its_group_from_coming_back() {
    let mut cluster = cluster(3);
    let before = states_of_leaders(&mut cluster);
    let cut = begin(&mut cluster, 0);
    let files = finish(&mut cluster, cut).unwrap();

    grow(&mut cluster, &[4]);
    cluster.rest();
    assert!((0..).zip(&files).any(|(group, file)| !cluster.node(file.source.node).held().contains(&group)));
    cluster.change(&AdminRequest::RemoveNode { node: 4 });
    cluster.rest();
    assert_eq!(states_in(&mut cluster, &files), before);
}

#[test]
fn only_the_pieces_of_a_pinned_snapshot_can_be_read() {
    let mut cluster = cluster(3);
    let cut = begin(&mut cluster, 0);
    let files = finish(&mut cluster, cut).unwrap();
    let GroupFile { source, index, bytes } = files[3];

    let is_read = |cluster: &mut TestCluster, index, offset| {
        let reply = cluster.administrate(source.node, 1, &AdminRequest::ReadSnapshot { group: 3, index, offset });
        matches!(reply, AdminReply::SnapshotPiece { .. })
    };
    for (index, offset) in [(index, bytes), (index, 7), (index + 1, 0), (0, 0)] {
        assert!(!is_read(&mut cluster, index, offset), "{index} at {offset}");
    }
    assert!(is_read(&mut cluster, index, 0));
    assert!(!is_read(&mut cluster, index, 0), "it is released when it has been read");
}
