//! `stale_reads`: measures the cost and the staleness of reads at each consistency level.
//!
//! A writer increments one key and records when each number is acknowledged. A read is stale if a higher number than it
//! returns was acknowledged before it started. Its age is the time since the first missed number was acknowledged. The
//! latencies come from an open loop of gets that runs at the same time.
//! Invariant: only the `stale` level may return stale data. At any other level, that fails the benchmark.

use std::cell::RefCell;
use std::time::Duration;

use anyhow::{Context, Result};
use ringraft_bench::Ended;
use ringraft_bench::page::{Block, Grid};
use ringraft_client::Options;
use ringraft_client::tokio::Client;
use ringraft_load::clock::Clock;
use ringraft_net::wire::{Consistency, Operation, OperationResult};
use ringraft_tools::credentials;
use serde::Serialize;
use serde_json::json;
use tokio::runtime::Builder;

use super::Plan;
use super::section::{self, Section};
use crate::command::experiment::testbed::Testbed;

const KINDS: [Consistency; 4] =
    [Consistency::Linearizable, Consistency::Lease, Consistency::Follower, Consistency::Stale];
/// The pause between writes of the counter, and between reads.
const PAUSE: Duration = Duration::from_millis(1);

/// Staleness statistics of the counter's reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
struct Staleness {
    writes: usize,
    reads: usize,
    stale: usize,
    /// This field and the ages cover only stale reads.
    missed_writes_max: usize,
    age_ms_p50: f64,
    age_ms_p99: f64,
    age_ms_max: f64,
}

/// One read: writes it missed, and how long ago the first of them had been acknowledged.
#[derive(Clone, Copy, Debug)]
struct ReadStaleness {
    missed: usize,
    age_ns: u64,
}

/// Runs the benchmark.
pub(super) fn run(plan: &Plan, testbed: &mut Testbed<'_>) -> Result<Section> {
    let mut load = plan.load.clone();
    load.bench.read_percent = 100;
    let mut measured = Vec::new();
    for kind in KINDS {
        load.bench.read_consistency = kind;
        let cluster = testbed.described(load.protocol);
        let (ended, staleness) =
            testbed.measure_during(&load, &cluster, |testbed| probe(testbed, kind, load.duration))?;
        eprintln!("  {}: {} of {} reads were stale", kind.name(), staleness.stale, staleness.reads);
        measured.push((kind, ended, staleness));
    }
    let about = format!(
        "{} gets per second (open loop) for {} s of each consistency; stale and follower reads are spread over all nodes. \
         Beside them one client counts up in a key and another reads it with the same consistency: a read is stale if a \
         higher number had been acknowledged before it was asked, and as old as the first such acknowledgement.",
        load.rate,
        load.duration.as_secs_f64()
    );
    let mut section = Section::new("stale_reads", about);
    fill(&mut section, &measured);
    Ok(section)
}

fn probe(testbed: &mut Testbed<'_>, kind: Consistency, duration: Duration) -> Result<Staleness> {
    let endpoints = testbed.cluster.file().endpoints();
    let clock = testbed.clock;
    let end_ns = clock.now() + duration.as_nanos() as u64;
    let runtime = Builder::new_current_thread().enable_all().build().context("cannot start a runtime")?;
    runtime.block_on(async {
        let (writer, reader) = (connect(&endpoints, 1).await?, connect(&endpoints, 2).await?);
        // Use a separate key per level, so that numbers from an earlier load cannot be mistaken for current ones.
        let key = format!("suite-counter-{}", kind.name()).into_bytes();
        let acknowledged = RefCell::new(Vec::new());
        let writing = async {
            while clock.now() < end_ns {
                let number = acknowledged.borrow().len() + 1;
                writer.put(key.clone(), number.to_string().into_bytes()).await.context("a number is not written")?;
                acknowledged.borrow_mut().push(clock.now());
                tokio::time::sleep(PAUSE).await;
            }
            anyhow::Ok(())
        };
        let reading = async {
            let mut seen = Vec::new();
            while clock.now() < end_ns {
                let (known, asked_ns) = (acknowledged.borrow().len(), clock.now());
                let found = read(&reader, &key, kind).await?;
                seen.push(judged(&acknowledged.borrow(), known, asked_ns, found));
                tokio::time::sleep(PAUSE).await;
            }
            anyhow::Ok(seen)
        };
        let ((), seen) = tokio::try_join!(writing, reading)?;
        Ok(summary(acknowledged.borrow().len(), &seen))
    })
}

async fn connect(endpoints: &[String], seed: u64) -> Result<Client> {
    let options = Options { seed, tls: credentials::tls_of(endpoints), ..Options::default() };
    Client::connect(endpoints, options).await.context("cannot connect")
}

