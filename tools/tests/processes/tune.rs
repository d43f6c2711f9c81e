//! `ringraft tune` as operators run it: on this machine, on a made-up one, and with systemd.

use std::fs;
use std::process::Command;

use serde_json::Value;

use crate::harness::{binary, ringraft, temp_dir, text};

#[track_caller]
fn json(arguments: &[&str]) -> Value {
    let output = ringraft(&[&["tune", "--json"], arguments].concat());
    assert!(output.status.success(), "{output:?}");
    serde_json::from_str(&text(&output)).expect("JSON")
}

#[test]
fn this_machine_is_looked_at_and_not_changed() {
    let scratch = temp_dir();
    let report = json(&["--data-dir", &scratch.path().to_string_lossy()]);
    let advice = report["advice"].as_array().expect("advice");
    assert!(advice.iter().any(|one| one["check"] == "clock source"), "{report}");
    assert!(advice.iter().all(|one| one["now"].is_string() && one["verdict"].is_string()), "{report}");
    assert_eq!((&report["changes"], &report["boot_unit"]), (&Value::Null, &Value::Null));
}

#[test]
fn settings_are_changed_once() {
    let scratch = temp_dir();
    let root = scratch.path().to_string_lossy().into_owned();
    let swappiness = scratch.path().join("proc/sys/vm/swappiness");
    fs::create_dir_all(scratch.path().join("proc/sys/vm")).expect("a directory");
    fs::write(scratch.path().join("proc/swaps"), "Filename Type\n/dev/sda2 partition\n").expect("a file");
    fs::write(&swappiness, "60\n").expect("a file");

    let shown = ringraft(&["tune", "--root", &root]);
    let said = text(&shown);
    for expected in ["COSTS", "vm.swappiness = 60", "why", "sysctl -w vm.swappiness=1", "not measured here"] {
        assert!(shown.status.success() && said.contains(expected), "{expected}: {said}");
    }
    assert_eq!(fs::read_to_string(&swappiness).expect("a file"), "60\n");
    let changes = &json(&["--root", &root, "--apply"])["changes"];
    assert_eq!((&changes[0]["before"], &changes[0]["value"], &changes[1]), (&"60".into(), &"1".into(), &Value::Null));
    assert_eq!(fs::read_to_string(&swappiness).expect("a file"), "1\n");
    let again = ringraft(&["tune", "--root", &root, "--apply"]);
    assert!(again.status.success() && text(&again).starts_with("nothing to change\n"), "{again:?}");
}

#[test]
#[ignore = "needs systemd-analyze"]
fn the_unit_for_the_boot_is_one_that_systemd_takes() {
    let scratch = temp_dir();
    let unit = scratch.path().join("ringraft-tune.service").to_string_lossy().into_owned();
    let data = scratch.path().join("50% of it").to_string_lossy().into_owned();
    for _ in 0..2 {
        let written = ringraft(&["tune", "--data-dir", &data, "--shards", "2", "--boot-unit", &unit]);
        assert!(written.status.success() && text(&written).contains("systemctl enable"), "{written:?}");
    }
    let lines = fs::read_to_string(&unit).expect("the unit");
    assert!(lines.contains(&format!("ExecStart=\"{}\" tune --apply", binary().display())), "{lines}");
    let said = Command::new("systemd-analyze").args(["verify", "--man=no", &unit]).output().expect("it runs");
    assert!(said.status.success() && said.stdout.is_empty() && said.stderr.is_empty(), "{said:?}");
    fs::write(&unit, "[Unit]\n").expect("a foreign one");
    let refused = ringraft(&["tune", "--data-dir", &data, "--boot-unit", &unit]);
    assert_eq!(refused.status.code(), Some(1), "{refused:?}");
    assert_eq!(fs::read_to_string(&unit).expect("the unit"), "[Unit]\n");
}
