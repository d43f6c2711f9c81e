//! Takes one backup after the other amid the faults, with the production code of `ringraft backup`'s rounds.
//!
//! It reaches the shards over the simulated network. Now and then its process dies, at any step.
//! `checkers/backups.rs` judges the backups that it completes.

use std::collections::BTreeMap;

use ringraft_client::core::{Conversation, Destination};
use ringraft_engine::backup::{Attempts, Copying, Cut, CutProgress, GroupFile, Replies, Round, Setback, ShardId};
use ringraft_net::wire::{AdminReply, AdminRequest};

use super::World;
use crate::checkers::{Checked, Violation, backups};
use crate::events::Event;
use crate::network::{Delivery, LinkId, Party, Side};
use crate::plan::RunPlan;
use crate::random::Random;

/// The mean time between two backups.
const PAUSE_US: u64 = 700_000;
/// How long a shard may take for a reply, and a group to have a leader. They are short, so that a run has many attempts.
const SILENCE_US: u64 = 2_000_000;
/// The chance that the command dies after it has sent a round.
const DEATH_PER_MILLION: u32 = 10_000;
/// A healed cluster completes a backup within this.
const SUCCESS_US: u64 = 60_000_000;

struct Link {
    shard: ShardId,
    conversation: Conversation,
    is_open: bool,
    is_welcomed: bool,
    /// A request has been made, and has no outcome yet.
    is_awaited: bool,
}

impl Link {
    fn poll(&mut self) -> Result<Option<AdminReply>, String> {
        if !self.is_welcomed {
            self.is_welcomed = self.conversation.poll_welcome().map_err(|error| error.to_string())?.is_some();
        }
        if !self.is_welcomed {
            return Ok(None);
        }
        self.conversation.poll_admin_reply().map_err(|error| error.to_string())
    }
}

enum Stage {
    Idle,
    Cutting(Cut),
    Copying { copying: Copying, files: Vec<GroupFile>, bytes: Vec<u8> },
}

/// The command that makes the backups.
pub(crate) struct BackupClient {
    random: Random,
    attempts: Attempts,
    stage: Stage,
    /// When the attempt began.
    begun_us: u64,
    links: BTreeMap<LinkId, Link>,
    /// The outcomes of the round so far.
    replies: Replies,
    /// The number of the only [`Event::Backups`] that counts.
    timer: u64,
    /// A backup must be completed now, although the clients have ended.
    is_demanded: bool,
    last_setback: Option<Setback>,
}

impl BackupClient {
    pub(super) fn new(plan: &RunPlan) -> Self {
        Self {
            random: Random::stream(plan.seed, "backup client"),
            attempts: Attempts::new(SILENCE_US),
            stage: Stage::Idle,
            begun_us: 0,
            links: BTreeMap::new(),
            replies: Vec::new(),
            timer: 0,
            is_demanded: false,
            last_setback: None,
        }
    }

    pub(super) fn has_link(&self, link: LinkId) -> bool {
        self.links.contains_key(&link)
    }

    fn is_in_round(&self) -> bool {
        self.links.values().any(|link| link.is_awaited)
    }
}

impl World {
    /// Checks that the healed cluster completes a backup.
    pub(crate) fn demand_backup(&mut self) -> Checked {
        if !self.plan.backups {
            return Ok(());
        }
        self.end_backup_attempt(0);
        self.backups.is_demanded = true;

        let until_us = self.now_us() + SUCCESS_US;
        while self.backups.is_demanded {
            if self.now_us() > until_us {
                let seen = format!("none within {SUCCESS_US} us: {:?}", self.backups.last_setback);
                return Err(Violation::new("a healed cluster can be backed up", seen));
            }
            self.run_until(self.now_us() + 50_000)?;
        }
        Ok(())
    }

    /// Ends a pause, or a round whose shards stay silent.
    pub(super) fn backups_timer(&mut self, timer: u64) -> Checked {
        if timer != self.backups.timer {
            return Ok(());
        }
        if !self.clients_active && !self.backups.is_demanded {
            self.close_backup_links();
            return Ok(());
        }

        if self.backups.is_in_round() {
            for link in self.backups.links.values_mut().filter(|link| link.is_awaited) {
                link.is_awaited = false;
                self.backups.replies.push((link.shard, Err(String::from("no answer"))));
            }
            return self.end_backup_round();
        }

        if matches!(self.backups.stage, Stage::Idle) {
            self.begin_backup_attempt();
        }
        self.begin_backup_round()
    }

