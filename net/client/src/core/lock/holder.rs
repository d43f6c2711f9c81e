//! The holder of a lock: its requests to renew and release the lock, and their deadlines.
//!
//! Invariants:
//! - A holder renews and releases only while the token key has its version, so it never touches a later holder's lock.
//! - A holder counts the time to live from before it sent a request, and treats the lock as lost after four fifths of
//!   it. So the holder learns of a loss before anybody else can take the lock, unless its process is paused. Only the
//!   fencing token protects against such a pause.

use super::{RETRY_PAUSE_US, Reply, check, is_transient, milliseconds, token_key, values};
use crate::ClientError;
use ringraft_net::keys::LEASE_SUFFIX;
use ringraft_net::redis::Value;
use ringraft_net::wire::Operation;

/// One holder of a lock. Its driver sends a [renewal](Self::renewal) whenever one is due, and finally the release.
#[derive(Clone, Debug)]
pub struct Holder {
    pub(super) name: Vec<u8>,
    pub(super) token_key: Vec<u8>,
    /// `None` if the waiter fell back to a plain lock without lease and queue.
    pub(super) lease_key: Option<Vec<u8>>,
    value: Vec<u8>,
    pub(super) ttl_us: u64,
    pub(super) token: u64,
    due_us: u64,
    until_us: u64,
}

impl Holder {
    pub(super) fn new(name: Vec<u8>, value: Vec<u8>, ttl_us: u64) -> Result<Self, ClientError> {
        let token_key = token_key(&name)?;
        let lease_key = Some([&token_key, LEASE_SUFFIX].concat());
        Ok(Self { name, token_key, lease_key, value, ttl_us, token: 0, due_us: 0, until_us: 0 })
    }

    /// The token key and the fencing token, which is the version that this key has while the lock is held.
    #[must_use]
    pub fn check(&self) -> (&[u8], u64) {
        (&self.token_key, self.token)
    }

    /// When the next renewal is due, in microseconds of the driver's clock.
    #[must_use]
    pub fn due_us(&self) -> u64 {
        self.due_us
    }

    /// When the lock counts as lost, in microseconds of the driver's clock. A time that has passed is never extended.
    #[must_use]
    pub fn until_us(&self) -> u64 {
        self.until_us
    }

    /// The commands that take the lock. `SET` has the option `GET`, so that it needs the same permissions as a renewal.
    pub(super) fn claim(&self) -> impl Iterator<Item = Operation> {
        let lock = Operation::command(&[b"SET", &self.name, &self.value, b"GET", b"PX", &milliseconds(self.ttl_us)]);
        [lock, Operation::command(&[b"SET", &self.token_key, &self.value])].into_iter().chain(self.lease())
    }

    /// The command that sets or renews the lease key, if the lock has one.
    fn lease(&self) -> Option<Operation> {
        Some(Operation::command(&[b"SET", self.lease_key.as_ref()?, b"", b"PX", &milliseconds(2 * self.ttl_us)]))
    }

    /// Restarts both deadlines after a successful request that was sent at `sent_us`.
    pub(super) fn count_from(&mut self, sent_us: u64) {
        self.due_us = sent_us + self.ttl_us / 3;
        self.until_us = sent_us + self.ttl_us * 4 / 5;
    }

    /// The request that renews the lock.
    #[must_use]
    pub fn renewal(&self) -> Vec<Operation> {
        let Self { name, value, .. } = self;
        let renewal = Operation::command(&[b"SET", name, value, b"IFEQ", value, b"PX", &milliseconds(self.ttl_us)]);
        [check(&self.token_key, self.token), renewal].into_iter().chain(self.lease()).collect()
    }

    /// Handles the reply to the renewal that was sent at `sent_us`.
    pub fn on_renewal(&mut self, sent_us: u64, reply: Reply, now_us: u64) {
        match reply.and_then(|(_, results)| values(&results)).as_deref() {
            _ if now_us >= self.until_us => {}
            Ok([Value::Text(_), ..]) => self.count_from(sent_us),
            Err(error) if is_transient(error) => self.due_us = now_us + RETRY_PAUSE_US,
            _ => self.until_us = now_us,
        }
    }

    /// The request that releases the lock.
    #[must_use]
    pub fn release(&self) -> Vec<Operation> {
        let own = [check(&self.token_key, self.token), Operation::command(&[b"DELIFEQ", &self.name, &self.value])];
        let others = [&self.token_key].into_iter().chain(&self.lease_key);
        own.into_iter().chain(others.map(|key| Operation::command(&[b"DEL", key]))).collect()
    }

    /// Whether the reply to the release says that this holder still had the lock.
    pub(crate) fn had_it(reply: Reply) -> Result<bool, ClientError> {
        Ok(matches!(values(&reply?.1).as_deref(), Ok([Value::Integer(1), ..])))
    }
}
