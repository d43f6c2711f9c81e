//! Refuses to convert a log of version 1 while another node of the cluster runs the first release.
//!
//! That release and this one refuse each other, and it cannot read a converted log. A node that converted would serve
//! with neither binary.
//!
//! Invariant: the check comes before the first write to the log, and takes at most [`TIMEOUT`]. A peer that does not
//! answer is taken to be stopped.

use std::io::{Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::sync::mpsc;
use std::time::Duration;
use std::{fs, thread};

use ringraft_net::handshake::{Dialer, HandshakeError};

use ringraft_wal::meta::{self, Meta};

use crate::config::ValidNodeConfig;
use crate::exit;
use crate::host::{HostError, NodeContext};

/// The only protocol version of the first release.
const OLD_PROTOCOL: u16 = 3;
/// A version that all later releases accept from a client.
const NEXT_PROTOCOL: u16 = 6;
const TIMEOUT: Duration = Duration::from_secs(3);

/// Fails if a log would be converted although a peer runs the first release.
pub(in crate::host) fn check(config: &ValidNodeConfig, node: &NodeContext) -> Result<(), HostError> {
    let is_old = |shard: &u16| {
        let file = fs::read(config.layout().log(*shard).join(meta::FILE_NAME));
        file.is_ok_and(|file| Meta::decode(&file).is_ok_and(|meta| meta.salt.is_none())) // recovery reports errors
    };
    let Some(shard) = (0..config.shards).find(is_old) else { return Ok(()) };
    let (found, old_peers) = mpsc::channel();
    for peer in node.board().topology().nodes().iter().filter(|peer| peer.id.0 != config.id) {
        let Some(address) = peer.addresses.first() else { continue };
        let address = node.moved.get(address).unwrap_or(address).clone();
        let (id, cluster, found) = (peer.id.0, config.cluster_id.0, found.clone());
        let ask = move || runs_old_release(&address, cluster).then(|| found.send((id, address)));
        let asked = thread::Builder::new().name(String::from("probe")).spawn(ask);
        asked
            .map_err(|error| HostError::Setup { what: "the check of the peers' release", reason: error.to_string() })?;
    }
    drop(found);
    let Ok((peer, address)) = old_peers.recv_timeout(TIMEOUT) else { return Ok(()) };
    let reason = format!(
        "node {peer} at {address} runs the first release (protocol {OLD_PROTOCOL}), which cannot talk to this one. The log is not \
         converted, so you can start this node with the old binary again. To upgrade, stop all nodes first \
         (tools/docs/upgrade.md, From protocol 3)"
    );
    Err(HostError::Start { shard, reason, exit_code: exit::USAGE })
}

/// Whether the node at `address` runs the first release: it refuses the newer protocol and accepts the old one. A
/// refusal alone proves nothing, because a node that requires TLS refuses every version with the same code.
fn runs_old_release(address: &str, cluster: [u8; 16]) -> bool {
    let answer = |protocol| greet(address, &Dialer::probe(cluster, protocol));
    answer(NEXT_PROTOCOL).is_some_and(|answer| answer.is_err_and(|error| error.is_of_version()))
        && answer(OLD_PROTOCOL) == Some(Ok(()))
}

/// The outcome of a handshake; `None` if nobody answers.
fn greet(address: &str, dialer: &Dialer) -> Option<Result<(), HandshakeError>> {
    let mut stream = address.to_socket_addrs().ok()?.find_map(|to| TcpStream::connect_timeout(&to, TIMEOUT).ok())?;
    let (mut hello, mut received, mut piece) = (Vec::new(), Vec::new(), [0; 4_096]);
    dialer.start(&mut hello);
    stream.set_read_timeout(Some(TIMEOUT)).and_then(|()| stream.write_all(&hello)).ok()?;
    loop {
        let count = stream.read(&mut piece).ok().filter(|count| *count > 0)?;
        received.extend_from_slice(&piece[..count]);
        if let Some(answer) = dialer.receive(&received).transpose() {
            return Some(answer.map(drop));
        }
    }
}
