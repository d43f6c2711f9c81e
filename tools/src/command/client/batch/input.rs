//! The line formats for keys and values, which batch commands read and exports write.
//!
//! | form | a pair | a key |
//! |---|---|---|
//! | `pairs` | `key=value`: the key ends at the first `=` | the text before the first `=`, or the whole line |
//! | `tsv` | `key<TAB>value`: the key ends at the first tab | the text before the first tab, or the whole line |
//! | `json` | `{"key": "k", "value": "v"}`, or `key_hex`, `value_hex` | the same, with or without a value |
//! | `auto` | `{"` is JSON; the first other line decides for the rest: with a tab TSV, else pairs | the same, but without a tab the line is the key |
//!
//! In `tsv`, a line that begins with `{"` and has no tab is JSON too. Exports use this for bytes that TSV cannot hold.
//!
//! Invariants: the length limit is enforced while a line is read. Empty lines are skipped. Malformed input is never
//! guessed at: the error names its line. The output of [`line_of`] and [`object_of`] reads back as the same bytes.

use std::io::{BufRead, Read};

use anyhow::{Context, Result, bail, ensure};
use clap::ValueEnum;
use serde_json::{Value, json};

use crate::command::shared::bytes::put_bytes;

/// The maximum line length: enough for a 1 MB value in hexadecimal, its key and the JSON syntax.
const LINE_BYTES_MAX: u64 = 8 << 20;

/// How lines are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Form {
    /// Decided by the first line
    Auto,
    /// key=value
    Pairs,
    /// key, a tab, value
    Tsv,
    /// {"key": "k", "value": "v"}, one object per line
    Json,
}

/// One line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Item {
    /// Its number, from 1.
    pub(crate) line: u64,
    /// The key.
    pub(crate) key: Vec<u8>,
    /// Its value; empty where only keys are read.
    pub(crate) value: Vec<u8>,
    /// Bytes of the line.
    pub(crate) bytes: u64,
}

/// An iterator over the parsed lines.
pub(crate) struct Items<R> {
    source: R,
    form: Form,
    with_values: bool,
    line: u64,
}

impl<R: BufRead> Items<R> {
    /// Reads pairs, or keys alone.
    pub(crate) fn new(source: R, form: Form, with_values: bool) -> Self {
        Self { source, form, with_values, line: 0 }
    }

    fn read(&mut self) -> Result<Option<Item>> {
        let mut line = Vec::new();
        loop {
            line.clear();
            self.line += 1;
            let read = (&mut self.source).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).context("cannot read")?;
            if read == 0 {
                return Ok(None);
            }
            let ended = line.last() == Some(&b'\n');
            ensure!(ended || (read as u64) < LINE_BYTES_MAX, "the line is longer than {LINE_BYTES_MAX} bytes");
            while matches!(line.last(), Some(b'\n' | b'\r')) {
                line.pop();
            }
            if !line.is_empty()
                && let Some((key, value)) = self.split(&line)?
            {
                ensure!(!key.is_empty(), "the key is empty");
                return Ok(Some(Item { line: self.line, key, value, bytes: read as u64 }));
            }
        }
    }

    /// The key and value of a line; `None` if the line is to be skipped.
    fn split(&mut self, line: &[u8]) -> Result<Option<(Vec<u8>, Vec<u8>)>> {
        let has_tab = line.contains(&b'\t');
        let is_json = match self.form {
            Form::Json => true,
            Form::Auto => begins_object(line),
            Form::Tsv => begins_object(line) && !has_tab,
            Form::Pairs => false,
        };
        if is_json {
            return self.json(line);
        }
        if self.form == Form::Auto {
            self.form = match (has_tab, self.with_values) {
                (true, _) => Form::Tsv,
                (false, true) => Form::Pairs,
                (false, false) => return Ok(Some((line.to_vec(), Vec::new()))),
            };
        }
        let separator = if self.form == Form::Tsv { b'\t' } else { b'=' };
        match line.iter().position(|byte| *byte == separator) {
            Some(at) if self.with_values => Ok(Some((line[..at].to_vec(), line[at + 1..].to_vec()))),
            Some(at) => Ok(Some((line[..at].to_vec(), Vec::new()))),
            None if self.with_values && separator == b'=' => bail!("there is no `=` between key and value"),
            None if self.with_values => bail!("there is no tab between key and value"),
            None => Ok(Some((line.to_vec(), Vec::new()))),
        }
    }

    fn json(&self, line: &[u8]) -> Result<Option<(Vec<u8>, Vec<u8>)>> {
        let object: Value = serde_json::from_slice(line)
            .context("it is no JSON object (if it is a key that begins so, say --format pairs or --format tsv)")?;
        let Some(key) = member(&object, "key")? else {
            ensure!(!object["keys"].is_array(), "it is a list of `ringraft list --json`: take one without --json");
            // Skip the summary that follows the objects of `get-batch --json`.
            ensure!(object["done"].is_u64(), "there is no `key`");
            return Ok(None);
        };
        if !self.with_values {
            return Ok(Some((key, Vec::new())));
        }
        // `get-batch --json` also lists keys that were not found.
        if object["found"] == false {
            return Ok(None);
        }
        Ok(Some((key, member(&object, "value")?.context("there is no `value`")?)))
    }
}

