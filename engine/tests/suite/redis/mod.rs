//! Redis clients: pipelined commands get the same replies as commands sent one at a time.

mod absent_keys;
mod blocking;
mod changed_masters;
mod clocks;
mod costs;
mod errors;
mod expiry;
mod inline;
mod load;
mod lock_queue;
mod masters;
mod multi;
mod openings;
mod pipelines;
mod replies;
mod script_pipelines;
mod scripts;
mod tagged_patterns;
mod whole;

use std::collections::BTreeMap;

use crate::cluster::{Cluster, GROUPS, TICK_US, settings, with};
use proptest::prelude::*;
use ringraft_engine::ports::clients::ConnectionId;
use ringraft_engine::shard::ShardSettings;
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::redis::reply;
use ringraft_net::slots;
use ringraft_net::wire::AdminRequest;

/// A client of one node.
struct Client {
    node: u64,
    id: ConnectionId,
    received: ReceiveBuffer,
    replies: Vec<u8>,
}

impl Client {
    fn new(cluster: &mut Cluster, node: u64) -> Self {
        cluster.deaf = true; // the replies are for this client
        let clients = cluster.nodes[node as usize - 1].shard.clients();
        let id = clients.open().expect("space");
        clients.speak_redis(id);
        Self { node, id, received: ReceiveBuffer::new(), replies: Vec::new() }
    }

    /// Connects again, as a user of this access document.
    fn become_user(&mut self, cluster: &mut Cluster, document: &[u8], user: &str) {
        let names = [format!("{user}.example")];
        let caller = ringraft_access::Access::read(document, [7; 16]).caller(&names).expect("a user");
        let clients = cluster.nodes[self.node as usize - 1].shard.clients();
        self.id = clients.open_for(names.into(), caller).expect("space");
        clients.speak_redis(self.id);
    }

    /// Sends bytes and acts as the host. A full connection is processed again after output was sent on it; any other
    /// only when more input arrives.
    fn send(&mut self, cluster: &mut Cluster, bytes: &[u8]) -> Result<(), String> {
        self.received.extend(bytes);
        let slot = self.node as usize - 1;
        loop {
            cluster.nodes[slot].show_clock();
            let taken = cluster.nodes[slot].shard.client_bytes(self.id, &mut self.received);
            let is_full = cluster.nodes[slot].shard.clients().is_full(self.id);
            let before = self.replies.len();
            while self.takes(cluster) {}
            taken?;
            if !is_full || self.replies.len() == before {
                return Ok(());
            }
        }
    }

    /// Collects the output so far and returns whether there was any.
    fn takes(&mut self, cluster: &mut Cluster) -> bool {
        cluster.settle();
        let mut sent = Vec::new();
        assert!(
            cluster.nodes[self.node as usize - 1].shard.clients().take_outgoing(self.id, &mut sent),
            "it is closed"
        );
        self.replies.extend_from_slice(&sent);
        !sent.is_empty()
    }

    /// A tick, and what the host does after it.
    fn tick(&mut self, cluster: &mut Cluster) {
        cluster.tick(1);
        let waiting = cluster.nodes[self.node as usize - 1].shard.clients().waiting_for_tick();
        if waiting.contains(&self.id) {
            self.send(cluster, b"").expect("it goes on");
        }
        while self.takes(cluster) {}
    }

    fn ask(&mut self, cluster: &mut Cluster, line: &str) -> String {
        self.send(cluster, &command(line)).expect("it goes on");
        self.replied()
    }

    /// Sends a command, and lets time pass until it is answered. Returns the reply in one line.
    fn answer(&mut self, cluster: &mut Cluster, words: &[&str]) -> String {
        self.queue(cluster, words);
        self.await_reply(cluster)
    }

    /// Hands a command to the shard, which has no turn yet.
    fn queue(&mut self, cluster: &mut Cluster, words: &[&str]) {
        self.received.extend(&reply::command(&words.iter().map(|word| word.as_bytes()).collect::<Vec<_>>()));
        let shard = &mut cluster.nodes[self.node as usize - 1].shard;
        shard.client_bytes(self.id, &mut self.received).expect("it goes on");
    }

