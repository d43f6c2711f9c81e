//! Turns a file that a person or another program has saved into text. Every reader of such a file begins here.
//!
//! | the file | the text |
//! |---|---|
//! | begins with a byte order mark of UTF-8 or UTF-16 | is UTF-8, without the mark |
//! | ends its lines with CRLF or CR | ends them with LF |
//! | is in another encoding, which the caller does not name | an error that names the line |
//! | is an archive, a workbook, rich text or UTF-32 | an error that says so |
//!
//! Invariants: no encoding is guessed, and no character is replaced. Nothing is read without a bound. The result does
//! not depend on how a source cuts its bytes into reads.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Chain, Cursor, ErrorKind, Read};
use std::path::Path;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};
use thiserror::Error;

use crate::excerpt::{MESSAGE_CHARS_MAX, excerpt};

/// The largest configuration, credentials or PEM file.
pub const FILE_BYTES_MAX: usize = 4 << 20;
/// The longest line: enough for the largest value in hexadecimal, its key and the JSON syntax.
pub const LINE_BYTES_MAX: usize = 8 << 20;

const CTRL_Z: u8 = 0x1a;
/// The signatures of file types that people mistake for plain text, each with its description for the error message.
const NOT_TEXT: [(&[u8], &str); 6] = [
    (b"\xff\xfe\0\0", "UTF-32"),
    (b"\0\0\xfe\xff", "UTF-32"),
    (b"PK\x03\x04", "a ZIP archive, such as an Excel workbook"),
    (b"\xd0\xcf\x11\xe0", "an Excel workbook or a Word document"),
    (b"\x1f\x8b\x08", "compressed with gzip"),
    (b"{\\rt", "rich text (RTF)"),
];
/// The longest signature or byte order mark, in bytes.
const SIGNATURE_BYTES: u64 = 4;

