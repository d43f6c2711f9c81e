//! The scheduler, with tasks that never end.

use std::collections::BTreeMap;

use super::*;

/// The slices of each offer in a second with a turn every `turn_us`. `per_tick` is the load.
fn slices(offers: &[(Task, u32, Pace)], per_tick: Served, turn_us: usize, is_pressed: bool) -> Vec<u64> {
    let (mut background, mut counts) = (Background { is_pressed, ..Background::default() }, BTreeMap::new());
    for now_us in (0..2_000_000_u64).step_by(turn_us) {
        if now_us.is_multiple_of(25_000) {
            let [requests, log_bytes] = [per_tick.requests, per_tick.log_bytes].map(|count| count * now_us / 25_000);
            background.tick(Served { requests, log_bytes, ..per_tick }, CopyLimits::default(), 25_000, now_us);
        }
        offers.iter().for_each(|&(task, group, pace)| background.offer(task, GroupId(group), pace));
        while let Some(slice) = background.next(now_us) {
            background.charge(slice, SLICE_BYTES, now_us);
            background.offer(slice.task, slice.group, slice.pace);
            *counts.entry((slice.task as usize, slice.group.0)).or_insert(0) += u64::from(now_us >= 1_000_000);
        }
        assert!(background.spent_bytes <= TURN_BYTES);
        assert!(background.end_turn(now_us) || background.alarm_us() > Some(now_us));
    }
    offers.iter().map(|&(task, group, _)| counts[&(task as usize, group)]).collect()
}

const LOAD: Served = Served { requests: 250, log_bytes: 50_000, slowest_write_us: 500 };

#[test]
fn a_task_runs_only_as_fast_as_it_must() {
    let mib = |load, is_pressed| slices(&[(Task::Snapshot, 0, Pace::RELAXED)], load, 1_000, is_pressed)[0] / 16;
    assert!((16..=18).contains(&mib(LOAD, false)));
    assert!((120..=125).contains(&mib(Served { log_bytes: 1 << 20, ..LOAD }, false)), "it keeps ahead of the log");
    assert_eq!((mib(Served::default(), false), mib(LOAD, true)), (250, 250), "idle, or short of space");
}

#[test]
fn no_task_and_no_group_starves_when_turns_are_long() {
    let mut offers: Vec<_> = Task::ALL.iter().map(|(task, _)| (*task, 0, Pace::FULL)).collect();
    offers.extend([(Task::Send, 7, Pace::RELAXED), (Task::Send, 9, Pace::RELAXED)]);
    let counts = slices(&offers, LOAD, 25_000, false);
    assert!(counts.iter().all(|count| *count >= 5), "{counts:?}");
}

#[test]
fn a_slice_waits_for_the_replies_of_a_round_but_not_for_long() {
    let turn = |background: &mut Background, now_us, is_in_round| {
        background.set_in_round(is_in_round);
        background.offer(Task::Sort, GroupId(0), Pace::RELAXED);
        (background.next(now_us).is_some(), background.end_turn(now_us))
    };
    let due = || Background { lanes: [Lane { due_us: 10_000, ..Lane::default() }; _], ..Background::default() };
    let (short, long) = (&mut due(), &mut due());
    assert_eq!(turn(short, 10_000, true), (false, false));
    assert_eq!(turn(short, 10_500, false), (false, true), "the replies leave, and another turn follows");
    assert!(turn(short, 10_550, false).0);
    assert!(!turn(long, 10_000, true).0);
    assert_eq!(long.alarm_us(), Some(10_000 + SLACK_US));
    assert!(turn(long, 10_000 + SLACK_US, true).0);
}

#[test]
fn a_sort_hurries_before_its_read_times_out() {
    let mut background = Background::default();
    let mut pace_after = |ticks: std::ops::Range<u64>, pace| {
        for tick in ticks {
            background.end_turn(tick * 25_000);
            let served = Served { requests: 250 * tick, ..Served::default() };
            background.tick(served, CopyLimits::default(), 25_000, tick * 25_000);
            background.offer(Task::Sort, GroupId(0), pace);
        }
        background.next(u64::MAX).unwrap().pace
    };
    assert_eq!(pace_after(0..120, Pace::AWAITED), Pace::AWAITED);
    assert_eq!(pace_after(120..140, Pace::AWAITED), Pace::FULL);
    assert_eq!(pace_after(140..400, Pace::RELAXED), Pace::RELAXED);
}

