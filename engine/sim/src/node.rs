//! One simulated node: its process and the parts that outlive it (disks, clock, power).
//!
//! ```text
//!   Down --start--> Opening --opened--> Running <--pause, resume--> Paused
//!     ^                |                   |                           |
//!     +----------------+----- crash, stop, fatal error, power loss ----+
//! ```
//!
//! Invariants: a process exists in `Running` and `Paused`, and in `Opening` once its first shard is open. Every start
//! gets a new incarnation, and events for earlier ones are ignored. `SimHost` holds the same state as the tasks of a
//! production executor and, like them, makes no decisions.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, LazyLock};

use ringraft_engine::data_dir::Layout;
use ringraft_engine::ports::promise_record::PromiseRecord;
use ringraft_engine::server::{AcceptedConnection, OutgoingBuffer, SenderId, ShardServer, To};
use ringraft_engine::shard::Shard;
use ringraft_engine::shard::board::{NodeBoard, Save};
use ringraft_engine::shard::introductions::Kept;
use ringraft_engine::topology::Topology;
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_wal::DiskCompletion;

use crate::disk::{Directory, Medium, ProcessEnding};
use crate::events::Event;
use crate::nemesis::Trap;
use crate::network::{Delivery, LinkId, Side};

/// What a node is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SimNodeState {
    Down,
    Opening,
    Running,
    Paused,
}

/// Why a node is lost for good. The fault budget allows this only for a minority of the nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Lost {
    /// Durable bytes were damaged.
    Damaged,
    /// All its files are gone.
    Wiped,
    /// The node's machine is gone, with all its files; the operator replaces the node.
    Burnt,
    /// The node's disk never answers again.
    Stalled,
    /// The node's disk fails everything.
    DeadDisk,
}

/// The current faults of a node's disk.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DiskTrouble {
    /// No operation completes before this time; `u64::MAX` means never.
    pub(crate) stalled_until_us: u64,
    /// The maximum extra delay per operation.
    pub(crate) slow_us: u64,
    /// The maximum extra delay per operation from a handicap. Other faults neither begin nor end it.
    pub(crate) handicap_us: u64,
    /// How many of the next writes, reads, segment creations and snapshot writes fail.
    pub(crate) failing_writes: u32,
    pub(crate) failing_reads: u32,
    pub(crate) failing_creates: u32,
    pub(crate) failing_snapshot_writes: u32,
    /// No segment can be made and no snapshot written.
    pub(crate) full: bool,
}

/// A trap that was set for a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SetTrap {
    pub(crate) trap: Trap,
    pub(crate) ending: ProcessEnding,
    pub(crate) down_us: u64,
    /// The triggering event has happened.
    pub(crate) tripped: bool,
}

/// Input that is queued for a paused process.
#[derive(Debug)]
pub(crate) enum Deferred {
    Part(LinkId, Side, Delivery),
    Event(Event),
}

/// Where every simulated node has its files.
pub(crate) static LAYOUT: LazyLock<Layout> = LazyLock::new(|| Layout::new(Path::new("data"), None));

