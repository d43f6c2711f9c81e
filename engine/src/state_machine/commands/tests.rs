//! What each command does, line by line.

use ringraft_net::redis::Value;
use ringraft_net::wire::{Operation, OperationResult, Outcome, Request};
use ringraft_raft::GroupId;

use super::super::StateMachine;
use super::*;
use crate::limits::Limits;
use crate::payload::push_request;

/// When the tests begin, in milliseconds since 1970.
const START_MS: u64 = 1_000_000;

pub(super) struct Group {
    machine: StateMachine,
    now_ms: u64,
}

impl Group {
    pub(super) fn new() -> Self {
        let limits = Limits { value_bytes_max: 100, answer_bytes_max: 200, ..Limits::default() };
        let mut group = Self { machine: StateMachine::new(GroupId(0), limits), now_ms: START_MS };
        group.machine.keep_recent(1 << 10);
        group.pass(0);
        group
    }

    /// A group whose commands follow the rules of protocol 12.
    pub(super) fn of_protocol_12() -> Self {
        let mut group = Self::new();
        group.put(super::super::RULES_KEY, CommandRules::Protocol12.stored_for(1));
        group
    }

    pub(super) fn apply(&mut self, operations: Vec<Operation>) -> Outcome {
        let (mut archive, mut payload, mut answered) = (Vec::new(), Vec::new(), None);
        Request { operations, ..Request::default() }.append_to(&mut archive);
        push_request(&mut payload, &archive);
        let index = self.machine.last_applied() + 1;
        let reply = |_, outcome: super::super::Applied<'_>| {
            answered = Some(match outcome {
                ringraft_net::wire::OutcomeRef::Done(results) => {
                    Outcome::Done(results.iter().map(|result| OperationResult::from(*result)).collect())
                }
                ringraft_net::wire::OutcomeRef::BadRequest { message } => {
                    Outcome::BadRequest { message: message.into() }
                }
                other => panic!("{other:?}"),
            });
        };
        self.machine.apply_entry(index, 1, &payload, reply).unwrap();
        assert_eq!(self.machine.digest(), self.machine.recompute_digest());
        answered.expect("an answer")
    }

    pub(super) fn put(&mut self, key: &[u8], value: Vec<u8>) {
        self.apply(vec![Operation::Put { key: key.to_vec(), value }]);
    }

    /// Advances the time of the log.
    pub(super) fn pass(&mut self, milliseconds: u64) {
        self.now_ms += milliseconds;
        self.apply(vec![Operation::Clock { unix_ms: self.now_ms }]);
    }

    pub(super) fn run(&mut self, line: &str) -> Value {
        let text = text(line);
        let about_group =
            commands::find_logged(line.split(' ').next().unwrap().as_bytes()).is_some_and(Command::is_about_group);
        let Outcome::Done(results) = self.apply(vec![Operation::Command { group: about_group.then_some(0), text }])
        else {
            panic!("{line}")
        };
        let [OperationResult::Reply(reply)] = &results[..] else { panic!("{line}: {results:?}") };
        Value::parse(reply).unwrap_or_else(|| panic!("{line}: {reply:?}"))
    }

    /// Runs lines of the form `command -> reply`.
    pub(super) fn script(&mut self, script: &str) {
        for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
            let (command, expected) = line.split_once(" -> ").expect("a command and its reply");
            match command.strip_prefix("wait ") {
                Some(milliseconds) => self.pass(milliseconds.parse().unwrap()),
                None => assert_eq!(shown(&self.run(command)), expected, "{command}"),
            }
        }
    }
}

fn text(line: &str) -> Vec<u8> {
    reply::command(&line.split(' ').map(|word| if word == "''" { b"" } else { word.as_bytes() }).collect::<Vec<_>>())
}

pub(super) fn shown(value: &Value) -> String {
    match value {
        Value::Null => String::from("nothing"),
        Value::Integer(number) => number.to_string(),
        Value::Text(text) | Value::Error(text) => text.clone(),
        Value::Bytes(bytes) => format!("\"{}\"", bytes.escape_ascii()),
        Value::List(list) => format!("[{}]", list.iter().map(shown).collect::<Vec<_>>().join(", ")),
    }
}

