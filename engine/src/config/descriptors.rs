//! Fits the connection limits into the process's limit of open files.
//!
//! Invariant: connections cannot use up the file descriptors that the log needs, because those are reserved first.

use super::NodeConfig;
use crate::server::HANDSHAKES_MAX;

/// Descriptors reserved per process: standard streams, locks, listeners, the gateway's own connections.
const PROCESS: u64 = 32;
/// Descriptors reserved per shard: rings, timers, epoll sets, directories, snapshots in progress.
const SHARD: u64 = 22;
/// The most threads that the gateway has beside its first one.
const FURTHER_GATEWAY_THREADS: u64 = 7;
/// Descriptors reserved for the runtime of each of them.
const GATEWAY_RUNTIME: u64 = 3;
/// These threads get at most one in this many of the descriptors that the shards leave.
const GATEWAY_SHARE: u64 = 8;
/// Descriptors reserved for the log of a shard at least, because it grows with the data.
const LOG_FILES_MIN: u32 = 64;

impl NodeConfig {
    /// Descriptors reserved for everything except clients, assuming the usual number of open log files.
    fn descriptors_set_aside(&self, open_files: u64) -> u64 {
        let files = ((2 * self.snapshot_segments).max(LOG_FILES_MIN) + self.segment_pool).min(self.segments_max);
        let links = 2 * self.peers.0.len() as u64;
        let of_shards = u64::from(self.shards) * (SHARD + u64::from(files) + HANDSHAKES_MAX as u64 + links);

        // Each thread of the gateway is a client, with a connection to every shard of every node.
        let of_thread = GATEWAY_RUNTIME + u64::from(self.shards) * self.peers.0.len() as u64;
        let of_gateway = if self.has_gateway() { FURTHER_GATEWAY_THREADS * of_thread } else { 0 };

        // Few connections need few threads, so a tight limit must not go to threads that never start.
        let left = open_files.saturating_sub(PROCESS + of_shards);
        PROCESS + of_shards + of_gateway.min(left / GATEWAY_SHARE)
    }

    fn has_gateway(&self) -> bool {
        let addresses = [&self.http_address, &self.grpc_address, &self.metrics_address, &self.pprof_address];
        addresses.into_iter().any(Option::is_some)
    }

    /// Lowers the connection limits to fit into `open_files`. Returns a warning if it lowered one.
    pub(super) fn keep_within(&mut self, open_files: u64) -> Option<String> {
        let aside = self.descriptors_set_aside(open_files);
        let space = open_files.saturating_sub(aside);
        let serves_http = self.has_gateway();
        let share = if serves_http { space / 2 } else { space };
        let lower = |bound: &mut u32, share: u64| {
            let before = *bound;
            *bound = before.min(u32::try_from(share).unwrap_or(u32::MAX)).max(1);
            *bound < before
        };
        let fewer_clients = lower(&mut self.connections_max, share / u64::from(self.shards.max(1)));
        let rest = space.saturating_sub(u64::from(self.connections_max) * u64::from(self.shards));
        let fewer_http = serves_http && lower(&mut self.http_connections_max, rest);
        (fewer_clients || fewer_http).then(|| {
            let clients = fewer_clients.then(|| format!("{} client connections per shard", self.connections_max));
            let http = fewer_http.then(|| format!("{} HTTP connections", self.http_connections_max));
            let lowered = [clients, http].into_iter().flatten().collect::<Vec<_>>().join(" and ");
            format!(
                "the limit of {open_files} open files allows only {lowered}, because the node itself needs {aside} \
                 files: raise the limit for more (ulimit -n, systemd: LimitNOFILE=)"
            )
        })
    }
}
