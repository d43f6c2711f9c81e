//! The views of a cluster of three nodes with 28 shards and 168 groups, healthy and in trouble.

use ringraft_engine::cluster_health::Unreachable;
use ringraft_net::status_report::ShardReport;
use ringraft_net::wire::NodeInfo;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::*;

const SHARDS: u16 = 28;
const GROUPS: u32 = 168;

fn addresses(node: u64) -> Vec<String> {
    (0..SHARDS).map(|shard| format!("10.0.0.{node}:{}", 7_100 + shard)).collect()
}

/// Node 1 leads the even groups, and node 2 the odd ones.
fn healthy() -> ClusterReport {
    let replica = |node: u64, group: u32| {
        let leader = u64::from(group % 2 + 1);
        json!({
            "group": group, "role": if node == leader { "leader" } else { "follower" }, "term": 2, "leader": leader,
            "serving": true, "commit_index": 9, "last_applied": 9, "last_index": 9, "state_hash": "5c0b", "keys": 10,
            "voters": [1, 2, 3], "change": "idle",
        })
    };
    let shard = |node: u64, shard: u16| {
        let groups = (u32::from(shard)..GROUPS).step_by(SHARDS.into()).map(|group| replica(node, group));
        let peers: Vec<u64> = (1..=3).filter(|peer| *peer != node).collect();
        json!({
            "node": node, "shard": shard, "groups": groups.collect::<Vec<_>>(), "release": "0.1.4", "cluster_id": "a",
            "peers_connected": peers, "voters_wanted": 3, "replication_factor": 3, "placement": "even",
        })
    };
    let shards: Vec<Value> = (1..=3).flat_map(|node| (0..SHARDS).map(move |number| shard(node, number))).collect();
    serde_json::from_value(json!({ "shards": shards, "unreachable": [] })).unwrap()
}

fn shards_of(status: &mut ClusterReport, node: u64) -> impl Iterator<Item = &mut ShardReport> {
    status.shards.iter_mut().filter(move |shard| shard.node == node)
}

fn silence(status: &mut ClusterReport, node: u64, shards: std::ops::Range<u16>) {
    status.shards.retain(|shard| shard.node != node || !shards.contains(&shard.shard));
    for shard in shards {
        let address = addresses(node).remove(shard.into());
        status.unreachable.push(Unreachable { address, error: String::from("refused") });
    }
}

/// Silences a node for its peers too.
fn kill(status: &mut ClusterReport, node: u64) {
    silence(status, node, 0..SHARDS);
    set_on_all(status, "silent_peers", &json!([node]));
}

fn set_on_all(status: &mut ClusterReport, key: &str, value: &Value) {
    for shard in &mut status.shards {
        set(shard, key, value.clone());
    }
}

fn roster(nodes: u64) -> Roster {
    Roster {
        nodes: (1..=nodes).map(|node| NodeInfo { node, addresses: addresses(node) }).collect(),
        groups: GROUPS,
        directory: None,
    }
}

fn verdict_of(status: &ClusterReport) -> String {
    verdict(status, &roster(3).topology())
}

/// The lines of a view, with one blank between words. The last one is left out if it says what the cluster survives.
fn shown(status: &ClusterReport, view: View) -> Vec<String> {
    let text = text(status, &roster(3), view);
    let mut lines: Vec<String> =
        text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    lines.pop_if(|last| last.contains("the cluster survives"));
    lines
}

/// The lines of the short view below the nodes and the count of leaders.
fn troubles(status: &ClusterReport) -> Vec<String> {
    shown(status, View::Nodes).split_off(5)
}

/// Sets one key of a status, as its JSON has it.
fn set<T: Serialize + DeserializeOwned>(status: &mut T, key: &str, value: Value) {
    let mut json = json!(status);
    *json.get_mut(key).expect("a key of the status") = value;
    *status = serde_json::from_value(json).unwrap();
}

#[test]
fn a_healthy_cluster_takes_a_line_for_each_node() {
    let expected = [
        "node address state release shards replicas leads keys",
        "1 10.0.0.1:7100 up 0.1.4 28 168 84 1680",
        "2 10.0.0.2:7100 up 0.1.4 28 168 84 1680",
        "3 10.0.0.3:7100 up 0.1.4 28 168 0 1680",
        "168 of 168 group(s) have a leader; `ringraft status --groups` shows every replica",
    ];
    assert_eq!(shown(&healthy(), View::Nodes), expected);

    let with_replicas = shown(&healthy(), View::ReplicasAndNodes);
    assert_eq!(with_replicas[..505], shown(&healthy(), View::ForScripts));
    assert_eq!(with_replicas[506..510], expected[..4]);
}

