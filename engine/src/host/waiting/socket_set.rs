//! Learns with one system call which clients have sent something.
//!
//! A poll of io_uring on each socket would interrupt the shard for every request. So the sockets of clients are in an
//! epoll set, and io_uring polls only that.
//!
//! Invariant: a set is level-triggered, so a socket is in it only while its reader waits for it or reads it.

use std::cell::RefCell;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};

use ringraft_net::connection::{Connection, Direction};
use rustix::event::Timespec;
use rustix::event::epoll::{self, CreateFlags, Event, EventData, EventFlags};

use super::ready;
use super::signal::Signal;

/// Sockets whose readers are woken together.
pub(in crate::host) struct SocketSet {
    epoll: OwnedFd,
    /// What wakes the reader of each connection slot.
    readers: RefCell<Vec<Option<Signal>>>,
    /// The buffer for `epoll_wait`. It has the length of `readers`, so that one call finds all sockets that have input.
    events: RefCell<Vec<Event>>,
}

impl SocketSet {
    pub(in crate::host) fn new() -> io::Result<Self> {
        let epoll = epoll::create(CreateFlags::CLOEXEC)?;
        Ok(Self { epoll, readers: RefCell::default(), events: RefCell::default() })
    }

    /// Adds the socket of the client in `slot`, until the result is dropped.
    pub(in crate::host) fn add<'a>(
        &'a self,
        socket: &'a Connection,
        slot: u32,
        reader: &Signal,
    ) -> io::Result<Member<'a>> {
        let (epoll, data) = (&self.epoll, EventData::new_u64(slot.into()));
        socket.with_descriptor(|socket| epoll::add(epoll, socket, data, EventFlags::IN))?;
        let (mut readers, slot) = (self.readers.borrow_mut(), slot as usize);
        if readers.len() <= slot {
            readers.resize(slot + 1, None);
            self.events.borrow_mut().resize(slot + 1, Event { flags: EventFlags::empty(), data });
        }
        readers[slot] = Some(reader.clone());
        Ok(Member { set: self, socket })
    }

    /// Waits until a socket has input, or has ended.
    pub(in crate::host) async fn readable(&self) {
        ready(self.epoll.as_raw_fd(), Direction::Read).await;
    }

    /// Wakes the readers of the sockets that have input. Returns whether there are any.
    pub(in crate::host) fn wake_readers(&self) -> bool {
        let (readers, mut events) = (self.readers.borrow(), self.events.borrow_mut());
        // The wait fails only if no socket was ever added.
        let count = epoll::wait(&self.epoll, &mut events[..], Some(&Timespec::default())).unwrap_or(0);
        let slots = events[..count].iter().map(|event| event.data.u64() as usize);
        slots.filter_map(|slot| readers.get(slot)?.as_ref()).for_each(Signal::raise);
        count > 0
    }
}

/// A socket in a set.
pub(in crate::host) struct Member<'a> {
    set: &'a SocketSet,
    socket: &'a Connection,
}

impl Member<'_> {
    pub(in crate::host) fn is_of(&self, set: &SocketSet) -> bool {
        std::ptr::eq(self.set, set)
    }
}

impl Drop for Member<'_> {
    fn drop(&mut self) {
        // The removal cannot fail: both descriptors are open, and the socket is in the epoll set.
        _ = self.socket.with_descriptor(|socket| epoll::delete(&self.set.epoll, socket));
    }
}