    fn set_backups_timer(&mut self, delay_us: u64) {
        self.backups.timer += 1;
        self.events.after(delay_us, Event::Backups { timer: self.backups.timer });
    }

    fn begin_backup_attempt(&mut self) {
        let dialer = Party::Client { client: self.plan.prober(), generation: 0 };
        let mut shards = Vec::new();
        for node in self.member_nodes() {
            for number in 0..self.nodes[node].shards() {
                let shard = ShardId { node: node as u64 + 1, shard: number };
                let acceptor = Party::Shard { node, incarnation: 0, shard: number.into() };
                let (link, due) = self.network.dial(dialer, acceptor, self.events.now_us());
                self.due(due);

                let conversation = Conversation::new(Destination::shard(Some(self.plan.cluster()), shard.node, number));
                let own = Link { shard, conversation, is_open: false, is_welcomed: false, is_awaited: false };
                self.backups.links.insert(link, own);
                shards.push(shard);
            }
        }

        self.backups.stage = Stage::Cutting(self.backups.attempts.begin(self.plan.groups, shards));
        self.backups.begun_us = self.now_us();
    }

    fn begin_backup_round(&mut self) -> Checked {
        let now_us = self.now_us();
        let round: Round = match &mut self.backups.stage {
            Stage::Idle => return Ok(()),
            Stage::Cutting(cut) => cut.round(),
            Stage::Copying { copying, .. } => copying.round(copying.groups_within(copying.whole_bytes()), now_us),
        };
        for (shard, request) in round {
            self.ask_for_backup(shard, &request);
        }

        // The command dies. Its connections close, or its machine is gone with it and the nodes notice nothing.
        if !self.backups.is_demanded && self.backups.random.chance(DEATH_PER_MILLION) {
            let silence_us = self.backups.random.below(2) * SILENCE_US;
            self.backups.stage = Stage::Idle;
            self.backups.links.values_mut().for_each(|link| link.is_awaited = true);
            self.set_backups_timer(silence_us);
            return Ok(());
        }

        self.set_backups_timer(SILENCE_US);
        if self.backups.is_in_round() { Ok(()) } else { self.end_backup_round() }
    }

    fn ask_for_backup(&mut self, shard: ShardId, request: &AdminRequest) {
        let Some((&id, link)) = self.backups.links.iter_mut().find(|(_, link)| link.shard == shard) else {
            return self.backups.replies.push((shard, Err(String::from("the connection is closed"))));
        };
        link.conversation.administrate(request);
        link.is_awaited = true;
        self.flush_backup_link(id);
    }

    fn flush_backup_link(&mut self, id: LinkId) {
        if let Some(link) = self.backups.links.get_mut(&id).filter(|link| link.is_open) {
            let due = self.network.send(id, Side::Dialer, link.conversation.take_outgoing(), self.events.now_us());
            self.due(due);
        }
    }

    /// Handles network input for a link of the backup.
    pub(super) fn backup_part(&mut self, id: LinkId, part: Delivery) -> Checked {
        let Some(link) = self.backups.links.get_mut(&id) else { return Ok(()) };
        let polled = match part {
            Delivery::Open | Delivery::Opened => {
                link.is_open = true;
                self.flush_backup_link(id);
                return Ok(());
            }
            Delivery::Bytes(bytes) => {
                link.conversation.incoming().extend(&bytes);
                let polled = link.poll();
                self.space_again(id, Side::Acceptor)?;
                polled
            }
            Delivery::End => Err(String::from("the connection is closed")),
        };
        let (Some(outcome), Some(link)) = (polled.transpose(), self.backups.links.get_mut(&id)) else { return Ok(()) };

        let (shard, was_awaited) = (link.shard, std::mem::take(&mut link.is_awaited));
        if outcome.is_err() {
            self.close_backup_link(id);
        }
        if !was_awaited {
            return Ok(());
        }
        self.backups.replies.push((shard, outcome));
        if self.backups.is_in_round() { Ok(()) } else { self.end_backup_round() }
    }

