//! `GET /watch`: key changes as server-sent events (WHATWG HTML, 9.2).
//!
//! ```text
//!   id: 3f2a90c1-0:18,1:4              the cluster, and the resume index of each group
//!   event: put                         put, delete, started, compacted or failed; with a list reset and complete
//!   data: {"group": 0, "index": 17, "key": "a", "value": "1", "version": 1114112}
//! ```
//! Invariant: a client that reconnects with its last id misses no change of the groups in that id. It may receive the
//! latest changes again, because one index can span several events, and with many groups not every event has an id.
//! An id names only groups that can hold keys with the prefix. Other groups in a client's id are accepted, and left out.
//! A watch that begins with a list has no ids: a client that reconnects gets the list again.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt::Write;
use std::ops::Range;
use std::task::Poll;

use axum::body::Body;
use axum::extract::Request;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::{HeaderName, HeaderValue};
use axum::response::Response;
use futures_lite::stream::{self, Stream, StreamExt};
use ringraft_client::watch::{Change, WatchFrom, WatchMessage};
use ringraft_net::range_groups::groups_of_prefix;
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};

use super::answer::write_bytes;
use super::query::Query;
use crate::auth::callers::CallerState;
use crate::errors::Failure;
use crate::state::GatewayState;
use crate::watching::{self, WatchStart, WatchUpdate};

/// The header in which a reconnecting browser sends its last event id.
const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");

/// Limits the overhead of ids: on average, at most this many groups are listed per event.
const GROUPS_PER_EVENT: usize = 16;

/// No further event joins a piece of the stream that has this length.
const PIECE_BYTES: usize = 4 << 10;

/// Seconds without an event before a keep-alive is sent.
const QUIET_MAX: u32 = 10;

pub(super) async fn watch(CallerState(state): CallerState, request: Request) -> Result<Response, Failure> {
    let headers = request.headers();
    let query = Query::of(request.uri(), &["prefix", "from", "list"])?;
    let prefix = query.bytes("prefix").unwrap_or_default().to_vec();
    let from = match headers.get(LAST_EVENT_ID).map(HeaderValue::to_str) {
        Some(Ok(id)) if !id.is_empty() => Some(id),
        Some(Err(_)) => return Err(Failure::bad_request("invalid Last-Event-ID: expected printable ASCII")),
        _ => query.text("from")?,
    };
    let (mark, lists) = (mark(&state), query.switch("list")?);
    if lists && from.is_some() {
        return Err(Failure::bad_request(
            "list=true starts with the current keys, so it cannot resume from an event id",
        ));
    }
    let from = match from.map(|id| id.split_once('-').unwrap_or((&mark, id))) {
        None => None,
        Some((of, rest)) => Some((of == mark, positions(rest)?)),
    };
    let is_foreign = matches!(from, Some((false, _)));
    let positions = from.filter(|_| !is_foreign).map(|(_, positions)| positions);
    let groups = state.groups().await?;
    if let Some(group) = positions.iter().flatten().map(|(group, _)| *group).find(|group| *group >= groups) {
        return Err(Failure::bad_request(format!("there is no group {group}: the cluster has {groups}")));
    }
    let watched = groups_of_prefix(&prefix, groups);
    let mut events = EventEncoder::new(mark, is_foreign, watched, positions.clone().unwrap_or_default());
    events.has_ids = !lists;
    let start =
        if lists { WatchStart::List } else { WatchStart::From(positions.map_or(WatchFrom::Now, WatchFrom::Positions)) };
    let stream = watching::begin(&state, prefix, start, move |update| events.text(update)).await?;
    let body = Body::from_stream(joined(stream).map(Ok::<_, Infallible>));
    let mut response = Response::new(body);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/event-stream"));
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    // Otherwise nginx holds the events back until its buffer is full.
    response.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
    Ok(response)
}

