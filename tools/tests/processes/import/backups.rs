//! Imports from backups: a prefix comes back, and a bad file or a bad target changes nothing.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt as _;

use ringraft_client::tokio::token_key;
use ringraft_client::wire::{Consistency, Operation};
use ringraft_engine::snapshot::{BLOCK_BYTES, BackupPart, BackupReader};
use ringraft_net::keys::LEASE_SUFFIX;

use super::{TIMEOUT, Target, bytes};
use crate::harness::eventually;
use crate::users::Secured;

impl Target {
    fn back_up(&self) {
        let ended = self.lab.run(&self.line("backup --to all.backup"));
        assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    }
}

#[test]
fn a_deleted_prefix_comes_back_and_no_other_key_changes() {
    let target = Target::start(&[]);
    for line in ["SET a/1 one", "SET a/2 two", "HSET a/hash f v", "EXPIRE a/hash 9000", "SET b old"] {
        target.ask(line);
    }
    target.client.put(b"a/\xff".to_vec(), b"\0\xfe".to_vec()).unwrap();
    let end_ms = target.number("PEXPIRETIME a/hash");
    target.back_up();
    target.client.delete(b"a/\xff".to_vec()).unwrap();
    for line in ["DEL a/1", "DEL a/hash", "SET a/2 newer", "SET a/3 three", "SET b newer"] {
        target.ask(line);
    }

    target.assert_refused("all.backup --prefix a/", 1, "--keep-existing to write only the keys that are absent");
    target.assert_counts("all.backup --prefix a/ --dry-run", 1, &[("written", 3), ("kept", 1)]);
    target.assert_counts("all.backup --prefix a/ --dry-run --mirror", 0, &[("written", 4), ("deleted", 1)]);
    assert_eq!((target.get("a/1"), target.ask("GET a/3")), (None, bytes("three")));

    target.assert_counts("all.backup --prefix a/ --keep-existing", 0, &[("written", 3), ("kept", 1), ("deleted", 0)]);
    assert_eq!(["GET a/1", "GET a/2", "HGET a/hash f"].map(|line| target.ask(line)), ["one", "newer", "v"].map(bytes));
    assert_eq!(target.get(b"a/\xff".to_vec()), Some(b"\0\xfe".to_vec()));
    assert_eq!(target.number("PEXPIRETIME a/hash"), end_ms);

    let piped = format!("sh -c 'cat all.backup | {}'", target.line("import - --prefix a/ --mirror"));
    assert_eq!(target.lab.run(&piped).stdout, "keys: 4 written, 1 deleted\n");
    assert_eq!((target.ask("GET a/2"), target.get("a/3"), target.ask("GET b")), (bytes("two"), None, bytes("newer")));

    let mistyped = target.lab.run(&target.line("import all.backup --prefix aa/"));
    assert!(mistyped.stderr.contains("the source has no key with this prefix"), "{}", mistyped.stderr);
}

#[test]
fn a_key_that_has_ended_since_the_backup_counts_as_expired() {
    let target = Target::start(&[]);
    target.ask("SET long lived EX 9000");

    // On a slow machine, the key may end before the backup has it.
    let mut seconds = 1;
    loop {
        target.ask(&format!("SET short lived EX {seconds}"));
        target.back_up();
        if target.get("short").is_some() {
            break;
        }
        fs::remove_file(target.lab.dir.path().join("all.backup")).unwrap();
        seconds *= 2;
    }
    eventually(TIMEOUT, || target.get("short").is_none().then_some(())).expect("the key ends");

    for flag in ["--dry-run", ""] {
        target.assert_counts(&format!("all.backup --mirror {flag}"), 0, &[("written", 1), ("expired", 1)]);
    }
    assert_eq!((target.get("short"), target.ask("GET long")), (None, bytes("lived")));
}

