//! `ringraft config`: prints, checks and shows a node's configuration, and makes running nodes reload it.

use std::path::PathBuf;

use anyhow::{Result, bail};
use clap::{Args, Subcommand, ValueEnum};
use ringraft_engine::config::{Format, NodeArgs, SETTINGS, ValidNodeConfig, default_file};
use ringraft_engine::host::reload::RELOAD_WARNING;
use ringraft_engine::host::{self, HostError};
use ringraft_engine::identity::{IdentityError, NodeIdentity};
use ringraft_net::excerpt::{MESSAGE_CHARS_MAX, excerpt};
use ringraft_net::wire::{AdminReply, AdminRequest};
use ringraft_tools::admin;
use serde_json::{Value, json};

use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, FAILURE, SUCCESS};
use crate::command::shared::{settings, table};

const EXAMPLES: &str = "\
Examples:
  ringraft config default > /etc/ringraft.toml
  ringraft config check /etc/ringraft.toml
  ringraft config show --config /etc/ringraft.toml --log-level debug
  ringraft config reload --endpoints 10.0.0.1:7100

If a setting is given in several places, the flag wins, then the environment variable, then the file, then the \
default.";

const DEFAULT_EXAMPLES: &str = "\
Examples:
  ringraft config default > /etc/ringraft.toml
  ringraft config default --format yaml > /etc/ringraft.yaml
  ringraft config default --json | jq .tick_ms";

const CHECK_EXAMPLES: &str = "\
Examples:
  ringraft config check /etc/ringraft.toml
  ringraft config check raft.yaml --json

Required settings that the file leaves out, such as the node id, are listed but are no error: flags may give them. \
The environment is ignored. If the file is complete, its certificates and its data directory are read too. \
If that directory holds no node, the file may be for another machine, and a problem with its certificates is a warning.

Exit code 1: a node would refuse the file, or the node in its data directory would not start with it. The message says why.";

const SHOW_EXAMPLES: &str = "\
Examples:
  ringraft config show --config /etc/ringraft.toml
  APP_NODE_ID=node-1 ringraft config show --peers 1=10.0.0.1:7100
  ringraft config show --config /etc/ringraft.toml --json | jq '.settings[] | select(.origin != \"default\")'

Every setting of a node works here too, as a flag, as a variable or in the file of --config. `ringraft node --help` \
describes them all.

Exit code 1: a node would refuse this configuration, or it does not fit the node in its data directory.";

const RELOAD_EXAMPLES: &str = "\
Examples:
  ringraft config reload --dir ./cluster                 every node reads its configuration again
  ringraft config reload --endpoints 10.0.0.1:7100 --node 1 --json

`kill -HUP PID` does the same for one node, which reports the result in its log.

Exit code 1: a node does not reply, or its new configuration is invalid, so that it keeps the old one; or it warns that \
it would not start with the new one.";

/// Prints, checks, shows and reloads node configurations.
#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub(crate) enum ConfigCommand {
    Default(Defaults),
    Check(Check),
    Show(Box<ShowConfig>),
    Reload(Reload),
}

impl ConfigCommand {
    /// Whether the subcommand changes the configuration of running nodes.
    pub(crate) fn makes_a_change(&self) -> bool {
        matches!(self, Self::Reload(_))
    }
}

