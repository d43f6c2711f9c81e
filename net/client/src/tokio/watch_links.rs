//! The connections of a client's watches: one to each shard that they ask, shared by all of them.
//!
//! ```text
//!   watch task ── Subscription ──▶ link task: one socket ── by correlation ──▶ the inbox of that watch
//! ```
//!
//! Invariants:
//! - Every subscription ends with exactly one [`LinkEvent::Closed`], after all its other events.
//! - Unread events take at most [`SPACE_BYTES`], plus [`FREE_BYTES`] for each watch. A watch that gets no space loses its
//!   subscription, and asks again when its reader has caught up. So a slow reader does not hold up the others.
//! - A link to a node that has stopped answering ends after [`SILENCE`] and [`ANSWER_TIMEOUT`], even if its socket stays open.
//!   It ends earlier if another node turns out to lead.

use std::collections::BTreeMap;
use std::future::pending;
use std::io::ErrorKind;
use std::panic::RefUnwindSafe;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ::tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender, WeakUnboundedSender};
use ::tokio::sync::{OwnedSemaphorePermit, Semaphore, TryAcquireError};
use ::tokio::time::{Instant, sleep, sleep_until, timeout};
use ringraft_net::tls::Tls;
use ringraft_net::wire::{Consistency, RefusalCode, WatchEvent, WatchRequest};

use super::Client;
use super::page_space::PageSpace;
use super::shard::ShardConnection;
use super::stream::NodeStream;
use crate::core::overdue::empty_range;
use crate::core::{Destination, WatchLinkId};
use crate::{Address, ClientError, ConnectionError};

/// Timeout for the handshake, and for the answer to a request or a probe.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// After this time without an event, a link sends a probe.
const SILENCE: Duration = Duration::from_millis(400);
/// Timeout for writing requests to the socket.
const SEND_TIMEOUT: Duration = Duration::from_secs(6);
/// A probe checks that a node still answers. It is a watch request for this group, which no cluster has, so every shard
/// refuses it at once.
const PROBED_GROUP: u32 = u32::MAX;
/// The most commands that a link sends in one write.
const COMMANDS_MAX: usize = 256;

/// The memory budget ("space") for the unread events of all watches. A watch that already uses some of the budget gets
/// more only while a quarter is free. A watch that is behind gets more only while half is free.
const SPACE_BYTES: usize = 64 << 20;
/// Each watch may hold this many bytes of unread events without using the shared budget.
pub(super) const FREE_BYTES: usize = 16 << 10;
/// The memory overhead of an event, in addition to its changes.
const EVENT_BYTES: usize = 256;
/// How long a link waits for space, because the readers may just be busy. After a wait that times out, the link does
/// not wait again for ten times this duration.
const SPACE_TIMEOUT: Duration = Duration::from_millis(200);
/// How often a waiting link checks whether space has become free.
const SPACE_PAUSE: Duration = Duration::from_millis(2);
/// A watch with this many unread bytes is behind. No link waits for it.
const BEHIND_BYTES: usize = 2 << 20;

/// An event that a link sends to a watch.
#[derive(Debug)]
pub(super) enum LinkEvent {
    Received(WatchLinkId, WatchEvent, EventSpace),
    /// The error is set if the node refused this client.
    Closed(WatchLinkId, Option<ClientError>),
}

/// The memory reserved for one event. Drop it once the event's changes have been read.
#[derive(Debug)]
pub(super) struct EventSpace {
    bytes: usize,
    unread_bytes: Arc<AtomicUsize>,
    _permit: Option<OwnedSemaphorePermit>,
}

