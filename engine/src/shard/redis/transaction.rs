//! `MULTI`, `EXEC`, `DISCARD`, `WATCH`, `UNWATCH`: several commands as one request.
//!
//! ```text
//!   WATCH a ──▶ the version of a        MULTI ──▶ commands are queued      EXEC ──▶ check a, command, command ...
//! ```
//! Invariant: the queued commands run atomically. None runs if a watched key has changed, or if a command was refused
//! on arrival. A command that fails during execution returns its error, and the others still run, as in Redis.

use ringraft_net::redis::commands::{Class, Command};
use ringraft_net::redis::{Answer, Words, reply};
use ringraft_net::slots;
use ringraft_net::wire::OperationRef;
use ringraft_raft::GroupId;
use ringraft_wal::Disk;

use super::data::DataRequest;
use super::{Next, RequestBatch, Responder};
use crate::ports::clients::{ConnectionId, Then, Transaction};
use crate::shard::Shard;

/// A command that controls a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TransactionCommand {
    Begin,
    Execute,
    Discard,
    Watch,
    Unwatch,
}

impl<D: Disk> Shard<D> {
    pub(super) fn transact(
        &mut self,
        connection: ConnectionId,
        step: TransactionCommand,
        words: &Words<'_>,
        batch: &mut RequestBatch,
    ) -> Next {
        let Some(client) = self.io.clients.redis(connection) else { return Next::Taken };
        let text = match (step, client.transaction.is_some()) {
            (TransactionCommand::Begin, false) => {
                client.transaction = Some(Transaction::default());
                Ok("OK")
            }
            (TransactionCommand::Begin, true) => Err("ERR MULTI calls can not be nested"),
            (TransactionCommand::Execute, true) => return self.execute(connection, batch),
            (TransactionCommand::Execute, false) => Err("ERR EXEC without MULTI"),
            (TransactionCommand::Discard, true) => {
                client.end_transaction();
                Ok("OK")
            }
            (TransactionCommand::Discard, false) => Err("ERR DISCARD without MULTI"),
            (TransactionCommand::Watch, false) => return self.watch_keys(connection, words, batch),
            (TransactionCommand::Watch, true) => Err("ERR WATCH inside MULTI is not allowed"),
            (TransactionCommand::Unwatch, true) => Err("ERR UNWATCH inside MULTI is not allowed"),
            (TransactionCommand::Unwatch, false) => {
                client.watched.clear();
                Ok("OK")
            }
        };
        match text {
            Ok(text) => self.reply_simple(connection, text),
            Err(text) => self.reply_error(connection, text), // the transaction goes on, as in Redis
        }
        Next::Taken
    }

    fn reply_simple(&mut self, connection: ConnectionId, text: &str) {
        let mut out = Vec::new();
        reply::simple(&mut out, text);
        self.io.clients.reply_redis(connection, out);
    }

    /// Queues a command until `EXEC`.
    pub(super) fn keep_command(&mut self, connection: ConnectionId, command: &Command, words: &Words<'_>) -> Next {
        let operation = OperationRef::Command { group: None, text: words.text() };
        let asked = DataRequest { operations: vec![operation], class: Class::Exchange, answer: Answer::Transaction };
        let refused = match asked.slot() {
            _ if command.is_about_group() => {
                Err(format!("ERR '{}' cannot be part of a transaction: it is about all keys", command.name))
            }
            Err(text) => Err(text),
            Ok(slot) => match self.leader_for(GroupId(slots::group_of_slot(slot, self.settings.groups)), false) {
                Responder::At(address) => Err(format!("MOVED {slot} {address}")),
                Responder::Here | Responder::Unknown => Ok(()),
            },
        };
        let (limits, client) = (self.frame_limits, self.io.clients.redis(connection));
        let Some(transaction) = client.and_then(|client| client.transaction.as_mut()) else { return Next::Taken };
        let refused = refused.and_then(|()| match transaction.push(words.text(), &limits) {
            true => Ok(()),
            false => Err(format!(
                "ERR a transaction has at most {} commands and {} bytes",
                limits.operations_max / 2,
                limits.frame_bytes_max / 2
            )),
        });
        match refused {
            Ok(()) => self.reply_simple(connection, "QUEUED"),
            Err(text) => self.refuse_command(connection, &text),
        }
        Next::Taken
    }

    /// Submits the queued commands as one request.
    fn execute(&mut self, connection: ConnectionId, batch: &mut RequestBatch) -> Next {
        let Some(client) = self.io.clients.redis(connection) else { return Next::Taken };
        if !client.is_idle() {
            return Next::Waits; // the versions of watched keys may still be on their way
        }
        let Some(transaction) = client.transaction.take() else { return Next::Taken };
        let watched = std::mem::take(&mut client.watched);
        if transaction.is_broken {
            self.refuse_command(connection, "EXECABORT Transaction discarded because of previous errors.");
            return Next::Taken;
        }
        let commands = transaction.commands().map(|text| OperationRef::Command { group: None, text });
        let checks = watched.iter().map(|(key, version)| OperationRef::Check { key, version: version.unwrap_or(0) });
        let operations: Vec<_> = checks.chain(commands).collect();
        if operations.is_empty() {
            let mut out = Vec::new();
            reply::array(&mut out, 0);
            self.io.clients.reply_redis(connection, out);
            return Next::Taken;
        }
        let asked = DataRequest { operations, class: Class::Exchange, answer: Answer::Transaction };
        let next = self.ask(connection, &asked, Then::Reply, batch);
        if !matches!(next, Next::Taken)
            && let Some(client) = self.io.clients.redis(connection)
        {
            (client.transaction, client.watched) = (Some(transaction), watched); // restore them for the retry
        }
        next
    }

    /// Asks for the versions of keys.
    fn watch_keys(&mut self, connection: ConnectionId, words: &Words<'_>, batch: &mut RequestBatch) -> Next {
        let keys_max = self.frame_limits.operations_max / 2;
        let Some(client) = self.io.clients.redis(connection) else { return Next::Taken };
        if !client.is_idle() {
            return Next::Waits;
        }
        if client.watched.len() + words.len() - 1 > keys_max {
            self.refuse_command(connection, &format!("ERR a client watches at most {keys_max} keys"));
            return Next::Taken;
        }
        let operations = vec![OperationRef::Command { group: None, text: words.text() }];
        let asked = DataRequest { operations, class: Class::Read, answer: Answer::Reply };
        let next = self.ask(connection, &asked, Then::Watch, batch);
        if matches!(next, Next::Taken)
            && let Some(client) = self.io.clients.redis(connection).filter(|client| !client.is_idle())
        {
            client.watched.extend(words.from(1).map(|key| (key.to_vec(), None)));
        }
        next
    }
}
