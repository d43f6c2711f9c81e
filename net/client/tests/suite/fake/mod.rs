//! A fake cluster for client tests: nodes without consensus, one shared state, and a script of faults.
//!
//! Invariant: it follows the exactly-once rules of sessions, like a correct cluster.

use ringraft_net::{
    frame::{self, FrameKind},
    handshake::{Acceptor, Identity},
    keys::LEADER_CHECK,
    limits::Limits,
    redis::strings,
    slots,
    wire::{
        self, AdminReply, AdminRequest, Consistency, NodeInfo, Operation, OperationResult, Outcome, Position, Reply,
        Request, Topology, WatchEnd, WatchEventRef, WatchRequest,
    },
};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;

/// What the fake does with one request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// Applies it and answers.
    Apply,
    /// Does not apply it and answers this.
    Answer(Outcome),
    /// Applies it and does not answer.
    ApplySilently,
    /// Neither applies it nor answers.
    Ignore,
    /// Does not apply it; the connection breaks.
    Break,
    /// Applies it; the connection breaks before the answer.
    ApplyAndBreak,
}

/// One session of a group.
#[derive(Debug, Default)]
struct Session {
    answers: BTreeMap<u64, Reply>,
    acknowledged: u64,
}

/// A request as received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Received {
    pub(crate) node: u64,
    pub(crate) shard: u16,
    pub(crate) request: Request,
}

/// Nodes, shards, groups, and one state for all.
pub(crate) struct Cluster {
    pub(crate) id: [u8; 16],
    pub(crate) topology: Topology,
    /// The outdated topologies that some nodes still report.
    pub(crate) behind: BTreeMap<u64, Topology>,
    pub(crate) leaders: Vec<u64>,
    pub(crate) store: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The version of every key that was ever set.
    pub(crate) versions: BTreeMap<Vec<u8>, u64>,
    /// How often each put value was applied.
    pub(crate) applied: BTreeMap<Vec<u8>, u32>,
    pub(crate) received: Vec<Received>,
    /// How to handle the next requests, except `OpenSession` and leader checks. If empty, requests are applied.
    pub(crate) script: VecDeque<Verdict>,
    /// The nodes that give every request the same answer, whatever the script says.
    pub(crate) fixed_answers: BTreeMap<u64, Outcome>,
    /// If set, every `OpenSession` is refused as `Unavailable` with this message.
    pub(crate) no_sessions: Option<String>,
    /// Refuses leader checks, as older releases do.
    pub(crate) is_old: bool,
    /// Answers status requests with replies, and requests with statuses.
    pub(crate) confused: bool,
    /// Nodes that have replicas to watch; `None`: all.
    pub(crate) watched_at: Option<BTreeSet<u64>>,
    /// The reply to a watch: its `next` index and the encoded changes.
    pub(crate) watch_answer: (u64, Vec<u8>),
    /// Whether `Welcome` lists the leaders.
    pub(crate) reports_leaders: bool,
    sessions: BTreeMap<(u32, u64), Session>,
    index: u64,
}

impl Cluster {
    /// Nodes 1..=nodes at the given addresses, `addresses[node][shard]`.
    pub(crate) fn new(groups: u32, addresses: &[Vec<SocketAddr>]) -> Self {
        let node_info = |(node, shards): (u64, &Vec<SocketAddr>)| NodeInfo {
            node,
            addresses: shards.iter().map(ToString::to_string).collect(),
        };
        Self {
            id: [7; 16],
            topology: Topology {
                epoch: 1,
                groups,
                shards: addresses[0].len() as u16,
                nodes: (1..).zip(addresses).map(node_info).collect(),
                leaders: vec![None; groups as usize],
            },
            behind: BTreeMap::new(),
            leaders: vec![1; groups as usize],
            store: BTreeMap::new(),
            versions: BTreeMap::new(),
            applied: BTreeMap::new(),
            received: Vec::new(),
            script: VecDeque::new(),
            no_sessions: None,
            confused: false,
            watched_at: None,
            watch_answer: (1, Vec::new()),
            reports_leaders: true,
            is_old: false,
            fixed_answers: BTreeMap::new(),
            sessions: BTreeMap::new(),
            index: 0,
        }
    }

