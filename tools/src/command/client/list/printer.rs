//! Prints a listing page by page, as lines or as one JSON object.
//!
//! Invariant: a listing that fails after its first page does not look complete. Its last line is one that the batch
//! commands refuse, and its JSON object is not closed. In `list | put-batch`, nobody sees the exit code of `list`.

use std::io::{self, IsTerminal, Write};

use ringraft_client::KeyValue;
use ringraft_tools::output;
use serde_json::{Value, json};

use crate::command::client::batch::{EXPIRES_AT_MS, line_of, object_of};
use crate::command::client::stored::StoredKey;
use crate::command::shared::bytes::{escaped, print_bytes, put_bytes};

/// What the JSON object has before its first key.
const JSON_START: &[u8] = b"{\"keys\":[";

/// A listing that is being printed.
pub(super) struct Printer {
    as_json: bool,
    keys_only: bool,
    /// The last key that was printed.
    last_key: Option<Vec<u8>>,
}

impl Printer {
    pub(super) fn new(as_json: bool, keys_only: bool) -> Self {
        Self { as_json, keys_only, last_key: None }
    }

    pub(super) async fn print_page(&mut self, mut page: Vec<StoredKey>) {
        let mut text = Vec::new();
        for stored in &page {
            if self.as_json {
                let is_first = text.is_empty() && self.last_key.is_none();
                text.extend_from_slice(if is_first { JSON_START } else { b"," });
                serde_json::to_writer(&mut text, &object(stored, self.keys_only)).expect("memory takes any JSON");
            } else {
                text.extend(line(stored, self.keys_only));
                text.push(b'\n');
            }
        }
        if let Some(last) = page.pop() {
            self.last_key = Some(last.item.key);
        }

        // JSON leaves some control characters as they are.
        if self.as_json && io::stdout().is_terminal() {
            text = escaped(&String::from_utf8_lossy(&text)).into_bytes();
        }

        // A slow reader must not stop this thread, or the request for the next page would time out.
        let written = tokio::task::spawn_blocking(move || io::stdout().lock().write_all(&text)).await;
        output::checked(written.unwrap_or_else(|error| Err(error.into())));
    }

    /// Ends a listing that is complete up to its limit. If there are `more` keys, returns the last one before them.
    pub(super) fn finish(self, more: bool) -> Option<Vec<u8>> {
        if self.as_json {
            let start = if self.last_key.is_none() { JSON_START } else { b"" };
            print_bytes(&[start, format!("],\"more\":{more}}}\n").as_bytes()].concat());
        }
        self.last_key.filter(|_| more)
    }

    /// Ends a listing that has failed.
    pub(super) fn abandon(self) {
        if self.last_key.is_some() {
            let line_end = if self.as_json { "\n" } else { "" };
            println!("{line_end}{}", json!({ "error": "the list is not complete" }));
        }
    }
}

fn object(stored: &StoredKey, keys_only: bool) -> Value {
    let KeyValue { key, value, version } = &stored.item;
    let mut object = json!({ "version": version });
    put_bytes(&mut object, "key", Some(key));
    if !keys_only {
        put_bytes(&mut object, "value", Some(value));
    }
    if let Some(expires_at_ms) = stored.expires_at_ms {
        object[EXPIRES_AT_MS] = json!(expires_at_ms);
    }
    object
}

/// Formats key, tab and value, as the batch commands read them. Uses JSON unless both are plain one-line text and the
/// key stays.
fn line(stored: &StoredKey, keys_only: bool) -> Vec<u8> {
    let key = &stored.item.key[..];
    let value = (!keys_only).then_some(&stored.item.value[..]);
    let is_plain = [Some(key), value].into_iter().flatten().all(|bytes| plain(bytes).is_some());
    if is_plain { line_of(key, value, stored.expires_at_ms) } else { object_of(key, value, stored.expires_at_ms) }
}

/// The text, if it can be shown as it is.
pub(super) fn plain(bytes: &[u8]) -> Option<&str> {
    std::str::from_utf8(bytes).ok().filter(|text| !has_control(text))
}

/// Whether any character is a control character: up to U+001F, or from U+007F to U+009F.
///
/// It uses no iterator. This crate is hardly optimised, so one would cost several calls for each byte that is printed.
fn has_control(text: &str) -> bool {
    let mut unread = text.as_bytes();
    loop {
        match unread {
            [] => return false,
            [0x00..=0x1f | 0x7f, ..] | [0xc2, 0x80..=0x9f, ..] => return true,
            [_, rest @ ..] => unread = rest,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lasting(key: &[u8], value: &[u8]) -> StoredKey {
        StoredKey { item: KeyValue { key: key.to_vec(), value: value.to_vec(), version: 7 }, expires_at_ms: None }
    }

    #[test]
    fn the_control_characters_are_those_of_unicode() {
        for character in char::MIN..=char::MAX {
            assert_eq!(has_control(&format!("a{character}z")), character.is_control(), "{character:?}");
        }
    }

    #[test]
    fn lines_are_plain_text() {
        let line = |stored: &StoredKey, keys_only| String::from_utf8(line(stored, keys_only)).unwrap();
        assert_eq!(line(&lasting(b"a", "gr\u{fc}n".as_bytes()), false), "a\tgr\u{fc}n");
        assert_eq!(line(&lasting(b"b\n", b"\xff"), false), "{\"key\":\"b\\n\",\"value_hex\":\"ff\"}");
        assert_eq!(line(&lasting(b"b\x1b", b"\xff"), true), "{\"key\":\"b\\u001b\"}");
        assert_eq!(line(&lasting(b"c", b"x"), true), "c");
        assert_eq!(object(&lasting(b"a", b"\xff"), false), json!({ "key": "a", "value_hex": "ff", "version": 7 }));
        assert_eq!(object(&lasting(b"a", b""), true), json!({ "key": "a", "version": 7 }));
    }
}
