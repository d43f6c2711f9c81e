//! Load makes clients wait in order of arrival, and leaves no hole in a pipeline.

use proptest::prelude::*;
use ringraft_net::wire::{AdminRequest, HealthReport, Outcome};

use super::{Model, clients_of_leader, counted, key, line};
use crate::cluster::{Cluster, GROUPS, group_of, put};

#[test]
fn a_full_queue_delays_a_pipeline() {
    let (mut cluster, [mut client]) = clients_of_leader(|settings| settings.live.proposals_max = 8);
    client.offer(&mut cluster, &vec![format!("INCR {}", key(0, 0)); 100]);
    assert_eq!(client.await_lines(&mut cluster, 100), counted(100));
}

#[test]
fn clients_of_costly_commands_are_served_in_order_of_arrival() {
    let (mut cluster, mut clients) = clients_of_leader::<12>(|_| {});
    let key = key(0, 0);
    clients[0].answer(&mut cluster, &["SETRANGE", &key, "999999", "v"]);
    for client in clients.iter_mut().rev() {
        client.offer(&mut cluster, &vec![format!("APPEND {key} v"); 5]);
    }
    for (later, client) in clients.iter_mut().enumerate() {
        assert_eq!(client.await_lines(&mut cluster, 5)[4], format!(":{}", 1_000_060 - 5 * later));
    }
}

#[test]
fn a_newcomer_passes_nobody_whenever_it_arrives() {
    for turns in 0..12 {
        let (mut cluster, [mut first, mut second]) = clients_of_leader(|settings| settings.live.proposals_max = 2);
        let increments = vec![format!("INCR {}", key(0, 0)); 20];
        first.offer(&mut cluster, &increments);
        (0..turns).for_each(|turn| _ = cluster.turn(turn % 3));
        second.offer(&mut cluster, &increments[..1]);
        assert_eq!(second.await_reply(&mut cluster), ":21");
    }
}

#[test]
fn a_native_client_gets_its_turn_between_redis_clients() {
    let (mut cluster, [mut first, mut last]) = clients_of_leader(|settings| settings.live.proposals_max = 2);
    let key = key(0, 0);
    first.offer(&mut cluster, &vec![format!("INCR {key}"); 10]);
    let native = cluster.send(first.node, &put(&key, "100"));
    assert_eq!(last.answer(&mut cluster, &["INCR", &key]), ":101");
    assert_eq!(first.await_lines(&mut cluster, 10), counted(10));
    cluster.listen();
    assert!(matches!(cluster.answers.replies[&native].outcome, Outcome::Done(_)));
}

#[test]
fn a_busy_group_holds_up_no_other_and_forgets_a_client_that_has_gone() {
    let (mut cluster, [mut gone, mut other]) = clients_of_leader(|settings| settings.live.proposals_max = 2);
    cluster.nodes.iter_mut().for_each(|node| node.flushing = false);
    gone.offer(&mut cluster, &vec![format!("INCR {}", key(0, 0)); 10]);
    assert_eq!(other.ask(&mut cluster, &format!("EXISTS {}", key(1, 0))), ":0\r\n");
    cluster.nodes[gone.node as usize - 1].shard.clients().close(gone.id);
    cluster.nodes.iter_mut().for_each(|node| node.flushing = true);
    assert_eq!(other.answer(&mut cluster, &["INCR", &key(0, 0)]), ":3");
}

#[test]
fn a_rate_limit_slows_a_pipeline_and_refuses_a_single_command() {
    let document = br#"{"format":1,"epoch":1,"enforced":true,"roles":{},"users":{
        "slow":{"roles":["admin"],"certificates":["slow.example"],"limits":{"operations":10}}}}"#;
    for line in ["INCR k", "EVAL return(redis.call('INCR',KEYS[1])) 1 k"] {
        let (mut cluster, mut clients) = clients_of_leader::<2>(|_| {});
        for client in &mut clients {
            client.become_user(&mut cluster, document, "slow");
        }
        clients[0].offer(&mut cluster, &vec![line.to_owned(); 20]);
        assert_eq!(clients[0].await_lines(&mut cluster, 20), counted(20));
        assert!(clients[1].answer(&mut cluster, &["INCR", "k"]).starts_with("-TRYAGAIN"));
    }
}

