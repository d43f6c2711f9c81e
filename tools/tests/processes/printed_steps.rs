//! What `cluster prepare` prints can be typed, and so can the manual's move to more groups.
//!
//! The steps name `/etc`, `/var/lib`, a user and systemd, so `printed_steps.py` gives them machines in namespaces. That
//! needs root. Without it, `prepared.rs` runs the printed commands of `ringraft` itself.

use std::process::Command;

use crate::harness::{binary, place, temp_dir};

fn holds(case: &str) {
    let (_place, dir) = (place(), temp_dir());
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/processes/printed_steps.py");
    let mut python = Command::new("python3");
    python.args(["-B", script]).arg(binary()).arg(case).current_dir(&dir);

    let output = python.output().expect("python3 runs");
    let said = [output.stdout, output.stderr].concat();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&said));
}

#[test]
#[ignore = "needs root, python3, iproute2, curl and prometheus"]
fn a_secured_cluster_is_made_grown_and_has_nodes_replaced_as_printed() {
    holds("secured");
}

#[test]
#[ignore = "needs root, python3, iproute2, curl and prometheus"]
fn an_open_cluster_in_other_directories_is_made_mended_and_restored_as_printed() {
    holds("open");
}

#[test]
#[ignore = "needs root, python3, iproute2, curl and prometheus"]
fn the_manuals_move_to_more_groups_keeps_every_acknowledged_write() {
    holds("move");
}
