//! Which entries are served from memory, and how much memory that takes.

use ringraft_wal::{EntryBytes, WalConfig};

use crate::common::{BLOCK, Log, config, read, small};
use crate::reference::bytes::Record;

/// The cache size of a durable batch with one entry of 100 bytes: header, record and bookkeeping.
const BATCH_COST: usize = 64 + 136 + 256;

/// The entries of group 1 that are in memory. Their bytes must be right.
fn cached(log: &Log) -> Vec<u64> {
    let (first, last) = log.wal.entry_range(1).unwrap();
    let is_cached = |index: &u64| {
        let EntryBytes::Cached(bytes) = log.wal.entry_bytes(1, *index) else { return false };
        let record = Record::decode(bytes).unwrap();
        assert_eq!((record.group, record.index, record.padded_length()), (1, *index, bytes.len()));
        true
    };
    (first..=last).filter(is_cached).collect()
}

#[test]
fn without_a_cache_an_entry_stays_in_memory_exactly_until_it_is_durable() {
    let mut log = Log::with(WalConfig { cache_bytes_max: 0, ..small() });
    for index in 1..=4 {
        log.entry(1, 1, index, 3 * BLOCK);
    }
    log.submit();
    log.finish(1);
    assert_eq!(cached(&log), [1, 2, 3, 4], "in flight, complete out of order, waiting, and open");
    log.finish(0);
    assert_eq!(cached(&log), [3, 4]);
    log.flush();
    assert_eq!((cached(&log), log.wal.stats().cache_bytes), (vec![], 0));
}

#[test]
fn the_cache_keeps_the_newest_batches_up_to_exactly_its_limit() {
    for (cache_bytes_max, expected) in [(3 * BATCH_COST, &[8, 9, 10][..]), (3 * BATCH_COST - 1, &[9, 10])] {
        let mut log = Log::with(WalConfig { cache_bytes_max, ..small() });
        log.flushed_entries(1, 1, 10, 100);
        assert_eq!(cached(&log), expected);
        assert_eq!(log.wal.stats().cache_bytes, expected.len() * BATCH_COST);
    }
}

#[test]
fn batches_in_flight_count_toward_the_limit() {
    let mut log = Log::with(WalConfig { cache_bytes_max: 4 * BLOCK + BATCH_COST, ..small() });
    log.flushed_entries(1, 1, 3, 100);
    for (index, bytes) in [(4, 100), (5, 3 * BLOCK)] {
        log.entry(1, 1, index, bytes);
        log.submit();
    }
    log.finish(0);
    assert_eq!(cached(&log), [4, 5]);
}

#[test]
fn neither_recovery_nor_a_read_fills_the_cache() {
    let mut log = Log::new(config());
    log.flushed_entries(1, 1, 40, 100);
    assert_eq!(cached(&log), Vec::from_iter(1..=40), "the seal between them does no harm");
    let mut log = log.restarted();
    log.flushed_entry(1, 1, 41, 100);
    read(&mut log, 1, 1, usize::MAX);
    assert_eq!(cached(&log), [41]);
}

#[test]
fn entries_survive_each_growth_of_the_open_batch() {
    let mut log = Log::with(WalConfig { batch_bytes_max: 16 * BLOCK, ..small() });
    for index in 1..=59 {
        assert_eq!(log.entry(1, 1, index, 100), 1);
        assert_eq!(cached(&log).len() as u64, index);
    }
    assert_eq!(log.disk.buffers_alive(), 5, "the buffer doubles from 1 block to 16");
}

#[test]
fn steady_flushes_share_one_buffer() {
    let mut log = Log::new(config());
    log.flushed_entries(1, 1, 30, 100);
    assert_eq!(log.disk.buffers_alive(), 1);
}

#[test]
fn large_batches_stay_in_their_buffers_and_are_evicted_in_order_with_small_ones() {
    let large = 128 << 10;
    let mut log = Log::with(WalConfig {
        segment_bytes: 1 << 20,
        record_bytes_max: 2 * large,
        backlog_bytes_max: 1 << 20,
        cache_bytes_max: 3 * large,
        ..small()
    });
    for index in 1..=8 {
        log.flushed_entry(1, 1, index, if index % 2 == 0 { large } else { 100 });
    }
    assert_eq!(cached(&log), [5, 6, 7, 8]);
    assert_eq!(log.wal.stats().cache_bytes, 2 * (large + BLOCK + BATCH_COST));
}
