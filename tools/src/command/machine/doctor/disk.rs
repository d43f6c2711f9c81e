//! A disk of the log: file system, space, direct I/O, flush latency, and the shards that it holds.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Barrier, mpsc};
use std::time::{Duration, Instant};

use anyhow::Result;
use hdrhistogram::Histogram;
use ringraft_bench::scratch::Scratch;
use ringraft_engine::config::{FlushMethod as FlushSetting, IoBackend, NodeConfig};
use ringraft_engine::data_dir::layout;
use ringraft_wal::glommio::{FlushMethod, Measured, OpenError, check_direct_io, is_polled};
use ringraft_wal::{DSYNC, Mount, ignored_flushes, lacks_direct_io, mount_of};
use rustix::fs::{AtFlags, CWD, OFlags, StatxFlags, statvfs, statx};

use super::{Finding, Level, directories, shards};
use crate::command::machine::cores::log_bytes_min;

/// The size of each file that is written for a measurement, in blocks.
const FILE_BLOCKS: u64 = 4096;
/// The most writes in one measurement.
const WRITES_MAX: u32 = 5_000;
/// With fewer free bytes than this, the check of the disk space fails.
const SPACE_BYTES_MIN: u64 = 256 << 20;
/// With fewer free bytes than this, the check of the disk space warns. The logs of a new node may need more.
const SPACE_BYTES_GOOD: u64 = 2 << 30;
/// A 99th percentile of the flush time above this many microseconds gets a warning.
const FLUSH_P99_WARN_US: u64 = 20_000;

pub(super) fn examine(dir: &Path, node: &NodeConfig, backend: IoBackend, timeout: Duration) -> Vec<Finding> {
    let shards = directories::shards_on(node, dir);
    let is_new = !node.data_dir.join(layout::IDENTITY).exists();
    let new_log_bytes = if is_new { u64::from(shards) * log_bytes_min(node) } else { 0 };
    let mut findings = vec![file_system(dir), free_space(dir, new_log_bytes)];

    let (direct, usable) = direct_io(dir, backend, node.block_bytes as usize);
    findings.push(direct);
    if is_polled(dir) {
        let text = "the disk has poll queues, so a shard spins during each of its reads and writes";
        let remedy = "give each shard a core of its own, or start the machine with nvme.poll_queues=0";
        findings.push(Finding::new("polled I/O", Level::Warn, text, remedy));
    }
    if !usable {
        return findings;
    }

    let of_fdatasync = flushes(dir, Method::WriteThenSync, timeout);
    let of_dsync = flushes(dir, Method::SyncedWrite, timeout);
    let method = method_of_node(node.flush_method, &of_fdatasync, &of_dsync);
    findings.extend([of_fdatasync, of_dsync]);
    findings.extend(method.map(|method| shards::examine(dir, node, shards, method, timeout)));
    findings
}

/// The flush method that a node would use, given the findings on both. `None` if one of them has failed.
fn method_of_node(setting: FlushSetting, of_fdatasync: &Finding, of_dsync: &Finding) -> Option<FlushMethod> {
    let median = |finding: &Finding| Some(vec![Duration::from_micros(finding.values.get("p50_us")?.as_u64()?)]);
    let measured = Measured { fdatasync: median(of_fdatasync)?, dsync_write: median(of_dsync)? };
    Some(match setting {
        FlushSetting::Auto => measured.better(),
        FlushSetting::Fdatasync => FlushMethod::Fdatasync,
        FlushSetting::Dsync => FlushMethod::DsyncWrite,
    })
}

fn file_system(dir: &Path) -> Finding {
    const CHECK: &str = "file system";
    let mounts = std::fs::read("/proc/self/mountinfo").unwrap_or_default();
    let Some(Mount { kind, at, .. }) = mount_of(&String::from_utf8_lossy(&mounts), dir) else {
        return Finding::new(CHECK, Level::Warn, "unknown", "mount /proc");
    };
    let text = format!("{kind} at {at} for {}", dir.display());
    let remedy = "put this directory on ext4 or XFS of a local disk";
    let ignored = ignored_flushes(dir).map(|name| format!(": {name} ignores flushes, so a node does not start there"));
    let (level, loses) = match kind.as_str() {
        "ext4" | "xfs" => (Level::Ok, ""),
        "tmpfs" | "ramfs" => (Level::Bad, ", which lives in memory: a node does not start there"),
        _ => ignored.as_deref().map_or((Level::Warn, ""), |loses| (Level::Bad, loses)),
    };
    Finding::new(CHECK, level, format!("{text}{loses}"), remedy).with("type", kind)
}

