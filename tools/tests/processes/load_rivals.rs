//! `ringraft bench` against real rivals that demand a login or TLS, or move their slots. No output shows a credential.

use std::fs;
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa, KeyPair};
use ringraft_tools::ports;
use serde_json::Value;
use tempfile::TempDir;

use crate::harness::{binary, eventually, place, temp_dir, text};

const TIMEOUT: Duration = Duration::from_secs(60);
/// Every user and password of these tests has one of these in it.
const SECRETS: [&str; 2] = ["alice", "hunter2"];
const SHORT_LOAD: &str = "--closed --clients 4 --connections 2 --keys 20 --warmup 0s --operations 200 --timeout 60s";

/// A directory with certificates, and the servers that run in it. They are killed when this is dropped.
pub(crate) struct Lab {
    pub(crate) dir: TempDir,
    servers: Vec<Child>,
}

impl Drop for Lab {
    fn drop(&mut self) {
        for server in &mut self.servers {
            _ = server.kill();
            _ = server.wait();
        }
    }
}

/// The end of a command.
pub(crate) struct Ended {
    pub(crate) code: Option<i32>,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Lab {
    /// `ca` has signed `server` and `client`, and `other-ca` has signed `stranger`. Each is valid for `localhost`.
    pub(crate) fn new() -> Self {
        let dir = temp_dir();
        let write = |name: String, pem: String| fs::write(dir.path().join(name), pem).expect("a file");
        let named = |name: &str| {
            let mut parameters = CertificateParams::new([String::from("localhost")]).expect("a name");
            parameters.distinguished_name = DistinguishedName::new();
            parameters.distinguished_name.push(DnType::CommonName, name);
            parameters
        };

        for (authority, names) in [("ca", &["server", "client"][..]), ("other-ca", &["stranger"])] {
            let mut parameters = named(authority);
            parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            let issuer = CertifiedIssuer::self_signed(parameters, KeyPair::generate().expect("a key")).expect("signed");
            write(format!("{authority}.crt"), issuer.pem());
            write(format!("{authority}.key"), issuer.key().serialize_pem());

            for name in names {
                let key = KeyPair::generate().expect("a key");
                write(format!("{name}.crt"), named(name).signed_by(&key, &issuer).expect("signed").pem());
                write(format!("{name}.key"), key.serialize_pem());
            }
        }
        symlink(binary(), dir.path().join("ringraft")).expect("a link");
        Self { dir, servers: Vec::new() }
    }

    /// A command of a shell's words, without the variables of the machine that runs the tests.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new("env");
        command.args(shlex::split(line).expect("quotes are closed")).current_dir(self.dir.path()).stdin(Stdio::null());
        command.env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        command
    }

    pub(crate) fn start(&mut self, line: &str, port: u16) {
        let server = self.command(line).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        self.servers.push(server.expect("env runs"));
        eventually(TIMEOUT, || TcpStream::connect(("127.0.0.1", port)).ok())
            .expect("the server is installed and listens");
    }

    /// The output of a tool of the rival.
    pub(crate) fn tool(&self, line: &str) -> String {
        text(&self.command(line).output().expect("env runs"))
    }

    /// Runs a command, and checks that it shows no secret, neither in its output nor in the directory `out`.
    pub(crate) fn run(&self, line: &str) -> Ended {
        let output = self.command(line).output().expect("env runs");
        let (stdout, stderr) = (text(&output), String::from_utf8_lossy(&output.stderr).into_owned());
        assert_no_secret(&format!("{stdout}{stderr}"), line);
        assert_no_secret_in(&self.dir.path().join("out"));
        Ended { code: output.status.code(), stdout, stderr }
    }

    /// The report of a short load, which must succeed. `variables` are set for it.
    fn measure(&self, variables: &str, flags: &str) -> Value {
        let ended =
            self.run(&format!("{variables} ./ringraft bench --json --workload cas --verify {SHORT_LOAD} {flags}"));
        assert_eq!(ended.code, Some(0), "{flags}: {}{}", ended.stdout, ended.stderr);
        serde_json::from_str(&ended.stdout).expect("a report")
    }

    fn assert_refused(&self, flags: &str, reason: &str) {
        let ended = self.run(&format!("./ringraft bench {SHORT_LOAD} {flags}"));
        assert!(ended.code != Some(0) && ended.stderr.contains(reason), "{flags}: {}", ended.stderr);
    }
}

