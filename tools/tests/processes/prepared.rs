//! Clusters from `cluster prepare`: restored under their old authority, and joined with a node's own certificate.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use ringraft_tools::ports;

use crate::backup::{does, fails};
use crate::harness::{assert_refused, binary, place, temp_dir, text};
use crate::machines::LoneNode;

/// The directory of `cluster prepare`, with machines at loopback addresses.
struct Prepared {
    dir: String,
    port: u16,
}

impl Prepared {
    fn new(dir: &Path, more: &[&str]) -> Self {
        let (dir, port) = (dir.display().to_string(), ports::free_run(2).expect("ports"));
        let (native, http) = (format!("--port={port}"), format!("--http-port={}", port + 1));
        let (data, files) = (format!("--data-dir={dir}/HERE/data"), format!("--config-dir={dir}/HERE"));
        let prepare = ["cluster", "prepare", "--dir", &dir, "--cores=1", &native, &http, &data, &files];
        does(&[&prepare[..], more, &["--", "--segment-bytes=32MiB", "--segment-pool=1", "--io-backend=auto"]].concat());
        Self { dir, port }
    }

    /// Creates a node with this command, and runs it. Its own directory stands for its machine.
    fn start(&self, id: u64, creation: &[&str]) -> LoneNode {
        let config = format!("{}/node-{id}/node.toml", self.dir);
        let own = fs::read_to_string(&config).expect("a file").replace("HERE", &format!("node-{id}"));
        fs::write(&config, own).expect("a file");
        does(&[creation, &["--config", &config]].concat());
        let mut command = Command::new(binary());
        command.args(["node", "--stop-on-stdin-end", "--config", &config]).stdin(Stdio::piped()).stderr(Stdio::null());
        let node = LoneNode(command.spawn().expect("it runs"));
        self.does(&config, &["wait", "--healthy"]);
        node
    }

    fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    fn file(&self, name: &str) -> String {
        format!("{}/operator/{name}", self.dir)
    }

    #[track_caller]
    fn does(&self, credentials: &str, command: &[&str]) -> String {
        does(&[command, &["--credentials", credentials, "--endpoints", &self.address(), "--timeout-ms=60000"]].concat())
    }

    #[track_caller]
    fn refuses(&self, credentials: &str, command: &[&str], why: &str) {
        assert_refused(&[why], |timeout| {
            fails(&[command, &["--credentials", credentials, "--endpoints", &self.address(), timeout]].concat())
        });
    }

    /// The status of a request by HTTP with a certificate from the directory of `issuer`; 000 if there is no answer.
    fn curl(&self, issuer: &Self, owner: &str, path: &str) -> String {
        let [authority, certificate, key] =
            ["authority.pem", &format!("{owner}.pem"), &format!("{owner}.key")].map(|name| issuer.file(name));
        let mut curl = Command::new("curl");
        curl.args([
            "-sL",
            "-o",
            "/dev/null",
            "-w",
            "%{http_code}",
            "--cacert",
            &authority,
            "--cert",
            &certificate,
            "--key",
            &key,
        ]);
        text(&curl.arg(format!("https://127.0.0.1:{}{path}", self.port + 1)).output().expect("curl is there"))
    }
}

#[test]
fn clients_keep_their_credentials_over_restores_and_old_nodes_do_not() {
    let (_place, dir) = (place(), temp_dir());
    let path = |name: &str| dir.path().join(name).display().to_string();
    let old = Prepared::new(&dir.path().join("old"), &["127.0.0.1"]);
    let node = old.start(1, &["format"]);
    let (admin, shop, token) = (old.file("admin.json"), old.file("shop.json"), path("token/shop.json"));
    does(&["tls", "user", "--dir", &old.file(""), "shop"]);
    for command in [
        "put shop/cart tea",
        "access user admin --role admin",
        "access role shop --read shop/",
        "access user shop --role shop",
        "access on",
    ] {
        old.does(&admin, &command.split(' ').collect::<Vec<_>>());
    }
    old.does(&admin, &["access", "token", "shop", "--to", &path("token")]);
    old.does(&admin, &["backup", "--to", &path("1.backup")]);
    drop(node);

    let from_old = ["--restore", &path("1.backup"), "--authority", &old.file(""), "127.0.0.1", "127.0.0.2"];
    let new = Prepared::new(&dir.path().join("new"), &from_old);
    let nodes = [new.start(1, &["restore", &path("1.backup")]), new.start(2, &["join", "--seed", &new.address()])];
    for credentials in [&shop, &token] {
        assert_eq!(new.does(credentials, &["get", "shop/cart"]).trim(), "tea");
        new.refuses(credentials, &["put", "shop/cart", "rum"], "may not");
    }
    assert_eq!([new.curl(&old, "shop", "/kv/shop/cart"), new.curl(&old, "shop", "/kv/other")], ["200", "403"]);
    new.does(&admin, &["access", "off"]); // now any other certificate of the authority may do everything
    new.refuses(&old.file("node-1.json"), &["get", "shop/cart"], "refuses our certificate");
    assert_eq!(new.curl(&old, "node-1", "/kv/shop/cart"), "000");
    new.does(&admin, &["access", "on"]);
    new.does(&admin, &["backup", "--to", &path("2.backup")]);
    drop(nodes);

    let wrong = ["--restore", &path("2.backup"), "--authority", &old.file(""), "127.0.0.1=1"];
    let (code, said) = fails(&[&["cluster", "prepare", "--dir", &path("wrong")][..], &wrong].concat());
    assert!(code == 2 && said.contains("has never signed") && !Path::new(&path("wrong")).exists(), "{said}");
    let from_new = ["--restore", &path("2.backup"), "--authority", &new.file(""), "127.0.0.1"];
    let third = Prepared::new(&dir.path().join("third"), &from_new);
    let _node = third.start(1, &["restore", &path("2.backup")]);
    for credentials in [&shop, &token, &new.file("admin.json"), &third.file("admin.json")] {
        assert_eq!(third.does(credentials, &["get", "shop/cart"]).trim(), "tea");
    }
    third.refuses(&new.file("node-2.json"), &["get", "shop/cart"], "refuses our certificate");
}
