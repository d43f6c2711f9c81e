//! `ringraft node`: runs one node. Its subcommands manage the nodes of a running cluster.
//!
//! It reads the configuration and hands over to the engine's host.

use std::ffi::OsString;
use std::io::{self, IsTerminal, Read};
use std::os::unix::process::CommandExt;
use std::process::ExitCode;
use std::thread;

use anyhow::Result;
use clap::{Args, FromArgMatches};
use ringraft_engine::config::{NodeArgs, NodeConfigError, Resolved, ValidNodeConfig};
use ringraft_engine::data_dir::layout;
use ringraft_engine::exit;
use ringraft_engine::host::reload::Reload;
use ringraft_engine::host::{self, HostError, Observer, change_shards, standard_error};
use ringraft_engine::identity::NodeIdentity;
use ringraft_net::tls::Tls;
use rustix::process::{Resource, Signal, getpid, kill_process};
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::prelude::*;
use tracing_subscriber::{fmt, reload};

use super::{first_start, services};
use crate::command::admin::members::MembersCommand;
use crate::command::machine::cores;
use crate::command::shared::own_addresses;
use crate::command::shared::permissions::keep_files_private;

const EXAMPLES: &str = "\
Examples:
  ringraft node --init --id 1 --cluster-id 000102030405060708090a0b0c0d0e0f \\
      --data-dir /var/lib/ringraft/data --peers 1=10.0.0.1:7100,2=10.0.0.2:7100,3=10.0.0.3:7100 \\
      --config tls.toml
  ringraft node --config /etc/ringraft/node.toml
  RINGRAFT_ID=1 ringraft node --config /etc/ringraft/node.toml --log-level debug
  kill -HUP PID                                   the node reads its configuration again
  ringraft node list --endpoints 10.0.0.1:7100    shows the nodes of a running cluster

Exit codes (tools/docs/troubleshoot.md says what to do):
   0 stopped gracefully
  64 wrong usage or invalid configuration
  65 the log is damaged
  66 the data directory belongs to another node or cluster
  70 the disk failed a write or a flush
  71 a shard made no progress
  73 this machine or container does not let the node start
  74 another process uses the data directory
  75 the node was removed from the cluster";

/// Runs one node until SIGTERM or SIGINT; subcommands show and change the nodes of a running cluster.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, args_conflicts_with_subcommands = true)]
pub(crate) struct NodeCommand {
    #[command(subcommand)]
    pub(crate) members: Option<MembersCommand>,
    #[command(flatten)]
    node: NodeArgs,
    /// Stop when standard input ends: with a pipe from its parent, the node does not outlive it.
    #[arg(long, hide = true)]
    stop_on_stdin_end: bool,
}

/// A node's configuration and how its process ends.
#[derive(Debug)]
pub(crate) struct Configured {
    pub(crate) config: ValidNodeConfig,
    arguments: NodeArgs,
    stop_on_stdin_end: bool,
    /// The arguments of `ringraft` that start the same node again.
    words: Vec<OsString>,
}

/// Runs the node that flags, environment and configuration file describe.
pub(crate) fn run(arguments: &NodeCommand) -> ExitCode {
    let code = start(arguments);
    if let Some(command) = first_start::completed(&arguments.node, code) {
        eprintln!("ringraft: to try it on this machine, run: {command}");
    }
    code
}

fn start(arguments: &NodeCommand) -> ExitCode {
    keep_files_private();
    if let Err(error) = standard_error::begin() {
        eprintln!("ringraft: cannot start a thread: {error}");
        return exit_code(exit::CANNOT_START);
    }
    // Catch SIGHUP now, so that a reload request does not end the node before it can reload.
    signal_hook::flag::register(signal_hook::consts::SIGHUP, std::sync::Arc::default()).ok();
    // Apply a pending change of the number of shards. An invalid configuration is reported below, where it is read
    // again with the new number of shards.
    if let Ok((config, _)) = arguments.node.load_within(open_files())
        && let Err(error) = change_shards(&config, |line| eprintln!("ringraft: {line}"))
    {
        eprintln!("ringraft: {error}");
        return exit_code(error.exit_code());
    }
    match configured(arguments) {
        Ok(node) => {
            if node.config.init && is_new(&node.config) {
                warn_of_unused_cores(&node.config);
            }
            serve(node, host::run)
        }
        Err(error) => {
            eprintln!("ringraft: {error}");
            exit_code(error.exit_code())
        }
    }
}

