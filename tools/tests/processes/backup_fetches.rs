//! A backup fetches several groups at once, and begins again if a node fails. Played nodes show that.
//!
//! They serve the snapshots from backups of a real node, in pieces of one block.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::{Command, Output, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::thread;

use ringraft_engine::snapshot::{BLOCK_BYTES, BackupReader};
use ringraft_net::frame::{self, FrameKind};
use ringraft_net::handshake::{Acceptor, Identity};
use ringraft_net::limits::Limits;
use ringraft_net::slots::group_of_key;
use ringraft_net::wire::{
    self, AdminRefusal, AdminReply, AdminRequest, BackupFile, BackupSource, BackupStep, GroupIndex, NodeInfo, Topology,
};
use ringraft_tools::local_cluster::Shape;

use crate::backup::{does, listed};
use crate::client::Session;
use crate::harness::{TestCluster, binary, ringraft, shape, temp_dir};

const GROUPS: u32 = 6;
const SHARDS: u16 = 2;

/// The snapshot of each group in a backup, which must be whole.
fn snapshots_in(backup: &[u8]) -> Vec<Vec<u8>> {
    let mut reader = BackupReader::default();
    reader.push(backup, |_, _| {}).expect("it is valid");
    let (_, groups) = reader.finish().expect("it is whole");
    let mut rest = &backup[BLOCK_BYTES..];
    groups.iter().map(|group| rest.split_off(..group.bytes as usize).expect("it is there").to_vec()).collect()
}

/// The snapshots of nodes 2 and 3. Those of node 2 are longer.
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

/// Decides what a node does with a request for a piece. It may change the piece. `false` refuses the request.
type Script = fn(Asked, &mut [u8]) -> bool;

/// Three nodes with two shards each. Node 1 leads all groups.
struct Played {
    topology: Topology,
    script: Script,
    /// All requests for pieces, in order.
    asked: Mutex<Vec<Asked>>,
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
        let played = Arc::new(Self { topology, script, asked: Mutex::default() });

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

    fn asked(&self) -> MutexGuard<'_, Vec<Asked>> {
        self.asked.lock().expect("no node has panicked")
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
                }
                _ => _ = Acceptor::new(&identity).receive(&bytes[..count], || self.topology.clone(), &mut out),
            }
            stream.write_all(&out)?;
        }
        Ok(())
    }

    fn answer(&self, request: &AdminRequest, node: u64, shard: u16) -> AdminReply {
        let groups = (u32::from(shard)..GROUPS).step_by(SHARDS.into());
        match *request {
            AdminRequest::ReadSnapshot { group, offset, .. } => {
                self.piece(Asked { node, group, offset: offset as usize })
            }
            AdminRequest::Backup(BackupStep::Survey | BackupStep::Hold { .. }) => {
                let led = groups.clone().filter(|_| node == 1).map(|group| GroupIndex { group, index: 1 });
                let offer = |group| BackupSource { group, applied: 1, is_busy: false, is_reluctant: false };
                AdminReply::BackupView { led: led.collect(), sources: groups.map(offer).collect() }
            }
            AdminRequest::Backup(_) => {
                let file = |group| BackupFile { group, file_bytes: snapshots_of(node)[group as usize].len() as u64 };
                AdminReply::BackupFiles { finished: groups.map(file).collect(), written_bytes: 0 }
            }
            _ => refusal(),
        }
    }

    fn piece(&self, asked: Asked) -> AdminReply {
        self.asked().push(asked);
        let snapshot = &snapshots_of(asked.node)[asked.group as usize];
        let mut bytes = snapshot[asked.offset..][..BLOCK_BYTES].to_vec();
        if !(self.script)(asked, &mut bytes) {
            return refusal();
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

fn refusal() -> AdminReply {
    AdminReply::Refused { code: AdminRefusal::Failed, message: String::from("the script says no") }
}

#[test]
fn a_file_gets_several_groups_at_once_from_the_followers() {
    let played = Played::start(|_, _| true);
    let (snapshots, said) = played.back_up_to_file(Command::new(binary()));
    assert!(!said.contains("trying again"), "{said}");

    let asked = played.asked();
    assert_eq!(asked[..4].iter().map(|asked| asked.group).collect::<BTreeSet<_>>(), [0, 1, 2, 3].into());
    assert_eq!(asked.iter().map(|asked| asked.node).collect::<BTreeSet<_>>(), [2, 3].into());
    assert!(
        asked.iter().all(|asked| snapshots[asked.group as usize] == snapshots_of(asked.node)[asked.group as usize])
    );
}

#[test]
fn a_pipe_gets_the_groups_in_order_and_fails_if_a_node_does() {
    let played = Played::start(|_, _| true);
    let output = played.back_up(Command::new(binary()), "-");
    assert_eq!(snapshots_in(&output.stdout).len(), GROUPS as usize);
    assert!(played.asked().is_sorted_by_key(|asked| asked.group));

    let output = Played::start(|asked, _| asked.group != 1).back_up(Command::new(binary()), "-");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(1) && said.contains("cannot be taken back"), "{said}");
}

#[test]
fn after_a_failure_no_byte_of_the_first_attempt_stays() {
    // The damage of group 3 shows only when its bytes are read back.
    let refuses: Script = |asked, _| (asked.node, asked.group, asked.offset) != (2, 0, 5 * BLOCK_BYTES);
    let damages: Script = |asked, piece| {
        if (asked.node, asked.group, asked.offset) == (2, 3, 5 * BLOCK_BYTES) {
            piece[100] ^= 1;
        }
        true
    };
    for (script, reason) in [(refuses, "shard 0: the script says no"), (damages, "shard 1: the backup is damaged")] {
        let (snapshots, said) = Played::start(script).back_up_to_file(Command::new(binary()));
        assert!(said.contains(&format!("trying again: node 2, {reason}")), "{said}");
        assert!(snapshots == snapshots_of(3), "{reason}");
    }
}

#[test]
fn a_group_that_no_node_can_send_leaves_no_file() {
    let played = Played::start(|asked, _| asked.group != 2 || asked.offset == 0);
    let target = temp_dir();
    let output = played.back_up(Command::new(binary()), &target.path().join("backup").to_string_lossy());
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(1) && said.contains("the script says no"), "{said}");

    let is_last_begun = played.asked().iter().any(|asked| asked.group == GROUPS - 1);
    assert!(!is_last_begun, "its node would report a backup in the metrics");
    assert_eq!(fs::read_dir(target.path()).expect("a directory").count(), 0);
}

