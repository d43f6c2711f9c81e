//! Removes the files of the disk trials when `ringraft doctor` is interrupted.
//!
//! They lie in the future data directory, which a new node wants empty. They cannot be unlinked in advance, because btrfs
//! does not flush a file without a name.

use anyhow::{Context, Result};
use ringraft_bench::scratch;
use signal_hook::consts::{SIGHUP, SIGINT, SIGQUIT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::command::shared::signals::{self, Inherited};

/// From now on, a signal that ends the process removes the files first.
pub(super) fn remove_files_on_signals() -> Result<()> {
    let fatal = [SIGINT, SIGTERM, SIGHUP, SIGQUIT].into_iter().filter(|signal| Inherited::get().is_fatal(*signal));
    let mut arrived = Signals::new(fatal).context("cannot set up a signal handler")?;
    signals::are_handled();

    std::thread::spawn(move || {
        if let Some(signal) = arrived.forever().next() {
            scratch::remove_all_and(|| signals::die_of(signal));
        }
    });
    Ok(())
}
