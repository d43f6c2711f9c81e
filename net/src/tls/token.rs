//! Tokens: how a client without a certificate authenticates.
//!
//! ```text
//!   ringraft-1830000000-5b1f...          expiry in Unix seconds, and 32 random bytes
//!        └── SHA-256 of all of it ──>    token:9c41...    the name that the cluster knows its owner by
//! ```
//! Invariants: a token cannot be guessed; its expiry cannot be changed, since the hash covers it; it is sent only over
//! TLS, as the first frame or in an HTTP request; it is never printed by accident.
//!
//! A native client sends the token once. The node closes its connection a minute after the token expires.

use std::{fmt, io, time::SystemTime};

use aws_lc_rs::{digest, rand};

use super::names::Proven;
use crate::{
    frame::{self, FrameKind},
    limits::Limits,
};

const BEGIN: &str = "ringraft-";
/// The prefix of token names. Certificate names never contain a colon.
const NAME_BEGIN: &str = "token:";
const RANDOM_BYTES: usize = 32;
/// Enough for any token frame, but small because the sender is not yet authenticated.
const FRAME_BYTES_MAX: usize = 256;

/// A secret that authenticates its holder until it expires.
#[derive(Clone, PartialEq, Eq)]
pub struct Token {
    text: String,
    ends: u64,
}

/// Why token authentication failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// No token was presented.
    #[error("show who you are: connect with a certificate, or with a token from `ringraft access token`")]
    Missing,
    /// The text is not a token.
    #[error(
        "the credentials contain no whole token of ringraft. HTTP clients send it once, as `Authorization: Bearer TOKEN`"
    )]
    Malformed,
    /// The token has expired.
    #[error("this token has ended: create another one with `ringraft access token`")]
    Ended,
}

impl Token {
    /// Creates a token that expires at `ends`, in Unix seconds.
    ///
    /// # Errors
    /// The system cannot supply random bytes.
    pub fn create(ends: u64) -> io::Result<Self> {
        let mut random = [0; RANDOM_BYTES];
        rand::fill(&mut random).map_err(|_| io::Error::other("the system has no random bytes"))?;
        Ok(Self { text: format!("{BEGIN}{ends}-{}", hex::encode(random)), ends })
    }

    /// Parses a token.
    ///
    /// # Errors
    /// [`TokenError::Malformed`]
    pub fn parse(text: &str) -> Result<Self, TokenError> {
        let parts = text.strip_prefix(BEGIN).and_then(|rest| rest.split_once('-'));
        let (ends, random) = parts.ok_or(TokenError::Malformed)?;
        let is_random = random.len() == 2 * RANDOM_BYTES && random.bytes().all(|byte| byte.is_ascii_hexdigit());
        let ends = ends.parse().ok().filter(|_| is_random).ok_or(TokenError::Malformed)?;
        Ok(Self { text: text.to_owned(), ends })
    }

    /// The full token text, which is secret.
    #[must_use]
    pub fn secret(&self) -> &str {
        &self.text
    }

    /// The expiry time, in Unix seconds.
    #[must_use]
    pub fn ends(&self) -> u64 {
        self.ends
    }

    /// The hash that the cluster stores: 64 hexadecimal digits.
    #[must_use]
    pub fn hash(&self) -> String {
        hex::encode(digest::digest(&digest::SHA256, self.text.as_bytes()))
    }

    /// The identity of the token's holder.
    ///
    /// # Errors
    /// [`TokenError::Ended`]
    pub fn proven(&self, now: SystemTime) -> Result<Proven, TokenError> {
        let proven = Proven::named([name_of_token(&self.hash())]).until(self.ends);
        if proven.has_ended(now) { Err(TokenError::Ended) } else { Ok(proven) }
    }

    /// Appends the first frame of a connection.
    pub(super) fn append_frame(&self, out: &mut Vec<u8>) {
        let mut frame = frame::begin(out, FrameKind::Token, 0);
        frame.bytes().extend_from_slice(self.text.as_bytes());
        frame.finish();
    }

