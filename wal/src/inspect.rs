//! Shows, checks and reads a WAL directory: for `ringraft wal inspect`, `ringraft wal verify` and `ringraft recover`.
//!
//! It reads through the page cache and writes nothing. Only [`Log`] takes locks, so in the directory of a running node the
//! end of the log may look torn.
//! Invariant: [`verify`] and [`Log`] decide exactly as a start would, because they run the same recovery.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use crate::config::{ValidConfig, WalConfig, WalIdentity};
use crate::directory::checks;
use crate::directory::lock::try_lock;
use crate::disk::FileNumber;
use crate::format::meta::{self, Meta};
use crate::format::record::{Beginning, FLAG_MEMBERSHIP, HardState, RecordKind, RecordView, SnapshotMark};
use crate::recovery::scan::{self, SegmentScan};
use crate::recovery::{Note, Recovered, Recovery, RecoveryError};
use crate::snapshots::SnapshotFile;

/// The pause between two attempts to lock a file.
const LOCK_PAUSE: Duration = Duration::from_millis(10);

/// What to show.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DumpOptions {
    /// Only this segment file.
    pub file: Option<u32>,
    /// Show every record, not only batches.
    pub records: bool,
    /// Only records of this group.
    pub group: Option<u32>,
}

/// Why a directory cannot be shown.
#[derive(Debug, thiserror::Error)]
pub enum InspectError {
    /// A file cannot be read, or the output not written.
    #[error("{what}: {error}")]
    Io {
        /// The file.
        what: String,
        /// The error.
        error: io::Error,
    },
    /// The directory is not a sound WAL.
    #[error(transparent)]
    Recovery(#[from] RecoveryError),
}

/// One segment file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentReport {
    /// The file's number.
    pub file: u32,
    /// The segment id; `None` if the file does not begin with a batch.
    pub segment_id: Option<u64>,
    /// Sequence of its first batch.
    pub first_sequence: u64,
    /// Sequence of its last intact batch.
    pub last_sequence: u64,
    /// Intact batches.
    pub batches: u64,
    /// Bytes up to the end of the last intact batch.
    pub bytes: u64,
    /// Why the intact batches end there.
    pub stop: String,
}

/// One group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupReport {
    /// The group.
    pub group: u32,
    /// First and last index.
    pub entries: Option<(u64, u64)>,
    /// Term of the last entry.
    pub last_term: u64,
    /// Bytes of all its records.
    pub bytes: u64,
    /// The latest hard state.
    pub hard_state: Option<HardState>,
    /// The newest two snapshot marks, oldest first.
    pub marks: Vec<SnapshotMark>,
    /// The latest beginning.
    pub beginning: Option<Beginning>,
    /// Indexes of the entries that carry a configuration.
    pub memberships: Vec<u64>,
}

/// What [`verify`] found.
#[derive(Clone, Debug)]
pub struct VerifyReport {
    /// The identity of the WAL.
    pub identity: WalIdentity,
    /// Unit of direct I/O.
    pub block_bytes: u64,
    /// Size of the segment files.
    pub segment_bytes: u64,
    /// Segment files that were made.
    pub files: u32,
    /// Each file.
    pub segments: Vec<SegmentReport>,
    /// The finished snapshot files.
    pub snapshots: Vec<SnapshotFile>,
    /// Each group; empty if there is an error.
    pub groups: Vec<GroupReport>,
    /// The last batch of the log.
    pub last_sequence: u64,
    /// Findings that are not errors.
    pub notes: Vec<Note>,
    /// Why a node would not start.
    pub error: Option<RecoveryError>,
}

impl VerifyReport {
    /// Whether a node would start from this directory.
    #[must_use]
    pub fn is_sound(&self) -> bool {
        self.error.is_none()
    }
}

fn failed(what: &Path) -> impl FnOnce(io::Error) -> InspectError {
    move |error| InspectError::Io { what: what.display().to_string(), error }
}