    fn await_reply(&mut self, cluster: &mut Cluster) -> String {
        self.takes(cluster);
        for _ in 0..10_000 {
            if !self.replies.is_empty() {
                return self.replied().trim_end().replace("\r\n", " ");
            }
            self.tick(cluster);
        }
        panic!("no reply");
    }

    /// Hands a pipeline to the shard, which has no turn yet.
    fn offer(&mut self, cluster: &mut Cluster, lines: &[String]) {
        lines.iter().for_each(|line| self.received.extend(&command(line)));
        let shard = &mut cluster.nodes[self.node as usize - 1].shard;
        shard.client_bytes(self.id, &mut self.received).expect("it goes on");
    }

    /// Lets time pass until `count` replies have come, and returns them without the lengths of strings.
    fn await_lines(&mut self, cluster: &mut Cluster, count: usize) -> Vec<String> {
        let mut lines = Vec::new();
        for _ in 0..10_000 {
            self.send(cluster, b"").expect("it goes on");
            lines.extend(self.replied().lines().filter(|line| !line.starts_with('$')).map(str::to_owned));
            if lines.len() >= count {
                return lines;
            }
            self.tick(cluster);
        }
        panic!("only {} replies", lines.len());
    }

    fn replied(&mut self) -> String {
        String::from_utf8(std::mem::take(&mut self.replies)).expect("text")
    }
}

/// Three nodes with changed settings, and clients of the node that leads both groups.
fn clients_of_leader<const COUNT: usize>(change: impl Fn(&mut ShardSettings)) -> (Cluster, [Client; COUNT]) {
    let mut cluster = Cluster::of((1..=3).map(|node| with(settings(node, 3), &change)));
    let leader = cluster.leader(0);
    let other = cluster.leader(1);
    cluster.tick(4);
    cluster.administrate(other, &AdminRequest::Transfer { group: 1, to: leader });
    cluster.tick(10);
    let clients = std::array::from_fn(|_| Client::new(&mut cluster, leader));
    (cluster, clients)
}

/// The replies of a counter that goes from 1 to `last`.
fn counted(last: usize) -> Vec<String> {
    (1..=last).map(|number| format!(":{number}")).collect()
}

fn command(line: &str) -> Vec<u8> {
    reply::command(&line.split(' ').map(str::as_bytes).collect::<Vec<_>>())
}

/// A key of this group.
fn key(group: u32, number: usize) -> String {
    let mut keys = (0..).map(|tag| format!("{{{tag}}}{number}"));
    keys.find(|key| slots::group_of_key(key.as_bytes(), GROUPS) == group).expect("there are enough")
}

fn bulk(value: Option<&String>) -> String {
    value.map_or_else(|| String::from("$-1\r\n"), |value| format!("${}\r\n{value}\r\n", value.len()))
}

/// A model of Redis that answers the test's commands one at a time.
#[derive(Default)]
struct Model(BTreeMap<String, String>);

impl Model {
    fn answer(&mut self, line: &str) -> String {
        let words: Vec<&str> = line.split(' ').collect();
        let (key, value) = (words.get(1).copied().unwrap_or_default(), words.get(2).copied().unwrap_or_default());
        let (key, value) = (key.to_owned(), value.to_owned());
        let has = self.0.contains_key(&key);
        let number = |number: usize| format!(":{number}\r\n");
        match words[0] {
            "GET" => bulk(self.0.get(&key)),
            "MGET" => format!("*2\r\n{}{}", bulk(self.0.get(&key)), bulk(self.0.get(&value))),
            "EXISTS" => number(usize::from(has)),
            "STRLEN" => number(self.0.get(&key).map_or(0, String::len)),
            "SET" => {
                self.0.insert(key, value);
                String::from("+OK\r\n")
            }
            "SETNX" => {
                self.0.entry(key).or_insert(value);
                number(usize::from(!has))
            }
            "GETSET" => bulk(self.0.insert(key, value).as_ref()),
            "GETDEL" => bulk(self.0.remove(&key).as_ref()),
            "DEL" => number(usize::from(self.0.remove(&key).is_some())),
            "PING" => String::from("+PONG\r\n"),
            other => panic!("{other}"),
        }
    }
}

