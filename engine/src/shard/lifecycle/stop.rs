//! The graceful stop of a shard: it refuses new requests, hands leadership over, and waits for the disk.

use crate::group::Group;
use crate::shard::Shard;

impl Shard {
    /// Refuses new requests from now on and hands leadership over.
    pub fn begin_stop(&mut self) {
        if !std::mem::replace(&mut self.stopping, true) {
            self.groups.for_each(|group| {
                group.leadership.on_stop();
                group.watches.end_all("this node is stopping; ask another node", &mut self.io.clients);
            });
            self.follow_condition();
        }
    }

    /// Whether all requests are answered, no leadership transfer is pending, and all accepted records are durable.
    #[must_use]
    pub fn is_drained(&self) -> bool {
        let waiting: usize = self.groups.iter().map(Group::waiting).sum();
        let handed_over = !self.groups.iter().any(|group| group.core().transfer_target().is_some());
        let is_answered = waiting == 0
            && self.waiting.is_empty()
            && self.redis.is_drained()
            && self.io.clients.leaderless.is_empty()
            && !self.io.clients.has_answerable_reads();
        is_answered && handed_over && self.io.storage.wal.durable_sequence() >= self.io.storage.wal.accepted_sequence()
    }

    /// Takes no more entries from leaders, so that the end of the log can be marked.
    pub(crate) fn close_log(&mut self) {
        self.is_closed = true;
    }

    /// Whether the end of the log is confirmed by its durability marks (empty batches after the last flush) and
    /// recorded in `wal.reach`, and any conflict is stored.
    /// This is never true while the log is still being written, as it is on a follower that
    /// accepts entries.
    #[must_use]
    pub fn is_marked(&self) -> bool {
        !self.io.storage.wal.wants_mark() && self.io.storage.wal.is_reach_noted() && self.witness.are_conflicts_saved()
    }
}
