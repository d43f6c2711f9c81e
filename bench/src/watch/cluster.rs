//! Watches the nodes of a cluster during a run of the load generator, and passes on their news.
//!
//! ```text
//!   a thread per given address ── the topology ──┐
//!   a thread per shard (`polling`) ── answers ────┴─▶ the caller's thread (`news`, `slow_steps`) ─▶ report_news
//! ```
//! Invariant: the caller's thread never waits for a node. So a silent node delays neither the news of the others nor the
//! end of the watch. A thread that still waits for one then ends at its own time limit.

mod news;
mod polling;
mod slow_steps;

use std::collections::BTreeMap;
use std::net::{SocketAddr, ToSocketAddrs, UdpSocket};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::{Duration, Instant};

use news::News;
use polling::{Received, ShardAddress, ShardPoller, TIMEOUT};
use ringraft_client::blocking::ShardConnection;
use ringraft_load::clock::{Clock, MonotonicClock};
use ringraft_load::nodes::NodeNews;
use ringraft_net::status_report::ShardReport;
use ringraft_net::tls::Tls;
use ringraft_net::wire::Topology;
use slow_steps::SlowSteps;

use crate::watch::system::ServerProcess;

/// How often the queued answers are collected. Blocking on the queue would instead cost a wake-up for each answer.
const ROUND: Duration = Duration::from_millis(100);
/// How long the watch waits for the shards' final answers after it is stopped.
const LAST_TIMEOUT: Duration = Duration::from_millis(800);
/// The most answers that wait to be collected.
const WAITING_MAX: usize = 4_096;

/// The ringraft cluster under test.
#[derive(Clone, Debug, Default)]
pub struct Cluster {
    /// The processes whose CPU, memory and writes are counted. If empty, the local listeners at the endpoints are used,
    /// provided that they cover all nodes.
    pub servers: Vec<ServerProcess>,
    /// Where the load goes; if empty, to `--endpoints`.
    pub endpoints: Vec<String>,
    /// Its native addresses, which are asked for events, costs and steps; all of them if `servers` are given.
    pub watched: Vec<String>,
    /// A writable directory on its data disk, for the disk probe.
    pub dir: Option<PathBuf>,
}

/// How large a ringraft cluster is, and how much of it runs on this machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Layout {
    pub(crate) nodes: u32,
    /// The nodes that share their cores with the generator.
    pub(crate) local_nodes: u32,
    /// The shards of each node.
    pub(crate) shards: u32,
    pub(crate) groups: u32,
}

impl Layout {
    /// Asks these native addresses, and takes the first answer. If none answers, the load will say why.
    pub(crate) fn ask(addresses: &[String], tls: &Tls) -> Option<Self> {
        let (sender, topologies) = mpsc::channel();
        for address in addresses {
            let address = address.clone();
            let sender = sender.clone();
            let tls = tls.clone();
            let ask = move || {
                if let Ok((_, welcome)) = ShardConnection::open(&address, &tls, TIMEOUT) {
                    let _ = sender.send(welcome.topology); // nobody listens after the first answer
                }
            };
            // If a thread cannot start, another address may still answer.
            let _ = thread::Builder::new().spawn(ask);
        }

        // Each thread has a time limit, and the wait ends with the last of them.
        drop(sender);
        topologies.recv().ok().map(|topology| Self::of(&topology, is_local))
    }

    fn of(topology: &Topology, is_local: impl Fn(&str) -> bool) -> Self {
        let first_addresses = topology.nodes.iter().filter_map(|node| node.addresses.first());
        Self {
            nodes: topology.nodes.len() as u32,
            local_nodes: first_addresses.filter(|address| is_local(address)).count() as u32,
            shards: topology.shards.into(),
            groups: topology.groups,
        }
    }
}

/// Whether `HOST:PORT` is on this machine: only then can a socket be bound to its host. Nothing is sent.
fn is_local(address: &str) -> bool {
    let Ok(mut resolved) = address.to_socket_addrs() else { return false };
    resolved.any(|found| UdpSocket::bind(SocketAddr::new(found.ip(), 0)).is_ok())
}

