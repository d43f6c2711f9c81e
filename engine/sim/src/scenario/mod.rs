//! Named, hand-written schedules for situations that broke other systems.
//!
//! A scenario is a fault-free plan plus a few timed actions; its seed decides only timing and load. It ends with the
//! same phases and checks as a random run. It must also complete a given share of its calls and install at most a given
//! number of snapshots. A few scenarios instead draw random plans of a kind that is otherwise rare.

mod plans;

use self::plans::{
    busy, changes_of_shards, evenly_in_zones, evenly_placed, far_follower, five, idle_with_spares, leased,
    one_wrong_clock, outgrown_for_long, quiet_with_spares, shards_on_a_full_volume, short_of_memory, single, skewed,
    slow_reads, small_cache, snapshots_under_load, starved_with_spares, three, unattended, watched, with_backups,
    with_handicap, with_large_values, with_locks, with_many_spares, with_one_ring_node, with_scripts, with_spares,
    with_tenant, without_snapshots, wrong_clocks,
};
use crate::checkers::Violation;
use crate::checkers::excused::Excused;
use crate::disk::{BlockDamage, ProcessEnding};
use crate::nemesis::{Cut, FaultAction, FaultTarget, Hazard, OperatorTask, Trap, failover_in_a_pause};
use crate::plan::{Handicap, RunPlan, Sequel, SingleFault, Struck, Tenancy};
use crate::run::{self, RunOutcome};
use crate::runner::caught;
use crate::trace::TraceMode;

const SECOND_US: u64 = 1_000_000;
const MILLISECOND_US: u64 = 1_000;
const LEADER: FaultTarget = FaultTarget::Leader(0);

/// One named schedule.
#[derive(Clone, Copy)]
pub struct Scenario {
    /// The scenario's name on the command line.
    pub name: &'static str,
    /// What it does.
    pub about: &'static str,
    /// The minimum percentage of calls that must succeed.
    pub done_percent_min: u64,
    /// The maximum number of leader snapshots that may be installed.
    pub installed_max: u64,
    plan: fn(u64) -> RunPlan,
    script: fn() -> Vec<(u64, FaultAction)>,
    /// Its plans are random ones of a rare kind, and run like any other random plan.
    is_drawn: bool,
}

fn restarts_of_all() -> Vec<(u64, FaultAction)> {
    let crash = FaultAction::CrashAll { ending: ProcessEnding::Killed, down_us: 100 * MILLISECOND_US };
    vec![(7 * SECOND_US, crash), (11 * SECOND_US, crash)]
}

/// All nodes are killed long after the correction of the clocks, the leader at their next jump, and then one node after the other.
fn restarts_under_wrong_clocks() -> Vec<(u64, FaultAction)> {
    let ending = ProcessEnding::Killed;
    vec![
        at(32, FaultAction::CrashAll { ending, down_us: SECOND_US }),
        at(40, FaultAction::Crash { target: LEADER, ending, down_us: 5 * SECOND_US }),
        at(46, FaultAction::Rolling { ending, gap_us: SECOND_US }),
    ]
}

/// Repeats an action `count` times, `gap_us` apart, starting at `from_us`.
fn again(from_us: u64, gap_us: u64, count: u64, action: FaultAction) -> Vec<(u64, FaultAction)> {
    (0..count).map(|time| (from_us + time * gap_us, action)).collect()
}

const fn at(seconds: u64, action: FaultAction) -> (u64, FaultAction) {
    (seconds * SECOND_US, action)
}

/// Of six nodes in three zones, those of the first zone lose power.
fn zone_fails() -> Vec<(u64, FaultAction)> {
    let crash = |node| FaultAction::Crash {
        target: FaultTarget::Node(node),
        ending: ProcessEnding::PowerLost,
        down_us: 10 * SECOND_US,
    };
    vec![at(14, crash(0)), at(14, crash(3))]
}

