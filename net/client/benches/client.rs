//! Measures what one put costs in the client core.

#![allow(clippy::unwrap_used, missing_docs, reason = "a benchmark may panic and has no callers")]

use criterion::{Bencher, Criterion, Throughput, criterion_group};
use ringraft_client::{Action, Core, Options, Submission};
use ringraft_net::frame;
use ringraft_net::handshake::{Acceptor, Identity};
use ringraft_net::limits::Limits;
use ringraft_net::wire::{self, NodeInfo, OperationRef, OperationResultRef, Position, Topology};

/// The allocator of a node.
#[global_allocator]
static ALLOCATOR: ringraft_heap::Allocator = ringraft_heap::Allocator;

const KEY: &[u8] = b"key-0123456789ab";
const VALUE: [u8; 128] = [0x5A; 128];
const POSITION: Position = Position { group: 3, index: 1_000_000, position: 7 };

/// A core that has its cluster and a session, connected to nothing.
fn ready_core() -> (Core, ringraft_client::ConnectionId) {
    let address = "127.0.0.1:7000";
    let options = Options { endpoints: vec![address.parse().unwrap()], ..Options::default() };
    let mut core = Core::new(options).unwrap();
    core.start(0);
    let Some(Action::Connect { connection, .. }) = core.poll_action() else { panic!("it connects") };
    core.connected(connection, 0);
    let identity = Identity {
        cluster: [1; 16],
        node: 1,
        shard: 0,
        config_digest: 0,
        members: vec![1],
        removed: vec![],
        ..Identity::default()
    };
    let nodes = vec![NodeInfo { node: 1, addresses: vec![address.to_owned()] }];
    let topology = Topology { epoch: 1, groups: 1, shards: 1, nodes, leaders: vec![Some(1)] };
    let mut answer = Vec::new();
    let hello = core.outgoing(connection).unwrap();
    Acceptor::new(&identity).receive(hello.pending(), || topology, &mut answer).unwrap();
    hello.sent(hello.pending().len());
    core.receive(connection, &answer, 0);
    (core, connection)
}

/// Puts through the client core: submit, bytes out, reply in, completion out.
fn puts(bencher: &mut Bencher<'_>) {
    let (mut core, connection) = ready_core();
    let operation = [OperationRef::Put { key: KEY, value: &VALUE }];
    let mut replies = Vec::new();
    let mut turn = |core: &mut Core, requests: u64, result: OperationResultRef<'_>| {
        for tag in 0..requests {
            core.submit(&Submission::new(tag, &operation), 10).unwrap();
        }
        while core.next_writable().is_some() {}
        let outgoing = core.outgoing(connection).unwrap();
        replies.clear();
        let mut sent = outgoing.pending();
        while let Some(parsed) = frame::parse(sent, &Limits::CLIENT).unwrap() {
            wire::append_done(&mut replies, parsed.correlation, POSITION, 5, result);
            sent = &sent[parsed.total_bytes..];
        }
        outgoing.sent(outgoing.pending().len());
        core.receive(connection, &replies, 20);
        let mut completed = 0;
        while let Some(completion) = core.next_completion() {
            completed += u64::from(completion.result.is_ok());
        }
        completed
    };
    turn(&mut core, 1, OperationResultRef::Session { client: 5 });
    turn(&mut core, 0, OperationResultRef::Put { replaced: true });
    bencher.iter(|| assert_eq!(turn(&mut core, 64, OperationResultRef::Put { replaced: true }), 64));
}

fn client(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("client");
    group.throughput(Throughput::Elements(64));
    group.bench_function("64_puts_in_a_session", puts);
    group.finish();
}

criterion_group!(benches, client);

fn main() {
    ringraft_heap::start_purging().expect("a thread");
    benches();
    Criterion::default().configure_from_args().final_summary();
}
