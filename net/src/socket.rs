//! Socket options, the same for every kind of stream.
//!
//! Once per connection.
//!
//! | option | protects against |
//! |---|---|
//! | `TCP_NODELAY` | replies and append responses waiting for an acknowledgement (Nagle) |
//! | keepalive | a silent peer behind a dead link on an idle connection |
//! | `TCP_USER_TIMEOUT` | a peer that acknowledges nothing or reads nothing keeping a connection open |
//! | `TCP_RTO_MIN_US` | a lost packet between nodes holding up their commits for 200 ms |
//! | buffer sizes | when given; otherwise the kernel tunes them |
//!
//! It opens no sockets.

use socket2::{SockRef, TcpKeepalive};
use std::{io, net::IpAddr, os::fd::AsFd, os::fd::AsRawFd, time::Duration};

/// The option for the shortest retransmission timeout, in `include/uapi/linux/tcp.h`. Neither socket2 nor libc has it.
const TCP_RTO_MIN_US: libc::c_int = 45;
/// Its values, of which the first that the kernel takes counts. It refuses less than two of its ticks, of up to 10 ms.
const RTO_MIN_US: [libc::c_int; 2] = [5_000, 20_000];

/// The source that an address counts as. For IPv6 this is its /64 prefix, since one owner controls all of it.
#[must_use]
pub fn source(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => IpAddr::V6((address.to_bits() & (u128::MAX << 64)).into()),
        address => address,
    }
}

/// The socket options of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SocketOptions {
    /// `TCP_NODELAY`: send without delay.
    pub nodelay: bool,
    /// Idle time before the first keepalive probe; probes follow at the same interval. `None`: no probes.
    pub keepalive: Option<Duration>,
    /// Probes without an answer before the connection is given up.
    pub keepalive_probes: u32,
    /// How long the other side may acknowledge nothing, or read nothing while its buffer is full. It also overrides
    /// `keepalive_probes`. `None` uses the kernel default.
    pub user_timeout: Option<Duration>,
    /// `SO_SNDBUF`; `None`: the kernel tunes it.
    pub send_buffer_bytes: Option<usize>,
    /// `SO_RCVBUF`; `None`: the kernel tunes it.
    pub receive_buffer_bytes: Option<usize>,
}

impl Default for SocketOptions {
    fn default() -> Self {
        Self {
            nodelay: true,
            keepalive: Some(Duration::from_secs(5)),
            keepalive_probes: 3,
            user_timeout: Some(Duration::from_secs(10)),
            send_buffer_bytes: None,
            receive_buffer_bytes: None,
        }
    }
}

/// Sets the options on a connection.
///
/// # Errors
/// An I/O error from the operating system.
pub fn configure(socket: &impl AsFd, options: &SocketOptions) -> io::Result<()> {
    let socket = SockRef::from(socket);
    socket.set_tcp_nodelay(options.nodelay)?;
    if let Some(idle) = options.keepalive {
        let keepalive = TcpKeepalive::new().with_time(idle).with_interval(idle).with_retries(options.keepalive_probes);
        socket.set_tcp_keepalive(&keepalive)?;
    }
    if let Some(timeout) = options.user_timeout {
        socket.set_tcp_user_timeout(Some(timeout))?;
    }
    if let Some(bytes) = options.send_buffer_bytes {
        socket.set_send_buffer_size(bytes)?;
    }
    if let Some(bytes) = options.receive_buffer_bytes {
        socket.set_recv_buffer_size(bytes)?;
    }
    Ok(())
}

/// Limits the unsent bytes that the kernel buffers for this socket (`TCP_NOTSENT_LOWAT`). Without the limit, the kernel
/// keeps megabytes for each client that does not read, and charges them to the process's cgroup.
///
/// # Errors
/// An I/O error from the operating system.
pub fn bound_unsent(socket: &impl AsFd, bytes: u32) -> io::Result<()> {
    SockRef::from(socket).set_tcp_notsent_lowat(bytes)
}

/// Lets a link between nodes send a lost packet again as early as 5 ms after its measured round trip.
///
/// Call it at both ends, because the option also shortens the delay of acknowledgements. A client would delay its own
/// for longer, and get every reply twice.
///
/// Returns `false` before Linux 6.15. The link then works with the kernel's default of 200 ms.
#[allow(unsafe_code)]
pub fn retransmit_soon(socket: &impl AsFd) -> bool {
    let descriptor = socket.as_fd().as_raw_fd();
    RTO_MIN_US.iter().any(|time_us| {
        let (value, length) = (std::ptr::from_ref(time_us).cast(), size_of_val(time_us) as libc::socklen_t);

        // SAFETY: the socket is borrowed, so it is open. The kernel only reads `length` bytes at `value`.
        unsafe { libc::setsockopt(descriptor, libc::IPPROTO_TCP, TCP_RTO_MIN_US, value, length) == 0 }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_between_nodes_retransmits_soon_if_the_kernel_can() {
        let release = rustix::system::uname().release().to_string_lossy().into_owned();
        let version: Vec<u32> = release.split(['.', '-']).take(2).map(|part| part.parse().unwrap()).collect();

        // A distribution may have added the option to an older kernel.
        let socket = socket2::Socket::new(socket2::Domain::IPV4, socket2::Type::STREAM, None).unwrap();
        assert!(retransmit_soon(&socket) || version[..] < [6, 15][..], "Linux {release}");
    }

    #[test]
    fn options_are_set() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let options = SocketOptions {
            send_buffer_bytes: Some(100_000),
            receive_buffer_bytes: Some(50_000),
            ..SocketOptions::default()
        };
        configure(&stream, &options).unwrap();
        let socket = SockRef::from(&stream);
        assert!(socket.tcp_nodelay().unwrap());
        assert!(socket.keepalive().unwrap());
        assert_eq!(socket.tcp_keepalive_time().unwrap(), Duration::from_secs(5));
        assert_eq!(socket.tcp_keepalive_retries().unwrap(), 3);
        assert_eq!(socket.tcp_user_timeout().unwrap(), Some(Duration::from_secs(10)));
        assert!(socket.send_buffer_size().unwrap() >= 100_000);
        assert!(socket.recv_buffer_size().unwrap() >= 50_000);
    }
}
