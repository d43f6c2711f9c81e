//! A script takes effect atomically, with the effect that its reply shows, and not at all if it fails.
//!
//! Scripts and plain commands increment one counter, and the scripts also draw members from one set, to which each adds
//! a new member. So no count and no member may be returned twice. A script that fails adds [`POISON`] before it does,
//! which nobody may ever see.

use std::collections::BTreeSet;

use super::{Checked, Violation};

/// The keys of the scripts begin so.
pub(crate) const PREFIX: &str = "{script}";
/// What a failing script adds to the counter: more than a run counts.
pub(crate) const POISON: u64 = 1_000_000_000;

/// What the clients have been told.
#[derive(Debug, Default)]
pub(crate) struct Scripts {
    counts: BTreeSet<u64>,
    drawn: BTreeSet<String>,
}

impl Scripts {
    /// The highest count so far. A call that begins now must return a higher one.
    pub(crate) fn highest(&self) -> u64 {
        self.counts.last().copied().unwrap_or(0)
    }

    /// Checks the count that a call has returned, and the member if it has drawn one. The call began after `highest`.
    pub(crate) fn on_reply(&mut self, highest: u64, count: u64, member: Option<&str>) -> Checked {
        if count >= POISON {
            return Err(Violation::new("a failed script has no effect", format!("the counter is {count}")));
        }
        if count <= highest || !self.counts.insert(count) {
            let seen = format!("the count {count} was returned twice, or after {highest}");
            return Err(Violation::new("a script is atomic", seen));
        }
        match member {
            Some(member) if !self.drawn.insert(member.to_owned()) => {
                Err(Violation::new("a script does what it replies", format!("{member} was drawn twice")))
            }
            _ => Ok(()),
        }
    }

    /// Checks at the end of a run that there was something to judge.
    pub(crate) fn check_progress(&self) -> Checked {
        if self.drawn.is_empty() {
            Err(Violation::new("scripts are served", "none has drawn a member"))
        } else {
            Ok(())
        }
    }
}