/// Reads `wal.meta` and derives a configuration to read the directory with.
fn read_meta(directory: &Path) -> Result<(Meta, ValidConfig), InspectError> {
    let path = directory.join(meta::FILE_NAME);
    let meta = match fs::read(&path) {
        Ok(bytes) => Meta::decode(&bytes)?,
        Err(error)
            if error.kind() == io::ErrorKind::NotFound
                && checks::has_segments(directory).map_err(failed(directory))? =>
        {
            return Err(RecoveryError::MetaMissing.into());
        }
        Err(error) => return Err(failed(&path)(error)),
    };
    let defaults = WalConfig::default();
    let block_bytes = meta.block_bytes as usize;
    let space = usize::try_from(meta.segment_bytes).unwrap_or(usize::MAX);
    let config = WalConfig {
        block_bytes,
        segment_bytes: meta.segment_bytes,
        batch_bytes_max: defaults.batch_bytes_max.min(space / 2),
        record_bytes_max: defaults.record_bytes_max.min(space.saturating_sub(5 * block_bytes)),
        ..defaults
    };
    let config = config.validate(meta.identity).map_err(|_| RecoveryError::Meta)?.with_salt(meta.salt);
    Ok((meta, config))
}

fn read_segment(directory: &Path, meta: &Meta, file: FileNumber) -> Result<Vec<u8>, InspectError> {
    let path = directory.join(file.to_string());
    let opened = File::open(&path).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => RecoveryError::MissingFile { file, expected: meta.file_count }.into(),
        _ => failed(&path)(error),
    })?;
    let mut image = Vec::with_capacity(meta.segment_bytes as usize);
    // Read one byte more than expected, to detect a file that has grown.
    opened.take(meta.segment_bytes + 1).read_to_end(&mut image).map_err(failed(&path))?;
    Ok(image)
}

/// Checks a directory the way a start does, without changing it.
///
/// # Errors
/// The directory cannot be read, or `wal.meta` is damaged. Damage in the log is in the report.
pub fn verify(directory: &Path) -> Result<VerifyReport, InspectError> {
    let (meta, config) = read_meta(directory)?;
    let mut report = VerifyReport {
        identity: meta.identity,
        block_bytes: u64::from(meta.block_bytes),
        segment_bytes: meta.segment_bytes,
        files: meta.file_count,
        segments: Vec::new(),
        snapshots: checks::snapshots(directory).map_err(failed(directory))?.0,
        groups: Vec::new(),
        last_sequence: 0,
        notes: Vec::new(),
        error: None,
    };
    report.error = checks::uncounted(directory, meta.file_count).map_err(failed(directory))?;
    let mut recovery = Recovery::new(&config, meta.file_count);
    recovery.reach(&checks::reach(directory));
    report.snapshots.iter().for_each(|file| recovery.snapshot(*file));
    for number in 0..meta.file_count {
        let file = FileNumber(number);
        let image = match read_segment(directory, &meta, file) {
            Ok(image) => image,
            Err(InspectError::Recovery(error)) => {
                report.error.get_or_insert(error);
                continue;
            }
            Err(error) => return Err(error),
        };
        match scan::scan(&config, file, &image) {
            Ok(scanned) => {
                report.segments.push(segment_report(&config, &scanned));
                recovery.scanned(scanned);
            }
            Err(error) => {
                report.error.get_or_insert(error);
            }
        }
    }
    if report.error.is_some() {
        return Ok(report);
    }
    match recovery.finish() {
        Ok(recovered) => {
            report.last_sequence = recovered.last_sequence();
            report.groups = recovered.groups.iter().map(|(group, found)| group_report(*group, found)).collect();
            report.notes = recovered.notes;
        }
        Err(error) => report.error = Some(error),
    }
    Ok(report)
}

/// The log of a stopped node, opened to be read in full.
#[derive(Debug)]
pub struct Log {
    directory: PathBuf,
    meta: Meta,
    recovered: Recovered,
}

impl Log {
    /// Recovers the log as a start would, after waiting for the previous process's writes to complete. A group that
    /// lacks the start of its log would stop a node but is no error here; [`Recovered::check_snapshots`] detects it.
    ///
    /// # Errors
    /// The directory cannot be read, or the damage affects all groups.
    pub fn open(directory: &Path) -> Result<Self, InspectError> {
        let (meta, config) = read_meta(directory)?;
        if let Some(error) = checks::uncounted(directory, meta.file_count).map_err(failed(directory))? {
            return Err(error.into());
        }
        let files = || (0..meta.file_count).map(FileNumber);
        for path in files().map(|file| directory.join(file.to_string())).filter(|path| path.exists()) {
            let file = File::open(&path).map_err(failed(&path))?;
            while !try_lock(&file).map_err(failed(&path))? {
                thread::sleep(LOCK_PAUSE);
            }
        }
        let mut recovery = Recovery::new(&config, meta.file_count);
        recovery.reach(&checks::reach(directory));
        let (snapshots, _) = checks::snapshots(directory).map_err(failed(directory))?;
        snapshots.into_iter().for_each(|file| recovery.snapshot(file));
        for file in files() {
            recovery.scanned(scan::scan(&config, file, &read_segment(directory, &meta, file)?)?);
        }
        let recovered = recovery.finish_for_rescue()?;
        Ok(Self { directory: directory.to_owned(), meta, recovered })
    }

