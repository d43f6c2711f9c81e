//! Waits until the addresses of a node are on its machine.
//!
//! When the power of a site comes back, a node may start before its network and its name server.
//! Once, before anything of the node starts. SIGTERM and SIGINT end the process, also in a container, where the kernel does not do
//! that for the first process.

use std::net::{SocketAddr, ToSocketAddrs, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use ringraft_engine::config::ValidNodeConfig;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;
use tracing::{info, warn};

const PAUSE: Duration = Duration::from_millis(200);
/// Between two lines that say what is missing.
const LINE_PAUSE: Duration = Duration::from_secs(30);

/// Returns when the node can listen on all of its addresses, as far as the machine is concerned.
pub(super) fn wait(config: &ValidNodeConfig) {
    let others = [
        ("http_address", &config.http_address),
        ("grpc_address", &config.grpc_address),
        ("metrics_address", &config.metrics_address),
        ("pprof_address", &config.pprof_address),
    ];
    let others = others.into_iter().filter_map(|(key, address)| Some((key, address.as_ref()?.of_shard(0))));
    let own = if config.listen.is_some() { "listen" } else { "peers" };
    let is_waiting = Arc::new(AtomicBool::new(true));
    if std::process::id() == 1 {
        for signal in [SIGTERM, SIGINT] {
            // The node hears of signals by itself later on.
            if let Err(error) = flag::register_conditional_shutdown(signal, 0, Arc::clone(&is_waiting)) {
                warn!(%error, "signals do not end this process while it waits for its addresses");
            }
        }
    }
    for (setting, address) in std::iter::once((own, config.listen_address(0))).chain(others) {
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
    is_waiting.store(false, Ordering::Relaxed);
}

/// Why a node could not listen on this `host:port`, whatever the port is used for.
fn check(address: &str) -> Result<(), String> {
    let mut found = address.to_socket_addrs().map_err(|error| format!("it cannot be resolved: {error}"))?;
    let mut found: SocketAddr = found.next().ok_or("it resolves to no address")?;
    found.set_port(0);
    match UdpSocket::bind(found) {
        Err(error) if error.kind() == std::io::ErrorKind::AddrNotAvailable => {
            Err(format!("{} is not an address of this machine", found.ip()))
        }
        _ => Ok(()), // whatever else is wrong, the start says better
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
        // Set aside for documents: RFC 5737, RFC 6761.
        assert!(check("192.0.2.7:7100").unwrap_err().contains("192.0.2.7 is not an address"));
        assert!(check("node.invalid:7100").unwrap_err().contains("resolved"));
    }
}
