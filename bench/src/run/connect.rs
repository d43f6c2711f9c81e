//! Connects to a system in the protocol that the flags name.

use crate::arguments::{BenchArgs, Protocol, TargetName};
use crate::clock::MonotonicClock;
use crate::targets::etcd::{EtcdApi, EtcdTarget};
use crate::targets::redis::RedisTarget;
use crate::targets::ringraft::RingraftTarget;
use crate::targets::ringraft_grpc::{RingraftApi, RingraftGrpcTarget};
use crate::targets::ringraft_http::RingraftHttpTarget;
use crate::targets::{LoadTarget, TargetError};

pub(super) fn connect(
    name: TargetName,
    args: &BenchArgs,
    endpoints: &[String],
    connections: usize,
    clock: MonotonicClock,
) -> Result<Box<dyn LoadTarget + Send>, TargetError> {
    let (consistency, timeout) = (args.read_consistency, args.timeout);
    Ok(match (name, args.protocol) {
        (TargetName::Etcd, _) => Box::new(EtcdTarget::connect(EtcdApi, endpoints, connections, timeout, clock)?),
        (TargetName::Redis | TargetName::Valkey, _) => {
            Box::new(RedisTarget::connect(&endpoints[0], connections, clock)?)
        }
        (_, Protocol::Native) => {
            Box::new(RingraftTarget::connect(endpoints, connections, consistency, timeout, &args.tls, clock)?)
        }
        (_, Protocol::Http) => Box::new(RingraftHttpTarget::connect(endpoints, connections, consistency, clock)?),
        (_, Protocol::Grpc) => {
            Box::new(RingraftGrpcTarget::connect(RingraftApi { consistency }, endpoints, connections, timeout, clock)?)
        }
        (_, Protocol::Redis) => Box::new(RedisTarget::connect_to_leader(endpoints, connections, clock)?),
    })
}