fn assert_no_secret(text: &str, source: &str) {
    for secret in SECRETS {
        assert!(!text.contains(secret), "{source} shows {secret}");
    }
}

fn assert_no_secret_in(dir: &Path) {
    for entry in fs::read_dir(dir).into_iter().flatten() {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            assert_no_secret_in(&path);
        } else {
            // plotly.js knows the colour aliceblue.
            let content = fs::read_to_string(&path).expect("text").replace("aliceblue", "");
            assert_no_secret(&content, &path.display().to_string());
        }
    }
}

fn setting<'a>(report: &'a Value, name: &str) -> Option<&'a str> {
    report["settings"][name].as_str()
}

const REDIS: &str = "redis-server --bind 127.0.0.1 --save ''";
pub(crate) const REDIS_TLS: &str = "--tls-cert-file server.crt --tls-key-file server.key --tls-ca-cert-file ca.crt";

#[test]
fn neither_the_help_nor_a_usage_error_shows_a_credential() {
    let lab = Lab::new();
    let variables = "REDISCLI_AUTH=hunter2 VALKEYCLI_AUTH=hunter2 ETCDCTL_USER=alice:hunter2 ETCDCTL_PASSWORD=hunter2";
    assert!(lab.run(&format!("{variables} ./ringraft bench --help")).stdout.contains("REDISCLI_AUTH"));

    lab.assert_refused("--target redis --redis redis://alice:hunter2", "invalid host or port");
    lab.assert_refused("redis://alice:hunter2@127.0.0.1", "redis://***@127.0.0.1");
    lab.assert_refused("--target redis --redis http://alice:hunter2@127.0.0.1", "unknown scheme");
    lab.assert_refused(
        "--target redis --redis 127.0.0.1 --redis-cacert ca.crt --redis-cert client.crt --redis-key server.key",
        "not the key",
    );
}

#[test]
#[ignore = "needs redis-server"]
fn redis_takes_a_login_in_each_form_and_no_command_shows_it() {
    let (_place, mut lab, port) = (place(), Lab::new(), ports::free_run(2).expect("ports"));
    let user = "--user alice on '>hunter2@/' '~bench-*' +@all -@dangerous --user alice2 on nopass '~other' +@all";
    lab.start(&format!("{REDIS} --port {port} --requirepass hunter2 {user}"), port);
    let redis = format!("--target redis --redis 127.0.0.1:{port}");

    lab.measure("", &format!("--target redis --redis redis://alice:hunter2%40/@127.0.0.1:{port}/3 --output out/run"));
    let keyspace = lab.tool(&format!("REDISCLI_AUTH=hunter2 redis-cli -p {port} info keyspace"));
    assert!(keyspace.contains("db3:keys=20") && !keyspace.contains("db0"), "{keyspace}");
    lab.measure("REDISCLI_AUTH=wrong", &format!("{redis} --redis-password hunter2"));
    lab.measure("REDISCLI_AUTH=hunter2@/ RINGRAFT_BENCH_REDIS_USER=alice", &redis);
    lab.measure("REDISCLI_AUTH=hunter2", &format!("--target valkey --valkey 127.0.0.1:{port}"));

    lab.assert_refused(&redis, "requires a password: give --redis-password or REDISCLI_AUTH");
    lab.assert_refused(&format!("{redis} --redis-password hunter22"), "refuses the user or the password");
    lab.assert_refused(&format!("{redis} --redis-insecure"), "check that this port has TLS");
    let forbidden = lab.run(&format!("./ringraft bench {SHORT_LOAD} {redis} --redis-user alice2"));
    assert!(forbidden.stdout.contains("operations: the user lacks the permission"), "{}", forbidden.stdout);

    let login = format!("--target redis --redis redis://alice@127.0.0.1:{port} --redis-password=hunter2 --warmup 0s");
    let load = format!("{login} --duration 200ms --timeout 60s");
    for command in [
        String::from("merge out/run --output out/merged"),
        format!("sweep --rates 100 --output out/sweep -- {load}"),
        format!("compare ringraft ringraft --rounds 5 --output out/compare -- {load} --rate 100"),
        format!("turns --rounds 1 './ringraft bench --json {load}'"),
        format!("turns --rounds 1 --json 'env REDISCLI_AUTH=hunter2 ./ringraft bench --json {load}'"),
    ] {
        let ended = lab.run(&format!("./ringraft bench {command}"));
        assert!(!ended.stdout.is_empty(), "{command}: {}", ended.stderr);
    }

    // What a shell has set for other servers does not keep the generator from one that demands nothing.
    lab.start(&format!("{REDIS} --port {}", port + 1), port + 1);
    let variables = "REDISCLI_AUTH=hunter2 RINGRAFT_BENCH_REDIS_CACERT=missing ETCDCTL_CACERT=";
    lab.measure(variables, &format!("--target redis --redis 127.0.0.1:{}", port + 1));
}

