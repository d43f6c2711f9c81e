//! The nemesis: draws faults for as long as faults are allowed.
//!
//! What a fault does is in `faults.rs`; scenarios name the same actions by hand.
//! Invariant: nothing here looks at anything but the plan, its own stream and who leads: two runs of a seed draw alike.

use crate::disk::{BlockDamage, ProcessEnding};
use crate::plan::{Fault, RunPlan};
use crate::random::Random;

/// A crash that waits for something to happen in a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trap {
    /// A write was handed to the disk.
    WriteSubmitted,
    /// A write ended, and the process was not told.
    WriteDone,
    /// A segment is being made.
    SegmentStarted,
    /// A segment is there, and the process was not told.
    SegmentDone,
    /// A snapshot's file is about to be written, finished or removed.
    SnapshotSubmitted,
    /// It was, and the process was not told.
    SnapshotDone,
    /// It gave a vote, or took over a term, that is not on disk yet.
    Voted,
    /// It became leader of a group.
    Elected,
    /// It is about to send to its peers.
    BeforeSend,
    /// It is opening its data folder.
    Opening,
}

impl Trap {
    pub(crate) const ALL: [Self; 10] = [
        Self::WriteSubmitted,
        Self::WriteDone,
        Self::SegmentStarted,
        Self::SegmentDone,
        Self::SnapshotSubmitted,
        Self::SnapshotDone,
        Self::Voted,
        Self::Elected,
        Self::BeforeSend,
        Self::Opening,
    ];
}

/// What the operator may be told to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OperatorTask {
    Add,
    Remove,
    Replace,
    /// A machine burns down and is replaced.
    ReplaceBurnt,
}

/// Which node an action is meant for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FaultTarget {
    /// This one, from 0.
    Node(usize),
    /// Whoever leads the group now.
    Leader(u32),
    /// Some other member of the group.
    Follower(u32),
    /// Whoever a change of members depends on now: the leader of a group that changes, a node that joins, the leader of
    /// group 0.
    Changing,
}

/// Who cannot reach whom.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cut {
    /// Two sides; the node's own side is the minority.
    Halves(FaultTarget),
    /// One node alone.
    Isolate(FaultTarget),
    /// Each node reaches only its neighbours.
    Ring,
    /// Two nodes reach each other only through the third.
    Bridge(FaultTarget),
    /// Nothing reaches the node; what it sends arrives.
    Deaf(FaultTarget),
    /// Nothing the node sends arrives; it hears everybody.
    Mute(FaultTarget),
    /// One way between two nodes.
    OneWay(usize, usize),
    /// The clients do not reach the node, the other nodes do.
    Clients(FaultTarget),
}

/// One fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FaultAction {
    Crash {
        target: FaultTarget,
        ending: ProcessEnding,
        down_us: u64,
    },
    CrashAll {
        ending: ProcessEnding,
        down_us: u64,
    },
    Trap {
        target: FaultTarget,
        trap: Trap,
        ending: ProcessEnding,
        down_us: u64,
    },
    Pause {
        target: FaultTarget,
        for_us: u64,
    },
    Stop {
        target: FaultTarget,
        down_us: u64,
    },
    Rolling {
        ending: ProcessEnding,
        gap_us: u64,
    },
    Cut {
        cut: Cut,
        for_us: u64,
    },
    Flap {
        target: FaultTarget,
        period_us: u64,
        times: u32,
    },
    Slow {
        target: FaultTarget,
        slow_us: u64,
        for_us: u64,
    },
    SlowEverything {
        slow_us: u64,
        for_us: u64,
    },
    /// What others send to the leader of a group takes longer and longer, for `for_us`; then what it sends is lost. It goes on
    /// hearing old answers for as long again, while others elect the next leader.
    LateAnswers {
        group: u32,
        for_us: u64,
    },
    Sever {
        target: FaultTarget,
    },
    CorruptBytes {
        per_million: u32,
        for_us: u64,
    },
    Datagrams {
        hazard: Hazard,
        for_us: u64,
    },
    Stall {
        target: FaultTarget,
        for_us: u64,
    },
    StallForEver {
        target: FaultTarget,
    },
    SlowDisk {
        target: FaultTarget,
        slow_us: u64,
        for_us: u64,
    },
    WriteErrors {
        target: FaultTarget,
        count: u32,
    },
    ReadErrors {
        target: FaultTarget,
        count: u32,
    },
    CreateErrors {
        target: FaultTarget,
        count: u32,
    },
    SnapshotErrors {
        target: FaultTarget,
        count: u32,
    },
    Full {
        target: FaultTarget,
        for_us: u64,
    },
    FullEverywhere {
        for_us: u64,
    },
    Damage {
        target: FaultTarget,
        damage: BlockDamage,
    },
    Wipe {
        target: FaultTarget,
    },
    DeadDisk {
        target: FaultTarget,
    },
    Overload {
        for_us: u64,
    },
    RestartClient {
        client: usize,
    },
    /// An operator asks the group's leader to hand over to this node; 0: to whoever it likes.
    Transfer {
        group: u32,
        to: u64,
    },
    /// A node hears nothing of the leader of group 0 for so long, and so of no new topology. Meanwhile it is to lead whatever it
    /// can.
    Mislead {
        for_us: u64,
    },
    /// An operator asks for this node to lead whatever it can.
    LeadAll {
        node: usize,
    },
    /// The node's disk lies: the power fails, and the end of the log was only in its cache. `aside_us`: so long the disks of
    /// some others stand still before, so that they do not have what is lost.
    Lie {
        target: FaultTarget,
        aside_us: u64,
        down_us: u64,
    },
    /// The same, of this node now.
    LoseTail {
        node: usize,
        down_us: u64,
    },
    /// The operator is to add, remove or replace a node.
    Change(OperatorTask),
}

