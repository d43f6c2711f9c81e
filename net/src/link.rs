//! Link: the outgoing queue for a peer, and the backoff between connection attempts.
//!
//! A turn's frames for one peer, from all groups, are collected in one buffer and sent together. While the writer holds
//! that buffer, the next turn fills the other one.
//!
//! ```text
//!   turn: push, push, ... -> [ queued ]      take          -> writer: send
//!                            [ spare  ]   <- give_back
//! ```
//!
//! Frames with entries or snapshots are *bulk*. While the buffers hold a *burst*, further bulk waits in a line of its own, and
//! other frames overtake it. So on a full link a heartbeat waits for one burst, and not for the whole queue.
//!
//! Invariants:
//! - Bulk frames keep their order, and so do the other frames.
//! - Queued plus held bytes never exceed the limit, except for a single oversized frame.
//! - A frame that does not fit is dropped whole, counted, and reported once through [`Outgoing::take_overflow`], so
//!   that the Raft cores resend from what the peer acknowledged.
//! - When a connection breaks, its queue is discarded.
//!
//! This module does no I/O and knows no message types.

use rand::{Rng, SeedableRng, rngs::SmallRng};
use std::collections::VecDeque;
use std::time::Duration;

/// The maximum size of a burst, in bytes. A burst is also limited to the queue's capacity divided by [`BURSTS_MIN`].
const BURST_BYTES_MAX: usize = 1 << 20;
/// The minimum number of bursts that fit into a queue.
const BURSTS_MIN: usize = 32;

/// Outgoing bytes of one peer.
#[derive(Debug)]
pub struct Outgoing {
    queued: Vec<u8>,
    spare: Vec<u8>,
    held_bytes: usize,
    /// The bulk frames that wait for space in the buffers, and their total length.
    bulk: VecDeque<Vec<u8>>,
    bulk_bytes: usize,
    bytes_max: usize,
    overflow: bool,
    statistics: OutgoingStatistics,
}

/// Counters of an [`Outgoing`], since its start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OutgoingStatistics {
    /// Frames queued.
    pub frames: u64,
    /// Bytes queued.
    pub bytes: u64,
    /// Frames that did not fit or were queued for a connection that broke.
    pub dropped_frames: u64,
    /// Bytes dropped.
    pub dropped_bytes: u64,
    /// Buffers handed to the writer, one per send.
    pub sends: u64,
}

impl Outgoing {
    /// An empty queue for at most `bytes_max` bytes.
    #[must_use]
    pub fn new(bytes_max: usize) -> Self {
        Self {
            queued: Vec::new(),
            spare: Vec::new(),
            held_bytes: 0,
            bulk: VecDeque::new(),
            bulk_bytes: 0,
            bytes_max,
            overflow: false,
            statistics: OutgoingStatistics::default(),
        }
    }

    /// Queues the one frame that `encode` appends; `encode` must not touch earlier bytes. Returns `false` if the frame
    /// was dropped because it did not fit. An empty queue accepts even a frame larger than the limit.
    pub fn push(&mut self, encode: impl FnOnce(&mut Vec<u8>)) -> bool {
        let before = self.queued.len();
        encode(&mut self.queued);
        let bytes = self.queued.len() - before;
        let fits = self.admit(bytes, self.bytes(), self.bytes_max);
        if !fits {
            self.queued.truncate(before);
        }
        fits
    }

    /// Like [`Outgoing::push`], for a bulk frame. Waiting bulk frames leave one burst of the capacity free for other
    /// frames.
    pub fn push_bulk(&mut self, encode: impl FnOnce(&mut Vec<u8>)) -> bool {
        if self.bulk.is_empty() && self.bytes() < self.burst_bytes() {
            return self.push(encode);
        }
        let mut frame = Vec::new();
        encode(&mut frame);
        let fits = self.admit(frame.len(), self.bytes() + frame.len(), self.bytes_max - self.burst_bytes());
        if fits && !frame.is_empty() {
            frame.shrink_to_fit();
            self.bulk_bytes += frame.len();
            self.bulk.push_back(frame);
        }
        fits
    }

    fn burst_bytes(&self) -> usize {
        self.bytes_max.div_ceil(BURSTS_MIN).min(BURST_BYTES_MAX)
    }

