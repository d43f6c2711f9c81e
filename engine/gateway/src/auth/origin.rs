//! Blocks web pages that try to reach this node through a visitor's browser.
//!
//! | attack | how it is detected |
//! |---|---|
//! | a page of another site posts a form or JSON | `Origin` differs from the requested address |
//! | a site points its name at 127.0.0.1 to become same-origin (DNS rebinding) | a foreign `Host` on a loopback connection |
//!
//! Invariant: non-browser clients that use an address or a name of this machine are unaffected.
//! This is not authentication; see `tools/docs/security.md`.

use std::net::IpAddr;

use axum::extract::Request;
use axum::http::header::{HOST, ORIGIN};
use axum::http::uri::Authority;

use crate::errors::{Code, Failure};
use crate::settings::Settings;

/// Refuses requests made by a web page of another site.
pub(crate) fn refusal(request: &Request, is_loopback: bool, settings: &Settings) -> Option<Failure> {
    let asked = request.headers().get(HOST).map(|host| host.to_str().unwrap_or("?"));
    let asked = asked.or_else(|| request.uri().authority().map(Authority::as_str)).unwrap_or_default();
    let is_own = |origin: &str| origin.split_once("://").is_some_and(|(_, host)| host.eq_ignore_ascii_case(asked));
    let mut origins = request.headers().get_all(ORIGIN).into_iter().map(|origin| origin.to_str().unwrap_or("?"));
    if let Some(origin) = origins.find(|origin| !is_own(origin)) {
        let message = format!(
            "a web page of {origin} may not use this node, which is {asked}: let the server of that page ask, or a proxy that \
             checks who its users are and removes the header Origin"
        );
        return Some(Failure::new(Code::Forbidden, message));
    }
    let is_foreign = is_loopback && !is_of_this_machine(asked, settings);
    is_foreign.then(|| {
        let message = format!(
            "{asked} is not a name of this machine: use localhost, an IP address, or the host of http_address; \
             a proxy in front has to send one of these as Host"
        );
        Failure::new(Code::Forbidden, message)
    })
}

/// Whether a `Host` can only refer to this machine. Names without a dot qualify, since no internet site has one.
fn is_of_this_machine(asked: &str, settings: &Settings) -> bool {
    let host = host_of(asked);
    let addresses =
        [&settings.http_address, &settings.grpc_address, &settings.metrics_address, &settings.pprof_address];
    !host.contains('.')
        || host.parse::<IpAddr>().is_ok()
        || host.to_ascii_lowercase().ends_with(".localhost")
        || addresses.into_iter().any(|address| host_of(address).eq_ignore_ascii_case(host))
}

/// Strips the port, IPv6 brackets and a trailing dot.
fn host_of(address: &str) -> &str {
    if let Some((host, _)) = address.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        return host;
    }
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.strip_suffix('.').unwrap_or(host)
}

#[cfg(test)]
mod tests {
    use axum::body::Body;

    use super::*;

    fn is_refused(host: &str, origin: Option<&str>, at_loopback: bool) -> bool {
        let mut request = axum::http::Request::builder().uri("/kv/k").header(HOST, host);
        if let Some(origin) = origin {
            request = request.header(ORIGIN, origin);
        }
        let request = request.body(Body::empty()).unwrap();
        let settings = Settings { http_address: String::from("kv.example.com:8080"), ..Settings::default() };
        refusal(&request, at_loopback, &settings).is_some()
    }

    #[test]
    fn only_pages_of_the_address_that_was_asked_may_ask() {
        for (host, origin, refused) in [
            ("10.0.0.1:8080", "http://10.0.0.1:8080", false),
            ("kv.example.com", "https://KV.example.com", false),
            ("10.0.0.1:8080", "http://10.0.0.1", true),
            ("10.0.0.1:8080", "http://evil.example", true),
            ("10.0.0.1:8080", "null", true),
            ("10.0.0.1:8080", "", true),
        ] {
            assert_eq!(is_refused(host, Some(origin), false), refused, "{host} {origin}");
        }
    }

    #[test]
    fn within_the_machine_only_its_own_names_are_meant() {
        let own = ["localhost:1", "127.0.0.1", "[::1]:8080", "box:8080", "app.localhost:1", "kv.example.com:8080", ""];
        let foreign =
            ["evil.example:8080", "evil.example.", "127.0.0.1.evil.example", "localhost.evil.example", "1.2.3"];
        for host in own {
            assert!(!is_refused(host, None, true), "{host}");
        }
        for host in foreign {
            assert!(is_refused(host, None, true) && !is_refused(host, None, false), "{host}");
        }
    }

    #[test]
    fn a_request_of_http2_names_its_host_in_its_address() {
        let request = axum::http::Request::builder().uri("http://evil.example/kv/k").body(Body::empty()).unwrap();
        assert!(refusal(&request, true, &Settings::default()).is_some());
    }
}
