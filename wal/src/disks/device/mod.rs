//! The production disk: io_uring and direct I/O through glommio, or the same files through the threads of its host.
//!
//! ```text
//!   open --> opening --+
//!                      +--> log_directory: segments, wal.meta --> snapshots, zeros --> files --> glommio, host, plain
//!   GlommioDisk -------+
//! ```
//!
//! Each operation runs as a task on the shard's thread and puts its result into [`DiskCompletions`].
//! Invariants: a write completes only when its bytes are durable; the directory stays locked while the disk exists; an
//! operation reaches the file system only through `files`, which keeps the shard's thread from sleeping there.
//! This module decides nothing: [`Wal`](crate::Wal) says what to write and where.

mod errors;
mod files;
mod host;
mod log_directory;
mod measure;
mod opening;
mod plain;
mod snapshots;
mod zeros;

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use ::glommio::allocate_dma_buffer_global;

use self::errors::disk_error;
use self::files::Backend;
use self::log_directory::LogDirectory;
use self::snapshots::SnapshotDirectory;
use crate::buffer::Buffer;
use crate::config::ValidConfig;
use crate::directory::checks::{io_error, lock};
use crate::disk::{Disk, DiskCompletion, DiskError, DiskOperation, Done, FileNumber, Ticket};
use crate::format::record::{RecordError, RecordView};
use crate::recovery::Recovered;

pub use self::files::DmaBuffer;
pub use self::host::{DiskHost, Lane};
pub use self::log_directory::FlushMethod;
pub use self::measure::measure_with;
pub use self::measure::{Measured, measure};
pub use self::opening::FirstSegments;
pub use crate::directory::checks::{OpenError, check_direct_io, is_polled};
pub use crate::directory::mounts::file_system_of;
pub use crate::directory::opening::OnProgress;

/// Completed operations, which the host passes to [`Wal::complete`](crate::Wal::complete).
#[derive(Clone)]
pub struct DiskCompletions(Rc<Queue>);

struct Queue {
    ended: RefCell<VecDeque<DiskCompletion>>,
    notify: Box<dyn Fn()>,
    host: Option<&'static dyn DiskHost>,
}

impl DiskCompletions {
    /// A queue that calls `notify` for each completion, on the executor that runs the disk.
    pub fn new(notify: impl Fn() + 'static) -> Self {
        Self(Rc::new(Queue { ended: RefCell::default(), notify: Box::new(notify), host: None }))
    }

    /// Like [`Self::new`], for a disk whose tasks and writes are run by `host`.
    pub fn of_host(notify: impl Fn() + 'static, host: &'static dyn DiskHost) -> Self {
        Self(Rc::new(Queue { ended: RefCell::default(), notify: Box::new(notify), host: Some(host) }))
    }

    /// Takes the next completion.
    #[must_use]
    pub fn pop(&self) -> Option<DiskCompletion> {
        self.0.ended.borrow_mut().pop_front()
    }

    /// Runs an operation as a task, and queues its result.
    fn spawn(
        &self,
        ticket: Ticket,
        uses_glommio: bool,
        operation: impl Future<Output = Result<Done, DiskError>> + 'static,
    ) {
        let queue = Rc::clone(&self.0);
        let task = async move {
            let result = operation.await;
            queue.ended.borrow_mut().push_back(DiskCompletion { ticket, result });
            (queue.notify)();
        };
        match self.0.host {
            Some(host) => host.spawn(Box::pin(task), uses_glommio),
            None => _ = ::glommio::spawn_local(task).detach(),
        }
    }
}

/// The disk of one shard.
pub struct GlommioDisk {
    dir: Rc<LogDirectory>,
    completions: DiskCompletions,
}

/// An opened WAL directory.
pub struct Opened {
    /// The disk to give to the [`Wal`](crate::Wal).
    pub disk: GlommioDisk,
    /// The recovered contents of the log.
    pub recovered: Recovered,
}

/// Opens the WAL in `directory`, or creates it, and recovers it. Call it on the executor that will run the WAL.
///
/// It waits, without a time limit, for pending writes of an earlier process. It calls `on_progress` after each step.
///
/// # Errors
/// The WAL cannot be used. Each error names the remedy.
pub async fn open(
    directory: &Path,
    config: &ValidConfig,
    flush_method: FlushMethod,
    completions: DiskCompletions,
    on_progress: OnProgress<'_>,
) -> Result<Opened, OpenError> {
    open_with(FirstSegments::Required, directory, config, flush_method, completions, on_progress).await
}

/// Like [`open`], but says whether a log with too few segments must get them now.
///
/// # Errors
/// The WAL cannot be used.
pub async fn open_with(
    first_segments: FirstSegments,
    directory: &Path,
    config: &ValidConfig,
    flush_method: FlushMethod,
    completions: DiskCompletions,
    on_progress: OnProgress<'_>,
) -> Result<Opened, OpenError> {
    fs::create_dir_all(directory).map_err(io_error("create the directory", directory))?;
    let directory = &directory.canonicalize().map_err(io_error("open the directory", directory))?;
    if let Some(parent) = directory.parent() {
        File::open(parent).and_then(|parent| parent.sync_all()).map_err(io_error("flush the directory", parent))?;
    }
    let lock = lock(directory)?;
    let backend = Backend::new(completions.0.host, directory, config.block_bytes)?;
    let handle = Rc::new(backend.open_dir(directory).await.map_err(io_error("open the directory", directory))?);
    let mut opened = LogDirectory {
        path: directory.clone(),
        snapshots: SnapshotDirectory::new(directory.clone(), Rc::clone(&handle), backend),
        handle,
        config: config.clone(),
        flush_method,
        backend,
        files: RefCell::default(),
        reach: RefCell::default(),
        logged: Cell::new(0),
        _lock: lock.into(),
    };
    let recovered = opened.recover(first_segments, on_progress).await;
    let disk = GlommioDisk { dir: Rc::new(opened), completions };
    match recovered {
        Ok(recovered) => Ok(Opened { disk, recovered }),
        Err(error) => {
            disk.close().await; // otherwise the file locks would outlive the executor
            Err(error)
        }
    }
}

