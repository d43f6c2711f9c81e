//! What an operator sees of a directory: the lines of a dump, the report of a check, and what a rescue can still read.

use std::fs;

use ringraft_wal::inspect::{self, DumpOptions, InspectError, SegmentReport};
use ringraft_wal::meta::Meta;
use ringraft_wal::{Beginning, FileNumber, RecoveryError, SnapshotFile, SnapshotName};

use crate::common::files::dir_of;
use crate::common::{BLOCK, config};
use crate::reference::bytes::{CARRIED, Record};
use crate::reference::writer::Writer;

/// The lines of a dump with records, with single spaces.
fn dump(writer: &Writer, file: Option<u32>, group: Option<u32>) -> Vec<String> {
    let mut out = Vec::new();
    inspect::dump(dir_of(writer).path(), &DumpOptions { file, records: true, group }, &mut out).unwrap();
    let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    String::from_utf8(out).unwrap().lines().map(words).collect()
}

#[test]
fn a_dump_has_a_line_for_each_file_batch_and_record() {
    let mut writer = Writer::new();
    writer.batch(&[Record::entry(1, 2, 1, 5), Record::configuration(1, 2, 2), Record::hard_state(1, 2, None)]);
    writer.stall().seal(1).release_older().batch(&[Record::mark(1, 2, false)]).files.truncate(3);
    let expected = [
        "cluster 7369787465656e206279746573206964, node 7, shard 3; 3 segment files of 16384 bytes, blocks of 512 bytes",
        "0000.segment: segment 1",
        "0 batch 1 durable 0 records 5 bytes 560 oldest segment 1",
        "64 entry group 1 term 2 index 1 requests 1 payload 5",
        "104 configuration group 1 term 2 index 2 payload 12",
        "152 hard state group 1 term 2 vote none",
        "200 filler of 312 bytes",
        "512 hard state group 1 term 2 vote none (copy)",
        "1024 batch 2 durable 1 records 1 bytes 112 oldest segment 1",
        "1088 seal: 0001.segment continues as segment 2",
        "1536 end: the segment is sealed; 0001.segment continues it",
        "0001.segment: segment 2",
        "0 batch 3 durable 1 records 1 bytes 120 oldest segment 2",
        "64 snapshot mark group 1 term 1 index 2: 512 bytes, state 0000000100000002",
        "512 end: the block is all zeros",
        "0002.segment: no segment",
        "0 end: the block is all zeros",
    ];
    assert_eq!(dump(&writer, None, None), expected);
}

#[test]
fn a_dump_distinguishes_the_records_that_void_a_log() {
    let loss = Record::of_beginning(3, &Beginning { held: true, term: 4, index: 5, is_first: true });
    let records = [
        Record::beginning(1, true),
        Record::beginning(2, false).with_flags(CARRIED),
        loss.with_flags(CARRIED),
        Record::mark(0, 7, true).with_flags(CARRIED),
    ];
    let expected = [
        "64 the log of group 1 begins anew, the one before up to term 2 index 9",
        "104 the log of group 2 is discarded, the one before up to term 2 index 9 (carried)",
        "144 the log of group 3 lost its end, up to term 4 index 5",
        "184 snapshot mark group 0 term 1 index 7: 512 bytes, state 0000000000000007, replaces the log (carried)",
    ];
    assert_eq!(dump(Writer::new().batch(&records), Some(0), None)[3..7], expected);
}

#[test]
fn a_dump_of_group_0_shows_no_seals_or_fillers() {
    let lines = dump(Writer::new().entries(0, [1]).entries(1, [1]).confirm().seal(1), Some(0), Some(0));
    let kinds: Vec<_> = lines[2..].iter().map(|line| line.split(' ').nth(1).unwrap()).collect();
    assert_eq!(kinds, ["batch", "entry", "batch", "batch", "batch", "end:"]);
}

#[test]
fn a_dump_of_a_corrupt_log_shows_the_damage_and_the_claims_behind_it() {
    let mut writer = Writer::new();
    writer.entries(1, 1..=5).files[0][BLOCK + 20] ^= 1;
    let expected = [
        "512 end: the checksum of the batch header does not match",
        "behind it: headers of segment 1 from batch 3 on, calling 4 durable",
    ];
    assert_eq!(dump(&writer, Some(0), None)[4..], expected);
}

#[test]
fn a_dump_names_a_damaged_hard_state_and_continues_with_the_next_batch() {
    for (byte, expected) in [(5, "64 a record that is cut short"), (7, "64 record length 268435504 is out of bounds")] {
        let mut writer = Writer::new();
        writer.batch(&[Record::hard_state(1, 1, None)]).confirm().files[0][64 + byte] = 16;
        let lines = dump(&writer, Some(0), None);
        assert_eq!(lines[3], expected);
        assert!(lines[4].starts_with("1024 batch 2 "), "{lines:?}");
    }
}

#[test]
fn a_dump_fails_wherever_its_output_fails() {
    let dir = dir_of(Writer::new().entries(1, [1]).batch(&[Record::hard_state(1, 1, None)]).seal(1));
    let (options, mut text) = (DumpOptions { records: true, ..DumpOptions::default() }, Vec::new());
    inspect::dump(dir.path(), &options, &mut text).unwrap();
    for space in (0..text.len()).rev().step_by(30) {
        let result = inspect::dump(dir.path(), &options, &mut &mut text[..space]);
        assert!(matches!(result, Err(InspectError::Io { what, .. }) if what == "the output"), "after {space} bytes");
    }
}

