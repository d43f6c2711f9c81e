//! Authentication: turns a connection's certificate or a request's token into a [`GatewayState`] with that caller's
//! permissions.
//!
//! ```text
//!   Authorization: Bearer TOKEN
//!   Authorization: Basic base64(ANY:TOKEN)      sent by a browser when the user enters a token
//! ```
//! Invariants:
//! - A request never has the permissions of the gateway's node. Handlers get their state from here, and
//!   the router's state has no permissions.
//! - A certificate takes precedence over a token.
//! - A request with two tokens is rejected.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::SystemTime;

use axum::extract::{FromRequestParts, Request};
use axum::http::Extensions;
use axum::http::header::AUTHORIZATION;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ringraft_net::tls::{Proven, Token, TokenError};

use super::unverified::UnverifiedClient;
use crate::errors::Failure;
use crate::grpc::status;
use crate::request_head::{Headers, is_grpc};
use crate::state::{ClientNames, GatewayState};
use crate::telemetry::SampledWrites;

/// The authentication state of a connection or request.
#[derive(Clone, Debug)]
pub(crate) enum ClientIdentity {
    /// The client presented a certificate or token with these names. Empty if no credentials are required.
    Named(ClientNames),
    /// The client presented no certificate, so each request needs a token.
    Unnamed(Arc<UnverifiedClient>),
    /// The request has no valid token.
    Wrong(IpAddr, TokenError),
    /// No authentication is needed, because this listener exposes no data.
    Watching,
}

/// Where a request comes from. A request that passes the router has it among its extensions.
#[derive(Debug)]
pub(crate) struct RequestSource {
    pub(crate) identity: ClientIdentity,
    pub(crate) is_loopback: bool,
    /// `http` or `https`.
    pub(crate) scheme: &'static str,
}

impl Default for RequestSource {
    fn default() -> Self {
        Self { identity: ClientIdentity::Named(ClientNames::default()), is_loopback: false, scheme: "http" }
    }
}

impl RequestSource {
    /// The source stored in a routed request's extensions. Falls back to the default, because a program that serves the
    /// routes itself stores none.
    pub(crate) fn of(extensions: &Extensions) -> Arc<Self> {
        extensions.get().cloned().unwrap_or_default()
    }

    /// The source of one request of this connection. A client without a certificate is named by the token in `headers`.
    pub(crate) fn with_token_of(self: &Arc<Self>, headers: &impl Headers) -> Arc<Self> {
        let ClientIdentity::Unnamed(unverified) = &self.identity else { return Arc::clone(self) };
        let identity = match shown(headers) {
            Ok(proven) => ClientIdentity::Named(ClientNames {
                proven,
                from: Some(unverified.from),
                port: unverified.port,
                is_grpc: false,
                unverified: Some(Arc::clone(unverified)),
            }),
            Err(error) => ClientIdentity::Wrong(unverified.from, error),
        };
        Arc::new(Self { identity, ..**self })
    }

    /// The state with the caller's permissions. It notes the writes of a `sampled` request.
    pub(crate) fn authorize(
        &self,
        state: &GatewayState,
        sampled: Option<Arc<SampledWrites>>,
    ) -> Result<GatewayState, Failure> {
        match &self.identity {
            ClientIdentity::Watching => Ok(state.for_watchers()),
            ClientIdentity::Named(names) => Ok(state.for_client(names.clone())?.noting_writes(sampled)),
            ClientIdentity::Unnamed(unverified) => Err(state.unknown_from(unverified.from, TokenError::Missing)),
            ClientIdentity::Wrong(from, error) => Err(state.unknown_from(*from, *error)),
        }
    }
}

/// Paths that need no credentials.
const OPEN_PATHS: [&str; 4] = ["/livez", "/readyz", "/health", "/openapi.json"];

/// Rejects a request without valid credentials before it takes a permit or its body uses memory.
pub(crate) fn refusal(request: &Request, identity: &ClientIdentity, state: &GatewayState) -> Option<Response> {
    let ClientIdentity::Wrong(from, error) = identity else { return None };
    if OPEN_PATHS.contains(&request.uri().path()) {
        return None;
    }
    let failure = state.unknown_from(*from, *error);
    Some(if is_grpc(request.headers()) { status::of(failure).into_http() } else { failure.into_response() })
}

fn shown(headers: &impl Headers) -> Result<Proven, TokenError> {
    let mut given = headers.texts(AUTHORIZATION);
    let text = given.next().ok_or(TokenError::Missing)?.ok_or(TokenError::Malformed)?;
    if given.next().is_some() {
        return Err(TokenError::Malformed); // a proxy may have looked at the other one
    }
    let (scheme, rest) = text.split_once(' ').ok_or(TokenError::Malformed)?;
    let token = match scheme.to_ascii_lowercase().as_str() {
        "bearer" => Token::parse(rest.trim()),
        "basic" => {
            let decoded = STANDARD.decode(rest.trim()).ok().and_then(|bytes| String::from_utf8(bytes).ok());
            Token::parse(decoded.as_deref().and_then(|text| text.split_once(':')).ok_or(TokenError::Malformed)?.1)
        }
        _ => Err(TokenError::Malformed),
    };
    token?.proven(SystemTime::now())
}

/// Extracts the state with the caller's permissions.
#[derive(Debug)]
pub(crate) struct CallerState(pub(crate) GatewayState);

/// The state with the caller's permissions, for gRPC requests.
pub(crate) fn asked(state: &GatewayState, extensions: &Extensions) -> Result<GatewayState, Failure> {
    RequestSource::of(extensions).authorize(state, extensions.get().cloned())
}

impl FromRequestParts<GatewayState> for CallerState {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, state: &GatewayState) -> Result<Self, Failure> {
        asked(state, &parts.extensions).map(Self)
    }
}

#[cfg(test)]
mod tests {
    use axum::http::{HeaderMap, HeaderValue};

    use super::*;

    #[test]
    fn a_token_is_found_in_both_forms_of_the_header() {
        let token = Token::create(u64::MAX).unwrap();
        let (secret, ended) = (token.secret(), Token::create(1).unwrap());
        let basic = |text: String| format!("Basic {}", STANDARD.encode(text));
        let of = |header: String| {
            let headers = HeaderMap::from_iter([(AUTHORIZATION, HeaderValue::try_from(header).unwrap())]);
            shown(&headers)
        };
        let own = token.proven(SystemTime::now());
        assert_eq!(of(format!("Bearer {secret}")), own);
        assert_eq!(of(format!("bearer  {secret}")), own);
        assert_eq!(of(basic(format!("ada:{secret}"))), own);
        for wrong in [secret.to_owned(), format!("Digest {secret}"), basic(secret.to_owned()), String::from("Basic !")]
        {
            assert_eq!(of(wrong.clone()), Err(TokenError::Malformed), "{wrong}");
        }
        assert_eq!(of(format!("Bearer {}", ended.secret())), Err(TokenError::Ended));
        assert_eq!(shown(&HeaderMap::new()), Err(TokenError::Missing));
    }
}
