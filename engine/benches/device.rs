//! The WAL against a bare loop on the same file system, in alternating rounds.
//!
//! `cargo bench -p ringraft-engine --bench device` prints a table and one JSON line. A bare loop writes the same number of
//! bytes directly to a zeroed file and flushes, one at a time: by system calls, and through glommio. The WAL runs as in a
//! node, and reuses its files. Each ratio is the median over the rounds of (WAL in the round / bare loop in the round), because devices
//! drift. Arguments: `--rounds N`, `--milliseconds N` (per contender and round), `--directory D`, `--test` (one short
//! round), `--kibibytes N` (only this batch size), `--only NAME` (only what has NAME in its name; for profiling).
//! Like the criterion benches it takes `--list` and a filter, but the filter is a part of a name and no regular expression.

use std::fs::{self, File};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::{Duration, Instant};

use glommio::allocate_dma_buffer_global;
use glommio::io::{DmaFile, OpenOptions};
use procfs_core::FromRead as _;
use procfs_core::process::Stat;
use ringraft_engine::host::BareLog;
use ringraft_wal::glommio::{DmaBuffer, FlushMethod};
use ringraft_wal::{Durable, SnapshotMark, WalConfig, WalIdentity};

/// The allocator of a node. It decides what a large buffer costs.
#[global_allocator]
static ALLOCATOR: ringraft_heap::Allocator = ringraft_heap::Allocator;

const FILE_BYTES: usize = 64 << 20;
/// Batch header and record header.
const OVERHEAD_BYTES: usize = 64 + 32;

const BARE_LOOPS: [&str; 4] =
    ["system calls, fdatasync", "system calls, O_DSYNC", "glommio, fdatasync", "glommio, O_DSYNC"];
/// The name of a WAL, how many of its flushes overlap, and how it flushes.
const WALS: [(&str, usize, FlushMethod); 6] = [
    ("wal, 1 flush at a time, fdatasync", 1, FlushMethod::Fdatasync),
    ("wal, 2 overlapping, fdatasync", 2, FlushMethod::Fdatasync),
    ("wal, 4 overlapping, fdatasync", 4, FlushMethod::Fdatasync),
    ("wal, 1 flush at a time, O_DSYNC", 1, FlushMethod::DsyncWrite),
    ("wal, 2 overlapping, O_DSYNC", 2, FlushMethod::DsyncWrite),
    ("wal, 4 overlapping, O_DSYNC", 4, FlushMethod::DsyncWrite),
];

/// The flags of criterion that take a value. Cargo gives every bench the same arguments, and such a value is no filter.
const CRITERION_FLAGS: [&str; 19] = [
    "-b",
    "-c",
    "-s",
    "--baseline",
    "--baseline-lenient",
    "--color",
    "--confidence-level",
    "--format",
    "--load-baseline",
    "--measurement-time",
    "--noise-threshold",
    "--nresamples",
    "--output-format",
    "--plotting-backend",
    "--profile-time",
    "--sample-size",
    "--save-baseline",
    "--significance-level",
    "--warm-up-time",
];

#[derive(Clone)]
struct Arguments {
    rounds: usize,
    slice: Duration,
    directory: PathBuf,
    sizes: Vec<usize>,
    only: String,
    lists: bool,
}

impl Arguments {
    /// The names of the rows that are measured with batches of this size.
    fn selected(&self, bytes: usize) -> Vec<&'static str> {
        let names = BARE_LOOPS.into_iter().chain(WALS.map(|(name, ..)| name));
        names.filter(|name| full_name(bytes, name).contains(&self.only)).collect()
    }
}

fn full_name(bytes: usize, name: &str) -> String {
    format!("device/{} KiB/{name}", bytes >> 10)
}

