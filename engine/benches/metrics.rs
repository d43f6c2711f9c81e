//! The cost of recording values in a histogram, as the data path does.
//!
//! A leader records three values for each entry (proposal wait, requests, commit) and every node three for each flush
//! batch (bytes, records, time); every other metric costs one addition.

use std::hint::black_box;

use criterion::{Criterion, Throughput, criterion_group};
use ringraft_engine::metrics::histogram::Histogram;

/// The allocator of a node.
#[global_allocator]
static ALLOCATOR: ringraft_heap::Allocator = ringraft_heap::Allocator;

/// Values of one iteration: from a microsecond to a second, in a scattered order.
const VALUES: usize = 1_024;

fn recording(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("metrics");
    group.throughput(Throughput::Elements(VALUES as u64));
    group.bench_function("1024 values into a histogram", |bench| {
        let values: Vec<u64> =
            (0..VALUES as u64).map(|number| ((number * 7_919) % 1_000_003) >> (number % 20)).collect();
        let mut histogram = Histogram::default();
        bench.iter(|| values.iter().for_each(|value| black_box(&mut histogram).record(black_box(*value))));
    });
    group.finish();
}

criterion_group!(benches, recording);

fn main() {
    ringraft_heap::start_purging().expect("a thread");
    benches();
    Criterion::default().configure_from_args().final_summary();
}
