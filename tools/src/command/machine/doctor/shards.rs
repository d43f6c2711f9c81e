//! Finds the most shards with which a disk holds 10,000 puts/s below 10 ms.
//!
//! # The problem
//!
//! Each shard flushes its own log, so more shards make more flushes of the same puts. At some number they queue for the
//! disk. Trials (`trial.rs`) show where, but they must be short, and any pause of the machine spoils a short one.
//!
//! Such noise only ever slows a trial down, while a queue for the disk is there all the time. So a trial is judged by its
//! best tenth of a second, and a number that fails is tried again. In return the disk gets only a part of the 10 ms.
//!
//! # An example
//!
//! A volume does 3,000 writes a second. The search halves the list of candidates four times:
//!
//! | shards | p99 of each trial | allowed | verdict |
//! |---|---|---|---|
//! | 14 | 25, 24 and 25 ms | 4.5 ms | too many |
//! | 4 | 5.1, 4.9 and 5.0 ms | 4.5 ms | too many |
//! | 2 | 9.0 and 2.5 ms | 7.5 ms | holds: the machine was busy during the first trial |
//! | 3 | 2.8 ms | 6.0 ms | holds, and is the answer |
//!
//! # Invariants
//!
//! - The number that is named has passed a trial. It is 0 if not even one shard has.
//! - A search takes at most twelve trials.
//! - The cores of this machine do not limit the number.

use std::path::Path;
use std::time::Duration;
use std::{fmt, io};

use ringraft_engine::config::NodeConfig;
use ringraft_wal::glommio::FlushMethod;

use super::trial::Logs;
use super::{Finding, Level};
use crate::command::machine::cores::{PUTS_PER_SECOND, SHARDS_MAX};

const CHECK: &str = "shards on this disk";
/// The key of the number, in the finding's values and in the report.
pub(super) const DISK_SHARDS: &str = "disk_shards";
const GOAL: &str = "10,000 puts/s below 10 ms (p99)";

/// The numbers that can be named: those that `cluster prepare` chooses for usual machines. A short trial could not tell
/// closer ones apart.
const CANDIDATES: [u16; 15] = [1, 2, 3, 4, 5, 7, 10, 14, 21, 28, 42, 56, 84, 112, SHARDS_MAX];
/// A number is too high only if this many trials fail.
const TRIES: usize = 3;
/// A trial is judged in parts of this many puts, which arrive within 100 ms. A throttled disk serves its quota at once
/// and then waits for the next period, so a shorter part could miss the wait.
const PART_PUTS: usize = PUTS_PER_SECOND as usize / 10;
/// A trial takes this fraction of the time that `--seconds` allows, and so has at least two parts.
const TRIALS_PER_TIMEOUT: u32 = 5;

/// What a search has found.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Limit {
    /// The most shards that the disk holds; `None` if not even one.
    held: Option<Tried>,
    /// The next candidate; `None` if the disk holds all of them.
    too_many: Option<Tried>,
}

/// A number of shards, and its best trial.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Tried {
    shards: u16,
    p99_us: u64,
}

impl Tried {
    /// The disk's part of the 10 ms. The rest is for the cores, for the way to a follower and back, and for pauses.
    ///
    /// A real node is slower than a trial, and the more so the more shards it has: on a disk with a flush of 1 ms, by
    /// 0.2 ms with one shard, by 2 ms with three and by 5 ms with seven.
    fn allowed_us(self) -> u64 {
        match self.shards {
            1 => 8_500,
            2 => 7_500,
            3 => 6_000,
            _ => 4_500,
        }
    }

    fn holds(self) -> bool {
        self.p99_us <= self.allowed_us()
    }
}

impl fmt::Display for Tried {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [took_ms, allowed_ms] = [self.p99_us, self.allowed_us()].map(|us| us as f64 / 1e3);
        write!(formatter, "{took_ms:.1} ms with {} ({allowed_ms:.1} allowed)", self.shards)
    }
}

/// Measures the disk of `dir`, on which the node would have the logs of `shards` shards.
pub(super) fn examine(dir: &Path, node: &NodeConfig, shards: u16, method: FlushMethod, timeout: Duration) -> Finding {
    let mut logs = Logs::new(dir, node, method);
    match search(|shards| logs.trial(shards, timeout / TRIALS_PER_TIMEOUT).map(best_p99_us)) {
        Ok(limit) => finding(limit, shards, logs.had_busy_cores()),
        Err(error) => {
            let remedy = "repair the disk, or allow this command 32 MiB of it, 256 more open files and 1,024 threads";
            Finding::new(CHECK, Level::Warn, format!("unknown: {error}"), remedy)
        }
    }
}

/// Bisects the candidates. `trial` returns the 99th percentile with a number of shards.
fn search(mut trial: impl FnMut(u16) -> io::Result<u64>) -> io::Result<Limit> {
    let mut limit = Limit::default();
    let mut open = &CANDIDATES[..];
    while !open.is_empty() {
        let middle = open.len() / 2;
        let mut tried = Tried { shards: open[middle], p99_us: u64::MAX };
        for _ in 0..TRIES {
            tried.p99_us = tried.p99_us.min(trial(tried.shards)?);
            if tried.holds() {
                break;
            }
        }

        if tried.holds() {
            limit.held = Some(tried);
            open = &open[middle + 1..];
        } else {
            limit.too_many = Some(tried);
            open = &open[..middle];
        }
    }
    Ok(limit)
}

/// The lowest 99th percentile among the parts of a trial.
fn best_p99_us(mut latencies_us: Vec<u64>) -> u64 {
    // The first part does not count, because the disk begins it rested and without a queue.
    let parts = latencies_us.chunks_exact_mut(PART_PUTS).skip(1);
    parts.map(|part| *part.select_nth_unstable(PART_PUTS * 99 / 100).1).min().unwrap_or(u64::MAX)
}

