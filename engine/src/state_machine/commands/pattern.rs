//! Patterns of keys, as `SCAN` and `KEYS` take them.
//!
//! | | |
//! |---|---|
//! | `*` | any bytes, or none |
//! | `?` | one byte |
//! | `[ab]` `[a-z]` `[^a]` | one of these, or none of them |
//! | `\*` | the byte itself |
//!
//! All ways to match are followed at once, one bit each (Baeza-Yates and Gonnet, CACM 35(10), 1992). So every byte of a
//! key costs the same, whatever the pattern. That matters because a transaction puts a pattern into the log.

use super::Failed;

/// Longest pattern.
const PATTERN_BYTES_MAX: usize = 256;
const WORDS: usize = PATTERN_BYTES_MAX / 64 + 1;

/// A set of states. State `n` says that the first `n` elements of the pattern have matched. A `*` is no element.
#[derive(Clone, Copy, Default)]
struct States([u64; WORDS]);

impl States {
    fn add(&mut self, state: usize) {
        self.0[state / 64] |= 1 << (state % 64);
    }

    fn has(&self, state: usize) -> bool {
        self.0[state / 64] >> (state % 64) & 1 == 1
    }
}

/// A parsed pattern.
pub(super) struct Pattern {
    /// For each byte, the states whose next element matches it.
    advancing: Vec<States>,
    /// The states that a `*` follows. Any byte keeps them.
    staying: States,
    /// The last state, if a `*` ends the pattern. The rest of the key does not matter then.
    done: States,
    elements: usize,
}

impl Pattern {
    /// Checks only the length. A command may repeat `MATCH` thousands of times, so it parses only the last pattern.
    pub(super) fn check(text: &[u8]) -> Result<&[u8], Failed> {
        let is_short = text.len() <= PATTERN_BYTES_MAX;
        is_short.then_some(text).ok_or_else(|| Failed::limit("ERR a pattern has at most 256 bytes"))
    }

    pub(super) fn parse(text: &[u8]) -> Result<Self, Failed> {
        let mut text = Self::check(text)?;
        let none = States::default();
        let mut pattern = Self { advancing: vec![none; 256], staying: none, done: none, elements: 0 };
        loop {
            text = match text {
                [] => return Ok(pattern),
                [b'*', rest @ ..] => {
                    pattern.staying.add(pattern.elements);
                    if rest.is_empty() {
                        pattern.done.add(pattern.elements);
                    }
                    rest
                }
                [b'?', rest @ ..] => {
                    pattern.push(0..=u8::MAX);
                    rest
                }
                [b'[', set @ ..] => {
                    let (is_in, rest) = parse_set(set);
                    pattern.push((0..=u8::MAX).filter(|byte| is_in[usize::from(*byte)]));
                    rest
                }
                [b'\\', byte, rest @ ..] | [byte, rest @ ..] => {
                    pattern.push([*byte].into_iter());
                    rest
                }
            };
        }
    }

    /// Appends an element that matches these bytes.
    fn push(&mut self, bytes: impl Iterator<Item = u8>) {
        bytes.for_each(|byte| self.advancing[usize::from(byte)].add(self.elements));
        self.elements += 1;
    }

    pub(super) fn matches(&self, key: &[u8]) -> bool {
        let mut states = [0; WORDS];
        states[0] = 1;
        for byte in key {
            let (advancing, mut carry, mut alive, mut done) = (&self.advancing[usize::from(*byte)], 0, 0, 0);
            for (at, word) in states.iter_mut().enumerate() {
                let advanced = *word & advancing.0[at];
                *word = advanced << 1 | carry | *word & self.staying.0[at];
                carry = advanced >> 63;
                alive |= *word;
                done |= *word & self.done.0[at];
            }
            if alive == 0 || done != 0 {
                return done != 0;
            }
        }
        States(states).has(self.elements)
    }
}

