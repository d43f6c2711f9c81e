//! The crate against the reference implementation: both write the same bytes, and both decide the same after damage.

use ringraft_wal::mem::MemDisk;
use ringraft_wal::meta::Meta;
use ringraft_wal::{Beginning, FileNumber, Recovery, SnapshotFile, ValidConfig, WalConfig};

use crate::common::random::Random;
use crate::common::{BLOCK, Log, block, config, identity, read, small};
use crate::reference::bytes::{CARRIED, Record, meta_file};
use crate::reference::reader::Refusal;
use crate::reference::writer::Writer;
use crate::reference::{content_of, recover_with_both};

/// One flush at a time, so that each header calls the batch before it durable, as those of the reference writer do.
fn serial() -> ValidConfig {
    WalConfig { flushes_in_flight_max: 1, ..small() }.validate(identity()).unwrap()
}

#[track_caller]
fn assert_same_files(log: &Log, writer: &Writer) {
    for ((file, found), expected) in log.disk.files().iter().zip(&writer.files) {
        let difference = || found.iter().zip(expected).position(|(found, expected)| found != expected);
        assert!(found == expected, "{file} differs at byte {:?}", difference());
    }
}

#[test]
fn both_write_the_same_bytes_with_every_block_size() {
    for block_bytes in (9..=16).map(|power| 1_usize << power) {
        let mut log = Log::with(WalConfig {
            block_bytes,
            segment_bytes: 16 * block_bytes as u64,
            batch_bytes_max: 4 * block_bytes,
            backlog_bytes_max: 1 << 20,
            ..small()
        });
        log.hard_state(7, 3, Some(2));
        log.membership(7, 3, 1);
        log.flushed_entry(7, 3, 2, 601);
        log.mark(7, 2, false);
        log.flush();
        let mut writer = Writer::with(log.config.clone());
        writer.batch(&[Record::hard_state(7, 3, Some(2)), Record::configuration(7, 3, 1), Record::entry(7, 3, 2, 601)]);
        writer.batch(&[Record::mark(7, 2, false)]);
        assert_same_files(&log, &writer);
        assert_eq!(Meta::new(&log.config, 3).encode(), meta_file(&log.config, 2, 3, 0));
    }
}

/// This includes a hard state across a block boundary, and a gap that is too small for a filler.
#[test]
fn both_place_the_copy_of_a_hard_state_alike_wherever_the_original_ends() {
    for before in (0..=BLOCK).step_by(8) {
        for after in [None, Some(0), Some(BLOCK)] {
            let mut log = Log::new(serial());
            let mut records = vec![Record::entry(1, 1, 1, before), Record::hard_state(1, 1, None)];
            log.entry(1, 1, 1, before);
            log.hard_state(1, 1, None);
            if let Some(bytes) = after {
                log.entry(1, 1, 2, bytes);
                records.push(Record::entry(1, 1, 2, bytes));
            }
            log.flush();
            assert_same_files(&log, Writer::new().batch(&records));
        }
    }
}

#[test]
fn a_new_segment_carries_the_groups_forward_in_the_order_of_their_numbers() {
    let (mut log, mut writer) = (Log::new(serial()), Writer::new());
    let beginning = Beginning { held: true, term: 2, index: 9, is_first: false };
    for group in [900, 5, 70, 6] {
        log.try_begin(group, beginning).unwrap();
        log.mark(group, 4, true);
        log.hard_state(group, 2, None);
        log.flush();
        writer.batch(&[
            Record::beginning(group, true),
            Record::mark(group, 4, true),
            Record::hard_state(group, 2, None),
        ]);
    }
    log.flushed_entries(1, 1, 24, 100);
    let sorted = [5, 6, 70, 900];
    let carried = sorted.map(|group| [Record::mark(group, 4, true), Record::beginning(group, true)]).concat();
    let mut first: Vec<Record> = carried.iter().map(|record| record.with_flags(CARRIED)).collect();
    first.extend(sorted.map(|group| Record::hard_state(group, 2, None)));
    first.push(Record::entry(1, 1, 24, 100));
    assert_same_files(&log, writer.entries(1, 1..=23).seal(1).batch(&first));
}

