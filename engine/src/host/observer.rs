//! A view of a running node for the other threads of the process.
//!
//! It reads the board and never wakes an executor.
//! Invariant: a reader blocks a shard only for the time it takes to copy a pointer and the counters of each shard.

use std::fs;
use std::net::TcpStream;
use std::panic::RefUnwindSafe;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use procfs_core::FromRead as _;
use procfs_core::process::Stat;
use ringraft_access::{Access, AuditEvent};
use ringraft_net::protocols::{RequestEnd, RequestProtocol, RequestTime};
use ringraft_net::tls::Mode;

use super::NodeContext;
use super::logging::standard_error;
use super::machine::clock::now_us;
use crate::config::ValidNodeConfig;
use crate::metrics::record::Transition;
use crate::metrics::requests::RequestStats;
use crate::metrics::{NodeSample, ProcessSample, render};

/// Passes a connection to the gateway. Returns `false` if too many connections already wait there.
pub(super) type ToGateway = Arc<dyn Fn(TcpStream) -> bool + Send + Sync + RefUnwindSafe>;

/// A view of a node. It is created before the node runs, and attached to it at startup.
#[derive(Clone, Default)]
pub struct Observer {
    node: Arc<OnceLock<Arc<NodeContext>>>,
    /// The access permissions that apply until the node runs.
    access: Arc<Access>,
    stopping: Arc<AtomicBool>,
    /// The statistics of the gateway's requests.
    requests: Arc<Mutex<RequestStats>>,
    /// Whether the owner of this observer starts the node again if the node [asks for that](Self::is_restarting).
    pub can_restart: bool,
    /// Gets the HTTP connections of shard 0, if the gateway shares its port.
    pub to_gateway: Option<ToGateway>,
}

impl Observer {
    /// Creates an observer for a node with this configuration.
    #[must_use]
    pub fn new(config: &ValidNodeConfig) -> Self {
        let is_open = config.tls == Mode::Off;
        let access = if is_open { Access::default() } else { Access::unknown(config.cluster_id.0) };
        Self { access: Arc::new(access), ..Self::default() }
    }

    /// A flag that is set when the node is asked to stop.
    #[must_use]
    pub fn stopping(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.stopping)
    }

    /// Whether the node has stopped by itself, to start with another number of shards.
    #[must_use]
    pub fn is_restarting(&self) -> bool {
        !self.stopping.load(Ordering::Relaxed) && self.node.get().is_some_and(|node| node.board().is_restarting())
    }

    /// Counts a request of the gateway.
    pub fn record(&self, protocol: RequestProtocol, end: RequestEnd, time: RequestTime) {
        self.requests.lock().unwrap_or_else(PoisonError::into_inner).record(protocol, end, Some(time));
    }

    /// Attaches the running node.
    pub(super) fn attach(&self, node: &Arc<NodeContext>) {
        let _ = self.node.set(Arc::clone(node)); // one process runs one node
    }

    /// The node's metrics as OpenMetrics text ([`crate::metrics::CONTENT_TYPE`]). They are up to a second old.
    #[must_use]
    pub fn metrics(&self) -> String {
        let Some(node) = self.node.get() else {
            return render(NodeSample::new(Vec::new(), process()));
        };
        let certificate_ends_us = node.tls.keys().map_or(0, |keys| keys.expires().saturating_mul(1_000_000));
        let (plain_connections, plain_connections_ever) = node.tls.plain();
        let process = ProcessSample { certificate_ends_us, plain_connections, plain_connections_ever, ..process() };
        let board = node.board();
        let samples = board.samples();
        let failures_survived = board.failures_survived();
        drop(board);

        let mut sample = NodeSample::new(samples, process);
        sample.requests.add(&self.requests.lock().unwrap_or_else(PoisonError::into_inner));
        render(NodeSample { failures_survived, recent_crashes: node.crashes.count_at(now_us()), ..sample })
    }

    /// The current access permissions. Before the node runs, only nodes have permissions, unless TLS is off.
    #[must_use]
    pub fn access(&self) -> Arc<Access> {
        self.node.get().map_or_else(|| Arc::clone(&self.access), |node| node.access())
    }

    /// Records an event in the audit log.
    pub fn audit(&self, event: &AuditEvent) {
        if let Some(node) = self.node.get() {
            node.audit.note(event);
        }
    }

    /// The replicas' transitions since the last call, at most the latest thousand. Each is reported once, within a
    /// second or two.
    #[must_use]
    pub fn changes(&self) -> Vec<RoleChange> {
        let transitions = self.node.get().map(|node| node.board().take_transitions()).unwrap_or_default();
        let (now, now_us) = (SystemTime::now(), now_us());
        transitions.into_iter().map(|transition| RoleChange::new(transition, now, now_us)).collect()
    }
}

/// A change of a replica's role, leader or term, with wall-clock times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RoleChange {
    /// The new role, leader and term.
    pub transition: Transition,
    /// The time of the previous change; equal to `at` if there was none.
    pub since: SystemTime,
    /// When it changed.
    pub at: SystemTime,
}

