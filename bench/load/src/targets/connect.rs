//! Connects one load thread to a system.
//!
//! Most targets are generic. They are put behind their trait here, so that this crate compiles their code.

use std::time::Duration;

use ringraft_net::tls::Tls;
use ringraft_net::wire::Consistency;

use super::access::Access;
use super::etcd::{EtcdApi, EtcdTarget};
use super::redis::RedisTarget;
use super::ringraft::RingraftTarget;
use super::ringraft_grpc::{RingraftApi, RingraftGrpcTarget};
use super::ringraft_http::RingraftHttpTarget;
use super::{LoadTarget, TargetError};
use crate::clock::MonotonicClock;

/// A system, and the protocol in which the generator talks to it.
#[derive(Clone, Copy, Debug)]
pub enum TargetKind {
    /// etcd, over gRPC.
    Etcd,
    /// Redis or Valkey.
    Redis {
        /// A write counts only once so many replicas have flushed it too.
        wait_replicas: Option<u16>,
    },
    /// ringraft, in the protocol of its shards.
    RingraftNative,
    /// ringraft, with pipelined HTTP requests.
    RingraftHttp,
    /// ringraft, with one HTTP request on a connection at a time.
    RingraftHttpPool {
        /// The connections that it opens at the start.
        initial: usize,
        /// The pool grows on demand up to this size.
        max: usize,
    },
    /// ringraft, over gRPC.
    RingraftGrpc,
    /// ringraft, as a Redis Cluster.
    RingraftRedis,
}

/// Where and how one load thread connects.
pub struct ConnectOptions<'a> {
    /// The addresses of the system; at least one.
    pub endpoints: &'a [String],
    /// The login and the TLS of a rival.
    pub access: &'a Access,
    /// The TLS of ringraft.
    pub tls: &'a Tls,
    /// The connections of this thread, unless it has a pool.
    pub connections: usize,
    /// How fresh ringraft's reads must be.
    pub consistency: Consistency,
    /// The deadline of each operation.
    pub timeout: Duration,
    /// The clock of the run.
    pub clock: MonotonicClock,
}

/// Opens the connections.
pub fn connect(kind: TargetKind, options: &ConnectOptions<'_>) -> Result<Box<dyn LoadTarget + Send>, TargetError> {
    let ConnectOptions { endpoints, access, tls, connections, consistency, timeout, clock } = *options;
    let http = |connections| RingraftHttpTarget::connect(endpoints, tls, connections, consistency, clock);

    Ok(match kind {
        TargetKind::Etcd => {
            Box::new(EtcdTarget::connect_with(EtcdApi, endpoints, access, connections, timeout, clock)?)
        }
        TargetKind::Redis { wait_replicas } => {
            let mut target =
                RedisTarget::connect_with(&endpoints[0], access, connections, clock)?.with_timeout(timeout);
            if let Some(replicas) = wait_replicas {
                target.wait_for_replicas(replicas)?;
            }
            Box::new(target)
        }

        TargetKind::RingraftNative => {
            Box::new(RingraftTarget::connect(endpoints, connections, consistency, timeout, tls, clock)?)
        }
        TargetKind::RingraftHttp => Box::new(http(connections)?),
        TargetKind::RingraftHttpPool { initial, max } => Box::new(http(initial)?.into_pool(max).with_timeout(timeout)),
        TargetKind::RingraftGrpc => {
            let (api, access) = (RingraftApi { consistency }, &Access::of_gateway(tls));
            Box::new(RingraftGrpcTarget::connect_with(api, endpoints, access, connections, timeout, clock)?)
        }
        TargetKind::RingraftRedis => {
            Box::new(RedisTarget::connect_to_leader(endpoints, tls, connections, clock)?.with_timeout(timeout))
        }
    })
}
