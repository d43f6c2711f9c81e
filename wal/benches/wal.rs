//! What the WAL costs in CPU, without a device: appending with checksums, appending a leader's records, recovery.
//!
//! Each log is a `LazyCell`, which only a bench that runs evaluates.

use std::cell::LazyCell;
use std::hint::black_box;
use std::rc::Rc;

use criterion::{BatchSize, Criterion, Throughput, criterion_group};
use ringraft_wal::mem::MemDisk;
use ringraft_wal::{
    Buffer, Disk, DiskCompletion, DiskOperation, Done, Recovery, SnapshotMark, Ticket, ValidConfig, Wal, WalConfig,
    WalIdentity, record,
};

/// The allocator of a node.
#[global_allocator]
static ALLOCATOR: ringraft_heap::Allocator = ringraft_heap::Allocator;

/// The segments of the log that is recovered.
const SEGMENTS: u32 = 3;

/// A disk that completes every write at once and keeps nothing.
#[derive(Default)]
struct NoDisk {
    ended: Vec<Ticket>,
}

impl Disk for NoDisk {
    fn allocate(&mut self, bytes: usize) -> Buffer {
        vec![0; bytes].into()
    }

    fn submit(&mut self, operation: DiskOperation) {
        if let DiskOperation::Write { buffer, .. } = &operation {
            black_box(Rc::as_ref(buffer).as_ref()[0]);
        }
        self.ended.push(operation.ticket());
    }
}

fn config(cache_bytes_max: usize) -> ValidConfig {
    WalConfig { cache_bytes_max, ..WalConfig::default() }
        .validate(WalIdentity::default())
        .expect("the defaults are valid")
}

struct Log {
    wal: Wal,
    disk: NoDisk,
    index: u64,
}

impl Log {
    fn new() -> Self {
        let mut disk = NoDisk::default();
        let config = config(1 << 20);
        let mut recovery = Recovery::new(&config, 3);
        let image = vec![0; config.segment_bytes as usize];
        for number in 0..3 {
            recovery.segment(ringraft_wal::FileNumber(number), &image).expect("zeros are sound");
        }
        let recovered = recovery.finish().expect("zeros are sound");
        Self { wal: Wal::new(config, recovered, &mut disk), disk, index: 0 }
    }

    fn flush(&mut self) {
        let mut durables = Vec::new();
        self.wal.submit(&mut self.disk).expect("nothing fails");
        while let Some(ticket) = self.disk.ended.pop() {
            let completion = DiskCompletion { ticket, result: Ok(Done::Written) };
            self.wal.complete(completion, &mut durables, &mut self.disk).expect("nothing fails");
        }
        if self.index > 0 && self.index.is_multiple_of(1 << 12) {
            let mark = SnapshotMark { term: 1, index: self.index, file_bytes: 0, state_hash: 0, replaces_log: false };
            self.wal.append_snapshot_mark(1, mark, &mut self.disk).expect("space");
            self.wal.reclaim(1, self.index).expect("covered");
        }
    }

    /// One entry of `requests` requests of `bytes` each.
    fn entry(&mut self, requests: usize, request: &[u8]) {
        self.index += 1;
        self.wal.begin_entry(1, 1, self.index, requests * request.len(), &mut self.disk).expect("space");
        for _ in 0..requests {
            self.wal.put(request);
        }
        self.wal.finish_entry(requests as u16);
    }
}

fn append(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("append");
    for (requests, bytes) in [(1, 160), (16, 160), (64, 160), (256, 1024)] {
        let request = vec![7; bytes];
        group.throughput(Throughput::Bytes((requests * bytes) as u64));
        let mut log = LazyCell::new(Log::new);
        group.bench_function(format!("{requests}x{bytes}B, one batch"), |bencher| {
            let log = &mut *log;
            bencher.iter(|| {
                log.entry(requests, &request);
                log.flush();
            });
        });
    }
    group.finish();
}

fn take_over(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("append_record");
    for bytes in [160, 2560, 65_536] {
        group.throughput(Throughput::Bytes(bytes as u64));
        let payload = vec![7; bytes];
        let mut log = LazyCell::new(Log::new);
        let mut record = Vec::new();
        record::encode_entry(&mut record, 1, 1, 1, 1, &payload);
        // Always the same index: it replaces itself.
        group.bench_function(format!("{bytes}B, one batch"), |bencher| {
            let log = &mut *log;
            bencher.iter(|| {
                log.wal.append_record(&record, &mut log.disk).expect("space");
                log.flush();
            });
        });
    }
    group.finish();
}

/// A disk whose first segment is nearly full of records of this size.
fn written_disk(config: &ValidConfig, bytes: usize) -> MemDisk {
    let mut disk = MemDisk::new(config, SEGMENTS);
    let recovered = disk.recover(config).expect("zeros are sound");
    let mut wal = Wal::new(config.clone(), recovered, &mut disk);
    let payload = vec![7; bytes];
    let mut written = 0;
    for index in 1.. {
        wal.begin_entry(1, 1, index, bytes, &mut disk).expect("space");
        wal.put(&payload);
        wal.finish_entry(1);
        written += bytes;
        if wal.stats().bytes_written > 60 << 20 {
            break;
        }
        if written % (64 << 10) < bytes {
            wal.submit(&mut disk).expect("nothing fails");
            disk.run(&mut wal, &mut Vec::new()).expect("nothing fails");
        }
    }
    wal.submit(&mut disk).expect("nothing fails");
    disk.run(&mut wal, &mut Vec::new()).expect("nothing fails");
    assert_eq!(disk.files().len(), SEGMENTS as usize, "the throughput counts this many");
    disk
}

fn recover(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("recovery");
    let config = config(1 << 20);
    // The segments that are ready are read as well, as at a start.
    group.throughput(Throughput::Bytes(u64::from(SEGMENTS) * config.segment_bytes)).sample_size(10);
    for bytes in [128, 2048, 65_536] {
        let disk = LazyCell::new(|| written_disk(&config, bytes));
        group.bench_function(format!("three segments, 64 MiB of {bytes}B records"), |bencher| {
            let images = disk.files();
            bencher.iter_batched(
                || Recovery::new(&config, images.len() as u32),
                |mut recovery| {
                    for (file, image) in images {
                        recovery.segment(*file, image).expect("sound");
                    }
                    black_box(recovery.finish().expect("sound"))
                },
                BatchSize::PerIteration,
            );
        });
    }
    group.finish();
}

criterion_group!(benches, append, take_over, recover);

fn main() {
    ringraft_heap::start_purging().expect("a thread");
    benches();
    Criterion::default().configure_from_args().final_summary();
}
