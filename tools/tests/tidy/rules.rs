//! The rules of the repository. Each is a function that takes the files and returns the violations.

use crate::source::{ItemPath, SourceFile};

/// The crates: package, directory, allowed dependencies, and further dependencies allowed in tests and benches.
pub(crate) const CRATES: [(&str, &str, &[&str], &[&str]); 16] = [
    ("ringraft-heap", "engine/heap/", &[], &[]),
    ("ringraft-mutants", "engine/mutants/", &[], &[]),
    ("ringraft-raft", "engine/raft/", &["mutants"], &["heap"]),
    ("ringraft-wal", "wal/", &["mutants"], &["heap"]),
    ("ringraft-net", "net/", &["mutants"], &["heap"]),
    ("ringraft-client", "net/client/", &["net"], &["heap"]),
    ("ringraft-access", "engine/access/", &["net"], &[]),
    ("ringraft-scripts", "engine/lua/", &["net"], &[]),
    ("ringraft-checker", "engine/checker/", &["net"], &[]),
    ("ringraft-sim", "engine/sim/", &["access", "checker", "client", "engine", "mutants", "net", "raft", "wal"], &[]),
    ("ringraft-gateway", "engine/gateway/", &["access", "client", "heap", "net"], &[]),
    ("ringraft-engine", "engine/", &["access", "heap", "mutants", "net", "raft", "scripts", "wal"], &["sim"]),
    ("ringraft-page", "bench/page/", &[], &[]),
    ("ringraft-load", "bench/load/", &["checker", "client", "net", "page"], &[]),
    ("ringraft-bench", "bench/", &["checker", "client", "load", "net", "page"], &["engine", "raft", "wal"]),
    (
        "ringraft-tools",
        "tools/",
        &["access", "bench", "client", "engine", "gateway", "heap", "load", "net", "raft", "sim", "wal"],
        &[],
    ),
];

/// Crates depend on each other in one direction only.
pub(crate) fn import_directions(files: &[SourceFile]) -> Vec<String> {
    let mut broken = Vec::new();
    for file in files.iter().filter(|file| file.is_named("Cargo.toml") && !file.is_under(&["bench/rivals/"])) {
        // These fuzz targets test the client as well as the wire.
        let path = file.path.replace("net/fuzz/", "net/client/");
        let around = CRATES.iter().filter(|(_, dir, ..)| path.starts_with(dir));
        let Some((package, _, allowed, for_tests)) = around.max_by_key(|(_, dir, ..)| dir.len()) else {
            continue;
        };
        for (section, name) in dependencies(file) {
            let Some(part) = name.strip_prefix("ringraft-") else { continue };
            let only_tests = section.starts_with("dev-") && for_tests.contains(&part);
            if name != *package && !allowed.contains(&part) && !only_tests {
                broken.push(format!("{}: {package} must not have {name} in [{section}]", file.path));
            }
        }
    }
    broken
}

/// (section, name) of every dependency in a manifest, those of `[target...]` tables included.
fn dependencies(manifest: &SourceFile) -> Vec<(String, String)> {
    let top: toml::Table = manifest.text.parse().expect("a manifest is TOML");
    let targets = top.get("target").and_then(toml::Value::as_table).into_iter().flat_map(|all| all.values());
    let sections = targets.filter_map(toml::Value::as_table).chain([&top]).flatten();
    let lists = sections.filter(|(section, _)| section.ends_with("dependencies"));
    let lists = lists.filter_map(|(section, list)| Some((section, list.as_table()?)));
    lists.flat_map(|(section, list)| list.keys().map(|name| (section.clone(), name.clone()))).collect()
}

