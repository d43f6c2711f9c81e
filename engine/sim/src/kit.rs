//! Production shards for tests that need no virtual world. Each has an in-memory disk and one client. The test forwards
//! the bytes between them.
//!
//! Invariant: nothing happens unless the test asks for it, and the same calls give the same result.

use std::collections::BTreeMap;

/// The clients of a lock, for tests that drive them against these shards.
pub use ringraft_client::internal::{Holder, Waiter, WaiterStep};
use ringraft_engine::ports::clients::ConnectionId;
use ringraft_engine::shard::{Shard, ShardSettings};
use ringraft_engine::snapshot::{FileLoader, load_newest};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::{self, FrameKind};
use ringraft_net::limits::Limits;
use ringraft_net::wire::{self, AdminReply, Reply, WatchEvent};
use ringraft_raft::NodeId;
use ringraft_wal::ValidConfig;
use ringraft_wal::mem::MemDisk;

/// A shard with its disk and one client.
pub struct TestShard {
    /// The shard.
    pub shard: Shard,
    /// Its client.
    pub client: ConnectionId,
    /// If set, disk operations complete automatically in the next turn.
    pub flushing: bool,
}

impl TestShard {
    /// Starts a shard from the contents of its disk.
    ///
    /// # Errors
    /// The disk is damaged, or the settings are out of bounds.
    pub fn start(settings: ShardSettings, config: &ValidConfig, disk: MemDisk) -> Result<Self, String> {
        let recovered = disk.recover(config).map_err(|error| error.to_string())?;
        let read = |name, loader: &mut FileLoader| {
            let chunks = disk.snapshots().get(&name).ok_or_else(|| String::from("there is no such file"))?;
            loader.push(chunks).map_err(|error| error.to_string())
        };
        let identity = settings.live.snapshots.identity;
        let loaded = load_newest(&recovered, identity, settings.limits, read, |_, _| {});
        let loaded = loaded.map_err(|error| error.to_string())?;
        let started = Shard::from_log(settings, config.clone(), recovered, loaded, Box::new(disk));
        Self::of(started.map_err(|error| error.to_string())?)
    }

    /// Connects the client to a shard.
    pub(crate) fn of(mut shard: Shard) -> Result<Self, String> {
        let client = shard.clients().open().ok_or_else(|| String::from("there is no space for one client"))?;
        Ok(Self { shard, client, flushing: true })
    }

    /// Completes disk operations and takes a turn. Returns whether there was progress or work remains.
    ///
    /// # Errors
    /// The shard hit a fatal error.
    pub fn turn(&mut self) -> Result<bool, String> {
        let mut moved = false;
        while self.flushing && !self.shard.disk::<MemDisk>().pending().is_empty() {
            let completion = self.shard.disk::<MemDisk>().finish(0);
            self.shard.disk_done(completion);
            moved = true;
        }
        self.shard.turn();
        if let Some(conflict) = self.shard.conflict() {
            return Err(format!("the shard keeps its copy: {conflict:?}"));
        }
        if let Some(fatal) = self.shard.fatal() {
            return Err(fatal.to_string());
        }
        Ok(moved || self.shard.wants_turn() || (self.flushing && !self.shard.disk::<MemDisk>().pending().is_empty()))
    }

    /// The next bytes for another node.
    pub fn next_sent(&mut self) -> Option<(NodeId, Vec<u8>)> {
        loop {
            let to = self.shard.peers().next_dirty()?;
            let Some(bytes) = self.shard.peers().take_outgoing(to) else { continue }; // the frame was abandoned
            let sent = bytes.clone();
            self.shard.peers().give_back(to, bytes);
            return Some((to, sent));
        }
    }

    /// The next bytes for a client.
    pub fn next_replied(&mut self) -> Option<Vec<u8>> {
        let id = self.shard.clients().next_dirty()?;
        let mut bytes = Vec::new();
        self.shard.clients().take_outgoing(id, &mut bytes).then_some(bytes)
    }

    /// The client sends whole frames.
    ///
    /// # Errors
    /// The shard closes the connection.
    pub fn receive_from_client(&mut self, frames: &[u8]) -> Result<(), String> {
        let mut received = ReceiveBuffer::new();
        received.extend(frames);
        self.shard.client_bytes(self.client, &mut received)?;
        if received.filled().is_empty() { Ok(()) } else { Err(String::from("some of it was not taken")) }
    }
}

/// The replies that clients received, by correlation number.
#[derive(Debug, Default)]
pub struct Answers {
    /// The last correlation number used.
    pub correlation: u32,
    /// Replies to requests.
    pub replies: BTreeMap<u32, Reply>,
    /// Replies to admin requests.
    pub admin_replies: BTreeMap<u32, AdminReply>,
    /// Watch events, in order.
    pub watch_events: BTreeMap<u32, Vec<WatchEvent>>,
}

impl Answers {
    /// Builds a request: `write` appends its frame with the given correlation number. Returns number and frame.
    pub fn ask(&mut self, write: impl FnOnce(&mut Vec<u8>, u32)) -> (u32, Vec<u8>) {
        self.correlation += 1;
        let mut frame = Vec::new();
        write(&mut frame, self.correlation);
        (self.correlation, frame)
    }

    /// Parses complete reply frames.
    ///
    /// # Errors
    /// A frame is not a valid reply, or a request is answered twice.
    pub fn take(&mut self, mut bytes: &[u8]) -> Result<(), String> {
        let text = |error: &dyn std::fmt::Display| error.to_string();
        while let Some(parsed) = frame::parse(bytes, &Limits::CLIENT).map_err(|error| text(&error))? {
            let number = parsed.correlation;
            let is_first = match parsed.kind {
                FrameKind::Reply => {
                    let reply = wire::view_reply(parsed.head).map_err(|error| text(&error))?;
                    self.replies.insert(number, reply.to_owned_reply()).is_none()
                }
                FrameKind::AdminReply => {
                    let reply = wire::view_admin_reply(parsed.head).map_err(|error| text(&error))?;
                    self.admin_replies.insert(number, reply).is_none()
                }
                FrameKind::WatchEvent => {
                    let event = wire::view_watch_event(parsed.head).map_err(|error| text(&error))?;
                    self.watch_events.entry(number).or_default().push(event);
                    true
                }
                other => return Err(format!("a client got a frame of kind {other:?}")),
            };
            if !is_first {
                return Err(format!("question {number} was answered twice"));
            }
            bytes = &bytes[parsed.total_bytes..];
        }
        Ok(())
    }
}
