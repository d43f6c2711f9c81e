//! Union, intersection and difference of sorted sets or sets.

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use ringraft_net::redis::Words;
use ringraft_net::redis::collection::Kind;
use ringraft_net::redis::commands::Verb;

use super::super::super::{Failed, Keyspace, KeyspaceView, integer, numbers};
use super::super::{counted_keys, word};
use super::{ScoredMember, build, reply_members, score, sort, store};

/// How a member's scores from several sets are combined.
#[derive(Clone, Copy)]
enum Aggregate {
    Sum,
    Least,
    Most,
}

impl Aggregate {
    fn of(self, left: f64, right: f64) -> f64 {
        let score = match self {
            Self::Sum => left + right,
            // An explicit comparison chooses deterministically between 0.0 and -0.0.
            Self::Least if right < left => right,
            Self::Most if right > left => right,
            Self::Least | Self::Most => left,
        };
        if score.is_nan() { 0.0 } else { score } // infinities of both signs
    }
}

/// `numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM|MIN|MAX] [WITHSCORES] [LIMIT limit]`
struct Combined<'a> {
    entries: Vec<ScoredMember<'a>>,
    has_scores: bool,
    limit: usize,
}

fn combine<'a>(view: KeyspaceView<'a>, verb: Verb, words: &Words<'_>, position: usize) -> Result<Combined<'a>, Failed> {
    let (keys, behind) = counted_keys(words, position)?;
    let (mut weights, mut aggregate, mut has_scores, mut limit) = (vec![1.0; keys.len()], Aggregate::Sum, false, 0);
    let (is_difference, is_stored) = (matches!(verb, Verb::ZDiff | Verb::ZDiffStore), position > 1);
    let mut options = words.from(behind);
    while let Some(option) = options.next() {
        match option.to_ascii_uppercase().as_slice() {
            b"WEIGHTS" if !is_difference && verb != Verb::ZInterCard => {
                for weight in &mut weights {
                    *weight = score(options.next().ok_or_else(Failed::syntax)?, "ERR weight value is not a float")?;
                }
            }
            b"AGGREGATE" if !is_difference && verb != Verb::ZInterCard => {
                aggregate = match options.next().map(<[u8]>::to_ascii_uppercase).as_deref() {
                    Some(b"SUM") => Aggregate::Sum,
                    Some(b"MIN") => Aggregate::Least,
                    Some(b"MAX") => Aggregate::Most,
                    _ => return Err(Failed::syntax()),
                };
            }
            b"WITHSCORES" if !is_stored && verb != Verb::ZInterCard => has_scores = true,
            b"LIMIT" if verb == Verb::ZInterCard => {
                let number = numbers::integer(options.next().ok_or_else(Failed::syntax)?).unwrap_or(-1);
                limit = usize::try_from(number).map_err(|_| Failed::new("ERR LIMIT can't be negative"))?;
            }
            _ => return Err(Failed::syntax()),
        }
    }
    let is_union = matches!(verb, Verb::ZUnion | Verb::ZUnionStore);
    // For each member: its score so far and the number of sets that contain it. Sorted later.
    let (mut found, count) = (HashMap::<&[u8], (f64, usize), FixedState>::default(), keys.len());
    for (position, (key, weight)) in keys.zip(weights).enumerate() {
        for ScoredMember { member, score } in members(view, key)? {
            let weighted = score * weight;
            let weighted = if weighted.is_nan() { 0.0 } else { weighted };
            if position == 0 || is_union {
                let (score, sets) = found.entry(member).or_insert((weighted, 0));
                *score = if *sets == 0 { weighted } else { aggregate.of(*score, weighted) };
                *sets += 1;
            } else if let Some((score, sets)) = found.get_mut(member) {
                *score = if is_difference { *score } else { aggregate.of(*score, weighted) };
                *sets += 1;
            }
        }
    }
    let is_wanted = |sets: usize| is_union || sets == if is_difference { 1 } else { count };
    let wanted = found.into_iter().filter(|(_, (_, sets))| is_wanted(*sets));
    let mut entries: Vec<_> = wanted.map(|(member, (score, _))| ScoredMember { member, score }).collect();
    sort(&mut entries);
    Ok(Combined { entries, has_scores, limit })
}

/// The members of a sorted set, or of a set, where each has the score 1.
fn members<'a>(view: KeyspaceView<'a>, key: &[u8]) -> Result<Vec<ScoredMember<'a>>, Failed> {
    if view.store.get(key).and_then(Kind::of) == Some(Kind::Set) {
        return Ok(view.parts(key, Kind::Set)?.map(|member| ScoredMember { member, score: 1.0 }).collect());
    }
    super::entries(view, key)
}

pub(super) fn read(view: KeyspaceView<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let Combined { entries, has_scores, limit } = combine(view, verb, words, 1)?;
    if verb == Verb::ZInterCard {
        return integer(if limit == 0 { entries.len() } else { entries.len().min(limit) } as i64, out);
    }
    reply_members(entries.into_iter(), has_scores, out);
    Ok(())
}

/// `ZUNIONSTORE destination numkeys key [key ...] ...` and the like.
pub(super) fn write(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let Combined { entries, .. } = combine(keys.view(), verb, words, 2)?;
    let (built, count) = (build(&entries), entries.len());
    store(keys, word(words, 1), &built, count, out)
}