fn line(kind: usize, group: u32, number: usize, value: u32) -> String {
    let (one, other) = (key(group, number), key(group, 1 - number));
    match kind {
        0 => format!("GET {one}"),
        1 => format!("MGET {one} {other}"),
        2 => format!("EXISTS {one}"),
        3 => format!("STRLEN {one}"),
        4 => format!("SETNX {one} {value}"),
        5 => format!("GETSET {one} {value}"),
        6 => format!("GETDEL {one}"),
        7 => format!("DEL {one}"),
        8 => String::from("PING"),
        _ => format!("SET {one} {value}"),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]
    #[test]
    fn a_pipeline_is_answered_as_if_sent_one_by_one(
        commands in prop::collection::vec((0usize..12, 0..GROUPS, 0usize..2, 0u32..1_000), 1..60),
        pieces in prop::collection::vec(1usize..400, 1..20),
    ) {
        let mut cluster = Cluster::new(1);
        (0..GROUPS).for_each(|group| _ = cluster.leader(group));
        let (mut client, mut model) = (Client::new(&mut cluster, 1), Model::default());
        let (mut bytes, mut expected) = (Vec::new(), String::new());
        for (kind, group, number, value) in commands {
            let line = line(kind, group, number, value);
            bytes.extend(command(&line));
            expected.push_str(&model.answer(&line));
        }
        let (mut rest, mut pieces) = (bytes.as_slice(), pieces.iter().cycle());
        while !rest.is_empty() {
            let (now, later) = rest.split_at(rest.len().min(*pieces.next().expect("it goes on for ever")));
            client.send(&mut cluster, now).expect("good commands");
            rest = later;
        }
        prop_assert_eq!(client.replied(), expected);
    }
}

#[test]
fn who_does_not_lead_names_the_leader_and_reads_if_it_may() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let slot = slots::slot(key.as_bytes());
    let mut there = Client::new(&mut cluster, leader);
    assert_eq!(there.ask(&mut cluster, &format!("SET {key} v")), "+OK\r\n");
    let mut here = Client::new(&mut cluster, leader % 3 + 1);
    let moved = format!("-MOVED {slot} 127.0.0.1:{leader}\r\n");
    assert_eq!(here.ask(&mut cluster, &format!("GET {key}")), moved);
    assert_eq!(here.ask(&mut cluster, "READONLY"), "+OK\r\n");
    assert_eq!(here.ask(&mut cluster, &format!("GET {key}")), "$1\r\nv\r\n");
    assert_eq!(here.ask(&mut cluster, &format!("SET {key} w")), moved);
}

#[test]
fn who_does_not_know_of_a_new_leader_finds_all_keys_all_the_same() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let mut client = Client::new(&mut cluster, leader);
    assert_eq!(client.ask(&mut cluster, &format!("SET {key} v")), "+OK\r\n");
    let to = leader % 3 + 1;
    for group in [0, 1] {
        cluster.administrate(leader, &AdminRequest::Transfer { group, to });
    }
    cluster.tick(10);
    assert_eq!([0, 1].map(|group| cluster.find_leader(group)), [Some(to); 2]);
    let listed = format!("*1\r\n${}\r\n{key}\r\n", key.len());
    assert_eq!(client.ask(&mut cluster, "KEYS *"), listed);
    assert!(client.ask(&mut cluster, "SCAN 0").ends_with(&listed));
    assert!(client.ask(&mut cluster, "FLUSHALL").starts_with("-READONLY"));
    let mut there = Client::new(&mut cluster, to);
    assert_eq!(there.ask(&mut cluster, "FLUSHALL"), "+OK\r\n");
    assert_eq!(client.ask(&mut cluster, "KEYS *"), "*0\r\n");
}

/// All keys that a scan finds. Retries after a temporary refusal.
fn scan(cluster: &mut Cluster, client: &mut Client) -> Vec<String> {
    let (mut cursor, mut found) = (String::from("0"), Vec::new());
    loop {
        let mut reply = client.ask(cluster, &format!("SCAN {cursor} COUNT 9"));
        while reply.is_empty() {
            client.tick(cluster);
            reply = client.replied();
        }
        if reply.starts_with('-') {
            client.tick(cluster);
            continue;
        }
        found.extend(reply.lines().filter(|line| line.starts_with('{')).map(str::to_owned));
        cursor = reply.lines().nth(2).expect("a cursor").to_owned();
        if cursor == "0" {
            return found;
        }
    }
}

