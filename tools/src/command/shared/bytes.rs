//! Reads and prints keys and values, which may be arbitrary bytes.

use std::io::Write;

use anyhow::{Context, Result};
use ringraft_net::limits::VALUE_BYTES_MAX;
use ringraft_net::text;
use ringraft_tools::output;
use serde_json::{Value, json};

/// A value from the command line; `-` reads standard input to its end.
///
/// Values may begin with hyphens, so if the value is left out, the parser takes a mistyped flag as the value. That gets
/// a warning, unless `--` has ended the flags.
pub(crate) fn argument_bytes(argument: &str) -> Result<Vec<u8>> {
    let looks_like_flag = argument.strip_prefix("--").is_some_and(|name| name.starts_with(char::is_alphabetic));
    if looks_like_flag && !std::env::args_os().any(|word| word == "--") {
        eprintln!(
            "ringraft: warning: an unknown flag is taken as the value; if you mean that, put it last, after `--`"
        );
    }
    if argument != "-" {
        return Ok(argument.as_bytes().to_vec());
    }
    text::bytes(std::io::stdin().lock(), VALUE_BYTES_MAX).context("cannot read the value from standard input")
}

/// Puts bytes into an object: as text under `name` if they are UTF-8, else in hexadecimal under `name_hex`.
pub(crate) fn put_bytes(object: &mut Value, name: &str, bytes: Option<&[u8]>) {
    match bytes.map(std::str::from_utf8) {
        None => object[name] = Value::Null,
        Some(Ok(text)) => object[name] = json!(text),
        Some(Err(_)) => object[format!("{name}_hex")] = json!(bytes.map(hex::encode)),
    }
}

/// Writes raw bytes to standard output.
pub(crate) fn print_bytes(bytes: &[u8]) {
    let mut out = std::io::stdout().lock();
    output::checked(out.write_all(bytes).and_then(|()| out.flush()));
}

/// Writes control characters as JSON does, so that a terminal shows them and does not obey them.
pub(crate) fn escaped(text: &str) -> String {
    let shown = |character: char| match character {
        '\n' | '\r' | '\t' => character.escape_default().to_string(),
        _ if character.is_control() => format!("\\u{:04x}", u32::from(character)),
        _ => character.to_string(),
    };
    text.chars().map(shown).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_that_are_no_text_are_shown_in_hexadecimal() {
        let mut object = json!({});
        put_bytes(&mut object, "a", Some(b"text"));
        put_bytes(&mut object, "b", Some(&[0xff, 0x01]));
        put_bytes(&mut object, "c", None);
        assert_eq!(object, json!({ "a": "text", "b_hex": "ff01", "c": null }));
    }
}
