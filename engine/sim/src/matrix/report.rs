//! The table of outcomes.
//!
//! It decides nothing.

use std::collections::BTreeMap;
use std::fmt;

use super::scenario::ClusterEnding;

/// How a case ended for the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum CaseOutcome {
    /// All replicas start with everything.
    Recovered,
    /// One replica is refused, and gets everything back from the others.
    Repaired,
    /// Some replicas start without their newest batch; the cluster serves everything.
    Serves,
    /// So many replicas stop that the cluster does not serve; nothing is lost.
    Stopped,
    /// Data was lost in the one case that a disk cannot detect (row 27 of the WAL's `FORMAT.md`).
    Lost,
}

/// One line of the table.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MatrixRow {
    /// How the cluster had ended.
    pub ending: ClusterEnding,
    /// The kind of damage. Its location is chosen independently on each replica.
    pub damage: String,
    /// The number of damaged replicas.
    pub replicas: usize,
}

/// Cases by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CaseCounts {
    /// All replicas started with everything.
    pub recovered: u64,
    /// One replica was refused, and got everything back from the others.
    pub repaired: u64,
    /// Some replicas started without their newest batch, and the cluster served everything.
    pub serves: u64,
    /// Too many replicas stopped for the cluster to serve, but nothing was lost.
    pub stopped: u64,
    /// Data was lost in the one way that a disk cannot detect.
    pub lost: u64,
}

impl CaseCounts {
    fn add(&mut self, outcome: CaseOutcome, count: u64) {
        *match outcome {
            CaseOutcome::Recovered => &mut self.recovered,
            CaseOutcome::Repaired => &mut self.repaired,
            CaseOutcome::Serves => &mut self.serves,
            CaseOutcome::Stopped => &mut self.stopped,
            CaseOutcome::Lost => &mut self.lost,
        } += count;
    }

    /// The total number of cases.
    #[must_use]
    pub fn total(&self) -> u64 {
        self.recovered + self.repaired + self.serves + self.stopped + self.lost
    }
}

/// The results of the matrix.
#[derive(Clone, Debug, Default)]
pub struct MatrixReport {
    /// The table.
    pub rows: BTreeMap<MatrixRow, CaseCounts>,
    /// Times a cluster was started.
    pub cluster_runs: u64,
    /// The number of cases with a forbidden outcome.
    pub violation_count: u64,
    /// Descriptions of the first violations.
    pub violations: Vec<String>,
}

/// Violations kept with their text.
pub(super) const VIOLATIONS_MAX: usize = 20;

impl MatrixReport {
    /// Counts cases that ended alike.
    pub(super) fn add(&mut self, row: &MatrixRow, ended: &Result<CaseOutcome, String>, count: u64) {
        match ended {
            Ok(outcome) => self.rows.entry(row.clone()).or_default().add(*outcome, count),
            Err(reason) => {
                self.violation_count += count;
                if self.violations.len() < VIOLATIONS_MAX {
                    let MatrixRow { ending, damage, replicas } = row;
                    self.violations.push(format!("{}, {damage} on {replicas}: {reason}", ending.name()));
                }
            }
        }
    }
}

impl fmt::Display for MatrixReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for ending in ClusterEnding::ALL {
            writeln!(formatter, "{}", ending.name())?;
            writeln!(
                formatter,
                "  {:<32} {:>8} {:>12} {:>14} {:>14} {:>14} {:>12}",
                "damage", "replicas", "recovered", "repaired", "serves", "stopped", "lost"
            )?;
            for (row, counts) in self.rows.iter().filter(|(row, _)| row.ending == ending) {
                let CaseCounts { recovered, repaired, serves, stopped, lost } = counts;
                writeln!(
                    formatter,
                    "  {:<32} {:>8} {recovered:>12} {repaired:>14} {serves:>14} {stopped:>14} {lost:>12}",
                    row.damage, row.replicas
                )?;
            }
        }
        let total: u64 = self.rows.values().map(CaseCounts::total).sum();
        writeln!(formatter, "{total} cases, {} clusters run, {} violations", self.cluster_runs, self.violation_count)?;
        for violation in &self.violations {
            writeln!(formatter, "  {violation}")?;
        }
        Ok(())
    }
}
