//! Values that imitate a batch header or keep their checksum when torn, and the old versions that had no salt against them.

use std::fs;
use std::path::Path;

use ringraft_wal::recovery::Note;
use ringraft_wal::{FileNumber, RecoveryError, Wal, inspect};

use crate::common::files::{PAGE, dir_of, next_completion, open, paged, run, salt_of, temp_dir};
use crate::common::{BLOCK, identity};
use crate::reference::bytes::{Header, Record, identity_checksum};
use crate::reference::writer::Writer;

const SALT: Option<u32> = Some(0x5a17_ed01);

/// A header for `block` from what a client can know. It calls 999 batches durable.
fn imitation(version: u64, segment_id: u64, block: usize) -> Vec<u8> {
    let (identity, block_offset) = (identity_checksum(&identity()), block as u64);
    Header { version, segment_id, sequence: 1_000, durable_sequence: 999, block_offset, identity, ..Header::default() }
        .encode()
}

/// `old` batches of version 1 and then `new` batches with a salt, one block each.
fn mixed(old: u64, new: u64) -> Writer {
    let mut writer = Writer { salt: None, ..Writer::new() };
    writer.entries(1, 1..=old).salt = SALT;
    writer.entries(1, old + 1..=old + new).clone()
}

/// Opens a real directory and makes one entry durable. Returns the notes of the recovery.
fn append(directory: &Path, index: u64, payload: &[u8]) -> Vec<Note> {
    run(async {
        let config = paged(|_| {});
        let opened = open(directory, &config).await.unwrap();
        let (mut disk, notes) = (opened.disk, opened.recovered.notes.clone());
        let mut wal = Wal::new(config, opened.recovered, &mut disk);
        wal.begin_entry(1, 1, index, payload.len(), &mut disk).unwrap();
        wal.put(payload);
        let sequence = wal.finish_entry(1).sequence;
        wal.submit(&mut disk).unwrap();
        while wal.durable_sequence() < sequence || wal.is_making_segment() {
            wal.complete(next_completion(&disk).await, &mut Vec::new(), &mut disk).unwrap();
        }
        disk.close().await;
        notes
    })
}

#[test]
fn row_38_an_imitated_header_after_the_end_of_the_log_claims_nothing() {
    for (file, block) in [(0, 3), (0, 9), (2, 1)] {
        for (version, segment_id) in [(1, 1), (1, 2), (1, 1 << 40), (2, 1), (2, 1 << 40), (3, 1), (3, 1 << 40), (4, 1)]
        {
            for mut writer in [mixed(0, 3), mixed(2, 1)] {
                writer.files[file][block * BLOCK..][..64].copy_from_slice(&imitation(version, segment_id, block));
                let end = writer.recover().map(|recovered| recovered.last_sequence());
                assert_eq!(end, Ok(3), "version {version}, segment {segment_id}, block {block} of file {file}");
            }
        }
    }
}

/// This shows that the imitation of the other tests is a good one.
#[test]
fn an_imitated_header_stops_a_log_without_salted_batches() {
    let mut writer = mixed(3, 0);
    writer.files[0][9 * BLOCK..][..64].copy_from_slice(&imitation(1, 1, 9));
    assert!(matches!(writer.recover(), Err(RecoveryError::Corruption(_))));
}

#[test]
fn a_torn_write_that_exposes_an_imitation_does_not_stop_a_real_log() {
    for version in [1, 2, 3] {
        let dir = temp_dir();
        append(dir.path(), 1, b"first");
        append(dir.path(), 2, &[vec![0; PAGE - 96], imitation(version, 1, 2)].concat());
        let path = dir.path().join("0000.segment");
        let mut image = fs::read(&path).unwrap();
        assert_eq!(image[2 * PAGE..][..64], imitation(version, 1, 2));
        image[PAGE..2 * PAGE].fill(0);
        fs::write(&path, image).unwrap();
        append(dir.path(), 2, b"second");
    }
}

/// A payload whose record has the same CRC if the second block of its batch is zeros: that block holds only the
/// polynomial of CRC32C.
fn payload_that_keeps_its_crc(block_bytes: usize) -> Vec<u8> {
    let mut payload = vec![0; 2 * block_bytes];
    payload[block_bytes..][..5].copy_from_slice(&[0xf1, 0x76, 0xec, 0x05, 0x01]);
    payload
}

/// This shows that the payload of the next test is a good one.
#[test]
fn only_version_2_takes_a_torn_value_that_keeps_its_crc() {
    for (salted_version, last_sequence) in [(2, 2), (3, 1)] {
        let crafted = Record { payload: payload_that_keeps_its_crc(BLOCK), ..Record::entry(1, 1, 2, 0) };
        let mut writer = Writer { salted_version, ..Writer::new() };
        writer.entries(1, [1]).batch(&[crafted]).files[0][2 * BLOCK..][..BLOCK].fill(0);
        assert_eq!(writer.recover().unwrap().last_sequence(), last_sequence);
    }
}

