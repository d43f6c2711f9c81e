//! Puts the scanned segments in order and decides where the log ends, and whether that end can be trusted.
//!
//! The log is the chain with the highest segment id that is unbroken down to the oldest segment its last batch still
//! needs. Segments above it that do not link are leftovers of a torn tail, *unless* `wal.reach` or any header calls a batch
//! after the chain's end durable: then it is corruption. Segments below are dead. Nothing else is decided here.

use std::collections::BTreeMap;

use super::recovered::{Recovered, RecoveredSegment, WriteCursor};
use super::scan::{Claim, ScannedRecord, SegmentScan, StopReason};
use super::{LogDamage, LostRange, Note, RecoveryError, old_formats};
use crate::config::ValidConfig;
use crate::disk::FileNumber;
use crate::rules;

/// The maximum distance between the segment ids of a log. A [`Location`](crate::read::locations::Location) distinguishes ids
/// less than 2^31 apart, and the log needs space to grow.
const SEGMENTS_APART_MAX: u64 = 1 << 30;

/// One segment of the log, with its last batch that belongs to the chain.
struct ChainSegment {
    /// The index of the segment in the list of scans.
    scan_index: usize,
    last_sequence: u64,
}

/// The point where the chain breaks when it is followed from one segment to older ones. The damage is after the last
/// intact batch of the scan at `scan_index`.
struct Break {
    scan_index: usize,
    sequence: u64,
    /// The segment that is missing entirely, if any.
    missing: Option<u64>,
}

pub(super) fn link(
    config: &ValidConfig,
    mut scans: Vec<SegmentScan>,
    file_count: u32,
    reached: u64,
) -> Result<Recovered, RecoveryError> {
    let order = newest_first(&scans)?;
    let mut parts = Vec::new();
    let mut first_break = None;
    for top in 0..order.len() {
        match chain_down(&scans, &order[top..]) {
            Ok(found) => {
                parts = found;
                break;
            }
            Err(broken) => {
                first_break.get_or_insert(broken);
            }
        }
    }
    old_formats::weigh_unsalted_claims(&mut scans, parts.first().map(|part| part.scan_index), config.block_bytes)?;
    let scans = &scans[..];
    let end = parts.first().map_or(0, |part| part.last_sequence);
    let live_first = parts.last().and_then(|part| scans[part.scan_index].segment_id).unwrap_or(0);
    let claims = claims_beyond(scans, &parts, live_first);
    let durable = rules::known_durable(claims.iter().map(|(_, claim)| claim.durable_max).max().unwrap_or(0), reached);
    if rules::is_corruption(end, durable) {
        return Err(damage(config, scans, &parts, first_break.as_ref(), &claims, durable));
    }
    if let Some(scan) = parts.first().map(|part| &scans[part.scan_index])
        && let StopReason::Version(version) = scan.stop
    {
        let offset = scan.stop_block * config.block_bytes as u64;
        return Err(RecoveryError::Version { file: scan.file, offset, version });
    }
    let newest = parts.first().and_then(|part| scans[part.scan_index].segment_id).unwrap_or(0);
    if let Some(scan) = scans.iter().find(|scan| !is_plausible(scan, live_first, newest, end)) {
        let (file, sequence, reason) = (scan.file, end + 1, StopReason::Contradiction);
        let damage = LogDamage { file, offset: 0, sequence, durable_sequence: end, reason, lost: Vec::new() };
        return Err(RecoveryError::Corruption(Box::new(damage)));
    }
    if let Some(StopReason::Sealed { next, .. }) = parts.first().map(|part| scans[part.scan_index].stop)
        && next.0 >= file_count
    {
        return Err(RecoveryError::Uncounted { file: next, counted: file_count });
    }
    assemble(config, scans, &parts, file_count)
}

