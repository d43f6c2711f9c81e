//! Makes the replicas apply the commands of a leader's term by today's [`CommandRules`].
//!
//! A leader writes its term to [`RULES_KEY`] before its first command. A term without that key has the rules of peer
//! protocol 9, in every release: the logs up to 0.1.2 are made of such terms.

use ringraft_net::wire::OperationRef;
use ringraft_raft::Term;

use super::writes::Writes;
use crate::ports::clients::Requester;
use crate::state_machine::{CommandRules, RULES_KEY, StateMachine};

/// Queues that write, if the leader of `term` has commands to propose and the rules have not begun.
pub(super) fn queue_if_due(term: Term, machine: &StateMachine, writes: &mut Writes, now_us: u64) {
    if writes.has_queued_commands() && machine.command_rules_in(term) != CommandRules::Whole {
        let operation = OperationRef::Put { key: RULES_KEY, value: &term.to_le_bytes() };
        writes.queue_before_commands(operation, Requester::RULES, now_us);
    }
}