    pub(crate) fn identity(&self, node: u64, shard: u16) -> Identity {
        let members = self.topology.nodes.iter().map(|info| info.node).collect();
        Identity {
            cluster: self.id,
            node,
            shard,
            config_digest: 5,
            members,
            removed: Vec::new(),
            ..Identity::default()
        }
    }

    /// Forgets all sessions, as if they had expired.
    pub(crate) fn expire_sessions(&mut self) {
        self.sessions.clear();
    }

    pub(crate) fn sessions(&self) -> usize {
        self.sessions.len()
    }

    fn reported_topology(&self, node: u64) -> Topology {
        let mut topology = self.behind.get(&node).unwrap_or(&self.topology).clone();
        if self.reports_leaders {
            topology.leaders = self.leaders.iter().map(|&leader| Some(leader)).collect();
        }
        topology
    }

    /// The one answer to a watch.
    fn watch(&self, node: u64, request: &WatchRequest, correlation: u32, out: &mut Vec<u8>) {
        let (group, (next, items)) = (request.group, &self.watch_answer);
        let event = if self.watched_at.as_ref().is_none_or(|nodes| nodes.contains(&node)) {
            WatchEventRef::Changes { group, next: *next, items }
        } else {
            WatchEventRef::Ended { group, end: WatchEnd::NotHere, index: 0, message: "another node has it" }
        };
        event.append_frame(out, correlation);
    }

    fn administrate(&mut self, node: u64, request: &AdminRequest) -> AdminReply {
        let AdminRequest::Transfer { group, to } = *request else { panic!("the fake knows only transfers") };
        let leader = &mut self.leaders[group as usize];
        if *leader != node {
            return AdminReply::NotLeader { group, leader: Some(*leader) };
        }
        *leader = to;
        AdminReply::Transferred { group, leader: to, term: 8 }
    }

    fn request(&mut self, node: u64, shard: u16, request: &Request) -> (Option<Reply>, bool) {
        self.received.push(Received { node, shard, request: request.clone() });
        let verdict = match &request.operations[..] {
            [Operation::OpenSession { .. }] => {
                self.no_sessions.clone().map(|message| Verdict::Answer(Outcome::Unavailable { message }))
            }
            [Operation::Range { start, .. }] if start == LEADER_CHECK.0 => {
                self.is_old.then(|| Verdict::Answer(Outcome::BadRequest { message: String::from("a reserved key") }))
            }
            _ => self.script.pop_front(),
        };
        let verdict = verdict.unwrap_or(Verdict::Apply);
        let answer = |outcome| Some(Reply { position: Position::default(), outcome, term: 0 });
        match self.fixed_answers.get(&node).cloned().map_or(verdict, Verdict::Answer) {
            Verdict::Apply => (Some(self.route(node, shard, request)), false),
            Verdict::Answer(outcome) => (answer(outcome), false),
            Verdict::ApplySilently => {
                self.route(node, shard, request);
                (None, false)
            }
            Verdict::Ignore => (None, false),
            Verdict::Break => (None, true),
            Verdict::ApplyAndBreak => {
                self.route(node, shard, request);
                (None, true)
            }
        }
    }

    fn route(&mut self, node: u64, shard: u16, request: &Request) -> Reply {
        let refs: Vec<_> = request.operations.iter().map(Operation::as_operation_ref).collect();
        let outcome = match wire::group_of_operations(refs, self.topology.groups) {
            Err(error) => Outcome::BadRequest { message: error.to_string() },
            Ok(group) => {
                let home = slots::shard_of_group(group, self.topology.shards);
                let leader = self.leaders[group as usize];
                let follows = request.consistency == Consistency::Follower;
                if home != shard {
                    let own = self.topology.nodes.iter().find(|info| info.node == node).expect("a member");
                    let address = own.addresses[usize::from(home)].clone();
                    Outcome::Moved { group, node, shard: home, address }
                } else if leader != node && request.consistency != Consistency::Stale && !follows {
                    Outcome::NotLeader { group, leader: (leader != 0).then_some(leader) }
                } else {
                    return self.apply(group, request);
                }
            }
        };
        Reply { position: Position::default(), outcome, term: 0 }
    }