fn pause_leader_replay_old_acks() -> Vec<(u64, FaultAction)> {
    let hazard =
        Hazard { lost_per_million: 0, doubled_per_million: 500_000, late_per_million: 700_000, late_us: 4 * SECOND_US };
    let mut script = vec![(2 * SECOND_US, FaultAction::Datagrams { hazard, for_us: 9 * SECOND_US })];
    script.extend(again(3 * SECOND_US, 3 * SECOND_US, 3, FaultAction::Pause { target: LEADER, for_us: 2 * SECOND_US }));
    script
}

fn isolated_leaders() -> Vec<(u64, FaultAction)> {
    again(
        2 * SECOND_US,
        2 * SECOND_US,
        8,
        FaultAction::Cut { cut: Cut::Isolate(LEADER), for_us: 1_500 * MILLISECOND_US },
    )
}

fn paused_leaders() -> Vec<(u64, FaultAction)> {
    again(2 * SECOND_US, 2 * SECOND_US, 8, FaultAction::Pause { target: LEADER, for_us: 1_300 * MILLISECOND_US })
}

fn crash_all_under_load() -> Vec<(u64, FaultAction)> {
    let crash = FaultAction::CrashAll { ending: ProcessEnding::PowerLost, down_us: 300 * MILLISECOND_US };
    again(3 * SECOND_US, 2 * SECOND_US, 4, crash)
}

fn crash_leaders_inside_writes() -> Vec<(u64, FaultAction)> {
    let traps = [Trap::WriteSubmitted, Trap::WriteDone, Trap::Elected, Trap::SegmentStarted, Trap::BeforeSend];
    let trap = |trap| FaultAction::Trap {
        target: LEADER,
        trap,
        ending: ProcessEnding::PowerLost,
        down_us: 500 * MILLISECOND_US,
    };
    (2..).zip(traps).map(|(second, kind)| at(2 * second, trap(kind))).collect()
}

fn stall_leader_disk() -> Vec<(u64, FaultAction)> {
    let stall = |for_us| FaultAction::Stall { target: LEADER, for_us };
    vec![at(3, stall(SECOND_US)), at(5, stall(5 * SECOND_US))]
}

fn stall_follower_disk() -> Vec<(u64, FaultAction)> {
    vec![at(2, FaultAction::Stall { target: FaultTarget::Follower(0), for_us: 10 * SECOND_US })]
}

fn disk_stalls_for_ever() -> Vec<(u64, FaultAction)> {
    vec![at(4, FaultAction::StallForEver { target: LEADER })]
}

fn corrupt_minority() -> Vec<(u64, FaultAction)> {
    let damage = |damage| FaultAction::Damage { target: FaultTarget::Node(1), damage };
    let crash = FaultAction::Crash {
        target: FaultTarget::Node(1),
        ending: ProcessEnding::Killed,
        down_us: 200 * MILLISECOND_US,
    };
    vec![at(4, damage(BlockDamage::BitFlip)), at(5, damage(BlockDamage::Misdirected)), at(6, crash)]
}

fn wiped_node_stays_away() -> Vec<(u64, FaultAction)> {
    vec![at(4, FaultAction::Wipe { target: LEADER })]
}

fn disk_fills_and_empties() -> Vec<(u64, FaultAction)> {
    vec![
        at(3, FaultAction::FullEverywhere { for_us: 4 * SECOND_US }),
        at(9, FaultAction::Full { target: LEADER, for_us: SECOND_US }),
    ]
}

fn disk_hangs_while_full() -> Vec<(u64, FaultAction)> {
    vec![
        at(3, FaultAction::FullEverywhere { for_us: 4 * SECOND_US }),
        at(6, FaultAction::StallForEver { target: LEADER }),
    ]
}

fn one_way() -> Vec<(u64, FaultAction)> {
    let cut = |cut| FaultAction::Cut { cut, for_us: 3 * SECOND_US };
    vec![at(3, cut(Cut::Deaf(LEADER))), at(8, cut(Cut::Mute(LEADER)))]
}

fn late_answers() -> Vec<(u64, FaultAction)> {
    again(2 * SECOND_US, 5 * SECOND_US, 3, FaultAction::LateAnswers { group: 0, for_us: 1_500 * MILLISECOND_US })
}

