//! Rate, errors and latency of requests, by protocol.

use ringraft_net::protocols::{RequestEnd, RequestProtocol, RequestTime};
use ringraft_net::wire::OutcomeRef;

use super::histogram::Histogram;

/// The labels, in the order of [`RequestEnd`] and [`RequestTime`].
const OUTCOMES: [&str; 4] = ["done", "redirected", "refused", "failed"];
const KINDS: [&str; 2] = ["read", "write"];

type Labels = [(&'static str, &'static str); 2];

/// The requests that a shard or a gateway has answered.
#[derive(Clone, Debug, Default)]
pub(crate) struct RequestStats {
    counts: [[u64; OUTCOMES.len()]; RequestProtocol::ALL.len()],
    latencies: Box<[[Histogram; KINDS.len()]; RequestProtocol::ALL.len()]>,
}

impl RequestStats {
    /// Counts a request. Only the time of one that was done is kept: quick refusals would flatter the latency.
    #[inline]
    pub(crate) fn record(&mut self, protocol: RequestProtocol, end: RequestEnd, time: Option<RequestTime>) {
        self.counts[protocol as usize][end as usize] += 1;
        let [reads, writes] = &mut self.latencies[protocol as usize];
        match time.filter(|_| end == RequestEnd::Done) {
            Some(RequestTime::Read(us)) => reads.record(us),
            Some(RequestTime::Write(us)) => writes.record(us),
            None => {}
        }
    }

    /// Counts a request by the shard's reply to it. The node's own requests have no protocol, and do not count.
    #[inline]
    pub(crate) fn of_client(
        &mut self,
        protocol: Option<RequestProtocol>,
        outcome: &OutcomeRef<'_>,
        time: Option<RequestTime>,
    ) {
        if let Some(protocol) = protocol {
            self.record(protocol, RequestEnd::of(outcome), time);
        }
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.counts.iter_mut().flatten().zip(other.counts.as_flattened()).for_each(|(own, more)| *own += more);
        self.latencies.iter_mut().flatten().zip(other.latencies.as_flattened()).for_each(|(own, more)| own.add(more));
    }

    pub(super) fn counts(&self) -> impl Iterator<Item = (Labels, &u64)> {
        labels("outcome", &OUTCOMES).zip(self.counts.as_flattened())
    }

    pub(super) fn latencies(&self) -> impl Iterator<Item = (Labels, &Histogram)> {
        labels("kind", &KINDS).zip(self.latencies.as_flattened())
    }
}

fn labels(name: &'static str, values: &'static [&'static str]) -> impl Iterator<Item = Labels> {
    RequestProtocol::ALL
        .into_iter()
        .flat_map(move |protocol| values.iter().map(move |value| [("protocol", protocol.name()), (name, *value)]))
}