    /// Gives the outcomes of a round to the production code, and does what that asks for.
    fn end_backup_round(&mut self) -> Checked {
        let now_us = self.now_us();
        let replies = std::mem::take(&mut self.backups.replies);

        match &mut self.backups.stage {
            Stage::Idle => self.end_backup(),
            Stage::Cutting(cut) => match cut.take(replies, now_us) {
                Ok(CutProgress::Hurries) => return self.begin_backup_round(),
                Ok(CutProgress::Waits { for_us }) => self.set_backups_timer(for_us),
                Ok(CutProgress::Done(files)) => {
                    let copying = Copying::new(&files, 1 + self.backups.random.below(3) as usize, now_us);
                    let bytes = vec![0; files.iter().map(|file| file.bytes as usize).sum()];
                    self.backups.stage = Stage::Copying { copying, files, bytes };
                    return self.begin_backup_round();
                }
                Err(setback) => self.set_backup_back(setback),
            },
            Stage::Copying { copying, bytes, .. } => match copying.take(replies) {
                Ok(pieces) => {
                    for piece in pieces {
                        bytes[piece.offset as usize..][..piece.bytes.len()].copy_from_slice(&piece.bytes);
                    }
                    if copying.whole_bytes() == bytes.len() as u64 {
                        return self.judge_backup();
                    }

                    // A slow medium gives the groups time to move, and to replace their snapshots.
                    let delay_us = self.backups.random.magnitude(10, 300_000);
                    self.set_backups_timer(delay_us);
                }
                Err(setback) => self.set_backup_back(setback),
            },
        }
        Ok(())
    }

    fn judge_backup(&mut self) -> Checked {
        let Stage::Copying { files, bytes, .. } = std::mem::replace(&mut self.backups.stage, Stage::Idle) else {
            return Ok(());
        };

        let mut rest = &bytes[..];
        let mut states = Vec::new();
        for (group, file) in (0..).zip(&files) {
            let snapshot = rest.split_off(..file.bytes as usize).expect("the sizes add up");
            match backups::load(group, snapshot, &self.plan) {
                Ok(state) => states.push(state),
                // The command finds such damage by the checksums, and asks another node.
                Err(violation)
                    if self.nodes[file.source.node as usize - 1].media.iter().any(|disk| disk.was_damaged) =>
                {
                    self.set_backup_back(Setback::Source(file.source, violation.seen));
                    return Ok(());
                }
                Err(violation) => return Err(violation),
            }
        }

        self.note(format_args!("backup: complete, {states:?}"));
        self.statistics.backups += 1;
        self.backups.is_demanded = false;
        self.end_backup();
        self.checkers.backups.judge(self.backups.begun_us, states)
    }

    fn set_backup_back(&mut self, setback: Setback) {
        self.note(format_args!("backup: {setback}"));
        self.statistics.backup_setbacks += 1;
        match self.backups.attempts.after(&setback, self.events.now_us()) {
            Some(delay_us) => self.end_backup_attempt(delay_us),
            None => self.end_backup(),
        }
        self.backups.last_setback = Some(setback);
    }

    /// Ends the command. The next one knows nothing of it.
    fn end_backup(&mut self) {
        self.backups.attempts = Attempts::new(SILENCE_US);
        let pause_us = self.backups.random.waiting_us(PAUSE_US);
        self.end_backup_attempt(pause_us);
    }

    fn end_backup_attempt(&mut self, next_after_us: u64) {
        self.close_backup_links();
        self.backups.stage = Stage::Idle;
        self.backups.replies.clear();
        self.set_backups_timer(next_after_us);
    }

    fn close_backup_links(&mut self) {
        while let Some(&link) = self.backups.links.keys().next() {
            self.close_backup_link(link);
        }
    }

    fn close_backup_link(&mut self, link: LinkId) {
        self.backups.links.remove(&link);
        let due = self.network.leave(link, Side::Dialer, self.events.now_us());
        self.due(due);
    }
}