#[test]
fn strings() {
    Group::new().script(
        r#"
        GET a -> nothing
        SET a 1 XX -> nothing
        SET a 1 NX -> OK
        SET a 2 NX -> nothing
        SET a 2 NX GET -> "1"
        SET a 2 IFEQ 1 -> OK
        SET a 3 IFEQ 1 -> nothing
        SET a 3 IFEQ 2 GET -> "2"
        SET a 3 NX XX -> ERR syntax error
        SET a 3 IFEQ -> ERR syntax error
        SET a 3 SOON -> ERR syntax error
        GETSET a 4 -> "3"
        GETDEL a -> "4"
        GETDEL a -> nothing
        APPEND a abc -> 3
        APPEND a def -> 6
        STRLEN a -> 6
        GETRANGE a 1 -2 -> "bcde"
        GETRANGE a -3 -1 -> "def"
        GETRANGE a 4 2 -> ""
        GETRANGE a 0 100 -> "abcdef"
        GETRANGE b 0 1 -> ""
        SETRANGE a 8 xy -> 10
        GET a -> "abcdef\x00\x00xy"
        SETRANGE a 0 '' -> 10
        SETRANGE b 5 '' -> 0
        SETRANGE a -1 x -> ERR offset is out of range
        SETRANGE a 99 xy -> ERR string exceeds maximum allowed size (proto-max-bulk-len)
        EXISTS a b a -> 2
        TYPE a -> string
        TYPE b -> none
        MSET a 1 b 2 -> OK
        MSET a 1 b -> ERR wrong number of arguments for 'mset' command
        MGET a b c -> ["1", "2", nothing]
        MSETNX c 1 a 2 -> 0
        MSETNX c 1 d 2 c 3 -> 1
        MGET a c d -> ["1", "3", "2"]
        DELIFEQ a 2 -> 0
        DELIFEQ a 1 -> 1
        DELEX b IFNE 2 -> 0
        DELEX b IFEQ 2 -> 1
        DELEX c -> 1
        DELEX c IFEQ -> ERR syntax error
        DEL c d e -> 1
        "#,
    );
}

#[test]
fn numbers() {
    Group::new().script(
        r#"
        INCR n -> 1
        INCRBY n 41 -> 42
        DECR n -> 41
        DECRBY n -9 -> 50
        SET n 9223372036854775807 -> OK
        INCR n -> ERR increment or decrement would overflow
        DECRBY n -9223372036854775808 -> ERR decrement would overflow
        SET n +5 -> OK
        INCR n -> ERR value is not an integer or out of range
        SET n 05 -> OK
        INCR n -> ERR value is not an integer or out of range
        INCRBY m x -> ERR value is not an integer or out of range
        INCRBYFLOAT f 0.1 -> "0.1"
        INCRBYFLOAT f 0.2 -> "0.3"
        INCRBYFLOAT f -0.3 -> "0"
        INCRBYFLOAT f 5.0e3 -> "5000"
        INCRBYFLOAT f x -> ERR value is not a valid float
        EXISTS m -> 0
        "#,
    );
}

