//! Chooses the connection for a request, as the usual clients of each protocol do.
//!
//! In a pool or a cluster, a request that no connection takes is *parked*, and sent as soon as one does.
//! Invariants: a request is redirected at most [`REDIRECTS_MAX`] times; no new one is parked beyond [`PARKED_BYTES_MAX`].

use std::collections::VecDeque;
use std::collections::vec_deque::Drain;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use ringraft_net::slots;

use super::{Awaited, Pipeline, PipelinedTarget, SentRequest, Wire};
use crate::clock::Clock;
use crate::targets::operation::ErrorKind;
use crate::targets::slot_map::{Redirect, SlotMap};
use crate::targets::{Busy, Completion, resp};

const REDIRECTS_MAX: u8 = 16;
/// How long a request waits for the nodes to agree, or for the keys of a slot to move.
const REDIRECT_PAUSE: Duration = Duration::from_millis(10);
const PARKED_BYTES_MAX: usize = 16 << 20;
/// Every this many requests, a pool uses the connection that has been idle longest, so that no server closes it as
/// unused.
const OLDEST_EVERY: usize = 16;

/// How a target chooses its links.
#[derive(Default)]
pub(super) struct Routing {
    rule: RoutingRule,
    /// Oldest first.
    parked: VecDeque<ParkedRequest>,
    parked_bytes: usize,
    /// A request fails once it has been parked for this long.
    timeout: Option<Duration>,
}

#[derive(Default)]
enum RoutingRule {
    /// Each client keeps to one link, and shares it with others.
    #[default]
    ByTag,
    /// A link has one request at a time.
    Pool {
        /// The link that was used last is at the back.
        idle: VecDeque<usize>,
        requests: usize,
        /// The initial number of links. Further links connect to the same addresses, round robin.
        first_links: usize,
        links_max: usize,
    },
    /// Like `ByTag`, among the links to the master of the key's slot.
    BySlot { map: Box<SlotMap>, links_of_master: Vec<Vec<usize>> },
}

struct ParkedRequest {
    request: SentRequest,
    bytes: Vec<u8>,
    /// The master that an `ASK` has named for this request alone.
    asked: Option<usize>,
    due: Instant,
}

impl RoutingRule {
    /// A link that takes a request now. In a cluster, it leads to the master `asked`, if there is one.
    fn choose(&mut self, links: &[Pipeline], request: &SentRequest, asked: Option<usize>) -> Option<usize> {
        let client = request.tag as u32 as usize;
        match self {
            Self::ByTag => Some(client % links.len()).filter(|number| links[*number].takes_more()),
            Self::Pool { idle, requests, .. } => {
                *requests += 1;
                let take = || if requests.is_multiple_of(OLDEST_EVERY) { idle.pop_front() } else { idle.pop_back() };
                std::iter::from_fn(take).find(|number| links[*number].takes_more())
            }
            Self::BySlot { map, links_of_master } => {
                let own = links_of_master.get(asked.unwrap_or_else(|| map.master_of(request.slot)))?;
                let number = own[client % own.len()];
                if links[number].mending {
                    map.refresh();
                }
                links[number].takes_more().then_some(number)
            }
        }
    }
}

impl Routing {
    /// Whether a request may have to be sent again: after a redirect, or because it was behind the last answer of its
    /// connection. In a pool no request is behind another.
    pub(super) fn needs_copies(&self, may_announce_close: bool) -> bool {
        match self.rule {
            RoutingRule::ByTag => may_announce_close,
            RoutingRule::Pool { .. } => false,
            RoutingRule::BySlot { .. } => true,
        }
    }

    /// Notes that a new or broken link works.
    pub(super) fn connected(&mut self, link: usize) {
        if let RoutingRule::Pool { idle, .. } = &mut self.rule
            && !idle.contains(&link)
        {
            idle.push_back(link);
        }
    }

