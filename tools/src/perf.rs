//! Records with `perf` where threads run and wait, and folds the samples into stacks.
//!
//! Invariants: the processes are only observed, never changed. Output lines that cannot be parsed are skipped. Names come
//! from the code that a process runs (`code.rs`), and samples that are missing appear as [`LOST`] (`losses.rs`).
//!
//! ```text
//!   samples of running threads ─────────────────▶ on_cpu    weight: samples
//!   stack of a thread that stops running ─┐
//!   the times it stops and resumes ───────┴─────▶ off_cpu   weight: microseconds
//! ```
//!
//! The kernel follows frame pointers. Where the C library keeps other values in their register, as glibc 2.36 does in
//! `send` and `recv`, a stack ends there. So a second, slower clock copies the top of the stack, and `perf` unwinds the
//! copy with DWARF. A broken sample of `on_cpu` gets the callers that its thread showed last, which is an estimate. DWARF
//! alone would need 8 KiB and more for every sample, and a `perf` that was built with an unwinder.

mod code;
mod losses;
mod symbols;

use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use procfs_core::FromRead as _;
use procfs_core::process::Stat;

use self::code::{Code, Frame, Names, UNKNOWN, is_unknown};
pub use self::losses::FREQUENCY;
pub use self::losses::Losses;

/// Stands for the function of the samples that a process lacks, so that its total time is right.
pub const LOST: &str = "[lost samples]";
/// The suffix of kernel functions; flame graphs give them their own colour.
pub const KERNEL: &str = "_[k]";
/// The name of the `perf` event that samples running threads.
const RUNS: &str = "cpu-clock";
/// The name of the `perf` event that records a thread's stack at every context switch.
const STOPS: &str = "cs/period=1/";
/// The name of samples with a copy of the top of the stack. They show who calls whom, and have no weight.
const CALLS: &str = "calls";
/// The `perf` options of the `CALLS` event. A copy of 1 KiB of the stack reaches well beyond the frames of the C
/// library.
const CALLS_TERMS: &str = "freq=251,call-graph=dwarf,stack-size=1024";
/// Thread entry points: a stack that reaches one of them is complete ("whole"). Most entry points in the C library have
/// names only with its debug symbols, so Rust's own entry points are listed too.
const BEGINNINGS: [&str; 9] = [
    "_start",
    "__clone3",
    "__clone",
    "clone3",
    "start_thread",
    "ret_from_fork_asm_[k]",
    "__libc_start_main",
    "main",
    "thread_start",
];
/// The interval for polling whether a recording should end.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How long `perf` may need to start.
const START_TIME_MAX: Duration = Duration::from_secs(60);
/// The number of error lines to keep from `perf`; its usage text follows them.
const SAID_LINES: usize = 4;
const PERMISSIONS: &str = "run this as root, or allow it with `sysctl kernel.perf_event_paranoid=-1`; a node that is a service also \
                      needs the drop-in profiling.conf (tools/docs/profiling.md, Profile a service)";

/// Checks that this user may record processes, including their kernel stacks.
///
/// # Errors
/// When `perf` is missing or not permitted. The error says what to do.
pub fn check() -> Result<()> {
    let mut command = Command::new("perf");
    command.args(["record", "-q", "-e", "cs:k", "-o", "/dev/null", "--", "true"]).stdin(Stdio::null());
    let tried = command.output().map_err(|error| match error.kind() {
        ErrorKind::NotFound => anyhow::anyhow!(
            "`perf` is not installed: install the package linux-perf (Debian), linux-tools-generic (Ubuntu) or perf (Fedora)"
        ),
        _ => anyhow::Error::new(error).context("cannot run `perf`"),
    })?;
    ensure!(tried.status.success(), "`perf` may not profile the kernel: {PERMISSIONS}");
    Ok(())
}

/// A process to record.
#[derive(Clone, Debug)]
pub struct Process {
    /// Process id.
    pub pid: u32,
    /// The label at the root of its stacks.
    pub name: String,
}

