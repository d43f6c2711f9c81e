//! Free loopback ports for local nodes.
//!
//! ```text
//!   10,000 ... blocks of 256 ports ... start of the ephemeral range
//!              └─ an unused block: reserved until this process exits, handed out from its beginning
//! ```
//! Invariants: the ports lie below the kernel's ephemeral range, so no outgoing connection can take the port of a node
//! that is down. A process reserves a block by binding an abstract socket name, which is released when it exits. It
//! never hands out a port twice.
//! The ports themselves are not held. If another program takes one before the node binds it, the node exits with a
//! clear error.

use std::io;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Result, ensure};

/// The lowest port that is handed out.
const LOWEST: u32 = 10_000;
/// The first port of the kernel's ephemeral range, if `/proc` does not show it.
const EPHEMERAL_DEFAULT: u32 = 32_768;
/// The number of ports in a block: as many as the shards of one node can need.
const BLOCK: u32 = 256;

/// The blocks of this process.
#[derive(Debug)]
struct ReservedPorts {
    /// The sockets that reserve the blocks until the process ends.
    names: Vec<UnixDatagram>,
    /// The unused range of the newest block.
    next: u32,
    end: u32,
}

static TAKEN: Mutex<ReservedPorts> = Mutex::new(ReservedPorts { names: Vec::new(), next: 0, end: 0 });

/// The first of `count` consecutive free loopback ports, `count` from 1 to 256.
///
/// # Errors
/// When there is no such run in a block that nobody uses.
pub fn free_run(count: u16) -> io::Result<u16> {
    let mut taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
    loop {
        while taken.next + u32::from(count) <= taken.end {
            let first = u16::try_from(taken.next).map_err(io::Error::other)?;
            let in_use = (first..first + count).rev().find(|port| !is_free(*port));
            taken.next = u32::from(in_use.map_or(first + count, |port| port + 1));
            if in_use.is_none() {
                return Ok(first);
            }
        }
        take_block(&mut taken, u32::from(count))?;
    }
}

fn take_block(taken: &mut ReservedPorts, count: u32) -> io::Result<()> {
    let highest = ephemeral_start().clamp(LOWEST + 4_096, 65_536);
    let blocks = (highest - LOWEST) / BLOCK;
    let error = |message| Err(io::Error::new(io::ErrorKind::AddrInUse, message));
    if count > BLOCK {
        return error(format!("{count} ports are more than the {BLOCK} of a block"));
    }
    for step in 0..blocks {
        let first = LOWEST + std::process::id().wrapping_add(step) % blocks * BLOCK;
        let name = SocketAddr::from_abstract_name(format!("ringraft-ports-{first}"))?;
        let Ok(held) = UnixDatagram::bind_addr(&name) else { continue };
        // Skip a block with any port in use: its other ports may belong to stopped nodes of the same cluster.
        if (first..first + BLOCK).all(|port| is_free(port as u16)) {
            taken.names.push(held);
            taken.next = first;
            taken.end = first + BLOCK;
            return Ok(());
        }
    }
    error(format!("no {BLOCK} consecutive free ports in {LOWEST}..{highest}; stop clusters that are not needed"))
}

/// Whether a listener could be bound to the loopback port right now.
#[must_use]
pub fn is_free(port: u16) -> bool {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok()
}

/// Whether a process listens at this address. Unlike a test bind, this ignores lingering old connections, which do not
/// prevent a node from using the port.
pub(crate) fn is_listened_to(address: &str) -> bool {
    let Ok(address) = address.parse() else { return false };
    // Without a listener, a socket connects to itself if it happens to get the same local port.
    TcpStream::connect_timeout(&address, Duration::from_secs(1))
        .is_ok_and(|stream| stream.local_addr().ok() != stream.peer_addr().ok())
}

fn ephemeral_start() -> u32 {
    let range = std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
    range.split_whitespace().next().and_then(|start| start.parse().ok()).unwrap_or(EPHEMERAL_DEFAULT)
}

/// The ports on which the nodes of a local cluster serve HTTP and gRPC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Http {
    /// Nowhere.
    #[default]
    Off,
    /// On free ports.
    Free,
    /// Node K on `port + K - 1`.
    From(u16),
}

impl Http {
    pub(crate) fn address(self, id: u64, ip: &str) -> Result<Option<String>> {
        let port = match self {
            Self::Off => return Ok(None),
            Self::Free => free_run(1)?,
            Self::From(first) => of_node(first, id, 1)?,
        };
        Ok(Some(format!("{ip}:{port}")))
    }
}

/// The first port of node `id` (from 1), when all nodes use consecutive ports.
///
/// # Errors
/// When the ports are out of range, or another process uses them.
pub(crate) fn of_node(base: u16, id: u64, shards: u16) -> Result<u16> {
    let first = u64::from(base) + (id - 1) * u64::from(shards);
    let last = first + u64::from(shards) - 1;
    ensure!(last <= u64::from(u16::MAX), "--port {base} leaves no ports for node {id}");
    for port in first..=last {
        ensure!(
            !is_listened_to(&format!("127.0.0.1:{port}")),
            "port {port} (node {id}) is in use; choose another --port or leave it out"
        );
    }
    Ok(first as u16)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_do_not_overlap_and_avoid_ports_in_use() {
        let first = free_run(4).unwrap();
        let held = TcpListener::bind((Ipv4Addr::LOCALHOST, first)).unwrap();
        assert!(!is_free(first));
        let second = free_run(4).unwrap();
        assert!(second >= first + 4 || second + 4 <= first);
        drop(held);
    }

    #[test]
    fn a_block_belongs_to_one_process_and_nobody_else_is_in_it() {
        let mut mine = ReservedPorts { names: Vec::new(), next: 0, end: 0 };
        let mut others = ReservedPorts { names: Vec::new(), next: 0, end: 0 };
        take_block(&mut mine, 1).unwrap();
        take_block(&mut others, 256).unwrap();
        assert_ne!(mine.next, others.next);
        assert_eq!((mine.end - mine.next, mine.names.len()), (BLOCK, 1));
        // The block is released, but a node still listens in it.
        let freed = mine.next;
        let running = TcpListener::bind((Ipv4Addr::LOCALHOST, freed as u16 + 17)).unwrap();
        drop(mine);
        let mut next = ReservedPorts { names: Vec::new(), next: 0, end: 0 };
        take_block(&mut next, 1).unwrap();
        assert_ne!(next.next, freed);
        drop(running);
        assert!(take_block(&mut next, 257).is_err());
    }
}
