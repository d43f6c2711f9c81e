//! The watches of the simulated clients: the production [`Watcher`] over virtual sockets, with a record of all it reports.
//!
//! Invariant: a watcher reads whatever arrives at once. `checkers/watches.rs` judges the record.

use std::collections::BTreeMap;

use ringraft_client::Address;
use ringraft_client::core::{Conversation, WatchAction, WatchLinkId, Watcher};
use ringraft_client::internal::KeyWatch;
use ringraft_client::watch::WatchFrom;
use ringraft_net::wire::{WatchEnd, WatchEvent, WatchRequest};

use super::World;
use super::listings::SimListing;
use super::users::GUEST;
use crate::checkers::watches::{EndedWatch, WatchRecord};
use crate::checkers::{Checked, Violation};
use crate::events::Event;
use crate::network::{Delivery, LinkId, Party, Side};
use crate::plan::{self, RunPlan};
use crate::random::Random;

/// How often the timers of the watchers are looked at.
const STEP_US: u64 = 20_000;
/// As the production driver, a watcher closes a link that has not been greeted for this long.
const CONNECT_US: u64 = 2_000_000;
/// All keys, nested prefixes of hot and of cold keys, and one that nobody writes.
const PREFIXES: [&str; 7] = ["", "{t", "{t0}", "{t0}k1", "{t1", "{t7}k", "quiet/"];

struct SimWatchLink {
    id: WatchLinkId,
    conversation: Conversation,
    is_open: bool,
    /// Until it is greeted: when it was dialed, and the requests that wait.
    greeting: Option<(u64, Vec<WatchRequest>)>,
    /// By group: the index up to which this link has delivered. A group that it has not accepted is absent.
    positions: BTreeMap<u32, u64>,
}

/// The watch of one client. It outlives restarts of the client.
pub(crate) struct SimWatcher {
    /// `None` until it begins.
    watcher: Option<Watcher>,
    begins_us: u64,
    from: WatchFrom,
    links: BTreeMap<LinkId, SimWatchLink>,
    pub(crate) record: WatchRecord,
    pub(crate) listing: Option<SimListing>,
    /// The watcher serves a locker, which takes its messages.
    pub(crate) only: Option<KeyWatch>,
}

impl SimWatcher {
    fn new(prefix: Vec<u8>, from: WatchFrom) -> Self {
        let record = WatchRecord { prefix, ..WatchRecord::default() };
        Self { watcher: None, begins_us: 0, from, links: BTreeMap::new(), record, listing: None, only: None }
    }

    pub(crate) fn of_key(watch: KeyWatch) -> Self {
        Self { only: Some(watch.clone()), ..Self::new(watch.key, WatchFrom::Index(watch.index)) }
    }
}

impl RunPlan {
    /// Whether the clients watch. Their nodes then keep so little history that other keys overrun it all the time.
    pub(crate) fn has_watchers(&self) -> bool {
        self.seed % 5 == 1 && !self.scripts
    }
}

/// The watchers of a run, by client.
pub(crate) fn draw(plan: &RunPlan) -> BTreeMap<usize, SimWatcher> {
    let random = &mut Random::stream(plan.seed, "watchers");
    let clients = (0..plan.load.clients).filter(|client| plan.has_watchers() && !(plan.users && *client == GUEST));
    let watcher = |client| {
        let prefix = random.pick(&PREFIXES).as_bytes().to_vec();
        let from = random.pick(&[WatchFrom::Now, WatchFrom::Index(1)]).clone();
        let begins_us = random.below(plan.faults_until_us / 2);
        let listing = (from == WatchFrom::Now).then(|| SimListing::new(prefix.clone(), plan.groups));
        (client, SimWatcher { begins_us, listing, ..SimWatcher::new(prefix, from) })
    };
    clients.take(4).map(watcher).collect()
}

fn failed(error: impl std::fmt::Display) -> Violation {
    Violation::new("a watch goes on", error.to_string())
}

impl World {
    /// Begins the watches that are due, and lets the others act on their timers.
    pub(crate) fn watchers_step(&mut self) -> Checked {
        let now_us = self.now_us();
        self.events.after(STEP_US, Event::Watchers);
        (0..self.plan.load.clients).try_for_each(|client| self.drive_locker(client))?;
        for client in self.watchers.keys().copied().collect::<Vec<_>>() {
            let (Some(own), core) = (self.watchers.get_mut(&client), &self.clients[client].core) else { continue };
            if own.watcher.is_none() && now_us >= own.begins_us && core.is_ready() {
                let watcher = Watcher::new(core.info(), own.record.prefix.clone(), &own.from, now_us);
                own.watcher = Some(watcher.only(own.only.as_ref().map(|watch| watch.group)));
            }
            let is_late =
                |link: &SimWatchLink| link.greeting.as_ref().is_some_and(|(at_us, _)| now_us > at_us + CONNECT_US);
            let late: Vec<LinkId> = own.links.iter().filter(|(_, link)| is_late(link)).map(|(link, _)| *link).collect();
            late.into_iter().try_for_each(|link| self.close_watch_link(client, link))?;
            self.drive_watcher(client)?;
            self.drive_listing(client)?;
        }
        Ok(())
    }

    /// Ends the watch of a client, and may begin another.
    pub(crate) fn replace_watcher(&mut self, client: usize, watcher: Option<SimWatcher>) -> Checked {
        let mut links = self.watchers.remove(&client).into_iter().flat_map(|old| old.links.into_keys());
        links.try_for_each(|link| self.close_watch_link(client, link))?;
        self.watchers.extend(watcher.map(|watcher| (client, watcher)));
        Ok(())
    }

