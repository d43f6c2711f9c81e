//! The load generator measures a secured cluster in every protocol, and with the user's own mix of commands.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use serde_json::Value;

use crate::harness::{ringraft, temp_dir, text};
use crate::users::Secured;

const SHORT_LOAD: &str = "--closed --clients 4 --connections 2 --keys 20 --warmup 0s --operations 100 --timeout 60s";
const MIX: &str = "--command '3 SET bench-s:__key__ __data__ EX 60' --command 'INCR bench-n:__key__' --command '2 HGET bench-h __key__'";

/// The exit code, the JSON if there is any, and the messages.
fn bench(line: &str) -> (Option<i32>, Value, String) {
    let words = shlex::split(&format!("bench {line}")).unwrap();
    let output = ringraft(&words.iter().map(String::as_str).collect::<Vec<_>>());
    let report = serde_json::from_str(&text(&output)).unwrap_or_default();
    (output.status.code(), report, String::from_utf8_lossy(&output.stderr).into_owned())
}

#[test]
fn every_protocol_and_a_sweep_of_commands_work_with_a_certificate_and_with_a_token() {
    let (secured, own) = (Secured::start(), temp_dir());
    secured.allows("admin", "access user admin --role admin");
    secured.allows("admin", "access role load --read bench- --write bench-");
    secured.allows("admin", "access user load --role load");
    secured.allows("admin", &format!("access token load --to {}", own.path().display()));
    secured.allows("admin", "access on");

    let (shard, gateway) = (secured.cluster.address(2), secured.cluster.file().nodes[1].http.clone().unwrap());
    let token = own.path().join("load.json").display().to_string();
    let certificate = secured.certificates.join("admin.json").display().to_string();
    for credentials in [&certificate, &token] {
        for (protocol, at) in [("native", &shard), ("redis", &shard), ("http", &gateway), ("grpc", &gateway)] {
            let cluster = format!("--credentials {credentials} --protocol {protocol} --endpoints {at}");
            let (code, report, said) = bench(&format!("--json --verify {SHORT_LOAD} {cluster}"));
            assert_eq!(code, Some(0), "{cluster}: {said}{report}");
            assert!(
                report["get"]["latency_us"]["samples"].as_u64() > Some(0),
                "--verify reads during the run: {report}"
            );
        }
    }

    // Each command of a mix has its own latencies.
    let conditions = "--fail-if 'commands.2.p95>1h' --fail-if 'commands.0.errors>0'";
    let (code, report, said) =
        bench(&format!("--json {SHORT_LOAD} --credentials {token} --endpoints {shard} {MIX} {conditions}"));
    assert_eq!(code, Some(0), "{said}{report}");
    let counts: Vec<u64> =
        report["commands"].as_array().unwrap().iter().filter_map(|it| it["latency_us"]["samples"].as_u64()).collect();
    assert!(counts.iter().sum::<u64>() == 100 && counts.len() == 3 && counts[0] > counts[1], "{counts:?}");

    // A sweep hands the credentials to its runs.
    let sweep = format!("sweep --json --search --rates 50 --limit 1m --credentials {token} --");
    let load = format!("--endpoints {shard} --warmup 0s --duration 300ms --timeout 60s");
    let (code, curve, said) = bench(&format!("{sweep} {load} {MIX}"));
    assert_eq!((code, curve["highest_rate"]["ringraft"].as_u64()), (Some(0), Some(50)), "{said}{curve}");

    // A refusal is told in the server's words, and is no overload.
    let refused = format!("{load} --command 'GET salaries/__key__'");
    let (code, report, _) = bench(&format!("--json --rate 50 --credentials {token} {refused}"));
    assert_eq!(report["commands"][0]["errors"], report["errors"]);
    let reason = report["refused"].as_str().unwrap_or_default();
    assert!(code == Some(1) && reason.contains("may not read") && !report.to_string().contains("queueing"), "{report}");
    let (code, _, said) = bench(&format!("{sweep} {refused}"));
    assert!(code == Some(1) && said.contains("may not read"), "{said}");
}
