//! Scenarios in which the clients write more than the memory or the disks of all nodes hold.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail, ensure};
use ringraft_net::status_report::RoomReport;
use ringraft_net::wire::{DISK_FULL, OUT_OF_MEMORY};

use crate::chaos::protocols::{KeyAction, KeyAnswer, Protocol, ProtocolClient};
use crate::chaos::stage::{ChaosStage, TIMEOUT};

const VALUE_BYTES: usize = 64 << 10;
/// The load that fills the disks. It needs more clients and larger values than the load that fills the memory, because
/// the gateway retries for a second before it reports a full disk.
const AT_DISKS: Flood = Flood { clients: 96, value_bytes: 256 << 10, cause: DISK_FULL };
const AT_MEMORY: Flood = Flood { clients: 16, value_bytes: VALUE_BYTES, cause: OUT_OF_MEMORY };
const RESUME_TIMEOUT: Duration = Duration::from_secs(10);

/// How the clients write, and why they must be refused.
#[derive(Clone, Copy)]
struct Flood {
    clients: u64,
    value_bytes: usize,
    cause: &'static str,
}

pub(super) fn memory(stage: &mut ChaosStage<'_>) -> Result<()> {
    flood(stage, AT_MEMORY, |room| room.memory_room_bytes)
}

pub(super) fn disks(stage: &mut ChaosStage<'_>) -> Result<()> {
    flood(stage, AT_DISKS, |room| room.disk_room_bytes)
}

/// Fills the memory while node 3, which has the least, is a follower.
pub(super) fn smaller_follower(stage: &mut ChaosStage<'_>) -> Result<()> {
    stage.stop_in_order(3)?;
    stage.wait_for_leader_among(&[1, 2])?;
    stage.start(3)?;
    stage.serve()?;
    flood(stage, Flood { cause: "out of memory: node 3 ", ..AT_MEMORY }, |room| room.memory_room_bytes)
}

/// Through each protocol in turn: writes ten times what fits, reads meanwhile, deletes, and writes again.
fn flood(stage: &mut ChaosStage<'_>, flood: Flood, space: fn(RoomReport) -> Option<u64>) -> Result<()> {
    let space_bytes = stage.ids().into_iter().map(|node| figure(stage, node, space)).min().unwrap_or(0);
    let (count, value) = (10 * space_bytes / flood.value_bytes as u64, vec![b'v'; flood.value_bytes]);
    for protocol in [Protocol::Native, Protocol::Redis, Protocol::Http, Protocol::Grpc] {
        let written = each_key(stage, protocol, flood.clients, &Vec::from_iter(0..count), |client, key| {
            if let KeyAnswer::NoSpace(message) = ask(client, key, KeyAction::Put(&value))? {
                ensure!(message.contains(flood.cause), "a refusal does not name its cause: {message}");
                let read = ask(client, "absent", KeyAction::Get)?;
                ensure!(matches!(read, KeyAnswer::Done), "a read was refused: {read:?}");
                return Ok(false);
            }
            Ok(true)
        })?;
        let bytes = (written.len() * flood.value_bytes) as u64;
        ensure!(
            (space_bytes / 2..space_bytes * 2).contains(&bytes),
            "{bytes} bytes were taken, with space for {space_bytes}"
        );
        let warnings = stage.ask(&stage.ids()).node_warnings().len();
        ensure!(warnings > 0, "no node warns");
        each_key(stage, protocol, AT_MEMORY.clients, &written, |client, key| {
            match ask(client, key, KeyAction::Delete)? {
                KeyAnswer::Done => Ok(true),
                refusal => bail!("a delete was refused: {refusal:?}"),
            }
        })?;
        let deleted = Instant::now();
        stage.wait("writes to resume", RESUME_TIMEOUT, |stage| {
            let put =
                |client: &mut _, key: &str| Ok(matches!(ask(client, key, KeyAction::Put(&value))?, KeyAnswer::Done));
            Ok(each_key(stage, protocol, 1, &[0], put)?.pop())
        })?;
        let (written, took) = (written.len(), deleted.elapsed());
        stage
            .note(format!("{protocol:?}: {written} of {count} values fit; writes resume {took:.2?} after the deletes"));
        let has_room =
            |stage: &ChaosStage<'_>| stage.ids().iter().all(|node| figure(stage, *node, space) > space_bytes / 4 * 3);
        stage.wait("the space to come back", TIMEOUT, |stage| Ok(has_room(stage).then_some(())))?;
    }
    Ok(())
}

