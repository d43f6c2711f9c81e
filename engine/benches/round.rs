//! The CPU time of a whole commit round: from the bytes of a client's puts to the bytes of their replies.
//!
//! Three real shards, a leader and two followers, run in turn on one thread. They exchange the bytes of the wire, and
//! write their logs to disks in memory. So the time is the sum of all three, without system calls and without waits.
//!
//! ```text
//!   measured       admit, propose, append and send; on each follower append and answer; commit, apply and reply
//!   not measured   the client, which encodes the puts and checks each reply; the ticks between the rounds
//! ```

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group};
use ringraft_engine::ports::io::Now;
use ringraft_engine::shard::ShardSettings;
use ringraft_engine::topology::Topology;
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::wire::{Operation, OperationResult, Outcome, PROTOCOL_VERSION, Request};
use ringraft_raft::{NodeId, Role};
use ringraft_sim::kit::{Answers, TestShard};
use ringraft_wal::mem::MemDisk;
use ringraft_wal::{WalConfig, WalIdentity};

/// The allocator of a node.
#[global_allocator]
static ALLOCATOR: ringraft_heap::Allocator = ringraft_heap::Allocator;

const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const KEYS: u64 = 10_000;
const VALUE_BYTES: usize = 128;
/// The shards' clock advances by one tick after this many rounds, and stands still otherwise.
const ROUNDS_PER_TICK: u64 = 25;
/// A run writes gigabytes. Small segments and early snapshots let the logs reuse their memory.
const SEGMENT_BYTES: u64 = 8 << 20;
/// The bound of the ticks of an election, and of the turns until all shards are idle.
const STEPS_MAX: usize = 1_000;

/// Three shards with one group.
struct Cluster {
    shards: [TestShard; 3],
    leader: usize,
    clock_us: u64,
    tick_us: u64,
    /// The leader's connection to its client.
    requests: ReceiveBuffer,
    replies: Vec<u8>,
}

impl Cluster {
    /// Starts the shards, and lets them elect a leader.
    fn start() -> Self {
        let addresses = NODES.map(|node| (node, vec![format!("127.0.0.1:{}", node.0)]));
        let topology = Arc::new(Topology::initial(addresses, 1, 1, 3).expect("a topology"));
        let settings = NODES.map(|node| ShardSettings::new(node, 0, Arc::clone(&topology)));
        let tick_us = settings[0].consensus.tick_us;
        let shards = settings.map(start_shard);
        let mut cluster =
            Self { shards, leader: 0, clock_us: 0, tick_us, requests: ReceiveBuffer::new(), replies: Vec::new() };

        let leads = |node: &TestShard| node.shard.group_views().any(|view| view.role == Role::Leader && view.serving);
        for _ in 0..STEPS_MAX {
            cluster.tick();
            if let Some(leader) = cluster.shards.iter().position(leads) {
                return Self { leader, ..cluster };
            }
        }
        panic!("no leader after {STEPS_MAX} ticks");
    }

    /// Turns `requests` into `replies`.
    fn round(&mut self) {
        let leader = &mut self.shards[self.leader];
        leader.shard.client_bytes(leader.client, &mut self.requests).expect("valid frames");

        self.settle();

        // Like the host, swap two buffers. `TestShard::next_replied` would make the shard allocate one for each round.
        let clients = self.shards[self.leader].shard.clients();
        let client = clients.next_dirty().expect("the round ends with replies");
        assert!(clients.take_outgoing(client, &mut self.replies), "the connection stays open");
    }

    fn tick(&mut self) {
        self.clock_us += self.tick_us;
        let now = Now { clock_us: self.clock_us, unix_ms: 1_700_000_000_000 + self.clock_us / 1_000 };
        for node in &mut self.shards {
            node.shard.observe_time(now);
            node.shard.tick();
        }
        self.settle();
    }

    /// Gives a turn to each shard that has input or work, as its host would, until none has.
    fn settle(&mut self) {
        let mut is_due = [true; NODES.len()];
        for _ in 0..STEPS_MAX {
            for from in (self.leader..NODES.len()).chain(0..self.leader) {
                if is_due[from] {
                    self.turn(from, &mut is_due);
                }
            }
            if !is_due.contains(&true) {
                return;
            }
        }
        panic!("the shards are not idle after {STEPS_MAX} turns");
    }

    fn turn(&mut self, from: usize, is_due: &mut [bool]) {
        let node = &mut self.shards[from];
        node.turn().expect("the shard runs");
        is_due[from] = node.shard.wants_turn() || !node.shard.disk::<MemDisk>().pending().is_empty();

        while let Some((to, bytes)) = self.shards[from].next_sent() {
            let to = to.0 as usize - 1;
            let taken = self.shards[to].shard.peer_bytes(NODES[from], &bytes).expect("valid frames");
            assert_eq!(taken, bytes.len(), "whole frames");
            is_due[to] = true;
        }
    }

