//! Builds the logs to be damaged: three replicas with known acknowledged entries, over several segments, some in
//! recycled files.
//!
//! First the production WAL writes and reclaims the log of a dummy group on each disk, so that the files hold old data.
//! Then the cluster writes and is killed.

use std::collections::BTreeMap;

use ringraft_wal::batch::BatchHeader;
use ringraft_wal::mem::MemDisk;
use ringraft_wal::meta::Meta;
use ringraft_wal::record::RecordView;
use ringraft_wal::{FileNumber, HardState, Reach, Recovered, ValidConfig, Wal};

use super::cluster::{GROUPS, IDLE_TICKS, MatrixCluster, NODES, config};
use super::image::{Image, ImageDamage, ImageDamageKind};

/// A group that no node hosts: its log only fills the files with old data.
const EARLIER_GROUP: u32 = 99;
/// Batches of that log.
const EARLIER_BATCHES: u64 = 150;
/// Acknowledged writes of the cluster.
const WRITES: usize = 48;

/// How the cluster ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ClusterEnding {
    /// Killed when it had been idle for a tick: the logs are marked.
    Idle,
    /// Killed right when the last write was acknowledged: nothing declares the last batch durable.
    AtOnce,
    /// Killed during the next flush, whose blocks are a mix of written, torn and lost.
    MidFlush,
}

impl ClusterEnding {
    /// All endings.
    pub const ALL: [Self; 3] = [Self::Idle, Self::AtOnce, Self::MidFlush];

    /// The name in the table.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Idle => "killed when idle",
            Self::AtOnce => "killed at the last acknowledgement",
            Self::MidFlush => "killed in the middle of a flush",
        }
    }
}

/// One batch of an undamaged log.
#[derive(Clone, Copy, Debug)]
pub(super) struct IntactBatch {
    pub(super) file: FileNumber,
    pub(super) blocks: (usize, usize),
    pub(super) sequence: u64,
    pub(super) durable_sequence: u64,
}

/// One replica as it was killed.
#[derive(Clone, Debug)]
pub(super) struct KilledReplica {
    pub(super) config: ValidConfig,
    pub(super) image: Image,
    /// Its `wal.reach`.
    pub(super) reach: Vec<u8>,
    /// The disk contents before the cluster wrote.
    pub(super) before: Image,
    pub(super) batches: Vec<IntactBatch>,
    /// Payload of every entry by group and index, with its term.
    pub(super) entries: BTreeMap<(u32, u64), (u64, Vec<u8>)>,
    /// Term and vote of each group.
    pub(super) hard_states: Vec<Option<HardState>>,
}

/// A cluster that was killed, and what it had acknowledged.
#[derive(Clone, Debug)]
pub(super) struct CrashScenario {
    pub(super) replicas: Vec<KilledReplica>,
    pub(super) acknowledged: BTreeMap<String, String>,
}

impl CrashScenario {
    pub(super) fn new(ending: ClusterEnding) -> Result<Self, String> {
        let before: Vec<Image> = (0..NODES).map(used_before).collect::<Result<_, _>>()?;
        let opened = before.iter().enumerate().map(|(node, image)| {
            image.open(&config(node)).map(|recovered| (image, Some(recovered))).map_err(|error| error.to_string())
        });
        let opened: Vec<(&Image, Option<Recovered>)> = opened.collect::<Result<_, _>>()?;
        let mut cluster = MatrixCluster::start(&opened);
        let acknowledged = write_keys(|key, value| cluster.tick().and_then(|()| cluster.put(key, value)))?;
        match ending {
            ClusterEnding::Idle => (0..IDLE_TICKS).try_for_each(|_| cluster.tick())?,
            ClusterEnding::AtOnce => {}
            ClusterEnding::MidFlush => cluster.put_without_flush("key-0", &"unfinished".repeat(60))?,
        }
        let images = cluster.kill();
        let replicas = images.into_iter().zip(before).enumerate();
        let replicas = replicas.map(|(node, (image, before))| KilledReplica::new(config(node), image, before));
        Ok(Self { replicas: replicas.collect::<Result<_, _>>()?, acknowledged })
    }
}

/// Makes the writes of a scenario with `put`. Returns what the keys hold afterwards.
pub(super) fn write_keys(
    mut put: impl FnMut(&str, &str) -> Result<(), String>,
) -> Result<BTreeMap<String, String>, String> {
    let write = |number: usize| {
        let (key, value) = (format!("key-{}", number % 40), format!("{number}-{}", "v".repeat(number * 13 % 300)));
        put(&key, &value).map(|()| (key, value))
    };
    (0..WRITES).map(write).collect()
}

/// A disk whose files the production WAL has written and recycled several times.
fn used_before(node: usize) -> Result<Image, String> {
    let config = config(node);
    let mut disk = MemDisk::new(&config, 3);
    let recovered = disk.recover(&config).map_err(|error| error.to_string())?;
    let mut wal = Wal::new(config.clone(), recovered, &mut disk);
    let mut durables = Vec::new();
    for term in 1..=EARLIER_BATCHES {
        let payload = vec![term as u8; 200];
        wal.begin_entry(EARLIER_GROUP, term, 1, payload.len(), &mut disk).map_err(|error| error.to_string())?;
        wal.put(&payload);
        wal.finish_entry(1);
        while wal.durable_sequence() < wal.accepted_sequence() {
            wal.submit(&mut disk).map_err(|error| error.to_string())?;
            disk.run(&mut wal, &mut durables).map_err(|error| error.to_string())?;
        }
        wal.reclaim(EARLIER_GROUP, 1).map_err(|error| error.to_string())?; // each entry replaces the one before
    }
    if wal.stats().segments_recycled < 3 {
        return Err(format!("only {} segments were used again", wal.stats().segments_recycled));
    }
    let count = disk.files().len() as u32;
    Ok(Image { files: disk.files().clone(), meta: Some(Meta::new(&config, count).encode()) })
}

