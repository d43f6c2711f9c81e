//! Wrong wall clocks for the nodes of a run, by libfaketime. Their monotonic clocks stay right.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

/// The scenarios whose nodes have such clocks.
pub(super) const SCENARIOS: [&str; 1] = ["locks"];

/// Where distributions put the library.
pub(super) fn library() -> Result<PathBuf> {
    let within = fs::read_dir("/usr/lib").into_iter().flatten().flatten().map(|entry| entry.path());
    let dirs = ["/usr/lib", "/usr/lib64", "/usr/local/lib"].map(PathBuf::from).into_iter().chain(within);
    let mut libraries = dirs.map(|dir| dir.join("faketime/libfaketimeMT.so.1"));
    libraries.find(|library| library.exists()).context("needs libfaketime (Debian package libfaketime)")
}

/// The environment of a process whose clock is as wrong as [`set`] says in `file`.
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

/// Makes a clock wrong by so many seconds. It jumps within two seconds.
pub(super) fn set(file: &Path, seconds: i64) -> Result<()> {
    let new = file.with_extension("new");
    fs::write(&new, format!("{seconds:+}\n"))?;
    Ok(fs::rename(new, file)?)
}