/// `ringraft-raft` is `no_std`, forbids `unsafe`, and depends on nothing but the optional list of mutants.
pub(crate) fn raft_stands_alone(files: &[SourceFile]) -> Vec<String> {
    let mut broken = Vec::new();
    for file in files {
        if file.path == "engine/raft/Cargo.toml" {
            let normal = dependencies(file)
                .into_iter()
                .filter(|(section, name)| !section.starts_with("dev-") && name != "ringraft-mutants");
            broken.extend(normal.map(|(section, name)| format!("{}: {name} in [{section}]", file.path)));
        }
        if file.path == "engine/raft/src/lib.rs" {
            let attributes = ["#![no_std]", "#![forbid(unsafe_code)]"];
            let missing = attributes.iter().filter(|attribute| !file.text.lines().any(|line| line == **attribute));
            broken.extend(missing.map(|attribute| format!("{}: {attribute} is missing", file.path)));
        }
    }
    broken
}

/// Says `problem` of each file that is `wrong`.
fn each(files: &[SourceFile], problem: &str, wrong: impl Fn(&SourceFile) -> bool) -> Vec<String> {
    files.iter().filter(|file| wrong(file)).map(|file| format!("{}: {problem}", file.path)).collect()
}

/// Every bench allocates as a node does.
pub(crate) fn benches_use_the_allocator_of_a_node(files: &[SourceFile]) -> Vec<String> {
    each(files, "a bench needs `ringraft_heap::Allocator` as its global allocator, and `start_purging`", |file| {
        let needed = ["#[global_allocator]", "ringraft_heap::Allocator", "ringraft_heap::start_purging()"];
        file.path.contains("/benches/") && !needed.iter().all(|text| file.text.contains(text))
    })
}

/// Only host code uses glommio.
pub(crate) fn glommio_only_in_hosts(files: &[SourceFile]) -> Vec<String> {
    let dirs = [
        "engine/src/host/",
        "wal/src/disks/device/",
        "wal/tests/",
        "net/tests/",
        "net/benches/",
        "wal/src/buffer.rs",
        "engine/tests/",
        "engine/benches/",
        "bench/benches/",
    ];
    let allowed = |file: &SourceFile| file.is_named("glommio.rs") || file.is_named("main.rs") || file.is_under(&dirs);
    crate_only_where(files, "glommio", allowed)
}

/// tokio is named only in adapters, in their tests and in the binaries' crates.
pub(crate) fn tokio_only_in_adapters(files: &[SourceFile]) -> Vec<String> {
    let dirs = [
        "engine/gateway/",
        "bench/",
        "tools/",
        "net/client/examples/",
        "net/client/tests/",
        "net/client/src/tokio/",
        "net/client/src/blocking/client.rs",
    ];
    crate_only_where(files, "tokio", |file| file.is_named("tokio.rs") || file.is_under(&dirs))
}

/// rkyv is named only by the wire formats (their tests, benches and fuzz targets included).
pub(crate) fn rkyv_only_on_the_wire(files: &[SourceFile]) -> Vec<String> {
    let dirs = ["net/src/wire/", "net/tests/", "net/benches/", "net/fuzz/"];
    crate_only_where(files, "rkyv", |file| file.is_under(&dirs))
}

fn crate_only_where(files: &[SourceFile], name: &str, allowed: impl Fn(&SourceFile) -> bool) -> Vec<String> {
    let names_it = |file: &SourceFile| file.paths.iter().any(|path| path.segments[0] == name);
    each(files, &format!("{name} must not be named here"), |file| names_it(file) && !allowed(file))
}

/// In the engine, only the waiting of a shard uses the timers of glommio.
pub(crate) fn one_door_to_timers(files: &[SourceFile]) -> Vec<String> {
    each(files, "wait with `host::waiting`, not with `glommio::timer`", |file| {
        let may = file.is_under(&["engine/src/host/waiting/"]);
        file.is_under(&["engine/src/"]) && !may && file.words.contains("timer")
    })
}

