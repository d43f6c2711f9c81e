//! The command line: parses the arguments and runs the chosen subcommand.
//!
//! A directory may import only from the rows below its own; the tidy test checks this.
//!
//! | directories | commands |
//! |---|---|
//! | `client`, `server`, `experiment`, `help` | use keys; run nodes; measure and test ringraft; generate manuals |
//! | `admin`, `machine` | operate a cluster; check and tune a machine |
//! | `shared` | none: helpers only |
//!
//! Invariants: results go to standard output, and everything else to standard error. If a command changes something,
//! its exit code reports the result of the change, even if that result cannot be printed.

mod admin;
mod client;
mod experiment;
mod help;
mod machine;
mod server;
mod shared;

use std::env;
use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::LazyLock;

use anyhow::Result;
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use ringraft_client::tokio::ConnectError;
use ringraft_net::wire::{CLIENT_PROTOCOL_VERSION, PROTOCOL_VERSION, PROTOCOL_VERSION_BEFORE};
use ringraft_tools::{credentials, output};

use self::admin::{access, backup, config, dashboard, import, members, snapshot, status, tls, top, transfer, wait};
use self::client::{batch, cas, delete, get, list, lock, put, shell, watch};
use self::experiment::{bench, chaos, matrix, profile, sim};
use self::help::{completions, man, overview, tips};
use self::machine::{doctor, tune};
use self::server::{cluster, format, join, node, recover, repair, restore, wal};
use self::shared::outcome::{SUCCESS, exit_code};

const EXAMPLES: &str = "\
Examples:
  ringraft bench --duration 10s                   load a temporary three-node cluster and report
  ringraft cluster start --dir ./cluster          three nodes on this machine
  ringraft put --dir ./cluster greeting hello
  ringraft get --dir ./cluster greeting
  ringraft put-batch --dir ./cluster pairs.txt    many at once; get-batch and delete-batch too
  ringraft lock --dir ./cluster job -- ./job.sh   runs a command while it holds a lock
  ringraft shell --dir ./cluster                  an interactive shell
  ringraft dashboard --dir ./cluster              a live view of the cluster
  ringraft top --dir ./cluster                    its hot keys, busy clients and slow requests
  ringraft cluster stop --dir ./cluster
  ringraft profile                                flame graphs of a cluster under load
  ringraft config default > node.toml             every setting, explained
  ringraft doctor --data-dir /var/lib/ringraft    checks whether this machine can run a node
  ringraft tune --config /etc/ringraft/node.toml  which settings of this machine slow a node down

Exit codes of client commands (`ringraft node --help` lists those of `node`):
   0 done
   1 failed: the operation was not done
   2 wrong usage
   3 key not found
   4 the key has another value or version than the expected one, or somebody else has the lock
   5 outcome unknown: the operation may have been done
   6 the lock was lost while its command ran
 141 the program that read standard output went away (`| head -1`); a change may have been made

If standard output cannot be written, for example because the disk is full, a command that changes something exits \
with the code of the change, and a command that only reads exits with 1.

The manual is in tools/docs of the repository. The Debian package has it in /usr/share/doc/ringraft.";

const VERSION_EXAMPLES: &str = "\
Examples:
  ringraft version

`ringraft --version` prints the same, and `ringraft -V` only the first line.";

/// The text of `--version`: the release, and the protocol and format versions that matter for an upgrade.
static VERSIONS: LazyLock<String> = LazyLock::new(|| {
    let (log, [snapshot, backup]) = (ringraft_wal::batch::VERSION, ringraft_engine::snapshot::VERSIONS);
    let also: String = (PROTOCOL_VERSION_BEFORE..PROTOCOL_VERSION).map(|older| format!(", also {older}")).collect();
    format!(
        "{}\nprotocol between nodes: {PROTOCOL_VERSION}{also}; of clients: {CLIENT_PROTOCOL_VERSION}\n\
         formats: write-ahead log {log} (reads all from {} on), snapshot {snapshot}, backup {backup}",
        env!("CARGO_PKG_VERSION"),
        ringraft_wal::batch::UNSALTED_VERSION
    )
});