/// One node.
pub(crate) struct SimNode {
    pub(crate) directory: Directory,
    /// By shard: the log that it uses, or has used last.
    pub(crate) media: Vec<Medium>,
    /// The shards that have directories of a repair, and whether a damaged log is among them.
    pub(crate) repairs: BTreeMap<usize, bool>,
    /// The groups whose log was damaged since the node was last whole.
    pub(crate) damaged_groups: BTreeSet<u32>,
    /// The node is to be restored from a backup, and no attempt has copied all of that.
    pub(crate) lacks_backup: bool,
    /// The node's last start could not write the logs for another number of shards.
    pub(crate) has_kept_shards: bool,
    /// The contents of the node's file `protocol.json`, once it has changed that file.
    pub(crate) protocol: Option<ringraft_net::wire::OldestProtocol>,
    /// The contents of the node's file `promises.json`.
    pub(crate) promises: PromiseRecord,
    /// The losses of flushed writes that no peer is to notice. Each gives the node's logs another id.
    pub(crate) unwitnessed_losses: u64,
    /// The operator has discarded a log that the node kept as a last copy, and the repair is not complete.
    pub(crate) has_discarded_copy: bool,
    /// An earlier state of the node's files, which it will be put back to.
    pub(crate) copy: Option<Box<NodeCopy>>,
    /// The contents of the node's file `BUDGET`.
    pub(crate) budget_before: u64,
    /// The contents of the node's file `DRAINED`.
    pub(crate) is_drained: bool,
    pub(crate) trouble: DiskTrouble,
    pub(crate) state: SimNodeState,
    pub(crate) incarnation: u32,
    pub(crate) process: Option<Process>,
    pub(crate) powered: bool,
    /// Length of its tick in true time: its clock runs fast or slow.
    pub(crate) tick_us: u64,
    /// Length of a tick according to its own clock.
    nominal_tick_us: u64,
    /// When its machine was switched on.
    pub(crate) booted_us: u64,
    /// The clock's value at boot. The clocks of different machines are unrelated.
    pub(crate) first_us: u64,
    pub(crate) lost: Option<Lost>,
    /// The process was given an injected disk error, so it may stop.
    pub(crate) may_fail: bool,
    /// Why it stays down, once it refused to start.
    pub(crate) refused: Option<String>,
    pub(crate) trap: Option<SetTrap>,
    pub(crate) deferred: Vec<Deferred>,
    pub(crate) starts: u32,
    /// The node has a data directory: it founded the cluster, or was asked to join it.
    pub(crate) born: bool,
    /// A process has made its data directory (`identity.json`).
    pub(crate) has_identity: bool,
    /// The node's logs were not all durable yet (`identity.json`).
    pub(crate) being_made: bool,
    /// The node's process may make logs that are missing.
    pub(crate) makes_logs: bool,
    /// The node is one of the cluster's initial nodes.
    pub(crate) founder: bool,
    /// Distinguishes its data directory from all others.
    pub(crate) instance: u64,
    /// The node is a founder that has not met enough of the others yet (`identity.json`).
    pub(crate) newcomer: bool,
    /// The contents of the node's file `instances.json`.
    pub(crate) others: Kept,
    /// The contents of the node's file `topology.json`.
    pub(crate) kept: Arc<Topology>,
    /// The contents of the node's file `access.json`: number and text of the document.
    pub(crate) access: Option<(u64, Vec<u8>)>,
    /// The node's process ended because the cluster has removed it.
    pub(crate) removed: bool,
    /// The node's process was started with half its budget.
    pub(crate) has_lowered_budget: bool,
    /// The faults are over for it, except that it may be lost.
    pub(crate) is_healed: bool,
}

impl SimNode {
    pub(crate) fn new(tick_us: u64, nominal_tick_us: u64, founder: bool, kept: Arc<Topology>) -> Self {
        Self {
            born: founder,
            has_identity: false,
            being_made: true,
            makes_logs: false,
            founder,
            instance: 1,
            newcomer: false,
            others: Kept { knows_all: true, ..Kept::default() },
            kept,
            access: None,
            removed: false,
            has_lowered_budget: false,
            is_healed: false,
            directory: Directory::default(),
            media: Vec::new(),
            repairs: BTreeMap::new(),
            damaged_groups: BTreeSet::new(),
            lacks_backup: false,
            has_kept_shards: false,
            is_drained: false,
            protocol: None,
            promises: PromiseRecord::default(),
            unwitnessed_losses: 0,
            has_discarded_copy: false,
            copy: None,
            budget_before: 0,
            trouble: DiskTrouble::default(),
            state: SimNodeState::Down,
            incarnation: 0,
            process: None,
            powered: true,
            tick_us,
            nominal_tick_us,
            booted_us: 0,
            first_us: 1,
            lost: None,
            may_fail: false,
            refused: None,
            trap: None,
            deferred: Vec::new(),
            starts: 0,
        }
    }

    /// The number of its shards (`identity.json`).
    pub(crate) fn shards(&self) -> u16 {
        self.media.len() as u16
    }

    /// The log in a directory.
    pub(crate) fn log_in(&mut self, dir: &Path) -> Option<&mut Medium> {
        let id = self.directory.log_in(dir)?;
        self.media.iter_mut().chain(&mut self.directory.unused).find(|medium| medium.id == id)
    }