/// Joins the events that are ready together, so that they share a chunk and a system call. None waits for another.
fn joined(events: impl Stream<Item = String>) -> impl Stream<Item = String> {
    let mut events = Box::pin(events.fuse());
    stream::poll_fn(move |context| {
        let first = events.poll_next(context);
        let Poll::Ready(Some(mut piece)) = first else { return first };
        while piece.len() < PIECE_BYTES
            && let Poll::Ready(Some(event)) = events.poll_next(context)
        {
            piece.push_str(&event);
        }
        Poll::Ready(Some(piece))
    })
}

/// The prefix of this cluster's event ids. It lets the gateway recognise an id from another cluster, such as an earlier
/// cluster at the same address.
fn mark(state: &GatewayState) -> String {
    let cluster = state.settings().cluster.unwrap_or_default();
    hex::encode(&cluster[..4])
}

/// Parses the part of an id after the cluster prefix: `0:18,1:4`.
fn positions(id: &str) -> Result<BTreeMap<u32, u64>, Failure> {
    let position = |part: &str| {
        let (group, index) = part.split_once(':')?;
        Some((group.parse().ok()?, index.parse().ok().filter(|index| *index > 0)?))
    };
    let wrong = || Failure::bad_request(format!("invalid event id {id:?}: expected group:index, as in 0:18,1:4"));
    id.split(',').map(|part| position(part).ok_or_else(wrong)).collect()
}

/// The state of one client's event stream.
struct EventEncoder {
    mark: String,
    /// The client resumed with an id from another cluster, so it must read all keys again.
    is_foreign: bool,
    has_ids: bool,
    /// The groups that can hold the watched keys.
    groups: Range<u32>,
    /// The resume index of each of these groups.
    positions: BTreeMap<u32, u64>,
    /// An id that lists all groups has been sent.
    has_all: bool,
    since_id: usize,
    /// Seconds without an event.
    quiet: u32,
}

impl EventEncoder {
    fn new(mark: String, is_foreign: bool, groups: Range<u32>, mut positions: BTreeMap<u32, u64>) -> Self {
        positions.retain(|group, _| groups.contains(group));
        Self { mark, is_foreign, has_ids: true, groups, positions, has_all: false, since_id: 0, quiet: 0 }
    }

    /// The text to send for a watch event, if any.
    fn text(&mut self, update: WatchUpdate<'_>) -> Option<String> {
        let message = match update {
            WatchUpdate::Message(message) => message,
            WatchUpdate::Reset => return Some(String::from("event: reset\ndata: {}\n\n")),
            WatchUpdate::Complete => return Some(String::from("event: complete\ndata: {}\n\n")),
            WatchUpdate::Time(seconds, positions) => {
                self.quiet = self.quiet % QUIET_MAX + seconds;
                for (group, next) in positions {
                    // Do not advance by just one: more changes with the last change's index may follow.
                    let known = self.positions.get_mut(group).filter(|known| **known + 1 < *next);
                    known.into_iter().for_each(|known| *known = *next);
                }
                return (self.quiet >= QUIET_MAX).then(|| format!("{}\n", self.id()));
            }
        };
        self.quiet = 0;
        let (name, data) = match message {
            Ok(message) => self.describe(&message),
            Err(error) => ("failed", Failure::from(error).body().to_string()),
        };
        // Send the first complete id immediately, because an id guarantees nothing for groups that it omits.
        let is_complete = !self.has_all && self.positions.len() == self.groups.len();
        self.has_all |= is_complete;
        self.since_id += if is_complete { self.groups.len() } else { GROUPS_PER_EVENT };
        let id = if self.has_ids && self.since_id >= self.positions.len() { self.id() } else { String::new() };
        Some([&id, "event: ", name, "\ndata: ", &data, "\n\n"].concat())
    }

    fn id(&mut self) -> String {
        self.since_id = 0;
        if self.positions.is_empty() {
            return String::from(":\n");
        }

        let mut line = format!("id: {}", self.mark);
        let mut separator = '-';
        for (group, index) in &self.positions {
            _ = write!(line, "{separator}{group}:{index}");
            separator = ',';
        }
        line + "\n"
    }