#[test]
fn a_script_gets_its_turn_beside_a_pipeline_of_its_limited_user() {
    let document = br#"{"format":1,"epoch":1,"enforced":true,"roles":{},"users":{
        "slow":{"roles":["admin"],"certificates":["slow.example"],"limits":{"operations":10}}}}"#;
    let (mut cluster, mut clients) = clients_of_leader::<2>(|_| {});
    for client in &mut clients {
        client.become_user(&mut cluster, document, "slow");
    }
    clients[0].offer(&mut cluster, &vec![String::from("INCR k"); 60]);
    clients[1].offer(&mut cluster, &vec![String::from("EVAL return(redis.call('INCR',KEYS[1])) 1 k"); 2]);
    let count: usize = clients[1].await_lines(&mut cluster, 2)[1][1..].parse().expect("a number");
    assert!(count < 30, "{count}");
}

#[test]
fn a_full_node_takes_a_script_that_adds_no_bytes() {
    let (mut cluster, [mut client]) = clients_of_leader(|_| {});
    client.answer(&mut cluster, &["HSET", "k", "count", "1", "long", &"v".repeat(5_000)]);
    let mut frame = Vec::new();
    HealthReport { free_space_bytes: 1 << 30, memory_budget_bytes: 1 << 30, ..HealthReport::default() }
        .append_frame(&mut frame);
    let follower = client.node % 3 + 1;
    cluster.nodes[follower as usize - 1].paused = true;
    cluster.deliver(follower, client.node, &frame);
    let script = "return redis.call('HINCRBY', KEYS[1], ARGV[1], 1)";
    assert_eq!(client.answer(&mut cluster, &["EVAL", script, "1", "k", "count"]), ":2");
    assert!(client.answer(&mut cluster, &["EVAL", script, "1", "k", "new"]).starts_with("-OOM"));
}

#[test]
fn reads_that_wait_for_a_slow_client_are_not_refused() {
    let (mut cluster, [mut client]) = clients_of_leader(|settings| settings.live.reply_bytes_max = 16 << 10);
    let value = "v".repeat(1_000);
    client.answer(&mut cluster, &["SET", "k", &value]);
    client.offer(&mut cluster, &vec![String::from("GET k"); 500]);
    assert!(client.await_lines(&mut cluster, 500).iter().all(|line| *line == value));
}

#[test]
fn replies_that_have_grown_during_the_wait_do_not_pile_up() {
    let (mut cluster, [mut writer, mut reader]) = clients_of_leader(|settings| settings.live.proposals_max = 64);
    let mut writes = vec![String::from("SET {k}other 1"); 64];
    writes.push(String::from("SETRANGE k 299999 v"));
    writer.offer(&mut cluster, &writes);
    reader.offer(&mut cluster, &writes[..1].iter().cloned().chain(vec![String::from("GET k"); 40]).collect::<Vec<_>>());
    assert!(reader.await_lines(&mut cluster, 41)[1..].iter().all(|line| line.len() == 300_000));
}

/// Lets a follower report to the leader how many bytes it takes in a tick.
fn report_credit(cluster: &mut Cluster, leader: u64, credit_bytes: u64) {
    let health =
        HealthReport { free_memory_bytes: 1 << 30, free_space_bytes: 1 << 30, credit_bytes, ..HealthReport::default() };
    let mut frame = Vec::new();
    health.append_frame(&mut frame);
    let follower = leader % 3 + 1;
    cluster.nodes[follower as usize - 1].paused = true;
    cluster.deliver(follower, leader, &frame);
}

