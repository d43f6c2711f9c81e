//! Tests what the load generator receives from a real cluster in which nodes are paused, killed and added.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use ringraft_load::clock::{Clock, MonotonicClock};
use ringraft_load::nodes::NodeNews;
use ringraft_net::wire::{AdminReply, AdminRequest};
use ringraft_tools::admin;
use ringraft_tools::local_cluster::Shape;
use rustix::process::Signal;

use crate::harness::{TestCluster, eventually, shape};
use crate::load::Load;

const TIMEOUT: Duration = Duration::from_secs(60);

/// A running watch, and what it has reported.
struct Watch {
    clock: MonotonicClock,
    stop: AtomicBool,
    reported: Mutex<Vec<NodeNews>>,
}

/// Ends the watch also if the test fails.
struct Stopper<'a>(&'a AtomicBool);

impl Drop for Stopper<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Watch {
    /// Watches the cluster that has this address while `act` runs.
    fn during(address: String, act: impl FnOnce(&Self)) -> Self {
        let watch = Self { clock: MonotonicClock::start(), stop: AtomicBool::new(false), reported: Mutex::default() };
        let addresses = [address];
        let tls = ringraft_tools::credentials::tls_of(&addresses);
        let record = |news| watch.reported.lock().expect("the lock").push(news);
        thread::scope(|scope| {
            scope.spawn(|| ringraft_bench::watch(&addresses, &tls, watch.clock, &watch.stop, &record));
            let _stopper = Stopper(&watch.stop);
            act(&watch);
        });
        watch
    }

    fn reported(&self) -> Vec<NodeNews> {
        self.reported.lock().expect("the lock").clone()
    }

    /// The times of the events whose text begins like this.
    fn events(&self, begin: &str) -> Vec<u64> {
        let time = |news| match news {
            NodeNews::Event { at_ns, text, .. } if text.starts_with(begin) => Some(at_ns),
            _ => None,
        };
        self.reported().into_iter().filter_map(time).collect()
    }

    fn wait_for(&self, begin: &str) {
        assert!(eventually(TIMEOUT, || self.events(begin).pop()).is_some(), "no \"{begin}\": {:?}", self.reported());
    }

    /// Waits until a node reports anew what it has used.
    fn wait_for_use(&self, id: u64) {
        let now_ns = self.clock.now();
        let is_use = |news: &NodeNews| matches!(*news, NodeNews::Used { at_ns, node, cpu_us: Some(1..), log_flushes: Some(_) } if node == id && at_ns > now_ns);
        eventually(TIMEOUT, || self.reported().iter().any(is_use).then_some(())).expect("it reports what it has used");
    }
}

pub(crate) fn a_pause_a_dead_leader_and_every_entry_are_reported() {
    let mut cluster = TestCluster::start_alone(&shape(3));
    let leader = cluster.leader(0);
    let paused = leader % 3 + 1;
    let watch = Watch::during(cluster.address(leader), |watch| {
        let load = Load::start(&cluster.file().endpoints(), 2, TIMEOUT);
        (1..=3).for_each(|node| watch.wait_for_use(node));
        cluster.signal(paused, Signal::STOP).expect("it runs");
        thread::sleep(Duration::from_secs(1));
        cluster.signal(paused, Signal::CONT).expect("it runs");
        watch.wait_for(&format!("node {paused} did not answer for "));
        load.wait_for_more(50, TIMEOUT);
        cluster.kill(leader).expect("it runs");
        let (next, _) = cluster.wait_for_new_leader(leader);
        watch.wait_for(&format!("node {next} leads "));
        load.stop();
    });
    assert!(!watch.events(&format!("node {leader} did not answer for ")).is_empty(), "{:?}", watch.reported());
    let mut entries = BTreeSet::new();
    for news in watch.reported() {
        if let NodeNews::Times { entries: timed, .. } = news {
            entries.extend(timed.iter().map(|entry| entry.index));
        }
    }
    let ends = entries.first().zip(entries.last()).expect("there are entries");
    assert_eq!(entries.len() as u64, ends.1 - ends.0 + 1, "{entries:?}");
}

#[test]
fn a_node_that_joins_or_restarts_in_a_secured_cluster_is_followed() {
    let mut cluster = TestCluster::start(&Shape { secure: true, shards: 2, groups: 2, ..shape(1) });
    Watch::during(cluster.address(1), |watch| {
        watch.wait_for_use(1);
        let reply = admin::ask_node(&cluster.address(1), &AdminRequest::Snapshot { group: 0 }, TIMEOUT);
        assert!(!matches!(reply, Err(_) | Ok(AdminReply::Refused { .. })), "{reply:?}");
        watch.wait_for("node 1 has a new snapshot of group 0");
        let added = cluster.add_node(None, TIMEOUT, |_| {}).expect("it joins");
        watch.wait_for(&format!("node {added} joins the cluster"));
        watch.wait_for_use(added);
        cluster.kill(added).expect("it runs");
        thread::sleep(Duration::from_millis(300));
        cluster.start_node(added).expect("it starts");
        watch.wait_for(&format!("node {added} did not answer for "));
        watch.wait_for_use(added);
    });
}
