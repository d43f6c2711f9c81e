//! The permissions of the files that commands create.

use rustix::fs::Mode;
use rustix::process::umask;

/// What this process and those it starts create from now on is for their user alone: data, logs, configurations.
pub(crate) fn keep_files_private() {
    umask(Mode::RWXG | Mode::RWXO);
}
