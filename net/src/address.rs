//! The one rule for `host:port`, in settings, flags, topologies and replies.
//!
//! Invariant: every address that a release has stored in a topology is accepted. A node may have been added with any
//! printable host, also a mistyped one, so the stricter grammar of URLs cannot be the rule.

/// Splits an address into its host and its port. An IPv6 host needs brackets, and keeps them.
#[must_use]
pub fn split(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    let port: u16 = port.parse().ok()?;

    let is_printable = !host.is_empty() && host.bytes().all(|byte| byte.is_ascii_graphic());
    let is_bracketed = host.starts_with('[') && host.ends_with(']');

    // Without brackets, `fe80::1:7100` may as well be a host that lacks its port.
    let is_host = is_printable && (is_bracketed || !host.contains(':'));
    (is_host && port != 0).then_some((host, port))
}

/// What a message says in place of an address for which [`may_hold_password`] holds.
pub const NO_PASSWORD: &str = "an address has no user, password or query, so this one is not repeated here";

/// Whether a text that was given as an address has the user or the query of a URL. No message may repeat any part of it,
/// or of its list: a password can have commas, so nobody knows where it begins and ends.
#[must_use]
pub fn may_hold_password(text: &str) -> bool {
    text.contains(['@', '?'])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn whatever_a_topology_can_hold_is_an_address() {
        for host in ["db-1.example", "10.0.0.1", "[::1]", "[fe80::1%eth0]", "10.0.0.1/24", "ada@db", "100%", "[db"] {
            assert_eq!(split(&format!("{host}:7100")), Some((host, 7_100)));
        }
    }

    #[test]
    fn a_host_and_a_port_are_both_needed() {
        for text in ["", ":", ":7100", "db", "db:", "db:0", "db:70000", "db one:1", "für:1", "::1:7100", "[::1]"] {
            assert_eq!(split(text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn an_address_that_is_written_again_is_the_same(text in "[a:\\[\\] ü]{0,5}:?[0-9+]{0,6}") {
            if let Some((host, port)) = split(&text) {
                let written = format!("{host}:{port}");
                prop_assert_eq!(split(&written), Some((host, port)));
            }
        }
    }
}
