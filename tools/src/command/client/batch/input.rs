//! The line formats for keys and values, which batch commands read and exports write.
//!
//! | form | a pair | a key |
//! |---|---|---|
//! | `pairs` | `key=value`: the key ends at the first `=` | the text before the first `=`, or the whole line |
//! | `tsv` | `key<TAB>value`: the key ends at the first tab | the text before the first tab, or the whole line |
//! | `json` | `{"key": "k", "value": "v"}`, or `key_hex`, `value_hex`; perhaps `expires_at_ms` | the same, with or without a value |
//! | `auto` | `{"` is JSON; the first other line decides for the rest: with a tab TSV, else pairs | the same, but without a tab the line is the key |
//!
//! In `tsv`, a line that begins with `{"` and has no tab is JSON too. Exports use this for bytes that TSV cannot hold,
//! and for keys that expire.
//! A file that begins with a JSON array, or with an object of several lines, is read whole.
//!
//! Invariants: the length limit is enforced while a line is read. Blank lines are skipped. Malformed input is never
//! guessed at: the error names its line. The output of [`line_of`] and [`object_of`] reads back as the same bytes,
//! because a line that an export can have written is changed only with `--tidy`. `reading.rs` decides how other lines
//! are cleaned up.

mod object;

use std::collections::VecDeque;
use std::io::Read;

use anyhow::{Context, Result, anyhow, ensure};
use ringraft_net::redis::collection::Kind;
use ringraft_net::text::{self, Charset, LINE_BYTES_MAX, Lines};
use serde_json::{Value, json};

pub(crate) use self::object::EXPIRES_AT_MS;
use self::object::{Members, Record, check_duplicates, records};
use super::reading::{COMMENT, Doubts, Form, HEADER, QUOTES, Reading, quoted, trimmed, with_flags};
use crate::command::shared::bytes::put_bytes;

/// How much of a line an error shows, in characters.
const SHOWN_MAX: usize = 60;

/// One line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Item {
    /// The number of the input line, from 1.
    pub(crate) line: u64,
    /// The key.
    pub(crate) key: Vec<u8>,
    /// The value; empty where only keys are read.
    pub(crate) value: Vec<u8>,
    /// The end of the key in milliseconds since 1970, if it expires.
    pub(crate) expires_at_ms: Option<u64>,
}

/// A key and its value.
type Pair = (Vec<u8>, Vec<u8>);

/// An iterator over the parsed lines.
pub(crate) struct Items<R, W> {
    lines: Lines<R>,
    doubts: Doubts<W>,
    form: Form,
    with_values: bool,
    /// Whether the file shows signs of editing. An export is UTF-8 without a byte order mark, and its first line ends
    /// with LF.
    is_edited: bool,
    /// Whether a CR without an LF is data instead of a line end. By default, such a CR ends lines only in a file that
    /// has no LF at its start.
    keeps_cr: bool,
    /// Whether no pair was found yet.
    is_first: bool,
    /// The pairs of a JSON document that are still to be returned.
    queued: VecDeque<Record>,
}

impl<R: Read, W: FnMut(String)> Items<R, W> {
    /// Reads pairs, or only keys. `warn` gets a message for input that may be read differently than its author meant.
    /// Waits for the first line, which shows how the file was saved.
    pub(super) fn open(source: R, reading: Reading, with_values: bool, warn: W) -> Result<Self> {
        let mut lines = Lines::open(source, reading.encoding).map_err(with_flags).context("line 1")?;
        let first = lines.peek().context("line 1")?;
        let is_crlf = first.ends_with(b"\r\n");
        let is_cr = first.contains(&b'\r') && !first.ends_with(b"\n");

        let converts_nothing = reading.exact && reading.encoding == Some(Charset::Bytes);
        Ok(Self {
            is_edited: is_crlf || is_cr || lines.is_unicode(),
            keeps_cr: converts_nothing || !is_cr && !reading.tidy,
            lines,
            doubts: Doubts::new(reading, warn),
            form: reading.format,
            with_values,
            is_first: true,
            queued: VecDeque::new(),
        })
    }

    fn read(&mut self) -> Result<Option<Item>> {
        while self.queued.is_empty() {
            self.doubts.line = self.lines.number() + 1;
            let Some(line) = self.lines.next_line(self.keeps_cr).map_err(with_flags)? else { return Ok(None) };
            self.take(line)?;
        }
        let Some(Record { key, value, expires_at_ms }) = self.queued.pop_front() else { return Ok(None) };
        ensure!(!key.is_empty(), "the key is empty");
        self.is_first = false;
        Ok(Some(Item { line: self.doubts.line, key, value, expires_at_ms }))
    }

    /// The next line of a row or a document that has begun in an earlier line.
    fn continuation(&mut self) -> Result<Option<Vec<u8>>> {
        let number = self.lines.number() + 1;
        let in_line = || format!("continued in line {number}");

        let line = self.lines.next_line(false).map_err(with_flags).with_context(in_line)?;
        if let Some(line) = &line {
            self.doubts.check_bytes(line).with_context(in_line)?;
        }
        Ok(line)
    }

