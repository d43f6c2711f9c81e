//! A node warns of certificates that lack something but with which it can serve, and starts.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};

use rcgen::ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, ExtendedKeyUsagePurpose, IsCa, KeyPair};
use ringraft_tools::{authority, ports};
use rustix::process::{Pid, Signal, kill_process};

use crate::harness::{START_TIMEOUT, binary, eventually, place, ringraft, temp_dir};
use crate::machines::{LoneNode, configure};

type Root = CertifiedIssuer<'static, KeyPair>;

fn replace(path: &Path, text: &str) {
    let _ = fs::remove_file(path);
    authority::write(path, text, false).unwrap();
}

/// Writes the certificate and the key of node 1. A name is that of a node, or of the cluster.
fn issue(dir: &Path, root: &Root, names: &[Option<u64>], usages: &[ExtendedKeyUsagePurpose]) {
    let name = |node: &Option<u64>| ringraft_net::tls::name(std::array::from_fn(|byte| byte as u8), *node);
    let mut own = CertificateParams::new(Vec::from_iter(names.iter().map(name))).unwrap();
    own.extended_key_usages = usages.to_vec();
    let key = KeyPair::generate().unwrap();
    replace(&dir.join("certificate"), &own.signed_by(&key, root).unwrap().pem());
    replace(&dir.join("key"), &key.serialize_pem());
}

#[test]
fn a_node_warns_and_starts_and_takes_no_worse_certificate_while_it_runs() {
    let (_place, temporary) = (place(), temp_dir());
    let dir = temporary.path();
    let mut root = CertificateParams::default();
    root.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let root = CertifiedIssuer::self_signed(root, KeyPair::generate().unwrap()).unwrap();
    replace(&dir.join("authorities"), &(root.pem().replace("CERTIFICATE", "TRUSTED CERTIFICATE") + &root.pem()));
    issue(dir, &root, &[Some(1)], &[ServerAuth]);
    let mut settings =
        format!("tls = 'require'\nfirst_users = 'none'\nhttp_address = '127.0.0.1:{}'\n", ports::free_run(1).unwrap());
    settings.extend(["certificate", "key", "authorities"].map(|name| format!("tls_{name} = {:?}\n", dir.join(name))));
    let (config, _) = configure(dir, &dir.join("data"), &settings);

    let mut command = Command::new(binary());
    command.args(["node", "--init", "--stop-on-stdin-end", "--config", &config]).stdin(Stdio::piped());
    let node = LoneNode(command.stderr(File::create(dir.join("log")).unwrap()).spawn().unwrap());
    let log = || fs::read_to_string(dir.join("log")).unwrap();
    let says = |text: &str, times: usize| {
        assert!(
            eventually(START_TIMEOUT, || (log().matches(text).count() >= times).then_some(())).is_some(),
            "{}",
            log()
        );
    };
    says("the group has a leader", 1);
    let checked = ringraft(&["config", "check", &config]);
    assert!(checked.status.success());
    for flaw in ["lacks clientAuth", "lacks the name", "BEGIN TRUSTED CERTIFICATE"] {
        for said in [log(), String::from_utf8_lossy(&checked.stderr).into_owned()] {
            assert!(said.lines().any(|line| line.contains("warning: ") && line.contains(flaw)), "{flaw}: {said}");
        }
    }

    let renew = |usages: &[ExtendedKeyUsagePurpose]| {
        issue(dir, &root, &[Some(1)], usages);
        kill_process(Pid::from_child(&node.0), Signal::HUP).unwrap();
    };
    renew(&[ServerAuth]);
    says("valid for", 1);
    renew(&[ServerAuth, ClientAuth]);
    says("valid for", 2);
    renew(&[ServerAuth]);
    says("not accepted", 1);
    let whole = fs::read_to_string(dir.join("authorities")).unwrap();
    replace(&dir.join("authorities"), &format!("{whole}{}", &root.pem()[..100]));
    renew(&[ServerAuth, ClientAuth]);
    says("not accepted", 2);

    fs::remove_file(dir.join("authorities")).unwrap();
    assert_eq!(ringraft(&["config", "check", &config]).status.code(), Some(1), "this node would not start again");
}