#[test]
fn scans_miss_no_key_while_a_leader_is_lost() {
    let mut cluster = Cluster::new(3);
    (0..GROUPS).for_each(|group| _ = cluster.leader(group));
    let lost = cluster.leader(0);
    let others = [lost % 3 + 1, (lost + 1) % 3 + 1];
    // Make one survivor lead a group, so that its scan covers other groups only because their leader is lost.
    let led = GROUPS - 1;
    let from = cluster.leader(led);
    if from != others[0] {
        cluster.administrate(from, &AdminRequest::Transfer { group: led, to: others[0] });
        cluster.tick(10);
    }
    let mut clients = [1, 2, 3].map(|node| Client::new(&mut cluster, node));
    let mut keys = std::collections::BTreeSet::new();
    for number in 0..30 {
        let group = number % GROUPS;
        let (key, leader) = (key(group, number as usize), cluster.leader(group) as usize);
        assert_eq!(clients[leader - 1].ask(&mut cluster, &format!("SET {key} v")), "+OK\r\n");
        keys.insert(key);
    }
    cluster.tick(4);
    cluster.crash(lost);
    cluster.tick(1);
    let mut found = std::collections::BTreeSet::new();
    for node in others {
        let client = &mut clients[node as usize - 1];
        if found.is_empty() {
            assert!(client.ask(&mut cluster, "DBSIZE").starts_with("-TRYAGAIN"));
            assert!(client.ask(&mut cluster, "FLUSHALL").starts_with("-TRYAGAIN"));
        }
        found.extend(scan(&mut cluster, client));
    }
    assert_eq!(found, keys);
}

#[test]
fn a_command_waits_for_the_next_leader() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    let mut client = Client::new(&mut cluster, leader % 3 + 1);
    cluster.crash(leader);
    client.send(&mut cluster, &command(&format!("SET {key} v"))).expect("it waits");
    assert_eq!(client.replied(), "", "the leader is gone, and there is no other yet");
    let replied = (0..100).find_map(|_| {
        client.tick(&mut cluster);
        Some(client.replied()).filter(|replied| !replied.is_empty())
    });
    let replied = replied.expect("the next one is elected");
    assert!(replied == "+OK\r\n" || replied.starts_with("-MOVED "), "{replied}");
}

#[test]
fn nobody_waits_for_a_leader_for_ever_or_again_and_again() {
    let mut cluster = Cluster::new(3);
    let leader = cluster.leader(0);
    let mut client = Client::new(&mut cluster, leader);
    (1..=3).filter(|node| *node != leader).for_each(|node| cluster.crash(node));
    cluster.tick(60);
    let pipeline = [0, 0, 1, 0, 1].map(|group| command(&format!("SET {} v", key(group, 0))));
    client.send(&mut cluster, &pipeline.concat().repeat(2)).expect("it waits");
    let ticks = (1..1_000).find(|_| {
        client.tick(&mut cluster);
        client.replies.ends_with(b"\n") && client.received.filled().is_empty()
    });
    assert_eq!(client.replied(), "-CLUSTERDOWN Hash slot not served\r\n".repeat(10));
    assert!(ticks.is_some_and(|ticks| (30..=60).contains(&ticks)), "{ticks:?} ticks of {TICK_US} us");
}

#[test]
fn a_pipelined_reader_waits_anew_for_each_election() {
    let (mut cluster, [mut client]) = clients_of_leader(|_| {});
    let followers = [client.node % 3 + 1, (client.node + 1) % 3 + 1];
    let gets = [0, 1].map(|group| command(&format!("GET {}", key(group, 0))));

    // After reads of two groups together, the connection's reads are early ones.
    client.send(&mut cluster, &gets.concat()).expect("it goes on");
    assert_eq!(client.replied(), "$-1\r\n$-1\r\n");

    for election in 1..=2 {
        followers.into_iter().for_each(|node| cluster.crash(node));
        cluster.tick(60);
        client.send(&mut cluster, &gets[0]).expect("it waits");
        assert_eq!(client.replied(), "", "election {election}");

        followers.into_iter().for_each(|node| cluster.restart(node));
        cluster.tick(100);
        let leader = cluster.leader(0);
        if leader != client.node {
            cluster.administrate(leader, &AdminRequest::Transfer { group: 0, to: client.node });
            cluster.tick(10);
        }
        assert_eq!(client.await_reply(&mut cluster), "$-1");
    }
}

