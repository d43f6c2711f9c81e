//! Says which rules the commands of a term follow, and recognises those of a later release.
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
use ringraft_raft::Term;

use super::{ApplyError, CommandRules, RULES_KEY, StateMachine};

/// What follows the term for [`CommandRules::Protocol12`]: the protocol, and the release that introduced it.
const PROTOCOL_12: &[u8] = b"\x0c\x000.2.0";

/// The most characters of a release's name that a message shows.
const RELEASE_CHARS_MAX: usize = 32;

impl CommandRules {
    /// The value of [`RULES_KEY`] with which a leader begins these rules.
    pub(crate) fn stored_for(self, term: Term) -> Vec<u8> {
        let mut value = term.to_le_bytes().to_vec();
        if self == Self::Protocol12 {
            value.extend_from_slice(PROTOCOL_12);
        }
        value
    }
}

impl StateMachine {
    /// The rules of the entries of a term.
    pub(crate) fn command_rules_in(&self, term: Term) -> CommandRules {
        match self.stored_rules(term) {
            Some([]) => CommandRules::Whole,
            Some(PROTOCOL_12) => CommandRules::Protocol12,
            _ => CommandRules::Protocol9,
        }
    }

    /// What follows the term in [`RULES_KEY`]; `None` if the key names another term.
    fn stored_rules(&self, term: Term) -> Option<&[u8]> {
        self.store.get(RULES_KEY)?.strip_prefix(&term.to_le_bytes())
    }

    /// The protocol and the release, as they are stored, if the entry that is being applied follows later rules.
    pub(super) fn newer_rules(&self) -> Option<&[u8]> {
        self.stored_rules(self.entry_term).filter(|rules| !matches!(*rules, [] | PROTOCOL_12))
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
