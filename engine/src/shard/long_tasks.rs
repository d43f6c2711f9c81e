//! Runs the slices that the scheduler (`background`) picks, after the clients' work of a turn.

use ringraft_net::wire::append_writing;
use ringraft_raft::GroupId;

use super::Shard;
use super::port::port;
use crate::background::{Pace, Served, Task};
use crate::group::Group;

/// A placeholder group id for the tasks that belong to the whole shard.
const SHARD: GroupId = GroupId(0);

impl Shard {
    /// After the groups' tick: measures the load, and notifies the peers of a snapshot.
    pub(super) fn tick_long_tasks(&mut self) {
        let io = &mut self.io;
        if io.storage.wal.is_making_segment() {
            io.background.note(Task::Zero);
        }
        let requests = io.counters.requests_proposed + io.counters.reads;
        let log_bytes = io.storage.wal.stats().bytes_written;

        // If clients only read, no write shows that a copy fills the network. The round trips to the peers still do.
        let slowest_write_us = io.rounds.take_slowest_write_us().max(self.speed.cost().quorum_us);
        let served = Served { requests, log_bytes, slowest_write_us };
        io.background.tick(served, self.settings.live.copies, self.settings.consensus.tick_us, io.now_us);

        if io.snapshots.stagger.tick(io.snapshots.taking.is_some()) {
            for node in io.peers.nodes().collect::<Vec<_>>() {
                io.peers.send_frame(node, append_writing);
            }
        }
    }

    /// Runs slices (short pieces) of the long tasks that the groups have offered in this turn. `leads_round` says
    /// whether entries proposed by this shard wait for their commit.
    #[inline]
    pub(super) fn run_long_tasks(&mut self, leads_round: bool) {
        let wal = &self.io.storage.wal;
        self.io.background.set_in_round(leads_round || wal.durable_sequence() < wal.accepted_sequence());
        self.offer_slices();
        while let Some(slice) = self.io.background.next(self.io.now_us) {
            let work_bytes = match slice.task {
                Task::Free => self.io.background.leftovers.free_slice(),
                Task::Defragment => self.resources.slice(&mut port!(self)),
                Task::Scrub => self.scrub.slice(&mut port!(self).for_scrub()),
                Task::Backup => self.backups.slice(&mut port!(self)),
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
        self.io.more_work |= self.io.background.end_turn(self.io.now_us);
    }

    /// Whether this shard is replaying its log from disk, while the other nodes can serve all its groups without it.
    pub(crate) fn replays_in_background(&self) -> bool {
        let can_spare_it = |group: &Group| {
            let voters = group.core().membership().voters();
            let others =
                voters.iter().filter(|node| **node != self.settings.node && self.io.peers.is_connected(**node));
            !group.is_leader() && group.core().leader().is_some() && 2 * others.count() > voters.len()
        };
        self.io.storage.wal.reads_in_flight() > 0
            && self.groups.iter().any(|group| group.state.is_fetching() && !group.state.is_serving())
            && self.groups.iter().all(can_spare_it)
    }

    #[inline]
    fn offer_slices(&mut self) {
        let wants_backup_slice = self.backups.wants_slice(&self.io);
        let background = &mut self.io.background;
        if !background.leftovers.is_empty() {
            background.offer(Task::Free, SHARD, Pace::BRISK);
        }
        if let Some(pace) = self.resources.pace(&self.io.capacity.limits().memory) {
            background.offer(Task::Defragment, SHARD, pace);
        }
        if wants_backup_slice {
            background.offer(Task::Backup, SHARD, background.copy_share(Task::Backup, Pace::BRISK));
        }
        if self.scrub.may_read {
            background.offer(Task::Scrub, SHARD, background.share(Task::Scrub, Pace::RELAXED));
        }
    }
}
