//! The limits of the parsers for records, batch headers and `wal.meta`: the last value accepted and the first one refused.

use ringraft_wal::batch::{BatchHeader, HeaderError};
use ringraft_wal::meta::Meta;
use ringraft_wal::record::{self, RecordError, RecordKind};
use ringraft_wal::{RecoveryError, WalIdentity};

use crate::common::{config, identity};
use crate::reference::bytes::{Header, Record, checksum, meta_file};

fn parse(bytes: &[u8]) -> Result<Option<RecordKind>, RecordError> {
    Ok(record::parse(bytes)?.map(|(view, _)| view.kind))
}

/// Otherwise a peer could make a connection wait for gigabytes.
#[test]
fn the_length_of_a_record_is_judged_by_its_first_eight_bytes() {
    let with = |length: u32| parse(&[[0; 4], length.to_le_bytes()].concat());
    assert_eq!([32, 16 << 20].map(with), [Ok(None); 2]);
    for length in [0, 31, (16 << 20) + 1, u32::MAX] {
        assert_eq!(with(length), Err(RecordError::Length(length)));
    }
}

#[test]
fn there_are_exactly_six_kinds_of_records() {
    use RecordKind::{Beginning, Entry, HardState, Pad, Seal, SnapshotMark};
    let with = |kind| parse(&Record { kind, ..Record::default() }.encode());
    assert_eq!([1, 2, 3, 4, 5, 6].map(with), [Entry, HardState, Seal, Pad, SnapshotMark, Beginning].map(Some).map(Ok));
    for kind in (7..=u8::MAX).chain([0]) {
        assert_eq!(with(kind), Err(RecordError::Kind(kind)));
    }
}

#[test]
fn the_only_flag_of_an_entry_is_that_of_a_configuration_without_requests() {
    for (flags, count) in (0..=u8::MAX).flat_map(|flags| [0, 1, 256].map(|count| (flags, count))) {
        let is_valid = flags == 0 || (flags, count) == (4, 0);
        let error = parse(&Record { flags, count, ..Record::entry(1, 1, 1, 3) }.encode()).err();
        assert_eq!(error, (!is_valid).then_some(RecordError::Flags(flags)), "{count} requests");
    }
}

#[test]
fn a_wrong_checksum_is_reported_before_the_fields_that_it_covers() {
    let mut bytes = Record::entry(1, 1, 1, 8).encode();
    let found = checksum(&bytes[4..]);
    bytes[8] = 99;
    assert_eq!(parse(&bytes), Err(RecordError::Checksum { found, computed: checksum(&bytes[4..]) }));
}

#[test]
fn encoded_records_follow_each_other_and_can_be_walked_without_verification() {
    let (entry, configuration) = (Record::entry(u32::MAX, u64::MAX, 1 << 40, 5), Record::configuration(3, 4, 5));
    let mut bytes = Vec::new();
    record::encode_entry(&mut bytes, entry.group, entry.term, entry.index, 1, &entry.payload);
    record::encode_membership(&mut bytes, 3, 4, 5, &configuration.payload);
    assert_eq!(bytes, [entry.encode(), configuration.encode()].concat());
    let header = record::header(&bytes);
    assert_eq!((header.length, header.group, header.term, header.index), (37, u32::MAX, u64::MAX, 1 << 40));
    let second = &bytes[record::padded_record_length(&bytes)..];
    assert_eq!((record::payload(second), record::requests(second)), (&configuration.payload[..], &[][..]));
}

#[test]
#[should_panic(expected = "the record is too long")]
fn a_record_that_no_parser_accepts_cannot_be_encoded() {
    record::encode_entry(&mut Vec::new(), 1, 1, 1, 1, &vec![0; record::LENGTH_MAX - 31]);
}

fn header() -> Header {
    Header { version: 1, segment_id: 5, sequence: 9, block_offset: 3, ..Header::default() }
}

