//! Admin messages: an operator's requests and their replies.
//!
//! Invariants: a request about a group goes to the shard that hosts it; each request gets one reply, either a result or
//! a refusal with a code and a message; a retry is always safe; lists and texts are checked against `limits` before
//! they are copied out of a frame.
//!
//! Authorization happens elsewhere.

use std::time::Duration;

use super::archive::{self, WireError};
use super::backup::{ArchivedBackupStep, BackupFile, BackupSource, BackupStep, GroupIndex};
use crate::frame::{self, FrameKind};
use crate::limits::{
    ACCESS_BYTES_MAX, ADDRESS_BYTES_MAX, ENTRY_TIMES_MAX, SETTINGS_MAX, SHARDS_MAX, SNAPSHOT_PIECE_BYTES_MAX,
    TEXT_BYTES_MAX, TOPOLOGY_BYTES_MAX,
};
use crate::slots::SLOTS;
use rkyv::{Archive, Deserialize, Serialize};

/// The most groups in a list, since each group has at least one slot.
const GROUPS_MAX: usize = SLOTS as usize;

/// An operator's request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
#[repr(u8)]
pub enum AdminRequest {
    /// Asks the group's leader to transfer leadership. Answered when the new leader is known or the transfer fails.
    Transfer {
        /// The group.
        group: u32,
        /// The new leader. With 0, the leader picks a reachable voter: it prefers voters that are fit to lead, and
        /// among those the one with the longest log.
        to: u64,
    },
    /// The receiving replica takes a snapshot of all that its group has committed by now. Answered when that is durable.
    Snapshot {
        /// The group.
        group: u32,
    },
    /// Returns the receiving node's view of the topology.
    Topology,
    /// Adds a node. Like the next two requests, it goes to the leader of group 0 and is answered once committed.
    AddNode {
        /// Its id.
        node: u64,
        /// Addresses of its shards, in order.
        addresses: Vec<String>,
        /// Identity of its data directory; 0: not known.
        instance: u64,
    },
    /// Removes a node after moving its replicas away.
    RemoveNode {
        /// Its id.
        node: u64,
    },
    /// A node takes the place of another one, which leaves.
    ReplaceNode {
        /// The node that leaves.
        old: u64,
        /// The new one's id.
        node: u64,
        /// Addresses of its shards, in order.
        addresses: Vec<String>,
        /// Identity of its data directory; 0: not known.
        instance: u64,
    },
    /// The receiving node reloads its configuration.
    Reload,
    /// Returns the stage timestamps of the receiving shard's latest entries.
    Times,
    /// The users and roles of the cluster, as the leader of group 0 knows them.
    Access,
    /// Replaces the users and roles. Goes to the leader of group 0.
    SetAccess {
        /// The new document, whose epoch is one higher than that of the one it replaces.
        text: String,
    },
    /// Reads a piece of a finished snapshot that this connection has pinned.
    ReadSnapshot {
        /// The group.
        group: u32,
        /// The last entry that the snapshot covers.
        index: u64,
        /// The piece's file offset: 0 at first, then the end of the previous piece.
        offset: u64,
    },
    /// A step of a backup.
    Backup(BackupStep),
}

