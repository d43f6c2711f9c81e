//! The nemesis: draws faults for as long as faults are allowed.
//!
//! `faults.rs` carries out the actions; scenarios script the same actions by hand.
//! Invariant: draws depend only on the plan, the nemesis's random stream and the current leaders, so two runs of a seed
//! draw the same faults.

use crate::disk::{BlockDamage, ProcessEnding};
use crate::plan::{Desertion, Fault, RunPlan, Sequel, Shortage, Tenancy};
use crate::random::Random;

/// An event in a node that triggers a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trap {
    /// A write was handed to the disk.
    WriteSubmitted,
    /// A write finished, but the process has not received the completion.
    WriteDone,
    /// A segment is being made.
    SegmentStarted,
    /// A segment was created, but the process has not received the completion.
    SegmentDone,
    /// A snapshot's file is about to be written, finished or removed.
    SnapshotSubmitted,
    /// Such a snapshot operation finished, but the process has not received the completion.
    SnapshotDone,
    /// The node has a new vote or term that is not on disk yet.
    Voted,
    /// The node became leader of a group.
    Elected,
    /// The node is about to send to its peers.
    BeforeSend,
    /// The node is opening its data directory.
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

/// A task for the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OperatorTask {
    Add,
    Remove,
    Replace,
    /// A machine is destroyed, and the operator replaces or removes it.
    ReplaceBurnt,
    /// A machine is destroyed, and the operator does nothing.
    Sleep,
    /// The cluster gets this replication factor.
    Factor(u32),
}

/// Which node an action is meant for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FaultTarget {
    /// The node with this index, from 0.
    Node(usize),
    /// The group's current leader.
    Leader(u32),
    /// Some other member of the group.
    Follower(u32),
    /// A node that a membership change depends on: the leader of a changing group, a node that joins or leaves, or the
    /// leader of group 0.
    Changing,
}

