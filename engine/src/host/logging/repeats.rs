//! Suppresses repeated log lines: only the first few equal lines of each round are written.
//!
//! Invariants: lines that differ in more than their timestamp are all written. The last suppressed line is written with
//! the number of suppressed lines. Memory use is bounded.

use std::collections::BTreeMap;

/// Equal lines that are written per round.
const EQUAL_MAX: u32 = 10;
/// Distinct lines that are tracked. Further ones are never suppressed.
const DIFFERENT_MAX: usize = 512;
/// Longer lines are never suppressed.
const LINE_BYTES_MAX: usize = 1 << 10;

#[derive(Default)]
pub(in crate::host) struct Repeats {
    /// How often each line occurred, keyed by its text after the timestamp.
    seen: BTreeMap<Vec<u8>, u32>,
    /// The last suppressed line for each text.
    last: BTreeMap<Vec<u8>, Vec<u8>>,
}

impl Repeats {
    /// Whether this line is to be written.
    pub(in crate::host) fn takes(&mut self, line: &[u8]) -> bool {
        let text = behind_time(line);
        if line.len() > LINE_BYTES_MAX {
            return true;
        }
        let Some(count) = self.seen.get_mut(text) else {
            if self.seen.len() < DIFFERENT_MAX {
                self.seen.insert(text.to_vec(), 1);
            }
            return true;
        };
        *count = count.saturating_add(1);
        if *count > EQUAL_MAX {
            self.last.insert(text.to_vec(), line.to_vec());
        }
        *count <= EQUAL_MAX
    }

    /// Whether any line was suppressed in this round.
    pub(in crate::host) fn are_left_out(&self) -> bool {
        !self.last.is_empty()
    }

    /// Starts a new round. Returns the summary lines of the old one.
    pub(in crate::host) fn end_round(&mut self) -> Vec<Vec<u8>> {
        let seen = std::mem::take(&mut self.seen);
        let lines = std::mem::take(&mut self.last).into_iter().map(|(text, mut line)| {
            let count = seen.get(&text).map_or(0, |count| count - EQUAL_MAX);
            line.truncate(line.trim_ascii_end().len());
            line.extend_from_slice(format!(" (the last of {count} equal lines left out)\n").as_bytes());
            line
        });
        lines.collect()
    }
}

/// Strips the timestamp, which ends at the first space.
fn behind_time(line: &[u8]) -> &[u8] {
    line.iter().position(|byte| *byte == b' ').map_or(line, |space| &line[space..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_lines_are_counted_and_others_are_written() {
        let mut repeats = Repeats::default();
        let mut written = 0;
        for time in 0..100 {
            written += u32::from(repeats.takes(format!("{time} WARN cannot accept\n").as_bytes()));
            assert!(repeats.takes(format!("{time} INFO number {time}\n").as_bytes()));
        }
        assert_eq!(written, EQUAL_MAX);
        assert!(repeats.are_left_out());
        let lines = repeats.end_round();
        assert_eq!(lines, [b"99 WARN cannot accept (the last of 90 equal lines left out)\n"]);
        assert!(!repeats.are_left_out() && repeats.takes(b"100 WARN cannot accept\n"));
    }

    #[test]
    fn what_is_remembered_has_a_bound() {
        let mut repeats = Repeats::default();
        for number in 0..10_000 {
            assert!(repeats.takes(format!("time {number}").as_bytes()));
        }
        assert_eq!(repeats.seen.len(), DIFFERENT_MAX);
        let long = vec![b'x'; LINE_BYTES_MAX + 1];
        assert!((0..100).all(|_| repeats.takes(&long)));
    }
}