#[test]
#[ignore = "needs strace"]
fn a_target_that_only_appends_gets_the_groups_in_order() {
    let mut command = Command::new("strace");
    command.args(["-f", "-o", "/dev/null", "--inject=pwrite64,ftruncate:error=EOPNOTSUPP"]).arg(binary());
    let (snapshots, said) = Played::start(|_, _| true).back_up_to_file(command);
    assert!(snapshots.len() == GROUPS as usize && !said.contains("trying again"), "{said}");
}

#[test]
fn a_backup_into_a_pipe_survives_the_removal_of_the_nodes_that_send_it() {
    let cluster = TestCluster::start(&Shape { groups: GROUPS, ..shape(3) });
    let endpoints = cluster.file().endpoints().join(",");
    let mut session = Session::without(&cluster.file().endpoints());
    for key in 0..60 {
        session.put(&format!("k{key}"), &"v".repeat(50_000)).expect("it serves");
    }

    // The backup has its moment once it sends more than its first block. It then waits for the pipe.
    let mut command = Command::new(binary());
    let mut backup = command
        .args(["backup", "--to", "-", "--endpoints", &endpoints])
        .stdout(Stdio::piped())
        .spawn()
        .expect("it runs");
    let mut pipe = backup.stdout.take().expect("a pipe");
    let mut bytes = vec![0; 2 * BLOCK_BYTES];
    pipe.read_exact(&mut bytes).expect("it begins");

    // Two nodes send, so at least one of these does.
    does(&["cluster", "replicas", "1", "--timeout-ms=60000", "--endpoints", &endpoints]);
    for node in ["2", "3"] {
        does(&["node", "remove", node, "--timeout-ms=60000", "--endpoints", &cluster.address(1)]);
    }

    pipe.read_to_end(&mut bytes).expect("it goes on");
    assert!(backup.wait().expect("it ends").success());
    assert_eq!(snapshots_in(&bytes).len(), GROUPS as usize);
}

#[test]
fn a_cluster_with_more_nodes_than_replicas_is_backed_up_while_one_is_down() {
    let mut shape = Shape { groups: 12, ..shape(4) };
    shape.node_arguments.extend(["--replication-factor=3", "--placement=ring"].map(String::from));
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
