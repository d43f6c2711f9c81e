//! State shared by all HTTP and gRPC handlers: the client, the cluster view and the admin connections.
//!
//! Invariants: it is cheap to clone, and everything it holds is bounded by [`Settings`]. Each thread has its own client, and
//! shares all the rest, so every limit holds for the whole gateway.
//! It forwards only requests that the caller is allowed to make, and decides which node a write goes to.

use std::net::IpAddr;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use ringraft_access::{AuditEvent, Caller, ClusterRight, Denied, Refusal, Refusals, Usages, change, identity};
use ringraft_client::tokio::{Answer, Client, ListWatch, PendingAnswer, WatchStream};
use ringraft_client::watch::WatchFrom;
use ringraft_client::{ClientError, ClusterInfo, RangePage, RangeQuery, prefix_end};
use ringraft_net::protocols::RequestProtocol;
use ringraft_net::slots;
use ringraft_net::tls::{Proven, TokenError, name_of_token, token_of_name};
use ringraft_net::traffic::{Origin, short_name};
use ringraft_net::wire::{AdminRequest, Consistency, Operation, OperationRef, OperationResult, RequestRef};

use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{sleep, timeout};

use crate::auth::unverified::UnverifiedClient;
use crate::errors::{Code, Failure, Unanswered};
use crate::limits::answers::Lane;
use crate::operator::Operator;
use crate::pacing::{self, OpenWrite};
use crate::settings::{Settings, Sources};
use crate::telemetry::{SampledWrites, SentWrite, Timelines};
use crate::view::{ClusterView, Views};

/// Polling interval while waiting for the cluster to become known.
const PAUSE: Duration = Duration::from_millis(20);

/// A watch ends when no node has served one of its groups for this long. Several elections fit into this time.
const WATCH_TIMEOUT: Duration = Duration::from_secs(5);
/// Upper bound on a request's encoded size without its operations.
const REQUEST_BYTES: usize = 1 << 10;
/// Upper bound on an operation's encoded size without its keys and values.
const OPERATION_BYTES: usize = 256;
/// Maximum age of the view used for a redirect. With older views, two nodes that do not yet know the new leader could
/// redirect a client to each other.
const CONFIRMED: Duration = Duration::from_millis(5);

/// Shared by all handlers.
#[derive(Clone, Debug)]
pub struct GatewayState {
    inner: Arc<OfThread>,
    who: Who,
    /// Where the writes are noted, if this state serves a sampled request.
    sampled: Option<Arc<SampledWrites>>,
}

/// The caller that a state acts for.
#[derive(Clone, Debug)]
enum Who {
    /// No caller and no permissions: the router's own state.
    Nobody,
    /// A monitoring client, which only reaches metrics and node status.
    Watcher,
    /// A client with this identity.
    Client(ClientNames),
}

/// A client's identity (certificate names or token name) and address.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClientNames {
    pub(crate) proven: Proven,
    /// Set if the client must present a token with each request.
    pub(crate) unverified: Option<Arc<UnverifiedClient>>,
    pub(crate) from: Option<IpAddr>,
    pub(crate) port: u16,
    /// Whether the request is a gRPC call. One connection may carry both protocols.
    pub(crate) is_grpc: bool,
}

impl ClientNames {
    fn are_of_token(&self) -> bool {
        self.proven.names().first().is_some_and(|name| token_of_name(name).is_some())
    }
}

/// The state of one thread.
#[derive(Debug)]
struct OfThread {
    client: Client,
    operator: Operator,
    shared: Arc<OfGateway>,
}

/// The state of all threads.
#[derive(Debug)]
struct OfGateway {
    settings: Settings,
    sources: Sources,
    /// Limits concurrent watches.
    watches: Arc<Semaphore>,
    /// The gateway has been asked to stop.
    is_ending: watch::Sender<bool>,
    http_lane: Arc<Lane>,
    grpc_lane: Arc<Lane>,
    operators_lane: Arc<Lane>,
    views: Arc<Views>,
    /// The number of groups, which never changes.
    groups: OnceLock<u32>,
    /// Rate-limit usage per user at this gateway, timed from `started`.
    usages: Mutex<Usages>,
    refusals: Mutex<Refusals>,
    started: Instant,
}

/// The action name used in the audit log.
const REQUEST: &str = "request by HTTP or gRPC";

fn forbidden(denied: &Denied) -> Failure {
    let code = if denied.is_temporary() { Code::Unavailable } else { Code::Forbidden };
    Failure::new(code, denied.to_string())
}