/// Whether a line starts like a JSON object. A key with a leading hash tag, `{user:7}name`, does not.
fn begins_object(line: &[u8]) -> bool {
    line.strip_prefix(b"{").is_some_and(|rest| rest.trim_ascii_start().first() == Some(&b'"'))
}

/// Formats a key and an optional value as a line without a newline. Uses the raw bytes, or a JSON object if those would
/// not read back correctly.
pub(crate) fn line_of(key: &[u8], value: Option<&[u8]>) -> Vec<u8> {
    let line = value.map_or_else(|| key.to_vec(), |value| [key, b"\t", value].concat());
    let is_read_so = !begins_object(key) && !key.contains(&b'\t') && !line.contains(&b'\n') && !line.ends_with(b"\r");
    if is_read_so { line } else { object_of(key, value) }
}

/// Formats a key and an optional value as a JSON object, which can hold any bytes as plain text.
pub(crate) fn object_of(key: &[u8], value: Option<&[u8]>) -> Vec<u8> {
    let mut object = json!({});
    put_bytes(&mut object, "key", Some(key));
    if value.is_some() {
        put_bytes(&mut object, "value", value);
    }
    object.to_string().into_bytes()
}

/// The bytes of a member: text, or hexadecimal digits under `name_hex`.
fn member(object: &Value, name: &str) -> Result<Option<Vec<u8>>> {
    match (&object[name], &object[format!("{name}_hex")]) {
        (Value::String(text), Value::Null) => Ok(Some(text.clone().into_bytes())),
        (Value::Null, Value::String(digits)) => {
            let digits = digits.as_bytes();
            let digit = |digit: u8| char::from(digit).to_digit(16);
            let byte = |pair: &[u8]| match pair {
                [high, low] => u8::try_from(digit(*high)? << 4 | digit(*low)?).ok(),
                _ => None,
            };
            let bytes: Option<Vec<u8>> = digits.chunks(2).map(byte).collect();
            bytes.map(Some).with_context(|| format!("`{name}_hex` is not hexadecimal"))
        }
        (Value::Null, Value::Null) => Ok(None),
        _ => bail!("`{name}` is to be a text, or `{name}_hex` one of hexadecimal digits"),
    }
}

impl<R: BufRead> Iterator for Items<R> {
    type Item = Result<Item>;

