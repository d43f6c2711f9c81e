//! Looks at what the machine gives the node, and puts it on the board: its memory budget and the volume of its logs.
//!
//! It runs on a thread of its own, because a file system may take long to answer.
//! Invariant: the space of a shard is its files plus a share of the free space. So its own writes do not change it, and
//! it is right however old it is.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::NodeContext;
use crate::config::ValidNodeConfig;

const ROUND: Duration = Duration::from_millis(250);
/// The thread rests at least this many times as long as it works.
const REST_FACTOR: u32 = 200;
const REST_MAX: Duration = Duration::from_secs(5);

/// Starts the thread.
///
/// # Errors
/// It could not be started.
pub(super) fn start(
    node: Arc<NodeContext>,
    config: Arc<ValidNodeConfig>,
    done: Arc<AtomicBool>,
) -> std::io::Result<()> {
    std::thread::Builder::new().name(String::from("supply")).spawn(move || {
        let mut volume_at = Instant::now();
        while !done.load(Ordering::Relaxed) {
            let resident_bytes = resident_bytes().unwrap_or(0);
            node.board().supply_mut().resident_bytes = resident_bytes;
            let began = Instant::now();
            if began >= volume_at {
                let volume_bytes = volume_bytes(&config.wal_directory(), config.shards).unwrap_or_default();
                node.board().supply_mut().volume_bytes = volume_bytes;
                volume_at = began + (began.elapsed() * REST_FACTOR).min(REST_MAX);
            }
            std::thread::sleep(ROUND);
        }
    })?;
    Ok(())
}

/// The resident memory without the pages of files, which the kernel can take back (proc_pid_statm(5)).
fn resident_bytes() -> Option<u64> {
    let text = fs::read_to_string("/proc/self/statm").ok()?;
    let mut pages = text.split(' ').skip(1).map_while(|field| field.parse::<u64>().ok());
    Some(pages.next()?.saturating_sub(pages.next()?) * rustix::param::page_size() as u64)
}

/// The space of each shard. `None` if a folder is missing, or its file system tells no size.
fn volume_bytes(directory: &Path, shards: u16) -> Option<Vec<u64>> {
    let folders: Vec<_> = (0..shards).map(|shard| directory.join(format!("shard-{shard}"))).collect();
    let devices: Vec<u64> =
        folders.iter().map(|folder| Some(fs::metadata(folder).ok()?.dev())).collect::<Option<_>>()?;
    let space = folders.iter().zip(&devices).map(|(folder, device)| {
        let free = || {
            rustix::fs::statvfs(folder)
                .ok()
                .filter(|found| found.f_blocks > 0)
                .map(|found| found.f_bavail * found.f_frsize)
        };
        let before = free()?;
        let files = fs::read_dir(folder).ok()?.filter_map(|entry| entry.ok()?.metadata().ok());
        let own: u64 = files.map(|file| file.len()).sum();
        let sharers = devices.iter().filter(|other| *other == device).count() as u64;
        Some(own + before.max(free()?) / sharers)
    });
    space.collect()
}