/// What happens to frames between peers that travel on their own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Hazard {
    pub(crate) lost_per_million: u32,
    pub(crate) doubled_per_million: u32,
    pub(crate) late_per_million: u32,
    pub(crate) late_us: u64,
}

/// The end of a fault.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Undo {
    /// The ways of this cut (by its number) are free again.
    Cut(u64),
    CorruptBytes,
    Datagrams,
    SlowDisk(usize),
    Full(usize),
    Overload,
    /// The next half of a flap.
    Flap {
        node: usize,
        period_us: u64,
        times: u32,
    },
}

/// Draws one action of a class.
pub(crate) fn draw(fault: Fault, plan: &RunPlan, random: &mut Random) -> FaultAction {
    let (nodes, groups, clients) = (plan.nodes, plan.groups, plan.load.clients);
    let target = draw_target(nodes, groups, random);
    let down_us = random.magnitude(plan.away_us.0, plan.away_us.1);
    let for_us = random.magnitude(50_000, 6_000_000);
    let ending = if random.chance(500_000) { ProcessEnding::Killed } else { ProcessEnding::PowerLost };
    let first = random.below(nodes as u64) as usize;
    let other = (first + 1 + random.below((nodes as u64 - 1).max(1)) as usize) % nodes;
    match fault {
        Fault::Kill => FaultAction::Crash { target, ending: ProcessEnding::Killed, down_us },
        Fault::PowerLoss => FaultAction::Crash { target, ending: ProcessEnding::PowerLost, down_us },
        Fault::PowerLossOfAll => FaultAction::CrashAll { ending, down_us: down_us / 4 },
        Fault::Trap => FaultAction::Trap { target, trap: *random.pick(&Trap::ALL), ending, down_us },
        Fault::Pause => FaultAction::Pause { target, for_us: random.magnitude(50_000, 8_000_000) },
        Fault::GracefulStop => FaultAction::Stop { target, down_us },
        Fault::RollingRestart => FaultAction::Rolling { ending, gap_us: random.magnitude(100_000, 3_000_000) },
        Fault::Partition => {
            let cuts = [Cut::Halves(target), Cut::Isolate(target), Cut::Ring, Cut::Bridge(target)];
            FaultAction::Cut { cut: *random.pick(&cuts), for_us }
        }
        Fault::OneWayPartition => {
            let cuts = [Cut::Deaf(target), Cut::Mute(target), Cut::OneWay(first, other)];
            FaultAction::Cut { cut: *random.pick(&cuts), for_us }
        }
        Fault::ClientsCut => FaultAction::Cut { cut: Cut::Clients(target), for_us },
        Fault::Flapping => {
            let period_us = random.magnitude(20_000, 1_500_000);
            FaultAction::Flap { target, period_us, times: random.between(2, 12) as u32 }
        }
        Fault::Slow if random.chance(500_000) => {
            FaultAction::SlowEverything { slow_us: random.magnitude(5_000, 400_000), for_us }
        }
        Fault::Slow => FaultAction::Slow { target, slow_us: random.magnitude(5_000, 2_000_000), for_us },
        Fault::LateAnswers => {
            let group = random.below(u64::from(groups)) as u32;
            FaultAction::LateAnswers { group, for_us: random.magnitude(500_000, 5_000_000) }
        }
        Fault::Sever => FaultAction::Sever { target },
        Fault::CorruptBytes => FaultAction::CorruptBytes { per_million: random.magnitude(500, 50_000) as u32, for_us },
        Fault::Datagrams => {
            let hazard = Hazard {
                lost_per_million: random.below(300_000) as u32,
                doubled_per_million: random.below(300_000) as u32,
                late_per_million: random.below(300_000) as u32,
                late_us: random.magnitude(1_000, 3_000_000),
            };
            FaultAction::Datagrams { hazard, for_us }
        }
        Fault::Overload => FaultAction::Overload { for_us: for_us / 2 },
        Fault::Transfer => {
            let group = random.below(u64::from(groups)) as u32;
            FaultAction::Transfer { group, to: random.below(nodes as u64 + 1) }
        }
        Fault::InsideChange => draw_inside_change(FaultTarget::Changing, plan, random),
        Fault::ClientRestart => FaultAction::RestartClient { client: random.below(clients as u64) as usize },
        _ => draw_disk_fault(fault, target, for_us, random),
    }
}

