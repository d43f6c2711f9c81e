//! Tests of sockets, timers and tasks: on epoll, and on the ring with and without work in glommio.

use std::io::Write;
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixStream;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;

use futures_lite::future::{block_on, or, pending, poll_once, zip};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::connection::{Connection, listener};
use ringraft_net::socket::SocketOptions;

use super::*;
use crate::host::executor_builder;

const HOUR: Duration = Duration::from_secs(3_600);
const SHORT: Duration = Duration::from_millis(2);

/// Runs `main` on a thread without io_uring.
pub(in crate::host) fn on_epoll<F: Future<Output: Send + 'static> + 'static>(
    main: impl FnOnce() -> F + Send + 'static,
) -> F::Output {
    let start = || {
        prepare_epoll().unwrap();
        block_on(run(Duration::ZERO, main()))
    };
    thread::spawn(start).join().unwrap()
}

/// Runs `main` on a thread with a ring.
fn on_ring<F: Future<Output: Send + 'static> + 'static>(main: impl FnOnce() -> F + Send + 'static) -> F::Output {
    let start = || async {
        prepare_ring().unwrap();
        run(Duration::ZERO, main()).await
    };
    executor_builder("waiting", None, Duration::ZERO).spawn(start).unwrap().join().unwrap()
}

/// Runs a test on epoll. If the machine allows it, it runs again while the ring does the sleeping, and while glommio does.
fn each_way<F: Future<Output = ()> + 'static>(test: fn() -> F) {
    on_epoll(test);
    if crate::host::try_executors(&crate::config::NodeConfig::default(), async || Ok(())).is_ok() {
        on_ring(test);
        on_ring(move || in_glommio(test()));
    }
}

/// Runs these tasks to their ends.
async fn all<F: Future<Output = ()> + 'static>(tasks: impl Iterator<Item = F>) {
    let start = |task: F| {
        let ended = Signal::default();
        let raised = ended.clone();
        spawn(async move {
            task.await;
            raised.raise();
        });
        ended
    };
    for ended in tasks.map(start).collect::<Vec<_>>() {
        ended.wait().await;
    }
}

#[test]
fn thousands_of_sleepers_wake_and_none_too_early() {
    each_way(|| async {
        let sleeper = |number: u64| async move {
            let (begin, time) = (Instant::now(), Duration::from_micros(number * 7_919 % 50_000));
            or(sleep(time), sleep(Duration::MAX)).await;
            assert!(begin.elapsed() >= time);
        };
        all((0..3_000).map(sleeper)).await;
        assert!(timers::time_to_next(Instant::now()) > HOUR, "a sleep that is dropped is forgotten");
    });
}

#[test]
fn long_work_in_slices_keeps_out_neither_sockets_nor_files() {
    each_way(|| async {
        let slices = async {
            loop {
                sleep(Duration::ZERO).await;
            }
        };
        let others = async {
            let (mut near, far) = UnixStream::pair().unwrap();
            near.write_all(b"input").unwrap();
            socket_ready(far.as_raw_fd(), Direction::Read).await;
            if ThisThread.has_io_uring() {
                in_glommio(glommio::timer::sleep(SHORT)).await;
            } else {
                ThisThread.on_thread(Lane::Background, Box::new(|| thread::sleep(SHORT))).await;
            }
        };
        or(slices, others).await;
    });
}

#[test]
fn more_polls_than_the_ring_has_entries_all_end() {
    each_way(|| async {
        let (mut near, far) = UnixStream::pair().unwrap();
        spawn(async move {
            sleep(SHORT).await;
            near.write_all(b"input").unwrap();
            pending::<()>().await;
        });
        // First they all end at once, and then each as soon as it is submitted.
        for _ in 0..2 {
            all((0..2_000).map(|_| socket_ready(far.as_raw_fd(), Direction::Read))).await;
        }
    });
}

#[test]
fn a_poll_that_is_dropped_lets_go_of_its_socket() {
    each_way(|| async {
        let (near, far) = UnixStream::pair().unwrap();
        or(socket_ready(far.as_raw_fd(), Direction::Read), sleep(SHORT)).await;
        drop(far);
        socket_ready(near.as_raw_fd(), Direction::Read).await;
        assert_eq!(rustix::io::read(&near, &mut [0; 1]), Ok(0));
    });
}

#[test]
fn a_reader_and_a_writer_wait_for_one_socket() {
    each_way(|| async {
        let (mut near, far) = UnixStream::pair().unwrap();
        let reads = async {
            while rustix::net::recv(&far, &mut [0; 5], rustix::net::RecvFlags::DONTWAIT).is_err() {
                socket_ready(far.as_raw_fd(), Direction::Read).await;
            }
        };
        let writes = async {
            socket_ready(far.as_raw_fd(), Direction::Write).await;
            sleep(SHORT).await;
            near.write_all(b"input").unwrap();
        };
        zip(reads, writes).await;
    });
}

