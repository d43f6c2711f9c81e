//! Commands on all keys of this address: `SCAN`, `KEYS`, `DBSIZE`, `RANDOMKEY`, `FLUSHALL`.
//!
//! Clients send these to each master that they know. Their list may be outdated after a leader change, and these
//! commands get no `MOVED`. So an address reports more keys than it leads:
//!
//! | this address | `SCAN`, `KEYS`, `RANDOMKEY` | `DBSIZE` |
//! |---|---|---|
//! | leads nothing | all groups that it has a replica of | the same |
//! | leads some groups | those, and others with no leader or a recent leader change | those that it leads |
//!
//! While a group here has no leader, all these commands wait for one or answer `TRYAGAIN`.
//! Invariant: a scan of all masters that a client knew within [`RECENT_US`] finds every key that exists throughout the
//! scan. It may find some twice, as with Redis.

use ringraft_net::redis::commands::{Class, Command, Verb};
use ringraft_net::redis::{Answer, Words, reply};
use ringraft_net::wire::OperationRef;
use ringraft_raft::GroupId;
use ringraft_wal::Disk;

use super::data::DataRequest;
use super::{Destination, Next, RequestBatch};
use crate::group::Group;
use crate::ports::clients::{ConnectionId, ScanCursor, Then, Whole};
use crate::shard::Shard;

/// For this long after a leader change, all replicas of a group report its keys.
const RECENT_US: u64 = 300_000_000;
/// Limit on the keys that `KEYS` examines, over all groups.
const KEYS_MAX: usize = 100_000;

/// A command that is addressed to a whole group, not to a key.
#[derive(Clone, Copy)]
struct GroupCommand<'a> {
    group: GroupId,
    text: &'a [u8],
    class: Class,
}

impl<D: Disk> Shard<D> {
    pub(super) fn ask_groups(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        words: &Words<'_>,
        batch: &mut RequestBatch,
    ) -> Next {
        if !self.io.clients.redis(connection).is_some_and(|client| client.is_idle()) {
            return Next::Waits;
        }
        let groups = self.groups_of(command.verb);
        let keys: usize = groups
            .iter()
            .filter_map(|group| self.groups.get(*group))
            .map(|group| group.state.machine().key_count())
            .sum();
        let is_about_led = matches!(command.verb, Verb::DbSize | Verb::FlushAll);
        let refused = match command.verb {
            _ if is_about_led && self.groups.iter().any(|group| self.has_no_leader(group)) => {
                Some("TRYAGAIN some keys have no leader at the moment")
            }
            Verb::Keys if keys > KEYS_MAX => Some("ERR there are too many keys for KEYS: use SCAN"),
            _ => None,
        };
        let Some((last, others)) = groups.split_last().filter(|_| refused.is_none()) else {
            let nothing = "READONLY this address leads no keys: send the command to a master";
            self.refuse_command(connection, refused.unwrap_or(nothing));
            return Next::Taken;
        };
        let whole = match command.verb {
            Verb::Scan => return self.scan(connection, &groups, words, batch),
            Verb::RandomKey => return self.choose(connection, &groups, *last, keys, batch),
            Verb::DbSize => Whole::Sum,
            Verb::Keys => Whole::List,
            _ => Whole::Ok,
        };
        let class = if command.reads() { Class::Read } else { Class::Write };
        // `FLUSHKEYS` keeps the answers of idempotent requests.
        let flush_keys = (command.verb == Verb::FlushAll)
            .then(|| reply::command(&[&b"FLUSHKEYS"[..]].into_iter().chain(words.from(1)).collect::<Vec<_>>()));
        for (group, then) in others.iter().map(|group| (group, Then::Part(whole))).chain([(last, Then::Last(whole))]) {
            let is_known = |_: &&[u8]| self.groups.get(*group).is_some_and(|led| led.all_speak_newest(&self.io.peers));
            let text = flush_keys.as_deref().filter(is_known).unwrap_or(words.text());
            self.ask_group(connection, GroupCommand { group: *group, text, class }, then, batch);
        }
        Next::Taken
    }

