//! Receives a snapshot from the leader. Each chunk goes into a file and into a new state machine.
//!
//! If the memory cannot hold that beside the old one, the keys are only verified and measured. Then a hollow state is
//! installed, and `load.rs` fills it from the file.
//!
//! Invariants:
//! - A state that the memory cannot hold in place of the old one is not installed.
//! - Nothing of the new state is served before it is complete and its hash is right.
//! - The file is durable before the log refers to it.
//! - The log and the state are replaced together, and only if the log lacks the last entry of the snapshot.
//! - The core acknowledges the snapshot to the leader only when its mark is durable.

use std::collections::VecDeque;

use ringraft_net::internal::SNAPSHOT_WINDOW_BYTES;
use ringraft_net::wire::SnapshotAnswer;
use ringraft_raft::{EntryId, GroupId, Index, Membership, NodeId, Term};
use ringraft_wal::{Disk, SnapshotDone, SnapshotMark, SnapshotName, Ticket, Wal};

use super::catalog::Catalog;
use crate::group::membership::encode::membership_of;
use crate::group::rules::{self, FileStage};
use crate::ports::io::SnapshotPort;
use crate::ports::peers::Peers;
use crate::ports::room::Room;
use crate::ports::storage::{FileOwner, Storage};
use crate::snapshot::{Chunk, ChunkReader, Expected, FileHead};
use crate::state_machine::{StateLoader, StateMachine};

/// The offset at which the leader should continue.
type NextOffset = u64;

/// Tells the leader that this replica cannot take the snapshot now.
const REFUSED: NextOffset = u64::MAX;

/// An upper estimate of the memory that a key needs beside its bytes.
const KEY_BYTES: u64 = 320;

/// The longest time for which snapshots are ignored after one did not fit.
const TOO_LARGE_TICKS: u32 = 1_200;

const TOPIC: &str = "receiving snapshots";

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
    /// The chunks that came while another was written, and the offset after the last.
    queued: VecDeque<Vec<u8>>,
    queued_until: u64,
    /// The memory that is set aside for the new state; `None` if that is hollow.
    reserved_bytes: Option<u64>,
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

