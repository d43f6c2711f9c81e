//! The oldest protocol version that any member of the cluster speaks, also one that is down.
//!
//! A leader may log something new only if every member understands it. Its own links cannot show that: a node that
//! restarts while another one is down has no link to that node. So the nodes keep what any of them has found out. Each
//! stores it in `protocol.json`, and sends it to its peers.
//!
//! Three nodes that have all stored protocol 11 are upgraded to a protocol 12, one after the other:
//!
//! | a shard of an upgraded node has links | so the oldest version is |
//! |---|---|
//! | to one node of protocol 11 | 11, as before |
//! | to one node of protocol 12, while the other is down | 11, because that one may not be upgraded |
//! | to both nodes, of protocol 12 | 12, and it stays so whichever nodes restart or are down |
//!
//! Invariants:
//! - One link to an older node lowers the bounds. Only links to all members at once raise them.
//! - Nodes that exchange what they know end with the same value, in whichever order they do so.
//! - A node that nobody has linked to yet does not count if it joins, or if it founds a cluster with nodes of this
//!   build. It has applied nothing, and the manual forbids adding a node of an older release.

use ringraft_net::wire::{OldestProtocol, PROTOCOL_VERSION};

/// The lower bound while nothing is known: the oldest version that 0.1.4 talks with. It is not the oldest that this build
/// talks with, because 0.1.4 gets this value too, and would take a higher one for proof that no member is older.
const NOTHING_KNOWN: u16 = 7;

/// What a shard's links show at one moment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sighting {
    /// The epoch of the shard's topology.
    pub(crate) epoch: u64,
    /// The oldest version of this build and of the links that are up.
    pub(crate) oldest: u16,
    /// Every other member is linked.
    pub(crate) is_complete: bool,
}

/// What a node, or one of its shards, knows of the oldest version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ClusterProtocol(OldestProtocol);

/// The default knows nothing, and gives way to whatever a peer knows.
impl Default for ClusterProtocol {
    fn default() -> Self {
        Self(OldestProtocol { epoch: 0, generation: 0, at_least: NOTHING_KNOWN, at_most: PROTOCOL_VERSION })
    }
}

impl From<OldestProtocol> for ClusterProtocol {
    fn from(oldest: OldestProtocol) -> Self {
        Self(oldest)
    }
}

impl ClusterProtocol {
    /// What a new node starts with. One that joins takes over what its cluster knows. A founder assumes that the other
    /// founders run this build: it has links to most of them before it takes part.
    pub(crate) fn of_new_node(joins: bool) -> Self {
        let unknown = Self::default();
        if joins { unknown } else { Self(OldestProtocol { generation: 1, at_least: PROTOCOL_VERSION, ..unknown.0 }) }
    }

    /// What a node knows that has run with a release which kept no record: any member of its topology, whose epoch is
    /// `epoch`, may run any release. That overrules a peer which has seen only the members of an earlier topology.
    pub(crate) fn of_upgraded_node(epoch: u64) -> Self {
        Self(OldestProtocol { epoch, ..Self::default().0 })
    }

    /// The value as it is stored and sent.
    pub(crate) fn oldest(self) -> OldestProtocol {
        self.0
    }

    /// Whether every member understands what the version `since` introduced, so that a log may hold it.
    pub(crate) fn all_understand(self, since: u16) -> bool {
        self.0.at_least >= since
    }

    /// Takes over what another shard or node knows, if that is newer.
    pub(crate) fn merge(&mut self, Self(other): Self) {
        let age = |known: &OldestProtocol| (known.epoch, known.generation);
        if age(&other) > age(&self.0) {
            self.0 = other;
        } else if age(&other) == age(&self.0) {
            // Two shards have seen different things at the same time. The older version is the safe choice.
            self.0.at_least = self.0.at_least.min(other.at_least);
            self.0.at_most = self.0.at_most.min(other.at_most);
        }
    }

