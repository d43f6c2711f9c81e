//! A second implementation of `FORMAT.md`, which the tests use as an oracle.
//!
//! It shares no encoder, parser, constant or checksum with the crate, only the library for XXH3. So a change that the crate's writer and reader make
//! together is noticed, and so is a log of version 1 that cannot be read. Change this code only together
//! with `FORMAT.md`.

pub(crate) mod bytes;
pub(crate) mod reader;
pub(crate) mod writer;

use ringraft_wal::mem::MemDisk;
use ringraft_wal::{Recovered, RecoveryError, ValidConfig};

use self::bytes::Record;
use self::reader::{Content, GroupContent, Refusal};

/// Converts the result of the crate's recovery, with the bytes of every entry.
pub(crate) fn content_of(recovered: &Recovered, disk: &MemDisk) -> Content {
    let mut content = Content { last_sequence: recovered.last_sequence(), ..Content::default() };
    for (&group, found) in &recovered.groups {
        let converted = GroupContent {
            entries: Vec::new(),
            hard_state: found.hard_state.map(|state| Record::hard_state(group, state.current_term, state.voted_for)),
            marks: found.marks.iter().map(|mark| Record::of_mark(group, mark)).collect(),
            beginning: found.beginning.map(|beginning| Record::of_beginning(group, &beginning)),
        };
        content.groups.insert(group, converted);
    }
    for file in recovered.replay_order() {
        let replayed = recovered.replay_segment(file, &disk.files()[&file], &mut |view| {
            content.groups.get_mut(&view.group).unwrap().entries.push(Record::decode(view.bytes).unwrap());
        });
        replayed.unwrap();
    }
    content
}

/// Recovers with both implementations, asserts that they agree, and returns the result.
#[track_caller]
pub(crate) fn recover_with_both(config: &ValidConfig, disk: &MemDisk) -> Result<Content, Refusal> {
    let found = match disk.recover(config) {
        Ok(recovered) => Ok(content_of(&recovered, disk)),
        Err(RecoveryError::Corruption(_)) => Err(Refusal::Corruption),
        Err(RecoveryError::DuplicateSegment { .. }) => Err(Refusal::DuplicateSegment),
        Err(RecoveryError::Gap { .. }) => Err(Refusal::Gap),
        Err(RecoveryError::SnapshotMissing { .. }) => Err(Refusal::SnapshotMissing),
        Err(error) => panic!("the reference reader does not cover this case: {error}"),
    };
    assert_eq!(found, reader::recover(config, disk), "left: the crate, right: the reference reader");
    found
}