    fn apply(&mut self, group: u32, request: &Request) -> Reply {
        let key = (group, request.client);
        if request.client != 0 {
            let Some(session) = self.sessions.get_mut(&key) else {
                return Reply { position: Position::default(), outcome: Outcome::SessionExpired, term: 0 };
            };
            session.acknowledged = session.acknowledged.max(request.acknowledged);
            let acknowledged = session.acknowledged;
            session.answers.retain(|&sequence, _| sequence >= acknowledged);
            if let Some(reply) = session.answers.get(&request.sequence) {
                return reply.clone();
            }
            if request.sequence < acknowledged {
                return Reply { position: Position::default(), outcome: Outcome::TooStale, term: 0 };
            }
        }
        self.index += 1;
        let holds = |operation: &Operation| match operation {
            Operation::Check { key, version } => self.version(key) == *version,
            _ => true,
        };
        let is_checked = request.operations.iter().all(holds);
        let results = request.operations.iter().map(|operation| match operation {
            Operation::Check { .. } => self.execute(group, operation),
            _ if is_checked => self.execute(group, operation),
            _ => OperationResult::NotApplied,
        });
        let results = results.collect();
        let reply = Reply {
            position: Position { group, index: self.index, position: 0 },
            outcome: Outcome::Done(results),
            term: 7,
        };
        if let Some(session) = self.sessions.get_mut(&key).filter(|_| request.client != 0) {
            session.answers.insert(request.sequence, reply.clone());
        }
        reply
    }

    fn set(&mut self, key: &[u8], value: &[u8]) -> bool {
        self.versions.insert(key.to_vec(), self.index << 16);
        self.store.insert(key.to_vec(), value.to_vec()).is_some()
    }

    /// Executes the commands for counters and locks.
    fn carry_out(&mut self, text: &[u8]) -> OperationResult {
        let words: Vec<&[u8]> = strings(text).expect("a command").collect();
        let current = self.store.get(words[1]).cloned();
        let number = |text: &[u8]| String::from_utf8_lossy(text).parse::<i64>();
        let reply = match (words[0], &current) {
            (b"INCRBY", _) => match current.as_deref().map_or(Ok(0), number) {
                Ok(value) => {
                    let sum = value + number(words[2]).expect("a number");
                    self.set(words[1], sum.to_string().as_bytes());
                    format!(":{sum}\r\n")
                }
                Err(_) => String::from("-ERR value is not an integer or out of range\r\n"),
            },
            (b"SET", None) => {
                self.set(words[1], words[2]);
                String::from("+OK\r\n")
            }
            _ => String::from("_\r\n"),
        };
        OperationResult::Reply(reply.into_bytes())
    }

    fn version(&self, key: &[u8]) -> u64 {
        if self.store.contains_key(key) { self.versions[key] } else { 0 }
    }

    fn execute(&mut self, group: u32, operation: &Operation) -> OperationResult {
        match operation {
            Operation::CompareVersion { key, version, value } => {
                let swapped = self.version(key) == *version;
                match value {
                    Some(value) if swapped => _ = self.set(key, value),
                    None if swapped => _ = self.store.remove(key),
                    _ => {}
                }
                OperationResult::ComparedVersion { swapped, version: self.version(key) }
            }
            Operation::Range { group, start, end, limit, .. } => {
                let inside = |key: &&Vec<u8>| *key >= start && (end.is_empty() || *key < end);
                let here = |key: &&Vec<u8>| slots::group_of_key(key, self.topology.groups) == *group;
                let keys: Vec<_> = self.store.keys().filter(inside).filter(here).collect();
                let mut items = Vec::new();
                for key in keys.iter().take(*limit as usize) {
                    let (value, version) = (Some(&self.store[*key][..]), self.version(key));
                    wire::items::push(&mut items, &wire::items::ItemRef { key, value, version });
                }
                OperationResult::Items { items, more: keys.len() > *limit as usize }
            }
            Operation::Put { key, value } => {
                *self.applied.entry(value.clone()).or_default() += 1;
                OperationResult::Put { replaced: self.set(key, value) }
            }
            Operation::Get { key } => OperationResult::Value(self.store.get(key).cloned()),
            Operation::Delete { key } => OperationResult::Deleted { existed: self.store.remove(key).is_some() },
            Operation::CompareAndSet { key, expected, value } => {
                let current = self.store.get(key).cloned();
                let swapped = current == *expected;
                if swapped {
                    self.set(key, value);
                }
                OperationResult::Compared { swapped, current: if swapped { None } else { current } }
            }
            Operation::OpenSession { .. } => {
                self.sessions.insert((group, self.index), Session::default());
                OperationResult::Session { client: self.index }
            }
            Operation::Command { text, .. } => self.carry_out(text),
            Operation::Check { key, version: expected } => {
                let version = self.version(key);
                OperationResult::ComparedVersion { swapped: version == *expected, version }
            }
            Operation::Clock { .. } => panic!("clients do not set the clock"),
        }
    }
}

