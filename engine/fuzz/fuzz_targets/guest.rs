//! Connections send arbitrary input to a secured node, before and after authentication. None may make it panic, exhaust
//! its memory or exceed the user's permissions.
//!
//! Frames have valid checksums, so that their contents are parsed. They arrive in pieces.
#![no_main]

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use libfuzzer_sys::arbitrary::{Result, Unstructured};
use libfuzzer_sys::fuzz_target;
use ringraft_access::{AccessRole, Document, KeyRight, User};
use ringraft_engine::ports::io::Now;
use ringraft_engine::server::{AcceptedConnection, AfterReceive, Greeting, Local, Proof, ShardServer};
use ringraft_engine::shard::board::NodeBoard;
use ringraft_engine::shard::{SecuritySettings, Shard, ShardSettings};
use ringraft_engine::topology::Topology;
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::{self, FrameKind};
use ringraft_net::tls::{self, Mode, Proven};
use ringraft_net::wire::{
    AdminRequest, CLIENT_PROTOCOL_VERSION, Consistency, Hello, Operation, Request, Role as Who, WatchRequest,
};
use ringraft_raft::{Config, NodeId};
use ringraft_wal::mem::MemDisk;
use ringraft_wal::{WalConfig, WalIdentity};

const CLUSTER: [u8; 16] = [1; 16];
/// The wall-clock time at the start.
const START_MS: u64 = 1_700_000_000_000;
const STEPS_MAX: usize = 300;
const GUESTS_MAX: usize = 3;
/// The one key that the user may write.
const OWN_KEY: &[u8] = b"shop/k";
/// Maximum bytes queued for a connection that reads nothing.
const WAITING_BYTES_MAX: usize = 1 << 20;

fn wal_config() -> ringraft_wal::ValidConfig {
    let config = WalConfig {
        block_bytes: 512,
        segment_bytes: 64 * 512,
        segments_max: 8,
        segments_ready: 1,
        batch_bytes_max: 4 * 512,
        record_bytes_max: 16 * 512,
        flushes_in_flight_max: 2,
        backlog_bytes_max: 64 << 10,
        cache_bytes_max: 1 << 10,
    };
    config.validate(WalIdentity { cluster: CLUSTER, node: 1, shard: 0 }).expect("valid")
}

fn server() -> ShardServer<usize> {
    let topology = Topology::initial([(NodeId(1), vec![String::from("n1:1")])], 1, 1, 1).expect("valid");
    let mut settings = ShardSettings::new(NodeId(1), 0, Arc::new(topology));
    settings.consensus = Config {
        election_ticks_min: 4,
        election_ticks_max: 8,
        heartbeat_ticks: 1,
        append_bytes_max: 8 << 10,
        inflight_bytes_max: 16 << 10,
        catch_up_bytes_per_tick: 64,
        uncommitted_bytes_max: 16 << 10,
        lease_drift_percent: 10,
        ..settings.consensus
    };
    settings.entry_bytes_max = 4 << 10;
    (settings.live.proposals_max, settings.live.connections_max) = (20, GUESTS_MAX + 1);
    (settings.live.reply_bytes_max, settings.live.commit_delay_max_us) = (4 << 10, 0);
    settings.security =
        SecuritySettings { cluster: CLUSTER, tls: Mode::Require, first_users: None, random: Some(|| 0x5eed) };
    let disk = MemDisk::new(&wal_config(), 2);
    let recovered = disk.recover(&wal_config()).expect("an empty log");
    let shard = Shard::from_log(settings, wal_config(), recovered, BTreeMap::new(), Box::new(disk)).expect("settings");
    let local = Local {
        cluster: CLUSTER,
        node: 1,
        shard: 0,
        config_digest: 9,
        instance: 11,
        connections_per_address_max: GUESTS_MAX,
        stop_ticks_max: 10,
    };
    ShardServer::new(shard, local)
}

/// One connection.
struct Talk {
    guest: AcceptedConnection<usize>,
    received: ReceiveBuffer,
    is_known: bool,
}

struct World {
    server: ShardServer<usize>,
    board: NodeBoard,
    talks: BTreeMap<usize, Talk>,
    next: usize,
    now_us: u64,
}

