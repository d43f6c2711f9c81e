//! The operators who read a snapshot file for a backup.
//!
//! Invariants:
//! - Each request gets one reply: a piece of a finished file, or a refusal.
//! - A reader must start at offset 0, because the audit log records that request.
//! - A file stays as long as a reader keeps asking for more of it.
//! - The pieces count against the same budget as the snapshots that are sent to followers.

use ringraft_net::wire::{AdminRefusal, AdminReply};
use ringraft_raft::Index;
use ringraft_wal::{Done, SnapshotDone, Ticket};

use super::catalog::Catalog;
use crate::ports::clients::{Clients, Requester};
use crate::ports::io::{Handled, Replies, SnapshotPort};
use crate::ports::storage::{FileOwner, Storage};
use crate::snapshot::BLOCK_BYTES;

/// The most operators that may read snapshots of one group at once.
const READERS_MAX: usize = 4;

/// The most bytes in one reply.
const PIECE_BYTES: u64 = 256 << 10;

#[derive(Clone, Copy, Debug)]
struct BackupReader {
    requester: Requester,
    index: Index,
    file_bytes: u64,
    offset: u64,
    stage: PieceStage,
    ticks_left: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PieceStage {
    /// The piece waits for budget.
    Requested,
    Reading(Ticket),
    /// The reader has the piece, and may ask for the next one.
    Sent,
}

impl BackupReader {
    fn waits(&self) -> bool {
        self.stage != PieceStage::Sent
    }
}

/// The backups that are being read from one replica.
#[derive(Debug, Default)]
pub(super) struct BackupReaders {
    readers: Vec<BackupReader>,
}

impl BackupReaders {
    pub(super) fn is_empty(&self) -> bool {
        self.readers.is_empty()
    }

    /// Whether a reader waits for a piece.
    pub(super) fn any_waits(&self) -> bool {
        self.readers.iter().any(BackupReader::waits)
    }

    /// Whether the snapshot `index` is being read.
    pub(super) fn uses(&self, index: Index) -> bool {
        self.readers.iter().any(|reader| reader.index == index)
    }

    /// Adds a request for the piece at `offset` of the snapshot `index`.
    /// Refuses it if there is no such piece, the reader did not start at 0, or there are too many readers.
    pub(super) fn add(
        &mut self,
        index: Index,
        offset: u64,
        requester: Requester,
        catalog: &Catalog,
        storage: &Storage,
    ) -> Handled {
        let group = catalog.group.0;
        let continues = |reader: &BackupReader| reader.requester.connection == requester.connection && !reader.waits();
        let known = self.readers.iter().position(continues).map(|at| self.readers.remove(at));
        let known = known.filter(|known| known.index == index).map(|known| known.file_bytes);
        let mark = storage.wal.continued_marks(group).iter().find(|mark| mark.index == index);
        let refuse = |message| Handled::Now(AdminReply::Refused { code: AdminRefusal::NotAllowed, message });
        let file_bytes = match (known, mark) {
            (Some(file_bytes), _) => file_bytes,
            (None, Some(mark)) if offset == 0 => mark.file_bytes,
            (None, Some(_)) => {
                return refuse(format!("snapshot {index} of group {group} must be read from offset 0: start again"));
            }
            (None, None) => return refuse(format!("this node no longer has snapshot {index} of group {group}")),
        };
        if offset >= file_bytes || !offset.is_multiple_of(BLOCK_BYTES as u64) {
            return refuse(format!("snapshot {index} of group {group} has no piece at offset {offset}"));
        }
        if self.readers.len() >= READERS_MAX {
            let message =
                format!("{READERS_MAX} clients are already reading snapshots of group {group}: try again later");
            return Handled::Now(AdminReply::Refused { code: AdminRefusal::Pending, message });
        }
        let (stage, ticks_left) = (PieceStage::Requested, catalog.operator_timeout_ticks());
        self.readers.push(BackupReader { requester, index, file_bytes, offset, stage, ticks_left });
        Handled::Later
    }

    /// The position in `readers` of a reader whose piece the budget allows.
    pub(super) fn ready(&self, port: &SnapshotPort<'_>) -> Option<usize> {
        self.readers
            .iter()
            .position(|reader| reader.stage == PieceStage::Requested)
            .filter(|_| port.budget.send_bytes > 0)
    }

    /// Starts to read the piece of a reader that is ready. Returns the work done, in bytes.
    pub(super) fn slice(&mut self, catalog: &Catalog, port: &mut SnapshotPort<'_>) -> u64 {
        let Some(reader) = self.ready(port).map(|at| &mut self.readers[at]) else { return 0 };
        let length = (reader.file_bytes - reader.offset).min(PIECE_BYTES);
        let started = port.storage.start_file_operation(FileOwner::Backup, |wal, disk| {
            wal.read_snapshot(catalog.name(reader.index), reader.offset, length as usize, disk)
        });
        // If the WAL is busy and refuses, the next turn tries again.
        let Ok(ticket) = started else { return 0 };
        port.budget.send_bytes = port.budget.send_bytes.saturating_sub(length);
        reader.stage = PieceStage::Reading(ticket);
        length
    }

    /// Replies with a piece that was read.
    pub(super) fn on_read(&mut self, done: &SnapshotDone, replies: &mut Replies<'_>) {
        let reads = |reader: &BackupReader| reader.stage == PieceStage::Reading(done.ticket);
        let Some(at) = self.readers.iter().position(reads) else { return };
        let BackupReader { requester, index, offset, file_bytes, .. } = self.readers[at];
        if let Ok(Done::Read(buffer)) = &done.result {
            let bytes = buffer.as_ref().to_vec();
            let is_last = offset + bytes.len() as u64 >= file_bytes;
            replies.admin(requester, &AdminReply::SnapshotPiece { file_bytes, bytes });
            self.readers[at].stage = PieceStage::Sent;
            if is_last {
                replies.note_backup(done.snapshot.group);
                self.readers.swap_remove(at);
            }
        } else {
            let group = done.snapshot.group;
            let why = done.result.as_ref().err().map(ToString::to_string).unwrap_or_default();
            let message = format!("this node cannot read snapshot {index} of group {group}: {why}");
            replies.admin(requester, &AdminReply::Refused { code: AdminRefusal::Failed, message });
            self.readers.swap_remove(at);
        }
    }

    /// Forgets the readers that have disconnected or have not asked for more in time.
    pub(super) fn tick(&mut self, clients: &Clients) {
        self.readers.retain_mut(|reader| {
            reader.ticks_left = reader.ticks_left.saturating_sub(1);
            reader.waits() || (reader.ticks_left > 0 && clients.is_open(reader.requester.connection))
        });
    }

    /// Removes all readers, and returns those that wait for a reply.
    pub(super) fn drain(&mut self) -> impl Iterator<Item = Requester> {
        self.readers.drain(..).filter(BackupReader::waits).map(|reader| reader.requester)
    }
}
