//! Advice on cores: pinning of shards, isolation and NUMA locality.

use super::super::cores::{Cores, show};
use super::super::machine::Machine;
use super::{Advice, Remedy, Requires, TunedNode};
use crate::command::machine::cores::PINNED_CORES_MIN;

/// The advised spin time in microseconds: long enough for a flush of a good disk and a round trip to another machine.
const SPIN_US: u64 = 100;
/// The highest acceptable steal time, in thousandths. More means that the hypervisor shares the CPU with other work.
const STEAL_PERMILLE_MAX: u64 = 10;

/// Proposes a core for each shard, assuming one node per machine. The error says why not to pin.
///
/// A shard gets a physical core of its own if there are enough. But `cluster prepare` counts threads, as `nproc` does,
/// and chooses 28 shards for 16 cores with two threads each. Those shards get a thread each.
fn proposal(machine: &Machine, node: &TunedNode) -> Result<Vec<u16>, String> {
    let count = usize::from(node.shards);
    let isolated_threads = &machine.usable & &machine.isolated;
    let shared_threads = &machine.usable - &machine.isolated;

    let isolated = physical(machine, &isolated_threads);
    if isolated.len() >= count {
        return Ok(near(machine, &isolated, count));
    }

    // Skip the first core, which does most of the kernel's work.
    let shared = physical(machine, &shared_threads);
    if shared.len() >= PINNED_CORES_MIN.max(count + 1) {
        return Ok(near(machine, &shared[1..], count));
    }

    // Use threads only if the shards are too many for the physical cores, and not if the machine is merely small. Take
    // the isolated ones first, because nothing else would run there, and leave the kernel its first thread. No NUMA
    // node is preferred now: shards would share its cores while those of another node are idle.
    let mut threads = spread(machine, &isolated_threads);
    threads.extend(spread(machine, &shared_threads).into_iter().skip(1));
    if count >= shared.len() && count <= threads.len() && machine.usable.len() >= PINNED_CORES_MIN {
        threads.truncate(count);
        threads.sort_unstable();
        return Ok(threads);
    }

    let cores = shared_threads.len();
    Err(format!("{count} shard(s) on {cores} core(s) do best if the kernel moves them to one that is idle"))
}

/// The logical cores in the order that shares the fewest physical ones: the first thread of each, then the second.
fn spread(machine: &Machine, cores: &Cores) -> Vec<u16> {
    let earlier_siblings = |core: &u16| {
        machine.siblings.get(core).map_or(0, |all| all.range(..core).filter(|other| cores.contains(other)).count())
    };
    let mut ordered: Vec<u16> = cores.iter().copied().collect();
    ordered.sort_by_key(earlier_siblings);
    ordered
}

/// Whether two of these logical cores are threads of one physical core.
fn share_a_core(machine: &Machine, cores: &[u16]) -> bool {
    physical(machine, &cores.iter().copied().collect()).len() < cores.len()
}

/// One logical core of each physical one.
fn physical(machine: &Machine, cores: &Cores) -> Vec<u16> {
    let is_first =
        |core: &u16| machine.siblings.get(core).is_none_or(|all| all.intersection(cores).next() == Some(core));
    cores.iter().copied().filter(is_first).collect()
}

/// Picks `count` cores, from a single NUMA node if possible. Prefers the disk's node, then the network card's.
fn near(machine: &Machine, cores: &[u16], count: usize) -> Vec<u16> {
    let nodes = machine.node_of_disk().into_iter().chain(machine.node_of_card()).chain(machine.numa.keys().copied());
    let mut chosen = nodes.filter_map(|node| {
        let own = machine.numa.get(&node)?;
        Some(cores.iter().copied().filter(|core| own.contains(core)).collect::<Vec<_>>())
    });
    let mut chosen = chosen.find(|cores| cores.len() >= count).unwrap_or_else(|| cores.to_vec());
    chosen.truncate(count);
    chosen
}

fn listed(cores: &[u16]) -> String {
    cores.iter().map(u16::to_string).collect::<Vec<_>>().join(",")
}

/// The remedy that pins the shards to these cores.
fn bind(better: String, why: impl Into<String>, cores: &[u16]) -> Remedy {
    let cores = listed(cores);
    let command =
        format!("cpus = \"{cores}\" in the node's configuration, if it is the only node here; then restart it");
    Remedy::new(better, why, command).taking(Requires::NodeRestart)
}

/// The setting `cpus`.
pub(super) fn cpus(machine: &Machine, node: &TunedNode) -> Advice {
    const CHECK: &str = "cpus";
    if machine.usable.is_empty() {
        return Advice::not_measured(CHECK, "the machine does not show its cores");
    }
    let proposed = proposal(machine, node);
    let missing = &node.cores() - &machine.usable;
    if !missing.is_empty() {
        let better = proposed.map_or_else(|_| String::from("none"), |cores| listed(&cores));
        let command = format!("cpus = \"{better}\" in the node's configuration");
        let why = format!("the node does not start: it may not use core {}", show(&missing));
        let remedy = Remedy::new(better, why, command).taking(Requires::NodeRestart);
        return Advice::costly(CHECK, listed(&node.cpus), remedy);
    }
    if let Ok(cores) = &proposed
        && share_a_core(machine, &node.cpus)
        && !share_a_core(machine, cores)
    {
        let why = "some shards share a physical core (SMT) while another one is free";
        return Advice::costly(CHECK, listed(&node.cpus), bind(listed(cores), why, cores));
    }
    if !node.cpus.is_empty() {
        return Advice::good(CHECK, listed(&node.cpus));
    }
    match proposed {
        Err(reason) => Advice::good(CHECK, format!("none: {reason}")),
        Ok(cores) if cores.iter().any(|core| machine.isolated.contains(core)) => {
            let why = "the kernel runs no shard on the isolated cores unless it is bound to one";
            Advice::costly(CHECK, "none", bind(listed(&cores), why, &cores))
        }
        Ok(cores) => {
            let why = "when the kernel moves a shard to another core, its caches are left behind";
            Advice::optional(CHECK, "none", bind(listed(&cores), why, &cores))
        }
    }
}