impl World {
    /// A cluster of one node in which `shop` may read and write the keys under `shop/`.
    fn secured() -> Self {
        let server = server();
        let board = NodeBoard::new(Arc::clone(server.shard().topology())).with_users(CLUSTER, None);
        let mut world = Self { server, board, talks: BTreeMap::new(), next: 0, now_us: 0 };
        world.pass(60);
        let role = AccessRole {
            keys: BTreeMap::from([(String::from("shop/"), BTreeSet::from([KeyRight::Read, KeyRight::Write]))]),
            ..AccessRole::default()
        };
        let user = User { roles: BTreeSet::from([String::from("shop")]), ..User::default() };
        let document = Document {
            epoch: 1,
            enforced: true,
            roles: BTreeMap::from([(String::from("shop"), role)]),
            users: BTreeMap::from([(String::from("shop"), user)]),
            ..Document::default()
        };
        let node = world.meet(Proof::Given(Proven::named([tls::name(CLUSTER, None)])));
        let mut bytes = Vec::new();
        hello().append_frame(&mut bytes);
        world.receive(node, &bytes);
        bytes.clear();
        AdminRequest::SetAccess { text: document.encode() }.append_frame(&mut bytes, 1);
        world.receive(node, &bytes);
        world.pass(20);
        assert!(world.server.shard().access().is_enforced(), "the users are in force");
        world.leave(node);
        world
    }

    fn keys(&self) -> u64 {
        self.server.shard().status().groups.iter().map(|group| group.keys).sum()
    }

    fn now(&self) -> Now {
        Now { clock_us: self.now_us, unix_ms: START_MS + self.now_us / 1_000 }
    }

    fn pass(&mut self, ticks: u32) {
        for _ in 0..ticks {
            self.now_us += 25_000;
            self.server.tick(self.now());
            self.server.exchange(&mut self.board);
            self.turn();
        }
    }

    /// Completes all disk operations and delivers all pending output.
    fn turn(&mut self) {
        for _ in 0..4 {
            let mut done = Vec::new();
            while !self.server.shard_mut().disk::<MemDisk>().pending().is_empty() {
                done.push(self.server.shard_mut().disk::<MemDisk>().finish(0));
            }
            self.server.turn(self.now(), done.into_iter()).expect("guests do not end a node");
            while let Some(buffer) = self.server.next_outgoing() {
                let count = buffer.unsent().len();
                assert!(count <= WAITING_BYTES_MAX, "{count} bytes wait for one guest");
                self.server.sent(buffer, count);
            }
            while self.server.next_command().is_some() {}
        }
    }

    fn meet(&mut self, proof: Proof) -> usize {
        self.next += 1;
        let address = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1 + (self.next % 3) as u8));
        let mut guest = self.server.accepted(self.next, (address, 0).into(), IpAddr::V4(Ipv4Addr::new(10, 0, 0, 9)));
        guest.prove(proof);
        self.talks.insert(self.next, Talk { guest, received: ReceiveBuffer::new(), is_known: false });
        self.next
    }

    fn leave(&mut self, id: usize) {
        if let Some(talk) = self.talks.remove(&id) {
            self.server.left(talk.guest);
        }
    }

    fn receive(&mut self, id: usize, bytes: &[u8]) {
        let now = self.now();
        let Some(talk) = self.talks.get_mut(&id) else { return };
        talk.received.extend(bytes);
        if !talk.is_known {
            let mut answer = Vec::new();
            let greeting =
                self.server.greet(&mut talk.guest, &mut talk.received, &mut self.board, self.now_us, &mut answer);
            match greeting {
                Greeting::Read | Greeting::Wait => return,
                Greeting::Stays => talk.is_known = true,
                Greeting::Refused => return self.leave(id),
            }
        }
        let taken = self.server.received(&mut talk.guest, &mut talk.received, bytes.len(), now);
        if taken == AfterReceive::Over {
            self.leave(id);
        }
    }

    fn step(&mut self, input: &mut Unstructured<'_>) -> Result<()> {
        let known: Vec<usize> = self.talks.keys().copied().collect();
        match input.int_in_range(0..=9)? {
            0 if known.len() < GUESTS_MAX => {
                let all = tls::name(CLUSTER, None);
                let proof = match input.int_in_range(0..=3)? {
                    0 => Proof::Missing,
                    1 => Proof::Given(Proven::named([format!("user-bob.{all}")])),
                    _ => Proof::Given(Proven::named([format!("user-shop.{all}")])),
                };
                let id = self.meet(proof);
                if input.ratio(3, 4)? {
                    let mut bytes = Vec::new();
                    hello().append_frame(&mut bytes);
                    self.receive(id, &bytes);
                }
            }
            1 if !known.is_empty() => self.leave(*input.choose(&known)?),
            2 => self.pass(input.int_in_range(1..=5)?),
            _ if !known.is_empty() => {
                let (id, bytes) = (*input.choose(&known)?, frame(input)?);
                let at = input.int_in_range(0..=bytes.len())?;
                self.receive(id, &bytes[..at]);
                self.receive(id, &bytes[at..]);
            }
            _ => {}
        }
        self.turn();
        Ok(())
    }
}

