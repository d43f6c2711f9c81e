//! A snapshot that an operator reads, for a backup.
//!
//! Invariants: every question is answered once: with a piece of a finished file, or with why not; a file stays for as long as
//! somebody reads it and asks for more in time; he begins at its beginning, which the audit log tells; what is read counts against the budget of a tick, as what followers are sent.
//! How a snapshot comes to be is `ask.rs`'s and `take.rs`'s.

use ringraft_net::wire::{AdminRefusal, AdminReply};
use ringraft_wal::{Disk, Done, SnapshotDone, SnapshotName, Ticket};

use super::super::Group;
use crate::ports::clients::Requester;
use crate::ports::io::Io;

/// Operators that may read snapshots of one group at once.
const READERS_MAX: usize = 4;

/// Whoever reads may be held up by what he writes to: so many times the patience with a peer.
const PATIENCE_TIMES: u32 = 30;

/// Bytes of one answer.
const PIECE_BYTES: u64 = 256 << 10;

/// Somebody who reads a file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reader {
    requester: Requester,
    index: u64,
    file_bytes: u64,
    offset: u64,
    stage: Stage,
    ticks_left: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// He waits for a piece.
    Asked,
    Reading(Ticket),
    /// He has it, and may ask for the next one.
    Answered,
}

impl Reader {
    pub(super) fn index(&self) -> u64 {
        self.index
    }

    pub(super) fn waits(&self) -> bool {
        self.stage != Stage::Answered
    }
}

impl Group {
    /// Reads a piece of a snapshot to an operator.
    pub(crate) fn read_for<D: Disk>(&mut self, index: u64, offset: u64, requester: Requester, io: &mut Io<D>) {
        let group = self.id.0;
        let is_his = |reader: &Reader| reader.requester.connection == requester.connection;
        let known = self.snapshots.readers.iter().position(|reader| is_his(reader) && !reader.waits());
        let known = known.map(|place| self.snapshots.readers.swap_remove(place)).filter(|known| known.index == index);
        let marked = io.wal.snapshot_marks(group).iter().find(|mark| mark.index == index).map(|mark| mark.file_bytes);
        let refusal = match known.map(|known| known.file_bytes).or(marked.filter(|_| offset == 0)) {
            None if marked.is_some() => {
                let message = format!("snapshot {index} of group {group} is read from its beginning on: begin again");
                Some((AdminRefusal::NotAllowed, message))
            }
            None => {
                Some((AdminRefusal::NotAllowed, format!("this node has no snapshot {index} of group {group} any more")))
            }
            Some(file_bytes) if offset >= file_bytes || !offset.is_multiple_of(BLOCK) => {
                Some((AdminRefusal::NotAllowed, format!("snapshot {index} of group {group} has no piece at {offset}")))
            }
            Some(_) if self.snapshots.readers.len() >= READERS_MAX => {
                let message =
                    format!("{READERS_MAX} operators read snapshots of group {group} already: try again later");
                Some((AdminRefusal::Pending, message))
            }
            Some(file_bytes) => {
                let ticks_left = self.snapshots.settings.patience_ticks.saturating_mul(PATIENCE_TIMES);
                let reader = Reader { requester, index, file_bytes, offset, stage: Stage::Asked, ticks_left };
                self.snapshots.readers.push(reader);
                None
            }
        };
        match refusal {
            Some((code, message)) => io.reply_admin(requester, &AdminReply::Refused { code, message }),
            None => self.continue_reading(io),
        }
    }

    /// Begins the reads that operators wait for, as far as the budget goes.
    pub(super) fn continue_reading<D: Disk>(&mut self, io: &mut Io<D>) {
        let group = self.id.0;
        for reader in self.snapshots.readers.iter_mut().filter(|reader| reader.stage == Stage::Asked) {
            if io.snapshots.send_bytes == 0 {
                return;
            }
            let name = SnapshotName { group, index: reader.index };
            let length = (reader.file_bytes - reader.offset).min(PIECE_BYTES) as usize;
            // Refused while another operation is under way: with the next turn or tick.
            if let Ok(ticket) = io.wal.read_snapshot(name, reader.offset, length, &mut io.disk) {
                io.snapshots.send_bytes = io.snapshots.send_bytes.saturating_sub(length as u64);
                reader.stage = Stage::Reading(ticket);
            }
        }
    }

    /// A piece was read.
    pub(super) fn read_step<D: Disk>(&mut self, done: &SnapshotDone<D::Buffer>, io: &mut Io<D>) {
        let group = self.id.0;
        let reads = |reader: &Reader| reader.stage == Stage::Reading(done.ticket);
        let Some(place) = self.snapshots.readers.iter().position(reads) else { return };
        let Reader { requester, index, offset, file_bytes, .. } = self.snapshots.readers[place];
        if let Ok(Done::Read(buffer)) = &done.result {
            let bytes = buffer.as_ref().to_vec();
            let is_last = offset + bytes.len() as u64 >= file_bytes;
            io.reply_admin(requester, &AdminReply::SnapshotPiece { file_bytes, bytes });
            let reader = &mut self.snapshots.readers[place];
            reader.stage = Stage::Answered;
            if is_last {
                self.snapshots.readers.swap_remove(place);
            }
        } else {
            let message = format!("this node cannot read snapshot {index} of group {group}; see its log");
            io.reply_admin(requester, &AdminReply::Refused { code: AdminRefusal::Failed, message });
            self.snapshots.readers.swap_remove(place);
        }
    }

    /// A tick: whoever is gone, or has not asked for more, is forgotten.
    pub(super) fn tick_readers<D: Disk>(&mut self, io: &Io<D>) {
        self.snapshots.readers.retain_mut(|reader| {
            reader.ticks_left = reader.ticks_left.saturating_sub(1);
            reader.waits() || reader.ticks_left > 0 && io.clients.is_open(reader.requester.connection)
        });
    }

    /// The replica is given up: nobody is left waiting.
    pub(super) fn close_readers<D: Disk>(&mut self, io: &mut Io<D>) {
        for reader in std::mem::take(&mut self.snapshots.readers).into_iter().filter(Reader::waits) {
            let message = format!("the replica of group {} was given up", self.id);
            io.reply_admin(reader.requester, &AdminReply::Refused { code: AdminRefusal::Failed, message });
        }
    }
}

const BLOCK: u64 = crate::snapshot::BLOCK_BYTES as u64;
