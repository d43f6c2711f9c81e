//! `GET /kv`: lists the keys of the whole cluster in order, page by page.
//!
//! Invariants: a page has at most `limit` keys; repeating the request with `next` as `cursor` returns the next page;
//! each group is read at a different moment, so a page is not a snapshot.
//!
//! The client library merges the groups' replies.

use axum::http::Uri;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ringraft_client::{KeyValue, RangeQuery};
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};

use super::answer::{HandlerResult, json_ok, write_bytes};
use super::query::Query;
use crate::auth::callers::CallerState;
use crate::errors::Failure;

/// Maximum keys per page.
const LIMIT_MAX: u64 = 10_000;
/// Default keys per page.
const LIMIT: u32 = 1_000;

const KNOWN: [&str; 8] = ["prefix", "start", "end", "limit", "cursor", "keys_only", "consistency", "max_staleness_ms"];

pub(super) async fn list(CallerState(state): CallerState, uri: Uri) -> HandlerResult {
    let query = Query::of(&uri, &KNOWN)?;
    let (consistency, staleness) = query.freshness()?;
    let asked = range(&query)?;
    let page = state.range(&asked, consistency, staleness).await?;

    let items = page.items.iter().map(|pair| Listed { pair, has_value: !asked.keys_only }).collect();
    let next = page.next.map(|next| URL_SAFE_NO_PAD.encode(next));
    Ok(json_ok(&Page { items, next }))
}

fn range(query: &Query<'_>) -> Result<RangeQuery, Failure> {
    let (start, end) = (query.bytes("start"), query.bytes("end"));
    let mut range = match query.bytes("prefix") {
        Some(_) if start.is_some() || end.is_some() => {
            return Err(Failure::bad_request("prefix cannot be combined with start or end"));
        }
        Some(prefix) => RangeQuery::prefix(prefix),
        None => RangeQuery {
            start: start.unwrap_or_default().to_vec(),
            end: end.unwrap_or_default().to_vec(),
            ..RangeQuery::default()
        },
    };
    if let Some(cursor) = query.text("cursor")? {
        let cursor = URL_SAFE_NO_PAD.decode(cursor);
        let cursor =
            cursor.map_err(|_| Failure::bad_request("invalid cursor: expected the \"next\" value of a page"))?;
        range.start = range.start.max(cursor);
    }
    range.limit = query.number("limit", 1..=LIMIT_MAX)?.map_or(LIMIT, |limit| u32::try_from(limit).unwrap_or(LIMIT));
    range.keys_only = query.switch("keys_only")?;
    Ok(range)
}

#[derive(Serialize)]
struct Page<'a> {
    items: Vec<Listed<'a>>,
    next: Option<String>,
}

struct Listed<'a> {
    pair: &'a KeyValue,
    has_value: bool,
}

impl Serialize for Listed<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_map(None)?;
        write_bytes(&mut object, "key", &self.pair.key)?;
        if self.has_value {
            write_bytes(&mut object, "value", &self.pair.value)?;
        }
        object.serialize_entry("version", &self.pair.version)?;
        object.end()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn asked(text: &str) -> Result<RangeQuery, Failure> {
        range(&Query::of(&format!("/kv?{text}").parse().unwrap(), &KNOWN).unwrap())
    }

    #[test]
    fn prefixes_ranges_and_cursors() {
        let query = asked("prefix=a&limit=2&keys_only=true").unwrap();
        let expected = RangeQuery { start: b"a".to_vec(), end: b"b".to_vec(), limit: 2, keys_only: true };
        assert_eq!(query, expected);
        assert_eq!(
            asked("start=a&end=c").unwrap(),
            RangeQuery { end: b"c".to_vec(), limit: LIMIT, keys_only: false, ..expected }
        );
        let cursor = URL_SAFE_NO_PAD.encode("ab");
        assert_eq!(asked(&format!("prefix=a&cursor={cursor}")).unwrap().start, b"ab");
        let before = URL_SAFE_NO_PAD.encode("A");
        assert_eq!(asked(&format!("prefix=a&cursor={before}")).unwrap().start, b"a", "never outside of the range");
        for text in ["prefix=a&start=b", "limit=0", "limit=10001", "cursor=%21", "keys_only=2"] {
            assert!(asked(text).is_err(), "{text}");
        }
    }
}
