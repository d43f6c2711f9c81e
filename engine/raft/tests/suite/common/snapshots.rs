//! Compaction and snapshots in the test cluster.

use super::*;
use ringraft_raft::InstallOutcome;

impl Cluster {
    pub(super) fn send_snapshot(&mut self, from: NodeId, to: NodeId) {
        let node = self.node(from.0);
        let (term, base) = (node.core().term(), node.base);
        let entries = node.entries[..base.index as usize].to_vec();
        self.note(format!("{from} -> {to}: snapshot up to {base}"));
        self.snapshots.push(SnapshotOnItsWay { from, to, term, entries });
    }

    /// The node takes a snapshot of what it has applied and compacts its log up to `index`.
    pub fn compact(&mut self, id: u64, index: Index) {
        let node = self.node(id);
        let index = index.min(node.applied);
        if node.core.is_none() || index <= node.base.index {
            return;
        }
        node.base = node.entries[index as usize - 1].id;
        node.wal.push(Record::Base(node.base));
        node.core().compact(index);
        self.note(format!("n{id} compacts up to {index}"));
        self.run(NodeId(id));
    }

    /// Delivers the oldest snapshot in flight. It is durable at the receiver before the core installs it.
    pub fn deliver_snapshot(&mut self) {
        if self.snapshots.is_empty() {
            return;
        }
        let SnapshotOnItsWay { from, to, term, entries } = self.snapshots.remove(0);
        let reaches = self.is_up(to) && !self.cut.contains(&(from, to));
        if let Some(core) = self.node(from.0).core.as_mut() {
            if reaches {
                core.snapshot_sent(to, entries.len() as u64);
            } else {
                core.snapshot_failed(to);
            }
            self.run(from);
        }
        if !reaches {
            return;
        }
        let last = entries.last().map_or(EntryId::ZERO, |entry| entry.id);
        let membership = self.memberships_of(&entries, last.index).current().clone();
        let node = self.nodes.get_mut(&to).expect("a node of the cluster");
        if node.core().install_snapshot(from, term, last, membership) == InstallOutcome::Replaced {
            assert!(last.index > node.applied, "a snapshot never takes state back");
            node.entries.clone_from(&entries);
            node.base = last;
            node.applied = last.index;
            node.wal.push(Record::Snapshot(entries));
            self.note(format!("{to} begins anew at {last}"));
        }
        self.run(to);
    }
}