    /// The space that the logs in use take.
    pub(crate) fn used_bytes(&self) -> u64 {
        self.media.iter().map(Medium::bytes).sum()
    }

    /// The node's clock at a given true time. It drifts, keeps running during pauses, and resets on reboot.
    pub(crate) fn clock_us(&self, now_us: u64) -> u64 {
        self.first_us + (now_us - self.booted_us) * self.nominal_tick_us / self.tick_us
    }

    /// The earliest true time at which the node's clock reaches `clock_us`.
    pub(crate) fn true_us(&self, clock_us: u64) -> u64 {
        self.booted_us + (clock_us.saturating_sub(self.first_us) * self.tick_us).div_ceil(self.nominal_tick_us)
    }

    /// Whether the process of this incarnation is alive.
    pub(crate) fn is(&self, incarnation: u32) -> bool {
        self.incarnation == incarnation && self.process.is_some()
    }

    /// A shard of the running process.
    pub(crate) fn host(&mut self, incarnation: u32, shard: usize) -> Option<&mut SimHost> {
        if self.incarnation != incarnation {
            return None;
        }
        self.process.as_mut()?.hosts.get_mut(shard)?.as_mut()
    }

    /// A shard of the running process, and what the shards share.
    pub(crate) fn host_and_board(&mut self, shard: usize) -> Option<(&mut SimHost, &mut NodeBoard)> {
        let process = self.process.as_mut()?;
        Some((process.hosts.get_mut(shard)?.as_mut()?, &mut process.board))
    }

    /// Reports an event that may trigger the trap.
    pub(crate) fn trip(&mut self, happened: Trap) {
        if let Some(set) = &mut self.trap {
            set.tripped |= set.trap == happened;
        }
    }

    /// Whether the trap has been triggered.
    pub(crate) fn is_tripped(&self) -> bool {
        self.trap.is_some_and(|set| set.tripped)
    }

    /// Whether its machine is gone for good, with the disk as it was at the end of its process.
    pub(crate) fn is_burnt(&self) -> bool {
        self.lost == Some(Lost::Burnt)
    }

    /// Whether its disk is damaged, and it is still one of the cluster.
    pub(crate) fn is_damaged(&self) -> bool {
        self.lost == Some(Lost::Damaged) && !self.removed
    }

    /// Whether the node may be started: it has a directory, and the cluster has not removed it.
    pub(crate) fn may_start(&self) -> bool {
        self.born && !self.removed
    }

    /// Whether the node is running, not paused, and its disk is not stalled forever.
    pub(crate) fn is_well(&self) -> bool {
        self.state == SimNodeState::Running && self.trouble.stalled_until_us != u64::MAX
    }
}

/// The files of a node at one moment. The fields are those of [`SimNode`].
pub(crate) struct NodeCopy {
    pub(crate) taken_us: u64,
    pub(crate) media: Vec<Medium>,
    pub(crate) protocol: Option<ringraft_net::wire::OldestProtocol>,
    pub(crate) promises: PromiseRecord,
    pub(crate) budget_before: u64,
    pub(crate) is_drained: bool,
    pub(crate) others: Kept,
    pub(crate) kept: Arc<Topology>,
    pub(crate) access: Option<(u64, Vec<u8>)>,
}

/// A process: its shards' executors.
pub(crate) struct Process {
    /// By shard; `None` while a shard is opening or after it has ended.
    pub(crate) hosts: Vec<Option<SimHost>>,
    pub(crate) board: NodeBoard,
    /// The delay between the end of the process and its restart.
    pub(crate) restart_us: Option<u64>,
    pub(crate) housekeeping: Housekeeping,
}

impl Process {
    /// The shards that run.
    pub(crate) fn shards(&self) -> impl Iterator<Item = &Shard> {
        self.hosts.iter().flatten().map(|host| host.server.shard())
    }

    /// One running shard.
    pub(crate) fn shard(&self, shard: usize) -> Option<&Shard> {
        Some(self.hosts.get(shard)?.as_ref()?.server.shard())
    }

