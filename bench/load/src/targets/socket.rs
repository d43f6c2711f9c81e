//! Nonblocking sockets under one epoll, for the targets that speak plain TCP.
//!
//! Invariants: `write` only appends to the output buffer, which has a bound (`has_room`); one `send` and one `recv` per
//! connection and turn, however many operations they carry; buffers are allocated once and grow only for messages
//! larger than they are.

use std::io::{self, Read as _, Write as _};
use std::mem::MaybeUninit;
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::os::fd::OwnedFd;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, epoll, poll};
use socket2::{Domain, Protocol, Socket, Type};

use super::TargetError;
use ringraft_net::buffer::{ReceiveBuffer, SendBuffer};
use ringraft_net::tls::Session;

const INPUT_BYTES: usize = 64 * 1024;
const OUTPUT_BYTES_MAX: usize = 4 * 1024 * 1024;
const EVENTS_MAX: usize = 256;
/// How long one of several addresses of a name may take to accept a connection.
const TRY_TIMEOUT: Duration = Duration::from_secs(2);

/// A set of connections that are waited for together.
pub(crate) struct Poller {
    epoll: OwnedFd,
}

impl Poller {
    /// An empty set.
    pub(crate) fn new() -> io::Result<Self> {
        let epoll = epoll::create(epoll::CreateFlags::CLOEXEC)?;
        Ok(Self { epoll })
    }

