//! Scenarios of paused processes and of clock skew.
//!
//! A paused process does not notice the pause: it resumes believing that it still leads, with requests in its sockets.
//! We cannot change the clock rate of a single process. But a node counts time in ticks, so longer or shorter ticks act
//! like a slow or fast clock.

use std::time::Duration;

use anyhow::{Result, ensure};

use crate::chaos::stage::ChaosStage;

const WRITES: u64 = 100;
const QUIET: Duration = Duration::from_secs(5);

pub(super) fn leader(stage: &mut ChaosStage<'_>) -> Result<()> {
    for round in 1..=3 {
        let old = stage.leader()?;
        let mark = stage.pause(old)?;
        stage.note(format!("round {round}: node {old}, the leader, sleeps"));
        let others = stage.others(&[old]);
        let took = stage.fail_over(mark, &others)?;
        stage.note(format!("first write acknowledged after {took:.2?}"));
        stage.progress(WRITES)?;
        stage.resume(old)?;
        stage.progress(WRITES)?;
        let woken = stage.leader()?;
        stage.note(format!("round {round}: node {old} is awake; node {woken} leads"));
    }
    Ok(())
}

pub(super) fn follower(stage: &mut ChaosStage<'_>) -> Result<()> {
    let (leader, term) = stage.leader_and_term()?;
    let follower = stage.others(&[leader])[0];
    stage.pause(follower)?;
    stage.note(format!("node {follower}, a follower, sleeps"));
    stage.sleep(QUIET)?;
    stage.progress(WRITES)?;
    stage.resume(follower)?;
    stage.sleep(QUIET)?;
    let after = stage.leader_and_term()?;
    ensure!(after == (leader, term), "a sleeping follower changed (leader, term) from ({leader}, {term}) to {after:?}");
    stage.note(format!("node {follower} is awake; node {leader} still leads in term {term}"));
    Ok(())
}

pub(super) fn clock_skew(stage: &mut ChaosStage<'_>) -> Result<()> {
    let (leader, term) = stage.leader_and_term()?;
    stage.sleep(2 * QUIET)?;
    let after = stage.leader_and_term()?;
    ensure!(after == (leader, term), "clocks alone changed (leader, term) from ({leader}, {term}) to {after:?}");
    stage.note(format!("node {leader} leads in term {term} for {:?}", 2 * QUIET));
    // Restart each node in turn, so that each leads or votes with its own clock rate.
    for id in stage.ids() {
        let mark = stage.kill(id)?;
        let took = stage.first_write(mark)?;
        stage.start(id)?;
        stage.serve()?;
        stage.progress(WRITES)?;
        stage.note(format!("node {id} is killed and started; first write after {took:.2?}"));
    }
    Ok(())
}
