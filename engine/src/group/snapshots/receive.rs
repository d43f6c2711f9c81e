//! Receives a snapshot from the leader. Each chunk goes into a file and into a new state machine.
//!
//! If the new state does not fit in memory beside the old one, its keys are only verified and measured. A *hollow*
//! state, which has no keys, is then installed, and that frees the old state. `load.rs` fills the hollow state from the
//! file once there is memory. A *mark* is the WAL record that names a snapshot file.
//!
//! Invariants:
//! - Nothing of the new state is served before it is complete and its hash is right.
//! - The file is durable before the log refers to it.
//! - The log is replaced with the state if it lacks the last entry of the snapshot. A replica that was only short of
//!   memory may keep its log.
//! - The core acknowledges the snapshot to the leader only when its mark is durable.

use std::collections::VecDeque;

use ringraft_net::wire::{SNAPSHOT_WINDOW_BYTES, STATE_BYTES_MAX, SnapshotAnswer};
use ringraft_raft::{EntryId, GroupId, Index, Membership, NodeId, Term};
use ringraft_wal::{Disk, SnapshotDone, SnapshotMark, SnapshotName, Ticket, Wal};

use super::catalog::Catalog;
use crate::group::membership::encode::membership_of;
use crate::group::replication::Replication;
use crate::group::rules::{self, FileStage};
use crate::ports::io::SnapshotPort;
use crate::ports::peers::Peers;

use crate::ports::storage::{FileOwner, Storage};
use crate::snapshot::{Chunk, ChunkReader, Expected, FileHead};
use crate::state_machine::{StateLoader, StateMachine};

/// The offset at which the leader should continue.
type NextOffset = u64;

/// The answer that tells the leader that this replica cannot take the snapshot now.
const REFUSED: NextOffset = u64::MAX;

const TOPIC: &str = "receiving_snapshots";

/// Identifies a snapshot and the leader that sends it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SnapshotOffer {
    pub(super) from: NodeId,
    pub(super) term: Term,
    pub(super) last: EntryId,
    pub(super) file_bytes: u64,
}

impl SnapshotOffer {
    /// Asks the leader to continue at an offset. `term` is the current term of this replica.
    pub(super) fn answer(&self, next_offset: NextOffset, group: GroupId, term: Term, peers: &mut Peers) {
        let answer = SnapshotAnswer { group: group.0, term, last_index: self.last.index, next_offset };
        peers.send_snapshot_answer(self.from, &answer);
    }
}

/// A snapshot that was given to the core. The replica must advance, and then end the transfer.
#[must_use]
pub(in crate::group) struct Installed {
    pub(super) offer: SnapshotOffer,
    /// The mark to append, if the snapshot has replaced the state.
    pub(in crate::group) mark: Option<SnapshotMark>,
}

impl Installed {
    /// Replies to the leader that no more chunks are needed.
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
    /// The chunks that wait to be loaded, and the offset after the last.
    queued: VecDeque<Vec<u8>>,
    queued_until: u64,
    stage: ReceiveStage,
}

#[derive(Debug)]
enum ReceiveStage {
    /// The next chunk may arrive.
    Waiting,
    /// A chunk of this length is being written.
    Writing(Ticket, usize),
    Finishing(Ticket),
    /// The snapshot waits for space in the log.
    Complete(Box<ReceivedSnapshot>),
}

/// Why a snapshot is discarded.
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
    #[error("the file has no header")]
    NoHead,
}

impl Receiving {
    /// Verifies a chunk and adds it to the new state.
    fn load(&mut self, chunk: &[u8], catalog: &Catalog, port: &mut SnapshotPort<'_>) -> Result<(), ReceiveError> {
        match self.reader.take(chunk)? {
            Chunk::Head(head) if head.state.last == self.offer.last => {
                let loader = StateLoader::new(catalog.group, catalog.limits, head.state);
                self.content = Some((head, loader));
                Ok(())
            }
            Chunk::Data(bytes) if let Some((_, loader)) = &mut self.content => {
                if !port.capacity.fits_beside(loader.held_bytes() + bytes.len() as u64) {
                    port.background.free(loader.make_hollow());
                }
                Ok(loader.push(bytes)?)
            }
            Chunk::End if self.offset + chunk.len() as u64 == self.offer.file_bytes => Ok(()),
            _ => Err(ReceiveError::OtherFile),
        }
    }

