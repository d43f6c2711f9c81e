//! Turns a file that a person or another program has saved into text. Every reader of such a file begins here.
//!
//! | the file | the text |
//! |---|---|
//! | begins with a byte order mark | has none |
//! | is UTF-16, with a mark or beginning with a Latin character | is UTF-8 |
//! | ends its lines with CRLF or CR | ends them with LF |
//! | ends with Ctrl-Z, which `copy` of Windows appends | does not |
//! | has a line that is not UTF-8 | has that line as Windows-1252 reads it, which includes Latin-1 |
//! | is an archive, a workbook, rich text or UTF-32 | an error that says so |
//!
//! Invariants: nothing is read without a bound. The result does not depend on how a source cuts its bytes into reads,
//! except that UTF-16 without a mark is recognised by the first of them.
//!
//! Clients read certificates through this module, so it uses only the standard library.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use crate::excerpt::{MESSAGE_CHARS_MAX, excerpt};

/// The largest configuration, credentials or PEM file.
pub const FILE_BYTES_MAX: usize = 4 << 20;
/// The longest line: enough for the largest value in hexadecimal, its key and the JSON syntax.
pub const LINE_BYTES_MAX: usize = 8 << 20;

/// How many bytes are read from the source at once.
const CHUNK_BYTES: usize = 64 << 10;
const CTRL_Z: u8 = 0x1a;
/// The byte order mark.
const MARK: char = '\u{feff}';
/// The characters of Windows-1252 for the bytes 0x80 to 0x9f. Every other byte equals its Unicode code point.
const WINDOWS_1252: &str = "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ";
/// The signatures of file types that people mistake for plain text, each with its description for the error message.
const NOT_TEXT: [(&[u8], &str); 6] = [
    (b"\xff\xfe\0\0", "UTF-32"),
    (b"\0\0\xfe\xff", "UTF-32"),
    (b"PK\x03\x04", "a ZIP archive, such as an Excel workbook"),
    (b"\xd0\xcf\x11\xe0", "an Excel workbook or a Word document"),
    (b"\x1f\x8b\x08", "compressed with gzip"),
    (b"{\\rt", "rich text (RTF)"),
];
/// The longest signature, in bytes.
const SIGNATURE_BYTES: usize = 4;

/// How a file stores its characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Encoding {
    /// The bytes are passed on as they are.
    Bytes,
    /// UTF-8 with a byte order mark.
    MarkedUtf8,
    /// UTF-16 with the low byte first, as Windows writes it.
    Utf16Le,
    /// UTF-16 with the high byte first.
    Utf16Be,
}

impl Encoding {
    /// Recognises a file by its first bytes.
    fn of(start: &[u8]) -> io::Result<Self> {
        if let Some((_, kind)) = NOT_TEXT.iter().find(|(signature, _)| start.starts_with(signature)) {
            return Err(invalid(format!("the file is {kind}: save it as plain text in UTF-8")));
        }
        Ok(match start {
            [0xef, 0xbb, 0xbf, ..] => Self::MarkedUtf8,
            [0xff, 0xfe, ..] => Self::Utf16Le,
            [0xfe, 0xff, ..] => Self::Utf16Be,
            [_, 0, ..] if Self::Utf16Le.fits(start) => Self::Utf16Le,
            [0, _, ..] if Self::Utf16Be.fits(start) => Self::Utf16Be,
            _ => Self::Bytes,
        })
    }

    /// Whether `start` looks like UTF-16 text in this byte order. Lines with binary keys may contain NULs too, but they
    /// fail this test because their first tab or LF is a single byte.
    fn fits(self, start: &[u8]) -> bool {
        let is_control = |unit: u16| unit < 0x20 && !b"\t\n\r".contains(&(unit as u8));
        let separator = start.iter().position(|byte| b"\t\n".contains(byte));
        !self.units(start).any(is_control)
            && match separator {
                Some(at) => self.units(start).nth(at / 2) == Some(u16::from(start[at])),
                None => self.units(start).all(|unit| unit < 0x100),
            }
    }

    fn units(self, bytes: &[u8]) -> impl Iterator<Item = u16> {
        let unit = if self == Self::Utf16Be { u16::from_be_bytes } else { u16::from_le_bytes };
        bytes.as_chunks().0.iter().map(move |pair| unit(*pair))
    }
}

/// Whether a file that begins with these bytes is read as plain bytes, without decoding. This holds whatever follows a
/// tab or LF after `start`.
#[must_use]
pub fn is_plain_start(start: &[u8]) -> bool {
    !start.iter().take(2).any(|byte| *byte == 0) && matches!(Encoding::of(start), Ok(Encoding::Bytes))
}

