//! List commands that work at any position. Pushes and pops are in `queues.rs`.

use ringraft_net::redis::collection::Kind;
use ringraft_net::redis::commands::Verb;
use ringraft_net::redis::{Version, Words, reply};

use super::super::{Failed, Keyspace, KeyspaceView, bulk_or_null, integer, numbers};
use super::splice::Edit;
use super::{is, span, word};
use crate::state_machine::store::{Members, Splice};

pub(super) fn read(view: KeyspaceView<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let members = view.members(word(words, 1), Kind::List)?;
    match verb {
        Verb::LLen => integer(members.len() as i64, out),
        Verb::LIndex => {
            let found = resolve_index(numbers::integer(word(words, 2))?, members.len());
            bulk_or_null(found.map(|rank| members.name(rank)), view, out)
        }
        Verb::LRange => {
            let (start, end) = (numbers::integer(word(words, 2))?, numbers::integer(word(words, 3))?);
            let span = span(start, end, members.len());
            reply::array(out, span.len());
            span.for_each(|rank| reply::bulk(out, members.name(rank)));
            Ok(())
        }
        _ => find(&members, words, out),
    }
}

/// Resolves a list index. A negative one counts from the end.
fn resolve_index(number: i64, length: usize) -> Option<usize> {
    let index = if number < 0 { number.saturating_add(length as i64) } else { number };
    usize::try_from(index).ok().filter(|index| *index < length)
}

/// `LPOS key element [RANK rank] [COUNT count] [MAXLEN length]`
fn find(members: &Members<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let (mut rank, mut count, mut length) = (1, None, 0);
    let mut options = words.from(3);
    while let Some(option) = options.next() {
        let number = numbers::integer(options.next().ok_or_else(Failed::syntax)?)?;
        let least = |what: &str| Failed::new(format!("ERR {what} can't be negative"));
        match option.to_ascii_uppercase().as_slice() {
            b"RANK" if number == i64::MIN => {
                return Err(Failed::new(format!(
                    "ERR value is out of range, value must between {} and {}",
                    -i64::MAX,
                    i64::MAX
                )));
            }
            b"RANK" if number == 0 => {
                return Err(Failed::new(
                    "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to \
                     start from the end of the list",
                ));
            }
            b"RANK" => rank = number,
            b"COUNT" => count = Some(usize::try_from(number).map_err(|_| least("COUNT"))?),
            b"MAXLEN" => length = usize::try_from(number).map_err(|_| least("MAXLEN"))?,
            _ => return Err(Failed::syntax()),
        }
    }
    let (length, skipped) = (if length == 0 { members.len() } else { length }, rank.unsigned_abs() as usize - 1);
    let matches = members.ranks_of(word(words, 2));
    let wanted = match count {
        None => 1,
        Some(0) => usize::MAX,
        Some(count) => count,
    };
    let found: Vec<usize> = match rank > 0 {
        true => matches.take_while(|index| *index < length).skip(skipped).take(wanted).collect(),
        false => matches.rev().take_while(|index| members.len() - index <= length).skip(skipped).take(wanted).collect(),
    };
    match (count, found.first()) {
        (None, None) => reply::null(out, Version::Three),
        (None, Some(index)) => reply::integer(out, *index as i64),
        (Some(_), _) => {
            reply::array(out, found.len());
            found.iter().for_each(|index| reply::integer(out, *index as i64));
        }
    }
    Ok(())
}

pub(super) fn write(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    keys.change(word(words, 1), Kind::List, |members| match verb {
        Verb::LTrim => trim(members, words, out),
        Verb::LSet => set(members, words, out),
        Verb::LRem => remove(members, words, out),
        _ => insert(members, words, out),
    })
}

/// `LTRIM key start stop`
fn trim(members: &Members<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<Option<Edit>, Failed> {
    let kept = span(numbers::integer(word(words, 2))?, numbers::integer(word(words, 3))?, members.len());
    reply::simple(out, "OK");
    Ok(shorten(members, vec![members.replacing(0..kept.start, []), members.replacing(kept.end..members.len(), [])]))
}

/// `LSET key index element`
fn set(members: &Members<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<Option<Edit>, Failed> {
    let number = numbers::integer(word(words, 2))?;
    if members.len() == 0 {
        return Err(Failed::new("ERR no such key"));
    }
    let rank = resolve_index(number, members.len()).ok_or_else(|| Failed::new("ERR index out of range"))?;
    reply::simple(out, "OK");
    Ok(Some(members.edit(vec![members.replacing(rank..rank + 1, [word(words, 3)])])))
}

/// `LREM key count element`: removes up to `count` from the front, from the back if `count` is negative, or all if it is 0.
fn remove(members: &Members<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<Option<Edit>, Failed> {
    let count = numbers::integer(word(words, 2))?;
    let matches = members.ranks_of(word(words, 3));
    let mut ranks: Vec<usize> = match count {
        0 => matches.collect(),
        1.. => matches.take(count as usize).collect(),
        ..0 => matches.rev().take(count.unsigned_abs() as usize).collect(),
    };
    ranks.sort_unstable();
    reply::integer(out, ranks.len() as i64);
    Ok(shorten(members, members.removing(&ranks)))
}

/// Plans a removal. A command that removes nothing must not look like a change to watchers.
fn shorten(members: &Members<'_>, splices: Vec<Splice>) -> Option<Edit> {
    Some(members.edit(splices)).filter(|edit| members.len() > 0 && edit.value_bytes() != members.value.len())
}

/// `LINSERT key BEFORE|AFTER pivot element`
fn insert(members: &Members<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<Option<Edit>, Failed> {
    let offset = match word(words, 2) {
        side if is(side, "BEFORE") => 0,
        side if is(side, "AFTER") => 1,
        _ => return Err(Failed::syntax()),
    };
    let Some(pivot) = members.ranks_of(word(words, 3)).next() else {
        reply::integer(out, if members.len() == 0 { 0 } else { -1 });
        return Ok(None);
    };
    reply::integer(out, members.len() as i64 + 1);
    let rank = pivot + offset;
    Ok(Some(members.edit(vec![members.replacing(rank..rank, [word(words, 4)])])))
}