impl Drop for EventSpace {
    fn drop(&mut self) {
        self.unread_bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

/// Where the events of one watch go.
#[derive(Clone, Debug)]
pub(super) struct Inbox {
    events: UnboundedSender<LinkEvent>,
    unread_bytes: Arc<AtomicUsize>,
}

impl Inbox {
    pub(super) fn new() -> (Self, UnboundedReceiver<LinkEvent>) {
        let (events, receiver) = mpsc::unbounded_channel();
        (Self { events, unread_bytes: Arc::default() }, receiver)
    }
}

/// A watch as its link knows it.
#[derive(Debug)]
struct Subscriber {
    link: WatchLinkId,
    inbox: Inbox,
    /// The correlation id of each group that the watch follows over this link.
    correlations: BTreeMap<u32, u32>,
    refusal: Option<ClientError>,
}

impl Drop for Subscriber {
    fn drop(&mut self) {
        _ = self.inbox.events.send(LinkEvent::Closed(self.link, self.refusal.take())); // the watch may have ended
    }
}

/// A command to a link's task. The `u64` is the subscription's number. Each subscription has at most one request per
/// group in flight, which bounds the queue.
#[derive(Debug)]
enum LinkCommand {
    Join(u64, Subscriber),
    Watch(u64, WatchRequest),
    Leave(u64),
}

/// One watch's use of a link. Dropping the subscription unsubscribes, and the link closes with its last subscription.
#[derive(Debug)]
pub(super) struct Subscription {
    number: u64,
    commands: UnboundedSender<LinkCommand>,
}

impl Subscription {
    pub(super) fn watch(&self, request: WatchRequest) {
        _ = self.commands.send(LinkCommand::Watch(self.number, request)); // a link that has ended has said so
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        _ = self.commands.send(LinkCommand::Leave(self.number));
    }
}

/// All links of a client and its siblings.
#[derive(Debug)]
pub(super) struct WatchLinks {
    links: Mutex<Vec<(Address, Destination, WeakUnboundedSender<LinkCommand>)>>,
    space: Arc<Semaphore>,
    pub(super) page_space: PageSpace,
    subscriptions: AtomicU64,
    tls: Tls,
}

// These impls keep a client and its watches unwind safe. With tokio's feature `parking_lot`, tokio's semaphores do not
// implement the trait.
impl RefUnwindSafe for WatchLinks {}
impl RefUnwindSafe for EventSpace {}

impl WatchLinks {
    pub(super) fn new(tls: Tls) -> Self {
        Self {
            links: Mutex::default(),
            space: Arc::new(Semaphore::new(SPACE_BYTES)),
            page_space: PageSpace::new(),
            subscriptions: AtomicU64::new(0),
            tls,
        }
    }

    /// Joins the link to a shard, and opens it if need be. Its events carry `link`.
    pub(super) fn subscribe(
        &self,
        link: WatchLinkId,
        address: Address,
        to: Destination,
        inbox: Inbox,
        client: &Client,
    ) -> Subscription {
        let mut links = self.links.lock().unwrap_or_else(PoisonError::into_inner);
        links.retain(|(.., commands)| commands.upgrade().is_some_and(|commands| !commands.is_closed()));
        let open = links.iter().find(|(at, shard, _)| *at == address && *shard == to);
        let commands = open.and_then(|(.., commands)| commands.upgrade()).unwrap_or_else(|| {
            let (commands, queue) = mpsc::unbounded_channel();
            links.push((address.clone(), to, commands.downgrade()));
            client.runtime.spawn(LinkTask::new(queue, Arc::clone(&self.space)).run(
                address,
                to,
                self.tls.clone(),
                client.clone(),
            ));
            commands
        });
        let number = self.subscriptions.fetch_add(1, Ordering::Relaxed);
        let subscriber = Subscriber { link, inbox, correlations: BTreeMap::new(), refusal: None };
        _ = commands.send(LinkCommand::Join(number, subscriber)); // a subscriber that is dropped reports that
        Subscription { number, commands }
    }
}

struct LinkTask {
    commands: UnboundedReceiver<LinkCommand>,
    subscribers: BTreeMap<u64, Subscriber>,
    /// The subscription number for each correlation id. Ids are never reused, so a late event matches no subscription.
    /// Id 0 belongs to the probe.
    routes: BTreeMap<u32, u64>,
    correlation: u32,
    /// The request with which the link probes its node. It reuses the prefix of a watch, because a node audits a prefix
    /// that the user may not read.
    probe: WatchRequest,
    probe_at: Instant,
    /// The bytes that the connection had received when the last request or probe was sent.
    probed_at_bytes: Option<u64>,
    /// Ends when a request or a probe is unanswered and another node leads.
    leader_check: Pin<Box<dyn Future<Output = ()> + Send>>,
    space: Arc<Semaphore>,
    /// Before this time, the link does not wait for space.
    patient_from: Instant,
}

impl LinkTask {
    fn new(commands: UnboundedReceiver<LinkCommand>, space: Arc<Semaphore>) -> Self {
        Self {
            commands,
            subscribers: BTreeMap::new(),
            routes: BTreeMap::new(),
            correlation: 0,
            probe: WatchRequest { group: PROBED_GROUP, from: 0, prefix: Vec::new() },
            probe_at: Instant::now() + SILENCE,
            probed_at_bytes: None,
            leader_check: Box::pin(pending()),
            space,
            patient_from: Instant::now(),
        }
    }

    async fn run(mut self, address: Address, to: Destination, tls: Tls, client: Client) {
        let connect = async {
            let stream = NodeStream::to(&address, &tls).await.map_err(|_| None)?;
            ShardConnection::greet(stream, to).await.map_err(refusal_in)
        };
        let refusal = match timeout(ANSWER_TIMEOUT, connect).await {
            Ok(Ok((mut connection, _))) => {
                while self.relay(&mut connection, &client, to.node()).await.is_some() {}
                None
            }
            Ok(Err(refusal)) => refusal,
            Err(_) => None,
        };
        // Once the queue is closed, watches open a new link. The watches that have joined this link receive `Closed`
        // when their `Subscriber` is dropped.
        self.commands.close();
        while let Some(command) = self.commands.recv().await {
            if let LinkCommand::Join(_, mut subscriber) = command {
                subscriber.refusal.clone_from(&refusal);
            }
        }
    }

    /// Passes on some commands or one event. Returns `None` when the socket breaks, the node does not answer a probe, or no
    /// watch is left.
    async fn relay(&mut self, connection: &mut ShardConnection, client: &Client, node: u64) -> Option<()> {
        let mut commands = Vec::new();
        let probed_before = self.probed_at_bytes;
        ::tokio::select! {
            count = self.commands.recv_many(&mut commands, COMMANDS_MAX) => {
                (count > 0).then_some(())?;
                commands.into_iter().try_for_each(|command| self.obey(command, connection))?;
            }
            event = connection.next_watch_event() => {
                let (correlation, event) = event.ok()?;
                self.pass_on(correlation, event, connection).await;
                self.probe_at = Instant::now() + SILENCE;
                self.leader_check = Box::pin(pending());
            }
            () = sleep_until(self.probe_at) => {
                self.expect_answer(connection).then_some(())?;
                connection.conversation().watch_as(0, &self.probe);
            }
            () = &mut self.leader_check => {
                self.leader_check = Box::pin(pending());
                (self.probed_at_bytes != Some(connection.received_bytes())).then_some(())?;
            }
        }
        if self.probed_at_bytes != probed_before
            && let Some(group) = self.subscribers.values().find_map(|watch| watch.correlations.keys().next())
        {
            self.leader_check = Box::pin(until_another_leads(client.clone(), *group, node));
        }
        timeout(SEND_TIMEOUT, connection.send()).await.ok()?.ok()
    }

    /// Starts to wait for an answer. Returns `false` if nothing has come since the last such wait began.
    fn expect_answer(&mut self, connection: &ShardConnection) -> bool {
        let received = Some(connection.received_bytes());
        let has_answered = std::mem::replace(&mut self.probed_at_bytes, received) != received;
        if has_answered {
            self.probe_at = Instant::now() + ANSWER_TIMEOUT;
        }
        has_answered
    }

    /// Carries out one command. Returns `None` when the correlation ids are used up.
    fn obey(&mut self, command: LinkCommand, connection: &mut ShardConnection) -> Option<()> {
        match command {
            LinkCommand::Join(number, subscriber) => _ = self.subscribers.insert(number, subscriber),
            LinkCommand::Watch(number, request) => {
                let Some(subscriber) = self.subscribers.get_mut(&number) else { return Some(()) };
                self.correlation = self.correlation.checked_add(1)?;
                subscriber.correlations.insert(request.group, self.correlation);
                self.routes.insert(self.correlation, number);
                connection.conversation().watch_as(self.correlation, &request);
                self.probe.prefix = request.prefix;
                self.expect_answer(connection);
            }
            LinkCommand::Leave(number) => self.dismiss(number, connection),
        }
        Some(())
    }

    fn dismiss(&mut self, number: u64, connection: &mut ShardConnection) {
        let Some(subscriber) = self.subscribers.remove(&number) else { return };
        for correlation in subscriber.correlations.values() {
            self.routes.remove(correlation);
            connection.conversation().unwatch(*correlation);
        }
    }

    async fn pass_on(&mut self, correlation: u32, event: WatchEvent, connection: &mut ShardConnection) {
        let Some(&number) = self.routes.get(&correlation) else { return };
        let Some(subscriber) = self.subscribers.get_mut(&number) else { return };
        let bytes = match &event {
            WatchEvent::Changes { items, .. } => EVENT_BYTES + items.len(),
            WatchEvent::Ended { group, message, .. } => {
                self.routes.remove(&correlation);
                subscriber.correlations.remove(group);
                EVENT_BYTES + message.len()
            }
        };
        let (link, Inbox { events, unread_bytes }) = (subscriber.link, subscriber.inbox.clone());
        let Ok(permit) = self.space_for(bytes, &unread_bytes).await else { return self.dismiss(number, connection) };
        unread_bytes.fetch_add(bytes, Ordering::Relaxed);
        _ = events.send(LinkEvent::Received(link, event, EventSpace { bytes, unread_bytes, _permit: permit }));
    }

    /// Reserves space for an event, unless the event fits into the watch's free allowance. May wait briefly, so that
    /// this watch or others can read their events and release space.
    async fn space_for(
        &mut self,
        bytes: usize,
        unread_bytes: &AtomicUsize,
    ) -> Result<Option<OwnedSemaphorePermit>, TryAcquireError> {
        let mut since = None;
        loop {
            let unread = unread_bytes.load(Ordering::Relaxed);
            let spare_bytes = match unread {
                _ if unread + bytes <= FREE_BYTES => return Ok(None),
                BEHIND_BYTES.. => SPACE_BYTES / 2,
                FREE_BYTES.. => SPACE_BYTES / 4,
                _ => 0,
            };
            let permit = Arc::clone(&self.space).try_acquire_many_owned((bytes + spare_bytes) as u32);
            if permit.is_ok() || unread >= BEHIND_BYTES || Instant::now() < self.patient_from {
                return permit.map(|mut permit| permit.split(bytes));
            }
            sleep(SPACE_PAUSE).await;
            if since.get_or_insert_with(Instant::now).elapsed() > SPACE_TIMEOUT {
                self.patient_from = Instant::now() + 10 * SPACE_TIMEOUT;
            }
        }
    }
}

/// Waits until `node` has owed an answer for [`SILENCE`], and another node has answered a read as the leader of `group`.
async fn until_another_leads(client: Client, group: u32, node: u64) {
    loop {
        sleep(SILENCE).await;
        if client.request(vec![empty_range(group).into()], Consistency::Linearizable).await.is_err() {
            return pending().await;
        }
        let leader = client.info().await.ok().and_then(|info| *info.leaders.get(group as usize)?);
        if leader.is_some_and(|leader| leader != node) {
            return;
        }
    }
}

/// Returns the refusal if a greeting failed because the node does not accept this client.
fn refusal_in(error: ConnectionError) -> Option<ClientError> {
    match error {
        ConnectionError::Protocol(error) => error.lasting_refusal(),
        ConnectionError::Io(error) if error.kind() == ErrorKind::PermissionDenied => {
            Some(ClientError::Refused { code: RefusalCode::Credentials, message: error.to_string() })
        }
        _ => None,
    }
}