#[test]
fn a_seal_follows_the_last_batch_directly_when_the_next_record_does_not_fit() {
    let mut log = Log::new(serial());
    log.flushed_entries(1, 1, 27, 100);
    log.flushed_entry(1, 1, 28, 4 * BLOCK);
    assert_same_files(&log, Writer::new().entries(1, 1..=27).seal(1).batch(&[Record::entry(1, 1, 28, 4 * BLOCK)]));
}

#[test]
fn a_restart_after_any_batch_leaves_no_trace_in_the_files() {
    let mut log = Log::new(serial());
    for index in 1..=40 {
        log.flushed_entry(1, 1, index, 100);
        log = log.restarted();
    }
    assert_same_files(&log, Writer::new().entries(1, 1..=31).seal(1).entries(1, 32..=40));
}

/// The index keeps only the low 32 bits of both numbers.
#[test]
fn sequences_and_segment_ids_pass_the_limits_of_32_bits() {
    for limit in [1 << 31, 1 << 32, 5 << 32] {
        let mut writer = Writer::new();
        writer.sequence = limit - 20;
        writer.continue_in(0, limit - 1).release_older().entries(1, 1..=5);
        let (mut log, _) = Log::open(serial(), writer.disk()).unwrap();
        log.flushed_entries(1, 6, 70, 100);
        assert_same_files(&log, writer.entries(1, 6..=31).seal(1).entries(1, 32..=62).seal(2).entries(1, 63..=70));
        let expected: Vec<u8> = (1..=70).flat_map(|index| Record::entry(1, 1, index, 100).encode()).collect();
        for mut log in [log.restarted(), log] {
            assert!(crate::common::read_all(&mut log, 1) == expected);
            assert_eq!(log.reclaim(1, 63), 2);
        }
    }
}

/// A log with all kinds of records. File 2 is dead, and file 0 has stale batches behind the end of the log.
fn varied_log() -> Writer {
    let mut writer = Writer::new();
    writer.entries(1, 1..=9).seal(2).entries(1, 10..=11).seal(1).release_older();
    writer.batch(&[Record::mark(1, 11, false), Record::hard_state(1, 2, Some(3)), Record::entry(1, 2, 12, 50)]);
    writer.batch(&[Record::beginning(2, true), Record::configuration(2, 1, 1), Record::entry(2, 1, 2, 600)]);
    writer.batch(&[Record::entry(1, 3, 12, 10)]).seal(0);
    let carried = [Record::mark(1, 11, false), Record::beginning(2, true)].map(|record| record.with_flags(CARRIED));
    writer.batch(&[&carried[..], &[Record::hard_state(1, 2, Some(3))]].concat());
    writer.batch(&[Record::mark(2, 30, true)]).entries(2, [31]).confirm().confirm();
    writer
}

/// The file and block of everything that was ever written.
fn written_blocks(writer: &Writer) -> Vec<(u32, u64)> {
    let mut disk = writer.disk();
    let all = (0..4).flat_map(|file| (0..32).map(move |number| (file, number)));
    all.filter(|(file, number)| *block(&mut disk, *file, *number) != [0; BLOCK]).collect()
}

/// Asserts that each disk is refused or has lost nothing, and that both cases occur.
fn assert_no_silent_loss(writer: &Writer, disks: impl Iterator<Item = MemDisk>) {
    let intact = recover_with_both(&writer.config, &writer.disk()).unwrap();
    let (mut harmless, mut refused) = (0, 0);
    for disk in disks {
        match recover_with_both(&writer.config, &disk) {
            Ok(content) => {
                assert_eq!(content.groups, intact.groups);
                harmless += 1;
            }
            Err(refusal) => {
                assert!(matches!(refusal, Refusal::Corruption | Refusal::DuplicateSegment), "{refusal:?}");
                refused += 1;
            }
        }
    }
    assert!(harmless > 0 && refused > 0, "{harmless} harmless, {refused} refused");
}

