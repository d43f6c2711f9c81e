//! Ranges of a sorted set: by rank, by score or in lexicographic order.

use ringraft_net::redis::Words;
use ringraft_net::redis::commands::Verb;

use super::super::super::budget::Work;
use super::super::super::{Failed, KeyspaceView, numbers};
use super::super::{span, word};
use super::{ScoredMember, member_at, partition_point, score};
use crate::state_machine::store::Members;

/// One end of a range of scores.
#[derive(Clone, Copy, Debug)]
struct Limit {
    score: f64,
    is_open: bool,
}

/// One end of a range of members.
#[derive(Clone, Copy, Debug)]
enum Name<'a> {
    Lowest,
    Highest,
    Closed(&'a [u8]),
    Open(&'a [u8]),
}

#[derive(Clone, Copy, Debug)]
enum By<'a> {
    Rank(i64, i64),
    Score(Limit, Limit),
    Name(Name<'a>, Name<'a>),
}

/// A part of a sorted set.
#[derive(Clone, Copy, Debug)]
pub(super) struct Range<'a> {
    by: By<'a>,
    is_reverse: bool,
    /// `LIMIT`: how many matches to skip, and how many to return at most.
    limit: Option<(usize, usize)>,
    pub(super) has_scores: bool,
}

impl Limit {
    fn read(text: &[u8]) -> Result<Self, Failed> {
        let (text, is_open) = text.strip_prefix(b"(").map_or((text, false), |text| (text, true));
        Ok(Self { score: score(text, "ERR min or max is not a float")?, is_open })
    }
}

impl<'a> Name<'a> {
    fn read(text: &'a [u8]) -> Result<Self, Failed> {
        match text.split_first() {
            Some((b'-', [])) => Ok(Self::Lowest),
            Some((b'+', [])) => Ok(Self::Highest),
            Some((b'[', name)) => Ok(Self::Closed(name)),
            Some((b'(', name)) => Ok(Self::Open(name)),
            _ => Err(Failed::new("ERR min or max not valid string range item")),
        }
    }

    fn is_before(self, member: &[u8]) -> bool {
        match self {
            Self::Lowest => true,
            Self::Highest => false,
            Self::Closed(name) => name <= member,
            Self::Open(name) => name < member,
        }
    }

    fn is_behind(self, member: &[u8]) -> bool {
        match self {
            Self::Lowest => false,
            Self::Highest => true,
            Self::Closed(name) => member <= name,
            Self::Open(name) => member < name,
        }
    }
}

/// The ordering of a range, which decides how its bounds are parsed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RangeOrder {
    Rank,
    Score,
    Name,
}

impl<'a> Range<'a> {
    /// Parses a command's range; `None` if the command takes no range.
    pub(super) fn of(verb: Verb, words: &Words<'a>) -> Result<Option<Self>, Failed> {
        let (mut order, mut is_reverse) = match verb {
            Verb::ZRange | Verb::ZRangeStore | Verb::ZRemRangeByRank => (RangeOrder::Rank, false),
            Verb::ZRevRange => (RangeOrder::Rank, true),
            Verb::ZRangeByScore | Verb::ZCount | Verb::ZRemRangeByScore => (RangeOrder::Score, false),
            Verb::ZRevRangeByScore => (RangeOrder::Score, true),
            Verb::ZRangeByLex | Verb::ZLexCount | Verb::ZRemRangeByLex => (RangeOrder::Name, false),
            Verb::ZRevRangeByLex => (RangeOrder::Name, true),
            _ => return Ok(None),
        };
        let first = if verb == Verb::ZRangeStore { 3 } else { 2 };
        let (mut limit, mut has_scores, mut options) = (None, false, words.from(first + 2));
        let takes_all = matches!(verb, Verb::ZRange | Verb::ZRangeStore);
        while let Some(option) = options.next() {
            match option.to_ascii_uppercase().as_slice() {
                b"BYSCORE" if takes_all => order = RangeOrder::Score,
                b"BYLEX" if takes_all => order = RangeOrder::Name,
                b"REV" if takes_all => is_reverse = true,
                b"WITHSCORES" if verb != Verb::ZRangeStore => has_scores = true,
                b"LIMIT" => {
                    let mut number = || numbers::integer(options.next().ok_or_else(Failed::syntax)?);
                    let (skipped, count) = (number()?, number()?);
                    let count = usize::try_from(count).unwrap_or(usize::MAX);
                    // A negative offset selects nothing.
                    limit = Some(usize::try_from(skipped).map_or((0, 0), |skipped| (skipped, count)));
                }
                _ => return Err(Failed::syntax()),
            }
        }
        if limit.is_some() && order == RangeOrder::Rank {
            let text = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
            return Err(Failed::new(text));
        }
        if has_scores && order == RangeOrder::Name {
            return Err(Failed::new("ERR syntax error, WITHSCORES not supported in combination with BYLEX"));
        }
        let is_swapped = is_reverse && order != RangeOrder::Rank;
        let (low, high) = if is_swapped { (first + 1, first) } else { (first, first + 1) };
        let (low, high) = (word(words, low), word(words, high));
        let by = match order {
            RangeOrder::Rank => By::Rank(numbers::integer(low)?, numbers::integer(high)?),
            RangeOrder::Score => By::Score(Limit::read(low)?, Limit::read(high)?),
            RangeOrder::Name => By::Name(Name::read(low)?, Name::read(high)?),
        };
        Ok(Some(Self { by, is_reverse, limit, has_scores }))
    }

