//! `ringraft format`: makes the data directory of a new node, and does not run it.

use std::process::ExitCode;

use clap::Args;
use ringraft_engine::config::NodeArgs;
use ringraft_engine::identity::NodeIdentity;

use super::node::{self, exit_code, load};
use crate::command::shared::permissions::keep_files_private;
use crate::command::shared::settings;

const EXAMPLES: &str = "\
Examples:
  ringraft format --config /etc/ringraft/node.toml
  sudo -u ringraft ringraft format --config /etc/ringraft/node.toml     for the service of the same user

Then start the node without --init. If the directory holds this node already, nothing changes.

Every setting of a node works here too, as a flag, as a variable or in the file of --config. `ringraft node --help` \
describes them all.";

/// Creates the data directory of a new node of a new cluster; `ringraft node` then runs it.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_args(settings::in_brief))]
pub(crate) struct Format {
    #[command(flatten)]
    node: NodeArgs,
}

pub(crate) fn run(arguments: &Format) -> ExitCode {
    keep_files_private();
    let mut is_new = true;
    let made = load(&arguments.node).map_err(|error| (error.to_string(), error.exit_code())).and_then(|config| {
        is_new = node::is_new(&config);
        let made = NodeIdentity::format(&config);
        made.map(|_| config).map_err(|error| (error.to_string(), error.exit_code()))
    });
    match made {
        Ok(config) => {
            let (path, id) = (config.data_dir.display(), config.id);
            if is_new {
                node::warn_of_unused_cores(&config);
                println!("node {id} is created in {path}: start it without --init");
            } else {
                println!("{path} holds node {id} already: nothing has changed");
            }
            ExitCode::SUCCESS
        }
        Err((error, code)) => {
            eprintln!("ringraft: {error}");
            exit_code(code)
        }
    }
}
