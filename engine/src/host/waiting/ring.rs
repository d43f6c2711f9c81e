//! The io_uring of a shard: polls of sockets, and writes and flushes of files.
//!
//! Invariant: the ring owns the file and the buffer of an operation until the kernel has completed it, also if its task is
//! gone. That makes the one `unsafe` block sound, which hands pointers to the kernel.
//!
//! Sockets are only polled here, and read and written by plain calls. So an idle connection ties up no buffer.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::mem::ManuallyDrop;
use std::os::fd::{AsRawFd, RawFd};
use std::rc::Rc;
use std::time::Duration;

use glommio::io::{DmaBuffer, DmaFile};
use io_uring::types::{Fd, FsyncFlags, SubmitArgs, Timespec};
use io_uring::{EnterFlags, IoUring, opcode, squeue};
use ringraft_net::connection::Direction;

use super::signal::Signal;

/// The size of the submission queue: the most operations that one system call submits. Any number may be in flight: the
/// kernel keeps completions that do not fit.
const ENTRIES: u32 = 128;
/// The bytes of a ring of that size, which some kernels count as locked memory.
pub(in crate::host) const LOCKED_BYTES: u64 = 16 << 10;
/// The `user_data` of operations whose completion no task waits for. The other operations are numbered from 1.
const UNCOUNTED: u64 = 0;

struct Ring {
    uring: IoUring,
    /// The operations in flight, by `user_data`. Never dropped, because the kernel may go on with a write after the
    /// ring is closed.
    in_flight: ManuallyDrop<BTreeMap<u64, Rc<Operation>>>,
    last_number: u64,
    /// Whether Linux is 5.19 or newer. Before 5.17 the timeout of a call is only as fine as the kernel's tick, if there
    /// is one at all.
    is_recent: bool,
    /// Whether `submit` had to take completions to make progress. Their tasks must run before the next sleep.
    has_woken: bool,
}

struct Operation {
    has_ended: Signal,
    result: Cell<i32>,
    _owned: Box<dyn Any>,
}

thread_local! {
    static RING: RefCell<Option<Ring>> = const { RefCell::new(None) };
}

fn with_ring<T>(act: impl FnOnce(&mut Ring) -> T) -> T {
    RING.with_borrow_mut(|ring| act(ring.as_mut().expect("this thread has a ring")))
}

/// Checks that io_uring is allowed, by making the system calls that a seccomp filter may refuse. glommio would panic if
/// it got a ring that it cannot enter.
pub(in crate::host) fn check_allowed() -> io::Result<()> {
    IoUring::new(1)?.submit().map(drop)
}

/// Makes the ring of this thread.
pub(super) fn open() -> io::Result<()> {
    // From Linux 5.19 on, a completion need not interrupt the thread. With `DEFER_TASKRUN`, glommio would never see one.
    let recent = IoUring::builder().setup_coop_taskrun().build(ENTRIES);
    let (is_recent, uring) = (recent.is_ok(), recent.or_else(|_| IoUring::new(ENTRIES))?);
    RING.set(Some(Ring {
        uring,
        in_flight: ManuallyDrop::default(),
        last_number: UNCOUNTED,
        is_recent,
        has_woken: false,
    }));
    Ok(())
}

/// Closes this thread's ring, which ends its polls and so lets go of their sockets.
pub(super) fn close() {
    RING.take();
}

pub(super) fn descriptor() -> RawFd {
    with_ring(|ring| ring.uring.as_raw_fd())
}

impl Ring {
    /// Queues an operation. What it points to must be in `in_flight`, or live until the queue is empty.
    #[allow(unsafe_code)]
    fn push(&mut self, entry: &squeue::Entry) {
        // SAFETY: `write` puts its buffer into `in_flight`, and `submit_timeout` empties the queue. No other operation
        // holds a pointer.
        while unsafe { self.uring.submission().push(entry) }.is_err() {
            self.submit();
        }
    }

    /// Hands all queued operations to the kernel. Some kernels take none while completions do not fit into the ring.
    fn submit(&mut self) {
        loop {
            check(self.uring.submit());
            if self.uring.submission().is_empty() {
                return;
            }
            self.wake_completed();
            self.has_woken = true;
        }
    }

    /// Submits the queue, and an operation that completes after `time`, or together with the next other one.
    fn submit_timeout(&mut self, time: Duration) {
        let time = Timespec::from(time);
        self.push(&opcode::Timeout::new(&raw const time).count(1).build().user_data(UNCOUNTED));
        self.submit();
    }