    fn drive_watcher(&mut self, client: usize) -> Checked {
        let now_us = self.now_us();
        loop {
            let Some(watcher) = self.watchers.get_mut(&client).and_then(|own| own.watcher.as_mut()) else {
                return Ok(());
            };
            if watcher.needs_cluster_info(now_us) {
                watcher.set_cluster_info(self.clients[client].core.info());
            }
            watcher.tick(now_us);
            let Some(action) = watcher.poll_action() else { return Ok(()) };
            self.watch_action(client, action)?;
        }
    }

    fn watch_action(&mut self, client: usize, action: WatchAction) -> Checked {
        let now_us = self.now_us();
        let Some(own) = self.watchers.get_mut(&client) else { return Ok(()) };
        let link_of = |id| own.links.iter().find(|(_, link)| link.id == id).map(|(link, _)| *link);
        match action {
            WatchAction::Connect(id, address, to) => {
                let found = if let Address::Socket(socket) = &address { plan::shard_at(*socket) } else { None };
                let (node, shard) =
                    found.ok_or_else(|| Violation::new("the plan", format!("a watch dials {address}")))?;
                let acceptor = Party::Shard { node, incarnation: 0, shard };
                let (link, due) = self.network.dial(Party::Client { client, generation: 0 }, acceptor, now_us);
                let (conversation, greeting) = (Conversation::new(to), Some((now_us, Vec::new())));
                own.links.insert(
                    link,
                    SimWatchLink { id, conversation, is_open: false, greeting, positions: BTreeMap::new() },
                );
                self.due(due);
            }
            WatchAction::Send(id, request) => {
                let Some((link, open)) = own.links.iter_mut().find(|(_, link)| link.id == id) else { return Ok(()) };
                match &mut open.greeting {
                    Some((_, waiting)) => waiting.push(request),
                    None => open.conversation.watch(&request),
                }
                let link = *link;
                self.send_on_watch_link(client, link);
            }
            WatchAction::Close(id) => return link_of(id).map_or(Ok(()), |link| self.close_watch_link(client, link)),
            WatchAction::RefreshTopology { fresh_us } => {
                self.clients[client].core.look(fresh_us, now_us);
                return self.pump(client);
            }
            WatchAction::Deliver(message, _) => own.record.messages.push(message),
            WatchAction::Advance { .. } => {}
        }
        Ok(())
    }

    fn send_on_watch_link(&mut self, client: usize, link: LinkId) {
        let (now_us, open) = (self.now_us(), self.watchers.get_mut(&client).and_then(|own| own.links.get_mut(&link)));
        if let Some(open) = open.filter(|open| open.is_open) {
            let due = self.network.send(link, Side::Dialer, open.conversation.take_outgoing(), now_us);
            self.due(due);
        }
    }

    fn close_watch_link(&mut self, client: usize, link: LinkId) -> Checked {
        let now_us = self.now_us();
        let due = self.network.leave(link, Side::Dialer, now_us);
        self.due(due);
        let Some(SimWatcher { watcher: Some(watcher), links, .. }) = self.watchers.get_mut(&client) else {
            return Ok(());
        };
        links.remove(&link).map_or(Ok(()), |closed| watcher.closed(closed.id, None, now_us).map_err(failed))
    }

    /// Whether a link belongs to the watch of this client.
    pub(crate) fn is_watch_link(&self, client: usize, link: LinkId) -> bool {
        self.watchers.get(&client).is_some_and(|own| own.links.contains_key(&link))
    }

    /// Handles network input for a watch.
    pub(crate) fn watcher_part(&mut self, client: usize, link: LinkId, part: Delivery) -> Checked {
        let Some(open) = self.watchers.get_mut(&client).and_then(|own| own.links.get_mut(&link)) else { return Ok(()) };
        let stays = match part {
            Delivery::Open | Delivery::Opened => {
                open.is_open = true;
                true
            }
            Delivery::Bytes(bytes) => {
                open.conversation.incoming().extend(&bytes);
                self.space_again(link, Side::Acceptor)?;
                self.read_watch_link(client, link)?
            }
            Delivery::End => false,
        };
        if stays {
            self.send_on_watch_link(client, link);
        } else {
            self.close_watch_link(client, link)?;
        }
        self.drive_watcher(client)
    }

    /// Hands all complete frames to the watcher. Returns `false` if the node has refused the link or its bytes are damaged.
    fn read_watch_link(&mut self, client: usize, link: LinkId) -> Result<bool, Violation> {
        let now_us = self.now_us();
        let Some(SimWatcher { watcher: Some(watcher), links, record, .. }) = self.watchers.get_mut(&client) else {
            return Ok(false);
        };
        let Some(open) = links.get_mut(&link) else { return Ok(false) };
        if open.greeting.is_some() {
            match open.conversation.poll_welcome() {
                Ok(Some(_)) => {}
                other => return Ok(other.is_ok()),
            }
            let waiting = open.greeting.take().into_iter().flat_map(|(_, waiting)| waiting);
            waiting.for_each(|request| open.conversation.watch(&request));
        }
        loop {
            let event = match open.conversation.poll_watch_event() {
                Ok(Some(event)) => event,
                other => return Ok(other.is_ok()),
            };
            match event {
                WatchEvent::Changes { group, next, .. } => _ = open.positions.insert(group, next),
                WatchEvent::Ended { group, end, .. } => {
                    let lost_at = open
                        .positions
                        .remove(&group)
                        .filter(|_| matches!(end, WatchEnd::TooSlow | WatchEnd::Compacted));
                    let committed = self.checkers.archive().last_index(group);
                    record.ends.extend(lost_at.map(|next| EndedWatch { group, end, next, committed }));
                }
            }
            watcher.receive(open.id, event, now_us).map_err(failed)?;
        }
    }
}