#[test]
#[ignore = "needs redis-server"]
fn redis_with_tls_checks_both_certificates() {
    let (_place, mut lab, first_port) = (place(), Lab::new(), ports::free_run(2).expect("ports"));
    for (port, version) in [(first_port, "TLSv1.2"), (first_port + 1, "TLSv1.3")] {
        lab.start(&format!("{REDIS} --port 0 --tls-port {port} --tls-protocols {version} {REDIS_TLS}"), port);
        let redis = format!("--target redis --redis rediss://localhost:{port}");
        let by_address = format!("--target redis --redis 127.0.0.1:{port}");
        let (trust, own) = ("--redis-cacert ca.crt", "--redis-cert client.crt --redis-key client.key");

        let report = lab.measure("", &format!("{redis} {trust} {own} --value-size 100000"));
        assert_eq!(setting(&report, "tls"), Some("on"));
        lab.measure("SSL_CERT_FILE=ca.crt", &format!("{redis} {own}"));
        lab.measure("", &format!("{by_address} --redis-insecure {own}"));

        lab.assert_refused(&by_address, "begin its address with rediss://");
        lab.assert_refused(&format!("{redis} --redis-cacert other-ca.crt {own}"), "from an unknown authority");
        lab.assert_refused(&format!("{by_address} {trust} {own}"), "not valid for name");

        // A variable turns the check off, but not for authorities that a flag names.
        let insecure = "RINGRAFT_BENCH_REDIS_INSECURE=true";
        lab.measure(insecure, &format!("{redis} {own}"));
        let checked =
            lab.run(&format!("{insecure} ./ringraft bench {SHORT_LOAD} {redis} --redis-cacert other-ca.crt {own}"));
        assert!(checked.stderr.contains("from an unknown authority"), "{}", checked.stderr);

        lab.assert_refused(&format!("{redis} {trust}"), "--redis-cert");
        lab.assert_refused(
            &format!("{redis} {trust} --redis-cert stranger.crt --redis-key stranger.key"),
            "--redis-cert",
        );
    }
}

#[test]
#[ignore = "needs redis-server"]
fn a_self_signed_certificate_counts_if_it_is_the_one_that_the_user_trusts() {
    let (_place, mut lab, port) = (place(), Lab::new(), ports::free_run(1).expect("ports"));
    let tls = "--tls-cert-file ca.crt --tls-key-file ca.key --tls-auth-clients no";
    lab.start(&format!("{REDIS} --port 0 --tls-port {port} {tls}"), port);

    let redis = format!("--target redis --redis localhost:{port}");
    lab.measure("", &format!("{redis} --redis-cacert ca.crt"));
    lab.assert_refused(&format!("{redis} --redis-cacert other-ca.crt"), "give that certificate with --redis-cacert");
    lab.assert_refused(&format!("--target redis --redis 127.0.0.1:{port} --redis-cacert ca.crt"), "not valid for name");
}

