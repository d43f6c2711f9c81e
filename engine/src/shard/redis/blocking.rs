//! Commands that wait until a list or a sorted set has members: `BLPOP` and the like.
//!
//! ```text
//!   command ──▶ log ──▶ it popped: the reply
//!                └────▶ nothing there: the client waits ──▶ a list of the group was written ──▶ log ──▶ ...
//! ```
//! Invariants: a blocked client has no other command in flight. Clients that wait for the same key retry in order of
//! arrival, and no more retry at once than the key has members. Nothing is popped for a client whose timeout has
//! expired. A shard that no longer leads the keys unblocks their clients. So does a shard that has stopped reading from a
//! client, because it would not notice that the client has gone.

use std::collections::BTreeMap;

use ringraft_net::redis::collection::{Kind, Parts};
use ringraft_net::redis::commands::{self, Class, Command, Verb};
use ringraft_net::redis::{Words, reply};
use ringraft_raft::GroupId;

use super::connection::{Connection, Next};
use super::data::{DataRequest, Destination};
use super::port::{RedisAction, RedisPort};
use crate::group::Group;
use crate::ports::clients::{Awaits, ConnectionId, Path, Then};
use crate::shard::requests::batch::RequestBatch;

/// Limit on blocked clients that retry at once for one key.
const ASKED_MAX: usize = 64;

/// The required value type, and the keys that a command pops from.
fn sources(text: &[u8]) -> (Kind, impl Iterator<Item = &[u8]>) {
    let verb = commands::parse(text).map(|(command, _)| command.verb);
    let is_sorted = matches!(verb, Some(Verb::BZMPop | Verb::BZPopMin | Verb::BZPopMax));
    let moves = matches!(verb, Some(Verb::BLMove | Verb::BRPopLPush));
    let keys = commands::keys(text).take(if moves { 1 } else { usize::MAX });
    (if is_sorted { Kind::Sorted } else { Kind::List }, keys)
}

/// A command that waits until its keys have members.
#[derive(Debug)]
struct Blocked {
    connection: ConnectionId,
    text: Vec<u8>,
    slot: u16,
    /// The deadline, on the host's clock.
    until_us: u64,
}

/// The blocking commands of a shard, in order of arrival. An answered command stays in the list until the next tick.
#[derive(Debug, Default)]
pub(super) struct BlockedClients(Vec<Blocked>);

impl BlockedClients {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn block(&mut self, client: &mut Connection<'_>, command: &Command, words: &Words<'_>) -> Next {
        let asked = DataRequest::verbatim(None, words.text(), Class::Exchange);
        let until_us = match commands::wait_s(command, words) {
            Ok(0.0) => u64::MAX,
            Ok(wait_s) => client.shard.now.clock_us.saturating_add((wait_s * 1e6).ceil() as u64),
            Err(text) => return client.route(asked.slot()).unwrap_or_else(|| client.refuse(text)),
        };
        if !client.queue.is_idle() {
            return Next::Waits;
        }
        let next = client.ask(&asked, Then::Block);
        if let (true, Ok(slot)) = (client.queue.is_blocked(), asked.slot()) {
            self.0.retain(|blocked| blocked.connection != client.id);
            self.0.push(Blocked { connection: client.id, text: words.text().to_vec(), slot, until_us });
        }
        next
    }

    /// Retries the blocked commands whose keys now have members. After a turn it checks only groups that a command has
    /// added members to. On a tick it checks all groups.
    pub(super) fn wake(&self, is_tick: bool, shard: &mut RedisPort<'_>) -> Vec<RedisAction> {
        if self.0.is_empty() {
            return Vec::new();
        }
        let is_filled = |group: &&Group| (group.state.machine().take_filled() || is_tick) && group.is_leader();
        let filled: BTreeMap<GroupId, &Group> =
            shard.groups.iter().filter(is_filled).map(|led| (led.id(), led)).collect();
        if filled.is_empty() {
            return Vec::new();
        }
        let (mut asked, mut actions) = (BTreeMap::<&[u8], usize>::new(), Vec::new());
        for blocked in self.0.iter().filter(|blocked| blocked.until_us > shard.now.clock_us) {
            let (slot, group) = (blocked.slot, shard.group_of(blocked.slot));
            let queue = shard.clients.queue(blocked.connection);
            let queue = queue.filter(|queue| queue.awaits == Awaits::Members && !queue.is_full());
            let Some((queue, replica)) = queue.zip(filled.get(&group)) else { continue };
            let (kind, mut sources) = sources(&blocked.text);
            let has_members = |key: &&[u8]| {
                let value = replica.state.machine().get(key).filter(|value| Kind::of(value) == Some(kind));
                let members = value.map_or(0, |value| Parts::of(value).take(ASKED_MAX).count());
                asked.get(key).copied().unwrap_or(0) < members
            };
            if let Some(key) = sources.find(has_members) {
                *asked.entry(key).or_default() += 1;
                let (to, mut batch) = (
                    Destination { group, slot: Some(slot), reads_here: false, path: Path::Log, share: 0 },
                    RequestBatch::default(),
                );
                DataRequest::verbatim(None, &blocked.text, Class::Exchange).begin(to, Then::Block, queue, &mut batch);
                actions.push(RedisAction::Submit(blocked.connection, batch));
            }
        }
        *shard.more_work |= !actions.is_empty();
        actions
    }

    /// On each tick, retries commands. It unblocks the clients whose timeout has expired, whose keys are no longer led
    /// here, or who have sent too much meanwhile.
    pub(super) fn tick(&mut self, shard: &mut RedisPort<'_>) -> Vec<RedisAction> {
        let actions = self.wake(true, shard);
        self.0.retain(|blocked| {
            let is_led_here = shard.leads(shard.group_of(blocked.slot));
            let Some(queue) = shard.clients.queue(blocked.connection) else { return false };
            let error = match queue.awaits {
                Awaits::Nothing | Awaits::Script => return false,
                Awaits::Members if !is_led_here => {
                    Some("UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)")
                }
                Awaits::Members if blocked.until_us <= shard.now.clock_us => None,
                Awaits::Members if queue.is_full() => {
                    Some("UNBLOCKED too many commands wait behind this one: send it on a connection of its own")
                }
                Awaits::Members | Awaits::Pop => return true,
            };
            queue.awaits = Awaits::Nothing;
            let (version, out) = (queue.version, shard.clients.outgoing(blocked.connection));
            match error {
                Some(text) => reply::error(out, text),
                None => reply::null_array(out, version),
            }
            false
        });
        actions
    }
}
