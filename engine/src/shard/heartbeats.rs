//! Delivers a peer's heartbeats and heartbeat responses to their groups, which can stay quiesced.
//!
//! They are the only messages that idle groups send. `ports/gathered.rs` batches them on the sending side.

use ringraft_net::wire::{self, Heartbeat, HeartbeatAnswer};
use ringraft_raft::{GroupId, Message, NodeId, QuiescedStep};
use ringraft_wal::Disk;

use super::Shard;

impl<D: Disk> Shard<D> {
    /// Handles the heartbeats of the leaders on node `from`.
    pub(super) fn on_heartbeats(&mut self, from: NodeId, head: &[u8]) -> Result<(), String> {
        let view = wire::view_heartbeats(head).map_err(|error| error.to_string())?;
        let sent_us = view.sent_us.to_native();
        for Heartbeat { group, term, leader_commit, read_sequence } in view.heartbeats() {
            let message = Message::Heartbeat { term, leader_commit, read_sequence, sent_us };
            self.deliver(from, GroupId(group), message)?;
        }
        Ok(())
    }

    /// Handles the responses to heartbeats of this shard's leaders.
    pub(super) fn on_heartbeat_answers(&mut self, from: NodeId, head: &[u8]) -> Result<(), String> {
        let view = wire::view_heartbeat_answers(head).map_err(|error| error.to_string())?;
        let (sent_us, shield_us) = (view.sent_us.to_native(), view.shield_us.to_native());
        for HeartbeatAnswer { group, term, read_sequence } in view.answers() {
            let message = Message::HeartbeatResponse { term, read_sequence, sent_us, shield_us };
            self.deliver(from, GroupId(group), message)?;
        }
        Ok(())
    }

    fn deliver(&mut self, from: NodeId, group: GroupId, message: Message) -> Result<(), String> {
        let io = &mut self.io;
        match self.groups.step_quiesced(group, from, &message) {
            Some(QuiescedStep::Handled) => return Ok(()),
            Some(QuiescedStep::Reply(answer)) => {
                io.peers.send(from, group, &answer);
                return Ok(());
            }
            Some(QuiescedStep::Wake) | None => {}
        }
        if self.groups.wake_briefly(group, |replica| replica.on_message(from, message, io)) {
            return Ok(());
        }
        self.replica(group).map(|_| ())
    }
}