#[test]
fn only_a_flag_changes_what_a_pipe_gets() {
    let view = |groups, short, is_terminal| ViewArgs { groups, short }.view(is_terminal);
    assert_eq!([view(false, false, false), view(true, false, false)], [View::ForScripts; 2]);
    assert_eq!([view(false, false, true), view(false, true, true), view(false, true, false)], [View::Nodes; 3]);
    assert_eq!(view(true, false, true), View::ReplicasAndNodes);
}

#[test]
fn a_node_that_is_down_is_named_once_and_scripts_get_each_address() {
    let mut status = healthy();
    silence(&mut status, 3, 0..SHARDS);

    assert_eq!(shown(&status, View::Nodes)[3], "3 10.0.0.3:7100 no answer - 0 of 28 - - -");
    let expected = [
        "node 3: no answer at 10.0.0.3:7100: refused",
        "groups 0, 1, 2, 3, 4, 5 and 162 more: the replica on node 3 does not answer",
    ];
    assert_eq!(troubles(&status), expected);

    let each_address: Vec<String> = addresses(3).iter().map(|address| format!("{address}: refused")).collect();
    assert_eq!(shown(&status, View::ForScripts)[337..], each_address);
}

#[test]
fn a_shard_that_is_silent_on_all_nodes_leaves_its_groups_without_a_leader() {
    let mut status = healthy();
    (1..=3).for_each(|node| silence(&mut status, node, 5..6));
    status.unreachable.push(Unreachable { address: String::from("stranger:1"), error: String::from("timed out") });

    let lines = shown(&status, View::Nodes);
    assert_eq!(lines[1], "1 10.0.0.1:7100 partly up 0.1.4 27 of 28 162 84 1620");
    assert!(lines[4].starts_with("162 of 168 group(s) have a leader"), "{lines:#?}");
    assert_eq!(lines[5], "node 1, shard 5: no answer at 10.0.0.1:7105: refused");
    assert_eq!(lines[8], "no answer at stranger:1: timed out");
    assert!(lines[9].starts_with("no leader serves groups 5, 33, 61, 89, 117, 145: start"), "{lines:#?}");
}

#[test]
fn only_the_groups_and_shards_in_trouble_are_named() {
    let mut status = healthy();
    let mut of_third: Vec<_> = shards_of(&mut status, 3).collect();
    of_third[1].groups[0].leader = None;
    of_third[2].groups[0].serving = false;
    of_third[2].groups[1].serving = false;
    of_third[4].groups[0].last_applied = 7; // normal under load
    set(&mut *of_third[9], "disk_stalled", json!(true));
    set(&mut *of_third[9], "warnings", json!(["the disk does not finish what the log needs"]));
    set(&mut status.shards[6].groups[0], "outgoing", json!([1, 2, 4]));

    let expected = [
        "group 6: the members are being changed",
        "groups 2, 30: the replica on node 3 has not caught up",
        "group 1: the replica on node 3 knows no leader",
        "node 3, shard 9: the disk does not finish what the log needs",
    ];
    assert_eq!(troubles(&status), expected);
    assert!(shown(&status, View::Nodes)[3].contains(" disk stalled "));
}

#[test]
fn a_stalled_disk_fails_the_command_and_a_starved_replica_does_not_count() {
    let mut status = healthy();
    assert!(is_whole(&status));
    set(&mut status.shards[60].groups[0], "condition", json!(["starved"]));
    assert!(verdict_of(&status).ends_with("no further node may fail"), "{}", verdict_of(&status));
    assert_eq!(troubles(&status), ["group 4: the replica on node 3 has no memory to catch up"]);

    set(&mut status.shards[60], "disk_stalled", json!(true));
    assert!(!is_whole(&status));
}

#[test]
fn a_leader_that_has_moved_for_a_fault_is_named_for_ten_minutes() {
    let moved = |why: &str| json!({ "from": 3, "term": 1, "why": why, "was_planned": why == "balance" });
    let mut status = healthy();
    set_on_all(&mut status, "now_us", &json!(42_000_000));

    // Node 1 leads groups 0, 28 and 56 on its first shard, and node 3 has led them.
    for (group, why) in ["silent", "silent", "silent"].into_iter().enumerate() {
        set(&mut status.shards[0].groups[group], "leader_move", moved(why));
    }
    set(&mut status.shards[56].groups[1], "leader_move", moved("deaf"));
    set(&mut status.shards[56].groups[2], "leader_move", moved("balance"));
    let expected = [
        "group 28: the leader moved away from node 3 42 s ago (deaf)",
        "group 0: the leader moved away from node 3 42 s ago (silent)",
    ];
    assert_eq!(troubles(&status), expected);

    set_on_all(&mut status, "now_us", &json!(600_000_000));
    assert!(troubles(&status).is_empty());
}

