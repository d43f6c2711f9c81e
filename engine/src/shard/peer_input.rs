//! Cuts the bytes of a peer into frames, and gives each to its replica or to the control plane.

use ringraft_net::frame::{self, Frame, FrameKind};
use ringraft_net::limits::Limits;
use ringraft_net::wire::{self, Heartbeat, HeartbeatAnswer, PeerBody, PeerMessage, Tagged};
use ringraft_raft::{EntryId, GroupId, Message, NodeId, QuiescedStep};

use super::port::{ShardPort, port};
use super::resources::on_stranded;
use super::witness::{Conflicts, Witness};
use super::{Shard, condition, links};
use crate::group::Group;
use crate::group::reads::ReadIndexId;
use crate::ports::convert;
use crate::ports::io::Io;
use crate::ports::protocol_error::PeerError;

impl Shard {
    /// Processes bytes from the peer `from`. Returns how many were consumed; the rest is an incomplete frame.
    ///
    /// # Errors
    /// The link must close: a frame or its records are damaged or do not belong here, or `from` was removed from the
    /// cluster, which it learns when it dials again.
    pub fn peer_bytes(&mut self, from: NodeId, bytes: &[u8]) -> Result<usize, String> {
        self.peer_frames(from, bytes).map_err(|error| error.to_string())
    }

    fn peer_frames(&mut self, from: NodeId, bytes: &[u8]) -> Result<usize, PeerError> {
        if self.settings.topology.removed().binary_search(&from.0).is_ok() {
            return Err(PeerError::Removed(from));
        }
        if !bytes.is_empty() {
            self.links.on_bytes();
        }

        let limits = Limits { frame_bytes_max: Limits::PEER.frame_bytes_max, ..self.settings.limits.client() };
        let mut start = 0;
        while let Some(parsed) = frame::parse(&bytes[start..], &limits)? {
            start += parsed.total_bytes;
            let is_absent = self.founding.is_newcomer() || !self.takes_part();
            if is_absent && !matches!(parsed.kind, FrameKind::Report | FrameKind::TransferWish) {
                continue; // to the other nodes' groups, this node appears to be down
            }
            if self.is_closed && parsed.kind == FrameKind::Append {
                continue;
            }
            self.io.metrics.timeline.caused_by(from.0);
            if parsed.kind == FrameKind::Append {
                self.redis.note_others(self.io.now_us);
            } else if parsed.kind == FrameKind::Heartbeats {
                self.links.on_heartbeats(from);
            }
            match parsed.kind {
                FrameKind::Report => self.tagged_message(from, Tagged::read(&parsed)?),
                FrameKind::TransferWish => self.control.gossip.on_transfer_request(parsed.head, &port!(self)),
                _ => replica_frame(from, &parsed, &mut self.witness, &mut port!(self)),
            }?;
            if let Some(conflict) = self.io.conflict.take() {
                self.keep_copy(conflict);
            }
        }
        if start < bytes.len() {
            self.links.on_partial_frame(from);
        }
        Ok(start)
    }

    fn tagged_message(&mut self, from: NodeId, message: Tagged) -> Result<(), PeerError> {
        let shard = &mut port!(self);
        match message {
            Tagged::Report(report) => self.control.gossip.on_report(from, report, shard)?,
            Tagged::Bulletin(bulletin) => self.control.users.on_bulletin(from, &bulletin, &mut shard.io.peers),
            Tagged::Writing => shard.io.snapshots.stagger.on_notice(from),
            Tagged::NoLeases => shard.io.peers.promise(from).into_iter().for_each(|promise| promise.waive()),
            Tagged::Zone(zone) => self.control.gossip.on_zone(from, zone, shard),
            Tagged::Placement { is_even } => self.control.gossip.on_placement(from, is_even, shard),
            Tagged::Inventory(inventory) => self.control.gossip.on_inventory(from, inventory, shard),
            Tagged::Pins(pins) if pins.node == shard.settings.node.0 => {
                for group in pins.groups {
                    with_replica(group, shard, |replica, _| replica.expect_pin())?;
                }
            }
            Tagged::Pins(pins) => self.control.gossip.on_pins(from, pins.groups, shard),
            Tagged::Health(report) => self.resources.on_report(from, report, shard),
            Tagged::StateSizes(sizes) => self.resources.on_sizes(from, sizes, shard),
            Tagged::OldestProtocol(oldest) => links::observe_protocols(Some(oldest.into()), shard),
            Tagged::Stranded(stranded) => on_stranded(from, &stranded, shard),
            // A new node may be replacing one that has lost its data, so a repair must not rely on its answer.
            Tagged::RepairQuestion(_) if self.founding.is_newcomer() => {}
            Tagged::RepairQuestion(question) => self.repair.on_question(from, question, &self.witness.conflicts, shard),
            Tagged::LogPosition(position) => self.witness.on_position(from, position),
            Tagged::Conflict(conflict) => self.witness.conflicts.on_notice(from, conflict, shard.settings),
            Tagged::Testimony(_) => return Err(PeerError::Kind(FrameKind::Report)), // it is part of a handshake
            Tagged::RepairAnswer(answer) => self.repair.on_answer(from, answer, shard)?,
            Tagged::Condition(told) => condition::on_condition(from, told, shard),
            Tagged::Standing(standing) => self.speed.on_standing(from, standing, &mut port!(self).for_speed()),
            Tagged::LinkTest(test) => self.speed.link_tests.on_message(from, test, &mut port!(self).for_speed()),
            Tagged::LogTime(reading) => {
                shard
                    .groups
                    .wake_briefly(GroupId(reading.group), |replica| replica.on_log_time(from, &reading, shard.io));
            }
        }
        Ok(())
    }
}