    /// Waits for the first event, at most for the timeout; fills `ready` with the tokens of connections.
    pub(crate) fn wait(&mut self, timeout: Duration, ready: &mut Vec<u64>) -> io::Result<()> {
        let timespec = |time: Duration| Timespec { tv_sec: time.as_secs() as i64, tv_nsec: time.subsec_nanos().into() };
        // Before Linux 5.11 epoll counts whole milliseconds, which is too coarse for an open loop. `poll` is exact.
        let coarse = Duration::new(timeout.as_secs(), timeout.subsec_millis() * 1_000_000);
        if coarse.is_zero() && !timeout.is_zero() {
            let set = PollFd::new(&self.epoll, PollFlags::IN);
            if poll(&mut [set], Some(&timespec(timeout))) == Ok(0) {
                return Ok(());
            }
        }
        let mut events = [MaybeUninit::uninit(); EVENTS_MAX];
        match epoll::wait(&self.epoll, &mut events, Some(&timespec(coarse))) {
            Ok((events, _)) => ready.extend(events.iter().map(|event| event.data.u64())),
            Err(rustix::io::Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }

    /// Adds a connection under a token.
    pub(crate) fn add(&self, connection: &BufferedSocket, token: u64) -> io::Result<()> {
        epoll::add(&self.epoll, &connection.socket, epoll::EventData::new_u64(token), epoll::EventFlags::IN)?;
        Ok(())
    }

    /// Adds a pending connection under a token. It becomes ready when it connects or fails.
    pub(crate) fn add_connecting(&self, connection: &mut BufferedSocket, token: u64) -> io::Result<()> {
        let flags = epoll::EventFlags::IN | epoll::EventFlags::OUT;
        epoll::add(&self.epoll, &connection.socket, epoll::EventData::new_u64(token), flags)?;
        connection.waits_for_writable = true;
        Ok(())
    }

    /// Enables or disables wake-ups when the connection is writable.
    fn set_writable(&self, connection: &BufferedSocket, token: u64, writable: bool) -> io::Result<()> {
        let mut flags = epoll::EventFlags::IN;
        flags.set(epoll::EventFlags::OUT, writable);
        epoll::modify(&self.epoll, &connection.socket, epoll::EventData::new_u64(token), flags)?;
        Ok(())
    }
}

/// The TLS state and buffers of a connection.
struct Secured {
    session: Session,
    wire: ReceiveBuffer,
    plain: ReceiveBuffer,
    unsent: SendBuffer,
}

/// One nonblocking connection with its buffers. Closing it takes it out of its poller.
pub(crate) struct BufferedSocket {
    socket: TcpStream,
    input: Vec<u8>,
    input_begin: usize,
    input_end: usize,
    output: Vec<u8>,
    output_begin: usize,
    waits_for_writable: bool,
    secured: Option<Box<Secured>>,
}

impl BufferedSocket {
    /// Connects within a timeout and sets `TCP_NODELAY`.
    pub(crate) fn connect(address: SocketAddr, timeout: Duration) -> io::Result<Self> {
        let socket = Socket::new(Domain::for_address(address), Type::STREAM.cloexec(), Some(Protocol::TCP))?;
        socket.connect_timeout(&address.into(), timeout)?;
        socket.set_nonblocking(true)?;
        Self::of(socket)
    }

    /// Starts to connect. [`Self::established`] reports when that is done. The caller enforces the timeout.
    pub(crate) fn begin(address: SocketAddr) -> io::Result<Self> {
        let socket = Socket::new(Domain::for_address(address), Type::STREAM.cloexec(), Some(Protocol::TCP))?;
        socket.set_nonblocking(true)?;
        match socket.connect(&address.into()) {
            Err(error) if error.raw_os_error() != Some(rustix::io::Errno::INPROGRESS.raw_os_error()) => Err(error),
            _ => Self::of(socket),
        }
    }

    fn of(socket: Socket) -> io::Result<Self> {
        socket.set_tcp_nodelay(true)?;
        Ok(Self {
            socket: socket.into(),
            input: vec![0; INPUT_BYTES],
            input_begin: 0,
            input_end: 0,
            output: Vec::new(),
            output_begin: 0,
            waits_for_writable: false,
            secured: None,
        })
    }

    /// Whether a pending connect has completed; an error if it failed.
    pub(crate) fn established(&self) -> io::Result<bool> {
        if let Some(error) = self.socket.take_error()? {
            return Err(error);
        }
        match self.socket.peer_addr() {
            Ok(_) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::NotConnected => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Starts TLS on the established connection. [`Self::greeted`] reports when the handshake is complete.
    pub(crate) fn secure(&mut self, session: Session) {
        let (wire, plain, unsent) = (ReceiveBuffer::new(), ReceiveBuffer::new(), SendBuffer::new());
        self.secured = Some(Box::new(Secured { session, wire, plain, unsent }));
    }

    /// Advances the TLS handshake, if any. Returns whether the connection is ready for data.
    pub(crate) fn greeted(&mut self, poller: &Poller, token: u64) -> io::Result<bool> {
        if self.secured.as_ref().is_none_or(|secured| !secured.session.is_greeting()) {
            return Ok(true);
        }
        self.write(&[], poller, token)?;
        let read = self.fill();
        self.write(&[], poller, token)?; // after a failure, this sends the TLS alert
        read?;
        Ok(self.secured.as_ref().is_none_or(|secured| !secured.session.is_greeting()))
    }

    /// Whether more output may be queued.
    #[must_use]
    pub(crate) fn has_room(&self) -> bool {
        // With TLS, the output is encrypted at once, and waits for the socket in that form.
        let encrypted_bytes = self.secured.as_ref().map_or(0, |secured| secured.unsent.pending().len());
        self.output.len() - self.output_begin + encrypted_bytes < OUTPUT_BYTES_MAX
    }

    /// The output buffer, to append to.
    pub(crate) fn output(&mut self) -> &mut Vec<u8> {
        &mut self.output
    }

    /// Sends as much queued output as the socket accepts.
    pub(crate) fn flush(&mut self, poller: &Poller, token: u64) -> io::Result<()> {
        let output = std::mem::take(&mut self.output);
        let sent = self.write(&output[self.output_begin..], poller, token);
        self.output = output;
        self.output_begin += sent?;
        if self.output_begin == self.output.len() {
            self.output.clear();
            self.output_begin = 0;
        } else if self.output_begin >= OUTPUT_BYTES_MAX {
            self.output.drain(..self.output_begin);
            self.output_begin = 0;
        }
        Ok(())
    }

    /// Sends as much of the caller's buffer as the socket accepts, and returns that count. After a partial write, the
    /// poller wakes when the socket is writable.
    pub(crate) fn write(&mut self, bytes: &[u8], poller: &Poller, token: u64) -> io::Result<usize> {
        let Some(mut secured) = self.secured.take() else { return self.write_plain(bytes, poller, token) };
        let sealed = secured.session.seal(bytes, secured.unsent.tail());
        let sent = sealed.and_then(|()| self.write_plain(secured.unsent.pending(), poller, token));

        // The session goes back also after a failure, or the next call would send and receive plaintext.
        self.secured.insert(secured).unsent.sent(sent?);
        Ok(bytes.len()) // the next call sends the remaining encrypted bytes
    }

    fn write_plain(&mut self, bytes: &[u8], poller: &Poller, token: u64) -> io::Result<usize> {
        let mut sent = 0;
        while sent < bytes.len() {
            match self.socket.write(&bytes[sent..]) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(count) => sent += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) => return Err(error),
            }
        }
        let blocked = sent < bytes.len();
        if blocked != self.waits_for_writable {
            poller.set_writable(self, token, blocked)?;
            self.waits_for_writable = blocked;
        }
        Ok(sent)
    }

    /// Receives once. `Ok(false)`: nothing there. The end of the stream is an error.
    pub(crate) fn fill(&mut self) -> io::Result<bool> {
        if let Some(secured) = &mut self.secured {
            let Secured { session, wire, plain, .. } = &mut **secured;
            let count = match self.socket.read(wire.spare(INPUT_BYTES)) {
                Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
                Ok(count) => count,
                Err(error) if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted) => {
                    return Ok(false);
                }
                Err(error) => return Err(error),
            };
            wire.fill(count);
            session.open(wire, plain)?;
            self.input.drain(..self.input_begin);
            self.input.truncate(self.input_end - self.input_begin);
            self.input.extend_from_slice(plain.filled());
            plain.clear();
            (self.input_begin, self.input_end) = (0, self.input.len());
            return Ok(true);
        }
        if self.input_begin == self.input_end {
            self.input_begin = 0;
            self.input_end = 0;
        } else if self.input_end == self.input.len() {
            if self.input_begin > 0 {
                self.input.copy_within(self.input_begin..self.input_end, 0);
                self.input_end -= self.input_begin;
                self.input_begin = 0;
            } else {
                // A single message exceeds the buffer. Its parser bounds its size.
                self.input.resize(self.input.len() * 2, 0);
            }
        }
        match self.socket.read(&mut self.input[self.input_end..]) {
            Ok(0) => Err(io::ErrorKind::UnexpectedEof.into()),
            Ok(bytes) => {
                self.input_end += bytes;
                Ok(true)
            }
            Err(error) if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Sends what is queued, and receives once.
    pub(super) fn exchange(&mut self, poller: &Poller, token: u64) -> io::Result<()> {
        // If both fail, the error of the read is the better one: it may be an alert of TLS that names the cause.
        let sent = self.flush(poller, token);
        self.fill()?;
        sent
    }

    /// Calls `step` now and whenever the socket is ready, until it has a result. It must not be called under load.
    pub(super) fn block_on<T>(
        &mut self,
        timeout: Duration,
        mut step: impl FnMut(&mut Self, &Poller, u64) -> io::Result<Option<T>>,
    ) -> io::Result<T> {
        let deadline = Instant::now() + timeout;
        let mut poller = Poller::new()?;
        poller.add(self, 0)?;

        loop {
            if let Some(result) = step(self, &poller, 0)? {
                return Ok(result);
            }
            let Some(left) = deadline.checked_duration_since(Instant::now()) else {
                return Err(io::Error::new(io::ErrorKind::TimedOut, "no answer in time"));
            };
            poller.wait(left, &mut Vec::new())?;
        }
    }

    /// Bytes received and not yet consumed.
    #[must_use]
    pub(crate) fn input(&self) -> &[u8] {
        &self.input[self.input_begin..self.input_end]
    }

    /// Drops the first bytes of the input.
    pub(crate) fn consume(&mut self, bytes: usize) {
        self.input_begin = (self.input_begin + bytes).min(self.input_end);
    }
}

/// Resolves `host:port`. Of several addresses it takes the first that accepts a connection, so it must not be called
/// under load.
pub fn resolve(address: &str) -> Result<SocketAddr, TargetError> {
    let error = |reason: String| TargetError::Address { address: address.to_owned(), reason };
    let addresses = address.to_socket_addrs().map_err(|e| error(format!("{e} (expected HOST:PORT)")))?;
    listening(&addresses.collect::<Vec<_>>()).ok_or_else(|| error("no address found".to_owned()))
}

fn listening(addresses: &[SocketAddr]) -> Option<SocketAddr> {
    let answers = |address: &&SocketAddr| TcpStream::connect_timeout(address, TRY_TIMEOUT).is_ok();
    addresses.iter().filter(|_| addresses.len() > 1).find(answers).or(addresses.first()).copied()
}

/// Resolves `host:port` for the attempt with this number. Successive attempts rotate through the name's addresses.
pub(super) fn in_turn(address: impl ToSocketAddrs, attempt: usize) -> io::Result<SocketAddr> {
    let addresses: Vec<SocketAddr> = address.to_socket_addrs()?.collect();
    addresses.get(attempt % addresses.len().max(1)).copied().ok_or_else(|| io::ErrorKind::NotFound.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_address_of_a_name_is_tried() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let open = listener.local_addr().unwrap();
        let closed = SocketAddr::from(([127, 0, 0, 2], open.port()));
        assert_eq!(
            [listening(&[closed, open]), listening(&[closed]), listening(&[])],
            [Some(open), Some(closed), None]
        );
        assert_eq!([0, 1, 2].map(|attempt| in_turn(&[closed, open][..], attempt).unwrap()), [closed, open, closed]);
    }
}