#[test]
fn a_warning_of_all_shards_takes_one_line_whatever_its_figures() {
    let mut status = healthy();
    for shard in shards_of(&mut status, 1) {
        let flush = format!("a flush takes {} ms: check the disk", 90 + shard.shard);
        set(shard, "warnings", json!([flush, "the same words"]));
        set(shard, "warning_topics", json!([{ "code": "slow_disk" }]));
    }
    for shard in shards_of(&mut status, 2).skip(20) {
        let node = if shard.shard == 27 { 1 } else { 3 };
        set(shard, "warnings", json!([format!("node {node} has lagged in group {}", shard.shard)]));
        set(shard, "warning_topics", json!([{ "code": "member_lags", "node": node }]));
    }

    let expected = [
        "node 1: a flush takes 90 ms: check the disk (figures of shard 0)",
        "node 1: the same words",
        "node 2, shard 27: node 1 has lagged in group 27",
        "node 2, shards 20, 21, 22, 23, 24, 25 and 1 more: node 3 has lagged in group 20 (figures of shard 20)",
    ];
    assert_eq!(troubles(&status), expected);
    assert_eq!(shown(&status, View::ForScripts).len(), 505 + 28 + 1 + 8, "scripts get every text");
}

#[test]
fn many_different_troubles_are_counted_and_the_pressing_one_is_shown() {
    let mut status = healthy();
    for shard in shards_of(&mut status, 2) {
        let warning = "x".repeat(usize::from(shard.shard) + 1);
        let loss = json!({ "node": 2, "group": shard.shard, "first_index": 3, "last_index": 4 });
        set(shard, "warnings", json!([warning]));
        set(shard, "needs_operator", json!(shard.shard == 20));
        set(shard, "losses", json!([loss]));
    }

    let lines = troubles(&status);
    assert_eq!(lines.len(), 12, "{lines:#?}");
    assert!(lines[0].starts_with("node 2, shard 20: x"), "{lines:#?}");
    assert_eq!(lines[5], "23 more warnings of node 2: `ringraft status --json` has all");
    assert_eq!(lines[11], "23 more losses of entries: `ringraft status --json` has all");
}

#[test]
fn nodes_of_two_clusters_with_one_id_have_a_row_each() {
    let mut status = healthy();
    let mut other = status.shards[0].clone();
    set(&mut other, "cluster_id", json!("b"));
    set(&mut other, "shard_addresses", json!(["10.9.9.9:7100"]));
    status.shards.insert(1, other);

    let lines = shown(&status, View::Nodes);
    assert_eq!(lines[1..3], ["1 10.0.0.1:7100 up 0.1.4 28 168 84 1680", "1 10.9.9.9:7100 up 0.1.4 1 6 6 60"]);
    assert!(lines[6].starts_with("these nodes belong to 2 clusters"), "{lines:#?}");
}

#[test]
fn the_verdict_names_the_nodes_then_the_groups_and_what_may_still_fail() {
    let mut status = healthy();
    assert_eq!(verdict_of(&status), "all 3 nodes are up; 1 node may fail");

    kill(&mut status, 3);
    for shard in shards_of(&mut status, 1).take(8).step_by(2) {
        set(&mut shard.groups[0], "target", json!({ "voters": [1, 2, 4] }));
    }
    assert_eq!(verdict_of(&status), "node 3 is down; 4 groups are moving; no further node may fail");

    silence(&mut status, 2, 0..SHARDS);
    set_on_all(&mut status, "peers_connected", &json!([]));
    let lost = "nodes 2, 3 are down; groups 0, 1, 2, 3, 4, 5 and 162 more have no majority that answers";
    assert_eq!(verdict_of(&status), format!("{lost}; 4 groups are moving"));

    silence(&mut status, 1, 0..SHARDS);
    assert_eq!(verdict_of(&status), "nodes 1, 2, 3 do not answer");
}

#[test]
fn a_node_that_its_peers_hear_is_not_called_down() {
    let mut status = healthy();
    silence(&mut status, 3, 4..5);
    assert_eq!(verdict_of(&status), "node 3 is partly down; no further node may fail");
    silence(&mut status, 3, 0..SHARDS);
    assert_eq!(verdict_of(&status), "node 3 does not answer; no further node may fail");
}

#[test]
fn the_verdict_says_why_no_node_may_fail_although_all_run() {
    let mut status = healthy();
    set(&mut status.shards[5], "peers_connected", json!([2]));
    assert_eq!(verdict_of(&status), "all 3 nodes are up; not all nodes reach each other; no further node may fail");

    let mut status = healthy();
    shards_of(&mut status, 3).next().unwrap().groups[0].serving = false;
    assert_eq!(verdict_of(&status), "node 3 is behind; no further node may fail");
}