#[test]
fn a_flipped_bit_in_any_block_of_an_idle_log_loses_nothing_silently() {
    let writer = varied_log();
    let bytes = written_blocks(&writer).into_iter().flat_map(|at| (0..BLOCK).step_by(41).map(move |byte| (at, byte)));
    let disks = bytes.map(|((file, number), byte)| {
        let mut disk = writer.disk();
        block(&mut disk, file, number)[byte] ^= 1 << (byte % 8);
        disk
    });
    assert_no_silent_loss(&writer, disks);
}

#[test]
fn any_two_erased_blocks_of_an_idle_log_lose_nothing_silently() {
    let writer = varied_log();
    let blocks = written_blocks(&writer);
    let pairs = blocks.iter().enumerate().flat_map(|(at, one)| blocks[at..].iter().map(move |other| [one, other]));
    let disks = pairs.map(|pair| {
        let mut disk = writer.disk();
        pair.iter().for_each(|(file, number)| block(&mut disk, *file, *number).fill(0));
        disk
    });
    assert_no_silent_loss(&writer, disks);
}

#[test]
fn any_block_written_over_any_other_of_an_idle_log_loses_nothing_silently() {
    let writer = varied_log();
    let blocks = written_blocks(&writer);
    let pairs = blocks.iter().flat_map(|source| blocks.iter().map(move |target| (source, target)));
    let disks = pairs.map(|(source, target)| {
        let mut disk = writer.disk();
        let bytes = block(&mut disk, source.0, source.1).to_vec();
        block(&mut disk, target.0, target.1).copy_from_slice(&bytes);
        disk
    });
    assert_no_silent_loss(&writer, disks);
}

#[test]
fn a_log_of_the_reference_writer_is_continued() {
    let writer = varied_log();
    let mut expected = recover_with_both(&writer.config, &writer.disk()).unwrap();
    let (mut log, _) = Log::open(serial(), writer.disk()).unwrap();
    for index in 32..100 {
        log.flushed_entry(2, 4, index, 100);
        expected.groups.get_mut(&2).unwrap().apply(&Record::entry(2, 4, index, 100));
    }
    assert_eq!(recover_with_both(&log.config, &log.disk).unwrap().groups, expected.groups);
}

#[test]
fn settings_that_may_change_with_a_restart_do_not_change_what_is_recovered() {
    let writer = varied_log();
    let tightest = WalConfig {
        segments_max: 2,
        batch_bytes_max: 2 * BLOCK,
        record_bytes_max: 33,
        flushes_in_flight_max: 1,
        cache_bytes_max: 0,
        ..small()
    };
    let (mut log, recovered) = Log::open(tightest.validate(identity()).unwrap(), writer.disk()).unwrap();
    assert_eq!(Ok(content_of(&recovered, &log.disk)), recover_with_both(&writer.config, &log.disk));
    assert_eq!(read(&mut log, 2, 31, 0), Record::entry(2, 1, 31, 100).encode());
}

#[test]
fn files_may_be_scanned_in_any_order_and_a_scan_holds_less_than_one_batch() {
    let disk = varied_log().disk();
    let expected = recover_with_both(&config(), &disk).unwrap();
    let mut random = Random(1);
    for piece_bytes in [7, 63, 64, BLOCK - 1, BLOCK, BLOCK + 1, 5 * BLOCK] {
        let mut recovery = Recovery::new(&config(), 4);
        let mut files: Vec<FileNumber> = disk.files().keys().copied().collect();
        while !files.is_empty() {
            let file = files.swap_remove(random.index(files.len()));
            let (mut scan, mut end) = (recovery.begin_segment(file), 0);
            for piece in disk.files()[&file].chunks(piece_bytes) {
                end += piece.len();
                scan.advance(&disk.files()[&file][scan.from() as usize..end]);
                assert!(end - (scan.from() as usize) < 2 * BLOCK, "the longest batch has two blocks");
            }
            recovery.end_segment(scan).unwrap();
        }
        for name in disk.snapshots().keys().rev() {
            recovery.snapshot(SnapshotFile { name: *name, bytes: BLOCK as u64 });
        }
        let recovered = recovery.finish().unwrap();
        assert!(recovered.snapshots.is_sorted());
        assert_eq!(content_of(&recovered, &disk), expected, "pieces of {piece_bytes} bytes");
    }
}
