//! The permissions of the files that commands create.

use rustix::fs::Mode;
use rustix::process::umask;

/// Sets the umask, so that new data, log and configuration files of this process and its children are private.
pub(crate) fn keep_files_private() {
    umask(Mode::RWXG | Mode::RWXO);
}
