//! Measures the loopback round trip, which a commit among local nodes needs in addition to the flush.

use std::io::{Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use hdrhistogram::Histogram;
use ringraft_engine::config::ValidNodeConfig;
use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

use super::{Finding, Level};
use crate::command::shared::own_addresses;

/// The size of each message that is echoed, in bytes.
const MESSAGE_BYTES: usize = 64;
/// The most round trips that are measured.
const ROUND_TRIPS: u32 = 2_000;
/// The longest time for all round trips, and for a single read.
const TIMEOUT: Duration = Duration::from_secs(5);
/// A median round trip above this many microseconds gets a warning.
const WARN_P50_US: u64 = 1_000;

/// Warns of each listen address that this machine does not have. A node would wait for such an address at its start.
pub(super) fn missing_addresses(config: &ValidNodeConfig) -> Vec<Finding> {
    let missing = |(setting, address): (&str, String)| {
        let text = format!("{setting} names {address}, but {}", own_addresses::check(&address).err()?);
        Some(Finding::new(
            "address",
            Level::Warn,
            text,
            "correct the setting: a node waits until the machine has the address",
        ))
    };
    own_addresses::of(config).into_iter().filter_map(missing).collect()
}

pub(super) fn loopback() -> Finding {
    match measure() {
        Ok(histogram) => {
            let [p50, p99, p999] = [0.5, 0.99, 0.999].map(|quantile| histogram.value_at_quantile(quantile));
            let text = format!("{MESSAGE_BYTES} B round trip p50 {p50} us, p99 {p99} us, p99.9 {p999} us");
            let level = if p50 > WARN_P50_US { Level::Warn } else { Level::Ok };
            let finding = Finding::new("loopback", level, text, "something keeps the cores busy or filters loopback");
            finding.with("round_trip_p50_us", p50).with("round_trip_p99_us", p99).with("round_trip_p999_us", p999)
        }
        Err(error) => {
            Finding::bad("loopback", format!("{error:#}"), "allow TCP connections over the loopback interface")
        }
    }
}

pub(super) fn measure() -> Result<Histogram<u64>> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let mut stream = TcpStream::connect(listener.local_addr()?)?;
    let (mut other, _) = listener.accept()?;
    for end in [&stream, &other] {
        end.set_nodelay(true)?;
        end.set_read_timeout(Some(TIMEOUT))?;
    }
    let echo = std::thread::spawn(move || {
        pin(1);
        let mut message = [0; MESSAGE_BYTES];
        while other.read_exact(&mut message).is_ok() && other.write_all(&message).is_ok() {}
    });
    let asking = std::thread::spawn(move || ask(&mut stream));
    let histogram = asking.join().map_err(|_| anyhow!("the asking thread panicked"))?;
    echo.join().map_err(|_| anyhow!("the echo thread panicked"))?;
    histogram
}

/// Measures round trips from a different core than the echo thread: on one core it would measure context switches.
fn ask(stream: &mut TcpStream) -> Result<Histogram<u64>> {
    pin(0);
    let mut histogram = Histogram::new(3)?;
    let mut message = [1; MESSAGE_BYTES];
    let deadline = Instant::now() + TIMEOUT;
    for _ in 0..ROUND_TRIPS {
        let start = Instant::now();
        stream.write_all(&message)?;
        stream.read_exact(&mut message)?;
        histogram.record(start.elapsed().as_micros() as u64)?;
        if Instant::now() > deadline {
            break;
        }
    }
    stream.shutdown(Shutdown::Both)?;
    Ok(histogram)
}

/// Pins the calling thread to the n-th allowed core, if there is one.
fn pin(number: usize) {
    if let Ok(allowed) = sched_getaffinity(None)
        && let Some(core) = (0..CpuSet::MAX_CPU).filter(|core| allowed.is_set(*core)).nth(number)
    {
        let mut one = CpuSet::new();
        one.set(core);
        let _ = sched_setaffinity(None, &one); // a failure only makes the result noisier
    }
}
