//! The steps on a real file system, with a crash after each. The simulator runs them with logs.

use std::fs;

use super::disk::{OnDisk, free_slowly, perform, since_repair};
use super::*;

/// A node with these files. Each holds its own name.
fn node_with(names: &[&str]) -> (tempfile::TempDir, Layout) {
    let data = tempfile::tempdir().unwrap();
    for name in names {
        fs::create_dir_all(data.path().join(name).parent().unwrap()).unwrap();
        fs::write(data.path().join(name), name).unwrap();
    }
    let layout = Layout::new(data.path(), None);
    (data, layout)
}

/// Does at most `count` steps. Returns whether those were all.
fn run(task: Task, layout: &Layout, count: usize) -> bool {
    let steps = next_steps(task, layout, &OnDisk);
    let own = steps.iter().take(count).filter(|step| !matches!(step, Step::SetShards(_)));
    own.for_each(|step| perform(step).unwrap());
    count >= steps.len()
}

fn origin(layout: &Layout, name: &str) -> String {
    fs::read_to_string(layout.wal.join(name)).unwrap()
}

const START: Task = Task::Start { shards: 2, wanted: Some(2) };

#[test]
fn a_start_finishes_the_renames_of_a_repair_also_behind_a_link() {
    for (log, count) in
        ["wal/shard-0", "wal/disk/log"].into_iter().flat_map(|log| (1..=5).map(move |count| (log, count)))
    {
        let (old, new) = (format!("{log}/file"), format!("{log}.new/file"));
        let (_data, layout) = node_with(&[&old, &new]);
        if log != "wal/shard-0" {
            std::os::unix::fs::symlink("disk/log/", layout.log(0)).unwrap();
        }
        run(Task::Discard(0), &layout, 1);
        assert_eq!(run(Task::ReplaceLog(0), &layout, count), count == 5);
        run(Task::Open(0), &layout, usize::MAX);
        let dirs = layout.shard(0, &OnDisk);
        assert_eq!(origin(&layout, "shard-0/file"), new);
        assert_eq!(fs::read_to_string(dirs.damaged.join("1/file")).unwrap(), old);
        assert!(!dirs.is_discarded(&OnDisk) && since_repair(&dirs).is_some());
        free_slowly(&dirs.damaged).unwrap();
        run(Task::EndRepair(0), &layout, usize::MAX);
        assert!(!dirs.damaged.exists());
    }
}

#[test]
fn a_missing_log_is_not_discarded_unless_a_repair_has_begun() {
    let (_data, layout) = node_with(&["wal/shard-1.new/file"]);
    assert!(!layout.shard(0, &OnDisk).is_discarded(&OnDisk));
    run(Task::BeginRepair(1), &layout, usize::MAX);
    run(Task::AbandonRepair(1), &layout, usize::MAX);
    let dirs = layout.shard(1, &OnDisk);
    assert!(dirs.is_discarded(&OnDisk) && OnDisk.list(&dirs.new).is_empty());
}

#[test]
fn the_logs_of_other_shards_get_to_their_places_wherever_a_crash_has_left_them() {
    let new = ["wal/shards.new/shard-0/file", "wal/shards.new/shard-1/file"];
    for count in 0..=8 {
        let (_data, layout) = node_with(&["wal/shard-0/file", "wal/shard-1/file", "wal/shard-2/file", new[0], new[1]]);
        fs::write(layout.data.join(layout::RESHARDING), "2").unwrap();
        assert_eq!(run(START, &layout, count), count == 8);
        while !run(START, &layout, 0) {
            run(START, &layout, usize::MAX);
        }
        assert_eq!(["shard-0/file", "shard-1/file"].map(|name| origin(&layout, name)), new, "after {count} steps");
        assert_eq!((OnDisk.list(&layout.wal).len(), layout.obstacle(&OnDisk)), (2, None));
    }
}

#[test]
fn a_repair_goes_on_in_the_new_shards_and_keeps_its_damaged_log() {
    let (_data, layout) = node_with(&[
        "wal/shard-0/a",
        "wal/shard-0.damaged/1/a",
        "wal/shards.new/shard-0/a",
        "wal/shards.new/shard-1/a",
    ]);
    fs::write(layout.data.join(layout::RESHARDING), "2").unwrap();
    (0..3).for_each(|_| _ = run(START, &layout, usize::MAX));
    for name in ["shard-0.damaged", "shard-1.damaged", "shards.old/shard-0.damaged/1"] {
        assert!(layout.wal.join(name).exists(), "{name}");
    }
}

#[test]
fn old_logs_are_carried_only_into_a_shard_that_has_never_had_one() {
    let old = ["wal/shards.old/shard-0/a", "wal/shards.old/shard-1/REPAIRING", "wal/shards.old/shard-2/a"];
    let (_data, layout) =
        node_with(&[&old[..], &["wal/shard-0/REPAIRING", "wal/shard-0/wal.meta", "wal/shard-1/REPAIRING"]].concat());
    assert_eq!(Carry::left_undone(2, &layout, &OnDisk), None, "an operator has discarded these");
    (0..2).for_each(|shard| fs::write(layout.log(shard).join(layout::REPAIRING), "").unwrap());
    let carry = Carry::left_undone(2, &layout, &OnDisk).unwrap();
    assert_eq!(carry.sources.iter().map(Option::is_some).collect::<Vec<_>>(), [true, false, true]);
    assert_eq!(carry.targets, [(1, layout.wal.join("shard-1.new"))]);
}
