//! Sorted sets: members ordered by score.

mod change;
mod combine;
mod range;

use std::cmp::Ordering;

use ringraft_net::redis::collection::{Built, Kind, Parts};
use ringraft_net::redis::commands::Verb;
use ringraft_net::redis::{Version, Words, reply};

use self::range::Range;
use super::super::{Failed, Keyspace, KeyspaceView, bulk_or_null, integer};
use super::choice::{RandomChoice, SplitMix64};
use super::{check_reply, is, scan, score_of, word};
use crate::state_machine::store::Members;

/// A member with its score.
#[derive(Clone, Copy, Debug)]
struct ScoredMember<'a> {
    member: &'a [u8],
    score: f64,
}

/// The members of a sorted set, in their order.
fn entries<'a>(view: KeyspaceView<'a>, key: &[u8]) -> Result<Vec<ScoredMember<'a>>, Failed> {
    Ok(scored(view.parts(key, Kind::Sorted)?).collect())
}

fn scored(parts: Parts<'_>) -> impl Iterator<Item = ScoredMember<'_>> {
    parts.pairs().map(|(member, score)| ScoredMember { member, score: score_of(score) })
}

fn member_at<'a>(set: &Members<'a>, rank: usize) -> ScoredMember<'a> {
    let (member, score) = set.pair(rank);
    ScoredMember { member, score: score_of(score) }
}

/// The first rank for which `is_before` is false. It must be false for all later members too.
fn partition_point(set: &Members<'_>, is_before: impl Fn(&ScoredMember<'_>) -> bool) -> usize {
    let mut ranks = 0..set.len();
    while !ranks.is_empty() {
        let middle = ranks.start.midpoint(ranks.end);
        if is_before(&member_at(set, middle)) {
            ranks.start = middle + 1;
        } else {
            ranks.end = middle;
        }
    }
    ranks.start
}

/// Orders by score, then by member. Scores are never NaN, so they always compare.
#[inline]
fn order(left: &ScoredMember<'_>, right: &ScoredMember<'_>) -> Ordering {
    left.score.partial_cmp(&right.score).unwrap_or(Ordering::Equal).then_with(|| left.member.cmp(right.member))
}

fn sort(entries: &mut [ScoredMember<'_>]) {
    entries.sort_by(order);
}

/// Builds a collection from members that are already sorted.
fn build<'a>(entries: impl IntoIterator<Item = &'a ScoredMember<'a>>) -> Built {
    let mut built = Built::new(Kind::Sorted);
    for entry in entries {
        built.push(entry.member);
        built.push(&entry.score.to_le_bytes());
    }
    built
}

/// A score, or `inf` with or without a sign.
fn score(text: &[u8], error: &str) -> Result<f64, Failed> {
    let text = std::str::from_utf8(text).ok().filter(|text| !text.is_empty());
    // Reject a number that overflows to infinity.
    let is_number =
        |text: &str, number: f64| !number.is_nan() && (number.is_finite() || !text.contains(char::is_numeric));
    let number = text.and_then(|text| text.parse::<f64>().ok().filter(|number| is_number(text, *number)));
    number.ok_or_else(|| Failed::new(error))
}

const NO_FLOAT: &str = "ERR value is not a valid float";

/// Writes members to the reply, with their scores if requested.
fn reply_members<'a>(entries: impl ExactSizeIterator<Item = ScoredMember<'a>>, has_scores: bool, out: &mut Vec<u8>) {
    if has_scores {
        reply::pairs(out, entries.len());
    } else {
        reply::array(out, entries.len());
    }
    for entry in entries {
        reply::bulk(out, entry.member);
        if has_scores {
            reply::double(out, entry.score);
        }
    }
}

fn double_or_null(score: Option<f64>, out: &mut Vec<u8>) {
    match score {
        Some(score) => reply::double(out, score),
        None => reply::null(out, Version::Three),
    }
}

