//! Decides by which [`CommandRules`] the replicas apply the commands of a leader's term.
//!
//! Nodes up to peer protocol 9 know only their own rules. So a leader writes its term to [`RULES_KEY`] before its first command,
//! once all nodes speak protocol 10. An old leader never does, so its term has the old rules on every replica.
//! The key also shows later leaders that all nodes were upgraded, even if one is down and they have never had a link to
//! it.

use ringraft_net::wire::OperationRef;
use ringraft_raft::Term;

use super::writes::Writes;
use crate::ports::clients::Requester;
use crate::ports::peers::Peers;
use crate::state_machine::{CommandRules, RULES_KEY, StateMachine};

/// The peer protocol version that has [`CommandRules::Whole`].
pub(super) const WHOLE_SINCE: u16 = 10;

/// The write that must precede the next command of a leader.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RulesChange {
    Begin(Term),
    /// A node has been downgraded. This change is written without waiting for a command, because the next leader may
    /// not reach that node and learn of the downgrade.
    End,
}

impl RulesChange {
    /// The change that the leader of `term` must write, if any. `all_understand` says whether this node has seen every
    /// other one speak [`WHOLE_SINCE`].
    pub(super) fn needed(
        term: Term,
        machine: &StateMachine,
        peers: &Peers,
        all_understand: impl FnOnce() -> bool,
    ) -> Option<Self> {
        let was_upgraded = machine.next_command_rules() == CommandRules::Whole;
        let is_old = |node| peers.protocol(node).is_some_and(|spoken| spoken < WHOLE_SINCE);
        if peers.nodes().any(is_old) {
            return was_upgraded.then_some(Self::End);
        }
        let has_begun = machine.command_rules_in(term) == CommandRules::Whole;
        (!has_begun && (was_upgraded || all_understand())).then_some(Self::Begin(term))
    }

    pub(super) fn queue(self, writes: &mut Writes, now_us: u64) {
        let operation = match self {
            Self::Begin(term) => OperationRef::Put { key: RULES_KEY, value: &term.to_le_bytes() },
            Self::End => OperationRef::Delete { key: RULES_KEY },
        };
        writes.queue_before_commands(operation, Requester::RULES, now_us);
    }
}
