//! Single operations of the production disk on real files, and a whole log against the disk in memory.

use std::cell::Cell;
use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::rc::Rc;

use ringraft_wal::glommio::{FlushMethod, GlommioDisk};
use ringraft_wal::{
    Buffer, Disk, DiskError, DiskOperation, Done, FileName, FileNumber, SnapshotName, Ticket, Wal, inspect,
};

use crate::common::files::{PAGE, names, next_completion, open, paged, run, salt_of, temp_dir};
use crate::common::host::queue;
use crate::common::{Log, mark};
use crate::reference::bytes::Record;

const TICKET: Ticket = Ticket(7);

/// From this size on, a removed snapshot is kept as the spare part file.
const LARGE: u64 = 8 << 20;

type OperationResult = Result<Done, DiskError>;

/// Runs a test on the disk of a new directory with two segments.
fn with_disk(test: impl AsyncFnOnce(&mut GlommioDisk, &Path)) {
    let dir = temp_dir();
    run(async {
        let mut disk = open(dir.path(), &paged(|_| {})).await.unwrap().disk;
        test(&mut disk, dir.path()).await;
        disk.close().await;
    });
}

async fn perform(disk: &mut GlommioDisk, operation: DiskOperation) -> OperationResult {
    disk.submit(operation);
    next_completion(disk).await.result
}

fn page(disk: &mut GlommioDisk, byte: u8) -> Rc<Buffer> {
    let mut buffer = disk.allocate(PAGE);
    buffer.bytes_mut().fill(byte);
    Rc::new(buffer)
}

async fn create_third_segment(disk: &mut GlommioDisk) -> OperationResult {
    perform(disk, DiskOperation::CreateSegment { ticket: TICKET, file: FileNumber(2), bytes: 65_536, room: 0 }).await
}

fn name(index: u64) -> SnapshotName {
    SnapshotName { group: 1, index }
}

/// Writes page `number` of a snapshot, filled with its index.
async fn write_page(disk: &mut GlommioDisk, index: u64, number: u64) {
    let (snapshot, offset, buffer) = (name(index), number * PAGE as u64, page(disk, index as u8));
    perform(disk, DiskOperation::WriteSnapshot { ticket: TICKET, snapshot, offset, buffer, length: PAGE })
        .await
        .unwrap();
}

async fn finish(disk: &mut GlommioDisk, index: u64, pages: u64) -> OperationResult {
    perform(disk, DiskOperation::FinishSnapshot { ticket: TICKET, snapshot: name(index), bytes: pages * PAGE as u64 })
        .await
}

async fn remove(disk: &mut GlommioDisk, index: u64) -> OperationResult {
    perform(disk, DiskOperation::RemoveSnapshot { ticket: TICKET, snapshot: name(index), part: false }).await
}

/// Puts a finished snapshot of zeros into the directory.
fn put_snapshot(directory: &Path, index: u64, bytes: u64) {
    File::create(directory.join(name(index).to_string())).unwrap().set_len(bytes).unwrap();
}

#[track_caller]
fn assert_snapshot(directory: &Path, index: u64, pages: usize) {
    let found = fs::read(directory.join(name(index).to_string())).unwrap();
    assert!(found == vec![index as u8; pages * PAGE], "snapshot {index} has other bytes than were written");
}

/// Appends a vote and an entry, and reclaims all earlier entries.
fn append_round(wal: &mut Wal, disk: &mut dyn Disk, index: u64) {
    wal.append_hard_state(1, index, Some(2), disk).unwrap();
    wal.append_record(&Record::entry(1, index, index, index as usize * 777).encode(), disk).unwrap();
    wal.append_snapshot_mark(1, mark(1, index, false), disk).unwrap();
    wal.reclaim(1, index).unwrap();
}

