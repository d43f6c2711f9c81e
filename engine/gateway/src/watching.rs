//! Watches: forwards the events of a client-library watch as a stream for HTTP or gRPC.
//!
//! Invariants: the number of watches per gateway is bounded; events for a slow reader wait in bounded queues and then
//! at the nodes; a watch ends when its reader leaves or loses permission, when no node serves it, or when the gateway stops.

use std::collections::BTreeMap;
use std::time::Duration;

use ringraft_client::tokio::WatchStream;
use ringraft_client::watch::{WatchFrom, WatchMessage};
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio::time::interval;
use tokio_stream::wrappers::ReceiverStream;

use crate::errors::Unanswered;
use crate::state::GatewayState;

/// Messages buffered here for a reader. The client library buffers more, up to a byte limit.
const MESSAGES_MAX: usize = 1;
/// Interval at which an idle watch's permission is checked again.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// The next event of a watch.
pub(crate) enum WatchUpdate<'a> {
    /// A watch message, or an error that ends the watch.
    Message(Result<WatchMessage, Unanswered>),
    /// The watch is idle. Holds each group's resume index, which writes to other keys may have moved past its last
    /// change.
    Quiet(&'a BTreeMap<u32, u64>),
}

/// Starts a watch. `shape` converts each event to an item for the reader, or drops it.
pub(crate) async fn begin<T: Send + 'static>(
    state: &GatewayState,
    prefix: Vec<u8>,
    from: WatchFrom,
    shape: impl FnMut(WatchUpdate<'_>) -> Option<T> + Send + 'static,
) -> Result<ReceiverStream<T>, Unanswered> {
    let permit = state.watch_permit()?;
    let watch = state.watch(prefix.clone(), from).await?;
    let (sender, receiver) = mpsc::channel(MESSAGES_MAX);
    tokio::spawn(forward(watch, sender, permit, state.clone(), prefix, shape));
    Ok(ReceiverStream::new(receiver))
}

async fn forward<T>(
    mut watch: WatchStream,
    sender: mpsc::Sender<T>,
    _permit: OwnedSemaphorePermit,
    state: GatewayState,
    prefix: Vec<u8>,
    mut shape: impl FnMut(WatchUpdate<'_>) -> Option<T>,
) {
    let mut looks = interval(LOOK_INTERVAL);
    loop {
        let update = tokio::select! {
            update = watch.next() => match update {
                Some(update) => Some(update.map_err(Unanswered::from)),
                None => return,
            },
            _ = looks.tick() => None,
            () = sender.closed() => return,
            () = state.watches_end() => return,
        };
        let denied = state.check_watch(&prefix).err();
        let is_over = denied.is_some();
        let update = match denied.map_or(update, |denied| Some(Err(denied.into()))) {
            Some(update) => WatchUpdate::Message(update),
            None => WatchUpdate::Quiet(watch.positions()),
        };
        if let Some(shaped) = shape(update)
            && sender.send(shaped).await.is_err()
        {
            return;
        }
        if is_over {
            return;
        }
    }
}
