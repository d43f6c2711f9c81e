//! Requests with commands: version checks first, then the commands in their order, and perhaps a final `ONCE`.
//!
//! | what fails | effect of the request | results |
//! |---|---|---|
//! | a check | none | the version that was found, and `NotApplied` for all else |
//! | a command, as it would in Redis | that of the other commands | that command's error among the replies |
//! | a command, at a limit of ours | none | `EXECABORT` for every command; for a single command, its own error |
//!
//! Under [`CommandRules::Protocol9`], the last row is like the second one.

use std::collections::BTreeSet;

use ringraft_net::redis::reply;
use ringraft_net::wire::{ArchivedRequest, OperationRef, OperationResult};

use super::commands::{self, Budget, CommandRules, Keyspace, KeyspaceView, LimitReached, Once, UndoLog};
use super::{RULES_KEY, StateMachine, rules};

/// A reply of up to this many bytes, such as a number or an error, is returned even if the earlier replies of its
/// request have reached the size limit of an answer.
const SHORT_REPLY_BYTES: usize = 128;

/// The reply of `ONCE` to a request that is no repetition.
const FIRST_TIME: &[u8] = b"_\r\n";

impl StateMachine {
    /// The oldest rules that may apply to a command that is proposed now. If `RULES_KEY` names an earlier term, the leader
    /// writes its own term there before its first command.
    pub(crate) fn next_command_rules(&self) -> CommandRules {
        if self.store.get(RULES_KEY).is_some() { CommandRules::Whole } else { CommandRules::Protocol9 }
    }

    /// Applies a request with commands. Returns `None` if its entry takes no more commands.
    pub(super) fn apply_commands(&mut self, request: &ArchivedRequest, version: u64) -> Option<Vec<OperationResult>> {
        let value_bytes_max = self.wire_limits.value_bytes_max;
        let budget = match self.command_rules_in(self.entry_term) {
            rules @ (CommandRules::Whole | CommandRules::Protocol12) => Budget::under(rules),
            CommandRules::Protocol9 => {
                Budget::protocol_9(value_bytes_max.max(self.answer_bytes_max), self.entry_bytes)?
            }
        };
        let once = Once::of(request);
        let command_count = command_texts(request.operations()).count() - usize::from(once.is_some());
        let mut undo = UndoLog::default();
        let mut keys = Keyspace {
            store: &mut self.store,
            recent: self.recent.as_deref_mut(),
            budget: &budget,
            undo: rules::is_refused_whole(budget.rules, command_count).then_some(&mut undo),
            version,
            value_bytes_max,
            reply_bytes_max: self.answer_bytes_max,
            written_bytes: 0,
            unrecorded: BTreeSet::new(),
        };
        keys.store.seed_choices(version);
        let results = carry_out(&mut keys, request, once.as_ref(), command_count);
        if budget.rules == CommandRules::Protocol9 {
            self.entry_bytes += keys.written_bytes + budget.take_spent();
        }
        Some(results)
    }

    /// Answers a request whose commands change nothing. `now_ms` is the time at which it reads.
    pub(super) fn read_commands<'a>(
        &self,
        operations: impl ExactSizeIterator<Item = OperationRef<'a>>,
        now_ms: u64,
    ) -> Vec<OperationResult> {
        let budget = &Budget::under(CommandRules::Protocol12);
        let mut view = KeyspaceView {
            store: &self.store,
            budget,
            now_ms,
            reply_bytes_max: self.answer_bytes_max,
            is_logged: false,
        };
        let count = operations.len();
        let mut results = Vec::with_capacity(count);
        for text in command_texts(operations) {
            let mut reply = Vec::new();
            if let Err(limit) = commands::read(view, text, &mut reply)
                && count > 1
            {
                return refusals(&limit, count);
            }
            view.reply_bytes_max = view.reply_bytes_max.saturating_sub(reply.len());
            results.push(OperationResult::Reply(reply));
        }
        results
    }
}

fn command_texts<'a>(operations: impl Iterator<Item = OperationRef<'a>>) -> impl Iterator<Item = &'a [u8]> {
    operations.filter_map(|operation| match operation {
        OperationRef::Command { text, .. } => Some(text),
        _ => None,
    })
}

