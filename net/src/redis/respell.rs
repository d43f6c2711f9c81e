//! Gives a command the meaning that it has in Redis, where replicas would read it otherwise.
//!
//! What a replica makes of a command is part of the log's format, so it never changes ([`commands`]). Instead, whoever
//! builds a request writes such a command in a form that every release executes as Redis does:
//!
//! | sent | in the request | what replicas would return for the sent form |
//! |---|---|---|
//! | `GETRANGE k -1 -3`: both from the end, and the wrong way round | `GETRANGE k 1 0` | the first byte of a short value |
//! | `LIMIT offset -1` in a range of ranks | no `LIMIT` | an error |
//! | a bound of scores that is empty, or only `(` | `0`, `(0` | an error |
//! | a bound of scores beyond the range of a double | `inf`, `-inf` | an error |
//!
//! Invariant: the name and the keys stay as they are, so the command needs the same permissions.

use super::commands::{self, Verb};
use super::reply;

/// Whether [`command`] may rewrite a command with this verb.
#[must_use]
pub fn may_change(verb: Verb) -> bool {
    verb == Verb::GetRange || range_of(verb).is_some()
}

/// Encodes a command for a request.
#[must_use]
pub fn command(words: &[&[u8]]) -> Vec<u8> {
    let found = words.first().and_then(|name| commands::find(name));
    let Some(found) = found.filter(|found| may_change(found.verb) && found.takes(words.len())) else {
        return reply::command(words);
    };
    let mut words = words.to_vec();
    if let Some((order, first)) = range_of(found.verb) {
        respell_range(&mut words, order, first);
    } else if integer(words[2]).zip(integer(words[3])).is_some_and(|(start, end)| end < start && start < 0) {
        (words[2], words[3]) = (b"1", b"0");
    }
    reply::command(&words)
}

/// What the bounds of a range mean.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Bounds {
    Ranks,
    Scores,
    Names,
}

/// For a range command on a sorted set: what its bounds mean unless an option overrides that, and the index of the word
/// with the first bound.
fn range_of(verb: Verb) -> Option<(Bounds, usize)> {
    match verb {
        Verb::ZRange | Verb::ZRevRange => Some((Bounds::Ranks, 2)),
        Verb::ZRangeStore => Some((Bounds::Ranks, 3)),
        Verb::ZCount | Verb::ZRangeByScore | Verb::ZRevRangeByScore | Verb::ZRemRangeByScore => {
            Some((Bounds::Scores, 2))
        }
        _ => None,
    }
}

fn respell_range(words: &mut Vec<&[u8]>, mut bounds: Bounds, first: usize) {
    let (mut others, mut count, mut options) = (Vec::new(), None, &words[first + 2..]);
    while let [option, rest @ ..] = options {
        options = rest;
        match (option.to_ascii_uppercase().as_slice(), rest) {
            (b"LIMIT", [offset, given, rest @ ..]) if integer(offset).and(integer(given)).is_some() => {
                count = integer(given);
                options = rest;
                continue;
            }
            (b"LIMIT", _) => return, // the replica names the mistake
            (b"BYSCORE", _) => bounds = Bounds::Scores,
            (b"BYLEX", _) => bounds = Bounds::Names,
            _ => {}
        }
        others.push(*option);
    }
    match bounds {
        Bounds::Ranks if count == Some(-1) => _ = words.splice(first + 2.., others),
        Bounds::Scores => words[first..first + 2].iter_mut().for_each(|bound| *bound = score_bound(bound)),
        Bounds::Ranks | Bounds::Names => {}
    }
}

fn score_bound(bound: &[u8]) -> &[u8] {
    let number = bound.strip_prefix(b"(").unwrap_or(bound);
    let open: &[u8] = match std::str::from_utf8(number).map(str::parse) {
        _ if number.is_empty() => b"(0",
        _ if !number.iter().any(u8::is_ascii_digit) => return bound, // such as `+inf`
        Ok(Ok(f64::INFINITY)) => b"(inf",
        Ok(Ok(f64::NEG_INFINITY)) => b"(-inf",
        _ => return bound,
    };
    &open[usize::from(number.len() == bound.len())..]
}

/// An integer as Redis accepts it: without `+`, blanks or leading zeros.
fn integer(word: &[u8]) -> Option<i64> {
    let number: i64 = std::str::from_utf8(word).ok()?.parse().ok()?;
    (itoa::Buffer::new().format(number).as_bytes() == word).then_some(number)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn words(line: &str) -> Vec<&[u8]> {
        line.split(' ').map(str::as_bytes).collect()
    }

    #[test]
    fn only_what_replicas_would_misread_is_changed() {
        for (sent, expected) in [
            ("substr k -1 -3", "substr k 1 0"),
            ("ZRANGE k 0 -1 LIMIT 0 1 REV limit 2 -1", "ZRANGE k 0 -1 REV"),
            ("ZRANGESTORE ( ( ( 1e309 BYSCORE LIMIT 1 -1", "ZRANGESTORE ( ( (0 inf BYSCORE LIMIT 1 -1"),
            ("ZREMRANGEBYSCORE k (-1e309 ", "ZREMRANGEBYSCORE k (-inf 0"),
        ] {
            assert_eq!(command(&words(sent)), reply::command(&words(expected)), "{sent}");
        }
        for same in [
            "GETRANGE k -3 -1",
            "GETRANGE k 0 -3",
            "GETRANGE k -01 -3",
            "ZRANGE k 0 -1 LIMIT 0 -2",
            "ZRANGE k 0 -1 LIMIT x -1 LIMIT 0 -1",
            "ZRANGE k ( + BYLEX LIMIT 0 -1",
            "ZCOUNT k nan ((",
            "ZREMRANGEBYSCORE k (-Infinity +inf",
            "ZADD k 1e309 (",
        ] {
            assert_eq!(command(&words(same)), reply::command(&words(same)), "{same}");
        }
    }

    proptest! {
        #[test]
        fn name_and_keys_stay_and_once_is_enough(
            name in prop::sample::select(words("GETRANGE ZRANGE ZREVRANGE ZRANGESTORE ZCOUNT ZRANGEBYSCORE")),
            rest in prop::collection::vec(prop::sample::select(words("k ( 0 -1 -3 1e309 LIMIT BYSCORE BYLEX REV ")), 0..9),
        ) {
            let given = [&[name][..], &rest].concat();
            let (sent, text) = (reply::command(&given), command(&given));
            prop_assert!(commands::keys(&sent).eq(commands::keys(&text)));
            let changed: Vec<_> = super::super::strings(&text).expect("a command").collect();
            prop_assert_eq!((changed[0], command(&changed)), (name, text.clone()));
        }
    }
}
