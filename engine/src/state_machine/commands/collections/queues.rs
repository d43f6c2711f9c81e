//! List commands that push and pop members at either end.

use ringraft_net::redis::collection::{Built, Kind, Parts};
use ringraft_net::redis::commands::Verb;
use ringraft_net::redis::{Version, Words, reply};

use super::super::{Failed, Keyspace, integer};
use super::splice::{EMPTY_BYTES, replacing};
use super::{check_reply, count, count_option, counted_keys, is, word};

/// An end of a list.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ListEnd {
    Left,
    Right,
}

impl ListEnd {
    fn read(word: &[u8]) -> Result<Self, Failed> {
        match word {
            word if is(word, "LEFT") => Ok(Self::Left),
            word if is(word, "RIGHT") => Ok(Self::Right),
            _ => Err(Failed::syntax()),
        }
    }

    /// Removes `count` members from this end. Returns the remaining list and the removed members, outermost first.
    fn take<'a>(self, mut members: Parts<'a>, count: usize) -> (Built, Vec<&'a [u8]>) {
        let mut rest = Built::new(Kind::List);
        if self == Self::Left {
            let taken = members.by_ref().take(count).collect();
            rest.push_all(members);
            return (rest, taken);
        }
        let stay = members.count().saturating_sub(count);
        rest.extend(members.by_ref().take(stay));
        let mut taken: Vec<_> = members.collect();
        taken.reverse();
        (rest, taken)
    }

    /// The list with another member at this end.
    fn add(self, members: Parts<'_>, new: &[u8]) -> Built {
        let mut built = Built::new(Kind::List);
        if self == Self::Left {
            built.push(new);
            built.push_all(members);
        } else {
            built.push_all(members);
            built.push(new);
        }
        built
    }
}

/// `LPUSH key element [element ...]` and the like. Those that end with X push only onto an existing list.
pub(super) fn push(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let (key, members) = (word(words, 1), keys.view().parts(word(words, 1), Kind::List)?);
    let length = members.count();
    if length == 0 && matches!(verb, Verb::LPushX | Verb::RPushX) {
        return integer(0, out);
    }
    let (new, end): (Vec<&[u8]>, _) = (words.from(2).collect(), keys.stored_end(key));
    let splice = match verb {
        Verb::LPush | Verb::LPushX => replacing(EMPTY_BYTES..EMPTY_BYTES, new.iter().rev().copied()),
        _ => replacing(end..end, new.iter().copied()),
    };
    keys.splice(key, Kind::List, end, &[splice])?;
    integer((length + new.len()) as i64, out)
}

/// `LPOP key [count]`, `RPOP key [count]`
pub(super) fn pop(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let key = word(words, 1);
    if words.len() > 3 {
        let name = if verb == Verb::LPop { "lpop" } else { "rpop" };
        return Err(Failed::new(format!("ERR wrong number of arguments for '{name}' command")));
    }
    let count = count(words, 2)?;
    let members = keys.view().parts(key, Kind::List)?;
    let is_there = members.clone().next().is_some();
    let (rest, taken) =
        if verb == Verb::LPop { ListEnd::Left } else { ListEnd::Right }.take(members, count.unwrap_or(1));
    check_reply(keys.reply_bytes_max, taken.iter().copied())?;
    match (count, taken.first()) {
        (None, _) if !is_there => reply::null(out, Version::Three),
        _ if !is_there => reply::null_array(out, Version::Two),
        (None, Some(member)) => reply::bulk(out, member),
        _ => tell(&taken, out),
    }
    if !taken.is_empty() {
        keys.rewrite(key, &rest)?;
    }
    Ok(())
}

/// `BLPOP key [key ...] timeout`, `BRPOP`: from the first list that has members.
pub(super) fn pop_first(
    keys: &mut Keyspace<'_>,
    verb: Verb,
    words: &Words<'_>,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    let end = if verb == Verb::BLPop { ListEnd::Left } else { ListEnd::Right };
    for key in words.from(1).take(words.len() - 2) {
        let (rest, taken) = end.take(keys.view().parts(key, Kind::List)?, 1);
        if let Some(member) = taken.first() {
            tell(&[key, member], out);
            return keys.rewrite(key, &rest);
        }
    }
    reply::null_array(out, Version::Two);
    Ok(())
}

fn tell(members: &[&[u8]], out: &mut Vec<u8>) {
    reply::array(out, members.len());
    members.iter().for_each(|member| reply::bulk(out, member));
}

/// `LMOVE source destination LEFT|RIGHT LEFT|RIGHT`, and `RPOPLPUSH`
pub(super) fn move_one(
    keys: &mut Keyspace<'_>,
    verb: Verb,
    words: &Words<'_>,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    let (source, destination) = (word(words, 1), word(words, 2));
    let (from, to) = match verb {
        Verb::RPopLPush | Verb::BRPopLPush => (ListEnd::Right, ListEnd::Left),
        _ => (ListEnd::read(word(words, 3))?, ListEnd::read(word(words, 4))?),
    };
    let (rest, taken) = from.take(keys.view().parts(source, Kind::List)?, 1);
    let Some(member) = taken.first().copied() else {
        reply::null(out, Version::Three);
        return Ok(());
    };
    reply::bulk(out, member);
    if source == destination {
        let built = to.add(Parts::of(rest.value()), member);
        return keys.rewrite(source, &built);
    }
    let built = to.add(keys.view().parts(destination, Kind::List)?, member);
    keys.admit(&[&rest, &built])?;
    keys.replace(source, &rest);
    keys.replace(destination, &built);
    Ok(())
}

/// `LMPOP numkeys key [key ...] LEFT|RIGHT [COUNT count]`: from the first list that has members.
pub(super) fn pop_any(
    keys: &mut Keyspace<'_>,
    words: &Words<'_>,
    place: usize,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    let (names, behind) = counted_keys(words, place)?;
    let end = ListEnd::read(word(words, behind))?;
    let wanted = count_option(words, behind + 1)?;
    for key in names {
        let members = keys.view().parts(key, Kind::List)?;
        let (rest, taken) = end.take(members, wanted);
        if taken.is_empty() {
            continue;
        }
        check_reply(keys.reply_bytes_max, taken.iter().copied())?;
        reply::array(out, 2);
        reply::bulk(out, key);
        tell(&taken, out);
        return keys.rewrite(key, &rest);
    }
    reply::null_array(out, Version::Two);
    Ok(())
}