    /// Decides whether a frame of `bytes` fits, and updates the counters. `total` is the queue's size including the
    /// frame. A frame that is alone in the queue always fits.
    fn admit(&mut self, bytes: usize, total: usize, total_max: usize) -> bool {
        if total > total_max && total > bytes {
            self.overflow = true;
            self.statistics.dropped_frames += 1;
            self.statistics.dropped_bytes += bytes as u64;
            return false;
        }
        self.statistics.frames += 1;
        self.statistics.bytes += bytes as u64;
        true
    }

    /// Bytes queued or held by the writer.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.queued.len() + self.held_bytes + self.bulk_bytes
    }

    /// Nothing is queued.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.queued.is_empty() && self.bulk.is_empty()
    }

    /// Hands the next bytes to the writer, which must return the buffer with [`Outgoing::give_back`]. Returns `None`
    /// if nothing is queued or the writer already holds a buffer.
    pub fn take(&mut self) -> Option<Vec<u8>> {
        if self.is_empty() || self.held_bytes > 0 {
            return None;
        }
        // Take at least one bulk frame, however many other frames are queued, so that bulk frames cannot starve.
        while let Some(frame) = self.bulk.pop_front() {
            self.bulk_bytes -= frame.len();
            self.queued.extend_from_slice(&frame);
            if self.bulk.front().is_some_and(|next| self.queued.len() + next.len() > self.burst_bytes()) {
                break;
            }
        }
        self.held_bytes = self.queued.len();
        self.statistics.sends += 1;
        Some(std::mem::replace(&mut self.queued, std::mem::take(&mut self.spare)))
    }

    /// The writer is done with a buffer; its memory is used again.
    pub fn give_back(&mut self, mut buffer: Vec<u8>) {
        buffer.clear();
        self.held_bytes = 0;
        self.spare = buffer;
    }

    /// Frees the memory that no queued byte needs.
    pub fn shrink(&mut self) {
        self.spare = Vec::new();
        if self.queued.capacity() > 2 * self.queued.len() {
            self.queued = self.queued.clone(); // an allocator may keep a block that shrinks
        }
    }

    /// Discards the queue after the connection broke. The writer must still return its buffer.
    pub fn disconnected(&mut self) {
        self.statistics.dropped_bytes += (self.queued.len() + self.bulk_bytes) as u64;
        self.statistics.dropped_frames += u64::from(!self.is_empty());
        self.bulk.clear();
        self.bulk_bytes = 0;
        self.queued.clear();
        self.overflow = false;
    }

    /// Whether a frame was dropped for want of space since the last call.
    pub fn take_overflow(&mut self) -> bool {
        std::mem::take(&mut self.overflow)
    }

    /// Counters.
    #[must_use]
    pub fn statistics(&self) -> OutgoingStatistics {
        self.statistics
    }
}

/// Exponential backoff with jitter from a seeded generator.
#[derive(Debug, Clone)]
pub struct Backoff {
    min_us: u64,
    max_us: u64,
    attempts: u32,
    random: SmallRng,
}

impl Backoff {
    /// Pauses from `min` to `max`; equal seeds give equal pauses.
    ///
    /// # Panics
    /// When `min` is zero or above `max`.
    #[must_use]
    pub fn new(min: Duration, max: Duration, seed: u64) -> Self {
        let micros = |duration: Duration| u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        let (min_us, max_us) = (micros(min), micros(max));
        assert!(min_us > 0 && min_us <= max_us, "backoff from {min:?} to {max:?}");
        Self { min_us, max_us, attempts: 0, random: SmallRng::seed_from_u64(seed) }
    }

    /// The next pause in microseconds: between 50% and 100% of a ceiling that doubles each time.
    pub fn next_us(&mut self) -> u64 {
        let ceiling = ceiling_us(self.min_us, self.max_us, self.attempts);
        self.attempts = self.attempts.saturating_add(1);
        jittered_us(ceiling, &mut self.random)
    }

    /// The next pause.
    pub fn next_pause(&mut self) -> Duration {
        Duration::from_micros(self.next_us())
    }

    /// Returns to the shortest pause after a success.
    pub fn reset(&mut self) {
        self.attempts = 0;
    }

    /// Pauses since the last reset.
    #[must_use]
    pub fn attempts(&self) -> u32 {
        self.attempts
    }
}

/// `min_us` doubled `attempts` times, at most `max_us`.
pub fn ceiling_us(min_us: u64, max_us: u64, attempts: u32) -> u64 {
    min_us.saturating_mul(1 << attempts.min(32)).min(max_us)
}

