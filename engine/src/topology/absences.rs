//! Keeps track of how long each node has been away, and so decides when it is *lost*: the others then take its groups.
//!
//! A reboot must not copy a node's data twice, and a node that is up for seconds between its crashes must not look sound.
//! So the times away add up until the node has been back for a while. Only then is it *steady*, and gets groups again.
//!
//! ```text
//!   serves   ██████         ██                  ████████████████     rebuild_after_ms is 15 minutes
//!   away           ─ 5 min ─  ─ 10 min ─┬───────
//!                                       lost    back ─ 1 min ─ steady
//! ```
//! Invariants:
//! - Every node keeps these records, so a new leader of group 0 goes on where the last one was.
//! - A node that restarts begins them anew. That can delay a rebuild, but never hastens one.
//! - A node that serves now is not lost.

use std::collections::BTreeMap;

use ringraft_raft::NodeId;

use crate::rules;

/// A node that returns is steady after twice the time that it was away, and at the latest after this.
const STEADY_MS_MAX: u64 = 60_000;

/// That time doubles with each further loss of the same node, this many times at most.
const DOUBLINGS_MAX: u32 = 3;

/// A node is *out* if it could take no replica in this many observations in a row. A restart, or a log that is full for a
/// moment, does not last that long, and so does not end a copy to that node.
const OUT_OBSERVATIONS: u32 = 5;

/// What is seen of a node at one moment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Observation {
    /// Its replicas work.
    pub(crate) serves: bool,
    /// It answers, and its memory and disk are not full.
    pub(crate) takes_replicas: bool,
}

/// The time from when a node goes away until it is steady again.
#[derive(Clone, Copy, Debug, Default)]
struct Episode {
    length_ms: u64,
    /// The part of it in which the node was away.
    away_ms: u64,
    /// How long the node has been back; 0 while it is away.
    back_ms: u64,
    was_lost: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Record {
    episode: Option<Episode>,
    has_served: bool,
    /// The episodes that have ended, and in which the node was lost.
    losses: u32,
    /// The latest observations in a row in which it could take no replica.
    unable: u32,
}

/// The records of all nodes. A node without one is steady.
#[derive(Clone, Debug, Default)]
pub(crate) struct Absences {
    records: BTreeMap<NodeId, Record>,
    rebuild_after_ms: u64,
}

impl Absences {
    /// Takes in what was seen of all members during the last `elapsed_ms`, and forgets all other nodes.
    pub(crate) fn observe(&mut self, seen: &BTreeMap<NodeId, Observation>, elapsed_ms: u64, rebuild_after_ms: u64) {
        self.rebuild_after_ms = rebuild_after_ms;
        self.records.retain(|node, _| seen.contains_key(node));

        for (node, observation) in seen {
            let record = self.records.entry(*node).or_default();
            record.unable = if observation.takes_replicas { 0 } else { record.unable.saturating_add(1) };
            if observation.serves {
                record.note_presence(elapsed_ms, rebuild_after_ms);
            } else {
                record.note_absence(elapsed_ms, rebuild_after_ms);
            }
        }
    }

    fn episode(&self, node: NodeId) -> Option<Episode> {
        self.records.get(&node)?.episode
    }

    /// The time since the node went away; `None` if it is steady.
    pub(super) fn since_ms(&self, node: NodeId) -> Option<u64> {
        self.episode(node).map(|episode| episode.length_ms)
    }

    pub(super) fn is_away(&self, node: NodeId) -> bool {
        self.episode(node).is_some_and(|episode| episode.back_ms == 0)
    }

    /// How much longer the node may be away until it is lost; `None` if no node ever is.
    pub(super) fn rebuild_in_ms(&self, node: NodeId) -> Option<u64> {
        let away_ms = self.episode(node).map_or(0, |episode| episode.away_ms);
        rules::rebuild_in_ms(away_ms, self.rebuild_after_ms)
    }

    pub(super) fn is_lost(&self, node: NodeId) -> bool {
        self.is_away(node) && self.rebuild_in_ms(node) == Some(0)
    }

    /// The time until a node that has returned is steady; `None` if it is away, or steady already.
    pub(super) fn steady_in_ms(&self, node: NodeId) -> Option<u64> {
        let record = self.records.get(&node)?;
        let episode = record.episode.filter(|episode| episode.back_ms > 0)?;
        Some(record.steady_ms(episode, self.rebuild_after_ms).saturating_sub(episode.back_ms))
    }