/// ringraft: a durable, linearizable, replicated key-value store.
#[derive(Debug, Parser)]
#[command(name = "ringraft", version, long_version = VERSIONS.as_str(), after_help = EXAMPLES, arg_required_else_help = true)]
pub(crate) struct Cli {
    /// File with the certificate to connect with, as `ringraft tls user` makes it, or the configuration file of a node.
    /// Without it connections are not encrypted; with --dir it is not needed [env: RINGRAFT_CREDENTIALS=].
    #[arg(long, global = true, value_name = "FILE")]
    credentials: Option<PathBuf>,
    #[command(subcommand)]
    command: CliCommand,
}

#[derive(Debug, Subcommand)]
enum CliCommand {
    Node(Box<node::NodeCommand>),
    Join(join::Join),
    #[command(subcommand)]
    Cluster(cluster::ClusterCommand),
    Bench(Box<bench::Bench>),
    Profile(profile::Profile),
    Chaos(chaos::Chaos),
    #[command(visible_alias = "set")]
    Put(put::Put),
    Get(get::Get),
    #[command(visible_alias = "del")]
    Delete(delete::Delete),
    Cas(cas::Cas),
    Lock(lock::RunLocked),
    PutBatch(batch::PutBatch),
    GetBatch(batch::GetBatch),
    DeleteBatch(batch::DeleteBatch),
    Shell(shell::Shell),
    #[command(visible_alias = "admin")]
    Dashboard(dashboard::Dashboard),
    Top(top::Top),
    #[command(subcommand)]
    Config(config::ConfigCommand),
    List(list::ListKeys),
    Watch(watch::WatchKeys),
    Status(status::Status),
    Wait(wait::Wait),
    Transfer(transfer::TransferLeader),
    Snapshot(snapshot::Snapshot),
    Backup(Box<backup::Backup>),
    Restore(Box<restore::Restore>),
    Import(Box<import::Import>),
    Format(Box<format::Format>),
    Repair(repair::Repair),
    #[command(subcommand)]
    Recover(recover::Recover),
    #[command(subcommand)]
    Wal(wal::Wal),
    SimMatrix(matrix::Matrix),
    Doctor(doctor::Doctor),
    Tune(tune::Tune),
    #[command(subcommand)]
    Tls(tls::TlsCommand),
    #[command(subcommand)]
    Access(access::Access),
    Sim(sim::Sim),
    Completions(completions::ShellCompletions),
    Man(man::Man),
    /// Prints the version, and those of the protocols and file formats.
    #[command(after_help = VERSION_EXAMPLES)]
    Version,
}

/// Reads the command line. Ends the process after a help text or a wrong usage.
pub(crate) fn parse(arguments: impl IntoIterator<Item = OsString>) -> Cli {
    let arguments = ordered(arguments);
    let parsed = overview::for_arguments(Cli::command(), &arguments).try_get_matches_from(arguments);
    let mut matches = parsed.unwrap_or_else(|error| tips::added_to(error).exit());
    shared::passwords::check(&matches).unwrap_or_else(|error| error.exit());
    Cli::from_arg_matches_mut(&mut matches).unwrap_or_else(|error| error.format(&mut Cli::command()).exit())
}

/// Reorders the arguments, so that addresses may also come before the subcommand.
///
/// `ringraft --addr a,b put key value` is `ringraft put key value --addr a,b`.
fn ordered(arguments: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut arguments: Vec<OsString> = arguments.into_iter().collect();
    let is_flag = |argument: &OsString| ["--addr", "--endpoints"].iter().any(|flag| argument == flag);
    let is_joined = |argument: &OsString| {
        argument.to_str().is_some_and(|text| text.starts_with("--addr=") || text.starts_with("--endpoints="))
    };
    let leading = match arguments.get(1) {
        Some(first) if is_joined(first) => 1,
        Some(first) if is_flag(first) => 2,
        _ => 0,
    };
    if leading == 0 || arguments.len() <= 1 + leading {
        return arguments;
    }
    let moved: Vec<OsString> = arguments.drain(1..=leading).collect();
    let end = arguments.iter().position(|argument| argument == "--").unwrap_or(arguments.len());
    arguments.splice(end..end, moved);
    arguments
}

