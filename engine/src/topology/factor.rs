//! A change of the replication factor, as the topology records it.
//!
//! ```text
//!   factor 5, groups of 5 ── operator ──> factor 3, groups of 5 ── ordinary moves ──> factor 3, groups of 3
//! ```
//! The change is one edit. From then on the controller wants placements of the new size, so there is nothing to resume
//! after a crash, and a second change may follow at any time.
//!
//! The setting `replication_factor` keeps its founding value, because the handshake hashes it, and every founder
//! computes the first members from it.
//!
//! Invariant: a topology with a placement above its factor has format 3. Releases before 0.1.4 accept no such placement.

use super::valid::{REPLICATION_FACTOR_MAX, demand};
use super::{ChangeError, Topology};

impl Topology {
    /// Changes the replication factor. `None` if the cluster has that factor.
    ///
    /// # Errors
    /// The factor is out of bounds, or is raised above the number of nodes.
    pub fn with_replication_factor(&self, factor: u32) -> Result<Option<Self>, ChangeError> {
        demand((1..=REPLICATION_FACTOR_MAX).contains(&factor), || {
            format!("a group has 1 to {REPLICATION_FACTOR_MAX} replicas, not {factor}")
        })?;

        // A factor that the nodes cannot hold would only pretend safety. A lower one never makes that worse.
        let nodes = self.placeable().count();
        demand(factor <= self.replication_factor || factor as usize <= nodes, || {
            format!("{factor} replicas need {factor} nodes, and the cluster has {nodes}: add nodes first")
        })?;

        self.changed(Self { replication_factor: factor, ..self.clone() })
    }

    /// The number of replicas in the largest placement, not counting group 0.
    pub(super) fn largest_placement(&self) -> usize {
        self.placements.iter().skip(1).map(Vec::len).max().unwrap_or(0)
    }
}
