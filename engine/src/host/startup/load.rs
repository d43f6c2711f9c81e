//! Loads the snapshots of a shard's groups when the node starts.
//!
//! Invariants: see [`crate::snapshot::load_newest`]. Loading reports progress to the watchdog, because a large state takes a while.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use ringraft_wal::Recovered;
use tracing::{info, warn};

use crate::config::ValidNodeConfig;
use crate::host::supervision::watchdog::TurnCounter;
use crate::repair::{Unloaded, load_dir};
use crate::snapshot::Loaded;

/// Throughput for a log message.
pub(in crate::host) fn gigabytes_per_second(bytes: u64, seconds: f64) -> f64 {
    bytes as f64 / seconds.max(1e-9) / 1e9
}

/// Loads the snapshots that the marks in the recovered log name. If `stop` is set, it returns early with a meaningless
/// result.
pub(in crate::host) fn load_snapshots(
    shard: u16,
    config: &ValidNodeConfig,
    recovered: &Recovered,
    counter: &TurnCounter,
    stop: &AtomicBool,
    after_step: impl Fn(),
) -> Result<BTreeMap<u32, Loaded>, Unloaded> {
    let directory = config.layout().log(shard);
    let (started, mut bytes) = (Instant::now(), 0);
    let goes_on = |count: usize| {
        counter.fetch_add(1, Ordering::Relaxed);
        bytes += count as u64;
        after_step();
        !stop.load(Ordering::Relaxed)
    };
    let skipped =
        |name, reason: &str| warn!(shard, %name, reason, "a snapshot cannot be used; trying the one before it");
    let budget_bytes = config.memory_budget_bytes() / u64::from(config.shards);
    let loaded = load_dir(&directory, recovered, config, budget_bytes, goes_on, skipped)?;
    for (group, loaded) in &loaded {
        let (index, keys) = (loaded.head.state.last.index, loaded.machine.key_count());
        if loaded.machine.is_hollow() {
            info!(shard, group, index, "a snapshot is verified, and is loaded when the memory has space for it");
        } else {
            info!(shard, group, index, keys, "a snapshot is loaded");
        }
    }
    if bytes > 0 {
        let seconds = started.elapsed().as_secs_f64();
        let rate = gigabytes_per_second(bytes, seconds);
        info!(shard, bytes, seconds, gigabytes_per_second = rate, "the snapshots are loaded");
    }
    Ok(loaded)
}