#[test]
#[ignore = "needs redis-server"]
fn a_secured_cluster_whose_slots_move_loses_no_operation() {
    let (_place, mut lab, port) = (place(), Lab::new(), ports::free_run(4).expect("ports"));
    let (old, new) = (port, port + 1);
    for port in [old, new] {
        let cluster = format!("--cluster-enabled yes --cluster-config-file {port}.conf --cluster-port {}", port + 2);
        let tls = format!("--port 0 --tls-port {port} --tls-cluster yes --tls-auth-clients no {REDIS_TLS}");
        lab.start(
            &format!("{REDIS} {cluster} {tls} --requirepass hunter2 --user alice on '>hunter2' '~*' +@all -info"),
            port,
        );
    }
    let cli =
        |port, words: &str| lab.tool(&format!("REDISCLI_AUTH=hunter2 redis-cli --tls --insecure -p {port} {words}"));
    cli(old, "cluster addslotsrange 0 16383");
    cli(old, &format!("cluster meet 127.0.0.1 {new} {}", new + 2));
    let ids = [old, new].map(|port| cli(port, "cluster myid").trim().to_owned());
    let is_ready = |port| {
        cli(port, "cluster info").contains("state:ok") && ids.iter().all(|id| cli(port, "cluster nodes").contains(id))
    };
    eventually(TIMEOUT, || (is_ready(old) && is_ready(new)).then_some(())).expect("the nodes meet");

    // Half of the keys belong to slots that are on their way to a node which has none yet.
    for number in 0..10 {
        let slot = ringraft_net::slots::slot(format!("bench-{number:010}").as_bytes());
        assert_eq!(cli(new, &format!("cluster setslot {slot} importing {}", ids[0])).trim(), "OK");
        assert_eq!(cli(old, &format!("cluster setslot {slot} migrating {}", ids[1])).trim(), "OK");
    }
    lab.measure("", &format!("--target redis --redis rediss://alice:hunter2@localhost:{old} --redis-cacert ca.crt"));
    assert_eq!([old, new].map(|port| cli(port, "dbsize").trim().to_owned()), ["10", "10"]);
}

#[test]
#[ignore = "needs etcd and curl"]
fn etcd_takes_a_login_and_certificates_and_its_token_is_renewed() {
    let (_place, mut lab, port) = (place(), Lab::new(), ports::free_run(3).expect("ports"));
    let (plain, secured) = (format!("http://127.0.0.1:{port}"), format!("https://127.0.0.1:{}", port + 1));
    let urls = format!("--listen-client-urls {plain},{secured} --advertise-client-urls {plain}");
    let tls = "--cert-file server.crt --key-file server.key --trusted-ca-file ca.crt --client-cert-auth";
    fs::write(lab.dir.path().join("jwt.key"), "any bytes").expect("a file");
    let tokens = "--bcrypt-cost 4 --auth-token jwt,priv-key=jwt.key,sign-method=HS256,ttl=3s";
    lab.start(&format!("etcd {urls} --listen-peer-urls http://127.0.0.1:{} {tls} {tokens}", port + 2), port);

    let post = |path: &str, body: &str| {
        let is_done =
            || lab.tool(&format!("curl -s -m 60 {plain}/v3/{path} -d '{body}'")).contains("header").then_some(());
        eventually(TIMEOUT, is_done).expect(path);
    };
    post("auth/user/add", r#"{"name":"root","password":"hunter2"}"#);
    post("auth/role/add", r#"{"name":"root"}"#);
    post("auth/user/grant", r#"{"user":"root","role":"root"}"#);
    post("auth/user/add", r#"{"name":"alice","password":"hunter2"}"#);
    post("auth/user/grant", r#"{"user":"alice","role":"root"}"#);

    let etcd = format!("--target etcd --etcd 127.0.0.1:{port}");
    lab.measure("ETCDCTL_USER=alice:hunter2 ETCDCTL_CACERT=missing", &etcd);
    post("auth/enable", "{}");

    lab.assert_refused(&etcd, "requires a password: give --etcd-password");
    lab.assert_refused(&format!("{etcd} --etcd-user alice:hunter22"), "refuses the user or the password");
    let outlasts_token = lab.run(&format!(
        "./ringraft bench {etcd} --etcd-user alice:hunter2 --rate 50 --warmup 0s --duration 5s --timeout 60s"
    ));
    assert_eq!(outlasts_token.code, Some(0), "{}{}", outlasts_token.stdout, outlasts_token.stderr);

    let etcd = format!("--target etcd --etcd https://localhost:{}", port + 1);
    let own = "--etcd-cert client.crt --etcd-key client.key";
    let variables = "ETCDCTL_USER=alice ETCDCTL_PASSWORD=hunter2 ETCDCTL_CACERT=ca.crt";
    let report = lab.measure(variables, &format!("{etcd} {own} --output out"));
    assert_eq!(setting(&report, "tls"), Some("on"));

    lab.assert_refused(&format!("--target etcd --etcd localhost:{}", port + 1), "begin its address with https://");
    lab.assert_refused(&format!("{etcd} --etcd-cacert other-ca.crt {own}"), "from an unknown authority");
    lab.assert_refused(&format!("{etcd} --etcd-cacert ca.crt"), "--etcd-cert");
}