/// Reads the lines of a source, and returns each as soon as it has arrived. UTF-16 is converted to UTF-8; other bytes
/// are returned unchanged.
#[derive(Debug)]
pub struct Lines<R> {
    source: R,
    /// `None` until the first bytes have arrived.
    encoding: Option<Encoding>,
    /// Bytes that are not yet a whole character.
    undecoded: Vec<u8>,
    /// Decoded text. The part from `start` on has not been returned yet.
    text: Vec<u8>,
    start: usize,
    /// Whether the last line ended with CR, to which an LF may still belong.
    is_behind_cr: bool,
    is_ended: bool,
    /// Whether the caller has asked for the bytes as they are.
    is_raw: bool,
    number: u64,
    bytes_read: u64,
}

impl<R: Read> Lines<R> {
    /// Reads a source in this encoding, or in the one that its first bytes show.
    pub fn new(source: R, encoding: Option<Encoding>) -> Self {
        let (undecoded, text) = (Vec::new(), Vec::new());
        Self {
            source,
            encoding,
            undecoded,
            text,
            start: 0,
            is_behind_cr: false,
            is_ended: false,
            is_raw: encoding == Some(Encoding::Bytes),
            number: 0,
            bytes_read: 0,
        }
    }

    /// The number of the line that was last asked for, from 1.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// How many bytes the source has given.
    pub fn bytes_read(&self) -> u64 {
        self.bytes_read
    }

    /// Whether the source has turned out to have a byte order mark, or to be UTF-16.
    pub fn is_unicode(&self) -> bool {
        self.encoding.is_some_and(|encoding| encoding != Encoding::Bytes)
    }

    /// Returns the unread text up to and including the next LF, without consuming it. If there is no LF, returns all
    /// remaining text, or stops once it has more than the maximum line length.
    ///
    /// # Errors
    /// The source cannot be read, or is not text.
    pub fn peek(&mut self) -> io::Result<&[u8]> {
        let end = self.find(b"\n")?.map_or(self.text.len(), |at| self.start + at + 1);
        Ok(&self.text[self.start..end])
    }

    /// The next line, without its line ending. If `keeps_cr` is set, a CR without an LF is part of the line and does
    /// not end it.
    ///
    /// # Errors
    /// The source cannot be read, it is not text, or the line is longer than [`LINE_BYTES_MAX`].
    pub fn next_line(&mut self, keeps_cr: bool) -> io::Result<Option<Vec<u8>>> {
        self.number += 1;
        let end = self.find(if keeps_cr { b"\n" } else { b"\n\r" })?;
        let rest = &self.text[self.start..];
        let length = end.unwrap_or(rest.len());
        if length > LINE_BYTES_MAX {
            return Err(invalid(format!("the line is longer than {LINE_BYTES_MAX} bytes: is this the right file?")));
        }
        if rest.is_empty() {
            return Ok(None);
        }
        let mut line = rest[..length].to_vec();
        line.pop_if(|last| *last == CTRL_Z && end.is_none() && !self.is_raw);
        while line.pop_if(|last| *last == b'\r').is_some() {}
        self.is_behind_cr = rest.get(length) == Some(&b'\r');
        self.start += length + usize::from(end.is_some());
        Ok(Some(line))
    }

    /// Reads until one of the bytes in `ends` has arrived, and returns its offset from `start`. Returns `None` at the
    /// end of the source, or once the maximum line length is exceeded.
    fn find(&mut self, ends: &[u8]) -> io::Result<Option<usize>> {
        if std::mem::take(&mut self.is_behind_cr) && (self.start < self.text.len() || self.fill()?) {
            self.start += usize::from(self.text[self.start] == b'\n');
        }
        let mut searched = 0;
        loop {
            let rest = &self.text[self.start..];
            if let Some(at) = rest[searched..].iter().position(|byte| ends.contains(byte)) {
                return Ok(Some(searched + at));
            }
            searched = rest.len();
            if searched > LINE_BYTES_MAX || !self.fill()? {
                return Ok(None);
            }
        }
    }

    /// Appends to the text; false at the end of the source.
    fn fill(&mut self) -> io::Result<bool> {
        self.text.drain(..std::mem::take(&mut self.start));
        let before = self.text.len();
        loop {
            self.decode()?;
            if self.text.len() > before {
                return Ok(true);
            }
            // Any valid UTF-16 character fits into four bytes, so four undecoded bytes mean that the input is damaged.
            if self.undecoded.len() >= SIGNATURE_BYTES || self.is_ended && !self.undecoded.is_empty() {
                return Err(invalid("the file begins as UTF-16, but this line is not UTF-16: save all of it as UTF-8"));
            }
            if self.is_ended {
                return Ok(false);
            }
            let mut chunk = vec![0; CHUNK_BYTES];
            let count = match self.source.read(&mut chunk) {
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                count => count?,
            };
            self.undecoded.extend_from_slice(&chunk[..count]);
            self.bytes_read += count as u64;
            self.is_ended = count == 0;
        }
    }