    /// Reads a connection's token frame. Returns the identity and the frame size, or `Ok(None)` if more bytes are
    /// needed.
    ///
    /// # Errors
    /// [`TokenError`]
    pub fn first_of(bytes: &[u8], now: SystemTime) -> Result<Option<(Proven, usize)>, TokenError> {
        let limits = Limits { frame_bytes_max: FRAME_BYTES_MAX, ..Limits::HANDSHAKE };
        let Some(first) = frame::parse(bytes, &limits).map_err(|_| TokenError::Missing)? else {
            return Ok(None);
        };
        if first.kind != FrameKind::Token {
            return Err(TokenError::Missing);
        }
        let text = std::str::from_utf8(first.head).map_err(|_| TokenError::Malformed)?;
        Ok(Some((Self::parse(text)?.proven(now)?, first.total_bytes)))
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Token").field("ends", &self.ends).finish_non_exhaustive()
    }
}

/// The identity name for the token with this hash.
#[must_use]
pub fn name_of_token(hash: &str) -> String {
    format!("{NAME_BEGIN}{hash}")
}

/// Extracts the hash from a token's identity name.
#[must_use]
pub fn token_of_name(name: &str) -> Option<&str> {
    name.strip_prefix(NAME_BEGIN)
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, UNIX_EPOCH};

    use super::*;

    #[test]
    fn a_token_is_its_owner_until_it_ends() {
        let (token, other) = (Token::create(1_000_000).unwrap(), Token::create(1_000_000).unwrap());
        assert_ne!(token, other);
        let read = Token::parse(token.secret()).unwrap();
        assert_eq!((read.ends(), read.hash()), (1_000_000, token.hash()));
        let at = |seconds| UNIX_EPOCH + Duration::from_secs(seconds);
        let proven = token.proven(at(1_000_059)).unwrap();
        assert_eq!(token_of_name(&proven.names()[0]), Some(token.hash().as_str()));
        assert_eq!(token.proven(at(1_000_060)), Err(TokenError::Ended));
        let longer = Token::parse(&token.secret().replace("1000000", "2000000")).unwrap();
        assert_ne!(longer.proven(at(1_000_061)).unwrap(), proven, "another end makes another token");
        assert!(!format!("{token:?}").contains(&token.secret()[18..]));
    }

    /// Parses just the header of an oversized token frame.
    fn proven_longer(token: &Token) -> Result<Option<(Proven, usize)>, TokenError> {
        let mut bytes = Vec::new();
        let mut frame = frame::begin(&mut bytes, FrameKind::Token, 0);
        frame.bytes().extend_from_slice(token.secret().repeat(9).as_bytes());
        frame.finish();
        Token::first_of(&bytes[..frame::HEADER_BYTES], SystemTime::now())
    }

    #[test]
    fn a_connection_begins_with_its_token() {
        let token = Token::create(u64::MAX).unwrap();
        let mut bytes = Vec::new();
        token.append_frame(&mut bytes);
        let length = bytes.len();
        frame::begin(&mut bytes, FrameKind::Hello, 0).finish();
        let now = SystemTime::now();
        assert_eq!(Token::first_of(&bytes[..length - 1], now), Ok(None));
        assert_eq!(Token::first_of(&bytes, now), Ok(Some((token.proven(now).unwrap(), length))));
        assert_eq!(proven_longer(&token), Err(TokenError::Missing));
        assert_eq!(Token::first_of(&bytes[length..], now), Err(TokenError::Missing));
        assert_eq!(Token::first_of(b"GET / HTTP/1.1\r\n\r\n        ", now), Err(TokenError::Missing));
        for text in ["", "ringraft-", "ringraft-1-", "ringraft-x-", "ringraft-1-\u{e9}", &token.secret()[1..]] {
            let text = if text.ends_with('-') { text.to_owned() + &"0".repeat(63) } else { text.to_owned() };
            assert_eq!(Token::parse(&text), Err(TokenError::Malformed), "{text}");
        }
    }
}
