//! The threads of a gateway, each with a runtime of its own.
//!
//! If all threads sent their requests through one client of the cluster, that client's task would bound the gateway to one
//! core, and most requests would change their thread twice. So a connection stays on one thread, and that thread has its
//! own client. With three threads:
//!
//! ```text
//!                         ┌─▶ thread 0: its connections ── its client ─┐
//!   thread 0 accepts ─────┼─▶ thread 1: its connections ── its client ─┼─▶ the shards
//!                         └─▶ thread 2: its connections ── its client ─┘
//! ```
//!
//! Invariants:
//! - A task never moves to another thread. A new connection goes to the thread that has the fewest.
//! - All runtimes run until the last request has ended, because a task may wait for a socket of another runtime.

use std::io;
use std::num::NonZero;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::oneshot;

use crate::pacing;

/// The name of all threads.
pub(crate) const THREAD_NAME: &str = "gateway";
/// Maximum wait for blocking work at shutdown, such as a query to a name server that does not answer.
const LEFT_BEHIND_AFTER: Duration = Duration::from_secs(1);

/// Runs `work` on this thread, and gives it `count` threads to spawn tasks on. This thread is the first of them.
/// All tasks end when `work` does.
///
/// # Errors
/// A thread or its runtime cannot be made.
pub(crate) fn run_on(count: NonZero<usize>, work: impl AsyncFnOnce(Arc<Threads>)) -> io::Result<()> {
    let own = runtime()?;
    let mut handles = vec![own.handle().clone()];
    let mut others = OtherThreads::default();
    for _ in 1..count.get() {
        handles.push(others.start_one()?);
    }

    own.block_on(work(Arc::new(Threads::new(handles))));

    // Let the others shut down meanwhile, so that the waits for blocking work do not add up.
    others.stops.clear();
    own.shutdown_timeout(LEFT_BEHIND_AFTER);
    Ok(())
}

fn runtime() -> io::Result<Runtime> {
    let mut builder = Builder::new_current_thread();
    builder.on_thread_park(pacing::before_park).on_thread_unpark(pacing::after_park);
    builder.thread_name(THREAD_NAME).enable_all().build()
}

/// The threads beyond the first. Dropping this ends them, and waits for them.
#[derive(Default)]
struct OtherThreads {
    /// A thread ends when its sender is dropped.
    stops: Vec<oneshot::Sender<()>>,
    threads: Vec<JoinHandle<()>>,
}

impl OtherThreads {
    fn start_one(&mut self) -> io::Result<Handle> {
        let runtime = runtime()?;
        let handle = runtime.handle().clone();
        let (stop, stopped) = oneshot::channel();
        let serve = move || {
            _ = runtime.block_on(stopped);
            runtime.shutdown_timeout(LEFT_BEHIND_AFTER);
        };
        self.threads.push(thread::Builder::new().name(String::from(THREAD_NAME)).spawn(serve)?);
        self.stops.push(stop);
        Ok(handle)
    }
}

impl Drop for OtherThreads {
    fn drop(&mut self) {
        self.stops.clear();
        for thread in self.threads.drain(..) {
            _ = thread.join();
        }
    }
}

/// Spreads connections over the threads.
pub(crate) struct Threads {
    runtimes: Vec<Handle>,
    /// By thread: each of its connections holds a clone.
    connections: Vec<Arc<()>>,
}

impl Threads {
    /// `runtimes` has one runtime for each thread, and at least one.
    pub(crate) fn new(runtimes: Vec<Handle>) -> Self {
        Self { connections: runtimes.iter().map(|_| Arc::new(())).collect(), runtimes }
    }

    /// The runtime of each thread, in the order of their numbers.
    pub(crate) fn runtimes(&self) -> &[Handle] {
        &self.runtimes
    }

    /// Runs a connection on the thread that has the fewest. `serve` gets that thread's number.
    pub(crate) fn spawn_connection<F: Future<Output = ()> + Send + 'static>(&self, serve: impl FnOnce(usize) -> F) {
        // Among equals take the first, so that a lone client keeps only one thread and its sessions in use.
        let numbers = 0..self.runtimes.len();
        let thread = numbers.min_by_key(|thread| Arc::strong_count(&self.connections[*thread])).unwrap_or(0);

        // Without the box, the task would hold the future twice.
        let connection = Box::pin(serve(thread));
        let counted = Arc::clone(&self.connections[thread]);
        self.runtimes[thread].spawn(async move {
            connection.await;
            drop(counted);
        });
    }
}