/// Prints a configuration file with every setting, its default and an explanation.
#[derive(Debug, Args)]
#[command(after_help = DEFAULT_EXAMPLES)]
pub(crate) struct Defaults {
    /// File format; JSON has no explanations.
    #[arg(long, value_enum, default_value = "toml")]
    format: FormatName,
    /// The same as --format json.
    #[arg(long, conflicts_with = "format")]
    json: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum FormatName {
    Toml,
    Yaml,
    Json,
}

/// Checks a configuration file as a node would at its start.
#[derive(Debug, Args)]
#[command(after_help = CHECK_EXAMPLES)]
pub(crate) struct Check {
    /// The file: TOML, YAML or JSON, by its extension. The raft.yaml and cluster.json of other programs are understood
    /// too.
    file: PathBuf,
    /// Print one JSON object instead of lines.
    #[arg(long)]
    json: bool,
}

/// Shows the value that every setting of a node would have, and where the value comes from.
#[derive(Debug, Args)]
#[command(after_help = SHOW_EXAMPLES, mut_args(settings::in_brief))]
pub(crate) struct ShowConfig {
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object instead of a table.
    #[arg(long)]
    json: bool,
}

/// Makes running nodes read their configuration again; names the settings that need a restart.
#[derive(Debug, Args)]
#[command(after_help = RELOAD_EXAMPLES)]
pub(crate) struct Reload {
    #[command(flatten)]
    target: ClusterArgs,
    /// Only this node.
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    node: Option<u64>,
}

pub(crate) fn run(arguments: &ConfigCommand) -> Result<CommandOutcome> {
    match arguments {
        ConfigCommand::Default(arguments) => {
            print!("{}", default_file(arguments.format()));
            Ok(SUCCESS)
        }
        ConfigCommand::Check(arguments) => check(arguments),
        ConfigCommand::Show(arguments) => show(arguments),
        ConfigCommand::Reload(arguments) => reload(arguments),
    }
}

impl Defaults {
    fn format(&self) -> Format {
        match self.format {
            _ if self.json => Format::Json,
            FormatName::Toml => Format::Toml,
            FormatName::Yaml => Format::Yaml,
            FormatName::Json => Format::Json,
        }
    }
}

fn check(arguments: &Check) -> Result<CommandOutcome> {
    let node = NodeArgs { config: Some(arguments.file.clone()), ..NodeArgs::default() };
    let resolved = node.resolve_file();
    let checked = resolved.as_ref().map_err(Clone::clone).and_then(|resolved| resolved.check());
    let (missing, mut warnings) =
        resolved.as_ref().map(|resolved| (resolved.config.missing(), resolved.warnings.clone())).unwrap_or_default();

    let mut obstacles = Vec::new();
    let mut is_for_node_here = false;
    if let Some(config) = resolved.ok().and_then(|resolved| resolved.validate().ok()) {
        match config.tls_keys() {
            Ok(Some(keys)) => warnings.extend(config.tls_warnings(&keys)),
            Ok(None) => {}
            Err(problem) => obstacles.push(format!("a node would not start here: {problem}")),
        }

        let misfit = misfit(&config);
        is_for_node_here = misfit.is_some() || NodeIdentity::check(&config).is_ok();
        obstacles.extend(misfit);
    }

    // Without a node here the file may be meant for another machine, which has the certificates.
    let mut problem = checked.err().map(|error| error.to_string());
    if is_for_node_here && !obstacles.is_empty() {
        problem.get_or_insert_with(|| obstacles.join("; "));
    } else {
        warnings.extend_from_slice(&obstacles);
    }

    if arguments.json {
        println!(
            "{}",
            json!({ "valid": problem.is_none(), "error": problem, "missing": missing, "warnings": warnings, "obstacles": obstacles })
        );
    } else {
        warnings.iter().for_each(|warning| eprintln!("ringraft: warning: {warning}"));
        match &problem {
            Some(problem) => eprintln!("ringraft: {problem}"),
            None if !obstacles.is_empty() => println!("valid as a file, but its certificates cannot be used here"),
            None if missing.is_empty() => println!("valid"),
            None => println!("valid; flags or environment must still give: {}", missing.join(", ")),
        }
    }
    Ok(CommandOutcome::of(problem.is_none()))
}

/// Says why, if the data directory holds a node that cannot start with this configuration.
fn misfit(config: &ValidNodeConfig) -> Option<String> {
    let Err(error) = NodeIdentity::check(config) else {
        let refusal = host::users::kept(config).err().filter(|error| matches!(error, HostError::Users { .. }));
        return refusal.map(|error| format!("a node would not start here: {error}"));
    };

    match error {
        IdentityError::NotInitialised { path } if path == config.data_dir => None, // the node may be still to come
        // Only the node's user can read the directory, and a start finishes a change of shards that was interrupted.
        IdentityError::Io { .. } => None,
        error => Some(format!("a node would not start here: {error}")),
    }
}

fn show(arguments: &ShowConfig) -> Result<CommandOutcome> {
    let resolved = arguments.node.resolve()?;
    let obstacles = Vec::from_iter(resolved.validate().ok().as_ref().and_then(misfit));
    let problem = resolved.validate().err().map(|error| error.to_string()).or_else(|| obstacles.first().cloned());
    let values = resolved.config.values();
    let origin = |key: &str| resolved.origins.get(key).map_or("default", String::as_str);
    if arguments.json {
        let settings = SETTINGS.iter().zip(&values).map(|(info, (key, value))| {
            json!({
                "key": key, "value": value, "origin": origin(key), "default": info.default, "environment": info.environment,
                "shared": info.shared, "reload": info.reload,
            })
        });
        let settings: Vec<Value> = settings.collect();
        println!(
            "{:#}",
            json!({
                "settings": settings, "warnings": resolved.warnings, "obstacles": obstacles, "valid": problem.is_none(),
                "error": problem,
            })
        );
    } else {
        let mut table = table::headed(["setting", "value", "from", "new value at"]);
        for (info, (key, value)) in SETTINGS.iter().zip(&values) {
            let at = if info.reload { "reload" } else { "restart" };
            table.add_row([*key, &excerpt(value, MESSAGE_CHARS_MAX), origin(key), at]);
        }
        println!("{table}");
        resolved.warnings.iter().for_each(|warning| eprintln!("ringraft: warning: {warning}"));
        problem.iter().for_each(|problem| eprintln!("ringraft: {problem}"));
    }
    Ok(CommandOutcome::of(problem.is_none()))
}

fn reload(arguments: &Reload) -> Result<CommandOutcome> {
    let target = &arguments.target;
    let topology = target.topology()?;
    let nodes = topology.nodes.iter().filter(|node| arguments.node.is_none_or(|asked| asked == node.node));
    let (mut rows, mut outcome) = (Vec::new(), SUCCESS);
    for node in nodes {
        let address = node.addresses.first().map_or("", String::as_str);
        let reply = admin::ask_node(address, &AdminRequest::Reload, target.timeout());
        let row = match reply {
            Ok(AdminReply::Reloaded { changed, restart }) => {
                let (warnings, changed): (Vec<_>, Vec<_>) =
                    changed.into_iter().partition(|(key, _)| key == RELOAD_WARNING);
                let warnings: Vec<String> = warnings.into_iter().map(|(_, warning)| warning).collect();
                let changed: Vec<String> = changed.into_iter().map(|(key, value)| format!("{key} = {value}")).collect();
                json!({ "node": node.node, "changed": changed, "needs_restart": restart, "warnings": warnings })
            }
            Ok(AdminReply::Refused { message, .. }) => json!({ "node": node.node, "error": message }),
            Ok(other) => json!({ "node": node.node, "error": format!("answered with {other:?}") }),
            Err(error) => json!({ "node": node.node, "error": format!("{error:#}") }),
        };

        // A warning says that the node would not start again with its file.
        let has_warning = row["warnings"].as_array().is_some_and(|warnings| !warnings.is_empty());
        if row.get("error").is_some() || has_warning {
            outcome = FAILURE;
        }
        rows.push(row);
    }
    if rows.is_empty() {
        bail!("the cluster has no node {}", arguments.node.unwrap_or_default());
    }
    if target.json {
        println!("{}", Value::from(rows));
    } else {
        rows.iter().for_each(|row| println!("{}", line(row)));
    }
    Ok(outcome)
}

/// The result of a reload on one node, as text.
fn line(row: &Value) -> String {
    let list = |key: &str| {
        let texts: Vec<&str> = row[key].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        texts.join(", ")
    };
    let node = &row["node"];
    if let Some(error) = row["error"].as_str() {
        return format!("node {node}: nothing changed: {error}");
    }
    let (changed, restart) = (list("changed"), list("needs_restart"));
    let changed = if changed.is_empty() { "nothing changed".to_owned() } else { format!("in effect: {changed}") };
    let warnings = list("warnings");
    let more =
        [(if warnings.is_empty() { "needs a restart" } else { "not in effect" }, restart), ("WARNING", warnings)];
    let more = more.into_iter().filter(|(_, text)| !text.is_empty());
    more.fold(format!("node {node}: {changed}"), |line, (what, text)| format!("{line}; {what}: {text}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_name_what_is_in_effect_and_what_needs_a_restart() {
        let row = json!({ "node": 2, "changed": ["log_level = debug", "digest_ms = 50"], "needs_restart": ["groups"] });
        assert_eq!(line(&row), "node 2: in effect: log_level = debug, digest_ms = 50; needs a restart: groups");
        assert_eq!(line(&json!({ "node": 1, "changed": [], "needs_restart": [] })), "node 1: nothing changed");
        assert_eq!(line(&json!({ "node": 3, "error": "x" })), "node 3: nothing changed: x");
    }
}
