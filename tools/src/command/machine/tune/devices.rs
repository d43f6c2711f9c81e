//! Finds network cards, and reads the NUMA node and interrupts of any device.

use std::path::Path;

use super::cores::{self, Cores};
use super::tree::Tree;

/// A network card.
#[derive(Debug)]
pub(super) struct Card {
    pub(super) name: String,
    /// The NUMA node of the device.
    pub(super) node: Option<u32>,
    pub(super) interrupts: Vec<Interrupt>,
}

/// An interrupt that a driver uses.
#[derive(Debug)]
pub(super) struct Interrupt {
    pub(super) number: u32,
    /// The cores that may handle it.
    pub(super) cores: Cores,
    /// The driver manages its affinity, which therefore cannot be changed.
    pub(super) is_fixed: bool,
}

/// The network cards that are up.
pub(super) fn cards(tree: &Tree) -> Vec<Card> {
    let names = tree.names("/sys/class/net").into_iter();
    let cards = names.filter_map(|name| {
        let dir = format!("/sys/class/net/{name}");
        let device = tree.real(format!("{dir}/device"))?;
        let state = tree.text(format!("{dir}/operstate"));
        let is_up = state.is_some_and(|state| ["up", "unknown"].contains(&state.as_str()));
        is_up.then(|| Card { node: node_of(tree, &device), interrupts: interrupts(tree, &device), name })
    });
    cards.collect()
}

/// The NUMA node of a device; `None` if it has none or it is unknown.
pub(super) fn node_of(tree: &Tree, device: &Path) -> Option<u32> {
    tree.text(tree.nearest_with("numa_node", device)?.join("numa_node"))?.parse().ok()
}

/// The active interrupts of a device, excluding those of its parent bridge.
pub(super) fn interrupts(tree: &Tree, device: &Path) -> Vec<Interrupt> {
    let used = tree.text("/proc/interrupts").unwrap_or_default();
    let used: Vec<u32> = used.lines().filter_map(|line| line.split_once(':')?.0.trim().parse().ok()).collect();
    let Some(device) = tree.nearest_with("irq", device) else { return Vec::new() };
    let mut numbers = tree.names(device.join("msi_irqs"));
    if numbers.is_empty() {
        numbers.extend(tree.text(device.join("irq")));
    }
    let mut numbers: Vec<u32> = numbers.iter().filter_map(|number| number.parse().ok()).collect();
    numbers.sort_unstable();
    let interrupts = numbers.into_iter().filter(|number| used.contains(number)).filter_map(|number| {
        let path = affinity_path(number);
        Some(Interrupt { number, cores: cores::parse(&tree.text(&path)?)?, is_fixed: !tree.is_writable(&path) })
    });
    interrupts.collect()
}

/// The file with the cores that may get an interrupt.
pub(super) fn affinity_path(interrupt: u32) -> String {
    format!("/proc/irq/{interrupt}/smp_affinity_list")
}
