//! Handshake: both sides identify themselves, once per connection, before any other message.
//!
//! ```text
//!  dialer                                   acceptor
//!    | -- Hello{cluster, protocol, role, ..} -> | check_hello
//!    | -- Introduction{instance} (peers) -----> | check_expected, check_peer, check_introduction
//!    | <- Welcome{cluster, node, shard, ..} --- | accepted: both sides continue
//!    | check_welcome                            |
//!    | <- Refused{code, message} -------------- | or refused: both sides close and say why
//! ```
//!
//! Invariants:
//! - No other data on a connection is trusted before the handshake completes.
//! - A mismatch is a typed error on both sides. Its text names both values and a remedy.
//! - Peers must agree on everything; a client may leave cluster, node and shard unspecified.
//! - A node speaks its newest protocol, and an older one with a peer that refuses that.
//!
//! This module has no I/O and no clock; the host enforces the timeout. Without TLS ([`crate::tls`]) the remote side is
//! not authenticated.

use crate::{
    frame::{self, FrameError, FrameKind},
    limits::Limits,
    tls::Proven,
    wire::{
        self, CLIENT_PROTOCOL_VERSION, Hello, Introduction, PROTOCOL_VERSION, PROTOCOL_VERSION_BEFORE, RefusalCode,
        Refused, Role, Topology, Welcome, WireError,
    },
};

/// A client's "any cluster".
pub const ANY_CLUSTER: [u8; 16] = [0; 16];
/// A client's "any node".
pub const ANY_NODE: u64 = 0;
/// A client's "any shard".
pub const ANY_SHARD: u16 = u16::MAX;

/// The identity of one shard, and the facts it checks dialers against.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Identity {
    /// Its cluster, not [`ANY_CLUSTER`].
    pub cluster: [u8; 16],
    /// Its node, not [`ANY_NODE`].
    pub node: u64,
    /// Its shard, not [`ANY_SHARD`].
    pub shard: u16,
    /// Digest of the configuration every node must share.
    pub config_digest: u64,
    /// All nodes of the cluster, including this one. Empty if what this node knows may be outdated; any unknown
    /// node may then be a member.
    pub members: Vec<u64>,
    /// Nodes that were removed from the cluster.
    pub removed: Vec<u64>,
    /// The introduction that this node sends to its peers.
    pub introduction: Introduction,
    /// The known data directories of other nodes, as (node, instance). An instance is the id of a data directory.
    pub instances: Vec<(u64, u64)>,
    /// This node is about to found a cluster alone, so it accepts no peers.
    pub founds_alone: bool,
    /// This node has recorded the instances of its peers ever since it was created. A peer without a record has
    /// therefore never taken part in the cluster.
    pub knows_all: bool,
}

/// Why a handshake failed. The connection must be closed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HandshakeError {
    /// The bytes are not a valid frame.
    #[error("handshake: {0}")]
    Frame(#[from] FrameError),
    /// The frame's head is not a valid archive of its kind.
    #[error("handshake: {0}")]
    Wire(#[from] WireError),
    /// This side rejects the remote side. An acceptor reports this in a `Refused` frame.
    #[error("handshake: {}", .0.message)]
    Mismatch(Refused),
    /// The remote side expects this node id with a different data directory. It gets a `Refused` frame.
    #[error("handshake: {}", .refused.message)]
    WantsOther {
        /// The other side.
        by: u64,
        /// The refusal sent to it.
        refused: Refused,
    },
    /// The remote side rejected this side.
    #[error("handshake: refused by the other side ({:?}): {}", .0.code, .0.message)]
    Refused(Refused),
}

impl HandshakeError {
    /// Whether a retry may succeed without any change to the configuration.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::Frame(error) => error.is_retryable(),
            Self::Wire(error) => error.is_retryable(),
            Self::Mismatch(refused) | Self::WantsOther { refused, .. } | Self::Refused(refused) => {
                matches!(refused.code, RefusalCode::TooManyConnections | RefusalCode::Stopping)
            }
        }
    }

    /// Whether the other side refused the protocol version that this side offered.
    #[must_use]
    pub fn is_of_version(&self) -> bool {
        matches!(self, Self::Refused(refused) if refused.code == RefusalCode::Protocol)
    }
}

/// The accepting side.
#[derive(Clone, Copy, Debug)]
pub struct Acceptor<'a> {
    identity: &'a Identity,
    proven: Option<&'a Proven>,
    shared: &'a [(String, String)],
}

