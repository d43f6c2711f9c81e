//! Decides which replica a watch asks for each group, and when it asks another one.
//!
//! A watch has a link to each shard that it asks. Requests use other connections, so a slow reader holds up none.
//! It asks only the groups that can hold keys with its prefix. It reports the start of the others too, because a program may
//! wait for one `Started` from every group before it writes.
//!
//! The nodes may have changed when a link ends, or when every known node was asked in vain. The watcher then has the client
//! refresh its topology. It also does so periodically, so that an idle watch survives the replacement of all nodes.
//!
//! The driver repeats these steps until one of them returns an error, which ends the watch:
//! 1. if [`Watcher::needs_cluster_info`], call [`Watcher::set_cluster_info`];
//! 2. call [`Watcher::tick`], then [`Watcher::poll_action`] until it returns `None`;
//! 3. wait until [`Watcher::next_deadline_us`], or until there is something for [`Watcher::receive`] or [`Watcher::closed`].
//!
//! Invariants: a group is watched on at most one link, and its events from other links are ignored. A watch with a
//! timeout ends when every node was asked for a group in vain, for that long. Any watch ends when it cannot begin
//! because the nodes have too many.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ringraft_net::link::ceiling_us;
use ringraft_net::range_groups::groups_of_prefix;
use ringraft_net::slots;
use ringraft_net::wire::{WatchEnd, WatchEvent, WatchRequest};

use super::ClusterInfo;
use super::protocol::Destination;
use crate::watch::{WatchFrom, WatchMessage, WatchProgress};
use crate::{Address, ClientError};

/// The base of the exponential backoff after every node has failed to serve a group, in microseconds.
const BACKOFF_MIN_US: u64 = 10_000;
/// The longest backoff, in microseconds.
const BACKOFF_MAX_US: u64 = 1_000_000;
/// How often an idle watch refreshes the topology.
const REFRESH_EVERY_US: u64 = 10_000_000;
/// After a failure, a topology younger than this is not requested again.
const FRESH_US: u64 = 250_000;
/// The time of the next attempt for a group that the watch does not ask.
const NEVER_US: u64 = u64::MAX;

/// Identifies a link between a watcher and its driver. Ids are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WatchLinkId(u64);

/// What the driver of a watch must do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WatchAction {
    /// Connect and greet. Report the end of the link, or a failure to connect, with [`Watcher::closed`].
    Connect(WatchLinkId, Address, Destination),
    /// Send this request as soon as the link is ready.
    Send(WatchLinkId, WatchRequest),
    /// Close the link, and report it with [`Watcher::closed`].
    Close(WatchLinkId),
    /// Call [`Core::look`](super::Core::look).
    RefreshTopology {
        /// A topology younger than this is good enough.
        fresh_us: u64,
    },
    /// Pass this message to the application. A later watch of the message's group can resume at this index.
    Deliver(WatchMessage, u64),
    /// Record that a group advanced without a change to the watched keys.
    Advance {
        /// The group.
        group: u32,
        /// The index at which a later watch can resume.
        index: u64,
    },
}

#[derive(Debug)]
struct WatchedGroup {
    progress: WatchProgress,
    link: Option<WatchLinkId>,
    retry_at_us: u64,
    /// Failures since the last changes arrived.
    attempts: u32,
    /// When the first of these failures happened.
    failing_since_us: Option<u64>,
    /// The node to ask, as an offset from the leader in the list of nodes.
    skip: usize,
    /// The node whose link ended last; cleared when changes arrive again. That node is asked last, even if the leader
    /// has changed and `skip` now points to it.
    left: Option<u64>,
    /// The search for a node with an older log. Set when a node answers `Compacted`, and cleared by the next changes.
    search: Option<Search>,
}

/// One round over all nodes to find changes that a node no longer has. A node lacks old changes after a restart, or
/// after it has received a snapshot.
#[derive(Debug)]
struct Search {
    unasked: usize,
    /// The lowest first available index that any node has reported, and the `skip` value of that node.
    best: (u64, usize),
}

