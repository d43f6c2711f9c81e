//! Hashes: fields with their values, in the order in which they were set first.

use std::collections::BTreeMap;

use ringraft_net::redis::collection::Kind;
use ringraft_net::redis::commands::Verb;
use ringraft_net::redis::{Version, Words, reply};

use super::super::{Failed, Keyspace, KeyspaceView, bulk_or_null, integer, numbers, ok};
use super::choice::{RandomChoice, SplitMix64};
use super::splice::{FoundMembers, NamedMembers, replacing, search};
use super::{scan, word};

type Field<'a> = (&'a [u8], &'a [u8]);

pub(super) fn read(view: KeyspaceView<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let fields = view.parts(word(words, 1), Kind::Hash)?.pairs();
    let value_of = |wanted: &[u8]| fields.clone().find(|(field, _)| *field == wanted).map(|(_, value)| value);
    match verb {
        Verb::HGet => bulk_or_null(value_of(word(words, 2)), view, out),
        Verb::HExists => integer(value_of(word(words, 2)).is_some().into(), out),
        Verb::HStrLen => integer(value_of(word(words, 2)).map_or(0, <[u8]>::len) as i64, out),
        Verb::HLen => integer(fields.count() as i64, out),
        Verb::HMGet => {
            let mut asked: BTreeMap<&[u8], Option<&[u8]>> = words.from(2).map(|field| (field, None)).collect();
            for (field, value) in fields {
                asked.entry(field).and_modify(|found| *found = Some(value));
            }
            reply::array(out, words.len() - 2);
            words.from(2).try_for_each(|field| bulk_or_null(asked[field], view, out))
        }
        Verb::HScan => scan(fields.map(|(field, value)| (field, Some(value))), words, <[u8]>::to_vec, out),
        Verb::HRandField => choose(view, &fields.collect::<Vec<_>>(), words, out),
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
fn choose(view: KeyspaceView<'_>, fields: &[Field<'_>], words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let choice = RandomChoice::read(words.from(2), "WITHVALUES")?;
    let places = choice.places(&mut SplitMix64::of_read(view), fields.len());
    match (choice.count, choice.has_values) {
        (None, _) => return bulk_or_null(places.first().map(|place| fields[*place].0), view, out),
        (_, true) => reply::pairs(out, places.len()),
        (_, false) => reply::array(out, places.len()),
    }
    for (field, value) in places.into_iter().map(|place| fields[place]) {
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
            let is_new = get(keys, key, field)?.is_none();
            if is_new {
                set(keys, key, [(field, word(words, 3))].into_iter())?;
            }
            integer(is_new.into(), out)
        }
        Verb::HIncrBy => {
            let by = numbers::integer(word(words, 3))?;
            let number = get(keys, key, field)?.map_or(Ok(0), numbers::integer);
            let number = number.map_err(|_| Failed::new("ERR hash value is not an integer"))?;
            let sum = number.checked_add(by);
            let sum = sum.ok_or_else(|| Failed::new("ERR increment or decrement would overflow"))?;
            set(keys, key, [(field, sum.to_string().as_bytes())].into_iter())?;
            integer(sum, out)
        }
        Verb::HIncrByFloat => {
            let by = numbers::decimal(word(words, 3))?;
            let number = get(keys, key, field)?.map_or(Ok(Default::default()), numbers::decimal);
            let number = number.map_err(|_| Failed::new("ERR hash value is not a float"))?;
            let sum = numbers::sum(number, by)?;
            set(keys, key, [(field, sum.as_bytes())].into_iter())?;
            reply::bulk(out, sum.as_bytes());
            Ok(())
        }
        _ => integer(keys.remove_named(key, Kind::Hash, &NamedMembers::of(words.from(2)))?, out),
    }
}

fn get<'a>(keys: &'a Keyspace<'_>, key: &[u8], wanted: &[u8]) -> Result<Option<&'a [u8]>, Failed> {
    let mut fields = keys.view().parts(key, Kind::Hash)?.pairs();
    Ok(fields.find(|(field, _)| *field == wanted).map(|(_, value)| value))
}

/// Sets fields and returns how many are new. If a field is given twice, the last value wins.
fn set<'a>(
    keys: &mut Keyspace<'_>,
    key: &[u8],
    fields: impl Iterator<Item = Field<'a>> + Clone,
) -> Result<i64, Failed> {
    let mut values: BTreeMap<_, _> = fields.clone().collect();
    let named = NamedMembers::of(values.keys().copied());
    let FoundMembers { members, end } = search(keys.view().parts(key, Kind::Hash)?, Kind::Hash, &named);
    let replaced =
        members.into_iter().filter_map(|(field, span)| Some(replacing(span, [field, values.remove(field)?])));
    let mut splices: Vec<_> = replaced.collect();
    let added = values.len();
    splices.push(replacing(end..end, fields.filter_map(|(field, _)| Some([field, values.remove(field)?])).flatten()));
    keys.splice(key, Kind::Hash, end, &splices)?;
    Ok(added as i64)
}
