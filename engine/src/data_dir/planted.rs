//! The steps of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[expect(unreachable_pub, reason = "this file exports the public rule in its place")]
#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};

use super::layout::Layout;
use super::{Files, Step, Task};

/// The next steps of `task`, with the active bug planted in them.
#[must_use]
pub fn next_steps(task: Task, layout: &Layout, files: &impl Files) -> Vec<Step> {
    let mut steps = sound::next_steps(task, layout, files);
    match (task, &mut steps[..]) {
        (_, [.., carry @ Step::Carry(_), marker @ Step::Write(..)]) if is_active(Mutant::ReshardingMarkedEarly) => {
            std::mem::swap(carry, marker);
        }
        (Task::Open(_), _) if is_active(Mutant::RenamesNotFinished) => steps.clear(),
        (Task::Restore, _) if is_active(Mutant::RestoreUnmarked) => steps.swap(1, 2),
        _ => {}
    }
    steps
}