/// The shape of a network partition.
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
    /// Nothing that the node sends arrives, but it still receives.
    Mute(FaultTarget),
    /// One direction between two nodes is blocked.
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
    KillFollowers {
        group: u32,
        down_us: u64,
    },
    PauseFollowers {
        group: u32,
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
    /// Until all faults end, each connection between two nodes carries no more than this.
    Narrow {
        bytes_per_second: u64,
    },
    /// For `for_us`, messages to a group's leader are delayed more and more. Then its outgoing messages are lost. It
    /// keeps receiving old replies for another `for_us`, while the others elect a new leader.
    LateAnswers {
        group: u32,
        for_us: u64,
    },
    Sever {
        target: FaultTarget,
    },
    /// A firewall resets the links between a node and its peers, and refuses new ones. The node lives, and clients reach it.
    Refuse {
        target: FaultTarget,
        for_us: u64,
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
    /// An operator asks the group's leader to hand over to this node; 0 lets the leader choose.
    Transfer {
        group: u32,
        to: u64,
    },
    /// For `for_us`, a node receives nothing from the leader of group 0, and so no new topology. Meanwhile it is asked
    /// to lead all groups that it can.
    Mislead {
        for_us: u64,
    },
    /// An operator asks for this node to lead all groups that it can.
    LeadAll {
        node: usize,
    },
    /// The node's disk lies: the power fails while the tail of the log is only in its cache. Up to `aside_us` earlier,
    /// the disks of some other nodes stall, so that they lack the lost entries.
    Lie {
        target: FaultTarget,
        aside_us: u64,
        down_us: u64,
    },
    /// This node loses power and the tail of its log now.
    LoseTail {
        node: usize,
        down_us: u64,
    },
    /// The node's files are copied, while it runs or is down, and it is put back to that copy `age_us` later. Meanwhile
    /// another node may be stopped, so that this one is needed for every commit.
    Copy {
        target: FaultTarget,
        age_us: u64,
        stops_first: bool,
        stops_another: bool,
    },
    /// This node loses power, and gets the files of its copy.
    PutBack {
        node: usize,
        down_us: u64,
    },
    /// The handicap of the plan begins, or goes on with its next period.
    Handicap,
    /// The operator is to add, remove or replace a node.
    Change(OperatorTask),
}

impl FaultAction {
    /// For how long it may keep running nodes from hearing each other in time. `None` if it only ends processes.
    pub(crate) fn hinders_for_us(&self) -> Option<u64> {
        match *self {
            Self::Pause { for_us, .. }
            | Self::PauseFollowers { for_us, .. }
            | Self::Cut { for_us, .. }
            | Self::Refuse { for_us, .. }
            | Self::CorruptBytes { for_us, .. }
            | Self::Stall { for_us, .. }
            | Self::SlowDisk { for_us, .. }
            | Self::Full { for_us, .. }
            | Self::FullEverywhere { for_us }
            | Self::Overload { for_us }
            | Self::Mislead { for_us } => Some(for_us),
            Self::Slow { slow_us, for_us, .. } | Self::SlowEverything { slow_us, for_us } => Some(for_us + slow_us),
            Self::Datagrams { hazard, for_us } => Some(for_us + hazard.late_us),
            Self::LateAnswers { for_us, .. } => Some(2 * for_us),
            Self::Flap { period_us, times, .. } => Some(2 * period_us * u64::from(times)),
            Self::Sever { .. } | Self::StallForEver { .. } => Some(0),
            Self::Handicap => Some(5_000_000),
            _ => None,
        }
    }
}

/// Faults for peer frames that are sent as separate datagrams.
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
    /// The partition with this number heals.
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

/// The faults that go with the shortage of a plan, and their times.
pub(crate) fn script_of_shortage(plan: &RunPlan) -> Vec<(u64, FaultAction)> {
    let (for_us, ending) = (60_000_000, ProcessEnding::Killed);
    let kill = |target, at_us, down_us| (at_us, FaultAction::Crash { target, ending, down_us });
    if let Some(desertion) = plan.resources.desertion {
        return script_of_desertion(plan, desertion);
    }
    match plan.resources.shortage {
        Some(Shortage::Memory) if plan.nodes > plan.founders => {
            vec![(8_000_000, FaultAction::Change(OperatorTask::Add))]
        }
        Some(Shortage::FilledDisks) => vec![(2_000_000, FaultAction::FullEverywhere { for_us })],
        _ => {
            let Some((node, at_us, down_us)) = plan.resources.away else { return Vec::new() };
            // A small node that has just returned is asked to lead, with a log that it cannot apply.
            let groups = (0..plan.groups).filter(|_| matches!(plan.resources.tenancy, Some(Tenancy::Outgrows(_))));
            let transfers =
                groups.map(|group| (at_us + down_us + 700_000, FaultAction::Transfer { group, to: node as u64 + 1 }));
            let restarts = (1..=4).filter(|_| plan.restarts_small_node());
            let restarts =
                restarts.map(|count| kill(FaultTarget::Node(node), at_us + down_us + count * 1_500_000, 20_000));
            transfers.chain(restarts).chain([kill(FaultTarget::Node(node), at_us, down_us)]).collect()
        }
    }
}

/// The followers are away from 3 s to 11 s. They return while their leader is away itself, unless it is to stay.
fn script_of_desertion(plan: &RunPlan, Desertion { group, sequel }: Desertion) -> Vec<(u64, FaultAction)> {
    if sequel == Sequel::AboveSmallLogs {
        return script_of_long_tails(plan);
    }

    let mut script = vec![(3_000_000, FaultAction::KillFollowers { group, down_us: 8_000_000 })];
    if sequel == Sequel::Stays {
        return script;
    }

    let (deserted, successor) = plan.deserted_and_successor(group);
    let transfer = |node: usize| FaultAction::Transfer { group, to: node as u64 + 1 };
    script.push((2_500_000, transfer(deserted)));
    // A burst leaves it more entries than a log can move.
    script.push((3_000_000, FaultAction::Overload { for_us: 500_000 }));

    // After a pause it finds the new leader's first entry in its socket. After a restart it gets only large appends.
    let (target, for_us) = (FaultTarget::Node(deserted), 2_800_000);
    let kill = FaultAction::Crash { target, ending: ProcessEnding::Killed, down_us: for_us };
    script.push((10_900_000, if plan.seed.is_multiple_of(2) { FaultAction::Pause { target, for_us } } else { kill }));

    if sequel == Sequel::Stranded {
        let cut = |from, to| FaultAction::Cut { cut: Cut::OneWay(from, to), for_us: 60_000_000 };
        script.extend([(10_900_000, cut(deserted, successor)), (10_900_000, cut(successor, deserted))]);
        script.push((13_300_000, transfer(successor)));
    }
    script
}

/// The first node leads all groups, and its followers are killed in a burst of writes. Only as many return at first as
/// make a majority with that node, so it is elected again. In half of the seeds it has restarted by then.
fn script_of_long_tails(plan: &RunPlan) -> Vec<(u64, FaultAction)> {
    let kill =
        |node, down_us| FaultAction::Crash { target: FaultTarget::Node(node), ending: ProcessEnding::Killed, down_us };
    let mut script = vec![
        (2_500_000, FaultAction::LeadAll { node: 0 }),
        (2_500_000, FaultAction::Transfer { group: 0, to: 1 }),
        (3_000_000, FaultAction::Overload { for_us: 1_000_000 }),
    ];

    for follower in 1..plan.nodes {
        let is_needed = follower <= plan.nodes / 2;
        script.push((3_000_000, kill(follower, if is_needed { 3_000_000 } else { 10_000_000 })));
    }
    if plan.seed.is_multiple_of(2) {
        script.push((5_000_000, kill(0, 200_000)));
    }
    script
}

/// Kills a leader, or all nodes, at some of the moments at which clocks are set, or while followers are paused.
/// Chance alone would seldom do that.
pub(crate) fn script_of_clocks(plan: &RunPlan) -> Vec<(u64, FaultAction)> {
    let (random, ending) = (&mut Random::stream(plan.seed, "kills at settings"), ProcessEnding::Killed);
    let has_locks = plan.commands_per_million > 0 && plan.resources.shortage.is_none();
    let moments = plan.calendar.settings_us().filter(|at_us| has_locks && *at_us > plan.faults_from_us);
    let kills = moments.filter_map(|at_us| {
        let target = FaultTarget::Leader(random.below(u64::from(plan.groups)) as u32);
        match random.below(4) {
            0 | 1 => Some((at_us, FaultAction::Crash { target, ending, down_us: 4_000_000 })),
            2 => Some((at_us + random.below(3_000_000), FaultAction::CrashAll { ending, down_us: 500_000 })),
            _ => None,
        }
    });
    let mut script: Vec<_> = kills.collect();
    if has_locks && plan.has_right_clocks() {
        let (group, for_us) = (random.below(u64::from(plan.groups)) as u32, random.between(400_000, 4_000_000));
        script.extend(failover_in_a_pause(plan.faults_from_us + random.below(5_000_000), group, for_us));
    }
    script.retain(|(at_us, _)| *at_us < plan.faults_until_us);
    script
}

/// The followers get the last entries of their leader only long after its death.
pub(crate) fn failover_in_a_pause(at_us: u64, group: u32, for_us: u64) -> [(u64, FaultAction); 2] {
    let kill = FaultAction::Crash {
        target: FaultTarget::Leader(group),
        ending: ProcessEnding::Killed,
        down_us: for_us + 2_000_000,
    };
    [(at_us, FaultAction::PauseFollowers { group, for_us }), (at_us + 200_000, kill)]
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
        Fault::Sever if random.chance(400_000) => FaultAction::Refuse { target, for_us },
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

/// Draws a fault for a node that a membership change depends on.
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

/// Draws a fault that a node of the minority gets last, and so keeps while the majority is healed.
pub(crate) fn draw_lasting(node: usize, plan: &RunPlan, random: &mut Random) -> Option<FaultAction> {
    let target = FaultTarget::Node(node);
    let for_us = 1_000_000;
    let other = (node + 1 + random.below(plan.nodes as u64 - 1) as usize) % plan.nodes;
    let cuts = [
        Cut::Isolate(target),
        Cut::Deaf(target),
        Cut::Mute(target),
        Cut::OneWay(node, other),
        Cut::OneWay(other, node),
    ];
    match random.below(12) {
        _ if plan.resources.shortage.is_some() => None, // its checker relies on having no other fault
        0 | 1 => Some(FaultAction::Crash { target, ending: ProcessEnding::Killed, down_us: for_us }),
        2 => Some(FaultAction::Crash { target, ending: ProcessEnding::PowerLost, down_us: for_us }),
        3 => Some(FaultAction::Pause { target, for_us }),
        4 => Some(FaultAction::Stall { target, for_us }),
        5 => Some(FaultAction::Full { target, for_us }),
        6..=9 => Some(FaultAction::Cut { cut: *random.pick(&cuts), for_us }),
        _ => None,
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
                BlockDamage::EndZeroed,
                BlockDamage::EndZeroed,
                BlockDamage::Misdirected,
                BlockDamage::MetaLost,
                BlockDamage::MetaOld,
                BlockDamage::FileCut,
                BlockDamage::SnapshotBitFlip,
            ];
            FaultAction::Damage { target, damage: *random.pick(&kinds) }
        }
        // An isolated leader's new entries are replaced later, and a disk may lose the replacement (`lies.rs`).
        Fault::LyingDisk if random.chance(400_000) => {
            let for_us = random.magnitude(1_000_000, 4_000_000);
            FaultAction::Cut { cut: Cut::Isolate(FaultTarget::Leader(0)), for_us }
        }
        Fault::LyingDisk => {
            let aside_us = if random.chance(700_000) { random.magnitude(50_000, 2_000_000) } else { 0 };
            FaultAction::Lie { target, aside_us, down_us: random.magnitude(1_000, 200_000) }
        }
        Fault::OlderCopy => FaultAction::Copy {
            target,
            age_us: random.magnitude(1_000, 15_000_000),
            stops_first: random.chance(300_000),
            stops_another: random.chance(500_000),
        },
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
