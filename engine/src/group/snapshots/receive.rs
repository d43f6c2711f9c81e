//! Receives a snapshot from the leader. Each chunk goes into a file and into a new state machine.
//!
//! Invariants:
//! - Nothing of the new state is served before it is complete and its hash is right.
//! - The file is durable before the log refers to it.
//! - The log and the state are replaced together, and only if the log lacks the last entry of the snapshot.
//! - The core acknowledges the snapshot to the leader only when its mark is durable.

use ringraft_net::wire::SnapshotAnswer;
use ringraft_raft::{EntryId, GroupId, Index, Membership, NodeId, Term};
use ringraft_wal::{Disk, SnapshotDone, SnapshotMark, SnapshotName, Ticket};

use super::catalog::Catalog;
use crate::group::membership::encode::membership_of;
use crate::group::rules::{self, FileStage};
use crate::ports::io::SnapshotPort;
use crate::ports::peers::Peers;
use crate::ports::storage::{FileOwner, Storage};
use crate::snapshot::{Chunk, ChunkReader, Expected, FileHead};
use crate::state_machine::{StateLoader, StateMachine};

/// The offset at which the leader should continue.
type NextOffset = u64;

/// Tells the leader that this replica cannot take the snapshot now.
const REFUSED: NextOffset = u64::MAX;

/// The room in the log that a hard state and a mark need.
const MARK_ROOM_BYTES: usize = 4096;

/// Identifies a snapshot and the leader that sends it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SnapshotOffer {
    pub(super) from: NodeId,
    pub(super) term: Term,
    pub(super) last: EntryId,
    pub(super) file_bytes: u64,
}

impl SnapshotOffer {
    /// Tells the leader where to continue. `term` is the current term of this replica.
    pub(super) fn answer(&self, next_offset: NextOffset, group: GroupId, term: Term, peers: &mut Peers) {
        let answer = SnapshotAnswer { group: group.0, term, last_index: self.last.index, next_offset };
        peers.send_snapshot_answer(self.from, &answer);
    }
}

/// A snapshot that was given to the core. The replica must advance, and then end the transfer.
#[must_use]
pub(in crate::group) struct Installed {
    pub(super) offer: SnapshotOffer,
    /// The mark to append, if the snapshot has replaced the log and the state.
    pub(in crate::group) mark: Option<SnapshotMark>,
}

impl Installed {
    /// Tells the leader that no more chunks are needed.
    pub(in crate::group) fn end_transfer(self, group: GroupId, term: Term, peers: &mut Peers) {
        self.offer.answer(self.offer.file_bytes, group, term, peers);
    }
}

/// The verified content of a snapshot whose file is durable.
#[derive(Debug)]
pub(super) struct ReceivedSnapshot {
    pub(super) machine: StateMachine,
    pub(super) members: Membership,
    pub(super) mark: SnapshotMark,
}

/// A snapshot that is being received.
#[derive(Debug)]
struct Receiving {
    offer: SnapshotOffer,
    name: SnapshotName,
    reader: ChunkReader,
    /// The new state. The first chunk starts it.
    content: Option<(FileHead, StateLoader)>,
    /// The bytes written so far.
    offset: u64,
    stage: ReceiveStage,
}

#[derive(Debug)]
enum ReceiveStage {
    /// The next chunk may arrive.
    Waiting,
    /// A chunk of this length is being written.
    Writing(Ticket, usize),
    Finishing(Ticket),
    /// The snapshot waits for room in the log.
    Complete(Box<ReceivedSnapshot>),
}

impl Receiving {
    /// Verifies a chunk and adds it to the new state. Returns whether it is valid.
    fn load(&mut self, chunk: &[u8], catalog: &Catalog) -> bool {
        match self.reader.take(chunk) {
            Ok(Chunk::Head(head)) if head.state.last == self.offer.last => {
                let loader = StateLoader::new(catalog.group, catalog.limits, head.state);
                self.content = Some((head, loader));
                true
            }
            Ok(Chunk::Head(_)) | Err(_) => false,
            Ok(Chunk::Data(bytes)) => self.content.as_mut().is_some_and(|(_, loader)| loader.push(bytes).is_ok()),
            Ok(Chunk::End) => self.offset + chunk.len() as u64 == self.offer.file_bytes,
        }
    }

    /// Makes a complete file durable, and then verifies the state as a whole. Returns the new stage, or `None` on failure.
    fn conclude<D: Disk>(
        &mut self,
        file: FileStage,
        catalog: &mut Catalog,
        storage: &mut Storage<D>,
    ) -> Option<ReceiveStage> {
        if !rules::may_install(file) {
            let started =
                storage.start_file_operation(FileOwner::Receiver, |wal, disk| wal.finish_snapshot(self.name, disk));
            return started.ok().map(ReceiveStage::Finishing);
        }
        catalog.files.push(self.name.index);
        let (head, loader) = self.content.take()?;
        let (machine, members) = (loader.finish().ok()?, membership_of(&head.members));
        let (SnapshotOffer { last, file_bytes, .. }, state_hash) = (self.offer, head.state.state_hash);
        let mark = SnapshotMark { term: last.term, index: last.index, file_bytes, state_hash, replaces_log: true };
        Some(ReceiveStage::Complete(Box::new(ReceivedSnapshot { machine, members, mark })))
    }
}