/// Draws what happens to somebody on whom a change of members depends.
pub(crate) fn draw_inside_change(target: FaultTarget, plan: &RunPlan, random: &mut Random) -> FaultAction {
    let down_us = random.magnitude(plan.away_us.0, plan.away_us.1);
    let for_us = random.magnitude(50_000, 6_000_000);
    let ending = if random.chance(500_000) { ProcessEnding::Killed } else { ProcessEnding::PowerLost };
    match random.below(9) {
        0 | 1 => FaultAction::Crash { target, ending, down_us },
        2 => FaultAction::Cut { cut: Cut::Isolate(target), for_us },
        3 => FaultAction::Cut { cut: Cut::Halves(target), for_us },
        4 => FaultAction::Pause { target, for_us },
        5 => FaultAction::Trap { target, trap: *random.pick(&Trap::ALL), ending, down_us },
        6 | 7 => FaultAction::Mislead { for_us: 2_000_000 + for_us },
        _ => FaultAction::CrashAll { ending, down_us: down_us / 4 },
    }
}

fn draw_disk_fault(fault: Fault, target: FaultTarget, for_us: u64, random: &mut Random) -> FaultAction {
    let count = random.between(1, 3) as u32;
    match fault {
        Fault::DiskStall => {
            FaultAction::Stall { target, for_us: *random.pick(&[300_000, 1_000_000, 4_000_000, 10_000_000]) }
        }
        Fault::DiskSlow => FaultAction::SlowDisk { target, slow_us: random.magnitude(1_000, 200_000), for_us },
        Fault::WriteError if random.chance(200_000) => FaultAction::CreateErrors { target, count },
        Fault::WriteError if random.chance(200_000) => FaultAction::SnapshotErrors { target, count },
        Fault::WriteError => FaultAction::WriteErrors { target, count },
        Fault::ReadError => FaultAction::ReadErrors { target, count },
        Fault::DiskFull if random.chance(300_000) => FaultAction::FullEverywhere { for_us },
        Fault::DiskFull => FaultAction::Full { target, for_us },
        Fault::Damage => {
            let kinds = [
                BlockDamage::BitFlip,
                BlockDamage::BitFlip,
                BlockDamage::Zeroed,
                BlockDamage::Misdirected,
                BlockDamage::MetaLost,
                BlockDamage::MetaOld,
                BlockDamage::FileCut,
                BlockDamage::SnapshotBitFlip,
            ];
            FaultAction::Damage { target, damage: *random.pick(&kinds) }
        }
        // What a leader that is cut off adds to its log is replaced later, which a disk may lose (`lies.rs`).
        Fault::LyingDisk if random.chance(400_000) => {
            let for_us = random.magnitude(1_000_000, 4_000_000);
            FaultAction::Cut { cut: Cut::Isolate(FaultTarget::Leader(0)), for_us }
        }
        Fault::LyingDisk => {
            let aside_us = if random.chance(700_000) { random.magnitude(50_000, 2_000_000) } else { 0 };
            FaultAction::Lie { target, aside_us, down_us: random.magnitude(1_000, 200_000) }
        }
        Fault::Wipe => FaultAction::Wipe { target },
        Fault::DeadDisk => FaultAction::DeadDisk { target },
        _ => FaultAction::StallForEver { target },
    }
}

fn draw_target(nodes: usize, groups: u32, random: &mut Random) -> FaultTarget {
    let group = random.below(u64::from(groups)) as u32;
    match random.below(4) {
        0 | 1 => FaultTarget::Leader(group),
        2 => FaultTarget::Follower(group),
        _ => FaultTarget::Node(random.below(nodes as u64) as usize),
    }
}