/// The MiB that the shards of a node get through in ten seconds, if all run a task in slices of 1 MiB. Only one has clients,
/// and `per_tick` is their load.
fn mib_of_node(shards: usize, task: Task, per_tick: Served) -> u64 {
    let mut all: Vec<_> = (0..shards).map(|_| Background::default()).collect();
    let mut mib = 0;
    for now_us in (0..12_000_000_u64).step_by(1_000) {
        for shard in 0..shards {
            if now_us.is_multiple_of(25_000) {
                let served = Served { requests: per_tick.requests * now_us / 25_000, log_bytes: 0, ..per_tick };
                let served = if shard == 0 { served } else { Served::default() };
                all[shard].tick(served, CopyLimits::default(), 25_000, now_us);
                let others = (0..shards).filter(|other| *other != shard).map(|other| all[other].activity());
                all[shard].others = others.fold(Activity::default(), Activity::with);
            }
            let background = &mut all[shard];
            background.offer(task, GroupId(0), background.copy_share(task, Pace::BRISK));
            if let Some(slice) = background.next(now_us) {
                background.charge(slice, 1 << 20, now_us);
                mib += u64::from(now_us >= 2_000_000);
            }
            background.end_turn(now_us);
        }
    }
    mib
}

#[test]
fn the_shards_of_a_node_share_the_pace_of_its_disk_and_network_but_not_that_of_their_cores() {
    for task in [Task::Snapshot, Task::Send, Task::Backup, Task::Scrub] {
        for shards in [6, 28] {
            let mib = mib_of_node(shards, task, LOAD);
            assert!((600..=680).contains(&mib), "{task:?} on {shards} shards: {mib}");
        }
    }
    assert!(mib_of_node(6, Task::Free, LOAD) > 6 * 640);
}

#[test]
fn all_shards_copy_faster_beside_a_light_load_unless_its_writes_are_slow() {
    let light = Served { requests: 10, ..LOAD };
    for task in [Task::Send, Task::Backup] {
        let mib = mib_of_node(6, task, light);
        assert!((3_200..=3_700).contains(&mib), "{task:?}: {mib}");

        let mib = mib_of_node(6, task, Served { slowest_write_us: SLOW_WRITE_US, ..light });
        assert!((600..=680).contains(&mib), "{task:?} beside slow writes: {mib}");
    }
}

#[test]
fn only_the_snapshot_of_a_copy_raises_the_pace_of_copies() {
    let pace_after_snapshot = |is_for_copy| {
        let mut background = Background::default();
        for tick in 1..=400 {
            background.note(Task::Snapshot);
            if is_for_copy {
                background.note_copy_snapshot();
            }
            let served = Served { requests: 10 * tick, ..Served::default() };
            background.tick(served, CopyLimits::default(), 25_000, tick * 25_000);
        }
        background.copy_pace(Pace::BRISK).0 >> 20
    };
    assert_eq!([false, true].map(pace_after_snapshot), [64, 463]);
}

#[test]
fn the_highest_speed_of_copies_holds_without_load_too() {
    let limits = CopyLimits { bytes_per_second_min: 16 << 20, bytes_per_second_max: 20 << 20 };
    let pace = |task, is_for_backup| {
        let mut background = Background::default();
        background.tick(Served::default(), limits, 25_000, 25_000);
        if is_for_backup {
            background.note_backup_snapshot();
        }
        background.offer(task, GroupId(0), background.copy_share(task, Pace::BRISK));
        background.next(25_000).unwrap().pace
    };

    assert_eq!([pace(Task::Backup, false), pace(Task::Send, false), pace(Task::Snapshot, true)], [Pace(20 << 20); 3]);
    assert_eq!(pace(Task::Snapshot, false), Pace::FULL, "the log may wait for this one");
}
