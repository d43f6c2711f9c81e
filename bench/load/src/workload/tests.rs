//! Tests of the stream of operations.

use std::collections::HashMap;

use super::values::ordinary_mark;
use super::*;
use crate::targets::operation::mark_of;

fn options(distribution: KeyDistribution) -> WorkloadOptions {
    WorkloadOptions {
        first_key: 0,
        keys: 1_000,
        distribution,
        value_bytes: 128,
        read_percent: 30,
        deletes: false,
        seed: 7,
    }
}

fn stream(options: WorkloadOptions, count: usize) -> Vec<(bool, Vec<u8>, Vec<u8>)> {
    let mut workload = Workload::new(options);
    (0..count)
        .map(|_| {
            workload.advance();
            let operation = workload.current();
            (operation.kind == OperationKind::Put, operation.key.to_vec(), operation.value.to_vec())
        })
        .collect()
}

#[test]
fn the_seed_decides_everything() {
    for distribution in [KeyDistribution::Uniform, KeyDistribution::Zipfian] {
        let first = stream(options(distribution), 500);
        assert_eq!(first, stream(options(distribution), 500));
        assert_ne!(first, stream(WorkloadOptions { seed: 8, ..options(distribution) }, 500));
    }
}

#[test]
fn shares_and_spread_are_as_asked() {
    let uniform = stream(options(KeyDistribution::Uniform), 100_000);
    let puts = uniform.iter().filter(|(put, ..)| *put).count();
    assert!((69_000..71_000).contains(&puts), "{puts} puts");
    assert!(top_share(&uniform, 10) < 0.02);
    assert!(top_share(&stream(options(KeyDistribution::Zipfian), 100_000), 10) > 0.3);
}

fn top_share(stream: &[(bool, Vec<u8>, Vec<u8>)], top: usize) -> f64 {
    let mut counts: HashMap<&[u8], usize> = HashMap::new();
    for (_, key, _) in stream {
        *counts.entry(key).or_default() += 1;
    }
    let mut counts: Vec<usize> = counts.into_values().collect();
    counts.sort_unstable_by(|a, b| b.cmp(a));
    counts.iter().take(top).sum::<usize>() as f64 / stream.len() as f64
}

#[test]
fn every_key_is_deleted_once_then_written_again() {
    for keys in [1_u64, 2, 10, 997, 1_000] {
        let options = WorkloadOptions { keys, deletes: true, ..options(KeyDistribution::Uniform) };
        let mut workload = Workload::new(options);
        for kind in [OperationKind::Delete, OperationKind::Put, OperationKind::Delete] {
            let mut seen = std::collections::HashSet::new();
            for _ in 0..keys {
                workload.advance();
                assert_eq!(workload.current().kind, kind);
                assert_eq!(workload.current().value.is_empty(), kind == OperationKind::Delete);
                assert!(seen.insert(workload.current().key.to_vec()), "{keys} keys");
            }
        }
    }
}

#[test]
fn loads_beside_each_other_have_keys_of_their_own() {
    let mut workload = Workload::new(WorkloadOptions { first_key: 70, ..options(KeyDistribution::Uniform) });
    workload.put_of(3);
    assert_eq!(number_of(workload.current().key), Some(73));
    for other in [&b"bench-000000000x"[..], b"bench-73", b"bench-00000000730", b"other-0000000073"] {
        assert_eq!(number_of(other), None);
    }
}

#[test]
fn keys_are_fixed_size_and_values_carry_their_mark() {
    for value_bytes in [0, 1, 7, 8, 128, 5_000] {
        let mut workload = Workload::new(WorkloadOptions { value_bytes, ..options(KeyDistribution::Uniform) });
        for number in [0, 1, KEYS_MAX - 1] {
            workload.put_of(number);
            let operation = workload.current();
            assert_eq!(operation.key.as_slice(), format!("bench-{number:010}").as_bytes());
            assert_eq!(number_of(operation.key), Some(number));
            assert_eq!(operation.value.len(), value_bytes);
            assert_eq!(mark_of(operation.value), ordinary_mark(number, value_bytes));
        }
    }
}

fn varied(mix: Mix, share: Share) -> Workload {
    let variety = Variety {
        blend: mix.blend(),
        value_bytes_max: 300,
        is_numbered: true,
        share,
        first_new_key: 1_000,
        earlier_writes: 0,
    };
    Workload::varied(options(KeyDistribution::Zipfian), variety)
}

