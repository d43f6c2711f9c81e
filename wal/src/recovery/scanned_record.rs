//! What the scan of a segment keeps of each record.

use crate::locations::Location;
use crate::record::{Beginning, HardState, SnapshotMark};

/// One record of a batch, as far as the index needs it.
#[derive(Clone, Debug)]
pub(crate) enum ScannedRecord {
    /// `membership`: the payload of an entry that carries a configuration.
    Entry {
        group: u32,
        term: u64,
        index: u64,
        location: Location,
        membership: Option<Box<[u8]>>,
    },
    HardState {
        group: u32,
        state: HardState,
    },
    SnapshotMark {
        group: u32,
        mark: SnapshotMark,
        carried: bool,
    },
    Beginning {
        group: u32,
        beginning: Beginning,
        carried: bool,
    },
}