/// Checks the free space. `new_log_bytes` is what the node's logs will take when it is created.
fn free_space(dir: &Path, new_log_bytes: u64) -> Finding {
    const CHECK: &str = "free space";
    let remedy = "free some space; writes are refused (not lost) while the log cannot grow";
    match statvfs(dir) {
        Ok(space) => {
            let bytes = space.f_bavail * space.f_frsize;
            let needed_bytes = SPACE_BYTES_GOOD.max(new_log_bytes);
            let level = match bytes {
                ..SPACE_BYTES_MIN => Level::Bad,
                _ if bytes < needed_bytes => Level::Warn,
                _ => Level::Ok,
            };

            let (free_mib, needed_mib) = (bytes >> 20, needed_bytes >> 20);
            let text = format!(
                "{free_mib} MiB for {}; this node should have {needed_mib} MiB, plus twice its data",
                dir.display()
            );
            Finding::new(CHECK, level, text, remedy).with("bytes", bytes).with("needed_bytes", needed_bytes)
        }
        Err(error) => Finding::bad(CHECK, format!("unknown: {error}"), "make the directory readable"),
    }
}

/// Checks direct I/O in the directory, first as a starting node does and then by a test write. The returned flag says
/// whether flushes can be measured there.
fn direct_io(dir: &Path, backend: IoBackend, block_bytes: usize) -> (Finding, bool) {
    const CHECK: &str = "direct I/O";
    let remedy = "use a directory on ext4 or XFS that this user may write to";
    match check_direct_io(dir, block_bytes) {
        Err(error @ OpenError::Alignment { .. }) => {
            return (Finding::bad(CHECK, error.to_string(), "do what this says"), false);
        }
        Err(error) if lacks_direct_io(dir) => {
            return (Finding::bad(CHECK, error.to_string(), remedy).with_fallback(backend), true);
        }
        Err(error) => return (Finding::bad(CHECK, error.to_string(), remedy), false),
        Ok(()) => {}
    }
    let reported = alignment(dir);
    let tried = Scratch::create(dir, "direct", OFlags::DIRECT, 1);
    match (tried, reported) {
        (Err(error), _) => (Finding::bad(CHECK, format!("{error:#}"), remedy), false),
        (Ok(_), Some((memory, offset))) => {
            let text = format!("works; offsets in multiples of {offset} bytes, memory of {memory}");
            (Finding::ok(CHECK, text).with("offset_align_bytes", offset).with("memory_align_bytes", memory), true)
        }
        (Ok(_), None) => {
            (Finding::ok(CHECK, "works; the kernel does not report its alignment, and 4096 bytes work"), true)
        }
    }
}

fn alignment(dir: &Path) -> Option<(u32, u32)> {
    let probe = Scratch::create(dir, "probe", OFlags::empty(), 0).ok()?;
    let answer = statx(CWD, &probe.path, AtFlags::empty(), StatxFlags::DIOALIGN).ok()?;
    let reported = StatxFlags::from_bits_retain(answer.stx_mask).contains(StatxFlags::DIOALIGN);
    (reported && answer.stx_dio_offset_align > 0).then_some((answer.stx_dio_mem_align, answer.stx_dio_offset_align))
}

/// How a batch is made durable.
#[derive(Clone, Copy)]
enum Method {
    WriteThenSync,
    SyncedWrite,
}

impl Method {
    fn name(self) -> &'static str {
        match self {
            Self::WriteThenSync => "flush: write, fdatasync",
            Self::SyncedWrite => "flush: O_DSYNC write",
        }
    }

    fn file_name(self) -> &'static str {
        match self {
            Self::WriteThenSync => "sync",
            Self::SyncedWrite => "dsync",
        }
    }
}

fn flushes(dir: &Path, method: Method, timeout: Duration) -> Finding {
    match measure(dir, method, timeout) {
        Ok((histogram, rate)) => {
            let [p50, p99, p999] = [0.5, 0.99, 0.999].map(|quantile| histogram.value_at_quantile(quantile));
            let max = histogram.max();
            let text = format!("4 KiB: p50 {p50} us, p99 {p99} us, p99.9 {p999} us, max {max} us, {rate:.0}/s");
            let level = if p99 > FLUSH_P99_WARN_US { Level::Warn } else { Level::Ok };
            let finding = Finding::new(
                method.name(),
                level,
                text,
                "a disk with power-loss protection flushes in well under 1 ms",
            );
            let finding = finding.with("p50_us", p50).with("p99_us", p99).with("p999_us", p999).with("max_us", max);
            finding.with("per_second", rate.round())
        }
        Err(error) => Finding::bad(method.name(), format!("{error:#}"), "repair the disk or its free space"),
    }
}