impl RoleChange {
    /// Converts to wall-clock time. `now` and `now_us` are the same instant on the wall clock and the host's clock.
    fn new(transition: Transition, now: SystemTime, now_us: u64) -> Self {
        let time_of = |us: u64| now.checked_sub(Duration::from_micros(now_us.saturating_sub(us))).unwrap_or(now);
        let since_us = if transition.since_us == 0 { transition.at_us } else { transition.since_us };
        Self { transition, since: time_of(since_us), at: time_of(transition.at_us) }
    }
}

/// The machine's boot time, in microseconds since 1970. It is computed once, so that values derived from it are stable:
/// the two clocks are not read atomically, and the wall clock is sometimes adjusted.
fn booted_us() -> u64 {
    static BOOTED_US: OnceLock<u64> = OnceLock::new();
    *BOOTED_US.get_or_init(|| {
        let since_boot = fs::read_to_string("/proc/uptime").unwrap_or_default();
        let up_us = since_boot.split(' ').next().and_then(|seconds| seconds.parse::<f64>().ok()).unwrap_or(0.0) * 1e6;
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO);
        (now.as_micros() as u64).saturating_sub(up_us as u64)
    })
}

/// Reads this process's statistics from `/proc`. Missing values are 0.
fn process() -> ProcessSample {
    let stat = Stat::from_file("/proc/self/stat");
    let ticks_per_second = rustix::param::clock_ticks_per_second().max(1);
    let page_bytes = rustix::param::page_size() as u64;
    let open_fds = fs::read_dir("/proc/self/fd").map_or(0, |entries| entries.count() as u64);
    let (cpu_us, start_us, resident_bytes) = stat
        .map(|stat| of_stat(&stat, ticks_per_second, page_bytes))
        .map_or((0, 0, 0), |(cpu_us, started_us, resident)| (cpu_us, booted_us() + started_us, resident));
    let lines_left_out = standard_error::left_out();
    ProcessSample { cpu_us, resident_bytes, open_fds, start_us, lines_left_out, ..ProcessSample::default() }
}

/// The CPU time of a process and its start time after boot, in microseconds, and its resident bytes.
fn of_stat(stat: &Stat, ticks_per_second: u64, page_bytes: u64) -> (u64, u64, u64) {
    let us = |ticks: u64| ticks * 1_000_000 / ticks_per_second;
    (us(stat.utime + stat.stime), us(stat.starttime), stat.rss * page_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::record::ReplicaState;

    #[test]
    fn the_line_of_a_process_is_read() {
        let read = |line: &str| Stat::from_read(line.as_bytes()).ok().map(|stat| of_stat(&stat, 100, 4_096));
        let begin = "17 (a ) b) S 1 17 17 0 -1 4194304 100 0 0 0 250 50 0 0 20 0 4 0 3000 1048576 300";
        let line = format!("{begin} 18446744073709551615{}", " 0".repeat(27));
        assert_eq!(read(&line), Some((3_000_000, 30_000_000, 1_228_800)));
        assert_eq!(read("17 (a) S 1"), None);
        assert_eq!(read(""), None);
    }

    #[test]
    fn this_process_uses_memory_and_began_in_the_past() {
        let sample = process();
        let now_us = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64;
        assert!(sample.resident_bytes > 100_000 && sample.open_fds > 2, "{sample:?}");
        assert!(
            sample.start_us > now_us - 24 * 3_600 * 1_000_000 && sample.start_us <= now_us + 1_000_000,
            "{sample:?}"
        );
    }

    #[test]
    fn the_start_of_the_process_is_the_same_whenever_it_is_asked_for() {
        let start_us = process().start_us;
        for _ in 0..5 {
            std::thread::sleep(Duration::from_millis(3));
            assert_eq!(process().start_us, start_us);
        }
    }

    #[test]
    fn changes_are_reported_in_the_time_of_day() {
        let now = SystemTime::now();
        let transition = |since_us, at_us| Transition {
            group: 1,
            term: 2,
            state: ReplicaState::Leader,
            before: ReplicaState::Candidate,
            leader: 3,
            since_us,
            at_us,
        };
        let change = RoleChange::new(transition(4_000, 5_000), now, 7_000);
        assert_eq!((change.since, change.at), (now - Duration::from_micros(3_000), now - Duration::from_micros(2_000)));
        let first = RoleChange::new(transition(0, 5_000), now, 7_000);
        assert_eq!((first.since, first.at), (change.at, change.at), "nothing was before");
        let read_later = RoleChange::new(transition(0, 9_000), now, 7_000);
        assert_eq!(read_later.at, now);
        assert!(Observer::default().changes().is_empty());
    }

    #[test]
    fn a_node_that_does_not_run_yet_shows_zeros() {
        let text = Observer::default().metrics();
        assert!(text.contains("\nraft_commits_total 0\n"), "{text}");
        assert!(text.ends_with("# EOF\n"));
    }
}
