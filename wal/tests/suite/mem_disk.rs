//! The disk in memory. The crash tests of this crate and of the engine prove nothing if it is kinder than it claims.

use std::rc::Rc;

use ringraft_wal::mem::{MemDisk, Survival};
use ringraft_wal::{Disk, DiskError, DiskOperation, Done, FileName, FileNumber, SnapshotName, Ticket};

use crate::common::{BLOCK, config};

const FILE: FileNumber = FileNumber(0);
const SNAPSHOT: SnapshotName = SnapshotName { group: 1, index: 1 };

fn write(disk: &mut MemDisk, offset: u64, length: usize, byte: u8) {
    let mut buffer = disk.allocate(length);
    buffer.bytes_mut().fill(byte);
    disk.submit(DiskOperation::Write {
        ticket: Ticket(byte.into()),
        file: FILE,
        offset,
        buffer: Rc::new(buffer),
        length,
    });
}

/// The file as runs of equal bytes, each with its length.
fn runs(disk: &MemDisk) -> Vec<(u8, usize)> {
    disk.files()[&FILE].chunk_by(u8::eq).map(|run| (run[0], run.len())).collect()
}

/// A disk with a part file of one block.
fn with_part() -> MemDisk {
    let mut disk = MemDisk::new(&config(), 1);
    let buffer = Rc::new(disk.allocate(BLOCK));
    disk.submit(DiskOperation::WriteSnapshot {
        ticket: Ticket(1),
        snapshot: SNAPSHOT,
        offset: 0,
        buffer,
        length: BLOCK,
    });
    disk.finish(0).result.unwrap();
    disk
}

#[test]
fn writes_land_in_the_order_of_their_completion_and_failed_ones_never() {
    let mut disk = MemDisk::new(&config(), 1);
    (1..=3).for_each(|blocks| write(&mut disk, 0, usize::from(blocks) * BLOCK, blocks));
    assert_eq!(runs(&disk), [(0, 32 * BLOCK)]);
    let completions = [disk.finish(1), disk.finish(0), disk.fail(0, DiskError::NoSpace)];
    assert_eq!(completions.map(|completion| completion.ticket.0), [2, 1, 3]);
    assert_eq!(runs(&disk), [(1, BLOCK), (2, BLOCK), (0, 30 * BLOCK)]);
}

#[test]
fn a_read_sees_a_write_that_overtakes_it() {
    let mut disk = MemDisk::new(&config(), 1);
    disk.submit(DiskOperation::Read { ticket: Ticket(1), file: FILE, offset: 512, length: BLOCK });
    write(&mut disk, 512, BLOCK, 9);
    disk.finish(1);
    assert!(matches!(disk.finish(0).result, Ok(Done::Read(bytes)) if bytes.as_ref() == [9; BLOCK]));
}

#[test]
fn a_crash_decides_each_pending_block_and_leaves_old_bytes_in_the_rest() {
    let mut disk = MemDisk::new(&config(), 1);
    disk.files_mut().get_mut(&FILE).unwrap().fill(7);
    write(&mut disk, 1_024, BLOCK, 1);
    write(&mut disk, 0, 2 * BLOCK, 2);
    let mut blocks = Vec::new();
    let crashed = disk.crash(&mut |file, block| {
        blocks.push((file, block));
        [Survival::Lost, Survival::Kept, Survival::Torn(10)][block as usize]
    });
    assert_eq!(blocks, [2, 0, 1].map(|block| (FILE, block)));
    assert_eq!(blocks, disk.unsynced_blocks());
    assert_eq!(runs(&crashed), [(7, BLOCK), (2, BLOCK), (1, 10), (7, 30 * BLOCK - 10)]);
}

#[test]
fn a_crash_drops_unfinished_files_and_frees_no_space() {
    let mut disk = with_part();
    disk.files_max = Some(2);
    disk.submit(DiskOperation::FinishSnapshot { ticket: Ticket(2), snapshot: SNAPSHOT, bytes: 512 });
    disk.submit(DiskOperation::CreateSegment { ticket: Ticket(3), file: FileNumber(1), bytes: 16_384, room: 0 });
    let crashed = disk.crash(&mut |_, _| Survival::Kept);
    assert!(crashed.pending().is_empty() && crashed.parts().is_empty() && crashed.snapshots().is_empty());
    assert_eq!((crashed.files().len(), crashed.files_max), (1, Some(2)));
}

#[test]
fn a_part_file_of_the_wrong_size_is_not_finished() {
    let mut disk = with_part();
    disk.submit(DiskOperation::FinishSnapshot { ticket: Ticket(2), snapshot: SNAPSHOT, bytes: 1_024 });
    let short = DiskError::Short { operation: "finish", file: FileName::Part(SNAPSHOT), done: 512, expected: 1_024 };
    assert_eq!((disk.finish(0).result.err(), disk.snapshots().len()), (Some(short), 0));
}

#[test]
fn new_buffers_are_dirty_and_are_counted_until_they_are_dropped() {
    let mut disk = MemDisk::default();
    let buffer = disk.allocate(BLOCK);
    assert_eq!((buffer.as_ref().contains(&0), disk.buffers_alive()), (false, 1));
    drop(buffer);
    assert_eq!(disk.buffers_alive(), 0);
}

#[test]
#[should_panic(expected = "direct I/O writes whole blocks")]
fn an_unaligned_write_is_refused_as_with_direct_io() {
    write(&mut MemDisk::new(&config(), 1), 8, BLOCK, 1);
}