#[test]
#[ignore = "needs faketime"]
fn a_clock_that_is_ahead_loses_no_key() {
    let target = Target::start(&[]);
    target.ask("SET login ada EX 9000");
    let end_ms = target.number("PEXPIRETIME login");
    target.back_up();

    let import = |flag: &str| {
        let line = target.line(&format!("import all.backup --mirror {flag}"));
        target.lab.run(&format!("faketime -m --exclude-monotonic -f +1d {line}")).stdout
    };

    // The guess of the dry run shows that the clock is wrong.
    assert!(import("--dry-run").contains("1 expired"));
    assert_eq!(import(""), "keys: 1 written\n");
    assert_eq!(target.number("PEXPIRETIME login"), end_ms);
}

#[test]
fn standard_input_may_be_a_file_that_the_user_cannot_open() {
    let target = Target::start(&[]);
    target.ask("SET key value");
    target.back_up();
    target.ask("DEL key");

    let path = target.lab.dir.path().join("all.backup");
    let input = File::open(&path).unwrap();
    input.set_permissions(Permissions::from_mode(0o000)).unwrap();

    // Root opens any file, unless it gives these capabilities up.
    let is_root = File::open(&path).is_ok();
    let unprivileged = if is_root { "setpriv --bounding-set=-dac_override,-dac_read_search" } else { "" };
    let refused = target.lab.run(&format!("{unprivileged} {}", target.line("import all.backup"))).stderr;
    assert!(refused.contains("all.backup: Permission denied"), "{refused}");

    let line = format!("{unprivileged} {}", target.line("import -"));
    let output = target.lab.command(&line).stdin(input).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(target.ask("GET key"), bytes("value"));
}

/// The same groups, under the head of a partial backup.
fn as_one_of_two_parts(whole: &[u8]) -> Vec<u8> {
    let mut reader = BackupReader::default();
    reader.push(whole, |_, _| {}).expect("a backup");
    let mut head = reader.head().expect("a head").clone();
    head.part = Some(BackupPart { plan: String::from("plan"), node: 1, nodes: vec![1, 2] });

    let part = [&head.encode(), &whole[BLOCK_BYTES..whole.len() - BLOCK_BYTES]].concat();
    let mut reader = BackupReader::default();
    reader.push(&part, |_, _| {}).expect("whole groups");
    [part, reader.end()].concat()
}

#[test]
fn a_damaged_or_partial_backup_changes_nothing() {
    let target = Target::start(&[]);

    // These are more keys than one batch holds, so the first would be written before the damage is seen.
    for part in 0..3 {
        let put = |number| Operation::Put { key: format!("{{{part}}}{number}").into(), value: b"old".to_vec() };
        target.client.request((0..1_000).map(put).collect(), Consistency::Linearizable).unwrap();
    }
    target.back_up();
    target.ask("SET extra stays");
    let before = crate::backup::listed(&target.cluster.address(1));

    let whole = fs::read(target.lab.dir.path().join("all.backup")).unwrap();
    let mut flipped = whole.clone();
    *flipped.last_mut().unwrap() ^= 1;
    for (content, reason) in [
        (&whole[..whole.len() - 1], "it is cut off"),
        (&flipped, "damaged"),
        (&as_one_of_two_parts(&whole), "only one node's part"),
        (b"", "not a ringraft backup"),
    ] {
        fs::write(target.lab.dir.path().join("bad.backup"), content).unwrap();
        let said = target.import("bad.backup --mirror", 1).stderr;
        assert!(said.contains(reason) && said.contains("bad.backup") && said.contains("nothing was changed"), "{said}");
    }
    assert_eq!(crate::backup::listed(&target.cluster.address(1)), before);
}

#[test]
fn a_lock_comes_back_with_its_end_and_without_its_token() {
    let target = Target::start(&[]);
    let token = String::from_utf8(token_key(b"job").unwrap()).unwrap();
    let lease = format!("{token}{}", LEASE_SUFFIX.escape_ascii());
    let keys = ["job", &token, &lease, "{user}:token"];
    for (key, options) in keys.into_iter().zip([" EX 9000", "", " EX 9000", ""]) {
        target.ask(&format!("SET {key} me{options}"));
    }
    target.back_up();
    for key in keys {
        target.ask(&format!("DEL {key}"));
    }

    target.assert_counts("all.backup", 0, &[("written", 2), ("lock_keys", 2)]);
    assert_eq!(keys.map(|key| target.get(key).is_some()), [true, false, false, true]);
    assert!(target.number("TTL job") > 0);
}

