//! Decides which file operations each maintenance task needs, and in which order.
//!
//! `planted.rs` breaks these rules for the simulator. Each kind of maintenance has one atomic step that commits it. The
//! table shows what the next start does if the node crashes before or after that step:
//!
//! | maintenance | commit step | a start before the commit | a start after the commit |
//! |---|---|---|---|
//! | repair | `shard-N.new` becomes `shard-N.next` | asks the other nodes again | finishes the renames |
//! | change of shards | `RESHARDING` is written | writes the new logs again | finishes the renames |
//! | restore | `RESTORING` is removed | is refused | runs |
//!
//! During a repair, `shard-N` holds the damaged log or is missing, until the new log replaces it. A release that does
//! not know repairs therefore refuses to start the node. `layout.rs` explains the names of the files.

use std::path::{Path, PathBuf};

use crate::data_dir::carry::Carry;
use crate::data_dir::layout::{IDENTITY, Layout, REPAIRING, RESHARDED, RESHARDING, RESTORING, ShardDirectories};
use crate::data_dir::{Files, Step, Task};

/// The next steps of `task`, given the files that exist now. The result is empty if nothing is left to do.
#[must_use]
pub fn next_steps(task: Task, layout: &Layout, files: &impl Files) -> Vec<Step> {
    let dirs = |shard| layout.shard(shard, files);
    let restoring = layout.data.join(RESTORING);
    match task {
        Task::Start { shards, wanted } => start(shards, wanted, layout, files),
        Task::Open(shard) if files.has(&dirs(shard).next) => replace_log(&dirs(shard), files),
        // The marker must have content, because `Carry::left_undone` takes an empty one for a marker of release 0.1.1.
        Task::Discard(shard) => vec![Step::Write(dirs(shard).log.join(REPAIRING), String::from("given up\n"))],
        // Empties `shard-N.new` but keeps the directory, which may be the only sign that a repair has begun.
        Task::BeginRepair(shard) => {
            [vec![Step::CreateDirectory(dirs(shard).new)], remove(files.list(&dirs(shard).new), files)].concat()
        }
        Task::AbandonRepair(shard) if files.has(&dirs(shard).log) => {
            remove([dirs(shard).log.join(REPAIRING), dirs(shard).new], files)
        }
        Task::ReplaceLog(shard) if files.has(&dirs(shard).new) => {
            [vec![Step::Rename(dirs(shard).new, dirs(shard).next)], replace_log(&dirs(shard), files)].concat()
        }
        // There is no new log: the shard has lost only some groups and keeps its log. Only record the time of repair.
        Task::ReplaceLog(shard) => vec![Step::Write(dirs(shard).stamp, String::new())],
        Task::FreeSpace(shard) if files.has(&dirs(shard).new) && files.has(&dirs(shard).log) => {
            set_aside(&dirs(shard), files)
        }
        Task::FreeSpace(shard) => {
            // The logs from before a change of shards can go too, unless an unfinished change still needs them.
            let retired =
                Carry::left_undone(layout.count_shards(files), layout, files).is_none().then(|| layout.retired().wal);
            remove(files.list(&dirs(shard).damaged).into_iter().chain(retired), files)
        }
        Task::EndRepair(shard) => remove([dirs(shard).damaged], files),
        Task::Restore => vec![Step::Write(restoring.clone(), String::new()), Step::CopyBackup, Step::Remove(restoring)],
        Task::UndoRestore { owns_logs } if files.has(&restoring) => {
            let mut left = if owns_logs { files.list(&layout.wal) } else { Vec::new() };
            left.extend(files.list(&layout.data));
            left.retain(|path| !path.ends_with("lost+found"));
            // Remove `identity.json` and then `RESTORING` last. If the removal is interrupted, the next attempt reads
            // the identities to find out which node the logs belong to.
            left.sort_by_key(|path| (path.ends_with(RESTORING), path.ends_with(IDENTITY)));
            remove(left, files)
        }
        Task::Open(_) | Task::AbandonRepair(_) | Task::UndoRestore { .. } => Vec::new(),
    }
}