fn bridge() -> Vec<(u64, FaultAction)> {
    vec![at(3, FaultAction::Cut { cut: Cut::Bridge(FaultTarget::Follower(0)), for_us: 7 * SECOND_US })]
}

fn flapping() -> Vec<(u64, FaultAction)> {
    vec![at(3, FaultAction::Flap { target: FaultTarget::Follower(0), period_us: 400 * MILLISECOND_US, times: 9 })]
}

fn clients_cut_from_leader() -> Vec<(u64, FaultAction)> {
    vec![at(4, FaultAction::Cut { cut: Cut::Clients(LEADER), for_us: 3 * SECOND_US })]
}

fn overload() -> Vec<(u64, FaultAction)> {
    vec![at(4, FaultAction::Overload { for_us: 4 * SECOND_US })]
}

fn rolling_restart() -> Vec<(u64, FaultAction)> {
    vec![at(3, FaultAction::Rolling { ending: ProcessEnding::Killed, gap_us: SECOND_US })]
}

fn graceful_stops() -> Vec<(u64, FaultAction)> {
    again(3 * SECOND_US, 4 * SECOND_US, 2, FaultAction::Stop { target: LEADER, down_us: 100 * MILLISECOND_US })
}

/// Transfers leadership to each node in turn.
fn transfers() -> Vec<(u64, FaultAction)> {
    let ask =
        |turn: u64| (2 * SECOND_US + turn * 250 * MILLISECOND_US, FaultAction::Transfer { group: 0, to: turn % 4 });
    (0..36).map(ask).collect()
}

/// Kills the target of a transfer: before the request arrives, with its vote half written, or just after it wins.
fn transfers_to_a_node_that_dies() -> Vec<(u64, FaultAction)> {
    let (ending, down_us) = (ProcessEnding::Killed, 100 * MILLISECOND_US);
    let mut script = Vec::new();
    for turn in 0..9 {
        let at_us = 2 * SECOND_US + turn * 1_200 * MILLISECOND_US;
        let target = FaultTarget::Node(turn as usize % 3);
        let death = match turn / 3 {
            0 => (at_us + 100, FaultAction::Crash { target, ending, down_us }),
            1 => (at_us - 1, FaultAction::Trap { target, trap: Trap::Voted, ending, down_us }),
            _ => (at_us - 1, FaultAction::Trap { target, trap: Trap::Elected, ending, down_us }),
        };
        script.extend([death, (at_us, FaultAction::Transfer { group: 0, to: turn % 3 + 1 })]);
    }
    script
}

fn grow_and_shrink() -> Vec<(u64, FaultAction)> {
    let tasks = [
        OperatorTask::Add,
        OperatorTask::Add,
        OperatorTask::Add,
        OperatorTask::Remove,
        OperatorTask::Remove,
        OperatorTask::Remove,
    ];
    (1..).zip(tasks).map(|(turn, task)| at(2 * turn, FaultAction::Change(task))).collect()
}

fn grow_late() -> Vec<(u64, FaultAction)> {
    again(8 * SECOND_US, 2 * SECOND_US, 3, FaultAction::Change(OperatorTask::Add))
}

/// The cluster grows, and goes to five replicas and back. Everybody loses power during each change.
fn raise_and_lower_the_factor() -> Vec<(u64, FaultAction)> {
    let mut script = again(2 * SECOND_US, SECOND_US, 3, FaultAction::Change(OperatorTask::Add));
    let crash = FaultAction::CrashAll { ending: ProcessEnding::PowerLost, down_us: 200 * MILLISECOND_US };
    script.extend([at(8, FaultAction::Change(OperatorTask::Factor(5))), at(10, crash)]);
    script.extend([at(18, FaultAction::Change(OperatorTask::Factor(3))), at(20, crash)]);
    script
}

fn replace_everybody() -> Vec<(u64, FaultAction)> {
    (1..=4).map(|turn| at(2 * turn, FaultAction::Change(OperatorTask::Replace))).collect()
}

