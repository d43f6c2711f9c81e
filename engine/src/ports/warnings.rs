//! What is wrong now, in sentences for the log and the status. A part that retries after an error reports it here.
//!
//! A *topic* is a code in snake case. Programs read it, so it stays as it is, while a text may change.
//!
//! Invariants: a topic has one warning, the latest. It is logged when it begins, once a minute while it is repeated, and
//! when it ends.

use std::collections::BTreeMap;

use ringraft_net::status_report::WarningTopic;
use ringraft_raft::NodeId;

/// A warning is logged again after this time.
const AGAIN_US: u64 = 60_000_000;
/// How long the warning about a lasting condition (a *state*) stays without being reported again. Callers report it
/// once a second.
const STATE_US: u64 = 2_500_000;
/// The warning of an error stays this long, unless the next attempt succeeds.
const ERROR_US: u64 = 60_000_000;

/// The topic of snapshots that cannot be taken.
pub(crate) const SNAPSHOTS: &str = "taking_snapshots";
/// The topic of a leader's snapshot that is ignored because the data does not fit.
pub(crate) const OUTGROWN: &str = "too_much_data";

/// A line for the node's log.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct WarningLine {
    /// The code of what it is about.
    pub topic: &'static str,
    /// The cause and the remedy; `None` if the trouble has ended.
    pub text: Option<String>,
}

#[derive(Debug)]
struct OpenWarning {
    text: String,
    until_us: u64,
    logged_us: Option<u64>,
    /// The problem does not end by itself.
    needs_operator: bool,
    /// The other node that it concerns.
    node: Option<NodeId>,
}

/// The warnings of a shard.
#[derive(Debug, Default)]
pub(crate) struct Warnings {
    open: BTreeMap<&'static str, OpenWarning>,
    now_us: u64,
}

impl Warnings {
    /// Reports a state. The caller repeats that once a second while it lasts.
    pub(crate) fn state(&mut self, topic: &'static str, text: String) {
        self.raise(topic, text, STATE_US);
    }

    /// Reports a state and logs it at once, even if its topic was logged a moment ago.
    pub(crate) fn news(&mut self, topic: &'static str, text: String) {
        self.open.remove(topic);
        self.state(topic, text);
    }

    /// Reports an error after which the caller tries again.
    pub(crate) fn error(&mut self, topic: &'static str, text: String) {
        self.raise(topic, text, ERROR_US);
    }

    /// Reports something that an operator should see for `lasts_us`.
    pub(crate) fn raise(&mut self, topic: &'static str, text: String, lasts_us: u64) {
        let logged_us = self.open.get(topic).and_then(|open| open.logged_us).filter(|us| self.now_us < us + AGAIN_US);
        let until_us = self.now_us + lasts_us;
        self.open.insert(topic, OpenWarning { text, until_us, logged_us, needs_operator: false, node: None });
    }

    /// Notes that the open warning on `topic` concerns another node.
    pub(crate) fn concerns(&mut self, topic: &str, node: NodeId) {
        if let Some(open) = self.open.get_mut(topic) {
            open.node = Some(node);
        }
    }

    /// Marks the open warning on `topic` as one that keeps a replica from recovering until an operator acts.
    pub(crate) fn call_operator(&mut self, topic: &str) {
        self.open.get_mut(topic).into_iter().for_each(|open| open.needs_operator = true);
    }

    pub(crate) fn needs_operator(&self) -> bool {
        self.open.values().any(|open| open.needs_operator && self.now_us < open.until_us)
    }

    /// Ends a warning at the next tick.
    pub(crate) fn end(&mut self, topic: &str) {
        self.open.get_mut(topic).into_iter().for_each(|open| open.until_us = 0);
    }

    /// The present warnings.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> {
        self.open.values().filter(|open| self.now_us < open.until_us).map(|open| &open.text[..])
    }

    /// The topics of the present warnings, in the order of their texts.
    pub(crate) fn topics(&self) -> impl Iterator<Item = WarningTopic> {
        let present = self.open.iter().filter(|(_, open)| self.now_us < open.until_us);
        present.map(|(code, open)| WarningTopic { code: String::from(*code), node: open.node.map(|node| node.0) })
    }

    /// Sets the time, once per tick.
    pub(crate) fn tick(&mut self, now_us: u64) {
        self.now_us = now_us;
    }

    /// The lines that are due for the log.
    pub(crate) fn take_lines(&mut self) -> Vec<WarningLine> {
        let (mut lines, now_us) = (Vec::new(), self.now_us);
        self.open.retain(|topic, open| {
            if open.logged_us.is_none() {
                open.logged_us = Some(now_us);
                lines.push(WarningLine { topic, text: Some(open.text.clone()) });
            }
            lines.extend((open.until_us <= now_us).then_some(WarningLine { topic, text: None }));
            now_us < open.until_us
        });
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_is_logged_when_it_begins_once_a_minute_and_when_it_ends() {
        let (mut warnings, mut logged) = (Warnings::default(), Vec::new());
        for second in 0..100 {
            warnings.tick(second * 1_000_000);
            if second < 90 {
                warnings.state("memory", format!("at {second}"));
            }
            assert_eq!(warnings.texts().count(), usize::from(second < 92));
            logged.extend(warnings.take_lines().into_iter().map(|line| line.text));
        }
        assert_eq!(logged, [Some(String::from("at 0")), Some(String::from("at 60")), None]);
    }
}