    /// Checks that the followers have done their part too.
    fn assert_replicas_are_equal(&mut self) {
        for _ in 0..STEPS_MAX {
            // They learn of the last commit from a heartbeat.
            self.tick();
            let states = self.shards.each_ref().map(|node| node.shard.status().groups.remove(0));
            if states.iter().all(|state| state.state_hash == states[self.leader].state_hash) {
                return;
            }
        }
        panic!("the replicas differ after {STEPS_MAX} ticks");
    }
}

/// A shard with a node's defaults, except as the bench needs, and with links to the two others.
fn start_shard(mut settings: ShardSettings) -> TestShard {
    // No time passes in a round, so no request may be held for company.
    settings.live.commit_delay_max_us = 0;
    settings.live.snapshots.log_bytes = 4 * SEGMENT_BYTES;

    let own = settings.node;
    let config = WalConfig { segment_bytes: SEGMENT_BYTES, ..WalConfig::default() };
    let config = config.validate(WalIdentity { node: own.0, ..WalIdentity::default() }).expect("valid");
    let mut node = TestShard::start(settings, &config, MemDisk::new(&config, 3)).expect("it starts");

    for peer in NODES.into_iter().filter(|peer| *peer != own) {
        node.shard.peer_connected(peer, PROTOCOL_VERSION);
    }
    node
}

/// A client with a session, which sends its next batch when the last one is answered.
struct Client {
    cluster: Cluster,
    answers: Answers,
    session: u64,
    sequence: u64,
    rounds: u64,
}

impl Client {
    /// Starts a cluster and puts every key, so that the state no longer grows.
    fn start() -> Self {
        let mut client =
            Self { cluster: Cluster::start(), answers: Answers::default(), session: 0, sequence: 0, rounds: 0 };

        client.send(&Request { operations: vec![Operation::OpenSession { group: 0 }], ..Request::default() });
        client.cluster.round();
        let results = client.results();
        let [OperationResult::Session { client: session }] = results[..] else { panic!("no session: {results:?}") };
        client.session = session;

        while client.sequence < KEYS {
            client.put(100);
        }
        client
    }

    /// Commits this many puts in one round, and returns the time of the round.
    fn put(&mut self, puts: u64) -> Duration {
        let acknowledged = self.sequence + 1;
        for _ in 0..puts {
            self.sequence += 1;
            // A multiplicative walk: neighbours in the log are far apart in memory.
            let key = format!("key:{:012}", self.sequence * 7_919 % KEYS).into_bytes();
            let operations = vec![Operation::Put { key, value: vec![self.sequence as u8; VALUE_BYTES] }];
            let (client, sequence) = (self.session, self.sequence);
            self.send(&Request { client, sequence, acknowledged, operations, ..Request::default() });
        }

        let start = Instant::now();
        self.cluster.round();
        let measured = start.elapsed();

        let results = self.results();
        let done = results.iter().filter(|result| matches!(result, OperationResult::Put { .. })).count();
        assert_eq!(done as u64, puts, "every put is answered in its round");

        // Snapshots begin in ticks, and without them the logs would fill the memory.
        self.rounds += 1;
        if self.rounds.is_multiple_of(ROUNDS_PER_TICK) {
            self.cluster.tick();
        }
        measured
    }

    fn send(&mut self, request: &Request) {
        let (_, frame) = self.answers.ask(|out, correlation| _ = request.append_frame(out, correlation));
        self.cluster.requests.extend(&frame);
    }

    /// The results in the replies of the last round. All must be successes.
    fn results(&mut self) -> Vec<OperationResult> {
        self.answers.take(&self.cluster.replies).expect("valid replies");
        self.cluster.replies.clear();

        let replies = std::mem::take(&mut self.answers.replies);
        let entries: BTreeSet<u64> = replies.values().map(|reply| reply.position.index).collect();
        let results = replies.into_values().flat_map(|reply| match reply.outcome {
            Outcome::Done(results) => results,
            refusal => panic!("a request failed: {refusal:?}"),
        });
        let results = results.collect();

        assert_eq!(entries.len(), 1, "the requests of a round share one entry");
        results
    }
}

fn commit_round(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("commit_round");
    for puts in [1, 16, 256] {
        // Criterion calls the closure only for a bench that it runs, so that is where the cluster starts.
        let mut client = None;
        group.throughput(Throughput::Elements(puts));
        group.bench_function(BenchmarkId::from_parameter(puts), |bencher| {
            let client = client.get_or_insert_with(Client::start);
            bencher.iter_custom(|rounds| (0..rounds).map(|_| client.put(puts)).sum());
        });
        if let Some(mut client) = client {
            client.cluster.assert_replicas_are_equal();
        }
    }
    group.finish();
}

criterion_group!(benches, commit_round);

fn main() {
    ringraft_heap::start_purging().expect("a thread");
    benches();
    Criterion::default().configure_from_args().final_summary();
}
