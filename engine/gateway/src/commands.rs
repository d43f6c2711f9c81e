//! Redis commands and times to live, as HTTP and gRPC clients give them.

use std::time::Duration;

use ringraft_client::Ttl;
use ringraft_net::redis::collection::NOT_A_STRING;
use ringraft_net::redis::commands;
use ringraft_net::wire::{Operation, OperationResult};

use crate::errors::{Code, Failure};

/// Maximum bytes of a command name quoted in an error.
const SHOWN_BYTES_MAX: usize = 64;

/// Builds a command from its words. `position` is its position in the request, counted from 1.
///
/// # Errors
/// The command is invalid; the message says why.
pub(crate) fn command(position: usize, words: &[Vec<u8>]) -> Result<Operation, Failure> {
    let name = words.first().map(|name| String::from_utf8_lossy(&name[..name.len().min(SHOWN_BYTES_MAX)]).into_owned());
    let refuse = |why: &str| {
        let name = name.as_deref().unwrap_or_default();
        Err(Failure::bad_request(format!("command {position}, {name:?}: {why}")))
    };
    match words.first().and_then(|name| commands::find(name)) {
        None => refuse("no such command is supported here; tools/docs/redis.md lists them"),
        Some(command) if command.is_about_group() => {
            refuse("commands on all keys are not supported here: list the keys instead")
        }
        Some(command) if !command.takes(words.len()) => refuse("wrong number of arguments"),
        Some(command) if command.forges_collection(words.iter().map(Vec::as_slice)) => refuse(NOT_A_STRING),
        Some(_) => Ok(Operation::command(&words.iter().map(Vec::as_slice).collect::<Vec<_>>())),
    }
}

/// Whether `operation` is a command that may change keys.
pub(crate) fn writes(operation: &Operation) -> bool {
    match operation {
        Operation::Command { text, .. } => commands::parse(text).is_some_and(|(command, _)| !command.reads()),
        _ => false,
    }
}

/// How many commands of a request have succeeded.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Success {
    All,
    Some,
    /// Each has failed by itself, or a limit has refused them together. So nothing was done.
    None(Failure),
}

impl Success {
    /// Judges the results of a request whose checks have held.
    pub(crate) fn of(results: &[OperationResult]) -> Self {
        let mut first_error = None;
        let mut has_success = false;
        for result in results {
            match result {
                OperationResult::ComparedVersion { .. } => {}
                OperationResult::Reply(reply) if reply.starts_with(b"-") => first_error = first_error.or(Some(reply)),
                _ => has_success = true,
            }
        }

        let Some(error) = first_error else { return Self::All };
        if has_success {
            return Self::Some;
        }
        let error = String::from_utf8_lossy(&error[1..]);
        Self::None(Failure::new(Code::CommandFailed, format!("no command was done: {}", error.trim_end())))
    }
}

/// The time to live that the parameters `ttl_ms` and `keep_ttl` ask for.
///
/// # Errors
/// Both are given.
pub(crate) fn ttl(ttl_ms: Option<u64>, keeps: bool) -> Result<Option<Ttl>, Failure> {
    match (ttl_ms, keeps) {
        (Some(_), true) => Err(Failure::bad_request("ttl_ms and keep_ttl exclude each other")),
        (Some(ttl_ms), false) => Ok(Some(Ttl::After(Duration::from_millis(ttl_ms)))),
        (None, _) => Ok(keeps.then_some(Ttl::Keep)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_the_command_that_is_wrong() {
        let reported = |line: &str| {
            let words: Vec<Vec<u8>> = line.split(' ').map(Into::into).collect();
            command(2, &words).map_err(|failure| failure.message)
        };
        assert_eq!(reported("INCR a"), Ok(Operation::command(&[b"INCR", b"a"])));
        for (line, part) in [("FLY a", "no such command"), ("GET a b", "wrong number"), ("KEYS *", "all keys")] {
            assert!(reported(line).is_err_and(|text| text.contains(part) && text.contains("command 2")), "{line}");
        }
    }
}
