//! A backup fetches several groups at once. Played nodes hold some of them back, or fail, to show that.
//!
//! They serve the snapshots from backups of a real node, in pieces of one block.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::{Command, Output};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock};
use std::thread;
use std::time::Duration;

use ringraft_engine::snapshot::{BLOCK_BYTES, BackupReader};
use ringraft_net::frame::{self, FrameKind};
use ringraft_net::handshake::{Acceptor, Identity};
use ringraft_net::limits::Limits;
use ringraft_net::slots::group_of_key;
use ringraft_net::wire::{self, AdminRefusal, AdminReply, AdminRequest, NodeInfo, OperationResult, Outcome, Topology};
use ringraft_tools::local_cluster::Shape;

use crate::backup::{does, listed};
use crate::client::Session;
use crate::harness::{TestCluster, binary, ringraft, shape, temp_dir};

const GROUPS: u32 = 6;
const SHARDS: u16 = 2;
/// How long a played node waits for other fetches. It is shorter than the backup waits for a silent node.
const HOLD_MAX: Duration = Duration::from_secs(8);

/// The snapshot of each group in a backup, which must be whole.
fn snapshots_in(backup: &[u8]) -> Vec<Vec<u8>> {
    let mut reader = BackupReader::default();
    reader.push(backup, |_, _| {}).expect("it is valid");
    let (_, groups) = reader.finish().expect("it is whole");
    let mut rest = &backup[BLOCK_BYTES..];
    groups.iter().map(|group| rest.split_off(..group.bytes as usize).expect("it is there").to_vec()).collect()
}

/// The snapshots of nodes 2 and 3. Those of node 2 are longer. All have more pieces than a fetch keeps in memory.
fn snapshots_of(node: u64) -> &'static [Vec<u8>] {
    static SNAPSHOTS: OnceLock<[Vec<Vec<u8>>; 2]> = OnceLock::new();
    let both = SNAPSHOTS.get_or_init(|| {
        let cluster = TestCluster::start(&Shape { groups: GROUPS, ..shape(1) });
        let mut session = Session::without(&cluster.file().endpoints());
        [200_000, 100_000].map(|value_bytes| {
            for group in 0..GROUPS {
                let key = (0..).map(|key| format!("k{key}")).find(|key| group_of_key(key.as_bytes(), GROUPS) == group);
                session.put(&key.expect("there is one"), &"v".repeat(value_bytes)).expect("it serves");
            }
            snapshots_in(&ringraft(&["backup", "--to", "-", "--addr", &cluster.address(1)]).stdout)
        })
    });
    &both[usize::from(node != 2)]
}

/// A request for a piece.
#[derive(Clone, Copy)]
struct Asked {
    node: u64,
    group: u32,
    offset: usize,
}

/// What the played nodes have seen.
#[derive(Default)]
struct Seen {
    /// By node and shard: the group whose snapshot was asked for last, until its last piece is sent.
    serving: BTreeMap<(u64, u16), u32>,
    /// A shard was asked for a group while it served another.
    has_served_two: bool,
    /// The groups whose first piece was asked for, in that order.
    begun: Vec<u32>,
    /// The groups whose last piece was sent, and by which node.
    sent: Vec<(u32, u64)>,
}

/// Decides what a node does with a request for a piece. It may wait, or change the piece. `false` refuses the request.
type Script = fn(&Played, Asked, &mut [u8]) -> bool;

/// Three nodes with two shards each. Node 1 leads all groups.
struct Played {
    topology: Topology,
    script: Script,
    seen: Mutex<Seen>,
    has_changed: Condvar,
}

impl Played {
    fn start(script: Script) -> Arc<Self> {
        snapshots_of(2);
        let listen = |_| TcpListener::bind("127.0.0.1:0").expect("a port");
        let listeners: Vec<Vec<_>> = (0..3).map(|_| (0..SHARDS).map(listen).collect()).collect();
        let address = |listener: &TcpListener| listener.local_addr().expect("its address").to_string();
        let nodes =
            (1..).zip(&listeners).map(|(node, own)| NodeInfo { node, addresses: own.iter().map(address).collect() });
        let leaders = vec![Some(1); GROUPS as usize];
        let topology = Topology { epoch: 1, groups: GROUPS, shards: SHARDS, nodes: nodes.collect(), leaders };
        let played = Arc::new(Self { topology, script, seen: Mutex::default(), has_changed: Condvar::new() });

        for (node, own) in (1..).zip(listeners) {
            for (shard, listener) in (0..).zip(own) {
                let played = Arc::clone(&played);
                thread::spawn(move || {
                    for stream in listener.incoming().flatten() {
                        let played = Arc::clone(&played);
                        thread::spawn(move || played.serve(stream, node, shard));
                    }
                });
            }
        }
        played
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().expect("no node has panicked")
    }

