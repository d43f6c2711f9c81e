//! Learns with one system call which clients have sent something.
//!
//! Data path 1/9.
//!
//! A poll of io_uring on each socket would interrupt the shard for every request. So the sockets of clients are in an
//! epoll set, and io_uring polls only that.
//!
//! Invariant: a set is level-triggered, so a socket is in it only while its reader waits for it or reads it.
//!
//! The one `unsafe` line calls `epoll_wait`. rustix would call `epoll_pwait2`, which Linux has only from 5.11 on.

use std::cell::RefCell;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};

use glommio::io::PollableFd;
use ringraft_net::glommio::Connection;
use rustix::event::epoll::{self, CreateFlags, EventData, EventFlags};

use crate::host::signal::Signal;

/// Sockets whose readers are woken together.
pub(super) struct SocketSet {
    epoll: PollableFd<OwnedFd>,
    /// What wakes the reader of each connection slot.
    readers: RefCell<Vec<Option<Signal>>>,
    /// As long as `readers`, so that one call finds all sockets that have input.
    events: RefCell<Vec<libc::epoll_event>>,
}

impl SocketSet {
    pub(super) fn new() -> io::Result<Self> {
        let epoll = PollableFd::new(epoll::create(CreateFlags::CLOEXEC)?)?;
        Ok(Self { epoll, readers: RefCell::default(), events: RefCell::default() })
    }

    /// Adds the socket of the client in `slot`, until the result is dropped.
    pub(super) fn add<'a>(&'a self, socket: &'a Connection, slot: u32, reader: &Signal) -> io::Result<Member<'a>> {
        let (epoll, data) = (self.epoll.get_ref(), EventData::new_u64(slot.into()));
        socket.with_descriptor(|socket| epoll::add(epoll, socket, data, EventFlags::IN))?;
        let (mut readers, slot) = (self.readers.borrow_mut(), slot as usize);
        if readers.len() <= slot {
            readers.resize(slot + 1, None);
            self.events.borrow_mut().resize(slot + 1, libc::epoll_event { events: 0, u64: 0 });
        }
        readers[slot] = Some(reader.clone());
        Ok(Member { set: self, socket })
    }

    /// Waits until a socket has input, or has ended. The task must wait for nothing else meanwhile: glommio keeps one
    /// more waker for each poll, until the wait is over.
    pub(super) async fn readable(&self) {
        crate::host::timers::readable(&self.epoll).await;
    }

    /// Wakes the readers of the sockets that have input. Returns whether there are any.
    #[allow(unsafe_code)]
    pub(super) fn wake_readers(&self) -> bool {
        let (readers, mut events) = (self.readers.borrow(), self.events.borrow_mut());
        let epoll = self.epoll.get_ref().as_raw_fd();
        // SAFETY: the kernel writes no more elements than `events` has. If it has none, the call fails.
        let count = unsafe { libc::epoll_wait(epoll, events.as_mut_ptr(), events.len() as i32, 0) };
        let ready = &events[..usize::try_from(count).unwrap_or(0)];
        ready.iter().filter_map(|event| readers.get(event.u64 as usize)?.as_ref()).for_each(Signal::raise);
        !ready.is_empty()
    }
}

/// A socket in a set.
pub(super) struct Member<'a> {
    set: &'a SocketSet,
    socket: &'a Connection,
}

impl Member<'_> {
    pub(super) fn is_of(&self, set: &SocketSet) -> bool {
        std::ptr::eq(self.set, set)
    }
}

impl Drop for Member<'_> {
    fn drop(&mut self) {
        // It cannot fail: both descriptors are open, and the one is in the other.
        _ = self.socket.with_descriptor(|socket| epoll::delete(self.set.epoll.get_ref(), socket));
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::time::Duration;

    use futures_lite::future::poll_once;
    use ringraft_net::buffer::ReceiveBuffer;
    use ringraft_net::glommio::{accept, listen};
    use ringraft_net::socket::SocketOptions;

    use super::*;
    use crate::host::executor_builder;

    #[test]
    fn a_reader_is_woken_while_its_socket_is_a_member_and_has_input() {
        let run = || async {
            let (set, listener) = (SocketSet::new().unwrap(), listen("127.0.0.1:0".parse().unwrap()).unwrap());
            let connect = async || {
                let client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
                (client, accept(&listener, &SocketOptions::default()).await.unwrap(), Signal::default())
            };
            let ((_silent, silent_socket, silent_reader), (mut client, socket, reader)) =
                (connect().await, connect().await);
            let (_other, member) =
                (set.add(&silent_socket, 0, &silent_reader).unwrap(), set.add(&socket, 7, &reader).unwrap());
            assert!(!set.wake_readers());

            client.write_all(b"request").unwrap();
            set.readable().await;
            assert!(set.wake_readers());
            assert!(poll_once(reader.wait()).await.is_some() && poll_once(silent_reader.wait()).await.is_none());
            assert!(set.wake_readers(), "the input is still there");
            assert_eq!(socket.read_now(&mut ReceiveBuffer::new(), 100).unwrap(), Some(7));
            assert!(!set.wake_readers());

            drop(client);
            set.readable().await;
            assert!(set.wake_readers(), "the end is input too");
            drop(member);
            assert!(!set.wake_readers());
        };
        executor_builder("readiness", None, Duration::ZERO).spawn(run).unwrap().join().unwrap();
    }
}
