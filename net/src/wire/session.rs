//! Messages that open and close a connection: `Hello`, `Introduction`, `Welcome`, `Refused`, `Goodbye`, and status.
//!
//! Invariant: `Hello` and `Refused` keep their shape in every protocol version to come, so that two releases can at least
//! tell each other why they do not talk.
//!
//! The rules of the exchange are in `handshake`.

use super::archive::{self, WireError};
use crate::frame::{self, FrameKind};
use crate::limits::{ADDRESS_BYTES_MAX, NODES_MAX, SHARDS_MAX, TEXT_BYTES_MAX};
use crate::slots;
use rkyv::{Archive, Deserialize, Serialize};

/// Version of everything inside frames, as nodes of this release speak it among themselves.
pub const PROTOCOL_VERSION: u16 = 12;

/// The oldest version that is spoken with other nodes: that of the newest release, so that rolling upgrades work.
pub const PROTOCOL_VERSION_BEFORE: u16 = 11;

/// The version that clients offer: the oldest that nodes accept. It does not limit what a client sends.
pub const CLIENT_PROTOCOL_VERSION: u16 = 3;

/// The role of the dialing side.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
#[repr(u8)]
pub enum Role {
    /// The same shard of another node of the cluster.
    Peer = 0,
    /// A client.
    Client = 1,
}

/// First frame of the dialing side.
#[derive(Clone, Debug, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub struct Hello {
    /// The expected cluster; all zero (clients only) = any.
    pub cluster: [u8; 16],
    /// The version that the sender wants to speak on this connection.
    pub protocol: u16,
    /// The sender's role.
    pub role: Role,
    /// Its node (peers), 0 for clients.
    pub node: u64,
    /// Its shard (peers), 0 for clients.
    pub shard: u16,
    /// The node it means to reach; 0 (clients only) = any.
    pub to_node: u64,
    /// The shard it means to reach; `u16::MAX` (clients only) = any.
    pub to_shard: u16,
    /// Digest of the configuration every node must share (peers). A client sends 0 or 1, as `PROTOCOL.md` says.
    pub config_digest: u64,
}

/// The frame that a peer sends right after its `Hello`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
pub struct Introduction {
    /// A random id, chosen when the node's data directory was created. Never 0.
    pub instance: u64,
    /// The sender is a founder that has not yet taken part in the cluster.
    pub newcomer: bool,
    /// The receiver's instance as the sender remembers it; 0 if unknown.
    pub expects: u64,
}

/// One node of the topology.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
pub struct NodeInfo {
    /// Its id.
    pub node: u64,
    /// The address of each of its shards, `ip:port`.
    pub addresses: Vec<String>,
}

/// The layout of the cluster: nodes, shards, groups and leaders.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
pub struct Topology {
    /// Grows with every change of the nodes: of two topologies the one with the higher number is the newer.
    pub epoch: u64,
    /// Number of groups.
    pub groups: u32,
    /// Number of shards of every node.
    pub shards: u16,
    /// The nodes, in the order of their ids.
    pub nodes: Vec<NodeInfo>,
    /// The leader of each group as far as the sender knows.
    pub leaders: Vec<Option<u64>>,
}

/// First frame of the accepting side when it accepts.
#[derive(Clone, Debug, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub struct Welcome {
    /// Its cluster.
    pub cluster: [u8; 16],
    /// Its node.
    pub node: u64,
    /// The shard of this address.
    pub shard: u16,
    /// The topology as the sender knows it.
    pub topology: Topology,
}

/// Why a connection is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
#[repr(u8)]
pub enum RefusalCode {
    /// The protocol version is not supported.
    Protocol = 1,
    /// The cluster id does not match.
    Cluster = 2,
    /// This is not the node that was dialed.
    Node = 3,
    /// This is not the shard that was dialed, or the peer dialed from a different shard number.
    Shard = 4,
    /// A peer with another cluster-wide configuration.
    Config = 5,
    /// A peer that is not a member of the cluster.
    NotMember = 6,
    /// No more connections are accepted.
    TooManyConnections = 7,
    /// The first frame was not a `Hello`.
    NotHello = 8,
    /// The node is stopping.
    Stopping = 9,
    /// The peer was removed from the cluster; its id is never reused.
    Removed = 10,
    /// Only users may connect, and the client presented no user's credentials. (12 is reserved.)
    Credentials = 11,
    /// The peer's data directory differs from the one known for its node id. Since version 4.
    OtherDirectory = 13,
}