#[test]
fn only_the_locks_of_the_prefix_count_towards_their_bound() {
    let target = Target::start(&[]);
    let put = |key: Vec<u8>| Operation::Put { key, value: b"me".to_vec() };
    let lease = |name: &str| [&token_key(name.as_bytes()).unwrap()[..], LEASE_SUFFIX].concat();
    for part in 0..100 {
        let leases = (0..1_000).map(|number| put(lease(&format!("{{t}}many/{part}/{number}"))));
        target.client.request(leases.collect(), Consistency::Linearizable).unwrap();
    }
    let lock = [b"{t}one".to_vec(), token_key(b"{t}one").unwrap(), lease("{t}one")];
    target.client.request(lock.map(put).into(), Consistency::Linearizable).unwrap();
    target.back_up();

    let said = target.import("all.backup --mirror", 1).stderr;
    assert!(said.contains("100001 locks are held") && said.contains("nothing was changed"), "{said}");
    target.assert_counts("all.backup --keep-existing --prefix {t}one", 0, &[("kept", 1), ("lock_keys", 2)]);
    target.assert_counts("all.backup --keep-existing --prefix {t}one:token:", 0, &[("kept", 0), ("lock_keys", 1)]);
    target.assert_counts("all.backup --keep-existing --prefix {t}many/", 0, &[("kept", 0), ("lock_keys", 100_000)]);
}

#[test]
fn a_cluster_with_lower_limits_gets_what_fits_and_the_rest_is_named() {
    let source = Target::start(&[]);
    for number in 0..40 {
        source.client.put(format!("{{t}}{number}"), vec![7; 20_000]).unwrap();
    }
    source.client.put("fits", vec![7; 70_000]).unwrap();
    source.client.put("large\x1b[2J", vec![7; 70_001]).unwrap();
    source.client.put("k".repeat(101), "long name").unwrap();
    source.back_up();
    let Target { lab, cluster, .. } = source;
    drop(cluster);

    let limits = ["--key-bytes-max=100", "--value-bytes-max=70000", "--request-bytes-max=80000", "--operations-max=7"];
    let target = Target { lab, ..Target::start(&limits) };
    for flag in ["--dry-run", ""] {
        let said = target.assert_counts(&format!("all.backup {flag}"), 1, &[("written", 41), ("left_out", 2)]).stderr;
        assert!(
            said.contains(r#""large\u{1b}[2J": its value has 70001 bytes, and the cluster allows 70000"#),
            "{said}"
        );
        assert!(said.contains("its name has 101 bytes, and the cluster allows 1 to 100"), "{said}");
    }
    assert_eq!(target.get("fits"), Some(vec![7; 70_000]));
}

#[test]
fn a_user_imports_only_what_it_may_write() {
    let secured = Secured::start();
    secured.certificate("shop");
    let backup = secured.certificates.join("all.backup").display().to_string();
    for arguments in [
        "put shop/1 one",
        "put prices/1 ten",
        "access user admin --role admin",
        "access role shop --read shop/ --write shop/ --read prices/",
        "access user shop --role shop",
        "access on",
        &format!("backup --to {backup}"),
        "delete shop/1",
        "delete prices/1",
    ] {
        secured.allows("admin", arguments);
    }

    secured.denies("shop", &format!("import {backup}"), "may not");
    secured.denies("shop", &format!("import {backup} --prefix prices/"), "may not");
    assert_eq!(secured.allows("shop", &format!("import {backup} --prefix shop/ --mirror")), "keys: 1 written\n");
    assert_eq!(secured.allows("shop", "get shop/1"), "one");
}

#[test]
fn a_cluster_is_not_its_own_source() {
    let target = Target::start(&[]);
    let source = format!("redis://{} --mirror", target.cluster.address(1));
    target.assert_refused(&source, 2, "the source is the cluster that would be written to");
}
