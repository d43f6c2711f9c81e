//! The data of every release opens whole: the directories, backups and recovery plans in `tools/tests/releases`.
//!
//! The released binaries wrote them, and `reported.json` in each is what that binary said of it (`make_data.py`).
//! Invariant: nothing connects to the addresses in the data. Nodes get free ports with `--moved`, and the tests ask each
//! shard directly.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use ringraft_client::key_behind;
use ringraft_engine::host::restore::Origin;
use ringraft_net::frame::FrameKind;
use ringraft_net::redis;
use ringraft_net::status_report::OutlookReport;
use ringraft_net::tls::Tls;
use ringraft_net::wire::{
    self, AdminReply, AdminRequest, Consistency, Operation, OperationResult, Outcome, Reply, Request,
};
use ringraft_tools::authority::Authority;
use ringraft_tools::credentials::Credentials;
use ringraft_tools::local_cluster::{ClusterFile, Lifetime, LocalCluster};
use ringraft_tools::{admin, credentials, ports, status};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::backup::{does, fails};
use crate::client::done;
use crate::harness::{Places, START_TIMEOUT, binary, eventually, place, stop_on_damage, temp_dir};
use crate::local_cluster::ClusterIn;
use crate::raw::{RawConnection, client_hello};

pub(crate) const FIRST: usize = 0;
const SECOND: usize = 1;
const THIRD: usize = 2;
const FOURTH: usize = 3;
const FIFTH: usize = 4;
const SIXTH: usize = 5;
const SEVENTH: usize = 6;

/// No key of a release's data may expire before this Unix time, or its test would begin to fail on that day.
const YEAR_2100_MS: i64 = 4_102_444_800_000;

/// The nodes that vote in each group.
type Voters = BTreeMap<u32, BTreeSet<u64>>;

/// The directory of a release's cluster, unpacked and moved to free ports.
pub(crate) struct Released {
    pub(crate) cluster: LocalCluster,
    reported: Value,
    dir: TempDir,
    _place: Places,
}

impl Released {
    /// `release` is a line of `list.txt`, from 0.
    pub(crate) fn unpack(release: usize, archive: &str) -> Self {
        let release = include_str!("../releases/list.txt").lines().nth(release).unwrap();
        let (_place, dir) = (place(), temp_dir());
        let archive = format!("{}/tests/releases/{release}/{archive}.tar.gz", env!("CARGO_MANIFEST_DIR"));
        let mut tar = Command::new("tar");
        assert!(tar.args(["-xzf", &archive, "--no-same-owner", "-C"]).arg(dir.path()).status().unwrap().success());
        let path = dir.path().join("cluster.json");
        let mut file: ClusterFile = serde_json::from_value(json_of(&path)).unwrap();
        let (old, mut moved) = (file.addresses(), Vec::new());
        let addresses = |first: u16| (first..first + file.shards).map(|port| format!("127.0.0.1:{port}")).collect();
        // `--moved` takes no address as both an old and a new one.
        let mut free = std::iter::repeat_with(|| addresses(ports::free_run(file.shards).unwrap()))
            .filter(|new: &Vec<String>| !new.iter().any(|address| old.contains(address)));
        for node in &mut file.nodes {
            let new = free.next().unwrap();
            moved.push(format!("{}={}", node.addresses[0], new[0]));
            node.arguments.push(format!("--listen={}", new[0]));
            node.addresses = new;
            node.http = None;
        }
        file.node_arguments.push(format!("--moved={}", moved.join(",")));
        stop_on_damage(&mut file.node_arguments);
        fs::write(path, serde_json::to_vec(&file).unwrap()).unwrap();
        if file.secure {
            let authority = Authority::create(&dir.path().join("tls"), &file.cluster_id).unwrap();
            file.nodes.iter().for_each(|node| _ = authority.node(node.id, &[], 1).unwrap());
            authority.user("admin", 1).unwrap();
        }
        let cluster = LocalCluster::open(dir.path(), binary(), Lifetime::Tied).unwrap();
        Self { cluster, reported: json_of(dir.path().join("reported.json")), dir, _place }
    }

    fn path(&self, name: &str) -> String {
        self.dir.path().join(name).display().to_string()
    }