/// The result of an [`AdminRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
#[repr(u8)]
pub enum AdminReply {
    /// The requested node now leads the group, or already did.
    Transferred {
        /// The group.
        group: u32,
        /// Its leader.
        leader: u64,
        /// The leader's term.
        term: u64,
    },
    /// Nothing was done: this replica does not lead the group.
    NotLeader {
        /// The group.
        group: u32,
        /// The leader, if known.
        leader: Option<u64>,
    },
    /// Nothing was done: this shard does not host the group.
    Moved {
        /// The group.
        group: u32,
        /// The shard that hosts it, on every node.
        shard: u16,
    },
    /// The request was refused or failed.
    Refused {
        /// Machine-readable reason.
        code: AdminRefusal,
        /// Human-readable reason.
        message: String,
    },
    /// A snapshot is durable.
    SnapshotTaken {
        /// The group.
        group: u32,
        /// The last entry it covers.
        index: u64,
    },
    /// The topology, including any requested change.
    Topology {
        /// Its text, see `engine/src/topology`.
        text: String,
        /// The settings all nodes share: key and value.
        shared: Vec<(String, String)>,
    },
    /// The configuration was read again.
    Reloaded {
        /// Settings that have new values from now on: key and value.
        changed: Vec<(String, String)>,
        /// Settings that keep their values until a restart.
        restart: Vec<String>,
    },
    /// The latest entries of a shard, in the order in which they were written to its log.
    Times {
        /// The shard's node.
        node: u64,
        /// At most `limits::ENTRY_TIMES_MAX`.
        entries: Vec<EntryTimes>,
    },
    /// The users and roles, including any requested change.
    Access {
        /// The document, see `engine/access`.
        text: String,
    },
    /// The piece of a snapshot's file that was asked for, see `engine/SNAPSHOT.md`.
    SnapshotPiece {
        /// Size of the whole file.
        file_bytes: u64,
        /// At most `limits::SNAPSHOT_PIECE_BYTES_MAX`.
        bytes: Vec<u8>,
    },
    /// The groups of a shard, in reply to [`BackupStep::Survey`] or [`BackupStep::Hold`].
    BackupView {
        /// The groups that it leads, each with its commit index. A group is missing if it has not got ready in time.
        led: Vec<GroupIndex>,
        /// Its replicas that could take a snapshot.
        sources: Vec<BackupSource>,
    },
    /// The snapshots of a connection, in reply to [`BackupStep::Pin`] or [`BackupStep::Progress`].
    BackupFiles {
        /// Those that are finished and not read yet.
        finished: Vec<BackupFile>,
        /// The bytes of all snapshots that the shard has written since its start. They show whether it makes progress.
        written_bytes: u64,
    },
}

/// When an entry reached each stage on one node, in microseconds since boot; 0 if it has not reached that stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
pub struct EntryTimes {
    /// The group.
    pub group: u32,
    /// The entry.
    pub index: u64,
    /// When this node proposed the entry, or received it from the leader.
    pub begun_us: u64,
    /// When the entry's flush batch was submitted to the disk.
    pub submitted_us: u64,
    /// When the entry became durable on this node.
    pub durable_us: u64,
    /// When this node had committed, applied and answered the entry. Set only if it proposed the entry.
    pub applied_us: u64,
    /// The follower whose answer committed it; 0: this node's own disk did. It is this node's own id if the entry was
    /// applied behind a backlog, so that the time and the cause of its commit are not known.
    pub decided_by: u64,
}

/// Why an [`AdminRequest`] was not done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
#[repr(u8)]
pub enum AdminRefusal {
    /// The cluster has no such group.
    UnknownGroup = 1,
    /// The cluster has no such node.
    UnknownNode = 2,
    /// The node has no vote in the group.
    NotAVoter = 3,
    /// The leader has no connection to the node, or to no other voter.
    Unreachable = 4,
    /// Leadership is being handed over already.
    Pending = 5,
    /// The request timed out; the receiving node remains the leader.
    TimedOut = 6,
    /// A node other than the requested one became the leader.
    OtherLeader = 7,
    /// The state of the nodes or the topology forbids the request. The message gives reason and remedy.
    NotAllowed = 8,
    /// It failed on this node; the message says why.
    Failed = 9,
}

impl AdminRefusal {
    /// Whether the same request may succeed later.
    #[must_use]
    pub fn is_retryable(self) -> bool {
        matches!(self, Self::Unreachable | Self::Pending | Self::TimedOut | Self::OtherLeader)
    }
}

impl AdminRequest {
    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>, correlation: u32) -> usize {
        append_admin_request(self, None, out, correlation)
    }
}

/// Like [`AdminRequest::append_frame`]. For a snapshot request, also sends the client's timeout in the frame's tail.
pub fn append_admin_request(
    request: &AdminRequest,
    timeout: Option<Duration>,
    out: &mut Vec<u8>,
    correlation: u32,
) -> usize {
    let mut frame = frame::begin(out, FrameKind::Admin, correlation);
    archive::append(frame.bytes(), request, usize::MAX);
    if let (AdminRequest::Snapshot { .. }, Some(timeout)) = (request, timeout) {
        frame.end_head();
        frame.bytes().extend(u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX).to_le_bytes());
    }
    frame.finish()
}