#[test]
fn keys_expire_when_the_log_says_so() {
    Group::new().script(
        r#"
        SET a 1 PX 1000 -> OK
        PTTL a -> 1000
        TTL a -> 1
        PEXPIRETIME a -> 1001000
        EXPIRETIME a -> 1001
        wait 999 -> -
        GET a -> "1"
        INCR a -> 2
        PTTL a -> 1
        wait 1 -> -
        GET a -> nothing
        PTTL a -> -2
        SET a 2 NX EX 10 -> OK
        SET a 3 KEEPTTL -> OK
        TTL a -> 10
        SET a 3 -> OK
        TTL a -> -1
        SETEX a 5 4 -> OK
        PSETEX b 5 4 -> OK
        PTTL b -> 5
        GETEX a PERSIST -> "4"
        TTL a -> -1
        GETEX a EX 3 -> "4"
        TTL a -> 3
        GETEX a -> "4"
        GETEX a KEEPTTL -> ERR syntax error
        PERSIST a -> 1
        PERSIST a -> 0
        EXPIRE a 10 XX -> 0
        EXPIRE a 10 GT -> 0
        EXPIRE a 10 LT -> 1
        EXPIRE a 20 NX -> 0
        EXPIRE a 5 GT -> 0
        EXPIRE a 20 GT -> 1
        EXPIRE a 5 NX GT -> ERR NX and XX, GT or LT options at the same time are not compatible
        EXPIRE a 5 GT LT -> ERR GT and LT options at the same time are not compatible
        EXPIRE a 5 SOON -> ERR Unsupported option SOON
        RENAME a c -> OK
        TTL c -> 20
        COPY c d -> 1
        TTL d -> 20
        APPEND d 5 -> 2
        TTL d -> 20
        EXPIRE d -1 -> 1
        EXISTS d -> 0
        SET d 1 PXAT 5 -> OK
        EXISTS d -> 0
        EXPIREAT c 1 -> 1
        EXISTS c -> 0
        EXPIRE c 1 -> 0
        SET a 1 EX 0 -> ERR invalid expire time in 'set' command
        SET a 1 EX x -> ERR value is not an integer or out of range
        SET a 1 EX 9223372036854775807 -> ERR invalid expire time in 'set' command
        SET a 1 EX 1 PX 1 -> ERR syntax error
        SETEX a -1 1 -> ERR invalid expire time in 'setex' command
        PEXPIREAT b 9223372036854775807 -> 1
        "#,
    );
}

#[test]
fn keys_are_renamed_copied_and_listed() {
    Group::new().script(
        r#"
        RENAME a b -> ERR no such key
        SET a 1 -> OK
        RENAME a a -> OK
        RENAME a b -> OK
        SET a 2 -> OK
        RENAMENX a b -> 0
        RENAMENX a c -> 1
        COPY b c -> 0
        COPY b c REPLACE -> 1
        COPY b b -> ERR source and destination objects are the same
        COPY b c DB 1 -> ERR there is only database 0
        COPY x y -> 0
        GET c -> "1"
        DBSIZE -> 2
        DEL c -> 1
        KEYS * -> ["b"]
        KEYS a* -> []
        RANDOMKEY 4711 -> "b"
        SCAN 0 -> ["0", ["b"]]
        SCAN 0 MATCH a* COUNT 100 -> ["0", []]
        SCAN 0 TYPE hash -> ["0", []]
        SCAN 0 COUNT 0 -> ERR syntax error
        SCAN x -> ERR invalid cursor
        FLUSHALL LATER -> ERR syntax error
        FLUSHALL ASYNC -> OK
        RANDOMKEY -> nothing
        DBSIZE -> 0
        "#,
    );
}

#[test]
fn a_scan_finds_every_key() {
    let mut group = Group::new();
    (0..500).for_each(|number| _ = group.run(&format!("SET key:{number} x")));
    let (mut cursor, mut found) = (String::from("0"), std::collections::BTreeSet::new());
    loop {
        let Value::List(parts) = group.run(&format!("SCAN {cursor} COUNT 7")) else { panic!() };
        let [Value::Bytes(next), Value::List(keys)] = &parts[..] else { panic!("{parts:?}") };
        found.extend(keys.iter().map(shown));
        cursor = String::from_utf8(next.clone()).unwrap();
        if cursor == "0" {
            break;
        }
    }
    assert_eq!(found.len(), 500);
}

