//! Batches the heartbeats and heartbeat responses of all groups to one peer until the turn ends.
//!
//! They are the only messages that idle groups send.
//!
//! ```text
//!   group ── Heartbeat ──> batch for the peer ── end of the turn ──> one frame ──> each group of the peer
//!   group <── HeartbeatResponse ── one frame <── end of its turn ── batch <──────────────┘
//! ```
//! Invariants: a message leaves in the turn that produced it, so a ReadIndex round never waits for a tick. Each replica
//! receives exactly the message that its peer sent. Frames are bounded: a message that does not fit, or has a different
//! timestamp, starts a new frame.
//! The Raft core decides when heartbeats are due. `shard/peer_input.rs` unpacks the frames.

use ringraft_net::link::Outgoing;
use ringraft_net::wire::{HEARTBEATS_MAX, Heartbeat, HeartbeatAnswer, HeartbeatAnswersRef, HeartbeatsRef};
use ringraft_raft::{GroupId, Message};

/// This turn's heartbeats and responses from a shard's groups to one peer.
#[derive(Debug, Default)]
pub(crate) struct HeartbeatBatch {
    heartbeats: Vec<Heartbeat>,
    sent_us: u64,
    answers: Vec<HeartbeatAnswer>,
    /// `sent_us` and `shield_us` of the answers.
    answered_us: (u64, u64),
}

impl HeartbeatBatch {
    /// Adds a heartbeat or a heartbeat response; no other message is allowed. If it cannot share a frame with the
    /// current batch, that batch is queued first. Returns whether `outgoing` got a new frame.
    pub(crate) fn take(&mut self, group: GroupId, message: &Message, outgoing: &mut Outgoing) -> bool {
        let group = group.0;
        match *message {
            Message::Heartbeat { term, leader_commit, read_sequence, sent_us } => {
                let fits = self.sent_us == sent_us && self.heartbeats.len() < HEARTBEATS_MAX;
                let pushed = !fits && self.push_heartbeats(outgoing);
                self.sent_us = sent_us;
                self.heartbeats.push(Heartbeat { group, term, leader_commit, read_sequence });
                pushed
            }
            Message::HeartbeatResponse { term, read_sequence, sent_us, shield_us } => {
                let fits = self.answered_us == (sent_us, shield_us) && self.answers.len() < HEARTBEATS_MAX;
                let pushed = !fits && self.push_answers(outgoing);
                self.answered_us = (sent_us, shield_us);
                self.answers.push(HeartbeatAnswer { group, term, read_sequence });
                pushed
            }
            _ => false,
        }
    }

    /// Queues the batches at the end of a turn. Returns whether `outgoing` got a new frame.
    pub(crate) fn flush(&mut self, outgoing: &mut Outgoing) -> bool {
        let heartbeats = self.push_heartbeats(outgoing);
        self.push_answers(outgoing) || heartbeats
    }

    fn push_heartbeats(&mut self, outgoing: &mut Outgoing) -> bool {
        let frame = HeartbeatsRef { sent_us: self.sent_us, groups: &self.heartbeats };
        let pushed = !self.heartbeats.is_empty() && outgoing.push(|out| _ = frame.append_frame(out));
        self.heartbeats.clear();
        pushed
    }

    fn push_answers(&mut self, outgoing: &mut Outgoing) -> bool {
        let (sent_us, shield_us) = self.answered_us;
        let frame = HeartbeatAnswersRef { sent_us, shield_us, groups: &self.answers };
        let pushed = !self.answers.is_empty() && outgoing.push(|out| _ = frame.append_frame(out));
        self.answers.clear();
        pushed
    }

    /// Discards the batches because the link broke.
    pub(crate) fn clear(&mut self) {
        self.heartbeats.clear();
        self.answers.clear();
    }
}

#[cfg(test)]
mod tests {
    use ringraft_net::frame::{self, FrameKind};
    use ringraft_net::limits::Limits;
    use ringraft_net::wire;

    use super::*;

    fn heartbeat(sent_us: u64) -> Message {
        Message::Heartbeat { term: 2, leader_commit: 3, read_sequence: 4, sent_us }
    }

    /// The groups in each frame.
    fn frames(outgoing: &mut Outgoing) -> Vec<(FrameKind, u64, usize)> {
        let bytes = outgoing.take().unwrap_or_default();
        let (mut left, mut found) = (&bytes[..], Vec::new());
        while let Some(parsed) = frame::parse(left, &Limits::PEER).expect("frames") {
            found.push(match parsed.kind {
                FrameKind::Heartbeats => {
                    let view = wire::view_heartbeats(parsed.head).expect("heartbeats");
                    (parsed.kind, view.sent_us.to_native(), view.heartbeats().len())
                }
                _ => {
                    let view = wire::view_heartbeat_answers(parsed.head).expect("answers");
                    (parsed.kind, view.sent_us.to_native(), view.answers().len())
                }
            });
            left = &left[parsed.total_bytes..];
        }
        outgoing.give_back(bytes);
        found
    }

    #[test]
    fn a_turn_makes_one_frame_of_each_kind() {
        let (mut batch, mut outgoing) = (HeartbeatBatch::default(), Outgoing::new(1 << 20));
        for group in 0..3 {
            assert!(!batch.take(GroupId(group), &heartbeat(9), &mut outgoing));
            let answer = Message::HeartbeatResponse { term: 2, read_sequence: 4, sent_us: 8, shield_us: 7 };
            assert!(!batch.take(GroupId(group), &answer, &mut outgoing));
        }
        assert!(outgoing.is_empty(), "until the turn ends");
        assert!(batch.flush(&mut outgoing));
        assert_eq!(frames(&mut outgoing), [(FrameKind::Heartbeats, 9, 3), (FrameKind::HeartbeatAnswers, 8, 3)]);
        assert!(!batch.flush(&mut outgoing), "each once");
    }

    #[test]
    fn frames_are_bounded_and_of_one_time() {
        let (mut batch, mut outgoing) = (HeartbeatBatch::default(), Outgoing::new(1 << 20));
        for group in 0..HEARTBEATS_MAX as u32 + 1 {
            batch.take(GroupId(group), &heartbeat(9), &mut outgoing);
        }
        batch.take(GroupId(5_000), &heartbeat(10), &mut outgoing);
        batch.flush(&mut outgoing);
        let expected = [(9, HEARTBEATS_MAX), (9, 1), (10, 1)];
        assert_eq!(frames(&mut outgoing), expected.map(|(sent_us, groups)| (FrameKind::Heartbeats, sent_us, groups)));
    }

    #[test]
    fn what_was_batched_for_a_broken_link_is_forgotten() {
        let (mut batch, mut outgoing) = (HeartbeatBatch::default(), Outgoing::new(1 << 20));
        batch.take(GroupId(1), &heartbeat(9), &mut outgoing);
        batch.clear();
        assert!(!batch.flush(&mut outgoing) && outgoing.is_empty());
    }
}
