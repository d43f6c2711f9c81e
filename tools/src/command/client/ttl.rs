//! Parses a time to live with units, such as `30s`, `1h30m` or `7d`.
//!
//! A bare number is refused, because Redis would take it for seconds and `--ttl-ms` for milliseconds.

/// The longest time to live of a key, in milliseconds: about 3,000 years.
pub(super) const TTL_MS_MAX: u64 = 100_000_000_000_000;

const EXPECTED: &str = "expected a number with a unit (ms, s, m, h or d), such as 30s or 1h30m";

/// Returns the time to live in milliseconds, from 1 to [`TTL_MS_MAX`].
pub(super) fn parse_ms(text: &str) -> Result<u64, &'static str> {
    let mut rest = text;
    let mut total_ms = 0.0_f64;
    loop {
        let (number, tail) = rest.split_at(rest.find(|sign: char| !sign.is_ascii_digit() && sign != '.').unwrap_or(0));
        let (unit, tail) = tail.split_at(tail.find(|sign: char| !sign.is_ascii_alphabetic()).unwrap_or(tail.len()));
        let unit_ms = match unit {
            "ms" => 1.0,
            "s" | "sec" => 1_000.0,
            "m" | "min" => 60_000.0,
            "h" => 3_600_000.0,
            "d" => 86_400_000.0,
            _ => return Err(EXPECTED),
        };
        total_ms += number.parse::<f64>().map_err(|_| EXPECTED)? * unit_ms;
        rest = tail;
        if rest.is_empty() {
            break;
        }
    }
    match total_ms.round() as u64 {
        0 => Err("too short: expected at least 1ms"),
        ms @ 1..=TTL_MS_MAX => Ok(ms),
        _ => Err("too long: expected at most about 3,000 years"),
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
        assert_eq!(parse_ms(&format!("{TTL_MS_MAX}ms")), Ok(TTL_MS_MAX));
    }

    #[test]
    fn anything_else_is_refused_with_what_is_expected() {
        for text in ["", "30", "s", "1m30", "-1s", "1 s", "1.2.3s", "1e3s", "1M", "1w", "1\u{b5}s", "infs"] {
            assert_eq!(parse_ms(text), Err(EXPECTED), "{text}");
        }
        for text in ["0s", "0.1ms"] {
            assert!(parse_ms(text).unwrap_err().starts_with("too short"), "{text}");
        }
        for text in [format!("{}ms", TTL_MS_MAX + 1), format!("{}d", "9".repeat(400))] {
            assert!(parse_ms(&text).unwrap_err().starts_with("too long"), "{text}");
        }
    }
}
