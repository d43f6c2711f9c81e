//! Where the log ends, where writing continues, and what the error says about damage. The reference writer builds the files.

use ringraft_wal::recovery::{LogDamage, LostRange, Note, StopReason};
use ringraft_wal::{FileNumber, Recovery, RecoveryError};

use crate::common::{BLOCK, Log, config};
use crate::reference::bytes::{Header, Record};
use crate::reference::writer::Writer;

type Edit = fn(&mut Header);

/// Batches 1 to 3 in blocks 0 to 2, with entries 1 to 3 of group 1.
fn three() -> Writer {
    Writer::new().entries(1, 1..=3).clone()
}

#[track_caller]
fn damage(writer: &Writer) -> LogDamage {
    match writer.recover() {
        Err(RecoveryError::Corruption(damage)) => *damage,
        other => panic!("expected corruption: {other:?}"),
    }
}

/// The file, segment id and block of the first batch after a start. A second start must find that batch.
fn next_write(writer: &Writer) -> (u32, u64, u32) {
    let (mut log, recovered) = Log::open(config(), writer.disk()).unwrap();
    log.entry(9, 1, 1, 10);
    log.submit();
    let (file, header) = log.pending_batches()[0];
    assert_eq!(header.sequence, recovered.last_sequence() + 1);
    log.flush();
    assert_eq!(log.restarted().wal.entry_range(9), Some((1, 1)));
    (file, header.segment_id, header.block_offset)
}

/// One wrong field in the header of batch 4, and the reason that recovery gives.
const WRONG_FIELDS: [(Edit, StopReason); 11] = [
    (|header| header.sequence = 5, StopReason::Chain { sequence: 5 }),
    (|header| header.previous_crc ^= 1, StopReason::Chain { sequence: 4 }),
    (|header| header.block_offset = 4, StopReason::Misplaced { block_offset: 4 }),
    (|header| header.identity ^= 1, StopReason::Foreign),
    (|header| header.flags = 1, StopReason::Contradiction),
    (|header| header.segment_id = 2, StopReason::OtherSegment { segment_id: 2 }),
    (|header| header.record_count += 1, StopReason::Body),
    (|header| header.body_hash ^= 1, StopReason::Body),
    (|header| header.body_length -= 8, StopReason::Body),
    (|header| header.body_length = 29 * BLOCK as u64 - 64, StopReason::Body),
    (|header| header.body_length = 29 * BLOCK as u64 - 63, StopReason::Bounds),
];

#[test]
fn each_header_field_alone_ends_the_log_and_the_segment() {
    for (edit, reason) in WRONG_FIELDS {
        let mut writer = three();
        let recovered = writer.forged(&[Record::entry(1, 1, 4, 100)], edit).recover().unwrap();
        assert_eq!(recovered.notes, [Note::TornTail { file: FileNumber(0), offset: 1_536, sequence: 4, reason }]);
        assert_eq!(recovered.groups[&1].entries.len(), 3, "{reason}");
        assert!(matches!(next_write(&writer), (1, _, 0)), "{reason}");
    }
}

#[test]
fn each_header_field_alone_makes_a_durable_batch_corrupt() {
    for (edit, reason) in WRONG_FIELDS {
        let found = damage(three().forged(&[Record::entry(1, 1, 4, 100)], edit).confirm());
        assert_eq!((found.file, found.offset, found.reason), (FileNumber(0), 1_536, reason));
        assert_eq!((found.sequence, found.durable_sequence), (4, 4));
    }
}

#[test]
fn intact_records_in_another_order_are_damage() {
    let mut writer = three();
    writer.batch(&[Record::entry(2, 1, 1, 8), Record::entry(3, 1, 1, 8)]).confirm();
    writer.files[0][3 * BLOCK + 64..][..80].rotate_left(40);
    assert_eq!(damage(&writer).reason, StopReason::Body);
}

#[test]
fn an_intact_but_stale_hard_state_is_not_taken_for_the_vote() {
    for (offset, flags) in [(3 * BLOCK + 64, 0), (4 * BLOCK, 1)] {
        let mut writer = three();
        writer.batch(&[Record::hard_state(1, 5, Some(2))]).confirm();
        let stale = Record::hard_state(1, 4, Some(3)).with_flags(flags);
        writer.files[0][offset..][..48].copy_from_slice(&stale.encode());
        assert_eq!(damage(&writer).reason, StopReason::Body);
    }
}