/// A random value between half of `ceiling_us` and `ceiling_us`, at least 1.
pub fn jittered_us(ceiling_us: u64, random: &mut SmallRng) -> u64 {
    (ceiling_us - ceiling_us / 2 + random.random_range(0..=ceiling_us / 2)).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_frame_overtakes_bulk_even_if_that_has_filled_the_queue() {
        let mut outgoing = Outgoing::new(BURSTS_MIN * 100);
        let accepted = (1..=100).take_while(|byte| outgoing.push_bulk(|out| out.extend([*byte; 100]))).count();
        assert_eq!(accepted, BURSTS_MIN - 1);
        assert!(outgoing.push(|out| out.push(0)));
        let mut sent: Vec<u8> = Vec::new();
        while let Some(buffer) = outgoing.take() {
            assert!(buffer.len() <= 201);
            sent.extend(&buffer);
            outgoing.give_back(buffer);
        }
        sent.dedup();
        assert_eq!(sent, [1, 0].into_iter().chain(2..=accepted as u8).collect::<Vec<u8>>());
        assert_eq!(outgoing.bytes(), 0);
    }

    #[test]
    fn frames_of_a_turn_go_in_one_buffer_while_another_is_out() {
        let mut outgoing = Outgoing::new(1000);
        assert!(outgoing.take().is_none());
        assert!(outgoing.push(|out| out.extend_from_slice(b"one")));
        assert!(outgoing.push(|out| out.extend_from_slice(b"two")));
        let held = outgoing.take().unwrap();
        assert_eq!(held, b"onetwo");
        assert!(outgoing.push(|out| out.extend_from_slice(b"three")));
        assert!(outgoing.take().is_none(), "one writer, in order");
        assert_eq!(outgoing.bytes(), 11);
        let address = held.as_ptr();
        outgoing.give_back(held);
        let held = outgoing.take().unwrap();
        assert_eq!(held, b"three");
        outgoing.give_back(held);
        outgoing.push(|out| out.push(1));
        let held = outgoing.take().unwrap();
        assert_eq!(held.as_ptr(), address, "the two buffers alternate");
    }

    #[test]
    fn the_bound_holds_and_drops_are_counted_and_reported_once() {
        let mut outgoing = Outgoing::new(10);
        assert!(outgoing.push(|out| out.extend_from_slice(&[0; 6])));
        let held = outgoing.take().unwrap();
        assert!(outgoing.push(|out| out.extend_from_slice(&[1; 4])));
        assert!(!outgoing.push(|out| out.push(2)), "held bytes count");
        assert!(outgoing.take_overflow());
        assert!(!outgoing.take_overflow());
        outgoing.give_back(held);
        assert_eq!(outgoing.take().unwrap(), [1; 4]);
        let statistics = outgoing.statistics();
        assert_eq!((statistics.frames, statistics.bytes, statistics.sends), (2, 10, 2));
        assert_eq!((statistics.dropped_frames, statistics.dropped_bytes), (1, 1));
    }

    #[test]
    fn a_frame_above_the_bound_goes_alone() {
        let mut outgoing = Outgoing::new(10);
        assert!(outgoing.push(|out| out.extend_from_slice(&[0; 20])));
        assert!(!outgoing.push(|out| out.push(2)));
    }

    #[test]
    fn a_broken_connection_forgets_what_was_queued() {
        let mut outgoing = Outgoing::new(100);
        outgoing.push(|out| out.extend_from_slice(&[0; 20]));
        outgoing.disconnected();
        assert!(outgoing.take().is_none());
        assert_eq!(outgoing.statistics().dropped_bytes, 20);
    }

    #[test]
    fn pauses_double_to_a_bound_and_repeat_with_the_seed() {
        let pauses = |seed| {
            let mut backoff = Backoff::new(Duration::from_millis(10), Duration::from_millis(500), seed);
            (0..12).map(|_| backoff.next_us()).collect::<Vec<_>>()
        };
        assert_eq!(pauses(7), pauses(7));
        assert_ne!(pauses(7), pauses(8));
        for (attempt, pause) in pauses(7).into_iter().enumerate() {
            let ceiling = (10_000u64 << attempt).min(500_000);
            assert!((ceiling / 2..=ceiling).contains(&pause), "attempt {attempt}: {pause}");
        }
    }
}
