//! Under [`CommandRules::Whole`]: limits refuse whole requests, and collections change in place without anybody noticing.

use ringraft_net::redis::collection::Parts;
use ringraft_net::slots;
use ringraft_net::wire::{self, Operation, OperationResult, Request, items};
use ringraft_raft::GroupId;

use super::random_commands::{Draw, KEYS, apply, command, hashes_of_logs};
use crate::limits::Limits;
use crate::state_machine::{CommandRules, Forecast, RULES_KEY, StateLoader, StateMachine, changes};

fn begin_rules() -> Operation {
    Operation::Put { key: RULES_KEY.to_vec(), value: 1_u64.to_le_bytes().to_vec() }
}

/// A state whose entries of term 1 have the new rules.
fn machine(limits: Limits) -> StateMachine {
    let mut machine = StateMachine::new(GroupId(0), limits);
    machine.keep_recent(64 << 10);
    apply(&mut machine, 1, &[vec![Operation::Clock { unix_ms: 1 }], vec![begin_rules()]]);
    machine
}

fn small_limits() -> Limits {
    Limits { value_bytes_max: 5_000, ..Limits::default() }
}

fn texts(results: &[OperationResult]) -> Vec<String> {
    let text = |result: &OperationResult| match result {
        OperationResult::Reply(reply) => Some(String::from_utf8_lossy(reply).trim_end().to_owned()),
        _ => None,
    };
    results.iter().filter_map(text).collect()
}

/// Applies the lines as one request.
fn run(machine: &mut StateMachine, lines: &[&str]) -> Vec<String> {
    texts(&apply(machine, 1, &[lines.iter().copied().map(command).collect()])[0])
}

/// A state with 1,000 members of 1,000 bytes in `{k}list`, and as many bytes in `{k}text`.
fn with_large_values() -> StateMachine {
    let mut machine = machine(Limits::default());
    let members = vec!["x".repeat(1_000); 1_000].join(" ");
    run(&mut machine, &[&format!("RPUSH {{k}}list {members}"), "SETRANGE {k}text 1000000 x"]);
    machine
}

#[test]
fn the_replies_and_states_of_seeded_logs_are_golden() {
    // Replicas of different releases must agree on these: a change needs a new peer protocol.
    assert_eq!(
        hashes_of_logs(&begin_rules()),
        [16_383_151_523_877_570_221, 10_535_496_195_519_426_453, 2_383_357_885_204_607_284]
    );
}

#[test]
fn a_request_has_its_whole_effect_or_none_also_while_a_snapshot_runs() {
    let mut draw = Draw { state: 2, members: 300 };
    let mut whole = machine(small_limits());
    let mut reference = machine(small_limits());
    let mut refused = 0;
    for _ in 0..200 {
        let mut loader = StateLoader::new(GroupId(0), small_limits(), whole.begin_snapshot().unwrap());
        for _ in 0..20 {
            let mut request = [draw.request(30)];
            if request[0].len() > 1 && draw.below(3) == 0 {
                request[0].push(command(&format!("RPUSH {{k}}l0 {}", "x".repeat(4_500))));
            }
            let results = apply(&mut whole, 1, &request);
            if texts(&results[0]).iter().any(|text| text.starts_with("-EXECABORT")) {
                refused += 1;
                apply(&mut reference, 2, &[]);
            } else {
                assert_eq!(apply(&mut reference, 2, &request), results);
                assert!(results[0].len() == 1 || !texts(&results[0]).concat().contains("not done"), "{request:?}");
            }
            assert_eq!(whole.digest(), reference.digest(), "{request:?}");
            whole.drop_indexes(draw.below(2));
        }
        let mut stream = Vec::new();
        while whole.snapshot_slice(&mut stream, 1 << 20) {}
        loader.push(&stream).unwrap();
        loader.finish().expect("the snapshot has the hash of its head");
    }
    assert!((200..1_500).contains(&refused), "{refused} were refused");
}

