//! Adds a tip to those errors of the argument parser that do not say how to go on.

use clap::Error;
use clap::error::{ContextKind, ContextValue, ErrorKind};

const ADDRESS: &str = "\
name the cluster in one of these ways:
    --endpoints HOST:PORT[,HOST:PORT...]  the addresses of one or more nodes (also --addr)
    RINGRAFT_ENDPOINTS=HOST:PORT          the same, as an environment variable
    --dir DIR                             the directory of a cluster from `ringraft cluster start`";

/// Words that people type as a command, for which clap would suggest nothing or the wrong command.
const MISTAKEN_COMMANDS: [(&str, &str); 6] = [
    ("undrain", "to let a drained node lead again, run `ringraft node drain NODE --undo`"),
    ("drain", "to take leadership from a node, run `ringraft node drain NODE`"),
    ("start", "to start a local cluster, run `ringraft cluster start --dir DIR`"),
    ("stop", "to stop a local cluster, run `ringraft cluster stop --dir DIR`"),
    ("rm", "to delete a key, run `ringraft delete KEY`"),
    ("keys", "to list keys, run `ringraft list [PREFIX]`"),
];

/// Returns `error` with a tip, if there is one for this mistake.
pub(crate) fn added_to(mut error: Error) -> Error {
    let tip = match error.kind() {
        ErrorKind::MissingRequiredArgument if lacks_cluster_address(&error) => ADDRESS,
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
    let usage = context(error, ContextKind::Usage);
    let is_load_generator = usage.split_whitespace().any(|word| ["bench", "profile"].contains(&word));
    context(error, ContextKind::InvalidArg).contains("--endpoints") && !is_load_generator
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
}
