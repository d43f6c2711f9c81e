//! Runs threads and child processes in a network namespace.
//!
//! A namespace is set per thread, and new threads and processes inherit it. So the work runs on a separate thread, and
//! the caller's namespace does not change.
//! `chaos::network` creates the namespaces.

use std::fs::File;
use std::os::fd::AsFd;
use std::path::Path;
use std::thread;

use anyhow::{Context, Result, anyhow};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

/// Where `ip netns` keeps the names.
pub const DIRECTORY: &str = "/run/netns";

/// Moves the calling thread into a namespace.
///
/// # Errors
/// When there is no such namespace or the permissions are missing.
pub fn enter(name: &str) -> Result<()> {
    let path = Path::new(DIRECTORY).join(name);
    let file = File::open(&path).with_context(|| format!("cannot open {}", path.display()))?;
    move_into_link_name_space(file.as_fd(), Some(LinkNameSpaceType::Network))
        .with_context(|| format!("cannot enter network namespace {name}"))
}

/// Runs `work` in a namespace, or on the calling thread if `name` is `None`.
///
/// # Errors
/// When [`enter`] or `work` fails.
pub fn inside<T: Send>(name: Option<&str>, work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
    let Some(name) = name else { return work() };
    thread::scope(|scope| {
        let worker = scope.spawn(|| {
            enter(name)?;
            work()
        });
        worker.join().map_err(|_| anyhow!("a thread in network namespace {name} panicked"))?
    })
}