#[test]
fn a_write_whose_outcome_is_unknown_is_not_to_be_repeated() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let mut client = Client::new(&mut cluster, leader);
    cluster.cut =
        (1..=3).filter(|other| *other != leader).flat_map(|other| [(leader, other), (other, leader)]).collect();
    client.send(&mut cluster, &command(&format!("SET {key} v"))).expect("it waits");
    assert_eq!(client.replied(), "");
    cluster.tick(60);
    client.send(&mut cluster, b"").expect("it goes on");
    assert!(client.replied().starts_with("-TIMEOUT "), "the leader gave up");
}

#[test]
fn what_is_no_command_ends_the_connection_with_a_reason() {
    let mut cluster = Cluster::new(1);
    let mut client = Client::new(&mut cluster, 1);
    assert_eq!(
        client.ask(&mut cluster, "FLY away"),
        "-ERR unknown command 'FLY', with args beginning with: 'away' \r\n"
    );
    assert_eq!(client.ask(&mut cluster, "GET"), "-ERR wrong number of arguments for 'get' command\r\n");
    assert!(client.send(&mut cluster, b"*1\r\nPING\r\n").is_err());
    assert_eq!(client.replied(), "-ERR Protocol error: expected '$', got 'P'\r\n");
}

#[test]
fn a_write_waits_for_the_reads_before_it() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let mut client = Client::new(&mut cluster, leader);
    assert_eq!(client.ask(&mut cluster, &format!("SET {key} old")), "+OK\r\n");
    cluster.cut = (1..=3).filter(|other| *other != leader).map(|other| (other, leader)).collect();
    let pipeline = [command(&format!("GET {key}")), command(&format!("SET {key} new"))].concat();
    client.send(&mut cluster, &pipeline).expect("it waits");
    assert!(!client.received.filled().is_empty(), "the write is not taken before the read is answered");
    cluster.cut.clear();
    (0..6).for_each(|_| client.tick(&mut cluster));
    client.send(&mut cluster, b"").expect("it goes on");
    assert_eq!(client.replied(), "$3\r\nold\r\n+OK\r\n");
}

#[test]
fn many_refusals_or_long_replies_hold_nothing_up() {
    let mut cluster = Cluster::new(1);
    (0..GROUPS).for_each(|group| _ = cluster.leader(group));
    let mut client = Client::new(&mut cluster, 1);
    client.send(&mut cluster, &reply::command(&[b"GET", b"\0ringraft/x"]).repeat(9_000)).expect("good commands");
    assert_eq!(client.replied().lines().count(), 9_000);
    let empty_key = reply::command(&[b"GET", b""]);
    let pipeline = [empty_key, command("COMMAND").repeat(40), b"\r\n".repeat(3_000), command("PING")].concat();
    client.send(&mut cluster, &pipeline).expect("good commands");
    (0..4).for_each(|_| client.tick(&mut cluster));
    assert!(client.replied().ends_with("+PONG\r\n"), "{} bytes are left", client.received.filled().len());
}

#[test]
fn long_values_never_wait_all_at_once() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    let slot = leader as usize - 1;
    cluster.tick(4);
    let mut client = Client::new(&mut cluster, leader);
    let value = vec![b'v'; 1 << 20];
    client.send(&mut cluster, &reply::command(&[b"SET", key.as_bytes(), &value])).expect("a good command");
    assert_eq!(client.replied(), "+OK\r\n");
    let get = command(&format!("GET {key}"));
    client.received.extend(&get.repeat(200));
    let (mut longest, mut total) = (0, 0);
    for _ in 0..2_000 {
        cluster.nodes[slot].shard.client_bytes(client.id, &mut client.received).expect("good commands");
        (0..3).for_each(|slot| _ = cluster.turn(slot));
        let mut sent = Vec::new();
        assert!(cluster.nodes[slot].shard.clients().take_outgoing(client.id, &mut sent), "it is closed");
        (longest, total) = (longest.max(sent.len()), total + sent.len());
    }
    assert!(total > 200 << 20, "all are answered: {total} bytes");
    assert!(longest < 8 << 20, "{longest} bytes at once");
}

