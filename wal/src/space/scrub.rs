//! Reads the log back while it runs, to find damage before a start does.
//!
//! Invariants: a segment is checked by the scan that recovery uses, up to the last batch that was durable when its check
//! began. One read is in flight at most, and its file is not removed meanwhile.

use super::segments::Segments;
use crate::config::ValidConfig;
use crate::disk::{DiskError, Done, FileNumber, Ticket};
use crate::recovery::Scan;

/// The check of one segment.
#[derive(Debug)]
struct Check {
    segment_id: u64,
    file: FileNumber,
    last_sequence: u64,
    scan: Scan,
    /// The bytes that were read but not scanned yet, because they are only the first part of a batch.
    unread: Vec<u8>,
}

/// The progress of the scrub, and what it has found.
#[derive(Debug, Default)]
pub(crate) struct SegmentScrub {
    /// The ids of the segments that this pass has yet to check.
    left: std::ops::Range<u64>,
    check: Option<Box<Check>>,
    pub(crate) reading: Option<Ticket>,
    /// What is wrong with the newest damaged segment, until the host takes it.
    pub(crate) finding: Option<String>,
    /// The newest damaged segment, while it is in the log.
    pub(crate) retiring: Option<u64>,
}

impl SegmentScrub {
    pub(crate) fn begin(&mut self, segments: &Segments) {
        self.left = segments.live_id()..segments.newest_id() + 1;
    }

    /// The file and the offset of the next read, or `None` if the pass is over. `durable` is the newest durable batch.
    pub(crate) fn next_read(
        &mut self,
        segments: &Segments,
        config: &ValidConfig,
        durable: u64,
    ) -> Option<(FileNumber, u64)> {
        self.check = self.take_check(segments).or_else(|| self.next_check(segments, config, durable));
        self.check.as_ref().map(|check| (check.file, check.scan.from() + check.unread.len() as u64))
    }

    /// The check that has begun, unless its segment has left the log.
    fn take_check(&mut self, segments: &Segments) -> Option<Box<Check>> {
        self.check.take().filter(|check| segments.file_of(check.segment_id).is_some())
    }

    fn next_check(&mut self, segments: &Segments, config: &ValidConfig, durable: u64) -> Option<Box<Check>> {
        let log = segments.log();
        let at = log.iter().position(|segment| self.left.contains(&segment.id))?;
        let segment = log[at];
        self.left.start = segment.id + 1;
        let last_sequence = log.get(at + 1).map_or(durable, |next| durable.min(next.first_sequence - 1));
        let scan = Scan::new(config, segment.file);
        let check = Check { segment_id: segment.id, file: segment.file, last_sequence, scan, unread: Vec::new() };
        (last_sequence >= segment.first_sequence).then(|| Box::new(check))
    }

    /// Takes the result of the read in flight.
    pub(crate) fn read(&mut self, segments: &Segments, result: Result<Done, DiskError>) {
        let Some(mut check) = self.take_check(segments) else { return };
        let reached = result.map_err(|error| error.to_string()).and_then(|done| {
            let Done::Read(buffer) = done else { return Ok(false) };
            check.unread.extend_from_slice(buffer.as_ref());
            let from = check.scan.from();
            let reached = check.scan.verify(&check.unread, check.segment_id, check.last_sequence);
            check.unread.drain(..(check.scan.from() - from) as usize);
            reached
        });
        match reached {
            Ok(true) => {}
            Ok(false) => self.check = Some(check),
            Err(problem) => self.retire(check.segment_id, format!("{}: {problem}", check.file)),
        }
    }

    pub(crate) fn retire(&mut self, segment_id: u64, problem: String) {
        if self.retiring < Some(segment_id) {
            self.retiring = Some(segment_id);
            self.finding = Some(problem);
        }
    }
}