/// The accepting side of one connection.
#[derive(Debug, Default)]
pub(crate) struct Accepting {
    received: Vec<u8>,
    greeted: bool,
}

impl Accepting {
    /// Processes client bytes and appends the replies. Returns `false` if the connection breaks after those replies.
    pub(crate) fn receive(
        &mut self,
        cluster: &mut Cluster,
        node: u64,
        shard: u16,
        bytes: &[u8],
        out: &mut Vec<u8>,
    ) -> bool {
        self.received.extend_from_slice(bytes);
        if !self.greeted {
            let identity = cluster.identity(node, shard);
            match Acceptor::new(&identity).receive(&self.received, || cluster.reported_topology(node), out) {
                Ok(None) => return true,
                Ok(Some(accepted)) => {
                    self.received.drain(..accepted.consumed);
                    self.greeted = true;
                }
                Err(_) => return false,
            }
        }
        loop {
            let Some(parsed) = frame::parse(&self.received, &Limits::CLIENT).expect("the client writes frames") else {
                return true;
            };
            let (total, correlation, kind) = (parsed.total_bytes, parsed.correlation, parsed.kind);
            let (reply, broken) = match kind {
                FrameKind::Request if cluster.confused => {
                    wire::append_status_reply(out, correlation, "{}");
                    (None, false)
                }
                FrameKind::Status if cluster.confused => {
                    let outcome = Outcome::Done(vec![OperationResult::Value(None)]);
                    (Some(Reply { position: Position::default(), outcome, term: 0 }), false)
                }
                FrameKind::Admin => {
                    let verdict = cluster.script.pop_front().unwrap_or(Verdict::Apply);
                    if verdict == Verdict::Apply {
                        let request = wire::view_admin_request(parsed.head).expect("the client writes admin calls");
                        cluster.administrate(node, &request).append_frame(out, correlation);
                    }
                    (None, verdict == Verdict::Break)
                }
                FrameKind::Watch => {
                    let request = wire::view_watch_request(parsed.head).expect("the client writes watches");
                    cluster.watch(node, &request, correlation, out);
                    (None, false)
                }
                FrameKind::Request => {
                    let view = wire::view_request(parsed.head).expect("the client writes requests");
                    wire::validate_request(view, &Limits::CLIENT).expect("the client checks its requests");
                    let request = owned(view);
                    cluster.request(node, shard, &request)
                }
                FrameKind::Status => {
                    wire::append_status_reply(out, correlation, &format!("{{\"node\":{node},\"shard\":{shard}}}"));
                    (None, false)
                }
                other => panic!("a client sent {other:?}"),
            };
            self.received.drain(..total);
            if let Some(reply) = reply {
                reply.append_frame(out, correlation);
            }
            if broken {
                return false;
            }
        }
    }
}

/// Copies a request out of its archive.
pub(crate) fn owned(view: &wire::ArchivedRequest) -> Request {
    let operations = view.operations().map(Operation::from);
    Request {
        client: view.client.to_native(),
        sequence: view.sequence.to_native(),
        acknowledged: view.acknowledged.to_native(),
        consistency: view.consistency.to_native(),
        operations: operations.collect(),
    }
}
