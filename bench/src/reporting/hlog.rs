//! HdrHistogram's interval log, in nanoseconds.
//!
//! Lines without a tag have all operations of an interval, and those tagged `put`, `get` and so on one kind. A line
//! tagged `put-service` has the service times of the whole run.

use std::io;
use std::time::{Duration, UNIX_EPOCH};

use base64::Engine as _;
use hdrhistogram::Histogram;
use hdrhistogram::serialization::interval_log::{IntervalLogIterator, IntervalLogWriterBuilder, LogEntry, Tag};
use hdrhistogram::serialization::{Deserializer, V2DeflateSerializer};
use ringraft_load::recorder::{Recorder, histogram};
use ringraft_load::timeline::Timeline;
use ringraft_load::workload::LoadKind;

/// The highest latency accepted from a file. It is 13 days, far more than the longest run with the longest timeout.
const LATENCY_NS_MAX: u64 = 1 << 50;
const SERVICE: &str = "-service";

/// The log of a system's windows; `total` has their sum.
pub(crate) fn format(windows: &[Timeline], total: &Recorder) -> io::Result<String> {
    let began_ns = windows.first().map_or(0, |first| first.began_unix_ns);
    let (began, since) = (UNIX_EPOCH + Duration::from_nanos(began_ns), |ns: u64| ns.saturating_sub(began_ns));
    let (mut bytes, mut serializer, mut builder) =
        (Vec::new(), V2DeflateSerializer::new(), IntervalLogWriterBuilder::new());
    builder.add_comment("[Latency in nanoseconds from the intended start, by ringraft bench]");
    builder.with_start_time(began).with_base_time(began).with_max_value_divisor(1e6);
    let mut log = builder.begin_log_with(&mut bytes, &mut serializer)?;
    let mut write = |histogram: &Histogram<u64>, at_ns: u64, length_ns: u64, tag: Option<&str>| {
        let [at, length] = [at_ns, length_ns].map(Duration::from_nanos);
        log.write_histogram(histogram, at, length, tag.and_then(Tag::new)).map_err(io::Error::other)
    };
    let length_ns = windows.last().map_or(0, |last| since(last.began_unix_ns) + last.window_ns);
    for (kind, recorder) in total.kinds() {
        write(&recorder.service, 0, length_ns, Some(&format!("{}{SERVICE}", kind.name())))?;
    }
    for window in windows {
        for (number, interval) in (0..).zip(&window.intervals) {
            let at_ns = since(window.began_unix_ns) + number * window.interval_ns;
            for kind in std::iter::once(None).chain(total.kinds().map(|(kind, _)| Some(kind))) {
                write(&interval.latencies.histogram(kind), at_ns, window.interval_ns, kind.map(LoadKind::name))?;
            }
        }
    }
    String::from_utf8(bytes).map_err(io::Error::other)
}

/// Adds the histograms of a log with one window to that window and to `total`. The error says what is wrong.
pub(crate) fn read(text: &str, window: &mut Timeline, total: &mut Recorder) -> Result<(), String> {
    for (number, line) in (1..).zip(text.lines()).filter(|line| !line.1.trim().is_empty()) {
        let line = format!("{}\n", line.trim());
        let damaged = || format!("line {number} is not as ringraft bench writes it");
        let Some(entry) = IntervalLogIterator::new(line.as_bytes()).next() else { continue };
        let LogEntry::Interval(found) = entry.map_err(|_| damaged())? else { continue };
        let Some(tag) = found.tag().map(|tag| tag.as_str()) else { continue };
        let name = tag.strip_suffix(SERVICE).unwrap_or(tag);
        let kind = LoadKind::ALL.into_iter().find(|kind| kind.name() == name).ok_or_else(damaged)?;
        let histogram = decoded(found.encoded_histogram()).ok_or_else(damaged)?;
        let recorder = total.kind_mut(kind);
        if name != tag {
            recorder.service.add(histogram).map_err(|_| damaged())?;
            continue;
        }
        let index = (found.start_timestamp().as_nanos() as f64 / window.interval_ns as f64).round() as usize;
        let interval = window
            .intervals
            .get_mut(index)
            .ok_or_else(|| format!("line {number} has a time that the timeline beside it lacks"))?;
        for step in histogram.iter_recorded() {
            let count = u32::try_from(step.count_at_value()).map_err(|_| damaged())?;
            interval.latencies.add(kind, step.value_iterated_to(), count);
        }
        recorder.response.add(histogram).map_err(|_| damaged())?;
    }
    Ok(())
}

/// The library trusts the lengths in a histogram's head, and stops reading before zlib's checksum. So the histogram is
/// unpacked and its head is checked here.
fn decoded(text: &str) -> Option<Histogram<u64>> {
    use std::io::Read as _;
    const BYTES_MAX: u64 = 1 << 20;
    let packed = base64::engine::general_purpose::STANDARD.decode(text).ok()?;
    let mut bytes = Vec::new();
    flate2::read::ZlibDecoder::new(packed.get(8..)?).take(BYTES_MAX).read_to_end(&mut bytes).ok()?;
    let (head, ours) = (bytes.get(..40)?, histogram());
    let field =
        |at: usize, length: usize| head[at..at + length].iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte));
    let expected = [bytes.len() as u64 - 40, ours.sigfig().into(), ours.low()];
    let is_ours =
        [field(4, 4), field(12, 4), field(16, 8)] == expected && (ours.high()..LATENCY_NS_MAX).contains(&field(24, 8));
    is_ours.then(|| Deserializer::new().deserialize(&mut bytes.as_slice()).ok())?
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{Rng, SeedableRng};

    use super::*;

    fn window() -> (Timeline, Recorder) {
        let (mut window, mut total) = (Timeline::new(1_700_000_000_123_456_789, 300_000_000), Recorder::new());
        for number in 1..300 {
            let (kind, latency_ns) = (LoadKind::ALL[number as usize % 2 * 4], number * number * 1_000);
            window.at(number * 1_000_000, 10).latencies.add(kind, latency_ns, 1);
            total.record(kind, Ok(latency_ns / 2), latency_ns);
        }
        (window, total)
    }

    fn read_again(text: &str) -> Result<(Timeline, Recorder), String> {
        let (mut window, mut total) = (window().0, Recorder::new());
        window.intervals.fill(Default::default());
        read(text, &mut window, &mut total).map(|()| (window, total))
    }

    #[test]
    fn a_log_is_read_as_it_was_written() {
        let (window, total) = window();
        let text = format(std::slice::from_ref(&window), &total).unwrap();
        for text in [text.clone(), text.replace('\n', " \r\n\r\n"), text.trim_end().to_owned()] {
            let (again, sum) = read_again(&text).unwrap();
            assert!(sum.response() == total.response() && sum.service() == total.service());
            assert_eq!(again.intervals[2].latencies.histogram(None), window.intervals[2].latencies.histogram(None));
        }
    }

    #[test]
    fn a_damaged_histogram_is_refused() {
        let (window, total) = window();
        let text = format(&[window], &total).unwrap();
        let (mut random, mut refused) = (SmallRng::seed_from_u64(1), 0);
        for _ in 0..60 {
            let mut bytes = text.clone().into_bytes();
            let index = random.random_range(0..bytes.len());
            bytes[index] = random.random_range(b'+'..=b'z');
            match read_again(&String::from_utf8(bytes).unwrap()) {
                Ok((_, sum)) => assert!(sum.response().len() < 299 || sum.response() == total.response()),
                Err(_) => refused += 1,
            }
        }
        assert!(refused > 15, "{refused}");
    }
}