/// Machines are destroyed while others lose power.
fn replace_burnt_nodes() -> Vec<(u64, FaultAction)> {
    let mut script: Vec<(u64, FaultAction)> =
        (1..=3).map(|turn| at(4 * turn - 2, FaultAction::Change(OperatorTask::ReplaceBurnt))).collect();
    let crash = FaultAction::CrashAll { ending: ProcessEnding::PowerLost, down_us: 200 * MILLISECOND_US };
    script.extend(again(3 * SECOND_US, 3 * SECOND_US, 3, crash));
    script
}

/// Repeatedly kills or isolates a node that a membership change depends on.
fn faults_inside_changes() -> Vec<(u64, FaultAction)> {
    let target = FaultTarget::Changing;
    let crash = FaultAction::Crash { target, ending: ProcessEnding::PowerLost, down_us: 300 * MILLISECOND_US };
    let cut = FaultAction::Cut { cut: Cut::Isolate(target), for_us: 900 * MILLISECOND_US };
    let mut script =
        vec![at(2, FaultAction::Change(OperatorTask::Add)), at(3, FaultAction::Change(OperatorTask::Replace))];
    script.extend([at(5, FaultAction::Change(OperatorTask::Remove)), at(6, FaultAction::Change(OperatorTask::Add))]);
    script.extend(again(2_300 * MILLISECOND_US, 1_400 * MILLISECOND_US, 7, crash));
    script.extend(again(3 * SECOND_US, 1_400 * MILLISECOND_US, 7, cut));
    script
}

/// A follower's disk hangs for long, and the operator asks for fewer voters meanwhile.
fn hung_disk_in_changes() -> Vec<(u64, FaultAction)> {
    vec![
        at(2, FaultAction::Stall { target: FaultTarget::Follower(0), for_us: 24 * SECOND_US }),
        at(14, FaultAction::Change(OperatorTask::Remove)),
        at(18, FaultAction::Change(OperatorTask::Replace)),
    ]
}

fn hung_disk_before_removal() -> Vec<(u64, FaultAction)> {
    vec![
        at(14, FaultAction::Stall { target: FaultTarget::Follower(0), for_us: 12 * SECOND_US }),
        at(14, FaultAction::Change(OperatorTask::Remove)),
    ]
}

fn lagging_follower() -> Vec<(u64, FaultAction)> {
    let away =
        FaultAction::Crash { target: FaultTarget::Follower(0), ending: ProcessEnding::Killed, down_us: 6 * SECOND_US };
    vec![at(2, away)]
}

fn paused_follower() -> Vec<(u64, FaultAction)> {
    vec![at(3, FaultAction::Pause { target: FaultTarget::Follower(0), for_us: 3 * SECOND_US })]
}

fn followers_lose_their_tails() -> Vec<(u64, FaultAction)> {
    let lie = FaultAction::Lie { target: FaultTarget::Follower(0), aside_us: 0, down_us: 100 * MILLISECOND_US };
    again(3 * SECOND_US, 2 * SECOND_US, 4, lie)
}

/// Leaders and followers are put back by a few seconds, while the third node is down or is not.
fn older_copies() -> Vec<(u64, FaultAction)> {
    let copy = |target, stops_first, stops_another| FaultAction::Copy {
        target,
        age_us: 4 * SECOND_US,
        stops_first,
        stops_another,
    };
    vec![
        at(3, copy(LEADER, false, true)),
        at(13, copy(FaultTarget::Follower(0), false, true)),
        at(23, copy(LEADER, true, false)),
    ]
}

/// Links on which the largest value takes about a second.
const NARROW: FaultAction = FaultAction::Narrow { bytes_per_second: 4_000 };

fn silence_on_a_full_link() -> Vec<(u64, FaultAction)> {
    let crash = FaultAction::Crash { target: LEADER, ending: ProcessEnding::PowerLost, down_us: 60 * SECOND_US };
    vec![at(2, NARROW), at(12, crash)]
}

