//! TLS 1.3 for peers and native clients, without sockets: authentication, encryption and decryption.
//!
//! ```text
//!   files ──> Keys ──> Tls ──> Session ── open ──> plain bytes      a session for each connection
//!                                      <── seal ──
//!   a client without a certificate begins with a token (`token`)
//!   names of a node's certificate:  node-3.CLUSTER.ringraft.internal  CLUSTER.ringraft.internal
//! ```
//! Invariants:
//! - Both sides have a certificate from one of the cluster's authorities, except that a client may use a token.
//! - The dialer verifies the name of the node it dials.
//! - A node's identity comes from its certificate, whatever its `Hello` claims.
//! - Sessions are never resumed, so every connection authenticates again.
//!
//! The names are not addresses and are never looked up in DNS.

use std::{
    io,
    sync::{
        Arc, PoisonError, RwLock,
        atomic::{AtomicU64, Ordering},
    },
};

use rustls::{ServerConnection, pki_types::ServerName};
use tokio_rustls::{TlsAcceptor, TlsConnector};

use self::names::name_of;
pub use self::{
    keys::{Dialing, Files, GRACE, Keys, KeysError, check_private, read_key},
    names::{Proven, is_host, name},
    session::{Session, explained},
    token::{Token, TokenError, name_of_token, token_of_name},
};
// The client exports this module. What follows is only for the tools, and no part of its interface.
#[doc(hidden)]
pub use self::{
    keys::{is_of_other_authority, read_authorities_of, read_chain},
    lineage::successor_names,
};

mod chain;
pub(crate) mod keys;
pub(crate) mod lineage;
mod names;
mod pem;
mod session;
mod token;

/// The first byte of a TLS connection; a frame begins with another one.
pub const FIRST_BYTE: u8 = 0x16;

/// Which connections are TLS.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Mode {
    /// No connection uses TLS.
    #[default]
    Off,
    /// Incoming connections may use TLS; outgoing ones are plaintext.
    Accept,
    /// Incoming connections may use TLS; outgoing ones always do.
    Prefer,
    /// All connections use TLS; plaintext is refused.
    Require,
}

impl Mode {
    /// The mode's name in the configuration.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::Accept => "accept",
            Self::Prefer => "prefer",
            Self::Require => "require",
        }
    }
}

/// The TLS configuration of a process. Clones share it, so reloaded certificates apply to all new connections.
#[derive(Clone, Debug, Default)]
pub struct Tls(Arc<SharedTls>);

#[derive(Debug, Default)]
struct SharedTls {
    state: RwLock<TlsState>,
    plain: AtomicU64,
    plain_ever: AtomicU64,
}

#[derive(Clone, Debug, Default)]
struct TlsState {
    mode: Mode,
    keys: Option<Keys>,
    /// Configuration for outgoing connections.
    dialing: Option<Dialing>,
    takes_tokens: bool,
}

impl TlsState {
    fn update_keys(&self) {
        self.keys.iter().for_each(|keys| keys.take_tokens(self.takes_tokens));
    }
}

impl Tls {
    /// A client's configuration: every connection must use TLS.
    #[must_use]
    pub fn of_client(dialing: impl Into<Dialing>) -> Self {
        let state = TlsState { mode: Mode::Require, dialing: Some(dialing.into()), ..TlsState::default() };
        Self(Arc::new(SharedTls { state: RwLock::new(state), ..SharedTls::default() }))
    }

    /// Sets the mode and the certificates. Without certificates, TLS is off.
    pub fn set(&self, mode: Mode, keys: Option<Keys>) {
        let mode = if keys.is_some() { mode } else { Mode::Off };
        let dialing = keys.clone().map(Dialing::from);
        let mut state = self.0.state.write().unwrap_or_else(PoisonError::into_inner);
        *state = TlsState { mode, keys, dialing, takes_tokens: state.takes_tokens };
        state.update_keys();
    }