    pub(super) fn is_out(&self, node: NodeId) -> bool {
        self.records.get(&node).is_some_and(|record| record.unable >= OUT_OBSERVATIONS)
    }
}

impl Record {
    fn note_absence(&mut self, elapsed_ms: u64, rebuild_after_ms: u64) {
        let episode = self.episode.get_or_insert_default();
        episode.length_ms += elapsed_ms;
        episode.away_ms += elapsed_ms;
        episode.back_ms = 0;
        episode.was_lost |= rules::rebuild_in_ms(episode.away_ms, rebuild_after_ms) == Some(0);
    }

    fn note_presence(&mut self, elapsed_ms: u64, rebuild_after_ms: u64) {
        let is_first = !std::mem::replace(&mut self.has_served, true);
        let Some(mut episode) = self.episode.take() else { return };

        // A node that is new, or new to this process, has not been away.
        if is_first && !episode.was_lost {
            return;
        }

        episode.length_ms += elapsed_ms;
        episode.back_ms += elapsed_ms;
        if episode.back_ms < self.steady_ms(episode, rebuild_after_ms) {
            self.episode = Some(episode);
        } else {
            self.losses += u32::from(episode.was_lost);
        }
    }

    /// How long the node must be back for this episode to end.
    fn steady_ms(&self, episode: Episode, rebuild_after_ms: u64) -> u64 {
        let steady_ms = STEADY_MS_MAX.min(2 * episode.away_ms);
        if !episode.was_lost {
            return steady_ms;
        }

        // Its share is a copy of all its data, which is in vain if it goes again.
        steady_ms.min(rebuild_after_ms) << self.losses.min(DOUBLINGS_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(2);
    const MINUTE: u64 = 60;

    /// Observes the node once in each of these seconds, with a `rebuild_after_ms` of 15 minutes.
    fn pass(absences: &mut Absences, seconds: u64, serves: bool) {
        let seen = BTreeMap::from([(NODE, Observation { serves, takes_replicas: serves })]);
        for _ in 0..seconds {
            absences.observe(&seen, 1_000, 900_000);
        }
    }

    fn known() -> Absences {
        let mut absences = Absences::default();
        pass(&mut absences, 1, true);
        absences
    }

    #[test]
    fn a_node_is_lost_when_its_time_has_passed_and_only_while_it_is_away() {
        let mut absences = known();
        pass(&mut absences, 15 * MINUTE - 1, false);
        assert_eq!((absences.is_lost(NODE), absences.rebuild_in_ms(NODE)), (false, Some(1_000)));
        pass(&mut absences, 1, false);
        assert!(absences.is_lost(NODE));
        pass(&mut absences, 1, true);
        assert_eq!((absences.is_lost(NODE), absences.steady_in_ms(NODE)), (false, Some(59_000)));
    }

    #[test]
    fn reboots_are_forgiven_but_the_absences_of_a_crash_loop_add_up() {
        let mut rebooting = known();
        let mut crashing = known();
        for _ in 0..3 {
            pass(&mut rebooting, MINUTE, true);
            pass(&mut rebooting, 5 * MINUTE, false);
            pass(&mut crashing, 10, true);
            pass(&mut crashing, 5 * MINUTE, false);
        }
        assert_eq!((rebooting.is_lost(NODE), crashing.is_lost(NODE)), (false, true));
    }

    #[test]
    fn each_loss_doubles_the_time_until_a_node_is_steady() {
        let mut absences = known();
        for minutes in [1, 2, 4, 8, 8] {
            pass(&mut absences, 20 * MINUTE, false);
            pass(&mut absences, minutes * MINUTE - 1, true);
            assert_eq!(absences.steady_in_ms(NODE), Some(1_000));
            pass(&mut absences, 1, true);
            assert_eq!(absences.since_ms(NODE), None);
        }
    }

    #[test]
    fn a_node_that_joins_is_steady_as_soon_as_it_runs() {
        let mut absences = Absences::default();
        pass(&mut absences, MINUTE, false);
        assert!(absences.is_out(NODE));
        pass(&mut absences, 1, true);
        assert_eq!((absences.since_ms(NODE), absences.is_out(NODE)), (None, false));
    }

    #[test]
    fn with_0_no_node_is_ever_lost() {
        let mut absences = known();
        let seen = BTreeMap::from([(NODE, Observation { serves: false, takes_replicas: false })]);
        absences.observe(&seen, u64::MAX / 4, 0);
        assert_eq!((absences.is_lost(NODE), absences.rebuild_in_ms(NODE)), (false, None));
    }
}