/// Whether recovery may skip the unread files, whose segment ids are at most `segment_id`.
///
/// That requires that `scans` hold an unbroken log that needs none of those segments, and that nothing suggests that
/// the log went on. So the log must end inside a segment, with only durability marks after the batch `reached` that
/// `wal.reach` names. In any other case an unread file may hold evidence of damage.
pub(super) fn is_whole_above(segment_id: u64, scans: &[SegmentScan], reached: u64) -> bool {
    let Some(top) = scans.iter().max_by_key(|scan| scan.segment_id) else { return false };
    let Some(last) = top.batches.last().map(|batch| batch.header) else { return false };
    segment_id < last.live_segment()
        && (top.first_sequence()..last.sequence).contains(&reached)
        && top.records_up_to(reached).len() == top.records.len()
        && top.ends_salted()
        && top.stop.is_untouched()
        && scans.iter().all(|scan| scan.claims.range(last.segment_id..).next().is_none())
        && newest_first(scans).is_ok_and(|order| chain_down(scans, &order).is_ok())
}

/// Whether a correct writer can have produced this segment. Ids and sequences increase together, so a segment newer
/// than the log's newest must begin after the log's end. Ids must also be close together. Otherwise a log continued
/// from here could not be recovered again.
fn is_plausible(scan: &SegmentScan, live_first: u64, newest: u64, end: u64) -> bool {
    let ids = scan.segment_id.into_iter().chain(scan.claims.keys().copied());
    let in_reach = ids.max().unwrap_or(0).saturating_sub(live_first) < SEGMENTS_APART_MAX;
    let behind = scan.segment_id.is_none_or(|segment_id| segment_id <= newest || scan.first_sequence() > end);
    in_reach && behind
}

/// Positions of the scans that begin with a batch, highest segment id first.
fn newest_first(scans: &[SegmentScan]) -> Result<Vec<usize>, RecoveryError> {
    let mut order: Vec<(u64, usize)> =
        scans.iter().enumerate().filter_map(|(scan_index, scan)| Some((scan.segment_id?, scan_index))).collect();
    order.sort_unstable_by(|left, right| right.cmp(left));
    for pair in order.windows(2) {
        if pair[0].0 == pair[1].0 {
            let (file, other) = (scans[pair[1].1].file, scans[pair[0].1].file);
            return Err(RecoveryError::DuplicateSegment { file, other, segment_id: pair[0].0 });
        }
    }
    Ok(order.into_iter().map(|(_, scan_index)| scan_index).collect())
}

/// Follows the chain from the first segment in `order` back to the oldest segment that the log still needs. Returns the
/// segments newest first, or the break in the chain.
fn chain_down(scans: &[SegmentScan], order: &[usize]) -> Result<Vec<ChainSegment>, Break> {
    let top = &scans[order[0]];
    let Some(last) = top.batches.last().map(|batch| batch.header) else {
        return Err(Break { scan_index: order[0], sequence: 1, missing: None });
    };
    let needed = last.live_segment();
    let mut parts = vec![ChainSegment { scan_index: order[0], last_sequence: last.sequence }];
    let mut below = order[1..].iter();
    loop {
        let current = &scans[parts[parts.len() - 1].scan_index];
        let first = current.batches[0].header;
        if first.segment_id == needed {
            return Ok(parts);
        }
        let wanted = first.sequence - 1;
        // Segments that begin after the wanted batch were left over by a torn tail that this chain replaced.
        let found = below.find(|scan_index| scans[**scan_index].first_sequence() <= wanted);
        let Some(scan_index) = found.copied().filter(|scan_index| scans[*scan_index].segment_id >= Some(needed)) else {
            return Err(Break {
                scan_index: parts[parts.len() - 1].scan_index,
                sequence: wanted,
                missing: Some(needed),
            });
        };
        match scans[scan_index].batch(wanted) {
            Some(batch) if batch.header.header_crc == first.previous_crc => {
                parts.push(ChainSegment { scan_index, last_sequence: wanted });
            }
            _ => {
                let end = scans[scan_index].batches.last().map_or(1, |batch| batch.header.sequence + 1);
                return Err(Break { scan_index, sequence: end.min(wanted), missing: None });
            }
        }
    }
}

