//! The client's calls that are commands of the Redis protocol: counters, keys that expire, and several at once.
//!
//! Invariant: in a session each is done once, however often it is sent.

use super::operations::unexpected;
use super::{Answer, Client, ClientError};
use ringraft_net::{
    redis::Value,
    wire::{Consistency, Operation, OperationResult},
};
use std::time::Duration;

impl Client {
    /// Carries out a command about keys of one group, such as `["INCR", "visits"]`. `tools/REDIS.md` lists them.
    ///
    /// # Errors
    /// [`ClientError`]. That the command itself failed is a [`Value::Error`].
    pub async fn command(&self, words: &[&[u8]]) -> Result<Answer<Value>, ClientError> {
        let answer = self.one(Operation::command(words)).await?;
        Ok(Answer { value: reply(&answer.value)?, position: answer.position, term: answer.term })
    }

    /// Adds to the number that a key has; an absent key has 0. Answers the sum.
    ///
    /// # Errors
    /// [`ClientError`]; `BadRequest` if the value is no number, or the sum is too large.
    pub async fn increment(&self, key: impl AsRef<[u8]>, by: i64) -> Result<Answer<i64>, ClientError> {
        let answer = self.command(&[b"INCRBY", key.as_ref(), by.to_string().as_bytes()]).await?;
        match answer.value {
            Value::Integer(value) => Ok(Answer { value, position: answer.position, term: answer.term }),
            other => Err(failed(&other)),
        }
    }

    /// Sets a key that is absent again after `time`, if it is absent now; whether it was. So it is a lock that its holder
    /// cannot keep for ever. The position of the answer is higher than that of every holder before.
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

    /// Carries out commands together if all keys have the versions that `checks` say (0: the key is absent). `None`: one has
    /// another, and nothing was done. A command that fails keeps its error, and the others are done.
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
