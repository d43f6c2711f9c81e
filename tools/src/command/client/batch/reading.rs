//! The flags that say how a batch file is meant, and what happens where they are not given.
//!
//! Blanks, quotation marks, `#` and bytes that are not UTF-8 may belong to the data, or to how the file was typed or saved.
//! Invariant: unless a flag decides that, a warning names the first lines of each kind, whether they are changed or not.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow, ensure};
use clap::{Args, ValueEnum};
use encoding_rs::{Encoding, UTF_8};
use ringraft_net::text::{Charset, TextError};

/// How many lines are named for one cause.
const WARNINGS_MAX: u32 = 3;

const BLANKS: &str = "blanks or a byte order mark around a key or a value";
pub(super) const COMMENT: &str = "a comment, or a key that begins with #";
pub(super) const QUOTES: &str = "quotation marks around a key or a value";
pub(super) const HEADER: &str = "a header, by the look of it";

/// How lines are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Form {
    /// Decided by the first line
    Auto,
    /// key=value
    Pairs,
    /// key, a tab, value
    Tsv,
    /// {"key": "k", "value": "v"}, one object per line, or an array of them
    Json,
}

fn charset(name: &str) -> Result<Charset, &'static str> {
    match Encoding::for_label_no_replacement(name.as_bytes()) {
        Some(found) => Ok(Charset::Named(found)),
        None if name == "bytes" => Ok(Charset::Bytes),
        None => {
            Err("name one such as utf-8, utf-16le, windows-1252, windows-1251, macintosh, shift_jis or gbk, or bytes")
        }
    }
}

/// How a batch file is meant.
#[derive(Clone, Copy, Debug, Args)]
pub(super) struct Reading {
    /// Format of the lines.
    #[arg(long, value_enum, default_value = "auto")]
    pub(super) format: Form,
    /// Keep blanks, quotation marks, lines that begin with #, and bytes that are not UTF-8.
    #[arg(long)]
    pub(super) exact: bool,
    /// Drop blanks and quotation marks around keys and values, lines that begin with #, and a header.
    #[arg(long, conflicts_with = "exact")]
    pub(super) tidy: bool,
    /// Encoding of a file without a byte order mark, such as windows-1251 or shift_jis; `bytes` converts nothing and
    /// looks for no mark.
    #[arg(long, value_name = "NAME", value_parser = charset)]
    pub(super) encoding: Option<Charset>,
}

/// Adds the flags of a batch command that help with `error`.
pub(super) fn with_flags(error: TextError) -> anyhow::Error {
    const EXPORT: &str = "if it is an export, say --exact --encoding bytes";
    match error {
        TextError::NotText(_) => anyhow!("{error}; {EXPORT}"),
        TextError::Nul => anyhow!("{error}, or say --encoding utf-16le or utf-16be; {EXPORT}"),
        TextError::Invalid(_) => anyhow!("{error}; if it has no byte order mark, name another --encoding"),
        TextError::TooLong => {
            anyhow!("{error} If it is from `ringraft list --json`, convert it with `jq -c '.keys[]'`")
        }
        TextError::Read(_) | TextError::CtrlZ => error.into(),
    }
}

/// Decides how to read the ambiguous parts of the current line, and warns of them. To "tidy" a line is to drop what
/// looks like formatting: surrounding blanks and quotation marks, comments and a header.
pub(super) struct Doubts<W> {
    pub(super) reading: Reading,
    /// The number of the current line.
    pub(super) line: u64,
    /// Whether the current line is tidied without a flag, because no export can have written it.
    pub(super) drops: bool,
    /// For each cause of a warning: the number of lines reported so far, and the line number of the last.
    named: BTreeMap<&'static str, (u32, u64)>,
    warn: W,
}

impl<W: FnMut(String)> Doubts<W> {
    pub(super) fn new(reading: Reading, warn: W) -> Self {
        Self { reading, line: 0, drops: false, named: BTreeMap::new(), warn }
    }

    fn warn(&mut self, cause: &'static str, outcome: &str) {
        let (count, last) = self.named.entry(cause).or_default();
        if !self.reading.exact && *count < WARNINGS_MAX && *last != self.line {
            *count += 1;
            *last = self.line;
            let further = if *count == WARNINGS_MAX { " (further such lines are not named)" } else { "" };
            (self.warn)(format!("line {}: {cause}: {outcome}{further}", self.line));
        }
    }

    /// Whether the current line is tidied, by a flag or by default.
    pub(super) fn would_drop(&self) -> bool {
        self.reading.tidy || self.drops && !self.reading.exact
    }

    /// Whether to drop the formatting that `found` describes. `--tidy` and `--exact` decide that. Without them,
    /// `by_default` decides and a warning is given.
    pub(super) fn drop_if(&mut self, found: &'static str, by_default: bool) -> bool {
        if self.reading.exact || self.reading.tidy {
            return self.reading.tidy;
        }
        let outcome = match by_default {
            true => "dropped; say --exact to keep that, or --tidy if this is right",
            false => "kept; say --tidy to drop that, or --exact if this is right",
        };
        self.warn(found, outcome);
        by_default
    }

