//! Reads logs of format version 1, which release 0.1.0 wrote at first.
//!
//! A start continues such a log in the present version, and then it has several kinds of header.
//! Those of version 1 have no *salt*, so a client's value can imitate one. `scan.rs` keeps their claims apart, and this
//! file decides which of them count.

use super::RecoveryError;
use super::scan::SegmentScan;
use crate::format::batch::UNSALTED_VERSION;

impl SegmentScan {
    /// Whether the last intact batch has a salted header.
    pub(crate) fn ends_salted(&self) -> bool {
        self.batches.last().is_some_and(|batch| batch.header.version != UNSALTED_VERSION)
    }
}

/// Adds the claims of unsalted headers to the others, if they can prove anything. `newest` is the position in `scans` of
/// the segment in which the log ends.
pub(super) fn weigh_unsalted_claims(
    scans: &mut [SegmentScan],
    newest: Option<usize>,
    block_bytes: usize,
) -> Result<(), RecoveryError> {
    // If the log ends with a salted batch, all real unsalted headers are older than that batch and prove nothing more.
    if newest.is_some_and(|position| scans[position].ends_salted()) {
        return Ok(());
    }

    // If a segment has both kinds, the salted ones are newer and claim more.
    for scan in scans.iter_mut() {
        scan.unsalted_claims.append(&mut scan.claims);
        scan.claims = std::mem::take(&mut scan.unsalted_claims);
    }

    // No batch of this log confirms the salt in `wal.meta`. If a header has another salt, refuse the log: a wrong
    // `wal.meta` must not hide the batches that were written after the log got its salt.
    match scans.iter().find_map(|scan| Some((scan.file, scan.other_salt?))) {
        Some((file, header)) => {
            let offset = u64::from(header.block_offset) * block_bytes as u64;
            Err(RecoveryError::Version { file, offset, version: header.version })
        }
        None => Ok(()),
    }
}