/// Reads the counter.
async fn read(client: &Client, key: &[u8], kind: Consistency) -> Result<usize> {
    let operations = vec![Operation::Get { key: key.to_vec() }];
    let answer = client.request_with(operations, kind, 0, None).await.context("the counter is not read")?;
    match answer.value.into_iter().next() {
        Some(OperationResult::Value(None)) => Ok(0),
        Some(OperationResult::Value(Some(value))) => {
            let text = std::str::from_utf8(&value).context("the counter is not text")?;
            text.parse().context("the counter is not a number")
        }
        other => anyhow::bail!("a get was answered with {other:?}"),
    }
}

/// `acknowledged` holds the acknowledgement time of each number from 1; `known` of them preceded the read.
fn judged(acknowledged: &[u64], known: usize, asked_ns: u64, found: usize) -> ReadStaleness {
    match acknowledged[..known].get(found) {
        None => ReadStaleness { missed: 0, age_ns: 0 },
        Some(missed_since_ns) => {
            ReadStaleness { missed: known - found, age_ns: asked_ns.saturating_sub(*missed_since_ns) }
        }
    }
}

fn summary(writes: usize, seen: &[ReadStaleness]) -> Staleness {
    let mut ages: Vec<u64> = seen.iter().filter(|seen| seen.missed > 0).map(|seen| seen.age_ns).collect();
    ages.sort_unstable();
    let age_ms = |share: f64| {
        let index = ((ages.len() as f64 * share).ceil() as usize).max(1) - 1;
        ages.get(index).map_or(0.0, |ns| (*ns as f64 / 1e3).round() / 1e3)
    };
    Staleness {
        writes,
        reads: seen.len(),
        stale: ages.len(),
        missed_writes_max: seen.iter().map(|seen| seen.missed).max().unwrap_or(0),
        age_ms_p50: age_ms(0.5),
        age_ms_p99: age_ms(0.99),
        age_ms_max: age_ms(1.0),
    }
}

fn fill(section: &mut Section, measured: &[(Consistency, Ended, Staleness)]) {
    let mut grid =
        Grid::new(["consistency", "writes", "reads", "stale", "missed writes, max", "age p50", "age p99", "age max"]);
    for (kind, ended, staleness) in measured {
        let name = kind.name();
        if *kind != Consistency::Stale && staleness.stale > 0 {
            section.problems.push(format!("{name}: {} reads missed writes that were acknowledged", staleness.stale));
        }
        if staleness.reads == 0 || staleness.writes == 0 {
            section.problems.push(format!("{name}: the counter was not used"));
        }
        let share = staleness.stale as f64 * 100.0 / staleness.reads.max(1) as f64;
        let counts = [staleness.writes, staleness.reads].map(|count| count.to_string());
        let ages = [staleness.age_ms_p50, staleness.age_ms_p99, staleness.age_ms_max].map(|ms| format!("{ms:.2} ms"));
        let stale = [format!("{} ({share:.2} %)", staleness.stale), staleness.missed_writes_max.to_string()];
        grid.row(std::iter::once(name.to_owned()).chain(counts).chain(stale).chain(ages));
        section.figures[name] = json!({ "staleness": staleness, "load": section::load_figures(ended) });
    }
    let loads: Vec<(&str, &Ended)> = measured.iter().map(|(kind, ended, _)| (kind.name(), ended)).collect();
    section.blocks.push(Block::Table(grid));
    section.add_loads(&loads);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_is_as_old_as_the_first_write_it_missed() {
        // Numbers 1, 2, 3 were acknowledged at 10, 20, 30.
        let acknowledged = [10, 20, 30];
        let missed = |known, found| {
            let seen = judged(&acknowledged, known, 35, found);
            (seen.missed, seen.age_ns)
        };
        assert_eq!(missed(3, 3), (0, 0), "all that was acknowledged");
        assert_eq!(missed(2, 3), (0, 0), "more than was acknowledged when it was asked");
        assert_eq!(missed(3, 1), (2, 15), "2 was missed, 15 after it was acknowledged");
        assert_eq!(missed(3, 0), (3, 25));
        assert_eq!(missed(0, 0), (0, 0));
    }

    #[test]
    fn ages_are_those_of_stale_reads() {
        let seen = |missed, age_ms: u64| ReadStaleness { missed, age_ns: age_ms * 1_000_000 };
        let found = summary(9, &[seen(0, 0), seen(1, 2), seen(3, 4), seen(0, 0)]);
        assert_eq!((found.reads, found.stale, found.missed_writes_max), (4, 2, 3));
        assert_eq!((found.age_ms_p50, found.age_ms_p99, found.age_ms_max), (2.0, 4.0, 4.0));
        assert_eq!(summary(0, &[]), Staleness::default());
    }
}
