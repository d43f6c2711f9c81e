//! Waits until the machine has the node's addresses.
//!
//! After a power outage, a node may start before its network and its name server. The wait happens once, before any
//! part of the node starts.

use std::net::{SocketAddr, TcpListener, ToSocketAddrs, UdpSocket};
use std::time::{Duration, Instant};
use std::{io, thread};

use ringraft_engine::config::ValidNodeConfig;
use tracing::{info, warn};

/// The pause between two checks for a missing address.
const PAUSE: Duration = Duration::from_millis(200);
/// The interval between warnings about a missing address.
const LINE_PAUSE: Duration = Duration::from_secs(30);

/// The addresses on which a node listens, each with its setting.
pub(crate) fn of(config: &ValidNodeConfig) -> Vec<(&'static str, String)> {
    let others = [
        ("http_address", if config.shares_port() { &None } else { &config.http_address }),
        ("grpc_address", &config.grpc_address),
        ("metrics_address", &config.metrics_address),
        ("pprof_address", &config.pprof_address),
    ];
    let others = others.into_iter().filter_map(|(key, address)| Some((key, address.as_ref()?.of_shard(0))));
    let own = if config.listen.is_some() { "listen" } else { "peers" };
    std::iter::once((own, config.listen_address(0))).chain(others).collect()
}

/// Returns when all of the node's listen addresses resolve and belong to this machine.
pub(crate) fn wait(config: &ValidNodeConfig) {
    for (setting, address) in of(config) {
        let mut next_line = None;
        while let Err(problem) = check(&address) {
            if next_line.is_none_or(|next| Instant::now() >= next) {
                warn!(
                    setting,
                    address, problem, "waiting for an address of this node: if it is wrong, correct the setting"
                );
                next_line = Some(Instant::now() + LINE_PAUSE);
            }
            thread::sleep(PAUSE);
        }
        if next_line.is_some() {
            info!(setting, address, "the address is there");
        }
    }
}

/// Binds with the socket options of a shard. With other options, binding fails for a minute after a node has stopped
/// there.
pub(crate) fn listen_as_shard(address: &str) -> io::Result<TcpListener> {
    ringraft_net::connection::listener(address.to_socket_addrs()?.next().ok_or(io::ErrorKind::AddrNotAvailable)?)
}

/// Checks that `host:port` resolves to an address of this machine. Ignores whether the port is in use.
pub(crate) fn check(address: &str) -> Result<(), String> {
    let mut found = address.to_socket_addrs().map_err(|error| format!("it cannot be resolved: {error}"))?;
    let mut found: SocketAddr = found.next().ok_or("it resolves to no address")?;
    found.set_port(0);
    match UdpSocket::bind(found) {
        Err(error) if error.kind() == io::ErrorKind::AddrNotAvailable => {
            Err(format!("{} is not an address of this machine", found.ip()))
        }
        _ => Ok(()), // the node's start reports other errors better
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_there_or_not() {
        for address in ["127.0.0.1:7100", "0.0.0.0:7100", "localhost:7100"] {
            assert_eq!(check(address), Ok(()), "{address}");
        }
        // Reserved for documentation and tests: RFC 5737, RFC 6761.
        assert!(check("192.0.2.7:7100").unwrap_err().contains("192.0.2.7 is not an address"));
        assert!(check("node.invalid:7100").unwrap_err().contains("resolved"));
    }
}
