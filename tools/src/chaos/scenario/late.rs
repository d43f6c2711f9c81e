//! A disk that completes the writes of a killed process late.
//!
//! The kernel does not wait for asynchronous writes when a process ends. If the next process reads the log before they
//! land and then writes to the same blocks, a late write overwrites acknowledged data.
//! Without io_uring the killed process lasts until its write has ended, and keeps the next one out of its directory.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Result, ensure};
use ringraft_engine::exit;
use rustix::process::Signal;

use crate::chaos::disk::Settings;
use crate::chaos::stage::{ChaosStage, TIMEOUT};

const WRITES: u64 = 100;
/// How long writes are held back before the node is killed.
const ON_THEIR_WAY: Duration = Duration::from_millis(300);
/// Long enough for a node to start serving if it did not wait for late writes.
const LATE: Duration = Duration::from_secs(4);

pub(super) fn writes(stage: &mut ChaosStage<'_>) -> Result<()> {
    for round in 1..=3 {
        let old = stage.leader()?;
        let is_on_epoll = stage.reports(old).iter().any(|shard| shard.io_backend == "epoll");
        let met = stage.disk(old)?.faults_met();
        stage.fault(old, Settings { late_writes: true, ..Settings::default() })?;
        stage.sleep(ON_THEIR_WAY)?;
        if is_on_epoll {
            stage.cluster.signal(old, Signal::KILL)?;
        } else {
            stage.kill(old)?;
        }
        let late = stage.disk(old)?.faults_met() - met;
        ensure!(late > 0, "no write of node {old} was on its way");
        stage.fault(old, Settings::default())?; // new requests are served, the late ones still wait
        if is_on_epoll {
            start_is_refused(stage, old)?;
        } else {
            start_waits(stage, old)?;
        }
        stage.serve()?;
        stage.progress(WRITES)?;
        stage.note(format!(
            "round {round}: node {old}, the leader, is killed with {late} writes on their way; no process serves until they land"
        ));
    }
    Ok(())
}

fn start_waits(stage: &mut ChaosStage<'_>, node: u64) -> Result<()> {
    stage.start_as_it_is(node)?;
    stage.progress(WRITES)?;
    stage.sleep(LATE)?;
    let answers = stage.ask(&[node]).replicas(0).count();
    ensure!(answers == 0, "node {node} serves while writes of its last process are on their way");
    stage.disk(node)?.land();
    Ok(())
}

fn start_is_refused(stage: &mut ChaosStage<'_>, node: u64) -> Result<()> {
    let mut command = stage.cluster.command();
    command.args(stage.cluster.arguments(node)).stdin(Stdio::piped()).stderr(Stdio::null());
    let mut next = command.spawn()?; // if it does run, it ends with that pipe
    let ended = stage.wait("the next process to be refused", TIMEOUT, |_| Ok(next.try_wait()?))?;
    ensure!(ended.code() == Some(exit::LOCKED), "the next process of node {node} ended with {ended}");
    stage.progress(WRITES)?;
    stage.disk(node)?.land();
    stage.start_as_it_is(node)
}