fn arguments() -> Arguments {
    let target = std::env::var("CARGO_TARGET_DIR").map_or_else(|_| PathBuf::from("target"), PathBuf::from);
    let sizes = vec![4 << 10, 16 << 10, 256 << 10];
    let only = String::new();
    let mut parsed =
        Arguments { rounds: 15, slice: Duration::from_millis(400), directory: target, sizes, only, lists: false };
    let mut given = std::env::args().skip(1);
    while let Some(argument) = given.next() {
        let mut number = || given.next().and_then(|value| value.parse().ok()).expect("a number");
        match argument.as_str() {
            "--rounds" => parsed.rounds = number(),
            "--milliseconds" => parsed.slice = Duration::from_millis(number() as u64),
            "--kibibytes" => parsed.sizes = vec![number() << 10],
            "--only" => parsed.only = given.next().expect("a name"),
            "--directory" => parsed.directory = PathBuf::from(given.next().expect("a directory")),
            "--test" => (parsed.rounds, parsed.slice) = (1, Duration::from_millis(30)),
            "--list" => parsed.lists = true,
            flag if CRITERION_FLAGS.contains(&flag) => _ = given.next(),
            flag if flag.starts_with('-') => {} // of cargo or criterion
            filter => parsed.only = filter.to_owned(),
        }
    }
    parsed
}

fn zeroed_file(path: &Path) {
    let file = File::create(path).expect("a file");
    let zeros = vec![0; 1 << 20];
    for offset in (0..FILE_BYTES).step_by(zeros.len()) {
        file.write_all_at(&zeros, offset as u64).expect("written");
    }
    file.sync_all().expect("flushed");
}

fn buffer(bytes: usize) -> DmaBuffer {
    let mut buffer = allocate_dma_buffer_global(bytes);
    buffer.as_bytes_mut().fill(0x5A);
    buffer
}

/// Batches per second of direct writes and fdatasync by system calls.
fn bare_system_calls(path: &Path, bytes: usize, slice: Duration, dsync: bool) -> f64 {
    let flags = libc::O_DIRECT | if dsync { libc::O_DSYNC } else { 0 };
    let file = File::options().write(true).custom_flags(flags).open(path).expect("the file");
    let buffer = buffer(bytes);
    let (start, mut batches, mut offset) = (Instant::now(), 0_u64, 0);
    while start.elapsed() < slice {
        let written = file.write_at(buffer.as_bytes(), offset as u64).expect("written");
        assert_eq!(written, bytes);
        if !dsync {
            file.sync_data().expect("flushed");
        }
        offset = (offset + bytes) % FILE_BYTES;
        batches += 1;
    }
    batches as f64 / start.elapsed().as_secs_f64()
}

/// Measures the bare device through glommio, in batches per second.
async fn bare_glommio(path: &Path, bytes: usize, slice: Duration, dsync: bool) -> f64 {
    let mut options = OpenOptions::new();
    options.read(true).write(true);
    if dsync {
        options.custom_flags(libc::O_DSYNC);
    }
    let file: DmaFile = options.dma_open(path).await.expect("the file");
    let buffer = Rc::new(buffer(bytes));
    let (start, mut batches, mut offset) = (Instant::now(), 0_u64, 0);
    while start.elapsed() < slice {
        let written = file.write_rc_at(Rc::clone(&buffer), offset as u64).await.expect("written");
        assert_eq!(written, bytes);
        if !dsync {
            file.fdatasync().await.expect("flushed");
        }
        offset = (offset + bytes) % FILE_BYTES;
        batches += 1;
    }
    let rate = batches as f64 / start.elapsed().as_secs_f64();
    file.close().await.expect("closed");
    rate
}

/// A WAL that is kept busy with batches of one entry each.
struct Contender {
    name: &'static str,
    log: BareLog,
    durables: Vec<Durable>,
    index: u64,
    /// The last index at which the log was cut.
    cut_at: u64,
    payload: Vec<u8>,
}