#[test]
fn the_mixes_have_the_shares_of_ycsb() {
    use LoadKind::{CompareAndSet, Get, Insert, Put, ReadModifyWrite, Scan};
    let expected = [
        (Mix::A, [(Get, 50), (Put, 50)]),
        (Mix::B, [(Get, 95), (Put, 5)]),
        (Mix::C, [(Get, 100), (Put, 0)]),
        (Mix::D, [(Get, 95), (Insert, 5)]),
        (Mix::E, [(Scan, 95), (Insert, 5)]),
        (Mix::F, [(Get, 50), (ReadModifyWrite, 50)]),
        (Mix::Cas, [(Get, 0), (CompareAndSet, 100)]),
    ];
    for (mix, shares) in expected {
        let mut workload = varied(mix, Share::WHOLE);
        let planned: Vec<Planned> = (0..50_000).map(|_| (workload.advance(), workload.planned()).1).collect();
        for (kind, percent) in shares {
            assert_eq!((planned.iter().filter(|it| it.kind == kind).count() + 250) / 500, percent, "{mix:?} {kind:?}");
        }
        let lengths: BTreeSet<u32> = planned.iter().map(|it| it.scan_keys).collect();
        assert!(lengths.into_iter().eq(1..=100));
    }
}

/// How often each of 100,000 keys is chosen in a million operations, the most frequent first.
fn counts(blend: Option<Blend>) -> Vec<u32> {
    let variety = Variety { blend, ..varied(Mix::C, Share::WHOLE).variety };
    let mut workload =
        Workload::varied(WorkloadOptions { keys: 100_000, ..options(KeyDistribution::Uniform) }, variety);
    let mut counts = vec![0; 100_000];
    for _ in 0..1_000_000 {
        workload.advance();
        counts[workload.planned().key_number as usize] += 1;
    }
    counts.sort_unstable_by(|one, other| other.cmp(one));
    counts
}

/// The figures are those of YCSB's `ScrambledZipfianGenerator` for the same numbers of keys and draws.
#[test]
fn the_keys_of_the_named_workloads_are_as_hot_as_in_ycsb() {
    for mix in [Mix::A, Mix::B, Mix::C, Mix::E, Mix::F] {
        assert_eq!(mix.blend().unwrap().keys, KeyChoice::Ycsb);
    }
    let counts = counts(Mix::C.blend());
    let never = counts.iter().filter(|count| **count == 0).count();
    assert!((200..400).contains(&never), "{never} keys are never chosen, not 0.3%");
    assert!((37_000..39_000).contains(&counts[0]), "the hottest has {}, not 3.8%", counts[0]);
    let top: u32 = counts[..1_000].iter().sum();
    assert!((295_000..310_000).contains(&top), "the top hundredth has {top}, not 30%");
}

#[test]
fn a_hot_spot_gets_its_share_and_keys_in_order_get_equal_ones() {
    let counts = |keys| counts(Some(Blend::new(&[(LoadKind::Get, 1.0)], keys)));
    let hot: u32 = counts(KeyChoice::Hotspot { keys: 0.01, operations: 0.8 })[..1_000].iter().sum();
    assert!((798_000..802_000).contains(&hot), "{hot}");
    let newest: u32 = counts(KeyChoice::Exponential { decay: 100.0 })[..1_000].iter().sum();
    assert!(newest.abs_diff(632_150) < 3_000, "{newest}");
    assert!(counts(KeyChoice::Sequential).iter().all(|count| *count == 10));
}

#[test]
fn the_latest_keys_are_read_most_but_only_once_they_are_there() {
    let mut workload = varied(Mix::D, Share { number: 1, threads: 2 });
    let (mut there, mut in_flight) = ((0..1_000).collect::<Vec<u64>>(), None);
    let mut recent = 0;
    for _ in 0..20_000 {
        workload.advance();
        let Planned { kind, key_number, .. } = workload.planned();
        if kind == LoadKind::Get {
            recent += usize::from(there.iter().rev().position(|key| *key == key_number).expect("it is there") < 10);
        } else if let Some(earlier) = in_flight.replace(key_number) {
            assert_eq!(earlier % 2, 1, "the other thread has the even keys");
            workload.inserted(earlier);
            there.push(earlier);
        }
    }
    assert!(recent > 6_000, "{recent}");
    assert!(workload.written_keys().eq(there[500..].iter().copied()));
    assert_eq!(Some(workload.first_new_key() - 1), in_flight);
}

#[test]
fn a_numbered_value_is_unique_and_follows_from_its_mark() {
    let [mut one, mut other] = [0, 1].map(|number| varied(Mix::A, Share { number, threads: 2 }));
    let (mut marks, mut lengths) = (BTreeSet::new(), BTreeSet::new());
    for _ in 0..5_000 {
        let (mark, put, _) = one.second_step(3, None);
        let value = put.value.to_vec();
        let (next, _, expected) = other.second_step(3, Some(mark));
        assert_eq!((mark_of(&value), expected), (mark, Some(&value[..])));
        assert!(marks.insert(mark) && marks.insert(next));
        assert!(
            one.fits(3, value.len(), mark) && !one.fits(4, value.len(), mark) && !one.fits(3, value.len() + 1, mark)
        );
        lengths.insert(value.len());
    }
    assert!(lengths.into_iter().eq(128..=300));
}
