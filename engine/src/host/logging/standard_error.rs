//! Non-blocking output to standard error, for all threads of a node.
//!
//! Invariants: logging never waits for standard error, whose reader may have stopped. The queue is bounded, and dropped
//! lines are counted and reported. A process that has to exit does so even if output hangs.
//!
//! ```text
//!  any thread ── say ──▶ queue ──▶ writer thread ──▶ standard error
//!  watchdog, panic ── end ──▶ a thread of its own ─────────▲
//! ```

use std::fmt::Display;
use std::io;
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;

use super::journal;
use super::repeats::Repeats;

/// Bound on the bytes of queued lines, including the overhead per line.
const WAITING_BYTES_MAX: usize = 4 << 20;
const LINE_OVERHEAD_BYTES: usize = 64;
/// Interval between reports of dropped lines.
const ROUND: Duration = Duration::from_secs(10);
/// At shutdown, stop waiting for standard error when it accepts nothing for this long.
const STILL_MAX: Duration = Duration::from_secs(1);
/// Time limit for writing the final message before the process exits.
const LAST_WORDS_MAX: Duration = Duration::from_secs(3);

/// The process-wide queue.
static LINES: OnceLock<Lines> = OnceLock::new();
/// Whether standard error is systemd's journal.
static IS_JOURNAL: AtomicBool = AtomicBool::new(false);

/// Starts the writer thread. From now on, output goes through it.
///
/// # Errors
/// The thread could not be started.
pub fn begin() -> io::Result<()> {
    if LINES.get().is_none() {
        IS_JOURNAL.store(journal::is_at(io::stderr()), Ordering::Relaxed);
        let _ = LINES.set(Lines::to(io::stderr())?);
    }
    Ok(())
}

/// Queues a line, which must include its newline. Returns `false` and does nothing if [`begin`] was not called.
pub fn say(line: &[u8]) -> bool {
    LINES.get().map(|lines| lines.say(line)).is_some()
}

/// Waits until all queued lines are written, or standard error stops accepting output.
pub fn finish() {
    LINES.get().into_iter().for_each(Lines::finish);
}

/// Lines that were left out because standard error was not read fast enough.
pub(in crate::host) fn left_out() -> u64 {
    LINES.get().map_or(0, |lines| lines.counts.left_out.load(Ordering::Relaxed))
}

/// Writes a final message and exits. If the message cannot be written, it exits after a short timeout.
///
/// It takes no lock that other threads hold, runs no exit handlers, and leaves all writing to another thread.
pub fn end(code: i32, last_words: impl Display + Send + 'static) -> ! {
    let (done, reported) = mpsc::channel::<()>();
    let print = move || {
        let words = format!("{last_words}\n");
        finish();
        write(io::stderr(), words.as_bytes(), &AtomicU64::new(0));
        drop(done);
    };
    if thread::Builder::new().name(String::from("last-words")).spawn(print).is_ok() {
        let _ = reported.recv_timeout(LAST_WORDS_MAX);
    }
    signal_hook::low_level::exit(code)
}

/// An [`io::Write`] adapter that treats each write as one line.
#[derive(Clone, Copy, Debug)]
pub struct LineWriter;

impl io::Write for LineWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        if say(line) { Ok(line.len()) } else { io::stderr().write(line) }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

enum Message {
    Line(Vec<u8>),
    /// A marker. The writer drops its sender once all earlier lines are written, which wakes the thread that waits for
    /// that.
    Finish(#[expect(dead_code, reason = "only its end is waited for")] Sender<()>),
}

#[derive(Default)]
struct QueueCounts {
    waiting_bytes: AtomicUsize,
    left_out: AtomicU64,
    writes: AtomicU64,
}

/// The producer side of the queue.
struct Lines {
    queue: Sender<Message>,
    counts: Arc<QueueCounts>,
}

impl Lines {
    fn to(output: impl AsFd + Send + 'static) -> io::Result<Self> {
        let (queue, messages) = mpsc::channel();
        let counts = Arc::new(QueueCounts::default());
        let writer = Writer { output, counts: Arc::clone(&counts), reported: 0, repeats: Repeats::default() };
        thread::Builder::new().name(String::from("standard-error")).spawn(move || writer.run(&messages))?;
        Ok(Self { queue, counts })
    }

