//! The reads and writes of each group, by which an operator finds a group that gets more than its share.
//!
//! The log does not show that load: 50,000 reads of one key add no entry to it, and one entry can hold 1,000 writes.
//!
//! Invariant: the counts belong to the shard, not to a replica. So they never decrease, whether a replica is quiesced,
//! or dropped and created again.

use ringraft_raft::GroupId;

/// What a client has asked for. A read that goes through the log to keep its order is still a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestKind {
    Read,
    Write,
}

impl RequestKind {
    /// All kinds, with their labels.
    pub(super) const ALL: [(Self, &'static str); 2] = [(Self::Read, "read"), (Self::Write, "write")];
}

/// The requests of one group, by [`RequestKind`].
pub(crate) type RequestCounts = [u64; RequestKind::ALL.len()];

/// The requests that the groups of a shard have accepted, by group number.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupRequests(Vec<RequestCounts>);

impl GroupRequests {
    /// Counts one request. `group` must be a group of the cluster, because its number bounds the table.
    #[inline]
    pub(crate) fn count(&mut self, group: GroupId, kind: RequestKind) {
        match self.0.get_mut(group.0 as usize) {
            Some(counts) => counts[kind as usize] += 1,
            None => self.count_first(group, kind),
        }
    }

    #[cold]
    fn count_first(&mut self, group: GroupId, kind: RequestKind) {
        let position = group.0 as usize;
        self.0.resize(position + 1, RequestCounts::default());
        self.0[position][kind as usize] = 1;
    }

    /// The counts of a group since the shard started.
    pub(crate) fn of(&self, group: GroupId) -> RequestCounts {
        self.0.get(group.0 as usize).copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_group_and_kind_has_its_own_count() {
        let mut requests = GroupRequests::default();
        requests.count(GroupId(2), RequestKind::Read);
        requests.count(GroupId(30), RequestKind::Write);
        requests.count(GroupId(2), RequestKind::Read);
        requests.count(GroupId(1), RequestKind::Write);

        let counts = [0, 1, 2, 30, 31].map(|group| requests.of(GroupId(group)));
        assert_eq!(counts, [[0, 0], [0, 1], [2, 0], [0, 1], [0, 0]]);
    }
}
