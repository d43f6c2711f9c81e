//! Resolves a name with a time limit, which the system's resolver does not offer.

use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::mpsc;
use std::time::Duration;
use std::{io, thread};

/// The socket addresses of `host:port`. A name is looked up on a separate thread, which is abandoned after `timeout`.
///
/// # Errors
/// The name has no address, or the name server does not answer in time.
pub fn resolve_within(address: &str, timeout: Duration) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = address.parse() {
        return Ok(vec![address]);
    }
    let (name, (sender, answer)) = (address.to_owned(), mpsc::channel());
    thread::Builder::new().name(String::from("lookup")).spawn(move || _ = sender.send(name.to_socket_addrs()))?;
    let late = |_| io::Error::new(io::ErrorKind::TimedOut, format!("no name server answered within {timeout:?}"));
    Ok(answer.recv_timeout(timeout).map_err(late)??.collect())
}
