//! What a new connection to Redis does before it takes requests: the handshake of TLS, `AUTH` and `SELECT`.
//!
//! Invariant: no request is sent before both commands have succeeded. It would run as another user, or in another
//! database.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use ringraft_net::excerpt::{MESSAGE_CHARS_MAX, excerpt};

use super::TargetError;
use super::access::Access;
use super::resp::{self, RespReply};
use super::socket::{BufferedSocket, Poller};

/// How Redis 6 and later, Redis 5, and a proxy without `AUTH` say that they need no password.
const NO_PASSWORD_NEEDED: [&str; 3] = ["without any password configured", "no password is set", "ERR unknown command"];

/// The first steps of every connection to one system. The default has none.
#[derive(Clone, Default)]
pub(super) struct Greeting {
    pub(super) access: Access,
    /// The server that the user has named, and its host as given. Other servers are known only by their addresses.
    named: Option<(SocketAddr, String)>,
}

impl Greeting {
    /// For a system whose servers need no name of their own.
    pub(super) fn of(access: Access) -> Self {
        Self { access, named: None }
    }

    /// For a system of which the user has named the server `name`, which is `HOST:PORT` and listens at `address`.
    pub(super) fn new(access: &Access, name: &str, address: SocketAddr) -> Self {
        let host = ringraft_net::address::split(name).map_or(name, |(host, _)| host);
        Self { access: access.clone(), named: Some((address, host.to_owned())) }
    }

    /// Lets later connections accept certificates for the names that the nodes of a cluster announce.
    pub(super) fn trust_names<'a>(&self, names: impl Iterator<Item = &'a str>) {
        let Some(tls) = &self.access.tls else { return };
        for (host, _) in names.filter_map(ringraft_net::address::split) {
            tls.add_cluster_name(host);
        }
    }

    /// Whether a connection takes requests as soon as it is established.
    pub(super) fn is_empty(&self) -> bool {
        self.access.tls.is_none() && !self.has_commands()
    }

    fn has_commands(&self) -> bool {
        self.access.login.is_some() || self.access.database != 0
    }

    /// Connects and greets, and blocks until that is done. Each of the two may take `timeout`.
    pub(super) fn connect(&self, address: SocketAddr, timeout: Duration) -> Result<BufferedSocket, TargetError> {
        let mut socket = BufferedSocket::connect(address, timeout)
            .map_err(|error| TargetError::Connect { address: address.to_string(), reason: error.to_string() })?;
        if self.is_empty() {
            return Ok(socket);
        }

        let greeted = self.begin(&mut socket, address).and_then(|()| {
            socket.block_on(timeout, |socket, poller, token| Ok(self.advance(socket, poller, token)?.then_some(())))
        });
        match greeted {
            Ok(()) => Ok(socket),
            Err(error) => {
                Err(TargetError::Handshake { address: address.to_string(), reason: self.access.explained(&error) })
            }
        }
    }

    /// Queues the greeting on a new connection to `address`. It sends nothing.
    pub(super) fn begin(&self, socket: &mut BufferedSocket, address: SocketAddr) -> io::Result<()> {
        if let Some(tls) = &self.access.tls {
            let session = match &self.named {
                Some((named, host)) if *named == address => tls.session(host),
                _ => tls.session(&address.ip().to_string()),
            };
            socket.secure(session?);
        }

        if let Some(login) = &self.access.login {
            let password = login.password.exposed();
            match &login.user {
                Some(user) => resp::encode(socket.output(), &[b"AUTH", user.exposed(), password]),
                None => resp::encode(socket.output(), &[b"AUTH", password]),
            }
        }
        if self.access.database != 0 {
            resp::encode(socket.output(), &[b"SELECT", self.access.database.to_string().as_bytes()]);
        }
        Ok(())
    }

    /// Goes on with the greeting of an established connection, without blocking. Returns whether it is complete.
    pub(super) fn advance(&self, socket: &mut BufferedSocket, poller: &Poller, token: u64) -> io::Result<bool> {
        if !socket.greeted(poller, token)? {
            return Ok(false);
        }
        if !self.has_commands() {
            return Ok(true);
        }

        socket.exchange(poller, token)?;
        let Some(consumed) = self.read_replies(socket.input()).map_err(io::Error::other)? else { return Ok(false) };
        socket.consume(consumed);
        Ok(true)
    }

    /// Checks the replies to the commands, and returns their length. `None`: more bytes are needed.
    fn read_replies(&self, input: &[u8]) -> Result<Option<usize>, String> {
        let mut consumed = 0;

        if self.access.login.is_some() {
            let Some((reply, bytes)) = resp::parse(input).map_err(|error| error.to_string())? else { return Ok(None) };
            consumed += bytes;

            if let RespReply::Error(text) = reply {
                self.judge_refused_login(&String::from_utf8_lossy(text))?;
            }
        }

        if self.access.database != 0 {
            let parsed = resp::parse(&input[consumed..]).map_err(|error| error.to_string())?;
            let Some((reply, bytes)) = parsed else { return Ok(None) };
            consumed += bytes;

            let database = self.access.database;
            match reply {
                RespReply::Error(text) if text.starts_with(b"NOAUTH") => return Err(self.access.missing_login()),
                RespReply::Error(text) => return Err(format!("database {database}: {}", shown_refusal(text))),
                _ => {}
            }
        }
        Ok(Some(consumed))
    }

    /// Says why `AUTH` has failed, unless the run can go on. A rival's reply is never shown, because it may repeat the login.
    fn judge_refused_login(&self, reply: &str) -> Result<(), String> {
        // The password may be one of the environment, meant for another server. `redis-cli` goes on too.
        if NO_PASSWORD_NEEDED.iter().any(|words| reply.contains(words)) {
            Ok(())
        } else if reply.starts_with("ERR max number of clients") {
            Err("the server has no room for another client: raise its maxclients".to_owned())
        } else if reply.starts_with("DENIED") {
            Err("the server is in protected mode, and accepts only clients on its own machine".to_owned())
        } else if self.access.names.is_none() && !reply.starts_with("WRONGPASS") {
            // A verified node of ringraft repeats no token, and says if this is the wrong port.
            Err(shown_refusal(reply.as_bytes()))
        } else {
            Err(self.access.wrong_login())
        }
    }
}