impl CliCommand {
    /// Whether the command changes a cluster and then prints the result. The shell decides this for each line.
    fn makes_a_change(&self) -> bool {
        match self {
            Self::Put(_) | Self::Delete(_) | Self::Cas(_) | Self::PutBatch(_) | Self::DeleteBatch(_) => true,
            Self::Lock(_) | Self::Transfer(_) | Self::Snapshot(_) => true,
            Self::Import(command) => command.makes_a_change(),
            Self::Tls(command) => command.makes_a_change(),
            Self::Access(command) => command.makes_a_change(),
            Self::Cluster(command) => command.makes_a_change(),
            Self::Config(command) => command.makes_a_change(),
            Self::Tune(command) => command.makes_a_change(),
            Self::Node(command) => command.members.as_ref().is_some_and(members::MembersCommand::makes_a_change),
            Self::Backup(_) | Self::Restore(_) | Self::Format(_) | Self::Repair(_) | Self::Recover(_) => false,
            Self::Join(command) => command.makes_a_change(),
            Self::Bench(_) | Self::Profile(_) | Self::Chaos(_) | Self::Sim(_) | Self::SimMatrix(_) => false,
            Self::Get(_) | Self::GetBatch(_) | Self::List(_) | Self::Watch(_) | Self::Status(_) | Self::Wait(_) => {
                false
            }
            Self::Shell(_) | Self::Dashboard(_) | Self::Top(_) | Self::Wal(_) | Self::Doctor(_) => false,
            Self::Completions(_) | Self::Man(_) | Self::Version => false,
        }
    }
}

/// Warns of misspelt environment variables. Runs before the parser, which may fail for lack of the value that a
/// misspelt variable was meant to supply.
pub(crate) fn check_variables() {
    for warning in shared::variables::unknown(env::vars_os(), Cli::command) {
        eprintln!("ringraft: warning: {warning}");
    }
}

/// Runs the command. Errors go to standard error with their chain of causes.
pub(crate) fn run(cli: Cli) -> ExitCode {
    let is_node = match &cli.command {
        CliCommand::Node(node) => node.members.is_none(),
        CliCommand::Join(join) => !join.makes_a_change(),
        _ => false,
    };
    shared::signals::set_defaults(is_node.then_some(0));
    let named = env::var_os(shared::variables::CREDENTIALS).filter(|path| !path.is_empty()).map(PathBuf::from);
    if let Some(Err(error)) = cli.credentials.or(named).as_deref().map(credentials::take) {
        return report(Err(error));
    }
    if cli.command.makes_a_change() { output::of_a_change(|| execute(cli.command)) } else { execute(cli.command) }
}

fn execute(command: CliCommand) -> ExitCode {
    let result = match command {
        CliCommand::Node(arguments) => match &arguments.members {
            Some(members) => members::run(members),
            None => return node::run(&arguments),
        },
        CliCommand::Cluster(arguments) => cluster::run(arguments),
        CliCommand::Backup(arguments) => backup::run(&arguments),
        CliCommand::Restore(arguments) => return restore::run(&arguments),
        CliCommand::Import(arguments) => import::run(&arguments),
        CliCommand::Format(arguments) => return format::run(&arguments),
        CliCommand::Repair(arguments) => repair::run(&arguments),
        CliCommand::Recover(arguments) => recover::run(&arguments),
        CliCommand::Bench(arguments) => bench::run(&arguments),
        CliCommand::Profile(arguments) => profile::run(&arguments),
        CliCommand::Chaos(arguments) => chaos::run(&arguments),
        CliCommand::Put(arguments) => put::run(arguments),
        CliCommand::Get(arguments) => get::run(&arguments),
        CliCommand::Delete(arguments) => delete::run(arguments),
        CliCommand::Cas(arguments) => cas::run(arguments),
        CliCommand::Lock(arguments) => lock::run(&arguments),
        CliCommand::PutBatch(arguments) => batch::put(&arguments),
        CliCommand::GetBatch(arguments) => batch::get(&arguments),
        CliCommand::DeleteBatch(arguments) => batch::delete(&arguments),
        CliCommand::Shell(arguments) => shell::run(&arguments),
        CliCommand::Dashboard(arguments) => dashboard::run(&arguments),
        CliCommand::Top(arguments) => top::run(&arguments),
        CliCommand::Config(arguments) => config::run(&arguments),
        CliCommand::List(arguments) => list::run(&arguments),
        CliCommand::Watch(arguments) => watch::run(&arguments),
        CliCommand::Status(arguments) => status::run(&arguments),
        CliCommand::Wait(arguments) => wait::run(&arguments),
        CliCommand::Transfer(arguments) => transfer::run(&arguments),
        CliCommand::Snapshot(arguments) => snapshot::run(&arguments),
        CliCommand::Join(arguments) => return report(join::run(&arguments)),
        CliCommand::Wal(arguments) => wal::run(arguments),
        CliCommand::SimMatrix(arguments) => matrix::run(&arguments),
        CliCommand::Doctor(arguments) => doctor::run(&arguments),
        CliCommand::Tune(arguments) => tune::run(&arguments),
        CliCommand::Tls(arguments) => tls::run(&arguments),
        CliCommand::Access(arguments) => access::run(&arguments),
        CliCommand::Sim(arguments) => sim::run(&arguments),
        CliCommand::Completions(arguments) => completions::run(&arguments),
        CliCommand::Man(arguments) => man::run(&arguments),
        CliCommand::Version => {
            println!("ringraft {}", *VERSIONS);
            Ok(SUCCESS)
        }
    };
    report(result.map(ExitCode::from))
}