#[test]
fn a_check_reports_the_first_bad_file_and_still_describes_the_others() {
    let mut writer = Writer::new();
    writer.entries(1, 1..=2).seal(1).entries(1, 3..=5).files[2].clear();
    let dir = dir_of(&writer);
    fs::remove_file(dir.path().join("0000.segment")).unwrap();
    let report = inspect::verify(dir.path()).unwrap();
    assert_eq!(report.error, Some(RecoveryError::MissingFile { file: FileNumber(0), expected: 4 }));
    let stop = String::from("the block is all zeros");
    let used = SegmentReport {
        file: 1,
        segment_id: Some(2),
        first_sequence: 4,
        last_sequence: 6,
        batches: 3,
        bytes: 1_536,
        stop,
    };
    assert_eq!((&report.segments[0], report.segments[1].file, report.groups.len()), (&used, 3, 0));
}

#[test]
fn a_check_explains_everything_that_recovery_tolerates() {
    let mut writer = Writer::new();
    writer.batch(&[Record::hard_state(1, 1, None), Record::entry(1, 1, 1, 0), Record::mark(1, 1, false)]);
    writer.stall().lost(|writer| writer.seal(1)).confirm().snapshots.clear();
    writer.files[0][BLOCK] ^= 1;
    let report = inspect::verify(dir_of(&writer).path()).unwrap();
    let expected = [
        "0000.segment at 64: batch 1 holds a damaged copy of a hard state",
        "0001.segment: segment 2 follows a torn tail and is not part of the log",
        "0000.segment at 1024: the log ends before batch 2: the block is all zeros",
        "00000001-0000000000000001.snapshot is missing or has another size; the log can do without it",
    ];
    assert!(report.is_sound());
    assert_eq!(report.notes.iter().map(ToString::to_string).collect::<Vec<_>>(), expected);
}

#[test]
fn the_error_for_corruption_names_the_position_the_loss_and_the_remedy() {
    let mut writer = Writer::new();
    writer.entries(4, 1..=2).lost(|writer| writer.entries(4, 3..=5)).confirm();
    let open_ended = writer.recover().unwrap_err().to_string();
    assert!(open_ended.contains("0000.segment at byte 1024: batch 3 was durable (all up to 5 were)"), "{open_ended}");
    assert!(open_ended.contains("group 4 may have lost entries from 3 on"), "{open_ended}");
    let bounded = writer.entries(4, [6]).recover().unwrap_err().to_string();
    assert!(bounded.contains("group 4 lost entries 3 to 5") && bounded.contains("Check the disk"), "{bounded}");
}

#[test]
fn a_check_lists_finished_snapshots_in_order_and_ignores_other_files() {
    let dir = dir_of(&Writer::new());
    let files = [(1, 9), (1, 16), (2, 1), (16, 3)]
        .map(|(group, index)| SnapshotFile { name: SnapshotName { group, index }, bytes: index });
    for file in files {
        for suffix in ["", ".part", ".bak"] {
            fs::write(dir.path().join(format!("{}{suffix}", file.name)), vec![0; file.bytes as usize]).unwrap();
        }
    }
    assert_eq!(inspect::verify(dir.path()).unwrap().snapshots, files);
}

#[test]
fn impossible_sizes_in_an_intact_wal_meta_are_refused_before_a_file_is_read() {
    let dir = dir_of(&Writer::new());
    for (block_bytes, segment_bytes) in [(0, 16_384), (500, 16_000), (u32::MAX, 16_384), (512, 0), (512, u64::MAX)] {
        let meta = Meta { block_bytes, segment_bytes, ..Meta::new(&config(), 4) };
        fs::write(dir.path().join("wal.meta"), meta.encode()).unwrap();
        assert!(matches!(inspect::verify(dir.path()), Err(InspectError::Recovery(RecoveryError::Meta))), "{meta:?}");
    }
}

#[test]
fn a_rescue_reads_the_other_groups_when_one_has_lost_its_snapshot() {
    let mut writer = Writer::new();
    writer.batch(&[Record::mark(1, 5, true)]).entries(1, [6]).entries(2, 1..=2).snapshots.clear();
    let dir = dir_of(&writer);
    let log = inspect::Log::open(dir.path()).unwrap();
    let refusal = writer.recover().unwrap_err();
    assert_eq!([1, 2].map(|group| log.recovered().check_snapshots(group)), [Err(refusal), Ok(())]);
    let mut entries = Vec::new();
    log.replay(|view| entries.push((view.group, view.index))).unwrap();
    assert_eq!(entries, [(1, 6), (2, 1), (2, 2)]);
}

#[test]
fn a_rescue_names_a_file_that_changed_after_it_was_opened() {
    let dir = dir_of(Writer::new().entries(1, [1]).seal(2).entries(1, [2]));
    let log = inspect::Log::open(dir.path()).unwrap();
    fs::write(dir.path().join("0002.segment"), [0; 32 * BLOCK]).unwrap();
    assert!(matches!(log.replay(|_| {}), Err(InspectError::Io { what, .. }) if what.ends_with("0002.segment")));
}
