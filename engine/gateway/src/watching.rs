//! Watches: what the client's watch tells, as a stream for whoever asked, by HTTP or gRPC.
//!
//! Invariants: a gateway has a bounded number of watches; what a slow reader does not take waits in bounded queues and
//! then at the nodes; a watch ends when its reader goes or may not hear it any more, or the gateway stops.

use std::collections::BTreeMap;
use std::time::Duration;

use ringraft_client::tokio::WatchStream;
use ringraft_client::watch::{WatchFrom, WatchMessage};
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio::time::interval;
use tokio_stream::wrappers::ReceiverStream;

use crate::errors::Unanswered;
use crate::state::GatewayState;

/// Messages that wait for a reader here: the client behind keeps more, within a bound of bytes.
const MESSAGES_MAX: usize = 1;
/// Between two looks whether whoever watches still may, while nothing changes.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// What a watch tells next.
pub(crate) enum WatchUpdate<'a> {
    /// Something happened; an error is the last that comes.
    Message(Result<WatchMessage, Unanswered>),
    /// Nothing did for a while. Where each group is to go on: a group that has passed by other keys is behind its last change.
    Quiet(&'a BTreeMap<u32, u64>),
}

/// Begins a watch. `shape` makes of what it tells what its reader gets, if anything.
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