/// First and last frame of the accepting side when it does not accept.
#[derive(Clone, Debug, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub struct Refused {
    /// Machine-readable reason.
    pub code: RefusalCode,
    /// Human-readable reason, with both values and the remedy.
    pub message: String,
}

macro_rules! session_message {
    ($message:ty, $archived:ty, $kind:expr, $name:literal, $view:ident, $items:expr, $is_bounded:expr) => {
        impl $message {
            /// Appends a whole frame. Returns its size.
            pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
                let mut frame = frame::begin(out, $kind, 0);
                archive::append(frame.bytes(), self, $items);
                frame.finish()
            }
        }

        #[doc = concat!("Reads the head of a `", $name, "` frame.")]
        ///
        /// # Errors
        /// The bytes are malformed or exceed a limit.
        pub fn $view(bytes: &[u8]) -> Result<$message, WireError> {
            let archived = archive::access::<$archived>(bytes, $name)?;
            archive::check_bounds($is_bounded(archived), bytes, $name)?;
            archive::to_native(archived, $name)
        }
    };
}

session_message!(Hello, ArchivedHello, FrameKind::Hello, "hello", view_hello, 0, |_| true);
session_message!(
    Introduction,
    ArchivedIntroduction,
    FrameKind::Introduction,
    "introduction",
    view_introduction,
    0,
    |introduction: &ArchivedIntroduction| introduction.instance != 0
);
session_message!(Welcome, ArchivedWelcome, FrameKind::Welcome, "welcome", view_welcome, usize::MAX, is_bounded);
session_message!(
    Refused,
    ArchivedRefused,
    FrameKind::Refused,
    "refused",
    view_refused,
    0,
    |refused: &ArchivedRefused| { refused.message.len() <= TEXT_BYTES_MAX }
);

/// Checks sizes before copying, because a small archive can point to the same list many times.
fn is_bounded(welcome: &ArchivedWelcome) -> bool {
    let ArchivedTopology { nodes, leaders, .. } = &welcome.topology;
    let addresses_bounded = |node: &ArchivedNodeInfo| {
        node.addresses.len() <= SHARDS_MAX && node.addresses.iter().all(|address| address.len() <= ADDRESS_BYTES_MAX)
    };
    nodes.len() <= NODES_MAX && leaders.len() <= usize::from(slots::SLOTS) && nodes.iter().all(addresses_bounded)
}

/// Appends a `Status` frame: the client asks for the state of the shard.
pub fn append_status(out: &mut Vec<u8>, correlation: u32) -> usize {
    frame::begin(out, FrameKind::Status, correlation).finish()
}

/// The head of a `Status` frame that asks for the traffic of the shard too.
pub const WITH_TRAFFIC: &[u8] = b"traffic";

/// Like [`append_status`], with [`WITH_TRAFFIC`].
pub fn append_status_with_traffic(out: &mut Vec<u8>, correlation: u32) -> usize {
    let mut frame = frame::begin(out, FrameKind::Status, correlation);
    frame.bytes().extend_from_slice(WITH_TRAFFIC);
    frame.finish()
}

/// Appends a `StatusReply` frame: JSON text, opaque here, as the head.
pub fn append_status_reply(out: &mut Vec<u8>, correlation: u32, json: &str) -> usize {
    let mut frame = frame::begin(out, FrameKind::StatusReply, correlation);
    frame.bytes().extend_from_slice(json.as_bytes());
    frame.finish()
}

/// Appends a `Goodbye` frame: the sender is about to close on purpose.
pub fn append_goodbye(out: &mut Vec<u8>) -> usize {
    frame::begin(out, FrameKind::Goodbye, 0).finish()
}
