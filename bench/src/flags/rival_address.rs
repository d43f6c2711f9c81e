//! The address of a rival: `HOST:PORT`, or a URL as `redis-cli -u` and `etcdctl --endpoints` take it.
//!
//! Invariant: no message repeats an address. One that cannot be read may have a password in any place.

use http::Uri;

const INVALID: &str = "invalid host or port in the address: expected SCHEME://HOST:PORT";
const ETCD_PORT: u16 = 2379;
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
        let Some(url) = url_of(text)? else { return Ok(Self::without_scheme(text)) };
        let uses_tls = match url.scheme_str().unwrap_or_default().to_ascii_lowercase().as_str() {
            "redis" | "valkey" => false,
            "rediss" | "valkeys" => true,
            _ => return Err("unknown scheme: expected redis://, rediss://, valkey:// or valkeys://".to_owned()),
        };

        let path = url.path().strip_prefix('/').unwrap_or_default();
        let database = if path.is_empty() { Ok(0) } else { path.parse() };
        let database = database.map_err(|_| "invalid path in the address: expected the number of a database")?;
        Ok(Self { endpoint: endpoint_of(&url, REDIS_PORT)?, uses_tls: Some(uses_tls), database })
    }

    /// Reads `HOST:PORT` or `SCHEME://HOST[:PORT][/]`.
    pub(super) fn of_etcd(text: &str) -> Result<Self, String> {
        let Some(url) = url_of(text)? else { return Ok(Self::without_scheme(text)) };
        let (uses_tls, usual_port) = match url.scheme_str().unwrap_or_default().to_ascii_lowercase().as_str() {
            "http" => (false, 80),
            "https" => (true, 443),
            _ => return Err("unknown scheme: expected http:// or https://".to_owned()),
        };

        Ok(Self { endpoint: endpoint_of(&url, usual_port)?, uses_tls: Some(uses_tls), database: 0 })
    }

    /// Reads `etcd://HOST[:PORT][/]`, or the same with `etcds://`.
    pub(super) fn of_etcd_source(text: &str) -> Result<Self, String> {
        let url = url_of(text)?.ok_or(INVALID)?;
        if !matches!(url.path(), "" | "/") || url.query().is_some() {
            return Err(
                "the address has a path or a query: expected etcd://HOST:PORT; --prefix selects keys".to_owned()
            );
        }

        let uses_tls = url.scheme_str().is_some_and(|scheme| scheme.eq_ignore_ascii_case("etcds"));
        Ok(Self { endpoint: endpoint_of(&url, ETCD_PORT)?, uses_tls: Some(uses_tls), database: 0 })
    }

    fn without_scheme(text: &str) -> Self {
        Self { endpoint: text.to_owned(), uses_tls: None, database: 0 }
    }

    pub(super) fn host(&self) -> &str {
        ringraft_net::address::split(&self.endpoint).map_or(&self.endpoint, |(host, _)| host)
    }
}

/// `None` for an address without a scheme.
fn url_of(text: &str) -> Result<Option<Uri>, &'static str> {
    if !text.contains("://") {
        return Ok(None);
    }
    text.parse().map(Some).map_err(|_| INVALID)
}

fn endpoint_of(url: &Uri, usual_port: u16) -> Result<String, &'static str> {
    let authority = url.authority().filter(|authority| !authority.host().is_empty()).ok_or(INVALID)?;
    let host = authority.host();

    // The library reports a port that is no number as a missing one.
    let port = if authority.as_str() == host { usual_port } else { authority.port_u16().ok_or(INVALID)? };
    Ok(format!("{host}:{port}"))
}

/// Splits `SCHEME://USER:PASSWORD@REST` into `SCHEME://`, `USER:PASSWORD` and `REST`. The scheme may be missing.
pub(crate) fn split_userinfo(address: &str) -> Option<(&str, &str, &str)> {
    // People paste passwords without percent-encoding, so all up to the last `@` belongs to them. A parser of
    // URLs would end the host at a `/`, `?` or `#` of the password, and take a part of it for the port or the path.
    let (before, rest) = address.rsplit_once('@')?;
    let is_scheme = |end: &usize| !before[..*end].contains([':', '@']);
    let (scheme, userinfo) = before.split_at(before.find("://").filter(is_scheme).map_or(0, |end| end + 3));
    Some((scheme, userinfo, rest))
}

/// Splits a list of addresses only at the commas before a scheme, because a password may have others.
pub(crate) fn urls(list: &str) -> Vec<&str> {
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
    use rand::seq::IndexedRandom as _;
    use rand::{Rng as _, SeedableRng as _};
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    #[test]
    fn a_url_gives_endpoint_tls_and_database() {
        for (parsed, endpoint, uses_tls, database) in [
            (RivalAddress::of_redis("h:1"), "h:1", None, 0),
            (RivalAddress::of_redis("redis://h"), "h:6379", Some(false), 0),
            (RivalAddress::of_redis("rediss://h:1/"), "h:1", Some(true), 0),
            (RivalAddress::of_redis("valkeys://[::1]/12"), "[::1]:6379", Some(true), 12),
            (RivalAddress::of_etcd("https://[::1]:2379/"), "[::1]:2379", Some(true), 0),
            (RivalAddress::of_redis("REDISS://my_host/0"), "my_host:6379", Some(true), 0),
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

    #[test]
    fn any_url_is_refused_or_has_a_host_and_a_port() {
        let parts = ["h", "1", "65536", ":", "/", "@", "[", "]", "::1", "%", "#", " ", "ß", "://"];
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for _ in 0..5_000 {
            let rest: String = (0..random.random_range(0..6)).map(|_| *parts.choose(&mut random).unwrap()).collect();
            let parsed =
                [RivalAddress::of_redis(&format!("redis://{rest}")), RivalAddress::of_etcd(&format!("http://{rest}"))];

            for address in parsed.into_iter().flatten() {
                let (host, port) = address.endpoint.rsplit_once(':').unwrap();
                assert!(!host.is_empty() && rest.contains(host) && port.parse::<u16>().is_ok(), "{rest}");
            }
        }
    }
}
