//! The bounds of the configuration: a value at a bound is accepted, and one just beyond it is refused.

use ringraft_wal::{WalConfig, record};

use crate::common::{BLOCK, identity, small};

fn refused(config: WalConfig) -> Option<&'static str> {
    config.validate(identity()).err().map(|error| {
        let text = error.to_string();
        assert!(text.starts_with(&format!("{} = {} is out of bounds: ", error.field, error.value)), "{text}");
        error.field
    })
}

#[test]
fn the_defaults_are_valid() {
    assert_eq!(refused(WalConfig::default()), None);
}

#[test]
fn a_block_is_a_power_of_two_from_512_to_65536() {
    let with = |block_bytes: usize| {
        let segment_bytes = 1_u64 << 30;
        let (batch_bytes_max, backlog_bytes_max) = (1 << 20, 64 << 20);
        refused(WalConfig { block_bytes, segment_bytes, batch_bytes_max, backlog_bytes_max, ..WalConfig::default() })
    };
    assert_eq!([512, 4_096, 65_536].map(with), [None; 3]);
    assert_eq!([0, 256, 511, 513, 4_097, 131_072].map(with), [Some("block_bytes"); 6]);
}

#[test]
fn a_segment_has_at_least_16_whole_blocks_and_at_most_16_gib() {
    let with = |segment_bytes| {
        refused(WalConfig { segment_bytes, record_bytes_max: 10 * BLOCK, batch_bytes_max: 2 * BLOCK, ..small() })
    };
    let block = BLOCK as u64;
    assert_eq!([16 * block, 17 * block, 16 << 30].map(with), [None; 3]);
    assert_eq!([0, 15 * block, 16 * block + 1, (16 << 30) + block].map(with), [Some("segment_bytes"); 4]);
}

#[test]
fn the_numbers_of_segments_and_flushes_are_bounded() {
    let max = |segments_max| refused(WalConfig { segments_max, ..small() });
    assert_eq!([2, 65_536].map(max), [None; 2]);
    assert_eq!([0, 1, 65_537].map(max), [Some("segments_max"); 3]);
    let ready = |segments_ready| refused(WalConfig { segments_ready, ..small() });
    assert_eq!([1, 64].map(ready), [None; 2]);
    assert_eq!([0, 65].map(ready), [Some("segments_ready"); 2]);
    let flushes = |flushes_in_flight_max| refused(WalConfig { flushes_in_flight_max, ..small() });
    assert_eq!([1, 64].map(flushes), [None; 2]);
    assert_eq!([0, 65].map(flushes), [Some("flushes_in_flight_max"); 2]);
}

#[test]
fn a_batch_has_at_least_two_blocks_and_fills_at_most_half_a_segment() {
    let with = |batch_bytes_max| refused(WalConfig { batch_bytes_max, ..small() });
    assert_eq!([2 * BLOCK, 16 * BLOCK].map(with), [None; 2]);
    assert_eq!([0, 2 * BLOCK - 1, 16 * BLOCK + 1].map(with), [Some("batch_bytes_max"); 3]);
}

#[test]
fn a_record_has_a_payload_and_fits_in_a_segment_with_what_goes_with_it() {
    let with = |record_bytes_max| refused(WalConfig { record_bytes_max, backlog_bytes_max: 64 << 20, ..small() });
    let fits = 28 * BLOCK - 64;
    assert_eq!([33, fits].map(with), [None; 2]);
    assert_eq!([0, 32, fits + 1, usize::MAX].map(with), [Some("record_bytes_max"); 4]);
    let large = |record_bytes_max| refused(WalConfig { record_bytes_max, ..WalConfig::default() });
    assert_eq!(large(record::LENGTH_MAX), None);
    assert_eq!(large(record::LENGTH_MAX + 1), Some("record_bytes_max"));
}

#[test]
fn the_backlog_takes_a_batch_and_a_record() {
    let with = |backlog_bytes_max| refused(WalConfig { backlog_bytes_max, ..small() });
    assert_eq!((with(12 * BLOCK), with(12 * BLOCK - 1)), (None, Some("backlog_bytes_max")));
}