/// Names the limit, and warns if `shards` are more.
fn finding(limit: Limit, shards: u16, had_busy_cores: bool) -> Finding {
    let most = limit.held.map_or(0, |held| held.shards);
    let verdict = match most {
        0 => format!("0: not even one shard is likely to hold {GOAL}"),
        _ => format!("up to {most} shard(s) hold {GOAL}"),
    };
    let times: Vec<String> = limit.held.iter().chain(&limit.too_many).map(Tried::to_string).collect();
    let mut text = format!("{verdict}. The disk alone takes {}", times.join(", and "));
    let may_hold_more = had_busy_cores && limit.too_many.is_some();
    if may_hold_more {
        text.push_str(". The cores were busy meanwhile, so it may hold more: measure again on an idle machine");
    }

    let remedy = match most {
        0 => String::from("use a faster disk. On this one, have one shard and expect slower writes"),
        _ => format!(
            "use a faster disk, or at most {most} shard(s) instead of {shards}: give `ringraft cluster prepare` \
             --disk-shards {most}, or change a running cluster with `ringraft node shards`"
        ),
    };
    let level = if shards > most { Level::Warn } else { Level::Ok };
    Finding::new(CHECK, level, text, remedy).with(DISK_SHARDS, most).with("may_hold_more", may_hold_more)
}

/// The most shards that each of the disks holds, if any was measured.
pub(super) fn of_slowest_disk(findings: &[Finding]) -> Option<u16> {
    findings.iter().filter_map(|finding| finding.values.get(DISK_SHARDS)?.as_u64()?.try_into().ok()).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Searches a disk that holds `most` shards. Each trial for which `is_noisy` holds is slow whatever the disk does.
    /// Returns the limit and the number of trials.
    fn searched(most: u16, is_noisy: impl Fn(usize) -> bool) -> (Limit, usize) {
        let mut trials = 0;
        let limit = search(|shards| {
            trials += 1;
            Ok(if shards > most || is_noisy(trials) { 12_000 } else { 3_000 })
        });
        (limit.unwrap(), trials)
    }

    #[test]
    fn the_highest_candidate_that_holds_is_named_within_twelve_trials() {
        for most in 0..=SHARDS_MAX {
            let (limit, trials) = searched(most, |_| false);
            assert_eq!(limit.held.map(|held| held.shards), CANDIDATES.into_iter().rfind(|shards| *shards <= most));
            assert_eq!(limit.too_many.map(|next| next.shards), CANDIDATES.into_iter().find(|shards| *shards > most));
            assert!(trials <= 12, "{trials}");
        }
    }

    #[test]
    fn noise_in_two_of_three_trials_changes_nothing() {
        for most in CANDIDATES {
            assert_eq!(searched(most, |trial| trial % 3 != 0).0, searched(most, |_| false).0);
        }
    }

    #[test]
    fn more_shards_need_a_wider_margin() {
        let most = |p99_us: u64| search(|_| Ok(p99_us)).unwrap().held.map_or(0, |held| held.shards);
        assert_eq!([9_000, 8_000, 7_000, 5_000, 4_000].map(most), [0, 1, 2, 3, SHARDS_MAX]);
    }

    #[test]
    fn a_pause_does_not_decide_a_trial_but_a_queue_does() {
        let with_slow = |is_slow: fn(usize) -> bool| {
            best_p99_us((0..4_000).map(|put| if is_slow(put) { 50_000 } else { 2_000 }).collect())
        };
        assert_eq!(with_slow(|put| (1_500..2_500).contains(&put)), 2_000, "one pause of 100 ms");
        assert_eq!(with_slow(|put| put % 50 == 0), 50_000, "two puts in a hundred, all the time");
        assert_eq!(with_slow(|put| put % 1_000 >= 900), 50_000, "a quota for each 100 ms");
        assert_eq!(with_slow(|put| put >= 1_000), 50_000, "a burst of 100 ms");
    }

    #[test]
    fn more_shards_than_the_disk_holds_are_a_warning() {
        let (limit, _) = searched(3, |_| false);
        assert_eq!(finding(limit, 3, false).level, Level::Ok);

        let warning = finding(limit, 28, false);
        assert_eq!(
            warning.finding,
            "up to 3 shard(s) hold 10,000 puts/s below 10 ms (p99). The disk alone takes 3.0 ms with 3 (6.0 allowed), \
             and 12.0 ms with 4 (4.5 allowed)"
        );
        assert_eq!(warning.level, Level::Warn);
        assert!(warning.remedy.is_some_and(|remedy| remedy.contains("--disk-shards 3,")));
    }

    #[test]
    fn busy_cores_are_named_if_they_may_have_lowered_the_number() {
        let names_them = |most| finding(searched(most, |_| false).0, 1, true).finding.contains("measure again");
        assert_eq!([0, 7, SHARDS_MAX].map(names_them), [true, true, false]);
    }

    #[test]
    fn a_disk_that_holds_no_shard_is_named_and_decides_for_the_node() {
        let [fast, slow] = [SHARDS_MAX, 0].map(|most| finding(searched(most, |_| false).0, 1, false));
        assert_eq!((fast.level, slow.level), (Level::Ok, Level::Warn));
        assert!(slow.finding.starts_with("0: not even one shard") && slow.finding.contains("12.0 ms with 1"));
        assert_eq!(of_slowest_disk(&[fast, slow]), Some(0));
        assert_eq!(of_slowest_disk(&[Finding::ok("kernel", "")]), None);
    }
}
