//! Reads the batches of format versions 1 and 2, which releases up to 0.1.4 wrote.

use super::batch::BatchHeader;
use super::record;

/// The last version whose `body_hash` has no key.
const UNKEYED_VERSION_MAX: u16 = 2;

/// What a batch of an old version has as its `body_hash`: the CRC32C over the checksum and the length of each record.
/// The records of `body` must be intact.
pub(crate) fn body_hash(header: &BatchHeader, mut body: &[u8]) -> Option<u32> {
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
