//! The consistent-hash ring. It places groups on nodes so that few groups move when nodes join or leave.
//!
//! ```text
//!       point of seat 2      group 7 is hashed here         Every seat has many points. A group is held by the first
//!   ──────●────────────────────▼────●───────●──────●──>     distinct seats clockwise of its own hash. Full seats are
//!                                 seat 1  seat 3  seat 1    skipped.
//! ```
//!
//! A *seat* is a node's identity on the ring. A node that replaces another takes over its seat, and so its groups.
//!
//! Invariants: a group has `min(factor, seats)` distinct seats. No seat exceeds its capacity, which is 5/4 of the
//! average, rounded up. The hash is XXH3 with fixed seeds, so all nodes and releases compute the same placement. The
//! order of the given seats does not matter.
//!
//! Group 0 does not count as load, because every node holds it. So a node holds up to `capacity + 1` groups: five of
//! six groups on six nodes, although the average is 3.5. The ring ignores the current placement.

use ringraft_raft::GroupId;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::valid::NODES_MAX;

/// The points of one seat on the ring. With this many, the seats' shares of the ring differ by only a few percent.
const POINTS_PER_SEAT: u64 = 256;

/// The hash seed for the points of seats. Changing it would move the groups of existing clusters.
const SEED_OF_POINTS: u64 = 0x7269_6e67_7365_6174;
/// The hash seed for groups. It must not change either.
const SEED_OF_GROUPS: u64 = 0x7269_6e67_6772_6f75;

/// The most a seat may hold, as a ratio to the average.
const LOAD_NUMERATOR: usize = 5;
const LOAD_DENOMINATOR: usize = 4;

/// The seats and their points. All methods identify a seat by its index in the sorted list of seats.
pub(super) struct Ring {
    /// Sorted pairs of hash and seat index.
    points: Vec<(u64, usize)>,
    seats: usize,
}

impl Ring {
    /// The ring of these seats.
    ///
    /// # Panics
    /// When there are more than [`NODES_MAX`].
    #[must_use]
    pub(super) fn new(seats: impl IntoIterator<Item = u64>) -> Self {
        let mut seats: Vec<u64> = seats.into_iter().collect();
        seats.sort_unstable();
        seats.dedup();
        assert!(seats.len() <= NODES_MAX, "a ring has at most {NODES_MAX} seats, not {}", seats.len());
        let mut points: Vec<(u64, usize)> = seats
            .iter()
            .enumerate()
            .flat_map(|(position, &seat)| (0..POINTS_PER_SEAT).map(move |number| (point(seat, number), position)))
            .collect();
        points.sort_unstable();
        Self { points, seats: seats.len() }
    }

    /// Up to `count` seats for a group, in ring order, regardless of their load.
    #[must_use]
    pub(super) fn first(&self, group: GroupId, count: usize) -> Vec<usize> {
        self.walk(group).take(count).collect()
    }

    /// The seats of groups `1..groups`, each in the order of the ring, none beyond [`Ring::capacity`].
    #[must_use]
    pub(super) fn place(&self, groups: u32, factor: usize) -> Vec<Vec<usize>> {
        let factor = factor.min(self.seats);
        let data_groups = (groups as usize).saturating_sub(1);
        let mut space = vec![Self::capacity(data_groups, factor, self.seats); self.seats];
        let place = |(before, group)| self.place_one(GroupId(group), factor, data_groups - before, &mut space);
        (1..groups).enumerate().map(place).collect()
    }

    /// The most groups that one seat may hold, for `groups` groups with `factor` replicas on `seats` seats.
    #[must_use]
    pub(super) fn capacity(groups: usize, factor: usize, seats: usize) -> usize {
        (groups * factor * LOAD_NUMERATOR).div_ceil((seats * LOAD_DENOMINATOR).max(1))
    }

    /// Places one group. `left` is the number of unplaced groups, including this one.
    ///
    /// The remaining groups fit as long as `sum over seats of min(space, left) >= factor * left`. Skipping a seat with
    /// `space >= left` wastes one unit of that sum, so at most `slack` such seats are skipped. That always leaves enough
    /// seats to choose from.
    fn place_one(&self, group: GroupId, factor: usize, left: usize, space: &mut [usize]) -> Vec<usize> {
        let usable: usize = space.iter().map(|&space| space.min(left)).sum();
        let slack = usable - factor * left;
        let roomy = space.iter().filter(|&&space| space >= left).count();
        // `owed` is the number of seats with `space >= left` that this group must still take.
        let mut owed = roomy.saturating_sub(slack);
        let mut chosen = Vec::with_capacity(factor);
        for seat in self.walk(group).filter(|&seat| space[seat] > 0) {
            if chosen.len() == factor {
                break;
            }
            if space[seat] >= left {
                owed = owed.saturating_sub(1);
            } else if chosen.len() + owed >= factor {
                continue;
            }
            chosen.push(seat);
        }
        debug_assert_eq!(chosen.len(), factor, "{group} finds its seats");
        for &seat in &chosen {
            space[seat] -= 1;
        }
        chosen
    }

    /// Yields every seat once, in ring order, starting at the group's hash.
    fn walk(&self, group: GroupId) -> impl Iterator<Item = usize> {
        let hash = xxh3_64_with_seed(&group.0.to_le_bytes(), SEED_OF_GROUPS);
        let start = self.points.partition_point(|(point, _)| *point < hash);
        let mut seen = 0_u64;
        let seats = self.points[start..].iter().chain(&self.points[..start]).map(|(_, position)| *position);
        seats
            .filter(move |position| {
                let is_new = seen & (1 << position) == 0;
                seen |= 1 << position;
                is_new
            })
            .take(self.seats)
    }
}

const _: () = assert!(NODES_MAX <= u64::BITS as usize, "a walk marks the seats it saw in one word");

fn point(seat: u64, number: u64) -> u64 {
    let mut bytes = [0; 16];
    bytes[..8].copy_from_slice(&seat.to_le_bytes());
    bytes[8..].copy_from_slice(&number.to_le_bytes());
    xxh3_64_with_seed(&bytes, SEED_OF_POINTS)
}
