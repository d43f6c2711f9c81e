//! Blocks web pages that try to reach this node through a visitor's browser.
//!
//! | attack | how it is detected |
//! |---|---|
//! | a page of another site posts a form or JSON | `Origin` differs from the requested address |
//! | a site points its name at the node's address to become same-origin (DNS rebinding) | a foreign `Host` |
//!
//! A node cannot know all its names: programs reach it through aliases and load balancers. So a foreign `Host` is refused
//! only where it must be a page: from a browser without TLS, and on loopback, where no such names lead. The address at
//! which a connection arrives does not say more, because a port that Docker publishes on 127.0.0.1 arrives at the
//! container's own.
//!
//! Invariant: non-browser clients that use an address or a name of this machine are unaffected.
//! This is not authentication; see `tools/docs/security.md`.

use std::net::IpAddr;

use axum::http::HeaderName;
use axum::http::header::{ACCEPT_LANGUAGE, HOST, ORIGIN, USER_AGENT};

use super::callers::RequestSource;
use crate::errors::{Code, Failure};
use crate::request_head::{Head, Headers};
use crate::settings::Settings;

const FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");
const FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");

/// Refuses requests made by a web page of another site.
pub(crate) fn refusal(head: &Head<'_, impl Headers>, source: &RequestSource, settings: &Settings) -> Option<Failure> {
    let asked = head.headers.texts(HOST).next().map(|host| host.unwrap_or("?"));
    let asked = asked.or(head.authority).unwrap_or_default();
    let is_own = |origin: &str| origin.split_once("://").is_some_and(|(_, host)| host.eq_ignore_ascii_case(asked));
    let mut origins = head.headers.texts(ORIGIN).map(|origin| origin.unwrap_or("?"));
    if let Some(origin) = origins.find(|origin| !is_own(origin)) {
        let message = format!(
            "a web page of {origin} may not use this node, which is {asked}: let the server of that page ask, or a proxy that \
             checks who its users are and removes the header Origin"
        );
        return Some(Failure::new(Code::Forbidden, message));
    }

    // With TLS the browser has checked the name itself, against the node's certificate.
    let may_be_page = source.is_loopback || (source.scheme == "http" && is_from_browser(head.headers));
    let is_foreign = may_be_page && !is_of_this_machine(asked, settings);
    is_foreign.then(|| {
        let message = format!(
            "{asked} is not a name of this machine: use localhost, an IP address, or the node's host in peers or http_address; \
             a proxy in front has to send one of these as Host"
        );
        Failure::new(Code::Forbidden, message)
    })
}

/// Whether a browser has sent the request. No single header tells: a `GET` to the page's own site has no `Origin`, and
/// without TLS no `Sec-Fetch-*` either.
fn is_from_browser(headers: &impl Headers) -> bool {
    // Every browser names Gecko, unlike programs that only begin with "Mozilla". But a page can replace this header.
    let agent = headers.texts(USER_AGENT).next().flatten();
    let names_browser = agent.is_some_and(|agent| agent.contains("Gecko"));

    // A page cannot remove `Accept-Language`. The `fetch` of Node.js sends it too, but with `Sec-Fetch-Mode`, which a page
    // cannot add and a browser never sends without `Sec-Fetch-Site`.
    let has_language = headers.has(ACCEPT_LANGUAGE) && !headers.has(FETCH_MODE);

    names_browser || has_language || headers.has(ORIGIN) || headers.has(FETCH_SITE)
}

/// Whether a `Host` can only refer to this machine. Names without a dot qualify, since no internet site has one.
fn is_of_this_machine(asked: &str, settings: &Settings) -> bool {
    let host = host_of(asked);
    let addresses = [
        &settings.peer_address,
        &settings.http_address,
        &settings.grpc_address,
        &settings.metrics_address,
        &settings.pprof_address,
    ];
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
        refusal(&Head::of(&request), &source(at_loopback, "http"), &settings).is_some()
    }

    fn source(is_loopback: bool, scheme: &'static str) -> RequestSource {
        RequestSource { is_loopback, scheme, ..RequestSource::default() }
    }

    #[test]
    fn on_a_network_only_a_browser_without_tls_needs_a_known_name() {
        let settings = Settings { peer_address: String::from("db1.example:7100"), ..Settings::default() };
        let is_refused = |host: &str, headers: &[(&str, &str)], scheme| {
            let mut request = axum::http::Request::builder().uri("/kv").header(HOST, host);
            for (name, value) in headers {
                request = request.header(*name, *value);
            }
            refusal(&Head::of(&request.body(Body::empty()).unwrap()), &source(false, scheme), &settings).is_some()
        };

        let browsers: [&[_]; 4] = [
            &[("user-agent", "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0")],
            &[("user-agent", "node"), ("accept-language", "*")],
            &[("sec-fetch-site", "same-origin"), ("sec-fetch-mode", "cors")],
            &[("origin", "http://site.example")],
        ];
        for headers in browsers {
            assert!(is_refused("site.example", headers, "http"), "{headers:?}");
            assert!(!is_refused("site.example", headers, "https"), "{headers:?}");
        }
        for own in ["db1.example:8080", "10.0.0.1:8080", "localhost:8081"] {
            assert!(!is_refused(own, browsers[0], "http"), "{own}");
        }

        let programs: [&[_]; 3] = [
            &[("user-agent", "curl/8.5.0"), ("accept", "*/*")],
            &[("user-agent", "node"), ("accept-language", "*"), ("sec-fetch-mode", "cors")],
            &[("user-agent", "Mozilla/5.0 (Windows NT 10.0; en-US) PowerShell/7.4.1")],
        ];
        for headers in programs {
            assert!(!is_refused("alias.example", headers, "http"), "{headers:?}");
        }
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
        assert!(refusal(&Head::of(&request), &source(true, "http"), &Settings::default()).is_some());
    }
}
