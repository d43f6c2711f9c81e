//! List commands that push and pop members at either end.

use ringraft_net::redis::collection::Kind;
use ringraft_net::redis::commands::Verb;
use ringraft_net::redis::{Version, Words, reply};

use super::super::{Failed, Keyspace};
use super::splice::Edit;
use super::{check_reply, count, count_option, counted_keys, is, word};
use crate::state_machine::store::{Members, Splice};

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

    /// The splice that removes up to `count` members from this end, and these members, outermost first.
    fn removal<'a>(self, members: &Members<'a>, count: usize) -> (Splice, Vec<&'a [u8]>) {
        let count = count.min(members.len());
        let ranks = if self == Self::Left { 0..count } else { members.len() - count..members.len() };
        let mut taken: Vec<_> = ranks.clone().map(|rank| members.name(rank)).collect();
        if self == Self::Right {
            taken.reverse();
        }
        (members.replacing(ranks, []), taken)
    }

    /// The list after splices that remove members from this end. Only the right end repairs an irregular list.
    fn edit(self, members: &Members<'_>, splices: Vec<Splice>) -> Edit {
        if self == Self::Left { members.edit_verbatim(splices) } else { members.edit(splices) }
    }

    /// The list without up to `count` members at this end, and these members, outermost first.
    fn take<'a>(self, members: &Members<'a>, count: usize) -> (Edit, Vec<&'a [u8]>) {
        let (splice, taken) = self.removal(members, count);
        (self.edit(members, vec![splice]), taken)
    }

    /// The splice that pushes `new` onto this end, one member after the other.
    fn pushing(self, members: &Members<'_>, new: &[&[u8]]) -> Splice {
        match self {
            Self::Left => members.replacing(0..0, new.iter().rev().copied()),
            Self::Right => members.appending(new.iter().copied()),
        }
    }
}

/// `LPUSH key element [element ...]` and the like. Those that end with X push only onto an existing list.
pub(super) fn push(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let end = if matches!(verb, Verb::LPush | Verb::LPushX) { ListEnd::Left } else { ListEnd::Right };
    keys.change(word(words, 1), Kind::List, |members| {
        if members.len() == 0 && matches!(verb, Verb::LPushX | Verb::RPushX) {
            reply::integer(out, 0);
            return Ok(None);
        }
        let new: Vec<&[u8]> = words.from(2).collect();
        reply::integer(out, (members.len() + new.len()) as i64);
        Ok(Some(members.edit_verbatim(vec![end.pushing(members, &new)])))
    })
}

/// `LPOP key [count]`, `RPOP key [count]`
pub(super) fn pop(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let key = word(words, 1);
    if words.len() > 3 {
        let name = if verb == Verb::LPop { "lpop" } else { "rpop" };
        return Err(Failed::new(format!("ERR wrong number of arguments for '{name}' command")));
    }
    let count = count(words, 2)?;
    let members = keys.view().members(key, Kind::List)?;
    let is_there = members.len() > 0;
    let (rest, taken) =
        if verb == Verb::LPop { ListEnd::Left } else { ListEnd::Right }.take(&members, count.unwrap_or(1));
    drop(members);
    check_reply(keys.reply_bytes_max, taken.iter().copied())?;
    match (count, taken.first()) {
        (None, _) if !is_there => reply::null(out, Version::Three),
        _ if !is_there => reply::null_array(out, Version::Two),
        (None, Some(member)) => reply::bulk(out, member),
        _ => reply_members(&taken, out),
    }
    if !taken.is_empty() {
        keys.edit_all([(key, rest)])?;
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
        let (rest, taken) = end.take(&keys.view().members(key, Kind::List)?, 1);
        if let Some(member) = taken.first() {
            reply_members(&[key, member], out);
            return keys.edit_all([(key, rest)]);
        }
    }
    reply::null_array(out, Version::Two);
    Ok(())
}

fn reply_members(members: &[&[u8]], out: &mut Vec<u8>) {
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
    let members = keys.view().members(source, Kind::List)?;
    let (removal, taken) = from.removal(&members, 1);
    let Some(member) = taken.first().copied() else {
        reply::null(out, Version::Three);
        return Ok(());
    };
    reply::bulk(out, member);
    if source == destination {
        let push = match (from, to) {
            (ListEnd::Right, ListEnd::Right) => members.replacing(members.len()..members.len(), [member]),
            _ => to.pushing(&members, &[member]),
        };
        let rotated = from.edit(&members, vec![removal, push]);
        drop(members);
        return keys.edit_all([(source, rotated)]);
    }
    let others = keys.view().members(destination, Kind::List)?;
    let shorter = from.edit(&members, vec![removal]);
    let longer = others.edit_verbatim(vec![to.pushing(&others, &[member])]);
    drop((members, others));
    keys.edit_all([(source, shorter), (destination, longer)])
}

/// `LMPOP numkeys key [key ...] LEFT|RIGHT [COUNT count]`: from the first list that has members.
pub(super) fn pop_any(
    keys: &mut Keyspace<'_>,
    words: &Words<'_>,
    position: usize,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    let (names, behind) = counted_keys(words, position)?;
    let end = ListEnd::read(word(words, behind))?;
    let wanted = count_option(words, behind + 1)?;
    for key in names {
        let (rest, taken) = end.take(&keys.view().members(key, Kind::List)?, wanted);
        if taken.is_empty() {
            continue;
        }
        check_reply(keys.reply_bytes_max, taken.iter().copied())?;
        reply::array(out, 2);
        reply::bulk(out, key);
        reply_members(&taken, out);
        return keys.edit_all([(key, rest)]);
    }
    reply::null_array(out, Version::Two);
    Ok(())
}
