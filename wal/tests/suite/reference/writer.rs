//! Builds segment files batch by batch. Unlike the crate's writer, it also writes what breaks the rules.

use std::collections::BTreeMap;

use ringraft_wal::mem::MemDisk;
use ringraft_wal::{FileNumber, Recovered, RecoveryError, SnapshotName, ValidConfig};

use super::bytes::{COPY, HARD_STATE, Header, MARK, Record, hash_of_records, identity_checksum, number};
use crate::common::config;

/// Four segment files, and what the next batch header will say.
#[derive(Clone)]
pub(crate) struct Writer {
    pub(crate) config: ValidConfig,
    pub(crate) files: Vec<Vec<u8>>,
    /// Each mark that is written gets its file.
    pub(crate) snapshots: BTreeMap<SnapshotName, Vec<u8>>,
    pub(crate) file: u32,
    pub(crate) block: usize,
    pub(crate) segment_id: u64,
    pub(crate) oldest_needed: u64,
    pub(crate) sequence: u64,
    pub(crate) previous_crc: u64,
    /// A header calls the batch before it durable, but none above this one.
    pub(crate) durable_max: u64,
    /// `None` writes version 1.
    pub(crate) salt: Option<u32>,
    /// The version that is written with a salt.
    pub(crate) salted_version: u64,
}

impl Writer {
    pub(crate) fn new() -> Self {
        Self::with(config())
    }

    pub(crate) fn with(config: ValidConfig) -> Self {
        Self {
            files: vec![vec![0; config.segment_bytes as usize]; 4],
            snapshots: BTreeMap::new(),
            file: 0,
            block: 0,
            segment_id: 1,
            oldest_needed: 1,
            sequence: 1,
            previous_crc: identity_checksum(config.identity()),
            durable_max: u64::MAX,
            salt: Some(0),
            salted_version: 3,
            config,
        }
    }

    /// Writes one batch. Adds the copies of its hard states, and a filler before them if they need one.
    pub(crate) fn batch(&mut self, records: &[Record]) -> &mut Self {
        let block_bytes = self.config.block_bytes;
        let (mut all, mut copies) = (records.to_vec(), Vec::new());
        let (mut end, mut copies_from) = (64, 0);
        for record in records {
            end += record.padded_length();
            if record.kind == HARD_STATE {
                copies.push(record.with_flags(COPY));
                copies_from = end.next_multiple_of(block_bytes);
            }
        }
        if end < copies_from {
            all.push(Record::filler((end + 32).next_multiple_of(block_bytes) - end));
        }
        self.forged(&[all, copies].concat(), |_| {})
    }

    /// Writes exactly these records. `edit` changes the header before it gets its checksum.
    pub(crate) fn forged(&mut self, records: &[Record], edit: impl FnOnce(&mut Header)) -> &mut Self {
        let body = records.iter().map(Record::encode).collect::<Vec<_>>().concat();
        let mut header = Header {
            version: if self.salt.is_some() { self.salted_version } else { 1 },
            flags: (self.block == 0).into(),
            segment_id: self.segment_id,
            sequence: self.sequence,
            durable_sequence: self.durable_max.min(self.sequence - 1),
            block_offset: self.block as u64,
            body_length: body.len() as u64,
            body_hash: 0,
            record_count: records.len() as u64,
            previous_crc: self.previous_crc,
            identity: identity_checksum(self.config.identity()) ^ u64::from(self.salt.unwrap_or(0)),
            live_segments: self.segment_id - self.oldest_needed,
        };
        header.body_hash = hash_of_records(&header, records);
        edit(&mut header);
        let block_bytes = self.config.block_bytes;
        let mut bytes = [header.encode(), body].concat();
        bytes.resize(bytes.len().next_multiple_of(block_bytes), 0);
        self.files[self.file as usize][self.block * block_bytes..][..bytes.len()].copy_from_slice(&bytes);
        self.block += bytes.len() / block_bytes;
        self.sequence += 1;
        self.previous_crc = header.crc();
        for mark in records.iter().filter(|record| record.kind == MARK) {
            let name = SnapshotName { group: mark.group, index: mark.index };
            self.snapshots.insert(name, vec![7; number(&mark.payload[..8]) as usize]);
        }
        self
    }

    /// Writes entries of term 1, each in a batch of one block.
    pub(crate) fn entries(&mut self, group: u32, indexes: impl IntoIterator<Item = u64>) -> &mut Self {
        for index in indexes {
            self.batch(&[Record::entry(group, 1, index, 100)]);
        }
        self
    }

    /// Writes an empty batch, which calls all earlier ones durable.
    pub(crate) fn confirm(&mut self) -> &mut Self {
        self.batch(&[Record::filler(32)])
    }

    /// Runs `write`, but its bytes never reach the files.
    pub(crate) fn lost(&mut self, write: impl FnOnce(&mut Self) -> &mut Self) -> &mut Self {
        let before = self.files.clone();
        write(self).files = before;
        self
    }

    /// Seals the segment and continues in `file`.
    pub(crate) fn seal(&mut self, file: u32) -> &mut Self {
        self.forged(&[Record::seal(file, self.segment_id + 1)], |header| header.flags |= 2);
        self.continue_in(file, self.segment_id + 1)
    }

    /// Continues in another segment without a seal, as a WAL does after a torn write.
    pub(crate) fn continue_in(&mut self, file: u32, segment_id: u64) -> &mut Self {
        (self.file, self.block, self.segment_id) = (file, 0, segment_id);
        self
    }

    /// From now on, headers say that no segment before the current one is needed.
    pub(crate) fn release_older(&mut self) -> &mut Self {
        self.oldest_needed = self.segment_id;
        self
    }

    /// From now on, headers call no further batch durable: all following flushes overlap.
    pub(crate) fn stall(&mut self) -> &mut Self {
        self.durable_max = self.sequence - 1;
        self
    }

    pub(crate) fn disk(&self) -> MemDisk {
        let mut disk = MemDisk::new(&self.config, 0);
        disk.files_mut().extend((0..).map(FileNumber).zip(self.files.clone()));
        disk.snapshots_mut().clone_from(&self.snapshots);
        disk
    }

    /// Runs the crate's recovery.
    pub(crate) fn recover(&self) -> Result<Recovered, RecoveryError> {
        self.disk().recover(&self.config.with_salt(self.salt))
    }
}
