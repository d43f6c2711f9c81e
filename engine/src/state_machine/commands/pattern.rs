//! Patterns of keys, as `SCAN` and `KEYS` take them.
//!
//! | | |
//! |---|---|
//! | `*` | any bytes, or none |
//! | `?` | one byte |
//! | `[ab]` `[a-z]` `[^a]` | one of these, or none of them |
//! | `\*` | the byte itself |
//!
//! Only the last `*` is ever tried again, so the work is at most the length of the pattern times that of the key.

/// Whether `key` matches `pattern`.
pub(super) fn matches(pattern: &[u8], key: &[u8]) -> bool {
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

#[cfg(test)]
mod tests {
    use super::*;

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
    fn many_stars_cost_little() {
        let (pattern, key) = (format!("{}b", "a*".repeat(1_000)), "a".repeat(4_000));
        assert!(!matches(pattern.as_bytes(), key.as_bytes()));
    }
}
