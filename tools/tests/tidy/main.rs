//! The tidy test: reads the source code to check the design's rules for it.
//!
//! Invariant: an exception that is no longer needed fails the test, so the lists below only shrink.
//! It does not check comments, formatting (rustfmt does) or anything that clippy covers.

mod client;
mod imports;
mod links;
mod names;
mod planted_bugs;
mod rules;
mod source;
mod words;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use source::SourceFile;

/// Files that may hold `unsafe` code; each documents why.
const UNSAFE_FILES: [&str; 14] = [
    "bench/src/watch/real_time.rs",
    "engine/heap/src/lib.rs",
    "engine/heap/src/names.rs",
    "engine/heap/src/purge.rs",
    "engine/src/host/machine/quota.rs",
    "engine/src/host/sockets.rs",
    "engine/src/host/waiting/epoll.rs",
    "engine/src/host/waiting/ring.rs",
    "net/src/checksum.rs",
    "net/src/connection.rs",
    "net/src/socket.rs",
    "tools/src/command/client/lock/child.rs",
    "tools/src/command/client/lock/job.rs",
    "tools/src/command/shared/signals.rs",
];
/// The layers of the engine, from the top. Each module imports only from lower layers.
const ENGINE_LAYERS: [&[&str]; 13] = [
    &["host", "recover"],
    &["repair"],
    &["identity"],
    &["config"],
    &["server"],
    &["shard"],
    &["group"],
    &["ports"],
    &["metrics", "rounds", "snapshot", "topology"],
    &["background", "capacity", "data_dir"],
    &["backup", "cluster_health"],
    &["state_machine", "verdict"],
    &["address", "exit", "limits", "opening", "payload", "planted", "rules"],
];
/// The directories of the command line, from the top. Each imports only from the layers below it.
const COMMAND_LAYERS: [&[&str]; 4] =
    [&["mod"], &["client", "experiment", "help", "server"], &["admin", "machine"], &["shared"]];
/// The layers of the load generator, from the top.
const BENCH_LAYERS: [&[&str]; 4] = [&["runner"], &["reporting"], &["flags", "watch"], &["duration", "turns"]];
/// The layers of the load itself, from the top.
const LOAD_LAYERS: [&[&str]; 7] = [
    &["collector"],
    &["team", "timeline", "verification"],
    &["driver"],
    &["arrivals", "recorder"],
    &["schedule", "workload"],
    &["ledger", "nodes", "progress", "samples", "share", "stalls", "steps", "targets"],
    &["clock", "figures"],
];
/// The only file that may access rkyv archives directly.
const ARCHIVE_DOOR: &str = "net/src/wire/archive.rs";
/// The files that run the simulator with one mutant after the other.
const MUTANT_RUNNERS: [&str; 2] = ["engine/sim/src/mutation.rs", "tools/src/command/experiment/sim.rs"];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("tools/ lies in the root").to_owned()
}

/// Rust files, manifests and documents of the repository, sorted by path.
static REPOSITORY: LazyLock<Vec<SourceFile>> = LazyLock::new(read_repository);

fn read_repository() -> Vec<SourceFile> {
    let root = root();
    let mut files = Vec::new();
    let mut dirs = vec![root.clone()];
    while let Some(dir) = dirs.pop() {
        for entry in fs::read_dir(&dir).expect("readable directory") {
            let path = entry.expect("readable directory").path();
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            if path.is_dir() {
                // These hold no source that is written by hand.
                if !["target", "generated"].contains(&name.as_str()) && !name.starts_with('.') {
                    dirs.push(path);
                }
            } else if name.ends_with(".rs") || name.ends_with(".md") || name == "Cargo.toml" {
                let text = fs::read_to_string(&path).expect("source is UTF-8");
                let relative = path.strip_prefix(&root).expect("below the root");
                files.push(SourceFile::new(&relative.to_string_lossy(), &text));
            }
        }
    }
    files.sort_by(|left, right| left.path.cmp(&right.path));
    files
}

#[track_caller]
fn check(rule: impl Fn(&[SourceFile]) -> Vec<String>) {
    let broken = rule(&REPOSITORY);
    assert!(broken.is_empty(), "\n{}\n", broken.join("\n"));
}

#[test]
fn the_walk_sees_the_repository() {
    for path in ["Cargo.toml", "README.md", "engine/raft/src/lib.rs", "wal/src/lib.rs", "tools/tests/tidy/main.rs"] {
        assert!(REPOSITORY.iter().any(|file| file.path == path), "{path} is not seen");
    }
}

