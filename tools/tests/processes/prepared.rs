//! Clusters from `cluster prepare`: restored under their old authority, joined with a node's own certificate, and mended
//! by the printed commands.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use ringraft_tools::ports;

use crate::backup::{does, fails};
use crate::harness::{assert_refused, binary, place, ringraft, temp_dir, text};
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
    fn launch(&self, id: u64, creation: &[&str]) -> LoneNode {
        let config = self.config(id);
        let own = fs::read_to_string(&config).expect("a file").replace("HERE", &format!("node-{id}"));
        fs::write(&config, own).expect("a file");
        does(&[creation, &["--config", &config]].concat());
        let mut command = Command::new(binary());
        command.args(["node", "--stop-on-stdin-end", "--config", &config]).stdin(Stdio::piped()).stderr(Stdio::null());
        LoneNode(command.spawn().expect("it runs"))
    }

    /// Like `launch`, and waits until the cluster is healthy.
    fn start(&self, id: u64, creation: &[&str]) -> LoneNode {
        let node = self.launch(id, creation);
        self.does(&self.config(id), &["wait", "--healthy"]);
        node
    }

    fn config(&self, id: u64) -> String {
        format!("{}/node-{id}/node.toml", self.dir)
    }

    /// Prepares node `id`, and runs it by the printed `join` and `wait`. Only the path of its configuration is changed.
    fn extend(&self, id: u64, arguments: &[&str]) -> LoneNode {
        let data = format!("--data-dir={}/HERE/data", self.dir);
        let steps = does(&[&["cluster", "prepare", "--dir", &self.dir], arguments, &["--", &data]].concat());
        let commands: Vec<&str> = steps.lines().filter_map(|line| line.strip_prefix("  ")).collect();

        let join = commands.iter().find_map(|command| command.strip_prefix("runuser -u ringraft -- ringraft join "));
        let join = shlex::split(join.expect("a join")).expect("words");
        assert_eq!(join[0], "--config");
        let flags = join[2..].iter().map(String::as_str);
        let node = self.launch(id, &["join"].into_iter().chain(flags).collect::<Vec<_>>());

        let is_of_wait = |command: &&&str| command.starts_with("export ") || command.starts_with("ringraft wait");
        let script = commands.iter().filter(is_of_wait).copied().collect::<Vec<_>>().join("\n");
        let mut shell = Command::new("/bin/sh");
        shell.args(["-ec", &script]).env("PATH", binary().parent().expect("a directory"));
        let waited = shell.output().expect("sh runs");
        assert!(waited.status.success() && script.contains("ringraft wait"), "{script}: {waited:?}");
        node
    }

    /// The id and the state of each member.
    fn members(&self) -> Vec<String> {
        let list = self.does(&self.file("admin.json"), &["node", "list", "--json"]);
        let list: serde_json::Value = serde_json::from_str(&list).expect("JSON");
        let nodes = list["nodes"].as_array().expect("a list");
        nodes.iter().map(|node| format!("{} {}", node["id"], node["state"].as_str().expect("text"))).collect()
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
fn a_prepared_cluster_begins_with_permissions_and_keeps_them_without_the_setting() {
    let (_place, dir) = (place(), temp_dir());
    let cluster = Prepared::new(dir.path(), &["127.0.0.1"]);
    let made = ringraft(&["tls", "user", "--dir", &cluster.file(""), "ada"]);
    assert!(String::from_utf8_lossy(&made.stderr).contains("ringraft access user ada --role"), "{made:?}");
    let [admin, ada, prometheus] = ["admin.json", "ada.json", "prometheus.json"].map(|name| cluster.file(name));

    // The stranger asks first, and again and again until the node knows its users.
    let node = cluster.launch(1, &["format"]);
    let check = || {
        cluster.refuses(&ada, &["put", "key", "value"], "only users of this cluster may connect");
        cluster.does(&admin, &["put", "key", "value"]);
        cluster.refuses(&prometheus, &["get", "key"], "user prometheus may not read");
        let answers = ["/metrics", "/kv/key"].map(|path| cluster.curl(&cluster, "prometheus", path));
        assert_eq!(answers, ["200", "403"]);
    };
    check();
    drop(node);

    let settings = fs::read_to_string(cluster.config(1)).expect("a file");
    fs::write(cluster.config(1), settings.replace("\nfirst_users =", "\n# first_users =")).expect("a file");
    let _node = cluster.start(1, &["format"]);
    check();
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

#[test]
fn the_printed_join_replaces_a_node_and_the_printed_wait_lasts_until_that_is_done() {
    let (_place, dir) = (place(), temp_dir());
    let cluster = Prepared::new(dir.path(), &["127.0.0.1", "127.0.0.2", "127.0.0.3"]);
    let admin = cluster.file("admin.json");
    let [_first, _second, third] = [1, 2, 3].map(|id| cluster.launch(id, &["format"]));
    cluster.does(&admin, &["wait", "--healthy"]);
    cluster.does(&admin, &["put", "key", "value"]);

    drop(third);
    let fourth = cluster.extend(4, &["--replace=3", "127.0.0.3"]);
    assert_eq!(cluster.members(), ["1 active", "2 active", "4 active"]);

    // The operator deletes the line of a lost node, and adds its machine.
    let delete_line = |id: u64| {
        let inventory = dir.path().join("inventory.yml");
        let text = fs::read_to_string(&inventory).expect("a file").replace(&format!("    node-{id}:"), "#");
        fs::write(inventory, text).expect("a file");
    };
    drop(fourth);
    delete_line(4);
    let fifth = cluster.extend(5, &["--add", "127.0.0.3=1"]);
    assert_eq!(cluster.members(), ["1 active", "2 active", "5 active"]);

    // After a removal the files look the same, but there is no node to replace.
    drop(fifth);
    cluster.does(&admin, &["node", "remove", "5"]);
    delete_line(5);
    let _sixth = cluster.extend(6, &["--add", "127.0.0.3=1"]);
    assert_eq!(cluster.members(), ["1 active", "2 active", "6 active"]);
    assert_eq!(cluster.does(&admin, &["get", "key"]).trim(), "value");
}