    /// The groups that a command covers, in ascending order.
    fn groups_of(&self, verb: Verb) -> Vec<GroupId> {
        let leads_any = self.groups.iter().any(Group::is_leader);
        let is_included = |group: &&Group| match verb {
            _ if group.is_leader() => true,
            Verb::FlushAll => false,
            Verb::DbSize => !leads_any,
            _ if !leads_any || self.has_no_leader(group) => true,
            _ => group.stats.leader_changed_since(self.io.now_us.saturating_sub(RECENT_US)),
        };
        self.groups.iter().filter(is_included).map(Group::id).collect()
    }

    /// Whether the group has no reachable leader. Clients then see another replica as its master; see `cluster.rs`.
    fn has_no_leader(&self, group: &Group) -> bool {
        self.reachable_leader(group.id()).is_none()
    }

    fn scan(
        &mut self,
        connection: ConnectionId,
        groups: &[GroupId],
        words: &Words<'_>,
        batch: &mut RequestBatch,
    ) -> Next {
        let number = words.get(1).and_then(|word| std::str::from_utf8(word).ok()?.parse::<u64>().ok());
        let first = groups.first().map_or(0, |group| group.0);
        let cursor = match number {
            Some(0) => Some(ScanCursor { group: first, position: 0 }),
            Some(number) => Some(ScanCursor::of(number)),
            None => None,
        };
        let Some(cursor) = cursor.filter(|cursor| self.groups.get(GroupId(cursor.group)).is_some()) else {
            self.refuse_command(connection, "ERR invalid cursor: begin the scan again, with cursor 0");
            return Next::Taken;
        };
        let position = cursor.position.to_string();
        let all: Vec<&[u8]> = [&b"SCAN"[..], position.as_bytes()].into_iter().chain(words.from(2)).collect();
        let next = groups.iter().find(|group| group.0 > cursor.group);
        let next = next.map(|group| ScanCursor { group: group.0, position: 0 });
        let (text, then) = (reply::command(&all), Then::Scan { cursor, next });
        self.ask_group(
            connection,
            GroupCommand { group: GroupId(cursor.group), text: &text, class: Class::Read },
            then,
            batch,
        );
        Next::Taken
    }

    /// Requests a random key from one group, chosen in proportion to its number of keys.
    fn choose(
        &mut self,
        connection: ConnectionId,
        groups: &[GroupId],
        last: GroupId,
        keys: usize,
        batch: &mut RequestBatch,
    ) -> Next {
        const SPREAD: u64 = 0x9e37_79b9_7f4a_7c15; // the golden ratio spreads consecutive numbers
        let number = self.io.now_us.wrapping_mul(SPREAD);
        let mut left = (number >> 20) as usize % keys.max(1);
        let has_it = |group: &&GroupId| {
            let keys = self.groups.get(**group).map_or(0, |group| group.state.machine().key_count());
            let is_here = left < keys;
            left = left.saturating_sub(keys);
            is_here
        };
        let group = groups.iter().find(has_it).copied().unwrap_or(last);
        let text = reply::command(&[b"RANDOMKEY", number.to_string().as_bytes()]);
        self.ask_group(connection, GroupCommand { group, text: &text, class: Class::Read }, Then::Reply, batch);
        Next::Taken
    }

    fn ask_group(&mut self, connection: ConnectionId, command: GroupCommand<'_>, then: Then, batch: &mut RequestBatch) {
        let GroupCommand { group, text, class } = command;
        let operations = vec![OperationRef::Command { group: Some(group.0), text }];
        let asked = DataRequest { operations, class, answer: Answer::Reply };
        self.begin(connection, Destination { group, slot: 0 }, &asked, then, batch);
    }
}
