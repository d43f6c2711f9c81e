//! Finds the memory budget of a node, and fits its caches and queues into it.
//!
//! Invariant: a limit of any cgroup above the process counts, of version 1 or 2.

use std::fs;
use std::path::{Path, PathBuf};

use super::NodeConfig;

/// The least budget. A node needs about this much without any data.
pub(crate) const BUDGET_BYTES_MIN: u64 = 32 << 20;

/// The memory of an idle HTTP connection.
const HTTP_CONNECTION_BYTES: u64 = 20 << 10;

impl NodeConfig {
    /// The budget now: the setting, or four fifths of what the process may have. The limit of a cgroup may change.
    #[must_use]
    pub fn memory_budget_bytes(&self) -> u64 {
        match self.memory_bytes_max {
            0 => MemoryLimit::of_process().map_or(0, |limit| (limit.bytes / 5 * 4).max(BUDGET_BYTES_MIN)),
            bytes => bytes,
        }
    }

    /// A warning if the kernel would kill the process before it has used up its budget.
    pub(super) fn budget_warning(&self) -> Option<String> {
        let mib = MemoryLimit::of_process().filter(|limit| self.memory_bytes_max > limit.bytes / 8 * 7)?.bytes >> 20;
        Some(format!(
            "memory_bytes_max does not protect this node, which may use only {mib} MiB: set it to at most four fifths \
             of that"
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

/// The most memory that the kernel gives the process.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct MemoryLimit {
    pub(crate) bytes: u64,
    /// The directory of the cgroup of version 2 that has this limit.
    cgroup: Option<PathBuf>,
}

impl MemoryLimit {
    pub(crate) fn of_process() -> Option<Self> {
        Self::under(Path::new("/"))
    }

    /// The memory of the machine, or the lowest limit of the process's cgroups. `root` holds `proc` and `sys`.
    fn under(root: &Path) -> Option<Self> {
        let kib = figure(&read(&root.join("proc/meminfo")), "MemTotal:");
        let mut limits = Vec::from_iter(kib.map(|kib| Self { bytes: kib << 10, cgroup: None }));
        for line in read(&root.join("proc/self/cgroup")).lines() {
            let (mount, path, is_version_2) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
                [_, "", path] => ("sys/fs/cgroup", path, true),
                [_, names, path] if names.split(',').any(|name| name == "memory") => {
                    ("sys/fs/cgroup/memory", path, false)
                }
                _ => continue,
            };
            // A container may see its own cgroup as the root, whatever the path says.
            for dir in Path::new(path.trim_start_matches('/')).ancestors().map(|dir| root.join(mount).join(dir)) {
                let number = |name| read(&dir.join(name)).trim().parse::<u64>().ok();
                let found = if is_version_2 {
                    [number("memory.max"), number("memory.high")]
                } else {
                    // Only version 1 reports the limits of the parents that a cgroup namespace hides.
                    [
                        number("memory.limit_in_bytes"),
                        figure(&read(&dir.join("memory.stat")), "hierarchical_memory_limit"),
                    ]
                };
                limits.extend(
                    found.into_iter().flatten().map(|bytes| Self { bytes, cgroup: is_version_2.then(|| dir.clone()) }),
                );
            }
        }
        limits.into_iter().min()
    }

    /// What the kernel charges against this limit for sockets and its own tables, and cannot take back.
    pub(crate) fn kernel_bytes(&self) -> u64 {
        let stat = self.cgroup.as_ref().map(|dir| read(&dir.join("memory.stat"))).unwrap_or_default();
        ["sock", "slab_unreclaimable", "pagetables", "kernel_stack"]
            .into_iter()
            .filter_map(|name| figure(&stat, name))
            .sum()
    }
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

/// The number in the line of `text` whose first word is `name`.
fn figure(text: &str, name: &str) -> Option<u64> {
    let mut lines = text.lines().map(str::split_whitespace);
    lines.find_map(|mut words| if words.next() == Some(name) { words.next()?.parse().ok() } else { None })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(cgroup: &str, files: &[(&str, &str)]) -> Option<u64> {
        limit_and_kernel(cgroup, files).map(|(bytes, _)| bytes)
    }

    fn limit_and_kernel(cgroup: &str, files: &[(&str, &str)]) -> Option<(u64, u64)> {
        let root = tempfile::tempdir().unwrap();
        let machine = [("proc/meminfo", "MemTotal:        1000 kB\nMemFree: 5 kB\n"), ("proc/self/cgroup", cgroup)];
        for (path, text) in machine.iter().chain(files) {
            fs::create_dir_all(root.path().join(path).parent().unwrap()).unwrap();
            fs::write(root.path().join(path), text).unwrap();
        }
        MemoryLimit::under(root.path()).map(|limit| (limit.bytes, limit.kernel_bytes()))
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
        let stat = ("sys/fs/cgroup/memory/memory.stat", "rss 7\nhierarchical_memory_limit 5000\n");
        assert_eq!(limit(first, &[(root, "6000\n"), stat]), Some(5_000), "a parent outside the namespace");
        assert_eq!(MemoryLimit::under(Path::new("/no such directory")), None);
    }

    #[test]
    fn the_sockets_of_the_cgroup_with_the_limit_count() {
        let stat = (
            "sys/fs/cgroup/a/memory.stat",
            "anon 900\nsock 300\nsock_throttled 7\nslab_reclaimable 50\npagetables 20\n",
        );
        assert_eq!(
            limit_and_kernel("0::/a/b\n", &[("sys/fs/cgroup/a/memory.max", "8000\n"), stat]),
            Some((8_000, 320))
        );
        assert_eq!(limit_and_kernel("0::/a/b\n", &[stat]), Some((1_024_000, 0)));
    }

    #[test]
    fn only_a_small_budget_lowers_the_caches() {
        let within = |budget_bytes| {
            let mut config = NodeConfig::default();
            config.keep_within_memory(budget_bytes);
            config
        };
        assert!(within(0) == NodeConfig::default() && within(8 << 30) == NodeConfig::default());
        assert_eq!((within(320 << 20).cache_bytes_max, within(32 << 20).backlog_bytes_max), (20 << 20, 16 << 20));
    }
}