    /// Refuses a first row that looks like a header, unless a flag says what it is or an export can have written it.
    pub(super) fn check_header(&self) -> Result<()> {
        let is_said = self.reading.exact || self.reading.tidy;
        ensure!(is_said || !self.drops, "{HEADER}: say --tidy to skip it, or --exact to store it");
        Ok(())
    }

    /// Refuses a line that is not UTF-8 unless its raw bytes may be intended, and warns of bytes that are rare in text.
    pub(super) fn check_bytes(&mut self, line: &[u8]) -> Result<()> {
        if line.contains(&b'\r') {
            self.warn("a CR within the line", "kept; say --tidy if it ends a line, or --exact if this is right");
        }
        if self.reading.encoding == Some(Charset::Bytes) {
            return Ok(());
        }

        // Every named encoding but UTF-8 has been converted by now.
        if str::from_utf8(line).is_err() {
            let is_said_to_be_utf8 = self.reading.encoding == Some(Charset::Named(UTF_8));
            ensure!(!is_said_to_be_utf8, "it is not UTF-8: name another --encoding");
            ensure!(
                !self.would_drop(),
                "it is not UTF-8: save the file as UTF-8, name its --encoding such as windows-1252, or say --encoding \
                 bytes to store the bytes as they are"
            );
            self.warn(
                "bytes that are not UTF-8",
                "kept; say --encoding windows-1252 or another for text, or --exact if this is right",
            );
        } else if line.contains(&0) {
            self.warn(
                "a NUL",
                "kept; say --encoding utf-16le or utf-16be if the file is that, or --exact if this is right",
            );
        }
        Ok(())
    }

    /// Tidies a key or a value. By default, quotation marks are dropped only in a table, where a spreadsheet adds them.
    /// After `=` they may be part of a JSON value.
    pub(super) fn field(&mut self, mut text: &[u8], is_table: bool) -> Vec<u8> {
        if trimmed(text) != text && self.drop_if(BLANKS, self.drops) {
            text = trimmed(text);
        }
        match quoted(text, b'"').or_else(|| quoted(text, b'\'').filter(|_| !is_table)) {
            Some((inner, [])) if self.drop_if(QUOTES, self.drops && is_table) => inner,
            _ => text.to_vec(),
        }
    }

    /// Warns if the line from which the format was detected also fits another format.
    pub(super) fn check_form(&mut self, line: &[u8], form: Form) {
        let separator = if form == Form::Tsv { b'\t' } else { b'=' };
        let Some(at) = line.iter().position(|byte| *byte == separator) else { return };
        let (key, value) = (&line[..at], line[at..].trim_ascii_start());
        if form == Form::Tsv && (key.contains(&b'=') || value.starts_with(b"=")) {
            self.warn(
                "both `=` and a tab",
                "keys end at the tab; say --format pairs if they end at `=`, or --format tsv",
            );
        } else if form == Form::Tsv && value.is_empty() {
            self.warn(
                "an empty second cell, as behind a title",
                "kept; remove a title, or say --format tsv if this is right",
            );
        } else if form == Form::Pairs && (key.contains(&b',') || key.contains(&b';')) {
            self.warn(
                "a comma or semicolon, as in CSV",
                "keys end at `=`; save CSV as tab-delimited text, or say --format pairs",
            );
        }
    }

    /// Warns if what follows the key in a table is more than one cell.
    pub(super) fn check_columns(&mut self, value: &[u8], is_table: bool) {
        let value = value.trim_ascii_end();
        if is_table && quoted(value, b'"').map_or(value, |(_, rest)| rest).contains(&b'\t') {
            self.warn(
                "more than two columns",
                "all but the first are the value; use `cut -f1,2`, or say --exact if this is right",
            );
        }
    }
}

/// Bytes without the blanks and byte order marks around them.
pub(super) fn trimmed(bytes: &[u8]) -> &[u8] {
    let is_blank = |character: char| character.is_whitespace() || character == '\u{feff}';
    str::from_utf8(bytes).map_or(bytes.trim_ascii(), |text| text.trim_matches(is_blank).as_bytes())
}

/// Splits off the quoted text at the start of `text`. Returns its content, in which a doubled `mark` stands for one,
/// and the bytes after the closing mark.
///
/// The crate `csv` cannot do this. It does not tell whether a cell was quoted, which the warnings need, and it reports
/// neither a mark that is never closed nor text behind the closing mark.
pub(super) fn quoted(text: &[u8], mark: u8) -> Option<(Vec<u8>, &[u8])> {
    let (mut inner, mut rest) = (Vec::new(), text.strip_prefix(&[mark])?);
    loop {
        let at = rest.iter().position(|byte| *byte == mark)?;
        inner.extend_from_slice(&rest[..at]);
        let Some(behind) = rest[at + 1..].strip_prefix(&[mark]) else { return Some((inner, &rest[at + 1..])) };
        inner.push(mark);
        rest = behind;
    }
}
