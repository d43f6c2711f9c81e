//! Reads the pieces of snapshot files that backups have asked for, and sends them.
//!
//! Invariants:
//! - Pieces are read in the order of their requests, so several backups share the pace evenly.
//! - They count against the same budget as the snapshots that are sent to followers.

use ringraft_net::wire::{AdminRefusal, AdminReply};
use ringraft_wal::{Done, SnapshotDone, SnapshotName, Ticket};

use crate::ports::clients::{ConnectionId, Requester};
use crate::ports::io::Io;
use crate::ports::storage::FileOwner;
use crate::snapshot::BLOCK_BYTES;

/// The most bytes in one reply, unless the setting `reply_bytes_max` is lower.
const PIECE_BYTES: usize = 256 << 10;

#[derive(Clone, Copy, Debug)]
struct Piece {
    requester: Requester,
    name: SnapshotName,
    offset: u64,
    file_bytes: u64,
    /// `None` until its read has started.
    ticket: Option<Ticket>,
}

/// The requests for pieces that have no reply yet, oldest first.
#[derive(Debug, Default)]
pub(super) struct Pieces(Vec<Piece>);

impl Pieces {
    pub(super) fn has(&self, connection: ConnectionId) -> bool {
        self.0.iter().any(|piece| piece.requester.connection == connection)
    }

    #[inline]
    pub(super) fn is_any_unread(&self) -> bool {
        self.0.iter().any(|piece| piece.ticket.is_none())
    }

    /// Adds a request for the piece at `offset` of a file of `file_bytes`.
    ///
    /// # Errors
    /// No piece begins there.
    pub(super) fn add(
        &mut self,
        name: SnapshotName,
        offset: u64,
        file_bytes: u64,
        requester: Requester,
    ) -> Result<(), String> {
        if offset >= file_bytes || !offset.is_multiple_of(BLOCK_BYTES as u64) {
            return Err(format!("snapshot {} of group {} has no piece at offset {offset}", name.index, name.group));
        }
        self.0.push(Piece { requester, name, offset, file_bytes, ticket: None });
        Ok(())
    }

    /// Starts to read the oldest piece that waits. Returns its length.
    pub(super) fn start_read(&mut self, reply_bytes_max: usize, io: &mut Io) -> u64 {
        self.0.retain(|piece| piece.ticket.is_some() || io.clients.is_open(piece.requester.connection));
        let Some(piece) = self.0.iter_mut().find(|piece| piece.ticket.is_none()) else { return 0 };

        let blocks_max = (PIECE_BYTES.min(reply_bytes_max) / BLOCK_BYTES).max(1);
        let length = (piece.file_bytes - piece.offset).min((blocks_max * BLOCK_BYTES) as u64);
        let started = io.storage.start_file_operation(FileOwner::Backup, |wal, disk| {
            wal.read_snapshot(piece.name, piece.offset, length as usize, disk)
        });
        piece.ticket = started.ok();

        // If the WAL is busy and refuses, the next tick brings a new budget and tries again.
        let budget = &mut io.snapshots.send_bytes;
        *budget = if piece.ticket.is_some() { budget.saturating_sub(length) } else { 0 };
        length
    }

    /// Replies with a piece that was read. Returns the connection if that has the whole file now.
    pub(super) fn on_read(&mut self, done: &SnapshotDone, io: &mut Io) -> Option<ConnectionId> {
        let at = self.0.iter().position(|piece| piece.ticket == Some(done.ticket))?;
        let Piece { requester, name, offset, file_bytes, .. } = self.0.remove(at);

        let Ok(Done::Read(buffer)) = &done.result else {
            let why = done.result.as_ref().err().map(ToString::to_string).unwrap_or_default();
            let message = format!("it cannot read snapshot {} of group {}: {why}", name.index, name.group);
            io.reply_admin(requester, &AdminReply::Refused { code: AdminRefusal::Failed, message });
            return None;
        };

        let bytes = buffer.as_ref().to_vec();
        let is_last = offset + bytes.len() as u64 >= file_bytes;
        io.reply_admin(requester, &AdminReply::SnapshotPiece { file_bytes, bytes });
        is_last.then_some(requester.connection)
    }
}