    fn wake_completed(&mut self) {
        for completion in self.uring.completion() {
            if let Some(operation) = self.in_flight.remove(&completion.user_data()) {
                operation.result.set(completion.result());
                operation.has_ended.raise();
            }
        }
    }
}

/// Checks the result of `io_uring_enter`. A signal, a timeout or a lack of resources is harmless, because the call is
/// made again. Any other error is a bug.
fn check(entered: io::Result<usize>) {
    if let Err(error) = entered {
        let passes =
            matches!(error.raw_os_error(), Some(libc::EINTR | libc::ETIME | libc::EBUSY | libc::EAGAIN | libc::ENOMEM));
        assert!(passes, "io_uring_enter: {error}");
    }
}

/// Submits the queued operations, and sleeps until any has completed, for `time` at most.
pub(super) fn submit_and_sleep(time: Duration) {
    with_ring(|ring| {
        if time.is_zero() || ring.has_woken {
            check(ring.uring.submit());
        } else if ring.is_recent {
            // Without `NO_IOWAIT` (Linux 6.15) the kernel would count every sleep as I/O wait, because a poll is always
            // in flight.
            let mut flags = EnterFlags::empty();
            flags.set(EnterFlags::NO_IOWAIT, ring.uring.params().is_feature_no_iowait());
            check(ring.uring.submitter().submit_with_args_and_flags(
                1,
                &SubmitArgs::new().timespec(&time.into()),
                flags,
            ));
        } else {
            ring.submit_timeout(time);
            check(ring.uring.submit_and_wait(usize::from(!ring.has_woken)));
        }
    });
}

/// Submits the queued operations, and lets a poll of the ring's descriptor end after `time` at the latest.
pub(super) fn become_readable_within(time: Duration) {
    with_ring(|ring| {
        if !time.is_zero() {
            ring.submit_timeout(time);
        }
        if time.is_zero() || ring.has_woken {
            ring.push(&opcode::Nop::new().build().user_data(UNCOUNTED));
            ring.submit();
        }
    });
}

/// Wakes the tasks whose operations have completed.
pub(super) fn wake_completed() {
    with_ring(|ring| {
        ring.wake_completed();
        ring.has_woken = false;
    });
}

/// Runs an operation, and keeps `owned` until it has completed. If the future is dropped, the operation is cancelled.
async fn complete(entry: squeue::Entry, owned: impl Any) -> io::Result<usize> {
    struct Cancel(u64);
    impl Drop for Cancel {
        fn drop(&mut self) {
            RING.with_borrow_mut(|ring| {
                if let Some(ring) = ring.as_mut().filter(|ring| ring.in_flight.contains_key(&self.0)) {
                    ring.push(&opcode::AsyncCancel::new(self.0).build().user_data(UNCOUNTED));
                }
            });
        }
    }
    let operation = Rc::new(Operation { has_ended: Signal::default(), result: Cell::new(0), _owned: Box::new(owned) });
    let _cancel = with_ring(|ring| {
        ring.last_number += 1;
        ring.in_flight.insert(ring.last_number, Rc::clone(&operation));
        ring.push(&entry.user_data(ring.last_number));
        Cancel(ring.last_number)
    });
    operation.has_ended.wait().await;
    let result = operation.result.get();
    usize::try_from(result).map_err(|_| io::Error::from_raw_os_error(-result))
}

/// Waits until a descriptor can be read or written. It may end early: the caller then finds nothing, and waits again.
pub(super) async fn ready(descriptor: RawFd, direction: Direction) {
    let events = match direction {
        Direction::Read => libc::POLLIN,
        Direction::Write => libc::POLLOUT,
    };
    complete(opcode::PollAdd::new(Fd(descriptor), events.cast_unsigned().into()).build(), ()).await.ok();
}

/// Writes to a file, and returns the number of bytes written. If the write `may_sleep`, a kernel worker makes it.
pub(super) async fn write(file: Rc<DmaFile>, bytes: Rc<DmaBuffer>, offset: u64, may_sleep: bool) -> io::Result<usize> {
    let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
    let entry = opcode::Write::new(Fd(file.as_raw_fd()), bytes.as_ptr(), length).offset(offset).build();
    let flags = if may_sleep { squeue::Flags::ASYNC } else { squeue::Flags::empty() };
    complete(entry.flags(flags), (file, bytes)).await
}

/// `fdatasync`.
pub(super) async fn flush(file: Rc<DmaFile>) -> io::Result<usize> {
    complete(opcode::Fsync::new(Fd(file.as_raw_fd())).flags(FsyncFlags::DATASYNC).build(), file).await
}
