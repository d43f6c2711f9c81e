//! Parses a client command, an array of strings, in place.
//!
//! ```text
//!   *2\r\n  $3\r\nGET\r\n  $1\r\nk\r\n
//!              └─ 0 ─┘        └ 1 ┘      byte ranges of the words
//! ```
//! Invariant: a length is trusted only within the caller's limit.

use std::ops::Range;

/// Maximum words in a command, including its name. Each read of an incomplete command rescans all of them.
pub const ARGUMENTS_MAX: usize = 16_384;
/// Maximum length of a header line, which consists of `*` or `$`, a number, CR and LF.
const LINE_BYTES_MAX: usize = 24;
const LINE_END: &[u8] = b"\r\n";
/// Encoded size of an empty word.
const WORD_BYTES_MIN: usize = b"$0\r\n\r\n".len();

/// Why bytes are not a valid command. The connection must be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProtocolError {
    /// An array or a string starts with the wrong type byte.
    #[error("Protocol error: expected '{}', got '{}'", *expected as char, found.escape_ascii())]
    Unexpected {
        /// The expected byte.
        expected: u8,
        /// The byte received.
        found: u8,
    },
    /// The word count is malformed or too large.
    #[error("Protocol error: invalid multibulk length; a command has at most {ARGUMENTS_MAX} words")]
    Count,
    /// A word's length is malformed.
    #[error("Protocol error: invalid bulk length")]
    Length,
    /// More bytes than a command may have.
    #[error("Protocol error: a command has at most {bytes_max} bytes")]
    TooLong {
        /// The bound.
        bytes_max: usize,
    },
}

/// The result of parsing the start of a buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Read {
    /// A complete command of this size.
    Whole(usize),
    /// An incomplete command. Parse again when at least this many bytes are available.
    Part(usize),
}

/// The byte ranges of a command's words. Reused across commands, so that parsing does not allocate.
#[derive(Debug, Default)]
pub struct Arguments {
    ranges: Vec<Range<usize>>,
}

impl Arguments {
    /// Reads the command at the beginning of `bytes`, of at most `bytes_max` bytes. An empty line is a command of no words.
    ///
    /// # Errors
    /// [`ProtocolError`]
    pub fn read(&mut self, bytes: &[u8], bytes_max: usize) -> Result<Read, ProtocolError> {
        self.ranges.clear();
        if bytes.starts_with(LINE_END) {
            return Ok(Read::Whole(LINE_END.len())); // `redis-cli --pipe` ends with one
        }
        let Some((count, mut offset)) = line(bytes, 0, b'*', ProtocolError::Count)? else {
            return Ok(Read::Part(bytes.len() + 1));
        };
        if count > ARGUMENTS_MAX as i64 {
            return Err(ProtocolError::Count);
        }
        for missing in (0..count.max(0) as usize).rev() {
            let rest = missing * WORD_BYTES_MIN;
            let Some((length, start)) = line(bytes, offset, b'$', ProtocolError::Length)? else {
                return Ok(Read::Part((bytes.len() + 1).max(offset + WORD_BYTES_MIN + rest)));
            };
            let length = usize::try_from(length).map_err(|_| ProtocolError::Length)?;
            let end = start.saturating_add(length);
            if end.saturating_add(LINE_END.len()) > bytes_max {
                return Err(ProtocolError::TooLong { bytes_max });
            }
            match bytes.get(end..end + LINE_END.len()) {
                None => return Ok(Read::Part(end + LINE_END.len() + rest)),
                Some(LINE_END) => {}
                Some(_) => return Err(ProtocolError::Length),
            }
            self.ranges.push(start..end);
            offset = end + LINE_END.len();
        }
        Ok(Read::Whole(offset))
    }

    /// The words of the command that was read from these bytes.
    #[must_use]
    pub fn words<'a>(&'a self, bytes: &'a [u8]) -> Words<'a> {
        Words { bytes, ranges: &self.ranges }
    }
}

/// The words of one command.
#[derive(Clone, Copy, Debug)]
pub struct Words<'a> {
    bytes: &'a [u8],
    ranges: &'a [Range<usize>],
}

impl<'a> Words<'a> {
    /// The number of words; 0 for an empty command.
    #[must_use]
    pub fn len(&self) -> usize {
        self.ranges.len()
    }

