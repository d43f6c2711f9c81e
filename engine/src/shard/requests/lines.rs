//! Why requests wait for admission, and who stands in line for what.
//!
//! Invariant: a resource for which a request waits counts as exhausted for all requests that arrive later.

use std::collections::BTreeSet;

use ringraft_raft::GroupId;

use crate::ports::clients::ConnectionId;

/// What an overloaded group lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Lack {
    /// Room in its queue, which holds `proposals_max` requests.
    Queue,
    /// Memory for the buffers of open writes.
    Buffers,
    /// Time to apply further commands.
    Time,
    /// Memory or log space that the node is about to free.
    Space,
}

/// Why a request is not admitted yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Wait {
    /// The request's group is overloaded.
    Load(GroupId, Lack),
    /// The request must follow a script on its slot, or a waiting request of its native connection.
    Order(GroupId),
    /// The new leader has not committed an entry yet.
    Leader,
    /// The lanes of scripts are full.
    Lanes,
    /// The request's user has reached a rate limit.
    RateLimit,
    /// Earlier replies of its connection must leave first.
    Replies,
}

/// What the waiting requests wait for. A newly arrived request must not overtake them.
#[derive(Default)]
pub(super) struct Lines {
    /// The exhausted resources, for which later requests of any client must wait too.
    shared: BTreeSet<Wait>,
    /// The overloaded groups that a Redis client waits for.
    of_redis: BTreeSet<GroupId>,
    /// The slots of the native connections with a waiting request, each with that request's group.
    of_native: BTreeSet<(u32, GroupId)>,
}

impl Lines {
    /// Notes a waiting request. `native` is its connection, unless the request comes from Redis clients.
    pub(super) fn join(&mut self, wait: Wait, native: Option<ConnectionId>) {
        // `Lack::Space` is left out, so that a write that frees space can overtake the writes that wait for space.
        if matches!(wait, Wait::Lanes | Wait::Load(_, Lack::Queue | Lack::Buffers | Lack::Time)) {
            self.shared.insert(wait);
        }
        match (wait, native) {
            (Wait::Load(group, _), None) => _ = self.of_redis.insert(group),
            (Wait::Load(group, _) | Wait::Order(group), Some(id)) => _ = self.of_native.insert((id.slot, group)),
            _ => {}
        }
    }

    /// Whether an earlier request waits for the same resource.
    #[inline]
    pub(super) fn has(&self, wait: Wait) -> bool {
        self.shared.contains(&wait)
    }

    /// Whether an earlier request of this native connection waits for this group.
    #[inline]
    pub(super) fn has_native(&self, connection: ConnectionId, group: GroupId) -> bool {
        self.of_native.contains(&(connection.slot, group))
    }

    /// Whether a native request should wait rather than be refused. Its client would repeat a refused request, but
    /// would never get past Redis clients that stay in line.
    pub(super) fn holds_native(&self, wait: Wait) -> bool {
        match wait {
            Wait::Load(group, _) => self.of_redis.contains(&group),
            Wait::Order(_) => true,
            Wait::Leader | Wait::Lanes | Wait::RateLimit | Wait::Replies => false,
        }
    }
}
