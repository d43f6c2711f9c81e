//! Code shared by the commands for hashes, lists, sets and sorted sets.
//!
//! A collection is one value, see [`ringraft_net::redis::collection`], and has the same size limit as any value. A command
//! finds members by an index (`store/members.rs`), and changes them in place (`splice.rs`).
//! Invariants: a collection without members is absent; a change keeps the key's expiry time; a command that fails has
//! changed none of its keys; each use of a collection is charged (`budget.rs`), so their number is part of the log's format.

mod choice;
mod hashes;
mod lists;
mod queues;
mod sets;
mod sorted;
mod splice;

use ringraft_net::redis::collection::{Kind, Parts};
use ringraft_net::redis::commands::{self, Verb};
use ringraft_net::redis::{WRONG_TYPE, Words, reply};

use super::budget::Work;
use super::pattern::Pattern;
use super::{Content, Failed, Keyspace, KeyspaceView, numbers};
use crate::state_machine::store::Members;

impl<'a> KeyspaceView<'a> {
    /// The value of a key that is a string.
    pub(super) fn text(&self, key: &[u8]) -> Result<Option<&'a [u8]>, Failed> {
        let value = self.store.get(key);
        let is_text = value.is_none_or(|value| Kind::of(value).is_none());
        if is_text { Ok(value) } else { Err(Failed::new(WRONG_TYPE)) }
    }

    /// The value of a string key, with its expiry time.
    pub(super) fn content(&self, key: &[u8]) -> Result<Option<Content<'a>>, Failed> {
        self.text(key)?;
        Ok(self.store.item(key).map(|item| item.content()))
    }

    /// The type name that `TYPE` returns for a key.
    pub(super) fn kind(&self, key: &[u8]) -> &'static str {
        self.store.get(key).map_or("none", |value| Kind::of(value).map_or("string", Kind::name))
    }

    /// The value of a key that is a collection of this kind; `None` if the key is absent.
    fn collection(&self, key: &[u8], kind: Kind) -> Result<Option<&'a [u8]>, Failed> {
        let value = self.store.get(key);
        if value.is_none_or(|value| Kind::of(value) == Some(kind)) { Ok(value) } else { Err(Failed::new(WRONG_TYPE)) }
    }

    /// The parts of a collection, for a command that reads all of them. An absent key has none.
    fn parts(&self, key: &[u8], kind: Kind) -> Result<Parts<'a>, Failed> {
        let Some(value) = self.collection(key, kind)? else { return Ok(Parts::default()) };
        self.charge(&[(Work::Read, value.len())])?;
        Ok(Parts::of(value))
    }

    /// The members of a collection, for a command that needs only some of them. An absent key has none.
    fn members(&self, key: &[u8], kind: Kind) -> Result<Members<'a>, Failed> {
        let value = self.collection(key, kind)?;
        if let Some(value) = value {
            self.charge(&[(Work::Search(key), value.len())])?;
        }
        let members = self.store.members(key, value.unwrap_or_default(), kind, &self.budget.compared);
        if !members.is_regular() {
            self.charge(&[(Work::Filter, members.value.len())])?;
        }
        Ok(members)
    }
}

/// The score that these bytes of a sorted set stand for.
fn score_of(bytes: &[u8]) -> f64 {
    let score = bytes.try_into().map_or(0.0, f64::from_le_bytes);
    if score.is_nan() { 0.0 } else { score }
}

/// Carries out a command that reads collections.
pub(super) fn read(view: KeyspaceView<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    use Verb as V;
    match verb {
        V::HExists | V::HGet | V::HGetAll | V::HKeys | V::HLen | V::HMGet => hashes::read(view, verb, words, out),
        V::HRandField | V::HScan | V::HStrLen | V::HVals => hashes::read(view, verb, words, out),
        V::LIndex | V::LLen | V::LPos | V::LRange => lists::read(view, verb, words, out),
        V::SCard | V::SDiff | V::SInter | V::SInterCard | V::SIsMember | V::SMIsMember => {
            sets::read(view, verb, words, out)
        }
        V::SMembers | V::SRandMember | V::SScan | V::SUnion => sets::read(view, verb, words, out),
        _ => sorted::read(view, verb, words, out),
    }
}

/// Carries out a command that changes collections.
pub(super) fn write(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    use Verb as V;
    match verb {
        V::HDel | V::HIncrBy | V::HIncrByFloat | V::HMSet | V::HSet | V::HSetNx => {
            hashes::write(keys, verb, words, out)
        }
        V::LInsert | V::LRem | V::LSet | V::LTrim => lists::write(keys, verb, words, out),
        V::LPush | V::LPushX | V::RPush | V::RPushX => queues::push(keys, verb, words, out),
        V::LPop | V::RPop => queues::pop(keys, verb, words, out),
        V::BLPop | V::BRPop => queues::pop_first(keys, verb, words, out),
        V::LMove | V::RPopLPush | V::BLMove | V::BRPopLPush => queues::move_one(keys, verb, words, out),
        V::LMPop => queues::pop_any(keys, words, 1, out),
        V::BLMPop => queues::pop_any(keys, words, 2, out),
        V::SAdd | V::SDiffStore | V::SInterStore | V::SMove | V::SPop | V::SRem | V::SUnionStore => {
            sets::write(keys, verb, words, out)
        }
        _ => sorted::write(keys, verb, words, out),
    }
}

