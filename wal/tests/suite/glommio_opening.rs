//! Opening a real directory: what is created, what is cleaned up, what is locked, and what is refused.

use std::cell::{Cell, RefCell};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use ringraft_wal::glommio::{FlushMethod, OpenError, file_system_of, measure_with};
use ringraft_wal::opening::OpenProgress;
use ringraft_wal::{FileNumber, Recovered, RecoveryError, ValidConfig, inspect};

use crate::common::files::{PAGE, dir_of, names, open, paged, run, salt_of, temp_dir};
use crate::common::host::{host, queue};
use crate::reference::bytes::{Record, meta_file};
use crate::reference::writer::Writer;
use crate::reference::{content_of, reader};

const PART: &str = "00000001-0000000000000005.snapshot.part";

fn config() -> ValidConfig {
    paged(|_| {})
}

/// Entries 1 to 3 in the first two of four files.
fn written() -> Writer {
    Writer::with(config()).entries(1, 1..=2).seal(1).entries(1, [3]).clone()
}

/// Opens the directory and closes it again.
fn start_with(
    directory: &Path,
    config: &ValidConfig,
    on_progress: &dyn Fn(OpenProgress<'_>),
) -> Result<Recovered, RecoveryError> {
    run(async {
        let completions = queue(|| {});
        match ringraft_wal::glommio::open(directory, config, FlushMethod::Fdatasync, completions, on_progress).await {
            Ok(opened) => {
                opened.disk.close().await;
                Ok(opened.recovered)
            }
            Err(OpenError::Recovery { error, .. }) => Err(*error),
            Err(error) => panic!("{error}"),
        }
    })
}

fn start(directory: &Path, config: &ValidConfig) -> Result<Recovered, RecoveryError> {
    start_with(directory, config, &|_| {})
}

fn locked_files(directory: &Path) -> Vec<String> {
    let is_locked = |name: &String| File::open(directory.join(name)).unwrap().try_lock().is_err();
    names(directory, "").into_iter().filter(is_locked).collect()
}

/// The zeros of such a segment are written in one large piece, one small piece and a rest.
#[test]
fn a_new_directory_gets_exactly_the_files_of_the_format() {
    let config = paged(|config| config.segment_bytes = 323 * PAGE as u64);
    let parent = temp_dir();
    let directory = parent.path().join("data/shard-0");
    assert_eq!(start(&directory, &config).unwrap().last_sequence(), 0);
    let files = names(&directory, "");
    assert_eq!(files, ["0000.segment", "0001.segment", "wal.lock", "wal.meta"]);
    let expected =
        [vec![0; 323 * PAGE], vec![0; 323 * PAGE], Vec::new(), meta_file(&config, 2, 2, salt_of(&directory))];
    for (name, expected) in files.iter().zip(expected) {
        assert!(fs::read(directory.join(name)).unwrap() == expected, "{name}");
    }
}

#[test]
fn a_start_creates_the_ready_files_within_the_limit_and_never_removes_one() {
    let dir = temp_dir();
    for (ready, limit, files) in [(5, 2, 2), (2, 9, 3), (1, 2, 3)] {
        let config = paged(|config| (config.segments_ready, config.segments_max) = (ready, limit));
        start(dir.path(), &config).unwrap();
        assert_eq!(names(dir.path(), ".segment").len(), files);
        assert!(
            fs::read(dir.path().join("wal.meta")).unwrap() == meta_file(&config, 2, files as u64, salt_of(dir.path()))
        );
    }
}

#[test]
fn a_first_start_that_crashed_after_any_step_is_completed() {
    let steps = [
        ("wal.probe", Vec::new()),
        ("wal.meta.new", vec![0xEE; 100]),
        ("wal.meta", meta_file(&config(), 2, 0, 0)),
        ("0000.segment", vec![0; PAGE]),
        ("0000.segment", vec![0; 16 * PAGE]),
        ("wal.meta", meta_file(&config(), 2, 1, 0)),
        ("0001.segment", Vec::new()),
    ];
    for done in 1..=steps.len() {
        let dir = temp_dir();
        steps[..done].iter().for_each(|(name, bytes)| fs::write(dir.path().join(name), bytes).unwrap());
        start(dir.path(), &config()).unwrap();
        assert_eq!(names(dir.path(), ""), ["0000.segment", "0001.segment", "wal.lock", "wal.meta"], "step {done}");
        assert!(inspect::verify(dir.path()).unwrap().is_sound());
    }
}

/// A start reads 256 KiB at a time.
#[test]
fn batches_across_and_larger_than_the_pieces_of_a_read_are_recovered() {
    let mut writer = Writer::with(paged(|config| config.segment_bytes = 150 * PAGE as u64));
    writer.entries(1, 1..=63).batch(&[Record::entry(1, 1, 64, 70 * PAGE)]).entries(1, 65..=79).seal(3).entries(1, [80]);
    let recovered = start(dir_of(&writer).path(), &writer.config).unwrap();
    assert_eq!(Ok(content_of(&recovered, &writer.disk())), reader::recover(&writer.config, &writer.disk()));
    assert_eq!(recovered.groups[&1].entries.len(), 80);
}

#[test]
fn a_start_removes_part_files_and_changes_nothing_else_even_after_a_torn_write() {
    let mut writer = written();
    writer.batch(&[Record::mark(1, 2, false)]).files[1][PAGE + 70] ^= 1;
    let dir = dir_of(&writer);
    for name in ["notes.part", "1-5.snapshot.part", "wal.lock"] {
        fs::write(dir.path().join(name), name).unwrap();
    }
    let content = || names(dir.path(), "").into_iter().map(|name| fs::read(dir.path().join(name)).unwrap());
    let before: Vec<_> = content().collect();
    fs::write(dir.path().join(PART), [1; PAGE]).unwrap();
    let recovered = start(dir.path(), &config()).unwrap();
    assert_eq!((recovered.notes.len(), recovered.snapshots.len()), (1, 1));
    assert!(content().eq(before));
}

#[test]
fn an_old_wal_meta_does_not_make_a_start_overwrite_a_segment() {
    let writer = written();
    let dir = dir_of(&writer);
    for counted in [0, 1] {
        fs::write(dir.path().join("wal.meta"), meta_file(&config(), 2, counted.into(), 0)).unwrap();
        let file = FileNumber(counted);
        assert_eq!(start(dir.path(), &config()).err(), Some(RecoveryError::Uncounted { file, counted }));
        assert!(fs::read(dir.path().join(file.to_string())).unwrap() == writer.files[counted as usize]);
    }
}

#[test]
fn any_segment_file_shows_that_a_directory_is_not_new() {
    let dir = temp_dir();
    fs::write(dir.path().join("0007.segment"), []).unwrap();
    assert_eq!(start(dir.path(), &config()).err(), Some(RecoveryError::MetaMissing));
    assert_eq!(names(dir.path(), ""), ["0007.segment", "wal.lock"]);
}

#[test]
fn a_refused_start_names_the_file_and_releases_its_locks() {
    type Spoil = fn(&mut Writer);
    let file = FileNumber(3);
    let cases: [(Spoil, RecoveryError); 4] = [
        (|writer| writer.files[3].push(0), RecoveryError::FileSize { file, expected: 65_536, found: 65_537 }),
        (|writer| _ = writer.forged(&[], |header| header.identity ^= 1), RecoveryError::ForeignSegment { file }),
        (
            |writer| _ = writer.forged(&[], |header| header.version = 4),
            RecoveryError::Version { file, offset: 0, version: 4 },
        ),
        (
            |writer| _ = writer.confirm(),
            RecoveryError::DuplicateSegment { file: FileNumber(1), other: file, segment_id: 2 },
        ),
    ];
    for (spoil, expected) in cases {
        let mut writer = written();
        spoil(writer.continue_in(3, 2));
        let dir = dir_of(&writer);
        assert_eq!(start(dir.path(), &config()).err(), Some(expected));
        assert_eq!(locked_files(dir.path()), [""; 0]);
    }
}

#[test]
fn the_directory_and_each_segment_are_locked_from_open_to_close() {
    let dir = temp_dir();
    run(async {
        for state in ["new", "existing"] {
            let opened = open(dir.path(), &config()).await.unwrap();
            assert_eq!(locked_files(dir.path()), ["0000.segment", "0001.segment", "wal.lock"], "{state}");
            assert!(matches!(open(dir.path(), &config()).await, Err(OpenError::Locked { .. })));
            assert!(inspect::verify(dir.path()).unwrap().is_sound(), "a check needs no lock");
            opened.disk.close().await;
            assert_eq!(locked_files(dir.path()), [""; 0], "{state}");
        }
    });
}

#[test]
fn a_start_waits_for_late_writes_to_free_segments_and_to_part_files() {
    let dir = dir_of(&written());
    fs::write(dir.path().join(PART), [1; PAGE]).unwrap();
    let late = ["0003.segment", PART].map(|name| (name, File::open(dir.path().join(name)).unwrap()));
    late.iter().for_each(|(_, handle)| handle.try_lock().unwrap());
    let late = RefCell::new(Vec::from(late));
    let release = |progress: OpenProgress<'_>| {
        if let OpenProgress::Waiting { file, tries: 2 } = progress {
            assert_eq!(late.borrow_mut().remove(0).0, file);
        }
    };
    start_with(dir.path(), &config(), &release).unwrap();
    assert!(late.borrow().is_empty());
}

