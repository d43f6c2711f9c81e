//! `MULTI`, `EXEC`, `DISCARD`, `WATCH`, `UNWATCH`: several commands as one request.
//!
//! ```text
//!   WATCH a ──▶ the version of a        MULTI ──▶ commands are queued      EXEC ──▶ check a, command, command ...
//! ```
//! `WATCH` is a read if its keys exist. Otherwise it goes into the log as `WATCHKEYS`, which gives an absent key a version
//! too (`state_machine/store/absence.rs`).
//!
//! Invariant: the queued commands run atomically. None runs if a watched key has changed, or if a command was refused
//! on arrival. A command that fails during execution returns its error, and the others still run, as in Redis.

use ringraft_net::redis::commands::{Class, Command, WATCH_KEYS};
use ringraft_net::redis::{Answer, Words, reply};
use ringraft_net::slots;
use ringraft_net::wire::OperationRef;

use super::connection::{Connection, Next};
use super::data::{DataRequest, Operations};
use super::port::{RedisPort, Responder};
use super::session::Transaction;
use super::table::TransactionCommand;
use crate::ports::clients::Then;

pub(super) fn control(client: &mut Connection<'_>, step: TransactionCommand, words: &Words<'_>) -> Next {
    let error = match (step, client.session.transaction.is_some()) {
        (TransactionCommand::Begin, false) => {
            client.session.transaction = Some(Transaction::default());
            return client.reply(|out| reply::simple(out, "OK"));
        }
        (TransactionCommand::Discard, true) | (TransactionCommand::Unwatch, false) => {
            client.session.end_transaction();
            return client.reply(|out| reply::simple(out, "OK"));
        }
        (TransactionCommand::Execute, true) if client.session.watching.is_empty() => return execute(client),
        (TransactionCommand::Execute, true) | (TransactionCommand::Watch, false) if !client.queue.is_idle() => {
            return Next::Waits; // the versions of watched keys may still be on their way
        }
        (TransactionCommand::Execute, true) => return execute(client),
        (TransactionCommand::Unwatch, true) => return queue_unwatch(client),
        (TransactionCommand::Watch, false) => return watch(client, words),
        // As in Valkey, these two abort the transaction. Redis 7 lets it go on.
        (TransactionCommand::Begin, true) => {
            return client.refuse("ERR Command 'multi' not allowed inside a transaction");
        }
        (TransactionCommand::Watch, true) => {
            return client.refuse("ERR Command 'watch' not allowed inside a transaction");
        }
        (TransactionCommand::Execute, false) => "ERR EXEC without MULTI",
        (TransactionCommand::Discard, false) => "ERR DISCARD without MULTI",
    };
    client.reply(|out| reply::error(out, error))
}

/// Queues a command until `EXEC`.
pub(super) fn queue(client: &mut Connection<'_>, command: &Command, words: &Words<'_>) -> Next {
    if command.is_about_group() {
        return client.refuse(&format!("ERR '{}' cannot be part of a transaction: it is about all keys", command.name));
    }
    let slot = match DataRequest::verbatim(None, words.text(), Class::Exchange).slot() {
        Ok(slot) => slot,
        Err(error) => return client.refuse(&error.to_string()),
    };
    if let Responder::At(address) = client.shard.responder(client.shard.group_of(slot), false) {
        return client.refuse(&format!("MOVED {slot} {address}"));
    }
    let limits = client.shard.limits();
    let has_room = client.session.transaction.get_or_insert_default().push(words.text(), &limits);
    answer_queued(client, has_room)
}

fn queue_unwatch(client: &mut Connection<'_>) -> Next {
    let limits = client.shard.limits();
    let has_room = client.session.transaction.get_or_insert_default().push_unwatch(&limits);
    answer_queued(client, has_room)
}

fn answer_queued(client: &mut Connection<'_>, has_room: bool) -> Next {
    if has_room {
        return client.reply(|out| reply::simple(out, "QUEUED"));
    }

    let limits = client.shard.limits();
    let (commands, bytes) = (limits.operations_max / 2, limits.frame_bytes_max / 2);
    client.refuse(&format!("ERR a transaction has at most {commands} commands and {bytes} bytes"))
}

/// Submits the queued commands as one request.
fn execute(client: &mut Connection<'_>) -> Next {
    // The reply queue adds the replies of `UNWATCH` only to its first request.
    let has_unwatch = client.session.transaction.as_ref().is_some_and(|open| !open.unwatches.is_empty());
    if has_unwatch && !client.queue.is_idle() {
        return Next::Waits;
    }

    client.session.settle_watch(&mut client.queue);
    let transaction = client.session.transaction.take().unwrap_or_default();
    let watched = std::mem::take(&mut client.session.watched);
    if transaction.is_broken {
        return client.refuse("EXECABORT Transaction discarded because of previous errors.");
    }

    let commands = transaction.commands().map(|text| OperationRef::Command { group: None, text });
    let checks = watched.iter().map(|(key, version)| OperationRef::Check { key, version: *version });
    let operations: Vec<_> = checks.chain(commands).collect();
    if operations.is_empty() {
        return client.reply(|out| {
            reply::array(out, transaction.unwatches.len());
            for _ in &transaction.unwatches {
                reply::simple(out, "OK");
            }
        });
    }

    let next = client.ask(
        &DataRequest { operations: Operations::Many(operations), class: Class::Exchange, answer: Answer::Transaction },
        Then::Reply,
    );
    if next != Next::Taken {
        (client.session.transaction, client.session.watched) = (Some(transaction), watched); // for the retry
    } else if has_unwatch && !client.queue.is_idle() {
        // The request is under way, and was not refused at once. Its results begin with one for each watched key.
        client.queue.unwatch_positions = transaction.unwatches.iter().map(|at| watched.len() + at).collect();
    }
    next
}

/// Asks for the versions of keys.
fn watch(client: &mut Connection<'_>, words: &Words<'_>) -> Next {
    client.session.settle_watch(&mut client.queue);
    let keys_max = client.shard.limits().operations_max / 2;
    if client.session.watched.len() + words.len() - 1 > keys_max {
        return client.refuse(&format!("ERR a client watches at most {keys_max} keys"));
    }

    // While a member runs an older release, an absent key can only be watched as version 0.
    let marks_absence = client.shard.peers.cluster_protocol.all_understand(WATCH_KEYS.since);
    client.session.marks_absence = marks_absence;
    client.session.watching.extend(words.from(1).map(<[u8]>::to_vec));

    if !marks_absence || words.from(1).all(|key| seems_present(&client.shard, key)) {
        return client.ask(&DataRequest::verbatim(None, words.text(), Class::Read), Then::Watch);
    }

    let mut logged: Vec<&[u8]> = words.from(0).collect();
    logged[0] = b"WATCHKEYS";
    client.ask(&DataRequest::verbatim(None, &reply::command(&logged), Class::Write), Then::Watch)
}

/// Whether the replica here has a key at this moment. A read may still find it absent a little later.
fn seems_present(shard: &RedisPort<'_>, key: &[u8]) -> bool {
    let replica = shard.groups.get(shard.group_of(slots::slot(key)));
    replica.is_some_and(|replica| replica.state.machine().has_key_at(key, replica.state.clock_ms(shard.now)))
}
