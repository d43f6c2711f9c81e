//! Commands that were not done because the leader changed. Their replies wait until they can name the next leader.
//!
//! Every cluster client follows `MOVED`, but many pass `TRYAGAIN` on to the application.
//! Invariant: a reply waits here for at most two election timeouts.

use std::collections::BTreeMap;

use ringraft_net::wire::OutcomeRef;
use ringraft_raft::GroupId;

use super::port::{RedisPort, Responder};
use crate::ports::clients::Requester;

/// The commands that wait for the next leader of one group.
#[derive(Debug)]
struct Undone {
    until_tick: u64,
    requesters: Vec<Requester>,
}

/// The commands of a shard that wait for their redirection.
#[derive(Debug, Default)]
pub(super) struct Redirects(BTreeMap<GroupId, Undone>);

impl Redirects {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Answers the commands whose group has a leader again, and those that have waited too long.
    pub(super) fn answer(&mut self, shard: &mut RedisPort<'_>) {
        let until_tick = shard.ticks + shard.leader_wait_ticks();
        for (group, requester) in std::mem::take(&mut shard.clients.leaderless) {
            let undone = self.0.entry(group).or_insert(Undone { until_tick, requesters: Vec::new() });
            undone.requesters.push(requester);
        }
        self.0.retain(|group, undone| {
            let responder = shard.responder(*group, false);
            let outcome = match &responder {
                // A Redis client gets only the address.
                Responder::At(address) => OutcomeRef::Moved { group: group.0, node: 0, shard: 0, address },
                _ if !shard.keeps_leading(*group) && shard.ticks < undone.until_tick => return true,
                _ => OutcomeRef::NotLeader { group: group.0, leader: None },
            };
            for requester in &undone.requesters {
                if !matches!(responder, Responder::At(_)) {
                    shard.clients.fail_pipeline(requester.connection, shard.ticks);
                }
                shard.clients.answer_command(*requester, &outcome);
            }
            false
        });
    }
}
