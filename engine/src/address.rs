//! The address of a node: a host and a base port. Each shard has its own port.
//!
//! Host names are not resolved here, but by the code that connects.

use std::net::IpAddr;

/// A host and a port.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Address {
    /// A name, an IPv4 address, or an IPv6 address in brackets.
    pub host: String,
    /// The port of shard 0; shard `s` has `port + s`.
    pub port: u16,
}

impl Address {
    /// The address of a shard.
    #[must_use]
    pub fn of_shard(&self, shard: u16) -> String {
        format!("{}:{}", self.host, u32::from(self.port) + u32::from(shard))
    }

    /// Whether this is a loopback address or `localhost`. Other names are not resolved.
    pub fn is_loopback(&self) -> bool {
        let host = self.host.trim_start_matches('[').trim_end_matches(']');
        host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.to_canonical().is_loopback())
    }

    /// Parses an address.
    ///
    /// # Errors
    /// The text is not `host:port`.
    pub(crate) fn read(text: &str) -> Result<Self, String> {
        let (host, port) =
            ringraft_net::address::split(text.trim()).ok_or_else(|| format!("`{text}` is not host:port"))?;
        Ok(Self { host: host.to_owned(), port })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_shard_has_the_next_port() {
        let address = Address::read("[::1]:7000").unwrap();
        assert_eq!(address.of_shard(3), "[::1]:7003");
    }

    #[test]
    fn what_other_machines_reach() {
        let is_loopback = |text: &str| Address::read(text).unwrap().is_loopback();
        assert!(
            ["127.0.0.1:1", "127.9.9.9:1", "[::1]:1", "[::ffff:127.0.0.1]:1", "localhost:1"]
                .into_iter()
                .all(is_loopback)
        );
        assert!(!["0.0.0.0:1", "[::]:1", "10.0.0.1:1", "[fe80::1]:1", "db1.example:1"].into_iter().any(is_loopback));
    }
}
