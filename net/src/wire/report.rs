//! Reports that nodes exchange once a second over the links of shard 0: their status and that of the groups they lead.
//!
//! Invariants: a frame holds at most [`REPORT_GROUPS_MAX`] groups, and further groups go in further frames; a group is
//! reported only by its leader in that term.
//!
//! Reports are soft state: losing frames breaks nothing, and a receiver verifies anything that it relies on.

use super::archive::{self, WireError};
use crate::frame::{self, FrameKind};
use crate::limits::{ADDRESS_BYTES_MAX, TOPOLOGY_BYTES_MAX};
use rkyv::{Archive, Deserialize, Serialize};

/// Maximum number of groups in one frame.
pub const REPORT_GROUPS_MAX: usize = 1_024;

/// One group, as its leader sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
pub struct ReportedGroup {
    /// The group.
    pub group: u32,
    /// The leader's term.
    pub term: u64,
    /// Epoch of the topology the leader acts on.
    pub epoch: u64,
    /// Members with a vote, by the last configuration of the log.
    pub voters: Vec<u64>,
    /// Voters of the old configuration, during a membership change.
    pub outgoing: Vec<u64>,
    /// Members without a vote.
    pub learners: Vec<u64>,
    /// Index of the entry that brought this configuration; 0: it is older than the log.
    pub membership_index: u64,
    /// Members that have not caught up with the leader.
    pub behind: Vec<u64>,
    /// Term of the last committed entry.
    pub committed_term: u64,
    /// Its index.
    pub committed_index: u64,
}

/// The status of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
pub struct Report {
    /// The node.
    pub node: u64,
    /// Epoch of the topology it knows.
    pub epoch: u64,
    /// Its release.
    pub release: String,
    /// Requests per second in all its shards.
    pub requests_per_second: u64,
    /// Among the nodes that could lead a group, those with the highest priority do.
    pub leader_priority: u32,
    /// Some or all of the groups that the node leads.
    pub groups: Vec<ReportedGroup>,
    /// The topology's text, if the receiver may not know it; otherwise empty.
    pub topology: String,
    /// The node's HTTP address; empty if it has none.
    pub http_address: String,
    /// The node's gRPC address; empty if it has none.
    pub grpc_address: String,
}

impl Report {
    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, 0);
        archive::append(frame.bytes(), self, usize::MAX);
        frame.finish()
    }
}

/// Reads the head of a `Report` frame.
///
/// # Errors
/// The bytes are malformed, there are too many groups, or the topology or an address is too long.
pub fn view_report(bytes: &[u8]) -> Result<Report, WireError> {
    const NAME: &str = "report";
    let report = archive::access::<ArchivedReport>(bytes, NAME)?;
    let addresses = [&report.http_address, &report.grpc_address];
    if report.groups.len() > REPORT_GROUPS_MAX
        || report.topology.len() > TOPOLOGY_BYTES_MAX
        || addresses.iter().any(|address| address.len() > ADDRESS_BYTES_MAX)
    {
        return Err(WireError { type_name: NAME, bytes: bytes.len() });
    }
    archive::to_native(report, NAME)
}

/// Asks the receiver to transfer the leadership of a group to another voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
pub struct TransferWish {
    /// The group.
    pub group: u32,
    /// The node that should lead it.
    pub to: u64,
}

/// Bytes of the archive of a [`TransferWish`].
pub const TRANSFER_WISH_BYTES: usize = size_of::<ArchivedTransferWish>();
const _: () = assert!(TRANSFER_WISH_BYTES == 12);

impl TransferWish {
    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::TransferWish, 0);
        archive::append(frame.bytes(), self, 0);
        frame.finish()
    }
}

/// Reads the head of a `TransferWish` frame.
///
/// # Errors
/// The bytes are malformed.
pub fn view_transfer_wish(bytes: &[u8]) -> Result<TransferWish, WireError> {
    const NAME: &str = "transfer wish";
    if bytes.len() != TRANSFER_WISH_BYTES {
        return Err(WireError { type_name: NAME, bytes: bytes.len() });
    }
    archive::to_native(archive::access::<ArchivedTransferWish>(bytes, NAME)?, NAME)
}