/// The claims of all headers that belong neither to the chain nor to a dead segment.
fn claims_beyond(scans: &[SegmentScan], parts: &[ChainSegment], live_first: u64) -> Vec<(usize, Claim)> {
    let mut claims = Vec::new();
    for (scan_index, scan) in scans.iter().enumerate() {
        let in_chain = parts.iter().any(|part| part.scan_index == scan_index);
        let segment_id = scan.segment_id.filter(|segment_id| *segment_id >= live_first && !in_chain);
        if segment_id.is_some() {
            claims.push((scan_index, claim_of_batches(scan)));
        }
        for (segment_id, claim) in &scan.claims {
            if *segment_id >= live_first {
                claims.push((scan_index, claim.clone()));
            }
        }
    }
    claims
}

fn claim_of_batches(scan: &SegmentScan) -> Claim {
    let mut first_indexes = BTreeMap::new();
    for record in &scan.records {
        if let ScannedRecord::Entry { group, index, .. } = record {
            let first = first_indexes.entry(*group).or_insert(*index);
            *first = (*first).min(*index);
        }
    }
    let durable_max = scan.batches.last().map_or(0, |batch| batch.header.durable_sequence);
    Claim { sequence_min: scan.first_sequence(), durable_max, first_indexes }
}

/// Builds the corruption error: where the damage is and which entries are lost.
fn damage(
    config: &ValidConfig,
    scans: &[SegmentScan],
    parts: &[ChainSegment],
    first_break: Option<&Break>,
    claims: &[(usize, Claim)],
    durable_sequence: u64,
) -> RecoveryError {
    let end = parts.first().map_or(0, |part| part.last_sequence);
    let sequence = first_break.map_or(end + 1, |broken| broken.sequence);
    let (file, offset, reason) = locate_damage(config, scans, parts, first_break, claims);
    let mut last_indexes: BTreeMap<u32, u64> = BTreeMap::new();
    for part in parts.iter().rev() {
        for record in scans[part.scan_index].records_up_to(part.last_sequence) {
            match record {
                ScannedRecord::Entry { group, index, .. } => {
                    last_indexes.insert(*group, *index);
                }
                ScannedRecord::SnapshotMark { group, mark, carried: false } if mark.replaces_log => {
                    last_indexes.insert(*group, mark.index);
                }
                ScannedRecord::SnapshotMark { group, mark, .. } => {
                    let last = last_indexes.entry(*group).or_default();
                    *last = (*last).max(mark.index);
                }
                ScannedRecord::Beginning { group, carried: false, .. } => {
                    last_indexes.insert(*group, 0);
                }
                ScannedRecord::Beginning { .. } | ScannedRecord::HardState { .. } => {}
            }
        }
    }
    let mut lost = Vec::new();
    for (_, claim) in claims {
        for (group, first_after) in &claim.first_indexes {
            let first_index = last_indexes.get(group).map_or(1, |last| last.saturating_add(1));
            if *first_after > first_index && !lost.iter().any(|range: &LostRange| range.group == *group) {
                lost.push(LostRange { group: *group, first_index, last_index: Some(first_after - 1) });
            }
        }
    }
    if lost.is_empty() {
        let behind = last_indexes.iter().map(|(group, last)| (*group, last.saturating_add(1)));
        lost = behind.map(|(group, first_index)| LostRange { group, first_index, last_index: None }).collect();
    }
    RecoveryError::Corruption(Box::new(LogDamage { file, offset, sequence, durable_sequence, reason, lost }))
}

