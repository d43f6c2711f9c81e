//! Bounds the memory that the bodies of all requests in progress take together.
//!
//! Invariants: a body counts from its first byte until its request is answered. One that would pass the bound breaks
//! off, so its request has no effect. A short body always fits, and so does one that is alone.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};

use axum::body::{Body, HttpBody};
use axum::extract::Request;
use http_body_util::{BodyStream, StreamBody};
use tokio_stream::StreamExt;

use crate::errors::{Code, Failure};

/// The number of requests bounds the bodies up to this size.
const SHORT_BYTES: usize = 4 << 10;

/// The bytes of all bodies.
#[derive(Debug)]
pub(crate) struct Bodies {
    bytes: AtomicUsize,
    bytes_max: usize,
}

/// The bytes of one body. Dropping it gives them back.
#[derive(Debug)]
pub(crate) struct BodyShare {
    all: Arc<Bodies>,
    bytes: AtomicUsize,
    is_refused: AtomicBool,
}

impl Bodies {
    pub(crate) fn new(bytes_max: usize) -> Arc<Self> {
        Arc::new(Self { bytes: AtomicUsize::new(0), bytes_max })
    }

    /// Counts the body of `request` while it is read. The caller keeps the share until it has the answer.
    pub(crate) fn count(self: &Arc<Self>, request: Request) -> (Request, Option<Arc<BodyShare>>) {
        if request.body().size_hint().upper().is_some_and(|bytes| bytes <= SHORT_BYTES as u64) {
            return (request, None);
        }
        let share = Arc::new(BodyShare { all: Arc::clone(self), bytes: 0.into(), is_refused: false.into() });
        let kept = Arc::clone(&share);
        let frames = |body| {
            BodyStream::new(body).map(move |frame: Result<hyper::body::Frame<axum::body::Bytes>, axum::Error>| {
                let bytes = frame.as_ref().ok().and_then(|frame| frame.data_ref()).map_or(0, |data| data.len());
                if share.take(bytes) { frame } else { Err(axum::Error::new("there is no memory for it")) }
            })
        };
        (request.map(|body| Body::new(StreamBody::new(frames(body)))), Some(kept))
    }
}

impl BodyShare {
    fn take(&self, bytes: usize) -> bool {
        let (own, all) =
            (self.bytes.fetch_add(bytes, Relaxed) + bytes, self.all.bytes.fetch_add(bytes, Relaxed) + bytes);
        let fits = own <= SHORT_BYTES || all <= self.all.bytes_max.max(own);
        self.is_refused.fetch_or(!fits, Relaxed);
        fits
    }

    /// The answer for a request whose body did not fit.
    pub(crate) fn check(share: Option<&Self>) -> Result<(), Failure> {
        if share.is_none_or(|share| !share.is_refused.load(Relaxed)) {
            return Ok(());
        }
        Err(Failure::new(Code::Overloaded, "the requests in progress take all the memory that this node has for them"))
    }
}

impl Drop for BodyShare {
    fn drop(&mut self) {
        self.all.bytes.fetch_sub(*self.bytes.get_mut(), Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt;

    use super::*;
    use crate::fake::run;

    async fn read(bodies: &Arc<Bodies>, bytes: usize) -> (bool, Option<Arc<BodyShare>>) {
        let (request, share) = bodies.count(Request::new(Body::from(vec![0; bytes])));
        let is_whole = request.into_body().collect().await.is_ok();
        assert_eq!(BodyShare::check(share.as_deref()).is_ok(), is_whole);
        (is_whole, share)
    }

    #[test]
    fn long_bodies_share_the_bound_until_they_are_answered() {
        run(async {
            let bodies = Bodies::new(25_000);
            let held = [read(&bodies, 10_000).await, read(&bodies, 10_000).await];
            assert!(held.iter().all(|(is_whole, _)| *is_whole));
            assert!(!read(&bodies, 10_000).await.0);
            assert!(read(&bodies, 5_000).await.0 && read(&bodies, 100).await.0);
            drop(held);
            assert!(read(&bodies, 100_000).await.0, "it is alone");
        });
    }
}