#[test]
fn a_start_reports_progress_for_each_step_of_each_file() {
    let steps = Cell::new(0);
    start_with(dir_of(&written()).path(), &config(), &|_| steps.set(steps.get() + 1)).unwrap();
    assert_eq!(steps.get(), 4 * 5 + 1, "open, lock, flush and two reads for each file, and the flush of the directory");
}

#[test]
fn an_unreadable_wal_meta_is_not_taken_for_a_new_directory() {
    let dir = temp_dir();
    fs::create_dir(dir.path().join("wal.meta")).unwrap();
    let error = run(open(dir.path(), &config())).err().unwrap();
    assert!(matches!(&error, OpenError::Io { operation: "read", path, .. } if path.ends_with("wal.meta")), "{error}");
}

#[test]
fn replay_names_a_segment_that_changed_or_shrank_since_the_start() {
    let dir = dir_of(&written());
    run(async {
        let opened = open(dir.path(), &config()).await.unwrap();
        for (pages, expected) in [(16, "0001.segment: cannot replay"), (1, "0001.segment: cannot read")] {
            fs::write(dir.path().join("0001.segment"), vec![0; pages * PAGE]).unwrap();
            let error = opened.disk.replay(&opened.recovered, &mut |view| assert!(view.index < 3)).await.unwrap_err();
            assert!(error.to_string().contains(expected), "{error}");
        }
        opened.disk.close().await;
    });
}

