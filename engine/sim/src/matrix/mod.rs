//! The matrix of storage faults: every fault in a log, every pair of faults, and every erased end of it, on
//! one, two and all replicas.
//!
//! The method follows protocol-aware recovery (Alagappan et al., FAST 2018). A cluster of production shards writes
//! known entries over several segments, some in recycled files, and is killed. For each case, the disks are damaged,
//! the cluster restarts, and its data is compared with the acknowledged writes.
//!
//! ```text
//!   scenario (write, kill) -> image (damage, open) -> judge (one replica: full, cut, stopped)
//!                                                      '-> cluster (three of them: serves everything, stops, or lost it)
//! ```
//!
//! A case must end in one of these ways:
//! * All replicas start with all their data.
//! * One stops, naming file and byte. The cluster serves all data without it, and it is repaired.
//! * Some start without their newest batch. The cluster still serves all data.
//! * Too many stop: the cluster is unavailable, but nothing is lost.
//! * Data is lost: two replicas start without an acknowledged batch that *nothing else on their disks* declares
//!   durable. This looks like a torn write (row 27 of the WAL's `FORMAT.md`). Every such case is counted.
//!
//! Anything else is a violation: a silently shortened log, divergence, an error that names no file, or a majority that
//! does not serve.
//!
//! Replicas that start with the same log end behave alike. So the cluster runs once per combination of start states, on
//! the images of the first such case, and the other cases are only counted. Faults in a running cluster are left to the
//! simulator. `snapshots.rs` adds the damage of snapshot files.

mod cluster;
mod image;
mod judge;
mod report;
mod scenario;
mod snapshots;

use std::collections::BTreeMap;

use ringraft_wal::Recovered;

use self::cluster::{MatrixCluster, NODES};
use self::image::{Image, ImageDamage, ImageDamageKind};
use self::judge::Start;
pub use self::report::{CaseCounts, MatrixReport, MatrixRow};
use self::report::{CaseOutcome, VIOLATIONS_MAX};
pub use self::scenario::ClusterEnding;
use self::scenario::{CrashScenario, KilledReplica};

/// How much of the matrix to run.
#[derive(Clone, Copy, Debug)]
pub struct MatrixOptions {
    /// Try every n-th pair of faults; 1 tries all.
    pub pair_stride: usize,
    /// Threads that try them.
    pub threads: usize,
}

/// Starts of one replica: how many cases of each kind of damage led to each.
type Starts = BTreeMap<(String, Start), u64>;

/// The results for one replica.
#[derive(Default)]
struct ReplicaFindings {
    singles: Starts,
    pairs: Starts,
    /// The first damage that led to each start.
    examples: BTreeMap<Start, Vec<ImageDamage>>,
    violations: Vec<String>,
    violation_count: u64,
}

/// Runs the whole matrix.
///
/// # Errors
/// The undamaged cluster does not do what it should.
pub fn run(options: &MatrixOptions) -> Result<MatrixReport, String> {
    let mut report = MatrixReport::default();
    snapshots::run(&mut report)?;
    for ending in ClusterEnding::ALL {
        let scenario = CrashScenario::new(ending)?;
        let found: Vec<ReplicaFindings> =
            scenario.replicas.iter().map(|replica| try_replica(replica, options)).collect();
        for (node, found) in found.iter().enumerate() {
            report.violation_count += found.violation_count;
            let named = found.violations.iter().map(|text| format!("{}, node {}: {text}", ending.name(), node + 1));
            report.violations.extend(named.take(VIOLATIONS_MAX));
        }
        combine(&scenario, ending, &found, &mut report);
    }
    Ok(report)
}

fn label(damage: &[ImageDamage]) -> String {
    let part = |damage: &ImageDamage| {
        if ImageDamageKind::OF_BLOCKS.contains(&damage.kind) {
            "block"
        } else if ImageDamageKind::OF_FILES.contains(&damage.kind) {
            "file"
        } else {
            "wal.meta"
        }
    };
    match damage {
        [one] => format!("{} {}", part(one), one.kind.name()),
        several => {
            let mut parts: Vec<&str> = several.iter().map(part).collect();
            parts.sort_unstable();
            format!("pair: {}", parts.join(" and "))
        }
    }
}

impl ReplicaFindings {
    fn note(&mut self, replica: &KilledReplica, damage: &[ImageDamage]) {
        self.note_as(label(damage), replica, damage);
    }

    fn note_as(&mut self, label: String, replica: &KilledReplica, damage: &[ImageDamage]) {
        match judge::start(replica, damage) {
            Ok((start, _)) => {
                self.examples.entry(start.clone()).or_insert_with(|| damage.to_vec());
                let starts = if label.starts_with("pair") { &mut self.pairs } else { &mut self.singles };
                *starts.entry((label, start)).or_default() += 1;
            }
            Err(reason) => {
                self.violation_count += 1;
                if self.violations.len() < VIOLATIONS_MAX {
                    let damage: Vec<String> = damage.iter().map(ToString::to_string).collect();
                    self.violations.push(format!("{}: {reason}", damage.join(", ")));
                }
            }
        }
    }

    fn add(&mut self, other: Self) {
        for (into, from) in [(&mut self.singles, other.singles), (&mut self.pairs, other.pairs)] {
            for (key, count) in from {
                *into.entry(key).or_default() += count;
            }
        }
        for (start, damage) in other.examples {
            self.examples.entry(start).or_insert(damage);
        }
        self.violations.extend(other.violations);
        self.violation_count += other.violation_count;
    }
}

