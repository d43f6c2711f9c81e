//! Moves the uncommitted entries of a replica without a leader to the end of its shard's log.
//!
//! No snapshot can free uncommitted entries, and segments are freed oldest first. So a group without a majority would
//! let the log grow until the other groups of its shard have no space.
//! Invariant: the entries stay the same. All of them move in one batch or none does, because rewriting the first entry
//! truncates the later ones.

use ringraft_raft::{GroupId, Index, RaftCore};
use ringraft_wal::{ReadTicket, record};

use crate::ports::storage::{ReadOwner, Storage};

/// The entries that are being read for a move.
#[derive(Debug, Default)]
pub(crate) struct TailMover {
    read: Option<ReadTicket>,
    records: Vec<u8>,
}

/// Whether the uncommitted entries of a replica may move, if the log has space for them.
pub(super) fn is_movable(core: &RaftCore, storage: &Storage) -> bool {
    core.leader().is_none()
        && core.durable_index() == core.last().index
        && core.uncommitted_bytes() as usize <= storage.wal.rewrite_bytes_max()
}

fn can_move(core: &RaftCore, storage: &Storage) -> bool {
    is_movable(core, storage) && storage.wal.has_room(core.uncommitted_bytes() as usize)
}

impl TailMover {
    /// Begins a move, if the entries before `end` are in the way and some of them may never be committed.
    pub(super) fn begin(&mut self, group: GroupId, end: Index, core: &RaftCore, storage: &mut Storage) {
        let first = core.commit_index() + 1;
        if self.read.is_none() && first < end && can_move(core, storage) {
            self.read_on(group, first, Vec::new(), storage);
        }
    }

    fn read_on(&mut self, group: GroupId, next: Index, records: Vec<u8>, storage: &mut Storage) {
        let bytes_max = storage.wal.rewrite_bytes_max();
        self.read = storage.read_entries(ReadOwner::Tail, group, next, bytes_max).ok();
        self.records = self.read.map_or_else(Vec::new, |_| records);
    }

    /// Collects records that were read, and rewrites them once all have arrived. `read` is empty if the entries were
    /// replaced or are damaged.
    pub(super) fn on_read(&mut self, ticket: ReadTicket, read: &[u8], core: &RaftCore, storage: &mut Storage) {
        if self.read.take_if(|own| *own == ticket).is_none() {
            return;
        }
        let mut records = std::mem::take(&mut self.records);
        if read.is_empty() || !can_move(core, storage) {
            return;
        }
        records.extend(read);
        let mut rest = &records[..];
        let mut next = core.commit_index() + 1;
        while !rest.is_empty() {
            let header = record::header(rest);
            if header.index != next || core.term_at(next) != Some(header.term) {
                return; // a leader has come meanwhile
            }
            rest = &rest[record::padded_record_length(rest)..];
            next += 1;
        }
        if next <= core.last().index {
            self.read_on(GroupId(record::header(&records).group), next, records, storage);
        } else {
            _ = storage.wal.rewrite(&records, &mut *storage.disk); // or at a later tick
        }
    }
}
