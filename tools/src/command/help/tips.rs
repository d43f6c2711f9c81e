//! Adds a tip to those errors of the argument parser that do not say how to go on.

use std::error::Error as _;
use std::num::{IntErrorKind, ParseIntError};

use clap::Error;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use ringraft_bench::hidden_in_message;

const ADDRESS: &str = "\
name the cluster in one of these ways:
    --endpoints HOST:PORT[,HOST:PORT...]  the addresses of one or more nodes (also --addr)
    RINGRAFT_ENDPOINTS=HOST:PORT          the same, as an environment variable
    --dir DIR                             the directory of a cluster from `ringraft cluster start`";

const BACKUP: &str = "\
to write a backup, run `ringraft backup --to FILE`; to check one, run `ringraft backup verify FILE`";

const RESTORE: &str = "\
a backup is restored into a new cluster; for a local one, run `ringraft cluster start --dir NEW_DIR --restore BACKUP`. \
`ringraft import BACKUP` copies its keys into a running cluster";

const WAIT: &str = "\
to limit the wait for a change of nodes, say --wait SECONDS; --timeout-ms, where a command has it, is for one request";

/// Words that people type as a command, for which clap would suggest nothing or the wrong command.
const MISTAKEN_COMMANDS: [(&str, &str); 6] = [
    ("undrain", "to let a drained node lead again, run `ringraft node drain NODE --undo`"),
    ("drain", "to take leadership from a node, run `ringraft node drain NODE`"),
    ("start", "to start a local cluster, run `ringraft cluster start --dir DIR`"),
    ("stop", "to stop a local cluster, run `ringraft cluster stop --dir DIR`"),
    ("rm", "to delete a key, run `ringraft delete KEY`"),
    ("keys", "to list keys, run `ringraft list [PREFIX]`"),
];

/// Returns `error` without any password, and with a tip if there is one for this mistake.
pub(crate) fn added_to(mut error: Error) -> Error {
    // The error repeats a word that is out of place, which may be the URL of a rival without its flag.
    for kind in [ContextKind::InvalidArg, ContextKind::InvalidSubcommand, ContextKind::InvalidValue] {
        let word = context(&error, kind);
        let shown = hidden_in_message(&word);
        if shown != word {
            error.insert(kind, ContextValue::String(shown));
            error.remove(ContextKind::Suggested);
        }
    }

    let tip = match error.kind() {
        ErrorKind::MissingRequiredArgument if lacks_cluster_address(&error) => ADDRESS,
        ErrorKind::ValueValidation if has_invalid_digit(&error) => {
            expected_number(&context(&error, ContextKind::InvalidArg))
        }
        ErrorKind::InvalidSubcommand | ErrorKind::ArgumentConflict if has_backup_file_without_flag(&error) => {
            if context(&error, ContextKind::InvalidSubcommand) == "restore" { RESTORE } else { BACKUP }
        }
        ErrorKind::UnknownArgument if restores_into_existing_cluster(&error) => {
            error.remove(ContextKind::SuggestedArg);
            RESTORE
        }
        ErrorKind::UnknownArgument if wants_to_limit_a_change(&error) => {
            // The parser would suggest `--timeout-ms`, which turns seconds into milliseconds.
            error.remove(ContextKind::SuggestedArg);
            WAIT
        }
        ErrorKind::InvalidSubcommand => {
            let typed = context(&error, ContextKind::InvalidSubcommand);
            let Some((_, tip)) = MISTAKEN_COMMANDS.into_iter().find(|(word, _)| *word == typed) else { return error };
            error.remove(ContextKind::SuggestedSubcommand);
            tip
        }
        _ => return error,
    };
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    error
}

/// Whether a command that works on a running cluster was given no address. The load generator does not count: some of
/// its flags require `--endpoints`, but its `--dir` is for a new cluster.
fn lacks_cluster_address(error: &Error) -> bool {
    let is_load_generator = is_about(error, "bench") || is_about(error, "profile");
    context(error, ContextKind::InvalidArg).contains("--endpoints") && !is_load_generator
}

/// Whether a flag that takes an integer was given something else, such as `5s`.
fn has_invalid_digit(error: &Error) -> bool {
    let cause = error.source().and_then(|cause| cause.downcast_ref::<ParseIntError>());
    cause.is_some_and(|cause| *cause.kind() == IntErrorKind::InvalidDigit)
}

