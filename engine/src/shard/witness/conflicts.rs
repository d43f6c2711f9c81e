//! Keeps a copy that may hold acknowledged writes which the other nodes have lost, and makes that loss known.
//!
//! # The problem
//!
//! A witness can come too late: node 1 is an older copy, and has elected a leader with node 3 while node 2 was down.
//! Node 2 then has the only copy of some writes. If it followed that leader, its copy would be overwritten.
//!
//! It finds the *conflict* when the leader's entries or state hashes contradict its own. But the leader may have
//! compacted its log, and a snapshot contradicts nothing. So if node 2 learns that an older copy has voted, it *doubts*
//! its leaders: it takes no snapshot for a group until a state hash has shown that the leader has its entries.
//!
//! Node 2's log may look newer than that of the others. If it won an election, it would contradict both of them, and
//! the group would lose its majority. So where the others have committed entries since, a replica in doubt *abstains*:
//! it does not become a candidate, and no repair waits for its entries.
//!
//! # Invariants
//!
//! - A shard with a conflict takes no part in its groups, over any number of starts. Only an operator ends that, by
//!   discarding its log.
//! - Each peer reports that conflict too, until the shard tells it that the conflict has ended, or its node is removed.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::status_report::LostWritesReport;
use ringraft_net::wire::{Conflict, ConflictCause, WITNESS_SINCE, append_conflict};
use ringraft_raft::{EntryId, GroupId, Index, NodeId};

use crate::group::Group;
use crate::ports::promise_record::PromiseRecord;
use crate::shard::port::ShardPort;
use crate::shard::settings::ShardSettings;

const TOPIC: &str = "lost_writes";

/// The conflicts and doubts of one shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::shard) struct Conflicts {
    own: Option<Conflict>,
    /// Those of the same shard on other nodes.
    of_peers: BTreeMap<NodeId, Conflict>,
    /// By group: the last committed entry when the doubt began.
    doubted: BTreeMap<u32, Index>,
    /// The groups in which a replica abstains while it has doubts. Only this process knows them.
    abstaining: BTreeSet<u32>,
}

impl Conflicts {
    /// Takes this shard's part of the node's record. The part goes by groups, because the number of shards may change.
    pub(super) fn from_record(record: &PromiseRecord, settings: &ShardSettings) -> Self {
        let mut conflicts = Self { doubted: record.doubted.clone(), ..Self::default() };
        conflicts.doubted.retain(|group, _| settings.has_group(*group));

        for lost in record.lost_writes.iter().filter(|lost| settings.has_group(lost.conflict.group)) {
            if lost.node == settings.node.0 {
                conflicts.own = Some(lost.conflict);
            } else {
                conflicts.of_peers.insert(NodeId(lost.node), lost.conflict);
            }
        }
        conflicts
    }

    /// Replaces this shard's part of the node's record.
    pub(super) fn write_into(&self, record: &mut PromiseRecord, settings: &ShardSettings) {
        record.doubted.retain(|group, _| !settings.has_group(*group));
        record.doubted.extend(&self.doubted);

        record.lost_writes.retain(|lost| !settings.has_group(lost.conflict.group));
        record.lost_writes.extend(self.reports(settings));
    }

    /// The conflict because of which this shard keeps its copy.
    pub(in crate::shard) fn own(&self) -> Option<Conflict> {
        self.own
    }

    /// All known conflicts, this shard's own first.
    pub(in crate::shard) fn reports(&self, settings: &ShardSettings) -> impl Iterator<Item = LostWritesReport> {
        let &ShardSettings { node: me, shard, .. } = settings;
        let of_peers = self.of_peers.iter().map(|(node, conflict)| (*node, *conflict));
        let all = self.own.map(|conflict| (me, conflict)).into_iter().chain(of_peers);
        all.map(move |(node, conflict)| LostWritesReport { node: node.0, shard, conflict })
    }

    /// Begins to keep the copy, because a replica has found `conflict`.
    pub(in crate::shard) fn begin(&mut self, conflict: Conflict, shard: &mut ShardPort<'_>) {
        self.own = Some(conflict);
        self.report(shard);
    }

