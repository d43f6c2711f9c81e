//! Loads a disk as the logs of many shards do, and measures how long the puts wait for it.
//!
//! # The problem
//!
//! The time of a lone flush does not say what a disk does with many at once. One disk merges them, another serves them
//! side by side, and a third lets them queue. So a *trial* plays the logs of a node: 10,000 puts a second arrive at
//! them in turn, and each log writes and flushes all that it has gathered as one block.
//!
//! # An example
//!
//! With five logs, each gets a put every 500 us. Its flushes begin at least 1,500 us apart, and two may overlap.
//!
//! ```text
//!   puts      a    b    c    d    e    f    g
//!   flushes   |== a ==============|         |== e f g ==========|
//!                            |== b c d ==========|
//! ```
//!
//! Here a flush takes 2,000 us. The put b waits 1,000 us for its flush to begin, so it takes 3,000 us.
//!
//! # Invariants
//!
//! - The disk gets the requests of a node's log: direct writes of one block into a file that is written already, made
//!   durable by the node's flush method. Threads issue them, so that a trial also works without io_uring.
//! - A log overlaps as many flushes as a shard may. A shard that overlaps fewer asks less of the disk than its trial.
//! - Puts arrive on schedule, however slow the disk is. After the last put, each log begins at most one more flush.
//! - The files keep their names while a trial runs, because btrfs does not flush a file without one.

use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};
use std::{io, thread};

use ringraft_bench::scratch::{BLOCK_BYTES, Scratch};
use ringraft_engine::config::NodeConfig;
use ringraft_wal::DSYNC;
use ringraft_wal::glommio::FlushMethod;
use rustix::fs::OFlags;

use crate::command::machine::cores::PUTS_PER_SECOND;

/// The time between two puts at the node.
const PUT_INTERVAL_US: u64 = 1_000_000 / PUTS_PER_SECOND as u64;
/// The size of each log's file. The logs of 256 shards then take 32 MiB.
const FILE_BYTES: u64 = 128 << 10;
/// The most flushes of one log that overlap in a trial; each needs a thread. More would overlap only on a disk that is
/// too slow already.
const OVERLAP_MAX: u32 = 4;
/// A thread that wakes this much later than planned has waited for a core.
const LATE_US: u64 = 1_000;

/// The logs on one disk. Their files are made when a trial first needs them.
pub(super) struct Logs<'a> {
    dir: &'a Path,
    method: FlushMethod,
    block_bytes: usize,
    overlap: u32,
    gap_us: u64,
    files: Vec<Scratch>,
    /// The flushes of all trials, and those of them that began late.
    flushes: usize,
    late_flushes: usize,
}

impl<'a> Logs<'a> {
    pub(super) fn new(dir: &'a Path, node: &NodeConfig, method: FlushMethod) -> Self {
        // A shard spaces its rounds by the time that they take, up to `commit_delay_max_us`. It is at that bound long
        // before its disk is too slow. A higher bound than the default only lets it wait for the disk, as a trial does.
        let gap_us = node.commit_delay_max_us.min(NodeConfig::default().commit_delay_max_us);
        let overlap = node.flushes_in_flight_max.min(OVERLAP_MAX);
        let block_bytes = node.block_bytes as usize;
        Self { dir, method, block_bytes, overlap, gap_us, files: Vec::new(), flushes: 0, late_flushes: 0 }
    }

    /// Whether other work has kept the cores from the trials so often that the disk seemed slower than it is.
    pub(super) fn had_busy_cores(&self) -> bool {
        self.late_flushes * 20 > self.flushes
    }

