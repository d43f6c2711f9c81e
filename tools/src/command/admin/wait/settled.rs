//! `ringraft wait --settled`: waits until a cluster is healthy, and no group moves or is going to.
//!
//! No fixed timeout fits. A node that joins an empty cluster has its groups in seconds, and one that joins a full cluster
//! can need hours. So the command waits while the cluster makes progress, and gives up when that stops.
//!
//! Invariant: the wait ends, whatever the cluster does.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use ringraft_tools::resharding;
use serde_json::json;

use super::PAUSE;
use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::CommandOutcome;

/// The longest wait, also for a cluster that seems to make progress for ever.
pub(super) const WAIT_MS_MAX: u64 = 24 * 3_600_000;

/// The longest wait without progress. It leaves time for nodes that are just starting.
const STALL_MAX: Duration = Duration::from_secs(120);

/// The same while moves are held back. A node that has given a group away needs a few seconds to report the room.
const HELD_MAX: Duration = Duration::from_secs(15);

/// How long nothing must speak against it. A setting that was just reloaded, such as a zone, takes a second to reach the
/// controller, and another one until it is in a plan.
const QUIET: Duration = Duration::from_millis(2_500);

/// The shortest time between two lines of progress, and the longest on a terminal.
const LINE_GAP_MIN: Duration = Duration::from_secs(1);
const LINE_GAP_MAX: Duration = Duration::from_secs(10);

pub(super) fn wait(target: &ClusterArgs) -> Result<CommandOutcome> {
    // No wait mends an address that is mistyped.
    target.given_endpoints()?;

    let began = Instant::now();
    let mut watch = SettlingWatch::new(target.has_timeout().then(|| target.timeout()));
    let mut lines = ProgressLines { is_terminal: io::stderr().is_terminal(), ..ProgressLines::default() };

    // The first poll only finds the commits that the next one must see applied.
    let mut commits = BTreeMap::new();
    Poll::take(target, &mut commits);

    let (poll, end) = loop {
        thread::sleep(PAUSE);
        let poll = Poll::take(target, &mut commits);
        if let Some(end) = watch.judge(&poll, began.elapsed()) {
            break (poll, end);
        }
        lines.show(&poll, began.elapsed());
    };

    let is_said = poll.has_lost_majority && poll.reasons == lines.shown;
    print_end(poll, end, is_said, target.json);
    Ok(CommandOutcome::of(end == End::Settled))
}

/// `is_said` means that the line before has the reasons, and needs no repeat.
fn print_end(mut poll: Poll, end: End, is_said: bool, as_json: bool) {
    let is_settled = end == End::Settled;
    if !is_settled && poll.reasons.is_empty() {
        poll.reasons.push(String::from("no group moves now, but it takes a few seconds to be sure that none will"));
    }

    let reasons = if is_said { String::from("the nodes are still down") } else { poll.reasons.join("; ") };
    match end {
        _ if as_json => {
            let Poll { is_healthy, reasons, warnings, .. } = &poll;
            println!(
                "{}",
                json!({ "settled": is_settled, "healthy": is_healthy, "problems": reasons, "warnings": warnings })
            );
        }
        End::Settled => println!("settled: every node works and has everything, and no group moves"),
        End::HeldBack => eprintln!("ringraft: not settled, and waiting does not help: {reasons}"),
        End::Stalled => eprintln!(
            "ringraft: not settled, and there was no progress for {} s (--timeout-ms waits longer): {reasons}",
            STALL_MAX.as_secs()
        ),
        End::TimedOut => eprintln!("ringraft: not settled: {reasons}"),
    }

    for warning in poll.warnings {
        eprintln!("ringraft: warning: {warning}");
    }
}

/// What one look at all shards has found.
#[derive(Clone, Debug, Default)]
struct Poll {
    /// Why the cluster is not settled.
    reasons: Vec<String>,
    warnings: Vec<String>,
    is_healthy: bool,
    /// The cluster waits for something that only an operator can give.
    is_held_back: bool,
    /// The only reason is that groups have lost their majority.
    has_lost_majority: bool,
    progress: Progress,
}

/// Figures that grow while a cluster comes closer to being settled.
#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    epoch: u64,
    answering_shards: usize,
    copies: u64,
}

impl Poll {
    /// `commits` are those of the poll before, and are replaced.
    fn take(target: &ClusterArgs, commits: &mut BTreeMap<u32, u64>) -> Self {
        let mut topology = match target.topology() {
            Ok(topology) => topology,
            Err(error) => return Self { reasons: vec![format!("{error:#}")], ..Self::default() },
        };
        let report = resharding::report(&mut topology);
        let before = std::mem::replace(commits, report.commits());

        Self {
            reasons: report.unsettled(&topology, &before),
            warnings: report.warnings(),
            is_healthy: report.problems(&topology, &before, None).is_empty(),
            is_held_back: report.is_held_back(),
            has_lost_majority: report.lost_majority(&topology).is_some(),
            progress: Progress {
                epoch: report.epoch(),
                answering_shards: report.shards.len(),
                copies: report.copy_progress(),
            },
        }
    }
}

/// Why the wait ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    Settled,
    HeldBack,
    Stalled,
    TimedOut,
}

/// Decides from one poll after the other when the wait ends. All times count from its beginning.
#[derive(Debug, Default)]
struct SettlingWatch {
    /// The value of `--timeout-ms`.
    timeout: Option<Duration>,
    /// The highest epoch and the most shards so far, and the copies of the latest poll that had all those shards.
    progress: Progress,
    progress_at: Duration,
    /// Since when no poll has found a reason or a new epoch.
    quiet_since: Option<Duration>,
    held_since: Option<Duration>,
}

