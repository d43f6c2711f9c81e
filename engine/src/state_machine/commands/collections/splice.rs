//! Changes a few members of a collection without taking it apart: one search, one copy and one hash.
//!
//! Invariant: the result is, byte for byte, that of building the collection anew. That is part of the log's format. It
//! also holds for a value that a client has set itself, which may have longer lengths than needed, or a broken end.

use std::collections::BTreeSet;
use std::ops::Range;

use ringraft_net::redis::collection::{Built, Kind, Parts};

pub(super) use super::super::super::store::Splice;
use super::super::{Content, Failed, Keyspace};

/// The size of a collection without members.
pub(super) const EMPTY_BYTES: usize = b"\0ringraft/h".len();

/// The bytes that a part takes in a collection.
#[inline]
pub(super) fn stored_bytes(part: &[u8]) -> usize {
    part.len() + if part.len() < 0x80 { 1 } else { part.len().ilog2() as usize / 7 + 1 }
}

/// Puts these parts in the place of `span`.
pub(super) fn replacing<'a>(span: Range<usize>, parts: impl IntoIterator<Item = &'a [u8]>) -> Splice {
    let mut built = Built::new(Kind::List);
    built.extend(parts);
    Splice { span, bytes: built.value()[EMPTY_BYTES..].to_vec() }
}

/// The members that a command names. Most others are told from them without a comparison.
pub(super) struct NamedMembers<'a> {
    members: BTreeSet<&'a [u8]>,
    marks: [bool; 256],
}

impl<'a> NamedMembers<'a> {
    pub(super) fn of(members: impl Iterator<Item = &'a [u8]>) -> Self {
        let (members, mut marks) = (members.collect::<BTreeSet<_>>(), [false; 256]);
        members.iter().for_each(|member| marks[Self::mark(member)] = true);
        Self { members, marks }
    }

    #[inline]
    fn mark(member: &[u8]) -> usize {
        let from_end = |place: usize| member.get(member.len().wrapping_sub(place)).copied().unwrap_or(0);
        usize::from(from_end(1).wrapping_add(from_end(2).wrapping_mul(16)))
    }

    #[inline]
    pub(super) fn contains(&self, member: &[u8]) -> bool {
        self.marks[Self::mark(member)] && self.members.contains(member)
    }
}

/// The named members that a set or a hash has.
pub(super) struct FoundMembers<'a> {
    /// Each with its span, which includes the value of a field.
    pub(super) members: Vec<(&'a [u8], Range<usize>)>,
    /// The size of the collection if it were built anew. The spans refer to that form.
    pub(super) end: usize,
}

/// Searches a set, or the fields of a hash.
pub(super) fn search<'a>(mut parts: Parts<'a>, kind: Kind, named: &NamedMembers<'_>) -> FoundMembers<'a> {
    let mut found = FoundMembers { members: Vec::new(), end: EMPTY_BYTES };
    while let Some(member) = parts.next() {
        let Some(value_bytes) = (if kind == Kind::Set { Some(0) } else { parts.next().map(stored_bytes) }) else {
            break;
        };
        let start = found.end;
        found.end += stored_bytes(member) + value_bytes;
        if named.contains(member) {
            found.members.push((member, start..found.end));
        }
    }
    found
}

