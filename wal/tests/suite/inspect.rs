//! Inspecting a directory makes the same decisions as a start, shows every entry and changes nothing.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use proptest::prelude::*;
use ringraft_wal::inspect::{self, DumpOptions, InspectError};
use ringraft_wal::mem::MemDisk;
use ringraft_wal::meta::Meta;
use ringraft_wal::{FileNumber, RecoveryError, SnapshotName, record};

use crate::common::{BLOCK, Log, Model, block, config, payload, three_segments};

/// A directory with the files of a disk in memory.
fn temp_dir(disk: &MemDisk) -> tempfile::TempDir {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let at = |name: String| dir.path().join(name);
    let count = disk.files().len() as u32;
    fs::write(at(String::from("wal.meta")), Meta::new(&config(), count).encode()).unwrap();
    disk.files().iter().for_each(|(file, image)| fs::write(at(file.to_string()), image).unwrap());
    disk.snapshots().iter().for_each(|(name, bytes)| fs::write(at(name.to_string()), bytes).unwrap());
    dir
}

fn content(dir: &Path) -> BTreeMap<String, Vec<u8>> {
    let file = |entry: fs::DirEntry| (entry.file_name().into_string().unwrap(), fs::read(entry.path()).unwrap());
    fs::read_dir(dir).unwrap().map(|entry| file(entry.unwrap())).collect()
}

fn dump(dir: &Path, options: &DumpOptions) -> String {
    let mut out = Vec::new();
    inspect::dump(dir, options, &mut out).unwrap();
    String::from_utf8(out).unwrap()
}

/// Three segments of one group, a second group with all other types of record.
fn written() -> Log {
    let (mut log, _) = three_segments();
    log.hard_state(2, 4, Some(9));
    log.entry(2, 4, 1, 20);
    log.membership(2, 4, 2);
    log.mark(2, 1, false);
    log.flush();
    log.mark(1, 60, false);
    log.flushed_entry(1, 1, 81, 100);
    log
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 60, ..ProptestConfig::default() })]

    #[test]
    fn a_directory_is_sound_if_and_only_if_a_node_would_start_from_it(
        damages in prop::collection::vec((0..5_u32, 0..32_u64, 0..BLOCK, any::<u8>()), 0..4),
        lost in prop::option::weighted(0.2, prop::sample::select(vec![(1_u32, 60_u64), (2, 1)])),
    ) {
        let log = written();
        let mut disk = log.crashed();
        damages.iter().for_each(|(file, block_number, at, byte)| block(&mut disk, *file, *block_number)[*at] ^= byte);
        if let Some((group, index)) = lost {
            disk.snapshots_mut().remove(&SnapshotName { group, index });
        }
        let dir = temp_dir(&disk);
        let before = content(dir.path());
        let report = inspect::verify(dir.path()).unwrap();
        let opened = inspect::Log::open(dir.path());
        match disk.recover(&log.config) {
            Ok(recovered) => {
                prop_assert!(report.is_sound());
                prop_assert_eq!(report.last_sequence, recovered.last_sequence());
                prop_assert_eq!(&report.notes, &recovered.notes);
                prop_assert_eq!(Model::of(opened.unwrap().recovered()), Model::of(&recovered));
            }
            Err(error) => {
                prop_assert_eq!(report.error.as_ref(), Some(&error));
                prop_assert!(report.groups.is_empty());
                let Err(InspectError::Recovery(found)) = opened else { panic!("{error}") };
                prop_assert_eq!(found, error);
            }
        }
        dump(dir.path(), &DumpOptions { records: true, ..DumpOptions::default() });
        prop_assert!(content(dir.path()) == before, "a directory that is looked at is not changed");
    }
}

#[test]
fn a_report_shows_what_each_group_holds() {
    let log = written();
    let report = inspect::verify(temp_dir(&log.crashed()).path()).unwrap();
    assert_eq!((report.files, report.segment_bytes, report.block_bytes), (5, 32 * BLOCK as u64, BLOCK as u64));
    let [first, second] = &report.groups[..] else { panic!("{:?}", report.groups) };
    assert_eq!((first.entries, first.last_term, first.bytes), (Some((1, 81)), 1, 81 * 132));
    assert_eq!(first.marks, log.wal.snapshot_marks(1));
    assert_eq!((second.entries, second.hard_state), (Some((1, 2)), log.wal.hard_state(2)));
    assert_eq!(second.memberships, [2]);
    let batches: u64 = report.segments.iter().map(|segment| segment.batches).sum();
    assert_eq!(batches, report.last_sequence);
}

#[test]
fn a_log_that_is_read_as_a_whole_gives_every_entry_in_order() {
    let log = written();
    let dir = temp_dir(&log.crashed());
    let opened = inspect::Log::open(dir.path()).unwrap();
    let mut next = BTreeMap::from([(1, 1), (2, 1)]);
    opened
        .replay(|view| {
            let next = next.get_mut(&view.group).unwrap();
            assert_eq!(view.index, *next);
            *next += 1;
            if view.flags & record::FLAG_MEMBERSHIP == 0 {
                assert_eq!(view.payload, payload(view.group, view.term, view.index, view.payload.len()));
            }
        })
        .unwrap();
    assert_eq!(next, BTreeMap::from([(1, 82), (2, 3)]));
    assert_eq!(opened.identity(), crate::common::identity());
}