fn replica_frame(
    from: NodeId,
    parsed: &Frame<'_>,
    witness: &mut Witness,
    shard: &mut ShardPort<'_>,
) -> Result<(), PeerError> {
    let Frame { head, tail, .. } = *parsed;
    let conflicts = &mut witness.conflicts;
    match parsed.kind {
        FrameKind::Raft => raft_message(from, &wire::view_peer_message(head)?, conflicts, shard),
        FrameKind::Append => {
            let (group, append) = convert::append_from_wire(&wire::view_peer_message(head)?)?;
            let mut taken = Ok(());
            with_replica(group.0, shard, |replica, io| taken = replica.on_append(from, &append, tail, io))?;
            taken
        }
        FrameKind::Digest => {
            let digest = wire::view_digest(head)?;
            with_replica(digest.group, shard, |replica, io| {
                match replica.state.digests().compare(replica.id(), digest.index, digest.hash) {
                    Ok(true) => {
                        io.counters.digests_compared += 1;
                        conflicts.on_same_state(digest.group, digest.index);
                    }
                    Ok(false) => {}
                    Err(conflict) => io.conflict = Some(conflict),
                }
            })
        }
        FrameKind::Snapshot => {
            let piece = wire::view_snapshot_piece(head)?;
            let last = EntryId { term: piece.last_term, index: piece.last_index };
            with_replica(piece.group, shard, |replica, io| match conflicts.check_snapshot(replica, last) {
                Ok(()) if witness.snapshots.hold(from, &piece) => {}
                Ok(()) => replica.on_snapshot_piece(from, &piece, tail, io),
                Err(conflict) => io.conflict = Some(conflict),
            })
        }
        FrameKind::SnapshotAnswer => {
            let answer = wire::view_snapshot_answer(head)?;
            with_replica(answer.group, shard, |replica, io| replica.on_snapshot_answer(from, &answer, io))
        }
        FrameKind::Heartbeats => {
            let view = wire::view_heartbeats(head)?;
            let sent_us = view.sent_us.to_native();
            view.heartbeats().try_for_each(|Heartbeat { group, term, leader_commit, read_sequence }| {
                heartbeat(from, group, Message::Heartbeat { term, leader_commit, read_sequence, sent_us }, shard)
            })
        }
        FrameKind::HeartbeatAnswers => {
            let view = wire::view_heartbeat_answers(head)?;
            let (sent_us, shield_us) = (view.sent_us.to_native(), view.shield_us.to_native());
            view.answers().try_for_each(|HeartbeatAnswer { group, term, read_sequence }| {
                heartbeat(from, group, Message::HeartbeatResponse { term, read_sequence, sent_us, shield_us }, shard)
            })
        }
        other => Err(PeerError::Kind(other)),
    }
}

fn raft_message(
    from: NodeId,
    message: &PeerMessage,
    conflicts: &Conflicts,
    shard: &mut ShardPort<'_>,
) -> Result<(), PeerError> {
    match message.body {
        PeerBody::ReadIndex { incarnation, question } => {
            let id = ReadIndexId { incarnation, number: question };
            with_replica(message.group, shard, |replica, io| replica.on_read_index(from, id, io))
        }
        PeerBody::ReadIndexResponse { incarnation, question, index, confirmed } => {
            let (id, index) = (ReadIndexId { incarnation, number: question }, confirmed.then_some(index));
            with_replica(message.group, shard, |replica, io| replica.on_read_index_response(from, id, index, io))
        }
        PeerBody::TimeoutNow if shard.stopping => Ok(()), // keep leading, or pick a successor that is staying
        // These two are the only ways to become a candidate.
        PeerBody::TimeoutNow | PeerBody::PreVoteResponse { granted: true } if conflicts.abstains(message.group) => {
            Ok(())
        }
        _ => {
            let (group, message) = convert::from_wire(message)?;
            with_replica(group.0, shard, |replica, io| replica.on_message(from, message, io))
        }
    }
}

/// Delivers a heartbeat or its response to a replica, which can stay quiesced. Idle groups send nothing else.
fn heartbeat(from: NodeId, group: u32, message: Message, shard: &mut ShardPort<'_>) -> Result<(), PeerError> {
    match shard.groups.step_quiesced(GroupId(group), from, &message) {
        Some(QuiescedStep::Handled) => {}
        Some(QuiescedStep::Reply(answer)) => shard.io.peers.send(from, GroupId(group), &answer),
        Some(QuiescedStep::Wake) | None => {
            if !shard.groups.wake_briefly(GroupId(group), |replica| replica.on_message(from, message, shard.io)) {
                return with_replica(group, shard, |_, _| {});
            }
        }
    }
    Ok(())
}

/// Gives a frame to its replica. A missing one is counted but is not an error: members change.
fn with_replica(
    group: u32,
    shard: &mut ShardPort<'_>,
    take: impl FnOnce(&mut Group, &mut Io),
) -> Result<(), PeerError> {
    if !shard.groups.lives_here(GroupId(group)) {
        return Err(PeerError::OtherShard(GroupId(group)));
    }
    match shard.groups.get_mut(GroupId(group)) {
        Some(replica) => take(replica, shard.io),
        None => shard.io.counters.frames_without_replica += 1,
    }
    Ok(())
}