pub(super) fn read(view: KeyspaceView<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    if matches!(verb, Verb::ZDiff | Verb::ZInter | Verb::ZInterCard | Verb::ZUnion) {
        return combine::read(view, verb, words, out);
    }
    let key = word(words, 1);
    let range = Range::of(verb, words)?;
    let set = view.members(key, Kind::Sorted)?;
    if let Some(range) = range {
        let found = range.select(&set, view)?;
        if matches!(verb, Verb::ZCount | Verb::ZLexCount) {
            return integer(found.len() as i64, out);
        }
        reply_members(found, range.has_scores, out);
        return Ok(());
    }
    match verb {
        Verb::ZCard => integer(set.len() as i64, out),
        Verb::ZScore => {
            double_or_null(set.ranks_of(word(words, 2)).next().map(|rank| member_at(&set, rank).score), out);
            Ok(())
        }
        Verb::ZMScore => {
            let scores = set.look_up(words.from(2));
            reply::array(out, words.len() - 2);
            words.from(2).for_each(|member| double_or_null(scores.get(member).copied().map(score_of), out));
            Ok(())
        }
        Verb::ZRank | Verb::ZRevRank => rank(&set, verb, words, out),
        Verb::ZRandMember => {
            let choice = RandomChoice::read(words.from(2), "WITHSCORES")?;
            let ranks = choice.indexes(&mut SplitMix64::of_read(view), set.len());
            if choice.count.is_none() {
                return bulk_or_null(ranks.first().map(|rank| set.name(*rank)), view, out);
            }
            check_reply(view.reply_bytes_max, ranks.iter().map(|rank| set.name(*rank)))?;
            reply_members(ranks.into_iter().map(|rank| member_at(&set, rank)), choice.has_values, out);
            Ok(())
        }
        _ => {
            let pairs = view.parts(key, Kind::Sorted)?.pairs().map(|(member, score)| (member, Some(score)));
            scan(pairs, words, |score| reply::decimal(score_of(score)).into_bytes(), out)
        }
    }
}

/// `ZRANK key member [WITHSCORE]`, `ZREVRANK`
fn rank(set: &Members<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let has_score = match words.len() {
        3 => false,
        4 if is(word(words, 3), "WITHSCORE") => true,
        _ => return Err(Failed::syntax()),
    };
    let Some(ascending_rank) = set.ranks_of(word(words, 2)).next() else {
        if has_score {
            reply::null_array(out, Version::Two);
        } else {
            reply::null(out, Version::Three);
        }
        return Ok(());
    };
    let rank = if verb == Verb::ZRank { ascending_rank } else { set.len() - 1 - ascending_rank };
    if !has_score {
        return integer(rank as i64, out);
    }
    reply::array(out, 2);
    reply::integer(out, rank as i64);
    reply::double(out, member_at(set, ascending_rank).score);
    Ok(())
}

pub(super) fn write(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    match verb {
        Verb::ZAdd | Verb::ZIncrBy => change::set(keys, verb, words, out),
        Verb::ZRem | Verb::ZRemRangeByLex | Verb::ZRemRangeByRank | Verb::ZRemRangeByScore => {
            change::remove(keys, verb, words, out)
        }
        Verb::ZPopMin | Verb::ZPopMax => change::pop(keys, verb, words, out),
        Verb::BZPopMin | Verb::BZPopMax => change::pop_first(keys, verb, words, out),
        Verb::ZMPop => change::pop_any(keys, words, 1, out),
        Verb::BZMPop => change::pop_any(keys, words, 2, out),
        Verb::ZRangeStore => {
            let Some(range) = Range::of(verb, words)? else { return Err(Failed::syntax()) };
            let set = keys.view().members(word(words, 2), Kind::Sorted)?;
            let mut found: Vec<_> = range.select(&set, keys.view())?.collect();
            sort(&mut found);
            let (built, count) = (build(&found), found.len());
            store(keys, word(words, 1), &built, count, out)
        }
        _ => combine::write(keys, verb, words, out),
    }
}

/// Replaces the key's value, of any type, with these members and replies with their count.
fn store(keys: &mut Keyspace<'_>, key: &[u8], built: &Built, count: usize, out: &mut Vec<u8>) -> Result<(), Failed> {
    keys.put(key, built)?;
    integer(count as i64, out)
}