#[test]
fn a_dump_shows_every_batch_and_the_records_that_are_asked_for() {
    let log = written();
    let dir = temp_dir(&log.crashed());
    let lines = |options: DumpOptions, word: &str| {
        dump(dir.path(), &options).lines().filter(|line| line.contains(word)).count()
    };
    let all = || DumpOptions { records: true, ..DumpOptions::default() };
    assert_eq!(lines(DumpOptions::default(), "  batch "), log.wal.durable_sequence() as usize);
    assert_eq!(lines(DumpOptions::default(), "    entry group"), 0);
    assert_eq!(lines(all(), "    entry group 1 term 1 index"), 81);
    assert_eq!(lines(DumpOptions { group: Some(2), ..all() }, "    entry group"), 1);
    assert_eq!(lines(DumpOptions { group: Some(2), ..all() }, "    configuration group 2 term 4 index 2"), 1);
    assert_eq!(
        lines(DumpOptions { group: Some(2), ..all() }, "    hard state group 2 term 4 vote 9"),
        2,
        "and its copy"
    );
    assert_eq!(lines(all(), "    snapshot mark group"), 2);
    assert_eq!(lines(all(), "    seal: 0001.segment continues as segment 2"), 1);
    assert_eq!(lines(DumpOptions { file: Some(1), ..all() }, ".segment: segment 2"), 1);
    assert_eq!(lines(DumpOptions { file: Some(1), ..all() }, ".segment: segment 1"), 0);
}

fn error(dir: &Path) -> RecoveryError {
    let opened = inspect::Log::open(dir).unwrap_err();
    let error = match inspect::verify(dir) {
        Ok(report) => report.error.expect("an error"),
        Err(InspectError::Recovery(error)) => error,
        Err(error) => panic!("{error}"),
    };
    assert_eq!(opened.to_string(), error.to_string());
    error
}

#[test]
fn row_16_a_missing_file_is_named() {
    let dir = temp_dir(&written().crashed());
    fs::remove_file(dir.path().join("0001.segment")).unwrap();
    assert_eq!(error(dir.path()), RecoveryError::MissingFile { file: FileNumber(1), expected: 5 });
}

#[test]
fn row_17_a_file_that_is_cut_or_grew_is_named() {
    let dir = temp_dir(&written().crashed());
    let (path, expected) = (dir.path().join("0002.segment"), 32 * BLOCK as u64);
    for found in [0, expected - 1, expected + 1] {
        fs::File::options().write(true).open(&path).unwrap().set_len(found).unwrap();
        assert_eq!(error(dir.path()), RecoveryError::FileSize { file: FileNumber(2), expected, found });
    }
}

#[test]
fn row_29_segments_without_a_readable_wal_meta() {
    let dir = temp_dir(&written().crashed());
    let path = dir.path().join("wal.meta");
    let mut bytes = fs::read(&path).unwrap();
    bytes[30] ^= 1;
    fs::write(&path, &bytes).unwrap();
    assert!(inspect::verify(dir.path()).unwrap().is_sound(), "the second copy serves");
    bytes[4_096 + 30] ^= 1;
    fs::write(&path, &bytes).unwrap();
    assert_eq!(error(dir.path()), RecoveryError::Meta);
    // Even with only the last segment file left, the directory counts as a log that lacks its `wal.meta`.
    fs::remove_file(&path).unwrap();
    (0..4).for_each(|number| fs::remove_file(dir.path().join(format!("000{number}.segment"))).unwrap());
    assert_eq!(error(dir.path()), RecoveryError::MetaMissing);
    fs::remove_file(dir.path().join("0004.segment")).unwrap();
    assert!(matches!(inspect::verify(dir.path()), Err(InspectError::Io { .. })), "no log at all");
}

#[test]
fn row_30_an_old_wal_meta_does_not_hide_a_file_that_was_written_to() {
    let log = written();
    let dir = temp_dir(&log.crashed());
    let old = Meta::new(&config(), 2).encode();
    fs::write(dir.path().join("wal.meta"), old).unwrap();
    assert_eq!(error(dir.path()), RecoveryError::Uncounted { file: FileNumber(2), counted: 2 });
    // Also when the seal that names the file is gone.
    fs::write(dir.path().join("0001.segment"), &log.disk.files()[&FileNumber(1)][..31 * BLOCK]).unwrap();
    fs::File::options().write(true).open(dir.path().join("0001.segment")).unwrap().set_len(32 * BLOCK as u64).unwrap();
    assert_eq!(error(dir.path()), RecoveryError::Uncounted { file: FileNumber(2), counted: 2 });
    fs::write(dir.path().join("0001.segment"), &log.disk.files()[&FileNumber(1)]).unwrap();
    // An uncounted file without batches is harmless: a crash interrupted its creation.
    fs::write(dir.path().join("wal.meta"), Meta::new(&config(), 4).encode()).unwrap();
    assert!(inspect::verify(dir.path()).unwrap().is_sound());
}