/// An error reply as a message may show it. Redis names the user in its `NOPERM`.
pub(super) fn shown_refusal(text: &[u8]) -> String {
    if text.starts_with(b"NOPERM") {
        return "the user lacks the permission (NOPERM)".to_owned();
    }
    excerpt(String::from_utf8_lossy(text), MESSAGE_CHARS_MAX)
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::sync::Arc;

    use rustls::{ServerConfig, ServerConnection};

    use super::*;
    use crate::targets::access::{Login, RivalNames, Secret};
    use crate::targets::tls::{TlsClient, TlsOptions};

    fn greeting() -> Greeting {
        let login = Login { user: Secret::new("alice"), password: Secret::new("hunter2").unwrap() };
        let names = Some(RivalNames { flag: "redis", tls_scheme: "rediss", password_variable: "REDISCLI_AUTH" });
        Greeting { access: Access { names, login: Some(login), database: 3, ..Access::default() }, named: None }
    }

    #[test]
    fn a_greeting_is_complete_only_with_all_its_replies() {
        let not_needed = "-ERR AUTH <password> called without any password configured for the default user.\r\n+OK\r\n";
        for replies in ["+OK\r\n+OK\r\n", not_needed, "-ERR unknown command 'AUTH'\r\n+OK\r\n"] {
            for bytes in 0..replies.len() {
                assert_eq!(greeting().read_replies(&replies.as_bytes()[..bytes]), Ok(None));
            }
            assert_eq!(greeting().read_replies(replies.as_bytes()), Ok(Some(replies.len())));
        }
    }

    #[test]
    fn a_connection_with_tls_has_no_room_once_its_server_stops_reading() {
        let own = rcgen::generate_simple_self_signed([String::from("localhost")]).unwrap();
        let builder = ServerConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
        let config = builder.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let config = config.with_single_cert(vec![own.cert.der().clone()], own.signing_key.into()).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let server = std::thread::spawn(move || {
            let mut stream = listener.accept().unwrap().0;
            ServerConnection::new(Arc::new(config)).unwrap().complete_io(&mut stream).unwrap();
            stream
        });

        let tls = TlsClient::load(&TlsOptions { is_insecure: true, ..TlsOptions::default() }, None).ok();
        let greeting = Greeting::new(&Access { tls, ..Access::default() }, "localhost:1", address);
        let mut socket = greeting.connect(address, Duration::from_secs(60)).unwrap();
        let _silent = server.join().unwrap();
        let poller = Poller::new().unwrap();
        poller.add(&socket, 0).unwrap();

        let mut mebibytes = 0;
        while socket.has_room() {
            socket.output().extend_from_slice(&vec![0; 1 << 20]);
            socket.flush(&poller, 0).unwrap();
            mebibytes += 1;
            assert!(mebibytes < 256, "that is more than the buffers of any kernel hold");
        }
    }

    #[test]
    fn a_refusal_is_an_error_that_does_not_repeat_the_login() {
        for (replies, expected) in [
            ("-WRONGPASS invalid username-password pair\r\n", "refuses the user or the password"),
            ("-ERR no such login: 'alice' 'hunter2'\r\n", "refuses the user"),
            ("-ERR max number of clients reached\r\n", "maxclients"),
            ("-DENIED Redis is running in protected mode\r\n", "protected mode"),
            ("+OK\r\n-NOPERM User alice has no permissions to run the 'select' command\r\n", "lacks the permission"),
            ("+OK\r\n-ERR DB index is out of range\r\n", "database 3: ERR DB index is out of range"),
        ] {
            let message = greeting().read_replies(replies.as_bytes()).unwrap_err();
            assert!(
                message.contains(expected) && !message.contains("alice") && !message.contains("hunter2"),
                "{message}"
            );
        }
    }
}
