//! A blocking client of a cluster.
//!
//! The core must notice closed sockets and due timers between calls too. So a background thread runs its driver, the same
//! one that the tokio adapter uses.
//!
//! Invariant: the thread ends when the last client, watch and lock are dropped.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use std::{io, thread};

use ::tokio::runtime::{Builder, Handle};
use ::tokio::sync::oneshot;
use ::tokio::time::timeout;
use ringraft_net::redis::Value;
use ringraft_net::wire::{AdminReply, AdminRequest, Consistency, Operation, OperationResult};

use crate::tokio::{Answer, Client, ConnectError, ListWatch, Lock, VersionCompared, WatchStream};
use crate::watch::{ListWatchMessage, WatchFrom, WatchMessage};
use crate::{AdminError, ClientError, ClusterInfo, ExplainedError, KeyValue, Options, RangePage, RangeQuery, Ttl};

#[derive(Debug)]
struct DriverThread {
    runtime: Handle,
    /// Dropping this ends the thread.
    _stop: oneshot::Sender<()>,
}

impl DriverThread {
    fn spawn() -> io::Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let (stop, stopped) = oneshot::channel();
        let driver = Self { runtime: runtime.handle().clone(), _stop: stop };
        thread::Builder::new().name(String::from("ringraft-client")).spawn(move || runtime.block_on(stopped))?;
        Ok(driver)
    }
}

/// A client of a cluster whose calls block. Clones share connections and sessions, and any thread may use them.
///
/// Its calls panic inside an async task. Use [`Client`] there.
#[derive(Clone, Debug)]
pub struct BlockingClient {
    client: Client,
    driver: Arc<DriverThread>,
}

/// Defines methods that wait for the method of [`Client`] with the same name.
macro_rules! blocking_calls {
    ($(fn $name:ident($($parameter:ident: $type:ty),*) -> $result:ty;)*) => {$(
        #[doc = concat!("The blocking form of [`Client::", stringify!($name), "`], with the same errors.")]
        pub fn $name(&self, $($parameter: $type),*) -> $result {
            self.driver.runtime.block_on(self.client.$name($($parameter),*))
        }
    )*};
}

type CallResult<T> = Result<Answer<T>, ClientError>;

impl BlockingClient {
    /// Connects to the cluster that `hosts` (`HOST:PORT`) belong to. Waits up to `options.request_timeout` for a node
    /// to answer.
    ///
    /// # Errors
    /// [`ConnectError`].
    pub fn connect(hosts: &[impl AsRef<str>], options: Options) -> Result<Self, ConnectError> {
        let hosts: Vec<&str> = hosts.iter().map(AsRef::as_ref).collect();
        let driver = Arc::new(DriverThread::spawn().map_err(ConnectError::Thread)?);
        Ok(Self { client: driver.runtime.block_on(Client::connect(&hosts, options))?, driver })
    }

    /// Reports every change of the keys that begin with `prefix`, starting at `from`.
    ///
    /// # Errors
    /// [`ClientError`].
    pub fn watch(&self, prefix: impl Into<Vec<u8>>, from: WatchFrom) -> Result<BlockingWatch, ClientError> {
        self.watch_within(prefix, from, Duration::MAX)
    }

    /// The blocking form of [`Client::watch_within`].
    ///
    /// # Errors
    /// [`ClientError`].
    pub fn watch_within(
        &self,
        prefix: impl Into<Vec<u8>>,
        from: WatchFrom,
        timeout: Duration,
    ) -> Result<BlockingWatch, ClientError> {
        let stream = self.driver.runtime.block_on(self.client.watch_within(prefix, from, timeout))?;
        Ok(BlockingWatch { stream, driver: Arc::clone(&self.driver) })
    }

    /// The blocking form of [`Client::list_and_watch`].
    ///
    /// # Errors
    /// [`ClientError`].
    pub fn list_and_watch(
        &self,
        prefix: impl Into<Vec<u8>>,
        timeout: Duration,
    ) -> Result<BlockingListWatch, ClientError> {
        let watch = self.driver.runtime.block_on(self.client.list_and_watch(prefix, timeout))?;
        Ok(BlockingListWatch { watch, driver: Arc::clone(&self.driver) })
    }

    /// The blocking form of [`Client::lock`].
    ///
    /// # Errors
    /// [`ClientError`].
    pub fn lock(
        &self,
        name: impl Into<Vec<u8>>,
        value: impl Into<Vec<u8>>,
        ttl: Duration,
        timeout: Duration,
    ) -> Result<Option<BlockingLock>, ClientError> {
        let lock = self.driver.runtime.block_on(self.client.lock(name, value, ttl, timeout))?;
        Ok(lock.map(|lock| BlockingLock { lock, driver: Arc::clone(&self.driver) }))
    }