    /// The shard of a group, if it runs.
    pub(crate) fn shard_of(&self, group: u32) -> Option<&Shard> {
        self.shard(group as usize % self.hosts.len())
    }
}

/// The thread that persists the node's introductions, topology and access permissions.
#[derive(Clone, Debug, Default)]
pub(crate) struct Housekeeping {
    /// Numbers the current sleep. An early wake-up raises it, which cancels the old timer.
    pub(crate) round: u32,
    /// The write in flight.
    pub(crate) writes: Option<Save>,
}

/// One shard's executor.
pub(crate) struct SimHost {
    pub(crate) server: ShardServer<LinkId>,
    pub(crate) turn_scheduled: bool,
    /// A tick came due while the process was paused.
    pub(crate) tick_missed: bool,
    /// When the shard wants its next turn, on the node's clock.
    pub(crate) alarm_us: Option<u64>,
    /// The server has deferred a client. Until it returns them, no client that [waits](InboundLink::is_deferred) is read.
    pub(crate) is_deferring: bool,
    pub(crate) completions: Vec<DiskCompletion>,
    pub(crate) accepted: BTreeMap<LinkId, InboundLink>,
    pub(crate) dialed: BTreeMap<LinkId, Dialed>,
    /// The writers of connections whose sockets were full.
    pub(crate) writers: BTreeMap<LinkId, Writer>,
    /// Buffers that writers held when their connections ended. They are reported as unsent a little later.
    pub(crate) lost: Vec<OutgoingBuffer<LinkId>>,
}

/// Sends the bytes that a socket did not accept at once.
#[derive(Debug, Default)]
pub(crate) struct Writer {
    /// The current buffer, and how many of its bytes were sent.
    pub(crate) buffer: Option<(OutgoingBuffer<LinkId>, usize)>,
}

impl SimHost {
    pub(crate) fn new(server: ShardServer<LinkId>) -> Self {
        Self {
            server,
            turn_scheduled: false,
            tick_missed: false,
            alarm_us: None,
            is_deferring: false,
            completions: Vec::new(),
            accepted: BTreeMap::new(),
            dialed: BTreeMap::new(),
            writers: BTreeMap::new(),
            lost: Vec::new(),
        }
    }

    /// Connections that have a writer, and the side of this host.
    pub(crate) fn written(&self) -> Vec<(LinkId, Side)> {
        let side = |link| if self.dialed.contains_key(link) { Side::Dialer } else { Side::Acceptor };
        self.writers.keys().map(|link| (*link, side(link))).collect()
    }

    /// Removes the writer of a closed connection.
    pub(crate) fn end_writer(&mut self, link: LinkId) {
        let writer = self.writers.remove(&link);
        self.lost.extend(writer.and_then(|writer| writer.buffer).map(|(buffer, _)| buffer));
    }

    /// The peer or client at the other end of a writable connection.
    pub(crate) fn other_end(&self, link: LinkId) -> Option<To> {
        match self.dialed.get(&link) {
            Some(dialed) => Some(To::Peer(dialed.sender)),
            None => self.accepted.get(&link)?.connection.client(),
        }
    }
}

/// An incoming connection.
pub(crate) struct InboundLink {
    pub(crate) connection: AcceptedConnection<LinkId>,
    pub(crate) received: ReceiveBuffer,
    /// Bytes that came since the server last took any.
    pub(crate) unread: usize,
    pub(crate) reading: Reading,
    /// The connection was asked to rest after its last read, and had sent nothing when the clients were polled.
    pub(crate) is_deferred: bool,
}

/// The state of a connection's reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reading {
    /// The reader waits for the first frames.
    First,
    /// The reader passes incoming bytes to the server.
    On,
    /// The reader waits until the clients are polled again.
    Deferred,
    /// The reader waits until queued replies drain (back-pressure).
    Full,
    /// The reader waits for the last replies to go out.
    Over,
}

/// A connection to a peer.
#[derive(Debug)]
pub(crate) struct Dialed {
    pub(crate) sender: SenderId,
    pub(crate) received: ReceiveBuffer,
    /// The other side has accepted the connection.
    pub(crate) is_open: bool,
    pub(crate) stands: bool,
}
