//! Makes the replicas apply the commands of a leader's term by the newest [`CommandRules`] that all members know.
//!
//! A leader writes its term and the rules to [`RULES_KEY`] before its first command, and again when the last member has
//! been upgraded. A term without that key has the rules of peer protocol 9, in every release: the logs up to 0.1.2 are
//! made of such terms.

use ringraft_net::wire::OperationRef;
use ringraft_raft::Term;

use super::writes::Writes;
use crate::ports::clients::Requester;
use crate::ports::cluster_protocol::ClusterProtocol;
use crate::state_machine::{CommandRules, RULES_KEY, StateMachine};

/// Queues that write, if the leader of `term` has commands to propose and the rules have not begun.
pub(super) fn queue_if_due(
    term: Term,
    members: ClusterProtocol,
    machine: &StateMachine,
    writes: &mut Writes,
    now_us: u64,
) {
    if !writes.has_queued_commands() {
        return;
    }

    let rules = if members.all_understand(12) { CommandRules::Protocol12 } else { CommandRules::Whole };
    if machine.command_rules_in(term) < rules {
        let operation = OperationRef::Put { key: RULES_KEY, value: &rules.stored_for(term) };
        writes.queue_before_commands(operation, Requester::RULES, now_us);
    }
}
