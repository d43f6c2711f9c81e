//! What it costs to parse a Redis command: to find its words, its entry in the table of commands, and the slots of its keys.

#![allow(clippy::unwrap_used, missing_docs, reason = "a benchmark may panic and has no callers")]

use std::hint::black_box;

use criterion::{Criterion, Throughput, criterion_group};
use ringraft_net::redis::{Arguments, Read, commands, reply};
use ringraft_net::slots;

/// The allocator of a node.
#[global_allocator]
static ALLOCATOR: ringraft_heap::Allocator = ringraft_heap::Allocator;

const KEY: &[u8] = b"key-0123456789ab";
const VALUE: &[u8] = &[0x5A; 128];
const COMMAND_BYTES_MAX: usize = 1 << 20;

/// Parses all commands in `bytes`, and returns the number of their keys.
fn parse(arguments: &mut Arguments, mut bytes: &[u8]) -> usize {
    let mut keys = 0;
    while !bytes.is_empty() {
        let Ok(Read::Whole(length)) = arguments.read(bytes, COMMAND_BYTES_MAX) else { panic!("a whole command") };
        let words = arguments.words(bytes);
        assert!(commands::find(words.get(0).unwrap()).unwrap().takes(words.len()));

        for key in commands::keys(words.text()) {
            black_box(slots::slot(key));
            keys += 1;
        }
        bytes = &bytes[length..];
    }
    keys
}

fn parsing(criterion: &mut Criterion) {
    let set: &[&[u8]] = &[b"SET", KEY, VALUE];
    let mset = [&[&b"MSET"[..]][..], &[KEY, VALUE].repeat(16)].concat();
    // The name, the words of a command, how often it is sent, and its number of keys.
    let cases: [(&str, &[&[u8]], usize, usize); 4] = [
        ("get", &[b"GET", KEY], 1, 1),
        ("set_128", set, 1, 1),
        ("mset_16_keys", &mset, 1, 16),
        ("pipeline_of_64_sets", set, 64, 1),
    ];

    let mut group = criterion.benchmark_group("redis_parse");
    for (name, words, count, keys) in cases {
        group.throughput(Throughput::Elements(count as u64));
        group.bench_function(name, |bencher| {
            let bytes = reply::command(words).repeat(count);
            let mut arguments = Arguments::default();
            bencher.iter(|| assert_eq!(parse(&mut arguments, black_box(&bytes)), count * keys));
        });
    }
    group.finish();
}

criterion_group!(benches, parsing);

fn main() {
    ringraft_heap::start_purging().expect("a thread");
    benches();
    Criterion::default().configure_from_args().final_summary();
}
