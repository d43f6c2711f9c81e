//! Durations as people write them: `15s`, `500ms`, `2m`, `1h30m`, `1.5s`.
//!
//! A bare number other than 0 is refused, because its unit would be a guess.

use std::time::Duration;

/// The longest duration a flag takes, seconds.
pub(crate) const SECONDS_MAX: f64 = 86_400.0;
/// The longest text of a duration. `humantime` panics on some sums of 2^64 seconds, which need more characters.
const TEXT_BYTES_MAX: usize = 24;

/// Parses the duration of a flag, which is at most a day.
pub fn parse(text: &str) -> Result<Duration, String> {
    let duration = parse_unbounded(text)?;
    if duration.as_secs_f64() > SECONDS_MAX {
        return Err(String::from("the duration is too long: at most 24h"));
    }
    Ok(duration)
}

/// Parses a sum of numbers with units. The caller checks its bounds.
pub fn parse_unbounded(text: &str) -> Result<Duration, String> {
    let expected = |cause: &str| format!("{cause}; expected a number with a unit, such as 500ms, 30s or 1h30m");
    if text.len() > TEXT_BYTES_MAX {
        return Err(expected(&format!("it is longer than {TEXT_BYTES_MAX} characters")));
    }

    // `humantime` would read `5M` as five months and `1 5s` as 15 seconds, which nobody means.
    if text.contains('M') {
        return Err(expected("units are in lower case"));
    }
    let words = Vec::from_iter(text.split_whitespace());
    let is_of_number = |character: char| character.is_ascii_digit() || character == '.';
    if words.windows(2).any(|pair| pair[0].ends_with(is_of_number) && pair[1].starts_with(is_of_number)) {
        return Err(expected("a number has a blank in it"));
    }

    humantime::parse_duration(text).map_err(|error| expected(&error.to_string()))
}

/// A duration in the shortest exact unit, the inverse of [`parse`] for what people write.
pub fn format(duration: Duration) -> String {
    let nanoseconds = duration.as_nanos();
    match nanoseconds {
        0 => "0s".to_owned(),
        n if n % 1_000_000_000 == 0 => format!("{}s", n / 1_000_000_000),
        n if n % 1_000_000 == 0 => format!("{}ms", n / 1_000_000),
        n => format!("{}us", n / 1_000),
    }
}

#[cfg(test)]
mod tests {
    use rand::{Rng as _, SeedableRng as _};
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    #[test]
    fn reads_what_people_write() {
        for (text, milliseconds) in [
            ("15s", 15_000),
            ("500ms", 500),
            ("2m", 120_000),
            ("1h30m", 5_400_000),
            ("1m 30s", 90_000),
            ("1.5s", 1_500),
            ("2 minutes", 120_000),
            ("0s", 0),
            ("3s", 3_000),
        ] {
            let expected = Duration::from_millis(milliseconds);
            let got = parse(text);
            assert_eq!(got, Ok(expected), "{text}");
        }
        assert_eq!(parse("250us"), Ok(Duration::from_micros(250)));
    }

    #[test]
    fn refuses_guesses() {
        for (text, says) in [
            ("", "empty"),
            ("15", "unit needed"),
            ("15 parsecs", "unknown time unit"),
            ("1 5s", "a blank"),
            ("5M", "lower case"),
            (".5s", "expected number"),
            ("-1s", "expected number"),
            ("1.2.3s", "invalid character"),
            ("25h", "at most 24h"),
            ("18446744073709551615s1000ms", "longer than 24"),
        ] {
            let said = parse(text).unwrap_err();
            assert!(said.contains(says), "{text}: {said}");
        }
    }

    #[test]
    fn a_sum_of_any_parts_is_exact() {
        let units = [("us", 1), ("µs", 1), ("ms", 1_000), ("s", 1_000_000), ("sec", 1_000_000)];
        let units = [&units[..], &[("m", 60_000_000), ("min", 60_000_000), ("h", 3_600_000_000)]].concat();
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for _ in 0..5_000 {
            let (mut text, mut nanoseconds) = (String::new(), 0);
            for _ in 0..random.random_range(1..3) {
                let (unit, microseconds) = units[random.random_range(0..units.len())];
                let hundredths: u64 = random.random_range(0..3_000);
                let space = if random.random() { " " } else { "" };
                text = format!("{text}{}.{:02}{unit}{space}", hundredths / 100, hundredths % 100);
                nanoseconds += hundredths * 10 * microseconds;
            }
            assert_eq!(parse_unbounded(&text), Ok(Duration::from_nanos(nanoseconds)), "{text}");
        }
    }

    #[test]
    fn any_text_is_refused_or_within_the_bound() {
        let pieces = ["0", "7", "99999999999", ".", " ", "\u{a0}", "-", "e", "µ", "u", "m", "s", "h"];
        let mut random = Xoshiro256PlusPlus::seed_from_u64(2);
        for _ in 0..20_000 {
            let length = random.random_range(0..7);
            let text: String = (0..length).map(|_| pieces[random.random_range(0..pieces.len())]).collect();
            assert!(parse(&text).unwrap_or_default().as_secs_f64() <= SECONDS_MAX, "{text}");
        }
    }

    #[test]
    fn formats_back() {
        for text in ["15s", "500ms", "250us", "0s"] {
            assert_eq!(format(parse(text).unwrap()), text);
        }
    }
}