#[test]
fn a_real_log_drops_a_torn_value_that_keeps_its_crc() {
    let dir = temp_dir();
    append(dir.path(), 1, b"first");
    append(dir.path(), 2, &payload_that_keeps_its_crc(PAGE));

    let path = dir.path().join("0000.segment");
    let mut image = fs::read(&path).unwrap();
    assert!(image[2 * PAGE..3 * PAGE].contains(&0xf1));
    image[2 * PAGE..3 * PAGE].fill(0);
    fs::write(&path, image).unwrap();

    assert_eq!(inspect::verify(dir.path()).unwrap().last_sequence, 1);
}

#[test]
fn row_39_a_directory_of_version_2_is_continued_and_keeps_its_votes() {
    let mut old = Writer { salt: SALT, salted_version: 2, ..Writer::with(paged(|_| {})) };
    old.entries(1, 1..=2).batch(&[Record::hard_state(1, 1, Some(2))]).confirm();
    old.files[0][2 * PAGE + 80] ^= 1;

    let dir = dir_of(&old);
    let notes = append(dir.path(), 3, b"new");
    assert!(matches!(notes[..], [Note::HardStateCopyDamaged { .. }]), "{notes:?}");
    assert_eq!(inspect::verify(dir.path()).unwrap().last_sequence, 5);
}

#[test]
fn row_39_lost_batches_are_noticed_wherever_the_version_changes() {
    for old in 0..=5 {
        assert_eq!(mixed(old, 5 - old).recover().unwrap().last_sequence(), 5);
        for lost in 0..4 {
            let mut writer = mixed(old, 5 - old);
            writer.files[0][lost * BLOCK..][..BLOCK].fill(0);
            let Err(RecoveryError::Corruption(damage)) = writer.recover() else { panic!("block {lost}, {old} old") };
            assert_eq!(damage.durable_sequence, 4);
        }
    }
}

#[test]
fn row_40_a_wal_meta_with_another_salt_or_none_does_not_hide_the_salted_batches() {
    let refusal = |block: u64| RecoveryError::Version { file: FileNumber(0), offset: block * BLOCK as u64, version: 3 };
    for salt in [None, Some(7)] {
        let mut writer = Writer { salt, ..mixed(2, 2) };
        assert_eq!(writer.recover().unwrap_err(), refusal(2));
        writer.files[0][2 * BLOCK..][..BLOCK].fill(0);
        assert_eq!(writer.recover().unwrap_err(), refusal(3));
        let mut writer = Writer { salt, ..mixed(0, 4) };
        writer.files[0][..BLOCK].fill(0);
        assert_eq!(writer.recover().unwrap_err(), refusal(1), "this log must not start as an empty one");
    }
}

#[test]
fn a_dump_does_not_depend_on_the_salt() {
    let dumps = [SALT, Some(7)].map(|salt| {
        let (dir, mut text) = (dir_of(Writer { salt, ..Writer::new() }.entries(1, 1..=3)), Vec::new());
        inspect::dump(dir.path(), &inspect::DumpOptions::default(), &mut text).unwrap();
        String::from_utf8(text).unwrap()
    });
    assert!(dumps[0].contains("batch"));
    assert_eq!(dumps[0], dumps[1]);
}

#[test]
fn a_directory_of_version_1_is_announced_converted_once_and_continued() {
    let old = Writer { salt: None, ..Writer::with(paged(|_| {})) }.entries(1, 1..=2).clone();
    let salts = [dir_of(&old), dir_of(&old)].map(|dir| {
        assert_eq!(inspect::verify(dir.path()).unwrap().notes, [Note::OldFormat]);
        assert_eq!(append(dir.path(), 3, b"new"), [Note::OldFormat]);
        assert_eq!(append(dir.path(), 4, b"newer"), []);
        assert_eq!(inspect::verify(dir.path()).unwrap().last_sequence, 4);
        salt_of(dir.path())
    });
    assert_ne!(salts[0], salts[1]);
}

#[test]
fn a_refused_directory_of_version_1_is_not_converted() {
    let mut old = Writer { salt: None, ..Writer::with(paged(|_| {})) };
    let dir = dir_of(old.entries(1, [1]).lost(|old| old.confirm()).confirm());
    let meta = || fs::read(dir.path().join("wal.meta")).unwrap();
    let before = meta();
    assert!(run(async { open(dir.path(), &old.config).await.is_err() }));
    assert!(meta() == before);
}
