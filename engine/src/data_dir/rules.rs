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
use crate::data_dir::layout::{IDENTITY, Layout, REPAIRING, RESHARDED, RESHARDING, RESTORING, ShardFolders};
use crate::data_dir::{Files, Step, Task};

/// The steps that take a task further, given the files that are there.
#[must_use]
pub fn next_steps(task: Task, layout: &Layout, files: &impl Files) -> Vec<Step> {
    let folders = |shard| layout.shard(shard, files);
    let restoring = layout.data.join(RESTORING);
    match task {
        Task::Start { shards, wanted } => start(shards, wanted, layout, files),
        Task::Open(shard) if files.has(&folders(shard).next) => replace_log(&folders(shard), files),
        // An empty file could be taken for that of `Carry::left_undone`.
        Task::GiveUp(shard) => vec![Step::Write(folders(shard).log.join(REPAIRING), String::from("given up\n"))],
        // The folder itself must stay, because it may be the only sign of the repair.
        Task::BeginRepair(shard) => {
            [vec![Step::CreateFolder(folders(shard).new)], remove(files.list(&folders(shard).new), files)].concat()
        }
        Task::AbandonRepair(shard) if files.has(&folders(shard).log) => {
            remove([folders(shard).log.join(REPAIRING), folders(shard).new], files)
        }
        Task::ReplaceLog(shard) if files.has(&folders(shard).new) => {
            [vec![Step::Rename(folders(shard).new, folders(shard).next)], replace_log(&folders(shard), files)].concat()
        }
        // The shard has lost only some groups, and keeps its log.
        Task::ReplaceLog(shard) => vec![Step::Write(folders(shard).stamp, String::new())],
        Task::FreeSpace(shard) if files.has(&folders(shard).new) && files.has(&folders(shard).log) => {
            set_aside(&folders(shard), files)
        }
        Task::FreeSpace(shard) => {
            let retired =
                Carry::left_undone(layout.count_shards(files), layout, files).is_none().then(|| layout.retired().wal);
            remove(files.list(&folders(shard).damaged).into_iter().chain(retired), files)
        }
        Task::EndRepair(shard) => remove([folders(shard).damaged], files),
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
    let all: Vec<ShardFolders> = (0..shards).map(|shard| layout.shard(shard, files)).collect();
    if let Some(interrupted) = all.iter().find(|folders| files.has(&folders.next)) {
        return replace_log(interrupted, files);
    }
    if all.iter().any(|folders| !files.has(&folders.log) && !folders.is_given_up(files)) {
        return Vec::new(); // the start names the missing log, and nothing that could stand in for it is removed
    }
    if let Some(carry) = Carry::left_undone(shards, layout, files).filter(|_| wanted.is_some()) {
        let targets: Vec<_> = carry.targets.iter().map(|(shard, _)| &all[usize::from(*shard)]).collect();
        let mut steps = remove(targets.iter().map(|folders| folders.new.clone()), files);
        steps.push(Step::Carry(Carry { may_lack_sources: other.is_some(), ..carry }));
        steps.extend(targets.iter().map(|folders| Step::Rename(folders.new.clone(), folders.next.clone())));
        return steps;
    }
    if let Some(wanted) = other {
        let carry = Carry::to(wanted, shards, layout, files);
        return [leftovers, vec![Step::Carry(carry), Step::Write(marker, wanted.to_string())]].concat();
    }
    let is_repairing = all.iter().any(|folders| folders.is_given_up(files) || files.has(&folders.damaged));
    if is_repairing { remove([layout.staged().wal], files) } else { leftovers }
}

/// Replaces the logs by those for this number of shards.
fn put_in_place(shards: u16, layout: &Layout, files: &impl Files) -> Vec<Step> {
    let (staged, retired) = (layout.staged(), layout.retired());
    let moved = |path: &Path, to: &Layout| Step::Rename(path.into(), to.wal.join(path.file_name().unwrap_or_default()));
    // The first new log moves first, and only when all old ones are out of the way.
    let old = if files.has(&staged.log(0)) { layout.of_shards(files) } else { Vec::new() };
    let mut steps = vec![Step::CreateFolder(retired.wal.clone())];
    steps.extend(old.iter().map(|(_, path)| moved(path, &retired)));
    let new = (0..shards).flat_map(|shard| [staged.log(shard), staged.shard(shard, files).damaged]);
    steps.extend(new.filter(|path| files.has(path)).map(|path| moved(&path, layout)));
    // A repair that is still being filled goes on in all new shards.
    if old.iter().chain(&retired.of_shards(files)).any(|(_, path)| path.extension() == Some("damaged".as_ref())) {
        steps.extend((0..shards).map(|shard| Step::CreateFolder(layout.shard(shard, files).damaged)));
    }
    steps.extend([Step::SetShards(shards), Step::Rename(layout.data.join(RESHARDING), layout.data.join(RESHARDED))]);
    steps
}

fn replace_log(folders: &ShardFolders, files: &impl Files) -> Vec<Step> {
    let mut steps = if files.has(&folders.log) { set_aside(folders, files) } else { Vec::new() };
    steps.push(Step::Rename(folders.next.clone(), folders.log.clone()));
    steps
}

fn set_aside(folders: &ShardFolders, files: &impl Files) -> Vec<Step> {
    let mut names = (1..u64::MAX).map(|number| folders.damaged.join(number.to_string()));
    let free = names.find(|path| !files.has(path)).expect("no folder has that many entries");
    vec![
        Step::Write(folders.stamp.clone(), String::new()),
        Step::CreateFolder(folders.damaged.clone()),
        Step::Rename(folders.log.clone(), free),
    ]
}

fn remove(paths: impl IntoIterator<Item = PathBuf>, files: &impl Files) -> Vec<Step> {
    paths.into_iter().filter(|path| files.has(path)).map(Step::Remove).collect()
}