/// Receives the snapshots of one replica.
#[derive(Debug, Default)]
pub(super) struct SnapshotReceiver {
    receiving: Option<Receiving>,
}

impl SnapshotReceiver {
    /// The index of the snapshot that is being received.
    pub(super) fn index(&self) -> Option<Index> {
        self.receiving.as_ref().map(|receiving| receiving.name.index)
    }

    /// Makes `offer` the snapshot that is being received, and discards any other. `offset` is that of the chunk at hand.
    /// `taking` is the index of the snapshot that the replica takes itself.
    ///
    /// # Errors
    /// The answer for the leader, if the chunk is of no use now.
    pub(super) fn select<D: Disk>(
        &mut self,
        offer: SnapshotOffer,
        offset: u64,
        taking: Option<Index>,
        catalog: &Catalog,
        storage: &mut Storage<D>,
    ) -> Result<(), NextOffset> {
        match &self.receiving {
            Some(current) if current.offer == offer => return Ok(()),
            _ if offset > 0 => return Err(0),
            Some(other) if !matches!(other.stage, ReceiveStage::Waiting) => return Err(REFUSED),
            _ => self.discard(storage),
        }
        let name = catalog.name(offer.last.index);
        if catalog.files.contains(&name.index) || taking == Some(name.index) {
            return Err(REFUSED); // a local file has the same name for now
        }
        let (group, identity) = (catalog.group, catalog.settings.identity);
        let reader = ChunkReader::new(Expected { group, identity, limits_digest: catalog.limits.digest() });
        self.receiving =
            Some(Receiving { offer, name, reader, content: None, offset: 0, stage: ReceiveStage::Waiting });
        Ok(())
    }

    /// Loads a chunk of the selected snapshot and starts to write it. The leader is answered when the write completes.
    ///
    /// # Errors
    /// The answer for the leader, if the chunk is out of order or invalid, or cannot be written.
    pub(super) fn write<D: Disk>(
        &mut self,
        offset: u64,
        chunk: &[u8],
        catalog: &Catalog,
        port: &mut SnapshotPort<'_, D>,
    ) -> Result<(), NextOffset> {
        let Some(receiving @ Receiving { stage: ReceiveStage::Waiting, .. }) = &mut self.receiving else {
            return Ok(()); // the chunk is a duplicate
        };
        if offset != receiving.offset {
            return Err(receiving.offset);
        }
        if !receiving.load(chunk, catalog) {
            return Err(self.fail(port));
        }
        let started = port.storage.start_file_operation(FileOwner::Receiver, |wal, disk| {
            wal.write_snapshot(receiving.name, offset, chunk, disk)
        });
        let Ok(ticket) = started else { return Err(self.fail(port)) };
        receiving.stage = ReceiveStage::Writing(ticket, chunk.len());
        Ok(())
    }

    /// Continues after a chunk was written or the file was finished. Returns whether the snapshot has become complete.
    pub(super) fn on_done<D: Disk>(
        &mut self,
        done: &SnapshotDone<D::Buffer>,
        catalog: &mut Catalog,
        term: Term,
        port: &mut SnapshotPort<'_, D>,
    ) -> bool {
        let Some(receiving) = &mut self.receiving else { return false };
        let (written, file) = match receiving.stage {
            ReceiveStage::Writing(ticket, bytes) if ticket == done.ticket => (bytes, FileStage::Written),
            ReceiveStage::Finishing(ticket) if ticket == done.ticket => (0, FileStage::Durable),
            _ => return false, // the operation was for a snapshot that has been discarded
        };
        receiving.offset += written as u64;
        let offer = receiving.offer;
        let next = if done.result.is_err() {
            None
        } else if receiving.reader.is_complete() {
            receiving.conclude(file, catalog, port.storage)
        } else {
            offer.answer(receiving.offset, catalog.group, term, port.peers);
            Some(ReceiveStage::Waiting)
        };
        let Some(next) = next else {
            offer.answer(self.fail(port), catalog.group, term, port.peers);
            return false;
        };
        receiving.stage = next;
        matches!(receiving.stage, ReceiveStage::Complete(_))
    }

    /// Takes the snapshot out if it is complete and the log has room for its mark.
    pub(super) fn take_complete<D: Disk>(&mut self, storage: &Storage<D>) -> Option<(SnapshotOffer, ReceivedSnapshot)> {
        let has_room = || storage.wal.has_room(MARK_ROOM_BYTES) && storage.wal.has_room_for_hard_state();
        match self.receiving.take_if(|receiving| matches!(receiving.stage, ReceiveStage::Complete(_)) && has_room())? {
            Receiving { offer, stage: ReceiveStage::Complete(snapshot), .. } => Some((offer, *snapshot)),
            _ => None,
        }
    }

    /// Discards a snapshot that is invalid or cannot be written. Returns the answer that makes the leader try again later.
    fn fail<D: Disk>(&mut self, port: &mut SnapshotPort<'_, D>) -> NextOffset {
        port.counters.snapshots_failed += 1;
        self.discard(port.storage);
        REFUSED
    }

    /// Discards the snapshot that is being received, if any.
    pub(super) fn discard<D: Disk>(&mut self, storage: &mut Storage<D>) {
        if let Some(old) = self.receiving.take() {
            // The WAL refuses while a write is in flight. A later attempt or the next start then removes the part file.
            let _ = storage.wal.remove_snapshot(old.name, true, &mut storage.disk);
        }
    }
}
