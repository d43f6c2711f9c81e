//! Reads the keys of a snapshot's stream without a state machine, to count them or copy them into other snapshots.
//!
//! Invariants: no input causes a panic; at most one record is buffered; sessions and their answers are skipped.

use std::collections::BTreeMap;

use ringraft_net::limits::{CLIENT_FRAME_BYTES_MAX, KEY_BYTES_MAX, OPERATIONS_MAX, VALUE_BYTES_MAX};
use ringraft_raft::EntryId;

use super::SnapshotHead;
use super::records::{self, Record, RecordBounds, RecordError, Splitter};
use crate::limits::Limits;
use crate::state_machine::AHEAD_KEY;
use crate::state_machine::digest::combine;
use crate::state_machine::offsets::Offsets;
use crate::state_machine::store::{Content, record_hash};

/// Reads keys out of a stream, whatever the limits of its cluster were.
#[derive(Clone, Debug)]
pub struct KeyReader {
    splitter: Splitter,
    bounds: RecordBounds,
}

impl Default for KeyReader {
    fn default() -> Self {
        let widest = Limits {
            key_bytes_max: KEY_BYTES_MAX as u32,
            value_bytes_max: VALUE_BYTES_MAX as u32,
            operations_max: OPERATIONS_MAX as u32,
            answer_bytes_max: CLIENT_FRAME_BYTES_MAX as u32,
            ..Limits::default()
        };
        Self { splitter: Splitter::default(), bounds: RecordBounds::new(&widest) }
    }
}

impl KeyReader {
    /// Takes the next bytes of the stream and calls `each` for every complete key.
    ///
    /// # Errors
    /// The bytes are not valid records. The reader is unusable afterwards.
    pub fn push(&mut self, bytes: &[u8], mut each: impl FnMut(KeyRecord<'_>)) -> Result<(), RecordError> {
        self.splitter.push(bytes, &self.bounds, |record| {
            if let Record::Key { key, value, expires_ms, version } = records::decode(record) {
                each(KeyRecord { record, key, value, expires_ms, version });
            }
            Ok(())
        })
    }

    /// Whether the stream may end here.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        self.splitter.partial_bytes() == 0
    }
}

/// A key of a snapshot.
#[derive(Clone, Copy, Debug)]
pub struct KeyRecord<'a> {
    /// The whole encoded record.
    pub record: &'a [u8],
    /// The key.
    pub key: &'a [u8],
    /// Its value.
    pub value: &'a [u8],
    /// When it expires, in milliseconds since 1970.
    pub expires_ms: Option<u64>,
    /// Its version.
    pub version: u64,
}

/// How the time of each group's log differs from the clocks, as far as its keys have shown that.
#[derive(Clone, Debug, Default)]
pub(crate) struct LogOffsets {
    groups: BTreeMap<u32, Offsets>,
    record: Vec<u8>,
}

impl LogOffsets {
    pub(crate) fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Returns `key` with its expiry time converted from the log time of `group` to wall-clock time.
    pub(crate) fn translate<'a>(&'a mut self, group: u32, key: KeyRecord<'a>) -> KeyRecord<'a> {
        if key.key == AHEAD_KEY {
            self.groups.insert(group, Offsets::decode(key.value));
        }
        let Some((due_ms, offsets)) = key.expires_ms.zip(self.groups.get(&group)) else { return key };
        let expires_ms = Some(offsets.to_clocks(due_ms).max(1));
        self.record.clear();
        records::append_key(&mut self.record, key.key, key.value, expires_ms, key.version);
        KeyRecord { record: &self.record, expires_ms, ..key }
    }
}

/// Computes the snapshot head of a state that holds only the added keys, without building that state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeysDigest {
    /// The number of keys.
    pub keys: u64,
    hash: u64,
}

impl KeysDigest {
    /// Adds a key.
    pub fn add(&mut self, key: &KeyRecord<'_>) {
        self.keys += 1;
        let content = Content { value: key.value, expires_ms: key.expires_ms };
        self.hash ^= record_hash(key.record, key.key.len(), content, key.version);
    }

    /// The head of its snapshot as of `last`.
    #[must_use]
    pub fn head(&self, last: EntryId) -> SnapshotHead {
        SnapshotHead { last, state_hash: combine(self.hash, 0), key_count: self.keys, session_count: 0 }
    }
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::{Consistency, OperationRef, RequestRef};
    use ringraft_raft::GroupId;

    use super::*;
    use crate::payload::push_request;
    use crate::state_machine::{StateLoader, StateMachine};

    #[test]
    fn a_key_of_a_log_that_is_ahead_expires_by_the_clocks_when_it_is_copied() {
        let lock = KeyRecord { record: &[], key: b"lock", value: b"me", expires_ms: Some(5_000), version: 7 };
        let mut offsets = LogOffsets::default();
        offsets.translate(1, KeyRecord { key: AHEAD_KEY, value: &3_000_u64.to_le_bytes(), expires_ms: None, ..lock });
        assert_eq!(offsets.translate(0, lock).expires_ms, Some(5_000));
        let mut found = Vec::new();
        KeyReader::default()
            .push(offsets.translate(1, lock).record, |key| found.push((key.expires_ms, key.version)))
            .unwrap();
        assert_eq!(found, [(Some(2_000), 7)]);
    }

    #[test]
    fn keys_that_are_copied_make_the_same_state_without_its_sessions() {
        let mut machine = StateMachine::new(GroupId(0), Limits::default());
        for index in 1..=40_u64 {
            let (key, value) = (format!("k{}", index % 17), vec![index as u8; (index * 37 % 300) as usize]);
            let put = OperationRef::Put { key: key.as_bytes(), value: &value };
            let open = OperationRef::OpenSession { group: 0 };
            let (mut payload, consistency) = (Vec::new(), Consistency::Linearizable);
            for operation in [put, open] {
                let operations = &[operation];
                let mut request = Vec::new();
                RequestRef { client: 0, sequence: 0, acknowledged: 0, consistency, operations }.append_to(&mut request);
                push_request(&mut payload, &request);
            }
            machine.apply_entry(index, 1, &payload, |_, _| {}).unwrap();
        }
        machine.begin_snapshot().unwrap();
        let mut stream = Vec::new();
        while machine.snapshot_slice(&mut stream, 100) {}

        for cut in [1, 7, 1_000, stream.len()] {
            let (mut reader, mut digest, mut keys) = (KeyReader::default(), KeysDigest::default(), Vec::new());
            for piece in stream.chunks(cut) {
                reader
                    .push(piece, |key| {
                        digest.add(&key);
                        keys.extend_from_slice(key.record);
                    })
                    .unwrap();
            }
            assert!(reader.is_whole() && digest.keys == 17);
            let last = EntryId { term: 3, index: 90 };
            let mut loader = StateLoader::new(GroupId(0), Limits::default(), digest.head(last));
            loader.push(&keys).unwrap();
            let copy = loader.finish().expect("the head is right");
            for number in 0..17 {
                let key = format!("k{number}");
                assert_eq!(copy.get(key.as_bytes()), machine.get(key.as_bytes()));
            }
        }
        assert!(KeyReader::default().push(&[9], |_| {}).is_err());
    }
}
