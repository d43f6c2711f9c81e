//! Applies reloaded settings to a running shard. They arrive through the node's board, after a tick.
//!
//! ```text
//!   operator ── Reload ──> shard ── asks ──> board ──> host: reloads the configuration
//!   SIGHUP ──────────────────────────────────────────> host
//!   host ── live settings, result ──> board ──> every shard applies them; the requester is answered
//! ```
//! Invariants: a reload changes neither the meaning of a log nor what is acknowledged. All shards of a node get the
//! same values. An operator's request is answered by a reload that began after the request arrived.

use std::sync::Arc;

use ringraft_net::wire::{AdminRefusal, AdminReply};
use ringraft_wal::Disk;

use super::Shard;
use super::board::{NodeBoard, Reloaded};
use crate::ports::clients::Requester;
use crate::ports::settings::LiveSettings;

/// A shard's state for configuration reloads.
#[derive(Debug, Default)]
pub(super) struct Reloads {
    taken: Option<Arc<LiveSettings>>,
    /// The requesters, each with its request number once the board has assigned one.
    requesters: Vec<(Requester, Option<u64>)>,
}

/// Limit on pending reload requests per shard.
const REQUESTERS_MAX: usize = 64;

impl<D: Disk> Shard<D> {
    /// Queues an operator's reload request.
    pub(super) fn ask_reload(&mut self, requester: Requester) {
        if self.reloads.requesters.len() < REQUESTERS_MAX {
            return self.reloads.requesters.push((requester, None));
        }
        let message = String::from("too many requests of this kind are waiting; try again later");
        self.io.reply_admin(requester, &AdminReply::Refused { code: AdminRefusal::Pending, message });
    }

    /// Takes new settings and answers operators, after a tick.
    pub(super) fn exchange_reloads(&mut self, board: &mut NodeBoard) {
        let newest = board.live().cloned();
        if let Some(live) =
            newest.filter(|live| !self.reloads.taken.as_ref().is_some_and(|taken| Arc::ptr_eq(taken, live)))
        {
            self.take_live(&live);
            self.reloads.taken = Some(live);
        }
        for (requester, asked) in std::mem::take(&mut self.reloads.requesters) {
            let asked = asked.unwrap_or_else(|| board.ask_for_reload());
            match board.reload_outcome(asked) {
                Some(outcome) => self.io.reply_admin(requester, &reply(&outcome)),
                None => self.reloads.requesters.push((requester, Some(asked))),
            }
        }
    }

    fn take_live(&mut self, live: &LiveSettings) {
        self.settings.live = *live;
        self.io.rounds.set_delay_max(live.commit_delay_max_us);
        self.io.clients.set_bounds(live.connections_max, live.reply_bytes_max);
        self.groups.for_each(|group| {
            group.members.set_catch_up_bytes(live.catch_up_bytes);
            group.snapshots.set_settings(live.snapshots);
        });
    }
}

fn reply(outcome: &Result<Reloaded, String>) -> AdminReply {
    match outcome {
        Ok(Reloaded { changed, restart }) => {
            AdminReply::Reloaded { changed: changed.clone(), restart: restart.clone() }
        }
        Err(message) => AdminReply::Refused { code: AdminRefusal::Failed, message: message.clone() },
    }
}
