//! What is kept of a followed request: its command, the beginning of a key, and its sender. None of that allocates.

use arrayvec::ArrayVec;
use ringraft_net::protocols::RequestProtocol;
use ringraft_net::redis::commands::{self, Verb};
use ringraft_net::slots;
use ringraft_net::traffic::{ClientName, Origin, SHOWN_KEY_BYTES_MAX, ShortName, shown_key};
use ringraft_net::wire::OperationRef;

use crate::metrics::group_requests::RequestKind;

/// Says whether the user who asks for a report may read a key.
pub(crate) type MayRead<'a> = &'a dyn Fn(&[u8]) -> bool;

/// A key, or the beginning of a long one.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct KeyStart {
    start: ArrayVec<u8, SHOWN_KEY_BYTES_MAX>,
    /// That of the whole key, if it is longer than `start`.
    checksum: Option<u32>,
    pub(super) slot: u16,
}

impl KeyStart {
    pub(crate) fn of(key: &[u8]) -> Self {
        Self {
            start: key.iter().copied().take(SHOWN_KEY_BYTES_MAX).collect(),
            checksum: (key.len() > SHOWN_KEY_BYTES_MAX).then(|| crc32c::crc32c(key)),
            slot: slots::slot(key),
        }
    }

    /// The key as text, if it may be shown. Permissions go by prefixes, so whoever may read the start may read the key.
    pub(crate) fn shown(&self, may_read: MayRead<'_>) -> Option<String> {
        (self.start.is_empty() || may_read(&self.start)).then(|| shown_key(&self.start, self.checksum))
    }
}

/// The client of a request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sender {
    pub(crate) origin: Origin,
    /// The name that a Redis client has given itself.
    pub(crate) name: ShortName,
}

impl Sender {
    pub(super) fn client_name(&self) -> ClientName {
        ClientName {
            address: self.origin.address.to_string(),
            user: self.origin.user.to_string(),
            name: self.name.to_string(),
            protocol: self.origin.protocol.name().to_owned(),
        }
    }
}

/// A request, without its values.
#[derive(Clone, Debug)]
pub(crate) struct TrafficRequest {
    pub(crate) command: &'static str,
    pub(crate) kind: RequestKind,
    /// Its first key; empty if it names none.
    pub(crate) key: KeyStart,
    pub(crate) sender: Sender,
}

impl TrafficRequest {
    pub(crate) fn of<'a>(
        operations: impl Iterator<Item = OperationRef<'a>> + Clone,
        kind: RequestKind,
        sender: Sender,
    ) -> Self {
        // Conditions and idempotency keys only accompany what the client wants done.
        let first_of_all = operations.clone().next();
        let mut wanted = operations.filter(|operation| !is_accessory(operation));
        let first = wanted.next().or(first_of_all);
        let is_alone = wanted.next().is_none();

        let command = first.map_or("", |first| command_of(&first, is_alone, sender.origin.protocol));
        let key = match first {
            Some(OperationRef::Range { start, .. }) => Some(start),
            first => first.and_then(|first| first.keys().next()),
        };
        Self { command, kind, key: KeyStart::of(key.unwrap_or_default()), sender }
    }
}

/// An operation as its client knows it. A get over HTTP, for example, is a range of one key, which returns the version too.
#[inline]
pub(crate) fn as_meant(operation: OperationRef<'_>) -> OperationRef<'_> {
    match operation {
        OperationRef::Range { start, end, .. } if end.strip_suffix(&[0]) == Some(start) => {
            OperationRef::Get { key: start }
        }
        other => other,
    }
}

fn is_accessory(operation: &OperationRef<'_>) -> bool {
    match operation {
        OperationRef::Check { .. } => true,
        OperationRef::Command { text, .. } => commands::parse(text).is_some_and(|(it, _)| it.verb == Verb::Once),
        _ => false,
    }
}

/// The name by which the client knows a request. The Redis front end turns its most frequent commands into native
/// operations (`shard/redis/data.rs`), and this turns them back.
fn command_of(first: &OperationRef<'_>, is_alone: bool, protocol: RequestProtocol) -> &'static str {
    let is_redis = protocol == RequestProtocol::Redis;
    match (first, is_alone) {
        (OperationRef::Command { text, .. }, true) => commands::parse(text).map_or("unknown", |(it, _)| it.name),
        (OperationRef::Get { .. }, true) => "get",

        (OperationRef::Get { .. }, false) if is_redis => "mget",
        (OperationRef::Put { .. }, true) if is_redis => "set",
        (OperationRef::Put { .. }, false) if is_redis => "mset",
        (OperationRef::Delete { .. }, _) if is_redis => "del",
        _ if is_redis => "exec",

        (OperationRef::Put { .. }, true) => "put",
        (OperationRef::Delete { .. }, true) => "delete",
        (OperationRef::CompareAndSet { .. } | OperationRef::CompareVersion { .. }, true) => "cas",
        (OperationRef::Range { .. }, true) => "list",
        _ => "batch",
    }
}
