//! Scenarios in which nodes join and leave.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result};

use super::super::stage::ChaosStage;

/// Longest a change may take.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(120);
/// The id of the founding node that is never removed, because the clients of the final read-back know only the
/// founders.
const STAYS: u64 = 3;
/// Writes acknowledged between two changes.
const WRITES: u64 = 200;

pub(super) fn grow_and_shrink(stage: &mut ChaosStage<'_>) -> Result<()> {
    for _ in 0..4 {
        add(stage, None)?;
    }
    for _ in 0..4 {
        let oldest = oldest(stage)?;
        stage.cluster.remove_node(oldest, CHANGE_TIMEOUT, |_| {})?;
        stage.note(format!("node {oldest} is removed: {} nodes", stage.ids().len()));
        stage.progress(WRITES)?;
    }
    let wiped = oldest(stage)?;
    stage.kill(wiped)?;
    let data = stage.cluster.data_directory(wiped);
    fs::remove_dir_all(&data).with_context(|| format!("cannot wipe {}", data.display()))?;
    stage.note(format!("node {wiped} is killed and its disk wiped"));
    add(stage, Some(wiped))
}

fn add(stage: &mut ChaosStage<'_>, replaced: Option<u64>) -> Result<()> {
    let id = stage.cluster.add_node(replaced, CHANGE_TIMEOUT, |_| {})?;
    let old = replaced.map(|old| format!(" in place of node {old}")).unwrap_or_default();
    stage.note(format!("node {id} has joined{old}: {} nodes", stage.ids().len()));
    stage.progress(WRITES)
}

fn oldest(stage: &ChaosStage<'_>) -> Result<u64> {
    stage.others(&[STAYS]).into_iter().min().context("the cluster has no other nodes")
}
