//! The table of outcomes.
//!
//! It decides nothing.

use std::collections::BTreeMap;
use std::fmt;

use super::scenario::ClusterEnding;

/// How a case ended for the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CaseOutcome {
    /// All replicas start with everything.
    Recovered,
    /// Some replicas stop or start without their newest batch; the cluster serves everything.
    Serves,
    /// So many replicas stop that the cluster does not serve; nothing is lost.
    Stopped,
    /// Data was lost in the one case that a disk cannot detect (row 27 of the WAL's `FORMAT.md`).
    Lost,
}

/// How a case ended, with the repairs told apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Of(CaseOutcome),
    /// One replica is refused, and gets everything back from the others.
    Repaired,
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
    /// See [`CaseOutcome::Recovered`].
    pub recovered: u64,
    /// See [`CaseOutcome::Serves`].
    pub serves: u64,
    /// See [`CaseOutcome::Stopped`].
    pub stopped: u64,
    /// See [`CaseOutcome::Lost`].
    pub lost: u64,
}

impl CaseCounts {
    pub(super) fn add(&mut self, outcome: CaseOutcome, count: u64) {
        *match outcome {
            CaseOutcome::Recovered => &mut self.recovered,
            CaseOutcome::Serves => &mut self.serves,
            CaseOutcome::Stopped => &mut self.stopped,
            CaseOutcome::Lost => &mut self.lost,
        } += count;
    }

    /// The total number of cases.
    #[must_use]
    pub fn total(&self) -> u64 {
        self.recovered + self.serves + self.stopped + self.lost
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

impl MatrixReport {
    /// The number of cases with this ending that lost data undetectably.
    #[must_use]
    pub fn lost(&self, ending: ClusterEnding) -> u64 {
        self.rows.iter().filter(|(row, _)| row.ending == ending).map(|(_, counts)| counts.lost).sum()
    }
}

/// The results of the matrix, with the repairs.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct FullReport {
    /// The table.
    pub matrix: MatrixReport,
    /// The part of [`CaseCounts::serves`] in which the replica that stopped was repaired.
    pub repaired: BTreeMap<MatrixRow, u64>,
}

/// Violations kept with their text.
pub(super) const VIOLATIONS_MAX: usize = 20;

impl FullReport {
    /// Counts cases that ended alike.
    pub(super) fn add(&mut self, row: &MatrixRow, ended: &Result<Ending, String>, count: u64) {
        let outcome = match ended {
            Ok(Ending::Of(outcome)) => *outcome,
            Ok(Ending::Repaired) => {
                *self.repaired.entry(row.clone()).or_default() += count;
                CaseOutcome::Serves
            }
            Err(reason) => {
                self.matrix.violation_count += count;
                let text = format!("{}, {} on {}: {reason}", row.ending.name(), row.damage, row.replicas);
                return self.matrix.violations.extend((self.matrix.violations.len() < VIOLATIONS_MAX).then_some(text));
            }
        };
        self.matrix.rows.entry(row.clone()).or_default().add(outcome, count);
    }
}

impl fmt::Display for FullReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.matrix.write(&self.repaired, formatter)
    }
}

impl fmt::Display for MatrixReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(&BTreeMap::new(), formatter)
    }
}

impl MatrixReport {
    fn write(&self, repaired: &BTreeMap<MatrixRow, u64>, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for ending in ClusterEnding::ALL {
            writeln!(formatter, "{}", ending.name())?;
            writeln!(
                formatter,
                "  {:<32} {:>8} {:>12} {:>14} {:>14} {:>14} {:>12}",
                "damage", "replicas", "recovered", "repaired", "serves", "stopped", "lost"
            )?;
            for (row, counts) in self.rows.iter().filter(|(row, _)| row.ending == ending) {
                let CaseCounts { recovered, serves, stopped, lost } = counts;
                let repaired = repaired.get(row).copied().unwrap_or(0);
                let serves = serves - repaired;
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
