//! Gives lines their priority when standard error is systemd's journal, which would take them all as info.
//!
//! The journal reads a prefix such as `<4>` (sd-daemon(3)). `JOURNAL_STREAM` names its stream (systemd.exec(5)).

use std::env;
use std::os::fd::AsFd;

/// Whether this is the stream to the journal. The variable alone is not enough: a child inherits it, whatever its output.
pub(in crate::host) fn is_at(output: impl AsFd) -> bool {
    let own = rustix::fs::fstat(output).map(|own| format!("{}:{}", own.st_dev, own.st_ino));
    own.is_ok_and(|own| env::var("JOURNAL_STREAM") == Ok(own))
}

/// Puts the priority of a message before each of its lines.
pub(in crate::host) fn with_priority(message: &[u8]) -> Vec<u8> {
    let mut words = message.split(|byte| *byte == b' ').filter(|word| !word.is_empty());
    let priority: &[u8] = match (words.next().unwrap_or_default(), words.next().unwrap_or_default()) {
        (b"ringraft:", b"warning:") | (_, b"WARN") => b"<4>",
        (b"ringraft:", b"note:") | (_, b"INFO") => b"<6>",
        (_, b"DEBUG" | b"TRACE") => b"<7>",
        _ => b"<3>", // also what has no level: a panic, or the reason for an exit
    };
    message.split_inclusive(|byte| *byte == b'\n').flat_map(|line| [priority, line]).flatten().copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_level_decides_and_no_text_behind_it() {
        for (message, written) in [
            ("12:00Z  WARN slow\n", "<4>12:00Z  WARN slow\n"),
            ("12:00Z ERROR a\nb\n", "<3>12:00Z ERROR a\n<3>b\n"),
            ("12:00Z  INFO key ERROR\n<0>x\n", "<6>12:00Z  INFO key ERROR\n<6><0>x\n"),
            ("12:00Z DEBUG a\n", "<7>12:00Z DEBUG a\n"),
            ("thread 'a' panicked\n", "<3>thread 'a' panicked\n"),
            ("ringraft: warning: a\n", "<4>ringraft: warning: a\n"),
            ("ringraft: note: a\n", "<6>ringraft: note: a\n"),
            ("ringraft: the log is damaged\n", "<3>ringraft: the log is damaged\n"),
        ] {
            assert_eq!(with_priority(message.as_bytes()), written.as_bytes(), "{message}");
        }
    }
}
