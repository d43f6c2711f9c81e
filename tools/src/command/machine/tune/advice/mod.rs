//! Turns a snapshot of a machine's settings into advice: which ones slow a node down, and which values are better.
//!
//! Invariants: nothing here reads or changes the machine. A setting that the machine does not expose is `NotMeasured`,
//! never good. Only costly settings have changes for `--apply`, so a second run has nothing to do.

mod cores;
mod interrupts;
mod storage;

use std::path::{Path, PathBuf};

use ringraft_engine::config::ValidNodeConfig;
use serde::Serialize;

use super::cores::Cores;
use super::machine::{Machine, SWAPPINESS};
use super::setting::{Setting, TuningChange};
use crate::command::machine::place::NodeLocation;

/// The node settings that affect the advice.
#[derive(Clone, Debug, Default)]
pub(crate) struct TunedNode {
    /// The directories of the node's log and data. The log comes first, because it is flushed for each write.
    pub(crate) dirs: Vec<PathBuf>,
    /// Shards, one thread each.
    pub(crate) shards: u16,
    /// The setting `cpus`; empty if the shards are not pinned.
    pub(crate) cpus: Vec<u16>,
    /// The setting `spin_before_park_us`.
    pub(crate) spin_us: u64,
}

impl TunedNode {
    /// Takes the settings from a configuration or, without one, from the flags and defaults.
    pub(crate) fn of(location: &NodeLocation, config: Option<&ValidNodeConfig>) -> Self {
        let absolute = |dir: &Path| std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
        let Some(config) = config else {
            return Self { dirs: vec![absolute(&location.data_dir)], shards: location.shards, ..Self::default() };
        };
        Self {
            dirs: vec![absolute(&config.wal_directory()), absolute(&config.data_dir)],
            shards: config.shards,
            cpus: config.cpus.0.clone(),
            spin_us: config.spin_before_park_us,
        }
    }

    /// The cores that its shards are bound to.
    fn cores(&self) -> Cores {
        self.cpus.iter().copied().collect()
    }
}

/// The rating of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SettingVerdict {
    /// The value is good, or the best available here.
    Good,
    /// Another value may be better, which depends on what else the machine is for.
    Optional,
    /// The setting makes a node slower than it need be.
    Costly,
    /// The machine does not show it.
    NotMeasured,
}

/// The advice on one setting: its current value and, if there is a better one, how to set it.
#[derive(Debug, Serialize)]
pub(crate) struct Advice {
    /// The name of the setting.
    pub(crate) check: &'static str,
    /// How the setting affects a node.
    pub(crate) verdict: SettingVerdict,
    /// The current value of the setting.
    pub(crate) now: String,
    /// Present if and only if the verdict is `Optional` or `Costly`.
    #[serde(flatten)]
    pub(crate) remedy: Option<Remedy>,
}

/// The action needed to set a better value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Requires {
    /// `ringraft tune --apply` sets it, and it is in effect.
    Apply,
    /// A decision by an operator, who knows the machine's other uses.
    Operator,
    /// A change of the node's configuration, and a restart of the node.
    NodeRestart,
    /// A restart of the machine.
    Reboot,
}

/// A better value and how to set it.
#[derive(Debug, Serialize)]
pub(crate) struct Remedy {
    /// The better value.
    pub(crate) better: String,
    /// The drawback of the current value.
    pub(crate) why: String,
    /// How to change it by hand.
    pub(crate) command: String,
    /// The action needed.
    pub(crate) takes: Requires,
    /// The writes that `--apply` makes; non-empty if and only if `--apply` is all it takes.
    pub(crate) changes: Vec<TuningChange>,
}

impl Remedy {
    fn new(better: impl Into<String>, why: impl Into<String>, command: impl Into<String>) -> Self {
        let (takes, changes) = (Requires::Operator, Vec::new());
        Self { better: better.into(), why: why.into(), command: command.into(), takes, changes }
    }

    fn with(self, changes: Vec<TuningChange>) -> Self {
        Self { takes: Requires::Apply, changes, ..self }
    }

    fn taking(self, takes: Requires) -> Self {
        Self { takes, ..self }
    }
}

impl Advice {
    fn good(check: &'static str, now: impl Into<String>) -> Self {
        Self { check, verdict: SettingVerdict::Good, now: now.into(), remedy: None }
    }

    fn not_measured(check: &'static str, reason: &str) -> Self {
        Self { check, verdict: SettingVerdict::NotMeasured, now: format!("not measured here: {reason}"), remedy: None }
    }

    fn optional(check: &'static str, now: impl Into<String>, remedy: Remedy) -> Self {
        Self { check, verdict: SettingVerdict::Optional, now: now.into(), remedy: Some(remedy) }
    }

    fn costly(check: &'static str, now: impl Into<String>, remedy: Remedy) -> Self {
        Self { check, verdict: SettingVerdict::Costly, now: now.into(), remedy: Some(remedy) }
    }
}