#[test]
fn a_measurement_does_not_write_to_the_file_of_a_dead_process() {
    let (dir, rounds) = (temp_dir(), Cell::new(0));
    let stale = File::create(dir.path().join("wal.measure")).unwrap();
    run(async { measure_with(host(), dir.path(), PAGE, 3, &|_| rounds.set(rounds.get() + 1)).await }).unwrap();
    assert_eq!((stale.metadata().unwrap().len(), rounds.get(), names(dir.path(), "").len()), (0, 3, 0));
}

#[test]
fn the_file_system_is_that_of_the_innermost_mount() {
    assert_eq!(file_system_of(Path::new("/proc/self")), "proc");
    assert_eq!(file_system_of(Path::new("/procession")), file_system_of(Path::new("/")));
}

#[test]
fn only_a_lack_of_space_or_quota_counts_as_a_full_disk() {
    let of =
        |errno| OpenError::Io { operation: "write", path: PathBuf::new(), error: io::Error::from_raw_os_error(errno) };
    let is_full = [libc::ENOSPC, libc::EDQUOT, libc::EIO, libc::EROFS].map(|errno| of(errno).is_disk_full());
    assert_eq!(is_full, [true, true, false, false]);
    assert!(OpenError::NoSpace { directory: PathBuf::new(), needed: 1 }.is_disk_full());
    assert!(!OpenError::Locked { directory: PathBuf::new() }.is_disk_full());
}
