//! The receive buffers that hold admitted requests, and those that wait for their next use.
//!
//! A write costs a few additions and one comparison.
//! Invariant: a buffer is reused only when no request refers to it.

use std::rc::Rc;

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::status_report::Counters;

/// Limit on the memory of spare buffers: enough for a thousand connections with a write in flight each. Buffers are
/// reused because a new one must be zeroed, which costs more than a put.
const SPARE_BYTES_MAX: u64 = 32 << 20;

/// The buffers of a shard that no connection owns.
#[derive(Debug, Default)]
pub(in crate::shard) struct RequestBuffers {
    spare: Vec<Rc<ReceiveBuffer>>,
    spare_bytes: usize,
    held: Vec<Rc<ReceiveBuffer>>,
    held_bytes: usize,
}

impl RequestBuffers {
    /// An unshared buffer, reused if possible.
    pub(in crate::shard) fn take(&mut self, counters: &mut Counters) -> Rc<ReceiveBuffer> {
        counters.buffers_allocated += u64::from(self.spare.is_empty());
        let spare = self.spare.pop().inspect(|buffer| self.spare_bytes -= buffer.capacity());
        debug_assert!(spare.as_ref().is_none_or(|buffer| Rc::strong_count(buffer) == 1), "no request refers to it");
        spare.unwrap_or_else(|| Rc::new(ReceiveBuffer::new()))
    }

    /// Takes a buffer back after its requests were admitted. It is held for as long as writes refer to it.
    pub(in crate::shard) fn hold(&mut self, mut buffer: Rc<ReceiveBuffer>) {
        if let Some(unused) = Rc::get_mut(&mut buffer) {
            unused.clear();
            self.spare_bytes += buffer.capacity();
            return self.spare.push(buffer);
        }
        self.held_bytes += buffer.capacity();
        self.held.push(buffer);
    }

    /// The memory of the buffers that requests may refer to.
    #[inline]
    pub(in crate::shard) fn held_bytes(&self) -> u64 {
        self.held_bytes as u64
    }

    /// The memory of all buffers.
    pub(in crate::shard) fn bytes(&self) -> usize {
        self.held_bytes + self.spare_bytes
    }

    /// Takes back the buffers that no request refers to any more. It keeps up to `spare_bytes_max` of them.
    pub(in crate::shard) fn reclaim(&mut self, spare_bytes_max: u64) {
        for mut buffer in self.held.extract_if(.., |buffer| Rc::strong_count(buffer) == 1) {
            Rc::get_mut(&mut buffer).into_iter().for_each(ReceiveBuffer::clear);
            self.held_bytes -= buffer.capacity();
            self.spare_bytes += buffer.capacity();
            self.spare.push(buffer);
        }
        while self.spare_bytes as u64 >= spare_bytes_max.min(SPARE_BYTES_MAX)
            && let Some(buffer) = self.spare.pop()
        {
            self.spare_bytes -= buffer.capacity();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Holds a write of each of `count` connections, and ends them all. Returns the buffers that had to be allocated.
    fn round(buffers: &mut RequestBuffers, count: usize, spare_bytes_max: u64) -> u64 {
        let mut counters = Counters::default();
        let write = |_| {
            let mut buffer = buffers.take(&mut counters);
            let unshared = Rc::get_mut(&mut buffer).unwrap();
            assert!(unshared.filled().is_empty());
            unshared.spare(32 << 10);
            unshared.fill(100);
            buffers.hold(Rc::clone(&buffer));
            buffer
        };
        let writes: Vec<_> = (0..count).map(write).collect();
        buffers.reclaim(spare_bytes_max);
        assert_eq!(buffers.held_bytes(), count as u64 * (32 << 10));
        drop(writes);
        buffers.reclaim(spare_bytes_max);
        assert_eq!(buffers.held_bytes(), 0);
        counters.buffers_allocated
    }

    #[test]
    fn the_buffers_of_many_connections_are_reused_within_a_bound() {
        let mut buffers = RequestBuffers::default();
        assert_eq!([round(&mut buffers, 1_000, u64::MAX), round(&mut buffers, 1_000, u64::MAX)], [1_000, 0]);
        round(&mut buffers, 2_000, u64::MAX);
        assert!(buffers.bytes() as u64 <= SPARE_BYTES_MAX);
        round(&mut buffers, 10, 1 << 20);
        assert!(buffers.bytes() <= 1 << 20);
    }

    #[test]
    fn a_buffer_without_a_write_is_free_at_once() {
        let (mut buffers, mut counters) = (RequestBuffers::default(), Counters::default());
        for _ in 0..3 {
            let mut buffer = buffers.take(&mut counters);
            Rc::get_mut(&mut buffer).unwrap().extend(b"a read");
            buffers.hold(buffer);
        }
        assert_eq!((counters.buffers_allocated, buffers.held_bytes(), buffers.bytes()), (1, 0, 6));
    }
}
