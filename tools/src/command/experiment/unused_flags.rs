//! Finds the flags of `ringraft bench` that have no effect together with the others.

use ringraft_bench::{Arguments, Protocol, TargetName};

/// What a command line of `ringraft bench` runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RunKind {
    /// One load, in one or more rounds.
    Load,
    /// The steps of `--grow`, `--outage` or `--background`.
    Steps,
    /// A load that lasts as long as a profile is recorded.
    Profile,
    /// No load at all.
    Idle,
}

/// The flags that describe a load, or its report. `--idle` refuses some others.
const LOAD_FLAGS: [&str; 22] = [
    "commands",
    "rate",
    "arrivals",
    "clients",
    "pipeline",
    "connections",
    "outstanding",
    "wake",
    "operations",
    "timeout",
    "repeat",
    "value_size",
    "value_size_max",
    "keys",
    "distribution",
    "read_percent",
    "deletes",
    "preload",
    "seed",
    "read_consistency",
    "output",
    "progress",
];

/// The flags that describe a temporary cluster.
const CLUSTER_FLAGS: [&str; 6] = ["nodes", "groups", "shards", "dir", "secure", "node_arguments"];

/// A warning for each given flag that has no effect. Call it after [`Arguments::prepare`].
pub(super) fn warnings(load: &Arguments, kind: RunKind) -> Vec<String> {
    let is_ringraft = load.target == TargetName::Ringraft;
    let has_gets = load.read_percent > 0 || load.workload.is_some() || load.verify;
    let rules: [(bool, &[&str], &str); 11] = [
        (kind == RunKind::Idle, &LOAD_FLAGS, "with --idle, which sends no load"),
        (
            kind == RunKind::Steps,
            &["duration", "warmup", "repeat"],
            "here: each step runs once, and lasts as long as its work",
        ),
        (!load.closed, &["clients", "pipeline"], "without --closed; an open loop sends at --rate"),
        (load.closed, &["arrivals", "outstanding", "wake"], "with --closed"),
        (load.deletes, &["distribution"], "with --deletes, which deletes each key once"),
        (!is_ringraft, &["protocol", "endpoints", "keep_keys", "read_consistency"], "unless --target is ringraft"),
        (load.protocol == Protocol::Redis, &["read_consistency"], "with --protocol redis"),
        (!has_gets, &["read_consistency"], "without gets; add --read-percent"),
        (load.protocol != Protocol::Native, &["keep_keys"], "with this --protocol, which always leaves its keys"),
        (load.needs_cluster(), &["key_range"], "with a temporary cluster"),
        (!load.needs_cluster(), &CLUSTER_FLAGS, "without a temporary cluster"),
    ];
    let warning = |id: &String| {
        let (.., reason) = rules.iter().find(|(applies, ids, _)| *applies && ids.contains(&id.as_str()))?;
        let flag = match id.as_str() {
            "node_arguments" => "what follows `--`".to_owned(),
            "commands" => "--command".to_owned(),
            id => format!("--{}", id.replace('_', "-")),
        };
        Some(format!("{flag} has no effect {reason}"))
    };
    load.given.iter().filter_map(warning).collect()
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches};

    use super::*;
    use crate::command::experiment::bench::Bench;

    fn warnings_of(line: &str, kind: RunKind) -> Vec<String> {
        let command = Bench::augment_args(Command::new("bench")).no_binary_name(true);
        let mut load = Bench::from_arg_matches(&command.get_matches_from(line.split(' '))).unwrap().load;
        load.prepare().unwrap();
        warnings(&load, kind)
    }

    #[test]
    fn each_flag_without_effect_gets_one_warning() {
        for (line, kind, expected) in [
            ("--clients 64", RunKind::Load, "--clients has no effect without --closed"),
            ("--closed --wake 1ms", RunKind::Load, "--wake has no effect with --closed"),
            ("--closed --arrivals poisson", RunKind::Load, "--arrivals has no effect with --closed"),
            ("--deletes --distribution zipfian", RunKind::Load, "--distribution has no effect with --deletes"),
            ("--read-consistency stale", RunKind::Load, "--read-consistency has no effect without gets"),
            ("--target redis --redis a:1 --protocol http", RunKind::Load, "--protocol has no effect unless"),
            ("--endpoints a:1 --nodes 5", RunKind::Load, "--nodes has no effect without a temporary cluster"),
            ("--endpoints a:1 -- --tick-ms=4", RunKind::Load, "what follows `--` has no effect"),
            ("--key-range own", RunKind::Load, "--key-range has no effect with a temporary cluster"),
            ("--outage --duration 5s", RunKind::Steps, "--duration has no effect here"),
            ("--idle --clients 5", RunKind::Idle, "--clients has no effect with --idle"),
        ] {
            let warnings = warnings_of(line, kind);
            assert!(matches!(&warnings[..], [only] if only.starts_with(expected)), "{line}: {warnings:?}");
        }
    }

    #[test]
    fn flags_with_an_effect_get_none() {
        for line in ["--closed --clients 64 --pipeline 2", "--read-percent 50 --read-consistency stale --nodes 5"] {
            assert_eq!(warnings_of(line, RunKind::Load), [""; 0], "{line}");
        }
    }
}
