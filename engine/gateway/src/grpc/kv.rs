//! `kv.v1.KVService`: messages to operations, results to messages.
//!
//! Invariant: a write that was not applied because a comparison failed is an answer, not an error.

use std::mem::take;

use ringraft_client::{result_of_commands, write_as_commands};
use ringraft_net::slots;
use ringraft_net::wire::{Operation, OperationResult, items};
use tonic::{Request, Response, Status};

use super::batch;
use super::call::{CallContext, Freshness, unexpected, version};
use super::execute;
use super::proto::kv::compare_and_set_request::Expected;
use super::proto::kv::kv_service_server::KvService;
use super::proto::kv::{
    CompareAndSetRequest, CompareAndSetResponse, DeleteBatchRequest, DeleteBatchResponse, DeleteRequest,
    DeleteResponse, ExecuteRequest, ExecuteResponse, GetBatchRequest, GetBatchResponse, GetRequest, GetResponse,
    Position, PutBatchRequest, PutBatchResponse, PutRequest, PutResponse, RangeRequest, RangeResponse, WatchRequest,
};
use super::range;
use super::status;
use super::watch::{self, WatchResponses};
use crate::auth::callers::asked;
use crate::commands;
use crate::state::GatewayState;

/// The service.
#[derive(Clone, Debug)]
pub(crate) struct KvApi {
    state: GatewayState,
}

impl KvApi {
    pub(super) fn new(state: GatewayState) -> Self {
        Self { state }
    }

    /// Authenticates a request and splits it into the call context and the message.
    fn take<T>(&self, request: Request<T>) -> Result<(CallContext, T), Status> {
        let state = asked(&self.state, request.extensions()).map_err(status::of)?;
        Ok((CallContext::of(state, request.metadata())?, request.into_inner()))
    }
}

#[tonic::async_trait]
impl KvService for KvApi {
    type WatchStream = WatchResponses;

    async fn put(&self, request: Request<PutRequest>) -> Result<Response<PutResponse>, Status> {
        let (call, mut message) = self.take(request)?;
        put(&call, &mut message).await.map(Response::new)
    }

    async fn get(&self, request: Request<GetRequest>) -> Result<Response<GetResponse>, Status> {
        let (call, mut message) = self.take(request)?;
        get(&call, &mut message).await.map(Response::new)
    }

    async fn delete(&self, request: Request<DeleteRequest>) -> Result<Response<DeleteResponse>, Status> {
        let (call, DeleteRequest { key, expected_version }) = self.take(request)?;
        let operation = match expected_version {
            Some(version) => Operation::CompareVersion { key, version, value: None },
            None => Operation::Delete { key },
        };
        let (position, result) = call.write(operation).await?;
        let (existed, current_version) = match result {
            OperationResult::Deleted { existed } => (existed, 0),
            OperationResult::ComparedVersion { swapped, version } => {
                (swapped && expected_version != Some(0), if swapped { 0 } else { version })
            }
            other => return Err(unexpected(&other)),
        };
        Ok(Response::new(DeleteResponse { position: Some(position), existed, current_version }))
    }

    async fn compare_and_set(
        &self,
        request: Request<CompareAndSetRequest>,
    ) -> Result<Response<CompareAndSetResponse>, Status> {
        let (call, CompareAndSetRequest { key, value, expected, ttl_ms, keep_ttl }) = self.take(request)?;
        let operation = match expected {
            Some(Expected::ExpectedValue(expected)) => {
                Operation::CompareAndSet { key, expected: Some(expected), value }
            }
            Some(Expected::ExpectedAbsent(true)) => Operation::CompareAndSet { key, expected: None, value },
            Some(Expected::ExpectedVersion(version)) => Operation::CompareVersion { key, version, value: Some(value) },
            Some(Expected::ExpectedAbsent(false)) | None => {
                return Err(status::bad_request("expected_value, expected_absent or expected_version must be given"));
            }
        };
        let (position, result) = write(&call, operation, ttl_ms, keep_ttl).await?;
        let (swapped, current, version) = match result {
            OperationResult::Compared { swapped, current } => {
                (swapped, current, if swapped { version(&position) } else { 0 })
            }
            OperationResult::ComparedVersion { swapped, version } => (swapped, None, version),
            other => return Err(unexpected(&other)),
        };
        Ok(Response::new(CompareAndSetResponse { position: Some(position), swapped, current, version }))
    }

