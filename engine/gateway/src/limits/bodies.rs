//! Bounds the memory that the bodies of all requests in progress take together.
//!
//! A body counts against the bound from its first byte until its request is answered. The bytes that it has reserved
//! are its *share*. If a body would exceed the bound, reading pauses until other bodies release their shares. That
//! could deadlock, with all bodies half read and waiting. So one body at a time gets the *pass*, which allows it to
//! exceed the bound.
//!
//! Invariants: a short body never waits. A body that has waited too long, or has held the pass too long without ending,
//! is aborted, so its request has no effect.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody};
use axum::extract::Request;
use futures_lite::stream::{StreamExt, iter, unfold};
use http_body_util::{BodyExt, BodyStream, StreamBody};
use hyper::body::Frame;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::errors::{Code, Failure};
use crate::request_head::is_grpc;
use crate::settings::Settings;

/// Bodies up to this size do not count against the bound. The limit on concurrent requests bounds their memory.
const SHORT_BYTES: usize = 4 << 10;
/// The minimum memory that a waiting body uses in addition to its share: an HTTP/1 read buffer, or the window of an
/// HTTP/2 stream.
const UNREAD_BYTES_MIN: usize = 64 << 10;
/// The largest HTTP/2 stream window that the gateway offers. It equals hyper's default.
const UNREAD_BYTES_MAX: usize = 1 << 20;

/// How many bodies may wait at once. The number is chosen so that their unread bytes add up to about the bound.
fn waiting_max(settings: &Settings) -> usize {
    (settings.bodies_bytes_max / UNREAD_BYTES_MIN).clamp(32, 256)
}

/// The HTTP/2 flow-control windows, as (stream, connection). Waiting streams can fill at most half of their
/// connection's window. If they filled all of it, they would starve the stream that they are waiting for.
pub(crate) fn http2_windows(settings: &Settings) -> (u32, u32) {
    let stream = (settings.bodies_bytes_max / waiting_max(settings)).clamp(UNREAD_BYTES_MIN, UNREAD_BYTES_MAX);
    (stream as u32, (2 * waiting_max(settings) * stream) as u32)
}

/// The memory budget that all request bodies share.
#[derive(Debug)]
pub(crate) struct Bodies {
    bytes: Semaphore,
    pass: Semaphore,
    waiting: Semaphore,
    /// How long a body may wait for memory, measured from the start of its request.
    timeout: Duration,
}

/// The bytes, and possibly the pass, that one body holds. Dropping the share releases them.
#[derive(Debug)]
pub(crate) struct BodyShare {
    all: Arc<Bodies>,
    until: Instant,
    read_bytes: AtomicUsize,
    held_bytes: AtomicUsize,
    has_pass: AtomicBool,
    is_refused: AtomicBool,
}

impl Bodies {
    pub(crate) fn new(settings: &Settings) -> Arc<Self> {
        Arc::new(Self {
            bytes: Semaphore::new(settings.bodies_bytes_max.min(Semaphore::MAX_PERMITS)),
            pass: Semaphore::new(1),
            waiting: Semaphore::new(waiting_max(settings)),
            // The other half of `body_timeout` is left for reading the body.
            timeout: settings.body_timeout / 2,
        })
    }

    /// Counts the body of `request` while it is read. The caller keeps the share until it has the answer.
    pub(crate) fn count(self: &Arc<Self>, request: &mut Request) -> Option<Arc<BodyShare>> {
        if request.body().size_hint().upper().is_some_and(|bytes| bytes <= SHORT_BYTES as u64) {
            return None;
        }

        // gRPC declares no length, but most of its messages arrive with their head.
        if is_grpc(request.headers())
            && let Some(bytes) = arrived(request.body_mut(), SHORT_BYTES)
        {
            *request.body_mut() = Body::from(bytes);
            return None;
        }

        let share = self.share();
        let next =
            async |(mut body, share): (Body, Arc<BodyShare>)| Some((share.next(&mut body).await?, (body, share)));
        let body = std::mem::take(request.body_mut());
        *request.body_mut() = Body::new(StreamBody::new(unfold((body, Arc::clone(&share)), next).fuse()));
        Some(share)
    }

    /// Counts a body that was read whole, unless it is short. Fails if it would have to wait for memory.
    pub(crate) fn count_arrived(self: &Arc<Self>, bytes: usize) -> Result<Option<Arc<BodyShare>>, NoMemory> {
        if bytes <= SHORT_BYTES {
            return Ok(None);
        }
        let share = self.share();
        if share.take(u32::try_from(bytes).unwrap_or(u32::MAX)) { Ok(Some(share)) } else { Err(NoMemory) }
    }