    /// Queues the pairs of a line.
    fn take(&mut self, line: Vec<u8>) -> Result<()> {
        let has_tab = has_tab(&line);
        let is_json = match self.form {
            Form::Json => true,
            Form::Auto => begins_object(&line) || !has_tab && begins_object(trimmed(&line)),
            Form::Tsv => !has_tab && begins_object(trimmed(&line)),
            Form::Pairs => false,
        };
        let is_exported = !self.is_edited && !is_json && self.form != Form::Pairs && (has_tab || !self.with_values);
        self.doubts.drops = !is_exported;
        self.doubts.check_bytes(&line)?;
        let text = trimmed(&line);
        if text.is_empty() {
            // A key may consist of blanks.
            let is_kept = match is_exported && !line.is_empty() {
                true => !self.doubts.drop_if("a line of blanks", true),
                false => self.doubts.reading.exact && (has_tab || !self.with_values) && !line.is_empty(),
            };
            if !is_kept {
                return Ok(());
            }
        }
        let is_array = self.form == Form::Json && text.starts_with(b"[");
        if is_array || self.is_first && matches!(self.form, Form::Auto | Form::Json) && begins_document(text) {
            return self.document(text.to_vec());
        }
        // A leading `#` alone does not prove a comment: `#fff=white` may be a pair.
        let is_surely_comment = text.starts_with(b"# ") || self.with_values && !has_tab && !text.contains(&b'=');
        if text.starts_with(b"#") && self.doubts.drop_if(COMMENT, !is_exported && is_surely_comment) {
            return Ok(());
        }
        if is_json {
            check_duplicates::<Members>(text)?;
            self.queued.extend(records(&serde_json::from_slice(text).context(NO_JSON)?, self.with_values)?);
            return Ok(());
        }
        if self.form == Form::Auto && (has_tab || self.with_values) {
            self.form = if has_tab { Form::Tsv } else { Form::Pairs };
            self.doubts.check_form(&line, self.form);
        }
        let (key, value) = self.split(line)?;
        let is_header = self.is_first && self.form == Form::Tsv && value.eq_ignore_ascii_case(b"value");
        if is_header {
            self.doubts.check_header()?;
        }
        if !(is_header && self.doubts.drop_if(HEADER, false)) {
            self.queued.push_back(Record { key, value, expires_at_ms: None });
        }
        Ok(())
    }

    /// The key and value of a line that is not JSON.
    fn split(&mut self, mut line: Vec<u8>) -> Result<Pair> {
        let is_table = self.form != Form::Pairs;
        if is_table {
            self.complete_row(&mut line)?;
        } else if let Some((inner, [])) = quoted(trimmed(&line), b'"')
            && self.doubts.drop_if(QUOTES, true)
        {
            line = inner; // a spreadsheet with one column
        }
        let separator = if is_table { b'\t' } else { b'=' };
        // A tab in a quoted key separates nothing.
        let behind = quoted(&line, b'"').filter(|_| is_table && self.doubts.would_drop());
        let from = behind.map_or(0, |(_, rest)| line.len() - rest.len());
        let at = line[from..].iter().position(|byte| *byte == separator && self.form != Form::Auto).map(|at| from + at);
        let key = self.doubts.field(&line[..at.unwrap_or(line.len())], is_table);
        match at {
            _ if !self.with_values => Ok((key, Vec::new())),
            Some(at) => {
                self.doubts.check_columns(&line[at + 1..], is_table);
                Ok((key, self.doubts.field(&line[at + 1..], is_table)))
            }
            None => Err(no_separator(&line, is_table)),
        }
    }

    /// Appends the lines that belong to a row because a quoted cell has line breaks.
    fn complete_row(&mut self, row: &mut Vec<u8>) -> Result<()> {
        let is_odd = |bytes: &[u8]| bytes.iter().filter(|byte| **byte == b'"').count() % 2 == 1;
        if behind_quoted_cells(row).is_some() || !self.doubts.drop_if(BROKEN_CELL, self.doubts.drops) {
            return Ok(());
        }
        let mut is_open = true;
        while is_open {
            let next =
                self.continuation()?.filter(|next| row.len() + next.len() < LINE_BYTES_MAX).context(NOT_CLOSED)?;
            row.push(b'\n');
            row.extend(&next);
            is_open = !is_odd(&next);
        }
        // Require a clean end of the cell. Otherwise a stray quotation mark would swallow all rows up to the next
        // quotation mark.
        ensure!(behind_quoted_cells(row).is_some_and(<[u8]>::is_empty), NOT_CLOSED);
        Ok(())
    }