/// Why a file or one of its lines cannot be read as text.
#[derive(Debug, Error)]
pub enum TextError {
    /// The source failed.
    #[error(transparent)]
    Read(#[from] io::Error),
    /// The file has the signature of this other kind of file.
    #[error("the file is {0}: save it as plain text in UTF-8")]
    NotText(&'static str),
    /// The line has more than [`LINE_BYTES_MAX`] bytes.
    #[error("the line is longer than {LINE_BYTES_MAX} bytes: is this the right file?")]
    TooLong,
    /// The line has bytes that the encoding of this name does not have.
    #[error("it is not valid {0}: save the file as UTF-8")]
    Invalid(&'static str),
    /// The line has NULs, as UTF-16 has them.
    #[error("it has a NUL, like UTF-16 without a byte order mark: save the file as UTF-8")]
    Nul,
    /// The last byte would become a part of the last value.
    #[error("the file ends with Ctrl-Z, which `copy` of Windows appends without /b: remove that character")]
    CtrlZ,
}

/// The encoding that a user has named for a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Charset {
    /// None: the bytes are data, even if they look like a byte order mark or a signature.
    Bytes,
    /// This one, unless the file has a byte order mark.
    Named(&'static Encoding),
}

/// A source behind its decoder. Its first bytes were read to find a signature, and are put back in front of it.
type Decoded<R> = DecodeReaderBytes<Chain<Cursor<Vec<u8>>, R>, Vec<u8>>;

/// Reads the lines of a source, and returns each as soon as its LF has arrived.
///
/// A source that needs no decoding is not checked to be UTF-8, because an export has raw bytes. [`utf8`] checks a line.
#[derive(Debug)]
pub struct Lines<R> {
    source: BufReader<Decoded<R>>,
    /// The encoding from which the source is converted to UTF-8.
    converted_from: Option<&'static Encoding>,
    is_unicode: bool,
    is_raw: bool,
    /// Text up to an LF, which is several lines if they end with CR. The part from `start` on is still to be returned.
    ahead: Vec<u8>,
    start: usize,
    number: u64,
}

impl<R: Read> Lines<R> {
    /// Waits for the first bytes of a source. Their byte order mark decides the encoding, or else `charset` does.
    ///
    /// # Errors
    /// The source cannot be read, or is another kind of file.
    pub fn open(mut source: R, charset: Option<Charset>) -> Result<Self, TextError> {
        let mut first = Vec::new();
        source.by_ref().take(SIGNATURE_BYTES).read_to_end(&mut first)?;

        let is_raw = charset == Some(Charset::Bytes);
        if !is_raw && let Some(kind) = other_kind(&first) {
            return Err(TextError::NotText(kind));
        }

        let marked = Encoding::for_bom(&first).map(|(encoding, _)| encoding).filter(|_| !is_raw);
        let encoding = match charset {
            Some(Charset::Named(named)) => marked.or(Some(named)),
            _ => marked,
        };
        let is_unicode = marked.is_some() || encoding == Some(UTF_16LE) || encoding == Some(UTF_16BE);

        // UTF-8 passes the decoder by, because it would replace raw bytes.
        let converted_from = encoding.filter(|encoding| *encoding != UTF_8);
        let decoded = DecodeReaderBytesBuilder::new()
            .encoding(converted_from)
            .bom_sniffing(false)
            .strip_bom(marked.is_some())
            .build(Cursor::new(first).chain(source));

        let source = BufReader::new(decoded);
        Ok(Self { source, converted_from, is_unicode, is_raw, ahead: Vec::new(), start: 0, number: 0 })
    }

    /// The number of the line that was last asked for, from 1.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Whether the source has a byte order mark, or is UTF-16.
    pub fn is_unicode(&self) -> bool {
        self.is_unicode
    }

    /// Returns the unread text up to and including the next LF, without consuming it. If there is no LF, returns all
    /// remaining text, or stops once it has more than the maximum line length.
    ///
    /// # Errors
    /// The source cannot be read.
    pub fn peek(&mut self) -> io::Result<&[u8]> {
        if !self.ahead[self.start..].ends_with(b"\n") {
            self.ahead.drain(..std::mem::take(&mut self.start));
            let room = (LINE_BYTES_MAX + b"\r\n".len()).saturating_sub(self.ahead.len());
            self.source.by_ref().take(room as u64).read_until(b'\n', &mut self.ahead)?;
        }
        Ok(&self.ahead[self.start..])
    }

    /// The next line, without its line ending. If `keeps_cr` is set, a CR without an LF is part of the line and does
    /// not end it.
    ///
    /// # Errors
    /// The source cannot be read, it is not in its encoding, or the line is longer than [`LINE_BYTES_MAX`].
    pub fn next_line(&mut self, keeps_cr: bool) -> Result<Option<Vec<u8>>, TextError> {
        self.number += 1;

        let is_end = |byte: &u8| *byte == b'\n' || *byte == b'\r' && !keeps_cr;
        let end = match self.ahead[self.start..].iter().position(is_end) {
            Some(end) => Some(end),
            None => self.peek()?.iter().position(is_end),
        };
        let rest = &self.ahead[self.start..];
        if rest.is_empty() {
            return Ok(None);
        }

        let (line, behind) = rest.split_at(end.unwrap_or(rest.len()));
        if line.len() > LINE_BYTES_MAX {
            return Err(TextError::TooLong);
        }
        let mut line = line.to_vec();
        let ending_bytes = if behind.starts_with(b"\r\n") { 2 } else { behind.len().min(1) };
        self.start += line.len() + ending_bytes;
        while line.pop_if(|last| *last == b'\r').is_some() {}

        if !self.is_raw {
            self.check(&line, end.is_some())?;
        }
        Ok(Some(line))
    }

    /// Refuses the line that was just taken if it is not what its author wrote.
    fn check(&mut self, line: &[u8], has_ending: bool) -> Result<(), TextError> {
        // The decoder reports no damage: it writes U+FFFD. A file that really has this character must be UTF-8.
        if let Some(encoding) = self.converted_from
            && String::from_utf8_lossy(line).contains(char::REPLACEMENT_CHARACTER)
        {
            return Err(TextError::Invalid(encoding.name()));
        }

        // An export may have NULs, but not where UTF-16 has them. In UTF-16LE, a NUL follows each line ending.
        if line.contains(&0) {
            let next = match self.ahead.get(self.start) {
                Some(next) => Some(next),
                None => self.source.fill_buf()?.first(),
            };
            if next == Some(&0) || begins_like_utf16(line) || self.number == 1 && ends_like_utf16be(line) {
                return Err(TextError::Nul);
            }
        }

        if !has_ending && line.last() == Some(&CTRL_Z) {
            return Err(TextError::CtrlZ);
        }
        Ok(())
    }
}

fn other_kind(start: &[u8]) -> Option<&'static str> {
    NOT_TEXT.iter().find(|(signature, _)| start.starts_with(signature)).map(|(_, kind)| *kind)
}

/// In UTF-16, one of the two bytes of a Latin character is a NUL.
fn begins_like_utf16(line: &[u8]) -> bool {
    line.iter().take(2).any(|byte| *byte == 0)
}

/// In UTF-16BE, a NUL stands before each tab and before the line ending.
fn ends_like_utf16be(line: &[u8]) -> bool {
    let first_cell = line.split(|byte| *byte == b'\t').next().unwrap_or(line);
    line.len() % 2 == 1 && line.ends_with(b"\0") && first_cell.ends_with(b"\0")
}

/// Whether [`Lines`] returns this line unchanged wherever it stands in a file, although no encoding is named.
#[must_use]
pub fn is_plain(line: &[u8]) -> bool {
    let has_signature = other_kind(line).is_some() || Encoding::for_bom(line).is_some();
    !has_signature && !begins_like_utf16(line) && !ends_like_utf16be(line)
}

/// A line as text. Strips a leading byte order mark, which occurs where two files were concatenated.
///
/// # Errors
/// The line has a NUL, or is not UTF-8.
pub fn utf8(line: &[u8]) -> Result<&str, TextError> {
    if line.contains(&0) {
        return Err(TextError::Nul);
    }
    let text = str::from_utf8(line).map_err(|_| TextError::Invalid(UTF_8.name()))?;
    Ok(text.trim_start_matches('\u{feff}'))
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
    decode(&bytes(File::open(path)?, bytes_max)?)
}

/// The text of a whole file, with LF after each line.
///
/// # Errors
/// The file is not text. The message names the line.
pub fn decode(file: &[u8]) -> io::Result<String> {
    let in_line = |number: u64, error: TextError| invalid(format!("line {number}: {error}"));
    let mut lines = Lines::open(file, None).map_err(|error| in_line(1, error))?;

    let mut text = String::new();
    while let Some(line) = lines.next_line(false).map_err(|error| in_line(lines.number, error))? {
        text += utf8(&line).map_err(|error| in_line(lines.number, error))?;
        text.push('\n');
    }
    Ok(text)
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
