//! The files of the production disk, through io_uring or through threads. No other part knows the difference.
//!
//! A disk that pauses for 100 ms also holds up the commit of its file system's journal. A rename waits for that commit,
//! and so can a read or write that changes the time of its file. On the shard's thread, that would stop all its groups.
//! So calls by name go to a helper thread, writes that may sleep go to a kernel worker, and reads change no time.
//!
//! Invariants: a file that this process did not make is written to only when its lock is held. A read or write is whole,
//! or an error. A flush is never tried again: after its failure, the kernel may have dropped the bytes.
//! This module knows nothing of logs or snapshots.

use std::cell::Cell;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::fd::AsFd;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use ::glommio::allocate_dma_buffer_global;
use ::glommio::io::{Directory, DmaFile, OpenOptions};
use rustix::fs::{FallocateFlags, OFlags};

use super::errors::{Short, from_glommio};
use super::host::{DiskHost, Lane};
use super::plain::{PlainFile, on_thread};
use crate::buffer::Buffer;
use crate::directory::checks::{OpenError, check_direct_io, is_polled, lacks_direct_io};
use crate::directory::lock::try_lock;
use crate::directory::mounts::write_may_sleep;
use crate::directory::opening::{OnProgress, OpenProgress};

/// Aligned memory for direct I/O.
pub type DmaBuffer = ::glommio::io::DmaBuffer;

/// Pause between two tries to lock a file.
const LOCK_PAUSE: Duration = Duration::from_millis(10);
/// The most retries of a read or write that makes no progress. The pause doubles from 1 ms, so they take 255 ms in
/// total.
const RETRIES_MAX: u32 = 8;
/// A short write is resumed at a multiple of this many bytes, because direct I/O must be aligned.
const SECTOR_BYTES: usize = 512;

/// Returns a buffer of `length` bytes that holds `start`, followed by zeros.
pub(crate) fn padded(start: &[u8], length: usize) -> Rc<DmaBuffer> {
    let mut buffer = allocate_dma_buffer_global(length);
    let (head, rest) = buffer.as_bytes_mut().split_at_mut(start.len());
    head.copy_from_slice(start);
    rest.fill(0);
    Rc::new(buffer)
}

/// Opens, reads and writes the files of one directory.
#[derive(Clone, Copy)]
#[cfg_attr(test, derive(Default))]
pub(crate) struct Backend {
    /// `None` on a bare executor of glommio.
    pub(crate) host: Option<&'static dyn DiskHost>,
    /// Whether the disk has poll queues. Only glommio has a ring that polls.
    is_polled: bool,
    /// Whether even an overwrite of a segment may sleep on this mount.
    log_may_sleep: bool,
}

impl Backend {
    /// Checks that a log with such blocks can be written in the directory.
    pub(crate) fn new(host: Option<&'static dyn DiskHost>, dir: &Path, block_bytes: usize) -> Result<Self, OpenError> {
        if let Some(file_system) = crate::directory::mounts::ignored_flushes(dir) {
            return Err(OpenError::IgnoresFlushes { directory: dir.to_owned(), file_system });
        }

        let backend = Self { host, is_polled: is_polled(dir), log_may_sleep: write_may_sleep(dir) };
        if backend.threads().is_none() || !lacks_direct_io(dir) {
            check_direct_io(dir, block_bytes)?;
        }
        Ok(backend)
    }