/// A dialer that passed the handshake.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Accepted {
    /// The dialer's identity.
    pub hello: Hello,
    /// A peer's introduction; `None` for clients.
    pub introduction: Option<Introduction>,
    /// Size of the handshake frames. Any bytes after them are regular traffic.
    pub consumed: usize,
}

impl<'a> Acceptor<'a> {
    /// Creates the acceptor for one new connection.
    #[must_use]
    pub fn new(identity: &'a Identity) -> Self {
        Self { identity, proven: None, shared: &[] }
    }

    /// Sets the dialer's authenticated identity. The dialer may then only claim to be the node in its certificate.
    #[must_use]
    pub fn proven(self, proven: Option<&'a Proven>) -> Self {
        Self { proven, ..self }
    }

    /// Sets the values behind the configuration digest, which are sent to a dialer with another digest.
    #[must_use]
    pub fn sharing(self, shared: &'a [(String, String)]) -> Self {
        Self { shared, ..self }
    }

    /// Processes all bytes received so far; `Ok(None)` means that more are needed. Writes the response to `out`. On
    /// failure the host must send that response and then close the connection.
    ///
    /// # Errors
    /// [`HandshakeError`]; `net/PROTOCOL.md` has the rules.
    pub fn receive(
        &self,
        bytes: &[u8],
        topology: impl FnOnce() -> Topology,
        out: &mut Vec<u8>,
    ) -> Result<Option<Accepted>, HandshakeError> {
        match self.read(bytes) {
            Ok(None) => Ok(None),
            Ok(Some(accepted)) => {
                let Identity { cluster, node, shard, .. } = *self.identity;
                Welcome { cluster, node, shard, topology: topology() }.append_frame(out);
                Ok(Some(accepted))
            }
            Err(error) => {
                let mut refused = match &error {
                    HandshakeError::Mismatch(refused) | HandshakeError::WantsOther { refused, .. } => refused.clone(),
                    other => Refused { code: RefusalCode::NotHello, message: other.to_string() },
                };
                if refused.code == RefusalCode::Config {
                    crate::shared_settings::append(&mut refused.message, self.shared);
                }
                refused.append_frame(out);
                Err(error)
            }
        }
    }

    /// Returns the `Hello` of a peer that expects exactly this node's data directory, and that passes every check
    /// except possibly the comparison of the configuration digests.
    #[must_use]
    pub fn acquaintance(&self, bytes: &[u8]) -> Option<wire::Hello> {
        let hello = wire::view_hello(frame::parse(bytes, &Limits::HANDSHAKE).ok()??.head).ok()?;
        let identity = &Identity { config_digest: hello.config_digest, ..self.identity.clone() };
        let introduction = Acceptor { identity, ..*self }.read(bytes).ok()??.introduction?;
        (introduction.expects == identity.introduction.instance).then_some(hello)
    }

    fn read(&self, bytes: &[u8]) -> Result<Option<Accepted>, HandshakeError> {
        let Some(first) = frame::parse(bytes, &Limits::HANDSHAKE)? else { return Ok(None) };
        if first.kind != FrameKind::Hello {
            let message = format!("the first frame is {:?}, not Hello; run the same release on both sides", first.kind);
            return Err(HandshakeError::Mismatch(Refused { code: RefusalCode::NotHello, message }));
        }
        let hello = wire::view_hello(first.head)?;
        check_hello(self.identity, &hello).map_err(HandshakeError::Mismatch)?;
        if hello.role == Role::Client {
            return Ok(Some(Accepted { hello, introduction: None, consumed: first.total_bytes }));
        }
        // Authenticate the peer before any of its claims can have an effect.
        self.check_certificate(hello.node).map_err(HandshakeError::Mismatch)?;
        let Some(second) = frame::parse(&bytes[first.total_bytes..], &Limits::HANDSHAKE)? else { return Ok(None) };
        if second.kind != FrameKind::Introduction {
            let message = format!("unexpected {:?} after the Hello of a node: expected its Introduction", second.kind);
            return Err(HandshakeError::Mismatch(Refused { code: RefusalCode::NotHello, message }));
        }
        let introduction = wire::view_introduction(second.head)?;
        // Check this before membership: a node that was wiped and recreated knows no members.
        check_expected(self.identity, &hello, introduction.expects)?;
        check_peer(self.identity, &hello).map_err(HandshakeError::Mismatch)?;
        check_introduction(self.identity, hello.node, introduction).map_err(HandshakeError::Mismatch)?;
        let consumed = first.total_bytes + second.total_bytes;
        Ok(Some(Accepted { hello, introduction: Some(introduction), consumed }))
    }

