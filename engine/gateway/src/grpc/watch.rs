//! Watch events as a gRPC stream.
//!
//! Invariant: a watch never ends with `OK`, because clients resume it only after an error.

use std::collections::BTreeMap;
use std::iter::once_with;
use std::pin::Pin;

use ringraft_client::watch::{Change, WatchFrom, WatchMessage};
use tokio_stream::{Stream, StreamExt, iter};
use tonic::Status;

use super::call::CallContext;
use super::proto::kv::watch_response;
use super::proto::kv::{Complete, Event, GroupIndex, Reset, WatchRequest, WatchResponse};
use super::status::{self, Problem};
use crate::errors::{Code, Failure};
use crate::watching::{self, WatchStart, WatchUpdate};

/// The response stream of a watch.
pub(super) type WatchResponses = Pin<Box<dyn Stream<Item = Result<WatchResponse, Status>> + Send>>;

/// Starts a watch.
pub(super) async fn begin(call: &CallContext, message: WatchRequest) -> Result<WatchResponses, Status> {
    let groups = call.groups().await?;
    let start = match (message.list, from(&message, groups).map_err(status::bad_request)?) {
        (false, from) => WatchStart::From(from),
        (true, WatchFrom::Now) => WatchStart::List,
        (true, _) => {
            return Err(status::bad_request(
                "list starts with the current keys, so it cannot be combined with a start index",
            ));
        }
    };
    let shape = |update: WatchUpdate<'_>| match update {
        WatchUpdate::Message(update) => Some(update.map(response).map_err(|error| Status::from(Problem::from(error)))),
        WatchUpdate::Reset => Some(Ok(WatchResponse { told: Some(watch_response::Told::Reset(Reset {})) })),
        WatchUpdate::Complete => Some(Ok(WatchResponse { told: Some(watch_response::Told::Complete(Complete {})) })),
        WatchUpdate::Time(..) => None,
    };
    let begun = watching::begin(&call.state, message.prefix, start, shape).await;
    let responses = begun.map_err(|error| Status::from(Problem::from(error)))?;

    // After an error tonic reads no further, so only a watch that its node has ended gets this one.
    let stopped = || Err(status::of(Failure::new(Code::Unavailable, "this node stops: resume the watch at another")));
    Ok(Box::pin(responses.chain(iter(once_with(stopped)))))
}

/// Where the watch begins in each group.
fn from(message: &WatchRequest, groups: u32) -> Result<WatchFrom, String> {
    let (all, some) = (message.from_index, &message.from_indexes);
    if let Some(unknown) = some.iter().find(|own| own.group >= groups) {
        return Err(format!("there is no group {}; groups are 0 to {}", unknown.group, groups.saturating_sub(1)));
    }
    Ok(match (all, some.is_empty()) {
        (0, true) => WatchFrom::Now,
        (index, true) => WatchFrom::Index(index),
        (index, false) => {
            let mut positions = BTreeMap::new();
            if index > 0 {
                positions.extend((0..groups).map(|group| (group, index)));
            }
            positions.extend(some.iter().map(|own| (own.group, own.index)));
            WatchFrom::Positions(positions)
        }
    })
}

fn response(message: WatchMessage) -> WatchResponse {
    WatchResponse {
        told: Some(match message {
            WatchMessage::Started { group, index } => watch_response::Told::Started(GroupIndex { group, index }),
            WatchMessage::Compacted { group, first_index: index } => {
                watch_response::Told::Compacted(GroupIndex { group, index })
            }
            WatchMessage::Change(Change { group, index, key, value, version }) => {
                watch_response::Told::Event(Event { key, value, version, group, index })
            }
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn where_a_watch_begins() {
        let of = |from_index, indexes: &[(u32, u64)]| {
            let from_indexes = indexes.iter().map(|&(group, index)| GroupIndex { group, index }).collect();
            from(&WatchRequest { prefix: Vec::new(), from_index, from_indexes, list: false }, 3)
        };
        assert_eq!(of(0, &[]), Ok(WatchFrom::Now));
        assert_eq!(of(7, &[]), Ok(WatchFrom::Index(7)));
        assert_eq!(of(0, &[(1, 5)]), Ok(WatchFrom::Positions([(1, 5)].into())));
        assert_eq!(of(7, &[(1, 5)]), Ok(WatchFrom::Positions([(0, 7), (1, 5), (2, 7)].into())));
        assert!(of(0, &[(3, 5)]).unwrap_err().contains("groups are 0 to 2"));
    }
}
