//! The processes and signals of `ringraft lock`. The long cases are in `lock_command.py`.

use std::fs;
use std::process::Command;

use rustix::thread::{disable_transparent_huge_pages, transparent_huge_pages_are_disabled};

use crate::harness::{TestCluster, binary, shape, temp_dir};

/// Writes the settings of its process to the file `found`. It is a script of `sh`, and uses no standard stream.
const SHOW_SETTINGS: &str = r#"
for n in 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15; do [ -e /proc/self/fd/$n ] && open="$open $n"; done
exec >found
echo "open:$open"
grep -E '^(THP|Umask|Sig(Blk|Ign)|Cpus_allowed|NoNewPrivs)' /proc/self/status
cat /proc/self/limits /proc/self/timerslack_ns /proc/self/oom_score_adj /proc/self/personality
nice
env | grep -v ^RINGRAFT_LOCK_ | sort
"#;

/// The settings that a command finds, if a shell runs it by `line`. `"$@"` in that line stands for the command.
fn settings_found(line: &str, wrapper: &[&str]) -> String {
    let dir = temp_dir();
    let mut shell = Command::new("sh");
    shell.args(["-c", line, "sh"]).args(wrapper).args(["sh", "-c", SHOW_SETTINGS]);
    let output = shell.current_dir(&dir).output().expect("sh runs");
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    let found = fs::read_to_string(dir.path().join("found")).expect("the command has run");
    found.split_inclusive('\n').filter(|line| !line.starts_with("PWD=")).collect()
}

#[test]
fn a_command_gets_the_settings_of_a_process_as_from_the_shell() {
    let cluster = TestCluster::start(&shape(1));
    let address = cluster.address(1);
    let lock = [binary().to_str().expect("a path"), "lock", "--endpoints", &address, "settings", "--"];
    let unusual = "umask 027; ulimit -S -n 200; ulimit -S -c 0; trap '' PIPE HUP; echo 70000 >/proc/self/timerslack_ns; \
                   ODD='a b' nice -n 3 \"$@\" 7</dev/null";

    // A shell inherits this setting from the test. Other tests do not depend on it.
    let were_disabled = transparent_huge_pages_are_disabled().expect("the kernel says it");
    for are_disabled in [false, true] {
        disable_transparent_huge_pages(are_disabled).expect("any process may");
        for line in ["\"$@\"", unusual, "\"$@\" <&- >&- 2>&-"] {
            assert_eq!(settings_found(line, &lock), settings_found(line, &[]), "{line}");
        }
    }
    disable_transparent_huge_pages(were_disabled).expect("any process may");
}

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
