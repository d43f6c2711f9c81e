//! A disk that goes on with the writes of a process that was killed.
//!
//! The kernel does not wait for asynchronous writes when a process ends. Where the next process reads the log before they
//! land, and writes to the same blocks, a late write takes the place of acknowledged ones.

use std::time::Duration;

use anyhow::{Result, ensure};

use crate::chaos::disk::Settings;
use crate::chaos::stage::ChaosStage;

const WRITES: u64 = 100;
/// So many writes are on their way when a node is killed.
const ON_THEIR_WAY: Duration = Duration::from_millis(300);
/// A node that does not wait for late writes serves sooner.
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