/// Every damage, narrow or wide, and every pair of narrow damages of one replica.
fn try_replica(replica: &KilledReplica, options: &MatrixOptions) -> ReplicaFindings {
    let damages = replica.damages();
    let threads = options.threads.max(1);
    let work = |worker: usize| {
        let mut found = ReplicaFindings::default();
        let mut pair = 0;
        for (position, one) in damages.iter().enumerate() {
            if position % threads == worker {
                found.note(replica, &[*one]);
            }
            for other in &damages[position + 1..] {
                pair += 1;
                let chosen = pair % options.pair_stride == 0 && pair / options.pair_stride % threads == worker;
                if chosen && (one.file, one.block) != (other.file, other.block) {
                    found.note(replica, &[*one, *other]);
                }
            }
        }
        found
    };
    let mut all = ReplicaFindings::default();
    replica.wide_damages().into_iter().for_each(|(label, damage)| all.note_as(label, replica, &damage));
    std::thread::scope(|scope| {
        let work = &work;
        let workers: Vec<_> = (0..threads).map(|worker| scope.spawn(move || work(worker))).collect();
        for worker in workers {
            match worker.join() {
                Ok(found) => all.add(found),
                Err(panic) => std::panic::resume_unwind(panic),
            }
        }
    });
    all
}

/// Counts the outcomes of damage on one, two and three replicas.
fn combine(scenario: &CrashScenario, ending: ClusterEnding, found: &[ReplicaFindings], report: &mut MatrixReport) {
    let mut known: BTreeMap<Vec<Option<Start>>, Result<CaseOutcome, String>> = BTreeMap::new();
    for set in 1_usize..1 << NODES {
        let damaged = set.count_ones() as usize;
        for pairs in [false, true] {
            let starts_of = |node: usize| if pairs { &found[node].pairs } else { &found[node].singles };
            let labels: std::collections::BTreeSet<&String> = found
                .iter()
                .flat_map(|found| if pairs { found.pairs.keys() } else { found.singles.keys() })
                .map(|key| &key.0)
                .collect();
            for label in labels {
                let choices: Vec<Vec<(Option<Start>, u64)>> = (0..NODES)
                    .map(|node| {
                        if set >> node & 1 == 0 {
                            return vec![(None, 1)];
                        }
                        let of_label = starts_of(node).iter().filter(|((other, _), _)| other == label);
                        of_label.map(|((_, start), count)| (Some(start.clone()), *count)).collect()
                    })
                    .collect();
                let row = MatrixRow { ending, damage: label.clone(), replicas: damaged };
                for_each_combination(&choices, &mut |starts, count| {
                    let outcome = known.entry(starts.to_vec()).or_insert_with(|| {
                        report.cluster_runs += 1;
                        run_cluster(scenario, found, starts)
                    });
                    report.add(&row, outcome, count);
                });
            }
        }
    }
}

fn for_each_combination(choices: &[Vec<(Option<Start>, u64)>], visit: &mut dyn FnMut(&[Option<Start>], u64)) {
    fn descend(
        choices: &[Vec<(Option<Start>, u64)>],
        chosen: &mut Vec<Option<Start>>,
        count: u64,
        visit: &mut dyn FnMut(&[Option<Start>], u64),
    ) {
        let Some(next) = choices.get(chosen.len()) else { return visit(chosen, count) };
        for (start, times) in next {
            chosen.push(start.clone());
            descend(choices, chosen, count * times, visit);
            chosen.pop();
        }
    }
    descend(choices, &mut Vec::new(), 1, visit);
}

/// Starts the cluster on the first images that led to these starts (`None`: undamaged) and reads all keys.
fn run_cluster(
    scenario: &CrashScenario,
    found: &[ReplicaFindings],
    starts: &[Option<Start>],
) -> Result<CaseOutcome, String> {
    let mut opened: Vec<(Image, Option<Recovered>)> = Vec::new();
    for (node, start) in starts.iter().enumerate() {
        let damage = start.as_ref().map_or(&[][..], |start| &found[node].examples[start]);
        let replica = &scenario.replicas[node];
        let (_, state) = judge::start(replica, damage)?;
        opened.push(match state {
            Some((image, recovered)) => (image, Some(recovered)),
            None => (replica.image.clone(), None),
        });
    }
    let up = opened.iter().filter(|(_, recovered)| recovered.is_some()).count();
    if up <= NODES / 2 {
        return Ok(CaseOutcome::Stopped);
    }
    let borrowed: Vec<(&Image, Option<Recovered>)> =
        opened.iter().map(|(image, recovered)| (image, recovered.clone())).collect();
    let cut = starts.iter().filter(|start| matches!(start, Some(Start::Cut { .. }))).count();
    // The cluster must serve without the replica that has stopped, and also with that replica repaired.
    let mut cluster = MatrixCluster::start(&borrowed);
    let mut lost = cluster.lost_keys(&scenario.acknowledged)?;
    if up < NODES && lost.is_empty() {
        let mut cluster = MatrixCluster::start(&borrowed);
        cluster.heal()?;
        lost = MatrixCluster::restart(cluster.into_disks(), false)?.lost_keys(&scenario.acknowledged)?;
    }
    match (lost.is_empty(), cut) {
        (true, _) if up < NODES => Ok(CaseOutcome::Repaired),
        (true, 0) => Ok(CaseOutcome::Recovered),
        (true, _) => Ok(CaseOutcome::Serves),
        (false, 2..) => Ok(CaseOutcome::Lost),
        (false, _) => Err(format!("acknowledged writes are lost: {}", lost.join(", "))),
    }
}
