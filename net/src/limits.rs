//! Limits on everything received from a socket.
//!
//! A length is checked before it is trusted.
//!
//! Invariant: a receiver buffers at most `frame_bytes_max` plus one read per connection, because an oversized frame is
//! refused as soon as its header arrives.
//!
//! The callers decide what to refuse and how.

/// Maximum size of a key.
pub const KEY_BYTES_MAX: usize = 4_096;
/// Maximum size of a value.
pub const VALUE_BYTES_MAX: usize = 1 << 20;
/// Maximum number of operations of one request.
pub const OPERATIONS_MAX: usize = 1_024;
/// Maximum number of keys in the answer to one range.
pub const RANGE_KEYS_MAX: usize = 4_096;
/// Maximum bytes of keys and values in a range reply. The first item is always included.
pub const RANGE_BYTES_MAX: usize = 1 << 20;
/// Maximum number of changes in one frame of a watch.
pub const WATCH_EVENTS_MAX: usize = 1_024;
/// Maximum bytes of keys and values in a watch frame. The first change is always included.
pub const WATCH_BYTES_MAX: usize = 256 << 10;
/// Maximum number of entries whose timestamps a shard keeps and reports.
pub const ENTRY_TIMES_MAX: usize = 4_096;
/// Maximum size of a frame between a client and a node.
pub const CLIENT_FRAME_BYTES_MAX: usize = 4 << 20;
/// Maximum size of a frame between two nodes: an append holds whole entries, each at least one request.
pub const PEER_FRAME_BYTES_MAX: usize = 16 << 20;
/// Maximum size of a frame before the handshake is over.
pub const HANDSHAKE_FRAME_BYTES_MAX: usize = 1 << 20;
/// Maximum number of nodes of a cluster.
pub const NODES_MAX: usize = 64;
/// Maximum number of shards of a node.
pub const SHARDS_MAX: usize = 256;
/// Maximum size of an address: a name, a colon, a port.
pub const ADDRESS_BYTES_MAX: usize = 255 + 1 + 5;
/// Maximum size of the text of a topology.
pub const TOPOLOGY_BYTES_MAX: usize = 1 << 20;
/// Maximum size of the document with a cluster's users and roles.
pub const ACCESS_BYTES_MAX: usize = 1 << 20;
/// Maximum size of a snapshot in one answer.
pub const SNAPSHOT_PIECE_BYTES_MAX: usize = 1 << 20;
/// Maximum number of settings that nodes share.
pub const SETTINGS_MAX: usize = 256;
/// Maximum size of a human-readable message, or of a setting's name or value.
pub const TEXT_BYTES_MAX: usize = 1 << 16;

/// Bounds of one connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Maximum size of a frame: header, head and tail together.
    pub frame_bytes_max: usize,
    /// Maximum size of a key; a key has at least one.
    pub key_bytes_max: usize,
    /// Maximum size of a value.
    pub value_bytes_max: usize,
    /// Maximum number of operations of a request.
    pub operations_max: usize,
}

impl Limits {
    /// Bounds between a client and a node.
    pub const CLIENT: Self = Self {
        frame_bytes_max: CLIENT_FRAME_BYTES_MAX,
        key_bytes_max: KEY_BYTES_MAX,
        value_bytes_max: VALUE_BYTES_MAX,
        operations_max: OPERATIONS_MAX,
    };
    /// Bounds between two nodes.
    pub const PEER: Self = Self { frame_bytes_max: PEER_FRAME_BYTES_MAX, ..Self::CLIENT };
    /// Bounds until the other side is known.
    pub const HANDSHAKE: Self = Self { frame_bytes_max: HANDSHAKE_FRAME_BYTES_MAX, ..Self::CLIENT };
}

impl Default for Limits {
    fn default() -> Self {
        Self::CLIENT
    }
}