#[test]
fn every_limit_refuses_the_whole_request_and_errors_of_redis_do_not() {
    let mut machine = with_large_values();
    let long_member = format!("RPUSH {{k}}list {}", "y".repeat(50_000));
    let long_pattern = format!("SSCAN {{k}}set 0 MATCH {}", "?".repeat(300));
    let long_list = format!("RPUSH {{k}}one {}", "y".repeat(900_000));
    let equal_members = format!("RPUSH {{k}}equal {}", ["x"; 16_000].join(" "));
    let cases = [
        ([&[&equal_members[..]], &["LPOS {k}equal x RANK 99999"; 900][..]].concat(), "more than 24 MiB"),
        (vec![&long_member[..]], "at most 1048576 bytes"),
        (vec!["SETRANGE {k}text 1048576 x"], "maximum allowed size"),
        (vec!["GET {k}text"; 4], "do not fit in one reply"),
        (vec!["LRANGE {k}list 0 -1"; 4], "reply is too long"),
        ([&[&long_list[..]], &["RPOPLPUSH {k}one {k}one"; 5][..]].concat(), "reply is too long"),
        (vec!["COPY {k}text {k}copy REPLACE"; 26], "more than 24 MiB"),
        (vec!["SRANDMEMBER {k}set -20000"], "out of range"),
        (vec![&long_pattern[..]], "pattern has at most"),
        (vec!["INCRBYFLOAT {k}float 1e40"], "not a valid float"),
        (vec!["INCRBYFLOAT {k}float 50000000000000000000000000000"; 2], "28 digits"),
    ];
    let before = machine.digest().hash;
    for (lines, reason) in cases {
        let all = [&["INCR {k}n", "LPOP {k}list"], &lines[..], &["INCR {k}n", "ONCE {k}n name 0 1000"]].concat();
        let replies = run(&mut machine, &all);
        assert!(replies[0].contains(reason), "{reason}: {}", replies[0]);
        assert_eq!(replies.iter().filter(|reply| reply.starts_with("-EXECABORT")).count(), all.len() - 1);
        assert_eq!(machine.digest().hash, before, "{reason}");
    }
    assert_eq!(run(&mut machine, &["INCR {k}n", "INCR {k}list", "LSET {k}list 9999 x", "INCR {k}n"])[3], ":2");
    assert!(run(&mut machine, &[&long_member])[0].starts_with("-ERR not done"), "a single command has its own error");
}

#[test]
fn neither_a_transaction_nor_an_entry_runs_out_of_budget_on_a_full_collection() {
    let mut machine = with_large_values();
    let lines = ["LPUSH {k}list a", "RPOP {k}list", "EXPIRE {k}list 9", "LLEN {k}list"].repeat(256);
    machine.take_written_bytes();
    assert_eq!(run(&mut machine, &lines).last().unwrap(), ":1000");
    assert!(machine.take_written_bytes() < 8 << 20, "no command copies the list");
    let results = apply(&mut machine, 1, &vec![vec![command("RPUSH {k}list b")]; 500]);
    assert_eq!(texts(&results[499]), [":1500"]);
}

#[test]
fn the_rules_hold_for_one_term_and_outlast_only_its_flushes() {
    let mut machine = machine(Limits::default());
    let flush = [vec![Operation::Command { group: Some(0), text: b"*1\r\n$9\r\nFLUSHKEYS\r\n".to_vec() }]];
    apply(&mut machine, 1, &flush);
    assert_eq!([1, 2].map(|term| machine.command_rules_in(term)), [CommandRules::Whole, CommandRules::Protocol9]);
    apply(&mut machine, 2, &flush);
    assert_eq!(machine.get(RULES_KEY), None, "as on a node of protocol 9");
}

#[test]
fn news_and_history_have_the_value_after_each_request() {
    let mut draw = Draw { state: 3, members: 300 };
    let mut machine = machine(small_limits());
    machine.history().unwrap().recent.keep_news(true);
    let mut all_news = Vec::new();
    for _ in 0..600 {
        let mut states = Vec::new();
        for _ in 0..=draw.below(5) {
            apply(&mut machine, 1, &[draw.request(20)]);
            states.push((machine.last_applied(), KEYS.map(|key| machine.get(key.as_bytes()).map(<[u8]>::to_vec))));
        }
        let mut history = machine.history().unwrap();
        all_news.extend_from_slice(&history.take_news(|_| true).items);
        let all_items: Vec<_> = items::items(&all_news).map(Result::unwrap).collect();
        for (index, values) in states {
            let so_far = all_items.iter().filter(|item| items::index_of_version(item.version) <= index);
            let seen =
                KEYS.map(|key| so_far.clone().rfind(|item| item.key == key.as_bytes())?.value.map(<[u8]>::to_vec));
            assert_eq!(seen, values, "entry {index}");
        }

        history.trim();
        let prefix = ["", "{k}l", "{k}z1"][draw.below(3)].as_bytes();
        let first = history.recent.first_index(prefix);
        let kept = changes(&all_news).filter(|change| change.index >= first && change.key.starts_with(prefix));
        assert!(history.since(first, prefix) == kept.map(|change| change.bytes).collect::<Vec<_>>().concat());
        let with_last_lost = changes(&all_news).filter(|change| change.index + 1 >= first);
        let bytes: usize = with_last_lost.map(|change| change.bytes.len()).sum();
        assert!(bytes >= all_news.len().min(history.recent.generation_bytes()), "only {bytes} bytes are kept");
    }
}

