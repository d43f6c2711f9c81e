//! Looks ahead in the requests of an entry, so that the store can fetch their keys together.

use ringraft_net::wire::{self, ArchivedRequest};

use super::ApplyError;
use super::store::PREFETCH_KEYS_MAX;
use crate::payload::{self, Requests};

/// Decodes the requests of an entry a few at a time, so that their keys can be prefetched together. It yields each
/// request once, in order, and stops at the first malformed one.
pub(super) struct PrefetchWindow<'a> {
    rest: Requests<'a>,
    views: [Option<&'a ArchivedRequest>; PREFETCH_KEYS_MAX],
    /// Position of the first of `views` in the entry.
    first: u32,
    count: u32,
    failed: Option<ApplyError>,
}

impl<'a> PrefetchWindow<'a> {
    pub(super) fn of(payload: &'a [u8]) -> Self {
        Self { rest: payload::requests(payload), views: [None; PREFETCH_KEYS_MAX], first: 0, count: 0, failed: None }
    }

    /// Views the next requests. `false`: there are none, and [`PrefetchWindow::end`] says why.
    #[inline]
    pub(super) fn advance(&mut self) -> bool {
        self.first += self.count;
        self.count = 0;
        while (self.count as usize) < PREFETCH_KEYS_MAX && self.failed.is_none() {
            let Some(archive) = self.rest.next() else { break };
            let position = self.first + self.count;
            match archive.map(wire::view_request) {
                Ok(Ok(request)) => {
                    self.views[self.count as usize] = Some(request);
                    self.count += 1;
                }
                Ok(Err(error)) => self.failed = Some(ApplyError::Request { position, error }),
                Err(error) => self.failed = Some(ApplyError::Payload(error)),
            }
        }
        self.count > 0
    }

    /// The current requests, with their positions in the entry.
    #[inline]
    pub(super) fn requests(&self) -> impl ExactSizeIterator<Item = (u32, &'a ArchivedRequest)> {
        (self.first..self.first + self.count)
            .zip(self.views)
            .map(|(position, view)| (position, view.expect("what is counted was viewed")))
    }

    /// Returns the decoding error, if there was one.
    pub(super) fn end(self) -> Result<(), ApplyError> {
        self.failed.map_or(Ok(()), Err)
    }
}