fn is_write(operation: &Operation) -> bool {
    match operation {
        Operation::Get { .. } | Operation::Range { .. } | Operation::Check { .. } => false,
        Operation::Command { .. } => crate::commands::writes(operation),
        _ => true,
    }
}

/// Size of the data that an operation read.
fn answer_bytes(result: &OperationResult) -> usize {
    match result {
        OperationResult::Value(value) | OperationResult::Compared { current: value, .. } => {
            value.as_ref().map_or(0, Vec::len)
        }
        OperationResult::Items { items: bytes, .. } | OperationResult::Reply(bytes) => bytes.len(),
        OperationResult::Put { .. }
        | OperationResult::Deleted { .. }
        | OperationResult::Session { .. }
        | OperationResult::NotApplied
        | OperationResult::ComparedVersion { .. } => 0,
    }
}

/// A request that is on its way to the cluster.
pub(crate) struct Asked<'a> {
    state: &'a GatewayState,
    /// The answer counts against the caller's rate limit.
    is_limited: bool,
    _open: Option<OpenWrite>,
    sent: Option<Box<SentWrite<'a>>>,
    answer: PendingAnswer,
}

impl Asked<'_> {
    pub(crate) async fn answer(&mut self) -> Result<Answer<Vec<OperationResult>>, Unanswered> {
        let explaining = match (&mut self.answer).await {
            Ok(answer) => {
                self.note(&answer);
                return Ok(answer);
            }
            Err(error) => Box::pin(self.state.inner.client.explain(error)),
        };
        Err(explaining.await.into())
    }

    fn note(&mut self, answer: &Answer<Vec<OperationResult>>) {
        if let Some(sent) = self.sent.take() {
            sent.end(answer.position);
        }
        if self.is_limited {
            self.state.add(answer.value.iter().map(answer_bytes).sum());
        }
    }
}

/// The node that should handle a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WriteRoute {
    /// This node: it leads the key's group, forwards writes, or knows no other leader.
    Here,
    /// At another node.
    Elsewhere {
        /// The group.
        group: u32,
        /// The group's leader.
        leader: u64,
        /// The leader's HTTP address, if it reported one.
        http: Option<String>,
        /// The leader's gRPC address, if it reported one.
        grpc: Option<String>,
    },
}

impl GatewayState {
    /// Creates the state around a running client.
    pub fn new(settings: Settings, sources: Sources, client: Client) -> Self {
        let operator = Operator::new(client.clone(), &settings);
        let views = Arc::new(Views::new(operator.clone(), settings.node));
        let (groups, is_ending) = (OnceLock::new(), watch::Sender::new(false));
        let http_lane = Lane::of_clients(&settings);
        let (usages, refusals, started) = (Mutex::default(), Mutex::default(), Instant::now());
        let shared = Arc::new(OfGateway {
            watches: Arc::new(Semaphore::new(settings.watches_max)),
            grpc_lane: http_lane.beside(),
            http_lane,
            operators_lane: Lane::of_operators(&settings),
            settings,
            sources,
            is_ending,
            views,
            groups,
            usages,
            refusals,
            started,
        });
        Self { inner: Arc::new(OfThread { client, operator, shared }), who: Who::Nobody, sampled: None }
    }

    /// The state for another thread of this gateway, whose requests go through `client`.
    pub(crate) fn for_thread(&self, client: Client) -> Self {
        let operator = Operator::new(client.clone(), self.settings());
        let shared = Arc::clone(&self.inner.shared);
        Self { inner: Arc::new(OfThread { client, operator, shared }), who: Who::Nobody, sampled: None }
    }

    fn for_caller(&self, who: Who) -> Self {
        Self { inner: Arc::clone(&self.inner), who, sampled: None }
    }

    /// A copy of the state with this client's permissions.
    ///
    /// # Errors
    /// The client has no access at all.
    pub(crate) fn for_client(&self, names: ClientNames) -> Result<Self, Failure> {
        let unverified = names.unverified.clone();
        let state = self.for_caller(Who::Client(names));
        state.caller()?;
        unverified.iter().for_each(|unverified| unverified.met());
        Ok(state)
    }

    /// A copy of the state for listeners that only serve metrics and node status.
    pub(crate) fn for_watchers(&self) -> Self {
        self.for_caller(Who::Watcher)
    }

    /// This state, which from now on notes its writes in `sampled`.
    pub(crate) fn noting_writes(self, sampled: Option<Arc<SampledWrites>>) -> Self {
        Self { sampled, ..self }
    }

