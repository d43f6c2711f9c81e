//! Sends a snapshot to a follower that needs entries which the log no longer holds (Raft 7), or has no memory to
//! apply those that it has.
//!
//! Chunks use the same link as messages, and the follower answers each chunk. The first chunk is sent alone, and its
//! answer gives the offset at which to continue. After that a window of chunks is in flight, so that latency does not
//! limit the rate. A *mark* is the WAL record that names a snapshot file.
//!
//! Invariants:
//! - Only a finished file that a mark names is sent.
//! - The follower says where the next chunk starts, so an interrupted transfer resumes.
//! - A transfer that gets no answer in time is aborted, and the core asks for it again.

use std::collections::BTreeMap;

use ringraft_net::wire::{SnapshotAnswer, SnapshotPiece};
use ringraft_raft::{Index, NodeId, RaftCore, Role};
use ringraft_wal::{Done, SnapshotDone, SnapshotMark, Ticket};

use super::catalog::Catalog;
use crate::group::rules;
use crate::ports::io::{Budget, SnapshotPort};
use crate::ports::storage::{FileOwner, Storage};
use crate::snapshot::{ChunkBytes, chunk_length};

const TOPIC: &str = "sending_snapshots";

/// A snapshot on its way to one follower.
#[derive(Debug)]
struct Sending {
    to: NodeId,
    mark: SnapshotMark,
    /// The follower has the bytes before this offset.
    answered: u64,
    /// Where the next chunk starts.
    offset: u64,
    /// The bytes that may be unanswered when another chunk leaves.
    window_bytes: u64,
    /// The read of the next chunk. It is `None` again if the follower asks for another chunk meanwhile.
    reading: Option<Ticket>,
    /// The ticks since the last answer.
    silent_ticks: u32,
}

impl Sending {
    fn may_read(&self) -> bool {
        let window_bytes = if self.answered == 0 { 0 } else { self.window_bytes };
        self.reading.is_none() && self.offset < self.mark.file_bytes && self.offset - self.answered <= window_bytes
    }

    /// Takes the offset that the follower wants next. It is lower than before if the follower has begun again.
    fn on_answer(&mut self, next_offset: u64) {
        let goes_back = next_offset < self.answered || next_offset == 0;
        if goes_back || next_offset > self.offset {
            self.offset = next_offset;
            self.reading = None;
        }
        if goes_back || next_offset > self.answered {
            self.answered = next_offset;
            self.silent_ticks = 0;
        }
    }

    fn start_read(&mut self, bytes: usize, catalog: &Catalog, storage: &mut Storage) {
        let length = (self.mark.file_bytes - self.offset).min(bytes as u64) as usize;
        let started = storage.start_file_operation(FileOwner::Sender, |wal, disk| {
            wal.read_snapshot(catalog.name(self.mark.index), self.offset, length, disk)
        });
        // If the WAL is busy and refuses, the next turn tries again.
        self.reading = started.ok();
    }
}

/// The snapshots that a leader is sending.
#[derive(Debug, Default)]
pub(super) struct SnapshotSender {
    streams: Vec<Sending>,
    /// The indexes of marked snapshots whose transfer has failed.
    suspect: Vec<Index>,
    /// The members that have needed a snapshot and have not caught up since, each with the number of snapshots sent to
    /// it.
    recovering: BTreeMap<NodeId, u32>,
    /// The followers that have asked for a snapshot because they lack memory, each with the entry that it must cover.
    wishes: BTreeMap<NodeId, Index>,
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

    /// Whether a member gets a snapshot, or catches up after one.
    pub(super) fn is_any_recovering(&self) -> bool {
        !self.recovering.is_empty()
    }

    /// The number of snapshots that were sent to `node` since it was last up to date.
    pub(super) fn sent_in_vain(&self, node: NodeId) -> u32 {
        self.recovering.get(&node).copied().unwrap_or(0)
    }

    pub(super) fn has_wishes(&self) -> bool {
        !self.wishes.is_empty()
    }

    /// Notes that `node` wants a snapshot that covers the entry `index`, unless it waits for one already.
    pub(super) fn note_wish(&mut self, node: NodeId, index: Index) {
        self.wishes.entry(node).or_insert(index);
    }