/// The median of a direct write of 4 KiB and its fdatasync, in microseconds.
pub(super) fn flush_p50_us(dir: &Path, timeout: Duration) -> Result<u64> {
    Ok(measure(dir, Method::WriteThenSync, timeout)?.0.value_at_quantile(0.5))
}

/// The median time, in microseconds, until a majority of `nodes` concurrent 4 KiB flushes to separate files completes.
/// This is the minimum commit latency of nodes that share one disk.
pub(super) fn majority_flush_p50_us(dir: &Path, nodes: u64, timeout: Duration) -> Result<u64> {
    let scratches = (0..nodes)
        .map(|node| Scratch::create(dir, &format!("node-{node}"), OFlags::DIRECT, FILE_BLOCKS))
        .collect::<std::io::Result<Vec<_>>>()?;
    let nodes = usize::try_from(nodes)?;
    let begin = Barrier::new(nodes + 1);
    let going = AtomicBool::new(true);
    let (done, dones) = mpsc::channel();
    let mut histogram = Histogram::<u64>::new(3)?;
    std::thread::scope(|scope| {
        for scratch in &scratches {
            let (done, begin, going) = (done.clone(), &begin, &going);
            scope.spawn(move || {
                for turn in 0.. {
                    begin.wait();
                    if !going.load(Ordering::Relaxed) {
                        break;
                    }
                    let _ = done.send(scratch.flush(turn).map(|_| Instant::now()));
                }
            });
        }
        let start = Instant::now();
        let mut failed = Ok(());
        for _ in 0..WRITES_MAX {
            let before = Instant::now();
            begin.wait();
            let mut times = Vec::with_capacity(nodes);
            for time in dones.iter().take(nodes) {
                match time {
                    Ok(time) => times.push(time),
                    Err(error) => failed = Err(error),
                }
            }
            times.sort_unstable();
            let Some(majority) = times.get(nodes / 2) else { break };
            histogram += majority.duration_since(before).as_micros() as u64;
            if failed.is_err() || start.elapsed() > timeout {
                break;
            }
        }
        going.store(false, Ordering::Relaxed);
        begin.wait();
        failed
    })?;
    Ok(histogram.value_at_quantile(0.5))
}

fn measure(dir: &Path, method: Method, timeout: Duration) -> Result<(Histogram<u64>, f64)> {
    let flags = match method {
        Method::WriteThenSync => OFlags::DIRECT,
        Method::SyncedWrite => OFlags::DIRECT | DSYNC,
    };
    let scratch = Scratch::create(dir, method.file_name(), flags, FILE_BLOCKS)?;
    let mut histogram = Histogram::new(3)?;
    let start = Instant::now();
    for turn in 0..u64::from(WRITES_MAX) {
        let before = Instant::now();
        match method {
            Method::WriteThenSync => scratch.flush(turn).map(drop)?,
            Method::SyncedWrite => scratch.write(turn)?,
        }
        histogram.record(before.elapsed().as_micros() as u64)?;
        if start.elapsed() > timeout {
            break;
        }
    }
    let rate = histogram.len() as f64 / start.elapsed().as_secs_f64();
    Ok((histogram, rate))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trials_flush_as_the_node_would() {
        let [fast, slow] = [100, 900].map(|us| Finding::ok("flush", "").with("p50_us", us));
        assert_eq!(method_of_node(FlushSetting::Auto, &fast, &slow), Some(FlushMethod::Fdatasync));
        assert_eq!(method_of_node(FlushSetting::Auto, &fast, &fast), Some(FlushMethod::DsyncWrite));
        assert_eq!(method_of_node(FlushSetting::Dsync, &fast, &slow), Some(FlushMethod::DsyncWrite));
        assert_eq!(method_of_node(FlushSetting::Fdatasync, &slow, &fast), Some(FlushMethod::Fdatasync));
        assert_eq!(method_of_node(FlushSetting::Auto, &fast, &Finding::bad("flush", "", "")), None);
    }

    #[test]
    fn free_space_is_compared_with_what_the_node_needs() {
        let dir = tempfile::tempdir().unwrap();
        let small = free_space(dir.path(), 192 << 20).finding;
        assert!(small.contains(&format!("for {}; this node should have 2048 MiB", dir.path().display())), "{small}");

        let huge = free_space(dir.path(), 1 << 60);
        assert_eq!((huge.level, &huge.values["needed_bytes"]), (Level::Warn, &(1_u64 << 60).into()));
    }
}
