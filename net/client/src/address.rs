//! An address to connect to: a socket address, or a host name that the driver resolves on every connect.
//!
//! Invariant: a name is stored unresolved, so that a node is still found after it moves to another machine.

use std::{
    fmt, io,
    net::{SocketAddr, ToSocketAddrs},
    sync::Arc,
};

use ringraft_net::address::{NO_PASSWORD, may_hold_password};

/// Where a shard listens.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Address {
    /// An IP address and a port.
    Socket(SocketAddr),
    /// `host:port`.
    Name(Arc<str>),
}

impl Address {
    /// Parses `host:port`. Returns `None` if the text is not a valid address.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        if let Ok(address) = text.parse() {
            return Some(Self::Socket(address));
        }
        ringraft_net::address::split(text).map(|_| Self::Name(text.into()))
    }

    /// Returns the socket address. For a host name, this blocks while the system's resolver looks it up.
    ///
    /// # Errors
    /// The name does not resolve.
    pub fn resolve(&self) -> io::Result<SocketAddr> {
        match self {
            Self::Socket(address) => Ok(*address),
            Self::Name(name) => name.to_socket_addrs()?.next().ok_or_else(|| io::ErrorKind::NotFound.into()),
        }
    }
}

/// Splits comma-separated lists such as `a:1, b:1,`. Trims spaces and skips empty items.
#[must_use]
pub fn listed(lists: &[String]) -> Vec<String> {
    let items = lists.iter().flat_map(|list| list.split(',')).map(str::trim);
    items.filter(|item| !item.is_empty()).map(String::from).collect()
}

/// Like `listed`, but checks that every item is a valid address.
///
/// # Errors
/// Names the invalid item unless the list may have a password, or says that the list is empty.
pub fn addresses(lists: &[String]) -> Result<Vec<String>, String> {
    if lists.iter().any(|list| may_hold_password(list)) {
        return Err(format!("{NO_PASSWORD}: expected HOST:PORT[,HOST:PORT...]"));
    }

    let found = listed(lists);
    match found.iter().find(|item| Address::parse(item).is_none()) {
        Some(item) => Err(format!("invalid address `{item}`: expected HOST:PORT[,HOST:PORT...]")),
        None if found.is_empty() => Err(String::from("no address given: expected HOST:PORT[,HOST:PORT...]")),
        None => Ok(found),
    }
}

/// Adds the address to a resolver error.
pub(super) fn unresolved(address: &impl fmt::Debug, error: &io::Error) -> io::Error {
    let address = format!("{address:?}");
    let shown = if may_hold_password(&address) { NO_PASSWORD } else { &address };
    io::Error::new(error.kind(), format!("{shown}: {error}"))
}

impl fmt::Display for Address {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Socket(address) => address.fmt(out),
            Self::Name(name) => name.fmt(out),
        }
    }
}

impl From<SocketAddr> for Address {
    fn from(address: SocketAddr) -> Self {
        Self::Socket(address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_numbers_are_told_apart() {
        let socket = |text: &str| Some(Address::Socket(text.parse().unwrap()));
        for text in ["10.0.0.1:7100", "[::1]:7100"] {
            assert_eq!(Address::parse(text), socket(text));
        }
        let name = Address::parse("db-1.example:7100").unwrap();
        assert_eq!((name.to_string().as_str(), matches!(name, Address::Name(_))), ("db-1.example:7100", true));
        for text in ["", ":", ":7100", "db", "db:", "db:70000", "db one:1", "a:b:1", "db:-1"] {
            assert_eq!(Address::parse(text), None, "{text}");
        }
    }

    #[test]
    fn lists_are_read_as_people_write_them() {
        let given = |lists: &[&str]| addresses(&lists.iter().copied().map(String::from).collect::<Vec<_>>());
        for lists in [&["a:1,b:1"][..], &["a:1, b:1"], &[" a:1 ,, b:1,"], &["a:1", " b:1"], &["a:1", "", "b:1 "]] {
            assert_eq!(given(lists), Ok(vec![String::from("a:1"), String::from("b:1")]), "{lists:?}");
        }
        assert!(given(&["a:1,b"]).unwrap_err().contains("invalid address `b`"));
        for nothing in [&[][..], &[""], &[" , "]] {
            assert!(given(nothing).unwrap_err().contains("no address given"), "{nothing:?}");
        }
    }

    #[test]
    fn no_error_repeats_a_password() {
        for text in ["redis://ada:hunter2@db:1", "hunter2@db:1", "ada:hunter2,x@db:1", "db:1?password=hunter2"] {
            assert!(!addresses(&[String::from(text)]).unwrap_err().contains("hunter2"), "{text}");
            assert!(!unresolved(&text, &io::ErrorKind::NotFound.into()).to_string().contains("hunter2"), "{text}");
        }
    }

    #[test]
    fn names_are_resolved_when_asked() {
        let resolved = Address::parse("localhost:7100").unwrap().resolve().unwrap();
        assert!(resolved.ip().is_loopback() && resolved.port() == 7_100);
        assert!(Address::parse("no-such-host.invalid:1").unwrap().resolve().is_err());
    }
}
