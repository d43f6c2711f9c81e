//! Watches: turns a watch of the client library into a stream for HTTP or gRPC.
//!
//! Invariants: the number of watches per gateway is bounded; an event is taken from the library only when the connection
//! asks for it, so the library bounds what waits; a watch ends when its reader leaves or loses permission, when no node
//! serves it, or when the gateway stops.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_lite::stream;
use ringraft_client::tokio::{ListWatch, WatchStream};
use ringraft_client::watch::{ListWatchMessage, WatchFrom, WatchMessage};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, sleep_until};
use tokio_stream::Stream;

use crate::errors::Unanswered;
use crate::state::GatewayState;

/// Roughly how many permission checks per second idle watches may cost. An idle watch is checked once a second, and
/// less often if there are many more watches than this. The permission is also checked for every event.
const CHECKS_PER_SECOND: usize = 1_000;
/// The longest interval between two permission checks of an idle watch, in seconds.
const CHECK_SECONDS_MAX: usize = 10;

/// How a watch begins.
pub(crate) enum WatchStart {
    /// With changes.
    From(WatchFrom),
    /// With the current keys.
    List,
}

/// The next event of a watch.
pub(crate) enum WatchUpdate<'a> {
    /// A watch message, or an error that ends the watch.
    Message(Result<WatchMessage, Unanswered>),
    /// The current keys follow.
    Reset,
    /// All current keys have been sent.
    Complete,
    /// A periodic tick: the seconds since the previous tick, and each group's resume index. Writes to unwatched keys
    /// may have moved that index past the group's last reported change.
    Time(u32, &'a BTreeMap<u32, u64>),
}

enum WatchSource {
    Changes(WatchStream),
    Listed(Box<ListWatch>),
}

impl WatchSource {
    async fn next(&mut self) -> Option<WatchUpdate<'static>> {
        Some(match self {
            Self::Changes(watch) => WatchUpdate::Message(watch.next().await?.map_err(Unanswered::from)),
            Self::Listed(watch) => match watch.next().await? {
                Ok(ListWatchMessage::Change(change)) => WatchUpdate::Message(Ok(WatchMessage::Change(change))),
                Ok(ListWatchMessage::Complete) => WatchUpdate::Complete,
                Ok(_) => WatchUpdate::Reset,
                Err(error) => WatchUpdate::Message(Err(error.into())),
            },
        })
    }
}

struct RunningWatch<F> {
    /// `None` once the reader has lost its permission.
    source: Option<WatchSource>,
    state: GatewayState,
    prefix: Vec<u8>,
    shape: F,
    checked_at: Instant,
    /// The current keys are being sent.
    is_listing: bool,
    _permit: OwnedSemaphorePermit,
}

/// Starts a watch. `shape` converts each event to an item for the reader, or drops it.
pub(crate) async fn begin<T: Send + 'static, F: FnMut(WatchUpdate<'_>) -> Option<T> + Send + 'static>(
    state: &GatewayState,
    prefix: Vec<u8>,
    start: WatchStart,
    shape: F,
) -> Result<impl Stream<Item = T> + Send + use<T, F>, Unanswered> {
    let permit = state.watch_permit()?;
    let source = Some(match start {
        WatchStart::From(from) => WatchSource::Changes(state.watch(prefix.clone(), from).await?),
        WatchStart::List => WatchSource::Listed(Box::new(state.list_and_watch(prefix.clone()).await?)),
    });
    let (state, checked_at) = (state.clone(), Instant::now());
    let watch = RunningWatch { source, state, prefix, shape, checked_at, is_listing: false, _permit: permit };
    Ok(stream::unfold(watch, |mut watch| async move { Some((watch.next().await?, watch)) }))
}

impl<T, F: FnMut(WatchUpdate<'_>) -> Option<T>> RunningWatch<F> {
    async fn next(&mut self) -> Option<T> {
        loop {
            let source = self.source.as_mut()?;
            let seconds = (self.state.watch_count() / CHECKS_PER_SECOND).clamp(1, CHECK_SECONDS_MAX) as u32;
            // Skip the periodic permission check while keys are listed. It would cancel the request for a page, which
            // may take longer than a second.
            let update = tokio::select! {
                update = source.next() => Some(update?),
                () = sleep_until(self.checked_at + Duration::from_secs(seconds.into())), if !self.is_listing => None,
                () = self.state.watches_end() => return None,
            };
            if let Err(denied) = self.state.check_watch(&self.prefix, matches!(source, WatchSource::Listed(_))) {
                self.source = None;
                return (self.shape)(WatchUpdate::Message(Err(denied.into())));
            }
            match &update {
                None => self.checked_at = Instant::now(),
                Some(WatchUpdate::Reset) => self.is_listing = true,
                Some(WatchUpdate::Complete) => self.is_listing = false,
                Some(WatchUpdate::Message(Ok(WatchMessage::Change(pair)))) if self.is_listing => {
                    self.state.add(pair.key.len() + pair.value.as_ref().map_or(0, Vec::len));
                }
                Some(_) => {}
            }
            let positions =
                if let WatchSource::Changes(watch) = source { watch.positions() } else { const { &BTreeMap::new() } };
            if let Some(item) = (self.shape)(update.unwrap_or(WatchUpdate::Time(seconds, positions))) {
                return Some(item);
            }
        }
    }
}