    fn threads(self) -> Option<&'static dyn DiskHost> {
        self.host.filter(|host| !host.has_io_uring())
    }

    /// Whether the writes of this lane go to a kernel worker. That costs a wake-up, which only the log has to avoid.
    fn may_sleep(self, lane: Lane) -> bool {
        lane == Lane::Background || self.log_may_sleep
    }

    /// The host, if it performs the writes and flushes of this lane itself; `None` if glommio does.
    pub(crate) fn host_of(self, lane: Lane) -> Option<&'static dyn DiskHost> {
        // glommio tries each write on this thread, so it only gets those that are safe and gain by its polling.
        self.host.filter(|_| self.may_sleep(lane) || !self.is_polled)
    }

    pub(crate) async fn sleep(self, time: Duration) {
        match self.host {
            Some(host) => host.sleep(time).await,
            None => ::glommio::timer::sleep(time).await,
        }
    }

    /// Makes a call that may sleep in the file system, while the shard goes on. So other operations run meanwhile.
    async fn blocking<T: Send + 'static>(self, path: &Path, call: impl FnOnce(&Path) -> T + Send + 'static) -> T {
        let path = path.to_owned();
        let call = move || call(&path);

        match self.host {
            // glommio can lose the wake-up from its helper thread. The host bounds each sleep, so that only delays.
            Some(host) if host.has_io_uring() => ::glommio::executor().spawn_blocking(call).await,
            Some(host) => on_thread(host, Lane::Background, call).await,
            // A bare executor runs no shard, and nothing would wake it after such a loss.
            None => call(),
        }
    }

    pub(crate) async fn rename(self, from: &Path, to: &Path) -> io::Result<()> {
        let to = to.to_owned();
        self.blocking(from, |from| fs::rename(from, to)).await
    }

    /// Removes a file. Close it first: otherwise the last close frees its space, on the shard's thread.
    pub(crate) async fn remove(self, path: &Path) -> io::Result<()> {
        self.blocking(path, |path| fs::remove_file(path)).await
    }

    /// Truncates a file to nothing.
    pub(crate) async fn empty(self, path: &Path) -> io::Result<()> {
        self.blocking(path, |path| File::options().write(true).open(path)?.set_len(0)).await
    }

    pub(crate) async fn has(self, path: &Path) -> io::Result<bool> {
        self.blocking(path, Path::try_exists).await
    }

    pub(crate) async fn size_of(self, path: &Path) -> io::Result<u64> {
        self.blocking(path, |path| Ok(fs::metadata(path)?.len())).await
    }

    /// The bytes that this process may still use on the volume of `path`.
    pub(crate) async fn free_bytes(self, path: &Path) -> io::Result<u64> {
        let volume = self.blocking(path, |path| rustix::fs::statvfs(path)).await?;
        Ok(volume.f_bavail * volume.f_frsize)
    }

    pub(crate) async fn open(self, path: &Path, flags: OFlags) -> io::Result<DiskFile> {
        if let Some(host) = self.threads() {
            return Ok(DiskFile::new(Handle::Plain(PlainFile::open(host, path, flags).await?), self));
        }

        // A read would put its time of access into the journal. Only the owner of a file may turn that off.
        if !flags.contains(OFlags::WRONLY) {
            match self.open_in_glommio(path, flags | OFlags::NOATIME).await {
                Err(error) if error.raw_os_error() == Some(libc::EPERM) => {}
                opened => return opened,
            }
        }
        self.open_in_glommio(path, flags).await
    }

    async fn open_in_glommio(self, path: &Path, flags: OFlags) -> io::Result<DiskFile> {
        let mut options = OpenOptions::new();
        options.read(!flags.contains(OFlags::WRONLY)).write(flags.intersects(OFlags::WRONLY | OFlags::RDWR));
        let opened = options.custom_flags(flags.bits().cast_signed()).dma_open(path).await;
        Ok(DiskFile::new(Handle::Glommio(Rc::new(opened.map_err(from_glommio)?)), self))
    }

    /// Creates a new file. An existing one is unlinked first, because a dead process may still have writes in flight to it.
    pub(crate) async fn create_anew(self, path: &Path) -> io::Result<DiskFile> {
        match self.remove(path).await {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => self.open(path, OFlags::WRONLY | OFlags::CREATE | OFlags::TRUNC).await,
        }
    }

    pub(crate) async fn open_dir(self, path: &Path) -> io::Result<DirectoryHandle> {
        match self.threads() {
            Some(host) => PlainFile::open(host, path, OFlags::DIRECTORY).await.map(DirectoryHandle::Plain),
            None => Directory::open(path).await.map(DirectoryHandle::Glommio).map_err(from_glommio),
        }
    }

    /// Pauses before a retry, or returns the error if it is permanent or no retries are left. Even a healthy disk can
    /// return `EAGAIN`, or transfer only part of the bytes.
    async fn before_retry(self, what: &str, error: io::Error, retries: &mut u32) -> io::Result<()> {
        let is_short = error.get_ref().is_some_and(|cause| cause.is::<Short>());
        let may_pass = is_short || matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted);
        if !may_pass || *retries == RETRIES_MAX {
            return Err(error);
        }
        self.host.inspect(|host| host.on_retry(format!("a {what} was tried again: {error}")));
        self.sleep(Duration::from_millis(1 << *retries)).await;
        *retries += 1;
        Ok(())
    }
}

/// An open directory.
pub(crate) enum DirectoryHandle {
    Glommio(Directory),
    Plain(PlainFile),
}

