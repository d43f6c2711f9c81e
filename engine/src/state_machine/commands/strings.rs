//! Strings: set, read and changed, as a whole or in part.

use std::collections::BTreeMap;

use ringraft_net::redis::collection::{Kind, NOT_A_STRING};
use ringraft_net::redis::commands::{Command, Verb};
use ringraft_net::redis::{Version, Words, reply};

use super::budget::Work;
use super::expiry::Expiry;
use super::{CommandRules, Content, Failed, Keyspace, KeyspaceView, bulk_or_null, integer, numbers, ok};

/// The condition under which a `SET` takes effect.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SetCondition<'a> {
    Always,
    IsAbsent,
    IsThere,
    Is(&'a [u8]),
}

impl SetCondition<'_> {
    fn holds(self, current: Option<&[u8]>) -> bool {
        match self {
            Self::Always => true,
            Self::IsAbsent => current.is_none(),
            Self::IsThere => current.is_some(),
            Self::Is(expected) => current == Some(expected),
        }
    }
}

/// `SET key value [NX | XX | IFEQ value] [GET] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL]`
pub(super) fn set(keys: &mut Keyspace<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let (key, value) = (words.get(1).unwrap_or_default(), words.get(2).unwrap_or_default());
    let (mut condition, mut returns_old, mut expiry) = (None, false, None);
    let mut options = words.from(3);
    while let Some(option) = options.next() {
        let wanted = match option.to_ascii_uppercase().as_slice() {
            b"NX" => SetCondition::IsAbsent,
            b"XX" => SetCondition::IsThere,
            b"IFEQ" => SetCondition::Is(options.next().ok_or_else(Failed::syntax)?),
            b"GET" => {
                returns_old = true;
                continue;
            }
            _ => {
                let read = Expiry::read(option, &mut options, "set")?.ok_or_else(Failed::syntax)?;
                if expiry.replace(read).is_some_and(|before| before != read) {
                    return Err(Failed::syntax());
                }
                continue;
            }
        };
        if condition.replace(wanted).is_some_and(|before| before != wanted) {
            return Err(Failed::syntax());
        }
    }
    let expires_ms = expiry.unwrap_or(Expiry::Never).time(keys, key, "set")?;
    let condition = condition.unwrap_or(SetCondition::Always);
    let needs_text = returns_old || matches!(condition, SetCondition::Is(_));
    let current = if needs_text { keys.view().text(key)? } else { keys.store.get(key) };
    let is_done = condition.holds(current);
    match (returns_old, is_done) {
        (true, _) => bulk_or_null(current, keys.view(), out)?,
        (false, true) => reply::simple(out, "OK"),
        (false, false) => reply::null(out, Version::Three),
    }
    if is_done { keys.set(key, Content { value, expires_ms }) } else { Ok(()) }
}

/// `SETEX key seconds value`, `PSETEX key milliseconds value`
pub(super) fn set_expiring(
    keys: &mut Keyspace<'_>,
    command: &Command,
    words: &Words<'_>,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    let (key, time, value) = (words.get(1), words.get(2), words.get(3));
    let (key, option) = (key.unwrap_or_default(), if command.verb == Verb::SetEx { &b"EX"[..] } else { b"PX" });
    let expiry = Expiry::read(option, &mut time.into_iter(), command.name)?.ok_or_else(Failed::syntax)?;
    let expires_ms = expiry.time(keys, key, command.name)?;
    keys.set(key, Content { value: value.unwrap_or_default(), expires_ms })?;
    ok(out)
}

/// Sets keys if none of them has a value.
pub(super) fn set_new<'a>(
    keys: &mut Keyspace<'_>,
    pairs: impl Iterator<Item = (&'a [u8], &'a [u8])>,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    let pairs: BTreeMap<_, _> = pairs.collect(); // for a duplicate key, the last value wins
    let is_done = pairs.keys().all(|key| keys.store.get(key).is_none());
    if is_done {
        set_each(keys, pairs.iter().map(|(key, value)| (*key, *value)))?;
    }
    integer(i64::from(is_done), out)
}

pub(super) fn set_all(keys: &mut Keyspace<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    set_each(keys, pairs(words, "mset")?)?;
    ok(out)
}

/// Sets all keys or none. No value can be too long: each is one argument, and arguments have the same limit.
fn set_each<'a>(
    keys: &mut Keyspace<'_>,
    pairs: impl Iterator<Item = (&'a [u8], &'a [u8])> + Clone,
) -> Result<(), Failed> {
    keys.view().charge(&[(Work::Set, pairs.clone().map(|(_, value)| value.len()).sum())])?;
    pairs.for_each(|(key, value)| keys.set_charged(key, Content::lasting(value)));
    Ok(())
}

/// Keys with their values.
pub(super) fn pairs<'a>(
    words: &Words<'a>,
    name: &str,
) -> Result<impl Iterator<Item = (&'a [u8], &'a [u8])> + Clone + use<'a>, Failed> {
    if words.len().is_multiple_of(2) {
        return Err(Failed::new(format!("ERR wrong number of arguments for '{name}' command")));
    }
    let all = words.from(1);
    Ok(all.clone().step_by(2).zip(all.skip(1).step_by(2)))
}