    /// The identity of the WAL.
    #[must_use]
    pub fn identity(&self) -> WalIdentity {
        self.meta.identity
    }

    /// What recovery found.
    #[must_use]
    pub fn recovered(&self) -> &Recovered {
        &self.recovered
    }

    /// Calls `visit` with every live entry; each group's entries come in index order.
    ///
    /// # Errors
    /// A file cannot be read, or has changed since recovery.
    pub fn replay(&self, mut visit: impl FnMut(RecordView<'_>)) -> Result<(), InspectError> {
        for file in self.recovered.replay_order() {
            let image = read_segment(&self.directory, &self.meta, file)?;
            self.recovered.replay_segment(file, &image, &mut visit).map_err(|error| {
                let what = self.directory.join(file.to_string()).display().to_string();
                InspectError::Io { what, error: io::Error::other(error) }
            })?;
        }
        Ok(())
    }
}

fn segment_report(config: &ValidConfig, scanned: &SegmentScan) -> SegmentReport {
    SegmentReport {
        file: scanned.file.0,
        segment_id: scanned.segment_id,
        first_sequence: scanned.first_sequence(),
        last_sequence: scanned.batches.last().map_or(0, |batch| batch.header.sequence),
        batches: scanned.batches.len() as u64,
        bytes: scanned.stop_block * config.block_bytes as u64,
        stop: scanned.stop.to_string(),
    }
}

fn group_report(group: u32, found: &crate::RecoveredGroup) -> GroupReport {
    let (first, last) = (found.entries.front(), found.entries.back());
    GroupReport {
        group,
        entries: first.zip(last).map(|(first, last)| (first.index, last.index)),
        last_term: last.map_or(0, |last| last.term),
        bytes: found.entries.iter().map(|entry| u64::from(entry.length)).sum(),
        hard_state: found.hard_state,
        marks: found.marks.clone(),
        beginning: found.beginning,
        memberships: found.memberships.iter().map(|(index, _)| *index).collect(),
    }
}

/// Writes the contents of the segment files as text: one line per batch, and per record if asked.
///
/// # Errors
/// A file cannot be read or belongs to another WAL; the output cannot be written.
pub fn dump(directory: &Path, options: &DumpOptions, out: &mut dyn Write) -> Result<(), InspectError> {
    let written = |error| InspectError::Io { what: String::from("the output"), error };
    let (meta, config) = read_meta(directory)?;
    writeln!(
        out,
        "{}; {} segment files of {} bytes, blocks of {} bytes",
        meta.identity, meta.file_count, meta.segment_bytes, meta.block_bytes
    )
    .map_err(written)?;
    for number in 0..meta.file_count {
        if options.file.is_some_and(|file| file != number) {
            continue;
        }
        let file = FileNumber(number);
        let image = read_segment(directory, &meta, file)?;
        let scanned = scan::scan(&config, file, &image)?;
        dump_segment(&config, options, &image, &scanned, out).map_err(written)?;
    }
    Ok(())
}

fn dump_segment(
    config: &ValidConfig,
    options: &DumpOptions,
    image: &[u8],
    scanned: &SegmentScan,
    out: &mut dyn Write,
) -> io::Result<()> {
    match scanned.segment_id {
        Some(segment_id) => writeln!(out, "{}: segment {segment_id}", scanned.file)?,
        None => writeln!(out, "{}: no segment", scanned.file)?,
    }
    for batch in &scanned.batches {
        let header = &batch.header;
        let offset = u64::from(header.block_offset) * config.block_bytes as u64;
        // The checksums of a header would reveal the salt.
        writeln!(
            out,
            "  {offset:>12}  batch {:>8}  durable {:>8}  records {:>6}  bytes {:>8}  oldest segment {}",
            header.sequence,
            header.durable_sequence,
            header.record_count,
            header.used_bytes(),
            header.live_segment(),
        )?;
        if options.records {
            let start = offset as usize + crate::format::batch::HEADER_BYTES;
            dump_records(options, &image[start..start + header.body_length as usize], start, out)?;
        }
    }
    let end = scanned.stop_block * config.block_bytes as u64;
    writeln!(out, "  {end:>12}  end: {}", scanned.stop)?;
    for (segment_id, claim) in scanned.unsalted_claims.iter().chain(&scanned.claims) {
        writeln!(
            out,
            "                behind it: headers of segment {segment_id} from batch {} on, calling {} durable",
            claim.sequence_min, claim.durable_max
        )?;
    }
    Ok(())
}

fn dump_records(options: &DumpOptions, body: &[u8], start: usize, out: &mut dyn Write) -> io::Result<()> {
    let mut offset = 0;
    while offset < body.len() {
        let at = start + offset;
        let (view, consumed) = match crate::format::record::parse(&body[offset..]) {
            Ok(Some(parsed)) => parsed,
            Ok(None) => return writeln!(out, "  {at:>12}    a record that is cut short"),
            Err(error) => return writeln!(out, "  {at:>12}    {error}"),
        };
        offset += consumed;
        let tagged = matches!(
            view.kind,
            RecordKind::Entry | RecordKind::HardState | RecordKind::SnapshotMark | RecordKind::Beginning
        );
        if options.group.is_some_and(|group| !tagged || group != view.group) {
            continue;
        }
        match view.kind {
            RecordKind::Entry => dump_entry(&view, at, out)?,
            RecordKind::HardState => {
                let voted_for = crate::format::record::hard_state(&view).ok().and_then(|state| state.voted_for);
                let vote = voted_for.map_or_else(|| String::from("none"), |node| node.to_string());
                let copy = if view.flags & crate::format::record::FLAG_COPY == 0 { "" } else { " (copy)" };
                writeln!(out, "  {at:>12}    hard state group {} term {} vote {vote}{copy}", view.group, view.term)?;
            }
            RecordKind::Seal => {
                let (file, segment) = crate::format::record::seal(&view).unwrap_or_default();
                writeln!(out, "  {at:>12}    seal: {} continues as segment {segment}", FileNumber(file))?;
            }
            RecordKind::Pad => writeln!(out, "  {at:>12}    filler of {consumed} bytes")?,
            RecordKind::SnapshotMark => dump_snapshot_mark(&view, at, out)?,
            RecordKind::Beginning => dump_beginning(&view, at, out)?,
        }
    }
    Ok(())
}

fn dump_entry(view: &RecordView<'_>, at: usize, out: &mut dyn Write) -> io::Result<()> {
    let RecordView { group, term, index, count, payload, .. } = view;
    let bytes = payload.len();
    if view.flags & FLAG_MEMBERSHIP != 0 {
        return writeln!(out, "  {at:>12}    configuration group {group} term {term} index {index} payload {bytes}");
    }
    writeln!(out, "  {at:>12}    entry group {group} term {term} index {index} requests {count} payload {bytes}")
}

fn dump_beginning(view: &RecordView<'_>, at: usize, out: &mut dyn Write) -> io::Result<()> {
    let Ok(Beginning { held, term, index, is_first }) = crate::format::record::beginning(view) else {
        return writeln!(out, "  {at:>12}    a beginning that cannot be read");
    };
    let group = view.group;
    if is_first {
        return writeln!(out, "  {at:>12}    the log of group {group} lost its end, up to term {term} index {index}");
    }
    let what = if held { "begins anew" } else { "is discarded" };
    let carried = if view.flags & crate::format::record::FLAG_CARRIED == 0 { "" } else { " (carried)" };
    writeln!(
        out,
        "  {at:>12}    the log of group {group} {what}, the one before up to term {term} index {index}{carried}"
    )
}

fn dump_snapshot_mark(view: &RecordView<'_>, at: usize, out: &mut dyn Write) -> io::Result<()> {
    let Ok(mark) = crate::format::record::snapshot_mark(view) else {
        return writeln!(out, "  {at:>12}    a snapshot mark that cannot be read");
    };
    let replaces = if mark.replaces_log { ", replaces the log" } else { "" };
    let carried = if view.flags & crate::format::record::FLAG_CARRIED == 0 { "" } else { " (carried)" };
    writeln!(
        out,
        "  {at:>12}    snapshot mark group {} term {} index {}: {} bytes, state {:016x}{replaces}{carried}",
        view.group, mark.term, mark.index, mark.file_bytes, mark.state_hash
    )
}
