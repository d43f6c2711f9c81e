//! The world: all state of one run, and the dispatch of events.
//!
//! ```text
//!   Events --next--> World::happen --> processes (host.rs), clients (client.rs), disks, network, faults (faults.rs)
//!      ^                  |
//!      +--- scheduled ----+----> Checkers after every turn
//! ```
//!
//! Invariants: there is one thread, one queue and no real clock. All randomness comes from seeded streams, one per
//! part.
//! The phases of a run are in `run.rs`.

mod backups;
mod carry;
mod client;
mod commands;
mod damage;
mod deaths;
mod faults;
mod founders;
mod handicap;
mod healing;
mod host;
mod lies;
mod listings;
mod liveness;
pub(crate) mod load;
mod lockers;
mod maintenance;
mod older_copies;
mod operator;
mod peers;
mod pipelines;
mod placement;
pub(crate) mod probes;
mod process;
mod scripts;
mod settle;
mod shard_changes;
mod single_fault;
mod sockets;
mod tenant;
mod users;
mod watchers;

use std::collections::BTreeMap;
use std::sync::Arc;

use self::backups::BackupClient;
use self::client::SimClient;
use self::commands::Commands;
use self::lockers::Locker;
use self::operator::Operator;
use self::pipelines::Pipelines;
use self::probes::Prober;
use self::scripts::ScriptClient;
use self::tenant::Tenant;
use self::users::AccessAdmin;
use self::watchers::SimWatcher;
use crate::checkers::{Checked, Checkers};
use crate::events::{Event, EventQueue};
use crate::history::History;
use crate::nemesis::{FaultAction, Hazard};
use crate::network::{Arrival, Delivery, Due, LinkId, Network, Party, Side};
use crate::node::{Deferred, SimNode, SimNodeState};
use crate::plan::RunPlan;
use crate::random::Random;
use crate::statistics::Statistics;
use crate::trace::{Trace, TraceMode};

/// The uptime of each node's machine exceeds that of the previous node by this much.
const HOUR_US: u64 = 3_600_000_000;

/// The streams of randomness besides those of clients and network.
pub(crate) struct Streams {
    pub(crate) disk: Random,
    pub(crate) host: Random,
    pub(crate) nemesis: Random,
    pub(crate) crash: Random,
}

/// Active faults whose state is not stored elsewhere.
#[derive(Default)]
pub(crate) struct ActiveFaults {
    /// The chance per million that a part of a stream has a bit flipped.
    pub(crate) corrupt_per_million: u32,
    pub(crate) hazard: Option<Hazard>,
    pub(crate) overload: bool,
    /// The blocked paths of each partition, by its number.
    pub(crate) cuts: BTreeMap<u64, Vec<(usize, usize)>>,
    pub(crate) next_cut: u64,
    /// By node: until when a firewall refuses the links between it and its peers.
    pub(crate) refusing_until_us: BTreeMap<usize, u64>,
    /// A stop that `wait` has allowed is being judged. `wait` cannot foresee a further fault, so none may begin.
    pub(crate) is_stop_judged: bool,
    /// When the latest cut of a flapping node ends.
    pub(crate) flap_ends_us: u64,
    /// Faults of an earlier epoch are over.
    pub(crate) epoch: u32,
}

/// How far a run has got with its faults. `healing.rs` leads from one stage to the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    /// Faults come and go.
    Faults,
    /// A majority of the nodes is healed, and the others keep their faults.
    Majority,
    /// All nodes are healed, but volumes and budgets are as small as before.
    Healed,
    /// They have space for any load.
    Unlimited,
}

/// One run.
pub(crate) struct World {
    pub(crate) plan: RunPlan,
    pub(crate) events: EventQueue,
    pub(crate) trace: Trace,
    pub(crate) network: Network,
    pub(crate) nodes: Vec<SimNode>,
    pub(crate) clients: Vec<SimClient>,
    /// By client.
    pub(crate) watchers: BTreeMap<usize, SimWatcher>,
    pub(crate) lockers: BTreeMap<usize, Locker>,
    pub(crate) pipelines: Pipelines,
    scripts: ScriptClient,
    backups: BackupClient,
    pub(crate) history: History,
    pub(crate) commands: Commands,
    /// Stale reads with an age bound: (index in the history, bound in milliseconds).
    pub(crate) bounded: Vec<(usize, u32)>,
    pub(crate) checkers: Checkers,
    pub(crate) operator: Operator,
    pub(crate) users: AccessAdmin,
    tenant: Tenant,
    prober: Prober,
    pub(crate) stage: Stage,
    /// The number of events beyond which the load is light.
    pub(crate) events_max: u64,
    pub(crate) streams: Streams,
    pub(crate) active_faults: ActiveFaults,
    pub(crate) statistics: Statistics,
    /// Whether clients still generate requests.
    pub(crate) clients_active: bool,
}