/// Folded stacks with their weights. A stack lists process, thread and functions, outermost first, separated by
/// semicolons.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stacks {
    /// Samples of running threads, [`FREQUENCY`] per second of processor time.
    pub on_cpu: BTreeMap<String, u64>,
    /// Microseconds in which threads did not run.
    pub off_cpu: BTreeMap<String, u64>,
    /// The number of samples in `on_cpu` whose stack reaches the entry point of its thread.
    pub whole: u64,
    /// How long the recording ran.
    pub duration: Duration,
}

/// A finished recording's processes and thread names.
#[derive(Debug)]
pub struct Recording {
    processes: Vec<Process>,
    threads: HashMap<u32, String>,
    /// By process id.
    code: HashMap<u32, Code>,
    usage: Usage,
    is_throttled: bool,
}

/// What the kernel has counted while `perf` was certainly recording.
#[derive(Debug, Default)]
struct Usage {
    duration: Duration,
    /// By process id.
    cpu_times: BTreeMap<u32, Duration>,
}

/// What is recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordMode {
    /// Samples of running threads.
    OnCpu,
    /// Also every context switch, and the callers of functions without frame pointers. This produces much more data.
    OnAndOffCpu,
}

/// Whether a process has threads of shards, as ringraft nodes have.
#[must_use]
pub fn is_node(pid: u32) -> bool {
    threads(pid).iter().any(|(_, name)| name.starts_with("shard-"))
}