    /// The text that the release has listed for a key.
    fn reported_value(&self, key: &str) -> Option<&str> {
        let item = self.reported["list"].as_array().unwrap().iter().find(|item| item["key"] == key)?;
        Some(item["value"].as_str().unwrap())
    }

    /// Starts the nodes twice: the second time they read what this build has made of the data.
    fn opens_whole(&mut self) {
        self.replays_to_the_hashes();
        for _ in 0..2 {
            self.start();
            self.has_the_keys_and_users(self.dir.path());
            self.gives_the_replies(self.cluster.file(), |_| true);
            self.cluster.stop(START_TIMEOUT).unwrap();
        }
    }

    fn start(&mut self) {
        self.cluster.start().unwrap();
        self.cluster.wait_until_serving(START_TIMEOUT).unwrap();
    }

    /// Waits until the status of a node's first shard satisfies `holds`.
    fn shows(&self, node: usize, holds: impl Fn(&Value) -> bool) {
        let address = &self.cluster.file().endpoints()[node - 1];
        let status = || serde_json::from_str(&admin::connect(address).ok()?.0.status().ok()?).ok();
        assert!(eventually(START_TIMEOUT, || status().filter(&holds)).is_some(), "{:?}", status());
    }

    /// Every log replays to the state that the release had. No node runs for this, because a leader adds entries.
    fn replays_to_the_hashes(&self) {
        for node in &self.cluster.file().nodes {
            if self.reported["given_up"] == node.id || self.reported["behind"] == node.id {
                continue;
            }

            let report = self.path(&format!("{}.report", node.id));
            does(&["recover", "inspect", &self.path(&format!("node-{}/data", node.id)), "--to", &report]);
            let replicas = json_of(&report)["replicas"].take();

            for (group, hash) in self.reported["hashes"].as_object().unwrap() {
                // Without a report of the voters, every node has every group.
                let voters = self.reported["voters"][group].as_array();
                if voters.is_some_and(|voters| !voters.contains(&json!(node.id))) {
                    continue;
                }

                let group: u32 = group.parse().unwrap();
                let replica = replicas.as_array().unwrap().iter().find(|replica| replica["group"] == group);
                let replayed = replica.map(|replica| &replica["state_hash"]);
                assert_eq!(replayed, Some(hash), "group {group} of node {}", node.id);
            }
        }
    }

    /// The contents of a JSON file in a node's data directory.
    fn stored(&self, node: u64, name: &str) -> Value {
        json_of(self.cluster.data_directory(node).join(name))
    }

    /// The voters of each group, as the release has reported them.
    fn reported_voters(&self) -> Voters {
        serde_json::from_value(self.reported["voters"].clone()).unwrap()
    }

    /// Waits until every group has a leader that serves, and their voters satisfy `holds`.
    fn has_voters(&self, holds: impl Fn(&Voters) -> bool) {
        let file = self.cluster.file();
        let voters = || -> Voters {
            let replicas = status::cluster(&file.addresses()).shards.into_iter().flat_map(|shard| shard.groups);
            let leaders = replicas.filter(|replica| replica.role == "leader" && replica.serving);
            leaders.map(|leader| (leader.group, BTreeSet::from_iter(leader.voters))).collect()
        };

        let is_reached = |voters: &Voters| voters.len() == file.groups as usize && holds(voters);
        assert!(eventually(4 * START_TIMEOUT, || Some(voters()).filter(is_reached)).is_some(), "{:?}", voters());
    }

