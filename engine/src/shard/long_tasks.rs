//! Runs the slices that the scheduler (`background`) picks, after the clients' work of a turn.

use ringraft_net::internal::{WRITING_SINCE, append_writing};
use ringraft_raft::GroupId;
use ringraft_wal::Disk;

use super::Shard;
use super::port::port;
use crate::background::{Pace, Served, Task};

/// Stands for the shard in the offers of its own tasks.
const SHARD: GroupId = GroupId(0);

impl<D: Disk> Shard<D> {
    /// After the groups' tick: measures the load, and tells the peers of a snapshot.
    pub(super) fn tick_long_tasks(&mut self) {
        let io = &mut self.io;
        if io.storage.wal.is_making_segment() {
            io.background.note(Task::Zero);
        }
        let requests = io.counters.requests_proposed + io.counters.reads;
        let served = Served { requests, log_bytes: io.storage.wal.stats().bytes_written };
        io.background.tick(served, self.settings.consensus.tick_us, io.now_us);
        if io.snapshots.stagger.tick(io.snapshots.taking.is_some()) {
            for node in io.peers.nodes().collect::<Vec<_>>() {
                io.peers.send_since(WRITING_SINCE, node, append_writing);
            }
        }
    }

    /// The groups have made their offers in their turns.
    #[inline]
    pub(super) fn run_long_tasks(&mut self) {
        self.offer_slices();
        while let Some(slice) = self.io.background.next(self.io.now_us) {
            let work_bytes = match slice.task {
                Task::Free => self.io.background.leftovers.free_slice(),
                Task::Defragment => self.defragmenter.slice(&mut port!(self)),
                Task::Scrub => self.scrub.slice(&mut port!(self)),
                task => self.groups.get_mut(slice.group).map_or(0, |group| {
                    let work_bytes = group.run_slice(task, &mut self.io);
                    // A task that could not go on waits for the next turn.
                    if work_bytes > 0 {
                        group.offer_slices(&mut self.io);
                    }
                    work_bytes
                }),
            };
            self.io.background.charge(slice, work_bytes, self.io.now_us);
            self.offer_slices();
        }
        self.io.more_work |= self.io.background.end_turn();
    }

    #[inline]
    fn offer_slices(&mut self) {
        let background = &mut self.io.background;
        if !background.leftovers.is_empty() {
            background.offer(Task::Free, SHARD, Pace::BRISK);
        }
        if let Some(pace) = self.defragmenter.pace(&self.io.capacity.limits().memory) {
            background.offer(Task::Defragment, SHARD, pace);
        }
        if self.scrub.may_read {
            background.offer(Task::Scrub, SHARD, Pace::RELAXED);
        }
    }
}