#[test]
fn whatever_fails_the_command_is_in_the_verdict() {
    for (key, value, expected) in [
        ("wal", json!({ "full": true }), "node 1 has a full disk; no further node may fail"),
        ("needs_operator", json!(true), "node 1 asks you to act; 1 node may fail"),
        ("doubled_nodes", json!([2]), "node 2 runs twice; 1 node may fail"),
        ("missing_founders", json!([2]), "node 1 waits for other nodes; no further node may fail"),
        ("cluster_id", json!("b"), "these nodes belong to 2 clusters"),
        (
            "voters_wanted",
            json!(4),
            "all 3 nodes are up; groups 0, 28, 56, 84, 112, 140 have too few copies; 1 node may fail",
        ),
    ] {
        let mut status = healthy();
        set(&mut status.shards[0], key, value);
        assert_eq!((is_whole(&status), verdict_of(&status).as_str()), (false, expected));
    }
}

#[test]
fn crashes_and_moves_that_cannot_go_on_are_told_and_do_not_fail_the_command() {
    let mut status = healthy();
    set(&mut status.shards[0], "outlook", json!({ "groups_held_back": 5, "short_nodes": [2] }));
    set(&mut status.shards[0], "placement", json!("ring"));
    set(&mut status.shards[0], "recent_crashes", json!(4));

    let expected = "node 1 keeps crashing; moves are held back, because a node is short of memory or disk space; the nodes \
                    disagree on `placement`; 1 node may fail";
    assert_eq!((is_whole(&status), verdict_of(&status).as_str()), (true, expected));
    assert!(shown(&status, View::Nodes)[1].contains(" crashing "));

    for view in [View::Nodes, View::ForScripts] {
        let lines = shown(&status, view);
        let [.., held, disagreement] = &lines[..] else { panic!("{lines:#?}") };
        assert!(held.starts_with("5 groups cannot move, because node 2 is short of memory"), "{held}");
        assert!(disagreement.contains("`even` on nodes 2, 3, and `ring` on node 1"), "{disagreement}");
    }
}

#[test]
fn security_is_no_topic_while_a_node_is_down() {
    let speaks_of_security = |status: &ClusterReport| shown(status, View::ForScripts).concat().contains("security");
    for (tls, is_enforced, is_pressing) in [("require", true, false), ("require", false, true), ("accept", false, true)]
    {
        let mut status = healthy();
        set_on_all(&mut status, "tls", &json!(tls));
        set_on_all(&mut status, "access_enforced", &json!(is_enforced));
        assert_eq!(speaks_of_security(&status), is_pressing);
        kill(&mut status, 3);
        assert!(!speaks_of_security(&status));
    }
}

#[test]
fn the_way_to_survive_more_failures_fits_the_cluster() {
    // Each group has the first `voters` of the nodes.
    let line = |nodes: u64, voters: u64, factor: u32| {
        let ids: Vec<u64> = (1..=voters).collect();
        let shard = |node: &u64| {
            let group = json!({ "group": 0, "serving": true, "voters": ids });
            let shard = json!({
                "node": node, "groups": [group], "peers_connected": ids, "voters_wanted": voters.min(5),
                "replication_factor": factor,
            });
            serde_json::from_value(shard).unwrap()
        };
        let report = ClusterReport { shards: ids.iter().map(shard).collect(), unreachable: Vec::new() };
        survival_line(&report, &Roster { groups: 1, ..roster(nodes) }.topology(), None).unwrap()
    };

    let command = "run `ringraft cluster replicas 5`";
    assert_eq!(
        line(5, 3, 3),
        format!(
            "with replication factor 3, the cluster survives the loss of 1 node; to survive the loss of 2 nodes, {command}"
        )
    );
    assert!(line(3, 3, 3).ends_with(&format!("2 nodes, add 2 nodes, then {command}")));
    assert!(line(4, 4, 5).ends_with("of 1 node; to survive the loss of 2 nodes, add 1 node"));
    assert!(line(1, 1, 3).ends_with("of no node; to survive the loss of 1 node, add 2 nodes"));
    assert!(line(3, 1, 1).ends_with("1 node, run `ringraft cluster replicas 3`"));
    assert!(line(9, 5, 5).ends_with("to survive the loss of 3 nodes, run `ringraft cluster replicas 7`"));
    assert_eq!(line(6, 5, 5), "with replication factor 5, the cluster survives the loss of 2 nodes");

    // The others have taken over all groups of a lost node.
    let mut rebuilt = healthy();
    rebuilt.unreachable.push(serde_json::from_value(json!({ "address": "a:1", "error": "refused" })).unwrap());
    assert!(survival_line(&rebuilt, &roster(5).topology(), None).unwrap().ends_with("survives the loss of 1 node"));

    let mut status = healthy();
    kill(&mut status, 3);
    let degraded = survival_line(&status, &roster(3).topology(), None).unwrap();
    assert!(degraded.ends_with("of no further node now, and of 1 node once all nodes work and no group moves"));
}
