//! The replicas of one shard, and the list of those with new input or unfinished work.
//!
//! Every event for a group goes through here.
//!
//! ```text
//!   event     --> wakes the replica and marks it busy: the next turn and the next tick visit it
//!   heartbeat --> the quiesced state answers if it can; otherwise the replica handles it, then tries to quiesce
//!   tick      --> only the replicas that are due, quiesced or awake
//! ```
//!
//! Invariants:
//! - Group `g` has position `g / shards` in shard `g % shards`. That cell is empty while the node has no replica.
//! - Before a quiesced replica is modified, it is woken and given the ticks that it missed. So quiescing does not
//!   affect behaviour.
//! - Replicas are visited in group order.
//!
//! The replica itself decides what work to do.

use ringraft_raft::{GroupId, Message, NodeId, Quiesced, QuiescedStep};

use crate::group::Group;
use crate::group::membership::plan::Target;
use crate::ports::io::Io;
use crate::rounds::Open;

/// One group's replica, if any, and its scheduling state.
struct GroupCell {
    replica: Option<Box<Group>>,
    /// The state that handles heartbeats and ticks while the replica is quiesced.
    quiesced: Option<Quiesced>,
    /// The last tick that was delivered to the replica itself.
    ticked: u64,
    /// The next tick at which the replica has work, unless input arrives earlier.
    due: u64,
    /// Whether the replica is in the `busy` list.
    busy: bool,
    /// The replica's current contribution to the sum of pending writes.
    counted: Open,
}

impl GroupCell {
    const EMPTY: Self =
        Self { replica: None, quiesced: None, ticked: 0, due: u64::MAX, busy: false, counted: Open::NONE };

    /// Returns the replica, woken and advanced to tick `now` if it was quiesced.
    fn awake(&mut self, now: u64) -> Option<&mut Group> {
        let replica = self.replica.as_deref_mut()?;
        if let Some(quiesced) = self.quiesced.take() {
            replica.replication.wake(&quiesced, now - self.ticked);
            self.ticked = now;
        }
        Some(replica)
    }
}

/// The table of all groups of a shard.
pub(crate) struct Groups {
    shard: u32,
    shards: u32,
    cells: Vec<GroupCell>,
    /// Ticks so far.
    now: u64,
    /// The positions of the replicas that the next turn visits.
    busy: Vec<usize>,
    /// The pending writes of all replicas.
    open: Open,
}

impl Groups {
    /// The groups that this shard leads by the choice of an operator.
    pub(super) fn pinned(&self) -> Vec<u32> {
        self.iter().filter(|group| group.leadership.is_pinned()).map(|group| group.id().0).collect()
    }

    /// An empty table for shard `shard` of `shards`, in a cluster with `groups` groups.
    pub(crate) fn new(shard: u16, shards: u16, groups: u32) -> Self {
        let (shard, shards) = (u32::from(shard), u32::from(shards));
        let cells = (shard..groups).step_by(shards as usize).map(|_| GroupCell::EMPTY).collect();
        Self { shard, shards, cells, now: 0, busy: Vec::new(), open: Open::NONE }
    }

    /// The position of a group's cell in the table; `None` if it belongs to another shard or does not exist.
    fn position_of(&self, group: GroupId) -> Option<usize> {
        let position = (group.0 / self.shards) as usize;
        (group.0 % self.shards == self.shard && position < self.cells.len()).then_some(position)
    }

    /// Whether the group belongs to this shard, with or without a replica here.
    pub(crate) fn lives_here(&self, group: GroupId) -> bool {
        self.position_of(group).is_some()
    }

    /// The groups of this shard, with or without a replica.
    pub(crate) fn ids(&self) -> impl Iterator<Item = GroupId> + use<> {
        let (shard, shards) = (self.shard, self.shards);
        (0..self.cells.len() as u32).map(move |position| GroupId(position * shards + shard))
    }

    /// Read access to a replica. A quiesced one does not reflect the latest ticks and heartbeat responses.
    pub(crate) fn get(&self, group: GroupId) -> Option<&Group> {
        self.cells[self.position_of(group)?].replica.as_deref()
    }

    /// Returns a replica that has new input. Wakes it and schedules it for the next turn.
    pub(crate) fn get_mut(&mut self, group: GroupId) -> Option<&mut Group> {
        let position = self.position_of(group)?;
        self.wake(position)
    }

    fn wake(&mut self, position: usize) -> Option<&mut Group> {
        let found = &mut self.cells[position];
        if found.replica.is_some() {
            found.due = self.now + 1;
            if !std::mem::replace(&mut found.busy, true) {
                self.busy.push(position);
            }
        }
        let replica = found.awake(self.now)?;
        debug_assert_eq!(replica.id().0, position as u32 * self.shards + self.shard);
        replica.mark_busy();
        Some(replica)
    }

    /// Offers a message to a quiesced replica without waking it. `None` if the replica is awake or does not exist.
    pub(crate) fn step_quiesced(&mut self, group: GroupId, from: NodeId, message: &Message) -> Option<QuiescedStep> {
        let position = self.position_of(group)?;
        let found = &mut self.cells[position];
        let quiesced = found.quiesced.as_mut()?;
        let step = quiesced.step(self.now - found.ticked, from, message);
        found.due = found.ticked + quiesced.due();
        Some(step)
    }

    /// Delivers an event that usually changes nothing, then tries to quiesce the replica. `false` if there is none.
    pub(crate) fn wake_briefly(&mut self, group: GroupId, take: impl FnOnce(&mut Group)) -> bool {
        let Some(position) = self.position_of(group) else { return false };
        let Some(replica) = self.cells[position].awake(self.now) else { return false };
        take(replica);
        self.settle(position);
        true
    }

