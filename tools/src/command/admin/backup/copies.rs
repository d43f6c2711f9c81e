//! Copies several groups into a backup at once, although the backup has them one after the other.
//!
//! A node tells the length of a snapshot with its first piece. Once the lengths of all earlier groups are known, a group
//! has its *extent* in the file, and its pieces are written straight there. So a backup needs no temporary space.
//!
//! ```text
//!   | head | group 0 ###### | group 1 ####..... | group 2 ##....... |      group 3: its node takes a snapshot
//!                                      ^ checked up to here                group 4: it waits for a free shard
//! ```
//!
//! A pipe takes its bytes only in order, and so do some file systems. There only the first group has an extent, while
//! the nodes of the others take their snapshots and send the first pieces.
//!
//! Invariants:
//! - At most [`GROUPS_MAX`] groups are under way, and those with an extent come before all others.
//! - If a group with an extent fails, all later groups lose theirs, because another node's snapshot has another length.
//! - The last group begins only when all others are done. The node that sends it takes that as the end of a backup, for
//!   `ringraft_backup_time_seconds`, and a backup that fails must not silence the alert.
//! - A group is done only when all its bytes are checked. Damage counts as a failure of the node that sent them.

use std::collections::VecDeque;
use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result, bail, ensure};

use super::fetch::{Fetch, FetchOrder, NoReplica, PIECES_MAX};
use super::output::{BackupOutput, BackupTargetError, Checkpoint};
use super::progress::Progress;
use super::sources::{Attempts, Choice, Source, Sources};

/// The most groups under way. It bounds the memory, and the work that a failed node can undo.
const GROUPS_MAX: usize = 8;
/// How long the nodes together may take for the snapshot of one group.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(1_800);
/// A fetch that has waited longer for its extent is dropped, so that it does not keep a snapshot on its node's disk. It
/// begins again when it can be written, which is cheap because its node has a snapshot by then.
const PAUSED_MAX: Duration = Duration::from_secs(2);
/// The longest sleep. The fetches end it earlier, unless one of their threads has panicked.
const SLEEP_MAX: Duration = Duration::from_secs(1);

/// One group on its way into the backup.
struct GroupCopy {
    group: u32,
    /// The log entry that its snapshot must cover.
    needed: u64,
    attempts: Attempts,
    /// The different failures so far.
    problems: Vec<String>,
    /// When its nodes must have taken a snapshot. `None` until it is their turn.
    deadline: Option<Instant>,
    /// `None` while it waits for a shard, or for its extent.
    attempt: Option<Attempt>,
    /// Whether a fetch was dropped after [`PAUSED_MAX`].
    has_paused_long: bool,
}

/// One try to copy a group from one shard.
struct Attempt {
    source: Source,
    fetch: Fetch,
    /// The bytes of the group's extent that are not written yet. `None` until it has an extent.
    unwritten: Option<Range<u64>>,
    /// Since when its first piece has waited for the extent.
    paused_at: Option<Instant>,
}

impl GroupCopy {
    fn new(group: u32, needed: u64) -> Self {
        let attempts = Attempts::default();
        Self { group, needed, attempts, problems: Vec::new(), deadline: None, attempt: None, has_paused_long: false }
    }

    /// Where the next group begins, if this one has its extent.
    fn extent_end(&self) -> Option<u64> {
        Some(self.attempt.as_ref()?.unwritten.as_ref()?.end)
    }

    /// The group and the shard that works for it, if one does.
    fn busy_shard(&self) -> Option<(u32, Source)> {
        let running = self.attempt.as_ref().filter(|attempt| attempt.fetch.is_running());
        running.map(|attempt| (self.group, attempt.source))
    }

    /// Drops the attempt, although its node has done nothing wrong.
    fn call_off(&mut self) {
        let Some(attempt) = self.attempt.take() else { return };
        if attempt.fetch.snapshot_bytes().is_some() {
            self.attempts.has_snapshot = Some(attempt.source.node);
        }
        self.deadline = None;
    }

    fn activity(&self) -> String {
        let Some(attempt) = &self.attempt else { return String::from("waiting for a node") };
        let (Some(bytes @ 1..), Some(unwritten)) = (attempt.fetch.snapshot_bytes(), &attempt.unwritten) else {
            return format!("waiting for a snapshot from node {}", attempt.source.node);
        };
        let written = bytes.saturating_sub(unwritten.end - unwritten.start);
        format!("copying its snapshot, {}% done", written.saturating_mul(100) / bytes)
    }
}

