//! Scripts on the same keys take turns, share requests, and lose to other writes at most once.

use proptest::prelude::*;
use ringraft_access::Access;

use super::{Client, key};
use crate::cluster::{Cluster, settings, with};

const LIMITER: &str =
    "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], 600) end return n";
const FAILING: &str = "redis.call('INCRBY', KEYS[1], 1000) redis.call('SET', KEYS[1] .. 'x', 1) error({err='NO no'})";

fn cluster_and_clients(count: usize) -> (Cluster, Vec<Client>) {
    // With so short a tick, the time for scripts is back after any step of the clock, however slow the machine is.
    let roomy = |node| {
        with(settings(node, 3), |settings| (settings.live.connections_max, settings.consensus.tick_us) = (100, 1))
    };
    let mut cluster = Cluster::of((1..=3).map(roomy));
    let leader = cluster.leader(0);
    cluster.tick(4);
    let clients = (0..count).map(|_| Client::new(&mut cluster, leader)).collect();
    (cluster, clients)
}

#[test]
fn scripts_on_one_key_run_in_order_of_arrival_and_share_entries() {
    let ((mut cluster, mut clients), key) = (cluster_and_clients(64), key(0, 0));
    let before = cluster.status(clients[0].node, 0).commit_index;
    clients.iter_mut().rev().for_each(|client| client.queue(&mut cluster, &["EVAL", LIMITER, "1", &key]));
    for (number, client) in (1..).zip(clients.iter_mut().rev()) {
        assert_eq!(client.await_reply(&mut cluster), format!(":{number}"));
    }
    let entries = cluster.status(clients[0].node, 0).commit_index - before;
    assert!(entries <= 16, "{entries} entries");
    assert_eq!(clients[0].answer(&mut cluster, &["GET", &key]), "$2 64");
    assert_ne!(clients[0].answer(&mut cluster, &["TTL", &key]), ":-1");
}

#[test]
fn a_script_that_fails_or_is_too_large_takes_no_other_with_it() {
    let ((mut cluster, mut clients), key) = (cluster_and_clients(5), key(0, 0));
    let large = "for i = 1, 26 do redis.call('SETRANGE', KEYS[1] .. i, 1e6, 'x') end";
    for (client, source) in clients.iter_mut().zip([LIMITER, FAILING, LIMITER, large, LIMITER]) {
        client.queue(&mut cluster, &["EVAL", source, "1", &key]);
    }
    let replies: Vec<_> = clients.iter_mut().map(|client| client.await_reply(&mut cluster)).collect();
    assert_eq!([&replies[0], &replies[1], &replies[2], &replies[4]], [":1", "-NO no", ":2", ":3"]);
    assert!(replies[3].starts_with("-ERR"), "{}", replies[3]);
    assert_eq!(clients[0].answer(&mut cluster, &["EXISTS", &format!("{key}x"), &format!("{key}1")]), ":0");
}

#[test]
fn a_stream_of_other_writes_does_not_starve_a_script() {
    let ((mut cluster, mut clients), key) = (cluster_and_clients(2), key(0, 0));
    let [writer, scripted] = &mut clients[..] else { unreachable!() };
    let (mut reply, mut writes) = (Vec::new(), 0);
    while reply.is_empty() {
        // Each turn of the leader finds a new write to the key, and an earlier one that is not applied yet.
        writer.queue(&mut cluster, &["INCR", &key]);
        writes += 1;
        if writes == 3 {
            scripted.queue(&mut cluster, &["EVAL", LIMITER, "1", &key]);
        }
        for slot in 0..3 {
            cluster.nodes[slot].clock_us += 1_000;
            cluster.turn(slot);
        }
        cluster.nodes[scripted.node as usize - 1].shard.clients().take_outgoing(scripted.id, &mut reply);
        assert!(writes < 30, "the script still waits");
    }
    assert!(reply.starts_with(b":"), "{}", reply.escape_ascii());
    cluster.tick(2);
    let sum = (writes + 1).to_string();
    assert_eq!(scripted.answer(&mut cluster, &["GET", &key]), format!("${} {sum}", sum.len()));
}

