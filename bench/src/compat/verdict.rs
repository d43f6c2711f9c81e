//! Says from the sums of a run whether the machine can explain its tail. Reports judge by the times of events instead.
//!
//! Invariant: the slowest 1% of operations decide the p99, so a disturbance that lasted less than 1% of the time is
//! never blamed.

use crate::figures::{LatencyPercentiles, time};
use crate::watch::machine::MachineReport;

/// A p99 up to this value needs no explanation.
const GOOD_P99_US: f64 = 10_000.0;
/// In a closed loop all operations queue, so the p99 counts as a tail only above this multiple of the median.
const TAIL_RATIO: f64 = 3.0;
/// Minimum share of the time that a disturbance must last to affect the p99.
const DISTURBED_PERCENT: f64 = 1.0;

/// A disk explains a p99 of up to this multiple of its slowest flush: a put waits for several flushes, and the probe
/// may have missed the slowest.
const STALLS_PER_PUT: f64 = 4.0;

/// The run's figures that the verdict is based on.
#[derive(Clone, Debug)]
pub struct Tail<'a> {
    /// Latency from the intended start.
    pub latency: &'a LatencyPercentiles,
    /// Whether operations started at a fixed rate.
    pub is_open_loop: bool,
    /// Steal over the whole window.
    pub steal_percent: Option<f64>,
    /// The share requested with `--steal`.
    pub steal_ordered_percent: Option<u8>,
    /// The longest step of the slowest puts, if the nodes reported timestamps.
    pub slowest_waited_for: Option<String>,
}

/// One sentence without its full stop; none when the tail is good, or when the machine was not watched.
#[must_use]
pub fn verdict(tail: &Tail<'_>, machine: &MachineReport) -> Option<String> {
    let (p50, p99) = (tail.latency.p50, tail.latency.p99);
    if p99 <= GOOD_P99_US || (!tail.is_open_loop && p99 <= TAIL_RATIO * p50) {
        return None;
    }
    let (steal, felt) = (tail.steal_percent?, machine.steal_felt_percent?);
    let mut causes = Vec::new();
    if let Some(ordered) = tail.steal_ordered_percent {
        causes.push(format!("--steal took {ordered}% of each core"));
    }
    // Steal cannot explain a latency many times longer than the time stolen in the worst second.
    let longest_steal_us = machine.steal_worst_second_percent.unwrap_or(100.0) * 10_000.0;
    if felt >= DISTURBED_PERCENT && STALLS_PER_PUT * longest_steal_us >= p99 {
        let worst = machine.steal_worst_second_percent.map(|worst| format!(", {worst:.0}% in the worst second"));
        let worst = worst.unwrap_or_default();
        causes.push(format!("the host took away {steal:.1}% of the processor time (steal{worst})"));
    }
    let longest_us = machine.disk_flush_max_us.unwrap_or(0) as f64;
    let is_long = STALLS_PER_PUT * longest_us >= p99;
    if let Some(stalled) = machine.disk_stalled_percent.filter(|stalled| *stalled >= DISTURBED_PERCENT && is_long) {
        let longest = time(longest_us);
        let before = machine.before_load.is_some_and(|bare| bare.disk_stalled_percent > 0.0);
        let before = if before { ", and before the load too" } else { "" };
        causes.push(format!("the bare disk stood still for {stalled:.1}% of the time (up to {longest}{before})"));
    }
    let p99 = time(p99);
    let waited_for = tail
        .slowest_waited_for
        .as_ref()
        .map(|step| format!("the slowest 1% of the puts waited longest for this: {step}"));
    Some(match (causes.is_empty(), machine.disk_stalled_percent) {
        (false, _) => format!("this machine can explain the p99 of {p99}: {}", causes.join(", and ")),
        (true, Some(stalled)) => format!(
            "neither steal ({steal:.1}%) nor the bare disk (it stood still for {stalled:.1}% of the time, at most {}) \
             explains the p99 of {p99}: {}",
            time(longest_us),
            waited_for.unwrap_or_else(|| String::from("look at the nodes"))
        ),
        (true, None) => format!(
            "steal ({steal:.1}%) does not explain the p99 of {p99}, and the bare disk was not watched: {}",
            waited_for.unwrap_or_else(|| String::from("look at it and at the nodes"))
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(p99: f64, steal: f64, machine: &MachineReport) -> Option<String> {
        let latency = LatencyPercentiles { p50: 900.0, p99, ..LatencyPercentiles::default() };
        let steal_percent = Some(steal);
        let (steal_ordered_percent, slowest_waited_for) = (None, None);
        let tail =
            Tail { latency: &latency, is_open_loop: true, steal_percent, steal_ordered_percent, slowest_waited_for };
        verdict(&tail, machine)
    }

    fn machine(steal_felt: f64, disk_stalled: f64) -> MachineReport {
        MachineReport {
            steal_felt_percent: Some(steal_felt),
            steal_worst_second_percent: Some(61.7),
            disk_stalled_percent: Some(disk_stalled),
            disk_flush_max_us: Some(320_000),
            ..MachineReport::default()
        }
    }

    #[test]
    fn a_good_tail_needs_no_sentence() {
        assert_eq!(said(2_400.0, 0.2, &machine(0.0, 0.0)), None);
        assert_eq!(said(2_400.0, 25.0, &machine(80.0, 6.0)), None);
    }

    #[test]
    fn steal_explains_a_bad_tail() {
        let expected = "this machine can explain the p99 of 38.20 ms: the host took away 25.0% of the processor time \
                        (steal, 62% in the worst second)";
        assert_eq!(said(38_200.0, 25.0, &machine(80.0, 0.3)).as_deref(), Some(expected));
    }
}
