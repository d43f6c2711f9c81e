//! Redis commands and times to live, as HTTP and gRPC clients give them.

use std::time::Duration;

use ringraft_client::Ttl;
use ringraft_net::redis::commands;
use ringraft_net::wire::Operation;

use crate::errors::Failure;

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
