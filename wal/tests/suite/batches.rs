//! Checks every batch of random runs with crashes against the writing rules of `FORMAT.md`.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use ringraft_wal::FileNumber;
use ringraft_wal::batch::{BatchHeader, FLAG_FIRST, FLAG_SEAL};
use ringraft_wal::record::RecordKind;

use crate::common::steps::{Step, apply, crash, step};
use crate::common::written::Written;
use crate::common::{BLOCK, Tracked, identity, small};

const LAST_BLOCK: u64 = 31;

/// One run of a process on a log, from its start to a crash.
struct Life {
    /// The log at the end of the run, with the batches that were written.
    ended: Tracked,
    /// The segments it found in the files: those of the log, and all others.
    log: BTreeSet<u64>,
    others: BTreeSet<u64>,
    last_sequence: u64,
}

impl Life {
    fn written(&self) -> impl Iterator<Item = (&Written, BatchHeader)> {
        self.ended.log.written.iter().flatten().map(|written| (written, written.header()))
    }
}

/// The ids of the log's segments, and the segment ids in all other batch headers in the files.
fn begin(tracked: &Tracked) -> (BTreeSet<u64>, BTreeSet<u64>) {
    let disk = &tracked.log.disk;
    let log: BTreeSet<FileNumber> = disk.recover(&tracked.log.config).unwrap().replay_order().into_iter().collect();
    let (mut used, mut others) = (BTreeSet::new(), BTreeSet::new());
    for (file, image) in disk.files() {
        let mut headers = image.chunks(BLOCK).filter_map(|block| BatchHeader::decode(block).ok());
        if log.contains(file) {
            used.extend(headers.next().map(|first| first.segment_id));
        }
        others.extend(headers.map(|header| header.segment_id));
    }
    others.retain(|id| !used.contains(id));
    (used, others)
}

/// Random steps on a small log. Each crash starts a new run.
fn lives() -> impl Strategy<Value = Vec<Step>> {
    prop::collection::vec(step(), 1..200)
}

