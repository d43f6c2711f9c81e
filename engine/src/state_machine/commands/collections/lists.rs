//! List commands that work at any position. Pushes and pops are in `queues.rs`.

use ringraft_net::redis::collection::{Built, Kind};
use ringraft_net::redis::commands::Verb;
use ringraft_net::redis::{Version, Words, reply};

use super::super::{Failed, Keyspace, KeyspaceView, bulk_or_null, integer, numbers, ok};
use super::{is, span, word};

pub(super) fn read(view: KeyspaceView<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let mut members = view.parts(word(words, 1), Kind::List)?;
    match verb {
        Verb::LLen => integer(members.count() as i64, out),
        Verb::LIndex => {
            let place = place(numbers::integer(word(words, 2))?, members.count());
            bulk_or_null(place.and_then(|place| members.nth(place)), view, out)
        }
        Verb::LRange => {
            let (start, end) = (numbers::integer(word(words, 2))?, numbers::integer(word(words, 3))?);
            let span = span(start, end, members.count());
            reply::array(out, span.len());
            members.skip(span.start).take(span.len()).for_each(|member| reply::bulk(out, member));
            Ok(())
        }
        _ => find(&members.collect::<Vec<_>>(), words, out),
    }
}

/// Resolves a list index. A negative one counts from the end.
fn place(number: i64, length: usize) -> Option<usize> {
    let place = if number < 0 { number.saturating_add(length as i64) } else { number };
    usize::try_from(place).ok().filter(|place| *place < length)
}

/// `LPOS key element [RANK rank] [COUNT count] [MAXLEN length]`
fn find(members: &[&[u8]], words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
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
    let is_match = |place: &usize| members[*place] == word(words, 2);
    let wanted = match count {
        None => 1,
        Some(0) => usize::MAX,
        Some(count) => count,
    };
    let found: Vec<usize> = match rank > 0 {
        true => (0..members.len()).take(length).filter(is_match).skip(skipped).take(wanted).collect(),
        false => (0..members.len()).rev().take(length).filter(is_match).skip(skipped).take(wanted).collect(),
    };
    match (count, found.first()) {
        (None, None) => reply::null(out, Version::Three),
        (None, Some(place)) => reply::integer(out, *place as i64),
        (Some(_), _) => {
            reply::array(out, found.len());
            found.iter().for_each(|place| reply::integer(out, *place as i64));
        }
    }
    Ok(())
}

pub(super) fn write(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let key = word(words, 1);
    let (mut built, members) = (Built::new(Kind::List), keys.view().parts(key, Kind::List)?);
    let length = members.count();
    let answer = match verb {
        Verb::LTrim => {
            let span = span(numbers::integer(word(words, 2))?, numbers::integer(word(words, 3))?, length);
            built.extend(members.skip(span.start).take(span.len()));
            None
        }
        Verb::LSet => {
            let number = numbers::integer(word(words, 2))?;
            if length == 0 {
                return Err(Failed::new("ERR no such key"));
            }
            let place = place(number, length).ok_or_else(|| Failed::new("ERR index out of range"))?;
            built.extend((0..).zip(members).map(|(at, member)| if at == place { word(words, 3) } else { member }));
            None
        }
        Verb::LRem => {
            let count = numbers::integer(word(words, 2))?;
            Some(remove(members.collect(), count, word(words, 3), &mut built))
        }
        _ => {
            let is_before = match word(words, 2) {
                side if is(side, "BEFORE") => true,
                side if is(side, "AFTER") => false,
                _ => return Err(Failed::syntax()),
            };
            let mut is_done = false;
            for member in members {
                let is_pivot = !is_done && member == word(words, 3);
                let new = is_pivot.then_some(word(words, 4));
                let order = if is_before { [new, Some(member)] } else { [Some(member), new] };
                built.extend(order.into_iter().flatten());
                is_done |= is_pivot;
            }
            if !is_done {
                return integer(if length == 0 { 0 } else { -1 }, out);
            }
            Some(length as i64 + 1)
        }
    };
    // A command that removes nothing must not look like a change to watchers.
    let removes = matches!(verb, Verb::LTrim | Verb::LRem);
    let is_same = removes && keys.store.get(key).is_some_and(|value| value.len() == built.value().len());
    if length > 0 && !is_same {
        keys.rewrite(key, &built)?;
    }
    match answer {
        Some(answer) => integer(answer, out),
        None => ok(out),
    }
}

/// Removes up to `count` members equal to `gone`: from the front, from the back if `count` is negative, or all if it is
/// 0.
fn remove(mut members: Vec<&[u8]>, count: i64, gone: &[u8], built: &mut Built) -> i64 {
    let before = members.len();
    let mut left = if count == 0 { u64::MAX } else { count.unsigned_abs() };
    let mut stays = |member: &&[u8]| {
        let is_gone = left > 0 && *member == gone;
        left -= u64::from(is_gone);
        !is_gone
    };
    if count < 0 {
        members.reverse();
        members.retain(&mut stays);
        members.reverse();
    } else {
        members.retain(&mut stays);
    }
    built.extend(members.iter().copied());
    (before - members.len()) as i64
}