/// The log of node 2 is full, so only node 1 can take a group over from node 3. It is away for a moment, several times.
fn restarts_of_the_only_successor() -> Vec<(u64, FaultAction)> {
    let (target, ending) = (FaultTarget::Node(0), ProcessEnding::Killed);
    let crash = FaultAction::Crash { target, ending, down_us: 700 * MILLISECOND_US };
    let mut script = again(10 * SECOND_US, 2 * SECOND_US, 4, crash);
    script.push(at(7, FaultAction::Full { target: FaultTarget::Node(1), for_us: 12 * SECOND_US }));
    script
}

fn with_struck_leader(seed: u64, fault: SingleFault) -> RunPlan {
    RunPlan::with_single_fault(seed, Struck { fault, is_of_leader: true })
}

fn damaged_bytes() -> Vec<(u64, FaultAction)> {
    vec![at(2, FaultAction::CorruptBytes { per_million: 20_000, for_us: 8 * SECOND_US })]
}

const fn scenario(
    name: &'static str,
    done_percent_min: u64,
    plan: fn(u64) -> RunPlan,
    script: fn() -> Vec<(u64, FaultAction)>,
    about: &'static str,
) -> Scenario {
    Scenario { name, about, done_percent_min, installed_max: u64::MAX, plan, script, is_drawn: false }
}

const fn drawn(name: &'static str, plan: fn(u64) -> RunPlan, about: &'static str) -> Scenario {
    Scenario { is_drawn: true, ..scenario(name, 0, plan, Vec::new, about) }
}