impl WatchedGroup {
    /// Moves the search to the next node. After the last node, returns to the node with the oldest changes. Returns
    /// whether a search was under way.
    fn search_on(&mut self) -> bool {
        let Some(search) = self.search.as_mut().filter(|search| search.unasked > 0) else { return false };
        search.unasked -= 1;
        self.link = None;
        self.skip = if search.unasked > 0 { self.skip + 1 } else { search.best.1 };
        true
    }

    fn is_due(&self, now_us: u64) -> bool {
        self.link.is_none() && self.retry_at_us <= now_us
    }

    /// Moves on to the next node. Returns whether every node has been tried.
    fn fail(&mut self, nodes: usize, now_us: u64) -> bool {
        if self.search_on() {
            return false;
        }
        self.link = None;
        self.skip += 1;
        self.failing_since_us.get_or_insert(now_us);
        // The first round over the nodes has no pauses.
        let round = self.attempts / nodes.max(1) as u32;
        let pause_us = if round == 0 { 0 } else { ceiling_us(BACKOFF_MIN_US, BACKOFF_MAX_US, round) };
        self.attempts = self.attempts.saturating_add(1);
        self.retry_at_us = now_us + pause_us;
        self.attempts as usize >= nodes
    }

    /// Fails if every node has been tried and the timeout is used up. `problem` is the latest failure.
    fn check_timeout(
        &self,
        number: u32,
        nodes: usize,
        timeout_us: u64,
        now_us: u64,
        problem: &str,
    ) -> Result<(), ClientError> {
        let failing_us = self.failing_since_us.map_or(0, |since_us| now_us - since_us);
        if (self.attempts as usize) < nodes || failing_us < timeout_us {
            return Ok(());
        }
        let milliseconds = failing_us / 1_000;
        Err(ClientError::unavailable(format!(
            "no node has served the watch of group {number} for {milliseconds} ms; last: {problem}"
        )))
    }
}

#[derive(Debug)]
struct WatchLink {
    id: WatchLinkId,
    address: String,
}

/// One watch over all groups that can hold keys with its prefix.
#[derive(Debug)]
pub struct Watcher {
    info: ClusterInfo,
    /// Something failed, so `info` must be replaced before the next attempt.
    info_is_old: bool,
    refresh_at_us: u64,
    prefix: Vec<u8>,
    groups: Vec<WatchedGroup>,
    /// The groups that are not asked and whose start is not reported yet, with the index that the caller gave for each.
    unreported_starts: Vec<(u32, u64)>,
    /// The open links, by node and shard.
    links: BTreeMap<(u64, u16), WatchLink>,
    next_link: u64,
    /// The nodes that refused this client since the last event.
    refused_by: BTreeSet<u64>,
    timeout_us: u64,
    actions: VecDeque<WatchAction>,
}

impl Watcher {
    /// Creates a watch of the keys that begin with `prefix`. The first tick starts it.
    #[must_use]
    pub fn new(info: ClusterInfo, prefix: Vec<u8>, from: &WatchFrom, now_us: u64) -> Self {
        let asked = groups_of_prefix(&prefix, info.groups);
        let unasked = (0..info.groups).filter(|group| !asked.contains(group));
        let unreported_starts = unasked.map(|group| (group, from.of_group(group))).collect();

        let watched = |group| {
            let progress = WatchProgress::new(from.of_group(group));
            WatchedGroup {
                progress,
                link: None,
                retry_at_us: if asked.contains(&group) { now_us } else { NEVER_US },
                attempts: 0,
                failing_since_us: None,
                skip: 0,
                left: None,
                search: None,
            }
        };
        Self {
            groups: (0..info.groups).map(watched).collect(),
            unreported_starts,
            info,
            info_is_old: false,
            refresh_at_us: now_us + REFRESH_EVERY_US,
            prefix,
            links: BTreeMap::new(),
            next_link: 0,
            refused_by: BTreeSet::new(),
            timeout_us: u64::MAX,
            actions: VecDeque::new(),
        }
    }

    /// Makes the watch end with an error when no node has served one of its groups for `timeout_us` microseconds.
    #[must_use]
    pub fn with_patience(self, timeout_us: u64) -> Self {
        Self { timeout_us, ..self }
    }

