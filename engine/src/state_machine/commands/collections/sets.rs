//! Sets: unique members in insertion order.

use std::collections::BTreeSet;

use foldhash::fast::FixedState;
use hashbrown::HashSet;
use ringraft_net::redis::collection::{Built, Kind};
use ringraft_net::redis::commands::Verb;
use ringraft_net::redis::{Version, Words, reply};

use super::super::{Failed, Keyspace, KeyspaceView, bulk_or_null, integer};
use super::choice::{RandomChoice, SplitMix64};
use super::splice::{NamedMembers, replacing, search};
use super::{check_reply, count, counted_keys, is, scan, word};

/// Members to look for. Nothing depends on their order.
type MemberSet<'a> = HashSet<&'a [u8], FixedState>;

pub(super) fn read(view: KeyspaceView<'_>, verb: Verb, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    match verb {
        Verb::SDiff | Verb::SInter | Verb::SUnion => {
            let members = combine(view, verb, words.from(1))?;
            tell(members.iter().copied(), out);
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
    let mut members = view.parts(word(words, 1), Kind::Set)?;
    match verb {
        Verb::SCard => integer(members.count() as i64, out),
        Verb::SIsMember => integer(members.any(|member| member == word(words, 2)).into(), out),
        Verb::SMIsMember => {
            let asked: BTreeSet<_> = words.from(2).collect();
            let found: BTreeSet<_> = members.filter(|member| asked.contains(member)).collect();
            reply::array(out, words.len() - 2);
            words.from(2).for_each(|member| reply::integer(out, found.contains(member).into()));
            Ok(())
        }
        Verb::SScan => scan(members.map(|member| (member, None)), words, <[u8]>::to_vec, out),
        Verb::SRandMember => {
            let (choice, members) = (RandomChoice::read(words.from(2), "")?, members.collect::<Vec<_>>());
            let places = choice.places(&mut SplitMix64::of_read(view), members.len());
            if choice.count.is_none() {
                return bulk_or_null(places.first().map(|place| members[*place]), view, out);
            }
            reply::array(out, places.len());
            places.into_iter().try_for_each(|place| bulk_or_null(Some(members[place]), view, out))
        }
        _ => {
            tell(members, out);
            Ok(())
        }
    }
}

fn tell<'a>(members: impl Iterator<Item = &'a [u8]> + Clone, out: &mut Vec<u8>) {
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
        Verb::SRem => integer(keys.remove_named(key, Kind::Set, &NamedMembers::of(words.from(2)))?, out),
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
            keys.admit(&[&built])?;
            keys.put(key, &built, None);
            integer(count as i64, out)
        }
    }
}

fn add(keys: &mut Keyspace<'_>, key: &[u8], words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let mut new: BTreeSet<_> = words.from(2).collect();
    for (member, _) in search(keys.view().parts(key, Kind::Set)?, Kind::Set, &NamedMembers::of(words.from(2))).members {
        new.remove(member);
    }
    let (added, end) = (new.len(), keys.stored_end(key));
    if added > 0 {
        keys.splice(key, Kind::Set, end, &[replacing(end..end, words.from(2).filter(|member| new.remove(member)))])?;
    }
    integer(added as i64, out)
}

/// `SMOVE source destination member`
fn relocate(keys: &mut Keyspace<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let (source, destination, moved) = (word(words, 1), word(words, 2), word(words, 3));
    let (mut rest, mut built) = (Built::new(Kind::Set), Built::new(Kind::Set));
    let mut members = keys.view().parts(source, Kind::Set)?;
    if members.clone().next().is_none() {
        return integer(0, out); // regardless of the other key's type
    }
    let mut others = keys.view().parts(destination, Kind::Set)?;
    let is_there = members.any(|member| member == moved);
    if is_there && source != destination {
        rest.extend(keys.view().parts(source, Kind::Set)?.filter(|member| *member != moved));
        if others.any(|member| member == moved) {
            keys.rewrite(source, &rest)?; // the other set stays as it is, and so does its version
        } else {
            built.push_all(keys.view().parts(destination, Kind::Set)?);
            built.push(moved);
            keys.admit(&[&rest, &built])?;
            keys.replace(source, &rest);
            keys.replace(destination, &built);
        }
    }
    integer(is_there.into(), out)
}

/// `SPOP key [count]`
fn pop(keys: &mut Keyspace<'_>, key: &[u8], words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    if words.len() > 3 {
        return Err(Failed::syntax());
    }
    let count = count(words, 2)?;
    let members: Vec<_> = keys.view().parts(key, Kind::Set)?.collect();
    let chosen = SplitMix64::of_write(keys).some(count.unwrap_or(1).min(members.len()), members.len());
    check_reply(keys.reply_bytes_max, chosen.iter().map(|place| members[*place]))?;
    match (count, chosen.first()) {
        (None, None) => reply::null(out, Version::Three),
        (None, Some(place)) => reply::bulk(out, members[*place]),
        (Some(_), _) => tell(chosen.iter().map(|place| members[*place]), out),
    }
    if !chosen.is_empty() {
        let mut rest = Built::new(Kind::Set);
        rest.extend((0..).zip(&members).filter(|(place, _)| !chosen.contains(place)).map(|(_, member)| *member));
        keys.rewrite(key, &rest)?;
    }
    Ok(())
}
