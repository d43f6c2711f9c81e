//! Hashes: fields with their values, in the order in which they were set first.

use std::collections::BTreeMap;

use ringraft_net::redis::collection::Kind;
use ringraft_net::redis::commands::Verb;
use ringraft_net::redis::{Version, Words, reply};

use super::super::{Failed, Keyspace, KeyspaceView, bulk_or_null, integer, numbers, ok};
use super::choice::{RandomChoice, SplitMix64};
use super::{scan, word};

type Field<'a> = (&'a [u8], &'a [u8]);

pub(super) fn read(view: KeyspaceView<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let (key, field) = (word(words, 1), word(words, 2));
    match verb {
        Verb::HGet => bulk_or_null(get(view, key, field)?, view, out),
        Verb::HExists => integer(get(view, key, field)?.is_some().into(), out),
        Verb::HStrLen => integer(get(view, key, field)?.map_or(0, <[u8]>::len) as i64, out),
        Verb::HLen => integer(view.members(key, Kind::Hash)?.len() as i64, out),
        Verb::HMGet => {
            let values = view.members(key, Kind::Hash)?.look_up(words.from(2));
            reply::array(out, words.len() - 2);
            words.from(2).try_for_each(|field| bulk_or_null(values.get(field).copied(), view, out))
        }
        Verb::HRandField => choose(view, words, out),
        _ => read_all(view, verb, words, out),
    }
}

/// `HGETALL`, `HKEYS`, `HVALS`, `HSCAN`
fn read_all(view: KeyspaceView<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let fields = view.parts(word(words, 1), Kind::Hash)?.pairs();
    match verb {
        Verb::HScan => scan(fields.map(|(field, value)| (field, Some(value))), words, <[u8]>::to_vec, out),
        Verb::HGetAll => {
            reply::map(out, fields.clone().count(), Version::Three);
            fields.flat_map(|(field, value)| [field, value]).for_each(|part| reply::bulk(out, part));
            Ok(())
        }
        _ => {
            reply::array(out, fields.clone().count());
            let listed = fields.map(|(field, value)| if verb == Verb::HKeys { field } else { value });
            listed.for_each(|part| reply::bulk(out, part));
            Ok(())
        }
    }
}

/// `HRANDFIELD key [count [WITHVALUES]]`
fn choose(view: KeyspaceView<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let fields = view.members(word(words, 1), Kind::Hash)?;
    let choice = RandomChoice::read(words.from(2), "WITHVALUES")?;
    let indexes = choice.indexes(&mut SplitMix64::of_read(view), fields.len());
    match (choice.count, choice.has_values) {
        (None, _) => return bulk_or_null(indexes.first().map(|index| fields.name(*index)), view, out),
        (_, true) => reply::pairs(out, indexes.len()),
        (_, false) => reply::array(out, indexes.len()),
    }
    for (field, value) in indexes.into_iter().map(|index| fields.pair(index)) {
        bulk_or_null(Some(field), view, out)?;
        if choice.has_values {
            bulk_or_null(Some(value), view, out)?;
        }
    }
    Ok(())
}

pub(super) fn write(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let (key, field) = (word(words, 1), word(words, 2));
    match verb {
        Verb::HSet | Verb::HMSet => {
            if !words.len().is_multiple_of(2) {
                let name = if verb == Verb::HSet { "hset" } else { "hmset" };
                return Err(Failed::new(format!("ERR wrong number of arguments for '{name}' command")));
            }
            let added = set(keys, key, words.from(2).step_by(2).zip(words.from(3).step_by(2)))?;
            if verb == Verb::HSet { integer(added, out) } else { ok(out) }
        }
        Verb::HSetNx => {
            let is_new = get(keys.view(), key, field)?.is_none();
            if is_new {
                set(keys, key, [(field, word(words, 3))].into_iter())?;
            }
            integer(is_new.into(), out)
        }
        Verb::HIncrBy => {
            let by = numbers::integer(word(words, 3))?;
            let number = get(keys.view(), key, field)?.map_or(Ok(0), numbers::integer);
            let number = number.map_err(|_| Failed::new("ERR hash value is not an integer"))?;
            let sum = number.checked_add(by);
            let sum = sum.ok_or_else(|| Failed::new("ERR increment or decrement would overflow"))?;
            set(keys, key, [(field, sum.to_string().as_bytes())].into_iter())?;
            integer(sum, out)
        }
        Verb::HIncrByFloat => {
            let by = numbers::decimal(word(words, 3))?;
            let number = get(keys.view(), key, field)?.map_or(Ok(Default::default()), numbers::decimal);
            let number =
                number.map_err(|failed| Failed { text: String::from("ERR hash value is not a float"), ..failed })?;
            let sum = numbers::sum(number, by)?;
            set(keys, key, [(field, sum.as_bytes())].into_iter())?;
            reply::bulk(out, sum.as_bytes());
            Ok(())
        }
        _ => keys.remove_named(key, Kind::Hash, words.from(2), out),
    }
}

fn get<'a>(view: KeyspaceView<'a>, key: &[u8], field: &[u8]) -> Result<Option<&'a [u8]>, Failed> {
    let fields = view.members(key, Kind::Hash)?;
    Ok(fields.ranks_of(field).next().map(|rank| fields.pair(rank).1))
}

/// Sets fields and returns how many are new. If a field is given twice, the last value wins.
fn set<'a>(
    keys: &mut Keyspace<'_>,
    key: &[u8],
    fields: impl Iterator<Item = Field<'a>> + Clone,
) -> Result<i64, Failed> {
    let mut values: BTreeMap<_, _> = fields.clone().collect();
    let mut added = 0;
    keys.change(key, Kind::Hash, |stored| {
        let mut splices = Vec::new();
        for rank in stored.ranks_of_all(values.keys().copied()) {
            if let Some((field, value)) = values.remove_entry(stored.name(rank)) {
                splices.push(stored.replacing(rank..rank + 1, [field, value]));
            }
        }
        added = values.len();
        if added > 0 {
            let new = fields.filter_map(|(field, _)| Some([field, values.remove(field)?]));
            splices.push(stored.replacing(stored.len()..stored.len(), new.flatten()));
        }
        Ok(Some(stored.edit(splices)))
    })?;
    Ok(added as i64)
}
