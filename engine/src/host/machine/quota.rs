//! Reads the disk quotas of this process's user and group. `statvfs` shows only project quotas.
//!
//! `unsafe`: `quotactl_fd` has no wrapper. It exists since Linux 5.14, and a sandbox may forbid it. No quota is seen then,
//! until the kernel refuses a write.

use std::fs::File;
use std::os::fd::AsRawFd;
use std::path::Path;

/// The types of quota (`linux/quota.h`).
const OF_USER: libc::c_int = 0;
const OF_GROUP: libc::c_int = 1;
/// The unit of the limits, whatever the file system's blocks are (`QIF_DQBLKSIZE`).
const BLOCK_BYTES: u64 = 1_024;

/// The bytes that the quotas leave on the file system of `dir`; `None` if there is none. Root is not held to them.
pub(in crate::host) fn bytes_left(dir: &Path) -> Option<u64> {
    let (user, group) = (rustix::process::geteuid(), rustix::process::getegid());
    if user.is_root() {
        return None;
    }
    let dir = File::open(dir).ok()?;
    let quotas = [(OF_USER, user.as_raw()), (OF_GROUP, group.as_raw())].map(|(kind, id)| quota(&dir, kind, id));
    quotas
        .into_iter()
        .flatten()
        .filter_map(|quota| left_of(quota.dqb_bhardlimit, quota.dqb_bsoftlimit, quota.dqb_curspace))
        .min()
}

/// The bytes that one quota leaves; `None` if it has no limit, which the kernel reports as 0. The soft limit counts
/// too, because it becomes hard after its grace period.
fn left_of(hard_blocks: u64, soft_blocks: u64, used_bytes: u64) -> Option<u64> {
    let blocks = [hard_blocks, soft_blocks].into_iter().filter(|blocks| *blocks > 0).min()?;
    Some(blocks.saturating_mul(BLOCK_BYTES).saturating_sub(used_bytes))
}

#[allow(unsafe_code)]
fn quota(dir: &File, kind: libc::c_int, id: u32) -> Option<libc::dqblk> {
    // SAFETY: `dqblk` holds only integers. The kernel writes one such struct to the pointer, and keeps neither it nor the
    // descriptor.
    unsafe {
        let mut quota: libc::dqblk = std::mem::zeroed();
        let command = libc::QCMD(libc::Q_GETQUOTA, kind);
        (libc::syscall(libc::SYS_quotactl_fd, dir.as_raw_fd(), command, id, &raw mut quota) == 0).then_some(quota)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lower_limit_that_is_set_counts() {
        assert_eq!(
            [left_of(0, 0, 5), left_of(4, 0, 96), left_of(4, 2, 48), left_of(1, 2, 5_000)],
            [None, Some(4_000), Some(2_000), Some(0)]
        );
    }
}
