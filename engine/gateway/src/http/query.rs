//! Percent-decodes request paths and parses query parameters.
//!
//! Invariants: keys are bytes, not text; an invalid escape, an unknown parameter or a duplicate parameter is an error
//! and is never ignored.

use std::borrow::Cow;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use axum::http::Uri;
use ringraft_net::wire::Consistency;

use crate::errors::Failure;

/// The parameters of a query.
#[derive(Debug, Default)]
pub(super) struct Query<'a> {
    values: Vec<(&'static str, Cow<'a, [u8]>)>,
}

impl<'a> Query<'a> {
    /// Parses a query, accepting only the `known` parameters.
    pub(super) fn of(uri: &'a Uri, known: &[&'static str]) -> Result<Self, Failure> {
        Self::parse(uri.query(), known)
    }

    /// Like `of`, for the text behind the `?`.
    pub(super) fn parse(text: Option<&'a str>, known: &[&'static str]) -> Result<Self, Failure> {
        let mut query = Self::default();
        for pair in text.unwrap_or_default().split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let given = form_decoded(name)?;
            let Some(name) = known.iter().find(|name| name.as_bytes() == &*given) else {
                let name = std::str::from_utf8(&given).unwrap_or_default();
                let known = if known.is_empty() { String::from("none") } else { known.join(", ") };
                return Err(Failure::bad_request(format!(
                    "unknown query parameter {name:?}; known parameters: {known}"
                )));
            };

            let value = form_decoded(value)?;
            if query.bytes(name).is_some() {
                return Err(Failure::bad_request(format!("query parameter {name:?} is given more than once")));
            }
            query.values.push((name, value));
        }
        Ok(query)
    }

    /// The bytes of a parameter.
    pub(super) fn bytes(&self, name: &str) -> Option<&[u8]> {
        self.values.iter().find(|(given, _)| *given == name).map(|(_, value)| &**value)
    }

    /// The text of a parameter.
    pub(super) fn text(&self, name: &str) -> Result<Option<&str>, Failure> {
        let text = |bytes| std::str::from_utf8(bytes).map_err(|_| Failure::bad_request(format!("{name} is not UTF-8")));
        self.bytes(name).map(text).transpose()
    }

    /// A parameter that is a number in the `allowed` range.
    pub(super) fn number(&self, name: &str, allowed: RangeInclusive<u64>) -> Result<Option<u64>, Failure> {
        let Some(text) = self.text(name)? else { return Ok(None) };
        let is_digits = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        match u64::from_str(text) {
            Ok(number) if is_digits && allowed.contains(&number) => Ok(Some(number)),
            _ => {
                let (min, max) = allowed.into_inner();
                Err(Failure::bad_request(format!("invalid {name} {text:?}: expected an integer from {min} to {max}")))
            }
        }
    }

    /// A boolean parameter: `true`, or `false` (the default).
    pub(super) fn switch(&self, name: &str) -> Result<bool, Failure> {
        match self.text(name)? {
            None | Some("false") => Ok(false),
            Some("true") => Ok(true),
            Some(other) => Err(Failure::bad_request(format!("invalid {name} {other:?}: expected true or false"))),
        }
    }

    /// How fresh a read must be, and how old a stale one may be in milliseconds (0: any age).
    pub(super) fn freshness(&self) -> Result<(Consistency, u32), Failure> {
        let name = self.text("consistency")?.unwrap_or("linearizable");
        let consistency = Consistency::from_str(name)
            .map_err(|error| Failure::bad_request(format!("consistency = {name:?}: {error}")))?;
        let staleness = self.number("max_staleness_ms", 0..=u64::from(u32::MAX))?.unwrap_or(0);
        if staleness != 0 && consistency != Consistency::Stale {
            return Err(Failure::bad_request("max_staleness_ms requires consistency=stale"));
        }
        Ok((consistency, u32::try_from(staleness).unwrap_or(u32::MAX)))
    }

    /// How long the cluster may take.
    pub(super) fn timeout(&self) -> Result<Option<Duration>, Failure> {
        Ok(self.number("timeout_ms", 1..=3_600_000)?.map(Duration::from_millis))
    }
}

/// Percent-decodes part of a path.
pub(super) fn decoded(text: &str) -> Result<Vec<u8>, Failure> {
    if !text.contains('%') {
        return Ok(text.into());
    }
    let is_escape = |rest: &str| {
        let digits = rest.as_bytes().get(..2);
        digits.is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit))
    };
    if text.split('%').skip(1).any(|rest| !is_escape(rest)) {
        return Err(Failure::bad_request(format!("{text:?}: `%` must be followed by two hexadecimal digits")));
    }
    Ok(percent_encoding::percent_decode_str(text).collect())
}

/// Percent-decodes part of a query, where a plus is a space.
fn form_decoded(text: &str) -> Result<Cow<'_, [u8]>, Failure> {
    if !text.contains(['%', '+']) {
        return Ok(Cow::Borrowed(text.as_bytes()));
    }
    decoded(&text.replace('+', " ")).map(Cow::Owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn query(text: &str, known: &[&'static str]) -> Result<Query<'static>, Failure> {
        Query::of(Box::leak(Box::new(format!("/x?{text}").parse().unwrap())), known)
    }

    #[test]
    fn parameters_are_bytes_known_and_given_once() {
        let found = query("key=a%2Fb+%ff&limit=5", &["key", "limit"]).unwrap();
        assert_eq!(found.bytes("key"), Some(&b"a/b \xff"[..]));
        assert_eq!((found.number("limit", 1..=9), found.number("other", 1..=9)), (Ok(Some(5)), Ok(None)));
        assert!(found.text("key").is_err());
        assert!(found.number("limit", 1..=4).is_err() && found.number("limit", 6..=9).is_err());
        for text in ["other=1", "key=%2", "key=%zz", "key=%+1", "limit=1&limit=2"] {
            assert!(query(text, &["key", "limit"]).is_err(), "{text}");
        }
        assert!(query("", &[]).is_ok() && Query::of(&"/x".parse().unwrap(), &[]).is_ok());
    }

    #[test]
    fn numbers_and_switches_are_read_strictly() {
        for text in ["limit=", "limit=-1", "limit=%2B1", "limit=1.5", "limit=99999999999999999999"] {
            assert!(query(text, &["limit"]).unwrap().number("limit", 0..=u64::MAX).is_err(), "{text}");
        }
        let switch = |text| query(text, &["keys_only"]).unwrap().switch("keys_only");
        assert_eq!((switch(""), switch("keys_only=false"), switch("keys_only=true")), (Ok(false), Ok(false), Ok(true)));
        assert!(switch("keys_only=yes").is_err() && switch("keys_only").is_err());
    }

    #[test]
    fn freshness_has_names_and_only_stale_reads_an_age() {
        const KNOWN: [&str; 2] = ["consistency", "max_staleness_ms"];
        let freshness = |text| query(text, &KNOWN).unwrap().freshness();
        assert_eq!(freshness(""), Ok((Consistency::Linearizable, 0)));
        assert_eq!(freshness("consistency=lease"), Ok((Consistency::Lease, 0)));
        assert_eq!(freshness("consistency=stale&max_staleness_ms=250"), Ok((Consistency::Stale, 250)));
        assert!(freshness("consistency=eventual").is_err());
        assert!(freshness("max_staleness_ms=250").is_err());
    }
}