    fn meets_lower_bound(&self, entry: &ScoredMember<'_>) -> bool {
        match self.by {
            By::Rank(..) => true,
            By::Score(low, _) if low.is_open => entry.score > low.score,
            By::Score(low, _) => entry.score >= low.score,
            By::Name(low, _) => low.is_before(entry.member),
        }
    }

    fn meets_upper_bound(&self, entry: &ScoredMember<'_>) -> bool {
        match self.by {
            By::Rank(..) => true,
            By::Score(_, high) if high.is_open => entry.score < high.score,
            By::Score(_, high) => entry.score <= high.score,
            By::Name(_, high) => high.is_behind(entry.member),
        }
    }

    /// The ranks within the bounds, by binary search. `None` if the set is not in the order of the bounds.
    fn search(&self, set: &Members<'_>) -> Option<std::ops::Range<usize>> {
        if set.len() == 0 || matches!(self.by, By::Rank(..)) {
            return Some(0..set.len());
        }
        let scores_differ = member_at(set, 0).score < member_at(set, set.len() - 1).score;
        if !set.is_regular() || (matches!(self.by, By::Name(..)) && scores_differ) {
            return None;
        }
        let start = partition_point(set, |entry| !self.meets_lower_bound(entry));
        Some(start..partition_point(set, |entry| self.meets_upper_bound(entry)).max(start))
    }

    /// The members within the range, in the range's direction.
    pub(super) fn select<'e, 's>(
        &self,
        set: &'s Members<'e>,
        view: KeyspaceView<'_>,
    ) -> Result<impl ExactSizeIterator<Item = ScoredMember<'e>> + use<'e, 's>, Failed> {
        let searched = self.search(set);
        let mut filtered = Vec::new();
        if searched.is_none() {
            view.charge(&[(Work::Filter, set.value.len())])?;
            let all = (0..set.len()).map(|rank| member_at(set, rank));
            filtered.extend(all.filter(|entry| self.meets_lower_bound(entry) && self.meets_upper_bound(entry)));
        }
        let found = searched.as_ref().map_or(filtered.len(), ExactSizeIterator::len);
        let wanted = match (self.by, self.limit) {
            (By::Rank(start, end), _) => span(start, end, found),
            (_, Some((skipped, count))) => skipped.min(found)..skipped.saturating_add(count).min(found),
            (_, None) => 0..found,
        };
        let is_reverse = self.is_reverse;
        Ok(wanted.map(move |number| {
            let number = if is_reverse { found - 1 - number } else { number };
            searched.as_ref().map_or_else(|| filtered[number], |ranks| member_at(set, ranks.start + number))
        }))
    }
}
