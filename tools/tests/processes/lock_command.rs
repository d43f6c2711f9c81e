//! The processes and signals of `ringraft lock`. The cases are in `lock_command.py`.

use std::process::Command;

use crate::harness::{TestCluster, binary, shape, temp_dir};

fn holds(cases: &[&str]) {
    let cluster = TestCluster::start(&shape(1));
    for case in cases {
        let dir = temp_dir();
        let mut python = Command::new("python3");
        python.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/processes/lock_command.py")).arg(binary());
        let output = python.args([&cluster.address(1), *case]).current_dir(&dir).output().expect("python3 runs");
        assert!(output.status.success(), "{case}: {}", String::from_utf8_lossy(&output.stderr));
    }
}

#[test]
#[ignore = "a long campaign that needs python3 and flock: bash .ci/run campaigns"]
fn campaign_of_signals_finds_a_command_as_it_is_without_lock() {
    holds(&["compare", "other_commands"]);
}

#[test]
#[ignore = "a long campaign that needs python3: bash .ci/run campaigns"]
fn campaign_of_endings_finds_no_work_beside_the_next_holder() {
    holds(&["endings", "suspend"]);
}

#[test]
#[ignore = "needs root, python3 and util-linux"]
fn a_command_of_another_user_ends_too_and_so_does_process_1() {
    holds(&["other_users", "first_process"]);
}
