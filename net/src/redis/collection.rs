//! The encoding of collection values: hashes, lists, sets and sorted sets.
//!
//! ```text
//!   | \0ringraft/ | h, l, s or z | length | bytes | length | bytes | ...     lengths as LEB128
//!     hash: field, value, ...    list, set: member, ...    sorted set: member, score (f64, little endian), ...
//! ```
//! A collection is an ordinary value: every interface may read, copy and set it. Only Redis commands interpret it.
//!
//! Invariants: no input causes a panic; iteration stops at a truncated part; a sorted set is ordered by score, then by
//! member.

/// Values that begin like this are collections.
const MARK: &[u8] = b"\0ringraft/";
/// Size of the prefix plus the type letter.
const HEADER_BYTES: usize = MARK.len() + 1;
/// Maximum size of a 32-bit length in LEB128.
const LENGTH_BYTES_MAX: usize = 5;

/// The error of a command that would store a string which every later command takes for a collection.
pub const NOT_A_STRING: &str =
    "ERR not done: a string cannot begin with \\0ringraft/ and h, l, s or z, as collections do: encode the value";

/// The type of a collection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u8)]
pub enum Kind {
    /// Fields with their values.
    Hash = b'h',
    /// Members in the order in which they were put there.
    List = b'l',
    /// Members, each of them once.
    Set = b's',
    /// Members with scores, ordered by score.
    Sorted = b'z',
}

impl Kind {
    /// The collection type of a value; `None` for a string.
    #[inline]
    #[must_use]
    pub fn of(value: &[u8]) -> Option<Self> {
        match value.strip_prefix(MARK)?.first()? {
            b'h' => Some(Self::Hash),
            b'l' => Some(Self::List),
            b's' => Some(Self::Set),
            b'z' => Some(Self::Sorted),
            _ => None,
        }
    }

    /// The name that `TYPE` returns.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Hash => "hash",
            Self::List => "list",
            Self::Set => "set",
            Self::Sorted => "zset",
        }
    }
}

/// The parts of a collection, one after the other.
#[derive(Clone, Copy, Debug, Default)]
pub struct Parts<'a> {
    rest: &'a [u8],
}

impl<'a> Parts<'a> {
    /// Iterates over `value`, which must be a collection.
    #[must_use]
    pub fn of(value: &'a [u8]) -> Self {
        Self { rest: value.get(HEADER_BYTES..).unwrap_or_default() }
    }

    /// Two at a time: fields with their values, or members with their scores.
    pub fn pairs(mut self) -> impl Iterator<Item = (&'a [u8], &'a [u8])> + Clone {
        std::iter::from_fn(move || Some((self.next()?, self.next()?)))
    }
}

impl<'a> Iterator for Parts<'a> {
    type Item = &'a [u8];

    #[inline]
    fn next(&mut self) -> Option<&'a [u8]> {
        let (mut length, mut taken) = (0, 0);
        loop {
            let byte = *self.rest.get(taken).filter(|_| taken < LENGTH_BYTES_MAX)?;
            length |= usize::from(byte & 0x7f) << (7 * taken);
            taken += 1;
            if byte & 0x80 == 0 {
                break;
            }
        }
        let (part, rest) = self.rest[taken..].split_at_checked(length)?;
        self.rest = rest;
        Some(part)
    }
}

/// A collection that is being written.
#[derive(Clone, Debug)]
pub struct Built {
    value: Vec<u8>,
}

impl Built {
    /// Starts an empty collection.
    #[must_use]
    pub fn new(kind: Kind) -> Self {
        Self { value: [MARK, &[kind as u8]].concat() }
    }

    /// Appends a part.
    ///
    /// # Panics
    /// If the part is 4 GiB or larger.
    #[inline]
    pub fn push(&mut self, part: &[u8]) {
        let mut length = u32::try_from(part.len()).expect("a part is within a value");
        while length >= 0x80 {
            self.value.push(length as u8 | 0x80);
            length >>= 7;
        }
        self.value.push(length as u8);
        self.value.extend_from_slice(part);
    }

    /// Appends the remaining parts of another collection.
    pub fn push_all(&mut self, parts: Parts<'_>) {
        self.value.extend_from_slice(parts.rest);
    }

    /// Whether it has no parts.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.value.len() == HEADER_BYTES
    }

    /// The value.
    #[must_use]
    pub fn value(&self) -> &[u8] {
        &self.value
    }
}

impl<'a> Extend<&'a [u8]> for Built {
    fn extend<T: IntoIterator<Item = &'a [u8]>>(&mut self, parts: T) {
        parts.into_iter().for_each(|part| self.push(part));
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn golden_bytes() {
        let mut built = Built::new(Kind::Hash);
        assert!(built.is_empty());
        built.extend([&b"a"[..], &[7; 200]]);
        assert_eq!(built.value()[..15], *b"\0ringraft/h\x01a\xc8\x01");
        assert_eq!(Kind::of(built.value()), Some(Kind::Hash));
        assert_eq!(Kind::of(b"\0ringraft/x"), None);
        assert_eq!(Kind::of(b"text"), None);
    }

    proptest! {
        #[test]
        fn what_was_written_is_read(
            parts in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..300), 0..20), split in 0..20_usize
        ) {
            let mut built = Built::new(Kind::List);
            built.extend(parts.iter().map(Vec::as_slice));
            let mut found = Parts::of(built.value());
            prop_assert_eq!(found.collect::<Vec<_>>(), parts.clone());
            let (mut copy, split) = (Built::new(Kind::List), split.min(parts.len()));
            copy.extend(found.by_ref().take(split));
            copy.push_all(found);
            prop_assert_eq!(copy.value(), built.value());
        }

        #[test]
        fn no_bytes_make_it_panic(bytes in prop::collection::vec(any::<u8>(), 0..60)) {
            let value = [&b"\0ringraft/h"[..], &bytes].concat();
            prop_assert!(Parts::of(&value).map(<[u8]>::len).sum::<usize>() <= bytes.len());
            prop_assert!(Parts::of(&bytes).pairs().count() <= bytes.len());
        }
    }
}
