//! Range: one page of keys from all groups, in key order.
//!
//! Invariant: a page stays within its limits and says where the next page begins.

use prost::{Message, length_delimiter_len};
use ringraft_client::{KeyValue, RangeQuery, prefix_end};
use ringraft_net::limits::KEY_BYTES_MAX;
use tokio::time::timeout;
use tonic::Status;

use super::ANSWER_BYTES_MAX;
use super::call::{CallContext, Freshness};
use super::proto::kv::{Item, RangeRequest, RangeResponse};
use super::status::{self, Problem};

/// Space reserved in a page for the cursor of the next page.
const REST_BYTES: usize = KEY_BYTES_MAX + 64;

/// The encoded size of a field whose payload has this size.
pub(super) fn field_bytes(bytes: usize) -> usize {
    1 + length_delimiter_len(bytes) + bytes
}

/// Reads one page.
pub(super) async fn read(call: &CallContext, message: RangeRequest) -> Result<RangeResponse, Status> {
    let freshness = Freshness::of(message.consistency, message.max_staleness_ms)?;
    let query = query(message);
    let pages = call.state.range(&query, freshness.consistency, freshness.max_staleness_ms);
    let page = match timeout(call.timeout, pages).await {
        Ok(Ok(page)) => page,
        Ok(Err(error)) => return Err(Problem::from(error).into()),
        Err(_) => return Err(status::too_late()),
    };
    let item = |KeyValue { key, value, version }| Item { key, value, version };
    Ok(fitting(RangeResponse {
        more: page.next.is_some(),
        next_start: page.next.unwrap_or_default(),
        items: page.items.into_iter().map(item).collect(),
    }))
}

/// Truncates a page to the maximum response size.
fn fitting(mut page: RangeResponse) -> RangeResponse {
    let mut space = ANSWER_BYTES_MAX - REST_BYTES;
    let fits = |item: &&Item| {
        let left = space.checked_sub(field_bytes(item.encoded_len()));
        space = left.unwrap_or(0);
        left.is_some()
    };
    let count = page.items.iter().take_while(fits).count();
    if let Some(next) = page.items.get_mut(count) {
        page.more = true;
        page.next_start = std::mem::take(&mut next.key);
        page.items.truncate(count);
    }
    page
}

/// Intersects the requested range with the prefix.
fn query(message: RangeRequest) -> RangeQuery {
    let RangeRequest { start, mut end, prefix, limit, keys_only, .. } = message;
    let (first, behind) = (prefix.clone(), prefix_end(&prefix));
    if end.is_empty() || (!behind.is_empty() && behind < end) {
        end = behind;
    }
    RangeQuery { start: start.max(first), end, limit, keys_only }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_a_message_that_stock_clients_take() {
        for (count, bytes) in [(4_096, 1_010), (10_000, 400), (5, 1 << 20), (1_000, 10)] {
            let item = |number: usize| Item {
                key: format!("{number:05}").into_bytes(),
                value: vec![b'v'; bytes],
                version: u64::MAX,
            };
            let whole = RangeResponse { items: (0..count).map(item).collect(), more: false, next_start: Vec::new() };
            let page = fitting(whole.clone());
            assert!(page.encoded_len() <= ANSWER_BYTES_MAX, "{count}");
            assert_eq!(page == whole, whole.encoded_len() <= ANSWER_BYTES_MAX, "{count}");
            if page.more {
                assert_eq!(page.next_start, whole.items[page.items.len()].key);
                assert!(page.encoded_len() + bytes + 2 * REST_BYTES > ANSWER_BYTES_MAX, "no shorter than it must be");
            }
        }
    }

    #[test]
    fn a_prefix_cuts_the_range() {
        let of = |start: &str, end: &str, prefix: &str| {
            let [start, end, prefix] = [start, end, prefix].map(|text| text.as_bytes().to_vec());
            let query = query(RangeRequest { start, end, prefix, ..RangeRequest::default() });
            let text = |bytes| String::from_utf8(bytes).unwrap();
            (text(query.start), text(query.end))
        };
        let expect = |start: &str, end: &str| (start.to_owned(), end.to_owned());
        assert_eq!(of("", "", ""), expect("", ""));
        assert_eq!(of("b", "d", ""), expect("b", "d"));
        assert_eq!(of("", "", "b"), expect("b", "c"));
        assert_eq!(of("bc", "", "b"), expect("bc", "c"));
        assert_eq!(of("a", "bx", "b"), expect("b", "bx"));
        assert_eq!(of("a", "z", "b"), expect("b", "c"));
    }
}
