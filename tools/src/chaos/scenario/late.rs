//! A disk that completes the writes of a killed process late.
//!
//! The kernel does not wait for asynchronous writes when a process ends. If the next process reads the log before they
//! land and then writes to the same blocks, a late write overwrites acknowledged data.

use std::time::Duration;

use anyhow::{Result, ensure};

use crate::chaos::disk::Settings;
use crate::chaos::stage::ChaosStage;

const WRITES: u64 = 100;
/// How long writes are held back before the node is killed.
const ON_THEIR_WAY: Duration = Duration::from_millis(300);
/// Long enough for a node to start serving if it did not wait for late writes.
const LATE: Duration = Duration::from_secs(4);

pub(super) fn writes(stage: &mut ChaosStage<'_>) -> Result<()> {
    for round in 1..=3 {
        let old = stage.leader()?;
        let met = stage.disk(old)?.faults_met();
        stage.fault(old, Settings { late_writes: true, ..Settings::default() })?;
        stage.sleep(ON_THEIR_WAY)?;
        stage.kill(old)?;
        let late = stage.disk(old)?.faults_met() - met;
        ensure!(late > 0, "no write of node {old} was on its way");
        stage.fault(old, Settings::default())?; // new requests are served, the late ones still wait
        stage.start_as_it_is(old)?;
        stage.progress(WRITES)?;
        stage.sleep(LATE)?;
        let answers = stage.ask(&[old]).replicas(0).count();
        ensure!(answers == 0, "node {old} serves while {late} writes of its last process are on their way");
        stage.disk(old)?.land();
        stage.serve()?;
        stage.progress(WRITES)?;
        stage.note(format!(
            "round {round}: node {old}, the leader, is killed with {late} writes on their way; it waits until they land"
        ));
    }
    Ok(())
}