    /// This state, for a gRPC call.
    pub(crate) fn for_grpc(mut self) -> Self {
        if let Who::Client(names) = &mut self.who {
            names.is_grpc = true;
        }
        self
    }

    /// A handle that tells the shards whose requests it sends, so that `ringraft top` can name the caller.
    fn client_for(&self, caller: &Caller) -> Client {
        let origin = match &self.who {
            Who::Client(ClientNames { from: Some(address), port, is_grpc, .. }) => Some(Origin {
                protocol: if *is_grpc { RequestProtocol::Grpc } else { RequestProtocol::Http },
                address: *address,
                port: *port,
                user: short_name(caller.name().unwrap_or_default().as_bytes()),
            }),
            _ => None,
        };
        self.inner.client.on_behalf_of(origin)
    }

    /// Looks up the steps of sampled writes, with the permissions of the node.
    pub(crate) fn timelines(&self) -> Timelines {
        Timelines::new(self.inner.operator.clone(), Arc::clone(&self.inner.shared.views))
    }

    /// The caller's current permissions. They may change during a long request.
    fn caller(&self) -> Result<Caller, Failure> {
        let proven = match &self.who {
            Who::Nobody => return Ok(Caller::nobody()),
            Who::Watcher => return Ok(Caller::UNBOUND),
            Who::Client(names) => &names.proven,
        };
        // Only tokens expire, and every token has a name, so the clock is not read for a caller without names.
        if !proven.names().is_empty() && proven.has_ended(SystemTime::now()) {
            return Err(self.unknown(TokenError::Ended));
        }
        (self.inner.shared.sources.access)().caller(proven.names()).map_err(|refusal| {
            let code = match refusal {
                Refusal::NotKnown(_) => Code::Unavailable,
                Refusal::NoToken => Code::Unauthenticated,
                Refusal::NoUser | Refusal::Removed => Code::Forbidden,
            };
            self.refused(&Caller::nobody(), REQUEST, Failure::new(code, refusal.to_string()))
        })
    }

    /// The caller's user name; empty if there is none.
    pub(crate) fn user(&self) -> Result<String, Failure> {
        Ok(self.caller()?.name().map(ToString::to_string).unwrap_or_default())
    }

    /// The failure for a caller without valid credentials.
    fn unknown(&self, error: TokenError) -> Failure {
        self.refused(&Caller::nobody(), REQUEST, Failure::new(Code::Unauthenticated, error.to_string()))
    }

    /// Like `unknown`, for a caller at this address.
    pub(crate) fn unknown_from(&self, from: IpAddr, error: TokenError) -> Failure {
        let proven = Proven::named([name_of_token("")]);
        let who = Who::Client(ClientNames { proven, from: Some(from), ..ClientNames::default() });
        self.for_caller(who).unknown(error)
    }

    /// Records a refusal in the audit log.
    fn refused(&self, caller: &Caller, action: &'static str, failure: Failure) -> Failure {
        if let Who::Client(names) = &self.who
            && matches!(failure.code, Code::Forbidden | Code::Unauthenticated)
        {
            let now_us = self.inner.shared.started.elapsed().as_micros() as u64;
            let user = identity(caller, names.proven.names());
            let more =
                self.inner.shared.refusals.lock().unwrap_or_else(PoisonError::into_inner).note(&user, action, now_us);
            if let Some(more) = more {
                let (action, refused) = (action.to_owned(), Some(failure.message.clone()));
                (self.inner.shared.sources.audit)(AuditEvent { from: names.from, user, action, refused, more });
            }
        }
        failure
    }

    /// Authorizes and audits an admin request, and returns the operator to send it with.
    ///
    /// # Errors
    /// The caller lacks `right`.
    pub(crate) fn operate(&self, right: ClusterRight, request: &AdminRequest) -> Result<&Operator, Failure> {
        self.check(right)?;
        if let (Who::Client(names), Some(action)) = (&self.who, change(request)) {
            let user = identity(&self.caller()?, names.proven.names());
            (self.inner.shared.sources.audit)(AuditEvent { from: names.from, user, action, refused: None, more: 0 });
        }
        Ok(&self.inner.operator)
    }

    /// Checks a cluster permission.
    ///
    /// # Errors
    /// The caller lacks `right`.
    pub(crate) fn check(&self, right: ClusterRight) -> Result<(), Failure> {
        let caller = self.caller()?;
        let action = "operate the cluster by HTTP or gRPC";
        caller.check_cluster(right).map_err(|denied| self.refused(&caller, action, forbidden(&denied)))
    }

