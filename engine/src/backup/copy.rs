//! Fetches the finished snapshots of a backup, several at once, although the backup has them one after the other.
//!
//! The sizes of all snapshots are known, so each piece has its place in the backup, and no temporary space is needed.
//!
//! ```text
//!   | group 0 ###### | group 1 ####..... | group 2 ##....... | group 3 ......... |
//!                                  ^ whole up to here
//! ```
//!
//! Invariants:
//! - A round asks each shard for at most one piece, and at most `width` shards for one.
//! - A shard without a piece to send hears from the backup now and then, so that it keeps its snapshots.
//! - The last group begins only when the caller has checked all others. The node that sends it takes that as the end of
//!   a backup, for `ringraft_backup_time_seconds`, and a backup that fails must not silence the alert.

use std::collections::BTreeMap;

use ringraft_net::wire::{AdminReply, AdminRequest, BackupStep};

use super::{GroupFile, Replies, Round, Setback, ShardId, problem_of};

/// The time between two signs of life to the shards that wait. They release their snapshots after five minutes.
const REMINDER_US: u64 = 5_000_000;

/// Bytes of a backup that have arrived.
#[derive(Debug, PartialEq, Eq)]
pub struct Piece {
    /// Their distance from the beginning of the first snapshot.
    pub offset: u64,
    /// They are not checked.
    pub bytes: Vec<u8>,
}

#[derive(Debug)]
struct Extent {
    file: GroupFile,
    /// The sum of the sizes of the earlier groups.
    begin: u64,
    fetched_bytes: u64,
}

impl Extent {
    fn is_fetched(&self) -> bool {
        self.fetched_bytes == self.file.bytes
    }
}

/// The copy of all snapshots.
#[derive(Debug)]
pub struct Copying {
    /// By group.
    extents: Vec<Extent>,
    width: usize,
    /// The first group that is not fetched.
    first: usize,
    /// By shard: the group of which the round asks for a piece.
    asked: BTreeMap<ShardId, usize>,
    reminder_due_us: u64,
}

impl Copying {
    /// Begins to fetch `files`, from up to `width` shards at once. With a width of 1, the pieces come in order.
    #[must_use]
    pub fn new(files: &[GroupFile], width: usize, now_us: u64) -> Self {
        let mut extents = Vec::new();
        let mut begin = 0_u64;
        for file in files {
            extents.push(Extent { file: *file, begin, fetched_bytes: 0 });
            begin = begin.saturating_add(file.bytes);
        }
        Self { extents, width, first: 0, asked: BTreeMap::new(), reminder_due_us: now_us + REMINDER_US }
    }

    /// The number of bytes that have arrived without a gap.
    #[must_use]
    pub fn whole_bytes(&self) -> u64 {
        let extent = self.extents.get(self.first).or(self.extents.last());
        extent.map_or(0, |extent| extent.begin.saturating_add(extent.fetched_bytes))
    }

    /// The number of groups that end within the first `bytes`.
    #[must_use]
    pub fn groups_within(&self, bytes: u64) -> usize {
        self.extents.partition_point(|extent| extent.begin.saturating_add(extent.file.bytes) <= bytes)
    }

    /// The requests of the next round, if the caller has checked this many groups. There are none while the last group
    /// waits for that check, and when all is fetched.
    pub fn round(&mut self, checked_groups: usize, now_us: u64) -> Round {
        let last = self.extents.len().saturating_sub(1);
        let end = if checked_groups >= last { self.extents.len() } else { last };

        let mut requests = BTreeMap::new();
        self.asked.clear();
        for (group, extent) in self.extents.iter().enumerate().take(end).skip(self.first) {
            if self.asked.len() == self.width {
                break;
            }
            if !extent.is_fetched() && !self.asked.contains_key(&extent.file.source) {
                let GroupFile { source, index, .. } = extent.file;
                let request = AdminRequest::ReadSnapshot { group: group as u32, index, offset: extent.fetched_bytes };
                self.asked.insert(source, group);
                requests.insert(source, request);
            }
        }

        if now_us >= self.reminder_due_us {
            self.reminder_due_us = now_us + REMINDER_US;
            for extent in self.extents.iter().filter(|extent| !extent.is_fetched()) {
                requests.entry(extent.file.source).or_insert(AdminRequest::Backup(BackupStep::Progress));
            }
        }
        requests.into_iter().collect()
    }

    /// Takes the replies to the round, and returns their pieces.
    ///
    /// # Errors
    /// A shard has failed, and with it this attempt.
    pub fn take(&mut self, replies: Replies) -> Result<Vec<Piece>, Setback> {
        let mut pieces = Vec::new();
        for (shard, outcome) in replies {
            let (extent, bytes) = match (self.asked.remove(&shard), outcome) {
                (Some(group), Ok(AdminReply::SnapshotPiece { bytes, .. })) => (&mut self.extents[group], bytes),
                (None, Ok(AdminReply::BackupFiles { .. })) => continue,
                (_, outcome) => return Err(Setback::Source(shard, problem_of(outcome))),
            };

            // More bytes would overwrite the next group, and an empty piece would be asked for again for ever.
            if !(1..=extent.file.bytes - extent.fetched_bytes).contains(&(bytes.len() as u64)) {
                let why = format!("its snapshot is not {} bytes long, as it said", extent.file.bytes);
                return Err(Setback::Source(shard, why));
            }
            let offset = extent.begin.saturating_add(extent.fetched_bytes);
            extent.fetched_bytes += bytes.len() as u64;
            pieces.push(Piece { offset, bytes });
        }

        while self.extents.get(self.first).is_some_and(Extent::is_fetched) {
            self.first += 1;
        }
        Ok(pieces)
    }
}