    /// Moves the whole characters that have arrived to the text.
    fn decode(&mut self) -> io::Result<()> {
        let is_first = self.undecoded.len() as u64 == self.bytes_read;
        if is_first && self.undecoded.len() < SIGNATURE_BYTES && !self.is_ended {
            return Ok(());
        }
        let encoding = self.encoding.map_or_else(|| Encoding::of(&self.undecoded), Ok)?;
        self.encoding = Some(encoding);
        if matches!(encoding, Encoding::Bytes | Encoding::MarkedUtf8) {
            self.text.append(&mut self.undecoded);
        } else {
            let whole: String = char::decode_utf16(encoding.units(&self.undecoded)).map_while(Result::ok).collect();
            self.undecoded.drain(..2 * whole.encode_utf16().count());
            self.text.extend_from_slice(whole.as_bytes());
        }
        if is_first && encoding != Encoding::Bytes && self.text.starts_with(b"\xef\xbb\xbf") {
            self.text.drain(..MARK.len_utf8());
        }
        Ok(())
    }
}

/// Decodes a line, and returns whether it was read as Windows-1252 because it is not UTF-8. Strips a leading byte order
/// mark, which occurs where two files were concatenated.
#[must_use]
pub fn of_line(line: &[u8]) -> (String, bool) {
    let character = |byte: &u8| match byte {
        0x80..=0x9f => WINDOWS_1252.chars().nth(usize::from(byte - 0x80)).unwrap_or_default(),
        _ => char::from(*byte),
    };
    let line = line.strip_prefix(b"\xef\xbb\xbf").unwrap_or(line);
    match str::from_utf8(line) {
        Ok(text) => (text.to_owned(), false),
        Err(_) => (line.iter().map(character).collect(), true),
    }
}

/// Reads all bytes of a source.
///
/// # Errors
/// The source cannot be read, or has more than `bytes_max` bytes.
pub fn bytes(source: impl Read, bytes_max: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source.take(bytes_max as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > bytes_max {
        return Err(invalid(format!("it is longer than the limit of {bytes_max} bytes: is this the right file?")));
    }
    Ok(bytes)
}

/// Reads a file as text.
///
/// # Errors
/// The file cannot be read, is not text, or has more than `bytes_max` bytes.
pub fn read(path: &Path, bytes_max: usize) -> io::Result<String> {
    Ok(read_with_guess(path, bytes_max)?.0)
}

/// Like [`read`], and also returns the number of the first line for which Windows-1252 had to be guessed.
///
/// # Errors
/// See [`read`].
pub fn read_with_guess(path: &Path, bytes_max: usize) -> io::Result<(String, Option<u64>)> {
    decode(&bytes(File::open(path)?, bytes_max)?)
}

fn decode(bytes: &[u8]) -> io::Result<(String, Option<u64>)> {
    let (mut lines, mut text, mut guessed) = (Lines::new(bytes, None), String::new(), None);
    while let Some(line) = lines.next_line(false).map_err(|error| invalid(format!("line {}: {error}", lines.number)))? {
        let (line, is_guessed) = of_line(&line);
        guessed = guessed.or(is_guessed.then_some(lines.number));
        text += &line;
        text.push('\n');
    }
    Ok((text, guessed))
}

/// Decodes a pure ASCII format, such as PEM, and trims each line. NULs and non-ASCII bytes are dropped, which also
/// works for files in different encodings that were concatenated.
#[must_use]
pub fn ascii(bytes: &[u8]) -> String {
    let kept = bytes.iter().filter_map(|byte| match byte {
        0xa0 => Some(' '), // the last byte of a no-break space
        &CTRL_Z => None,
        1..0x80 => Some(char::from(*byte)),
        _ => None,
    });
    let text = kept.collect::<String>().replace("\r\n", "\n");
    text.split_terminator(['\n', '\r']).flat_map(|line| [line.trim(), "\n"]).collect()
}

/// Shortens a parser's error about `text` to one line. Adds a hint about the first artifact of copy and paste, or of a
/// word processor, that `text` contains.
#[must_use]
pub fn explained(problem: impl std::fmt::Display, text: &str) -> String {
    let cause = |line: &str| match line.trim_start() {
        start if start.starts_with('#') => None,
        start if start.starts_with("```") => Some("a Markdown code fence: remove it"),
        start if start.starts_with("//") || start.starts_with("/*") => {
            Some("a kind of comment that this format does not support: remove it")
        }
        _ if line.contains('\u{a0}') => Some("a no-break space: type a plain space"),
        _ if line.contains(['“', '”', '„', '‘', '’']) => Some("typographic quotation marks: type plain ones"),
        _ if line.contains('\0') => Some("a NUL, as UTF-16 has them: save the file as UTF-8"),
        _ => None,
    };
    let problem = excerpt(problem.to_string().trim_end(), MESSAGE_CHARS_MAX);
    match text.lines().zip(1..).find_map(|(line, number)| Some((cause(line)?, number))) {
        Some((cause, number)) => format!("{problem}; line {number} has {cause}"),
        None if text.trim().is_empty() => String::from("the file is empty"),
        None => problem,
    }
}

fn invalid(problem: impl Into<String>) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, problem.into())
}

#[cfg(test)]
mod tests;