    /// Spreads the puts of `duration` over `shards` logs. Returns the time from each put's arrival until it was durable,
    /// in microseconds and in the order of their arrival.
    pub(super) fn trial(&mut self, shards: u16, duration: Duration) -> io::Result<Vec<u64>> {
        while self.files.len() < shards.into() {
            self.add_file()?;
        }

        let puts = duration.as_micros() as u64 / PUT_INTERVAL_US;
        let queues: Vec<_> =
            (0..shards).map(|shard| Mutex::new(Queue::new(shard, shards, puts, self.gap_us))).collect();
        let (logs, start) = (&*self, &OnceLock::new());
        thread::scope(|scope| {
            let lanes = logs.files.iter().zip(&queues).flat_map(|log| (0..logs.overlap).map(move |_| log));
            let spawn = |(file, queue)| {
                thread::Builder::new().spawn_scoped(scope, move || logs.keep_flushing(file, queue, *start.wait()))
            };
            let threads: io::Result<Vec<_>> = lanes.map(spawn).collect();

            // The clock starts when all threads exist. It must also start after a failure, or they would wait for ever.
            start.get_or_init(Instant::now);
            threads?
                .into_iter()
                .try_for_each(|thread| thread.join().map_err(|_| io::Error::other("a thread panicked"))?)
        })?;

        let mut latencies_us = vec![0; puts as usize];
        for queue in queues {
            let queue = queue.into_inner().unwrap_or_else(PoisonError::into_inner);
            queue.note_latencies(&mut latencies_us);
            self.flushes += queue.flushes.len();
            self.late_flushes += queue.flushes.iter().filter(|flush| flush.is_late).count();
        }
        Ok(latencies_us)
    }

    fn add_file(&mut self) -> io::Result<()> {
        let flags = match self.method {
            FlushMethod::Fdatasync => OFlags::DIRECT,
            FlushMethod::DsyncWrite => OFlags::DIRECT | DSYNC,
        };
        let name = format!("log-{}", self.files.len());
        let scratch = Scratch::create(self.dir, &name, flags, FILE_BYTES / BLOCK_BYTES as u64)?;
        self.files.push(scratch);
        Ok(())
    }

    /// Does one flush of a log after the other, until its queue has no more puts.
    fn keep_flushing(&self, log: &Scratch, queue: &Mutex<Queue>, start: Instant) -> io::Result<()> {
        let memory = vec![5; self.block_bytes + BLOCK_BYTES];
        let block = &memory[memory.as_ptr().align_offset(BLOCK_BYTES)..][..self.block_bytes];
        let lock = || queue.lock().unwrap_or_else(PoisonError::into_inner);

        loop {
            let Some((number, begin_us)) = lock().plan_flush(start.elapsed().as_micros() as u64) else { return Ok(()) };
            thread::sleep(Duration::from_micros(begin_us).saturating_sub(start.elapsed()));

            // Time the flush alone. If this thread has woken late, the cores were busy and not the disk.
            let began = Instant::now();
            log.file.write_all_at(block, (number * block.len()) as u64 % FILE_BYTES)?;
            if self.method == FlushMethod::Fdatasync {
                log.file.sync_data()?;
            }
            let took_us = began.elapsed().as_micros() as u64;

            let is_late = began.duration_since(start).as_micros() as u64 > begin_us + LATE_US;
            lock().flushes[number] = Flush { begin_us, took_us, is_late };
        }
    }
}

/// The puts of one log, and the flushes that carry them. The puts of all logs are numbered in the order of arrival.
struct Queue {
    /// This log gets the puts `shard`, `shard + shards`, and so on, below `puts`.
    shard: u64,
    shards: u64,
    puts: u64,
    /// The first put of this log that no flush carries yet.
    next_put: u64,
    /// The least time between the beginnings of two flushes.
    gap_us: u64,
    flushes: Vec<Flush>,
}

/// A flush carries the puts of its log that have arrived since the one before it began.
struct Flush {
    begin_us: u64,
    took_us: u64,
    /// Its thread got no core at `begin_us`.
    is_late: bool,
}

impl Queue {
    fn new(shard: u16, shards: u16, puts: u64, gap_us: u64) -> Self {
        let (shard, shards) = (u64::from(shard), u64::from(shards));
        Self { shard, shards, puts, next_put: shard, gap_us, flushes: Vec::new() }
    }

