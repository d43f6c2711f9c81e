//! Wrong wall clocks for the nodes of a run, by libfaketime. Their monotonic clocks stay right.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

/// The scenarios whose nodes have such clocks.
pub(super) const SCENARIOS: [&str; 1] = ["locks"];

/// Finds libfaketime in the directories where distributions install it.
pub(super) fn library() -> Result<PathBuf> {
    let within = fs::read_dir("/usr/lib").into_iter().flatten().flatten().map(|entry| entry.path());
    let dirs = ["/usr/lib", "/usr/lib64", "/usr/local/lib"].map(PathBuf::from).into_iter().chain(within);
    let mut libraries = dirs.map(|dir| dir.join("faketime/libfaketimeMT.so.1"));
    libraries.find(|library| library.exists()).context("needs libfaketime (Debian package libfaketime)")
}

/// The environment variables that shift a process's wall clock by the offset that [`set`] writes to `file`.
pub(super) fn variables(file: &Path) -> Result<Vec<(&'static str, OsString)>> {
    set(file, 0)?;
    Ok(vec![
        ("LD_PRELOAD", library()?.into()),
        ("FAKETIME_TIMESTAMP_FILE", fs::canonicalize(file)?.into()),
        ("FAKETIME_CACHE_DURATION", "1".into()),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
        ("NO_FAKE_STAT", "1".into()),
    ])
}

/// Sets the offset of a clock to `seconds`. The clock jumps to the new time within two seconds.
pub(super) fn set(file: &Path, seconds: i64) -> Result<()> {
    let new = file.with_extension("new");
    fs::write(&new, format!("{seconds:+}\n"))?;
    Ok(fs::rename(new, file)?)
}
