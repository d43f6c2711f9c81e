//! Watches: a watcher gets every change of its keys, once and in order, and other keys never cost it any.
//!
//! Invariants checked:
//! - From its start on, a watch reports exactly the changes that the log makes, but for gaps that it names.
//! - A replica that serves a watch never ends it for lost changes, unless it lags behind changes of its own keys. So a gap
//!   can open only while a watcher has no replica.
//! - After the faults, every watch gets to the end of the log.
//!
//! Keys of commands are left out, because the model does not know when an expired one is removed.

use std::collections::BTreeMap;

use ringraft_client::watch::{Change, WatchMessage};
use ringraft_engine::state_machine::RESERVED;
use ringraft_net::wire::items::{ITEM_HEADER_BYTES, version_at};
use ringraft_net::wire::{Operation, OperationResult, WatchEnd};
use ringraft_raft::Index;

use super::log_replay::Replayed;
use super::{Checked, Violation};

/// A watch that lags by no more than this is never too slow.
const LAG_BYTES_FREE: usize = 1 << 10;

/// A replica has ended a watch that it served, and said that changes are gone.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EndedWatch {
    pub(crate) group: u32,
    pub(crate) end: WatchEnd,
    /// The first entry that was not delivered whole, and the last one that was committed.
    pub(crate) next: Index,
    pub(crate) committed: Index,
}

/// All that one watch has reported.
#[derive(Debug, Default)]
pub(crate) struct WatchRecord {
    pub(crate) prefix: Vec<u8>,
    pub(crate) messages: Vec<WatchMessage>,
    pub(crate) ends: Vec<EndedWatch>,
}

/// What the log of one group has changed.
#[derive(Debug, Default)]
pub(crate) struct LoggedChanges {
    pub(super) changes: Vec<Change>,
    command_keys: Vec<Vec<u8>>,
    last_index: Index,
    flushed_at: Option<Index>,
}

impl LoggedChanges {
    /// Whether such a change would be among them.
    pub(super) fn covers(&self, change: &Change) -> bool {
        change.index <= self.last_index && !self.command_keys.contains(&change.key)
    }

    pub(crate) fn of(group: u32, log: &Replayed) -> Self {
        let mut changes = Vec::new();
        for (&(index, position), (operations, results)) in log.effects() {
            for pair in operations.iter().zip(results) {
                let (key, value) = match pair {
                    (Operation::Put { key, value }, OperationResult::Put { .. })
                    | (Operation::CompareAndSet { key, value, .. }, OperationResult::Compared { swapped: true, .. }) => {
                        (key.clone(), Some(value.clone()))
                    }
                    (Operation::Delete { key }, OperationResult::Deleted { existed: true }) => (key.clone(), None),
                    _ => continue,
                };
                changes.push(Change { group, index, key, value, version: version_at(index, position) });
            }
        }
        // No watch reports these, so each that covers one must name a gap.
        if let Some((at, keys)) = &log.flush {
            let version = version_at(at.index, at.position);
            changes.extend(keys.iter().map(|key| Change {
                group,
                index: at.index,
                key: key.clone(),
                value: None,
                version,
            }));
            changes.sort_by_key(|change| change.version);
        }
        let flushed_at = log.flush.as_ref().map(|(at, _)| at.index);
        changes.retain(|change| !change.key.starts_with(RESERVED));
        let command_keys = log.command_model.writes.keys().cloned().collect();
        Self { changes, command_keys, flushed_at, last_index: log.hashes.len() as Index - 1 }
    }
}

impl WatchRecord {
    /// Checks what was reported. Returns what the watch still lacks, if anything.
    pub(crate) fn check(&self, logs: &BTreeMap<u32, LoggedChanges>) -> Result<Option<String>, Violation> {
        let mut lacks = None;
        for (group, log) in logs {
            let own: Vec<&Change> = log.changes.iter().filter(|change| change.key.starts_with(&self.prefix)).collect();
            self.check_ends(*group, log, &own)?;
            lacks = lacks.or(self.check_messages(*group, log, &own)?);
        }
        Ok(lacks.map(|lacks| format!("the watch of \"{}\" lacks {lacks}", self.prefix.escape_ascii())))
    }

