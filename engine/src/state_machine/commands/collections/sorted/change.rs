//! Commands that add or remove members of a sorted set, or change their scores.

use std::collections::BTreeMap;

use ringraft_net::redis::collection::Kind;
use ringraft_net::redis::commands::Verb;
use ringraft_net::redis::{Version, Words, reply};

use super::super::super::{Failed, Keyspace};
use super::super::splice::{Edit, remove_ranks};
use super::super::{check_reply, count, count_option, counted_keys, is, word};
use super::{NO_FLOAT, Range, ScoredMember, build, member_at, order, partition_point, reply_members, score, sort};
use crate::state_machine::store::Members;

/// The options of `ZADD`.
#[derive(Clone, Copy, Default)]
struct AddOptions {
    only_new: bool,
    only_old: bool,
    only_greater: bool,
    only_less: bool,
    /// `CH`: the reply also counts members whose score changed.
    counts_changed: bool,
    adds: bool,
}

impl AddOptions {
    /// Parses a command's options. Also returns the position of its first score.
    fn read(words: &Words<'_>) -> Result<(Self, usize), Failed> {
        let (mut options, mut position) = (Self::default(), 2);
        loop {
            match word(words, position).to_ascii_uppercase().as_slice() {
                b"NX" => options.only_new = true,
                b"XX" => options.only_old = true,
                b"GT" => options.only_greater = true,
                b"LT" => options.only_less = true,
                b"CH" => options.counts_changed = true,
                b"INCR" => options.adds = true,
                _ => break,
            }
            position += 1;
        }
        let pairs = words.len().saturating_sub(position);
        if pairs == 0 || !pairs.is_multiple_of(2) {
            return Err(Failed::syntax());
        }
        if options.only_new && options.only_old {
            return Err(Failed::new("ERR XX and NX options at the same time are not compatible"));
        }
        if u8::from(options.only_new) + u8::from(options.only_greater) + u8::from(options.only_less) > 1 {
            return Err(Failed::new("ERR GT, LT, and/or NX options at the same time are not compatible"));
        }
        if options.adds && pairs > 2 {
            return Err(Failed::new("ERR INCR option supports a single increment-element pair"));
        }
        Ok((options, position))
    }

    /// The score that a member gets; `None`: it stays as it is.
    fn score(self, before: Option<f64>, given: f64) -> Result<Option<f64>, Failed> {
        let Some(before) = before else { return Ok((!self.only_old).then_some(given)) };
        let score = if self.adds { before + given } else { given };
        if score.is_nan() {
            return Err(Failed::new("ERR resulting score is not a number (NaN)"));
        }
        let stays = self.only_new || self.only_greater && score <= before || self.only_less && score >= before;
        Ok((!stays).then_some(score))
    }
}

/// `ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]`, `ZINCRBY key increment member`
pub(super) fn set(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let (options, position) = match verb {
        Verb::ZIncrBy => (AddOptions { adds: true, ..AddOptions::default() }, 2),
        _ => AddOptions::read(words)?,
    };
    let given = words.from(position).step_by(2).zip(words.from(position + 1).step_by(2));
    let given = given.map(|(text, member)| Ok(ScoredMember { member, score: score(text, NO_FLOAT)? }));
    let given = given.collect::<Result<Vec<_>, Failed>>()?;
    keys.change(word(words, 1), Kind::Sorted, |set| {
        let named_ranks = set.ranks_of_all(given.iter().map(|entry| entry.member));
        let ranks: BTreeMap<&[u8], usize> = named_ranks.iter().map(|rank| (set.name(*rank), *rank)).collect();
        let (mut scores, mut added, mut changed, mut last) = (BTreeMap::new(), 0, 0, None);
        for ScoredMember { member, score } in given {
            let stored = || ranks.get(member).map(|rank| member_at(set, *rank).score);
            let before = scores.get(member).copied().or_else(stored);
            last = options.score(before, score)?;
            if let Some(score) = last {
                added += i64::from(before.is_none());
                changed += i64::from(before.is_some() && before != last);
                scores.insert(member, score);
            }
        }
        match options.adds {
            true => super::double_or_null(last, out),
            false => reply::integer(out, added + if options.counts_changed { changed } else { 0 }),
        }
        if added + changed == 0 {
            return Ok(None);
        }
        let new = scores.into_iter().map(|(member, score)| ScoredMember { member, score }).collect();
        let has_duplicates = ranks.len() < named_ranks.len();
        Ok(Some(if set.is_regular() && !has_duplicates {
            insert(set, new, &ranks)
        } else {
            sort_anew(set, new, &ranks)
        }))
    })
}

/// Puts members where they belong in a regular set. `ranks` says where the set has them now.
fn insert(set: &Members<'_>, mut new: Vec<ScoredMember<'_>>, ranks: &BTreeMap<&[u8], usize>) -> Edit {
    sort(&mut new);
    let mut splices = Vec::new();
    for entry in new {
        let rank = partition_point(set, |stored| order(stored, &entry).is_lt());
        splices.push(set.replacing(rank..rank, [entry.member, &entry.score.to_le_bytes()]));
        if let Some(old_rank) = ranks.get(entry.member) {
            splices.append(&mut set.removing(&[*old_rank]));
        }
    }
    set.edit(splices)
}

