//! The entries for a lagging follower. They have left the WAL's cache, so they are read from the disk before they are sent.
//!
//! Invariants: messages leave in the order in which the core made them. At most one read is awaited, and it starts at the
//! first message. The core's window bounds the backlog. That window is per group, but all groups share the link, so no read
//! starts while the link is congested. Cached entries then wait here too, unless the group has none in flight.

use std::collections::VecDeque;

use ringraft_raft::{EntryId, Index, Message, NodeId};
use ringraft_wal::{ReadTicket, record};

use super::EntrySender;
use crate::ports::fatal::Fatal;
use crate::ports::peers::Peers;
use crate::ports::storage::{ReadOwner, Storage};

/// The AppendEntries messages for one follower that wait for a disk read.
#[derive(Debug)]
pub(super) struct Backlog {
    pub(super) node: NodeId,
    messages: VecDeque<Message>,
    reading: Option<ReadTicket>,
}

impl Backlog {
    pub(super) fn new(node: NodeId) -> Self {
        Self { node, messages: VecDeque::new(), reading: None }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// Whether the first message needs an entry at or below `index`.
    pub(super) fn starts_before(&self, index: Index) -> bool {
        matches!(self.messages.front(), Some(Message::AppendEntries { prev, .. }) if prev.index < index)
    }

    /// Adds a message. If it does not continue the backlog, the core has started over, and the older messages are dropped.
    /// So a probe that every heartbeat repeats cannot pile up behind a slow disk. The read in flight is still awaited,
    /// because it is usually the right one.
    pub(super) fn push(&mut self, message: Message) {
        if self.messages.back().is_some_and(|last| !continues(last, &message)) {
            self.messages.clear();
        }
        self.messages.push_back(message);
    }

    /// Whether entries wait because the link was congested. [`Self::resume`] must be called later.
    pub(super) fn is_paused(&self) -> bool {
        self.reading.is_none() && !self.messages.is_empty()
    }

    /// Starts to read the entries of the first message, unless the link is congested.
    pub(super) fn start_read(&mut self, leader: EntrySender<'_>, storage: &mut Storage, peers: &Peers) {
        if peers.is_congested(self.node) {
            return;
        }
        let Some(Message::AppendEntries { prev, .. }) = self.messages.front() else { return };
        let bytes_max = leader.core.config().append_bytes_max as usize;
        match storage.read_entries(ReadOwner::Follower(self.node), leader.group, prev.index + 1, bytes_max) {
            Ok(ticket) => self.reading = Some(ticket),
            Err(error) => storage.fail(Fatal::Wal(error.to_string())),
        }
    }

    /// Sends the messages that `records` cover, then those that the cache covers, and starts a read for the rest.
    pub(super) fn on_read(
        &mut self,
        ticket: ReadTicket,
        mut records: &[u8],
        leader: EntrySender<'_>,
        storage: &mut Storage,
        peers: &mut Peers,
    ) {
        if self.reading.take_if(|reading| *reading == ticket).is_none() {
            return; // the read was for a backlog that has been dropped
        }
        // One read serves many messages. With a read for each, a lagging follower would never catch up.
        while let Some(message) = self.messages.pop_front() {
            if let Some(rest) = self.send_records(message, &mut records, leader, peers) {
                self.messages.push_front(rest);
                break;
            }
            if records.is_empty() {
                break;
            }
        }
        self.resume(leader, storage, peers);
    }

    /// Sends the first messages if the cache covers them, and starts a read for the rest.
    pub(super) fn resume(&mut self, leader: EntrySender<'_>, storage: &mut Storage, peers: &mut Peers) {
        while let Some(&message) = self.messages.front() {
            if !leader.send_cached(self.node, message, &storage.wal, peers) {
                return self.start_read(leader, storage, peers);
            }
            self.messages.pop_front();
        }
    }

    /// Sends the entries of `message` that `records` start with, and removes them from `records`. Returns a message for the
    /// entries that are left.
    fn send_records(
        &self,
        message: Message,
        records: &mut &[u8],
        leader: EntrySender<'_>,
        peers: &mut Peers,
    ) -> Option<Message> {
        let Message::AppendEntries { term, prev, leader_commit, count } = message else { return None };
        if !leader.leads_in(term) {
            return None;
        }
        let (mut offset, mut taken, mut last) = (0, 0, prev);
        while taken < count && offset < records.len() {
            let header = record::header(&records[offset..]);
            if header.index != last.index + 1 {
                break;
            }
            offset += record::padded_record_length(&records[offset..]);
            taken += 1;
            last = EntryId { term: header.term, index: header.index };
        }
        if taken == 0 {
            return (!records.is_empty()).then_some(message); // an empty read means that the log has changed
        }
        let (now, later) = records.split_at(offset);
        *records = later;
        let sent = leader.message(term, prev, taken);
        peers.send_append(self.node, leader.group, &sent, |tail| {
            tail.extend_from_slice(now);
            true
        });
        (taken < count).then_some(Message::AppendEntries { term, prev: last, leader_commit, count: count - taken })
    }
}

/// Whether the entries of `next` follow those of `last`.
fn continues(last: &Message, next: &Message) -> bool {
    match (*last, *next) {
        (
            Message::AppendEntries { term, prev, count, .. },
            Message::AppendEntries { term: next_term, prev: next_prev, .. },
        ) => term == next_term && prev.index + u64::from(count) == next_prev.index,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn append(term: u64, prev_index: Index, count: u32) -> Message {
        Message::AppendEntries { term, prev: EntryId { term: 1, index: prev_index }, leader_commit: 0, count }
    }

    #[test]
    fn a_message_that_does_not_continue_the_backlog_replaces_it() {
        let mut backlog = Backlog::new(NodeId(2));
        backlog.push(append(1, 10, 5));
        backlog.push(append(1, 15, 1));
        assert_eq!(backlog.messages.len(), 2);
        backlog.push(append(1, 10, 5));
        assert_eq!(backlog.messages, [append(1, 10, 5)], "a repeated probe");
        backlog.push(append(2, 15, 1));
        assert_eq!(backlog.messages, [append(2, 15, 1)], "another term");
        assert!(backlog.starts_before(16) && !backlog.starts_before(15));
    }
}
