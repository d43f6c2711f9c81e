//! The sections "Batch" and "Record" of `FORMAT.md`, and the layout of `wal.meta`.

use std::fmt;
use std::sync::LazyLock;

use ringraft_wal::{Beginning, SnapshotMark, ValidConfig, WalIdentity};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_secret};

use crate::common::{mark, membership, payload};

pub(crate) const ENTRY: u8 = 1;
pub(crate) const HARD_STATE: u8 = 2;
pub(crate) const SEAL: u8 = 3;
pub(crate) const FILLER: u8 = 4;
pub(crate) const MARK: u8 = 5;
pub(crate) const BEGINNING: u8 = 6;

pub(crate) const COPY: u8 = 1;
pub(crate) const CARRIED: u8 = 2;
pub(crate) const CONFIGURATION: u8 = 4;

/// CRC32C (RFC 3720, B.4).
pub(crate) fn checksum(bytes: &[u8]) -> u32 {
    static TABLE: LazyLock<[u32; 256]> = LazyLock::new(|| {
        std::array::from_fn(|byte| (0..8).fold(byte as u32, |crc, _| (crc >> 1) ^ ((crc & 1) * 0x82F6_3B78)))
    });
    let table = &*TABLE;
    !bytes.iter().fold(!0_u32, |crc, byte| (crc >> 8) ^ table[usize::from(crc as u8 ^ byte)])
}

/// Reads a little-endian number.
pub(crate) fn number(bytes: &[u8]) -> u64 {
    bytes.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

/// Writes little-endian numbers, each with its width in bytes.
fn fields(fields: &[(u64, usize)]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (value, width) in fields {
        bytes.extend_from_slice(&value.to_le_bytes()[..*width]);
    }
    bytes
}

fn with_checksum(mut bytes: Vec<u8>) -> Vec<u8> {
    bytes.extend(checksum(&bytes).to_le_bytes());
    bytes
}

fn identity_bytes(identity: &WalIdentity) -> Vec<u8> {
    [identity.cluster.to_vec(), fields(&[(identity.node, 8), (identity.shard.into(), 4)])].concat()
}

pub(crate) fn identity_checksum(identity: &WalIdentity) -> u64 {
    checksum(&identity_bytes(identity)).into()
}

/// The whole file `wal.meta`.
pub(crate) fn meta_file(config: &ValidConfig, version: u64, file_count: u64, salt: u32) -> Vec<u8> {
    let sizes = fields(&[
        (version, 4),
        (config.block_bytes as u64, 4),
        (config.segment_bytes, 8),
        (file_count, 4),
        (salt.into(), 4),
    ]);
    let mut copy = with_checksum([b"RWALMETA".to_vec(), sizes, identity_bytes(config.identity())].concat());
    copy.resize(4_096, 0);
    copy.repeat(2)
}

/// A record of any kind. A test may set the fields to values that no WAL writes.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) kind: u8,
    pub(crate) flags: u8,
    pub(crate) count: u16,
    pub(crate) group: u32,
    pub(crate) term: u64,
    pub(crate) index: u64,
    pub(crate) payload: Vec<u8>,
}

impl fmt::Debug for Record {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, flags, count, group, term, index, payload } = self;
        write!(formatter, "kind {kind} flags {flags} count {count} group {group} term {term} index {index} ")?;
        write!(formatter, "payload {} ({:08x})", payload.len(), checksum(payload))
    }
}

impl Record {
    /// The entry that `Log::entry` appends.
    pub(crate) fn entry(group: u32, term: u64, index: u64, bytes: usize) -> Self {
        Self { kind: ENTRY, flags: 0, count: 1, group, term, index, payload: payload(group, term, index, bytes) }
    }

    pub(crate) fn configuration(group: u32, term: u64, index: u64) -> Self {
        Self { kind: ENTRY, flags: CONFIGURATION, count: 0, group, term, index, payload: membership(term) }
    }

    pub(crate) fn hard_state(group: u32, term: u64, vote: Option<u64>) -> Self {
        let payload = fields(&[(vote.unwrap_or(0), 8), (vote.is_some().into(), 8)]);
        Self { kind: HARD_STATE, group, term, payload, ..Self::default() }
    }

    pub(crate) fn seal(next_file: u32, next_segment: u64) -> Self {
        Self { kind: SEAL, payload: fields(&[(next_file.into(), 8), (next_segment, 8)]), ..Self::default() }
    }

    pub(crate) fn filler(length: usize) -> Self {
        Self { kind: FILLER, payload: vec![0; length - 32], ..Self::default() }
    }

    pub(crate) fn of_mark(group: u32, mark: &SnapshotMark) -> Self {
        let payload = fields(&[(mark.file_bytes, 8), (mark.state_hash, 8), (mark.replaces_log.into(), 8)]);
        Self { kind: MARK, group, term: mark.term, index: mark.index, payload, ..Self::default() }
    }

    /// The mark that `Log::mark` appends.
    pub(crate) fn mark(group: u32, index: u64, replaces_log: bool) -> Self {
        Self::of_mark(group, &mark(group, index, replaces_log))
    }