    /// Compares every key, value and version of the cluster in `directory`, and tries the permissions of its users.
    fn has_the_keys_and_users(&self, directory: &Path) {
        let file = ClusterFile::read(directory).unwrap();
        let listed = self.reported["list"].as_array().unwrap().iter();
        let mut expected: BTreeMap<_, _> = listed
            .map(|item| (bytes(item, "key"), (bytes(item, "value"), item["version"].as_u64().unwrap())))
            .collect();
        expected.retain(|key, _| !key.starts_with(b"\0ringraft/")); // only the first release shows the cluster's own keys
        assert!(expected.len() > 100, "the release has listed its keys");
        let mut pages: Vec<_> = (0..file.groups).map(|group| (group, Vec::new())).collect();
        let mut ask = client(&file, None);
        while let Some((group, start)) = pages.pop() {
            let page = Operation::Range { group, start, end: Vec::new(), limit: 1_000, keys_only: false };
            let reply = ask(&frame_of(page));
            let Ok([OperationResult::Items { items, more }]) = done(&reply) else { panic!("{reply:?}") };
            let items = wire::items::all_items(items).unwrap();
            for item in &items {
                let found = (item.value.unwrap().to_vec(), item.version);
                assert!(expected.remove(item.key) == Some(found), "{} differs", item.key.escape_ascii());
                assert_is_lasting(item.key, &mut ask);
            }
            pages.extend(items.last().filter(|_| *more).map(|last| (group, key_behind(last.key))));
        }
        assert!(
            expected.is_empty(),
            "lost: {:?}",
            Vec::from_iter(expected.keys().map(|key| key.escape_ascii().to_string()))
        );
        if file.secure {
            self.has_the_users(&file, &directory.join("tls"));
        }
    }

    fn has_the_users(&self, file: &ClusterFile, certificates: &Path) {
        let document = eventually(START_TIMEOUT, || {
            file.endpoints().iter().find_map(|address| {
                match admin::connect(address).ok()?.0.administrate(&AdminRequest::Access).ok()? {
                    AdminReply::Access { text } => serde_json::from_str::<Value>(&text).ok(),
                    _ => None,
                }
            })
        });
        let document = document.expect("a node shows the users");
        for part in ["enforced", "users", "roles"] {
            assert_eq!(document[part], self.reported["access"][part]);
        }
        for (user, other) in [("snapshot", "log"), ("log", "snapshot")] {
            Authority::open(certificates).unwrap().renewing(true).user(user, 1).unwrap();
            let own = Credentials::read(&certificates.join(format!("{user}.json"))).unwrap();
            let tls = Tls::of_client(own.dialing().unwrap());
            let may = |operation| done(&client(file, Some(&tls))(&frame_of(operation))).is_ok();
            let reads = |prefix: &str| may(Operation::Get { key: format!("{prefix}/1").into() });
            // The comparison fails, so the state hash stays.
            let writes = |prefix: &str| {
                may(Operation::CompareVersion { key: format!("{prefix}/none").into(), version: 1, value: None })
            };
            let permissions = [user, "shop", other].map(|prefix| (reads(prefix), writes(prefix)));
            assert_eq!(permissions, [(true, true), (true, false), (false, false)], "{user}");
        }
    }

    /// Reads get the replies of the release. So do its writes in sessions, which are not applied again.
    fn gives_the_replies(&self, file: &ClusterFile, is_sent: impl Fn(&Value) -> bool) {
        let mut ask = client(file, None);
        for exchange in self.reported["exchanges"].as_array().unwrap().iter().filter(|exchange| is_sent(exchange)) {
            let expected = wire::view_reply(&bytes(exchange, "reply")).unwrap().to_owned_reply();
            let reply = ask(&bytes(exchange, "request"));
            if exchange["what"].as_str().is_some_and(|what| what.contains("EXPIRETIME")) {
                // After a stop of all nodes, a report of a clock that is slow to arrive lengthens a time to live.
                let later = integer(&reply) - integer(&expected);
                assert!((0..START_TIMEOUT.as_millis() as i64).contains(&later), "{}: {later}", exchange["what"]);
            } else {
                assert_eq!(reply.outcome, expected.outcome, "{}", exchange["what"]);
            }
            assert!(exchange["is_write"] == false || reply.position == expected.position, "{}", exchange["what"]);
        }
    }

    /// A new cluster from this backup has everything but the sessions.
    fn restores(&self, backup: &str) {
        let directory = PathBuf::from(self.path("restored"));
        let cluster = ClusterIn(&directory);
        cluster.start(&format!("--nodes=1 --secure --restore={}", self.path(backup)));
        self.has_the_keys_and_users(&directory);
        self.gives_the_replies(&ClusterFile::read(&directory).unwrap(), |exchange| exchange["is_write"] == false);
    }
}

fn assert_is_lasting(key: &[u8], ask: &mut impl FnMut(&[u8]) -> Reply) {
    let text = redis::reply::command(&[b"PEXPIRETIME", key]);
    let expiry_ms = integer(&ask(&frame_of(Operation::Command { group: None, text })));
    assert!(
        expiry_ms == -1 || expiry_ms >= YEAR_2100_MS,
        "{} expires at {expiry_ms}: let make_data.py extend it, and write the archive again",
        key.escape_ascii()
    );
}