/// Checks every setting, in display order.
pub(super) fn advise(machine: &Machine, node: &TunedNode) -> Vec<Advice> {
    vec![
        cores::cpus(machine, node),
        cores::spin(machine, node),
        cores::isolation(machine, node),
        cores::numa(machine, node),
        interrupts::of_network(machine, node),
        interrupts::of_disks(machine, node),
        governor(machine),
        storage::scheduler(&machine.disks),
        storage::file_times(&machine.disks),
        storage::write_cache(&machine.disks),
        storage::power_loss(&machine.disks),
        clock(machine),
        swap(machine),
        transparent_huge_pages(machine),
        huge_pages(machine),
    ]
}

fn governor(machine: &Machine) -> Advice {
    const CHECK: &str = "governor";
    const FASTEST: &str = "performance";
    let slow: Vec<&Setting> = machine.governors.values().filter(|governor| governor.now != FASTEST).collect();
    if machine.governors.is_empty() {
        return Advice::not_measured(CHECK, "the machine does not show who sets the clock rate of its cores");
    }
    let Some(first) = slow.first() else { return Advice::good(CHECK, FASTEST) };
    let changes: Vec<TuningChange> = slow.iter().filter_map(|governor| governor.to(FASTEST)).collect();
    let why = "a core that was idle begins each request at a low clock rate";
    if changes.is_empty() {
        let command = "choose the profile for performance in the firmware: the driver does not offer this governor";
        return Advice::optional(CHECK, &first.now, Remedy::new(FASTEST, why, command));
    }
    let command = format!("echo {FASTEST} | tee /sys/devices/system/cpu/cpu*/cpufreq/scaling_governor");
    Advice::costly(CHECK, &first.now, Remedy::new(FASTEST, why, command).with(changes))
}

/// Clocks that a program cannot read without a system call.
const SLOW_CLOCKS: [&str; 5] = ["acpi_pm", "hpet", "jiffies", "refined-jiffies", "xen"];
/// Clocks that need no system call, best first.
const FAST_CLOCKS: [&str; 3] = ["tsc", "kvm-clock", "hyperv_clocksource_tsc_page"];

fn clock(machine: &Machine) -> Advice {
    const CHECK: &str = "clock source";
    let Some(clock) = &machine.clock else { return Advice::not_measured(CHECK, "the machine does not name its clock") };
    if !SLOW_CLOCKS.contains(&clock.now.as_str()) {
        return Advice::good(CHECK, &clock.now);
    }
    let why = "each reading of the clock is a slow system call, and a shard reads it all the time";
    let remedy = match FAST_CLOCKS.iter().find_map(|fast| clock.to(fast)) {
        Some(change) => {
            let command = format!("echo {} | tee {}", change.value, change.path);
            Remedy::new(&change.value, why, command).with(vec![change])
        }
        None => Remedy::new("tsc", why, "`dmesg | grep -i tsc` says why the kernel does not offer it"),
    };
    Advice::costly(CHECK, &clock.now, remedy)
}

fn swap(machine: &Machine) -> Advice {
    const CHECK: &str = "swap";
    const LEAST: &str = "1";
    let Some(areas) = &machine.swaps else { return Advice::not_measured(CHECK, "/proc/swaps cannot be read") };
    if areas.is_empty() {
        return Advice::good(CHECK, "none");
    }
    let why = "a shard stalls while the kernel reads its memory back";
    let now = format!("on {}", areas.join(", "));
    match machine.swappiness {
        Some(swappiness) if swappiness > 1 => {
            let change = TuningChange { path: SWAPPINESS.into(), before: swappiness.to_string(), value: LEAST.into() };
            let command = "sysctl -w vm.swappiness=1; or `swapoff -a`, and take the swap areas out of /etc/fstab";
            let remedy = Remedy::new("vm.swappiness = 1, or no swap", why, command).with(vec![change]);
            Advice::costly(CHECK, format!("{now}, vm.swappiness = {swappiness}"), remedy)
        }
        swappiness => {
            let how = swappiness.map_or("vm.swappiness is not measured here", |_| "used only when memory runs out");
            let command = "swapoff -a, and take the swap areas out of /etc/fstab";
            Advice::optional(CHECK, format!("{now}, {how}"), Remedy::new("none", why, command))
        }
    }
}

fn transparent_huge_pages(machine: &Machine) -> Advice {
    const CHECK: &str = "transparent huge pages";
    match &machine.transparent_huge_pages {
        Some(mode) => Advice::good(CHECK, format!("{}; a node switches them off for itself", mode.now)),
        None => Advice::not_measured(CHECK, "the kernel has no such setting"),
    }
}

fn huge_pages(machine: &Machine) -> Advice {
    const CHECK: &str = "huge pages";
    match machine.huge_bytes_free {
        None => Advice::not_measured(CHECK, "/proc/meminfo does not count them"),
        Some(0) => Advice::good(CHECK, "none is reserved in vain"),
        Some(bytes) => {
            let why = "a node keeps its data in memory, and cannot use what is reserved for huge pages";
            let command = "sysctl -w vm.nr_hugepages=0, if no other program needs them";
            let now = format!("{} MiB are reserved and unused", bytes >> 20);
            Advice::optional(CHECK, now, Remedy::new("none", why, command))
        }
    }
}