/// The steps of [`Task::Start`]: begins or finishes a change from `shards` to `wanted` shards, or removes what an
/// earlier change has left behind.
fn start(shards: u16, wanted: Option<u16>, layout: &Layout, files: &impl Files) -> Vec<Step> {
    let marker = layout.data.join(RESHARDING);
    if files.has(&marker) {
        // The change is committed, so finish it. An unreadable marker stays, and prevents the node from starting.
        let shards = files.text(&marker).and_then(|text| text.trim().parse().ok());
        return shards.map_or_else(Vec::new, |shards| put_in_place(shards, layout, files));
    }
    let new_count = wanted.filter(|wanted| *wanted != shards);
    let leftovers = remove([layout.staged().wal, layout.retired().wal], files);
    if new_count.is_none() && leftovers.is_empty() {
        return Vec::new();
    }
    let all: Vec<ShardDirectories> = (0..shards).map(|shard| layout.shard(shard, files)).collect();
    // Finish an interrupted repair first.
    if let Some(interrupted) = all.iter().find(|dirs| files.has(&dirs.next)) {
        return replace_log(interrupted, files);
    }
    if all.iter().any(|dirs| !files.has(&dirs.log) && !dirs.is_discarded(files)) {
        // A log is missing, which the start will report. Keep the leftovers, because they may hold its data.
        return Vec::new();
    }
    // Old format: write the logs that release 0.1.1 left out in its change of shards, unless that has just failed.
    if wanted.is_some()
        && let Some(carry) = Carry::left_undone(shards, layout, files)
    {
        let targets: Vec<_> = carry.targets.iter().map(|(shard, _)| &all[usize::from(*shard)]).collect();
        let mut steps = remove(targets.iter().map(|dirs| dirs.new.clone()), files);
        steps.push(Step::Carry(Carry { may_lack_sources: new_count.is_some(), ..carry }));
        steps.extend(targets.iter().map(|dirs| Step::Rename(dirs.new.clone(), dirs.next.clone())));
        return steps;
    }
    if let Some(wanted) = new_count {
        let carry = Carry::to(wanted, shards, layout, files);
        return [leftovers, vec![Step::Carry(carry), Step::Write(marker, wanted.to_string())]].concat();
    }
    // During a repair, the logs from before the last change of shards are kept.
    let is_repairing = all.iter().any(|dirs| dirs.is_discarded(files) || files.has(&dirs.damaged));
    if is_repairing { remove([layout.staged().wal], files) } else { leftovers }
}

/// The steps that finish a committed change to `shards` shards: the old logs move to `shards.old`, the new logs move
/// out of `shards.new`, and the new number is recorded.
fn put_in_place(shards: u16, layout: &Layout, files: &impl Files) -> Vec<Step> {
    let (staged, retired) = (layout.staged(), layout.retired());
    let moved = |path: &Path, to: &Layout| Step::Rename(path.into(), to.wal.join(path.file_name().unwrap_or_default()));
    // The new log of shard 0 moves first, after all old logs. Once it has moved, every log in `wal` is a new one.
    let old = if files.has(&staged.log(0)) { layout.of_shards(files) } else { Vec::new() };
    let mut steps = vec![Step::CreateDirectory(retired.wal.clone())];
    steps.extend(old.iter().map(|(_, path)| moved(path, &retired)));
    let new = (0..shards).flat_map(|shard| [staged.log(shard), staged.shard(shard, files).damaged]);
    steps.extend(new.filter(|path| files.has(path)).map(|path| moved(&path, layout)));
    // If an old shard had an unfinished repair, that repair continues in all new shards.
    if old.iter().chain(&retired.of_shards(files)).any(|(_, path)| path.extension() == Some("damaged".as_ref())) {
        steps.extend((0..shards).map(|shard| Step::CreateDirectory(layout.shard(shard, files).damaged)));
    }
    steps.extend([Step::SetShards(shards), Step::Rename(layout.data.join(RESHARDING), layout.data.join(RESHARDED))]);
    steps
}

/// The steps that make `shard-N.next` the log of the shard. The damaged log is set aside if it still exists.
fn replace_log(dirs: &ShardDirectories, files: &impl Files) -> Vec<Step> {
    let mut steps = if files.has(&dirs.log) { set_aside(dirs, files) } else { Vec::new() };
    steps.push(Step::Rename(dirs.next.clone(), dirs.log.clone()));
    steps
}

/// The steps that record the time of the repair, and move the damaged log to the first unused number in
/// `shard-N.damaged`.
fn set_aside(dirs: &ShardDirectories, files: &impl Files) -> Vec<Step> {
    let mut names = (1..u64::MAX).map(|number| dirs.damaged.join(number.to_string()));
    let free = names.find(|path| !files.has(path)).expect("no directory has that many entries");
    vec![
        Step::Write(dirs.stamp.clone(), String::new()),
        Step::CreateDirectory(dirs.damaged.clone()),
        Step::Rename(dirs.log.clone(), free),
    ]
}

/// One removal step for each of `paths` that exists.
fn remove(paths: impl IntoIterator<Item = PathBuf>, files: &impl Files) -> Vec<Step> {
    paths.into_iter().filter(|path| files.has(path)).map(Step::Remove).collect()
}
