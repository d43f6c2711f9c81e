//! Upgrades from the binary in `RINGRAFT_BEFORE` and rolls one node back, while clients of both write.

use std::env;
use std::process::Command;

use crate::harness::{binary, place};

#[test]
fn nodes_are_upgraded_one_by_one_under_load() {
    let Some(before) = env::var_os("RINGRAFT_BEFORE") else {
        println!("skipped: RINGRAFT_BEFORE does not name a `ringraft` binary to upgrade from");
        return;
    };
    let _exclusive = place();
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/upgrade.sh");
    let mut upgrade = Command::new(script);
    upgrade.arg(before).arg(binary()).current_dir(env!("CARGO_TARGET_TMPDIR"));
    assert!(upgrade.status().expect("bash is there").success(), "an operation failed, or a value is lost");
}
