//! Backups to file systems that lack operations or fail, and from nodes that refuse.
//!
//! `strace` plays the file system: it makes the system calls of the command fail as they do there.

use std::fs;
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::thread;

use ringraft_net::frame::{self, FrameKind};
use ringraft_net::handshake::{Acceptor, Identity};
use ringraft_net::limits::Limits;
use ringraft_net::wire::{
    self, AdminRefusal, AdminReply, AdminRequest, BackupSource, BackupStep, GroupIndex, NodeInfo, Topology,
};

use crate::backup::{does, fails};
use crate::harness::{TestCluster, binary, shape, temp_dir};

/// Makes a backup into `target` while these calls fail there. Returns whether it succeeded, and its messages.
fn backup_with(faults: &[&str], target: &Path, address: &str) -> (bool, String) {
    let mut command = Command::new("strace");
    command.args(["-f", "-o", "/dev/null"]).args(faults.iter().map(|fault| format!("--inject={fault}")));
    for path in [target.join("backup"), target.join("backup.part"), target.to_owned()] {
        command.arg("-P").arg(path);
    }
    command.arg(binary()).args(["backup", "--addr", address, "--to"]).arg(target.join("backup"));
    let output = command.output().expect("it runs");
    (output.status.success(), String::from_utf8_lossy(&output.stderr).into_owned())
}

#[test]
#[ignore = "needs strace"]
fn a_target_needs_few_operations_and_its_errors_name_it() {
    let cluster = TestCluster::start(&shape(1));
    let address = cluster.address(1);
    does(&["put", "k", "v", "--addr", &address]);
    let names = |target: &Path| -> Vec<_> {
        fs::read_dir(target).expect("a directory").map(|entry| entry.expect("a name").file_name()).collect()
    };
    for lacks in [
        &["linkat:error=EPERM"][..],
        &["linkat,flock,fsync,fdatasync,ftruncate:error=EOPNOTSUPP"],
        &["linkat:error=ENOSYS", "flock:error=ENOLCK", "fsync:error=EINVAL"],
    ] {
        let target = temp_dir();
        let (is_done, said) = backup_with(lacks, target.path(), &address);
        assert!(is_done && names(target.path()) == ["backup"], "{lacks:?}: {said}");
        assert!(does(&["backup", "verify", &format!("{}/backup", target.path().display())]).starts_with("1 keys"));
    }
    for (fault, cause) in [
        ("write:error=ENOSPC:when=2+", "No space left"),
        ("openat:error=EROFS", "Read-only"),
        ("fsync:error=EIO", "Input/output error"),
    ] {
        let target = temp_dir();
        let (is_done, said) = backup_with(&[fault], target.path(), &address);
        let expected = format!("cannot write {}/backup.part: {cause}", target.path().display());
        assert!(!is_done && said.contains(&expected) && !said.contains(&address), "{fault}: {said}");
        assert!(names(target.path()).is_empty(), "{fault}");
    }
}

#[test]
fn a_file_that_other_users_can_read_gets_no_backup() {
    let cluster = TestCluster::start(&shape(1));
    let address = cluster.address(1);
    does(&["put", "k", "secret", "--addr", &address]);

    for mode in [0o755, 0o640, 0o604] {
        // A file that exists ignores the mode that the command asks for, as every file on FAT does.
        let target = temp_dir();
        let part = target.path().join("backup.part");
        fs::write(&part, "").expect("a file");
        fs::set_permissions(&part, fs::Permissions::from_mode(mode)).expect("its mode");

        let (exit, said) =
            fails(&["backup", "--addr", &address, "--to", &format!("{}/backup", target.path().display())]);
        assert!(exit == 1 && said.contains("other users can read"), "{mode:o}: {said}");
        assert_eq!(fs::read_dir(target.path()).expect("a directory").count(), 0, "{mode:o}");
    }
}

/// Plays a node that leads its only group, and gives `refusal` when it is asked for a snapshot.
fn refuse(mut stream: TcpStream, refusal: &AdminReply) -> io::Result<()> {
    let nodes = vec![NodeInfo { node: 1, addresses: vec![stream.local_addr()?.to_string()] }];
    let topology = Topology { epoch: 1, groups: 1, shards: 1, nodes, leaders: vec![Some(1)] };
    let identity = Identity { cluster: [7; 16], node: 1, members: vec![1], ..Identity::default() };
    let view = AdminReply::BackupView {
        led: vec![GroupIndex { group: 0, index: 1 }],
        sources: vec![BackupSource { group: 0, applied: 1, is_busy: false, is_reluctant: false }],
    };
    let mut bytes = [0; 4_096];
    // Each frame is short, and waits for the answer to the one before it.
    while let count @ 1.. = stream.read(&mut bytes)? {
        let mut out = Vec::new();
        let frame = frame::parse(&bytes[..count], &Limits::CLIENT).expect("a frame").expect("all of it");
        match frame.kind {
            FrameKind::Admin => {
                let request = wire::view_admin_request(frame.head).expect("a request");
                let is_pin = matches!(request, AdminRequest::Backup(BackupStep::Pin { .. }));
                if is_pin { refusal } else { &view }.append_frame(&mut out, frame.correlation);
            }
            _ => _ = Acceptor::new(&identity).receive(&bytes[..count], || topology.clone(), &mut out),
        }
        stream.write_all(&out)?;
    }
    Ok(())
}

#[test]
fn a_backup_ends_with_the_reason_of_a_node_that_keeps_refusing() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("its address").to_string();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let refusal = AdminReply::Refused { code: AdminRefusal::Failed, message: String::from("no space") };
            thread::spawn(move || refuse(stream, &refusal));
        }
    });

    let target = temp_dir();
    let (exit, said) = fails(&["backup", "--addr", &address, "--to", &format!("{}/b", target.path().display())]);
    let lines = ["ringraft: trying again: node 1, shard 0: no space", "ringraft: node 1, shard 0: no space"];
    assert!(exit == 1 && lines.iter().all(|line| said.contains(line)), "{said}");
}
