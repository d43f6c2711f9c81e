//! Warns the operator of a wall clock that is wrong, and of logs whose time differs from the clocks.
//!
//! This code does not affect behaviour.

use crate::shard::port::ObserverPort;

/// A clock that is off by more than this is reported.
const CLOCK_OFF_MS: u64 = 1_000;
/// How long the warning stays after the time of a log has diverged from the wall clocks.
const AHEAD_REPORTED_US: u64 = 3_600_000_000;

/// The largest amounts by which the time of any group's log is ahead of the wall clocks, and behind them.
#[derive(Debug, Default)]
pub(in crate::shard) struct ClockWatch {
    pub(in crate::shard) ahead_ms: u64,
    pub(in crate::shard) behind_ms: u64,
}

impl ClockWatch {
    /// Once a second. This node's wall clock is `clock_off_ms` ahead of the agreed time.
    pub(in crate::shard) fn warn(&mut self, clock_off_ms: i64, shard: &mut ObserverPort<'_>) {
        let warnings = &mut *shard.warnings;
        if clock_off_ms.unsigned_abs() > CLOCK_OFF_MS && shard.settings.shard == 0 {
            let side = if clock_off_ms > 0 { "ahead of" } else { "behind" };
            let seconds = clock_off_ms.unsigned_abs() / 1_000;
            let text = format!("the clock of this node is {seconds} s {side} the others, which overrule it: set it");
            warnings.state("clock", text);
        }
        let offsets = || shard.groups.iter().map(|group| group.state.machine().offsets().absolute_ms);
        let ahead_ms = offsets().max().unwrap_or(0).max(0).unsigned_abs();
        let behind_ms = offsets().min().unwrap_or(0).min(0).unsigned_abs();
        let (before_ms, off_ms) = (self.ahead_ms.max(self.behind_ms), ahead_ms.max(behind_ms));
        (self.ahead_ms, self.behind_ms) = (ahead_ms, behind_ms);
        if before_ms + CLOCK_OFF_MS < off_ms {
            let (side, cause) =
                if ahead_ms > behind_ms { ("ahead of", "were set back") } else { ("behind", "have jumped ahead") };
            let text = format!(
                "the time of the log is {} s {side} the clocks, because they {cause}. Times to live keep their length. Check \
                 the clocks; nothing else is needed",
                off_ms / 1_000
            );
            warnings.raise("log_time", text, AHEAD_REPORTED_US);
        } else if off_ms == 0 {
            warnings.end("log_time");
        }
    }
}
