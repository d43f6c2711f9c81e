//! Finds the memory budget of a node, and fits its caches and queues into it.
//!
//! Invariant: a limit of any cgroup above the process counts, of version 1 or 2.

use std::fs;
use std::path::Path;

use super::NodeConfig;

/// The least budget. A node needs about this much without any data.
pub(super) const BUDGET_BYTES_MIN: u64 = 32 << 20;

/// The memory of an idle HTTP connection.
const HTTP_CONNECTION_BYTES: u64 = 20 << 10;

impl NodeConfig {
    /// The budget now: the setting, or four fifths of what the process may have. The limit of a cgroup may change.
    #[must_use]
    pub fn memory_budget_bytes(&self) -> u64 {
        match self.memory_bytes_max {
            0 => limit_bytes(Path::new("/")).map_or(0, |bytes| (bytes / 5 * 4).max(BUDGET_BYTES_MIN)),
            bytes => bytes,
        }
    }

    /// A warning if the kernel would kill the process before it has used up its budget.
    pub(super) fn budget_warning(&self) -> Option<String> {
        let mib = limit_bytes(Path::new("/")).filter(|bytes| self.memory_bytes_max > bytes / 8 * 7)? >> 20;
        Some(format!(
            "memory_bytes_max does not protect this node, which may have {mib} MiB: set it to at most four fifths of that"
        ))
    }

    /// Lowers the limits of caches and queues to their shares of `budget_bytes`, but not below what they need to work.
    pub(super) fn keep_within_memory(&mut self, budget_bytes: u64) {
        if budget_bytes == 0 {
            return;
        }
        if self.http_connections_max == Self::default().http_connections_max {
            let fitting = u32::try_from(budget_bytes / 16 / HTTP_CONNECTION_BYTES).unwrap_or(u32::MAX);
            self.http_connections_max = self.http_connections_max.min(fitting);
        }
        let of_shard = budget_bytes / u64::from(self.shards.max(1));
        // A cache that was made larger on purpose may take more.
        let cache_share = if self.cache_bytes_max > Self::default().cache_bytes_max { 2 } else { 16 };
        for (bound, share, least) in [
            (&mut self.cache_bytes_max, of_shard / cache_share, 1 << 20),
            (&mut self.backlog_bytes_max, of_shard / 16, 16 << 20),
            (&mut self.peer_queue_bytes_max, of_shard / 32, self.inflight_bytes_max),
            (&mut self.http_answers_bytes_max, budget_bytes / 16, 8 << 20),
        ] {
            *bound = (*bound).min(share.max(least));
        }
    }
}

/// The memory of the machine, or the lowest limit of the process's cgroups. `root` holds `proc` and `sys`.
fn limit_bytes(root: &Path) -> Option<u64> {
    let read = |path: &Path| fs::read_to_string(path).unwrap_or_default();
    let meminfo = read(&root.join("proc/meminfo"));
    let kib = meminfo
        .lines()
        .find_map(|line| line.strip_prefix("MemTotal:")?.trim_end_matches("kB").trim().parse::<u64>().ok());
    let mut limits = Vec::from_iter(kib.map(|kib| kib << 10));
    for line in read(&root.join("proc/self/cgroup")).lines() {
        let (mount, names, path): (_, &[&str], _) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
            [_, "", path] => ("sys/fs/cgroup", &["memory.max", "memory.high"], path),
            [_, names, path] if names.split(',').any(|name| name == "memory") => {
                ("sys/fs/cgroup/memory", &["memory.limit_in_bytes"], path)
            }
            _ => continue,
        };
        // A container may see its own cgroup as the root, whatever the path says.
        let folders = Path::new(path.trim_start_matches('/')).ancestors().map(|folder| root.join(mount).join(folder));
        let files = folders.flat_map(|folder| names.iter().map(move |name| folder.join(name)));
        limits.extend(files.filter_map(|file| read(&file).trim().parse::<u64>().ok()));
    }
    limits.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(cgroup: &str, files: &[(&str, &str)]) -> Option<u64> {
        let root = tempfile::tempdir().unwrap();
        let machine = [("proc/meminfo", "MemTotal:        1000 kB\nMemFree: 5 kB\n"), ("proc/self/cgroup", cgroup)];
        for (path, text) in machine.iter().chain(files) {
            fs::create_dir_all(root.path().join(path).parent().unwrap()).unwrap();
            fs::write(root.path().join(path), text).unwrap();
        }
        limit_bytes(root.path())
    }

    #[test]
    fn the_lowest_limit_above_the_process_counts() {
        let (own, above) = ("sys/fs/cgroup/a/b/memory.max", "sys/fs/cgroup/a/memory.max");
        assert_eq!(limit("0::/a/b\n", &[(own, "max\n")]), Some(1_024_000));
        assert_eq!(limit("0::/a/b\n", &[(own, "9000\n"), (above, "8000\n")]), Some(8_000));
        assert_eq!(limit("0::/\n", &[("sys/fs/cgroup/memory.high", "7000\n")]), Some(7_000));
        let (first, root) = ("5:cpu:/x\n4:memory:/docker/1f\n0::/\n", "sys/fs/cgroup/memory/memory.limit_in_bytes");
        assert_eq!(limit(first, &[(root, "9223372036854771712\n")]), Some(1_024_000));
        assert_eq!(limit(first, &[(root, "6000\n")]), Some(6_000), "a container sees its cgroup as the root");
        assert_eq!(limit_bytes(Path::new("/no such folder")), None);
    }

    #[test]
    fn only_a_small_budget_lowers_the_caches() {
        let within = |budget_bytes| {
            let mut config = NodeConfig::default();
            config.keep_within_memory(budget_bytes);
            config
        };
        assert!(within(0) == NodeConfig::default() && within(4 << 30) == NodeConfig::default());
        assert_eq!((within(320 << 20).cache_bytes_max, within(32 << 20).backlog_bytes_max), (20 << 20, 16 << 20));
    }
}
