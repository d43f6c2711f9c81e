//! Fuzzes both sides of the handshake and the token frame: input must be refused, incomplete or accepted.
#![no_main]

use libfuzzer_sys::fuzz_target;
use ringraft_net::frame::{self, FrameKind};
use ringraft_net::handshake::{Acceptor, Dialer, Identity};
use ringraft_net::limits::Limits;
use ringraft_net::tls::Token;
use ringraft_net::wire::{Introduction, PROTOCOL_VERSION, Topology};

fn frame_of(kind: FrameKind, body: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut writer = frame::begin(&mut bytes, kind, 0);
    writer.bytes().extend_from_slice(body);
    writer.end_head();
    writer.finish();
    bytes
}

fuzz_target!(|data: &[u8]| {
    let identity = Identity {
        cluster: [7; 16],
        node: 1,
        shard: 0,
        config_digest: 9,
        members: vec![1, 2, 3],
        removed: vec![],
        introduction: Introduction { instance: 11, newcomer: false, expects: 0 },
        instances: vec![(2, 12)],
        founds_alone: false,
        knows_all: true,
    };
    for bytes in [data, &frame_of(FrameKind::Token, data)] {
        if let Ok(Some((proven, consumed))) = Token::first_of(bytes, std::time::SystemTime::UNIX_EPOCH) {
            assert!(consumed <= bytes.len() && proven.names().len() == 1);
        }
    }
    let acceptor = Acceptor::new(&identity);
    let dialers = [Dialer::peer(&identity, 2, PROTOCOL_VERSION), Dialer::client([7; 16], 2, 0)];
    let framed = [FrameKind::Hello, FrameKind::Welcome, FrameKind::Refused].map(|kind| frame_of(kind, data));
    let other = Identity { node: 2, members: vec![1, 2], ..identity.clone() };
    let mut introduced = Vec::new();
    Dialer::peer(&other, 1, PROTOCOL_VERSION).start(&mut introduced);
    let hello = frame::parse(&introduced, &Limits::HANDSHAKE).unwrap().unwrap().total_bytes;
    introduced.truncate(hello);
    introduced.extend(frame_of(FrameKind::Introduction, data));
    for bytes in framed.iter().map(Vec::as_slice).chain([data, &introduced]) {
        let mut answer = Vec::new();
        if let Ok(Some(_)) = acceptor.receive(bytes, Topology::default, &mut answer) {
            assert!(!answer.is_empty(), "who is accepted is welcomed");
        }
        for dialer in &dialers {
            if let Ok(Some((_, consumed))) = dialer.receive(bytes) {
                assert!(consumed <= bytes.len());
            }
        }
    }
});