fn carry_out(
    keys: &mut Keyspace<'_>,
    request: &ArchivedRequest,
    once: Option<&Once<'_>>,
    command_count: usize,
) -> Vec<OperationResult> {
    let count = request.operations().len();
    if let Some(answer) = rules::answer_of_repeated_write(once, keys) {
        return only_at(count - 1, OperationResult::Reply(answer), count);
    }

    // Another copy of a named request may still be on its way. It must not succeed where this one has had no effect.
    // Old format: the rules before protocol 12 keep no answer then.
    let keeps_every_answer = keys.budget.rules >= CommandRules::Protocol12;

    let mut results = Vec::with_capacity(count);
    for operation in request.operations() {
        let OperationRef::Check { key, version: expected } = operation else { break };
        let (holds, version) = keys.store.check(key, expected);
        let result = OperationResult::ComparedVersion { swapped: holds, version };
        if !holds {
            if let Some(once) = once
                && keeps_every_answer
            {
                once.keep_failed_check(keys, results.len(), version);
            }
            return only_at(results.len(), result, count);
        }
        results.push(result);
    }

    let hash_before = once.map(|_| present_hash(keys));
    if let Err(limit) = write_all(keys, command_texts(request.operations()).take(command_count), &mut results) {
        results.retain(|result| !matches!(result, OperationResult::Reply(_)));
        results.append(&mut refusals(&limit, command_count));
    }

    if let Some(once) = once {
        let has_changed = Some(present_hash(keys)) != hash_before;
        if has_changed || keeps_every_answer {
            once.keep(keys, &results, has_changed);
        }
        results.push(OperationResult::Reply(FIRST_TIME.to_vec()));
    }
    results
}

/// The `count` results of a request that was not applied because of its operation at `index`.
fn only_at(index: usize, result: OperationResult, count: usize) -> Vec<OperationResult> {
    let mut results = vec![OperationResult::NotApplied; count];
    results[index] = result;
    results
}

fn present_hash(keys: &mut Keyspace<'_>) -> u64 {
    keys.store.update_hashes();
    keys.store.hash()
}

/// Carries out commands, and appends their replies.
///
/// # Errors
/// A command has reached a limit, and all commands were undone. Without `keys.undo`, a limit fails only its own
/// command.
fn write_all<'a>(
    keys: &mut Keyspace<'_>,
    texts: impl Iterator<Item = &'a [u8]>,
    results: &mut Vec<OperationResult>,
) -> Result<(), LimitReached> {
    let history_mark = keys.recent.as_ref().map_or(0, |recent| recent.mark());
    for text in texts {
        let mut reply = Vec::new();
        let mut done = commands::write(keys, text, &mut reply);
        keys.store.count_work(reply.len());
        // `LMOVE` and the like return one member without checking its length.
        if done.is_ok() && reply.len() > keys.reply_bytes_max + SHORT_REPLY_BYTES {
            done = Err(LimitReached(String::from("ERR the reply is too long: ask for fewer members at once")));
        }
        if let (Err(limit), Some(undo)) = (done, &mut keys.undo) {
            undo.roll_back(keys.store);
            if let Some(recent) = &mut keys.recent {
                recent.roll_back(history_mark);
            }
            return Err(limit);
        }
        keys.reply_bytes_max = keys.reply_bytes_max.saturating_sub(reply.len());
        results.push(OperationResult::Reply(reply));
    }
    keys.commit();
    Ok(())
}

/// The replies to the `count` commands of a refused request. The first one names the limit.
fn refusals(LimitReached(text): &LimitReached, count: usize) -> Vec<OperationResult> {
    let error = |text: &str| {
        let mut out = Vec::new();
        reply::error(&mut out, text);
        OperationResult::Reply(out)
    };
    let reason = text.strip_prefix("ERR ").unwrap_or(text);
    let mut results = vec![error(&format!("EXECABORT Transaction discarded because of: {reason}"))];
    results.resize(count, error("EXECABORT not done"));
    results
}
