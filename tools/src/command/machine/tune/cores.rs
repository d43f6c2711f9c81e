//! Sets of cores, as the kernel writes them: `0-3,8`.

use std::collections::BTreeSet;

/// Numbers of logical cores.
pub(super) type Cores = BTreeSet<u16>;

/// Parses a kernel CPU list; `None` if it is malformed.
pub(super) fn parse(text: &str) -> Option<Cores> {
    let mut cores = Cores::new();
    for part in text.split(',').map(str::trim).filter(|part| !part.is_empty()) {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        cores.extend(first.parse::<u16>().ok()?..=last.parse().ok()?);
    }
    Some(cores)
}

/// Formats cores as a kernel CPU list.
pub(super) fn show(cores: &Cores) -> String {
    let cores: Vec<u16> = cores.iter().copied().collect();
    let runs = cores.chunk_by(|left, right| left + 1 == *right).map(|run| match run {
        [first, .., last] => format!("{first}-{last}"),
        one => one.iter().map(u16::to_string).collect(),
    });
    runs.collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_read_and_written() {
        for text in ["", "0", "0-3,8", "1,3,5-6", "65534-65535"] {
            assert_eq!(parse(text).map(|cores| show(&cores)).as_deref(), Some(text));
        }
        assert_eq!(parse(" 3, 1-2 \n").map(|cores| show(&cores)).as_deref(), Some("1-3"));
        for odd in ["(null)", "1-", "-1", "70000", "a-b"] {
            assert_eq!(parse(odd), None, "{odd}");
        }
        assert_eq!(parse("5-2"), Some(Cores::new()));
    }
}