#[test]
fn real_files_get_the_same_bytes_as_the_disk_in_memory_also_when_they_are_reused() {
    let config = paged(|config| (config.segments_ready, config.segments_max) = (2, 3));
    let (dir, mut durables) = (temp_dir(), Vec::new());
    run(async { open(dir.path(), &config).await.unwrap().disk.close().await });
    let mut expected = Log::new(config.with_salt(Some(salt_of(dir.path()))));
    run(async {
        let opened = open(dir.path(), &config).await.unwrap();
        let mut disk = opened.disk;
        let mut wal = Wal::new(config.clone(), opened.recovered, &mut disk);
        for index in 1..=20 {
            append_round(&mut expected.wal, &mut expected.disk, index);
            expected.flush();
            append_round(&mut wal, &mut disk, index);
            while wal.submit(&mut disk).unwrap() > 0 {
                while wal.in_flight() > 0 {
                    wal.complete(next_completion(&disk).await, &mut durables, &mut disk).unwrap();
                }
            }
        }
        disk.close().await;
    });
    assert!(expected.wal.stats().bytes_written > 4 * config.segment_bytes, "the test must reuse files");
    assert_eq!(durables, expected.durables);
    for (file, image) in expected.disk.files() {
        assert!(fs::read(dir.path().join(file.to_string())).unwrap() == *image, "{file}");
    }
}

/// The flags of each descriptor that this process has for a file.
fn open_flags(path: &Path) -> Vec<i32> {
    let path = path.canonicalize().unwrap();
    let descriptors = fs::read_dir("/proc/self/fd").unwrap().flatten();
    let own = descriptors.filter(|entry| fs::read_link(entry.path()).is_ok_and(|target| target == path));
    let flags = |entry: fs::DirEntry| {
        let info = fs::read_to_string(Path::new("/proc/self/fdinfo").join(entry.file_name())).unwrap();
        i32::from_str_radix(info.lines().find_map(|line| line.strip_prefix("flags:")).unwrap().trim(), 8).unwrap()
    };
    own.map(flags).collect()
}

/// Without `O_DSYNC` the method `DsyncWrite` would flush nothing, and only a power loss would show it.
#[test]
fn segments_are_opened_for_direct_io_and_with_dsync_if_that_is_the_flush_method() {
    let dir = temp_dir();
    let dsync = (FlushMethod::DsyncWrite, libc::O_DIRECT | libc::O_DSYNC);
    for (method, expected) in [dsync, (FlushMethod::Fdatasync, libc::O_DIRECT), dsync] {
        run(async {
            let completions = queue(|| {});
            let opened = ringraft_wal::glommio::open(dir.path(), &paged(|_| {}), method, completions, &|_| {}).await;
            let flags = open_flags(&dir.path().join("0001.segment"));
            assert!(flags.iter().map(|flags| flags & dsync.1).eq([expected]), "{method:?}: {flags:?}");
            opened.unwrap().disk.close().await;
        });
    }
}

#[test]
fn close_waits_for_pending_writes_and_each_of_them_notifies_the_host_once() {
    let (dir, notified) = (temp_dir(), Rc::new(Cell::new(0)));
    let counter = Rc::clone(&notified);
    let completions = run(async {
        let completions = queue(move || counter.set(counter.get() + 1));
        let (config, method) = (paged(|_| {}), FlushMethod::Fdatasync);
        let opened = ringraft_wal::glommio::open(dir.path(), &config, method, completions.clone(), &|_| {}).await;
        let mut disk = opened.unwrap().disk;
        for number in 0..16 {
            let (ticket, offset, buffer) = (Ticket(number), number * PAGE as u64, page(&mut disk, number as u8));
            disk.submit(DiskOperation::Write { ticket, file: FileNumber(1), offset, buffer, length: PAGE });
        }
        assert_eq!(notified.get(), 0, "submit must not call back");
        disk.close().await;
        completions
    });
    let mut tickets: Vec<u64> =
        std::iter::from_fn(|| completions.pop()).map(|completion| completion.ticket.0).collect();
    tickets.sort_unstable();
    assert_eq!((tickets, notified.get()), (Vec::from_iter(0..16), 16));
    let image = fs::read(dir.path().join("0001.segment")).unwrap();
    assert!((0..16).zip(image.chunks(PAGE)).all(|(byte, page)| page == [byte; PAGE]));
}

#[test]
fn a_read_beyond_the_end_of_a_segment_says_how_far_it_got() {
    with_disk(async |disk, _| {
        let file = FileNumber(1);
        let read = DiskOperation::Read { ticket: TICKET, file, offset: 15 * PAGE as u64, length: 2 * PAGE };
        let short = DiskError::Short { operation: "read", file: file.into(), done: 4_096, expected: 8_192 };
        assert_eq!(perform(disk, read).await.err(), Some(short));
    });
}