#[test]
fn a_header_contradicts_itself_one_step_beyond_each_limit() {
    let highest = u64::MAX >> 1;
    let limits = [
        [8, 9].map(|durable_sequence| Header { durable_sequence, ..header() }),
        [1, 0].map(|sequence| Header { sequence, ..header() }),
        [1, 0].map(|segment_id| Header { segment_id, ..header() }),
        [highest, highest + 1].map(|sequence| Header { sequence, ..header() }),
        [highest, highest + 1].map(|segment_id| Header { segment_id, ..header() }),
        [4, 5].map(|live_segments| Header { live_segments, ..header() }),
        [1, 0].map(|block_offset| Header { block_offset, ..header() }),
        [0, 1].map(|block_offset| Header { block_offset, flags: 1, ..header() }),
    ];
    for [within, beyond] in limits {
        assert!(BatchHeader::decode(&within.encode()).is_ok(), "{within:?}");
        assert_eq!(BatchHeader::decode(&beyond.encode()), Err(HeaderError::Contradiction), "{beyond:?}");
    }
}

#[test]
fn the_version_is_judged_after_the_checksum_and_before_the_other_fields() {
    for version in [0_u16, 4, 257] {
        let mut bytes = Header { version: version.into(), sequence: 0, ..header() }.encode();
        assert_eq!(BatchHeader::decode(&bytes), Err(HeaderError::Version(version)));
        bytes[63] ^= 1;
        assert_eq!(BatchHeader::decode(&bytes), Err(HeaderError::Checksum));
    }
}

#[test]
fn a_block_counts_as_zeros_only_if_all_of_it_is() {
    let mut block = [0; 512];
    assert_eq!(BatchHeader::decode(&block), Err(HeaderError::NotABatch { zero: true }));
    block[511] = 1;
    assert_eq!(BatchHeader::decode(&block), Err(HeaderError::NotABatch { zero: false }));
}

#[test]
fn a_header_that_is_cut_short_is_not_a_batch() {
    let bytes = header().encode();
    for length in 1..64 {
        assert_eq!(BatchHeader::decode(&bytes[..length]), Err(HeaderError::NotABatch { zero: false }));
    }
}

#[test]
fn the_blocks_of_a_batch_include_its_header_and_do_not_overflow() {
    let blocks = |body_length| BatchHeader::decode(&Header { body_length, ..header() }.encode()).unwrap().blocks(512);
    assert_eq!([0, 448, 449, u32::MAX.into()].map(blocks), [1, 1, 2, (1 << 23) + 1]);
}

#[test]
fn a_truncated_wal_meta_serves_while_one_copy_is_whole() {
    let mut file = meta_file(&config(), 2, 6, 0);
    for end in [64, 4_096 + 64] {
        assert_eq!(Meta::decode(&file[..end]), Ok(Meta::new(&config(), 6)));
        assert_eq!(Meta::decode(&file[..end - 1]), Err(RecoveryError::Meta));
        file[..64].fill(0);
    }
}

#[test]
fn wal_meta_of_another_version_is_refused_even_beside_a_readable_copy() {
    let file = [&meta_file(&config(), 3, 6, 0)[..4_096], &meta_file(&config(), 2, 6, 0)[4_096..]].concat();
    assert_eq!(Meta::decode(&file), Err(RecoveryError::MetaVersion { version: 3 }));
}

/// Both have 60 bytes and then their checksum.
#[test]
fn a_batch_header_is_not_taken_for_wal_meta() {
    assert_eq!(Meta::decode(&Header { segment_id: 1, ..header() }.encode()), Err(RecoveryError::Meta));
}

#[test]
fn wal_meta_must_match_each_part_of_the_identity_and_both_sizes() {
    let (meta, own) = (Meta::new(&config(), 3), identity());
    for other in
        [WalIdentity { cluster: [0; 16], ..own }, WalIdentity { node: 1, ..own }, WalIdentity { shard: 1, ..own }]
    {
        let expected = RecoveryError::Identity { found: Box::new(other), configured: Box::new(own) };
        assert_eq!(Meta { identity: other, ..meta }.check(&config()), Err(expected));
    }
    let geometry = |field, configured| Err(RecoveryError::Geometry { field, found: 8_192, configured });
    assert_eq!(Meta { block_bytes: 8_192, ..meta }.check(&config()), geometry("block_bytes", 512));
    assert_eq!(Meta { segment_bytes: 8_192, ..meta }.check(&config()), geometry("segment_bytes", 16_384));
}
