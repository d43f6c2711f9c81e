//! A replica that has served stale reads goes on to, with or without a majority.

use std::collections::BTreeMap;

use ringraft_engine::shard::Shard;

use super::chronicle::Chronicle;
use super::{Checked, Violation};
use crate::node::{Process, SimNode};

#[derive(Debug, Default)]
pub(super) struct StaleReads {
    /// By node and group: the start of a replica that serves, and the snapshots that its node has installed.
    serving: BTreeMap<(usize, u32), (Option<u64>, u64)>,
}

impl StaleReads {
    pub(super) fn check(&mut self, nodes: &[SimNode], chronicle: &Chronicle, was_sent_snapshot: &[bool]) -> Checked {
        let before = std::mem::take(&mut self.serving);
        for (node_index, node) in nodes.iter().enumerate() {
            let shards = || node.process.iter().flat_map(Process::shards);
            // A replica may have to load a leader's snapshot before it serves again. That counts only if one was sent.
            let installed =
                if was_sent_snapshot[node_index] { shards().map(Shard::snapshots_installed).sum() } else { 0 };
            for view in shards().flat_map(Shard::group_views) {
                let (key, run) =
                    ((node_index, view.group), (chronicle.held_since_us(node_index, view.group), installed));
                if view.answers_stale_reads {
                    self.serving.insert(key, run);
                } else if run.0.is_some() && view.base.index > 0 && before.get(&key) == Some(&run) {
                    let seen = format!("group {} on node {} has stopped to serve", view.group, node_index + 1);
                    return Err(Violation::new("stale reads go on", seen));
                }
            }
        }
        Ok(())
    }
}