/// The operations of the production disk make no blocking calls themselves, because they run on a shard's thread.
pub(crate) fn one_door_to_the_file_system(files: &[SourceFile]) -> Vec<String> {
    // The first two hand such calls to other threads. The others make them before the shard has a replica.
    let may_block = ["files.rs", "plain.rs", "measure.rs", "mod.rs", "opening.rs"];
    let methods = ["canonicalize", "exists", "is_dir", "is_file", "metadata", "read_dir", "try_exists"];
    let is_call_of_rustix = |path: &ItemPath| {
        path.contains("rustix::fs") && path.segments.last().is_some_and(|name| name.starts_with(char::is_lowercase))
    };

    each(files, "may sleep in the file system; call a method of `Backend`", |file| {
        let serves = file.is_under(&["wal/src/disks/device/"]) && !may_block.iter().any(|name| file.is_named(name));
        let has_call = file.product_paths().any(|path| path.contains("std::fs") || is_call_of_rustix(path));
        serves && (has_call || methods.iter().any(|method| file.words.contains(*method)))
    })
}

/// Only the file `door` accesses rkyv archives; other files call it as `archive::...`.
pub(crate) fn one_door_to_archives(files: &[SourceFile], door: &str) -> Vec<String> {
    let ways_in = [
        "access",
        "access_mut",
        "access_unchecked",
        "access_unchecked_mut",
        "access_pos",
        "from_bytes",
        "from_bytes_unchecked",
    ];
    let enters =
        |path: &ItemPath| ways_in.iter().any(|way| path.contains(way) && path.owner_of(way) != Some("archive"));
    each(files, &format!("archives are entered in {door} only"), |file| {
        file.path != door && file.words.contains("rkyv") && file.paths.iter().any(enters)
    })
}

/// Only two files of a group name the whole `Group` or the whole `Io`.
pub(crate) fn parts_see_only_their_ports(files: &[SourceFile]) -> Vec<String> {
    let owners = ["engine/src/group/mod.rs", "engine/src/group/ordering.rs"];
    // In `Error::Io`, the word names a variant.
    let is_variant = |path: &ItemPath, name| path.owner_of(name).is_some_and(|of| of.starts_with(char::is_uppercase));
    let is_whole = |path: &ItemPath| ["Group", "Io"].iter().any(|name| path.contains(name) && !is_variant(path, name));
    each(files, "names `Group` or `Io`; pass a part only what it needs", |file| {
        file.is_under(&["engine/src/group/"]) && !file.is_under(&owners) && file.paths.iter().any(is_whole)
    })
}

/// Code that decides uses no clock, lock, thread, or map with a random order.
pub(crate) fn deciders_are_pure(files: &[SourceFile]) -> Vec<String> {
    let deciders = [
        "engine/raft/src/",
        "engine/src/group/",
        "engine/src/metrics/",
        "engine/src/server/",
        "engine/src/ports/",
        "engine/src/background/",
        "engine/src/backup/",
        "engine/src/capacity/",
        "engine/src/cluster_health/",
        "engine/src/rounds/",
        "engine/src/shard/",
        "engine/src/state_machine/",
        "engine/src/topology/",
        "wal/src/",
        "net/src/",
    ];
    let is_doer = |file: &SourceFile| {
        ["glommio.rs", "tokio.rs", "tls.rs"].iter().any(|name| file.is_named(name))
            || file.is_under(&[
                "wal/src/disks/device/",
                "net/src/tls/",
                "net/client/src/tokio/",
                "net/client/src/blocking/lookup.rs",
            ])
    };
    let impure = ["Instant", "SystemTime", "RandomState", "Mutex", "RwLock", "Condvar", "mpsc"];
    let random = ["std::collections::HashMap", "std::collections::HashSet", "hash_map::HashMap", "hash_set::HashSet"];
    let mut broken = Vec::new();
    for file in files.iter().filter(|file| file.is_under(&deciders) && !is_doer(file)) {
        let used = impure.iter().chain(&random).filter(|name| file.paths.iter().any(|path| path.contains(name)));
        broken.extend(used.map(|name| format!("{}: what decides must not use {name}", file.path)));
    }
    broken
}

