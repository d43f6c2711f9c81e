//! Arbitrary committed bytes are applied or refused, and the incremental bookkeeping matches a full recomputation.
#![no_main]

use libfuzzer_sys::arbitrary::{Result, Unstructured};
use libfuzzer_sys::fuzz_target;
use ringraft_engine::limits::Limits;
use ringraft_engine::payload;
use ringraft_engine::state_machine::StateMachine;
use ringraft_net::redis::commands::COMMANDS;
use ringraft_net::wire::{Consistency, Operation, Request, view_request};
use ringraft_raft::GroupId;

const ENTRIES_MAX: u64 = 40;

fn operation(input: &mut Unstructured<'_>) -> Result<Operation> {
    let key = vec![b'k', input.int_in_range(0..=3)?];
    let value = vec![input.arbitrary()?; input.int_in_range(0..=40)?];
    Ok(match input.int_in_range(0..=6)? {
        0 => Operation::Get { key },
        1 => Operation::Delete { key },
        2 => Operation::CompareAndSet { key, expected: input.arbitrary()?, value },
        4 => {
            Operation::CompareVersion { key, version: input.int_in_range(0..=3_u64)? << 16, value: input.arbitrary()? }
        }
        5 => Operation::Range {
            group: 0,
            start: input.arbitrary()?,
            end: input.arbitrary()?,
            limit: input.arbitrary()?,
            keys_only: input.arbitrary()?,
        },
        3 if input.ratio(1, 3)? => Operation::OpenSession { group: input.int_in_range(0..=1)? },
        _ => Operation::Put { key, value },
    })
}

/// Arguments that are meaningful to commands.
const WORDS: [&[u8]; 24] = [
    b"k0",
    b"k1",
    b"k2",
    b"{k0}x",
    b"0",
    b"1",
    b"-1",
    b"2",
    b"9223372036854775807",
    b"0.5",
    b"-inf",
    b"(1",
    b"[a",
    b"a",
    b"",
    b"NX",
    b"PX",
    b"GET",
    b"COUNT",
    b"WITHSCORES",
    b"LEFT",
    b"BYSCORE",
    b"MATCH",
    b"*",
];

fn command(input: &mut Unstructured<'_>) -> Result<Operation> {
    let command = input.choose(COMMANDS)?;
    let least = command.arity.unsigned_abs() as usize;
    let count = if command.arity < 0 { least + input.int_in_range(0..=6)? } else { least };
    let mut words = vec![command.name.to_uppercase().into_bytes()];
    while words.len() < count {
        words.push(if input.ratio(1, 10)? { input.arbitrary()? } else { input.choose(&WORDS)?.to_vec() });
    }
    let Operation::Command { text, .. } = Operation::command(&words.iter().map(Vec::as_slice).collect::<Vec<_>>())
    else {
        unreachable!("it is a command");
    };
    Ok(Operation::Command { group: command.is_about_group().then_some(0), text })
}

/// Commands, optionally preceded by a check and followed by `ONCE`.
fn commands(input: &mut Unstructured<'_>) -> Result<Vec<Operation>> {
    let mut operations = Vec::new();
    if input.ratio(1, 4)? {
        operations.push(Operation::Check { key: b"k0".to_vec(), version: input.int_in_range(0..=3_u64)? << 16 });
    }
    for _ in 0..input.int_in_range(1..=3)? {
        operations.push(command(input)?);
    }
    if input.ratio(1, 4)? {
        operations.push(Operation::command(&[b"ONCE", b"k0", input.choose(&WORDS)?, b"7", b"5"]));
    }
    Ok(operations)
}

fn archive(input: &mut Unstructured<'_>) -> Result<Vec<u8>> {
    if input.ratio(1, 8)? {
        return Ok([input.arbitrary()?, vec![1]].concat());
    }
    let mut operations = Vec::new();
    if input.ratio(1, 10)? {
        operations.push(Operation::Clock { unix_ms: input.int_in_range(0..=100)? });
    } else if input.ratio(1, 2)? {
        operations = commands(input)?;
    } else {
        for _ in 0..input.int_in_range(0..=4)? {
            operations.push(operation(input)?);
        }
    }
    // A session's id is the log position of its opening (index << 16 | position) plus one.
    let client =
        if input.arbitrary()? { 0 } else { (input.int_in_range(0..=4_u64)? << 16) + input.int_in_range(0..=3_u64)? };
    let (sequence, acknowledged) = (input.int_in_range(0..=6)?, input.int_in_range(0..=6)?);
    let request = Request { client, sequence, acknowledged, consistency: Consistency::Linearizable, operations };
    let mut bytes = Vec::new();
    request.append_to(&mut bytes);
    if input.ratio(1, 16)? {
        let at = input.choose_index(bytes.len())?;
        bytes[at] = input.arbitrary()?;
    }
    Ok(bytes)
}

fn run(input: &mut Unstructured<'_>) -> Result<()> {
    let limits = Limits {
        sessions_max: 3,
        session_window_max: 4,
        sessions_bytes_max: 2_000,
        answer_bytes_max: 60,
        ..Limits::default()
    };
    let mut machine = StateMachine::new(GroupId(0), limits);
    for index in 1..=ENTRIES_MAX {
        if input.is_empty() {
            break;
        }
        let (mut bytes, now_ms) = (Vec::new(), machine.now_ms());
        for _ in 0..input.int_in_range(0..=3)? {
            let archive = archive(input)?;
            if let Ok(request) = view_request(&archive) {
                while machine.wants_order(request) {
                    machine.build_order();
                }
                machine.read(request, now_ms, |_| {});
            }
            payload::push_request(&mut bytes, &archive);
        }
        if input.ratio(1, 20)? {
            bytes = input.arbitrary()?;
        }
        let applied = machine.apply_entry(index, 1, &bytes, |at, _| assert!(at.index <= index));
        assert_eq!(machine.digest(), machine.recompute_digest());
        if applied.is_err() {
            assert_eq!(machine.last_applied(), index - 1);
            break;
        }
    }
    Ok(())
}

fuzz_target!(|data: &[u8]| {
    let _ = payload::requests(data).count();
    let _ = run(&mut Unstructured::new(data));
});
