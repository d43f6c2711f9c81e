//! A snapshot of the machine: the kernel's view of its cores, interrupts, clock and memory.
//!
//! Invariant: values that the machine does not expose stay absent. No default can be mistaken for a real value.
//! `advice` evaluates the snapshot.

use std::collections::BTreeMap;
use std::path::PathBuf;

use ringraft_engine::host::on_all_cores;

use super::cores::{self, Cores};
use super::devices::{Card, cards};
use super::disks::Disks;
use super::setting::Setting;
use super::tree::Tree;

/// All inputs of the advice except the node's configuration.
#[derive(Debug)]
pub(super) struct Machine {
    /// Cores that a node may be bound to, those with `isolcpus` included.
    pub(super) usable: Cores,
    /// `isolcpus`: only explicitly pinned threads run on these cores.
    pub(super) isolated: Cores,
    /// Whether the kernel exposes the list of isolated cores, even an empty one.
    pub(super) shows_isolated: bool,
    /// `nohz_full`: a core with a single busy thread has no timer interrupt.
    pub(super) tickless: Cores,
    /// For each core, the logical cores on the same physical core.
    pub(super) siblings: BTreeMap<u16, Cores>,
    /// The cores of each NUMA node.
    pub(super) numa: BTreeMap<u32, Cores>,
    /// The frequency governor of each core.
    pub(super) governors: BTreeMap<u16, Setting>,
    /// Network cards that are up, without virtual interfaces.
    pub(super) cards: Vec<Card>,
    /// `irqbalance` runs, which moves interrupts around.
    pub(super) is_balancing: bool,
    /// The disks below the data directory and the log.
    pub(super) disks: Disks,
    pub(super) clock: Option<Setting>,
    pub(super) transparent_huge_pages: Option<Setting>,
    /// Unused memory that is reserved as huge pages, in bytes.
    pub(super) huge_bytes_free: Option<u64>,
    /// Active swap areas.
    pub(super) swaps: Option<Vec<String>>,
    pub(super) swappiness: Option<u64>,
    /// CPU steal since boot, in thousandths.
    pub(super) steal_permille: Option<u64>,
}

impl Machine {
    /// Reads the files of a tree. `dirs` are those of the node, which need not exist.
    pub(super) fn read(tree: &Tree, dirs: &[PathBuf]) -> Self {
        let list = |path: &str| tree.text(path).as_deref().and_then(cores::parse);
        let isolated = list("/sys/devices/system/cpu/isolated");
        let (shows_isolated, isolated) = (isolated.is_some(), isolated.unwrap_or_default());
        let online = list("/sys/devices/system/cpu/online").unwrap_or_default();
        let memory = tree.text("/proc/meminfo");
        let of_memory = |key: &str| value(memory.as_deref()?, key);
        Self {
            usable: usable(tree, &online),
            isolated,
            shows_isolated,
            tickless: list("/sys/devices/system/cpu/nohz_full").unwrap_or_default(),
            siblings: by_core(&online, |core| list(&format!("{}/topology/thread_siblings_list", dir_of(core)))),
            numa: numa(tree),
            governors: by_core(&online, |core| {
                let dir = format!("{}/cpufreq", dir_of(core));
                Setting::of_two(tree, &format!("{dir}/scaling_governor"), &format!("{dir}/scaling_available_governors"))
            }),
            cards: cards(tree),
            is_balancing: is_running(tree, "irqbalance"),
            disks: Disks::read(tree, dirs),
            clock: Setting::of_two(
                tree,
                &format!("{CLOCK}/current_clocksource"),
                &format!("{CLOCK}/available_clocksource"),
            ),
            transparent_huge_pages: Setting::of_list(tree, "/sys/kernel/mm/transparent_hugepage/enabled"),
            huge_bytes_free: of_memory("HugePages_Free:")
                .zip(of_memory("Hugepagesize:"))
                .map(|(pages, kib)| pages.saturating_mul(kib).saturating_mul(1024)),
            swaps: tree.text("/proc/swaps").as_deref().and_then(swap_areas),
            swappiness: tree.text(SWAPPINESS).and_then(|text| text.parse().ok()),
            steal_permille: tree.text("/proc/stat").as_deref().and_then(steal_permille),
        }
    }

    /// The NUMA nodes of these cores.
    pub(super) fn nodes_of(&self, cores: &Cores) -> Vec<u32> {
        self.numa.iter().filter(|(_, own)| !own.is_disjoint(cores)).map(|(node, _)| *node).collect()
    }

    /// The NUMA node of the first disk that reports one.
    pub(super) fn node_of_disk(&self) -> Option<u32> {
        self.disks.found.iter().find_map(|disk| disk.node)
    }

    /// The NUMA node of the first network card that reports one.
    pub(super) fn node_of_card(&self) -> Option<u32> {
        self.cards.iter().find_map(|card| card.node)
    }
}

const CLOCK: &str = "/sys/devices/system/clocksource/clocksource0";
/// How readily the kernel swaps.
pub(super) const SWAPPINESS: &str = "/proc/sys/vm/swappiness";

fn dir_of(core: u16) -> String {
    format!("/sys/devices/system/cpu/cpu{core}")
}

fn by_core<T>(cores: &Cores, read: impl Fn(u16) -> Option<T>) -> BTreeMap<u16, T> {
    cores.iter().filter_map(|core| Some((*core, read(*core)?))).collect()
}

/// The online cores that this process may use; in a container these can be fewer than the machine has. The affinity
/// mask is widened while it is read, because it may have been narrowed to fewer cores.
fn usable(tree: &Tree, online: &Cores) -> Cores {
    let status = on_all_cores(|| tree.text("/proc/self/status")).unwrap_or_default();
    let allowed = status.lines().find_map(|line| line.strip_prefix("Cpus_allowed_list:")).and_then(cores::parse);
    allowed.map_or_else(|| online.clone(), |allowed| &allowed & online)
}

fn numa(tree: &Tree) -> BTreeMap<u32, Cores> {
    const DIRECTORY: &str = "/sys/devices/system/node";
    let nodes = tree.names(DIRECTORY).into_iter().filter_map(|name| {
        let cores = cores::parse(&tree.text(format!("{DIRECTORY}/{name}/cpulist"))?)?;
        Some((name.strip_prefix("node")?.parse().ok()?, cores))
    });
    nodes.filter(|(_, cores)| !cores.is_empty()).collect() // a node may have memory alone
}

fn is_running(tree: &Tree, program: &str) -> bool {
    let processes = tree.names("/proc").into_iter().filter(|name| name.bytes().all(|byte| byte.is_ascii_digit()));
    processes.into_iter().any(|process| tree.text(format!("/proc/{process}/comm")).as_deref() == Some(program))
}

/// The value of a key in `/proc/meminfo`.
fn value(text: &str, key: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(key))?.split_whitespace().next()?.parse().ok()
}

/// The first word of each line below the heading.
fn swap_areas(text: &str) -> Option<Vec<String>> {
    let areas = text.strip_prefix("Filename")?.lines().skip(1);
    Some(areas.filter_map(|line| line.split_whitespace().next()).map(String::from).collect())
}

/// Computes the steal from the line `cpu user nice system idle iowait irq softirq steal ...`.
fn steal_permille(stat: &str) -> Option<u64> {
    let times = stat.lines().next()?.strip_prefix("cpu ")?.split_whitespace().take(8);
    let times: Vec<u64> = times.map(str::parse).collect::<Result<_, _>>().ok()?;
    let sum = times.iter().fold(0, |sum: u64, time| sum.saturating_add(*time));
    times.get(7)?.saturating_mul(1000).checked_div(sum)
}