/// Every scenario.
pub const SCENARIOS: &[Scenario] = &[
    scenario("calm", 99, three, Vec::new, "nothing goes wrong"),
    scenario(
        "pause-leader-replay-old-acks",
        40,
        three,
        pause_leader_replay_old_acks,
        "leaders stand still while old messages arrive twice and late",
    ),
    scenario("crash-all-under-load", 50, three, crash_all_under_load, "every node loses its power, four times"),
    scenario(
        "crash-leaders-inside-writes",
        50,
        three,
        crash_leaders_inside_writes,
        "leaders lose their power between the steps of a write, an election, the making of a segment",
    ),
    scenario("stall-leader-disk", 50, three, stall_leader_disk, "a leader's disk stands still for 1 s, then for 5 s"),
    scenario("stall-for-ever", 60, three, disk_stalls_for_ever, "a leader's disk never answers again"),
    scenario("corrupt-minority", 80, three, corrupt_minority, "durable blocks of one node go bad, then it restarts"),
    scenario("wiped-node", 60, three, wiped_node_stays_away, "a leader comes back with an empty directory"),
    scenario("enospc-comes-and-goes", 40, busy, disk_fills_and_empties, "no segment can be made for a while"),
    scenario(
        "hang-while-full",
        30,
        busy,
        disk_hangs_while_full,
        "a leader's disk is full, then it never answers again",
    ),
    scenario("one-way-partition", 50, three, one_way, "a leader hears nothing, later nobody hears it"),
    scenario(
        "late-answers",
        20,
        watched,
        late_answers,
        "a leader that nobody hears any more gets answers of up to 1.5 s ago, clients reach it",
    ),
    scenario("bridge", 50, three, bridge, "two nodes reach each other only through the third"),
    scenario("flapping", 60, five, flapping, "a node comes and goes every 400 ms"),
    scenario("clients-cut-from-leader", 50, three, clients_cut_from_leader, "clients do not reach the leader"),
    scenario("clock-skew", 60, skewed, rolling_restart, "clocks 10% slow and fast, nodes restart one by one"),
    scenario(
        "lease-isolated-leader",
        20,
        leased,
        isolated_leaders,
        "leaders that hold leases hear nobody, clients reach them",
    ),
    scenario(
        "lease-paused-leader",
        20,
        leased,
        paused_leaders,
        "leaders that hold leases stand still for longer than that",
    ),
    scenario(
        "lease-transfers",
        50,
        leased,
        transfers,
        "leadership is handed over four times a second, reads go by lease",
    ),
    scenario("overload", 30, busy, overload, "clients ask 12 times as much for 4 s"),
    scenario("rolling-restart", 60, three, rolling_restart, "nodes are killed one by one"),
    scenario("graceful-stops", 60, three, graceful_stops, "leaders are asked to stop"),
    scenario("transfer-under-load", 90, busy, transfers, "the leader is asked to hand over four times a second"),
    scenario(
        "transfer-to-a-node-that-dies",
        60,
        three,
        transfers_to_a_node_that_dies,
        "leaders hand over to nodes that are killed meanwhile",
    ),
    scenario("grow-and-shrink", 90, with_spares, grow_and_shrink, "three nodes join, then three leave"),
    scenario("replace-everybody", 90, with_many_spares, replace_everybody, "nodes are replaced while they run"),
    scenario(
        "replace-burnt-nodes",
        50,
        with_many_spares,
        replace_burnt_nodes,
        "machines burn down and are replaced while everybody loses power",
    ),
    scenario("even-growth", 90, evenly_placed, grow_late, "three nodes join, and the groups even out over the cores"),
    scenario("even-in-zones", 90, evenly_in_zones, grow_late, "the same in three zones"),
    scenario("placements-disagree", 90, with_one_ring_node, grow_late, "nodes join while one has another placement"),
    scenario(
        "five-replicas-and-back",
        50,
        evenly_placed,
        raise_and_lower_the_factor,
        "the replication factor goes up and down while everybody loses power",
    ),
    scenario(
        "seven-lose-four",
        80,
        |seed| unattended(seed, 7),
        || vec![at(4, FaultAction::Change(OperatorTask::Sleep))],
        "machines die for good, one after the other, and nobody acts",
    ),
    scenario(
        "death-during-moves",
        80,
        |seed| unattended(seed, 4),
        || vec![at(4, FaultAction::Change(OperatorTask::Add)), at(6, FaultAction::Change(OperatorTask::Sleep))],
        "a machine dies for good while groups move to a new node, and nobody acts",
    ),
    scenario(
        "zone-fails",
        80,
        |seed| RunPlan { zones: 3, faults_until_us: 28 * SECOND_US, ..unattended(seed, 6) },
        zone_fails,
        "both nodes of a zone are away for far longer than rebuild_after_ms",
    ),
    scenario(
        "faults-inside-changes",
        50,
        with_spares,
        faults_inside_changes,
        "nodes join and leave; whoever that depends on is killed or cut off",
    ),
    scenario(
        "hung-disk-in-changes",
        90,
        |seed| RunPlan { faults_until_us: 28 * SECOND_US, ..with_spares(seed) },
        hung_disk_in_changes,
        "nodes are removed and replaced while the disk of another one hangs",
    ),
    scenario(
        "hung-disk-in-quiet-changes",
        90,
        |seed| RunPlan { faults_until_us: 28 * SECOND_US, ..quiet_with_spares(seed) },
        hung_disk_before_removal,
        "a node of an idle cluster is removed before another one notices that its disk hangs",
    ),
    scenario(
        "hung-idle-disk",
        90,
        |seed| RunPlan { faults_until_us: 28 * SECOND_US, ..idle_with_spares(seed) },
        || vec![at(12, FaultAction::Stall { target: FaultTarget::Follower(0), for_us: 14 * SECOND_US })],
        "the disk of a follower hangs while nobody writes",
    ),
    scenario(
        "starved-in-changes",
        50,
        starved_with_spares,
        || vec![at(9, FaultAction::Change(OperatorTask::Remove)), at(11, FaultAction::Change(OperatorTask::Replace))],
        "nodes are removed and replaced while another one has no memory to catch up",
    ),
    scenario("lagging-follower", 90, small_cache, lagging_follower, "a follower is away and catches up from disks"),
    scenario(
        "catch-up-from-slow-disks",
        90,
        slow_reads,
        paused_follower,
        "a follower stands still; what it missed has left the caches and every read takes 40 ms",
    ),
    scenario(
        "catch-up-after-a-stall",
        90,
        slow_reads,
        stall_follower_disk,
        "a follower's disk stands still and the leader's probes have to be read from a slow one",
    ),
    Scenario {
        installed_max: 2,
        ..scenario(
            "snapshot-under-load",
            90,
            snapshots_under_load,
            lagging_follower,
            "a follower is away for long and needs a snapshot; the log is compacted faster than that is sent",
        )
    },
    Scenario {
        installed_max: 1,
        ..scenario("far-follower", 90, far_follower, Vec::new, "a follower 100 ms away needs a snapshot under load")
    },
    scenario(
        "locks-under-wrong-clocks",
        80,
        wrong_clocks,
        restarts_under_wrong_clocks,
        "all clocks jump by an hour, back and forth; nodes restart together and one by one",
    ),
    scenario(
        "failovers-in-pauses",
        60,
        |seed| with_locks(seed, &[]),
        || [5, 12, 19].into_iter().flat_map(|at_s| failover_in_a_pause(at_s * SECOND_US, 0, 1_500_000)).collect(),
        "leaders die while their followers stand still; absolute times must not move",
    ),
    scenario(
        "restart-after-a-correction",
        80,
        |seed| with_locks(seed, &[(10 * SECOND_US, 240)]),
        || vec![at(16, FaultAction::CrashAll { ending: ProcessEnding::Killed, down_us: 100_000 })],
        "all clocks are corrected a little, and later all nodes restart; no lock may end early",
    ),
    scenario(
        "distant-leader",
        90,
        |seed| with_handicap(seed, Handicap::Distant, Some(0)),
        Vec::new,
        "a leader's messages are late",
    ),
    scenario(
        "lossy-leader",
        90,
        |seed| with_handicap(seed, Handicap::Lossy, Some(0)),
        Vec::new,
        "a leader loses a fifth of its packets",
    ),
    scenario(
        "flapping-leader",
        60,
        |seed| with_handicap(seed, Handicap::Flapping, Some(0)),
        Vec::new,
        "a leader is away for 2 s of every 5",
    ),
    scenario(
        "evenly-distant",
        90,
        |seed| with_handicap(seed, Handicap::Distant, None),
        Vec::new,
        "the messages of all nodes are late",
    ),
    scenario(
        "moved-data",
        90,
        |seed| with_tenant(seed, 1, Tenancy::Fits(60)),
        restarts_of_all,
        "data that fits moves from group to group, and the only node restarts",
    ),
    scenario(
        "outgrown-follower",
        50,
        |seed| with_tenant(seed, 3, Tenancy::Outgrows(2)),
        Vec::new,
        "a small node is away while the others outgrow it; then the data shrinks",
    ),
    scenario("damaged-bytes", 60, three, damaged_bytes, "bits flip on the wire"),
    scenario(
        "lost-tail",
        90,
        without_snapshots,
        followers_lose_their_tails,
        "a follower's disk loses entries that it had acknowledged; the leader must send them again",
    ),
    scenario(
        "older-copies",
        50,
        |seed| RunPlan { faults_until_us: 33 * SECOND_US, ..three(seed) },
        older_copies,
        "nodes are put back to copies of their files, and must not vote without what they had acknowledged",
    ),
    scenario(
        "stale-tail",
        10,
        |seed| RunPlan::deserted(seed, Sequel::Deposed),
        Vec::new,
        "a new leader replaces the entries that keep the log of the old one full",
    ),
    scenario(
        "small-logs",
        10,
        |seed| RunPlan::deserted(seed, Sequel::DeposedAmongSmallLogs),
        Vec::new,
        "the logs of all nodes reach `segments_max` behind entries that cannot be committed",
    ),
    scenario(
        "long-tail",
        10,
        |seed| RunPlan::deserted(seed, Sequel::AboveSmallLogs),
        Vec::new,
        "a leader with a large log loses its followers in a burst, and must commit its entries with their small logs",
    ),
    scenario(
        "stranded-replica",
        10,
        |seed| RunPlan::deserted(seed, Sequel::Stranded),
        Vec::new,
        "the entries of an old leader keep its log full, and it does not reach the new one",
    ),
    scenario(
        "full-links",
        90,
        with_large_values,
        || vec![at(2, NARROW)],
        "an entry takes longer on its link than the election timeout; no follower may campaign",
    ),
    scenario(
        "silence-on-a-full-link",
        85,
        with_large_values,
        silence_on_a_full_link,
        "a leader falls silent in the middle of an entry; another must take over",
    ),
    scenario(
        "scripts",
        50,
        with_scripts,
        crash_leaders_inside_writes,
        "Lua scripts and plain commands change the same keys, while leaders lose their power",
    ),
    scenario(
        "backups",
        50,
        with_backups,
        crash_leaders_inside_writes,
        "backups are taken while leaders lose their power",
    ),
    drawn(
        "leader-disk-pauses",
        |seed| with_struck_leader(seed, SingleFault::DiskPauses { pause_us: 200 * MILLISECOND_US }),
        "a leader's disk stands still for 200 ms in every second; clients may not notice",
    ),
    drawn(
        "narrow-leader-link",
        |seed| with_struck_leader(seed, SingleFault::NarrowLink),
        "a leader's network card is too slow for the load; another node must take over",
    ),
    drawn(
        "evenly-narrow",
        |seed| with_struck_leader(seed, SingleFault::NarrowLinks),
        "the network cards of all nodes are too slow for the load; none may hand its groups over",
    ),
    drawn("short-of-memory", short_of_memory, "clients write more than the budgets of the nodes hold"),
    drawn("shared-volume", shards_on_a_full_volume, "shards with unequal data fill their volume"),
    drawn("changes-of-shards", changes_of_shards, "the number of shards changes amid random faults"),
    scenario(
        "starved-leader",
        50,
        outgrown_for_long,
        restarts_of_the_only_successor,
        "a node without memory wins elections, while the only node that can take over restarts",
    ),
    scenario("interrupted-restore", 0, single, Vec::new, "a single node may crash while it is restored from a backup"),
    scenario(
        "one-wrong-clock",
        60,
        one_wrong_clock,
        || {
            again(
                6 * SECOND_US,
                6 * SECOND_US,
                3,
                FaultAction::CrashAll { ending: ProcessEnding::Killed, down_us: 100_000 },
            )
        },
        "one clock is an hour ahead while all nodes restart; no lock may end early",
    ),
];