impl World {
    /// A world in which nothing has happened yet.
    pub(crate) fn new(plan: RunPlan, mode: TraceMode) -> Self {
        let seed = plan.seed;
        let topology = Arc::new(plan.initial_topology());
        let nodes = (0..plan.nodes).map(|node| {
            let tick_us = plan.node_tick_us[node];
            let mut made = SimNode::new(tick_us, plan.tick_us, node < plan.founders, Arc::clone(&topology));
            made.first_us = 1 + node as u64 * HOUR_US;
            made.newcomer = made.founder && plan.founders > 1;
            made
        });
        // One extra client reads all keys at the end of the run, and one is the prober.
        let clients: Vec<_> = (0..=plan.prober()).map(|client| SimClient::new(&plan, client)).collect();
        let hosts = plan.nodes + clients.len();
        let mut world = Self {
            events: EventQueue::default(),
            trace: Trace::new(mode),
            network: Network::new(hosts, plan.latency, Random::stream(seed, "network")),
            nodes: nodes.collect(),
            clients,
            watchers: watchers::draw(&plan),
            lockers: lockers::draw(&plan),
            pipelines: Pipelines::new(&plan),
            scripts: ScriptClient::new(&plan),
            backups: BackupClient::new(&plan),
            history: History::default(),
            commands: Commands::new(&plan),
            bounded: Vec::new(),
            checkers: Checkers::new(&plan, &topology),
            operator: Operator::new(&plan),
            users: AccessAdmin::new(&plan),
            tenant: Tenant::default(),
            prober: Prober::new(&plan),
            stage: Stage::Faults,
            events_max: u64::MAX,
            streams: Streams {
                disk: Random::stream(seed, "disk"),
                host: Random::stream(seed, "host"),
                nemesis: Random::stream(seed, "nemesis"),
                crash: Random::stream(seed, "crash"),
            },
            active_faults: ActiveFaults::default(),
            statistics: Statistics::default(),
            clients_active: true,
            plan,
        };
        (0..world.plan.nodes).for_each(|node| world.make_media(node, world.plan.shards));
        world
    }

    pub(crate) fn now_us(&self) -> u64 {
        self.events.now_us()
    }

    /// Whether the time in which faults begin has ended.
    pub(crate) fn are_faults_over(&self) -> bool {
        self.stage > Stage::Faults
    }

    /// A line of the trace.
    pub(crate) fn note(&mut self, text: std::fmt::Arguments<'_>) {
        self.trace.line(self.events.now_us(), text);
    }

    /// Runs all events before `until_us`.
    pub(crate) fn run_until(&mut self, until_us: u64) -> Checked {
        while let Some(event) = self.events.next_before(until_us) {
            self.happen(event)?;
            self.checkers.follow_survival(&self.nodes, self.events.now_us());
        }
        self.events.advance_to(until_us);
        Ok(())
    }

    fn happen(&mut self, event: Event) -> Checked {
        let now_us = self.events.now_us();
        match event {
            Event::Tick { node, incarnation, shard } => {
                self.trace.event(now_us, 1, node as u64, shard as u64);
                self.tick(node, incarnation, shard)
            }
            Event::Turn { node, incarnation, shard } => {
                self.trace.event(now_us, 2, node as u64, shard as u64);
                self.turn(node, incarnation, shard)
            }
            Event::Alarm { node, incarnation, shard, alarm_us } => {
                self.trace.event(now_us, 10, node as u64, shard as u64);
                self.alarm(node, incarnation, shard, alarm_us);
                Ok(())
            }
            Event::DiskDone { node, shard, operation } => {
                self.trace.event(now_us, 3, (node << 8 | shard) as u64, operation);
                self.disk_done(node, shard, operation)
            }
            Event::Opened { node, incarnation, shard } => self.opened(node, incarnation, shard),
            Event::Maintain { node, incarnation } => self.maintain(node, incarnation),
            Event::Start { node, attempt } => self.start(node, attempt),
            Event::Resume { node, .. } if self.keeps_faults(node) => Ok(()),
            Event::Resume { node, incarnation } => self.resume(node, incarnation),
            Event::Arrive { link, side } => {
                self.trace.event(now_us, 4, link.0, side as u64);
                self.arrive(link, side)
            }
            Event::Frame { to, shard, datagram } => {
                self.trace.event(now_us, 5, to as u64, datagram);
                self.frame_arrived(to, shard, datagram)
            }
            Event::Link { .. }
            | Event::Greet { .. }
            | Event::LinkTimeout { .. }
            | Event::Close { .. }
            | Event::Housekeeping { .. }
            | Event::Kept { .. } => self.timer(event),
            Event::ClientTick { client, generation } => {
                self.trace.event(now_us, 6, client as u64, u64::from(generation));
                self.client_tick(client, generation)
            }
            Event::ClientAsk { client, generation } => self.client_ask(client, generation),
            Event::Nemesis => self.nemesis(),
            Event::Operator => {
                self.trace.event(now_us, 9, 0, 0);
                self.operator()
            }
            Event::Users => {
                self.trace.event(now_us, 11, 0, 0);
                self.change_users();
                Ok(())
            }
            Event::Pipelines | Event::Scripts => {
                self.redis_step(&event);
                Ok(())
            }
            Event::Backups { timer } => self.backups_timer(timer),
            Event::Tenant => self.tenant_step(),
            Event::Watchers => self.watchers_step(),
            Event::Probes => self.probes_step(),
            Event::Act(action) if self.stage == Stage::Majority && action != FaultAction::Handicap => Ok(()),
            Event::Act(action) => self.act(action),
            Event::Undo { undo, epoch } => self.undo(undo, epoch),
            Event::Check => self.check_all(),
        }
    }

