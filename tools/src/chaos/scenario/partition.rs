//! Scenarios of links that drop packets.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use ringraft_net::status_report::{ReplicaReport, ShardReport};

use crate::chaos::network::NetworkMember;
use crate::chaos::stage::{ChaosStage, ELECTION_TIMEOUT};

const WRITES: u64 = 100;
/// Several times the longest election timeout.
const LONG: Duration = Duration::from_secs(5);
/// An isolated leader has stepped down by this time, whatever its random timeout.
const STEP_DOWN: Duration = Duration::from_secs(4);
/// Longest time for all groups to move.
const MOVES: Duration = Duration::from_secs(120);

pub(super) fn minority(stage: &mut ChaosStage<'_>) -> Result<()> {
    let (leader, term) = stage.leader_and_term()?;
    let follower = stage.others(&[leader])[0];
    let others = stage.others(&[follower]);
    stage.split(&[follower], &others)?;
    stage.note(format!("node {follower}, a follower, is cut off"));
    stage.sleep(LONG)?;
    stage.progress(WRITES)?;
    stage.network()?.heal()?;
    stage.sleep(LONG)?;
    let after = stage.leader_and_term()?;
    ensure!(after == (leader, term), "(leader, term) was ({leader}, {term}) before the cut, and is {after:?} after it");
    stage.note(format!("node {follower} is back; node {leader} still leads in term {term}"));
    Ok(())
}

pub(super) fn majority(stage: &mut ChaosStage<'_>) -> Result<()> {
    let old = stage.leader()?;
    let follower = stage.others(&[old])[0];
    let many = stage.others(&[old, follower]);
    let mark = stage.split(&[old, follower], &many)?;
    stage.note(format!("nodes {old} (the leader) and {follower} are cut off from {many:?}; clients reach all"));
    let took = stage.fail_over(mark, &many)?;
    stage.note(format!("first write acknowledged after {took:.2?}"));
    stage.wait("the old leader to step down", ELECTION_TIMEOUT, |stage| {
        let stepped_down = stage.ask(&[old]).replicas(0).any(|(_, replica)| replica.role != "leader");
        Ok(stepped_down.then_some(()))
    })?;
    stage.progress(WRITES)?;
    stage.note(format!("node {old} has stepped down; writes go on"));
    stage.network()?.heal()?;
    stage.progress(WRITES)
}

pub(super) fn full(stage: &mut ChaosStage<'_>) -> Result<()> {
    let ids = stage.ids();
    for id in &ids {
        let others = stage.others(&[*id]);
        stage.split(&[*id], &others)?;
    }
    stage.note("every node is alone");
    stage.sleep(STEP_DOWN)?;
    stage.load()?.mark();
    stage.sleep(LONG)?;
    ensure!(stage.load()?.first_after_mark().is_none(), "a write was acknowledged without a majority");
    stage.note(format!("nothing was acknowledged for {LONG:?}"));
    let mark = stage.load()?.mark();
    stage.network()?.heal()?;
    let took = stage.first_write(mark)?;
    stage.note(format!("the links are back; first write acknowledged after {took:.2?}"));
    stage.progress(WRITES)
}

pub(super) fn asymmetric(stage: &mut ChaosStage<'_>) -> Result<()> {
    for deaf in [true, false] {
        let old = stage.leader()?;
        let others = stage.others(&[old]);
        let mark = stage.load()?.mark();
        for other in &others {
            let (leader, other) = (NetworkMember::Node(old), NetworkMember::Node(*other));
            let (from, to) = if deaf { (other, leader) } else { (leader, other) };
            stage.network()?.cut(from, to)?;
        }
        let what = if deaf { "hears no other node, they hear it" } else { "is heard by no other node, it hears them" };
        stage.note(format!("node {old}, the leader, {what}"));
        let took = stage.fail_over(mark, &others)?;
        stage.note(format!("first write acknowledged after {took:.2?}"));
        stage.progress(WRITES)?;
        stage.network()?.heal()?;
        stage.progress(WRITES)?;
    }
    Ok(())
}

