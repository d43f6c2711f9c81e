//! `write_latency`, `read_latency`, `delete_latency`: one kind of operation at a fixed rate.

use anyhow::Result;
use ringraft_bench::{Arguments, BenchArgs};

use super::Plan;
use super::section::{self, Section};
use crate::command::experiment::testbed::Testbed;

/// Puts.
pub(super) fn write(plan: &Plan, testbed: &mut Testbed<'_>) -> Result<Section> {
    let load = plan.load.clone();
    let about = format!(
        "{} over {} keys; acknowledged when a majority has flushed.",
        pace(&format!("puts of {} bytes", load.value_size), &load),
        load.keys
    );
    measured(testbed, "write_latency", about, "put", &load)
}

/// Linearizable gets.
pub(super) fn read(plan: &Plan, testbed: &mut Testbed<'_>) -> Result<Section> {
    let mut load = plan.load.clone();
    load.bench.read_percent = 100;
    let about = format!(
        "{} over {} keys, all of which were written before; every value is verified. Linearizable: the leader asks a majority.",
        pace("gets", &load),
        load.keys
    );
    measured(testbed, "read_latency", about, "get", &load)
}

/// Deletes of keys that exist.
pub(super) fn delete(plan: &Plan, testbed: &mut Testbed<'_>) -> Result<Section> {
    let mut load = plan.load.clone();
    // One key for each scheduled operation.
    let seconds = (load.warmup + load.duration).as_secs_f64();
    let keys = ((load.rate as f64 * seconds).ceil() as u64 + 1).max(1);
    load.bench.deletes = true;
    load.bench.keys = keys;
    let about = format!("{}; each of the {keys} keys was written before and is deleted once.", pace("deletes", &load));
    measured(testbed, "delete_latency", about, "delete", &load)
}

fn pace(what: &str, load: &BenchArgs) -> String {
    format!("{} {what} per second (open loop) for {} s", load.rate, load.duration.as_secs_f64())
}

fn measured(
    testbed: &mut Testbed<'_>,
    name: &'static str,
    about: String,
    kind: &str,
    load: &Arguments,
) -> Result<Section> {
    let ended = testbed.measure(load)?;
    let mut section = Section::new(name, about);
    section.add_loads(&[(kind, &ended)]);
    section.add_course(&ended, Vec::new());
    section.figures = section::load_figures(&ended);
    Ok(section)
}
