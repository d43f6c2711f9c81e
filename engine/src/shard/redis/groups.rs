//! Commands on all keys of this address: `SCAN`, `KEYS`, `DBSIZE`, `RANDOMKEY`, `FLUSHALL`.
//!
//! Clients send these to each master that they know. Their list may be outdated after a leader change, and these
//! commands get no `MOVED`. A listing may name a key twice, so it covers more keys than the address leads. A count and a
//! flush cannot do that:
//!
//! | this address | `SCAN`, `KEYS`, `RANDOMKEY` | `DBSIZE`, `FLUSHALL` |
//! |---|---|---|
//! | leads nothing | all groups that it has a replica of | are refused |
//! | leads some groups | those, and others with no leader or a recent leader change | those that it leads |
//!
//! Where the client could still miss a group (`masters.rs`), the command is refused with [`MASTERS_CHANGED`].
//! A pattern that begins with a whole tag, such as `{user:7}*`, is matched in the group of that tag alone.
//! While a group here has no leader, all these commands wait for one or answer `TRYAGAIN`.
//! Invariant: a client asks all masters that it knew within [`RECENT_US`], and none refuses. Then a scan has found every
//! key that existed throughout, perhaps twice, as with Redis, and a flush has removed every key that existed before.

use std::ops::Range;

use ringraft_net::protocols::RequestEnd;
use ringraft_net::range_groups::groups_of_prefix;
use ringraft_net::redis::commands::{Class, Command, Verb};
use ringraft_net::redis::{Words, matched_prefix, reply};
use ringraft_net::wire::OperationRef;
use ringraft_raft::GroupId;

use super::connection::{Connection, Next};
use super::data::{DataRequest, Destination};
use super::masters::{MasterHistory, RECENT_US, recent_tick};
use super::port::RedisPort;
use crate::group::Group;
use crate::ports::clients::{Merge, Path, ScanCursor, Then};

/// Cluster clients fetch the masters again after `CLUSTERDOWN`. After `TRYAGAIN` they would ask the same ones.
const MASTERS_CHANGED: &str = "CLUSTERDOWN not done: the masters have changed, and this command might miss keys: send \
                               CLUSTER SLOTS on this connection, and then the command to each master";

pub(super) fn ask(
    client: &mut Connection<'_>,
    command: &Command,
    words: &Words<'_>,
    masters: &mut MasterHistory,
) -> Next {
    if !client.queue.is_idle() {
        return Next::Waits;
    }
    if let Some(next) = client.follow_failure() {
        return next;
    }

    let matching = matching_groups(client, words);
    let shard = &client.shard;
    let mut groups = groups_of(command.verb, shard);
    let covers_any = !groups.is_empty();
    groups.retain(|group| matching.contains(&group.id().0));

    // Without all leaders, nobody can tell which masters a client should know.
    let is_about_led = matches!(command.verb, Verb::DbSize | Verb::FlushAll);
    if is_about_led && shard.groups.ids().any(|group| shard.reachable_leader(group).is_none()) {
        return client.refuse("TRYAGAIN some keys have no leader at the moment");
    }

    masters.observe(shard);
    let may_miss = match command.verb {
        Verb::DbSize | Verb::FlushAll => covers_any && may_miss_master(client, masters),
        Verb::Keys => may_miss_lost_group(client, masters, &groups, &matching),
        Verb::Scan if words.get(1) == Some(b"0") => may_miss_lost_group(client, masters, &groups, &matching),
        _ => false,
    };
    if may_miss {
        // The client has been warned of the older changes, and may have fetched the masters over another connection.
        client.session.masters_of_tick = client.session.masters_of_tick.max(recent_tick(shard));
        return client.refuse(MASTERS_CHANGED);
    }

    if covers_any && command.verb == Verb::Scan {
        return scan(client, &groups, &matching, words);
    }
    if covers_any && groups.is_empty() {
        return reply_without_group(client, |out| reply::array(out, 0));
    }

    let keys: usize = groups.iter().map(|group| group.state.machine().key_count()).sum();
    let Some(last) = groups.last().map(|group| group.id()) else {
        return client.refuse("READONLY this address leads no keys: send the command to a master");
    };
    let merge = match command.verb {
        Verb::RandomKey => return choose(client, &groups, last, keys),
        Verb::DbSize => Merge::Sum,
        Verb::Keys if keys > shard.settings.live.redis_keys_max => {
            client.shard.counters.redis_keys_refused += 1;
            return client.refuse("ERR there are too many keys for KEYS: use SCAN");
        }
        Verb::Keys => Merge::List,
        _ => Merge::Ok,
    };
    let class = if command.reads() { Class::Read } else { Class::Write };
    // Send `FLUSHKEYS` instead, which every peer protocol has: it keeps the stored replies of idempotent requests.
    let flush_keys = (command.verb == Verb::FlushAll)
        .then(|| reply::command(&[&b"FLUSHKEYS"[..]].into_iter().chain(words.from(1)).collect::<Vec<_>>()));
    let text = flush_keys.as_deref().unwrap_or(words.text());
    for group in groups {
        let then = if group.id() == last { Then::Last(merge) } else { Then::Part(merge) };
        ask_group(client, group.id(), text, class, then);
    }
    Next::Taken
}