/// Polls the cluster at these native addresses and reports its news until `stop` is set, and once more after that.
pub fn watch(
    addresses: &[String],
    tls: &Tls,
    clock: MonotonicClock,
    stop: &AtomicBool,
    report_news: &(dyn Fn(NodeNews) + Sync),
) {
    let (sender, answers) = mpsc::sync_channel(WAITING_MAX);
    let poller = ShardPoller { tls: tls.clone(), clock, received: sender };
    let mut news = News::new(clock.now());
    let mut slow_steps = SlowSteps::default();
    let mut finders: Vec<_> = addresses.iter().map(|address| poller.find_cluster(address.clone())).collect();
    let mut shards = BTreeMap::new();
    while !stop.load(Ordering::Relaxed) {
        thread::sleep(ROUND);
        for received in answers.try_iter().take(WAITING_MAX) {
            if let Some(topology) = take(received, &mut news, &mut slow_steps, report_news) {
                finders.clear();
                follow(&topology, &mut shards, &poller);
            }
        }
        news.take_ready(clock.now()).into_iter().for_each(report_news);
        slow_steps.take_ready(clock.now()).into_iter().for_each(report_news);
    }
    let (stopped_ns, deadline) = (clock.now(), Instant::now() + LAST_TIMEOUT);
    for shard in shards.values() {
        // Ask for a final poll. Sending fails only if the thread is not running, which can be ignored.
        let _ = shard.send(());
    }
    drop((poller, finders));
    while let Some(rest) = deadline.checked_duration_since(Instant::now())
        && let Ok(received) = answers.recv_timeout(rest)
    {
        take(received, &mut news, &mut slow_steps, report_news);
    }
    news.finish(stopped_ns).into_iter().for_each(report_news);
    slow_steps.take_ready(u64::MAX).into_iter().for_each(report_news);
}

/// The flushes of each node's logs so far; empty if a shard does not report them.
pub(crate) fn flushes_by_node(addresses: &[String], tls: &Tls) -> BTreeMap<u64, u64> {
    let ask = |address: &str| {
        let (mut connection, _) = ShardConnection::open(address, tls, TIMEOUT).ok()?;
        ShardReport::parse(&connection.status().ok()?).ok()
    };
    let shards: Option<Vec<ShardReport>> = thread::scope(|scope| {
        let asked: Vec<_> = addresses.iter().map(|address| scope.spawn(|| ask(address))).collect();
        asked.into_iter().map(|thread| thread.join().ok()?).collect()
    });
    let mut by_node = BTreeMap::new();
    for shard in shards.unwrap_or_default() {
        let flushes: &mut u64 = by_node.entry(shard.node).or_default();
        *flushes = flushes.saturating_add(shard.wal.flushes);
    }
    by_node
}

/// Takes in one answer. Returns a topology if it is the newest so far.
fn take(
    received: Received,
    news: &mut News,
    slow_steps: &mut SlowSteps,
    report_news: &dyn Fn(NodeNews),
) -> Option<Topology> {
    match received {
        Received::Topology { at_ns, topology } => return news.topology(at_ns, &topology).then_some(topology),
        Received::Answer { node, shard, asked_ns, at_ns } => {
            news.answer(node, asked_ns, at_ns);
            slow_steps.sign_of_life((node, shard), at_ns);
        }
        Received::Status { at_ns, status } => {
            news.status(at_ns, &status);
            slow_steps.status(at_ns, &status);
            status.caveats.into_iter().for_each(|text| report_news(NodeNews::Caveat { node: status.node, text }));
        }
        Received::Times { node, shard, at_ns, entries } => {
            slow_steps.times((node, shard), &entries, at_ns);
            report_news(NodeNews::Times { node, entries });
        }
    }
    None
}

/// Starts a thread for each new shard of the topology, and ends those of the shards that it no longer has.
fn follow(topology: &Topology, shards: &mut BTreeMap<ShardAddress, Sender<()>>, poller: &ShardPoller) {
    let mut before = std::mem::take(shards);
    for node in &topology.nodes {
        for (shard, address) in (0..topology.shards).zip(&node.addresses) {
            let target = ShardAddress { node: node.node, shard, address: address.clone() };
            let thread = before.remove(&target).unwrap_or_else(|| poller.ask_shard(target.clone()));
            shards.insert(target, thread);
        }
    }
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::NodeInfo;

    use super::*;

    #[test]
    fn a_layout_counts_the_nodes_of_this_machine() {
        let hosts = (1..).zip(["here", "there", "here"]);
        let nodes = hosts.map(|(node, host)| NodeInfo { node, addresses: vec![format!("{host}:7100")] }).collect();
        let topology = Topology { groups: 6, shards: 2, nodes, ..Topology::default() };

        let layout = Layout::of(&topology, |address| address == "here:7100");
        assert_eq!(layout, Layout { nodes: 3, local_nodes: 2, shards: 2, groups: 6 });
        assert!(is_local("127.0.0.2:7100") && !is_local("no address"));
    }
}