    /// Restricts the watch to `group`. `None` keeps all groups.
    #[doc(hidden)]
    #[must_use]
    pub fn only(mut self, group: Option<u32>) -> Self {
        let Some(group) = group else { return self };
        for (number, other) in (0..).zip(&mut self.groups) {
            if number != group {
                other.retry_at_us = NEVER_US;
            }
        }
        self.unreported_starts.clear();
        self
    }

    /// Returns what the driver must do next.
    pub fn poll_action(&mut self) -> Option<WatchAction> {
        self.actions.pop_front()
    }

    /// Returns when the next tick is due.
    #[must_use]
    pub fn next_deadline_us(&self) -> u64 {
        let waiting = self.groups.iter().filter(|group| group.link.is_none());
        waiting.map(|group| group.retry_at_us).fold(self.refresh_at_us, u64::min)
    }

    /// Returns whether a retry is due that should use the client's latest knowledge of the cluster.
    #[must_use]
    pub fn needs_cluster_info(&self, now_us: u64) -> bool {
        self.info_is_old && self.groups.iter().any(|group| group.is_due(now_us))
    }

    /// Adopts what the client knows, and closes links to addresses that no node has any more.
    pub fn set_cluster_info(&mut self, info: ClusterInfo) {
        self.info_is_old = false;
        // This attempt does not wait for the refresh. The next one uses its result.
        self.actions.push_back(WatchAction::RefreshTopology { fresh_us: FRESH_US });
        if info.nodes.is_empty() {
            return;
        }
        if info.addresses != self.info.addresses {
            let outdated = self.links.extract_if(.., |key, link| info.addresses.get(key) != Some(&link.address));
            self.actions.extend(outdated.map(|(_, link)| WatchAction::Close(link.id)));
            self.groups.iter_mut().filter(|group| group.link.is_none()).for_each(|group| group.attempts = 0);
        }
        self.info = info;
    }

    /// Requests every group that has no link and whose pause is over.
    pub fn tick(&mut self, now_us: u64) {
        if self.refresh_at_us <= now_us {
            self.refresh_at_us = now_us + REFRESH_EVERY_US;
            self.actions.push_back(WatchAction::RefreshTopology { fresh_us: REFRESH_EVERY_US / 2 });
        }
        for number in 0..self.groups.len() as u32 {
            if !self.groups[number as usize].is_due(now_us) {
                continue;
            }
            let link = self.link_for(number);
            let group = &mut self.groups[number as usize];
            group.link = link;
            if let Some(link) = link {
                let request = WatchRequest { group: number, from: group.progress.ask(), prefix: self.prefix.clone() };
                self.actions.push_back(WatchAction::Send(link, request));
            } else {
                self.info_is_old |= group.fail(self.info.nodes.len(), now_us);
            }
        }
    }

    /// Finds or opens the link to the replica whose turn it is. Returns `None` if that replica has no usable address.
    fn link_for(&mut self, group: u32) -> Option<WatchLinkId> {
        let ClusterInfo { cluster, nodes, addresses, leaders, .. } = &self.info;
        let leader = leaders.get(group as usize).copied().flatten();
        let first = nodes.iter().position(|node| Some(*node) == leader).unwrap_or(group as usize);
        let node_at = |skip: usize| nodes.get((first + skip) % nodes.len().max(1)).copied();
        let watched = &mut self.groups[group as usize];
        let has_others = (watched.attempts as usize) < nodes.len();
        if has_others && watched.left == node_at(watched.skip) && watched.search.is_none() {
            watched.skip += 1;
        }
        let node = node_at(watched.skip)?;
        let ((_, last_shard), _) = addresses.range((node, 0)..(node, u16::MAX)).next_back()?;
        let shard = slots::shard_of_group(group, last_shard + 1);
        if let Some(link) = self.links.get(&(node, shard)) {
            return Some(link.id);
        }
        let (id, address) = (WatchLinkId(self.next_link), addresses.get(&(node, shard))?);
        let to = Destination::shard(Some(*cluster), node, shard);
        self.actions.push_back(WatchAction::Connect(id, Address::parse(address)?, to));
        self.links.insert((node, shard), WatchLink { id, address: address.clone() });
        self.next_link += 1;
        Some(id)
    }