    fn share(self: &Arc<Self>) -> Arc<BodyShare> {
        Arc::new(BodyShare {
            all: Arc::clone(self),
            until: Instant::now() + self.timeout,
            read_bytes: 0.into(),
            held_bytes: 0.into(),
            has_pass: false.into(),
            is_refused: false.into(),
        })
    }
}

/// The other bodies take all memory.
pub(crate) struct NoMemory;

/// Takes the bytes of a body that has arrived whole in one frame, and is at most `bytes_max` long. Any other body is left
/// as it was.
pub(crate) fn arrived(body: &mut Body, bytes_max: usize) -> Option<Bytes> {
    // No waker is needed, because whoever reads a body that is left polls it again.
    let mut context = Context::from_waker(Waker::noop());
    let Poll::Ready(first) = Pin::new(&mut *body).poll_frame(&mut context) else { return None };
    let Some(first) = first else {
        *body = Body::empty();
        return Some(Bytes::new());
    };

    let mut next = None;
    if let Some(data) = first.as_ref().ok().and_then(Frame::data_ref).filter(|data| data.len() <= bytes_max) {
        // Many clients end their stream with an empty frame.
        while next.is_none() {
            if body.is_end_stream() {
                return Some(data.clone());
            }
            match Pin::new(&mut *body).poll_frame(&mut context) {
                Poll::Ready(None) => return Some(data.clone()),
                Poll::Ready(Some(Ok(frame))) if frame.data_ref().is_some_and(Bytes::is_empty) => {}
                Poll::Ready(frame) => next = frame,
                Poll::Pending => break,
            }
        }
    }

    let rest = BodyStream::new(std::mem::take(body));
    *body = Body::new(StreamBody::new(iter([first].into_iter().chain(next)).chain(rest)));
    None
}

impl BodyShare {
    async fn next(&self, body: &mut Body) -> Option<Result<Frame<Bytes>, axum::Error>> {
        let frame = if self.has_pass.load(Relaxed) {
            let read = Box::pin(timeout_at(self.until + self.all.timeout, body.frame())).await;
            read.unwrap_or_else(|_| Some(Err(self.refuse())))
        } else {
            body.frame().await
        };
        Some(match frame? {
            Ok(frame) if !self.admit(&frame).await => Err(self.refuse()),
            frame => frame,
        })
    }

    fn refuse(&self) -> axum::Error {
        self.is_refused.store(true, Relaxed);
        axum::Error::new("not enough memory for the request")
    }

    /// Returns whether there is memory for a frame.
    async fn admit(&self, frame: &Frame<Bytes>) -> bool {
        let bytes = frame.data_ref().map_or(0, Bytes::len);
        let is_short = self.read_bytes.fetch_add(bytes, Relaxed) + bytes <= SHORT_BYTES;
        let bytes = u32::try_from(bytes).unwrap_or(u32::MAX);
        // Boxed, so that the many bodies which never wait have a small future.
        is_short || self.has_pass.load(Relaxed) || self.take(bytes) || Box::pin(self.wait(bytes)).await
    }

    fn take(&self, bytes: u32) -> bool {
        self.all.bytes.try_acquire_many(bytes).map(|permit| self.hold(permit)).is_ok()
    }

    fn hold(&self, bytes: tokio::sync::SemaphorePermit<'_>) {
        self.held_bytes.fetch_add(bytes.num_permits(), Relaxed);
        bytes.forget();
    }

    /// Waits for `bytes` or for the pass. Returns whether it got one of them.
    async fn wait(&self, bytes: u32) -> bool {
        let Ok(_slot) = self.all.waiting.try_acquire() else { return false };
        tokio::select! {
            biased;
            Ok(permit) = self.all.bytes.acquire_many(bytes) => self.hold(permit),
            Ok(pass) = self.all.pass.acquire() => {
                pass.forget();
                self.has_pass.store(true, Relaxed);
            }
            () = sleep_until(self.until) => return false,
        }
        true
    }

    /// Returns `Overloaded` if the body with this share was aborted for lack of memory.
    pub(crate) fn check(share: Option<&Self>) -> Result<(), Failure> {
        if share.is_none_or(|share| !share.is_refused.load(Relaxed)) {
            return Ok(());
        }
        Err(Failure::new(Code::Overloaded, "the requests in progress take all the memory that this node has for them"))
    }
}