    /// Notes the reply of `server` to a request. Returns whether the request will be sent again.
    #[inline]
    pub(super) fn answered(
        &mut self,
        link: usize,
        server: SocketAddr,
        request: SentRequest,
        copy: Drain<'_, u8>,
        reply: &[u8],
    ) -> bool {
        match &mut self.rule {
            RoutingRule::Pool { idle, .. } => idle.push_back(link),
            RoutingRule::BySlot { map, .. } if request.copy_bytes > 0 && request.redirects < REDIRECTS_MAX => {
                // One MOVED, and an ASK behind it, are the usual way. Anything more means that the nodes disagree.
                let (asked, is_usual) = match map.follow(reply, server) {
                    Some(Redirect::Moved) => (None, request.redirects == 0),
                    Some(Redirect::Ask { master }) => (Some(master), request.redirects <= 1),
                    Some(Redirect::Later) => (None, false),
                    None => return false,
                };
                let due = Instant::now() + if is_usual { Duration::ZERO } else { REDIRECT_PAUSE };

                let request = SentRequest { redirects: request.redirects + 1, ..request };
                self.park(ParkedRequest { request, bytes: copy.collect(), asked, due });
                return true;
            }
            RoutingRule::ByTag | RoutingRule::BySlot { .. } => {}
        }
        false
    }

    /// Whether a master has failed, and no link to it has been mended since.
    fn is_down(&self, links: &[Pipeline], master: usize) -> bool {
        let RoutingRule::BySlot { links_of_master, .. } = &self.rule else { return false };
        let is_down = |number: &usize| links[*number].mending && links[*number].has_failed;
        links_of_master.get(master).is_some_and(|own| own.iter().all(is_down))
    }

    /// The number of links, from the first on, that lead to different masters. Without a cluster that is one.
    fn first_links(&self) -> usize {
        match &self.rule {
            RoutingRule::BySlot { links_of_master, .. } => links_of_master.len(),
            RoutingRule::ByTag | RoutingRule::Pool { .. } => 1,
        }
    }

    fn park(&mut self, parked: ParkedRequest) {
        self.parked_bytes += parked.bytes.len();
        self.parked.push_back(parked);
    }

    /// Shortens a wait for replies while requests are parked.
    pub(super) fn shortened(&self, timeout: Duration) -> Duration {
        if self.parked.is_empty() { timeout } else { timeout.min(REDIRECT_PAUSE) }
    }

    /// The addresses of the links that should be added to `links`. `connecting` is the number of links that are already
    /// being opened.
    fn missing_links(&mut self, links: &[Pipeline], connecting: usize) -> Vec<SocketAddr> {
        let mut missing = Vec::new();
        match &mut self.rule {
            RoutingRule::ByTag => {}
            RoutingRule::Pool { first_links, links_max, .. } => {
                let wanted = (links.len() + self.parked.len().saturating_sub(connecting)).min(*links_max);
                missing.extend((links.len()..wanted).map(|number| links[number % *first_links].address));
            }
            RoutingRule::BySlot { map, links_of_master } => {
                map.poll();
                for address in &map.masters[links_of_master.len()..] {
                    let count = links_of_master[0].len();
                    links_of_master.push((links.len() + missing.len()..).take(count).collect());
                    missing.extend(std::iter::repeat_n(*address, count));
                }
            }
        }
        missing
    }
}

impl<W: Wire> PipelinedTarget<W> {
    /// Sends each request on an idle connection. If there is none, it opens another, up to `links_max`.
    pub(crate) fn into_pool(mut self, links_max: usize) -> Self {
        let first_links = self.links.len();
        self.routing.rule =
            RoutingRule::Pool { idle: (0..first_links).rev().collect(), requests: 0, first_links, links_max };
        self
    }

    /// Lets parked requests fail after `timeout`, so that none is sent when nobody awaits it any more.
    pub(crate) fn with_timeout(mut self, timeout: Duration) -> Self {
        self.routing.timeout = Some(timeout);
        self
    }