/// Whether a client that asks each of its masters for the groups that it leads may leave a group out.
fn may_miss_master(client: &Connection<'_>, masters: &MasterHistory) -> bool {
    let shard = &client.shard;
    let known_tick = client.session.masters_of_tick;

    // A client asks one master after the other. A group that has just left may have gone to one that has already replied.
    let asking_since = known_tick.max(shard.ticks.saturating_sub(shard.leader_wait_ticks()));
    let has_just_lost = masters.lost_since(asking_since, shard).next().is_some();

    has_just_lost || masters.has_grown_since(known_tick)
}

/// Whether a listing of the `covered` groups lacks a group among `matching` that a client may expect here, because it does
/// not know the present leader. The replica here may be gone, or the change may be longer ago than [`RECENT_US`].
fn may_miss_lost_group(
    client: &Connection<'_>,
    masters: &MasterHistory,
    covered: &[&Group],
    matching: &Range<u32>,
) -> bool {
    let shard = &client.shard;
    let known_tick = client.session.masters_of_tick;

    let is_covered = |group: GroupId| covered.binary_search_by_key(&group, |replica| replica.id()).is_ok();
    let knows_leader =
        |group| shard.reachable_leader(group).is_some_and(|leader| !masters.was_missing_since(leader, known_tick));
    let mut lost = masters.lost_since(known_tick, shard);
    lost.any(|group| matching.contains(&group.0) && !is_covered(group) && !knows_leader(group))
}

/// The groups of the cluster that can hold a key which matches the command's pattern. Without a pattern they are all.
fn matching_groups(client: &Connection<'_>, words: &Words<'_>) -> Range<u32> {
    let groups = client.shard.settings.groups;
    let text = words.text();

    // A command that the user may not send has to reach a group, because it is refused and audited on the way there.
    let is_allowed =
        client.shard.clients.caller(client.id).check([OperationRef::Command { group: Some(0), text }]).is_ok();
    if is_allowed { groups_of_prefix(&matched_prefix(text), groups) } else { 0..groups }
}

/// Answers a command whose pattern can match no key at this address.
fn reply_without_group(client: &mut Connection<'_>, encode: impl FnOnce(&mut Vec<u8>)) -> Next {
    client.shard.count(RequestEnd::Done, None);
    client.reply(encode)
}

/// The groups that a command covers, in ascending order. Without a reachable leader, clients see another replica as a
/// group's master (`cluster.rs`).
fn groups_of<'a>(verb: Verb, shard: &RedisPort<'a>) -> Vec<&'a Group> {
    let leads_any = shard.leads_any();
    let is_included = |group: &&Group| match verb {
        _ if group.is_leader() => true,
        Verb::DbSize | Verb::FlushAll => false,
        _ if !leads_any || shard.reachable_leader(group.id()).is_none() => true,
        _ => group.stats.leader_changed_since(shard.now.clock_us.saturating_sub(RECENT_US)),
    };
    shard.groups.iter().filter(is_included).collect()
}

/// Takes one step of a scan of `groups`, which are the covered ones among `matching`.
fn scan(client: &mut Connection<'_>, groups: &[&Group], matching: &Range<u32>, words: &Words<'_>) -> Next {
    let number = words.get(1).and_then(|word| std::str::from_utf8(word).ok()?.parse::<u64>().ok());
    let mut starts = groups.iter().map(|group| ScanCursor { group: group.id().0, position: 0 });
    let cursor = match number.map(ScanCursor::of) {
        _ if number == Some(0) => starts.next(),
        Some(given) if client.shard.groups.get(GroupId(given.group)).is_some() => {
            // An older release leads its cursors through all groups. Such a scan skips those that cannot match.
            if matching.contains(&given.group) { Some(given) } else { starts.find(|start| start.group > given.group) }
        }
        _ => return client.refuse("ERR invalid cursor: begin the scan again, with cursor 0"),
    };
    let Some(cursor) = cursor else {
        return reply_without_group(client, |out| {
            reply::array(out, 2);
            reply::bulk(out, b"0");
            reply::array(out, 0);
        });
    };

    let position = cursor.position.to_string();
    let all: Vec<&[u8]> = [&b"SCAN"[..], position.as_bytes()].into_iter().chain(words.from(2)).collect();
    let next = starts.find(|start| start.group > cursor.group);
    ask_group(client, GroupId(cursor.group), &reply::command(&all), Class::Read, Then::Scan { cursor, next })
}

/// Requests a random key from one group, chosen in proportion to its number of keys.
fn choose(client: &mut Connection<'_>, groups: &[&Group], last: GroupId, keys: usize) -> Next {
    const SPREAD: u64 = 0x9e37_79b9_7f4a_7c15; // the golden ratio spreads consecutive numbers
    let number = client.shard.now.clock_us.wrapping_mul(SPREAD);
    let mut left = (number >> 20) as usize % keys.max(1);
    let has_it = |group: &&&Group| {
        let keys = group.state.machine().key_count();
        let is_here = left < keys;
        left = left.saturating_sub(keys);
        is_here
    };
    let group = groups.iter().find(has_it).map_or(last, |group| group.id());
    ask_group(client, group, &reply::command(&[b"RANDOMKEY", number.to_string().as_bytes()]), Class::Read, Then::Reply)
}

fn ask_group(client: &mut Connection<'_>, group: GroupId, text: &[u8], class: Class, then: Then) -> Next {
    let path = if class == Class::Read { Path::Direct } else { Path::Log };
    let to = Destination { group, slot: None, reads_here: client.reads_here(group, class), path, share: 0 };
    DataRequest::verbatim(Some(group.0), text, class).begin(to, then, &mut client.queue, &mut client.batch);
    Next::Taken
}