    /// Makes a complete file durable, and then verifies the state as a whole. Returns the new stage.
    fn conclude(
        &mut self,
        file: FileStage,
        catalog: &mut Catalog,
        storage: &mut Storage,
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

/// Receives the snapshots of one replica.
#[derive(Debug, Default)]
pub(super) struct SnapshotReceiver {
    receiving: Option<Receiving>,

    /// The ticks since the last chunk.
    silent_ticks: u32,
}

impl SnapshotReceiver {
    /// The memory that the new state holds.
    pub(super) fn held_bytes(&self) -> u64 {
        match &self.receiving {
            Some(Receiving { content: Some((_, new)), .. }) => new.held_bytes(),
            Some(Receiving { stage: ReceiveStage::Complete(new), .. }) => new.machine.held_bytes(),
            _ => 0,
        }
    }

    /// The size of the file that arrives, or 0.
    pub(super) fn file_bytes(&self) -> u64 {
        self.receiving.as_ref().map_or(0, |receiving| receiving.offer.file_bytes.min(STATE_BYTES_MAX))
    }

    /// Counts one tick, and discards a transfer that its leader has abandoned, because it holds memory and blocks
    /// this replica's own snapshots.
    pub(super) fn tick(&mut self, timeout_ticks: u32, port: &mut SnapshotPort<'_>) {
        self.silent_ticks = self.silent_ticks.saturating_add(1);
        let waits = matches!(self.receiving, Some(Receiving { stage: ReceiveStage::Waiting, .. }));
        // Wait three times as long as the sender does, so that a leader that retries can resume the transfer.
        if waits && self.silent_ticks > timeout_ticks.saturating_mul(3) {
            self.discard(port);
        }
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
    pub(super) fn select(
        &mut self,
        offer: SnapshotOffer,
        offset: u64,
        taking: Option<Index>,
        catalog: &Catalog,
        port: &mut SnapshotPort<'_>,
    ) -> Result<(), NextOffset> {
        match &self.receiving {
            Some(current) if current.offer == offer => return Ok(()),
            _ if offset > 0 => return Err(0),
            Some(other) if !matches!(other.stage, ReceiveStage::Waiting) => return Err(REFUSED),
            _ => self.discard(port),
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

            stage: ReceiveStage::Waiting,
        });
        Ok(())
    }

    /// Keeps a chunk of the selected snapshot, if it is the next one and the window is not full.
    ///
    /// # Errors
    /// The answer for the leader, if the chunk is out of order and no other answer is to come.
    pub(super) fn queue(&mut self, offset: u64, chunk: &[u8]) -> Result<(), NextOffset> {
        self.silent_ticks = 0;
        let Some(receiving) = &mut self.receiving else { return Ok(()) };
        if offset == receiving.queued_until && offset - receiving.offset <= SNAPSHOT_WINDOW_BYTES && !chunk.is_empty() {
            receiving.queued_until += chunk.len() as u64;
            receiving.queued.push_back(chunk.to_vec());
        } else if matches!(receiving.stage, ReceiveStage::Waiting) && receiving.queued.is_empty() {
            return Err(receiving.offset);
        }
        Ok(())
    }

    /// Whether a chunk waits, and the one before it is written.
    pub(super) fn has_chunk(&self) -> bool {
        matches!(&self.receiving, Some(Receiving { stage: ReceiveStage::Waiting, queued, .. }) if !queued.is_empty())
    }

    /// Loads the next queued chunk and starts to write it. Returns the work done, in bytes. The leader is answered when
    /// the write completes.
    pub(super) fn slice(&mut self, catalog: &Catalog, term: Term, port: &mut SnapshotPort<'_>) -> u64 {
        let before_bytes = self.held_bytes();
        self.silent_ticks = 0;
        let Some(receiving @ Receiving { stage: ReceiveStage::Waiting, .. }) = &mut self.receiving else { return 0 };
        let Some(chunk) = receiving.queued.pop_front() else { return 0 };
        let Receiving { offer, name, offset, .. } = *receiving;
        let started = receiving.load(&chunk, catalog, port).and_then(|()| {
            let write = |wal: &mut Wal, disk: &mut dyn Disk| wal.write_snapshot(name, offset, &chunk, disk);
            Ok(port.storage.start_file_operation(FileOwner::Receiver, write)?)
        });
        match started {
            Ok(ticket) => receiving.stage = ReceiveStage::Writing(ticket, chunk.len()),
            Err(error) => offer.answer(self.fail(&error.to_string(), port), catalog.group, term, port.peers),
        }
        port.capacity.note_claimed(self.held_bytes().saturating_sub(before_bytes));
        chunk.len() as u64
    }

    /// Continues after a chunk was written or the file was finished. Returns whether the snapshot has become complete.
    pub(super) fn on_done(
        &mut self,
        done: &SnapshotDone,
        catalog: &mut Catalog,
        term: Term,
        port: &mut SnapshotPort<'_>,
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

    /// Whether the snapshot is complete, and the log has had no space for its mark.
    pub(super) fn awaits_mark(&self) -> bool {
        matches!(self.receiving, Some(Receiving { stage: ReceiveStage::Complete(_), .. }))
    }

    /// Takes the snapshot out if it is complete and the log has space for its mark.
    pub(super) fn take_complete(
        &mut self,
        replication: &Replication,
        port: &mut SnapshotPort<'_>,
    ) -> Option<(SnapshotOffer, ReceivedSnapshot)> {
        let has_room = || replication.has_room_to_install(port.storage);
        match self.receiving.take_if(|receiving| matches!(receiving.stage, ReceiveStage::Complete(_)) && has_room())? {
            Receiving { offer, stage: ReceiveStage::Complete(snapshot), .. } => {
                port.warnings.end(TOPIC);

                Some((offer, *snapshot))
            }
            _ => None,
        }
    }

    /// Discards a snapshot that is invalid or cannot be written. Returns the answer that makes the leader try again later.
    fn fail(&mut self, why: &str, port: &mut SnapshotPort<'_>) -> NextOffset {
        if let Some(Receiving { name, offer, .. }) = &self.receiving {
            let (group, from) = (name.group, offer.from.0);
            port.warnings
                .error(TOPIC, format!("this node cannot take the snapshot of group {group} from node {from}: {why}"));
        }
        port.counters.snapshots_failed += 1;
        self.discard(port);
        REFUSED
    }

    /// Discards the snapshot that is being received, if any.
    pub(super) fn discard(&mut self, port: &mut SnapshotPort<'_>) {
        let Some(old) = self.receiving.take() else { return };
        port.storage.remove_part(old.name);
        if let Some((_, mut loader)) = old.content {
            port.background.free(loader.make_hollow());
        } else if let ReceiveStage::Complete(snapshot) = old.stage {
            port.background.free(snapshot.machine.into_leftovers());
        }
    }
}