/// A follower uses 80% of its budget, is away while the others cut their logs, and returns by a snapshot.
pub(super) fn snapshot(stage: &mut ChaosStage<'_>) -> Result<()> {
    let leader = stage.leader()?;
    let (follower, console) = (stage.others(&[leader])[0], stage.console()?);
    let budget_bytes = figure(stage, follower, |room| Some(room.memory_budget_bytes));
    let mut values = 0;
    while figure(stage, follower, |room| Some(room.memory_bytes)) < budget_bytes / 5 * 4 {
        console.write(values, 16, VALUE_BYTES).context("below 80% of the budget")?;
        values += 16;
    }
    let used = figure(stage, follower, |room| Some(room.memory_bytes));
    stage.note(format!("node {follower} uses {} of {} MiB for {values} values", used >> 20, budget_bytes >> 20));
    let left_at = stage.ask(&[follower]).replicas(0).map(|(_, replica)| replica.last_index).max().unwrap_or(0);
    stage.kill(follower)?;
    stage.wait("the leader to drop its old entries", 3 * TIMEOUT, |stage| {
        console.write(0, 256, VALUE_BYTES)?;
        let status = stage.ask(&[leader]);
        let first = status.replicas(0).next().map(|(_, replica)| replica.first_index);
        Ok(first.filter(|first| *first > left_at))
    })?;
    stage.note("the leader has dropped the entries that it lacks");
    stage.start(follower)?;
    stage.wait("the follower to install a snapshot", TIMEOUT, |stage| {
        let status = stage.ask(&[follower]);
        let has_installed = status.shards.iter().any(|shard| shard.counters.snapshots_installed > 0);
        Ok(status.replicas(0).any(|(_, replica)| replica.serving && has_installed).then_some(()))
    })?;
    stage.note(format!("node {follower} has returned by a snapshot"));
    console.verify(0, values, VALUE_BYTES)
}

/// Overwrites 24 values until twenty times the volume is written.
pub(super) fn overwrite(stage: &mut ChaosStage<'_>) -> Result<()> {
    let (value, volume_bytes) = (vec![b'v'; 100_000], stage.image(1)?.bytes());
    let keys: Vec<u64> = (0..20 * volume_bytes / value.len() as u64).map(|number| number % 24).collect();
    each_key(stage, Protocol::Native, 8, &keys, |client, key| match client.ask(key, KeyAction::Put(&value))? {
        KeyAnswer::Done => Ok(true),
        refusal => bail!("a write was refused: {refusal:?}"),
    })?;
    stage.note(format!("{} MiB went through volumes of {} MiB", (keys.len() * value.len()) >> 20, volume_bytes >> 20));
    Ok(())
}

/// The value that `of` selects from a node's report of its memory and disk space; 0 if the node does not answer.
fn figure(stage: &ChaosStage<'_>, node: u64, of: fn(RoomReport) -> Option<u64>) -> u64 {
    stage.reports(node).first().and_then(|shard| of(shard.room)).unwrap_or(0)
}

/// Sends a request, and retries while the node answers that it is busy.
fn ask(client: &mut ProtocolClient, key: &str, action: KeyAction<'_>) -> Result<KeyAnswer> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match client.ask(key, action)? {
            KeyAnswer::Later if Instant::now() < deadline => thread::sleep(Duration::from_millis(5)),
            KeyAnswer::Later => bail!("the node stays busy"),
            answer => return Ok(answer),
        }
    }
}

/// Lets `clients` connections to the leader share these keys. Returns the keys for which `work` was true.
fn each_key(
    stage: &mut ChaosStage<'_>,
    protocol: Protocol,
    clients: u64,
    keys: &[u64],
    work: impl Fn(&mut ProtocolClient, &str) -> Result<bool> + Sync,
) -> Result<Vec<u64>> {
    let leader = stage.leader()?;
    let node = stage
        .cluster
        .file()
        .nodes
        .iter()
        .find(|node| node.id == leader)
        .context("the leader is not a node of the cluster")?
        .clone();
    let next = AtomicU64::new(0);
    let client = || -> Result<Vec<u64>> {
        let (mut client, mut chosen) = (ProtocolClient::connect(protocol, &node)?, Vec::new());
        while let Some(key) = keys.get(next.fetch_add(1, Relaxed) as usize) {
            chosen.extend(work(&mut client, &format!("flood-{key}"))?.then_some(key));
        }
        Ok(chosen)
    };
    let end = || next.store(keys.len() as u64, Relaxed);
    thread::scope(|scope| {
        let threads: Vec<_> = (0..clients).map(|_| scope.spawn(|| client().inspect_err(|_| end()))).collect();
        let ended = stage
            .wait("the clients", 10 * TIMEOUT, |_| Ok(threads.iter().all(|thread| thread.is_finished()).then_some(())));
        ended.inspect_err(|_| end())?;
        let chosen = threads.into_iter().map(|thread| thread.join().map_err(|_| anyhow!("a client panicked"))?);
        Ok(chosen.collect::<Result<Vec<_>>>().with_context(|| format!("through {protocol:?}"))?.concat())
    })
}
