//! What a system may demand of its clients: a login or a token, and TLS.
//!
//! Invariant: a user's name and password exist only as a [`Secret`], which cannot be printed.

use std::{fmt, io};

use ringraft_net::tls::Tls;

use super::tls::{self, TlsClient};

/// Bytes that no message, report or `Debug` output may show.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Secret(Vec<u8>);

impl Secret {
    /// `None` for no bytes, so that an empty variable counts as absent.
    pub fn new(bytes: impl Into<Vec<u8>>) -> Option<Self> {
        Some(Self(bytes.into())).filter(|secret| !secret.0.is_empty())
    }

    /// The bytes, to send them to the server.
    pub fn exposed(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("***")
    }
}

/// Who the generator is to a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Login {
    /// Without one, Redis takes its default user.
    pub user: Option<Secret>,
    /// Empty for a user of Redis who needs none.
    pub password: Secret,
}

/// The names by which messages tell the user how to give a rival's credentials.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RivalNames {
    /// As in `--redis` and `--redis-password`.
    pub flag: &'static str,
    /// The scheme of an address with TLS.
    pub tls_scheme: &'static str,
    /// The variable that the system's own client takes the password from.
    pub password_variable: &'static str,
}

/// How the generator gets into a system. The default is plain TCP without a login.
#[derive(Clone, Default)]
pub struct Access {
    /// `None` for ringraft, to which the flags of the rivals do not apply.
    pub names: Option<RivalNames>,
    /// `None` if the generator does not log in.
    pub login: Option<Login>,
    /// The value of the header `authorization`, for ringraft over HTTP and gRPC.
    pub authorization: Option<Secret>,
    /// `None` for plain TCP.
    pub tls: Option<TlsClient>,
    /// The database of Redis.
    pub database: u32,
}

impl Access {
    /// For a gateway of ringraft, with the user's credentials.
    pub(super) fn of_gateway(tls: &Tls) -> Self {
        let Some((config, name, token)) = tls.client_parts() else { return Self::default() };
        let authorization = token.and_then(|token| Secret::new(format!("Bearer {}", token.secret())));
        Self {
            authorization,
            tls: Some(TlsClient::of_ringraft(config, name).announcing(b"http/1.1")),
            ..Self::default()
        }
    }

    /// For ringraft as a Redis Cluster, which takes a token as the password.
    pub(super) fn of_redis_port(tls: &Tls) -> Self {
        let Some((config, name, token)) = tls.client_parts() else { return Self::default() };
        let login = token.and_then(|token| Secret::new(token.secret())).map(|password| Login { user: None, password });
        Self { login, tls: Some(TlsClient::of_ringraft(config, name)), ..Self::default() }
    }

    /// Says why a new connection has failed, and what the user can do about it.
    pub(super) fn explained(&self, error: &io::Error) -> String {
        use io::ErrorKind::{BrokenPipe, ConnectionReset, TimedOut, UnexpectedEof};

        if let Some(explanation) = self.names.and_then(|names| tls::explained(error, names.flag)) {
            return explanation;
        }
        match error.kind() {
            UnexpectedEof => format!("the server has closed the connection{}", self.advice_on_silence()),
            BrokenPipe | ConnectionReset | TimedOut => format!("{error}{}", self.advice_on_silence()),
            _ => error.to_string(),
        }
    }

    /// The end of a message about a server that hangs up or says nothing, as it does if only one side uses TLS.
    pub(super) fn advice_on_silence(&self) -> String {
        let Some(RivalNames { flag, tls_scheme, .. }) = self.names else {
            let credentials =
                if self.tls.is_some() { "" } else { ", and give --credentials if the cluster is secured" };
            return format!("; check that this is a port for the chosen --protocol{credentials}");
        };
        if self.tls.is_some() {
            format!("; check that this port has TLS, and whether it needs a client certificate (--{flag}-cert)")
        } else {
            format!("; if the server uses TLS, begin its address with {tls_scheme}://")
        }
    }

    /// The message for a server that serves nobody without a login.
    pub(super) fn missing_login(&self) -> String {
        let mut message = String::from("the server requires a password");
        if let Some(RivalNames { flag, password_variable, .. }) = self.names {
            message += &format!(": give --{flag}-password or {password_variable}, and for a user --{flag}-user");
        }
        message
    }

    /// The message for a login that the server has refused.
    pub(super) fn wrong_login(&self) -> String {
        let Some(RivalNames { flag, password_variable, .. }) = self.names else {
            return String::from("the node refuses the token of --credentials: it may have expired or been revoked");
        };
        let advice = format!("check --{flag}-user, --{flag}-password, the address and {password_variable}");
        format!("the server refuses the user or the password: {advice}")
    }
}
