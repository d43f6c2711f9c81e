//! The write-ahead log of a shard: segmented files, direct I/O, group commit, shared by many groups.
//!
//! ```text
//!   begin_entry / put / finish_entry     append_record      append_hard_state
//!        (leader, in place)               (follower)          (terms, votes)
//!                \                            |                   /
//!                 +-------------------- open batch ---------------+
//!                                             | submit
//!                                      Disk (write + flush)
//!                                             | complete
//!                                     Durable per group, in order
//! ```
//!
//! The format and the decisions of recovery are in `FORMAT.md`. [`Wal`] decides and never waits; a [`Disk`] does the
//! I/O. The parts: [`record`] and [`batch`] define the encoding, [`recovery`] reads it, [`glommio`] and [`mem`] are the
//! disks, [`snapshots`] handles snapshot marks and files, [`inspect`] displays a directory.
//!
//! The host's duties:
//! 1. recover ([`recovery::Recovery`], or [`glommio::open`] which does it), then [`Wal::new`];
//! 2. append, and [`Wal::submit`] at the end of each turn;
//! 3. give every [`DiskCompletion`] to [`Wal::complete`] and pass on what became [`Durable`];
//! 4. call [`Wal::tick`] regularly: it retries what found the disk full, and confirms the end of an idle log;
//! 5. on [`WalError::Poisoned`] end the process at once; retry nothing.
//!
//! The WAL deliberately does not order entries of different groups, interpret terms, repair from peers or keep time.

mod buffer;
mod carry;
pub mod config;
mod directory;
pub mod disk;
mod disks;
mod error;
mod format;
pub mod inspect;
mod read;
pub mod recovery;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
pub mod snapshots;
mod space;
mod wal;
mod write;

pub use buffer::Buffer;
pub use carry::{Carried, LOST};
pub use config::{ValidConfig, WalConfig, WalConfigError, WalIdentity};
pub use directory::checks::{DSYNC, lacks_direct_io};
pub use directory::mounts::{Mount, ignored_flushes, mount_of};
pub use directory::opening;
pub use disk::{Disk, DiskCompletion, DiskError, DiskOperation, Done, FileName, FileNumber, Ticket};
pub use disks::{device as glommio, mem};
pub use error::{ReadError, SnapshotError, WalError};
pub use format::reach::{FILE_NAME as REACH_FILE_NAME, REMARK_BYTES_MAX, Reach};
pub use format::record::{Beginning, HardState, SnapshotMark};
pub use format::{batch, meta, record};
pub use read::reader::{ReadDone, ReadTicket};
pub use recovery::{Recovered, RecoveredEntry, RecoveredGroup, Recovery, RecoveryError};
pub use snapshots::files::SnapshotDone;
pub use snapshots::{SnapshotFile, SnapshotName};
pub use wal::{Appended, BatchSize, EntryBytes, RecordPlace, Stats, Wal};
pub use write::group_commit::Completed;
pub use write::open_batch::Durable;
