//! What a node says on standard error, without ever waiting for whoever reads it.
//!
//! Every thread comes by.
//! Invariants: saying something never waits for standard error, whose reader may have stopped; what waits to be written has
//! a bound, and what is left out at it is counted and told; a process that has to end does, whatever hangs.
//!
//! ```text
//!  any thread ── say ──▶ queue ──▶ writer thread ──▶ standard error
//!  watchdog, panic ── end ──▶ a thread of its own ─────────▲
//! ```

use std::fmt::Display;
use std::io;
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;

use super::repeats::Repeats;

/// Lines that wait for the writer, with what each takes beside its text.
const WAITING_BYTES_MAX: usize = 4 << 20;
const LINE_OVERHEAD_BYTES: usize = 64;
/// What was left out is told once in so long.
const ROUND: Duration = Duration::from_secs(10);
/// At the end standard error is waited for as long as it takes something in every such time.
const STILL_MAX: Duration = Duration::from_secs(1);
/// A process that has to end gives its last words so long.
const LAST_WORDS_MAX: Duration = Duration::from_secs(3);

/// One process has one standard error.
static LINES: OnceLock<Lines> = OnceLock::new();

/// From now on the process speaks through the writer thread.
///
/// # Errors
/// The thread could not be started.
pub fn begin() -> io::Result<()> {
    if LINES.get().is_none() {
        let _ = LINES.set(Lines::to(io::stderr())?);
    }
    Ok(())
}

/// Says a line, its end included. `false`: [`begin`] was not called, and nothing is done.
pub fn say(line: &[u8]) -> bool {
    LINES.get().map(|lines| lines.say(line)).is_some()
}

/// Waits until everything said is written, or standard error takes nothing any more.
pub fn finish() {
    LINES.get().into_iter().for_each(Lines::finish);
}

/// Lines that were left out because standard error was not read fast enough.
pub(super) fn left_out() -> u64 {
    LINES.get().map_or(0, |lines| lines.counts.left_out.load(Ordering::Relaxed))
}

/// Ends the process with its last words: at once if they can be written, and soon if not.
///
/// It takes no lock that others hold, runs no handler of the process's end, and leaves all writing to another thread.
pub fn end(code: i32, last_words: impl Display + Send + 'static) -> ! {
    let (done, reported) = mpsc::channel::<()>();
    let tell = move || {
        let words = format!("{last_words}\n");
        finish();
        write(io::stderr(), words.as_bytes(), &AtomicU64::new(0));
        drop(done);
    };
    if thread::Builder::new().name(String::from("last-words")).spawn(tell).is_ok() {
        let _ = reported.recv_timeout(LAST_WORDS_MAX);
    }
    signal_hook::low_level::exit(code)
}

/// For whoever wants an [`io::Write`]: each write is a line.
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
    /// Dropped when everything before it is written.
    Finish(#[expect(dead_code, reason = "only its end is waited for")] Sender<()>),
}

#[derive(Default)]
struct QueueCounts {
    waiting_bytes: AtomicUsize,
    left_out: AtomicU64,
    writes: AtomicU64,
}

/// The speaking side.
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
    /// So many lines left out were told.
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
                self.tell();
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
                        self.tell();
                    }
                }
                Ok(Message::Finish(_)) => self.tell(),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    /// Lines left out that were not told yet.
    fn left_out(&self) -> u64 {
        self.counts.left_out.load(Ordering::Relaxed) - self.reported
    }

    fn tell(&mut self) {
        for line in self.repeats.end_round() {
            write(&self.output, &line, &self.counts.writes);
        }
        let left_out = self.left_out();
        if left_out > 0 {
            self.reported += left_out;
            let line =
                format!("ringraft: {left_out} lines are missing here: standard error was not read fast enough\n");
            write(&self.output, line.as_bytes(), &self.counts.writes);
        }
    }
}

/// Writes all of it, however long that takes; nothing more once nobody can read it. `writes` grows with each part taken.
fn write(output: impl AsFd, mut bytes: &[u8], writes: &AtomicU64) {
    while !bytes.is_empty() {
        match rustix::io::write(&output, bytes) {
            Ok(0) => return,
            Ok(count) => {
                bytes = &bytes[count..];
                writes.fetch_add(1, Ordering::Relaxed);
            }
            Err(Errno::INTR) => {}
            // Whoever shares the descriptor made it so.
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

    /// A pipe that takes nothing more until it is read, and what is in it.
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

    /// What comes out of the pipe when its writers are gone.
    fn rest(mut reader: PipeReader, before: usize) -> String {
        let mut bytes = Vec::new();
        reader.read_to_end(&mut bytes).unwrap();
        String::from_utf8(bytes.split_off(before)).unwrap()
    }

    #[test]
    fn nobody_waits_for_a_pipe_and_what_is_missing_is_told_when_it_moves() {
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
        assert!(said.contains(&format!("ringraft: {left_out} lines are missing here")), "{}", said.len());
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
            super::super::hang(3, Duration::from_secs(10));
        }
        super::super::end_on_panic();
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
                command.args(["--exact", "host::standard_error::tests::last_words_are_written_and_never_waited_for"]);
                command.arg("--nocapture").env(CHILD, code.to_string());
                let mut child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(writer).spawn().unwrap();
                drop(command); // and with it the pipe's end that this process holds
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