/// Reads the client's timeout in milliseconds from the tail of an `Admin` frame; 0 if the client sent none.
#[must_use]
pub fn admin_timeout_ms(tail: &[u8]) -> u64 {
    tail.first_chunk().map_or(0, |bytes| u32::from_le_bytes(*bytes).into())
}

impl AdminReply {
    /// Appends a whole frame. Returns its size.
    pub fn append_frame(&self, out: &mut Vec<u8>, correlation: u32) -> usize {
        let mut frame = frame::begin(out, FrameKind::AdminReply, correlation);
        archive::append(frame.bytes(), self, usize::MAX);
        frame.finish()
    }
}

/// Reads the head of an `Admin` frame.
///
/// # Errors
/// The bytes are malformed or exceed a limit.
pub fn view_admin_request(bytes: &[u8]) -> Result<AdminRequest, WireError> {
    const NAME: &str = "admin request";
    let archived = archive::access::<ArchivedAdminRequest>(bytes, NAME)?;
    archive::check_bounds(archived.is_bounded(), bytes, NAME)?;
    archive::to_native(archived, NAME)
}

/// Reads the head of an `AdminReply` frame.
///
/// # Errors
/// The bytes are malformed or exceed a limit.
pub fn view_admin_reply(bytes: &[u8]) -> Result<AdminReply, WireError> {
    const NAME: &str = "admin reply";
    let archived = archive::access::<ArchivedAdminReply>(bytes, NAME)?;
    archive::check_bounds(archived.is_bounded(), bytes, NAME)?;
    archive::to_native(archived, NAME)
}

impl ArchivedAdminRequest {
    fn is_bounded(&self) -> bool {
        match self {
            Self::AddNode { addresses, .. } | Self::ReplaceNode { addresses, .. } => {
                addresses.len() <= SHARDS_MAX && addresses.iter().all(|address| address.len() <= ADDRESS_BYTES_MAX)
            }
            Self::SetAccess { text } => text.len() <= ACCESS_BYTES_MAX,
            Self::Backup(ArchivedBackupStep::Pin { snapshots }) => snapshots.len() <= GROUPS_MAX,
            Self::Backup(_)
            | Self::Transfer { .. }
            | Self::Snapshot { .. }
            | Self::Topology
            | Self::RemoveNode { .. }
            | Self::Reload
            | Self::Times
            | Self::Access
            | Self::ReadSnapshot { .. } => true,
        }
    }
}

impl ArchivedAdminReply {
    fn is_bounded(&self) -> bool {
        match self {
            Self::Refused { message, .. } => message.len() <= TEXT_BYTES_MAX,
            Self::Topology { text, shared } => {
                text.len() <= TOPOLOGY_BYTES_MAX
                    && shared.len() <= SETTINGS_MAX
                    && shared.iter().all(|pair| pair.0.len() <= TEXT_BYTES_MAX && pair.1.len() <= TEXT_BYTES_MAX)
            }
            Self::Reloaded { changed, restart } => {
                changed.len() <= SETTINGS_MAX
                    && restart.len() <= SETTINGS_MAX
                    && changed.iter().all(|pair| pair.0.len() <= TEXT_BYTES_MAX && pair.1.len() <= TEXT_BYTES_MAX)
                    && restart.iter().all(|key| key.len() <= TEXT_BYTES_MAX)
            }
            Self::Times { entries, .. } => entries.len() <= ENTRY_TIMES_MAX,
            Self::Access { text } => text.len() <= ACCESS_BYTES_MAX,
            Self::SnapshotPiece { bytes, .. } => bytes.len() <= SNAPSHOT_PIECE_BYTES_MAX,
            Self::BackupView { led, sources } => led.len() <= GROUPS_MAX && sources.len() <= GROUPS_MAX,
            Self::BackupFiles { finished, .. } => finished.len() <= GROUPS_MAX,
            Self::Transferred { .. } | Self::NotLeader { .. } | Self::Moved { .. } | Self::SnapshotTaken { .. } => true,
        }
    }
}