impl Contender {
    async fn new(name: &'static str, directory: &Path, bytes: usize, flushes: usize, method: FlushMethod) -> Self {
        let config = WalConfig {
            flushes_in_flight_max: flushes,
            segments_ready: 1,
            cache_bytes_max: 8 << 20,
            ..WalConfig::default()
        };
        let config = config.validate(WalIdentity::default()).expect("valid");
        let log = BareLog::open(directory, config, method).await.expect("the WAL opens");
        let mut new = Self { name, log, durables: Vec::new(), index: 0, cut_at: 0, payload: vec![0x5A; 64 << 10] };
        while new.log.wal.stats().bytes_written < 2 * FILE_BYTES as u64 || new.log.wal.is_making_segment() {
            new.run(Duration::from_millis(20)).await;
        }
        new.payload = vec![0x5A; bytes - OVERHEAD_BYTES];
        new
    }

    async fn complete(&mut self) {
        self.log.complete(&mut self.durables).await.expect("no error");
        self.durables.clear();
    }

    fn append(&mut self) {
        self.index += 1;
        self.log.wal.begin_entry(1, 1, self.index, self.payload.len(), &mut self.log.disk).expect("space");
        self.log.wal.put(&self.payload);
        self.log.wal.finish_entry(1);
    }

    /// Durable batches per second. As in a busy shard, the next batch gathers while earlier ones are flushed.
    async fn run(&mut self, slice: Duration) -> f64 {
        let (start, before) = (Instant::now(), self.log.wal.durable_sequence());
        while start.elapsed() < slice {
            if !self.log.wal.has_open_batch() {
                self.append();
            }
            self.log.wal.submit(&mut self.log.disk).expect("no error");
            if self.log.wal.can_submit() {
                continue;
            }
            if !self.log.wal.has_open_batch() {
                self.append();
            }
            self.complete().await;
            if self.index >= self.cut_at + 128 {
                self.cut_at = self.index;
                let index = self.index.saturating_sub(65);
                let mark = SnapshotMark { term: 1, index, file_bytes: 0, state_hash: 0, replaces_log: false };
                self.log.wal.append_snapshot_mark(1, mark, &mut self.log.disk).expect("space");
                self.log.wal.reclaim(1, index + 1).expect("covered");
            }
        }
        let batches = self.log.wal.durable_sequence() - before;
        let rate = batches as f64 / start.elapsed().as_secs_f64();
        while self.log.wal.durable_sequence() < self.log.wal.accepted_sequence() {
            self.log.wal.submit(&mut self.log.disk).expect("no error");
            self.complete().await;
        }
        rate
    }
}

fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted.get(sorted.len() / 2).copied().unwrap_or(f64::NAN)
}

struct Row {
    name: String,
    rates: Vec<f64>,
    cpu_us: Vec<f64>,
}

impl Row {
    fn new(name: &str) -> Self {
        Self { name: name.to_owned(), rates: Vec::new(), cpu_us: Vec::new() }
    }
}

/// Processor time of this process so far (io_uring's kernel threads included), from the kernel's ticks of 10 ms.
fn cpu_seconds() -> f64 {
    Stat::from_file("/proc/self/stat").map_or(0.0, |stat| (stat.utime + stat.stime) as f64 / 100.0)
}

