//! The tokio client with the interface of the first release.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::os::fd::{AsFd, BorrowedFd};
use std::{io, time::Duration};

use ::tokio::net::{ToSocketAddrs, lookup_host};
use ::tokio::time::timeout;

use super::{ClientError, Options};
use crate::client_library::tokio as library;
pub use crate::client_library::tokio::{Answer, VersionCompared};
use crate::client_library::watch::{WatchFrom, WatchMessage};
use crate::client_library::{CoreStatistics, KeyValue, OptionsError, RangePage, RangeQuery};
use crate::socket::Socket;
use crate::wire::{Consistency, Operation, OperationResult};

/// Why connecting failed.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The options are invalid.
    #[error(transparent)]
    Options(#[from] OptionsError),
    /// An address cannot be resolved.
    #[error("cannot resolve an endpoint: {0}")]
    Resolve(io::Error),
    /// Nobody answered in time.
    #[error("{}", library::ConnectError::NoAnswer { within: *within, problem: problem.clone() })]
    NoAnswer {
        /// How long the client tried.
        within: Duration,
        /// The latest connection error.
        problem: Option<String>,
    },
    /// The cluster refused this client.
    #[error(transparent)]
    Refused(ClientError),
}

fields_of! {
    /// The client's view of its cluster.
    #[derive(Clone, Debug, PartialEq, Eq)]
    ClusterInfo {
        cluster: [u8; 16],
        groups: u32,
        shards: u16,
        nodes: Vec<u64>,
        addresses: BTreeMap<(u64, u16), String>,
        leaders: Vec<Option<u64>>,
        problem: Option<String>,
        statistics: CoreStatistics,
    }
}

/// A client of a cluster. Clones share one driver, its connections and its sessions.
#[derive(Clone, Debug)]
pub struct Client(library::Client);

macro_rules! forwarded_calls {
    ($(fn $name:ident($($parameter:ident: $type:ty),*) -> $value:ty;)*) => {$(
        #[doc = concat!("See [`library::Client::", stringify!($name), "`].")]
        pub async fn $name(&self, $($parameter: $type),*) -> Result<$value, ClientError> {
            Ok(self.0.$name($($parameter),*).await?.into())
        }
    )*};
}

impl Client {
    /// Resolves all endpoints, and then does what [`library::Client::connect`] does.
    ///
    /// # Errors
    /// [`ConnectError`].
    pub async fn connect<A: ToSocketAddrs>(endpoints: &[A], mut options: Options) -> Result<Self, ConnectError> {
        for endpoint in endpoints {
            let found = timeout(options.request_timeout, lookup_host(endpoint)).await;
            options.endpoints.extend(found.unwrap_or_else(|late| Err(late.into())).map_err(ConnectError::Resolve)?);
        }
        library::Client::connect::<SocketAddr>(&[], options.into()).await.map(Self).map_err(|error| match error {
            library::ConnectError::Options(error) => ConnectError::Options(error),
            library::ConnectError::Resolve(error) | library::ConnectError::Thread(error) => {
                ConnectError::Resolve(error)
            }
            library::ConnectError::NoAnswer { within, problem } => ConnectError::NoAnswer { within, problem },
            library::ConnectError::Refused(error) => ConnectError::Refused(error.into()),
        })
    }

    /// Starts the driver on the current runtime without waiting for the cluster.
    ///
    /// # Errors
    /// [`OptionsError`].
    pub fn start(options: Options) -> Result<Self, OptionsError> {
        library::Client::start(options.into()).map(Self)
    }

    forwarded_calls! {
        fn put(key: impl Into<Vec<u8>>, value: impl Into<Vec<u8>>) -> Answer<bool>;
        fn delete(key: impl Into<Vec<u8>>) -> Answer<bool>;
        fn get(key: impl Into<Vec<u8>>) -> Answer<Option<Vec<u8>>>;
        fn get_stale(key: impl Into<Vec<u8>>) -> Answer<Option<Vec<u8>>>;
        fn get_with(key: impl Into<Vec<u8>>, consistency: Consistency, max_staleness_ms: u32) -> Answer<Option<Vec<u8>>>;
        fn get_versioned(key: impl Into<Vec<u8>>, consistency: Consistency, max_staleness_ms: u32)
            -> Answer<Option<KeyValue>>;

        fn compare_and_set(key: impl Into<Vec<u8>>, expected: Option<Vec<u8>>, value: impl Into<Vec<u8>>)
            -> Answer<Result<(), Option<Vec<u8>>>>;
        fn compare_version_and_set(key: impl Into<Vec<u8>>, expected: u64, value: impl Into<Vec<u8>>)
            -> Answer<VersionCompared>;
        fn compare_version_and_delete(key: impl Into<Vec<u8>>, expected: u64) -> Answer<VersionCompared>;

        fn prefix(prefix: impl Into<Vec<u8>>, limit: u32) -> RangePage;
        fn range(query: &RangeQuery) -> RangePage;
        fn range_with(query: &RangeQuery, consistency: Consistency, max_staleness_ms: u32) -> RangePage;
        fn watch(prefix: impl Into<Vec<u8>>, from: WatchFrom) -> Watch;

        fn request(operations: Vec<Operation>, consistency: Consistency) -> Answer<Vec<OperationResult>>;
        fn request_within(operations: Vec<Operation>, consistency: Consistency, timeout: Option<Duration>)
            -> Answer<Vec<OperationResult>>;
        fn request_with(
            operations: Vec<Operation>, consistency: Consistency, max_staleness_ms: u32, timeout: Option<Duration>
        ) -> Answer<Vec<OperationResult>>;

        fn status(node: u64, shard: u16) -> String;
        fn info() -> ClusterInfo;
    }
}

/// The messages of a watch. Dropping it ends the watch.
#[derive(Debug)]
pub struct Watch(library::WatchStream);

impl From<library::WatchStream> for Watch {
    fn from(stream: library::WatchStream) -> Self {
        Self(stream)
    }
}

impl Watch {
    /// See [`library::WatchStream::next`].
    pub async fn next(&mut self) -> Option<Result<WatchMessage, ClientError>> {
        Some(self.0.next().await?.map_err(Into::into))
    }

    /// See [`library::WatchStream::positions`].
    #[must_use]
    pub fn positions(&self) -> &BTreeMap<u32, u64> {
        self.0.positions()
    }
}

impl Socket for ::tokio::net::TcpStream {
    fn descriptor(&self) -> BorrowedFd<'_> {
        self.as_fd()
    }
}
