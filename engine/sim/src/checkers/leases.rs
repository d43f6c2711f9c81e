//! No replica is elected while another one, running or paused, holds a lease according to its own clock.
//!
//! Delayed votes may elect a leader of an earlier term than the holder's. It commits nothing and breaks no lease.
//! This check is stronger than what clients can see: it needs no read at the right moment. A dead process holds no
//! lease.

use ringraft_raft::Term;

use super::{Checked, ReplicaKey, Violation};
use crate::node::SimNode;

/// Checks that no other replica of a new leader's group holds a lease in an earlier term.
pub(crate) fn check(elected: ReplicaKey, term: Term, nodes: &[SimNode], now_us: u64) -> Checked {
    for (node_index, node) in nodes.iter().enumerate().filter(|(node_index, _)| *node_index != elected.node) {
        let process = node.process.as_ref();
        let Some(machine) = process.and_then(|process| process.shard_of(elected.group)) else { continue };
        let clock_us = node.clock_us(now_us);
        let is_earlier = machine.membership(elected.group).is_some_and(|view| view.term < term);
        if is_earlier && machine.holds_lease(elected.group, clock_us) {
            let seen =
                format!("{elected} is elected while node {} holds a lease at {clock_us} of its clock", node_index + 1);
            return Err(Violation::new("nobody is elected while a lease is held", seen));
        }
    }
    Ok(())
}
