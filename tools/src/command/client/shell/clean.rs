//! The shell's `clean` command, which deletes every key.
//!
//! Invariants: the cluster's own keys stay. Nothing is deleted without confirmation. Keys written meanwhile may
//! survive.

use anyhow::{Result, bail};
use ringraft_client::RangeQuery;
use ringraft_engine::state_machine::RESERVED;
use serde_json::json;

use super::session::ShellSession;
use crate::command::shared::outcome::{CommandOutcome, FAILURE, SUCCESS};
use crate::command::shared::removal::remove;

impl ShellSession<'_> {
    /// Deletes every key. `said` means that the user has already confirmed.
    pub(super) fn clean(&self, said: bool, mut sure: impl FnMut(&str) -> bool) -> Result<CommandOutcome> {
        if !said && !sure("This deletes every key of the cluster for good. Are you sure?") {
            bail!("nothing was deleted: answer yes at a terminal, or use `clean --yes`");
        }
        let (removed, failed) =
            self.block_on(remove(self.client(), RangeQuery::default(), |key| !key.starts_with(RESERVED)))?;
        self.print(|| json!({ "removed": removed, "failed": failed }), &format!("{removed} key(s) are removed"));
        if failed > 0 {
            eprintln!("ringraft: {failed} key(s) could not be deleted; run clean again");
            return Ok(FAILURE);
        }
        Ok(SUCCESS)
    }
}