#[test]
fn a_write_that_the_kernel_refuses_is_an_error_with_its_number() {
    with_disk(async |disk, _| {
        let (file, buffer) = (FileNumber(1), page(disk, 1));
        let write = DiskOperation::Write { ticket: TICKET, file, offset: 1 << 63, buffer, length: PAGE };
        let error = perform(disk, write).await.unwrap_err();
        assert!(matches!(error, DiskError::Io { operation: "write", errno: libc::EINVAL, .. }), "{error:?}");
    });
}

#[test]
fn a_new_segment_is_locked_and_counted_in_a_new_wal_meta() {
    with_disk(async |disk, directory| {
        let old_meta = File::open(directory.join("wal.meta")).unwrap();
        assert!(matches!(create_third_segment(disk).await, Ok(Done::Created)));
        assert_eq!(old_meta.metadata().unwrap().nlink(), 0, "wal.meta is replaced, not written in place");
        assert_eq!(inspect::verify(directory).unwrap().segments.len(), 3);
        assert!(File::open(directory.join("0002.segment")).unwrap().try_lock().is_err());
    });
}

#[test]
fn a_segment_whose_creation_fails_early_or_late_is_not_counted_and_can_be_created_again() {
    for (obstacle, step) in [("0002.segment", "create"), ("wal.meta.new", "write wal.meta for")] {
        with_disk(async |disk, directory| {
            fs::create_dir(directory.join(obstacle)).unwrap();
            let error = create_third_segment(disk).await.unwrap_err();
            assert!(matches!(error, DiskError::Io { operation, .. } if operation == step), "{error}");
            fs::remove_dir(directory.join(obstacle)).unwrap();
            assert_eq!(inspect::verify(directory).unwrap().files, 2);
            create_third_segment(disk).await.unwrap();
            assert_eq!(inspect::verify(directory).unwrap().files, 3);
        });
    }
}

#[test]
fn a_finished_snapshot_stays_whole_until_its_replacement_is_finished() {
    with_disk(async |disk, directory| {
        fs::write(directory.join(name(5).to_string()), [5; 3 * PAGE]).unwrap();
        write_page(disk, 5, 0).await;
        assert!(finish(disk, 5, 2).await.is_err());
        assert_snapshot(directory, 5, 3);
        finish(disk, 5, 1).await.unwrap();
        assert_snapshot(directory, 5, 1);
    });
}

#[test]
fn a_rename_or_removal_that_fails_is_reported() {
    with_disk(async |disk, directory| {
        fs::create_dir(directory.join(name(5).to_string())).unwrap();
        write_page(disk, 5, 0).await;
        assert!(matches!(finish(disk, 5, 1).await, Err(DiskError::Io { operation: "rename", .. })));
        assert!(matches!(remove(disk, 5).await, Err(DiskError::Io { operation: "remove", .. })));
    });
}

#[test]
fn only_the_first_removed_snapshot_of_at_least_8_mib_becomes_the_spare() {
    with_disk(async |disk, directory| {
        for (index, bytes) in [(1, LARGE - 1), (2, LARGE), (3, LARGE)] {
            put_snapshot(directory, index, bytes);
            remove(disk, index).await.unwrap();
        }
        assert_eq!(names(directory, ".snapshot"), [FileName::Part(name(2)).to_string()]);
    });
}

#[test]
fn only_the_first_piece_of_a_snapshot_takes_the_spare() {
    with_disk(async |disk, directory| {
        write_page(disk, 5, 0).await;
        put_snapshot(directory, 1, LARGE);
        remove(disk, 1).await.unwrap();
        write_page(disk, 5, 1).await;
        finish(disk, 5, 2).await.unwrap();
        assert_snapshot(directory, 5, 2);
        assert_eq!(names(directory, ".part").len(), 1);
    });
}

#[test]
fn an_operator_may_delete_the_spare() {
    with_disk(async |disk, directory| {
        put_snapshot(directory, 1, LARGE);
        remove(disk, 1).await.unwrap();
        fs::remove_file(directory.join(FileName::Part(name(1)).to_string())).unwrap();
        write_page(disk, 5, 0).await;
        finish(disk, 5, 1).await.unwrap();
        assert_snapshot(directory, 5, 1);
    });
}

#[test]
fn removing_a_large_snapshot_leaves_the_part_file_of_the_same_name_alone() {
    with_disk(async |disk, directory| {
        put_snapshot(directory, 5, LARGE);
        write_page(disk, 5, 0).await;
        remove(disk, 5).await.unwrap();
        write_page(disk, 5, 1).await;
        finish(disk, 5, 2).await.unwrap();
        assert_snapshot(directory, 5, 2);
    });
}
