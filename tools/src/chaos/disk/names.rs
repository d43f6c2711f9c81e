//! Unflushed creations, renames and removals, which a power loss undoes.
//!
//! Invariants: a change becomes durable only when its directory is flushed. A power loss undoes a suffix of the list of
//! changes, in reverse order. Removed and replaced files are kept aside until then.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

#[derive(Debug)]
enum NameChange {
    Made { path: PathBuf },
    Removed { path: PathBuf, aside: PathBuf },
    Renamed { from: PathBuf, to: PathBuf, replaced: Option<PathBuf> },
}

impl NameChange {
    /// The directory whose flush makes the change durable.
    fn dir(&self) -> Option<&Path> {
        match self {
            Self::Made { path } | Self::Removed { path, .. } => path.parent(),
            Self::Renamed { to, .. } => to.parent(),
        }
    }

    /// The file that is kept aside to undo the change.
    fn aside(&self) -> Option<&Path> {
        match self {
            Self::Made { .. } => None,
            Self::Removed { aside, .. } => Some(aside),
            Self::Renamed { replaced, .. } => replaced.as_deref(),
        }
    }
}

/// What a loss of power did to a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Undone {
    /// The name no longer exists.
    Gone(PathBuf),
    /// The file at the first path is back at the second path, its old name.
    Renamed(PathBuf, PathBuf),
}

/// The changes, oldest first.
#[derive(Debug)]
pub(super) struct NameChanges {
    /// Where removed files are kept.
    aside: PathBuf,
    pending: Vec<NameChange>,
    kept: u64,
}

impl NameChanges {
    pub(super) fn keeping_in(aside: &Path) -> io::Result<Self> {
        fs::create_dir_all(aside)?;
        Ok(Self { aside: aside.to_owned(), pending: Vec::new(), kept: 0 })
    }

    /// A file or directory was made.
    pub(super) fn made(&mut self, path: &Path) {
        self.pending.push(NameChange::Made { path: path.to_owned() });
    }

    /// Removes a file.
    pub(super) fn remove(&mut self, path: &Path) -> io::Result<()> {
        let aside = self.keep(path)?;
        self.pending.push(NameChange::Removed { path: path.to_owned(), aside });
        Ok(())
    }

    /// Renames a file.
    pub(super) fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let replaced = if to.exists() { Some(self.keep(to)?) } else { None };
        fs::rename(from, to)?;
        self.pending.push(NameChange::Renamed { from: from.to_owned(), to: to.to_owned(), replaced });
        Ok(())
    }

    fn keep(&mut self, path: &Path) -> io::Result<PathBuf> {
        self.kept += 1;
        let aside = self.aside.join(self.kept.to_string());
        fs::rename(path, &aside)?;
        Ok(aside)
    }

    /// A directory was flushed.
    pub(super) fn flush(&mut self, dir: &Path) -> io::Result<()> {
        let flushed = |change: &mut NameChange| change.dir() == Some(dir);
        let asides = self.pending.extract_if(.., flushed).filter_map(|change| change.aside().map(Path::to_owned));
        asides.collect::<Vec<_>>().iter().try_for_each(fs::remove_file)
    }

    /// The number of changes that no flush has made durable.
    pub(super) fn pending(&self) -> usize {
        self.pending.len()
    }

    /// Simulates a power loss in which only the oldest `kept` pending changes survive.
    pub(super) fn lose(&mut self, kept: usize) -> io::Result<Vec<Undone>> {
        let mut undone = Vec::new();
        for change in self.pending.drain(..).collect::<Vec<_>>().into_iter().enumerate().rev() {
            match change {
                (number, change) if number < kept => {
                    change.aside().map_or(Ok(()), fs::remove_file)?;
                }
                (_, NameChange::Made { path }) => {
                    if path.is_dir() {
                        fs::remove_dir(&path)?;
                    } else {
                        fs::remove_file(&path)?;
                    }
                    undone.push(Undone::Gone(path));
                }
                (_, NameChange::Removed { path, aside }) => fs::rename(aside, path)?,
                (_, NameChange::Renamed { from, to, replaced }) => {
                    fs::rename(&to, &from)?;
                    undone.push(Undone::Renamed(to.clone(), from));
                    replaced.map_or(Ok(()), |replaced| fs::rename(replaced, to))?;
                }
            }
        }
        Ok(undone)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Directory {
        whole: tempfile::TempDir,
        names: NameChanges,
    }

    impl Directory {
        fn new() -> Self {
            let whole = tempfile::tempdir().unwrap();
            fs::create_dir(whole.path().join("disk")).unwrap();
            let names = NameChanges::keeping_in(&whole.path().join("aside")).unwrap();
            Self { whole, names }
        }

        fn path(&self, name: &str) -> PathBuf {
            self.whole.path().join("disk").join(name)
        }

        fn make(&mut self, name: &str) {
            fs::write(self.path(name), name).unwrap();
            self.names.made(&self.path(name));
        }

        fn read(&self, name: &str) -> Option<String> {
            fs::read_to_string(self.path(name)).ok()
        }
    }

    #[test]
    fn what_was_not_flushed_is_undone_in_reverse() {
        let mut dir = Directory::new();
        dir.make("old");
        dir.names.flush(&dir.path("")).unwrap();
        dir.make("new");
        let (new, old) = (dir.path("new"), dir.path("old"));
        dir.names.rename(&new, &old).unwrap();
        dir.names.remove(&old).unwrap();
        assert_eq!((dir.read("old"), dir.names.pending()), (None, 3));
        let undone = dir.names.lose(0).unwrap();
        assert_eq!(undone, [Undone::Renamed(old, new.clone()), Undone::Gone(new)]);
        assert_eq!((dir.read("old").as_deref(), dir.read("new")), (Some("old"), None));
    }

    #[test]
    fn the_oldest_changes_may_have_reached_the_disk() {
        let mut dir = Directory::new();
        dir.make("first");
        dir.make("second");
        assert_eq!(dir.names.lose(1).unwrap(), [Undone::Gone(dir.path("second"))]);
        assert_eq!((dir.read("first").as_deref(), dir.read("second")), (Some("first"), None));
    }

    #[test]
    fn a_flush_is_of_its_directory_alone() {
        let mut dir = Directory::new();
        fs::create_dir(dir.path("below")).unwrap();
        dir.names.made(&dir.path("below"));
        dir.make("below/file");
        dir.names.flush(&dir.path("below")).unwrap();
        assert_eq!(dir.names.pending(), 1, "the directory's own name is not flushed");
        dir.names.flush(&dir.path("")).unwrap();
        assert!(dir.names.lose(0).unwrap().is_empty());
        assert_eq!(dir.read("below/file").as_deref(), Some("below/file"));
    }
}
