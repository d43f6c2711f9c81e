//! Reads the keys of an etcd in pages, all at one revision, each with the end of its lease.
//!
//! etcd limits a page by its keys and not by its bytes. So the number of keys doubles while pages are small, and falls
//! when an answer exceeds the bound of the channel, or that of etcd.
//!
//! Invariants: only `Range`, `LeaseTimeToLive` and the login are called; the end of a lease is never later than in etcd.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use prost::Message;
use ringraft_net::excerpt::{MESSAGE_CHARS_MAX, excerpt};
use ringraft_net::keys::{key_behind, prefix_end};
use tokio::runtime::Runtime;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tonic::{Code, Status};

use super::RangeRequest;
use super::login::{log_in, unary};
use crate::targets::TargetError;
use crate::targets::access::Access;
use crate::targets::channel::{Channel, Origin, TOO_LONG};
use crate::targets::grpc::explained;

/// The longest time for one call, with its repetitions.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// A call that meets an election or a broken connection is repeated so often, after this pause.
const REPEATS_MAX: usize = 10;
const REPEAT_PAUSE: Duration = Duration::from_millis(300);
/// The keys of the first page. It is small, because each key may have more than a megabyte.
const PAGE_KEYS_FIRST: i64 = 16;
/// etcd builds a whole page in its memory, and large values may follow small ones. A lower bound would be slow, because
/// etcd 3.4 walks over all remaining keys for each page.
const PAGE_KEYS_MAX: i64 = 1_024;
/// A page below this size may double, and stays well within the 4 MiB of an answer.
const SMALL_PAGE_BYTES: usize = 3 << 19;
/// The leases that are asked for at once.
const LEASE_CALLS_MAX: usize = 64;
/// etcd grants no longer lease.
const LEASE_SECONDS_MAX: i64 = 9_000_000_000;
/// As a start, the first key. As an end, no end.
const UNBOUNDED: &[u8] = b"\0";

#[derive(Clone, PartialEq, Message)]
struct ResponseHeader {
    #[prost(int64, tag = "3")]
    revision: i64,
}

#[derive(Clone, PartialEq, Message)]
struct StoredKey {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "5")]
    value: Vec<u8>,
    /// 0 for none.
    #[prost(int64, tag = "6")]
    lease: i64,
}

#[derive(Clone, PartialEq, Message)]
struct PageResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<ResponseHeader>,
    #[prost(message, repeated, tag = "2")]
    keys: Vec<StoredKey>,
    #[prost(bool, tag = "3")]
    more: bool,
}

#[derive(Clone, PartialEq, Message)]
struct LeaseRequest {
    #[prost(int64, tag = "1")]
    id: i64,
}

#[derive(Clone, PartialEq, Message)]
struct LeaseResponse {
    /// Rounded down; -1 if the lease has ended.
    #[prost(int64, tag = "3")]
    seconds_left: i64,
    #[prost(int64, tag = "4")]
    seconds_granted: i64,
}

/// A key of etcd.
#[derive(Debug)]
pub struct EtcdKey {
    /// Its name.
    pub key: Vec<u8>,
    /// `None` if it does not fit into an answer.
    pub value: Option<Vec<u8>>,
    /// When its lease ends, unless that is renewed.
    pub ends: Option<Instant>,
}

/// A pass over the keys with one prefix.
pub struct EtcdReader {
    runtime: Runtime,
    channel: Channel,
    endpoint: String,
    access: Access,
    /// The request for the next page; `None` after the last one.
    next: Option<RangeRequest>,
}

impl EtcdReader {
    /// Connects to `HOST:PORT`, and logs in.
    pub fn connect(endpoint: &str, access: &Access, prefix: &[u8]) -> Result<Self, TargetError> {
        let origin = Origin::parse(endpoint, access.tls.clone())
            .map_err(|reason| TargetError::Address { address: endpoint.to_owned(), reason })?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let channel = runtime.block_on(Channel::connect(vec![origin], access, CALL_TIMEOUT))?;

        let or_unbounded = |bound: Vec<u8>| if bound.is_empty() { UNBOUNDED.to_vec() } else { bound };
        let first = RangeRequest {
            key: or_unbounded(prefix.to_vec()),
            range_end: or_unbounded(prefix_end(prefix)),
            limit: PAGE_KEYS_FIRST,
            ..RangeRequest::default()
        };
        let reader =
            Self { runtime, channel, endpoint: endpoint.to_owned(), access: access.clone(), next: Some(first) };

        reader.runtime.block_on(in_time(log_in(&reader.channel))).map_err(|status| reader.failure(&status))?;
        Ok(reader)
    }