    /// Handles an event that arrived on a link.
    ///
    /// # Errors
    /// The node rejects the watch, its changes are malformed, or the timeout is used up.
    pub fn receive(&mut self, link: WatchLinkId, event: WatchEvent, now_us: u64) -> Result<(), ClientError> {
        self.refused_by.clear();
        let (WatchEvent::Changes { group: number, .. } | WatchEvent::Ended { group: number, .. }) = event;
        let Some(group) = self.groups.get_mut(number as usize).filter(|group| group.link == Some(link)) else {
            return Ok(());
        };
        let mut messages = Vec::new();
        match event {
            WatchEvent::Changes { next, items, .. } => {
                group.attempts = 0;
                group.failing_since_us = None;
                group.search = None;
                group.left = None;
                let taken = group.progress.changes(number, next, &items, &mut messages);
                taken.map_err(|error| ClientError::BadRequest { message: error.to_string() })?;
            }
            WatchEvent::Ended { end: WatchEnd::Compacted, index, .. } => {
                group.link = None;
                group.attempts = 0;
                group.failing_since_us = None;
                let here = (index, group.skip);
                let search = group.search.get_or_insert(Search { unasked: self.info.nodes.len(), best: here });
                search.best = search.best.min(here);
                if !group.search_on() {
                    group.progress.compacted(number, index, &mut messages);
                }
            }
            WatchEvent::Ended { end: WatchEnd::TooSlow, .. } => group.link = None,
            WatchEvent::Ended { end: WatchEnd::BadRequest, message, .. } => {
                return Err(ClientError::BadRequest { message });
            }
            WatchEvent::Ended { end, message, .. } => {
                let has_asked_all = group.fail(self.info.nodes.len(), now_us);
                if has_asked_all && end == WatchEnd::Overloaded && !group.progress.has_started() {
                    return Err(ClientError::unavailable(format!("no node accepts another watch; last: {message}")));
                }
                self.info_is_old |= has_asked_all;
                group.check_timeout(number, self.info.nodes.len(), self.timeout_us, now_us, &message)?;
            }
        }
        let next = group.progress.next();
        self.report(number, next, messages);
        Ok(())
    }

    /// Queues the messages that one event of `group` has caused. `next` is where the group resumes after them.
    fn report(&mut self, group: u32, next: u64, messages: Vec<WatchMessage>) {
        if messages.is_empty() {
            if next > 0 {
                self.actions.push_back(WatchAction::Advance { group, index: next });
            }
            return;
        }

        // These wait for the first message of the asked group, so that no `Started` comes before a node serves the watch.
        for (group, index) in std::mem::take(&mut self.unreported_starts) {
            self.actions.push_back(WatchAction::Deliver(WatchMessage::Started { group, index }, index));
        }

        let mut messages = messages.into_iter().peekable();
        while let Some(message) = messages.next() {
            // The index of the first unread change. It stays the same until all changes of an entry are read.
            let resume_at = match messages.peek() {
                Some(WatchMessage::Change(unread)) => unread.index,
                _ => next,
            };
            self.actions.push_back(WatchAction::Deliver(message, resume_at));
        }
    }

    /// Handles the end of a link: its groups move to other nodes. `refusal` is set if the node refused this client.
    ///
    /// # Errors
    /// Most nodes refuse this client. One refusal is not enough, because that node may not know a new user yet. Or the
    /// timeout is used up.
    pub fn closed(&mut self, link: WatchLinkId, refusal: Option<ClientError>, now_us: u64) -> Result<(), ClientError> {
        let node = self.links.extract_if(.., |_, open| open.id == link).next().map(|((node, _), _)| node);
        self.info_is_old = true;
        let nodes = self.info.nodes.len();
        let problem =
            node.map_or_else(|| String::from("a node has moved"), |node| format!("no connection to node {node}"));
        for (number, group) in (0..).zip(&mut self.groups).filter(|(_, group)| group.link == Some(link)) {
            group.left = node;
            group.fail(nodes, now_us);
            group.check_timeout(number, nodes, self.timeout_us, now_us, &problem)?;
        }
        let Some(refusal) = refusal else { return Ok(()) };
        self.refused_by.extend(node);
        if 2 * self.refused_by.len() > nodes { Err(refusal) } else { Ok(()) }
    }
}
