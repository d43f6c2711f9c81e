//! The data directory of a simulated node: a tree of names, in which a whole log is one file.
//!
//! Invariant: a step that a real file system would refuse panics.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ringraft_engine::data_dir::{Files, Step};

use super::Medium;

const LOG: &str = "log";

#[derive(Debug, PartialEq, Eq)]
enum Entry {
    Directory,
    Text(String),
    /// The id of a [`Medium`].
    Log(u64),
}

/// The files of a node.
#[derive(Debug, Default)]
pub(crate) struct Directory {
    entries: BTreeMap<PathBuf, Entry>,
    /// The logs that no shard uses.
    pub(crate) unused: Vec<Medium>,
    logs_made: u64,
}

impl Files for Directory {
    fn has(&self, path: &Path) -> bool {
        self.entries.contains_key(path)
    }

    fn list(&self, dir: &Path) -> Vec<PathBuf> {
        self.entries.keys().filter(|path| path.parent() == Some(dir)).cloned().collect()
    }

    fn text(&self, path: &Path) -> Option<String> {
        if let Entry::Text(text) = self.entries.get(path)? { Some(text.clone()) } else { None }
    }

    fn link(&self, _: &Path) -> Option<PathBuf> {
        None
    }
}

impl Directory {
    /// Carries out a step that writes no log.
    pub(crate) fn perform(&mut self, step: &Step) {
        match step {
            Step::CreateDirectory(path) => {
                self.entries.extend(path.ancestors().map(|path| (path.into(), Entry::Directory)));
            }
            Step::Write(path, text) => _ = self.entries.insert(path.clone(), Entry::Text(text.clone())),
            Step::Rename(from, to) => {
                let is_target_free = to.parent().is_some_and(|parent| self.has(parent)) && self.list(to).is_empty();
                assert!(self.has(from) && is_target_free, "{step:?} in {:?}", self.entries);
                let moved: Vec<_> = self.entries.extract_if(.., |path, _| path.starts_with(from)).collect();
                let renamed = |path: PathBuf| to.iter().chain(path.iter().skip(from.iter().count())).collect();
                self.entries.extend(moved.into_iter().map(|(path, entry)| (renamed(path), entry)));
            }
            Step::Remove(dir) => {
                self.entries.retain(|path, _| !path.starts_with(dir));
                self.unused.retain(|medium| self.entries.values().any(|entry| *entry == Entry::Log(medium.id)));
            }
            Step::Carry(_) | Step::SetShards(_) | Step::CopyBackup => unreachable!("{step:?} needs the plan"),
        }
    }

    /// The id of the log in a directory.
    pub(crate) fn log_in(&self, dir: &Path) -> Option<u64> {
        if let Entry::Log(id) = self.entries.get(&dir.join(LOG))? { Some(*id) } else { None }
    }

    /// Puts a log into a directory. No event for an operation of another log can complete one of its own.
    pub(crate) fn add_log(&mut self, dir: &Path, medium: Medium) -> u64 {
        assert_eq!(self.log_in(dir), None, "{} has a log", dir.display());
        self.logs_made += 1;
        self.perform(&Step::CreateDirectory(dir.to_owned()));
        self.entries.insert(dir.join(LOG), Entry::Log(self.logs_made));
        self.unused.push(Medium { id: self.logs_made, next_operation: self.logs_made << 32, ..medium });
        self.logs_made
    }

    /// Exchanges the log that a shard has used for the one with this id.
    pub(crate) fn swap(&mut self, used: &mut Medium, id: u64) {
        if let Some(wanted) = self.unused.iter_mut().find(|medium| medium.id == id) {
            used.late.clear();
            std::mem::swap(used, wanted);
        }
    }
}