impl GlommioDisk {
    /// Calls `visit` with every live entry that recovery found, group by group in index order; reads one segment at a
    /// time.
    ///
    /// # Errors
    /// A read failed, or a record changed since recovery read it.
    pub async fn replay(&self, recovered: &Recovered, visit: &mut dyn FnMut(RecordView<'_>)) -> Result<(), OpenError> {
        let mut image = Vec::with_capacity(self.dir.config.segment_bytes as usize);
        for file in recovered.replay_order() {
            image.clear();
            self.dir.read_segment(file, |piece| image.extend_from_slice(piece)).await?;
            let changed = |error: RecordError| {
                io_error("replay", &self.dir.segment_path(file))(io::Error::other(error.to_string()))
            };
            recovered.replay_segment(file, &image, visit).map_err(changed)?;
        }
        Ok(())
    }

    /// Waits for the operations in flight, then releases the directory so that it can be reopened at once. Their
    /// completions stay in the queue. A disk that is dropped instead may keep its files locked until the process ends.
    pub async fn close(self) {
        while Rc::strong_count(&self.dir) > 1 {
            self.dir.backend.sleep(Duration::from_millis(1)).await;
        }
        for file in self.dir.files.take().into_iter().chain(self.dir.reach.take()) {
            file.close().await.ok(); // no I/O is in flight, so an error loses nothing
        }
    }

    /// Renames the directory durably, which blocks the thread. Returns `false` instead while an operation is in flight.
    ///
    /// # Errors
    /// The rename or the flush failed.
    pub fn rename(&mut self, to: &Path) -> io::Result<bool> {
        let Some(dir) = Rc::get_mut(&mut self.dir) else { return Ok(false) };
        fs::rename(&dir.path, to)?;
        dir.path = to.canonicalize()?;
        dir.snapshots = SnapshotDirectory::new(dir.path.clone(), Rc::clone(&dir.handle), dir.backend);
        dir.path.parent().map_or(Ok(()), |parent| File::open(parent)?.sync_all())?;
        Ok(true)
    }

    /// The queue that receives this disk's completions.
    #[must_use]
    pub fn completions(&self) -> DiskCompletions {
        self.completions.clone()
    }
}

impl Disk for GlommioDisk {
    fn allocate(&mut self, bytes: usize) -> Buffer {
        Buffer::Write(Rc::new(allocate_dma_buffer_global(bytes)))
    }

    fn submit(&mut self, operation: DiskOperation) {
        let dir = Rc::clone(&self.dir);
        if let DiskOperation::Write { ticket, file, offset, buffer, length } = operation {
            let uses_glommio = dir.backend.host_of(Lane::Log).is_none();
            let write = async move { dir.write(file, offset, buffer, length).await };
            return self.completions.spawn(ticket, uses_glommio, write);
        }
        // Pacing counts the log's writes from now on, not from when the task starts.
        let zeroing =
            dir.zeroing(if let DiskOperation::CreateSegment { room: space, .. } = operation { space } else { 0 });
        self.completions.spawn(operation.ticket(), true, async move {
            match operation {
                DiskOperation::Write { .. } => unreachable!("it has a task of its own, which is smaller"),
                DiskOperation::Read { file, offset, length, .. } => dir.read_blocks(file, offset, length).await,
                DiskOperation::CreateSegment { file, bytes: 0, .. } => {
                    dir.remove_segment(file).await.map(|()| Done::Removed)
                }
                DiskOperation::CreateSegment { file, .. } => {
                    dir.create_segment(file, zeroing, &|_| {}).await.map(|()| Done::Created)
                }
                DiskOperation::WriteSnapshot { snapshot, offset, buffer, .. } => {
                    dir.snapshots.write(snapshot, offset, buffer).await.map(|()| Done::Written)
                }
                DiskOperation::FinishSnapshot { snapshot, bytes, .. } => {
                    dir.snapshots.finish(snapshot, bytes).await.map(|()| Done::Finished)
                }
                DiskOperation::ReadSnapshot { snapshot, offset, length, .. } => {
                    dir.snapshots.read(snapshot, offset, length).await.map(Done::Read)
                }
                DiskOperation::RemoveSnapshot { snapshot, part, .. } => {
                    dir.snapshots.remove(snapshot, part, &|_| {}).await.map(|()| Done::Removed)
                }
            }
        });
    }

    fn write_reach(&mut self, ticket: Ticket, note: Vec<u8>) -> bool {
        let dir = Rc::clone(&self.dir);
        self.completions.spawn(ticket, true, async move {
            let written = dir.write_reach(&note).await;
            written
                .map(|()| Done::Written)
                .map_err(|error| disk_error("write wal.reach in the directory", FileNumber(0), error))
        });
        true
    }
}