/// Copies all groups into `out`. `needed` has, for each group, the log entry that its snapshot must cover.
pub(super) fn copy_groups(sources: Sources, needed: &[u64], out: &mut BackupOutput, progress: &Progress) -> Result<()> {
    let mut waiting = (0..needed.len() as u32).zip(needed).map(|(group, needed)| GroupCopy::new(group, *needed));
    let mut last = waiting.next_back();
    let can_write_ahead = out.try_writing_ahead()?;
    let first_begins = out.checkpoint();
    let mut copies = Copies { sources, under_way: VecDeque::new(), first_begins, out, can_write_ahead, progress };
    loop {
        copies.under_way.extend(waiting.by_ref().take(GROUPS_MAX - copies.under_way.len()));
        if copies.under_way.is_empty() {
            copies.under_way.extend(last.take());
        }
        copies.start_fetches()?;

        // The progress names the first group, because all others depend on it.
        let Some(first) = copies.under_way.front() else { return Ok(()) };
        progress.begin_group(first.group, needed.len() as u32);
        progress.set_activity(&first.activity());
        progress.set_written(copies.written_bytes());

        if !copies.advance_all()? {
            thread::park_timeout(SLEEP_MAX);
        }
    }
}

struct Copies<'a> {
    sources: Sources,
    /// In the order of the backup.
    under_way: VecDeque<GroupCopy>,
    /// The end of the groups that are done.
    first_begins: Checkpoint,
    out: &'a mut BackupOutput,
    can_write_ahead: bool,
    progress: &'a Progress,
}