/// Parses a set, given without its opening bracket. Returns whether each byte is in it, and the rest of the pattern. An
/// unclosed set extends to the end of the pattern.
fn parse_set(set: &[u8]) -> ([bool; 256], &[u8]) {
    let (is_negated, mut set) = set.strip_prefix(b"^").map_or((false, set), |set| (true, set));
    let mut is_in = [is_negated; 256];
    loop {
        let (low, high, rest) = match set {
            [] => return (is_in, set),
            [b']', rest @ ..] => return (is_in, rest),
            [b'\\', escaped, rest @ ..] => (escaped, escaped, rest),
            [low, b'-', high, rest @ ..] if *high != b']' => (low.min(high), low.max(high), rest),
            [plain, rest @ ..] => (plain, plain, rest),
        };
        is_in[usize::from(*low)..=usize::from(*high)].fill(!is_negated);
        set = rest;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn matches(pattern: &[u8], key: &[u8]) -> bool {
        Pattern::parse(pattern).unwrap().matches(key)
    }

    #[test]
    fn patterns_are_those_of_redis() {
        let cases = [
            ("*", "", true),
            ("*", "anything", true),
            ("", "", true),
            ("", "a", false),
            ("h?llo", "hello", true),
            ("h?llo", "hllo", false),
            ("h*llo", "heeeello", true),
            ("h*l*o", "hello!", false),
            ("*a*b*", "xxaxxbxx", true),
            ("h[ae]llo", "hallo", true),
            ("h[^e]llo", "hello", false),
            ("h[a-c]llo", "hbllo", true),
            ("h[c-a]llo", "hbllo", true),
            ("[a-]x", "-x", true),
            (r"a\*", "a*", true),
            (r"a\*", "ab", false),
            (r"[\]]", "]", true),
            ("[abc", "c", true),
            ("user:*:name", "user:17:name", true),
        ];
        for (pattern, key, expected) in cases {
            assert_eq!(matches(pattern.as_bytes(), key.as_bytes()), expected, "{pattern} {key}");
        }
    }

    #[test]
    fn the_longest_pattern_matches_across_all_words() {
        assert!(
            matches(&[b'?'; 256], &[0; 256]) && !matches(&[b'?'; 256], &[0; 255]) && !matches(&[b'?'; 256], &[0; 257])
        );
        let (pattern, key) = (format!("*{}b", "a".repeat(254)), "a".repeat(4_000));
        assert!(!matches(pattern.as_bytes(), key.as_bytes()) && matches(pattern.as_bytes(), (key + "b").as_bytes()));
        assert!(Pattern::parse(&[b'*'; 257]).is_err());
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(20_000))]
        #[test]
        fn results_are_those_of_earlier_releases(pattern in r"[-ab*?^\[\]\\]{0,7}", key in r"[-ab^\]\\]{0,4}") {
            let (pattern, key) = (pattern.as_bytes(), key.as_bytes());
            prop_assert_eq!(matches(pattern, key), backtracks(pattern, key));
        }
    }

    /// The plain matcher, which backtracks. It defines the replies that every replica must give.
    fn backtracks(pattern: &[u8], key: &[u8]) -> bool {
        let (mut rest, mut left) = (pattern, key);
        let mut again = None;
        loop {
            if let Some(behind) = rest.strip_prefix(b"*") {
                again = Some((behind, left));
                rest = behind;
                continue;
            }
            let next = match left.split_first() {
                None if rest.is_empty() => return true,
                None => return false,
                Some((byte, behind)) => one(rest, *byte).map(|rest| (rest, behind)),
            };
            (rest, left) = match (next, again) {
                (Some(next), _) => next,
                (None, Some((behind, [_, tried @ ..]))) => {
                    again = Some((behind, tried));
                    (behind, tried)
                }
                (None, _) => return false,
            };
        }
    }

    /// If the pattern's first element matches `byte`, returns the rest of the pattern.
    fn one(pattern: &[u8], byte: u8) -> Option<&[u8]> {
        match pattern {
            [b'?', rest @ ..] => Some(rest),
            [b'[', set @ ..] => of_set(set, byte),
            [b'\\', escaped, rest @ ..] => (*escaped == byte).then_some(rest),
            [plain, rest @ ..] => (*plain == byte).then_some(rest),
            [] => None,
        }
    }

    /// Like `one` for a set, given without its opening bracket. An unclosed set extends to the end of the pattern.
    fn of_set(set: &[u8], byte: u8) -> Option<&[u8]> {
        let (is_negated, mut set) = set.strip_prefix(b"^").map_or((false, set), |set| (true, set));
        let mut is_in = false;
        loop {
            set = match set {
                [] => break,
                [b']', rest @ ..] => {
                    set = rest;
                    break;
                }
                [b'\\', escaped, rest @ ..] => {
                    is_in |= *escaped == byte;
                    rest
                }
                [low, b'-', high, rest @ ..] if *high != b']' => {
                    is_in |= (*low.min(high)..=*low.max(high)).contains(&byte);
                    rest
                }
                [plain, rest @ ..] => {
                    is_in |= *plain == byte;
                    rest
                }
            };
        }
        (is_in != is_negated).then_some(set)
    }
}
