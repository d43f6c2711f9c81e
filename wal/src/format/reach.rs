//! `wal.reach`: a note outside the segments of how far the log has reached. A log that ends before it is damaged.
//!
//! ```text
//!  0            8          16                   24         28       32       36
//!  | "RWALNOTE" | sequence | committed_sequence | identity | crc32c | length | remark | crc32c | zeros to 4096 |
//! ```
//! The *remark* is bytes of the log's owner. Each checksum covers all bytes before it.
//!
//! Invariants: both numbers are lower bounds that were true when the write began. So the note needs no flush, and one that
//! is old, missing or unreadable only proves less.

use super::record::{read_u32, read_u64};
use crate::config::ValidConfig;
use crate::disk::Ticket;

/// Name of the file.
pub const FILE_NAME: &str = "wal.reach";
/// Bytes of the file.
pub(crate) const FILE_BYTES: usize = 4_096;
const MAGIC: &[u8; 8] = b"RWALNOTE";
const CRC_AT: usize = 28;
const REMARK_AT: usize = 36;

/// The longest remark.
pub const REMARK_BYTES_MAX: usize = FILE_BYTES - REMARK_AT - 4;

/// The content of the note.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reach {
    /// This batch was durable.
    pub sequence: u64,
    /// Every entry that the log still has in this batch or an earlier one is committed.
    pub committed_sequence: u64,
}

impl Reach {
    /// `identity` is that of the batch headers, so the note of an earlier log in this directory does not count.
    pub(crate) fn encode(self, identity: u32) -> Vec<u8> {
        let mut note = [*MAGIC, self.sequence.to_le_bytes(), self.committed_sequence.to_le_bytes()].concat();
        note.extend(identity.to_le_bytes());
        note.extend(crc32c::crc32c(&note).to_le_bytes());
        note
    }

    /// Reads the file. One that is damaged or belongs to another log says nothing.
    #[must_use]
    pub fn decode(file: &[u8], config: &ValidConfig) -> Self {
        if !is_ours(file, config) {
            return Self::default();
        }
        let sequence = read_u64(file, 8);
        Self { sequence, committed_sequence: read_u64(file, 16).min(sequence) }
    }
}

/// Appends a remark to an encoded note.
pub(crate) fn append_remark(note: &mut Vec<u8>, remark: &[u8]) {
    note.extend((remark.len() as u32).to_le_bytes());
    note.extend(remark);
    note.extend(crc32c::crc32c(note).to_le_bytes());
}

/// The remark of the file. It is empty if the file has none, is damaged, or belongs to another log.
pub(crate) fn decode_remark<'a>(file: &'a [u8], config: &ValidConfig) -> &'a [u8] {
    if !is_ours(file, config) || file.len() < REMARK_AT {
        return &[];
    }

    let length = read_u32(file, REMARK_AT - 4) as usize;
    let end = REMARK_AT + length.min(FILE_BYTES);
    let is_whole = file.len() >= end + 4 && crc32c::crc32c(&file[..end]) == read_u32(file, end);
    if is_whole { &file[REMARK_AT..end] } else { &[] }
}

/// Whether the file begins with a whole note of this log.
fn is_ours(file: &[u8], config: &ValidConfig) -> bool {
    let identity = config.salt().map(|salt| config.identity().checksum() ^ salt);
    file.len() >= CRC_AT + 4
        && file.starts_with(MAGIC)
        && crc32c::crc32c(&file[..CRC_AT]) == read_u32(file, CRC_AT)
        && Some(read_u32(file, 24)) == identity
}

/// The state with which a log decides when to write its note; see `write/note_reach.rs`.
#[derive(Debug, Default)]
pub(crate) struct ReachNotes {
    /// The newest note that was read at the start or given to the disk.
    pub(crate) noted: Reach,
    /// The write of the note that is in flight, if any.
    pub(crate) writing: Option<Ticket>,
    /// A `committed_sequence` that may be written once the batch `sequence` is durable. Until then a crash could bring
    /// back entries that were replaced and never committed.
    pub(crate) next: Option<Reach>,
    /// The number of ticks since a write of the note was last due.
    pub(crate) ticks: u32,
    /// The newest remark.
    pub(crate) remark: Vec<u8>,
    /// The note is to be written even if its numbers are the same: the remark is new, or the owner has asked for that.
    pub(crate) is_outdated: bool,
}

impl ReachNotes {
    pub(crate) fn after(noted: Reach, remark: Vec<u8>) -> Self {
        Self { noted, remark, ..Self::default() }
    }

    /// Forgets what was given to the disk. The file then counts as out of date, and is written again.
    pub(crate) fn forget_written(&mut self) {
        let remark = std::mem::take(&mut self.remark);
        *self = Self { is_outdated: !remark.is_empty(), remark, ..Self::default() };
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::config::{WalConfig, WalIdentity};

    #[test]
    fn the_note_keeps_its_bytes() {
        let note = Reach { sequence: 3, committed_sequence: 2 }.encode(7);
        assert_eq!(&note[..CRC_AT], b"RWALNOTE\x03\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x07\0\0\0");
    }

    proptest! {
        #[test]
        fn a_remark_is_read_whole_or_not_at_all(remark in prop::collection::vec(any::<u8>(), 0..64), at: prop::sample::Index) {
            let config = WalConfig::default().validate(WalIdentity::default()).unwrap();
            let mut note = Reach::default().encode(config.identity().checksum());
            append_remark(&mut note, &remark);
            prop_assert_eq!(decode_remark(&note, &config), &remark);
            prop_assert!(decode_remark(&note, &config.with_salt(Some(1))).is_empty());

            let at = at.index(note.len());
            prop_assert!(decode_remark(&note[..at], &config).is_empty());
            note[at] ^= 1;
            prop_assert!(decode_remark(&note, &config).is_empty());
        }

        #[test]
        fn row_42_a_note_that_is_damaged_cut_or_of_another_log_says_nothing(sequence in 1_u64.., bit in 0..256_usize, salt in 1_u32..) {
            let config = WalConfig::default().validate(WalIdentity::default()).unwrap();
            let (config, reach) = (config.with_salt(Some(0)), Reach { sequence, committed_sequence: sequence / 2 });
            let mut note = reach.encode(config.identity().checksum());
            prop_assert_eq!(Reach::decode(&note, &config), reach);
            prop_assert_eq!(Reach::decode(&note, &config.with_salt(Some(salt))), Reach::default());
            prop_assert_eq!(Reach::decode(&note[..bit / 8], &config), Reach::default());
            note[bit / 8] ^= 1 << (bit % 8);
            prop_assert_eq!(Reach::decode(&note, &config), Reach::default());
        }
    }
}
