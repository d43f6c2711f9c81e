//! TLS 1.3 between nodes and of native clients, without sockets: who somebody is, and bytes sealed and opened.
//!
//! ```text
//!   files ──> Keys ──> Tls ──> Session ── open ──> plain bytes      a session for each connection
//!                                      <── seal ──
//!   a client without a certificate begins with a token (`token`)
//!   names of a node's certificate:  node-3.CLUSTER.ringraft.internal  CLUSTER.ringraft.internal
//! ```
//! Invariants: both sides have a certificate of an authority of the cluster, or the client has a token; who dials checks the name of whom it dials, and a
//! node is who its certificate says, whatever its `Hello` claims; no session is resumed, so that nobody comes back without his
//! certificate.
//! Names are no addresses: nobody asks a name server for them.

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
    keys::{Dialing, Files, GRACE, Keys, KeysError, check_private},
    names::{Proven, is_host, name},
    session::{Session, explained},
    token::{Token, TokenError, name_of_token, token_of_name},
};

mod keys;
mod names;
mod session;
mod token;

/// The first byte of a TLS connection; a frame begins with another one.
pub const FIRST_BYTE: u8 = 0x16;

/// Which connections are TLS.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Mode {
    /// None.
    #[default]
    Off,
    /// Those of whoever begins with it; the own ones are plain.
    Accept,
    /// Those of whoever begins with it, and all own ones.
    Prefer,
    /// All. A connection that is not is refused.
    Require,
}

impl Mode {
    /// As the setting has it.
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

/// What a process knows of TLS. Clones share it: certificates that are read again count for all of them, from the next
/// connection on.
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
    /// For own connections.
    dialing: Option<Dialing>,
    takes_tokens: bool,
}

impl TlsState {
    fn update_keys(&self) {
        self.keys.iter().for_each(|keys| keys.take_tokens(self.takes_tokens));
    }
}

impl Tls {
    /// Of a client: everything it connects to must speak TLS.
    #[must_use]
    pub fn of_client(dialing: impl Into<Dialing>) -> Self {
        let state = TlsState { mode: Mode::Require, dialing: Some(dialing.into()), ..TlsState::default() };
        Self(Arc::new(SharedTls { state: RwLock::new(state), ..SharedTls::default() }))
    }

    /// Takes a mode with its certificates; without any it is off.
    pub fn set(&self, mode: Mode, keys: Option<Keys>) {
        let mode = if keys.is_some() { mode } else { Mode::Off };
        let dialing = keys.clone().map(Dialing::from);
        let mut state = self.0.state.write().unwrap_or_else(PoisonError::into_inner);
        *state = TlsState { mode, keys, dialing, takes_tokens: state.takes_tokens };
        state.update_keys();
    }

    /// Whether clients may show a token in the place of a certificate, from the next connection on.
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

    /// Counts a connection that somebody made without TLS, until what is returned is dropped.
    #[must_use]
    pub fn count_plain(&self) -> Plain {
        self.0.plain.fetch_add(1, Ordering::Relaxed);
        self.0.plain_ever.fetch_add(1, Ordering::Relaxed);
        Plain(self.clone())
    }

    /// Connections to this process that are not TLS: those that are open, and all since its start.
    #[must_use]
    pub fn plain(&self) -> (u64, u64) {
        (self.0.plain.load(Ordering::Relaxed), self.0.plain_ever.load(Ordering::Relaxed))
    }

    /// For a connection that begins with [`FIRST_BYTE`]; `None`: it is off.
    ///
    /// # Errors
    /// What the library says.
    pub fn accepting(&self) -> io::Result<Option<Session>> {
        self.keys().map(|keys| Session::accepting(&keys)).transpose()
    }

    /// For a connection to a node; `None`: it is to be plain.
    ///
    /// # Errors
    /// What the library says.
    pub fn dialing(&self, node: Option<u64>) -> io::Result<Option<Session>> {
        self.own().map(|own| Session::dialing(&own, node)).transpose()
    }

    /// What own connections are made with; `None`: they are plain.
    fn own(&self) -> Option<Dialing> {
        let TlsState { mode, dialing, .. } = self.state();
        dialing.filter(|_| matches!(mode, Mode::Prefer | Mode::Require))
    }

    /// For a connection on tokio to any node, with the name to check and what is to be sent first; `None`: it is to be plain.
    #[must_use]
    pub fn connector(&self) -> Option<(TlsConnector, ServerName<'static>, Vec<u8>)> {
        self.own().map(|own| {
            let mut first = Vec::new();
            own.token.iter().for_each(|token| token.append_frame(&mut first));
            (own.client.into(), name_of(own.cluster, None), first)
        })
    }

    /// For HTTP connections on tokio that begin with [`FIRST_BYTE`]; `None`: it is off.
    #[must_use]
    pub fn http_acceptor(&self) -> Option<TlsAcceptor> {
        self.keys().map(|keys| Arc::clone(&keys.http).into())
    }
}

/// Who the client of an HTTPS connection is by its certificate; `None`: it has shown none.
#[must_use]
pub fn proven(connection: &ServerConnection) -> Option<Proven> {
    connection.peer_certificates()?.first().map(Proven::of)
}

/// A connection without TLS, which counts as long as this lives.
#[derive(Debug)]
pub struct Plain(Tls);

impl Drop for Plain {
    fn drop(&mut self) {
        self.0.0.plain.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
pub(crate) mod tests;
