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

use crate::ports::clients::Requester;
use crate::ports::io::Handled;
use crate::ports::settings::LiveSettings;
use crate::shard::board::{NodeBoard, Reloaded, Unapplied};
use crate::shard::port::ReloadPort;

/// A shard's state for configuration reloads.
#[derive(Debug, Default)]
pub(in crate::shard) struct Reloads {
    pub(in crate::shard) unapplied: Arc<Unapplied>,
    taken: Option<Arc<LiveSettings>>,
    /// The requesters, each with its request number once the board has assigned one.
    requesters: Vec<(Requester, Option<u64>)>,
}

const TOPIC: &str = "configuration";

/// Limit on pending reload requests per shard.
const REQUESTERS_MAX: usize = 64;

impl Reloads {
    /// Queues an operator's reload request.
    pub(in crate::shard) fn ask(&mut self, requester: Requester) -> Handled {
        if self.requesters.len() >= REQUESTERS_MAX {
            let message = String::from("too many requests of this kind are waiting; try again later");
            return Handled::Now(AdminReply::Refused { code: AdminRefusal::Pending, message });
        }
        self.requesters.push((requester, None));
        Handled::Later
    }

    fn warning(&self) -> Option<String> {
        let waiting = Some(self.unapplied.needs_restart().join(", ")).filter(|names| !names.is_empty());
        self.unapplied
            .problem
            .clone()
            .or_else(|| Some(format!("changed, but not in force until the node restarts: {}", waiting?)))
    }

    /// Answers operators, after a tick. Returns the new settings, if there are any.
    pub(in crate::shard) fn exchange(
        &mut self,
        board: &mut NodeBoard,
        shard: &mut ReloadPort<'_>,
    ) -> Option<LiveSettings> {
        for (requester, asked) in std::mem::take(&mut self.requesters) {
            let asked = asked.unwrap_or_else(|| board.ask_for_reload());
            match board.reload_outcome(asked) {
                Some(outcome) => shard.clients.reply_admin(requester, &reply(&outcome), shard.counters),
                None => self.requesters.push((requester, Some(asked))),
            }
        }
        self.unapplied = Arc::clone(&board.unapplied);
        if shard.settings.shard == 0 {
            match self.warning() {
                Some(text) => shard.warnings.state(TOPIC, text),
                None => shard.warnings.end(TOPIC),
            }
        }
        let live = board.live().filter(|live| !self.taken.as_ref().is_some_and(|taken| Arc::ptr_eq(taken, live)))?;
        self.taken = Some(Arc::clone(live));
        Some(**live)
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
