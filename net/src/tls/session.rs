//! The TLS state of one connection, without its socket.
//!
//! Invariant: each call encrypts its whole input together, never one TLS record per frame.

use std::{
    io::{self, Read, Write},
    sync::Arc,
};

use rustls::{
    AlertDescription, CertificateError, ClientConnection, Connection, Error, InvalidMessage, ServerConnection,
};

use super::{
    keys::{Dialing, Keys},
    lineage::Lineage,
    names::{Proven, name_of},
};
use crate::buffer::ReceiveBuffer;

/// Minimum buffer space for each read of decrypted bytes.
const OPENED_BYTES: usize = 16 << 10;

/// The TLS state of one connection.
#[derive(Debug)]
pub struct Session {
    connection: Box<Connection>,
    /// An incoming session has its cluster's, so that it can accept the users of a cluster that this one was restored
    /// from.
    lineage: Option<Arc<Lineage>>,
    /// Makes the error for the caller.
    failed: fn(Error) -> io::Error,
}

fn failed(error: Error) -> io::Error {
    explained(unexplained(error))
}

fn unexplained(error: Error) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

/// Replaces a known rustls error with a message that a user can act on.
#[must_use]
pub fn explained(error: io::Error) -> io::Error {
    let text = match error.get_ref().and_then(|inner| inner.downcast_ref::<Error>()) {
        Some(Error::InvalidCertificate(problem)) => match problem {
            CertificateError::UnknownIssuer | CertificateError::BadSignature => {
                "the certificate of the other side is signed by another authority"
            }
            CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
                "the certificate of the other side has expired"
            }
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
                "the certificate of the other side is that of another node or cluster"
            }
            CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
                "the extended key usage of the other side's certificate is too narrow: a user needs clientAuth, a node also serverAuth"
            }
            _ => return error,
        },
        Some(Error::AlertReceived(AlertDescription::CertificateRequired)) => {
            let text = "the cluster requires a client certificate: no user has a token (any more)";
            return io::Error::new(io::ErrorKind::PermissionDenied, text);
        }
        Some(Error::AlertReceived(alert)) => match alert {
            AlertDescription::CertificateExpired => {
                "the other side refuses our certificate: by its clock it has expired, or is not valid yet"
            }
            AlertDescription::UnsupportedCertificate => {
                "the other side refuses our certificate: its extended key usage must allow clientAuth, and for a node serverAuth"
            }
            AlertDescription::UnknownCA
            | AlertDescription::DecryptError
            | AlertDescription::BadCertificate
            | AlertDescription::CertificateUnknown => {
                "the other side refuses our certificate: it is signed by another authority, or is that of another node"
            }
            _ => return error,
        },
        Some(Error::InvalidMessage(InvalidMessage::InvalidContentType)) => {
            "the other side does not use TLS: connect without credentials, if this is right"
        }
        Some(Error::NoCertificatesPresented) => "the other side presented no certificate",
        _ => return error,
    };
    io::Error::new(error.kind(), text)
}

impl Session {
    /// A session for an incoming connection.
    ///
    /// # Errors
    /// An error from rustls.
    pub fn accepting(keys: &Keys) -> io::Result<Self> {
        let connection = ServerConnection::new(Arc::clone(&keys.server)).map_err(failed)?;
        Ok(Self::of(Connection::Server(connection), Some(Arc::clone(&keys.lineage))))
    }

    /// A session for dialing `node`, or any node of the cluster if `None`. Sends the token first, if there is one.
    ///
    /// # Errors
    /// An error from rustls.
    pub fn dialing(own: &Dialing, node: Option<u64>) -> io::Result<Self> {
        let connection = ClientConnection::new(Arc::clone(&own.client), name_of(own.cluster, node)).map_err(failed)?;
        let mut session = Self::of(Connection::Client(connection), None);
        if let Some(token) = &own.token {
            let mut first = Vec::new();
            token.append_frame(&mut first);
            session.connection.writer().write_all(&first)?; // kept until the handshake is done
        }
        Ok(session)
    }

    /// A session with a server that is not ringraft. Its errors are those of rustls: [`explained`] speaks of nodes and
    /// tokens.
    #[doc(hidden)]
    #[must_use]
    pub fn with_other_system(connection: ClientConnection) -> Self {
        Self { failed: unexplained, ..Self::of(Connection::Client(connection), None) }
    }

    fn of(mut connection: Connection, lineage: Option<Arc<Lineage>>) -> Self {
        connection.set_buffer_limit(None); // encrypted bytes are drained at once
        Self { connection: Box::new(connection), lineage, failed }
    }

    /// Whether the handshake is still in progress.
    #[must_use]
    pub fn is_greeting(&self) -> bool {
        self.connection.is_handshaking()
    }

    /// The identity in the remote certificate, after the handshake; `None` if none was presented.
    #[must_use]
    pub fn proven(&self) -> Option<Proven> {
        let proven = Proven::of(self.connection.peer_certificates()?.first()?);
        Some(self.lineage.as_ref().map(|lineage| lineage.adopt(&proven)).unwrap_or(proven))
    }

    /// Decrypts received bytes. Returns `false` if the remote side closed the session. This may produce bytes to send,
    /// see [`Session::take_sealed`].
    ///
    /// # Errors
    /// The remote side failed authentication, or the data was altered in transit. The bytes to send then hold an alert.
    pub fn open(&mut self, wire: &mut ReceiveBuffer, plain: &mut ReceiveBuffer) -> io::Result<bool> {
        while !wire.filled().is_empty() {
            let taken = self.connection.read_tls(&mut wire.filled())?;
            wire.consume(taken);
            self.connection.process_new_packets().map_err(self.failed)?;
            loop {
                match self.connection.reader().read(plain.spare(OPENED_BYTES)) {
                    Ok(0) => return Ok(false),
                    Ok(count) => plain.fill(count),
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(true)
    }

    /// Encrypts `plain` and appends it to `sealed`, after any pending output.
    ///
    /// # Errors
    /// An error from rustls.
    pub fn seal(&mut self, plain: &[u8], sealed: &mut Vec<u8>) -> io::Result<()> {
        self.connection.writer().write_all(plain)?;
        self.take_sealed(sealed)
    }

    /// Appends the pending TLS output to `sealed`.
    ///
    /// # Errors
    /// An error from rustls.
    pub fn take_sealed(&mut self, sealed: &mut Vec<u8>) -> io::Result<()> {
        while self.connection.wants_write() {
            self.connection.write_tls(sealed)?;
        }
        Ok(())
    }
}