pub(super) fn bridge(stage: &mut ChaosStage<'_>) -> Result<()> {
    let (leader, term) = stage.leader_and_term()?;
    let others = stage.others(&[leader]);
    let (with_leader, bridge, far) = ([leader, others[0]], others[1], [others[2], others[3]]);
    stage.split(&with_leader, &far)?;
    stage
        .note(format!("nodes {with_leader:?} (the first leads) and {far:?} see each other only through node {bridge}"));
    stage.sleep(LONG)?;
    stage.progress(WRITES)?;
    let during = stage.leader_and_term()?;
    ensure!(during == (leader, term), "the far side deposed a leader that a majority hears: {during:?}");
    stage.note(format!("node {leader} still leads in term {term}; writes go on"));
    // The bridge itself fails: the far side has two nodes and the near side too, so nobody has a majority.
    stage.kill(bridge)?;
    stage.sleep(STEP_DOWN)?;
    stage.load()?.mark();
    stage.sleep(Duration::from_secs(2))?;
    ensure!(stage.load()?.first_after_mark().is_none(), "a write was acknowledged without a majority");
    stage.note(format!("node {bridge} is killed; nothing is acknowledged"));
    stage.start(bridge)?;
    stage.progress(WRITES)?;
    // A leader must be elected although the two sides cannot reach each other's candidates.
    for round in 1..=3 {
        stage.ids().into_iter().try_for_each(|id| stage.kill(id).map(drop))?;
        let took = stage.start_all_and_write()?;
        stage.progress(WRITES)?;
        let (leader, term) = stage.leader_and_term()?;
        stage.sleep(LONG)?;
        let after = stage.leader_and_term()?;
        ensure!(
            after == (leader, term),
            "(leader, term) was ({leader}, {term}), and is {after:?} though nothing failed"
        );
        stage.note(format!("round {round}: all are killed and started; first write acknowledged after {took:.2?}"));
    }
    stage.network()?.heal()?;
    stage.progress(WRITES)
}

/// Nodes 1 and 2 are one zone, 3 and 4 the next, and so on.
pub(super) fn zones(stage: &mut ChaosStage<'_>) -> Result<()> {
    let (ids, groups) = (stage.ids(), stage.cluster.file().groups);
    stage.wait("the groups to move into the zones", MOVES, |stage| {
        let status = stage.ask(&ids);
        let is_safe = |shard: &ShardReport| shard.zone.is_some() && shard.stopped_by_zones.is_empty();
        let is_settled = |replica: &ReplicaReport| replica.role != "leader" || replica.change == "settled";
        let has_moved = status.shards.iter().all(|shard| is_safe(shard) && shard.groups.iter().all(is_settled));
        Ok((has_moved && status.groups_without_leader(groups).is_empty()).then_some(()))
    })?;
    stage.note("no zone holds a majority of a group");
    for zone in ids.chunks(2) {
        let others = stage.others(zone);
        stage.split(zone, &others)?;
        stage.sleep(STEP_DOWN)?;
        // After that wait, any remaining leader has heard from a majority since the cut.
        stage.wait("a leader of every group", ELECTION_TIMEOUT, |stage| {
            Ok(stage.ask(&others).groups_without_leader(groups).is_empty().then_some(()))
        })?;
        stage.progress(WRITES)?;
        stage.note(format!("nodes {zone:?} are cut off; all {groups} groups serve"));
        stage.network()?.heal()?;
        stage.progress(WRITES)?;
    }
    Ok(())
}

pub(super) fn clients(stage: &mut ChaosStage<'_>) -> Result<()> {
    let (leader, term) = stage.leader_and_term()?;
    stage.network()?.split(&[NetworkMember::Clients], &[NetworkMember::Node(leader)])?;
    stage.note(format!("clients do not reach node {leader}, the leader"));
    stage.sleep(LONG)?;
    let mark = stage.load()?.mark();
    stage.network()?.heal()?;
    let took = stage.first_write(mark)?;
    let after = stage.leader_and_term()?;
    ensure!(after == (leader, term), "(leader, term) was ({leader}, {term}) before the cut, and is {after:?} after it");
    stage.note(format!("clients reach node {leader} again; first write acknowledged after {took:.2?}"));
    stage.progress(WRITES)
}

pub(super) fn flapping(stage: &mut ChaosStage<'_>) -> Result<()> {
    let mut random = SmallRng::seed_from_u64(stage.seed());
    let ids = stage.ids();
    for _ in 0..15 {
        let one = ids[random.random_range(0..ids.len())];
        let others = stage.others(&[one]);
        let other = others[random.random_range(0..others.len())];
        let network = stage.network()?;
        match random.random_range(0..3) {
            0 => network.cut(NetworkMember::Node(one), NetworkMember::Node(other))?,
            1 => network.split(&[NetworkMember::Node(one)], &[NetworkMember::Node(other)])?,
            _ => network.split(
                &[NetworkMember::Node(one)],
                &others.iter().copied().map(NetworkMember::Node).collect::<Vec<_>>(),
            )?,
        }
        stage.sleep(Duration::from_millis(random.random_range(100..1_200)))?;
        if random.random_range(0..3) > 0 {
            stage.network()?.heal()?;
            stage.sleep(Duration::from_millis(random.random_range(0..800)))?;
        }
    }
    stage.network()?.heal()?;
    let mark = stage.load()?.mark();
    let took = stage.first_write(mark).context("after the last link recovered")?;
    stage.note(format!("15 cuts; first write acknowledged {took:.2?} after the last link recovered"));
    stage.progress(WRITES)
}
