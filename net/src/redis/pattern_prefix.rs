//! Finds the bytes with which every key that matches the pattern of `SCAN` or `KEYS` begins.
//!
//! For `MATCH shop/*/price` they are `shop/`. They decide which permission the command needs, and which groups it asks.

use super::commands::{self, Verb};

/// What every key in the reply to `SCAN` or `KEYS` begins with. It is empty for other commands.
#[must_use]
pub fn matched_prefix(text: &[u8]) -> Vec<u8> {
    let Some((command, words)) = commands::parse(text) else { return Vec::new() };
    let words: Vec<&[u8]> = words.collect();
    let mut pattern = match (command.verb, &words[..]) {
        (Verb::Keys, [_, pattern]) => *pattern,
        // Of several patterns the last one counts.
        (Verb::Scan, [_, _, options @ ..]) => {
            let mut patterns = options.chunks_exact(2).filter(|option| option[0].eq_ignore_ascii_case(b"MATCH"));
            patterns.next_back().map_or(&[][..], |option| option[1])
        }
        _ => &[],
    };
    let mut prefix = Vec::new();
    loop {
        pattern = match pattern {
            [] | [b'*' | b'?' | b'[', ..] => return prefix,
            [b'\\', byte, rest @ ..] | [byte, rest @ ..] => {
                prefix.push(*byte);
                rest
            }
        };
    }
}
