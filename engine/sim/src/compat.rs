//! Entry points that releases export and the product does not use. They only forward.

use crate::matrix::{MatrixOptions, MatrixReport, run_full};

/// Runs the whole matrix.
///
/// # Errors
/// The undamaged cluster does not do what it should.
pub fn run(options: &MatrixOptions) -> Result<MatrixReport, String> {
    run_full(options).map(|report| report.matrix)
}

#[cfg(feature = "mutants")]
pub(crate) mod mutation {
    pub use ringraft_mutants::Mutant;

    use crate::mutation::{Score, search_for};

    /// Searches for one mutant from every start.
    #[must_use]
    pub fn score(mutant: Mutant, seeds_max: u64, jobs: usize) -> Score {
        search_for(mutant.into(), seeds_max, jobs)
    }
}