impl KilledReplica {
    fn new(config: ValidConfig, (image, reach): (Image, Vec<u8>), before: Image) -> Result<Self, String> {
        let recovered =
            image.open_with(&reach, &config).map_err(|error| format!("an undamaged log is refused: {error}"))?;
        let mut entries = BTreeMap::new();
        each_entry(&recovered, &image, &mut |view| {
            entries.insert((view.group, view.index), (view.term, view.payload.to_vec()));
        })?;
        let batches = batches_of(&config, &image, &recovered);
        if batches.last().is_none_or(|batch| batch.sequence != recovered.last_sequence()) {
            return Err(String::from("the log was read differently than it was recovered"));
        }
        let hard_states = hard_states_of(&recovered);
        Ok(Self { config, image, reach, before, batches, entries, hard_states })
    }

    /// All single faults: in each block of the log and the block after it, in each segment file, and in `wal.meta`.
    pub(super) fn damages(&self) -> Vec<ImageDamage> {
        let mut locations: Vec<(FileNumber, usize)> = Vec::new();
        for batch in &self.batches {
            locations.extend((batch.blocks.0..batch.blocks.1).map(|block| (batch.file, block)));
        }
        if let Some((file, last)) = locations.last().copied()
            && last + 1 < self.config.segment_blocks() as usize
        {
            locations.push((file, last + 1));
        }
        let mut damages = Vec::new();
        for (file, block) in locations {
            damages.extend(ImageDamageKind::OF_BLOCKS.map(|kind| ImageDamage { kind, file, block }));
        }
        for file in self.image.files.keys() {
            damages.extend(ImageDamageKind::OF_FILES.map(|kind| ImageDamage { kind, file: *file, block: 0 }));
        }
        damages.extend(ImageDamageKind::OF_META.map(|kind| ImageDamage { kind, file: FileNumber(0), block: 0 }));
        damages
    }

    /// Damage of many blocks at once, with its name: from each batch to the end of the log or of its file, and whole files.
    /// The blocks read as zeros, or as they did before.
    pub(super) fn wide_damages(&self) -> Vec<(String, Vec<ImageDamage>)> {
        let mut damages = Vec::new();
        for kind in [ImageDamageKind::Zeroed, ImageDamageKind::Stale] {
            let rest_of = |file, first| {
                (first..self.config.segment_blocks() as usize).map(move |block| ImageDamage { kind, file, block })
            };
            for (at, batch) in self.batches.iter().enumerate() {
                let of_file: Vec<ImageDamage> = rest_of(batch.file, batch.blocks.0).collect();
                let later = self.batches[at + 1..].iter().filter(|later| later.blocks.0 == 0);
                let of_log = of_file.iter().copied().chain(later.flat_map(|later| rest_of(later.file, 0))).collect();
                let part = if batch.blocks.0 == 0 { "whole file" } else { "end of a file" };
                damages.extend([
                    (format!("{part} {}", kind.name()), of_file),
                    (format!("end of the log {}", kind.name()), of_log),
                ]);
            }
        }
        damages
    }

    /// The highest batch declared durable by `wal.reach`, or by a header that `damage` leaves intact.
    pub(super) fn durable_beside(&self, damage: &[ImageDamage]) -> u64 {
        let touched = |batch: &IntactBatch| {
            damage.iter().any(|damage| {
                let whole_file = ImageDamageKind::OF_FILES.contains(&damage.kind);
                damage.file == batch.file
                    && (whole_file || damage.block == batch.blocks.0)
                    && !ImageDamageKind::OF_META.contains(&damage.kind)
            })
        };
        let by_headers = self.batches.iter().filter(|batch| !touched(batch)).map(|batch| batch.durable_sequence);
        by_headers.fold(Reach::decode(&self.reach, &self.config).sequence, u64::max)
    }
}

/// Calls `visit` with every live entry of the groups that are hosted.
pub(super) fn each_entry(
    recovered: &Recovered,
    image: &Image,
    visit: &mut dyn FnMut(RecordView<'_>),
) -> Result<(), String> {
    for file in recovered.replay_order() {
        let visit = &mut |view: RecordView<'_>| {
            if view.group != EARLIER_GROUP {
                visit(view);
            }
        };
        recovered.replay_segment(file, &image.files[&file], visit).map_err(|error| error.to_string())?;
    }
    Ok(())
}

/// Term and vote of each hosted group.
pub(super) fn hard_states_of(recovered: &Recovered) -> Vec<Option<HardState>> {
    (0..GROUPS).map(|group| recovered.groups.get(&group).and_then(|found| found.hard_state)).collect()
}

/// The batches of an undamaged log in their order, read without recovery.
fn batches_of(config: &ValidConfig, image: &Image, recovered: &Recovered) -> Vec<IntactBatch> {
    let mut batches = Vec::new();
    let last_sequence = recovered.last_sequence();
    for file in recovered.replay_order() {
        let (bytes, mut block, mut segment) = (&image.files[&file], 0, None);
        while let Some(Ok(header)) = bytes.get(block * config.block_bytes..).map(BatchHeader::decode) {
            if *segment.get_or_insert(header.segment_id) != header.segment_id || header.sequence > last_sequence {
                break;
            }
            let next = block + header.blocks(config.block_bytes) as usize;
            let (sequence, durable_sequence) = (header.sequence, header.durable_sequence);
            batches.push(IntactBatch { file, blocks: (block, next), sequence, durable_sequence });
            block = next;
        }
    }
    batches
}