    /// The next keys in their order, or `None` after the last ones.
    pub fn next_page(&mut self) -> Result<Option<Vec<EtcdKey>>, TargetError> {
        let Some(mut request) = self.next.take() else { return Ok(None) };
        let page = self.runtime.block_on(fitting_page(&self.channel, &mut request));
        let page = page.map_err(|status| self.failure(&status))?;
        let has_values = !request.keys_only;

        // The header has the newest revision, so only that of the first page is the one that was read.
        if request.revision == 0 {
            request.revision = page.header.as_ref().map_or(0, |header| header.revision);
        }
        if page.encoded_len() < SMALL_PAGE_BYTES {
            request.limit = (2 * request.limit).min(PAGE_KEYS_MAX);
        }
        if let Some(last) = page.keys.last().filter(|_| page.more) {
            self.next = Some(RangeRequest { key: key_behind(&last.key), keys_only: false, ..request });
        }

        // Each page asks anew, because the owner of a lease keeps renewing it.
        let leases = page.keys.iter().map(|stored| stored.lease).filter(|lease| *lease != 0).collect();
        let ends = self.runtime.block_on(lease_ends(&self.channel, leases)).map_err(|status| self.failure(&status))?;

        let keys = page.keys.into_iter().map(|StoredKey { key, value, lease }| EtcdKey {
            key,
            value: has_values.then_some(value),
            ends: ends.get(&lease).copied(),
        });
        Ok(Some(keys.collect()))
    }

    fn failure(&self, status: &Status) -> TargetError {
        let reason = if status.message().contains("has been compacted") {
            "etcd has compacted the revision that was being read: let it keep its history for longer".to_owned()
        } else if status.code() == Code::PermissionDenied {
            "the user may not read all of these keys: give a --prefix that its role covers".to_owned()
        } else {
            excerpt(explained(status, &self.access), MESSAGE_CHARS_MAX)
        };
        TargetError::Handshake { address: self.endpoint.clone(), reason }
    }
}

/// Asks for ever less until the answer fits: fewer keys, and at last the name of one key without its value.
async fn fitting_page(channel: &Channel, request: &mut RangeRequest) -> Result<PageResponse, Status> {
    loop {
        match call(channel.clone(), "/etcdserverpb.KV/Range", request.clone()).await {
            Err(status) => *request = smaller_request(request, &status).ok_or(status)?,
            page => return page,
        }
    }
}

/// What to ask for after `request` has failed with `status`. `None` if asking for less does not help.
fn smaller_request(request: &RangeRequest, status: &Status) -> Option<RangeRequest> {
    let is_too_long = status.message().starts_with(TOO_LONG);
    if request.limit > 1 && (is_too_long || status.code() == Code::ResourceExhausted) {
        return Some(RangeRequest { limit: (request.limit / 8).max(1), ..request.clone() });
    }

    // An etcd that is only busy reports exhaustion too, so that does not prove a value to be too large.
    (is_too_long && !request.keys_only).then(|| RangeRequest { keys_only: true, ..request.clone() })
}

async fn lease_ends(channel: &Channel, leases: BTreeSet<i64>) -> Result<BTreeMap<i64, Instant>, Status> {
    let mut ends = BTreeMap::new();
    for some in Vec::from_iter(leases).chunks(LEASE_CALLS_MAX) {
        let calls: JoinSet<_> = some.iter().map(|id| lease_end(channel.clone(), *id)).collect();
        for answer in calls.join_all().await {
            let (id, end) = answer?;
            ends.insert(id, end);
        }
    }
    Ok(ends)
}

async fn lease_end(channel: Channel, id: i64) -> Result<(i64, Instant), Status> {
    // The time counts from before the call, so that a slow answer cannot lengthen it.
    let asked_at = Instant::now();
    let lease: LeaseResponse = call(channel, "/etcdserverpb.Lease/LeaseTimeToLive", LeaseRequest { id }).await?;

    // While its leader changes, etcd may report a lease as endless.
    let seconds = lease.seconds_left.min(lease.seconds_granted).clamp(0, LEASE_SECONDS_MAX);
    Ok((id, asked_at + Duration::from_secs(seconds.cast_unsigned())))
}

/// One call. It only reads, so it is repeated whatever became of it.
async fn call<A: Message + Default>(
    channel: Channel,
    path: &'static str,
    request: impl Message + Clone,
) -> Result<A, Status> {
    in_time(async {
        for _ in 0..REPEATS_MAX {
            match unary(channel.clone(), path, request.clone()).await {
                Err(status) if matches!(status.code(), Code::Unavailable | Code::Cancelled) => {}
                result => return result,
            }
            sleep(REPEAT_PAUSE).await;
        }
        unary(channel, path, request).await
    })
    .await
}

async fn in_time<T>(work: impl Future<Output = Result<T, Status>>) -> Result<T, Status> {
    let late = |_| Err(Status::deadline_exceeded(format!("no answer within {CALL_TIMEOUT:?}")));
    timeout(CALL_TIMEOUT, work).await.unwrap_or_else(late)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_shrinks_for_both_bounds_but_only_a_long_answer_gives_a_value_up() {
        let too_long = Status::out_of_range(TOO_LONG);
        let exhausted = Status::resource_exhausted("grpc: trying to send message larger than max");
        let denied = Status::permission_denied("etcdserver: permission denied");

        for (status, limit, keys_only, expected) in [
            (&too_long, 1_024, false, Some((128, false))),
            (&too_long, 1, false, Some((1, true))),
            (&too_long, 1, true, None),
            (&exhausted, 1_024, false, Some((128, false))),
            (&exhausted, 1, false, None),
            (&denied, 1_024, false, None),
        ] {
            let request = RangeRequest { limit, keys_only, ..RangeRequest::default() };
            let smaller = smaller_request(&request, status);
            assert_eq!(smaller.map(|smaller| (smaller.limit, smaller.keys_only)), expected, "{status} at {limit}");
        }
    }
}