/// Why a snapshot is given up.
#[derive(Debug, thiserror::Error)]
enum ReceiveError {
    #[error(transparent)]
    Chunk(#[from] crate::snapshot::ChunkError),
    #[error(transparent)]
    State(#[from] crate::state_machine::LoadError),
    #[error(transparent)]
    Start(#[from] ringraft_wal::SnapshotError),
    #[error(transparent)]
    Disk(#[from] ringraft_wal::DiskError),
    #[error("the file is not the one that was announced")]
    OtherFile,
    #[error("the file has no head")]
    NoHead,
}

impl Receiving {
    /// Verifies a chunk and adds it to the new state.
    fn load(&mut self, chunk: &[u8], catalog: &Catalog, room: &mut Room) -> Result<(), ReceiveError> {
        match self.reader.take(chunk)? {
            Chunk::Head(head) if head.state.last == self.offer.last => {
                let mut loader = StateLoader::new(catalog.group, catalog.limits, head.state);
                let keys_bytes = head.state.key_count.saturating_mul(KEY_BYTES);
                let bytes = (self.offer.file_bytes / 4).saturating_mul(5).saturating_add(keys_bytes);
                self.reserved_bytes = room.fits_beside(bytes).then_some(bytes);
                match self.reserved_bytes {
                    Some(_) => room.own.memory_room_bytes = room.own.memory_room_bytes.saturating_sub_unsigned(bytes),
                    None => loader = loader.hollow(),
                }
                self.content = Some((head, loader));
                Ok(())
            }
            Chunk::Data(bytes) if let Some((_, loader)) = &mut self.content => Ok(loader.push(bytes)?),
            Chunk::End if self.offset + chunk.len() as u64 == self.offer.file_bytes => Ok(()),
            _ => Err(ReceiveError::OtherFile),
        }
    }

    /// Makes a complete file durable, and then verifies the state as a whole. Returns the new stage.
    fn conclude<D: Disk>(
        &mut self,
        file: FileStage,
        catalog: &mut Catalog,
        storage: &mut Storage<D>,
    ) -> Result<ReceiveStage, ReceiveError> {
        if !rules::may_install(file) {
            let started =
                storage.start_file_operation(FileOwner::Receiver, |wal, disk| wal.finish_snapshot(self.name, disk));
            return Ok(ReceiveStage::Finishing(started?));
        }
        catalog.files.push(self.name.index);
        let (head, loader) = self.content.take().ok_or(ReceiveError::NoHead)?;
        let (machine, members) = (loader.finish()?, membership_of(&head.members));
        let (SnapshotOffer { last, file_bytes, .. }, state_hash) = (self.offer, head.state.state_hash);
        let mark = SnapshotMark { term: last.term, index: last.index, file_bytes, state_hash, replaces_log: true };
        Ok(ReceiveStage::Complete(Box::new(ReceivedSnapshot { machine, members, mark })))
    }
}

/// A snapshot that did not fit into the memory. The next is tried if it is smaller, with more headroom, or after a while.
#[derive(Clone, Copy, Debug)]
struct TooLarge {
    file_bytes: u64,
    needed_bytes: i64,
    ticks_left: u32,
}

/// Receives the snapshots of one replica.
#[derive(Debug, Default)]
pub(super) struct SnapshotReceiver {
    receiving: Option<Receiving>,
    too_large: Option<TooLarge>,
    /// The ticks since the last chunk.
    silent_ticks: u32,
}

impl SnapshotReceiver {
    /// The memory that the replica needs with the snapshot, if its state has `state_bytes` now.
    pub(super) fn memory_bytes(&self, state_bytes: u64) -> u64 {
        match &self.receiving {
            Some(Receiving { reserved_bytes: Some(bytes), .. }) => state_bytes + bytes,
            Some(Receiving { content: Some((_, loader)), .. }) => state_bytes.max(loader.memory_bytes()),
            Some(Receiving { stage: ReceiveStage::Complete(new), .. }) => state_bytes.max(new.machine.memory_bytes()),
            _ => state_bytes,
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.receiving.is_none() && self.too_large.is_none()
    }

    /// Counts one tick, and gives up a transfer that its leader has left: it holds memory, and blocks the own snapshots.
    pub(super) fn tick<D: Disk>(&mut self, patience_ticks: u32, storage: &mut Storage<D>) {
        self.too_large =
            self.too_large.and_then(|last| Some(TooLarge { ticks_left: last.ticks_left.checked_sub(1)?, ..last }));
        self.silent_ticks = self.silent_ticks.saturating_add(1);
        let waits = matches!(self.receiving, Some(Receiving { stage: ReceiveStage::Waiting, .. }));
        if waits && self.silent_ticks > patience_ticks.saturating_mul(3) {
            self.discard(storage);
        }
    }

    /// Whether a snapshot of this size is ignored. Its leader then tries again after a timeout, and not at once.
    pub(super) fn ignores(&self, file_bytes: u64, room: &Room) -> bool {
        self.too_large
            .is_some_and(|last| file_bytes > last.file_bytes / 8 * 7 && room.headroom_bytes < last.needed_bytes)
    }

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
        self.receiving = Some(Receiving {
            offer,
            name,
            reader,
            content: None,
            offset: 0,
            queued: VecDeque::new(),
            queued_until: 0,
            reserved_bytes: None,
            stage: ReceiveStage::Waiting,
        });
        Ok(())
    }

    /// Keeps a chunk for later if it is the next one, another is being written, and the window is not full.
    /// Returns whether it did.
    pub(super) fn queue(&mut self, offset: u64, chunk: &[u8]) -> bool {
        let Some(receiving @ Receiving { stage: ReceiveStage::Writing(..), .. }) = &mut self.receiving else {
            return false;
        };
        let is_kept = offset == receiving.queued_until && offset - receiving.offset <= SNAPSHOT_WINDOW_BYTES;
        if is_kept {
            receiving.queued_until += chunk.len() as u64;
            receiving.queued.push_back(chunk.to_vec());
        }
        is_kept
    }

    /// Takes out the oldest chunk that was kept, with its offset, once the one before it is written.
    pub(super) fn next_queued(&mut self) -> Option<(SnapshotOffer, u64, Vec<u8>)> {
        let receiving = self.receiving.as_mut().filter(|receiving| matches!(receiving.stage, ReceiveStage::Waiting))?;
        Some((receiving.offer, receiving.offset, receiving.queued.pop_front()?))
    }

    /// Loads a chunk of the selected snapshot and starts to write it. The leader is answered when the write completes.
    ///
    /// # Errors
    /// The answer for the leader, if the chunk is out of order or invalid, or cannot be written.
    pub(super) fn write<D: Disk>(
        &mut self,
        offset: u64,
        chunk: &[u8],
        state_bytes: u64,
        catalog: &Catalog,
        port: &mut SnapshotPort<'_, D>,
    ) -> Result<(), NextOffset> {
        let before_bytes = self.memory_bytes(state_bytes);
        self.silent_ticks = 0;
        let Some(receiving @ Receiving { stage: ReceiveStage::Waiting, .. }) = &mut self.receiving else {
            return Ok(()); // the chunk is a duplicate, or beyond the window
        };
        if offset != receiving.offset {
            return Err(receiving.offset);
        }
        let started = receiving.load(chunk, catalog, port.room).and_then(|()| {
            let write = |wal: &mut Wal<D>, disk: &mut D| wal.write_snapshot(receiving.name, offset, chunk, disk);
            Ok(port.storage.start_file_operation(FileOwner::Receiver, write)?)
        });
        match started {
            Ok(ticket) => receiving.stage = ReceiveStage::Writing(ticket, chunk.len()),
            Err(error) => return Err(self.fail(&error.to_string(), port)),
        }
        receiving.queued_until = receiving.queued_until.max(offset + chunk.len() as u64);
        let (is_hollow, file_bytes) = (receiving.reserved_bytes.is_none(), receiving.offer.file_bytes);
        let grown_bytes = self.memory_bytes(state_bytes).saturating_sub(before_bytes);
        if is_hollow && grown_bytes > 0 && !port.room.can_follow(grown_bytes) {
            let needed_bytes = self.memory_bytes(state_bytes) - state_bytes + (file_bytes - offset.min(file_bytes)) / 2;
            self.too_large =
                Some(TooLarge { file_bytes, needed_bytes: needed_bytes.cast_signed(), ticks_left: TOO_LARGE_TICKS });
            let refused =
                self.fail("it does not fit: delete keys, or give this node more memory (memory_bytes_max)", port);
            port.warnings.call_operator(TOPIC);
            return Err(refused);
        }
        port.room.headroom_bytes = port.room.headroom_bytes.saturating_sub_unsigned(grown_bytes);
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
        let next = if let Err(error) = &done.result {
            Err(error.clone().into())
        } else if receiving.reader.is_complete() {
            receiving.conclude(file, catalog, port.storage)
        } else {
            offer.answer(receiving.offset, catalog.group, term, port.peers);
            Ok(ReceiveStage::Waiting)
        };
        match next {
            Ok(next) => receiving.stage = next,
            Err(error) => {
                offer.answer(self.fail(&error.to_string(), port), catalog.group, term, port.peers);
                return false;
            }
        }
        matches!(receiving.stage, ReceiveStage::Complete(_))
    }

    /// Takes the snapshot out if it is complete and the log has room for its mark.
    pub(super) fn take_complete<D: Disk>(
        &mut self,
        port: &mut SnapshotPort<'_, D>,
    ) -> Option<(SnapshotOffer, ReceivedSnapshot)> {
        let has_room = || port.storage.wal.has_room_for_hard_state(); // a mark may use the blocks that a hard state leaves
        match self.receiving.take_if(|receiving| matches!(receiving.stage, ReceiveStage::Complete(_)) && has_room())? {
            Receiving { offer, stage: ReceiveStage::Complete(snapshot), .. } => {
                port.warnings.end(TOPIC);
                Some((offer, *snapshot))
            }
            _ => None,
        }
    }

    /// Discards a snapshot that is invalid or cannot be written. Returns the answer that makes the leader try again later.
    fn fail<D: Disk>(&mut self, why: &str, port: &mut SnapshotPort<'_, D>) -> NextOffset {
        if let Some(Receiving { name, offer, .. }) = &self.receiving {
            let (group, from) = (name.group, offer.from.0);
            port.warnings
                .error(TOPIC, format!("this node cannot take the snapshot of group {group} from node {from}: {why}"));
        }
        port.counters.snapshots_failed += 1;
        self.discard(port.storage);
        REFUSED
    }

    /// Discards the snapshot that is being received, if any.
    pub(super) fn discard<D: Disk>(&mut self, storage: &mut Storage<D>) {
        if let Some(old) = self.receiving.take() {
            storage.remove_part(old.name);
        }
    }
}
