//! Why a shard closes a client's connection or a peer's link.

use ringraft_net::frame::{FrameError, FrameKind};
use ringraft_net::redis::CommandError;
use ringraft_net::wire::{PeerBody, WireError};
use ringraft_raft::{GroupId, Index, NodeId};
use ringraft_wal::record::RecordError;

use crate::topology::TopologyError;

/// Why a client's connection ends.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ClientError {
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error(transparent)]
    Wire(#[from] WireError),
    #[error(transparent)]
    Redis(#[from] CommandError),
    #[error("a client may not send a frame of kind {0:?}")]
    Kind(FrameKind),
    #[error("the client said goodbye")]
    Goodbye,
}

/// Why a peer's link ends. Nothing of the frame was taken.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PeerError {
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error(transparent)]
    Wire(#[from] WireError),
    #[error(transparent)]
    Record(#[from] RecordError),
    #[error("node {0} was removed from the cluster")]
    Removed(NodeId),
    #[error("a peer may not send a frame of kind {0:?}")]
    Kind(FrameKind),
    #[error("group {0} does not belong to this shard")]
    OtherShard(GroupId),
    #[error("unexpected {0:?}: expected a Raft message")]
    NotForCore(PeerBody),
    #[error("an append frame carries {0:?}")]
    NoAppend(PeerBody),
    #[error("{announced} entries announced, {sent} sent")]
    EntryCount { announced: u32, sent: usize },
    #[error("the last record is truncated")]
    CutShort,
    #[error("record {} of group {} stands where entry {index} of group {group} belongs", found.1, found.0)]
    Misplaced { group: GroupId, index: Index, found: (u32, Index) },
    #[error("entry {index} of group {group} should hold a configuration, but does not: {error}")]
    Configuration { group: GroupId, index: Index, error: Box<dyn std::error::Error> },
    #[error("node {from} sent a report of node {node} to shard {shard}")]
    ForeignReport { from: NodeId, node: u64, shard: u16 },
    #[error("node {from} reports group {group}, which does not exist")]
    UnknownGroup { from: NodeId, group: u32 },
    #[error("node {from} reports impossible members of group {group}")]
    Members { from: NodeId, group: u32 },
    #[error("node {from} answers for {groups} groups, but this shard has a different number")]
    RepairAnswer { from: NodeId, groups: usize },
    #[error("node {from} sent a topology that cannot be used: {error}")]
    Topology { from: NodeId, error: UnusableTopology },
}

/// Why a shard cannot act on the text of a topology.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UnusableTopology {
    #[error(transparent)]
    Text(#[from] TopologyError),
    #[error("it has {found} groups, this cluster has {own}")]
    Size { found: u32, own: u32 },
}
