//! Chooses a directory on a real disk for temporary clusters.

use std::path::{Path, PathBuf};

use rustix::fs::statfs;

/// File systems that live in memory, by their magic numbers: tmpfs and ramfs.
const IN_MEMORY: [i64; 2] = [0x0102_1994, 0x8584_58f6];

/// The temporary directory or, if that is in memory, the current directory: an fdatasync in memory costs nothing.
#[must_use]
pub fn directory_on_disk() -> PathBuf {
    let temporary = std::env::temp_dir();
    if is_in_memory(&temporary) { PathBuf::from(".") } else { temporary }
}

fn is_in_memory(dir: &Path) -> bool {
    statfs(dir).is_ok_and(|found| IN_MEMORY.contains(&found.f_type))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proc_is_not_taken_for_memory_and_shm_is() {
        assert!(!is_in_memory(Path::new("/proc")));
        if Path::new("/dev/shm").exists() {
            assert!(is_in_memory(Path::new("/dev/shm")));
        }
    }
}