impl Copies<'_> {
    /// Starts a fetch for each waiting group that can have a shard. Earlier groups choose first.
    fn start_fetches(&mut self) -> Result<()> {
        for at in 0..self.under_way.len() {
            let GroupCopy { group, attempts, problems, attempt: None, .. } = &self.under_way[at] else { continue };
            if self.under_way[at].has_paused_long && self.begin_of(at).is_none() {
                continue;
            }

            let busy: Vec<_> = self.under_way.iter().filter_map(GroupCopy::busy_shard).collect();
            match self.sources.choose(*group, attempts, &busy) {
                Choice::Free(source) => self.start_fetch(at, source)?,
                Choice::TakenFrom(later, source) => {
                    let later_at = at + (later - group) as usize;
                    self.under_way[later_at].call_off();
                    self.start_fetch(at, source)?;
                }
                // The time in which other groups use its shards does not count against this group.
                Choice::Wait => self.under_way[at].deadline = None,
                Choice::GiveUp if problems.is_empty() => {
                    bail!("no node has a replica of group {group} just now: try again")
                }
                Choice::GiveUp => bail!("no node could send all of group {group}: {}", problems.join("; ")),
            }
        }
        Ok(())
    }

    fn start_fetch(&mut self, at: usize, source: Source) -> Result<()> {
        let copy = &mut self.under_way[at];
        let fetch = Fetch::start(FetchOrder {
            node: self.sources.node(source).clone(),
            renews_addresses: self.sources.is_in_doubt(source.node, &copy.attempts),
            group: copy.group,
            needed: copy.needed,
            deadline: *copy.deadline.get_or_insert_with(|| Instant::now() + SNAPSHOT_TIMEOUT),
        })?;
        copy.attempt = Some(Attempt { source, fetch, unwritten: None, paused_at: None });
        Ok(())
    }

    /// Writes and checks what has arrived. Returns whether anything has happened.
    fn advance_all(&mut self) -> Result<bool> {
        let mut has_moved = false;
        for at in 0..self.under_way.len() {
            match self.advance(at) {
                Ok(moved) => has_moved |= moved,
                Err(error) => return self.recover(at, error).map(|()| true),
            }
        }

        if self.under_way.front().and_then(GroupCopy::extent_end) == Some(self.out.checked_bytes()) {
            self.under_way.pop_front();
            self.first_begins = self.out.checkpoint();
            return Ok(true);
        }
        Ok(has_moved)
    }

    /// Takes the news of one group's fetch. Returns whether there were any.
    fn advance(&mut self, at: usize) -> Result<bool> {
        let begin = self.begin_of(at);
        let copy = &mut self.under_way[at];
        let Some(attempt) = &mut copy.attempt else { return Ok(false) };
        let has_ended = attempt.fetch.take_end()?;
        let Some(snapshot_bytes) = attempt.fetch.snapshot_bytes() else { return Ok(has_ended) };

        if attempt.unwritten.is_none() {
            if attempt.fetch.is_running() && attempt.paused_at.is_some_and(|at| at.elapsed() > PAUSED_MAX) {
                copy.call_off();
                copy.has_paused_long = true;
                return Ok(true);
            }
            let Some(begin) = begin else {
                attempt.paused_at.get_or_insert_with(Instant::now);
                return Ok(has_ended);
            };
            attempt.unwritten = Some(begin..begin.saturating_add(snapshot_bytes));
        }

        let source = attempt.source;
        let written = write_pieces(attempt, (at == 0).then_some(copy.group), self.out);
        match written {
            Ok(has_written) => Ok(has_ended || has_written),
            Err(error) if error.is::<BackupTargetError>() => Err(error),
            Err(error) => Err(error.context(self.sources.node(source).addresses[usize::from(source.shard)].clone())),
        }
    }

    /// Where the group at this position begins, if that is known and it can be written there now.
    fn begin_of(&self, at: usize) -> Option<u64> {
        match at {
            0 => Some(self.first_begins.bytes()),
            _ if self.can_write_ahead => self.under_way[at - 1].extent_end(),
            _ => None,
        }
    }

    /// Prepares the next attempt of the group at this position, or returns the error if no other attempt can help.
    fn recover(&mut self, at: usize, error: Error) -> Result<()> {
        if error.is::<BackupTargetError>() {
            return Err(error);
        }

        let copy = &mut self.under_way[at];
        if let Some(Attempt { source, .. }) = copy.attempt.take() {
            copy.attempts.note_in_vain(source.node);
            if error.is::<NoReplica>() {
                return Ok(());
            }
            self.sources.note_failure(source.node);
        }
        let problem = format!("{error:#}");
        if !copy.problems.contains(&problem) {
            self.progress.print(&format!("group {}: trying again after a failure of {problem}", copy.group));
            copy.problems.push(problem);
        }
        self.undo_from(at).with_context(|| self.under_way[at].problems.join("; "))
    }

    /// Takes their extents from the group at this position and from all later ones.
    fn undo_from(&mut self, at: usize) -> Result<()> {
        for copy in self.under_way.range_mut(at..).filter(|copy| copy.extent_end().is_some()) {
            copy.call_off();
        }
        if at == 0 {
            self.out.go_back(&self.first_begins)?;
        }
        Ok(())
    }

    /// The bytes of the backup that are written, checked or not.
    fn written_bytes(&self) -> u64 {
        let mut written = self.first_begins.bytes();
        let mut begin = written;
        for unwritten in self.under_way.iter().map_while(|copy| copy.attempt.as_ref()?.unwritten.as_ref()) {
            written += unwritten.start - begin;
            begin = unwritten.end;
        }
        written
    }
}

/// Writes the pieces that have arrived into the attempt's extent. Returns whether there was anything to do.
/// `first_group` is set if the attempt is that of the first group, which is also checked.
fn write_pieces(attempt: &mut Attempt, first_group: Option<u32>, out: &mut BackupOutput) -> Result<bool> {
    let Some(unwritten) = &mut attempt.unwritten else { return Ok(false) };
    let before = (unwritten.start, out.checked_bytes());

    // Stop after one queue's worth, or a fast node would keep the other groups from their turn.
    for piece in std::iter::from_fn(|| attempt.fetch.take_piece()).take(PIECES_MAX) {
        if first_group.is_some() && unwritten.start == out.checked_bytes() {
            out.write(&piece)?;
        } else {
            out.write_ahead(unwritten.start, &piece)?;
        }
        unwritten.start = unwritten.start.saturating_add(piece.len() as u64);
    }

    if let Some(group) = first_group {
        out.check_towards(unwritten.start)?;
        let is_whole = out.checked_groups() == group as usize + 1;
        ensure!(is_whole == (out.checked_bytes() == unwritten.end), "its snapshot does not end where it said");
    }
    Ok((unwritten.start, out.checked_bytes()) != before)
}