    /// Sets whether new connections may present a token instead of a certificate.
    pub fn take_tokens(&self, takes: bool) {
        let mut state = self.0.state.write().unwrap_or_else(PoisonError::into_inner);
        state.takes_tokens = takes;
        state.update_keys();
    }

    fn state(&self) -> TlsState {
        self.0.state.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// See [`Mode`].
    #[must_use]
    pub fn mode(&self) -> Mode {
        self.state().mode
    }

    /// The certificates, if there are any.
    #[must_use]
    pub fn keys(&self) -> Option<Keys> {
        self.state().keys
    }

    /// Counts an incoming plaintext connection as open until the returned guard is dropped.
    #[must_use]
    pub fn count_plain(&self) -> Plain {
        self.0.plain.fetch_add(1, Ordering::Relaxed);
        self.0.plain_ever.fetch_add(1, Ordering::Relaxed);
        Plain(self.clone())
    }

    /// The number of incoming plaintext connections: (currently open, total since startup).
    #[must_use]
    pub fn plain(&self) -> (u64, u64) {
        (self.0.plain.load(Ordering::Relaxed), self.0.plain_ever.load(Ordering::Relaxed))
    }

    /// A session for an incoming connection that begins with [`FIRST_BYTE`]; `None` if TLS is off.
    ///
    /// # Errors
    /// An error from rustls.
    pub fn accepting(&self) -> io::Result<Option<Session>> {
        self.keys().map(|keys| Session::accepting(&keys)).transpose()
    }

    /// A session for an outgoing connection to a node; `None` if it should be plaintext.
    ///
    /// # Errors
    /// An error from rustls.
    pub fn dialing(&self, node: Option<u64>) -> io::Result<Option<Session>> {
        self.own().map(|own| Session::dialing(&own, node)).transpose()
    }

    /// The configuration for outgoing connections; `None` if they are plaintext.
    fn own(&self) -> Option<Dialing> {
        let TlsState { mode, dialing, .. } = self.state();
        dialing.filter(|_| matches!(mode, Mode::Prefer | Mode::Require))
    }

    /// A tokio connector for any node, the name to verify, and the bytes to send first; `None` for plaintext.
    #[must_use]
    pub fn connector(&self) -> Option<(TlsConnector, ServerName<'static>, Vec<u8>)> {
        self.own().map(|own| {
            let mut first = Vec::new();
            own.token.iter().for_each(|token| token.append_frame(&mut first));
            (own.client.into(), name_of(own.cluster, None), first)
        })
    }

    /// What a client of another protocol needs: the configuration, the name of all nodes, and the token if it has one.
    #[doc(hidden)]
    #[must_use]
    pub fn client_parts(&self) -> Option<(Arc<rustls::ClientConfig>, ServerName<'static>, Option<Token>)> {
        self.own().map(|own| (own.client, name_of(own.cluster, None), own.token))
    }

    /// Like [`proven`], but treats a user of a predecessor of this cluster as a user of this cluster.
    #[doc(hidden)]
    #[must_use]
    pub fn proven(&self, connection: &ServerConnection) -> Option<Proven> {
        Some(self.keys()?.lineage.adopt(&proven(connection)?))
    }

    /// A tokio acceptor for HTTP connections that begin with [`FIRST_BYTE`]; `None` if TLS is off.
    #[must_use]
    pub fn http_acceptor(&self) -> Option<TlsAcceptor> {
        self.keys().map(|keys| Arc::clone(&keys.http).into())
    }
}

/// The identity in an HTTPS client's certificate; `None` if it presented none.
#[must_use]
pub fn proven(connection: &ServerConnection) -> Option<Proven> {
    connection.peer_certificates()?.first().map(Proven::of)
}

/// A guard that counts one open plaintext connection.
#[derive(Debug)]
pub struct Plain(Tls);

impl Drop for Plain {
    fn drop(&mut self) {
        self.0.0.plain.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
pub(crate) mod tests;
