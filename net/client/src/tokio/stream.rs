//! A client's connection on tokio: plaintext or TLS.
//!
//! Invariant: a TLS stream is returned only after its handshake, so the node has been authenticated.

use std::io;
use std::os::fd::AsFd;
use std::pin::Pin;
use std::task::{Context, Poll};

use ::tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};
use ::tokio::net::{TcpStream, ToSocketAddrs};
use tokio_rustls::client::TlsStream;

use crate::Address;
use ringraft_net::socket::{self, SocketOptions};
use ringraft_net::tls::{self, Tls};

/// A connection to a node.
#[derive(Debug)]
pub(super) enum NodeStream {
    /// Unencrypted.
    Plain(TcpStream),
    /// Encrypted with TLS.
    Secured(Box<TlsStream<TcpStream>>),
}

impl NodeStream {
    /// Connects to the first address that answers.
    ///
    /// # Errors
    /// An I/O error, or the remote side does not belong to the cluster.
    pub(super) async fn connect(address: impl ToSocketAddrs, tls: &Tls) -> io::Result<Self> {
        let stream = TcpStream::connect(address).await?;
        socket::configure(&stream.as_fd(), &SocketOptions::default())?;
        Ok(match tls.connector() {
            Some((connector, name, first)) => {
                let mut stream = connector.connect(name, stream).await.map_err(tls::explained)?;
                stream.write_all(&first).await?;
                Self::Secured(Box::new(stream))
            }
            None => Self::Plain(stream),
        })
    }

    /// Connects to a shard address given by the client core.
    pub(super) async fn to(address: &Address, tls: &Tls) -> io::Result<Self> {
        match address {
            Address::Socket(address) => Self::connect(address, tls).await,
            Address::Name(name) => Self::connect(&**name, tls).await,
        }
    }
}

impl AsyncRead for NodeStream {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_read(context, buffer),
            Self::Secured(stream) => Pin::new(stream).poll_read(context, buffer).map_err(tls::explained),
        }
    }
}

impl AsyncWrite for NodeStream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_write(context, bytes),
            Self::Secured(stream) => Pin::new(stream).poll_write(context, bytes),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_flush(context),
            Self::Secured(stream) => Pin::new(stream).poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_shutdown(context),
            Self::Secured(stream) => Pin::new(stream).poll_shutdown(context),
        }
    }
}
