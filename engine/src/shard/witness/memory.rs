//! What a shard remembers of its peers: the highest position that each has told it.
//!
//! The positions are the remark in `wal.reach`, which is written ten times a second under load anyway. For each peer
//! it has the node id, the generation and the sequence, as little-endian `u64`s.
//!
//! Invariant: a remark that is old or missing only proves less.

use std::collections::BTreeMap;

use ringraft_net::wire::LogPosition;
use ringraft_raft::NodeId;
use ringraft_wal::{REMARK_BYTES_MAX, Wal};

const PEER_BYTES: usize = 3 * size_of::<u64>();

/// The positions of the peers.
#[derive(Debug, Default)]
pub(super) struct Memory {
    positions: BTreeMap<NodeId, LogPosition>,
    /// A position has risen since the log got the remark.
    has_news: bool,
}

impl Memory {
    pub(super) fn from_remark(remark: &[u8]) -> Self {
        let (numbers, _) = remark.as_chunks();
        let (peers, _) = numbers.as_chunks();
        let positions = peers.iter().map(|peer: &[[u8; 8]; 3]| {
            let [node, generation, sequence] = peer.map(u64::from_le_bytes);
            (NodeId(node), LogPosition { generation, sequence })
        });
        Self { positions: positions.collect(), has_news: false }
    }

    pub(super) fn of(&self, node: NodeId) -> Option<LogPosition> {
        self.positions.get(&node).copied()
    }

    /// Notes a position of `node`. A lower one may be a late message, or come from an older copy, so it changes nothing.
    pub(super) fn note(&mut self, node: NodeId, position: LogPosition) {
        let highest = self.positions.entry(node).or_default();
        if position > *highest {
            *highest = position;
            self.has_news = true;
        }
    }

    /// Gives the log the positions, if one has risen. The `removed` nodes never link again, and are forgotten.
    pub(super) fn store(&mut self, removed: &[u64], wal: &mut Wal) {
        if !std::mem::take(&mut self.has_news) {
            return;
        }

        self.positions.retain(|node, _| removed.binary_search(&node.0).is_err());
        let peers = self.positions.iter().take(REMARK_BYTES_MAX / PEER_BYTES);
        let numbers = peers.flat_map(|(node, position)| [node.0, position.generation, position.sequence]);
        wal.set_remark(numbers.flat_map(u64::to_le_bytes));
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_remark_is_golden_and_a_position_only_rises() {
        let remark = [7_u64, 1, 258].map(u64::to_le_bytes).concat();
        let mut memory = Memory::from_remark(&remark);
        memory.note(NodeId(7), LogPosition { generation: 1, sequence: 3 });
        assert_eq!(memory.of(NodeId(7)), Some(LogPosition { generation: 1, sequence: 258 }));

        memory.note(NodeId(7), LogPosition { generation: 2, sequence: 3 });
        assert_eq!(memory.of(NodeId(7)), Some(LogPosition { generation: 2, sequence: 3 }));
    }

    proptest! {
        #[test]
        fn any_remark_is_read(remark in prop::collection::vec(any::<u8>(), 0..100)) {
            prop_assert!(Memory::from_remark(&remark).positions.len() <= remark.len() / PEER_BYTES);
        }
    }
}