    fn check_ends(&self, group: u32, log: &LoggedChanges, own: &[&Change]) -> Checked {
        let is_by_flush = |ended: &EndedWatch| {
            ended.end == WatchEnd::Compacted
                && log.flushed_at.is_some_and(|at| (ended.next..=ended.committed).contains(&at))
        };
        let has_commands = log.command_keys.iter().any(|key| key.starts_with(&self.prefix));
        for ended in self.ends.iter().filter(|ended| ended.group == group && !is_by_flush(ended)) {
            let unsent = own.iter().filter(|change| (ended.next..=ended.committed).contains(&change.index));
            let bytes: usize = unsent
                .map(|change| ITEM_HEADER_BYTES + change.key.len() + change.value.as_ref().map_or(0, Vec::len))
                .sum();
            if ended.end != WatchEnd::TooSlow || (bytes <= LAG_BYTES_FREE && !has_commands) {
                let seen = format!("the watch of \"{}\" lacked {bytes} bytes: {ended:?}", self.prefix.escape_ascii());
                return Err(Violation::new("other keys cost a watch no change", seen));
            }
        }
        Ok(())
    }

    fn check_messages(
        &self,
        own_group: u32,
        log: &LoggedChanges,
        mut rest: &[&Change],
    ) -> Result<Option<String>, Violation> {
        let mut has_started = false;
        for message in &self.messages {
            match message {
                WatchMessage::Started { group, index } | WatchMessage::Compacted { group, first_index: index }
                    if *group == own_group =>
                {
                    rest = &rest[rest.partition_point(|change| change.index < *index)..];
                    has_started = true;
                }
                WatchMessage::Change(change) if change.group == own_group && change.index <= log.last_index => {
                    if log.command_keys.contains(&change.key) && change.key.starts_with(&self.prefix) {
                        continue;
                    }
                    if !has_started || rest.first() != Some(&change) {
                        let seen = format!(
                            "the watch of \"{}\" got {change:?}, not {:?}",
                            self.prefix.escape_ascii(),
                            rest.first()
                        );
                        return Err(Violation::new("a watch reports the changes of the log", seen));
                    }
                    rest = &rest[1..];
                }
                _ => {}
            }
        }
        let lacks = rest.first().map(|change| format!("entry {} of group {own_group}", change.index));
        Ok(if has_started { lacks } else { Some(format!("the start of group {own_group}")) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(index: Index) -> Change {
        Change { group: 0, index, key: b"k".to_vec(), value: Some(vec![0; 600]), version: index << 16 }
    }

    /// The verdict on a watch of a log with changes in the entries 2, 4 and 6: whether it lacks some, or the broken rule.
    fn judged(messages: &[WatchMessage], ends: &[(WatchEnd, Index)]) -> Result<bool, String> {
        let ends = ends.iter().map(|&(end, next)| EndedWatch { group: 0, end, next, committed: 7 }).collect();
        let log = LoggedChanges {
            flushed_at: None,
            changes: [2, 4, 6].map(change).into(),
            command_keys: Vec::new(),
            last_index: 7,
        };
        let record = WatchRecord { prefix: b"k".to_vec(), messages: messages.to_vec(), ends };
        record.check(&BTreeMap::from([(0, log)])).map(|lacks| lacks.is_some()).map_err(|violation| violation.property)
    }

    #[test]
    fn gaps_repeats_and_losses_to_other_keys_are_seen() {
        let (started, sent) =
            (WatchMessage::Started { group: 0, index: 1 }, |index| WatchMessage::Change(change(index)));
        let gap = WatchMessage::Compacted { group: 0, first_index: 5 };
        assert_eq!(judged(&[started.clone(), sent(2), gap, sent(6)], &[(WatchEnd::TooSlow, 3)]), Ok(false));
        assert_eq!(judged(&[started.clone(), sent(2)], &[]), Ok(true));
        for wrong in [6, 2] {
            assert!(
                judged(&[started.clone(), sent(2), sent(wrong)], &[]).is_err_and(|rule| rule.contains("of the log"))
            );
        }
        for end in [(WatchEnd::TooSlow, 5), (WatchEnd::Compacted, 3)] {
            assert!(judged(&[], &[end]).is_err_and(|rule| rule.contains("other keys")));
        }
    }
}