    /// Reads the rest of the file as arrays and objects of any layout.
    fn document(&mut self, mut text: Vec<u8>) -> Result<()> {
        let too_long = || {
            format!("JSON that is not one object a line may have {LINE_BYTES_MAX} bytes: convert it with `jq -c '.[]'`")
        };
        while let Some(line) = self.continuation()? {
            text.push(b'\n');
            text.extend(line);
            ensure!(text.len() <= LINE_BYTES_MAX, too_long());
        }
        check_duplicates::<Members>(&text).and(check_duplicates::<Vec<Members>>(&text))?;
        let mut pairs = VecDeque::new();
        for value in serde_json::Deserializer::from_slice(&text).into_iter() {
            let value: Value = value.context(NO_JSON)?;
            for (item, number) in value.as_array().map_or(std::slice::from_ref(&value), Vec::as_slice).iter().zip(1..) {
                pairs.extend(
                    records(item, self.with_values)
                        .with_context(|| format!("item {number} of the JSON that begins here"))?,
                );
            }
        }
        self.queued = pairs;
        Ok(())
    }
}

const BROKEN_CELL: &str = "quotation marks that make one cell of this line and the next ones";
const NOT_CLOSED: &str = "a quotation mark is not closed at the end of a cell: close it, or say --exact if it is meant";

/// The first stray text between the closing quotation mark of a cell and the next tab. A spreadsheet never writes any,
/// so the result is normally empty. `None` if the last cell of the row is still open.
fn behind_quoted_cells(mut row: &[u8]) -> Option<&[u8]> {
    let mut behind: &[u8] = &[];
    while !row.is_empty() {
        let rest = if row.starts_with(b"\"") { quoted(row, b'"')?.1 } else { row };
        let end = rest.iter().position(|byte| *byte == b'\t').unwrap_or(rest.len());
        if rest.len() < row.len() && behind.is_empty() {
            behind = rest[..end].trim_ascii();
        }
        row = rest.get(end + 1..).unwrap_or_default();
    }
    Some(behind)
}

const NO_JSON: &str = "not a JSON object (if it is a key that begins like one, say --format pairs or --format tsv)";

fn no_separator(line: &[u8], is_table: bool) -> anyhow::Error {
    let shown: String = String::from_utf8_lossy(line).chars().take(SHOWN_MAX).collect();
    let remedy = match is_table {
        true if line.contains(&b'=') => "; if the lines are key=value, say --format pairs",
        true if line.contains(&b'"') => "; if it continues a quoted cell, say --tidy",
        _ if line.contains(&b',') || line.contains(&b';') => "; if this is CSV, save it as tab-delimited text",
        _ => "; correct or remove the line",
    };
    anyhow!("there is no {} between key and value in {shown:?}{remedy}", if is_table { "tab" } else { "`=`" })
}

/// Whether a line has a tab that can end a key.
fn has_tab(line: &[u8]) -> bool {
    line.contains(&b'\t') && !line.starts_with(b"\t")
}

/// Whether a line starts like a JSON object. A key with a leading hash tag, `{user:7}name`, does not.
fn begins_object(line: &[u8]) -> bool {
    line.strip_prefix(b"{").is_some_and(|rest| rest.trim_ascii_start().first() == Some(&b'"'))
}

/// Whether a line starts an array of objects, or an object of several lines. The key `["user",7]` does not.
fn begins_document(line: &[u8]) -> bool {
    let inner = line.strip_prefix(b"[").map(<[u8]>::trim_ascii_start);
    line == b"{" || inner.is_some_and(|inner| matches!(inner, b"" | b"]" | b"{") || begins_object(inner))
}

/// Formats a key and an optional value as a line without a newline. Uses the raw bytes, or a JSON object if those would
/// not read back correctly, or if the key expires.
pub(crate) fn line_of(key: &[u8], value: Option<&[u8]>, expires_at_ms: Option<u64>) -> Vec<u8> {
    // A collection is binary, and would get warnings when it is read back.
    if expires_at_ms.is_some() || value.and_then(Kind::of).is_some() {
        return object_of(key, value, expires_at_ms);
    }

    let line = value.map_or_else(|| key.to_vec(), |value| [key, b"\t", value].concat());
    let text = trimmed(&line);
    let is_other =
        text.is_empty() || begins_object(&line) || begins_document(text) || value.is_none() && begins_object(text);
    let is_whole = !key.contains(&b'\t') && !key.contains(&b'\r') && !line.contains(&b'\n') && !line.ends_with(b"\r");
    if is_whole && !is_other && text::is_plain(&line) { line } else { object_of(key, value, None) }
}

/// Formats a key and an optional value as a JSON object, which can hold any bytes as plain text.
pub(crate) fn object_of(key: &[u8], value: Option<&[u8]>, expires_at_ms: Option<u64>) -> Vec<u8> {
    let mut object = json!({});
    put_bytes(&mut object, "key", Some(key));
    if value.is_some() {
        put_bytes(&mut object, "value", value);
    }
    if let Some(expires_at_ms) = expires_at_ms {
        object[EXPIRES_AT_MS] = json!(expires_at_ms);
    }
    object.to_string().into_bytes()
}

impl<R: Read, W: FnMut(String)> Iterator for Items<R, W> {
    type Item = Result<Item>;

    fn next(&mut self) -> Option<Result<Item>> {
        let item = self.read().transpose()?;
        Some(item.with_context(|| format!("line {}", self.doubts.line)))
    }
}

#[cfg(test)]
mod tests;
