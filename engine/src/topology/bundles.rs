//! Divides the groups of a shard into as few bundles as it can, so that one node may lead each bundle.
//!
//! ```text
//!   group    0      1      2      3            node 1 may lead the bundle {0, 1, 2}, and no node may lead all four.
//!   nodes  1 2 3  1 2 4  1 3 5  2 4 5          The nodes 2, 4 and 5 may lead the bundle {3}.
//! ```
//! This is a set cover. The greedy method solves it once for each of a few first nodes, and the best result counts. That finds
//! every cover by one or two nodes, so it is exact for three replicas on up to five nodes.
//!
//! Invariant: the bundles depend only on who may lead, so a transfer between fit nodes does not change them.

use std::cmp::Reverse;

/// Bundles the groups. `able` has the nodes that may lead each group, as numbers below `nodes`. Lower numbers are preferred.
/// A bundle lists positions in `able`. A group that no node may lead is in none.
pub(super) fn bundle(able: &[Vec<usize>], nodes: usize) -> Vec<Vec<usize>> {
    // Try node 0 first, and then each node that may lead the first group, because every cover includes one of these.
    let first_nodes = std::iter::once(0).chain(able.first().into_iter().flatten().copied());
    first_nodes.map(|first| cover_from(first, able, nodes)).min_by_key(Vec::len).unwrap_or_default()
}

/// Gives `first` all groups that it may lead, and then the rest to whichever node may lead most of them.
fn cover_from(first: usize, able: &[Vec<usize>], nodes: usize) -> Vec<Vec<usize>> {
    let mut left: Vec<usize> = (0..able.len()).collect();
    let mut bundles = Vec::new();
    let mut next = Some(first);
    while let Some(node) = next {
        let taken: Vec<usize> = left.extract_if(.., |group| able[*group].contains(&node)).collect();
        if !taken.is_empty() {
            bundles.push(taken);
        }
        let mut counts = vec![0_usize; nodes];
        left.iter().flat_map(|group| &able[*group]).for_each(|node| counts[*node] += 1);
        next = (0..nodes).filter(|node| counts[*node] > 0).min_by_key(|node| Reverse(counts[*node]));
    }
    bundles
}