    /// Plans the next flush, for a thread that is free from `now_us` on. Returns its number and when it begins, or `None`
    /// if every put has its flush.
    fn plan_flush(&mut self, now_us: u64) -> Option<(usize, u64)> {
        if self.next_put >= self.puts {
            return None;
        }

        let gap_end_us = self.flushes.last().map_or(0, |flush| flush.begin_us + self.gap_us);
        let begin_us = now_us.max(gap_end_us).max(self.next_put * PUT_INTERVAL_US);
        while self.next_put * PUT_INTERVAL_US <= begin_us {
            self.next_put += self.shards;
        }

        self.flushes.push(Flush { begin_us, took_us: 0, is_late: false });
        Some((self.flushes.len() - 1, begin_us))
    }

    /// Writes the latency of each of this log's puts to its place.
    fn note_latencies(&self, latencies_us: &mut [u64]) {
        let mut put = self.shard;
        let mut durable_us = 0;
        for flush in &self.flushes {
            // As in a log, a batch is durable only when all earlier ones are.
            durable_us = durable_us.max(flush.begin_us + flush.took_us);

            while put < self.puts && put * PUT_INTERVAL_US <= flush.begin_us {
                latencies_us[put as usize] = durable_us - put * PUT_INTERVAL_US;
                put += self.shards;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The latencies of the first of five logs. Each pair is the time at which a thread asks for the next flush, and how
    /// long that flush takes.
    fn latencies_us(flushes: &[(u64, u64)]) -> Vec<u64> {
        let mut queue = Queue::new(0, 5, 35, 1_500);
        for (now_us, took_us) in flushes {
            let (number, _) = queue.plan_flush(*now_us).unwrap();
            queue.flushes[number].took_us = *took_us;
        }
        assert!(queue.plan_flush(0).is_none(), "every put has its flush");

        let mut latencies_us = [0; 35];
        queue.note_latencies(&mut latencies_us);
        latencies_us.into_iter().step_by(5).collect()
    }

    #[test]
    fn a_put_waits_for_the_gap_and_then_for_its_flush() {
        let example = latencies_us(&[(0, 2_000), (0, 2_000), (2_000, 2_000)]);
        assert_eq!(example, [2_000, 3_000, 2_500, 2_000, 3_000, 2_500, 2_000]);
    }

    #[test]
    fn puts_that_arrive_while_the_disk_is_busy_count_their_wait() {
        let stalled = latencies_us(&[(0, 9_000), (9_000, 1_000)]);
        assert_eq!(stalled, [9_000, 9_500, 9_000, 8_500, 8_000, 7_500, 7_000]);
    }

    #[test]
    fn a_quick_flush_waits_for_the_slow_one_before_it() {
        let overtaken = latencies_us(&[(0, 5_000), (0, 100), (1_600, 100)]);
        assert_eq!(overtaken, [5_000, 4_500, 4_000, 3_500, 3_000, 2_500, 2_000]);
    }

    #[test]
    fn a_trial_flushes_every_put_to_files_with_names_and_leaves_none() {
        let dir = tempfile::tempdir().unwrap();
        for (method, block_bytes) in [(FlushMethod::Fdatasync, 4_096), (FlushMethod::DsyncWrite, 65_536)] {
            let mut logs = Logs::new(dir.path(), &NodeConfig { block_bytes, ..NodeConfig::default() }, method);
            let latencies_us = logs.trial(3, Duration::from_millis(20)).unwrap();
            assert_eq!((latencies_us.len(), latencies_us.contains(&0)), (200, false));
            assert_eq!(dir.path().read_dir().unwrap().count(), 3, "btrfs does not flush a file without a name");

            for log in &logs.files {
                assert_eq!(log.file.metadata().unwrap().len(), FILE_BYTES, "a write never extends its file");
            }
            drop(logs);
            assert_eq!(dir.path().read_dir().unwrap().count(), 0);
        }
    }
}
