//! Scenarios in which blocks of a node's files are overwritten, and the node heals.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ringraft_engine::exit;
use ringraft_net::status_report::ShardReport;

use crate::chaos::stage::{ChaosStage, TIMEOUT};

const WRITES: u64 = 100;
const KEYS: u64 = 400;
const VALUE_BYTES: usize = 4 << 10;

/// Node flags for automatic repair, with frequent snapshots and short pauses between scrubs (background checks of the
/// files).
pub(super) const AUTO: &[&str] = &["--repair=auto", "--scrub-interval-ms=200", "--snapshot-log-entries=200"];

/// Repairs a damaged log with `ringraft repair`. With `repair = off`, the node stops until an operator allows the
/// repair. The repair then needs all other nodes to be up.
pub(super) fn by_command(stage: &mut ChaosStage<'_>) -> Result<()> {
    stage.console()?.write(0, KEYS, VALUE_BYTES)?;
    let damaged = stage.leader()?;
    let away = stage.others(&[damaged])[0];
    stage.kill(damaged)?;
    damage(stage, damaged, "segment")?;
    stage.start(damaged)?;
    stage.expect_exit(damaged, exit::DATA_CORRUPT)?;
    ensure!(stage.cluster.log_tail(damaged).contains("`ringraft repair "), "node {damaged} does not name the command");
    stage.progress(WRITES)?;
    let output = stage.cluster.command().arg("repair").arg(stage.cluster.data_directory(damaged)).output()?;
    ensure!(output.status.success(), "ringraft repair: {}", String::from_utf8_lossy(&output.stderr));
    stage.kill(away)?;
    for _ in 0..2 {
        stage.start(damaged)?;
        let waits = format!("waits for node {away}.");
        let says_so = |stage: &mut ChaosStage<'_>| {
            stage.ask(&[damaged]).node_warnings().iter().any(|(_, text)| text.contains(&waits))
        };
        stage.wait("the repair to name the node that is down", TIMEOUT, |stage| Ok(says_so(stage).then_some(())))?;
        stage.kill(damaged)?;
        ensure!(dir(stage, damaged, "shard-0/REPAIRING").exists(), "shard-0/REPAIRING is missing after the kill");
    }
    stage.note(format!("node {damaged} waits for node {away}, also after a kill"));
    stage.start_each(&[damaged, away])?;
    wait_for(stage, damaged, Healing::Repair)?;
    prove_whole(stage, damaged)
}

/// Lets a node heal by itself. While it runs, it replaces damaged files from its memory. At a start, it repairs them
/// from the other nodes, but refuses a second repair within `repair_pause_ms`.
pub(super) fn by_itself(stage: &mut ChaosStage<'_>) -> Result<()> {
    stage.console()?.write(0, KEYS, VALUE_BYTES)?;
    let node = stage.leader()?;
    let has_snapshot =
        |stage: &mut ChaosStage<'_>| stage.ask(&[node]).replicas(0).any(|(_, replica)| replica.snapshot_index != 0);
    stage.wait("a snapshot", TIMEOUT, |stage| Ok(has_snapshot(stage).then_some(())))?;
    damage(stage, node, "segment")?;
    damage(stage, node, "snapshot")?;
    wait_for(stage, node, Healing::NewFile)?;
    stage.stop_in_order(node)?;
    stage.start(node)?;
    stage.serve()?;
    ensure!(!dir(stage, node, "shard-0.repaired").exists(), "node {node} needed the others after its scrub");

    stage.kill(node)?;
    damage(stage, node, "segment")?;
    stage.start(node)?;
    wait_for(stage, node, Healing::Repair)?;
    stage.kill(node)?;
    damage(stage, node, "segment")?;
    stage.start(node)?;
    stage.expect_exit(node, exit::DATA_CORRUPT)?;
    ensure!(stage.cluster.log_tail(node).contains("repair_pause_ms"), "node {node} does not say why it stops");
    stage.cluster.add_arguments(node, &["--repair-pause-ms=0"])?;
    stage.start(node)?;
    wait_for(stage, node, Healing::Repair)?;
    prove_whole(stage, node)
}

fn dir(stage: &ChaosStage<'_>, node: u64, name: &str) -> PathBuf {
    stage.cluster.data_directory(node).join("wal").join(name)
}

/// Overwrites the first block of each file of shard 0 that has this ending. Unused segments keep their zeros.
fn damage(stage: &mut ChaosStage<'_>, node: u64, ending: &str) -> Result<()> {
    let mut count = 0;
    for entry in fs::read_dir(dir(stage, node, "shard-0"))? {
        let (path, mut head) = (entry?.path(), [0; 512]);
        let opened = File::options().read(true).write(true).open(&path);
        let Some(file) = opened.ok().filter(|_| path.extension().is_some_and(|last| last == ending)) else { continue };
        if file.read_exact_at(&mut head, 0).is_ok() && head != [0; 512] {
            file.write_all_at(&[0x55; 512], 0)
                .and_then(|()| file.sync_all())
                .with_context(|| path.display().to_string())?;
            count += 1;
        }
    }
    ensure!(count > 0, "node {node} has no {ending} to damage");
    stage.note(format!("node {node}: {count} {ending} files are damaged"));
    Ok(())
}

/// How a node gets rid of a damage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Healing {
    Repair,
    NewFile,
}

/// Waits until shard 0 has repaired itself, or has found a damage and then read its files back without a finding.
fn wait_for(stage: &mut ChaosStage<'_>, node: u64, healing: Healing) -> Result<()> {
    let mut healed_at = None;
    stage.wait(&format!("node {node} to heal"), 2 * TIMEOUT, |stage| {
        let Some(report) = stage.reports(node).into_iter().find(|report| report.shard == 0) else { return Ok(None) };
        let ShardReport { counters, damaged_files, .. } = report;
        let count = if healing == Healing::Repair { counters.repairs } else { counters.damages_found };
        healed_at = (count > 0 && damaged_files.is_empty()).then(|| healed_at.unwrap_or(counters.scrubs));
        Ok(healed_at.filter(|scrubs| healing == Healing::Repair || counters.scrubs > scrubs + 1))
    })?;
    ensure!(!dir(stage, node, "shard-0.damaged").exists(), "node {node} has kept its damaged log");
    stage.note(format!("node {node} is healed ({healing:?})"));
    Ok(())
}

/// Proves that the healed node has its data: it restarts while another node is down, and the cluster must serve all
/// keys.
fn prove_whole(stage: &mut ChaosStage<'_>, node: u64) -> Result<()> {
    stage.sleep(Duration::from_millis(200))?;
    let other = stage.others(&[node])[0];
    stage.kill(node)?;
    stage.kill(other)?;
    stage.start(node)?;
    stage.progress(WRITES)?;
    stage.console()?.verify(0, KEYS, VALUE_BYTES)
}
