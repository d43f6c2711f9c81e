//! The receive buffers that hold admitted requests, and those that wait for their next use.
//!
//! Data path: additions, one comparison per write.
//! Invariant: a buffer is reused only when no request refers to it.

use std::rc::Rc;

use ringraft_net::buffer::ReceiveBuffer;

use crate::metrics::counters::Counters;

const SPARE_BUFFERS_MAX: usize = 64;

/// The buffers of a shard that no connection owns.
#[derive(Debug, Default)]
pub(super) struct RequestBuffers {
    spare: Vec<Rc<ReceiveBuffer>>,
    spare_bytes: usize,
    held: Vec<Rc<ReceiveBuffer>>,
    held_bytes: usize,
}

impl RequestBuffers {
    /// An unshared buffer, reused if possible.
    pub(super) fn take(&mut self, counters: &mut Counters) -> Rc<ReceiveBuffer> {
        counters.buffers_allocated += u64::from(self.spare.is_empty());
        let spare = self.spare.pop().inspect(|buffer| self.spare_bytes -= buffer.capacity());
        spare.unwrap_or_else(|| Rc::new(ReceiveBuffer::new()))
    }

    /// Keeps a buffer that requests may refer to.
    pub(super) fn hold(&mut self, buffer: Rc<ReceiveBuffer>) {
        self.held_bytes += buffer.capacity();
        self.held.push(buffer);
    }

    /// The memory of the buffers that requests may refer to.
    #[inline]
    pub(super) fn held_bytes(&self) -> u64 {
        self.held_bytes as u64
    }

    /// The memory of all buffers.
    pub(super) fn bytes(&self) -> usize {
        self.held_bytes + self.spare_bytes
    }

    /// Takes back the buffers that no request refers to any more. It keeps up to `spare_bytes_max` of them.
    pub(super) fn reclaim(&mut self, spare_bytes_max: u64) {
        self.held.retain_mut(|held| {
            let Some(buffer) = Rc::get_mut(held) else { return true };
            self.held_bytes -= buffer.capacity();
            if self.spare.len() < SPARE_BUFFERS_MAX && ((self.spare_bytes + buffer.capacity()) as u64) < spare_bytes_max
            {
                buffer.clear();
                self.spare_bytes += buffer.capacity();
                self.spare.push(Rc::clone(held));
            }
            false
        });
    }
}
