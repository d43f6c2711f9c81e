//! Finds members of a sorted set in one pass, and the splices that move, add or remove them.
//!
//! Invariant: there are splices only for a set that is as commands build it. A client may have set any other bytes, and
//! such a set is built anew.

use std::collections::BTreeMap;

use ringraft_net::redis::collection::{Kind, Parts};

use super::super::super::{Failed, KeyspaceView};
use super::super::splice::{EMPTY_BYTES, NamedMembers, Splice, replacing, stored_bytes};
use super::{ScoredMember, order, score_of, scored, sort};

/// A sorted set that was searched.
pub(super) struct SearchedSet<'a> {
    value: &'a [u8],
    /// The place and the score of each named member that it has.
    pub(super) found: BTreeMap<&'a [u8], (usize, f64)>,
    /// Where each member begins, and the last one ends.
    starts: Vec<u32>,
    /// It is in order, has only whole members with valid scores, and no named one twice.
    is_well_formed: bool,
}

impl<'a> SearchedSet<'a> {
    pub(super) fn of(view: KeyspaceView<'a>, key: &[u8], named: &NamedMembers<'_>) -> Result<Self, Failed> {
        let (pairs, value) = (view.parts(key, Kind::Sorted)?.pairs(), view.store.get(key).unwrap_or_default());
        let (mut found, mut starts) = (BTreeMap::new(), Vec::with_capacity(value.len() / 16));
        let (mut end, mut is_well_formed) = (EMPTY_BYTES, true);
        let mut previous = ScoredMember { member: &[], score: f64::NEG_INFINITY };
        for (member, bytes) in pairs {
            let entry = ScoredMember { member, score: score_of(bytes) };
            is_well_formed &= bytes == entry.score.to_le_bytes() && order(&previous, &entry).is_le();
            if named.contains(member) {
                is_well_formed &= found.insert(member, (starts.len(), entry.score)).is_none();
            }
            starts.push(end as u32);
            end += stored_bytes(member) + stored_bytes(bytes);
            previous = entry;
        }
        starts.push(end as u32);
        is_well_formed &= end == value.len().max(EMPTY_BYTES);
        Ok(Self { value, found, starts, is_well_formed })
    }

    /// All members, in their stored order.
    pub(super) fn entries(&self) -> Vec<ScoredMember<'a>> {
        scored(Parts::of(self.value)).collect()
    }

    /// The splices that remove the members at the places `gone` and insert `new`, and the size to which they refer.
    /// `None` if the set must be built anew.
    pub(super) fn splices(
        &self,
        gone: impl Iterator<Item = usize>,
        mut new: Vec<ScoredMember<'_>>,
    ) -> Option<(usize, Vec<Splice>)> {
        let (&end, starts) = self.starts.split_last().filter(|_| self.is_well_formed)?;
        let start_of = |place: usize| self.starts[place] as usize;
        sort(&mut new);
        let inserted = new.iter().map(|entry| {
            // `Parts::of` skips as many bytes as an empty collection has.
            let stored_at = |start: u32| scored(Parts::of(&self.value[start as usize - EMPTY_BYTES..])).next();
            let at = start_of(
                starts.partition_point(|start| stored_at(*start).is_some_and(|stored| order(&stored, entry).is_lt())),
            );
            replacing(at..at, [entry.member, &entry.score.to_le_bytes()])
        });
        let mut splices: Vec<_> =
            inserted.chain(gone.map(|place| replacing(start_of(place)..start_of(place + 1), []))).collect();
        splices.sort_by_key(|splice| (splice.span.start, splice.span.end));
        Some((end as usize, splices))
    }
}