    /// Ends the own conflict and all doubts, because the log that they were about is discarded.
    pub(super) fn on_log_discarded(&mut self) {
        self.own = None;
        self.doubted.clear();
    }

    /// Takes what a peer says of its own conflict.
    pub(in crate::shard) fn on_notice(&mut self, from: NodeId, conflict: Option<Conflict>, settings: &ShardSettings) {
        match conflict.filter(|conflict| settings.has_group(conflict.group)) {
            Some(conflict) => self.of_peers.insert(from, conflict),
            None => self.of_peers.remove(&from),
        };
    }

    /// Tells `node` whether this shard has a conflict.
    pub(in crate::shard) fn tell(&self, node: NodeId, shard: &mut ShardPort<'_>) {
        shard.io.peers.send_since(WITNESS_SINCE, node, |out| append_conflict(out, self.own));
    }

    /// Once a second: repeats the warning, and the notice to the peers.
    pub(in crate::shard) fn report(&mut self, shard: &mut ShardPort<'_>) {
        let removed = shard.settings.topology.removed();
        self.of_peers.retain(|node, _| removed.binary_search(&node.0).is_err());

        // A replica that has taken over as leader is what the others are compared with.
        let is_open = |replica: &Group| !replica.has_taken_over();
        self.doubted.retain(|group, _| shard.groups.get(GroupId(*group)).is_some_and(is_open));

        let text = self.reports(shard.settings).map(|lost| lost.to_string()).collect::<Vec<_>>().join(". Also, ");
        if !text.is_empty() {
            shard.io.warnings.state(TOPIC, text);
        }
        if self.own.is_some() {
            shard.io.warnings.call_operator(TOPIC);
            for node in shard.settings.others() {
                self.tell(node, shard);
            }
        }
    }

    /// Doubts the leaders of all groups that `voter` is a member of, because an older copy of that node has voted. It
    /// has `elected_in` some of them a leader that has committed entries.
    pub(in crate::shard) fn doubt(&mut self, voter: NodeId, elected_in: &[u32], shard: &ShardPort<'_>) {
        self.abstaining.retain(|group| self.doubted.contains_key(group));
        self.abstaining.extend(elected_in.iter().filter(|group| shard.groups.lives_here(GroupId(**group))));

        for replica in shard.groups.iter().filter(|replica| replica.core().membership().contains(voter)) {
            let committed = replica.replication.known_commit();
            if committed > 0 {
                self.doubted.insert(replica.id().0, committed);
            }
        }
    }

    /// Whether the replica of `group` must not lead, because the others may have gone on without its entries.
    #[inline]
    pub(in crate::shard) fn abstains(&self, group: u32) -> bool {
        self.own.is_some() || self.abstaining.contains(&group) && self.doubted.contains_key(&group)
    }

    /// Ends the doubt of a group if it was about entries up to `index`, after which the leader has the same state.
    pub(in crate::shard) fn on_same_state(&mut self, group: u32, index: Index) {
        if self.doubted.get(&group).is_some_and(|doubted| *doubted <= index) {
            self.doubted.remove(&group);
        }
    }

    /// The conflict that the first doubted group for which `is_meant` holds would have.
    pub(in crate::shard) fn first_doubt(&self, is_meant: impl Fn(GroupId) -> bool) -> Option<Conflict> {
        let (&group, &index) = self.doubted.iter().find(|(group, _)| is_meant(GroupId(**group)))?;
        Some(Conflict { group, index, cause: ConflictCause::NotComparable })
    }

    /// Checks that a snapshot which ends with `last` may replace the log of `replica`.
    ///
    /// # Errors
    /// It would replace committed entries that the leader is not known to have.
    pub(in crate::shard) fn check_snapshot(&self, replica: &Group, last: EntryId) -> Result<(), Conflict> {
        let group = replica.id().0;
        match self.doubted.get(&group) {
            Some(&index) if !replica.core().covers(last) => {
                Err(Conflict { group, index, cause: ConflictCause::NotComparable })
            }
            _ => Ok(()),
        }
    }
}