    /// Gives one of the two Redis clients its turn.
    fn redis_step(&mut self, event: &Event) {
        match event {
            Event::Scripts => self.scripts_step(),
            _ => self.pipelines_step(),
        }
    }

    /// The checks of each second.
    fn check_all(&mut self) -> Checked {
        self.events.after(CHECK_US, Event::Check);
        self.note_shortage()?;
        self.reload_placements();
        self.judge_survival()?;
        self.checkers.each_second(&self.plan, &self.nodes, self.stage < Stage::Unlimited, self.events.now_us())?;
        self.checkers.compare(&self.nodes)
    }

    /// Schedules the arrivals that a network call returned.
    pub(crate) fn due(&mut self, due: impl IntoIterator<Item = Due>) {
        for (link, side, at_us) in due {
            self.events.at(at_us, Event::Arrive { link, side });
        }
    }

    fn arrive(&mut self, link: LinkId, side: Side) -> Checked {
        let now_us = self.now_us();
        let unreachable = self.is_unpowered(link, side);
        match self.network.arrive(link, side, unreachable, now_us) {
            Arrival::Part(part) => {
                let next = self.network.next_due(link, side);
                self.due(next);
                // The Redis protocol has no checksums.
                let is_spared =
                    self.pipelines.has_link(link) || self.scripts.has_link(link) || self.is_link_healed(link);
                let part = if is_spared { part } else { self.corrupted(part) };
                self.deliver(link, side, part)
            }
            Arrival::Later(at_us) => {
                self.events.at(at_us, Event::Arrive { link, side });
                Ok(())
            }
            Arrival::GivenUp => {
                let sender_is_there = self.network.link(link).is_some_and(|found| !found.has_left(side.other()));
                if sender_is_there {
                    let due = self.network.give_up(link, side, now_us);
                    self.due(due);
                    self.deliver(link, side.other(), Delivery::End)
                } else {
                    self.deliver(link, side, Delivery::End)
                }
            }
            Arrival::Nothing => {
                let next = self.network.next_due(link, side);
                self.due(next);
                Ok(())
            }
        }
    }

    fn is_unpowered(&self, link: LinkId, side: Side) -> bool {
        match self.network.link(link).map(|link| link.party(side)) {
            Some(Party::Shard { node, .. }) => !self.nodes[node].powered,
            _ => false,
        }
    }

    /// Bytes of a part, perhaps with a bit flipped on the way.
    fn corrupted(&mut self, part: Delivery) -> Delivery {
        let per_million = self.active_faults.corrupt_per_million;
        match part {
            Delivery::Bytes(mut bytes) if per_million > 0 && self.streams.host.chance(per_million) => {
                let bit = self.streams.host.below(bytes.len() as u64 * 8) as usize;
                bytes[bit / 8] ^= 1 << (bit % 8);
                self.statistics.corrupted_parts += 1;
                Delivery::Bytes(bytes)
            }
            part => part,
        }
    }

    /// A part of a stream reached its receiver.
    pub(crate) fn deliver(&mut self, link: LinkId, side: Side, part: Delivery) -> Checked {
        let Some(found) = self.network.link(link) else { return Ok(()) };
        match found.party(side) {
            Party::Client { .. } if self.pipelines.has_link(link) => self.pipeline_part(link, part),
            Party::Client { .. } if self.scripts.has_link(link) => self.script_part(link, part),
            Party::Client { .. } if self.backups.has_link(link) => self.backup_part(link, part),
            Party::Client { client, .. } if self.is_watch_link(client, link) => self.watcher_part(client, link, part),
            Party::Client { client, generation } => self.client_part(client, generation, link, part),
            Party::Shard { node, .. } if self.nodes[node].state == SimNodeState::Paused => {
                if let (Side::Acceptor, Delivery::Bytes(bytes)) = (side, &part) {
                    self.network.wait(link, side, bytes.len());
                }
                self.nodes[node].deferred.push(Deferred::Part(link, side, part));
                Ok(())
            }
            Party::Shard { node, incarnation, shard } => match side {
                Side::Acceptor => self.accepted_part(node, shard, link, part),
                Side::Dialer => self.dialed_part(node, incarnation, shard, link, part),
            },
        }
    }
}

/// Time between two comparisons of all replicas.
const CHECK_US: u64 = 1_000_000;