#[test]
fn only_watched_collections_are_copied_and_only_up_to_a_bound() {
    let mut machine = with_large_values();
    machine.history().unwrap().recent.keep_news(true);
    for (pushes, is_watched, sent, overrun) in [(5, true, 5, 0), (100, false, 0, 0), (100, true, 0, 1)] {
        apply(&mut machine, 1, &vec![vec![command("RPUSH {k}list b")]; pushes]);
        assert!(machine.memory_bytes() < machine.data_bytes() + (64 << 10));
        let mut history = machine.history().unwrap();
        let news = history.take_news(|_| is_watched);
        assert_eq!((changes(&news.items).count(), news.overrun.len()), (sent, overrun));
    }
}

#[test]
fn indexes_count_as_memory_and_serve_many_collections_in_turns() {
    let mut machine = machine(Limits::default());
    let members: Vec<_> = (0..10_000).map(|number| number.to_string()).collect();
    run(&mut machine, &[&format!("SADD {{k}} {}", members.join(" "))]);
    let for_all =
        |line: &str| Vec::from_iter((0..100).map(|key| vec![command(&line.replace('#', &format!("{{k}}{key}")))]));
    apply(&mut machine, 1, &for_all("COPY {k} #"));
    let without_indexes = machine.memory_bytes();
    apply(&mut machine, 1, &for_all("SISMEMBER # 7"));
    assert!((6_000_000..7_000_000).contains(&(machine.memory_bytes() - without_indexes)));
    machine.take_written_bytes();
    apply(&mut machine, 1, &for_all("SISMEMBER # 8"));
    assert!(machine.take_written_bytes() < 30_000, "no index is built again");
    assert_eq!((machine.drop_indexes(usize::MAX), machine.memory_bytes()), (100, without_indexes));
}

#[test]
fn the_forecast_counts_what_open_writes_add_and_forgets_it_afterwards() {
    let machine = machine(Limits::default());
    let mut forecast = Forecast::default();
    let mut cost = |open: usize, operation: Operation| {
        let mut archive = Vec::new();
        Request { operations: vec![operation], ..Request::default() }.append_to(&mut archive);
        let request = wire::view_request(&archive).unwrap();
        forecast.begin_write(open);
        if !request.has_commands() {
            forecast.add_puts(&archive);
        }
        forecast.add_commands(request, &machine)
    };
    let long = "x".repeat(500_000);
    let put = Operation::Put { key: b"a".to_vec(), value: long.clone().into() };
    for first in
        [put, command("SETRANGE a 500000 x"), command(&format!("RPUSH a {long}")), command(&format!("SETNX a {long}"))]
    {
        cost(0, first);
        assert!(cost(1, command("RENAME a b")) >= 500_000);
        assert!(cost(2, command("COPY b c")) >= 500_000);
        assert!(cost(3, command("COPY other d")) < 5_000);
        assert!(cost(0, command("COPY b c")) < 5_000);
    }
}

/// Runs scripts in one dry run, and returns their replies and the request for their effect.
fn dry_run(machine: &StateMachine, scripts: &[Vec<Operation>]) -> (Vec<Vec<u8>>, Vec<Operation>) {
    let mut run = machine.dry_run(slots::slot(b"k"), 0);
    let mut replies = Vec::new();
    for script in scripts {
        let mut out = Vec::new();
        for operation in script {
            let Operation::Command { text, .. } = operation else { panic!("{operation:?}") };
            run.call(text, &mut out);
        }
        if run.reached_limit().is_some() {
            run.undo();
        }
        run.keep();
        replies.push(out);
    }
    (replies, run.finish().unwrap())
}

