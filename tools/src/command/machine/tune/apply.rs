//! `ringraft tune --apply`: writes the advised values and reports the result for each file.

use rustix::io::Errno;
use serde::Serialize;

use super::advice::Advice;
use super::setting::TuningChange;
use super::tree::Tree;

/// The result of one change.
#[derive(Debug, Serialize)]
pub(super) struct Applied {
    /// The setting that it belongs to.
    check: &'static str,
    #[serde(flatten)]
    change: TuningChange,
    /// Why the change failed; `None` on success.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

/// The message for an interrupt whose affinity its driver manages. Older kernels show such an interrupt like any other,
/// but refuse to move it.
const KEPT: &str = "its driver placed it, and the kernel lets nobody move it";

/// Makes the changes that need neither a restart nor a decision.
pub(super) fn apply(tree: &Tree, advice: &[Advice]) -> Vec<Applied> {
    let remedies = advice.iter().filter_map(|one| Some((one.check, one.remedy.as_ref()?)));
    let changes = remedies.flat_map(|(check, remedy)| remedy.changes.iter().map(move |change| (check, change)));
    let applied =
        changes.map(|(check, change)| Applied { check, change: change.clone(), error: write(tree, change).err() });
    applied.collect()
}

fn write(tree: &Tree, change: &TuningChange) -> Result<(), String> {
    tree.write(&change.path, &change.value).map_err(|error| {
        let is_kept = change.path.starts_with("/proc/irq/") && Errno::from_io_error(&error) == Some(Errno::IO);
        if is_kept { KEPT.to_owned() } else { error.to_string() }
    })
}

impl Applied {
    /// Whether the change failed unexpectedly.
    pub(super) fn is_failure(&self) -> bool {
        self.error.as_ref().is_some_and(|error| error != KEPT)
    }

    fn is_like(&self, other: &Self) -> bool {
        let facts = |one: &Self| (one.check, one.change.before.clone(), one.change.value.clone(), one.error.clone());
        facts(self) == facts(other)
    }
}

/// One line per change. Identical changes, such as those for all cores, share a line.
pub(super) fn lines(applied: &[Applied]) -> Vec<String> {
    let lines = applied.chunk_by(Applied::is_like).filter_map(|alike| {
        let first = alike.first()?;
        let TuningChange { path, before, value } = &first.change;
        let more = if alike.len() > 1 { format!(" and {} more files", alike.len() - 1) } else { String::new() };
        Some(match &first.error {
            None => format!("changed {}: {before} -> {value} ({path}{more})", first.check),
            Some(error) => format!("NOT changed {}: {error} ({path}{more})", first.check),
        })
    });
    lines.collect()
}
