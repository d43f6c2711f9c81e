//! One attempt to get the snapshots of all groups as of one moment: the rounds from the first survey to the last file.
//!
//! Invariants:
//! - During the pause, only the shards that lead or were chosen get requests. A dead node does not prolong it.
//! - Replies are not trusted: one that does not fit counts as a failure of its shard.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::wire::{AdminRefusal, AdminReply, AdminRequest, BackupSource, BackupStep, GroupIndex};

use super::sources::{Leader, Sources};
use super::{GroupFile, Replies, Round, Setback, ShardId, problem_of, rules};

/// The time between two questions whether the snapshots are finished. The nodes learn that once in a tick.
const POLL_US: u64 = 25_000;
/// A shard that writes nothing for this long has failed. A slow one keeps writing, however large its groups are.
const STANDSTILL_US_MAX: u64 = 30_000_000;

/// The round that is under way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    FirstSurvey,
    Hold,
    Pin,
    SecondSurvey,
    Progress,
}

/// What follows a round.
#[derive(Debug, PartialEq, Eq)]
pub enum CutProgress {
    /// The next round, without any delay: the cluster pauses, or is about to.
    Hurries,
    /// The next round, after this time.
    Waits {
        /// In microseconds.
        for_us: u64,
    },
    /// The snapshots of all groups are finished. They are in the order of the groups.
    Done(Vec<GroupFile>),
}

/// What is known of one group.
#[derive(Clone, Copy, Debug)]
struct Part {
    leader: ShardId,
    source: ShardId,
    /// Its index of the cut, from the hold on.
    index: u64,
    file_bytes: Option<u64>,
}

/// The replies to a survey or a hold, by group.
#[derive(Default)]
struct View {
    /// A deposed leader may answer a hold as well as its successor, so the shard is part of the key.
    led: BTreeMap<(u32, ShardId), u64>,
    offers: BTreeMap<u32, Vec<(ShardId, BackupSource)>>,
    /// What went wrong on each node that has not answered as it should.
    problems: BTreeMap<u64, String>,
    has_answer: bool,
}

impl View {
    fn of(mut replies: Replies) -> Self {
        // The choice among equal replicas must not depend on who has answered first.
        replies.sort_by_key(|(shard, _)| *shard);

        let mut view = Self::default();
        for (shard, outcome) in replies {
            let Ok(AdminReply::BackupView { led, sources }) = outcome else {
                view.problems.entry(shard.node).or_insert_with(|| problem_of(outcome));
                continue;
            };
            view.has_answer = true;
            view.led.extend(led.into_iter().map(|GroupIndex { group, index }| ((group, shard), index)));
            for offer in sources {
                view.offers.entry(offer.group).or_default().push((shard, offer));
            }
        }
        view
    }

    /// The leader of a group. If leadership has passed during the survey, the later leader has the higher index.
    fn leader_of(&self, group: u32) -> Option<Leader> {
        let from = (group, ShardId { node: 0, shard: 0 });
        let claims = self.led.range(from..).take_while(|((other, _), _)| *other == group);
        claims.map(|(&(_, shard), &index)| Leader { shard, index }).max_by_key(|leader| leader.index)
    }

    /// The problems of the nodes, as one text.
    fn problems(&self) -> Vec<String> {
        self.problems.iter().map(|(node, problem)| format!("node {node}: {problem}")).collect()
    }

    /// The setback for a group that `lacks` something. The nodes that have not answered may be the reason.
    fn not_ready(&self, group: u32, lacks: &str) -> Setback {
        let mut sentences = self.problems();
        sentences.insert(0, format!("group {group} has no {lacks}"));
        Setback::NotReady(sentences.join("; "))
    }
}

/// One attempt.
#[derive(Debug)]
pub struct Cut {
    groups: u32,
    shards: Vec<ShardId>,
    failed_nodes: BTreeSet<u64>,
    hold_ms: u32,

    stage: Stage,
    /// By group, from the first survey on.
    parts: Vec<Part>,
    /// By source: the bytes of snapshots that it has written, and since when that number has stood.
    written: BTreeMap<ShardId, (u64, u64)>,
}

impl Cut {
    pub(super) fn new(groups: u32, shards: Vec<ShardId>, failed_nodes: BTreeSet<u64>, hold_ms: u32) -> Self {
        let (parts, written) = Default::default();
        Self { groups, shards, failed_nodes, hold_ms, stage: Stage::FirstSurvey, parts, written }
    }

    /// Whether the next round is one of those during which the cluster pauses.
    #[must_use]
    pub fn is_pausing(&self) -> bool {
        matches!(self.stage, Stage::Hold | Stage::Pin | Stage::SecondSurvey)
    }

    /// The number of groups whose snapshots are finished.
    #[must_use]
    pub fn finished_groups(&self) -> usize {
        self.parts.iter().filter(|part| part.file_bytes.is_some()).count()
    }

