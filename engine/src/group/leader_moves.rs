//! Remembers why the leader of a group has moved, for the log and the status. This code does not affect behaviour.
//!
//! A leader that leaves knows its cause. One that has died or stopped cannot say it, so its successor notes what it has
//! last known of that node.

use ringraft_net::condition::Reason;
use ringraft_net::status_report::LeaderMove;
use ringraft_raft::{NodeId, RaftCore, Role, Term};

use crate::ports::peer_table::PeerTable;
use crate::verdict::{Cause, Verdict};

/// A leader that is no more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Move {
    pub(crate) from: NodeId,
    /// The term in which it has led.
    pub(crate) term: Term,
    pub(crate) cause: Cause,
}

impl Move {
    pub(super) fn report(self) -> LeaderMove {
        let Self { from, term, cause } = self;
        LeaderMove { from: from.0, term, why: String::from(cause.code()), was_planned: cause.is_planned() }
    }
}

/// What one replica knows of the changes of its leader.
#[derive(Debug, Default)]
pub(crate) struct LeaderMoves {
    /// The latest move in which this replica was the old or the new leader.
    pub(crate) latest: Option<Move>,
    /// The latest leader that this replica has known, with its term.
    known: Option<(NodeId, Term)>,
    /// This replica has begun an election by itself since. One that its leader asks for has no pre-vote.
    has_asked_for_pre_votes: bool,
}

impl LeaderMoves {
    /// Follows a change of the role, the leader or the term. `own_cause` is why this replica has tried to leave.
    pub(super) fn follow(&mut self, core: &RaftCore, own_cause: Option<Cause>, table: &PeerTable) {
        let me = core.config().id;
        self.has_asked_for_pre_votes |= core.role() == Role::PreCandidate;

        if let Some((from, term)) = self.known {
            let cause = match (from == me, core.role() == Role::Leader) {
                (true, false) => own_cause,
                (false, true) => self.cause_of_predecessor(from, table),
                _ => None,
            };
            if let Some(cause) = cause {
                self.latest = Some(Move { from, term, cause });
            }
        }

        if let Some(leader) = core.leader() {
            self.known = Some((leader, core.term()));
            self.has_asked_for_pre_votes = false;
        }
    }

    /// `None` if that leader has handed over for a cause that only it knows.
    fn cause_of_predecessor(&self, node: NodeId, table: &PeerTable) -> Option<Cause> {
        let absence = if table.condition(node).has(Reason::Gone) { Reason::Gone } else { Reason::Silent };
        let reported = Verdict::of(table.reported(node)).gives_up;
        reported.or(self.has_asked_for_pre_votes.then_some(absence)).map(Cause::from)
    }
}