    blocking_calls! {
        fn put(key: impl Into<Vec<u8>>, value: impl Into<Vec<u8>>) -> CallResult<bool>;
        fn delete(key: impl Into<Vec<u8>>) -> CallResult<bool>;
        fn get(key: impl Into<Vec<u8>>) -> CallResult<Option<Vec<u8>>>;
        fn get_stale(key: impl Into<Vec<u8>>) -> CallResult<Option<Vec<u8>>>;
        fn get_with(key: impl Into<Vec<u8>>, consistency: Consistency, max_staleness_ms: u32)
            -> CallResult<Option<Vec<u8>>>;
        fn get_versioned(key: impl Into<Vec<u8>>, consistency: Consistency, max_staleness_ms: u32)
            -> CallResult<Option<KeyValue>>;

        fn compare_and_set(key: impl Into<Vec<u8>>, expected: Option<Vec<u8>>, value: impl Into<Vec<u8>>)
            -> CallResult<Result<(), Option<Vec<u8>>>>;
        fn compare_version_and_set(key: impl Into<Vec<u8>>, expected: u64, value: impl Into<Vec<u8>>)
            -> CallResult<VersionCompared>;
        fn compare_version_and_delete(key: impl Into<Vec<u8>>, expected: u64) -> CallResult<VersionCompared>;

        fn prefix(prefix: impl Into<Vec<u8>>, limit: u32) -> Result<RangePage, ClientError>;
        fn range(query: &RangeQuery) -> Result<RangePage, ClientError>;
        fn range_with(query: &RangeQuery, consistency: Consistency, max_staleness_ms: u32)
            -> Result<RangePage, ClientError>;

        fn increment(key: impl AsRef<[u8]>, by: i64) -> CallResult<i64>;
        fn put_if_absent_for(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>, time: Duration) -> CallResult<bool>;
        fn put_with_ttl(key: impl Into<Vec<u8>>, value: impl Into<Vec<u8>>, ttl: Ttl) -> CallResult<()>;
        fn compare_and_set_with_ttl(key: impl Into<Vec<u8>>, expected: Option<Vec<u8>>, value: impl Into<Vec<u8>>, ttl: Ttl)
            -> CallResult<Result<(), Option<Vec<u8>>>>;
        fn compare_version_and_set_with_ttl(key: impl Into<Vec<u8>>, expected: u64, value: impl Into<Vec<u8>>, ttl: Ttl)
            -> CallResult<VersionCompared>;
        fn command(words: &[&[u8]]) -> CallResult<Value>;
        fn commands(checks: &[(&[u8], u64)], commands: &[&[&[u8]]]) -> CallResult<Option<Vec<Value>>>;

        fn request(operations: Vec<Operation>, consistency: Consistency) -> CallResult<Vec<OperationResult>>;
        fn request_within(operations: Vec<Operation>, consistency: Consistency, timeout: Option<Duration>)
            -> CallResult<Vec<OperationResult>>;
        fn request_with(
            operations: Vec<Operation>, consistency: Consistency, max_staleness_ms: u32, timeout: Option<Duration>
        ) -> CallResult<Vec<OperationResult>>;

        fn administrate(group: u32, request: &AdminRequest) -> Result<AdminReply, AdminError>;
        fn status(node: u64, shard: u16) -> Result<String, ClientError>;
        fn explain(error: ClientError) -> ExplainedError;
        fn info() -> Result<ClusterInfo, ClientError>;
    }
}

/// The messages of a watch, as an iterator that waits for each one. Dropping it ends the watch.
#[derive(Debug)]
pub struct BlockingWatch {
    stream: WatchStream,
    driver: Arc<DriverThread>,
}

impl BlockingWatch {
    /// Waits for the next message. Returns `None` if none arrives within `time`; the watch then goes on.
    ///
    /// # Errors
    /// The watch has ended; see [`WatchStream::next`].
    pub fn next_within(&mut self, time: Duration) -> Result<Option<WatchMessage>, ClientError> {
        match self.driver.runtime.block_on(async { timeout(time, self.stream.next()).await }) {
            Ok(Some(message)) => message.map(Some),
            Ok(None) => Err(ClientError::Closed { outcome_unknown: false }),
            Err(_) => Ok(None),
        }
    }

    /// See [`WatchStream::positions`].
    #[must_use]
    pub fn positions(&self) -> &BTreeMap<u32, u64> {
        self.stream.positions()
    }
}

impl Iterator for BlockingWatch {
    type Item = Result<WatchMessage, ClientError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.driver.runtime.block_on(self.stream.next())
    }
}

/// The messages of [`BlockingClient::list_and_watch`], as an iterator that waits for each one. Dropping it ends the watch.
#[derive(Debug)]
pub struct BlockingListWatch {
    watch: ListWatch,
    driver: Arc<DriverThread>,
}

impl Iterator for BlockingListWatch {
    type Item = Result<ListWatchMessage, ClientError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.driver.runtime.block_on(self.watch.next())
    }
}

/// A [`Lock`] whose calls block. The client's thread renews the lock, and releases a dropped one if the client still
/// exists.
#[derive(Debug)]
#[must_use = "a lock that is dropped is released"]
pub struct BlockingLock {
    lock: Lock,
    driver: Arc<DriverThread>,
}

impl BlockingLock {
    /// See [`Lock::token`].
    #[must_use]
    pub fn token(&self) -> u64 {
        self.lock.token()
    }

    /// See [`Lock::check`].
    #[must_use]
    pub fn check(&self) -> (&[u8], u64) {
        self.lock.check()
    }

    /// See [`Lock::is_held`].
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.lock.is_held()
    }

    /// Waits until the lock is lost, for `time` at most. Returns whether the lock was lost.
    #[must_use]
    pub fn is_lost_within(&self, time: Duration) -> bool {
        self.driver.runtime.block_on(async { timeout(time, self.lock.lost()).await.is_ok() })
    }

    /// The blocking form of [`Lock::release`].
    ///
    /// # Errors
    /// [`ClientError`].
    pub fn release(self) -> Result<bool, ClientError> {
        self.driver.runtime.block_on(self.lock.release())
    }
}