    fn say(&self, line: &[u8]) {
        let bytes = line.len() + LINE_OVERHEAD_BYTES;
        let before = self.counts.waiting_bytes.fetch_add(bytes, Ordering::Relaxed);
        if before + bytes > WAITING_BYTES_MAX || self.queue.send(Message::Line(line.to_vec())).is_err() {
            self.counts.waiting_bytes.fetch_sub(bytes, Ordering::Relaxed);
            self.counts.left_out.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn finish(&self) {
        let (last, written) = mpsc::channel();
        let _ = self.queue.send(Message::Finish(last));
        let mut writes = None;
        while written.recv_timeout(STILL_MAX) == Err(RecvTimeoutError::Timeout) {
            let now = Some(self.counts.writes.load(Ordering::Relaxed));
            if now == writes {
                return;
            }
            writes = now;
        }
    }
}

/// The writing side.
struct Writer<W> {
    output: W,
    counts: Arc<QueueCounts>,
    /// The number of dropped lines already reported.
    reported: u64,
    repeats: Repeats,
}

impl<W: AsFd> Writer<W> {
    fn run(mut self, messages: &Receiver<Message>) {
        let mut round_ends = Instant::now() + ROUND;
        loop {
            let message = if self.repeats.are_left_out() || self.left_out() > 0 {
                messages.recv_timeout(round_ends.saturating_duration_since(Instant::now()))
            } else {
                messages.recv().map_err(|_| RecvTimeoutError::Disconnected)
            };
            if Instant::now() >= round_ends {
                self.report_left_out();
                round_ends = Instant::now() + ROUND;
            }
            match message {
                Ok(Message::Line(line)) => {
                    if self.repeats.takes(&line) {
                        write(&self.output, &line, &self.counts.writes);
                    }
                    let bytes = line.len() + LINE_OVERHEAD_BYTES;
                    let before = self.counts.waiting_bytes.fetch_sub(bytes, Ordering::Relaxed);
                    if before == bytes && self.left_out() > 0 {
                        self.report_left_out();
                    }
                }
                Ok(Message::Finish(_)) => self.report_left_out(),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    /// The number of dropped lines not yet reported.
    fn left_out(&self) -> u64 {
        self.counts.left_out.load(Ordering::Relaxed) - self.reported
    }

    fn report_left_out(&mut self) {
        for line in self.repeats.end_round() {
            write(&self.output, &line, &self.counts.writes);
        }
        let left_out = self.left_out();
        if left_out > 0 {
            self.reported += left_out;
            let line = format!(
                "ringraft: warning: {left_out} lines are missing here: standard error was not read fast enough\n"
            );
            write(&self.output, line.as_bytes(), &self.counts.writes);
        }
    }
}

/// Blocks until all bytes are written or the output fails. Increments `writes` for each successful write.
fn write(output: impl AsFd, message: &[u8], writes: &AtomicU64) {
    let for_journal = IS_JOURNAL.load(Ordering::Relaxed).then(|| journal::with_priority(message));
    let mut bytes = for_journal.as_deref().unwrap_or(message);
    while !bytes.is_empty() {
        match rustix::io::write(&output, bytes) {
            Ok(0) => return,
            Ok(count) => {
                bytes = &bytes[count..];
                writes.fetch_add(1, Ordering::Relaxed);
            }
            Err(Errno::INTR) => {}
            // Another user of the descriptor has made it non-blocking.
            Err(Errno::AGAIN) => _ = poll(&mut [PollFd::new(&output, PollFlags::OUT)], None),
            Err(_) => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{PipeReader, PipeWriter, Read, Write, pipe};
    use std::process::{Command, Stdio};

    use super::*;

    /// Returns a full pipe and the number of bytes in it.
    fn full_pipe() -> (PipeReader, PipeWriter, usize) {
        let (reader, mut writer) = pipe().unwrap();
        let flags = rustix::fs::fcntl_getfl(&writer).unwrap();
        rustix::fs::fcntl_setfl(&writer, flags | rustix::fs::OFlags::NONBLOCK).unwrap();
        let mut bytes = 0;
        while let Ok(count) = writer.write(&[b'x'; 4096]) {
            bytes += count;
        }
        rustix::fs::fcntl_setfl(&writer, flags).unwrap();
        (reader, writer, bytes)
    }

    /// Reads the pipe until its writers are closed, and skips the first `before` bytes.
    fn rest(mut reader: PipeReader, before: usize) -> String {
        let mut bytes = Vec::new();
        reader.read_to_end(&mut bytes).unwrap();
        String::from_utf8(bytes.split_off(before)).unwrap()
    }

    #[test]
    fn nobody_waits_for_a_pipe_and_what_is_missing_is_reported_when_it_moves() {
        let (reader, writer, before) = full_pipe();
        let lines = Lines::to(writer).unwrap();
        let long = "y".repeat(1 << 10);
        for number in 0..8_000 {
            lines.say(format!("time {number} {long}\n").as_bytes());
        }
        let left_out = lines.counts.left_out.load(Ordering::Relaxed);
        assert!((1..8_000).contains(&left_out), "{left_out}");
        lines.finish();
        assert_eq!(
            lines.counts.writes.load(Ordering::Relaxed),
            0,
            "nobody has read anything, and it ended all the same"
        );
        let reading = thread::spawn(move || rest(reader, before));
        while lines.counts.waiting_bytes.load(Ordering::Relaxed) > 0 {
            thread::yield_now();
        }
        lines.say(b"time last\n");
        lines.finish();
        drop(lines);
        let said = reading.join().unwrap();
        assert!(said.contains(&format!("ringraft: warning: {left_out} lines are missing here")), "{}", said.len());
        assert_eq!(said.lines().filter(|line| line.ends_with('y')).count() as u64, 8_000 - left_out);
        assert!(said.contains("\ntime last\n"));
    }

    #[test]
    fn a_descriptor_that_does_not_block_gets_every_line() {
        let (reader, writer) = pipe().unwrap();
        let flags = rustix::fs::fcntl_getfl(&writer).unwrap();
        rustix::fs::fcntl_setfl(&writer, flags | rustix::fs::OFlags::NONBLOCK).unwrap();
        let lines = Lines::to(writer).unwrap();
        let expected: String = (0..20_000).map(|number| format!("time line {number}\n")).collect();
        let reading = thread::spawn(move || rest(reader, 0));
        expected.split_inclusive('\n').for_each(|line| lines.say(line.as_bytes()));
        lines.finish();
        drop(lines);
        assert_eq!(reading.join().unwrap(), expected);
    }

    /// Ends as a node does: `71` by the watchdog, `101` by a panic.
    fn end_as(code: &str) {
        begin().unwrap();
        say(b"what was said before\n");
        if code == "71" {
            crate::host::hang(3, Duration::from_secs(10));
        }
        crate::host::end_on_panic();
        panic!("a bug");
    }

    #[test]
    fn last_words_are_written_and_never_waited_for() {
        const CHILD: &str = "RINGRAFT_TEST_LAST_WORDS";
        if let Ok(code) = std::env::var(CHILD) {
            end_as(&code);
        }
        for (code, words) in [(71, "shard 3 made no progress"), (101, "a bug")] {
            for is_read in [true, false] {
                let (reader, writer, before) = full_pipe();
                let mut command = Command::new(std::env::current_exe().unwrap());
                command.arg("last_words_are_written_and_never_waited_for");
                command.arg("--nocapture").env(CHILD, code.to_string());
                let mut child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(writer).spawn().unwrap();
                drop(command); // closes this process's end of the pipe
                let unread = (!is_read).then(|| reader.try_clone().unwrap());
                if is_read {
                    let said = rest(reader, before);
                    assert!(said.contains("what was said before\n") && said.contains(words), "{said}");
                }
                assert_eq!(child.wait().unwrap().code(), Some(code), "{words}");
                drop(unread);
            }
        }
    }
}
