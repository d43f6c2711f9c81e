//! The list of scenarios, with their descriptions, requirements and membership in the short set.
//!
//! A scenario's function contains only the steps. Before it runs, the cluster serves under load. Afterwards `verdict`
//! heals all faults and checks the result.

mod damage;
mod disk;
mod full_disk;
mod kill;
mod late;
mod locks;
mod members;
mod nemesis;
mod partition;
mod pause;
mod paused_disk;
mod space;

use anyhow::Result;

use super::rights::Need;
use super::setup::Setup;
use super::stage::ChaosStage;

/// A scenario.
#[derive(Clone, Copy, Debug)]
pub struct ChaosScenario {
    /// The scenario's name on the command line.
    pub name: &'static str,
    /// What happens.
    pub about: &'static str,
    /// The cluster that the scenario runs on.
    pub setup: Setup,
    /// Whether it is part of the short set.
    pub in_short_set: bool,
    /// The scenario loses acknowledged writes on purpose, to prove that the check detects this.
    pub loses_writes: bool,
    /// The steps.
    pub steps: fn(&mut ChaosStage<'_>) -> Result<()>,
}

const fn scenario(
    name: &'static str,
    about: &'static str,
    steps: fn(&mut ChaosStage<'_>) -> Result<()>,
) -> ChaosScenario {
    ChaosScenario {
        name,
        about,
        setup: Setup {
            nodes: 3,
            groups: 1,
            shards: 1,
            needs: &[],
            memory_bytes: &[],
            image_bytes: 0,
            arguments: &[],
            node_arguments: &[],
        },
        in_short_set: false,
        loses_writes: false,
        steps,
    }
}

impl ChaosScenario {
    const fn nodes(self, nodes: u64) -> Self {
        Self { setup: Setup { nodes, ..self.setup }, ..self }
    }

    const fn groups(self, groups: u32) -> Self {
        Self { setup: Setup { groups, ..self.setup }, ..self }
    }

    const fn shards(self, shards: u16) -> Self {
        Self { setup: Setup { shards, ..self.setup }, ..self }
    }

    const fn needs(self, needs: &'static [Need]) -> Self {
        Self { setup: Setup { needs, ..self.setup }, ..self }
    }

    const fn memory(self, memory_bytes: &'static [u64]) -> Self {
        Self { setup: Setup { memory_bytes, ..self.setup }, ..self }
    }

    const fn images(self, image_bytes: u64) -> Self {
        Self { setup: Setup { image_bytes, ..self.setup }, ..self }.needs(&[Need::Image])
    }

    const fn arguments(self, arguments: &'static [&'static str]) -> Self {
        Self { setup: Setup { arguments, ..self.setup }, ..self }
    }

    const fn node_arguments(self, node_arguments: &'static [&'static [&'static str]]) -> Self {
        Self { setup: Setup { node_arguments, ..self.setup }, ..self }
    }

    const fn short(self) -> Self {
        Self { in_short_set: true, ..self }
    }
}

const NETWORK: &[Need] = &[Need::Network];
const NETWORK_AND_DISK: &[Need] = &[Need::Network, Need::Disk];
const DISK: &[Need] = &[Need::Disk];

/// Nodes whose timers run 12 percent fast, on time, and 12 percent slow.
const SKEWED: &[&[&str]] = &[&["--tick-ms=22"], &["--tick-ms=25"], &["--tick-ms=28"]];

/// Three zones of two nodes.
const ZONES: &[&[&str]] = &[&["--zone=a"], &["--zone=a"], &["--zone=b"], &["--zone=b"], &["--zone=c"], &["--zone=c"]];

/// One replica for each of the three zones.
const THREE_REPLICAS: &[&str] = &["--replication-factor=3"];
/// The nodes serve HTTP and gRPC.
const GATEWAY: &[&str] = &["--http-proxy=on"];
/// Separates the flush from the write, so that the flush alone can fail.
const FDATASYNC: &[&str] = &["--flush-method=fdatasync"];
/// Makes the leader read a follower's missing entries from disk instead of memory.
const SMALL_CACHE: &[&str] = &["--cache-bytes-max=1MiB"];
/// Limits so low that all of them are hit constantly.
const TIGHT: &[&str] = &[
    "--cache-bytes-max=1MiB",
    "--batch-bytes-max=128KiB",
    "--entry-bytes-max=4KiB",
    "--append-bytes-max=4KiB",
    "--inflight-bytes-max=4KiB",
    "--uncommitted-bytes-max=4KiB",
    "--proposals-max=4",
    "--sessions-max=3",
    "--session-window-max=1",
    "--flushes-in-flight-max=1",
];
/// A different flush method setting for each node.
const FLUSH_METHODS: &[&[&str]] = &[&["--flush-method=fdatasync"], &["--flush-method=dsync"], &["--flush-method=auto"]];

/// All scenarios, in the order in which `all` runs them.
pub const SCENARIOS: &[ChaosScenario] = &[
    scenario(
        "leader-kill-catchup",
        "100 keys, kill -9 of the leader, reads and 100 more keys on the next one, the old one comes back and catches up",
        kill::leader_kill_catchup,
    )
    .short(),
    scenario("leader-kill", "kill -9 of the leader: the time to the first write of the next one", kill::leader_kill),
    scenario("majority-kill", "kill -9 of two nodes of three: nothing is acknowledged until one is back", kill::majority),
    scenario("kill-all", "kill -9 of all nodes at once, three times", kill::all).short(),
    scenario("rolling-restart", "every node is stopped in order and started again, the leader last", kill::rolling),
    scenario(
        "membership",
        "three nodes become seven and three again, two of the first leave; then one with a wiped disk is replaced",
        members::grow_and_shrink,
    )
    .groups(4)
    .short(),
    scenario("pause-leader", "the leader sleeps (SIGSTOP) through an election and wakes, three times", pause::leader)
        .short(),
    scenario("pause-follower", "a follower sleeps for long and wakes", pause::follower),
    scenario("clock-skew", "timers 12% fast and slow: no needless election; then a kill of each", pause::clock_skew)
        .node_arguments(SKEWED),
    scenario("minority-partition", "a follower is cut off: nobody notices, and no term is inflated", partition::minority)
        .needs(NETWORK),
    scenario("majority-partition", "the leader and one more of five are cut off from the majority", partition::majority)
        .nodes(5)
        .needs(NETWORK)
        .short(),
    scenario("full-partition", "every node is alone: nothing is acknowledged", partition::full).needs(NETWORK),
    scenario("asymmetric-partition", "the leader hears nobody; then nobody hears the leader", partition::asymmetric)
        .needs(NETWORK)
        .short(),
    scenario("bridge", "two halves of five see each other only through one node", partition::bridge)
        .nodes(5)
        .needs(NETWORK),
    scenario("zones", "each of the three zones of six nodes is cut off in turn: every group serves", partition::zones)
        .nodes(6)
        .groups(12)
        .needs(NETWORK)
        .arguments(THREE_REPLICAS)
        .node_arguments(ZONES),
    scenario("client-partition", "clients cannot reach the leader, which goes on to lead", partition::clients)
        .needs(NETWORK),
    scenario("flapping-partition", "links between random nodes fail and recover for a while", partition::flapping)
        .needs(NETWORK),
    scenario("locks", "holders of a lock are paused, among kills, partitions and wrong clocks: no old token writes", locks::fenced)
        .groups(6)
        .needs(NETWORK),
    scenario("slow-disk-leader", "every request of the leader's disk takes 10 ms longer", disk::slow_leader).needs(DISK),
    scenario("crawling-disk-leader", "they take 100 ms longer: it hands over", disk::crawling_leader).needs(DISK),
    scenario("slow-disks", "every request of every disk takes 100 ms longer", disk::slow_all).needs(DISK),
    scenario("stalled-disks", "no disk answers anything for 8 seconds", disk::stalled_all).needs(DISK),
    scenario("stalled-disk-leader", "the leader's disk answers nothing for 8 seconds", disk::stalled_leader)
        .needs(DISK)
        .short(),
    scenario("stalled-disk-follower", "a follower's disk answers nothing for 8 seconds", disk::stalled_follower)
        .needs(DISK),
    scenario("flush-failure", "a flush of the leader's disk fails, then one of a follower's", disk::flush_failure)
        .needs(DISK)
        .arguments(FDATASYNC)
        .short(),
    scenario("write-failure", "a write of the leader's disk fails", disk::write_failure).needs(DISK),
    scenario("read-failure", "a node starts on a disk that cannot be read, then on one that can", disk::read_failure)
        .needs(DISK),
    scenario("power-loss", "all nodes lose power at once, and what was not flushed, three times", disk::power_loss)
        .needs(DISK)
        .node_arguments(FLUSH_METHODS)
        .short(),
    scenario("power-loss-leader", "the leader loses power, and what was not flushed, three times", disk::power_loss_leader)
        .needs(DISK)
        .node_arguments(FLUSH_METHODS),
    scenario("power-loss-growing", "all nodes lose power while their logs grow by new files, four times", disk::growing)
        .needs(DISK)
        .node_arguments(FLUSH_METHODS),
    scenario("power-loss-paused", "all nodes lose power while the leader commits past its paused disk, twice", paused_disk::plain)
        .needs(DISK)
        .arguments(paused_disk::PATIENT)
        .node_arguments(FLUSH_METHODS)
        .short(),
    scenario("power-loss-paused-snapshots", "the same while all nodes take snapshots", paused_disk::with_snapshots)
        .needs(DISK)
        .arguments(paused_disk::SNAPSHOTS)
        .node_arguments(FLUSH_METHODS),
    scenario("power-loss-paused-majority", "the same, and the old leader comes back with only one follower", paused_disk::bare_majority)
        .needs(DISK)
        .arguments(paused_disk::PATIENT)
        .node_arguments(FLUSH_METHODS),
    ChaosScenario {
        loses_writes: true,
        ..scenario("lying-disks", "disks that only say they flush lose power: the check must find it", disk::lying)
    }
    .needs(DISK)
    .short(),
    scenario("late-writes", "the leader is killed, and its disk ends its last writes after the next start", late::writes)
        .needs(DISK)
        .node_arguments(FLUSH_METHODS)
        .short(),
    scenario("slow-follower-recovery", "a follower that missed much comes back with a slow disk", disk::slow_recovery)
        .needs(DISK)
        .arguments(SMALL_CACHE),
    scenario("damaged-log", "the leader's log is damaged: it stops, and `ringraft repair` heals it", damage::by_command)
        .groups(4)
        .shards(2)
        .short(),
    scenario("damaged-files", "files of a running and of a stopped node are damaged, and it heals unaided", damage::by_itself)
        .arguments(damage::AUTO)
        .short(),
    scenario("full-disk", "the leader's disk fills up and is emptied", full_disk::leader).images(512 << 20),
    scenario("full-disk-follower", "a follower's disk fills up and is emptied", full_disk::follower).images(512 << 20),
    scenario("full-disks", "clients write ten times what the disks hold, through each protocol, and delete it", space::disks)
        .images(192 << 20)
        .arguments(GATEWAY),
    scenario("full-memory", "the same with what the memory holds", space::memory).memory(&[200 << 20; 3]).arguments(GATEWAY).short(),
    scenario("full-memory-follower", "the same with a follower that has half the memory", space::smaller_follower)
        .memory(&[400 << 20, 400 << 20, 200 << 20])
        .arguments(GATEWAY),
    scenario("full-memory-snapshot", "a follower that uses 80% of its memory budget returns by a snapshot", space::snapshot)
        .memory(&[400 << 20; 3])
        .short(),
    scenario("small-volume", "clients overwrite 2.4 MB until twenty times a volume of 1 GiB is written", space::overwrite)
        .nodes(1)
        .groups(6)
        .images(1 << 30)
        .arguments(GATEWAY),
    scenario("nemesis", "40 random faults of processes, links and disks, one upon another", nemesis::random)
        .needs(NETWORK_AND_DISK),
    scenario("nemesis-groups", "the same on four groups and two shards", nemesis::random)
        .groups(4)
        .shards(2)
        .needs(NETWORK_AND_DISK),
    scenario("nemesis-tight", "the same on nodes whose bounds are all but closed", nemesis::random)
        .needs(NETWORK_AND_DISK)
        .arguments(TIGHT),
    scenario("nemesis-five", "the same on five nodes", nemesis::random).nodes(5).needs(NETWORK_AND_DISK),
];

/// The scenario of that name.
#[must_use]
pub fn find(name: &str) -> Option<&'static ChaosScenario> {
    SCENARIOS.iter().find(|scenario| scenario.name == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique() {
        for (number, scenario) in SCENARIOS.iter().enumerate() {
            assert!(SCENARIOS[..number].iter().all(|other| other.name != scenario.name), "{}", scenario.name);
            assert_eq!(find(scenario.name).map(|found| found.name), Some(scenario.name));
        }
    }
}