    /// Waits until other fetches have made `is_so` true. Returns whether they have.
    fn hold_until(&self, is_so: impl Fn(&Seen) -> bool) -> bool {
        let (seen, _) =
            self.has_changed.wait_timeout_while(self.seen(), HOLD_MAX, |seen| !is_so(seen)).expect("no panic");
        is_so(&seen)
    }

    fn serve(&self, mut stream: TcpStream, node: u64, shard: u16) -> io::Result<()> {
        let identity = Identity { cluster: [7; 16], node, shard, members: vec![1, 2, 3], ..Identity::default() };
        let mut bytes = [0; 4_096];
        // Each frame is short, and waits for the answer to the one before it.
        while let count @ 1.. = stream.read(&mut bytes)? {
            let mut out = Vec::new();
            let frame = frame::parse(&bytes[..count], &Limits::CLIENT).expect("a frame").expect("all of it");
            match frame.kind {
                FrameKind::Admin => {
                    let request = wire::view_admin_request(frame.head).expect("a request");
                    self.answer(&request, node, shard).append_frame(&mut out, frame.correlation);
                    self.has_changed.notify_all();
                }
                FrameKind::Request => {
                    let outcome = Outcome::Done(vec![OperationResult::Value(None)]);
                    let reply = wire::Reply { position: wire::Position::default(), outcome, term: 1 };
                    reply.append_frame(&mut out, frame.correlation);
                }
                _ => _ = Acceptor::new(&identity).receive(&bytes[..count], || self.topology.clone(), &mut out),
            }
            stream.write_all(&out)?;
        }
        Ok(())
    }

    fn answer(&self, request: &AdminRequest, node: u64, shard: u16) -> AdminReply {
        let AdminRequest::ReadSnapshot { group, index, offset } = *request else { panic!("{request:?}") };
        if index == 0 {
            let mut seen = self.seen();
            let before = seen.serving.insert((node, shard), group);
            seen.has_served_two |= before.is_some_and(|before| before != group);
            return AdminReply::SnapshotTaken { group, index: 1 };
        }

        let snapshot = &snapshots_of(node)[group as usize];
        let offset = offset as usize;
        let mut bytes = snapshot[offset..offset + BLOCK_BYTES].to_vec();
        self.seen().begun.extend((offset == 0).then_some(group));
        if !(self.script)(self, Asked { node, group, offset }, &mut bytes) {
            return AdminReply::Refused { code: AdminRefusal::Failed, message: String::from("the script says no") };
        }

        if offset + BLOCK_BYTES == snapshot.len() {
            let mut seen = self.seen();
            seen.serving.remove(&(node, shard));
            seen.sent.push((group, node));
        }
        AdminReply::SnapshotPiece { file_bytes: snapshot.len() as u64, bytes }
    }

    /// Lets `command` make a backup of these nodes.
    fn back_up(&self, mut command: Command, to: &str) -> Output {
        command.args(["backup", "--addr", &self.topology.nodes[0].addresses[0], "--to", to]).output().expect("it runs")
    }

    /// Makes a backup into a file, which must succeed and leave no other file. Returns its snapshots and the messages.
    fn back_up_to_file(&self, command: Command) -> (Vec<Vec<u8>>, String) {
        let target = temp_dir();
        let path = target.path().join("backup");
        let output = self.back_up(command, &path.to_string_lossy());
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success(), "{said}");
        assert_eq!(fs::read_dir(target.path()).expect("a directory").count(), 1);
        (snapshots_in(&fs::read(path).expect("it is there")), said)
    }
}

fn has_sent(seen: &Seen, group: u32) -> bool {
    seen.sent.iter().any(|(sent, _)| *sent == group)
}

