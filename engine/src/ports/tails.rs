//! Bounds the uncommitted entries of a shard's leaders by the room that every follower keeps for them.
//!
//! # The problem
//!
//! A new leader commits the entries of earlier terms only together with its own first entry (Raft 5.4.2). So a follower
//! must take the whole *tail*, all uncommitted entries, before it can commit and free any of them. If the tail is longer
//! than the follower's log, the group stops for good, and so do the other groups of that log.
//!
//! A follower's free space is no bound to go by: it may be gone by the time of the next election. But even a full log
//! can borrow one more file for such entries (`shard/resources/shrinking.rs`). The tails of all groups share that file,
//! and any node may lead them. So each node gets an equal part of it.
//!
//! # An example
//!
//! Three nodes have files of 64 MiB, so each may leave 21 MiB to a follower. Node 1 leads the groups A and B.
//!
//! | of the tails of A and B, node 2 lacks | node 3 lacks | an entry of 1 MiB |
//! |--:|--:|---|
//! | 2 MiB | 21 MiB | is made, because the nodes 1 and 2 are a majority |
//! | 21 MiB | 21 MiB | waits until one of them acknowledges entries |
//!
//! # Invariants
//!
//! - A follower that takes its entries lacks nothing after a round trip. So groups that wait for other nodes never hold
//!   up a group whose majority works.
//! - A *short* tail is not counted and never waits. All short tails of a shard together have 1/64 of a file.
//! - The account of a follower is the sum of all [`Claim`]s on it.

use ringraft_raft::{NodeId, RaftCore};

use super::rules;

/// A larger file of its own lets a leader keep no more, because its followers may have files of the default size.
const FILE_BYTES_MAX: u64 = 64 << 20;

/// A file is divided into at least this many parts. One part then also fits into a follower's file of half the size.
const PARTS_MIN: usize = 3;

/// The short tails of a shard together have 1/`SHORT_PARTS` of a file. That fits beside the parts of 63 other nodes.
const SHORT_PARTS: u64 = 64;

/// The bytes that each of some followers lacks.
#[derive(Debug, Default)]
struct Accounts(Vec<(NodeId, u64)>);

impl Accounts {
    fn of(&self, follower: NodeId) -> u64 {
        self.0.iter().find(|(node, _)| *node == follower).map_or(0, |(_, bytes)| *bytes)
    }

    fn add(&mut self, follower: NodeId, bytes: u64) {
        match self.0.iter_mut().find(|(node, _)| *node == follower) {
            Some((_, lacked_bytes)) => *lacked_bytes += bytes,
            None => self.0.push((follower, bytes)),
        }
    }

    fn subtract(&mut self, other: &Self) {
        for (node, lacked_bytes) in &mut self.0 {
            *lacked_bytes -= other.of(*node);
        }
        self.0.retain(|(_, lacked_bytes)| *lacked_bytes > 0);
    }
}

/// What the followers of one group lack of its tail.
#[derive(Debug, Default)]
pub(crate) struct Claim {
    lacked: Accounts,
    /// When the replica last led with a tail that is not short.
    led_at_us: u64,
}

/// What each follower lacks of the tails of all groups that this shard leads.
#[derive(Debug)]
pub(crate) struct Tails {
    lacked: Accounts,
    /// The room that every follower is taken to keep.
    file_bytes: u64,
    /// A tail up to this size is short.
    short_bytes_max: u64,
}

impl Tails {
    /// The tails of a shard with `groups` groups, whose log has files of `segment_bytes`.
    pub(crate) fn new(segment_bytes: u64, groups: usize) -> Self {
        let file_bytes = segment_bytes.min(FILE_BYTES_MAX);
        let short_bytes_max = file_bytes / SHORT_PARTS / groups.max(1) as u64;
        Self { lacked: Accounts::default(), file_bytes, short_bytes_max }
    }

    /// Whether a majority of the leader `core` has room for one more entry, in a cluster of `nodes`.
    #[inline]
    pub(crate) fn have_room(&self, core: &RaftCore, entry_bytes: u64, nodes: usize) -> bool {
        if core.uncommitted_bytes() + entry_bytes <= self.short_bytes_max {
            return true;
        }

        // The leader has no account, so it always counts. Its own log is asked when the entry is appended.
        let part_bytes = self.file_bytes / nodes.max(PARTS_MIN) as u64;
        core.membership().has_quorum(|voter| rules::has_room_for_tail(self.lacked.of(voter), entry_bytes, part_bytes))
    }

    /// Brings the claim of a replica up to date with its core.
    #[inline]
    pub(crate) fn update(&mut self, claim: &mut Claim, core: &RaftCore, now_us: u64) {
        let is_long = core.uncommitted_bytes() > self.short_bytes_max;
        if is_long || !claim.lacked.0.is_empty() {
            self.count_again(claim, core, is_long, now_us);
        }
    }

    fn count_again(&mut self, claim: &mut Claim, core: &RaftCore, is_long: bool, now_us: u64) {
        // Groups that lose the same majority step down one after the other. The claim outlasts that, or the last ones
        // would fill the room of the first ones again.
        let election_timeout_us = u64::from(core.config().election_ticks_max) * core.config().tick_us;
        if core.leader().is_none() && now_us < claim.led_at_us + election_timeout_us {
            return;
        }

        self.release(claim);
        if !is_long {
            return;
        }

        // Only a leader knows of followers. One that lags can commit and free the entries before the tail as they come.
        for (follower, match_index, _, _) in core.progress() {
            let lacked_bytes = core.bytes_after(match_index.max(core.commit_index()));
            claim.lacked.add(follower, lacked_bytes);
            self.lacked.add(follower, lacked_bytes);
            claim.led_at_us = now_us;
        }
    }

    /// Ends a claim.
    pub(crate) fn release(&mut self, claim: &mut Claim) {
        self.lacked.subtract(&claim.lacked);
        claim.lacked.0.clear();
    }
}