impl Keyspace<'_> {
    /// The size of the collection at a key as it is stored.
    pub(super) fn stored_end(&self, key: &[u8]) -> usize {
        self.store.get(key).map_or(EMPTY_BYTES, <[u8]>::len)
    }

    /// Admits and makes these changes. Their spans refer to a collection of `end` bytes: the stored one, or if that has
    /// another size, the one that is built from its parts.
    pub(super) fn splice(&mut self, key: &[u8], kind: Kind, end: usize, splices: &[Splice]) -> Result<(), Failed> {
        let bytes = splices.iter().fold(end, |bytes, splice| bytes + splice.bytes.len() - splice.span.len());
        self.admit_sizes([bytes].into_iter())?;
        if bytes == EMPTY_BYTES {
            self.delete(key);
            return Ok(());
        }
        let stored = self.store.item(key).map(|item| item.content());
        if stored.is_some_and(|stored| stored.value.len() == end) {
            self.store.splice(key, splices, bytes, self.version);
        } else {
            let (mut built, mut value) = (Built::new(kind), Vec::new());
            built.extend(stored.map(|stored| Parts::of(stored.value)).unwrap_or_default());
            Splice::apply(splices, &built.value()[..end], &mut value);
            let expires_ms = stored.and_then(|stored| stored.expires_ms);
            self.store.set(key, Content { value: &value, expires_ms }, self.version);
        }
        *self.written_bytes += bytes;
        self.store.note_filled();
        self.note_stored(key);
        Ok(())
    }

    /// Removes members of a set or fields of a hash, and returns how many it had.
    pub(super) fn remove_named(&mut self, key: &[u8], kind: Kind, gone: &NamedMembers<'_>) -> Result<i64, Failed> {
        let FoundMembers { members, end } = search(self.view().parts(key, kind)?, kind, gone);
        let splices: Vec<_> = members.into_iter().map(|(_, span)| replacing(span, [])).collect();
        if !splices.is_empty() {
            self.splice(key, kind, end, &splices)?;
        }
        Ok(splices.len() as i64)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use ringraft_net::wire::{Operation, OperationResult, Outcome};

    use super::super::super::tests::Group;
    use super::*;

    type Pairs = Vec<(Vec<u8>, Vec<u8>)>;

    fn score(bytes: &[u8]) -> f64 {
        Some(bytes.try_into().map_or(0.0, f64::from_le_bytes)).filter(|score| !score.is_nan()).unwrap_or(0.0)
    }

    /// What a command makes of a value if it takes it apart and builds it anew. `None`: it changes nothing.
    fn rebuilt(kind: Kind, adds: bool, value: &[u8], given: &[(u8, u8)]) -> Option<Built> {
        let is_named = |member: &[u8]| given.iter().any(|(name, _)| member == [*name]);
        let mut pairs: Pairs = match kind {
            Kind::Set => Parts::of(value).map(|member| (member.to_vec(), Vec::new())).collect(),
            _ => Parts::of(value).pairs().map(|(member, second)| (member.to_vec(), second.to_vec())).collect(),
        };
        let (count, mut is_changed) = (pairs.len(), adds && kind == Kind::Hash);
        pairs.retain(|(member, _)| adds || !is_named(member));
        for (name, number) in given.iter().filter(|_| adds) {
            let is_it = |pair: &(Vec<u8>, _)| pair.0 == [*name];
            let (place, new) = match kind {
                Kind::Hash => (pairs.iter().position(is_it), vec![b'0' + number]),
                _ => (pairs.iter().rposition(is_it), f64::from(*number).to_le_bytes().to_vec()),
            };
            match place {
                Some(place) => is_changed |= score(&std::mem::replace(&mut pairs[place].1, new)) != f64::from(*number),
                None => pairs.push((vec![*name], new)),
            }
        }
        if kind == Kind::Sorted {
            pairs.iter_mut().for_each(|(_, second)| *second = score(second).to_le_bytes().to_vec());
            if adds {
                pairs.sort_by(|one, other| (score(&one.1), &one.0).partial_cmp(&(score(&other.1), &other.0)).unwrap());
            }
        }
        let mut built = Built::new(kind);
        for (member, second) in &pairs {
            built.extend([member.as_slice(), second].into_iter().take(if kind == Kind::Set { 1 } else { 2 }));
        }
        (is_changed || pairs.len() != count).then_some(built)
    }

    /// Members and scores, in order or not, and now and then with a flaw.
    fn stored() -> impl Strategy<Value = Vec<u8>> {
        let members = prop::collection::vec((0..3_u8, b'a'..b'g', 0..24_u8), 0..6);
        (members, any::<bool>(), prop::option::weighted(0.2, 0..3_u8)).prop_map(|(mut members, is_sorted, tail)| {
            if is_sorted {
                members.sort_unstable();
            }
            let encoded = members.into_iter().flat_map(|(score, name, flaw)| {
                let score = [f64::NAN, -0.0].get(usize::from(flaw)).copied().unwrap_or(score.into()).to_le_bytes();
                let name = if flaw == 2 { vec![0x81, 0, name] } else { vec![1, name] };
                [name, if flaw == 3 { vec![1, 7] } else { [&[8][..], &score].concat() }].concat()
            });
            encoded.chain(tail).collect()
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(4_000))]
        #[test]
        fn the_result_is_that_of_building_anew_whatever_is_stored(
            parts in stored(), given in prop::collection::vec((b'a'..b'h', 0..3_u8), 1..4),
            (name, kind) in prop::sample::select(vec![
                ("ZADD", Kind::Sorted), ("ZREM", Kind::Sorted), ("HSET", Kind::Hash), ("HDEL", Kind::Hash), ("SREM", Kind::Set),
            ]),
        ) {
            let (mut group, value) = (Group::new(), [Built::new(kind).value(), &parts].concat());
            group.apply(vec![Operation::Put { key: b"k".to_vec(), value: value.clone() }]);
            let words = given.iter().map(|(member, number)| match name {
                "ZADD" => format!("{number} {}", *member as char),
                "HSET" => format!("{} {number}", *member as char),
                _ => (*member as char).to_string(),
            });
            group.run(&format!("{name} k {}", words.collect::<Vec<_>>().join(" ")));
            let expected = match rebuilt(kind, matches!(name, "ZADD" | "HSET"), &value, &given) {
                Some(built) => (!built.is_empty()).then(|| built.value().to_vec()),
                None => Some(value),
            };
            let found = group.apply(vec![Operation::Get { key: b"k".to_vec() }]);
            prop_assert_eq!(found, Outcome::Done(vec![OperationResult::Value(expected)]));
        }
    }

    #[test]
    fn sizes_are_those_of_the_format() {
        for length in [0, 1, 127, 128, 16_383, 16_384, 1 << 20] {
            let (mut built, part) = (Built::new(Kind::Set), vec![0; length]);
            built.push(&part);
            assert_eq!(built.value().len(), EMPTY_BYTES + stored_bytes(&part));
        }
    }
}