    /// Whether the command is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    /// The word at an index; 0 is the command name.
    #[must_use]
    pub fn get(&self, index: usize) -> Option<&'a [u8]> {
        self.ranges.get(index).map(|range| &self.bytes[range.clone()])
    }

    /// The encoded command, provided that it starts at the beginning of the buffer.
    #[must_use]
    pub fn text(&self) -> &'a [u8] {
        let end = self.ranges.last().map_or(0, |range| range.end + LINE_END.len());
        &self.bytes[..end]
    }

    /// The words from this index on.
    pub fn from(&self, index: usize) -> impl ExactSizeIterator<Item = &'a [u8]> + Clone + use<'a> {
        let bytes = self.bytes;
        self.ranges[index.min(self.ranges.len())..].iter().map(move |range| &bytes[range.clone()])
    }
}

/// An iterator over the words of an encoded command that stores no offsets.
#[derive(Clone, Debug, Default)]
pub struct Strings<'a> {
    rest: &'a [u8],
    left: usize,
}

/// Iterates over the words in `text`. Returns `None` if it does not start like a command.
#[must_use]
#[inline]
pub fn strings(text: &[u8]) -> Option<Strings<'_>> {
    let (count, start) = line(text, 0, b'*', ProtocolError::Count).ok()??;
    let left = usize::try_from(count).ok().filter(|count| *count <= ARGUMENTS_MAX)?;
    Some(Strings { rest: &text[start..], left })
}

impl Strings<'_> {
    /// Whether all remaining words are present, with no trailing bytes.
    #[must_use]
    pub fn is_whole(mut self) -> bool {
        let expected = self.left;
        self.by_ref().count() == expected && self.rest.is_empty()
    }

    /// The number of remaining words, according to the command's header.
    #[must_use]
    pub fn len(&self) -> usize {
        self.left
    }

    /// Whether none is left.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.left == 0
    }
}

impl<'a> Iterator for Strings<'a> {
    type Item = &'a [u8];

    fn next(&mut self) -> Option<&'a [u8]> {
        self.left = self.left.checked_sub(1)?;
        let (length, start) = line(self.rest, 0, b'$', ProtocolError::Length).ok()??;
        let end = start.checked_add(usize::try_from(length).ok()?)?;
        let (word, rest) = (self.rest.get(start..end)?, self.rest.get(end..)?.strip_prefix(LINE_END)?);
        self.rest = rest;
        Some(word)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (0, Some(self.left))
    }
}

/// Parses a reply's first line, which holds the type byte `mark` and a number. Returns the number and the offset of the
/// next line.
pub(super) fn number_line(bytes: &[u8], mark: u8) -> Option<(i64, usize)> {
    line(bytes, 0, mark, ProtocolError::Length).ok()?
}

/// Returns a reply's first line without its type byte, and the offset of the next line.
pub(super) fn text_line(bytes: &[u8]) -> Option<(&[u8], usize)> {
    let end = bytes.iter().position(|byte| *byte == b'\r')?;
    bytes[end..].starts_with(LINE_END).then(|| (&bytes[1.min(end)..end], end + LINE_END.len()))
}

/// Parses the line at `offset`, which holds the type byte `mark` and a number. Returns the number and the offset of the
/// next line, or `None` if the line is incomplete.
#[inline(always)]
fn line(
    bytes: &[u8],
    offset: usize,
    mark: u8,
    malformed: ProtocolError,
) -> Result<Option<(i64, usize)>, ProtocolError> {
    // Fast path: nearly every number has at most three digits.
    let digit = |byte: u8| i64::from(byte - b'0');
    let (number, length) = match bytes[offset..] {
        [first, ..] if first != mark => return any_line(bytes, offset, mark, malformed),
        [_, a @ b'0'..=b'9', b'\r', b'\n', ..] => (digit(a), 4),
        [_, a @ b'0'..=b'9', b @ b'0'..=b'9', b'\r', b'\n', ..] => (10 * digit(a) + digit(b), 5),
        [_, a @ b'0'..=b'9', b @ b'0'..=b'9', c @ b'0'..=b'9', b'\r', b'\n', ..] => {
            (100 * digit(a) + 10 * digit(b) + digit(c), 6)
        }
        _ => return any_line(bytes, offset, mark, malformed),
    };
    Ok(Some((number, offset + length)))
}

