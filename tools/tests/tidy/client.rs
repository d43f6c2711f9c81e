//! The rules for the client: one file greets a node and decodes its frames, and the wire knows no client.
//!
//! Tests and the simulator's checkers are exempt: they must be able to inspect a node without the client.

use crate::imports::{Import, imports};
use crate::source::SourceFile;

/// The one file.
const PROTOCOL: &str = "net/src/client_library/core/protocol.rs";
/// The client, and its interface of the first release.
const CLIENTS: [&str; 2] = [LIBRARY, "net/src/compat/client/"];
const LIBRARY: &str = "net/src/client_library/";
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
        let is_exempt = EXEMPT.iter().any(|exempt| path.starts_with(exempt)) && !file.is_under(&CLIENTS);
        if !is_product || path == PROTOCOL || is_exempt {
            continue;
        }
        let names = OF_CLIENTS.iter().chain(OF_BOTH_SIDES.iter().filter(|_| !path.starts_with("engine/src/")));
        let used = names.filter(|name| file.product_paths().any(|path| path.contains(name)));
        broken.extend(used.map(|name| format!("{path}: use ringraft_client; {name} belongs in {PROTOCOL}")));
    }
    broken
}

/// The rest of `ringraft-net` knows no client, and nothing in the repository uses the interface of the first release.
pub(crate) fn the_client_is_on_top(files: &[SourceFile]) -> Vec<String> {
    let inside = imports(files, "net/src/").into_iter().filter(|import| {
        import.to.starts_with(LIBRARY) && !CLIENTS.iter().any(|client| import.from.starts_with(client))
    });
    let inside = inside.map(|Import { from, to }| format!("{from} -> {to}: against the layers"));
    let outside = files.iter().filter(|file| {
        let names_it =
            file.paths.iter().any(|path| path.contains("ringraft_net::client") || path.contains("client_library"));
        names_it && !file.path.starts_with("net/src/") && !file.path.starts_with("net/client/")
    });
    inside.chain(outside.map(|file| format!("{}: use ringraft_client", file.path))).collect()
}

#[test]
fn a_way_around_the_client_crate_is_found() {
    for (path, code, count) in [
        ("net/src/frame.rs", "use crate::client_library::Core;", 1),
        ("net/src/compat/client/core.rs", "use crate::client_library::Core;", 0),
        ("engine/src/lib.rs", "use ringraft_net::{client_library::Core};", 1),
        ("tools/src/lib.rs", "use ringraft_net::client::Core;", 1),
    ] {
        let modules = ["net/src/lib.rs", "net/src/client_library/mod.rs"];
        let mut files = Vec::from(modules.map(|path| SourceFile::new(path, "")));
        files.push(SourceFile::new(path, code));
        assert_eq!(the_client_is_on_top(&files).len(), count, "{path}");
    }
}

#[test]
fn a_second_client_is_found() {
    for (path, code, count) in [
        ("tools/src/probe.rs", "frame::parse(bytes)", 1),
        ("engine/gateway/src/operator.rs", "Hello { role }", 1),
        ("net/src/client_library/tokio/watch.rs", "wire::view_watch_event(head)", 1),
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
