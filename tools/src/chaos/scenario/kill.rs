//! Scenarios of processes that die or are stopped.

use std::time::Duration;

use anyhow::{Result, ensure};

use crate::chaos::stage::{ChaosStage, TIMEOUT};

const KEYS: u64 = 100;
/// How long a graceful stop may take. This is less than the node's own timeout for one.
const STOP_WITHIN: Duration = Duration::from_millis(2_500);
const VALUE_BYTES: usize = 64;

pub(super) fn leader_kill_catchup(stage: &mut ChaosStage<'_>) -> Result<()> {
    let console = stage.console()?;
    console.write(0, KEYS, VALUE_BYTES)?;
    stage.note(format!("{KEYS} keys are written"));
    let old = stage.leader()?;
    let mark = stage.kill(old)?;
    stage.note(format!("node {old}, the leader, is killed"));
    let others = stage.others(&[old]);
    let took = stage.fail_over(mark, &others)?;
    stage.note(format!("first write acknowledged {took:.2?} after the kill"));
    console.verify(0, KEYS, VALUE_BYTES)?;
    stage.note(format!("{KEYS} keys are read back"));
    console.write(KEYS, KEYS, VALUE_BYTES)?;
    stage.note(format!("{KEYS} more keys are written"));
    stage.start(old)?;
    stage.serve()?;
    let applied = stage.ask(&others).replicas(0).map(|(_, replica)| replica.last_applied).max().unwrap_or(0);
    stage.wait("the old leader to catch up", TIMEOUT, |stage| {
        let caught_up = stage.ask(&[old]).replicas(0).any(|(_, replica)| replica.last_applied >= applied);
        Ok(caught_up.then_some(()))
    })?;
    stage.note(format!("node {old} is back and has applied entry {applied}"));
    console.verify(0, 2 * KEYS, VALUE_BYTES)
}

pub(super) fn leader_kill(stage: &mut ChaosStage<'_>) -> Result<()> {
    let old = stage.leader()?;
    let mark = stage.kill(old)?;
    let took = stage.first_write(mark)?;
    stage.failed_over(took);
    let others = stage.others(&[old]);
    let new = stage.wait_for_leader_among(&others)?;
    stage.note(format!("node {old} is killed; node {new} leads, first write acknowledged after {took:.2?}"));
    stage.progress(KEYS)
}

pub(super) fn majority(stage: &mut ChaosStage<'_>) -> Result<()> {
    let leader = stage.leader()?;
    let killed = stage.others(&[leader]);
    killed.iter().try_for_each(|id| stage.kill(*id).map(drop))?;
    stage.note(format!("nodes {killed:?} are killed, node {leader} is alone"));
    stage.sleep(Duration::from_secs(3))?;
    ensure!(stage.load()?.first_after_mark().is_none(), "a write was acknowledged without a majority");
    stage.note("nothing was acknowledged for 3 s");
    let mark = stage.load()?.mark();
    stage.start(killed[0])?;
    let took = stage.first_write(mark)?;
    stage.note(format!("node {} is back; first write acknowledged after {took:.2?}", killed[0]));
    stage.progress(KEYS)
}

pub(super) fn all(stage: &mut ChaosStage<'_>) -> Result<()> {
    for round in 1..=3 {
        stage.ids().into_iter().try_for_each(|id| stage.kill(id).map(drop))?;
        stage.note(format!("round {round}: all are killed"));
        stage.sleep(Duration::from_millis(200))?;
        let took = stage.start_all_and_write()?;
        stage.note(format!("round {round}: all are started; first write acknowledged after {took:.2?}"));
        stage.serve()?;
        stage.progress(KEYS)?;
    }
    Ok(())
}

pub(super) fn rolling(stage: &mut ChaosStage<'_>) -> Result<()> {
    let leader = stage.leader()?;
    let mut order = stage.others(&[leader]);
    order.push(leader);
    for id in order {
        let took = stage.stop_in_order(id)?;
        // A longer stop means that the node ran into its timeout.
        ensure!(took < STOP_WITHIN, "node {id} took {took:.2?} to stop in order");
        stage.progress(KEYS)?;
        stage.start(id)?;
        stage.serve()?;
        stage.progress(KEYS)?;
        stage.note(format!("node {id} is stopped in order within {took:.2?} and started again; writes go on"));
    }
    Ok(())
}