/// The setting `spin_before_park_us`: spinning is advised only on dedicated cores.
pub(super) fn spin(machine: &Machine, node: &TunedNode) -> Advice {
    const CHECK: &str = "spin_before_park_us";
    if machine.usable.is_empty() || !machine.shows_isolated {
        return Advice::not_measured(CHECK, "the machine does not show who else can use its cores");
    }
    let cores = if node.cpus.is_empty() { proposal(machine, node).unwrap_or_default() } else { node.cpus.clone() };
    let others = if cores.is_empty() || !cores.iter().all(|core| machine.isolated.contains(core)) {
        Some("other programs can run on the cores of the shards")
    } else {
        let is_shared = machine.steal_permille.is_some_and(|steal| steal > STEAL_PERMILLE_MAX);
        is_shared.then_some("the host of this virtual machine needs its processors for others, too")
    };
    let set = |us: u64, why: &str| {
        let with = if us > 0 && node.cpus.is_empty() { ", together with cpus" } else { "" };
        let command = format!("spin_before_park_us = {us} in the node's configuration{with}; then restart it");
        Remedy::new(us.to_string(), why, command).taking(Requires::NodeRestart)
    };
    match (node.spin_us, others) {
        (0, Some(others)) => Advice::good(CHECK, format!("0: {others}")),
        (0, None) => {
            let why = "an idle shard sleeps at once, and has to be woken for each request";
            Advice::optional(CHECK, "0", set(SPIN_US, why))
        }
        (us, _) if node.cpus.is_empty() => {
            Advice::optional(CHECK, us.to_string(), set(0, "it has no effect without cpus"))
        }
        (us, None) => Advice::good(CHECK, us.to_string()),
        (us, Some(others)) => {
            let why = format!("an idle shard keeps its core busy, but {others}");
            Advice::costly(CHECK, us.to_string(), set(0, &why))
        }
    }
}

/// Checks whether the shards' cores are isolated. This is optional: `isolcpus` affects the whole machine and needs a
/// reboot.
pub(super) fn isolation(machine: &Machine, node: &TunedNode) -> Advice {
    const CHECK: &str = "isolated cores";
    if !machine.shows_isolated {
        return Advice::not_measured(CHECK, "the kernel does not name them");
    }
    let shown = |cores: &Cores| if cores.is_empty() { String::from("none") } else { show(cores) };
    let now = format!("isolcpus: {}, nohz_full: {}", shown(&machine.isolated), shown(&machine.tickless));
    let shards = node.cores();
    if shards.is_subset(&machine.isolated) {
        return Advice::good(CHECK, now);
    }
    let cores = show(&shards);
    let why = "another program can take a core from its shard for some milliseconds";
    let command = format!("add isolcpus={cores} to the command line of the kernel, and restart the machine");
    let remedy = Remedy::new(format!("isolcpus: {cores}"), why, command).taking(Requires::Reboot);
    Advice::optional(CHECK, now, remedy)
}

/// Checks the NUMA placement of shards, disk and network card.
pub(super) fn numa(machine: &Machine, node: &TunedNode) -> Advice {
    const CHECK: &str = "NUMA";
    match machine.numa.len() {
        0 => return Advice::not_measured(CHECK, "the machine does not show its NUMA nodes"),
        1 => return Advice::good(CHECK, "one node"),
        _ => {}
    }
    let shards = node.cores();
    let at = machine.nodes_of(if shards.is_empty() { &machine.usable } else { &shards });
    let devices = [("disk", machine.node_of_disk()), ("network card", machine.node_of_card())];
    let nodes: Vec<String> = at.iter().map(u32::to_string).collect();
    let locations = devices.iter().map(|(name, node)| match node {
        Some(node) => format!("{name}: {node}"),
        None => format!("{name}: not measured here"),
    });
    let now = format!("shards: {}, {}", nodes.join(" and "), locations.collect::<Vec<_>>().join(", "));
    let known: Vec<u32> = devices.iter().filter_map(|(_, node)| *node).collect();
    if let [one] = at.as_slice()
        && (known.is_empty() || known.contains(one))
    {
        return Advice::good(CHECK, now);
    }
    match proposal(machine, node) {
        Ok(cores) if machine.nodes_of(&cores.iter().copied().collect()).len() == 1 && cores != node.cpus => {
            let why = "memory, disk and network are slower from the cores of another NUMA node";
            Advice::costly(CHECK, now, bind(format!("shards on cores {}", listed(&cores)), why, &cores))
        }
        _ => Advice::good(CHECK, format!("{now}; no node has enough free cores for all shards")),
    }
}