/// Records processes into the file `data` for `duration`.
///
/// # Errors
/// When `perf` lacks permission, when one of the processes ends, or when `stop` is set.
pub fn record(
    processes: Vec<Process>,
    looks: RecordMode,
    duration: Duration,
    data: &Path,
    stop: &AtomicBool,
) -> Result<Recording> {
    ensure!(!processes.is_empty(), "there is no process to profile");
    let pids: Vec<u32> = processes.iter().map(|process| process.pid).collect();
    let threads = pids.iter().flat_map(|pid| threads(*pid)).collect();
    let mut code: HashMap<u32, Code> = pids.iter().map(|pid| (*pid, Code::open(*pid))).collect();
    let is_throttled = losses::is_throttled();

    let mut command = Command::new("perf");
    command.args(["record", "-q", "-N", "--call-graph", "fp", "-e", RUNS]);
    if looks == RecordMode::OnAndOffCpu {
        command.args(["-e", STOPS, "--switch-events"]);
        // Without `--data`, `perf` does not note where the unwind tables are mapped.
        command.args(["-e", &format!("{RUNS}/name={CALLS},{CALLS_TERMS}/"), "--data"]);
    }
    let pid_list = pids.iter().map(u32::to_string).collect::<Vec<_>>().join(",");
    command.args(["-F", &FREQUENCY.to_string(), "-p", &pid_list, "-o"]).arg(data);
    // `perf` records until this process closes the input of `cat`, so it never outlives this process.
    command.args(["--", "cat"]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut perf = command.spawn().context("cannot run `perf`")?;
    let (said, usage) = wait(&mut perf, &pids, duration, stop)?;

    // A process that has ended maps no file. So this precedes the check that all still run.
    for (pid, code) in &mut code {
        code.note_replaced(*pid);
    }

    if let Some(process) = processes.iter().find(|process| !is_running(process.pid)) {
        bail!("{} ended while it was recorded", process.name);
    }
    let status = perf.wait()?;
    let first_lines = said.lines().take(SAID_LINES).collect::<Vec<_>>().join("\n");
    ensure!(status.success(), "`perf` failed ({status}): {PERMISSIONS}\n{first_lines}");
    Ok(Recording { processes, threads, code, usage, is_throttled })
}

/// Whether the process is there and has not ended.
fn is_running(pid: u32) -> bool {
    Stat::from_file(format!("/proc/{pid}/stat")).is_ok_and(|stat| !matches!(stat.state, 'Z' | 'X'))
}

/// Ends the recording after `duration`, and returns the error output of `perf` and what the processes have used.
fn wait(perf: &mut Child, pids: &[u32], duration: Duration, stop: &AtomicBool) -> Result<(String, Usage)> {
    let (mut handle, echo) = perf.stdin.take().zip(perf.stdout.take()).context("`perf` has no pipes")?;
    // `perf` may need seconds to start. It is recording once `cat` echoes. A failure shows in its exit code.
    let _ = handle.write_all(b"\n");
    let began = Instant::now();
    while rustix::io::ioctl_fionread(&echo)? == 0 && perf.try_wait()?.is_none() {
        if began.elapsed() > START_TIME_MAX || stop.load(Ordering::Relaxed) {
            perf.kill()?;
            perf.wait()?;
            bail!("stopped after {:.0?}, before `perf` had begun to record", began.elapsed());
        }
        thread::sleep(POLL_INTERVAL);
    }

    let began = Instant::now();
    let cpu_before: Vec<_> = pids.iter().map(|pid| losses::cpu_time(*pid)).collect();
    let mut stopped = false;
    while !stopped && began.elapsed() < duration && perf.try_wait()?.is_none() {
        thread::sleep(POLL_INTERVAL);
        stopped = stop.load(Ordering::Relaxed);
    }

    // Read the times while `perf` still records, so that none of them lacks samples by our doing.
    let used = |(pid, before): (&u32, Option<Duration>)| Some((*pid, losses::cpu_time(*pid)?.saturating_sub(before?)));
    let usage = Usage { cpu_times: pids.iter().zip(cpu_before).filter_map(used).collect(), duration: began.elapsed() };

    drop(handle);
    let mut said = String::new();
    perf.stderr.take().context("`perf` has no standard error")?.read_to_string(&mut said)?;
    perf.wait()?;
    ensure!(!stopped, "stopped before the recording was complete");
    Ok((said, usage))
}

/// The threads of a process: id and name.
fn threads(pid: u32) -> Vec<(u32, String)> {
    let Ok(tasks) = fs::read_dir(format!("/proc/{pid}/task")) else { return Vec::new() };
    let thread = |task: fs::DirEntry| {
        let name = fs::read_to_string(task.path().join("comm")).ok()?;
        Some((task.file_name().to_str()?.parse().ok()?, name.trim().to_owned()))
    };
    tasks.filter_map(Result::ok).filter_map(thread).collect()
}

/// Reads a recording, which takes about as long as the recording itself.
///
/// # Errors
/// When it cannot be read, or when `stop` is raised.
pub fn read(data: &Path, recording: Recording, stop: &AtomicBool) -> Result<Stacks> {
    read_with_losses(data, recording, stop).map(|(stacks, _)| stacks)
}

/// Like [`read`], and also says what the recording lacks.
///
/// # Errors
/// Those of [`read`].
pub fn read_with_losses(data: &Path, recording: Recording, stop: &AtomicBool) -> Result<(Stacks, Losses)> {
    let mut command = Command::new("perf");
    command.args(["script", "--show-switch-events", "--show-lost-events", "--no-inline"]);
    command.args(["-F", "comm,pid,tid,time,event,ip,sym,dso", "-i"]);
    let mut script = command.arg(data).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let output = script.stdout.take().context("`perf script` has no output")?;
    let mut reader = PerfScriptReader::new(recording);
    for line in BufReader::new(output).split(b'\n') {
        if stop.load(Ordering::Relaxed) {
            script.kill()?;
            script.wait()?;
            bail!("stopped before the recording was read");
        }
        reader.line(&String::from_utf8_lossy(&line?));
    }
    let status = script.wait()?;
    ensure!(status.success(), "`perf script` failed: {status}");
    Ok(reader.finish())
}

/// The parsed first line of an event.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Event {
    pid: u32,
    thread: u32,
    comm: String,
    at_us: u64,
    kind: SampleKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SampleKind {
    Runs,
    /// The innermost functions of a running thread, unwound without frame pointers.
    Calls,
    /// The stack of a thread that is about to stop running.
    Stops,
    /// The thread is switched out. `preempted` means that it is still runnable.
    Out {
        preempted: bool,
    },
    In,
    /// The kernel has dropped this many records of any threads.
    Lost(u64),
}

impl Event {
    /// `NAME PID/THREAD SECONDS: EVENT`; the name may have spaces.
    fn parse(line: &str) -> Option<Self> {
        let mut words = line.split(' ').filter(|word| !word.is_empty());
        let mut comm: Vec<&str> = Vec::new();
        let (pid, thread, at_us) = loop {
            let word = words.next()?;
            let ids = word.split_once('/').and_then(|(pid, tid)| Some((pid.parse().ok()?, tid.parse().ok()?)));
            let time = words.clone().next().and_then(|next| microseconds(next.strip_suffix(':')?));
            if let (Some((pid, thread)), Some(at_us)) = (ids, time) {
                break (pid, thread, at_us);
            }
            comm.push(word);
        };
        let kind = match (words.nth(1)?, words.next(), words.next()) {
            ("PERF_RECORD_SWITCH", Some("IN"), _) => SampleKind::In,
            ("PERF_RECORD_SWITCH", Some("OUT"), how) => SampleKind::Out { preempted: how == Some("preempt") },
            ("PERF_RECORD_LOST", Some("lost"), Some(records)) => SampleKind::Lost(records.parse().ok()?),
            (event, ..) => match event.trim_end_matches(':') {
                RUNS => SampleKind::Runs,
                CALLS => SampleKind::Calls,
                STOPS => SampleKind::Stops,
                _ => return None,
            },
        };
        Some(Self { pid, thread, comm: comm.join(" "), at_us, kind })
    }
}

fn microseconds(seconds: &str) -> Option<u64> {
    let (whole, fraction) = seconds.split_once('.')?;
    let digits = fraction.get(..6)?;
    whole.parse::<u64>().ok()?.checked_mul(1_000_000)?.checked_add(digits.parse().ok()?)
}

/// Reads the output of `perf script` line by line.
struct PerfScriptReader {
    processes: HashMap<u32, String>,
    threads: HashMap<u32, String>,
    /// By process id.
    names: HashMap<u32, Names>,
    usage: Usage,
    /// The sample whose frames are being read, innermost first.
    event: Option<Event>,
    frames: Vec<String>,
    /// The further frames of that sample cannot be trusted.
    is_cut: bool,
    /// By thread id: the thread's stack when it stopped running, and the time in microseconds when it was switched out.
    stopped: HashMap<u32, (String, Option<u64>)>,
    /// By thread and function: its latest known caller.
    callers: HashMap<u32, HashMap<String, String>>,
    /// The time of the first event.
    began_us: Option<u64>,
    /// By process id: the number of its samples in `on_cpu`.
    sampled: HashMap<u32, u64>,
    stacks: Stacks,
    losses: Losses,
}

impl PerfScriptReader {
    fn new(recording: Recording) -> Self {
        Self {
            processes: recording.processes.into_iter().map(|process| (process.pid, process.name)).collect(),
            threads: recording.threads,
            names: recording.code.into_iter().map(|(pid, code)| (pid, code.into_names())).collect(),
            usage: recording.usage,
            event: None,
            frames: Vec::new(),
            is_cut: false,
            stopped: HashMap::new(),
            callers: HashMap::new(),
            began_us: None,
            sampled: HashMap::new(),
            stacks: Stacks::default(),
            losses: Losses { is_throttled: recording.is_throttled, ..Losses::default() },
        }
    }

    fn line(&mut self, line: &str) {
        // Only a frame begins with a tab. `perf` may pad the name of a thread with spaces.
        if line.starts_with('\t') {
            return self.add_frame(line);
        }

        self.end_event();
        let Some(event) = Event::parse(line) else { return };
        let began_us = *self.began_us.get_or_insert(event.at_us);
        self.stacks.duration = Duration::from_micros(event.at_us.saturating_sub(began_us));
        match event.kind {
            SampleKind::Runs | SampleKind::Calls | SampleKind::Stops => self.event = Some(event),
            SampleKind::Out { preempted } => {
                if let Some((stack, since)) = self.stopped.get_mut(&event.thread) {
                    *since = Some(event.at_us);
                    if preempted {
                        stack.push_str(";[waits for a processor]");
                    }
                }
            }
            SampleKind::In => {
                if let Some((stack, Some(since))) = self.stopped.remove(&event.thread) {
                    *self.stacks.off_cpu.entry(stack).or_default() += event.at_us.saturating_sub(since);
                }
            }
            SampleKind::Lost(records) => {
                self.losses.records = self.losses.records.saturating_add(records);
                // Any thread may have run and stopped elsewhere in the gap, so its next start proves no wait.
                self.stopped.clear();
            }
        }
    }

    fn add_frame(&mut self, line: &str) {
        let Some(event) = self.event.as_ref().filter(|_| !self.is_cut) else { return };
        let Some(frame) = Frame::parse(line) else { return };
        let named = self.names.entry(event.pid).or_default().of(&frame);

        // Only these samples are unwound by `perf`. The kernel follows frame pointers, and needs no file.
        self.is_cut = named.is_foreign_to_perf && event.kind == SampleKind::Calls;

        // The kernel has the upper half of all addresses. Semicolons are reserved as the separator between functions.
        let is_kernel = frame.address >= 1 << 63;
        self.frames.push(named.function.replace(';', ",") + if is_kernel { KERNEL } else { "" });
    }

    fn end_event(&mut self) {
        self.is_cut = false;
        let mut frames = std::mem::take(&mut self.frames);
        let Some(event) = self.event.take() else { return };
        // Drop the meaningless addresses that follow a function without frame pointers.
        while frames.len() > 1 && frames.last().is_some_and(|outermost| is_unknown(outermost)) {
            frames.pop();
        }
        if frames.is_empty() {
            frames.push(String::from(UNKNOWN));
        }
        let callers = self.callers.entry(event.thread).or_default();
        match event.kind {
            SampleKind::Calls => return note_callers(callers, &frames, 0),
            // The innermost function may have no frame, and then the next one is not its direct caller.
            SampleKind::Runs if is_whole(&frames) => note_callers(callers, &frames, 1),
            SampleKind::Runs => add_callers(callers, &mut frames),
            _ => {}
        }
        let is_whole = is_whole(&frames);
        frames.extend([self.thread_name(&event), self.process_name(event.pid)]);
        frames.reverse();
        let stack = frames.join(";");
        if event.kind == SampleKind::Runs {
            *self.stacks.on_cpu.entry(stack).or_default() += 1;
            *self.sampled.entry(event.pid).or_default() += 1;
            self.stacks.whole += u64::from(is_whole);
        } else {
            self.stopped.insert(event.thread, (stack, None));
        }
    }

    fn process_name(&self, pid: u32) -> String {
        self.processes.get(&pid).cloned().unwrap_or_else(|| format!("process {pid}"))
    }

    /// An io_uring worker is named after the thread that it works for.
    fn thread_name(&self, event: &Event) -> String {
        let served = event.comm.strip_prefix("iou-wrk-").or_else(|| event.comm.strip_prefix("iou-sqp-"));
        match served.and_then(|thread| self.threads.get(&thread.parse().ok()?)) {
            Some(name) => format!("{name}: io_uring worker"),
            None => event.comm.clone(),
        }
    }

    fn finish(mut self) -> (Stacks, Losses) {
        self.end_event();

        for (pid, cpu_time) in &self.usage.cpu_times {
            let lost = self.losses.add_process(*cpu_time, self.sampled.get(pid).copied().unwrap_or(0));
            if lost > 0 {
                // It is not known which threads they belong to, so they are a thread of their own.
                *self.stacks.on_cpu.entry(format!("{};{LOST};{LOST}", self.process_name(*pid))).or_default() += lost;
            }
        }

        // The events span less than the recording if its last ones were lost.
        self.stacks.duration = self.stacks.duration.max(self.usage.duration);
        (self.stacks, self.losses)
    }
}

/// Whether a stack, innermost first, reaches the beginning of its thread.
fn is_whole(frames: &[String]) -> bool {
    frames.last().and_then(|function| function.rsplit("::").next()).is_some_and(|name| BEGINNINGS.contains(&name))
}

/// Notes the caller of each named function outside the kernel, except for the `skipped` innermost ones.
fn note_callers(callers: &mut HashMap<String, String>, frames: &[String], skipped: usize) {
    let functions = frames.iter().filter(|function| !function.ends_with(KERNEL)).skip(skipped);
    let named = functions.filter(|function| !is_unknown(function)).cloned();
    callers.extend(named.clone().zip(named.skip(1)));
}

/// Continues a broken stack as far as callers are known. It repeats no function, because calls can form a circle.
fn add_callers(callers: &HashMap<String, String>, frames: &mut Vec<String>) {
    while let Some(caller) = frames.last().and_then(|last| callers.get(last)).filter(|next| !frames.contains(next)) {
        frames.push(caller.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCRIPT: &str = "\
shard-0-2 7/8 10.000100: PERF_RECORD_SWITCH IN
shard-0-2 7/8 10.000200:    cpu-clock:
\tffffffff82308d13 schedule
\t          101829 syscall
\t          a793a0 ringraft::turn<[u8; 4]>
\t           8f000 __clone3

shard-0-2 7/8 10.000300:          cs/period=1/:
\tffffffff81c10c2c io_cqring_wait
\t          101829 syscall
\t    7fd918fa1004 [unknown]

shard-0-2 7/8 10.000301: PERF_RECORD_SWITCH OUT
iou-wrk-8 7/9 10.000302: PERF_RECORD_SWITCH IN
iou-wrk-8 7/9 10.000400:          cs/period=1/:
\tffffffff81c10c2c submit_bio_wait
iou-wrk-8 7/9 10.000402: PERF_RECORD_SWITCH OUT preempt
shard-0-2 7/8 10.001301: PERF_RECORD_SWITCH IN
iou-wrk-8 7/9 11.000402: PERF_RECORD_SWITCH IN
a line of another kind
";

    fn recording() -> Recording {
        let (threads, code) = (HashMap::new(), HashMap::new());
        Recording { processes: Vec::new(), threads, code, usage: Usage::default(), is_throttled: false }
    }

    #[test]
    fn a_perf_that_never_begins_can_be_stopped() {
        let mut silent = Command::new("sleep").arg("60").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let error = wait(&mut silent, &[], Duration::ZERO, &AtomicBool::new(true)).unwrap_err().to_string();
        assert!(error.ends_with("before `perf` had begun to record"), "{error}");
        assert!(!silent.wait().unwrap().success());
    }

    #[test]
    fn samples_become_stacks_of_running_and_of_waiting() {
        let processes = [Process { pid: 7, name: String::from("node 1") }];
        let threads = HashMap::from([(8, String::from("shard-0-2"))]);
        let mut reader = PerfScriptReader::new(Recording { processes: processes.to_vec(), threads, ..recording() });
        SCRIPT.lines().for_each(|line| reader.line(line));
        let (stacks, losses) = reader.finish();
        assert_eq!(losses, Losses::default());
        let running = "node 1;shard-0-2;__clone3;ringraft::turn<[u8, 4]>;syscall;schedule_[k]";
        assert_eq!(stacks.on_cpu, BTreeMap::from([(running.to_owned(), 1)]));
        assert_eq!((stacks.whole, stacks.duration), (1, Duration::from_micros(1_000_302)));
        let worker = "node 1;shard-0-2: io_uring worker;submit_bio_wait_[k];[waits for a processor]";
        let waiting = "node 1;shard-0-2;syscall;io_cqring_wait_[k]";
        assert_eq!(stacks.off_cpu, BTreeMap::from([(worker.to_owned(), 1_000_000), (waiting.to_owned(), 1_000)]));
    }

    /// Reads samples of process 7: thread, event, and functions with the innermost first.
    fn read_samples(samples: &[(u32, &str, &str)]) -> Stacks {
        let mut reader = PerfScriptReader::new(recording());
        for (thread, event, functions) in samples {
            reader.line(&format!("t{thread} 7/{thread} 1.000000: {event}:"));
            functions.split(' ').for_each(|function| reader.line(&format!("\t1000 {function}")));
        }
        reader.finish().0
    }

    #[test]
    fn lost_samples_keep_their_time_and_a_gap_is_no_wait() {
        let usage = Usage { duration: Duration::from_secs(20), cpu_times: [(7, Duration::from_secs(1))].into() };
        let mut reader = PerfScriptReader::new(Recording { usage, ..recording() });
        let script = "\
t 7/8 1.000000: cpu-clock:
\t1000 main
t 7/8 1.000001: cs/period=1/:
\t1000 recv
t 7/8 1.000002: PERF_RECORD_SWITCH OUT
   t 7/9 11.000000: PERF_RECORD_LOST lost 43722
t 7/8 11.000001: PERF_RECORD_SWITCH IN";
        script.lines().for_each(|line| reader.line(line));
        let (stacks, losses) = reader.finish();
        assert_eq!((losses.records, losses.samples), (43_722, 996));
        let lost = format!("process 7;{LOST};{LOST}");
        assert_eq!(stacks.on_cpu, [(String::from("process 7;t;main"), 1), (lost, 996)].into());
        assert_eq!((stacks.off_cpu.len(), stacks.duration), (0, Duration::from_secs(20)));
    }

    #[test]
    fn callers_that_were_unwound_with_the_tables_of_another_file_are_ignored() {
        // No process has this id, so all files of this one count as replaced.
        let mut code = Code::open(std::process::id());
        code.note_replaced(u32::MAX);
        let binary = fs::read_link("/proc/self/exe").unwrap();
        let mut reader = PerfScriptReader::new(Recording { code: [(7, code)].into(), ..recording() });
        reader.line("t 7/8 1.000000: calls:");
        reader.line("\t1000 send (/libc)");
        reader.line(&format!("\t0 of_another_build ({})", binary.display()));
        reader.line("\t1000 not_its_caller (/libc)");
        reader.line("t 7/8 1.000001: cpu-clock:");
        reader.line("\t1000 send (/libc)");
        assert_eq!(reader.finish().0.on_cpu, [(String::from("process 7;t;send"), 1)].into());
    }

    #[test]
    fn a_broken_stack_gets_the_callers_that_its_thread_showed_last() {
        let stacks = read_samples(&[
            (8, RUNS, "apply turn main"),
            (8, CALLS, "send reply turn [unknown]"),
            (8, RUNS, "tcp_[k] send [unknown]"),
            (8, CALLS, "tcp_[k] send replicate turn"),
            // `send` has no frame here, so `replicate` is missing.
            (8, RUNS, "send turn main"),
            (8, RUNS, "send"),
            (9, RUNS, "send"),
        ]);
        let expected = [
            "t8;main;turn;apply",
            "t8;main;turn;reply;send;tcp_[k]",
            "t8;main;turn;send",
            "t8;main;turn;replicate;send",
            "t9;send",
        ];
        assert_eq!(stacks.on_cpu, expected.map(|stack| (format!("process 7;{stack}"), 1)).into());
        assert_eq!((stacks.whole, stacks.off_cpu.len()), (4, 0));
    }

    #[test]
    fn callers_in_a_circle_end_the_stack() {
        let stacks = read_samples(&[(8, CALLS, "send a b a"), (8, RUNS, "send")]);
        assert_eq!((stacks.on_cpu, stacks.whole), ([(String::from("process 7;t8;b;a;send"), 1)].into(), 0));
    }

    #[test]
    fn names_of_threads_may_have_spaces_and_slashes() {
        let event = Event::parse("tokio 1/2 worker  12/34   5.000007:     cpu-clock:").expect("it is understood");
        assert_eq!(
            (event.comm.as_str(), event.pid, event.thread, event.at_us),
            ("tokio 1/2 worker", 12, 34, 5_000_007)
        );
        assert_eq!(event.kind, SampleKind::Runs);
        for line in ["", "a", "a 1/2", "a 1/2 3.0:", "a 1/2 x.000000: cpu-clock:", "a 1/2 3.000000: another:"] {
            assert_eq!(Event::parse(line), None, "{line}");
        }
        assert!(is_running(std::process::id()) && !is_running(u32::MAX));
    }
}