#[test]
fn a_client_that_has_gone_holds_up_no_other() {
    let ((mut cluster, mut clients), key) = (cluster_and_clients(3), key(0, 0));
    let slot = clients[0].node as usize - 1;
    clients[0].queue(&mut cluster, &["EVAL", LIMITER, "1", &key]);
    cluster.turn(slot);
    clients[1..].iter_mut().for_each(|client| client.queue(&mut cluster, &["EVAL", LIMITER, "1", &key]));
    clients[..2].iter().for_each(|client| cluster.nodes[slot].shard.clients().close(client.id));
    assert_eq!(clients[2].await_reply(&mut cluster), ":2", "the first one ran, the second one was only queued");
}

#[test]
fn scripts_that_share_a_request_have_the_permissions_and_limits_of_their_own_users() {
    let document = br#"{"format":1,"epoch":1,"enforced":true,"roles":{"reader":{"keys":{"":["read"]}}},"users":{
        "ada":{"roles":["admin"],"certificates":["ada.example"]},
        "rita":{"roles":["reader"],"certificates":["rita.example"]},
        "slow":{"roles":["admin"],"certificates":["slow.example"],"limits":{"operations":1}}}}"#;
    let ((mut cluster, mut clients), key) = (cluster_and_clients(5), key(0, 0));
    for (client, user) in clients.iter_mut().zip(["ada", "rita", "slow", "slow", "ada"]) {
        let names = [format!("{user}.example")];
        let caller = Access::read(document, [7; 16]).caller(&names).expect("a user");
        let connections = cluster.nodes[client.node as usize - 1].shard.clients();
        client.id = connections.open_for(names.into(), caller).expect("space");
        connections.speak_redis(client.id);
        client.queue(&mut cluster, &["EVAL", LIMITER, "1", &key]);
    }
    let replies: Vec<_> = clients.iter_mut().map(|client| client.await_reply(&mut cluster)).collect();
    let first_words: Vec<_> = replies.iter().filter_map(|reply| reply.split(' ').next()).collect();
    assert_eq!(first_words, [":1", "-NOPERM", ":2", "-TRYAGAIN", ":3"], "{replies:?}");
    assert_eq!(clients[1].answer(&mut cluster, &["EVAL", "return redis.call('GET', KEYS[1])", "1", &key]), "$1 3");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]
    #[test]
    fn every_increment_counts_once_whatever_happens_between_a_run_and_its_entry(
        steps in prop::collection::vec((0..4_usize, 0..4_usize), 1..30),
        cut_at in 0..60_usize,
    ) {
        let ((mut cluster, mut clients), key) = (cluster_and_clients(steps.len()), key(0, 0));
        let leader = clients[0].node;
        for (number, (client, (kind, turns))) in clients.iter_mut().zip(&steps).enumerate() {
            if number == cut_at {
                cluster.cut = (1..=3).flat_map(|other| [(leader, other), (other, leader)]).collect();
            }
            match kind {
                0 => client.queue(&mut cluster, &["INCR", &key]),
                _ => client.queue(&mut cluster, &["EVAL", if *kind == 1 { FAILING } else { LIMITER }, "1", &key]),
            }
            (0..*turns).for_each(|turn| _ = cluster.turn((number + turn) % 3));
        }
        let replies: Vec<_> = clients.iter_mut().map(|client| client.await_reply(&mut cluster)).collect();
        cluster.cut.clear();
        cluster.tick(50);
        let leader = cluster.leader(0);
        let sum = Client::new(&mut cluster, leader).answer(&mut cluster, &["INCRBY", &key, "0"]);
        let sum: usize = sum[1..].parse().expect("a number");

        let mut counted: Vec<usize> = replies.iter().filter_map(|reply| reply.strip_prefix(':')?.parse().ok()).collect();
        let unknown = replies.iter().filter(|reply| reply.starts_with("-TIMEOUT")).count();
        counted.sort_unstable();
        prop_assert!(counted.iter().copied().eq(1..=counted.len()), "{replies:?}");
        prop_assert!((counted.len()..=counted.len() + unknown).contains(&sum), "{sum}: {replies:?}");
        if cut_at >= steps.len() {
            prop_assert_eq!(sum, steps.iter().filter(|(kind, _)| *kind != 1).count(), "{:?}", replies);
        }
    }
}
