//! The threads that make the blocking calls on the files of a shard without io_uring.
//!
//! Invariants: the calls of the log run in order, on a thread of their own. A thread wakes no task: it queues the
//! number of the call that has ended, and writes to an eventfd, the *bell*. A task has one call at a time, which bounds
//! the queues.

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex};
use std::{io, thread};

use ringraft_wal::glommio::Lane;
use rustix::event::{EventfdFlags, eventfd};

use super::signal::Signal;

/// The number of threads for all files other than the log. There are several, so that a read for a follower need not
/// wait for the flush of a snapshot.
const BACKGROUND_THREADS: usize = 3;

pub(super) type Call = Box<dyn FnOnce() + Send>;

/// The shard's handle on its file threads. When it is dropped, the threads end after their calls.
pub(super) struct FileThreads {
    log: Sender<(u64, Call)>,
    background: Sender<(u64, Call)>,
    ended: Receiver<u64>,
    bell: Arc<OwnedFd>,
    callers: BTreeMap<u64, Signal>,
    last_number: u64,
}

impl FileThreads {
    pub(super) fn start() -> io::Result<Self> {
        let bell = Arc::new(eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?);
        let (has_ended, ended) = mpsc::channel();
        let start_lane = |name: &str, threads: usize| {
            let (sender, calls) = mpsc::channel();
            let calls = Arc::new(Mutex::new(calls));
            for _ in 0..threads {
                let (calls, has_ended, bell) = (Arc::clone(&calls), has_ended.clone(), Arc::clone(&bell));
                let name = format!("{name}:{}", thread::current().name().unwrap_or_default());
                thread::Builder::new().name(name).spawn(move || serve(&calls, &has_ended, &bell))?;
            }
            io::Result::Ok(sender)
        };
        let log = start_lane("log", 1)?;
        let background = start_lane("files", BACKGROUND_THREADS)?;
        Ok(Self { log, background, ended, bell, callers: BTreeMap::new(), last_number: 0 })
    }

    /// Readable when a call has ended.
    pub(super) fn bell(&self) -> &OwnedFd {
        &self.bell
    }

    /// Queues a call. The result is raised when it has ended.
    pub(super) fn begin(&mut self, lane: Lane, call: Call) -> Signal {
        self.last_number += 1;
        let queue = if lane == Lane::Log { &self.log } else { &self.background };
        queue.send((self.last_number, call)).expect("the threads outlive their queue");
        self.callers.entry(self.last_number).or_default().clone()
    }

    pub(super) fn wake_callers(&mut self) {
        _ = rustix::io::read(&self.bell, &mut [0; 8]); // first, so that a call that ends now rings again
        self.ended.try_iter().filter_map(|number| self.callers.remove(&number)).for_each(|caller| caller.raise());
    }
}

fn serve(calls: &Mutex<Receiver<(u64, Call)>>, has_ended: &Sender<u64>, bell: &OwnedFd) {
    let next = || calls.lock().ok()?.recv().ok();
    while let Some((number, call)) = next() {
        call();
        _ = has_ended.send(number); // the shard may have ended
        _ = rustix::io::write(bell, &1_u64.to_ne_bytes());
    }
}
