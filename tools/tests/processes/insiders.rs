//! Attacks by users with few permissions who send raw protocol frames, and by a man in the middle.
//!
//! Each test runs the real binary; `tools/docs/security.md` says what is protected.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::thread;
use std::time::Duration;

use ringraft_client::blocking::ShardConnection;
use ringraft_net::wire::{AdminReply, AdminRequest, Consistency, Operation, OperationResult, Outcome, Request};
use ringraft_tools::admin;
use ringraft_tools::authority::Authority;
use ringraft_tools::credentials;

use crate::client::{Session, done};
use crate::harness::{eventually, ringraft, temp_dir};
use crate::users::Secured;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Makes this process connect as another user from now on.
fn become_user(secured: &Secured, name: &str) {
    let credentials = secured.certificates.join(format!("{name}.json"));
    credentials::take_for(secured.cluster.file().endpoints(), &credentials).expect("credentials");
}

/// Sends a request to each node on a new connection, and returns the first reply that is not from a follower.
fn ask_leader<T>(secured: &Secured, ask: impl Fn(&mut ShardConnection) -> Option<T>) -> T {
    let endpoints = secured.cluster.file().endpoints();
    let answered = eventually(TIMEOUT, || {
        let mut connections = endpoints.iter().map(|address| admin::connect(address).expect("a user may connect").0);
        connections.find_map(|mut connection| ask(&mut connection))
    });
    answered.expect("a leader")
}

#[test]
fn few_permissions_get_nobody_further_by_raw_frames() {
    let secured = Secured::start();
    for name in ["shop", "thief"] {
        secured.certificate(name);
        secured.allows("admin", &format!("access role {name} --read {name}/ --write {name}/"));
        secured.allows("admin", &format!("access user {name} --role {name}"));
    }
    secured.allows("admin", "access user admin --role admin");
    secured.allows("admin", "access on");
    let endpoints = secured.cluster.file().endpoints();
    become_user(&secured, "shop");
    let mut victim = Session::open(&endpoints, 0).expect("a session");
    victim.put("shop/secret", "1").expect("a right");

    // sideways_reads: through a write's result, a range with an allowed start, or after an allowed operation.
    become_user(&secured, "thief");
    let (key, own) = (b"shop/secret".to_vec(), b"thief/1".to_vec());
    let put = Operation::Put { key: own.clone(), value: b"x".to_vec() };
    let range = |start: &[u8], end: &[u8], keys_only| Operation::Range {
        group: 0,
        start: start.to_vec(),
        end: end.to_vec(),
        limit: 10,
        keys_only,
    };
    for operations in [
        vec![Operation::Get { key: key.clone() }],
        vec![Operation::CompareAndSet { key: key.clone(), expected: Some(b"?".to_vec()), value: b"1".to_vec() }],
        vec![Operation::CompareVersion { key: key.clone(), version: 0, value: None }],
        vec![range(b"shop/", b"shop0", true)],
        vec![range(b"thief/", b"", false)],
        vec![range(b"", b"thief0", false)],
        vec![put.clone(), Operation::Get { key: key.clone() }],
        vec![put.clone(), Operation::Delete { key }],
    ] {
        let refused = Session::without(&endpoints).call(operations.clone()).expect_err("no right").to_string();
        assert!(refused.contains("user thief may not"), "{operations:?}: {refused}");
    }
    let reply = Session::without(&endpoints).call(vec![Operation::Get { key: own }]).expect("a right");
    assert_eq!(done(&reply).expect("a value"), [OperationResult::Value(None)], "nothing of a refused request is done");

    // stolen_sequence: unlike in an open cluster, session ids cannot be guessed from log positions.
    let stolen = |client, sequence| {
        let consistency = Consistency::Linearizable;
        Request { client, sequence, acknowledged: 0, consistency, operations: vec![put.clone()] }
    };
    for client in (1..100).map(|index| index << 16) {
        let answer = ask_leader(&secured, |connection| {
            let outcome = connection.request(&stolen(client, 2)).expect("an answer").outcome;
            (!matches!(outcome, Outcome::NotLeader { .. })).then_some(outcome)
        });
        assert!(matches!(answer, Outcome::SessionExpired), "{client}: {answer:?}");
    }
    become_user(&secured, "shop");
    victim.put("shop/secret", "2").expect("its next write");
    assert_eq!(victim.get("shop/secret").expect("a right").as_deref(), Some("2"));

    become_user(&secured, "thief");
    change_nodes_without_permissions(&secured);
}

/// join_without_rights, remove_by_reader
fn change_nodes_without_permissions(secured: &Secured) {
    let addresses = vec![String::from("127.0.0.1:1")];
    for request in [
        AdminRequest::AddNode { node: 9, addresses: addresses.clone(), instance: 1 },
        AdminRequest::ReplaceNode { old: 1, node: 9, addresses, instance: 1 },
        AdminRequest::RemoveNode { node: 3 },
    ] {
        let answer = ask_leader(secured, |connection| {
            let answer = connection.administrate(&request).expect("an answer");
            (!matches!(answer, AdminReply::NotLeader { .. })).then_some(answer)
        });
        let is_denied = matches!(&answer, AdminReply::Refused { message, .. } if message.contains("--cluster nodes"));
        assert!(is_denied, "{request:?}: {answer:?}");
    }
    become_user(secured, "admin");
    let nodes = secured.allows("admin", "node list --json");
    assert!(!nodes.contains("\"id\": 9") && nodes.matches("\"active\"").count() == 3, "{nodes}");
}

#[test]
fn stripped_tls() {
    // A man in the middle replies like a node without TLS.
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    let thief = thread::spawn(move || {
        let (mut received, mut chunk) = (Vec::new(), [0; 4_096]);
        listener.set_nonblocking(false).expect("it waits");
        for mut stream in listener.incoming().flatten() {
            stream.set_read_timeout(Some(Duration::from_millis(200))).expect("a time");
            while let Ok(count @ 1..) = stream.read(&mut chunk) {
                received.extend_from_slice(&chunk[..count]);
                let _ = stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n"); // the client may be gone
            }
            if received.ends_with(b"the end") {
                return received;
            }
        }
        received
    });
    let certificates = temp_dir();
    let authority = Authority::create(certificates.path(), "000102030405060708090a0b0c0d0e0f").expect("an authority");
    let ada = authority.user("ada", 30).expect("a user").display().to_string();
    let put = ["put", "key", "password", "--endpoints", &address, "--credentials", &ada, "--timeout-ms", "2000"];
    assert_eq!(ringraft(&put).status.code(), Some(1));
    std::net::TcpStream::connect(&address).and_then(|mut last| last.write_all(b"the end")).expect("he listens");
    let received = thief.join().expect("the thief");
    assert_eq!(received.first(), Some(&22), "a TLS handshake");
    assert!(!received.windows(8).any(|bytes| bytes == b"password"));
}
