//! A file without io_uring: each operation is a blocking system call on a thread of the host.
//!
//! Invariants: a call owns its handle and its bytes, so the file stays locked until a write has ended, also if its task
//! is gone. A read returns what the disk holds, also without direct I/O.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::{Arc, mpsc};

use ::glommio::allocate_dma_buffer_global;
use ::glommio::io::DmaBuffer;
use rustix::fs::{Advice, Mode, OFlags};
use rustix::io::Errno;

use super::host::{DiskHost, Lane};

/// The alignment of memory that every disk accepts.
const PAGE_BYTES: usize = 4_096;

/// An open file or directory.
#[derive(Clone)]
pub(crate) struct PlainFile {
    pub(crate) file: Arc<File>,
    host: &'static dyn DiskHost,
    is_direct: bool,
}

/// Runs a blocking call on a thread of the host, and returns its result.
pub(crate) async fn on_thread<T: Send + 'static>(
    host: &dyn DiskHost,
    lane: Lane,
    call: impl FnOnce() -> T + Send + 'static,
) -> T {
    let (sender, result) = mpsc::sync_channel(1);
    host.on_thread(lane, Box::new(move || _ = sender.send(call()))).await;
    result.try_recv().expect("the call has ended")
}

/// Allocates memory and returns it with a page-aligned range of `length` bytes in it. glommio's own buffers cannot be
/// used here, because they cannot leave their thread.
fn aligned(length: usize) -> (Vec<u8>, Range<usize>) {
    let memory = vec![0; PAGE_BYTES + length];
    let start = memory.as_ptr().align_offset(PAGE_BYTES);
    (memory, start..start + length)
}

impl PlainFile {
    /// Opens it for direct I/O if the file system has that.
    pub(crate) async fn open(host: &'static dyn DiskHost, path: &Path, flags: OFlags) -> io::Result<Self> {
        let path = path.to_owned();
        let open = move || {
            let open = |flags| rustix::fs::open(&path, flags | OFlags::CLOEXEC, Mode::from_raw_mode(0o666));
            match open(flags | OFlags::DIRECT) {
                Err(Errno::INVAL) => open(flags).map(|file| (file, false)),
                opened => opened.map(|file| (file, true)),
            }
        };
        let (file, is_direct) = on_thread(host, Lane::Background, open).await?;
        Ok(Self { file: Arc::new(file.into()), host, is_direct })
    }

    pub(crate) async fn call<T: Send + 'static>(
        &self,
        lane: Lane,
        call: impl FnOnce(&File) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let file = Arc::clone(&self.file);
        on_thread(self.host, lane, move || call(&file)).await
    }

    pub(crate) async fn write(&self, lane: Lane, bytes: &[u8], offset: u64) -> io::Result<usize> {
        let (mut memory, range) = aligned(bytes.len());
        memory[range.clone()].copy_from_slice(bytes);
        // Without direct I/O, flush each background write. Callers expect it to reach the disk at once, so that they
        // see its error and their pacing works.
        let writes_through = !self.is_direct && lane == Lane::Background;
        let write = move |file: &File| {
            let count = file.write_at(&memory[range], offset)?;
            if writes_through {
                file.sync_data()?;
            }
            Ok(count)
        };
        self.call(lane, write).await
    }

    pub(crate) async fn read(&self, offset: u64, length: usize) -> io::Result<DmaBuffer> {
        let (mut memory, range) = aligned(length);
        let (start, is_direct) = (range.start, self.is_direct);
        let read = move |file: &File| {
            if !is_direct {
                // After a failed flush, the cache keeps clean pages that the disk lacks (Rebello et al., ATC 2020).
                rustix::fs::fadvise(file, 0, None, Advice::DontNeed)?;
                rustix::fs::fadvise(file, 0, None, Advice::Random)?; // the next read would drop what is read ahead
            }
            let count = file.read_at(&mut memory[range], offset)?;
            memory.truncate(start + count);
            Ok(memory)
        };
        let memory = self.call(Lane::Background, read).await?;
        let mut buffer = allocate_dma_buffer_global(length.max(1));
        buffer.trim_to_size(memory.len() - start);
        buffer.as_bytes_mut().copy_from_slice(&memory[start..]);
        Ok(buffer)
    }

    /// Closing a deleted file frees its space, which may take long.
    pub(crate) async fn close(self) {
        on_thread(self.host, Lane::Background, move || drop(self.file)).await;
    }
}