fn any_line(
    bytes: &[u8],
    offset: usize,
    mark: u8,
    malformed: ProtocolError,
) -> Result<Option<(i64, usize)>, ProtocolError> {
    let rest = &bytes[offset..];
    match rest.first() {
        None => return Ok(None),
        Some(found) if *found != mark => return Err(ProtocolError::Unexpected { expected: mark, found: *found }),
        Some(_) => {}
    }
    let window = &rest[..rest.len().min(LINE_BYTES_MAX)];
    let Some(end) = window.iter().position(|byte| *byte == b'\r') else {
        return if window.len() == LINE_BYTES_MAX { Err(malformed) } else { Ok(None) };
    };
    match rest.get(end + 1) {
        None => return Ok(None),
        Some(b'\n') => {}
        Some(_) => return Err(malformed),
    }
    let digits = std::str::from_utf8(&rest[1..end]).map_err(|_| malformed)?;
    let number = digits.parse().map_err(|_| malformed)?;
    Ok(Some((number, offset + end + LINE_END.len())))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::reply;
    use super::*;

    const MAX: usize = 1 << 16;

    /// The size of a command, and its words.
    type Command = Option<(usize, Vec<Vec<u8>>)>;

    fn read(bytes: &[u8]) -> Result<Command, ProtocolError> {
        let mut arguments = Arguments::default();
        Ok(match arguments.read(bytes, MAX)? {
            Read::Whole(taken) => Some((taken, arguments.words(bytes).from(0).map(<[u8]>::to_vec).collect())),
            Read::Part(_) => None,
        })
    }

    #[test]
    fn a_command_is_read_in_place() {
        let words = vec![b"GET".to_vec(), b"k".to_vec()];
        assert_eq!(read(b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*1"), Ok(Some((20, words))));
        assert_eq!(read(b"*0\r\n"), Ok(Some((4, vec![]))));
        assert_eq!(read(b"\r\n*"), Ok(Some((2, vec![]))));
        assert_eq!(read(b"*-1\r\n"), Ok(Some((5, vec![]))));
        assert_eq!(read(b"*1\r\n$0\r\n\r\n"), Ok(Some((10, vec![vec![]]))));
    }

    #[test]
    fn each_kind_of_damage_has_its_error() {
        let unexpected = |expected, found| Err(ProtocolError::Unexpected { expected, found });
        assert_eq!(read(b"GET"), unexpected(b'*', b'G'));
        assert_eq!(read(b"*1\r\n:1\r\n"), unexpected(b'$', b':'));
        assert_eq!(read(b"*x\r\n"), Err(ProtocolError::Count));
        assert_eq!(read(b"*16385\r\n"), Err(ProtocolError::Count));
        assert_eq!(read(b"*1\rx"), Err(ProtocolError::Count));
        assert_eq!(read(b"*"), Ok(None));
        assert_eq!(read(b"*1000000000000000000000000"), Err(ProtocolError::Count));
        assert_eq!(read(b"*1\r\n$-1\r\n"), Err(ProtocolError::Length));
        assert_eq!(read(b"*1\r\n$1\r\nkk\r\n"), Err(ProtocolError::Length), "the word is longer than it says");
        assert_eq!(read(b"*1\r\n$9223372036854775807\r\n"), Err(ProtocolError::TooLong { bytes_max: MAX }));
        let text = ProtocolError::Unexpected { expected: b'$', found: b'\n' }.to_string();
        assert_eq!(text, r"Protocol error: expected '$', got '\n'");
    }

    proptest! {
        #[test]
        fn what_was_written_is_read_however_it_is_split(
            words in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..40), 0..8),
            more in prop::collection::vec(any::<u8>(), 0..8),
        ) {
            let borrowed: Vec<&[u8]> = words.iter().map(Vec::as_slice).collect();
            let mut bytes = reply::command(&borrowed);
            let length = bytes.len();
            for end in 0..length {
                let part = Arguments::default().read(&bytes[..end], MAX);
                prop_assert!(matches!(part, Ok(Read::Part(least)) if (end + 1..=length).contains(&least)), "{part:?}");
            }
            bytes.extend(more);
            prop_assert_eq!(read(&bytes), Ok(Some((length, words))));
        }

        #[test]
        fn no_bytes_make_it_panic(bytes in prop::collection::vec(prop::sample::select(b"*$-019\r\nGk".to_vec()), 0..60)) {
            if let Ok(Some((taken, _))) = read(&bytes) {
                prop_assert!(taken <= bytes.len());
            }
        }
    }
}
