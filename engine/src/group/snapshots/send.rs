//! Sends a snapshot to a follower that needs entries which the log no longer holds (Raft 7).
//!
//! Chunks use the same link as messages. They go one at a time, and the follower answers each.
//!
//! Invariants:
//! - Only a finished file that a mark names is sent.
//! - The follower says where the next chunk starts, so an interrupted transfer resumes.
//! - A transfer that gets no answer in time is given up, and the core asks for it again.

use ringraft_net::wire::{SnapshotAnswer, SnapshotPiece};
use ringraft_raft::{Index, NodeId, RaftCore, Role};
use ringraft_wal::{Disk, Done, SnapshotDone, SnapshotMark, Ticket};

use super::catalog::Catalog;
use crate::ports::io::{Budget, SnapshotPort};
use crate::ports::storage::{FileOwner, Storage};
use crate::snapshot::{ChunkBytes, chunk_length};

const TOPIC: &str = "sending snapshots";

/// A snapshot on its way to one follower.
#[derive(Debug)]
struct Sending {
    to: NodeId,
    mark: SnapshotMark,
    /// Where the next chunk starts.
    offset: u64,
    stage: SendStage,
    /// The ticks since the last answer.
    silent_ticks: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SendStage {
    /// The next chunk may be read.
    Idle,
    Reading(Ticket),
    /// The chunk waits for its answer.
    Sent,
}

impl Sending {
    fn start_read<D: Disk>(&mut self, bytes: usize, catalog: &Catalog, storage: &mut Storage<D>) {
        let length = (self.mark.file_bytes - self.offset).min(bytes as u64) as usize;
        let started = storage.start_file_operation(FileOwner::Sender, |wal, disk| {
            wal.read_snapshot(catalog.name(self.mark.index), self.offset, length, disk)
        });
        // If the WAL is busy and refuses, the next turn tries again.
        if let Ok(ticket) = started {
            self.stage = SendStage::Reading(ticket);
        }
    }
}

/// The snapshots that a leader is sending.
#[derive(Debug, Default)]
pub(super) struct SnapshotSender {
    streams: Vec<Sending>,
    /// The indexes of marked snapshots whose transfer has failed.
    suspect: Vec<Index>,
}

impl SnapshotSender {
    pub(super) fn is_active(&self) -> bool {
        !self.streams.is_empty()
    }

    /// Whether the snapshot `index` is being sent.
    pub(super) fn uses(&self, index: Index) -> bool {
        self.streams.iter().any(|stream| stream.mark.index == index)
    }

    /// The index of the snapshot that is being sent to `node`.
    pub(super) fn index_for(&self, node: NodeId) -> Option<Index> {
        self.streams.iter().find(|stream| stream.to == node).map(|stream| stream.mark.index)
    }

    /// Starts a transfer to `to`. If that is not possible now, the core asks again after the next heartbeats.
    pub(super) fn start<D: Disk>(
        &mut self,
        to: NodeId,
        catalog: &Catalog,
        core: &mut RaftCore,
        applied: Index,
        port: &mut SnapshotPort<'_, D>,
    ) {
        self.stop(|node| node == to, port.budget);
        match self.choose(port.storage.wal.snapshot_marks(catalog.group.0), core.first_index(), applied) {
            Some(mark) if port.budget.streams < catalog.settings.streams_max => {
                self.streams.push(Sending { to, mark, offset: 0, stage: SendStage::Idle, silent_ticks: 0 });
                port.budget.streams += 1;
            }
            Some(_) | None => core.snapshot_failed(to),
        }
    }

    /// Chooses the newest snapshot that the log continues and that has not failed. A snapshot beyond `applied` could not be
    /// loaded at start-up. If all have failed, they are tried again, because the fault may have been temporary.
    fn choose(&mut self, marks: &[SnapshotMark], first_index: Index, applied: Index) -> Option<SnapshotMark> {
        self.suspect.retain(|index| marks.iter().any(|mark| mark.index == *index));
        let mut usable = marks.iter().rev().filter(|mark| mark.index <= applied && mark.index + 1 >= first_index);
        let sound = usable.clone().find(|mark| !self.suspect.contains(&mark.index));
        if sound.is_none() {
            self.suspect.clear();
        }
        sound.or_else(|| usable.next()).copied()
    }

    /// Ends the transfers to the nodes for which `stops` holds.
    pub(super) fn stop(&mut self, stops: impl Fn(NodeId) -> bool, budget: &mut Budget) {
        budget.streams -= self.streams.extract_if(.., |stream| stops(stream.to)).count();
    }

    /// Starts to read the next chunk of each idle transfer, if there is budget.
    pub(super) fn start_reads<D: Disk>(&mut self, catalog: &Catalog, port: &mut SnapshotPort<'_, D>) {
        for stream in &mut self.streams {
            if port.budget.send_bytes > 0 && stream.stage == SendStage::Idle {
                stream.start_read(catalog.settings.chunk_bytes.get(), catalog, port.storage);
            }
        }
    }

