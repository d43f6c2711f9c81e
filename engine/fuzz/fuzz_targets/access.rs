//! Parses arbitrary text as a cluster's users and roles. The result is an error with a reason, or a document that
//! admits only the users it names.
#![no_main]

use libfuzzer_sys::fuzz_target;
use ringraft_access::{Access, Document};
use ringraft_net::tls;
use ringraft_net::wire::OperationRef;

const CLUSTER: [u8; 16] = [1; 16];

fuzz_target!(|data: &[u8]| {
    let node = tls::name(CLUSTER, None);
    let (access, stranger) = (Access::read(data, CLUSTER), [format!("user-stranger.{node}")]);
    assert!(access.caller(&[node]).is_ok(), "nodes go on whatever it says");
    let document = match Document::decode(data) {
        Ok(document) => document,
        Err(error) => {
            assert!(!error.to_string().is_empty());
            assert!(access.caller(&stranger).is_err(), "what cannot be read may restrict something");
            return;
        }
    };
    let again = Document::decode(document.encode().as_bytes()).expect("what was read can be written");
    assert_eq!(document, again);
    assert_eq!(access.is_enforced(), document.enforced);
    for (name, user) in &document.users {
        let Ok(caller) = access.caller(&[format!("user-{name}.{}", tls::name(CLUSTER, None))]) else { continue };
        let _ = (caller.check([OperationRef::Get { key: b"k" }]), caller.check_watch(b""), caller.limits());
        assert!(
            !document.enforced || !user.roles.is_empty() || caller.check([OperationRef::Get { key: b"k" }]).is_err()
        );
    }
});
