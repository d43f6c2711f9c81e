//! Reads inline commands: plain lines of words, as health checks and people send them.
//!
//! ```text
//!   SET k "a b"\r\n  ──▶  *3 $3 SET $1 k $3 a b        only the array goes any further, also into the log
//! ```
//! Invariant: a line of HTTP is an error, which ends the connection. A request begins with such a line, so a browser cannot
//! be tricked into sending a command in a method, a header or a body.

use super::command::{ARGUMENTS_MAX, ProtocolError};
use super::reply;

/// The most bytes of an inline command with its line end, as in Redis.
pub const INLINE_BYTES_MAX: usize = 64 << 10;

/// Why bytes are not a command of either form. The connection must be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    /// The array of words is malformed or too large.
    #[error(transparent)]
    Array(#[from] ProtocolError),
    /// A line has no end within the bound.
    #[error("Protocol error: too big inline request; a line has at most {INLINE_BYTES_MAX} bytes")]
    LongLine,
    /// A quote is not closed, or a word goes on behind it.
    #[error("Protocol error: unbalanced quotes in request")]
    Quotes,
    /// The line is a request line or a header of HTTP.
    #[error("Protocol error: expected a Redis command, got HTTP")]
    Http,
}

/// Reads the line at the beginning of `bytes`. Returns its length and its words as an array, or `None` if it has no end yet.
///
/// # Errors
/// [`CommandError`]
pub fn read_inline(bytes: &[u8]) -> Result<Option<(usize, Vec<u8>)>, CommandError> {
    let Some(end) = bytes.iter().take(INLINE_BYTES_MAX).position(|byte| *byte == b'\n') else {
        return if bytes.len() < INLINE_BYTES_MAX { Ok(None) } else { Err(CommandError::LongLine) };
    };
    let mut rest = bytes[..end].trim_ascii();
    let name = rest.split(u8::is_ascii_whitespace).next().unwrap_or_default();
    if is_request_line(rest) || name.eq_ignore_ascii_case(b"POST") || name.contains(&b':') {
        return Err(CommandError::Http);
    }
    let mut words = Vec::new();
    while !rest.is_empty() {
        if words.len() == ARGUMENTS_MAX {
            return Err(ProtocolError::Count.into());
        }
        words.push(take_word(&mut rest)?);
        rest = rest.trim_ascii_start();
    }
    let words: Vec<&[u8]> = words.iter().map(Vec::as_slice).collect();
    Ok(Some((end + 1, reply::command(&words))))
}

/// Whether a line ends with a version of HTTP, as the first line of every request does.
///
/// A version is in upper case, and has two digits (RFC 9112, 2.3). So `SET http/requests 1` and `SET alpn http/1.1` are commands.
pub(crate) fn is_request_line(line: &[u8]) -> bool {
    matches!(
        line.trim_ascii_end(),
        [.., space, b'H', b'T', b'T', b'P', b'/', b'0'..=b'9', b'.', b'0'..=b'9'] if space.is_ascii_whitespace()
    )
}

/// Takes the first word of `rest`, with the quotes and escapes of `redis-cli`.
fn take_word(rest: &mut &[u8]) -> Result<Vec<u8>, CommandError> {
    let mut word = Vec::new();
    let mut quote = None;
    while let Some(&byte) = rest.split_off_first() {
        match (quote, byte) {
            (None, b'"' | b'\'') => quote = Some(byte),
            (None, _) if byte.is_ascii_whitespace() => break,
            (Some(b'"'), b'\\') => word.push(take_escape(rest).ok_or(CommandError::Quotes)?),
            (Some(b'\''), b'\\') if rest.starts_with(b"'") => word.extend(rest.split_off_first()),
            (Some(open), _) if open == byte => {
                let ends_word = rest.first().is_none_or(u8::is_ascii_whitespace);
                return if ends_word { Ok(word) } else { Err(CommandError::Quotes) };
            }
            _ => word.push(byte),
        }
    }
    if quote.is_none() { Ok(word) } else { Err(CommandError::Quotes) }
}

/// Takes what follows a backslash in double quotes, and returns the byte that it stands for.
fn take_escape(rest: &mut &[u8]) -> Option<u8> {
    if let [b'x', high, low, after @ ..] = *rest
        && let Some(high) = char::from(*high).to_digit(16)
        && let Some(low) = char::from(*low).to_digit(16)
    {
        *rest = after;
        return Some((16 * high + low) as u8);
    }
    Some(match *rest.split_off_first()? {
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        b'a' => 0x07,
        b'b' => 0x08,
        other => other,
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::redis::strings;

    #[test]
    fn words_are_split_as_in_redis() {
        let line = b" set\tk 'it\\'s\\n' a\"b c\" \"\"\n";
        let array = reply::command(&[b"set", b"k", b"it's\\n", b"ab c", b""]);
        assert_eq!(read_inline(line), Ok(Some((line.len(), array))));
        for line in ["GET \"k\n", "GET 'k'x\n", "GET \"k\\\n"] {
            assert_eq!(read_inline(line.as_bytes()), Err(CommandError::Quotes), "{line}");
        }
        assert_eq!(read_inline(&vec![b'a'; INLINE_BYTES_MAX]), Err(CommandError::LongLine));
        let many = "a ".repeat(ARGUMENTS_MAX + 1) + "\n";
        assert_eq!(read_inline(many.as_bytes()), Err(ProtocolError::Count.into()));
    }

    proptest! {
        #[test]
        fn quoted_words_are_read_however_the_line_is_split(
            arguments in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..20), 0..6),
        ) {
            let mut line = String::from("ECHO");
            let mut words = vec![&b"ECHO"[..]];
            for argument in &arguments {
                line += &format!(" \"{}\"", argument.escape_ascii());
                words.push(argument);
            }
            line += "\r\n";
            for end in 0..line.len() {
                prop_assert_eq!(read_inline(&line.as_bytes()[..end]), Ok(None));
            }
            prop_assert_eq!(read_inline(line.repeat(2).as_bytes()), Ok(Some((line.len(), reply::command(&words)))));
        }

        #[test]
        fn any_bytes_give_a_whole_array_or_none(
            bytes in prop::collection::vec(prop::sample::select(b"\"'\\xa0 \r\n\xff".to_vec()), 0..40),
        ) {
            if let Ok(Some((length, array))) = read_inline(&bytes) {
                prop_assert!(bytes[length - 1] == b'\n' && strings(&array).unwrap().is_whole());
            }
        }

        #[test]
        fn no_http_request_is_a_command(request in "(GET|SET|del|[!-~]{1,9}) [ -~]{1,200} HTTP/1\\.[01]\r?\nPING\r\n") {
            prop_assert_eq!(read_inline(request.as_bytes()), Err(CommandError::Http));
        }
    }
}
