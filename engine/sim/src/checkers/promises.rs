//! Promises: state that a node reports to its peers is on its disk before the bytes leave (Raft figure 2, thesis 3.8).
//!
//! Acknowledged entries are durable. A vote is durable before it is granted or requested. The term of a message is
//! durable. The checker parses the actual outgoing frames.

use std::fmt::Debug;

use ringraft_engine::ports::views::GroupView;
use ringraft_engine::shard::Shard;
use ringraft_net::frame::{self, Frame, FrameKind};
use ringraft_net::limits::Limits;
use ringraft_net::wire::{self, PeerBody, PeerMessage};
use ringraft_raft::{EntryId, NodeId, Term};

use super::membership::{MembershipChecker, Vote};
use super::repairs::Repairs;
use super::{Checked, ReplicaKey, Violation};

/// Checks the frames that `node` sends to `peer`. Passes each vote, and each request for one, on to `members`, and each
/// answer to a repair on to `repairs`. Returns whether a chunk of a snapshot is among the frames.
pub(crate) fn check(
    node: usize,
    peer: usize,
    bytes: &[u8],
    machine: &Shard,
    (members, repairs): (&mut MembershipChecker, &mut Repairs),
) -> Result<bool, Violation> {
    let mut start = 0;
    let mut has_chunk = false;
    while let Ok(Some(parsed)) = frame::parse(&bytes[start..], &Limits::PEER) {
        start += parsed.total_bytes;
        match parsed.kind {
            FrameKind::Raft | FrameKind::Append => {
                let Ok(message) = wire::view_peer_message(parsed.head) else { continue };
                // A request counts even if its replica is dropped in the same turn.
                let voter = ReplicaKey { node, group: message.group };
                if let PeerBody::PreVote { last_term, last_index }
                | PeerBody::RequestVote { last_term, last_index, .. } = message.body
                {
                    members.asks(voter, message.term, EntryId { term: last_term, index: last_index });
                }
                let Some(view) = machine.group_views().find(|view| view.group == message.group) else { continue };
                if !is_kept(node, peer, &message, &view) {
                    return Err(broken(node, peer, &view, &message));
                }
                let promised = match message.body {
                    PeerBody::RequestVoteResponse { granted: true } => Vote::Given(peer),
                    PeerBody::RequestVote { .. } => Vote::Given(node),
                    PeerBody::PreVoteResponse { granted: true } => Vote::Promised(peer),
                    _ => continue,
                };
                members.vote(voter, message.term, promised, view.last)?;
            }
            FrameKind::Heartbeats | FrameKind::HeartbeatAnswers => check_terms(node, peer, &parsed, machine)?,
            FrameKind::Report if parsed.correlation == wire::REPAIR_ANSWER => {
                let Ok(answer) = wire::view_repair_answer(parsed.head) else { continue };
                repairs.answers(node, peer, usize::from(machine.status().shard), answer.question);
            }
            FrameKind::Snapshot => has_chunk = true,
            _ => {}
        }
    }
    Ok(has_chunk)
}

fn broken(node: usize, peer: usize, view: &GroupView, said: &dyn Debug) -> Violation {
    let replica = ReplicaKey { node, group: view.group };
    let seen = format!("{replica} sends {said:?} to node {} with {view:?}", peer + 1);
    Violation::new("promises stand on the disk", seen)
}

/// Heartbeats and their answers promise nothing but their terms.
fn check_terms(node: usize, peer: usize, parsed: &Frame<'_>, machine: &Shard) -> Checked {
    let terms: Vec<(u32, Term)> = match parsed.kind {
        FrameKind::Heartbeats => wire::view_heartbeats(parsed.head)
            .map(|view| view.heartbeats().map(|heartbeat| (heartbeat.group, heartbeat.term)).collect()),
        _ => wire::view_heartbeat_answers(parsed.head)
            .map(|view| view.answers().map(|answer| (answer.group, answer.term)).collect()),
    }
    .unwrap_or_default();
    for view in machine.group_views() {
        let said =
            terms.iter().find(|(group, term)| *group == view.group && *term > view.durable_hard_state.current_term);
        if let Some((_, term)) = said {
            return Err(broken(node, peer, &view, &format_args!("{:?} of term {term}", parsed.kind)));
        }
    }
    Ok(())
}

fn is_kept(node: usize, peer: usize, message: &PeerMessage, view: &GroupView) -> bool {
    let durable = view.durable_hard_state;
    let term_is_durable = durable.current_term >= message.term;
    let voted = |node_index: usize| {
        let vote = NodeId(node_index as u64 + 1);
        durable.current_term > message.term || (term_is_durable && durable.voted_for == Some(vote))
    };
    match message.body {
        // Only a later leader could have taken back what was acknowledged in an earlier term.
        PeerBody::AppendAccepted { match_index } => {
            term_is_durable && (view.hard_state.current_term > message.term || view.durable_index >= match_index)
        }
        PeerBody::RequestVoteResponse { granted: true } => voted(peer),
        PeerBody::RequestVote { .. } => voted(node),
        PeerBody::RequestVoteResponse { granted: false }
        | PeerBody::AppendRejected { .. }
        | PeerBody::AppendEntries { .. }
        | PeerBody::TimeoutNow => term_is_durable,
        PeerBody::PreVote { .. } | PeerBody::PreVoteResponse { .. } => true,
        PeerBody::ReadIndex { .. } | PeerBody::ReadIndexResponse { .. } => true,
    }
}