    /// Starts the transfers that followers have asked for. Returns whether a request needs a newer snapshot than
    /// exists.
    pub(super) fn grant_wishes(
        &mut self,
        catalog: &Catalog,
        core: &mut RaftCore,
        applied: Index,
        port: &mut SnapshotPort<'_>,
    ) -> bool {
        let durable = port.storage.durable_snapshot_index(catalog.group);
        for (node, index) in std::mem::take(&mut self.wishes) {
            if index > durable {
                self.wishes.insert(node, index);
            } else if self.index_for(node).is_none_or(|sent| sent < index) {
                self.suspect.clear(); // the follower refused the suspect files for their size, not for damage
                self.start(node, catalog, core, applied, port);
            }
        }
        self.wishes.values().any(|index| *index > port.storage.snapshot_index(catalog.group))
    }

    /// Starts a transfer to `to`. If that is not possible now, the core asks again after the next heartbeats.
    /// A shard sends only a few files at a time, so a transfer begins only when its follower has just answered.
    pub(super) fn start(
        &mut self,
        to: NodeId,
        catalog: &Catalog,
        core: &mut RaftCore,
        applied: Index,
        port: &mut SnapshotPort<'_>,
    ) {
        self.stop(|node| node == to, port.budget);
        match self.choose(port.storage.wal.snapshot_marks(catalog.group.0), core.first_index(), applied) {
            Some(mark) if port.budget.streams < catalog.settings.streams_max => {
                self.streams.push(Sending {
                    to,
                    mark,
                    answered: 0,
                    offset: 0,
                    window_bytes: window_bytes(core, catalog),
                    reading: None,
                    silent_ticks: 0,
                });
                self.recovering.entry(to).or_default();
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

    /// The position in `streams` of a transfer whose window, link and budget allow another chunk.
    pub(super) fn ready(&self, port: &SnapshotPort<'_>) -> Option<usize> {
        let is_ready = |stream: &Sending| stream.may_read() && !port.peers.is_congested(stream.to);
        self.streams.iter().position(is_ready).filter(|_| port.budget.send_bytes > 0)
    }

    /// Starts to read the next chunk of a transfer that is ready. Returns the work done, in bytes.
    pub(super) fn slice(&mut self, catalog: &Catalog, port: &mut SnapshotPort<'_>) -> u64 {
        let (Some(at), bytes) = (self.ready(port), catalog.settings.chunk_bytes.get()) else { return 0 };
        self.streams[at].start_read(bytes, catalog, port.storage);
        let work_bytes = self.streams[at].reading.map_or(0, |_| bytes as u64);
        self.streams[at..].rotate_left(1); // the transfers take turns
        work_bytes
    }

    /// Sends a chunk that was read. Returns whether the transfer has ended.
    pub(super) fn on_read(
        &mut self,
        done: &SnapshotDone,
        catalog: &mut Catalog,
        core: &mut RaftCore,
        port: &mut SnapshotPort<'_>,
    ) -> bool {
        let reads = |stream: &&mut Sending| stream.reading == Some(done.ticket);
        let Some(stream) = self.streams.iter_mut().find(reads) else { return false };
        let Sending { to, mark, offset, .. } = *stream;
        let bytes: Option<&[u8]> = if let Ok(Done::Read(buffer)) = &done.result { Some(buffer.as_ref()) } else { None };
        match bytes.map(|bytes| (bytes, chunk_length(bytes))) {
            Some((bytes, Ok(length))) if length <= bytes.len() => {
                stream.offset = offset + length as u64;
                stream.reading = None;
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
                warn_not_sent(catalog, to, &why, port);
                self.fail(to, mark.index, catalog, core, port);
                return true;
            }
        }
        false
    }

    /// Takes a follower's answer to a chunk. Returns whether the transfer has ended.
    pub(super) fn on_answer(
        &mut self,
        from: NodeId,
        answer: &SnapshotAnswer,
        catalog: &mut Catalog,
        core: &mut RaftCore,
        port: &mut SnapshotPort<'_>,
    ) -> bool {
        let fits = |stream: &&mut Sending| stream.to == from && stream.mark.index == answer.last_index;
        let Some(stream) = self.streams.iter_mut().find(fits) else { return false };
        if core.role() != Role::Leader {
            return false;
        }
        if answer.next_offset < stream.mark.file_bytes {
            stream.on_answer(answer.next_offset);
            return false;
        }
        if answer.next_offset == stream.mark.file_bytes {
            self.stop(|node| node == from, port.budget);
            port.counters.snapshots_sent += 1;
            *self.recovering.entry(from).or_default() += 1;
            port.warnings.end(TOPIC);
            core.snapshot_sent(from, answer.last_index);
        } else {
            warn_not_sent(catalog, from, "that node has refused it; see its status", port);
            self.fail(from, answer.last_index, catalog, core, port);
        }
        true
    }

    /// Ends a transfer that failed. The file may be damaged, so the next attempt prefers another file, and a new
    /// snapshot is requested.
    fn fail(
        &mut self,
        to: NodeId,
        index: Index,
        catalog: &mut Catalog,
        core: &mut RaftCore,
        port: &mut SnapshotPort<'_>,
    ) {
        self.stop(|node| node == to, port.budget);
        if !self.suspect.contains(&index) {
            self.suspect.push(index);
        }
        port.counters.snapshots_failed += 1;
        catalog.wanted = true; // without a pause: frequent failures would delay the new snapshot forever
        core.snapshot_failed(to);
    }

    /// Counts one tick, and aborts the transfers that get no answer in time.
    pub(super) fn tick(&mut self, catalog: &Catalog, core: &mut RaftCore, port: &mut SnapshotPort<'_>) {
        if core.role() != Role::Leader {
            self.recovering.clear();
            self.wishes.clear();
            return self.stop(|_| true, port.budget);
        }
        self.recovering.retain(|node, _| {
            let newest = port.storage.wal.snapshot_marks(catalog.group.0).last().map_or(0, |mark| mark.index);
            let is_past_it = core.progress().any(|(member, match_index, ..)| member == *node && match_index >= newest);
            let is_member = core.membership().contains(*node) && port.peers.is_connected(*node);
            is_member && !(is_past_it && core.has_caught_up(*node, core.config().inflight_bytes_max))
        });
        self.streams.iter_mut().for_each(|stream| stream.silent_ticks += 1);
        for silent in self.streams.extract_if(.., |stream| stream.silent_ticks > catalog.settings.timeout_ticks) {
            port.budget.streams -= 1;
            warn_not_sent(catalog, silent.to, "that node does not answer; see its status", port);
            core.snapshot_failed(silent.to);
        }
    }
}

/// The send window in bytes, less one chunk, because a chunk may start at the very end of the window.
fn window_bytes(core: &RaftCore, catalog: &Catalog) -> u64 {
    rules::chunk_window_bytes(core).saturating_sub(catalog.settings.chunk_bytes.get() as u64)
}

fn warn_not_sent(catalog: &Catalog, to: NodeId, why: &str, port: &mut SnapshotPort<'_>) {
    let text = format!("this node cannot send the snapshot of group {} to node {}: {why}", catalog.group.0, to.0);
    port.warnings.error(TOPIC, text);
    port.warnings.concerns(TOPIC, to);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn choice(suspect: &[Index], first_index: Index, applied: Index) -> Option<Index> {
        let mark = |index| SnapshotMark { term: 1, index, file_bytes: 4096, state_hash: 0, replaces_log: false };
        let mut sender = SnapshotSender { suspect: suspect.to_vec(), ..SnapshotSender::default() };
        sender.choose(&[mark(10), mark(20)], first_index, applied).map(|mark| mark.index)
    }

    #[test]
    fn the_window_opens_with_the_first_answer_and_follows_the_follower() {
        let mark = SnapshotMark { term: 1, index: 9, file_bytes: 100, state_hash: 0, replaces_log: false };
        let mut stream =
            Sending { to: NodeId(2), mark, answered: 0, offset: 0, window_bytes: 20, reading: None, silent_ticks: 0 };
        // The answer, and the offsets of the chunks of 10 bytes that leave after it.
        for (answer, expected) in
            [(0, &[0][..]), (10, &[10, 20, 30]), (10, &[]), (20, &[40]), (0, &[0]), (80, &[80, 90])]
        {
            stream.on_answer(answer);
            let sent = std::iter::from_fn(|| {
                let next = stream.offset + 10;
                stream.may_read().then(|| std::mem::replace(&mut stream.offset, next))
            });
            assert_eq!(sent.collect::<Vec<_>>(), expected, "after the answer {answer}");
        }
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