/// Like [`insert`], for a set that is absent or that a client has set itself.
fn sort_anew<'a>(set: &Members<'a>, new: Vec<ScoredMember<'a>>, ranks: &BTreeMap<&[u8], usize>) -> Edit {
    let mut entries: Vec<_> = (0..set.len()).map(|rank| member_at(set, rank)).collect();
    for entry in new {
        match ranks.get(entry.member) {
            Some(rank) => entries[*rank] = entry,
            None => entries.push(entry),
        }
    }
    sort(&mut entries);
    build(&entries).into()
}

/// `ZREM key member [member ...]`, and the commands that remove a range.
pub(super) fn remove(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let key = word(words, 1);
    let Some(range) = Range::of(verb, words)? else { return keys.remove_named(key, Kind::Sorted, words.from(2), out) };
    let set = keys.view().members(key, Kind::Sorted)?;
    // A name that the set has twice goes with both scores.
    let ranks = set.ranks_of_all(range.select(&set, keys.view())?.map(|entry| entry.member));
    let edit = remove_ranks(&set, &ranks, out);
    drop(set);
    edit.map_or(Ok(()), |edit| keys.edit_all([(key, edit)]))
}

/// Pops the members with the lowest or highest scores and passes them to the callback. Returns whether there were any.
fn take(
    keys: &mut Keyspace<'_>,
    key: &[u8],
    is_lowest: bool,
    count: usize,
    mut on_taken: impl FnMut(Vec<ScoredMember<'_>>),
) -> Result<bool, Failed> {
    let reply_bytes_max = keys.reply_bytes_max;
    let mut has_taken = false;
    keys.change(key, Kind::Sorted, |set| {
        let count = count.min(set.len());
        if count == 0 {
            return Ok(None);
        }
        let ranks = if is_lowest { 0..count } else { set.len() - count..set.len() };
        let mut taken: Vec<_> = ranks.clone().map(|rank| member_at(set, rank)).collect();
        if !is_lowest {
            taken.reverse();
        }
        check_reply(reply_bytes_max, taken.iter().map(|entry| entry.member))?;
        on_taken(taken);
        has_taken = true;
        Ok(Some(set.edit(vec![set.replacing(ranks, [])])))
    })?;
    Ok(has_taken)
}

/// `ZPOPMIN key [count]`, `ZPOPMAX key [count]`
pub(super) fn pop(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    if words.len() > 3 {
        return Err(Failed::syntax());
    }
    let wanted = count(words, 2)?;
    let is_done = take(keys, word(words, 1), verb == Verb::ZPopMin, wanted.unwrap_or(1), |taken| match wanted {
        Some(_) => reply_members(taken.into_iter(), true, out),
        None => reply_flat(&[], &taken, out), // without a list around it
    })?;
    if !is_done {
        reply::array(out, 0);
    }
    Ok(())
}

/// Writes one flat array: the words in `before`, then a member and its score.
fn reply_flat(before: &[&[u8]], taken: &[ScoredMember<'_>], out: &mut Vec<u8>) {
    reply::array(out, before.len() + 2);
    before.iter().for_each(|word| reply::bulk(out, word));
    for entry in taken {
        reply::bulk(out, entry.member);
        reply::double(out, entry.score);
    }
}

/// `BZPOPMIN key [key ...] timeout`, `BZPOPMAX`: from the first sorted set that has members.
pub(super) fn pop_first(
    keys: &mut Keyspace<'_>,
    verb: Verb,
    words: &Words<'_>,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    for key in words.from(1).take(words.len() - 2) {
        if take(keys, key, verb == Verb::BZPopMin, 1, |taken| reply_flat(&[key], &taken, out))? {
            return Ok(());
        }
    }
    reply::null_array(out, Version::Two);
    Ok(())
}

/// `ZMPOP numkeys key [key ...] MIN|MAX [COUNT count]`: from the first sorted set that has members.
pub(super) fn pop_any(
    keys: &mut Keyspace<'_>,
    words: &Words<'_>,
    position: usize,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    let (names, behind) = counted_keys(words, position)?;
    let is_lowest = match word(words, behind) {
        side if is(side, "MIN") => true,
        side if is(side, "MAX") => false,
        _ => return Err(Failed::syntax()),
    };
    let wanted = count_option(words, behind + 1)?;
    for key in names {
        let is_done = take(keys, key, is_lowest, wanted, |taken| {
            reply::array(out, 2);
            reply::bulk(out, key);
            reply_nested(&taken, out);
        })?;
        if is_done {
            return Ok(());
        }
    }
    reply::null_array(out, Version::Two);
    Ok(())
}

/// Writes each member and its score as a two-element array, whatever protocol version the client uses.
fn reply_nested(entries: &[ScoredMember<'_>], out: &mut Vec<u8>) {
    reply::array(out, entries.len());
    entries.iter().for_each(|entry| reply_flat(&[], std::slice::from_ref(entry), out));
}
