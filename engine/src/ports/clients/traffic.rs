//! Tells the samples of a shard (`metrics/traffic`) who has sent a request, and describes the open connections.

use std::net::{IpAddr, Ipv4Addr};

use ringraft_access::identity;
use ringraft_net::protocols::RequestProtocol;
use ringraft_net::traffic::{Origin, ShortName, short_name};
use ringraft_net::wire::OperationRef;

use super::{Clients, ConnectionId, Requester};
use crate::metrics::group_requests::RequestKind;
use crate::metrics::traffic::{Pick, RequestId, Sender, TrafficRequest, as_meant};

/// What a connection has done, for `CLIENT LIST`.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConnectionActivity {
    pub(crate) port: u16,
    /// The name that a Redis client has given itself.
    pub(crate) name: Vec<u8>,
    pub(crate) opened_us: u64,
    /// When its latest request came.
    pub(crate) active_us: u64,
    pub(crate) requests: u64,
    /// The latest command of a Redis client.
    pub(crate) command: &'static str,
}

impl Requester {
    #[inline]
    pub(crate) fn id(self) -> RequestId {
        [self.connection.slot, self.connection.generation, self.correlation]
    }
}

impl Clients {
    /// Counts a request of an open connection. `command` is empty unless it is a Redis command.
    #[inline]
    pub(crate) fn note_request(&mut self, id: ConnectionId, command: &'static str, now_us: u64) {
        if let Some(activity) = self.activity_mut(id) {
            activity.requests += 1;
            activity.active_us = now_us;
            activity.command = command;
        }
    }

    #[inline]
    pub(crate) fn activity_mut(&mut self, id: ConnectionId) -> Option<&mut ConnectionActivity> {
        self.find(id).map(|client| &mut client.activity)
    }

    /// The open connections.
    pub(crate) fn activities(&self) -> impl Iterator<Item = (ConnectionId, &ConnectionActivity)> {
        let open = (0..).zip(&self.slots).filter(|(_, client)| client.open);
        open.map(|(slot, client)| (ConnectionId { slot, generation: client.generation }, &client.activity))
    }

    /// The client of a connection; `None` for a requester within the node.
    pub(crate) fn sender(&self, id: ConnectionId) -> Option<Sender> {
        let client = self.slots.get(id.slot as usize)?;

        // While permissions are off, a certificate still says who its owner is.
        let user = match client.caller.name() {
            Some(user) => short_name(user.as_bytes()),
            None if client.names.is_empty() => ShortName::new(),
            None => short_name(identity(&client.caller, &client.names).as_bytes()),
        };

        let protocol = if client.is_redis { RequestProtocol::Redis } else { RequestProtocol::Native };
        let address = client.from.unwrap_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
        let origin = Origin { protocol, address, port: client.activity.port, user };
        Some(Sender { origin, name: short_name(&client.activity.name) })
    }

    /// Follows a request that was picked. `tail` is that of its frame.
    #[cold]
    pub(crate) fn follow<'a>(
        &mut self,
        requester: Requester,
        pick: Pick,
        operations: impl Iterator<Item = OperationRef<'a>> + Clone,
        kind: RequestKind,
        tail: &[u8],
    ) {
        let Some(mut sender) = self.sender(requester.connection) else { return };

        // A gateway connects as its node, which may do everything. A user must not pass for another one.
        if self.caller(requester.connection).name().is_none()
            && let Some(origin) = Origin::parse(tail)
        {
            sender.origin = origin;
        }

        let operations = operations.map(as_meant);
        let request = TrafficRequest::of(operations.clone(), kind, sender);
        self.traffic.follow(requester.id(), pick, request, operations);
    }

    /// Whether the user of a connection may read a key, and so may see its name in a report.
    pub(crate) fn may_read(&self, id: ConnectionId, key: &[u8]) -> bool {
        self.check(id, [OperationRef::Get { key }]).is_ok()
    }
}
