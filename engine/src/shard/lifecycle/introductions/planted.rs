//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};
use ringraft_net::wire::Introduction;

use super::{Introductions, Met};
use crate::topology::Topology;

pub(super) fn expected_instances(introductions: &Introductions, topology: &Topology) -> Vec<(u64, u64)> {
    if is_active(Mutant::WipedFounderLetIn) { Vec::new() } else { sound::expected_instances(introductions, topology) }
}

pub(super) fn unknown_nodes_are_new(introductions: &Introductions) -> bool {
    is_active(Mutant::WipedFounderLetIn) || sound::unknown_nodes_are_new(introductions)
}

pub(super) fn may_answer(met: Met, introduction: Introduction) -> bool {
    is_active(Mutant::WipedFounderLetIn) || sound::may_answer(met, introduction)
}