/// Runs a scenario.
#[must_use]
pub fn run_scenario(scenario: &Scenario, seed: u64, mode: TraceMode) -> RunOutcome {
    run_counting(Some(scenario), seed, mode, &mut Excused::default())
}

/// Runs a scenario, or else the plan of the seed, and adds the time for which checkers were excused.
pub fn run_counting(scenario: Option<&Scenario>, seed: u64, mode: TraceMode, excused: &mut Excused) -> RunOutcome {
    let Some(scenario) = scenario else { return caught(|| run::run(RunPlan::draw(seed), &[], mode, excused)) };
    let plan = || RunPlan { is_scenario: !scenario.is_drawn, ..(scenario.plan)(seed) };
    let mut outcome = caught(|| run::run(plan(), &(scenario.script)(), mode, excused));
    let (calls, done) = (outcome.statistics.calls, outcome.statistics.done);
    if outcome.violation.is_none() && done * 100 < calls * scenario.done_percent_min {
        let seen = format!("{done} of {calls} calls were done, at least {}% must be", scenario.done_percent_min);
        outcome.violation = Some(Violation::new("service during faults", seen));
    }
    let installed = outcome.statistics.snapshots_installed;
    if outcome.violation.is_none() && installed > scenario.installed_max {
        let seen = format!("{installed} snapshots were installed, at most {} are needed", scenario.installed_max);
        outcome.violation = Some(Violation::new("a snapshot is enough to catch up", seen));
    }
    outcome
}