    /// Updates the bounds by a shard's own links.
    pub(crate) fn observe(&mut self, sighting: Sighting) {
        let known = self.0;

        // A shard with an outdated topology may reach all members that it knows, and still miss one.
        let (at_least, at_most) = if sighting.is_complete && sighting.epoch >= known.epoch {
            (sighting.oldest, sighting.oldest)
        } else if sighting.oldest < PROTOCOL_VERSION || known.at_most > PROTOCOL_VERSION {
            // A founder that has assumed its own release of all others was wrong, and knows nothing of the unseen ones.
            let at_least = if known.epoch == 0 { NOTHING_KNOWN } else { known.at_least };
            (at_least.min(sighting.oldest), known.at_most.min(sighting.oldest))
        } else {
            return;
        };

        let seen = OldestProtocol { epoch: known.epoch.max(sighting.epoch), at_least, at_most, ..known };
        if seen != known {
            self.0 = OldestProtocol { generation: known.generation.saturating_add(1), ..seen };
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const OWN: u16 = PROTOCOL_VERSION;

    fn seen(mut known: ClusterProtocol, epoch: u64, oldest: u16, is_complete: bool) -> ClusterProtocol {
        known.observe(Sighting { epoch, oldest, is_complete });
        known
    }

    fn merged(mut known: ClusterProtocol, other: ClusterProtocol) -> ClusterProtocol {
        known.merge(other);
        known
    }

    fn bounds(known: ClusterProtocol) -> (u16, u16) {
        (known.0.at_least, known.0.at_most)
    }

    #[test]
    fn one_link_lowers_the_bounds_and_only_all_links_raise_them() {
        let mut known = ClusterProtocol::of_upgraded_node(1);
        for (oldest, is_complete, expected) in [
            (OWN, false, (7, OWN)),
            (9, false, (7, 9)),
            (9, true, (9, 9)),
            (OWN, false, (9, 9)),
            (OWN, true, (OWN, OWN)),
            (OWN, false, (OWN, OWN)),
            (10, false, (10, 10)),
        ] {
            known = seen(known, 1, oldest, is_complete);
            assert_eq!(bounds(known), expected, "{oldest}, {is_complete}");
        }
    }

    #[test]
    fn founders_assume_their_own_release_until_anything_speaks_against_it() {
        let [joined, founder] = [true, false].map(ClusterProtocol::of_new_node);
        let upgraded = ClusterProtocol::of_upgraded_node(1);
        assert!(merged(joined, seen(founder, 1, OWN, false)).all_understand(OWN));
        assert!(!merged(founder, upgraded).all_understand(8));
        assert_eq!(bounds(seen(founder, 1, 10, false)), (7, 10));
        assert!(
            merged(upgraded, seen(founder, 1, OWN, true)).all_understand(OWN),
            "what was seen beats what is assumed"
        );
    }

    #[test]
    fn a_node_without_a_record_claims_nothing_that_the_release_before_would_rely_on() {
        for known in [ClusterProtocol::of_upgraded_node(1), ClusterProtocol::of_new_node(true)] {
            assert!(!seen(known, 1, OWN, false).all_understand(8));
        }
    }

    #[test]
    fn a_shard_that_does_not_know_the_newest_member_raises_nothing() {
        let with_old_member = seen(ClusterProtocol::default(), 7, 9, true);
        assert_eq!(seen(with_old_member, 6, OWN, true), with_old_member);

        let mut outdated = ClusterProtocol::default();
        for oldest in [9, 10, OWN] {
            outdated = seen(outdated, 6, oldest, true);
        }
        assert_eq!(merged(outdated, with_old_member), with_old_member);
        assert!(
            !merged(outdated, ClusterProtocol::of_upgraded_node(7)).all_understand(8),
            "nobody has seen that member"
        );
    }

    #[test]
    fn a_downgraded_node_counts_itself() {
        let newer = OldestProtocol { epoch: 1, generation: 5, at_least: OWN + 1, at_most: OWN + 1 };
        assert_eq!(bounds(seen(newer.into(), 1, OWN, false)), (OWN, OWN));
    }

    fn any_known() -> impl Strategy<Value = ClusterProtocol> {
        (0..2_u64, 0..2_u64, 7..10_u16, 0..3_u16).prop_map(|(epoch, generation, at_least, more)| {
            ClusterProtocol(OldestProtocol { epoch, generation, at_least, at_most: at_least + more })
        })
    }

    proptest! {
        #[test]
        fn the_order_of_exchanges_does_not_matter(a in any_known(), b in any_known(), c in any_known()) {
            prop_assert_eq!(merged(merged(a, b), c), merged(merged(c, a), merged(b, a)));
        }

        #[test]
        fn a_sighting_overrules_what_it_changes_and_is_not_counted_twice(
            known in any_known(), epoch in 1..3_u64, oldest in 7..=OWN, is_complete: bool,
        ) {
            let after = seen(known, epoch, oldest, is_complete);
            prop_assert_eq!(merged(known, after), after);
            prop_assert_eq!(seen(after, epoch, oldest, is_complete), after);
            prop_assert!(!after.all_understand(oldest + 1));
        }
    }
}
