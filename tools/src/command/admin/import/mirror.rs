//! Deletes the keys that the source of an import lacks, without remembering which keys it has.
//!
//! The version of a key holds the index of the entry that wrote it. If a group was at index 70 before the import, and
//! the import has written every key of the source, then a key from entry 70 or an earlier one is not in the source.
//!
//! Invariants:
//! - A key is deleted only at the version that was listed, so what a client writes meanwhile stays.
//! - A key that was left out is not deleted: the source has it, and the cluster's value may be the only one that fits.

use anyhow::{Result, bail};
use ringraft_client::tokio::Client;
use ringraft_net::keys::{key_behind, prefix_end};
use ringraft_net::range_groups::groups_of_prefix;
use ringraft_net::wire::items::{all_items, index_of_version};
use ringraft_net::wire::{Consistency, Operation, OperationResult};

use super::limits::{OPERATION_BYTES, TargetLimits};
use super::report::Report;
use super::spared::{SPARED_BYTES_MAX, SPARED_KEYS_MAX, SparedKeys};
use crate::command::shared::client::explained;

/// As a limit of a range, as many keys as a reply holds.
const WHOLE_PAGE: u32 = 0;

/// A key of the cluster that the import has neither written nor left out.
struct OlderKey {
    key: Vec<u8>,
    version: u64,
}

/// A place in the keys of one group.
struct Cursor {
    group: u32,
    /// The group's index before the import.
    index_before: u64,
    start: Vec<u8>,
}

pub(super) struct Mirror {
    client: Client,
    end: Vec<u8>,
    /// One for each group that is still to be searched.
    cursors: Vec<Cursor>,
}

impl Mirror {
    /// Notes the index of each group that has keys with the prefix.
    pub(super) async fn begin(client: &Client, prefix: &[u8], groups: u32) -> Result<Self> {
        let mut mirror = Self { client: client.clone(), end: prefix_end(prefix), cursors: Vec::new() };
        for group in groups_of_prefix(prefix, groups) {
            let (index_before, items, _) = mirror.list(group, prefix.to_vec(), 1).await?;
            if !items.is_empty() {
                mirror.cursors.push(Cursor { group, index_before, start: prefix.to_vec() });
            }
        }
        Ok(mirror)
    }

    /// Deletes the keys that the source lacks, or counts them in a dry run. All writes must have been answered.
    pub(super) async fn finish(self, limits: TargetLimits, is_dry_run: bool, report: &mut Report) -> Result<()> {
        // Any older key might be one whose name was not remembered.
        if report.spared_keys.is_incomplete && !self.cursors.is_empty() {
            report.warn(&format!(
                "--mirror deletes nothing: {} keys are left out, and it can tell at most {SPARED_KEYS_MAX} of them, \
                 with {SPARED_BYTES_MAX} bytes of names, from the keys that the source lacks: remove them from the \
                 source, or import in parts with --prefix",
                report.counts.left_out
            ));
            return Ok(());
        }

        if is_dry_run { self.count_older_keys(report).await } else { self.delete_older_keys(limits, report).await }
    }

    /// Counts what a real run would delete. A dry run has written nothing, so the keys of the source look older too.
    async fn count_older_keys(mut self, report: &mut Report) -> Result<()> {
        let mut older = 0;
        while let Some(page) = self.next_older_keys(&report.spared_keys).await? {
            older += page.len() as u64;
        }
        report.counts.deleted = older.saturating_sub(report.keys_to_overwrite);
        Ok(())
    }

    async fn delete_older_keys(mut self, limits: TargetLimits, report: &mut Report) -> Result<()> {
        while let Some(page) = self.next_older_keys(&report.spared_keys).await? {
            let longest = page.iter().map(|older| older.key.len()).max().unwrap_or(0);
            let request_keys = (limits.request_bytes() / (longest + OPERATION_BYTES)).clamp(1, limits.request_keys);

            for some in page.chunks(request_keys) {
                report.may_have_changed = true;
                if self.delete(some).await? {
                    report.counts.deleted += some.len() as u64;
                    continue;
                }

                // One key that has expired or was written meanwhile fails its whole request.
                for one in some.chunks(1) {
                    report.counts.deleted += u64::from(self.delete(one).await?);
                }
            }
            report.show_progress();
        }
        Ok(())
    }

    /// The older keys of the next page, which are of one group. `None` after the last page.
    async fn next_older_keys(&mut self, spared: &SparedKeys) -> Result<Option<Vec<OlderKey>>> {
        let Some(Cursor { group, index_before, start }) = self.cursors.pop() else { return Ok(None) };
        let (_, items, has_more) = self.list(group, start, WHOLE_PAGE).await?;
        let items = all_items(&items)?;

        if let Some(last) = items.last().filter(|_| has_more) {
            self.cursors.push(Cursor { group, index_before, start: key_behind(last.key) });
        }
        let older = items.iter().filter(|item| index_of_version(item.version) <= index_before);
        let lacking = older.filter(|item| !spared.contains(item.key));
        Ok(Some(lacking.map(|item| OlderKey { key: item.key.to_vec(), version: item.version }).collect()))
    }

    /// Returns the index of the group, its encoded keys from `start` on, and whether it has more.
    async fn list(&self, group: u32, start: Vec<u8>, limit: u32) -> Result<(u64, Vec<u8>, bool)> {
        let range = Operation::Range { group, start, end: self.end.clone(), limit, keys_only: true };
        let answer = self.client.request(vec![range], Consistency::Linearizable).await;
        let mut answer = explained(&self.client, answer).await?;
        match answer.value.pop() {
            Some(OperationResult::Items { items, more }) => Ok((answer.position.index, items, more)),
            other => bail!("unexpected result from the node: {other:?}"),
        }
    }

    /// Deletes all these keys, or none if one has another version. Returns whether they were deleted.
    async fn delete(&self, keys: &[OlderKey]) -> Result<bool> {
        let deletion = |older: &OlderKey| Operation::CompareVersion {
            key: older.key.clone(),
            version: older.version,
            value: None,
        };
        let answer = self.client.request(keys.iter().map(deletion).collect(), Consistency::Linearizable).await;
        let results = explained(&self.client, answer).await?.value;
        Ok(!results.iter().any(|result| matches!(result, OperationResult::ComparedVersion { swapped: false, .. })))
    }
}
