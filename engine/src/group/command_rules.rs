//! Decides by which [`CommandRules`] the replicas apply the commands of a leader's term.
//!
//! Nodes up to peer protocol 9 know only their own rules. So a leader writes its term to [`RULES_KEY`] before its first command,
//! once all members speak protocol 10 (`ports/cluster_protocol.rs`). An old leader never does, so its term has the old
//! rules on every replica.

use ringraft_net::wire::OperationRef;
use ringraft_raft::Term;

use super::writes::Writes;
use crate::ports::clients::Requester;
use crate::ports::peers::Peers;
use crate::state_machine::{CommandRules, RULES_KEY, StateMachine};

/// The peer protocol version that has [`CommandRules::Whole`].
const WHOLE_SINCE: u16 = 10;

/// The write that must precede the next command of a leader.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RulesChange {
    Begin(Term),
    /// A node has been downgraded. This change is written without waiting for a command, because the next leader may
    /// not reach that node and learn of the downgrade.
    End,
}

impl RulesChange {
    /// The change that the leader of `term` must write, if any.
    pub(super) fn needed(term: Term, machine: &StateMachine, peers: &Peers) -> Option<Self> {
        let had_begun = machine.next_command_rules() == CommandRules::Whole;
        if peers.cluster_protocol.any_lacks(WHOLE_SINCE) {
            return had_begun.then_some(Self::End);
        }

        // Nodes of protocol 10 keep no record of the members' versions. If such a cluster is upgraded while a member is
        // down, only the key shows that this member knows the rules.
        let are_understood = peers.all_understand(WHOLE_SINCE) || had_begun;
        let has_begun = machine.command_rules_in(term) == CommandRules::Whole;
        (are_understood && !has_begun).then_some(Self::Begin(term))
    }

    pub(super) fn queue(self, writes: &mut Writes, now_us: u64) {
        let operation = match self {
            Self::Begin(term) => OperationRef::Put { key: RULES_KEY, value: &term.to_le_bytes() },
            Self::End => OperationRef::Delete { key: RULES_KEY },
        };
        writes.queue_before_commands(operation, Requester::RULES, now_us);
    }
}