/// The number that a Redis command has returned.
fn integer(reply: &Reply) -> i64 {
    let Ok([OperationResult::Reply(bytes)]) = done(reply) else { panic!("{reply:?}") };
    String::from_utf8_lossy(bytes).trim_start_matches(':').trim_end().parse().unwrap()
}

fn json_of(path: impl AsRef<Path>) -> Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

/// The text `name` of an object, or the bytes of its `name_hex`.
fn bytes(object: &Value, name: &str) -> Vec<u8> {
    let Some(hex) = object[format!("{name}_hex")].as_str() else { return object[name].as_str().unwrap().into() };
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

fn frame_of(operation: Operation) -> Vec<u8> {
    let (operations, consistency, mut frame) = (vec![operation], Consistency::Linearizable, Vec::new());
    Request { client: 0, sequence: 0, acknowledged: 0, consistency, operations }.append_frame(&mut frame, 0);
    frame
}

/// Returns a function that sends a request to one shard after the other, until one gives a final answer. It keeps its
/// connections, because a TLS handshake costs far more than a request.
fn client(file: &ClusterFile, user: Option<&Tls>) -> impl FnMut(&[u8]) -> Reply {
    let connect = move |address: &String| {
        let mut connection = RawConnection::connect_with(address, user.unwrap_or(&credentials::tls(address))).ok()?;
        connection.greet(&client_hello()).ok().map(|_| connection)
    };
    let mut open = BTreeMap::new();
    let mut ask_one = move |address: String, request: &[u8]| {
        let mut connection = open.remove(&address).or_else(|| connect(&address))?;
        connection.send(request).ok()?;
        let answer = connection.receive().ok().filter(|answer| answer.kind == FrameKind::Reply)?;
        open.insert(address, connection);
        let reply = wire::view_reply(&answer.head).unwrap().to_owned_reply();
        matches!(reply.outcome, Outcome::Done(_) | Outcome::BadRequest { .. } | Outcome::SessionExpired)
            .then_some(reply)
    };
    move |request| {
        let ask_all = || file.addresses().into_iter().find_map(|address| ask_one(address, request));
        eventually(START_TIMEOUT, ask_all).expect("a shard answers")
    }
}

fn finishes_the_recovery(released: &Released) {
    let [report, plan, again, data, backup] =
        ["report", "plan", "plan-again", "node-2/data", "backup"].map(|name| released.path(name));
    does(&["recover", "plan", &report, "--lost=3,4", "--addresses-reused", "--to", &again]);
    assert_eq!(json_of(&again)["groups"], json_of(&plan)["groups"]);
    does(&["recover", "backup", &data, "--plan", &plan, "--to", &backup]);
    released.restores("backup");
}

#[test]
fn a_stopped_cluster_of_the_first_release_opens_whole() {
    Released::unpack(FIRST, "stopped").opens_whole();
}

#[test]
fn a_killed_cluster_of_the_first_release_opens_whole() {
    Released::unpack(FIRST, "killed").opens_whole();
}

#[test]
fn a_stopped_cluster_of_the_second_release_opens_whole() {
    Released::unpack(SECOND, "stopped").opens_whole();
}

#[test]
fn a_killed_cluster_of_the_second_release_opens_whole() {
    Released::unpack(SECOND, "killed").opens_whole();
}

#[test]
fn a_stopped_cluster_of_the_third_release_opens_whole() {
    Released::unpack(THIRD, "stopped").opens_whole();
}

#[test]
fn a_killed_cluster_of_the_third_release_opens_whole() {
    Released::unpack(THIRD, "killed").opens_whole();
}

#[test]
fn a_stopped_cluster_of_the_fourth_release_opens_whole() {
    Released::unpack(FOURTH, "stopped").opens_whole();
}

#[test]
fn a_killed_cluster_of_the_fourth_release_opens_whole() {
    Released::unpack(FOURTH, "killed").opens_whole();
}

#[test]
fn a_stopped_cluster_of_the_fifth_release_opens_whole() {
    Released::unpack(FIFTH, "stopped").opens_whole();
}

#[test]
fn a_killed_cluster_of_the_fifth_release_opens_whole() {
    Released::unpack(FIFTH, "killed").opens_whole();
}

#[test]
fn a_stopped_cluster_of_the_sixth_release_opens_whole() {
    Released::unpack(SIXTH, "stopped").opens_whole();
}

#[test]
fn a_killed_cluster_of_the_sixth_release_opens_whole() {
    Released::unpack(SIXTH, "killed").opens_whole();
}

#[test]
fn a_stopped_cluster_of_the_seventh_release_opens_whole() {
    let mut released = Released::unpack(SEVENTH, "stopped");
    assert_eq!(released.stored(2, "protocol.json")["at_least"], 11);
    released.opens_whole();
}

#[test]
fn a_killed_cluster_of_the_seventh_release_opens_whole() {
    Released::unpack(SEVENTH, "killed").opens_whole();
}

#[test]
fn groups_that_were_spread_evenly_stay_where_they_are() {
    let mut released = Released::unpack(SEVENTH, "even");
    released.opens_whole();

    released.start();
    released.has_voters(|voters| *voters == released.reported_voters());

    // Only the leader of group 0 plans moves, so only its outlook shows that none will follow. A group counts as moving
    // until its leader has reported, so the first plans prove nothing.
    let is_informed = |outlook: &OutlookReport| outlook.placement.is_some() && outlook.groups_moving == 0;
    let outlook = || {
        let shards = status::cluster(&released.cluster.file().addresses()).shards;
        shards.into_iter().find_map(|shard| shard.outlook.filter(is_informed))
    };
    let outlook = eventually(START_TIMEOUT, outlook).expect("a plan from the reports of all groups");
    assert_eq!(outlook.placement.as_deref(), Some("even"));
    assert_eq!((outlook.groups_waiting, outlook.groups_held_back), (0, 0));
    released.has_voters(|voters| *voters == released.reported_voters());
}

#[test]
fn a_raised_replication_factor_stays_and_survives_the_loss_of_two_nodes() {
    let mut released = Released::unpack(SEVENTH, "raised");
    assert_eq!(released.stored(1, "topology.json")["replication_factor"], 5);
    released.opens_whole();

    for node in 3..=5 {
        released.cluster.start_node(node).unwrap();
    }
    released.has_voters(|voters| voters.values().all(|nodes| nodes.len() == 5));
    released.shows(3, |status| status["replication_factor"] == 5);
    released.has_the_keys_and_users(released.dir.path());
}

#[test]
fn a_lowering_of_the_replication_factor_that_is_halfway_is_finished() {
    let mut released = Released::unpack(SEVENTH, "lowered");
    assert_eq!(released.stored(1, "topology.json")["format"], 3);
    released.replays_to_the_hashes();

    // The groups have waited for the node that was down. Group 0 keeps its five voters with any factor.
    released.start();
    released.has_voters(|voters| voters.range(1..).all(|(_, nodes)| nodes.len() == 3));
    released.has_the_keys_and_users(released.dir.path());
    released.gives_the_replies(released.cluster.file(), |_| true);

    let is_rewritten = || (released.stored(1, "topology.json")["format"] == 1).then_some(());
    eventually(START_TIMEOUT, is_rewritten).expect("the topology has the lowest format that holds it");
}

#[test]
fn a_cluster_whose_upgrade_was_not_complete_opens_whole_and_takes_up_the_later_rules() {
    let mut released = Released::unpack(SEVENTH, "unsure");
    assert_eq!([1, 2].map(|node| released.stored(node, "protocol.json")["at_least"].take()), [7, 7]);
    assert!(!released.cluster.data_directory(3).join("protocol.json").exists());
    assert_eq!(released.reported_value("{a}before"), Some("1"), "the transaction was cut short");
    released.opens_whole();

    // The same transaction again: it increments the counter before it reaches a limit, and must now leave no trace.
    released.start();
    let mut ask = client(released.cluster.file(), None);
    let text = redis::reply::command(&[b"INCRBY", b"{a}before", b"0"]);
    let read_counter = frame_of(Operation::Command { group: None, text });
    let is_refused_whole = || {
        let before = integer(&ask(&read_counter));
        let reply = ask(&bytes(&released.reported, "overflow"));
        assert!(done(&reply).is_ok(), "{reply:?}");
        (integer(&ask(&read_counter)) == before).then_some(())
    };
    eventually(START_TIMEOUT, is_refused_whole).expect("the leader follows the later rules");
}

#[test]
fn a_log_with_moved_entries_opens_whole() {
    for release in [FIFTH, SIXTH, SEVENTH] {
        let mut released = Released::unpack(release, "moved");
        assert!(!released.reported["moved"].as_array().unwrap().is_empty());
        released.opens_whole();
    }
}

#[test]
fn large_collections_and_transactions_that_a_limit_cut_short_replay_as_they_did() {
    Released::unpack(FIFTH, "limited").opens_whole();
}

#[test]
fn transactions_that_a_limit_refused_whole_and_logged_scripts_replay_as_they_did() {
    let mut released = Released::unpack(SIXTH, "whole");
    assert_eq!(released.reported_value("{a}pot"), Some("-6000"), "six payouts are whole");
    assert_eq!(released.reported_value("{a}before"), None, "no refused transaction has left a trace");
    released.opens_whole();
}

#[test]
fn a_log_with_both_rules_of_commands_replays_each_term_by_its_own() {
    let mut released = Released::unpack(SIXTH, "mixed");
    assert_eq!(released.reported_value("{a}before"), Some("2"), "two of four transactions were cut short");
    released.opens_whole();
}

#[test]
fn a_new_waiter_queues_behind_those_of_the_release() {
    for release in [FIFTH, SIXTH, SEVENTH] {
        queues_a_new_waiter(Released::unpack(release, "queued"));
    }
}

fn queues_a_new_waiter(mut released: Released) {
    released.opens_whole();
    let directory = released.path("restored");
    let cluster = ClusterIn(Path::new(&directory));
    cluster.start(&format!("--nodes=1 --secure --restore={}", released.path("backup")));
    let list_waiters = ["list", "--dir", &directory, "--keys-only", "--prefix=held:token{held}:waiter:"];
    let old_waiters = does(&list_waiters);
    assert_eq!(old_waiters.lines().count(), 2);
    does(&["delete", "--dir", &directory, "held"]);

    let mut lock = Command::new(binary());
    lock.args(["lock", "--dir", &directory, "held", "--wait-ms=120000", "--"]).arg(binary()).args(list_waiters);
    let waiter = lock.stdout(Stdio::piped()).spawn().unwrap();
    eventually(START_TIMEOUT, || (does(&list_waiters).lines().count() == 3).then_some(())).expect("it queues");
    for key in old_waiters.lines() {
        does(&["delete", "--dir", &directory, key]);
    }
    let output = waiter.wait_with_output().unwrap();
    assert!(output.status.success() && output.stdout.is_empty(), "it runs when no waiter is left: {output:?}");
}

#[test]
fn zones_a_drain_and_a_held_lock_stay() {
    for release in [FOURTH, FIFTH, SIXTH, SEVENTH] {
        let mut released = Released::unpack(release, "operated");
        released.cluster.start_node(3).unwrap(); // alone, so that its zone can only come from its files
        released.shows(2, |status| status["zone"] == "rack-3" && status["drained"] == true);
        released.cluster.stop(START_TIMEOUT).unwrap();
        released.opens_whole();
        // The command line follows the addresses in the data, so it gets a restored cluster.
        let directory = released.path("restored");
        let cluster = ClusterIn(Path::new(&directory));
        cluster.start(&format!("--nodes=1 --secure --restore={}", released.path("backup")));
        assert_eq!(fails(&["lock", "--dir", &directory, "held", "--wait-ms=0", "--", "true"]).0, 4);
        let token = released.reported["lock"]["token"].to_string();
        does(&["put", "--dir", &directory, "{held}work", "done", "--lock=held", "--token", &token]);
    }
}

#[test]
fn a_backup_without_a_factor_gets_that_of_a_new_cluster() {
    let released = Released::unpack(SEVENTH, "stopped");
    let (backup, directory) = (released.path("backup"), released.path("restored"));
    assert_eq!(Origin::of(&[backup.clone().into()]).unwrap().replication_factor, None);

    let cluster = ClusterIn(Path::new(&directory));
    cluster.start(&format!("--nodes=5 --restore={backup}"));
    let status: Value = serde_json::from_str(&does(&["status", "--json", "--dir", &directory])).unwrap();
    assert_eq!(status["shards"][0]["replication_factor"], 5);
}

#[test]
fn a_prepared_directory_gets_another_node() {
    for release in [FOURTH, FIFTH, SIXTH, SEVENTH] {
        let released = Released::unpack(release, "operated");
        let cluster_id = json_of(released.path("prepared/operator/plan.json"))["cluster_id"].take();
        let authority =
            Authority::create(Path::new(&released.path("authority")), cluster_id.as_str().unwrap()).unwrap();
        (1..=3).for_each(|node| _ = authority.node(node, &[], 1).unwrap());
        for file in fs::read_dir(released.path("authority")).unwrap().map(Result::unwrap) {
            fs::copy(file.path(), Path::new(&released.path("prepared/operator")).join(file.file_name())).unwrap();
        }
        does(&["cluster", "prepare", "--dir", &released.path("prepared"), "--add", "192.0.2.4=4@d"]);
        let added = fs::read_to_string(released.path("prepared/node-4/node.toml")).unwrap();
        assert!(added.contains(cluster_id.as_str().unwrap()) && added.contains("segment_pool = 3"), "{added}");
    }
}

#[test]
fn a_change_of_shards_that_is_halfway_is_finished() {
    for release in [FOURTH, FIFTH, SIXTH, SEVENTH] {
        let mut released = Released::unpack(release, "halfway");
        let has_two = [2, 3, 4].map(|node| released.cluster.data_directory(node).join("wal/shard-1").exists());
        assert_eq!(has_two, [false, true, true]);
        released.replays_to_the_hashes();
        released.cluster.start().unwrap();
        for node in 1..=3 {
            released.shows(node, |status| status["next_shards"].is_null() && status["groups"][2]["serving"] == true);
        }
        released.has_the_keys_and_users(released.dir.path());
        released.gives_the_replies(released.cluster.file(), |_| true);
    }
}

#[test]
fn the_backup_of_each_release_is_restored_whole() {
    for release in [SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH] {
        Released::unpack(release, "stopped").restores("backup");
    }
}

#[test]
fn the_recovery_that_each_release_has_planned_is_finished() {
    for release in [SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH] {
        finishes_the_recovery(&Released::unpack(release, "killed"));
    }
}

#[test]
fn a_cluster_whose_clocks_were_corrected_opens_whole() {
    for release in [THIRD, FOURTH, FIFTH, SIXTH, SEVENTH] {
        let mut released = Released::unpack(release, "corrected");
        released.opens_whole();
        released.start();
        released.shows(1, |status| status["room"]["log_time_ahead_ms"].as_u64() > Some(0));
    }
}

#[test]
fn a_repaired_cluster_opens_whole_and_finishes_the_next_repair() {
    for release in [THIRD, FOURTH, FIFTH, SIXTH, SEVENTH] {
        let mut released = Released::unpack(release, "repaired");
        released.replays_to_the_hashes();
        released.start();
        released.shows(3, |status| status["counters"]["repairs"] == 1);
        released.has_the_keys_and_users(released.dir.path());
        released.gives_the_replies(released.cluster.file(), |_| true);
    }
}

#[test]
fn a_full_cluster_opens_whole_and_takes_writes_after_deletes() {
    for release in [THIRD, FOURTH, FIFTH, SIXTH, SEVENTH] {
        let mut released = Released::unpack(release, "full");
        released.replays_to_the_hashes();
        released.start();
        released.has_the_keys_and_users(released.dir.path());
        let file = released.cluster.file();
        released.gives_the_replies(file, |exchange| exchange["is_write"] == false);
        let keys = released.reported["list"].as_array().unwrap().iter().map(|item| bytes(item, "key"));
        let mut ask = client(file, None);
        for key in keys.filter(|key| key.starts_with(b"full/")) {
            assert!(done(&ask(&frame_of(Operation::Delete { key }))).is_ok());
        }
        assert!(done(&ask(&frame_of(Operation::Put { key: b"new".into(), value: vec![0; 200_000] }))).is_ok());
        released.gives_the_replies(file, |exchange| exchange["is_write"] == true);
    }
}