#[test]
fn who_quits_gets_all_replies_first() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let mut client = Client::new(&mut cluster, leader);
    let pipeline = [command(&format!("SET {key} v")), command("QUIT")].concat();
    assert_eq!(client.send(&mut cluster, &pipeline), Err(String::from("the client said goodbye")));
    assert_eq!(client.replied(), "+OK\r\n+OK\r\n");
}

#[test]
fn a_command_that_is_too_long_for_the_log_is_refused() {
    let mut cluster = Cluster::new(1);
    (0..GROUPS).for_each(|group| _ = cluster.leader(group));
    let mut client = Client::new(&mut cluster, 1);
    let keys: Vec<String> = (0..1_021).map(|number| format!("{{a}}{number:04}{}", "x".repeat(4_089))).collect();
    let words: Vec<&[u8]> = std::iter::once("DEL").chain(keys.iter().map(String::as_str)).map(str::as_bytes).collect();
    client.send(&mut cluster, &reply::command(&words)).expect("it goes on");
    assert!(client.replied().contains("split it"));
}

/// Sends lines of the form `command -> first line of the reply`, in which `K` is a key.
fn script(cluster: &mut Cluster, client: &mut Client, key: &str, script: &str) {
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let (command, expected) = line.split_once(" -> ").expect("a command and its reply");
        let replied = client.ask(cluster, &command.replace('K', key));
        assert_eq!(replied.trim_end().replace("\r\n", " "), expected, "{command}");
    }
}

#[test]
fn commands_about_all_keys_are_for_all_groups_that_are_led_here() {
    let mut cluster = Cluster::new(1);
    (0..GROUPS).for_each(|group| _ = cluster.leader(group));
    let mut client = Client::new(&mut cluster, 1);
    let mut keys = std::collections::BTreeSet::new();
    for number in 0..100 {
        let key = key(number % GROUPS, number as usize);
        assert_eq!(client.ask(&mut cluster, &format!("SET {key} v")), "+OK\r\n");
        keys.insert(key);
    }
    assert_eq!(client.ask(&mut cluster, "DBSIZE"), ":100\r\n");
    let keys_in =
        |reply: &str| reply.lines().filter(|line| line.starts_with('{')).map(str::to_owned).collect::<Vec<_>>();
    assert_eq!(keys_in(&client.ask(&mut cluster, "KEYS *")).len(), 100);
    let (mut cursor, mut found) = (String::from("0"), std::collections::BTreeSet::new());
    loop {
        let reply = client.ask(&mut cluster, &format!("SCAN {cursor} COUNT 9"));
        found.extend(keys_in(&reply));
        cursor = reply.lines().nth(2).expect("a cursor").to_owned();
        if cursor == "0" {
            break;
        }
    }
    assert_eq!(found, keys);
    assert!(client.ask(&mut cluster, "SCAN 4503599627370496").contains("begin the scan again"));
    assert_eq!(keys_in(&client.ask(&mut cluster, "RANDOMKEY")).len(), 1);
    assert_eq!(client.ask(&mut cluster, "FLUSHALL"), "+OK\r\n");
    assert_eq!(client.ask(&mut cluster, "DBSIZE"), ":0\r\n");
}

#[test]
fn scripts_can_be_switched_off() {
    for (runs_scripts, expected) in [(true, ":1\r\n"), (false, "-ERR this node runs no scripts")] {
        let settings = with(settings(1, 1), |settings| settings.live.runs_scripts = runs_scripts);
        let mut cluster = Cluster::of([settings].into_iter());
        let replied = Client::new(&mut cluster, 1).ask(&mut cluster, "EVAL return(1) 0");
        assert!(replied.starts_with(expected), "{replied}");
    }
}

#[test]
fn info_counts_the_keys_only_for_a_client_that_may_read_them() {
    let mut cluster = Cluster::new(1);
    let mut client = Client::new(&mut cluster, 1);
    assert!(client.ask(&mut cluster, "INFO keyspace").contains("keys=0"));
    let clients = cluster.nodes[0].shard.clients();
    client.id = clients.open_for([].into(), ringraft_access::Caller::nobody()).expect("space");
    clients.speak_redis(client.id);
    let answered = client.ask(&mut cluster, "INFO keyspace");
    assert!(answered.contains("# Keyspace") && !answered.contains("keys="), "{answered}");
}
