//! The steps of every task, in their order. `planted.rs` breaks them for the simulator.
//!
//! | maintenance | its one step of no return | a start before that | a start after it |
//! |---|---|---|---|
//! | repair | `shard-N.new` becomes `shard-N.next` | asks the other nodes again | finishes the renames |
//! | change of shards | `RESHARDING` is written | writes the new logs again | finishes the renames |
//! | restore | `RESTORING` is removed | is refused | runs |
//!
//! `shard-N` is the damaged log, or is missing, until the new one takes its place. So a program that knows nothing of
//! repairs refuses the node.

use std::path::{Path, PathBuf};

use crate::data_dir::carry::Carry;
use crate::data_dir::layout::{IDENTITY, Layout, REPAIRING, RESHARDED, RESHARDING, RESTORING, ShardDirectories};
use crate::data_dir::{Files, Step, Task};

/// The steps that take a task further, given the files that are there.
#[must_use]
pub fn next_steps(task: Task, layout: &Layout, files: &impl Files) -> Vec<Step> {
    let dirs = |shard| layout.shard(shard, files);
    let restoring = layout.data.join(RESTORING);
    match task {
        Task::Start { shards, wanted } => start(shards, wanted, layout, files),
        Task::Open(shard) if files.has(&dirs(shard).next) => replace_log(&dirs(shard), files),
        // An empty file could be taken for that of `Carry::left_undone`.
        Task::Discard(shard) => vec![Step::Write(dirs(shard).log.join(REPAIRING), String::from("given up\n"))],
        // The directory itself must stay, because it may be the only sign of the repair.
        Task::BeginRepair(shard) => {
            [vec![Step::CreateDirectory(dirs(shard).new)], remove(files.list(&dirs(shard).new), files)].concat()
        }
        Task::AbandonRepair(shard) if files.has(&dirs(shard).log) => {
            remove([dirs(shard).log.join(REPAIRING), dirs(shard).new], files)
        }
        Task::ReplaceLog(shard) if files.has(&dirs(shard).new) => {
            [vec![Step::Rename(dirs(shard).new, dirs(shard).next)], replace_log(&dirs(shard), files)].concat()
        }
        // The shard has lost only some groups, and keeps its log.
        Task::ReplaceLog(shard) => vec![Step::Write(dirs(shard).stamp, String::new())],
        Task::FreeSpace(shard) if files.has(&dirs(shard).new) && files.has(&dirs(shard).log) => {
            set_aside(&dirs(shard), files)
        }
        Task::FreeSpace(shard) => {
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
            // The identities tell the next attempt whose logs these are.
            left.sort_by_key(|path| (path.ends_with(RESTORING), path.ends_with(IDENTITY)));
            remove(left, files)
        }
        Task::Open(_) | Task::AbandonRepair(_) | Task::UndoRestore { .. } => Vec::new(),
    }
}

fn start(shards: u16, wanted: Option<u16>, layout: &Layout, files: &impl Files) -> Vec<Step> {
    let marker = layout.data.join(RESHARDING);
    if files.has(&marker) {
        // A marker that cannot be read stays, and forbids the start.
        let shards = files.text(&marker).and_then(|text| text.trim().parse().ok());
        return shards.map_or_else(Vec::new, |shards| put_in_place(shards, layout, files));
    }
    let other = wanted.filter(|wanted| *wanted != shards);
    let leftovers = remove([layout.staged().wal, layout.retired().wal], files);
    if other.is_none() && leftovers.is_empty() {
        return Vec::new();
    }
    let all: Vec<ShardDirectories> = (0..shards).map(|shard| layout.shard(shard, files)).collect();
    if let Some(interrupted) = all.iter().find(|dirs| files.has(&dirs.next)) {
        return replace_log(interrupted, files);
    }
    if all.iter().any(|dirs| !files.has(&dirs.log) && !dirs.is_discarded(files)) {
        return Vec::new(); // the start names the missing log, and nothing that could stand in for it is removed
    }
    if let Some(carry) = Carry::left_undone(shards, layout, files).filter(|_| wanted.is_some()) {
        let targets: Vec<_> = carry.targets.iter().map(|(shard, _)| &all[usize::from(*shard)]).collect();
        let mut steps = remove(targets.iter().map(|dirs| dirs.new.clone()), files);
        steps.push(Step::Carry(Carry { may_lack_sources: other.is_some(), ..carry }));
        steps.extend(targets.iter().map(|dirs| Step::Rename(dirs.new.clone(), dirs.next.clone())));
        return steps;
    }
    if let Some(wanted) = other {
        let carry = Carry::to(wanted, shards, layout, files);
        return [leftovers, vec![Step::Carry(carry), Step::Write(marker, wanted.to_string())]].concat();
    }
    let is_repairing = all.iter().any(|dirs| dirs.is_discarded(files) || files.has(&dirs.damaged));
    if is_repairing { remove([layout.staged().wal], files) } else { leftovers }
}

/// Replaces the logs by those for this number of shards.
fn put_in_place(shards: u16, layout: &Layout, files: &impl Files) -> Vec<Step> {
    let (staged, retired) = (layout.staged(), layout.retired());
    let moved = |path: &Path, to: &Layout| Step::Rename(path.into(), to.wal.join(path.file_name().unwrap_or_default()));
    // The first new log moves first, and only when all old ones are out of the way.
    let old = if files.has(&staged.log(0)) { layout.of_shards(files) } else { Vec::new() };
    let mut steps = vec![Step::CreateDirectory(retired.wal.clone())];
    steps.extend(old.iter().map(|(_, path)| moved(path, &retired)));
    let new = (0..shards).flat_map(|shard| [staged.log(shard), staged.shard(shard, files).damaged]);
    steps.extend(new.filter(|path| files.has(path)).map(|path| moved(&path, layout)));
    // A repair that is still being filled goes on in all new shards.
    if old.iter().chain(&retired.of_shards(files)).any(|(_, path)| path.extension() == Some("damaged".as_ref())) {
        steps.extend((0..shards).map(|shard| Step::CreateDirectory(layout.shard(shard, files).damaged)));
    }
    steps.extend([Step::SetShards(shards), Step::Rename(layout.data.join(RESHARDING), layout.data.join(RESHARDED))]);
    steps
}

fn replace_log(dirs: &ShardDirectories, files: &impl Files) -> Vec<Step> {
    let mut steps = if files.has(&dirs.log) { set_aside(dirs, files) } else { Vec::new() };
    steps.push(Step::Rename(dirs.next.clone(), dirs.log.clone()));
    steps
}

fn set_aside(dirs: &ShardDirectories, files: &impl Files) -> Vec<Step> {
    let mut names = (1..u64::MAX).map(|number| dirs.damaged.join(number.to_string()));
    let free = names.find(|path| !files.has(path)).expect("no directory has that many entries");
    vec![
        Step::Write(dirs.stamp.clone(), String::new()),
        Step::CreateDirectory(dirs.damaged.clone()),
        Step::Rename(dirs.log.clone(), free),
    ]
}

fn remove(paths: impl IntoIterator<Item = PathBuf>, files: &impl Files) -> Vec<Step> {
    paths.into_iter().filter(|path| files.has(path)).map(Step::Remove).collect()
}
