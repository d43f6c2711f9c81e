//! Formats timestamps for JSON.
//!
//! Invariant: the format is RFC 3339, in UTC, to the second.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The calendar repeats after 400 years.
const CYCLE_SECONDS: u64 = 146_097 * 86_400;

/// `2026-02-28T10:30:00Z`.
#[must_use]
pub fn rfc3339(time: SystemTime) -> String {
    let seconds = time.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
    // humantime fails after the year 9999, and a time may come from a file or another node.
    let text = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_secs(seconds % CYCLE_SECONDS)).to_string();
    let (year, rest) = text.split_at(4);
    format!("{}{rest}", year.parse::<u64>().unwrap_or_default() + seconds / CYCLE_SECONDS * 400)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_moments() {
        let cases = [
            (0, "1970-01-01T00:00:00Z"),
            (951_782_400, "2000-02-29T00:00:00Z"),
            (951_868_799, "2000-02-29T23:59:59Z"),
            (1_772_274_600, "2026-02-28T10:30:00Z"),
            (4_107_542_400, "2100-03-01T00:00:00Z"),
            (253_402_300_800, "10000-01-01T00:00:00Z"),
        ];
        for (seconds, text) in cases {
            assert_eq!(rfc3339(UNIX_EPOCH + Duration::from_secs(seconds)), text);
        }
    }
}