    fn check_certificate(&self, node: u64) -> Result<(), Refused> {
        if self.proven.is_none_or(|proven| proven.is_node(self.identity.cluster, node)) {
            return Ok(());
        }
        let message = format!(
            "node {node} needs a certificate of its own: `ringraft tls node --dir CA_DIR --id {node} --host HOST` makes one"
        );
        Err(Refused { code: RefusalCode::NotMember, message })
    }
}

/// Checks that this node is the instance that the dialer expects, not one recreated under the same id. An established
/// node only trusts the expectation of a dialer with the same configuration digest.
fn check_expected(identity: &Identity, hello: &Hello, expects: u64) -> Result<(), HandshakeError> {
    let Introduction { instance, newcomer, .. } = identity.introduction;
    let is_other = expects != instance && (expects != 0 || identity.founds_alone);
    if !is_other || !(newcomer || hello.config_digest == identity.config_digest) {
        return Ok(());
    }
    let (node, by) = (identity.node, hello.node);
    let known =
        if expects == 0 { String::from("as a member of its cluster") } else { format!("with instance {expects}") };
    let message = format!(
        "node {by} knows node {node} {known}, but this data directory is another one (instance {instance}): start node {node} \
         with its old directory, or let a new node take its place (ringraft join --replace {node})"
    );
    Err(HandshakeError::WantsOther { by, refused: Refused { code: RefusalCode::Node, message } })
}

/// Refuses a peer that has come back with a different data directory. Such a node has forgotten what it acknowledged
/// and whom it voted for, so it must not continue under its id.
fn check_introduction(identity: &Identity, node: u64, introduction: Introduction) -> Result<(), Refused> {
    let known = identity.instances.iter().find(|(known, _)| *known == node);
    let before = match known {
        Some((_, instance)) if *instance != introduction.instance => format!("instance {instance}"),
        None if introduction.newcomer && !identity.knows_all => String::from("made by an earlier release"),
        _ => return Ok(()),
    };
    let message = format!(
        "node {node} used another data directory before ({before}; now instance {}), and the writes that it acknowledged are \
         not in this one: start it with its old directory, or let a new node take its place (ringraft join --replace {node})",
        introduction.instance
    );
    Err(Refused { code: RefusalCode::OtherDirectory, message })
}

/// Checks that the dialer wants this cluster, node and shard, and speaks a protocol version that this node supports.
fn check_hello(identity: &Identity, hello: &Hello) -> Result<(), Refused> {
    let peer = hello.role == Role::Peer;
    let refuse = |code, message| Err(Refused { code, message });
    let oldest = if peer { PROTOCOL_VERSION_BEFORE } else { CLIENT_PROTOCOL_VERSION };
    if !(oldest..=PROTOCOL_VERSION).contains(&hello.protocol) {
        let message = format!(
            "this node speaks protocol versions {oldest} to {PROTOCOL_VERSION}, the other side version {}; a cluster \
             upgrades node by node only from one release to the next (tools/docs/upgrade.md)",
            hello.protocol
        );
        return refuse(RefusalCode::Protocol, message);
    }
    if hello.cluster != identity.cluster && (peer || hello.cluster != ANY_CLUSTER) {
        let message = format!(
            "this node belongs to cluster {}, but the other side wants cluster {}; check the address and the cluster id",
            hex::encode(identity.cluster),
            hex::encode(hello.cluster)
        );
        return refuse(RefusalCode::Cluster, message);
    }
    if hello.to_node != identity.node && (peer || hello.to_node != ANY_NODE) {
        let message = format!(
            "this is node {}, but the other side wants node {}; check the addresses",
            identity.node, hello.to_node
        );
        return refuse(RefusalCode::Node, message);
    }
    if hello.to_shard != identity.shard && (peer || hello.to_shard != ANY_SHARD) {
        let message = format!(
            "this is shard {}, but the other side wants shard {}; check the ports",
            identity.shard, hello.to_shard
        );
        return refuse(RefusalCode::Shard, message);
    }
    Ok(())
}

fn check_peer(identity: &Identity, hello: &Hello) -> Result<(), Refused> {
    let refuse = |code, message| Err(Refused { code, message });
    if identity.removed.contains(&hello.node) {
        let message = format!(
            "node {} was removed from this cluster, and ids are never reused: stop it. To use the machine again, join with \
             an empty data directory and a new id",
            hello.node
        );
        return refuse(RefusalCode::Removed, message);
    }
    let is_stranger = !identity.members.is_empty() && !identity.members.contains(&hello.node);
    if hello.node == identity.node || is_stranger {
        let message = format!(
            "node {} is not another member of this cluster, whose nodes are {:?}; check its node id",
            hello.node, identity.members
        );
        return refuse(RefusalCode::NotMember, message);
    }
    if hello.shard != identity.shard {
        let message = format!("shard {} of a peer connected to shard {}; check the ports", hello.shard, identity.shard);
        return refuse(RefusalCode::Shard, message);
    }
    if hello.config_digest != identity.config_digest {
        let message = format!(
            "settings that all nodes must share differ (digest {:016x} here, {:016x} there); make groups, shards, members \
             and limits the same on every node (`ringraft config show` lists them; defaults differ with APP_PEERS)",
            identity.config_digest, hello.config_digest
        );
        return refuse(RefusalCode::Config, message);
    }
    Ok(())
}

