//! Sets: unique members in insertion order.

use std::collections::BTreeSet;

use foldhash::fast::FixedState;
use hashbrown::HashSet;
use ringraft_net::redis::collection::{Built, Kind};
use ringraft_net::redis::commands::Verb;
use ringraft_net::redis::{Version, Words, reply};

use super::super::budget::Work;
use super::super::{Failed, Keyspace, KeyspaceView, bulk_or_null, integer};
use super::choice::{RandomChoice, SplitMix64};
use super::{check_reply, count, counted_keys, is, scan, word};

/// Members to look for. Nothing depends on their order.
type MemberSet<'a> = HashSet<&'a [u8], FixedState>;

pub(super) fn read(view: KeyspaceView<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    match verb {
        Verb::SDiff | Verb::SInter | Verb::SUnion => {
            let members = combine(view, verb, words.from(1))?;
            reply_members(members.iter().copied(), out);
            return Ok(());
        }
        Verb::SInterCard => {
            let (keys, behind) = counted_keys(words, 1)?;
            let limit = match words.len() - behind {
                0 => 0,
                2 if is(word(words, behind), "LIMIT") => {
                    count(words, behind + 1).map_err(|_| Failed::new("ERR LIMIT can't be negative"))?.unwrap_or(0)
                }
                _ => return Err(Failed::syntax()),
            };
            let found = combine(view, Verb::SInter, keys)?.len();
            return integer(if limit == 0 { found } else { found.min(limit) } as i64, out);
        }
        _ => {}
    }
    let key = word(words, 1);
    let members = || view.members(key, Kind::Set);
    match verb {
        Verb::SCard => integer(members()?.len() as i64, out),
        Verb::SIsMember => integer(members()?.ranks_of(word(words, 2)).next().is_some().into(), out),
        Verb::SMIsMember => {
            let found = members()?.look_up(words.from(2));
            reply::array(out, words.len() - 2);
            words.from(2).for_each(|member| reply::integer(out, found.contains_key(member).into()));
            Ok(())
        }
        Verb::SScan => scan(view.parts(key, Kind::Set)?.map(|member| (member, None)), words, <[u8]>::to_vec, out),
        Verb::SRandMember => {
            let members = members()?;
            let choice = RandomChoice::read(words.from(2), "")?;
            let ranks = choice.indexes(&mut SplitMix64::of_read(view), members.len());
            if choice.count.is_none() {
                return bulk_or_null(ranks.first().map(|rank| members.name(*rank)), view, out);
            }
            reply::array(out, ranks.len());
            ranks.into_iter().try_for_each(|rank| bulk_or_null(Some(members.name(rank)), view, out))
        }
        _ => {
            reply_members(view.parts(key, Kind::Set)?, out);
            Ok(())
        }
    }
}

fn reply_members<'a>(members: impl Iterator<Item = &'a [u8]> + Clone, out: &mut Vec<u8>) {
    reply::set(out, members.clone().count());
    members.for_each(|member| reply::bulk(out, member));
}

/// The union, intersection or difference of the sets, with the members in their stored order.
fn combine<'a, 'k>(
    view: KeyspaceView<'a>,
    verb: Verb,
    keys: impl Iterator<Item = &'k [u8]>,
) -> Result<Vec<&'a [u8]>, Failed> {
    let sets = keys.map(|key| view.parts(key, Kind::Set)).collect::<Result<Vec<_>, _>>()?;
    let Some((first, others)) = sets.split_first() else { return Ok(Vec::new()) };
    Ok(match verb {
        Verb::SUnion => {
            let mut known = MemberSet::default();
            sets.iter().copied().flatten().filter(|member| known.insert(*member)).collect()
        }
        Verb::SDiff => {
            let gone: MemberSet<'_> = others.iter().copied().flatten().collect();
            first.filter(|member| !gone.contains(member)).collect()
        }
        _ => others.iter().fold(first.collect(), |mut found: Vec<&[u8]>, other| {
            let other: MemberSet<'_> = other.collect();
            found.retain(|member| other.contains(member));
            found
        }),
    })
}

pub(super) fn write(keys: &mut Keyspace<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let key = word(words, 1);
    match verb {
        Verb::SAdd => add(keys, key, words, out),
        Verb::SRem => keys.remove_named(key, Kind::Set, words.from(2), out),
        Verb::SMove => relocate(keys, words, out),
        Verb::SPop => pop(keys, key, words, out),
        _ => {
            let verb = match verb {
                Verb::SDiffStore => Verb::SDiff,
                Verb::SInterStore => Verb::SInter,
                _ => Verb::SUnion,
            };
            let members = combine(keys.view(), verb, words.from(2))?;
            let (mut built, count) = (Built::new(Kind::Set), members.len());
            built.extend(members);
            keys.put(key, &built)?;
            integer(count as i64, out)
        }
    }
}

fn add(keys: &mut Keyspace<'_>, key: &[u8], words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    keys.change(key, Kind::Set, |members| {
        let mut known: BTreeSet<&[u8]> = members.look_up(words.from(2)).into_keys().collect();
        let new: Vec<_> = words.from(2).filter(|member| known.insert(member)).collect();
        reply::integer(out, new.len() as i64);
        Ok((!new.is_empty()).then(|| members.edit_verbatim(vec![members.appending(new)])))
    })
}

/// `SMOVE source destination member`
fn relocate(keys: &mut Keyspace<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let (source, destination, moved) = (word(words, 1), word(words, 2), word(words, 3));
    let members = keys.view().members(source, Kind::Set)?;
    if members.len() == 0 {
        return integer(0, out); // regardless of the other key's type
    }
    let others = keys.view().members(destination, Kind::Set)?;
    let ranks: Vec<_> = members.ranks_of(moved).collect();
    reply::integer(out, (!ranks.is_empty()).into());
    if ranks.is_empty() || source == destination {
        return Ok(());
    }
    // In the log's format, each set that changes is charged a second search.
    keys.view().charge(&[(Work::Search(source), members.value.len())])?;
    let smaller = members.edit(members.removing(&ranks));
    drop(members);
    if others.ranks_of(moved).next().is_some() {
        return keys.edit_all([(source, smaller)]); // the other set stays as it is, and so does its version
    }
    keys.view().charge(&[(Work::Search(destination), others.value.len())])?;
    let larger = others.edit_verbatim(vec![others.appending([moved])]);
    drop(others);
    keys.edit_all([(source, smaller), (destination, larger)])
}

/// `SPOP key [count]`
fn pop(keys: &mut Keyspace<'_>, key: &[u8], words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    if words.len() > 3 {
        return Err(Failed::syntax());
    }
    let count = count(words, 2)?;
    let mut random = SplitMix64::of_write(keys);
    let reply_bytes_max = keys.reply_bytes_max;
    keys.change(key, Kind::Set, |members| {
        let ranks = Vec::from_iter(random.some(count.unwrap_or(1).min(members.len()), members.len()));
        let chosen = ranks.iter().map(|rank| members.name(*rank));
        check_reply(reply_bytes_max, chosen.clone())?;
        match (count, ranks.first()) {
            (None, None) => reply::null(out, Version::Three),
            (None, Some(rank)) => reply::bulk(out, members.name(*rank)),
            (Some(_), _) => reply_members(chosen, out),
        }
        Ok((!ranks.is_empty()).then(|| members.edit(members.removing(&ranks))))
    })
}