fn report(result: Result<ExitCode>) -> ExitCode {
    match result {
        Ok(code) => code,
        Err(error) => {
            eprintln!("ringraft: {error:#}");
            if matches!(error.downcast_ref(), Some(ConnectError::NoAnswer { .. })) {
                eprintln!(
                    "ringraft: check the addresses, and that the nodes run. `ringraft cluster start --dir DIR` starts a local \
                     cluster again"
                );
            }
            ExitCode::from(exit_code(&error))
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }

    #[test]
    fn addresses_may_stand_before_the_command() {
        let ordered = |line: &str| {
            let words = ordered(line.split(' ').map(OsString::from));
            words.iter().map(|word| word.to_string_lossy().into_owned()).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(ordered("ringraft --addr a:1,b:2 put foo bar"), "ringraft put foo bar --addr a:1,b:2");
        assert_eq!(ordered("ringraft --addr=a:1 get foo"), "ringraft get foo --addr=a:1");
        assert_eq!(ordered("ringraft --endpoints a:1 bench -- --x"), "ringraft bench --endpoints a:1 -- --x");
        for same in ["ringraft", "ringraft put --addr a:1 foo bar", "ringraft --addr a:1", "ringraft --version"] {
            assert_eq!(ordered(same), same);
        }
        let cli =
            Cli::try_parse_from(super::ordered(["ringraft", "--addr", "a:1", "put", "foo", "bar"].map(OsString::from)));
        assert!(matches!(cli.expect("it is understood").command, CliCommand::Put(_)));
    }

    #[test]
    fn the_names_that_people_type_are_accepted() {
        let command = |line: &str| Cli::try_parse_from(line.split(' ')).expect(line).command;
        assert!(matches!(command("ringraft set --dir d key value"), CliCommand::Put(_)));
        assert!(matches!(command("ringraft del --dir d key"), CliCommand::Delete(_)));
        assert!(matches!(command("ringraft version"), CliCommand::Version));
    }

    #[test]
    fn wrong_usage_has_an_exit_code_of_its_own() {
        let code = |line: &str| {
            let cli = Cli::try_parse_from(line.split(' ')).expect("clap understands it");
            let result = match cli.command {
                CliCommand::Sim(arguments) => sim::run(&arguments),
                CliCommand::Chaos(arguments) => chaos::run(&arguments),
                CliCommand::Bench(arguments) => bench::run(&arguments),
                CliCommand::Get(arguments) => get::run(&arguments),
                other => panic!("{other:?}"),
            };
            result.map_err(|error| exit_code(&error)).expect_err(line)
        };
        for line in [
            "ringraft sim",
            "ringraft sim --scenario typo --seed 1",
            "ringraft chaos --scenario typo",
            "ringraft bench --target etcd",
            "ringraft bench --duration 0s",
            "ringraft get --endpoints 127.0.0.1:1 --max-staleness-ms 5 key",
        ] {
            assert_eq!(code(line), 2, "{line}");
        }
        assert_eq!(exit_code(&anyhow::anyhow!("another")), 1);
    }

    #[test]
    fn times_have_a_bound() {
        let huge = u64::MAX.to_string();
        for line in [
            format!("ringraft cluster start --dir d --patience-seconds {huge}"),
            format!("ringraft cluster stop --dir d --patience-seconds {huge}"),
            format!("ringraft sim --minutes {huge}"),
        ] {
            let refused = Cli::try_parse_from(line.split(' ')).expect_err(&line);
            assert_eq!((refused.kind(), refused.exit_code()), (clap::error::ErrorKind::ValueValidation, 2), "{line}");
        }
    }

    /// Scripts rely on flags, so a flag of a release works in every later one. A better name stands beside it.
    #[test]
    fn flags_stay() {
        fn walk(command: &clap::Command, path: &str, found: &mut Vec<String>) {
            let path = format!("{path}{} ", command.get_name());
            let long = command.get_arguments().filter_map(|argument| argument.get_long_and_visible_aliases());
            found.extend(long.flatten().map(|flag| format!("{path}--{flag}")));
            command.get_subcommands().for_each(|inner| walk(inner, &path, found));
        }
        let mut found = Vec::new();
        walk(&Cli::command(), "", &mut found);
        found.sort_unstable();
        let known: Vec<&str> = include_str!("flags.txt").lines().collect();
        let gone: Vec<_> = known.iter().filter(|flag| !found.iter().any(|found| found == *flag)).collect();
        let new: Vec<_> = found.iter().filter(|flag| !known.contains(&flag.as_str())).collect();
        assert!(gone.is_empty() && new.is_empty(), "not in flags.txt: {new:#?}; in flags.txt alone: {gone:#?}");
    }

    #[test]
    fn every_command_has_examples() {
        fn walk(command: &clap::Command, path: &str) {
            let path = format!("{path} {}", command.get_name());
            let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            assert!(help.contains("Examples:") && help.contains("ringraft "), "{path} has no examples");
            command.get_subcommands().for_each(|inner| walk(inner, &path));
        }
        walk(&Cli::command(), "");
    }

    #[test]
    fn every_example_is_understood() {
        fn walk(command: &clap::Command, seen: &mut Vec<String>) {
            let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            seen.extend(examples(&help));
            command.get_subcommands().for_each(|inner| walk(inner, seen));
        }
        let mut seen = Vec::new();
        walk(&Cli::command(), &mut seen);
        for line in &seen {
            let words = shlex::split(line).expect("quotes are closed");
            let parsed = Cli::try_parse_from(super::ordered(words.into_iter().map(OsString::from)));
            assert!(parsed.is_ok(), "{line}: {}", parsed.expect_err("it failed"));
        }
        for command in ["node", "bench", "bench suite", "chaos", "sim", "cas", "wal inspect", "cluster start"] {
            let begins = format!("ringraft {command} ");
            assert!(seen.iter().any(|line| line.starts_with(&begins)), "no example of {command} was seen");
        }
    }

    #[test]
    fn the_manual_has_the_versions_of_this_release() {
        assert!(include_str!("../../docs/upgrade.md").contains(&format!("ringraft {}\n", *VERSIONS)), "{}", *VERSIONS);
    }

    /// The command lines of a help text, without leading variables, redirections and trailing remarks.
    fn examples(help: &str) -> Vec<String> {
        let mut lines: Vec<String> = Vec::new();
        for line in help.lines() {
            match lines.last_mut() {
                Some(last) if last.ends_with('\\') => {
                    last.pop();
                    last.push_str(line.trim_start());
                }
                _ => lines.push(line.to_owned()),
            }
        }
        let indented = lines.iter().filter(|line| line.starts_with("  ")).map(|line| line.trim_start());
        let without_remarks = indented.filter_map(|line| line.split("  ").next());
        let programs = without_remarks.flat_map(|line| line.split(" | ")).map(|program| {
            let words =
                program.split(' ').skip_while(|word| word.contains('=')).take_while(|word| !["<", ">"].contains(word));
            words.collect::<Vec<_>>().join(" ")
        });
        programs.filter(|program| program.starts_with("ringraft ")).collect()
    }
}
