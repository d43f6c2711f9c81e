//! Recognises a log whose commands follow the rules of a later release.
//!
//! After a downgrade, a node may find such commands in its log. By its own rules it would get other data than the
//! clients were told, so it stops instead. The value of [`RULES_KEY`] says which rules hold in a term:
//!
//! ```text
//!   | term u64 |                                  the rules of peer protocol 10
//!   | term u64 | protocol u16 | release, UTF-8 |  the rules that this protocol and this release introduced
//! ```
//! Invariant: only a command of that very term is refused. So a node goes on from a snapshot that covers all of them,
//! and applies the puts that came after it.

use ringraft_net::excerpt::excerpt;

use super::{ApplyError, RULES_KEY, StateMachine};

/// The most characters of a release's name that a message shows.
const RELEASE_CHARS_MAX: usize = 32;

impl StateMachine {
    /// The protocol and the release, as they are stored, if the entry that is being applied follows later rules.
    pub(super) fn newer_rules(&self) -> Option<&[u8]> {
        let rules = self.store.get(RULES_KEY)?.strip_prefix(&self.entry_term.to_le_bytes())?;
        (!rules.is_empty()).then_some(rules)
    }

    /// Says why [`StateMachine::apply_entry`] has just failed, and what the operator can do about later rules.
    pub(crate) fn explain(&self, error: ApplyError) -> String {
        let is_refused = error == ApplyError::NewerRules;
        let Some(rules) = self.newer_rules().filter(|_| is_refused) else { return error.to_string() };

        let needed = match rules.split_first_chunk() {
            Some((protocol, release)) => {
                let release = excerpt(String::from_utf8_lossy(release), RELEASE_CHARS_MAX);
                format!("ringraft {release} (peer protocol {})", u16::from_le_bytes(*protocol))
            }
            None => String::from("a later release"),
        };
        format!(
            "its commands follow the rules of {needed}, and this is {}. Nothing is damaged, so do not repair the node: \
             start it with {needed} or a newer one",
            env!("CARGO_PKG_VERSION")
        )
    }
}
