//! `ringraft man`: the manual pages, for packages.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::{Args, CommandFactory};

use crate::command::Cli;
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};

const EXAMPLES: &str = "\
Examples:
  ringraft man ./man
  man ./man/ringraft-join.1";

/// Writes a manual page for each command into a directory.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, hide = true)]
pub(crate) struct Man {
    /// The directory; it is created if it is not there.
    #[arg(value_name = "DIR")]
    dir: PathBuf,
}

pub(crate) fn run(arguments: &Man) -> Result<CommandOutcome> {
    let dir = &arguments.dir;
    let written = fs::create_dir_all(dir).and_then(|()| clap_mangen::generate_to(Cli::command(), dir));
    written.with_context(|| format!("cannot write to {}", dir.display()))?;
    Ok(SUCCESS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_page_of_node_describes_every_setting() {
        let dir = tempfile::tempdir().unwrap();
        run(&Man { dir: dir.path().to_owned() }).unwrap();
        let page = |name: &str| fs::read_to_string(dir.path().join(name)).unwrap().replace("\\-", "-");
        assert!(page("ringraft-node.1").contains("--tick-ms"));
        let format = page("ringraft-format.1");
        assert!(format.contains("--data-dir") && format.contains("node --help") && !format.contains("--tick-ms"));
    }
}