#[test]
fn a_batch_survives_exactly_if_one_copy_of_each_hard_state_does() {
    let states = [1, 2, 3].map(|group| Record::hard_state(group, 5, Some(group.into())));
    let offsets = [64, 112, 160, BLOCK, BLOCK + 48, BLOCK + 96];
    for damaged in 1..64 {
        let mut writer = Writer::new();
        writer.batch(&states).confirm();
        for copy in (0..6).filter(|copy| damaged >> copy & 1 == 1) {
            writer.files[0][offsets[copy] + 32] ^= 4;
        }
        if damaged & (damaged >> 3) != 0 {
            assert_eq!(damage(&writer).reason, StopReason::Body, "{damaged:06b}");
            continue;
        }
        let recovered = writer.recover().unwrap();
        let votes: Vec<_> = recovered.groups.values().map(|group| group.hard_state.unwrap().voted_for).collect();
        assert_eq!(votes, [Some(1), Some(2), Some(3)]);
        assert_eq!(recovered.notes, [Note::HardStateCopyDamaged { file: FileNumber(0), offset: 64, sequence: 1 }]);
    }
}

#[test]
fn a_claim_counts_in_every_block_of_every_file() {
    for (file, block) in (0..4).flat_map(|file| (0..32).map(move |block| (file, block))).skip(4) {
        let mut writer = three();
        writer.lost(Writer::confirm).continue_in(file, 1 + u64::from(file)).block = block;
        let found = damage(writer.confirm());
        assert_eq!((found.file, found.offset, found.sequence), (FileNumber(0), 1_536, 4), "file {file}, block {block}");
    }
}

#[test]
fn a_claim_counts_even_if_its_own_records_are_damaged() {
    let mut writer = three();
    writer.lost(Writer::confirm).entries(1, [4]).files[0][4 * BLOCK + 100] ^= 1;
    assert_eq!(damage(&writer).durable_sequence, 4);
}

#[test]
fn the_highest_claim_counts_wherever_it_stands() {
    let mut writer = three();
    writer.lost(Writer::confirm);
    for durable in [3, 5, 3] {
        writer.forged(&[Record::filler(32)], |header| header.durable_sequence = durable);
    }
    assert_eq!(damage(&writer).durable_sequence, 5);
}

#[test]
fn a_header_of_another_wal_block_or_version_claims_nothing() {
    let edits: [Edit; 3] =
        [|header| header.identity ^= 1, |header| header.block_offset += 1, |header| header.version = 4];
    for edit in edits {
        let mut writer = three();
        writer.lost(|writer| writer.confirm().confirm()).forged(&[Record::filler(32)], edit);
        assert_eq!(next_write(&writer), (0, 1, 3));
    }
}

#[test]
fn a_header_inside_the_payload_of_a_live_entry_claims_nothing() {
    let mut other = Writer::new();
    (other.block, other.sequence) = (4, 500);
    let payload = other.confirm().files[0][3 * BLOCK + 96..5 * BLOCK].to_vec();
    let mut writer = three();
    writer.batch(&[Record { payload, ..Record::entry(1, 1, 4, 0) }]);
    assert_eq!(Header::decode(&writer.files[0][4 * BLOCK..]).unwrap().durable_sequence, 499);
    assert_eq!(next_write(&writer), (0, 1, 5));
}

#[test]
fn a_lost_first_batch_is_corruption_only_if_it_was_durable() {
    let found = damage(Writer::new().lost(Writer::confirm).entries(1, [1]));
    assert_eq!((found.file, found.offset, found.sequence, found.reason), (FileNumber(0), 0, 1, StopReason::Zero));
    let mut overlapped = Writer::new();
    overlapped.stall().lost(Writer::confirm).entries(1, [1]);
    assert!(overlapped.recover().unwrap().groups.is_empty());
    assert_eq!(next_write(&overlapped), (0, 2, 0), "segment id 1 is not used twice");
}

#[test]
fn the_seal_names_the_file_whose_first_batch_is_lost() {
    let found = damage(three().seal(2).lost(Writer::confirm).confirm());
    assert_eq!((found.file, found.offset, found.sequence, found.reason), (FileNumber(2), 0, 5, StopReason::Zero));
}

#[test]
fn the_rest_of_the_oldest_segment_names_the_file_whose_first_batch_is_lost() {
    let found = damage(Writer::new().continue_in(2, 1).lost(Writer::confirm).confirm().seal(3).confirm());
    assert_eq!((found.file, found.reason), (FileNumber(2), StopReason::SegmentMissing { segment_id: 1 }));
}

#[test]
fn a_segment_that_ends_with_a_seal_is_not_torn_and_is_not_continued() {
    let mut writer = three();
    assert_eq!(writer.seal(1).recover().unwrap().notes, []);
    assert_eq!(next_write(&writer), (1, 2, 0));
}

#[test]
fn a_batch_behind_a_seal_is_not_part_of_the_log() {
    let mut writer = three();
    writer.forged(&[Record::seal(1, 2)], |header| header.flags = 2).entries(1, [4]);
    assert_eq!(writer.recover().unwrap().groups[&1].entries.len(), 3);
}

