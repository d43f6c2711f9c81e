//! A node as a service: it is formatted before its first start, and reports readiness and liveness to its manager.

use std::fs;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

use crate::harness::{binary, ringraft, temp_dir, text};

const TIMEOUT: Duration = Duration::from_secs(30);

#[test]
fn a_formatted_node_reports_its_state_to_its_service_manager() {
    let scratch = temp_dir();
    let (data, address) = (scratch.path().join("data").display().to_string(), scratch.path().join("notify"));
    let settings =
        ["--id=1", "--cluster-id=000102030405060708090a0b0c0d0e0f", "--peers=1=127.0.0.1:0", "--data-dir", &data];
    let port = ringraft_tools::ports::free_run(1).expect("a free port");
    let settings = settings.map(|setting| setting.replace(":0", &format!(":{port}")));
    let settings: Vec<&str> = settings.iter().map(String::as_str).collect();
    for says in ["node 1 is created in", "holds node 1 already"] {
        let made = ringraft(&[&["format"][..], &settings].concat());
        assert!(made.status.success() && text(&made).contains(says), "{made:?}");
    }
    let other = ringraft(&[&["format", "--groups=7"][..], &settings].concat());
    assert_eq!(other.status.code(), Some(66), "{other:?}");

    let socket = UnixDatagram::bind(&address).expect("a socket");
    socket.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
    let mut command = Command::new(binary());
    command.args(["node", "--stop-on-stdin-end"]).args(&settings).env("NOTIFY_SOCKET", &address);
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()); // it ends with the test
    let mut node = command.spawn().expect("it runs");
    let expect_message = |expected: &str| {
        let (mut buffer, deadline) = ([0; 256], Instant::now() + TIMEOUT);
        loop {
            let count = socket.recv(&mut buffer).expect(expected);
            if String::from_utf8_lossy(&buffer[..count]).lines().any(|line| line == expected) {
                return;
            }
            assert!(Instant::now() < deadline, "{expected}");
        }
    };
    expect_message("READY=1");
    ringraft_tools::status::shard(&format!("127.0.0.1:{port}")).expect("whoever is ready answers");
    expect_message("WATCHDOG=1");
    kill_process(Pid::from_child(&node), Signal::TERM).expect("it runs");
    assert!(node.wait().expect("it ends").success());
}

#[test]
#[ignore = "needs systemd-analyze"]
fn systemd_takes_the_units_and_calls_them_safe() {
    let scratch = temp_dir();
    for name in ["ringraft.service", "ringraft-backup.service", "ringraft-backup.timer"] {
        let unit = Path::new(env!("CARGO_MANIFEST_DIR")).join("deploy").join(name);
        let unit = fs::read_to_string(unit).expect("the unit");
        let unit = ["/usr/bin/ringraft", "/usr/lib/ringraft/backup.sh"]
            .into_iter()
            .fold(unit, |unit, program| unit.replace(program, &binary().display().to_string()));
        fs::write(scratch.path().join(name), unit).expect("a copy");
    }
    for (name, arguments, expected) in [
        ("ringraft.service", &["verify", "--man=no"][..], ""),
        ("ringraft.service", &["security", "--offline=true", "--threshold=20"], "exposure level"),
        ("ringraft-backup.timer", &["verify", "--man=no"], ""),
        ("ringraft-backup.service", &["security", "--offline=true", "--threshold=50"], "exposure level"),
    ] {
        let path = scratch.path().join(name);
        let said = Command::new("systemd-analyze").args(arguments).arg(&path).output().expect("it runs");
        let text = format!("{}{}", text(&said), String::from_utf8_lossy(&said.stderr));
        let is_fine = if expected.is_empty() { text.is_empty() } else { text.contains(expected) };
        assert!(said.status.success() && is_fine, "{name} {arguments:?}: {text}");
    }
}