    /// Checks that the caller may perform all these operations, and returns its permissions.
    ///
    /// # Errors
    /// Permission is denied.
    pub(crate) fn check_operations(&self, operations: &[Operation]) -> Result<Caller, Failure> {
        let caller = self.caller()?;
        let allowed = caller.check(operations.iter().map(Operation::as_operation_ref));
        allowed.map_err(|denied| self.refused(&caller, REQUEST, forbidden(&denied)))?;
        Ok(caller)
    }

    /// Checks that the caller may start or continue a watch on this prefix. If `lists` is set, the watch begins with
    /// the existing keys, so the caller must also be allowed to read them.
    ///
    /// # Errors
    /// Permission is denied.
    pub(crate) fn check_watch(&self, prefix: &[u8], lists: bool) -> Result<(), Failure> {
        let (caller, end) = (self.caller()?, prefix_end(prefix));
        let range =
            lists.then_some(OperationRef::Range { group: 0, start: prefix, end: &end, limit: 0, keys_only: false });
        let allowed = caller.check_watch(prefix).and_then(|()| caller.check(range));
        allowed.map_err(|denied| self.refused(&caller, REQUEST, forbidden(&denied)))
    }

    /// The gateway's settings.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.inner.shared.settings
    }

    /// The limits for the requests of HTTP clients.
    pub(crate) fn http_lane(&self) -> Arc<Lane> {
        Arc::clone(&self.inner.shared.http_lane)
    }

    /// The limits for the calls of gRPC clients.
    pub(crate) fn grpc_lane(&self) -> Arc<Lane> {
        Arc::clone(&self.inner.shared.grpc_lane)
    }

    /// The limits for operator requests.
    pub(crate) fn operators_lane(&self) -> Arc<Lane> {
        Arc::clone(&self.inner.shared.operators_lane)
    }

    /// Authorizes operations of one group, and begins to execute them atomically; see [`Client::request_with`].
    pub(crate) fn request(
        &self,
        operations: Vec<Operation>,
        consistency: Consistency,
        max_staleness_ms: u32,
        timeout: Option<Duration>,
    ) -> Result<Asked<'_>, Failure> {
        let caller = self.check_operations(&operations)?;
        self.ask(&caller, operations, consistency, max_staleness_ms, timeout)
    }

    /// Begins a request whose operations are already authorized.
    pub(crate) fn ask(
        &self,
        caller: &Caller,
        operations: Vec<Operation>,
        consistency: Consistency,
        max_staleness_ms: u32,
        timeout: Option<Duration>,
    ) -> Result<Asked<'_>, Failure> {
        self.fits(&operations)?;
        let bytes = operations.iter().map(|operation| operation.as_operation_ref().payload_bytes()).sum();
        self.take(caller, operations.len(), bytes)?;

        // Cap a user's timeout, so that no request runs long after the user's permissions are revoked.
        let timeout_max = if caller.name().is_some() { self.settings().request_timeout } else { Duration::MAX };
        let timeout = timeout.map(|timeout| timeout.min(timeout_max));

        let writes = operations.iter().any(is_write);
        Ok(Asked {
            state: self,
            is_limited: caller.limits().is_some(),
            _open: pacing::begin_request(writes),
            sent: self.sampled.as_deref().filter(|_| writes).map(|sampled| Box::new(sampled.begin())),
            answer: self.client_for(caller).submit(operations, consistency, max_staleness_ms, timeout),
        })
    }

    /// Reads a page of keys; see [`Client::range_with`].
    pub(crate) async fn range(
        &self,
        query: &RangeQuery,
        consistency: Consistency,
        max_staleness_ms: u32,
    ) -> Result<RangePage, Unanswered> {
        let RangeQuery { start, end, limit, keys_only } = query.clone();
        let caller = self.check_operations(&[Operation::Range { group: 0, start, end, limit, keys_only }])?;
        self.take(&caller, 1, 0)?;
        pacing::begin_request(false);
        let page = self.client_for(&caller).range_with(query, consistency, max_staleness_ms).await;
        let page = self.inner.client.explained(page).await?;
        self.add(page.items.iter().map(|item| item.key.len() + item.value.len()).sum());
        Ok(page)
    }

    /// Charges a request to the caller's rate limits, or refuses it.
    fn take(&self, caller: &Caller, operations: usize, bytes: usize) -> Result<(), Failure> {
        if caller.limits().is_none() {
            return Ok(());
        }
        let now_us = self.inner.shared.started.elapsed().as_micros() as u64;
        let mut usages = self.inner.shared.usages.lock().unwrap_or_else(PoisonError::into_inner);
        usages.forget(now_us);
        usages.take(caller, operations, bytes, now_us).map_err(|wait_us| {
            let user = caller.name().unwrap_or_default();
            let failure = Failure::new(Code::Overloaded, format!("user {user} has reached a limit: try again later"));
            Failure { retry_after: Some(Duration::from_micros(wait_us)), ..failure }
        })
    }

    /// Charges response bytes to the caller's rate limit.
    pub(crate) fn add(&self, bytes: usize) {
        if let Some(caller) = self.caller().ok().filter(|caller| caller.limits().is_some()) {
            let now_us = self.inner.shared.started.elapsed().as_micros() as u64;
            self.inner.shared.usages.lock().unwrap_or_else(PoisonError::into_inner).add(&caller, bytes, now_us);
        }
    }

    /// Starts a watch. The watch ends if this node is cut off from the cluster, so that its client can move to another
    /// node; see [`Client::watch_within`].
    pub(crate) async fn watch(&self, prefix: Vec<u8>, from: WatchFrom) -> Result<WatchStream, Unanswered> {
        self.check_watch(&prefix, false)?;
        let watch = self.inner.client.watch_within(prefix, from, WATCH_TIMEOUT).await;
        Ok(self.inner.client.explained(watch).await?)
    }

    /// Like `watch`, but it begins with the present keys; see [`Client::list_and_watch`].
    pub(crate) async fn list_and_watch(&self, prefix: Vec<u8>) -> Result<ListWatch, Unanswered> {
        self.check_watch(&prefix, true)?;
        self.take(&self.caller()?, 1, 0)?;
        let watch = self.inner.client.list_and_watch(prefix, WATCH_TIMEOUT).await;
        Ok(self.inner.client.explained(watch).await?)
    }

    /// Whether the node is about to stop.
    pub(crate) fn is_stopping(&self) -> bool {
        self.inner.shared.sources.stopping.load(Ordering::Relaxed)
    }

    /// Ends all watches. Their response streams would otherwise never end.
    pub(crate) fn end_watches(&self) {
        self.inner.shared.is_ending.send_replace(true);
    }

    /// Returns once `end_watches` has been called.
    pub(crate) async fn watches_end(&self) {
        _ = self.inner.shared.is_ending.subscribe().wait_for(|is_ending| *is_ending).await;
    }

    /// A permit that a watch must hold while it runs.
    pub(crate) fn watch_permit(&self) -> Result<OwnedSemaphorePermit, Failure> {
        let permit = Arc::clone(&self.inner.shared.watches).try_acquire_owned();
        let max = self.inner.shared.settings.watches_max;
        let message =
            || format!("this node has {max} watches: ask another, or raise watches_max and http_connections_max");
        permit.map_err(|_| Failure::new(Code::Overloaded, message()))
    }

    /// The number of running watches.
    pub(crate) fn watch_count(&self) -> usize {
        self.inner.shared.settings.watches_max - self.inner.shared.watches.available_permits()
    }

    /// The cluster as the client knows it.
    pub(crate) async fn info(&self) -> Result<ClusterInfo, ClientError> {
        self.inner.client.info().await
    }

    /// The sender of admin requests.
    ///
    /// # Errors
    /// The caller lacks `right`.
    pub fn operator(&self, right: ClusterRight) -> Result<&Operator, Failure> {
        self.check(right).map(|()| &self.inner.operator)
    }

    /// The metrics of the node, in Prometheus' text format.
    #[must_use]
    pub fn metrics(&self) -> String {
        (self.inner.shared.sources.metrics)()
    }

    /// The local node's recent view of the cluster; `None` if the node does not answer.
    pub async fn view(&self) -> Option<Arc<ClusterView>> {
        self.inner.shared.views.recent().await
    }

    /// Like `view`, but freshly fetched.
    pub async fn view_now(&self) -> Option<Arc<ClusterView>> {
        self.inner.shared.views.now().await
    }

    /// Like `view`, but no older than `wanted` if fetches are cheap, and never older than `age_max`.
    pub(crate) async fn view_within(&self, wanted: Duration, age_max: Duration) -> Option<Arc<ClusterView>> {
        self.inner.shared.views.within(wanted, age_max).await
    }

    /// Converts a reading of the node's clock to wall-clock time, if the offset is known.
    #[must_use]
    pub fn time_of(&self, clock_us: u64) -> Option<SystemTime> {
        self.inner.shared.views.time_of(clock_us)
    }

    /// Groups of the cluster.
    ///
    /// # Errors
    /// No node answers.
    pub async fn groups(&self) -> Result<u32, Failure> {
        match self.inner.shared.groups.get() {
            Some(groups) => Ok(*groups),
            // Boxed, so that the futures of the requests after the first stay small.
            None => Box::pin(self.learn_groups()).await,
        }
    }

    async fn learn_groups(&self) -> Result<u32, Failure> {
        let deadline = Instant::now() + self.inner.shared.settings.request_timeout;
        loop {
            let info = self.inner.client.info().await?;
            if info.groups > 0 {
                return Ok(*self.inner.shared.groups.get_or_init(|| info.groups));
            }
            if Instant::now() >= deadline {
                let problem = info.problem.unwrap_or_else(|| String::from("it starts"));
                return Err(Failure::new(Code::Unavailable, format!("the cluster does not answer: {problem}")));
            }
            sleep(PAUSE).await;
        }
    }

    /// Checks the request size before sending. A shard closes the connection on an oversized request, which also
    /// affects all requests queued after it.
    ///
    /// # Errors
    /// The request is too large.
    fn fits(&self, operations: &[Operation]) -> Result<(), Failure> {
        let max = self.inner.shared.settings.request_bytes_max;
        let payload: usize = operations.iter().map(|operation| operation.as_operation_ref().payload_bytes()).sum();
        if payload + REQUEST_BYTES + operations.len() * OPERATION_BYTES <= max {
            return Ok(());
        }
        let message = |bytes| format!("the request to one group is {bytes} bytes, at most {max} are allowed; split it");
        if payload > max {
            return Err(Failure::new(Code::TooLarge, message(payload)));
        }
        let operations: Vec<_> = operations.iter().map(Operation::as_operation_ref).collect();
        let (client, sequence, acknowledged) = (0, 0, 0);
        let consistency = Consistency::Linearizable;
        let request = RequestRef { client, sequence, acknowledged, consistency, operations: &operations };
        match request.append_frame(&mut Vec::new(), 0) {
            bytes if bytes <= max => Ok(()),
            bytes => Err(Failure::new(Code::TooLarge, message(bytes))),
        }
    }

    /// Decides which node should handle a write. Falls back to this node if that takes longer than `time_limit`.
    pub async fn place_of(&self, key: &[u8], time_limit: Duration) -> WriteRoute {
        if self.writes_here(key) {
            return WriteRoute::Here;
        }
        timeout(time_limit, self.find_route(key)).await.unwrap_or(WriteRoute::Here)
    }

    /// Whether this node should handle a write, judged without a network call. After `false`, `place_of` decides.
    pub(crate) fn writes_here(&self, key: &[u8]) -> bool {
        // A caller with a token is never redirected, because clients drop their token when they follow a redirect to
        // another address.
        matches!(&self.who, Who::Client(names) if names.are_of_token())
            || self.inner.shared.views.cached().is_some_and(|view| self.route_in(&view, key) == WriteRoute::Here)
    }

    async fn find_route(&self, key: &[u8]) -> WriteRoute {
        if self.caller().is_ok_and(|caller| caller.check([OperationRef::Delete { key }]).is_err()) {
            return WriteRoute::Here; // the caller learns only that the write is forbidden
        }
        let Some(view) = self.view().await else { return WriteRoute::Here };
        if self.route_in(&view, key) == WriteRoute::Here {
            return WriteRoute::Here;
        }
        let confirmed = self.inner.shared.views.confirmed(CONFIRMED).await;
        confirmed.map_or(WriteRoute::Here, |view| self.route_in(&view, key))
    }

    fn route_in(&self, view: &ClusterView, key: &[u8]) -> WriteRoute {
        let group = slots::group_of_key(key, view.groups.max(1));
        match view.leader(group) {
            Some(leader) if leader != self.inner.shared.settings.node => {
                let node = view.node(leader);
                let http = node.map(|node| node.http_address.clone()).filter(|address| !address.is_empty());
                let grpc = node.map(|node| node.grpc_address.clone()).filter(|address| !address.is_empty());
                WriteRoute::Elsewhere { group, leader, http, grpc }
            }
            _ => WriteRoute::Here,
        }
    }
}

#[cfg(test)]
mod tests;
