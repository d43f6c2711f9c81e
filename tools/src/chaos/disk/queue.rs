//! The request queue of one disk. Each request runs when the fault switches allow it.
//!
//! Invariant: requests take effect in arrival order, except for writes that are set aside. A delay counts from the
//! arrival, so it adds latency without reducing throughput.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use super::faults::{Fault, Faults, IoKind};

type QueuedIo = Box<dyn FnOnce(Result<(), Fault>) + Send>;

struct Job {
    kind: IoKind,
    arrived: Instant,
    work: QueuedIo,
}

/// The sending end of the queue. Dropping it ends the worker thread.
#[derive(Debug)]
pub(super) struct Queue {
    jobs: Sender<Job>,
}

impl Queue {
    /// Starts the thread.
    pub(super) fn start(faults: Arc<Faults>) -> Result<Self> {
        let (jobs, queued) = channel();
        let worker = thread::Builder::new().name(String::from("chaos-disk"));
        worker.spawn(move || serve(&queued, &faults)).context("cannot start a thread")?;
        Ok(Self { jobs })
    }

    /// Adds a request; `work` gets the fault it meets, if any, and answers.
    pub(super) fn push(&self, kind: IoKind, work: impl FnOnce(Result<(), Fault>) + Send + 'static) {
        let job = Job { kind, arrived: Instant::now(), work: Box::new(work) };
        // The thread lives as long as `self`. If a request is dropped anyway, its drop replies with EIO.
        let _ = self.jobs.send(job);
    }
}

/// The interval for polling whether writes that were set aside may land.
const LANDING_PAUSE: Duration = Duration::from_millis(10);

fn serve(queued: &Receiver<Job>, faults: &Faults) {
    let mut aside: Vec<Job> = Vec::new();
    loop {
        if faults.is_landing() {
            aside.drain(..).for_each(|job| faults.pass(job.kind, job.arrived, job.work));
        }
        let next = if aside.is_empty() {
            queued.recv().map_err(|_| RecvTimeoutError::Disconnected)
        } else {
            queued.recv_timeout(LANDING_PAUSE)
        };
        match next {
            Ok(job) if faults.sets_aside(job.kind) => aside.push(job),
            Ok(job) => faults.pass(job.kind, job.arrived, job.work),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
    }
}