/// Says what an integer flag takes. `flag` is written as in the help: `--timeout-ms <TIMEOUT_MS>`.
fn expected_number(flag: &str) -> &'static str {
    if flag.contains("-ms ") {
        "expected a whole number of milliseconds, such as 5000 for five seconds"
    } else if flag.contains("SECONDS>") {
        "expected a whole number of seconds, such as 30"
    } else {
        "expected a whole number, without a unit, a sign or separators"
    }
}

/// Whether the command was `ringraft backup FILE`. The parser takes that file for a subcommand.
fn has_backup_file_without_flag(error: &Error) -> bool {
    is_about(error, "backup") && error.get(ContextKind::InvalidSubcommand).is_some()
}

/// Whether `ringraft restore` was given a flag with which other commands name a cluster.
fn restores_into_existing_cluster(error: &Error) -> bool {
    let flag = context(error, ContextKind::InvalidArg);
    is_about(error, "restore") && ["--dir", "--endpoints", "--addr"].contains(&flag.as_str())
}

/// Whether a command that changes nodes was given `--timeout`.
fn wants_to_limit_a_change(error: &Error) -> bool {
    let changes_nodes =
        ["add", "join", "move", "remove", "replace", "replicas"].iter().any(|name| is_about(error, name));
    changes_nodes && context(error, ContextKind::InvalidArg) == "--timeout"
}

/// Whether the error's usage line names this command.
fn is_about(error: &Error, command: &str) -> bool {
    context(error, ContextKind::Usage).split_whitespace().any(|word| word == command)
}

/// One detail of an error as plain text; empty if the error lacks it.
fn context(error: &Error, kind: ContextKind) -> String {
    error.get(kind).map(ToString::to_string).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::command::Cli;

    fn message(line: &str) -> String {
        let command = Cli::command().mut_subcommand("get", |get| get.mut_args(|flag| flag.env(None)));
        let error = added_to(command.try_get_matches_from(line.split(' ')).unwrap_err());
        assert_eq!(error.exit_code(), 2, "{line}");
        error.to_string()
    }

    #[test]
    fn a_command_without_an_address_names_every_way_to_give_one() {
        for line in ["ringraft get key", "ringraft get", "ringraft get bench"] {
            let said = message(line);
            assert!(["--endpoints", "--addr", "RINGRAFT_ENDPOINTS", "--dir"].iter().all(|way| said.contains(way)));
        }
        assert!(!message("ringraft get --dir cluster").contains("RINGRAFT_ENDPOINTS"), "only the key is missing");
    }

    #[test]
    fn undrain_leads_to_the_flag_that_undoes_a_drain() {
        let said = message("ringraft node undrain 2");
        assert!(said.contains("node drain NODE --undo") && !said.contains("similar"), "{said}");
        assert!(message("ringraft node drian 2").contains("'drain'"), "other suggestions stay");
    }

    #[test]
    fn a_word_of_other_tools_leads_to_the_command_that_was_meant() {
        for (word, meant) in [("rm", "ringraft delete"), ("stop", "cluster stop"), ("keys", "ringraft list")] {
            let said = message(&format!("ringraft {word}"));
            assert!(said.contains(meant) && !said.contains("similar"), "{said}");
        }
    }

    #[test]
    fn a_timeout_for_a_change_of_nodes_leads_to_wait() {
        for command in ["node remove 9", "cluster add", "cluster replicas 3", "join"] {
            let said = message(&format!("ringraft {command} --timeout 5"));
            assert!(said.contains("--wait SECONDS") && !said.contains("similar"), "{said}");
        }
    }

    #[test]
    fn an_integer_flag_names_its_unit() {
        assert!(message("ringraft get key --timeout-ms 5s").contains("whole number of milliseconds"));
        assert!(message("ringraft cluster stop --patience-seconds 1m").contains("whole number of seconds"));
        assert!(message("ringraft cluster start --nodes three").contains("whole number, without a unit"));
        assert!(!message("ringraft get key --timeout-ms 0").contains("whole number"), "it is only out of range");
    }

    #[test]
    fn a_backup_file_without_a_flag_leads_to_the_flag() {
        for line in ["ringraft backup today --dir cluster", "ringraft backup --dir cluster today"] {
            assert!(message(line).contains("ringraft backup --to FILE"), "{line}");
        }
        assert!(message("ringraft backup restore today").contains("--restore BACKUP"));
    }

    #[test]
    fn a_restore_into_an_existing_cluster_leads_to_a_new_one() {
        for flag in ["--dir cluster", "--dir=cluster", "--endpoints host:1", "--addr host:1"] {
            let said = message(&format!("ringraft restore today {flag}"));
            assert!(said.contains("--restore BACKUP") && !said.contains("similar"), "{said}");
        }
    }
}