#[test]
fn later_groups_reach_the_file_from_other_shards_while_the_first_is_held_back() {
    let played = Played::start(|played, asked, _| {
        asked.group > 0 || asked.offset == 0 || played.hold_until(|seen| (1..=3).all(|group| has_sent(seen, group)))
    });
    let (snapshots, said) = played.back_up_to_file(Command::new(binary()));
    assert!(!said.contains("trying again"), "{said}");

    let seen = played.seen();
    assert!(!seen.has_served_two);
    assert_eq!(seen.sent.iter().map(|(_, node)| *node).collect::<BTreeSet<_>>(), [2, 3].into());
    assert_eq!(seen.sent.len(), GROUPS as usize);
    assert!(seen.sent.iter().all(|(group, node)| snapshots[*group as usize] == snapshots_of(*node)[*group as usize]));
}

#[test]
fn a_pipe_gets_the_groups_in_order_and_a_fetch_that_has_waited_long_begins_again() {
    let played = Played::start(|played, asked, _| {
        if asked.group > 0 || asked.offset > 0 {
            return true;
        }
        let have_others_begun = played.hold_until(|seen| (1..=3).all(|group| seen.begun.contains(&group)));
        thread::sleep(Duration::from_secs(4)); // twice as long as a fetch may pause
        have_others_begun
    });
    let output = played.back_up(Command::new(binary()), "-");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && !said.contains("trying again"), "{said}");
    assert_eq!(snapshots_in(&output.stdout).len(), GROUPS as usize);
    assert_eq!(played.seen().begun.iter().filter(|group| **group == 1).count(), 2);
}

#[test]
fn after_a_failure_the_later_groups_move_up_to_the_shorter_snapshot_of_another_node() {
    // Group 0 fails when group 3 is in the file. The damage of group 3 shows only when its bytes are read back.
    let refuses: Script = |played, asked, _| {
        let fails = (asked.node, asked.group, asked.offset) == (2, 0, 5 * BLOCK_BYTES);
        !(fails && played.hold_until(|seen| has_sent(seen, 3)))
    };
    let damages: Script = |played, asked, piece| {
        if (asked.node, asked.group, asked.offset) == (2, 3, 5 * BLOCK_BYTES) {
            piece[100] ^= 1;
        }
        asked.group > 0 || asked.offset == 0 || played.hold_until(|seen| has_sent(seen, 3))
    };
    for (script, group, reason) in [(refuses, 0, "the script says no"), (damages, 3, "damaged")] {
        let (snapshots, said) = Played::start(script).back_up_to_file(Command::new(binary()));
        assert!(said.contains(&format!("group {group}: trying again")) && said.contains(reason), "{said}");
        assert!(snapshots[group] == snapshots_of(3)[group], "{reason}");
    }
}

#[test]
fn a_group_that_no_node_can_send_leaves_no_file() {
    let played = Played::start(|_, asked, _| asked.group != 2 || asked.offset == 0);
    let target = temp_dir();
    let output = played.back_up(Command::new(binary()), &target.path().join("backup").to_string_lossy());
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(1) && said.contains("no node could send all of group 2"), "{said}");
    assert!(!played.seen().begun.contains(&(GROUPS - 1)), "its node would report a backup in the metrics");
    assert_eq!(fs::read_dir(target.path()).expect("a directory").count(), 0);
}

#[test]
#[ignore = "needs strace"]
fn a_target_that_only_appends_gets_the_groups_in_order() {
    let played = Played::start(|played, asked, _| {
        asked.group > 0 || asked.offset == 0 || played.hold_until(|seen| seen.begun.contains(&2))
    });
    let mut command = Command::new("strace");
    command.args(["-f", "-o", "/dev/null", "--inject=pwrite64,ftruncate:error=EOPNOTSUPP"]).arg(binary());
    let (snapshots, said) = played.back_up_to_file(command);
    assert!(snapshots.len() == GROUPS as usize && !said.contains("trying again"), "{said}");
}

#[test]
fn a_cluster_with_more_nodes_than_replicas_is_backed_up_while_one_is_down() {
    let mut shape = Shape { groups: 12, ..shape(4) };
    shape.node_arguments.push(String::from("--replication-factor=3"));
    let mut cluster = TestCluster::start(&shape);
    let mut session = Session::without(&cluster.file().endpoints());
    for key in 0..100 {
        session.put(&format!("k{key}"), "v").expect("it serves");
    }
    cluster.kill(2).expect("it runs");
    assert_eq!(listed(&cluster.address(1)).len(), 100, "all groups have a leader again");

    let target = temp_dir();
    let file = target.path().join("backup").display().to_string();
    assert!(does(&["backup", "--to", &file, "--addr", &cluster.address(1)]).starts_with("100 keys in 12 groups"));
}
