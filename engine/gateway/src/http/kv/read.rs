//! `GET` and `HEAD` of `/kv/{key}`.

use std::time::Duration;

use axum::body::Bytes;
use axum::http::StatusCode;
use ringraft_client::key_behind;
use ringraft_client::tokio::Answer;
use ringraft_net::slots;
use ringraft_net::wire::{Consistency, Operation, OperationResult, items};
use serde_json::{Map, Value};

use super::{no_result, raw_key};
use crate::errors::{Code, Failure};
use crate::http::answer::{self, HandlerResult, insert_bytes, json_ok, tagged};
use crate::http::headers::{self, KnownVersions};
use crate::http::query::{Query, decoded};
use crate::http::reply::{Reply, Stand};
use crate::request_head::{Head, Headers};
use crate::state::GatewayState;

/// A parsed read of one key.
pub(super) struct KeyRead {
    state: GatewayState,
    key: Vec<u8>,
    consistency: Consistency,
    max_staleness_ms: u32,
    timeout: Option<Duration>,
    as_json: bool,
    known: KnownVersions,
}

impl KeyRead {
    pub(super) fn of(state: GatewayState, head: &Head<'_, impl Headers>) -> Result<Self, Failure> {
        const KNOWN: [&str; 4] = ["consistency", "max_staleness_ms", "timeout_ms", "key"];
        let (raw, headers) = (raw_key(head.path), head.headers);
        let query = Query::parse(head.query, if raw == "get" { &KNOWN } else { &KNOWN[..3] })?;
        let (consistency, max_staleness_ms) = query.freshness()?;
        let timeout = query.timeout()?;

        let (key, as_json) = match query.bytes("key") {
            Some(key) => (key.to_vec(), true),
            None => (decoded(raw)?, headers::wants_json(headers)),
        };
        if key.is_empty() {
            return Err(Failure::bad_request("the key is empty"));
        }
        Ok(Self { state, key, consistency, max_staleness_ms, timeout, as_json, known: KnownVersions::of(headers) })
    }

    pub(super) async fn answer(&self) -> HandlerResult {
        let group = slots::group_of_key(&self.key, self.state.groups().await?);

        // A range of one key, because a plain get does not return the version.
        let (start, end) = (self.key.clone(), key_behind(&self.key));
        let operations = vec![Operation::Range { group, start, end, limit: 1, keys_only: false }];
        let mut asked = self.state.request(operations, self.consistency, self.max_staleness_ms, self.timeout)?;
        self.respond(asked.answer().await?)
    }

    fn respond(&self, answer: Answer<Vec<OperationResult>>) -> HandlerResult {
        let stand = Stand { position: answer.position, term: answer.term };
        let Some(OperationResult::Items { items, .. }) = answer.value.into_iter().next() else {
            return Err(no_result());
        };

        let items = Bytes::from(items);
        let found = items::items(&items).next().transpose();
        let found = found.map_err(|error| Failure::new(Code::Internal, error.to_string()))?;
        let Some((value, version)) = found.and_then(|item| Some((item.value?, item.version))) else {
            return Ok(stand.mark(Failure::new(Code::KeyNotFound, "the key has no value").reply()));
        };

        let response = if self.known.has(version) {
            Reply { status: StatusCode::NOT_MODIFIED, ..Reply::default() }
        } else if self.as_json {
            as_object(&self.key, value, version, stand)
        } else {
            as_bytes(items.slice_ref(value))
        };
        Ok(stand.mark(tagged(response, version)))
    }
}

fn as_object(key: &[u8], value: &[u8], version: u64, stand: Stand) -> Reply {
    let mut body = Map::new();
    insert_bytes(&mut body, "key", key);
    insert_bytes(&mut body, "value", value);
    body.insert("version".into(), version.into());
    stand.insert(&mut body);
    json_ok(&Value::Object(body))
}

fn as_bytes(value: Bytes) -> Reply {
    let is_text = std::str::from_utf8(&value).is_ok();
    let content_type = if is_text { "text/plain; charset=utf-8" } else { "application/octet-stream" };
    Reply { is_value: true, ..answer::response(StatusCode::OK, content_type, value) }
}
