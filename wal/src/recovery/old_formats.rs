//! Reads logs of format version 1, which release 0.1.0 wrote at first, and of version 2, written up to 0.1.4.
//!
//! A start continues such a log in the present version, and then it has several kinds of header.
//! Those of version 1 have no *salt*, so a client's value can imitate one. `scan.rs` keeps their claims apart, and this
//! file decides which of them count.

use super::RecoveryError;
use super::scan::SegmentScan;
use crate::format::batch::{BatchHeader, UNSALTED_VERSION};
use crate::format::record;

/// The last version whose `body_hash` has no key.
const UNKEYED_VERSION_MAX: u16 = 2;

/// What a batch of an old version has as its `body_hash`: the CRC32C over the checksum and the length of each record.
/// The records of `body` must be intact.
pub(super) fn body_hash(header: &BatchHeader, mut body: &[u8]) -> Option<u32> {
    if header.version > UNKEYED_VERSION_MAX {
        return None;
    }

    let mut crc = 0;
    while !body.is_empty() {
        crc = crc32c::crc32c_append(crc, &body[..8]);
        body = &body[record::padded_record_length(body)..];
    }
    Some(crc)
}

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
