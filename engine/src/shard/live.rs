//! Settings that change while a node runs: they come by way of the node's board, after a tick.
//!
//! ```text
//!   operator ── Reload ──> shard ── asks ──> board ──> host: reads the configuration again
//!   SIGHUP ──────────────────────────────────────────> host
//!   host ── live settings, what came of it ──> board ──> every shard takes them; who asked is answered
//! ```
//! Invariants: nothing here changes what a log means or what is acknowledged; all shards of a node get the same values; an
//! operator's question is answered by a reading of the configuration that began after it was asked.

use std::sync::Arc;

use ringraft_net::wire::{AdminRefusal, AdminReply};
use ringraft_wal::Disk;

use super::Shard;
use super::board::{NodeBoard, Reloaded};
use crate::ports::clients::Requester;
use crate::ports::settings::LiveSettings;

/// A shard's part in a reading of the configuration.
#[derive(Debug, Default)]
pub(super) struct Reloads {
    taken: Option<Arc<LiveSettings>>,
    /// Who asked, and the number of the question once the board has it.
    requesters: Vec<(Requester, Option<u64>)>,
}

/// Operators that may wait in one shard.
const REQUESTERS_MAX: usize = 64;

impl<D: Disk> Shard<D> {
    /// An operator wants the configuration read again.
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
