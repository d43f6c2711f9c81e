//! Changes members of a collection. A *regular* collection, which has the exact form that commands give it, changes in
//! place. Any other is built anew.
//!
//! Invariant: the resulting bytes are part of the log's format. That also holds for a value that a client has set
//! directly, which may have length fields that are longer than needed, or a malformed end.

use std::ops::Range;

use ringraft_net::redis::collection::{Built, Kind, Parts};

use super::super::budget::Work;
use super::super::{Content, Failed, Keyspace};
use super::score_of;
use crate::state_machine::store::{EMPTY_BYTES, Members, Splice};

/// The next value of a collection.
pub(super) enum Edit {
    InPlace { splices: Vec<Splice>, value_bytes: usize },
    Anew(Vec<u8>),
}

impl Edit {
    pub(super) fn value_bytes(&self) -> usize {
        match self {
            Self::InPlace { value_bytes, .. } => *value_bytes,
            Self::Anew(value) => value.len(),
        }
    }
}

impl From<Built> for Edit {
    fn from(built: Built) -> Self {
        Self::Anew(built.value().to_vec())
    }
}

fn encode<'p>(parts: impl IntoIterator<Item = &'p [u8]>) -> Vec<u8> {
    let mut built = Built::new(Kind::List);
    built.extend(parts);
    built.value()[EMPTY_BYTES..].to_vec()
}

impl Members<'_> {
    /// The splice that replaces the members with these ranks by `parts`.
    pub(super) fn replacing<'p>(&self, ranks: Range<usize>, parts: impl IntoIterator<Item = &'p [u8]>) -> Splice {
        Splice { span: self.span(ranks), content: encode(parts) }
    }

    /// The splice that adds `parts` behind all bytes of the value, for [`Self::edit_verbatim`].
    pub(super) fn appending<'p>(&self, parts: impl IntoIterator<Item = &'p [u8]>) -> Splice {
        let end = self.value.len().max(EMPTY_BYTES);
        Splice { span: end..end, content: encode(parts) }
    }

    /// The splices that remove the members with these ranks, which ascend.
    pub(super) fn removing(&self, ranks: &[usize]) -> Vec<Splice> {
        let runs = ranks.chunk_by(|rank, next| rank + 1 == *next);
        runs.map(|run| Splice { span: self.span(run[0]..run[0] + run.len()), content: Vec::new() }).collect()
    }

    /// The collection after these splices. An irregular one loses its broken end, and gets valid lengths and scores.
    pub(super) fn edit(&self, mut splices: Vec<Splice>) -> Edit {
        if self.is_regular() || self.value.is_empty() {
            return self.edit_verbatim(splices);
        }
        sort(&mut splices);
        let mut value = Vec::new();
        Splice::copy(&splices, &self.value[..self.span(0..self.len()).end], &mut value);
        let mut built = Built::new(self.kind());
        for (number, part) in Parts::of(&value).enumerate() {
            if self.kind() == Kind::Sorted && number % 2 == 1 {
                built.push(&score_of(part).to_le_bytes());
            } else {
                built.push(part);
            }
        }
        built.into()
    }

    /// Like [`Self::edit`], but all bytes outside the splices stay as they are.
    pub(super) fn edit_verbatim(&self, mut splices: Vec<Splice>) -> Edit {
        sort(&mut splices);
        if self.is_regular() {
            return Edit::InPlace { value_bytes: Splice::length_after(&splices, self.value.len()), splices };
        }
        let empty = Built::new(self.kind());
        let mut value = Vec::new();
        Splice::copy(&splices, if self.value.is_empty() { empty.value() } else { self.value }, &mut value);
        Edit::Anew(value)
    }
}

/// Orders splices by their spans. Insertions at the same offset keep their order.
fn sort(splices: &mut [Splice]) {
    splices.sort_by_key(|splice| (splice.span.start, splice.span.end));
}

impl Keyspace<'_> {
    /// Plans a change with the members of a collection, and makes it unless `plan` returns `None`.
    pub(super) fn change(
        &mut self,
        key: &[u8],
        kind: Kind,
        plan: impl FnOnce(&Members<'_>) -> Result<Option<Edit>, Failed>,
    ) -> Result<(), Failed> {
        let edit = plan(&self.view().members(key, kind)?)?;
        edit.map_or(Ok(()), |edit| self.edit_all([(key, edit)]))
    }

    /// Makes all these changes or none. The keys keep their expiry times.
    ///
    /// The caller should drop the keys' [`Members`] first. They share the indexes, which a change would otherwise have
    /// to copy.
    pub(super) fn edit_all<const N: usize>(&mut self, edits: [(&[u8], Edit); N]) -> Result<(), Failed> {
        self.admit(&edits.each_ref().map(|(_, edit)| match edit {
            Edit::InPlace { value_bytes, .. } => (Work::Splice, *value_bytes),
            Edit::Anew(value) => (Work::Build, value.len()),
        }))?;
        for (key, edit) in edits {
            match edit {
                _ if edit.value_bytes() == EMPTY_BYTES => _ = self.delete(key),
                Edit::InPlace { splices, .. } => self.splice_charged(key, &splices),
                Edit::Anew(value) => {
                    let expires_ms = self.store.item(key).and_then(|item| item.expires_ms());
                    self.set_charged(key, Content { value: &value, expires_ms });
                }
            }
        }
        Ok(())
    }

    /// Replaces a value of any type by a collection that does not expire.
    pub(super) fn put(&mut self, key: &[u8], built: &Built) -> Result<(), Failed> {
        self.admit(&[(Work::Build, built.value().len())])?;
        if built.is_empty() {
            self.delete(key);
        } else {
            self.set_charged(key, Content::lasting(built.value()));
        }
        Ok(())
    }

    /// Checks the next values of collections against the limits of size and work.
    fn admit(&self, steps: &[(Work<'_>, usize)]) -> Result<(), Failed> {
        let bytes_max = self.value_bytes_max;
        if steps.iter().any(|(_, bytes)| *bytes > bytes_max) {
            return Err(Failed::limit(format!("ERR not done: a hash, list or set has at most {bytes_max} bytes")));
        }
        self.view().charge(steps)
    }

    /// Removes the members with these names, and replies with their number.
    pub(super) fn remove_named<'n>(
        &mut self,
        key: &[u8],
        kind: Kind,
        names: impl Iterator<Item = &'n [u8]>,
        out: &mut Vec<u8>,
    ) -> Result<(), Failed> {
        self.change(key, kind, |members| Ok(remove_ranks(members, &members.ranks_of_all(names), out)))
    }
}

/// Plans to remove the members with these ranks, and replies with their number.
pub(super) fn remove_ranks(members: &Members<'_>, ranks: &[usize], out: &mut Vec<u8>) -> Option<Edit> {
    ringraft_net::redis::reply::integer(out, ranks.len() as i64);
    (!ranks.is_empty()).then(|| members.edit(members.removing(ranks)))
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
            let (position, new) = match kind {
                Kind::Hash => (pairs.iter().position(is_it), vec![b'0' + number]),
                _ => (pairs.iter().rposition(is_it), f64::from(*number).to_le_bytes().to_vec()),
            };
            match position {
                Some(position) => {
                    is_changed |= score(&std::mem::replace(&mut pairs[position].1, new)) != f64::from(*number);
                }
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
}
