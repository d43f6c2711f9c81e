//! `clean` in the shell: every key is removed.
//!
//! Invariants: the cluster's own keys stay; nothing is removed before somebody who was asked said yes; keys that come while
//! it runs may stay.

use anyhow::{Result, bail};
use ringraft_client::RangeQuery;
use ringraft_engine::state_machine::RESERVED;
use serde_json::json;

use super::session::ShellSession;
use crate::command::shared::outcome::{CommandOutcome, FAILURE, SUCCESS};
use crate::command::shared::removal::remove;

impl ShellSession<'_> {
    /// Removes every key; `said`: yes was said already.
    pub(super) fn clean(&self, said: bool, mut sure: impl FnMut(&str) -> bool) -> Result<CommandOutcome> {
        if !said && !sure("This deletes every key of the cluster for good. Are you sure?") {
            bail!("nothing was deleted: answer yes, or use `clean --yes` when commands come from a pipe");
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
