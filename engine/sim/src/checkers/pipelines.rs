//! The reads of a Redis pipeline take effect in their order, also in different groups.
//!
//! A value can be seen from the start of the call that wrote it, until any client has an answer from the entry that replaced it.
//! Each read needs a moment in that period that is not before the pipeline was sent, nor before that of an earlier read.

use std::collections::BTreeMap;

use ringraft_net::wire::Operation;

use super::log_replay::Replayed;
use super::staleness::fresh_answers;
use super::watches::LoggedChanges;
use super::{Checked, Violation};
use crate::history::History;

/// A `GET` for each key, and all that the node has sent back.
#[derive(Debug, Default)]
pub(crate) struct Pipeline {
    pub(crate) keys: Vec<Vec<u8>>,
    pub(crate) sent_us: u64,
    pub(crate) received: Vec<u8>,
}

/// A value of a key, and when it can be seen.
#[derive(Debug)]
struct Period {
    value: Option<Vec<u8>>,
    from_us: u64,
    until_us: u64,
}

const NEVER_WRITTEN: Period = Period { value: None, from_us: 0, until_us: u64::MAX };

impl Pipeline {
    /// The whole replies so far: a value, none, or an error. No value of the load has a line break.
    pub(crate) fn replies(&self) -> impl Iterator<Item = Result<Option<&[u8]>, &[u8]>> {
        let mut lines =
            self.received.split_inclusive(|byte| *byte == b'\n').map_while(|line| line.strip_suffix(b"\r\n"));
        std::iter::from_fn(move || match lines.next()? {
            b"$-1" => Some(Ok(None)),
            [b'$', ..] => lines.next().map(|value| Ok(Some(value))),
            error @ [b'-', ..] => Some(Err(error)),
            other => Some(Ok(Some(other))), // nobody has written that
        })
    }

    fn check(&self, periods: &BTreeMap<Vec<u8>, Vec<Period>>) -> Checked {
        let (mut at_us, unwritten) = (self.sent_us, vec![NEVER_WRITTEN]);
        for (place, (key, reply)) in self.keys.iter().zip(self.replies()).enumerate() {
            let Ok(value) = reply else { continue };
            let fits = |period: &&Period| period.until_us >= at_us && period.value.as_deref() == value;
            let Some(period) = periods.get(key).unwrap_or(&unwritten).iter().find(fits) else {
                let (sent_us, key, value) = (self.sent_us, key.escape_ascii(), value.map(String::from_utf8_lossy));
                let seen =
                    format!("read {place} of {sent_us} us saw {key} as {value:?}, which it was not from {at_us} us on");
                return Err(Violation::new("a pipeline reads in order", seen));
            };
            at_us = at_us.max(period.from_us);
        }
        Ok(())
    }
}

pub(crate) fn check(pipelines: &[Pipeline], history: &History, logs: &BTreeMap<u32, Replayed>) -> Checked {
    if pipelines.is_empty() {
        return Ok(());
    }
    let mut invoked = BTreeMap::new();
    for call in &history.calls {
        for operation in &call.operations {
            if let Operation::Put { value, .. } | Operation::CompareAndSet { value, .. } = operation {
                invoked.entry(value).or_insert(call.invoked);
            }
        }
    }
    let (answers, mut periods) = (fresh_answers(history), BTreeMap::new());
    for change in logs.iter().flat_map(|(group, log)| LoggedChanges::of(*group, log).changes) {
        let answers = answers.get(&change.group).map_or(&[][..], Vec::as_slice);
        let known = answers.get(answers.partition_point(|(_, index)| *index < change.index));
        let periods = periods.entry(change.key).or_insert_with(|| vec![NEVER_WRITTEN]);
        let last = periods.last_mut().expect("each key has one");
        last.until_us = known.map_or(u64::MAX, |(returned_us, _)| *returned_us);
        let from_us =
            last.from_us.max(change.value.as_ref().and_then(|value| invoked.get(value).copied()).unwrap_or(0));
        periods.push(Period { value: change.value, from_us, until_us: u64::MAX });
    }
    pipelines.iter().try_for_each(|pipeline| pipeline.check(&periods))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_a_newer_value_no_read_misses_a_write_that_ended_before_that_began() {
        let written = |from_us, until_us| {
            vec![Period { until_us, ..NEVER_WRITTEN }, Period { value: Some(b"v".into()), from_us, ..NEVER_WRITTEN }]
        };
        let periods = BTreeMap::from([(b"a".to_vec(), written(10, 20)), (b"b".to_vec(), written(30, 40))]);
        let holds = |keys: [&str; 2], sent_us, received: &str| {
            Pipeline { keys: keys.map(Vec::from).into(), sent_us, received: received.into() }.check(&periods).is_ok()
        };
        assert!(holds(["a", "b"], 5, "$-1\r\n$1\r\nv\r\n") && holds(["b", "a"], 5, "-MOVED\r\n$-1\r\n"));
        assert!(!holds(["b", "a"], 5, "$1\r\nv\r\n$-1\r\n"));
        assert!(!holds(["a", "b"], 25, "$-1\r\n"), "a stale read");
    }
}