    /// The name of a message's event, and its data.
    fn describe(&mut self, message: &WatchMessage) -> (&'static str, String) {
        let (name, group, index, change) = match message {
            WatchMessage::Started { group, index } if self.is_foreign => ("compacted", *group, *index, None),
            WatchMessage::Started { group, index } => ("started", *group, *index, None),
            WatchMessage::Compacted { group, first_index } => ("compacted", *group, *first_index, None),
            WatchMessage::Change(change) => {
                let name = if change.value.is_some() { "put" } else { "delete" };
                (name, change.group, change.index, Some(change))
            }
        };
        if self.has_ids && self.groups.contains(&group) {
            self.positions.insert(group, index);
        }
        (name, serde_json::to_string(&EventData { group, index, change }).expect("all names are strings"))
    }
}

struct EventData<'a> {
    group: u32,
    index: u64,
    change: Option<&'a Change>,
}

impl Serialize for EventData<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_map(None)?;
        object.serialize_entry("group", &self.group)?;
        object.serialize_entry("index", &self.index)?;
        if let Some(change) = self.change {
            write_bytes(&mut object, "key", &change.key)?;
            if let Some(value) = &change.value {
                write_bytes(&mut object, "value", value)?;
            }
            object.serialize_entry("version", &change.version)?;
        }
        object.end()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_that_are_ready_together_share_a_piece_of_bounded_length() {
        let events = stream::repeat("x".repeat(1_000)).take(7);
        let lengths = joined(events).map(|piece| piece.len());
        assert_eq!(Vec::from_iter(stream::block_on(lengths)), [5_000, 2_000]);

        let lone = joined(stream::once(String::from("a")).chain(stream::pending()));
        assert_eq!(stream::block_on(lone).next().as_deref(), Some("a"));
    }

    fn change(group: u32, index: u64) -> WatchUpdate<'static> {
        let value = Some(b"1\n".to_vec());
        WatchUpdate::Message(Ok(WatchMessage::Change(Change {
            group,
            index,
            key: b"a".to_vec(),
            value,
            version: index << 16,
        })))
    }

    #[test]
    fn an_event_is_text_and_its_id_leads_back_to_it() {
        let mut events = EventEncoder::new(String::from("c"), false, 0..4, BTreeMap::new());
        let text = events.text(change(0, 17)).unwrap();
        let data = r#"{"group":0,"index":17,"key":"a","value":"1\n","version":1114112}"#;
        assert_eq!(text, format!("id: c-0:17\nevent: put\ndata: {data}\n\n"));
        assert!(events.text(change(3, 4)).unwrap().starts_with("id: c-0:17,3:4\n"));
        assert_eq!(positions("0:17,3:4").unwrap(), events.positions);
        for wrong in ["", "17", "0:0", "0:1,", "a:1", "0:-1"] {
            assert!(positions(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn ids_of_many_groups_are_rare() {
        let mut events =
            EventEncoder::new(String::from("c"), false, 0..1_000, (0..999).map(|group| (group, 1)).collect());
        assert!(events.text(change(999, 1)).unwrap().starts_with("id: c-0:1,"), "the first one with all groups");
        let ids = (0..1_000).filter(|_| events.text(change(0, 17)).unwrap().starts_with("id:")).count();
        assert_eq!(ids, 1_000 / 1_000_usize.div_ceil(GROUPS_PER_EVENT));
        let passed = BTreeMap::from([(0, 18), (1, 9)]);
        let quiet = (0..QUIET_MAX).filter_map(|_| events.text(WatchUpdate::Time(1, &passed))).collect::<Vec<_>>();
        assert!(quiet.len() == 1 && quiet[0].starts_with("id: c-0:17,1:9,2:1,"), "{quiet:?}");
    }
}