#[test]
fn versions_are_checked_before_the_first_command() {
    let mut group = Group::new();
    group.run("SET a 1");
    let Value::List(versions) = group.run("WATCH a b") else { panic!() };
    let [Value::Integer(version), Value::Integer(0)] = versions[..] else { panic!("{versions:?}") };
    let check = |key: &str, version: i64| Operation::Check { key: key.into(), version: version.cast_unsigned() };
    let command = |line: &str| Operation::Command { group: None, text: text(line) };
    let all = |first| vec![first, check("b", 0), command("INCR a"), command("INCRBY a x"), command("GET a")];
    let Outcome::Done(results) = group.apply(all(check("a", version))) else { panic!() };
    let replies = results[2..].iter().map(|result| match result {
        OperationResult::Reply(reply) => shown(&Value::parse(reply).unwrap()),
        other => panic!("{other:?}"),
    });
    let replies: Vec<String> = replies.collect();
    assert_eq!(replies, ["2", "ERR value is not an integer or out of range", "\"2\""], "the others are done");
    let Outcome::Done(results) = group.apply(all(check("a", version))) else { panic!() };
    assert!(matches!(results[0], OperationResult::ComparedVersion { swapped: false, .. }));
    assert!(results[1..].iter().all(|result| *result == OperationResult::NotApplied));
    assert_eq!(shown(&group.run("GET a")), "\"2\"");
    for mixed in [vec![command("GET a"), check("a", 1)], vec![Operation::Get { key: b"a".to_vec() }, command("GET a")]]
    {
        assert!(matches!(group.apply(mixed), Outcome::BadRequest { .. }));
    }
}

#[test]
fn a_reply_is_bounded_and_what_does_not_fit_says_so() {
    let mut group = Group::new();
    let value = "x".repeat(90);
    for key in ["a", "b", "c"] {
        group.run(&format!("SET {key} {value}"));
    }
    assert!(matches!(group.run("MGET a b"), Value::List(_)));
    assert!(matches!(group.run("MGET a b c"), Value::Error(_)));
    assert!(matches!(group.run(&format!("WATCH {}", vec!["a"; 50].join(" "))), Value::Error(_)));
    let unknown = "\u{fffd}".repeat(33);
    assert!(matches!(group.run(&format!("EXPIRE a 1 {unknown}")), Value::Error(text) if text.len() < 150));
    let command = |line: &str| Operation::Command { group: None, text: text(line) };
    let all = vec![command("GETRANGE a 0 -1"), command("MGET b c"), command("SET d 1")];
    let Outcome::Done(results) = group.apply(all) else { panic!() };
    let is_error = |result: &OperationResult| matches!(result, OperationResult::Reply(reply) if reply[0] == b'-');
    assert_eq!(results.iter().map(is_error).collect::<Vec<_>>(), [false, true, false]);
}

#[test]
fn who_watches_learns_of_keys_that_expire() {
    let mut group = Group::new();
    let from = group.machine.last_applied() + 1;
    group.run("SET a 1 PX 10");
    group.run("SET b 1 PX 20");
    group.pass(10);
    let out = group.machine.history().unwrap().since(from, b"");
    let items = ringraft_net::wire::items::all_items(&out).unwrap();
    let changes: Vec<_> = items.iter().map(|item| (item.key, item.value)).collect();
    assert_eq!(changes, [(&b"a"[..], Some(&b"1"[..])), (b"b", Some(b"1")), (b"a", None)]);
}

#[test]
fn who_watches_learns_of_a_due_key_that_somebody_deletes() {
    let mut group = Group::new();
    for number in 0..1_100 {
        group.run(&format!("SET {number} x PX 10"));
    }
    let from = group.machine.last_applied() + 1;
    group.pass(10);
    assert_eq!(group.run("DBSIZE"), Value::Integer(76), "an entry removes so many");
    let left: Vec<_> = (0..1_100).filter(|number| group.run(&format!("DEL {number}")) != Value::Integer(0)).collect();
    assert!(left.is_empty(), "nobody sees them any more");
    group.pass(1);
    assert_eq!(group.run("DBSIZE"), Value::Integer(0));
    assert!(group.machine.last_applied() > from);
}

#[test]
fn a_snapshot_keeps_times() {
    let mut group = Group::new();
    group.run("SET a 1 PX 10");
    group.run("SET b 1");
    let (head, mut stream) = (group.machine.begin_snapshot().unwrap(), Vec::new());
    while group.machine.snapshot_slice(&mut stream, 10) {}
    let limits = Limits { value_bytes_max: 100, answer_bytes_max: 200, ..Limits::default() };
    let mut loader = super::super::StateLoader::new(GroupId(0), limits, head);
    loader.push(&stream).unwrap();
    group.machine = loader.finish().unwrap();
    group.script("PTTL a -> 10\nPTTL b -> -1\nwait 10 -> -\nEXISTS a b -> 1");
}

