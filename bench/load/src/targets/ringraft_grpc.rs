//! ringraft over gRPC: `kv.v1.KVService` of the nodes' gateways.
//!
//! The messages are declared by hand, with only the fields that are used, as those of etcd are, so that both cost the
//! generator the same; `engine/gateway/proto` has the full definitions.

use ringraft_net::wire::Consistency;

use super::channel::{Channel, unary};
use super::grpc::{Api, CallError, Empty, GrpcTarget};
use super::{KEYS_END, Observation, TargetFacts};

/// A ringraft cluster under load through its gateways.
pub type RingraftGrpcTarget = GrpcTarget<RingraftApi>;

/// The calls of ringraft.
#[derive(Clone, Copy, Debug)]
pub struct RingraftApi {
    /// How fresh reads are.
    pub consistency: Consistency,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PutRequest {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// The position is skipped by the decoder.
#[derive(Clone, PartialEq, prost::Message)]
struct PutResponse {}

#[derive(Clone, PartialEq, prost::Message)]
struct GetRequest {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(int32, tag = "2")]
    consistency: i32,
}

#[derive(Clone, PartialEq, prost::Message)]
struct GetResponse {
    #[prost(bool, tag = "2")]
    found: bool,
    #[prost(bytes = "vec", tag = "3")]
    value: Vec<u8>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct DeleteRequest {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct DeleteResponse {
    #[prost(bool, tag = "2")]
    existed: bool,
}

#[derive(Clone, PartialEq, prost::Message)]
struct CompareAndSetRequest {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
    #[prost(bytes = "vec", optional, tag = "3")]
    expected_value: Option<Vec<u8>>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct CompareAndSetResponse {
    #[prost(bool, tag = "2")]
    swapped: bool,
    #[prost(bytes = "vec", optional, tag = "3")]
    current: Option<Vec<u8>>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct RangeRequest {
    #[prost(bytes = "vec", tag = "1")]
    start: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    end: Vec<u8>,
    #[prost(uint32, tag = "4")]
    limit: u32,
    #[prost(int32, tag = "6")]
    consistency: i32,
}

#[derive(Clone, PartialEq, prost::Message)]
struct RangeItem {
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct RangeResponse {
    #[prost(message, repeated, tag = "1")]
    items: Vec<RangeItem>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ClusterStatusResponse {
    #[prost(uint32, tag = "4")]
    total_nodes: u32,
    #[prost(message, repeated, tag = "6")]
    groups: Vec<Empty>,
}

impl Api for RingraftApi {
    async fn put(self, channel: Channel, key: Vec<u8>, value: Vec<u8>) -> Result<Observation, CallError> {
        let _: PutResponse = unary(channel, "/kv.v1.KVService/Put", PutRequest { key, value }).await?;
        Ok(Observation::Written)
    }

    async fn get(self, channel: Channel, key: Vec<u8>) -> Result<Observation, CallError> {
        let request = GetRequest { key, consistency: number_of(self.consistency) };
        let GetResponse { found, value } = unary(channel, "/kv.v1.KVService/Get", request).await?;
        Ok(Observation::of_read(found.then_some(&value)))
    }

    async fn delete(self, channel: Channel, key: Vec<u8>) -> Result<Observation, CallError> {
        let answer: DeleteResponse = unary(channel, "/kv.v1.KVService/Delete", DeleteRequest { key }).await?;
        Ok(if answer.existed { Observation::Deleted } else { Observation::Missing })
    }

    async fn compare_and_set(
        self,
        channel: Channel,
        key: Vec<u8>,
        expected: Vec<u8>,
        value: Vec<u8>,
    ) -> Result<Observation, CallError> {
        let request = CompareAndSetRequest { key, value, expected_value: Some(expected) };
        let CompareAndSetResponse { swapped, current } =
            unary(channel, "/kv.v1.KVService/CompareAndSet", request).await?;
        Ok(if swapped { Observation::Written } else { Observation::of_read(current.as_deref()) })
    }

    async fn scan(self, channel: Channel, start: Vec<u8>, keys: u32) -> Result<Observation, CallError> {
        let request =
            RangeRequest { start, end: KEYS_END.into(), limit: keys, consistency: number_of(self.consistency) };
        let answer: RangeResponse = unary(channel, "/kv.v1.KVService/Range", request).await?;
        Ok(Observation::of_read(answer.items.first().map(|item| item.value.as_slice())))
    }

    /// Number of nodes and groups.
    async fn ask(self, channel: Channel, facts: &mut TargetFacts) -> Result<(), tonic::Status> {
        match unary::<ClusterStatusResponse>(channel, "/admin.v1.AdminService/GetClusterStatus", Empty {}).await {
            Ok(status) => {
                facts.nodes = status.total_nodes as usize;
                facts.groups = u32::try_from(status.groups.len()).ok();
            }
            // The user of an application may not see the status, and the load does not need it.
            Err(status) if status.code() == tonic::Code::PermissionDenied => {}
            Err(status) => return Err(status),
        }
        facts.settings.insert("reads".to_owned(), self.consistency.name().to_owned());
        Ok(())
    }
}

/// The enum value in `kv.v1.Consistency`.
fn number_of(consistency: Consistency) -> i32 {
    match consistency {
        Consistency::Linearizable => 1,
        Consistency::Lease => 2,
        Consistency::Follower => 3,
        Consistency::Stale => 4,
    }
}
