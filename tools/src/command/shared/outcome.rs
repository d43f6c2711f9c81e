//! The exit codes that the client commands share, and the mapping from errors to exit codes.

use std::process::ExitCode;

use ringraft_client::{ClientError, ExplainedError};
use ringraft_tools::admin::MayBeMade;

/// The exit code of a command that ran.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CommandOutcome(u8);

/// Done.
pub(crate) const SUCCESS: CommandOutcome = CommandOutcome(0);
/// The command ran, but failed or had a negative result.
pub(crate) const FAILURE: CommandOutcome = CommandOutcome(1);
/// The key has no value.
pub(crate) const NOT_FOUND: CommandOutcome = CommandOutcome(3);
/// The value was not the expected one.
pub(crate) const COMPARE_FAILED: CommandOutcome = CommandOutcome(4);
/// The operation may or may not have been done.
pub(crate) const OUTCOME_UNKNOWN: CommandOutcome = CommandOutcome(5);
/// A lock was lost while its command ran.
pub(crate) const LOCK_LOST: CommandOutcome = CommandOutcome(6);

impl CommandOutcome {
    /// The exit code of another program.
    pub(crate) fn passed_on(code: u8) -> Self {
        Self(code)
    }

    /// Success or failure.
    pub(crate) fn of(good: bool) -> Self {
        if good { SUCCESS } else { FAILURE }
    }
}

/// A usage error found after parsing, such as an invalid combination of arguments.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Usage(String);

impl Usage {
    /// The exit code of a usage error, which clap also uses for arguments that cannot be parsed.
    const EXIT_CODE: u8 = 2;

    /// `problem` should say what is wrong and how to fix it.
    pub(crate) fn of(problem: impl std::fmt::Display) -> Self {
        Self(problem.to_string())
    }
}

/// A write was refused, because its lock has another token.
#[derive(Debug, thiserror::Error)]
#[error("not done: the lock {lock:?} does not have the token {token}: it was released, or somebody else has taken it")]
pub(crate) struct OldToken {
    pub(crate) lock: String,
    pub(crate) token: u64,
}

impl From<CommandOutcome> for ExitCode {
    fn from(CommandOutcome(code): CommandOutcome) -> Self {
        Self::from(code)
    }
}

/// Whether a request that failed may have taken effect.
pub(crate) fn is_outcome_unknown(error: &anyhow::Error) -> bool {
    let explained = error.downcast_ref::<ExplainedError>().map(|explained| &explained.error);
    explained.or(error.downcast_ref()).is_some_and(ClientError::is_outcome_unknown)
}

/// The exit code of a command that failed.
pub(crate) fn exit_code(error: &anyhow::Error) -> u8 {
    match is_outcome_unknown(error) {
        true => OUTCOME_UNKNOWN.0,
        false if error.is::<MayBeMade>() => OUTCOME_UNKNOWN.0,
        false if error.is::<Usage>() => Usage::EXIT_CODE,
        false if error.is::<OldToken>() => COMPARE_FAILED.0,
        false => FAILURE.0,
    }
}
