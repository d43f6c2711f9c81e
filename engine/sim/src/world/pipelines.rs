//! A Redis client that reads the hot keys in pipelines, each on a new connection to any shard.
//!
//! Invariant: it changes nothing: its writes delete keys that never exist. `checkers/pipelines.rs` judges its replies.

use std::collections::BTreeMap;

use ringraft_net::redis::reply;

use super::{World, load};
use crate::checkers::Checked;
use crate::checkers::pipelines::{DELETED, Pipeline};
use crate::events::Event;
use crate::network::{Delivery, LinkId, Party, Side};
use crate::plan::RunPlan;
use crate::random::Random;

/// The interval between the client's steps at full load, in microseconds.
const STEP_US: u64 = 30_000;
/// Commands per pipeline.
const COMMANDS: usize = 12;
/// With more open connections than this, the client closes its oldest one.
const OPEN_MAX: usize = 8;

/// The pipelines of a run.
pub(crate) struct Pipelines {
    random: Random,
    /// The position in `all` of each open connection.
    open: BTreeMap<LinkId, usize>,
    pub(crate) all: Vec<Pipeline>,
}

impl Pipelines {
    pub(super) fn new(plan: &RunPlan) -> Self {
        Self { random: Random::stream(plan.seed, "pipelines"), open: BTreeMap::new(), all: Vec::new() }
    }

    pub(super) fn has_link(&self, link: LinkId) -> bool {
        self.open.contains_key(&link)
    }
}

impl RunPlan {
    /// Whether that client runs.
    pub(crate) fn has_pipelines(&self) -> bool {
        self.seed % 7 == 3 && self.groups > 1
    }
}

impl World {
    /// Dials for another pipeline.
    pub(super) fn pipelines_step(&mut self) {
        while self.pipelines.open.len() > if self.clients_active { OPEN_MAX } else { 0 }
            && let Some((&oldest, _)) = self.pipelines.open.first_key_value()
        {
            self.close_pipeline(oldest);
        }
        if !self.clients_active {
            return;
        }
        self.events.after(STEP_US * self.load_divisor(), Event::Pipelines);
        let (now_us, Pipelines { random, open, all }) = (self.events.now_us(), &mut self.pipelines);
        let tags = load::all_keys(&self.plan.load).take(self.plan.load.hot_tags as usize + 3);
        let hot: Vec<_> = tags.flat_map(|(_, keys)| keys).collect();
        let [node, shard] = [self.plan.nodes as u64, self.plan.shards.into()].map(|count| random.below(count) as usize);
        let acceptor = Party::Shard { node, incarnation: 0, shard };
        let (link, due) = self.network.dial(Party::Client { client: 1, generation: 0 }, acceptor, now_us);
        open.insert(link, all.len());
        let (number, write_percent) = (all.len(), [0, 30, 0, 30, 0, 0, 0][all.len() % 7]);
        let draw = |position| match random.below(100) < write_percent {
            true => format!("{DELETED}{number}-{position}").into_bytes(),
            false => random.pick(&hot).clone(),
        };
        all.push(Pipeline { keys: (0..COMMANDS).map(draw).collect(), ..Pipeline::default() });
        self.due(due);
    }

    /// Handles network input for a pipeline.
    pub(super) fn pipeline_part(&mut self, link: LinkId, part: Delivery) -> Checked {
        let (now_us, pipeline) = (self.events.now_us(), &mut self.pipelines.all[self.pipelines.open[&link]]);
        match part {
            Delivery::Open | Delivery::Opened => {
                pipeline.sent_us = now_us;
                let name = |key: &[u8]| if key.starts_with(DELETED.as_bytes()) { b"DEL" } else { b"GET" };
                let bytes = pipeline.keys.iter().flat_map(|key| reply::command(&[name(key), key])).collect();
                let due = self.network.send(link, Side::Dialer, bytes, now_us);
                self.due(due);
            }
            Delivery::Bytes(bytes) => {
                pipeline.received.extend(bytes);
                pipeline.check_waits(now_us, self.plan.tick_us * u64::from(self.plan.consensus.election_ticks_max))?;
                if pipeline.replies().count() < COMMANDS {
                    return self.space_again(link, Side::Acceptor);
                }
                self.close_pipeline(link);
            }
            Delivery::End => self.close_pipeline(link),
        }
        Ok(())
    }

    fn close_pipeline(&mut self, link: LinkId) {
        let closed = self.pipelines.open.remove(&link).map(|position| &self.pipelines.all[position]);
        let answered = closed.map_or(0, |pipeline| pipeline.replies().flatten().count());
        self.note(format_args!("a pipeline ends with {answered} of {COMMANDS} commands done"));
        let due = self.network.leave(link, Side::Dialer, self.events.now_us());
        self.due(due);
    }
}
