//! Records, batch headers and `wal.meta`: read as they were written, or refused.

use proptest::prelude::*;
use ringraft_wal::batch::{BatchHeader, HEADER_BYTES};
use ringraft_wal::meta::Meta;
use ringraft_wal::record::{self, RecordKind};
use ringraft_wal::{FileNumber, WalConfig, WalIdentity};

use crate::common::{Log, config, identity};

fn encoded(group: u32, term: u64, index: u64, count: u16, payload: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    record::encode_entry(&mut bytes, group, term, index, count, payload);
    bytes
}

proptest! {
    #[test]
    fn a_record_is_read_as_it_was_built(
        group in any::<u32>(), term in any::<u64>(), index in any::<u64>(), count in any::<u16>(),
        payload in prop::collection::vec(any::<u8>(), 0..300),
        behind in prop::collection::vec(any::<u8>(), 0..20),
    ) {
        let bytes = encoded(group, term, index, count, &payload);
        prop_assert_eq!(bytes.len(), record::padded_length(payload.len()));
        let more = [&bytes[..], &behind].concat();
        let (view, consumed) = record::parse(&more).unwrap().unwrap();
        prop_assert_eq!((view.kind, view.group, view.term), (RecordKind::Entry, group, term));
        prop_assert_eq!((view.index, view.count, view.flags), (index, count, 0));
        prop_assert_eq!((view.payload, view.bytes, consumed), (&payload[..], &bytes[..], bytes.len()));
        prop_assert_eq!((record::payload(&bytes), record::requests(&bytes)), (&payload[..], &payload[..]));
    }

    #[test]
    fn more_bytes_are_awaited_until_a_record_is_whole(payload in prop::collection::vec(any::<u8>(), 0..100)) {
        let bytes = encoded(1, 2, 3, 4, &payload);
        for length in 0..bytes.len() {
            prop_assert!(record::parse(&bytes[..length]).unwrap().is_none());
        }
    }

    /// Padding included: what is read is byte for byte what was built.
    #[test]
    fn a_record_with_a_changed_bit_is_refused(payload in prop::collection::vec(any::<u8>(), 0..60)) {
        let sound = encoded(1, 2, 3, 4, &payload);
        for bit in 0..sound.len() * 8 {
            let mut bytes = sound.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            prop_assert!(!matches!(record::parse(&bytes), Ok(Some(_))), "bit {}", bit);
        }
    }

    #[test]
    fn a_header_with_a_changed_bit_is_refused(entries in 1..4_u64, bytes in 0..300_usize) {
        let mut log = Log::new(config());
        log.flushed_entries(1, 1, entries, bytes);
        let image = &log.disk.files()[&FileNumber(0)];
        let sound = &image[..HEADER_BYTES];
        prop_assert!(BatchHeader::decode(sound).is_ok());
        for bit in 0..HEADER_BYTES * 8 {
            let mut header = sound.to_vec();
            header[bit / 8] ^= 1 << (bit % 8);
            prop_assert!(BatchHeader::decode(&header).is_err(), "bit {}", bit);
        }
    }

    #[test]
    fn wal_meta_is_read_as_it_was_written(
        cluster in any::<[u8; 16]>(), node in any::<u64>(), shard in any::<u32>(), file_count in any::<u32>(),
        power in 9..17_u32, damaged in 0..64_usize,
    ) {
        let block_bytes = 1 << power;
        let defaults = WalConfig { batch_bytes_max: 1 << 18, record_bytes_max: 1 << 18, ..WalConfig::default() };
        let config = WalConfig { block_bytes, ..defaults }.validate(WalIdentity { cluster, node, shard }).unwrap();
        let meta = Meta::new(&config, file_count);
        let mut bytes = meta.encode();
        for copy in [0, 4_096] {
            prop_assert_eq!(Meta::decode(&bytes), Ok(meta.clone()));
            bytes[copy + damaged] ^= 1;
        }
        prop_assert!(Meta::decode(&bytes).is_err(), "both copies are damaged");
        prop_assert!(meta.check(&config).is_ok());
    }
}

#[test]
fn identities_that_differ_in_anything_have_other_checksums() {
    let own = identity();
    let mut cluster = own.cluster;
    cluster[15] ^= 1;
    for other in [WalIdentity { cluster, ..own }, WalIdentity { node: 8, ..own }, WalIdentity { shard: 2, ..own }] {
        assert_ne!(other.checksum(), own.checksum());
    }
}