#[test]
fn a_pipeline_waits_for_space_and_fails_as_a_whole_if_none_comes() {
    for (ticks, expected) in [(20, ":"), (80, "-TRYAGAIN")] {
        let (mut cluster, [mut client]) = clients_of_leader(|_| {});
        report_credit(&mut cluster, client.node, 0);
        // The end of the pipeline stays in the receive buffer.
        client.offer(&mut cluster, &vec![String::from("INCR k"); 1_100]);
        for _ in 0..ticks {
            report_credit(&mut cluster, client.node, 0);
            cluster.tick(1);
        }
        report_credit(&mut cluster, client.node, 1 << 30);
        assert!(client.await_lines(&mut cluster, 1_100).iter().all(|line| line.starts_with(expected)), "{ticks}");
        cluster.tick(3);
        assert_eq!(client.answer(&mut cluster, &["INCR", "other"]), ":1");
    }
}

#[test]
fn a_handover_that_fails_leaves_no_hole() {
    for line in ["INCR k", "EVAL return(redis.call('INCR',KEYS[1])) 1 k"] {
        let (mut cluster, [mut client]) = clients_of_leader(|settings| settings.live.proposals_max = 8);
        let to = client.node % 3 + 1;
        cluster.nodes[to as usize - 1].paused = true;
        client.offer(&mut cluster, &vec![line.to_owned(); 1_100]);
        cluster.administrate(client.node, &AdminRequest::Transfer { group: group_of("k"), to });
        client.tick(&mut cluster);
        assert!(client.replies.is_empty(), "the commands wait for the handover");
        let replies = client.await_lines(&mut cluster, 1_100);
        let done = replies.iter().filter(|reply| reply.starts_with(':')).count();
        assert_eq!(replies[..done], counted(done), "{line}");
        assert!(replies[done..].iter().all(|reply| reply.starts_with("-TRYAGAIN")), "{line}");
        cluster.tick(3);
        assert_eq!(client.answer(&mut cluster, &["INCR", "k"]), format!(":{}", done + 1), "{line}");
    }
}

#[test]
fn writes_wait_while_the_buffers_of_the_log_are_full() {
    let (mut cluster, mut clients) = clients_of_leader::<14>(|_| {});
    cluster.nodes.iter_mut().for_each(|node| node.flushing = false);
    let value = "v".repeat(60_000);
    for (number, client) in (0..).zip(&mut clients) {
        client.offer(&mut cluster, &vec![format!("SET {} {value}", key(number % GROUPS, 0)); 40]);
        client.tick(&mut cluster);
    }
    cluster.nodes.iter_mut().for_each(|node| node.flushing = true);
    for client in &mut clients {
        assert_eq!(client.await_lines(&mut cluster, 40), ["+OK"; 40]);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]
    #[test]
    fn pipelines_with_scripts_get_the_same_replies_under_load(
        commands in prop::collection::vec((0..14_usize, 0..GROUPS, 0..2_usize, 0..8_usize), 1..80),
        proposals_max in 1..12_usize,
    ) {
        let (mut cluster, [mut client, mut other]) = clients_of_leader(|settings| settings.live.proposals_max = proposals_max);
        let mut model = Model::default();
        let mut expected = String::new();
        let mut lines = Vec::new();
        for (value, (kind, group, number, turns)) in (0..).zip(commands) {
            let plain = line(if kind < 10 { kind } else { 5 }, group, number, value);
            expected += &model.answer(&plain);
            let script = "EVAL return(redis.call('GETSET',KEYS[1],ARGV[1])) 1";
            lines.push(if kind < 10 { plain } else { plain.replace("GETSET", script) });
            if turns > 4 {
                client.offer(&mut cluster, &std::mem::take(&mut lines));
                other.offer(&mut cluster, &[format!("INCR {}", key(group, 9)), format!("GET {}", key(1 - group, 9))]);
                (0..turns).for_each(|turn| _ = cluster.turn(turn % 3));
            }
        }
        lines.push(String::from("PING"));
        expected += "+PONG\r\n";
        client.offer(&mut cluster, &lines);
        let expected: Vec<&str> = expected.lines().filter(|line| !line.starts_with('$')).collect();
        prop_assert_eq!(client.await_lines(&mut cluster, expected.len()), expected);
    }
}
