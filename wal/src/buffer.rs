//! The memory that a disk writes from and reads into.
//!
//! One type serves every disk, so that the WAL and the engine above it are not generic, and are compiled once.

use std::rc::Rc;

use ::glommio::io::{DmaBuffer, ReadResult};

/// Bytes on their way to or from a [`Disk`](crate::Disk).
#[derive(Debug)]
pub enum Buffer {
    /// Aligned memory for a direct write. Without io_uring, also the result of a read.
    Write(Rc<DmaBuffer>),
    /// The result of a direct read.
    Read(ReadResult),
    /// The memory of a disk that only exists in memory.
    Heap {
        /// The content.
        bytes: Vec<u8>,
        /// Lets such a disk count its live buffers by reference count.
        alive: Option<Rc<()>>,
    },
}

impl Buffer {
    /// The memory of an allocated buffer.
    ///
    /// # Panics
    /// If it is being written, or is the result of a direct read.
    #[inline]
    pub fn bytes_mut(&mut self) -> &mut [u8] {
        match self {
            Self::Write(memory) => Rc::get_mut(memory).expect("a buffer in flight is not written to").as_bytes_mut(),
            Self::Read(_) => unreachable!("the WAL fills buffers it allocated"),
            Self::Heap { bytes, .. } => bytes,
        }
    }

    /// Shortens an allocated buffer for good.
    ///
    /// # Panics
    /// As [`Buffer::bytes_mut`].
    pub fn trim(&mut self, length: usize) {
        match self {
            Self::Write(memory) => Rc::get_mut(memory).expect("a buffer in flight is not trimmed").trim_to_size(length),
            Self::Read(_) => unreachable!("the WAL trims buffers it allocated"),
            Self::Heap { bytes, .. } => bytes.truncate(length),
        }
    }
}

impl From<Vec<u8>> for Buffer {
    fn from(bytes: Vec<u8>) -> Self {
        Self::Heap { bytes, alive: None }
    }
}

impl AsRef<[u8]> for Buffer {
    #[inline]
    fn as_ref(&self) -> &[u8] {
        match self {
            Self::Write(memory) => memory.as_bytes(),
            Self::Read(result) => result,
            Self::Heap { bytes, .. } => bytes,
        }
    }
}