impl DirectoryHandle {
    /// Makes the names of its files durable.
    pub(crate) async fn sync(&self) -> io::Result<()> {
        match self {
            Self::Glommio(dir) => dir.sync().await.map_err(from_glommio),
            Self::Plain(dir) => dir.call(Lane::Background, File::sync_all).await,
        }
    }
}

/// An open file. Its clones share one descriptor, and so its lock.
#[derive(Clone)]
pub(crate) struct DiskFile {
    handle: Handle,
    backend: Backend,
    /// Whether a write through this descriptor has ended.
    is_written: Rc<Cell<bool>>,
}

#[derive(Clone)]
enum Handle {
    Glommio(Rc<DmaFile>),
    Plain(PlainFile),
}

impl DiskFile {
    fn new(handle: Handle, backend: Backend) -> Self {
        Self { handle, backend, is_written: Rc::default() }
    }

    pub(crate) async fn write(&self, lane: Lane, bytes: &Rc<DmaBuffer>, offset: u64) -> io::Result<()> {
        let mut rest = Rc::clone(bytes);
        let mut retries = 0;
        loop {
            let done = bytes.len() - rest.len();
            let error = match self.write_once(lane, Rc::clone(&rest), offset + done as u64).await {
                Ok(count) if count == rest.len() => {
                    self.is_written.set(true);
                    return Ok(());
                }
                // If a short write has a cause, such as a full disk, Linux reports it with the next one.
                Ok(count) => {
                    if count >= SECTOR_BYTES {
                        let unwritten = &rest.as_bytes()[count - count % SECTOR_BYTES..];
                        rest = padded(unwritten, unwritten.len());
                        retries = 0;
                    }
                    io::Error::new(
                        ErrorKind::WriteZero,
                        Short { done: (done + count) as u64, expected: bytes.len() as u64 },
                    )
                }
                Err(error) => error,
            };
            self.backend.before_retry("write", error, &mut retries).await?;
        }
    }

    async fn write_once(&self, lane: Lane, bytes: Rc<DmaBuffer>, offset: u64) -> io::Result<usize> {
        // Even with `lazytime`, ext4 journals the first write to a file that it has read from the disk, as after a reboot:
        // `ext4_iget` marks its `i_version` as queried. So that write takes the way of those that may sleep.
        let way = if self.is_written.get() { lane } else { Lane::Background };

        match (&self.handle, self.backend.host_of(way)) {
            (Handle::Glommio(file), Some(host)) => {
                host.write(Rc::clone(file), bytes, offset, self.backend.may_sleep(way)).await
            }
            (Handle::Glommio(file), None) => file.write_rc_at(bytes, offset).await.map_err(from_glommio),
            (Handle::Plain(file), _) => file.write(lane, bytes.as_bytes(), offset).await,
        }
    }

    /// `fdatasync`.
    pub(crate) async fn flush(&self, lane: Lane) -> io::Result<()> {
        match (&self.handle, self.backend.host_of(lane)) {
            (Handle::Glommio(file), Some(host)) => host.flush(Rc::clone(file)).await.map(drop),
            (Handle::Glommio(file), None) => file.fdatasync().await.map_err(from_glommio),
            (Handle::Plain(file), _) => file.call(lane, File::sync_data).await,
        }
    }

    pub(crate) async fn read(&self, offset: u64, length: usize) -> io::Result<Buffer> {
        let mut retries = 0;
        loop {
            let read = match &self.handle {
                Handle::Glommio(file) => {
                    file.read_at_aligned(offset, length).await.map(Buffer::Read).map_err(from_glommio)
                }
                Handle::Plain(file) => file.read(offset, length).await.map(|bytes| Buffer::Write(Rc::new(bytes))),
            };
            let error = match read {
                Ok(bytes) if bytes.as_ref().len() == length => return Ok(bytes),
                Ok(bytes) => {
                    let short = Short { done: bytes.as_ref().len() as u64, expected: length as u64 };
                    let error = io::Error::new(ErrorKind::UnexpectedEof, short);
                    if self.size().await? < offset + length as u64 {
                        return Err(error);
                    }
                    error
                }
                Err(error) => error,
            };
            self.backend.before_retry("read", error, &mut retries).await?;
        }
    }

    /// Reserves the first `bytes`, if the file system can do that.
    pub(crate) async fn preallocate(&self, bytes: u64, flags: FallocateFlags) -> io::Result<()> {
        let reserved = match &self.handle {
            Handle::Glommio(file) => {
                file.pre_allocate(bytes, flags.contains(FallocateFlags::KEEP_SIZE)).await.map_err(from_glommio)
            }
            Handle::Plain(file) => {
                file.call(Lane::Background, move |file| Ok(rustix::fs::fallocate(file, flags, 0, bytes)?)).await
            }
        };
        reserved.or_else(|error| if error.raw_os_error() == Some(libc::EOPNOTSUPP) { Ok(()) } else { Err(error) })
    }

