//! Copies all groups into a backup: it carries the rounds of `ringraft_engine::backup` to the nodes, and writes what
//! they send.
//!
//! Invariants:
//! - All groups in the output come from one attempt. A new attempt begins by taking back what the last one has written.
//! - A group is done only when all its bytes are checked. Damage counts as a failure of the node that sent them.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use ringraft_engine::backup::{Attempts, Copying, Cut, CutProgress, GroupFile, Piece, Setback};
use ringraft_engine::snapshot::BackupError;
use ringraft_net::wire::Topology;
use ringraft_tools::admin;

use super::links::Links;
use super::output::BackupOutput;
use super::progress::Progress;

/// The most shards that send at once. It bounds the memory.
const SHARDS_MAX: usize = 8;

/// Copies all groups into `out`, as they were at one moment. `leader_timeout` is how long a group may be without a leader.
/// Returns for how long the cluster has held its writes.
pub(super) fn copy_groups(
    mut topology: Topology,
    leader_timeout: Duration,
    out: &mut BackupOutput,
    progress: &Progress,
) -> Result<Duration> {
    // A pipe takes its bytes only in order, and so do some file systems.
    let width = if out.try_writing_ahead()? { SHARDS_MAX } else { 1 };
    let first_begins = out.checkpoint();
    let mut copies = Copies { out, progress, width, started: Instant::now(), paused: Duration::ZERO };

    let mut attempts = Attempts::new(leader_timeout.as_micros() as u64);
    let mut last_setback = None;
    progress.set_activity("waiting for the leaders");
    loop {
        let Err(error) = copies.attempt(&attempts, &topology) else { return Ok(copies.paused) };
        let setback: Setback = error.downcast()?;

        let Some(delay_us) = attempts.after(&setback, copies.now_us()) else { return Err(setback.into()) };
        copies
            .out
            .go_back(&first_begins)
            .with_context(|| format!("the backup has failed, discard its output: {setback}"))?;
        if last_setback.as_ref() != Some(&setback) {
            progress.print(&format!("trying again: {setback}"));
        }
        last_setback = Some(setback);
        progress.end_groups();
        progress.set_written(0);
        progress.set_activity("waiting for the leaders");

        // Nodes may have joined or left. If none answers, the next attempt says so.
        thread::sleep(Duration::from_micros(delay_us));
        let endpoints: Vec<String> = topology.nodes.iter().flat_map(|node| node.addresses.first().cloned()).collect();
        if let Ok(newer) = admin::welcome(&endpoints) {
            topology.nodes = newer.nodes;
        }
    }
}

struct Copies<'a> {
    out: &'a mut BackupOutput,
    progress: &'a Progress,
    /// The most shards that send at once.
    width: usize,
    started: Instant,
    /// The time in which the cluster has held its writes, over all attempts.
    paused: Duration,
}

impl Copies<'_> {
    fn now_us(&self) -> u64 {
        self.started.elapsed().as_micros() as u64
    }

    /// Makes one attempt. Another one can help only if the error is a [`Setback`].
    fn attempt(&mut self, attempts: &Attempts, topology: &Topology) -> Result<()> {
        let mut links = Links::open(&topology.nodes)?;
        let cut = attempts.begin(topology.groups, links.shards());
        let files = self.take_snapshots(cut, topology.groups, &mut links)?;
        self.fetch(&files, &mut links)
    }

    fn take_snapshots(&mut self, mut cut: Cut, groups: u32, links: &mut Links) -> Result<Vec<GroupFile>> {
        loop {
            let begun = Instant::now();
            links.send(cut.round())?;
            let replies = links.receive()?;
            if cut.is_pausing() {
                self.paused += begun.elapsed();
            }

            match cut.take(replies, self.now_us())? {
                CutProgress::Hurries => {}
                CutProgress::Waits { for_us } => {
                    let finished = cut.finished_groups();
                    self.progress.set_activity(&format!("waiting for snapshots, {finished} of {groups} are written"));
                    thread::sleep(Duration::from_micros(for_us));
                }
                CutProgress::Done(files) => return Ok(files),
            }
        }
    }

    fn fetch(&mut self, files: &[GroupFile], links: &mut Links) -> Result<()> {
        let first_begins = self.out.checked_bytes();
        let total_bytes = files.iter().fold(0_u64, |sum, file| sum.saturating_add(file.bytes));
        let mut copying = Copying::new(files, self.width, self.now_us());
        let mut pieces: Vec<Piece> = Vec::new();
        let mut written_bytes = 0;

        loop {
            // Ask first, so that the nodes work while the last pieces are written, checked and flushed.
            links.send(copying.round(self.out.checked_groups(), self.now_us()))?;
            written_bytes += pieces.iter().map(|piece| piece.bytes.len() as u64).sum::<u64>();
            let stored = self.store(&pieces, first_begins, copying.whole_bytes());

            // The check goes through the groups in order, so a fault is in the first one that it has not passed.
            let checked_groups = self.out.checked_groups();
            let blame = |why: String| Setback::Source(files[checked_groups.min(files.len() - 1)].source, why);
            if let Err(error) = stored {
                return Err(blame(error.downcast::<BackupError>()?.to_string()).into());
            }
            if copying.groups_within(self.out.checked_bytes() - first_begins) != checked_groups {
                return Err(blame(String::from("its snapshot does not end where it said")).into());
            }
            if checked_groups == files.len() {
                return Ok(());
            }

            let percent = written_bytes * 100 / total_bytes.max(1);
            self.progress.begin_group(checked_groups as u32, files.len() as u32);
            self.progress.set_activity(&format!("copying the snapshots, {percent}% done"));
            self.progress.set_written(first_begins + written_bytes);
            pieces = copying.take(links.receive()?)?;
        }
    }

    /// Writes pieces, and checks some of the first `whole_bytes` of all snapshots.
    fn store(&mut self, pieces: &[Piece], first_begins: u64, whole_bytes: u64) -> Result<()> {
        for Piece { offset, bytes } in pieces {
            let offset = first_begins.saturating_add(*offset);
            if offset == self.out.checked_bytes() {
                self.out.write(bytes)?;
            } else {
                self.out.write_ahead(offset, bytes)?;
            }
        }
        self.out.check_towards(first_begins + whole_bytes)
    }
}