/// The file and offset of the damage, and what was found there.
fn locate_damage(
    config: &ValidConfig,
    scans: &[SegmentScan],
    parts: &[ChainSegment],
    first_break: Option<&Break>,
    claims: &[(usize, Claim)],
) -> (FileNumber, u64, StopReason) {
    if let Some(segment_id) = first_break.and_then(|broken| broken.missing) {
        // The missing segment was in one of the files that no longer begin with a batch. Prefer a file that still holds
        // later batches of that segment.
        let headless = |scan: &&SegmentScan| scan.segment_id.is_none();
        let with_rest = scans.iter().filter(headless).find(|scan| scan.claims.contains_key(&segment_id));
        let file = with_rest.or_else(|| scans.iter().find(headless)).map_or(FileNumber(0), |scan| scan.file);
        return (file, 0, StopReason::SegmentMissing { segment_id });
    }
    let scan_index = first_break
        .map(|broken| broken.scan_index)
        .or_else(|| parts.first().map(|part| part.scan_index))
        .or_else(|| claims.first().map(|(scan_index, _)| *scan_index))
        .unwrap_or(0);
    let Some(scan) = scans.get(scan_index) else {
        return (FileNumber(0), 0, StopReason::SegmentMissing { segment_id: 1 });
    };
    match scan.stop {
        StopReason::Sealed { next, .. } if (next.0 as usize) < scans.len() => {
            let next_scan = &scans[next.0 as usize];
            (next, 0, if next_scan.stop_block == 0 { next_scan.stop } else { scan.stop })
        }
        reason => (scan.file, scan.stop_block * config.block_bytes as u64, reason),
    }
}

/// Builds the result from the chain.
fn assemble(
    config: &ValidConfig,
    scans: &[SegmentScan],
    parts: &[ChainSegment],
    file_count: u32,
) -> Result<Recovered, RecoveryError> {
    let mut recovered = Recovered::empty(config, file_count);
    for part in parts.iter().rev() {
        let scan = &scans[part.scan_index];
        let (id, first_sequence) = (scan.segment_id.unwrap_or(0), scan.first_sequence());
        recovered.segments.push(RecoveredSegment { id, file: scan.file, first_sequence });
        recovered.notes.extend(scan.notes.iter().cloned());
        scan.records_up_to(part.last_sequence).iter().try_for_each(|record| recovered.apply(record))?;
    }
    let in_log = |file: FileNumber| parts.iter().any(|part| scans[part.scan_index].file == file);
    let mut free: Vec<&SegmentScan> = scans.iter().filter(|scan| !in_log(scan.file)).collect();
    free.sort_by_key(|scan| (scan.segment_id, scan.file)); // never used ones first, then the oldest
    recovered.free_files = free.into_iter().map(|scan| scan.file).collect();
    let ids = scans.iter().flat_map(|scan| scan.segment_id.into_iter().chain(scan.claims.keys().copied()));
    recovered.next_segment_id = ids.max().unwrap_or(0) + 1;
    let Some(top) = parts.first() else { return Ok(recovered) };
    let scan = &scans[top.scan_index];
    let segment_id = scan.segment_id.unwrap_or(0);
    if let Some(last) = scan.batches.last().map(|batch| batch.header) {
        recovered.next_sequence = last.sequence + 1;
        recovered.previous_crc = last.header_crc;
    }
    let mut torn = scan.claims.contains_key(&segment_id);
    for other in scans {
        if let Some(other_id) = other.segment_id.filter(|other_id| *other_id > segment_id) {
            torn = true;
            recovered.notes.push(Note::LeftoverSegment { file: other.file, segment_id: other_id });
        }
        torn |= other.claims.keys().any(|claimed| *claimed > segment_id);
    }
    let finished = matches!(scan.stop, StopReason::Full | StopReason::Sealed { .. });
    torn |= !finished && !scan.stop.is_untouched();
    if torn {
        let offset = scan.stop_block * config.block_bytes as u64;
        let (file, sequence) = (scan.file, recovered.next_sequence);
        recovered.notes.push(Note::TornTail { file, offset, sequence, reason: scan.stop });
    } else if !finished {
        recovered.cursor = Some(WriteCursor { segment_id, file: scan.file, next_block: scan.stop_block });
    }
    Ok(recovered)
}