/// `unsafe` appears only in the listed files, and each of them still needs it.
pub(crate) fn unsafe_only_in_named_files(files: &[SourceFile], named: &[&str]) -> Vec<String> {
    let found = files.iter().filter(|file| file.words.contains("unsafe")).map(|file| file.path.as_str());
    let (known, new): (Vec<_>, Vec<_>) = found.partition(|path| named.contains(path));
    let stale = named.iter().filter(|path| !known.contains(path));
    let stale = stale.map(|path| format!("{path}: has no unsafe code any more, take it off the list"));
    stale.chain(new.iter().map(|path| format!("{path}: unsafe code outside of the named files"))).collect()
}

/// Every Rust file begins by saying what it is.
pub(crate) fn every_file_has_its_head(files: &[SourceFile]) -> Vec<String> {
    each(files, "must begin with `//! ` and what the file is", |file| file.is_rust() && !file.text.starts_with("//! "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn broken_by(rule: impl Fn(&[SourceFile]) -> Vec<String>, path: &str, text: &str) -> usize {
        rule(&[SourceFile::new(path, text)]).len()
    }

    #[test]
    fn imports_against_the_direction_are_found() {
        let cases = [
            ("engine/gateway/Cargo.toml", "[dependencies]\nringraft-raft.workspace = true", 1),
            ("wal/Cargo.toml", "[target.'cfg(unix)'.dependencies]\nringraft-net.workspace = true", 1),
            ("wal/Cargo.toml", "[dependencies]\nringraft-net.workspace = true", 1),
            ("wal/Cargo.toml", "[dev-dependencies.ringraft-net]\nworkspace = true", 1),
            ("bench/Cargo.toml", "[dev-dependencies]\nringraft-engine.workspace = true", 0),
            ("bench/Cargo.toml", "[dependencies]\nringraft-engine = { workspace = true }", 1),
            ("tools/Cargo.toml", "[dependencies]\nringraft-engine.workspace = true", 0),
        ];
        for (path, text, expected) in cases {
            assert_eq!(broken_by(import_directions, path, text), expected, "{path}: {text}");
        }
    }

    #[test]
    fn a_raft_core_that_does_not_stand_alone_is_found() {
        assert_eq!(broken_by(raft_stands_alone, "engine/raft/src/lib.rs", "//! x\n#![no_std]\n"), 1);
        assert_eq!(broken_by(raft_stands_alone, "engine/raft/src/lib.rs", "#![no_std]\n#![forbid(unsafe_code)]\n"), 0);
        assert_eq!(broken_by(raft_stands_alone, "engine/raft/Cargo.toml", "[dependencies]\nlibc = \"0.2\"\n"), 1);
        assert_eq!(broken_by(raft_stands_alone, "engine/raft/Cargo.toml", "[dev-dependencies]\nproptest = \"1\"\n"), 0);
    }

    #[test]
    fn crates_named_in_the_wrong_place_are_found() {
        assert_eq!(broken_by(glommio_only_in_hosts, "wal/src/lib.rs", "pub mod glommio;"), 0);
        assert_eq!(broken_by(glommio_only_in_hosts, "wal/src/disk.rs", "use glommio::io::DmaFile;"), 1);
        assert_eq!(broken_by(glommio_only_in_hosts, "wal/src/disks/device/zeros.rs", "use glommio::io::DmaFile;"), 0);
        assert_eq!(broken_by(glommio_only_in_hosts, "net/src/glommio.rs", "use glommio::io::DmaFile;"), 0);
        assert_eq!(broken_by(tokio_only_in_adapters, "engine/src/host/mod.rs", "use tokio::spawn;"), 1);
        assert_eq!(broken_by(tokio_only_in_adapters, "net/client/src/tokio/mod.rs", "use tokio::spawn;"), 0);
        assert_eq!(broken_by(rkyv_only_on_the_wire, "net/src/client.rs", "#[derive(rkyv::Archive)] struct A;"), 1);
        assert_eq!(broken_by(rkyv_only_on_the_wire, "net/src/wire/mod.rs", "use rkyv::Archive;"), 0);
    }

    #[test]
    fn a_second_door_to_archives_is_found() {
        let rule = |files: &[SourceFile]| one_door_to_archives(files, "net/src/wire/archive.rs");
        assert_eq!(broken_by(rule, "net/src/wire/archive.rs", "fn f() { rkyv::access::<T>(bytes) }"), 0);
        assert_eq!(broken_by(rule, "net/src/wire/request.rs", "use rkyv::Archive; fn f() { archive::access(b) }"), 0);
        assert_eq!(broken_by(rule, "net/src/wire/request.rs", "fn f() { rkyv::access(bytes) }"), 1);
        assert_eq!(broken_by(rule, "net/src/wire/request.rs", "use rkyv::{access, Archive};"), 1);
        assert_eq!(broken_by(rule, "net/src/client.rs", "fn access() {}"), 0);
    }

    #[test]
    fn a_blocking_call_of_a_disk_operation_is_found() {
        let broken =
            |name: &str, text| broken_by(one_door_to_the_file_system, &format!("wal/src/disks/device/{name}"), text);
        for text in ["use std::fs;", "use rustix::fs::{OFlags, statvfs};", "fn f() { path.try_exists() }"] {
            assert_eq!(broken("snapshots.rs", text), 1, "{text}");
            assert_eq!(broken("files.rs", text), 0, "{text}");
        }
        assert_eq!(broken("snapshots.rs", "use rustix::fs::OFlags;"), 0);
    }

    #[test]
    fn an_impure_decider_is_found() {
        assert_eq!(broken_by(deciders_are_pure, "engine/src/group/mod.rs", "use std::time::Instant;"), 1);
        assert_eq!(broken_by(deciders_are_pure, "engine/src/host/mod.rs", "use std::time::Instant;"), 0);
        assert_eq!(broken_by(deciders_are_pure, "wal/src/read/index.rs", "use std::collections::HashMap;"), 1);
        assert_eq!(
            broken_by(deciders_are_pure, "wal/src/read/index.rs", "use std::collections::{BTreeMap, HashMap};"),
            1
        );
        assert_eq!(broken_by(deciders_are_pure, "wal/src/read/index.rs", "use hashbrown::HashMap;"), 0);
        assert_eq!(broken_by(deciders_are_pure, "wal/src/space/zeros.rs", "fn f() { Instant::now() }"), 1);
        assert_eq!(broken_by(deciders_are_pure, "wal/src/disks/device/zeros.rs", "fn f() { Instant::now() }"), 0);
        assert_eq!(broken_by(deciders_are_pure, "net/src/glommio.rs", "fn f() { Instant::now() }"), 0);
    }

    #[test]
    fn unnamed_unsafe_code_and_stale_names_are_found() {
        let rule = |files: &[SourceFile]| unsafe_only_in_named_files(files, &["wal/src/a.rs"]);
        assert_eq!(broken_by(rule, "wal/src/a.rs", "fn f() { unsafe { x() } }"), 0);
        assert_eq!(broken_by(rule, "wal/src/a.rs", "// unsafe"), 1);
        assert_eq!(broken_by(rule, "wal/src/b.rs", "unsafe impl Send for X {}"), 2);
    }

    #[test]
    fn a_missing_head_is_found() {
        assert_eq!(broken_by(every_file_has_its_head, "wal/src/a.rs", "use x;"), 1);
        assert_eq!(broken_by(every_file_has_its_head, "wal/src/a.rs", "//! Says it."), 0);
    }

    #[test]
    fn a_part_that_names_the_whole_is_found() {
        for (text, expected) in [("use ports::Io;", 1), ("fn f(a: &Group) {}", 1), ("use {GroupId, Error::Io};", 0)] {
            assert_eq!(broken_by(parts_see_only_their_ports, "engine/src/group/part.rs", text), expected, "{text}");
        }
    }
}
