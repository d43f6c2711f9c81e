//! Converts between the Raft core's messages and wire messages, field by field.

use ringraft_net::wire::{PeerBody, PeerMessage};
use ringraft_raft::{AppendResult, EntryId, GroupId, Index, Message, Term};

use super::protocol_error::PeerError;

/// The head of an AppendEntries with entries.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Append {
    pub(crate) term: Term,
    pub(crate) prev: EntryId,
    pub(crate) leader_commit: Index,
    pub(crate) count: u32,
}

/// The wire form of a core message. `None` for heartbeats and their responses, which `ports/heartbeats.rs` batches.
pub(crate) fn to_wire(group: GroupId, message: &Message) -> Option<PeerMessage> {
    let body = match *message {
        Message::PreVote { last, .. } => PeerBody::PreVote { last_term: last.term, last_index: last.index },
        Message::PreVoteResponse { granted, .. } => PeerBody::PreVoteResponse { granted },
        Message::RequestVote { last, forced, .. } => {
            PeerBody::RequestVote { last_term: last.term, last_index: last.index, forced }
        }
        Message::RequestVoteResponse { granted, .. } => PeerBody::RequestVoteResponse { granted },
        Message::AppendEntries { prev, leader_commit, count, .. } => {
            PeerBody::AppendEntries { prev_term: prev.term, prev_index: prev.index, leader_commit, count }
        }
        Message::AppendEntriesResponse { result: AppendResult::Accepted { match_index }, .. } => {
            PeerBody::AppendAccepted { match_index }
        }
        Message::AppendEntriesResponse {
            result: AppendResult::Rejected { prev_index, conflict_term, conflict_first_index, last_index },
            ..
        } => PeerBody::AppendRejected { prev_index, conflict_term, conflict_first_index, last_index },
        Message::Heartbeat { .. } | Message::HeartbeatResponse { .. } => return None,
        Message::TimeoutNow { .. } => PeerBody::TimeoutNow,
    };
    Some(PeerMessage { group: group.0, term: message.term(), body })
}

/// Converts a wire message without entries to a core message.
///
/// # Errors
/// An AppendEntries announces entries, but its frame has none.
pub(crate) fn from_wire(message: &PeerMessage) -> Result<(GroupId, Message), PeerError> {
    let term = message.term;
    let message_of_core = match message.body {
        PeerBody::PreVote { last_term, last_index } => {
            Message::PreVote { term, last: EntryId { term: last_term, index: last_index } }
        }
        PeerBody::PreVoteResponse { granted } => Message::PreVoteResponse { term, granted },
        PeerBody::RequestVote { last_term, last_index, forced } => {
            Message::RequestVote { term, last: EntryId { term: last_term, index: last_index }, forced }
        }
        PeerBody::RequestVoteResponse { granted } => Message::RequestVoteResponse { term, granted },
        PeerBody::AppendEntries { prev_term, prev_index, leader_commit, count: 0 } => {
            let prev = EntryId { term: prev_term, index: prev_index };
            Message::AppendEntries { term, prev, leader_commit, count: 0 }
        }
        PeerBody::AppendEntries { count, .. } => return Err(PeerError::EntryCount { announced: count, sent: 0 }),
        PeerBody::AppendAccepted { match_index } => {
            Message::AppendEntriesResponse { term, result: AppendResult::Accepted { match_index } }
        }
        PeerBody::AppendRejected { prev_index, conflict_term, conflict_first_index, last_index } => {
            let result = AppendResult::Rejected { prev_index, conflict_term, conflict_first_index, last_index };
            Message::AppendEntriesResponse { term, result }
        }
        PeerBody::TimeoutNow => Message::TimeoutNow { term },
        question => return Err(PeerError::NotForCore(question)),
    };
    Ok((GroupId(message.group), message_of_core))
}

/// Converts the head of an `Append` frame.
///
/// # Errors
/// The head is not an AppendEntries.
pub(crate) fn append_from_wire(message: &PeerMessage) -> Result<(GroupId, Append), PeerError> {
    match message.body {
        PeerBody::AppendEntries { prev_term, prev_index, leader_commit, count } => {
            let prev = EntryId { term: prev_term, index: prev_index };
            Ok((GroupId(message.group), Append { term: message.term, prev, leader_commit, count }))
        }
        other => Err(PeerError::NoAppend(other)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_message_survives_the_wire() {
        let last = EntryId { term: 3, index: 9 };
        let rejected =
            AppendResult::Rejected { prev_index: 7, conflict_term: 2, conflict_first_index: 5, last_index: 8 };
        let messages = [
            Message::PreVote { term: 4, last },
            Message::PreVoteResponse { term: 4, granted: true },
            Message::RequestVote { term: 4, last, forced: false },
            Message::RequestVote { term: 4, last, forced: true },
            Message::TimeoutNow { term: 4 },
            Message::RequestVoteResponse { term: 4, granted: false },
            Message::AppendEntries { term: 4, prev: last, leader_commit: 6, count: 0 },
            Message::AppendEntriesResponse { term: 4, result: AppendResult::Accepted { match_index: 9 } },
            Message::AppendEntriesResponse { term: 4, result: rejected },
        ];
        for message in messages {
            let wire = to_wire(GroupId(5), &message).expect("a message of its own");
            assert_eq!(from_wire(&wire).ok(), Some((GroupId(5), message)));
        }
        let heartbeat = Message::Heartbeat { term: 4, leader_commit: 6, read_sequence: 11, sent_us: 12 };
        assert_eq!(to_wire(GroupId(5), &heartbeat), None, "it travels with others");
        let with_entries = Message::AppendEntries { term: 4, prev: last, leader_commit: 6, count: 2 };
        let wire = to_wire(GroupId(5), &with_entries).expect("a message of its own");
        assert!(from_wire(&wire).is_err(), "entries need an append frame");
        let (group, append) = append_from_wire(&wire).expect("an append head");
        assert_eq!((group, append.term, append.prev, append.count), (GroupId(5), 4, last, 2));
        assert!(append_from_wire(&to_wire(GroupId(5), &messages[0]).expect("a message of its own")).is_err());
    }
}