#[test]
fn keys_are_set_all_or_none_whatever_was_written_before() {
    let mut group = Group::new();
    assert_eq!(shown(&group.run(&format!("SET a {}", "v".repeat(95)))), "OK");
    let command = |line: &str| Operation::Command { group: None, text: text(line) };
    let lines = ["COPY a b", "COPY a c", "MSETNX d 1 e 123456789012 f 1", "MSET d 1 e 123456789012 f 1"];
    let Outcome::Done(results) = group.apply(lines.map(command).to_vec()) else { panic!("it is done") };
    let [_, _, OperationResult::Reply(new), OperationResult::Reply(any)] = &results[..] else { panic!("{results:?}") };
    assert!(new.starts_with(b"-ERR not done") && any.starts_with(b"-ERR not done"), "{results:?}");
    group.script("EXISTS a b c d e f -> 3");
}

/// A group with a value of 1 MiB under `{t}a`.
fn with_long_value() -> StateMachine {
    let mut machine = StateMachine::new(GroupId(0), Limits::default());
    apply_all(&mut machine, &["SET {t}a v", "SETRANGE {t}a 1048575 v"]);
    machine
}

/// Applies one entry with a request for each line. Returns how many were executed.
fn apply_all(machine: &mut StateMachine, lines: &[&str]) -> usize {
    let (mut payload, mut done) = (Vec::new(), 0);
    for line in lines {
        let operations = vec![match line.strip_prefix("time ") {
            Some(time) => Operation::Clock { unix_ms: time.parse().unwrap() },
            None => Operation::Command { group: None, text: text(line) },
        }];
        let mut archive = Vec::new();
        Request { operations, ..Request::default() }.append_to(&mut archive);
        push_request(&mut payload, &archive);
    }
    let reply = |_, outcome: super::super::Applied<'_>| {
        done += usize::from(matches!(outcome, ringraft_net::wire::OutcomeRef::Done(_)));
    };
    machine.apply_entry(machine.last_applied() + 1, 1, &payload, reply).unwrap();
    done
}

#[test]
fn the_commands_of_an_entry_write_a_bounded_number_of_bytes() {
    let mut machine = with_long_value();
    let all = ["COPY {t}a {t}b REPLACE"; 40];
    assert_eq!(apply_all(&mut machine, &all), 9, "those that begin within 8 MiB");
    assert_eq!(apply_all(&mut machine, &all[..5]), 5, "the next entry may write again");
}

#[test]
fn due_keys_are_removed_by_a_bounded_number_of_bytes() {
    let mut machine = with_long_value();
    let copies = (0..8).map(|number| format!("COPY {{t}}a {{t}}{number}")).collect::<Vec<_>>();
    apply_all(&mut machine, &["time 1000"]);
    apply_all(&mut machine, &copies.iter().map(String::as_str).collect::<Vec<_>>());
    for number in 0..8 {
        apply_all(&mut machine, &[&format!("PEXPIRE {{t}}{number} 10")]);
    }
    let mut left = Vec::new();
    for time in ["time 2000", "time 2001"] {
        apply_all(&mut machine, &[time]);
        left.push(machine.expiring_count());
    }
    assert_eq!(left, [4, 0]);
}

#[test]
fn a_string_becomes_a_collection_only_in_old_logs() {
    for change in ["APPEND a h", "SETRANGE a 10 h"] {
        for (mut group, kind) in [(Group::new(), "hash"), (Group::of_protocol_12(), "string")] {
            group.put(b"a", b"\0ringraft/".to_vec());
            let is_refused = matches!(group.run(change), Value::Error(_));
            assert_eq!((shown(&group.run("TYPE a")).as_str(), is_refused), (kind, kind == "string"), "{change}");
        }
    }
}

#[test]
fn the_value_that_begins_the_rules_of_protocol_12_is_golden() {
    assert_eq!(CommandRules::Protocol12.stored_for(7), [7, 0, 0, 0, 0, 0, 0, 0, 12, 0, b'0', b'.', b'2', b'.', b'0']);
}