#[test]
fn a_segment_gets_its_seal_after_a_restart_if_a_block_is_left() {
    assert_eq!(next_write(Writer::new().entries(1, 1..=31)), (0, 1, 31));
    assert_eq!(next_write(Writer::new().entries(1, 1..=32)), (1, 2, 0));
}

#[test]
fn a_single_header_of_a_later_segment_ends_this_one_and_uses_up_its_id() {
    let mut writer = three();
    writer.stall().lost(|writer| writer.seal(3).confirm()).confirm();
    assert_eq!(next_write(&writer), (1, 3, 0));
}

#[test]
fn every_leftover_segment_is_reported() {
    let mut writer = three();
    writer.stall().lost(|writer| writer.seal(1)).entries(1, [4]).seal(2).entries(1, [5]);
    let expected = [
        Note::LeftoverSegment { file: FileNumber(1), segment_id: 2 },
        Note::LeftoverSegment { file: FileNumber(2), segment_id: 3 },
        Note::TornTail { file: FileNumber(0), offset: 1_536, sequence: 4, reason: StopReason::Zero },
    ];
    assert_eq!(writer.recover().unwrap().notes, expected);
    assert_eq!(next_write(&writer), (3, 4, 0));
}

#[test]
fn segments_are_ordered_by_id_and_ids_may_have_gaps() {
    let mut writer = Writer::new();
    writer.continue_in(3, 1).entries(1, [1]).continue_in(0, 7).entries(1, [2]).continue_in(2, 40).entries(1, [3]);
    assert_eq!(writer.recover().unwrap().replay_order(), [3, 0, 2].map(FileNumber));
    assert_eq!(next_write(&writer), (2, 40, 1));
}

#[test]
fn the_last_intact_header_says_which_segments_are_needed() {
    let mut writer = three();
    writer.seal(1).batch(&[Record::mark(1, 3, false)]).release_older().confirm();
    assert_eq!(writer.recover().unwrap().replay_order(), [FileNumber(1)]);
    writer.files[1][BLOCK + 70] ^= 1;
    assert_eq!(writer.recover().unwrap().replay_order(), [0, 1].map(FileNumber));
}

#[test]
fn after_a_start_unused_files_are_taken_first_and_then_the_oldest() {
    let mut writer = Writer::new();
    writer.continue_in(1, 1).confirm().seal(0).confirm().seal(2).release_older().confirm();
    let (mut log, _) = Log::open(config(), writer.disk()).unwrap();
    log.flushed_entries(1, 1, 100, 100);
    assert_eq!(log.disk.recover(&log.config).unwrap().replay_order(), [2, 3, 1, 0].map(FileNumber));
}

#[test]
fn a_seal_may_name_the_last_counted_file_but_not_the_next() {
    assert!(three().seal(3).recover().is_ok());
    assert_eq!(three().seal(4).recover().err(), Some(RecoveryError::Uncounted { file: FileNumber(4), counted: 4 }));
}

#[test]
fn a_file_that_was_not_read_to_its_end_is_refused() {
    let mut recovery = Recovery::new(&config(), 1);
    let mut scan = recovery.begin_segment(FileNumber(0));
    scan.advance(&three().files[0][..16_383]);
    let expected = RecoveryError::FileSize { file: FileNumber(0), expected: 16_384, found: 16_383 };
    assert_eq!(recovery.end_segment(scan), Err(expected));
    assert_eq!(recovery.finish().err(), Some(RecoveryError::MissingFile { file: FileNumber(0), expected: 1 }));
}

fn lost(group: u32, first_index: u64, last_index: Option<u64>) -> LostRange {
    LostRange { group, first_index, last_index }
}

#[test]
fn later_entries_bound_the_loss_of_each_group() {
    let mut writer = three();
    writer.entries(3, [1]).lost(|writer| writer.entries(1, 4..=6).entries(2, 1..=2));
    writer.entries(1, 7..=8).entries(2, [3]).entries(3, [2]);
    assert_eq!(damage(&writer).lost, [lost(1, 4, Some(6)), lost(2, 1, Some(2))]);
}

#[test]
fn entries_of_the_next_segment_bound_the_loss_too() {
    let found = damage(three().lost(|writer| writer.entries(1, 4..=5)).seal(1).entries(1, 6..=8));
    assert_eq!(found.lost, [lost(1, 4, Some(5))]);
}

#[test]
fn without_later_entries_each_group_may_have_lost_what_follows_its_log() {
    let mut writer = three();
    writer.entries(2, 1..=5).entries(3, 1..=2).entries(4, 1..=3);
    writer.batch(&[Record::mark(1, 2, false), Record::mark(2, 2, true), Record::beginning(3, true)]);
    writer.batch(&[Record::entry(4, 2, 1, 0)]).lost(Writer::confirm).confirm();
    assert_eq!(damage(&writer).lost, [lost(1, 4, None), lost(2, 3, None), lost(3, 1, None), lost(4, 2, None)]);
}