#[test]
fn import_directions() {
    check(rules::import_directions);
}

#[test]
fn files_import_in_no_circles() {
    check(|files| {
        let dirs = rules::CRATES.iter().map(|(_, dir, ..)| format!("{dir}src/"));
        dirs.flat_map(|dir| imports::circles(files, &dir)).collect()
    });
}

#[test]
fn modules_of_the_engine_import_downwards() {
    check(|files| imports::imports_against_layers(files, "engine/src/", &ENGINE_LAYERS));
}

#[test]
fn directories_of_commands_import_downwards() {
    check(|files| imports::imports_against_layers(files, "tools/src/command/", &COMMAND_LAYERS));
}

#[test]
fn directories_of_the_load_generator_import_downwards() {
    check(|files| imports::imports_against_layers(files, "bench/src/", &BENCH_LAYERS));
    check(|files| imports::imports_against_layers(files, "bench/load/src/", &LOAD_LAYERS));
}

#[test]
fn raft_stands_alone() {
    check(rules::raft_stands_alone);
}

#[test]
fn mutants_only_in_planted_files() {
    check(|files| planted_bugs::only_in_planted_files(files, &MUTANT_RUNNERS));
}

#[test]
fn every_mutant_is_planted() {
    check(planted_bugs::every_mutant_is_planted);
}

#[test]
fn mutants_only_under_their_feature() {
    check(planted_bugs::only_under_the_feature);
}

#[test]
fn benches_use_the_allocator_of_a_node() {
    check(rules::benches_use_the_allocator_of_a_node);
}

#[test]
fn glommio_only_in_hosts() {
    check(rules::glommio_only_in_hosts);
}

#[test]
fn one_door_to_the_timers_of_glommio() {
    check(rules::one_door_to_timers);
}

#[test]
fn one_door_to_the_file_system() {
    check(rules::one_door_to_the_file_system);
}

#[test]
fn no_part_of_a_group_sees_everything() {
    check(rules::parts_see_only_their_ports);
}

#[test]
fn tokio_only_in_adapters() {
    check(rules::tokio_only_in_adapters);
}

#[test]
fn rkyv_only_on_the_wire() {
    check(rules::rkyv_only_on_the_wire);
}

#[test]
fn one_door_to_archives() {
    check(|files| rules::one_door_to_archives(files, ARCHIVE_DOOR));
}

#[test]
fn one_client_protocol() {
    check(client::one_client_protocol);
}

#[test]
fn deciders_are_pure() {
    check(rules::deciders_are_pure);
}

#[test]
fn unsafe_only_in_named_files() {
    check(|files| rules::unsafe_only_in_named_files(files, &UNSAFE_FILES));
}

#[test]
fn every_file_has_its_head() {
    check(rules::every_file_has_its_head);
}

#[test]
fn links_lead_somewhere() {
    check(|files| links::links_lead_somewhere(files, |path| root().join(path).exists()));
}

#[test]
fn named_pages_exist() {
    check(|files| links::named_pages_exist(files, |path| root().join(path).exists()));
}

#[test]
fn recipes_name_existing_files() {
    let missing = links::missing_paths(include_str!("../../docs/contributing.md"), |path| root().join(path).exists());
    assert!(missing.is_empty(), "tools/docs/contributing.md names paths that do not exist: {missing:?}");
}

#[test]
fn json_keys_stay() {
    check(|files| names::json_keys_stay(files, include_str!("json_keys.txt")));
}

#[test]
fn names_use_the_usual_words() {
    check(words::names_use_the_usual_words);
}

#[test]
fn messages_use_usual_english() {
    check(words::messages_use_usual_english);
}

/// `.cargo/config.toml` sets the seed of all of them.
#[test]
fn property_tests_are_seeded() {
    assert_ne!(proptest::test_runner::Config::default().rng_seed, proptest::test_runner::RngSeed::Random);
    check(|files| {
        let seeded =
            files.iter().filter(|file| file.words.contains("rng_seed") && file.path != "tools/tests/tidy/main.rs");
        seeded.map(|file| format!("{}: the seed comes from .cargo/config.toml", file.path)).collect()
    });
}

/// `cargo install --git` does not read `.cargo/config.toml`.
#[test]
fn the_install_command_builds_the_allocator_as_a_clone_does() {
    let config: toml::Table = include_str!("../../../.cargo/config.toml").parse().expect("it is TOML");
    let defines = config["env"]["MIMALLOC_DEFINES"].as_str().expect("it is text");
    assert!(include_str!("../../../README.md").contains(&format!(" MIMALLOC_DEFINES={defines} ")));
}