#[test]
fn the_calls_of_the_log_run_in_order_while_all_other_threads_for_files_hang() {
    on_epoll(|| async {
        let hang = |_| {
            let (release, released) = mpsc::channel::<()>();
            spawn(ThisThread.on_thread(Lane::Background, Box::new(move || _ = released.recv())));
            release
        };
        let _hanging: Vec<_> = (0..10).map(hang).collect();
        let (done, order) = mpsc::channel();
        let call = |(number, done): (u32, mpsc::Sender<u32>)| {
            ThisThread.on_thread(Lane::Log, Box::new(move || done.send(number).unwrap()))
        };
        all((0..5_000).zip(std::iter::repeat(done)).map(call)).await;
        assert!(order.iter().eq(0..5_000));
    });
}

#[test]
#[ignore = "needs io_uring"]
fn an_io_uring_write_keeps_its_buffer_until_it_has_ended_and_reports_its_error() {
    on_ring(|| async {
        let dir = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
        let path = dir.path().join("log");
        let file = Rc::new(in_glommio(DmaFile::create(&path)).await.unwrap());
        let mut bytes = glommio::allocate_dma_buffer_global(4_096);
        bytes.as_bytes_mut().fill(7);
        let bytes = Rc::new(bytes);
        assert!(poll_once(ThisThread.write(Rc::clone(&file), Rc::clone(&bytes), 0, false)).await.is_none());
        assert_eq!(Rc::strong_count(&bytes), 2, "its task is gone, but the kernel may read it");
        while Rc::strong_count(&bytes) > 1 {
            sleep(SHORT).await;
        }
        assert_eq!(ThisThread.write(Rc::clone(&file), Rc::clone(&bytes), 0, true).await.unwrap(), 4_096);
        ThisThread.flush(file).await.unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), [7; 4_096]);
        let read_only = Rc::new(in_glommio(DmaFile::open(&path)).await.unwrap());
        assert_eq!(ThisThread.write(read_only, bytes, 0, false).await.unwrap_err().raw_os_error(), Some(libc::EBADF));
    });
}

#[test]
fn a_reader_is_woken_while_its_socket_is_a_member_and_has_input() {
    each_way(|| async {
        let (set, listener) = (SocketSet::new().unwrap(), listener("127.0.0.1:0".parse().unwrap()).unwrap());
        let connect = async || {
            let client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
            let socket = Connection::accept(&listener, &SocketOptions::default(), socket_ready).await.unwrap();
            (client, socket, Signal::default())
        };
        let (_silent, silent_socket, silent_reader) = connect().await;
        let (mut client, socket, reader) = connect().await;
        let _other = set.add(&silent_socket, 0, &silent_reader).unwrap();
        let member = set.add(&socket, 7, &reader).unwrap();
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
    });
}

/// Sends bytes to and fro, writes through the ring, and renames the file with glommio. Reports each step.
async fn mixed_work(step: mpsc::Sender<()>) {
    let echoes = async {
        let (options, listener) = (SocketOptions::default(), listener("127.0.0.1:0".parse().unwrap()).unwrap());
        let near = Connection::connect(listener.local_addr().unwrap(), &options, socket_ready).await.unwrap();
        let far = Connection::accept(&listener, &options, socket_ready).await.unwrap();
        for (from, to) in [(&near, &far), (&far, &near)].into_iter().cycle().take(10_000) {
            let mut received = ReceiveBuffer::new();
            let (read, written) = zip(to.read_some(&mut received, 64), from.write_all(&[7; 64])).await;
            assert_eq!((read.unwrap(), written.unwrap()), (64, ()));
            step.send(()).unwrap();
        }
    };
    let flushes = async {
        let dir = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
        let file = Rc::new(in_glommio(DmaFile::create(dir.path().join("log"))).await.unwrap());
        let bytes = Rc::new(glommio::allocate_dma_buffer_global(4_096));
        for round in 0..300 {
            ThisThread.write(Rc::clone(&file), Rc::clone(&bytes), 0, round % 2 == 0).await.unwrap();
            ThisThread.flush(Rc::clone(&file)).await.unwrap();
            in_glommio(file.rename(dir.path().join(round.to_string()))).await.unwrap(); // on another thread
            sleep(SHORT).await;
            step.send(()).unwrap();
        }
    };
    zip(echoes, flushes).await;
}

#[test]
#[ignore = "needs io_uring"]
fn no_wake_of_io_uring_is_lost_beside_busy_threads() {
    static HAS_ENDED: AtomicBool = AtomicBool::new(false);
    for _ in 0..2 * thread::available_parallelism().unwrap().get() {
        thread::spawn(|| {
            while !HAS_ENDED.load(Ordering::Relaxed) {
                std::hint::spin_loop();
            }
        });
    }
    let (step, steps) = mpsc::channel();
    let shard = thread::spawn(|| on_ring(|| mixed_work(step)));
    let end = std::iter::repeat_with(|| steps.recv_timeout(Duration::from_secs(60))).find_map(Result::err);
    HAS_ENDED.store(true, Ordering::Relaxed);
    assert_eq!(end, Some(RecvTimeoutError::Disconnected), "the shard hangs");
    shard.join().unwrap();
}