pub(super) fn get_and_set(keys: &mut Keyspace<'_>, key: &[u8], value: &[u8], out: &mut Vec<u8>) -> Result<(), Failed> {
    bulk_or_null(keys.view().text(key)?, keys.view(), out)?;
    keys.set(key, Content::lasting(value))
}

pub(super) fn append(keys: &mut Keyspace<'_>, key: &[u8], more: &[u8], out: &mut Vec<u8>) -> Result<(), Failed> {
    let current = keys.view().content(key)?;
    let value = [current.map_or(&b""[..], |content| content.value), more].concat();
    let expires_ms = current.and_then(|content| content.expires_ms);
    set_changed_string(keys, key, Content { value: &value, expires_ms }, out)
}

/// `SETRANGE key offset value`: any gap before the offset is filled with zeros.
pub(super) fn overwrite(keys: &mut Keyspace<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let (key, part) = (words.get(1).unwrap_or_default(), words.get(3).unwrap_or_default());
    let offset = numbers::integer(words.get(2).unwrap_or_default())?;
    let offset = usize::try_from(offset).map_err(|_| Failed::new("ERR offset is out of range"))?;
    let current = keys.view().content(key)?;
    let (value, expires_ms) = current.map_or((&b""[..], None), |content| (content.value, content.expires_ms));
    if part.is_empty() {
        return integer(value.len() as i64, out);
    }
    let end = offset.checked_add(part.len()).filter(|end| *end <= keys.value_bytes_max).ok_or_else(Failed::too_long)?;
    let mut value = value.to_vec();
    value.resize(value.len().max(end), 0);
    value[offset..end].copy_from_slice(part);
    set_changed_string(keys, key, Content { value: &value, expires_ms }, out)
}

/// Sets a string of which a command has changed a part, and replies with its length.
fn set_changed_string(
    keys: &mut Keyspace<'_>,
    key: &[u8],
    content: Content<'_>,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    // Only here is the whole string known. The commands that carry all of it are refused before the log.
    if Kind::of(content.value).is_some() && keys.budget.rules >= CommandRules::Protocol12 {
        return Err(Failed::limit(NOT_A_STRING));
    }

    keys.set(key, content)?;
    integer(content.value.len() as i64, out)
}

/// `GETRANGE key start end`: both bounds are inclusive, and negative ones count from the end.
pub(super) fn range(value: &[u8], words: &Words<'_>, view: KeyspaceView<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let length = value.len() as i64;
    let number = |word: usize| numbers::integer(words.get(word).unwrap_or_default());
    let (start, end) = (number(2)?, number(3)?);
    let resolve = |number: i64| if number < 0 { number.saturating_add(length) } else { number };
    // A logged command compares the resolved indexes: that is part of the log's format (`redis::respell`).
    let compared = if view.is_logged { (resolve(start), resolve(end)) } else { (start, end) };
    if compared.0 < 0 && compared.1 < 0 && compared.0 > compared.1 {
        return bulk_or_null(Some(&[]), view, out);
    }
    let (start, end) = (resolve(start).max(0), resolve(end).max(0).min(length - 1));
    let part = if start <= end { &value[start as usize..=end as usize] } else { &[] };
    bulk_or_null(Some(part), view, out)
}

/// `DELIFEQ key value`, `DELEX key [IFEQ value | IFNE value]`
pub(super) fn delete_if(
    keys: &mut Keyspace<'_>,
    command: &Command,
    words: &Words<'_>,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    let key = words.get(1).unwrap_or_default();
    let current = if words.len() > 2 { keys.view().text(key)? } else { keys.store.get(key) };
    let option = words.get(2).map(<[u8]>::to_ascii_uppercase);
    let holds = match (command.verb, option.as_deref(), words.len()) {
        (Verb::DelIfEq, ..) => current == words.get(2),
        (_, None, _) => true,
        (_, Some(b"IFEQ"), 4) => current == words.get(3),
        (_, Some(b"IFNE"), 4) => current != words.get(3),
        _ => return Err(Failed::syntax()),
    };
    integer(i64::from(holds && keys.delete(key)), out)
}

/// `RENAME`, `RENAMENX`, and `COPY source destination [DB 0] [REPLACE]`: the copy expires as the source does.
pub(super) fn copy(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let (source, destination) = (words.get(1).unwrap_or_default(), words.get(2).unwrap_or_default());
    let mut replaces = verb == Verb::Rename;
    let mut options = words.from(3);
    while let Some(option) = options.next() {
        match option.to_ascii_uppercase().as_slice() {
            b"REPLACE" => replaces = true,
            b"DB" if options.next() == Some(b"0") => {}
            b"DB" => return Err(Failed::new("ERR there is only database 0")),
            _ => return Err(Failed::syntax()),
        }
    }
    if verb == Verb::Copy && source == destination {
        return Err(Failed::new("ERR source and destination objects are the same"));
    }
    let Some(item) = keys.store.item(source) else {
        return if verb == Verb::Copy { integer(0, out) } else { Err(Failed::new("ERR no such key")) };
    };
    let is_done = replaces || keys.store.get(destination).is_none();
    if is_done && source != destination {
        let (value, expires_ms) = (item.content().value.to_vec(), item.expires_ms());
        keys.set(destination, Content { value: &value, expires_ms })?;
        if verb != Verb::Copy {
            keys.delete(source);
        }
    }
    if verb == Verb::Rename { ok(out) } else { integer(i64::from(is_done), out) }
}
