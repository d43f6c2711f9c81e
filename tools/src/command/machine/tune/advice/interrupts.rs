//! Advice on network and disk interrupts, which preempt a shard if they arrive on its core.

use std::collections::{BTreeMap, BTreeSet};

use super::super::cores::{Cores, show};
use super::super::devices::{Interrupt, affinity_path};
use super::super::disks::Disk;
use super::super::machine::Machine;
use super::super::setting::TuningChange;
use super::{Advice, Remedy, TunedNode};

/// One core can handle a device's interrupts for this many worker cores.
const CORES_PER_INTERRUPT_CORE: usize = 16;

/// Interrupts that should leave the cores of shards, by number, and where each should go.
type Moves<'a> = BTreeMap<u32, (&'a Interrupt, String)>;

/// Cores without shards that can take the interrupts of a device; none if they are too few for that.
fn free_cores(machine: &Machine, shards: &Cores, device: Option<u32>) -> Cores {
    let common = &(&machine.usable - &machine.isolated) - shards;
    let siblings: Cores = shards.iter().filter_map(|core| machine.siblings.get(core)).flatten().copied().collect();
    let near = device.and_then(|node| machine.numa.get(&node)).cloned().unwrap_or_default();
    let quiet = &common - &siblings;
    let enough = machine.usable.len().div_ceil(CORES_PER_INTERRUPT_CORE);
    let choices = [&quiet & &near, quiet, common];
    choices.into_iter().find(|cores| cores.len() >= enough).unwrap_or_default()
}

/// The interrupts that may come to a shard's core.
fn on_shards<'a>(interrupts: &'a [Interrupt], shards: &Cores) -> Vec<&'a Interrupt> {
    interrupts.iter().filter(|interrupt| !interrupt.cores.is_disjoint(shards)).collect()
}

fn names(interrupts: &[Interrupt]) -> String {
    show(&interrupts.iter().flat_map(|interrupt| interrupt.cores.iter().copied()).collect())
}

pub(super) fn of_network(machine: &Machine, node: &TunedNode) -> Advice {
    const CHECK: &str = "network interrupts";
    let cards = || machine.cards.iter().filter(|card| !card.interrupts.is_empty());
    let now: Vec<String> = cards().map(|card| format!("{}: cores {}", card.name, names(&card.interrupts))).collect();
    if now.is_empty() {
        return Advice::not_measured(CHECK, "no network card shows its interrupts");
    }
    let (now, shards) = (now.join(", "), node.cores());
    if shards.is_empty() {
        return Advice::good(CHECK, format!("{now}; the shards have no cores of their own"));
    }
    let (mut moves, mut stay) = (Moves::new(), None);
    for card in cards() {
        let free = free_cores(machine, &shards, card.node);
        for interrupt in on_shards(&card.interrupts, &shards) {
            if interrupt.is_fixed {
                stay = Some("the driver keeps some of them on the cores of shards");
            } else if free.is_empty() {
                stay = Some("there are too few other cores for them");
            } else {
                moves.insert(interrupt.number, (interrupt, show(&free)));
            }
        }
    }
    judge(CHECK, machine, now, &moves, stay)
}

/// A disk with one queue per core signals completions on each shard's own core, which is ideal. Other disks send all
/// completions to one core.
pub(super) fn of_disks(machine: &Machine, node: &TunedNode) -> Advice {
    const CHECK: &str = "disk interrupts";
    let (shards, is_bound) = (node.cores(), !node.cpus.is_empty());
    let cores = if is_bound { &shards } else { &machine.usable };
    let disks = || machine.disks.found.iter().filter(|disk| !disk.interrupts.is_empty());
    let own = |disk: &Disk| cores.iter().filter(|core| has_queue(disk, **core)).count();
    let now: Vec<String> = disks()
        .map(|disk| match own(disk) {
            0 => format!("{}: cores {}", disk.name, names(&disk.interrupts)),
            own => format!("{}: {own} of {} cores have a queue of their own", disk.name, cores.len()),
        })
        .collect();
    if now.is_empty() {
        return Advice::not_measured(CHECK, "no disk shows its interrupts");
    }
    let (mut moves, mut stay) = (Moves::new(), None);
    for disk in disks().filter(|disk| own(disk) < cores.len()) {
        let free = free_cores(machine, &shards, disk.node);
        let disturbing = on_shards(&disk.interrupts, &shards);
        if disturbing.iter().any(|interrupt| interrupt.is_fixed) {
            stay = Some("the driver decides which core gets them");
        } else if free.is_empty() && !disturbing.is_empty() {
            stay = Some("there are too few other cores for them");
        } else {
            moves.extend(disturbing.into_iter().map(|interrupt| (interrupt.number, (interrupt, show(&free)))));
        }
    }
    judge(CHECK, machine, now.join(", "), &moves, stay)
}

fn has_queue(disk: &Disk, core: u16) -> bool {
    disk.interrupts.iter().any(|interrupt| interrupt.cores.len() == 1 && interrupt.cores.contains(&core))
}

/// The advice for a set of interrupts: costly if there are any `moves`, else good. `stay` says why some interrupts
/// cannot leave the cores of shards.
fn judge(check: &'static str, machine: &Machine, now: String, moves: &Moves<'_>, stay: Option<&str>) -> Advice {
    match stay {
        _ if !moves.is_empty() => Advice::costly(check, now, moved(machine, moves)),
        Some(reason) => Advice::good(check, format!("{now}; {reason}")),
        None => Advice::good(check, now),
    }
}

fn moved(machine: &Machine, moves: &Moves<'_>) -> Remedy {
    let targets: BTreeSet<&str> = moves.values().map(|(_, cores)| cores.as_str()).collect();
    let better = format!("cores {}", targets.iter().copied().collect::<Vec<_>>().join(" and "));
    let why = "a shard stops for each interrupt that its core gets";
    if machine.is_balancing {
        let command = "systemctl disable --now irqbalance (it would move them back); then ringraft tune --apply";
        return Remedy::new(better, why, command);
    }
    let commands = targets.iter().map(|target| {
        let numbers = moves.iter().filter(|(_, (_, cores))| cores == target).map(|(number, _)| number.to_string());
        let numbers = numbers.collect::<Vec<_>>().join(" ");
        format!("for i in {numbers}; do echo {target} > /proc/irq/$i/smp_affinity_list; done")
    });
    let command = commands.collect::<Vec<_>>().join("; ");
    let changes = moves.iter().map(|(number, (interrupt, cores))| TuningChange {
        path: affinity_path(*number),
        before: show(&interrupt.cores),
        value: cores.clone(),
    });
    Remedy::new(better, why, command).with(changes.collect())
}
