//! The contents of one replica's disk, and the ways to damage them.
//!
//! An image holds the segment files and the `wal.meta` that the production WAL wrote. Opening an image runs the same
//! checks in the same order as the production disk, and then the production recovery.
//!
//! Invariant: damage depends only on the image and on the disk's earlier contents; nothing is random.

use std::collections::BTreeMap;

use ringraft_wal::meta::{FILE_BYTES, Meta};
use ringraft_wal::{FileNumber, Recovered, Recovery, RecoveryError, ValidConfig};

/// The files of one replica's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Image {
    /// The segment files.
    pub files: BTreeMap<FileNumber, Vec<u8>>,
    /// `wal.meta`; `None`: it is not there.
    pub meta: Option<Vec<u8>>,
}

/// A kind of damage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum ImageDamageKind {
    /// One bit of the first 64 bytes of a block (a batch's header, or the middle of its records).
    FlipHead,
    /// One bit in the middle of a block.
    FlipBody,
    /// A block of zeros.
    Zeroed,
    /// The block reverts to its contents from before the file's last use.
    Stale,
    /// The first half of a block as it was written, the second as it was before.
    Torn,
    /// Another block of the same file.
    Misdirected,
    /// A segment file that is not there.
    Missing,
    /// A segment file cut in half.
    Short,
    /// A segment file of no bytes.
    Empty,
    /// A segment file with a block too many.
    Long,
    /// One bit in the first copy of `wal.meta`.
    MetaFlip,
    /// One bit in both copies of `wal.meta`.
    MetaFlipBoth,
    /// `wal.meta` of zeros.
    MetaZeroed,
    /// `wal.meta` cut in half.
    MetaShort,
    /// `wal.meta` is not there.
    MetaMissing,
    /// `wal.meta` as it was before the last used segment file was created.
    MetaStale,
}

impl ImageDamageKind {
    /// Damage of one block.
    pub(crate) const OF_BLOCKS: [Self; 6] =
        [Self::FlipHead, Self::FlipBody, Self::Zeroed, Self::Stale, Self::Torn, Self::Misdirected];
    /// Damage of one segment file.
    pub(crate) const OF_FILES: [Self; 4] = [Self::Missing, Self::Short, Self::Empty, Self::Long];
    /// Damage of `wal.meta`.
    pub(crate) const OF_META: [Self; 6] =
        [Self::MetaFlip, Self::MetaFlipBoth, Self::MetaZeroed, Self::MetaShort, Self::MetaMissing, Self::MetaStale];

    /// The name in the table.
    #[must_use]
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::FlipHead => "bit flip in the head",
            Self::FlipBody => "bit flip in the body",
            Self::Zeroed => "zeroed",
            Self::Stale => "stale",
            Self::Torn => "torn",
            Self::Misdirected => "misdirected",
            Self::Missing => "missing",
            Self::Short => "truncated",
            Self::Empty => "emptied",
            Self::Long => "extended",
            Self::MetaFlip => "bit flip, one copy",
            Self::MetaFlipBoth => "bit flip, both copies",
            Self::MetaZeroed => "zeroed",
            Self::MetaShort => "truncated",
            Self::MetaMissing => "missing",
            Self::MetaStale => "stale",
        }
    }
}

/// One fault and its location. Damage to a whole file has block 0; damage to `wal.meta` also has file 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct ImageDamage {
    /// The kind of damage.
    pub kind: ImageDamageKind,
    /// The segment file.
    pub file: FileNumber,
    /// The block in that file.
    pub block: usize,
}

impl std::fmt::Display for ImageDamage {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { kind, file, block } = self;
        if ImageDamageKind::OF_BLOCKS.contains(kind) {
            write!(formatter, "block {block} of {file} {}", kind.name())
        } else if ImageDamageKind::OF_FILES.contains(kind) {
            write!(formatter, "{file} {}", kind.name())
        } else {
            write!(formatter, "wal.meta {}", kind.name())
        }
    }
}

impl Image {
    /// A copy of the image with `damage` applied. `before` holds the disk contents from before the log was written.
    #[must_use]
    pub(crate) fn damaged(&self, damage: &[ImageDamage], before: &Self, config: &ValidConfig) -> Self {
        let mut image = self.clone();
        // Whole files last: a block of a file that is gone needs no damage.
        let mut ordered = damage.to_vec();
        ordered.sort();
        for damage in ordered {
            image.damage(damage, self, before, config);
        }
        image
    }

