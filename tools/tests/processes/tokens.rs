//! A token authenticates its user on every protocol until it expires or is removed. Guessing tokens fails and does not
//! delay other clients.
//!
//! Each test runs the real binary; `tools/docs/security.md` says what is protected.

use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use ringraft_net::tls::{Dialing, Session, Token};
use ringraft_net::wire::{Hello, PROTOCOL_VERSION_BEFORE, Role};
use ringraft_tools::credentials;

use crate::attacks;
use crate::client::Session as Client;
use crate::harness::{assert_refused, binary, eventually, temp_dir, text};
use crate::raw::{RawConnection, client_hello};
use crate::users::Secured;

const TIMEOUT: Duration = Duration::from_secs(30);

/// A cluster with a user `shop`, who has permissions below `shop/`.
fn with_shop() -> Secured {
    let secured = Secured::start();
    assert_eq!(curl(&secured, 1, "x: y", "GET", "/livez"), "000", "without users nobody can have a token");
    secured.allows("admin", "access user admin --role admin");
    secured.allows("admin", "access role shop --read shop/ --write shop/ --watch shop/");
    secured.allows("admin", "access user shop --role shop");
    secured
}

/// The secret of a credentials file.
fn secret(credentials: &Path) -> String {
    let file = std::fs::read_to_string(credentials).expect("it is there");
    let file: serde_json::Value = serde_json::from_str(&file).expect("JSON");
    file["token"].as_str().expect("a token").to_owned()
}

/// The same credentials with another token.
fn with_token(credentials: &Path, token: &Token) -> PathBuf {
    let text = std::fs::read_to_string(credentials).expect("it is there").replace(&secret(credentials), token.secret());
    let path = credentials.with_file_name("other.json");
    let _ = std::fs::remove_file(&path);
    std::fs::copy(credentials, &path).expect("for its owner alone");
    std::fs::write(&path, text).expect("it can be written");
    path
}

/// The HTTP status of a request to one node, without following redirects.
fn curl(secured: &Secured, node: usize, header: &str, method: &str, path: &str) -> String {
    let address = secured.cluster.file().nodes[node - 1].http.clone().expect("HTTP");
    let authority = secured.certificates.join("authority.pem").display().to_string();
    let given = ["-s", "-o", "/dev/null", "-w", "%{http_code}", "--cacert", &authority, "-X", method, "-H", header];
    let body = ["-H", "content-type: text/plain", "-d", "v"];
    let body = if method == "PUT" { &body[..] } else { &[] };
    let url = format!("https://{address}{path}");
    text(&Command::new("curl").args(given).args(body).arg(url).output().expect("curl is there"))
}

#[test]
fn a_token_is_its_user_in_every_protocol() {
    let (secured, own) = (with_shop(), temp_dir());
    let shop = own.path().join("shop.json");
    secured.allows("admin", &format!("access token shop --to {}", own.path().display()));
    let does = |arguments: &str| secured.says_to(&shop, arguments);
    let (code, said) = does("put other 1");
    assert!(code == 1 && said.contains("user shop may not write"), "also while permissions are off: {said}");
    assert_eq!(curl(&secured, 1, &format!("authorization: Bearer {}", secret(&shop)), "PUT", "/kv/other"), "403");
    secured.allows("admin", "access on");
    assert_eq!(does("put shop/1 one").0, 0);
    assert_eq!(does("get shop/1"), (0, String::from("one")));
    let (code, said) = does("get other");
    assert!(code == 1 && said.contains("user shop may not read the key \"other\""), "{said}");

    let bearer = format!("authorization: Bearer {}", secret(&shop));
    for node in 1..=3 {
        assert_eq!(
            curl(&secured, node, &bearer, "PUT", "/kv/shop%2F2"),
            "200",
            "also where the leader is another node"
        );
        assert_eq!(curl(&secured, node, &bearer, "GET", "/kv/shop%2F2"), "200");
        assert_eq!(curl(&secured, node, &bearer, "GET", "/kv/other"), "403");
        assert_eq!(curl(&secured, node, "x: y", "GET", "/kv/shop%2F2"), "401");
        assert_eq!(curl(&secured, node, "x: y", "GET", "/metrics"), "401");
        assert_eq!(curl(&secured, node, "x: y", "GET", "/livez"), "200");
    }

    // A token cannot authenticate a peer node.
    credentials::take_for(secured.cluster.file().endpoints(), &shop).expect("credentials");
    let cluster = u128::from_str_radix(&secured.cluster.file().cluster_id, 16).expect("an id").to_be_bytes();
    let protocol = PROTOCOL_VERSION_BEFORE;
    let hello = Hello { cluster, protocol, role: Role::Peer, node: 2, to_node: 1, to_shard: 0, ..client_hello() };
    let mut connection = RawConnection::connect(&secured.cluster.address(1)).expect("a user may connect");
    let refused = connection.greet(&hello).expect_err("it is not a node").to_string();
    assert!(refused.contains("needs a certificate of its own"), "{refused}");
}