impl SettlingWatch {
    fn new(timeout: Option<Duration>) -> Self {
        Self { timeout, ..Self::default() }
    }

    /// Takes in a poll. Returns `None` if the wait goes on.
    fn judge(&mut self, poll: &Poll, now: Duration) -> Option<End> {
        // A new epoch shows a move that has begun and ended between two polls.
        if poll.progress.epoch > self.progress.epoch {
            self.quiet_since = None;
        }
        self.quiet_since = poll.reasons.is_empty().then(|| self.quiet_since.unwrap_or(now));
        self.held_since = poll.is_held_back.then(|| self.held_since.unwrap_or(now));
        self.note_progress(poll.progress, now);

        if self.quiet_since.is_some_and(|since| now >= since + QUIET) {
            return Some(End::Settled);
        }

        // Other groups may still move while some are held back, and may even make room for them.
        if self.held_since.is_some_and(|since| now >= since.max(self.progress_at) + HELD_MAX) {
            return Some(End::HeldBack);
        }

        if now >= self.timeout.unwrap_or(Duration::from_millis(WAIT_MS_MAX)) {
            return Some(End::TimedOut);
        }
        let is_stalled = self.quiet_since.is_none() && now >= self.progress_at + STALL_MAX;
        (is_stalled && self.timeout.is_none()).then_some(End::Stalled)
    }

    fn note_progress(&mut self, seen: Progress, now: Duration) {
        let known = &mut self.progress;
        if seen.epoch > known.epoch || seen.answering_shards > known.answering_shards || seen.copies > known.copies {
            self.progress_at = now;
        }

        // The copies are a sum over the shards that answer. It must not grow merely because a shard answers again.
        if seen.answering_shards >= known.answering_shards || seen.copies > known.copies {
            known.copies = seen.copies;
        }
        known.epoch = known.epoch.max(seen.epoch);
        known.answering_shards = known.answering_shards.max(seen.answering_shards);
    }
}

/// Tells on standard error what the command is waiting for.
#[derive(Debug, Default)]
struct ProgressLines {
    is_terminal: bool,
    shown: Vec<String>,
    shown_at: Duration,
}

impl ProgressLines {
    fn show(&mut self, Poll { reasons, has_lost_majority, .. }: &Poll, now: Duration) {
        // One large group can move for minutes. A person wants a sign of life meanwhile, and a log does not.
        let is_news = *reasons != self.shown && now >= self.shown_at + LINE_GAP_MIN;
        let is_overdue = self.is_terminal && !has_lost_majority && now >= self.shown_at + LINE_GAP_MAX;

        if !reasons.is_empty() && (is_news || is_overdue) {
            eprintln!("ringraft: waiting ({} s): {}", now.as_secs(), reasons.join("; "));
            self.shown.clone_from(reasons);
            self.shown_at = now;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Polls once a second until the wait ends. Returns why, and at which second.
    fn end_of(timeout_s: Option<u64>, poll_at: impl Fn(u64) -> Poll) -> (End, u64) {
        let mut watch = SettlingWatch::new(timeout_s.map(Duration::from_secs));
        let judge = |second| Some((watch.judge(&poll_at(second), Duration::from_secs(second))?, second));
        (0..=WAIT_MS_MAX / 1_000).find_map(judge).expect("the wait ends")
    }

    fn quiet(epoch: u64) -> Poll {
        Poll { progress: Progress { epoch, answering_shards: 3, copies: 0 }, ..Poll::default() }
    }

    fn moving(copies: u64) -> Poll {
        let progress = Progress { epoch: 1, answering_shards: 3, copies };
        Poll { reasons: vec![String::from("1 group is moving")], progress, ..quiet(1) }
    }

    #[test]
    fn it_waits_while_data_is_copied_and_gives_up_when_that_stops() {
        let long_move = |second| if second < 5_000 { moving(second) } else { quiet(1) };
        assert_eq!(end_of(None, long_move), (End::Settled, 5_003));
        assert_eq!(end_of(None, |second| moving(second.min(500))), (End::Stalled, 620));
        assert_eq!(end_of(None, moving), (End::TimedOut, 24 * 3_600));
    }

    #[test]
    fn a_timeout_replaces_the_need_for_progress() {
        assert_eq!(end_of(Some(30), moving), (End::TimedOut, 30));
        assert_eq!(end_of(Some(900), |_| moving(0)), (End::TimedOut, 900));
    }

    #[test]
    fn a_node_that_comes_and_goes_is_no_progress() {
        let flapping = |second: u64| {
            let mut poll = moving(700);
            if second % 2 == 1 {
                poll.progress = Progress { epoch: 1, answering_shards: 2, copies: 400 };
            }
            poll
        };
        assert_eq!(end_of(None, flapping), (End::Stalled, 120));
    }

    #[test]
    fn moves_that_are_held_back_end_the_wait_once_the_others_are_done() {
        let held = |second: u64| Poll { is_held_back: true, ..moving(second.min(40)) };
        assert_eq!([end_of(None, held), end_of(Some(900), held)], [(End::HeldBack, 55); 2]);

        let briefly = |second| Poll { is_held_back: (50..60).contains(&second), ..moving(0) };
        assert_eq!(end_of(None, briefly), (End::Stalled, 120));
    }

    #[test]
    fn a_new_epoch_begins_the_quiet_time_anew() {
        let planning = |second: u64| quiet(second.min(20) / 2);
        assert_eq!(end_of(None, planning), (End::Settled, 23));
    }
}
