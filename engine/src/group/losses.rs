//! Entries that a disk lost after they were acknowledged: what follows from that is durable before anything else is said.
//!
//! Invariant: between the moment at which the core finds a loss of this node and the one at which the log keeps for whom it
//! does not vote since, nothing leaves for a peer: the leader would forget what this node had promised.
//! Who lost what is decided in `raft/src/loss.rs`.

use ringraft_raft::{EntryId, Loss, Message, NodeId, Ready};
use ringraft_wal::Disk;

use super::Group;
use crate::ports::fatal::Fatal;
use crate::ports::io::Io;
use crate::ports::losses::LossStatus;

/// How far the note of the latest loss is.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Noted {
    /// What the log must reach before this node votes: the disk had no room for it yet.
    unwritten: Option<EntryId>,
    /// The batch that keeps it.
    sequence: u64,
}

impl Group {
    /// Keeps what this node must remember of its own loss, and tells the operator of all.
    pub(super) fn note_losses<D: Disk>(&mut self, ready: &mut Ready, io: &mut Io<D>) {
        if ready.votes_from.is_some() {
            self.noted.unwritten = ready.votes_from;
            self.write_note(io);
        }
        for Loss { node, first, last } in ready.losses.drain(..) {
            io.counters.losses_of_followers += u64::from(node != self.core.config().id);
            io.losses.push(LossStatus {
                group: self.id.0,
                node: node.0,
                first_index: first.min(last),
                last_index: last,
            });
        }
    }

    /// Writes what is not written, with a later tick if the disk is full.
    pub(super) fn write_note<D: Disk>(&mut self, io: &mut Io<D>) {
        let Some(EntryId { term, index }) = self.noted.unwritten else { return };
        match io.wal.note_loss(self.id.0, term, index, &mut io.disk) {
            Ok(accepted) => {
                self.flush_mark = accepted.sequence;
                self.noted = Noted { unwritten: None, sequence: accepted.sequence };
            }
            Err(error) if error.is_retryable() => {}
            Err(error) => io.fail(Fatal::Wal(error.to_string())),
        }
    }

    /// Whether nothing waits for the note of a loss.
    pub(super) fn is_noted<D: Disk>(&self, io: &Io<D>) -> bool {
        self.noted.unwritten.is_none() && self.noted.sequence <= io.wal.durable_sequence()
    }

    /// Sends a message that needs no flush, unless a loss is being noted.
    pub(super) fn send_once_noted<D: Disk>(&mut self, to: NodeId, message: Message, io: &mut Io<D>) {
        if self.is_noted(io) {
            self.send(to, message, io);
        } else if self.noted.unwritten.is_none() {
            self.queue_after_flush(to, message);
        } // else as if lost
    }

    /// What this node lost last, since it was started, once it is noted.
    pub(crate) fn lost<D: Disk>(&self, io: &Io<D>) -> Option<Loss> {
        self.core.lost().filter(|_| self.is_noted(io))
    }
}
