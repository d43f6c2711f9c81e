//! Damages the snapshot files of one replica of an idle cluster: each file, and all files of a group together.
//!
//! A replica that starts must replace the files by its scrub, and one that does not must be repaired. Afterwards it starts
//! again with whole files, and the cluster has all acknowledged writes.

use std::collections::BTreeMap;

use ringraft_engine::snapshot::BLOCK_BYTES;
use ringraft_wal::SnapshotName;
use ringraft_wal::mem::{MemDisk, Survival};

use super::cluster::{GROUPS, IDLE_TICKS, MatrixCluster, NODES, config};
use super::report::{CaseOutcome, MatrixReport, MatrixRow};
use super::scenario::{ClusterEnding, write_keys};

/// A kind of damage, and what it does at a block of a file. `None` removes the file.
type Damage = (&'static str, fn(Vec<u8>, usize) -> Option<Vec<u8>>);

const DAMAGES: [Damage; 6] = [
    ("bit flip in the head", |file, at| Some(changed(file, |file| file[at + 9] ^= 4))),
    ("bit flip in the body", |file, at| Some(changed(file, |file| file[at + BLOCK_BYTES / 2] ^= 4))),
    ("zeroed", |file, at| Some(changed(file, |file| file[at..at + BLOCK_BYTES].fill(0)))),
    ("misdirected", |file, at| {
        Some(changed(file, |file| file[at.saturating_sub(BLOCK_BYTES)..].rotate_left(BLOCK_BYTES)))
    }),
    ("truncated", |file, at| Some(changed(file, |file| file.truncate(at)))),
    ("missing", |_, _| None),
];

fn changed(mut file: Vec<u8>, change: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    change(&mut file);
    file
}

/// Adds the rows of snapshots.
pub(super) fn run(report: &mut MatrixReport) -> Result<(), String> {
    let mut cluster =
        MatrixCluster::of_disks((0..NODES).map(|node| Some(MemDisk::new(&config(node), 3))).collect(), true);
    let mut write = || write_keys(|key, value| cluster.put(key, value).and_then(|()| cluster.tick()));
    // Twice, so that the logs lose their beginnings, and a replica needs its snapshots.
    let acknowledged = write().and_then(|_| write())?;
    (0..IDLE_TICKS).try_for_each(|_| cluster.tick())?;
    let disks = cluster.into_disks();
    for (node, group) in (0..NODES).flat_map(|node| (0..GROUPS).map(move |group| (node, group))) {
        let files: Vec<SnapshotName> =
            disks[node].snapshots().keys().copied().filter(|name| name.group == group).collect();
        let [older, newest] = files[..] else { return Err(format!("group {group} has the snapshots {files:?}")) };
        for (which, names) in [("older", &[older][..]), ("newest", &[newest]), ("both", &files)] {
            let bytes = names.iter().map(|name| disks[node].snapshots()[name].len()).min().unwrap_or(0);
            for (at, (kind, damage)) in
                (0..bytes).step_by(BLOCK_BYTES).flat_map(|at| DAMAGES.map(|damage| (at, damage)))
            {
                let mut disks: Vec<_> = disks.iter().map(|disk| disk.crash(&mut |_, _| Survival::Kept)).collect();
                for name in names {
                    let damaged = disks[node].snapshots_mut().remove(name).and_then(|file| damage(file, at));
                    disks[node].snapshots_mut().extend(damaged.map(|file| (*name, file)));
                }
                let row = MatrixRow { ending: ClusterEnding::Idle, damage: format!("snapshot {kind}"), replicas: 1 };
                report.cluster_runs += 1;
                let ended = heal(disks, node, &acknowledged);
                report.add(
                    &row,
                    &ended.map_err(|why| format!("{which} of group {group}, node {}, byte {at}: {why}", node + 1)),
                    1,
                );
            }
        }
    }
    Ok(())
}

fn heal(disks: Vec<MemDisk>, node: usize, acknowledged: &BTreeMap<String, String>) -> Result<CaseOutcome, String> {
    let mut cluster = MatrixCluster::of_disks(disks.into_iter().map(Some).collect(), true);
    let is_repaired = cluster.heal()?;
    let disks = cluster.into_disks();
    let recovered = disks[node].recover(&config(node)).map_err(|error| format!("it is not healed: {error}"))?;
    for (name, file) in disks[node].snapshots() {
        let mut loader = MatrixCluster::loader(name.group);
        loader.push(file).and_then(|()| loader.finish()).map_err(|error| format!("{name} is not healed: {error}"))?;
    }
    if (0..GROUPS).any(|group| recovered.usable_snapshots(group).next().is_none()) {
        return Err(String::from("a group has no snapshot afterwards"));
    }
    match MatrixCluster::restart(disks, true)?.lost_keys(acknowledged)? {
        lost if lost.is_empty() => Ok(if is_repaired { CaseOutcome::Repaired } else { CaseOutcome::Recovered }),
        lost => Err(format!("acknowledged writes are lost: {}", lost.join(", "))),
    }
}