    fn next(&mut self) -> Option<Result<Item>> {
        let item = self.read().transpose()?;
        Some(item.with_context(|| format!("line {}", self.line)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(text: &str, form: Form) -> Vec<(String, String)> {
        let items = Items::new(text.as_bytes(), form, true).map(|item| item.unwrap());
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        items.map(|item| (text(item.key), text(item.value))).collect()
    }

    fn keys(text: &str, form: Form) -> Vec<String> {
        let items = Items::new(text.as_bytes(), form, false).map(|item| item.unwrap());
        items.map(|item| String::from_utf8(item.key).unwrap()).collect()
    }

    fn strings(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn three_forms_and_the_one_that_looks() {
        let expected = strings(&[("a", "1"), ("b", "x=y"), ("c", "")]);
        for form in [Form::Auto, Form::Pairs] {
            assert_eq!(pairs("a=1\n\nb=x=y\r\nc=", form), expected);
        }
        for form in [Form::Auto, Form::Tsv] {
            assert_eq!(pairs("a\t1\nb\tx=y\nc\t\n", form), expected);
        }
        let json = "{\"key\":\"a\",\"value\":\"1\"}\n{\"value\":\"x=y\",\"key\":\"b\"}\n{\"key_hex\":\"63\",\"value_hex\":\"\"}\n";
        for form in [Form::Auto, Form::Json] {
            assert_eq!(pairs(json, form), expected);
        }
        assert_eq!(keys("a\nb=1\n", Form::Auto), ["a", "b=1"]);
        assert_eq!(keys("a\nb=1\n", Form::Pairs), ["a", "b"]);
        assert_eq!(keys("a\t1\nb\n", Form::Auto), ["a", "b"]);
        assert_eq!(keys(json, Form::Auto), ["a", "b", "c"]);
    }

    #[test]
    fn a_hash_tag_is_no_json() {
        let expected = strings(&[("{user:7}name", "ada"), ("{}x", "{\"a\":1}")]);
        assert_eq!(pairs("{user:7}name=ada\n{}x={\"a\":1}\n", Form::Auto), expected);
        assert_eq!(pairs("{user:7}name\tada\n{}x\t{\"a\":1}\n", Form::Auto), expected);
        assert_eq!(keys("{user:7}name\n{ \"key\": \"a\" }\nb\n", Form::Auto), ["{user:7}name", "a", "b"]);
    }

    #[test]
    fn what_is_exported_is_imported_whatever_the_bytes_are() {
        // Test the special bytes alone and in pairs, and every other byte alone.
        let special = [b'\n', b'\r', b'\t', b'=', b'{', b'"', b'\\', b'a', 0, 0xff];
        let longer = |texts: &[Vec<u8>]| -> Vec<Vec<u8>> {
            texts.iter().flat_map(|text| special.map(|byte| [&text[..], &[byte]].concat())).collect()
        };
        let one = longer(&[Vec::new()]);
        let (two, every) = (longer(&one), (0..=255).map(|byte| vec![byte]));
        let keys: Vec<Vec<u8>> = one.iter().chain(&two).cloned().chain(every.clone()).collect();
        let values: Vec<Vec<u8>> = [Vec::new()].into_iter().chain(one).chain(two).chain(every).collect();
        let pairs: Vec<_> = keys.iter().flat_map(|key| values.iter().map(move |value| (key, value))).collect();
        for write in [line_of, object_of] {
            // Vary the first line, because it decides the format.
            for first in (0..pairs.len()).step_by(997) {
                let pairs = &pairs[first..(first + 997).min(pairs.len())];
                let file: Vec<u8> =
                    pairs.iter().flat_map(|(key, value)| [write(key, Some(value)), vec![b'\n']].concat()).collect();
                let read: Vec<Item> = Items::new(&file[..], Form::Auto, true).map(|item| item.unwrap()).collect();
                assert!(read.iter().map(|item| (&item.key, &item.value)).eq(pairs.iter().copied()), "from {first}");
                let read = Items::new(&file[..], Form::Tsv, false).map(|item| item.unwrap().key);
                assert!(read.eq(pairs.iter().map(|(key, _)| (*key).clone())), "keys from {first}");
            }
            let file: Vec<u8> = keys.iter().flat_map(|key| [write(key, None), vec![b'\n']].concat()).collect();
            assert!(Items::new(&file[..], Form::Auto, false).map(|item| item.unwrap().key).eq(keys.iter().cloned()));
        }
    }

    #[test]
    fn what_a_batch_tells_with_json_is_read_without_its_summary() {
        let reported = "{\"found\":true,\"key\":\"a\",\"value\":\"1\"}\n{\"found\":false,\"key\":\"b\",\"value\":null}\n\
                    {\"done\":2,\"failed\":0,\"missing\":1,\"per_second\":9.0,\"seconds\":0.1,\"unknown\":0}\n";
        assert_eq!(pairs(reported, Form::Auto), strings(&[("a", "1")]));
        assert_eq!(keys(reported, Form::Json), ["a", "b"]);
    }

    #[test]
    fn what_is_malformed_names_its_line() {
        for (text, form, says) in [
            ("a=1\nb\n", Form::Auto, "line 2: there is no `=`"),
            ("a\t1\n\nb\n", Form::Auto, "line 3: there is no tab"),
            ("=1\n", Form::Pairs, "line 1: the key is empty"),
            ("{\"key\":\"a\"}\n", Form::Auto, "line 1: there is no `value`"),
            ("{\"key\":7,\"value\":\"\"}\n", Form::Auto, "`key` is to be a text"),
            ("{\"key_hex\":\"6\",\"value\":\"\"}\n", Form::Auto, "`key_hex` is not hexadecimal"),
            ("{\"key_hex\":\"+6\",\"value\":\"\"}\n", Form::Auto, "`key_hex` is not hexadecimal"),
            ("{\"keys\":[],\"more\":false}\n", Form::Auto, "without --json"),
            ("{\"value\":\"a\"}\n", Form::Auto, "there is no `key`"),
            ("a=1\n", Form::Json, "line 1: it is no JSON object"),
        ] {
            let error = Items::new(text.as_bytes(), form, true).find_map(Result::err).unwrap();
            assert!(format!("{error:#}").contains(says), "{text:?}: {error:#}");
        }
        let endless = Items::new(std::io::BufReader::new(std::io::repeat(b'a')), Form::Auto, true).next().unwrap();
        assert!(format!("{:#}", endless.unwrap_err()).contains("longer than"));
    }
}
