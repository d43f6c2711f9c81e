//! The configuration file that `ringraft join --prepare` writes.
//!
//! Invariants: an existing file is never overwritten. The file gets its final name only when it is complete and
//! durable.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use ringraft_engine::config::Format;
use tempfile::NamedTempFile;

use crate::command::shared::outcome::Usage;

/// A file that can be written and is not there yet.
#[derive(Debug)]
pub(super) struct NewFile {
    path: PathBuf,
    dir: PathBuf,
}

impl NewFile {
    /// Checks in advance that the file can be written.
    pub(super) fn plan(path: &Path) -> Result<Self> {
        let shown = path.display();
        if Format::of(path) != Format::Toml {
            return Err(
                Usage::of(format_args!("--prepare writes TOML: name a file that ends in .toml, not {shown}")).into()
            );
        }
        match fs::symlink_metadata(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(error).with_context(|| format!("--prepare: cannot access {shown}")),
            Ok(_) => {
                let problem = "already exists and is never overwritten: move it away, or name another file";
                return Err(Usage::of(format_args!("--prepare: {shown} {problem}")).into());
            }
        }
        let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let planned = Self { path: path.to_owned(), dir: dir.to_owned() };
        planned.temporary().map(|_| planned)
    }

    fn temporary(&self) -> Result<NamedTempFile> {
        let file = tempfile::Builder::new().prefix(".ringraft-").tempfile_in(&self.dir);
        file.with_context(|| format!("--prepare: cannot write in the directory {}", self.dir.display()))
    }

    /// Writes the file.
    pub(super) fn write(self, text: &str) -> Result<PathBuf> {
        let mut file = self.temporary()?;
        let written = file.write_all(text.as_bytes()).and_then(|()| file.as_file().sync_all());
        let named = written.and_then(|()| file.persist_noclobber(&self.path).map_err(|error| error.error));
        let durable = named.and_then(|_| File::open(&self.dir)?.sync_all());
        durable.with_context(|| format!("--prepare: cannot write {}", self.path.display()))?;
        Ok(self.path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_there_stays() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("node.toml");
        let (first, second) = (NewFile::plan(&path).unwrap(), NewFile::plan(&path).unwrap());
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0, "a plan leaves nothing");
        first.write("id = 4\n").unwrap();
        assert!(second.write("id = 5\n").is_err(), "it came between the plan and the file");
        assert!(NewFile::plan(&path).unwrap_err().to_string().contains("never overwritten"));
        assert_eq!(fs::read_to_string(&path).unwrap(), "id = 4\n");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1, "nothing else is left");
        assert!(NewFile::plan(&dir.path().join("node.yaml")).is_err());
        assert!(NewFile::plan(&dir.path().join("none/node.toml")).is_err());
    }
}