async fn compare(arguments: &Arguments, bytes: usize, json: &mut Vec<String>) {
    let scratch = tempfile::tempdir_in(&arguments.directory).expect("a scratch directory");
    let selected = arguments.selected(bytes);
    let bare = scratch.path().join("bare");
    if BARE_LOOPS.iter().any(|name| selected.contains(name)) {
        zeroed_file(&bare);
    }
    let mut contenders = Vec::new();
    for (number, (name, flushes, method)) in WALS.into_iter().filter(|(name, ..)| selected.contains(name)).enumerate() {
        let directory = scratch.path().join(format!("wal{number}"));
        contenders.push(Contender::new(name, &directory, bytes, flushes, method).await);
    }

    let mut rows: Vec<Row> = selected.into_iter().map(Row::new).collect();
    for _ in 0..arguments.rounds {
        for row in &mut rows {
            let dsync = row.name.ends_with("O_DSYNC");
            let (start, cpu) = (Instant::now(), cpu_seconds());
            let rate = match contenders.iter_mut().find(|contender| contender.name == row.name) {
                Some(contender) => contender.run(arguments.slice).await,
                None if row.name.starts_with("glommio") => {
                    BareLog::in_glommio(bare_glommio(&bare, bytes, arguments.slice, dsync)).await
                }
                None => bare_system_calls(&bare, bytes, arguments.slice, dsync),
            };
            row.rates.push(rate);
            row.cpu_us.push((cpu_seconds() - cpu) * 1e6 / (rate * start.elapsed().as_secs_f64()));
        }
    }
    print_rows(bytes, &rows, json);
    for contender in contenders {
        BareLog::in_glommio(contender.log.disk.close()).await;
    }
}

fn print_rows(bytes: usize, rows: &[Row], json: &mut Vec<String>) {
    println!("\nbatches of {} KiB", bytes >> 10);
    let heads = ["batches/s", "MiB/s", "CPU us/batch", "/ system calls", "/ glommio"];
    println!("{:<36} {:>11} {:>9} {:>13} {:>15} {:>11}", "", heads[0], heads[1], heads[2], heads[3], heads[4]);
    for row in rows {
        let rate = median(&row.rates);
        // A filter may have left out the bare loop, and then there is no ratio.
        let ratio = |to: &str| {
            let to = rows.iter().find(|row| row.name == to)?;
            Some(median(&row.rates.iter().zip(&to.rates).map(|(own, bare)| own / bare).collect::<Vec<_>>()))
        };
        let ratios = [BARE_LOOPS[0], BARE_LOOPS[2]].map(ratio);
        let mebibytes = rate * bytes as f64 / f64::from(1 << 20);
        let cpu_us = row.cpu_us.iter().sum::<f64>() / row.cpu_us.len() as f64;

        let [system_calls, glommio] =
            ratios.map(|ratio| ratio.map_or(String::from("-"), |ratio| format!("{ratio:.2}")));
        println!("{:<36} {rate:>11.0} {mebibytes:>9.1} {cpu_us:>13.1} {system_calls:>15} {glommio:>11}", row.name);

        let [system_calls, glommio] =
            ratios.map(|ratio| ratio.map_or(String::from("null"), |ratio| format!("{ratio:.3}")));
        json.push(format!(
            "{{\"bytes\":{bytes},\"name\":\"{}\",\"batches_per_s\":{rate:.0},\"mib_per_s\":{mebibytes:.1},\"cpu_us\":{cpu_us:.1},\
             \"to_system_calls\":{system_calls},\"to_glommio\":{glommio}}}",
            row.name
        ));
    }
}

fn main() {
    let mut arguments = arguments();
    arguments.sizes = arguments.sizes.iter().copied().filter(|bytes| !arguments.selected(*bytes).is_empty()).collect();
    if arguments.lists {
        for bytes in &arguments.sizes {
            for name in arguments.selected(*bytes) {
                println!("{}: benchmark", full_name(*bytes, name));
            }
        }
    }
    if arguments.lists || arguments.sizes.is_empty() {
        return;
    }

    fs::create_dir_all(&arguments.directory).expect("the directory");
    ringraft_heap::start_purging().expect("a thread");
    let ended = BareLog::host(async move || {
        let mut json = Vec::new();
        for bytes in arguments.sizes.iter().copied() {
            compare(&arguments, bytes, &mut json).await;
        }
        println!("\n{{\"bench\":\"device\",\"rounds\":{},\"rows\":[{}]}}", arguments.rounds, json.join(","));
    });
    ended.expect("io_uring");
}
