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
use crate::state::State;

/// Messages that wait for a reader here: the client behind keeps more, within a bound of bytes.
const MESSAGES_MAX: usize = 1;
/// Between two looks whether whoever watches still may, while nothing changes.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// What a watch tells next.
pub(crate) enum Told<'a> {
    /// Something happened; an error is the last that comes.
    Message(Result<WatchMessage, Unanswered>),
    /// Nothing did for a while. Where each group is to go on: a group that has passed by other keys is behind its last change.
    Quiet(&'a BTreeMap<u32, u64>),
}

/// Begins a watch. `shape` makes of what it tells what its reader gets, if anything.
pub(crate) async fn begin<T: Send + 'static>(
    state: &State,
    prefix: Vec<u8>,
    from: WatchFrom,
    shape: impl FnMut(Told<'_>) -> Option<T> + Send + 'static,
) -> Result<ReceiverStream<T>, Unanswered> {
    let permit = state.watch_permit()?;
    let watch = state.watch(prefix.clone(), from).await?;
    let (sender, receiver) = mpsc::channel(MESSAGES_MAX);
    tokio::spawn(tell(watch, sender, permit, (state.clone(), prefix), shape));
    Ok(ReceiverStream::new(receiver))
}

async fn tell<T>(
    mut watch: WatchStream,
    sender: mpsc::Sender<T>,
    _permit: OwnedSemaphorePermit,
    (state, prefix): (State, Vec<u8>),
    mut shape: impl FnMut(Told<'_>) -> Option<T>,
) {
    let mut looks = interval(LOOK_INTERVAL);
    loop {
        let told = tokio::select! {
            told = watch.next() => match told {
                Some(told) => Some(told.map_err(Unanswered::from)),
                None => return,
            },
            _ = looks.tick() => None,
            () = sender.closed() => return,
            () = state.watches_end() => return,
        };
        let denied = state.check_watch(&prefix).err();
        let is_over = denied.is_some();
        let told = match denied.map_or(told, |denied| Some(Err(denied.into()))) {
            Some(told) => Told::Message(told),
            None => Told::Quiet(watch.positions()),
        };
        if let Some(shaped) = shape(told)
            && sender.send(shaped).await.is_err()
        {
            return;
        }
        if is_over {
            return;
        }
    }
}
