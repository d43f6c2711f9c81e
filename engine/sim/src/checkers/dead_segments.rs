//! A log frees a segment of which it needs no entry, without waiting for a snapshot. A full log might never get one.

use std::collections::BTreeMap;

use ringraft_engine::shard::Shard;

use super::{Checked, Violation};

/// Ticks between two checks of a shard.
const PERIOD_TICKS: u64 = 8;
/// In how many checks in a row a shard may show a dead segment.
const CHECKS_MAX: u32 = 2;

/// By node and shard: the checks in a row that have found such a segment.
#[derive(Debug, Default)]
pub(super) struct DeadSegments(BTreeMap<(usize, usize), u32>);

impl DeadSegments {
    pub(super) fn tick(&mut self, node: usize, shard: usize, machine: &Shard) -> Checked {
        if !machine.ticks().is_multiple_of(PERIOD_TICKS) {
            return Ok(());
        }
        let checks = self.0.entry((node, shard)).or_default();
        *checks = if machine.has_dead_segment() { *checks + 1 } else { 0 };
        if *checks <= CHECKS_MAX {
            return Ok(());
        }
        Err(Violation::new("a dead segment is freed", format!("node {} shard {shard} keeps one", node + 1)))
    }
}