/// The dialing side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dialer {
    hello: Hello,
    introduction: Option<Introduction>,
}

impl Dialer {
    /// A dialer for the same shard of another node. `protocol` is [`PROTOCOL_VERSION`], or an older one
    /// if that node refused the current version ([`HandshakeError::is_of_version`]).
    #[must_use]
    pub fn peer(identity: &Identity, to_node: u64, protocol: u16) -> Self {
        let known = identity.instances.iter().find(|(node, _)| *node == to_node);
        let introduction =
            Introduction { expects: known.map_or(0, |(_, instance)| *instance), ..identity.introduction };
        Self {
            introduction: Some(introduction),
            hello: Hello {
                cluster: identity.cluster,
                protocol,
                role: Role::Peer,
                node: identity.node,
                shard: identity.shard,
                to_node,
                to_shard: identity.shard,
                config_digest: identity.config_digest,
            },
        }
    }

    /// A dialer for a client. Pass [`ANY_CLUSTER`], [`ANY_NODE`] or [`ANY_SHARD`] for values that are not yet known.
    #[must_use]
    pub fn client(cluster: [u8; 16], to_node: u64, to_shard: u16) -> Self {
        let protocol = CLIENT_PROTOCOL_VERSION;
        let role = Role::Client;
        let hello = Hello { cluster, protocol, role, node: 0, shard: 0, to_node, to_shard, config_digest: 0 };
        Self { hello, introduction: None }
    }

    /// Makes a client's `Hello` announce that the client can adapt when the number of shards changes.
    #[must_use]
    pub fn following_shards(mut self) -> Self {
        self.hello.config_digest = wire::command::FOLLOWS_SHARDS;
        self
    }

    /// Appends the handshake frames. Send them in one write.
    pub fn start(&self, out: &mut Vec<u8>) {
        self.hello.append_frame(out);
        if let Some(introduction) = &self.introduction {
            introduction.append_frame(out);
        }
    }

    /// Processes all bytes received so far; `Ok(None)` means that more are needed. Returns the `Welcome` and its frame
    /// size. Regular frames follow it.
    ///
    /// # Errors
    /// [`HandshakeError`]; the host closes the connection.
    pub fn receive(&self, bytes: &[u8]) -> Result<Option<(Welcome, usize)>, HandshakeError> {
        let Some(first) = frame::parse(bytes, &Limits::HANDSHAKE)? else { return Ok(None) };
        match first.kind {
            FrameKind::Welcome => {
                let welcome = wire::view_welcome(first.head)?;
                self.check_welcome(&welcome).map_err(HandshakeError::Mismatch)?;
                Ok(Some((welcome, first.total_bytes)))
            }
            FrameKind::Refused => Err(HandshakeError::Refused(wire::view_refused(first.head)?)),
            other => {
                let message = format!("the answer is {other:?}, not Welcome; run the same release on both sides");
                Err(HandshakeError::Mismatch(Refused { code: RefusalCode::NotHello, message }))
            }
        }
    }

    fn check_welcome(&self, welcome: &Welcome) -> Result<(), Refused> {
        let Hello { cluster, to_node, to_shard, .. } = self.hello;
        if welcome.cluster != cluster && cluster != ANY_CLUSTER {
            let (theirs, ours) = (hex::encode(welcome.cluster), hex::encode(cluster));
            let message = format!("connected to cluster {theirs} instead of cluster {ours}; check the address");
            return Err(Refused { code: RefusalCode::Cluster, message });
        }
        if welcome.node != to_node && to_node != ANY_NODE {
            let message = format!("connected to node {} instead of node {to_node}; check the addresses", welcome.node);
            return Err(Refused { code: RefusalCode::Node, message });
        }
        if welcome.shard != to_shard && to_shard != ANY_SHARD {
            let message = format!("connected to shard {} instead of shard {to_shard}; check the ports", welcome.shard);
            return Err(Refused { code: RefusalCode::Shard, message });
        }
        Ok(())
    }
}
