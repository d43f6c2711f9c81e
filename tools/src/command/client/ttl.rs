//! Parses a time to live with units, such as `30s`, `1h30m` or `7d`.
//!
//! A bare number is refused, because Redis would take it for seconds and `--ttl-ms` for milliseconds.

use ringraft_bench::duration;

/// The longest time to live of a key, in milliseconds: about 3,000 years.
pub(super) const TTL_MS_MAX: u64 = 100_000_000_000_000;

/// Returns the time to live in milliseconds, from 1 to [`TTL_MS_MAX`].
pub(super) fn parse_ms(text: &str) -> Result<u64, String> {
    let rounded_ms = (duration::parse_unbounded(text)?.as_micros() + 500) / 1_000;
    match u64::try_from(rounded_ms) {
        Ok(0) => Err(String::from("too short: expected at least 1ms")),
        Ok(ms @ 1..=TTL_MS_MAX) => Ok(ms),
        _ => Err(String::from("too long: expected at most about 3,000 years")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_with_units_are_added_up() {
        for (text, ms) in [("1ms", 1), ("30s", 30_000), ("1.5s", 1_500), ("1h30m", 5_400_000), ("7d", 604_800_000)] {
            assert_eq!(parse_ms(text), Ok(ms), "{text}");
        }
        assert_eq!(parse_ms("2w"), parse_ms("14 days"));
        assert_eq!(parse_ms(&format!("{}s", TTL_MS_MAX / 1_000)), Ok(TTL_MS_MAX));
    }

    #[test]
    fn anything_else_is_refused_with_what_is_expected() {
        for text in ["", "30", "s", "1m30", "-1s", "1 5s", "1.2.3s", "1e3s", "1M", "infs"] {
            assert!(parse_ms(text).unwrap_err().contains("expected a number with a unit"), "{text}");
        }
        for text in ["0s", "0.1ms"] {
            assert!(parse_ms(text).unwrap_err().starts_with("too short"), "{text}");
        }
        for text in [format!("{}s1ms", TTL_MS_MAX / 1_000), format!("{}d", "9".repeat(14))] {
            assert!(parse_ms(&text).unwrap_err().starts_with("too long"), "{text}");
        }
    }
}
