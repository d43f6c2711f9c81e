//! Decides how many bytes a batch keeps in flight: enough to fill a fast link, and so few that no request waits out its
//! time behind the others on a slow one.
//!
//! Invariant: one request always fits, however large it is.

use std::time::Duration;

/// The size of the window at the start of a batch, in bytes.
const START_BYTES: usize = 256 << 10;
/// The largest window, in bytes: half of what the client library accepts in flight.
const BYTES_MAX: usize = 32 << 20;
/// The estimated bytes of a request or a reply in addition to its key and value.
const OVERHEAD_BYTES: usize = 128;
/// The assumed length of a value before any has been read, in bytes.
const FIRST_VALUE_BYTES: usize = 1 << 20;

/// The bytes in flight, and their limit.
#[derive(Debug)]
pub(super) struct ByteWindow {
    limit: usize,
    used: usize,
    /// The expected length of a value in a reply: a decaying maximum of the latest values that were read.
    value_bytes: usize,
    timeout: Duration,
}

impl ByteWindow {
    /// `timeout` applies to each request. `reads` says that the replies have values.
    pub(super) fn new(timeout: Duration, reads: bool) -> Self {
        Self { limit: START_BYTES, used: 0, value_bytes: if reads { FIRST_VALUE_BYTES } else { 0 }, timeout }
    }

    /// Reserves room for a request with `bytes` of key and value, and for its reply. Returns the reserved bytes, or
    /// `None` if the request does not fit.
    pub(super) fn take(&mut self, bytes: usize) -> Option<usize> {
        let bytes = bytes + self.value_bytes + OVERHEAD_BYTES;
        (self.used == 0 || self.used + bytes <= self.limit).then(|| {
            self.used += bytes;
            bytes
        })
    }

    /// Releases the `bytes` of a request that took `time` and returned a value of `value_bytes`, and adapts the limit.
    /// The limit doubles with each round trip while replies are quick and at least half of it is used. It halves with
    /// each round trip while replies are slow.
    pub(super) fn give_back(&mut self, bytes: usize, time: Duration, value_bytes: usize) {
        if time > self.timeout / 4 {
            self.limit = self.limit.saturating_sub(bytes / 2);
        } else if time < self.timeout / 16 && 2 * self.used >= self.limit {
            self.limit = (self.limit + bytes).min(BYTES_MAX);
        }
        self.used -= bytes;
        self.value_bytes = value_bytes.max(self.value_bytes / 8 * 7);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(5);

    /// Sends requests over a link. Returns the longest time that one took, and the time for all.
    fn send(sizes: impl Iterator<Item = usize>, bytes_per_second: f64, reads: bool) -> (Duration, Duration) {
        let (mut window, mut flying) =
            (ByteWindow::new(TIMEOUT, reads), VecDeque::<(usize, Duration, Duration, usize)>::new());
        let (mut now, mut link_free, mut longest) = (Duration::ZERO, Duration::ZERO, Duration::ZERO);
        for size in sizes {
            let taken = loop {
                if let Some(taken) = (flying.len() < 256).then(|| window.take(if reads { 0 } else { size })).flatten() {
                    break taken;
                }
                let (taken, sent, answered, size) = flying.pop_front().expect("one request always fits");
                now = now.max(answered);
                window.give_back(taken, now - sent, if reads { size } else { 0 });
                assert!(window.used <= BYTES_MAX);
            };
            link_free = link_free.max(now) + Duration::from_secs_f64(size as f64 / bytes_per_second);
            let answered = link_free + Duration::from_millis(10);
            flying.push_back((taken, now, answered, size));
            longest = longest.max(answered - now);
        }
        (longest, link_free)
    }

    #[test]
    fn no_request_waits_out_its_time_and_the_link_is_used() {
        for (rate, reads) in [1e6, 1e7, 1e9].into_iter().flat_map(|rate| [(rate, false), (rate, true)]) {
            let (longest, total) = send(std::iter::repeat_n(1_000_000, 400), rate, reads);
            assert!(
                longest < TIMEOUT / 2 && total.as_secs_f64() < 1.3 * 400e6 / rate,
                "{rate}: {longest:?}, {total:?}"
            );
        }
        let small_then_large = std::iter::repeat_n(100, 50_000).chain(std::iter::repeat_n(1_000_000, 100));
        assert!(send(small_then_large, 1e6, false).0 < TIMEOUT / 2);
    }
}