/// The configuration that these arguments give; warnings go to standard error.
pub(crate) fn load(arguments: &NodeArgs) -> Result<ValidNodeConfig, NodeConfigError> {
    let (config, warnings) = arguments.load_within(open_files())?;
    for warning in warnings {
        eprintln!("ringraft: warning: {warning}");
    }
    Ok(config)
}

/// Whether the data directory holds no node yet.
pub(super) fn is_new(config: &ValidNodeConfig) -> bool {
    !config.data_dir.join(layout::IDENTITY).exists()
}

/// Warns if a new cluster has too few shards to use the cores of this machine.
pub(super) fn warn_of_unused_cores(config: &ValidNodeConfig) {
    let bounds = cores::ShardBounds { cores: host::usable_cores(), groups: Some(config.groups), disk_shards: None };
    if let Some(warning) = bounds.unused(config.shards) {
        eprintln!("ringraft: warning: {warning}");
    }
}

fn configured(arguments: &NodeCommand) -> Result<Configured, NodeConfigError> {
    let config = load(&arguments.node)?;
    Ok(Configured {
        config,
        arguments: arguments.node.clone(),
        stop_on_stdin_end: arguments.stop_on_stdin_end,
        words: std::env::args_os().skip(1).collect(),
    })
}

/// Raises the limit on open files to the hard limit, if possible, and returns the limit in effect.
fn open_files() -> u64 {
    host::raise_limit(Resource::Nofile).unwrap_or(u64::MAX)
}

/// Runs a node with the given `host` function.
pub(crate) fn serve(
    node: Configured,
    host: impl FnOnce(ValidNodeConfig, Tls, Reload, &Observer) -> Result<(), HostError>,
) -> ExitCode {
    if option_env!("MIMALLOC_DEFINES").is_none() {
        eprintln!(
            "ringraft: warning: this binary was built without MIMALLOC_DEFINES, so some values take more memory than the node \
             counts: install it with the command in the README"
        );
    }
    if let Err(error) = ringraft_heap::start_purging() {
        eprintln!("ringraft: cannot start a thread: {error}");
        return exit_code(exit::CANNOT_START);
    }
    let set_level = log_to_standard_error(&node.config.log_level.0);
    let arguments = node.arguments;
    let reload = Reload {
        read: Box::new(move || {
            arguments.load_within(open_files()).map(|(config, _)| config).map_err(|error| error.to_string())
        }),
        take: Box::new(move |config| set_level(&config.log_level.0)),
    };
    if node.stop_on_stdin_end {
        stop_on_stdin_end();
    }
    let (mut observer, tls) = (Observer::new(&node.config), Tls::default());
    observer.can_restart = true;
    match node.config.tls_keys() {
        Ok(keys) => {
            for warning in keys.iter().flat_map(|keys| node.config.tls_warnings(keys)) {
                eprintln!("ringraft: warning: {warning}");
            }
            tls.set(node.config.tls, keys);
        }
        Err(problem) => {
            eprintln!("ringraft: {problem}");
            return exit_code(exit::USAGE);
        }
    }

    // The gateway listens before the host opens the data directory, and it can serve the data of the other nodes.
    if let Err(error) = NodeIdentity::check_network(&node.config) {
        eprintln!("ringraft: {error}");
        return exit_code(error.exit_code());
    }

    own_addresses::wait(&node.config);
    let services = match services::serve(&node.config, &tls, &mut observer) {
        Ok(services) => services,
        Err(error) => {
            eprintln!("ringraft: {error:#}");
            return exit_code(exit::CANNOT_START);
        }
    };
    crate::command::shared::signals::are_handled();
    let ended = host(node.config, tls, reload, &observer);
    let code = match ended {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("ringraft: {error}");
            exit_code(error.exit_code())
        }
    };
    // Other nodes answer the requests that are still in flight.
    drop(services);
    if observer.is_restarting() { restart(&node.words) } else { code }
}