#[test]
fn what_scripts_log_leaves_the_keys_as_they_saw_them() {
    let reads = ["HGETALL #", "LRANGE # 0 -1", "SMEMBERS #", "ZRANGE # 0 -1 WITHSCORES", "GET #", "PTTL #"];
    let read_all: Vec<_> = KEYS.iter().flat_map(|key| reads.map(|line| command(&line.replace('#', key)))).collect();
    let mut draw = Draw { state: 4, members: 300 };
    let mut machine = machine(small_limits());
    let mut logged_pushes = 0;
    for _ in 0..1_000 {
        apply(&mut machine, 1, &[vec![draw.put(false)]]);
        let scripts = [draw.commands(8), draw.commands(8), draw.commands(8), read_all.clone()];
        let (replies, request) = dry_run(&machine, &scripts);
        let is_push = |operation: &&Operation| matches!(operation, Operation::Command { text, .. } if text.windows(4).any(|word| word == b"PUSH"));
        logged_pushes += request.iter().filter(is_push).count();
        let results = texts(&apply(&mut machine, 1, &[request])[0]);
        assert!(!results.iter().any(|text| text.starts_with('-')), "{results:?}");
        assert!(dry_run(&machine, &scripts[3..]).0[0] == replies[3], "{:?}", &scripts[..3]);
    }
    assert!(logged_pushes > 50, "only {logged_pushes} pushes were logged as commands");
}

#[test]
fn a_script_logs_its_commands_unless_a_time_may_pass_between_them() {
    let mut machine = with_large_values();
    let script = |lines: &[&str]| Vec::from_iter(lines.iter().copied().map(command));
    apply(&mut machine, 2, &[]); // an election changes nothing
    let hit = ["LPUSH {k}list a", "LTRIM {k}list 0 999", "PEXPIRE {k}list 900 NX", "LLEN {k}list"];
    let (_, request) = dry_run(&machine, &[script(&hit)]);
    assert_eq!(request[1..], script(&[hit[0], hit[1], "PEXPIRE {k}list 900"]));

    let (_, request) = dry_run(&machine, &[script(&["PEXPIREAT {k}list 50"]), script(&["RPUSH {k}list a"])]);
    apply(&mut machine, 1, &[vec![Operation::Clock { unix_ms: 60 }], request]);
    assert_eq!(machine.get(b"{k}list").map(|value| Parts::of(value).count()), None, "no list without a TTL is left");
}

/// The value with which a later release begins its rules in term 2.
fn later_rules() -> Operation {
    Operation::Put { key: RULES_KEY.to_vec(), value: [&2_u64.to_le_bytes()[..], &[99, 0], b"0.9.1"].concat() }
}

#[test]
fn a_command_by_later_rules_is_refused_before_it_has_any_effect() {
    for is_in_the_same_entry in [true, false] {
        let mut machine = machine(Limits::default());
        let mut requests = vec![later_rules(), command("INCR {k}n")];
        if !is_in_the_same_entry {
            apply(&mut machine, 2, &[vec![requests.remove(0)]]);
        }

        let (mut payload, index) = (Vec::new(), machine.last_applied() + 1);
        for operation in requests {
            let mut archive = Vec::new();
            Request { operations: vec![operation], ..Request::default() }.append_to(&mut archive);
            crate::payload::push_request(&mut payload, &archive);
        }
        let error = machine.apply_entry(index, 2, &payload, |_, _| {}).unwrap_err();
        assert_eq!((machine.get(b"{k}n"), machine.last_applied()), (None, index - 1));
        let said = machine.explain(error);
        assert!(said.contains("start it with ringraft 0.9.1 (peer protocol 99)"), "{said}");
    }
}

#[test]
fn later_rules_refuse_neither_puts_nor_the_commands_of_another_term() {
    let mut machine = machine(Limits::default());
    apply(&mut machine, 2, &[vec![later_rules()], vec![Operation::Put { key: b"a".to_vec(), value: b"1".to_vec() }]]);
    assert_eq!(texts(&apply(&mut machine, 3, &[vec![command("INCR a")]])[0]), [":2"]);
}
