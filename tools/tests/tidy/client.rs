//! The rule for the client: one file greets a node and decodes its frames.
//!
//! Tests and the simulator's checkers are exempt: they must be able to inspect a node without the client.

use crate::source::SourceFile;

/// The one file.
const PROTOCOL: &str = "net/client/src/core/protocol.rs";
/// The definition of the wire, the simulator, and the fake node of the gateway's tests.
const EXEMPT: [&str; 3] = ["net/src/", "engine/sim/", "engine/gateway/src/fake.rs"];
/// Only a client needs these.
const OF_CLIENTS: [&str; 7] = [
    "Dialer::client",
    "view_welcome",
    "view_refused",
    "view_reply",
    "view_admin_reply",
    "view_watch_event",
    "StatusReply",
];
/// A node needs these too, for its peers and to serve its clients.
const OF_BOTH_SIDES: [&str; 4] = ["Dialer", "Hello", "FrameKind", "frame::parse"];

/// Finds product code that speaks the client's side of the protocol on its own.
pub(crate) fn one_client_protocol(files: &[SourceFile]) -> Vec<String> {
    let mut broken = Vec::new();
    for file @ SourceFile { path, .. } in files {
        let is_product = path.contains("/src/") || path.contains("/examples/");
        let is_exempt = EXEMPT.iter().any(|exempt| path.starts_with(exempt));
        if !is_product || path == PROTOCOL || is_exempt {
            continue;
        }
        let names = OF_CLIENTS.iter().chain(OF_BOTH_SIDES.iter().filter(|_| !path.starts_with("engine/src/")));
        let used = names.filter(|name| file.product_paths().any(|path| path.contains(name)));
        broken.extend(used.map(|name| format!("{path}: use ringraft_client; {name} belongs in {PROTOCOL}")));
    }
    broken
}

#[test]
fn a_second_client_is_found() {
    for (path, code, count) in [
        ("tools/src/probe.rs", "frame::parse(bytes)", 1),
        ("engine/gateway/src/operator.rs", "Hello { role }", 1),
        ("net/client/src/tokio/watch.rs", "wire::view_watch_event(head)", 1),
        ("engine/src/host/join.rs", "Dialer::client(cluster)", 1),
        ("engine/src/server/dialed.rs", "Dialer::peer(identity); frame::parse(bytes)", 0),
        ("tools/tests/processes/raw.rs", "view_reply(head)", 0),
        (PROTOCOL, "view_reply(head)", 0),
    ] {
        assert_eq!(
            one_client_protocol(&[SourceFile::new(path, &format!("fn f() {{ {code} }}"))]).len(),
            count,
            "{path}"
        );
    }
}