/// The overhead of one member in a reply, including a score.
pub(super) const REPLY_OVERHEAD_BYTES: usize = 48;

/// Checks that the members fit in one reply. Call it before removing them: the reply is stored and must fit in a
/// snapshot.
fn check_reply<'a>(reply_bytes_max: usize, members: impl Iterator<Item = &'a [u8]>) -> Result<(), Failed> {
    let bytes: usize = members.map(|member| member.len() + REPLY_OVERHEAD_BYTES).sum();
    let text = "ERR the reply is too long: ask for fewer members at once";
    if bytes <= reply_bytes_max { Ok(()) } else { Err(Failed::limit(text)) }
}

fn word<'a>(words: &Words<'a>, position: usize) -> &'a [u8] {
    words.get(position).unwrap_or_default()
}

fn is(word: &[u8], name: &str) -> bool {
    word.eq_ignore_ascii_case(name.as_bytes())
}

/// Parses the optional count argument at this position.
fn count(words: &Words<'_>, position: usize) -> Result<Option<usize>, Failed> {
    let Some(word) = words.get(position) else { return Ok(None) };
    let count = usize::try_from(numbers::integer(word)?);
    count.map(Some).map_err(|_| Failed::new("ERR value is out of range, must be positive"))
}

/// `[COUNT count]` at the end of a command; 1 without it.
fn count_option(words: &Words<'_>, position: usize) -> Result<usize, Failed> {
    let wanted = match words.len().saturating_sub(position) {
        0 => 1,
        2 if is(word(words, position), "COUNT") => count(words, position + 1).ok().flatten().unwrap_or(0),
        _ => return Err(Failed::syntax()),
    };
    if wanted == 0 { Err(Failed::new("ERR count should be greater than 0")) } else { Ok(wanted) }
}

/// The part of `length` members from `start` to `end`, both included; negative indexes count from the end.
fn span(start: i64, end: i64, length: usize) -> std::ops::Range<usize> {
    let length = length as i64;
    let resolve = |index: i64| if index < 0 { index.saturating_add(length) } else { index };
    let (start, end) = (resolve(start).max(0), resolve(end).min(length - 1));
    if start <= end { start as usize..end as usize + 1 } else { 0..0 }
}

/// Parses `numkeys key [key ...]` at this position. Also returns the position after the keys.
fn counted_keys<'a>(
    words: &Words<'a>,
    position: usize,
) -> Result<(impl ExactSizeIterator<Item = &'a [u8]> + Clone + use<'a>, usize), Failed> {
    let count = numbers::integer(word(words, position)).ok().and_then(|count| usize::try_from(count).ok()).unwrap_or(0);
    let behind = position.saturating_add(1).saturating_add(count);
    if count == 0 || behind > words.len() {
        return Err(Failed::new(commands::wrong_count(words.text())));
    }
    Ok((words.from(position + 1).take(count), behind))
}

/// `key cursor [MATCH pattern] [COUNT count] [NOVALUES|NOSCORES]`: one call returns the whole collection, so the next
/// cursor is always 0.
fn scan<'a>(
    parts: impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)>,
    words: &Words<'_>,
    show: impl Fn(&[u8]) -> Vec<u8>,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    let cursor = std::str::from_utf8(word(words, 2)).ok().and_then(|cursor| cursor.parse::<u64>().ok());
    let Some(cursor) = cursor else { return Err(Failed::new("ERR invalid cursor")) };
    let (mut pattern, mut has_values, mut options) = (None, true, words.from(3));
    while let Some(option) = options.next() {
        match option.to_ascii_uppercase().as_slice() {
            b"MATCH" => pattern = Some(Pattern::check(options.next().ok_or_else(Failed::syntax)?)?),
            b"COUNT" if numbers::integer(options.next().ok_or_else(Failed::syntax)?)? > 0 => {}
            b"NOVALUES" if is(word(words, 0), "HSCAN") => has_values = false,
            b"NOSCORES" if is(word(words, 0), "ZSCAN") => has_values = false,
            _ => return Err(Failed::syntax()),
        }
    }
    let pattern = pattern.map(Pattern::parse).transpose()?;
    let is_wanted = |part: &[u8]| pattern.as_ref().is_none_or(|pattern| pattern.matches(part));
    let (mut found, mut count) = (Vec::new(), 0);
    for (part, value) in parts.filter(|(part, _)| cursor == 0 && is_wanted(part)) {
        reply::bulk(&mut found, part);
        count += 1;
        if let Some(value) = value
            && has_values
        {
            reply::bulk(&mut found, &show(value));
            count += 1;
        }
    }
    reply::array(out, 2);
    reply::bulk(out, b"0");
    reply::array(out, count);
    out.extend_from_slice(&found);
    Ok(())
}

#[cfg(test)]
mod tests;