    async fn execute(&self, request: Request<ExecuteRequest>) -> Result<Response<ExecuteResponse>, Status> {
        let (call, message) = self.take(request)?;
        execute::run(&call, message).await.map(Response::new)
    }

    async fn put_batch(&self, request: Request<PutBatchRequest>) -> Result<Response<PutBatchResponse>, Status> {
        let (call, message) = self.take(request)?;
        Ok(Response::new(PutBatchResponse { items: batch::put(&call, message.items).await? }))
    }

    async fn get_batch(&self, request: Request<GetBatchRequest>) -> Result<Response<GetBatchResponse>, Status> {
        let (call, GetBatchRequest { keys, consistency, max_staleness_ms }) = self.take(request)?;
        let freshness = Freshness::of(consistency, max_staleness_ms)?;
        Ok(Response::new(GetBatchResponse { items: batch::get(&call, keys, freshness).await? }))
    }

    async fn delete_batch(
        &self,
        request: Request<DeleteBatchRequest>,
    ) -> Result<Response<DeleteBatchResponse>, Status> {
        let (call, message) = self.take(request)?;
        Ok(Response::new(DeleteBatchResponse { items: batch::delete(&call, message.keys).await? }))
    }

    async fn range(&self, request: Request<RangeRequest>) -> Result<Response<RangeResponse>, Status> {
        let (call, message) = self.take(request)?;
        range::read(&call, message).await.map(Response::new)
    }

    async fn watch(&self, request: Request<WatchRequest>) -> Result<Response<Self::WatchStream>, Status> {
        let (call, message) = self.take(request)?;
        watch::begin(&call, message).await.map(Response::new)
    }
}

/// Takes the key and the value out of `message`. A future would hold an argument that it owns twice.
pub(super) async fn put(call: &CallContext, message: &mut PutRequest) -> Result<PutResponse, Status> {
    let operation = Operation::Put { key: take(&mut message.key), value: take(&mut message.value) };
    let (position, result) = if message.ttl_ms == 0 {
        call.write(operation).await?
    } else {
        Box::pin(write(call, operation, message.ttl_ms, false)).await?
    };
    let replaced = matches!(result, OperationResult::Put { replaced: true });
    Ok(PutResponse { position: Some(position), replaced, version: version(&position) })
}

/// Takes the key out of `message`.
pub(super) async fn get(call: &CallContext, message: &mut GetRequest) -> Result<GetResponse, Status> {
    let freshness = Freshness::of(message.consistency, message.max_staleness_ms)?;
    let key = take(&mut message.key);
    if message.with_version {
        return Box::pin(get_with_version(call, key, freshness)).await;
    }

    let (position, result) = call.ask_one(Operation::Get { key }, freshness).await?;
    let OperationResult::Value(value) = result else { return Err(unexpected(&result)) };
    Ok(GetResponse { position: Some(position), found: value.is_some(), value: value.unwrap_or_default(), version: 0 })
}

/// Sets a key. A `ttl_ms` of 0 is none.
async fn write(
    call: &CallContext,
    write: Operation,
    ttl_ms: u64,
    keeps_ttl: bool,
) -> Result<(Position, OperationResult), Status> {
    let ttl = commands::ttl(Some(ttl_ms).filter(|ttl_ms| *ttl_ms > 0), keeps_ttl).map_err(status::of)?;
    if ttl.is_none() {
        return call.write(write).await;
    }
    let operations = write_as_commands(&write, ttl).map_err(status::bad_request)?;
    let (position, results) = call.ask(operations, Freshness::default()).await?;
    Ok((position, result_of_commands(&write, &results).map_err(status::bad_request)?))
}

/// Reads a one-key range, because a plain get does not return the version.
async fn get_with_version(call: &CallContext, key: Vec<u8>, freshness: Freshness) -> Result<GetResponse, Status> {
    let group = slots::group_of_key(&key, call.groups().await?);
    let mut end = key.clone();
    end.push(0);
    let operation = Operation::Range { group, start: key, end, limit: 1, keys_only: false };
    let (position, result) = call.ask_one(operation, freshness).await?;
    let OperationResult::Items { items: bytes, .. } = &result else { return Err(unexpected(&result)) };
    let item = items::items(bytes).next().transpose().map_err(|_| unexpected(&result))?;
    let (found, version) = (item.is_some(), item.map_or(0, |item| item.version));
    let value = item.and_then(|item| item.value).unwrap_or_default().to_vec();
    Ok(GetResponse { position: Some(position), found, value, version })
}