    /// The requests of the next round.
    #[must_use]
    pub fn round(&self) -> Round {
        let leaders: BTreeSet<ShardId> = self.parts.iter().map(|part| part.leader).collect();
        let mut pins = BTreeMap::<ShardId, Vec<GroupIndex>>::new();
        for (group, part) in (0..).zip(&self.parts) {
            pins.entry(part.source).or_default().push(GroupIndex { group, index: part.index });
        }

        let steps: Vec<(ShardId, BackupStep)> = match self.stage {
            Stage::FirstSurvey => self.shards.iter().map(|shard| (*shard, BackupStep::Survey)).collect(),
            Stage::Hold => leaders.iter().map(|shard| (*shard, BackupStep::Hold { time_ms: self.hold_ms })).collect(),
            Stage::Pin => pins.into_iter().map(|(shard, snapshots)| (shard, BackupStep::Pin { snapshots })).collect(),
            Stage::SecondSurvey => leaders.iter().map(|shard| (*shard, BackupStep::Survey)).collect(),
            // Also the sources that are done are asked, or they would release their snapshots in the end.
            Stage::Progress => pins.into_keys().map(|shard| (shard, BackupStep::Progress)).collect(),
        };
        steps.into_iter().map(|(shard, step)| (shard, AdminRequest::Backup(step))).collect()
    }

    /// Takes the replies to the round. `now_us` is the time on any monotonic clock.
    ///
    /// # Errors
    /// This attempt has failed.
    pub fn take(&mut self, replies: Replies, now_us: u64) -> Result<CutProgress, Setback> {
        self.stage = match self.stage {
            Stage::FirstSurvey => {
                self.choose_sources(&View::of(replies))?;
                Stage::Hold
            }
            Stage::Hold => {
                self.note_cut(&View::of(replies))?;
                Stage::Pin
            }
            Stage::Pin => {
                self.note_files(replies, now_us)?;
                Stage::SecondSurvey
            }
            Stage::SecondSurvey => {
                self.check_cut(&View::of(replies))?;
                Stage::Progress
            }
            Stage::Progress => {
                self.note_files(replies, now_us)?;
                Stage::Progress
            }
        };
        if self.is_pausing() {
            return Ok(CutProgress::Hurries);
        }

        let file = |part: &Part| Some(GroupFile { source: part.source, index: part.index, bytes: part.file_bytes? });
        let files: Option<Vec<GroupFile>> = self.parts.iter().map(file).collect();
        Ok(files.map_or(CutProgress::Waits { for_us: POLL_US }, CutProgress::Done))
    }

    fn choose_sources(&mut self, view: &View) -> Result<(), Setback> {
        if !view.has_answer {
            return Err(Setback::Unserved(view.problems().join("; ")));
        }

        let mut sources = Sources::new(&self.failed_nodes);
        for group in 0..self.groups {
            let leader = view.leader_of(group).ok_or_else(|| view.not_ready(group, "leader with a majority"))?;
            let offers = view.offers.get(&group).map_or(&[][..], Vec::as_slice);
            let chosen = sources.choose(leader, offers);
            let (source, offer) = chosen.ok_or_else(|| view.not_ready(group, "replica that can take a snapshot"))?;
            if offer.is_busy {
                return Err(Setback::Busy(group));
            }
            self.parts.push(Part { leader: leader.shard, source, index: 0, file_bytes: None });
        }
        Ok(())
    }

    fn note_cut(&mut self, view: &View) -> Result<(), Setback> {
        for (group, part) in (0..).zip(&mut self.parts) {
            part.index = *view.led.get(&(group, part.leader)).ok_or(Setback::Moved(group))?;
        }
        Ok(())
    }

    fn check_cut(&self, view: &View) -> Result<(), Setback> {
        for (group, part) in (0..).zip(&self.parts) {
            if !rules::has_stood_still(part.index, view.led.get(&(group, part.leader)).copied()) {
                return Err(Setback::Moved(group));
            }
        }
        Ok(())
    }

    /// Takes the reports of the sources on their snapshots.
    fn note_files(&mut self, replies: Replies, now_us: u64) -> Result<(), Setback> {
        for (shard, outcome) in replies {
            let (finished, written_bytes) = match outcome {
                Ok(AdminReply::BackupFiles { finished, written_bytes }) => (finished, written_bytes),
                Ok(AdminReply::Refused { code: AdminRefusal::TimedOut, .. }) => return Err(Setback::Late(shard)),
                other => return Err(Setback::Source(shard, problem_of(other))),
            };
            for file in finished {
                if let Some(part) = self.parts.get_mut(file.group as usize).filter(|part| part.source == shard) {
                    part.file_bytes = Some(file.file_bytes);
                }
            }

            let known = self.written.entry(shard).or_insert((written_bytes, now_us));
            if known.0 != written_bytes {
                *known = (written_bytes, now_us);
            }
        }

        for part in self.parts.iter().filter(|part| part.file_bytes.is_none()) {
            let since_us = self.written.get(&part.source).map_or(now_us, |(_, since_us)| *since_us);
            if now_us - since_us > STANDSTILL_US_MAX {
                let why = format!("it has written no snapshot for {} s: read its log", STANDSTILL_US_MAX / 1_000_000);
                return Err(Setback::Source(part.source, why));
            }
        }
        Ok(())
    }
}
