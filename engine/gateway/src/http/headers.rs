//! Request headers: version preconditions and the requested response format.
//!
//! Invariant: an unsupported precondition is an error and is never ignored.

use axum::http::HeaderName;
use axum::http::header::{ACCEPT, IF_MATCH, IF_NONE_MATCH};

use crate::errors::Failure;
use crate::request_head::Headers;

/// The version precondition of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Condition {
    /// No precondition.
    Any,
    /// The key must have this version; 0 means that it must be absent.
    Version(u64),
}

impl Condition {
    /// Parses `If-Match` and `If-None-Match` for a write.
    pub(super) fn of(headers: &impl Headers) -> Result<Self, Failure> {
        match (single(headers, &IF_MATCH)?, single(headers, &IF_NONE_MATCH)?) {
            (None, None) => Ok(Self::Any),
            (Some(tag), None) => match version(tag) {
                Some(version) if version > 0 => Ok(Self::Version(version)),
                _ => Err(Failure::bad_request("If-Match takes one version, as ETag gave it: If-Match: \"4711\"")),
            },
            (None, Some("*")) => Ok(Self::Version(0)),
            (None, Some(_)) => Err(Failure::bad_request("If-None-Match takes * on a write: the key must be absent")),
            (Some(_), Some(_)) => Err(Failure::bad_request("If-Match and If-None-Match exclude each other")),
        }
    }
}

/// A client-chosen name that makes a repeated write take effect once.
pub(super) const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
/// Marks a response as a replay for an earlier request with the same idempotency key.
pub(super) const REPLAYED: HeaderName = HeaderName::from_static("idempotency-replayed");
/// Maximum length of an idempotency key.
const NAME_BYTES_MAX: usize = 255;

/// The request's idempotency key, if any.
pub(super) fn idempotency_key(headers: &impl Headers) -> Result<Option<Vec<u8>>, Failure> {
    match single(headers, &IDEMPOTENCY_KEY)? {
        Some(name) if name.is_empty() || name.len() > NAME_BYTES_MAX => {
            Err(Failure::bad_request(format!("Idempotency-Key must have 1 to {NAME_BYTES_MAX} characters")))
        }
        name => Ok(name.map(|name| name.as_bytes().to_vec())),
    }
}

/// Rejects preconditions on requests that are not about a single key.
pub(super) fn refuse_conditions(headers: &impl Headers) -> Result<(), Failure> {
    match Condition::of(headers)? {
        Condition::Any => Ok(()),
        Condition::Version(_) => Err(Failure::bad_request(
            "If-Match and If-None-Match are for requests about one key: name versions in the \"checks\" of /commands",
        )),
    }
}

/// The versions that a reader has already.
#[derive(Clone, Debug, Default)]
pub(super) struct KnownVersions {
    is_any: bool,
    versions: Vec<u64>,
}

impl KnownVersions {
    /// Parses `If-None-Match` for a read.
    pub(super) fn of(headers: &impl Headers) -> Self {
        let mut known = Self::default();
        let tags = headers.texts(IF_NONE_MATCH).flatten();
        for tag in tags.flat_map(|tags| tags.split(',')).map(str::trim) {
            known.is_any |= tag == "*";
            known.versions.extend(version(tag.trim_start_matches("W/")));
        }
        known
    }

    pub(super) fn has(&self, found: u64) -> bool {
        self.is_any || self.versions.contains(&found)
    }
}

/// Whether the client asks for JSON instead of the default line of text.
pub(super) fn wants_json(headers: &impl Headers) -> bool {
    let accepted = headers.texts(ACCEPT).flatten();
    accepted.flat_map(|types| types.split(',')).any(|accepted| {
        let essence = accepted.split(';').next().unwrap_or_default().trim();
        essence.eq_ignore_ascii_case("application/json")
    })
}

/// Reads a header that may appear at most once.
fn single<'a>(headers: &'a impl Headers, name: &HeaderName) -> Result<Option<&'a str>, Failure> {
    let mut values = headers.texts(name.clone());
    match (values.next(), values.next()) {
        (None, _) => Ok(None),
        (Some(Some(text)), None) => Ok(Some(text.trim())),
        (Some(None), None) => Err(Failure::bad_request(format!("invalid {name}: expected printable ASCII"))),
        (Some(_), Some(_)) => Err(Failure::bad_request(format!("{name} is given more than once"))),
    }
}

/// The version in a tag: `"4711"`.
fn version(tag: &str) -> Option<u64> {
    let digits = tag.strip_prefix('"')?.strip_suffix('"')?;
    let is_plain = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    if is_plain { digits.parse().ok() } else { None }
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderMap;

    use super::*;

    fn headers(pairs: &[(HeaderName, &str)]) -> HeaderMap {
        pairs.iter().map(|(name, value)| (name.clone(), value.parse().unwrap())).collect()
    }

    #[test]
    fn conditions_of_writes() {
        let condition = |pairs: &[(HeaderName, &str)]| Condition::of(&headers(pairs));
        assert_eq!(condition(&[]), Ok(Condition::Any));
        assert_eq!(condition(&[(IF_MATCH, "\"65537\"")]), Ok(Condition::Version(65_537)));
        assert_eq!(condition(&[(IF_NONE_MATCH, "*")]), Ok(Condition::Version(0)));
        for tag in
            ["*", "65537", "\"\"", "\"0\"", "\"+1\"", "W/\"1\"", "\"1\", \"2\"", "\"x\"", "\"99999999999999999999\""]
        {
            assert!(condition(&[(IF_MATCH, tag)]).is_err(), "{tag}");
        }
        assert!(condition(&[(IF_NONE_MATCH, "\"1\"")]).is_err());
        assert!(condition(&[(IF_NONE_MATCH, "*"), (IF_MATCH, "\"1\"")]).is_err());
    }

    #[test]
    fn readers_that_have_a_version() {
        for (tags, has) in [("\"7\"", true), ("\"6\", W/\"7\"", true), ("*", true), ("\"6\"", false), ("7", false)] {
            assert_eq!(KnownVersions::of(&headers(&[(IF_NONE_MATCH, tags)])).has(7), has, "{tags}");
        }
    }

    #[test]
    fn json_is_wanted_when_it_is_named() {
        for (accept, wanted) in
            [("*/*", false), ("application/json", true), ("text/plain, Application/JSON;q=0.9", true)]
        {
            assert_eq!(wants_json(&headers(&[(ACCEPT, accept)])), wanted, "{accept}");
        }
    }
}
