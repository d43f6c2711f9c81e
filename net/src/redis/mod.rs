//! The Redis protocol: commands are read in place, replies are written as RESP2 or RESP3.
//!
//! ```text
//!   *2 $3 GET $1 k  ──▶ Arguments ──▶ [operations] ──▶ an ordinary request
//!   value, outcome  ──▶ Answer ─────▶ $1 v, +OK, -TRYAGAIN ...
//! ```
//! A connection speaks Redis if its first byte is `*`; native frames begin with `R`, and TLS with 22. Inline commands
//! (a plain line such as `PING`) are turned into arrays first, unless they look like HTTP.
//!
//! Invariants: no input causes a panic; a command parses the same however the stream was split; the content of a reply
//! can never split it in two.

mod answer;
pub mod collection;
mod command;
pub mod commands;
pub(crate) mod inline;
pub(crate) mod pattern_prefix;
pub mod reply;
pub mod respell;
mod value;

use crate::tls::{Token, TokenError};

pub use answer::{Answer, WRONG_TYPE, error_of};
pub use command::{ARGUMENTS_MAX, Arguments, ProtocolError, Read, Strings, Words, strings};
pub use inline::{CommandError, INLINE_BYTES_MAX, read_inline};
pub use pattern_prefix::matched_prefix;
pub use reply::Version;
pub use value::Value;

/// The version of Redis whose commands and replies clients and scripts may expect.
pub const REDIS_VERSION: &str = "7.2.4";
/// First byte of each command.
pub const FIRST_BYTE: u8 = b'*';
/// Maximum size of a first command that authenticates the client.
const FIRST_COMMAND_BYTES_MAX: usize = 4 << 10;

/// Whether a connection that starts with these bytes speaks Redis.
#[must_use]
pub fn begins(bytes: &[u8]) -> bool {
    bytes.first() == Some(&FIRST_BYTE)
}

/// The token in a connection's first command: `AUTH [user] TOKEN` or `HELLO 3 AUTH user TOKEN`. `Ok(None)` means that
/// more bytes are needed.
///
/// # Errors
/// [`TokenError::Missing`] if the command has no password, [`TokenError::Malformed`] if the password is not a token.
pub fn first_token(bytes: &[u8]) -> Result<Option<Token>, TokenError> {
    if bytes.first().is_some_and(u8::is_ascii_alphabetic) {
        return match inline::read_inline(bytes) {
            Ok(Some((_, array))) => first_token(&array),
            Ok(None) if bytes.len() < FIRST_COMMAND_BYTES_MAX => Ok(None),
            _ => Err(TokenError::Missing),
        };
    }
    let mut arguments = Arguments::default();
    match arguments.read(bytes, FIRST_COMMAND_BYTES_MAX) {
        Ok(Read::Part(_)) => Ok(None),
        Ok(Read::Whole(_)) => {
            let words = arguments.words(bytes);
            let error = if password_index(&words).is_some() { TokenError::Malformed } else { TokenError::Missing };
            token_in(&words).ok_or(error).map(Some)
        }
        Err(_) => Err(TokenError::Missing),
    }
}

/// The token in an `AUTH` or `HELLO` command.
#[must_use]
pub fn token_in(words: &Words<'_>) -> Option<Token> {
    Token::parse(std::str::from_utf8(words.get(password_index(words)?)?).ok()?).ok()
}

/// The index of a command's password argument.
fn password_index(words: &Words<'_>) -> Option<usize> {
    let is = |index: usize, name: &[u8]| words.get(index).is_some_and(|word| word.eq_ignore_ascii_case(name));
    if is(0, b"AUTH") {
        return words.len().checked_sub(1).filter(|index| *index > 0);
    }
    (1..words.len()).find(|index| is(0, b"HELLO") && is(*index, b"AUTH")).map(|index| index + 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_command_may_show_a_token() {
        let token = Token::create(u64::MAX).unwrap();
        let secret = token.secret().as_bytes();
        let shown = |words: &[&[u8]]| first_token(&reply::command(words));
        let known = Ok(Some(token.clone()));
        assert_eq!(shown(&[b"AUTH", secret]), known);
        assert_eq!(shown(&[b"auth", b"default", secret]), known);
        assert_eq!(shown(&[b"HELLO", b"3", b"auth", b"me", secret, b"SETNAME", b"x"]), known);
        assert_eq!(shown(&[b"PING"]), Err(TokenError::Missing));
        assert_eq!(shown(&[b"AUTH", b"guess"]), Err(TokenError::Malformed));
        assert_eq!(shown(&[b"HELLO", b"3", b"AUTH", b"me", b"guess"]), Err(TokenError::Malformed));
        assert_eq!(first_token(&[b"AUTH ", secret, b"\r\n"].concat()), known);
        assert_eq!(first_token(&[b"AUTH ", secret].concat()), Ok(None));
        assert_eq!(first_token(b"PING\r\n"), Err(TokenError::Missing));
        let whole = reply::command(&[b"AUTH", secret]);
        assert_eq!(first_token(&whole[..whole.len() - 1]), Ok(None));
    }
}
