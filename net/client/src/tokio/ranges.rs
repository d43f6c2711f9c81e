//! Calls on ranges of keys and on versions. `pages.rs` merges the keys of several groups.
//!
//! Invariant: an answer of the wrong type is an error, never a value.

use super::operations::unexpected;
use super::{Answer, Client, ClientError};
use crate::pages::Merge;
use crate::{KeyValue, RangePage, RangeQuery, key_behind};
use ringraft_net::slots;
use ringraft_net::wire::items::{self, ItemsError};
use ringraft_net::wire::{Consistency, Operation, OperationResult};

/// Maximum number of groups that one listing queries concurrently.
const ASKED_MAX: usize = 64;

/// The result of a compare-version operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VersionCompared {
    /// Whether the version was as expected, so that the key was set or removed.
    pub swapped: bool,
    /// The key's current version, or 0 if the key is absent.
    pub version: u64,
}

impl Client {
    /// Lists one page of keys from all groups, in key order. [`RangePage::next`] is where the next page begins.
    ///
    /// Each group is read at a different moment, so concurrent writes may be visible in one group and not in another.
    /// A range within one tag, such as the prefix `{user:7}/`, is read from the group of that tag alone.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn range(&self, query: &RangeQuery) -> Result<RangePage, ClientError> {
        self.range_with(query, Consistency::Linearizable, 0).await
    }

    /// Lists the first page of the keys that begin with `prefix`, with at most `limit` keys.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn prefix(&self, prefix: impl Into<Vec<u8>>, limit: u32) -> Result<RangePage, ClientError> {
        self.range(&RangeQuery::prefix(prefix).limit(limit)).await
    }

    /// Like [`Client::range`], with the given consistency. `max_staleness_ms` bounds the age of a stale read; 0 means
    /// no limit.
    ///
    /// The client's `request_timeout` applies to the whole page, however many requests it needs.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn range_with(
        &self,
        query: &RangeQuery,
        consistency: Consistency,
        max_staleness_ms: u32,
    ) -> Result<RangePage, ClientError> {
        let time_left = self.time_left();
        let mut merge = Merge::new(query, self.known_info().await?.groups);
        loop {
            let requests = merge.requests();
            if requests.is_empty() {
                return Ok(merge.into_page());
            }
            for some in requests.chunks(ASKED_MAX) {
                let mut answers = Vec::with_capacity(some.len());
                for (group, operation) in some {
                    let left = Some(time_left());
                    let asked = self.submit(vec![operation.clone()], consistency, max_staleness_ms, left);
                    answers.push((*group, asked.queued().await?));
                }
                for (group, answer) in answers {
                    let (items, more) = listed(answer.await?)?.value;
                    merge.answer(group, &items, more).map_err(malformed)?;
                }
            }
            merge.go_on();
        }
    }

    /// Reads a key and its version with the given consistency. `max_staleness_ms` bounds the age of a stale read; 0
    /// means no limit.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn get_versioned(
        &self,
        key: impl Into<Vec<u8>>,
        consistency: Consistency,
        max_staleness_ms: u32,
    ) -> Result<Answer<Option<KeyValue>>, ClientError> {
        let (start, time_left) = (key.into(), self.time_left());
        let group = slots::group_of_key(&start, self.known_info().await?.groups);
        let operation = Operation::Range { group, end: key_behind(&start), start, limit: 1, keys_only: false };
        let left = Some(time_left());
        let answer = listed(self.request_with(vec![operation], consistency, max_staleness_ms, left).await?)?;
        let first = items::items(&answer.value.0).next().transpose().map_err(malformed)?;
        Ok(Answer { value: first.map(KeyValue::from), position: answer.position, term: answer.term })
    }

    /// Sets a key if its version is `expected`, where 0 means absent. The key loses its time to live; see
    /// [`Client::compare_version_and_set_with_ttl`].
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn compare_version_and_set(
        &self,
        key: impl Into<Vec<u8>>,
        expected: u64,
        value: impl Into<Vec<u8>>,
    ) -> Result<Answer<VersionCompared>, ClientError> {
        self.compare_version(key.into(), expected, Some(value.into())).await
    }

    /// Removes a key if its version is `expected`.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn compare_version_and_delete(
        &self,
        key: impl Into<Vec<u8>>,
        expected: u64,
    ) -> Result<Answer<VersionCompared>, ClientError> {
        self.compare_version(key.into(), expected, None).await
    }

    async fn compare_version(
        &self,
        key: Vec<u8>,
        version: u64,
        value: Option<Vec<u8>>,
    ) -> Result<Answer<VersionCompared>, ClientError> {
        let operation = Operation::CompareVersion { key, version, value };
        let answer = self.one(operation).await?;
        match answer.value {
            OperationResult::ComparedVersion { swapped, version } => {
                Ok(Answer { value: VersionCompared { swapped, version }, position: answer.position, term: answer.term })
            }
            other => Err(unexpected(&other)),
        }
    }
}

/// Extracts the encoded items from the answer to a range request, and whether the range has more keys.
pub(super) fn listed(answer: Answer<Vec<OperationResult>>) -> Result<Answer<(Vec<u8>, bool)>, ClientError> {
    let answer = super::operations::only(answer)?;
    match answer.value {
        OperationResult::Items { items, more } => {
            Ok(Answer { value: (items, more), position: answer.position, term: answer.term })
        }
        other => Err(unexpected(&other)),
    }
}

pub(super) fn malformed(error: ItemsError) -> ClientError {
    ClientError::BadRequest { message: error.to_string() }
}
