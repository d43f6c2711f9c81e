//! `ringraft sim-matrix`: the matrix of storage faults.
//!
//! It reads and writes no file: logs are written, damaged and recovered in memory, by the production code.

use anyhow::Result;
use clap::Args;
use ringraft_sim::matrix::{self, MatrixOptions, MatrixReport};
use serde_json::{Value, json};

use crate::command::shared::outcome::CommandOutcome;

const EXAMPLES: &str = "\
Examples:
  ringraft sim-matrix                 every damage, and every pair of damages on one disk
  ringraft sim-matrix --pairs 100     every hundredth pair
  ringraft sim-matrix --json

Exit code 1: the cluster lost data silently, its replicas diverged, a repair failed, or an error named no file. In the JSON, `repaired` is a part of `serves`.";

/// Damages the disks of a small simulated cluster in every possible way and checks what the cluster does.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Matrix {
    /// Try only every Nth pair of damages.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pairs: u32,
    /// Number of threads [default: one per core].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    threads: Option<u16>,
    /// Print one JSON object.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(arguments: &Matrix) -> Result<CommandOutcome> {
    let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let threads = arguments.threads.map_or(processors, usize::from);
    let options = MatrixOptions { pair_stride: arguments.pairs as usize, threads };
    let report = matrix::run(&options).map_err(anyhow::Error::msg)?;
    if arguments.json {
        println!("{:#}", to_json(&report));
    } else {
        print!("{report}");
    }
    Ok(CommandOutcome::of(report.violation_count == 0))
}

fn to_json(report: &MatrixReport) -> Value {
    let rows = report.rows.iter().map(|(row, counts)| {
        let serves = counts.serves + counts.repaired;
        json!({
            "ending": row.ending.name(), "damage": row.damage, "replicas": row.replicas,
            "recovered": counts.recovered, "serves": serves, "stopped": counts.stopped, "lost": counts.lost,
            "repaired": counts.repaired,
        })
    });
    json!({
        "rows": rows.collect::<Value>(), "cluster_runs": report.cluster_runs,
        "violations": report.violation_count, "first_violations": report.violations,
    })
}