#[test]
fn a_token_that_is_removed_or_has_ended_counts_for_nothing() {
    let (secured, own) = (with_shop(), temp_dir());
    secured.allows("admin", "access on");
    secured.allows("admin", &format!("access token shop --name laptop --to {}", own.path().display()));
    let (shop, endpoints) = (own.path().join("shop.json"), secured.cluster.file().endpoints().join(","));
    assert!(secured.allows("admin", "access show").contains("laptop (ends on "));
    let said = secured.says_to(&with_token(&shop, &Token::create(1).expect("a token")), "get shop/1").1;
    assert!(said.contains("this token has ended"), "{said}");
    let said = secured.says_to(&with_token(&shop, &Token::create(u64::MAX).expect("a token")), "get shop/1").1;
    assert!(said.contains("no user of this cluster has this token"), "{said}");

    let credentials = shop.display().to_string();
    let watch = ["watch", "shop/", "--endpoints", &endpoints, "--credentials", &credentials];
    let mut watch = Command::new(binary()).args(watch).stdout(Stdio::null()).spawn().expect("it starts");
    secured.allows("admin", "access user shop --role shop --connections 50"); // it has its token still
    assert_eq!(secured.says_to(&shop, "put shop/1 1").0, 0);
    assert!(watch.try_wait().expect("it is there").is_none(), "it watches");
    secured.allows("admin", "access token shop --name laptop --remove");
    let reasons = ["no user has a token", "no user of this cluster has this token"];
    assert_refused(&reasons, |timeout| secured.says_to(&shop, &format!("get shop/1 {timeout}")));
    let ended = eventually(TIMEOUT, || watch.try_wait().expect("it is there"));
    assert_eq!(ended.expect("the watch ends").code(), Some(1));
}

/// Starts a TLS handshake without a certificate from outside the cluster's addresses. Returns whether the node replied.
fn knock(address: &str, dialing: &Dialing) -> bool {
    let (mut session, mut hello) = (Session::dialing(dialing, None).expect("a session"), Vec::new());
    session.take_sealed(&mut hello).expect("it begins");
    let mut stream = attacks::socket_from("127.0.0.9", address);
    stream.write_all(&hello).is_ok() && matches!(stream.read(&mut [0; 64]), Ok(1..))
}

#[test]
fn guessing_beside_load() {
    let (secured, own) = (with_shop(), temp_dir());
    secured.allows("admin", "access on");
    secured.allows("admin", &format!("access token shop --to {}", own.path().display()));
    let (endpoints, authorities) = (secured.cluster.file().endpoints(), own.path().join("authority.pem"));
    let cluster = u128::from_str_radix(&secured.cluster.file().cluster_id, 16).expect("an id").to_be_bytes();
    let guess = Token::create(u64::MAX).expect("a token");
    let guessed = with_token(&own.path().join("shop.json"), &guess);
    let (code, said) = secured.says_to(&guessed, "get shop/1");
    assert!(code == 1 && said.contains("no user of this cluster has this token"), "{said}");
    let dialing = Dialing::with_token(cluster, &authorities, guess).expect("an authority");
    let mut client = Client::without(&endpoints);
    let (stop, answered, closed) = (AtomicBool::new(false), AtomicU64::new(0), AtomicU64::new(0));
    let knocks = || answered.load(Ordering::Relaxed) + closed.load(Ordering::Relaxed);
    thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while !stop.load(Ordering::Relaxed) {
                    let count = if knock(&endpoints[0], &dialing) { &answered } else { &closed };
                    count.fetch_add(1, Ordering::Relaxed);
                }
            });
        }
        let served = (0..)
            .take_while(|number| *number < 100 || knocks() < 100)
            .all(|number| client.put("key", &number.to_string()).is_ok());
        let other = secured.says_to(&own.path().join("shop.json"), "put shop/1 1");
        stop.store(true, Ordering::Relaxed);
        assert!(served && other.0 == 0, "a client is served ({served}), and others come in: {other:?}");
    });
}