    /// Sends each request to the master of its slot. The links must go round robin over the masters of `map`.
    pub(in crate::targets) fn route_by(&mut self, map: SlotMap) {
        let masters = map.masters.len();
        let links_of_master = (0..masters).map(|first| (first..self.links.len()).step_by(masters).collect()).collect();
        self.routing.rule = RoutingRule::BySlot { map: Box::new(map), links_of_master };
    }

    /// Before any load: one link to each master, and its address.
    pub(in crate::targets) fn link_to_each_master(&self) -> Vec<(usize, SocketAddr)> {
        self.links.iter().map(|link| link.address).enumerate().take(self.routing.first_links()).collect()
    }

    /// Lets `encode` append a request for `key` to a link, or parks it.
    pub(super) fn queue(
        &mut self,
        key: &[u8],
        tag: u64,
        awaited: Awaited,
        encode: impl FnOnce(&W, &mut Vec<u8>) -> Result<(), Busy>,
    ) -> Result<(), Busy> {
        let Routing { rule, parked, parked_bytes, .. } = &mut self.routing;
        let slot = if matches!(rule, RoutingRule::BySlot { .. }) { slots::slot(key) } else { 0 };
        let request = SentRequest { slot, ..SentRequest::new(tag, awaited) };

        let must_queue_up = matches!(rule, RoutingRule::Pool { .. }) && !parked.is_empty();
        if !must_queue_up && let Some(number) = rule.choose(&self.links, &request, None) {
            return self.queue_on(number, request, encode);
        }
        if matches!(rule, RoutingRule::ByTag) || *parked_bytes >= PARKED_BYTES_MAX {
            return Err(Busy);
        }
        let mut bytes = Vec::new();
        encode(&self.wire, &mut bytes)?;
        self.routing.park(ParkedRequest { request, bytes, asked: None, due: Instant::now() });
        Ok(())
    }

    /// Sends the parked requests that a link takes, and adds the links that the others need.
    pub(super) fn send_parked(&mut self, completions: &mut Vec<Completion>) {
        let now = Instant::now();
        for _ in 0..self.routing.parked.len() {
            if matches!(&self.routing.rule, RoutingRule::Pool { idle, .. } if !idle.iter().any(|link| self.links[*link].takes_more()))
            {
                break;
            }
            let Some(parked) = self.routing.parked.pop_front() else { break };
            self.routing.parked_bytes -= parked.bytes.len();
            if self.routing.timeout.is_some_and(|timeout| now.saturating_duration_since(parked.due) > timeout) {
                let result = Err(ErrorKind::Timeout);
                completions.push(Completion { tag: parked.request.tag, at_ns: self.clock.now(), result, entry: None });
            } else if parked.due > now || self.send_one(&parked).is_err() {
                self.routing.park(parked);
            }
        }
        let connecting = self.broken.iter().filter(|link| !self.links[**link].has_failed).count();
        for address in self.routing.missing_links(&self.links, connecting) {
            self.broken.push(self.links.len());
            self.links.push(Pipeline::new(address, None));
        }
    }

    fn send_one(&mut self, parked: &ParkedRequest) -> Result<(), Busy> {
        // If the master that an ASK has named is down, the owner of the slot knows who takes its place.
        let asked = parked.asked.filter(|master| !self.routing.is_down(&self.links, *master));
        let number = self.routing.rule.choose(&self.links, &parked.request, asked).ok_or(Busy)?;

        // ASKING holds for one command, which may be a script, so nothing must come between the two.
        let link = &mut self.links[number];
        if asked.is_some() {
            resp::encode(link.connection.as_mut().ok_or(Busy)?.output(), &[b"ASKING"]);
            link.waiting.push_back(SentRequest::new(0, Awaited::Asking));
        }
        self.queue_on(number, parked.request, |_, output| {
            output.extend_from_slice(&parked.bytes);
            Ok(())
        })
    }
}