    pub(crate) fn of_beginning(group: u32, beginning: &Beginning) -> Self {
        let payload = fields(&[(beginning.held.into(), 1), (beginning.is_first.into(), 7)]);
        Self { kind: BEGINNING, group, term: beginning.term, index: beginning.index, payload, ..Self::default() }
    }

    pub(crate) fn beginning(group: u32, held: bool) -> Self {
        Self::of_beginning(group, &Beginning { held, term: 2, index: 9, is_first: false })
    }

    pub(crate) fn with_flags(&self, flags: u8) -> Self {
        Self { flags, ..self.clone() }
    }

    pub(crate) fn padded_length(&self) -> usize {
        (32 + self.payload.len()).next_multiple_of(8)
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut covered = fields(&[
            (32 + self.payload.len() as u64, 4),
            (self.kind.into(), 1),
            (self.flags.into(), 1),
            (self.count.into(), 2),
            (self.group.into(), 4),
            (self.term, 8),
            (self.index, 8),
        ]);
        covered.extend_from_slice(&self.payload);
        let mut bytes = [&checksum(&covered).to_le_bytes()[..], &covered].concat();
        bytes.resize(self.padded_length(), 0);
        bytes
    }

    /// The record at the start of `bytes`, if it is intact.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let length = number(bytes.get(4..8)?) as usize;
        let payload = bytes.get(32..length)?.to_vec();
        let is_padded = number(bytes.get(length..length.next_multiple_of(8))?) == 0;
        (is_padded && number(&bytes[..4]) == u64::from(checksum(&bytes[4..length]))).then(|| Self {
            kind: bytes[8],
            flags: bytes[9],
            count: number(&bytes[10..12]) as u16,
            group: number(&bytes[12..16]) as u32,
            term: number(&bytes[16..24]),
            index: number(&bytes[24..32]),
            payload,
        })
    }
}

/// The field `body_hash` of a batch with these records. The header gives its version and its key.
pub(crate) fn hash_of_records(header: &Header, records: &[Record]) -> u64 {
    let encoded = records.iter().map(Record::encode);
    if header.version < 3 {
        let heads: Vec<u8> = encoded.flat_map(|bytes| bytes[..8].to_vec()).collect();
        return checksum(&heads).into();
    }
    hash_of_body(header.identity, &encoded.flatten().collect::<Vec<u8>>())
}

/// The field `body_hash` from version 3 on.
pub(crate) fn hash_of_body(identity: u64, body: &[u8]) -> u64 {
    let word = |position: u64| xxh3_64(&fields(&[(identity, 4), (position, 4)])).to_le_bytes();
    let secret: Vec<u8> = (0..24).flat_map(word).collect();
    xxh3_64_with_secret(body, &secret) & 0xffff_ffff
}

/// The header of a batch, without its magic and its checksum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) version: u64,
    pub(crate) flags: u64,
    pub(crate) segment_id: u64,
    pub(crate) sequence: u64,
    pub(crate) durable_sequence: u64,
    pub(crate) block_offset: u64,
    pub(crate) body_length: u64,
    pub(crate) body_hash: u64,
    pub(crate) record_count: u64,
    pub(crate) previous_crc: u64,
    pub(crate) identity: u64,
    pub(crate) live_segments: u64,
}

impl Header {
    /// The fields in their order on disk, each with its width.
    fn layout(&mut self) -> [(&mut u64, usize); 12] {
        [
            (&mut self.version, 2),
            (&mut self.flags, 2),
            (&mut self.segment_id, 8),
            (&mut self.sequence, 8),
            (&mut self.durable_sequence, 8),
            (&mut self.block_offset, 4),
            (&mut self.body_length, 4),
            (&mut self.body_hash, 4),
            (&mut self.record_count, 4),
            (&mut self.previous_crc, 4),
            (&mut self.identity, 4),
            (&mut self.live_segments, 4),
        ]
    }

    pub(crate) fn encode(mut self) -> Vec<u8> {
        with_checksum([b"RWAL".to_vec(), fields(&self.layout().map(|(value, width)| (*value, width)))].concat())
    }

    pub(crate) fn crc(self) -> u64 {
        number(&self.encode()[60..])
    }

    /// The header at the start of a block, if it is intact.
    pub(crate) fn decode(block: &[u8]) -> Option<Self> {
        let mut rest = block.strip_prefix(b"RWAL")?;
        let mut header = Self::default();
        for (value, width) in header.layout() {
            *value = number(rest.split_off(..width)?);
        }
        (number(&rest[..4]) == u64::from(checksum(&block[..60]))).then_some(header)
    }
}

#[test]
fn the_checksum_gives_the_test_vectors_of_rfc_3720() {
    assert_eq!(checksum(&[0; 32]), 0x8A91_36AA);
    assert_eq!(checksum(&[0xFF; 32]), 0x62A8_AB43);
    assert_eq!(checksum(&(0..32).collect::<Vec<u8>>()), 0x46DD_794E);
}
