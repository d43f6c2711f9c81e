//! Wire: the messages inside frames, as archives that are read in place.
//!
//! | frame | head | tail | view | written by |
//! |---|---|---|---|---|
//! | `Hello`, `Welcome`, `Refused` | archive | | [`view_hello`], [`view_welcome`], [`view_refused`] | `append_frame` |
//! | `Introduction` | archive, 17 bytes | | [`view_introduction`] | `append_frame` |
//! | `Request` | archive | a gateway's client (`traffic.rs`) | [`view_request`] | [`RequestRef::append_frame`] |
//! | `Reply` | archive | | [`view_reply`] | [`ReplyRef::append_frame`], [`append_done`] |
//! | `Raft` | archive, 45 bytes | | [`view_peer_message`] | [`PeerMessage::append_frame`] |
//! | `Append` | archive, 45 bytes | records | [`view_peer_message`] | [`begin_append`] |
//! | `Digest` | archive, 20 bytes | | [`view_digest`] | [`Digest::append_frame`] |
//! | `Status`, `Goodbye` | empty, or `traffic` | | | [`append_status`], [`append_goodbye`] |
//! | `StatusReply` | JSON text | | | [`append_status_reply`] |
//! | `Admin` | archive | | [`view_admin_request`] | [`AdminRequest::append_frame`] |
//! | `AdminReply` | archive | | [`view_admin_reply`] | [`AdminReply::append_frame`] |
//! | `Snapshot` | archive, 44 bytes | chunk | [`view_snapshot_piece`] | [`begin_snapshot_piece`] |
//! | `SnapshotAnswer` | archive, 28 bytes | | [`view_snapshot_answer`] | [`SnapshotAnswer::append_frame`] |
//! | `Report` | archive | | [`view_report`] | [`Report::append_frame`] |
//! | `Report` of a repair | archive | | [`view_repair_question`], [`view_repair_answer`] | [`RepairQuestion::append_frame`], [`RepairAnswer::append_frame`] |
//! | `Report` with correlation 4 or 5 | archive, 20 or 23 bytes | | `standing.rs` | `standing.rs` |
//! | `TransferWish` | archive, 12 bytes | | [`view_transfer_wish`] | [`TransferWish::append_frame`] |
//! | `Heartbeats` | archive | | [`view_heartbeats`] | [`HeartbeatsRef::append_frame`] |
//! | `HeartbeatAnswers` | archive | | [`view_heartbeat_answers`] | [`HeartbeatAnswersRef::append_frame`] |
//! | `Watch` | archive | | [`view_watch_request`] | [`WatchRequest::append_frame`] |
//! | `WatchEvent` | archive | | [`view_watch_event`] | [`WatchEventRef::append_frame`] |
//! | `Unwatch` | empty | | | [`append_unwatch`] |
//!
//! Invariant: archived bytes are reached through `archive` only, and always checked.

pub(crate) mod admin;
mod archive;
mod backup;
pub(crate) mod bulletin;
mod checks;
pub(crate) mod command;
mod condition;
pub(crate) mod health;
mod heartbeat;
mod inventory;
pub mod items;
pub(crate) mod link_test;
#[cfg(test)]
mod mirror_tests;
pub(crate) mod oldest;
mod peer;
pub(crate) mod pins;
pub(crate) mod placement;
mod repair;
mod reply;
mod report;
mod request;
mod session;
pub(crate) mod standing;
pub(crate) mod stranded;
pub(crate) mod tagged;
mod watch;
pub(crate) mod witness;
pub(crate) mod zone;

pub use admin::{AdminRefusal, AdminReply, AdminRequest, EntryTimes, view_admin_reply, view_admin_request};
pub use archive::WireError;
pub use backup::{BackupFile, BackupSource, BackupStep, GroupIndex, HOLD_MS_MAX};
pub use checks::{
    RequestClass, RequestError, group_of_operations, group_of_request, validate_operations, validate_request,
};
pub use heartbeat::{
    ArchivedHeartbeatAnswers, ArchivedHeartbeats, HEARTBEAT_ANSWER_BYTES, HEARTBEAT_BYTES, HEARTBEATS_MAX, Heartbeat,
    HeartbeatAnswer, HeartbeatAnswers, HeartbeatAnswersRef, Heartbeats, HeartbeatsRef, view_heartbeat_answers,
    view_heartbeats,
};
pub use inventory::{INVENTORY_SINCE, Inventory, Size};
pub use peer::{
    DIGEST_BYTES, Digest, PEER_MESSAGE_BYTES, PeerBody, PeerMessage, SNAPSHOT_ANSWER_BYTES, SNAPSHOT_PIECE_BYTES,
    SnapshotAnswer, SnapshotPiece, begin_append, begin_snapshot_piece, view_digest, view_peer_message,
    view_snapshot_answer, view_snapshot_piece,
};
pub use repair::{
    GroupWitness, REPAIR_ANSWER, REPAIR_QUESTION, RepairAnswer, RepairQuestion, view_repair_answer,
    view_repair_question,
};
pub use reply::{
    ANSWER_TOO_LARGE, ArchivedOperationResult, ArchivedOutcome, ArchivedPosition, ArchivedReply, DISK_FULL, Lack,
    OUT_OF_MEMORY, OperationResult, OperationResultRef, Outcome, OutcomeRef, Position, Reply, ReplyRef, append_done,
    is_out_of_room, view_reply,
};
pub use report::{
    REPORT_GROUPS_MAX, Report, ReportedGroup, TRANSFER_WISH_BYTES, TransferWish, view_report, view_transfer_wish,
};
pub use request::{
    ArchivedConsistency, ArchivedOperation, ArchivedRequest, Consistency, Operation, OperationRef, Request, RequestRef,
    UnknownConsistency, set_session, view_request,
};
pub use session::{
    CLIENT_PROTOCOL_VERSION, Hello, Introduction, NodeInfo, PROTOCOL_VERSION, PROTOCOL_VERSION_BEFORE, RefusalCode,
    Refused, Role, Topology, Welcome, append_goodbye, append_status, append_status_reply, view_hello,
    view_introduction, view_refused, view_welcome,
};
pub use watch::{
    WatchEnd, WatchEvent, WatchEventRef, WatchRequest, append_unwatch, view_watch_event, view_watch_request,
};

// The client exports this module. What follows is only for the nodes and the tools, and no part of its interface.
#[doc(hidden)]
pub use self::{
    admin::{admin_timeout_ms, append_admin_request},
    bulletin::Bulletin,
    command::{AdminCommand, FOLLOWS_SHARDS, drain_reply, shard_addresses, wildcard_problem},
    condition::{CONDITION_SINCE, append_condition},
    health::{HealthReport, STATE_BYTES_MAX, StateSize, StateSizes},
    link_test::{LinkTest, LinkTestStep, PADDING_BYTES_MAX},
    oldest::OldestProtocol,
    pins::Pins,
    placement::append_placement,
    session::{WITH_TRAFFIC, append_status_with_traffic},
    standing::{LogTimeReading, SNAPSHOT_WINDOW_BYTES, Standing},
    stranded::Stranded,
    tagged::{Tagged, append_no_leases, append_writing},
    witness::{Conflict, ConflictCause, LogPosition, Testimony, WITNESS_SINCE, append_conflict},
    zone::{ZONE_BYTES_MAX, append_zone, is_zone, zone_doubts},
};
