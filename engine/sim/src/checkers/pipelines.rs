//! A read of a Redis pipeline takes effect after all commands before it, also those of other groups.
//!
//! A write takes effect after the start of its call, and of every call that was answered from an earlier entry. Its value can be
//! seen until any client has an answer from the entry that replaced it. Each read needs a moment in that period that is not
//! before the pipeline was sent, nor before that of an earlier command.
//!
//! Load makes no hole in a pipeline: it refuses no command that has not waited for an election timeout.

use std::collections::BTreeMap;

use ringraft_net::wire::{Consistency, Operation};

use super::log_replay::Replayed;
use super::staleness::{answer, fresh_answers};
use super::watches::LoggedChanges;
use super::{Checked, Violation};
use crate::history::History;

/// The prefix of the keys that pipelines delete, each once.
pub(crate) const DELETED: &str = "deleted-";
/// The start of the reply to a command that load has refused.
const OVERLOADED: &[u8] = b"-TRYAGAIN not done: the node has too much to do";

/// A `GET` or `DEL` for each key, and all that the node has sent back.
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
            other => Some(Ok(Some(other))), // the count of a `DEL`
        })
    }

    /// Checks the replies that have arrived by `now_us`.
    pub(crate) fn check_waits(&self, now_us: u64, election_us: u64) -> Checked {
        let waited_us = now_us - self.sent_us;
        match self.replies().position(|reply| reply.is_err_and(|error| error.starts_with(OVERLOADED))) {
            Some(index) if waited_us < election_us => {
                let seen = format!("command {index} of {} us was refused after {waited_us} us", self.sent_us);
                Err(Violation::new("load makes commands wait", seen))
            }
            _ => Ok(()),
        }
    }

    fn check(&self, periods: &BTreeMap<Vec<u8>, Vec<Period>>) -> Checked {
        let (mut at_us, unwritten) = (self.sent_us, vec![NEVER_WRITTEN]);
        for (position, (key, reply)) in self.keys.iter().zip(self.replies()).enumerate() {
            let Ok(value) = reply else { continue };
            let fits = |period: &&Period| period.until_us >= at_us && period.value.as_deref() == value;
            let Some(period) = periods.get(key).unwrap_or(&unwritten).iter().find(fits) else {
                let (sent_us, key, value) = (self.sent_us, key.escape_ascii(), value.map(String::from_utf8_lossy));
                let seen = format!(
                    "read {position} of {sent_us} us saw {key} as {value:?}, which it was not from {at_us} us on"
                );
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
    let fresh = history.calls.iter().filter(|call| call.consistency != Consistency::Stale);
    let mut starts: Vec<_> =
        fresh.filter_map(|call| answer(call).map(|(group, index, _)| (group, index, call.invoked))).collect();
    starts.sort_unstable();
    for position in 1..starts.len() {
        if starts[position - 1].0 == starts[position].0 {
            starts[position].2 = starts[position].2.max(starts[position - 1].2);
        }
    }
    let missed_at_us = |group: u32, index: u64| {
        let earlier = &starts[..starts.partition_point(|start| *start < (group, index, 0))];
        earlier.last().filter(|start| start.0 == group).map_or(0, |start| start.2)
    };
    for (group, log) in logs {
        for ((index, _), (operations, _)) in log.effects() {
            if let [Operation::Delete { key }] = &operations[..]
                && key.starts_with(DELETED.as_bytes())
            {
                let done =
                    Period { value: Some(b":0".into()), from_us: missed_at_us(*group, *index), until_us: u64::MAX };
                periods.insert(key.clone(), vec![done]);
            }
        }
    }
    for change in logs.iter().flat_map(|(group, log)| LoggedChanges::of(*group, log).changes) {
        let answers = answers.get(&change.group).map_or(&[][..], Vec::as_slice);
        let known = answers.get(answers.partition_point(|(_, index)| *index < change.index));
        let periods = periods.entry(change.key).or_insert_with(|| vec![NEVER_WRITTEN]);
        let last = periods.last_mut().expect("each key has one");
        last.until_us = known.map_or(u64::MAX, |(returned_us, _)| *returned_us);
        let from_us =
            last.from_us.max(change.value.as_ref().and_then(|value| invoked.get(value).copied()).unwrap_or(0));
        let from_us = from_us.max(missed_at_us(change.group, change.index));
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
