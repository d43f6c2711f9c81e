//! Scenarios in which all nodes lose power while the leader's disk pauses.
//!
//! During such a pause the two followers commit without the leader's copy (thesis 10.2.1). The leader applies and
//! acknowledges writes that its own log lacks, and the power loss takes them from it. It must get them back from a
//! follower, and must not win an election without them.
//!
//! Invariant: a scenario fails unless the leader has acknowledged many writes past its own disk when the power goes.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ringraft_net::status_report::ReplicaReport;

use super::disk::loss_of;
use crate::chaos::disk::{Loss, Settings};
use crate::chaos::stage::ChaosStage;

/// The leader must not hand over during the pause, however slow the machine is.
const LONG_STALL: &str = "--disk-stall-ms=60000";
/// The arguments of the nodes.
pub(super) const PATIENT: &[&str] = &[LONG_STALL];
/// The same for nodes that take one snapshot after the other.
pub(super) const SNAPSHOTS: &[&str] = &[LONG_STALL, "--snapshot-log-entries=16"];

/// The keys that the scenario writes during each pause, and reads back after it.
const KEYS: u64 = 500;
const VALUE_BYTES: usize = 100;
/// The writes of the load that must be acknowledged during each pause too, so that the history covers it.
const WRITES: u64 = 100;
/// The time limit for each thing that must happen during a pause.
const PAUSE_TIMEOUT: Duration = Duration::from_secs(10);

/// How the scenarios differ.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Variant {
    Plain,
    /// The power goes when the followers have snapshots beyond the end of the leader's log.
    Snapshots,
    /// At first, only the old leader and one follower come back.
    Majority,
}

pub(super) fn plain(stage: &mut ChaosStage<'_>) -> Result<()> {
    run(stage, Variant::Plain)
}

pub(super) fn with_snapshots(stage: &mut ChaosStage<'_>) -> Result<()> {
    run(stage, Variant::Snapshots)
}

pub(super) fn bare_majority(stage: &mut ChaosStage<'_>) -> Result<()> {
    run(stage, Variant::Majority)
}

/// The first round loses all that was not flushed, and the second tears it.
fn run(stage: &mut ChaosStage<'_>, variant: Variant) -> Result<()> {
    for round in 1..=2 {
        let old = write_during_pause(stage, variant, round)?;

        // `cut_power` would end the pause, because it slows the disks down first.
        let losses: Vec<(u64, Loss)> = stage.ids().iter().map(|id| (*id, loss_of(stage, round, *id))).collect();
        stage.cut_power_now(&losses)?;
        stage.note(format!("round {round}: all nodes lose power during the pause"));

        // The old leader starts first, so that it has the best chance to be elected with its short log.
        let mut followers = stage.others(&[old]);
        if variant == Variant::Majority {
            followers.remove(round as usize - 1);
        }
        stage.start(old)?;
        stage.start_each(&followers)?;
        stage.progress(WRITES)?;
        stage.console()?.verify(0, round * KEYS, VALUE_BYTES)?;
        stage.note(format!("round {round}: node {old} is back with {followers:?}, and no key is lost"));

        stage.heal()?;
        stage.progress(WRITES)?;
    }
    Ok(())
}

/// Pauses the leader's disk, and writes past it. Returns the leader, whose disk still pauses.
fn write_during_pause(stage: &mut ChaosStage<'_>, variant: Variant, round: u64) -> Result<u64> {
    let console = stage.short_console()?;
    let (leader, term) = stage.leader_and_term()?;
    stage.fault(leader, Settings { stalled: true, ..Settings::default() })?;
    let before = stage.load()?.acknowledged();

    let written = console.write((round - 1) * KEYS, KEYS, VALUE_BYTES);
    written.with_context(|| format!("while the disk of node {leader}, the leader, pauses"))?;
    stage.wait("writes of the load during the pause", PAUSE_TIMEOUT, |stage| {
        Ok((stage.load()?.acknowledged() >= before + WRITES).then_some(()))
    })?;

    if variant == Variant::Snapshots {
        let log_end = replica_on(stage, leader)?.durable_index;
        for follower in stage.others(&[leader]) {
            stage.wait("a snapshot beyond the leader's log", PAUSE_TIMEOUT, |stage| {
                Ok((replica_on(stage, follower)?.snapshot_index > log_end).then_some(()))
            })?;
        }
    }

    // Writes that a successor has acknowledged would prove nothing.
    let ReplicaReport { role, term: term_now, last_applied, durable_index, .. } = replica_on(stage, leader)?;
    ensure!(role == "leader" && term_now == term, "node {leader} has not led throughout the pause of its disk");
    ensure!(last_applied > durable_index, "node {leader} has applied nothing that its disk lacks");

    let writes = KEYS + stage.load()?.acknowledged() - before;
    stage.note(format!(
        "round {round}: the disk of node {leader}, the leader, pauses at index {durable_index}; it acknowledges {writes} \
         writes, and applies up to index {last_applied}"
    ));
    Ok(leader)
}

/// The node's replica of the only group.
fn replica_on(stage: &ChaosStage<'_>, id: u64) -> Result<ReplicaReport> {
    let replica = stage.reports(id).into_iter().flat_map(|shard| shard.groups).next();
    replica.with_context(|| format!("node {id} does not answer during the pause"))
}