/// Replaces this process by a new start of the node. It keeps its process id, so a supervisor notices nothing.
fn restart(words: &[OsString]) -> ExitCode {
    eprintln!("ringraft: note: the cluster has another number of shards than this node: it starts again, to follow");
    standard_error::finish();
    // After an upgrade, the path of the running program may no longer exist. Then run the same binary through `/proc`.
    let program = std::env::current_exe().ok().filter(|path| path.exists()).unwrap_or_else(|| "/proc/self/exe".into());
    let error =
        std::process::Command::new(program).arg0(std::env::args_os().next().unwrap_or_default()).args(words).exec();
    eprintln!("ringraft: cannot start again: {error}. Start the node");
    exit_code(exit::CANNOT_START)
}

/// The configuration that flags of `ringraft node` give, with environment and configuration file.
pub(crate) fn configuration(flags: &[String]) -> Result<Configured> {
    let words = ["node"].into_iter().chain(flags.iter().map(String::as_str)).map(OsString::from).collect();
    Ok(Configured { words, ..configured(&parse(flags)?)? })
}

/// The same values with their origins. They are not validated, and no warning is printed.
pub(super) fn resolve(flags: &[String]) -> Result<Resolved> {
    Ok(parse(flags)?.node.resolve()?)
}

fn parse(flags: &[String]) -> Result<NodeCommand> {
    let command = NodeCommand::augment_args(clap::Command::new("node")).no_binary_name(true);
    Ok(NodeCommand::from_arg_matches(&command.try_get_matches_from(flags)?)?)
}

pub(crate) fn exit_code(code: i32) -> ExitCode {
    ExitCode::from(u8::try_from(code).unwrap_or(1))
}

/// Starts logging. Returns a function that changes the log level.
fn log_to_standard_error(level: &str) -> impl Fn(&str) + Send + use<> {
    let filter_of = |level: &str| level.parse::<LevelFilter>().expect("the setting is checked");
    let (filter, handle) = reload::Layer::new(filter_of(level));
    let lines = fmt::layer().with_writer(|| standard_error::LineWriter).log_internal_errors(true);
    let lines = lines.with_ansi(io::stderr().is_terminal()).with_target(false);
    tracing_subscriber::registry().with(lines).with(filter).init();
    move |level| {
        if let Err(error) = handle.reload(filter_of(level)) {
            eprintln!("ringraft: the log level stays as it is: {error}");
        }
    }
}

/// Starts a thread that sends SIGTERM when standard input ends. It never touches the executors.
fn stop_on_stdin_end() {
    thread::spawn(|| {
        let mut bytes = [0; 64];
        let mut stdin = io::stdin().lock();
        while !matches!(stdin.read(&mut bytes), Ok(0) | Err(_)) {}
        let _ = kill_process(getpid(), Signal::TERM);
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_give_a_configuration() {
        let flags = ["--id=4", "--cluster-id=000102030405060708090a0b0c0d0e0f", "--data-dir=d", "--peers=4=a:7100"];
        let node = configuration(&flags.map(String::from)).unwrap();
        assert_eq!((node.config.id, node.config.init, node.stop_on_stdin_end), (4, false, false));
        assert!(configuration(&[String::from("--groups=0")]).is_err());
        assert!(configuration(&[String::from("--no-such-flag")]).is_err());
    }

    #[test]
    fn the_help_names_every_exit_code() {
        for (code, _, text) in exit::TABLE {
            assert!(EXAMPLES.contains(&format!("{code:>4} {text}")), "{code} {text}");
        }
    }
}