    /// The pending writes of all replicas. Only the counts of busy replicas can have changed since the last turn.
    pub(crate) fn open_writes(&mut self) -> Open {
        for at in 0..self.busy.len() {
            self.count(self.busy[at]);
        }
        self.open
    }

    /// The earliest time at which a read round in flight counts as late.
    pub(crate) fn read_deadline_us(&self) -> Option<u64> {
        self.busy.iter().filter_map(|position| self.cells[*position].replica.as_ref()?.read_deadline_us()).min()
    }

    /// Updates the sum of pending writes with the current count of the replica at `position`.
    fn count(&mut self, position: usize) {
        let found = &mut self.cells[position];
        let now = found.replica.as_ref().map_or(Open::NONE, |replica| replica.writes.open());
        self.open.replace(std::mem::replace(&mut found.counted, now), now);
    }

    /// Quiesces a replica if possible, and computes when it is due next.
    fn settle(&mut self, position: usize) {
        self.count(position);
        let found = &mut self.cells[position];
        let Some(replica) = &found.replica else { return };
        found.quiesced = replica.quiesce();
        found.due = self.now + found.quiesced.as_ref().map_or(1, Quiesced::due);
        if replica.wants_turn() && !std::mem::replace(&mut found.busy, true) {
            self.busy.push(position);
        }
    }

    /// Ticks the replicas that are due.
    pub(crate) fn tick(&mut self, proposals_max: usize, io: &mut Io) {
        let before = self.now;
        self.now += 1;
        for position in 0..self.cells.len() {
            let found = &mut self.cells[position];
            if found.due > self.now {
                continue;
            }
            if let Some(quiesced) = &mut found.quiesced {
                let group = GroupId(position as u32 * self.shards + self.shard);
                let ticks = self.now - found.ticked;
                if quiesced.tick(ticks, io.now_us, |to, message| io.peers.send(to, group, &message)) {
                    found.due = found.ticked + quiesced.due();
                    continue;
                }
            }
            if let Some(replica) = found.awake(before) {
                replica.tick(proposals_max, io);
                found.ticked = self.now;
                self.settle(position);
            }
        }
    }

    /// Runs a turn for each busy replica. A replica stays busy while it has unfinished work.
    pub(crate) fn turn(&mut self, mut go_on: impl FnMut(&mut Group)) {
        let mut busy = std::mem::take(&mut self.busy);
        busy.sort_unstable();
        for position in busy.drain(..) {
            let found = &mut self.cells[position];
            found.busy = false;
            if found.quiesced.is_some() {
                continue;
            }
            let Some(replica) = found.awake(self.now) else { continue };
            if replica.wants_turn() {
                replica.mark_busy();
                go_on(replica);
            }
            self.settle(position);
        }
        if self.busy.is_empty() {
            self.busy = busy; // reuse the allocation
        }
    }

    /// The tick count modulo `period`.
    pub(crate) fn ticks_since(&self, period: u32) -> u32 {
        (self.now % u64::from(period)) as u32
    }

    /// Whether a group's replica holds a lease when the clock shows `now_us`.
    pub(crate) fn holds_lease(&self, group: GroupId, now_us: u64) -> bool {
        let Some(found) = self.position_of(group).map(|position| &self.cells[position]) else { return false };
        let Some(mut core) = found.replica.as_ref().map(|replica| replica.core().clone()) else { return false };
        if let Some(quiesced) = &found.quiesced {
            core.wake(quiesced, self.now - found.ticked);
        }
        core.holds_lease_at(now_us)
    }

    /// Read access to the replicas, in group order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Group> {
        self.cells.iter().filter_map(|cell| cell.replica.as_deref())
    }

    /// Wakes every replica and delivers an event to it.
    pub(crate) fn for_each(&mut self, mut take: impl FnMut(&mut Group)) {
        for position in 0..self.cells.len() {
            if let Some(replica) = self.wake(position) {
                take(replica);
            }
        }
    }

    /// Visits the replicas that are not quiesced, with a change that gives them no work.
    pub(crate) fn for_each_awake(&mut self, change: impl FnMut(&mut Group)) {
        let awake = self.cells.iter_mut().filter(|cell| cell.quiesced.is_none());
        awake.filter_map(|cell| cell.replica.as_deref_mut()).for_each(change);
    }

    /// Sets the target members of a replica. It stays quiesced if it has them already.
    pub(crate) fn set_target(&mut self, group: GroupId, target: Target) {
        let is_news = |replica: &Group| replica.members.target() != Some(&target);
        if self.get(group).is_some_and(is_news)
            && let Some(replica) = self.get_mut(group)
        {
            replica.members.set_target(target);
        }
    }

    /// Puts a replica into its group's cell.
    ///
    /// # Panics
    /// When the group does not belong to this shard.
    pub(crate) fn insert(&mut self, group: Group) {
        let position = self.position_of(group.id()).expect("a group of this shard");
        let found = &mut self.cells[position];
        found.replica = Some(Box::new(group));
        found.ticked = self.now;
        let _: Option<&mut Group> = self.wake(position);
    }

    pub(crate) fn remove(&mut self, group: GroupId) -> Option<Box<Group>> {
        let position = self.position_of(group)?;
        self.wake(position)?;
        self.cells[position].due = u64::MAX;
        let replica = self.cells[position].replica.take();
        self.count(position);
        replica
    }
}