fn hello() -> Hello {
    Hello {
        cluster: CLUSTER,
        protocol: CLIENT_PROTOCOL_VERSION,
        role: Who::Client,
        node: 0,
        shard: 0,
        to_node: 0,
        to_shard: u16::MAX,
        config_digest: 0,
    }
}

fn key(input: &mut Unstructured<'_>) -> Result<Vec<u8>> {
    Ok(match input.int_in_range(0..=3)? {
        0 => b"other".to_vec(),
        1 => b"\0ringraft/access".to_vec(),
        2 if input.ratio(1, 4)? => input.arbitrary::<[u8; 3]>()?.to_vec(),
        _ => OWN_KEY.to_vec(),
    })
}

fn operation(input: &mut Unstructured<'_>) -> Result<Operation> {
    let key = key(input)?;
    Ok(match input.int_in_range(0..=6)? {
        0 => Operation::Get { key },
        1 => Operation::Delete { key },
        2 => Operation::OpenSession { group: input.int_in_range(0..=1)? },
        3 => Operation::CompareAndSet { key, expected: input.arbitrary()?, value: input.arbitrary()? },
        4 => Operation::CompareVersion { key, version: input.int_in_range(0..=3)?, value: input.arbitrary()? },
        5 => {
            Operation::Range { group: 0, start: key, end: input.arbitrary()?, limit: 3, keys_only: input.arbitrary()? }
        }
        _ => Operation::Put { key, value: input.arbitrary()? },
    })
}

fn frame(input: &mut Unstructured<'_>) -> Result<Vec<u8>> {
    let (mut bytes, correlation) = (Vec::new(), input.arbitrary()?);
    match input.int_in_range(0..=9)? {
        0..=4 => {
            let mut operations = Vec::new();
            for _ in 0..input.int_in_range(0..=3)? {
                operations.push(operation(input)?);
            }
            let (client, sequence) = (input.int_in_range(0..=0x3_0001)?, input.int_in_range(0..=4)?);
            let client = if input.arbitrary()? { 0 } else { client };
            let consistency = *input.choose(&[Consistency::Linearizable, Consistency::Stale, Consistency::Follower])?;
            Request { client, sequence, acknowledged: 0, consistency, operations }
                .append_frame(&mut bytes, correlation);
        }
        5 => {
            let request = match input.int_in_range(0..=4)? {
                0 => AdminRequest::SetAccess { text: input.arbitrary()? },
                1 => AdminRequest::SetAccess { text: Document { epoch: 2, ..Document::default() }.encode() },
                2 => AdminRequest::AddNode { node: 2, addresses: vec![String::from("n2:1")], instance: 3 },
                3 => AdminRequest::RemoveNode { node: 1 },
                _ => AdminRequest::Snapshot { group: input.int_in_range(0..=1)? },
            };
            request.append_frame(&mut bytes, correlation);
        }
        6 => {
            WatchRequest { group: 0, from: input.int_in_range(0..=9)?, prefix: key(input)? }
                .append_frame(&mut bytes, correlation);
        }
        7 => drop(hello().append_frame(&mut bytes)),
        8 => {
            let mut writer = frame::begin(&mut bytes, *input.choose(&FrameKind::ALL)?, correlation);
            writer.bytes().extend_from_slice(&input.arbitrary::<Vec<u8>>()?);
            writer.end_head();
            writer.bytes().extend_from_slice(&input.arbitrary::<Vec<u8>>()?);
            writer.finish();
        }
        _ => bytes = input.arbitrary()?,
    }
    Ok(bytes)
}

fuzz_target!(|data: &[u8]| {
    let mut world = World::secured();
    let keys = world.keys();
    let mut input = Unstructured::new(data);
    for _ in 0..STEPS_MAX {
        if input.is_empty() || world.step(&mut input).is_err() {
            break;
        }
    }
    world.pass(2);
    assert!(world.server.shard().access().is_enforced(), "nobody changed the users");
    assert!(world.keys() <= keys + 1, "somebody wrote what he may not write");
});
