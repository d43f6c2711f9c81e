//! Reports the node's state to the service manager (systemd with `Type=notify`) through `NOTIFY_SOCKET`.
//!
//! The watchdog thread sends the notifications, because only it can detect a stalled shard.
//! Invariants: sending never blocks, even if the service manager does not read. The node is ready when every shard
//! listens, not when it serves: otherwise a new cluster could not be started one node at a time.

use std::env;
use std::io::{self, ErrorKind};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::path::Path;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::Duration;

use tracing::warn;

use crate::host::NodeContext;

/// The service manager's address, if there is one, and the state reported to it.
#[derive(Debug, Default)]
pub(in crate::host) struct Service {
    address: Option<SocketAddr>,
    is_ready: bool,
    has_failed: bool,
}

impl Service {
    pub(in crate::host) fn of_environment() -> Self {
        let name = env::var_os("NOTIFY_SOCKET").filter(|name| !name.is_empty());
        let address = name.map(|name| match name.as_bytes().strip_prefix(b"@") {
            Some(name) => SocketAddr::from_abstract_name(name),
            None => SocketAddr::from_pathname(Path::new(&name)),
        });
        let mut service = Self::default();
        match address.transpose() {
            Ok(address) => service.address = address,
            Err(error) => service.note(&error),
        }
        service
    }

    /// Feeds the service manager's watchdog until the result is dropped. That watchdog stays armed while a node
    /// restarts by itself.
    pub(in crate::host) fn keep_alive() -> Option<Sender<()>> {
        let (address, (alive, dropped)) = (Self::of_environment().address?, mpsc::channel());
        let feed = move || {
            while dropped.recv_timeout(Duration::from_secs(1)) == Err(RecvTimeoutError::Timeout) {
                notify(&address, b"WATCHDOG=1").ok();
            }
        };
        std::thread::Builder::new().name(String::from("keep-alive")).spawn(feed).ok().map(|_| alive)
    }

    /// Notifies the service manager after a watchdog round that found no stalled shard.
    pub(in crate::host) fn round(&mut self, node: &NodeContext) {
        let Some(address) = &self.address else { return };
        let listens = self.is_ready || node.shards_to_listen.load(Ordering::Relaxed) == 0;
        let state: &[u8] = if listens && !self.is_ready { b"READY=1\nWATCHDOG=1" } else { b"WATCHDOG=1" };
        match notify(address, state) {
            Ok(()) => self.is_ready = listens,
            Err(error) if error.kind() == ErrorKind::WouldBlock => {} // retry in the next round
            Err(error) => self.note(&error),
        }
    }

    fn note(&mut self, error: &io::Error) {
        if !std::mem::replace(&mut self.has_failed, true) {
            warn!(%error, "cannot send the status of this node to the service manager (NOTIFY_SOCKET)");
        }
    }
}

fn notify(address: &SocketAddr, state: &[u8]) -> io::Result<()> {
    let socket = UnixDatagram::unbound()?;
    socket.set_nonblocking(true)?;
    socket.send_to_addr(state, address).map(|_| ())
}