    fn damage(&mut self, damage: ImageDamage, written: &Self, before: &Self, config: &ValidConfig) {
        let ImageDamage { kind, file, block } = damage;
        if ImageDamageKind::OF_META.contains(&kind) {
            let used = written.files.iter().rev().find(|(_, bytes)| Recovery::holds_batches(bytes));
            self.meta = damaged_meta(kind, self.meta.take(), used.map_or(0, |(file, _)| file.0), config);
            return;
        }
        let Some(bytes) = self.files.get_mut(&file) else { return };
        let size = config.block_bytes;
        let at = block * size;
        let old = before.files.get(&file).map_or(&[][..], Vec::as_slice);
        let old =
            |range: std::ops::Range<usize>| old.get(range.clone()).map_or_else(|| vec![0; range.len()], <[u8]>::to_vec);
        match kind {
            ImageDamageKind::FlipHead => bytes[at + 21] ^= 0x10,
            ImageDamageKind::FlipBody => bytes[at + 96] ^= 0x04,
            ImageDamageKind::Zeroed => bytes[at..at + size].fill(0),
            ImageDamageKind::Stale => bytes[at..at + size].copy_from_slice(&old(at..at + size)),
            ImageDamageKind::Torn => bytes[at + size / 2..at + size].copy_from_slice(&old(at + size / 2..at + size)),
            ImageDamageKind::Misdirected => {
                let source = (if block == 0 { 1 } else { block - 1 }) * size;
                bytes[at..at + size].copy_from_slice(&written.files[&file][source..source + size]);
            }
            ImageDamageKind::Short => bytes.truncate(bytes.len() / 2),
            ImageDamageKind::Empty => bytes.clear(),
            ImageDamageKind::Long => bytes.extend(vec![0; size]),
            _ => {
                self.files.remove(&file);
            }
        }
    }

    /// Opens the image like a starting node: reads `wal.meta`, checks the files and recovers.
    ///
    /// # Errors
    /// The error with which a node would refuse the directory.
    pub(crate) fn open(&self, config: &ValidConfig) -> Result<Recovered, RecoveryError> {
        self.open_with(&[], config)
    }

    /// Opens the image in a directory that also has this `wal.reach`.
    pub(super) fn open_with(&self, reach: &[u8], config: &ValidConfig) -> Result<Recovered, RecoveryError> {
        let Some(meta) = &self.meta else { return Err(RecoveryError::MetaMissing) };
        let meta = Meta::decode(meta)?;
        meta.check(config)?;
        let next = FileNumber(meta.file_count);
        if self.files.get(&next).is_some_and(|bytes| Recovery::holds_batches(bytes)) {
            return Err(RecoveryError::Uncounted { file: next, counted: meta.file_count });
        }
        for number in 0..meta.file_count {
            let (file, expected) = (FileNumber(number), config.segment_bytes);
            match self.files.get(&file).map(|bytes| bytes.len() as u64) {
                None => return Err(RecoveryError::MissingFile { file, expected: meta.file_count }),
                Some(found) if found != expected => return Err(RecoveryError::FileSize { file, expected, found }),
                Some(_) => {}
            }
        }
        let mut recovery = Recovery::new(&config.with_salt(meta.salt), meta.file_count);
        recovery.reach(reach);
        for number in 0..meta.file_count {
            let file = FileNumber(number);
            recovery.first_block(file, &self.files[&file]);
        }
        while let Some(file) = recovery.next_file() {
            recovery.segment(file, &self.files[&file])?;
        }
        recovery.finish()
    }
}

fn damaged_meta(kind: ImageDamageKind, meta: Option<Vec<u8>>, last_used: u32, config: &ValidConfig) -> Option<Vec<u8>> {
    let mut meta = meta?;
    let second = FILE_BYTES / 2;
    match kind {
        ImageDamageKind::MetaFlip => meta[25] ^= 2,
        ImageDamageKind::MetaFlipBoth => {
            meta[25] ^= 2;
            meta[second + 18] ^= 8;
        }
        ImageDamageKind::MetaZeroed => meta.fill(0),
        ImageDamageKind::MetaShort => meta.truncate(16),
        ImageDamageKind::MetaStale => return Some(Meta::new(config, last_used).encode()),
        _ => return None,
    }
    Some(meta)
}