fn live(steps: &[Step]) -> Vec<Life> {
    let mut tracked = Tracked::new(small().validate(identity()).unwrap());
    tracked.log.disk.files_max = Some(8);
    tracked.log.written = Some(Vec::new());
    let (mut lives, mut found, mut last_sequence) = (Vec::new(), begin(&tracked), 0);
    for (number, step) in steps.iter().chain([&Step::Flush, &Step::Crash { seed: 0 }]).enumerate() {
        let Step::Crash { seed } = step else {
            apply(&mut tracked, step, number as u64 + 1);
            continue;
        };
        let next = crash(&tracked, *seed);
        let ended = std::mem::replace(&mut tracked, next);
        let (log, others) = std::mem::replace(&mut found, begin(&tracked));
        lives.push(Life { ended, log, others, last_sequence });
        last_sequence = tracked.log.wal.accepted_sequence();
    }
    lives
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, ..ProptestConfig::default() })]

    #[test]
    fn a_batch_is_whole_blocks_at_its_own_offset_and_zeros_behind_its_records(steps in lives()) {
        for life in live(&steps) {
            for (written, header) in life.written() {
                prop_assert_eq!(written.offset, u64::from(header.block_offset) * BLOCK as u64);
                prop_assert_eq!(written.bytes.len() as u64, header.blocks(BLOCK) * BLOCK as u64);
                prop_assert!(written.bytes[header.used_bytes() as usize..].iter().all(|byte| *byte == 0));
                prop_assert_eq!(written.records().len(), header.record_count as usize);
                prop_assert_eq!(header.identity, identity().checksum());
            }
        }
    }

    /// Batches are chained by sequence and by the previous header's checksum, also across restarts.
    #[test]
    fn a_batch_continues_the_one_before(steps in lives()) {
        let mut checksums = BTreeMap::from([(0, identity().checksum())]);
        for life in live(&steps) {
            let mut last = life.last_sequence;
            for (_, header) in life.written() {
                prop_assert_eq!(header.sequence, last + 1);
                prop_assert_eq!(header.previous_crc, checksums[&last]);
                last = header.sequence;
                checksums.insert(last, header.header_crc);
            }
        }
    }

    #[test]
    fn a_header_says_what_was_durable_when_its_batch_was_submitted(steps in lives()) {
        for life in live(&steps) {
            for (written, header) in life.written() {
                prop_assert_eq!(header.durable_sequence, written.durable);
                let in_flight = header.sequence - header.durable_sequence;
                prop_assert!(in_flight <= life.ended.log.config.flushes_in_flight_max as u64);
            }
        }
    }

    /// Writes go only after the last batch of a segment, so durable blocks are never rewritten.
    #[test]
    fn the_blocks_of_a_segment_are_written_once_and_in_order(steps in lives()) {
        let mut ends = BTreeMap::new();
        for life in live(&steps) {
            let mut written_here = BTreeSet::new();
            for (written, header) in life.written() {
                let first = header.flags & FLAG_FIRST != 0;
                prop_assert_eq!(first, written.offset == 0);
                let end = ends.insert(header.segment_id, written.offset + written.bytes.len() as u64);
                if written_here.insert(header.segment_id) && !first {
                    // Writing resumes where the log ended. Blocks that a crash lost may be written again.
                    prop_assert!(life.log.contains(&header.segment_id) && end >= Some(written.offset));
                } else if !first {
                    prop_assert_eq!(end, Some(written.offset));
                }
            }
        }
    }

    #[test]
    fn a_segment_id_is_above_all_that_stand_in_the_files(steps in lives()) {
        for life in live(&steps) {
            let mut newest = life.log.iter().chain(&life.others).copied().max().unwrap_or(0);
            for (_, header) in life.written().filter(|(_, header)| header.flags & FLAG_FIRST != 0) {
                prop_assert!(header.segment_id > newest);
                newest = header.segment_id;
            }
        }
    }

    #[test]
    fn the_last_block_of_a_segment_is_kept_for_the_seal_that_names_the_next(steps in lives()) {
        for life in live(&steps) {
            let mut named = None;
            for (written, header) in life.written() {
                if let Some(named) = named.take() {
                    prop_assert_eq!((written.file.0, header.segment_id, written.offset), named);
                }
                if header.flags & FLAG_SEAL == 0 {
                    prop_assert!(u64::from(header.block_offset) + header.blocks(BLOCK) <= LAST_BLOCK);
                    continue;
                }
                let records = written.records();
                let [(_, seal)] = records[..] else { panic!("a seal stands alone") };
                prop_assert_eq!((seal.kind, header.blocks(BLOCK)), (RecordKind::Seal, 1));
                let file = u32::from_le_bytes(seal.payload[..4].try_into().unwrap());
                named = Some((file, u64::from_le_bytes(seal.payload[8..].try_into().unwrap()), 0));
            }
        }
    }

    /// So that older segments never hold the only copy.
    #[test]
    fn a_segment_begins_with_the_latest_of_every_group(steps in lives()) {
        for life in live(&steps) {
            for (written, header) in life.written().filter(|(_, header)| header.flags & FLAG_FIRST != 0) {
                let (expected, found) = (life.ended.state(header.sequence).0, written.model());
                for (group, expected) in expected.groups {
                    let found = found.groups.get(&group).cloned().unwrap_or_default();
                    prop_assert_eq!(found.hard_state, expected.hard_state);
                    prop_assert_eq!(found.beginning, expected.beginning);
                    prop_assert_eq!(found.marks, expected.marks);
                }
            }
        }
    }

    #[test]
    fn a_hard_state_stands_once_in_a_batch_with_a_copy_at_its_end_in_another_block(steps in lives()) {
        for life in live(&steps) {
            for (written, _) in life.written() {
                let records = written.records();
                let states: Vec<_> = records.iter().filter(|(_, view)| view.kind == RecordKind::HardState).collect();
                let (firsts, copies) = states.split_at(states.len() / 2);
                prop_assert_eq!(firsts.len(), copies.len());
                prop_assert!(copies.iter().all(|(_, view)| view.flags == 1));
                let behind = records.len() - copies.len();
                prop_assert!(records[behind..].iter().all(|(_, view)| view.kind == RecordKind::HardState));
                let groups: BTreeSet<u32> = firsts.iter().map(|(_, view)| view.group).collect();
                prop_assert_eq!(groups.len(), firsts.len());
                for ((_, first), (_, copy)) in firsts.iter().zip(copies) {
                    prop_assert_eq!((first.group, first.term, first.payload), (copy.group, copy.term, copy.payload));
                }
                let last_first = firsts.last().map(|(at, _)| (at + 47) / BLOCK);
                let first_copy = copies.first().map(|(at, _)| at / BLOCK);
                prop_assert!(last_first.is_none() || last_first < first_copy);
            }
        }
    }

    #[test]
    fn a_segment_with_an_entry_that_is_wanted_is_called_needed(steps in lives()) {
        let mut segments = BTreeMap::new();
        for life in live(&steps) {
            for (written, header) in life.written() {
                for (_, view) in written.records().iter().filter(|(_, view)| view.kind == RecordKind::Entry) {
                    segments.insert((view.group, view.index, view.term), header.segment_id);
                }
                let (expected, first) = life.ended.state(header.sequence);
                for (group, expected) in expected.wanted_from(&first).groups {
                    for (term, index, _) in expected.entries {
                        prop_assert!(segments[&(group, index, term)] >= header.live_segment());
                    }
                }
            }
        }
    }

    /// `live_segments` of a durable header says that the file's previous segment is dead, or it was not in the log at
    /// the start.
    #[test]
    fn a_file_is_used_again_only_when_a_durable_header_calls_its_segment_dead(steps in lives()) {
        for life in live(&steps) {
            let headers: Vec<_> = life.written().map(|(_, header)| header).collect();
            for (written, header) in life.written().filter(|(_, header)| header.flags & FLAG_FIRST != 0) {
                let Some(found) = written.found else { continue };
                let durable = headers.iter().filter(|known| known.sequence <= written.durable);
                let needed_from = durable.map(BatchHeader::live_segment).max().unwrap_or(0);
                let was_free = life.others.contains(&found) && !life.log.contains(&found);
                prop_assert!(found < header.segment_id && (found < needed_from || was_free));
            }
        }
    }
}
