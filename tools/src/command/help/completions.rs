//! `ringraft completions`: a completion script for a shell.

use anyhow::Result;
use clap::{Args, CommandFactory};
use clap_complete::Shell;

use crate::command::Cli;
use crate::command::shared::bytes::print_bytes;
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};

const EXAMPLES: &str = "\
Examples:
  ringraft completions bash > ~/.local/share/bash-completion/completions/ringraft
  ringraft completions zsh > ~/.zfunc/_ringraft";

/// Prints a completion script for your shell.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ShellCompletions {
    /// The shell.
    shell: Shell,
}

pub(crate) fn run(arguments: &ShellCompletions) -> Result<CommandOutcome> {
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut Cli::command(), "ringraft", &mut script);
    print_bytes(&script);
    Ok(SUCCESS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_that_the_help_hides_is_still_completed() {
        let mut script = Vec::new();
        clap_complete::generate(Shell::Fish, &mut Cli::command(), "ringraft", &mut script);
        let script = String::from_utf8(script).unwrap();
        assert!(script.lines().any(|line| line.contains("subcommand format") && line.contains("-l tick-ms")));
    }
}