impl Drop for BodyShare {
    fn drop(&mut self) {
        self.all.bytes.add_permits(*self.held_bytes.get_mut());
        self.all.pass.add_permits((*self.has_pass.get_mut()).into());
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use proptest::prelude::*;
    use tokio::task::{JoinSet, yield_now};

    use super::*;
    use crate::fake::run;

    const PIECE_BYTES: usize = 5_000;

    fn bodies(pieces: usize, body_timeout: Duration) -> Arc<Bodies> {
        Bodies::new(&Settings { bodies_bytes_max: pieces * PIECE_BYTES, body_timeout, ..Settings::default() })
    }

    fn counted(bodies: &Arc<Bodies>, mut request: Request) -> (Request, Option<Arc<BodyShare>>) {
        let share = bodies.count(&mut request);
        (request, share)
    }

    /// Reads a body whose pieces arrive in turns with those of others. Returns its share if it was read whole.
    async fn read(bodies: Arc<Bodies>, pieces: usize) -> Option<Arc<BodyShare>> {
        let piece = async |_| {
            yield_now().await;
            Ok::<_, Infallible>(vec![0_u8; PIECE_BYTES])
        };
        let (request, share) =
            counted(&bodies, Request::new(Body::from_stream(tokio_stream::iter(0..pieces).then(piece))));
        let is_whole = request.into_body().collect().await.is_ok();
        assert_eq!(BodyShare::check(share.as_deref()).is_ok(), is_whole);
        share.filter(|_| is_whole)
    }

    #[test]
    fn bodies_that_do_not_fit_together_wait_their_turn() {
        run(async {
            let bodies = bodies(12, Duration::from_secs(600));
            let mut reads = JoinSet::new();
            (0..32).for_each(|_| _ = reads.spawn(read(Arc::clone(&bodies), 10)));
            while let Some(share) = reads.join_next().await {
                assert!(share.unwrap().is_some());
            }
            assert_eq!((bodies.bytes.available_permits(), bodies.pass.available_permits()), (12 * PIECE_BYTES, 1));
        });
    }

    proptest! {
        #[test]
        fn a_body_is_either_taken_whole_or_left_whole(lengths in prop::collection::vec(0..4_usize, 0..4)) {
            let frames: Vec<Vec<u8>> = (0..).zip(&lengths).map(|(number, length)| vec![number; *length]).collect();
            let bytes = frames.concat();
            let is_one_frame = bytes.len() <= 2 && lengths.iter().skip(1).all(|length| *length == 0);

            let mut body = Body::from_stream(iter(frames).map(Ok::<_, Infallible>));
            let taken = arrived(&mut body, 2);
            prop_assert_eq!(taken.is_some(), is_one_frame);
            let read = taken.unwrap_or_else(|| futures_lite::future::block_on(body.collect()).unwrap().to_bytes());
            prop_assert_eq!(read, bytes);
        }
    }

    #[test]
    fn a_body_that_has_arrived_counts_like_any_other() {
        let bodies = bodies(1, Duration::ZERO);
        let first = bodies.count_arrived(PIECE_BYTES);
        assert!(first.is_ok() && bodies.count_arrived(PIECE_BYTES).is_err());
        assert!(bodies.count_arrived(SHORT_BYTES).is_ok());
        drop(first);
        assert!(bodies.count_arrived(PIECE_BYTES).is_ok());
    }

    #[test]
    fn a_body_that_stalls_gives_the_pass_back() {
        run(async {
            let bodies = bodies(1, Duration::from_millis(20));
            let stalled =
                tokio_stream::once(Ok::<_, Infallible>(vec![0_u8; 2 * PIECE_BYTES])).chain(tokio_stream::pending());
            let (request, share) = counted(&bodies, Request::new(Body::from_stream(stalled)));
            assert!(request.into_body().collect().await.is_err() && bodies.pass.available_permits() == 0);
            drop(share);
            assert_eq!(bodies.pass.available_permits(), 1);
        });
    }

    #[test]
    fn only_one_body_goes_beyond_the_bound_and_the_next_does_not_wait_for_ever() {
        run(async {
            let bodies = bodies(2, Duration::from_millis(20));
            let read = async |pieces: usize| {
                let (request, share) = counted(&bodies, Request::new(Body::from(vec![0; pieces * PIECE_BYTES])));
                request.into_body().collect().await.ok().and(share)
            };
            let (within, beyond) = (read(2).await, read(100).await);
            assert!(within.is_some() && beyond.is_some() && read(1).await.is_none());
            let short = counted(&bodies, Request::new(Body::from(vec![0; SHORT_BYTES]))).0;
            assert!(short.into_body().collect().await.is_ok());
            drop(within);
            assert!(read(2).await.is_some() && read(3).await.is_none());
        });
    }
}
