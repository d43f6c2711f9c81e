//! etcd v3: KV Put, DeleteRange, Txn and linearizable Range over gRPC.
//!
//! The messages are declared by hand, with only the fields that are used: etcd's API is stable and the rest would only
//! cost decoding.

mod login;
pub mod reader;

use tonic::{Code, Status};

use self::login::{log_in, unary};
use super::channel::Channel;
use super::grpc::{Api, CallError, Empty, GrpcTarget};
use super::{KEYS_END, Observation, TargetFacts};
use crate::targets::operation::{ErrorKind, KEY_PREFIX};

/// An etcd cluster under load.
pub type EtcdTarget = GrpcTarget<EtcdApi>;

/// The calls of etcd.
#[derive(Clone, Copy, Debug)]
pub struct EtcdApi;

#[derive(Clone, PartialEq, prost::Message)]
struct PutRequest {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// The header (revision, member) is skipped by the decoder.
#[derive(Clone, PartialEq, prost::Message)]
struct PutResponse {}

/// Without a range end: one key. Unless it is `serializable`, the read is linearizable.
#[derive(Clone, PartialEq, prost::Message)]
struct RangeRequest {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    range_end: Vec<u8>,
    #[prost(int64, tag = "3")]
    limit: i64,
    /// 0 for the newest one.
    #[prost(int64, tag = "4")]
    revision: i64,
    #[prost(bool, tag = "7")]
    serializable: bool,
    #[prost(bool, tag = "8")]
    keys_only: bool,
}

impl RangeRequest {
    fn of_key(key: Vec<u8>) -> Self {
        Self { key, ..Self::default() }
    }
}

#[derive(Clone, PartialEq, prost::Message)]
struct KeyValue {
    #[prost(bytes = "vec", tag = "5")]
    value: Vec<u8>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct RangeResponse {
    #[prost(message, repeated, tag = "2")]
    kvs: Vec<KeyValue>,
}

impl RangeResponse {
    fn observation(&self) -> Observation {
        Observation::of_read(self.kvs.first().map(|found| found.value.as_slice()))
    }
}

/// `Compare.CompareTarget.VALUE`.
const COMPARE_VALUE: i32 = 3;

/// `result` stays `EQUAL`.
#[derive(Clone, PartialEq, prost::Message)]
struct Compare {
    #[prost(int32, tag = "2")]
    target: i32,
    #[prost(bytes = "vec", tag = "3")]
    key: Vec<u8>,
    #[prost(bytes = "vec", optional, tag = "7")]
    value: Option<Vec<u8>>,
}

/// Only one of the fields is set.
#[derive(Clone, PartialEq, prost::Message)]
struct RequestOp {
    #[prost(message, optional, tag = "1")]
    range: Option<RangeRequest>,
    #[prost(message, optional, tag = "2")]
    put: Option<PutRequest>,
}

/// In etcd each field is a list. A list of one is encoded like an optional field.
#[derive(Clone, PartialEq, prost::Message)]
struct TxnRequest {
    #[prost(message, optional, tag = "1")]
    compare: Option<Compare>,
    #[prost(message, optional, tag = "2")]
    success: Option<RequestOp>,
    #[prost(message, optional, tag = "3")]
    failure: Option<RequestOp>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ResponseOp {
    #[prost(message, optional, tag = "1")]
    range: Option<RangeResponse>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct TxnResponse {
    #[prost(bool, tag = "2")]
    succeeded: bool,
    #[prost(message, optional, tag = "3")]
    response: Option<ResponseOp>,
}

/// Without a range end: one key.
#[derive(Clone, PartialEq, prost::Message)]
struct DeleteRangeRequest {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct DeleteRangeResponse {
    #[prost(int64, tag = "2")]
    deleted: i64,
}

#[derive(Clone, PartialEq, prost::Message)]
struct StatusResponse {
    #[prost(string, tag = "2")]
    version: String,
}

#[derive(Clone, PartialEq, prost::Message)]
struct MemberListResponse {
    #[prost(message, repeated, tag = "2")]
    members: Vec<Empty>,
}

impl Api for EtcdApi {
    async fn put(self, channel: Channel, key: Vec<u8>, value: Vec<u8>) -> Result<Observation, CallError> {
        let _: PutResponse = unary(channel, "/etcdserverpb.KV/Put", PutRequest { key, value }).await?;
        Ok(Observation::Written)
    }

    async fn get(self, channel: Channel, key: Vec<u8>) -> Result<Observation, CallError> {
        range(channel, RangeRequest::of_key(key)).await
    }

    async fn compare_and_set(
        self,
        channel: Channel,
        key: Vec<u8>,
        expected: Vec<u8>,
        value: Vec<u8>,
    ) -> Result<Observation, CallError> {
        let request = TxnRequest {
            compare: Some(Compare { target: COMPARE_VALUE, key: key.clone(), value: Some(expected) }),
            success: Some(RequestOp { range: None, put: Some(PutRequest { key: key.clone(), value }) }),
            failure: Some(RequestOp { range: Some(RangeRequest::of_key(key)), put: None }),
        };
        let TxnResponse { succeeded, response } = unary(channel, "/etcdserverpb.KV/Txn", request).await?;
        let found = response.and_then(|response| response.range).map(|found| found.observation());
        if succeeded { Ok(Observation::Written) } else { found.ok_or(ErrorKind::Protocol.into()) }
    }

    async fn scan(self, channel: Channel, start: Vec<u8>, keys: u32) -> Result<Observation, CallError> {
        let request = RangeRequest { range_end: KEYS_END.into(), limit: keys.into(), ..RangeRequest::of_key(start) };
        range(channel, request).await
    }

    async fn delete(self, channel: Channel, key: Vec<u8>) -> Result<Observation, CallError> {
        let request = DeleteRangeRequest { key };
        let answer: DeleteRangeResponse = unary(channel, "/etcdserverpb.KV/DeleteRange", request).await?;
        Ok(if answer.deleted > 0 { Observation::Deleted } else { Observation::Missing })
    }

    /// Logs in, and asks for the version and the number of members.
    async fn ask(self, channel: Channel, facts: &mut TargetFacts) -> Result<(), Status> {
        log_in(&channel).await?;

        // etcd 3.4 describes itself to anybody, so only a read shows a missing login. This one needs no leader.
        let read = RangeRequest { serializable: true, ..RangeRequest::of_key(format!("{KEY_PREFIX}0").into_bytes()) };
        if if_permitted::<Empty>(unary(channel.clone(), "/etcdserverpb.KV/Range", read).await)?.is_none() {
            facts.warnings.push(format!("the user may not read the keys that begin with {KEY_PREFIX}"));
        }

        let status = unary(channel.clone(), "/etcdserverpb.Maintenance/Status", Empty {}).await;
        if let Some(StatusResponse { version }) = if_permitted(status)? {
            facts.settings.insert("version".to_owned(), version);
        }
        let members = unary(channel, "/etcdserverpb.Cluster/MemberList", Empty {}).await;
        if let Some(MemberListResponse { members }) = if_permitted(members)? {
            facts.nodes = members.len();
        }
        Ok(())
    }
}

/// `None` if the user may not make the call, which need not keep it from making those of the load.
fn if_permitted<A>(result: Result<A, Status>) -> Result<Option<A>, Status> {
    match result {
        Ok(answer) => Ok(Some(answer)),
        Err(status) if status.code() == Code::PermissionDenied => Ok(None),
        Err(status) => Err(status),
    }
}

async fn range(channel: Channel, request: RangeRequest) -> Result<Observation, CallError> {
    let found: RangeResponse = unary(channel, "/etcdserverpb.KV/Range", request).await?;
    Ok(found.observation())
}