    pub(crate) async fn size(&self) -> io::Result<u64> {
        match &self.handle {
            Handle::Glommio(file) => file.file_size().await.map_err(from_glommio),
            Handle::Plain(file) => file.call(Lane::Background, |file| Ok(file.metadata()?.len())).await,
        }
    }

    /// Truncates the file to `bytes`. glommio does this on its helper thread, like a call of [`Backend::blocking`].
    pub(crate) async fn truncate(&self, bytes: u64) -> io::Result<()> {
        match &self.handle {
            Handle::Glommio(file) => file.truncate(bytes).await.map_err(from_glommio),
            Handle::Plain(file) => file.call(Lane::Background, move |file| file.set_len(bytes)).await,
        }
    }

    /// Closes the descriptor, unless a clone still has it.
    pub(crate) async fn close(self) -> io::Result<()> {
        match self.handle {
            Handle::Glommio(file) => _ = file.close_rc().await.map_err(from_glommio)?,
            Handle::Plain(file) => file.close().await,
        }
        Ok(())
    }

    /// Waits for the lock of the file, which stays held while an earlier process has writes in flight to it.
    pub(crate) async fn lock_when_written(&self, name: &str, on_progress: OnProgress<'_>) -> io::Result<()> {
        let descriptor = match &self.handle {
            Handle::Glommio(file) => file.as_fd(),
            Handle::Plain(plain) => plain.file.as_fd(),
        };
        let mut tries = 0;
        while !try_lock(descriptor)? {
            tries += 1;
            on_progress(OpenProgress::Waiting { file: name, tries });
            self.backend.sleep(LOCK_PAUSE).await;
        }
        Ok(())
    }

    /// Waits for direct writes of a process that held no lock on the file. Preallocating allocated space changes nothing,
    /// but waits for direct writes on ext4 and XFS. The wait comes first, so an error (as on a full XFS) can be ignored.
    pub(crate) async fn wait_for_direct_writes(&self, bytes: u64) {
        if bytes > 0 {
            self.preallocate(bytes, FallocateFlags::KEEP_SIZE).await.ok();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::super::host::Task;
    use super::*;

    /// Writes through glommio, and notes for each write whether it was told that it may sleep.
    #[derive(Default)]
    struct NotingHost(RefCell<Vec<bool>>);

    impl DiskHost for NotingHost {
        fn spawn(&self, task: Task<()>, _: bool) {
            ::glommio::spawn_local(task).detach();
        }

        fn sleep(&self, time: Duration) -> Task<()> {
            Box::pin(::glommio::timer::sleep(time))
        }

        fn pause(&self, time: Duration) -> Task<()> {
            self.sleep(time)
        }

        fn on_retry(&self, _: String) {}

        fn has_io_uring(&self) -> bool {
            true
        }

        fn write(&self, file: Rc<DmaFile>, bytes: Rc<DmaBuffer>, at: u64, may_sleep: bool) -> Task<io::Result<usize>> {
            self.0.borrow_mut().push(may_sleep);
            Box::pin(async move { file.write_rc_at(bytes, at).await.map_err(from_glommio) })
        }

        fn flush(&self, file: Rc<DmaFile>) -> Task<io::Result<usize>> {
            Box::pin(async move { file.fdatasync().await.map(|()| 0).map_err(from_glommio) })
        }

        fn on_thread(&self, _: Lane, call: Box<dyn FnOnce() + Send>) -> Task<()> {
            Box::pin(async move { call() })
        }
    }

    #[test]
    #[ignore = "needs io_uring"]
    fn only_the_first_write_to_a_file_leaves_io_uring_to_a_worker_on_a_safe_mount() {
        let directory = tempfile::tempdir().unwrap();
        let host: &NotingHost = Box::leak(Box::default());
        let backend = Backend { host: Some(host), is_polled: false, log_may_sleep: false };

        ::glommio::LocalExecutor::default().run(async {
            let file = backend.open(&directory.path().join("log"), OFlags::WRONLY | OFlags::CREATE).await.unwrap();
            for _ in 0..3 {
                file.clone().write(Lane::Log, &padded(&[], 4_096), 0).await.unwrap();
            }
            file.close().await.unwrap();
        });

        assert_eq!(*host.0.borrow(), [true, false, false]);
    }
}
