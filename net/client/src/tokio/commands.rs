//! Client calls built on Redis commands: counters, expiring keys and command batches.
//!
//! Invariant: in a session each call takes effect once, however often it is sent.

use super::operations::{compared, unexpected};
use super::{Answer, Client, ClientError, VersionCompared};
use crate::{Ttl, result_of_commands, write_as_commands};
use ringraft_net::redis::Value;
use ringraft_net::wire::items::version_at;
use ringraft_net::wire::{Consistency, Operation, OperationResult};
use std::time::Duration;

impl Client {
    /// Executes a command on keys of one group, such as `["INCR", "visits"]`. `tools/docs/redis.md` lists the commands.
    ///
    /// # Errors
    /// [`ClientError`]. A failure of the command itself is returned as a [`Value::Error`].
    pub async fn command(&self, words: &[&[u8]]) -> Result<Answer<Value>, ClientError> {
        let answer = self.one(Operation::command(words)).await?;
        Ok(Answer { value: reply(&answer.value)?, position: answer.position, term: answer.term })
    }

    /// Adds `by` to a key's integer value and returns the sum. An absent key counts as 0.
    ///
    /// # Errors
    /// [`ClientError`]; `BadRequest` if the value is not a number or the sum overflows.
    pub async fn increment(&self, key: impl AsRef<[u8]>, by: i64) -> Result<Answer<i64>, ClientError> {
        let answer = self.command(&[b"INCRBY", key.as_ref(), by.to_string().as_bytes()]).await?;
        match answer.value {
            Value::Integer(value) => Ok(Answer { value, position: answer.position, term: answer.term }),
            other => Err(failed(&other)),
        }
    }

    /// Sets a key that expires after `time`, only if the key is absent. Returns whether it was set.
    /// For a lock that waits, renews itself and has a fencing token, use [`Client::lock`].
    ///
    /// # Errors
    /// [`ClientError`]; `BadRequest` if `time` is below a millisecond.
    pub async fn put_if_absent_for(
        &self,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        time: Duration,
    ) -> Result<Answer<bool>, ClientError> {
        let milliseconds = time.as_millis().to_string();
        let words = [b"SET", key.as_ref(), value.as_ref(), b"NX", b"PX", milliseconds.as_bytes()];
        let answer = self.command(&words).await?;
        let value = match answer.value {
            Value::Text(_) => true,
            Value::Null => false,
            other => return Err(failed(&other)),
        };
        Ok(Answer { value, position: answer.position, term: answer.term })
    }

    /// Like [`Client::put`], with a time to live.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn put_with_ttl(
        &self,
        key: impl Into<Vec<u8>>,
        value: impl Into<Vec<u8>>,
        ttl: Ttl,
    ) -> Result<Answer<()>, ClientError> {
        let Answer { position, term, .. } =
            self.write(&Operation::Put { key: key.into(), value: value.into() }, ttl).await?;
        Ok(Answer { value: (), position, term })
    }

    /// Like [`Client::compare_and_set`], but sets or keeps the key's time to live instead of removing it.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn compare_and_set_with_ttl(
        &self,
        key: impl Into<Vec<u8>>,
        expected: Option<Vec<u8>>,
        value: impl Into<Vec<u8>>,
        ttl: Ttl,
    ) -> Result<Answer<Result<(), Option<Vec<u8>>>>, ClientError> {
        compared(self.write(&Operation::CompareAndSet { key: key.into(), expected, value: value.into() }, ttl).await?)
    }

    /// Like [`Client::compare_version_and_set`], but sets or keeps the key's time to live instead of removing it.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn compare_version_and_set_with_ttl(
        &self,
        key: impl Into<Vec<u8>>,
        expected: u64,
        value: impl Into<Vec<u8>>,
        ttl: Ttl,
    ) -> Result<Answer<VersionCompared>, ClientError> {
        let write = Operation::CompareVersion { key: key.into(), version: expected, value: Some(value.into()) };
        let Answer { value, position, term } = self.write(&write, ttl).await?;
        let value = match value {
            OperationResult::ComparedVersion { swapped, version } => VersionCompared { swapped, version },
            _ => VersionCompared { swapped: true, version: version_at(position.index, position.position) },
        };
        Ok(Answer { value, position, term })
    }

    async fn write(&self, write: &Operation, ttl: Ttl) -> Result<Answer<OperationResult>, ClientError> {
        let refused = |message| ClientError::BadRequest { message };
        let commands = write_as_commands(write, Some(ttl)).map_err(refused)?;
        let Answer { value, position, term } = self.request(commands, Consistency::Linearizable).await?;
        Ok(Answer { value: result_of_commands(write, &value).map_err(refused)?, position, term })
    }

    /// Executes commands together if all keys have the versions in `checks` (0 means absent). Otherwise executes
    /// nothing and returns `None`. A failed command returns its error and does not stop the others. But if one
    /// reaches a limit of size or work, none takes effect, and all return errors.
    ///
    /// # Errors
    /// [`ClientError`]; `BadRequest` if the keys are not in one group.
    pub async fn commands(
        &self,
        checks: &[(&[u8], u64)],
        commands: &[&[&[u8]]],
    ) -> Result<Answer<Option<Vec<Value>>>, ClientError> {
        let checks = checks.iter().map(|(key, version)| Operation::Check { key: key.to_vec(), version: *version });
        let operations = checks.chain(commands.iter().map(|words| Operation::command(words))).collect();
        let answer = self.request(operations, Consistency::Linearizable).await?;
        let (position, term) = (answer.position, answer.term);
        if answer.value.iter().any(|result| matches!(result, OperationResult::ComparedVersion { swapped: false, .. })) {
            return Ok(Answer { value: None, position, term });
        }
        let replies = answer.value.iter().filter(|result| !matches!(result, OperationResult::ComparedVersion { .. }));
        let replies: Vec<Value> = replies.map(reply).collect::<Result<_, _>>()?;
        Ok(Answer { value: Some(replies), position, term })
    }
}

fn reply(result: &OperationResult) -> Result<Value, ClientError> {
    let reply = if let OperationResult::Reply(reply) = result { Value::parse(reply) } else { None };
    reply.ok_or_else(|| unexpected(result))
}

fn failed(value: &Value) -> ClientError {
    let message = if let Value::Error(text) = value { text.clone() } else { format!("answered {value:?}") };
    ClientError::BadRequest { message }
}
