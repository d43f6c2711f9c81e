//! Several load generators at one node: whose keys they use, and what `bench merge` makes of them.

use std::process::{Command, Stdio};
use std::time::{SystemTime, UNIX_EPOCH};

use ringraft_tools::local_cluster::{Http, Shape};
use serde_json::{Value, json};

use crate::backup::does;
use crate::harness::{TestCluster, binary, shape, temp_dir};

const KEYS: usize = 20;

#[test]
fn generators_that_start_together_have_their_own_keys_unless_they_are_to_share_them() {
    let cluster = TestCluster::start(&Shape { http: Http::Free, ..shape(1) });
    let dir = temp_dir();
    let at = cluster.address(1);
    let web = cluster.file().nodes[0].http.clone().expect("a gateway");

    // Each load has two generators, which together use so many keys.
    let loads = [
        (format!("--endpoints {at} --verify"), 2 * KEYS),
        (format!("--endpoints {at} --verify --keep-keys"), 2 * KEYS),
        (format!("--endpoints {at} --verify --protocol redis"), 2 * KEYS),
        (format!("--endpoints {web} --verify --protocol http"), 2 * KEYS),
        (format!("--endpoints {web} --verify --protocol grpc"), 2 * KEYS),
        (format!("--target redis --redis {at} --verify"), 2 * KEYS),
        (format!("--endpoints {at} --key-range shared --preload always"), KEYS),
    ];
    let seeds_of = |load: usize| [2 * load + 2, 2 * load + 3];
    let output_of = |seed: usize| dir.path().join(seed.to_string()).display().to_string();

    // On a busy machine, the lead lets all processes start, and the warm-up lets them connect and preload.
    let start_at = SystemTime::now().duration_since(UNIX_EPOCH).expect("it is after 1970").as_secs() + 6;
    let common = format!("--start-at {start_at} --warmup 4s --duration 2s --timeout 1m --rate 20 --read-percent 50");
    let mut running = Vec::new();
    for (load, (flags, _)) in loads.iter().enumerate() {
        for seed in seeds_of(load) {
            let line = format!("bench {flags} {common} --connections 1 --keys {KEYS} --seed {seed}");
            let mut command = Command::new(binary());
            command.args(line.split(' ')).args(["--output", &output_of(seed)]);
            running.push((line, command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts")));
        }
    }
    let ended: Vec<_> = running.into_iter().map(|(line, child)| (line, child.wait_with_output())).collect();
    for (line, output) in ended {
        let output = output.expect("it ends");
        assert!(
            output.status.success(),
            "{line}: {}",
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
        );
    }

    for (load, (flags, keys)) in loads.iter().enumerate() {
        let [first, second] = seeds_of(load).map(output_of);
        let merged: Value = serde_json::from_str(&does(&["bench", "merge", "--json", &first, &second])).expect("JSON");
        assert_eq!(merged["run"]["keys"], json!(keys), "{flags}");
    }

    // Only the first load deletes its keys.
    let kept: usize = loads[1..].iter().map(|(_, keys)| keys).sum();
    let listed = does(&["list", "--keys-only", "--endpoints", &at]);
    assert_eq!(listed.lines().count(), kept, "{listed}");
}
