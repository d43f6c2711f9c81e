//! The address of a rival: `HOST:PORT`, or a URL as `redis-cli -u` and `etcdctl --endpoints` take it.
//!
//! Invariant: no message repeats an address. One that cannot be read may have a password in any place.

const REDIS_PORT: u16 = 6379;
const SCHEMES: [&str; 6] = ["http", "https", "redis", "rediss", "valkey", "valkeys"];

/// An address without its user and password.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct RivalAddress {
    /// `HOST:PORT`.
    pub(super) endpoint: String,
    /// `None` without a scheme.
    pub(super) uses_tls: Option<bool>,
    pub(super) database: u32,
}

impl RivalAddress {
    /// Reads `HOST:PORT` or `SCHEME://HOST[:PORT][/DATABASE]`.
    pub(super) fn of_redis(text: &str) -> Result<Self, String> {
        if text.contains('?') {
            return Err("the address has a query: expected redis://USER:PASSWORD@HOST:PORT/DATABASE".to_owned());
        }
        let Some((scheme, rest)) = text.split_once("://") else { return Ok(Self::without_scheme(text)) };
        let uses_tls = match scheme.to_ascii_lowercase().as_str() {
            "redis" | "valkey" => false,
            "rediss" | "valkeys" => true,
            _ => return Err("unknown scheme: expected redis://, rediss://, valkey:// or valkeys://".to_owned()),
        };

        let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
        let database = if path.is_empty() { Ok(0) } else { path.parse() };
        let database = database.map_err(|_| "invalid path in the address: expected the number of a database")?;
        Ok(Self { endpoint: with_port(authority, REDIS_PORT)?, uses_tls: Some(uses_tls), database })
    }

    /// Reads `HOST:PORT` or `SCHEME://HOST[:PORT][/]`.
    pub(super) fn of_etcd(text: &str) -> Result<Self, String> {
        let Some((scheme, rest)) = text.split_once("://") else { return Ok(Self::without_scheme(text)) };
        let (uses_tls, usual_port) = match scheme.to_ascii_lowercase().as_str() {
            "http" => (false, 80),
            "https" => (true, 443),
            _ => return Err("unknown scheme: expected http:// or https://".to_owned()),
        };

        let authority = rest.split_once('/').map_or(rest, |(authority, _)| authority);
        Ok(Self { endpoint: with_port(authority, usual_port)?, uses_tls: Some(uses_tls), database: 0 })
    }

    fn without_scheme(text: &str) -> Self {
        Self { endpoint: text.to_owned(), uses_tls: None, database: 0 }
    }

    pub(super) fn host(&self) -> &str {
        self.endpoint.rsplit_once(':').map_or(&self.endpoint, |(host, _)| host)
    }
}

fn with_port(authority: &str, usual_port: u16) -> Result<String, String> {
    // The colons of an IPv6 address are within its brackets.
    let (host, port) = match authority.rsplit_once(':').filter(|_| !authority.ends_with(']')) {
        Some((host, port)) => (host, port.parse().ok()),
        None => (authority, Some(usual_port)),
    };
    match port {
        Some(port) if !host.is_empty() => Ok(format!("{host}:{port}")),
        _ => Err("invalid host or port in the address: expected SCHEME://HOST:PORT".to_owned()),
    }
}

/// Splits `SCHEME://USER:PASSWORD@REST` into `SCHEME://`, `USER:PASSWORD` and `REST`. The scheme may be missing.
pub(super) fn split_userinfo(address: &str) -> Option<(&str, &str, &str)> {
    // People paste passwords without percent-encoding, so all up to the last `@` belongs to them.
    let (before, rest) = address.rsplit_once('@')?;
    let is_scheme = |end: &usize| !before[..*end].contains([':', '@']);
    let (scheme, userinfo) = before.split_at(before.find("://").filter(is_scheme).map_or(0, |end| end + 3));
    Some((scheme, userinfo, rest))
}

/// Splits a list of addresses only at the commas before a scheme, because a password may have others.
pub(super) fn urls(list: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut begin = 0;
    for (comma, _) in list.match_indices(',') {
        let next = list[comma + 1..].trim_start();
        if next.split_once("://").is_some_and(|(scheme, _)| SCHEMES.contains(&scheme)) {
            found.push(&list[begin..comma]);
            begin = comma + 1;
        }
    }
    found.push(&list[begin..]);
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_gives_endpoint_tls_and_database() {
        for (parsed, endpoint, uses_tls, database) in [
            (RivalAddress::of_redis("h:1"), "h:1", None, 0),
            (RivalAddress::of_redis("redis://h"), "h:6379", Some(false), 0),
            (RivalAddress::of_redis("rediss://h:1/"), "h:1", Some(true), 0),
            (RivalAddress::of_redis("valkeys://[::1]/12"), "[::1]:6379", Some(true), 12),
            (RivalAddress::of_etcd("https://[::1]:2379/"), "[::1]:2379", Some(true), 0),
            (RivalAddress::of_etcd("http://h"), "h:80", Some(false), 0),
        ] {
            assert_eq!(parsed, Ok(RivalAddress { endpoint: endpoint.to_owned(), uses_tls, database }));
        }
    }

    #[test]
    fn a_wrong_url_is_refused_without_being_repeated() {
        for text in ["hunter2://h", "redis://alice:hunter2", "redis://h/hunter2", "h:1?password=hunter2", "redis://"] {
            assert!(!RivalAddress::of_redis(text).unwrap_err().contains("hunter2"), "{text}");
        }
    }
}
