//! Finds the largest values of the groups that a shard leads, while an operator asks for them.
//!
//! Samples of requests would miss a value that nobody uses at present. So each question starts a *walk* over all keys,
//! unless one is under way, and is answered from the last walk that has ended. If nobody asks, this costs nothing.
//!
//! Invariant: a tick looks at about [`TICK_KEYS`] keys.

use ringraft_net::traffic::LargeValue;
use ringraft_raft::GroupId;

use crate::metrics::traffic::{KeyStart, MayRead};
use crate::shard::groups::Groups;

/// At the default tick, a walk sees 300,000 keys in a second.
const TICK_KEYS: usize = 8_192;
/// The most values that are listed.
const LISTED_MAX: usize = 32;
/// The result of a walk is shown to a question that comes at most this long after its end.
const FRESH_US: u64 = 10_000_000;

/// The size, the group and the key of each listed value, the largest first.
type Found = Vec<(u64, u32, KeyStart)>;

#[derive(Debug, Default)]
struct Walk {
    /// The first group that is not finished, and the position of the scan in it.
    group: u32,
    position: u64,
    found: Found,
}

impl Walk {
    fn note(&mut self, key: &[u8], bytes: u64) {
        if self.found.len() == LISTED_MAX && self.found.last().is_some_and(|(least, ..)| bytes <= *least) {
            return;
        }

        let place = self.found.partition_point(|(larger, ..)| *larger >= bytes);
        self.found.insert(place, (bytes, self.group, KeyStart::of(key)));
        self.found.truncate(LISTED_MAX);
    }
}

/// The walks of one shard.
#[derive(Debug, Default)]
pub(in crate::shard) struct LargestValues {
    walk: Option<Walk>,
    /// What the last walk has found, and when it ended.
    ended: Option<(Found, u64)>,
}

impl LargestValues {
    /// The largest values, and whether all values were seen. Starts the next walk.
    pub(in crate::shard) fn ask(&mut self, may_read: MayRead<'_>, now_us: u64) -> (Vec<LargeValue>, bool) {
        if self.walk.is_none() {
            self.ended.take_if(|(_, ended_us)| now_us > *ended_us + FRESH_US);
        }
        let walk = self.walk.get_or_insert_default();

        let found = self.ended.as_ref().map_or(&walk.found, |(found, _)| found);
        let listed = found.iter().map(|(bytes, group, key)| LargeValue {
            key: key.shown(may_read),
            group: *group,
            bytes: *bytes,
        });
        (listed.collect(), self.ended.is_some())
    }

    pub(in crate::shard) fn tick(&mut self, groups: &Groups, now_us: u64) {
        let Some(walk) = &mut self.walk else { return };

        let (first, mut seen) = (GroupId(walk.group), 0);
        for group in groups.iter().filter(|group| group.id() >= first && group.is_leader()) {
            // The group of the last tick may have got another leader since.
            if group.id().0 != walk.group {
                walk.group = group.id().0;
                walk.position = 0;
            }

            loop {
                if seen >= TICK_KEYS {
                    return;
                }
                seen += 1;

                let next = group.state.machine().visit_sizes(walk.position, |key, bytes| {
                    seen += 1;
                    walk.note(key, bytes as u64);
                });
                let Some(position) = next else { break };
                walk.position = position;
            }
        }

        self.ended = self.walk.take().map(|walk| (walk.found, now_us));
    }
}