    /// Sends a chunk that was read. Returns whether the transfer has ended.
    pub(super) fn on_read<D: Disk>(
        &mut self,
        done: &SnapshotDone<D::Buffer>,
        catalog: &mut Catalog,
        core: &mut RaftCore,
        port: &mut SnapshotPort<'_, D>,
    ) -> bool {
        let reads = |stream: &&mut Sending| stream.stage == SendStage::Reading(done.ticket);
        let Some(stream) = self.streams.iter_mut().find(reads) else { return false };
        let Sending { to, mark, offset, .. } = *stream;
        let bytes: Option<&[u8]> = if let Ok(Done::Read(buffer)) = &done.result { Some(buffer.as_ref()) } else { None };
        match bytes.map(|bytes| (bytes, chunk_length(bytes))) {
            Some((bytes, Ok(length))) if length <= bytes.len() => {
                stream.stage = SendStage::Sent;
                let (group, term, file_bytes) = (catalog.group.0, core.term(), mark.file_bytes);
                let piece =
                    SnapshotPiece { group, term, last_term: mark.term, last_index: mark.index, offset, file_bytes };
                port.budget.send_bytes = port.budget.send_bytes.saturating_sub(length as u64);
                port.peers.send_snapshot_piece(to, &piece, &bytes[..length]);
            }
            // A file that came from another node may have longer chunks than this node writes.
            Some((_, Ok(length))) if length <= ChunkBytes::MAX.get() => {
                stream.start_read(length, catalog, port.storage);
            }
            _ => {
                let why =
                    done.result.as_ref().err().map_or_else(|| String::from("the file is damaged"), ToString::to_string);
                port.warnings.error(TOPIC, not_sent(catalog, to, &why));
                self.fail(to, mark.index, catalog, core, port);
                return true;
            }
        }
        false
    }

    /// Takes a follower's answer to a chunk. Returns whether the transfer has ended.
    pub(super) fn on_answer<D: Disk>(
        &mut self,
        from: NodeId,
        answer: &SnapshotAnswer,
        catalog: &mut Catalog,
        core: &mut RaftCore,
        port: &mut SnapshotPort<'_, D>,
    ) -> bool {
        let fits = |stream: &&mut Sending| stream.to == from && stream.mark.index == answer.last_index;
        let Some(stream) = self.streams.iter_mut().find(fits) else { return false };
        if core.role() != Role::Leader || matches!(stream.stage, SendStage::Reading(_)) {
            return false;
        }
        if answer.next_offset < stream.mark.file_bytes {
            (stream.offset, stream.stage, stream.silent_ticks) = (answer.next_offset, SendStage::Idle, 0);
            self.start_reads(catalog, port);
            return false;
        }
        if answer.next_offset == stream.mark.file_bytes {
            self.stop(|node| node == from, port.budget);
            port.counters.snapshots_sent += 1;
            port.warnings.end(TOPIC);
            core.snapshot_sent(from, answer.last_index);
        } else {
            port.warnings.error(TOPIC, not_sent(catalog, from, "that node has refused it; see its status"));
            self.fail(from, answer.last_index, catalog, core, port);
        }
        true
    }

    /// Ends a transfer that failed. The file may be damaged, so the next attempt prefers another one, and a new one is taken.
    fn fail<D: Disk>(
        &mut self,
        to: NodeId,
        index: Index,
        catalog: &mut Catalog,
        core: &mut RaftCore,
        port: &mut SnapshotPort<'_, D>,
    ) {
        self.stop(|node| node == to, port.budget);
        if !self.suspect.contains(&index) {
            self.suspect.push(index);
        }
        port.counters.snapshots_failed += 1;
        catalog.wanted = true; // without a pause: frequent failures would delay the new snapshot forever
        core.snapshot_failed(to);
    }

    /// Counts one tick, and gives up the transfers that get no answer in time.
    pub(super) fn tick<D: Disk>(&mut self, catalog: &Catalog, core: &mut RaftCore, port: &mut SnapshotPort<'_, D>) {
        if core.role() != Role::Leader {
            return self.stop(|_| true, port.budget);
        }
        self.streams.iter_mut().for_each(|stream| stream.silent_ticks += 1);
        for silent in self.streams.extract_if(.., |stream| stream.silent_ticks > catalog.settings.patience_ticks) {
            port.budget.streams -= 1;
            port.warnings.error(TOPIC, not_sent(catalog, silent.to, "that node does not answer; see its status"));
            core.snapshot_failed(silent.to);
        }
    }
}

fn not_sent(catalog: &Catalog, to: NodeId, why: &str) -> String {
    format!("this node cannot send the snapshot of group {} to node {}: {why}", catalog.group.0, to.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn choice(suspect: &[Index], first_index: Index, applied: Index) -> Option<Index> {
        let mark = |index| SnapshotMark { term: 1, index, file_bytes: 4096, state_hash: 0, replaces_log: false };
        let mut sender = SnapshotSender { streams: Vec::new(), suspect: suspect.to_vec() };
        sender.choose(&[mark(10), mark(20)], first_index, applied).map(|mark| mark.index)
    }

    #[test]
    fn the_newest_sound_snapshot_that_the_log_continues_is_sent() {
        assert_eq!(choice(&[], 11, 25), Some(20));
        assert_eq!(choice(&[20], 11, 25), Some(10), "the newest one has failed");
        assert_eq!(choice(&[], 11, 19), Some(10), "the newest one was not loaded");
        assert_eq!(choice(&[20], 12, 25), Some(20), "the log does not continue the older one");
        assert_eq!(choice(&[10, 20], 11, 25), Some(20), "both have failed");
        assert_eq!(choice(&[], 12, 19), None);
    }
}
