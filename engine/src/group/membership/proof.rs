//! Makes the members of a group prove that they can flush, before a change of voters relies on them.
//!
//! Node 2's disk hangs. In a group without writes it answers every heartbeat and lacks no entry, and needs seconds to
//! notice the fault. If the group now gave up node 3, nothing would commit any more, not even the way back. So the
//! leader first makes a new entry, the *probe*, and counts only the members that have it on their disks.
//!
//! Invariant: a member that counts has flushed within the last [`VALID_ELECTIONS`] election timeouts.

use ringraft_net::wire::OperationRef;
use ringraft_raft::{Index, NodeId, RaftCore};

use crate::group::writes::Proposal;
use crate::ports::clients::Requester;

/// The election timeouts for which a probe proves anything. A member that needs longer for it is too far behind anyway.
const VALID_ELECTIONS: u64 = 4;

/// The key that a probe reads. No cluster has it.
const PROBE_KEY: &[u8] = b"\0ringraft/probe";

/// One round of proofs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Proof {
    /// The first entry since the round began. Any entry serves as the probe.
    index: Index,
    began_us: u64,
}

impl Proof {
    /// Goes on with the `earlier` round, or begins one if that is too old.
    pub(super) fn renewed(earlier: Option<Self>, core: &RaftCore, now_us: u64) -> Self {
        let valid = earlier.filter(|proof| now_us < proof.began_us + VALID_ELECTIONS * election_us(core));
        valid.unwrap_or(Self { index: core.last().index + 1, began_us: now_us })
    }

    pub(super) fn lacks_probe(&self, core: &RaftCore) -> bool {
        core.last().index < self.index
    }

    /// Whether `node` has flushed the probe.
    pub(super) fn is_given_by(&self, node: NodeId, core: &RaftCore) -> bool {
        if node == core.config().id {
            return core.durable_index() >= self.index;
        }
        core.progress().any(|(member, match_index, ..)| member == node && match_index >= self.index)
    }

    /// Whether a sound member may simply not have answered yet.
    pub(super) fn is_young(&self, core: &RaftCore, now_us: u64) -> bool {
        now_us < self.began_us + election_us(core)
    }
}

fn election_us(core: &RaftCore) -> u64 {
    u64::from(core.config().election_ticks_max) * core.config().tick_us
}

/// The request of a probe. It is a read, so it changes no state.
pub(in crate::group) fn probe_write(now_us: u64) -> Proposal {
    Proposal::own(OperationRef::Get { key: PROBE_KEY }, Requester::PROOF, now_us)
}
