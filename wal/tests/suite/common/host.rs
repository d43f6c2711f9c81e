//! Runs the production disk on glommio or, where the machine refuses that, on a host without io_uring.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use glommio::io::{DmaBuffer, DmaFile};
use glommio::{LocalExecutorBuilder, Placement};
use ringraft_wal::glommio::{DiskCompletions, DiskHost, Lane};

type Task<T> = Pin<Box<dyn Future<Output = T>>>;

thread_local! {
    static IS_PLAIN: Cell<bool> = const { Cell::new(false) };
    /// How often the next blocking call is polled before it runs.
    static CALL_DELAY: Cell<u32> = const { Cell::new(0) };
    static TASKS: RefCell<Vec<Task<()>>> = RefCell::default();
}

pub(crate) fn run<T>(future: impl Future<Output = T>) -> T {
    match LocalExecutorBuilder::new(Placement::Unbound).preempt_timer(Duration::from_secs(3600)).make() {
        Ok(executor) => executor.run(future),
        Err(_) => run_plain(future),
    }
}

/// Polls all tasks in turn, until `future` ends.
pub(crate) fn run_plain<T>(future: impl Future<Output = T>) -> T {
    IS_PLAIN.set(true);
    let (mut future, mut context) = (pin!(future), Context::from_waker(Waker::noop()));
    loop {
        if let Poll::Ready(result) = future.as_mut().poll(&mut context) {
            IS_PLAIN.set(false);
            TASKS.take();
            return result;
        }
        TASKS.with_borrow_mut(|tasks| tasks.retain_mut(|task| task.as_mut().poll(&mut context).is_pending()));
        std::thread::sleep(Duration::from_micros(10));
    }
}

/// Lets the next blocking call of [`run_plain`] run late, after all other tasks have had many turns.
pub(crate) fn delay_next_call() {
    CALL_DELAY.set(1_000);
}

pub(crate) fn host() -> Option<&'static dyn DiskHost> {
    IS_PLAIN.get().then_some(&PlainHost)
}

pub(crate) fn queue(notify: impl Fn() + 'static) -> DiskCompletions {
    match host() {
        Some(host) => DiskCompletions::of_host(notify, host),
        None => DiskCompletions::new(notify),
    }
}

pub(crate) async fn sleep(time: Duration) {
    match host() {
        Some(host) => host.sleep(time).await,
        None => glommio::timer::sleep(time).await,
    }
}

struct PlainHost;

impl DiskHost for PlainHost {
    fn spawn(&self, task: Task<()>, _: bool) {
        TASKS.with_borrow_mut(|tasks| tasks.push(task));
    }

    fn sleep(&self, time: Duration) -> Task<()> {
        let end = Instant::now() + time;
        Box::pin(poll_fn(move |_| if Instant::now() < end { Poll::Pending } else { Poll::Ready(()) }))
    }

    fn pause(&self, time: Duration) -> Task<()> {
        self.sleep(time)
    }

    fn on_retry(&self, _: String) {}

    fn has_io_uring(&self) -> bool {
        false
    }

    fn write(&self, _: Rc<DmaFile>, _: Rc<DmaBuffer>, _: u64, _: bool) -> Task<io::Result<usize>> {
        unreachable!("it has no ring")
    }

    fn flush(&self, _: Rc<DmaFile>) -> Task<io::Result<usize>> {
        unreachable!("it has no ring")
    }

    fn on_thread(&self, _: Lane, call: Box<dyn FnOnce() + Send>) -> Task<()> {
        let delay = CALL_DELAY.take();
        Box::pin(async move {
            for _ in 0..delay {
                Self.sleep(Duration::from_micros(10)).await;
            }
            call();
            Self.sleep(Duration::from_micros(10)).await;
        })
    }
}
